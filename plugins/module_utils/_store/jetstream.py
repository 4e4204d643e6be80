# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Places in a JetStream object store, in another cluster."""

from __future__ import annotations

import asyncio
import base64
import bisect
import contextlib
import dataclasses
import datetime
import functools
import hashlib
import json
import re
import secrets
import threading
import typing as t

from .._base.shapes import check, count, flag, parse_json, record, text
from .._base.times import ZERO, parse_datetime
from .._base.waiting import retried, within
from .._nats.api import JetStream
from .._nats.connect import connect_once
from .._nats.errors import (
    ApiError,
    ConnectError,
    ConnectionLostError,
    JetStreamUnavailableError,
    MissingLibraryError,
    NatsError,
    NoRespondersError,
    RequestTimeoutError,
    SystemAccountError,
)
from .._nats.hops import chunk_size
from .._nats.listing import AT_ONCE, subject_pages
from .._nats.model import Json, StoredMessage
from .._nats.options import make_options
from .._nats.shapes import read_answer
from .explain import explained_nats
from .place import Login, MissingObjectError, Place, StoreError, TransientError
from .store import MIB, Store, Stored

T = t.TypeVar("T")
# Seconds to wait for a server that cannot be reached: at the beginning, when it answered before, and if brief.
_FIRST, _LATER, _BRIEF = 10.0, 60.0, 5.0
_PASSING = (ConnectError, ConnectionLostError, JetStreamUnavailableError, RequestTimeoutError)
_LISTED = 1000
# Content has no name until it is whole. The ids of other clients have capital letters too.
_OWN_CONTENT = re.compile(r"\.[0-9a-f]{22}$")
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
_BATCH = 4 * MIB // CHUNK
# Objects whose chunks are remembered.
_LAYOUTS = 256


