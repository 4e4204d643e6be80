# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Drill backups: restore each one into a private server, compare it, and delete it again."""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import functools
import os
import random
import time
import typing as t

from .._base.directories import temporary_directory
from .._base.files import UnreadableError, make_directory
from .._base.notes import Note
from .._base.progress import meter
from .._base.threads import in_thread
from .._base.times import now
from .._nats.errors import NatsError
from .._nats.model import Json, replicas_of
from .._nats.options import make_options
from .._nats.session import Session
from .._repository.checks.backup import Backup, inspect
from .._repository.checks.reader import BackupReader
from .._repository.checks.records import DrillRecord, identity
from .._repository.local.chain import chained
from .._repository.local.merge import Wanted, merge
from .._repository.local.open_data import lasting_path, open_data
from .._repository.manifest import tails_of
from .._restore.job import RestoreJob
from .._restore.live.consumers import expected_consumers, wait_for_consumers
from .._restore.live.delete import delete_if_there
from .._restore.model import RestoreOptions, wanted_config
from .._restore.plan import look_at_target
from .._restore.preflight.consumers import with_fitting_consumers
from .._restore.run import Run
from .._restore.safety_backup import ReplacedStream
from .._restore.shortcut import is_alike
from .._restore.verify.missing import compare_messages, with_deleted
from .._snapshot.errors import FormatError
from .compare import NAMED, Reading, consumer_differences, doubts, read_and_compare
from .readback import Readback, Wire
from .replication import replication_seconds
from .server import LocalServer, Scratch, ServerError, captures_own_traffic

ACCOUNT = "DRILL"
# Settings that add or delete messages over time, and settings that need a cluster.
_LEFT_OUT = ("max_age", "allow_msg_ttl", "subject_delete_marker_ttl", "allow_msg_schedules", "placement")
_PATIENCE = 5.0
# Seconds for a failing server to write the end of its log.
_LAST_WORDS = 0.3
# The maximum that a server accepts.
_MAX_PAYLOAD = 64 * 1024 * 1024


