# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Applies `on_conflict` to a plan, and says what its execution will mean for the stream and its applications."""

from __future__ import annotations

import dataclasses

from .._base.notes import Note
from .._base.text import count
from .._nats.api import JetStream
from .._nats.model import StreamInfo
from .._repository.checks.backup import Backup
from .._repository.errors import ConflictError, CriticalWarningError
from .._repository.results import RestoreResult
from .job import RestoreJob
from .model import Action, Plan, RestoreOptions
from .preflight.permissions import require_rights
from .safety_backup import ReplacedStream

#: The names of streams in which servers keep MQTT sessions and retained messages begin so.
MQTT = "$MQTT_"
# The status in check mode, and after the execution.
_STATUSES = {
    Action.CREATE: ("would_create", "created"),
    Action.REPLACE: ("would_replace", "replaced"),
    Action.FINISH: ("would_finish", "finished"),
}


def with_outcome(js: JetStream, job: RestoreJob, plan: Plan) -> Plan:
    """The plan with its predicted result. Raises if the options or the user's permissions do not allow it."""
    replaced = job.replaced
    conflict = plan.existing if plan.action is Action.REPLACE and not plan.leftover else None
    again = replaced.deleted_by_this_run(plan.existing)
    resumed = not again and replaced.find_unfinished(js, plan.existing)
    if resumed:
        plan = _resumed(plan, replaced, forget=conflict is not None)
    if not plan.changes and again:
        # An earlier attempt lost its connection at the very end.
        lost, saved = replaced.lost, replaced.summary()
        return plan.with_result(*replaced.notes, status="replaced", would_lose=lost, safety_backup=saved)
    if not plan.changes:
        return plan.with_result(after=plan.result.before)
    if conflict is not None:
        plan = _on_conflict(plan, conflict, job.options)
        if not plan.changes:
            return plan
        plan = plan.with_result(safety_backup=replaced.cost(js, conflict)) if job.check else plan
    if plan.sends:
        require_rights(js, plan.name, replaces=conflict is not None, keeps=replaced.needs_snapshot(js, plan.existing))
        plan = plan.with_result(ends_at=plan.backup.up_to, backup_state=plan.backup.state)
    check_warnings(plan.result, job.options)
    action = Action.REPLACE if resumed or again else Action.CREATE if plan.leftover else plan.action
    predicted, status = _STATUSES[action]
    return dataclasses.replace(plan.with_result(status=predicted), status=status)


def check_warnings(result: RestoreResult, options: RestoreOptions) -> None:
    """Refuse a restore with a warning that the user counts as an error. Raises CriticalWarningError."""
    reason = options.critical.reason(result.warnings)
    if reason:
        raise CriticalWarningError(f"{reason} Nothing was changed.", warnings=options.critical.among(result.warnings))


def _resumed(plan: Plan, replaced: ReplacedStream, *, forget: bool) -> Plan:
    """Add the warning that an earlier run deleted the old stream, and where its safety backup is.

    `forget`: another stream has the name now, and gets its own safety backup.
    """
    note = Note(
        "resumed",
        f"stream {plan.name}: an earlier run deleted the old stream, and then did not finish. The old stream had"
        f" {count(replaced.lost.get('messages', 0), 'message')} up to sequence {replaced.lost.get('last_seq', 0)}."
        f" They are in the safety backup {replaced.path}.",
        cause="replace",
        stream=plan.name,
        messages=replaced.lost.get("messages"),
    )
    if forget:
        replaced.forget()
        return plan.with_result(note)
    return plan.with_result(note, would_lose=replaced.lost, safety_backup=replaced.summary())


def _on_conflict(plan: Plan, existing: StreamInfo, options: RestoreOptions) -> Plan:
    """Apply `on_conflict` to a stream that differs. Raises ConflictError if the stream may not be replaced."""
    text = "; ".join(plan.differences[:6])
    if options.on_conflict == "skip":
        plan = plan.with_result(status="skipped", reason=f"it exists and differs: {text}", after=existing.config)
        return dataclasses.replace(plan, action=Action.NONE)
    if not options.replaces(existing):
        not_empty = f" replace_empty does not replace it, because it has had messages (last_seq {existing.last_seq})."
        raise ConflictError(
            f"stream {plan.name} exists and differs from the backup {plan.backup.path}: {text}."
            f"{not_empty if options.on_conflict == 'replace_empty' else ''} It was not changed. To get back what"
            " it lacks and keep what it has, set on_conflict to merge. To delete it and restore the backup, set"
            " on_conflict to replace. To do so only if it never had a message, set it to replace_empty. To keep it, set"
            " it to skip, or restore the backup under another name.",
            values={"differences": list(plan.differences), "ends_at": plan.backup.up_to},
        )
    consumers = [one.name for one in plan.existing_consumers]
    return plan.with_result(
        *application_notes(existing, plan.backup),
        reason=f"it differs: {text}",
        would_lose={"messages": existing.state.messages, "last_seq": existing.last_seq, "consumers": consumers},
    )


def application_notes(existing: StreamInfo, backup: Backup) -> tuple[Note, ...]:
    """Warnings about applications that do not notice that their stream is replaced."""
    found = []
    last, now = backup.state.last_seq, existing.last_seq
    if now > last:
        found.append(
            Note(
                "restart_needed",
                f"stream {existing.name}: it goes back from sequence {now} to {last}. Running applications with ordered"
                f" consumers or key-value watchers wait for higher sequences, and miss up to"
                f" {count(now - last, 'new message')}. Restart these applications.",
                cause="sequence_went_back",
                stream=existing.name,
                sequences=(last + 1, now),
                messages=now - last,
            )
        )
    if existing.name.startswith(MQTT):
        found.append(
            Note(
                "restart_needed",
                f"stream {existing.name}: servers keep MQTT sessions and retained messages in memory, and do not notice"
                " that their stream was replaced. Restart the servers one by one. Otherwise retained messages are not"
                " delivered.",
                cause="mqtt",
                stream=existing.name,
            )
        )
    return tuple(found)
