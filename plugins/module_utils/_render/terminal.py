# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The excerpt of a report: tables for a terminal, and lists for a notification."""

from __future__ import annotations

import collections
import typing as t

from .._base import text
from .._base.text import shown
from .report import DETAILS, NO_OBJECT, TABLES, Json, about_names, as_text, detail_rows, only_perhaps
from .table import WIDTH, Column, before_command, paragraph, table

#: The most rows of a table on a terminal, and the most warnings or facts. A plan has a limit of its own.
MOST_ROWS = 20
MOST_STEPS = 60
_LONGEST_TEXT = 720
_MOST_COMMANDS = 12
_LONGEST_COMMAND = 4000
_OMITTED_COMMAND = "(this command is too long for a terminal; copy it from the report)"
#: The statuses of results that are findings.
_FINDINGS = ("critical", "warning")
_BAD = ("failed", "lost", "missing", "refused", "different", "invalid")
_OBJECT, _REASON, _DETAIL = Column("object", "names"), Column("reason", "text"), Column("detail", "text")


class Cause(t.NamedTuple):
    """Findings with one cause. `code`: that of the finding which names it. `lines`: what was seen, and its effects."""

    severity: str
    code: str
    title: str
    lines: t.Sequence[str]
    remedy: str


class _Row(t.NamedTuple):
    """`kind`: what the row counts as if it is omitted. `severe` rows come first."""

    cells: tuple[str, ...]
    kind: str
    severe: bool = False


class _Section(t.NamedTuple):
    title: str
    columns: tuple[Column, ...]
    rows: list[_Row]
    most: int = MOST_ROWS


def terminal(
    report: t.Mapping[str, t.Any], place: str = "", *, unabridged: bool = False, width: int = WIDTH
) -> list[str]:
    """Tables with the worst first, then warnings and commands, and the summary last. `place`: where the report is.

    A report with `causes` shows them instead of its tables, or after them if `unabridged`.
    """
    lines: list[str] = []
    causes = [Cause(*one) for one in report.get("causes") or ()]
    for section in _sections(report) if unabridged or not causes else ():
        rows, omitted = _selected(section.rows, None if unabridged else section.most)
        lines += [f"{section.title}:", *table(section.columns, rows, width), *omitted, ""]
    for cause in causes:
        severity = "CRITICAL" if cause.severity == "critical" else "WARNING"
        parts = [*cause.lines, *([f"Remedy: {cause.remedy}"] if cause.remedy else ())]
        lines.append(_cut(f"{severity}: {cause.title} [{cause.code}]"))
        lines += [*(line for part in parts for line in paragraph(_cut(part), width)), ""]
    return _with_ending(lines, report, place, None if unabridged else MOST_ROWS)


def listed(report: t.Mapping[str, t.Any]) -> list[str]:
    """As `terminal`, with one unaligned line for each row. Chat and mail have proportional fonts."""
    lines: list[str] = []
    for section in _sections(report):
        rows, omitted = _selected(section.rows, MOST_ROWS)
        labels = [f"{one.heading}: " if one.heading in ("messages", "since") else "" for one in section.columns]
        items = [" | ".join(label + cell for label, cell in zip(labels, row) if cell) for row in rows]
        lines += [f"{section.title}:", *(f"- {item}" for item in items), *omitted]
    return _with_ending(lines, report, "", MOST_ROWS)


def _sections(report: t.Mapping[str, t.Any]) -> list[_Section]:
    """The tables that have rows. Those with a severe row come first."""
    planned = report["outcome"] in ("planned", "refused") or not report["results"]
    sections = [
        _Section(
            TABLES["lost"][0],
            (Column("status"), _OBJECT, Column("messages", "number"), Column("since"), _REASON),
            [_loss(entry) for entry in report["lost"]],
        ),
        _Section(
            "Findings",
            (Column("severity"), Column("code"), _OBJECT, _DETAIL),
            [_finding(entry) for entry in report["results"] if entry["status"] in _FINDINGS],
        ),
        _Section(
            TABLES["plan"][0],
            (Column("step"), _OBJECT, _REASON, Column("effect", "text")),
            [_step(entry) for entry in report["plan"] if planned],
            MOST_STEPS,
        ),
        _Section(
            TABLES["results"][0],
            (Column("step"), _OBJECT, Column("status"), Column("time", "number"), _DETAIL),
            [_result(entry) for entry in report["results"] if entry["status"] not in _FINDINGS],
        ),
    ]
    sections.sort(key=lambda one: not any(row.severe for row in one.rows))
    for name, (title, keys) in DETAILS.items():
        columns = (*(Column(_words(key)) for key in keys[:-1]), _DETAIL)
        sections.append(_Section(title, columns, [_detail(row, keys) for row in detail_rows(report, name)]))
    return [one for one in sections if one.rows]


