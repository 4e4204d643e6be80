# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Repositories on shares without links and locks. Plain clients read what a restore brings back."""

from __future__ import annotations

import errno
import json
import os
import shutil
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible import account_archive
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.shared import inventory
from ansible_collections.natsops.jetstream.plugins.module_utils._backup.continuous.follow import Follow
from ansible_collections.natsops.jetstream.plugins.module_utils._base.private_file import update_private_file
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local import lock_file, writer
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.prune import DirectoryRetention
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.retention import Keep
from ansible_collections.natsops.jetstream.plugins.plugin_utils import watch

from chaos.driver import drive
from integration import rounds
from integration.archive.kit import sets
from integration.expect import data_of, flip, run_here, works
from servers import oracle, wait_for
from servers.share import without_links, without_locks


@pytest.fixture
def server(make_server):
    """Two streams that are large enough for incremental backups."""
    made = make_server()
    for name in ("ORDERS", "IDLE"):
        rounds.create_stream(made, name)
        rounds.publish(made, f"{name}.a", *(os.urandom(100_000) for _message in range(15)))
    return made


@pytest.fixture
def path(tmp_path):
    return tmp_path / "repository" / "APP"


@pytest.fixture
def share(monkeypatch):
    without_links(monkeypatch)
    without_locks(monkeypatch)


def options(server, path, **more):
    return {**server.connection(), "path": str(path), "sets": True, "mode": "auto", **more}


def back_up(server, path, **more):
    return works("jetstream_account_backup", options(server, path, **more))


def restores(server, path, **more):
    before = oracle.messages(server)
    rounds.delete_all(server)
    works("jetstream_account_restore", {**server.connection(), "path": str(path), **more})
    return oracle.messages(server) == before


def follow(server, path, monkeypatch, intervals, between):
    """Run a continuous backup for so many intervals and a last one. `between` gets the number of each."""
    say = Follow._say

    def after_interval(run):
        say(run)
        if run.done.intervals <= intervals:
            pool.submit(between, run.done.intervals).result()
        if run.done.intervals >= intervals or run.done.failed:
            run._stop.set()

    monkeypatch.setattr(account_archive, "_LEAST", 0.01)
    monkeypatch.setattr(Follow, "_say", after_interval)
    with ThreadPoolExecutor(1) as pool:
        return works("jetstream_account_archive", {**server.connection(), "path": str(path), "interval": 0.01})


@pytest.mark.parametrize("number", ["EPERM", "EOPNOTSUPP", "ENOSYS", "EACCES", "EMLINK"])
def test_the_life_of_a_repository(server, path, tmp_path, monkeypatch, number):
    without_links(monkeypatch, getattr(errno, number))
    without_locks(monkeypatch)
    first = back_up(server, path)["set"]
    assert not back_up(server, path)["changed"]
    works("jetstream_backup_pin", {"path": str(path), "reason": "audit"})
    for _run in range(2):
        rounds.publish(server, "ORDERS.b", b"more")
        newest = back_up(server, path)["set"]
    assert (path / newest / "ORDERS" / "tail-00.s2").exists()
    works("jetstream_backup_prune", {"path": str(path), "keep_last": 1})
    assert sorted(os.listdir(path)) == [first, f"{first}.json", f"{first}.pin", newest, f"{newest}.json"]

    assert works("jetstream_backup_info", {"path": str(path / "latest"), "verify": "full"})["valid"]
    assert watch._newest_sets(str(path.parent))["APP"].streams.keys() == {"IDLE", "ORDERS"}
    works("jetstream_backup_metrics", {"path": str(path.parent), "dest": str(tmp_path / "nats.prom")})
    works("jetstream_backup_report", {"path": str(path.parent), "dest": str(tmp_path / "report.html")})
    works("jetstream_backup_merge", {"path": str(path / "latest"), "dest": str(tmp_path / "merged")})
    works("jetstream_backup_copy", {"path": str(path), "dest": f"file://{tmp_path}/place"})
    assert not works("jetstream_backup_copy", {"path": str(path), "dest": f"file://{tmp_path}/place"})["changed"]
    works("jetstream_backup_fetch", {"source": f"file://{tmp_path}/place/APP", "path": str(tmp_path / "fetched")})
    for source in (path / "latest", tmp_path / "merged", tmp_path / "fetched" / "latest"):
        assert restores(server, source)

    before = oracle.messages(server)
    rounds.publish(server, "ORDERS.c", b"wrong")
    replace = {"path": str(path / "latest" / "ORDERS"), "on_conflict": "replace", "safety_path": str(tmp_path / "safe")}
    works("jetstream_stream_restore", {**server.connection(), **replace})
    assert oracle.messages(server) == before


@pytest.mark.usefixtures("share")
def test_a_backup_without_sets_is_replaced(server, path):
    for _run in range(2):
        rounds.publish(server, "ORDERS.b", b"more")
        back_up(server, path, sets=False)
    assert sorted(os.listdir(path)) == ["IDLE", "ORDERS"]
    assert restores(server, path)


@pytest.mark.usefixtures("share")
def test_a_status_check_takes_only_the_newest_set(server, path):
    back_up(server, path)
    rounds.publish(server, "ORDERS.b", b"more")
    newest = back_up(server, path)["set"]
    found = list(inventory._places(str(path.parent), "", 3))
    assert found == [(str(path / newest / stream), "APP") for stream in ("IDLE", "ORDERS")]


