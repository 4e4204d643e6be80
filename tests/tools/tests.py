# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the unit or the integration tests in our surroundings: ``python -m tools.tests unit [pytest words]``.

``python -m tools.tests servers`` only obtains the servers that they need. It runs without the environment of the tools.
"""

from __future__ import annotations

import os
import subprocess
import sys

from tools import checkout

# What the tests start, obtained beforehand: building a server takes longer than a test may.
SERVERS = {"unit": ("2.15.3",), "integration": ("2.15.3", "2.14.10", "2.12.15", "2.10.29", "cli")}


def command(kind: str, *words: str) -> list[str]:
    """Return the pytest command for a kind of tests, or for those of them that `words` name by their paths."""
    named = any(word.startswith(f"tests/{kind}") for word in words)
    chosen = any(word.startswith("-m") for word in words)
    # Most of an integration test is waiting for servers, so that files run side by side.
    parallel = (
        ["-n", "3", "--dist", "loadfile", "--no-loadscope-reorder", "--durations", "30"]
        if kind == "integration" and not named
        else []
    )
    return [
        *(sys.executable, "-m", "pytest"),
        *parallel,
        *([] if named else [f"tests/{kind}"]),
        *([] if chosen else ["-m", "not slow"]),
        *words,
    ]


def servers(kind: str, *more: str) -> list[str]:
    """Return the command that obtains the servers of a kind of tests."""
    chosen = os.environ.get("NATSOPS_TEST_VERSION")
    wanted = dict.fromkeys([*SERVERS[kind], *more, *([chosen] if chosen else [])])
    return [sys.executable, "-m", "servers.binaries", *wanted]


def run(kind: str, *words: str) -> int:
    """Run the tests, once: a test that fails now and then shows a race."""
    return subprocess.run(command(kind, *words), cwd=checkout.ROOT, env=checkout.environment(), check=False).returncode


def main() -> int:
    """Run pytest, its output and exit code as they are."""
    kind, *words = sys.argv[1:]
    if kind == "servers":
        return subprocess.run(servers("integration"), cwd=checkout.ROOT, check=False).returncode
    checkout.link_collection()
    obtained = subprocess.run(servers(kind), cwd=checkout.ROOT, env=checkout.environment(), check=False)
    return obtained.returncode or run(kind, *words)


if __name__ == "__main__":
    sys.exit(main())
