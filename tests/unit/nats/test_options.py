# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Connection options: the task's, the context's, and what they may not say together."""

from __future__ import annotations

import json
import os
import pwd
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.errors import AuthenticationError, OptionsError
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.logins import login_arguments
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.options import (
    Options,
    context_overrides,
    context_path,
    load_context,
    make_options,
)


def context(tmp_path: Path, **fields: Any) -> str:
    path = tmp_path / "one.json"
    path.write_text(json.dumps(fields))
    return str(path)


def test_defaults() -> None:
    options = make_options({})
    assert options == Options(servers=("nats://127.0.0.1:4222",))
    assert make_options({"servers": None, "user": None, "context": ""}) == options


def test_the_task_comes_before_the_context(tmp_path: Path) -> None:
    path = context(tmp_path, url="nats://c:1", user="cu", password="cp", jetstream_domain="CD", inbox_prefix="_C")
    found = make_options({"context": path})
    assert (found.servers, found.user, found.password) == (("nats://c:1",), "cu", "cp")
    assert (found.domain, found.inbox_prefix) == ("CD", "_C")
    found = make_options({"context": path, "servers": ["t:2"], "domain": "TD", "password": "tp"})
    assert (found.servers, found.user, found.password, found.domain) == (("nats://t:2",), "cu", "tp", "TD")


@pytest.mark.parametrize("mine", [{"token": "t"}, {"user": "u", "password": "p"}, {"user": "u"}])
def test_one_way_to_log_in_replaces_another(mine: dict[str, str], tmp_path: Path) -> None:
    path = context(tmp_path, url="nats://a:b@c:1", user_jwt="ey", user_seed="SU")
    found = make_options({"context": path, **mine})
    # A token goes with the context's JWT, for an auth callout.
    assert (found.user_jwt, found.user_seed) == ((None, None) if "password" in mine else ("ey", "SU"))
    assert found.servers == ("nats://c:1",)
    expected = {"token": "u"} if mine == {"user": "u"} else mine
    assert {name: getattr(found, name) for name in ("user", "password", "token") if getattr(found, name)} == expected


def test_a_context_logs_in_as_the_command_line_does(tmp_path: Path) -> None:
    creds = tmp_path / "x.creds"
    creds.write_text("x")
    found = make_options({"context": context(tmp_path, user="u", creds=str(creds), token="t")})
    assert (found.user, found.password, found.credentials, found.token) == ("u", "", None, "t")
    found = make_options({"context": context(tmp_path, creds=str(creds), token="t", password="p")})
    assert (found.user, found.password, found.credentials, found.token) == (None, None, str(creds), "t")


def test_contexts_by_name(tmp_path: Path) -> None:
    folder = tmp_path / ".config" / "nats" / "context"
    folder.mkdir(parents=True)
    (folder / "one.json").write_text('{"url": "nats://a:1,nats://b:2", "ca": "~/ca.pem"}')
    here = {"XDG_CONFIG_HOME": str(tmp_path / ".config"), "HOME": "/nowhere"}
    found = load_context("one", here)
    assert found["servers"] == ("nats://a:1", "nats://b:2")
    # As the command line does it: the user database counts more than HOME.
    home = pwd.getpwuid(os.getuid()).pw_dir
    assert found["ca_cert"] == f"{home}/ca.pem"
    assert context_path("one", {"HOME": "/nowhere"}) == Path(home, ".config", "nats", "context", "one.json")
    with pytest.raises(OptionsError, match=r"not found.*Known contexts: one") as caught:
        load_context("two", here)
    assert caught.value.error == "invalid_context"


@pytest.mark.parametrize(
    ("params", "text"),
    [
        ({"password": "p"}, r"password .*without user"),
        ({"user": "u", "password": "p", "nkey_seed": __file__}, "user, nkey_seed"),
        ({"credentials": __file__, "nkey_seed": __file__}, "credentials, nkey_seed"),
        ({"servers": ["nats://u:p@a"], "token": "t"}, r"servers: .*token"),
        ({"servers": []}, "servers is empty"),
        ({"ca_cert": "/nowhere/ca.pem"}, r"ca_cert: .*/nowhere/ca\.pem"),
        ({"inbox_prefix": "a.>"}, "inbox_prefix"),
        ({"inbox_prefix": ""}, "inbox_prefix"),
        ({"domain": "a.b"}, "domain"),
        ({"connect_timeout": 0}, "connect_timeout"),
        ({"request_timeout": float("nan")}, "request_timeout"),
        ({"request_timeout": float("inf")}, "request_timeout"),
    ],
)
def test_refused(params: dict[str, Any], text: str) -> None:
    with pytest.raises(OptionsError, match=text) as caught:
        make_options(params)
    assert caught.value.error == "invalid_options"


