# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compares one consumer with its declaration, and decides. Changes nothing."""

from __future__ import annotations

import contextlib
import dataclasses

from .._archive.subjects import filters_of
from .._nats.api import JetStream
from .._nats.errors import PermissionDeniedError
from .._nats.listing import subject_pages
from .._nats.model import ConsumerInfo, Json, StreamInfo, is_queue
from .._nats.subjects import check_consumer_name
from .._restore.live.position import position
from .._state.desired import Doubt, compare_consumer
from .._state.normal import normal_consumer
from .._state.notes import SETTLING, has_note
from .._text.amounts import count
from .claims import takes
from .consumer_checks import check_consumer, consumer_warnings, refused, require_rights, require_room
from .consumer_losses import beyond, can_lose, claims_after, with_losses
from .consumer_record import find_consumer, is_copied_queue, record_of
from .limits import compared, is_highest
from .model import UNKNOWN, ConsumerPlan, Rules, Unknown, require_consent

_LARGEST = (1 << 31) - 2


async def plan_consumer(
    js: JetStream,
    stream: StreamInfo,
    name: str,
    declared: Json | None,
    rules: Rules,
    live: ConsumerInfo | Unknown | None = UNKNOWN,
) -> ConsumerPlan:
    """L(plan_step) for the only consumer of its stream that changes. Raises ApplyError also for its losses."""
    plan = await plan_step(js, stream, name, declared, rules, live)
    if can_lose(stream, [plan]):
        every: tuple[ConsumerInfo, ...] = (plan.live,) if plan.live else ()
        with contextlib.suppress(PermissionDeniedError):  # then no other consumer is known to keep a message
            every = (await js.consumers(stream.name)).items
        (plan,) = await with_losses(js, stream, [plan], await claims_after(js, stream, [plan], every))
    if plan.wanted is not None:
        require_consent(f"consumer {stream.name} > {name}", plan.losses, rules)
    elif not (rules.force or rules.allow_data_loss):
        _require_idle(plan)
    return plan


async def plan_step(
    js: JetStream,
    stream: StreamInfo,
    name: str,
    declared: Json | None,
    rules: Rules,
    live: ConsumerInfo | Unknown | None = UNKNOWN,
) -> ConsumerPlan:
    """Compare a consumer with its declaration, and decide. Changes nothing, and counts no losses.

    C(stream): as it is, or as it will be; without C(created) it does not exist yet. C(declared): from L(parsed),
    C(None) if the consumer is to be absent. Raises ApplyError for what is refused.
    """
    check_consumer_name(name)
    found = await find_consumer(js, stream.name, name) if isinstance(live, Unknown) and stream.created else live
    found = None if isinstance(found, Unknown) else found
    record = record_of(stream, name)
    if found and (found.config.get("sourcing") or found.config.get("direct")):
        text = "a server made it, to copy the messages to another stream. It belongs to that stream."
        raise refused(stream.name, name, text, error="update_impossible")
    if declared is None:
        return await _plan_absence(js, ConsumerPlan(stream, name, "none", found, None, record=record))
    if found and not found.durable:
        text = (
            "it is ephemeral. A client made it, and the server deletes it when the client is gone. Choose another name,"
            " or delete it with state: absent and run again."
        )
        raise refused(stream.name, name, text, error="update_impossible")
    return await _plan_presence(js, ConsumerPlan(stream, name, "none", found, None, record=record), declared, rules)


