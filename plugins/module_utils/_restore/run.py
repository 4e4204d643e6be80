# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The phases of a restore in their order, and its only retry loop."""

from __future__ import annotations

import contextlib
import dataclasses
import time
import typing as t

from .._base.changes import tracker
from .._nats.api import JetStream
from .._nats.errors import ApiError, NatsError
from .._nats.model import replicas_of
from .._nats.stream_shapes import wrong_in_config
from .._repository.errors import ConflictError, RestoreError, VerificationError
from .._repository.expiry import Expiry
from .._repository.local.open_data import require_digest
from .._repository.local.safety import KEPT, REPLACED
from .._repository.results import RestoreResult
from .._snapshot.errors import FormatError
from .errors import OccupiedError
from .execute import Attempt, Execution
from .expiry import expiry_of, with_expired_consumers
from .home import Home, find_home
from .job import RestoreJob
from .live.marker import RestoreLock, marker_of
from .model import Phase, Plan, with_options
from .outcome import check_warnings
from .plan import Parts, look_at_target, plan_restore
from .preflight.strays import clear_strays
from .preflight.sync_always import is_slow_as_v2
from .resume import notes_on_reopening, recover
from .retry import Retries

if t.TYPE_CHECKING:
    from .merge.execute import MergeExecution
    from .merge.plan import MergePlan


