# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds the messages that an origin has, and that its mirror has passed and lacks."""

from __future__ import annotations

import dataclasses

from ..._archive.ranges import Ranges
from ..._nats.errors import ApiError, PermissionDeniedError, TooLargeError
from ..._site.difference import Difference, Living, compare, expires, needs_second_answer
from ..content import Content, content_of


def _living(content: Content) -> Living:
    return Living(content.living, content.last_seq)


async def difference_of(origin: Content, mirror: Content) -> Difference:
    """Compare the sequences of both. The origin was asked first. Raises NatsError."""
    difference = compare(_living(origin), _living(mirror))
    if not needs_second_answer(difference):
        return difference
    try:
        again = await content_of(origin.js, origin.info.name)
    except ApiError as exc:
        if exc.error == "stream_not_found":
            return difference
        raise
    difference = compare(_living(origin), _living(mirror), _living(again))
    return dataclasses.replace(difference, gaps=difference.gaps.without(await expired(again, mirror)))


async def expired(origin: Content, mirror: Content) -> Ranges:
    """The oldest messages of the origin, if the mirror lacks them only because it has let them expire a bit earlier."""
    config = origin.info.config
    front = origin.living.between(1, mirror.living.first - 1 if mirror.living else mirror.last_seq)
    if not front or not (config.get("max_age") or config.get("allow_msg_ttl")):
        return Ranges()
    try:
        newest = await origin.js.message(origin.info.name, front.last, payload=False)
    except (PermissionDeniedError, TooLargeError):
        return front
    now = dataclasses.replace(origin.info, told=mirror.info.told or origin.info.told)
    return front if newest is None or expires(newest, now) else Ranges()