def test_a_link_that_cannot_be_moved_does_not_name_an_old_set(server, path, monkeypatch):
    assert back_up(server, path)["set"] == os.readlink(path / "latest")
    without_links(monkeypatch)
    rounds.publish(server, "ORDERS.b", b"more")
    back_up(server, path)
    assert restores(server, path / "latest")
    monkeypatch.undo()
    assert back_up(server, path)["set"] == os.readlink(path / "latest")


@pytest.mark.usefixtures("share")
@pytest.mark.parametrize("damaged", [1, 2])
def test_damage_counts_for_the_copies_that_have_it(server, path, damaged):
    back_up(server, path)
    rounds.publish(server, "ORDERS.b", b"more")
    back_up(server, path)
    old, new = (path / name / "IDLE" for name in sets(path))
    for one in (old, new)[:damaged]:
        flip(data_of(one), 5000)
    assert not run_here("jetstream_backup_info", {"path": str(old), "verify": "full"})["valid"]
    assert (new / "checked.json").exists() == (damaged == 2)


@pytest.mark.usefixtures("share")
def test_a_continuous_backup_does_not_copy_its_streams_in_each_interval(server, path, monkeypatch):
    written, write = [], os.write

    def counted(descriptor, content):
        written.append(len(content))
        return write(descriptor, content)

    def between(number):
        rounds.publish(server, "ORDERS.b", b"more")
        if number == 5:
            monkeypatch.setattr(os, "write", counted)

    assert follow(server, path, monkeypatch, 10, between)["messages"] == 10
    assert 0 < sum(written) < 1_000_000
    assert len(sets(path)) == 3
    assert works("jetstream_backup_info", {"path": str(path), "verify": "full"})["valid"]
    assert restores(server, path / "latest")


@pytest.mark.usefixtures("share")
@pytest.mark.parametrize("stream", ["ORDERS", "IDLE"])
def test_a_continuous_backup_reuses_no_copy_that_is_known_to_be_damaged(server, path, monkeypatch, stream):
    def between(number):
        rounds.publish(server, "ORDERS.b", b"more")
        if number == 5:
            oldest = path / sets(path)[0] / stream
            flip(data_of(oldest), 5000)
            assert not run_here("jetstream_backup_info", {"path": str(path), "verify": "full"})["valid"]

    follow(server, path, monkeypatch, 5, between)
    assert restores(server, path / "latest")


def test_a_run_that_is_killed_at_any_step_is_completed_by_the_next(server, path, tmp_path, monkeypatch):
    def run(step):
        passed = []

        def at(point, running):
            passed.extend([point] if point.kind == "disk" and "new_set" in point.name else [])
            if len(passed) == step:
                running.process.kill()
            return "EOPNOTSUPP" if point.place.endswith("link") and not point.place.endswith("unlink") else ""

        return drive("account_backup", options(server, path), at)

    with monkeypatch.context() as patch:
        without_links(patch)
        back_up(server, tmp_path / "start")
    rounds.publish(server, "ORDERS.b", b"more")
    for step in range(1, 100):
        shutil.rmtree(path.parent, ignore_errors=True)
        shutil.copytree(tmp_path / "start", path)
        if (result := run(step)) is not None:
            break
        with monkeypatch.context() as patch:
            without_links(patch)
            assert works("jetstream_backup_info", {"path": str(path / "latest"), "verify": "full"})["valid"]
            newest = back_up(server, path)["set"]
        assert os.listdir(path.parent) == ["APP"]
        assert sorted(os.listdir(path)) == [name + end for name in sets(path) for end in ("", ".json")]
        manifest = json.loads((path / newest / "ORDERS" / "manifest.json").read_text())
        assert manifest["state"]["messages"] == 16
    assert step > 10
    assert not result.get("failed")
    assert restores(server, path / "latest")


def test_a_prune_waits_for_the_first_interval_of_a_continuous_backup(server, path, monkeypatch):
    """The first set is visible a moment before its lock is free."""
    publish_set, take_lock, attempts, prunes = writer.publish_set, lock_file.take_lock, [], []

    def published(*args):
        publish_set(*args)
        if not prunes:
            monkeypatch.setattr(lock_file, "take_lock", lambda lock: attempts.append(lock) or take_lock(lock))
            prunes.append(pool.submit(DirectoryRetention(str(path)).prune, Keep(last=1), check=False))
            wait_for(lambda: prunes[0].done() or len(attempts) > 1, 60, "the prune to fail or wait")

    monkeypatch.setattr(writer, "publish_set", published)
    with ThreadPoolExecutor(1) as pool:
        follow(server, path, monkeypatch, 1, lambda _number: prunes[0].result())


def test_an_overdue_interval_leaves_a_waiting_run_time_for_an_attempt(server, path, monkeypatch):
    pause, ends, gaps = Follow._pause, [], []

    async def noted(run, until):
        gaps.append(until - ends[-1])
        await pause(run, until)

    monkeypatch.setattr(Follow, "_pause", noted)
    follow(server, path, monkeypatch, 2, lambda _number: ends.append(time.monotonic()))
    assert min(gaps) > lock_file.POLL


@pytest.mark.usefixtures("share")
def test_an_export_with_a_fixed_mode_is_unchanged(tmp_path):
    (file := tmp_path / "export").write_bytes(b"old")
    file.chmod(0o755)
    assert [update_private_file(str(file), [content], check=False) for content in (b"old", b"new")] == [False, True]
