# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs the installation and the first backup of README.md as they are printed, as somebody with an empty home."""

from __future__ import annotations

import os
import re
import shlex
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest

from guides.blocks import ROOT
from servers import nats_server
from servers.ansible import playbook_environment
from servers.binaries import nats_cli
from servers.process import free_ports
from tools import checkout, cores, pythons

CORE = cores.CORES[cores.OLDEST_AND_NEWEST[1]]
GIT = "https://git.example.net/ops/jetstream.git"
WAYS = 3
SENTENCE = r"(?:backup|restore): .*"


def scripts(heading: str) -> list[str]:
    """The blocks of commands under a heading, in order."""
    section = (ROOT / "README.md").read_text(encoding="utf-8").partition(f"## {heading}\n")[2].partition("\n## ")[0]
    return [part.partition("```")[0] for part in section.split("```sh\n")[1:]]


def installation(repository: Path) -> str:
    """Each way of installing from nothing. The files that it brought are then listed in `~/way-N`."""
    libraries, every = scripts("Installation")
    ways = re.split(r"^# From .*\n", every.replace(GIT, repository.as_uri()), flags=re.MULTILINE)[1:]
    assert len(ways) == WAYS
    listed = "cd ~/.ansible/collections/ansible_collections/natsops/jetstream && find . -type f | sort"
    return libraries + "".join(
        f"rm -rf ~/.ansible/collections\n{way}({listed}) > ~/way-{number}\n" for number, way in enumerate(ways)
    )


def committed(source: Path) -> Path:
    """Make a git repository of the directory."""
    git = ["git", "-C", str(source), "-c", "user.name=test", "-c", "user.email=test@example.net"]
    for words in (["init", "-q"], ["add", "-A"], ["commit", "-q", "--no-gpg-sign", "-m", "All"]):
        subprocess.run([*git, *words], check=True)
    return source


def programs(folder: Path, port: int, python: Path) -> str:
    """A PATH with this Python, the two programs that README.md asks for, and the system's own."""
    folder.mkdir()
    for name, program in (("python3", python), ("nats", nats_cli())):
        (folder / name).symlink_to(program)
    # The default port may belong to a real server.
    server = folder / "nats-server"
    server.write_text(f'#!/bin/sh\nexec {shlex.quote(str(nats_server()))} --port {port} "$@"\n', encoding="utf-8")
    server.chmod(0o755)
    return f"{folder}{os.pathsep}/usr/bin{os.pathsep}/bin"


@pytest.fixture
def scratch() -> Iterator[str]:
    """A temporary directory with a short path."""
    with tempfile.TemporaryDirectory(prefix="q") as directory:
        yield directory


def test_the_first_backup_is_short(tmp_path: Path, scratch: str) -> None:
    """Both streams count, with the two lines of ansible-core 2.22.1's own warning about DSA."""
    (port,) = free_ports(1)
    start, settings, runs = scripts("A first backup")
    # The test's own settings would hide two warnings.
    environment = {name: one for name, one in playbook_environment(tmp_path).items() if not name.endswith("_WARNING")}
    environment["PATH"] = (
        f"{Path(sys.executable).parent}{os.pathsep}{programs(tmp_path / 'bin', port, Path(sys.executable))}"
    )
    environment |= {"NATS_URL": f"nats://127.0.0.1:{port}", "XDG_CONFIG_HOME": str(tmp_path), "TMPDIR": scratch}
    first, claimed = runs.splitlines()[:2]
    script = f"set -e\ntrap 'kill $!' EXIT\n{start}{settings}{first} > printed 2>&1"
    subprocess.run(["bash", "-c", script], cwd=tmp_path, env=environment, stdin=subprocess.DEVNULL, check=True)
    lines = (tmp_path / "printed").read_text(encoding="utf-8").splitlines()
    assert claimed.removeprefix("# ") in lines
    assert sum(bool(one) for one in lines) <= 15, lines
    # Ansible puts an empty line before each heading, and after the recap.
    assert lines.count("") <= 7, lines


@pytest.mark.timeout(900)
def test_the_quick_start_works_as_printed(tmp_path: Path, scratch: str) -> None:
    printed = quick_start(tmp_path, scratch, CORE.pythons[0], f"ansible-core=={CORE.version}\n")
    assert f"core {CORE.version}" in printed


def quick_start(tmp_path: Path, scratch: str, python: str, constraints: str) -> str:
    """Run and check the commands. Return their output, which ends with the versions that pip installed."""
    (port,) = free_ports(1)
    home = tmp_path / "home"
    home.mkdir()
    source = committed(checkout.copy_collection(tmp_path / "checkout"))
    (tmp_path / "constraints.txt").write_text(constraints, encoding="utf-8")
    # How pip reaches its index is a matter of the machine.
    environment = {name: value for name, value in os.environ.items() if name.startswith("PIP_")} | {
        "HOME": str(home),
        "PATH": programs(tmp_path / "bin", port, pythons.obtain(python)),
        "NATS_URL": f"nats://127.0.0.1:{port}",
        "NATSOPS_SAFETY_PATH": str(tmp_path / "safety"),
        "LC_ALL": "C.UTF-8",
        # The path of a socket has at most 107 bytes, and ansible-core makes one there.
        "TMPDIR": scratch,
        # Which ansible-core pip takes for `pip install ansible-core`.
        "PIP_CONSTRAINT": str(tmp_path / "constraints.txt"),
    }
    backup = "".join(scripts("A first backup"))
    docs = re.findall(r"`(ansible-doc [^`]*)`", (ROOT / "README.md").read_text(encoding="utf-8"))
    script = "\n".join(["set -e", installation(source), backup, *docs, "ansible --version", "pip list"])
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
            claimed = re.findall(f"^# ({SENTENCE})$", backup, re.MULTILINE)
            assert len(claimed) == backup.count("ansible-playbook")
            assert re.findall(f"^{SENTENCE}$", printed, re.MULTILINE) == claimed
            (files,) = {(home / f"way-{number}").read_text(encoding="utf-8") for number in range(WAYS)}
            assert "./playbooks/backup.yml" in files.splitlines()
            assert all(f"natsops.jetstream.{path.stem}" in printed for path in ROOT.glob("plugins/modules/jet*.py"))
            assert "[DEPRECATION WARNING]" not in printed
            assert f"python version = {python}" in printed
            assert not re.search(r"^(pytest|numba) ", printed, re.MULTILINE), "only what README.md installs is there"
            counted = subprocess.run(
                [str(nats_cli()), "stream", "get", "ORDERS", "1000"],
                env=environment,
                capture_output=True,
                text=True,
                check=True,
            )
            assert "order 1000" in counted.stdout
        finally:
            os.killpg(process.pid, signal.SIGKILL)
    return printed
