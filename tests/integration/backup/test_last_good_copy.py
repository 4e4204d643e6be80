# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""No run at a place destroys the last good copy: a new host, damaged sets, new keys, and disks that are not there."""

from __future__ import annotations

import json
import os
import shutil
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pyrage
import pytest

from integration import rounds
from servers import Options, Server, oracle
from servers.ansible import run_module
from servers.fixtures import MakeServer
from servers.oracle import messages
from servers.places import NatsBucket

Result = dict[str, Any]


class Hosts:
    """Backup hosts, one after the other, that copy to one directory."""

    def __init__(self, server: Server, home: Path) -> None:
        self.server, self.home, self.place = server, home, home / "nas"
        self.account = home / "host" / "APP"
        self.given: Result = {}
        rounds.create_streams(server, ["A", "B"])
        for name in "AB":
            rounds.publish(server, f"{name}.x", os.urandom(20_000))

    def key(self, name: str) -> str:
        """Make the file of this name, and return its public key."""
        key = pyrage.x25519.Identity.generate()
        (self.home / name).write_text(str(key))
        return str(key.to_public())

    def night(self, subject: str = "", **more: Any) -> Result:
        if subject:
            rounds.publish(self.server, subject, b"one more")
        rounds.backup_account(self.server, self.account, sets=True)
        return self.copy(**more)

    def copy(self, **more: Any) -> Result:
        return run_module(
            "jetstream_backup_copy", {"path": str(self.account), "dest": str(self.place), **self.given, **more}
        )

    def replace(self) -> None:
        newest = self.sets()[-1]
        rounds.wait_past(newest)
        self.account, self.given["take_over"] = self.home / newest / "APP", newest

    def sets(self) -> list[str]:
        return sorted(one.stem for one in self.place.glob("APP/sets/*.json"))

    def there(self, module: str, **more: Any) -> Result:
        return run_module(f"jetstream_backup_{module}", {"path": f"file://{self.place}/APP", **more})

    def pruned(self) -> list[str]:
        assert not self.there("prune", keep_last=1).get("failed")
        return self.sets()

    def only_in_newest(self) -> Path:
        """The largest object that no older set has."""
        *older, newest = (json.loads((self.place / f"APP/sets/{name}.json").read_bytes()) for name in self.sets())
        own = [one for one in newest["objects"] if not any(one in each["objects"] for each in older)]
        return next(self.place.glob(f"APP/data/{max(own, key=lambda one: one['size'])['sha256']}*"))

    def restored(self, into: Server, key: str = "", **more: Any) -> dict[str, Any]:
        """Through a fetch, which shares no code with the choice of what to keep."""
        back = self.home / "back"
        shutil.rmtree(back, ignore_errors=True)
        options = {"source": f"file://{self.place}/APP", "path": str(back), **more}
        done = run_module("jetstream_backup_fetch", {**options, "identity_file": str(self.home / key) if key else None})
        assert not done.get("failed"), done["msg"]
        rounds.delete_all(into)
        rounds.restore_account(into, Path(done["set_path"]))
        return messages(into)


@pytest.fixture
def server(make_server: MakeServer) -> Server:
    return make_server()


@pytest.fixture
def hosts(server: Server, tmp_path: Path) -> Hosts:
    return Hosts(server, tmp_path)


@pytest.fixture(scope="module")
def other(server_version: str) -> Iterator[Server]:
    with Server(Options(version=server_version)) as running:
        yield running


