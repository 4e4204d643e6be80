# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Makes full backups from backups with increments. It talks to no server."""

from __future__ import annotations

import dataclasses
import hashlib
import os
import time
import typing as t

from ..._base.directories import remove_path
from ..._base.files import create_file, make_directory, write_new
from ..._nats.model import Json, StreamState
from ..._snapshot.data import Moved, ignore
from ..._snapshot.errors import FormatError
from ..._snapshot.rewrite.selection import Selection
from ..checks.backup import Backup, inspect
from ..checks.files import read_backup_json
from ..checks.suspect import Suspicion
from ..errors import BackupError, InvalidBackupError
from ..manifest import Manifest, canonical, digest_of, readable
from .chain import (
    chained,
    lies_between,
    manifest_of,
    omissions,
    open_backup,
    open_messages,
    selection_in,
    without_later_damage,
)
from .directory import BACKUP_JSON, DATA_V1, DATA_V2, MANIFEST

if t.TYPE_CHECKING:
    from ..._snapshot.reader import Snapshot

Stop = t.Callable[[], bool]
#: The key in backup.json that stands for `Manifest.merged` in a backup without a manifest. The nats CLI ignores it.
_MERGED = "natsops_merged"


@dataclasses.dataclass(frozen=True)
class Wanted:
    """A backup to make from another one. `source`: the directory of a stream's backup.

    `until_ns`: the moment, in nanoseconds since 1970; by default the newest. `form`: `V1`, which servers of every
    version restore, or `V2`; empty for that of the source.
    """

    source: str
    until_ns: int | None = None
    form: str = ""
    #: See `Backup.origin`.
    address: str = ""


@dataclasses.dataclass(frozen=True)
class Merged:
    """The result. `manifest`: `None` for a backup without one.

    `moment`: as `chain.lies_between`; `None` for a backup without increments. `suspicion`: the messages that it lacks.
    `lost`: the consumers that neither the new snapshot nor a manifest has.
    """

    manifest: Manifest | None
    state: StreamState
    form: str
    moment: Json | None
    suspicion: Suspicion | None
    lost: tuple[str, ...]


def identified(path: str, level: str, stop: Stop | None = None, address: str = "") -> Backup:
    """As `inspect` at the level `none` or `digest`.

    A backup of the nats CLI has no manifest. Only reading it reveals its format, and only decoding it its damage.
    """
    backup = inspect(path, level, stop, address=address)
    return backup if backup.manifest else inspect(path, "quick" if level == "none" else "full", stop, address=address)


def mark_of(backup: Backup, wanted: Wanted) -> str:
    """Identifies what was merged: the `identified` source with all its bytes, the moment and the format."""
    if backup.manifest:
        digest = backup.manifest.digest
    else:
        digest = canonical([backup.report and backup.report.sha256, backup.config, backup.state]).hex()
    return hashlib.sha256(f"{digest} {wanted.until_ns} {wanted.form}".encode()).hexdigest()


def stored_mark(backup: Backup) -> object:
    """The `mark_of` the merge that wrote this backup, if one did."""
    return backup.manifest.merged if backup.manifest else read_backup_json(backup.path)[0].get(_MERGED)


