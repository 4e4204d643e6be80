# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The report of a runbook for people: as a page of Markdown, and as a few lines for a terminal."""

from __future__ import annotations

import re
import typing as t

from .._base import text
from .._base.text import shown
from .escaped import block, inline

SCHEMA = "natsops.report/1"
OUTCOMES = ("nothing_to_do", "planned", "done", "refused", "failed")
RESTORED = "restored from the backup"
#: Begins the reason of a loss that nobody can prove: the other site does not answer.
MAYBE = "this may be missing:"
#: The `object` of a finding that is about nothing with a name.
NO_OBJECT = "-"
Json = dict[str, t.Any]
#: The most lines on a terminal.
MOST = 25
_WIDTH = 720
_MOST_COMMANDS = 4
_LONGEST_COMMAND = 4000
#: Of the lists of a report: the heading, and the columns.
TABLES = {
    "lost": ("Lost", ("account", "stream", "consumer", "since", "messages", "reason")),
    "plan": ("Plan", ("step", "object", "reason", "effect")),
    "results": ("Results", ("step", "object", "status", "detail", "seconds")),
}
_LISTS = {"warnings": "Warnings", "evidence": "Facts", "next": "Next"}
#: The statuses of results that are findings.
_FINDINGS = ("critical", "warning")
_GLOBAL = re.compile(r"(?<![\w$])\$G\b")
_BAD = ("failed", "lost", "critical", "missing", "refused")


def about_names(texts: t.Iterable[str]) -> list[str]:
    """The sentence that explains `$G`, if one of the texts has that name."""
    return ["$G is the account that a server uses if none is configured."] if any(map(_GLOBAL.search, texts)) else []


def markdown(report: t.Mapping[str, t.Any]) -> str:
    """The report as a page: the sentence first, then what is wrong, what was done, and the facts."""
    mode = " (check mode: nothing was changed)" if report["check_mode"] else ""
    lines = [
        f"# {inline(report['verb'])}: {report['outcome'].replace('_', ' ')}{mode}",
        "",
        f"**{inline(report['sentence'])}**",
        "",
        f"Started {report['started_at']}, finished {report['finished_at']} ({text.duration(report['duration'])}).",
    ]
    if report.get("warning_details"):
        # A page has room for the warnings that the terminal only counts.
        report = {**report, "warnings": list(dict.fromkeys(one["msg"] for one in report["warning_details"]))}
    for name in ("lost", "warnings", "next", "plan", "results", "evidence"):
        if report[name]:
            lines += ["", *(_table(name, report[name]) if name in TABLES else _list(name, report[name]))]
    if report["streams"]:
        lines += ["", "## Streams", "", *_rows(report["streams"], tuple(_columns(report["streams"])))]
    for sentence in about_names(lines):
        lines += ["", sentence]
    return "\n".join(lines) + "\n"


def _columns(entries: t.Sequence[Json]) -> t.Iterable[str]:
    """The fields of the entries that hold something to print."""
    return dict.fromkeys(
        key for entry in entries for key, value in entry.items() if not isinstance(value, (dict, list))
    )


def _table(name: str, entries: t.Sequence[Json]) -> list[str]:
    title, columns = TABLES[name]
    return [
        f"## {title}",
        "",
        *_rows(entries, tuple(key for key in columns if any(_shown(e.get(key)) for e in entries))),
    ]


def holds_numbers(entries: t.Sequence[Json], key: str) -> bool:
    """Whether a column has numbers and nothing else. They stand on the right, and so does their heading."""
    kinds = {type(entry.get(key)) for entry in entries} - {type(None)}
    return bool(kinds) and kinds <= {int, float}


def _rows(entries: t.Sequence[Json], columns: t.Sequence[str]) -> list[str]:
    rule = "".join("---:|" if holds_numbers(entries, key) else "---|" for key in columns)
    head = [f"| {' | '.join(map(inline, columns))} |", f"|{rule}"]
    return head + [f"| {' | '.join(_cell(entry.get(key)) for key in columns)} |" for entry in entries]


def _shown(value: t.Any) -> str:
    return "" if value is None else str(value)


def _cell(value: t.Any) -> str:
    return inline(" ".join(_shown(value).splitlines()))


def _list(name: str, sentences: t.Sequence[str]) -> list[str]:
    if name == "next":
        return [f"## {_LISTS[name]}", "", *block(sentences, "sh")]
    return [f"## {_LISTS[name]}", "", *(f"- {inline(sentence)}" for sentence in sentences)]


