# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Read a backup and its increments as one snapshot: the stream as it was at a moment."""

from __future__ import annotations

import dataclasses
import itertools
from collections import Counter
from collections.abc import Container, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Any, Callable

from ..._base.times import ZERO, parse_ns
from ..._nats.model import StreamState
from ..batch import Batch, messages_of, sequences_of, up_to
from ..codec.s2 import Path, Stop
from ..errors import FormatError
from ..ranges import HIGHEST, Ranges
from ..reader import Consumer, Snapshot, open_snapshot
from ..removal import ALL, LIMITS, SUBJECT, Rules, chunks_of, ended_schedule
from ..v2.reader import Message, subject_text
from .reader import Deletions, Moment, last_moment, read_moments, read_tail, scan_tail

#: Reads the candidates from the start, by rising sequence.
Candidates = Callable[[], Iterator[Batch]]


@dataclass(frozen=True)
class ChainSnapshot(Snapshot):
    """A snapshot with increments. Its state and consumers are those of a moment.

    - after: the last sequence of the backup itself. tails: the files with increments.
    - base_last: the last sequence of the backup by its own snapshot.
    - exact: whether the state is that of a known moment. Otherwise the wanted time lies between two of them.
    - before: that moment, or the last one before the wanted time. None if that is the backup itself.
    - moments: how many increments are read. last: the moment that ends the last one of them.
    - between: what is known of the wanted time if it lies between two moments. See at.
    - records: the consumers, as in a manifest. None if they are those of the backup itself.
    """

    after: int = 0
    tails: tuple[Path, ...] = ()
    base_last: int = 0
    exact: bool = True
    before: Moment | None = None
    moments: int = 0
    last: Moment | None = None
    between: Between | None = None
    records: tuple[dict[str, Any], ...] | None = None

    @property
    def ends_ns(self) -> int:
        """When the last increment that is read ends."""
        return self.last.time_ns if self.last else 0

    @property
    def end_for_consumers(self) -> int:
        """Between two moments, the consumers are those of the earlier one."""
        return self.before.last_seq if self.before else max(self.after, self.base_last)

    def at(self, time_ns: int, stop: Stop = None) -> ChainSnapshot:
        """Return the stream as it can have been at a time between two moments. This can read all messages."""
        if self.exact or self.last is None:
            return self

        def early(batches: Iterator[Batch]) -> Iterator[Batch]:
            return (one.during(None, time_ns) for one in batches)

        known = self.before.last_seq if self.before else self.after
        new = (one.between(known + 1, HIGHEST) for one in early(self.new_batches(stop)))
        between = Between(self.config or {}, self.last, time_ns, new, lambda: early(self._candidates(stop)))
        records = self.records or ()
        if between.config.get("retention") == "interest":
            records = (*records, *_created_until(time_ns, self.last, {one["name"] for one in records}, known))
        least, least_ns = max((self.least, self.least_ns), (between.reached, between.reached_ns))
        return replace(self, between=between, config=between.config, least=least, least_ns=least_ns, records=records)

    def _stored(self, stop: Stop) -> Iterator[Batch]:
        """Return every message that the stream had, by rising sequence. See Snapshot.batches.

        Between two moments, those that may have been there are returned, and those that came after the wanted time.
        See `omitted_from` for messages that are not there.
        """
        candidates = self._candidates(stop)
        return self.between.kept(candidates) if self.between else candidates

    def _candidates(self, stop: Stop) -> Iterator[Batch]:
        before, needed, found = self.before, self._needed, 0
        # The server may have added messages during the backup. They are also in the first increment.
        for batch in itertools.chain(up_to(self._in_file(stop), self.after), self.new_batches(stop)):
            if before is not None:
                batch = batch.between(min(before.first_seq, before.last_seq + 1), HIGHEST).without(before.gone)
            if batch:
                found += len(batch.between(0, before.last_seq) if before else batch.among(needed))
                yield batch
        self.account_for(found, stop)

    @property
    def _needed(self) -> Ranges:
        """The sequences that the stream certainly had."""
        if self.before is not None:
            return self.before.held
        return self.last.held.between(1, self.after) if self.last else Ranges()

    def account_for(self, found: int, stop: Stop) -> None:
        """End a pass that has found so many of the needed messages, and fill in `omitted`. Raises FormatError."""
        needed, omitted = self._needed, Ranges()
        if self.before is not None:
            self.before.require_count()
        if found != needed.count:
            both = itertools.chain(up_to(self._in_file(stop), self.after), self.new_batches(stop, counted=True))
            stored = sequences_of(both)
            if stop is not None and stop():
                return
            omitted = omitted_from(needed, stored, min(self.after, self.base_last))
        self.omitted.set(omitted)

    def new_batches(self, stop: Stop, *, counted: bool = False) -> Iterator[Batch]:
        """Return the messages of the increments, also those that were deleted later.

        counted: the caller knows each sequence that it needs. Then the moments are not parsed.
        """
        after, last, left = self.after, self.after, self.moments
        for path in self.tails:
            for one in scan_tail(path, stop) if counted else read_tail(path, after, stop):
                if isinstance(one, Batch):
                    if one.first <= last:
                        raise FormatError("v2_sequence", f"sequence {one.first} is out of order after {last}")
                    last = one.last
                    yield one
                    continue
                after, left = one.last_seq if isinstance(one, Moment) else after, left - 1
                if not left:
                    return