class DrillRun:
    """Drills backups one after the other, because a single server can run only one restore at a time."""

    def __init__(self, options: DrillOptions) -> None:
        self._options = options
        self.version = ""
        self.cleared: list[str] = []
        self._need = 0
        self._running: tuple[Session, LocalServer] | None = None
        self._stack = contextlib.AsyncExitStack()

    async def run(self, readers: t.Mapping[str, BackupReader], moments: int = 0) -> list[Drill]:
        """Drill these backups in their order, and record the results. The failure of one backup is in its result.

        `moments`: how many earlier points in time to drill as well. Raises ServerError, StoreError and PathError.
        """
        done = []
        backups = await in_thread(lambda _stop: [reader.check(path) for path, reader in readers.items()])
        self._need = max((one.size + (2 + chained(one)) * one.known_bytes for one in backups), default=0)
        drills = (one.path for one in backups for _time in range(1 + min(moments, _earlier(one))))
        meter.plan([readers[path].size(path) for path in drills])
        with contextlib.ExitStack() as space:
            await in_thread(lambda _stop: [space.enter_context(one.downloading()) for one in set(readers.values())])
            async with self._stack:
                for backup in backups:
                    done += await self._backup(readers[backup.path], backup, moments)
        return done

    async def _backup(self, reader: BackupReader, backup: Backup, moments: int) -> list[Drill]:
        """The drills of one backup, the newest point in time first. Its files are on this host only meanwhile."""
        path, done = backup.path, []
        await self._connected()
        with contextlib.ExitStack() as files:
            began = time.monotonic()
            here = await in_thread(lambda stop: files.enter_context(reader.files(path, stop)))
            download = {} if here == path else {"download": time.monotonic() - began}
            if here is None:
                done.append(Drill(await in_thread(lambda stop: reader.check(path, "quick", stop)), "invalid"))
            else:
                local = dataclasses.replace(backup, path=here, origin=path)
                for moment in (None, *await in_thread(lambda _stop: random_moments(local, moments))):
                    running = await self._connected()
                    # It is verified, restored and read back.
                    with meter.stream(os.path.basename(path), reader.size(path), passes=3):
                        one = await self._one(local, moment, *running)
                    named = dataclasses.replace(one.backup, path=path)
                    done.append(dataclasses.replace(one, backup=named, seconds={**download, **one.seconds}))
        await in_thread(lambda _stop: reader.record_drill(done[0].backup, done[0].record(self.version)))
        return done

    async def _connected(self) -> tuple[Session, LocalServer]:
        """The private server. If a backup has killed it, the others get a new one."""
        if self._running and self._running[0].js.connection.lost is None:
            with contextlib.suppress(ServerError):
                self._running[1].check()
                return self._running
        await self._stack.aclose()
        server = await self._stack.enter_async_context(self._server(self._need))
        self.version = server.version
        self.cleared += server.cleared
        self._running = await self._stack.enter_async_context(Session(make_options(server.connection(ACCOUNT)))), server
        return self._running

    def _server(self, need: int) -> LocalServer:
        options = self._options
        return LocalServer(
            options.binary,
            accounts=[ACCOUNT],
            need=need,
            max_payload=_MAX_PAYLOAD,
            parent=options.parent or None,
            options={"jetstream": {"limits": dict(options.limits)}} if options.limits else None,
        )

    async def _one(self, local: Backup, moment: int | None, session: Session, server: LocalServer) -> Drill:
        seconds: dict[str, float] = {}
        with _timed(seconds, "verify"):
            moved = functools.partial(meter.moved, os.path.basename(local.path))
            backup = await in_thread(
                lambda stop: inspect(local.path, self._options.verify, stop, moved, address=local.address)
            )
        drill = Drill(backup, "invalid", seconds=seconds, moment=moment)
        if not backup.valid:
            return drill
        try:
            async with contextlib.AsyncExitStack() as stack:
                with _timed(seconds, "merge"):
                    whole = await stack.enter_async_context(whole_backup(backup, moment, self._options.parent))
                descriptor = stack.enter_context(open_data(whole))
                data = lasting_path(descriptor, whole.data)
                merged = dataclasses.replace(drill, backup=whole)
                done = await self._restore(merged, data, session, server, seconds)
                return dataclasses.replace(done, backup=backup)
        except (NatsError, FormatError, OSError) as exc:
            reason = str(exc)
            if session.js.connection.lost is not None:
                await asyncio.sleep(_LAST_WORDS)
            try:
                server.check()
            except ServerError as ended:
                reason = f"{reason} {ended}"
            return dataclasses.replace(drill, status="failed", reason=reason, failure=exc)

    async def _restore(
        self,
        drill: Drill,
        data: str,
        session: Session,
        server: LocalServer,
        seconds: dict[str, float],
    ) -> Drill:
        js, backup = session.js, drill.backup
        config: Json = {key: None for key in _LEFT_OUT if backup.config.get(key) is not None}
        if captures_own_traffic(backup.config, (one.config for one in backup.consumers)):
            config.update(subjects=["natsops.drill"], subject_transform=None, republish=None)
        if not js.line.writes_v2:
            # Older servers cannot restore streams into memory.
            config["storage"] = "file"
        options = dataclasses.replace(
            self._options.restore,
            replicas=1,
            config=config,
            origins=False,
            places_sources=False,
            may_convert=is_alike(backup, backup.config) and not _is_from_cluster(backup),
            temp_path=self._options.parent,
        )
        target = dataclasses.replace(await look_at_target(js), sourced=frozenset())
        try:
            with _timed(seconds, "restore"):
                result = await Run(
                    js, RestoreJob(backup, options, target, ReplacedStream(session, backup, options))
                ).restore()
            info = await with_deleted(js, await js.stream_info(result.stream))
            records = expected_consumers(with_fitting_consumers(backup, wanted_config(backup, options), js.line)[0], js)
            listing = await wait_for_consumers(js, info.name, [record.name for record in records], _PATIENCE)
            differences = consumer_differences(backup, records, listing.items, info.state)
            with _timed(seconds, "read"):
                reading = await self._read(backup, data, server, info)
            if reading.gone:
                differences += (await compare_messages(js, backup, info, restored=True)).everything
            differences += await self._accepted(js, wanted_config(backup, options), backup)
            differences += doubts(backup, reading)
        finally:
            with contextlib.suppress(NatsError):
                await delete_if_there(js, backup.stream)
        named = (*reading.differences, *differences)
        return dataclasses.replace(
            drill,
            status="different" if named else "identical",
            reading=reading,
            differences=named[:NAMED],
            count=reading.count + len(differences),
            consumers=len(listing.items),
            notes=result.warnings,
        )

    async def _read(self, backup: Backup, data: str, server: LocalServer, info: t.Any) -> Reading:
        login = server.connection(ACCOUNT)
        # The file is smaller than the messages in it.
        scale = backup.size / max(backup.known_bytes, 1)

        def moved(size: int) -> None:
            meter.moved(os.path.basename(backup.path), size * scale)

        def work(stop: t.Callable[[], bool]) -> Reading:
            timeout = self._options.restore.upload.stall_timeout
            wire = Wire(server.port, login["user"], login["password"], timeout, moved)
            with contextlib.closing(wire):
                readback = Readback(wire)
                return read_and_compare(backup, data, readback, info, stop)

        try:
            return await in_thread(work)
        except asyncio.CancelledError:
            # The thread may be waiting for the server.
            server.close()
            raise

    @staticmethod
    async def _accepted(js: t.Any, config: Json, backup: Backup) -> list[str]:
        """Check that the server accepts the settings that the drill left out."""
        keys = (*_LEFT_OUT[:-1], "subjects", "subject_transform", "republish")
        whole = {**config, **{key: backup.config[key] for key in keys if backup.config.get(key) is not None}}
        if whole == config or config.get("sealed"):
            return []
        try:
            await js.update_stream(whole)
        except NatsError as exc:
            return [f"configuration: rejected by the server: {exc}"]
        return []


