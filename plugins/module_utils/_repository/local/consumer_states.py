# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Completes the states of the consumers in an archive: where each started, and which messages it gave up.

Increments and the snapshots of a 2.15 cluster have only what the API shows of a consumer: positions and counts. The
messages of the archive show the rest. A work queue or an interest stream deletes a message when no consumer needs it.
So if it still has one that all consumers have passed, one of them gave it up.
"""

from __future__ import annotations

import collections
import dataclasses
import functools
import typing as t

from ..._base.text import listing
from ..._nats.model import Json, StoredMessage, is_queue, replicas_of
from ..._nats.normal import consumer_changes
from ..._nats.subjects import takes
from ..._nats.unfinished import application_consumer
from ..._snapshot.reader import Consumer, Snapshot
from ..._snapshot.states import time_ns
from ..checks.compare import keeps_position, may_give_up
from ..checks.suspect import as_ranges
from ..manifest import ConsumerRecord, sequences

if t.TYPE_CHECKING:
    from ..._snapshot.v2.reader import Message
    from ..checks.backup import Backup

Stop = t.Optional[t.Callable[[], bool]]
# A cluster sends the state of a restored consumer to its servers in one message.
_MOST_MARKED = 20_000
_MOST_REMEMBERED = 100_000


def is_incomplete(backup: Backup) -> bool:
    """Whether a consumer may need another state than it has in the archive. If not, nobody has to read that."""
    releases = is_queue(backup.config)
    first = backup.state.first_seq
    return backup.redefined or any(
        (releases and may_give_up(one))
        or _may_hide_start(one)
        or _before_start(one.config) > backup.state.last_seq
        or one.ack_floor["stream_seq"] < first - 1 < one.delivered["stream_seq"]
        for one in backup.consumers
    )


def _before_start(config: Json) -> int:
    return int(config.get("opt_start_seq") or 0) - 1


def _may_hide_start(record: ConsumerRecord) -> bool:
    middle = record.config.get("deliver_policy", "all") != "all"
    return middle and keeps_position(record.config) and not record.ack_floor["stream_seq"]


def needs(consumer: Consumer, sequence: int) -> bool:
    """Whether a consumer keeps a message of its subjects in a work queue or an interest stream."""
    state = consumer.state
    passed = state["delivered" if consumer.config.get("ack_policy") == "explicit" else "ack_floor"]["stream_seq"]
    return sequence > passed or any(str(sequence) in (state.get(key) or ()) for key in ("pending", "redelivered"))


def standing_at(consumer: Consumer, sequence: int) -> Consumer:
    """The consumer, so that it delivers everything after a sequence. It keeps what it gave up before."""
    pair = {**sequences(consumer.state["ack_floor"]), "stream_seq": sequence}
    marks = {key: times for key, times in (consumer.state.get("redelivered") or {}).items() if int(key) <= sequence}
    state = {"delivered": pair, "ack_floor": dict(pair), **({"redelivered": marks} if marks else {})}
    return dataclasses.replace(consumer, state=state)


def from_first(consumer: Consumer, first_seq: int) -> Consumer:
    """The consumer, with a floor that is not before its start or the first message of its stream.

    The restore of a V2 archive takes a lower floor for an outdated state, and silently drops all of it.
    """
    state, floor = consumer.state, max(first_seq, int(consumer.config.get("opt_start_seq") or 0)) - 1
    if not state["ack_floor"]["stream_seq"] < floor < state["delivered"]["stream_seq"]:
        return consumer
    state = {**state, "ack_floor": {**state["ack_floor"], "stream_seq": floor}}
    if state.get("pending"):
        state["pending"] = {key: one for key, one in state["pending"].items() if int(key) > floor}
    return dataclasses.replace(consumer, state=state)


def given_up(consumer: Consumer) -> set[int]:
    """The messages that have used up their deliveries."""
    return set(map(int, set(consumer.state.get("redelivered") or ()) - set(consumer.state.get("pending") or ())))


def keeping_given_up(consumer: Consumer, *, marks: bool) -> Consumer:
    """The consumer in a state with which a server deletes none of its given-up messages.

    `marks`: the server knows them by their entries among the redelivered ones. Otherwise they are delivered again.
    """
    state = consumer.state
    kept = given_up(consumer)
    floor = int(state["ack_floor"]["stream_seq"])
    if not kept:
        return consumer
    if not marks:
        return standing_at(consumer, min(floor, min(kept) - 1))
    # Servers store these entries as distances from the floor, and drop the distance 0 when they read them.
    while floor in kept:
        floor -= 1
    return dataclasses.replace(consumer, state={**state, "ack_floor": {**state["ack_floor"], "stream_seq": floor}})


def records_at(snapshot: Snapshot, backup: Backup) -> dict[str, ConsumerRecord]:
    """The records of the consumers at the recovery point of `snapshot`, by name."""
    earlier = None if backup.fitted == () else getattr(snapshot, "records", None)
    return {one.name: one for one in (backup.consumers if earlier is None else map(ConsumerRecord.load, earlier))}


def completed(
    snapshot: Snapshot, backup: Backup, stop: Stop = None
) -> tuple[tuple[Consumer, ...], tuple[Consumer, ...]]:
    """The consumers of an archive, and those that only the manifest has. Raises FormatError and OSError.

    `snapshot`: of `backup`, perhaps with increments.
    """
    records = records_at(snapshot, backup)
    manifest = backup.manifest
    merged = bool(manifest and manifest.merged) and not backup.derived
    from_moment = getattr(snapshot, "before", None) is not None
    clustered = bool(manifest and manifest.server.get("cluster")) or replicas_of(backup.config) > 1
    whole = backup.derived or not (merged or from_moment or (snapshot.format == "V2" and clustered))
    merged = merged and not from_moment
    inside = [
        _Candidate(one, records.pop(one.name, None), whole=whole or bool(one.state.get("pending")), merged=merged)
        for one in (_redefined(snapshot, records) if backup.redefined else snapshot.consumers)
    ]
    outside = [
        _Candidate(Consumer(one.name, one.config, _standing(one.ack_floor)), one, whole=False, merged=False)
        for one in records.values()
        if keeps_position(one.config)
    ]
    everyone = (*inside, *outside)
    _find_starts(snapshot, [one for one in everyone if one.start_unknown], stop)
    if is_queue(backup.config):
        end = max((one.passed for one in everyone if one.suspect), default=0)
        current = snapshot.knows_deleted and _deletes_on_ack(backup, everyone)
        # Right after a full backup, the consumers have no records. The next backup shows what the queue has kept.
        later = None if from_moment or getattr(snapshot, "exact", True) else getattr(snapshot, "last", None)
        _find_given_up(_messages(snapshot, end, stop), everyone, current=current, kept=later.held if later else ())
    return tuple(one.result() for one in inside), tuple(one.result() for one in outside)


def _redefined(snapshot: Snapshot, records: t.Mapping[str, ConsumerRecord]) -> list[Consumer]:
    """The consumers of the snapshot that keep their states, with the configurations of their records."""
    found = []
    for one in snapshot.consumers:
        if (record := records.get(one.name)) and record.in_archive:
            changed = consumer_changes(application_consumer(one.config), record.config)
            found.append(dataclasses.replace(one, config=record.config) if changed else one)
    return found


def _deletes_on_ack(backup: Backup, consumers: t.Sequence[_Candidate]) -> bool:
    """Whether the queue deletes a message once these consumers have acknowledged it.

    Replicas first agree on that. A job that they had not deleted when it was read is kept, which loses nothing.
    """
    return (
        not backup.redefined
        and len(consumers) >= backup.state.consumer_count
        and all(one.consumer.config.get("ack_policy") == "explicit" for one in consumers)
    )


def with_given_up(records: t.Iterable[ConsumerRecord], messages: t.Iterable[StoredMessage]) -> tuple[Consumer, ...]:
    """The consumers of a live queue, with what they may have given up. `messages`: those that it has, rising."""
    everyone = [
        _Candidate(Consumer(one.name, one.config, _standing(one.ack_floor)), one, whole=False, merged=False)
        for one in records
    ]
    _find_given_up(messages, everyone)
    return tuple(one.result() for one in everyone)


def as_recorded(snapshot: Snapshot, records: t.Sequence[ConsumerRecord], *, queue: bool) -> list[Consumer]:
    """Consumers of an archive, put back to earlier records of them. They deliver again what was not certainly done."""
    archived = {one.name: one.state for one in snapshot.consumers}
    everyone = []
    for record in records:
        state = {**archived[record.name], **_standing(record.position)}
        consumer = standing_at(Consumer(record.name, record.config, state), record.position["stream_seq"])
        everyone.append(_Candidate(consumer, record, whole=False, merged=False))
    _find_starts(snapshot, [one for one in everyone if one.start_unknown], None)
    consumers = [begun(one.result()) for one in everyone]
    return [keeping_given_up(one, marks=True) for one in consumers] if queue else consumers


def begun(consumer: Consumer) -> Consumer:
    """Servers take a state of zeros for none. They would choose the start again, which can be the stream's end."""
    if consumer.state["delivered"]["stream_seq"] or consumer.config.get("deliver_policy", "all") == "all":
        return consumer
    return dataclasses.replace(consumer, state=_standing({"consumer_seq": 1, "stream_seq": 0}))


