# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Plans a merge: which messages return, and what that does to the stream and its consumers. Changes nothing."""

from __future__ import annotations

import dataclasses
import functools
import hashlib
import time
import typing as t

from ..._base.text import count, listing
from ..._base.threads import in_thread
from ..._base.times import format_ns
from ..._nats.account_limits import tiers_of
from ..._nats.api import JetStream
from ..._nats.listing import settled_consumers
from ..._nats.metadata import last_merge, merged_at, without_note
from ..._nats.model import ConsumerInfo, Json, StreamInfo, StreamState, is_queue, removes_messages
from ..._repository.checks.backup import Backup
from ..._repository.checks.compare import DIFFERED
from ..._repository.errors import RestoreError
from ..._repository.expiry import Expiry
from ..._repository.local.chain import chained, summed
from ..._repository.local.merge_log import MergeRecord
from ..._repository.manifest import ConsumerRecord, SourceRecord, sequences
from ..._snapshot.ranges import Ranges
from ..._snapshot.reader import Consumer
from ..._snapshot.report import SnapshotConsumer, SnapshotReport
from ..._snapshot.states import time_ns, traits_of
from ..job import RestoreJob
from ..model import with_options
from ..preflight.checks import check_shape
from ..preflight.consumers import Fitted, fit_consumers
from ..verify.missing import live_sequences
from .choice import Choice, Question, choose_messages
from .consumers import Consumers, Placed
from .history import History, Kind, find_history, verdict_on
from .log import earlier_merges
from .recopied import read_copies
from .stored import UNREADABLE_LIVE, Stored


@dataclasses.dataclass(frozen=True)
class Live:
    """The live stream at one moment. `records`: what the API shows of its consumers."""

    state: StreamState
    held: Ranges
    consumers: tuple[Consumer, ...]
    records: tuple[ConsumerRecord, ...]
    sources: tuple[SourceRecord, ...] = ()

    @property
    def last_seq(self) -> int:
        return self.state.last_seq


