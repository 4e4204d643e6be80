# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Damages each object of a small repository in turn. A plain client's record judges restores, listings and prunes."""

from __future__ import annotations

import contextlib
import datetime
import hashlib
import json
import os
import re
import shutil
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pyrage
import pytest

from integration import rounds
from integration.runbook import Runbooks
from servers import Options, Server, wait_for
from servers.ansible import ModuleProcess, run_module
from servers.oracle import messages

# The continuous backup waits for the test in place of its timer.
_STEPPED = """
import asyncio, pathlib
from ansible_collections.natsops.jetstream.plugins.module_utils._backup.continuous.follow import Follow
async def pause(self, _until):
    (waiting := pathlib.Path(__file__).with_name("waiting")).touch()
    while waiting.exists() and not self._stop.is_set():
        await asyncio.sleep(0.01)
Follow._pause = pause
"""
_COUNTED = """
import pathlib, uuid
import ansible_collections.natsops.jetstream.plugins.module_utils._repository.{module} as checks
def counted(*args, check=checks.check_file, **more):
    pathlib.Path(__file__).with_name("read-" + uuid.uuid4().hex).touch()
    return check(*args, **more)
checks.check_file = counted
"""
Result = dict[str, Any]


def parsed(time: str) -> datetime.datetime:
    return datetime.datetime.fromisoformat(time)


class Life:
    """Two days of backups. `states`: times right before a backup, each with the messages of all streams."""

    def __init__(self, server: Server, home: Path, kind: str) -> None:
        self.server, self.home, self.root, self.states = server, home, home / "repository" / "APP", {}
        self.root.parent.mkdir()
        self.where, self.key, self.recipients = {"path": str(self.root)}, {}, {}
        if kind == "store":
            key = pyrage.x25519.Identity.generate()
            (home / "key").write_text(str(key))
            self.where, self.key = {"path": f"file://{self.root}"}, {"identity_file": str(home / "key")}
            self.recipients = {"recipients": [str(key.to_public())]}
        rounds.create_streams(server, ["BUSY", "QUIET"])
        self.change("BUSY", "QUIET")
        self.states.clear()
        self.backup()
        self.change("BUSY")
        with self.following(chain_max="3") as interval:
            for streams in (["BUSY", "QUIET"], [], ["BUSY"], ["BUSY"]):
                self.change(*streams)
                interval()
            rounds.ask_many(server, [("STREAM.PURGE.BUSY", None)])
            interval()
        self.change("BUSY")
        self.backup(mode="incremental")
        for _run in range(2):
            self.change("BUSY")
            with self.following():
                self.change("BUSY")
        self.root.rename(home / "intact")
        self.reset()

    def run(self, module: str, **more: Any) -> Result:
        options = {} if module.startswith("backup") else self.server.connection()
        key = {} if module == "backup_prune" else self.key
        return run_module(f"jetstream_{module}", {**options, **self.where, **key, **more})

    def succeeds(self, module: str, **more: Any) -> Result:
        done = self.run(module, **more)
        assert not done.get("failed"), done["msg"]
        return done

    def backup(self, **more: Any) -> Result:
        return self.succeeds("account_backup", sets=True, **self.recipients, **more)

    def change(self, *streams: str) -> None:
        for name in streams:
            rounds.publish(self.server, f"{name}.x", os.urandom(300))
        self.states[datetime.datetime.now(datetime.UTC).isoformat()] = messages(self.server)

    @contextlib.contextmanager
    def following(self, **more: Any) -> Iterator[Callable[[], None]]:
        """Runs one interval at the start, one for each call, and one at the end."""
        prelude, waiting = self.home / "stepped.py", self.home / "waiting"
        prelude.write_text(_STEPPED)
        options = {**self.server.connection(), **self.where, **self.key, **self.recipients, **more}
        run = ModuleProcess("jetstream_account_archive", options, env={"NATSOPS_PRELUDE": str(prelude)})

        def interval() -> None:
            waiting.unlink()
            wait_for(waiting.exists, 60, "an interval")

        try:
            wait_for(waiting.exists, 60, "the first interval")
            yield interval
        finally:
            run.process.terminate()
            assert not run.wait().get("failed")
            waiting.unlink()

    def reset(self) -> None:
        shutil.rmtree(self.root, ignore_errors=True)
        subprocess.run(["cp", "-a", self.home / "intact", self.root], check=True)

    def objects(self, pattern: str) -> list[Path]:
        found = sorted(one for one in self.root.glob(pattern) if one.is_file())
        assert found
        return found

    def restore(self, judge: Server, **which: Any) -> Result:
        rounds.delete_all(judge)
        return self.run("account_restore", **judge.connection(), **which)

    def listed(self, info: Result) -> list[str]:
        """The recorded times that a listing promises for both streams."""

        def streams(time: str) -> int:
            ranges = (one for stream in info["restorable"] for one in stream["ranges"])
            return sum(parsed(one["from"]) <= parsed(time) <= parsed(one["to"]) for one in ranges)

        return [time for time in self.states if streams(time) == 2]


