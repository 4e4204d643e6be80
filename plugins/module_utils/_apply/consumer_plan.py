# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compares one consumer with its declaration, and decides. Changes nothing."""

from __future__ import annotations

import dataclasses
import time

from .._archive.times import parse_ns
from .._nats.api import JetStream
from .._nats.model import ConsumerInfo, Json, StreamInfo
from .._nats.subjects import check_consumer_name
from .._restore.live.position import position
from .._state.compare import Change, changes
from .._state.consumer_fields import CONSUMER_FIELDS
from .._state.declared import wanted_consumer
from .._state.normal import normal_consumer
from .._text.amounts import count
from .consumer_checks import check_consumer, consumer_warnings, refused, require_rights, require_room
from .consumer_record import Record, find_consumer, record_of
from .model import UNKNOWN, Rules, Unknown


@dataclasses.dataclass(frozen=True)
class ConsumerPlan:
    """What has to be done to one consumer. C(action): C(none), C(create), C(update), C(recreate) or C(delete).

    C(wanted): the normal form with its name, C(None) if the consumer is to be absent. C(start): the sequence at which a
    consumer that is created again, or deleted, has arrived. C(again): how many delivered messages wait for their
    acknowledgement, and will be delivered again. C(record): what a killed run left.
    """

    stream: StreamInfo
    name: str
    action: str
    live: ConsumerInfo | None
    wanted: Json | None
    changes: tuple[Change, ...] = ()
    warnings: tuple[str, ...] = ()
    start: int = 0
    again: int = 0
    record: Record | None = None


async def plan_consumer(
    js: JetStream,
    stream: StreamInfo,
    name: str,
    declared: Json | None,
    rules: Rules,
    live: ConsumerInfo | Unknown | None = UNKNOWN,
) -> ConsumerPlan:
    """Compare a consumer with its declaration, and decide. Changes nothing.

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
        return await _plan_absence(js, ConsumerPlan(stream, name, "none", found, None, record=record), rules)
    if found and not found.durable:
        text = (
            "it is ephemeral. A client made it, and the server deletes it when the client is gone. Choose another name,"
            " or delete it with state: absent and run again."
        )
        raise refused(stream.name, name, text, error="update_impossible")
    return await _plan_presence(js, ConsumerPlan(stream, name, "none", found, None, record=record), declared, rules)


async def _plan_presence(js: JetStream, plan: ConsumerPlan, declared: Json, rules: Rules) -> ConsumerPlan:
    stream, found, record = plan.stream, plan.live, plan.record
    limits = stream.config.get("consumer_limits")
    before = found.config if found else record.config if record else None
    now = awake(normal_consumer(before, limits)) if before is not None else None
    base = now
    if now and found and record and found.created != record.created:
        # A killed run created it, and paused it until it is at its position.
        base = {**now, "pause_until": normal_consumer(record.config)["pause_until"]}
    wanted = awake(wanted_consumer(plan.name, declared, base, complete=rules.complete, limits=limits))
    differing = tuple(changes(now, wanted, CONSUMER_FIELDS)) if now is not None else ()
    warnings = consumer_warnings(stream, wanted, found)
    plan = dataclasses.replace(plan, wanted=wanted, changes=differing, warnings=warnings)
    if found is None and record is None:
        require_room(stream, plan.name, await js.call("INFO", what="JetStream account info"))
        plan = dataclasses.replace(plan, action="create")
    elif found is None or any(one.refusal(js.line) for one in differing) or (record and record.lost(found)):
        plan = await _plan_again(js, plan)
    elif differing or record:
        plan = dataclasses.replace(plan, action="update")
    else:
        return plan
    partitions = now is None or now["filter_subjects"] != wanted["filter_subjects"]
    await check_consumer(js, stream, wanted, partitions=partitions)
    return plan


def awake(config: Json) -> Json:
    """C(config) without a pause that is over."""
    until = config.get("pause_until")
    return {**config, "pause_until": None} if until and parse_ns(until) <= time.time_ns() else config


async def _plan_again(js: JetStream, plan: ConsumerPlan) -> ConsumerPlan:
    found, record, stream = plan.live, plan.record, plan.stream
    require_rights(js, stream, plan.name)
    start = await position(js, stream, found) if found else 0
    if record and (found is None or record.lost(found)):
        start = record.start
    if record is None and stream.config.get("retention") == "interest":
        why = " It has to take one more for a moment, which keeps the messages meanwhile."
        require_room(stream, plan.name, await js.call("INFO", what="JetStream account info"), why=why)
    return dataclasses.replace(plan, action="recreate", start=start, again=found.num_ack_pending if found else 0)


async def _plan_absence(js: JetStream, plan: ConsumerPlan, rules: Rules) -> ConsumerPlan:
    found, stream = plan.live, plan.stream
    if found is None:
        return dataclasses.replace(plan, action="delete" if plan.record else "none")
    waiting, retention = found.num_pending + found.num_ack_pending, stream.config.get("retention", "limits")
    if waiting and retention != "limits" and not rules.force:
        many = count(waiting, "message")
        what = {
            "interest": f"the server deletes {many} that it still needs, if no other consumer needs them",
            "workqueue": f"nobody takes the {many} that wait for it, until another consumer does",
        }[retention]
        raise refused(
            stream.name, plan.name, f"without it, {what}. Set force to delete it.", error="consumer_has_messages"
        )
    start = await position(js, stream, found)
    return dataclasses.replace(plan, action="delete", start=start, again=found.num_ack_pending)
