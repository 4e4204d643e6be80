# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Sends the data of a restore, several chunks at once, and notices when the server stops answering."""

from __future__ import annotations

import asyncio
import collections
import contextlib
import dataclasses
import time
import typing as t

from .._base.progress import meter
from .._base.text import count
from .._base.waiting import Deadline
from .._nats.api import JetStream
from .._nats.errors import ConnectionLostError, NatsError, NoRespondersError, PermissionDeniedError, ProtocolError
from .._nats.flow import USUAL
from .._nats.hops import chunk_size, suspicion, unheard
from .._nats.shapes import read_answer
from .._nats.window import open_window
from .._repository.errors import RestoreError, StalledError
from .errors import AbortedError, ChunksLostError

# Seconds to send the first chunk again. The server can answer before it is ready to receive data.
_FIRST_CHUNK_PATIENCE, _FIRST_CHUNK_STEP = 4.0, 0.02
_READ = 1 << 20
# A large chunk costs about as much work as a small one. A link with a long delay needs many bytes on their way.
_CHUNK = 512 * 1024
# The server waits 5 s for a whole chunk, also on a link that was not measured.
_CAREFUL = 128 * 1024
# Seconds between questions whether the server is still alive, and seconds to wait for its last answer.
_ASK_EVERY = 10.0
_GRACE = 2.0


@dataclasses.dataclass(frozen=True)
class Upload:
    """How to send the data: bytes in a chunk, unanswered chunks at once (0: choose), times in seconds."""

    chunk_size: int = 0
    in_flight: int = 0
    stall_timeout: float = 30.0
    timeout: float = 3600.0


