# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Returns consumers of a live stream to their backed-up positions. It sends no request that changes the stream.

A killed run needs no record: the backup still has the positions, and the next run creates what is missing.
"""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import typing as t

from ..._base.changes import tracker
from ..._base.progress import meter
from ..._base.text import count, listing
from ..._base.threads import to_its_end
from ..._nats.api import JetStream
from ..._nats.errors import ApiError, ConnectionLostError, NatsError, OptionsError, PermissionDeniedError
from ..._nats.metadata import START, has_note
from ..._nats.model import StreamInfo
from ..._nats.session import Session
from ..._repository.checks.backup import Backup
from ..._repository.errors import RestoreError
from ..._repository.local.chain import chained
from ..._repository.local.open_data import lasting_path, open_data, require_digest
from ..._repository.results import RestoreResult
from ..._snapshot.rewrite.selection import Selection
from ..job import RestoreJob
from ..live.consumer_record import Record, stand_in, stand_in_name
from ..live.consumers import create_from, note_on_policy, remove_consumer, wait_for_assignment_check
from ..live.marker import RestoreLock
from ..merge.stored import Stored
from ..outcome import check_warnings
from ..preflight.orphans import refusal_for
from .plan import Reset, ResetPlan, Way, ack_floor, live_position, plan_resets, refused


@contextlib.asynccontextmanager
async def opened(backup: Backup, selection: Selection) -> t.AsyncIterator[Stored]:
    """The backup with its consumers, at the time that `selection` names. Raises BackupError and OptionsError."""
    backup.require_valid()
    if selection.until_ns and selection.until_ns < backup.newest and not chained(backup):
        raise OptionsError(
            f"Backup {backup.address} has no incremental backups, so it has the consumer positions of only one time. "
            "Remove until, and select an earlier backup."
        )
    await require_digest(backup)
    with open_data(backup) as data:
        yield await to_its_end(functools.partial(Stored, backup, lasting_path(data, backup.data), selection))


async def reset_consumers(session: Session, job: RestoreJob) -> RestoreResult:
    """Carry out the option `reset_consumers` for one stream, or with `job.check` say what would happen."""
    if job.listed is None and await session.run(lambda js: js.find_stream(job.name)) is None:
        why = "it does not exist. Restore it without reset_consumers, which also restores its consumers."
        raise RestoreError(f"Cannot reset consumers of stream {job.name}: {why}", error="stream_not_found")
    first: list[RestoreResult] = []

    async def attempt(js: JetStream) -> RestoreResult:
        async with contextlib.AsyncExitStack() as held:
            if not job.check:
                await held.enter_async_context(RestoreLock(js, job.name))
            with meter.waiting(f"Comparing the consumers of {job.name} with the backup"):
                plan = await plan_resets(js, job, stored, await js.stream_info(job.name))
            result = _allowed(job, plan)
            if job.check:
                return result
            # After a lost connection, the new plan has only what is left.
            first.append(result)
            await _execute(js, plan)
            return await _verified(js, plan, first[0])

    async with opened(job.backup, job.options.selection) as stored:
        return await session.run(attempt)


def _allowed(job: RestoreJob, plan: ResetPlan) -> RestoreResult:
    """The predicted result. Raises RestoreError if the options do not allow the plan."""
    info, changes = plan.info, plan.changes
    result = RestoreResult(
        info.name,
        "would_reset" if changes or plan.leftovers else "unchanged",
        job.backup.address,
        state=info.state,
        consumers=info.state.consumer_count,
        consumers_reset=tuple(one.to_result() for one in plan.resets),
        before={one.name: {"position": one.old} for one in changes if one.live},
        after={one.name: {"position": one.new} for one in changes},
        warnings=tuple(note for one in plan.resets for note in one.notes),
    )
    dropping = [one for one in changes if one.dropped.messages]
    if dropping and not job.options.allow_data_loss:
        bound = "" if all(one.dropped.exact for one in dropping) else "up to "
        why = (
            f"the server would delete {bound}{count(sum(one.dropped.messages for one in dropping), 'message')} that no "
            f"consumer needs after the reset of {listing(one.name for one in dropping)}. To accept the loss, set "
            "allow_data_loss."
        )
        error = refused(info.name, why, "would_lose_messages")
        error.values = {"consumers_reset": list(result.consumers_reset)}
        raise error
    if result.changed:
        # A new consumer extends the meta log, as a restored stream does.
        if refusal := refusal_for("", job.target.orphans, job.options.accept_loss_of):
            raise refusal
        check_warnings(result, job.options)
    return result


async def _execute(js: JetStream, plan: ResetPlan) -> None:
    """An interest stream deletes a message as soon as no consumer needs it. So the lowest positions come first."""
    info = plan.info
    if any(one.way is Way.RECREATE for one in plan.changes):
        await wait_for_assignment_check(js, info)
    await _protect(js, plan)
    for one in sorted(plan.changes, key=lambda one: (one.way is Way.RECREATE, one.new)):
        if one.way is Way.MOVE:
            await js.reset_consumer(info.name, one.name, one.start)
        else:
            await _create(js, info, one)
        tracker.record()
    for name in {*plan.leftovers, *(stand_in_name(one.name) for one in plan.guarded)}:
        await remove_consumer(js, info.name, name)


async def _protect(js: JetStream, plan: ResetPlan) -> None:
    """Create a stand-in for each guarded consumer, which keeps its messages while it does not exist."""
    info, made = plan.info, list[str]()
    for one in plan.guarded:
        name = stand_in_name(one.name)
        try:
            await stand_in(js, info, one.name, Record("", one.start, one.config), name)
        except (ApiError, PermissionDeniedError) as exc:
            for other in set(made).difference(plan.leftovers):
                await remove_consumer(js, info.name, other)
            why = f"recreating {one.name} requires a temporary extra consumer to retain its messages: {exc.message}"
            raise refused(info.name, why, "consumer_refused") from exc
        made.append(name)


async def _create(js: JetStream, info: StreamInfo, one: Reset) -> None:
    if one.live:
        await remove_consumer(js, info.name, one.name)
    try:
        await create_from(js, info, one.config, one.start)
    except ConnectionLostError:
        raise
    except NatsError as exc:
        what = "was deleted, but could not be recreated" if one.live else "could not be created"
        raise RestoreError(
            f"Consumer {info.name} > {one.name} {what}: {exc.message} If its application creates it, stop that "
            "application. Then run this again.",
            error="consumer_deleted" if one.live else "consumer_refused",
        ) from exc


async def _verified(js: JetStream, plan: ResetPlan, result: RestoreResult) -> RestoreResult:
    """The result after the execution. Workers may have moved a consumer on, so only a lower position is wrong."""
    if not result.changed:
        return result
    info, notes = await js.stream_info(plan.info.name), list(result.warnings)
    live = {one["consumer"]: await js.consumer_info(info.name, one["consumer"]) for one in result.consumers_reset}
    for one in plan.changes:
        now = live[one.name]
        found = max((await live_position(js, info, now))[0], info.state.first_seq - 1)
        if one.start and found < min(one.new, info.last_seq):
            raise RestoreError(
                f"Consumer {info.name} > {one.name} is at position {found} after its reset to {one.new}. Stop any "
                "application that recreates it, then run this again.",
                error="verification_failed",
            )
        if one.way is not Way.MOVE and has_note(now.config, START) and note_on_policy(info.name, one.name) not in notes:
            notes.append(note_on_policy(info.name, one.name))
    return dataclasses.replace(
        result,
        status="reset",
        state=info.state,
        consumers=info.state.consumer_count,
        consumers_created=tuple(one["consumer"] for one in result.consumers_reset if one["action"] == Way.CREATE.value),
        consumers_reset=tuple({**one, "ack_floor": ack_floor(live[one["consumer"]])} for one in result.consumers_reset),
        warnings=tuple(notes),
    )
