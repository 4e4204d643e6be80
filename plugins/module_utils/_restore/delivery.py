# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Makes from a backup what the server gets, so that consumers and sources go on where they were.

Most snapshots are sent as they are. The backup itself never changes.
"""

from __future__ import annotations

import bisect
import contextlib
import dataclasses
import itertools
import time
import typing as t
from array import array

from .._base.directories import lacking_room, temporary_directory
from .._base.files import scratch_file
from .._base.notes import Note
from .._base.text import count
from .._base.text import sequences as sequences_text
from .._base.threads import in_thread
from .._base.times import format_ns
from .._nats.api import JetStream
from .._nats.fence import FENCED, fence_pause
from .._nats.metadata import has_note
from .._nats.model import Json, StreamInfo, is_local, is_queue, replicas_of
from .._nats.subjects import takes
from .._nats.unfinished import application_consumer
from .._repository.checks.backup import Backup
from .._repository.checks.compare import feeds_copy, keeps_position
from .._repository.errors import InvalidBackupError
from .._repository.local import consumer_states as states
from .._repository.local.open_data import EditedData, data_to_send, lasting_path, open_data, require_digest
from .._repository.manifest import ConsumerRecord, sequences
from .._snapshot.errors import FormatError
from .._snapshot.reader import Consumer, Snapshot, open_snapshot
from .._snapshot.rewrite.edits import Edit
from .._snapshot.rewrite.selection import Selection
from .._snapshot.rewrite.stream_meta import StreamMeta
from .._snapshot.states import time_ns
from .._snapshot.v2.reader import Message
from .live.consumers import expected_consumers, is_movable, own_config, recreated_warnings
from .origins import positions as holders
from .origins.followers import UNSEEN, Fate, Owner, move_own_consumer
from .origins.positions import Position, api_of, find_positions, pass_copied, read_traces
from .origins.sources import with_starts

Stop = t.Callable[[], bool]
# Nanoseconds. A mirror that cannot reach its origin tries again after two minutes at the latest.
_OWNER_COMES = 300_000_000_000
# A pause has to outlast the restore: seconds, and bytes in a second.
_PAUSE, _SLOW = 120, 1 << 20
_HEADROOM = 16 << 20


class Delivery:
    """What one restore sends. Call `prepare` first. Temporary files live as long as `stack`.

    - `backup`: has the positions at which consumers are created that the snapshot lacks.
    - `config`: with the starts of its sources. `temporary`: the keys of those that need them only to connect.
    """

    def __init__(
        self, js: JetStream, backup: Backup, config: Json, stack: contextlib.ExitStack, later: t.Collection[str] = ()
    ) -> None:
        """`later`: streams that the run may restore after this one. In a circle, an origin is among them."""
        self._later = later
        self._js, self._stack, self._name = js, stack, str(config["name"])
        self._descriptor = stack.enter_context(open_data(backup))
        self._consumers: tuple[Consumer, ...] = ()
        self._edits: t.Sequence[Edit] | None = None
        self._placeholders: tuple[Message, ...] = ()
        self._positions: list[Position] = []
        self._through_consumers: list[Position] = []
        self.backup, self.config = backup, config
        #: The consumers that only the manifest has, and that go into the snapshot.
        self.added: list[str] = []
        self.starts: list[str] = []
        self.temporary: set[str] = set()
        self._headers: dict[int, bytes] = {}
        self._paused = ""
        self._held: dict[str, int] = {}
        self._finished = array("Q")
        self.notes: list[Note] = []

    async def prepare(
        self,
        fates: t.Mapping[str, Fate],
        temp_path: str,
        *,
        sources: bool = True,
        sends: bool = True,
        merged: bool = False,
    ) -> None:
        """Read what is needed. Changes nothing. Raises InvalidBackupError and NatsError.

        `fates`: of the consumers of other streams. `sources`: set their positions too. `merged`: the snapshot has
        the live consumers, and only sources can need a correction. `sends`: false if the stream has its data already.
        """
        backup, sources = self.backup, sources and bool(self.config.get("sources"))
        if sources or self.config.get("mirror"):
            # Before it is sent, its positions move consumers on its origins, and may be written into a new snapshot.
            await require_digest(backup)
        stored = backup.report.consumers if backup.report else backup.stored_consumers or backup.consumers
        fences = any(self._for_site(one.config) != one.config for one in stored)
        if merged and not (fences or backup.redefined or (sources and await self._may_mislead())):
            return
        changes_retention = self.config.get("retention") != backup.config.get("retention") and backup.consumers
        added = self._unmovable() if sends and not merged else {}
        if not (fences or fates or sources or added or changes_retention or states.is_incomplete(backup)):
            return
        path = lasting_path(self._descriptor, backup.data)
        try:
            snapshot = await in_thread(lambda stop: open_snapshot(path, stop, backup.known_bytes))
        except FormatError as exc:
            # Servers read some snapshots that are beyond the bounds of this code.
            text = f"consumer and source positions are restored from the snapshot without adjustment ({exc.message})."
            self.notes.append(
                Note("not_compared", f"stream {self._name}: {text}", cause="snapshot_unreadable", stream=self._name)
            )
            return
        try:
            self._consumers = tuple(dataclasses.replace(c, config=self._for_site(c.config)) for c in snapshot.consumers)
            if not merged:
                own = dataclasses.replace(snapshot, consumers=self._consumers)
                await in_thread(lambda stop: self._place_consumers(own, fates, added, stop))
            elif backup.redefined:
                kept = {one.name: one.config for one in backup.consumers if one.in_archive}
                inside = (one for one in self._consumers if one.name in kept)
                self._consumers = tuple(dataclasses.replace(c, config=self._for_site(kept[c.name])) for c in inside)
            if sources:
                await self._place_sources(snapshot, temp_path, merged=merged)
            if self._edits is None and (self._headers or self._consumers != snapshot.consumers):
                self._edits = await in_thread(lambda _stop: self._edited(path, snapshot))
        except FormatError as exc:
            raise InvalidBackupError(
                f"Backup {backup.address} is damaged: {exc.error} ({exc.place}): {exc.message}. Nothing was restored. "
                "Use another backup."
            ) from exc

    def _for_site(self, consumer: Json) -> Json:
        """A consumer's configuration, with the pause of a site fence only if the stream keeps that fence."""
        own = application_consumer(consumer)
        pauses = has_note(self.config, FENCED) and self._js.line.pauses_consumers and not feeds_copy(own)
        return {**own, "pause_until": fence_pause(own)} if pauses and keeps_position(own) and fence_pause(own) else own

    async def _may_mislead(self) -> bool:
        """Whether a last copy can be gone, or older than its origin. Only then must a merge read all messages."""
        state = self.backup.state
        if state.messages < state.last_seq - state.first_seq + 1:
            return True
        for source in self.config["sources"] if self._js.line.source_identity else ():
            with contextlib.suppress(*UNSEEN):
                origin = await api_of(self._js, source).find_stream(source["name"])
                if origin is not None and time_ns(origin.created) > time_ns(self.backup.state.first_ts):
                    return True
        return False

    def request(self, config: Json) -> Json:
        """The configuration to restore with, given one whose other limits are relaxed."""
        if self._paused:
            config = {**config, "metadata": {**(config.get("metadata") or {}), holders.PAUSED: self._paused}}
        if self._placeholders:
            return holders.with_room(config, self.backup.state, self._placeholders)
        return config

    async def data(self, config: Json) -> EditedData:
        """The bytes to send, from their start."""
        if self._edits is None:
            return await data_to_send(self.backup, self._descriptor, config)
        return EditedData(self.backup, self._descriptor, self._edits)

    async def move_own_consumers(self) -> None:
        """Move the consumers that the stream has on its origins to where the backup was."""
        js, mirror = self._js, self.config.get("mirror")
        own = [(one.source, one.seq) for one in self._positions if one.proven and _keeps_consumers(one)]
        for entry, copied in [*own, *([(mirror, self.backup.up_to)] if mirror else [])]:
            if js.line.resets_consumers and is_local(entry, js.own_domain):
                await move_own_consumer(js, self._name, entry, copied)
        # Under another name, it would move the consumer of the stream that was backed up.
        if js.line.resets_consumers and self._name == self.backup.config.get("name"):
            await self._move_users_consumers()

    async def drop_finished_jobs(self, info: StreamInfo) -> None:
        """Delete the jobs that waited only for a copy which is gone. A single server of 2.14 would keep them."""
        # The oldest may have expired during the restore.
        finished = self._finished[bisect.bisect_left(self._finished, info.state.first_seq) :]
        for done, sequence in enumerate(finished):
            try:
                await self._js.delete_message(self._name, sequence)
            except UNSEEN as exc:
                text = (
                    f"stream {self._name}: could not delete up to "
                    f"{count(len(finished) - done, 'acknowledged message')}, starting at sequence {sequence} "
                    f"({exc}). The stream had retained messages for a mirror or sourcing stream that no longer "
                    "exists."
                )
                self.notes.append(
                    Note(
                        "consumer_missing",
                        text,
                        cause="finished_jobs_stay",
                        stream=self._name,
                        sequences=(sequence, finished[-1]),
                        messages=len(finished) - done,
                    )
                )
                return

    async def resume_consumers(self, info: StreamInfo) -> None:
        """Once the stream `info` has all its consumers: let those go on that had to wait."""
        for name, floor in self._held.items():
            # If this fails, the copy is sent messages that it has, and ignores them.
            with contextlib.suppress(*UNSEEN):
                await self._js.reset_consumer(self._name, name, floor + 1, new=True)
        await holders.end_pauses(self._js, info)

    async def _move_users_consumers(self) -> None:
        for one in self._through_consumers:
            if is_local(one.source, self._js.own_domain) and not await pass_copied(self._js, one):
                origin = one.source["name"]
                text = (
                    f"messages from {origin} may be sourced twice, because the source consumer could not be "
                    "repositioned."
                )
                self.notes.append(
                    Note(
                        "duplicates_possible",
                        f"stream {self._name}: {text}",
                        cause="source_consumer_not_moved",
                        stream=self._name,
                        origin=origin,
                        sequences=(1, one.seq),
                    )
                )
            elif one.origin and time_ns(one.origin.created) > self.backup.newest and one.origin.last_seq > one.certain:
                # The consumer was restored with its origin, and a copy acknowledges late.
                self.notes += _notes_on_position(self._name, dataclasses.replace(one, seq=one.certain, known=False))

    def _unmovable(self) -> dict[str, Json]:
        """The consumers that the snapshot lacks and can take, if they would otherwise need another deliver policy."""
        return {
            one.name: own_config(one)
            for one in expected_consumers(self.backup, self._js)
            if not (one.in_archive or is_movable(self._js, one.config) or self.config.get("retention") == "workqueue")
            and (self.backup.format == "V2" or not one.config.get("mem_storage"))
        }

    def _place_consumers(
        self, snapshot: Snapshot, fates: t.Mapping[str, Fate], added: t.Mapping[str, Json], stop: Stop
    ) -> None:
        inside, outside = states.completed(snapshot, self.backup, stop)
        self.notes += notes_on_doubts(self._name, (*inside, *outside))
        first_seq = snapshot.state.first_seq
        if self._js.line.writes_v2:
            inside = tuple(states.from_first(one, first_seq) for one in inside)
        if self._js.clustered and self._js.line.drops_empty_states and snapshot.state.messages:
            inside = tuple(map(states.begun, inside))
        if is_queue(self.config):
            everyone = (*inside, *outside)
            inside = tuple(self._keeping(one, marks=self._marks(snapshot, one, everyone, stop)) for one in inside)
            outside = tuple(self._keeping(one, marks=False) for one in outside)
        own = [one for one in (*inside, *outside) if one.name not in fates or fates[one.name].lives is not False]
        kept = [
            self._of_other_stream(snapshot, one, fates[one.name], own, stop) if one.name in fates else one
            for one in inside
        ]
        workqueue = self.config.get("retention") == "workqueue"
        if workqueue and None in kept and not (self._js.clustered or self._js.line.writes_v2):
            self._finished = _finished_jobs(snapshot, [*filter(None, kept), *outside], stop)
        if outside and workqueue:
            kept = [self._held_back(one, first_seq) if one and one.name in fates else one for one in kept]
        records = {record.name: record for record in self.backup.consumers}
        self._consumers = tuple(_with_replicas(one, records.get(one.name)) for one in kept if one is not None)
        for one in outside:
            pair = sequences(one.state["delivered"])
            records[one.name] = dataclasses.replace(records[one.name], delivered=pair, ack_floor=pair)
            if one.name in added:
                self.added.append(one.name)
                self.notes += recreated_warnings(records[one.name], self._name, None)
                records[one.name] = dataclasses.replace(records[one.name], in_archive=True)
                whole = Consumer(one.name, added[one.name], {"delivered": pair, "ack_floor": pair})
                self._consumers += (states.begun(whole),)
        if outside:
            self.backup = dataclasses.replace(self.backup, fitted=tuple(records.values()))

    def _marks(self, snapshot: Snapshot, consumer: Consumer, everyone: t.Sequence[Consumer], stop: Stop) -> bool:
        """Whether given-up messages are restored as such. Otherwise they are delivered again."""
        given_up = states.given_up(consumer)
        if not (self._js.line.keeps_given_up and given_up):
            return False
        if not (self._js.clustered and self.config.get("retention") == "interest"):
            return True
        # Every few minutes, a cluster cuts an interest stream at the lowest floor, whatever was given up below it. Only
        # a delivery keeps these messages. That is not worth the finished ones that another consumer still needs.
        others = [one for one in everyone if one.name != consumer.name and not one.config.get("sourcing")]
        passed = range(min(given_up), consumer.state["delivered"]["stream_seq"] + 1)
        return any(
            message.sequence in passed
            and takes(consumer.config, message.subject)
            and any(takes(one.config, message.subject) and _waits(one, message.sequence) for one in others)
            for message in itertools.takewhile(
                lambda one: one.sequence < passed.stop, snapshot.messages(payloads=False, stop=stop)
            )
        )

    def _held_back(self, consumer: Consumer, first_seq: int) -> Consumer:
        """A copy's consumer on a work queue whose workers the snapshot lacks: paused, and before the first job.

        As the only consumer, it would make the server drop every job that it has passed.
        """
        self._held[consumer.name] = int(consumer.state["ack_floor"]["stream_seq"])
        config = {key: value for key, value in consumer.config.items() if not key.startswith("opt_start")}
        config["deliver_policy"] = "all"
        if time_ns(config.get("pause_until")) < time.time_ns():
            config["pause_until"] = self._pause()
        return states.standing_at(dataclasses.replace(consumer, config=config), max(first_seq - 1, 0))

    def _pause(self) -> str:
        """The end of the pauses of this restore."""
        seconds = _PAUSE + self.backup.known_bytes // _SLOW
        self._paused = self._paused or format_ns(time.time_ns() + seconds * 1_000_000_000)
        return self._paused

    def _keeping(self, consumer: Consumer, *, marks: bool) -> Consumer:
        kept = states.keeping_given_up(consumer, marks=marks)
        if kept.state["delivered"] != consumer.state["delivered"]:
            text = (
                f"consumer {self._name} > {consumer.name}: messages after sequence "
                f"{kept.state['delivered']['stream_seq']} are redelivered. Otherwise the server would delete those "
                "that reached max_deliver."
            )
            again = (kept.state["delivered"]["stream_seq"] + 1, consumer.state["delivered"]["stream_seq"])
            self.notes.append(
                Note(
                    "messages_redelivered",
                    text,
                    cause="given_up",
                    stream=self._name,
                    consumer=consumer.name,
                    sequences=again,
                )
            )
        return kept

    def _of_other_stream(
        self, snapshot: Snapshot, consumer: Consumer, fate: Fate, others: t.Sequence[Consumer], stop: Stop
    ) -> Consumer | None:
        """The consumer of a mirror or a sourcing stream as it is restored; `None` if it is left out."""
        owner, begin = Owner.of(consumer.config), f"consumer {self._name} > {consumer.name}"
        if fate.lives:
            copied = fate.copied
            return consumer if copied is None else states.standing_at(consumer, min(copied, self.backup.up_to))
        if self.config.get("retention") == "interest" and _alone_holds(snapshot, consumer, others, stop):
            text = (
                f"{begin} feeds stream {owner.stream}, which was not found. The consumer is restored because no "
                "other consumer retains its messages. Delete it if that stream is permanently lost."
            )
            self.notes.append(
                Note("consumer_changed", text, cause="owner_missing", stream=self._name, consumer=consumer.name)
            )
            return consumer
        if fate.lives is None:
            text = (
                f"{begin} feeds stream {owner.stream} in account {owner.account}, which this user cannot see. "
                "Acknowledged messages are retained until that stream has copied them. The server deletes the "
                "consumer unless that stream connects within five minutes. If that stream no longer exists, "
                "delete the consumer now."
            )
            self.notes.append(
                Note("consumer_changed", text, cause="owner_unseen", stream=self._name, consumer=consumer.name)
            )
            return dataclasses.replace(consumer, config={**consumer.config, "inactive_threshold": _OWNER_COMES})
        text = (
            f"{begin} is not restored: no stream {owner.stream} copies from this stream, so the consumer would "
            "retain acknowledged messages indefinitely. If that stream returns, it recreates its consumer and "
            "misses the messages already acknowledged."
        )
        self.notes.append(
            Note("consumer_missing", text, cause="owner_missing", stream=self._name, consumer=consumer.name)
        )
        return None

    async def _place_sources(self, snapshot: Snapshot, temp_path: str, *, merged: bool) -> None:
        """Put the position of each source into the messages, where servers look for it also after a restart."""
        backup, remembers = self.backup, self._js.line.source_identity
        traces = await in_thread(lambda stop: read_traces(snapshot, backup.up_to, stop))
        for one in await find_positions(self._js, backup, self.config, traces):
            if merged and not (one.origin and (one.is_outdated or (one.proven and _shown(one) < one.seq))):
                continue
            if one.source.get("consumer"):
                # It goes on where the consumer of the user stands.
                self._through_consumers.append(one)
                continue
            self._positions.append(dataclasses.replace(one, unsettled=one.source["name"] in self._later))
            self.notes += _notes_on_position(self._name, one)
        # Before 2.15, a placeholder counts only until a restart. Without any copy, a temporary start does the same.
        behind = [one for one in self._positions if _shown(one) < one.seq and (one.kept or remembers)]
        found = holders.placeholders_for(behind, traces.gaps)
        self._set_headers(found)
        why = await self._add_placeholders(snapshot, tuple(found.values()), temp_path) if found else ""
        if why:
            self._set_headers(())
            misled = [one for one in behind if one.key in found and one.kept and not (remembers and one.is_outdated)]
            self.notes += [self._note_on_placeholder(one, why) for one in misled]
        unwritten = self._headers and self._edits is None and snapshot.format == "V1"
        if unwritten and await self._rewrite(snapshot, (), temp_path):
            self._headers = {}
        self._set_starts([one for one in self._positions if why or one.key not in found])

    def _set_headers(self, placeholders: t.Collection[str]) -> None:
        self._headers, remembers = {}, self._js.line.source_identity
        for one in self._positions:
            self._headers.update(one.last_header(placeholder=one.key in placeholders, remembers=remembers))

    def _set_starts(self, positions: t.Sequence[Position]) -> None:
        """Give opt_start_seq to the sources whose positions no message shows."""
        starts, remembers = {}, self._js.line.source_identity
        for one in positions:
            # Without a message to go by, a server starts at the beginning, or at the time of the last message.
            by_time = self.backup.state.first_seq > 1 and not one.source.get("opt_start_time")
            if one.kept is None or not one.seq:
                needed = bool(one.seq) or (one.known and by_time)
                lasting = one.origin is None or (remembers and not by_time)
            else:
                needed = lasting = remembers and one.is_outdated and one.kept.at not in self._headers
            if needed:
                starts[one.key] = one.seq + 1
                self.temporary.update([] if lasting else [one.key])
        self.config, self.starts = with_starts(self.config, starts)

    def _note_on_placeholder(self, position: Position, why: str) -> Note:
        first = position.kept.copied.sequence + 1 if position.kept else 1
        return Note(
            "duplicates_possible",
            f"stream {self._name}: {sequences_text([(first, position.seq)])} of {position.source.get('name')} will be "
            f"sourced twice, because {why}.",
            cause="source_position_lost",
            stream=self._name,
            origin=position.source["name"],
            sequences=(first, position.seq),
        )

    async def _add_placeholders(self, snapshot: Snapshot, placeholders: tuple[Message, ...], temp_path: str) -> str:
        """Write the snapshot again, with these messages. Returns why that is impossible, if it is."""
        if not holders.has_space(self.config, self.backup.state, placeholders):
            return "the stream is too full for a placeholder message that records the source position"
        if not await holders.may_delete(self._js, self._name):
            return f"this user has no permission to publish to {self._js.prefix}.STREAM.MSG.DELETE.{self._name}"
        return await self._rewrite(snapshot, placeholders, temp_path)

    async def _rewrite(self, snapshot: Snapshot, placeholders: tuple[Message, ...], temp_path: str) -> str:
        if not snapshot.knows_deleted:
            return "the snapshot has no index"
        consumers = tuple(self._beside(one, placeholders) for one in self._consumers)
        whole = holders.WithPlaceholders(
            path=snapshot.path,
            format=snapshot.format,
            state=snapshot.state,
            config=snapshot.config,
            consumers=consumers,
            inner=snapshot,
            placeholders=placeholders,
            last_ns=self.backup.newest,
            headers=self._headers,
        )
        directory = temp_path or temporary_directory()
        try:
            if lacking_room(directory, self.backup.known_bytes + _HEADROOM):
                return f"temp_path {directory} has too little free space for a copy of the snapshot"
            file = self._stack.enter_context(scratch_file(directory, "natsops-"))
            await in_thread(lambda stop: self._write(whole, file, stop))
        except OSError as exc:
            return f"temp_path {directory} cannot be used ({exc.strerror or exc})"
        self._descriptor, self._edits, self._placeholders = file.fileno(), (), placeholders
        return ""

    def _beside(self, consumer: Consumer, placeholders: t.Sequence[Message]) -> Consumer:
        """The consumer, so that it neither delivers a placeholder nor lets the server delete one too early."""
        config, state = consumer.config, consumer.state
        own = [one.sequence for one in placeholders if takes(config, one.subject)]
        passed = {str(number): 1 for number in own if number <= state["delivered"]["stream_seq"]}
        pauses = self._js.line.pauses_consumers and time_ns(config.get("pause_until")) < time.time_ns()
        if len(passed) < len(own) and pauses:
            consumer = dataclasses.replace(consumer, config={**config, "pause_until": self._pause()})
        # From 2.15 on, the store notes a position when it gets the message. Only other replicas need it for longer.
        noted = self._js.line.writes_v2 and replicas_of(self.config) == 1
        if passed and self.config.get("retention") == "workqueue" and not noted:
            state = {**state, "redelivered": {**(state.get("redelivered") or {}), **passed}}
            consumer = states.keeping_given_up(dataclasses.replace(consumer, state=state), marks=True)
        return consumer

    def _write(self, snapshot: Snapshot, file: t.BinaryIO, stop: Stop) -> None:
        from .._snapshot.rewrite.cut import rewrite  # noqa: PLC0415  few restores need it, and it loads slowly

        created = str((snapshot.config or {}).get("Created") or "")
        v1 = None if self.backup.format == "V2" else StreamMeta(self.config, created)
        rewrite(snapshot, Selection(), "move", file, time.time_ns(), stop, v1)

    def _edited(self, path: str, snapshot: Snapshot) -> list[Edit]:
        from .._snapshot.rewrite.consumers import with_consumers  # noqa: PLC0415  as above

        return with_consumers(path, snapshot, self._consumers, time.time_ns(), self._headers)