@contextlib.asynccontextmanager
async def fitted(js: JetStream, size: int, upload: Upload) -> t.AsyncIterator[tuple[Upload, t.Callable[[], None]]]:
    """Wait for room on the link. Gives how to send `size` bytes, and what to call when they have arrived."""
    if upload.in_flight:
        yield upload, lambda: None
        return
    # With more, the questions of other restores would wait too long for a server with a slow disk.
    async with open_window(js, size, USUAL) as window:
        chunk = chunk_size(js, upload.chunk_size, window.chunk(_CAREFUL, _CHUNK))
        yield dataclasses.replace(upload, chunk_size=chunk, in_flight=max(window.size // chunk, 1)), window.close


class Sender:
    """Sends one snapshot, with an `upload` from `fitted`. One use only."""

    def __init__(self, js: JetStream, stream: str, subject: str, upload: Upload) -> None:
        self._connection = js.connection
        self._js = js
        self._stream = stream
        self._subject = subject
        self._upload = upload
        self._size = chunk_size(js, upload.chunk_size, _CHUNK)
        self._suspicion = suspicion(js, self._size)
        self._unheard = unheard(js)
        self._slots = upload.in_flight
        self._window = asyncio.Semaphore(self._slots)
        loop = asyncio.get_running_loop()
        self._failed: asyncio.Future[None] = loop.create_future()
        self._first: asyncio.Future[bool] = loop.create_future()
        self._final: asyncio.Future[bytes] = loop.create_future()
        self._inbox = ""
        self._sent = 0
        self._open = Unanswered(stream, subject)
        self._sizes: collections.deque[int] = collections.deque()
        self._answered = 0
        self._last = time.monotonic()
        self._end = self._last + upload.timeout

    async def send(
        self, read: t.Callable[[int], bytes], arrived: t.Callable[[], None], *, small: bool = False
    ) -> bytes:
        """Send the data that `read` returns; returns the server's last answer, a stream_create_response.

        `arrived` is called when the server has all of it. `small`: read without a thread.

        Raises RestoreError, StalledError, and the errors of the connection.
        """
        # No subscription of its own: the server would drop the restore while this waits for one.
        listening = contextlib.ExitStack()
        self._inbox = listening.enter_context(self._connection.replies(self._on_answer))
        unwatch = self._connection.watch(self._on_connection)
        try:
            await self._transfer(read, small)
            arrived()
            await self._connection.publish(self._subject, b"", reply=f"{self._inbox}end")
            return await self._wait_for_the_end()
        except BaseException:
            await self._js.abort_restore(self._subject)
            raise
        finally:
            unwatch()
            for future in (self._failed, self._first, self._final):
                if future.done() and not future.cancelled():
                    future.exception()  # marks it as seen: asyncio warns about errors that nobody read
            listening.close()

    async def _transfer(self, read: t.Callable[[int], bytes], small: bool) -> None:
        try:
            await self._send_chunks(read, small)
            if self._sent > 1:
                await self._wait(self._drained(), self._upload.stall_timeout)
        except StalledError as exc:
            # Chunks that were in a slow route when the server gave up get no response of any kind.
            if time.monotonic() < self._end and await self._is_receiving() is False:
                raise AbortedError(self._stream, self._suspicion, error=exc.error) from exc
            raise
        except AbortedError:
            # A server that drops a chunk reports no responders, as if the restore had ended. After the last chunks,
            # only another one shows that it has not.
            if await self._is_receiving():
                raise ChunksLostError(self._stream) from None
            raise

    async def _is_receiving(self) -> bool | None:
        """Whether a server still takes chunks of this restore; `None` without a response. This spoils the transfer."""
        try:
            await self._connection.request(self._subject, b"-", timeout=_GRACE)
        except NatsError as exc:
            return False if isinstance(exc, NoRespondersError) else None
        return True

    async def _wait_for_the_end(self) -> bytes:
        """Wait for the last answer. That can take long, so ask now and then whether the server is still alive."""
        asking = asyncio.ensure_future(self._keep_asking())
        try:
            return t.cast("bytes", await self._wait(self._final, None))
        finally:
            asking.cancel()

    async def _keep_asking(self) -> None:
        while self._js.line.answers_repeated_end:
            await asyncio.sleep(_ASK_EVERY)
            with contextlib.suppress(NatsError):
                await self._connection.publish(self._subject, b"", reply=f"{self._inbox}still")

    async def _send_chunks(self, read: t.Callable[[int], bytes], small: bool) -> None:
        loop = asyncio.get_running_loop()
        size, most = self._size, max(_READ // self._size, 1) * self._size
        while block := read(most) if small else await loop.run_in_executor(None, read, most):
            for start in range(0, len(block), size):
                chunk = memoryview(block)[start : start + size]
                if not self._sent:
                    await self._send_first(chunk)
                else:
                    await self._slot()
                    await self._publish(chunk)

    async def _send_first(self, chunk: memoryview) -> None:
        deadline = Deadline(_FIRST_CHUNK_PATIENCE)
        while True:
            self._first = asyncio.get_running_loop().create_future()
            self._sent = 0
            await self._publish(chunk)
            if await self._wait(self._first, self._upload.stall_timeout):
                return
            if not await deadline.pause(_FIRST_CHUNK_STEP):
                text, word = self._unheard
                text = (
                    f"Cannot restore stream {self._stream}: the server accepted the request but is not receiving "
                    f"the data: {text}"
                )
                raise RestoreError(text if word else f"{text}{self._suspicion}", error=word or "restore_dropped")

    async def _publish(self, chunk: memoryview) -> None:
        self._sent += 1
        meter.moved(self._stream, len(chunk))
        self._open.add(self._sent)
        self._sizes.append(len(chunk))
        await self._connection.publish(self._subject, chunk, reply=f"{self._inbox}{self._sent}")

    async def _slot(self) -> None:
        if self._window.locked():
            await self._wait(self._window.acquire(), self._upload.stall_timeout)
        else:
            await self._window.acquire()
            if self._failed.done():
                self._failed.result()

    async def _drained(self) -> None:
        for _slot in range(self._slots):
            await self._window.acquire()

    async def _wait(self, wanted: t.Awaitable[t.Any], stall: float | None) -> t.Any:
        """Wait until `wanted` is done, a failure, the end of the total time, or `stall` seconds without an answer."""
        task = asyncio.ensure_future(wanted)
        try:
            while True:
                now = time.monotonic()
                limit = min(self._end, self._last + stall if stall else self._end) - now
                if limit <= 0:
                    raise StalledError(
                        f"Restore of stream {self._stream} stalled: no response for {now - self._last:.0f} s "
                        f"({count(self._sent, 'chunk')} sent, {self._answered:,} acknowledged). The server may be "
                        f"frozen or down. Check it, then run again.{self._suspicion}"
                    )
                await asyncio.wait({task, self._failed}, timeout=limit, return_when=asyncio.FIRST_COMPLETED)
                if self._failed.done():
                    self._failed.result()
                if task.done():
                    return task.result()
        finally:
            if not task.done():
                task.cancel()

    def _fail(self, error: Exception) -> None:
        if not self._failed.done():
            self._failed.set_exception(error)

    def _on_connection(self, error: NatsError) -> None:
        if isinstance(error, PermissionDeniedError):
            if self._subject.lower() in error.subject:
                self._fail(
                    PermissionDeniedError(
                        f"Cannot restore stream {self._stream}: this user has no permission to publish snapshot data "
                        "to $JS.SNAPSHOT.RESTORE.>. Grant the permission (see docs/permissions.md), then run again."
                    )
                )
        elif isinstance(error, ConnectionLostError):
            self._fail(ConnectionLostError(f"stream {self._stream}: {error.message}"))

    async def _on_answer(self, message: t.Any) -> None:
        self._last = time.monotonic()
        index = message.subject.removeprefix(self._inbox)
        dropped = not message.data and (message.headers or {}).get("Status") == "503"
        if index in ("still", "end"):
            if dropped:
                self._give_up_soon()
            elif index == "end" and not self._final.done():
                self._final.set_result(message.data)
            return
        try:
            self._open.take(index)
        except NatsError as exc:
            self._fail(exc)
            return
        if not dropped and int(index) > self._answered + 1:
            self._fail(ChunksLostError(self._stream))  # the receiver answers in order, so it has missed one
        self._connection.flow.arrived(self._sizes.popleft())
        if index == "1" and not self._first.done():
            self._first.set_result(not dropped)
        elif dropped:
            self._give_up_soon()
        else:
            self._window.release()
        if not dropped:
            self._answered += 1
        if message.data:
            self._refused(message.data)

    def _give_up_soon(self) -> None:
        """The server no longer receives chunks. Its answer with the reason can take longer, so wait for it."""
        asyncio.get_running_loop().call_later(_GRACE, self._give_up)

    def _give_up(self) -> None:
        if self._final.done():
            return
        self._fail(AbortedError(self._stream, self._suspicion))
        self._failed.exception()  # marks it as seen

    def _refused(self, data: bytes) -> None:
        try:
            if read_answer(data, f"restore of {self._stream}", self._subject).get("config"):
                return
        except NatsError as exc:
            self._fail(exc)
        self._fail(
            RestoreError(
                f"Cannot restore stream {self._stream}: unexpected server response to a chunk: {data[:200]!r}. Check "
                "the server log."
            )
        )


class Unanswered:
    """The chunks of a restore that the server has not answered yet."""

    def __init__(self, stream: str, subject: str) -> None:
        self._stream = stream
        self._subject = subject
        self._numbers: set[int] = set()

    def add(self, number: int) -> None:
        """Note a chunk that is being sent."""
        self._numbers.add(number)

    def take(self, number: str) -> None:
        """Note the answer to a chunk. Raises ProtocolError if no such chunk waits for one."""
        wanted = int(number) if number.isascii() and number.isdigit() and len(number) < 20 else 0
        if wanted not in self._numbers:
            detail = f"it acknowledges chunk {number!r:.40}, which is not pending"
            raise ProtocolError(f"restore of {self._stream}", self._subject, detail)
        self._numbers.discard(wanted)
