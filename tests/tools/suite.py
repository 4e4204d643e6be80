# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What .ci/run adds to `make test`. Every step runs, whatever fails."""

from __future__ import annotations

import sys
import time
from concurrent.futures import ThreadPoolExecutor

from servers.binaries import LINES
from tools import checkout, steps, tests
from tools.steps import Step, tool

#: Built beforehand, because a compiler beside a cluster starves its elections.
CI_SERVERS = ("2.12.15", "2.14.11", LINES[-1])
#: A diskless host on S3, a directory and an off-site copy, until the recovery window has begun to move.
LIFETIME = ("--seed", "3", "15", "22", "--days", "10")
#: Purges and a merge in an aged bucket, a recreated bucket and its prune, an unloadable stream, and a cluster.
INCIDENTS = ("--seed", "312", "235", "288", "25")


def main() -> int:
    checkout.link_collection()
    started = time.monotonic()
    with ThreadPoolExecutor() as pool:
        static = [pool.submit(_when_idle, name) for name in ("sanity", "lint")]
        outcomes = [*_tests(), *(one.result() for one in static)]
    return steps.report("ci", outcomes, time.monotonic() - started)


def _when_idle(name: str) -> steps.Outcome:
    """Run a static check with the CPU time that the tests leave while they wait for servers."""
    return steps.run(Step(name, ["nice", "-n", "19", sys.executable, "-m", f"tools.{name}", "--fast"]), quiet=True)


def _tests() -> list[steps.Outcome]:
    newest = checkout.environment(NATSOPS_TEST_VERSION=LINES[-1])
    return [
        *steps.run_side_by_side(
            [tool("programs", "servers.binaries", *CI_SERVERS, "cli")],
            [
                tool("tarball", "tools.build"),
                tool("ansible-test units", "tools.ansible_test", "units", "tests/unit/nats/test_pages.py"),
                tool("ansible-test integration", "tools.ansible_test", "integration", "jetstream_stream_backup"),
            ],
        ),
        steps.run(Step("tests", tests.command("--tier=ci", "--durations=10"), environment=newest)),
        steps.run(Step("lifetime", [sys.executable, "-m", "lifetime", *LIFETIME], environment=newest)),
        *steps.run_side_by_side(
            [tool("molecule", "tools.molecule", "default")],
            [Step("incidents", [sys.executable, "-m", "incidents", *INCIDENTS], environment=newest)],
        ),
    ]


if __name__ == "__main__":
    sys.exit(main())