def omitted_from(needed: Ranges, stored: Ranges, base_last: int) -> Ranges:
    """Return the needed messages that the server left out of the full backup, which ends at `base_last`.

    Restores and the full verification both judge a chain by this function. The server lists a corrupt message as
    present in every later recovery point, but the other messages are intact. An incremental backup is only written if
    it has all its messages, so one that lacks any raises FormatError chain_incomplete.
    """
    lacking = needed.without(stored)
    if later := lacking.after(base_last):
        message = f"the incremental backups lack {later.count} of the stream's messages, from sequence {later.first} on"
        raise FormatError("chain_incomplete", message)
    return lacking


def open_chain(
    data: Path,
    after: int,
    tails: Sequence[Path],
    until_ns: int | None = None,
    stop: Stop = None,
    known: int = 0,
    newest: tuple[int, int] | None = None,
) -> ChainSnapshot:
    """Open a backup with increments, as of the newest moment, or as of until_ns.

    - after: the last sequence of the backup itself. known: bytes of the stream.
    - newest: the number of increments, and where the moment of the last one begins in the last file. Then the files are
      not read to find it, unless it is a delta.

    Increments after until_ns are not read, so they may be damaged. Raises FormatError and OSError.
    """
    base = open_snapshot(data, stop, known)
    if base.format == "V1" and base.index is None and not tails:
        raise FormatError("state_unreadable", "the snapshot has no index")
    at = None
    number, used = 0, 0
    if until_ns is None and newest is not None and tails:
        at = last_moment(tails[-1], newest[1])
        at, number, used = (None, 0, 0) if at.delta else (at, newest[0], len(tails))
    deletions = Deletions()
    for files, one in () if at else _moments(tails, after, stop):
        deletions.add(at)
        used = files
        at = one
        number += 1
        if until_ns is not None and one.time_ns >= until_ns:
            break
    if at is None:
        raise FormatError("chain_incomplete", "the backup chain has no incremental backup")
    exact = until_ns is None or at.time_ns <= until_ns
    before = None if exact else deletions.resolved()
    at = deletions.add(at).resolved() or at
    before = at if exact else before
    least = 0 if exact else before.last_seq if before else _reached(base, after, until_ns or 0)
    return ChainSnapshot(
        path=base.path,
        format=base.format,
        state=at.state,
        consumers=base.consumers if before is None else tuple(_consumers(before)),
        config=before.config if before else base.config,
        index=base.index,
        tombstones=base.tombstones,
        known=known,
        signed_as=base.signed_as,
        knows_deleted=base.knows_deleted or before is not None,
        least=least,
        least_ns=_last_time(before.state if before else base.state) if least else 0,
        after=after,
        tails=tuple(tails[:used]),
        base_last=base.state.last_seq,
        exact=exact,
        before=before,
        moments=number,
        last=at,
        records=before.consumers if before else None,
    )


