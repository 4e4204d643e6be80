# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The page about a repository of backups: one file of HTML, which needs nothing else. Pure functions over JSON."""

from __future__ import annotations

import typing as t

from ..._text.amounts import size
from ..report import Json
from .charts import charts
from .parts import document, moment, table, text

#: Sets with a column of their own; older ones are counted.
COLUMNS = 14
_MARKS = {
    "new": ("●", "", "new data"),
    "same": ("○", "dim", "as in the set before"),
    "carried": ("◐", "warn", "older backup, the last try failed"),
    "skipped": ("·", "dim", "not backed up"),
    "failed": ("✕", "bad", "failed"),
    "foreign": ("?", "warn", "not listed in the set"),
}
_DAMAGED = ("✕", "bad", "damaged")
_SUSPECT = ("?", "bad", "suspect: it may hold less than the stream should have")
_ABSENT = ("", "dim", "not in this set")
_SEVERITIES = {"lost": ("bad", "backup damaged"), "error": ("bad", "error"), "warning": ("warn", "warning")}


def page(overview: Json) -> str:
    """The whole page for what C(repository.make_overview) returns."""
    body = [
        f"<h1>{text(overview['title'])}</h1>",
        _about(overview),
        _verdict(overview),
        _figures(overview["summary"]),
        _problems(overview["problems"]),
        *(_account(account) for account in overview["accounts"]),
        _legend(),
    ]
    return document(overview["title"], body)


def verdict(overview: Json) -> tuple[str, str]:
    """The sentence that matters, and its class: empty, C(warn) or C(bad)."""
    problems, summary = overview["problems"], overview["summary"]
    bad = [one for one in problems if one["severity"] != "warning"]
    if bad:
        told = "One problem needs attention" if len(bad) == 1 else f"{len(bad)} problems need attention. The worst"
        return f"{told}: {_said(bad[0])}", "bad"
    if problems:
        return f"Every newest backup is there, with {len(problems)} to look at: {_said(problems[0])}", "warn"
    return f"All {summary['streams']} streams have a newest backup without a known problem.", ""


def _said(problem: Json) -> str:
    where = " > ".join(part for part in (problem["account"], problem["stream"]) if part)
    return f"{where}: {problem['text']}"


def _about(overview: Json) -> str:
    place = f'<span class="path">{text(overview["path"])}</span>'
    return f'<p class="dim">{place}, as of {moment(overview["as_of"])}; all times are UTC</p>'


def _verdict(overview: Json) -> str:
    sentence, kind = verdict(overview)
    return f'<p class="verdict {kind}">{text(sentence)}</p>'


def _figures(summary: Json) -> str:
    streams = summary["streams"]
    figures = [
        ("Accounts", f"{summary['accounts']}"),
        ("Streams in the newest sets", f"{streams}"),
        ("Messages", f"{summary['messages']:,}<small>{size(summary['bytes'])}</small>"),
        ("Sets", f"{summary['sets']}<small>{size(summary['disk'])} on disk</small>"),
        ("Oldest newest backup", moment(summary["oldest"])),
        ("Verified in full", f"{summary['verified_full']} of {streams}"),
        ("Came back in a drill", f"{summary['drilled']} of {streams}"),
    ]
    return "<dl>" + "".join(f"<div><dt>{name}</dt><dd>{value}</dd></div>" for name, value in figures) + "</dl>"


def _problems(problems: t.Sequence[Json]) -> str:
    if not problems:
        return ""
    rows = []
    for one in problems:
        kind, word = _SEVERITIES[one["severity"]]
        rows.append(
            f'<tr><td class="{kind}">{word}</td><td>{text(one["account"])}</td><td>{text(one["stream"])}</td>'
            f'<td>{text(one["set"])}</td><td class="text">{text(one["text"])}</td></tr>'
        )
    head = "<tr><th>Kind</th><th>Account</th><th>Stream</th><th>Set</th><th>What</th></tr>"
    return f"<h2>Problems</h2>{table(head, rows, 'stack')}"