def whole_snapshot(snapshot: Snapshot, backup: Backup, stop: Stop = None) -> Snapshot:
    """The archive with `completed` consumers, to write another one from it."""
    consumers = completed(snapshot, backup, stop)[0]
    if is_queue(backup.config):
        consumers = tuple(keeping_given_up(one, marks=True) for one in consumers)
    return dataclasses.replace(snapshot, consumers=consumers)


def _standing(pair: Json) -> Json:
    return {"delivered": sequences(pair), "ack_floor": sequences(pair)}


class _Candidate:
    """One consumer while the messages are read.

    `whole`: its state lists what is pending and given up. `merged`: its record may not count what is pending.
    """

    def __init__(self, consumer: Consumer, record: ConsumerRecord | None, *, whole: bool, merged: bool) -> None:
        # A record without a time was made from an archive, and its counts say nothing.
        self.record = record = record if record is not None and record.created else None
        # Before 2.14, some servers store nothing of a consumer until its first delivery.
        self.whole = whole = whole and bool(consumer.state["delivered"]["stream_seq"])
        #: The consumer had passed this sequence before its stream was read.
        self.listed = 0
        if record is not None:
            unsure = merged and record.delivered["consumer_seq"] != record.ack_floor["consumer_seq"]
            pair = record.ack_floor if unsure else record.position
            self.listed = int(pair["stream_seq"])
            if not whole and self.listed > consumer.state["delivered"]["stream_seq"]:
                consumer = dataclasses.replace(consumer, state={**consumer.state, **_standing(pair)})
        self.consumer = consumer
        self.certain: list[int] = []
        self.possible: list[int] = []
        self.again = 0

    @property
    def passed(self) -> int:
        return int(self.consumer.state["delivered"]["stream_seq"])

    @property
    def start_unknown(self) -> bool:
        """Before 2.14, a consumer shows the floor 0 until its first acknowledgement, wherever it started."""
        middle = self.consumer.config.get("deliver_policy", "all") != "all"
        return middle and not self.whole and not self.passed and self.record is not None

    @functools.cached_property
    def limit(self) -> int:
        return max(int(self.consumer.config.get("max_deliver") or 0), 0)

    @functools.cached_property
    def most(self) -> int | None:
        """At most so many messages were given up when the consumer was listed; `None` if the server did not say."""
        if self.record is not None and self.record.given_up is not None:
            return len(self.record.given_up)
        # With one delivery, servers report no redelivered messages.
        return None if self.record is None or self.limit == 1 else self.record.num_redelivered

    @functools.cached_property
    def named(self) -> frozenset[int] | None:
        """The given-up messages, if the backup has asked for them."""
        return None if self.record is None or self.record.given_up is None else frozenset(self.record.given_up)

    @property
    def suspect(self) -> bool:
        acknowledges = self.consumer.config.get("ack_policy", "none") != "none"
        return acknowledges and not self.consumer.config.get("sourcing") and bool(self.limit or self.most)

    def look_at(self, sequence: int, *, held: bool, unacked: bool) -> None:
        """Note a message that this consumer has passed. `held`: another consumer explains why it is still there.

        `unacked`: its presence proves that an ack is missing. That overrides the server's count, which a partial purge
        or a rollup resets.
        """
        if self.whole:
            # Its lists are newer than the messages: it has acknowledged those that it passed during the snapshot.
            if unacked or (not held and sequence <= self.listed and self.most != 0):
                self.certain.append(sequence)
        elif self.named is not None and sequence in self.named:
            self.certain.append(sequence)
        elif not unacked and (self.most == 0 or self.named is not None):
            if not held and sequence > self.listed:
                # Given up during the snapshot, or acknowledged and not yet deleted. A delivery settles both.
                self.again = self.again or sequence
        elif len(self.possible if held else self.certain) <= _MOST_MARKED:
            (self.possible if held else self.certain).append(sequence)

    def result(self) -> Consumer:
        consumer, marked, doubt = self.consumer, list(self.certain), ""
        if self.possible and (self.most is None or len(self.certain) < self.most):
            pair = consumer.state["delivered"]
            likely = self.most is not None or self.limit == 1 or pair["consumer_seq"] > pair["stream_seq"]
            some = listing(as_ranges(self.possible), 5)
            doubt = (
                "the backup does not record whether it reached max_deliver on messages that another consumer "
                "still needs"
            )
            if likely and len(marked) + len(self.possible) <= _MOST_MARKED:
                marked += self.possible
                doubt += f" ({some}). They are treated as having reached max_deliver, and remain until you delete them"
            else:
                doubt += (
                    f" (from sequence {self.possible[0]}). If it did, they are removed when the other consumer "
                    "acknowledges them"
                )
        if marked:
            marks = {str(sequence): max(self.limit, 1) for sequence in sorted(marked)}
            state = {**consumer.state, "redelivered": {**marks, **(consumer.state.get("redelivered") or {})}}
            consumer = dataclasses.replace(consumer, state=state)
        again = self.certain[-1] if len(self.certain) > _MOST_MARKED and not self.whole else self.again
        if again:
            consumer = standing_at(consumer, again - 1)
        if consumer.state["delivered"]["stream_seq"] < _before_start(consumer.config):
            # It waits for a start beyond the end of its stream. A snapshot of 2.15 moves it back to that end.
            consumer = standing_at(consumer, _before_start(consumer.config))
        return dataclasses.replace(consumer, doubt=doubt) if doubt else consumer


