# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The order of a consistent backup, and the proof that it was kept.

The promise: if the backup counts a message as acknowledged, it has whatever was stored before that acknowledgement. So
no backup of a stream may count an acknowledgement that came after the messages of another one were taken.

1. The positions of all consumers are read before any message. Each backup gets these, whenever it is taken.
2. A queue also counts as acknowledged what it no longer has, and nothing can put that back. So queues come first.
3. The other streams follow, copies before their origins.

The streams are listed between these rounds. A stream is taken again if it got messages while a backup that is not
older counted more as acknowledged. Two queues that both do both can go on like that forever. They stay unproven.
"""

from __future__ import annotations

import asyncio
import dataclasses
import typing as t

from .._base.notes import Note
from .._base.text import listing
from .._nats.api import JetStream
from .._nats.errors import ConnectionLostError, NatsError
from .._nats.model import ConsumerInfo, Json, StreamInfo, StreamState, is_queue
from .._nats.session import Session
from .._repository.checks.compare import keeps_position
from .._repository.manifest import Manifest
from .._repository.results import StreamResult

Positions = tuple[ConsumerInfo, ...]
# How often streams are taken again. Small queues that are seldom used soon have a quiet round.
_AGAIN = 4
# The last round. An application can create new queues faster than they are backed up.
_MOST = 16
# Levels of copies of copies that get a round of their own. Streams can copy each other in a circle.
_LEVELS = 4
# Bytes. Larger queues are not taken again on that chance alone.
_SMALL = 8 << 20
# Lists of consumers that are asked for at once.
_AT_ONCE = 16
_NAMED = 5


class Count(t.NamedTuple):
    """What shows whether a stream got or lost messages. None of its numbers ever falls."""

    created: str
    first: int
    last: int
    removed: int

    @classmethod
    def of(cls, created: str, state: StreamState) -> Count:
        first, last, messages = state.first_seq, state.last_seq, state.messages
        return cls(created, first, last, last - messages)

    def has_more(self, earlier: Count) -> bool:
        """Whether it got messages since."""
        return self.last > (earlier.last if self.created == earlier.created else 0)


@dataclasses.dataclass(frozen=True)
class Taken:
    """The backup of a stream in this run.

    - `round`: the number of the list before it.
    - `new`: it was read after that list. Otherwise an earlier backup has what that list shows.
    - `worked`: a queue from which somebody takes messages.
    - `overtaken`: its limits removed messages that a consumer had not acknowledged at first, and has by now.
    - `listed`: it is new, but has only what that list shows.
    """

    count: Count
    round: int
    new: bool
    worked: bool = False
    overtaken: bool = False
    listed: bool = False

    @property
    def late(self) -> bool:
        """Whether it may count acknowledgements that came after the positions were read."""
        return self.new and (self.worked or self.overtaken)


class Rounds:
    """Decides which streams to take next, from the lists of the account. It talks to no server."""

    def __init__(self) -> None:
        self.lists: list[dict[str, Count]] = []
        self.taken: dict[str, Taken] = {}
        #: Streams that had their turn, whatever came of it.
        self._tried: set[str] = set()
        self._again = 0

    def listed(self, infos: t.Iterable[StreamInfo], existing: t.Container[str]) -> None:
        """Add the next list. `existing`: also the streams that did not answer."""
        self.lists.append({info.name: Count.of(info.created, info.state) for info in infos})
        self.taken = {name: one for name, one in self.taken.items() if name in existing}

    def next(self, infos: t.Sequence[StreamInfo], *, again: bool = True) -> list[StreamInfo]:
        """The streams of the next round, from those of the newest list; none at the end. `again`: also taken ones."""
        names = self.short() if again and self._again < _AGAIN and len(self.lists) < _MOST else {}
        if short := [info for info in infos if info.name in names]:
            by_chance = len(short) > 1 and all(self.taken[info.name].late for info in short)
            if not by_chance or sum(info.bytes for info in short) <= _SMALL:
                self._again += 1
                return short
            self._again = _AGAIN
        ranks = _ranks(infos)
        waiting = [info for info in infos if info.name not in self._tried and len(self.lists) <= _MOST]
        lowest = min((ranks[info.name] for info in waiting), default=0)
        chosen = [info for info in waiting if ranks[info.name] == lowest or len(self.lists) == _MOST]
        self._tried.update(info.name for info in chosen)
        # Where limits remove messages already, they are the first to reach those that were pending.
        return sorted(chosen, key=lambda info: not (info.state.consumer_count and info.state.first_seq > 1))

    def needs_list(self, infos: t.Sequence[StreamInfo]) -> bool:
        """After a round: whether the streams have to be listed again. `infos`: the list before it."""
        now = len(self.lists) - 1
        late = any(one.late and one.round == now for one in self.taken.values())
        return late or any(info.name not in self._tried for info in infos)

    def short(self) -> dict[str, list[str]]:
        """The streams whose backups may lack results, each with those whose backups may count the work as done."""
        late = [name for name, one in self.taken.items() if one.late]
        now = self.lists[-1]
        grown = (name for name, one in self.taken.items() if name not in now or now[name].has_more(one.count))
        found = {name: [other for other in late if other != name and self._lacks(name, other)] for name in grown}
        return {name: others for name, others in found.items() if others}

    def _lacks(self, name: str, other: str) -> bool:
        own, acknowledging = self.taken[name], self.taken[other]
        if acknowledging.round < own.round:
            return False
        # A list is not one moment. So only the list before it is certainly older than what it shows of a stream.
        before, after = self._list(own.round - (own.listed or not own.new)), self._list(acknowledging.round + 1)
        if name in after and not after[name].has_more(own.count):
            return False
        if acknowledging.overtaken or other not in after:
            return True
        was, now = before.get(other), after[other]
        return now.removed > (was.removed if was and was.created == now.created else 0)

    def _list(self, number: int) -> dict[str, Count]:
        return self.lists[number] if 0 <= number < len(self.lists) else {}


def _origins(config: Json) -> list[Json]:
    return [one for one in (config.get("mirror"), *(config.get("sources") or ())) if one]


def _ranks(infos: t.Sequence[StreamInfo]) -> dict[str, int]:
    """The round of each stream: 0 for queues from which somebody takes messages, else one after all its copies.

    A copy that is ahead of its restored origin would miss the origin's next messages.
    """
    copies = [(str(one.get("name")), info.name) for info in infos for one in _origins(info.config) if _is_here(one)]
    copied = {origin for origin, _copy in copies}
    ranks = {
        info.name: int(not (is_queue(info.config) and (info.state.consumer_count or info.name in copied)))
        for info in infos
    }
    for _level in range(_LEVELS):
        for origin, copy in copies:
            if ranks.get(origin):
                ranks[origin] = min(max(ranks[origin], ranks[copy] + 1), _LEVELS + 1)
    return ranks


def _is_here(origin: Json) -> bool:
    return not origin.get("external")


# ------------------------------------------------------------
# Reads the positions, follows the rounds of one run, and says what is not proven.


async def is_overtaken(js: JetStream, manifest: Manifest, first: int) -> bool:
    """Whether a stream that begins at `first` has lost messages that a consumer of the backup has worked on since."""
    behind = {
        one.name: one
        for one in manifest.consumers
        if keeps_position(one.config) and one.position["stream_seq"] < first - 1
    }
    if not behind:
        return False
    now = await js.consumers(manifest.stream)
    resting = {
        one.name
        for one in now.items
        if (was := behind.get(one.name))
        and (one.delivered.get("consumer_seq"), one.num_ack_pending)
        == (was.delivered["consumer_seq"], was.num_ack_pending)
    }
    return resting != behind.keys()


class Order:
    """One run. `infos`: the chosen streams, as the first list shows them."""

    def __init__(self, session: Session, infos: t.Sequence[StreamInfo], existing: t.Container[str]) -> None:
        self._session = session
        self.rounds = Rounds()
        self.rounds.listed(infos, existing)
        self._first = self.rounds.lists[0]
        self._existed = existing
        self._positions: dict[str, Positions | None] = {}
        self._doubts: dict[str, str] = {}

    async def read_positions(self, infos: t.Iterable[StreamInfo]) -> None:
        """Ask for the consumers of these streams. Raises ConnectionLostError."""
        slots = asyncio.Semaphore(_AT_ONCE)

        async def read(name: str) -> None:
            async with slots:
                self._positions[name] = await self._consumers(name)

        await asyncio.gather(*(read(info.name) for info in infos))

    async def _consumers(self, name: str) -> Positions | None:
        """The consumers of a stream; `None` unless all have answered."""
        try:
            found = await self._session.run(lambda js: js.consumers(name))
        except ConnectionLostError:
            raise
        except NatsError:
            return None  # the backup of the stream meets the same error, and reports it
        return None if found.silent else found.items

    def has_read(self, name: str) -> bool:
        """Whether this run has asked for the consumers of a stream."""
        return name in self._positions

    def positions(self, info: StreamInfo, earlier: Positions = ()) -> Positions | None:
        """The consumers for the backup of a stream; `None` if they are not known. `earlier`: if none were read."""
        first = self._first.get(info.name)
        if first is None and info.name in self._existed and info.state.consumer_count:
            return None  # the stream did not answer then
        return self._positions.get(info.name, earlier) if first and first.created == info.created else ()

    async def note(self, infos: t.Sequence[StreamInfo], done: t.Iterable[tuple[StreamInfo, StreamResult]]) -> None:
        """Note the results of a round. `infos`: the list before it."""
        ranks, number = _ranks(infos), len(self.rounds.lists) - 1
        for info, result in done:
            name, manifest = info.name, result.manifest
            self._doubts.pop(name, None)
            self.rounds.taken.pop(name, None)
            if manifest is None:
                continue
            count = Count.of(manifest.created, manifest.state)
            if not result.changed and Count.of(info.created, info.state).has_more(count):
                continue  # the archive has put its backup off
            worked = is_queue(manifest.config) and bool(manifest.consumers or not ranks[name])
            overtaken = result.changed and not worked and await self._overtaken(manifest, count)
            self.rounds.taken[name] = Taken(count, number, result.changed, worked, overtaken, result.listed)
            if result.changed and manifest.with_consumers and self.positions(info) is None:
                self._doubts[name] = "a consumer did not respond. Run again"
            elif result.torn:
                self._doubts[name] = (
                    "the snapshot may be missing keys overwritten during the backup, or messages published by the "
                    f"stream's own workers. Reading them failed: {result.torn.rstrip('.')}. Run again when the stream "
                    "is idle"
                )

    async def _overtaken(self, manifest: Manifest, count: Count) -> bool:
        first = self._first.get(manifest.stream)
        if first is not None and first.created == count.created and count.first <= max(first.first, 1):
            return False
        try:
            return await self._session.run(lambda js: is_overtaken(js, manifest, count.first))
        except NatsError:
            return True

    def doubts(self) -> list[Note]:
        """Why the backups that this run took or found current may not fit together; empty if they do."""
        short = self.rounds.short()
        notes = [
            not_consistent(name, "consumer_position", f"stream {name}: {text}.")
            for name, text in sorted(self._doubts.items())
            if name in self.rounds.taken
        ]
        for name, removing in sorted(short.items()):
            notes.append(
                not_consistent(
                    name,
                    "busy",
                    f"{name} received messages while {listing(sorted(removing), _NAMED)} removed acknowledged "
                    "messages. If a worker consumes from one of these streams and publishes to another, some of its "
                    "results may be missing after a restore. Run again when the streams are idle, or configure one "
                    "of them to retain its messages.",
                )
            )
        return notes


def not_consistent(stream: str, cause: str, why: str) -> Note:
    """The warning about a backup whose streams may not fit together."""
    return Note("not_consistent", f"The backup is not consistent: {why}", cause=cause, stream=stream)


def left_behind(names: t.Collection[str]) -> list[Note]:
    """A warning for each stream that has messages which its backup lacks."""
    return [
        not_consistent(
            name,
            "not_backed_up",
            f"it is missing the newest messages of {name}, which this run did not back up. Results that workers "
            "publish there would be missing after a restore. Back up all streams in one run, or exclude this stream "
            "from every backup to this path.",
        )
        for name in sorted(names)
    ]


def other_accounts(infos: t.Iterable[StreamInfo]) -> list[Note]:
    """A warning for each stream that is seen to get its messages from elsewhere."""
    names = sorted(info.name for info in infos if not all(map(_is_here, _origins(info.config))))
    return [
        Note(
            "origin_elsewhere",
            f"stream {name} has an origin stream in another account or domain, and a backup is consistent only within "
            "one account. Back up work queue and interest origins before this account, and other origins after it.",
            stream=name,
        )
        for name in names
    ]
