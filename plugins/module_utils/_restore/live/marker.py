# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Marks a stream while it is restored, and shows whether the run that restores it is still alive.

The mark is a subject in the stream's metadata. A run answers on it as long as it lives. All runs that restore the same
stream use the same subject, so a later run recognizes what an earlier one left. Runs take turns on a server in the
same way.
"""

from __future__ import annotations

import asyncio
import contextlib
import hashlib
import random
import typing as t
import uuid

from ..._base.progress import meter
from ..._base.waiting import Deadline
from ..._nats.api import JetStream
from ..._nats.errors import NatsError, NoRespondersError, PermissionDeniedError, RequestTimeoutError
from ..._nats.model import StreamInfo
from ..._repository.checks.compare import MARKER
from ..._repository.errors import LockedError

# A server drops a restore after 5 s without data. Until then, the stream must not be touched. A cluster then removes
# the restored data and shows an empty stream, even if all data had arrived.
_SERVER_PATIENCE = 6.0
_CLUSTER_PATIENCE = 13.0


def marker_of(info: StreamInfo | None) -> str:
    """The mark of a stream whose restore is not finished; empty without one."""
    return str((info.config.get("metadata") or {}).get(MARKER) or "") if info is not None else ""


def _locked(stream: str) -> LockedError:
    return LockedError(f"Another run is restoring stream {stream}. Wait for it to finish, then run again.")


async def _ask(js: JetStream, subject: str, payload: bytes = b"", timeout: float = 2.0) -> bool | None:
    """Whether a run answers on `subject`. `None` if that is uncertain.

    That is so if this user may not ask, if the other may not answer, or if its host vanished from the network.
    """
    try:
        await js.connection.repeated(lambda: js.connection.request(subject, payload, timeout=timeout))
    except NoRespondersError:
        return False
    except (PermissionDeniedError, RequestTimeoutError):
        return None
    return True


class RestoreLock:
    """A lock on one stream. Use as an async context manager around every change to the stream.

    Entry waits if the connection is short of subscriptions, so take no second lock inside. It raises LockedError if
    another run has the lock.
    """

    def __init__(self, js: JetStream, stream: str) -> None:
        self._js = js
        self._stream = stream
        self._id = uuid.uuid4().hex.encode()
        self._subscription: t.Any = None
        prefix = js.connection.new_inbox().rpartition(".")[0]
        self.marker = f"{prefix}.natsops-restore-{hashlib.sha256(stream.encode()).hexdigest()[:20]}"

    async def __aenter__(self) -> RestoreLock:
        connection = self._js.connection
        self._subscription = await connection.subscribe(
            self.marker, self._answer, lasting=True, check=self.require_free
        )
        return self

    async def require_free(self) -> None:
        """Raise LockedError if another run has the lock."""
        if await _ask(self._js, self.marker):
            raise _locked(self._stream)

    async def __aexit__(self, *exc_info: object) -> None:
        await self._js.connection.unsubscribe(self._subscription)

    async def _answer(self, message: t.Any) -> None:
        if message.data != self._id:
            with contextlib.suppress(NatsError):
                await self._js.connection.publish(message.reply)

    async def others(self, timeout: float = 1.0) -> bool:
        """Whether another run has the lock too, because both began at the same moment. Waits `timeout` if none has."""
        return bool(await _ask(self._js, self.marker, self._id, timeout=timeout))


class Turn:
    """A run's `slot` for a transfer. Where concurrent restores can crash a server, other runs wait for it too.

    The crash is a race on the streams of one account, so runs of other accounts need not wait.
    """

    def __init__(self, js: JetStream, slot: t.AsyncContextManager[t.Any], timeout: float) -> None:
        self._js, self._slot, self._timeout = js, slot, timeout
        self._held = contextlib.AsyncExitStack()

    async def __aenter__(self) -> None:
        js = self._js
        async with contextlib.AsyncExitStack() as held:
            await held.enter_async_context(self._slot)
            if js.line.parallel_restores(js.has_peers) == 1:
                await self._wait(held)
            self._held = held.pop_all()

    async def __aexit__(self, *exc_info: object) -> None:
        await self._held.aclose()

    async def _wait(self, held: contextlib.AsyncExitStack) -> None:
        js, deadline = self._js, Deadline(self._timeout)
        # No stream has a space in its name. Requests cross leafnodes, so the name also has the domain.
        lock = RestoreLock(js, f"any in {js.own_domain}")
        while True:
            try:
                if await js.connection.subscriptions.has_spare(2):
                    await held.enter_async_context(lock)
                else:
                    await lock.require_free()
                return
            except LockedError:
                if not deadline.left:
                    raise LockedError(
                        f"Another run has been restoring streams for over {self._timeout:g} s, and concurrent restores "
                        "can crash this server. Wait for it to finish, then run again."
                    ) from None
            with meter.waiting("Waiting for another run's restore"):
                # Runs that wait must not all ask at the same moment.
                await deadline.pause(random.uniform(0.05, 0.5))  # noqa: S311


def seconds_until_dropped(js: JetStream) -> float:
    """Seconds until the server drops an aborted restore."""
    return _CLUSTER_PATIENCE if js.clustered else _SERVER_PATIENCE


async def require_other_run_ended(js: JetStream, info: StreamInfo, *, wait: bool) -> None:
    """Make sure that the run that marked the stream has ended. With `wait`, wait until the server has dropped it.

    Raises LockedError if that run is still alive.
    """
    alive = await _ask(js, marker_of(info))
    if alive is not False or wait:
        if not alive:
            await asyncio.sleep(seconds_until_dropped(js))
        now = await js.find_stream(info.name) if alive is None else None
        # If data has arrived meanwhile, the restore is still running.
        if alive or (now is not None and marker_of(now) == marker_of(info) and now.last_seq > info.last_seq):
            raise _locked(info.name)
