# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds the deleted sequences of a stream: from the server's list, or by scanning the messages that are left."""

from __future__ import annotations

import asyncio
import bisect
import typing as t
from array import array

from ..._base.threads import in_thread
from ..._nats.api import JetStream
from ..._nats.deleted import list_deleted
from ..._nats.model import StreamInfo, is_queue
from ..._snapshot.ranges import Ranges
from ..._snapshot.v2.reader import Message
from .model import InexactError
from .readers import read_pushed, request_messages

#: Gets the messages that a scan finds, in order. Their payloads may be missing.
Found = t.Callable[[t.Sequence[Message]], None]
#: Runs while a request is on its way.
Meanwhile = t.Optional[t.Callable[[], t.Awaitable[None]]]
#: Bytes of a list of deleted sequences from which it is `long` for `list_deleted`.
LONG_LIST = 4 << 20
# A shorter list is parsed without a thread.
_SHORT_LIST = 1 << 18


def list_size(info: StreamInfo) -> int:
    """At most so many bytes has the server's list of deleted sequences."""
    return info.state.num_deleted * (len(str(info.last_seq)) + 1)


async def listed_moment(js: JetStream, info: StreamInfo, meanwhile: Meanwhile) -> tuple[StreamInfo, Ranges]:
    """Return the stream and what is deleted in it, from one response. Raises TailError."""
    asked = asyncio.ensure_future(list_deleted(js, info.name, long=list_size(info) > LONG_LIST))
    try:
        if meanwhile is not None:
            await meanwhile()
        info, sequences = await asked
    finally:
        asked.cancel()
    # An empty stream that never had a message lists the sequence 0.
    first, last, messages = max(info.state.first_seq, 1), info.state.last_seq, info.state.messages
    if not messages:
        return info, Ranges.span(first, last)  # after some purges the server lists only a part
    short = list_size(info) < _SHORT_LIST
    gone = (Ranges.of(sequences) if short else await in_thread(lambda _stop: Ranges.of(sequences))).between(first, last)
    present = max(last - first + 1, 0) - gone.count
    if present != messages:
        raise InexactError(
            info.name,
            f"the server reports a message count of {messages:,}, but its list of deleted sequences implies "
            f"{present:,}.",
        )
    return info, gone


class Gaps:
    """A `readers.Taker` that notes which sequences from `first` to `last` did not arrive."""

    full = False

    def __init__(self, first: int, last: int, found: Found | None = None) -> None:
        self.position, self._last, self._found = first - 1, last, found
        self._seen = self.position
        self._firsts, self._lasts = array("Q"), array("Q")

    def start(self) -> int:
        return self.position + 1

    def take(self, *messages: Message) -> None:
        seen, wanted = self._seen, messages[: bisect.bisect_left(messages, (self._last + 1,))]
        for one in wanted:
            if one.sequence > seen + 1:
                self._firsts.append(seen + 1)
                self._lasts.append(one.sequence - 1)
            seen = one.sequence
        self._seen, self.position = seen, messages[-1].sequence
        if self._found and wanted:
            self._found(wanted)

    def absent(self, sequence: int) -> None:
        self.position = max(self.position, sequence)

    async def release(self) -> None:
        """Nothing waits."""

    def finish(self) -> Ranges:
        """The sequences that did not arrive."""
        if self._seen < self._last:
            self._firsts.append(self._seen + 1)
            self._lasts.append(self._last)
        return Ranges.of_ends(self._firsts, self._lasts)


def allows_consumer(js: JetStream, info: StreamInfo) -> bool:
    """Whether a consumer can read the stream without changing it."""
    return not (is_queue(info.config) or js.imported)


async def scan(
    js: JetStream, info: StreamInfo, part: Ranges, stall: float, found: Found | None = None
) -> Ranges | None:
    """Read the headers of one range with a consumer, and return its deleted sequences. `None` if there can be none."""
    gaps = Gaps(part.first, part.last, found)
    # The retention policy can have changed since the tracker checked it.
    pushed = allows_consumer(js, info) and await read_pushed(js, info, gaps, stall, bare=True, until=part.last)
    return gaps.finish() if pushed else None


async def probe(js: JetStream, info: StreamInfo, wanted: Ranges, found: Found | None = None) -> Ranges:
    """Request these messages from the stream's leader, and return the deleted ones."""
    if not wanted:
        return wanted
    gaps = Gaps(wanted.first, wanted.last, found)
    async for messages in request_messages(js, info, wanted, payload=False):
        gaps.take(*messages)
    return wanted.common(gaps.finish())