def _reached(base: Snapshot, after: int, until_ns: int) -> int:
    """Return the last sequence of the backup itself if it was there at a time. Its message may be deleted."""
    time = base.state.last_ts
    return min(after, base.state.last_seq) if time and parse_ns(time) <= until_ns else 0


def _last_time(state: StreamState) -> int:
    return parse_ns(state.last_ts or ZERO)


def _moments(tails: Sequence[Path], after: int, stop: Stop) -> Iterator[tuple[int, Moment]]:
    """Return each moment with the number of files up to it. What comes after it is not read yet."""
    for number, path in enumerate(tails, 1):
        for one in read_moments(path, after, stop):
            after = one.last_seq
            yield number, one


def _consumers(moment: Moment) -> Iterator[Consumer]:
    for record in moment.consumers:
        if record.get("in_archive"):
            # Which messages wait for an acknowledgement is not known. So they are delivered again.
            floor = record["ack_floor"]
            yield Consumer(record["name"], record["config"], {"delivered": dict(floor), "ack_floor": dict(floor)})


def _created_until(time_ns: int, later: Moment, earlier: Container[str], known: int) -> Iterator[dict[str, Any]]:
    """Return consumers that were created after the earlier moment, and before a time. They have acknowledged nothing.

    Without them, an interest stream would drop the messages that only they wait for.
    """
    for record in later.consumers:
        if record["name"] not in earlier and record.get("created") and parse_ns(record["created"]) <= time_ns:
            start = {"consumer_seq": 0, "stream_seq": known if record["config"].get("deliver_policy") == "new" else 0}
            counts = {"num_ack_pending": 0, "num_redelivered": 0, "given_up": None}
            yield {**record, **counts, "delivered": start, "ack_floor": start, "in_archive": False}


# ------------------------------------------------------------
# Work out which messages a stream had at a time between two increments.
#
# The candidates are the messages of the earlier increment, and the new ones up to that time. A candidate that the later
# increment still has was certainly there. The others went away at some time between the two. Such a message is left out
# if it is known to have gone by the wanted time. It is also left out if the limits have no room for it.
#
# Memory grows only with the subjects of one increment.


