# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a user may not read is refused, and never taken for missing. What root writes for a user is that user's."""

from __future__ import annotations

import dataclasses
import json
import os
import pwd
import shutil
import stat
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.notify import SCHEMA

from integration import rounds
from integration.faults import tree
from integration.users import USER, denied, give_to_user, home_of_user, run_as_user
from servers import Options, Server, binaries
from servers.ansible import run_module
from servers.fixtures import MakeServer

Result = dict[str, Any]


@dataclasses.dataclass(frozen=True)
class Scene:
    """A repository of the user. ORDERS has 10 messages in the set `old`, and 20 in `new` and on the server."""

    server: Server
    home: Path
    old: str
    new: str

    @property
    def account(self) -> Path:
        return self.home / "repository" / "APP"

    def task(self, name: str, **more: Any) -> tuple[str, Result]:
        """A module with its options."""
        here, live = {"path": str(self.account)}, {"path": str(self.account), **self.server.connection()}
        whole, offsite = {"path": str(self.account.parent)}, f"file://{self.home}/offsite"
        restore = {**live, "on_conflict": "replace", "safety_path": str(self.home / "safety")}
        module, options = {
            "backup": ("account_backup", {**live, "sets": True}),
            "restore": ("account_restore", {**restore, "set": "latest"}),
            "restore_before": ("account_restore", {**restore, "before": "2999-01-01T00:00:00Z"}),
            "restore_stream": ("stream_restore", {**restore, "path": str(self.account / "latest" / "ORDERS")}),
            "recover": ("account_recover", live),
            "hold": ("account_hold", live),
            "verify": ("backup_info", {**whole, "set": "latest", "verify": "full"}),
            "info": ("backup_info", {**whole, "newest_only": True}),
            "timeline": ("backup_info", {**here, "newest_only": True, "timeline": True}),
            "export": ("backup_messages", {**here, "stream": "ORDERS", "dest": str(self.home / "orders.jsonl")}),
            "drill": ("backup_drill", {**whole, "server_binary": str(self.home / "nats-server")}),
            "prune": ("backup_prune", {**here, "keep_last": 1}),
            "pin": ("backup_pin", {**here, "reason": "audit"}),
            "merge": ("backup_merge", {**here, "dest": str(self.home / "merged")}),
            "copy": ("backup_copy", {**whole, "dest": offsite}),
            "fetch": ("backup_fetch", {**here, "source": f"{offsite}/APP"}),
            "metrics": ("backup_metrics", {**whole, "dest": str(self.home / "natsops.prom")}),
            "report": ("backup_report", {**whole, "dest": str(self.home / "reports" / "index.html")}),
        }[name]
        return f"jetstream_{module}", {**options, **more}

    def run(self, name: str, **more: Any) -> Result:
        return run_as_user(*self.task(name, **more))

    def works(self, name: str, **more: Any) -> Result:
        done = self.run(name, **more)
        assert not done.get("failed"), done
        return done


@pytest.fixture(scope="module")
def first(server_version: str, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Scene]:
    home, names = tmp_path_factory.mktemp("first"), []
    with Server(Options(version=server_version)) as server:
        rounds.create_stream(server, "ORDERS", subjects=["orders"])
        for _set in range(2):
            rounds.publish(server, "orders", *[b"order"] * 10)
            names.append(rounds.backup_account(server, home / "repository" / "APP", sets=True)["set"])
        yield Scene(server, home, *names)


@pytest.fixture
def scene(first: Scene) -> Iterator[Scene]:
    with home_of_user() as home:
        shutil.copytree(first.home, home, symlinks=True, dirs_exist_ok=True)
        give_to_user(home)
        yield dataclasses.replace(first, home=home)


@pytest.fixture
def other(make_server: MakeServer) -> Server:
    return make_server()


def assert_refused(done: Result, path: Path, error: str = "file_refused") -> None:
    """The message names the file, its owner and its mode, and the user."""
    found = path.lstat()
    owner, mode = f"owned by {pwd.getpwuid(found.st_uid).pw_name}", f"mode {stat.S_IMODE(found.st_mode):04o}"
    assert (done.get("failed"), done.get("error")) == (True, error), done
    assert all(words in done["msg"] for words in (str(path), owner, mode, "runs as")), done["msg"]


