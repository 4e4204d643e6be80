# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A lock for runs on different hosts. It is an entry of a key-value bucket in the account that is backed up."""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import json
import os
import time
import typing as t
import uuid

from .._base import times
from .._base.progress import meter
from .._base.shapes import check, parse_json, record, seconds, stamped, text
from .._base.waiting import Deadline, within
from .._nats import kv
from .._nats.api import JetStream
from .._nats.connect import connect
from .._nats.errors import (
    ConnectError,
    ConnectionLostError,
    JetStreamUnavailableError,
    NatsError,
    RequestTimeoutError,
    TlsError,
)
from .._nats.kv import StaleError
from .._nats.model import StoredMessage
from .._nats.options import Options
from .errors import BackupError, LockedError, LockLostError
from .formats import require_known

T = t.TypeVar("T")
Sleep = t.Callable[[float], t.Awaitable[None]]
# Wait longer than the expiry by this share of it, because the clocks of servers differ.
_MARGIN = 0.1
_POLL = 0.5
_PASSING = (ConnectError, TlsError, ConnectionLostError, RequestTimeoutError, JetStreamUnavailableError)
# Enough for some hundred locks. Some accounts count the whole limit as used.
_SIZE = 64 * 1024
_MOST_ENTRY = 64 * 1024
_ENTRY = record({"owner": text, "token": text, "since": text, "expiry": seconds})


@dataclasses.dataclass(frozen=True)
class LockOptions:
    """`bucket` and `key` name the entry. `expiry`: seconds until the lock of a silent holder is free.

    `wait`: seconds to wait for another holder. `owner`: a name for this run that people understand.
    """

    bucket: str
    key: str
    expiry: float = 60.0
    wait: float = 0.0
    owner: str = ""


class KeyValueLock:
    """A lock that only one run can hold. It has a connection of its own. Call `guard`.

    The holder counts the expiry from the moment when it sent its last refresh. Other runs count from the moment when
    the server stored it, which is later. So the holder always stops before another run takes the lock.
    """

    def __init__(
        self,
        connection: Options,
        options: LockOptions,
        *,
        clock: t.Callable[[], float] = time.monotonic,
        sleep: Sleep = asyncio.sleep,
    ) -> None:
        self._connection = connection
        self._options = options
        self._clock = clock
        self._sleep = sleep
        self._js: JetStream | None = None
        self._token = uuid.uuid4().hex
        self._revision = 0
        self._since = ""
        self._sent = 0.0

    async def guard(self, work: t.Callable[[], t.Awaitable[T]]) -> T:
        """Run `work` while the lock is held. If the lock may be lost, `work` is cancelled.

        Raises LockedError if another run holds the lock, LockLostError, and the errors of `work`.
        """
        try:
            await self._acquire()
            task = asyncio.ensure_future(work())
            beat = asyncio.ensure_future(self._keep())
            try:
                await asyncio.wait({task, beat}, return_when=asyncio.FIRST_COMPLETED)
                if not task.done():
                    beat.result()
                return await task
            finally:
                for one in (task, beat):
                    one.cancel()
                await asyncio.gather(task, beat, return_exceptions=True)
                await self._release()
        finally:
            await self._close()

    async def _bucket(self) -> Bucket:
        if self._js is not None and self._js.connection.lost is not None:
            await self._close()
        if self._js is None:
            js = JetStream(await connect(self._connection))
            self._js = js
        return Bucket(self._js, self._options.bucket)

    async def _close(self) -> None:
        js, self._js = self._js, None
        if js is not None:
            await js.connection.close()

    def _mine(self) -> Entry:
        return Entry(
            owner=self._options.owner or f"process {os.getpid()} on {os.uname().nodename}",
            token=self._token,
            since=self._since,
            expiry=self._options.expiry,
        )

    async def _acquire(self) -> None:
        """Take the lock when it is free or has expired. Raises LockedError."""
        bucket = await self._bucket()
        await bucket.ensure()
        deadline = Deadline(self._options.wait, self._clock, self._sleep)
        while True:
            found, now = await bucket.read(self._options.key)
            if found is None or found.entry is None or found.age(now) > found.entry.expiry * (1 + _MARGIN):
                self._since = now
                self._sent = self._clock()
                try:
                    self._revision = await bucket.write(self._options.key, self._mine(), found.revision if found else 0)
                    meter.wait("")
                    return
                except StaleError:
                    continue  # Another run was faster. Read its entry.
            left = found.entry.expiry * (1 + _MARGIN) - found.age(now)
            if not deadline.left:
                raise LockedError(
                    f"Lock {self._options.key} in bucket {self._options.bucket} has been held by {found.entry.owner} "
                    f"since {found.entry.since}. If that process has died, the lock expires in {max(left, 0.0):.0f} "
                    "s. Run again later, or set lock_wait."
                )
            meter.wait(f"Waiting for lock {self._options.key}, held by {found.entry.owner}")
            await deadline.pause(max(0.05, min(_POLL, left + 0.05, deadline.left)))

    async def _keep(self) -> t.NoReturn:
        """Refresh the entry three times within its expiry. Raises LockLostError; never returns."""
        pause = self._options.expiry / 3
        while True:
            await self._sleep(pause)
            pause = self._options.expiry / 3
            left = self._sent + self._options.expiry - self._clock()
            try:
                await within(self._refresh(), max(left, 0.001))
            except (asyncio.TimeoutError, *_PASSING) as exc:
                left = self._sent + self._options.expiry - self._clock()
                if left <= 0.0:
                    raise self._lost(f"it could not be refreshed for {self._options.expiry:g} s ({exc})") from exc
                pause = min(_POLL, left)

    async def _refresh(self) -> None:
        bucket = await self._bucket()
        sent = self._clock()
        try:
            revision = await bucket.write(self._options.key, self._mine(), self._revision)
        except StaleError:
            found, _now = await bucket.read(self._options.key)
            if found is None or found.entry is None or found.entry.token != self._token:
                holder = found.entry.owner if found and found.entry else "nobody"
                raise self._lost(f"{holder} holds it now") from None
            # Only the answer was lost. The lock is still ours.
            revision, sent = found.revision, self._sent
        self._revision, self._sent = revision, sent

    def _lost(self, why: str) -> LockLostError:
        return LockLostError(
            f"Lost lock {self._options.key} in bucket {self._options.bucket}: {why}. The run stopped, and previously "
            "completed work is unaffected. Run again."
        )

    async def _release(self) -> None:
        """Release the lock. If that fails, it expires."""
        with contextlib.suppress(NatsError, asyncio.TimeoutError):
            await within(self._give_back(), 5.0)

    async def _give_back(self) -> None:
        bucket = await self._bucket()
        with contextlib.suppress(StaleError):
            await bucket.write(self._options.key, None, self._revision)


