# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The report at the end of every runbook. All have the same shape."""

from __future__ import annotations

import datetime
import re
import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.fold import fold
from ansible_collections.natsops.jetstream.plugins.module_utils._base.notes import Detail, details
from ansible_collections.natsops.jetstream.plugins.module_utils._base.text import and_more, shown
from ansible_collections.natsops.jetstream.plugins.module_utils._base.times import with_both_names
from ansible_collections.natsops.jetstream.plugins.module_utils._render.report import OUTCOMES, SCHEMA

if t.TYPE_CHECKING:
    from ansible_collections.natsops.jetstream.plugins.module_utils._render.terminal import Cause

    from .shared.results import Result

Json = dict[str, t.Any]
_TIME = "%Y-%m-%dT%H:%M:%SZ"
_UNDEFINED = re.compile(r"'\w+' is undefined|'\w+ object' has no attribute '\w+'")
_UNPARSED = re.compile("An unhandled exception occurred while templating|template error while templating")
_SENTENCES = ("evidence", "next")
#: Warnings on their way into a report. They pass through Ansible as JSON, which would strip a Note of its data.
Warnings = list[t.Union[str, Detail]]


# The fields of the entries of each list; the first ones an entry must have, the others are filled with their default.
_ENTRIES: dict[str, tuple[tuple[str, ...], Json]] = {
    "plan": (("step", "object"), {"reason": "", "effect": ""}),
    "results": (("step", "object", "status"), {"detail": "", "seconds": None}),
    "lost": (("account", "stream"), {"consumer": None, "since": None, "messages": None, "reason": ""}),
}


class Step(t.TypedDict, total=False):
    """An entry of a plan."""

    step: str
    object: str
    reason: str
    effect: str


class ResultEntry(t.TypedDict, total=False):
    step: str
    object: str
    status: str
    detail: str
    seconds: float | None


class Loss(t.TypedDict, total=False):
    account: str
    stream: str
    consumer: str | None
    since: str | None
    messages: int | None
    reason: str


class _Parts(t.TypedDict, total=False):
    verb: str
    outcome: str
    sentence: str
    changed: bool
    plan: list[Step]
    results: list[ResultEntry]
    lost: list[Loss]
    evidence: list[str]
    next: list[str]
    #: These two differ between runbooks. No runbook reads them again.
    streams: t.Sequence[t.Mapping[str, object]]
    details: dict[str, object]
    #: Only for the terminal. It is not part of the stored report.
    causes: list[Cause]


class Draft(_Parts, total=False):
    """What a runbook says about its run. With a `failure`, it has failed if it `acted`, and else refused."""

    warnings: Warnings
    failure: str
    acted: bool
    #: The phrases that `verdict.close` has put into the message.
    broken: list[str]
    unchecked: list[str]


class Report(_Parts, total=False):
    """A whole report."""

    schema: str
    warnings: list[str]
    warning_details: list[Detail]
    started_at: str
    finished_at: str
    duration: float
    check_mode: bool


class ReportError(ValueError):
    """The parts of a report do not have the shape of a report."""


def now() -> str:
    """The time, RFC 3339 in UTC, to the second."""
    return datetime.datetime.now(datetime.timezone.utc).strftime(_TIME)


def plain(value: t.Any, verbatim: t.Container[str] = ()) -> t.Any:
    """The same content in dicts, lists and scalars of Python's own types; no text in it can control a terminal.

    `verbatim`: keys whose texts stay as they are.
    """
    if isinstance(value, str):
        return shown(value, lines=True)
    if value is None or isinstance(value, (int, float)):
        return value
    if isinstance(value, t.Mapping):
        return {
            shown(key, lines=True): inner if key in verbatim and isinstance(inner, str) else plain(inner, verbatim)
            for key, inner in value.items()
        }
    return [plain(inner, verbatim) for inner in value] if isinstance(value, t.Iterable) else value


def make_report(parts: t.Mapping[str, t.Any], finished_at: str = "") -> Report:
    """A whole report from what a role gives.

    Needed: `verb`, `started_at`. `failure`: the sentence of a run that failed; `acted` says whether it had begun to
    change anything, which tells `failed` from `refused`. Raises ReportError for a field or an entry that is none.
    """
    given = {name: one for name, one in plain(parts).items() if name not in ("broken", "unchecked")}
    failure, acted = str(given.pop("failure", "") or ""), bool(given.pop("acted", False))
    finished_at = finished_at or now()
    report: Json = {
        "schema": SCHEMA,
        "verb": "",
        "started_at": "",
        "finished_at": finished_at,
        "duration": 0.0,
        "outcome": "",
        "sentence": "",
        "check_mode": False,
        "changed": False,
        **{name: [] for name in ("plan", "evidence", "results", "lost", "warnings", "next", "streams")},
        "details": {},
    }
    unknown = sorted(set(given) - {*report, "causes"})
    if unknown:
        raise ReportError(f"A report has no field {', '.join(unknown)}. Valid fields are {', '.join(report)}.")
    report.update({name: value for name, value in given.items() if value is not None})
    for name in ("verb", "started_at"):
        if not report[name]:
            raise ReportError(f"A report requires {name}.")
    report["duration"] = _seconds(report["started_at"], report["finished_at"])
    for name in _ENTRIES:
        report[name] = [_entry(name, entry) for entry in report[name]]
    for name in _SENTENCES:
        report[name] = list(dict.fromkeys(str(sentence).strip() for sentence in report[name] if sentence))
    report["warning_details"] = details(report["warnings"])
    report["warnings"] = fold(report["warning_details"])
    if failure:
        report["outcome"] = "failed" if acted else "refused"
        report["sentence"] = failure
    elif not report["outcome"]:
        kind = "planned" if report["check_mode"] else "done"
        report["outcome"] = kind if report["changed"] else "nothing_to_do"
    if report["outcome"] not in OUTCOMES:
        raise ReportError(f"outcome is {report['outcome']!r}; it must be one of {', '.join(OUTCOMES)}.")
    report["sentence"] = report["sentence"] or report["outcome"].replace("_", " ")
    return t.cast("Report", with_both_names(report))


