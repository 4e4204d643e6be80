# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Chooses the messages of a backup that return into a live stream, and counts those that its limits keep out.

The backup is read only if counts cannot tell. Where a subject has a limit or rollups, memory grows with the subjects
of the live stream.
"""

from __future__ import annotations

import asyncio
import collections
import dataclasses
import functools
import typing as t
from array import array

from ..._base.threads import in_thread
from ..._nats.api import JetStream
from ..._nats.listing import subject_pages
from ..._nats.model import BUCKETS, Json, StoredMessage, StreamInfo, is_queue
from ..._snapshot.batch import Batch, sequences_of
from ..._snapshot.ranges import Ranges
from ..._snapshot.removal import ALL, SUBJECT, Rules, chunks_of, header, time_to_live
from ..._snapshot.states import time_ns
from ..._snapshot.v2.reader import Message, subject_text
from ..verify.missing import compare_messages
from ..verify.reasons import LaterMessages, OwnReasons
from .history import History, Kind
from .recopied import Recopied
from .stored import Stop, Stored

# How many subjects to ask for at once, and to remember.
_AT_ONCE, _MOST_KNOWN = 64, 100_000
# A request costs as much as so many listed subjects. For each page of that list, the server sorts all of them.
_REQUEST_COST = 50
Test = t.Callable[[Message], bool]
Filter = t.Callable[[Batch], Batch]


@dataclasses.dataclass(frozen=True)
class Tally:
    """Messages of the backup. `first_ns`: the time of the first. `largest`: its bytes and sequence, where known."""

    sequences: Ranges = dataclasses.field(default_factory=Ranges)
    bytes: int = 0
    first_ns: int = 0
    largest: tuple[int, int] = (0, 0)


@dataclasses.dataclass(frozen=True)
class Choice:
    """`returning`: the messages that return. `held`: all that the backup has. `selected`: how many the options select.

    `removed`: by the name of a limit, how many messages it keeps out. `replaced`: how many stay out because later
    messages have taken their place. `unmatched`: as in `Rewritten`.
    """

    returning: Tally
    held: Ranges
    selected: int
    removed: t.Mapping[str, int] = dataclasses.field(default_factory=dict)
    replaced: int = 0
    unmatched: frozenset[str] = frozenset()
    #: How many would be gone by now even without the loss.
    expired: int = 0

    @property
    def obsolete(self) -> int:
        """How many messages stay out because they have expired, or later ones replace them."""
        return self.expired + self.replaced + self.removed.get("max_msgs_per_subject", 0)

    def narrowed(self, later: Choice) -> Choice:
        """This choice after another one among its returning messages."""
        removed = collections.Counter(self.removed) + collections.Counter(later.removed)
        return dataclasses.replace(
            self,
            returning=later.returning,
            removed=dict(removed),
            replaced=self.replaced + later.replaced,
            expired=self.expired + later.expired,
        )


@dataclasses.dataclass(frozen=True)
class Question:
    """What to choose for. `info`: the live stream, with the configuration that it will have. `held`: its sequences.

    `wanted`: whether a queue would keep a message. `within`: no other messages return. `readable`: a backup
    of the live stream, if the server also counts corrupt messages.
    """

    stored: Stored
    history: History
    info: StreamInfo
    held: Ranges
    wanted: Test
    recopied: Recopied | None = None
    within: Ranges | None = None
    readable: Stored | None = None


def has_limits(config: Json) -> bool:
    """Whether new messages can take the place of returning ones."""
    limits = (int(config.get(name) or 0) for name in ("max_msgs", "max_bytes", "max_msgs_per_subject"))
    return max(limits) > 0 or bool(config.get("allow_rollup_hdrs"))


async def choose_messages(js: JetStream, question: Question) -> Choice:
    """Choose. Changes nothing. Raises FormatError, NatsError and OSError."""
    chooser = _Chooser(js, question)
    choice = chooser.by_counts()
    # The state of a backup also counts the corrupt messages that the server has left out of it.
    if choice and choice.returning.sequences:
        lacks = await in_thread(question.stored.lacks_messages)
        choice = None if lacks else choice
    return choice or await chooser.by_messages()


class _Chooser:
    """Each step reads the backup once, and leaves fewer messages."""

    def __init__(self, js: JetStream, question: Question) -> None:
        self._js, self._question, self._stored, self._info = js, question, question.stored, question.info
        self._own = OwnReasons(question.info, question.history.fork)
        self._rules = self._own.rules
        self._shared = question.history.shared(question.held)
        self._removed = collections.Counter[str]()
        self._replaced = self._selected = self._expired = 0
        self._backup_rules = Rules.of(self._stored.backup.config)
        self._unmatched = self._stored.selection.filters
        # Of the missing messages: their subjects if few, schedules, and the objects by the subjects of their data.
        self._subjects: set[bytes] | None = set()
        self._schedules: list[Message] = []
        self._owners: dict[str, str] = {}

    def by_counts(self) -> Choice | None:
        """The choice if all missing messages return, and the backup's state says which these are."""
        stored, rules, question = self._stored, self._rules, self._question
        held, state = stored.stated, stored.snapshot.state
        if held is None or not stored.selection.everything or stored.snapshot.edit:
            return None
        missing = held.without(self._shared)
        missing = missing if question.within is None else missing.common(question.within)
        if not missing:
            return Choice(Tally(), held, held.count)
        first_ns, size = time_ns(state.first_ts), state.bytes
        by_message = rules.max_msgs_per_subject or rules.rollups or rules.ttl or rules.schedules or question.recopied
        expires = rules.max_age and first_ns + rules.max_age <= self._own.now
        # A copy has the headers of its origin. And bytes count differently in memory.
        unusual = stored.backup.config.get("allow_msg_ttl") or self._info.config.get("mirror") or rules.in_memory
        if by_message or expires or unusual or is_queue(self._info.config) or not first_ns or self._may_be_too_large():
            return None
        if max(self._surplus(missing.count, size)) > 0 or (
            missing.first != held.first and held.first not in self._shared
        ):
            return None
        return Choice(Tally(missing, size * missing.count // held.count, first_ns), held, held.count)

    def _may_be_too_large(self) -> bool:
        manifest = self._stored.backup.manifest
        return manifest is None or not 0 < manifest.max_payload <= self._js.connection.server_max_payload

    def _surplus(self, messages: int, size: int) -> tuple[int, int]:
        """By how many messages and bytes the stream would be too full with these."""
        rules, held, size = self._rules, self._question.held, size + self._info.bytes
        if rules.drops_old and held and held.first > self._question.history.fork + 1 and self._was_full():
            size += self._info.bytes // held.count
        return (
            held.count + messages - rules.max_msgs if rules.max_msgs else 0,
            size - rules.max_bytes if rules.max_bytes else 0,
        )

    def _was_full(self) -> bool:
        """Whether the room that is left is only what a message has left that was pushed out, and is in no backup."""
        return self._rules.max_bytes - self._info.bytes < self._info.bytes // self._question.held.count

    async def by_messages(self) -> Choice:
        """The choice in all other cases."""
        held, tally = await in_thread(self._missing)
        replaces = await self._replacements(tally) if tally.sequences else None
        if replaces is not None:
            tally = await self._narrowed(tally, replaces)
        if tally.sequences and max(self._surplus(tally.sequences.count, tally.bytes)) > 0:
            tally = await self._narrowed(tally, self._room_test(tally))
        if tally.sequences and await self._were_pushed_out(tally.sequences):
            self._removed["max_msgs" if self._rules.max_msgs else "max_bytes"] += tally.sequences.count
            tally = Tally()
        return Choice(
            tally,
            held,
            self._selected,
            dict(self._removed),
            self._replaced,
            self._stored.as_given(frozenset(self._unmatched)),
            self._expired,
        )

    async def _were_pushed_out(self, missing: Ranges) -> bool:
        """Whether the stream has room only because a rollup made some, right after its limit had removed these."""
        rules, question = self._rules, self._question
        if not (rules.rollups and rules.drops_old and (rules.max_msgs or rules.max_bytes) and self._replaced):
            return False
        whole = self._stored.whole and question.within is None
        if not (whole and question.history.kind is Kind.SAME and question.held and missing.last < question.held.first):
            return False
        found = await compare_messages(self._js, self._stored.backup, self._info, restored=False)
        return not (found.missing.count or found.differences or found.notes)

    async def _narrowed(self, tally: Tally, keep: Filter) -> Tally:
        return await in_thread(lambda stop: self._tally(map(keep, self._stored.batches(stop, tally.sequences))))

    def _tally(self, batches: t.Iterable[Batch]) -> Tally:
        size = first_ns = 0
        largest = (0, 0)

        def counted(batch: Batch) -> Batch:
            nonlocal size, first_ns, largest
            totals = batch.totals()
            size += totals.size(in_memory=self._rules.in_memory)
            first_ns, largest = first_ns or batch.stamp(0)[1], max(largest, totals.largest)
            return batch

        found = sequences_of(map(counted, filter(None, batches)))
        return Tally(found, size, first_ns, largest)

    def _missing(self, stop: Stop) -> tuple[Ranges, Tally]:
        """All sequences of the backup, and the selected messages that the stream lacks and could have now."""
        within, parts = self._question.within, list[Ranges]()

        def missing(batch: Batch) -> Batch:
            parts.append(batch.ranges)
            batch = self._stored.selection.of(batch, self._unmatched)
            self._selected += len(batch)
            batch = (batch if within is None else batch.among(within)).without(self._shared)
            batch = batch.dropping(lambda one: not self._can_return(one), self._doubtful(batch))
            if self._subjects is not None:
                self._subjects.update(batch.subjects)
                self._subjects = self._subjects if len(self._subjects) <= _MOST_KNOWN else None
            return batch

        tally = self._tally(map(missing, self._stored.batches(stop)))
        return Ranges.chained(parts), tally

    def _doubtful(self, batch: Batch) -> Batch:
        """The messages that `_can_return` has to see."""
        rules = self._rules
        each = rules.objects or self._question.recopied is not None or is_queue(self._info.config)
        if each or batch.may_have_header(b"Nats-TTL", b"Nats-Schedule"):
            return batch
        return batch.during(None, self._own.now - rules.max_age) if rules.max_age else batch.spans(())

    def _can_return(self, message: Message) -> bool:
        rules, recopied = self._rules, self._question.recopied
        # From 2.15 on, servers restore no message whose time to live has run out, whatever the configuration says.
        lifetime = time_to_live(message.header) if rules.ttl or self._js.line.writes_v2 else 0
        if not self._question.wanted(message):
            return False
        too_old, now = rules.max_age and self._own.expired(message), self._own.now
        if 0 < lifetime <= now - message.time_ns or (too_old and self._backup_rules.expired(message, now)):
            self._expired += 1
            return False
        if too_old:
            self._removed["max_age"] += 1
            return False
        if recopied is not None and recopied.has(message):
            self._replaced += 1
            return False
        if rules.schedules and header(message.header, "Nats-Schedule"):
            self._schedules.append(message._replace(payload=None))
        if rules.objects and (chunks := chunks_of(message.subject, message.payload)):
            self._owners[chunks] = message.subject
        return True

    async def _replacements(self, missing: Tally) -> Filter | None:
        """Ask what later messages have replaced. Returns the filter for the messages that stay, if not all do."""
        rules, history, limit = self._rules, self._question.history, self._rules.max_msgs_per_subject
        if not (limit or rules.rollups):
            return None
        # One table has first the live messages of each subject, and then the missing ones too.
        counts = await self._live_subjects()
        live = array("Q", counts.values())
        await in_thread(lambda stop: self._add_subjects(counts, missing.sequences, stop))
        all_later, bucket = not self._shared, self._info.name.startswith(BUCKETS)
        asked = [
            subject_text(name)
            for (name, total), own in zip(counts.items(), live)
            # If all live messages of a full subject are later, it does not matter whether the first is a rollup.
            if total > own and not (all_later and bucket and own >= limit > 0)
            if rules.rollups or (total > limit and not all_later)
        ]
        earliest, rolled_up = dict[str, int](), dict[str, int]()
        for name, first in await self._firsts([">", *asked]):
            earliest[name] = history.sequence(first.sequence)
            if rules.rollup(first.headers) in ((ALL,) if name == ">" else (SUBJECT, ALL)):
                rolled_up[name] = earliest[name]
        ended = await self._ended(rolled_up)
        if not (0 < limit < max(counts.values(), default=0) or rolled_up or ended):
            return None
        before_all = rolled_up.pop(">", 0)
        counts.update(dict.fromkeys(map(_raw, rolled_up), 0))

        def stays(message: Message) -> bool:
            subject, sequence = message.subject, message.sequence
            name = _raw(subject)
            too_many = counts[name] > limit > 0
            if too_many:
                counts[name] -= 1
            if sequence < max(before_all, rolled_up.get(subject, 0)) or sequence in ended:
                self._replaced += 1
                return False
            if too_many and bucket:
                self._replaced += 1
            elif too_many:
                self._removed["max_msgs_per_subject"] += 1
            # If the subject has an older live message, the server removes that one.
            return not too_many or earliest.get(subject, sequence) < sequence

        def keep(batch: Batch) -> Batch:
            doubtful = batch if ended or batch.first < before_all else batch.with_subjects(counts)
            return batch.dropping(lambda one: not stays(one), doubtful)

        return keep

    async def _live_subjects(self) -> collections.Counter[bytes]:
        """How many live messages each subject has. Those that no missing message has may be left out."""
        if readable := self._question.readable:
            batches = functools.partial(readable.batches, among=self._question.held)
            return await in_thread(lambda stop: collections.Counter(s for one in batches(stop) for s in one.subjects))
        found, name, wanted = collections.Counter[bytes](), self._info.name, self._subjects

        async def count(subjects: str) -> None:
            async for page in subject_pages(self._js, name, subjects, f"stream {name}"):
                for subject, number in zip(map(_raw, page), page.values()):
                    if wanted is None or subject in wanted:
                        found[subject] = int(number)

        filters = [">"]
        if wanted is not None and len(wanted) * _REQUEST_COST < int(self._info.state.get("num_subjects") or 0):
            filters = list(map(subject_text, wanted))
        for at in range(0, len(filters) if self._question.held else 0, _AT_ONCE):
            await asyncio.gather(*map(count, filters[at : at + _AT_ONCE]))
        return found

    def _add_subjects(self, counts: collections.Counter[bytes], missing: Ranges, stop: Stop) -> None:
        """Count the missing messages of the subjects in `counts`, and of those that can exceed the limit alone."""
        stored, limit = self._stored, self._rules.max_msgs_per_subject
        earlier = Rules.of(stored.snapshot.config or stored.backup.config).max_msgs_per_subject
        lowered = limit and not 0 < earlier <= limit
        for batch in stored.batches(stop, missing) if counts or lowered else ():
            counts.update(batch.subjects if lowered else filter(counts.__contains__, batch.subjects))

    async def _firsts(self, subjects: t.Sequence[str]) -> list[tuple[str, StoredMessage]]:
        """The first live message of each subject that has one."""
        found = []
        for at in range(0, len(subjects) if self._question.held else 0, _AT_ONCE):
            some = subjects[at : at + _AT_ONCE]
            asked = (self._js.message(self._info.name, 1, next_of=one, payload=False) for one in some)
            found += [(one, first) for one, first in zip(some, await asyncio.gather(*asked)) if first is not None]
        return found

    async def _ended(self, rolled_up: dict[str, int]) -> set[int]:
        """The schedules that have run. The data of replaced objects is added to `rolled_up`."""
        fork = self._question.history.fork
        later = LaterMessages(self._js, self._info, self._own, fork, self._owners, restored=False)
        chunks = [Message(0, 0, name, b"", 0, None) for name, owner in self._owners.items() if owner in rolled_up]
        for data, by in zip(chunks, await later.replacements(chunks)):
            if by is not None:
                rolled_up[data.subject] = self._question.history.sequence(by.sequence)
        # Each live message after the fork is later than all of the backup, whatever its sequence is now.
        found = await later.replacements([one._replace(sequence=min(one.sequence, fork)) for one in self._schedules])
        return {one.sequence for one, by in zip(self._schedules, found) if by is not None}

    def _room_test(self, tally: Tally) -> Filter:
        """The oldest returning messages stay out, so that no live one has to go."""
        messages, size = self._surplus(tally.sequences.count, tally.bytes)

        def stays(message: Message) -> bool:
            nonlocal messages, size
            if messages <= 0 and size <= 0:
                return True
            self._removed["max_msgs" if messages > 0 else "max_bytes"] += 1
            messages, size = messages - 1, size - self._rules.size(message)
            return False

        return lambda batch: batch.dropping(lambda one: not stays(one), batch) if max(messages, size) > 0 else batch


def _raw(subject: str) -> bytes:
    return subject.encode("utf-8", "surrogateescape")
