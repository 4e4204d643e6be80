# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compares the messages of two streams on two sites, and deletes from a mirror what its origin has deleted."""

from __future__ import annotations

import asyncio
import dataclasses
import itertools
import typing as t

from .._base.changes import tracker
from .._base.progress import meter
from .._base.text import count
from .._base.times import parse_ns
from .._nats.api import JetStream
from .._nats.deleted import stream_and_deleted
from .._nats.errors import ApiError, PermissionDeniedError, TooLargeError, or_none
from .._nats.fence import noted_positions, unfenced_config
from .._nats.model import Json, StoredMessage, StreamInfo, StreamState
from .._nats.subjects import filters_of
from .._repository.manifest import reported_sources, source_key
from .._restore.origins.followers import last_copied_live
from .._snapshot.ranges import Ranges
from .._snapshot.sources import Copied
from .._snapshot.states import time_ns

_AT_ONCE = 64
# Bytes of messages that are requested at once. All of them have to cross the link within the timeout of one request.
_IN_FLIGHT = 1 << 20
# Besides the newest and the oldest common message, so many between them are compared.
_SAMPLES = 14
# A mirror strips the conditions of a publisher, such as those of kv.create, and the marks of a batch.
_STRIPPED = (b"Nats-Expected-", b"Nats-Batch-")
# A promotion can set back the position in a copy.
_POSITION = b"Nats-Stream-Source"
_LIMITS = ("max_msgs", "max_bytes", "max_msgs_per_subject")
#: Clocks and timers of two servers differ. Both delete messages by age, but not at the same moment.
SLACK_NS = 30 * 10**9
# The next message of a stream can be too large for the rest of its space. Then it deletes more than it needs.
_FULL = 0.9
# Nanoseconds. What a stream hears so long after the last message of its source is a heartbeat.
_IDLE = 500_000_000


# ------------------------------------------------------------
# Compares the messages of two streams on two sites: which ones exist, and whether they are the same.


