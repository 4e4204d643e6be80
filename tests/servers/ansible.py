# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Running the collection's modules as users do (ansible-playbook), or alone as a process, which is faster."""

from __future__ import annotations

import json
import os
import re
import subprocess
import sys
import tempfile
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from tools.checkout import link_collection

from . import warm

CHECKOUT = Path(__file__).resolve().parents[2]
COLLECTION = "natsops.jetstream"
# With it on Python's path, playbooks share what they pack, and modules what they compile: below $NATSOPS_KEPT.
KEPT = Path(__file__).with_name("kept")


def collections_path() -> Path:
    """A directory in which Ansible and Python find this checkout as ansible_collections.natsops.jetstream."""
    return link_collection()


_EACH_FILE = """
import runpy, sys
files, sys.argv[1:] = sys.argv[1:], []
for path in files:
    runpy.run_path(path, run_name="__main__")
"""


def _environment(extra: dict[str, str] | None = None) -> dict[str, str]:
    kept = {key: value for key, value in os.environ.items() if not key.startswith(("NATS_", "ANSIBLE_"))}
    return {**kept, "PYTHONPATH": f"{KEPT}{os.pathsep}{collections_path()}", **(extra or {})}


def verbosity_settings(arguments: Iterable[str]) -> dict[str, str]:
    """Make -vvv show the options of each task, as older versions of ansible-core do by default."""
    return {"ANSIBLE_INJECT_INVOCATION": "true"} if {"-vvv", "-vvvv"} & set(arguments) else {}


def playbook_environment(home: Path, **more: str) -> dict[str, str]:
    """The environment of an ansible-playbook that is kept apart from whatever is configured for this user."""
    kept = {key: value for key, value in os.environ.items() if not key.startswith(("NATS_", "ANSIBLE_", "PYTHON"))}
    environment = {
        **kept,
        "PYTHONPATH": str(KEPT),
        "PYTHONHASHSEED": os.environ.get("PYTHONHASHSEED", "random"),
        "HOME": str(home),
        "ANSIBLE_HOME": str(home / "ansible"),
        "ANSIBLE_REMOTE_TMP": str(home / "ansible" / "tmp"),
        "ANSIBLE_COLLECTIONS_PATH": str(collections_path()),
        "ANSIBLE_LOCALHOST_WARNING": "false",
        "ANSIBLE_INVENTORY_UNPARSED_WARNING": "false",
        "ANSIBLE_NOCOLOR": "true",
        **more,
    }
    # ansible-core binds a Unix socket below TMPDIR. Python 3.15 uses /tmp instead if the socket's path would be too
    # long, but underestimates it by four bytes. Ansible cannot start with these lengths, which `tmp_path` can have.
    if 76 <= len(environment.get("TMPDIR", "")) < 80:
        environment["TMPDIR"] += "/tmp"
        os.makedirs(environment["TMPDIR"], exist_ok=True)
    return environment


class ModuleProcess:
    """A module running as a process of its own; `wait` returns what it prints, as a dict."""

    def __init__(
        self, name: str, args: dict[str, Any], *, env: dict[str, str] | None = None, preexec: Any = None
    ) -> None:
        environment = _environment(env)
        with tempfile.TemporaryFile("w+", encoding="utf-8") as stdin:
            json.dump({"ANSIBLE_MODULE_ARGS": args}, stdin)
            stdin.seek(0)
            # The first run decides the environment of all forks, so a preloaded library gets its own interpreter.
            forked = None if preexec or "LD_PRELOAD" in (env or {}) else warm.start(name, stdin, environment)
            # As the forked process does, run the file in NATSOPS_PRELUDE first.
            prelude = (
                ["-P", "-c", _EACH_FILE, environment["NATSOPS_PRELUDE"]] if "NATSOPS_PRELUDE" in environment else []
            )
            self.process: subprocess.Popen[str] = forked or subprocess.Popen(
                [sys.executable, *prelude, str(CHECKOUT / "plugins" / "modules" / f"{name}.py")],
                stdin=stdin,
                stdout=subprocess.PIPE,
                stderr=subprocess.PIPE,
                text=True,
                env=environment,
                preexec_fn=preexec,
            )

    def wait(self, timeout: float = 120) -> dict[str, Any]:
        """The module's result; a process that was killed or printed no JSON raises AssertionError with its output."""
        try:
            out, err = self.process.communicate(timeout=timeout)
        except subprocess.TimeoutExpired:
            self.process.kill()
            out, err = self.process.communicate()
            raise AssertionError(f"the module did not end within {timeout} s: {out}\n{err}") from None
        try:
            result: dict[str, Any] = json.loads(out)
        except ValueError:
            raise AssertionError(f"exit {self.process.returncode}, no JSON: {out}\n{err}") from None
        # The staging directory of an object store is gone after the run, so only its own failures may name it.
        assert not re.search("natsops-place-[0-9a-f]{12}", out) or re.search("free space|Cannot (read|write)", out), out
        # Ansible's controller removes this list, and masks its values in what it displays.
        result.pop("_ansible_new_secrets", None)
        return result

    def kill(self) -> None:
        """SIGKILL, and wait for the end."""
        self.process.kill()
        self.process.communicate()


