# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Hooks of the runbooks: they know the run, can forbid it, end in time, and the documented ones work."""

from __future__ import annotations

import http.server
import json
import os
import re
import threading
import urllib.parse
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml

from guides.blocks import FENCE
from integration import rounds
from integration.runbook import Runbooks
from servers import Options, Server, wait_for
from tools import checkout

PAGE = (checkout.ROOT / "docs" / "automation.md").read_text(encoding="utf-8").partition("\n## Hooks\n")[2]
HOOKS, FILES, FREEZE, TICKET, *_LATER = (
    yaml.safe_load(match[3]) for match in FENCE.finditer(PAGE) if match[2] == "yaml"
)


@pytest.fixture(scope="module")
def server(server_version: str) -> Iterator[Server]:
    with Server(Options(version=server_version)) as running:
        rounds.create_streams(running, ["ONE"])
        yield running


@pytest.fixture
def runbooks(server: Server, tmp_path: Path) -> Runbooks:
    return Runbooks(server, tmp_path)


def hook(at: str, command: str, **more: Any) -> dict[str, Any]:
    return {"name": f"my {at}", "at": at, "command": command, **more}


def test_hooks_know_the_run_and_a_failing_one_hides_no_other(runbooks: Runbooks, tmp_path: Path) -> None:
    log = tmp_path / "log"
    places = ["before_backup", "before_prune", "after_prune", "after_backup"]
    hooks = [hook(place, f"env | grep ^NATSOPS_ | sort | tr '\\n' ' ' >> {log}; echo >> {log}") for place in places]
    hooks.insert(0, hook("after_backup", "echo it is broken >&2; exit 3", name="the ticket"))
    hooks.append(hook("before_restore", f"echo wrong >> {log}"))
    ran = runbooks.run("backup", jetstream_hooks=hooks, backup_keep={"last": 1})
    assert ran.code != 0
    assert re.search(r"the ticket \(after_backup\) .*code 3: it is broken", ran.output), ran.output
    assert ran.report["outcome"] == "done"
    lines = log.read_text(encoding="utf-8").splitlines()
    assert [re.findall(r"NATSOPS_HOOK=(\w+)", line) for line in lines] == [[place] for place in places]
    assert all(f"NATSOPS_REPOSITORY={runbooks.repository} " in line for line in lines)
    assert all("NATSOPS_ACCOUNTS=APP,OTHER " in line for line in lines)
    assert "OUTCOME" not in lines[0]
    (report,) = runbooks.reports.glob("backup-*.json")
    assert {"NATSOPS_OUTCOME=done", f"NATSOPS_REPORT={report}"} <= set(lines[-1].split())
    assert f"NATSOPS_SENTENCE={ran.report['sentence']} " in lines[-1]


def test_a_hook_forbids_the_backup(runbooks: Runbooks, tmp_path: Path) -> None:
    long = "for n in $(seq 500); do echo line $n; done; exit 1"
    hooks = [hook("before_backup", long), hook("after_backup", f"echo $NATSOPS_OUTCOME > {tmp_path}/outcome")]
    ran = runbooks.run("backup", jetstream_hooks=hooks)
    assert (ran.report["outcome"], ran.report["changed"]) == ("refused", False), ran.output
    assert ran.names("my before_backup (before_backup)", "code 1: ..."), ran.output
    assert ran.report["sentence"].endswith("line 500")
    assert "line 300" not in ran.output
    assert not runbooks.repository.exists()
    assert (tmp_path / "outcome").read_text(encoding="utf-8") == "refused\n"


def test_a_hook_that_hangs_is_stopped_with_its_children(runbooks: Runbooks, tmp_path: Path) -> None:
    waits = f"sleep 3600 & echo $! > {tmp_path}/child; wait"
    ran = runbooks.run("backup", jetstream_hooks=[hook("before_prune", waits, timeout=1)], backup_keep={"last": 1})
    assert ran.report["outcome"] == "failed", ran.output
    assert ran.names("my before_prune (before_prune)", " 1 s"), ran.output
    child = Path("/proc", (tmp_path / "child").read_text(encoding="utf-8").strip(), "stat")

    def ended() -> bool:
        # Some systems keep a dead process whose parent is gone for a while.
        try:
            return child.read_text(encoding="utf-8").rpartition(")")[2].split()[0] == "Z"
        except (FileNotFoundError, ProcessLookupError):
            return True

    wait_for(ended, 30, "the end of the hook's child")
    assert len(list(runbooks.repository.glob("APP/2*.json"))) == 1


def task_hook(home: Path, name: str, at: str, *tasks: dict[str, Any], **more: Any) -> dict[str, Any]:
    (home / f"{name}.yml").write_text(json.dumps(tasks), encoding="utf-8")
    return {"name": name, "at": at, "tasks": f"{name}.yml", **more}


