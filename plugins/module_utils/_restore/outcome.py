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
from .._repository.checks.compare import consumers_back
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
        f"stream {plan.name}: an earlier run deleted the original stream and did not finish. Safety backup "
        f"{replaced.address} contains its {count(replaced.lost.get('messages', 0), 'message')} up to sequence "
        f"{replaced.lost.get('last_seq', 0)}.",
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
        plan = plan.with_result(
            status="skipped", reason=f"the stream exists and differs from the backup: {text}", after=existing.config
        )
        return dataclasses.replace(plan, action=Action.NONE)
    if not options.replaces(existing):
        not_empty = (
            f" replace_empty does not apply, because the stream has had messages (last_seq {existing.last_seq})."
        )
        behind = [name for name, _was, _now in consumers_back(plan.backup.consumers, plan.existing_consumers)]
        positions = f" To restore only consumer positions, set reset_consumers to {','.join(behind[:10])}."
        raise ConflictError(
            f"Stream {plan.name} exists and differs from backup {plan.backup.address}: "
            f"{text}.{not_empty if options.on_conflict == 'replace_empty' else ''} The stream is unchanged. To "
            "restore missing messages and keep the live ones, set on_conflict to merge. To delete the stream and "
            "restore the backup, set on_conflict to replace. Use replace_empty to replace only streams that never "
            "had a message. To keep the stream, use skip, or restore the backup under another name."
            + (positions if behind else ""),
            values={"differences": list(plan.differences), "ends_at": plan.backup.up_to},
        )
    consumers = [one.name for one in plan.existing_consumers]
    return plan.with_result(
        *application_notes(existing, plan.backup),
        reason=f"the stream differs from the backup: {text}",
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
                f"stream {existing.name}: the restore rolls it back from sequence {now} to {last}. Running "
                "applications with ordered consumers or key-value watchers wait for higher sequences and miss up to "
                f"{count(now - last, 'new message')}. Restart these applications.",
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
                f"stream {existing.name}: servers cache MQTT sessions and retained messages, and do not detect that "
                "the stream was replaced. Restart the servers one at a time, or retained messages will not be "
                "delivered.",
                cause="mqtt",
                stream=existing.name,
            )
        )
    return tuple(found)
