# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Decides after an error whether a restore goes on, and in which phase. Each kind of error has its own budget."""

from __future__ import annotations

import asyncio
import dataclasses

from .._base.progress import meter
from .._base.waiting import Deadline
from .._nats.account_limits import reserved_by
from .._nats.api import JetStream
from .._nats.errors import ApiError, ConnectionLostError, MisdirectedError, NatsError
from .._nats.model import replicas_of
from .._nats.release_lines import WITHOUT_V2, ServerText
from .._nats.servers import UNTIL_OFFLINE
from .._nats.space import NO_PEERS, STALE_STATS, is_stale, lacks_ha_assets, lacks_space
from .._repository.errors import ConflictError, RestoreError
from .errors import AbortedError, ChunksLostError, OccupiedError, UnconvertedError
from .execute import SMALL, Execution
from .home import Home
from .job import RestoreJob
from .live.marker import marker_of, seconds_until_dropped
from .model import Choice, Phase
from .preflight.checks import check_replicas
from .preflight.relax import relax_after
from .preflight.requests import can_rewrite, is_returning
from .preflight.server_space import is_single
from .preflight.sizing import resized

# Attempts after lost connections, against others who change the stream, and at one transfer.
_CONNECTIONS, _RACES, _SENDS = 3, 4, 4
# Seconds to go on against an application that creates the stream again whenever this run has deleted it.
_INSIST = 30.0
# Seconds that the files of a deleted stream may need. The second pause is twice as long.
_PAUSE = 2.0
# Seconds to wait for a cluster to place a stream whose old one this run has deleted. Early versions of 2.10 report
# their free space every 30 s.
_PLACING = 45.0
# Unacknowledged chunks for a server that was too slow. Pings queue behind them, so more would lose the connection.
_IN_FLIGHT = 16
# The server has met the files of a consumer that a client was just creating. See `v1_config.py`.
_HALF_CREATED = (ServerText.NO_META_INF, ServerText.NO_META_SUM, ServerText.PARTIAL_JSON)


