# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A pytest plugin that records the cost and the coverage of each test: ``pytest -p tiers.measure``.

Both include the processes that the test starts: modules, playbooks and servers. Reads /proc, so it needs Linux.
"""

from __future__ import annotations

import contextlib
import json
import os
import tempfile
import time
from collections import defaultdict
from pathlib import Path

import coverage
import pytest

from servers import binaries
from tiers.plugin import RULES, other_programs
from tools import checkout

#: A run of the full tier has a directory of its own.
RECORDS = Path(os.environ.get("NATSOPS_MEASURED") or checkout.CACHE / "measured")
SETTINGS = str(checkout.ROOT / "pyproject.toml")


def cpu_seconds():
    """CPU time of this process and of all its descendants, running or ended."""
    children = defaultdict(list)
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError), open(f"/proc/{pid}/stat", "rb", buffering=0) as file:
            fields = file.read().rpartition(b")")[2].split()
            children[int(fields[1])].append((int(pid), sum(map(int, fields[11:15]))))

    def ticks(parent):
        return sum(own + ticks(pid) for pid, own in children[parent])

    return time.process_time() + sum(os.times()[2:4]) + ticks(os.getpid()) / os.sysconf("SC_CLK_TCK")


def add_arcs(arcs, data):
    with data._connect():  # or each call opens the database again
        for path in data.measured_files():
            arcs[f"plugins/{path.rpartition('/plugins/')[2]}"].update(data.arcs(path) or ())


class Recorder:
    """Appends one line of JSON for each test, so that an interrupted run keeps what it has measured."""

    def __init__(self):
        RECORDS.mkdir(parents=True, exist_ok=True)
        self.path = RECORDS / f"{time.time_ns()}.jsonl"
        self.passed = True
        self.fixture_programs = {}
        os.environ["NATSOPS_CHECKOUT"] = str(checkout.ROOT)
        self.coverage = coverage.Coverage(data_file=None, config_file=SETTINGS)
        self.coverage.start()

    def pytest_runtest_logreport(self, report):
        self.passed &= report.passed

    @pytest.hookimpl(wrapper=True)
    def pytest_fixture_setup(self, fixturedef):
        """Only the first test sets a shared fixture up, but all that use it need its programs."""
        before = len(binaries.requested)
        result = yield
        self.fixture_programs[fixturedef.argname] = list(binaries.requested)[before:]
        return result

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_protocol(self, item):
        if item.get_closest_marker("slow") and RULES.tier(item.nodeid, slow=True) != "quick":
            # No tier can choose it, and measuring would only make it slower.
            os.environ.pop("COVERAGE_PROCESS_START", None)
            self.coverage.stop()
            try:
                return (yield)
            finally:
                self.coverage.start()
        self.passed = True
        binaries.requested.clear()
        arcs = defaultdict(set)
        with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as children:
            # Some tests run a module as another user.
            os.chmod(children, 0o1777)
            os.environ.update(COVERAGE_PROCESS_START=SETTINGS, COVERAGE_FILE=f"{children}/data")
            cpu, wall = cpu_seconds(), time.monotonic()
            result = yield
            cpu, wall = cpu_seconds() - cpu, time.monotonic() - wall
            for path in Path(children).iterdir():
                # A process that was killed while it saved leaves a damaged file.
                with contextlib.suppress(coverage.CoverageException):
                    data = coverage.CoverageData(str(path))
                    data.read()
                    add_arcs(arcs, data)
        own = self.coverage.get_data()
        add_arcs(arcs, own)
        if own.measured_files():
            own.purge_files(own.measured_files())
        shared = [one for name in item.fixturenames for one in self.fixture_programs.get(name, ())]
        record = {
            "test": item.nodeid,
            "passed": self.passed,
            "cpu": max(cpu, 0),
            "wall": wall,
            "programs": other_programs([*binaries.requested, *shared]),
            "slow": bool(item.get_closest_marker("slow")),
            "arcs": {name: list(taken) for name, taken in arcs.items() if taken},
        }
        with self.path.open("a", encoding="utf-8") as file:
            file.write(json.dumps(record, separators=(",", ":")) + "\n")
        return result


def pytest_configure(config):
    config.pluginmanager.register(Recorder())
