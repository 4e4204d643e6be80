# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A host without a lasting disk: backups go straight into a place, and restores come straight from there."""

from __future__ import annotations

import contextlib
import json
import os
import random
from collections.abc import Iterator
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pyrage
import pytest

from integration import rounds
from integration.cluster import kit
from integration.faults import MIB, fill, small_disk, start_and_stall
from servers import Options, Server, oracle, wait_for
from servers.ansible import ModuleProcess, run_module
from servers.fixtures import MakeServer
from servers.gate import Wires
from servers.object_store import ObjectStore
from servers.oracle import messages
from servers.places import Directory, NatsBucket
from servers.proxy import Proxy

Result = dict[str, Any]


class Nights:
    """Runs that share nothing but the place, and the key."""

    def __init__(self, server: Server, place: Any, home: Path, *, encrypted: bool = False) -> None:
        self.server, self.home = server, home
        self.temporary = home / "temporary"
        self.temporary.mkdir()
        self.where = {"path": f"{place.address}/{home.name}/APP", "store": place.options}
        self.opens: dict[str, Any] = {}
        self.recipients: list[str] = []
        if encrypted:
            self.new_key()

    def new_key(self) -> str:
        """Encrypt for another key from now on. Returns a file with only this one; the runs have all."""
        key = pyrage.x25519.Identity.generate()
        self.recipients = [str(key.to_public())]
        with (self.home / "keys").open("a") as file:
            file.write(f"{key}\n")
        self.opens = {"identity_file": str(self.home / "keys")}
        (self.home / "newest-key").write_text(str(key))
        return str(self.home / "newest-key")

    def options(self, **more: Any) -> Result:
        return {
            **self.server.connection(),
            **self.where,
            **self.opens,
            "recipients": self.recipients,
            "sets": True,
            **more,
        }

    def run(self, module: str, options: Result, *, check: bool = False) -> Result:
        done = run_module(f"jetstream_{module}", options, check=check, env={"TMPDIR": str(self.temporary)})
        assert str(self.temporary) not in json.dumps(done).replace(f"free space in {self.temporary}:", "")
        assert list(self.temporary.iterdir()) == []
        return done

    def backup(self, *, check: bool = False, **more: Any) -> Result:
        return self.run("account_backup", self.options(**more), check=check)

    def prune(self, **keep: Any) -> list[str]:
        done = run_module("jetstream_backup_prune", {**self.where, **keep})
        assert not done.get("failed"), done
        return [one["set"] for one in done["kept"]]

    def restore(self, into: Server, *, check: bool = False, **more: Any) -> Result:
        return self.run("account_restore", {**into.connection(), **self.where, **self.opens, **more}, check=check)

    def restored(self, into: Server, **more: Any) -> dict[str, Any]:
        rounds.delete_all(into)
        done = self.restore(into, **more)
        assert not done.get("failed"), done["msg"]
        return messages(into)


@pytest.fixture(scope="module")
def s3() -> Iterator[ObjectStore]:
    with ObjectStore() as running:
        yield running


@pytest.fixture(scope="module")
def other(server_version: str) -> Iterator[Server]:
    with Server(Options(version=server_version)) as running:
        yield running


@pytest.fixture
def server(make_server: MakeServer) -> Server:
    return make_server()


@pytest.fixture
def place() -> Iterator[Directory]:
    with Directory() as directory:
        yield directory


@pytest.fixture
def nights(server: Server, place: Directory, tmp_path: Path) -> Nights:
    rounds.create_streams(server, ["A", "B", "C"])
    for name in "ABC":
        rounds.publish(server, f"{name}.x", name.encode() * 100)
    return Nights(server, place, tmp_path, encrypted=True)


@pytest.mark.timeout(900)
@pytest.mark.parametrize(
    "kind", [Directory, *(pytest.param(one, marks=pytest.mark.slow) for one in (ObjectStore, NatsBucket))]
)
def test_thirty_nights(kind: Any, server: Server, other: Server, tmp_path: Path) -> None:
    chance, names = random.Random(30), ["A", "B", "C", "IDLE"]
    rounds.create_streams(server, names)
    rounds.publish(server, "IDLE.x", b"once")
    contents: dict[str, Any] = {}
    with kind() as place:
        nights = Nights(server, place, tmp_path, encrypted=kind is not NatsBucket)
        for night in range(30):
            busy = sorted(chance.sample(names[:-1], chance.randrange(len(names))))
            for name in busy:
                rounds.publish(server, f"{name}.x", chance.randbytes(100))
            if night == 10:
                last_with_c = max(contents)
                rounds.delete(server, [names.pop(2)])
                busy = [name for name in busy if name != "C"]
            done = nights.backup(given_up=["C"] if night == 20 else [])
            assert not done.get("failed"), (night, done)
            sent = [name for name, status in rounds.statuses(done).items() if status == "transferred"]
            assert (sent, done["changed"]) == (busy if night else names, bool(busy) or night in (0, 10)), night
            assert [one["stream"] for one in done["vanished"]] == (["C"] if 10 <= night < 20 else [])
            kept = nights.prune(keep_last=3)
            if done["set"] not in contents:
                contents[done["set"]] = messages(server)
                assert nights.restored(other) == contents[done["set"]]
            assert set(kept) == {*sorted(contents)[-3:], *([last_with_c] if 10 <= night < 20 else [])}, night
            if night == 19:
                assert nights.restored(other, set=last_with_c) == contents[last_with_c]
        for name in kept:
            assert nights.restored(other, set=name) == contents[name]


