# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Reads a counted number of messages, or only their headers and sizes, with a direct consumer.

Such a consumer is in no list, and counts against no limit. It must only read streams with the retention limits: in a
work queue it deletes messages. In an interest stream, its end can delete them.
"""

from __future__ import annotations

import asyncio
import secrets
import typing as t

from .._files.waiting import within
from .._text.times import SECOND, format_time
from .connection import Connection
from .errors import ApiError, NatsError, PermissionDeniedError, ProtocolError, RequestTimeoutError
from .model import Json, StoredMessage, StreamInfo

# The server deletes the consumer so long after nobody listens.
_INACTIVE = 2 * SECOND
# Seconds without a message after which the consumer is made again: the rest was deleted, or the leader is gone.
_SILENT = 2.5
_TRIES = 4
_PAGE = 5000
_MAX_ACK_PENDING_EXCEEDED = 10121
_SIZE = b"Nats-Msg-Size: "
_NO_HEADERS = b"NATS/1.0\r\n"


class Api(t.Protocol):
    """The part of L(api.JetStream) that is used here."""

    connection: Connection

    async def call(
        self, subject: str, request: Json | None = None, *, timeout: float | None = None, what: str = ""
    ) -> Json: ...


class Delivered(t.NamedTuple):
    """C(size): bytes of the stored headers and payload. C(pending): how many messages follow."""

    message: StoredMessage
    size: int
    pending: int


class Deliveries:
    """Each method raises the errors of L(api.JetStream). An empty C(subject) means all."""

    def __init__(self, js: Api) -> None:
        self._js = js
        self._named = False

    async def every(self, info: StreamInfo, start: int, subject: str = "") -> t.AsyncIterator[Delivered]:
        """The messages from a sequence up to the last one of C(info), without payloads."""
        while start <= info.last_seq:
            page = await self.some(info, start, _PAGE, subject)
            for one in page:
                if one.message.sequence <= info.last_seq:
                    yield one
            if not page or not page[-1].pending:
                return
            start = page[-1].message.sequence + 1

    async def some(
        self, info: StreamInfo, start: int | None, most: int, subject: str = "", *, payload: bool = False
    ) -> list[Delivered]:
        """Up to C(most) messages from a sequence on, without a gap; with C(None), from the last message on.

        Empty only if there is none.
        """
        limits = info.config.get("consumer_limits") or {}
        config: Json = {
            "deliver_policy": "last" if start is None else "by_start_sequence",
            # Nothing is acknowledged, so the server stops after this number.
            "ack_policy": "explicit",
            "max_ack_pending": min(limits.get("max_ack_pending") or most, most),
            "ack_wait": 3600 * SECOND,
            "inactive_threshold": min(limits.get("inactive_threshold") or _INACTIVE, _INACTIVE),
            "mem_storage": True,
            "headers_only": not payload,
            "direct": True,
        }
        if start is not None:
            config["opt_start_seq"] = max(start, 1)
        if subject not in ("", ">"):
            config["filter_subject"] = subject
        for _try in range(_TRIES):
            found = await self._js.connection.repeated(lambda: self._receive(info.name, config))
            if found is not None:
                return found
        raise RequestTimeoutError(f"stream {info.name}: the server counts messages, and sends none.")

    async def _receive(self, stream: str, config: Json) -> list[Delivered] | None:
        """What one consumer delivers. C(None) if it promised messages, and the first did not come."""
        connection = self._js.connection
        inbox = connection.new_inbox()
        queue: asyncio.Queue[tuple[bytes, bytes, bytes, bytes] | NatsError] = asyncio.Queue()
        subscription = await connection.subscribe_raw(inbox, lambda *parts: queue.put_nowait(parts))
        unwatch = connection.watch(lambda error: None if connection.lost is None else queue.put_nowait(error))
        found: list[Delivered] = []
        try:
            answer = await self._create(stream, {**config, "deliver_subject": inbox})
            if not answer.get("num_pending") and not (answer.get("delivered") or {}).get("consumer_seq"):
                return []
            most = min(config["max_ack_pending"], (answer.get("config") or {}).get("max_ack_pending") or 1)
            while not found or (len(found) < most and found[-1].pending):
                try:
                    parts = await within(queue.get(), _SILENT) if queue.empty() else queue.get_nowait()
                except asyncio.TimeoutError:
                    break
                if isinstance(parts, NatsError):
                    raise parts
                number, one = _parse(inbox, *parts, bare=config["headers_only"])
                if number != len(found) + 1:
                    break  # one was lost on the way
                found.append(one)
        finally:
            unwatch()
            await connection.unsubscribe(subscription)
        return found or None

    async def _create(self, stream: str, config: Json) -> Json:
        named, name = self._named, f"natsops_{secrets.token_hex(8)}"
        subject = f"CONSUMER.CREATE.{stream}.{name}" if named else f"CONSUMER.CREATE.{stream}"
        request = {"stream_name": stream, "config": {**config, "name": name} if named else config}
        try:
            return await self._js.call(subject, request, what=f"messages of {stream}")
        except PermissionDeniedError:
            if named:
                raise
            # Users of increments may create consumers without a name, users of an object store only with one.
            self._named = True
        except ApiError as exc:
            if exc.err_code != _MAX_ACK_PENDING_EXCEEDED or not config["max_ack_pending"]:
                raise
            # The server then takes the limit of the account, which is lower.
            config = {**config, "max_ack_pending": 0}
        return await self._create(stream, config)


def _parse(
    inbox: str, subject: bytes, reply: bytes, header: bytes, data: bytes, *, bare: bool
) -> tuple[int, Delivered]:
    """A message as it is stored, and its number among the deliveries. Raises ProtocolError."""
    # $JS.ACK[.<domain>.<account>].<stream>.<consumer>.<deliveries>.<sequence>.<number>.<time>.<pending>[.<token>]
    words = reply.split(b".")
    at = 5 if len(words) == 9 else 7
    try:
        sequence, number, time_ns, pending = map(int, words[at : at + 4])
        size = len(data)
        if bare:
            header, _name, added = header.rpartition(_SIZE)
            header, size = b"" if header == _NO_HEADERS else header + b"\r\n", int(added)
        message = StoredMessage(sequence, subject.decode(errors="replace"), header, data, format_time(time_ns))
    except (ValueError, OverflowError, OSError) as exc:
        raise ProtocolError("", inbox, f"it is not a delivery of a consumer ({exc})") from None
    return number, Delivered(message, len(header) + size, pending)