@dataclasses.dataclass(frozen=True)
class MergePlan:
    """What a merge does. `question`: what `choice` answers. `listed`: the live consumers when the run began.

    `repeated`: jobs that an earlier merge returned to this queue, and that are gone again. `first_seq`: of the live
    configuration. `redelivered`: messages that an earlier merge returned without `redeliver`, and that are due now.
    `fit`: adapts consumers that the target would reject.
    """

    question: Question
    choice: Choice
    live: Live
    consumers: Consumers
    placed: tuple[Placed, ...]
    listed: tuple[ConsumerInfo, ...]
    repeated: Ranges
    first_seq: int
    redelivered: Ranges
    fit: t.Callable[[t.Sequence[ConsumerRecord]], Fitted]

    @property
    def config(self) -> Json:
        return self.question.info.config

    @property
    def name(self) -> str:
        return self.question.info.name

    @property
    def history(self) -> History:
        return self.question.history

    @property
    def returning(self) -> Ranges:
        return self.choice.returning.sequences

    @property
    def rewrites(self) -> bool:
        """Whether the stream has to be sent again. With new sequences, a lost consumer cannot simply be created."""
        renumbers = self.history.offset and (self.lost or self._would_still_look_lost)
        return bool(self.returning or renumbers or any(one.gets for one in self.placed))

    @property
    def is_obsolete(self) -> bool:
        """Whether retention would have removed all messages of the backup by now, even without a loss."""
        return not verdict_on(self.question.stored, self.question.info).retained

    @property
    def _would_still_look_lost(self) -> bool:
        """Reused sequences look like a loss, even if all keys were overwritten or the user accepts a lower limit."""
        return (
            self.choice.selected == self.choice.held.count and traits_of(self.config).mergeable and not self.is_obsolete
        )

    @property
    def fitted(self) -> Fitted:
        """The consumers of the backup that the live stream lacks, as the target accepts them."""
        return self.fit([_record(one.consumer) for one in self.placed if one.lost])

    @property
    def lost(self) -> tuple[ConsumerRecord, ...]:
        """Those that the stream gets back."""
        return self.fitted.records

    @property
    def unrecoverable(self) -> Ranges:
        """The sequences after the backup that the stream has used, and that the accident may have removed too."""
        if not self.returning or self.consumers.recreated:
            return Ranges()
        live = self.live
        # Where messages go away by themselves, only the gap before the first live one points to a purge.
        last = live.held.first - 1 if live.held and removes_messages(self.config) else live.last_seq
        return self.question.stored.uncovered(self.choice.held, last).without(live.held)

    def expiry(self, whole: Expiry) -> Expiry:
        """What has expired among the missing messages, and the consumers that depend on the merge."""
        same = self.history.kind is Kind.SAME
        return dataclasses.replace(
            whole.with_count(self.choice.expired),
            messages=self.choice.expired + self.returning.count,
            consumers=tuple(_record(one.consumer) for one in self.placed if one.lost or one.gets),
            routine=not self.returning and (same or self.choice.expired < self.choice.selected),
        )

    def _complete_until(self) -> int:
        """As in `MergeRecord`. In a recreated stream, a merge up to a time is a part that the next one continues."""
        stored, choice = self.question.stored, self.choice
        if choice.removed:
            return 0
        if choice.selected == choice.held.count:
            return time_ns(stored.snapshot.state.last_ts) or stored.backup.newest
        return 0 if self.consumers.recreated else stored.only_until_ns

    def record(self, target: str) -> MergeRecord:
        """For the merge log. It has no time yet."""
        stored = self.question.stored
        redelivered = self.returning.joined(self.redelivered) if self.consumers.redeliver else Ranges()
        return MergeRecord(
            target,
            at=0,
            previous=time_ns(self.question.info.created),
            last_seq=self.live.last_seq + self.history.offset,
            backup=stored.id,
            recreated=self.consumers.recreated,
            returned=stored.shifts.originals(self.returning),
            redelivered=stored.shifts.originals(redelivered),
            complete_until=self._complete_until(),
            obsolete=self.choice.obsolete,
            point=stored.point_ns,
        )

    async def with_live(self, live: Live) -> MergePlan:
        """The plan for a later moment of the live stream."""
        shown = {one.name: int(one.delivered["stream_seq"]) for one in live.records}
        due = self.returning.joined(self.redelivered.common(live.held))
        placed = await in_thread(
            lambda stop: self.consumers.place(
                live.consumers, shown, live.held, live.last_seq, due, time.time_ns(), stop
            )
        )
        return dataclasses.replace(self, live=live, placed=tuple(placed))

    def state(self) -> StreamState:
        """The state of the merged stream. Its bytes can be an estimate."""
        live, returning, backup = self.live, self.choice.returning, self.question.stored.backup
        moved, last = self.history.sequences(live.held), live.last_seq + self.history.offset
        first = min((one.first for one in (moved, returning.sequences) if one), default=last + 1)
        first_ns = returning.first_ns if first in returning.sequences else time_ns(live.state.first_ts)
        last_ns = 0 if last in returning.sequences else time_ns(live.state.last_ts)
        messages = moved.count + returning.sequences.count
        return StreamState(
            messages=messages,
            bytes=returning.bytes + live.state.bytes,
            first_seq=first,
            first_ts=format_ns(first_ns),
            last_seq=last,
            last_ts=format_ns(last_ns if last in moved else max(last_ns, backup.newest)),
            num_deleted=last - first + 1 - messages,
            consumer_count=len(self.placed),
        )

    def archived(self, form: str) -> tuple[Consumer, ...]:
        """The consumers for the snapshot. From V1, servers would restore one in memory without its position."""
        return tuple(one.consumer for one in self.placed if form == "V2" or not one.consumer.config.get("mem_storage"))

    def as_backup(self, form: str, data: str, size: int) -> Backup:
        """The merged stream as a backup of its own. `data`, `size`: of its snapshot."""
        state, inside = self.state(), {one.name: one for one in self.archived(form)}
        records = [_record(one.consumer) for one in self.placed]
        consumers = tuple(SnapshotConsumer(one.name, one.config, summed(one.state)) for one in inside.values())
        largest = dict(zip(("largest", "largest_seq"), self.choice.returning.largest))
        return Backup(
            self.question.stored.backup.path,
            "quick",
            self.name,
            self.config,
            state,
            data=data,
            size=size,
            report=SnapshotReport(form, size, "", 0, state=state, consumers=consumers, content=largest),
            derived=True,
            origin=self.question.stored.backup.origin,
            fitted=tuple(dataclasses.replace(one, in_archive=one.name in inside) for one in records),
            copied=tuple(dataclasses.replace(one, at=one.at + self.history.offset) for one in self.live.sources),
        )


