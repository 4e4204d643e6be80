# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Says what a merge does: in values for programs, and in warnings for people. Pure functions."""

from __future__ import annotations

import dataclasses
import itertools
import typing as t

from ..._base import text
from ..._base.notes import Kind as NoteKind
from ..._base.notes import Note
from ..._base.text import count
from ..._nats.model import BUCKETS, Json, is_queue, removes_messages
from ..._repository.results import RestoreResult
from ..._snapshot.ranges import Ranges
from .consumers import Span
from .history import Kind
from .plan import MergePlan

# How many ranges of sequences, and how many consumers, a result lists.
_LISTED = 100


def summary(plan: MergePlan) -> Json:
    """The value `merge` of a result."""
    history, live, returning, lost = plan.history, plan.live, plan.returning, plan.unrecoverable
    found = {
        "history": history.kind.value,
        "returned": returning.count,
        "sequences": [list(pair) for pair in itertools.islice(returning, _LISTED)],
        "kept": live.held.count,
        "removed": dict(plan.choice.removed),
        "replaced": plan.choice.replaced,
        "jobs_again": returning.count if is_queue(plan.config) else 0,
        "redelivered": plan.redelivered.count if plan.rewrites else 0,
        "lost": lost.count,
        "lost_sequences": [list(pair) for pair in itertools.islice(lost, _LISTED)],
        "consumers": list(itertools.islice(_consumers(plan), _LISTED)),
    }
    if plan.rewrites and history.offset and (own := history.own(live.held)):
        found["renumbered"] = {
            "first_seq": own.first,
            "last_seq": own.last,
            "new_first_seq": own.first + history.offset,
            "new_last_seq": own.last + history.offset,
            "offset": history.offset,
        }
    return found


def with_merge_plan(found: RestoreResult, plan: MergePlan, earlier: MergePlan | None = None) -> RestoreResult:
    """The result with the figures and warnings of a plan, in place of those of an `earlier` one."""
    outdated = notes_on(earlier) if earlier else []
    return dataclasses.replace(
        found,
        reason=reason(plan) if plan.rewrites else "",
        merge=summary(plan),
        warnings=(*(one for one in found.warnings if one not in outdated), *notes_on(plan)),
    )


def _consumers(plan: MergePlan) -> t.Iterator[Json]:
    """The consumers that do not simply go on."""
    records = {one.name: one for one in plan.live.records}
    states = {one.name: one.state for one in plan.live.consumers}
    unlisted = _finished_unlisted(plan)
    for one in plan.placed if plan.rewrites else ():
        name, repeats = one.consumer.name, one.repeats
        if name in records and not repeats and plan.config.get("retention") != "workqueue":
            # Increments and the snapshots of some clusters do not say which messages are pending.
            known, passed = states[name]["delivered"]["stream_seq"], records[name].delivered["stream_seq"]
            repeats = max(0, plan.live.held.between(known + 1, passed).count - records[name].num_ack_pending)
        repeats += one.acked_ahead + min(one.gets, unlisted.get(name, 0))
        if one.gets or repeats:
            yield {"name": name, "returned": one.gets, "repeated": repeats}


def _finished_unlisted(plan: MergePlan) -> dict[str, int]:
    """For each consumer of the backup: up to how many messages it had finished beyond its stored state."""
    stored, found = plan.question.stored, {}
    records = {one.name: one for one in stored.backup.consumers}
    for one in stored.consumers if plan.consumers.recreated or is_queue(plan.config) else ():
        if record := records.get(one.name):
            beyond = plan.choice.held.between(one.state["delivered"]["stream_seq"] + 1, record.delivered["stream_seq"])
            deliveries = record.delivered["consumer_seq"] - record.ack_floor["consumer_seq"]
            found[one.name] = max(0, min(beyond.count, deliveries) - record.num_ack_pending)
    return found


def removed_text(plan: MergePlan) -> str:
    """What the limits keep out, as a part of a sentence."""
    removed = plan.choice.removed
    each = ", ".join(f"{name}: {number:,}" for name, number in sorted(removed.items()))
    return f"{count(sum(removed.values()), 'message')} would exceed the stream limits ({each})"


