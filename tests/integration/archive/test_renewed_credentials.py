# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A continuous backup outlives its credentials: it picks up renewed ones, and exits if access stays denied."""

from __future__ import annotations

import base64
import json
import os
import signal
from pathlib import Path

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.shared.places import login_of
from ansible_collections.natsops.jetstream.plugins.module_utils._store import renewal
from ansible_collections.natsops.jetstream.plugins.module_utils._store.opening import open_store
from ansible_collections.natsops.jetstream.plugins.module_utils._store.place import StoreError
from ansible_collections.natsops.jetstream.plugins.module_utils._store.s3 import S3

from integration.archive.test_into_stores import ended, jobs
from integration.rounds import create_stream, publish
from servers import wait_for
from servers.config import PASSWORD
from servers.credentials import make_tls
from servers.object_store import ObjectStore
from servers.places import GoogleBucket, NatsBucket
from servers.store_proxy import Request, StoreProxy, error

__all__ = ["jobs"]
EVERYTHING = {
    "Version": "2012-10-17",
    "Statement": [{"Effect": "Allow", "Action": "s3:*", "Resource": "arn:aws:s3:::*"}],
}
EXPIRED = error(400, "ExpiredToken")


@pytest.fixture(scope="module")
def s3():
    with ObjectStore() as running:
        running.client().create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
        yield running


class Profiles:
    """The AWS profiles `keys` and `program`, and a store that accepts only their latest keys."""

    def __init__(self, proxy, home):
        self.proxy, self.home = proxy, home
        (home / "config").write_text(f"[profile program]\ncredential_process = cat {home}/keys.json\n")
        self.renew()

    def renew(self):
        login = self.proxy.store.login(EVERYTHING)
        key, secret, token = (login[name] for name in ("access_key", "secret_key", "session_token"))
        printed = {"Version": 1, "AccessKeyId": key, "SecretAccessKey": secret, "SessionToken": token}
        (self.home / "keys.json").write_text(json.dumps(printed))
        (self.home / "credentials").write_text(
            f"[keys]\naws_access_key_id = {key}\naws_secret_access_key = {secret}\naws_session_token = {token}\n"
        )
        self.proxy.rule = lambda request: request.forward() if key in request.headers["Authorization"] else EXPIRED

    def options(self, profile="keys"):
        return {"endpoint": self.proxy.options["endpoint"], "region": "us-east-1", "profile": profile}


@pytest.fixture
def profiles(s3, tmp_path, monkeypatch):
    monkeypatch.setenv("AWS_CONFIG_FILE", str(tmp_path / "config"))
    monkeypatch.setenv("AWS_SHARED_CREDENTIALS_FILE", str(tmp_path / "credentials"))
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")
    with StoreProxy(s3) as proxy:
        yield Profiles(proxy, tmp_path)


@pytest.fixture
def opened(tmp_path, monkeypatch):
    monkeypatch.setattr(renewal, "_MIN_AGE", 0)
    return lambda bucket, options: open_store(f"{bucket}/{tmp_path.name}", login_of({"store": options}))


def test_a_locking_backup_continues_with_a_renewed_profile(jobs, profiles):
    jobs.where.update(path="s3://locked/renewed/APP", store=profiles.options())
    run = jobs.start(lock_days=1)
    jobs.settle()
    profiles.renew()
    publish(jobs.server, "ORDERS.a", b"3")
    jobs.settle()
    ended(run)
    jobs.restores()


@pytest.mark.parametrize(("profile", "boto3"), [("keys", True), ("keys", False), ("program", True)])
def test_no_request_fails_after_a_renewal(profiles, opened, monkeypatch, profile, boto3):
    monkeypatch.setattr(S3, "_can_ask", boto3)
    store = opened("s3://backups", profiles.options(profile))
    for request, expected in (
        (lambda: store.create("a/b", b"1"), True),
        (lambda: store.size("a/b"), 1),
        (lambda: [one.key for one in store.list("a")], ["a/b"]),
        (lambda: list(store.chunks("a/b", 1)), [b"1"]),
        (lambda: list(store.archived("a")), []),
    ):
        profiles.renew()
        assert request() == expected


