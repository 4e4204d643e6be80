# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Merges a backup into a live stream.

No request puts a message at a sequence. So the run writes one snapshot from the backup and from a safety backup of the
live stream, deletes the stream, and restores that snapshot.
"""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import functools
import time
import typing as t

from ..._base.files import DATA, file_size
from ..._base.notes import Note
from ..._base.progress import meter
from ..._base.threads import to_its_end
from ..._nats.api import JetStream
from ..._nats.metadata import with_merge
from ..._nats.model import StreamInfo
from ..._repository.checks.backup import Backup, warnings_of
from ..._repository.errors import ConflictError, InvalidBackupError, RestoreError
from ..._repository.local.chain import chained, lies_between
from ..._repository.local.open_data import lasting_path, open_data
from ..._repository.results import RestoreResult
from ..._snapshot.errors import FormatError
from ..._snapshot.rewrite.selection import Selection
from ..._snapshot.rewrite.stream_meta import StreamMeta
from ..delivery import Delivery, notes_on_doubts
from ..errors import require_selected
from ..execute import Execution, OccupiedError
from ..job import RestoreJob
from ..live.consumers import recreate_consumer, recreated_warning
from ..live.delete import clear_probe, delete_old
from ..live.fence import give_subjects_back, with_own_subjects
from ..live.marker import RestoreLock, marker_of
from ..live.reservation import has_room
from ..model import Plan
from ..origins.followers import wait_until_deletable
from ..plan import preflight
from ..preflight.checks import check_shape
from ..preflight.consumers import with_fitting_replicas
from ..preflight.permissions import require_rights
from ..preflight.trial import try_with_probe
from ..run import application_notes, check_warnings, restore_whole, run_job
from ..selective import notes_on_moment, path_of, scratch
from . import guards, result
from .choice import choose_messages, has_limits
from .history import Kind
from .live import MergedStream
from .output import Output
from .plan import Live, MergePlan, held_now, lost_records, plan_merge
from .stored import Stop, Stored

if t.TYPE_CHECKING:
    from ..._nats.session import Session
    from ..._snapshot.increments.chain import ChainSnapshot
    from ..safety_backup import ReplacedStream

# With more new messages, the safety backup gets them before publishers are held.
_MANY = 2000
_LOOKS = 3


class Merge:
    """One merge. It outlives the loss of a connection. Its files live as long as `stack`.

    `replaced`: the stream that a failure has to put back.
    """

    def __init__(self, session: Session, replaced: ReplacedStream, stack: contextlib.ExitStack) -> None:
        self._session, self._stack = session, stack
        self.replaced = replaced
        self._sending: tuple[MergedStream, RestoreJob, MergePlan, RestoreResult] | None = None

    async def run(self, js: JetStream, job: RestoreJob) -> RestoreResult:
        """Merge the job's backup. If there is no such stream, restore it."""
        name = self.replaced.stream
        if self._sending is not None and self._sending[0].deleted_by_this_run(await js.find_stream(name)):
            return self._concluded(await restore_whole(js, self._sending[1]))
        self._sending = None
        info = await js.find_stream(name)
        if info is None or marker_of(info):
            try:
                return await run_job(js, dataclasses.replace(job, replaced=self.replaced))
            except ConflictError:
                info = await js.find_stream(name)  # an application can have created it meanwhile
                if info is None or marker_of(info):
                    raise
        try:
            return await self._into(js, job, info)
        except OccupiedError:
            return self._concluded(await restore_whole(js, self._sending[1]))  # type: ignore[index]

    async def _into(self, js: JetStream, job: RestoreJob, info: StreamInfo) -> RestoreResult:
        backup = job.backup
        backup.require_valid()
        if job.check:
            return await self._planned(
                js, job, dataclasses.replace(info, config=with_own_subjects(info.config) or info.config), None
            )
        async with RestoreLock(js, info.name) as lock:
            return await self._planned(js, job, await self._cleared(js, job, info), lock)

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

    async def _planned(
        self, js: JetStream, job: RestoreJob, info: StreamInfo, lock: RestoreLock | None
    ) -> RestoreResult:
        """Plan, and with a lock also merge."""
        backup = job.backup
        data = lasting_path(self._stack.enter_context(open_data(backup)), backup.data)
        with _reading(backup), meter.waiting(f"Comparing {info.name} with its backup"):
            stored = await to_its_end(lambda stop: Stored(backup, data, job.options.selection, stop))
            plan = await plan_merge(js, job, stored, info)
        check_shape(plan.config)
        found = _described(job, plan, info)
        guards.require_consent(plan, job)
        if not plan.rewrites:
            return await _without_sending(js, job, plan, found)
        await guards.require_possible(js, job, plan)
        require_rights(js, plan.name, replaces=True, keeps=True)
        form = "V2" if js.line.writes_v2 else "V1"
        expected, notes = with_fitting_replicas(plan.as_backup(form, backup.data, 0), plan.config)
        steps = Plan("create", plan.name, plan.config, info, plan.listed)
        notes += await preflight(js, dataclasses.replace(job, backup=expected), plan.config, info)
        notes += [one async for one in guards.notes_on_followers(js, job, plan)]
        found = dataclasses.replace(found, warnings=(*found.warnings, *notes, *application_notes(steps, expected)))
        live = MergedStream(self._session, backup, job.options)
        planned = _with_plan(dataclasses.replace(found, safety_backup=live.cost(js, steps)), plan)
        check_warnings(planned, job.options)
        if lock is None:
            return dataclasses.replace(planned, status="would_merge", backup_state=expected.state)
        self.replaced = live
        await wait_until_deletable(js, info.config, job.target.gone_back)
        return await self._execute(
            js, job, plan, dataclasses.replace(steps, config=with_merge(plan.config, plan.mark)), found, lock
        )

    async def _execute(
        self, js: JetStream, job: RestoreJob, plan: MergePlan, steps: Plan, found: RestoreResult, lock: RestoreLock
    ) -> RestoreResult:
        live, target = t.cast("MergedStream", self.replaced), job.target
        coming = {str(config.get("name")) for config in target.coming}
        live.reservation.allowed = has_room(target.account, (one.name for one in target.streams.items), coming)
        file = self._stack.enter_context(scratch(job, int(plan.state()["bytes"])))
        output = Output(file, None if js.line.writes_v2 else StreamMeta(steps.config, _created(job, plan)))
        await live.back_up(js, steps)
        plan = await _written(js, job, plan, live, output)
        async with job.slot:
            await try_with_probe(js, plan.as_backup(output.form, "", 0).consumers, steps.config, steps.existing)
            info = await live.now(js)
            if info.last_seq > plan.live.last_seq + _MANY and await live.catch_up(js, info):
                plan = await _written(js, job, plan, live, output)
            live.closed_at = time.monotonic()
            async with live.without_publishers(js, steps.config):
                plan = await _completed(js, job, plan, live, output)
                merged = plan.as_backup(output.form, path_of(file), file_size(path_of(file), DATA))
                merged = with_fitting_replicas(merged, steps.config)[0]
                # Another attempt replaces only a stream that an application has created, and not yet used.
                options = dataclasses.replace(
                    job.options, on_conflict="replace_empty", selection=Selection(), preflight=False
                )
                merged = dataclasses.replace(merged, config=steps.config)
                sending = dataclasses.replace(job, backup=merged, options=options, replaced=live, slot=asyncio.Lock())
                sending = dataclasses.replace(
                    sending, follower=functools.partial(guards.renumbered, plan, plan.question.info)
                )
                await live.require_saved(js)
                live.note_deletion(js, merged)
                live.options, self._sending = options, (live, sending, plan, found)
                await delete_old(js, steps)
            with contextlib.ExitStack() as stack:
                delivery = Delivery(js, merged, steps.config, stack)
                sent = await Execution(js, sending, steps, lock).run(RestoreResult(plan.name, "", ""), delivery)
        return self._concluded(sent)

    def _concluded(self, sent: RestoreResult) -> RestoreResult:
        """The result of the merge, from that of the restore of its snapshot."""
        live, _job, plan, found = t.cast("tuple[MergedStream, RestoreJob, MergePlan, RestoreResult]", self._sending)
        found = _with_plan(found, plan)
        # That new messages come is the point of a merge.
        later = [one for one in sent.warnings if one.kind != "new_messages" and one not in found.warnings]
        return dataclasses.replace(
            found,
            status="merged",
            state=sent.state,
            consumers=sent.consumers,
            consumers_created=(*(one.name for one in lost_records(plan)), *sent.consumers_created),
            relaxed=sent.relaxed,
            safety_backup=live.summary(),
            merge={**result.summary(plan), "held_seconds": live.held_for()},
            warnings=(*found.warnings, *notes_on_doubts(plan.name, plan.live.consumers), *later),
        )


