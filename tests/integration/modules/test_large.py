# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Many streams and sets: the work does not grow, results can go into a file, and old sets still tell their damage."""

from __future__ import annotations

import asyncio
import json
import os
import shutil
import time
from collections import Counter
from pathlib import Path
from typing import Any

import pytest

from bench import counts
from bench.scale import add_history, fill
from chaos.scenes import run
from integration import rounds
from integration.expect import fails
from integration.faults import file_limit
from integration.runbook import Runbooks
from servers import PASSWORD, Server, ansible, oracle
from servers.binaries import nats_server
from servers.fixtures import MakeServer


@pytest.mark.slow  # which also keeps coverage.py out of the measured process
def test_no_count_has_grown() -> None:
    assert counts.grown({"x": {"requests": 100}}, {"x": {"requests": 111}}) == [
        "x: 111 requests, and 100 were recorded"
    ]
    now = counts.counted()
    assert counts.grown(json.loads(counts.RECORDED.read_text()), now) == []
    # Requests that do not wait for one another share a round trip.
    assert 1 < now["first backup"]["round trips"] < now["first backup"]["requests"] / 2


def test_a_large_repository(make_server: MakeServer, tmp_path: Path) -> None:
    server, path, file = make_server(), tmp_path / "APP", tmp_path / "result.json"
    asyncio.run(fill(server, "app", 100))
    options = {**server.connection(), "path": str(path), "sets": True}
    fails("jetstream_account_backup", {**options, "result_file": f"{tmp_path}/no/file"}, "invalid_options")
    assert not path.exists()
    first = run("account_backup", **options, result_file=file)
    assert (first["omitted"], json.loads(file.read_text())["streams"]) == ({}, first["streams"])
    assert PASSWORD not in file.read_text()
    add_history(path, 20)
    oracle.ask(server, "STREAM.DELETE.S00000")
    second = run("account_backup", **options)

    found = run("backup_info", path=path, newest_only=True, result_file=file)
    assert (found["valid"], list(found["omitted"]), "backups" in found) == (True, ["backups"], False)
    assert [one["set"] for one in found["sets"]] == [second["set"]]
    assert [one["set"] for one in json.loads(file.read_text())["backups"]] == [first["set"], *[second["set"]] * 99]

    old = sorted(path.glob("2*Z"))[2]
    shutil.rmtree(old / "S00007")
    again = run("account_backup", **options)
    assert "S00007" in rounds.warned(again, "repository_damaged", cause="backup_missing", stream="S00007")[0]
    problems = run("backup_report", path=path, dest=tmp_path / "page.html")["problems"]
    assert [(one["stream"], one["set"]) for one in problems if one["id"] == "backup_damaged"] == [("S00007", old.name)]
    run("account_restore", **server.connection(), path=path, set=old.name, streams=["S00000"])
    assert len(oracle.dump(server, "S00000")) == 1


def heavy_streams(server: Server, note: str = "") -> None:
    """Twelve streams whose configurations have more than 1 MB together."""
    for number in range(12):
        config = {"name": f"S{number}", "metadata": {"note": note, "filling": "x" * 100_000}}
        oracle.ask(server, f"STREAM.CREATE.S{number}", config)


def test_a_large_result_is_whole_and_in_a_private_file(make_server: MakeServer, tmp_path: Path) -> None:
    server, cache = make_server(), tmp_path / "cache"
    heavy_streams(server, f"the password is {PASSWORD}")

    def info(**more: Any) -> dict[str, Any]:
        options = {**server.connection(), "streams": ["*"], **more}
        return ansible.run_module("jetstream_info", options, check=True, env={"NATSOPS_CACHE_PATH": str(cache)})

    whole = info(result_file="none")
    assert len(whole["streams"]) == 12
    assert len(info(_ansible_no_log=True)["streams"]) == 12
    assert len(info(streams=["S[1-4]"])["streams"]) == 4
    assert not cache.exists()

    large = info()
    file = Path(large["result_file"])
    assert (large["streams"], set(large) - set(whole)) == (whole["streams"], {"result_file", "omitted"})
    assert (large["changed"], large["usage"]["streams"], large["omitted"]["streams"]["count"]) == (False, 12, 12)
    assert (file.parent, cache.stat().st_mode & 0o777, file.stat().st_mode & 0o777) == (cache, 0o700, 0o600)
    assert json.loads(file.read_text())["streams"] == whole["streams"]
    assert "the password is ********" in file.read_text()
    assert PASSWORD not in file.read_text()

    # One is too old, one takes too much room, and one is not a result.
    old, huge, other = cache / f"result-{'0' * 16}.json", cache / f"result-{'1' * 16}.json", cache / "result-mine.json"
    for one, size, hours in ((old, 1, 25), (other, 1, 30)):
        one.touch()
        os.truncate(one, size)
        os.utime(one, (time.time() - hours * 3600,) * 2)
    kept = {file, other, Path(info()["result_file"])}
    assert set(cache.iterdir()) == kept
    huge.touch()
    os.truncate(huge, 499_000_000)
    os.utime(huge, (time.time() - 3600,) * 2)
    kept.add(Path(info()["result_file"]))
    assert set(cache.iterdir()) == kept

    cache.chmod(0o777)
    unsafe = info()
    assert (unsafe["streams"], set(cache.iterdir())) == (whole["streams"], kept)
    assert rounds.warned(unsafe, "result_not_saved")[0] in rounds.warnings(unsafe)


