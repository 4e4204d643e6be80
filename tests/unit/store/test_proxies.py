# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each HTTP client names a failing proxy, and never its password."""

import base64
import socket
import time

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._base.proxies import obstore_proxy, python_proxy
from ansible_collections.natsops.jetstream.plugins.module_utils._store import cloud
from ansible_collections.natsops.jetstream.plugins.module_utils._store.explain import explained
from ansible_collections.natsops.jetstream.plugins.module_utils._store.place import Login, StoreError, parse_place
from ansible_collections.natsops.jetstream.plugins.module_utils._store.s3 import S3
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks import notifications
from botocore import endpoint as boto_endpoint

from servers.receivers import RefusingProxy, receiver

SECRET = "pr0xy-secret"


@pytest.fixture(autouse=True)
def quick(monkeypatch):
    """The libraries retry as usual, but without their pauses."""
    monkeypatch.setitem(cloud._BACKOFF, "init_backoff", cloud._BACKOFF["init_backoff"] / 1000)
    monkeypatch.setitem(cloud._BACKOFF, "max_backoff", cloud._BACKOFF["max_backoff"] / 1000)
    monkeypatch.setattr(boto_endpoint, "time", type("Clock", (), {"sleep": int, "time": time.time}))
    for name in ("http_proxy", "https_proxy", "all_proxy", "no_proxy"):
        monkeypatch.delenv(name, raising=False)
        monkeypatch.delenv(name.upper(), raising=False)


@pytest.fixture
def closed():
    """Makes addresses that refuse connections."""
    sockets = []

    def address():
        sockets.append(socket.socket())
        sockets[-1].bind(("127.0.0.1", 0))
        return f"127.0.0.1:{sockets[-1].getsockname()[1]}"

    yield address
    for one in sockets:
        one.close()


@pytest.fixture
def proxy(closed, monkeypatch):
    """Sets a proxy that responds with this status, or is down; returns its address."""
    with receiver(RefusingProxy) as server:

        def use(status):
            use.taken = server.taken
            server.status = status
            address = server.url.removeprefix("http://") if status else closed()
            for name in ("http_proxy", "https_proxy"):
                monkeypatch.setenv(name, f"http://user:{SECRET}@{address}")
            return address

        yield use


def store(scheme, url, monkeypatch):
    if scheme == "gs":
        monkeypatch.setenv("GOOGLE_BEARER_TOKEN", "token")
    keys = {} if scheme == "gs" else {"access_key": "account", "secret_key": "c2VjcmV0"}
    return cloud.CloudStore(parse_place(f"{scheme}://bucket/nats"), Login(endpoint=url, **keys))


def failure(client, url, monkeypatch):
    if client == "webhook":
        sent, (warning,) = notifications.send({"webhook": f"{url}/200", "about": {"id": "test", "detail": "text"}})
        assert not sent
        return warning
    with pytest.raises(StoreError) as caught:  # noqa: PT012
        if client == "boto3":
            S3(parse_place("s3://bucket"), Login(endpoint=url, access_key="a", secret_key="b")).do("list_objects_v2")
        store(client, url, monkeypatch).size("key")
    return caught.value.message


@pytest.mark.parametrize("client", ["s3", "az", "gs", "boto3", "webhook"])
@pytest.mark.parametrize("scheme", ["http", "https"])
@pytest.mark.parametrize(("status", "word"), [(407, "HTTP 407"), (None, "refused the connection"), (502, "502")])
def test_a_failing_proxy_is_named(proxy, closed, monkeypatch, client, scheme, status, word):
    address = proxy(status)
    message = failure(client, f"{scheme}://{closed()}", monkeypatch)
    assert f"the proxy {address}" in message
    assert word in message
    assert SECRET not in message
    assert {login for _path, login in proxy.taken} <= {f"Basic {base64.b64encode(f'user:{SECRET}'.encode()).decode()}"}


@pytest.mark.parametrize("client", ["s3", "boto3", "webhook"])
@pytest.mark.parametrize(
    "variables",
    [
        {"no_proxy": "127.0.0.1"},
        {"NO_PROXY": "example.org, 127.0.0.1"},
        {"no_proxy": "127.0.0.0/8"},
        {"no_proxy": "*"},
        {"no_proxy": "example.org"},
        {"HTTP_PROXY": ""},
        {"http_proxy": ""},
    ],
    ids=str,
)
def test_the_proxy_is_named_only_if_it_got_the_request(proxy, monkeypatch, client, variables):
    class Destination(RefusingProxy):
        status = 502

    proxy(502)
    for name, value in variables.items():
        monkeypatch.setenv(name, value)
    with receiver(Destination) as destination:
        message = failure(client, destination.url, monkeypatch)
    assert ("the proxy" in message) == (not destination.taken), message


@pytest.mark.parametrize("select", [python_proxy, obstore_proxy])
def test_domains_and_odd_passwords(monkeypatch, select):
    monkeypatch.setenv("https_proxy", "http://user:a/b@c#@proxy.example.org:3128/")
    monkeypatch.setenv("no_proxy", ".inside.example.org")
    assert select("https://s3.inside.example.org/bucket") == ""
    assert select("https://notinside.example.org/bucket") == "proxy.example.org:3128"


def test_a_token_service_behind_the_proxy(proxy, closed, monkeypatch, tmp_path):
    address, url = proxy(407), f"https://{closed()}"
    (tmp_path / "config").write_text(
        "[profile keys]\naws_access_key_id = a\naws_secret_access_key = b\n"
        "[profile role]\nrole_arn = arn:aws:iam::123456789012:role/backup\nsource_profile = keys\nregion = eu-west-1\n"
    )
    monkeypatch.setenv("AWS_CONFIG_FILE", str(tmp_path / "config"))
    monkeypatch.setenv("AWS_ENDPOINT_URL", url)
    with pytest.raises(StoreError, match=f"the proxy {address} .*407") as caught:
        S3(parse_place("s3://bucket"), Login(endpoint=url, profile="role")).settings()
    assert SECRET not in caught.value.message


def test_the_role_of_a_machine_needs_an_exception(proxy):
    address = proxy(407)
    text = "Generic S3 error: Error performing PUT http://169.254.169.254/latest/api/token in 1ms - status code: 407"
    error = explained(OSError(text), parse_place("s3://bucket"))
    assert error.error == "store_denied"
    assert all(word in error.message for word in (address, "no_proxy"))


def test_a_continuous_backup_names_the_proxy_before_the_retries_end(proxy, closed, monkeypatch):
    address = proxy(407)
    monkeypatch.setitem(cloud._BACKOFF, "init_backoff", cloud.BRIEF)
    monkeypatch.setitem(cloud._BACKOFF, "max_backoff", cloud.BRIEF * 2)
    opened = store("s3", f"https://{closed()}", monkeypatch)
    with opened.limit_silence(3, "key"), pytest.raises(StoreError, match=f"not responded.*the proxy {address} .*407"):
        opened.size("key")
