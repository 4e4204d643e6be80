# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds messages of a live stream by their time, with a binary search."""

from __future__ import annotations

import typing as t

from .._base.times import parse_ns
from .api import JetStream
from .model import StoredMessage, StreamInfo


class Neighbours(t.NamedTuple):
    """The last live message up to a time, and the first one after it."""

    before: StoredMessage | None
    after: StoredMessage | None


async def around(js: JetStream, stream: str, time: int, low: int, high: int, subject: str = ">") -> Neighbours:
    """Search the sequences from `low` to `high`. Messages can be removed meanwhile, so only seen ones count."""
    before = after = None
    low = max(low, 1)
    while low <= high:
        middle = (low + high) // 2
        message = await js.message(stream, middle, next_of=subject, payload=False)
        if message is None or not middle <= message.sequence <= high:
            high = middle - 1
        elif parse_ns(message.time) > time:
            high, after = middle - 1, message
        else:
            low, before = message.sequence + 1, message
    return Neighbours(before, after)


async def last_before(js: JetStream, stream: StreamInfo, time_ns: int, subject: str) -> int:
    """The sequence of the last message of a subject that is older than a time; 0 if there is none."""
    found = (await around(js, stream.name, time_ns - 1, stream.state.first_seq, stream.last_seq, subject)).before
    return found.sequence if found else 0