def reason(plan: MergePlan) -> str:
    """The merge in one sentence, without its subject and its full stop."""
    found = summary(plan)
    said = f"{count(found['returned'], 'message')} from the backup and {count(found['kept'], 'live message')}"
    if "renumbered" not in found:
        return said
    moved = found["renumbered"]
    old, new = (f"{moved[f'{word}first_seq']} to {moved[f'{word}last_seq']}" for word in ("", "new_"))
    return f"{said}; live sequences {old} become {new}"


def _about(plan: MergePlan, kind: NoteKind, cause: str, said: str, affected: Ranges | None = None) -> Note:
    """A warning about the stream."""
    sequences, messages = ((affected.first, affected.last), affected.count) if affected else (None, None)
    return Note(
        kind, f"stream {plan.name}: {said}", cause=cause, stream=plan.name, sequences=sequences, messages=messages
    )


def _consumer_note(plan: MergePlan, name: str, kind: NoteKind, cause: str, said: str, **figures: t.Any) -> Note:
    return Note(kind, f"consumer {plan.name} > {name}: {said}", cause=cause, stream=plan.name, consumer=name, **figures)


def notes_on(plan: MergePlan) -> list[Note]:
    """All warnings."""
    notes = []
    if plan.repeated:
        said = (
            f"an earlier merge restored {text.sequences(plan.repeated)}, which consumers or a purge have since "
            "removed. To repeat that merge, delete the stream's merge logs (see docs/restore.md)."
        )
        notes.append(_about(plan, "messages_gone", "merged_before", said, plan.repeated))
    if removed := sum(plan.choice.removed.values()):
        said = (
            f"stream {plan.name}: {removed_text(plan)}. To restore what was left out, raise the limit and merge again."
        )
        notes.append(Note("limit_exceeded", said, cause="merge", stream=plan.name, messages=removed))
    return [*notes, *_on_messages(plan), *_on_positions(plan), *_on_workers(plan)] if plan.rewrites else notes


def notes_on_readers(plan: MergePlan, form: str) -> list[Note]:
    """A warning if readers of a bucket can get a wrong response during its merge. `form`: of the snapshot."""
    if not plan.name.startswith(BUCKETS) or (form == "V1" and plan.config.get("allow_direct")):
        return []
    if form == "V1":
        cause, why = (
            "no_direct_get",
            'the bucket is temporarily deleted. Without allow_direct, some clients then report "key not found"',
        )
    else:
        cause = "partial_bucket"
        why = (
            "the bucket is visible while still incomplete. Watchers, clients that open it at that time, and all "
            'readers of a bucket without allow_direct can get stale values or "key not found"'
        )
    return [_about(plan, "reads_unreliable", cause, f"during the merge, {why}. Stop the bucket's readers first.")]


def _on_messages(plan: MergePlan) -> t.Iterator[Note]:
    returning, history = plan.returning, plan.history
    if returning:
        said = (
            f"the merge restores {count(returning.count, 'message')} ({text.sequences(returning)}). Messages that "
            "were deliberately deleted or erased are restored too. Exclude them with exclude_subjects, "
            "exclude_headers, exclude_payload_match, since or until."
        )
        yield _about(plan, "deleted_messages_back", "merge", said, returning)
    if lost := plan.unrecoverable:
        usual = " This may be normal removal by consumers or limits." * removes_messages(plan.config)
        said = (
            f"the merge cannot restore {count(lost.count, 'missing message')} ({text.sequences(lost)}) published "
            f"after the backup.{usual} If a later backup covers the gap, merge that backup too."
        )
        yield _about(plan, "messages_gone", "after_backup", said, lost)
    if returning and is_queue(plan.config):
        said = (
            f"up to {count(returning.count, 'acknowledged message')} may be redelivered. The merge cannot "
            "determine which restored messages were acknowledged after the backup."
        )
        yield _about(plan, "messages_redelivered", "jobs_again", said, returning)
    if history.offset and (own := history.own(plan.live.held)):
        counters = " Counters keep their live values, and the totals in the backup are not added." * bool(
            plan.config.get("allow_msg_counter")
        )
        said = (
            "it was recreated or rolled back after the backup, so the merge raises its live sequence numbers by "
            f"{history.offset}. Restart applications that track a sequence or revision, such as key-value "
            f"watchers.{counters}"
        )
        yield _about(plan, "restart_needed", "renumbered", said, own)
    if plan.first_seq and not plan.config.get("first_seq"):
        said = (
            f"first_seq ({plan.first_seq}) is removed from the configuration, because the server would otherwise "
            "delete the restored messages. The application's stream declaration will fail until you remove "
            "first_seq there too."
        )
        yield _about(plan, "configuration_changed", "declaration_fails", said)
    if coming := plan.question.recopied.coming if plan.question.recopied else 0:
        said = (
            f"stream {plan.name} lags behind its sources and may still source duplicates of the restored messages. "
            "To avoid duplicates, merge its sources first and let it catch up."
        )
        yield Note("duplicates_possible", said, cause="behind_sources", stream=plan.name, messages=coming)


