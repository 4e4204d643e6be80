# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Looks for the reason why a stream no longer has a message. What the configuration allows is not a reason.

Each reason is something that can be seen now: the message is too old, the stream or its subject is full of later
messages, or a later message says that it replaces it.
"""

from __future__ import annotations

import asyncio
import enum
import time
import typing as t

from ..._base.times import parse_ns
from ..._nats.api import JetStream
from ..._nats.errors import TooLargeError
from ..._nats.model import ConsumerInfo, Json, StoredMessage, StreamInfo
from ..._nats.subjects import takes
from ..._repository.checks.compare import keeps_position
from ..._repository.local.consumer_states import needs
from ..._snapshot.reader import Consumer
from ..._snapshot.removal import ALL, SUBJECT, Rules, chunks_of, ended_schedule, header
from ..._snapshot.v2.reader import Message
from .counts import Figures

# Nanoseconds that the clocks of the servers may differ, and ours from theirs.
_SKEW, _OUR_SKEW = 250_000_000, 2_000_000_000
# How many subjects to ask for at once.
_AT_ONCE = 64
# How often to look at a subject that gets new messages meanwhile.
_LOOKS = 4
# How many new messages of a subject to search for those that schedules made.
_MOST_SCHEDULED = 10_000


class OwnReasons:
    """Reasons that the message and the counts of the stream `info` show. `up_to`: the backup's last sequence."""

    def __init__(self, info: StreamInfo, up_to: int) -> None:
        self.rules = Rules.of(info.config)
        self.now = parse_ns(info.answered_at) + _SKEW if info.answered_at else time.time_ns() + _OUR_SKEW
        self._figures = figures = Figures.of(info.state)
        self._room = self.rules.max_bytes - info.bytes
        if figures.messages and figures.first > up_to + 1:
            # The message that was pushed out last is not in the backup, and nobody knows its size any more.
            self._room -= info.bytes // figures.messages

    def expired(self, message: Message) -> bool:
        """Whether its age or its time to live has run out."""
        return self.rules.expired(message, self.now)

    def may_be_pushed_out(self, message: Message) -> bool:
        """Whether it is older than all that the stream has, and the stream drops the oldest when it is full."""
        limited = self.rules.drops_old and bool(self.rules.max_msgs or self.rules.max_bytes)
        return limited and (not self._figures.messages or message.sequence < self._figures.first)

    def pushed_out(self, message: Message, more: int = 0, more_bytes: int = 0) -> bool:
        """Whether the stream is too full for it. Then the stream also has no room for anything older.

        `more`, `more_bytes`: what the stream once had beyond what it has now.
        """
        full = 0 < self.rules.max_msgs <= self._figures.messages + more
        large = bool(self.rules.max_bytes) and self.rules.size(message) > self._room - more_bytes
        return self.may_be_pushed_out(message) and (full or large)


class Replacement(t.NamedTuple):
    """A later message that took the place of a missing one.

    `together`: the stream had both for a moment. Servers apply their limits before a rollup or the end of a schedule.
    """

    sequence: int
    together: bool


