# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The collection's playbooks, by their names: every variable reaches its module, the connection from both places."""

from __future__ import annotations

import json
import re
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from integration.runbook import Ran, Runbooks
from servers import PASSWORD, oracle
from servers.ansible import playbook_environment
from servers.fixtures import MakeServer
from servers.samples import make_streams
from servers.server import Server


def play(verb: str, home: Path, server: Server, path: Path, **more: Any) -> str:
    """Run a playbook in an empty home, with the connection in the environment; return the sentence of its report."""
    variables = {f"{verb}_path": str(path), "ansible_python_interpreter": sys.executable, **more}
    done = subprocess.run(
        [sys.executable, "-m", "ansible", "playbook", f"natsops.jetstream.{verb}", "-e", json.dumps(variables)],
        cwd=home,
        env=playbook_environment(home, NATS_URL=server.url, NATS_USER="app", NATS_PASSWORD=PASSWORD),
        capture_output=True,
        text=True,
        timeout=120,
        check=False,
    )
    assert PASSWORD not in done.stdout + done.stderr
    assert done.returncode == 0, done.stdout + done.stderr
    (report,) = (path / ".reports").glob(f"{verb}-*.json")
    return str(json.loads(report.read_text(encoding="utf-8"))["sentence"])


def test_one_path_is_enough(make_server: MakeServer, tmp_path: Path) -> None:
    """One account, the connection in the environment, one variable: every verb works on what the first one made."""
    server = make_server()
    make_streams(server, ["PLAIN", "EMPTY", "ADVANCED"])
    before = oracle.picture(server)
    home, path = tmp_path / "home", tmp_path / "backups"
    home.mkdir()
    assert "Transferred 3 streams" in play("backup", home, server, path)
    assert [one.name for one in path.iterdir() if not one.name.startswith(".")] == ["APP"]
    assert re.search(r"\b3 backups\D+1 account", play("verify", home, server, path))
    oracle.request(server, "STREAM.DELETE.PLAIN")
    assert "stream lost (APP > PLAIN)" in play("assess", home, server, path, assess_sample_interval=0)
    assert re.match(r"Restored\D+1 stream", play("restore", home, server, path))
    assert oracle.compare(before, oracle.picture(server)) == []


def without_backup(ran: Ran) -> bool:
    """Whether assess found streams without a backup."""
    return bool({one["id"] for one in ran.report["details"]["findings"]} & {"no_backups", "backup_missing"})


def test_what_a_report_says_to_run_next_runs_as_it_is(make_server: MakeServer, tmp_path: Path) -> None:
    """With the inventory, the files and the variables of the run, and with the right name instead of the wrong one."""
    server = make_server()
    make_streams(server, ["PLAIN"])
    before = oracle.picture(server)
    runbooks = Runbooks(server, tmp_path)
    inventory = tmp_path / "the hosts.ini"
    inventory.write_text("[keepers]\nkeeper ansible_connection=local\n", encoding="utf-8")
    words = ("-i", str(inventory), "-e", "natsops_hosts=keepers", "-e", "assess_sample_interval=0")
    missing = runbooks.run("assess", *words)
    (command,) = missing.report["next"]
    assert without_backup(missing)
    assert missing.names("no backups", str(runbooks.repository)), missing.output
    assert runbooks.paste(command).report["outcome"] == "done"
    assert not without_backup(runbooks.run("assess", *words))
    oracle.request(server, "STREAM.DELETE.PLAIN")
    refused = runbooks.run("restore", *words, "-e", "restore_account=AP")
    (command,) = refused.report["next"]
    assert refused.output.count("restore_account is 'AP'") == 1, refused.output
    assert runbooks.paste(command).report["outcome"] == "done"
    assert oracle.compare(before, oracle.picture(server)) == []


@pytest.mark.parametrize("verb", ["backup", "assess", "restore"])
def test_a_pattern_that_matches_no_host(verb: str, tmp_path: Path) -> None:
    inventory = tmp_path / "hosts.ini"
    inventory.write_text("[keepers]\nkeeper ansible_connection=local\n", encoding="utf-8")

    def run(pattern: str) -> subprocess.CompletedProcess[str]:
        words = [
            "-i",
            str(inventory),
            "-e",
            f"natsops_hosts={pattern}",
            "--list-tasks" if pattern == "keepers" else "-v",
        ]
        return subprocess.run(
            [sys.executable, "-m", "ansible", "playbook", f"natsops.jetstream.{verb}", *words],
            cwd=tmp_path,
            env=playbook_environment(tmp_path),
            capture_output=True,
            text=True,
            timeout=120,
            check=False,
        )

    misspelt = run("keeprs")
    assert misspelt.returncode != 0, misspelt.stdout
    assert re.search(r"natsops_hosts .*keeprs.*inventory", misspelt.stderr), misspelt.stderr
    assert not (tmp_path / "reports").exists()
    assert run("keepers").returncode == 0
