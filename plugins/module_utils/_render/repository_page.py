# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The page about a repository: as HTML with charts, and as Markdown."""

from __future__ import annotations

import datetime
import html
import typing as t

from .._base.text import count, duration, is_or_are, size, time_ranges
from .document import document, moment, table, text
from .escaped import code, inline
from .overview import length, seconds, taken
from .report import DETAILS, about_names
from .timeline import chart, event_row, window_summary

Json = dict[str, t.Any]
#: Sets with a column of their own; older ones are counted.
COLUMNS = 14
# The ranges and gaps that are shown for a stream. The JSON file has all of them.
_RANGES = 5
_EVENTS = 20
_MARKS = {
    "new": ("●", "", "new data"),
    "same": ("○", "dim", "unchanged since the previous set"),
    "carried": ("◐", "warn", "backup failed, older backup carried over"),
    "skipped": ("·", "dim", "not backed up"),
    "failed": ("✕", "bad", "failed"),
    "foreign": ("?", "warn", "not listed in the set"),
}
_DAMAGED = ("✕", "bad", "damaged")
_SUSPECT = ("?", "bad", "suspect: messages may be missing")
_ABSENT = ("", "dim", "not in this set")
_SEVERITIES = {"lost": ("bad", "backup damaged"), "error": ("bad", "error"), "warning": ("warn", "warning")}
#: The most points of a line. More sets share a point, which shows the largest value: an outlier is never hidden.
POINTS = 120
_WIDTH, _HEIGHT = 300.0, 60.0
# Time, in seconds since 1970, and value.
Point = tuple[float, float]


def page(overview: Json) -> str:
    """The whole page for what `repository.make_overview` returns."""
    body = [
        f"<h1>{text(overview['title'])}</h1>",
        _about(overview),
        _verdict(overview),
        _figures(overview["summary"]),
        _problems(overview["problems"]),
        *(_account(account) for account in overview["accounts"]),
        _legend(overview),
    ]
    return document(overview["title"], body)


def verdict(overview: Json) -> tuple[str, str]:
    """The sentence that matters, and its class: empty, `warn` or `bad`."""
    problems, summary = overview["problems"], overview["summary"]
    bad = [one for one in problems if one["severity"] != "warning"]
    if bad:
        wording = "1 problem needs attention" if len(bad) == 1 else f"{len(bad)} problems need attention. Most severe"
        return f"{wording}: {_said(bad[0])}", "bad"
    if problems:
        return f"No errors, {count(len(problems), 'warning')}. {_said(problems[0])}", "warn"
    streams = summary["streams"]
    if streams < 2:
        return (
            "The latest backup has no known problems." if streams else "The latest backup sets contain no streams.",
            "",
        )
    return f"The latest backups of all {streams:,} streams have no known problems.", ""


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
        ("Streams in latest sets", f"{streams}"),
        ("Messages", f"{summary['messages']:,}<small>{size(summary['bytes'])}</small>"),
        ("Backup sets", f"{summary['sets']}<small>{size(summary['disk'])} on disk</small>"),
        # The exact time is the one that a restore accepts.
        ("Oldest recovery point", f"{moment(summary['oldest'])}<small>{text(summary['oldest'] or '')}</small>"),
        ("Fully verified", f"{summary['verified_full']} of {streams}"),
        ("Passed a restore drill", f"{summary['drilled']} of {streams}"),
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
    head = "<tr><th>Severity</th><th>Account</th><th>Stream</th><th>Backup set</th><th>Problem</th></tr>"
    return f"<h2>Problems</h2>{table(head, rows, 'stack')}"


def _account(account: Json) -> str:
    shown = [one["set"] for one in account["sets"] if one["set"]][-account.get("columns", COLUMNS) :][::-1]
    older = sum(bool(one["set"]) for one in account["sets"]) - len(shown)
    columns = "".join(
        f'<th class="mark" title="{text(name)}">{text(name[4:6])}-{text(name[6:8])}<br>'
        f"{text(name[9:11])}:{text(name[11:13])}</th>"
        for name in shown
    )
    head = (
        '<tr><th>Stream</th><th class="num">Messages</th><th class="num">Size</th><th>Recovery point</th>'
        f"<th>Verified</th><th>Drill</th>{columns}</tr>"
    )
    rows = [_row(row, shown) for row in account["streams"]]
    newest = next((one for one in account["sets"] if one["newest"]), None)
    about = [f'<span class="path">{text(account["directory"])}</span>']
    if account.get("superseded_by"):
        about.append(f"superseded by <code>{text(account['superseded_by'])}</code>")
    if account["named"] and account["named"] != account["account"]:
        about.append(f"account <code>{text(account['named'])}</code>")
    if newest and newest["set"]:
        about.append(f"latest finished set <code>{text(newest['set'])}</code>")
    if older > 0:
        about.append(f"{count(older, 'older set')} {is_or_are(older)} not shown")
    note = f'<p class="dim">{"; ".join(about)}</p>'
    return f"<h2>{text(account['account'])}</h2>{note}{charts(account)}{table(head, rows)}{_window(account)}"