def test_a_half_written_file_is_read_again(profiles, opened):
    store = opened("s3://backups", profiles.options())
    profiles.renew()
    (profiles.home / "credentials").write_text("[ke")
    with pytest.raises(StoreError) as denied:
        store.size("a")
    assert denied.value.error == "store_denied"
    profiles.renew()
    assert store.create("a", b"1")


def test_a_renewed_service_account_key(opened):
    def rule(request):
        header = request.headers["Authorization"].removeprefix("Bearer ").partition(".")[0]
        is_new = json.loads(base64.urlsafe_b64decode(header + "=="))["kid"] == "2"
        return request.forward() if is_new else error(401, "AuthenticationRequired")

    with GoogleBucket() as bucket, StoreProxy(bucket, rule) as proxy:
        store, file = opened(proxy.address, proxy.options), Path(proxy.options["credentials"])
        file.write_text(json.dumps({**json.loads(file.read_text()), "private_key_id": "2"}))
        assert store.create("a", b"1")


def test_a_lasting_denial_ends_the_run_and_other_failures_do_not(jobs, s3, monkeypatch):
    monkeypatch.setenv("DENIED_FOR", "0")
    with StoreProxy(s3) as proxy:
        jobs.where.update(path="s3://backups/denied/APP", store=proxy.options)
        run = jobs.start()
        jobs.settle()
        proxy.rule = lambda _request: error(421, "Misdirected")
        before = len(proxy.requests)
        wait_for(lambda: len(proxy.requests) > before + 10, 60, "several failed intervals")
        proxy.rule = Request.forward
        jobs.settle()
        proxy.rule = lambda _request: EXPIRED
        result = run.wait(60)
    assert (result["failed"], result["error"]) == (True, "store_denied"), result
    assert {one["error"] for one in result["failures"]} == {"store_failed", "store_denied"}


def change_passwords(server, new):
    """The server disconnects its clients when it reloads."""
    config = server.write_config()
    config.write_text(config.read_text().replace(PASSWORD, new))
    reloads = server.log().count("Reloaded server")
    os.kill(server.pid, signal.SIGHUP)
    wait_for(lambda: server.log().count("Reloaded server") > reloads, 60, "the reload")


def context(file, server, user, password=PASSWORD):
    file.write_text(json.dumps({"url": server.url, "user": user, "password": password}))
    return {"context": str(file), "user": None, "password": None}


def test_renewed_contexts_of_the_account_and_of_a_nats_bucket(jobs, monkeypatch):
    monkeypatch.setenv("DENIED_FOR", "5")
    with NatsBucket() as bucket:
        logins = [(jobs.home / "store.json", bucket.server, "copies"), (jobs.home / "app.json", jobs.server, "app")]
        jobs.where.update(path=f"{bucket.address}/APP", store={**bucket.options, **context(*logins[0])})
        run = jobs.start(**context(*logins[1]))
        jobs.settle()
        for file, server, user in logins:
            context(file, server, user, "renewed-password")
            change_passwords(server, "renewed-password")
            jobs.settle()
        change_passwords(jobs.server, "unknown-password")
        result = run.wait(90)
    assert result["error"] == "authentication_failed", result


def test_renewed_tls_files(jobs, make_server):
    jobs.server = make_server(tls="mutual")
    create_stream(jobs.server, "ORDERS")
    run = jobs.start()
    jobs.settle()
    make_tls(Path(jobs.server.connection()["ca_cert"]).parent)
    jobs.server.restart()
    publish(jobs.server, "ORDERS.a", b"1")
    jobs.settle()
    assert ended(run)["messages"] == 1
