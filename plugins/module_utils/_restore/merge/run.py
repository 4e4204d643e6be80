# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Runs a merge: plan it, refuse what is impossible, execute it, and go on after the loss of a connection."""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import typing as t

from ..._base.progress import meter
from ..._base.threads import to_its_end
from ..._nats.api import JetStream
from ..._nats.model import StreamInfo
from ..._repository.checks.backup import warnings_of
from ..._repository.errors import ConflictError
from ..._repository.local.chain import chained, lies_between
from ..._repository.local.open_data import lasting_path, open_data
from ..._repository.local.safety import KEPT
from ..._repository.results import RestoreResult
from ..delivery import notes_on_doubts
from ..errors import require_selected
from ..execute import OccupiedError
from ..job import RestoreJob
from ..live.consumers import recreate_consumer, recreated_warning
from ..live.delete import clear_probe
from ..live.fence import give_subjects_back, with_own_subjects
from ..live.marker import RestoreLock, marker_of
from ..model import Plan
from ..plan import preflight
from ..preflight.consumers import with_fitting_replicas
from ..preflight.permissions import require_rights
from ..run import application_notes, check_warnings, restore_whole, run_job
from ..selective import notes_on_moment
from . import guards, result
from .execute import MergeExecution
from .live import MergedStream
from .plan import MergePlan, plan_merge
from .stored import Stored, reading

if t.TYPE_CHECKING:
    from ..._snapshot.increments.chain import ChainSnapshot
    from ..safety_backup import ReplacedStream


class Merge:
    """One merge, over all attempts. Its files live as long as `files`.

    `replaced`: the stream that a failure has to put back.
    """

    def __init__(self, replaced: ReplacedStream, files: contextlib.ExitStack) -> None:
        self.replaced, self._files = replaced, files
        #: The last attempt, and its result before the plan's numbers are added.
        self._begun: tuple[MergeExecution, RestoreResult] | None = None

    async def run(self, js: JetStream, job: RestoreJob) -> RestoreResult:
        """Merge the job's backup. If there is no such stream, restore it."""
        name = self.replaced.stream
        info = await js.find_stream(name)
        if self._begun is not None and self._begun[0].sending is not None:
            if self.replaced.deleted_by_this_run(info):
                return await self._send_again(js)
            self.replaced.note_end(js, KEPT)
        self._begun = None
        if info is None or marker_of(info):
            try:
                return await run_job(js, job)
            except ConflictError:
                info = await js.find_stream(name)  # an application can have created it meanwhile
                if info is None or marker_of(info):
                    raise
        if job.check:
            own = dataclasses.replace(info, config=with_own_subjects(info.config) or info.config)
            return await self._merge(js, job, own, None)
        try:
            async with RestoreLock(js, name) as lock:
                return await self._merge(js, job, await self._cleared(js, job, info), lock)
        except OccupiedError:
            return await self._send_again(js)

    async def _send_again(self, js: JetStream) -> RestoreResult:
        execution, found = t.cast("tuple[MergeExecution, RestoreResult]", self._begun)
        return _concluded(execution, found, await restore_whole(js, t.cast("RestoreJob", execution.sending)))

    async def _cleared(self, js: JetStream, job: RestoreJob, info: StreamInfo) -> StreamInfo:
        """The stream, without what a killed run or an earlier attempt has left."""
        reservation = self.replaced.reservation
        await clear_probe(js, info.name, job.target)
        reservation.made |= info.name in job.target.reserved
        await reservation.end(js)
        if with_own_subjects(info.config) is None:
            return info
        await give_subjects_back(js, info)
        return await js.stream_info(info.name)

    async def _merge(self, js: JetStream, job: RestoreJob, info: StreamInfo, lock: RestoreLock | None) -> RestoreResult:
        """Plan, and with a lock also merge."""
        backup = job.backup
        backup.require_valid()
        data = lasting_path(self._files.enter_context(open_data(backup)), backup.data)
        with reading(backup), meter.waiting(f"Comparing {info.name} with its backup"):
            stored = await to_its_end(functools.partial(Stored, backup, data, job.options.selection))
            plan = await plan_merge(js, job, stored, info)
        found = _described(job, plan, info)
        if not plan.rewrites:
            guards.require_consent(plan, job)
            stranded = await guards.notes_on_stranded(js, job, plan)
            found = dataclasses.replace(found, warnings=(*found.warnings, *stranded))
            return await _without_sending(js, job, plan, _with_plan(found, plan))
        await guards.require_possible(js, job, plan)
        guards.require_consent(plan, job)
        require_rights(js, plan.name, replaces=True, keeps=True)
        steps = Plan("create", plan.name, plan.config, info, plan.listed)
        expected = plan.as_backup("V2" if js.line.writes_v2 else "V1", backup.data, 0)
        expected, notes = with_fitting_replicas(expected, plan.config)
        notes += await preflight(js, dataclasses.replace(job, backup=expected), plan.config, info)
        notes += [*await guards.notes_on_followers(js, job, plan), *application_notes(steps, expected)]
        found = dataclasses.replace(found, warnings=(*found.warnings, *notes))
        live = MergedStream(self.replaced.session, backup, job.options)
        planned = _with_plan(dataclasses.replace(found, safety_backup=live.cost(js, steps)), plan)
        check_warnings(planned, job.options)
        if lock is None:
            return dataclasses.replace(planned, status="would_merge", backup_state=expected.state)
        execution = MergeExecution(job, plan, steps, live, self._files)
        self.replaced, self._begun = live, (execution, found)
        return _concluded(execution, found, await execution.run(js, lock))