def test_an_idle_night_is_noted_and_a_plan_writes_nothing(nights: Nights, place: Directory) -> None:
    assert nights.backup(check=True)["changed"]
    assert list(place.home.iterdir()) == []
    first = nights.backup()
    files = rounds.tree(place.home)
    rounds.publish(nights.server, "A.x", b"more")
    planned = nights.backup(check=True)
    assert rounds.statuses(planned) == {"A": "would_transfer", "B": "unchanged", "C": "unchanged"}
    assert rounds.tree(place.home) == files
    second, idle = nights.backup(), nights.backup()
    assert "has changed" in rounds.of(second, "A")["reason"]
    assert rounds.of(second, "B")["path"] == f"{nights.where['path']}/{second['set']}/B"
    assert (idle["changed"], idle["set"]) == (False, second["set"])
    seen = run_module("jetstream_backup_info", {**nights.where, **nights.opens, "set": "latest"})
    assert [one["set"] for one in seen["sets"]] == [first["set"], second["set"]]
    assert seen["sets"][-1]["checked"] == idle["newest_set"]["checked"] > second["newest_set"]["finished_at"]
    assert {one["current_at"] for one in seen["backups"]} == {idle["newest_set"]["checked"]}


def test_runs_at_once(server: Server, other: Server, s3: ObjectStore, tmp_path: Path) -> None:
    """A slow one has seen a stream that is deleted before the next begins. Its set must stay."""
    nights = Nights(server, s3, tmp_path)
    rounds.create_streams(server, ["STAYS"])
    fill(server, "GOES", 3 * MIB)
    before = messages(server)
    with Proxy(s3.port) as proxy:
        slow = nights.options(store={**s3.options, "endpoint": f"https://localhost:{proxy.port}"})
        first = start_and_stall("jetstream_account_backup", slow, proxy, MIB, "up", since=b"")
        rounds.delete(server, ["GOES"])
        later = [ModuleProcess("jetstream_account_backup", nights.options()) for _run in range(2)]
        proxy.resume()
        done = [one.wait() for one in (first, *later)]
    assert [one.get("error") for one in done] == [None] * 3, done
    assert sorted(one["changed"] for one in done[1:]) == [False, True]
    assert nights.prune(keep_last=1) == [done[0]["set"], done[1]["set"]]
    assert nights.restored(other, set=done[0]["set"]) == before
    assert nights.restored(other) == messages(server)


def test_a_lost_cluster_does_not_push_its_backup_out(nights: Nights, other: Server) -> None:
    server, good, before = nights.server, nights.backup()["set"], messages(nights.server)
    rounds.delete_all(server)
    for lock in ("file", "kv"):
        assert nights.backup(lock=lock)["error"] == "account_emptied"
    # Applications create their streams again. That looks like another cluster.
    rounds.delete_all(server)
    rounds.create_streams(server, ["A", "B"])
    refused = nights.backup()
    assert (refused["error"], "take_over: 20" in refused["msg"]) == ("store_other_repository", True), refused
    assert nights.restored(other) == before
    assert nights.backup(take_over=good)["warning_kinds"] == ["stream_deleted", "stream_went_back"]
    assert nights.prune(keep_last=1)[0] == good
    assert not nights.restore(server, set=good, on_conflict="replace").get("failed")
    back = nights.backup(take_over="2100-01-01T00:00:00Z")
    assert (back["vanished"], nights.prune(keep_last=1)) == ([], [back["set"]])


def test_keys(nights: Nights, other: Server) -> None:
    assert "Set identity_file" in nights.backup(identity_file=None)["msg"]
    first = nights.backup()["set"]
    assert "Set recipients" in nights.backup(recipients=[])["msg"]
    newest = nights.new_key()
    closed = nights.backup(identity_file=newest)
    assert (closed["error"], "take_over" in closed["msg"]) == ("wrong_key", True), closed
    # Also a stream that this run does not look at has to open with the new key.
    again = nights.backup(exclude=["C"])
    assert (again["changed"], again["set"] > first) == (True, True)
    assert nights.restored(other, identity_file=newest) == messages(nights.server)
    # Without any key, the user has to say that nothing is compared.
    blind = nights.backup(identity_file=None, given_up=["*"])
    assert set(rounds.statuses(blind).values()) == {"transferred"}
    assert nights.prune(keep_last=1) == [blind["set"]]


