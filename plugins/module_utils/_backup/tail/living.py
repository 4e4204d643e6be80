# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds what is deleted in a stream by what is left, where that is much less: an old key-value bucket, for example."""

from __future__ import annotations

from ..._archive.ranges import Ranges
from ..._archive.v2.walk import Message
from ..._nats.api import JetStream
from ..._nats.model import StreamInfo
from .push import PushReader

# A work queue is asked for each message, one after the other.
_MOST_SINGLE = 1000


class _Sequences:
    """Takes messages, and keeps their sequences."""

    full = False

    def __init__(self) -> None:
        self.position = 0
        self.found: list[int] = []

    def start(self) -> int:
        self.found.clear()
        return 1

    def take(self, message: Message) -> None:
        self.found.append(message.sequence)
        self.position = message.sequence

    def absent(self, sequence: int) -> None:
        self.position = max(self.position, sequence)

    async def release(self) -> None:
        """Nothing waits for them."""


async def quiet_moment(js: JetStream, name: str, stall: float) -> tuple[StreamInfo, Ranges] | None:
    """Return the stream and what is deleted in it. C(None) if something was deleted while it was read."""
    info = await js.stream_info(name)
    first, last, messages = (int(info.state.get(key) or 0) for key in ("first_seq", "last_seq", "messages"))
    if info.config.get("retention", "limits") == "limits":
        sequences = _Sequences()
        reader = PushReader(js, info, sequences, stall, bare=True)
        try:
            await reader.reach(last)
        finally:
            await reader.close()
        found = sequences.found
    else:
        found = await _one_by_one(js, name, first, messages)
    living = Ranges.of(each for each in found if each <= last)
    after = (await js.stream_info(name)).state
    stored = int(after["last_seq"]) - last
    if living.count != messages or int(after["messages"]) != messages + stored:
        return None
    return info, Ranges(((max(first, 1), last),)).without(living)


async def _one_by_one(js: JetStream, name: str, sequence: int, messages: int) -> list[int]:
    found: list[int] = []
    while len(found) < min(messages, _MOST_SINGLE):
        message = await js.message(name, sequence, next_of=">", payload=False)
        if message is None:
            break
        found.append(message.sequence)
        sequence = message.sequence + 1
    return found