def terminal(report: t.Mapping[str, t.Any], place: str = "", *, unabridged: bool = False) -> list[str]:
    """At most MOST lines unless `unabridged`, the worst first, the sentence last. `place`: where the report is."""
    # A part of a command must never be pasted.
    closing = [
        "next: (this command is too long for a terminal; copy it from the report)"
        if place and len(command) > _LONGEST_COMMAND
        else f"next: {shown(command)}"
        for command in report["next"][:_MOST_COMMANDS]
    ]
    if len(report["next"]) > _MOST_COMMANDS:
        closing.append(f"next: ... and {len(report['next']) - _MOST_COMMANDS} more in the report")
    if place:
        closing.append(f"report: {shown(place)}")
    closing.append(last(report))
    lines = [_cut(f"{'PERHAPS LOST' if only_perhaps(entry) else 'LOST'} {_loss(entry)}") for entry in report["lost"]]
    lines += [_cut(f"{entry['status'].upper()} {_done(entry)}") for entry in report["results"] if _bad(entry)]
    lines += [_cut(f"warning: {warning}") for warning in report["warnings"]]
    if report["outcome"] in ("planned", "refused") or not report["results"]:
        lines += [_cut(f"plan: {_step(entry)}") for entry in report["plan"]]
    lines += [_cut(_done(entry)) for entry in report["results"] if not _bad(entry)]
    if report["outcome"] == "refused":
        lines += [_cut(f"fact: {fact}") for fact in report["evidence"]]
    closing[:0] = [f"note: {sentence}" for sentence in about_names([*lines[:MOST], *closing])]
    room = MOST - len(closing)
    if len(lines) > room and not unabridged:
        lines = [*lines[: room - 1], f"... and {len(lines) - room + 1} more lines in the report"]
    return lines + closing


def last(report: t.Mapping[str, t.Any]) -> str:
    """The sentence that says what happened, as the last line of a run."""
    return _cut(f"{report['verb']}: {report['outcome'].replace('_', ' ')}. {report['sentence']}")


def _bad(entry: Json) -> bool:
    return str(entry["status"]).startswith(_BAD)


def shortened(sentences: str, width: int) -> str:
    """A text that is too long loses its middle, because its remedy is at the end. No path and no number is cut."""
    if len(sentences) <= width:
        return sentences
    half = (width - len(" ... ")) // 2
    begin, end = sentences[:half], sentences[-half:]
    return f"{begin.rpartition(' ')[0] or begin} ... {end.partition(' ')[2] or end}"


def _cut(sentences: str) -> str:
    return shortened(shown(" ".join(sentences.split())), _WIDTH)


def _loss(entry: Json) -> str:
    name = f"{entry['account']} > {entry['stream']}" + (f" > {entry['consumer']}" if entry["consumer"] else "")
    count = f", {text.count(entry['messages'], 'message')}" if entry["messages"] else ""
    since = f" since {text.moment(entry['since'])}" if entry["since"] else ""
    return f"{name}{count}{since}{': ' if entry['reason'] else ''}{entry['reason']}"


def _done(entry: Json) -> str:
    """What was done, with its result. Less than a second is not worth a word."""
    seconds = float(entry["seconds"] or 0)
    took = f" ({text.duration(seconds)})" if seconds >= 1 else ""
    what = f"{_words(entry['step'])} {entry['object']}"
    if entry["status"] in _FINDINGS:
        what = _words(entry["step"]) + ("" if entry["object"] == NO_OBJECT else f" ({entry['object']})")
    if entry["status"] == "warning":
        return f"warning: {what}: {entry['detail']}"
    status = "" if _bad(entry) else f"{_words(entry['status'])}{', ' if entry['detail'] else ''}"
    return f"{what}: {status}{entry['detail']}{took}"


def _words(text: t.Any) -> str:
    return str(text).replace("_", " ")


def _step(entry: Json) -> str:
    reason = f" ({entry['reason']})" if entry["reason"] else ""
    return f"{_words(entry['step'])} {entry['object']}{reason}" + (f": {entry['effect']}" if entry["effect"] else "")


def only_perhaps(entry: t.Mapping[str, t.Any]) -> bool:
    """Whether the stream is there, and no message is known to be missing."""
    return str(entry["reason"]).startswith((RESTORED, MAYBE)) and not entry["messages"]