def test_what_the_place_has_lost_is_backed_up_again(nights: Nights, place: Directory, other: Server) -> None:
    nights.backup()
    data = place.home / nights.home.name / "APP" / "data"
    for number in range(len(list(data.iterdir()))):
        nights.prune(keep_last=1)
        newest = json.loads(max(data.with_name("sets").iterdir()).read_bytes())
        (path,) = data.glob(f"{newest['objects'][number]['sha256']}.*")
        path.write_bytes(bytes(path.stat().st_size))
        assert nights.backup()["changed"]
        assert nights.restored(other) == messages(nights.server)


@pytest.mark.parametrize("objects", ["data/*/0-*", "sets/*/0/0"], ids=["pack", "entry"])
def test_an_overwritten_object_of_a_journal_is_noticed_without_a_key(nights, place, other, objects):
    intact = nights.backup()["set"]
    rounds.publish(nights.server, "A.x", b"more")
    options = {name: value for name, value in nights.options(duration=0.1).items() if name != "sets"}
    damaged = nights.run("account_archive", options)["set"]
    (path,) = place.home.glob(f"*/APP/journal/*/{objects}")
    path.write_bytes(path.read_bytes()[:-8] + bytes(8))
    assert nights.prune(keep_last=1) == [intact, damaged]
    assert nights.backup(mode="incremental")["changed"]
    assert nights.restored(other) == messages(nights.server)


@pytest.mark.parametrize(
    ("options", "words"),
    [
        ({"sets": False}, "Set sets to true"),
        ({"shard_hosts": ["a"], "shard_host": "a"}, "Remove shard_hosts"),
        ({"path": "/nowhere/APP"}, "jetstream_backup_copy"),
    ],
)
def test_what_cannot_work_is_refused(nights: Nights, place: Directory, options: Result, words: str) -> None:
    refused = nights.backup(**options)
    assert (refused["error"], words in refused["msg"]) == ("invalid_options", True), refused
    assert list(place.home.iterdir()) == []


def test_a_place_in_memory_is_refused(nights: Nights) -> None:
    refused = nights.backup(path="file:///dev/shm/natsops-refused/APP")
    assert not os.path.lexists("/dev/shm/natsops-refused")
    assert (refused["error"], "tmpfs" in refused["msg"]) == ("invalid_options", True), refused


def test_a_work_queue_a_bucket_and_copies(server: Server, other: Server, place: Directory, tmp_path: Path) -> None:
    rounds.create_stream(server, "JOBS", retention="workqueue")
    rounds.create_consumers(server, "JOBS", ["worker"], ack_wait=3600 * 10**9)
    rounds.create_stream(server, "KV_B", subjects=["$KV.B.>"], max_msgs_per_subject=1, allow_rollup_hdrs=True)
    rounds.create_stream(server, "MIRROR", mirror={"name": "KV_B"})
    rounds.create_stream(server, "SOURCED", sources=[{"name": "KV_B"}])
    nights, pictures = Nights(server, place, tmp_path, encrypted=True), {}

    def night() -> None:
        done = nights.backup()
        assert (done["changed"], done.get("failed")) == (True, None), done
        pictures[done["set"]] = oracle.picture(server)

    def put(*keys: str) -> None:
        for key in keys:
            rounds.publish(server, f"$KV.B.{key}", os.urandom(10))
        wait_for(lambda: len({last_seq(name) for name in ("KV_B", "MIRROR", "SOURCED")}) == 1, 30, "the copies")

    def last_seq(stream: str) -> int:
        return oracle.stream_info(server, stream)["state"]["last_seq"]

    rounds.publish(server, "JOBS.x", b"1", b"2", b"3", b"4")
    put("a", "b")
    night()
    # Only a consumer changes.
    rounds.take(server, "JOBS", "worker", 1, ack=False)
    night()
    rounds.take(server, "JOBS", "worker", 1)
    put("a", "b")
    night()
    for name, before in pictures.items():
        nights.restored(other, set=name)
        assert rounds.differences(before, oracle.picture(other)) == [], name
    # Neither finished jobs nor replaced values are a loss, so no older set is held back.
    assert nights.prune(keep_last=1) == [max(pictures)]
    assert rounds.take(other, "JOBS", "worker", 9) == [(3, 1), (4, 1)]


