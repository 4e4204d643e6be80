# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The page about one run of ansible-playbook."""

from __future__ import annotations

import re
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._render.run_page import MOST, run_page
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.report import make_report

AT = "2026-11-22T10:00:00Z"


def task(name: str, status: str = "ok") -> dict[str, Any]:
    return {"host": "h", "task": name, "status": status, "seconds": 1.0, "message": "", "warnings": []}


def runbook(**parts: Any) -> dict[str, Any]:
    return {"host": "h", "report": make_report({"verb": "backup", "started_at": AT, **parts})}


def page(**parts: Any) -> str:
    run = {"playbook": "p", "started_at": AT, "duration": 1.0, "check_mode": False, "reports": [], "tasks": []}
    return run_page({**run, **parts})


@pytest.mark.parametrize(
    ("parts", "verdict"),
    [
        ({"tasks": [task("a"), task("b", "ignored")]}, '"verdict ">2 tasks ran without failures.'),
        ({"tasks": [task("a"), task("b", "unreachable")]}, '"verdict bad">1 of 2 tasks failed.'),
        ({"reports": [runbook(), runbook()]}, '"verdict ">2 runbooks succeeded.'),
        ({"reports": [runbook(), runbook(failure="No.")]}, '"verdict bad">1 of 2 runbooks failed or refused to run.'),
    ],
)
def test_the_verdict_is_the_worst_of_the_run(parts: dict[str, Any], verdict: str) -> None:
    assert verdict in page(**parts)


def test_a_long_run_keeps_its_failed_task() -> None:
    text = page(tasks=[*(task("early") for _number in range(MOST)), task("the last one", "failed")])
    assert (text.count("early"), "the last one" in text) == (MOST - 1, True)


def test_names_and_commands_are_text() -> None:
    text = page(reports=[runbook(next=["a <b>"], plan=[{"step": "move", "object": "<img>"}])])
    assert ("<pre>a &lt;b&gt;</pre>" in text, "&lt;img&gt;" in text, "<img>" in text) == (True, True, False)


def test_headings_of_numbers_stand_where_the_numbers_do() -> None:
    lost = [{"account": "APP", "stream": "A", "messages": 3}]
    tables = re.findall("<table>.*?</table>", page(reports=[runbook(lost=lost)], tasks=[task("a")]))
    for table, wanted in zip(tables, ([False, False, True], [False, False, False, True]), strict=True):
        for tag in ("th", "td"):
            assert ['"num"' in cell for cell in re.findall(rf"<{tag}\b[^>]*>", table)] == wanted