def notes_on_doubts(stream: str, consumers: t.Iterable[Consumer]) -> list[Note]:
    """Warnings about consumers whose given-up messages are not known."""
    return [
        Note(
            "position_unproven",
            f"consumer {stream} > {one.name}: {one.doubt}.",
            cause="given_up",
            stream=stream,
            consumer=one.name,
        )
        for one in consumers
        if one.doubt
    ]


def _notes_on_position(stream: str, position: Position) -> list[Note]:
    if position.proven:
        return []
    name = position.source["name"]
    cause = "source_may_miss" if position.known else "source_may_repeat"
    doubtful = (position.certain + 1, position.seq) if position.known else (position.seq + 1, None)
    text = (
        f"Based on message timestamps, sourcing resumes after sequence {position.seq}. If the stream was lagging at "
        "backup time, it misses the messages that it had not yet sourced."
        if position.known
        else f"The stream had reached at least sequence {position.seq}. Later messages may be sourced twice."
    )
    return [
        Note(
            "position_unproven",
            f"stream {stream}: the backup does not record its position in source {name}. {text}",
            cause=cause,
            stream=stream,
            origin=name,
            sequences=doubtful,
        )
    ]


def _shown(position: Position) -> int:
    """The position that the messages or the configuration show."""
    if position.kept is not None:
        return position.kept.copied.sequence
    return max(int(position.source.get("opt_start_seq") or 0) - 1, 0)


