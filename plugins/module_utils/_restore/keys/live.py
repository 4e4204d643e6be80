# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Reads the messages of the live bucket. That leaves no trace."""

from __future__ import annotations

import typing as t

from ..._backup.tail.readers import as_message, read_pushed
from ..._nats.api import JetStream
from ..._nats.errors import PermissionDeniedError, RequestTimeoutError, TooLargeError
from ..._nats.model import StreamInfo
from ..._snapshot.v2.reader import Message

# Seconds without a message after which reading the bucket fails.
_STALL = 30.0
# Bytes of messages that may wait for the spool, and what each costs beside its own.
_MOST_WAITING, _COST = 8 << 20, 250
# A request takes about as long as a consumer needs for so many messages.
_REQUEST_COST = 100
# Each takes a round trip, which can be much longer than on a local network.
_MAX_REQUESTS = 1000


async def read_matching(
    js: JetStream, info: StreamInfo, filters: t.Sequence[str], sink: t.Callable[[Message], None]
) -> bool:
    """Request the messages of some subject filters. `sink` can get one twice. Raises NatsError.

    Returns false if that is impossible, or if they are so many that reading the entire bucket is faster.
    """

    async def read() -> bool:
        await js.resume()
        budget = min(info.state.messages // _REQUEST_COST, _MAX_REQUESTS) - len(filters)
        for subject in filters:
            sequence = 0
            # It goes on beyond the known end, where a key moves that is written meanwhile.
            while budget > 0 and (one := await js.message(info.name, sequence + 1, next_of=subject)):
                sink(as_message(one))
                sequence, budget = one.sequence, budget - 1
        return budget > 0

    try:
        return bool(filters) and await js.connection.repeated(read)
    except (PermissionDeniedError, RequestTimeoutError, TooLargeError):
        return False


async def read_messages(js: JetStream, info: StreamInfo, sink: t.Callable[[Message], None], after: int = 0) -> int:
    """Give each message `after` a sequence to `sink` once, also across a lost connection.

    Returns the last sequence. Raises NatsError.
    """
    taker = _Taker(sink)
    taker.absent(after)

    async def reach_end() -> None:
        await js.resume()
        now = await js.stream_info(info.name)
        # A consumer's messages do not cross an import of the API.
        if js.imported or not await _pushed(js, now, taker):
            await _one_by_one(js, now, taker)
        taker.absent(now.last_seq)

    # Twice: a key that is written meanwhile moves behind the end, and would seem to be missing.
    for _round in range(2):
        await js.connection.repeated(reach_end)
    return taker.position


async def _pushed(js: JetStream, info: StreamInfo, taker: _Taker) -> bool:
    """Read with a consumer. Returns false if the account's tiers or limits allow none."""
    if taker.position < info.last_seq:
        await js.link.room(info, taker.start())
    return await read_pushed(js, info, taker, _STALL)


async def _one_by_one(js: JetStream, info: StreamInfo, taker: _Taker) -> None:
    while taker.position < info.last_seq and (one := await js.message(info.name, taker.start(), next_of=">")):
        taker.take(as_message(one))
        await taker.release()


class _Taker:
    """Takes the messages of a PushReader. They are passed on outside of the connection, where errors may be raised."""

    def __init__(self, sink: t.Callable[[Message], None]) -> None:
        self.position = 0
        self._sink = sink
        self._waiting: list[Message] = []
        self._bytes = 0

    @property
    def full(self) -> bool:
        return self._bytes > _MOST_WAITING

    def start(self) -> int:
        return self.position + 1

    def take(self, *messages: Message) -> None:
        self.position = messages[-1].sequence
        self._bytes += sum(one.payload_size + len(one.header) + _COST for one in messages)
        self._waiting += messages

    def absent(self, sequence: int) -> None:
        self.position = max(self.position, sequence)

    async def release(self) -> None:
        waiting, self._waiting, self._bytes = self._waiting, [], 0
        for message in waiting:
            self._sink(message)
