# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""promtool, which checks metrics and alert rules as a Prometheus server would."""

from __future__ import annotations

import shutil
import subprocess
import tempfile
from pathlib import Path

from servers.binaries import cache_dir, fetching, requested
from servers.packages import debian_archive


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
        with tempfile.TemporaryDirectory(dir=program.parent) as scratch:
            subprocess.run(["dpkg-deb", "-x", debian_archive("prometheus"), scratch], check=True, timeout=300)
            (Path(scratch) / "usr" / "bin" / "promtool").replace(program)
    return program


def check(*words: str, given: str = "") -> str:
    """Run promtool; return what it says. Raises AssertionError if it finds anything wrong."""
    done = subprocess.run(
        [str(promtool()), *words], input=given, capture_output=True, text=True, timeout=280, check=False
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout + done.stderr
