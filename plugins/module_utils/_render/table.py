# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Aligned tables for a terminal."""

from __future__ import annotations

import itertools
import re
import typing as t
import unicodedata

from .._base.text import shown

#: The table width where the output is no terminal: a log, the journal or a job of AWX.
WIDTH = 118
_GAP = 2
# A longer word overflows its cell, so that one odd name does not widen every row.
_WIDEST_WORD = 44
_NARROWEST_TEXT = 30
_PROGRAMS = r"ansible(?:-\w+)?|kubectl|helm|systemctl|journalctl|pip|nsc|nats-server(?= -)|nats(?! CLI)"
_QUOTED = r"""`[^`]*`|"[^"]*"|(?<!\w)'[^']*'"""
#: For each kind of column, what must stay on one line. A command reaches to the end of its sentence.
_UNBROKEN = {
    "label": re.compile(r".+"),
    "number": re.compile(r".+"),
    "names": re.compile(r"\S.*?(?:,(?= )|(?= and \d+ more$)|$)"),
    "text": re.compile(
        rf"\(?(?:{_PROGRAMS}) (?:(?<= )'[^']*'|.)*?(?:[.,](?= )|$)"
        rf"|(?:{_QUOTED}| [>@] |(?<=\d) (?=(?:[KMGT]iB|B|s|min|h|UTC)\b)|\S)+"
    ),
}


class Column(t.NamedTuple):
    """A `label` never wraps, a `number` is right-aligned, `names` wrap after commas, and `text` between words."""

    heading: str
    kind: t.Literal["label", "number", "names", "text"] = "label"


def table(columns: t.Sequence[Column], rows: t.Sequence[t.Sequence[str]], width: int = WIDTH) -> list[str]:
    """The headings and the rows as indented lines, without empty columns. Control characters are escaped.

    If the columns do not fit side by side, a last column of text moves below the others. Names, paths and commands
    are never broken, even if their line then exceeds `width`.
    """
    used = [at for at in range(len(columns)) if any(row[at].strip() for row in rows)]
    if not used:
        return []
    kept = [columns[at] for at in used]
    cells = [[[column.heading.upper()] for column in kept]]
    cells += [[_UNBROKEN[columns[at].kind].findall(shown(" ".join(row[at].split()))) for at in used] for row in rows]
    widths = _widths(kept, cells, width)
    stacked = _total(widths) > width and len(kept) > 1 and kept[-1].kind == "text"
    if stacked:
        kept.pop()
        widths = _widths(kept, cells, width)
    lines: list[str] = []
    for row in cells:
        for parts in itertools.zip_longest(*map(_wrapped, row, widths), fillvalue=""):
            lines += _aligned(kept, widths, parts)
        if stacked:
            lines += [" " * 2 * _GAP + line for line in _wrapped(row[-1], width - 2 * _GAP)]
    return lines


def paragraph(text: str, width: int = WIDTH) -> list[str]:
    """The text as indented lines. Those that continue it are indented further."""
    lines = _wrapped(_UNBROKEN["text"].findall(text), width - 2 * _GAP)
    return [" " * _GAP * (2 if at else 1) + line for at, line in enumerate(lines)]


def before_command(text: str) -> str:
    """The text up to the first command that users may paste, or all of it if there is none."""
    return re.split(rf"\b(?:{_PROGRAMS}) ", text, maxsplit=1)[0]


def display_width(text: str) -> int:
    """The terminal cells that a text takes: two for a wide character, none for a combining mark."""
    if text.isascii():
        return len(text)
    spacing = (one for one in text if unicodedata.category(one) not in ("Mn", "Me"))
    return sum(2 if unicodedata.east_asian_width(one) in ("W", "F") else 1 for one in spacing)


def _total(widths: t.Sequence[int]) -> int:
    return sum(widths) + _GAP * len(widths)


def _widths(columns: t.Sequence[Column], cells: list[list[list[str]]], width: int) -> list[int]:
    """Narrow the columns until the table fits, or none can shrink: lists of names first, then the widest text."""
    widths, least = [], []
    for at, column in enumerate(columns):
        sizes = [[display_width(word) for word in row[at]] for row in cells]
        if column.kind != "text":
            sizes = [[size for size in cell if size <= _WIDEST_WORD] for cell in sizes]
        widths.append(min(width, max(sum(cell) + len(cell) - 1 for cell in sizes)))
        least.append(_NARROWEST_TEXT if column.kind == "text" else max(itertools.chain(*sizes)))
    for _cell in range(_total(widths) - width):
        loose = [at for at in range(len(columns)) if widths[at] > least[at]]
        if loose:
            widths[max(loose, key=lambda at: (columns[at].kind == "names", widths[at]))] -= 1
    return widths


def _wrapped(words: t.Sequence[str], width: int) -> list[str]:
    lines: list[str] = []
    for word in words:
        if lines and display_width(f"{lines[-1]} {word}") <= width:
            lines[-1] += f" {word}"
        else:
            lines.append(word)
    return lines


def _aligned(columns: t.Sequence[Column], widths: t.Sequence[int], parts: t.Sequence[str]) -> list[str]:
    """One line of a row. After a cell that overflows, the remaining cells continue on the next line."""
    lines, end = [""], 0
    for column, width, part in zip(columns, widths, parts):
        end += _GAP + width
        if part:
            start = end - (display_width(part) if column.kind == "number" else width)
            if display_width(lines[-1]) + _GAP > start:
                lines.append("")
            lines[-1] += " " * (start - display_width(lines[-1])) + part
    return lines
