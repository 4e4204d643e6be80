# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""An archive removes its sets. Their moments still come back, also for streams that were quiet afterwards."""

from __future__ import annotations

import json
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest

from integration import rounds
from integration.archive.kit import Following, sets, wait_archived
from integration.history import History
from servers import Options, Server, oracle
from servers.ansible import run_module
from servers.oracle import Cli


@pytest.fixture(scope="module")
def history(tmp_path_factory: pytest.TempPathFactory) -> Iterator[History]:
    """A nightly set, then an archive. Only BUSY changes after the last moment, and the sets around it are gone."""
    with Server(Options(version="2.15.4")) as server:
        one = History(server, tmp_path_factory.mktemp("followed") / "APP")
        rounds.create_streams(server, ["BUSY", "QUIET", "RENEWED", "IDLE"])
        for name in ("BUSY", "QUIET", "IDLE"):
            rounds.publish(server, f"{name}.a", b"night")
        one.back_up()
        rounds.delete(server, ["RENEWED"])
        rounds.create_streams(server, ["RENEWED", "NEW"])
        rounds.publish(server, "RENEWED.a", b"only in a full backup")
        run = Following(server, one.path, interval=0.05)
        try:
            wait_archived(one.path, "RENEWED", 1)
            for name, last in (("QUIET", 2), ("NEW", 1)):
                rounds.publish(server, f"{name}.a", b"morning")
                wait_archived(one.path, name, last)
            one.note()
            for last in range(2, 7):
                rounds.publish(server, "BUSY.a", b"later")
                wait_archived(one.path, "BUSY", last)
        finally:
            result = run.end()
        assert not result.get("failed"), result
        ends = [json.loads((one.path / f"{name}.json").read_text())["finished_at"] for name in sets(one.path)]
        assert [end < one.moments[1][0] for end in ends] == [True, False, False, False]
        yield one


def test_a_restore(history: History) -> None:
    rounds.delete_all(history.server)
    rounds.restore_account(history.server, history.path, before=history.moments[1][0])
    assert history.differences(1) == []


def test_a_merge(history: History, nats_cli: Cli, tmp_path: Path) -> None:
    options = {"path": str(history.path), "dest": str(tmp_path / "APP"), "before": history.moments[1][0]}
    done = run_module("jetstream_backup_merge", options)
    assert done["changed"], done
    rounds.delete_all(history.server)
    nats_cli.run(history.server, "backup", "restore", "account", tmp_path / "APP")
    assert history.differences(1) == []


def test_a_backup_that_failed_before_the_moment(history: History, tmp_path: Path) -> None:
    """Its last state is still better than that of the night, and a warning says that it is old."""
    path = tmp_path / "APP"
    shutil.copytree(history.path, path, symlinks=True)
    last = rounds.manifest(path / "latest" / "QUIET")["started_at"]
    for name in sets(path)[1:]:
        about = json.loads((path / f"{name}.json").read_text())
        about["streams"]["QUIET"].update(status="carried", reason="no leader", current_at=last)
        (path / f"{name}.json").write_text(json.dumps({**about, "complete": False}))
    rounds.delete_all(history.server)
    done = rounds.restore_account(history.server, path, before=history.moments[1][0])
    assert history.differences(1) == []
    assert [one["stream"] for one in done["streams"] if "older_backup" in one.get("warning_kinds", ())] == ["QUIET"]


def test_a_later_backup_that_cannot_be_read(history: History, tmp_path: Path) -> None:
    """The state of the night comes back, but not in silence."""
    path = tmp_path / "APP"
    shutil.copytree(history.path, path, symlinks=True)
    for name in sets(path)[1:]:
        (path / name / "QUIET" / "manifest.json").write_text("{")
    rounds.delete_all(history.server)
    done = rounds.restore_account(history.server, path, before=history.moments[1][0])
    assert oracle.stream_info(history.server, "QUIET")["state"]["last_seq"] == 1
    assert [one["stream"] for one in done["streams"] if "older_backup" in one.get("warning_kinds", ())] == ["QUIET"]


@pytest.mark.parametrize(("copied", "fetched"), [("all", 2), ("new", 1)])
def test_from_an_object_store(history: History, tmp_path: Path, copied: str, fetched: int) -> None:
    """A new place has only the newest set, and none from before the moment."""
    place, back, moment = f"file://{tmp_path}/place", tmp_path / "back", history.moments[1][0]
    assert run_module("jetstream_backup_copy", {"path": str(history.path), "dest": place, "sets": copied})["changed"]
    seen = run_module("jetstream_backup_info", {"path": f"{place}/APP", "before": moment})
    done = run_module("jetstream_backup_fetch", {"source": f"{place}/APP", "path": str(back), "before": moment})
    assert not done.get("failed"), done
    assert done["sets"] == sets(back)
    assert len(done["sets"]) == fetched
    assert done["size"] == done["bytes"] > 0
    there = sorted((one.name, one.parent.name) for one in back.glob("2*Z/*"))
    assert [name for name, _set in there] == ["BUSY", "IDLE", "NEW", "QUIET", "RENEWED"], "each stream travels once"
    assert sorted((one["stream"], one["set"]) for one in seen["backups"]) == there
    rounds.delete_all(history.server)
    rounds.restore_account(history.server, back, before=moment)
    assert history.differences(1) == []


def test_a_place_without_that_moment(history: History, tmp_path: Path) -> None:
    place = f"file://{tmp_path}/place"
    assert run_module("jetstream_backup_copy", {"path": str(history.path), "dest": place})["changed"]
    options = {"source": f"{place}/APP", "path": str(tmp_path / "back"), "before": "2020-01-01T00:00:00Z"}
    assert run_module("jetstream_backup_fetch", options)["error"] == "set_not_found"