class NatsStore(Store):
    """An object store. One connection for all threads. If it is lost, each request is repeated over a new one."""

    def __init__(self, place: Place, login: Login, *, brief: bool = False) -> None:
        super().__init__(place)
        if not login.nats.get("servers") and not login.nats.get("context"):
            raise StoreError(
                f"{place} requires a cluster address. Set servers or context in the store option.",
                error="invalid_options",
            )
        self._first, self._later = (_BRIEF, _BRIEF) if brief else (_FIRST, _LATER)
        self._bucket: Bucket | None = None
        self._loop = asyncio.new_event_loop()
        threading.Thread(target=self._loop.run_forever, daemon=True).start()
        try:
            self._options = make_options({**login.nats, "ca_cert": login.ca_cert or None}, {})
        except NatsError as exc:
            raise explained_nats(exc, self.place) from None
        self._chunk_size = self.block_size = CHUNK
        self._layout = functools.lru_cache(_LAYOUTS)(self._read_layout)
        self._run(self._begin())

    async def _begin(self) -> None:
        self._lock = asyncio.Lock()  # before Python 3.10, a lock belongs to the loop in which it is made

    def _run(self, work: t.Coroutine[t.Any, t.Any, T]) -> T:
        return asyncio.run_coroutine_threadsafe(work, self._loop).result()

    def _do(self, step: t.Callable[[Bucket], t.Awaitable[T]], patience: float | None = None) -> T:
        """Do a step that can be repeated. `patience`: seconds to wait for a server that cannot be reached."""
        try:
            return self._run(self._repeated(step, patience))
        except MissingLibraryError:
            raise
        except NatsError as exc:
            raise explained_nats(exc, self.place) from None

    async def _repeated(self, step: t.Callable[[Bucket], t.Awaitable[T]], patience: float | None) -> T:
        usual = self._later if self._bucket else self._first

        async def once() -> T:
            return await step(await self._open())

        return await retried(
            once,
            lambda exc: isinstance(exc, _PASSING) and not isinstance(exc, SystemAccountError),
            usual if patience is None else patience,
            pause=0.5,
        )

    async def _open(self) -> Bucket:
        async with self._lock:
            if self._bucket is None or self._bucket.js.connection.lost is not None:
                connection = await connect_once(self._options)
                try:
                    js = JetStream(connection)
                    await js.start()
                    await self._check(js)
                except BaseException:
                    await connection.close()
                    raise
                self._bucket = Bucket(js, self.place.bucket)
                self._chunk_size = chunk_size(js, 0, CHUNK)
            return self._bucket

    async def _check(self, js: JetStream) -> None:
        """Raise StoreError unless the bucket exists."""
        found = await js.find_stream(f"OBJ_{self.place.bucket}")
        if found is None:
            raise StoreError(
                f"{self.place}: the bucket does not exist. Create it in that cluster: nats object add "
                f"{self.place.bucket} --storage file --replicas 3",
                error="store_not_found",
            )

    def require_lasting(self) -> None:
        config = self._do(lambda bucket: bucket.js.stream_info(bucket.stream)).config
        if loses := _how_it_loses(config):
            raise StoreError(f"{self.place}: the bucket {loses}.", error="invalid_options")

    def has_stream(self, name: str, created: str) -> bool:
        with contextlib.suppress(StoreError):  # This user may have no right to look.
            found = self._do(lambda bucket: bucket.js.find_stream(name), patience=0)
            return found is not None and found.created == created
        return False

    def _key(self, key: str) -> str:
        return f"{self.place.prefix}/{key}" if self.place.prefix else key

    def _find(self, key: str) -> tuple[Entry | None, int]:
        return self._do(lambda bucket: bucket.find(self._key(key)))

    def _there(self, key: str) -> Entry:
        found, _sequence = self._find(key)
        if found is None:
            raise MissingObjectError(f"{self.place}: object {key} does not exist.")
        return found

    def _purge(self, subject: str) -> None:
        self._do(lambda bucket: bucket.purge(subject))

    def _add(self, nuid: str, number: int, chunk: bytes) -> None:
        self._do(lambda bucket: bucket.add(nuid, number, chunk))

    def put(self, key: str, chunks: t.Iterable[bytes], size: int) -> None:  # noqa: ARG002 - chunks have one size
        before, sequence = self._find(key)
        # If somebody else has stored this object meanwhile, theirs has replaced this one.
        if self._write(key, chunks, sequence) and before is not None:
            self._purge(content_subject(self.place.bucket, before.nuid))

    def _create(self, key: str, content: bytes) -> bool:
        before, sequence = self._find(key)
        return before is None and self._write(key, [content], sequence)

    def _write(self, key: str, chunks: t.Iterable[bytes], sequence: int) -> bool:
        """Store an object, if `sequence` is still that of the last message about it. Returns whether it did."""
        nuid, digest, size, number = secrets.token_hex(11), hashlib.sha256(), 0, 0
        unused = True
        try:
            for chunk in resized(chunks, self._chunk_size):
                self._add(nuid, number, chunk)
                digest.update(chunk)
                size, number = size + len(chunk), number + 1
            now = datetime.datetime.now(datetime.timezone.utc)
            entry = Entry(self._key(key), nuid, size, number, _text(digest.digest()), sequence, now)
            unused = False  # without a response, the object may exist; otherwise `clear` removes its content
            unused = not self._do(lambda bucket: bucket.describe(entry))
        except StoreError as exc:
            unused = unused or not isinstance(exc, TransientError)
            raise
        finally:
            if unused and number:
                with contextlib.suppress(StoreError):
                    self._do(lambda bucket: bucket.purge(content_subject(self.place.bucket, nuid)), patience=0)
        return not unused

    def size(self, key: str) -> int:
        return self._there(key).size

    def chunks(self, key: str, size: int) -> t.Iterator[bytes]:
        found, digest, seen = self._there(key), hashlib.sha256(), 0
        for chunk in self._content(found):
            digest.update(chunk)
            seen += len(chunk)
            if seen > found.size:
                break
            yield chunk
        if size != found.size or (size and _text(digest.digest()) != found.digest):
            raise StoreError(
                f"{self.place}: {key} is damaged: its content does not match its checksum.", error="backup_invalid"
            )

    def part(self, key: str, span: range) -> t.Iterator[bytes]:
        """The digest covers only an entire object, so the caller needs checksums of its own."""
        if not span:
            return
        entry = self._there(key)
        if entry.chunks == 1:
            yield b"".join(self._content(entry))[span.start : span.stop]
            return
        offsets, sequences = self._layout(entry)
        wanted = range(len(sequences))[bisect.bisect(offsets, span.start) - 1 : bisect.bisect_left(offsets, span.stop)]
        for first in wanted[::_BATCH]:
            batch = sequences[first : min(first + _BATCH, wanted.stop)]
            for at, chunk in zip(offsets[first:], self._do(functools.partial(Bucket.chunks, sequences=batch))):
                yield chunk[max(span.start - at, 0) : span.stop - at]

    def _read_layout(self, entry: Entry) -> tuple[t.Sequence[int], t.Sequence[int]]:
        """The offsets and sequences of an object's chunks."""
        reader, offsets, sequences = Reader(content_subject(self.place.bucket, entry.nuid), bare=True), [0], []
        while offsets[-1] < entry.size and (messages := self._do(lambda bucket: reader.next(bucket, _LISTED))):
            for one in messages:
                offsets.append(offsets[-1] + one.size)
                sequences.append(one.sequence)
            # Without a consumer, each chunk must be downloaded to find it, unless the rest is consecutive.
            rest = range(sequences[-1] + 1, entry.sequence)
            if len(sequences) + len(rest) == entry.chunks and _OWN_CONTENT.search(f".{entry.nuid}"):
                return range(0, entry.size, offsets[1]), [*sequences, *rest]  # `_write` uses one chunk size
        return offsets, sequences

    def _content(self, entry: Entry) -> t.Iterator[bytes]:
        subject, count = content_subject(self.place.bucket, entry.nuid), 0
        if entry.chunks == 1:
            yield self._do(lambda bucket: bucket.last(subject))
            return
        reader = Reader(subject)
        while count < entry.chunks:
            messages = self._do(lambda bucket: reader.next(bucket, _BATCH))
            if not messages:
                return
            count += len(messages)
            yield from (message.data for message in messages)

    def _entries(self) -> t.Iterator[Entry]:
        reader = Reader(f"$O.{self.place.bucket}.M.>")
        while messages := self._do(lambda bucket: reader.next(bucket, _LISTED)):
            yield from entries(messages)

    def list(self, prefix: str) -> t.Iterator[Stored]:
        cut = len(self._key(""))
        begin = f"{self._key(prefix)}/" if prefix else self._key("")
        for entry in self._entries():
            if entry.key.startswith(begin):
                yield Stored(entry.key[cut:], entry.size, entry.modified, entry.nuid)

    def clear(self, _prefix: str, _is_own: t.Callable[[str], bool], older: datetime.timedelta) -> None:
        # In this order: an upload that ends meanwhile is in the second list.
        subjects = self._do(lambda bucket: bucket.contents())
        known = {content_subject(self.place.bucket, entry.nuid) for entry in self._entries()}
        for subject in filter(_OWN_CONTENT.search, subjects - known):
            self._clear(subject, older)

    def _clear(self, subject: str, older: datetime.timedelta) -> None:
        self._do(lambda bucket: bucket.purge_old(subject, older))

    def delete(self, keys: t.Sequence[str]) -> None:
        for key in keys:
            found, sequence = self._find(key)
            if sequence:
                self._purge(about_subject(self.place.bucket, self._key(key)))
            if found is not None:
                self._purge(content_subject(self.place.bucket, found.nuid))