READERS = ("restore", "restore_before", "restore_stream", "recover", "hold", "verify", "info", "drill", "prune", "copy")
CASES = [
    *((task, "set") for task in (*READERS, "backup", "pin", "merge", "metrics", "report", "timeline", "export")),
    *((task, "set file") for task in ("restore", "recover", "verify", "prune", "backup")),
    *((task, "set directory") for task in ("restore", "verify", "prune", "backup")),
    *((task, "stream") for task in (*READERS, "backup", "merge", "timeline", "export")),
    *((task, "data") for task in ("restore", "verify", "drill", "prune", "copy", "backup", "export")),
    *((task, "account") for task in ("restore", "recover", "hold", "verify", "info", "copy", "metrics")),
    *((task, "repository") for task in ("restore", "restore_stream", "recover", "hold", "info", "prune")),
]


@pytest.mark.parametrize(("task", "what"), CASES)
def test_an_unreadable_newest_backup_is_refused(scene: Scene, task: str, what: str) -> None:
    new = scene.account / scene.new
    paths = {
        "set": [new, new.with_suffix(".json")],
        "set file": [new.with_suffix(".json")],
        "set directory": [new],
        "stream": [new / "ORDERS"],
        "data": list(new.glob("ORDERS/stream.*")),
        "account": [scene.account],
        "repository": [scene.account.parent],
    }[what]
    before = sorted(os.listdir(scene.account)), tree(new), os.readlink(scene.account / "latest")
    with denied(*paths):
        assert_refused(scene.run(task), paths[0])
    assert (sorted(os.listdir(scene.account)), tree(new), os.readlink(scene.account / "latest")) == before
    assert rounds.messages(scene.server, "ORDERS") == 20


@pytest.mark.parametrize("task", ["restore", "restore_before", "recover", "hold"])
@pytest.mark.parametrize("damage", [Path.unlink, lambda path: path.write_text("{")], ids=["missing", "corrupt"])
def test_an_older_set_is_not_silently_taken_for_a_damaged_one(scene, other, task, damage):
    damage(scene.account / f"{scene.new}.json")
    done = scene.works(task, **other.connection())
    (warning,) = [one for one in rounds.warnings(done) if scene.new in one]
    assert rounds.warned(done, "repository_damaged", cause="newer_set_unusable") == [warning]
    assert scene.old in warning


def test_a_readable_set_can_be_restored_by_its_name(scene: Scene, other: Server) -> None:
    with denied(scene.account / scene.new, scene.account / f"{scene.new}.json"):
        checked = scene.works("verify", set=scene.old)
        scene.works("restore", set=scene.old, **other.connection())
    assert [(one["whole"], one["newest"]) for one in checked["sets"]] == [(True, False), (False, False)]
    assert scene.new in str(checked["warnings"])
    assert rounds.messages(other, "ORDERS") == 10


def test_an_unreadable_older_set_stops_no_backup_and_no_restore(scene: Scene, other: Server) -> None:
    with denied(scene.account / scene.old):
        assert f"{scene.old}: Permission denied" in str(scene.works("backup")["warnings"])
        scene.works("restore", **other.connection())
        assert_refused(scene.run("prune"), scene.account / scene.old)
    assert rounds.messages(other, "ORDERS") == 20


@pytest.mark.parametrize("pattern", ["*.pin", "*/ORDERS/checked.json", ".copied-*"])
def test_no_set_is_pruned_while_a_note_is_unreadable(scene: Scene, pattern: str) -> None:
    scene.works("copy", sets="all")
    scene.works("pin", set=scene.old)
    scene.works("verify", set=scene.old)
    (note,) = scene.account.glob(pattern)
    with denied(note):
        assert_refused(scene.run("prune", copies=[f"file://{scene.home}/offsite"]), note)
    assert (scene.account / scene.old).is_dir()


def test_a_restore_does_not_overlook_unreadable_safety_backups(scene: Scene, other: Server) -> None:
    """Their notes say whether a killed run has deleted the stream."""
    (scene.home / "safety" / "APP" / "ORDERS").mkdir(parents=True)
    give_to_user(scene.home)
    with denied(scene.home / "safety" / "APP"):
        assert_refused(scene.run("restore", **other.connection()), scene.home / "safety" / "APP")