class Run:
    """One restore over all its attempts. `replaced`: the stream that a failure has to put back."""

    _merge_plan: MergePlan

    def __init__(self, js: JetStream, job: RestoreJob) -> None:
        self._js, self._job, self.replaced = js, job, job.replaced
        self._retries = Retries()
        self._attempts, self._losses = 0, js.connection.losses
        # Temporary snapshots last for all attempts, and the lock and the slot for one.
        self._parts, self._held = Parts(contextlib.AsyncExitStack()), contextlib.AsyncExitStack()
        self._lock: RestoreLock | None = None
        self._execution: Execution | None = None
        self._merges = False
        self._reopening = notes_on_reopening(job)
        self._merge: MergeExecution | None = None
        self._expiry: Expiry | None = None
        # The timers of the restored consumers start no earlier.
        self._sent_at = time.time_ns()

    async def restore(self) -> RestoreResult:
        """Go through the phases. After a failure, nothing half done is left, but a deleted stream is not put back."""
        phase = Phase.RECOVER
        async with self._parts.files, self._held:
            while True:
                try:
                    if phase is Phase.RECOVER:
                        if predicted := await self._recover():
                            return predicted
                        plan = await self._plan()
                        if plan.sends and not self._job.check and await is_slow_as_v2(self._js, self._job, plan):
                            plan = await self._plan_as_v1()
                        await self._predict_expiry(plan)
                        if self._job.check or not plan.changes:
                            return await self._concluded(plan.result)
                        execution = await self._begin(plan)
                        await execution.prepare()
                        if plan.deletes:
                            await execution.delete()
                    if plan.sends:
                        self._sent_at = time.time_ns()
                        await execution.send()
                    tracker.record()
                    await execution.finalize()
                    return await self._concluded(await execution.verify())
                except BaseException as exc:
                    if self._reopening and self._job.check and isinstance(exc, ConflictError):
                        # A runbook stops at a refused plan, and publishers would stay blocked.
                        return await self._concluded(
                            RestoreResult(self._job.name, "skipped", self._job.backup.address, reason=exc.message)
                        )
                    phase = await self._after(exc)

    async def _recover(self) -> RestoreResult | None:
        """Start an attempt. In check mode, returns the result if stray copies are in the way of a plan."""
        js = self._js
        await self._held.aclose()
        self._lock, self._execution, self._merges = None, None, False
        await js.resume()
        if self._merge is not None and self._merge.sending is not None:
            if self.replaced.deleted_by_this_run(await js.find_stream(self._job.name)):
                self._job = self._merge.sending
            else:
                await self.replaced.note_end(js, KEPT)
                self._merge = None
        job = self._job.rewritten_as("V1") if self._retries.as_v1 else self._job
        cleared = await clear_strays(js, job)
        if cleared and job.check:
            return cleared
        if self._losses != js.connection.losses and not job.may_be_empty:
            self._losses, job = js.connection.losses, dataclasses.replace(job, target=await look_at_target(js))
        again, self._attempts = self._attempts > 0, self._attempts + 1
        job = job.with_live(None) if cleared else job
        self._job = job = await recover(js, job, self.replaced.reservation, self._locked, again=again)
        if (cleared or self._reopening) and not job.check:
            tracker.record()
        await self._place()
        return None

    async def _place(self) -> None:
        """Find the servers that can get the stream. Their versions decide what may be sent."""
        js, job = self._js, self._job
        live = job.replaced.old if job.replaced.gone else job.listed
        like = job.listed.config if job.listed and job.options.on_conflict == "merge" else job.backup.config
        config = with_options(like, job.options)
        if wrong_in_config(config) or not job.backup.valid:
            return  # the plan refuses it
        js.servers.note_replicas(replicas_of(config))
        moves = config.get("placement") and config["placement"] != like.get("placement")
        home = Home() if moves else await find_home(js, config, live, job.backup.manifest)
        self._job, self._js = dataclasses.replace(job, home=home), await js.placed(home.placement(config))

    async def _plan(self) -> Plan:
        job, live = self._job, self._job.listed
        if job.options.on_conflict != "merge" or live is None or marker_of(live):
            return await plan_restore(self._js, job, self._parts)
        from .merge.run import plan_as_merge  # noqa: PLC0415  few restores need it, and it loads slowly

        self._merges = True
        plan, self._merge_plan = await plan_as_merge(self._js, job, live, self._parts.files)
        return plan

    async def _plan_as_v1(self) -> Plan:
        job = self._job
        try:
            self._job = job.rewritten_as("V1")
            return await self._plan()
        except RestoreError:  # V1 needs temporary space, and more of a quota
            self._job = job
            return await self._plan()

    async def _predict_expiry(self, plan: Plan) -> None:
        """Raises CriticalWarningError. A merge that sends its snapshot again keeps its first prediction."""
        job = self._job
        if not job.options.reports_expiry or plan.result.status == "skipped" or (self._merge and self._merge.sending):
            return
        offset = self._js.clock_offset(job.target.streams.items)
        if self._merges:
            found = self._merge_plan.expiry(await expiry_of(job.backup, plan.config, offset))
        else:
            restores = plan.sends or bool(marker_of(plan.existing))
            found = await expiry_of(plan.backup, plan.config, offset)
            consumers = plan.backup.consumers if restores else plan.absent
            found = dataclasses.replace(found, consumers=consumers, routine=not restores)
        active = {one.name for one in plan.existing_consumers if one.num_waiting or one.push_bound}
        idle = tuple(one for one in found.consumers if one.name not in active)
        self._expiry = dataclasses.replace(found, consumers=idle)
        if plan.changes and not self.replaced.gone:
            check_warnings(self._expiry.described_in(plan.result), job.options)

    def _with_expiry(self, result: RestoreResult) -> RestoreResult:
        expiry, execution = self._expiry, self._execution
        if expiry is None:
            return result
        if execution is not None and execution.expired and self._merge is None:
            # The server can take a moment to remove a message that has expired.
            expiry = expiry.with_count(max(execution.expired, 0 if expiry.estimated else expiry.expired))
        return expiry.described_in(result, 0 if self._job.check else self._sent_at + expiry.clock_offset)

    async def _begin(self, plan: Plan) -> Execution:
        js, job, attempt = self._js, self._job, Attempt(await self._locked(), self._held, self._parts.files)
        if not self._merges:
            self._execution = Execution(js, job, plan, attempt)
            return self._execution
        from .merge.execute import ConsumerMerge, MergeExecution  # noqa: PLC0415  as above

        if not plan.sends:
            return ConsumerMerge(js, job, plan, attempt, self._merge_plan)
        self._execution = self._merge = MergeExecution(js, job, plan, attempt, self._merge_plan)
        self.replaced = self._merge.live
        return self._merge

    async def _locked(self) -> RestoreLock:
        if self._lock is None:
            self._lock = await self._held.enter_async_context(RestoreLock(self._js, self._job.name))
        return self._lock

    async def _after(self, failure: BaseException) -> Phase:
        """Undo the phase that has failed. Returns the phase to go on with, or raises."""
        if self._execution is not None:
            await self._execution.undo_phase(failure)
        if isinstance(failure, (ApiError, FormatError)):
            await require_digest(self._job.backup)  # the server or the sender may have met damage before the hash did
        if not isinstance(failure, NatsError):
            raise failure
        if isinstance(failure, VerificationError) and self._expiry is not None:
            notes = await with_expired_consumers(self._js, self._expiry.notes())
            if gone := [one for one in notes if one.kind == "consumer_missing"]:
                raise VerificationError(f"{failure.message} Probable cause: {gone[0]}", warnings=gone) from failure
        if isinstance(failure, ConflictError) and self._job.options.on_conflict == "merge" and not self._merges:
            # An application can have created the stream meanwhile. Then there is something to merge into.
            found = await self._js.find_stream(self._job.name)
            if found is not None and not marker_of(found):
                failure = OccupiedError(failure.message)
        job = dataclasses.replace(self._job, replaced=self.replaced)
        return await self._retries.after(failure, self._js, job, self._execution)

    async def _concluded(self, result: RestoreResult) -> RestoreResult:
        if self._execution is None and self.replaced.gone and not self._job.check:
            await self.replaced.note_end(self._js, REPLACED)  # an earlier run or attempt has done all else
        if self._retries.began and result.status == "finished":
            result = dataclasses.replace(result, status=self._retries.began)
        result = self._merge.concluded(result) if self._merge and self._merge.sending else result
        if self._reopening and not result.changed:
            result = dataclasses.replace(result, status="would_finish" if self._job.check else "finished")
        return self._with_expiry(dataclasses.replace(result, warnings=(*self._reopening, *result.warnings)))
