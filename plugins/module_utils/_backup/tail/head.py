# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Fixes one moment of a stream: its state, what is deleted, and its consumers."""

from __future__ import annotations

import asyncio
import time
import typing as t

from ..._archive.ranges import Ranges
from ..._nats.api import JetStream
from ..._nats.deleted import stream_and_deleted
from ..._nats.model import ConsumerInfo, Listing, StreamInfo
from ..._text.times import ZERO, parse_ns
from .living import quiet_moment
from .model import Head, Limits, TailError

# How often to ask again while consumers are created or deleted, or while messages are deleted.
_TRIES = 10
# Deleted sequences that are always listed. Beyond it, they are only listed if they are not many more than the messages.
_FEW, _TIMES = 10_000, 10
More = t.Callable[[], t.Awaitable[None]]


async def take_head(
    js: JetStream, info: StreamInfo, limits: Limits, *, consumers: bool, more: More | None = None
) -> Head:
    """Ask for the consumers, then for the stream, and do C(more) at the same time. Raises TailError.

    C(info): what is known of the stream.
    """
    name = info.name
    listing: Listing[ConsumerInfo] | None = Listing(()) if consumers else None
    for _try in range(_TRIES):
        if consumers and info.state.get("consumer_count"):
            listing = await js.consumers(name)
        info, gone = await _moment(js, info, limits, more)
        if listing is None or _count(listing) == int(info.state.get("consumer_count") or 0):
            answered = parse_ns(info.told) if info.told else time.time_ns()
            return Head(info, gone, max(answered, parse_ns(str(info.state.get("last_ts") or ZERO))), listing)
    raise TailError(name, "its consumers are created and deleted all the time.")


def _count(listing: Listing[ConsumerInfo]) -> int:
    return len({*(each.name for each in listing.items), *listing.missing, *listing.offline})


async def _moment(js: JetStream, info: StreamInfo, limits: Limits, more: More | None) -> tuple[StreamInfo, Ranges]:
    """Return the stream and what is deleted in it."""
    deleted, messages = (int(info.state.get(key) or 0) for key in ("num_deleted", "messages"))
    if deleted > _FEW + _TIMES * messages:
        for _try in range(_TRIES):
            found = await quiet_moment(js, info.name, limits.stall)
            if found is not None:
                return found
    if deleted > limits.gone:
        # The server would list them all, and hold the stream meanwhile.
        raise TailError(info.name, f"{deleted} of its messages are deleted one by one, more than {limits.gone}.")
    asked = asyncio.ensure_future(stream_and_deleted(js, info.name))
    try:
        if more is not None:
            await more()
        info, sequences = await asked
    finally:
        asked.cancel()
    first, last, messages = (int(info.state.get(key) or 0) for key in ("first_seq", "last_seq", "messages"))
    # An empty stream that never had a message lists the sequence 0.
    first = max(first, 1)
    gone = Ranges.of(sequences).between(first, last)
    if not messages and first <= last:
        gone = Ranges(((first, last),))  # after some purges the server lists only a part
    living = max(last - first + 1, 0) - gone.count
    if living != messages:
        raise TailError(
            info.name, f"the server counts {messages} messages, and {living} without those that it calls deleted."
        )
    return info, gone
