# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Decides what a recovery does with each held stream, by the records that L(hold) wrote."""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import typing as t

from ..._files.waiting import until
from ..._nats.api import JetStream
from ..._nats.errors import NatsError, RequestTimeoutError
from ..._nats.model import Json, StreamInfo
from ..._nats.pages import read_names
from ..._repository import held_record
from ..._repository.checks.compare import DIFFERED, MARKER, recovery_unfinished
from ..._repository.errors import BackupError
from ..._repository.held_record import Entry, Record
from ..._repository.manifest import Manifest
from ..before.fitting_servers import SILENT, Servers
from ..live.restore_marker import marker_of
from . import recreated
from .dead_leader import ANSWERS, GONE, OFFLINE, delete_unanswered, listed_config, replace_unanswered, state_of

_PATIENCE = 15.0


@dataclasses.dataclass(frozen=True)
class Decision:
    """What to do with a held stream. C(act): C(restore), C(whole) (it needs nothing), C(failed), C(unreachable), or
    C(none) (it was not changed when it was held).

    C(path): the set with its backup. C(placement): in place of its own. C(stuck): all its servers are dead for good, so
    it has to be deleted first.
    """

    act: str
    manifest: Manifest | None = None
    path: str = ""
    placement: Json | None = None
    reason: str = ""
    stuck: bool = False


