# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Checks and describes the backups at a place. Nothing is written, neither here nor there."""

from __future__ import annotations

import dataclasses
import functools
import typing as t
from concurrent.futures import ThreadPoolExecutor

from ..._base.files import BACKUP_FILE, MANIFEST_FILE, Kind
from ..._base.notes import Note
from ..._base.paths import account_of
from ..._base.progress import meter
from ..._base.times import with_both_names
from ..._nats.model import Json
from ..._snapshot.check.file import check_file
from ..._snapshot.data import Remote
from ..._snapshot.errors import FormatError
from ..._snapshot.report import Problem, SnapshotReport
from ..._store.place import StoreError
from ..._store.store import Store
from ..checks.backup import Backup, concluded
from ..checks.files import parse_backup_json
from ..checks.summary import describe
from ..errors import InvalidBackupError
from ..local.directory import BACKUP_JSON, BASE_JSON, DATA_V1, DATA_V2, MANIFEST
from ..local.set_file import parse
from ..local.vanished import vanished_json
from ..manifest import FileDigest, Manifest
from . import layout
from .contents import Contents
from .layout import SetHead
from .sets import Source

# Each check holds two parts of a download in memory.
_PARALLEL = 2
_DIFFERS = "digest_differs"
_LOST = ("backup_invalid", "store_object_missing")
# The key has opened the set's index. So an object that it cannot open was exchanged.
_DAMAGE = (*_LOST, "wrong_key")
Files = tuple[FileDigest, ...]


# ------------------------------------------------------------
# Checks the backups at a place while their data arrives. Nothing is written, neither here nor there.


def check_sets(
    store: Store, account: str, names: t.Sequence[str], identities: list[t.Any], level: str, stop: t.Callable[[], bool]
) -> tuple[list[Contents], list[Note]]:
    """Check sets at the level `quick` or `full`. Raises StoreError if the store fails, or the key is wrong.

    Returns their backups, and a sentence for each set that is too damaged to be opened.
    """
    checker, sizes = _Checker(level, stop), layout.stored_data(store, account)
    found: dict[str, Contents] = {}
    lost: dict[str, Note] = {}
    for name in names:
        try:
            about = layout.read_set(store, account, name)
            found[name] = checker.contents(Source(store, account, about, identities, sizes))
        except StoreError as exc:
            if exc.error not in _LOST:
                raise
            lost[name] = Note(
                "repository_damaged",
                f"The set {name} of {account} cannot be restored. {exc.message}",
                cause="set_unusable",
            )
    # What a prune has removed meanwhile is not damaged.
    there = [name for name in layout.set_names(store, account) if name in names]
    return [found[name] for name in there if name in found], [lost[name] for name in there if name in lost]


