# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Chooses the messages of a backup that return into a live stream, and counts those that its limits keep out.

The backup is read only if counts cannot tell. Memory grows with the subjects of the missing messages, where a subject
has a limit or rollups.
"""

from __future__ import annotations

import asyncio
import collections
import dataclasses
import functools
import typing as t

from ..._base.threads import in_thread
from ..._nats.api import JetStream
from ..._nats.listing import subject_pages
from ..._nats.model import BUCKETS, Json, StoredMessage, StreamInfo, is_queue
from ..._nats.subjects import matches
from ..._snapshot.ranges import Ranges
from ..._snapshot.removal import ALL, SUBJECT, Rules, chunks_of, header, time_to_live
from ..._snapshot.states import time_ns
from ..._snapshot.v2.reader import Message
from ..verify.missing import compare_messages
from ..verify.reasons import LaterMessages, OwnReasons
from .history import History, Kind
from .recopied import Recopied
from .stored import Stop, Stored

# How many subjects to ask for at once, and to remember.
_AT_ONCE, _MOST_KNOWN = 64, 100_000
Test = t.Callable[[Message], bool]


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

    `wanted`: whether a queue would keep a message. `within`: no other messages return.
    """

    stored: Stored
    history: History
    info: StreamInfo
    held: Ranges
    wanted: Test
    recopied: Recopied | None = None
    within: Ranges | None = None


def has_limits(config: Json) -> bool:
    """Whether new messages can take the place of returning ones."""
    limits = (int(config.get(name) or 0) for name in ("max_msgs", "max_bytes", "max_msgs_per_subject"))
    return max(limits) > 0 or bool(config.get("allow_rollup_hdrs"))


async def choose_messages(js: JetStream, question: Question) -> Choice:
    """Choose. Changes nothing. Raises FormatError, NatsError and OSError."""
    chooser = _Chooser(js, question)
    return chooser.by_counts() or await chooser.by_messages()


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
        self._unmatched = frozenset((*self._stored.selection.subjects, *self._stored.selection.exclude))
        # Of the missing messages: how many each subject has, schedules, and the objects by the subjects of their data.
        self._subjects = collections.Counter[str]()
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
        replaces = await self._replacements() if tally.sequences else None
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
            self._stored.as_given(self._unmatched),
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

    async def _narrowed(self, tally: Tally, stays: Test) -> Tally:
        return await in_thread(
            lambda stop: self._tally(filter(stays, self._stored.messages(stop, among=tally.sequences)))
        )

    def _tally(self, messages: t.Iterable[Message]) -> Tally:
        size = first_ns = 0
        largest = (0, 0)

        def sequences() -> t.Iterator[int]:
            nonlocal size, first_ns, largest
            for message in messages:
                size += self._rules.size(message)
                first_ns = first_ns or message.time_ns
                largest = max(largest, (message.payload_size + len(message.header), message.sequence))
                yield message.sequence

        found = Ranges.of(sequences())
        return Tally(found, size, first_ns, largest)

    def _missing(self, stop: Stop) -> tuple[Ranges, Tally]:
        """All sequences of the backup, and the selected messages that the stream lacks and could have now."""
        selection, question, runs = self._stored.selection, self._question, list[list[int]]()
        takes = functools.lru_cache(_MOST_KNOWN)(self._takes)
        payloads = self._rules.objects or question.recopied is not None

        def missing() -> t.Iterator[Message]:
            for one in self._stored.messages(stop, payloads=payloads):
                if runs and runs[-1][1] + 1 == one.sequence:
                    runs[-1][1] += 1
                else:
                    runs.append([one.sequence, one.sequence])
                if not (selection.after_begin(one) and selection.before_end(one) and takes(one.subject)):
                    continue
                self._selected += 1
                if one.sequence in self._shared or (
                    question.within is not None and one.sequence not in question.within
                ):
                    continue
                if self._can_return(one):
                    yield one

        tally = self._tally(missing())
        return Ranges((first, last) for first, last in runs), tally

    def _takes(self, subject: str) -> bool:
        if self._unmatched:
            self._unmatched = frozenset(one for one in self._unmatched if not matches(subject, one))
        return self._stored.selection.takes(subject)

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
        if rules.max_msgs_per_subject or rules.rollups:
            self._subjects[message.subject] += 1
        if rules.schedules and header(message.header, "Nats-Schedule"):
            self._schedules.append(message._replace(payload=None))
        if rules.objects and (chunks := chunks_of(message.subject, message.payload)):
            self._owners[chunks] = message.subject
        return True

    async def _replacements(self) -> Test | None:
        """Ask what later messages have replaced. Returns the test for a message that stays, if not all do."""
        rules, history = self._rules, self._question.history
        if not self._subjects:
            return None
        live, limit = await self._live_subjects(), rules.max_msgs_per_subject
        all_later = not self._shared
        surplus = {name: number + live.get(name, 0) - limit for name, number in self._subjects.items()} if limit else {}
        surplus = {name: number for name, number in surplus.items() if number > 0}
        # If all live messages of a full subject are later, it does not matter whether the first is a rollup.
        bucket = self._info.name.startswith(BUCKETS)
        asked = [name for name in live if not (all_later and bucket and live[name] >= limit > 0)]
        asked = [name for name in asked if rules.rollups or (name in surplus and not all_later)]
        earliest, rolled_up = dict[str, int](), dict[str, int]()
        for name, first in await self._firsts([">", *asked]):
            earliest[name] = history.sequence(first.sequence)
            if rules.rollup(first.headers) in ((ALL,) if name == ">" else (SUBJECT, ALL)):
                rolled_up[name] = earliest[name]
        ended = await self._ended(rolled_up)
        if not (surplus or rolled_up or ended):
            return None
        before_all = rolled_up.pop(">", 0)

        def stays(message: Message) -> bool:
            subject, sequence = message.subject, message.sequence
            too_many = surplus.get(subject, 0) > 0
            if too_many:
                surplus[subject] -= 1
            if sequence < max(before_all, rolled_up.get(subject, 0)) or sequence in ended:
                self._replaced += 1
                return False
            if too_many and bucket:
                self._replaced += 1
            elif too_many:
                self._removed["max_msgs_per_subject"] += 1
            # If the subject has an older live message, the server removes that one.
            return not too_many or earliest.get(subject, sequence) < sequence

        return stays

    async def _live_subjects(self) -> dict[str, int]:
        """How many live messages the subjects of the missing ones have."""
        found, name = dict[str, int](), self._info.name
        if self._question.held:
            async for page in subject_pages(self._js, name, ">", f"stream {name}"):
                found.update((subject, int(number)) for subject, number in page.items() if subject in self._subjects)
        return found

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

    def _room_test(self, tally: Tally) -> Test:
        """The oldest returning messages stay out, so that no live one has to go."""
        messages, size = self._surplus(tally.sequences.count, tally.bytes)

        def stays(message: Message) -> bool:
            nonlocal messages, size
            if messages <= 0 and size <= 0:
                return True
            self._removed["max_msgs" if messages > 0 else "max_bytes"] += 1
            messages, size = messages - 1, size - self._rules.size(message)
            return False

        return stays