def test_a_bucket_in_a_cluster_with_a_slow_route(
    server: Server, other: Server, make_cluster: Any, tmp_path: Path
) -> None:
    """The answer that a consumer exists reaches the client's server before the consumer's subject does."""
    fill(server, "S", 2 * MIB)
    cluster = make_cluster(tags=kit.tags(3), start=False)
    with contextlib.closing(Wires(cluster)) as wires:
        cluster.start()
        config = {"subjects": ["$O.backups.>"], "allow_rollup_hdrs": True, "placement": {"tags": ["only:n1"]}}
        rounds.create_stream(cluster, "OBJ_backups", **config)
        wires.delay_subscriptions(r"\.MSG\.NEXT\.", 0.2)
        login = {**cluster.connection(), "servers": [cluster.node("n2").url]}
        nights = Nights(server, SimpleNamespace(address=NatsBucket.address, options=login), tmp_path)
        done = nights.backup()
        assert not done.get("failed"), done["msg"]
        assert nights.restored(other) == messages(server)

        async def first() -> Any:
            client = await oracle.connect(cluster.node("n2"))
            await client.jetstream().add_consumer("OBJ_backups", durable_name="new")
            (message,) = await (await oracle.bind(client, "OBJ_backups", "new")).fetch(1)
            await client.close()
            return message.metadata

        assert oracle.run(first()).sequence.consumer == 1


@pytest.mark.mounts
def test_room_for_the_streams_in_flight_is_enough(
    server: Server, other: Server, place: Directory, tmp_path: Path
) -> None:
    nights = Nights(server, place, tmp_path)
    for number in range(5):
        fill(server, f"S{number}", 5 * MIB)
    nights.temporary.rmdir()
    with small_disk(nights.temporary, 8 * MIB):
        assert not nights.backup(parallel=1).get("failed")
        assert nights.restored(other) == messages(server)
    rounds.delete_all(other)
    nights.temporary.rmdir()
    with small_disk(nights.temporary, 3 * MIB):
        full = nights.restore(other)
    assert (full["error"], "Set temp_path" in full["msg"], oracle.stream_names(other)) == ("no_space", True, [])


def test_a_damaged_stream_leaves_its_live_one_alone(nights: Nights, place: Directory, other: Server) -> None:
    fill(nights.server, "LARGE", MIB)
    nights.backup()
    wanted = nights.restored(other)
    rounds.delete(other, ["A"])
    rounds.publish(other, "LARGE.1", b"newer")
    live = messages(other)["LARGE"]
    largest = max(place.home.rglob("*.age"), key=lambda one: one.stat().st_size)
    largest.write_bytes(largest.read_bytes()[:-1] + b"\0\0"[: 1 + largest.read_bytes().endswith(b"\0")])
    done = nights.restore(other, on_conflict="replace")
    assert rounds.statuses(done) == {"A": "created", "B": "unchanged", "C": "unchanged", "LARGE": "failed"}
    assert (done["error"], messages(other)) == ("backup_invalid", {**wanted, "LARGE": live})


def test_a_plan_fetches_no_data_and_a_killed_restore_leaves_none(
    server: Server, other: Server, s3: ObjectStore, tmp_path: Path
) -> None:
    nights = Nights(server, s3, tmp_path)
    fill(server, "LARGE", 6 * MIB)
    nights.backup()
    rounds.delete_all(other)
    with Proxy(s3.port) as proxy:
        store = {**s3.options, "endpoint": f"https://localhost:{proxy.port}"}
        assert rounds.statuses(nights.restore(other, check=True, store=store)) == {"LARGE": "would_create"}
        assert proxy.forwarded("down") < MIB
        options = {**other.connection(), **nights.where, "store": store, "temp_path": str(nights.temporary)}
        start_and_stall("jetstream_account_restore", options, proxy, 5 * MIB, "down", since=b"").kill()
    assert list(nights.temporary.rglob("stream.*"))
    assert nights.restored(other) == messages(server)


def test_a_moment_between_increments(server: Server, other: Server, place: Directory, tmp_path: Path) -> None:
    """The sets come from a directory. The restore from the place must be the one from there."""
    nights, account = Nights(server, place, tmp_path), tmp_path / "repository" / "APP"
    rounds.create_streams(server, ["A", "QUIET"])
    for number in range(3):
        rounds.publish(server, "A.x", *(f"{number} {each}".encode() for each in range(3)))
        rounds.backup_account(server, account, sets=True, mode="incremental")
    dest = str(nights.where["path"]).removesuffix("/APP")
    assert run_module("jetstream_backup_copy", {"path": str(account), "dest": dest, "sets": "all"})["current"]
    moment = oracle.ask(server, "STREAM.MSG.GET.A", {"seq": 5})["message"]["time"]
    assert nights.restored(other, before=moment) == {"A": messages(server)["A"][:5], "QUIET": []}
    assert list(nights.restored(other, streams=["Q*"])) == ["QUIET"]
    assert nights.restore(other, streams=["A", "NONE"])["error"] == "stream_not_found"