class HeldStreams:
    """The held streams of an account, as a recovery finds them."""

    def __init__(self, record: Record, placement: Json | None, *, check: bool) -> None:
        self._record = record
        self._placement = placement
        self._check = check
        self.entries = record.entries()

    async def judge(
        self, js: JetStream, live: t.Mapping[str, StreamInfo], silent: t.Collection[str]
    ) -> dict[str, Decision]:
        """What to do with each."""
        servers, asked = Servers(js), [name for name in self.entries if name in silent]
        states = dict(zip(asked, await asyncio.gather(*(state_of(js, name) for name in asked))))
        return {
            name: await self._judge(js, servers, entry, live.get(name), states.get(name))
            for name, entry in self.entries.items()
        }

    async def _judge(
        self, js: JetStream, servers: Servers, entry: Entry, info: StreamInfo | None, state: str | None
    ) -> Decision:
        """C(state): only of a stream that did not answer for the list."""
        # After a killed restore, the list misses the stream for good: no server has it, or it has the restore's mark.
        aborted = state == GONE or (state == ANSWERS and recovery_unfinished(await js.find_stream(entry.stream)))
        silent = state is not None and not (aborted and entry.phase != held_record.LEFT)
        if entry.phase == held_record.LEFT and not silent:
            return Decision("none")
        path, manifest, wrong = self._record.backup(entry)
        wrong = self._record.elsewhere(entry) or wrong
        if wrong or manifest is None:
            return Decision("failed", reason=f"{wrong}. {self._give_up(entry)}")
        if info is not None:
            return await self._judge_live(js, entry, info, manifest, path)
        own = entry.placement or manifest.config.get("placement")
        if silent and entry.placement:
            # The record gets a new placement before the deletion. So the old stream may still exist, with the old one.
            listed = await listed_config(js, entry.stream, entry.config.get("subjects") or [])
            own = listed.get("placement") if listed else own
        chosen, why = await servers.choose(own, self._placement)
        if silent and (why or chosen is None or state != OFFLINE):
            reason = f"{SILENT}, and {why}" if why else await servers.silence(own)
            return Decision("unreachable", manifest, path, reason=reason)
        if why:
            return Decision("failed", manifest, path, reason=f"it was deleted when it was held, but {why}")
        return Decision("restore", manifest, path, chosen or entry.placement, stuck=silent)

    async def _judge_live(
        self, js: JetStream, entry: Entry, info: StreamInfo, manifest: Manifest, path: str
    ) -> Decision:
        metadata = info.config.get("metadata") or {}
        there, wanted = recreated.last_seq(info.state), recreated.last_seq(manifest.state)
        if recovery_unfinished(info) or (not there and (wanted or entry.phase == held_record.DELETED)):
            return Decision("restore", manifest, path, entry.placement)
        if metadata.get(DIFFERED) not in (None, (manifest.config.get("metadata") or {}).get(DIFFERED)):
            reason = f"it was restored, but differs from its backup. Delete it, then run again. {self._give_up(entry)}"
            return Decision("failed", manifest, path, reason=reason)
        if there < wanted or MARKER in metadata:
            reason = (
                f"it was held, but another stream of its name has new messages: that ends at sequence {there}, the"
                f" backup at {wanted}. Delete the other stream, then run again. {self._give_up(entry)}"
            )
            return Decision("failed", manifest, path, reason=reason)
        if entry.phase == held_record.DELETED and not recreated.same_birth(manifest.created, info.created):
            names = {one.name for one in (await js.consumers(entry.stream)).items}
            lacking = [one["name"] for one in entry.consumers if _lasting(one["config"]) and one["name"] not in names]
            if lacking:
                reason = (
                    f"it exists, but these consumers are missing: {', '.join(lacking)}. Create them with the"
                    f" configurations in {self._record.file(entry.stream)}, then run again. {self._give_up(entry)}"
                )
                return Decision("failed", manifest, path, reason=reason)
        return Decision("whole", manifest, path)

    def _give_up(self, entry: Entry) -> str:
        return f"If you do not need the stream any more: rm '{self._record.file(entry.stream)}'"

    async def make_room(self, js: JetStream, name: str, verdict: Decision) -> None:
        """Delete a stream whose servers are dead for good. Raises RequestTimeoutError if it still exists afterwards.

        An empty held stream takes its place if possible, so that no application creates it and publishes.
        """
        self._record.write(held_record.with_phase(self.entries[name], held_record.DELETED, placement=verdict.placement))
        if verdict.manifest is not None and verdict.manifest.config.get("subjects"):
            held = recreated.held_config(verdict.manifest.config)
            await replace_unanswered(js, {**held, "placement": verdict.placement})
        else:
            await delete_unanswered(js, name)

        async def gone() -> bool:
            names = await read_names(js, "STREAM.NAMES", "streams", "names of streams")
            return name not in names or await state_of(js, name) == ANSWERS

        if not await until(gone, bool, _PATIENCE, pause=0.5):
            raise RequestTimeoutError(
                f"stream {name} still exists {_PATIENCE:g} s after its deletion was requested. Run again."
            )

    def note(self, manifest: Manifest, path: str) -> bool:
        """Write a record for a stream that was not held, since its restore deletes it first. Returns whether it did."""
        entry = self.entries.get(manifest.stream)
        if self._check or (entry is not None and entry.phase != held_record.LEFT):
            return False
        entry = self._record.new(manifest, path, held_record.CHANGED, None)
        try:
            self._record.write(entry)
        except BackupError:
            return False  # Backups that can only be read must restore too.
        self.entries[manifest.stream] = entry
        return True

    async def close_if_untouched(self, js: JetStream, manifest: Manifest) -> None:
        """Undo L(note) after a failure, unless the stream was deleted. Then only the record says that it needs data."""
        with contextlib.suppress(NatsError):
            info = await js.find_stream(manifest.stream)
            if info is not None and recreated.same_birth(manifest.created, info.created) and not marker_of(info):
                self.close(manifest.stream)

    def restored(self, name: str) -> None:
        """Note that a stream has its data again."""
        if name in self.entries and not self._check:
            self._record.write(held_record.with_phase(self.entries[name], held_record.RESTORED))

    def close(self, name: str) -> None:
        """Remove the record of a stream that is complete and has its subjects."""
        if name in self.entries and not self._check:
            self._record.close(name)


def _lasting(config: Json) -> bool:
    return bool(config.get("durable_name")) and not config.get("inactive_threshold")
