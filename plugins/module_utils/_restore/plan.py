# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Plans the restore of one stream: compares the live stream with the backup, and chooses the requests. Only reads."""

from __future__ import annotations

import contextlib
import dataclasses
import typing as t

from .._base.notes import Note
from .._nats.account_limits import tiers_of
from .._nats.api import JetStream
from .._nats.fence import FENCED, unfenced_config
from .._nats.metadata import has_note
from .._nats.model import ConsumerInfo, Listing, StreamInfo
from .._nats.subjects import check_stream_name
from .._nats.unfinished import unfenced
from .._repository.checks import compare
from .._repository.checks.backup import warnings_of
from .._repository.checks.records import with_known_corruption
from .._repository.errors import RestoreError
from .._repository.local.chain import chained
from .._repository.local.open_data import require_digest
from .._repository.results import RestoreResult
from .job import RestoreJob
from .live.configuration import relaxed_warning
from .live.consumers import expected_consumers, wait_for_consumers
from .live.marker import marker_of
from .live.reservation import reserved_for
from .merge.log import kept_creation
from .model import Action, Choice, Plan, Target, wanted_config
from .origins.ahead import require_no_rewind
from .origins.followers import Follower
from .origins.identity import creation_to_keep, sourcing_streams, with_followers
from .origins.sources import same_but_starts, sourced
from .outcome import with_outcome
from .preflight import checks
from .preflight.capacity import NoSpaceError
from .preflight.consumers import ask_limits, with_fitting_consumers
from .preflight.relax import possible_config
from .preflight.requests import capacity_for, choose_requests, notes_on_unproven, plain_requests, plan_rollback
from .preflight.trial import ask_if_restorable
from .resume import require_recovered
from .selective import Part, accepts_v2, selected_part, why_rewrite
from .verify.restored import compare_live_stream, published_since

# Seconds to wait for the consumers of an existing stream. One may be electing its leader.
_PATIENCE = 6.0


async def look_at_target(js: JetStream) -> Target:
    """Ask for everything about the account that restores need."""
    streams = await js.streams()
    js.servers.note_replicas(1, streams.items)
    reserved = {reserved_for(info): info.config["metadata"] for info in streams.items if reserved_for(info)}
    streams = dataclasses.replace(streams, items=tuple(info for info in streams.items if not reserved_for(info)))
    account = await js.call("INFO", what="JetStream account info")
    limits = await ask_limits(js, streams.items)
    return Target(account, streams, sourced(info.config for info in streams.items), limits, reserved=reserved)


class Parts:
    """The snapshots that a run writes from its backup. All attempts share them, and they live as long as `files`."""

    def __init__(self, files: contextlib.AsyncExitStack) -> None:
        self.files = files
        self._last: Part | None = None

    async def of(self, js: JetStream, job: RestoreJob) -> Part:
        form, last = "V2" if accepts_v2(js, job.backup, job.options) else "V1", self._last
        wanted = form, job.options.created
        if (
            last is None
            or last.job.backup is not job.backup
            or (last.backup.format, last.job.options.created) != wanted
        ):
            last = self._last = await self.files.enter_async_context(selected_part(js, job))
        return last


async def plan_restore(js: JetStream, job: RestoreJob, parts: Parts) -> Plan:
    """Decide what the restore does. Raises RestoreError if it is impossible, or if the options do not allow it."""
    part = None
    if why_rewrite(js, job.backup, job.options):
        if job.listed is not None and job.options.selection.everything and not chained(job.backup):
            # If the stream has the whole backup already, nothing has to be converted.
            plan, _fitted = await _compared(js, job)
            if not plan.changes:
                return with_outcome(js, job, plan)
        part = await parts.of(js, job)
    plan, fitted = await _compared(js, dataclasses.replace(job, backup=part.backup) if part else job)
    if plan.sends and (plan.action is Action.CREATE or plan.leftover or job.options.replaces(plan.existing)):
        plan = await preflight(js, job, plan)
        requests = plan.choice.requests
        if requests.rewrite:
            return await plan_restore(js, job.rewritten_as(str(requests.need.format)), parts)
        followers = await sourcing_streams(js, job)
        if kept := await _with_old_identity(js, job, plan, followers, parts):
            return kept
        plan = await with_followers(js, job, dataclasses.replace(plan, created=job.options.created), followers)
    plan = with_outcome(js, job, plan.with_result(*job.fence_notes, *job.home.notes) if plan.sends else plan)
    plan = plan.with_result(*fitted) if plan.changes else plan
    return dataclasses.replace(plan, result=part.described_in(plan.result)) if part else plan


async def _with_old_identity(
    js: JetStream, job: RestoreJob, plan: Plan, followers: t.Sequence[Follower], parts: Parts
) -> Plan | None:
    """The plan that keeps the creation time for the followers, if they need that and its snapshot fits."""
    old, last = plan.existing or job.replaced.old, plan.backup.up_to
    if job.options.created or job.follower or (old is not None and old.last_seq > last):
        return None
    live = old.created if old is not None and old.last_seq == last else ""
    created = creation_to_keep(js, job, plan.backup, plan.config, followers, live)
    options = dataclasses.replace(job.options, rewrite_as="V1", created=created)
    try:
        return await plan_restore(js, dataclasses.replace(job, options=options), parts) if created else None
    except RestoreError:
        return None


