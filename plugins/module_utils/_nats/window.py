# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Chooses the window of a snapshot or a restore. It measures the link with messages to an inbox of its own.

That has to come first: a server sends the whole window of a snapshot at once, and keeps that window to the end.
"""

from __future__ import annotations

import asyncio
import contextlib
import time
import typing as t

from .._base.waiting import within
from .api import JetStream
from .connection import Connection
from .flow import MOST, SPARE, Speed
from .hops import FAR
from .subjects import may_publish

# Bytes of each try. They grow, because TCP begins slowly, and a slow link must not get a large one.
_TRIES = (128 << 10, 512 << 10, 2 << 20, 8 << 20)
_PATIENCE = 5.0


class Window:
    """The room of one transfer. `size`: bytes that it may have on their way. `measured`: the link is known."""

    def __init__(self, connection: Connection, size: int, taken: int) -> None:
        self.size = size
        self.measured = connection.flow.speed is not None
        self._flow, self._taken = connection.flow, taken

    def chunk(self, usual: int, largest: int) -> int:
        """Bytes of a chunk. On a slow link it has to be small, so that the server soon hears of it."""
        return min(self.size // 16, largest) // 1024 * 1024 if self.measured else usual

    def close(self) -> None:
        """Nothing is on its way any more. It can be called twice."""
        self._flow.give_back(self._taken)
        self._taken = 0


@contextlib.asynccontextmanager
async def open_window(js: JetStream, expected: int, most: int, *, least: int = 0) -> t.AsyncIterator[Window]:
    """Wait for room on the link, for a transfer of about `expected` bytes. Raises ConnectionLostError."""
    connection, flow = js.connection, js.connection.flow
    if flow.taken + expected > SPARE:
        async with flow.probing:
            if not flow.probed:
                flow.speed, flow.probed = await _measure(js) or flow.speed, True
    size = max(min(flow.window, most), least)
    await flow.take(min(size, expected))
    window = Window(connection, size, min(size, expected))
    try:
        yield window
    finally:
        window.close()


async def _measure(js: JetStream) -> Speed | None:
    """The speed of the link, in its slower direction. `None` if this user may not send to its inbox."""
    inbox = js.connection.new_inbox()
    # A server would log the attempt as a violation.
    if not js.knows_user or not may_publish(js.permissions, inbox):
        return None
    speed, round_trip = None, 0.0
    for size in _TRIES:
        first, seconds, arrived = await _echo(js.connection, size)
        if not arrived:
            break
        round_trip = min(round_trip or first, first)
        speed = Speed(arrived / max(seconds - round_trip, seconds / 4), round_trip)
        # A limiter lets the first bytes pass at once, so the first try proves little.
        if (speed.capacity == MOST and size > _TRIES[0]) or seconds > min(0.25 + 4 * round_trip, 1.0):
            break
    return speed


async def _echo(connection: Connection, size: int) -> tuple[float, float, int]:
    """Send `size` bytes. Returns the seconds until the first and the last came back, and how many did."""
    inbox, piece = connection.new_inbox(), bytes(min(FAR // 2, connection.max_payload))
    pieces = [b"", *[piece] * (size // len(piece))]
    times: list[float] = []
    ended = asyncio.Event()

    def take(*_parts: bytes) -> None:
        times.append(time.monotonic())
        if len(times) == len(pieces):
            ended.set()

    async def send() -> None:
        for one in pieces:
            await connection.publish(inbox, one)
            if not one:
                await asyncio.sleep(0)  # it goes out alone, and shows the round trip
        await ended.wait()

    subscription = await connection.subscribe_raw(inbox, take)
    unwatch = connection.watch(lambda _error: None if connection.lost is None else ended.set())
    began = time.monotonic()
    try:
        with contextlib.suppress(asyncio.TimeoutError):
            await within(send(), _PATIENCE)
    finally:
        unwatch()
        await connection.unsubscribe(subscription)
    if connection.lost is not None:
        raise connection.lost
    return (times[0] - began, times[-1] - began, (len(times) - 1) * len(piece)) if times else (0.0, 0.0, 0)
