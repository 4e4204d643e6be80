# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Carries out a merge.

No request puts a message at a sequence. So the run writes one snapshot from the backup and from a safety backup of the
live stream, deletes the stream, and restores that snapshot. Publishers are held only for its end and its transfer.
"""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import functools
import time
import typing as t

from ..._base.files import DATA, file_size
from ..._base.progress import meter
from ..._base.threads import to_its_end
from ..._nats.api import JetStream
from ..._nats.metadata import MergeNote, merged_at, with_merge
from ..._repository.checks.backup import Backup
from ..._repository.results import RestoreResult
from ..._snapshot.rewrite.selection import Selection
from ..._snapshot.rewrite.stream_meta import StreamMeta
from ..delivery import Delivery
from ..execute import Execution
from ..job import RestoreJob
from ..live.delete import delete_old
from ..live.marker import RestoreLock
from ..model import Plan
from ..origins.followers import wait_until_deletable
from ..preflight.consumers import with_fitting_replicas
from ..preflight.trial import try_with_probe
from ..selective import path_of, scratch
from . import guards
from .choice import choose_messages, has_limits
from .history import Kind
from .live import MergedStream
from .output import Output
from .plan import Live, MergePlan, held_now
from .stored import Stored, reading

# With more new messages, the safety backup gets them before publishers are held.
_MANY = 2000
_LOOKS = 3


class MergeExecution:
    """The steps of one merge. Its temporary file lives as long as `files`.

    `plan`: for the last moment of the live stream that was seen. `sending`: the restore of the merged snapshot, once
    the live stream may be deleted.
    """

    def __init__(
        self, job: RestoreJob, plan: MergePlan, steps: Plan, live: MergedStream, files: contextlib.ExitStack
    ) -> None:
        self._job, self._files = job, files
        self._steps = dataclasses.replace(steps, config=with_merge(steps.config, plan.note()))
        self.plan, self.live = plan, live
        if plan.history.kind is Kind.SAME and steps.existing and not merged_at(steps.existing.config):
            # If it is put back, it has a new time of creation. This note then says that it is still the same stream.
            live.config = with_merge(steps.existing.config, MergeNote(time.time_ns(), "unfinished"))
        self.sending: RestoreJob | None = None

    async def run(self, js: JetStream, lock: RestoreLock) -> RestoreResult:
        """Take all steps, once. Returns the result of the restore."""
        job, steps, live = self._job, self._steps, self.live
        live.reservation.allowed = job.target.may_reserve
        await wait_until_deletable(js, steps.config, job.target.changed)
        # From the start, so that no stream is held while it waits for its turn.
        async with job.slot:
            file = self._files.enter_context(scratch(job, self.plan.state().bytes))
            output = Output(file, None if js.line.writes_v2 else StreamMeta(steps.config, self._created()))
            await try_with_probe(js, self.plan.as_backup(output.form, "", 0).consumers, steps.config, steps.existing)
            await live.back_up(js, steps)
            await self._write(js, output)
            info = await live.now(js)
            if info.last_seq > self.plan.live.last_seq + _MANY and await live.catch_up(js, info):
                await self._write(js, output)
            live.closed_at = time.monotonic()
            async with live.without_publishers(js, steps.config):
                await self._complete(js, output)
                sending = self._restore_job(output.form, path_of(file))
                await live.require_saved(js)
                live.note_deletion(js, sending)
                self.sending = sending
                await delete_old(js, steps)
            delivery = Delivery(js, sending.backup, steps.config, self._files)
            return await Execution(js, sending, steps, lock).run(RestoreResult(steps.name, "", ""), delivery)

    def _created(self) -> str:
        """The time of creation for a V1 snapshot: that of the stream whose sequences go on."""
        manifest = self._job.backup.manifest
        if self.plan.history.kind is Kind.SAME:
            return self.plan.question.info.created
        return manifest.created if manifest else ""

    async def _write(self, js: JetStream, output: Output) -> None:
        """Bring the plan and the snapshot up to the safety backup."""
        plan = self.plan
        saved: Backup = t.cast("Backup", self.live.saved)
        # What is still there after the safety backup is certainly in it.
        info, held = await held_now(js, await self.live.now(js))
        with reading(self._job.backup), meter.waiting(f"Merging {plan.name}"):
            stored = await to_its_end(functools.partial(Stored, saved, saved.data, Selection()))
            recopied = plan.question.recopied
            copies = held.between(recopied.last + 1, saved.up_to) if recopied else None
            if recopied and copies:
                await to_its_end(lambda stop: recopied.add(stored.messages(stop, among=copies, payloads=True)))
            if copies or (has_limits(plan.config) and info.last_seq != plan.question.info.last_seq):
                own = dataclasses.replace(info, config=plan.config)
                question = dataclasses.replace(plan.question, info=own, held=held, within=plan.returning)
                choice = plan.choice.narrowed(await choose_messages(js, question))
                plan = dataclasses.replace(plan, question=question, choice=choice)
                guards.require_consent(plan, self._job)
            state = info.state.replace(last_seq=saved.state.last_seq, last_ts=saved.state.last_ts)
            held = held.between(1, state.last_seq)
            self.plan = await plan.with_live(Live(state, held, stored.consumers, saved.consumers, saved.sources))
            await to_its_end(functools.partial(output.update, self.plan, stored))

    async def _complete(self, js: JetStream, output: Output) -> None:
        """While publishers are held: add the last messages and the positions of the consumers, and end the snapshot."""
        info = await self.live.now(js)
        for _look in range(_LOOKS):
            if not await self.live.catch_up(js, info):
                break
            await self._write(js, output)
            info = await self.live.now(js)
            if info.last_seq <= self.plan.live.last_seq:
                break
        with reading(self._job.backup):
            await to_its_end(lambda _stop: output.finish(self.plan))

    def _restore_job(self, form: str, data: str) -> RestoreJob:
        config = self._steps.config
        merged = dataclasses.replace(self.plan.as_backup(form, data, file_size(data, DATA)), config=config)
        # Another attempt replaces only a stream that an application has created, and not yet used.
        options = dataclasses.replace(
            self._job.options, on_conflict="replace_empty", selection=Selection(), config={}, preflight=False
        )
        return dataclasses.replace(
            self._job,
            backup=with_fitting_replicas(merged, config)[0],
            options=options,
            replaced=self.live,
            slot=asyncio.Lock(),
            follower=functools.partial(guards.renumbered, self.plan),
        )
