# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Plans the restore of one stream: compares the live stream with the backup, and decides. Changes nothing."""

from __future__ import annotations

import dataclasses
import typing as t

from .._base.notes import Note
from .._nats.account_limits import Allowance
from .._nats.api import JetStream
from .._nats.hops import is_far
from .._nats.model import ConsumerInfo, Json, Listing, StreamInfo
from .._nats.subjects import check_stream_name
from .._repository.checks import compare
from .job import RestoreJob
from .live.configuration import relaxed_warning
from .live.consumers import expected_consumers, wait_for_consumers
from .live.fence import with_own_subjects
from .live.reservation import reserved_for
from .model import Plan, Target, wanted_config
from .origins.sources import same_but_starts, sourced
from .preflight import checks
from .preflight.consumers import ConsumerCheck, ask_limits
from .preflight.relax import possible_config
from .preflight.trial import ask_if_restorable, consumers_of, predict_room
from .verify.restored import compare_live_stream, published_since

# Seconds to wait for the consumers of an existing stream. One may be electing its leader.
_PATIENCE = 6.0


async def look_at_target(js: JetStream) -> Target:
    """Ask for everything about the account that restores need."""
    streams = await js.streams()
    reserved = {reserved_for(info): info.config["metadata"] for info in streams.items if reserved_for(info)}
    streams = dataclasses.replace(streams, items=tuple(info for info in streams.items if not reserved_for(info)))
    account = await js.call("INFO", what="JetStream account info")
    limits = await ask_limits(js, streams.items)
    return Target(account, streams, sourced(info.config for info in streams.items), limits, reserved=reserved)


async def make_plan(js: JetStream, job: RestoreJob, *, fresh: bool = False) -> Plan:
    """Compare the backup with the live stream, and decide. Raises RestoreError if the restore is impossible.

    `fresh`: the stream may have changed since the account was listed, so ask again.
    """
    backup, options, target = job.backup, job.options, job.target
    backup.require_valid()
    config = wanted_config(backup, options)
    check_stream_name(config["name"])
    checks.check_shape(config)
    config, warnings = checks.supported_config(config, backup.consumers, js, options.drop_unsupported)
    name = config["name"]
    existing = next((info for info in target.streams.items if info.name == name), None)
    if fresh or (existing is None and name in (*target.streams.missing, *target.streams.offline)):
        existing = await js.find_stream(name)
    config, relaxed = await possible_config(js, config, target.streams)
    warnings += [relaxed_warning(name, field) for field in relaxed]
    plan = Plan("create", name, config, relaxed=relaxed, warnings=tuple(warnings))
    if existing is not None:
        own_config = with_own_subjects(existing.config)
        if own_config is not None:
            existing = dataclasses.replace(existing, config=own_config)
        plan = await _examine(js, job, dataclasses.replace(plan, without_subjects=own_config is not None), existing)
        if plan.changes and not fresh:
            # The list can be seconds old, so decide with the newest state.
            return await make_plan(js, job, fresh=True)
        if plan.action != "replace" or (not options.replaces(existing) and not plan.leftover):
            return plan
    if not options.preflight:
        return plan
    return dataclasses.replace(plan, warnings=(*plan.warnings, *await preflight(js, job, config, existing)))


async def preflight(js: JetStream, job: RestoreJob, config: Json, existing: StreamInfo | None) -> list[Note]:
    """Find what makes the restore impossible, and raise RestoreError for it. Returns warnings."""
    backup, target, name = job.backup, job.target, config["name"]
    checks.check_storage(config, js)
    checks.check_interest(config, backup)
    checks.check_name(backup, existing, js)
    await checks.check_replicas(config, js)
    checks.check_subjects(config, target.streams.items)
    allow = Allowance(config, target.account, target.streams.items, js.line, target.planned)
    need = await checks.need_of(backup, allow)
    notes = checks.check_limits(config, allow, need, target.streams)
    clustered = js.clustered or is_far(js)
    ConsumerCheck(config, allow, target.limits, counted=not clustered).check(list(consumers_of(backup)))
    if job.check:
        target.planned[name] = StreamInfo(config, backup.state, "")
        notes += await predict_room(js, config, target.streams.items, target.planned)
    await checks.check_message_size(backup, js)
    if existing is not None:
        await ask_if_restorable(js, backup, config, existing, is_origin=name in target.sourced)
    return notes


async def _examine(js: JetStream, job: RestoreJob, plan: Plan, existing: StreamInfo) -> Plan:
    """The plan for a stream that exists, from its differences in messages, configuration and consumers."""
    backup, replace = job.backup, job.options.replaces(existing)
    existing, of_state, notes = await compare_live_stream(js, backup, existing, job.target.gone_back, replace=replace)
    listing: Listing[ConsumerInfo] = Listing(())
    if existing.state.consumer_count:
        listing = await wait_for_consumers(js, plan.name, (), _PATIENCE)
    silent = {*listing.missing, *listing.offline}
    of_config = compare.config_differences(same_but_starts(plan.config, existing.config), existing.config)
    of_consumers, absent = compare.consumer_differences(
        [record for record in expected_consumers(backup, js) if record.name not in silent],
        listing.items,
        existing.state.first_seq,
        str(existing.config.get("retention") or "limits"),
    )
    plan = dataclasses.replace(
        plan,
        action="none",
        existing=existing,
        existing_consumers=listing.items,
        differences=(*of_config, *of_state, *of_consumers),
        warnings=(*plan.warnings, *notes, *_not_compared(plan.name, silent)),
    )
    if compare.MARKER in (existing.config.get("metadata") or {}):
        # An interrupted restore left it. If all data is there, finish it. Otherwise replace the rest.
        if of_state:
            return dataclasses.replace(plan, action="replace", leftover=not published_since(backup, existing))
        return dataclasses.replace(plan, action="finish", absent=tuple(absent), config_update=True)
    if plan.differences:
        return dataclasses.replace(plan, action="replace")
    if absent:
        return dataclasses.replace(plan, action="finish", absent=tuple(absent))
    return plan


def _not_compared(stream: str, silent: t.AbstractSet[str]) -> list[Note]:
    text = f"stream {stream}: these consumers did not answer and were not compared: {', '.join(sorted(silent))}."
    return [Note("not_compared", text)] if silent else []
