# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The live stream during a merge. Its safety backup is what the merged stream gets its live messages from."""

from __future__ import annotations

import dataclasses
import os
import socket
import time
import typing as t

from ..._backup.options import BackupOptions
from ..._backup.stream import backup_stream
from ..._base.threads import in_thread, to_its_end
from ..._nats.api import JetStream
from ..._nats.errors import ConnectionLostError, NatsError
from ..._nats.model import Json, StreamInfo
from ..._nats.unfinished import unfenced
from ..._repository.checks import compare
from ..._repository.checks.backup import Backup, inspect
from ..._repository.errors import BackupError, ConflictError, RestoreError
from ..._repository.local import merge_log, safety
from ..._repository.local.directory import MERGES
from ..._repository.local.merge_log import MergeRecord, place_of
from ..._snapshot.errors import FormatError
from ..._snapshot.states import time_ns
from ..job import RestoreJob
from ..recover.recreated import held_subjects
from ..safety_backup import ReplacedStream
from ..verify.counts import adds_itself, takes_publishers
from .resume import MERGING

# Bytes. A smaller stream gets a whole snapshot again, because only that says which messages are pending.
_SMALL = 8 << 20


class MergedStream(ReplacedStream):
    """`saved`: the safety backup. `record`: for the merge log, still without its time.

    `closed_at`: since when nobody can publish, on the monotonic clock.
    """

    merges = True
    saved: Backup | None = None
    record: MergeRecord
    closed_at = 0.0

    def _cluster(self, js: JetStream) -> str:
        return place_of(js)

    async def _back_up(self, info: StreamInfo) -> None:
        """Make the safety backup, or add what has come since."""
        path = self.path
        mode = "incremental" if path and info.bytes > _SMALL else "full"
        options = BackupOptions(config=(self.old or info).config, reads_memory=True, mode=mode, replaces=False)
        try:
            if not path:
                await to_its_end(lambda _stop: self.directory.prepare())
                path = self.directory.new()
            result = await backup_stream(self.session, self.stream, path, options, check=False)
            found = await in_thread(lambda stop: inspect(path, "none", stop))
            found.require_valid()
            if found.manifest is None or found.manifest.suspect is not None:
                raise BackupError(" ".join(result.warnings), error="verification_failed")
            await to_its_end(lambda _stop: self.directory.save(path))
        except ConnectionLostError:
            raise
        except (NatsError, FormatError, OSError) as exc:
            raise self._not_replaced(exc) from exc
        self.notes += [one for one in result.warnings if one.kind != "consumer_not_archived" and one not in self.notes]
        self.path, self.saved = path, found
        self.reservation.notes = {MERGING: f"{socket.gethostname()}:{self.directory.address(path)}"}

    async def catch_up(self, js: JetStream, info: StreamInfo) -> bool:
        """Bring the safety backup up to date. Returns false if it was."""
        consumers = (await js.consumers(self.stream)).items if info.state.consumer_count else ()
        own = StreamInfo(unfenced(info.config), info.state, info.created)
        saved = self.saved
        if saved and saved.manifest and saved.exact and compare.unchanged_since(saved.manifest, own, consumers):
            return False
        await self._back_up(info)
        return True

    async def _last_look(self, js: JetStream, new: Json, *, fenced: bool) -> None:
        config = t.cast("StreamInfo", self.old).config
        if not fenced and takes_publishers(config) and config["subjects"] != held_subjects(self.stream):
            raise self._busy(
                "the server rejected the update that blocks publishers by removing its subjects",
                "Correct its configuration",
            )
        self.last = await self._closed(js, new, fenced=fenced)

    async def now(self, js: JetStream) -> StreamInfo:
        """The live stream. Raises ConflictError if it is gone."""
        info = await js.find_stream(self.stream)
        if info is None or self.old is None or not info.is_same(self.old):
            raise ConflictError(
                f"Cannot merge stream {self.stream}: another client deleted it during this run. Its messages are in "
                f"safety backup {self.path}. Inspect the stream, then run again."
            )
        return info

    async def require_saved(self, js: JetStream) -> None:
        """Right before the deletion: make sure that the merged stream lacks no message, and no change of a setting."""
        info, saved = await self.now(js), t.cast("Backup", self.saved)
        opened = takes_publishers(info.config) and info.config["subjects"] != held_subjects(self.stream)
        # Origins still have what a copy lacks, and schedules run again.
        if opened or (info.last_seq > saved.state.last_seq and not adds_itself(info.config)):
            raise self._busy(
                "it still accepts messages although this run removed its subjects",
                "Stop the application or controller that updates it",
            )
        old = t.cast("StreamInfo", self.old).config
        if compare.config_differences(old, unfenced(info.config)):
            raise RestoreError(
                f"Cannot merge stream {self.stream}: another client changed its configuration during this run. "
                "Nothing was merged. Run again.",
                error="changed_meanwhile",
                values={"now": "old stream"},
            )

    def _busy(self, why: str, remedy: str) -> RestoreError:
        return RestoreError(
            f"Cannot merge stream {self.stream}: {why}. The stream is unchanged. {remedy}, then run again.",
            error="stream_busy",
            values={"now": "old stream"},
        )

    async def note_deletion(self, js: JetStream, sending: RestoreJob) -> None:
        """From here on, a later run has to put the stream back, unless `sending` ends. Raises PathError."""
        state, merged = t.cast("Backup", self.saved).state, sending.backup
        self.backup, self.options = merged, sending.options
        self.lost = {"messages": state.messages, "last_seq": state.last_seq, "merged_seq": merged.up_to}
        await self._note(js, safety.MERGING)

    async def note_arrival(self, js: JetStream, info: StreamInfo) -> None:
        """Without this note, a later run would take the merged stream for another one. Raises PathError."""
        at = max(time_ns(info.answered_at) or time.time_ns(), time_ns(info.created))
        log = os.path.join(self.path, MERGES)
        if content := merge_log.extended(
            merge_log.of_backup(self.path).read(), [dataclasses.replace(self.record, at=at)]
        ):
            await to_its_end(lambda _stop: self.directory.write(log, content))
        await self._note(js, safety.ARRIVED)
        self.arrived = True

    def held_for(self) -> float:
        """Seconds in which publishers were kept out."""
        return round((self.opened_at or time.monotonic()) - self.closed_at, 3)
