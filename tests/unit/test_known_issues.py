# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The manual lists exactly the defects that have a strict expected-failure test."""

import ast

from tools.checkout import ROOT

SOURCES = [path.read_text(encoding="utf-8") for path in ROOT.glob("tests/*/**/test_*.py")]


def test_each_known_issue_has_a_test_and_a_line():
    marks = [
        {one.arg: one.value for one in node.keywords}
        for source in SOURCES
        if "xfail" in source
        for node in ast.walk(ast.parse(source))
        if isinstance(node, ast.Call) and getattr(node.func, "attr", "") == "xfail"
    ]
    assert all(ast.literal_eval(mark["strict"]) and "raises" in mark for mark in marks)
    reasons = {ast.literal_eval(mark["reason"]) for mark in marks}
    section = (ROOT / "docs/limits.md").read_text(encoding="utf-8").partition("## Known issues")[2].partition("\n#")[0]
    lines = [" ".join(one.split()) for one in section.split("\n- ")[1:]]
    assert sorted(next(filter(line.startswith, reasons), line) for line in lines) == sorted(reasons)
