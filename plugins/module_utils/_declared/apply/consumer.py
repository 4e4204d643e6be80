# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Makes one consumer as declared: a plan that changes nothing, then the requests."""

from __future__ import annotations

import contextlib
import dataclasses

from ..._base.changes import tracker
from ..._base.notes import Note
from ..._base.text import count
from ..._base.waiting import Deadline
from ..._nats.api import JetStream
from ..._nats.errors import ApiError, ConnectionLostError, NatsError, PermissionDeniedError
from ..._nats.fields import CONSUMER_FIELDS
from ..._nats.listing import subject_pages
from ..._nats.metadata import SETTLING, START, has_note, live_start, with_note, with_notes, without_note
from ..._nats.model import ConsumerInfo, Json, StreamInfo, is_queue
from ..._nats.normal import changes, normal_consumer
from ..._nats.subjects import check_consumer_name, filters_of
from ..._repository.errors import LockedError
from ..._restore.live.claims import takes
from ..._restore.live.consumer_record import (
    Record,
    forget,
    is_copied_queue,
    record_of,
    remember,
    stand_in,
    stand_in_name,
)
from ..._restore.live.consumers import (
    create_from,
    find_consumer,
    is_movable,
    note_on_policy,
    remove_consumer,
    starts_there,
)
from ..._restore.live.marker import RestoreLock
from ..._restore.live.position import position
from ..declaration import consumer_request
from ..desired import Doubt, compare_consumer
from ..limits import compared, is_highest
from .consumer_checks import (
    beyond,
    can_lose,
    check_consumer,
    claims_after,
    consumer_warnings,
    refused,
    require_rights,
    require_room,
    with_losses,
)
from .model import UNKNOWN, ApplyError, ConsumerPlan, Rules, Unknown, require_consent
from .replicas import wait_for_consumer
from .stream_checks import bars_updates

# In a cluster, a consumer shows a changed pause some milliseconds after the answer.
_PATIENCE = 5.0
_LARGEST = (1 << 31) - 2
# Seconds in which another run answers that began at the same moment.
_SAME_MOMENT = 0.25


async def apply_consumer(js: JetStream, plan: ConsumerPlan, rules: Rules) -> ConsumerInfo | None:
    """Carry out a plan. Returns the consumer as it is now, `None` if it is absent."""
    return (await carry_out_consumer(js, plan, rules))[0]


async def carry_out_consumer(js: JetStream, plan: ConsumerPlan, rules: Rules) -> tuple[ConsumerInfo | None, int]:
    """The same, with the sequence at which a consumer that was created again begins."""
    stream, name, start = plan.stream.name, plan.name, plan.start
    if plan.wanted is None:
        if plan.live:
            await remove_consumer(js, stream, name)
        if plan.record:
            await forget(js, stream, name)
        return None, start
    if plan.action == "none":
        return plan.live, start
    if plan.action == "recreate":
        made, start = await create_again(js, plan, plan.wanted)
    else:
        made = await _send(js, plan, plan.wanted)
        if plan.record:
            await forget(js, stream, name)
    deadline, looked = Deadline(_PATIENCE), False
    while True:
        now = normal_consumer(made.config, plan.stream.config.get("consumer_limits"))
        # Through the normal form again, because the pause can have ended since the plan.
        kept = [one for one in changes(normal_consumer(plan.wanted), now, CONSUMER_FIELDS) if one.name not in plan.left]
        late = [one.name for one in kept] == ["pause_until"] and deadline.left > 0
        if not kept or (looked and not late):
            break
        if looked:
            await deadline.pause(0.05)
        # After a restart or a restore, a server answers the first update with the old configuration.
        made, looked = await find_consumer(js, stream, name) or made, True
    if kept:
        one = kept[0]
        text = (
            f"consumer {stream} > {name}: the server stored {one.name} as {one.shown[1]!r} instead of {one.shown[0]!r}."
        )
        raise ApplyError(f"{text} Declare the server's value, or change the conflicting fields.", changed=True)
    if has_note(made.config, SETTLING):
        await wait_for_consumer(js, plan.stream, name, rules.wait_timeout)
        made = await js.create_consumer(stream, without_note(made.config, SETTLING))
    return made, start


def unplanned_warnings(plan: ConsumerPlan, made: ConsumerInfo | None) -> tuple[Note, ...]:
    """The warning about a consumer that could not be moved as planned."""
    note = note_on_policy(plan.stream.name, plan.name)
    changed = plan.action == "recreate" and made is not None and made is not plan.live and has_note(made.config, START)
    return (note,) if changed and note not in plan.warnings else ()