@pytest.mark.parametrize("shard", [False, True], ids=["one host", "shard"])
def test_cluster_and_host_are_lost(hosts: Hosts, other: Server, shard: bool) -> None:
    runs = iter(range(9))

    def night(subject: str = "", **more: Any) -> Result:
        shared = {"shard_hosts": ["a"], "shard_host": "a", "shard_run": str(next(runs))} if shard else {}
        return hosts.night(subject, **shared, **more)

    good, before = night()["newest"], messages(hosts.server)
    hosts.replace()
    rounds.delete_all(hosts.server)
    if not shard:
        # The first backup of the new host has failed, and the runbook copies all the same.
        assert hosts.copy(path=str(hosts.account.parent), accounts=["APP"])["copied"] == []
    empty = night()
    assert (empty.get("error"), empty["current"], hosts.pruned()) == ("account_emptied", False, [good]), empty
    rounds.create_streams(hosts.server, ["A"])
    for _night in range(2):
        done = night("A.x")
        assert done["warning_kinds"] == ["stream_deleted", "stream_went_back"], done
        assert [(one["stream"], one["set"]) for one in done["accounts"][0]["vanished"]] == [("A", good), ("B", good)]
        assert hosts.pruned() == [good, done["newest"]]
    # The new stream soon looks as if it had only lost old messages to its limits.
    oracle.ask(hosts.server, "STREAM.PURGE.A", {"keep": 1})
    assert night(given_up=["APP > B"])["warning_kinds"] == ["stream_went_back"]
    assert hosts.restored(other, set=hosts.pruned()[0]) == before
    rounds.restore_account(hosts.server, hosts.home / "back" / good, streams=["A"], on_conflict="replace")
    back = night()
    assert (back["warning_kinds"], good in hosts.pruned()) == ([], False)


def test_a_new_host_without_the_key_keeps_what_it_cannot_compare(hosts: Hosts) -> None:
    hosts.given = {"recipients": [hosts.key("key")], "identity_file": str(hosts.home / "stick-that-is-not-there")}
    old = hosts.night()["newest"]
    hosts.replace()
    blind = hosts.night()
    assert (blind["warning_kinds"], hosts.pruned()) == (["not_compared"], [old, blind["newest"]]), blind
    # The newest set knows what the notes said.
    notes = hosts.place / "APP/evidence.json"
    notes.write_text(notes.read_text().replace(old, f"3{old[1:]}"))
    assert hosts.there("prune", keep_last=1)["error"] == "backup_invalid"
    notes.unlink()
    assert hosts.pruned()[0] == old
    assert (hosts.night("A.x")["warning_kinds"], hosts.pruned()[0]) == (["not_compared"], old)
    seen = hosts.copy(identity_file=str(hosts.home / "key"))
    assert (seen["warning_kinds"], hosts.pruned()) == ([], [seen["newest"]])


def test_a_host_that_has_fetched_only_some_streams(hosts: Hosts, other: Server) -> None:
    good = hosts.night()["newest"]
    hosts.restored(other, streams=["A"])
    hosts.account = (hosts.home / "back").rename(hosts.home / "APP")
    rounds.delete(hosts.server, ["B"])
    assert (hosts.night("A.x")["warning_kinds"], hosts.pruned()[0]) == (["stream_deleted"], good)


@pytest.mark.parametrize("encrypted", [False, True])
@pytest.mark.parametrize("harm", ["lost", "cut", "overwritten"])
def test_a_damaged_set_pushes_no_whole_one_out(hosts: Hosts, other: Server, harm: str, encrypted: bool) -> None:
    hosts.given, key = ({"recipients": [hosts.key("key")]}, "key") if encrypted else ({}, "")
    hosts.night()
    good, before = hosts.night("A.x")["newest"], messages(hosts.server)
    newest, path = hosts.night("A.x")["newest"], hosts.only_in_newest()
    content = path.read_bytes()
    path.unlink()
    if harm != "lost":
        path.write_bytes(content[:-1] if harm == "cut" else bytes(len(content)))
    done = hosts.there("prune", keep_last=1)
    assert (hosts.sets(), done["damaged"], len(done["warnings"])) == ([good, newest], [newest], 1)
    assert hosts.restored(other, key, set=good) == before
    mended = hosts.copy()
    assert ([one["objects"] for one in mended["copied"]], mended["current"], hosts.pruned()) == ([1], True, [newest])
    assert hosts.restored(other, key) == messages(hosts.server)


def test_a_copy_that_cannot_mend_the_set_is_not_current(hosts: Hosts) -> None:
    name = hosts.night()["newest"]
    hosts.only_in_newest().unlink()
    for path in hosts.account.glob(f"{name}/*/stream.*"):
        path.unlink()
    done = hosts.copy()
    assert (done["error"], done["current"]) == ("backup_invalid", False)


