# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Decides how each selected consumer gets to its backed-up position, and what that means for it. Only reads.

A position is the sequence up to which a consumer needs no message. A reset cannot set pending acknowledgements, so the
consumer gets everything after its position.
"""

from __future__ import annotations

import dataclasses
import enum
import typing as t

from ..._base.notes import Note
from ..._base.text import count, listing
from ..._nats.account_limits import spare_consumers, tiers_of
from ..._nats.api import JetStream
from ..._nats.errors import PermissionDeniedError
from ..._nats.known_fields import supported_consumer_config
from ..._nats.listing import settled_consumers
from ..._nats.metadata import START, declared_start, is_stand_in, without_note
from ..._nats.model import ConsumerInfo, Json, StreamInfo, is_queue
from ..._nats.search import last_before
from ..._nats.subjects import filters_of, may_publish, overlaps
from ..._nats.unfinished import fence_of
from ..._repository.checks.compare import feeds_copy
from ..._repository.errors import RestoreError
from ..._repository.local.consumer_states import records_at
from ..._repository.manifest import ConsumerRecord
from ..._snapshot.ranges import Ranges
from ..._snapshot.reader import Consumer
from ..._snapshot.states import time_ns
from ..job import RestoreJob
from ..live.claims import Claim, Count, Counter, Release, unclaimed
from ..live.consumer_record import record_of, stand_in_name
from ..live.consumers import is_movable, note_on_policy, own_config, starts_there
from ..live.position import position
from ..merge.history import History, Kind, find_history
from ..merge.log import earlier_merges
from ..merge.stored import Stored
from ..preflight.consumers import fit_consumers
from ..verify.missing import live_sequences
from .counts import Span, count_spans
from .selection import is_resettable, resettable, select_consumers


class Way(enum.Enum):
    """How a consumer gets to its position. The values are the words of results."""

    NONE = "none"
    MOVE = "move"
    CREATE = "create"
    RECREATE = "recreate"


@dataclasses.dataclass(frozen=True)
class Reset:
    """One selected consumer. `start`: the sequence that the server is asked to deliver first; 0 for its own choice.

    `old`, `delivered`: the position of the `live` consumer, and the last sequence that it was sent.
    """

    name: str
    way: Way
    config: Json
    live: ConsumerInfo | None
    old: int
    delivered: int
    new: int
    start: int
    skipped: Count = Count()  # noqa: RUF009  it cannot change
    redelivered: Count = Count()  # noqa: RUF009
    dropped: Count = Count()  # noqa: RUF009
    notes: tuple[Note, ...] = ()

    def span(self, after: int, last: int) -> Span:
        return Span(filters_of(self.config), after, last)

    def to_result(self) -> Json:
        """Its entry in `consumers_reset`."""
        counts = {"skipped": self.skipped, "redelivered": self.redelivered, "dropped": self.dropped}
        return {
            "consumer": self.name,
            "action": self.way.value,
            "old_position": self.old if self.live else None,
            "new_position": self.old if self.way is Way.NONE else self.new,
            "ack_floor": ack_floor(self.live) if self.live and self.way is Way.NONE else None,
            **{key: one.messages for key, one in counts.items()},
            "exact": all(one.exact for one in counts.values()),
        }


class Saved(t.NamedTuple):
    """A consumer in the backup: its position, the last sequence that it was sent, and its pending messages."""

    name: str
    config: Json
    position: int
    delivered: int
    pending: int

    @classmethod
    def of(cls, consumer: Consumer, record: ConsumerRecord | None) -> Saved:
        """The ack floor can lag: before the first acknowledgement, or after a message reached max_deliver."""
        name, config, state = consumer.name, consumer.config, consumer.state
        delivered = int(state["delivered"]["stream_seq"])
        if pending := state.get("pending"):
            return cls(name, config, min(map(int, pending)) - 1, delivered, len(pending))
        if record and record.num_ack_pending:
            # Incremental backups and the snapshots of a 2.15 cluster have only the number of pending messages.
            floor = int(state["ack_floor"]["stream_seq"])
            return cls(name, config, floor, max(floor, int(record.delivered["stream_seq"])), record.num_ack_pending)
        return cls(name, config, delivered, delivered, 0)


class ResetPlan(t.NamedTuple):
    """`leftovers`: the stand-ins that a killed run has left for these consumers."""

    info: StreamInfo
    resets: list[Reset]
    leftovers: list[str]

    @property
    def changes(self) -> list[Reset]:
        return [one for one in self.resets if one.way is not Way.NONE]

    @property
    def guarded(self) -> list[Reset]:
        """The consumers that need a stand-in. An interest stream deletes a message as soon as no consumer needs it."""
        is_interest = self.info.config.get("retention") == "interest"
        return [one for one in self.resets if one.way is Way.RECREATE and is_interest]


def ack_floor(consumer: ConsumerInfo) -> int:
    """As the server shows it. Before 2.14, that is 0 until the first acknowledgement."""
    return int(consumer.ack_floor.get("stream_seq") or 0)


def refused(stream: str, why: str, error: str) -> RestoreError:
    """`why`: the reason and the remedy."""
    return RestoreError(
        f"Cannot reset consumers of stream {stream}: {why} The stream and its consumers are unchanged.", error=error
    )


async def plan_resets(js: JetStream, job: RestoreJob, stored: Stored, info: StreamInfo) -> ResetPlan:
    """Compare the consumers of the live stream `info` with the backup. Raises RestoreError and OptionsError."""
    names = select_consumers(job.options.reset_consumers, {info.name: resettable(stored.consumers)})[info.name]
    # The consumers first, so that only a rollback can put one beyond the end of its stream.
    live = await _live_consumers(js, info, names)
    info, held = await live_sequences(js, await js.stream_info(info.name))
    if held is None:
        why = "its deleted sequences cannot be listed. Grant the permissions for incremental backups, then run again."
        raise refused(info.name, why, "stream_busy")
    history = await _history(js, job, stored, info, held)
    records = records_at(stored.snapshot, stored.backup)
    backed_up, resets = {one.name: Saved.of(one, records.get(one.name)) for one in stored.consumers}, []
    for name in names:
        _require_same_messages(stored, info, history, backed_up[name])
        resets.append(await _located(js, job, info, held, backed_up[name], live.get(name)))
    spans = [span for one in resets for span in _spans(one, backed_up[one.name], _is_fixed_queue(js, info))]
    counts = await count_spans(js, info, held, stored, history.fork, spans)
    resets = [_counted(js, info, one, backed_up[one.name], counts) for one in resets]
    leftovers = [one for one in map(stand_in_name, names) if one in live]
    others = [one for one in live.values() if one.name not in leftovers]
    plan = ResetPlan(info, await _with_drops(js, info, resets, others), leftovers)
    _require_possible(js, plan, others)
    _require_quota(plan, job.target.account)
    return plan


async def _live_consumers(js: JetStream, info: StreamInfo, names: t.Collection[str]) -> dict[str, ConsumerInfo]:
    found = await settled_consumers(js, info.name)
    if fence_of(info.config, (one.config for one in found.items)) or any(record_of(info, name) for name in names):
        why = "it is fenced, or another run has not finished changing it. Finish that run, or use the active site."
        raise refused(info.name, why, "restore_unfinished")
    # In a queue, every consumer decides which messages stay.
    if silent := [name for name in found.missing if name in names or is_queue(info.config)]:
        why = f"no response from {listing(silent)}. Start their servers or delete these consumers, then run again."
        raise refused(info.name, why, "consumers_missing")
    if foreign := [one.name for one in found.items if one.name in names and not is_resettable(one.config)]:
        why = f"an ephemeral or internal consumer now has the name {listing(foreign)}. Delete it, then run again."
        raise refused(info.name, why, "consumer_refused")
    return {one.name: one for one in found.items}


async def _history(js: JetStream, job: RestoreJob, stored: Stored, info: StreamInfo, held: Ranges) -> History:
    try:
        aligned, history = await find_history(js, job, stored, info, held, earlier_merges(js, job, info))
    except RestoreError as exc:
        if exc.error != "other_stream":
            raise
    else:
        if aligned is stored:
            return history
    why = (
        f"its sequences are not those of backup {stored.backup.address}. A merge has renumbered its messages, or it is "
        "another stream. Use a later backup of this stream."
    )
    raise refused(info.name, why, "other_stream")


def _require_same_messages(stored: Stored, info: StreamInfo, history: History, consumer: Saved) -> None:
    """A position means nothing unless the stream has the sequences of the backup up to it."""
    wanted = consumer.position
    waits = wanted < int(consumer.config.get("opt_start_seq") or 0)
    if history.kind is Kind.SAME and (wanted <= info.last_seq or waits):
        return
    if history.kind is Kind.SET_BACK and wanted <= history.fork:
        return
    what = {Kind.CREATED_AGAIN: "was recreated", Kind.UNKNOWN: "was restored or recreated"}.get(
        history.kind, f"was rolled back to sequence {min(history.fork, info.last_seq)}"
    )
    why = (
        f"it {what} after backup {stored.backup.address}, so position {wanted} of {consumer.name} would refer to other "
        "messages. Restore the stream first: on_conflict: merge keeps its new messages."
    )
    raise refused(info.name, why, "other_stream")


async def live_position(js: JetStream, info: StreamInfo, consumer: ConsumerInfo) -> tuple[int, int]:
    """The position of a live consumer, and the last sequence that it was sent."""
    delivered, config = int(consumer.delivered.get("stream_seq") or 0), consumer.config
    if delivered and not consumer.num_ack_pending:
        return delivered, delivered
    if not delivered:
        # Before its first delivery, 2.10 may not show where it starts. Its deliver policy does.
        consumer = dataclasses.replace(consumer, config={**config, "ack_policy": "all"}, delivered={"consumer_seq": 1})
    floor = await position(js, info, consumer) - 1
    return floor, max(floor, delivered)


async def _located(
    js: JetStream, job: RestoreJob, info: StreamInfo, held: Ranges, saved: Saved, live: ConsumerInfo | None
) -> Reset:
    """The reset without its counts. An existing consumer keeps its configuration, which belongs to the application."""
    new = saved.position
    if live is None:
        record = ConsumerRecord.archived(saved.name, supported_consumer_config(saved.config, js.line), {})
        fitted = fit_consumers([record], info.config, js.line, tiers_of(job.target.account))
        if not fitted.records:
            raise refused(info.name, fitted.notes[0], "consumer_refused")
        config = _as_declared(fitted.records[0])
        return Reset(saved.name, Way.CREATE, config, None, 0, 0, new, new + 1, notes=tuple(fitted.notes))
    old, delivered = await live_position(js, info, live)
    config = _as_declared(ConsumerRecord.of(live, in_archive=True))
    reset = Reset(saved.name, Way.RECREATE, config, live, old, delivered, new, new + 1)
    if not is_movable(js, live.config) or new + 1 < int(live.config.get("opt_start_seq") or 0):
        return reset
    if since := time_ns(live.config.get("opt_start_time")):
        # Servers refuse every sequence before the first message of that time, also one that was deleted.
        if await last_before(js, info, since, ">") > new:
            return reset
        following = held.after(new)
        reset = dataclasses.replace(reset, start=following.first if following else info.last_seq + 1)
    return dataclasses.replace(reset, way=Way.MOVE)


def _as_declared(record: ConsumerRecord) -> Json:
    """Without the deliver policy that an earlier run had to give it."""
    return without_note(declared_start(own_config(record)), START)


def _is_fixed_queue(js: JetStream, info: StreamInfo) -> bool:
    """Whether consumers can only start at the first message."""
    return info.config.get("retention") == "workqueue" and not js.line.resets_consumers


def _spans(one: Reset, saved: Saved, is_fixed: bool) -> t.Iterator[Span]:
    """What `_counted` needs."""
    for new in (one.new, 0) if is_fixed else (one.new,):
        yield one.span(new, one.delivered)
    if one.live:
        yield from (one.span(one.delivered, one.new), one.span(one.old, one.delivered))
    if is_fixed or not one.live:
        yield one.span(0, one.new)
    yield one.span(one.new, saved.delivered)


def _counted(js: JetStream, info: StreamInfo, one: Reset, saved: Saved, counts: t.Mapping[Span, Count]) -> Reset:
    """The reset with its effect. A consumer that would get the same messages as now is left alone."""
    stream, name, notes = info.name, one.name, list(one.notes)
    pending, sent = saved.pending, saved.delivered
    if one.live and one.old <= one.new and (one.delivered, one.live.num_ack_pending) == (sent, pending):
        return dataclasses.replace(one, way=Way.NONE)
    acknowledged = counts[one.span(one.new, sent)].messages - pending
    if _is_fixed_queue(js, info):
        if early := counts[one.span(0, one.new)].messages:
            text = (
                f"consumer {stream} > {name} gets up to {count(early, 'message')} that it had finished in the backup, "
                f"up to sequence {one.new}. Skipping messages of a work queue requires nats-server 2.14."
            )
            notes.append(_again(one, stream, text, "work_queue", (1, one.new), early))
        one = dataclasses.replace(one, new=0 if early else one.new, start=0)
    skipped, again = _effect(one, counts)
    is_beyond_end = one.delivered > max(info.last_seq, one.new)
    # Pending messages come again anyway.
    if one.live and not (is_beyond_end or skipped.messages or again.messages > one.live.num_ack_pending):
        return dataclasses.replace(one, way=Way.NONE, notes=tuple(notes))
    if acknowledged > 0 and not is_queue(info.config):
        text = (
            f"consumer {stream} > {name} had acknowledged up to {count(acknowledged, 'message')} after its position "
            f"{one.new} in the backup, out of order. They are delivered again."
        )
        notes.append(_again(one, stream, text, "out_of_order", (one.new + 1, sent), acknowledged))
    if one.live is None and info.config.get("retention") == "workqueue" and not skipped.messages:
        one = dataclasses.replace(one, start=0)  # its first message is after the position anyway
    if one.way is not Way.MOVE and _needs_other_policy(js, info, one):
        notes.append(note_on_policy(stream, name))
    return dataclasses.replace(one, skipped=skipped, redelivered=again, notes=tuple(notes))


def _again(one: Reset, stream: str, text: str, cause: str, sequences: tuple[int, int], messages: int) -> Note:
    return Note(
        "messages_redelivered",
        text,
        cause=cause,
        stream=stream,
        consumer=one.name,
        sequences=sequences,
        messages=messages,
    )


def _effect(one: Reset, counts: t.Mapping[Span, Count]) -> tuple[Count, Count]:
    """The messages that the consumer would have got and now will not, and those that it is sent again."""
    if one.live is None:
        return counts[one.span(0, one.new)] if one.new else Count(), Count()
    again, pending = counts[one.span(one.new, one.delivered)], one.live.num_ack_pending
    if one.new <= one.old:
        return Count(), again
    unfinished = counts[one.span(one.old, one.delivered)]
    pending = min(pending, unfinished.messages)
    if one.new >= one.delivered:
        return counts[one.span(one.delivered, one.new)].plus(Count(pending)), again
    # The server does not say which of the messages between the floor and the last delivery are pending.
    passed = unfinished.messages - again.messages if again.exact else unfinished.messages
    return Count(min(pending, passed), again.exact and unfinished == Count(pending)), again


def _needs_other_policy(js: JetStream, info: StreamInfo, one: Reset) -> bool:
    movable = is_movable(js, one.config) and one.start >= int(one.config.get("opt_start_seq") or 0)
    # With a start time, only a consumer that cannot be moved is recreated.
    movable = movable and not (one.live and one.config.get("opt_start_time"))
    return bool(one.start) and not (movable or starts_there(info, one.config, one.start))


async def _with_drops(
    js: JetStream, info: StreamInfo, resets: t.Sequence[Reset], live: t.Sequence[ConsumerInfo]
) -> list[Reset]:
    """The resets with the messages that a work queue or an interest stream would delete."""
    changes = {one.name: one for one in resets if one.way is not Way.NONE}
    if not (changes and is_queue(info.config)) or _is_fixed_queue(js, info):
        return list(resets)
    counter, releases = Counter(js, info), []
    claims = [await counter.checked(one) for one in live if one.name not in changes]
    for one in changes.values():
        filters = filters_of(one.config)
        claims.append(Claim(one.name, filters, one.new + 1, one.new + 1))
        before = Claim.of(one.live) if one.live else Claim(one.name, filters, 1, 1)
        releases.append(Release(before, by_reset=one.way is not Way.RECREATE))
    dropped = await unclaimed(js, info, releases, claims)
    return [dataclasses.replace(one, dropped=dropped.get(one.name, Count())) for one in resets]


def _require_possible(js: JetStream, plan: ResetPlan, live: t.Sequence[ConsumerInfo]) -> None:
    """Refuse what would fail after the first change. Raises RestoreError and PermissionDeniedError."""
    info = plan.info
    workers = [one for one in live if not (feeds_copy(one.config) or is_stand_in(one.config))]
    for one in plan.changes:
        own = filters_of(one.config)
        rivals = [each.name for each in workers if any(overlaps(a, b) for a in own for b in filters_of(each.config))]
        if one.way is Way.CREATE and rivals and info.config.get("retention") == "workqueue":
            why = f"{listing(rivals)} has taken over the subjects of {one.name} in this work queue. Delete it first."
            raise refused(info.name, why, "consumer_refused")
        # Without the permission to reset, a new consumer gets another deliver policy.
        verbs = {Way.MOVE: ("RESET",), Way.CREATE: ("DURABLE.CREATE",)}.get(one.way, ("DELETE", "DURABLE.CREATE"))
        for subject in (f"{js.prefix}.CONSUMER.{verb}.{info.name}.{one.name}" for verb in verbs):
            if not may_publish(js.permissions, subject):
                raise PermissionDeniedError(
                    f"Cannot reset consumer {info.name} > {one.name}: this user has no permission to publish to "
                    f"{subject}. Nothing was changed. Grant the permission (see docs/permissions.md), then run again."
                )


def _require_quota(plan: ResetPlan, account: Json) -> None:
    """Raise RestoreError if max_consumers does not allow the missing consumers and the stand-ins."""
    created = [one.name for one in plan.changes if one.way is Way.CREATE]
    guarded = [one.name for one in plan.guarded if stand_in_name(one.name) not in plan.leftovers]
    needed, spare = len(created) + len(guarded), spare_consumers(plan.info, account)
    if spare is None or not needed or needed <= spare:
        return
    why = f"max_consumers allows {max(spare, 0)} more, but the reset needs {count(needed, 'more consumer')}."
    if guarded:
        why += f" A temporary consumer has to retain the messages while {listing(guarded)} is recreated."
    why += " Raise max_consumers on the stream or the account, or delete a consumer."
    raise refused(plan.info.name, why, "consumer_refused")