def _window(account: Json) -> str:
    summary, rows, drawn, events = _window_summary(account), _window_rows(account), chart(account), _events(account)
    if not (summary or rows or drawn or events):
        return ""
    head = "<tr><th>Stream</th><th>Restorable</th><th>Gaps</th></tr>"
    cells = (
        f'<tr><th scope="row">{text(name)}</th>'
        + "".join(f"<td>{'<br>'.join(map(text, lines))}</td>" for lines in columns)
        + "</tr>"
        for name, *columns in rows
    )
    parts = [f"<p>{text(summary)}</p>" if summary else "", drawn, table(head, cells) if rows else ""]
    return f"<h3>Point-in-time restore</h3>{''.join(parts)}{_timeline(events)}"


def _events(account: Json) -> list[Json]:
    """The rows of the timeline, newest first. Open losses displace other events."""
    events = [one for one in reversed(account.get("timeline", ())) if one["recovery_point"]]
    shown = sorted(sorted(range(len(events)), key=lambda at: events[at]["loss"] != "open")[:_EVENTS])
    return [{**event_row(events[at]), "object": events[at]["stream"]} for at in shown]


def _timeline(rows: t.Sequence[Json]) -> str:
    head = "<tr><th>Time</th><th>Stream</th><th>Event</th><th>Recovery point before it</th><th>Detail</th></tr>"
    cells = (
        f'<tr><td>{text(row["time"])}</td><td>{text(row["object"])}</td><td class="{"bad" * row["open_loss"]}">'
        f'{text(row["event"])}</td><td data-label="Recovery point"><code>{text(row["recovery_point"])}</code></td>'
        f'<td class="text">{text(row["detail"])}</td></tr>'
        for row in rows
    )
    return f"<h3>Recent events</h3>{table(head, cells, 'stack')}" if rows else ""


def _window_summary(account: Json) -> str:
    window = account.get("recovery_window")
    return f"Recovery window: {window_summary(window, gaps_known=not account.get('encrypted'))}" if window else ""


def _window_rows(account: Json) -> list[tuple[str, list[str], list[str]]]:
    """The newest ranges and gaps of each stream."""

    def newest(spans: t.Sequence[Json]) -> list[str]:
        lines = [f"{time_ranges([one])} ({duration(length(one))})" for one in reversed(spans[-_RANGES:])]
        return [*lines, f"and {len(spans) - _RANGES:,} earlier"] if len(spans) > _RANGES else lines or ["none"]

    return [(name, newest(one["ranges"]), newest(one["gaps"])) for name, one in account.get("restorable", {}).items()]


def _row(row: Json, shown: t.Sequence[str]) -> str:
    cell = row["newest"] or {}
    held = "backed_up" in cell
    parts = [f'<th scope="row">{text(row["stream"])}</th>']
    if held:
        parts += [
            f'<td class="num">{cell["messages"]:,}</td>',
            f'<td class="num">{size(cell["size"])}</td>',
            f"<td>{moment(cell.get('current_at') or cell['backed_up'])}</td>",
            f"<td>{_verified(cell)}</td>",
            f"<td>{_drill(cell['drill'])}</td>",
        ]
    else:
        reason = cell.get("reason") or ("not in the latest set" if not cell else cell["status"])
        parts.append(f'<td colspan="5" class="dim">{text(reason)}</td>')
    for name in shown:
        mark, kind, meaning = mark_of(row["cells"].get(name))
        parts.append(
            f'<td class="mark {kind}" title="{text(name)}: {meaning}"><span aria-label="{meaning}">{mark}</span></td>'
        )
    return f"<tr>{''.join(parts)}</tr>"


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


def _legend(overview: Json) -> str:
    signs = "; ".join(f"{mark} {meaning}" for mark, _kind, meaning in (*_MARKS.values(), _DAMAGED) if mark)
    notes = [f"{signs}.", *_about_names(overview), "Generated by natsops.jetstream from the repository contents."]
    return f"<footer>{''.join(f'<p>{note}</p>' for note in notes)}</footer>"


def _about_names(overview: Json) -> list[str]:
    return about_names(account["account"] for account in overview["accounts"])


def charts(account: Json) -> str:
    """Age, size and duration of the finished sets of an account; nothing for fewer than two of them."""
    sets = [one for one in account["sets"] if one["set"] and one["whole"] and one["finished_at"]]
    if len(sets) < 2:
        return ""
    ends = {one["set"]: seconds(one["finished_at"]) for one in sets}
    ages = [
        (ends[after["set"]], max(0.0, ends[after["set"]] - seconds(before["oldest"])))
        for before, after in zip(sets, sets[1:])
        if before["oldest"]
    ]
    sizes = [(ends[one["set"]], float(one["size"])) for one in sets]
    durations = [(ends[one["set"]], taken(one)) for one in sets]
    drawn = (
        _chart("Peak recovery point age", ages, duration),
        _chart("Backup set size", sizes, size),
        _chart("Backup duration", durations, duration),
    )
    return f'<div class="charts">{"".join(drawn)}</div>'