class _Checker:
    """Reads a backup only once, also if several sets share it."""

    def __init__(self, level: str, stop: t.Callable[[], bool]) -> None:
        self._level = level
        self._stop = stop
        self._done: dict[tuple[tuple[str, ...], Files], Backup] = {}

    def contents(self, source: Source) -> Contents:
        """The backups in a set, each with its problems. Raises StoreError, also if the set's index is damaged."""
        index, recipients = source.index(), source.about.recipients
        path = f"{source.store.place}/{source.account}/{source.about.name}"
        streams = sorted(index.streams.items())
        new = [(name, files) for name, files in streams if (recipients, files) not in self._done]
        meter.plan([sum(file.size for file in files) for _name, files in new])

        def check(item: tuple[str, Files]) -> None:
            name, files = item
            with meter.stream(name, sum(file.size for file in files)):
                self._done[recipients, files] = self._inspect(_Objects(source, files), f"{path}/{name}", name)

        with ThreadPoolExecutor(_PARALLEL) as pool:
            list(pool.map(check, new))
        backups = (dataclasses.replace(self._done[recipients, files], path=f"{path}/{name}") for name, files in streams)
        return Contents(parse(index.set_file.encode(), f"{path}.json"), tuple(backups))

    def _inspect(self, objects: _Objects, path: str, name: str) -> Backup:
        try:
            manifest = Manifest.load(objects.read(MANIFEST, MANIFEST_FILE), f"{path}/{MANIFEST}")
        except (FormatError, InvalidBackupError) as exc:
            word = "manifest_invalid" if exc.error == _DIFFERS else exc.error
            return Backup(path, self._level, name, problems=(Problem(word, MANIFEST, exc.message),))
        # A fetch takes the files of the index, and the manifest says what they must be.
        objects.files = {file.name: file for file in manifest.files if objects.files.get(file.name) == file}
        names = [file.name for file in manifest.files]
        data = DATA_V2 if DATA_V2 in names else DATA_V1
        described = BASE_JSON if BASE_JSON in names else BACKUP_JSON
        content: Json = {}
        problems: list[Problem] = []
        report: SnapshotReport | None = None
        for file in dict.fromkeys([described, data, *names]):
            try:
                if file == described:
                    content, problems = parse_backup_json(objects.read(file, BACKUP_FILE))
                elif file == data:
                    known, moved = (content.get("state") or {}).get("bytes"), functools.partial(meter.moved, name)
                    report = check_file(objects.remote(file), self._level, self._stop, int(known or 0), moved)
                    problems += report.problems
                else:
                    for chunk in objects.chunks(file):
                        meter.moved(name, len(chunk))
            except FormatError as exc:
                if exc.error != _DIFFERS:
                    raise
                problems.append(Problem(_DIFFERS, file, exc.message))
        size = objects.remote(data).size
        found = Backup(path, self._level, manifest=manifest, size=size, report=report, problems=tuple(problems))
        return concluded(found, content, objects.remote, self._stop)


class _Objects:
    """The files of one backup, by name. Reading raises FormatError for damage, and StoreError if the store fails."""

    def __init__(self, source: Source, files: Files) -> None:
        self._source = source
        self.files = {file.name: file for file in files}

    def chunks(self, name: str) -> t.Iterator[bytes]:
        """The content of a file."""
        if name not in self.files:
            raise FormatError(_DIFFERS, "the set does not have the file that the manifest lists")
        try:
            yield from self._source.chunks(self.files[name])
        except StoreError as exc:
            if exc.error not in _DAMAGE:
                raise
            raise FormatError(_DIFFERS, exc.message.rstrip(".")) from None

    def remote(self, name: str) -> Remote:
        """A file for the checks of archives."""
        return Remote(self.files[name].size if name in self.files else 0, functools.partial(self.chunks, name))

    def read(self, name: str, kind: Kind) -> bytes:
        """The content of a small file."""
        if self.remote(name).size > (kind.most or 0):
            raise FormatError(_DIFFERS, f"a {kind.name} has at most {kind.most} bytes, and this one has more")
        return b"".join(self.chunks(name))


# ------------------------------------------------------------
# Describes the sets of an account at a place for the report page, as `checks/overview.py` does for a directory.


def account_overview(address: str, heads: t.Sequence[SetHead], opened: Contents | None) -> Json:
    """An account. `opened`: its newest set; `None` if there is no key for it."""
    newest = heads[-1].name
    sets = [
        {
            "set": one.name,
            "whole": True,
            "complete": one.complete,
            "newest": one.name == newest,
            **with_both_names({"finished_at": one.finished_at}),
            "checked": one.checked or one.finished_at,
            "trouble": "",
            "size": one.size,
            "oldest": "",
        }
        for one in heads
    ]
    cells = {one.stream: {"status": "new", **describe(one)} for one in opened.backups} if opened else {}
    for name, member in opened.about.streams.items() if opened else ():
        cell = cells.setdefault(name, {})
        cell["status"] = "new" if member.status == "current" else member.status
        cell["current_at"] = member.current_at or cell.get("backed_up", "")
        if member.reason:
            cell["reason"] = member.reason
    directory = address.rpartition("/")[2]
    return {
        "account": account_of(directory),
        "named": (opened.about.account_name or opened.about.account) if opened else "",
        "directory": address,
        "newest": newest,
        "encrypted": opened is None,
        "stream_names": list(heads[-1].names),
        "sets": sets,
        "vanished": vanished_json(opened.about.vanished if opened else {}),
        "streams": [{"stream": name, "newest": cell, "cells": {newest: cell}} for name, cell in sorted(cells.items())],
    }