def _waits(consumer: Consumer, sequence: int) -> bool:
    state = consumer.state
    return bool(sequence > state["delivered"]["stream_seq"]) or str(sequence) in (state.get("pending") or ())


def _keeps_consumers(position: Position) -> bool:
    return position.origin is not None and is_queue(position.origin.config)


def _alone_holds(snapshot: Snapshot, consumer: Consumer, others: t.Sequence[Consumer], stop: Stop) -> bool:
    """Whether a consumer waits for a message that no other consumer reads."""
    rest = [one.config for one in others if one.name != consumer.name]
    return any(
        states.needs(consumer, message.sequence)
        and takes(consumer.config, message.subject)
        and not any(takes(config, message.subject) for config in rest)
        for message in snapshot.messages(payloads=False, stop=stop)
    )


def _finished_jobs(snapshot: Snapshot, consumers: t.Sequence[Consumer], stop: Stop) -> array[int]:
    """The jobs that a worker has finished, and that none of these consumers needs."""
    found = array("Q")
    for message in snapshot.messages(payloads=False, stop=stop):
        readers = [one for one in consumers if takes(one.config, message.subject)]
        worked = any(not one.config.get("sourcing") for one in readers)
        if worked and not any(one.doubt or states.needs(one, message.sequence) for one in readers):
            found.append(message.sequence)
    return found


def _with_replicas(consumer: Consumer, record: ConsumerRecord | None) -> Consumer:
    """The consumer with the replicas that the restored stream allows."""
    replicas = int(record.config.get("num_replicas") or 0) if record else 0
    if record is None or replicas == int(consumer.config.get("num_replicas") or 0):
        return consumer
    return dataclasses.replace(consumer, config={**consumer.config, "num_replicas": replicas})
