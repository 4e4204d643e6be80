# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Checks the backups in an object store while their data arrives, and records the results there."""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import os
import threading
import time
import typing as t

from ..._base.directories import remove_path
from ..._base.files import BACKUP_FILE, MANIFEST_FILE, Kind
from ..._base.notes import Note
from ..._base.times import now
from ..._nats.model import Json
from ..._snapshot.check.file import check_file
from ..._snapshot.data import Moved, Remote, ignore
from ..._snapshot.errors import FormatError
from ..._snapshot.report import Problem, SnapshotReport
from ..._store.place import LOST, MissingObjectError, StoreError
from ..._store.store import Store
from ..checks.backup import Backup, concluded
from ..checks.files import parse_backup_json
from ..checks.reader import BackupReader
from ..checks.records import DrillRecord, FullCheck, check_of, damaged_file, last_check, why_suspect
from ..errors import InvalidBackupError, NewerBackupError
from ..local.directory import BACKUP_JSON, BASE_JSON, CHECKED, DATA_V1, DATA_V2, DRILLED, MANIFEST
from ..local.set_file import parse
from ..local.sets import BackupSet
from ..local.stream_directory import directory_of
from ..manifest import FileDigest, Manifest
from ..repository import Stop
from . import layout
from .evidence import VERIFIED, Labels, sha256
from .index import Files
from .listing import StoredData
from .marks import using
from .outline import download, scratch_account
from .results import SAVE_EVERY, Results
from .sets import Source

# Each check holds two parts of a download in memory.
_PARALLEL = 2
_MANIFESTS = 16
_DIFFERS = "digest_differs"
# The key is one for the set's data. So an object that it cannot open was exchanged.
_DAMAGE = (*LOST, "wrong_key")
#: Account, recipients, files and level.
_Key = tuple[str, tuple[str, ...], Files, str]


class _Account:
    """What a run reads once about an account."""

    def __init__(self, store: Store, name: str) -> None:
        self.name = name
        holdings, self.labels = StoredData(store, name), Labels(store, name)
        self.sizes = holdings.sizes
        self.results = Results(self.labels, holdings)