@dataclasses.dataclass(frozen=True)
class Content:
    """A stream at one moment. `present`: the sequences of its messages."""

    js: JetStream
    info: StreamInfo
    present: Ranges

    @property
    def last_seq(self) -> int:
        """The last sequence that the stream ever had."""
        return self.info.last_seq

    @property
    def at_once(self) -> int:
        """How many of its messages to request at once."""
        state = self.info.state
        return max(1, min(_AT_ONCE, _IN_FLIGHT * state.messages // max(state.bytes, 1)))

    async def read(self, sequences: Ranges, *, payload: bool = True) -> t.AsyncIterator[StoredMessage]:
        """Those of these messages that still exist, in order. A consumer would take them from a work queue."""
        name, numbers = self.info.name, sequences.each()
        while some := list(itertools.islice(numbers, self.at_once)):
            with meter.waiting(f"Reading {count(sequences.count, 'message')} of {name}"):
                found = await asyncio.gather(*(self.js.message(name, one, payload=payload) for one in some))
            for message in filter(None, found):
                yield message

    async def time_of(self, sequence: int) -> str:
        """When a message was stored; empty if it is deleted. Raises TooLargeError."""
        try:
            message = await self.js.message(self.info.name, sequence, payload=False)
        except TooLargeError:
            # A stream's state has the times of its two ends.
            state = self.info.state
            for end, time in ((state.first_seq, state.first_ts), (state.last_seq, state.last_ts)):
                if end == sequence and time:
                    return time
            raise
        return message.time if message else ""


async def content_of(js: JetStream, name: str) -> Content:
    """Ask for a stream and its messages. Raises the errors of `api.JetStream`."""
    info, deleted = await stream_and_deleted(js, name, exact=False)
    first, last = info.state.first_seq, info.state.last_seq
    if not info.state.messages:
        return Content(js, info, Ranges())  # after some purges, servers list only a part of what is deleted
    return Content(js, info, Ranges([(max(first, 1), last)]).without(Ranges.of(deleted)))


async def next_message(js: JetStream, name: str, reader: Json, after: int) -> StoredMessage | None:
    """The first message after a sequence that a consumer or source would take, without its payload."""
    found = [await js.message(name, after + 1, next_of=one, payload=False) for one in filters_of(reader)]
    return min((one for one in found if one and one.sequence > after), key=lambda one: one.sequence, default=None)


async def has_message(js: JetStream, name: str, reader: Json, after: int, until: int = 2**64) -> bool:
    """Whether there is a `next_message` up to the sequence `until`. True if that cannot be seen."""
    try:
        message = await next_message(js, name, reader, after)
    except (PermissionDeniedError, TooLargeError):
        return True
    return message is not None and message.sequence <= until


def as_mirrored(message: StoredMessage, stripped: tuple[bytes, ...] = ()) -> StoredMessage:
    """What is the same in a message on both sites. `stripped`: the beginnings of further headers to leave out."""
    first, *lines = message.headers.split(b"\r\n")
    kept = [line for line in lines if line and not line.startswith((*_STRIPPED, _POSITION, *stripped))]
    return dataclasses.replace(message, headers=b"\r\n".join([first, *kept, b"", b""]) if kept else b"")


class Comparison:
    """Compares messages that both streams have. `until`: the last sequence to look at."""

    def __init__(self, one: Content, other: Content, until: int) -> None:
        self._one, self._other = one, other
        both = one.present.common(other.present)
        self.both = both.between(1, until) if both else both
        self._gaps = Ranges([(1, self.both.last)]).without(self.both) if self.both else Ranges()

    def _at_most(self, sequence: int) -> int:
        """The newest common sequence up to this one."""
        return max(self._gaps.outside(sequence), self.both.first)

    async def equal(self, sequence: int) -> bool:
        """Whether both streams have the same message there: subject, time, headers and data.

        If a leafnode cannot carry it, its time decides: a mirror copies the nanosecond. Raises TooLargeError.
        """
        both = (self._one, self._other)
        try:
            one, other = await asyncio.gather(*(content.js.message(content.info.name, sequence) for content in both))
        except TooLargeError:
            return await self._equal_by_time(sequence)
        # `None`: it was deleted meanwhile.
        return one is None or other is None or as_mirrored(one) == as_mirrored(other)

    async def _equal_by_time(self, sequence: int) -> bool:
        try:
            times = [await content.time_of(sequence) for content in (self._one, self._other)]
        except TooLargeError:
            if await self._same_end():
                return True
            raise
        return "" in times or parse_ns(times[0]) == parse_ns(times[1])

    async def _same_end(self) -> bool:
        """Whether the shorter stream ends with a message of the other. Then they never went different ways."""
        end = min(self._one.last_seq, self._other.last_seq)
        times = {
            content.info.state.last_ts if content.last_seq == end else await content.time_of(end)
            for content in (self._one, self._other)
        }
        return "" not in times and len({parse_ns(one) for one in times}) == 1

    async def first_difference(self) -> int:
        """The lowest sequence of some compared messages that differ; 0 if all are equal."""
        if not self.both:
            return 0
        first, last = self.both.first, self.both.last
        step = max((last - first) // (_SAMPLES + 1), 1)
        wanted = sorted({self._at_most(sequence) for sequence in (*range(first, last, step), last)})
        at_once = min(self._one.at_once, self._other.at_once)
        for some in (wanted[start : start + at_once] for start in range(0, len(wanted), at_once)):
            equal = await asyncio.gather(*map(self.equal, some))
            if not all(equal):
                return some[equal.index(False)]
        return 0

    async def last_equal(self) -> int:
        """The newest sequence up to which both streams are the same; 0 if even the oldest messages differ.

        Two streams that have gone different ways never come together again. So the search halves the range.
        """
        if not self.both:
            return 0
        low, high = 0, self.both.last
        if await self.equal(high):
            return high
        while low < high - 1:
            middle = (low + high) // 2
            sequence = self._at_most(middle)
            if sequence > middle:
                low = middle  # there is no common message up to here
            elif await self.equal(sequence):
                low = middle
            else:
                high = sequence
        return low if low >= self.both.first else 0


async def parted_at(origin: Content, mirror: Content, until: int) -> int:
    """The first sequence up to `until` where a mirror has another message than its origin; 0 if there is none.

    That happens if the origin was created again, or restored from an older backup.
    """
    comparison = Comparison(origin, mirror, until)
    if not comparison.both:
        return origin.present.first if origin.present and origin.last_seq < until else 0
    different = await comparison.first_difference()
    return different and await Comparison(origin, mirror, different).last_equal() + 1


# ------------------------------------------------------------
# Finds what an origin has deleted, and deletes it from the mirror. A mirror never learns of that by itself.


@dataclasses.dataclass(frozen=True)
class Deleted:
    """The messages of a mirror that its origin does not have. `doubt`: why it may not have deleted them for good."""

    messages: Ranges
    doubt: str = ""


async def deleted_at(origin: Content, mirror: Content, until: int, *, successor: bool) -> Deleted:
    """What the origin has deleted up to the sequence `until`. It must have been asked before its mirror.

    `successor`: as in `StreamRecord`. A stream that a restore has promoted is younger than its messages.
    """
    extra = mirror.present.between(1, min(until, origin.last_seq)).without(origin.present)
    if not extra:
        return Deleted(extra)
    if origin.present and origin.present.last > mirror.last_seq and _replaces(origin.info.config):
        return Deleted(extra, "newer messages that were never mirrored may have replaced them")
    try:
        same = successor or await _same_history(origin, mirror, extra.first)
    except (PermissionDeniedError, TooLargeError):
        return Deleted(extra, "the messages of the two streams could not be compared")
    return Deleted(extra, "" if same else "the origin was recreated and may never have stored them")


def _replaces(config: Json) -> bool:
    """Whether a new message can delete older ones."""
    return bool(config.get("allow_rollup_hdrs")) or any(int(config.get(name) or 0) > 0 for name in _LIMITS)


async def _same_history(origin: Content, mirror: Content, sequence: int) -> bool:
    """Whether the origin once had this message of the mirror. A restored one is younger than its messages."""
    if time_ns(origin.info.created) <= time_ns(await mirror.time_of(sequence)):
        return True
    comparison = Comparison(origin, mirror, origin.last_seq)
    if comparison.both:
        return await comparison.equal(comparison.both.first)
    return time_ns(origin.info.state.last_ts) == time_ns(await mirror.time_of(origin.last_seq))


async def delete(mirror: Content, gone: Ranges) -> int:
    """Delete those of these sequences that the mirror has; returns their number. Raises NatsError."""
    js, name = mirror.js, mirror.info.name
    gone = gone.common(mirror.present)
    if not gone:
        return 0
    kept = mirror.present.without(gone)
    front = gone.between(1, kept.first) if kept else gone
    with meter.waiting(f"Deleting {count(gone.count, 'message')} from {name} to match its origin"):
        if front:
            # A purge that empties a stream and ends before its last sequence damages the server's index.
            end = kept.first if kept else mirror.last_seq + 1
            await js.call(f"STREAM.PURGE.{name}", {"seq": end}, what=f"purge deleted messages from {name}")
            tracker.record()
        sequences = gone.without(front).each()
        while some := list(itertools.islice(sequences, _AT_ONCE)):
            for ended in await asyncio.gather(*(_delete(mirror, one) for one in some), return_exceptions=True):
                if isinstance(ended, BaseException):
                    raise ended
    return gone.count


async def _delete(mirror: Content, sequence: int) -> None:
    try:
        await mirror.js.delete_message(mirror.info.name, sequence)
        tracker.record()
    except ApiError:
        # Its limits can have deleted it meanwhile. Servers have several errors for that.
        if await mirror.js.message(mirror.info.name, sequence, payload=False) is not None:
            raise


# ------------------------------------------------------------
# Finds the messages that an origin has, and that its mirror has passed and lacks.


def _present(content: Content) -> Present:
    return Present(content.present, content.last_seq)


async def difference_of(origin: Content, mirror: Content) -> Difference:
    """Compare the sequences of both. The origin was asked first. Raises NatsError."""
    difference = compare(_present(origin), _present(mirror))
    if not needs_second_answer(difference):
        return difference
    again = await or_none(content_of(origin.js, origin.info.name), "stream_not_found")
    if again is None:
        return difference
    difference = compare(_present(origin), _present(mirror), _present(again))
    return dataclasses.replace(difference, gaps=difference.gaps.without(await expired(again, mirror)))


async def expired(origin: Content, mirror: Content) -> Ranges:
    """The oldest messages of the origin, if the mirror lacks them only because it has let them expire a bit earlier."""
    config = origin.info.config
    front = origin.present.between(1, mirror.present.first - 1 if mirror.present else mirror.last_seq)
    if not front or not (config.get("max_age") or config.get("allow_msg_ttl")):
        return Ranges()
    try:
        newest = await origin.js.message(origin.info.name, front.last, payload=False)
    except (PermissionDeniedError, TooLargeError):
        return front
    now = dataclasses.replace(origin.info, answered_at=mirror.info.answered_at or origin.info.answered_at)
    return front if newest is None or expires(newest, now) else Ranges()


# ------------------------------------------------------------
# Compares the sequences of a mirror with those of its origin while both change. Pure functions.


@dataclasses.dataclass(frozen=True)
class Present:
    """The messages of a stream at one moment. `last`: its last sequence, whose message may be deleted."""

    messages: Ranges
    last: int


@dataclasses.dataclass(frozen=True)
class Difference:
    """What differs between a mirror and its origin.

    `missing`: messages that the mirror has not copied yet. `gaps`: messages that it has passed and lacks, and
    will never copy. `extra`: messages that the origin deleted. `ahead`: sequences that the origin never had.
    """

    missing: Ranges
    gaps: Ranges
    extra: Ranges
    ahead: int


NOTHING = Difference(Ranges(), Ranges(), Ranges(), 0)


def compare(there: Present, here: Present, again: Present | None = None) -> Difference:
    """Compare an origin with its mirror. The origin was asked first, then the mirror, then the origin `again`.

    Meanwhile limits delete messages on both sides. So only what the origin has before and after counts as a gap, and
    only a mirror that has copied everything can have extra messages.
    """
    newest = max(there.last, again.last if again else 0)
    missing = there.messages.between(here.last + 1, there.last)
    kept = there.messages.common(again.messages) if again else there.messages
    gaps = kept.between(1, here.last).without(here.messages)
    extra = Ranges()
    if here.last >= there.last:
        extra = here.messages.between(1, there.last).without(there.messages)
    return Difference(missing, gaps, extra, max(here.last - newest, 0))


def needs_second_answer(first: Difference) -> bool:
    """Whether the origin has to be asked again, because the difference may come from the time between the answers."""
    return bool(first.gaps or first.ahead)


def expires(message: StoredMessage, stream: StreamInfo) -> bool:
    """Whether the timers of one site can have deleted a message that the other site still has."""
    age = int(stream.config.get("max_age") or 0)
    if age and time_ns(stream.answered_at) - time_ns(message.time) + SLACK_NS >= age:
        return True
    return bool(stream.config.get("allow_msg_ttl")) and b"\r\nNats-TTL:" in message.headers


# ------------------------------------------------------------
# Finds what the limits of an origin have deleted, and its mirror still has. Pure functions.
#
# A mirror has no limits for all its messages: see `settings`. So somebody has to delete for it.


def surplus(here: StreamState, first_there: int, limits: Json) -> int:
    """The last sequence that the limits have deleted at the origin, 0 for none.

    `here`: the state of the mirror. `first_there`: the first sequence of the origin. `limits`: its configuration.
    The mirror keeps as much as the limits allow. So it does not follow when somebody purges the origin by mistake.
    """
    messages, size, first, last = here.messages, here.bytes, here.first_seq, here.last_seq
    most, most_bytes = (int(limits.get(key) or 0) for key in ("max_msgs", "max_bytes"))
    over = messages - most if most > 0 else 0
    if 0 < most_bytes < size:
        over = max(over, messages - messages * most_bytes // size)
    end = min(first_there - 1, first + over - 1, last)
    return end if over > 0 and end >= first else 0


def full(there: Json, limits: Json) -> bool:
    """Whether an origin with this state deletes old messages because of its limits."""
    pairs = (("messages", "max_msgs"), ("bytes", "max_bytes"))
    return any(0 < _FULL * int(limits.get(most) or 0) <= int(there.get(count) or 0) for count, most in pairs)


# ------------------------------------------------------------
# Finds out how far a stream has copied its sources.
#
# Servers read that from the headers of the copied messages. A queue, a limit or a purge deletes these messages.


def has_all(info: StreamInfo, source: Json, origin: StreamInfo) -> bool:
    """Whether a stream has copied all that it wants of an origin. `source`: what its server says of that source."""
    if int(source.get("seq") or 0) >= origin.last_seq:
        return True
    config, active = info.config, int(source.get("active") or 0)
    limited = config.get("discard_new_per_subject") or max(config.get("max_msgs", 0), config.get("max_bytes", 0)) > 0
    # A full stream refuses a copy, and shows no lag for it.
    if source.get("lag") or source.get("error") or active < 0 or (config.get("discard") == "new" and limited):
        return False
    return time_ns(info.answered_at) - active > time_ns(origin.state.last_ts) + _IDLE


async def reported(js: JetStream, info: StreamInfo) -> dict[str, int]:
    """The positions that the servers of a live stream show, by the keys of its sources. Only 2.15 shows them all."""
    found = {}
    for key, source in reported_sources(info).items():
        if source.get("seq"):
            found[key] = int(source["seq"])
        # A server reports the last copy that it has stored. An interest stream only counts those that nobody wants.
        if not source.get("external") and (key not in found or info.config.get("retention") == "interest"):
            origin = await js.find_stream(str(source["name"]))
            if origin is not None and has_all(info, source, origin):
                found[key] = max(origin.last_seq, found.get(key, 0))
    return found


async def positions_of(mirror: Content, origin: Content | None, known: t.Mapping[str, int]) -> dict[str, int]:
    """How far the messages of a mirror reach into the sources of its origin, without a look at their headers.

    `known`: what an earlier look found. It holds if the origin is silent, or has messages that the mirror lacks.
    """
    if origin is None or (origin.present and origin.present.last > mirror.last_seq):
        return dict(known)
    keys = set(map(source_key, unfenced_config(origin.info.config).get("sources") or []))
    found = {**known, **noted_positions(origin.info.config), **await reported(origin.js, origin.info)}
    return {key: found[key] for key in sorted(keys & found.keys())}


async def last_copies(mirror: Content, keys: t.AbstractSet[str], most: int = 0) -> tuple[dict[str, Copied], bool]:
    """What the last message of each source says, and whether all were searched. `most`: so many of the newest."""
    if not (keys and mirror.present):
        return {}, True
    first = max(mirror.present.first, mirror.present.last - most + 1 if most else 0)
    state = mirror.info.state.replace(first_seq=first, last_seq=mirror.present.last)
    return await last_copied_live(mirror.js, dataclasses.replace(mirror.info, state=state), keys)


def furthest(positions: t.Mapping[str, int], copies: t.Mapping[str, Copied]) -> dict[str, int]:
    """The later one of both witnesses for each source."""
    return {**positions, **{key: max(one.sequence, positions.get(key, 0)) for key, one in copies.items()}}
