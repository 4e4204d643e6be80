# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The phases of a restore that change the server. `run.py` calls them in their order."""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import time

from .._base.notes import Note
from .._base.progress import meter
from .._nats.api import JetStream
from .._nats.errors import ApiError, ConnectionLostError, MisdirectedError, RequestTimeoutError
from .._nats.model import Json, StreamInfo, StreamState, replicas_of
from .._nats.shapes import STREAM, read_answer
from .._nats.unfinished import HOLD
from .._repository.checks import compare
from .._repository.local.safety import REPLACED
from .._repository.manifest import source_key
from .._repository.results import RestoreResult
from .._snapshot.rewrite.small_blocks import Read, with_small_blocks
from .._snapshot.rewrite.v1_config import with_config
from .delivery import Delivery
from .errors import OccupiedError
from .finalize import drop_evicted, finish_stream, notes_on_loss
from .job import RestoreJob
from .live.delete import clear_hidden_stream, delete_leftover, remove_failed_restore
from .live.marker import RestoreLock, marker_of
from .merge.log import note_partial_restore
from .model import Action, Choice, Phase, Plan
from .origins.ahead import notes_on_lead
from .origins.empty_mirrors import align_empty_mirrors, watch_empty_mirrors
from .origins.followers import (
    Fate,
    Follower,
    fates,
    followers_of,
    wait_until_deletable,
)
from .origins.positions import remove_placeholders
from .origins.sources import copying_from, same_but_starts
from .origins.starts import continue_after_restore, note_on_start, skip_copied
from .origins.usage import Additions
from .origins.wait import Settled, reaches_origins, wait_for_streams
from .preflight.requests import capacity_for, plan_rollback, tried_out, try_rollback
from .preflight.trial import trials_for, try_with_probe
from .preflight.unloaded import probe_for_files
from .send import Sender, fitted
from .shortcut import conversion_for
from .verify.restored import verify_restored

#: Bytes of a snapshot that is read without a thread, and of a chunk after the server was too slow for larger ones.
SMALL = 16 * 1024
# Seconds for a new mirror to reach its origin.
_ORIGIN = 10.0


@dataclasses.dataclass(frozen=True)
class Attempt:
    """The stream's lock, and where to keep what is released with this attempt (`held`) or with the run (`files`)."""

    lock: RestoreLock
    held: contextlib.AsyncExitStack
    files: contextlib.AsyncExitStack


