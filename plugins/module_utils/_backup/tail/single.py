# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Reads messages one by one with STREAM.MSG.GET, many at the same time. It leaves no trace, and costs most."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Iterator

from ..._archive.ranges import Ranges
from ..._archive.v2.walk import Message
from ..._nats.api import JetStream
from ..._nats.model import StoredMessage, StreamInfo
from ..._text.times import parse_ns
from .intake import MOMENT, Intake
from .model import Head, TailError

# A snapshot is cheaper for more.
_MOST = 5000
_WINDOW = 64
_BYTES = 4 << 20


class SingleReader:
    """Reads one stream."""

    def __init__(self, js: JetStream, info: StreamInfo, intake: Intake) -> None:
        self._js, self._name, self._intake = js, info.name, intake
        average = info.bytes // max(int(info.state.get("messages") or 0), 1)
        self._window = max(1, min(_WINDOW, _BYTES // (average + 1)))

    async def reach(self, sequence: int, head: Head | None = None) -> None:
        """Read what lives at C(head) up to this sequence. Without a head, do nothing. Raises TailError."""
        if head is None:
            return
        first, gone = max(self._intake.position + 1, head.first), head.gone
        count = sequence - first + 1 - gone.between(first, sequence).count
        if count > _MOST:
            raise TailError(
                self._name, f"{count} new messages of a stream of this kind are too many to read one by one."
            )
        living = _outside(gone, first, sequence)
        while wanted := [each for _number, each in zip(range(self._window), living)]:
            began = time.monotonic()
            answers = await asyncio.gather(*(self._js.message(self._name, each) for each in wanted))
            slow = time.monotonic() - began > MOMENT
            self._intake.doubt()
            for found in answers:
                if found is not None:
                    self._intake.take(_message(found))
                if slow:
                    self._intake.doubt()
            await self._intake.release()
        self._intake.absent(sequence)

    async def more(self) -> None:
        """Nothing to do: it is not known which messages there are."""

    async def close(self) -> None:
        """Nothing to do."""


def _outside(gone: Ranges, first: int, last: int) -> Iterator[int]:
    for begin, end in gone.between(first, last).pairs:
        yield from range(first, begin)
        first = end + 1
    yield from range(first, last + 1)


def _message(found: StoredMessage) -> Message:
    size = len(found.data)
    return Message(found.sequence, parse_ns(found.time), found.subject, found.headers, size, found.data)