def test_a_place_that_was_moved_is_not_damaged(hosts: Hosts) -> None:
    hosts.night()
    newest = hosts.night("A.x")["newest"]
    for path in hosts.place.rglob("*"):
        os.utime(path, (path.stat().st_mtime + 1,) * 2)
    assert (hosts.copy()["changed"], hosts.pruned()) == (False, [newest])


def test_a_directory_keeps_the_last_whole_backup_too(hosts: Hosts) -> None:
    names = [hosts.night("A.x")["newest"] for _night in range(3)]
    next((hosts.account / names[2] / "A").glob("stream.*")).unlink()
    done = run_module("jetstream_backup_prune", {"path": str(hosts.account), "keep_last": 1})
    assert (done["removed"], "intact backup of A" in done["kept"][0]["reason"]) == (names[:1], True)


def test_rekey_trusts_no_object_for_its_name(hosts: Hosts, other: Server) -> None:
    new = hosts.key("new")
    hosts.night(recipients=[hosts.key("old")])
    # What a killed run would have written, with other content.
    hosts.copy(dest=str(hosts.home / "elsewhere"), recipients=[new])
    for path in (hosts.home / "elsewhere/APP/data").iterdir():
        (hosts.place / "APP/data" / path.name).write_bytes(bytes(path.stat().st_size))
    assert hosts.there("rekey", recipients=[new], identity_file=str(hosts.home / "old"))["changed"]
    assert hosts.restored(other, "new") == messages(hosts.server)


def test_rekey_goes_on_after_a_damaged_set(hosts: Hosts, other: Server) -> None:
    hosts.given = {"recipients": [hosts.key("old")]}
    good, before = hosts.night()["newest"], messages(hosts.server)
    damaged = hosts.night("A.x")["newest"]
    hosts.only_in_newest().unlink()
    done = hosts.there("rekey", recipients=[hosts.key("new")], identity_file=str(hosts.home / "old"))
    assert (done["error"], done["sets"]) == ("backup_invalid", [good])
    assert all(value in done["msg"] for value in (damaged, "old keys"))
    assert hosts.restored(other, "new", set=good) == before
    assert list(hosts.restored(other, "old", streams=["B"])) == ["B"]


def test_an_idle_account_is_copied_for_new_recipients(hosts: Hosts, other: Server) -> None:
    hosts.night()
    for key in ("first", "second"):
        hosts.given = {"recipients": [hosts.key(key)]}
        assert (hosts.copy()["changed"], hosts.copy()["changed"]) == (True, False)
        assert hosts.restored(other, key) == messages(hosts.server)
    assert not hosts.copy(recipients=[])["changed"], "a run that forgets the recipients must not decrypt the set"


def test_a_share_that_is_not_mounted(hosts: Hosts) -> None:
    hosts.night()
    hosts.place.rename(hosts.home / "unmounted")
    refused = hosts.night("A.x")
    assert (refused["error"], refused["current"], "mounted" in refused["msg"]) == ("store_not_found", False, True)
    assert not hosts.place.exists()
    assert hosts.copy(resend=True)["current"]


def test_places_that_forget(hosts: Hosts) -> None:
    refused = hosts.night(dest="/dev/shm/natsops-refused")
    assert not os.path.lexists("/dev/shm/natsops-refused")
    assert (refused["error"], "tmpfs" in refused["msg"]) == ("invalid_options", True)
    with NatsBucket() as place:
        config = oracle.ask(place.server, "STREAM.INFO.OBJ_backups")["config"]
        for change, words in (
            ({"storage": "memory"}, "--storage file"),
            ({"discard": "old", "max_bytes": 10**7}, "limits"),
        ):
            oracle.ask(place.server, "STREAM.DELETE.OBJ_backups")
            oracle.ask(place.server, "STREAM.CREATE.OBJ_backups", {**config, **change})
            refused = hosts.copy(dest=place.address, store=place.options)
            assert (refused["error"], words in refused["msg"]) == ("invalid_options", True), refused