def _selected(rows: t.Sequence[_Row], most: int | None) -> tuple[list[list[str]], list[str]]:
    """The cells of the rows to print, and a line that counts the other rows, if there are any.

    The kinds take turns, so that a thousand rows of one kind cannot hide the single row of another.
    """
    rows = sorted(rows, key=lambda row: not row.severe)
    seen: collections.Counter[str] = collections.Counter()
    ranks = []
    for row in rows:
        ranks.append((not row.severe, seen[row.kind]))
        seen[row.kind] += 1
    kept = [rows[at] for at in sorted(sorted(range(len(rows)), key=ranks.__getitem__)[:most])]
    omitted = seen - collections.Counter(row.kind for row in kept)
    kinds = text.listing((f"{shown(kind)}: {number:,}" for kind, number in omitted.items()), 4)
    note = f"  ... and {text.count(len(rows) - len(kept), 'more row')} in the report ({kinds})"
    return [[_cut(cell) for cell in row.cells] for row in kept], [note] if omitted else []


def _prefixed(prefix: str, sentences: t.Sequence[str], most: int | None) -> list[str]:
    lines = [_cut(f"{prefix}: {sentence}") for sentence in sentences[:most]]
    omitted = len(sentences) - len(lines)
    return [*lines, f"{prefix}: ... and {omitted:,} more in the report"] if omitted else lines


def _with_ending(tables: list[str], report: t.Mapping[str, t.Any], place: str, most: int | None) -> list[str]:
    """The tables, and after them the lines that never wrap: people paste them, and scripts search them."""
    lines = tables + _prefixed("warning", report["warnings"], most)
    if report["outcome"] == "refused":
        lines += _prefixed("fact", report["evidence"], most)
    # A part of a command must never be pasted.
    closing = [
        f"next: {_OMITTED_COMMAND}" if place and len(command) > _LONGEST_COMMAND else f"next: {shown(command)}"
        for command in report["next"][:_MOST_COMMANDS]
    ]
    if len(report["next"]) > _MOST_COMMANDS:
        closing.append(f"next: ... and {len(report['next']) - _MOST_COMMANDS} more in the report")
    if report.get("causes") and not closing:
        closing.append("next: # There is no runbook to run for this. Apply the remedy, then run assess again.")
    if place:
        closing.append(f"report: {shown(place)}")
    closing.append(last(report))
    return [*lines, *(f"note: {sentence}" for sentence in about_names([*lines, *closing])), *closing]


def last(report: t.Mapping[str, t.Any]) -> str:
    """The sentence that says what happened, as the last line of a run."""
    return _cut(f"{report['verb']}: {report['outcome'].replace('_', ' ')}. {report['sentence']}")


def shortened(sentences: str, width: int) -> str:
    """A text that is too long loses its middle, because its remedy is at the end. No path and no number is cut."""
    if len(sentences) <= width:
        return sentences
    half = (width - len(" ... ")) // 2
    begin, end = sentences[:half], sentences[-half:]
    return f"{begin.rpartition(' ')[0] or begin} ... {end.partition(' ')[2] or end}"


def _cut(sentences: str) -> str:
    line = shown(" ".join(sentences.split()))
    prose = before_command(line)
    # A command that has lost options from its middle would do something else.
    rest = line[len(prose) :]
    return shortened(prose, _LONGEST_TEXT) + (rest if len(rest) <= _LONGEST_COMMAND else _OMITTED_COMMAND)


def _loss(entry: Json) -> _Row:
    certain = not only_perhaps(entry)
    status = "lost" if certain else "possibly lost"
    name = " > ".join(str(entry[key]) for key in ("account", "stream", "consumer") if entry[key])
    messages = f"{entry['messages']:,}" if entry["messages"] else ""
    since = text.moment(entry["since"] or "")
    return _Row((status.upper(), name, messages, since, as_text(entry["reason"])), status, certain)


def _finding(entry: Json) -> _Row:
    code, critical = str(entry["step"]), entry["status"] == "critical"
    name = "" if entry["object"] == NO_OBJECT else as_text(entry["object"])
    return _Row(("CRITICAL" if critical else "warning", code, name, as_text(entry["detail"])), code, critical)


def _step(entry: Json) -> _Row:
    step = _words(entry["step"])
    return _Row((step, *(as_text(entry[key]) for key in ("object", "reason", "effect"))), step)


def _result(entry: Json) -> _Row:
    """Less than a second is not worth a word."""
    status, seconds = _words(entry["status"]), float(entry["seconds"] or 0)
    bad, took = status.startswith(_BAD), text.duration(seconds) if seconds >= 1 else ""
    step, name = _words(entry["step"]), as_text(entry["object"])
    return _Row((step, name, status.upper() if bad else status, took, as_text(entry["detail"])), status, bad)


def _detail(row: Json, keys: t.Sequence[str]) -> _Row:
    loss = bool(row.get("open_loss"))
    cells = (row[key].upper() if loss and key == "event" else row[key] for key in keys)
    return _Row(tuple(cells), row.get("event", "account"), loss)


def _words(text: t.Any) -> str:
    return str(text).replace("_", " ")