def test_a_full_disk_does_not_lose_the_result(make_server: MakeServer, tmp_path: Path) -> None:
    server, cache = make_server(), tmp_path / "cache"
    heavy_streams(server)
    found = ansible.run_module(
        "jetstream_account_export",
        server.connection(),
        env={"NATSOPS_CACHE_PATH": str(cache)},
        preexec=file_limit(500_000),
    )
    assert (len(found["declared"]["streams"]), list(cache.iterdir())) == (12, [])
    assert rounds.warned(found, "result_not_saved")[0] in rounds.warnings(found)


@pytest.mark.slow
def test_a_loop_gets_a_large_list(make_server: MakeServer, tmp_path: Path) -> None:
    server = make_server()
    heavy_streams(server)
    tasks: list[dict[str, Any]] = [
        {"natsops.jetstream.jetstream_account_export": {}},
        {"ansible.builtin.debug": {"msg": "{{ item.name }}"}, "loop": "{{ result_0.declared.streams }}"},
    ]
    played = ansible.play(tasks, defaults=server.connection(), env={"NATSOPS_CACHE_PATH": str(tmp_path / "cache")})
    assert "WARNING" not in played.output
    assert played.results[0]["omitted"]["declared"]["streams"]["count"] == 12
    assert sorted(one["msg"] for one in played.results[1]["results"]) == sorted(oracle.stream_names(server))


def damaged_repository(server: Server, path: Path) -> None:
    """A set of 42 streams, whose list has more than 1 MB. The data of the 30 light ones is cut short."""
    heavy_streams(server)
    asyncio.run(fill(server, "app", 30))
    run("account_backup", **server.connection(), path=path, sets=True)
    for data in path.glob("latest/S000*/stream.*"):
        os.truncate(data, 100)


def test_a_result_in_a_file_keeps_what_failed(make_server: MakeServer, tmp_path: Path) -> None:
    server, path = make_server(), tmp_path / "APP"
    damaged_repository(server, path)
    found = run("backup_info", path=path, result_file=tmp_path / "result.json")
    backups = found["omitted"]["backups"]
    assert (found["valid"], backups["count"], backups["failed_count"]) == (False, 42, 30)
    assert [one["stream"] for one in backups["first_failed"]] == [f"S{number:05}" for number in range(20)]
    assert backups["first_failed"][0]["problems"]
    assert len(json.dumps(found)) < 100_000


@pytest.mark.slow
def test_runbooks_read_large_results_and_print_little(make_server: MakeServer, tmp_path: Path) -> None:
    """The task of verify and the plan of the drill get more than 1 MB."""
    server, cache = make_server(), tmp_path / "cache"
    runbooks = Runbooks(server, tmp_path)
    runbooks.environment.update(NATSOPS_CACHE_PATH=str(cache), ANSIBLE_SHOW_CUSTOM_STATS="true")
    damaged_repository(server, runbooks.repository / "APP")

    verified = runbooks.run("verify", jetstream_accounts=[])
    assert sum(one["status"] == "failed" for one in verified.report["results"]) == 30
    drilled = runbooks.run("drill", drill_server_binary=str(nats_server()))
    assert Counter(one["status"] for one in drilled.report["streams"]) == {"identical": 12, "invalid": 30}
    for ran in (verified, drilled):
        assert (ran.code, ran.report["outcome"]) == (2, "failed")
        assert "S00029" not in ran.output
        assert len(ran.output.partition("CUSTOM STATS")[2]) in range(100, 3000)
        assert len(ran.output) < 20_000
    assert not list(cache.glob("result-*"))


def test_a_role_gets_whole_results_and_its_hook_keeps_the_defaults(make_server: MakeServer, tmp_path: Path) -> None:
    server, files = make_server(), tmp_path / "results"
    asyncio.run(fill(server, "app", 1))
    files.mkdir()
    (tmp_path / "hook.yml").write_text(json.dumps([{"natsops.jetstream.jetstream_account_export": {}}]))
    # The plan of the role calls the first, its task the second, and the hook the third.
    modules = ("backup_info", "account_backup", "account_export")
    role: dict[str, Any] = {
        "ansible.builtin.include_role": {"name": "natsops.jetstream.backup"},
        "vars": {
            "backup_repository": str(tmp_path / "repository"),
            "backup_reports": str(tmp_path / "reports"),
            "backup_accounts": [{"name": "APP", **server.connection("app")}],
            "jetstream_hooks": [{"name": "export", "at": "before_backup", "tasks": str(tmp_path / "hook.yml")}],
        },
    }
    defaults = {f"natsops.jetstream.jetstream_{name}": {"result_file": str(files / name)} for name in modules}
    defaults["group/natsops.jetstream.jetstream"] = server.connection("app")
    role["ansible.builtin.include_role"]["apply"] = {"module_defaults": defaults}
    played = ansible.play([role])
    assert (tmp_path / "repository" / "APP" / "latest").is_dir(), played.output
    assert [path.name for path in files.iterdir()] == ["account_export"]
