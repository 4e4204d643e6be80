# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Runs a restore's job: make a plan, decide about conflicts, execute the plan, and try again if others interfere."""

from __future__ import annotations

import dataclasses
import itertools
import time
import typing as t

from .._base.notes import Note
from .._base.text import count
from .._nats.api import JetStream
from .._nats.errors import ApiError
from .._repository.checks.backup import Backup, warnings_of
from .._repository.errors import ConflictError, CriticalWarningError
from .._repository.local.chain import chained
from .._repository.local.safety import REPLACED
from .._repository.results import RestoreResult
from .execute import OccupiedError, execute
from .job import RestoreJob
from .live.delete import clear_probe
from .live.fence import give_subjects_back
from .live.marker import RestoreLock, marker_of, require_other_run_ended
from .live.reservation import Reservation
from .model import Plan, RestoreOptions, wanted_config
from .origins.positions import remove_placeholders
from .plan import make_plan
from .preflight.consumers import with_fitting_replicas
from .preflight.permissions import require_rights
from .selective import selected_part, why_rewrite

if t.TYPE_CHECKING:
    from .safety_backup import ReplacedStream

_ATTEMPTS = 4
# Seconds to go on against an application that creates the stream again whenever this run has deleted it.
_INSIST = 30.0
#: The names of streams in which servers keep MQTT sessions and retained messages begin so.
MQTT = "$MQTT_"


async def run_job(js: JetStream, job: RestoreJob) -> RestoreResult:
    """Restore what the options select of the backup. On failure, removes what it created, and raises."""
    if not why_rewrite(js, job.backup, job.options):
        return await restore_whole(js, job)
    if await _is_restored(js, job):
        result = await restore_whole(js, dataclasses.replace(job, check=True, replaced=None))
        if result.status == "unchanged":
            return result
    async with selected_part(js, job) as part:
        result = await restore_whole(js, dataclasses.replace(job, backup=part.backup))
    return part.described_in(result)


async def _is_restored(js: JetStream, job: RestoreJob) -> bool:
    """Whether the whole backup is in the stream already. Then nothing has to be converted."""
    if chained(job.backup) or not job.options.selection.everything:
        return False
    plan = await make_plan(js, dataclasses.replace(job, options=dataclasses.replace(job.options, preflight=False)))
    return not plan.changes


async def restore_whole(js: JetStream, job: RestoreJob) -> RestoreResult:
    """Plan and execute, again and again while somebody else creates or deletes the stream."""
    began = ""
    backup, notes = with_fitting_replicas(job.backup, wanted_config(job.backup, job.options))
    job = dataclasses.replace(job, backup=backup)
    end = 0.0
    for attempt in itertools.count():
        if attempt >= _ATTEMPTS and time.monotonic() >= end:
            break
        try:
            result = await _carry_out(js, job, await _plan(js, job, fresh=attempt > 0))
            if result.changed:
                result = dataclasses.replace(result, warnings=(*result.warnings, *notes))
            return dataclasses.replace(result, status=began) if began and result.status == "finished" else result
        except OccupiedError as exc:
            began = exc.values.get("began") or began
            if not end and job.replaced is not None and job.replaced.gone:
                end = time.monotonic() + _INSIST
        except ApiError as exc:
            # The server removed the leftover of an interrupted run meanwhile.
            if exc.error != "stream_not_found":
                raise
    raise ConflictError(
        f"stream {job.options.stream or backup.stream}: somebody else creates it whenever it is missing, or deletes it."
        " Stop that application or controller, then run again."
    )


async def _plan(js: JetStream, job: RestoreJob, *, fresh: bool) -> Plan:
    """Make the plan. Outside of check mode, first clear away what a killed run has left."""
    plan = await make_plan(js, job, fresh=fresh)
    if plan.existing is not None and marker_of(plan.existing):
        await require_other_run_ended(js, plan.existing, wait=not job.check)
        if not job.check:
            await remove_placeholders(js, plan.existing, 0)
            found, plan = plan.existing, await make_plan(js, job, fresh=True)
            if marker_of(plan.existing) not in ("", marker_of(found)):
                raise OccupiedError(f"another run restores stream {plan.name}.")
    if job.check:
        return plan
    await clear_probe(js, plan.name, job.target)
    await _take_over_reservation(js, job, plan)
    if plan.existing is not None and plan.without_subjects:
        async with RestoreLock(js, plan.name):
            await give_subjects_back(js, plan.existing)
        plan = await make_plan(js, job, fresh=True)
    return plan


async def _take_over_reservation(js: JetStream, job: RestoreJob, plan: Plan) -> None:
    """Keep the reservation of a killed run or an earlier attempt while the stream has to be restored; else end it."""
    target, replaced = job.target, job.replaced
    reservation = replaced.reservation if replaced is not None else Reservation(plan.name)
    if plan.action == "replace":
        reservation.allowed = target.may_reserve
    if plan.name not in target.reserved and not reservation.made:
        return
    async with RestoreLock(js, plan.name):
        reservation.made = True
        if replaced is None or (plan.existing is not None and not plan.leftover):
            await reservation.end(js)


