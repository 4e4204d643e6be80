# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Decides how many streams of an account are backed up at once.

A stream with little to transfer costs only requests. Many of these at once take less time of both processors, and
fewer round trips. So they have slots of their own.
"""

from __future__ import annotations

import asyncio
import contextlib
import typing as t

from .._nats.api import JetStream
from .._nats.model import StreamInfo, is_queue
from .._repository.manifest import Manifest

#: The default of the option parallel. Who asks for less wants to spare the servers.
USUAL = 4
_AT_ONCE = 32
# All of them together are no more than a slow link takes at once.
_BYTES = 16 * 1024
_CONSUMERS = 8
Slot = t.AsyncContextManager[t.Any]


class Slots:
    """`parallel` streams at once. Small ones come on top, unless that number is `exact` or less than usual."""

    def __init__(self, js: JetStream, parallel: int, *, exact: bool) -> None:
        self._js = js
        self._large = asyncio.Semaphore(parallel)
        self._small = None if exact or parallel < USUAL else asyncio.Semaphore(_AT_ONCE)

    def of(self, info: StreamInfo, before: Manifest | None) -> tuple[Slot, Slot]:
        """The slot of a stream, and one more for the time of its snapshot. `before`: what an increment would follow."""
        if self._small is not None and info.state.consumer_count <= _CONSUMERS:
            if self._has_small_snapshot(info):
                return self._small, no_slot()
            if before is not None and self._has_small_increment(info, before):
                return self._small, self._large
        return self._large, no_slot()

    def _has_small_snapshot(self, info: StreamInfo) -> bool:
        # Before 2.15, it also has the deleted messages of each block.
        return info.bytes < _BYTES and (self._js.line_of(info).writes_v2 or info.state.messages == info.last_seq)

    def _has_small_increment(self, info: StreamInfo, before: Manifest) -> bool:
        if is_queue(info.config) or self._js.imported:
            return False  # each message may take a request
        new = info.last_seq - before.state.last_seq
        average = info.bytes // max(info.state.messages, 1)
        grown = info.bytes - before.state.bytes
        # An increment lists the deleted sequences, too.
        return max(new * average, grown) + 8 * info.state.num_deleted < _BYTES


@contextlib.asynccontextmanager
async def held_until(slot: Slot, until: contextlib.AsyncExitStack) -> t.AsyncIterator[None]:
    """A slot that is taken like `slot`, and given back only when `until` closes."""
    await until.enter_async_context(slot)
    yield


def no_slot() -> Slot:
    """A slot for which nobody waits."""
    return contextlib.AsyncExitStack()
