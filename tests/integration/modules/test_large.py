# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Many streams and sets: the work does not grow, results can go into a file, and old sets still tell their damage."""

from __future__ import annotations

import asyncio
import json
import shutil
from pathlib import Path
from typing import Any

from bench import counts
from bench.scale import add_history, fill
from chaos.scenes import run
from integration.expect import fails
from servers import PASSWORD, ansible, oracle
from servers.fixtures import MakeServer


def test_no_count_has_grown() -> None:
    assert counts.grown({"x": {"requests": 100}}, {"x": {"requests": 111}}) == [
        "x: 111 requests, and 100 were recorded"
    ]
    assert counts.grown(json.loads(counts.RECORDED.read_text()), counts.counted()) == []


def test_a_large_repository(make_server: MakeServer, tmp_path: Path) -> None:
    server, path, file = make_server(), tmp_path / "APP", tmp_path / "result.json"
    asyncio.run(fill(server, "app", 100))
    options = {**server.connection(), "path": str(path), "sets": True}
    fails("jetstream_account_backup", {**options, "result_file": f"{tmp_path}/no/file"}, "invalid_options")
    assert not path.exists()
    first = run("account_backup", **options, result_file=file)
    assert (first["omitted"], json.loads(file.read_text())["streams"]) == ([], first["streams"])
    assert PASSWORD not in file.read_text()
    add_history(path, 20)
    oracle.ask(server, "STREAM.DELETE.S00000")
    second = run("account_backup", **options)

    found = run("backup_info", path=path, newest_only=True, result_file=file)
    assert (found["valid"], found["omitted"], "backups" in found) == (True, ["backups"], False)
    assert [one["set"] for one in found["sets"]] == [second["set"]]
    assert [one["set"] for one in json.loads(file.read_text())["backups"]] == [first["set"], *[second["set"]] * 99]

    old = sorted(path.glob("2*Z"))[2]
    shutil.rmtree(old / "S00007")
    assert "the backups of S00007 are missing" in str(run("account_backup", **options)["warnings"])
    problems = run("backup_report", path=path, dest=tmp_path / "page.html")["problems"]
    assert [(one["stream"], one["set"]) for one in problems if one["id"] == "backup_damaged"] == [("S00007", old.name)]
    run("account_restore", **server.connection(), path=path, set=old.name, streams=["S00000"])
    assert len(oracle.dump(server, "S00000")) == 1


def test_a_large_result_names_the_option(make_server: MakeServer, tmp_path: Path) -> None:
    server, file = make_server(), tmp_path / "result.json"
    for number in range(12):
        oracle.ask(server, f"STREAM.CREATE.S{number}", {"name": f"S{number}", "metadata": {"note": "x" * 100_000}})
    assert "result_hint" not in run("account_export", **server.connection(), streams=["S?"], exclude=["S0"])
    small = run("account_export", **server.connection(), result_file=file)
    assert (small["omitted"], "result_hint" in small) == (["declared"], False)
    assert len(json.loads(file.read_text())["declared"]["streams"]) == 12

    task: dict[str, Any] = {"natsops.jetstream.jetstream_account_export": {}}
    played = ansible.play([task], defaults=server.connection())
    assert played.output.count("Set result_file") == 1
    assert len(played.results[0]["declared"]["streams"]) == 12
    runbook = ansible.play(
        [{**task, "vars": {"ansible_role_name": "natsops.jetstream.state"}}], defaults=server.connection()
    )
    assert "result_file" not in runbook.output
    assert runbook.results[0]["declared"] == played.results[0]["declared"]
