# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The checks. Pure functions of public results and of what the test has observed itself."""

from __future__ import annotations

import collections
import dataclasses
import datetime
import itertools
import statistics
from collections.abc import Iterable, Iterator, Sequence
from typing import Any, NamedTuple

from servers.oracle import Message, parse_time

from .clock import DAY
from .processes import Result
from .truth import Account, Point, Stream, Truth, rfc3339

#: The restorable ranges of each stream.
Ranges = dict[str, list[tuple[int, int]]]
DEFAULT_WINDOW = "7d"
_PERIODS = {"daily": "%F", "weekly": "%G-%V", "monthly": "%Y-%m"}


class Finding(NamedTuple):
    kind: str
    text: str


class Restore(NamedTuple):
    """A point-in-time restore into an empty server, and what a plain client found there."""

    time: int
    result: Result
    account: Account
    #: Empty for all streams.
    selected: frozenset[str] = frozenset()

    def __str__(self) -> str:
        codes = sorted({one["code"] for one in self.result.get("warning_details", ())})
        target = f"to {rfc3339(self.time)}" if self.time else "of the newest set"
        return f"the restore {target} ({self.result.get('msg')} Warnings: {codes})"


def warns(result: Result, code: str, stream: str | None = None) -> bool:
    return any(one["code"] == code and one.get("stream") in (None, stream) for one in result.get("warning_details", ()))


def ranges_of(listing: Result) -> Ranges:
    return {
        one["stream"]: [(parse_time(each["from"]), parse_time(each["to"])) for each in one["ranges"]]
        for one in listing.get("restorable", ())
    }


def covers(ranges: Ranges, stream: str, start: int, end: int) -> bool:
    return any(first <= start and end <= last for first, last in ranges.get(stream, ()))


def difference(found: Stream | None, wanted: Stream | None) -> str:
    if found is None or wanted is None:
        return "is missing" if wanted else "did not exist"
    parts = {
        "lacks messages": sorted(one.seq for one in wanted.messages - found.messages),
        "has extra messages": sorted(one.seq for one in found.messages - wanted.messages),
        "differs in": sorted(
            key for key in found.config | wanted.config if found.config.get(key) != wanted.config.get(key)
        ),
    }
    return ", ".join(f"{text} {items}" for text, items in parts.items() if items) or "is exact"


def _nearest(points: Iterable[Point], name: str, time: int = 0) -> Iterator[Point]:
    """The points that can be the first one in the repository. One that ran at `time` can be on either side of it."""
    for point in points:
        yield point
        if point.is_certain(name) and not point.began < time < point.ended:
            return


def _with_proven_limits(earlier: Stream, later: Stream | None, time: int) -> Stream:
    """The earlier stream with each later limit that must have applied by then.

    What the later point still has from before that time was there at that time. So a limit that this breaks was raised.
    """
    if later is None or later.created != earlier.created:
        return earlier
    revisions = collections.Counter(one.subject for one in later.messages if one.time_ns <= time)
    needed = {"max_msgs": revisions.total(), "max_msgs_per_subject": max(revisions.values(), default=0)}
    raised = {name: later.config[name] for name, need in needed.items() if 0 < earlier.config[name] < need}
    return Stream(earlier.config | raised, earlier.messages, earlier.created)


def _interpolated(earlier: Stream, added: Iterable[Message], time: int) -> set[Message]:
    """The messages that docs/restore.md promises for a time between two recovery points."""
    kept, revisions = list[Message](), collections.Counter[str]()
    for one in sorted(earlier.messages | {one for one in added if one.time_ns <= time}, key=lambda one: -one.seq):
        revisions[one.subject] += 1
        if not (
            0 < earlier.config["max_msgs_per_subject"] < revisions[one.subject]
            or len(kept) == earlier.config["max_msgs"]
        ):
            kept.append(one)
    return set(kept)


