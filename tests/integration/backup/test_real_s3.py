# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the real S3 does: which login and server count, locks that change their mode, and objects in Glacier."""

from __future__ import annotations

import datetime
import json
import re
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from integration import rounds
from integration.faults import tree
from servers import Options, Server
from servers.ansible import run_module
from servers.object_store import ACCESS_KEY, SECRET_KEY, ObjectStore
from servers.samples import make_streams
from servers.store_proxy import Request, Response, StoreProxy, error

Result = dict[str, Any]
NOBODY = "http://127.0.0.1:1"
FOREIGN = {"AWS_ACCESS_KEY_ID": "foreign", "AWS_SECRET_ACCESS_KEY": "foreign-secret", "AWS_SESSION_TOKEN": "foreign"}
OWN = {"AWS_ACCESS_KEY_ID": ACCESS_KEY, "AWS_SECRET_ACCESS_KEY": SECRET_KEY}


@pytest.fixture(scope="module")
def s3() -> Iterator[ObjectStore]:
    with ObjectStore() as running:
        running.client().create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
        yield running


@pytest.fixture(scope="module")
def live(server_version: str) -> Iterator[Server]:
    with Server(Options(version=server_version)) as server:
        make_streams(server, ["PLAIN", "GAPS"])
        yield server


@pytest.fixture
def account(live: Server, tmp_path: Path) -> Path:
    rounds.backup_account(live, tmp_path / "repository" / "APP", sets=True)
    return tmp_path / "repository" / "APP"


def copy(account: Path, store: Result, env: dict[str, str] | None = None, **more: Any) -> Result:
    options = {"path": str(account), "dest": f"s3://locked/{account.parents[1].name}", "store": store, **more}
    return run_module("jetstream_backup_copy", options, env=env)


def keys_of(s3: ObjectStore, account: Path) -> list[str]:
    found = s3.client().list_objects_v2(Bucket="locked", Prefix=f"{account.parents[1].name}/APP/").get("Contents", ())
    return [one["Key"] for one in found if re.search("/(data|sets)/", one["Key"])]


def without(options: Result, *names: str) -> Result:
    return {name: value for name, value in options.items() if name not in names}


def test_both_libraries_read_an_authority_that_powershell_saved(s3: ObjectStore, account: Path, tmp_path: Path) -> None:
    (tmp_path / "ca.pem").write_text(Path(s3.options["ca_cert"]).read_text(), encoding="utf-16", newline="\r\n")
    done = copy(account, {**s3.options, "ca_cert": str(tmp_path / "ca.pem")}, lock_days=1)
    assert (done.get("error"), len(keys_of(s3, account))) == (None, 8), done


@pytest.mark.parametrize("more", [{}, {"AWS_PROFILE": "none"}, {"AWS_SKIP_SIGNATURE": "true"}], ids=str)
def test_options_win_over_the_environment(s3: ObjectStore, account: Path, more: dict[str, str]) -> None:
    env = {**FOREIGN, **more, "AWS_ENDPOINT_URL_S3": NOBODY, "AWS_ENDPOINT_URL": NOBODY, "AWS_ENDPOINT": NOBODY}
    done = copy(account, s3.options, env, lock_days=1)
    assert (done.get("error"), len(keys_of(s3, account))) == (None, 8), done


@pytest.mark.parametrize("variable", ["AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_S3"])
@pytest.mark.parametrize("keys", [(), ("access_key", "secret_key")], ids=["keys in options", "keys in variables"])
def test_an_endpoint_from_the_environment(s3: ObjectStore, account: Path, variable: str, keys: tuple[str, ...]) -> None:
    done = copy(account, without(s3.options, "endpoint", *keys), {**OWN, variable: s3.options["endpoint"]}, lock_days=1)
    assert (done.get("error"), len(keys_of(s3, account))) == (None, 8), done


@pytest.mark.parametrize("profile", ["keys", "program", "role"])
def test_the_login_of_a_profile_counts(s3: ObjectStore, account: Path, tmp_path: Path, profile: str) -> None:
    (tmp_path / "keys.json").write_text(
        json.dumps({"Version": 1, "AccessKeyId": ACCESS_KEY, "SecretAccessKey": SECRET_KEY})
    )
    shared = f"region = us-east-1\nendpoint_url = {s3.options['endpoint']}\nca_bundle = {s3.options['ca_cert']}"
    logins = {
        "keys": f"aws_access_key_id = {ACCESS_KEY}\naws_secret_access_key = {SECRET_KEY}",
        "program": f"credential_process = cat {tmp_path / 'keys.json'}",
        "role": "role_arn = arn:aws:iam::000000000000:role/any\nsource_profile = keys",
    }
    (tmp_path / "config").write_text("".join(f"[profile {name}]\n{text}\n{shared}\n" for name, text in logins.items()))
    # The variables of the machine can name other authorities, and they win over a profile.
    env = {**FOREIGN, "AWS_CONFIG_FILE": str(tmp_path / "config"), "AWS_CA_BUNDLE": s3.options["ca_cert"]}
    done = copy(account, {"profile": profile, "ca_cert": s3.options["ca_cert"]}, env)
    assert (done.get("error"), len(keys_of(s3, account))) == (None, 8), done