class StoreReader(BackupReader):
    """The backups of the opened sets, by their addresses. Only `files` needs disk space.

    Damage is in the results. A wrong key, an archived object and a failing store raise StoreError.
    """

    def __init__(self, store: Store, *, write: bool) -> None:
        super().__init__(write=write)
        self._store = store
        self._accounts: dict[str, _Account] = {}
        self._sets: dict[str, tuple[Source, t.Mapping[str, Files]]] = {}
        # A backup is read once, also if several sets share it.
        self._done: dict[_Key, Backup] = {}
        self._reading: dict[_Key, threading.Lock] = {}
        self._recording, self._saved = threading.Lock(), time.monotonic()
        self._remaining: dict[str, bool] = {}
        self._scratch = ""

    def results(self, account: str) -> Results:
        """The results of checks and drills in an account."""
        return self._account(account).results

    def _account(self, name: str) -> _Account:
        if name not in self._accounts:
            self._accounts[name] = _Account(self._store, name)
        return self._accounts[name]

    def open(self, source: Source, *, data: bool) -> tuple[BackupSet, list[str]]:
        """A set, and the addresses of its backups. `data`: they will be read. Raises StoreError, InvalidBackupError.

        The first call for an account lists its data, so read the objects of all its sets before.
        """
        source.sizes = self._account(source.account).sizes
        name, path = source.about.name, f"{self._store.place}/{source.account}/{source.about.name}"
        if data:
            source.require_data_key()
        try:
            index = source.index()
        except StoreError as exc:
            if data and exc.error in LOST:
                # The index of a point is no object of its own.
                file = FileDigest("", 0, sha256(name)) if source.about.point else source.about.index
                self._record(source, (file,), CHECKED, vars(FullCheck("", now(), False, (_DIFFERS,))), file)
            raise
        self._sets[path] = source, index.streams
        opened = BackupSet(name, path, parse(index.set_file.encode(), f"{path}.json"))
        return opened, [directory_of(path, stream) for stream in sorted(index.streams)]

    def _backup(self, path: str) -> tuple[Source, Files]:
        source, streams = self._sets[os.path.dirname(path)]
        return source, streams[os.path.basename(path)]

    def threads(self, level: str) -> int:
        return _MANIFESTS if level == "none" else _PARALLEL

    def size(self, path: str) -> int:
        return sum(file.size for file in self._backup(path)[1])

    def remains(self, path: str) -> bool:
        own, (source, _files) = os.path.dirname(path), self._backup(path)
        if own not in self._remaining:
            self._remaining[own] = set_exists(self._store, source.account, source.about.name)
        return self._remaining[own]

    def check(self, path: str, level: str = "none", stop: Stop | None = None, moved: Moved = ignore) -> Backup:
        source, files = self._backup(path)
        key = (source.account, source.about.recipients, files, level)
        with self._reading.setdefault(key, threading.Lock()):
            if key not in self._done:
                backup = self._done[key] = _inspect(_Objects(source, files), path, level, stop, moved)
                # A backup to a store reads no old data, so it also depends on quick checks to learn of damage.
                if level == "full" or (level == "quick" and not backup.valid):
                    self._record_backup(backup, CHECKED, vars(check_of(backup)), damage=not backup.valid)
        notes = self.results(source.account).notes(source, files)
        return dataclasses.replace(self._done[key], path=path, notes=notes)

    @contextlib.contextmanager
    def downloading(self, parent: str) -> t.Iterator[None]:
        with contextlib.ExitStack() as stack:
            for account in self._accounts if self._write else ():
                stack.enter_context(using(self._store, account, required=False))
            self._scratch = stack.enter_context(scratch_account(parent, "drill"))
            yield

    @contextlib.contextmanager
    def files(self, path: str, stop: Stop) -> t.Iterator[str | None]:
        (source, files), directory = self._backup(path), directory_of(self._scratch, os.path.basename(path))
        try:
            download(source, directory, files, stop)
        except StoreError as exc:
            if exc.error not in _DAMAGE or self.check(path, "quick", stop).valid or not self.remains(path):
                raise
            yield None
        else:
            yield directory
        finally:
            remove_path(directory)

    def record_drill(self, backup: Backup, drilled: DrillRecord) -> None:
        self._record_backup(backup, DRILLED, vars(drilled), damage=bool(drilled.damage))

    def _record_backup(self, backup: Backup, kind: str, note: Json, *, damage: bool) -> None:
        if any(one.id == NewerBackupError.error for one in backup.problems):
            return
        source, files = self._backup(backup.path)
        # The backup that wrote a suspect manifest has already protected the one before it.
        damage = damage or bool(why_suspect(backup) and not (backup.manifest and backup.manifest.suspect))
        self._record(source, files, kind, note, damaged_file(backup, files) if damage else None)

    def _record(self, source: Source, files: Files, kind: str, note: Json, damaged: FileDigest | None) -> None:
        if not self._write:
            return
        results = self.results(source.account)
        with self._recording:
            results.add(source, files, kind, note, damaged)
            if time.monotonic() - self._saved > SAVE_EVERY:
                self._saved = time.monotonic()
                with contextlib.suppress(StoreError):  # `flush` tries again
                    results.save()

    def flush(self) -> None:
        for account in self._accounts.values() if self._write else ():
            try:
                with self._recording:
                    account.results.save()
                for path, (source, _streams) in self._sets.items():
                    if source.account == account.name and self._is_verified(path):
                        account.labels.write(f"{source.about.name}.{VERIFIED}")
            except StoreError as exc:
                text = f"{self._store.place}/{account.name}: cannot save the results, so later runs cannot use them."
                cause = "drill" if self._scratch else "check"
                self.warnings.append(Note("check_not_saved", f"{text} {exc.message}", cause=cause))

    def _is_verified(self, path: str) -> bool:
        """Whether every backup of a set has passed a full check, and one of them in this run."""
        source, streams = self._sets[path]
        levels = {
            directory_of(path, name): "full"
            if (source.account, source.about.recipients, files, "full") in self._done
            else "none"
            for name, files in streams.items()
        }
        checks = (last_check(self.check(*one)) for one in levels.items())
        return "full" in levels.values() and all(one and one.valid for one in checks)