class LaterMessages:
    """Reasons that later messages of the stream `info` show. It asks the server for them.

    `owners`: for the subject of an object's data, the subject of its description. `restored`: the stream was restored
    a moment ago, and its overdue schedules have run at once.
    """

    def __init__(
        self, js: JetStream, info: StreamInfo, own: OwnReasons, up_to: int, owners: t.Mapping[str, str], restored: bool
    ) -> None:
        self._js, self._name, self._figures = js, info.name, Figures.of(info.state)
        self._rules, self._now = own.rules, own.now
        self._up_to, self._owners, self._restored = up_to, owners, restored
        self._ended: dict[str, dict[str, int]] = {}

    async def replacements(self, messages: t.Sequence[Message]) -> list[Replacement | None]:
        """For each of the missing `messages`, the later message that has replaced it, if there is one."""
        of_all, of_subjects = None, dict[str, t.Optional[Replacement]]()
        if messages and self._figures.messages and (self._rules.rollups or self._rules.max_msgs_per_subject):
            of_all = await self._rollup_of_all()
            subjects = list({one.subject for one in messages if not _replaces(of_all, one)})
            for at in range(0, len(subjects), _AT_ONCE):
                some = subjects[at : at + _AT_ONCE]
                of_subjects.update(zip(some, await asyncio.gather(*map(self._of_subject, some))))
        return [
            _replaces(of_all, one) or _replaces(of_subjects.get(one.subject), one) or await self._of_schedule(one)
            for one in messages
        ]

    async def _first(self, subject: str, sequence: int = 1, *, payload: bool = False) -> StoredMessage | None:
        try:
            return await self._js.message(self._name, sequence, next_of=subject, payload=payload)
        except TooLargeError:
            return None  # then it shows nothing, and the missing message counts as a difference

    async def _rollup_of_all(self) -> Replacement | None:
        first = await self._first(">") if self._rules.rollups else None
        return Replacement(first.sequence, True) if first and self._rules.rollup(first.headers) == ALL else None

    async def _of_subject(self, subject: str) -> Replacement | None:
        """The first message that is left of a subject, if something shows that later ones replaced all before it."""
        if subject in self._owners:
            described = await self._first(self._owners[subject], payload=True)
            replaced = described is not None and chunks_of(described.subject, described.data) != subject
            return Replacement(described.sequence, True) if described and replaced else None
        limit = self._rules.max_msgs_per_subject
        first = await self._first(subject)
        for _look in range(_LOOKS):
            if first is None:
                break
            rollup = self._rules.rollup(first.headers) in (SUBJECT, ALL)
            if rollup or limit == 1 or (limit and await self._count(subject) >= limit):
                return Replacement(first.sequence, rollup and limit != 1)
            before, first = first, await self._first(subject)
            if first == before:
                break
        return None

    async def _count(self, subject: str) -> int:
        request = {"subjects_filter": subject}
        answer = await self._js.call(f"STREAM.INFO.{self._name}", request, what=f"stream {self._name}")
        return int((answer["state"].get("subjects") or {}).get(subject) or 0)

    async def _of_schedule(self, message: Message) -> Replacement | None:
        """The message that a schedule made when it ran for the last time. That message says so."""
        when, target = header(message.header, "Nats-Schedule"), header(message.header, "Nats-Schedule-Target")
        if not (self._rules.schedules and when and target and self._figures.last > self._up_to):
            return None
        if target not in self._ended:
            self._ended[target], sequence = {}, message.sequence
            for _one in range(_MOST_SCHEDULED):
                found = await self._first(target, sequence + 1)
                if found is None:
                    break
                sequence = self._ended[target][ended_schedule(found.headers)] = found.sequence
        overdue = self._figures.last if self._restored and _is_due(when, self._now) else 0
        return _replaces(Replacement(self._ended[target].get(message.subject, overdue), True), message)


def _replaces(later: Replacement | None, message: Message) -> Replacement | None:
    return later if later is not None and later.sequence > message.sequence else None


def _is_due(schedule: str, now: int) -> bool:
    try:
        return schedule.startswith("@at ") and parse_ns(schedule[4:]) <= now
    except ValueError:
        return False


# ------------------------------------------------------------
# What the consumers of a work queue or an interest stream show about a message that it no longer has. Pure.


class Job(enum.Enum):
    """`FINISHED`: no consumer needed it at the time of the backup.

    `TAKEN`: its consumers have worked since the restore, and are past it. `OPEN`: neither.
    """

    FINISHED = enum.auto()
    TAKEN = enum.auto()
    OPEN = enum.auto()


class Jobs:
    """`config`: of the live stream. `backup_sentence`: the consumers of the backup, with their whole states.

    `live`: the consumers of a stream that was just restored; otherwise empty. `deliveries` says how many messages
    they can have taken.
    """

    def __init__(self, config: Json, backed_up: t.Iterable[Consumer], live: t.Iterable[ConsumerInfo]) -> None:
        self._interest = config.get("retention") == "interest"
        self._backed_up = {one.name: one for one in backed_up if keeps_position(one.config)}
        counts = [(one, self._delivered(one)) for one in live]
        self._workers = [one for one, count in counts if count]
        self.deliveries = sum(count for _one, count in counts)

    def of(self, message: Message) -> Job:
        """What became of a missing message."""
        readers = [one for one in self._backed_up.values() if takes(one.config, message.subject)]
        waiting = {one.name for one in readers if needs(one, message.sequence)}
        if not waiting and (readers or self._interest):
            return Job.FINISHED
        past = {
            one.name
            for one in self._workers
            if takes(one.config, message.subject) and int(one.delivered.get("stream_seq") or 0) >= message.sequence
        }
        return Job.TAKEN if past and waiting <= past else Job.OPEN

    def _delivered(self, consumer: ConsumerInfo) -> int:
        """How many messages a consumer can have acknowledged since the restore."""
        now, before = int(consumer.delivered.get("consumer_seq") or 0), self._backed_up.get(consumer.name)
        if before is not None and now == int(before.state["delivered"]["consumer_seq"]):
            return max(0, len(before.state.get("pending") or ()) - consumer.num_ack_pending)
        # A consumer that the restore has created or moved counts from 0.
        return max(0, now - consumer.num_ack_pending)
