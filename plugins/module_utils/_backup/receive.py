# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Receives the snapshot of a stream in chunks, acknowledges them, and notices when nothing moves any more."""

from __future__ import annotations

import asyncio
import collections
import contextlib
import dataclasses
import functools
import os
import re
import time
import typing as t

from .._base.directories import begin_sync
from .._base.files import create, write_all
from .._base.progress import meter
from .._base.text import count
from .._base.threads import Worker
from .._base.waiting import Deadline
from .._nats.api import JetStream
from .._nats.errors import (
    ApiError,
    ConnectionLostError,
    NatsError,
    PermissionDeniedError,
    ProtocolError,
    RequestTimeoutError,
)
from .._nats.flow import MOST, USUAL
from .._nats.hops import chunk_size, first_patience, is_far, suspicion, unheard
from .._nats.model import Json, StreamInfo, StreamState
from .._nats.release_lines import ServerText
from .._nats.window import open_window
from .._repository.errors import SnapshotError, StalledError
from .._snapshot.check.quick import QuickCheck
from .._snapshot.codec.s2 import S2_IDENTIFIER, salt
from .._snapshot.report import SnapshotReport
from .options import LARGEST_CHUNK, Transfer

# Bytes that may be acknowledged and not yet written. Beyond it, acknowledgements wait for the disk.
HIGH_WATER = 1 << 20
_PROGRESS = 1024
_CHUNK, _LEAST_CHUNK, _SMALLER = 256 * 1024, 4096, 8
# From this version on, a server takes the size of the window. Older ones do not know the field, and 2.12 refuses it.
_TAKES_WINDOW = (2, 12, 5)
# A server gives up after 5 s without an acknowledgement, and an older one after 2 s. So one is sent this often, even if
# the disk is slow. Each brings another chunk into memory.
_ACK_EVERY, _ACK_OLDER_EVERY = 2.5, 1.0
_LOOK_EVERY = 0.25
_MOST_WAITING = 32 << 20
# Servers before 2.15 take one snapshot of a stream at a time. If its receiver is killed, it ends after 2 to 5 s.
_BUSY_PATIENCE = 15.0
ACK_SUBJECT = "$JS.SNAPSHOT.ACK."
_ACK = re.compile(
    rf"((?:_GR_\.[^.]+\.[^.]+\.)?{re.escape(ACK_SUBJECT)}([^.]+)\.[A-Za-z0-9_-]+)\.[0-9]{{1,10}}\.([0-9]{{1,19}})"
)
_GIB = 1 << 30
# A block of a V1 store can hold this many bytes of deleted messages.
_OF_DELETED = 2 << 20
_MOST_BLOCKS = 10_000
_OF_CONSUMER = 1 << 20
_MOST_CONSUMERS = 10_000
_SYNC_EVERY = 8 << 20
# Bytes at the end of the file that can still be amended, because the check has not seen them.
_OPEN = 4 << 20
# A smaller snapshot stays in memory until its end. A change of the thread would cost more than its writing.
_SMALL = 64 * 1024
Chunk = t.Union[bytes, memoryview]
#: Gets the path of a snapshot, or of its beginning. Returns what to replace, in order: offset, length, new bytes.
Amend = t.Callable[[str], t.Sequence[tuple[int, int, bytes]]]


@contextlib.asynccontextmanager
async def fitted(js: JetStream, info: StreamInfo, transfer: Transfer) -> t.AsyncIterator[Transfer]:
    """Wait for room on the link. Gives the sizes with which to receive the stream. Raises ConnectionLostError."""
    if transfer.window_size != USUAL:
        yield transfer
        return
    # Only the link to the first server is measured.
    beyond = is_far(js) or (info.cluster or {}).get("name") not in (None, js.connection.info.get("cluster"))
    fixed = js.line_of(info).version < _TAKES_WINDOW
    # An older server saves up acknowledgements, and sends a second window for them.
    least = 2 * USUAL if fixed else transfer.chunk_size
    async with open_window(js, info.bytes, USUAL if beyond or fixed else MOST, least=least) as window:
        largest = _CHUNK if fixed or info.bytes < USUAL else LARGEST_CHUNK
        size = chunk_size(js, transfer.chunk_size, window.chunk(_CHUNK, largest))
        yield dataclasses.replace(transfer, chunk_size=size, window_size=window.size)


