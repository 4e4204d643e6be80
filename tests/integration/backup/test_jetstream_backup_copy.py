# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""jetstream_backup_copy and jetstream_backup_fetch with real stores: what comes back is what was there."""

from __future__ import annotations

import contextlib
import hashlib
import json
import re
import socket
import subprocess
import threading
from collections.abc import Callable, Iterable, Iterator
from datetime import timedelta
from pathlib import Path
from typing import Any

import pyrage
import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.shared.places import login_of
from ansible_collections.natsops.jetstream.plugins.module_utils._store.opening import open_store

from chaos.driver import kill_at
from integration import rounds
from servers import Options, Server, oracle
from servers.ansible import ModuleProcess, run_module
from servers.binaries import nats_cli
from servers.object_store import ObjectStore
from servers.places import AzureBucket, Directory, GoogleBucket, NatsBucket
from servers.s3_compatible import Rclone, SeaweedFS
from servers.samples import make_streams

Store = ObjectStore | NatsBucket | Directory | AzureBucket
CLOUDS = [pytest.param(kind, marks=pytest.mark.slow) for kind in (GoogleBucket, AzureBucket, Rclone, SeaweedFS)]


@pytest.fixture(scope="module")
def home(server_version: str) -> Iterator[Server]:
    with Server(Options(version=server_version)) as server:
        make_streams(server, ["PLAIN", "GAPS"])
        yield server


@pytest.fixture(scope="module")
def running() -> Iterator[Callable[[type[Store]], Store]]:
    """Starts each kind of store once."""
    with contextlib.ExitStack() as stack:
        started: dict[type[Store], Store] = {}

        def start(kind: type[Store]) -> Store:
            if kind not in started:
                started[kind] = kind()
                stack.enter_context(started[kind])
            return started[kind]

        yield start


@pytest.fixture(params=[ObjectStore, NatsBucket, Directory, *CLOUDS])
def store(request: pytest.FixtureRequest, running: Callable[[type[Store]], Store]) -> Store:
    return running(request.param)


@pytest.fixture(scope="module")
def account(home: Server, tmp_path_factory: pytest.TempPathFactory) -> Path:
    path = tmp_path_factory.mktemp("repository") / "APP"
    rounds.backup_account(home, path, sets=True)
    return path


def copy(store: Store, path: Path, place: str = "site-a", check: bool = False, **options: Any) -> dict[str, Any]:
    arguments = {"path": str(path), "dest": f"{store.address}/{place}", "store": store.options, **options}
    return run_module("jetstream_backup_copy", arguments, check=check)


def fetch(store: Store, path: Path, place: str = "site-a", **options: Any) -> dict[str, Any]:
    arguments = {"path": str(path), "source": f"{store.address}/{place}/APP", "store": store.options, **options}
    return run_module("jetstream_backup_fetch", arguments)


def digests(path: Path) -> dict[str, str]:
    """Every file of a set; a file system knows nothing of manifests."""
    files = [one for one in path.rglob("*") if one.is_file()]
    return {str(one.relative_to(path)): hashlib.sha256(one.read_bytes()).hexdigest() for one in files}


def test_there_and_back(home: Server, store: Store, account: Path, tmp_path: Path) -> None:
    planned = copy(store, account, check=True)
    first = copy(store, account)
    assert first["changed"], first
    assert first["current"]
    assert planned["copied"] == first["copied"]
    again = copy(store, account)
    assert not again["changed"]
    assert again["copied"] == []

    back = tmp_path / "other-host" / "APP"
    fetched = fetch(store, back)
    assert fetched["changed"], fetched
    assert not fetch(store, back)["changed"]
    name = fetched["set"]
    assert digests(back / name) == digests(account / name)
    assert (back / f"{name}.json").read_bytes() == (account / f"{name}.json").read_bytes()
    assert (back / f"{name}.json").stat().st_mode & 0o77 == 0

    # One stream changes: its data goes over, and the other's stays.
    subject = oracle.dump(home, "PLAIN")[-1].subject
    rounds.publish(home, subject, b"one more")
    rounds.backup_account(home, account, sets=True)
    third = copy(store, account)["copied"]
    assert len(third) == 1
    assert third[0]["objects"] == 4  # data, backup.json, manifest and the index
    part = fetch(store, tmp_path / "part", streams=["GAPS"])
    assert part["streams"] == ["GAPS"]
    assert [one.name for one in (tmp_path / "part" / part["set"]).iterdir()] == ["GAPS"]
    more = fetch(store, tmp_path / "part", streams=["PLAIN"])
    assert more["changed"], more
    assert digests(Path(more["set_path"])) == digests(account / more["set"])

    with Server(Options(version=home.version)) as other:
        restored = rounds.restore_account(other, tmp_path / "part" / part["set"])
        assert restored["changed"], restored
        assert oracle.dump(other, "GAPS") == oracle.dump(home, "GAPS")


