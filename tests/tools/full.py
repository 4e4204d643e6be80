# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The full tier: ``python -m tools.full [--list] [PART …]``. A name may have wildcards, as in 'server-*'.

An interrupted or failed run resumes: parts that have passed with the same files are not run again. After a run in which
all its parts have passed, the next one starts anew. NATSOPS_SEED repeats the random cases of an earlier run.
"""

from __future__ import annotations

import fnmatch
import hashlib
import os
import random
import shlex
import sys
from pathlib import Path

from servers.binaries import LINES, PATCHES
from tools import checkout, steps, tests

# Built beforehand, because a compiler beside a cluster starves its elections.
PROGRAMS = steps.tool("programs", "servers.binaries", "lines", "cli")
# The other tests start no server, so the part `unit` runs them once for all versions.
WITH_SERVERS = ("tests/integration", "tests/unit/servers", "tests/unit/test_demo.py")


def parts(seed: str) -> dict[str, list[steps.Step]]:
    """The steps of each part, by its name."""

    def pytest(name: str, *words: str, version: str = LINES[-1]) -> steps.Step:
        more = shlex.split(os.environ.get("PYTEST_ARGS", ""))
        return steps.Step(
            name, tests.command(*words, *more), environment=checkout.environment(NATSOPS_TEST_VERSION=version)
        )

    found = {"unit": [PROGRAMS, pytest("unit", "tests/unit")]}
    for name in sorted({path.parent.name for path in checkout.ROOT.glob("tests/integration/*/test_*.py")}):
        found[f"integration-{name}"] = [PROGRAMS, pytest(f"integration-{name}", f"tests/integration/{name}")]
    for version in (*LINES, *PATCHES):
        found[f"server-{version}"] = [
            steps.tool("programs", "servers.binaries", "lines", "cli", version),
            pytest(f"{version} quick", "--tier=quick", "-m", "not lines", *WITH_SERVERS, version=version),
            pytest(f"{version} lines", "-m", "lines", "tests/integration", version=version),
        ]
    for name in ("units", "integration"):
        found[f"ansible-test-{name}"] = [steps.tool(f"ansible-test {name}", "tools.ansible_test", name)]
    targets = {
        **{name: [name] for name in ("lint", "sanity", "build", "docs", "molecule", "demo", "coverage", "mutants")},
        **{name: [f"test-{name}"] for name in ("cores", "network", "kubernetes")},
        "twin": ["twin", f"TWIN_ARGS=--first {seed}"],
        "lifetime": ["lifetime", f"LIFETIME_ARGS=--first {seed} --seeds 20"],
        "traffic": ["lifetime", "LIFETIME_ARGS=--traffic"],
        "incidents": ["incidents", f"INCIDENTS_ARGS=--first {seed} --seeds 200"],
        "fuzz": ["fuzz", f"FUZZ_ARGS=--seed {seed}"],
        "histories": ["histories", f"HISTORIES_ARGS=--first {seed}"],
        "chaos-soak": ["chaos", "CHAOS=soak"],
    }
    for game in ("matrix", "operations", "answers"):
        targets[f"chaos-{game}"] = ["chaos", f"CHAOS={game}", f"CHAOS_ARGS=--seed {seed}"]
    return found | {name: [steps.Step(name, ["make", *words])] for name, words in targets.items()}


def fingerprint() -> str:
    """Identifies the files and the arguments of a run."""
    digest = hashlib.sha256(f"{os.environ.get('PYTEST_ARGS')} {os.environ.get('NATSOPS_SEED')}".encode())
    for path in checkout.tracked_files():
        digest.update(bytes(path) + b"\0" + (checkout.ROOT / path).read_bytes())
    return digest.hexdigest()[:16]


def run(chosen: dict[str, list[steps.Step]], passed: Path) -> int:
    """Run the parts that have no file in the directory `passed`."""
    passed.mkdir(parents=True, exist_ok=True)
    outcomes = []
    for name, own in chosen.items():
        if (passed / name).exists():
            outcomes.append(steps.Outcome(name, 0, 0, "in an earlier run"))
            continue
        done = [steps.run(step) for step in own]
        code = int(any(one.code for one in done))
        outcomes.append(steps.Outcome(name, code, sum(one.duration for one in done), done[-1].closing))
        if not code:
            (passed / name).touch()
    code = steps.report("full", outcomes)
    for name in () if code else chosen:
        (passed / name).unlink()
    return code


def main(patterns: list[str]) -> int | str:
    passed = checkout.CACHE / "full" / fingerprint()
    seed = os.environ.setdefault("NATSOPS_SEED", str(random.randrange(1, 10**9)))
    os.environ["NATSOPS_TEST_VERSION"] = LINES[-1]
    every = parts(seed)
    if patterns == ["--list"]:
        print(*every, sep="\n")
        return 0
    if unknown := [one for one in patterns if not fnmatch.filter(every, one)]:
        return f"There is no part {', '.join(unknown)}. The parts are: {', '.join(every)}."
    print(f"NATSOPS_SEED={seed}")
    return run({name: every[name] for one in patterns or ["*"] for name in fnmatch.filter(every, one)}, passed)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
