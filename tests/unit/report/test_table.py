# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Terminal tables: alignment, wrapping, and which rows of a large report are printed."""

from __future__ import annotations

from typing import Any

import pytest
from ansible.utils.display import Display
from ansible_collections.natsops.jetstream.plugins.module_utils._render.message import of_report
from ansible_collections.natsops.jetstream.plugins.module_utils._render.report import MAYBE, RESTORED
from ansible_collections.natsops.jetstream.plugins.module_utils._render.table import WIDTH, Column, table
from ansible_collections.natsops.jetstream.plugins.module_utils._render.terminal import MOST_ROWS, MOST_STEPS, terminal
from ansible_collections.natsops.jetstream.plugins.plugin_utils import terminal as screen
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.report import make_report

from tools.tables import printed_rows

COLUMNS = (Column("step"), Column("object", "names"), Column("messages", "number"), Column("detail", "text"))
TEXT = "The stream has no leader, because two of its three replicas are on servers that do not respond."


def report(**parts: Any) -> Any:
    return make_report({"verb": "restore", "started_at": "2026-11-22T10:15:00Z", **parts})


def test_numbers_are_right_aligned_and_text_wraps_in_its_column() -> None:
    assert table(COLUMNS, [("restore", "APP > A", "1,200", TEXT), ("hold", "B", "7", "")], 79) == [
        "  STEP     OBJECT   MESSAGES  DETAIL",
        "  restore  APP > A     1,200  The stream has no leader, because two of its",
        "                              three replicas are on servers that do not",
        "                              respond.",
        "  hold     B               7",
    ]


def test_empty_columns_and_tables_are_omitted() -> None:
    assert table(COLUMNS, [("hold", "", " ", "x")]) == ["  STEP  DETAIL", "  hold  x"]
    assert table(COLUMNS, []) == []


def test_wide_combining_and_control_characters_keep_the_alignment() -> None:
    assert table(COLUMNS, [("a", name, "", "x") for name in ("注文注文", "e\u0301", "\x1b[2J")])[1:] == [
        "  a     注文注文  x",
        "  a     e\u0301         x",
        "  a     \\x1b[2J   x",
    ]


def test_a_long_name_does_not_widen_other_rows() -> None:
    assert table(COLUMNS, [("a", "N" * 255, "", "x"), ("b", "B", "", "y")]) == [
        "  STEP  OBJECT  DETAIL",
        f"  a     {'N' * 255}",
        "                x",
        "  b     B       y",
    ]


def test_text_moves_below_the_row_on_a_narrow_terminal() -> None:
    assert table(COLUMNS, [("restore", "APP > A", "1", TEXT)], 55) == [
        "  STEP     OBJECT   MESSAGES",
        "    DETAIL",
        "  restore  APP > A         1",
        "    The stream has no leader, because two of its three",
        "    replicas are on servers that do not respond.",
    ]


@pytest.mark.parametrize("width", [50, 79, WIDTH, 160])
def test_every_width_is_respected_and_loses_nothing(width: int) -> None:
    row = {
        "step": "restore",
        "object": ", ".join(["APP > ORDERS"] * 6) + " and 3 more",
        "messages": "5",
        "detail": TEXT,
    }
    lines = table(COLUMNS, [list(row.values())] * 2, width)
    assert max(map(len, lines)) <= width
    assert printed_rows(["Plan:", *lines], "Plan") == [row, row]


@pytest.mark.parametrize(
    "unbroken",
    [
        "APP > ORDERS > billing",
        "APP > ORDERS @ 17",
        "/var/backups/nats-east/APP/20261122T101500Z/ORDERS",
        "'/srv/my backups/APP'",
        "1.2 GiB",
        "nats stream rm --force ORDERS",
        "kubectl -n nats describe pod nats-0 nats-1",
        "ansible-playbook natsops.jetstream.node_loss -e node_loss_server=n3",
    ],
)
def test_names_paths_and_commands_are_never_broken(unbroken: str) -> None:
    for width in range(20, 160):
        lines = table(COLUMNS, [("a", "A", "", f"{TEXT} Use {unbroken}. {TEXT}")], width)
        assert any(unbroken in line for line in lines), width


