# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""jetstream_backup_metrics: promtool accepts the file, its figures are those of the server, and nothing gets lost."""

from __future__ import annotations

import calendar
import json
import re
import shutil
import time
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible import backup_metrics
from ansible_collections.natsops.jetstream.plugins.module_utils._base.locks import locked_directory
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.errors import LockedError

from integration import rounds
from integration.rounds import Result
from servers import Options, Server, promtool
from servers.ansible import run_module
from servers.binaries import nats_server

Values = dict[tuple[str, ...], float]
_LINE = re.compile(r"natsops_(\w+)\{(.*)\} (\S+)")


def measure(path: Path, dest: Path, *, check: bool = False, **options: Any) -> Result:
    return run_module("jetstream_backup_metrics", {"path": str(path), "dest": str(dest), **options}, check=check)


def values(dest: Path) -> Values:
    """The values, by the name of the metric and those of its labels without the place."""
    found = {}
    for line in dest.read_text(encoding="utf-8").splitlines():
        if not line.startswith("#"):
            match = _LINE.fullmatch(line)
            assert match, line
            labels = dict(re.findall(r'(\w+)="(.*?)"', match[2]))
            assert labels.pop("place")
            key = (match[1], *labels.values())
            found[key] = float(match[3])
    return found


@pytest.fixture(scope="module")
def repository(server_version: str, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Two accounts; the sets of one have passed a full check and a drill."""
    root = tmp_path_factory.mktemp("metrics") / "backups"
    with Server(Options(version=server_version)) as server:
        rounds.create_streams(server, ["ONE", "TWO"])
        rounds.publish(server, "ONE.x", b"1", b"2", b"3")
        rounds.backup_account(server, root / "APP", sets=True, verify="full")
        rounds.publish(server, "TWO.x", b"4")
        for account in ("APP", "B&W"):
            rounds.backup_account(server, root / account, sets=True)
    binary = str(nats_server(server_version))
    assert run_module("jetstream_backup_drill", {"path": str(root / "APP"), "server_binary": binary})["passed"]
    return root


def test_the_figures_are_those_of_the_server(repository: Path, tmp_path: Path) -> None:
    dest = tmp_path / "natsops.prom"
    assert measure(repository, dest, check=True)["changed"] is True
    assert not dest.exists()
    assert measure(repository, dest)["accounts"] == ["APP", "B&W"]
    assert dest.stat().st_mode & 0o777 == 0o644
    promtool.check("check", "metrics", given=dest.read_text(encoding="utf-8"))
    found = values(dest)
    assert (found["backup_messages", "APP"], found["backup_streams", "APP"], found["backup_sets", "APP"]) == (4, 2, 2)
    assert found["backup_sets", "B&W"] == 1
    assert found["backup_expected_interval_seconds", "APP"] == 86400
    data = [path.stat().st_size for path in (repository / "APP" / "latest").glob("*/stream.*")]
    assert found["backup_size_bytes", "APP"] == sum(data)
    now = time.time()
    for name in ("last_success", "last_verification", "last_drill", "recovery_point"):
        assert now - 3600 < found[f"backup_{name}_timestamp_seconds", "APP"] <= now, name
    assert found["backup_last_verification_timestamp_seconds", "B&W"] == 0
    before = dest.stat()
    assert measure(repository, dest)["changed"] is False
    assert dest.stat() == before


def test_what_others_have_written_stays(repository: Path, tmp_path: Path) -> None:
    dest, place = tmp_path / "natsops.prom", tmp_path / "backups"
    shutil.copytree(repository, place, symlinks=True)
    measure(place, dest)
    before = values(dest)
    # One account alone, with a damaged backup. The other one's directory is gone: its times stay, and get old.
    shutil.rmtree(place / "B&W")
    (data,) = (place / "APP" / "latest" / "ONE").glob("stream.*")
    data.write_bytes(data.read_bytes()[:-1])
    report = {"schema": "natsops.report/1", "verb": "backup", "outcome": "failed", "duration": 3.0}
    about = tmp_path / "report.json"
    about.write_text(json.dumps({**report, "finished_at": "2026-11-22T10:00:00Z"}), encoding="utf-8")
    measure(place / "APP", dest, report=str(about))
    after = values(dest)
    assert after["backup_problems", "APP", "backup_damaged", "lost"] == 1
    assert {key: one for key, one in after.items() if "B&W" in key} == {
        key: one for key, one in before.items() if "B&W" in key
    }
    assert after["runbook_last_run_success", "backup"] == 0
    # The run could not even read the repository.
    about.write_text(json.dumps({**report, "finished_at": "2026-11-22T11:00:00Z"}), encoding="utf-8")
    place.rename(tmp_path / "away")
    assert not measure(place / "APP", dest, report=str(about)).get("failed")
    later = values(dest)
    run = ("runbook_last_run_timestamp_seconds", "backup")
    assert later.pop(run) - after.pop(run) == 3600
    assert later == after
    promtool.check("check", "metrics", given=dest.read_text(encoding="utf-8"))


@pytest.mark.parametrize(
    ("options", "error", "words"),
    [
        ({"path": "/absent/place"}, "path_not_found", "/absent/place"),
        ({"dest": "/tmp/backups.txt"}, "invalid_options", ".prom"),
        ({"dest": "/absent/natsops.prom"}, "path_not_found", "collector.textfile.directory"),
        ({"interval": 0}, "invalid_options", "greater than 0"),
        ({"report": "/absent/report.json"}, "invalid_options", "/absent/report.json"),
    ],
)
def test_bad_options(repository: Path, tmp_path: Path, options: dict[str, Any], error: str, words: str) -> None:
    done = run_module(
        "jetstream_backup_metrics", {"path": str(repository), "dest": str(tmp_path / "a.prom"), **options}
    )
    assert (done["failed"], done["error"]) == (True, error)
    assert words in done["msg"]


def test_a_file_of_somebody_else_is_not_replaced(repository: Path, tmp_path: Path) -> None:
    dest = tmp_path / "other.prom"
    for content in ("# TYPE node_boot gauge\nnode_boot 1\n", "no metric at all {\n"):
        dest.write_text(content, encoding="utf-8")
        done = measure(repository, dest)
        assert (done["failed"], done["error"]) == (True, "invalid_options")
        assert dest.read_text(encoding="utf-8") == content


def test_each_place_with_copies_has_its_own_time(repository: Path, tmp_path: Path) -> None:
    dest, account = tmp_path / "natsops.prom", tmp_path / "backups" / "APP"
    shutil.copytree(repository / "APP", account, symlinks=True)
    older, newest = sorted(account.glob("2*.json"))
    assert run_module("jetstream_backup_copy", {"path": str(account), "dest": f"file://{tmp_path}/new"})["changed"]
    newest.rename(tmp_path / newest.name)
    (account / newest.stem).rename(tmp_path / newest.stem)
    assert run_module("jetstream_backup_copy", {"path": str(account), "dest": f"file://{tmp_path}/old"})["changed"]
    newest = (tmp_path / newest.name).rename(newest)
    (tmp_path / newest.stem).rename(account / newest.stem)
    measure(account, dest)
    lines = dest.read_text(encoding="utf-8").splitlines()
    last = [line.split() for line in lines if line.startswith("natsops_backup_last_success")]
    times = {re.findall(r'place="(.*?)"', labels)[0]: float(value) for labels, value in last}
    done = [json.loads(one.read_text(encoding="utf-8")) for one in (older, newest)]
    # For the newest set, the last run that found it current counts.
    ends = done[0]["finished_at"], done[1].get("checked") or done[1]["finished_at"]
    finished = [calendar.timegm(time.strptime(one[:19], "%Y-%m-%dT%H:%M:%S")) for one in ends]
    here, old, new = str(tmp_path / "backups"), f"file://{tmp_path}/old", f"file://{tmp_path}/new"
    assert times == {here: finished[1], new: finished[1], old: finished[0]}
    assert by_place(dest, "copy_sets_behind") == {new: 0, old: 1}
    sizes = [sum(file.stat().st_size for file in (account / one.stem).glob("*/stream.*")) for one in (older, newest)]
    assert by_place(dest, "backup_size_bytes") == {here: sizes[1], new: sizes[1], old: sizes[0]}
    points = by_place(dest, "backup_recovery_point_timestamp_seconds")
    assert finished[0] - 3600 < points[old] <= finished[0]
    assert points[new] == points[here]
    # The set that the old place has is gone here.
    older.unlink()
    shutil.rmtree(account / older.stem)
    measure(account, dest)
    began = calendar.timegm(time.strptime(older.stem, "%Y%m%dT%H%M%SZ"))
    assert by_place(dest, "backup_recovery_point_timestamp_seconds")[old] == began
    promtool.check("check", "metrics", given=dest.read_text(encoding="utf-8"))


def by_place(dest: Path, name: str) -> dict[str, float]:
    found = re.findall(
        rf'^natsops_{name}\{{.*place="(.*?)".*\}} (\S+)$', dest.read_text(encoding="utf-8"), re.MULTILINE
    )
    return {place: float(value) for place, value in found}


def test_a_copy_that_fails_keeps_the_time_of_its_last_success(tmp_path: Path) -> None:
    about, dest = tmp_path / "report.json", tmp_path / "natsops.prom"
    for hour, success in ((1, True), (2, True), (3, False)):
        part = {"part": "copy", "place": "s3://backups/site-a/", "success": success, "seconds": hour}
        report = {"schema": "natsops.report/1", "verb": "backup", "outcome": "failed", "duration": 9.0}
        more = {"finished_at": f"1970-01-01T0{hour}:00:00Z", "details": {"copy_and_prune": [part]}}
        about.write_text(json.dumps({**report, **more}), encoding="utf-8")
        assert measure(tmp_path / "none", dest, report=str(about))["changed"]
    assert by_place(dest, "runbook_last_success_timestamp_seconds") == {"s3://backups/site-a": 7200}
    found = values(dest)
    assert (found["runbook_last_run_success", "copy"], found["runbook_last_run_duration_seconds", "copy"]) == (0, 3)


def test_a_run_over_the_backups_at_a_place(tmp_path: Path) -> None:
    """The place itself has no figures here: where copies are made, they have them."""
    about, dest = tmp_path / "report.json", tmp_path / "natsops.prom"
    report = {"schema": "natsops.report/1", "verb": "verify", "outcome": "done", "duration": 3.0}
    about.write_text(json.dumps({**report, "finished_at": "2026-11-22T10:00:00Z"}), encoding="utf-8")
    options = {"path": "s3://backups/site-a", "dest": str(dest)}
    assert run_module("jetstream_backup_metrics", {**options, "report": str(about)})["changed"]
    assert values(dest)["runbook_last_run_success", "verify"] == 1
    assert 'place="s3://backups/site-a"' in dest.read_text(encoding="utf-8")
    assert run_module("jetstream_backup_metrics", options)["failed"]


def test_a_run_does_not_wait_for_ever_for_a_stopped_one(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(backup_metrics, "_PATIENCE", 0.2)
    dest = tmp_path / "nats.prom"
    with locked_directory(tmp_path, 0), pytest.raises(LockedError, match="lslocks"):
        backup_metrics.write_samples(str(dest), [])
    assert not dest.exists()
    backup_metrics.write_samples(str(dest), [])
