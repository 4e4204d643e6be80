# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What a repository holds, what is wrong with it, and its trends. Pages and metrics are made from this."""

from __future__ import annotations

import datetime
import statistics
import typing as t

from .._base.account_directories import Activity, successors
from .._base.text import count, duration, size
from .._base.times import SECOND, parse_ns

Json = dict[str, t.Any]
SCHEMA = "natsops.backups/1"
#: The worst first.
SEVERITIES = ("lost", "error", "warning")
#: The words of these findings.
TRENDS = ("sets_stopped", "set_shrank", "sets_unverified")
# Fewer sets show no habit, and older ones an old one.
_FEWEST, _MOST = 6, 30
# Over a weekend, many streams get no message.
_QUIET = 3 * 86400.0
# Metadata alone has a few kilobytes.
_SMALL = 1 << 16


class Limits(t.NamedTuple):
    """Seconds: after `max_age` a newest backup is too old, after `max_unverified` the last full check is.

    `now`: the time, in seconds since 1970.
    """

    max_age: float | None = None
    max_unverified: float | None = None
    now: float = 0.0


_NO_LIMITS = Limits()


def make_overview(
    path: str, accounts: t.Sequence[Json], disk: int, *, title: str = "", limits: Limits = _NO_LIMITS
) -> Json:
    """The whole content of a report."""
    accounts = _with_superseded(accounts)
    problems = [
        problem
        for account in accounts
        for problem in _problems(account, limits)
        if "superseded_by" not in account or problem["id"] == "backup_damaged"
    ]
    current = [account for account in accounts if "superseded_by" not in account]
    problems.sort(key=lambda one: (SEVERITIES.index(one["severity"]), one["account"], one["stream"], one["set"]))
    rows = [row for account in current for row in account["streams"]]
    cells = [cell for row in rows for cell in row["cells"].values()]
    held = [row["newest"] for row in rows if row["newest"] and "backed_up" in row["newest"]]
    ages = [cell["current_at"] for cell in held if cell.get("current_at")]
    return {
        "schema": SCHEMA,
        "title": title or "JetStream backups",
        "path": path,
        "as_of": max((time for time in _times(accounts, cells) if time), default=""),
        "summary": {
            "accounts": len(current),
            "streams": len(held),
            "sets": sum(len(account["sets"]) for account in accounts),
            "messages": sum(cell["messages"] for cell in held),
            "bytes": sum(cell["bytes"] for cell in held),
            "disk": disk,
            "oldest": min(ages, default=""),
            "verified_full": sum(_is(cell, "verified", "level", "full") for cell in held),
            "drilled": sum(_is(cell, "drill", "passed", True) for cell in held),
            "problems": len(problems),
        },
        "problems": problems,
        "accounts": list(accounts),
    }


def _with_superseded(accounts: t.Sequence[Json]) -> list[Json]:
    """Add `superseded_by` to each directory whose account is now backed up into another one, as after a rename."""
    activities = []
    for account in accounts:
        if whole := [one for one in account["sets"] if one["whole"] and one["finished_at"]]:
            last = parse_ns(whole[-1]["checked"] or whole[-1]["finished_at"])
            times = [parse_ns(one["finished_at"]) for one in whole]
            activities.append(Activity(last, account["account"], account.get("account_id", ""), times))
    later = successors(activities)
    return [{**one, "superseded_by": later[one["account"]]} if one["account"] in later else one for one in accounts]


def _is(cell: Json, part: str, key: str, value: t.Any) -> bool:
    return bool(cell.get(part)) and cell[part].get(key) == value


def _times(accounts: t.Sequence[Json], cells: t.Sequence[Json]) -> t.Iterator[str]:
    for account in accounts:
        for one in account["sets"]:
            yield from (one["finished_at"], one["checked"])
    for cell in cells:
        yield cell.get("current_at") or cell.get("backed_up") or ""
        for part in ("verified", "drill"):
            yield (cell.get(part) or {}).get("time", "")


def _problems(account: Json, limits: Limits) -> t.Iterator[Json]:
    name = account["account"]

    def problem(word: str, severity: str, stream: str, where: str, text: str) -> Json:
        return {"id": word, "severity": severity, "account": name, "stream": stream, "set": where, "text": text}

    if not account["streams"]:
        yield _without_streams(problem, account)
    for one in account["sets"]:
        if not one["whole"]:
            yield problem("set_unfinished", "warning", "", one["set"], f"Unfinished backup set: {one['trouble']}")
        elif one["newest"] and not one["complete"]:
            text = "The latest backup set is incomplete: at least one stream has no current backup in it."
            yield problem("set_incomplete", "error", "", one["set"], text)
    for word, where, text in trends(account["sets"], limits.now, limits.max_unverified):
        yield problem(word, "warning", "", where, text)
    yield from (_of_vanished(problem, one) for one in account.get("vanished") or ())
    for row in account["streams"]:
        found: dict[str, list[str]] = {}
        for where, cell in row["cells"].items():
            for one in cell.get("problems") or ():
                found.setdefault(f"Damaged: {one['message']} ({one['id']})", []).append(where)
        for text, places in found.items():
            # Sets share what did not change: one damaged file can be in many.
            where = account["newest"] if account["newest"] in places else places[-1]
            also = f"; also in {count(len(places) - 1, 'other set')}" if len(places) > 1 else ""
            severity = "lost" if where == account["newest"] else "error"
            yield problem("backup_damaged", severity, row["stream"], where, f"{text}{also}")
        if account["newest"] in row["cells"]:
            cell = row["cells"][account["newest"]]
            yield from _of_newest(problem, row["stream"], account["newest"], cell, limits)