def _described(job: RestoreJob, plan: MergePlan, info: StreamInfo) -> RestoreResult:
    """The result if nothing changes. Raises RestoreError if the options select no message."""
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
        merge=result.summary(plan),
    )


def _with_plan(found: RestoreResult, plan: MergePlan) -> RestoreResult:
    reason = result.reason(plan) if plan.rewrites else ""
    return dataclasses.replace(found, reason=reason, warnings=(*found.warnings, *result.notes_on(plan)))


async def _without_sending(js: JetStream, job: RestoreJob, plan: MergePlan, found: RestoreResult) -> RestoreResult:
    """No message returns. As after every restore, the stream gets the consumers that it lacks."""
    found, lost = _with_plan(found, plan), list(lost_records(plan))
    if not lost:
        return found
    check_warnings(found, job.options)
    if job.check:
        return dataclasses.replace(found, status="would_finish")
    notes: list[Note] = []
    for record in lost:
        changed = await recreate_consumer(js, record, plan.question.info, str(plan.config.get("retention") or "limits"))
        notes.append(recreated_warning(record, plan.name, changed))
    return dataclasses.replace(
        found,
        status="finished",
        consumers=found.consumers + len(lost),
        consumers_created=tuple(one.name for one in lost),
        warnings=(*found.warnings, *notes),
    )