def test_the_metrics_show_a_run_that_failed_on_an_unreadable_set(scene: Scene) -> None:
    report = scene.home / "run.json"
    run = {"verb": "backup", "outcome": "failed", "duration": 1.0, "finished_at": "2026-11-22T02:00:00Z"}
    report.write_text(json.dumps({"schema": SCHEMA, **run}))
    with denied(scene.account / scene.new):
        assert_refused(scene.run("metrics", report=str(report)), scene.account / scene.new)
    assert "runbook_last_run_success" in (scene.home / "natsops.prom").read_text()


def test_lost_and_found_is_no_account(scene: Scene) -> None:
    (scene.account.parent / "lost+found").mkdir()
    with denied(scene.account.parent / "lost+found"):
        assert scene.works("info")["valid"]
        assert scene.works("metrics")["accounts"] == ["APP"]


@pytest.mark.parametrize("pattern", ["offsite", "offsite/APP", "offsite/APP/sets", "offsite/APP/sets/*"])
def test_an_unreadable_directory_store_is_not_empty(scene: Scene, pattern: str) -> None:
    scene.works("copy")
    (path,) = scene.home.glob(pattern)
    with denied(path):
        assert_refused(scene.run("fetch", path=str(scene.home / "fetched")), path, "store_denied")


def test_a_fetch_replaces_no_unreadable_set(scene: Scene) -> None:
    scene.works("copy")
    with denied(scene.account / f"{scene.new}.json"):
        assert_refused(scene.run("fetch"), scene.account / f"{scene.new}.json")


@pytest.mark.parametrize("part", ["", "jetstream", "jetstream/APP", "jetstream/APP/streams/ORDERS/msgs"])
def test_an_unreadable_store_is_not_an_empty_one(scene: Scene, server_version: str, part: str) -> None:
    store, binary = scene.home / "store", shutil.copy(binaries.nats_server(server_version), scene.home)
    (store / "jetstream/APP/streams/ORDERS/msgs").mkdir(parents=True)
    options = {"store_dir": str(store), "path": str(scene.home / "saved"), "server_binary": binary}
    with denied(store / part):
        assert_refused(run_as_user("jetstream_salvage", options), store / part)


def test_the_owner_can_use_all_that_root_wrote(scene: Scene, other: Server, server_version: str) -> None:
    shutil.copy(binaries.nats_server(server_version), scene.home / "nats-server")
    give_to_user(scene.home)
    scene.works("restore", **other.connection())

    def every_task(run: Any, **restore: Any) -> None:
        rounds.publish(other, "orders", b"more")
        tasks: list[tuple[str, Result]] = [
            ("backup", other.connection()),
            *((name, {}) for name in ("verify", "drill", "pin", "copy", "metrics", "report", "timeline", "export")),
            ("fetch", {"path": str(scene.home / "fetched" / "APP")}),
            ("restore", {**other.connection(), **restore}),
        ]
        for name, more in tasks:
            done = run(*scene.task(name, **more))
            assert not done.get("failed"), (name, done)

    every_task(run_module, set=scene.old)
    assert run_module(*scene.task("merge"))["changed"]
    entries = {str(one.relative_to(scene.home)): one.lstat() for one in scene.home.rglob("*")}
    assert {"safety", "offsite", "reports", "fetched", "merged"} <= entries.keys()
    assert [name for name, one in entries.items() if one.st_uid != USER] == []
    shared = [name for name, one in entries.items() if one.st_mode & 0o077 and not stat.S_ISLNK(one.st_mode)]
    assert set(shared) <= {"nats-server", "natsops.prom"}
    every_task(run_as_user, set=scene.new)
    assert scene.works("prune")["removed"]


def test_safety_backups_need_no_home(scene: Scene, other: Server) -> None:
    module, options = scene.task("restore", **other.connection())
    del options["safety_path"]
    rounds.create_stream(other, "ORDERS", subjects=["orders"])
    rounds.publish(other, "orders", b"live")
    (scene.home / "homes").mkdir()
    with denied(scene.home / "homes"):
        environment = {"HOME": str(scene.home / "homes" / "user"), "XDG_STATE_HOME": "", "NATSOPS_SAFETY_PATH": ""}
        done = run_as_user(module, {**options, "_ansible_check_mode": True}, **environment)
    assert (done.get("error"), done["changed"]) == (None, True), done