def _find_given_up(
    messages: t.Iterable[Message | StoredMessage],
    everyone: t.Sequence[_Candidate],
    *,
    current: bool = False,
    kept: t.Container[int] = (),
) -> None:
    """`current`: `messages` has none that all consumers had acknowledged when they were listed.

    `kept`: the messages that the queue still had at a later backup.
    """

    @functools.lru_cache(maxsize=_MOST_REMEMBERED)
    def readers(subject: str) -> list[_Candidate]:
        return [one for one in everyone if takes(one.consumer.config, subject)]

    for message in messages:
        sequence = message.sequence
        # A mark in a state that is not whole may itself be a guess.
        passed = [
            one
            for one in readers(message.subject)
            if (not needs(one.consumer, sequence) if one.whole else sequence <= one.passed)
        ]
        held = len(passed) < len(readers(message.subject))
        # If a consumer still counts such messages, its count says whose they are.
        stayed = sequence in kept or all(sequence <= one.listed and one.most == 0 for one in passed)
        unacked = current and not held and stayed
        for one in passed:
            if one.suspect:
                one.look_at(sequence, held=held, unacked=unacked)


def _messages(snapshot: Snapshot, end: int, stop: Stop) -> t.Iterator[Message]:
    for message in snapshot.messages(payloads=False, stop=stop) if end else ():
        if message.sequence > end:
            return
        yield message