class Execution:
    """One attempt at a plan.

    `choice`, `upload` and `home` start as planned. After a refusal, `retry.py` can change them for another `send`.
    """

    _delivery: Delivery
    #: The restored stream when its data had arrived, and as it was seen last.
    _arrived: StreamInfo
    _info: StreamInfo

    def __init__(self, js: JetStream, job: RestoreJob, plan: Plan, attempt: Attempt) -> None:
        self._js, self._job, self._lock, self._held = js, job, attempt.lock, attempt.held
        self.plan, self.phase = plan, Phase.PREPARE
        self.choice, self.upload, self.home = plan.choice, job.options.upload, job.home
        #: The server may have begun the restore.
        self.announced = False
        #: The server has aborted a transfer, because one chunk took it too long.
        self.was_dropped = False
        #: It has given one up, because a client was creating a consumer.
        self.is_contended = False
        #: How many messages the verification has found expired.
        self.expired = 0
        #: The latest transfer is converted to V1 on its way. Only the first one can be: see `shortcut.py`.
        self.converts = False
        self._paused = False
        self._old = job.replaced.present()
        self._slot = contextlib.AsyncExitStack()
        self._held.push_async_exit(self._slot)
        self._followers: list[Follower] = []
        self._mirrors: dict[str, int] = {}
        self._result = plan.result
        self._warnings: list[Note] = []

    async def prepare(self) -> None:
        """Do everything that applications do not notice, such as most of the safety backup."""
        js, job, plan = self._js, self._job, self.plan
        # The reservation of a killed run or of a site fence stays until the stream is back.
        if plan.name in job.target.reserved:
            job.replaced.reservation.adopt()
        if job.target.is_fenced(plan.name):
            await job.replaced.reservation.yield_to_trials(js)
        chained = plan.config.get("sources") and plan.name in job.target.sourced
        later = copying_from(plan.name, job.target.coming) - job.target.changed if chained else set()
        self._delivery = Delivery(js, plan.backup, plan.config, self._held.enter_context(contextlib.ExitStack()), later)
        if not plan.sends:
            await self._take_up_restored()
            return
        await self._delivery.prepare(await self._fates(), job.options.temp_path, sources=job.options.places_sources)
        if plan.existing is not None:
            await wait_until_deletable(js, plan.existing.config, job.target.changed)
            if not plan.leftover:
                await self._old.back_up(js, plan.existing, plan.existing_consumers)
        await self._slot.enter_async_context(job.slot)
        if plan.existing is None:
            await probe_for_files(js, job, plan.config, self._lock.marker)
        if not plan.leftover and self._old.first is None:
            await self._try_out()

    async def delete(self) -> None:
        """Delete the old stream. A leftover has no publishers, so only its subjects are reserved."""
        js, old, config, may_reserve = self._js, self._old, self.plan.config, self._job.target.may_reserve
        self.phase = Phase.DELETE
        if self.plan.leftover and self.plan.existing is not None:
            if old.active and may_reserve:
                await old.reservation.make(js, config, config, needs_leader=False)
            await delete_leftover(js, self.plan.existing)
        else:
            await old.delete(js, config, self._before_deletion, may_reserve=may_reserve)
        proven = [one.requests.peak for one in (self.choice, self.plan.rollback) if one is not None and one.proven]
        self._job.replaced.note_space(capacity_for(js, self._job, self.plan.existing).held(config), *proven)

    async def _before_deletion(self, fenced: StreamInfo) -> Choice | None:
        """The planned rollback, which is checked again if the stream has grown since."""
        old = self.plan.existing
        if self.plan.rollback is None or old is None or fenced.bytes <= old.bytes:
            return self.plan.rollback
        grown = dataclasses.replace(old, state=fenced.state)
        return await plan_rollback(self._js, self._job, grown, self.plan.existing_consumers)

    async def send(self) -> None:
        """Send the snapshot. After a refusal by the server, it can be called again."""
        js, name, delivery = self._js, self.plan.name, self._delivery
        is_first, self.converts = self.phase is not Phase.SEND, False
        if is_first:
            self._followers = await self._find_followers()
            self._warnings += await skip_copied(js, name, self._followers, self.plan)
            await delivery.move_own_consumers()
            self.phase = Phase.SEND
        requests = self.choice.requests
        if requests.pause and not self._paused:
            self._paused = True
            with meter.waiting(f"Waiting for the cluster to release the storage reserved for {name}"):
                await asyncio.sleep(requests.pause)
        config = delivery.request(self._with_starts(requests.restore))
        # Before the request: after it, the server waits only 5 s for data.
        read: Read = (await delivery.data(config)).read
        small_blocks = self.plan.backup.format == "V2" and 0 < self.upload.chunk_size <= SMALL
        async with fitted(js, self.plan.backup.size, self.upload) as (upload, arrived):
            faster = await conversion_for(js, self._job, self.plan, config, delivery) if is_first else None
            js.transfers.append(name)
            subject, sent = await self._announce(config)
            if faster is not None:
                read, self.converts = faster(sent), True
            elif small_blocks:
                read = with_small_blocks(read, upload.chunk_size, messages=self.was_dropped)
            elif self.is_contended and self.plan.backup.format == "V1":
                read = with_config(read, sent)
            sender = Sender(js, name, subject, upload)
            answer = await sender.send(read, arrived, small=self.plan.backup.size <= SMALL)
        js.restored[name] = time.monotonic()
        self._arrived = StreamInfo.parse(read_answer(answer, f"restore of {name}", "the final restore request", STREAM))
        self.phase = Phase.FINALIZE
        await self._slot.aclose()

    async def finalize(self) -> None:
        """Give the stream its consumers and its final configuration. From then on, applications can use it."""
        js, job, plan, delivery = self._js, self._job, self.plan, self._delivery
        self.phase = Phase.FINALIZE
        await job.replaced.note_arrival(js, self._arrived)
        self._warnings += await note_partial_restore(job, self._arrived) if self._is_marked else []
        self._mirrors = await align_empty_mirrors(js, self._arrived, job.target) if self._is_marked else {}
        await delivery.drop_finished_jobs(self._arrived)
        final = await self._settle_sources()
        self._arrived = await drop_evicted(js, plan.backup, self._arrived) if self._is_marked else self._arrived
        await job.replaced.reservation.end(js)
        wanted = final if self._is_marked else None
        finished = await finish_stream(
            js, delivery.backup, self._arrived, plan.config, wanted, job.options.settle_timeout
        )
        job.replaced.note_opening()
        opened_ns = time.time_ns() if self._is_marked else 0
        await delivery.resume_consumers(self._arrived)
        self._info = finished.info
        self._warnings += [*self._notes_on_identity(), *delivery.notes, *finished.warnings]
        self._result = dataclasses.replace(
            self._result,
            consumers_created=tuple(sorted({*delivery.added, *finished.created})),
            relaxed=(*self._result.relaxed, *finished.relaxed),
            available_ns=opened_ns,
        )

    async def verify(self) -> RestoreResult:
        """Compare the stream with its backup, and wait for its replicas and origins. Returns the result."""
        js, job, plan, info = self._js, self._job, self.plan, self._info
        backup, replaced, notes = plan.backup, job.replaced, self._warnings
        self.phase = Phase.VERIFY
        if self._is_marked:
            info, found, self.expired = await verify_restored(js, backup, info, self._arrived)
            notes += found
        await replaced.note_end(js, REPLACED)
        notes += replaced.notes
        notes += job.home.notes_after(info) if plan.sends else []
        before = plan.existing.state if plan.existing and plan.action is Action.REPLACE else StreamState()
        notes += await continue_after_restore(js, info, backup.up_to, before, self._followers)
        notes += await watch_empty_mirrors(js, info.name, self._mirrors, job.options.settle_timeout)
        notes += notes_on_lead(js, info, backup.up_to, job.target.gone_back)
        notes += notes_on_loss(js, backup, plan.config)
        settled = Settled()
        if job.options.origins:
            additions = Additions(job.target.account, job.target.streams, {info.name: backup.state})
            settled = (await wait_for_streams(js, [info], job.options.settle_timeout, additions))[info.name]
        return dataclasses.replace(
            self._result,
            status=plan.status,
            state=info.state,
            consumers=info.state.consumer_count,
            after=info.config,
            safety_backup=replaced.summary(),
            would_lose=replaced.lost or self._result.would_lose,
            warnings=(*self._result.warnings, *notes, *settled.warnings),
            replicated_ns=settled.replicated_ns,
        )

    async def undo_phase(self, failure: BaseException) -> None:
        """Undo the phase that has failed. A deleted stream stays deleted: see `rollback.py`."""
        # Without a connection, the server still waits for data. The next attempt removes the rest.
        if self.phase is Phase.SEND and self.announced and not isinstance(failure, ConnectionLostError):
            unreceived = isinstance(failure, MisdirectedError)
            await asyncio.shield(remove_failed_restore(self._js, self.plan.name, self._lock, unreceived=unreceived))

    @property
    def _is_marked(self) -> bool:
        """Whether the stream is one of a restore, and does not only lack consumers."""
        return self.plan.sends or bool(marker_of(self.plan.existing))

    async def _try_out(self) -> None:
        """Let the server show with empty trial streams what no request could ask."""
        plan = self.plan
        self.choice = await tried_out(self._js, self._job, plan)
        if plan.deletes:
            async with trials_for(self._js, plan.name):
                await try_rollback(self._js, plan)
                await try_with_probe(self._js, plan.backup.consumers, plan.config, plan.existing)

    async def _take_up_restored(self) -> None:
        """An earlier run has restored the data: only the rest is left to do."""
        self._arrived = await self._js.stream_info(self.plan.name)
        # The same decisions as in that run tell which starts of its sources were temporary.
        started = self._is_marked and same_but_starts(self.plan.config, self._arrived.config) != self.plan.config
        if self.plan.absent or started:
            await self._delivery.prepare({}, self._job.options.temp_path, sources=started, sends=False)
        self._followers = await self._find_followers() if self._is_marked else []

    async def _find_followers(self) -> list[Follower]:
        found = await followers_of(self._js, self.plan.name, self._job.target)
        return list(map(self._job.follower, found)) if self._job.follower else found

    async def _fates(self) -> dict[str, Fate]:
        """Which of the consumers of mirrors and sourcing streams still have their streams."""
        plan, backup, target = self.plan, self.plan.backup, self._job.target
        records = [record for record in backup.consumers if record.config.get("sourcing")]
        if not records:
            return {}
        if not self._js.line.resets_consumers:
            return {record.name: Fate(False) for record in records}
        configs = [*(info.config for info in target.streams.items), *target.coming]
        account = backup.manifest.account if backup.manifest else ""
        found = await fates(self._js, plan.name, records, account, configs, await self._find_followers())
        # Where nobody can see such a stream, it lives if it is copying, or did so a moment ago.
        comes_back = not self._job.options.preflight or self._job.replaced.path == backup.path
        bound = {consumer.name for consumer in plan.existing_consumers if consumer.push_bound}
        return {
            name: dataclasses.replace(fate, lives=True)
            if name in bound or (comes_back and fate.lives is None)
            else fate
            for name, fate in found.items()
        }

    def _with_starts(self, config: Json) -> Json:
        """The configuration with the positions at which its sources go on."""
        return {**config, "sources": self._delivery.config["sources"]} if self._delivery.starts else config

    async def _settle_sources(self) -> Json:
        """Take away what the server needed only to start the sources. Returns the final configuration."""
        js, info, config, timeout = self._js, self._arrived, self.plan.config, self._job.options.settle_timeout
        info = self._arrived = await remove_placeholders(js, info, replicas_of(config), timeout)
        if info.config.get("mirror") and replicas_of(info.config) < replicas_of(config):
            # It gets its replicas only after it has skipped to its origin.
            await wait_for_streams(js, [await js.stream_info(info.name)], min(timeout, _ORIGIN))
        started = same_but_starts(config, info.config)
        if started == config or not self._is_marked:
            return started
        pairs = list(zip(config["sources"], started["sources"]))
        temporary = {source_key(own) for own, now in pairs if own != now} & self._delivery.temporary
        if temporary and not await reaches_origins(js, info, timeout):
            temporary = set()
        self._warnings += [
            note_on_start(info.name, "", now["name"], now["opt_start_seq"])
            for own, now in pairs
            if own != now and source_key(own) not in temporary
        ]
        return {**config, "sources": [own if source_key(own) in temporary else now for own, now in pairs]}

    def _notes_on_identity(self) -> list[Note]:
        text = (
            f"stream {self.plan.name}: its replicas have different creation times until their servers restart. "
            "Until then, sourcing streams duplicate new messages at every leader change. Restart the servers one "
            "at a time."
        )
        return (
            [Note("restart_needed", text, cause="creation_times_differ", stream=self.plan.name)]
            if self.plan.sends and self.choice.requests.identity_splits
            else []
        )

    async def _announce(self, config: Json) -> tuple[str, Json]:
        """Ask the server to restore the stream. Returns the subject for the data, and the requested configuration."""
        js, job, name = self._js, self._job, self.plan.name
        metadata = {**(config.get("metadata") or {}), compare.MARKER: self._lock.marker}
        if config.get("subjects") and config["subjects"] != HOLD.subjects(name):
            await job.replaced.reservation.end(js)  # it would be in the way of this restore too
        timeout = max(0.0 if js.servers.degraded else 30.0, js.connection.options.request_timeout)
        try:
            async with self.home.directed(js, {**config, "metadata": metadata}) as (api, sent):
                request, self.announced = {"config": sent, "state": self.plan.backup.state}, True
                return await api.restore(name, request, timeout=timeout), sent
        except MisdirectedError:
            raise
        except RequestTimeoutError as exc:
            await js.servers.find_crashed()
            # A server with an orphaned replica ignores the meta log. Two servers have no quorum unless both follow it.
            no_orphan = self.plan.existing is not None or job.options.strays is not None or len(js.servers.live) == 2
            if js.servers.degraded and no_orphan:
                text = "the cluster assigned the restore to a server that is down"
                raise MisdirectedError(
                    f"restore of {name}: {text}", err_code=None, code=None, description=text
                ) from exc
            if not js.clustered or no_orphan:
                raise
            # Cleaning up would delete a copy that a server keeps under this name.
            self.announced = False
            raise RequestTimeoutError(
                f"{exc.message} A server may be down, or have an orphaned replica of this stream. To avoid losing "
                "that replica, run again with system account credentials in the system option."
            ) from exc
        except ApiError as exc:
            self.announced = False
            if exc.error != "stream_exists":
                raise
            await clear_hidden_stream(js, sent, self._lock, replace=job.options.on_conflict == "replace")
            raise OccupiedError(exc.message) from exc