def _account(account: Json) -> str:
    shown = [one["set"] for one in account["sets"] if one["set"]][-account.get("columns", COLUMNS) :][::-1]
    older = sum(bool(one["set"]) for one in account["sets"]) - len(shown)
    columns = "".join(
        f'<th title="{text(name)}">{text(name[4:6])}-{text(name[6:8])}<br>{text(name[9:11])}:{text(name[11:13])}</th>'
        for name in shown
    )
    head = (
        "<tr><th>Stream</th><th>Messages</th><th>Size</th><th>Last found current</th><th>Verified</th><th>Drill</th>"
        f"{columns}</tr>"
    )
    rows = [_row(row, shown) for row in account["streams"]]
    newest = next((one for one in account["sets"] if one["newest"]), None)
    about = [f'<span class="path">{text(account["directory"])}</span>']
    if account["named"] and account["named"] != account["account"]:
        about.append(f"account <code>{text(account['named'])}</code>")
    if newest and newest["set"]:
        about.append(f"newest whole set <code>{text(newest['set'])}</code>")
    if older > 0:
        about.append(f"{older} older sets are not shown")
    note = f'<p class="dim">{"; ".join(about)}</p>'
    return f"<h2>{text(account['account'])}</h2>{note}{charts(account)}{table(head, rows)}"


def _row(row: Json, shown: t.Sequence[str]) -> str:
    cell = row["newest"] or {}
    held = "backed_up" in cell
    parts = [f'<th scope="row">{text(row["stream"])}</th>']
    if held:
        parts += [
            f'<td class="num">{cell["messages"]:,}</td>',
            f'<td class="num">{size(cell["size"])}</td>',
            f"<td>{moment(cell.get('current_at') or cell['backed_up'])}{_since(cell)}</td>",
            f"<td>{_verified(cell)}</td>",
            f"<td>{_drill(cell['drill'])}</td>",
        ]
    else:
        reason = cell.get("reason") or ("it was not in the newest set any more" if not cell else cell["status"])
        parts.append(f'<td colspan="5" class="dim">{text(reason)}</td>')
    for name in shown:
        mark, kind, meaning = mark_of(row["cells"].get(name))
        parts.append(
            f'<td class="mark {kind}" title="{text(name)}: {meaning}"><span aria-label="{meaning}">{mark}</span></td>'
        )
    return f"<tr>{''.join(parts)}</tr>"


def _since(cell: Json) -> str:
    """From when on each moment can be restored, for a backup with increments."""
    return f"<small>any moment since {moment(cell['since'])}</small>" if cell.get("since") else ""


def mark_of(cell: Json | None) -> tuple[str, str, str]:
    """Sign, class and meaning of a stream in a set."""
    if cell is None:
        return _ABSENT
    if cell.get("suspect") and not cell.get("problems"):
        return _SUSPECT
    return _DAMAGED if cell.get("problems") else _MARKS[cell["status"]]


def _verified(cell: Json) -> str:
    found = cell["verified"]
    if cell.get("problems"):
        return f'<span class="bad">damaged</span><small>{text(cell["problems"][0]["id"])}</small>'
    if cell.get("suspect"):
        return '<span class="bad">suspect</span>'
    if found is None or found["level"] == "none":
        return '<span class="warn">never</span>'
    return f'<span class="good">{text(found["level"])}</span> {moment(found["time"])}'


def _drill(found: Json | None) -> str:
    if found is None:
        return '<span class="dim">never</span>'
    kind = "good" if found["passed"] else "bad"
    return f'<span class="{kind}">{text(found["status"])}</span> {moment(found["time"])}'


def _legend() -> str:
    signs = ", ".join(f"{mark} {meaning}" for mark, _kind, meaning in (*_MARKS.values(), _DAMAGED) if mark)
    return f"<footer><p>{signs}.</p><p>Written by natsops.jetstream from what lies in the repository.</p></footer>"
