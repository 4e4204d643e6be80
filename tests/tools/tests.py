# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run pytest with several workers: ``python -m tools.tests quick|unit|integration [pytest arguments]``."""

from __future__ import annotations

import subprocess
import sys
import time

from servers import BinaryError, nats_server
from tools import checkout

#: Integration tests mostly wait for servers, so there are more workers than a small machine has cores.
WORKERS = 4


def command(*words: str, workers: int = WORKERS) -> list[str]:
    """The tests of a file share their servers, so a file stays with one worker."""
    return [sys.executable, "-m", "pytest", f"-n{workers}", "--dist=loadfile", "--no-loadscope-reorder", *words]


def run(*words: str) -> int:
    """Run the tests, once: a test that fails now and then shows a race."""
    return subprocess.run(command(*words), cwd=checkout.ROOT, env=checkout.environment(), check=False).returncode


def main(kind: str, *words: str) -> int | str:
    if kind != "quick":
        named = any(word.startswith("tests/") for word in words)
        return run("-m", "not slow", "-n0" if named else f"tests/{kind}", *words)
    try:
        nats_server()
    except BinaryError as error:
        return str(error)
    started = time.monotonic()
    code = run("--tier=quick", "--durations=10", *words)
    print(f"make test took {(time.monotonic() - started) / 60:.1f} min; its budget is 8 min on 2 cores.")
    return code


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