def merge(wanted: Wanted, target: str, stop: Stop | None = None, moved: Moved = ignore) -> Merged:
    """Write a full backup into the empty directory `target`. With an empty `target`, only compute the result.

    `moved` is called with the number of bytes written since its last call. Raises InvalidBackupError if the source is
    damaged, BackupError if `stop` ended it, and OSError.
    """
    from ..._snapshot.rewrite.cut import rewrite  # noqa: PLC0415  few runs need it, and it loads slowly
    from ..._snapshot.rewrite.stream_meta import StreamMeta  # noqa: PLC0415
    from .consumer_states import whole_snapshot  # noqa: PLC0415

    backup = without_later_damage(identified(wanted.source, "digest", stop, wanted.address), wanted.until_ns, stop)
    backup.require_valid()
    manifest = backup.manifest
    file_path = ""
    try:
        snapshot, moment = _open(backup, wanted.until_ns, stop)
        snapshot = whole_snapshot(snapshot, backup, stop)
        config = snapshot.config if moment and snapshot.config else backup.config
        until_ns = wanted.until_ns if moment else None
        v1 = (
            StreamMeta(config, manifest.created if manifest else "")
            if (wanted.form or snapshot.format) == "V1"
            else None
        )
        chosen = selection_in(snapshot, Selection(until_ns=until_ns))
        if target:
            file_path = os.path.join(target, DATA_V1 if v1 else DATA_V2)
            with create_file(file_path) as file:
                done = rewrite(snapshot, chosen, "move", file, time.time_ns(), _watched(file, stop, moved), v1)
        else:
            done = rewrite(snapshot, chosen, "move", None, 0, stop, v1)
    except FormatError as exc:
        raise InvalidBackupError(
            f"Cannot consolidate backup {backup.address}: {exc.error} ({exc.place}): {exc.message}. Use another backup."
        ) from exc
    if stop is not None and stop():
        # What was written is only a part, and nothing in it shows that.
        raise BackupError(f"Interrupted while consolidating {backup.address}.", error="interrupted")
    known = moment is not None and moment["exact"]
    state = (snapshot.state if known else done.state).replace(consumer_count=len(done.consumers))
    form = "V1" if v1 else "V2"
    suspicion = backup.suspected(omissions(backup, snapshot)).suspicion
    there = {one.name for one in done.consumers}
    lost = () if manifest else tuple(one.name for one in snapshot.consumers if one.name not in there)
    if not target:
        return Merged(manifest, state, form, moment, suspicion, lost)
    mark = {} if manifest else {_MERGED: mark_of(backup, wanted)}
    # Streams in memory count their bytes in another way. So this file has the archive's own state.
    write_new(os.path.join(target, BACKUP_JSON), readable({"config": config, "state": {**state, **done.state}, **mark}))
    if manifest is not None:
        newest = moment is None or moment["newest"]
        made = manifest_of(manifest, snapshot, done)
        manifest = dataclasses.replace(
            made,
            format=form,
            files=(digest_of(os.path.join(target, BACKUP_JSON)), digest_of(file_path, with_crc=True)),
            config=config,
            state=state,
            # The next backup compares the newest ones with the live stream.
            consumers=tuple(
                dataclasses.replace(one, in_archive=one.name in there)
                for one in (manifest.consumers if newest else made.consumers)
            ),
            server=manifest.server,
            started_at=manifest.started_at if newest or moment is None else moment["from"],
            finished_at=manifest.finished_at if newest or moment is None else moment["from"],
            merged=mark_of(backup, wanted),
            suspect=suspicion,
        )
        write_new(os.path.join(target, MANIFEST), manifest.dump())
    return Merged(manifest, state, form, moment, suspicion, lost)


def _watched(file: t.BinaryIO, stop: Stop | None, moved: Moved) -> Stop:
    """`stop`, which is called now and then, and now also reports how much was written."""
    before = 0

    def watched() -> bool:
        nonlocal before
        now = file.tell()
        moved(now - before)
        before = now
        return stop is not None and stop()

    return watched


def _open(backup: Backup, until_ns: int | None, stop: Stop | None) -> tuple[Snapshot, Json | None]:
    """The archive, and the moment that it is of. Raises FormatError, InvalidBackupError and OSError."""
    if backup.manifest is not None and chained(backup):
        chain = open_backup(backup, backup.data, until_ns, stop)
        return chain, lies_between(chain, backup.manifest)
    snapshot = open_messages(backup, backup.data, stop=stop)
    if not snapshot.knows_deleted:
        raise FormatError("state_unreadable", "the snapshot has no index", backup.data)
    return snapshot, None


def merge_in_place(path: str, stop: Stop | None = None) -> Manifest:
    """`merge`, and put the result in place of the files in `path`. Nobody else may use that directory.

    If it raises an error, the directory is as before.
    """
    # The name of a stream can be as long as a name can be, so this directory is not beside it.
    target = os.path.join(path, "merged")
    make_directory(target)
    try:
        merged = merge(Wanted(path), target, stop)
        for name in set(os.listdir(path)) - {"merged"}:
            remove_path(os.path.join(path, name))
        for name in os.listdir(target):
            os.rename(os.path.join(target, name), os.path.join(path, name))
    finally:
        remove_path(target)
    return t.cast("Manifest", merged.manifest)