def test_a_task_file_forbids_the_backup_and_a_failing_one_hides_no_other(runbooks: Runbooks, tmp_path: Path) -> None:
    log = tmp_path / "log"
    note = {"ansible.builtin.shell": f"echo $NATSOPS_HOOK $NATSOPS_ACCOUNTS $NATSOPS_OUTCOME >> {log}"}
    veto = {"name": "Log in", "ansible.builtin.fail": {"msg": "not for a report"}}
    # Ansible leaves the command of a task alone when its time is over, so this one ends with the last hook.
    waits = f"timeout 120 sh -c 'until grep -q command {log}; do sleep 0.1; done'"
    hooks = [
        task_hook(tmp_path, "veto", "before_backup", note, veto, note),
        task_hook(tmp_path, "slow", "after_backup", {"name": "Wait", "ansible.builtin.command": waits}, timeout=1),
        task_hook(tmp_path, "last", "after_backup", note),
        hook("after_backup", f"echo command >> {log}"),
    ]
    ran = runbooks.run("backup", jetstream_hooks=hooks)
    assert (ran.code != 0, ran.report["outcome"], runbooks.repository.exists()) == (True, "refused", False), ran.output
    assert ran.names("veto (before_backup)", '"Log in"'), ran.output
    assert "not for a report" not in ran.report["sentence"]
    assert re.search(r"slow \(after_backup\) .*task \W+Wait", ran.output), ran.output
    lines = log.read_text(encoding="utf-8").splitlines()
    assert lines == ["before_backup APP,OTHER", "after_backup APP,OTHER refused", "command"]


@pytest.mark.slow
def test_task_files_within_a_runbook_and_in_check_mode(runbooks: Runbooks, tmp_path: Path) -> None:
    fail = {"name": "No", "ansible.builtin.fail": {}}
    hooks = [task_hook(tmp_path, at, at, fail) for at in ("before_prune", "after_backup")]
    assert runbooks.run("backup", "--check", jetstream_hooks=hooks, backup_keep={"last": 1}).code == 0
    missing = runbooks.run("backup", jetstream_hooks=[{**hooks[1], "tasks": "none.yml"}])
    assert (missing.report["outcome"], missing.names("none.yml")) == ("refused", True), missing.output
    after = runbooks.run("backup", jetstream_hooks=hooks[1:])
    assert (after.code != 0, after.report["outcome"]) == (True, "done"), after.output
    within = runbooks.run("backup", jetstream_hooks=hooks[:1], backup_keep={"last": 1})
    assert within.report["outcome"] == "failed", within.output
    assert within.names("before_prune (before_prune)", '"No"'), within.output


class Web(http.server.ThreadingHTTPServer):
    """Keeps what it is sent, with the path."""

    def __init__(self) -> None:
        self.got: list[tuple[str, str]] = []
        got = self.got

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                got.append((self.path, self.rfile.read(int(self.headers["Content-Length"] or 0)).decode()))
                self.send_response(200)
                self.send_header("Content-Length", "0")
                self.end_headers()

            do_GET = do_POST  # noqa: N815 - the library's name

            def log_message(self, format: str, *args: Any) -> None:
                """Print nothing."""

        super().__init__(("127.0.0.1", 0), Handler)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def here(self, value: Any) -> Any:
        """The same value with this server instead of the ones in the guide."""
        text = re.sub(r"https://\w+\.example\.net", f"http://127.0.0.1:{self.server_port}", json.dumps(value))
        return json.loads(text)


def test_the_documented_examples_work(runbooks: Runbooks, tmp_path: Path) -> None:
    programs = tmp_path / "bin"
    programs.mkdir()
    (programs / "zfs").write_text(f'#!/bin/sh\necho "$@" >> {tmp_path}/zfs\n', encoding="utf-8")
    (programs / "zfs").chmod(0o755)
    runbooks.environment["PATH"] = f"{programs}:{os.environ['PATH']}"
    with Web() as web:
        hooks = web.here(HOOKS)
        good = runbooks.run("backup", **hooks)
        assert good.code == 0, good.output
        ((path, text),) = web.got
        assert (path, urllib.parse.parse_qs(text)["text"]) == ("/nats", [f"done: {good.report['sentence']}"])
        assert re.fullmatch(r"snapshot tank/nats@2\d{7}T\d{6}Z\n", (tmp_path / "zfs").read_text(encoding="utf-8"))
        # The task files too, and a backup that fails after the freeze has allowed it.
        web.got.clear()
        (tmp_path / "hooks").mkdir()
        for name, tasks in (("freeze", FREEZE), ("ticket", TICKET)):
            (tmp_path / "hooks" / f"{name}.yml").write_text(json.dumps(web.here(tasks)), encoding="utf-8")
        both = [*hooks["jetstream_hooks"], *FILES["jetstream_hooks"]]
        bad = runbooks.run("backup", jetstream_hooks=both, backup_streams=["MISSING"])
        assert bad.code != 0
        assert [path for path, _text in web.got] == ["/freeze", "/new", "/nats", "/new"], bad.output
        assert json.loads(web.got[1][1])["title"] == bad.report["sentence"]
        assert json.loads(web.got[3][1]) == bad.report
        web.shutdown()