def _find_starts(snapshot: Snapshot, unknown: t.Sequence[_Candidate], stop: Stop) -> None:
    last = snapshot.state.last_seq
    starts = [(one, _Start(one.record, last)) for one in unknown if one.record is not None]
    for message in _messages(snapshot, max((start.end for _one, start in starts), default=0), stop):
        for _one, start in starts:
            start.look_at(message)
    for one, start in starts:
        one.consumer = standing_at(one.consumer, start.sequence() - 1)


class _Start:
    """Finds the first message of a consumer that has acknowledged nothing. Rather an earlier one than a later one.

    The deliver policy says it by a time. Clocks differ, and a restore gives a consumer a new time of creation. So its
    counts limit the answer: it got no more messages than it had deliveries, and no fewer than are pending.
    """

    def __init__(self, record: ConsumerRecord, last: int) -> None:
        self._record = record
        self._policy = record.config.get("deliver_policy")
        self._time = time_ns(record.config.get("opt_start_time") or record.created)
        self._deliveries = int(record.delivered["consumer_seq"])
        self.end = int(record.delivered["stream_seq"])
        self._waiting = record.num_ack_pending
        if not self.end and record.num_pending:
            # 2.10 shows no position at all. Then the messages that wait for a delivery limit the answer.
            self.end, self._waiting = last, record.num_pending
        remembered = min(max(self._deliveries, self._waiting), _MOST_REMEMBERED)
        self._recent: collections.deque[int] = collections.deque(maxlen=remembered)
        self._lasts: dict[str, int] = {}
        self._before = 0

    def look_at(self, message: Message) -> None:
        if message.sequence > self.end or not takes(self._record.config, message.subject):
            return
        self._recent.append(message.sequence)
        if message.time_ns < self._time:
            self._before = message.sequence
            if self._policy == "last_per_subject" and len(self._lasts) <= _MOST_REMEMBERED:
                self._lasts[message.subject] = message.sequence

    def sequence(self) -> int:
        recent, waiting = self._recent, self._waiting
        if self._policy == "by_start_sequence":
            return max(min(int(self._record.config.get("opt_start_seq") or 1), self.end + 1), 1)
        if self._policy == "last_per_subject":
            start = min(self._lasts.values(), default=1)
        else:
            start = self._before + (self._policy != "last")
            if recent and len(recent) == self._deliveries:
                start = max(start, recent[0])
        if recent and waiting <= _MOST_REMEMBERED:
            start = min(start, recent[-min(max(waiting, 1), len(recent))])
        return max(start, 1)