def test_killed_copies_and_a_killed_store(store: Store, account: Path, tmp_path: Path) -> None:
    arguments = {"path": str(account), "dest": f"{store.address}/killed", "store": store.options}
    # After the first object, and after the last one.
    for point in ("send_one:put.answer#1", "publish:create#1"):
        kill_at("backup_copy", arguments, point)
        assert fetch(store, tmp_path / "half", "killed")["error"] == "set_not_found"
    if isinstance(store, NatsBucket):
        store.kill()
        # The server stays down until the copy has failed to connect.
        with socket.create_server(("127.0.0.1", store.server.port)) as listener:
            retrying = ModuleProcess("jetstream_backup_copy", arguments)
            listener.accept()[0].close()
        store.start()
        assert "error" not in retrying.wait()
    elif not isinstance(store, Directory):
        # These can start slower than a copy retries. test_faults_places.py restarts one during a copy.
        store.kill()
        store.start()
    done = copy(store, account, "killed")
    assert "error" not in done, done["msg"]
    back = fetch(store, tmp_path / "back", "killed")
    assert digests(Path(back["set_path"])) == digests(account / back["set"])


def test_a_damaged_object_is_refused(account: Path, tmp_path: Path) -> None:
    with Directory() as store:
        assert copy(store, account)["changed"]
        largest = max((store.home / "site-a/APP/data").iterdir(), key=lambda one: one.stat().st_size)
        content = bytearray(largest.read_bytes())
        content[len(content) // 2] ^= 1
        largest.write_bytes(content)
        failed = fetch(store, tmp_path / "back", parallel=1)
        assert failed["error"] == "backup_invalid"
        assert largest.name in failed["msg"]
        # What has arrived is hidden. The next run does not need it from the store.
        assert not [one.name for one in (tmp_path / "back").iterdir() if not one.name.startswith(".")]
        (arrived,) = (tmp_path / "back").glob(".*/GAPS/stream.*")
        (store.home / "site-a/APP/data" / hashlib.sha256(arrived.read_bytes()).hexdigest()).unlink()
        content[len(content) // 2] ^= 1
        largest.write_bytes(content)
        back = fetch(store, tmp_path / "back")
        assert digests(Path(back["set_path"])) == digests(account / back["set"])


def test_an_exchanged_object_is_sent_again(store: Store, account: Path, tmp_path: Path) -> None:
    assert copy(store, account, "exchanged")["changed"]
    there = open_store(f"{store.address}/exchanged", login_of({"store": store.options}))
    largest = max(there.list("APP/data"), key=lambda one: one.size)
    there.put(largest.key, [bytes(largest.size)], largest.size)
    assert "resend: true" in fetch(store, tmp_path / "back", "exchanged")["msg"]
    assert copy(store, account, "exchanged", resend=True)["changed"]
    back = fetch(store, tmp_path / "back", "exchanged")
    assert digests(Path(back["set_path"])) == digests(account / back["set"])


KEY = {"access_key": "devstoreaccount1", "secret_key": "d3Jvbmctd3Jvbmc="}  # in the form of Azure, but a wrong one


@pytest.mark.parametrize(
    ("kind", "dest", "login", "word", "sentence"),
    [
        (ObjectStore, "s3://nowhere/x", {}, "store_not_found", "create the bucket"),
        (ObjectStore, "s3://backups/x", {"secret_key": "wrong-wrong"}, "store_denied", "secret_key"),
        (ObjectStore, "s3://backups/x", {"access_key": "nobody"}, "store_denied", "access_key"),
        (ObjectStore, "s3://backups/x", {"ca_cert": None}, "store_unreachable", "ca_cert"),
        (ObjectStore, "s3://backups/x", {"endpoint": "https://localhost:1"}, "store_unreachable", "connection refused"),
        (ObjectStore, "s3://backups/x", {"servers": ["nats://a"]}, "invalid_options", "Remove servers"),
        (ObjectStore, "ftp://host/x", {}, "invalid_options", "s3://bucket/prefix"),
        (ObjectStore, "s3://user:word@backups/x", {}, "invalid_options", "credentials"),
        (Directory, "gs://backups/x", {"credentials": "/none"}, "invalid_options", "service account key file"),
        (Directory, "az://backups/x", {}, "store_denied", "AZURE_STORAGE_ACCOUNT_NAME"),
        (Directory, "az://backups/x", KEY | {"secret_key": "wrong-wrong"}, "invalid_options", "secret_key"),
        pytest.param(AzureBucket, "az://nowhere/x", {}, "store_not_found", "container", marks=pytest.mark.slow),
        pytest.param(AzureBucket, "az://backups/x", KEY, "store_denied", "secret_key", marks=pytest.mark.slow),
        (NatsBucket, "nats-object://nowhere/x", {}, "store_not_found", "nats object add nowhere"),
        (NatsBucket, "nats-object://backups/x", {"password": "wrong-wrong"}, "store_denied", "user and password"),
        (NatsBucket, "nats-object://backups/x", {"ca_cert": None}, "store_unreachable", "ca_cert"),
        (NatsBucket, "nats-object://backups/x", {"servers": None}, "invalid_options", "servers or context"),
    ],
)
def test_wrong_logins(
    running: Callable[[type[Store]], Store],
    account: Path,
    kind: type[Store],
    dest: str,
    login: dict[str, Any],
    word: str,
    sentence: str,
) -> None:
    arguments = {"path": str(account), "dest": dest, "store": {**(running(kind).options or {}), **login}}
    failed = run_module("jetstream_backup_copy", arguments)
    assert (failed["error"], sentence in failed["msg"]) == (word, True), failed["msg"]
    assert not re.search("word@|wrong-wrong", json.dumps(failed))


def test_buckets_that_would_lose_the_copies(home: Server, account: Path) -> None:
    for name, more, reason in (("inside", [], "another cluster"), ("short", ["--ttl=1h"], "--ttl")):
        command = [str(nats_cli()), *home.cli_arguments(), "object", "add", name, *more]
        subprocess.run(command, check=True, capture_output=True, timeout=60)
        arguments = {"path": str(account), "dest": f"nats-object://{name}", "store": home.connection()}
        refused = run_module("jetstream_backup_copy", arguments)
        assert (refused["error"], reason in refused["msg"]) == ("invalid_options", True), refused


def test_a_full_check_in_each_kind_of_store(store: Store, account: Path) -> None:
    assert copy(store, account, "checked")["changed"]
    look = {"path": f"{store.address}/checked", "store": store.options, "verify": "full"}
    there = run_module("jetstream_backup_info", look)
    assert there.get("valid"), there
    here = run_module("jetstream_backup_info", {"path": str(account), "set": "latest", "verify": "full"}, check=True)
    assert [one["content"] for one in there["backups"]] == [one["content"] for one in here["backups"]]


def test_a_look_at_a_place(account: Path, tmp_path: Path) -> None:
    key = pyrage.x25519.Identity.generate()
    (tmp_path / "key").write_text(str(key), encoding="utf-8")
    here = run_module("jetstream_backup_info", {"path": str(account), "set": "latest"})["backups"]
    with Directory() as store:
        assert copy(store, account, "seen")["changed"]
        assert copy(store, account, "closed", recipients=[str(key.to_public())])["changed"]
        for place in ("seen", "closed"):
            look = {"path": f"{store.address}/{place}"}
            (one,) = run_module("jetstream_backup_info", look)["sets"]
            assert (one["account"], one["newest"], one["complete"]) == ("APP", True, True)
            assert one["bytes"] >= sum(file.stat().st_size for file in (account / one["set"]).rglob("stream.*"))
            if place == "closed":
                assert run_module("jetstream_backup_info", {**look, "set": "latest"})["error"] == "wrong_key"
                page = {**look, "dest": str(tmp_path / "page.html")}
                assert "encrypted" in run_module("jetstream_backup_report", page)["sentence"]
            look["identity_file"] = str(tmp_path / "key")
            there = run_module("jetstream_backup_info", {**look, "path": f"{look['path']}/APP", "set": "latest"})
            assert [known(each) for each in there["backups"]] == [known(each) for each in here]
            page = {**look, "dest": str(tmp_path / "page.html")}
            assert run_module("jetstream_backup_report", page)["summary"]["streams"] == len(here)


def known(backup: dict[str, Any]) -> dict[str, Any]:
    """What does not depend on where a backup is, or when somebody looks."""
    return {key: value for key, value in backup.items() if key not in ("path", "age", "last_full_check", "last_drill")}


def test_a_jetstream_store_dies_while_data_moves(running: Callable[[type[Store]], Store]) -> None:
    place = running(NatsBucket)
    assert isinstance(place, NatsBucket)
    store = open_store(f"{place.address}/dies", login_of({"store": place.options}))
    blocks = [bytes([number]) * 1_000_000 for number in range(20)]

    def dying(chunks: Iterable[bytes]) -> Iterator[bytes]:
        for number, chunk in enumerate(chunks):
            if number == 10:
                place.kill()
                threading.Timer(1, place.start).start()
            yield chunk

    store.put("large", dying(blocks), 20_000_000)
    assert b"".join(dying(store.chunks("large", 20_000_000))) == b"".join(blocks)


def test_what_a_killed_upload_left_is_removed(running: Callable[[type[Store]], Store]) -> None:
    place = running(NatsBucket)
    assert isinstance(place, NatsBucket)
    store = open_store(f"{place.address}/clear", login_of({"store": place.options}))
    store.put("whole", [b"content"], 7)

    def nats(*words: str) -> str:
        command = [str(nats_cli()), *place.server.cli_arguments(), *words]
        return subprocess.run(command, check=True, capture_output=True, text=True, timeout=60).stdout

    killed, foreign = "0123456789abcdef012345", "OfAnotherClient0123456"
    for name in (killed, foreign):
        nats("pub", f"$O.backups.C.{name}", "a chunk")
    store.clear("APP", lambda _key: True, timedelta(days=7))  # it can still be at work
    assert killed in nats("stream", "subjects", "OBJ_backups")
    store.clear("APP", lambda _key: True, timedelta(seconds=-60))
    left = nats("stream", "subjects", "OBJ_backups")
    assert (killed in left, foreign in left) == (False, True)
    assert store.read("whole") == b"content"