@pytest.mark.parametrize(
    ("config", "word", "words"),
    [
        ("[profile other]", "invalid_options", "'mine' does not exist"),
        ("a secret without a section", "invalid_options", "syntax"),
        ("[profile mine]\nregion = north", "store_denied", "AWS_ACCESS_KEY_ID"),
        (
            f"[profile mine]\ncredential_process = {sys.executable} -c 'exit(\"a secret\")'",
            "store_denied",
            "--profile mine",
        ),
        (
            f"[profile mine]\nsso_start_url = {NOBODY}\nsso_region = north\nsso_account_id = 1\nsso_role_name = any",
            "store_denied",
            "--profile mine",
        ),
    ],
)
def test_no_other_login_stands_in_for_a_profile(
    s3: ObjectStore, account: Path, tmp_path: Path, config: str, word: str, words: str
) -> None:
    (tmp_path / "config").write_text(config)
    store = {**without(s3.options, "access_key", "secret_key"), "profile": "mine"}
    done = copy(account, store, {**OWN, "AWS_CONFIG_FILE": str(tmp_path / "config")})
    assert (done.get("error"), words in done["msg"], "a secret" in done["msg"]) == (word, True, False), done
    assert keys_of(s3, account) == []


def modes(s3: ObjectStore, account: Path, name: str) -> set[str]:
    """The modes of the locks of a set and its data."""
    client, prefix = s3.client(), f"{account.parents[1].name}/APP"
    about = json.load(client.get_object(Bucket="locked", Key=f"{prefix}/sets/{name}.json")["Body"])
    keys = [f"{prefix}/sets/{name}.json", *(f"{prefix}/data/{one['sha256']}" for one in about["objects"])]
    heads = [client.head_object(Bucket="locked", Key=key) for key in keys]
    assert min(one["ObjectLockRetainUntilDate"] for one in heads) > datetime.datetime.now(datetime.UTC)
    return {one["ObjectLockMode"] for one in heads}


@pytest.mark.parametrize("days", [1, 20])
@pytest.mark.parametrize("way", ["idle", "busy", "shard", "direct"])
def test_from_governance_to_compliance(s3: ObjectStore, live: Server, account: Path, way: str, days: int) -> None:
    allowed = ["s3:ListBucket", "s3:Get*", "s3:PutObject", "s3:PutObjectRetention"]
    statement = {"Effect": "Allow", "Action": allowed, "Resource": "arn:aws:s3:::*"}
    store = s3.login({"Version": "2012-10-17", "Statement": [statement]})

    def run(**lock: Any) -> str:
        if way == "direct":
            address = f"s3://locked/{account.parents[1].name}/APP"
            return str(rounds.backup_account(live, address, sets=True, store=store, **lock)["set"])
        shard = {"shard_hosts": ["a"], "shard_host": "a", "shard_run": str(lock)} if way == "shard" else {}
        done = copy(account, store, **shard, **lock)
        assert not done.get("failed"), done["msg"]
        return str(done["newest"])

    assert modes(s3, account, run(lock_days=10)) == {"GOVERNANCE"}
    if way == "busy":
        rounds.publish(live, "plain.a", b"one more")
        rounds.backup_account(live, account, sets=True)
    assert modes(s3, account, run(lock_days=days, lock_mode="compliance")) == {"COMPLIANCE"}


def test_objects_in_glacier(s3: ObjectStore, live: Server, account: Path, tmp_path: Path) -> None:
    frozen: set[str] = set()

    def lifecycle(request: Request) -> Response:
        """Objects are in Glacier until they are written again.

        As the S3 API Reference describes them: `StorageClass` of ListObjectsV2, and the error of GetObject.
        """
        key, found = request.path.partition("?")[0].removeprefix("/locked/"), request.forward()
        if request.command == "PUT":
            frozen.discard(key)
        elif request.command == "GET" and key in frozen:
            return error(403, "InvalidObjectState")
        for one in frozen if "list-type" in request.path else ():
            pattern = rf"(<Key>{re.escape(one)}</Key>.*?<StorageClass>)\w+".encode()
            found = Response(found.status, [], re.sub(pattern, rb"\1GLACIER", found.body))
        return found

    with StoreProxy(s3, lifecycle) as front:
        store = without(front.options, "ca_cert")
        fetch = {"source": f"s3://locked/{tmp_path.name}/APP", "store": store}
        assert copy(account, store)["current"]
        for subject in ("", "plain.a"):
            frozen |= {key for key in keys_of(s3, account) if "/data/" in key}
            cold = run_module("jetstream_backup_fetch", {**fetch, "path": str(tmp_path / "cold")})
            assert (cold["error"], "restore-object" in cold["msg"]) == ("store_archived", True), cold
            if subject:
                rounds.publish(live, subject, b"one more")
                rounds.backup_account(live, account, sets=True)
            name = copy(account, store)["newest"]
            back = run_module("jetstream_backup_fetch", {**fetch, "path": str(tmp_path / f"back{subject}")})
            assert tree(Path(back["set_path"])) == tree(account / name), back


def test_an_authority_that_only_the_system_trusts(s3: ObjectStore, account: Path) -> None:
    """Both libraries must trust it. The second run uses both."""
    for _run in range(2):
        done = copy(account, without(s3.options, "ca_cert"), {"SSL_CERT_FILE": s3.options["ca_cert"]})
        assert done["current"], done