def test_certain_losses_come_before_possible_ones() -> None:
    reasons = [("A", RESTORED, None), ("B", MAYBE, 0), ("C", RESTORED, 1200), ("D", "no backup", None)]
    lost = [{"account": "APP", "stream": name, "reason": why, "messages": count} for name, why, count in reasons]
    rows = printed_rows(terminal(report(lost=lost)), "Lost data")
    assert [(row["status"], row["object"], row.get("messages")) for row in rows] == [
        ("LOST", "APP > C", "1,200"),
        ("LOST", "APP > D", None),
        ("POSSIBLY LOST", "APP > A", None),
        ("POSSIBLY LOST", "APP > B", None),
    ]


def test_many_losses_and_warnings_do_not_cut_the_plan() -> None:
    lost = [{"account": "APP", "stream": f"S{number}"} for number in range(10_000)]
    plan = [{"step": "restore", "object": f"S{number}"} for number in range(MOST_STEPS)]
    large = {**report(lost=lost, plan=plan), "warnings": ["Old."] * 100}
    lines = terminal(large)
    assert printed_rows(lines, "Plan") == plan
    assert len(printed_rows(lines, "Lost data")) == lines.count("warning: Old.") == MOST_ROWS
    assert "  ... and 9,980 more rows in the report (lost: 9,980)" in lines
    assert "warning: ... and 80 more in the report" in lines
    everything = terminal(large, unabridged=True)
    assert (len(printed_rows(everything, "Lost data")), everything.count("warning: Old.")) == (10_000, 100)


def test_a_huge_plan_shows_every_kind_of_step_in_order() -> None:
    steps = ["hold"] * 5000 + ["remove"] + ["restore"] * 5000
    lines = terminal(report(plan=[{"step": step, "object": "A"} for step in steps]))
    assert [row["step"] for row in printed_rows(lines, "Plan")] == ["hold"] * 30 + ["remove"] + ["restore"] * 29
    assert "  ... and 9,941 more rows in the report (hold: 4,970, restore: 4,971)" in lines


def test_a_late_failure_is_printed_first() -> None:
    results = [{"step": "x", "object": "A", "status": status} for status in ["warning", *["done"] * 100, "failed"]]
    lines = terminal(report(results=results))
    assert lines[0] == "Results:"
    assert printed_rows(lines, "Results")[0]["status"] == "FAILED"


def test_notifications_have_one_line_for_each_row() -> None:
    lost = [{"account": "APP", "stream": "A", "messages": 3, "reason": TEXT}]
    body = of_report(report(lost=lost, sentence="Restored A.")).body
    assert body.splitlines() == ["Restored A.", "Lost data:", f"- LOST | APP > A | messages: 3 | {TEXT}"]


@pytest.mark.parametrize(("watched", "columns", "width"), [(True, 79, 79), (True, 400, 160), (False, 79, WIDTH)])
def test_the_width_follows_the_terminal(
    monkeypatch: pytest.MonkeyPatch, watched: bool, columns: int, width: int
) -> None:
    monkeypatch.setattr(screen, "on_terminal", lambda: watched)
    monkeypatch.setattr(Display(), "columns", columns)
    assert screen.table_width() == width


def test_a_command_in_a_long_warning_is_not_cut():
    command = f"ansible-playbook natsops.jetstream.restore{' -e restore_exclude=A' * 40}"
    assert command in terminal(report(warnings=[f"{TEXT} Run: {command}"]))[0]


def test_no_part_of_an_overlong_command_is_printed():
    command = f"ansible-playbook natsops.jetstream.restore{' -e restore_exclude=A' * 400}"
    line = terminal(report(warnings=[f"APP > B is missing. Run: {command}"]))[0]
    assert "APP > B" in line
    assert "report" in line
    assert "ansible-playbook" not in line
    assert "restore_exclude" not in line
