# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which part of an old stream can stay when it becomes the mirror of its successor.

A mirror goes on behind its last sequence. It never fills a gap, and never learns of a deletion.
"""

from __future__ import annotations

from ..._archive.ranges import Ranges
from ..._archive.states import time_ns
from ..._nats.api import JetStream
from ..._nats.errors import PermissionDeniedError, TooLargeError
from ..._site.difference import SLACK_NS
from ..content import Content, content_of
from ..deletions import delete


async def lacking(old: Content, successor: Content, until: int) -> Ranges:
    """The messages up to C(until) that the successor has, and the old stream has deleted."""
    found = successor.living.between(1, until).without(old.living)
    age = int(successor.info.config.get("max_age") or 0)
    front = found.between(1, old.living.first) if old.living else found
    if not (age and front):
        return found
    try:
        newest = time_ns(await successor.time_of(front.last))
    except TooLargeError:
        return found
    return found.without(front) if newest + age < time_ns(successor.info.told) + SLACK_NS else found


async def made_equal(here: JetStream, name: str, there: JetStream, mirror: str) -> bool:
    """Delete from a restored mirror what its origin C(name) has deleted. Returns false if they still differ."""
    origin = await content_of(here, name)
    copy = await content_of(there, mirror)
    try:
        await delete(copy, copy.living.between(1, origin.last_seq).without(origin.living))
    except PermissionDeniedError:
        return False
    return not await lacking(copy, await content_of(here, name), copy.last_seq)
