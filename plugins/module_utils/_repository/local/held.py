# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Records which streams are held, with one record for each, until they are restored.

They are the records `.natsops-held` of the account's repository. Each is written before its stream is
changed. So if a run is killed, `recovery` still finds the stream and the backup to restore it from.
"""

from __future__ import annotations

import dataclasses
import functools
import json
import os
import typing as t

from ..._base import files
from ..._base.paths import child
from ..._base.shapes import stamped
from ..._base.times import now
from ..._nats.model import Json
from .. import formats
from ..errors import InvalidBackupError
from ..manifest import Manifest, load_manifest
from ..records import DirectoryRecords, Records
from ..repository import Repository, store_errors
from ..selection import selected
from . import safety
from .directory import check_directory_path
from .sets import is_set_name
from .wrong_path import has_sets

FOLDER = ".natsops-held"
#: Phases. LEFT: it could not be held, and was not changed. CHANGED: its subjects were taken away. DELETED: it is
#: deleted, and created again empty. RESTORED: it has its data again, but not yet its subjects.
LEFT, CHANGED, DELETED, RESTORED = "left", "changed", "deleted", "restored"


@dataclasses.dataclass(frozen=True)
class Entry:
    """The record of one held stream. `set`: the set with its backup, relative to the directory of the account's
    backups.

    `config` and `consumers`: the newest known ones. `placement`: where the stream is created again, if its own
    placement fits no server.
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

    def __init__(self, repository: Repository, account: str, cluster: str, streams: tuple[str, ...] = ("*",)) -> None:
        self.repository, self.base = repository, repository.path
        self._account = account
        self._cluster = cluster
        self._streams = streams

    def wanted(self, stream: str) -> bool:
        """Whether the user asked for this stream."""
        return selected(stream, self._streams, ())

    def file(self, stream: str) -> str:
        """The file or object with the record of a stream."""
        return self.repository.records.location(FOLDER, record_name(stream))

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
        check_directory_path(os.path.join(self.base, FOLDER))

    def write(self, entry: Entry) -> None:
        """Write a record durably, and keep retention from deleting its set. Raises BackupError."""
        content = json.dumps(stamped(dataclasses.asdict(entry)), indent=1).encode() + b"\n"
        earlier = self._entries.get(entry.stream)
        with store_errors():
            if earlier is None or earlier.set != entry.set:
                self.repository.retention.hold(entry.set, [entry.stream])
            self.repository.records.write(FOLDER, record_name(entry.stream), content)
            self._entries[entry.stream] = entry
            if earlier and earlier.set != entry.set:
                self.repository.retention.release(earlier.set, [entry.stream])

    def close(self, stream: str) -> None:
        """Remove the record of a stream that is restored. Raises BackupError."""
        with store_errors():
            if entry := self._entries.pop(stream, None):
                self.repository.retention.release(entry.set, [stream])
            self.repository.records.delete(FOLDER, record_name(stream))

    def entries(self) -> dict[str, Entry]:
        """The records by stream. Raises InvalidBackupError if one cannot be read, because its stream may be deleted."""
        return {name: entry for name, entry in dict(self._entries).items() if self.wanted(name)}

    @functools.cached_property
    def _entries(self) -> dict[str, Entry]:
        return {entry.stream: entry for entry in _read_all(self.repository.records)}

    def elsewhere(self, entry: Entry) -> str:
        """Why a record belongs to another account or cluster; empty if it does not. Unknown names count as the same."""
        if entry.account and self._account and entry.account != self._account:
            return (
                f"it is on hold in account {entry.account}, but these credentials belong to {self._account}. Use "
                f"credentials for {entry.account}"
            )
        if entry.cluster in ("", self._cluster):
            return ""
        return (
            f"it is on hold in cluster {entry.cluster}, but this is {self._cluster or 'another cluster'}. Connect "
            f"to {entry.cluster}"
        )

    def backup(self, entry: Entry) -> tuple[str, Manifest | None, str]:
        """The set with the stream's backup, its manifest, and what is wrong with it (empty if nothing is)."""
        directory = os.path.normpath(os.path.join(self.base, entry.set))
        path = os.path.join(directory, entry.stream)
        address = self.repository.address_of(path)
        try:
            manifest = load_manifest(path, address=address)
        except InvalidBackupError as exc:
            return directory, None, exc.message
        if manifest is None:
            return directory, None, f"its backup {address} is missing"
        if manifest.digest != entry.digest:
            return directory, None, f"its backup {address} was replaced after the stream was put on hold"
        return directory, manifest, ""


def needed_sets(base: str) -> set[str]:
    """The sets that held streams still have to be restored from. Raises InvalidBackupError."""
    return {entry.set for entry in _read_all(DirectoryRecords(base))}


def record_name(stream: str) -> str:
    """The name of a stream's record in `FOLDER`."""
    return f"{safety.path_part(stream, 'stream')}.json"


def _read_all(records: Records) -> list[Entry]:
    found, path = [], records.location(FOLDER, "").rstrip("/")
    try:
        for name, content in records.read_all(FOLDER).items():
            path = records.location(FOLDER, name)
            found.append(Entry(**formats.read_note(content, formats.HELD, path)))
            child(FOLDER, found[-1].stream)
    except (OSError, ValueError, TypeError) as exc:
        why = (
            files.unreadable(exc)
            if isinstance(exc, (PermissionError, files.UnreadableError))
            else f"cannot be read: {str(exc).rstrip('.')}. Repair the file, or remove it after confirming that every "
            "stream in the backup exists and has its subjects."
        )
        path = getattr(exc, "filename", None) or path
        raise InvalidBackupError(f"{path}, which records the streams on hold, {why}", error="held_unreadable") from exc
    return found


def with_phase(entry: Entry, phase: str, **more: t.Any) -> Entry:
    """The record with another phase."""
    return dataclasses.replace(entry, phase=phase, at=now(), **more)
