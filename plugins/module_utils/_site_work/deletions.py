# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Finds what an origin has deleted, and deletes it from the mirror. A mirror never learns of that by itself."""

from __future__ import annotations

import asyncio
import dataclasses
import itertools

from .._archive.ranges import Ranges
from .._archive.states import time_ns
from .._files.progress import meter
from .._nats.errors import ApiError, PermissionDeniedError, TooLargeError
from .._nats.model import Json
from .._text.amounts import count
from .content import Comparison, Content

_AT_ONCE = 64
_LIMITS = ("max_msgs", "max_bytes", "max_msgs_per_subject")


@dataclasses.dataclass(frozen=True)
class Deleted:
    """The messages of a mirror that its origin does not have. C(doubt): why it may not have deleted them for good."""

    messages: Ranges
    doubt: str = ""


async def deleted_at(origin: Content, mirror: Content, until: int) -> Deleted:
    """What the origin has deleted up to the sequence C(until). It must have been asked before its mirror."""
    extra = mirror.living.between(1, min(until, origin.last_seq)).without(origin.living)
    if not extra:
        return Deleted(extra)
    if origin.living and origin.living.last > mirror.last_seq and _replaces(origin.info.config):
        return Deleted(extra, "newer messages that never came here may have replaced them")
    try:
        same = await _same_history(origin, mirror, extra.first)
    except (PermissionDeniedError, TooLargeError):
        return Deleted(extra, "the messages of both streams could not be compared")
    return Deleted(extra, "" if same else "the origin was created again, and may never have had them")


def _replaces(config: Json) -> bool:
    """Whether a new message can delete older ones."""
    return bool(config.get("allow_rollup_hdrs")) or any(int(config.get(name) or 0) > 0 for name in _LIMITS)


async def _same_history(origin: Content, mirror: Content, sequence: int) -> bool:
    """Whether the origin once had this message of the mirror. A restored one is younger than its messages."""
    if time_ns(origin.info.created) <= time_ns(await mirror.time_of(sequence)):
        return True
    comparison = Comparison(origin, mirror, origin.last_seq)
    if comparison.both:
        return await comparison.equal(comparison.both.first)
    return time_ns(origin.info.state.get("last_ts")) == time_ns(await mirror.time_of(origin.last_seq))


async def delete(mirror: Content, gone: Ranges) -> int:
    """Delete those of these sequences that the mirror has; returns their number. Raises NatsError."""
    js, name = mirror.js, mirror.info.name
    gone = gone.common(mirror.living)
    if not gone:
        return 0
    kept = mirror.living.without(gone)
    front = gone.between(1, kept.first) if kept else gone
    with meter.waiting(f"Deleting {count(gone.count, 'message')} of {name} that its origin has deleted"):
        if front:
            # A purge that empties a stream and ends before its last sequence damages the server's index.
            end = kept.first if kept else mirror.last_seq + 1
            await js.call(f"STREAM.PURGE.{name}", {"seq": end}, what=f"deleted messages of {name}")
        sequences = gone.without(front).each()
        while some := list(itertools.islice(sequences, _AT_ONCE)):
            for ended in await asyncio.gather(*(_delete(mirror, one) for one in some), return_exceptions=True):
                if isinstance(ended, BaseException):
                    raise ended
    return gone.count


async def _delete(mirror: Content, sequence: int) -> None:
    try:
        await mirror.js.delete_message(mirror.info.name, sequence)
    except ApiError:
        # Its limits can have deleted it meanwhile. Servers have several errors for that.
        if await mirror.js.message(mirror.info.name, sequence, payload=False) is not None:
            raise
