# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the unit or the integration tests in our surroundings: ``python -m tools.tests unit [pytest words]``.

``python -m tools.tests servers`` only obtains the servers that they need. It runs without the environment of the tools.
"""

from __future__ import annotations

import json
import os
import subprocess
import sys

from tools import checkout

# What the tests start, obtained beforehand: building a server takes longer than a test may.
SERVERS = {"unit": ("2.15.3",), "integration": ("2.15.3", "2.14.10", "2.12.15", "2.10.29", "cli")}


# pytest's exit code, and how many failures may be an accident.
SOME_FAILED = 1
AGAIN = 5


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
    """Run the tests. Run a few failed integration tests once more, alone, and say so.

    They start up to a dozen servers side by side. On a busy machine a test can fail because a server got no time. A
    fault in the code fails alone, too.
    """
    # Without what earlier runs left in pytest's list of failed tests.
    first = [*command(kind, *words), *([] if words else ["--cache-clear"])]
    code = subprocess.run(first, cwd=checkout.ROOT, env=checkout.environment(), check=False).returncode
    if kind != "integration" or words or code != SOME_FAILED:
        return code
    failed = json.loads((checkout.ROOT / ".cache/pytest/v/cache/lastfailed").read_text(encoding="utf-8"))
    if len(failed) > AGAIN:
        return code
    print(f"\nOnce more, alone: {', '.join(failed)}\n", flush=True)
    again = [*command(kind, "tests/integration"), "--last-failed"]
    code = subprocess.run(again, cwd=checkout.ROOT, env=checkout.environment(), check=False).returncode
    if not code:
        print(f"result: {len(failed)} passed only at the second try, alone: {', '.join(failed)}", flush=True)
    return code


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