def run_module(
    name: str,
    args: dict[str, Any],
    *,
    check: bool = False,
    diff: bool = False,
    env: dict[str, str] | None = None,
    timeout: float = 120,
    preexec: Any = None,
) -> dict[str, Any]:
    """Run a module alone and return its result, failed or not; in check or diff mode as Ansible asks for them."""
    modes = {"_ansible_check_mode": check, "_ansible_diff": diff}
    return ModuleProcess(name, {**args, **modes}, env=env, preexec=preexec).wait(timeout)


@dataclass(frozen=True)
class Played:
    """A finished playbook: its exit code, everything it printed, and the registered result of each task in order."""

    code: int
    output: str
    results: list[dict[str, Any]]


def play(
    tasks: list[dict[str, Any]],
    *words: str,
    defaults: dict[str, Any] | None = None,
    env: dict[str, str] | None = None,
    timeout: float = 300,
) -> Played:
    """Run tasks (as in a playbook; a failing one does not end it) with ansible-playbook on localhost.

    `defaults` are module_defaults of the action group, `words` go on the command line (`--check`, `-vvvv`).
    """
    with tempfile.TemporaryDirectory() as directory:
        out = Path(directory) / "results.json"
        steps = [{**task, "register": f"result_{index}", "ignore_errors": True} for index, task in enumerate(tasks)]
        names = ", ".join(f"result_{index}" for index in range(len(tasks)))
        content = "{{ [" + names + "] | to_json }}"
        steps.append(
            {"ansible.builtin.copy": {"dest": str(out), "content": content}, "check_mode": False, "diff": False}
        )
        playbook = [
            {
                "hosts": "localhost",
                "connection": "local",
                "gather_facts": False,
                "vars": {"ansible_python_interpreter": sys.executable},
                "module_defaults": {f"group/{COLLECTION}.jetstream": defaults or {}},
                "tasks": steps,
            }
        ]
        path = Path(directory) / "play.yml"
        path.write_text(json.dumps(playbook))
        settings = {
            "ANSIBLE_COLLECTIONS_PATH": str(collections_path()),
            "ANSIBLE_LOCALHOST_WARNING": "false",
            "ANSIBLE_INVENTORY_UNPARSED_WARNING": "false",
            "ANSIBLE_NOCOLOR": "true",
            "ANSIBLE_HOME": f"{directory}/home",
            "ANSIBLE_REMOTE_TMP": f"{directory}/tmp",
            # By default, a job writes below HOME, and Ansible looks for it in the home of the user's account.
            "ANSIBLE_ASYNC_DIR": f"{directory}/async",
            **verbosity_settings(words),
            **(env or {}),
        }
        command = [str(Path(sys.executable).parent / "ansible-playbook"), "-i", "localhost,", str(path), *words]
        done = subprocess.run(
            command, capture_output=True, text=True, env=_environment(settings), timeout=timeout, check=False
        )
        if not out.exists():
            raise AssertionError(f"the playbook did not come to its end:\n{done.stdout}\n{done.stderr}")
        results = json.loads(out.read_text())
        return Played(done.returncode, done.stdout + done.stderr, results)
