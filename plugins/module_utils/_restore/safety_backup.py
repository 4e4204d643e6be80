# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Backs up a live stream before a restore replaces it, up to its last acknowledged message.

The first backup is made while publishers go on. Then the stream's subjects are taken away, so that nobody gets an
acknowledgement for a message that would be lost. If messages arrived meanwhile, the stream is backed up again. Only
then may it be deleted. A reservation keeps applications from creating it again. If there is none, a stream
that they create meanwhile is replaced in the same way, with a safety backup of its own.
"""

from __future__ import annotations

import contextlib
import os
import typing as t

from .._backup.options import BackupOptions
from .._backup.preflight import lacks_snapshots
from .._backup.stream import backup_stream
from .._base.notes import Note
from .._base.text import count
from .._base.threads import in_thread, to_its_end
from .._base.waiting import Deadline
from .._nats.api import JetStream
from .._nats.errors import ConnectionLostError, NatsError
from .._nats.model import ConsumerInfo, Json, StreamInfo, StreamState
from .._nats.session import Session
from .._repository.checks import compare
from .._repository.checks.backup import Backup, inspect
from .._repository.errors import BackupError, ConflictError, RestoreError
from .._repository.local import safety
from .._snapshot.errors import FormatError
from .live.fence import give_subjects_back, take_subjects, wait_until_quiet
from .live.reservation import Reservation
from .model import RestoreOptions
from .recover.recreated import held_subjects

_LOOKS = 3
# Seconds to take the subjects away again and again, if an application gives them back.
_INSIST = 30.0
_HEADROOM = 16 * 1024 * 1024


class ReplacedStream:
    """The live stream that this run replaces, and how far the replacement is. It outlives the loss of a connection.

    `path`: the safety backup, empty without one. `deleting`: the deletion was requested. `gone`: this run or an
    earlier one deleted the stream. `sent`: the restore of the new stream began. `arrived`: all its data was sent.
    `held`: the old stream may still be without its subjects. `first`: the stream that this run deleted before
    somebody created this one. `opened_at`: when the new stream got its subjects, on the monotonic clock.
    """

    #: The new stream has the messages of the old one too.
    merges = False
    #: The value of `MERGING_SET` for the fence.
    merging_set = ""

    def __init__(
        self, session: Session, backup: Backup, options: RestoreOptions, first: ReplacedStream | None = None
    ) -> None:
        self.first = first
        self.session = session
        self.backup = backup
        self.options = options
        self.stream = options.stream or backup.stream
        self.directory = options.safety(session.account, self.stream)
        self.path = ""
        self.old: StreamInfo | None = None
        self.consumers: tuple[ConsumerInfo, ...] = ()
        self.lost: Json = {}
        self.notes: list[Note] = first.notes if first else []
        self.reservation: Reservation = first.reservation if first else Reservation(self.stream)
        self.deleting = self.gone = self.arrived = self.sent = self.held = False
        self.opened_at = 0.0
        #: Bytes that the servers have for this stream once the old one is gone, as far as the plan could prove it.
        self.proven_space: int = first.proven_space if first else 0
        #: The old stream behind the fence.
        self.last: StreamInfo | None = None
        #: The old stream when the fence began, and whether it lost its subjects.
        self._closing: StreamInfo | None = None
        self._fenced = False
        self._up_to = -1
        self._exact = False

    @property
    def active(self) -> bool:
        """Whether the options allow to replace a stream."""
        return self.options.on_conflict in ("replace", "replace_empty")

    def deleted_by_this_run(self, existing: StreamInfo | None) -> bool:
        """Whether an earlier attempt of this run has deleted the old stream. `existing`: what has its name now."""
        if self.deleting and self.old is not None and (existing is None or not existing.is_same(self.old)):
            self.gone = True  # the answer was lost
        return self.deleting and self.gone

    def present(self) -> ReplacedStream:
        """The stream to delete now. After a failure, the first one is put back, never one that came meanwhile."""
        return ReplacedStream(self.session, self.backup, self.options, self) if self.deleting and self.gone else self

    def _wanted(self, info: StreamInfo) -> bool:
        """Whether the stream needs a safety backup. A merge also needs the consumers of one without messages."""
        return self.merges or (self.options.safety_backup and info.state.last_seq > 0)

    def needs_snapshot(self, js: JetStream, info: StreamInfo | None) -> bool:
        """Whether this stream gets a safety backup, and the server makes its snapshot."""
        return info is not None and self._wanted(info) and not lacks_snapshots(js, info)

    def _cluster(self, js: JetStream) -> str:
        info = js.connection.info
        return str(info.get("cluster") or info.get("server_name") or "")

    def cost(self, js: JetStream, info: StreamInfo) -> Json:
        """Where the safety backup will be, and how large. Writes nothing. Raises BackupError if it is impossible."""
        if not self._wanted(info):
            return {}
        size = info.state.bytes
        try:
            # Messages that are read one by one are on the disk twice for a moment.
            self.directory.check(self.backup.path, size * (2 if lacks_snapshots(js, info) else 1) + _HEADROOM)
        except BackupError as exc:
            # pylint does not see that BackupError is an exception.
            raise self._not_replaced(exc) from exc  # pylint: disable=bad-exception-cause
        return {
            "path": self.directory.directory,
            "messages": info.state.messages,
            "last_seq": info.state.last_seq,
            "bytes": size,
        }

    def _not_replaced(self, exc: Exception) -> BackupError:
        return safety.not_replaced(self.stream, exc, merges=self.merges)

    async def back_up(self, js: JetStream, info: StreamInfo, consumers: tuple[ConsumerInfo, ...]) -> None:
        """Back up the live stream while publishers go on. Raises BackupError; the stream is then untouched."""
        self.old, self.consumers = info, consumers
        self.cost(js, info)
        if self._wanted(info):
            await self._back_up(info)

    async def _back_up(self, info: StreamInfo) -> None:
        """Make a safety backup, unless the newest one is still current."""
        try:
            await to_its_end(lambda _stop: self.directory.prepare())
            found = await in_thread(lambda _stop: self._current(info))
            if found is None:
                path = self.directory.new()
                options = BackupOptions(config=(self.old or info).config, reads_memory=True)
                result = await backup_stream(self.session, self.stream, path, options, check=False)
                self.notes += [note for note in result.warnings if note not in self.notes]
                found = await in_thread(lambda stop: inspect(path, "digest", stop))
                found.require_valid()
                await to_its_end(lambda _stop: self.directory.save(path))
        except ConnectionLostError:
            raise
        except (NatsError, FormatError, OSError) as exc:
            raise self._not_replaced(exc) from exc
        self.path, self._up_to, self._exact = found.path, found.state.last_seq, found.exact

    def _current(self, info: StreamInfo) -> Backup | None:
        """The newest safety backup of an earlier run, if the stream has not changed since."""
        for path in [one for one in self.directory.paths() if os.path.dirname(one) == self.directory.directory][-1:]:
            found = inspect(path, "digest")
            if found.valid and found.manifest and compare.unchanged_since(found.manifest, info, self.consumers):
                return found
        return None

    async def fence(self, js: JetStream) -> None:
        """Take the subjects of the old stream away. If another stream has its name by now, the deletion refuses."""
        now = await js.find_stream(self.stream)
        self._closing = now if now is not None and self.old is not None and now.is_same(self.old) else None
        self._fenced = False
        if self._closing is not None:
            self._fenced = await take_subjects(js, self._closing, self.merging_set)

    async def complete(self, js: JetStream, new: Json) -> None:
        """After the fence: reserve the subjects for the configuration `new`, and back up the last messages."""
        if self._closing is not None:
            await self._last_look(js, new, fenced=self._fenced)
            self._name_messages()
            self.deleting = True

    def note_deleted(self) -> None:
        self.gone |= self._closing is not None

    async def lift_fence(self, js: JetStream) -> None:
        """After a failure: give the old stream its subjects back, if it still exists."""
        if self._fenced and self._closing is not None:
            self.held = not await self.release(js, self._closing)

    async def _closed(self, js: JetStream, new: Json, *, fenced: bool) -> StreamInfo | None:
        """Reserve the subjects, and return the stream when no more messages arrive. Raises RestoreError.

        Until the reservation holds, an application that updates its streams can give the subjects back.
        """
        old, deadline = t.cast("StreamInfo", self.old), Deadline(_INSIST)

        def opened(info: StreamInfo | None) -> bool:
            if not fenced or info is None or not info.is_same(old):
                return False
            return info.config.get("subjects") != held_subjects(self.stream)

        while True:
            await self.reservation.make(js, old.config, new)
            now = None if self.reservation.made or not fenced else await js.find_stream(self.stream)
            if not opened(now):
                now = await wait_until_quiet(js, self.stream, fenced=fenced)
            if now is None or not opened(now):
                return now
            if not deadline.left:
                raise RestoreError(
                    f"Cannot replace stream {self.stream}: another client keeps restoring its subjects, so "
                    "acknowledged writes could be lost. The stream is unchanged. Stop the application or controller "
                    "that updates it, then run again.",
                    error="stream_busy",
                    values={"now": "old stream"},
                )
            await take_subjects(js, now, self.merging_set)

    async def release(self, js: JetStream, info: StreamInfo) -> bool:
        """Give the old stream its subjects back, if it still exists. Returns false if that failed."""
        try:
            now = await js.find_stream(self.stream)
            if now is not None and now.is_same(info):
                await self.reservation.end(js)
        except NatsError:
            return False
        return await give_subjects_back(js, info)

    def _name_messages(self) -> None:
        """The result is about the first stream. So a warning names the messages of one that came meanwhile."""
        if self.first is None or not self.lost.get("last_seq"):
            return
        fate = f"is in safety backup {self.path}" if self.path else "is lost, because safety_backup is false"
        self.notes.append(
            Note(
                "created_meanwhile",
                f"stream {self.stream}: another client recreated it while it was being replaced. That stream's data "
                f"({count(self.lost['messages'], 'message')} up to sequence {self.lost['last_seq']}) {fate}.",
                cause="saved" if self.path else "lost",
                stream=self.stream,
                sequences=(1, self.lost["last_seq"]),
                messages=self.lost["messages"],
            )
        )

    async def _last_look(self, js: JetStream, new: Json, *, fenced: bool) -> None:
        for look in range(_LOOKS):
            info = await self._closed(js, new, fenced=fenced)
            if info is None:
                return
            self.last = info
            self.lost = {"messages": info.state.messages, "last_seq": info.state.last_seq}
            self.lost["consumers"] = [consumer.name for consumer in self.consumers]
            if self.options.on_conflict == "replace_empty" and info.state.last_seq:
                raise ConflictError(
                    f"Stream {self.stream} is no longer empty: it received messages up to sequence "
                    f"{info.state.last_seq} during this run. The stream is unchanged. To keep these messages, set "
                    "on_conflict to merge. To replace the stream anyway, set on_conflict to replace.",
                    values={"now": "old stream"},
                )
            if not self._wanted(info):
                return
            if info.state.last_seq <= self._up_to and (self._exact or look):
                await self._note(js, safety.DELETING)
                return
            await self._back_up(info)
        if not (self.old and self.old.config.get("subjects")):
            # A mirror copies as long as its origins exist, and the origins still have these messages.
            self.notes.append(
                Note(
                    "safety_backup_behind",
                    f"stream {self.stream} continued mirroring or sourcing while it was being replaced. Messages "
                    f"after sequence {self._up_to} are not in safety backup {self.path}, but the origin streams have "
                    "them.",
                    stream=self.stream,
                    sequences=(self._up_to + 1, None),
                )
            )
            await self._note(js, safety.DELETING)
            return
        raise RestoreError(
            f"Cannot replace stream {self.stream}: the safety backup cannot keep up with new messages, and the server "
            "rejected the update that blocks publishers. The stream is unchanged. Stop its publishers, then run "
            "again.",
            error="stream_busy",
            values={"now": "old stream"},
        )

    async def _note(self, js: JetStream, phase: str) -> None:
        if self.path and self.old is not None and self.first is None:
            created, cluster = self.old.created, self._cluster(js)
            await to_its_end(lambda _stop: self.directory.note(self.path, phase, created, cluster, self.lost))

    async def note_arrival(self, _js: JetStream, _info: StreamInfo) -> None:
        """All data of the new stream was sent."""
        self.arrived = True

    async def note_end(self, js: JetStream, phase: str) -> None:
        """Write down how the replacement ended. If that fails, the next run finds out by itself."""
        with contextlib.suppress(BackupError):
            await self._note(js, phase)

    def _unfinished(self, js: JetStream) -> safety.Note | None:
        asks = self.active and self.first is None and not self.merges
        return self.directory.unfinished(self._cluster(js)) if asks else None

    async def close_note_if_kept(self, js: JetStream, existing: StreamInfo | None) -> None:
        """Write down that a run which was about to delete this stream has not done so."""
        note = self._unfinished(js) if existing is not None and not self.deleted_by_this_run(existing) else None
        if note is not None and existing is not None and existing.created == note.created:
            with contextlib.suppress(BackupError):
                await to_its_end(lambda _stop: self.directory.end(note, safety.KEPT))

    def find_unfinished(self, js: JetStream, existing: StreamInfo | None) -> bool:
        """Whether an earlier run deleted the old stream and did not finish. Then take over its safety backup."""
        note = self._unfinished(js)
        if note is None or (existing is not None and existing.created == note.created):
            return False
        # A note in an object store has no names.
        consumers = [one.name for one in inspect(note.path, "none").consumers]
        self.path, self.gone, self.lost = note.path, True, {"consumers": consumers, **note.lost}
        self.old = StreamInfo({}, StreamState(), note.created) if self.old is None else self.old
        return True

    def forget(self) -> None:
        """Forget the safety backup of an earlier run. This run makes its own."""
        self.path, self.gone, self.old, self.lost, self._up_to = "", False, None, {}, -1

    def storage_back(self) -> str | None:
        """The option `storage` that the safety backup needs: before 2.15, servers restore nothing into memory."""
        in_memory = self.path and inspect(self.path, "none").config.get("storage") == "memory"
        return "file" if in_memory and not self.session.js.line.writes_v2 else None

    def summary(self) -> Json:
        """The safety backup for results; empty without one."""
        if not self.path:
            return {}
        found = inspect(self.path, "none")
        return {
            "path": self.path,
            "messages": found.state.messages,
            "last_seq": found.state.last_seq,
            "bytes": found.size
            or max((one.size for one in (found.manifest.files if found.manifest else ())), default=0),
        }