def fewer(points: t.Sequence[Point], most: int = POINTS) -> list[Point]:
    """At most `most` points; each stands for as many neighbours, with the largest value among them."""
    step = -(-len(points) // most) or 1
    return [max(points[at : at + step], key=lambda point: point[1]) for at in range(0, len(points), step)]


def _chart(title: str, points: t.Sequence[Point], unit: t.Callable[[float], str]) -> str:
    if not points:
        return ""
    most, last = max(value for _time, value in points), points[-1][1]
    begin, end = points[0][0], points[-1][0]
    places = [
        (_WIDTH * (time - begin) / ((end - begin) or 1.0), _HEIGHT * (1 - value / (most or 1.0)))
        for time, value in fewer(points)
    ]
    line = " ".join(f"{x:.1f},{y:.1f}" for x, y in places)
    said = html.escape(f"{title}: latest {unit(last)}, maximum {unit(most)}")
    return (
        f"<figure><figcaption>{html.escape(title)}<b>{html.escape(unit(last))}</b></figcaption>"
        f'<svg viewBox="0 -2 {_WIDTH:g} {_HEIGHT + 4:g}" preserveAspectRatio="none" role="img" aria-label="{said}">'
        f'<polygon points="{places[0][0]:.1f},{_HEIGHT:g} {line} {places[-1][0]:.1f},{_HEIGHT:g}"></polygon>'
        f'<polyline points="{line}"></polyline></svg>'
        f"<small><span>{_day(begin)}</span><span>maximum {html.escape(unit(most))}</span>"
        f"<span>{_day(end)}</span></small>"
        "</figure>"
    )


def _day(time: float) -> str:
    return datetime.datetime.fromtimestamp(time, datetime.timezone.utc).strftime("%Y-%m-%d")


def markdown(overview: Json) -> str:
    """The same content as the page, newest sets only, for `repository.make_overview`'s result."""
    lines = [
        f"# {_cell(overview['title'])}",
        "",
        f"**{_cell(verdict(overview)[0])}**",
        "",
        _markdown_figures(overview),
    ]
    if overview["problems"]:
        lines += ["", "## Problems", ""]
        lines += _table(
            ("severity", "account", "stream", "backup set", "problem"),
            [(one["severity"], one["account"], one["stream"], one["set"], one["text"]) for one in overview["problems"]],
        )
    for account in overview["accounts"]:
        lines += ["", f"## {_cell(account['account'])}", ""]
        newest = account["newest"]
        lines += [code(account["directory"]) + (f", latest finished set {code(newest)}" if newest else ""), ""]
        lines += _table(
            ("stream", "messages", "size", "recovery point", "verified", "drill"),
            [_markdown_row(row) for row in account["streams"]],
            numbers=("messages", "size"),
        )
        lines += ["", summary] if (summary := _window_summary(account)) else []
        if rows := [(name, "; ".join(ranges), "; ".join(gaps)) for name, ranges, gaps in _window_rows(account)]:
            lines += ["", *_table(("stream", "restorable", "gaps"), rows)]
        if events := [[row[key] for key in DETAILS["timeline"][1]] for row in _events(account)]:
            lines += ["", *_table(("time", "stream", "event", "recovery point before it", "detail"), events)]
    for sentence in _about_names(overview):
        lines += ["", sentence]
    return "\n".join(lines) + "\n"


def _markdown_figures(overview: Json) -> str:
    summary = overview["summary"]
    return (
        f"{code(overview['path'])}, as of {_moment(overview['as_of'])}: {count(summary['accounts'], 'account')},"
        f" {count(summary['streams'], 'stream')}, {count(summary['messages'], 'message')},"
        f" {count(summary['sets'], 'backup set')},"
        f" {size(summary['disk'])} on disk. {count(summary['verified_full'], 'backup')} passed full verification,"
        f" and {count(summary['drilled'], 'backup')} passed a restore drill."
    )


def _markdown_row(row: Json) -> tuple[str, ...]:
    cell = row["newest"] or {}
    if "backed_up" not in cell:
        return (row["stream"], "", "", cell.get("reason") or cell.get("status") or "not in the latest set", "", "")
    verified, drill = cell["verified"], cell["drill"]
    wording = f"{verified['level']} {_moment(verified['time'])}" if verified else "never"
    return (
        row["stream"],
        f"{cell['messages']:,}",
        size(cell["size"]),
        _moment(cell.get("current_at") or cell["backed_up"]),
        "damaged" if cell["problems"] else "suspect" if cell.get("suspect") else wording,
        f"{drill['status']} {_moment(drill['time'])}" if drill else "never",
    )


def _moment(time: str) -> str:
    return f"{time[:16]}Z" if time else "never"


def _cell(text: t.Any) -> str:
    return inline(" ".join(str(text).splitlines()))


def _table(head: t.Sequence[str], rows: t.Sequence[t.Sequence[str]], numbers: t.Sequence[str] = ()) -> list[str]:
    lines = [list(map(_cell, line)) for line in (head, *rows)]
    lines.insert(1, ["---:" if name in numbers else "---" for name in head])
    return [f"| {' | '.join(line)} |" for line in lines]
