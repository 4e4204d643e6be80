# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Says what a merge does: in values for programs, and in warnings for people. Pure functions."""

from __future__ import annotations

import dataclasses
import itertools
import typing as t

from ..._base import text
from ..._base.notes import Note
from ..._base.text import count, listing
from ..._nats.metadata import MERGED
from ..._nats.model import Json, is_queue
from ..._repository.results import RestoreResult
from ..._snapshot.ranges import Ranges
from .history import Kind
from .plan import MergePlan

# How many ranges of sequences, and how many consumers, a result lists.
_LISTED = 100


def summary(plan: MergePlan) -> Json:
    """The value `merge` of a result."""
    history, live, returning = plan.history, plan.live, plan.returning
    found = {
        "history": history.kind.value,
        "returned": returning.count,
        "sequences": [list(pair) for pair in itertools.islice(returning, _LISTED)],
        "kept": live.held.count,
        "removed": dict(plan.choice.removed),
        "replaced": plan.choice.replaced,
        "jobs_again": returning.count if is_queue(plan.config) else 0,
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
        repeats += min(one.gets, unlisted.get(name, 0))
        if one.gets or repeats:
            yield {"name": name, "returned": one.gets, "repeated": repeats}


def _finished_unlisted(plan: MergePlan) -> dict[str, int]:
    """For each consumer of the backup: up to how many messages it had finished beyond its stored state."""
    stored, found = plan.question.stored, {}
    records = {one.name: one for one in stored.backup.consumers}
    for one in stored.consumers if plan.history.kind is not Kind.SAME or is_queue(plan.config) else ():
        if record := records.get(one.name):
            beyond = plan.choice.held.between(one.state["delivered"]["stream_seq"] + 1, record.delivered["stream_seq"])
            deliveries = record.delivered["consumer_seq"] - record.ack_floor["consumer_seq"]
            found[one.name] = max(0, min(beyond.count, deliveries) - record.num_ack_pending)
    return found


def removed_text(plan: MergePlan) -> str:
    """What the limits keep out, as a part of a sentence."""
    removed = plan.choice.removed
    each = ", ".join(f"{name}: {number:,}" for name, number in sorted(removed.items()))
    return f"its limits have no place for {count(sum(removed.values()), 'message')} ({each})"


def reason(plan: MergePlan) -> str:
    """The merge in one sentence, without its subject and its full stop."""
    found = summary(plan)
    said = f"{count(found['returned'], 'message')} of the backup, and {count(found['kept'], 'live one')}"
    if "renumbered" not in found:
        return said
    moved = found["renumbered"]
    old, new = (f"{moved[f'{word}first_seq']} to {moved[f'{word}last_seq']}" for word in ("", "new_"))
    return f"{said}; the live sequences {old} become {new}"


def notes_on(plan: MergePlan) -> list[Note]:
    """All warnings."""
    begin, notes = f"stream {plan.name}:", []
    if plan.repeated:
        said = (
            f"{begin} these messages were merged into it before, and some are gone again. Consumers acknowledged them,"
            f" or somebody purged them. To merge them once more, remove {MERGED} from its metadata."
        )
        notes.append(Note("messages_gone", said))
    if plan.choice.removed:
        notes.append(
            Note("limit_exceeded", f"{begin} {removed_text(plan)}. To have them back, raise the limit and merge again.")
        )
    for one in plan.placed if plan.rewrites else ():
        if one.lost:
            said = (
                f"consumer {plan.name} > {one.consumer.name}: the live stream lacks it. It is restored from the backup."
            )
            notes.append(Note("consumer_changed", said))
    return [*notes, *_on_messages(plan), *_on_consumers(plan)] if plan.rewrites else notes


def _on_messages(plan: MergePlan) -> t.Iterator[Note]:
    begin, returning, history = f"stream {plan.name}:", plan.returning, plan.history
    if returning:
        yield Note(
            "deleted_messages_back",
            f"{begin} the merge returns {count(returning.count, 'message')} ({text.sequences(returning)}). That"
            " includes any that somebody deleted or erased on purpose. Leave those out with exclude_subjects, since or"
            " until.",
        )
    if returning and is_queue(plan.config):
        yield Note(
            "messages_redelivered",
            f"{begin} up to {count(returning.count, 'finished job')} may come again. Nothing shows which of the"
            " returning messages were acknowledged after the backup.",
        )
    if history.offset and history.own(plan.live.held):
        counters = " Its counters keep their live values, without what the backup had counted." * bool(
            plan.config.get("allow_msg_counter")
        )
        yield Note(
            "restart_needed",
            f"{begin} it began again after the backup, so the sequences of its live messages become higher by"
            f" {history.offset}. Restart applications that remember a sequence or a revision, such as key-value"
            f" watchers.{counters}",
        )
    if plan.first_seq and not plan.config.get("first_seq"):
        yield Note(
            "configuration_changed",
            f"{begin} first_seq ({plan.first_seq}) is removed from its configuration. Servers would delete the"
            " returning messages.",
        )
    if plan.question.recopied is not None and plan.question.recopied.coming:
        yield Note(
            "duplicates_possible",
            f"{begin} it is behind its sources, and may yet copy returning messages a second time. To avoid that, merge"
            " it after its sources, when it has caught up.",
        )


def _on_consumers(plan: MergePlan) -> t.Iterator[Note]:
    begin, changed = f"stream {plan.name}:", list(_consumers(plan))
    getting = [one["name"] for one in changed if one["returned"]]
    if getting and plan.history.kind is Kind.UNKNOWN and not is_queue(plan.config):
        yield Note(
            "position_unproven",
            f"{begin} it was restored or created again after the backup, and no message shows which. So these consumers"
            f" get what they had not finished in the backup: {listing(getting, 5)}.",
        )
    repeating = [f"{one['name']} (up to {one['repeated']:,})" for one in changed if one["repeated"]]
    if repeating:
        yield Note(
            "messages_redelivered", f"{begin} these consumers get finished messages again: {listing(repeating, 5)}."
        )
    pulling = [one.name for one in plan.listed if one.num_waiting]
    if pulling:
        yield Note(
            "restart_needed",
            f"{begin} workers wait for messages of {listing(pulling, 5)}. They are told that their consumer was"
            " deleted, and some clients stop at that. The consumers come back. Check that their workers go on.",
        )
    for record in plan.live.records if plan.history.offset else ():
        # An acknowledgement names a sequence. If it comes after the merge, it means the backup's message there.
        first, last = record.ack_floor["stream_seq"] + 1, record.delivered["stream_seq"]
        out = plan.history.own(Ranges(((first, last),) if record.num_ack_pending and first <= last else ()))
        at_risk = plan.consumers.due_among(record.name, out)
        if at_risk:
            yield Note(
                "position_unproven",
                f"consumer {plan.name} > {record.name}: it waits for acknowledgements of live messages. One that comes"
                f" after the merge ends the returning message with the old sequence ({text.sequences(at_risk)}). Stop"
                " workers that take so long before you merge.",
            )
