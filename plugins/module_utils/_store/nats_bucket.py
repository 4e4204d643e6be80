# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The messages of a JetStream object store. C(nats object) reads and writes the same ones.

An object is one message that describes it, and messages with its content in chunks. Each function can be repeated after
it failed.
"""

from __future__ import annotations

import asyncio
import base64
import dataclasses
import datetime
import json
import secrets
import typing as t

from .._files.waiting import retried, within
from .._nats.api import JetStream
from .._nats.errors import ApiError, NatsError, NoRespondersError, RequestTimeoutError
from .._nats.listing import subject_pages
from .._nats.model import Json
from .._nats.shapes import read_answer
from .._shape.document import parse_json
from .._shape.schema import check, count, flag, record, text
from .._text.times import ZERO, parse_datetime

CHUNK = 512 * 1024
_DESCRIPTION = record({"name": text, "nuid": text}, {"size": count, "chunks": count, "digest": text, "deleted": flag})
_MOST_DESCRIPTION = 64 * 1024
_STORED = record({"seq": count})
_WRONG_SEQUENCE = 10071
_STALL = 30.0
_NANOSECONDS = 10**9
_NO_MORE, _NO_RESPONDERS = "404", "503"
# Seconds until every server knows a new consumer. The answer that it exists takes another route, and can be faster.
_SPREAD = 5.0
# No client names the content of an object with more characters.
_NUID = 64


@dataclasses.dataclass(frozen=True)
class Entry:
    """What describes an object. C(sequence): of this message; C(nuid): names the messages with the content."""

    key: str
    nuid: str
    size: int
    chunks: int
    digest: str
    sequence: int
    modified: datetime.datetime


def about_subject(bucket: str, key: str) -> str:
    """The subject of the message that describes an object."""
    return f"$O.{bucket}.M.{base64.urlsafe_b64encode(key.encode()).decode()}"


def content_subject(bucket: str, nuid: str) -> str:
    """The subject of the messages with an object's content."""
    return f"$O.{bucket}.C.{nuid}"


class Bucket:
    """An object store over one connection."""

    def __init__(self, js: JetStream, name: str) -> None:
        self.js = js
        self.stream = f"OBJ_{name}"
        self._name = name

    async def find(self, key: str) -> tuple[Entry | None, int]:
        """An object, and the sequence of the last message about it, 0 if there never was one."""
        message = await self.js.message(self.stream, last_of=about_subject(self._name, key))
        if message is None:
            return None, 0
        return _entry(message.data, message.sequence, _moment(message.time)), message.sequence

    async def add(self, nuid: str, number: int, chunk: bytes) -> None:
        """Store a chunk. The server ignores a second one of the same number."""
        await self._publish(content_subject(self._name, nuid), chunk, {"Nats-Msg-Id": f"{nuid}.{number}"})

    async def describe(self, entry: Entry) -> bool:
        """Make an object visible. Returns false if C(sequence) is not that of the last message about it any more."""
        body: Json = {"name": entry.key, "bucket": self._name, "nuid": entry.nuid, "size": entry.size}
        body.update(chunks=entry.chunks, digest=entry.digest, mtime=ZERO)
        body["options"] = {"max_chunk_size": CHUNK}
        headers = {"Nats-Rollup": "sub", "Nats-Expected-Last-Subject-Sequence": str(entry.sequence)}
        try:
            await self._publish(about_subject(self._name, entry.key), json.dumps(body).encode(), headers)
        except ApiError as exc:
            if exc.err_code != _WRONG_SEQUENCE:
                raise
            found, _sequence = await self.find(entry.key)  # An earlier try may have succeeded without an answer.
            return found is not None and found.nuid == entry.nuid
        return True

    async def _publish(self, subject: str, payload: bytes, headers: dict[str, str]) -> None:
        message = await self.js.connection.request(subject, payload, headers=headers)
        read_answer(message.data, f"object store {self._name}", subject, _STORED)

    async def last(self, subject: str) -> bytes:
        """The content of the last message of a subject; empty if there is none."""
        message = await self.js.message(self.stream, last_of=subject)
        return message.data if message else b""

    async def purge(self, subject: str) -> None:
        """Delete the messages of a subject."""
        await self.js.call(f"STREAM.PURGE.{self.stream}", {"filter": subject}, what=f"object store {self._name}")

    async def contents(self) -> set[str]:
        """The subjects of all content."""
        subjects = content_subject(self._name, ">")
        pages = subject_pages(self.js, self.stream, subjects, f"object store {self._name}", len(subjects) + _NUID)
        return {subject async for page in pages for subject in page}

    async def purge_old(self, subject: str, older: datetime.timedelta) -> None:
        """Delete the messages of a subject if the last one came so long ago."""
        message = await self.js.message(self.stream, last_of=subject, payload=False)
        if message and datetime.datetime.now(datetime.timezone.utc) - _moment(message.time) > older:
            await self.purge(subject)


