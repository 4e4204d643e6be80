# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Decides where the consumers of a merged stream stand. Pure functions, but for one look at the backup's subjects.

A consumer stays where it is in the live stream. If returning messages are due to it, they are listed as pending, so
that the server delivers these and nothing else. Where that is impossible, the consumer goes back before the first one.
"""

from __future__ import annotations

import dataclasses
import functools
import itertools
import typing as t

from ..._base.times import SECOND
from ..._nats.model import Json
from ..._nats.subjects import filters_of, overlaps, takes
from ..._repository.checks.compare import feeds_copy, keeps_position
from ..._repository.local.consumer_states import standing_at
from ..._repository.local.merge_log import Merges
from ..._snapshot.ranges import HIGHEST, Ranges
from ..._snapshot.reader import Consumer
from ..._snapshot.states import time_ns
from ..._snapshot.v2.reader import Message
from .history import History, Kind
from .stored import Stop, Stored

# A cluster sends the state of a restored consumer to its servers in one message. And all states are in memory.
_MOST_PENDING, _MOST_OF_ALL = 20_000, 100_000
_MOST_KNOWN = 100_000
_ACK_WAIT = 30 * SECOND


@dataclasses.dataclass(frozen=True)
class Claim:
    """The messages of the backup that are due to a consumer: of its subjects, with these sequences, from a time on."""

    config: Json
    sequences: Ranges
    since_ns: int = 0

    def covers(self, message: Message) -> bool:
        """Whether a message of its subjects is due."""
        return message.sequence in self.sequences and message.time_ns >= self.since_ns


@dataclasses.dataclass
class Due:
    """The returning messages that are due to a consumer: their number, and the first of them.

    `finished`: how many of its subjects lie behind the first one, and are not due.
    """

    count: int = 0
    first: list[int] = dataclasses.field(default_factory=list)
    finished: int = 0
    last: int = 0


class Span(t.NamedTuple):
    """Up to so many messages between two sequences."""

    first: int
    last: int
    messages: int


@dataclasses.dataclass(frozen=True)
class Placed:
    """A consumer of the merged stream. `gets`: returning messages that it is sent although it had passed them.

    `repeats`: up to so many finished ones come again too. `lost`: the live stream did not have the consumer.
    `skipped`, `unproven`: returning messages that it had not finished in the backup, and does not get. The former were
    never delivered to it. It may have finished the latter.
    `acked_ahead`: up to so many more were acknowledged in the backup, but are ahead of its position.
    """

    consumer: Consumer
    gets: int = 0
    repeats: int = 0
    lost: bool = False
    skipped: Span | None = None
    unproven: Span | None = None
    acked_ahead: int = 0


class Consumers:
    """The consumers of one merge. `config`: of the stream. `redeliver`: all returning messages are due.

    `recreated`: the live consumers have never seen the backup's messages. That holds for each part of a merge.
    """

    def __init__(self, stored: Stored, history: History, config: Json, merges: Merges, *, redeliver: bool) -> None:
        self._stored, self._history, self.redeliver = stored, history, redeliver
        self._retention = config.get("retention") or "limits"
        own = [one for one in merges if one.backup == stored.id]
        self.recreated = history.kind is not Kind.SAME or (
            any(one.recreated for one in own) and not any(one.complete_until for one in own)
        )
        self._stay = not (redeliver or self.recreated) and self._retention == "limits"
        self._merged_before = any(one.backup for one in merges)
        self._backed_up = {one.name: one for one in stored.consumers}
        self._returning = Ranges()
        self._dues: dict[str, tuple[Claim, Due]] = {}

    def lost(self, live: t.Sequence[Consumer]) -> list[Consumer]:
        """The consumers of the backup that come back, because the live stream lacks them."""
        names = {one.name for one in live}
        lasting = [one for one in self._stored.consumers if one.name not in names and _is_worker(one.config)]
        if self._history.kind is Kind.SAME:
            # Such a consumer has ended by itself. Otherwise it went with its stream.
            lasting = [one for one in lasting if not one.config.get("inactive_threshold")]
        # The workers of a work queue share no subject. Another one has taken over.
        taken = [subject for one in live if _is_worker(one.config) for subject in filters_of(one.config)]
        taken = taken if self._retention == "workqueue" else []
        return [
            one for one in lasting if not any(overlaps(own, other) for own in filters_of(one.config) for other in taken)
        ]

    def wanted(self, live: t.Sequence[Consumer]) -> t.Callable[[Message], bool]:
        """The test for a message that the stream would keep. A queue drops what no consumer waits for."""
        if self._retention == "limits":
            return lambda _message: True
        claims = [self._claim(one) for one in (*live, *self.lost(live)) if not feeds_copy(one.config)]
        readers = functools.lru_cache(_MOST_KNOWN)(
            lambda subject: [one for one in claims if takes(one.config, subject)]
        )

        def test(message: Message) -> bool:
            found = readers(message.subject)
            return any(one.covers(message) for one in found) if found else self._retention == "workqueue"

        return test

    def _claim(self, consumer: Consumer) -> Claim:
        config, before = consumer.config, self._backed_up.get(consumer.name)
        queue = self._retention != "limits"
        # A server ignores the state of a consumer that is before its start.
        possible = Ranges(((int(config.get("opt_start_seq") or 1), HIGHEST),))
        if feeds_copy(config) or not (queue or keeps_position(config)):
            return Claim(config, Ranges())
        if self.redeliver:
            return Claim(config, possible)
        if before is not None:
            return Claim(config, _unfinished(before).common(possible))
        reads_old = config.get("deliver_policy", "all") in ("all", "by_start_sequence", "by_start_time")
        return Claim(config, possible if reads_old else Ranges(), time_ns(config.get("opt_start_time")))

    def place(
        self,
        live: t.Sequence[Consumer],
        shown: t.Mapping[str, int],
        held: Ranges,
        end: int,
        returning: Ranges,
        now: int,
        stop: Stop,
    ) -> list[Placed]:
        """All consumers of the merged stream. `held`, `end`: the sequences of the live stream, and its last one.

        `shown`: how far the API says that each has delivered.
        """
        history, lost = self._history, self.lost(live)
        self._count((*live, *lost) if self.redeliver else live, returning, stop)
        moved = history.sequences(held)
        everything, start = moved.joined(returning), held.first - 1 if held else end
        others = moved.without(returning)
        placed, room = list[Placed](), _MOST_OF_ALL
        for one in (*live, *lost):
            is_lost = len(placed) >= len(live)
            # A purge moves consumers, also if their stored states do not show it. A single deletion does not.
            passed = min(start, shown.get(one.name, start)) if history.kind is Kind.SAME else start
            own = _without_gone(one if is_lost else _renumbered(one, history, passed, end), everything)
            due = self._dues[one.name][1] if one.name in self._dues else Due()
            found = self._staying(own, due, others) if self._stay else self._with_due(own, due, others, now, room)
            room -= len(found.consumer.state.get("pending") or ())
            ahead = 0 if found.repeats else self._acked_ahead(own)
            placed.append(dataclasses.replace(found, lost=is_lost, acked_ahead=ahead))
        return placed

    def _acked_ahead(self, consumer: Consumer) -> int:
        """In a recreated mirror or a rolled-back stream, a consumer can be behind its position in the backup."""
        before = self._backed_up.get(consumer.name)
        if before is None or not self.recreated or self.redeliver or self._retention == "workqueue":
            return 0
        return self._returning.after(consumer.state["delivered"]["stream_seq"]).without(_unfinished(before)).count

    def due_among(self, name: str, sequences: Ranges) -> Ranges:
        """Those of these sequences that can be due to a consumer. Call `place` first."""
        known = self._dues.get(name)
        return sequences.common(known[0].sequences).common(self._returning) if known and known[1].count else Ranges()

    def _count(self, consumers: t.Sequence[Consumer], returning: Ranges, stop: Stop) -> None:
        """Find what is due to each consumer. What is known stays, so that publishers do not wait for it again."""
        if returning != self._returning:
            self._returning, self._dues = returning, {}
        unknown = []
        for one in consumers:
            claim, known = self._claim(one), self._dues.get(one.name)
            if known is not None and _same(known[0], claim):
                continue
            some, due = returning.common(claim.sequences), Due()
            if some and (filters_of(claim.config) != (">",) or claim.since_ns):
                unknown.append((claim, due))
            elif some:
                first = list(itertools.islice(some.each(), _MOST_PENDING + 1))
                due = Due(some.count, first, returning.after(some.first - 1).count - some.count, some.last)
            self._dues[one.name] = claim, due
        readers = functools.lru_cache(_MOST_KNOWN)(lambda name: [one for one in unknown if takes(one[0].config, name)])
        for message in self._stored.messages(stop, among=returning if unknown else Ranges()):
            for claim, due in readers(message.subject):
                if not claim.covers(message):
                    due.finished += bool(due.count)
                    continue
                due.count, due.last = due.count + 1, message.sequence
                if due.count <= _MOST_PENDING + 1:
                    due.first.append(message.sequence)

    def _staying(self, consumer: Consumer, due: Due, live: Ranges) -> Placed:
        """A consumer that keeps its position, with the returning messages that it has passed."""
        position, before = consumer.state["delivered"], self._backed_up.get(consumer.name)
        # Beyond the listed ones, messages of other subjects count too.
        unlisted = self._returning.between(due.first[-1] + 1, due.last) if due.count else Ranges()
        passed = Ranges.of(due.first).joined(unlisted).between(1, position["stream_seq"]).without(_pending(consumer))
        if not passed:
            return Placed(consumer)
        # Messages are delivered in order, so the deliveries since the backup show how far it can have come.
        was = before.state["delivered"] if before else {"consumer_seq": 0, "stream_seq": 0}
        deliveries = position["consumer_seq"] - was["consumer_seq"]
        if filters_of(consumer.config) == (">",):
            deliveries -= live.between(max(was["stream_seq"], passed.last) + 1, position["stream_seq"]).count
        reached = itertools.islice(passed.after(was["stream_seq"]).each(), max(deliveries, 0), None)
        skipped = passed.after(next(reached, passed.last + 1) - 1)
        spans = [
            Span(one.first, one.last, min(one.count, due.count)) if one else None
            for one in (skipped, passed.without(skipped))
        ]
        return Placed(consumer, skipped=spans[0], unproven=spans[1])

    def _with_due(self, consumer: Consumer, due: Due, live: Ranges, now: int, room: int) -> Placed:
        state, config = consumer.state, consumer.config
        delivered = int(state["delivered"]["stream_seq"])
        passed = [sequence for sequence in due.first if sequence <= delivered]
        if not passed:
            return Placed(consumer)
        gets = due.count if len(passed) == len(due.first) else len(passed)
        # What it has skipped at its start or in a merge counts as finished. A work queue has no finished messages.
        skipped = self._merged_before or config.get("deliver_policy", "all") not in ("all", "by_start_sequence")
        worked = (state["delivered"]["consumer_seq"] or skipped) and self._retention != "workqueue"
        pending = _pending(consumer)
        first = min(passed[0], pending.first) if pending else passed[0]
        finished = live.between(first, delivered).without(pending).count if worked else 0
        repeats = finished + due.finished + self._returning.between(first, passed[0] - 1).count
        most = _MOST_PENDING
        if config.get("deliver_subject") and int(config.get("max_ack_pending") or 0) > 0:
            most = min(most, int(config["max_ack_pending"]))  # the server would push them all at once
        # A pending message counts as delivered once. A consumer in memory may be created again from its floor.
        lists = (
            config.get("ack_policy") == "explicit" and config.get("max_deliver") != 1 and not config.get("mem_storage")
        )
        if repeats and lists and gets <= min(most, room):
            return Placed(_with_pending(consumer, passed, now), gets)
        return Placed(standing_at(consumer, min(passed[0] - 1, state["ack_floor"]["stream_seq"])), gets, repeats)


def _pending(consumer: Consumer) -> Ranges:
    return Ranges.of(sorted(map(int, consumer.state.get("pending") or ())))


def _is_worker(config: Json) -> bool:
    return bool(config.get("durable_name")) and not config.get("sourcing")


def _same(one: Claim, other: Claim) -> bool:
    """The configuration of a consumer is spelled differently in a snapshot."""
    return (filters_of(one.config), one.sequences, one.since_ns) == (
        filters_of(other.config),
        other.sequences,
        other.since_ns,
    )


def _unfinished(consumer: Consumer) -> Ranges:
    """The sequences that a consumer still needs, and those that it gave up."""
    state = consumer.state
    passed = state["delivered" if consumer.config.get("ack_policy") == "explicit" else "ack_floor"]["stream_seq"]
    listed = sorted({int(key) for name in ("pending", "redelivered") for key in state.get(name) or ()})
    return Ranges.of(listed).joined(Ranges(((passed + 1, HIGHEST),)))


def _renumbered(consumer: Consumer, history: History, start: int, end: int) -> Consumer:
    """A live consumer in the sequences of the merged stream. Its messages follow `start`, up to `end`.

    A consumer can be beyond that end: a copy goes on during its snapshot, and its start can be a later sequence.
    """
    state, end = dict(consumer.state), max(end + history.offset, int(consumer.config.get("opt_start_seq") or 0) - 1)
    for name in ("delivered", "ack_floor"):
        position = max(int(state[name]["stream_seq"]), start)
        # At the fork it has passed all that both have. The backup says what is due of the rest.
        state[name] = {**state[name], "stream_seq": min(position + history.offset * (position >= history.fork), end)}
    for name in ("pending", "redelivered"):
        state[name] = {
            str(history.sequence(int(key))): value for key, value in (state.get(name) or {}).items() if int(key) > start
        }
    return dataclasses.replace(consumer, state=state)


def _without_gone(consumer: Consumer, held: Ranges) -> Consumer:
    state = {name: consumer.state[name] for name in ("delivered", "ack_floor")}
    for name in ("pending", "redelivered"):
        left = {key: value for key, value in (consumer.state.get(name) or {}).items() if int(key) in held}
        if left:
            state[name] = left
    return dataclasses.replace(consumer, state=state)


def _with_pending(consumer: Consumer, sequences: t.Sequence[int], now: int) -> Consumer:
    """The consumer, so that it delivers these messages at once."""
    state, config = consumer.state, consumer.config
    overdue = now - max(int(config.get("ack_wait") or _ACK_WAIT), *(config.get("backoff") or (0,))) - 2 * SECOND
    times = dict.fromkeys(sequences, overdue)
    times.update((int(key), one["Timestamp"]) for key, one in (state.get("pending") or {}).items())
    # Servers move the floor by the numbers of the deliveries. In another order, it would pass pending messages.
    floor = int(state["ack_floor"]["consumer_seq"])
    pending = {
        str(sequence): {"Sequence": number, "Timestamp": times[sequence]}
        for number, sequence in enumerate(sorted(times), floor + 1)
    }
    count = max(int(state["delivered"]["consumer_seq"]), floor + len(pending))
    state = {
        **state,
        "ack_floor": {"consumer_seq": floor, "stream_seq": min(state["ack_floor"]["stream_seq"], min(times) - 1)},
        "delivered": {**state["delivered"], "consumer_seq": count},
        "pending": pending,
    }
    return dataclasses.replace(consumer, state=state)
