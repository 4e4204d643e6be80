# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The live stream during a merge. Its safety backup is what the merged stream gets its live messages from."""

from __future__ import annotations

import os
import socket
import time
import typing as t

from ..._backup.options import BackupOptions
from ..._backup.stream import backup_stream
from ..._base.threads import in_thread, to_its_end
from ..._nats.api import JetStream
from ..._nats.model import Json, StreamInfo, replicas_of
from ..._nats.unfinished import accepts_publishers, unfenced
from ..._repository.checks import compare
from ..._repository.checks.backup import Backup, inspect
from ..._repository.checks.suspect import OVERWRITTEN, Suspicion, corruption
from ..._repository.errors import BackupError, ConflictError
from ..._repository.local import merge_log, safety
from ..._repository.local.directory import MERGES
from ..._repository.local.merge_log import MergeRecord, place_of
from ..._repository.manifest import Manifest
from ..._snapshot.ranges import Ranges
from ..job import RestoreJob
from ..origins.starts import notes_on_update
from ..safety_backup import ReplacedStream
from .log import as_partial_restore, with_result
from .resume import MERGING, set_of
from .stored import UNREADABLE_LIVE

# Bytes. A smaller stream gets a whole snapshot again, because only that says which messages are pending.
_SMALL = 8 << 20


class MergedStream(ReplacedStream):
    """A replaced stream whose messages are also in its replacement."""

    merges = True
    #: See `hidden_loss`.
    hidden: Manifest | None = None
    #: The result of `unreadable`.
    corrupt = Ranges()
    _record: MergeRecord
    _began: float
    # When publishers were blocked and unblocked, on the monotonic clock.
    _closed_at = _opened_at = 0.0

    @property
    def may_drop_corrupt(self) -> bool:
        """Without replicas, no server can read a corrupt message, so the merge takes nothing away."""
        return replicas_of(t.cast("StreamInfo", self.old).config) == 1

    async def unreadable(self, js: JetStream, lacking: Ranges) -> Ranges:
        """Those of the messages that the safety backup lacks which the server cannot read either. Warns of them."""
        found = Ranges.of([one for one in lacking.each() if not await js.message(self.stream, one, payload=False)])
        if found and not any(one.kind == "backup_suspect" for one in self.notes):
            messages = t.cast("Backup", self.saved).state.messages
            self.notes.append(Suspicion.about("damaged", found, messages).sentence(self.stream))
        self.corrupt = found
        return found

    def _cluster(self, js: JetStream) -> str:
        return place_of(js)

    def _merging_set(self, info: StreamInfo, /) -> str:
        backup_set = set_of(t.cast("Backup", self.backup))
        return f"{os.path.basename(backup_set)} {info.server_now()}" if backup_set else ""

    async def _take(self, info: StreamInfo) -> Backup:
        """Make the safety backup, or add what has come since."""
        path, mode = self.path or self.directory.new(), "incremental" if self.path and info.bytes > _SMALL else "full"
        options = BackupOptions(config=(self.old or info).config, reads_memory=True, mode=mode, replaces=False)
        result = await backup_stream(self.session, self.stream, path, options, check=False)
        found = await in_thread(lambda stop: inspect(path, "none", stop, address=self.directory.address(path)))
        found.require_valid()
        is_lost = corruption(found.suspicion) and self.may_drop_corrupt
        if found.manifest is None or (found.suspicion and found.suspicion.kind != OVERWRITTEN and not is_lost):
            raise BackupError(" ".join(result.warnings) + UNREADABLE_LIVE, error="verification_failed")
        await to_its_end(lambda _stop: self.directory.save(path))
        self.notes += [one for one in self._lasting(result.warnings) if one.kind != "consumer_not_archived"]
        self.reservation.notes = {MERGING: f"{socket.gethostname()}:{self.directory.address(path)}"}
        return found

    async def _complete_backup(self, js: JetStream, new: Json, *, may_reserve: bool) -> StreamInfo:
        """Only fence the stream. `MergeExecution` completes the backup together with the merged snapshot."""
        self._closed_at = time.monotonic()
        info = await self._fence(js, new, may_reserve=may_reserve) or await self.now(js)
        if accepts_publishers(info.config):
            why = "the server rejected the update that blocks publishers by removing its subjects"
            raise self._refusal(why, "Correct its configuration")
        return info

    async def now(self, js: JetStream) -> StreamInfo:
        """The live stream. Raises ConflictError if it is gone."""
        info = await js.find_stream(self.stream)
        if info is None or self.old is None or not info.is_same(self.old):
            raise ConflictError(
                f"Cannot merge stream {self.stream}: another client deleted it during this run. Its messages are in "
                f"safety backup {self.address}. Inspect the stream, then run again."
            )
        return info

    async def _require_fence_held(self, js: JetStream, fenced: StreamInfo, now: StreamInfo) -> None:
        """The merged stream must not lack a change of a setting either."""
        await super()._require_fence_held(js, fenced, now)
        if compare.config_differences(t.cast("StreamInfo", self.old).config, unfenced(now.config)):
            why = "another client changed its configuration during this run"
            raise self._refusal(why, "Inspect the stream", "changed_meanwhile")
        self.notes += notes_on_update(t.cast("StreamInfo", self.old).config, now.config)

    def note_merge(self, sending: RestoreJob, record: MergeRecord) -> None:
        """The merged snapshot is complete, and `sending` restores it. `record`: for the merge log, without its time."""
        state, self._record, self._began = t.cast("Backup", self.saved).state, record, sending.began
        self.continue_with(sending.backup, sending.options)
        self.lost = {"messages": state.messages, "last_seq": state.last_seq, "merged_seq": sending.backup.up_to}

    async def note_arrival(self, js: JetStream, info: StreamInfo) -> None:
        """Without this note, a later run would take the merged stream for another one. Raises PathError."""
        log, record = os.path.join(self.path, MERGES), with_result(js, self._record, info, self._began)
        records = [*([as_partial_restore(record, self.hidden)] if self.hidden else ()), record]
        if content := merge_log.extended(merge_log.of_backup(self.path).read(), records):
            await to_its_end(lambda _stop: self.directory.write(log, content))
        await self._note(js, safety.ARRIVED)
        self.arrived = True

    def note_opening(self) -> None:
        self._opened_at = time.monotonic()

    def held_for(self) -> float:
        """Seconds in which publishers were kept out."""
        return round((self._opened_at or time.monotonic()) - self._closed_at, 3)
