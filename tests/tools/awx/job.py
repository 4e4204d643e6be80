# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A job as the controller runs it: credentials injected into files and variables, the playbook by ansible-runner.

It follows AWX 24.6.1: `inject_credential` in models/credential, `RunJob` in tasks/jobs.py, and utils/safe_yaml.py.
"""

from __future__ import annotations

import dataclasses
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import yaml

from servers.ansible import KEPT
from tools import checkout
from tools.awx import answers, load, render, rules

Item = dict[str, Any]
# Seconds from the first signal to the second, where the pod of a job is deleted.
GRACE = 10.0
# The command line of ansible-runner cannot say that the files in env are not to be written again.
_RUNNER = """
import sys, ansible_runner
private, playbook = sys.argv[1:]
done = ansible_runner.run(private_data_dir=private, playbook=playbook, ident="job", suppress_env_files=True)
sys.exit(done.rc)
"""


class _Files:
    """The names of injected files, by their labels."""


class _Tower:
    filename: Any


def inject(kind: Item, inputs: Item, private: Path, *, tagged: bool = True) -> tuple[dict[str, str], list[Path]]:
    """Return the environment and the files of variables that a credential gives a job; its files are written, 0600.

    Without `tagged`, as controllers do that do not mark these variables as unsafe.
    """
    wrong = rules.credential(kind, inputs)
    if wrong:
        raise ValueError("; ".join(wrong))
    names: dict[str, Any] = {key: value for key, value in inputs.items() if isinstance(value, bool) or value}
    for field in kind["inputs"]["fields"]:
        if field.get("type") == "boolean":
            names.setdefault(field["id"], False)
        if field.get("format") == "ssh_private_key" and field["id"] in names:
            names[field["id"]] = names[field["id"]].rstrip("\n") + "\n"
    tower = _Tower()
    names["tower"] = tower
    injectors = kind["injectors"]
    files = injectors.get("file", {})
    # The database keeps the shorter names first.
    for label in sorted(files, key=lambda name: (len(name), name.encode())):
        path = _write(private / "env", render.leniently(files[label], names), 0o600)
        _single, _dot, name = label.partition(".")
        if name:
            tower.filename = getattr(tower, "filename", None) or _Files()
            setattr(tower.filename, name, str(path))
        else:
            tower.filename = str(path)
    env = {name: render.leniently(text, names) for name, text in injectors.get("env", {}).items()}
    extra = _rendered(injectors.get("extra_vars", {}), names)
    return env, [_write(private / "env", dumped(extra, {} if tagged else extra), 0o400)] if extra else []


def _rendered(node: Any, names: dict[str, Any]) -> Any:
    if isinstance(node, dict):
        return {render.leniently(key, names): _rendered(value, names) for key, value in node.items()}
    if isinstance(node, list):
        return [_rendered(value, names) for value in node]
    return render.leniently(node, names)


def _write(directory: Path, text: str, mode: int) -> Path:
    directory.mkdir(parents=True, exist_ok=True)
    handle, name = tempfile.mkstemp(dir=directory)
    with os.fdopen(handle, "w") as file:
        file.write(text)
    os.chmod(name, mode)
    return Path(name)


class _Tagging(yaml.SafeDumper):  # type: ignore[misc]
    """Every text is unsafe, also a key."""


_Tagging.add_representer(str, lambda dumper, text: dumper.represent_scalar("!unsafe", text))


def dumped(variables: Item, trusted: Item) -> str:
    """Return a file of variables. Only one that is exactly as in `trusted` can be a template."""
    dumpers = {
        name: yaml.SafeDumper if (name, value) in trusted.items() else _Tagging for name, value in variables.items()
    }
    return "".join(yaml.dump({name: variables[name]}, Dumper=dumper) for name, dumper in dumpers.items())


def _write_inventory(private: Path, more: Item) -> None:
    """The inventory of the content, as a program that prints it."""
    (inventory,), (host,) = (load.content()[kind] for kind in ("controller_inventories", "controller_hosts"))
    # The job's /tmp is that of its container.
    variables = json.loads(json.dumps(inventory["variables"]).replace('"/tmp/', f'"{private}/tmp/'))
    listed = {"all": {"hosts": [host["name"]], "vars": {**variables, **more}}}
    listed["_meta"] = {"hostvars": {host["name"]: host["variables"]}}
    program = private / "inventory" / "hosts"
    program.parent.mkdir(exist_ok=True)
    program.write_text(f"#!{sys.executable}\nprint({json.dumps(listed)!r})\n")
    program.chmod(0o700)


@dataclasses.dataclass(frozen=True)
class Ran:
    """A finished job: its status, its artifacts, everything it printed, and all that is left of it on the disk."""

    status: str
    code: int
    artifacts: Item
    output: str


class Job:
    """One job, in a process group of its own. Use `finish` or `cancel`, once."""

    def __init__(
        self,
        template: Item,
        credentials: list[tuple[Item, Item]],
        given: Item,
        private: Path,
        *,
        above: Item | None = None,
        inventory: Item | None = None,
        check: bool = False,
        tagged: bool = True,
    ) -> None:
        """`given` answers the survey; `above` are artifacts and a workflow's variables, which nothing checks."""
        extra = answers.launch(template, given)
        extra |= above or {}
        env = {"JOB_ID": "1", "ANSIBLE_RETRY_FILES_ENABLED": "False"}
        files: list[Path] = []
        for kind, inputs in credentials:
            more, variables = inject(kind, inputs, private, tagged=tagged)
            env |= more
            files += variables
        extra |= {f"{prefix}_job_id": 1 for prefix in ("awx", "tower")}
        # ansible-runner names this file after those of the credentials, so its variables win.
        (private / "env").mkdir(exist_ok=True)
        (private / "env" / "extravars").write_text(dumped(extra, template.get("extra_vars", {})))
        words = ["--check"] if check or template["job_type"] == "check" else []
        words += ["-u", "root", *(word for path in files for word in ("-e", f"@{path}"))]
        (private / "env" / "cmdline").write_text(" ".join(words))
        _write_inventory(private, inventory or {})
        shutil.copytree(checkout.ROOT / "playbooks", private / "project" / "playbooks")
        self._private = private
        self._out = private / "output.txt"
        runner = [sys.executable, "-c", _RUNNER, str(private)]
        surroundings = checkout.environment(home=private / "home", **env)
        surroundings |= {
            "ANSIBLE_COLLECTIONS_PATH": str(checkout.link_collection()),
            "ANSIBLE_HOME": str(private / "home"),
            "ANSIBLE_REMOTE_TMP": str(private / "home" / "tmp"),
            "PYTHONPATH": f"{KEPT}{os.pathsep}{surroundings['PYTHONPATH']}",
        }
        surroundings = {key: value for key, value in surroundings.items() if not key.startswith("NATS_")}
        with self._out.open("w") as out:
            self.process = subprocess.Popen(
                [*runner, template["playbook"]],
                stdout=out,
                stderr=subprocess.STDOUT,
                stdin=subprocess.DEVNULL,
                env=surroundings,
                cwd=private,
                start_new_session=True,
            )

    def finish(self, timeout: float = 300.0) -> Ran:
        """Wait for the end."""
        try:
            code = self.process.wait(timeout)
        except subprocess.TimeoutExpired:
            self.kill()
            raise AssertionError(f"the job did not end: {self._out.read_text()}") from None
        status = self._private / "artifacts" / "job" / "status"
        return Ran(
            status.read_text().strip() if status.is_file() else "", code, self._artifacts(), self._out.read_text()
        )

    def _artifacts(self) -> Item:
        """What set_stats left, from the event of the play's end, as the controller reads it."""
        found: Item = {}
        for path in sorted((self._private / "artifacts" / "job" / "job_events").glob("*.json")):
            try:
                event = json.loads(path.read_text())
            except ValueError:
                continue  # written half when the job was killed
            if event.get("event") == "playbook_on_stats":
                found = event["event_data"].get("artifact_data") or {}
        return found

    def processes(self) -> list[int]:
        """The processes that belong to the job, itself and those in sessions of their own included."""
        mark = str(self._private)
        found = []
        for entry in Path("/proc").iterdir():
            try:
                environ = (entry / "environ").read_bytes() if entry.name.isdigit() else b""
            except OSError:
                continue
            if f"ANSIBLE_HOME={mark}/home".encode() in environ:
                found.append(int(entry.name))
        return found

    def cancel(self, wait: float = GRACE) -> None:
        """As a container group cancels: SIGTERM to all, and after a while SIGKILL to what is left."""
        self._signal(signal.SIGTERM)
        end = time.monotonic() + wait
        while time.monotonic() < end and self.processes():
            self.process.poll()
            time.sleep(0.1)
        self.kill()

    def kill(self) -> None:
        """SIGKILL to all at once, as an execution node cancels."""
        while self.processes():
            self._signal(signal.SIGKILL)
            self.process.poll()
            time.sleep(0.05)
        self.process.wait(10)

    def _signal(self, number: int) -> None:
        for pid in self.processes():
            try:
                os.kill(pid, number)
            except ProcessLookupError:
                continue


Launch = Callable[..., Job]
