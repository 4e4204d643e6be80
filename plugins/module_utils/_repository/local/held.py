# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Records which streams are held, with one file for each, until they are restored.

The files are in `.natsops-held` in the directory of the account's backups. Each is written before its stream is
changed. So if a run is killed, `recovery` still finds the stream and the backup to restore it from.
"""

from __future__ import annotations

import contextlib
import dataclasses
import json
import os
import typing as t

from ..._base import files
from ..._base.files import MANIFEST_FILE, make_directories, read_bytes
from ..._base.paths import child
from ..._base.shapes import stamped
from ..._base.times import now
from ..._nats.model import Json
from .. import formats
from ..errors import InvalidBackupError
from ..manifest import Manifest, load_manifest
from ..selection import selected
from . import safety
from .directory import check_directory_path, os_errors
from .sets import is_set_name
from .wrong_path import has_sets

_PLACE = ".natsops-held"
#: Phases. LEFT: it could not be held, and was not changed. CHANGED: its subjects were taken away. DELETED: it is
#: deleted, and created again empty. RESTORED: it has its data again, but not yet its subjects.
LEFT, CHANGED, DELETED, RESTORED = "left", "changed", "deleted", "restored"


@dataclasses.dataclass(frozen=True)
class Entry:
    """The record of one held stream. `set`: the set with its backup, relative to the directory of the account's
    backups.

    `config` and `consumers`: as in the backup. `placement`: where the stream is created again, if its own placement
    fits no server.
    """

    stream: str
    account: str
    cluster: str
    phase: str
    set: str
    digest: str
    config: Json
    consumers: list[Json]
    placement: Json | None
    at: str


def base_of(path: str) -> str:
    """The directory of the account's backups. `path` is that directory or one of its sets."""
    real = os.path.realpath(path)
    above = os.path.dirname(real)
    return above if is_set_name(os.path.basename(real)) and has_sets(above) else path


class Record:
    """The records of one account in `cluster`. `streams`: globs of the streams that the user asked for."""

    def __init__(self, path: str, account: str, cluster: str, streams: tuple[str, ...] = ("*",)) -> None:
        self.base = base_of(path)
        self._place = os.path.join(self.base, _PLACE)
        self._account = account
        self._cluster = cluster
        self._streams = streams

    def wanted(self, stream: str) -> bool:
        """Whether the user asked for this stream."""
        return selected(stream, self._streams, ())

    def file(self, stream: str) -> str:
        """The file of a stream."""
        return os.path.join(self._place, f"{safety.path_part(stream, 'stream')}.json")

    def new(self, manifest: Manifest, path: str, phase: str, placement: Json | None) -> Entry:
        """A record for the stream of this manifest, whose backup is in the set `path`."""
        consumers = [{"name": one.name, "config": one.config} for one in manifest.consumers]
        directory = os.path.relpath(os.path.realpath(path), os.path.realpath(self.base))
        return Entry(
            manifest.stream,
            self._account,
            self._cluster,
            phase,
            directory,
            manifest.digest,
            manifest.config,
            consumers,
            placement,
            now(),
        )

    def require_writable(self) -> None:
        """Raise PathError if no record can be written."""
        check_directory_path(self._place)

    def write(self, entry: Entry) -> None:
        """Write a record and sync it to the disk. Raises PathError."""
        with os_errors(self._place):
            make_directories(self._place)
            content = json.dumps(stamped(dataclasses.asdict(entry)), indent=1).encode() + b"\n"
            files.replace_file(self.file(entry.stream), content)
            files.sync(self.base)

    def close(self, stream: str) -> None:
        """Remove the record of a stream that is restored. Raises PathError."""
        with os_errors(self._place), contextlib.suppress(FileNotFoundError):
            os.unlink(self.file(stream))
            files.sync(self._place)
        with contextlib.suppress(OSError):  # it has other records
            os.rmdir(self._place)

    def entries(self) -> dict[str, Entry]:
        """The records by stream. Raises InvalidBackupError if one cannot be read, because its stream may be deleted."""
        return {entry.stream: entry for entry in self.read_all() if self.wanted(entry.stream)}

    def read_all(self) -> list[Entry]:
        """All records. Raises InvalidBackupError."""
        try:
            names = sorted(os.listdir(self._place))
        except FileNotFoundError:
            return []
        except OSError as exc:
            raise self._unreadable(self._place, exc) from exc
        return [self._read(os.path.join(self._place, name)) for name in names if not name.startswith(".")]

    def _read(self, path: str) -> Entry:
        try:
            entry = Entry(**formats.read_note(read_bytes(path, MANIFEST_FILE), formats.HELD, path))
            child(self.base, entry.stream)
        except (OSError, ValueError, TypeError) as exc:
            raise self._unreadable(path, exc) from exc
        return entry

    @staticmethod
    def _unreadable(path: str, exc: Exception) -> InvalidBackupError:
        if isinstance(exc, (PermissionError, files.UnreadableError)):
            return InvalidBackupError(
                f"{path} records which streams are held, and {files.unreadable(exc)}", error="held_unreadable"
            )
        return InvalidBackupError(
            f"{path} records which streams are held, and cannot be read: {exc}. Repair the file. Or check that every"
            " stream of the backup exists and has its subjects, then remove the file.",
            error="held_unreadable",
        )

    def elsewhere(self, entry: Entry) -> str:
        """Why a record belongs to another account or cluster; empty if it does not. Unknown names count as the same."""
        if entry.account and self._account and entry.account != self._account:
            return (
                f"it is held in the account {entry.account}, but these credentials belong to {self._account}. Use"
                f" credentials of {entry.account}"
            )
        if entry.cluster in ("", self._cluster):
            return ""
        return (
            f"it is held in the cluster {entry.cluster}, but this is {self._cluster or 'another cluster'}. Connect to"
            f" {entry.cluster}"
        )

    def backup(self, entry: Entry) -> tuple[str, Manifest | None, str]:
        """The set with the stream's backup, its manifest, and what is wrong with it (empty if nothing is)."""
        directory = os.path.normpath(os.path.join(self.base, entry.set))
        path = os.path.join(directory, entry.stream)
        try:
            manifest = load_manifest(path)
        except InvalidBackupError as exc:
            return directory, None, exc.message
        if manifest is None:
            return directory, None, f"its backup {path} is missing"
        if manifest.digest != entry.digest:
            return directory, None, f"its backup {path} was replaced after the stream was held"
        return directory, manifest, ""


def needed_sets(base: str) -> set[str]:
    """The sets that held streams still have to be restored from. Raises InvalidBackupError."""
    return {entry.set for entry in Record(base, "", "").read_all()}


def with_phase(entry: Entry, phase: str, **more: t.Any) -> Entry:
    """The record with another phase."""
    return dataclasses.replace(entry, phase=phase, at=now(), **more)