def harm(path: Path, how: str) -> None:
    """Change an object as a failing disk does: its time stays, and so do its hard links."""
    content, times = bytearray(path.read_bytes()), path.stat()
    if how == "lost" or not content:
        path.unlink()
        return
    content[len(content) // 2] ^= 1
    path.write_bytes(content[: len(content) // 2] if how == "cut" else content)
    os.utime(path, ns=(times.st_atime_ns, times.st_mtime_ns))


@pytest.fixture(scope="module")
def lives(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Callable[[str], Life]]:
    made: dict[str, Life] = {}
    with contextlib.ExitStack() as servers:

        def life(kind: str) -> Life:
            if kind not in made:
                made[kind] = Life(servers.enter_context(Server(Options())), tmp_path_factory.mktemp(kind), kind)
            made[kind].reset()
            return made[kind]

        yield life


@pytest.fixture(scope="module")
def judge() -> Iterator[Server]:
    with Server(Options()) as server:
        yield server


def named_points(result: Result) -> set[str]:
    return set(re.findall(r"recovery point is (\S+?Z)", json.dumps(result)))


def check_restores(life: Life, judge: Server) -> tuple[Result, list[str]]:
    """What is listed restores exactly, and nothing else passes silently. Returns the verification, and those times."""
    verified = life.succeeds("backup_info", verify="full", set="latest", recovery_window=True)
    listed, points = life.listed(life.succeeds("backup_info")), named_points(verified)
    for time, expected in life.states.items():
        done = life.restore(judge, before=time)
        if done.get("failed") or messages(judge) != expected:
            assert time not in listed, done["msg"]
            assert done.get("failed") or "older_backup" in done["warning_kinds"]
            assert not (done.get("failed") and verified["valid"]), done["msg"]
            points |= named_points(done)
    for point in points:
        done = life.restore(judge, before=point)
        assert not done.get("failed"), (point, done["msg"])
    return verified, listed


def check_next_night(life: Life, judge: Server, listed: list[str]) -> None:
    life.backup(mode="incremental")
    life.succeeds("backup_prune", keep_last=1, keep_recovery_window="1d")
    assert set(listed) <= set(life.listed(life.succeeds("backup_info")))
    done = life.restore(judge, set="latest")
    assert messages(judge) == messages(life.server), done["msg"]


@pytest.mark.parametrize("kind", ["store", "directory"])
def test_without_damage_every_time_is_listed_and_restores(lives, judge, kind):
    life = lives(kind)
    verified, listed = check_restores(life, judge)
    assert (verified["valid"], verified["warning_details"], listed) == (True, [], list(life.states))
    assert life.listed(verified) == listed


#: Objects, and at most how many of the recorded times one of them may cost; `None`: the rest of a chain.
OBJECTS = [
    ("store", "sets/*", 0),
    ("store", "journal/*/sets/**/*", 3),
    ("store", "journal/*/data/*/*", None),
    ("store", "data/*", None),
    ("directory", "2*.json", 1),
    ("directory", "2*/BUSY/manifest.json", 1),
    ("directory", "2*/*/tail-*", None),
]


@pytest.mark.slow
@pytest.mark.timeout(1800)
@pytest.mark.parametrize("how", ["lost", "cut", "flipped"])
@pytest.mark.parametrize(("kind", "pattern", "most"), OBJECTS)
def test_an_object_costs_only_what_it_holds(lives, judge, kind, pattern, most, how):
    for path in lives(kind).objects(pattern):
        life = lives(kind)
        print(how, path)  # shown after a failure
        harm(path, how)
        verified, listed = check_restores(life, judge)
        assert most is None or len(life.states) - len(listed) <= most
        if "journal/*/data" in pattern or "tail" in pattern:
            assert listed == list(life.states) or named_points(verified)
        check_next_night(life, judge, listed)


@pytest.mark.parametrize("position", [0, 1])
def test_a_journal_survives_the_loss_of_its_head(lives, judge, position):
    life = lives("store")
    head = [one for one in life.objects("sets/*.json") if "journal" in json.loads(one.read_bytes())][position]
    head.unlink()
    entries = life.objects("journal/**/*")
    life.succeeds("backup_prune", keep_last=9)
    assert life.objects("journal/**/*") == entries
    verified, listed = check_restores(life, judge)
    assert (listed, len(rounds.warned(verified, "repository_damaged", cause="journal_head"))) == (list(life.states), 1)
    life.backup(mode="incremental")
    assert head.exists()


@pytest.mark.parametrize("how", ["lost", "flipped"])
def test_a_restore_names_the_last_good_point_before_a_damaged_pack(lives, judge, how):
    life = lives("store")
    harm(max(life.objects("journal/*/data/*/*"), key=lambda one: one.stat().st_mtime_ns), how)
    failed = life.restore(judge, set="latest")
    (point,) = named_points(failed)
    assert (failed["error"], named_points(life.succeeds("backup_info", verify="full"))) == ("backup_invalid", {point})
    assert not life.restore(judge, before=point).get("failed")
    assert messages(judge) == list(life.states.values())[-2]


@pytest.mark.parametrize("copied", [False, True])
@pytest.mark.parametrize("lost", [0, 1])
def test_the_only_set_restores_up_to_its_lost_increment(make_server, tmp_path, lost, copied):
    server, path, states = make_server(), tmp_path / "APP", []
    rounds.create_stream(server, "S")
    rounds.create_consumers(server, "S", ["worker"])
    for size in (10, 200_000, 10):
        rounds.publish(server, "S.x", b"1", os.urandom(size))
        rounds.take(server, "S", "worker", 1)
        states.append(messages(server))
        rounds.backup_account(server, path, sets=True, mode="incremental")
    run_module("jetstream_backup_prune", {"path": str(path), "keep_last": 1})
    (tail,) = path.glob(f"2*/S/tail-0{lost}.s2")
    if copied:
        run_module("jetstream_backup_copy", {"path": str(path), "dest": f"file://{tmp_path}/copy"})
        path = f"file://{tmp_path}/copy/APP"
        tail = tmp_path / "copy/APP/data" / hashlib.sha256(tail.read_bytes()).hexdigest()
    tail.unlink()
    rounds.delete_all(server)
    failed = run_module("jetstream_account_restore", {**server.connection(), "path": str(path), "set": "latest"})
    (point,) = named_points(failed)
    assert named_points(rounds.info(path, "full")) == {point}
    rounds.restore_account(server, path, before=point)
    assert messages(server) == states[lost]
    assert rounds.ask_many(server, [("CONSUMER.INFO.S.worker", None)])[0]["ack_floor"]["stream_seq"] == lost + 1


@pytest.mark.parametrize(
    ("kind", "pattern"),
    [("store", "journal/*/data/*/0-*"), ("store", "journal/*/sets/*/0/2"), ("directory", "2*/BUSY/tail-*")],
)
def test_the_playbook_finds_damage_that_only_earlier_times_need(lives, tmp_path, kind, pattern):
    life = lives(kind)
    harm(life.objects(pattern)[0], "flipped")
    assert life.succeeds("backup_info", verify="full", set="latest")["valid"]
    ran = Runbooks(life.server, tmp_path).run(
        "verify",
        verify_accounts=[{"name": "APP"}],
        verify_repository=life.where["path"].removesuffix("/APP"),
        verify_identity_file=life.key.get("identity_file", ""),
    )
    assert (ran.report["outcome"], ran.names("recovery point is") or ran.names("/0/2")) == ("failed", True), ran.output


@pytest.mark.parametrize(("kind", "module"), [("store", "remote.check"), ("directory", "checks.backup")])
def test_a_snapshot_is_verified_once_for_all_its_sets(lives, tmp_path, kind, module):
    life, prelude = lives(kind), tmp_path / "counted.py"
    prelude.write_text(_COUNTED.format(module=module))
    options = {**life.where, **life.key, "verify": "full"}
    info = run_module("jetstream_backup_info", options, env={"NATSOPS_PRELUDE": str(prelude)})
    snapshots = {(one["stream"], one["content"]["first_seq"], one["content"]["last_seq"]) for one in info["backups"]}
    copies = len(snapshots) + (kind == "store")  # compaction has copied one to another pack
    assert len(list(tmp_path.glob("read-*"))) == copies < info["checked"]


@pytest.mark.slow
def test_each_copy_of_a_compacted_backup_has_its_own_result(make_server, tmp_path):
    server, root = make_server(), tmp_path / "APP"
    where = {"path": f"file://{root}"}
    rounds.create_streams(server, ["IDLE", "BUSY"])
    rounds.publish(server, "IDLE.x", os.urandom(50_000))
    old = run_module("jetstream_account_archive", {**server.connection(), **where, "duration": 1e-9})["set"]
    rounds.publish(server, "BUSY.x", b"1")
    new = rounds.backup_account(server, where["path"], sets=True, mode="incremental")["set"]

    def valid(**options):
        return run_module("jetstream_backup_info", {**where, **options})["valid"]

    harm(pack := max(root.glob("data/*"), key=lambda one: one.stat().st_size), "flipped")
    assert [valid(verify="full"), valid(set=old, verify="full"), valid(set=new)] == [False, True, False]
    harm(pack, "flipped")
    assert [valid(set=new), valid(set=new, verify="full"), valid(set=new)] == [False, True, True]


@pytest.mark.slow
def test_a_compacted_copy_replaces_a_damaged_pack(make_server, judge, tmp_path):
    server, states, where = make_server(), {}, {"path": f"file://{tmp_path}/APP"}
    rounds.create_stream(server, "S")
    for size in (1, 50_000, 1, 1):
        rounds.publish(server, "S.x", os.urandom(size))
        states[size] = datetime.datetime.now(datetime.UTC).isoformat(), messages(server)
        run_module("jetstream_account_archive", {**server.connection(), **where, "duration": 1e-9})
    harm(max(tmp_path.glob("APP/journal/*/data/*/*"), key=lambda one: one.stat().st_size), "flipped")
    assert not run_module("jetstream_backup_info", {**where, "verify": "full"})["valid"]
    for time, expected in states.values():
        rounds.delete_all(judge)
        rounds.restore_account(judge, where["path"], before=time)
        assert messages(judge) == expected
    # Its last file has a link, which a directory must accept too.
    run_module("jetstream_backup_fetch", {"source": where["path"], "path": str(local := tmp_path / "fetched/APP")})
    rounds.publish(server, "S.x", b"1")
    assert rounds.backup_account(server, local, sets=True, mode="incremental")["with_increments"] == ["S"]
    assert rounds.info(local, "full")["valid"]


def test_a_lost_hard_link_says_nothing_against_the_other_sets(lives, judge):
    life = lives("directory")
    life.backup(mode="incremental")  # it confirms the newest set
    (lost := life.objects("2*/QUIET/tail-*")[-1]).unlink()
    life.succeeds("backup_info", verify="full", set="latest")
    info = life.succeeds("backup_info")
    assert [one["path"] for one in info["backups"] if not one["valid"]] == [str(lost.parent)]
    assert life.listed(info) == list(life.states)
    done = life.restore(judge, before=info["restorable"][-1]["ranges"][-1]["to"])
    assert messages(judge) == messages(life.server), done["msg"]


def test_every_set_of_an_idle_stream_gets_the_result_of_its_verification(lives):
    life = lives("directory")
    life.succeeds("backup_info", verify="full")
    assert len(life.objects("2*/QUIET/checked.json")) == len(life.objects("2*.json"))


def test_the_oldest_set_serves_a_restore_without_its_file(lives, judge):
    life = lives("directory")
    for file in life.objects("2*.json")[:-2]:
        file.unlink()
        shutil.rmtree(file.with_suffix(""))
    harm(life.objects("2*.json")[0], "cut")
    verified, time = life.succeeds("backup_info", verify="full"), list(life.states)[-2]
    assert (verified["valid"], time in life.listed(verified)) == (False, True)
    assert not life.restore(judge, before=time).get("failed")
    assert messages(judge) == life.states[time]


@pytest.mark.parametrize("pattern", ["journal/*/sets/**/*", "sets/*.json"])
def test_the_loss_of_the_newest_set_is_noticed(lives, judge, pattern):
    life = lives("store")
    if pattern == "sets/*.json":
        life.backup(force=True)
    life.objects(pattern)[-1].unlink()
    assert not life.succeeds("backup_info", verify="full")["valid"]
    assert rounds.warned(life.restore(judge, set="latest"), "repository_damaged", cause="newer_set_unusable")
    life.backup(mode="incremental")
    assert not rounds.warned(life.restore(judge, set="latest"), "repository_damaged")
    # A lost set can be recovered, so it is reported until it expires.
    assert life.succeeds("backup_info", verify="full")["valid"] == (pattern != "sets/*.json")


def test_a_chain_without_its_manifest_does_not_pass_for_its_snapshot(lives, judge):
    life = lives("directory")
    life.objects("2*/BUSY/base.json")[-1].with_name("manifest.json").unlink()
    name = life.objects("2*/BUSY/base.json")[-1].parts[-3]
    assert not life.succeeds("backup_info")["valid"]
    assert life.restore(judge, set=name)["error"] == "backup_invalid"
    assert "BUSY" not in messages(judge)


def test_a_listing_without_a_key_promises_nothing(lives):
    life = lives("store")
    for key in ({}, {"identity_file": str(life.home / "absent")}):
        info = run_module("jetstream_backup_info", {**life.where, **key})
        assert (len(info["sets"]), info["restorable"]) == (4, [])


def test_the_window_belongs_to_the_latest_set(tmp_path):
    done = run_module("jetstream_backup_info", {"path": str(tmp_path), "recovery_window": True})
    assert (done["error"], "set: latest" in done["msg"]) == ("invalid_options", True)
