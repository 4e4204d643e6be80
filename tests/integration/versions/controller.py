# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs ansible-playbook from the environment of a chosen ansible-core."""

from __future__ import annotations

import json
import subprocess
from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from servers.ansible import Played, playbook_environment

Json = dict[str, Any]


def task(module: str, **args: Any) -> Json:
    return {f"natsops.jetstream.jetstream_{module}": args}


@dataclass
class Controller:
    """`home` gets all that a run writes, and `given` its playbooks and variables. `prefix` starts each command."""

    python: Path
    root: Path
    environment: dict[str, str] = field(default_factory=dict)
    prefix: Sequence[str] = ()

    def __post_init__(self) -> None:
        self.home, self.given = self.root / "home", self.root / "given"
        for directory in (self.home, self.given):
            directory.mkdir(exist_ok=True)

    def write(self, name: str, content: Any) -> str:
        """Write a file into `given`, as JSON unless it is text."""
        (self.given / name).write_text(content if isinstance(content, str) else json.dumps(content), encoding="utf-8")
        return str(self.given / name)

    def run(self, playbook: str, variables: Json, *words: str, **environment: str) -> tuple[int, str]:
        """Return the exit code and the output. `variables` are those of localhost in the inventory."""
        host = {"ansible_connection": "local", "ansible_python_interpreter": str(self.python), **variables}
        inventory = self.write("inventory.yml", {"all": {"hosts": {"localhost": host}}})
        settings = {"LC_ALL": "C.UTF-8", "ANSIBLE_ASYNC_DIR": str(self.home / "async"), **self.environment}
        done = subprocess.run(
            [*self.prefix, self.python, "-m", "ansible", "playbook", "-i", inventory, playbook, *words],
            cwd=self.home,
            env=playbook_environment(self.home, **{**settings, **environment}),
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=800,
            check=False,
        )
        return done.returncode, done.stdout

    def play(self, tasks: list[Json], variables: Json, *words: str, **environment: str) -> Played:
        """Run tasks, of which any may fail."""
        results = self.home / "results.json"
        steps = [{**one, "register": f"result_{index}", "ignore_errors": True} for index, one in enumerate(tasks)]
        content = "{{ [" + ", ".join(step["register"] for step in steps) + "] | to_json }}"
        steps.append({"ansible.builtin.copy": {"dest": str(results), "content": content}, "no_log": True})
        playbook = self.write("play.yml", [{"hosts": "localhost", "gather_facts": False, "tasks": steps}])
        code, output = self.run(playbook, variables, *words, **environment)
        assert code == 0, output
        return Played(code, output, json.loads(results.read_text(encoding="utf-8")))
