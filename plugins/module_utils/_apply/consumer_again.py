# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Deletes a consumer and creates it again at its position, because the server cannot change one of its fields.

Messages that come meanwhile are not lost: limits and work-queue streams keep them, and on an interest stream another
consumer stands in. A note in the stream has the position and the configuration. If this run is killed, the next one
continues.
"""

from __future__ import annotations

from .._files.waiting import retried
from .._nats.api import JetStream
from .._nats.errors import ApiError, ConnectionLostError, NatsError, PermissionDeniedError, RequestTimeoutError
from .._nats.model import ConsumerInfo, Json, StreamInfo
from .._repository.errors import LockedError
from .._restore.live.position import position
from .._restore.live.recreate_consumer import create_at
from .._restore.live.restore_marker import RestoreLock
from .._state.declared import consumer_request
from .._state.notes import starting_at
from .consumer_record import (
    Record,
    find_consumer,
    forget,
    is_copied_queue,
    record_of,
    remember,
    remove_consumer,
    stand_in,
    stand_in_name,
)
from .model import ApplyError, ConsumerPlan

# CONSUMER.RESET refuses the others.
_MOVABLE = ("all", "by_start_sequence", "by_start_time")
# In a cluster, servers can still have the old consumer for a moment after its deletion.
_STILL_THERE = (10012, 10013, 10105, 10148)
_PATIENCE = 5.0
# Seconds in which another run answers that began at the same moment.
_SAME_MOMENT = 0.25


async def create_again(js: JetStream, plan: ConsumerPlan, wanted: Json) -> tuple[ConsumerInfo, int]:
    """Carry out a plan whose action is C(recreate). Returns the new consumer, and where it begins. Raises ApplyError.

    The old consumer went on since the plan. So it can begin later than the plan says.
    """
    what = f"{plan.stream.name} > {plan.name}"
    locked = LockedError(f"consumer {what}: another run creates it again too. Wait for it to end, then run again.")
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
        made = await _create(js, stream, consumer_request(wanted, plan.left), start)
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
        raise ApplyError(f"consumer {stream.name} > {plan.name}: somebody else changes it too. Run again.")
    # An earlier run can have left it. A user who may not delete consumers gets the error now, when nothing has changed.
    await remove_consumer(js, stream.name, stand_in_name(plan.name))
    start = 0 if stream.config.get("retention") == "workqueue" else await position(js, stream, old)
    record = Record(old.created, start, old.config)
    await remember(js, stream, plan.name, record)
    return record


async def _create(js: JetStream, stream: StreamInfo, config: Json, start: int) -> ConsumerInfo:
    """Create a consumer that begins at C(start); 0 and 1 mean its own start."""
    policy = config.get("deliver_policy", "all")
    if not start or (start == 1 and policy == "all"):
        return await _patiently(js, stream.name, config)
    if js.line.resets_consumers and policy in _MOVABLE:
        try:
            differs = await create_at(js, stream.name, config, start)
            found = await find_consumer(js, stream.name, config["name"])
            if found and not differs:
                return found
        except (ApiError, PermissionDeniedError, RequestTimeoutError):
            pass  # it gets a deliver policy that starts there
        await remove_consumer(js, stream.name, config["name"])
    return await _patiently(js, stream.name, starting_at(config, start))


async def _patiently(js: JetStream, stream: str, config: Json) -> ConsumerInfo:
    return await retried(
        lambda: js.create_consumer(stream, config),
        lambda exc: isinstance(exc, ApiError) and exc.err_code in _STILL_THERE,
        _PATIENCE,
        pause=0.1,
    )


async def _failed(
    js: JetStream, stream: StreamInfo, name: str, record: Record, start: int, exc: NatsError
) -> ApplyError:
    """The error about a consumer that could not be created again. If the server refused it, the old one comes back."""
    what = f"consumer {stream.name} > {name}"
    if isinstance(exc, ApiError):
        try:
            await remove_consumer(js, stream.name, name)
            await _create(js, stream, consumer_request({**record.config, "name": name}), start)
            await forget(js, stream.name, name)
        except NatsError:
            pass
        else:
            text = f"{what}: the server refused the new one: {exc.description}. The old one is back at its position."
            return ApplyError(text, error="consumer_refused", err_code=exc.err_code)
    return ApplyError(
        f"{what} was deleted, and not created again: {exc} Run again. It will continue from sequence {start or 1}.",
        error="consumer_deleted",
        changed=True,
    )
