# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Retention rules: says which sets a policy keeps, and why. Pure functions; all times are UTC."""

from __future__ import annotations

import dataclasses
import datetime
import typing as t

from ..._base.text import count
from ..._base.values import period
from .sets import BackupSet, parse_moment

# What the times of two sets have in common if they are of the same period.
_PERIODS = {"hourly": "%Y-%m-%d %H:00", "daily": "%Y-%m-%d", "weekly": "%G-W%V", "monthly": "%Y-%m", "yearly": "%Y"}
DEFAULT_WINDOW = "7d"


@dataclasses.dataclass(frozen=True)
class Keep:
    """A policy. A set stays if any rule covers it; `None` is a rule that is not set.

    `last`: so many newest sets. `hourly` to `yearly`: one set for each of so many periods that have one.
    `days` and `within` (such as `1y6mo14d12h`) count back from the newest set, not from today: if backups stop, the
    rules do not empty the repository. So does `recovery_window`, which is `DEFAULT_WINDOW` for continuous history.
    """

    last: int | None = None
    days: float | None = None
    within: str | None = None
    hourly: int | None = None
    daily: int | None = None
    weekly: int | None = None
    monthly: int | None = None
    yearly: int | None = None
    recovery_window: str | None = None


def _back(moment: datetime.datetime, within: str) -> datetime.datetime:
    """The moment that is `within` earlier. The 31st becomes the last day of a shorter month."""
    length = period(within, "keep_within")
    count = moment.year * 12 + moment.month - 1 - length.months
    if count < 12:
        return datetime.datetime.min.replace(tzinfo=datetime.timezone.utc)
    year, month = divmod(count, 12)
    after = datetime.date(year + month // 11, (month + 1) % 12 + 1, 1)
    last_day = (after - datetime.timedelta(days=1)).day
    earlier = moment.replace(year=year, month=month + 1, day=min(moment.day, last_day))
    try:
        return earlier - datetime.timedelta(microseconds=length.rest // 1000)
    except OverflowError:
        return datetime.datetime.min.replace(tzinfo=datetime.timezone.utc)


def kept_by(sets: t.Sequence[BackupSet], keep: Keep, now: datetime.datetime) -> dict[str, list[str]]:
    """The rules that cover each finished set, by its name. `sets`: the oldest first."""
    dated = [(one, parse_moment(one.finished_at)) for one in sets if one.whole]
    found: dict[str, list[str]] = {one.name: [] for one, _moment in dated}
    if not dated:
        return found
    if keep.last:
        for one, _moment in dated[-keep.last :]:
            found[one.name].append(f"last {count(keep.last, 'set')}")
    # A set from the future, made while a clock was wrong, must not make the others look old.
    newest = min(max(moment for _one, moment in dated), now)
    limits = []
    if keep.days is not None:
        # More days than a calendar has keep everything.
        limits.append(
            (
                newest - datetime.timedelta(days=min(keep.days, newest.toordinal() - 2)),
                f"{keep.days:g} {'day' if keep.days == 1 else 'days'}",
            )
        )
    if keep.within is not None:
        limits.append((_back(newest, keep.within), keep.within))
    for limit, words in limits:
        for one, moment in dated:
            if moment >= limit:
                found[one.name].append(f"within {words}")
    for rule, form in _PERIODS.items():
        for name, when in _chosen(dated, getattr(keep, rule) or 0, form):
            found[name].append(f"{rule} ({when})")
    return {**found, **_for_window(dated, found, keep.recovery_window, newest)}


def _for_window(
    dated: t.Sequence[tuple[BackupSet, datetime.datetime]],
    rules: t.Mapping[str, list[str]],
    window: str | None,
    newest: datetime.datetime,
) -> dict[str, list[str]]:
    """The sets that only the recovery window keeps. The default reaches no further back than the other `rules`."""
    start = _back(newest, window or DEFAULT_WINDOW)
    if not window:
        start = max(start, min((moment for one, moment in dated if rules[one.name]), default=newest))
    needed = in_window([one for one, _moment in dated], start, every=bool(window))
    return {one.name: [f"recovery window ({window or DEFAULT_WINDOW})"] for one in needed if not rules[one.name]}


def in_window(
    sets: t.Sequence[BackupSet], start: datetime.datetime | None = None, *, every: bool = False
) -> list[BackupSet]:
    """The sets that restores to the times after `start` need: those with continuous history, or `every` one.

    Until a set is finished, the one before it says which streams exist. So that one is needed too.
    """
    finished = [one for one in sets if one.whole]
    inside = [
        bool(every or (one.about and one.about.timing.since))
        and (start is None or parse_moment(one.finished_at) > start)
        for one in finished
    ]
    return [one for number, one in enumerate(finished) if any(inside[number : number + 2])]


def _chosen(
    dated: t.Sequence[tuple[BackupSet, datetime.datetime]], count: int, form: str
) -> t.Iterator[tuple[str, str]]:
    """One set for each of the newest periods: the newest complete one, or the newest if none is complete."""
    periods: dict[str, BackupSet] = {}
    for one, moment in sorted(dated, key=lambda pair: pair[1]):
        when = moment.strftime(form)
        before = periods.get(when)
        if before is None or one.complete or not before.complete:
            periods[when] = one
    for when in sorted(periods, reverse=True)[:count]:
        yield periods[when].name, when
