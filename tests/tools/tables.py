# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Parses the tables that runbooks print."""

from __future__ import annotations

import itertools
import re
from collections.abc import Iterable

_CELL = re.compile(r"\S+(?: \S+)*")
_RIGHT_ALIGNED = ("messages", "time")


def printed_rows(output: str | Iterable[str], title: str) -> list[dict[str, str]]:
    """The rows of all tables with this title, by lowercase heading.

    Wrapped cells are joined, and empty cells are left out. Raises KeyError for a cell that is not aligned with a
    heading. Wide characters and host prefixes are not supported.
    """
    lines = output.splitlines() if isinstance(output, str) else list(output)
    return [row for at, line in enumerate(lines) if line == f"{title}:" for row in _rows(lines[at + 1 :])]


def _rows(lines: list[str]) -> list[dict[str, str]]:
    columns: dict[tuple[str, int], str] = {}
    rows: list[dict[str, str]] = []
    for line in itertools.takewhile(re.compile(r"  (?!\.\.\. and )").match, lines):
        if columns and line[2] != " ":
            rows.append({})
        for cell in _CELL.finditer(line):
            left, right = ("left", cell.start()), ("right", cell.end())
            if rows:
                name = columns.get(left) or columns[right]
                rows[-1][name] = f"{rows[-1].get(name, '')} {cell[0]}".lstrip()
            else:
                columns[right if cell[0].lower() in _RIGHT_ALIGNED else left] = cell[0].lower()
    return rows
