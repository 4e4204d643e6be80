# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Places in a JetStream object store, in another cluster."""

from __future__ import annotations

import asyncio
import base64
import contextlib
import datetime
import hashlib
import re
import secrets
import threading
import typing as t

from .._files.waiting import retried
from .._nats.api import JetStream
from .._nats.connecting.connect import connect_once
from .._nats.connecting.options import make_options
from .._nats.errors import (
    ConnectError,
    ConnectionLostError,
    JetStreamUnavailableError,
    MissingLibraryError,
    NatsError,
    RequestTimeoutError,
    SystemAccountError,
)
from .._nats.hops import chunk_size
from .._nats.model import Json
from .errors import MissingObjectError, StoreError
from .explain import explained_nats
from .nats_bucket import CHUNK, Bucket, Entry, Reader, about_subject, content_subject, entries, resized
from .place import Login, Place
from .store import MIB, Store, Stored

T = t.TypeVar("T")
# Seconds to wait for a server that cannot be reached: at the beginning, when it answered before, and if brief.
_FIRST, _LATER, _BRIEF = 10.0, 60.0, 5.0
_PASSING = (ConnectError, ConnectionLostError, JetStreamUnavailableError, RequestTimeoutError)
_BATCH = 4 * MIB // CHUNK
_LISTED = 1000
# Content has no name until it is whole. The ids of other clients have capital letters too.
_OWN_CONTENT = re.compile(r"\.[0-9a-f]{22}$")


class NatsStore(Store):
    """An object store. One connection for all threads. If it is lost, each request is repeated over a new one."""

    def __init__(self, place: Place, login: Login, *, brief: bool = False) -> None:
        super().__init__(place)
        if not login.nats.get("servers") and not login.nats.get("context"):
            raise StoreError(
                f"{place} needs the address of its cluster. Set servers or context in store.", error="invalid_options"
            )
        self._first, self._later = (_BRIEF, _BRIEF) if brief else (_FIRST, _LATER)
        self._bucket: Bucket | None = None
        self._loop = asyncio.new_event_loop()
        threading.Thread(target=self._loop.run_forever, daemon=True).start()
        try:
            self._options = make_options({**login.nats, "ca_cert": login.ca_cert or None}, {})
        except NatsError as exc:
            raise explained_nats(exc, self.place) from None
        self._chunk_size = CHUNK
        self._run(self._begin())

    async def _begin(self) -> None:
        self._lock = asyncio.Lock()  # before Python 3.10, a lock belongs to the loop in which it is made

    def _run(self, work: t.Coroutine[t.Any, t.Any, T]) -> T:
        return asyncio.run_coroutine_threadsafe(work, self._loop).result()

    def _do(self, step: t.Callable[[Bucket], t.Awaitable[T]], patience: float | None = None) -> T:
        """Do a step that can be repeated. C(patience): seconds to wait for a server that cannot be reached."""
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
                f"{self.place}: this bucket does not exist. Create it in that cluster: nats object add"
                f" {self.place.bucket} --storage file --replicas 3",
                error="store_not_found",
            )

    def require_lasting(self) -> None:
        config = self._do(lambda bucket: bucket.js.stream_info(bucket.stream)).config
        if loses := _how_it_loses(config):
            raise StoreError(f"{self.place}: this bucket {loses}.", error="invalid_options")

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
            raise MissingObjectError(f"{self.place} has no object {key}.")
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

    def create(self, key: str, content: bytes) -> bool:
        before, sequence = self._find(key)
        return before is None and self._write(key, [content], sequence)

    def _write(self, key: str, chunks: t.Iterable[bytes], sequence: int) -> bool:
        """Store an object, if C(sequence) is still that of the last message about it. Returns whether it did."""
        nuid, digest, size, number = secrets.token_hex(11), hashlib.sha256(), 0, 0
        done = False
        try:
            for chunk in resized(chunks, self._chunk_size):
                self._add(nuid, number, chunk)
                digest.update(chunk)
                size, number = size + len(chunk), number + 1
            now = datetime.datetime.now(datetime.timezone.utc)
            entry = Entry(self._key(key), nuid, size, number, _text(digest.digest()), sequence, now)
            done = self._do(lambda bucket: bucket.describe(entry))
        finally:
            if not done and number:
                with contextlib.suppress(StoreError):
                    self._do(lambda bucket: bucket.purge(content_subject(self.place.bucket, nuid)), patience=0)
        return done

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
                f"{self.place}: {key} is damaged: its content does not have its digest.", error="backup_invalid"
            )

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
        return "is in memory, so a restart would lose the copies. Use a bucket with --storage file"
    if config.get("max_age"):
        return (
            "deletes everything after some time, also data that newer sets share. Use a bucket without a time limit"
            " (--ttl)"
        )
    full = config.get("discard") != "new" and max(config.get("max_bytes", -1), config.get("max_msgs", -1)) > 0
    if full or config.get("max_msgs_per_subject", -1) > 0 or config.get("retention", "limits") != "limits":
        return "deletes messages because of its limits or its retention. Use a bucket as nats object add creates it"
    return ""


def _text(digest: bytes) -> str:
    return f"SHA-256={base64.urlsafe_b64encode(digest).decode()}"