def add_warnings(report: Report, warnings: t.Sequence[str], *, first: bool = False) -> None:
    """Add warnings to a finished report, after the others or `first`."""
    old, new = report["warning_details"], details(warnings)
    report["warning_details"] = new + old if first else old + new
    report["warnings"] = fold(report["warning_details"])


def lead_with(report: Report, warnings: t.Sequence[Detail]) -> None:
    """Put these warnings of modules first. The runbook may have added them too, each with its account."""
    others = [
        one
        for one in report["warning_details"]
        if not any(one == in_account(first, one["account"] or "") for first in warnings)
    ]
    report["warning_details"] = details(warnings) + others
    report["warnings"] = fold(report["warning_details"])


def module_warnings(result: Result, account: str = "") -> Warnings:
    """The warnings of a module. `account`: the one that it ran for; each message then begins with it."""
    return [in_account(one, account) for one in result.get("warning_details") or ()]


def in_account(warning: Detail, account: str) -> Detail:
    """The warning with this account in its data and before its message."""
    return {**warning, "account": account, "msg": f"{account}: {warning['msg']}"} if account else warning


def _entry(name: str, entry: t.Any) -> Json:
    needed, optional = _ENTRIES[name]
    if not isinstance(entry, dict) or set(needed) - set(entry):
        raise ReportError(f"{name}: entry {entry!r} must have {', '.join(needed)}.")
    odd = sorted(set(entry) - {*needed, *optional})
    if odd:
        raise ReportError(
            f"{name}: an entry has no field {', '.join(odd)}. Valid fields are {', '.join((*needed, *optional))}."
        )
    return {**{key: entry[key] for key in needed}, **optional, **entry}


def _seconds(started: str, finished: str) -> float:
    try:
        begin, end = (datetime.datetime.strptime(text, _TIME) for text in (started, finished))
    except ValueError:
        raise ReportError(
            f"started_at and finished_at must be timestamps such as 2026-11-22T10:15:00Z, not {started!r} and "
            f"{finished!r}."
        ) from None
    return max(0.0, (end - begin).total_seconds())


def sentence_of(result: object) -> str:
    """The sentence that matters of a task that failed: its own, or that of the item of a loop that failed."""
    if not isinstance(result, t.Mapping):
        return str(result)
    items = result.get("results")
    if isinstance(items, t.Sequence) and not isinstance(items, str):
        found = [sentence_of(item) for item in items if isinstance(item, t.Mapping) and item.get("failed")]
        if found:
            return f"{found[0]}{and_more(len(found) - 1)}"
    message = result.get("msg")
    if isinstance(message, t.Sequence) and not isinstance(message, str):
        message = " ".join(str(part) for part in message)
    errors = result.get("argument_errors")
    if errors:
        return f"{' '.join(str(error).rstrip('.') + '.' for error in errors)}"
    text = str(message or result.get("stderr") or result.get("reason") or "The task failed without a message.")
    # ansible-core before 2.19 adds where the error was.
    text = text.partition("\n\nThe error appears to be in")[0]
    # The list is so long that the terminal would cut the name of the wrong option out of the message.
    text = text.partition(" Supported parameters include: ")[0]
    # Its errors about templates quote the whole variable, with any password in it.
    if undefined := _UNDEFINED.search(text):
        return f"A variable cannot be evaluated: {undefined[0]}. Define it, or correct its name."
    if _UNPARSED.search(text):
        return "A variable is not a valid template. Tag a value that contains {{, {% or {# with !unsafe."
    # Ansible puts words of its own before an error.
    return re.sub(r"^.*?The filter plugin '[\w.]+' failed: |^Task failed: ", "", text, flags=re.DOTALL).strip()


def texts(warnings: t.Any) -> list[str]:
    """The warnings of a module as texts, in every version of ansible-core."""
    return [_warning(one) for one in warnings or ()]


def _warning(one: t.Any) -> str:
    event = one.get("event") if isinstance(one, t.Mapping) else getattr(one, "event", None)
    message = event.get("msg") if isinstance(event, t.Mapping) else getattr(event, "msg", None)
    return str(message or one)


def result_entry(name: str, target: str, status: str, detail: str = "", result: Result | None = None) -> ResultEntry:
    """An entry of a report's results."""
    return {
        "step": name,
        "object": target,
        "status": status,
        "detail": detail,
        "seconds": (result or {}).get("duration"),
    }