def _created(job: RestoreJob, plan: MergePlan) -> str:
    """The time of creation for a V1 snapshot: that of the stream whose sequences go on."""
    manifest = job.backup.manifest
    return plan.question.info.created if plan.history.kind is Kind.SAME else manifest.created if manifest else ""


async def _completed(js: JetStream, job: RestoreJob, plan: MergePlan, live: MergedStream, output: Output) -> MergePlan:
    """While publishers are held: add the last messages and the positions of the consumers, and end the snapshot."""
    info = await live.now(js)
    for _look in range(_LOOKS):
        if not await live.catch_up(js, info):
            break
        plan, info = await _written(js, job, plan, live, output), await live.now(js)
        if info.last_seq <= plan.live.last_seq:
            break
    with _reading(job.backup):
        await to_its_end(lambda _stop: output.finish(plan))
    return plan


async def _written(js: JetStream, job: RestoreJob, plan: MergePlan, live: MergedStream, output: Output) -> MergePlan:
    """Bring the snapshot up to the safety backup. Returns the plan for that moment."""
    saved = t.cast("Backup", live.saved)
    # What is still there after the safety backup is certainly in it.
    info, held = await held_now(js, await live.now(js))
    info = dataclasses.replace(info, config=plan.config)
    with _reading(job.backup), meter.waiting(f"Merging {plan.name}"):
        stored = await to_its_end(lambda stop: Stored(saved, saved.data, Selection(), stop))
        if has_limits(plan.config) and info.last_seq != plan.question.info.last_seq:
            question = dataclasses.replace(plan.question, info=info, held=held, within=plan.returning)
            choice = plan.choice.narrowed(await choose_messages(js, question))
            plan = dataclasses.replace(plan, question=question, choice=choice)
            guards.require_consent(plan, job)
        state = {**info.state, **{key: saved.state.get(key) for key in ("last_seq", "last_ts")}}
        now = Live(state, held.between(1, state["last_seq"]), stored.consumers, saved.consumers, saved.sources)
        written = await plan.with_live(now)

        def write(stop: Stop) -> None:
            output.update(written, stored, stop)

        await to_its_end(write)
    return written


@contextlib.contextmanager
def _reading(backup: Backup) -> t.Iterator[None]:
    """Turn the errors of reading and writing snapshots into sentences."""
    try:
        yield
    except FormatError as exc:
        raise InvalidBackupError(
            f"stream {backup.stream} is not merged: the backup {backup.path}, or the safety backup, is damaged:"
            f" {exc.error} ({exc.place}): {exc.message}. The stream is untouched. Check the backup with verify: full."
        ) from exc
    except OSError as exc:
        raise RestoreError(
            f"stream {backup.stream} is not merged: {exc.strerror or exc}. The stream is untouched. Check that the"
            " backup can be read, and that temp_path has room for the merged stream.",
            error="no_space",
        ) from exc