@dataclasses.dataclass
class History:
    """The truth, and the recovery points that one repository has received, oldest first."""

    truth: Truth
    points: list[Point] = dataclasses.field(default_factory=list)
    #: The first point that came with a set of its own. A fetched set has the earlier ones only in its chains.
    first_set: int = 0

    def _before(self, name: str, time: int) -> list[Point]:
        return list(_nearest((one for one in reversed(self.points) if one.began < time), name, time))

    def shows(self, restore: Restore, name: str, time: int) -> bool:
        """Whether a restored stream is what the live one was at that time.

        There is one excuse. Code: `moment_between`. Precondition: the stream changed since the last recovery point.
        Bound: what that point and the very next one cannot tell, so it never covers a point that has disappeared.
        """
        found, wanted = restore.account.get(name), self.truth.at(time).get(name)
        if found == wanted:
            return True
        if not (found and wanted and warns(restore.result, "moment_between", name)):
            return False
        for before, after in itertools.product(
            self._before(name, time), _nearest((one for one in self.points if one.ended > time), name, time)
        ):
            earlier, later = before.account.get(name), after.account.get(name)
            if earlier and found.config == (earlier := _with_proven_limits(earlier, later, time)).config:
                added = later.messages if later and later.created == earlier.created else frozenset()
                # A continuous backup can also have read messages that were deleted before its next interval.
                caught = {one for one in found.messages & self.truth.published if one.time_ns > before.ended}
                promised = _interpolated(earlier, added | caught, time)
                if wanted.messages & promised <= found.messages <= wanted.messages | promised:
                    return True
        return False

    def exact_streams(self, restore: Restore) -> set[str]:
        return {name for name in restore.account if self.shows(restore, name, restore.time)}

    def check_restore(self, restore: Restore, ranges: Ranges, *, hidden_damage: bool = False) -> Iterator[Finding]:
        """A listed time restores exactly, and any other fails or warns.

        `hidden_damage`: the test has changed the content of an object, and no verification has read it yet. Then a
        listed time may fail or warn too.
        """
        time, result, wanted = restore.time, restore.result, self.truth.at(restore.time)
        listed = {name for name in ranges if covers(ranges, name, time, time)}
        if result.get("failed"):
            if listed and not hidden_damage:
                yield Finding("listed_time_fails", f"{sorted(listed)} are listed, but {restore} failed")
            return
        # No restore can know of a stream that no backup had seen by then.
        known = {
            name for name in wanted for one in self._before(name, time) if one.is_certain(name) and name in one.account
        }
        for name in sorted(listed | (restore.selected or known) | restore.account.keys()):
            exact, warned = self.shows(restore, name, time), warns(result, "older_backup", name)
            if name not in restore.account:
                # Once a deleted stream's backups have expired, no warning can name it.
                expired = name not in ranges and name not in self.points[-1].account
                warned |= any(
                    one["code"] in ("older_backup", "stream_skipped") and (expired or one["stream"] == name)
                    for one in result["warning_details"]
                )
            text = f"{name} {difference(restore.account.get(name), wanted.get(name))} after {restore}"
            if not (exact or warned):
                yield Finding("listed_time_differs" if name in listed else "silent_loss", text)
            elif name in listed and warned and not hidden_damage:
                yield Finding("false_older_backup" if exact else "listed_time_warns", text)
            elif name not in listed and not (warned or warns(result, "backup_suspect", name)):
                yield Finding("unlisted_time_silent", text)
        yield from self._check_recovery_points(restore)

    def _check_recovery_points(self, restore: Restore) -> Iterator[Finding]:
        result = restore.result
        reached = {
            one["stream"]: parse_time(one["recovery_point"]) for one in result["streams"] if one.get("recovery_point")
        }
        if not result.get("recovery_point") or restore.account.keys() - reached.keys():
            yield Finding("no_recovery_point", str(restore))
        elif parse_time(result["recovery_point"]) != min(reached.values()):
            yield Finding("wrong_recovery_point", f"{result['recovery_point']} is not the streams' oldest in {restore}")
        for name, time in reached.items():
            last = max(
                (
                    one.began
                    for one in self.points
                    if one.is_certain(name) and one.ended <= restore.time and name in one.account
                ),
                default=0,
            )
            earliest = 0 if warns(result, "older_backup", name) else last
            # Between two points, a restore may name the earlier one, and add what it knows of the time since.
            between = last <= time and warns(result, "moment_between", name) and self.shows(restore, name, restore.time)
            if not (earliest <= time <= restore.time and (between or self.shows(restore, name, time))):
                state = difference(restore.account.get(name), self.truth.at(time).get(name))
                yield Finding("wrong_recovery_point", f"{name} {state} for {rfc3339(time)}, reported by {restore}")

    def check_newest(self, restore: Restore) -> Iterator[Finding]:
        """A restore without a time gives the last successful backup, or that of a later run which failed."""
        if restore.result.get("failed"):
            yield Finding("newest_set_fails", str(restore))
            return
        for name, wanted in [one for one in self.points if one.certain][-1].account.items():
            candidates = _nearest(reversed(self.points), name)
            if all(restore.account.get(name) != one.account.get(name) for one in candidates):
                yield Finding(
                    "newest_set_differs", f"{name} {difference(restore.account.get(name), wanted)} after {restore}"
                )

    def check_window(self, ranges: Ranges, since: int) -> Iterator[tuple[int, Finding]]:
        """The list covers all continuous history from `since` on. Yields each gap with its start."""
        points = [one for one in self.points if one.certain and one.began >= since]
        for before, after in itertools.pairwise(points):
            for name, stream in before.account.items():
                same = name in after.account and after.account[name].created == stream.created
                if (
                    same
                    and after.continues
                    and before.is_certain(name)
                    and not covers(ranges, name, before.ended, after.began)
                ):
                    yield (
                        before.ended,
                        Finding(
                            "window_gap", f"{name} is not listed from {rfc3339(before.ended)} to {rfc3339(after.began)}"
                        ),
                    )

    def window_start(self, keep: dict[str, Any], host_time: float) -> int:
        """From when a prune at this time of the host must keep all history."""
        limit = host_time - int(keep.get("recovery_window", DEFAULT_WINDOW).removesuffix("d")) * DAY
        start = max((one.ended for one in self.points if one.host_time < limit), default=0)
        if "recovery_window" in keep or not self.points:
            return start
        # The default reaches no further back than the oldest set that the other rules keep.
        sets = self.points[self.first_set :]
        kept = sets[-keep.get("last", 1) :]
        for rule in keep.keys() & _PERIODS.keys():
            newest = {
                datetime.datetime.fromtimestamp(one.host_time, datetime.UTC).strftime(_PERIODS[rule]): one
                for one in sets
            }
            kept += [newest[period] for period in sorted(newest)[-keep[rule] :]]
        return max(start, min(one.began for one in kept))

    def worsened(self, before: Iterable[Restore], after: Iterable[Restore], since: int = 0) -> list[Restore]:
        """The restores of `after` that have lost a stream which the same restore of `before` had exactly."""
        return [
            new
            for old, new in zip(before, after, strict=True)
            if new.time >= since and self.exact_streams(old) - self.exact_streams(new)
        ]

    def check_prune(self, before: list[Restore], after: list[Restore], since: int) -> Iterator[tuple[int, Finding]]:
        """A prune costs no restore in the window, with or without damage."""
        for one in self.worsened(before, after, since):
            yield one.time, Finding("prune_loses_history", f"{one} was exact before the prune")