def set_exists(store: Store, account: str, name: str) -> bool:
    """Whether a set is still there, even if it is damaged."""
    try:
        layout.read_set(store, account, name)
    except MissingObjectError:
        return False
    except StoreError as exc:
        if exc.error not in LOST:
            raise
    return True


def _inspect(objects: _Objects, path: str, level: str, stop: Stop | None, moved: Moved) -> Backup:
    try:
        manifest = Manifest.load(objects.read(MANIFEST, MANIFEST_FILE), f"{path}/{MANIFEST}")
    except (FormatError, InvalidBackupError) as exc:
        word = "manifest_invalid" if exc.error == _DIFFERS else exc.error
        return Backup(path, level, os.path.basename(path), problems=(Problem(word, MANIFEST, exc.message),))
    # A fetch takes the files of the index, and the manifest says what they must be.
    objects.files = {file.name: file for file in manifest.files if objects.files.get(file.name) == file}
    names = [file.name for file in manifest.files]
    data = DATA_V2 if DATA_V2 in names else DATA_V1
    size = objects.remote(data).size
    described = BASE_JSON if BASE_JSON in names else BACKUP_JSON
    content: Json = {"config": manifest.config, "state": manifest.state} if level == "none" else {}
    problems: list[Problem] = []
    report: SnapshotReport | None = None
    for file in dict.fromkeys([described, data, *names]):
        try:
            if level == "none":
                objects.require(file)
            elif file == described:
                content, problems = parse_backup_json(objects.read(file, BACKUP_FILE))
            elif file == data:
                known = (content.get("state") or {}).get("bytes")
                report = check_file(objects.remote(file), level, stop, int(known or 0), moved)
                problems += report.problems
            else:
                for chunk in objects.chunks(file):
                    moved(len(chunk))
        except FormatError as exc:
            if exc.error != _DIFFERS:
                raise
            problems.append(Problem(_DIFFERS, file, exc.message))
    found = Backup(path, level, manifest=manifest, size=size, report=report, problems=tuple(problems))
    return concluded(found, content, objects.remote, stop)


class _Objects:
    """The files of one backup, by name. Reading raises FormatError for damage, and StoreError if the store fails."""

    def __init__(self, source: Source, files: Files) -> None:
        self._source = source
        self.files = {file.name: file for file in files}

    @contextlib.contextmanager
    def _file(self, name: str) -> t.Iterator[FileDigest]:
        if name not in self.files:
            raise FormatError(_DIFFERS, "the file is listed in the manifest, but missing from the backup set")
        try:
            yield self.files[name]
        except StoreError as exc:
            if exc.error not in _DAMAGE:
                raise
            raise FormatError(_DIFFERS, exc.message.rstrip(".")) from None

    def require(self, name: str) -> None:
        """Look a file up in the listing."""
        with self._file(name) as file:
            self._source.require_listed(file)

    def chunks(self, name: str) -> t.Iterator[bytes]:
        """The content of a file."""
        with self._file(name) as file:
            yield from self._source.chunks(file)

    def remote(self, name: str) -> Remote:
        """A file for the checks of archives."""
        return Remote(self.files[name].size if name in self.files else 0, functools.partial(self.chunks, name))

    def read(self, name: str, kind: Kind) -> bytes:
        """The content of a small file."""
        if self.remote(name).size > (kind.most or 0):
            raise FormatError(_DIFFERS, f"the file exceeds the limit of {kind.most} bytes for a {kind.name}")
        return b"".join(self.chunks(name))