def _how_it_loses(config: Json) -> str:
    """How a bucket loses objects by itself, and the remedy; empty if it keeps them."""
    if config.get("storage") == "memory":
        return "uses memory storage, so a restart would lose the backups. Use a bucket with --storage file"
    if config.get("max_age"):
        return "expires objects, including data that newer backup sets share. Use a bucket without a TTL (--ttl)"
    full = config.get("discard") != "new" and max(config.get("max_bytes", -1), config.get("max_msgs", -1)) > 0
    if full or config.get("max_msgs_per_subject", -1) > 0 or config.get("retention", "limits") != "limits":
        return (
            "has limits or a retention policy that delete messages. Use a bucket with the defaults of nats object add"
        )
    return ""


def _text(digest: bytes) -> str:
    return f"SHA-256={base64.urlsafe_b64encode(digest).decode()}"


# ------------------------------------------------------------
# The messages of a JetStream object store. `nats object` reads and writes the same ones.
#
# An object is one message that describes it, and messages with its content in chunks. Each function can be repeated
# after
# it failed.


@dataclasses.dataclass(frozen=True)
class Entry:
    """What describes an object. `sequence`: of this message; `nuid`: names the messages with the content."""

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
        """Make an object visible. Returns false if `sequence` is not that of the last message about it any more."""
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

    async def chunks(self, sequences: t.Iterable[int]) -> list[bytes]:
        """The content of these messages; empty for a missing one."""
        messages = await asyncio.gather(*(self.js.message(self.stream, one) for one in sequences))
        return [one.data if one else b"" for one in messages]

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