async def _plan_presence(js: JetStream, plan: ConsumerPlan, declared: Json, rules: Rules) -> ConsumerPlan:
    stream, found, record = plan.stream, plan.live, plan.record
    before = found.config if found else record.config if record else None
    if found and record and found.created != record.created and not rules.complete:
        # A killed run created it, and paused it until it is at its position.
        declared = {"pause_until": normal_consumer(record.config)["pause_until"], **declared}
    seen = await compared(
        js, lambda limits: compare_consumer(stream.config, plan.name, declared, before, limits, complete=rules.complete)
    )
    wanted, differing = seen.wanted, seen.changes
    replaced = (*seen.replaced, *await _limited_batch(js, plan, declared, wanted))
    warnings = (*consumer_warnings(stream, wanted, found), *replaced)
    plan = dataclasses.replace(
        plan, wanted=wanted, changes=differing, warnings=warnings, left=seen.left, replaced=replaced
    )
    if found is None and record is None:
        require_room(stream, plan.name, await js.call("INFO", what="JetStream account info"))
        plan = dataclasses.replace(plan, action="create")
    elif (
        found is None
        or any(one.refusal(js.line) for one in differing)
        or (record and record.lost(found))
        or await _has_passed_jobs(js, stream, found, wanted)
    ):
        plan = await _plan_again(js, plan)
    elif differing or record or has_note(found.config, SETTLING):
        plan = dataclasses.replace(plan, action="update")
    else:
        return plan
    partitions = found is None or any(one.name == "filter_subjects" for one in differing)
    await check_consumer(js, stream, wanted, partitions=partitions, left=plan.left)
    return plan


async def _limited_batch(js: JetStream, plan: ConsumerPlan, declared: Json, wanted: Json) -> tuple[str, ...]:
    """The warning about a new consumer that is declared without a limit for requests, on a server that has one."""
    if plan.live or declared.get("max_batch") != 0 or wanted["deliver_subject"] or not plan.stream.created:
        return ()
    text = f"consumer {plan.stream.name} > {plan.name}: the server makes max_batch its own limit, not 0."
    limited = await is_highest(js, Doubt(plan.stream.name, "max_batch", _LARGEST))
    return (f"{text} Leave max_batch out.",) if limited else ()


async def _has_passed_jobs(js: JetStream, stream: StreamInfo, found: ConsumerInfo, wanted: Json) -> bool:
    """Whether a work queue has jobs for a wider filter. An updated consumer never goes back to them; a new one does."""
    before = filters_of(found.config)
    if stream.config.get("retention") != "workqueue" or not stream.state.get("messages"):
        return False
    for gained in beyond(filters_of(wanted), before):
        async for subjects in subject_pages(js, stream.name, gained, f"stream {stream.name}"):
            if any(not takes(before, one) for one in subjects):
                return True
    return False


async def _plan_again(js: JetStream, plan: ConsumerPlan) -> ConsumerPlan:
    found, record, stream = plan.live, plan.record, plan.stream
    interest = stream.config.get("retention") == "interest"
    require_rights(js, stream, plan.name, stand_in=interest or await is_copied_queue(js, stream))
    start = await position(js, stream, found) if found else 0
    if record and (found is None or record.lost(found)):
        start = record.start
    if record is None and interest:
        why = " It has to take one more for a moment, which keeps the messages meanwhile."
        require_room(stream, plan.name, await js.call("INFO", what="JetStream account info"), why=why)
    return dataclasses.replace(plan, action="recreate", start=start, again=found.num_ack_pending if found else 0)


async def _plan_absence(js: JetStream, plan: ConsumerPlan) -> ConsumerPlan:
    found = plan.live
    if found is None:
        return dataclasses.replace(plan, action="delete" if plan.record else "none")
    start = await position(js, plan.stream, found)
    return dataclasses.replace(plan, action="delete", start=start, again=found.num_ack_pending)


def _require_idle(plan: ConsumerPlan) -> None:
    """Refuse to delete a consumer that still needs messages of a queue, also those that it has given up."""
    found, stream = plan.live, plan.stream
    waiting = max(found.num_pending + found.num_ack_pending, sum(one.messages for one in plan.losses)) if found else 0
    if waiting and is_queue(stream.config):
        many = count(waiting, "message")
        what = {
            "interest": f"the server deletes {many} that it still needs, if no other consumer needs them",
            "workqueue": f"nobody takes the {many} that wait for it, until another consumer does",
        }[stream.config["retention"]]
        text = f"without it, {what}. Set force or allow_data_loss to delete it."
        raise refused(stream.name, plan.name, text, error="consumer_has_messages")
