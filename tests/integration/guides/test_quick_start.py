# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs the quick start of README.md exactly as it is printed, as somebody with an empty home."""

from __future__ import annotations

import os
import re
import shutil
import signal
import socket
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest

from guides.blocks import ROOT
from servers import nats_server
from servers.binaries import nats_cli
from tools import checkout, cores, pythons

ADDRESS = ("127.0.0.1", 4222)
CORE = cores.CORES["2.21"].version
PYTHON = "3.13"


def quick_start() -> str:
    """All commands under the heading, in order."""
    section = (ROOT / "README.md").read_text(encoding="utf-8").partition("## Quick start\n")[2].partition("\n## ")[0]
    parts = section.split("```sh\n")[1:]
    assert len(parts) == 3
    return "".join(part.partition("```")[0] for part in parts)


def programs(folder: Path) -> str:
    """A PATH with this Python, the two programs that README.md asks for, and the system's own. No Go."""
    found = pythons.find((PYTHON,), Path("/nonexistent"))
    assert found, f"Python {PYTHON} is needed, with its venv module, on PATH or one of pyenv's"
    folder.mkdir()
    for name, program in (("python3", found[PYTHON]), ("nats", nats_cli()), ("nats-server", nats_server())):
        (folder / name).symlink_to(program)
    path = f"{folder}{os.pathsep}/usr/bin{os.pathsep}/bin"
    assert not shutil.which("go", path=path), "this test shows that no Go is needed"
    return path


@pytest.fixture
def scratch() -> Iterator[str]:
    """A temporary directory with a short path."""
    with tempfile.TemporaryDirectory(prefix="q") as directory:
        yield directory


@pytest.mark.timeout(900)
def test_the_quick_start_works_as_printed(tmp_path: Path, scratch: str) -> None:
    with socket.socket() as probe:
        assert probe.connect_ex(ADDRESS), "port 4222 is taken: the quick start begins a server there"
    home = tmp_path / "home"
    home.mkdir()
    source = checkout.copy_collection(tmp_path / "checkout")
    (tmp_path / "constraints.txt").write_text(f"ansible-core=={CORE}\n", encoding="utf-8")
    # How pip reaches its index is a matter of the machine.
    environment = {name: value for name, value in os.environ.items() if name.startswith("PIP_")} | {
        "HOME": str(home),
        "PATH": programs(tmp_path / "bin"),
        "LC_ALL": "C.UTF-8",
        # The path of a socket has at most 107 bytes, and ansible-core makes one there.
        "TMPDIR": scratch,
        # Which ansible-core pip takes for `pip install ansible-core`.
        "PIP_CONSTRAINT": str(tmp_path / "constraints.txt"),
    }
    script = f"set -e\n{quick_start()}\nansible --version\npip list\n"
    with (tmp_path / "output").open("w+", encoding="utf-8") as output:
        process = subprocess.Popen(
            ["bash", "-c", script],
            cwd=source,
            env=environment,
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=subprocess.STDOUT,
            start_new_session=True,
        )
        try:
            code = process.wait(timeout=800)
            output.seek(0)
            printed = output.read()
            assert code == 0, printed[-6000:]
            assert f"core {CORE}" in printed
            assert f"python version = {PYTHON}" in printed
            assert not re.search(r"^(pytest|numba) ", printed, re.MULTILINE), "only what README.md installs is there"
            counted = subprocess.run(
                [str(nats_cli()), "--server", "nats://127.0.0.1:4222", "stream", "get", "ORDERS", "1000"],
                env=environment,
                capture_output=True,
                text=True,
                check=True,
            )
            assert "order 1000" in counted.stdout
        finally:
            os.killpg(process.pid, signal.SIGKILL)