# ------------------------------------------------------------
# Read and write locks as entries of a key-value bucket. The command `nats kv` shows them.


@dataclasses.dataclass(frozen=True)
class Entry:
    """Who holds the lock. `since`: RFC 3339, by a server's clock; `expiry`: seconds."""

    owner: str
    token: str
    since: str
    expiry: float


@dataclasses.dataclass(frozen=True)
class Found:
    """The newest revision of a key. `entry` is None after a release. `time`: when the server stored it."""

    revision: int
    time: str
    entry: Entry | None

    def age(self, now: str) -> float:
        """Seconds since the revision was stored, by the servers' clock."""
        try:
            return (times.parse_ns(now) - times.parse_ns(self.time)) / 1e9
        except ValueError as exc:
            raise BackupError(f"The server returned an invalid timestamp ({exc}).") from None


class Bucket(kv.Bucket):
    """A bucket of locks, over one connection."""

    def __init__(self, js: JetStream, name: str) -> None:
        super().__init__(js, name, description="Locks of natsops.jetstream", size=_SIZE)

    async def read(self, key: str) -> tuple[Found | None, str]:
        """Return the newest revision from the bucket's leader, and the servers' present time (RFC 3339)."""
        message = await self.newest(key)
        info = await self.js.stream_info(self.stream)
        found = _found(message) if message else None
        return found, info.answered_at or times.now()

    async def write(self, key: str, entry: Entry | None, revision: int) -> int:
        """Store an entry and return its revision. `None` releases the lock. See `put` about `revision`."""
        value = json.dumps(stamped(dataclasses.asdict(entry))).encode() if entry else None
        return await self.put(key, value, revision)


def _found(message: StoredMessage) -> Found:
    entry: Entry | None = None
    if not kv.deleted(message):
        try:
            body = parse_json(message.data, _MOST_ENTRY)
            require_known(body, f"Lock {message.subject}")
            check(body, _ENTRY)
            entry = Entry(body["owner"], body["token"], body["since"], float(body["expiry"]))
        except ValueError:
            raise BackupError(
                f"Entry {message.subject} is not a natsops.jetstream lock. Set lock_bucket to a dedicated bucket.",
                error="lock_foreign",
            ) from None
    return Found(message.sequence, message.time, entry)