class Retries:
    """The budgets of one restore. `began`: the status of an attempt that may have created the stream unnoticed."""

    def __init__(self) -> None:
        self.began = ""
        self._losses = self._races = self._sends = 0
        #: The next plan writes the snapshot again, as V1.
        self.as_v1 = False
        self._insist: Deadline | None = None
        self._until_offline: Deadline | None = None
        self._placing: Deadline | None = None
        self._waited = False
        self._last_chance = True

    async def after(self, exc: NatsError, js: JetStream, job: RestoreJob, execution: Execution | None) -> Phase:
        """The phase to go on with, SEND or RECOVER, once the server is ready for it. Otherwise raises."""
        converted = execution is not None and execution.converts and execution.phase is Phase.SEND
        if converted and isinstance(exc, (ApiError, UnconvertedError)):
            return Phase.SEND  # in the planned format, which the remedies below are for
        if isinstance(exc, (AbortedError, ChunksLostError)) and self._sends < _SENDS - 1:
            self._sends += 1
            js.connection.flow.shrink()
            await asyncio.sleep(seconds_until_dropped(js))
            await js.servers.find_crashed()
            return Phase.SEND
        try:
            if not (isinstance(exc, ApiError) and execution is not None and execution.phase is Phase.SEND):
                await self._start_over(exc, js, job)
            elif await self._after_refusal(exc, js, job, execution) is Phase.SEND:
                return Phase.SEND
        except ConnectionLostError as lost:
            if lost is exc:
                raise
            await self._start_over(lost, js, job)
        except NatsError:
            if isinstance(exc, ApiError) and execution and await _place_otherwise(exc, js, job, execution):
                return Phase.SEND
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
                f"Cannot restore stream {job.name}: another client keeps recreating or deleting it. Stop that "
                "application or controller, then run again."
            ) from exc

    async def _after_refusal(self, exc: ApiError, js: JetStream, job: RestoreJob, execution: Execution) -> Phase:
        """Adapt a transfer that the server has refused, or prepare another plan. Raises without a remedy."""
        # A single server holds the name only once data has come.
        found = await js.find_stream(job.name) if job.replaced.gone else None
        if found is not None and not marker_of(found):
            await self._start_over(OccupiedError(exc.message), js, job)
            return Phase.RECOVER
        if ServerText.NOT_A_TAR in exc.description and execution.plan.backup.format == "V2" and js.line.writes_v2:
            js.servers.note_version(WITHOUT_V2)
            return Phase.RECOVER
        if lacks_space(exc) or is_stale(exc) or exc.error == "maximum_streams_limit":
            return await self._find_space(exc, js, job, execution)
        if isinstance(exc, MisdirectedError) and js.servers.degraded:
            self._until_offline = self._until_offline or Deadline(UNTIL_OFFLINE)
            if not self._until_offline.left:
                raise _server_down(job.name) from exc
            return Phase.SEND
        if not await self._may_pass(exc, js, execution):
            relaxed = relax_after(exc, execution.choice.requests)
            if relaxed is None and exc.error == "stream_exists":
                self.began = execution.plan.status if execution.announced else self.began
                await self._start_over(OccupiedError(exc.message), js, job)
                return Phase.RECOVER
            if relaxed is None:
                raise exc
            execution.choice = dataclasses.replace(execution.choice, requests=relaxed)
        self._sends += 1
        if self._sends >= _SENDS:
            raise RestoreError(
                f"Cannot restore stream {job.name}: the server rejected every restore attempt. Check the server log."
            ) from exc
        return Phase.SEND

    async def _find_space(self, exc: ApiError, js: JetStream, job: RestoreJob, execution: Execution) -> Phase:
        """A server has less space than the plan could see, or has not yet noticed that the old stream is gone."""
        deleted, choice, plan = job.replaced.gone or job.rolls_back, execution.choice, execution.plan
        waiting = meter.waiting(f"Waiting for the cluster to release the storage reserved for {job.name}")
        unplaced, now = is_stale(exc), choice.requests
        if job.replaced.reservation.made and (
            job.replaced.reservation.reserves or not unplaced or lacks_ha_assets(exc)
        ):
            await job.replaced.reservation.end(js)
            return Phase.SEND
        if unplaced:
            # A smaller max_bytes passes the placement. That helps only if the servers can reserve the final one.
            ends_well = reserved_by(plan.config) <= job.replaced.proven_space
            smaller = [
                way for way in choice.fallbacks if ends_well and reserved_by(way.restore) < reserved_by(now.restore)
            ]
            self._placing = self._placing or Deadline(_PLACING if deleted and not smaller else STALE_STATS)
            with waiting:
                if await self._placing.pause(1.0):
                    return Phase.SEND
        else:
            smaller = [way for way in choice.fallbacks if way.peak < now.peak]
        if smaller:
            execution.choice = Choice(resized(now, smaller[0]), tuple(smaller[1:]))
            return Phase.SEND
        if unplaced:
            raise exc
        if deleted and not (self._waited or is_single(js)):
            self._waited = True
            with waiting:
                await asyncio.sleep(STALE_STATS)
            return Phase.SEND
        # A server lets its data exceed its limit by a little, and checks that limit only for V2. In V1 of ours, deleted
        # messages take no space.
        ours = plan.backup.derived and plan.backup.format == "V1"
        if can_rewrite(job, plan) and is_returning(job, plan) and not (ours or self.as_v1):
            self.as_v1 = True
            return Phase.RECOVER
        raise exc

    async def _may_pass(self, exc: ApiError, js: JetStream, execution: Execution) -> bool:
        """Whether the same request is worth another try. Returns when the server is ready for it."""
        if ServerText.CLOSED_PIPE in exc.description:
            # Another restore of the stream, perhaps an aborted one. Or a chunk with thousands of consumers or synced
            # messages, which kept the server busy for more than 5 s.
            if self._sends:
                raise _dropped(execution.plan.name, exc) from exc
            small = min(execution.upload.chunk_size or SMALL, SMALL)
            in_flight = min(execution.upload.in_flight or _IN_FLIGHT, _IN_FLIGHT)
            execution.upload = dataclasses.replace(execution.upload, chunk_size=small, in_flight=in_flight)
            execution.was_dropped = True
            await asyncio.sleep(seconds_until_dropped(js))
            return True
        if any(text in exc.description for text in _HALF_CREATED):
            if self._sends == _SENDS - 1:
                raise _contended(execution.plan.name, exc) from exc
            execution.is_contended = True
            return True
        if ServerText.OTHER_STORE in exc.description and self._sends < _SENDS - 1:
            # The server answers before it has deleted the files of the old stream.
            await asyncio.sleep(_PAUSE * (self._sends + 1))
            return True
        return isinstance(exc, MisdirectedError) and self._sends < _SENDS // 2


async def _place_otherwise(exc: ApiError, js: JetStream, job: RestoreJob, execution: Execution) -> bool:
    """Adapt a transfer for which the cluster has found no servers. Returns whether there is another way."""
    if exc.err_code != NO_PEERS or execution.phase is not Phase.SEND:
        return False
    if execution.home.target:
        execution.home = Home()  # another cluster is better than none
        return True
    requests = execution.choice.requests
    if not (job.replaced.gone or job.rolls_back):
        if not is_stale(exc):
            await check_replicas(requests.restore, js)
        return False
    if lacks_space(exc) or not requests.may_scale or replicas_of(requests.restore) == 1:
        return False
    # One replica is better than no stream. The last update reports those that it cannot add.
    alone = dataclasses.replace(requests, restore={**requests.restore, "num_replicas": 1})
    execution.choice = dataclasses.replace(execution.choice, requests=alone)
    return True


def _server_down(stream: str) -> RestoreError:
    return RestoreError(
        f"Cannot restore stream {stream}: the cluster keeps assigning it to a server that is down. Start that server, "
        "or remove it with the node_loss runbook.",
        error="timeout",
    )


def _contended(stream: str, exc: ApiError) -> RestoreError:
    return RestoreError(
        f"Cannot restore stream {stream}: clients keep creating consumers while the server loads it "
        f"({exc.description}). Stop these clients, then run again.",
        error=exc.error,
        err_code=exc.err_code,
    )


def _dropped(stream: str, exc: ApiError) -> RestoreError:
    return RestoreError(
        f"Cannot restore stream {stream}: the server aborted the restore before all data was sent "
        f"({exc.description}). If another host or tool is restoring the stream, wait for it to finish, then run "
        "again. Otherwise, the server is too slow for the stream's consumers, or for syncing each message: set "
        f"chunk_size to 1024 and in_flight to {_IN_FLIGHT}.",
        error="restore_dropped",
        err_code=exc.err_code,
    )
