# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Asks for a stream and all its deleted sequences. The answer has many megabytes, and is read in little memory."""

from __future__ import annotations

import re
from array import array

from .api import JetStream
from .errors import RequestTimeoutError
from .model import StreamInfo
from .shapes import read_answer, shape_of

# Quotation marks within a text are escaped, so this cannot be a part of one.
_LIST = re.compile(rb',"deleted":\[([\d,]+)\]')
_AGAIN = 2.5
_PIECE = 64 * 1024


async def stream_and_deleted(js: JetStream, name: str, *, exact: bool = True) -> tuple[StreamInfo, array[int]]:
    """Return a stream without the list, and the rising sequences that are deleted between its first and last message.

    `exact`: as for `link.Link.deleted`. Raises the errors of `api.JetStream`.
    """
    counted = await js.link.deleted(name, exact=exact)
    if counted is not None:
        return counted
    subject, what = f"STREAM.INFO.{name}", f"stream {name}"
    whole = f"{js.prefix}.{subject}"
    try:
        message = await js.connection.repeated(
            lambda: js.connection.request(whole, b'{"deleted_details":true}', again=_AGAIN)
        )
    except RequestTimeoutError as exc:
        raise RequestTimeoutError(f"{what}: {exc.message}") from exc
    data = message.data
    found = _LIST.search(data)
    deleted = array("Q")
    if found:
        begin, end = found.span(1)
        while begin < end:
            stop = data.find(b",", min(begin + _PIECE, end), end)
            stop = end if stop < 0 else stop
            deleted.extend(map(int, data[begin:stop].split(b",")))
            begin = stop + 1
        data = data[: found.start()] + data[found.end() :]
    return StreamInfo.parse(read_answer(data, what, whole, shape_of(subject))), deleted