def _of_vanished(problem: t.Callable[..., Json], one: Json) -> Json:
    kept = f"since {one['since'][:16]}Z. This set is kept until you restore the stream or accept the loss."
    if one["exists"]:
        return problem("stream_went_back", "warning", one["stream"], one["set"], f"Messages missing {kept}")
    return problem("stream_deleted", "warning", one["stream"], one["set"], f"Stream missing {kept}")


def _without_streams(problem: t.Callable[..., Json], account: Json) -> Json:
    if account.get("encrypted") and account.get("stream_names"):
        text = f"The streams are encrypted: {', '.join(account['stream_names'])}. Set identity_file to see details."
        return problem("encrypted", "warning", "", "", text)
    if account.get("encrypted"):
        return problem("encrypted", "warning", "", "", "The streams are encrypted. Set identity_file to list them.")
    return problem("no_backups", "error", "", "", "The account has no stream backups.")


def _of_newest(problem: t.Callable[..., Json], stream: str, where: str, cell: Json, limits: Limits) -> t.Iterator[Json]:
    reason = cell.get("reason", "")
    if cell["status"] in ("failed", "carried"):
        old = "an older one was carried over" if cell["status"] == "carried" else "the latest set has none"
        yield problem(f"backup_{cell['status']}", "error", stream, where, f"The last backup failed, so {old}: {reason}")
    elif cell["status"] == "skipped":
        yield problem("backup_skipped", "warning", stream, where, f"Not backed up: {reason}")
    if cell.get("suspect"):
        text = f"Suspect: {cell['suspect']}. Keep the earlier backups."
        yield problem("backup_suspect", "error", stream, where, text)
    drill = cell.get("drill")
    if drill and not drill["passed"]:
        text = f"The restore drill at {drill['time'][:16]}Z failed with status {drill['status']}."
        yield problem("drill_failed", "error", stream, where, text)
    at = cell.get("current_at") or cell.get("backed_up")
    if limits.max_age is not None and at and limits.now - seconds(at) > limits.max_age:
        yield problem("backup_old", "error", stream, where, f"Backup too old: its recovery point is {at[:16]}Z.")


def seconds(moment: str) -> float:
    """Seconds since 1970 of an RFC 3339 time in UTC."""
    text = moment[:19]
    return datetime.datetime.strptime(text, "%Y-%m-%dT%H:%M:%S").replace(tzinfo=datetime.timezone.utc).timestamp()


def taken(one: Json) -> float:
    """Seconds that the run took that made this finished set. Its name says when the run began."""
    try:
        begun = datetime.datetime.strptime(one["set"][:15], "%Y%m%dT%H%M%S").replace(tzinfo=datetime.timezone.utc)
    except ValueError:
        return 0.0
    return max(0.0, seconds(one["finished_at"]) - begun.timestamp())


def trends(sets: t.Sequence[Json], now: float, max_unverified: float | None) -> t.Iterator[tuple[str, str, str]]:
    """The findings about the sets of an account, the oldest first: word, name of the set, sentence.

    `max_unverified`: seconds after which the last full check is too long ago.
    """
    whole = [one for one in sets if one["set"] and one["whole"] and one["finished_at"]]
    if not whole:
        return
    newest = whole[-1]
    if max_unverified is not None:
        last = max(one.get("verified") or "" for one in whole)
        if now - seconds(last or whole[0]["finished_at"]) > max_unverified:
            wording = (
                f"The last full verification was at {last[:16]}Z." if last else "No backup was ever fully verified."
            )
            yield "sets_unverified", newest["set"], wording
    recent = whole[-_MOST:]
    if len(recent) < _FEWEST:
        return
    ends = [seconds(one["finished_at"]) for one in recent]
    usual = statistics.median(after - before for before, after in zip(ends, ends[1:]))
    if now - ends[-1] > max(5 * usual, _QUIET):
        runs = seconds(newest["checked"]) > ends[-1]
        why = (
            "Backups run, but no stream changes. Check that applications still publish, and that this is the right"
            " cluster."
            if runs
            else "Check that scheduled backups still run."
        )
        rhythm = duration(round(usual))
        yield (
            "sets_stopped",
            newest["set"],
            f"No new backup set since {newest['finished_at'][:16]}Z. The usual interval was {rhythm}. {why}",
        )
    before = statistics.median(one["size"] for one in recent[:-1])
    if before > _SMALL and newest["size"] < before / 2:
        text = f"The backup set shrank from a typical {size(before)} to {size(newest['size'])}. Check for missing data."
        yield "set_shrank", newest["set"], text


def length(span: Json) -> float:
    """The seconds of a time range."""
    return (parse_ns(span["to"]) - parse_ns(span["from"])) / SECOND