async def plan_merge(js: JetStream, job: RestoreJob, stored: Stored, info: StreamInfo) -> MergePlan:
    """Compare the live stream `info` with the backup. Raises RestoreError if they cannot be merged."""
    listed = await _all_consumers(js, info)
    config = with_options(_own(info.config), job.options)
    check_shape(config)
    merges = earlier_merges(js, job, info)
    stored, history = await find_history(js, job, stored, *await held_now(js, info), merges)
    # Once more: a message that went away meanwhile has shown nothing, and is missing now.
    info, held = await held_now(js, await js.stream_info(info.name))
    records = tuple(ConsumerRecord.of(one, in_archive=True) for one in listed)
    live = Live(info.state, held, tuple(map(_standing, records)), records)
    consumers = Consumers(stored, history, config, merges, redeliver=job.options.redeliver)
    question = Question(
        stored, history, dataclasses.replace(info, config=config), held, consumers.wanted(live.consumers)
    )
    if config.get("sources") and (history.kind is not Kind.SAME or merges or _was_restored(stored, info)):
        question = dataclasses.replace(question, recopied=await read_copies(js, info, history.fork, job.target.changed))
    own = [one for one in merges if one.backup == stored.id]
    returned = stored.shifts.sequences(_union(one.returned for one in own))
    choice, repeated, redelivered = await choose_messages(js, question), Ranges(), Ranges()
    if is_queue(config):
        # A queue deletes the jobs that have returned, so only the merge log, or an earlier release's note, shows them.
        noted = not history.offset and last_merge(info.config).mark == _mark(job)
        returned = choice.held if noted else returned
        repeated = returned.common(choice.returning.sequences)
        if repeated or (returned and choice.removed):
            choice = await choose_messages(js, dataclasses.replace(question, within=choice.held.without(returned)))
    elif job.options.redeliver:
        waiting = returned.without(stored.shifts.sequences(_union(one.redelivered for one in own)))
        redelivered = await in_thread(functools.partial(stored.selected, waiting.common(history.shared(held))))
    first_seq, returning = int(config.get("first_seq") or 0), choice.returning.sequences
    if returning and returning.first < first_seq:
        # Servers delete the messages before it whenever they load the stream.
        info = dataclasses.replace(info, config={key: value for key, value in config.items() if key != "first_seq"})
        question = dataclasses.replace(question, info=info)
    fit = functools.partial(fit_consumers, config=config, line=js.line, tiers=tiers_of(job.target.account))
    plan = MergePlan(question, choice, live, consumers, (), listed, repeated, first_seq, redelivered, fit)
    return await plan.with_live(live)


def _union(parts: t.Iterable[Ranges]) -> Ranges:
    return functools.reduce(Ranges.joined, parts, Ranges())


def _was_restored(stored: Stored, info: StreamInfo) -> bool:
    """Whether the stream may have had a merge that no log shows."""
    return bool(merged_at(info.config)) or time_ns(info.created) > stored.backup.newest


def _own(config: Json) -> Json:
    """A merge gives a stream that differed after its restore what it lacked."""
    return without_note(config, DIFFERED) if DIFFERED in (config.get("metadata") or {}) else config


async def held_now(js: JetStream, info: StreamInfo) -> tuple[StreamInfo, Ranges]:
    """The stream, and the sequences of its messages. Raises RestoreError."""
    now, held = await live_sequences(js, info)
    if held is None:
        raise RestoreError(
            f"Cannot merge stream {info.name}: its {count(info.state.num_deleted, 'deleted sequence')} cannot be "
            "listed, so the missing messages cannot be identified. The stream is unchanged. Stop its publishers, and "
            "grant this user the permissions for incremental backups (see docs/permissions.md). Then run again."
            + UNREADABLE_LIVE,
            error="stream_busy",
        )
    return now, held


async def _all_consumers(js: JetStream, info: StreamInfo) -> tuple[ConsumerInfo, ...]:
    if not info.state.consumer_count:
        return ()
    found = await settled_consumers(js, info.name)
    if found.missing:
        raise RestoreError(
            f"Cannot merge stream {info.name}: unresponsive consumers would lose their positions "
            f"({listing(found.missing)}). The stream is unchanged. Start their servers or delete the consumers, "
            "then run again. A delete request can take effect even if it times out.",
            error="consumers_missing",
        )
    return found.items


def _record(consumer: Consumer) -> ConsumerRecord:
    return ConsumerRecord.archived(consumer.name, consumer.config, summed(consumer.state))


def _standing(record: ConsumerRecord) -> Consumer:
    """A live consumer, as far as the API shows it."""
    return Consumer(
        record.name, record.config, {name: sequences(record.position) for name in ("delivered", "ack_floor")}
    )


def _mark(job: RestoreJob) -> str:
    """How the notes of earlier releases name a backup and its selected part."""
    backup, selection = job.backup, job.options.selection
    end = () if chained(backup) and selection.until_ns else (backup.up_to, backup.newest, backup.state.messages)
    bounds = selection.since_seq, selection.since_ns, selection.until_seq, selection.until_ns
    chosen = (*bounds, selection.subjects, selection.exclude, *selection.content)
    return hashlib.sha256(repr((*end, *chosen)).encode()).hexdigest()[:16]
