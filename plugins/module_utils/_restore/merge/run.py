# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The planning phase of a merge: refuses what is impossible, and makes the plan of a restore from the merge's own."""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import typing as t

from ..._base.progress import meter
from ..._base.threads import to_its_end
from ..._nats.account_limits import tiers_of
from ..._nats.api import JetStream
from ..._nats.model import BUCKETS, StreamInfo
from ..._nats.unfinished import unfenced
from ..._repository.checks.backup import warnings_of
from ..._repository.errors import RestoreError
from ..._repository.local.chain import chained, lies_between, omissions
from ..._repository.local.open_data import lasting_path, open_data, require_digest
from ..._repository.results import RestoreResult
from ..errors import require_selected
from ..job import RestoreJob
from ..model import Action, Choice, Plan
from ..origins.identity import creation_to_keep, fits_v1, sourcing_streams, with_followers
from ..outcome import application_notes, check_warnings
from ..plan import preflight
from ..preflight.consumers import with_fitting_consumers
from ..preflight.permissions import require_rights
from ..preflight.relax import Requests
from ..preflight.requests import plain_requests
from ..recovery_point import complete_until
from ..renamed_bucket import renaming_of
from ..selective import accepts_v2, notes_on_moment
from . import guards, result
from .live import MergedStream
from .log import note_empty_merge
from .plan import MergePlan, plan_merge
from .stored import Stored, reading

if t.TYPE_CHECKING:
    from ..._snapshot.increments.chain import ChainSnapshot


async def plan_as_merge(
    js: JetStream, job: RestoreJob, info: StreamInfo, files: contextlib.AsyncExitStack
) -> tuple[Plan, MergePlan]:
    """Plan the merge of the job's backup into the live stream `info`. The backup stays open as long as `files`."""
    backup = job.backup
    backup.require_valid()
    await require_digest(backup)
    info = dataclasses.replace(info, config=unfenced(info.config))
    data = lasting_path(files.enter_context(open_data(backup)), backup.data)
    with reading(backup), meter.waiting(f"Comparing {info.name} with its backup"):
        renaming = renaming_of(backup.config, info.name, {"mirror": None, **info.config})
        stored = await to_its_end(functools.partial(Stored, backup, data, job.options.selection, renaming=renaming))
        if backup.mirrors(info.name, js.own_domain):
            await to_its_end(stored.end_at_until)
        merge = await plan_merge(js, job, stored, info)
    choice, found = Choice(Requests(merge.config, merge.config)), _described(job, merge, info)
    plan = Plan(Action.NONE, backup, choice, found, existing=info, existing_consumers=merge.listed)
    if merge.rewrites:
        plan = await _with_sending(js, job, plan, merge, info)
    elif info.name in job.target.pinned and not merge.history.offset:
        # Only when it is sent again can it do without the opt_start_seq that the merge of its origin has set.
        # That justifies no loss.
        careful = dataclasses.replace(job, options=dataclasses.replace(job.options, allow_data_loss=False))
        with contextlib.suppress(RestoreError):
            plan = await _with_sending(js, careful, plan, merge, info)
    if not plan.sends:
        guards.require_consent(merge, job)
        plan = plan.with_result(*await guards.notes_on_stranded(js, job, merge), *merge.fitted.notes)
        is_noted = not merge.choice.removed and await note_empty_merge(job, info, merge.choice.obsolete)
        if is_noted and not merge.lost:
            plan = plan.with_result(reason="no message has to return; recording that closes the reported loss")
        if merge.lost or is_noted:
            # No message returns. As after every restore, the stream gets the consumers that it lacks.
            plan = dataclasses.replace(plan.with_result(status="would_finish"), action=Action.FINISH, status="finished")
    plan = dataclasses.replace(plan, result=result.with_merge_plan(plan.result, merge))
    if plan.changes:
        check_warnings(plan.result, job.options)
    return plan, merge


async def _with_sending(js: JetStream, job: RestoreJob, plan: Plan, merge: MergePlan, info: StreamInfo) -> Plan:
    await guards.require_possible(js, job, merge)
    guards.require_consent(merge, job)
    require_rights(js, merge.name, replaces=True, keeps=True)
    expected = merge.as_backup("V2", job.backup.data, 0)
    followers = [guards.renumbered(merge, one) for one in await sourcing_streams(js, job)]
    live = "" if merge.history.offset else info.created
    created = creation_to_keep(js, job, expected, merge.config, followers, live)
    # Readers of a bucket must not see it incomplete. From V2, servers show a stream while it fills.
    if created or (merge.name.startswith(BUCKETS) and fits_v1(expected, merge.config)):
        with contextlib.suppress(RestoreError):  # V1 needs more space
            plan = await _as_format(js, job, dataclasses.replace(plan, created=created), merge, "V1")
    if not plan.sends:
        plan = await _as_format(js, job, plan, merge, "V2" if accepts_v2(js, expected, job.options) else "V1")
    plan, expected = await with_followers(js, job, plan, followers), plan.backup
    return plan.with_result(
        *await guards.notes_on_followers(js, job, merge),
        *result.notes_on_readers(merge, str(expected.format)),
        *application_notes(info, expected),
        *job.home.notes,
        status="would_merge",
        backup_state=expected.state,
        safety_backup=MergedStream(job.replaced.session, job.backup, job.options).cost(js, info),
    )


async def _as_format(js: JetStream, job: RestoreJob, plan: Plan, merge: MergePlan, form: str) -> Plan:
    expected = merge.as_backup(form, job.backup.data, 0)
    expected, notes = with_fitting_consumers(expected, merge.config, js.line, tiers_of(job.target.account))
    choice = Choice(plain_requests(js, merge.config, expected))
    plan = dataclasses.replace(plan, action=Action.MERGE, backup=expected, choice=choice, status="merged")
    return await preflight(js, job, plan.with_result(*notes))


def _described(job: RestoreJob, plan: MergePlan, info: StreamInfo) -> RestoreResult:
    """What does not change while the merge runs. Raises RestoreError if the options select no message."""
    backup = job.backup.suspected(omissions(job.backup, plan.question.stored.snapshot))
    choice, selection = plan.choice, job.options.selection
    lies = None
    if backup.manifest and chained(backup):
        lies = lies_between(t.cast("ChainSnapshot", plan.question.stored.snapshot), backup.manifest)
    selected = {"messages": choice.selected, "of_messages": choice.held.count, **({"moment": lies} if lies else {})}
    if not job.may_be_empty:
        require_selected(backup.stream, selection, selected)
    return RestoreResult(
        plan.name,
        "unchanged",
        backup.address,
        state=info.state,
        consumers=len(plan.listed),
        recovery_point=complete_until(t.cast("ChainSnapshot", plan.question.stored.snapshot), lies) if lies else "",
        selected=None if selection.everything else selected,
        unmatched=choice.unmatched,
        before=info.config,
        after=plan.config if plan.rewrites else info.config,
        warnings=(*warnings_of(backup), *job.fence_notes, *(notes_on_moment(plan.name, lies) if plan.rewrites else ())),
    )