async def _carry_out(js: JetStream, job: RestoreJob, plan: Plan) -> RestoreResult:
    """Execute the plan if it changes something, the options allow that, and this is not check mode."""
    backup, options, replaced, check = job.backup, job.options, job.replaced, job.check
    notes = (*warnings_of(backup), *plan.warnings)
    result = RestoreResult(plan.name, "unchanged", backup.path, after=plan.config, warnings=notes, relaxed=plan.relaxed)
    if plan.existing is not None:
        result = dataclasses.replace(
            result, before=plan.existing.config, state=plan.existing.state, consumers=len(plan.existing_consumers)
        )
    replaces = plan.action == "replace" and not plan.leftover
    again = replaced is not None and replaced.deleted_by_this_run(plan.existing)
    resumed = replaced is not None and not again and replaced.find_unfinished(js, plan.existing, check=check)
    if replaced is not None and again and plan.action == "none":
        return _replaced_before(js, result, replaced)
    if replaced is not None and resumed:
        result = _resumed(result, replaced, replaces)
        if plan.action == "none" and not check:
            replaced.note_end(js, REPLACED)
    if plan.action == "none":
        return dataclasses.replace(result, after=result.before)
    if replaces:
        result = _conflict(result, backup, options, plan)
        if result.status == "skipped":
            return result
        result = dataclasses.replace(result, warnings=(*result.warnings, *application_notes(plan, backup)))
        if check and replaced is not None:
            result = dataclasses.replace(result, safety_backup=replaced.cost(js, plan))
    if plan.action in ("create", "replace"):
        keeps = replaced is not None and replaced.needs_snapshot(js, plan)
        require_rights(js, plan.name, replaces=replaces, keeps=keeps)
    if plan.action != "finish":
        result = dataclasses.replace(result, ends_at=backup.up_to, backup_state=backup.state)
    check_warnings(result, options)
    if check:
        action = "create" if plan.leftover else plan.action
        return dataclasses.replace(result, status="would_replace" if resumed else f"would_{action}")
    result = await execute(js, job, plan, result)
    return dataclasses.replace(result, status="replaced") if resumed or again else result


def check_warnings(result: RestoreResult, options: RestoreOptions) -> None:
    """Refuse a restore with a warning that the user counts as an error. Raises CriticalWarningError."""
    reason = options.critical.reason(result.warnings)
    if reason:
        raise CriticalWarningError(f"{reason} Nothing was changed.")


def _replaced_before(js: JetStream, result: RestoreResult, replaced: ReplacedStream) -> RestoreResult:
    """An attempt of this run has replaced the stream, and lost its connection at the very end."""
    replaced.note_end(js, REPLACED)
    return dataclasses.replace(
        result,
        status="replaced",
        warnings=(*result.warnings, *replaced.notes),
        would_lose=replaced.lost,
        safety_backup=replaced.summary(),
    )


def _resumed(result: RestoreResult, replaced: ReplacedStream, replaces: bool) -> RestoreResult:
    """Add the warning that an earlier run deleted the old stream, and where its safety backup is.

    `replaces`: another stream has the name now, and gets its own safety backup.
    """
    note = Note(
        "resumed",
        f"stream {result.stream}: an earlier run deleted the old stream, and then did not finish. The old stream had"
        f" {count(replaced.lost.get('messages', 0), 'message')} up to sequence {replaced.lost.get('last_seq', 0)}."
        f" They are in the safety backup {replaced.path}.",
    )
    result = dataclasses.replace(result, warnings=(*result.warnings, note))
    if replaces:
        replaced.forget()
        return result
    return dataclasses.replace(result, would_lose=replaced.lost, safety_backup=replaced.summary())


def _conflict(result: RestoreResult, backup: Backup, options: RestoreOptions, plan: Plan) -> RestoreResult:
    """Apply `on_conflict` to a stream that differs. Raises ConflictError if the stream may not be replaced."""
    text = "; ".join(plan.differences[:6])
    if options.on_conflict == "skip":
        return dataclasses.replace(
            result, status="skipped", reason=f"it exists and differs: {text}", after=result.before
        )
    if not options.replaces(plan.existing):
        last = plan.existing.last_seq if plan.existing else 0
        not_empty = f" replace_empty does not replace it, because it has had messages (last_seq {last})."
        raise ConflictError(
            f"stream {plan.name} exists and differs from the backup {backup.path}: {text}."
            f"{not_empty if options.on_conflict == 'replace_empty' else ''} It was not changed. To get back what"
            " it lacks and keep what it has, set on_conflict to merge. To delete it and restore the backup, set"
            " on_conflict to replace. To do so only if it never had a message, set it to replace_empty. To keep it, set"
            " it to skip, or restore the backup under another name.",
            values={"differences": list(plan.differences), "ends_at": backup.up_to},
        )
    lose = {"messages": plan.existing.state.messages, "last_seq": plan.existing.last_seq} if plan.existing else {}
    return dataclasses.replace(
        result,
        reason=f"it differs: {text}",
        would_lose={**lose, "consumers": [c.name for c in plan.existing_consumers]},
    )


# ------------------------------------------------------------
# Warns about applications that do not notice that their stream was replaced. Pure functions.


def application_notes(plan: Plan, backup: Backup) -> tuple[Note, ...]:
    """Warnings about a stream that is about to be replaced."""
    if plan.existing is None:
        return ()
    found = []
    last, now = backup.state.last_seq, plan.existing.state.last_seq
    if now > last:
        found.append(
            Note(
                "restart_needed",
                f"stream {plan.name}: it goes back from sequence {now} to {last}. Running applications with ordered"
                f" consumers or key-value watchers wait for higher sequences, and miss up to"
                f" {count(now - last, 'new message')}. Restart these applications.",
            )
        )
    if plan.name.startswith(MQTT):
        found.append(
            Note(
                "restart_needed",
                f"stream {plan.name}: servers keep MQTT sessions and retained messages in memory, and do not notice"
                " that their stream was replaced. Restart the servers one by one. Otherwise retained messages are not"
                " delivered.",
            )
        )
    return tuple(found)