def test_options_do_not_show_secrets(tmp_path: Path) -> None:
    path = context(tmp_path, user_jwt="s3cret-jwt", user_seed="s3cret-seed")
    for params in ({"context": path}, {"user": "u", "password": "s3cret"}, {"servers": ["nats://u:s3cret@a"]}):
        assert "s3cret" not in repr(make_options(params))


def test_login_arguments() -> None:
    assert login_arguments(Options()) == {}
    assert login_arguments(Options(user="u", password="")) == {"user": "u", "password": ""}
    bearer = login_arguments(Options(user_jwt="ey.J"))
    assert (bytes(bearer["user_jwt_cb"]()), bearer["signature_cb"]("nonce")) == (b"ey.J", b"")
    with pytest.raises(AuthenticationError, match="no valid seed"):
        login_arguments(Options(user_jwt="ey.J", user_seed="nonsense"))


def test_a_seed_may_stand_among_comments(tmp_path: Path) -> None:
    import nkeys

    seed = bytes(nkeys.encode_seed(bytes(range(32)), nkeys.PREFIX_BYTE_USER)).decode()
    (tmp_path / "seed").write_text(f"# of the backup\n\n{seed}\n")
    assert login_arguments(Options(nkey_seed=str(tmp_path / "seed"))) == {"nkeys_seed_str": seed}
    (tmp_path / "creds").write_text(
        f"-----BEGIN NATS USER JWT-----\r\ney.J\r\n------END NATS USER JWT------\r\n\r\n*** important ***\r\n"
        f"-----BEGIN USER NKEY SEED-----\r\n{seed}\r\n------END USER NKEY SEED------\r\n"
    )
    found = login_arguments(Options(credentials=str(tmp_path / "creds")))
    assert bytes(found["user_jwt_cb"]()) == b"ey.J"
    assert len(found["signature_cb"]("nonce")) == 88


@pytest.mark.parametrize(
    ("fields", "words"),
    [
        ({"socks_proxy": "p:1"}, r"'socks_proxy'.*SOCKS proxy"),
        ({"url": ["a"]}, r"'url'.*string"),
        ({"token": "env://MISSING"}, r"'token'.*environment variable MISSING"),
        ({"token": "file:///nowhere/token.txt"}, r"'token'.*/nowhere/token\.txt.*No such file"),
        ({"creds": "op://vault/item"}, r"'creds'.*unsupported op://"),
    ],
)
def test_a_context_that_cannot_be_used_names_its_field(tmp_path: Path, fields: dict[str, Any], words: str) -> None:
    with pytest.raises(OptionsError, match=words) as refused:
        load_context(context(tmp_path, **fields), {})
    assert refused.value.error == "invalid_context"


def test_a_context_is_a_json_object(tmp_path: Path) -> None:
    (tmp_path / "list.json").write_text("[]")
    with pytest.raises(OptionsError, match=r"list\.json .*JSON object"):
        load_context(str(tmp_path / "list.json"), {})


def test_a_context_finds_its_secrets_in_files_and_in_the_environment(tmp_path: Path) -> None:
    (tmp_path / "secret").write_text("from a file\n")
    found = load_context(context(tmp_path, user="u", password=f"file://{tmp_path}/secret", ca="file:///ca.pem"), {})
    assert (found["password"], found["ca_cert"]) == ("from a file", "/ca.pem")
    assert load_context(context(tmp_path, token="env://T"), {"T": "t"}) == {"token": "t"}


@pytest.mark.parametrize(
    ("fields", "environment", "causes"),
    [
        ({"url": "nats://u:secret@a"}, {"servers": ["nats://u:secret@b"]}, ["servers"]),
        ({"url": "nats://a:4222,nats://b"}, {"servers": ["tls://A"]}, []),
        ({}, {"servers": ["b"], "user": "u", "password": "secret"}, []),
        ({"user": "u", "password": "secret"}, {"user": "u", "password": "secret"}, []),
        ({"user": "u", "password": "secret"}, {"user": "secret"}, ["login"]),
        ({"user": "u", "password": "secret"}, {"credentials": __file__}, ["login"]),
        ({"url": "a", "token": "secret"}, {"servers": ["u:secret@a"]}, ["login"]),
        ({"url": "u:secret@a"}, {"user": "v", "password": "secret"}, ["login"]),
        ({"creds": "/missing/app.creds"}, {"credentials": __file__}, ["login"]),
        ({"creds": __file__}, {"token": "secret"}, []),
        ({"jetstream_domain": "A"}, {"domain": "B"}, ["domain"]),
        ({"ca": "/missing/ca.pem"}, {"ca_cert": __file__}, ["ca_cert"]),
    ],
)
def test_what_the_environment_overrides_in_a_context(tmp_path, fields, environment, causes):
    params = {"context": context(tmp_path, **fields), **environment}
    found = context_overrides(params, make_options(params), dict.fromkeys(environment, "NATS_X"))
    assert [one.cause for one in found] == causes
    assert all("NATS_X" in one and "secret" not in one for one in found)
    assert not context_overrides(params, make_options(params), {})
