# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Tells a purge from ordinary removal, by the counts in two states of one stream. Pure, and only for `verdict`.

Each setting that removes messages explains at most so many. What exceeds their sum was purged or deleted.
"""

from __future__ import annotations

import dataclasses
import typing as t

from .._nats.model import BUCKETS
from .removal import LIMITS, Rules
from .states import CLOCKS_NS, State

#: What can hide a purge, by the code in results.
CAUSES = {
    "acknowledgements": "acknowledgements",
    "ttl": "expiry by per-message TTLs or schedules",
    "overwrites": "overwritten values or rollups",
    "limits": "removal by its size limits",
    "max_age": "expiry by max_age",
    "merge": "the gaps that a merge has left",
}
# A message is rarely so many times as large as the average one.
_OUTLIER = 16
# Bytes that a stored message takes at least, and at most beside its headers and payload.
_LEAST, _SUBJECT = 16, 256
# For states without the server's max_payload. Few servers allow more.
_LARGEST = 8 << 20


class Removal(t.NamedTuple):
    """The `messages` that went between two states. At least `purged` of them were purged or deleted.

    `by_change`: at least so many went because the configuration changed. `cause`: what may hide a purge of the rest.
    `oldest`: at most so many went because of their age or a size limit, which take the oldest messages first.
    """

    messages: int = 0
    purged: int = 0
    by_change: int = 0
    cause: str = ""
    oldest: int = 0


def removal(before: State, now: State, earlier: t.Sequence[State] = ()) -> Removal:
    """Compare two states of one stream. `earlier`: those up to `before`. They tell how old its messages are."""
    old, new = before.traits.rules, now.traits.rules
    if old is None or new is None or (interval := _Interval(before, now, earlier, old)).removed <= 0:
        return Removal()
    bounds = unchanged = interval.bounds(old, queue=before.traits.queue)
    if (old, before.traits.queue) != (new, now.traits.queue):
        bounds = interval.bounds(_strictest(old, new), queue=before.traits.queue or now.traits.queue)
    purged, without_change = (
        max(0, interval.removed - sum(most for most, _certain in one.values())) for one in (bounds, unchanged)
    )
    cause = next((name for name, (most, certain) in bounds.items() if most > 0 and not certain), "")
    oldest = bounds["limits"][0] + bounds["max_age"][0]
    return Removal(interval.removed, purged, max(0, without_change - purged), cause, oldest)


def _first_after(states: t.Sequence[State], time_ns: int) -> t.Sequence[State]:
    """The first state that lasted beyond that time, if any. `bisect` takes no key before Python 3.10."""
    low, high = 0, len(states)
    while low < high:
        middle = (low + high) // 2
        low, high = (low, middle) if states[middle].seen_ns > time_ns else (middle + 1, high)
    return states[low : low + 1]


def _strictest(old: Rules, new: Rules) -> Rules:
    """All that either configuration removes."""
    fields: dict[str, t.Any] = {
        **{name: min(filter(None, (getattr(old, name), getattr(new, name))), default=0) for name in LIMITS},
        **{name: getattr(old, name) or getattr(new, name) for name in ("ttl", "rollups", "schedules")},
    }
    # Under either discard policy, a lower limit removes the oldest messages at once.
    lowered = (fields["max_msgs"], fields["max_bytes"]) != (old.max_msgs, old.max_bytes)
    return dataclasses.replace(new, drops_old=old.drops_old or new.drops_old or lowered, **fields)


class _Interval:
    def __init__(self, before: State, now: State, earlier: t.Sequence[State], old: Rules) -> None:
        self._before, self._now, self._earlier, self._old = before, now, earlier, old
        self._new = now.last_seq - before.last_seq
        self._first = before.first_seq if before.messages else before.last_seq + 1
        # The sequences that left at the front.
        self._front = (now.first_seq if now.messages else now.last_seq + 1) - self._first
        # After a merge, the stream can have older messages than before.
        self.removed = before.messages + self._new - now.messages + max(0, -self._front)
        self._is_mirror = before.traits.mirror
        if self._is_mirror:
            # It skips the sequences that its origin no longer has, so only its earlier messages can be counted.
            self.removed = before.messages - min(now.messages, max(0, before.last_seq + 1 - self._first - self._front))

    def bounds(self, rules: Rules, *, queue: bool) -> dict[str, tuple[int, bool]]:
        """For each cause, the most messages that it can have removed, and whether that excludes a harmful purge."""
        shrinks = queue or rules.ttl or rules.schedules or rules.rollups or bool(rules.max_msgs_per_subject)
        return {
            "acknowledgements": (self.removed - self._undelivered() if queue else 0, False),
            "ttl": (self.removed if rules.ttl or rules.schedules else 0, False),
            "overwrites": (self._overwritten(rules, queue=queue), False),
            "limits": self._pushed_out(rules, shrinks=shrinks),
            "max_age": self._expired(rules),
        }

    def _undelivered(self) -> int:
        """At least so many messages left a queue although a consumer had yet to receive them."""
        most, later = 0, self._now.durables or {}
        for name, was in (self._before.durables or {}).items():
            now = later.get(name)
            if now and (now.created, now.filters) == (was.created, was.filters) and now.deliveries >= was.deliveries:
                left = 0 if now.reached >= self._before.last_seq else now.pending
                waiting = was.pending - left
                if not (now.filters or self._is_mirror):
                    # It has passed the new messages too. Earlier sequences can have been empty.
                    empty = max(0, self._before.last_seq - was.reached - was.pending)
                    waiting = max(waiting, now.reached - was.reached - empty)
                # The stream's own count has to agree, because servers can miscount pending messages.
                waiting = min(waiting, self.removed - was.unacknowledged)
                most = max(most, waiting - (now.deliveries - was.deliveries))
        return most

    def _overwritten(self, rules: Rules, *, queue: bool) -> int:
        a, b, limit = self._before, self._now, rules.max_msgs_per_subject
        if queue and self._new and (limit or rules.rollups):
            # The later message can be acknowledged by now, so the subjects show nothing.
            is_unbounded = rules.rollups or limit != self._old.max_msgs_per_subject
            return self.removed if is_unbounded else min(self.removed, self._new)
        if not self._now.messages:
            return self.removed if rules.objects and a.subjects < 2 else 0  # the chunks of an aborted upload
        if rules.objects:
            # Clients purge the chunks of an object that they replace or delete. Its metadata keep their subject.
            return self.removed if 2 * b.subjects + 1 >= a.subjects or not b.subjects else 0
        # A later message on a subject keeps that subject. States of some versions lack the number.
        most = self.removed - (max(0, a.subjects - b.subjects) if b.subjects else 0)
        if limit != self._old.max_msgs_per_subject:
            return most
        if rules.rollups and not (limit and self._now.stream.startswith(BUCKETS)):
            rolled_up_all = self._now.first_seq > self._before.last_seq
            return 0 if not self._new else self.removed if rolled_up_all else most
        return min(most, self._new * (limit if rules.rollups else bool(limit)))

    def _pushed_out(self, rules: Rules, *, shrinks: bool) -> tuple[int, bool]:
        """`shrinks`: the stream can have been full in between, also if it is not at the later one."""
        before, now = self._before, self._now
        if not (rules.drops_old and self._front > 0):
            return 0, True
        average = max(one.bytes // max(one.messages, 1) for one in (before, now))
        room = rules.max_bytes - now.bytes
        if now.messages and (0 < rules.max_msgs <= now.messages or (rules.max_bytes and room < 2 * average)):
            return self._front, now.first_seq <= before.last_seq
        by_count = max(0, before.messages + self._new - rules.max_msgs) if shrinks and rules.max_msgs else 0
        by_size = shrinks and 0 < rules.max_bytes < before.bytes + self._new * _OUTLIER * average
        if rules.max_bytes and now.messages and not by_size:
            # The last message that had to go was larger than the room that is left.
            max_payload = now.max_payload or before.max_payload or _LARGEST
            largest = min(max_payload, now.traits.max_msg_size or max_payload) + _SUBJECT
            if now.first_seq <= before.last_seq + 1:
                never_full = before.bytes + now.bytes <= rules.max_bytes
                largest = 0 if never_full else min(largest, before.bytes - _LEAST * (before.messages - 1))
            by_size = room < largest
        could_fill = self._new or rules.max_bytes != self._old.max_bytes
        return self._front if could_fill and by_size else min(self._front, by_count), False

    def _expired(self, rules: Rules) -> tuple[int, bool]:
        if not rules.max_age or self._front <= 0:
            return 0, True
        before, now = self._before, self._now
        cutoff = now.read_ns + CLOCKS_NS - rules.max_age
        young = [self._first + self._front]
        for state in (*_first_after(self._earlier, cutoff), before, now):
            young += [state.first_seq] if state.messages and state.first_ts > cutoff else []
            young += [state.last_seq] if state.last_ts > cutoff and state.last_seq >= self._first else []
            # A mirror keeps the times of its origin.
            young += [state.last_seq + 1] if state.seen_ns > cutoff and not self._is_mirror else []
        youngest = before.last_ts if self._first + self._front <= before.last_seq + 1 else now.last_ts
        # Only a message that is still there needs the tolerance: it is younger than the removed ones.
        is_due = youngest <= cutoff - CLOCKS_NS or (bool(now.messages) and now.first_ts <= cutoff)
        is_early = bool(before.messages) and before.first_ts > cutoff - CLOCKS_NS
        return max(0, min(young) - self._first), is_due and not is_early
