# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compares the messages of two streams on two sites: which ones exist, and whether they are the same."""

from __future__ import annotations

import asyncio
import dataclasses
import itertools
import typing as t

from .._archive.ranges import Ranges
from .._files.progress import meter
from .._nats.api import JetStream
from .._nats.deleted import stream_and_deleted
from .._nats.errors import TooLargeError
from .._nats.model import StoredMessage, StreamInfo
from .._text.amounts import count
from .._text.times import parse_ns

_AT_ONCE = 64
# Besides the newest and the oldest common message, so many between them are compared.
_SAMPLES = 14
# A mirror strips the conditions of a publisher, such as those of kv.create, and the marks of a batch.
_STRIPPED = (b"Nats-Expected-", b"Nats-Batch-")
# A promotion can set back the position in a copy.
_POSITION = b"Nats-Stream-Source"


@dataclasses.dataclass(frozen=True)
class Content:
    """A stream at one moment. C(living): the sequences of its messages."""

    js: JetStream
    info: StreamInfo
    living: Ranges

    @property
    def last_seq(self) -> int:
        """The last sequence that the stream ever had."""
        return self.info.last_seq

    async def read(self, sequences: Ranges, *, payload: bool = True) -> t.AsyncIterator[StoredMessage]:
        """Those of these messages that still exist, in order. A consumer would take them from a work queue."""
        name, numbers = self.info.name, sequences.each()
        while some := list(itertools.islice(numbers, _AT_ONCE)):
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
            for end in ("first", "last"):
                if self.info.state.get(f"{end}_seq") == sequence and self.info.state.get(f"{end}_ts"):
                    return str(self.info.state[f"{end}_ts"])
            raise
        return message.time if message else ""


async def content_of(js: JetStream, name: str) -> Content:
    """Ask for a stream and its messages. Raises the errors of L(api.JetStream)."""
    info, deleted = await stream_and_deleted(js, name, exact=False)
    first, last = (int(info.state.get(key) or 0) for key in ("first_seq", "last_seq"))
    if not info.state.get("messages"):
        return Content(js, info, Ranges())  # after some purges, servers list only a part of what is deleted
    return Content(js, info, Ranges([(max(first, 1), last)]).without(Ranges.of(deleted)))


def as_mirrored(message: StoredMessage, stripped: tuple[bytes, ...] = ()) -> StoredMessage:
    """What is the same in a message on both sites. C(stripped): the beginnings of further headers to leave out."""
    first, *lines = message.headers.split(b"\r\n")
    kept = [line for line in lines if line and not line.startswith((*_STRIPPED, _POSITION, *stripped))]
    return dataclasses.replace(message, headers=b"\r\n".join([first, *kept, b"", b""]) if kept else b"")


class Comparison:
    """Compares messages that both streams have. C(until): the last sequence to look at."""

    def __init__(self, one: Content, other: Content, until: int) -> None:
        self._one, self._other = one, other
        both = one.living.common(other.living)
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
        # C(None): it was deleted meanwhile.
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
            str(content.info.state.get("last_ts") or "") if content.last_seq == end else await content.time_of(end)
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
        equal = await asyncio.gather(*(self.equal(sequence) for sequence in wanted))
        return next((sequence for sequence, same in zip(wanted, equal) if not same), 0)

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
    """The first sequence up to C(until) where a mirror has another message than its origin; 0 if there is none.

    That happens if the origin was created again, or restored from an older backup.
    """
    comparison = Comparison(origin, mirror, until)
    if not comparison.both:
        return origin.living.first if origin.living and origin.last_seq < until else 0
    different = await comparison.first_difference()
    return different and await Comparison(origin, mirror, different).last_equal() + 1
