# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The page about one run of ansible-playbook. Pure functions over JSON."""

from __future__ import annotations

import typing as t

from .._base.text import count, duration
from .document import document, moment, table, text
from .report import TABLES, about_names, holds_numbers

Json = dict[str, t.Any]
#: Rows of a table. A run can have ten thousand tasks. The first ones and the failed ones are enough.
MOST = 500
_TITLES = {"seconds": "Time"}
_KINDS = {"done": "", "nothing_to_do": "", "planned": "warn", "refused": "bad", "failed": "bad", "unreachable": "bad"}


def run_page(run: Json) -> str:
    """The page for `playbook`, `started_at`, `finished_at`, `duration`, `check_mode`, `reports` and `tasks`.

    Each of the reports has a `host` and its `report`, each of the tasks `host`, `task`, `status`, `seconds`,
    `message` and `warnings`.
    """
    failed = [task for task in run["tasks"] if task["status"] in ("failed", "unreachable")]
    reports = run["reports"]
    bad = [one for one in reports if one["report"]["outcome"] in ("failed", "refused")]
    if reports:
        kind, sentence = "", f"{count(len(reports), 'runbook')} ended well."
        if bad:
            kind, sentence = "bad", f"{len(bad)} of {count(len(reports), 'runbook')} did not end well."
    else:
        kind, sentence = "", f"{count(len(run['tasks']), 'task')}, and none failed."
        if failed:
            kind, sentence = "bad", f"{len(failed)} of {count(len(run['tasks']), 'task')} failed."
    mode = "; check mode: nothing was changed" if run["check_mode"] else ""
    body = [
        f"<h1>{text(run['playbook'])}</h1>",
        f'<p class="dim">{moment(run["started_at"])}; {duration(run["duration"])}{mode}; all times are UTC</p>',
        "" if len(reports) == 1 else f'<p class="verdict {kind}">{text(sentence)}</p>',
        *(_report(one["host"], one["report"]) for one in reports),
        _list("Warnings of tasks", dict.fromkeys(one for task in run["tasks"] for one in task["warnings"])),
        _tasks(run["tasks"], failed),
    ]
    notes = [*about_names(body), "Written by the callback natsops.jetstream.report."]
    body.append(f"<footer>{''.join(f'<p>{note}</p>' for note in notes)}</footer>")
    return document(run["playbook"], body)


def _report(host: str, report: Json) -> str:
    """One runbook: its sentence, what is wrong, what to run next, the plan and what was done."""
    outcome = report["outcome"]
    title = f"{report['verb']} on {host}: {outcome.replace('_', ' ')}"
    parts = [f"<h2>{text(title)}</h2>", f'<p class="verdict {_KINDS[outcome]}">{text(report["sentence"])}</p>']
    parts += [_entries(*TABLES["lost"], report["lost"]), _list("Warnings", report["warnings"])]
    if report["next"]:
        parts.append(f"<h3>Next</h3><pre>{text_lines(report['next'])}</pre>")
    parts += [_entries(*TABLES[name], report[name]) for name in ("plan", "results")]
    parts.append(_list("What this rests on", report["evidence"]))
    return "\n".join(part for part in parts if part)


def text_lines(lines: t.Iterable[str]) -> str:
    """Lines to copy, each as one line of HTML."""
    return "\n".join(map(text, lines))


def _list(title: str, sentences: t.Iterable[str]) -> str:
    every = list(sentences)
    more = [f"and {len(every) - MOST} more"] if len(every) > MOST else []
    items = "".join(f"<li>{text(one)}</li>" for one in (*every[:MOST], *more))
    return f"<h3>{title}</h3><ul>{items}</ul>" if every else ""


def _entries(title: str, columns: t.Sequence[str], entries: t.Sequence[Json]) -> str:
    if not entries:
        return ""
    used = [key for key in columns if any(entry.get(key) not in (None, "") for entry in entries)]
    kinds = {key: "num" if holds_numbers(entries, key) else "text" for key in used}
    head = "".join(f'<th class="{kinds[key]}">{_TITLES.get(key, key.capitalize())}</th>' for key in used)
    rows = ["".join(_cell(key, entry.get(key), kinds[key]) for key in used) for entry in entries[:MOST]]
    return f"<h3>{title}{_cut(entries)}</h3>{table(f'<tr>{head}</tr>', (f'<tr>{row}</tr>' for row in rows), 'stack')}"


def _cell(key: str, value: t.Any, kind: str) -> str:
    wording = "" if value is None else duration(value) if key == "seconds" else value
    return f'<td class="{kind}" data-label="{_TITLES.get(key, key.capitalize())}">{text(wording)}</td>'


def _cut(entries: t.Sequence[t.Any]) -> str:
    return f" (the first {MOST} of {len(entries)})" if len(entries) > MOST else ""


def _tasks(tasks: t.Sequence[Json], failed: t.Sequence[Json]) -> str:
    """Every task with its time, in the order in which they ended."""
    chosen = tasks if len(tasks) <= MOST else [*failed[:MOST], *tasks[: MOST - len(failed[:MOST])]]
    longest = max((task["seconds"] for task in tasks), default=0.0) or 1.0
    rows = []
    for task in chosen:
        kind = {"changed": "warn", "ignored": "warn", "ok": "good", "skipped": "dim"}.get(task["status"], "bad")
        time_bar = f'<span class="bar" style="width:{100 * task["seconds"] / longest:.0f}%"></span>'
        rows.append(
            f'<tr><td class="{kind}">{text(task["status"])}</td><td class="text">{text(task["task"])}'
            f"<small>{text(task['message'])}</small></td><td>{text(task['host'])}</td>"
            f'<td class="num">{duration(task["seconds"])}{time_bar}</td></tr>'
        )
    head = '<tr><th>Status</th><th>Task</th><th>Host</th><th class="num">Time</th></tr>'
    return f"<h2>Tasks{_cut(tasks)}</h2>{table(head, rows, 'stack')}" if rows else ""
