# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The full tier: ``python -m tools.full [--list] [--new] [PART …]``. A name may have wildcards, as in 'server-*'.

A run belongs to one state of the files, and has one seed. If it is interrupted, the same command continues it: pytest
and the chaos matrix after their last case, other parts from their start. What has failed stays failed. `--new` starts
another run, and NATSOPS_SEED chooses its seed.
"""

from __future__ import annotations

import argparse
import contextlib
import fnmatch
import hashlib
import json
import os
import random
import shlex
import shutil
import signal
import subprocess
import sys
import time
from collections import deque
from dataclasses import dataclass

from servers.binaries import LINES, PATCHES
from tools import checkout, load, steps, tests

#: Parts at once. With `load.wait_for_cpu`, they fill each other's waits, and the end of a part leaves no core idle.
LANES = 3
#: While these leave a core idle for a minute, further parts start, up to this multiple.
OVERBOOKING = 2
#: The most pytest workers of a part.
WORKERS = 10
#: The parts into which the seeds of a random test are divided.
SHARES = 4
# The other tests start no server, so the part `unit` runs them once for all versions.
WITH_SERVERS = ("tests/integration", "tests/unit/servers", "tests/unit/test_demo.py")
MEASURE = ("-p", "tiers.measure")
# The longest parts start first.
LONGEST = ("chaos-soak", "integration-runbooks", "chaos-matrix", "integration-restore", "integration-twin")


@dataclass(frozen=True)
class Part:
    """`servers`: built beforehand, because a compiler starves elections. `alone`: it runs after all earlier parts."""

    command: list[str]
    version: str = LINES[-1]
    servers: bool = False
    alone: bool = False


def parts(seed, directory):
    """The parts by name, in the order in which they start. `directory` is for their ledgers."""
    found = {}

    def pytest(name, *words, version=LINES[-1], workers=WORKERS):
        ledger = ("-p", "tiers.ledger", f"--ledger={directory / name}.jsonl")
        more = shlex.split(os.environ.get("PYTEST_ARGS", ""))
        found[name] = Part(tests.command(*ledger, *more, *words, workers=workers), version, servers=True)

    def make(name, *words, **options):
        found[name] = Part(["make", *(words or [name])], **options)

    def seeds(name, option, total, **options):
        """Several parts, so that an interruption loses little."""
        for number in range(SHARES):
            words = f"--first {int(seed) + number * total // SHARES} {option} {total // SHARES}"
            make(f"{name}-{number + 1}", name, f"{name.upper()}_ARGS={words}", **options)

    pytest("unit", *MEASURE, "tests/unit", workers=tests.WORKERS)
    for folder in sorted({path.parent for path in checkout.ROOT.glob("tests/integration/*/test_*.py")}):
        workers = min(len(list(folder.glob("test_*.py"))), WORKERS)
        pytest(f"integration-{folder.name}", *MEASURE, f"tests/integration/{folder.name}", workers=workers)
    for version in (*LINES[:-1], *PATCHES):
        pytest(f"server-{version}-quick", "--tier=quick", "-m", "not lines", *WITH_SERVERS, version=version, workers=4)
        pytest(f"server-{version}-lines", "-m", "lines", "tests/integration", version=version, workers=6)
    for name in ("units", "integration"):
        found[f"ansible-test-{name}"] = Part([sys.executable, "-m", "tools.ansible_test", name])
    for name in ("lint", "sanity", "build", "docs", "molecule", "demo", "mutants"):
        make(name)
    for name in ("cores", "network", "kubernetes"):
        make(name, f"test-{name}")
    seeds("twin", "--cases", 60, servers=True)
    seeds("lifetime", "--seeds", 20)
    seeds("incidents", "--seeds", 200)
    make("traffic", "lifetime", "LIFETIME_ARGS=--traffic")
    make("fuzz", "fuzz", f"FUZZ_ARGS=--seed {seed} --seconds inf")
    make("histories", "histories", f"HISTORIES_ARGS=--first {seed}")
    make("chaos-soak", "chaos", "CHAOS=soak", "CHAOS_ARGS=--seconds 3600")
    make("chaos-matrix", "chaos", f"CHAOS_ARGS=--seed {seed} --release --ledger {directory / 'chaos-matrix.jsonl'}")
    make("chaos-operations", "chaos", "CHAOS=operations", f"CHAOS_ARGS=--seed {seed}")
    make("chaos-sites", "chaos", "CHAOS=operations", f"CHAOS_ARGS=--seed {seed} --sites")
    make("chaos-answers", "chaos", "CHAOS=answers", f"CHAOS_ARGS=--seed {seed} --seconds 600")
    # Its counts of round trips depend on the load.
    make("bench-check", alone=True)
    found["coverage"] = Part([sys.executable, "-m", "tiers.records"], alone=True)
    return {name: found[name] for name in (*LONGEST, *found)}


def fingerprint():
    """Identifies the files and the arguments of a run."""
    digest = hashlib.sha256(f"{os.environ.get('PYTEST_ARGS')} {os.environ.get('NATSOPS_SEED')}".encode())
    for path in checkout.tracked_files():
        digest.update(bytes(path) + b"\0" + (checkout.ROOT / path).read_bytes())
    return digest.hexdigest()[:16]


class Run:
    """The state of a run: its seed, and the minutes and the exit code of each part. `directory` also has the logs."""

    def __init__(self, directory):
        (directory / "kept").mkdir(parents=True, exist_ok=True)
        self.directory, self._path = directory, directory / "run.json"
        seed = os.environ.get("NATSOPS_SEED") or str(random.randrange(1, 10**9))
        self._state = {"seed": seed, "minutes": 0, "parts": {}}
        with contextlib.suppress(FileNotFoundError):
            self._state = json.loads(self._path.read_text(encoding="utf-8"))
        self.seed = self._state["seed"]

    def _entry(self, name):
        return self._state["parts"].setdefault(name, {"minutes": 0, "code": None})

    def _log(self, name):
        return self.directory / f"{name}.log"

    def due(self, chosen):
        return {name: part for name, part in chosen.items() if self._entry(name)["code"] is None}

    def play(self, chosen, lanes=LANES):
        """Run the parts that have not ended yet."""
        waiting, running, idle = deque(self.due(chosen).items()), {}, False
        try:
            while waiting or running:
                most = min(len(running) + 1, OVERBOOKING * lanes) if idle else 0
                while waiting and len(running) < max(lanes, most):
                    if running and any(chosen[name].alone for name in (waiting[0][0], *running)):
                        break
                    name, part = waiting.popleft()
                    running[name] = self._start(name, part)
                idle = self._wait(running)
        finally:
            # Not SIGTERM: a test whose servers stop would be recorded as failed. Servers die with their parents.
            for process in running.values():
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(process.pid, signal.SIGKILL)
                process.wait()

    def _start(self, name, part):
        print(f"==> {name}", flush=True)
        settings = {"NATSOPS_SEED": self.seed, "NATSOPS_TEST_VERSION": part.version, load.VARIABLE: "1"}
        settings["NATSOPS_MEASURED"] = str(self.directory / "measured")
        if part.servers:
            settings["NATSOPS_KEPT"] = str(self.directory / "kept")  # or each part packs and compiles again
        with self._log(name).open("ab") as log:
            return subprocess.Popen(
                part.command,
                cwd=checkout.ROOT,
                env=checkout.environment(PYTHONUNBUFFERED="1", **settings),
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=subprocess.STDOUT,
                process_group=0,
            )

    def _wait(self, running):
        """Wait until a part ends, or return True after a minute with an idle core.

        The state is saved meanwhile, because this process can be killed.
        """
        before, earliest = len(running), time.monotonic() + 60
        while len(running) == before:
            if time.monotonic() > earliest and os.getloadavg()[0] < os.cpu_count():
                return True
            began = time.monotonic()
            time.sleep(0.5)
            minutes = (time.monotonic() - began) / 60
            self._state["minutes"] += minutes
            for name, process in list(running.items()):
                entry = self._entry(name)
                entry.update(minutes=entry["minutes"] + minutes, code=process.poll())
                if entry["code"] is not None:
                    del running[name]
                    if entry["code"]:
                        print(self._log(name).read_text(encoding="utf-8", errors="replace"))
                    print(self._row(name), flush=True)
            self._path.with_suffix(".new").write_text(json.dumps(self._state), encoding="utf-8")
            self._path.with_suffix(".new").replace(self._path)
        return False

    def _row(self, name):
        entry = self._entry(name)
        result = {None: "unfinished", 0: "passed"}.get(entry["code"], "FAILED")
        ended = entry["code"] is not None
        closing = steps.last_word(self._log(name).read_text(encoding="utf-8", errors="replace")) if ended else ""
        return f"| {name} | {result} | {entry['minutes']:.0f} | {closing} |"

    def report(self, chosen):
        """Print the table. Returns the exit code."""
        print("\n| part | result | minutes | |\n|---|---|---:|---|", *map(self._row, sorted(chosen)), sep="\n")
        bad = [name for name in chosen if self._entry(name)["code"] != 0]
        print(
            f"\nSeed {self.seed}. Parts overlap, and took {self._state['minutes']:.0f} minutes. Logs: {self.directory}"
        )
        print(f"result: {len(chosen) - len(bad)} of {len(chosen)} parts passed")
        return int(bool(bad))


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--list", action="store_true", help="print the names of the parts")
    parser.add_argument("--new", action="store_true", help="forget the earlier run of these files")
    parser.add_argument("patterns", nargs="*", default=["*"])
    options = parser.parse_args()
    names = list(parts("0", checkout.CACHE))
    if options.list:
        print(*names, sep="\n")
        return 0
    if unknown := [one for one in options.patterns if not fnmatch.filter(names, one)]:
        return f"There is no part {', '.join(unknown)}. The parts are: {', '.join(names)}."
    directory = checkout.CACHE / "full" / fingerprint()
    if options.new:
        shutil.rmtree(directory, ignore_errors=True)
    run = Run(directory)
    every = parts(run.seed, directory)
    # The coverage is that of the tests in these parts.
    patterns = [*options.patterns, *(("unit", "integration-*") if "coverage" in options.patterns else ())]
    chosen = {name: part for name, part in every.items() if any(fnmatch.fnmatch(name, one) for one in patterns)}
    print(f"NATSOPS_SEED={run.seed}", flush=True)
    versions = {part.version for part in run.due(chosen).values() if part.servers}
    if versions and steps.run(steps.tool("programs", "servers.binaries", "lines", "cli", *sorted(versions))).code:
        return 1
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.default_int_handler)
    with contextlib.suppress(KeyboardInterrupt):
        run.play(chosen)
    return run.report(chosen)


if __name__ == "__main__":
    sys.exit(main())
