# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The recovery window: which points in time the backups can restore. Pure functions; all times are server time."""

from __future__ import annotations

import typing as t

from .._base.notes import Note
from .._base.times import time_text
from .._nats.model import Json
from .._snapshot.states import time_ns
from .local.set_file import Member
from .local.sets import BackupSet, in_ns
from .manifest import Manifest

#: The intact backups of an account, each with its entry in a set.
History = t.Iterable[tuple[Manifest, t.Optional[Member]]]
#: The causes of the warning `older_backup`.
FAILED, CHAIN_ENDED, HISTORY_MISSING = "later_backups_failed", "chain_ended", "history_missing"


class Span(t.NamedTuple):
    """A time range in nanoseconds, with both ends.

    Between two recovery points, every stream lacks the messages that came and went. Where acknowledgements delete
    messages, that is the rule, and `exact` is false.
    """

    first: int
    last: int
    exact: bool = True

    def dump(self) -> Json:
        """The range as results have it."""
        return {"from": time_text(self.first), "to": time_text(self.last)}


def span_of(manifest: Manifest, member: Member | None = None) -> Span:
    """The times that a backup restores. It lasts for as long as its set's `member` found the stream unchanged."""
    fast = host_ahead(manifest)
    last = confirmed_until(manifest.recovery_ns, fast, member)
    exact = manifest.chain is None or manifest.config.get("retention", "limits") == "limits"
    return Span(min(in_ns(manifest.since) - fast, last), last, exact)


def host_ahead(manifest: Manifest) -> int:
    """Before 1.3.0, only the recovery points of a chain had server time. They reveal a host whose clock was fast."""
    return max(0, in_ns(manifest.started_at) - manifest.recovery_ns)


def confirmed_until(recovery_ns: int, fast: int, member: Member | None) -> int:
    """The last time that a backup restores. `fast`: from `host_ahead`."""
    return max(recovery_ns, in_ns(member.current_at) - fast if member and member.current_at else 0)


class Behind(t.NamedTuple):
    """A stream whose backup is older than the user has asked for. `reached`: its time; empty if there is none."""

    reached: str = ""
    cause: str = HISTORY_MISSING
    reason: str = ""

    def warning(self, stream: str, subject: str = "") -> Note:
        """`subject`: what the message calls the stream."""
        text = f"its backup is from {self.reached or 'an earlier backup set'}"
        if self.cause == FAILED:
            text += f", and was carried over because later backups failed: {self.reason}"
        elif self.cause == CHAIN_ENDED:
            text += ", when its backup chain ended. Later messages are in the next full backup."
        elif self.reached:
            text += ". No backup covers the requested time, so any changes in between are missing."
        else:
            text = "its first usable backup is from after the requested time, so it is left out."
        return Note("older_backup", f"{subject or f'stream {stream}'}: {text}", cause=self.cause, stream=stream)


def joined(spans: t.Iterable[Span]) -> list[Span]:
    """The union of ranges, the earliest first."""
    found: list[Span] = []
    for one in sorted(spans):
        if found and one.first <= found[-1].last:
            found[-1] = Span(found[-1].first, max(found[-1].last, one.last), found[-1].exact and one.exact)
        else:
            found.append(one)
    return found


def restorable(account: str, history: History) -> list[Json]:
    """The ranges and gaps of each stream."""
    return [{"account": account, "stream": name, **_with_gaps(own)} for name, own in _by_stream(history)[0].items()]


def _by_stream(history: History) -> tuple[dict[str, list[Span]], dict[str, int]]:
    """The ranges of each stream, and when it was first created."""
    spans, created = dict[str, list[Span]](), dict[str, int]()
    for manifest, member in history:
        name, span = manifest.stream, span_of(manifest, member)
        spans.setdefault(name, []).append(span)
        created[name] = min(created.get(name, span.first), time_ns(manifest.created) or span.first)
    return {name: joined(own) for name, own in sorted(spans.items())}, created


def _with_gaps(ranges: t.Sequence[Span]) -> Json:
    return {
        "ranges": [{**one.dump(), "exact": one.exact} for one in ranges],
        "gaps": [Span(one.last, other.first).dump() for one, other in zip(ranges, ranges[1:])],
    }


def continuous_history(sets: t.Iterable[BackupSet]) -> list[Span]:
    """The ranges for which these sets have continuous history. It needs no key, so it cannot show single streams."""
    return joined(
        Span(in_ns(about.timing.since), max(one.finished_ns, in_ns(about.checked) if about.checked else 0))
        for one in sets
        if (about := one.about) and about.timing.since
    )


def describe_window(sets: t.Iterable[Json], history: History, current: t.Mapping[str, str]) -> Json:
    """`restorable` and `recovery_window` of an account in a report.

    The window is the newest range of continuous history. Its gaps are the times in it for which a stream lacks a
    backup. `sets`: from `describe_set`. `current`: how far the streams of the newest set reach if they are intact.
    """
    ranges, created = _by_stream(history)
    continuous = joined(Span(in_ns(one["from"]), in_ns(one["to"])) for each in sets for one in each["continuous"])
    found: Json = {"restorable": {name: _with_gaps(own) for name, own in ranges.items()}, "recovery_window": None}
    if not continuous:
        return found
    window, gaps = continuous[-1], list[Span]()
    for name in ranges.keys() | current.keys():
        own = ranges.get(name, [])
        starts = (created.get(name, 0), *(one.last for one in own))
        ends = (*(one.first for one in own), time_ns(current.get(name)))
        gaps += (Span(max(start, window.first), min(end, window.last)) for start, end in zip(starts, ends))
    gaps = joined(one for one in gaps if one.first < one.last)
    return {**found, "recovery_window": {**window.dump(), "gaps": [one.dump() for one in gaps]}}