class Between:
    """The stream at time_ns. config: that of the earlier increment. new: the candidates after it.

    Afterwards config is the configuration at that time. reached is the last sequence that is known to have existed,
    and reached_ns its time.
    """

    def __init__(
        self, config: dict[str, Any], later: Moment, time_ns: int, new: Iterable[Batch], candidates: Candidates
    ) -> None:
        self.config, self.reached, self.reached_ns = config, 0, 0
        self._rules, self._later, self._time_ns = Rules.of(config), later, time_ns
        self._certain = later.held
        # Messages before these sequences were replaced: all, and those of a subject.
        self._replaced, self._replaced_in = 0, dict[str, int]()
        # How many messages each subject, and the stream, have more than their limits allow.
        self._surplus_in, self._surplus, self._surplus_bytes = Counter[str](), 0, 0
        written = self._read_new(new)
        if 0 < (last_ns := _last_time(later.state)) <= time_ns:
            # Also those that came and went are not later than that.
            self.reached, self.reached_ns = later.last_seq, last_ns
        if self._rules.objects:
            self._find_replaced_objects(messages_of(one.with_subjects(written) for one in candidates()))
        if any(getattr(self._rules, name) != getattr(Rules.of(later.config), name) for name in LIMITS):
            self._raise_limits(candidates(), written)
        if self._rules.max_msgs_per_subject and written:
            counts = Counter(
                subject_text(name) for one in self.kept(candidates()) for name in one.with_subjects(written).subjects
            )
            self._surplus_in = counts - Counter(dict.fromkeys(counts, self._rules.max_msgs_per_subject))
        if (self._rules.max_msgs or self._rules.max_bytes) and written:
            messages, size = self._totals(self.kept(candidates()))
            self._surplus = messages - (self._rules.max_msgs or messages)
            self._surplus_bytes = size - (self._rules.max_bytes or size)

    def kept(self, candidates: Iterable[Batch]) -> Iterator[Batch]:
        """Return the candidates that the stream can have had together. The oldest doubtful ones make room."""
        surplus_in, surplus, surplus_bytes = self._surplus_in.copy(), self._surplus, self._surplus_bytes

        def goes(message: Message) -> bool:
            nonlocal surplus, surplus_bytes
            if self._went(message):
                return True
            if surplus_in[message.subject] > 0:
                surplus_in[message.subject] -= 1
                return True
            if surplus > 0 or surplus_bytes > 0:
                surplus, surplus_bytes = surplus - 1, surplus_bytes - self._rules.size(message)
                return True
            return False

        return filter(None, (one.dropping(goes, one.without(self._certain)) for one in candidates))

    def _went(self, message: Message) -> bool:
        replaced = message.sequence < max(self._replaced, self._replaced_in.get(message.subject, 0))
        return replaced or self._rules.expired(message, self._time_ns)

    def _read_new(self, new: Iterable[Batch]) -> set[bytes]:
        """Note what the new messages replaced, and return their subjects."""
        written = set[bytes]()
        for batch in filter(None, new):
            self.reached, self.reached_ns = batch.stamp(-1)
            written.update(batch.subjects)
            if batch.may_have_header(b"Nats-Rollup", b"Nats-Schedule"):
                self._note_replaced(batch.messages(payloads=False))
        return written

    def _note_replaced(self, new: Iterable[Message]) -> None:
        later = Rules.of(self._later.config)
        for message in new:
            rollup = self._rules.rollup(message.header) or later.rollup(message.header)
            if rollup == ALL:
                self._replaced = message.sequence
            elif rollup == SUBJECT:
                self._replaced_in[message.subject] = message.sequence
            schedule = ended_schedule(message.header) if later.schedules else ""
            if schedule:
                self._replaced_in[schedule] = message.sequence

    def _find_replaced_objects(self, candidates: Iterable[Message]) -> None:
        """The data of an object goes with the last message that describes it."""
        old, current = set[str](), set[str]()
        for message in candidates:
            (old if self._went(message) else current).add(chunks_of(message.subject, message.payload))
        self._replaced_in.update(dict.fromkeys(old - current - {""}, self.reached))

    def _raise_limits(self, candidates: Iterable[Batch], written: set[bytes]) -> None:
        """If the certain messages break a limit that was changed, the change came before the wanted time."""
        counts, messages, size, oldest = Counter[bytes](), 0, 0, 0
        ages = dataclasses.replace(self._rules, ttl=False)
        for batch in (one.among(self._certain) for one in candidates):
            counts.update(batch.with_subjects(written).subjects)
            messages, size = messages + len(batch), size + batch.totals().size(in_memory=ages.in_memory)
            if ages.max_age and not oldest:
                old = batch.during(None, self._time_ns - ages.max_age).messages(payloads=False)
                oldest = next((self._time_ns - one.time_ns for one in old if ages.expired(one, self._time_ns)), 0)
        for name, need in zip(LIMITS, (oldest, messages, size, max(counts.values(), default=0))):
            was, now = getattr(self._rules, name), getattr(Rules.of(self._later.config), name)
            if 0 < was < need and not 0 < now <= was:
                self.config = {**self.config, name: self._later.config.get(name, 0)}
        if not Rules.of(self.config).max_msgs_per_subject:
            # Servers accept this flag only beside its limit.
            self.config = {key: value for key, value in self.config.items() if key != "discard_new_per_subject"}
        self._rules = Rules.of(self.config)

    def _totals(self, batches: Iterable[Batch]) -> tuple[int, int]:
        count = size = 0
        for batch in batches:
            count, size = count + len(batch), size + batch.totals().size(in_memory=self._rules.in_memory)
        return count, size
