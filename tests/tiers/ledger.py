# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A pytest plugin that lets an interrupted run continue: ``pytest -p tiers.ledger --ledger FILE``.

The file gets the outcome of each test. A later run leaves these tests out, and fails if one of them has failed.
"""

from __future__ import annotations

import json
from collections import Counter
from pathlib import Path

import pytest

from tools.load import wait_for_cpu


def pytest_addoption(parser):
    parser.addoption("--ledger", type=Path, help="record each outcome in this file, and skip the tests that it has")


def pytest_configure(config):
    if hasattr(config, "workerinput"):
        config.pluginmanager.register(Selection(config.workerinput["finished"]))
    else:
        ledger = Ledger(config.option.ledger)
        config.pluginmanager.register(ledger)
        config.pluginmanager.register(Selection(list(ledger.outcomes)))


class Selection:
    def __init__(self, finished):
        self._finished = set(finished)

    @pytest.hookimpl(optionalhook=True)
    def pytest_configure_node(self, node):
        """A worker that replaces a crashed one must collect the same tests, although the file has grown."""
        node.workerinput["finished"] = sorted(self._finished)

    @pytest.hookimpl(trylast=True)
    def pytest_collection_modifyitems(self, items):
        items[:] = [item for item in items if item.nodeid not in self._finished]

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_runtest_protocol(self):
        wait_for_cpu()  # before the test's timeout starts
        return (yield)


class Ledger:
    def __init__(self, path):
        path.touch()
        self._path, self._running = path, {}
        lines = map(json.loads, path.read_text(encoding="utf-8").splitlines())
        self.outcomes = {line["test"]: line["outcome"] for line in lines}

    def pytest_runtest_logreport(self, report):
        outcome, seconds = self._running.get(report.nodeid, ("passed", 0))
        if outcome != "failed" and not report.passed:
            outcome = "xfailed" if hasattr(report, "wasxfail") else report.outcome
        self._running[report.nodeid] = outcome, seconds + report.duration
        # A failure is recorded at once, so that no interruption can give its test a second try.
        if report.failed or report.when == "teardown":
            self.outcomes[report.nodeid] = outcome
            line = {"test": report.nodeid, "outcome": outcome, "seconds": round(seconds + report.duration, 2)}
            with self._path.open("a", encoding="utf-8") as file:
                print(json.dumps({**line, "why": report.longreprtext} if report.failed else line), file=file)

    def pytest_sessionfinish(self, session):
        if self.outcomes and session.exitstatus in (pytest.ExitCode.OK, pytest.ExitCode.NO_TESTS_COLLECTED):
            failed = "failed" in self.outcomes.values()
            session.exitstatus = pytest.ExitCode.TESTS_FAILED if failed else pytest.ExitCode.OK

    def pytest_unconfigure(self):
        for test in (test for test, outcome in self.outcomes.items() if outcome == "failed"):
            print(f"FAILED {test}")
        print("result:", ", ".join(f"{count} {name}" for name, count in Counter(self.outcomes.values()).most_common()))
