# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compares a stream with its backup message by message. Each message that the stream lacks needs a reason of its own.

The snapshot is read only where the counts do not prove that both have the same messages, and only as far as needed.
"""

from __future__ import annotations

import collections
import dataclasses
import itertools
import typing as t

from ..._base.notes import Note
from ..._base.text import count, is_or_are
from ..._base.threads import in_thread
from ..._base.times import format_ns, parse_ns
from ..._nats.api import JetStream
from ..._nats.errors import TooLargeError
from ..._nats.model import StreamInfo, is_queue
from ..._repository.checks.backup import Backup
from ..._repository.checks.suspect import Suspicion
from ..._repository.local.chain import chained, open_messages, selection_in
from ..._repository.local.consumer_states import completed
from ..._snapshot.batch import Batch, messages_of, sequences_of, up_to
from ..._snapshot.ranges import Ranges
from ..._snapshot.reader import Consumer
from ..._snapshot.removal import chunks_of, time_to_live
from ..._snapshot.rewrite.selection import Selection
from ..._snapshot.v2.reader import Message
from .counts import Figures, held_sequences, kept_messages
from .reasons import Job, Jobs, LaterMessages, OwnReasons

# A longer list of deleted sequences would not fit into the memory of small hosts.
_MOST_DELETED = 2_000_000
# How many messages of the snapshot to read at once.
_BATCH = 8192
# With so many messages that are missing without a reason, the rest of the snapshot is not read.
_ENOUGH = 10_000
# How many ranges of sequences a sentence names.
_NAMED = 10


class Sequences:
    """Counts rising sequences, and keeps the first ranges of them for a sentence."""

    def __init__(self) -> None:
        self.count = self.last = 0
        self.more = False
        self._ranges: list[list[int]] = []

    def add(self, sequence: int) -> None:
        """Take the next sequence."""
        self.count, self.last = self.count + 1, sequence
        if self._ranges and self._ranges[-1][1] + 1 == sequence:
            self._ranges[-1][1] = sequence
        elif len(self._ranges) < _NAMED:
            self._ranges.append([sequence, sequence])
        else:
            self.more = True

    @property
    def span(self) -> tuple[int, int] | None:
        """The range that contains all of them."""
        return (self._ranges[0][0], self.last) if self._ranges else None

    def __str__(self) -> str:
        named = ", ".join(f"{first}-{last}" if first < last else f"{first}" for first, last in self._ranges)
        return f"{'sequence' if self.count == 1 else 'sequences'} {named}{' and more' if self.more else ''}"


@dataclasses.dataclass
class Compared:
    """`missing`: messages of the backup that the stream lacks without a reason. `differences`: all others."""

    missing: Sequences = dataclasses.field(default_factory=Sequences)
    differences: list[str] = dataclasses.field(default_factory=list)
    notes: list[Note] = dataclasses.field(default_factory=list)
    expired: int = 0

    @property
    def everything(self) -> list[str]:
        """All differences, the missing messages first."""
        return [*([f"messages: {self.gone}"] if self.missing.count else []), *self.differences]

    @property
    def gone(self) -> str:
        """The missing messages, as a part of a sentence."""
        number = self.missing.count
        return f"{count(number, 'backed-up message')} {is_or_are(number)} missing ({self.missing})"


async def with_deleted(js: JetStream, info: StreamInfo) -> StreamInfo:
    """The stream `info` as it is now, with its deleted sequences if it has any, and if the server can list them."""
    if "deleted" in info.state or not 0 < Figures.of(info.state).holes <= _MOST_DELETED:
        return info
    try:
        return await js.stream_info(info.name, deleted=True)
    except TooLargeError:
        return info


async def live_sequences(js: JetStream, info: StreamInfo) -> tuple[StreamInfo, Ranges | None]:
    """The stream, and the sequences that it has; `None` if they cannot be found out."""
    info = await with_deleted(js, info)
    held = held_sequences(info.state)
    if held is not None:
        return info, held
    from ..._backup.tail.read import current_head  # noqa: PLC0415  few runs need it, and it loads slowly

    head = await current_head(js, info, may_list=Figures.of(info.state).holes > _MOST_DELETED)
    return (head.info, held_sequences(head.info.state, head.gone)) if head else (info, None)


async def compare_messages(js: JetStream, backup: Backup, info: StreamInfo, *, restored: bool) -> Compared:
    """Compare the backup's part of the stream `info` with the backup. Raises FormatError, NatsError and OSError.

    `restored`: the stream was just made from this backup. Then its consumers can show that they took a message.
    """
    before = Figures.of(backup.state)
    info, held = await live_sequences(js, info)
    if held is None:
        return _unlisted(backup, info, restored)
    part, stated = held.between(1, before.last), stated_sequences(backup)
    if part != stated or (part and part.last != before.last):
        return await _Walk(js, backup, info, held, restored).run(stated)
    return Compared()


def _unlisted(backup: Backup, info: StreamInfo, restored: bool) -> Compared:
    """Only counts are known. They prove a loss if nothing was published, or if the stream has too few messages."""
    before, now = Figures.of(backup.state), Figures.of(info.state)
    kept = kept_messages(backup.state, info.state)
    text = f"the stream's {count(now.holes, 'deleted sequence')} could not be listed"
    lost = before.messages - (now.messages if kept is None else kept)
    if lost > 0 and not (restored and kept is None):
        return Compared(
            differences=[f"messages: at least {count(lost, 'backed-up message')} {is_or_are(lost)} missing, and {text}"]
        )
    if backup.exact and now.messages > before.messages + max(0, now.last - before.last):
        return Compared(differences=[f"messages: backup {before.messages}, stream {now.messages}"])
    note = f"stream {info.name}: only message counts were compared with the backup, because {text}."
    return Compared(notes=[Note("not_compared", note, cause="counts_only", stream=info.name)])


class _Walk:
    """One walk through the snapshot. `held`: the sequences that the stream has."""

    def __init__(self, js: JetStream, backup: Backup, info: StreamInfo, held: Ranges, restored: bool) -> None:
        self._js, self._backup, self._info, self._restored = js, backup, info, restored
        self._all, self._held = held, held.between(1, Figures.of(backup.state).last)
        # The newest message without a reason. After it: the messages and bytes that each later message has replaced.
        self._newest: Message | None = None
        self._replaced, self._replaced_bytes = collections.Counter[int](), collections.Counter[int]()
        self._own = OwnReasons(info, backup.up_to)
        self._found = Compared()
        self._taken, self._dropped, self._outlived = Sequences(), Sequences(), Sequences()
        self._read = self._there = 0
        self._times: dict[int, int] = {}

    async def run(self, stated: Ranges | None) -> Compared:
        backup, info, held = self._backup, self._info, self._held
        content = await in_thread(lambda stop: Content(backup, stop))
        jobs = None
        if is_queue(info.config):
            live = (await self._js.consumers(info.name)).items if self._restored else ()
            jobs = Jobs(info.config, await in_thread(content.consumers), live)
        objects = self._own.rules.objects and info.last_seq > backup.up_to
        owners = await in_thread(lambda stop: _owners(content, held, stop)) if objects else {}
        later = LaterMessages(self._js, info, self._own, backup.up_to, owners, self._restored)
        end = self._end(stated)
        batches = up_to(content.batches(), end)
        whole = end == Figures.of(backup.state).last
        # Without a list, only the counts can show that the server left a message out of the snapshot.
        listed, omitted, position = (stated or Ranges()).between(1, end), list[tuple[int, int]](), 0
        while batch := await in_thread(lambda _stop: next(batches, None)):
            if (due := listed.between(position + 1, batch.last)).count > len(batch):
                omitted += due.without(sequences_of((batch,)))
            position = batch.last
            absent = self._absent(batch).messages(payloads=False)
            while some := list(itertools.islice(absent, _BATCH)):
                await self._judge(some, later, jobs)
                if self._found.missing.count >= _ENOUGH and not (info.bytes and self._own.may_be_pushed_out(some[-1])):
                    self._read += len(batch.between(0, some[-1].sequence))
                    return self._cut_short(some[-1].sequence)
            self._read += len(batch)
        if self._newest is not None and self._was_full(self._newest):
            self._found.missing = Sequences()
        await self._compare_times()
        if whole:
            self._compare_counts(content.archive.knows_deleted)
        self._note_count(Ranges.covering((*omitted, *listed.after(position))), content.archive.knows_deleted, whole)
        return self._concluded(jobs)

    def _end(self, stated: Ranges | None) -> int:
        """The last sequence to read. The stream certainly has the backup's later messages."""
        held, last = self._held, Figures.of(self._backup.state).last
        if stated is None or not held or held.without(stated) or held.last != last:
            return last
        lacking = stated.without(held)
        return max(held.first, lacking.last if lacking else 0)

    def _absent(self, batch: Batch) -> Batch:
        """Count the messages that the stream has, and return the others."""
        held = self._held
        absent = batch.without(held)
        self._there += len(batch) - len(absent)
        for sequence in (held.first, held.last) if held else ():
            if batch.first <= sequence <= batch.last and (found := batch.between(sequence, sequence)):
                self._times[sequence] = found.times[0]
        return absent

    async def _judge(self, absent: list[Message], later: LaterMessages, jobs: Jobs | None) -> None:
        own, lacking = self._own, list[Message]()
        for message in absent:
            if own.expired(message):
                self._found.expired += 1
            elif own.pushed_out(message):
                # All that came before it had to go first.
                lacking.clear()
                self._found.missing, self._taken = Sequences(), Sequences()
            else:
                lacking.append(message)
        for message, by in zip(lacking, await later.replacements(lacking)):
            if by is None:
                self._sort(message, jobs.of(message) if jobs else Job.OPEN)
            elif by.together and self._newest is not None:
                self._replaced[by.sequence] += 1
                self._replaced_bytes[by.sequence] += own.rules.size(message)

    def _was_full(self, message: Message) -> bool:
        """Whether the stream had no room for a message when a later one arrived, and before that replaced others."""
        now, messages, size = Figures.of(self._info.state), 0, 0
        for sequence in sorted(self._replaced, reverse=True):
            messages, size = messages + self._replaced[sequence], size + self._replaced_bytes[sequence]
            since = self._all.between(sequence + 1, now.last).count
            if self._own.pushed_out(message, messages - since, size - since * self._info.bytes // max(now.messages, 1)):
                return True
        return False

    def _sort(self, message: Message, job: Job) -> None:
        backup = self._backup
        if job is Job.TAKEN:
            self._taken.add(message.sequence)
        elif job is Job.FINISHED:
            # It is news only if the stream of the backup had kept the message.
            if backup.exact and is_queue(backup.config):
                self._dropped.add(message.sequence)
        elif self._js.line.writes_v2 and 0 < time_to_live(message.header) <= self._own.now - message.time_ns:
            # These servers restore no message whose time to live has run out, whatever the configuration says.
            if not backup.config.get("allow_msg_ttl"):
                self._outlived.add(message.sequence)
        else:
            self._found.missing.add(message.sequence)
            self._newest = message if self._own.may_be_pushed_out(message) else None
            self._replaced.clear()
            self._replaced_bytes.clear()

    def _cut_short(self, sequence: int) -> Compared:
        """Add what the counts say about the messages after `sequence`."""
        before, missing = Figures.of(self._backup.state), self._found.missing
        rest = before.messages - self._read - self._held.between(sequence + 1, before.last).count
        if rest > 0:
            missing.count, missing.more, missing.last = missing.count + rest, True, before.last
        return self._found

    async def _compare_times(self) -> None:
        """A stream that was created again has other messages at the same sequences."""
        for sequence, time_ns in self._times.items():
            await compare_time(self._js, self._info.name, sequence, time_ns, self._found)

    def _compare_counts(self, knows_deleted: bool) -> None:
        backup, found = self._backup, self._found
        said = Figures.of(backup.state).messages
        # Without an index, the snapshot also has messages that were deleted before the backup.
        extra = self._held.count - (self._there if knows_deleted else min(self._there, said))
        if extra > 0 and backup.exact:
            found.differences.append(f"messages: the stream has {count(extra, 'message')} not in the backup")
        elif extra > 0:
            text = (
                f"stream {self._info.name} contains {count(extra, 'message')} that had been removed while the "
                "backup was running."
            )
            found.notes.append(
                Note(
                    "deleted_messages_back", text, cause="deleted_during_backup", stream=self._info.name, messages=extra
                )
            )
        if not knows_deleted and found.missing.count <= self._read - said:
            found.missing = Sequences()

    def _note_count(self, omitted: Ranges, knows_deleted: bool, whole: bool) -> None:
        """Warn if the snapshot has other messages than its state says. `whole`: it was read to its end."""
        backup, said = self._backup, Figures.of(self._backup.state).messages
        count = self._read if whole else said - omitted.count
        kept = backup.manifest is not None and backup.manifest.kept_all
        # The plan of the restore has warned of a suspicion that was known.
        short = count < said and not backup.suspicion and (backup.exact or kept)
        if short or (count > said and knows_deleted):
            self._found.notes.append(note_on_count(backup, count, self._info.name, omitted))

    def _concluded(self, jobs: Jobs | None) -> Compared:
        found, name = self._found, self._info.name
        if jobs is not None and self._taken.count > jobs.deliveries and not found.missing.count:
            found.missing = self._taken  # the consumers cannot have taken all of them
        for gone, cause, why in (
            (self._dropped, "no_interest", "no consumer has interest in them"),
            (self._outlived, "ttl_expired", "their Nats-TTL has expired"),
        ):
            if gone.count:
                found.notes.append(
                    Note(
                        "messages_gone",
                        f"stream {name} is missing {count(gone.count, 'backed-up message')} ({gone}). The server does "
                        f"not restore messages if {why}.",
                        cause=cause,
                        stream=name,
                        sequences=gone.span,
                        messages=gone.count,
                    )
                )
        return found


def _owners(content: Content, held: Ranges, stop: t.Callable[[], bool]) -> dict[str, str]:
    """For objects whose description the stream lacks: the subject of their data, and that of the description."""
    found = {}
    for message in itertools.takewhile(
        lambda _one: not stop(), messages_of(one.without(held) for one in content.batches())
    ):
        chunks = chunks_of(message.subject, message.payload)
        if chunks:
            found[chunks] = message.subject
    return found


async def compare_time(js: JetStream, stream: str, sequence: int, time_ns: int, found: Compared) -> None:
    """Add a difference to `found` if the stream has another message at a sequence than the one with this time."""
    try:
        message = await js.message(stream, sequence, payload=False)
    except TooLargeError as exc:
        found.notes.append(
            Note(
                "not_compared",
                f"stream {stream}: message {sequence} was not compared: {exc}",
                cause="message_too_large",
                stream=stream,
                sequences=(sequence, sequence),
            )
        )
        return
    if message is not None and parse_ns(message.time) != time_ns and not found.differences:
        found.differences.append(f"message {sequence}: backup {format_ns(time_ns)}, stream {message.time}")


# ------------------------------------------------------------
# Reads what a backup really holds. Its state can count messages that the server left out of the snapshot.


class Content:
    """The snapshot that a restore of the backup sends. Use it in a thread. Raises FormatError and OSError."""

    def __init__(self, backup: Backup, stop: t.Callable[[], bool]) -> None:
        source, selection, edit = backup.unwritten or (backup, Selection(), None)
        snapshot = open_messages(source, source.data, selection.until_ns, stop)
        # A snapshot that is sent as it is keeps its corrupt records, and the server counts them.
        checks = snapshot.checks and (backup.unwritten is not None or chained(source))
        self.archive = dataclasses.replace(snapshot, edit=edit, checks=checks)
        self._source = source
        self._selection = selection_in(self.archive, selection)
        self._figures = Figures.of(backup.state)

    def consumers(self, stop: t.Callable[[], bool]) -> list[Consumer]:
        """All consumers with their whole states, also those that only the manifest has."""
        return [one for some in completed(self.archive, self._source, stop) for one in some]

    def batches(self) -> t.Iterator[Batch]:
        """The messages that the backup's state covers. A V1 snapshot can also have some that came during the backup."""
        chosen, first, last = self._selection, self._figures.first, self._figures.last
        return filter(None, (chosen.of(one.between(first, last)) for one in up_to(self.archive.batches(), last)))


def stated_sequences(backup: Backup) -> Ranges | None:
    """The sequences that a backup states to have; `None` if only its snapshot says which they are."""
    manifest = backup.manifest
    if manifest and manifest.deleted and manifest.exact and not (backup.derived or manifest.chain or manifest.merged):
        return held_sequences(backup.state, Ranges((first, last) for first, last in manifest.deleted))
    return held_sequences(backup.state)


def note_on_count(backup: Backup, count: int, stream: str, omitted: Ranges) -> Note:
    """The warning about a backup whose snapshot has `count` messages, and whose state says another number.

    `omitted`: the sequences that it lacks, if they are known.
    """
    said = Figures.of(backup.state).messages
    if count > said:
        text = (
            f"the backup contains more messages ({count:,}) than the server reported ({said:,}). It may include "
            "messages that were deleted before the backup."
        )
        return Note(
            "deleted_messages_back",
            f"stream {stream}: {text}",
            cause="deleted_before_backup",
            stream=stream,
            messages=count - said,
        )
    # The state of a consolidated chain is that of one point in time, so no message can have expired meanwhile.
    if backup.manifest is not None and (backup.manifest.kept_all or backup.manifest.merged or backup.derived):
        return dataclasses.replace(Suspicion.about("missing", omitted, said), count=said - count).sentence(stream)
    return Note(
        "backup_suspect",
        f"stream {stream}: the backup contains fewer messages ({count:,}) than the server reported ({said:,}). "
        "Messages expired or were deleted during the backup, or the server could not read them. All backed-up "
        "messages were restored.",
        cause="fewer_messages",
        stream=stream,
        messages=said - count,
    )
