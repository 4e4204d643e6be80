# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Safety backups in an object store, so that a job on a new disk can finish what a killed one began.

Those of a stream are sets of their own below `<account>/safety/<hash>`, where retention does not look. Their notes have
no stream or consumer names and are not encrypted, so a retired key never blocks a later restore.
"""

from __future__ import annotations

import contextlib
import datetime
import hashlib
import json
import os
import re
import typing as t

from ..._base import notes
from ..._base.directories import remove_path
from ..._base.files import SIDE_FILE, make_directories, read_optional, replace_file
from ..._base.lookup import entries, names_in, subdirectories
from ..._base.times import now
from ..._nats.model import Json
from ..._store.place import StoreError
from ..._store.store import Store
from ..._store.versions import Past
from ..content import Content, stream_contents
from ..errors import BackupError, LockedError
from ..local.directory import MERGES, os_errors
from ..local.safety import (
    DELETING,
    PREFIX,
    SafetyDirectory,
    check_room,
    default_root,
    path_part,
)
from ..local.set_file import SetFile, content_of
from ..local.sets import BackupSet, is_set_name, set_name
from ..manifest import FileDigest
from ..repository import never, store_errors
from . import layout
from .listing import StoredData
from .outline import download, small_files, write_small_files
from .records import PublicRecords
from .sending import CopyOptions, described, publish, send
from .sets import Source

_FOLDER, _NOTES, _PROBE = "safety", "notes", "writable"
# The name of a note is its path in the directory, with `_` for the slash.
_NOTE = re.compile(rf"{PREFIX}\d{{8}}T\d{{6}}Z_{re.escape(MERGES)}|[A-Za-z0-9-]+\.json")


def safety_prefixes(store: Store, account: str, folders: str = "sets") -> set[str]:
    """The prefix of each stream with objects in `folders`, a regular expression. It stands for an account."""
    pattern = re.compile(rf"({re.escape(account)}/{_FOLDER}/[0-9a-f]{{32}})/({folders})/")
    return {found[1] for one in store.list(f"{account}/{_FOLDER}") if (found := pattern.match(one.key))}


class SafetyArea(t.NamedTuple):
    """What the streams of a repository share. `path`: its temporary directory. `recipients`: of message data."""

    store: Store
    account: str
    path: str
    recipients: t.Callable[[], t.Sequence[str]]
    keys: t.Callable[[], list[t.Any]]


class StoredSafety(SafetyDirectory):
    """The safety backups of a stream in the store, and those below `root` or the default directory.

    New ones go to the store, unless `root` is set or the store is read-only.
    """

    def __init__(self, area: SafetyArea, root: str, account: str, stream: str) -> None:
        super().__init__(os.path.join(area.path, _FOLDER), account, stream)
        self._area, self._store, self._stream, self._staging = area, area.store, stream, self.directory
        self._local = SafetyDirectory(root or default_root(), account, stream)
        self.on_host = self._local.directory
        names = json.dumps([path_part(account, "account"), path_part(stream, "stream")])
        self.prefix = f"{area.account}/{_FOLDER}/{hashlib.sha256(names.encode()).hexdigest()[:32]}"
        self._notes = PublicRecords(area.store, self.prefix)
        self._names: set[str] = set()
        #: What this run has saved.
        self._saved: dict[str, layout.StoredSet] = {}
        self._in_past = isinstance(area.store, Past)
        if root:
            self._use_local()

    def _use_local(self) -> None:
        self.root, self.directory = self._local.root, self._local.directory

    def _is_staged(self, path: str) -> bool:
        return f"{path}/".startswith(f"{self._staging}/")

    def _path(self, name: str) -> str:
        return os.path.join(self._staging, PREFIX + name)

    def load(self) -> None:
        with store_errors(), os_errors(self._staging):
            self._names.update(layout.set_names(self._store, self.prefix))
            # A merge that was unfinished in the past may have ended since.
            stored = {} if self._in_past else self._notes.read_all(_NOTES)
            for name in filter(_NOTE.fullmatch, stored):
                path = os.path.join(self._staging, *name.split("_"))
                make_directories(os.path.dirname(path))
                replace_file(path, read_optional(self._refused(name), SIDE_FILE) or stored[name])
            # An unfinished merge counts also if the store has lost its safety backup.
            self._names.update(filter(is_set_name, (_name_of(name).removesuffix(".json") for name in stored)))
            for note in self.notes(DELETING):
                with contextlib.suppress(StoreError):  # only results need the manifest, until a rollback
                    if self._is_staged(note.path):
                        source, files = self._open(note.path)
                        write_small_files(source, {note.path: small_files(files)})

    def paths(self) -> list[str]:
        return sorted((*self._local.paths(), *map(self._path, self._names)), key=os.path.basename)

    def address(self, path: str) -> str:
        if not self._is_staged(path):
            return path
        if path.endswith(".json"):
            return self._notes.location(_NOTES, self._note_name(path))
        return f"{self._store.place}/{self._area.account}/{os.path.relpath(path, self._area.path)}"

    def check(self, backup: str, need: int) -> None:
        if self._in_past:
            self._fall_back("A repository opened with as_of is read-only.")
        if self._is_staged(self.directory):
            check_room(self, need)
        else:
            super().check(backup, need)

    def prepare(self) -> None:
        if self._is_staged(self.directory) and not self._saved:
            if refusal := self._put(_PROBE, b"\n"):
                self._fall_back(refusal)
            else:
                self.load()
        super().prepare()

    def _put(self, name: str, content: bytes) -> str:
        """Store a note. Returns why the store is read-only, if it is. An outage raises BackupError."""
        with store_errors():
            try:
                self._notes.write(_NOTES, name, content)
                if name == _PROBE:
                    self._notes.read(_NOTES, name)  # a policy can allow writes, but no reads
            except StoreError as exc:
                if exc.error not in ("store_denied", "store_full") and self._store.place.scheme != "file":
                    raise
                return exc.message
        return ""

    def _fall_back(self, why: str) -> None:
        if self._is_staged(self.directory):
            self._use_local()
            self._warn(
                "safety_backup",
                f"its safety backup is in {self.directory} on this host, not in the repository: {why} If this disk is"
                " not persistent, set safety_path.",
            )

    def _warn(self, cause: str, text: str) -> None:
        text = f"stream {self._stream}: {text}"
        self.warnings.append(notes.Note("repository_not_written", text, cause=cause, stream=self._stream))

    def new(self) -> str:
        taken = {*map(_name_of, (*self.paths(), *names_in(self.directory)))}
        return os.path.join(self.directory, PREFIX + set_name(datetime.datetime.now(datetime.timezone.utc), taken))

    def save(self, path: str) -> None:
        """The set's object comes last, so a killed run leaves the previous state of the backup, or none."""
        if not self._is_staged(path):
            return
        name, store, contents = _name_of(path), self._store, stream_contents(path)
        file = SetFile(self._area.account, now(), complete=True, streams={})
        with store_errors():
            options = CopyOptions(self._area.recipients(), parallel=len(contents) + 1)
            about, readers = described(BackupSet(name, path, file), content_of(file), {"backup": contents}, options)
            sent = self._saved[name].files if name in self._saved else set()
            missing = [Content(one, readers[one.sha256]) for one in about.objects if one.sha256 not in sent]
            send(store, self.prefix, missing, about, options.parallel, shown=False)
            about = StoredData(store, self.prefix).seen(about)
            if not publish(store, self.prefix, about, replace=name in self._saved):
                raise LockedError(f"Another run wrote safety backup {self.address(path)} at the same time.")
        self._saved[name] = about
        self._names.add(name)

    def _open(self, path: str) -> tuple[Source, t.Sequence[FileDigest]]:
        about = layout.read_set(self._store, self.prefix, _name_of(path))
        source = Source(self._store, self.prefix, about, self._area.keys() if about.recipients else [])
        return source, source.index().streams.get("backup", ())

    def fetch(self, path: str) -> None:
        # What this run has saved is still here, so it can roll back during an outage of the store.
        if self._is_staged(path) and _name_of(path) not in self._saved:
            with store_errors(f"Cannot read safety backup {self.address(path)}. "):
                source, files = self._open(path)
                download(source, path, files, never)

    def release(self) -> None:
        self._saved.clear()
        for backup in subdirectories(self._staging):
            for file in entries(backup):
                if not file.name.endswith(".json"):
                    remove_path(file.path)

    def note(self, path: str, phase: str, created: str, cluster: str, lost: Json) -> None:
        if self._is_staged(path):
            lost = {name: value for name, value in lost.items() if name != "consumers"}
        super().note(path, phase, created, cluster, lost)

    def write(self, name: str, content: bytes) -> None:
        path = os.path.join(self.directory, name)
        note = self._note_name(path)
        if self._is_staged(path) and (refusal := self._put(note, content)):
            if self._saved:
                raise BackupError(refusal, error="store_failed")
            # A read-only job has ended what another one began. At least this host must not do that twice.
            self._local.prepare()
            super().write(self._refused(note), content)
            self._warn(
                "safety_note",
                f"the repository still records an unfinished restore, which another host would resume: {refusal} "
                f"Delete {self.address(path)}.",
            )
        super().write(path, content)

    def _note_name(self, path: str) -> str:
        return os.path.relpath(path, self._staging).replace("/", "_")

    def _refused(self, note: str) -> str:
        return os.path.join(self.on_host, f"not-stored-{note}")


def _name_of(path: str) -> str:
    return os.path.basename(path).removeprefix(PREFIX)