def check_verification(affected: Sequence[Restore], what: str, *, passed: bool) -> Iterator[Finding]:
    """A full verification reports all damage that affects a restore."""
    if affected and passed:
        yield Finding("damage_unreported", f"{what} passed, but the damage affects {affected[0]}")


def check_skew_warning(backup: Result, offset: float) -> Iterator[Finding]:
    """A backup warns if the host's clock is 30 seconds off, and not if it is right."""
    if abs(offset) >= 30 and not warns(backup, "clock_skew"):
        yield Finding("skew_unreported", "a backup with a wrong clock did not warn")
    elif not offset and warns(backup, "clock_skew"):
        yield Finding("false_clock_skew", "a backup with the right clock warned")


def check_growth(name: str, samples: Sequence[tuple[int, int]], settled: int) -> Iterator[Finding]:
    """A cost levels off from the day `settled`, when retention deletes as much as backups add. `samples`: by day.

    Chains make costs rise and fall. So this compares the two halves of that time, and reports if both the median and
    the peak grew at least half as fast as the repository's age, and the cost has not fallen back at the end.
    """
    steady = [one for one in samples if one[0] >= settled]
    if len(steady) < 6 or steady[-1][0] - settled < 25:
        return
    (early_days, early), (late_days, late) = zip(*steady[: len(steady) // 2]), zip(*steady[len(steady) // 2 :])
    limit = (1 + statistics.mean(late_days) / statistics.mean(early_days)) / 2
    first, second = statistics.median(early), statistics.median(late)
    last_week = statistics.median(value for day, value in steady if day > late_days[-1] - 7)
    if min(second, last_week) > first * limit and max(late) > max(early) * limit:
        yield Finding("growth", f"{name}: {first:.0f} from day {early_days[0]}, {second:.0f} from day {late_days[0]}")
