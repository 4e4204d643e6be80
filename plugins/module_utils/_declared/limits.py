# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Asks a server whether its limits explain a value. Changes nothing.

No answer of the API shows these limits. But a server checks a configuration before it notices that the stream or
consumer of an update does not exist. So it gets such updates, and its error code says whether a value is too large.
"""

from __future__ import annotations

import typing as t
import uuid
import weakref

from .._nats.api import JetStream
from .._nats.connection import Connection
from .._nats.errors import ApiError, PermissionDeniedError
from .._nats.model import Json
from .._nats.normal import WINDOW
from .desired import NO_LIMITS, Comparison, Doubt, Limits

_TOO_LARGE = {"max_ack_pending": 10121, "max_batch": 10125, "duplicate_window": 10052}
_MILLISECOND = 1_000_000
#: No server takes a shorter window.
SHORTEST_WINDOW = 100 * _MILLISECOND
_WINDOWS: weakref.WeakKeyDictionary[Connection, int] = weakref.WeakKeyDictionary()


async def compared(js: JetStream, compare: t.Callable[[Limits], Comparison]) -> Comparison:
    """The result of `compare`, with the limits that it needs."""
    found = compare(NO_LIMITS)
    return compare(await limits_for(js, found.doubts)) if found.doubts else found


async def limits_for(js: JetStream, doubts: t.Collection[Doubt]) -> Limits:
    """What the server says about these doubts. A user who may not ask learns of no limit."""
    window = await _longest_window(js) if any(not one.stream for one in doubts) else 0
    return Limits(window, frozenset([one for one in doubts if one.stream and await is_highest(js, one)]))


async def is_highest(js: JetStream, doubt: Doubt) -> bool:
    """Whether the server refuses a consumer with a larger value."""
    free = f"natsops_{uuid.uuid4().hex}"
    config = {"durable_name": free, "ack_policy": "explicit", doubt.field: doubt.value + 1}
    body = {"stream_name": doubt.stream, "config": config, "action": "update"}
    return await _too_large(js, f"CONSUMER.DURABLE.CREATE.{doubt.stream}.{free}", body, doubt.field)


async def _longest_window(js: JetStream) -> int:
    """The longest window up to the usual one that the server takes, by bisection over milliseconds."""

    async def takes(milliseconds: int) -> bool:
        free = f"natsops_{uuid.uuid4().hex}"
        config = {"name": free, "duplicate_window": milliseconds * _MILLISECOND}
        return not await _too_large(js, f"STREAM.UPDATE.{free}", config, "duplicate_window")

    if js.connection not in _WINDOWS:
        low, high = SHORTEST_WINDOW // _MILLISECOND, WINDOW // _MILLISECOND
        if await takes(high):
            low = high
        while high - low > 1:
            middle = (low + high) // 2
            low, high = (middle, high) if await takes(middle) else (low, middle)
        _WINDOWS[js.connection] = low * _MILLISECOND
    return _WINDOWS[js.connection]


async def _too_large(js: JetStream, subject: str, body: Json, field: str) -> bool:
    try:
        await js.call(subject, body, what=f"probe the {field} limit")
    except PermissionDeniedError:
        return False
    except ApiError as exc:
        return exc.err_code == _TOO_LARGE[field]
    return False
