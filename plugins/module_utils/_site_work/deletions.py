# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Deletes from a mirror what its origin has deleted. A mirror never learns of that by itself."""

from __future__ import annotations

import asyncio
import itertools

from .._archive.ranges import Ranges
from .._files.progress import meter
from .._nats.errors import ApiError
from .._restore.origins.placeholders import delete_message
from .._text.amounts import count
from .content import Content

_AT_ONCE = 64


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
            await js.call(f"STREAM.PURGE.{name}", {"seq": front.last + 1}, what=f"deleted messages of {name}")
        sequences = (number for first, last in gone.without(front).pairs for number in range(first, last + 1))
        while some := list(itertools.islice(sequences, _AT_ONCE)):
            for ended in await asyncio.gather(*(_delete(mirror, one) for one in some), return_exceptions=True):
                if isinstance(ended, BaseException):
                    raise ended
    return gone.count


async def _delete(mirror: Content, sequence: int) -> None:
    try:
        await delete_message(mirror.js, mirror.info.name, sequence)
    except ApiError:
        # Its limits can have deleted it meanwhile. Servers have several errors for that.
        if await mirror.js.message(mirror.info.name, sequence, payload=False) is not None:
            raise
