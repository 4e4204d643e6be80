# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The only way to delete a user's stream: fence it, back it up, prove that the fence held, and delete it.

The first backup is made while publishers go on. Then the fence removes the stream's subjects, so that nobody gets an
acknowledgement for a message that would be lost. If the stream has changed meanwhile, it is backed up again.

STREAM.DELETE takes no condition, and an application's STREAM.UPDATE lifts the fence. So a reservation makes the server
reject that update, and a STREAM.CREATE after the deletion. Without one, the server's advisories reveal a late update,
and a stream that is created meanwhile is replaced in the same way, with a safety backup of its own.
"""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import os
import typing as t

from .._backup.options import BackupOptions
from .._backup.preflight import lacks_snapshots
from .._backup.stream import backup_stream
from .._base.changes import tracker
from .._base.notes import Note
from .._base.text import count, listing
from .._base.threads import in_thread, to_its_end
from .._base.waiting import Deadline
from .._nats.api import JetStream
from .._nats.errors import ApiError, ConnectionLostError, NatsError, PermissionDeniedError
from .._nats.model import ConsumerInfo, Json, StreamInfo, StreamState
from .._nats.session import Session
from .._nats.unfinished import accepts_publishers, with_own_subjects
from .._repository.checks import compare
from .._repository.checks.backup import Backup, inspect
from .._repository.checks.suspect import OVERWRITTEN
from .._repository.errors import BackupError, ConflictError, RestoreError
from .._repository.local import safety
from .._snapshot.errors import FormatError
from .live.consumers import wait_for_assignment_check
from .live.delete import delete_if_there
from .live.fence import give_subjects_back, take_subjects, wait_until_quiet, was_recreated, was_updated, watch_deletion
from .live.reservation import DISPOSABLE, Reservation, subjects_at_stake
from .model import Choice, RestoreOptions
from .origins.positions import queue_origins
from .safety_root import SafetyRoot
from .verify.counts import adds_itself

_LOOKS = 3
# Seconds to take the subjects away again and again, if an application gives them back.
_INSIST = 30.0
# Seconds for which a fence without a reservation must hold, once an application has lifted it.
_PROBATION = 2.0
_HEADROOM = 16 * 1024 * 1024
#: Gets the fenced stream, and may raise to keep it. Returns the requests for its rollback, if it has planned any.
Check = t.Callable[[StreamInfo], t.Awaitable[t.Optional[Choice]]]


class ReplacedStream:
    """The live stream that this run deletes, and how far its replacement is. It outlives the loss of a connection.

    Other code only reads its attributes. `backup`: what is restored in its place, if anything. `first`: the stream that
    this run deleted before somebody created this one.
    """

    #: The new stream has the messages of the old one too.
    merges = False

    def __init__(
        self, session: Session, backup: Backup | None, options: RestoreOptions, first: ReplacedStream | None = None
    ) -> None:
        self.first, self.session, self.backup, self.options = first, session, backup, options
        self.stream = options.stream or t.cast("Backup", backup).stream
        self.directory = options.safety(session.account, self.stream)
        self.old: StreamInfo | None = None
        self.consumers: tuple[ConsumerInfo, ...] = ()
        self.saved: Backup | None = None
        self.rollback: Choice | None = None
        self.lost: Json = {}
        self.notes: list[Note] = first.notes if first else []
        self.reservation: Reservation = first.reservation if first else Reservation(self.stream)
        #: Bytes that the servers have for this stream once the old one is gone, as far as the plan could prove it.
        self.proven_space: int = first.proven_space if first else 0
        #: The old stream may be without its subjects.
        self.held = False
        #: Its deletion was requested; this run or an earlier one deleted it; all data of the new stream was sent.
        self.deleting = self.gone = self.arrived = False
        # A client has created or reopened the stream in spite of the reservation, so it uses other subjects.
        self._bypassed = first is not None

    @classmethod
    async def saved_in(cls, root: SafetyRoot, session: Session, options: RestoreOptions) -> ReplacedStream:
        """The stream that the options name, for a run that has no backup to restore. Raises BackupError."""
        await root.directory(session.account, options.stream)
        return cls(session, None, dataclasses.replace(options, safety_path=root.path, repository=root.repository))

    @property
    def path(self) -> str:
        """The safety backup; empty without one."""
        return self.saved.path if self.saved else ""

    @property
    def address(self) -> str:
        """What results and messages call it."""
        return self.directory.address(self.path)

    @property
    def _verb(self) -> str:
        return "merge" if self.merges else "replace" if self.backup else "delete"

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

    def continue_with(self, backup: Backup, options: RestoreOptions) -> None:
        """Name the replacement, if that is made from the safety backup."""
        self.backup, self.options = backup, options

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
        if self.backup is None or not self._wanted(info):
            return {}
        size = info.state.bytes
        try:
            # Messages that are read one by one are on the disk twice for a moment.
            self.directory.check(self.backup.path, size * (2 if lacks_snapshots(js, info) else 1) + _HEADROOM)
        except BackupError as exc:
            # pylint does not see that BackupError is an exception.
            raise self._not_replaced(exc) from exc  # pylint: disable=bad-exception-cause
        return {
            "path": self.directory.address(self.directory.directory),
            "messages": info.state.messages,
            "last_seq": info.state.last_seq,
            "bytes": size,
        }

    def _not_replaced(self, exc: Exception) -> BackupError:
        without = (
            " With safety_backup: false, the stream is replaced without a backup, and its messages are lost if the "
            "restore fails."
        )
        return BackupError(
            f"stream {self.stream} was not {self._verb}d, because its safety backup failed: "
            f"{getattr(exc, 'message', exc)} The stream is unchanged. Fix the cause, then run again."
            f"{without if self.backup and not self.merges else ''}",
            error=getattr(exc, "error", "backup_failed"),
            err_code=getattr(exc, "err_code", None),
            values={**getattr(exc, "values", {}), "now": "old stream"},
        )

    def _refusal(self, why: str, remedy: str, error: str = "stream_busy") -> RestoreError:
        return RestoreError(
            f"Cannot {self._verb} stream {self.stream}: {why}. The stream is unchanged. {remedy}, then run again.",
            error=error,
            values={"now": "old stream"},
        )

    async def back_up(self, js: JetStream, info: StreamInfo, consumers: tuple[ConsumerInfo, ...] | None = None) -> None:
        """Name the stream to delete, and back it up if the options say so. Publishers go on. Raises BackupError."""
        # Before the backup, so that the messages of this wait do not have to be saved behind the fence.
        await wait_for_assignment_check(js, info)
        self.old, self.consumers = info, await _consumers(js, info) if consumers is None else consumers
        self.cost(js, info)
        if self._wanted(info):
            await self.save(info)

    async def save(self, info: StreamInfo) -> Backup:
        """Make a safety backup, whatever the options say. Raises BackupError; the stream is then untouched."""
        try:
            await to_its_end(lambda _stop: self.directory.prepare())
            self.saved = await self._take(info)
        except ConnectionLostError:
            raise
        except (NatsError, FormatError, OSError) as exc:
            raise self._not_replaced(exc) from exc
        return self.saved

    async def _take(self, info: StreamInfo) -> Backup:
        """A new safety backup, unless the newest one is still current."""
        found = None if self.saved else await in_thread(lambda _stop: self._newest())
        if found is not None and self._is_current(found, info):
            return found
        path, options = self.directory.new(), BackupOptions(config=(self.old or info).config, reads_memory=True)
        result = await backup_stream(self.session, self.stream, path, options, check=False)
        self.notes += self._lasting(result.warnings)
        found = await in_thread(lambda stop: inspect(path, "digest", stop, address=self.directory.address(path)))
        found.require_valid()
        await to_its_end(lambda _stop: self.directory.save(path))
        return found

    def _lasting(self, notes: t.Iterable[Note]) -> list[Note]:
        """The new warnings of a safety backup. One that misses overwritten keys is repeated behind the fence."""
        return [one for one in notes if one not in self.notes and one.cause != OVERWRITTEN]

    def _newest(self) -> Backup | None:
        paths = [one for one in self.directory.paths() if os.path.dirname(one) == self.directory.directory]
        return inspect(paths[-1], "digest", address=self.directory.address(paths[-1])) if paths else None

    def _is_current(self, saved: Backup, info: StreamInfo) -> bool:
        manifest = saved.manifest if saved.valid and saved.exact else None
        return manifest is not None and compare.unchanged_since(manifest, info, self.consumers)

    async def catch_up(self, js: JetStream, info: StreamInfo) -> bool:
        """Bring the messages and the consumers of the safety backup up to date. Returns false if they were."""
        self.consumers = await _consumers(js, info)
        if self.saved is not None and self._is_current(self.saved, info):
            return False
        await self.save(info)
        return True

    async def delete(self, js: JetStream, new: Json | None, check: Check | None = None, *, may_reserve: bool) -> None:
        """After `back_up`: fence the stream, complete its safety backup, prove that the fence held, and delete it.

        `new`: the configuration of its replacement. `may_reserve`: the account has room for a reservation.
        If this raises and the stream still exists, it has its subjects again. Otherwise see `rollback.py`.
        """
        old = t.cast("StreamInfo", self.old)
        if self.backup is None and not (new and self.saved):
            self.reservation.notes = {DISPOSABLE: "yes"}
        try:
            fenced = await self._complete_backup(js, new or old.config, may_reserve=may_reserve)
            if fenced is None:
                return
            self.rollback = await check(fenced) if check else None
            await self._note(js, safety.MERGING if self.merges else safety.DELETING if new else safety.DELETED)
            async with self._watched(js, fenced, new or {}):
                now = await self._find(js)
                if now is not None and not self.options.discards:
                    await self._require_fence_held(js, fenced, now)
                self.deleting = True
                if now is not None:
                    await delete_if_there(js, self.stream, now)
                self.gone, self.held = True, False
                tracker.record()
                self._name_messages()
        except BaseException as exc:
            await asyncio.shield(self.lift_fence(js))
            # Only a refusal proves that a request has not deleted the stream. Otherwise the next run needs the note.
            if not self.deleting or isinstance(exc, (ApiError, PermissionDeniedError)):
                await self.note_end(js, safety.KEPT)
            else:
                tracker.record()
            raise

    async def _find(self, js: JetStream, *, quiet: bool = False) -> StreamInfo | None:
        """The old stream, with `quiet` once no more messages arrive. Raises ConflictError for another of its name."""
        now = await wait_until_quiet(js, self.stream, fenced=quiet)
        if now is not None and not now.is_same(t.cast("StreamInfo", self.old)):
            effect = "The new stream is unchanged"
            # A request names its stream only by name, so the fence can hit a new one.
            if self.held and with_own_subjects(now.config):
                effect = "This run has overwritten the configuration of the new stream with that of the old one"
            raise ConflictError(
                f"Cannot {self._verb} stream {self.stream}: another client deleted and recreated it during this run. "
                f"{effect}. Inspect it, then run again.",
                error=None if self.backup else "changed_meanwhile",
            )
        return now

    async def _fence(self, js: JetStream, new: Json, *, may_reserve: bool) -> StreamInfo | None:
        """Block publishers, and return the stream when it is quiet. It is still open if the server refuses the fence.

        Until the reservation holds, an application that updates its streams can lift the fence.
        """
        now, deadline, lifted = await self._find(js), Deadline(_INSIST), False
        while now is not None:
            refused = False
            if accepts_publishers(now.config):
                self.held, self._bypassed = True, self._bypassed or (self.held and self.reservation.made)
                refused = not await take_subjects(js, now, self._merging_set(now))
            if may_reserve:
                await self.reservation.make(js, now.config, new)
            if self.reservation.made or ((now := await self._find(js)) and not accepts_publishers(now.config)):
                await asyncio.sleep(_PROBATION if lifted and (self._bypassed or not self.reservation.made) else 0)
                now = await self._find(js, quiet=self.held)
            optional = self.options.discards and not may_reserve
            if now is None or refused or optional or not accepts_publishers(now.config):
                break
            if not deadline.left:
                raise self._reopened()
            lifted = True
        return now

    def _merging_set(self, _info: StreamInfo, /) -> str:
        """The value of `MERGING_SET` for the fence."""
        return ""

    def _reopened(self) -> RestoreError:
        return self._refusal(
            "another client keeps restoring its subjects, so acknowledged writes could be lost",
            "Stop the application or controller that updates it",
        )

    async def _complete_backup(self, js: JetStream, new: Json, *, may_reserve: bool) -> StreamInfo | None:
        """Fence the stream, and back it up until it stops growing. Returns the fenced stream; `None` if it is gone."""
        for look in range(_LOOKS):
            info = await self._fence(js, new, may_reserve=may_reserve)
            if info is None:
                return None
            self._require_consent(info)
            self.lost = {"messages": info.state.messages, "last_seq": info.last_seq}
            self.lost["consumers"] = [consumer.name for consumer in self.consumers]
            # Consumers can go on forever. After the first catch-up, they get some messages again.
            complete = look and self.saved and info.last_seq <= self.saved.state.last_seq
            if complete or not self._wanted(info) or not await self.catch_up(js, info):
                break
        return info

    def _require_consent(self, info: StreamInfo) -> None:
        """Raise if the stream has received messages that the options do not allow to delete."""
        if self.options.on_conflict == "replace_empty" and info.last_seq:
            raise ConflictError(
                f"Stream {self.stream} is no longer empty: it received messages up to sequence {info.last_seq} during "
                "this run. The stream is unchanged. To keep these messages, set on_conflict to merge. To replace the "
                "stream anyway, set on_conflict to replace.",
                values={"now": "old stream"},
            )
        seen = None if self.first or info.config.get("mirror") else self.options.replace_up_to
        if seen is not None and info.last_seq > seen:
            why = f"it received messages after sequence {seen} during this run"
            raise self._refusal(why, "Stop its publishers", "changed_meanwhile")

    async def _require_fence_held(self, js: JetStream, fenced: StreamInfo, now: StreamInfo) -> None:
        """Right before the deletion: raise unless the checks and the safety backup cover every published message."""
        if accepts_publishers(now.config) and not accepts_publishers(fenced.config):
            raise self._reopened()
        last = self.saved.state.last_seq if self.saved else fenced.last_seq
        if now.last_seq <= last:
            return
        if accepts_publishers(now.config) or not adds_itself(now.config):
            raise self._refusal("it receives messages faster than they can be backed up", "Stop its publishers")
        # Schedules run again, and origins still have what a copy lacks, except for queues. A merge checks those first.
        if self.saved and not self.merges:
            if queues := await queue_origins(js, now.config):
                why = f"its safety backup cannot keep up with the messages that it takes from queue {listing(queues)}"
                raise self._refusal(why, "Stop the publishers of that queue")
            text = (
                f"stream {self.stream} continued mirroring or sourcing until it was deleted. Messages after sequence "
                f"{last} are not in safety backup {self.directory.address(self.path)}, but its origins have them."
            )
            self.notes.append(Note("safety_backup_behind", text, stream=self.stream, sequences=(last + 1, None)))

    @contextlib.asynccontextmanager
    async def _watched(self, js: JetStream, fenced: StreamInfo, new: Json) -> t.AsyncIterator[None]:
        """Around the last check and the deletion: report if messages could get in between the two."""
        if self.options.discards or fenced.config.get("sealed"):
            yield
            return
        locked = (self.reservation.made and not self._bypassed) or not subjects_at_stake(fenced.config, new)
        losses, queues = js.connection.losses, await queue_origins(js, fenced.config) if self.saved else {}
        async with watch_deletion(js, self.stream, wait=not locked) as events:
            yield
        risk = f"Any message that it acknowledged after sequence {fenced.last_seq} is lost."
        updated = was_updated(events or ())
        if updated and not locked:
            raise RestoreError(
                f"Another client updated stream {self.stream} just before its deletion, which unblocks publishers. "
                f"{risk} Republish such messages. Stop that client before you run again.",
                error="fence_lifted",
            )
        unseen = events is None or accepts_publishers(fenced.config) or losses != js.connection.losses
        # A reservation stops neither an update to other subjects, nor a source that takes jobs from a queue.
        unproven = updated or (unseen and not locked) or (queues and queues != await queue_origins(js, fenced.config))
        if await was_recreated(js, self.stream, events or []):
            text = (
                f"stream {self.stream}: another client appears to have recreated it just before this run deleted it. "
                "All messages of the recreated stream are lost."
            )
            self.notes.append(Note("fence_unproven", text, cause="recreated", stream=self.stream, sequences=(1, None)))
        elif unproven:
            text = f"stream {self.stream}: cannot prove that no message arrived just before its deletion. {risk}"
            self.notes.append(Note("fence_unproven", text, stream=self.stream, sequences=(fenced.last_seq + 1, None)))

    async def lift_fence(self, js: JetStream) -> None:
        """Give the fenced stream its subjects back, if it still exists. If that fails, `held` stays set."""
        if self.held and self.old is not None:
            with contextlib.suppress(NatsError):
                now = await js.find_stream(self.stream)
                if now is not None and (now.is_same(self.old) or with_own_subjects(now.config)):
                    await self.reservation.end(js)
                self.held = not await give_subjects_back(js, now or self.old)

    def _name_messages(self) -> None:
        """The result is about the first stream. So a warning names the messages of one that came meanwhile."""
        if self.first is None or not self.lost.get("last_seq"):
            return
        fate = f"is in safety backup {self.address}" if self.path else "is lost, because safety_backup is false"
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

    async def _note(self, js: JetStream, phase: str) -> None:
        if self.path and self.old is not None and self.first is None:
            created, cluster = self.old.created, self._cluster(js)
            await to_its_end(lambda _stop: self.directory.note(self.path, phase, created, cluster, self.lost))

    async def note_arrival(self, _js: JetStream, _info: StreamInfo) -> None:
        """All data of the new stream was sent."""
        self.arrived = True

    def note_opening(self) -> None:
        """The new stream has got its subjects."""

    def note_space(self, *proven: int) -> None:
        """The servers have each of these numbers of bytes for the stream."""
        self.proven_space = max(self.proven_space, *proven)

    async def note_end(self, js: JetStream, phase: str) -> None:
        """Write down how the replacement ended. If that fails, the next run finds out by itself."""
        with contextlib.suppress(BackupError):
            await self._note(js, phase)

    def unfinished(self, js: JetStream) -> safety.Note | None:
        """The note of a run that was killed after it requested the deletion."""
        asks = (self.active or self.backup is None) and self.first is None and not self.merges
        return self.directory.unfinished(self._cluster(js)) if asks else None

    async def close_note_if_kept(self, js: JetStream, existing: StreamInfo | None) -> None:
        """Write down that a run which was about to delete this stream has not done so."""
        note = self.unfinished(js) if existing is not None and not self.deleted_by_this_run(existing) else None
        if note is not None and existing is not None and existing.created == note.created:
            with contextlib.suppress(BackupError):
                await to_its_end(lambda _stop: self.directory.end(note, safety.KEPT))

    def find_unfinished(self, js: JetStream, existing: StreamInfo | None) -> bool:
        """Whether an earlier run deleted the old stream and did not finish. Then take over its safety backup."""
        note = self.unfinished(js)
        if note is None or (existing is not None and existing.created == note.created):
            return False
        self.saved, self.gone = inspect(note.path, "none"), True
        # A note in an object store has no names.
        self.lost = {"consumers": [one.name for one in self.saved.consumers], **note.lost}
        self.old = StreamInfo({}, StreamState(), note.created) if self.old is None else self.old
        return True

    def forget(self) -> None:
        """Forget the safety backup of an earlier run. This run makes its own."""
        self.saved, self.gone, self.old, self.lost = None, False, None, {}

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
            "path": self.address,
            "messages": found.state.messages,
            "last_seq": found.state.last_seq,
            "bytes": found.size
            or max((one.size for one in (found.manifest.files if found.manifest else ())), default=0),
        }


async def _consumers(js: JetStream, info: StreamInfo) -> tuple[ConsumerInfo, ...]:
    return (await js.consumers(info.name)).items if info.state.consumer_count else ()


async def discard(session: Session, info: StreamInfo, up_to: int | None = None) -> None:
    """Delete a stream whose messages exist elsewhere, without a safety backup. `up_to`: see `replace_up_to`."""
    old = ReplacedStream(session, None, RestoreOptions(stream=info.name, replace_up_to=up_to))
    await old.back_up(session.js, info, ())
    await old.delete(session.js, None, may_reserve=False)
