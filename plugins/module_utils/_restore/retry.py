# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Decides after an error whether a restore goes on, and in which phase. Each kind of error has its own budget."""

from __future__ import annotations

import asyncio
import dataclasses

from .._base.waiting import Deadline
from .._nats.api import JetStream
from .._nats.errors import ApiError, ConnectionLostError, MisdirectedError, NatsError
from .._nats.release_lines import ServerText
from .._repository.errors import ConflictError, RestoreError
from .errors import OccupiedError
from .execute import SMALL, Execution
from .job import RestoreJob
from .live.marker import marker_of, seconds_until_dropped
from .model import Phase
from .preflight.relax import relax_after

# Attempts after lost connections, against others who change the stream, and at one transfer.
_CONNECTIONS, _RACES, _SENDS = 3, 4, 4
# Seconds to go on against an application that creates the stream again whenever this run has deleted it.
_INSIST = 30.0
# Seconds that the files of a deleted stream may need. The second pause is twice as long.
_PAUSE = 2.0
_NO_ROOM = ("insufficient_resources", "maximum_streams_limit")


class Retries:
    """The budgets of one restore. `began`: the status of an attempt that may have created the stream unnoticed."""

    def __init__(self) -> None:
        self.began = ""
        self._losses = self._races = self._sends = 0
        self._insist: Deadline | None = None
        self._last_chance = True

    async def after(self, exc: NatsError, js: JetStream, job: RestoreJob, execution: Execution | None) -> Phase:
        """The phase to go on with, SEND or RECOVER, once the server is ready for it. Otherwise raises."""
        try:
            if isinstance(exc, ApiError) and execution is not None and execution.phase is Phase.SEND:
                if await self._sends_again(exc, js, job, execution):
                    return Phase.SEND
                exc = OccupiedError(exc.message)
            await self._start_over(exc, js, job)
        except ConnectionLostError as lost:
            if lost is exc:
                raise
            await self._start_over(lost, js, job)
        except NatsError:
            if not (job.rolls_back and self._last_chance):
                raise
            self._last_chance = False
            await asyncio.sleep(_PAUSE)
        self._sends = 0
        return Phase.RECOVER

    async def _start_over(self, exc: NatsError, js: JetStream, job: RestoreJob) -> None:
        if isinstance(exc, ConnectionLostError):
            self._losses += 1
            if self._losses >= _CONNECTIONS:
                raise exc
            await js.connection.reopen_after(exc)
            return
        # A stream that is not found: the server removed the leftover of an interrupted run meanwhile.
        if not (isinstance(exc, OccupiedError) or (isinstance(exc, ApiError) and exc.error == "stream_not_found")):
            raise exc
        self._races += 1
        if self._insist is None and job.replaced.gone:
            self._insist = Deadline(_INSIST)
        if self._races >= _RACES and not (self._insist and self._insist.left):
            raise ConflictError(
                f"stream {job.name}: somebody else creates it whenever it is missing, or deletes it. Stop that"
                " application or controller, then run again."
            ) from exc

    async def _sends_again(self, exc: ApiError, js: JetStream, job: RestoreJob, execution: Execution) -> bool:
        """Adapt a transfer that the server refused. Returns false if the name is taken; raises without a remedy."""
        # A single server holds the name only once data has come.
        found = await js.find_stream(job.name) if job.replaced.gone else None
        if found is not None and not marker_of(found):
            return False
        if not await self._may_pass(exc, js, job, execution):
            relaxed = relax_after(exc, execution.requests)
            if relaxed is None and exc.error == "stream_exists":
                self.began = execution.plan.status if execution.announced else self.began
                return False
            if relaxed is None:
                raise exc
            execution.requests = relaxed
        self._sends += 1
        if self._sends >= _SENDS:
            raise RestoreError(f"stream {job.name}: the server refused every way to restore it.") from exc
        return True

    async def _may_pass(self, exc: ApiError, js: JetStream, job: RestoreJob, execution: Execution) -> bool:
        """Whether the same request is worth another try. Returns when the server is ready for it."""
        if ServerText.CLOSED_PIPE in exc.description:
            # Another restore of the stream, perhaps an aborted one. Or a chunk with thousands of consumers, which kept
            # the server busy for more than 5 s.
            if self._sends:
                raise _dropped(job.name, exc) from exc
            small = min(execution.upload.chunk_size or SMALL, SMALL)
            execution.upload = dataclasses.replace(execution.upload, chunk_size=small)
            await asyncio.sleep(seconds_until_dropped(js))
            return True
        if ServerText.OTHER_STORE in exc.description and self._sends < _SENDS - 1:
            # The server answers before it has deleted the files of the old stream.
            await asyncio.sleep(_PAUSE * (self._sends + 1))
            return True
        if exc.error in _NO_ROOM and job.replaced.reservation.made:
            await job.replaced.reservation.end(js)
            return True
        return isinstance(exc, MisdirectedError) and self._sends < _SENDS // 2


def _dropped(stream: str, exc: ApiError) -> RestoreError:
    return RestoreError(
        f"stream {stream}: the server ended the restore before all data was sent ({exc.description}). Perhaps somebody"
        " else restores the stream from another host or with another tool: wait until that ends, then run again. Or"
        " the stream has too many consumers for the server: set chunk_size to 1024.",
        error="restore_dropped",
        err_code=exc.err_code,
    )