@contextlib.contextmanager
def _timed(seconds: dict[str, float], name: str) -> t.Iterator[None]:
    started = time.monotonic()
    try:
        yield
    finally:
        seconds[name] = time.monotonic() - started


def _is_from_cluster(backup: Backup) -> bool:
    return bool(backup.manifest and backup.manifest.server.get("cluster"))


def _earlier(backup: Backup) -> int:
    """How many points in time `random_moments` can choose from."""
    return max(0, int(backup.manifest.chain["moments"]) - 1) if backup.manifest and backup.manifest.chain else 0


# ------------------------------------------------------------
# Merges backups with increments into temporary full backups, and chooses moments to rehearse.


@contextlib.asynccontextmanager
async def whole_backup(backup: Backup, until_ns: int | None, parent: str) -> t.AsyncIterator[Backup]:
    """The backup itself, or the full backup made from it, as of a moment. `parent`: where to write that.

    Raises InvalidBackupError and OSError.
    """
    if not chained(backup):
        yield backup
        return
    scratch = Scratch(parent or temporary_directory())
    try:
        directory = os.path.join(scratch.path, os.path.basename(backup.path))
        make_directory(directory)
        await in_thread(lambda stop: merge(Wanted(backup.path, until_ns, address=backup.address), directory, stop))
        yield await in_thread(lambda stop: inspect(directory, "quick", stop, address=backup.address))
    finally:
        scratch.remove()


def random_moments(backup: Backup, count: int) -> list[int]:
    """Some moments that increments end with, except the newest, in nanoseconds since 1970. None if it is damaged."""
    from .._snapshot.increments.reader import read_moments  # noqa: PLC0415  few runs need it, and it loads slowly

    if backup.manifest is None or not chained(backup) or not count:
        return []
    found: list[int] = []
    try:
        for name in tails_of(backup.manifest):
            found += [one.time_ns for one in read_moments(os.path.join(backup.path, name))]
    except UnreadableError:
        raise
    except (FormatError, OSError):
        return []
    earlier = found[:-1]
    return sorted(random.sample(earlier, min(count, len(earlier))))


# ------------------------------------------------------------
# The options of a drill, and the result for one backup.


@dataclasses.dataclass(frozen=True)
class DrillOptions:
    """`binary`: the nats-server. `parent`: directory for its temporary files; if empty, the system's.

    `limits`: limits of its JetStream, as in a server's configuration.
    """

    binary: str = "nats-server"
    parent: str = ""
    verify: str = "quick"
    limits: t.Mapping[str, t.Any] = dataclasses.field(default_factory=dict)
    restore: RestoreOptions = dataclasses.field(default_factory=RestoreOptions)


@dataclasses.dataclass(frozen=True)
class Drill:
    """The result for one backup.

    - `status`: `identical`, `different`, `invalid` (found before the restore) or `failed` (restore or comparison
      failed).
    - `seconds`: durations of `download`, `verify`, `merge`, `restore` and `read`.
    - `moment`: the earlier moment that was restored, in nanoseconds since 1970; `None` for the newest.
    - `differences`: the first differences; `count`: their number.
    """

    backup: Backup
    status: str
    reading: Reading = dataclasses.field(default_factory=Reading)
    differences: tuple[str, ...] = ()
    count: int = 0
    consumers: int = 0
    reason: str = ""
    failure: Exception | None = None
    notes: tuple[Note, ...] = ()
    seconds: t.Mapping[str, float] = dataclasses.field(default_factory=dict)
    moment: int | None = None

    @property
    def restore_seconds(self) -> float:
        """Seconds for the download, the check, the merge and the restore on this machine."""
        return sum(self.seconds.get(name, 0.0) for name in ("download", "verify", "merge", "restore"))

    @property
    def replication_seconds(self) -> float:
        """The estimated seconds that a cluster needs after the restore, until all replicas are current."""
        if self.status not in ("identical", "different"):
            return 0.0
        return replication_seconds(replicas_of(self.backup.config), 1, self.reading.messages, self.reading.size)

    def record(self, server: str) -> DrillRecord:
        """What later runs learn of it. `server`: its version."""
        seconds = round(sum(self.seconds.values()), 3)
        return DrillRecord(identity(self.backup), now(), self.status, seconds, self.reading.messages, server)