async def _compared(js: JetStream, job: RestoreJob) -> tuple[Plan, list[Note]]:
    """The plan that follows from the differences alone, and the warnings about consumers that had to change."""
    options = job.options
    job.backup.require_valid()
    config = wanted_config(job.backup, options)
    check_stream_name(config["name"])
    checks.check_shape(config)
    backup = options.redefine(job.backup) if options.redefine else job.backup
    backup, fitted = with_fitting_consumers(backup, config, js.line, tiers_of(job.target.account))
    config, notes = checks.supported_config(config, backup.consumers, js, options.drop_unsupported)
    config, relaxed = await possible_config(js, config, job.target.streams)
    notes = [
        *warnings_of(with_known_corruption(backup)),
        *notes,
        *(relaxed_warning(job.name, field) for field in relaxed),
    ]
    result = RestoreResult(job.name, "unchanged", backup.address, after=config, warnings=tuple(notes), relaxed=relaxed)
    create = Plan(Action.CREATE, backup, Choice(plain_requests(js, config, backup)), result)
    plan = await _examine(js, job, create, job.listed)
    if plan.changes and job.listed is not None:
        # The list can be seconds old, so decide with the newest state.
        now = await js.find_stream(job.name)
        require_recovered(job, now)
        plan = await _examine(js, job, create, now)
    return plan, fitted


async def preflight(js: JetStream, job: RestoreJob, plan: Plan) -> Plan:
    """The plan with the requests that fit the limits. Raises RestoreError for what makes it impossible."""
    if not job.options.preflight:
        with contextlib.suppress(NoSpaceError):
            return dataclasses.replace(plan, choice=await choose_requests(js, job, plan))
        return plan
    try:
        return await _checked(js, job, plan)
    except RestoreError as exc:
        if plan.existing is not None and not plan.leftover:
            exc.values["now"] = "old stream"
        raise


async def _checked(js: JetStream, job: RestoreJob, plan: Plan) -> Plan:
    backup, config, target = plan.backup, plan.config, job.target
    checks.check_storage(config, js)
    checks.check_interest(config, backup)
    checks.check_name(backup, plan.existing, js)
    await checks.check_replicas(config, js, checks.known_members(js, job.backup, target.streams.items))
    checks.check_subjects(config, target.streams.items)
    if plan.existing is None and not job.replaced.gone:
        require_no_rewind(js, target, plan.name, backup.up_to)
    plan = dataclasses.replace(plan, choice=await choose_requests(js, job, plan))
    capacity = capacity_for(js, job, plan.existing)
    allow = capacity.allowance(config)
    capacity.check_consumers(config, backup.consumers)
    await checks.check_message_size(backup, js)
    if plan.existing is not None:
        await ask_if_restorable(js, plan.choice.requests)
        rollback = None if plan.leftover else await plan_rollback(js, job, plan.existing, plan.existing_consumers)
        plan = dataclasses.replace(plan, rollback=rollback)
    if job.check or target.spare_space is False:
        target.planned[plan.name] = StreamInfo(config, backup.state, "")
    unproven = notes_on_unproven(plan) if job.check else []
    return plan.with_result(*checks.notes_on_quota(config, allow, backup.state.bytes), *unproven)


async def _examine(js: JetStream, job: RestoreJob, create: Plan, existing: StreamInfo | None) -> Plan:
    """The plan for the stream `existing`, from its differences in messages, configuration and consumers."""
    if existing is None:
        return create
    await require_digest(create.backup)
    backup, name, replace = create.backup, create.name, job.options.replaces(existing)
    existing = dataclasses.replace(existing, config=unfenced(existing.config))
    existing, of_state, notes = await compare_live_stream(
        js, backup, existing, job.target.gone_back, replace=replace, restored=kept_creation(job, existing)
    )
    listing: Listing[ConsumerInfo] = Listing(())
    if existing.state.consumer_count:
        listing = await wait_for_consumers(js, name, (), _PATIENCE)
    silent = listing.silent
    # A stream is no conflict with its own backup because of its site fence. Only a replacement lifts that.
    stays_fenced = backup.fence and not (replace or has_note(create.config, FENCED))
    live = unfenced_config(existing.config) if stays_fenced else existing.config
    of_config = compare.config_differences(same_but_starts(create.config, live), live)
    of_consumers, absent = compare.consumer_differences(
        [record for record in expected_consumers(backup, js) if record.name not in silent],
        listing.items,
        existing.state.first_seq,
        str(existing.config.get("retention") or "limits"),
    )
    if replace and name in job.target.pinned and existing.last_seq == backup.up_to:
        of_config.append("sources: the stream would need opt_start_seq, because its origin stream is restored")
    if replace and not existing.last_seq and job.home.target and job.home.notes_after(existing):
        of_config.append(f"cluster: the stream belongs in {job.home.target}")
    differences = (*of_config, *of_state, *of_consumers)
    if marker_of(existing):
        # An interrupted restore left it. If all data is there, finish it. Otherwise replace the rest.
        action = Action.REPLACE if of_state else Action.FINISH
    else:
        action = Action.REPLACE if differences else Action.FINISH if absent else Action.NONE
    plan = dataclasses.replace(
        create,
        action=action,
        existing=existing,
        existing_consumers=listing.items,
        differences=differences,
        absent=tuple(absent),
        leftover=bool(marker_of(existing) and of_state) and not published_since(backup, existing),
    )
    return plan.with_result(
        *notes, *_not_compared(name, silent), before=existing.config, state=existing.state, consumers=len(listing.items)
    )


def _not_compared(stream: str, silent: t.AbstractSet[str]) -> list[Note]:
    return [
        Note(
            "not_compared",
            f"consumer {stream} > {name} did not respond and was not compared with the backup.",
            cause="no_answer",
            stream=stream,
            consumer=name,
        )
        for name in sorted(silent)
    ]