def _on_positions(plan: MergePlan) -> t.Iterator[Note]:
    restored = {one.name for one in plan.lost}
    for one in plan.placed:
        name = one.consumer.name
        if name in restored:
            said = "it is missing from the live stream and is restored from the backup."
            yield _consumer_note(plan, name, "consumer_changed", "restored", said)
        if one.skipped:
            yield _on_passed(plan, name, one.skipped, proven=True)
        if one.unproven:
            yield _on_passed(plan, name, one.unproven, proven=False)
        if one.gets and plan.history.kind is Kind.UNKNOWN and not is_queue(plan.config):
            said = (
                "cannot determine whether the stream was restored or recreated after the backup. The consumer "
                "receives the messages that it had not acknowledged at backup time."
            )
            yield _consumer_note(plan, name, "position_unproven", "history_unknown", said, messages=one.gets)
    for changed in _consumers(plan):
        if number := changed["repeated"]:
            said = f"up to {count(number, 'acknowledged message')} will be redelivered."
            yield _consumer_note(plan, changed["name"], "messages_redelivered", "finished_again", said, messages=number)


def _on_passed(plan: MergePlan, name: str, span: Span, *, proven: bool) -> Note:
    since = plan.question.stored.shifts.originals(Ranges.span(span.first, span.last)).first
    said = (
        f"consumer {plan.name} > {name} is already past {count(span.messages, 'restored message')} "
        f"({text.sequences([span[:2]])}) that it {'never received' if proven else 'may not have acknowledged'}. To "
        "deliver that range, merge with redeliver: true. This also works after the current merge: add since: "
        f"{since} to exclude earlier messages."
    )
    return Note(
        "messages_skipped" if proven else "position_unproven",
        said,
        cause="never_delivered" if proven else "maybe_skipped",
        stream=plan.name,
        consumer=name,
        sequences=span[:2],
        messages=span.messages,
    )


def _on_workers(plan: MergePlan) -> t.Iterator[Note]:
    for one in plan.listed:
        if one.num_waiting:
            said = (
                "clients with waiting pull requests are told that the consumer was deleted, and some then stop. "
                "The merge recreates the consumer. Check that its clients resume."
            )
            yield _consumer_note(plan, one.name, "restart_needed", "workers_waiting", said)
    for record in plan.live.records if plan.history.offset else ():
        # An acknowledgement names a sequence. If it comes after the merge, it means the backup's message there.
        first, last = record.ack_floor["stream_seq"] + 1, record.delivered["stream_seq"]
        out = plan.history.own(Ranges(((first, last),) if record.num_ack_pending and first <= last else ()))
        if at_risk := plan.consumers.due_among(record.name, out):
            said = (
                "live messages are pending acknowledgement. An acknowledgement that arrives after the merge "
                f"applies to the restored message at the old sequence ({text.sequences(at_risk)}). Stop slow "
                "workers before you merge."
            )
            figures = {"sequences": (at_risk.first, at_risk.last), "messages": at_risk.count}
            yield _consumer_note(plan, record.name, "position_unproven", "late_ack", said, **figures)