def _described(job: RestoreJob, plan: MergePlan, info: StreamInfo) -> RestoreResult:
    """What does not change while the merge runs. Raises RestoreError if the options select no message."""
    backup, choice, selection = job.backup, plan.choice, job.options.selection
    lies = None
    if backup.manifest and chained(backup):
        lies = lies_between(t.cast("ChainSnapshot", plan.question.stored.snapshot), backup.manifest)
    selected = {"messages": choice.selected, "of_messages": choice.held.count, **({"moment": lies} if lies else {})}
    if not job.may_be_empty:
        require_selected(backup.stream, selection, selected)
    return RestoreResult(
        plan.name,
        "unchanged",
        backup.path,
        state=info.state,
        consumers=len(plan.listed),
        selected=None if selection.everything else selected,
        unmatched=choice.unmatched,
        before=info.config,
        after=plan.config if plan.rewrites else info.config,
        warnings=(*warnings_of(backup), *(notes_on_moment(plan.name, lies) if plan.rewrites else ())),
    )


def _with_plan(found: RestoreResult, plan: MergePlan) -> RestoreResult:
    return dataclasses.replace(
        found,
        reason=result.reason(plan) if plan.rewrites else "",
        merge=result.summary(plan),
        warnings=(*found.warnings, *result.notes_on(plan)),
    )


def _concluded(execution: MergeExecution, found: RestoreResult, sent: RestoreResult) -> RestoreResult:
    """The result of a merge. `sent`: that of the restore of its snapshot."""
    plan, live = execution.plan, execution.live
    found = _with_plan(found, plan)
    # That new messages come is the point of a merge.
    later = [one for one in sent.warnings if one.kind != "new_messages" and one not in found.warnings]
    return dataclasses.replace(
        found,
        status="merged",
        state=sent.state,
        consumers=sent.consumers,
        consumers_created=tuple(dict.fromkeys((*(one.name for one in plan.lost), *sent.consumers_created))),
        relaxed=sent.relaxed,
        safety_backup=live.summary(),
        merge={**result.summary(plan), "held_seconds": live.held_for()},
        warnings=(*found.warnings, *notes_on_doubts(plan.name, plan.live.consumers), *later),
    )


async def _without_sending(js: JetStream, job: RestoreJob, plan: MergePlan, found: RestoreResult) -> RestoreResult:
    """No message returns. As after every restore, the stream gets the consumers that it lacks."""
    lost, retention = plan.lost, str(plan.config.get("retention") or "limits")
    if not lost:
        return found
    check_warnings(found, job.options)
    if job.check:
        return dataclasses.replace(found, status="would_finish")
    notes = [
        recreated_warning(one, plan.name, await recreate_consumer(js, one, plan.question.info, retention))
        for one in lost
    ]
    return dataclasses.replace(
        found,
        status="finished",
        consumers=found.consumers + len(lost),
        consumers_created=tuple(one.name for one in lost),
        warnings=(*found.warnings, *notes),
    )
