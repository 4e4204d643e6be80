# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Asks for a stream and all its deleted sequences. The answer has many megabytes, and is read in little memory."""

from __future__ import annotations

import asyncio
import itertools
import json
import operator
import re
import typing as t
from array import array

from .._base.waiting import within
from .api import JetStream
from .errors import NatsError, RequestTimeoutError
from .model import StreamInfo
from .shapes import read_answer, shape_of

# Quotation marks within a text are escaped, so this cannot be a part of one.
_LIST = re.compile(rb',"deleted":\[([0-9,]+)\]')
_AGAIN = 2.5
_PIECE = re.compile(rb"(?s).{1,65536}[0-9]*")
_REQUEST = b'{"deleted_details":true}'
# Bytes and seconds of a long list.
_LARGEST, _TIMEOUT = 64 << 20, 60.0


async def stream_and_deleted(js: JetStream, name: str, *, exact: bool = True) -> tuple[StreamInfo, array[int]]:
    """Return a stream without the list, and the rising sequences that are deleted between its first and last message.

    `exact`: as for `link.Link.deleted`. Raises the errors of `api.JetStream`.
    """
    info, deleted = await list_deleted(js, name, exact=exact)
    return info, array("Q", deleted)


async def list_deleted(
    js: JetStream, name: str, *, exact: bool = True, long: bool = False
) -> tuple[StreamInfo, t.Iterable[int]]:
    """As `stream_and_deleted`, but the list is parsed as it is iterated.

    `long`: request it only once, and receive it without copies. That needs a subscription.
    """
    counted = await js.link.deleted(name, exact=exact)
    if counted is not None:
        return counted
    subject, what = f"STREAM.INFO.{name}", f"stream {name}"
    whole = f"{js.prefix}.{subject}"

    def request() -> t.Awaitable[t.Any]:
        return js.connection.request(whole, _REQUEST, again=_AGAIN)

    try:
        data = memoryview(await _long_response(js, whole) if long else (await js.connection.repeated(request)).data)
    except RequestTimeoutError as exc:
        raise RequestTimeoutError(f"{what}: {exc.message}") from exc
    found = _LIST.search(data)
    rest = b"".join((data[: found.start()], data[found.end() :])) if found else bytes(data)
    pieces = _PIECE.finditer(data, *found.span(1)) if found else ()
    deleted = itertools.chain.from_iterable(json.loads(b"[%b]" % one[0].strip(b",")) for one in pieces)
    once = map(operator.itemgetter(0), itertools.groupby(deleted))  # as in `JetStream.stream_info`
    return StreamInfo.parse(read_answer(rest, what, whole, shape_of(subject))), once


async def _long_response(js: JetStream, subject: str) -> bytes | memoryview:
    connection, inbox = js.connection, js.connection.new_inbox()
    arrived: asyncio.Queue[bytes | memoryview | NatsError] = asyncio.Queue()
    await connection.flush(_TIMEOUT)  # direct reading can only begin between two messages
    subscription = await connection.subscribe_direct(inbox, lambda *parts: arrived.put_nowait(parts[-1]), _LARGEST)
    unwatch = connection.watch(lambda _error: arrived.put_nowait(connection.lost) if connection.lost else None)
    try:
        await connection.publish(subject, _REQUEST, reply=inbox)
        response = await within(arrived.get(), _TIMEOUT)
    except asyncio.TimeoutError:
        response = b""
    finally:
        unwatch()
        await connection.unsubscribe(subscription)
    if isinstance(response, NatsError):
        raise response
    if not response:
        raise RequestTimeoutError(f"No response to {subject}.")
    return response
