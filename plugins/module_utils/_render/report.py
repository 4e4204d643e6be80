# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The structure of a runbook report, and its Markdown form."""

from __future__ import annotations

import re
import typing as t

from .._base import text
from .escaped import block, inline

SCHEMA = "natsops.report/1"
OUTCOMES = ("nothing_to_do", "planned", "done", "refused", "failed")
RESTORED = "restored from the backup"
#: Begins the reason of a loss that nobody can prove: the other site does not answer.
MAYBE = "this may be missing:"
#: The `object` of a finding that is about nothing with a name.
NO_OBJECT = "-"
Json = dict[str, t.Any]
#: Of the lists of a report: the heading, and the columns.
TABLES = {
    "lost": ("Lost data", ("account", "stream", "consumer", "since", "messages", "reason")),
    "plan": ("Plan", ("step", "object", "reason", "effect")),
    "results": ("Results", ("step", "object", "status", "detail", "seconds")),
}
#: The same for the tables that a report can have in its `details`.
DETAILS = {
    "recovery_window": ("Recovery window", ("account", "oldest", "newest", "detail")),
    "timeline": ("Timeline", ("time", "object", "event", "recovery_point", "detail")),
}
_LISTS = {"warnings": "Warnings", "evidence": "Facts", "next": "Next steps"}
_GLOBAL = re.compile(r"(?<![\w$])\$G\b")


def about_names(texts: t.Iterable[str]) -> list[str]:
    """The sentence that explains `$G`, if one of the texts has that name."""
    return (
        ["$G is the account that nats-server uses when no accounts are configured."]
        if any(map(_GLOBAL.search, texts))
        else []
    )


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
    for name, (title, columns) in DETAILS.items():
        if rows := detail_rows(report, name):
            lines += ["", f"## {title}", "", *_rows(rows, columns)]
    if report["streams"]:
        lines += ["", "## Streams", "", *_rows(report["streams"], tuple(_columns(report["streams"])))]
    for sentence in about_names(lines):
        lines += ["", sentence]
    return "\n".join(lines) + "\n"


def detail_rows(report: t.Mapping[str, t.Any], name: str) -> list[Json]:
    """The rows of one of the `DETAILS`."""
    return list((report.get("details") or {}).get(name) or ()) if report["verb"] == "history" else []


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
        *_rows(entries, tuple(key for key in columns if any(as_text(e.get(key)) for e in entries))),
    ]


def holds_numbers(entries: t.Sequence[Json], key: str) -> bool:
    """Whether a column has numbers and nothing else. They stand on the right, and so does their heading."""
    kinds = {type(entry.get(key)) for entry in entries} - {type(None)}
    return bool(kinds) and kinds <= {int, float}


def _rows(entries: t.Sequence[Json], columns: t.Sequence[str]) -> list[str]:
    rule = "".join("---:|" if holds_numbers(entries, key) else "---|" for key in columns)
    head = [f"| {' | '.join(map(inline, columns))} |", f"|{rule}"]
    return head + [f"| {' | '.join(_cell(entry.get(key)) for key in columns)} |" for entry in entries]


def as_text(value: t.Any) -> str:
    """The text of a cell, which is empty for null."""
    return "" if value is None else str(value)


def _cell(value: t.Any) -> str:
    return inline(" ".join(as_text(value).splitlines()))


def _list(name: str, sentences: t.Sequence[str]) -> list[str]:
    if name == "next":
        return [f"## {_LISTS[name]}", "", *block(sentences, "sh")]
    return [f"## {_LISTS[name]}", "", *(f"- {inline(sentence)}" for sentence in sentences)]


def only_perhaps(entry: t.Mapping[str, t.Any]) -> bool:
    """Whether the stream is there, and no message is known to be missing."""
    return str(entry["reason"]).startswith((RESTORED, MAYBE)) and not entry["messages"]
