# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs a playbook of the collection as an operator does, and reads its report."""

from __future__ import annotations

import json
import re
import shlex
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from integration.cluster import kit
from servers import PASSWORD, Cluster, Server
from servers.ansible import playbook_environment, verbosity_settings
from servers.hosted import HostedCluster

#: The most tasks that a green run may show, the skipped ones included.
MOST_TASKS = 15
#: What lets a command destroy data without a plan or a question. No report of assess may have it.
CONFIRMED = re.compile(
    r"(?:_confirm\w*|backup_given_up)[=\\\"]|accept_(?:loss_of|data_loss|stale)[=\\\"]|nats [^.]* (?:--force|-f)\b"
)


@dataclass(frozen=True)
class Ran:
    """A finished playbook: exit code, all that it printed, the newest report (empty without one)."""

    code: int
    output: str
    report: dict[str, Any]

    @property
    def recap(self) -> dict[str, int]:
        """The numbers of the play recap."""
        line = self.output.rsplit("PLAY RECAP", 1)[1].splitlines()[1]
        return {key: int(value) for key, value in (word.split("=") for word in line.split(":", 1)[1].split())}

    def names(self, *values: str) -> bool:
        """Whether the report's summary contains all of these values."""
        return all(one in self.report["sentence"] for one in values)


class Runbooks:
    """Runs playbooks against a cluster from a directory of its own, with the variables that all of them share.

    `environment` is added to theirs.
    """

    def __init__(self, cluster: Cluster | Server, home: Path, **shared: Any) -> None:
        self.cluster = cluster
        self.home = home
        self.reports = home / "reports"
        self.repository = home / "repository"
        self._shared = shared
        #: The Python of ansible-playbook.
        self.python = sys.executable
        self.environment: dict[str, str] = {}
        #: The inventory's hosts besides localhost, with their variables.
        self.hosts = cluster.hosts() if isinstance(cluster, HostedCluster) else {}
        #: What no output and no report may show.
        self.secrets = [PASSWORD]

    def variables(self) -> dict[str, Any]:
        """What an inventory would hold."""
        return {
            "ansible_python_interpreter": self.python,
            "jetstream_system": self.cluster.connection("sys"),
            "jetstream_accounts": [
                {**entry, "servers": self.cluster.urls} for entry in kit.accounts(self.cluster, "APP", "OTHER")
            ],
            "jetstream_reports": str(self.reports),
            "jetstream_repository": str(self.repository),
            "jetstream_fetch_path": str(self.home / "fetched"),
            "jetstream_save_path": str(self.home / "survivors"),
            "jetstream_salvage_path": str(self.home / "salvage"),
            **self._shared,
        }

    def start(self, verb: str, *words: str, **own: Any) -> subprocess.Popen[str]:
        """Start a playbook."""
        extra = self.home / f"{verb}.json"
        variables = self.variables()
        if self.hosts:
            # As an extra variable, it would also apply to the other hosts. The implicit localhost has it anyway.
            del variables["ansible_python_interpreter"]
            inventory = self.home / "inventory.json"
            inventory.write_text(json.dumps({"all": {"hosts": self.hosts}}), encoding="utf-8")
            words = ("-i", str(inventory), *words)
        extra.write_text(json.dumps({**variables, **own}), encoding="utf-8")
        return self._start(
            [self.python, "-m", "ansible", "playbook", f"natsops.jetstream.{verb}", "-e", f"@{extra}", *words]
        )

    def _start(self, command: list[str]) -> subprocess.Popen[str]:
        return subprocess.Popen(
            command,
            cwd=self.home,
            env=playbook_environment(self.home, **verbosity_settings(command) | self.environment),
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            start_new_session=True,
        )

    def finish(self, process: subprocess.Popen[str], timeout: float = 900.0) -> Ran:
        """Wait for its end; no password may be in what it printed or reported."""
        try:
            output, _none = process.communicate(timeout=timeout)
        except subprocess.TimeoutExpired:
            process.kill()
            raise
        assert not any(one in output for one in self.secrets), output
        if not process.returncode:
            # A person reads all of it.
            assert output.count("\nTASK [") <= MOST_TASKS, output
        newest = max(self.reports.glob("*.json"), key=lambda path: path.stat().st_mtime_ns, default=None)
        text = newest.read_text(encoding="utf-8") if newest else "{}"
        assert not any(one in text for one in self.secrets), text
        report = json.loads(text)
        if report.get("verb") == "assess":
            assert not CONFIRMED.search(text), text
        return Ran(process.returncode, output, report)

    def run(self, verb: str, *words: str, **own: Any) -> Ran:
        """Run a playbook to its end."""
        return self.finish(self.start(verb, *words, **own))

    def paste(self, command: str) -> Ran:
        """Run a command in a shell, exactly as a report prints it."""
        assert command.startswith(("ansible-playbook ", "ansible ")), command
        programs = shlex.quote(f"{self.home / 'bin'}:{Path(sys.executable).parent}")
        return self.finish(self._start(["bash", "-c", f"PATH={programs}:$PATH; {command}"]))

    def follow(self, command: str) -> Ran:
        """Paste a command. While that only plans, paste the command that the plan prints."""
        for _plan in range(4):
            ran = self.paste(command)
            if ran.code or command.startswith("ansible ") or ran.report["outcome"] != "planned":
                return ran
            command = next(one for one in ran.report["next"] if not one.startswith("#"))
        raise AssertionError(f"the plans lead to no action:\n{ran.output}")
