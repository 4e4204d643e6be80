# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A repository in a directory."""

from __future__ import annotations

import contextlib
import os
import time
import typing as t

from ..._base.directories import directory
from ..._base.files import make_directories
from ..._base.lookup import names_in, status, subdirectories
from ..._base.progress import meter
from ..checks.backup import Backup, inspect
from ..checks.records import NOTES, identity, read_note, write_note
from ..content import Contents, stream_contents
from ..errors import FollowedError, LockedError, PathError
from ..manifest import digest_of
from ..prune import Pin
from ..records import DirectoryRecords
from ..remote.last_copy import LastCopy, list_places, notes_of
from ..repository import Findings, Part, Repository, Stop, never
from ..writer import SetWriter
from .as_of import AsOf, as_of
from .directory import MANIFEST, os_errors
from .lock_file import LockFile
from .prune import DirectoryRetention, pin_of
from .safety import SafetyDirectory, default_root
from .sets import BackupSet, begun_by, choose, is_set_name, listed_sets, sets_of
from .stream_directory import directory_of
from .writer import DirectoryWriter
from .wrong_path import below


class DirectoryRepository(Repository):
    """The directory `path` of an account's sets."""

    def __init__(self, path: str) -> None:
        self.address = self.path = path
        self.records = self.public_records = DirectoryRecords(path)
        self.load_merge_logs()
        self.retention = DirectoryRetention(path)
        self._listed: list[BackupSet] = []

    def set_names(self) -> list[str]:
        return [one.name for one in sets_of(self.path) if one.whole]

    def sets(self) -> list[BackupSet]:
        """A new listing, with the sets that are damaged or unreadable."""
        self._listed = listed_sets(self.path)
        return self._listed

    def skipped(self, used: str, before: str = "") -> list[BackupSet]:
        sets = begun_by(self._listed, before) if before else self._listed
        return [one for one in sets if one.damaged and one.name > used]

    def copies(self, listed: t.Container[str] | None = None) -> list[LastCopy]:
        if listed is not None:
            list_places(self.path, listed)
        return notes_of(self.path)

    def select(self, wanted: str, before: str = "") -> list[Part]:
        moment = self.open_moment(before) if before else None
        chosen, held = (moment.chosen, moment.held) if moment else (self.open_set(wanted), {})
        streams: dict[str, list[str]] = {}
        if chosen:
            there = {os.path.relpath(one, chosen.path) for one in below(chosen.path)}
            there.update(name for name, member in chosen.streams.items() if member.digest)
            streams[chosen.path] = [name for name in there if name not in held]
        for name, path in held.items():
            streams.setdefault(os.path.dirname(path), []).append(name)
        sets = (moment.confirmed(one) if moment else one for one in self._listed if one.path in streams)
        return [(one, sorted(streams[one.path])) for one in sets]

    def contents(self, name: str, streams: t.Iterable[str]) -> Contents:
        return {stream: stream_contents(os.path.join(self.path, name, stream)) for stream in streams}

    def findings(self, name: str) -> Findings:
        paths = subdirectories(os.path.join(self.path, name))
        return {
            (manifest, kind): note
            for manifest, backup in _by_manifest(one for one in paths if NOTES.keys() & names_in(one))
            for kind in NOTES
            if (note := read_note(backup, kind))
        }

    def add_findings(self, name: str, found: Findings) -> None:
        lacking = [
            (backup, kind, {**found[manifest, kind], "identity": identity(backup)})
            for manifest, backup in _by_manifest(subdirectories(os.path.join(self.path, name)))
            for kind in NOTES
            if (manifest, kind) in found and not read_note(backup, kind)
        ]
        for backup, kind, note in lacking:
            if wrong := write_note(backup, kind, note):
                raise PathError(f"Cannot write {backup.path}/{kind}: {wrong}.", error="path_not_writable")

    def pins(self) -> dict[str, Pin]:
        names = (one.removesuffix(".pin") for one in names_in(self.path) if one.endswith(".pin"))
        sets = (BackupSet(name, os.path.join(self.path, name)) for name in names if is_set_name(name))
        return {one.name: pin for one in sets if (pin := pin_of(one))}

    def open_set(self, name: str, streams: t.Container[str] | None = None) -> BackupSet:  # noqa: ARG002
        return choose(self.sets(), self.path, name)

    def open_moment(self, before: str) -> AsOf:
        return as_of(self.sets(), self.path, before)

    def require_data(self, backups: t.Iterable[str]) -> dict[str, int]:  # noqa: ARG002
        return {}

    def data(self, opened: BackupSet, stream: str, stop: Stop = never) -> t.ContextManager[str]:  # noqa: ARG002
        return contextlib.nullcontext(directory_of(opened.path, stream))

    def safety(self, root: str, account: str, stream: str) -> SafetyDirectory:
        return SafetyDirectory(root or default_root(), account, stream)

    def reading(self) -> t.ContextManager[object]:
        return contextlib.nullcontext()  # `open_set` locks the set until the process ends

    def writer(self, *, check: bool, given_up: t.Sequence[str] = (), continuous: bool = False) -> SetWriter:  # noqa: ARG002
        if continuous:
            from .continuous import ContinuousWriter  # noqa: PLC0415  few runs need it

            return ContinuousWriter(self.path)
        return DirectoryWriter(self.path, check=check)

    @contextlib.contextmanager
    def following(self, patience: float, stop: Stop = never) -> t.Iterator[None]:
        (above, name), deadline = os.path.split(self.path), time.monotonic() + patience
        with os_errors(self.path):
            make_directories(above)
        with os_errors(self.path), directory(above) as parent:
            lock = LockFile(
                f"the continuous backup in {self.path}",
                f"{above}/.{name}.natsops-archive",
                parent,
                like=status(self.path),
            )
            while True:
                try:
                    lock.take()
                    break
                except LockedError as exc:
                    if stop() or time.monotonic() >= deadline:
                        raise FollowedError(exc.message) from None
                    with meter.waiting(exc.message):
                        time.sleep(0.2)
            try:
                yield
            finally:
                lock.release()


def _by_manifest(paths: t.Iterable[str]) -> t.Iterator[tuple[str, Backup]]:
    """The backups that have a manifest, each with the SHA-256 of that file."""
    for backup in (inspect(path, "none") for path in paths):
        if backup.manifest:
            with contextlib.suppress(FileNotFoundError):  # a prune has just removed its set
                yield digest_of(os.path.join(backup.path, MANIFEST)).sha256, backup