class Reader:
    """Reads the messages of a subject in order. Over another connection, it goes on after the last one."""

    def __init__(self, subject: str) -> None:
        self._subject = subject
        self._after = 0
        self._bucket: Bucket | None = None
        self._consumer = ""

    async def next(self, bucket: Bucket, most: int) -> list[t.Any]:
        """The next messages. None at the end."""
        new = self._bucket is not bucket
        if new:
            await self._begin(bucket)
        try:
            found = await retried(
                lambda: self._pull(bucket, most),
                lambda exc: new and isinstance(exc, NoRespondersError),
                _SPREAD,
                pause=0.05,
            )
        except BaseException:
            self._bucket = None
            raise
        if found:
            self._after = found[-1].metadata.sequence.stream
        return found

    async def _begin(self, bucket: Bucket) -> None:
        if bucket.js.linked:
            # It raises if a chunk is too large.
            await bucket.js.link.room(await bucket.js.stream_info(bucket.stream), self._after + 1, self._subject)
        config: Json = {
            "name": f"copy_{secrets.token_hex(8)}",
            "deliver_policy": "by_start_sequence",
            "opt_start_seq": self._after + 1,
            "ack_policy": "none",
            "filter_subject": self._subject,
            "inactive_threshold": 60 * _NANOSECONDS,
            "mem_storage": True,
            "num_replicas": 1,
        }
        self._consumer = (await bucket.js.create_consumer(bucket.stream, config)).name
        self._bucket = bucket

    async def _pull(self, bucket: Bucket, most: int) -> list[t.Any]:
        connection = bucket.js.connection
        queue: asyncio.Queue[t.Any] = asyncio.Queue()
        inbox = connection.new_inbox()
        subscription = await connection.subscribe(inbox, queue.put)
        unwatch = connection.watch(queue.put_nowait)
        found: list[t.Any] = []
        try:
            subject = f"{bucket.js.prefix}.CONSUMER.MSG.NEXT.{bucket.stream}.{self._consumer}"
            await connection.publish(subject, json.dumps({"batch": most, "no_wait": True}).encode(), reply=inbox)
            while len(found) < most and (not found or found[-1].metadata.num_pending):
                message = await within(queue.get(), _STALL)
                if isinstance(message, NatsError):
                    raise message
                status = (message.headers or {}).get("Status")
                if status == _NO_MORE:
                    break
                if status == _NO_RESPONDERS:
                    raise NoRespondersError(f"No server sends {self._subject}. Check that the bucket has a leader.")
                if status:
                    raise RequestTimeoutError(f"The server stopped sending {self._subject} ({status}).")
                found.append(message)
        except asyncio.TimeoutError:
            raise RequestTimeoutError(f"The server stopped sending {self._subject}.") from None
        finally:
            unwatch()
            await connection.unsubscribe(subscription)
        return found


def entries(messages: t.Iterable[t.Any]) -> t.Iterator[Entry]:
    """The objects that messages describe, without deleted ones."""
    for message in messages:
        found = _entry(message.data, message.metadata.sequence.stream, message.metadata.timestamp)
        if found is not None:
            yield found


def _moment(text: str) -> datetime.datetime:
    """The time of a message, in whole seconds."""
    return parse_datetime(f"{text[:19]}Z")


def _entry(data: bytes, sequence: int, modified: datetime.datetime) -> Entry | None:
    try:
        body = check(parse_json(data, _MOST_DESCRIPTION), _DESCRIPTION)
    except ValueError as exc:
        raise NatsError(f"The description of an object is damaged: {exc}.") from None
    if body.get("deleted"):
        return None
    size, chunks, digest = body.get("size") or 0, body.get("chunks") or 0, body.get("digest") or ""
    return Entry(body["name"], body["nuid"], size, chunks, digest, sequence, modified)


def resized(chunks: t.Iterable[bytes], size: int) -> t.Iterator[bytes]:
    """The same content in chunks of C(size) bytes; only the last one is smaller."""
    waiting = bytearray()
    for chunk in chunks:
        waiting += chunk
        while len(waiting) >= size:
            yield bytes(waiting[:size])
            del waiting[:size]
    if waiting:
        yield bytes(waiting)