class Read(t.NamedTuple):
    """A message of a bucket."""

    data: bytes
    sequence: int
    stored: datetime.datetime
    size: int

    @classmethod
    def of(cls, message: StoredMessage) -> Read:
        """The same message."""
        return cls(message.data, message.sequence, _moment(message.time), len(message.data))


class Reader:
    """Reads the messages of a subject in order, or those of a wildcard in any order.

    It uses a consumer if the account's tiers and limits allow one, and else asks for each message. Over another
    connection, it goes on after the last one. `bare`: only the sizes of the messages are needed.
    """

    def __init__(self, subject: str, *, bare: bool = False) -> None:
        self._subject, self._bare = subject, bare
        self._after = 0
        self._bucket: Bucket | None = None
        self._consumer = ""
        self._refused = False
        self._subjects: list[str] | None = None

    async def next(self, bucket: Bucket, most: int) -> list[Read]:
        """The next messages. None at the end."""
        new = self._bucket is not bucket
        if new and not self._refused:
            try:
                await self._begin(bucket)
            except ApiError:
                self._refused = True  # if no limit is the reason, the next request fails too
        if not self._refused:
            found = await self._pulled(bucket, most, new=new)
        elif self._subject.endswith(">") and not self._after:
            return await self._newest(bucket)
        else:
            one = await bucket.js.message(bucket.stream, self._after + 1, next_of=self._subject)
            found = [Read.of(one)] if one else []
        if found:
            self._after = found[-1].sequence
        return found

    async def _newest(self, bucket: Bucket) -> list[Read]:
        """The messages of the next subjects, several at once. Each subject with a description has one message."""
        if self._subjects is None:
            pages = subject_pages(bucket.js, bucket.stream, self._subject, f"objects of {bucket.stream}")
            self._subjects = [subject async for page in pages for subject in page]
        found: list[Read] = []
        while self._subjects and not found:
            asked = (bucket.js.message(bucket.stream, last_of=subject) for subject in self._subjects[-AT_ONCE:])
            found = [Read.of(one) for one in await asyncio.gather(*asked) if one]
            del self._subjects[-AT_ONCE:]
        return found

    async def _pulled(self, bucket: Bucket, most: int, *, new: bool) -> list[Read]:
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
        sizes = (int(one.headers["Nats-Msg-Size"]) if self._bare else len(one.data) for one in found)
        return [
            Read(one.data, one.metadata.sequence.stream, one.metadata.timestamp, size)
            for one, size in zip(found, sizes)
        ]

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
            "headers_only": self._bare,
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
                    raise NoRespondersError(
                        f"No server is delivering {self._subject}. Check that the bucket has a leader."
                    )
                if status:
                    raise RequestTimeoutError(f"The server stopped sending {self._subject} ({status}).")
                found.append(message)
        except asyncio.TimeoutError:
            raise RequestTimeoutError(f"The server stopped sending {self._subject}.") from None
        finally:
            unwatch()
            await connection.unsubscribe(subscription)
        return found


def entries(messages: t.Iterable[Read]) -> t.Iterator[Entry]:
    """The objects that messages describe, without deleted ones."""
    for message in messages:
        found = _entry(message.data, message.sequence, message.stored)
        if found is not None:
            yield found


def _moment(text: str) -> datetime.datetime:
    """The time of a message, in whole seconds."""
    return parse_datetime(f"{text[:19]}Z")


def _entry(data: bytes, sequence: int, modified: datetime.datetime) -> Entry | None:
    try:
        body = check(parse_json(data, _MOST_DESCRIPTION), _DESCRIPTION)
    except ValueError as exc:
        raise NatsError(f"An object's metadata is damaged: {exc}.") from None
    if body.get("deleted"):
        return None
    size, chunks, digest = body.get("size") or 0, body.get("chunks") or 0, body.get("digest") or ""
    return Entry(body["name"], body["nuid"], size, chunks, digest, sequence, modified)


def resized(chunks: t.Iterable[bytes], size: int) -> t.Iterator[bytes]:
    """The same content in chunks of `size` bytes; only the last one is smaller."""
    waiting = bytearray()
    for chunk in chunks:
        waiting += chunk
        while len(waiting) >= size:
            yield bytes(waiting[:size])
            del waiting[:size]
    if waiting:
        yield bytes(waiting)
