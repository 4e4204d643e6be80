# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Keeps the consumers of a continuous backup open between its intervals, so that new messages cost no request.

Nothing depends on them. A reader that is behind, broken or over its share of memory is closed, and the stream is read
again from its last backup.
"""

from __future__ import annotations

import asyncio
import time
import typing as t

from ..._nats.api import JetStream
from ..._nats.errors import NatsError
from ..._nats.model import StreamInfo, is_queue
from .model import Before, Head, Sink
from .readers import LASTING_SILENT, Buffer, Intake, PushReader

# Bytes that all readers together hold between two intervals.
_BUFFER = 12 << 20
# Beside an increment of more bytes, a new consumer costs nothing.
_LARGE = 512 << 10
# Seconds after which an unused reader is closed.
_IDLE = 30.0
# Subscriptions that stay free for snapshots and other readers.
_SPARE = 8


class Parked(t.NamedTuple):
    """A reader between two intervals. `info`: its stream at the last backup. `since`: on the monotonic clock."""

    reader: PushReader
    intake: Intake
    info: StreamInfo
    since: float

    def continues(self, info: StreamInfo, before: Before) -> bool:
        """Whether it has, or is just getting, the messages between this backup and the stream's present state."""
        was = self.info
        if (was.created, was.last_seq, was.state.last_ts) != (before.created, before.last, before.state.last_ts):
            return False
        alive = self.intake.position >= info.last_seq or time.monotonic() - self.intake.heard < LASTING_SILENT
        return alive and was.config == info.config


class ReaderPool:
    """The open readers of one connection. `interval`: seconds between two backups."""

    def __init__(self, js: JetStream, interval: float) -> None:
        self._js, self._interval = js, interval
        self._parked: dict[str, Parked] = {}
        self._buffer = Buffer(_BUFFER)
        self._closing: asyncio.Future[None] | None = None
        js.connection.watch(self._on_connection)

    def _on_connection(self, _error: NatsError) -> None:
        if self._js.connection.lost:
            # The next server may allow fewer subscriptions than the dead readers count for.
            self._closing = asyncio.ensure_future(self.close())

    async def has_room(self) -> bool:
        """Whether one more reader may stay open."""
        js = self._js
        return self._interval <= _IDLE and not js.linked and await js.connection.subscriptions.has_spare(_SPARE)

    async def resume(self, info: StreamInfo, before: Before, sink: Sink) -> Parked | None:
        """The open reader of a stream, if it continues this backup. The caller closes or parks it."""
        one = self._parked.get(info.name)
        if one is None or not one.continues(info, before):
            await self._drop(info.name)
            return None
        one.intake.unpark(info.last_seq, sink)
        return self._parked.pop(info.name)

    async def park(self, reader: PushReader, intake: Intake, head: Head) -> bool:
        """Keep a reader that has read up to `head`. Returns false if the caller has to close it."""
        useful = reader.lasting and reader.is_open and intake.position >= head.last and intake.released <= _LARGE
        if not (useful and await self.has_room()):
            return False
        intake.park(head, self._buffer)
        self._parked[head.info.name] = Parked(reader, intake, head.info, time.monotonic())
        return True

    async def listed(self, infos: t.Iterable[StreamInfo]) -> None:
        """Note a new list. Closes the readers of streams that are idle or gone, or may have become queues."""
        oldest = time.monotonic() - _IDLE
        ordinary = {info.name for info in infos if not is_queue(info.config)}
        for name in [name for name, one in self._parked.items() if name not in ordinary or one.since < oldest]:
            await self._drop(name)

    async def close(self) -> None:
        """Close all readers. The pool can be used again."""
        for name in list(self._parked):
            await self._drop(name)

    async def _drop(self, name: str) -> None:
        if one := self._parked.pop(name, None):
            one.intake.unpark()
            await one.reader.close()