class LateAckError(SnapshotError):
    """The server has waited too long for an acknowledgement, although we sent each one at once."""


def with_smaller_chunks(js: JetStream, sizes: Transfer) -> Transfer:
    """Sizes for another attempt after a LateAckError. A slow route delivers a small chunk in time."""
    size = chunk_size(js, sizes.chunk_size, _CHUNK)
    return dataclasses.replace(sizes, chunk_size=max(size // _SMALLER, min(size, _LEAST_CHUNK)))


@dataclasses.dataclass(frozen=True)
class Received:
    """A received snapshot: what the server said, and the writer. The caller has to call `finish` of the writer."""

    config: Json
    state: StreamState
    writer: DataWriter


class Receiver:
    """Receives one snapshot into a file. One use only."""

    def __init__(self, js: JetStream, info: StreamInfo, transfer: Transfer, worker: Worker) -> None:
        self._js, self._line = js, js.line_of(info)
        self._stream = stream = info.name
        self._large = info.bytes > _CHUNK
        self._transfer = transfer
        self._size = chunk_size(js, transfer.chunk_size, _CHUNK)
        self._worker = worker
        self._done: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        #: The acknowledgements that wait for the disk, each with the size of its chunk.
        self._held: collections.deque[tuple[str, int]] = collections.deque()
        self._last = time.monotonic()
        self._acked = self._began = self._last
        self._order = ChunkOrder(stream, "")
        # Bytes since the stall timer was last reset. A trickle of bytes does not reset it.
        self._gained = 0
        self._writer: DataWriter | None = None
        self._acks: set[asyncio.Task[None]] = set()

    async def receive(self, path: str, *, consumers: bool, health_check: bool, amend: Amend | None = None) -> Received:
        """Write the snapshot into the new file `path`. `amend`: see DataWriter.

        Raises SnapshotError if the server ends it or chunks are lost, StalledError, OSError if the disk fails, and the
        errors of the connection.
        """
        connection = self._js.connection
        self._writer = DataWriter(self._worker, path, self._release, self._fail, amend)
        inbox = connection.new_inbox()
        self._order = ChunkOrder(self._stream, inbox)
        unwatch = connection.watch(self._on_connection)
        subscribe = connection.subscribe_direct if self._large else connection.subscribe_raw
        subscription = await subscribe(inbox, self._on_chunk)
        try:
            answer = await self._request(inbox, consumers, health_check)
            self._order.most = most_bytes(StreamState(answer["state"]))
            await self._wait()
        except BaseException:
            self._writer.abandon()
            raise
        finally:
            unwatch()
            if self._done.done():
                self._done.exception()  # marks it as seen: asyncio warns about errors that nobody read
            await connection.unsubscribe(subscription)
        writer, self._writer = self._writer, None  # they refer to each other, which would keep both in memory
        return Received(answer["config"], StreamState(answer["state"]), writer)

    async def _request(self, inbox: str, consumers: bool, health_check: bool) -> Json:
        request: Json = {
            "deliver_subject": inbox,
            "no_consumers": not consumers,
            "jsck": health_check,
            "chunk_size": self._size,
        }
        if self._line.version >= _TAKES_WINDOW:
            request["window_size"] = self._transfer.window_size
        # With a health check the server reads everything before it answers.
        timeout = max(self._transfer.stall_timeout, self._js.connection.options.request_timeout)
        deadline = Deadline(_BUSY_PATIENCE)
        while True:
            try:
                answer = await self._js.snapshot(self._stream, request, timeout=timeout)
                break
            except RequestTimeoutError as exc:
                raise StalledError(
                    f"Cannot back up stream {self._stream}: no response to the snapshot request within {timeout:g} s. "
                    "The stream has no leader, or the leader is frozen or down. Inspect the stream with nats stream "
                    "info, then run again.",
                ) from exc
            except ApiError as exc:
                if ServerText.SNAPSHOT_IN_PROGRESS not in exc.description:
                    raise
                if not await deadline.pause(0.5):
                    raise SnapshotError(
                        f"Cannot back up stream {self._stream}: another backup of it is still running after "
                        f"{_BUSY_PATIENCE:g} s, and the server allows only one at a time. Wait for it to finish, then "
                        "run again.",
                        error="snapshot_busy",
                        err_code=exc.err_code,
                    ) from exc
        self._last = time.monotonic()
        return answer

    async def _wait(self) -> None:
        stall, total = self._transfer.stall_timeout, self._transfer.timeout
        end = time.monotonic() + total if total else float("inf")
        every = _ACK_EVERY if self._line.version >= _TAKES_WINDOW else _ACK_OLDER_EVERY
        most = max(_MOST_WAITING, self._transfer.window_size + 2 * HIGH_WATER)
        while not self._done.done():
            now = time.monotonic()
            waiting = self._writer.pending if self._writer else 0
            # The worker may still be writing the chunks of other streams.
            last = max(self._began, self._worker.last_job) if waiting > HIGH_WATER else self._last
            if not self._order.count:
                stall = first_patience(self._js, stall)
            wait = min(last + stall, end) - now
            if wait <= 0:
                if now >= end:
                    raise StalledError(
                        f"Backup of stream {self._stream} timed out after {total:g} s "
                        f"({count(self._order.count, 'chunk')} received). Raise timeout, or find out why the transfer "
                        "is slow."
                    )
                if waiting > HIGH_WATER:
                    raise StalledError(
                        f"Backup of stream {self._stream} stalled: nothing was written to the backup disk for "
                        f"{stall:g} s, with {count(waiting, 'byte')} queued. Check the disk, then run again."
                    )
                if not self._order.count:
                    text, word = unheard(self._js)
                    raise StalledError(
                        f"Backup of stream {self._stream} stalled: no data arrived in the first {stall:g} s of the "
                        f"snapshot: {text}",
                        error=word or None,
                    )
                raise StalledError(
                    f"Backup of stream {self._stream} stalled: no data arrived for {stall:g} s after "
                    f"{count(self._order.count, 'chunk')}. Check the server and the network, then run "
                    f"again.{suspicion(self._js, self._size)}"
                )
            await asyncio.wait({self._done}, timeout=min(wait, _LOOK_EVERY))
            if self._held and time.monotonic() - self._acked > every and waiting < most:
                self._keep_alive()
        self._done.result()

    def _keep_alive(self) -> None:
        """Let the server send one more chunk. An older one does so only when less than its window is open."""
        left = sum(size for _reply, size in self._held) if self._line.version < _TAKES_WINDOW else 0
        while True:
            reply, size = self._held.popleft()
            self._acknowledge(reply)
            left -= size
            if left < USUAL:
                return

    def _fail(self, error: Exception) -> None:
        if not self._done.done():
            self._done.set_exception(error)

    def _on_connection(self, error: NatsError) -> None:
        if isinstance(error, PermissionDeniedError):
            if ACK_SUBJECT.lower() in error.subject:
                self._fail(
                    PermissionDeniedError(
                        f"Cannot back up stream {self._stream}: this user has no permission to publish chunk "
                        f"acknowledgements to {ACK_SUBJECT}>. Grant the permission (see docs/permissions.md), then "
                        "run again."
                    )
                )
            return
        self._fail(
            ConnectionLostError(f"stream {self._stream}: {error.message}")
            if isinstance(error, ConnectionLostError)
            else error
        )

    def _on_chunk(self, _subject: bytes, reply_to: bytes, headers: bytes, data: Chunk) -> None:
        if self._done.done() or self._writer is None:
            return
        if not data:
            self._on_end(headers)
            return
        reply = reply_to.decode(errors="replace")
        try:
            self._order.accept(len(data), reply)
        except NatsError as exc:
            self._fail(exc)
            return
        self._gained += len(data)
        self._js.connection.flow.arrived(len(data))
        meter.moved(self._stream, len(data))
        if self._gained >= _PROGRESS:
            self._last, self._gained = time.monotonic(), 0
        self._writer.write(data)
        if reply:
            if self._writer.pending <= HIGH_WATER:
                self._acknowledge(reply)
            else:
                self._held.append((reply, len(data)))

    def _on_end(self, headers: bytes) -> None:
        # The first line is as in `NATS/1.0 408 No Flow Response`.
        text = headers.partition(b"\r\n")[0].partition(b" ")[2].decode(errors="replace").strip()
        status = text[:3]
        if status in ("", "204"):
            if not self._done.done():
                self._done.set_result(None)
            return
        aborted = f"The server aborted the snapshot of stream {self._stream}: {text}."
        if status == "408" and self._held:
            self._fail(SnapshotError(f"{aborted} The backup disk is too slow. Use a path on a faster disk."))
        elif status == "408":
            self._fail(LateAckError(f"{aborted} Run again.{suspicion(self._js, self._size)}"))
        else:
            hint = "The server could not read the stream. Check the server log." if status == "500" else "Run again."
            self._fail(SnapshotError(f"{aborted} {hint}"))

    def _acknowledge(self, reply: str) -> None:
        self._acked = time.monotonic()
        task = asyncio.ensure_future(self._publish(reply))
        self._acks.add(task)
        task.add_done_callback(self._acks.discard)

    async def _publish(self, reply: str) -> None:
        try:
            await self._js.connection.publish(reply)
        except NatsError as exc:
            self._fail(exc)

    def _release(self) -> None:
        """The disk has caught up: send the acknowledgements that waited for it."""
        while self._held and self._writer is not None and self._writer.pending <= HIGH_WATER:
            self._acknowledge(self._held.popleft()[0])


def most_bytes(state: StreamState) -> int:
    """The largest possible size of a snapshot, in bytes, with ample room for deleted messages."""
    messages, size, consumers = state.messages, state.bytes, state.consumer_count
    deleted = _OF_DELETED * min(messages, _MOST_BLOCKS)
    return _GIB + 8 * size + deleted + _OF_CONSUMER * min(consumers, _MOST_CONSUMERS)


class ChunkOrder:
    """Checks each chunk of a snapshot. `count`: chunks so far; `most`: largest size of all chunks together, in bytes.

    The server chooses the subject on which it wants a chunk acknowledged. This user's rights apply there, so any other
    subject than an acknowledgement of this snapshot is refused. Over a gateway, the subject has the gateway's prefix.
    """

    def __init__(self, stream: str, inbox: str) -> None:
        self.count = 0
        self.received = 0
        self.most: int | None = None
        self._stream = stream
        self._inbox = inbox
        self._subject = ""
        self._last = False

    def accept(self, size: int, reply: str) -> None:
        """Take the next chunk. Raises SnapshotError if a chunk was lost, and ProtocolError."""
        self.count += 1
        self.received += size
        if self._last:
            raise self._wrong("data arrived after the last chunk")
        if self.most is not None and self.received > self.most:
            raise self._wrong(f"more than {self.most} bytes arrived, far more than the expected stream size")
        if not reply:
            # Only the last chunk may come without a subject for its acknowledgement.
            self._last = True
            return
        match = _ACK.fullmatch(reply)
        if match is None or match[2] != self._stream or self._subject not in ("", match[1]):
            raise self._wrong(f"chunk {self.count} requests an acknowledgement on unexpected subject {reply!r:.120}")
        self._subject = match[1]
        if match[3] != str(self.count):
            raise SnapshotError(
                f"Cannot back up stream {self._stream}: snapshot chunk {self.count} was lost (chunk {match[3]} "
                "arrived instead). Run again.",
                error="chunks_lost",
            )

    def _wrong(self, detail: str) -> ProtocolError:
        return ProtocolError(f"snapshot of {self._stream}", self._inbox, detail)


class DataWriter:
    """Writes and checks one archive in the worker's thread.

    `pending`: bytes that are not written yet. The event loop calls `on_written` after each chunk, and `on_error`
    with the first error. Chunks after an error are dropped.

    `amend` may change the beginning and the end of a large file before they are checked. That spares a second pass.
    """

    def __init__(
        self,
        worker: Worker,
        path: str,
        on_written: t.Callable[[], None],
        on_error: t.Callable[[Exception], None],
        amend: Amend | None = None,
    ) -> None:
        self._amend = amend
        self._unchecked: collections.deque[Chunk] = collections.deque()
        self._kept: list[Chunk] = []
        self._open = 0
        self._worker = worker
        self._loop = asyncio.get_running_loop()
        self._on_written = on_written
        self._on_error = on_error
        self._check = QuickCheck()
        self._failed = False
        self._error: Exception | None = None
        self._path = path
        self._descriptor: int | None = None
        self.pending = 0
        self.received = 0

    @property
    def in_memory(self) -> bool:
        """Whether the worker has got nothing so far. Then any thread may call `finish`."""
        return self.received < _SMALL

    def write(self, chunk: Chunk) -> None:
        """Queue a chunk. Its bytes must never change. The salt goes after the stream identifier."""
        if 0 < (at := len(S2_IDENTIFIER) - self.received) <= len(chunk):
            chunk = b"".join((chunk[:at], salt(), chunk[at:]))
        self.pending += len(chunk)
        self.received += len(chunk)
        self._kept.append(chunk)
        if not self.in_memory:
            for one in self._kept:
                self._worker.put(functools.partial(self._write_and_tell, one))
            self._kept.clear()

    def _write_and_tell(self, chunk: Chunk) -> None:
        self._write(chunk)
        if self._error is not None:
            self._tell(self._on_error, self._error)
        elif not self._failed:
            self._tell(self._written, len(chunk))

    def _write(self, chunk: Chunk) -> None:
        if self._failed:
            return
        try:
            if self._descriptor is None:
                self._descriptor = create(self._path)
            write_all(self._descriptor, chunk)
            self._unchecked.append(chunk)
            self._open += len(chunk)
            if self._amend and not self._check.size and self._open - len(self._unchecked[0]) >= _OPEN:
                self._amend_open(self._amend, self._descriptor)
            self._check_up_to(_OPEN if self._amend else 0)
        except Exception as exc:  # the event loop ends the snapshot with this error
            self._failed, self._error = True, exc

    def _check_up_to(self, left: int) -> None:
        """Check what was written, without the last `left` bytes."""
        while self._unchecked and self._open - len(self._unchecked[0]) >= left:
            chunk = self._unchecked.popleft()
            self._open -= len(chunk)
            self._check.feed(chunk)
            if self._descriptor is not None and self._check.size % _SYNC_EVERY < len(chunk):
                begin_sync(self._descriptor)

    def _amend_open(self, amend: Amend, descriptor: int) -> None:
        edits, begin = amend(self._path), self._check.size
        if not edits or edits[0][0] < begin:
            return
        data = bytearray().join(self._unchecked)
        for offset, length, new in reversed(edits):
            data[offset - begin : offset - begin + length] = new
        os.ftruncate(descriptor, os.lseek(descriptor, begin, os.SEEK_SET))
        write_all(descriptor, bytes(data))
        self._unchecked = collections.deque(bytes(data[at : at + _CHUNK]) for at in range(0, len(data), _CHUNK))
        self._open = len(data)

    def _tell(self, function: t.Callable[..., None], *args: t.Any) -> None:
        if not self._loop.is_closed():
            self._loop.call_soon_threadsafe(function, *args)

    def _written(self, size: int) -> None:
        self.pending -= size
        self._on_written()

    def finish(self) -> SnapshotReport:
        """Close the file and return the result of the check. Call it in the worker's thread, after the last chunk.

        Raises the first error of the writes.
        """
        try:
            while self._kept:
                self._write(self._kept.pop(0))
            if self._amend and self._check.size and self._descriptor is not None and self._error is None:
                self._amend_open(self._amend, self._descriptor)
            self._check_up_to(0)
        finally:
            self._close()
        if self._error is not None:
            raise self._error
        return self._check.finish()

    def abandon(self) -> None:
        """Stop writing. The caller removes the file with its directory."""
        self._failed = True
        self._worker.put(self._close)

    def _close(self) -> None:
        if self._descriptor is not None:
            os.close(self._descriptor)
            self._descriptor = None
