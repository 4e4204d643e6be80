# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Live progress as people see it: on a terminal, over SSH, with several hosts, as another user, and in the background.

Each module waits for a lock that the test holds. So the test decides how long the module takes.
"""

from __future__ import annotations

import asyncio
import json
import os
import pty
import select
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.options import make_options
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.locks import KeyValueLock, LockOptions

from servers import Options
from servers.ansible import playbook_environment, run_module
from servers.samples import make_streams
from servers.server import Server
from servers.sshd import Sshd

WAITING = "Waiting for lock backup, held by the test"
PATIENCE = 120.0


@pytest.fixture(scope="module")
def stocked(server_version: str) -> Iterator[Server]:
    """A server with one stream."""
    with Server(Options(version=server_version)) as running:
        make_streams(running, ["PLAIN"])
        yield running


@pytest.fixture
def release(stocked: Server) -> Iterator[Callable[[], None]]:
    """Hold the lock of the backups until this is called."""
    held, free = threading.Event(), threading.Event()
    options = make_options(stocked.connection())

    async def hold() -> None:
        held.set()
        await asyncio.get_running_loop().run_in_executor(None, free.wait)

    lock = KeyValueLock(options, LockOptions("natsops-locks", "backup", 60.0, 0.0, "the test"))
    thread = threading.Thread(target=lambda: asyncio.run(lock.guard(hold)))
    thread.start()
    assert held.wait(PATIENCE)
    yield free.set
    free.set()
    thread.join(PATIENCE)


def playbook(directory: Path, server: Server, hosts: dict[str, dict[str, Any]], **keywords: Any) -> list[str]:
    """Write a playbook that backs the account up on each host; return the command that plays it."""
    backup = {**server.connection(), "path": str(directory / "{{ inventory_hostname }}"), "lock": "kv", "lock_wait": 60}
    task = {"natsops.jetstream.jetstream_account_backup": {**backup, **keywords.pop("module", {})}, **keywords}
    (directory / "play.json").write_text(json.dumps([{"hosts": "all", "gather_facts": False, "tasks": [task]}]))
    variables = {"ansible_python_interpreter": sys.executable}
    inventory = {"all": {"vars": variables, "hosts": hosts}}
    (directory / "hosts.json").write_text(json.dumps(inventory))
    program = str(Path(sys.executable).parent / "ansible-playbook")
    return [program, "-i", str(directory / "hosts.json"), str(directory / "play.json")]


# A shared connection has a socket, whose path would be too long below a test's directory.
SETTINGS = {
    "ANSIBLE_BECOME_ALLOW_SAME_USER": "true",
    "ANSIBLE_SSH_ARGS": "-o ControlMaster=no",
    "PYTHONUNBUFFERED": "1",
}


class Run:
    """A running command. `terminal`: it has a terminal of 80 columns, as a person has."""

    def __init__(self, command: list[str], home: Path, *, terminal: bool = False, **environment: str) -> None:
        settings = playbook_environment(home, **environment)
        settings.pop("CI", None)
        if terminal:
            settings = {key: value for key, value in settings.items() if not key.endswith(("NO_COLOR", "NOCOLOR"))}
            settings.update(TERM="xterm", COLUMNS="80")
        self._reader, writer = pty.openpty() if terminal else os.pipe()
        self.process = subprocess.Popen(
            command, stdin=writer if terminal else subprocess.DEVNULL, stdout=writer, stderr=writer, env=settings
        )
        os.close(writer)
        self.output = ""

    def until(self, done: Callable[[str], bool]) -> str:
        """Read until the output is as wanted, or the process has ended."""
        end = time.monotonic() + PATIENCE
        while not done(self.output):
            assert time.monotonic() < end, self.output
            if select.select([self._reader], [], [], 1.0)[0]:
                try:
                    data = os.read(self._reader, 65536)
                except OSError:  # a terminal whose process has ended
                    break
                if not data:
                    break
                self.output += data.decode(errors="replace")
        return self.output

    def end(self) -> str:
        """Read to the end, which has to be a success."""
        self.until(lambda _output: False)
        os.close(self._reader)
        assert self.process.wait(PATIENCE) == 0, self.output
        return self.output


def test_a_runbook_shows_its_progress_in_a_pipe_at_once(
    stocked: Server, release: Callable[[], None], tmp_path: Path
) -> None:
    variables = {"backup_path": str(tmp_path / "backups"), "backup_lock": "kv", "backup_lock_wait": 60}
    given = json.dumps({**variables, "jetstream_accounts": [{"name": "APP", **stocked.connection()}]})
    command = [sys.executable, "-m", "ansible", "playbook", "natsops.jetstream.backup", "-e", given]
    run = Run(command, tmp_path, NATS_URL=stocked.url, ANSIBLE_DISPLAY_OK_HOSTS="false")
    run.until(lambda output: WAITING in output)
    release()
    assert "backup: done" in run.end()


def read_if_there(path: Path) -> str:
    """Return the text of a file that another test may delete now."""
    try:
        return path.read_text(encoding="utf-8")
    except (FileNotFoundError, PermissionError):  # That of another user's run.
        return ""


def test_one_line_is_redrawn_on_a_terminal_and_cleared(
    stocked: Server, release: Callable[[], None], tmp_path: Path
) -> None:
    command = playbook(tmp_path, stocked, {"localhost": {"ansible_connection": "local"}})
    run = Run(command, tmp_path, terminal=True)
    run.until(lambda output: output.count(f"\r\x1b[K{WAITING} (") >= 2)
    release()
    output = run.end()
    last = output.rpartition(WAITING)[2]
    assert last.index("\r\x1b[K") < last.index("changed: [localhost]")
    assert (tmp_path / "localhost" / "PLAIN" / "manifest.json").is_file()


def test_an_interrupted_playbook_ends_at_once(stocked: Server, release: Callable[[], None], tmp_path: Path) -> None:
    del release
    run = Run(playbook(tmp_path, stocked, {"localhost": {"ansible_connection": "local"}}), tmp_path, terminal=True)
    run.until(lambda output: f"{WAITING} (" in output)
    run.process.send_signal(signal.SIGINT)
    run.until(lambda _output: False)
    assert run.process.wait(PATIENCE) == 99, run.output
    assert "User interrupted execution" in run.output


def test_lines_of_several_hosts_over_ssh_as_another_user_have_their_names(
    stocked: Server, release: Callable[[], None], tmp_path: Path
) -> None:
    earlier = set(Path("/tmp").glob(".natsops-progress-*"))
    with Sshd(tmp_path) as sshd:
        # Only root becomes another user without a password.
        become = {"ansible_become": True, "ansible_become_method": "ansible.builtin.su"} if os.geteuid() == 0 else {}
        hosts = {"n1": sshd.variables, "n2": {**sshd.variables, **become}}
        command = [*playbook(tmp_path, stocked, hosts), "--forks", "10"]
        # Otherwise Ansible keeps what it writes into a pipe until much has come together.
        run = Run(command, tmp_path, terminal=False, **SETTINGS)
        run.until(lambda output: all(f"{name}: {WAITING}" in output for name in hosts))
        release()
        output = run.end()
    assert all(f"changed: [{name}]" in output for name in hosts)
    assert "\x1b" not in output
    left = set(Path("/tmp").glob(".natsops-progress-*")) - earlier
    assert not [path for path in left if WAITING in read_if_there(path)]


def test_a_task_in_the_background_writes_its_file(stocked: Server, release: Callable[[], None], tmp_path: Path) -> None:
    path = tmp_path / "progress"
    hosts = {"localhost": {"ansible_connection": "local"}}
    command = playbook(tmp_path, stocked, hosts, module={"progress_file": str(path)}, **{"async": 60, "poll": 1})
    run = Run(command, tmp_path, ANSIBLE_ASYNC_DIR=str(tmp_path / "jobs"))
    end = time.monotonic() + PATIENCE
    while not path.is_file() or WAITING not in path.read_text(encoding="utf-8"):
        assert time.monotonic() < end
        time.sleep(0.1)
    release()
    assert WAITING not in run.end()
    lines = [json.loads(line) for line in path.read_text(encoding="utf-8").splitlines()]
    assert lines[-1]["streams"] == [1, 1]


def test_check_mode_writes_its_progress(stocked: Server, tmp_path: Path) -> None:
    path = tmp_path / "progress"
    own = {**stocked.connection(), "path": str(tmp_path / "APP"), "streams": ["PLAIN"], "progress_file": str(path)}
    assert run_module("jetstream_account_backup", own, check=True)["changed"]
    assert json.loads(path.read_text(encoding="utf-8").splitlines()[-1])["streams"] == [1, 1]
