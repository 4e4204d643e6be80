# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Seeds new mirrors from a backup, so that they do not copy every message over the link."""

from __future__ import annotations

import asyncio
import dataclasses
import os

from ..._files.holding import hold
from ..._nats.api import JetStream
from ..._nats.errors import TooLargeError
from ..._nats.model import Json, StreamInfo
from ..._nats.session import Session
from ..._repository.checks.inspect import Backup, inspect
from ..._repository.directory import looks_like_backup
from ..._repository.errors import BackupError, LockedError, PathError
from ..._repository.sets.sets import choose, holds_sets, sets_of
from ..._repository.writer import in_thread
from ..._restore.live.restore_marker import RestoreLock, marker_of, require_other_run_ended
from ..._restore.plan import RestoreOptions
from ..._restore.replace import restore_safely
from ..._text.times import parse_ns
from ..content import Comparison, content_of

#: Metadata of a mirror whose backup was not compared yet. A killed run leaves it behind.
SEEDING = "natsops.seeding"
_SEPARATE = ("name", "num_replicas", "placement", "storage")


@dataclasses.dataclass(frozen=True)
class Seeded:
    """What came from the backup. C(messages) is 0 if the mirror has to copy everything, and C(why) says why."""

    messages: int = 0
    why: str = ""


async def remove_unfinished(js: JetStream, info: StreamInfo) -> None:
    """Delete a mirror that a killed run was seeding. Raises LockedError if that run is still alive."""
    if marker_of(info):
        try:
            await require_other_run_ended(js, info, wait=True)
        except LockedError:
            # This mirror also grows by copying from its origin. Only a run that answers is alive.
            if await RestoreLock(js, info.name).others():
                raise
    if await js.find_stream(info.name):
        await js.delete_stream(info.name)


class Seeds:
    """The backups below C(path): sets, one set or account, or a single stream. Raises PathError if there is none.

    C(parallel): restores at the same time.
    """

    def __init__(self, path: str, *, parallel: int) -> None:
        if holds_sets(path):
            path = choose(sets_of(path), path).path
        elif not os.path.isdir(path):
            raise PathError(f"seed {path} is not a directory. Give that of a backup.", error="path_not_found")
        else:
            hold(path)
        self._path = path
        self._single = inspect(path, "none").stream if looks_like_backup(path) else ""
        self._slots = asyncio.Semaphore(parallel)

    def _directory(self, stream: str) -> str:
        """The backup of a stream; empty if there is none."""
        path = self._path if self._single == stream else os.path.join(self._path, stream)
        return path if looks_like_backup(path) else ""

    async def plant(
        self, session: Session, there: JetStream, origin: StreamInfo, config: Json, *, check: bool
    ) -> Seeded:
        """Restore the backup of an origin as its mirror, if its last message is still the origin's.

        The server does not compare. So this is done before the restore, and once more with the new mirror. If they
        differ, the new mirror is deleted.
        """
        backup, why = await self._usable(there, origin, self._directory(origin.name))
        if backup is None:
            return Seeded(why=f"stream {origin.name}: the mirror copies everything over the link, since {why}.")
        count = int(backup.state.get("messages") or 0)
        if check:
            return Seeded(count)
        name = str(config["name"])
        changes = {key: config.get(key) for key in {*backup.config, *config} if key not in _SEPARATE}
        changes["metadata"] = {**config.get("metadata", {}), SEEDING: "1"}
        options = RestoreOptions(
            stream=name,
            config=changes,
            replicas=config.get("num_replicas"),
            placement=config.get("placement"),
            storage=config.get("storage"),
            origins=False,
            preflight=False,
            drop_unsupported=True,
        )
        await restore_safely(session, backup, options, self._slots, check=False)
        try:
            await self._clean(session.js, name)
            here, other = await asyncio.gather(content_of(session.js, name), content_of(there, origin.name))
            differs = await Comparison(here, other, int(backup.state.get("last_seq") or 0)).first_difference()
        except BaseException:
            await asyncio.shield(session.js.delete_stream(name))
            raise
        if not differs:
            await session.js.update_stream(config)
        else:
            await session.js.delete_stream(name)
            why = f"message {differs} of the backup is not the origin's"
            return Seeded(why=f"stream {origin.name}: the mirror copies everything over the link, since {why}.")
        return Seeded(count)

    async def _usable(self, there: JetStream, origin: StreamInfo, path: str) -> tuple[Backup | None, str]:
        """The backup, if it can begin the mirror; else C(None) and the reason."""
        if not path:
            return None, "there is no backup of it"
        if origin.config.get("retention", "limits") != "limits":
            return None, "only streams with the retention limits can begin with a backup"
        try:
            backup = await in_thread(lambda stop: inspect(path, "quick", stop))
            backup.require_valid()
        except BackupError as exc:
            return None, f"its backup cannot be used: {exc.message.rstrip('.')}"
        last = int(backup.state.get("last_seq") or 0)
        if not backup.state.get("messages"):
            return None, "its backup has no messages"
        try:
            message = await there.message(origin.name, last, payload=False)
        except TooLargeError as exc:
            return None, f"its backup cannot be compared with the origin: {exc.message.rstrip('.')}"
        if message is None:
            return None, f"the origin does not have the last message of the backup any more (sequence {last})"
        if parse_ns(message.time) != parse_ns(str(backup.state.get("last_ts") or "")):
            return None, f"the origin has another message than the backup at the sequence {last}"
        return backup, ""

    @staticmethod
    async def _clean(js: JetStream, name: str) -> None:
        """Delete the consumers that came with the backup. Their positions are old. A promotion creates new ones."""
        for consumer in (await js.consumers(name)).items:
            await js.delete_consumer(name, consumer.name)
