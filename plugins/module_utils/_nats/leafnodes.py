# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Keeps the answers that cross a leafnode below `max_payload`.

A server sends an answer of any size to its own clients, and over routes and gateways. But a server that gets more than
its `max_payload` over a leafnode closes that leafnode, for all clients. No request can set a limit for its answer. So
the size is found out first, and what would be too large is read in another way, or not at all.
"""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import json
import secrets
import time
import typing as t
from array import array

from .._base.times import SECOND, format_time
from .._base.waiting import within
from .connection import Connection
from .deliveries import ack_numbers
from .errors import (
    CONSUMER_NOT_FOUND,
    NO_CONSUMER,
    ApiError,
    NatsError,
    PermissionDeniedError,
    ProtocolError,
    RequestTimeoutError,
    TooLargeError,
)
from .model import NO_ROOM, Json, StoredMessage, StreamInfo, is_queue
from .pages import read_names

#: The longest subject that servers take by default.
LONGEST_SUBJECT = 4096
# Bytes of an answer besides the message or the list that was asked for.
_FRAME = 1024
# The least that a stream counts for a message besides its subject, headers and payload.
_RECORD = 16
# Seconds for which a look at a stream serves further requests.
_FRESH = 2.0
_MOST_KNOWN = 64
# One look at sizes makes the server read about so many bytes, and at most so many messages.
_LOOK_BYTES, _LOOK_MESSAGES = 4 << 20, 256
_TRIES = 3
_LIST_PAGE = 256
_AT_ONCE = 32
# Seconds to wait for one entry of a list, and the size that is assumed for an entry without an answer.
_ENTRY_TIMEOUT, _SILENT_ENTRY = 4.0, 2048
_OFFLINE = (10194, 10195)
# The server deletes the consumer so long after nobody listens.
_INACTIVE = 2 * SECOND
# Seconds without a message after which the consumer is made again: the rest was deleted, or the leader is gone.
_SILENT = 2.5
_READ_TRIES = 4
_PAGE = 5000
_MAX_ACK_PENDING_EXCEEDED = 10121
_SIZE = b"Nats-Msg-Size: "
_NO_HEADERS = b"NATS/1.0\r\n"


class Api(t.Protocol):
    """The part of `api.JetStream` that is used here."""

    connection: Connection

    async def call(
        self, subject: str, request: Json | None = None, *, timeout: float | None = None, what: str = ""
    ) -> Json: ...

    @property
    def linked(self) -> bool: ...
    @property
    def imported(self) -> bool: ...
    async def stream_info(self, name: str) -> StreamInfo: ...
    async def ask_message(self, stream: str, sequence: int, last_of: str, next_of: str) -> StoredMessage | None: ...


@dataclasses.dataclass
class _Known:
    """A look at a stream. `sizes`: of all messages in the range `sized`, with their subjects."""

    began: float = dataclasses.field(default_factory=time.monotonic)
    lock: asyncio.Lock = dataclasses.field(default_factory=asyncio.Lock)
    info: StreamInfo | None = None
    asked: float = 0.0
    sized: range = range(0)
    sizes: dict[int, Delivered] = dataclasses.field(default_factory=dict)


def largest(info: StreamInfo) -> int:
    """No message of this stream has more bytes of headers and payload."""
    most = max(info.bytes - _RECORD * info.state.messages, 0)
    # A lower max_msg_size does not remove older messages, but a work queue has no other bound.
    allowed = int(info.config.get("max_msg_size") or 0)
    return min(most, allowed) if allowed > NO_ROOM and is_queue(info.config) else most


def _json_size(value: t.Any) -> int:
    text = json.dumps(value)
    # Servers write these three as escapes of six bytes.
    return len(text) + 5 * sum(map(text.count, "<>&"))


class Link:
    """The requests of one JetStream client whose answers can be large. Each method can raise TooLargeError."""

    def __init__(self, js: Api) -> None:
        self._js = js
        self._deliveries = Deliveries(js)
        self._known: dict[str, _Known] = {}
        self._entries: dict[str, dict[str, int]] = {}
        self._denied: set[str] = set()

    @property
    def _limit(self) -> int:
        return self._js.connection.max_payload

    @property
    def _list_limit(self) -> int:
        """A list can grow between the look at its size and the request."""
        return self._limit * 3 // 4

    def forget(self) -> None:
        """Streams may have been replaced."""
        self._known.clear()

    def _crosses(self, info: StreamInfo) -> bool:
        """A server without JetStream reaches the streams of its own cluster over routes."""
        cluster = self._js.connection.info.get("cluster")
        return self._js.linked and not (cluster and cluster == (info.cluster or {}).get("name") and self._mixed)

    @property
    def _mixed(self) -> bool:
        connection = self._js.connection
        return not (connection.info.get("jetstream") or connection.options.domain or connection.options.api_prefix)

    def _too_large(self, stream: str, what: str, why: str = "") -> TooLargeError:
        return TooLargeError(
            f"stream {stream}: {what} may exceed the max_payload of {self._limit} bytes, which would close the "
            f"leafnode connection.{why} Connect directly to the cluster that hosts the stream."
        )

    def _require_reader(self, info: StreamInfo, what: str) -> None:
        if is_queue(info.config):
            why = " Measuring it requires a consumer, which would modify a work queue or interest stream."
            raise self._too_large(info.name, what, why)
        if self._js.imported:
            raise self._too_large(info.name, what)

    @contextlib.contextmanager
    def _reading(self, info: StreamInfo, what: str) -> t.Iterator[None]:
        """Around the use of a consumer. Raises TooLargeError where there can be none."""
        self._require_reader(info, what)
        try:
            yield
        except PermissionDeniedError as exc:
            raise self._too_large(info.name, what, f" {exc.message}") from exc
        except ApiError as exc:
            if exc.err_code not in NO_CONSUMER:
                raise
            why = (
                " Measuring it requires a consumer in the R1 tier, which the account does not allow: "
                f"{exc.description}."
            )
            raise self._too_large(info.name, what, why) from exc

    async def _some(
        self, info: StreamInfo, start: int | None, most: int, subject: str = "", *, payload: bool = False
    ) -> list[Delivered]:
        with self._reading(info, "a message"):
            return await self._deliveries.some(info, start, most, subject, payload=payload)

    async def _every(self, info: StreamInfo, what: str, start: int, subject: str = "") -> t.AsyncIterator[Delivered]:
        with self._reading(info, what):
            async for one in self._deliveries.every(info, start, subject):
                yield one

    def _fits_base64(self, size: int, subject: int) -> bool:
        return size * 4 // 3 + subject + _FRAME <= self._limit

    async def _look(self, stream: str, sequence: int | None) -> tuple[_Known, StreamInfo]:
        """A look that has seen the sequence, or else began after this call. Calls at the same time share one."""
        now = time.monotonic()
        known = self._known.get(stream)
        if known is None or now - known.began > _FRESH:
            if len(self._known) >= _MOST_KNOWN:
                self.forget()
            known = self._known[stream] = _Known()
        async with known.lock:
            if known.info is None or (known.asked < now and (sequence is None or sequence > known.info.last_seq)):
                known.asked = time.monotonic()
                known.info = await self._js.stream_info(stream)
            return known, known.info

    async def message(
        self, stream: str, sequence: int, last_of: str, next_of: str, *, payload: bool
    ) -> StoredMessage | None:
        """As `api.JetStream.message`."""
        subject = last_of or next_of
        known, info = await self._look(stream, None if subject else sequence)
        if not self._crosses(info) or self._fits_base64(largest(info), LONGEST_SUBJECT):
            if not subject and sequence > info.last_seq:
                return None
            return await self._js.ask_message(stream, sequence, last_of, next_of)
        if not subject:
            if not info.state.first_seq <= sequence <= info.last_seq:
                return None
            seen = await self._sized(known, info, sequence)
            return seen and await self._read(info, seen, payload=payload)
        for _try in range(_TRIES):
            found = await self._some(info, None if last_of else sequence, 1, subject)
            if not found or not payload:
                return found[0].message if found else None
            message = await self._read(info, found[0], payload=True)
            if message is not None:
                return message
        raise RequestTimeoutError(f"stream {stream}: messages on {subject} are removed faster than they can be read.")

    async def _sized(self, known: _Known, info: StreamInfo, sequence: int) -> Delivered | None:
        """The size of a message; `None` if it is deleted. Its neighbours on both sides are often wanted next."""
        average = info.bytes // max(info.state.messages, 1)
        most = max(1, min(_LOOK_MESSAGES, _LOOK_BYTES // (average + 1)))
        async with known.lock:
            start = max(sequence - sequence % most, 1)
            while sequence not in known.sized:
                page = await self._some(info, start, most)
                end = page[-1].message.sequence if page and page[-1].pending else info.last_seq
                known.sized, known.sizes = range(start, end + 1), {one.message.sequence: one for one in page}
                start = end + 1
            return known.sizes.get(sequence)

    async def _read(self, info: StreamInfo, seen: Delivered, *, payload: bool) -> StoredMessage | None:
        """A message whose size is known; `None` if it was deleted since."""
        sequence = seen.message.sequence
        if self._fits_base64(seen.size, _json_size(seen.message.subject)):
            return await self._js.ask_message(info.name, sequence, "", "")
        if payload and seen.size > self._limit:
            raise self._too_large(info.name, f"message {sequence}", f" Its size is {seen.size} bytes.")
        # A consumer sends a message as it is, a quarter smaller than in base64.
        found = await self._some(info, sequence, 1, payload=payload)
        return found[0].message if found and found[0].message.sequence == sequence else None

    async def room(self, info: StreamInfo, start: int, subject: str = "") -> float:
        """By how many bytes the messages from a sequence on are smaller than the link allows, at least.

        The server that has the stream can have a higher `max_payload` than this one.
        """
        if not self._crosses(info):
            return float("inf")
        most = largest(info)
        if most + LONGEST_SUBJECT + _FRAME > self._limit and not is_queue(info.config) and not self._js.imported:
            most = 0
            async for one in self._every(info, "a message", start, subject):
                most = max(most, one.size)
            if most > self._limit:
                raise self._too_large(info.name, "a message", f" The largest message is {most} bytes.")
        return self._limit - most

    async def deleted(self, stream: str, *, exact: bool = True) -> tuple[StreamInfo, array[int]] | None:
        """The stream and its deleted sequences, found by the messages that are left.

        `None` if the server can be asked. Without `exact`, the list can also have messages deleted meanwhile.
        """
        if not self._js.linked:
            return None
        what = "the list of deleted messages"
        for _try in range(_TRIES):
            info = await self._js.stream_info(stream)
            size = info.state.num_deleted * (len(str(info.last_seq)) + 1)
            if not size or not self._crosses(info) or size + _json_size(info.config) + _FRAME <= self._list_limit:
                return None
            gone, present = array("Q"), 0
            following = max(info.state.first_seq, 1)
            async for one in self._every(info, what, following):
                gone.extend(range(following, one.message.sequence))
                following, present = one.message.sequence + 1, present + 1
            gone.extend(range(following, info.last_seq + 1))
            if not exact or present == info.state.messages:
                return info, gone
        raise self._too_large(stream, what, " More messages were deleted during every attempt to build the list.")

    async def subjects(self, stream: str, subjects: str, longest: int) -> Json | None:
        """The numbers of messages by subject, counted here. `None` if the server can be asked.

        `longest`: no subject that matches has more bytes.
        """
        if not self._js.linked:
            return None
        # Behind the end of the list, the answer has only its length.
        request = {"subjects_filter": subjects, "offset": 2**31 - 1}
        answer = await self._js.call(f"STREAM.INFO.{stream}", request, what=f"stream {stream}")
        info = StreamInfo.parse(answer)
        size = min(int(answer.get("total") or 0) * (longest + _RECORD), info.bytes)
        if not self._crosses(info) or size + _json_size(answer) <= self._list_limit:
            return None
        counts: dict[str, int] = {}
        async for one in self._every(info, "the subject list", 1, subjects):
            counts[one.message.subject] = counts.get(one.message.subject, 0) + 1
        return counts

    async def entries(self, subject: str, key: str, what: str) -> tuple[list[Json], list[str], dict[str, str]] | None:
        """A list of streams or consumers as `pages.read_pages` returns it, entry by entry. `None` if its pages fit.

        Also `None` if this user may only ask for pages. Few lists have entries so large that a page does not fit.
        """
        if not self._js.linked or key in self._denied:
            return None
        try:
            names = sorted(await read_names(self._js, subject.replace(".LIST", ".NAMES", 1), key, what))
            before = self._entries.get(subject, {})
            one_of = subject.replace(".LIST", ".INFO", 1)
            answers = await self._ask_each(one_of, [name for name in names if name not in before], what)
            sizes = {name: before[name] for name in names if name in before}
            sizes.update({name: _json_size(one) for name, one in answers.items() if isinstance(one, dict)})
            self._entries[subject] = sizes
            page = sorted((sizes.get(name, _SILENT_ENTRY) for name in names), reverse=True)[:_LIST_PAGE]
            whole = all(isinstance(answers.get(name), dict) for name in names)
            if not whole and sum(page) + _FRAME <= self._list_limit:
                return None
            answers.update(await self._ask_each(one_of, [name for name in names if name not in answers], what))
        except PermissionDeniedError:
            self._denied.add(key)
            return None
        failed = {name: one for name, one in sorted(answers.items()) if isinstance(one, Exception)}
        offline = {
            name: one.description
            for name, one in failed.items()
            if isinstance(one, ApiError) and one.err_code in _OFFLINE
        }
        return [one for _name, one in sorted(answers.items()) if isinstance(one, dict)], list(failed), offline

    async def _ask_each(self, subject: str, names: list[str], what: str) -> dict[str, Json | Exception]:
        """The answer or the error for each name. What was deleted meanwhile is left out."""
        found: dict[str, Json | Exception] = {}

        async def ask(name: str) -> None:
            try:
                found[name] = await self._js.call(f"{subject}.{name}", timeout=_ENTRY_TIMEOUT, what=what)
            except (ApiError, RequestTimeoutError) as exc:
                if exc.error != "stream_not_found" and exc.err_code != CONSUMER_NOT_FOUND:
                    found[name] = exc

        for start in range(0, len(names), _AT_ONCE):
            await asyncio.gather(*map(ask, names[start : start + _AT_ONCE]))
        return found


# ------------------------------------------------------------
# Reads a counted number of messages, or only their headers and sizes, with a direct consumer.
#
# Such a consumer is in no list, but needs the tier R1. It must only read streams with the retention limits: in a work
# queue it deletes messages. In an interest stream, its end can delete them.


class Delivered(t.NamedTuple):
    """`size`: bytes of the stored headers and payload. `pending`: how many messages follow."""

    message: StoredMessage
    size: int
    pending: int


class Deliveries:
    """Each method raises the errors of `api.JetStream`. An empty `subject` means all."""

    def __init__(self, js: Api) -> None:
        self._js = js
        self._named = False

    async def every(self, info: StreamInfo, start: int, subject: str = "") -> t.AsyncIterator[Delivered]:
        """The messages from a sequence up to the last one of `info`, without payloads."""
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
        """Up to `most` messages from a sequence on, without a gap; with `None`, from the last message on.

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
        for _try in range(_READ_TRIES):
            found = await self._js.connection.repeated(lambda: self._receive(info.name, config))
            if found is not None:
                return found
        raise RequestTimeoutError(f"stream {info.name}: the server reports pending messages but delivers none.")

    async def _receive(self, stream: str, config: Json) -> list[Delivered] | None:
        """What one consumer delivers. `None` if it promised messages, and the first did not come."""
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
    try:
        (sequence,), (number,), (time_ns,), pending = ack_numbers([reply])
        size = len(data)
        if bare:
            header, _name, added = header.rpartition(_SIZE)
            header, size = b"" if header == _NO_HEADERS else header + b"\r\n", int(added)
        message = StoredMessage(sequence, subject.decode(errors="replace"), header, data, format_time(time_ns))
    except (ValueError, OverflowError, OSError) as exc:
        raise ProtocolError("", inbox, f"it is not a consumer delivery ({exc})") from None
    return number, Delivered(message, len(header) + size, pending)
