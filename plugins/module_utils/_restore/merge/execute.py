# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Carries out a merge.

No request puts a message at a sequence. So the run writes one snapshot from the backup and from a safety backup of the
live stream, deletes the stream, and restores that snapshot. Publishers are held only for its end and its transfer.
"""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import time
import typing as t

from ..._base.files import DATA, file_size
from ..._base.progress import meter
from ..._base.threads import to_its_end
from ..._base.times import format_ns
from ..._nats.account_limits import tiers_of
from ..._nats.api import JetStream
from ..._nats.model import StreamInfo
from ..._nats.unfinished import temporary_changes
from ..._repository.checks.backup import Backup
from ..._repository.checks.suspect import corruption
from ..._repository.errors import InvalidBackupError
from ..._repository.results import RestoreResult
from ..._snapshot.check.engine import without_compiling
from ..._snapshot.errors import FormatError
from ..._snapshot.ranges import Ranges
from ..._snapshot.rewrite.selection import Selection
from ..._snapshot.rewrite.stream_meta import StreamMeta
from ..delivery import Delivery, notes_on_doubts
from ..execute import Attempt, Execution
from ..job import RestoreJob
from ..live.consumers import recreate_consumer, recreated_warnings
from ..model import Choice, Plan
from ..origins.followers import wait_until_deletable
from ..preflight.consumers import with_fitting_consumers
from ..preflight.requests import choose_requests
from ..selective import path_of, scratch
from . import guards, log, result
from .choice import choose_messages, has_limits
from .history import Kind
from .live import MergedStream
from .output import Output
from .plan import Live, MergePlan, held_now
from .stored import Stored, reading

# With more new messages, the safety backup gets them before publishers are held.
_MANY = 2000
_LOOKS = 3


class _Merging(Execution):
    """The phases of a restore for a merge. `merge`: for the last state of the live stream that was seen."""

    def __init__(self, js: JetStream, job: RestoreJob, plan: Plan, attempt: Attempt, merge: MergePlan) -> None:
        super().__init__(js, job, plan, attempt)
        self._merge = merge


class ConsumerMerge(_Merging):
    """A merge that returns no message, and only creates the consumers that the stream lacks."""

    async def prepare(self) -> None:
        """Nothing is sent."""

    async def finalize(self) -> None:
        merge = self._merge
        retention = str(merge.config.get("retention") or "limits")
        for one in merge.lost:
            difference = await recreate_consumer(self._js, one, merge.question.info, retention)
            self._warnings += recreated_warnings(one, merge.name, difference)

    async def verify(self) -> RestoreResult:
        created = tuple(one.name for one in self._merge.lost)
        consumers = self._result.consumers + len(created)
        return self.plan.with_result(
            *self._warnings, status=self.plan.status, consumers=consumers, consumers_created=created
        ).result


class MergeExecution(_Merging):
    """A merge up to the deletion of the live stream. The later phases restore its snapshot.

    `sending`: the job that restores the merged snapshot, once the live stream may be deleted.
    """

    _output: Output
    _data: str
    _is_corrupt = False

    def __init__(self, js: JetStream, job: RestoreJob, plan: Plan, attempt: Attempt, merge: MergePlan) -> None:
        self.live = MergedStream(job.replaced.session, job.backup, job.options)
        super().__init__(js, dataclasses.replace(job, replaced=self.live), plan, attempt, merge)
        self._files, self._predicted, self._planned = attempt.files, plan.result, merge
        self._existing: StreamInfo = t.cast("StreamInfo", plan.existing)
        self._result = RestoreResult(plan.name, "", "")
        self.sending: RestoreJob | None = None

    async def prepare(self) -> None:
        """Write the merged snapshot, as far as that is possible while publishers go on."""
        js, job, plan, live = self._js, self._job, self.plan, self.live
        await wait_until_deletable(js, plan.config, job.target.changed)
        # From the start to the end, so that no stream is held while it waits for its turn.
        await self._held.enter_async_context(job.slot)
        file = self._files.enter_context(scratch(job, self._merge.state().bytes))
        self._data = path_of(file)
        meta = StreamMeta(plan.config, plan.created or self._created(), js.line.loads_compressed_blocks)
        self._output = Output(file, meta if plan.backup.format == "V1" else None)
        await self._try_out()
        await live.back_up(js, self._existing, plan.existing_consumers)
        await self._write()
        info = await live.now(js)
        if info.last_seq > self._merge.live.last_seq + _MANY and await live.catch_up(js, info):
            await self._write()
        point_ns, renumbers = self._merge.question.stored.point_ns, self._merge.history.offset > 0
        live.hidden = await log.hidden_loss(job, self._existing, live.corrupt, point_ns, renumbers=renumbers)

    async def _before_deletion(self, fenced: StreamInfo) -> Choice | None:
        """Also ends the merged snapshot."""
        rollback = await super()._before_deletion(fenced)
        with without_compiling():
            await self._complete()
        sending = self._restore_job()
        self.plan = dataclasses.replace(self.plan, backup=sending.backup)
        # The merged stream has the messages and consumers that came since the plan.
        again = await choose_requests(self._js, self._job, self.plan)
        skipped = len(self.plan.choice.ways) - len(self.choice.ways)
        first, *later = again.ways[0 if again.proven else min(skipped, len(again.fallbacks)) :]
        self.choice = Choice(first, tuple(later), again.proven)
        record = self._merge.record(log.target(self._js, self._job))
        self.live.note_merge(sending, log.with_source(self._job, record))
        self.sending = self._job = sending
        return rollback

    async def delete(self) -> None:
        await super().delete()
        stack = self._held.enter_context(contextlib.ExitStack())
        self._delivery = Delivery(self._js, self.plan.backup, self.plan.config, stack)
        await self._delivery.prepare({}, self._job.options.temp_path, merged=True)

    def concluded(self, sent: RestoreResult) -> RestoreResult:
        """The result of the merge. `sent`: that of the restore of its snapshot."""
        merge = self._merge
        found = result.with_merge_plan(self._predicted, merge, self._planned)
        # That new messages come is the point of a merge.
        later = [one for one in sent.warnings if one.kind != "new_messages" and one not in found.warnings]
        return dataclasses.replace(
            found,
            status="merged",
            state=sent.state,
            consumers=sent.consumers,
            consumers_created=tuple(dict.fromkeys((*(one.name for one in merge.lost), *sent.consumers_created))),
            relaxed=sent.relaxed,
            available_ns=sent.available_ns,
            replicated_ns=sent.replicated_ns,
            safety_backup=self.live.summary(),
            merge={**result.summary(merge), "held_seconds": self.live.held_for()},
            warnings=(*found.warnings, *notes_on_doubts(merge.name, merge.live.consumers), *later),
        )

    def _created(self) -> str:
        """The time of creation for a V1 snapshot: that of the stream whose sequences go on."""
        manifest = self._job.backup.manifest
        if self._js.clustered or self._js.line.source_identity:
            # A cluster sets a new one in any case, and sourcing streams expect one unless the plan keeps the old.
            return self._merge.question.info.answered_at or format_ns(time.time_ns())
        if self._merge.history.kind is Kind.SAME or self._merge.question.stored.shifts:
            return self._merge.question.info.created
        return manifest.created if manifest else ""

    async def _write(self) -> None:
        """Bring the plan and the snapshot up to the safety backup."""
        try:
            await self._update()
        except InvalidBackupError as exc:
            # A V1 snapshot has the corrupt messages too, and only reading it shows them.
            lacks = isinstance(exc.__cause__, FormatError) and exc.__cause__.error == "chain_incomplete"
            if self._is_corrupt or not (lacks and self.live.may_drop_corrupt):
                raise
            self._is_corrupt = True
            await self._update()

    async def _update(self) -> None:
        js, output, plan = self._js, self._output, self._merge
        saved: Backup = t.cast("Backup", self.live.saved)
        # What is still there after the safety backup is certainly in it.
        info, held = await held_now(js, await self.live.now(js))
        with reading(self._job.backup), meter.waiting(f"Merging {plan.name}"):
            stored = await to_its_end(functools.partial(Stored, saved, saved.data, Selection()))
            corrupt = Ranges()
            if self._is_corrupt or corruption(saved.suspicion):
                corrupt = await self.live.unreadable(js, await to_its_end(functools.partial(stored.lacking, held)))
            held, recopied = held.without(corrupt), plan.question.recopied
            copies = held.between(recopied.last + 1, saved.up_to) if recopied else None
            if recopied and copies:
                await to_its_end(lambda stop: recopied.add(stored.messages(stop, among=copies, payloads=True)))
            if copies or corrupt or (has_limits(plan.config) and info.last_seq != plan.question.info.last_seq):
                own = dataclasses.replace(info, config=plan.config)
                question = dataclasses.replace(plan.question, info=own, held=held, within=plan.returning)
                if corrupt:
                    # The plan has counted them as live, so more messages can return.
                    within = plan.choice.held.without(plan.repeated)
                    question = dataclasses.replace(question, within=within, readable=stored)
                choice = await choose_messages(js, question)
                choice = choice if corrupt else plan.choice.narrowed(choice)
                plan = dataclasses.replace(plan, question=question, choice=choice)
                guards.require_consent(plan, self._job)
            state = info.state.replace(last_seq=saved.state.last_seq, last_ts=saved.state.last_ts)
            held = held.between(1, state.last_seq)
            self._merge = await plan.with_live(Live(state, held, stored.consumers, saved.consumers, saved.sources))
            await to_its_end(functools.partial(output.update, self._merge, stored))

    async def _complete(self) -> None:
        """While publishers are held: add the last messages and the positions of the consumers, and end the snapshot."""
        js, output = self._js, self._output
        info = await self.live.now(js)
        for _look in range(_LOOKS):
            if not await self.live.catch_up(js, info):
                break
            await self._write()
            info = await self.live.now(js)
            if info.last_seq <= self._merge.live.last_seq:
                break
        with reading(self._job.backup):
            await to_its_end(lambda _stop: output.finish(self._merge))

    def _restore_job(self) -> RestoreJob:
        config, form, data = self.plan.config, self._output.form, self._data
        merged = dataclasses.replace(self._merge.as_backup(form, data, file_size(data, DATA)), config=config)
        # Another attempt replaces only a stream that an application has created, and not yet used.
        options = dataclasses.replace(
            self._job.options,
            on_conflict="replace_empty",
            selection=Selection(),
            config=temporary_changes(config),
            preflight=False,
        )
        return dataclasses.replace(
            self._job,
            backup=with_fitting_consumers(merged, config, self._js.line, tiers_of(self._job.target.account))[0],
            options=options,
            follower=functools.partial(guards.renumbered, self._merge),
        )