async def _send(js: JetStream, plan: ConsumerPlan, wanted: Json) -> ConsumerInfo:
    stream, name = plan.stream.name, plan.name
    if plan.live:
        wanted = with_notes(live_start(wanted, plan.live.config), plan.live.config)
        if js.clustered and any(one.name == "num_replicas" for one in plan.changes):
            wanted = with_note(wanted, SETTLING)
    body = {"stream_name": stream, "config": consumer_request(wanted, plan.left), "action": plan.action}
    made = ConsumerInfo.parse(
        await js.call(
            f"CONSUMER.DURABLE.CREATE.{stream}.{name}", body, what=f"{plan.action} consumer {stream} > {name}"
        )
    )
    tracker.record()
    if plan.live is None or "pause_until" not in {one.name for one in plan.changes}:
        return made
    # An update keeps the pause as it is.
    until = {"pause_until": wanted["pause_until"]} if wanted["pause_until"] else {}
    await js.call(f"CONSUMER.PAUSE.{stream}.{name}", until, what=f"pause consumer {stream} > {name}")
    return await find_consumer(js, stream, name) or made


# ------------------------------------------------------------
# Compares one consumer with its declaration, and decides. Changes nothing.


async def plan_consumer(
    js: JetStream, stream: StreamInfo, name: str, declared: Json | None, rules: Rules
) -> ConsumerPlan:
    """`plan_step` for the only consumer of its stream that changes. Raises ApplyError also for its losses."""
    plan = await plan_step(js, stream, name, declared, rules)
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

    `stream`: as it is, or as it will be; without `created` it does not exist yet. `declared`: from `parsed`,
    `None` if the consumer is to be absent. Raises ApplyError for what is refused.
    """
    check_consumer_name(name)
    found = await find_consumer(js, stream.name, name) if isinstance(live, Unknown) and stream.created else live
    found = None if isinstance(found, Unknown) else found
    record = record_of(stream, name)
    if found and (found.config.get("sourcing") or found.config.get("direct")):
        text = (
            "cannot manage an internal consumer. The server created it for a mirror or sourcing stream: change "
            "that stream instead."
        )
        raise refused(stream.name, name, text, error="update_impossible")
    if declared is None:
        return await _plan_absence(js, ConsumerPlan(stream, name, "none", found, None, record=record))
    if found and not found.durable:
        text = (
            "an ephemeral consumer has this name until its client disconnects and the server deletes it. Choose "
            "another name, or delete it with state: absent and run this again."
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


async def _limited_batch(js: JetStream, plan: ConsumerPlan, declared: Json, wanted: Json) -> tuple[Note, ...]:
    """The warning about a new consumer that is declared without a limit for requests, on a server that has one."""
    if plan.live or declared.get("max_batch") != 0 or wanted["deliver_subject"] or not plan.stream.created:
        return ()
    text = f"consumer {plan.stream.name} > {plan.name}: the server replaces max_batch 0 with its own limit."
    limited = await is_highest(js, Doubt(plan.stream.name, "max_batch", _LARGEST))
    text += " Omit max_batch."
    note = Note("declaration_ignored", text, cause="value_replaced", stream=plan.stream.name, consumer=plan.name)
    return (note,) if limited else ()


async def _has_passed_jobs(js: JetStream, stream: StreamInfo, found: ConsumerInfo, wanted: Json) -> bool:
    """Whether a work queue has jobs for a wider filter. An updated consumer never goes back to them; a new one does."""
    before = filters_of(found.config)
    if stream.config.get("retention") != "workqueue" or not stream.state.messages:
        return False
    for gained in beyond(filters_of(wanted), before):
        async for subjects in subject_pages(js, stream.name, gained, f"stream {stream.name}"):
            if any(not takes(before, one) for one in subjects):
                return True
    return False


async def _plan_again(js: JetStream, plan: ConsumerPlan) -> ConsumerPlan:
    found, record, stream = plan.live, plan.record, plan.stream
    field = bars_updates(stream.config)
    if field and record is None:
        text = (
            f"it must be recreated, but its stream is sealed and has {field}. The server rejects all updates to "
            "such a stream, so the consumer position cannot be recorded. Leave the consumer unchanged, or declare "
            "a new one under another name."
        )
        raise refused(stream.name, plan.name, text, error="update_impossible")
    interest = stream.config.get("retention") == "interest"
    require_rights(js, stream, plan.name, stand_in=interest or await is_copied_queue(js, stream))
    start = await position(js, stream, found) if found else 0
    if record and (found is None or record.lost(found)):
        start = record.start
    if record is None and interest:
        why = " Recreating a consumer requires a temporary extra consumer to retain its messages."
        require_room(stream, plan.name, await js.call("INFO", what="JetStream account info"), why=why)
    wanted = plan.wanted or {}
    movable = is_movable(js, wanted) and start >= int(wanted.get("opt_start_seq") or 0)
    if start and stream.config.get("retention") != "workqueue" and not (movable or starts_there(stream, wanted, start)):
        plan = dataclasses.replace(plan, warnings=(*plan.warnings, note_on_policy(stream.name, plan.name)))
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
            "interest": f"discard up to {many} that it has not acknowledged, unless another consumer has interest",
            "workqueue": f"leave {many} in the work queue without a consumer",
        }[stream.config["retention"]]
        text = f"deleting it would {what}. Set force or allow_data_loss to delete it anyway."
        raise refused(stream.name, plan.name, text, error="consumer_has_messages")


# ------------------------------------------------------------
# Deletes a consumer and creates it again at its position, because the server cannot change one of its fields.
#
# Messages that come meanwhile are not lost: limits and work-queue streams keep them, and on an interest stream another
# consumer stands in. A note in the stream has the position and the configuration. If this run is killed, the next one
# continues.


async def create_again(js: JetStream, plan: ConsumerPlan, wanted: Json) -> tuple[ConsumerInfo, int]:
    """Carry out a plan whose action is `recreate`. Returns the new consumer, and where it begins. Raises ApplyError.

    The old consumer went on since the plan. So it can begin later than the plan says.
    """
    what = f"{plan.stream.name} > {plan.name}"
    locked = LockedError(
        f"consumer {what}: another run is recreating it. Wait for that run to finish, then run this again."
    )
    try:
        async with RestoreLock(js, what) as lock:
            if await lock.others(_SAME_MOMENT):
                raise locked
            return await _create_again(js, plan, wanted)
    except LockedError:
        raise locked from None


async def _create_again(js: JetStream, plan: ConsumerPlan, wanted: Json) -> tuple[ConsumerInfo, int]:
    stream = await js.stream_info(plan.stream.name)
    record = await _noted(js, stream, plan)
    if stream.config.get("retention") == "interest" or await is_copied_queue(js, stream):
        try:
            await stand_in(js, stream, plan.name, record, stand_in_name(plan.name))
        except (ApiError, PermissionDeniedError):
            await forget(js, stream.name, plan.name)
            raise
    start, old = record.start, await find_consumer(js, stream.name, plan.name)
    if old and start and not record.lost(old):
        start = max(start, await position(js, stream, old))
    await remove_consumer(js, stream.name, plan.name)
    try:
        made = await create_from(js, stream, consumer_request(wanted, plan.left), start)
    except ConnectionLostError:
        raise  # the caller connects again, and the note says where to go on
    except NatsError as exc:
        raise await _failed(js, stream, plan.name, record, start, exc) from exc
    await forget(js, stream.name, plan.name)
    return made, start or plan.start


async def _noted(js: JetStream, stream: StreamInfo, plan: ConsumerPlan) -> Record:
    """The note of a killed run if the consumer is not at its position since then; else a new one."""
    record, old = record_of(stream, plan.name), await find_consumer(js, stream.name, plan.name)
    if record and (old is None or record.lost(old)):
        return record
    old = old or plan.live
    if old is None:
        raise ApplyError(
            f"consumer {stream.name} > {plan.name}: another client changed it during this run. Run this again."
        )
    # An earlier run can have left it. A user who may not delete consumers gets the error now, when nothing has changed.
    await remove_consumer(js, stream.name, stand_in_name(plan.name))
    start = 0 if stream.config.get("retention") == "workqueue" else await position(js, stream, old)
    record = Record(old.created, start, old.config)
    await remember(js, stream, plan.name, record)
    return record


async def _failed(
    js: JetStream, stream: StreamInfo, name: str, record: Record, start: int, exc: NatsError
) -> ApplyError:
    """The error about a consumer that could not be created again. If the server refused it, the old one comes back."""
    what = f"consumer {stream.name} > {name}"
    if isinstance(exc, ApiError):
        try:
            await remove_consumer(js, stream.name, name)
            await create_from(js, stream, consumer_request({**record.config, "name": name}), start)
            await forget(js, stream.name, name)
        except NatsError:
            pass
        else:
            text = (
                f"{what}: the server rejected the new configuration: {exc.description}. The original consumer was "
                "restored at its position."
            )
            return ApplyError(text, error="consumer_refused", err_code=exc.err_code)
    return ApplyError(
        f"{what} was deleted, but could not be recreated: {exc} Run this again to recreate it at sequence "
        f"{start or 1}.",
        error="consumer_deleted",
        changed=True,
    )
