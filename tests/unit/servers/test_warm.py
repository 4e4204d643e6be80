# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A module that is forked behaves as one with an interpreter of its own."""

from __future__ import annotations

import os
import signal
import socket
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from servers.ansible import ModuleProcess
from servers.warm import Child

INFO = "jetstream_backup_info"


@pytest.fixture
def waiting() -> Iterator[ModuleProcess]:
    """A module that waits for a server which never says anything."""
    with socket.create_server(("127.0.0.1", 0)) as silent:
        address = f"nats://127.0.0.1:{silent.getsockname()[1]}"
        process = ModuleProcess("jetstream_info", {"servers": [address], "connect_timeout": 60})
        connection, _address = silent.accept()
        with connection:
            yield process
            process.kill()


def both(args: dict[str, Any], **env: str) -> list[tuple[int, str, str]]:
    """Exit code, output and errors of a module, forked and with an interpreter of its own."""
    found = []
    for preexec in (None, os.getpid):
        process = ModuleProcess(INFO, args, env=env, preexec=preexec).process
        assert isinstance(process, Child) is (preexec is None)
        output, errors = process.communicate(timeout=60)
        found.append((process.returncode, output.split('"duration"')[0], errors))
    return found


def test_the_same_result(tmp_path: Path) -> None:
    for args, code in (({"path": str(tmp_path)}, 0), ({"path": str(tmp_path / "none")}, 1), ({}, 1)):
        forked, own = both(args)
        assert forked == own
        assert forked[0] == code


def test_its_environment_is_its_own(tmp_path: Path) -> None:
    (tmp_path / "backups").mkdir()
    forked, own = both({"path": "~/backups"}, HOME=str(tmp_path))
    assert forked == own
    assert forked[0] == 0, forked


def test_what_an_interpreter_reads_at_its_start(tmp_path: Path) -> None:
    # The first module of a test process sets the environment of all forks.
    ModuleProcess(INFO, {"path": str(tmp_path)}).wait()
    process = ModuleProcess(INFO, {"path": str(tmp_path)}, env={"PYTHONWARNINGS": "ignore"})
    assert not isinstance(process.process, Child)
    assert process.wait()["backups"] == []


def test_a_module_that_cannot_be_imported(tmp_path: Path) -> None:
    process = ModuleProcess("jetstream_nothing", {})
    assert not isinstance(process.process, Child)
    with pytest.raises(AssertionError, match="No such file"):
        process.wait()
    assert isinstance(ModuleProcess(INFO, {"path": str(tmp_path)}).process, Child)


def test_it_can_be_killed(waiting: ModuleProcess) -> None:
    assert waiting.process.poll() is None
    with pytest.raises(subprocess.TimeoutExpired):
        waiting.process.communicate(timeout=0.01)
    waiting.kill()
    assert waiting.process.returncode == -signal.SIGKILL


def test_signals_reach_it(waiting: ModuleProcess) -> None:
    waiting.process.send_signal(signal.SIGINT)
    assert waiting.wait()["error"] == "interrupted"
    assert waiting.process.returncode == 1


def test_none_outlives_a_killed_test_process(tmp_path: Path) -> None:
    """The process that forks ends when nobody can ask it any more."""
    code = (
        "import os, signal; from servers.ansible import run_module; from servers import warm;"
        f"run_module({INFO!r}, {{'path': {str(tmp_path)!r}}}); print('started', flush=True);"
        "os.kill(os.getpid(), signal.SIGKILL)"
    )
    # It ends only when nobody has its output any more.
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, timeout=60, check=False)
    assert (done.returncode, done.stdout) == (-signal.SIGKILL, "started\n"), done.stderr
