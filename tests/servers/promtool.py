# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""promtool, which checks metrics and alert rules as a Prometheus server would."""

from __future__ import annotations

import shutil
import subprocess
import tempfile
from pathlib import Path

from servers.binaries import BinaryError, cache_dir, fetching, requested


def promtool() -> Path:
    """Return its path: from PATH, from the cache, or out of Debian's package, which is not installed."""
    requested.append("promtool")
    found = shutil.which("promtool")
    if found:
        return Path(found)
    program = cache_dir() / "bin" / "promtool"
    with fetching(program.parent / ".promtool.lock"):
        if program.is_file():
            return program
        if not (shutil.which("apt-get") and shutil.which("dpkg-deb")):
            raise BinaryError("MISSING PROGRAM: promtool is needed. It is a part of Prometheus: put it on PATH.")
        with tempfile.TemporaryDirectory(dir=program.parent) as scratch:
            # With lists of its own, apt-get needs no root.
            (Path(scratch) / "lists" / "partial").mkdir(parents=True)
            apt = ["apt-get", "-q", "-o", f"Dir::State::Lists={scratch}/lists", "-o", f"Dir::Cache={scratch}"]
            for words in (["update"], ["download", "prometheus"]):
                done = subprocess.run(
                    [*apt, *words], cwd=scratch, capture_output=True, text=True, timeout=600, check=False
                )
            packages = list(Path(scratch).glob("*.deb"))
            if not packages:
                raise BinaryError(
                    f"MISSING PROGRAM: promtool is needed, and apt-get cannot get it: {done.stderr[-500:]}"
                )
            subprocess.run(["dpkg-deb", "-x", str(packages[0]), scratch], check=True, timeout=300)
            (Path(scratch) / "usr" / "bin" / "promtool").replace(program)
    return program


def check(*words: str, given: str = "") -> str:
    """Run promtool; return what it says. Raises AssertionError if it finds anything wrong."""
    done = subprocess.run(
        [str(promtool()), *words], input=given, capture_output=True, text=True, timeout=280, check=False
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout + done.stderr
