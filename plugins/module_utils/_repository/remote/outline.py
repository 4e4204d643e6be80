# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The outline of a set from a place: a temporary directory with its small files, and without the data of its streams.

Code that works on directories can then choose sets and compare manifests. Data comes and goes a stream at a time.
"""

from __future__ import annotations

import contextlib
import itertools
import os
import secrets
import typing as t

from ..._base.directories import lacking_room, remove_path, temporary_directory
from ..._base.files import make_directories, replace_file, write_chunks, write_new
from ..._base.text import size
from ..._store.place import StoreError, ignoring
from ..._store.store import Store
from ..errors import BackupError, PathError
from ..local.directory import MANIFEST, Staging, clear_interrupted, interrupted_below, os_errors
from ..local.set_file import SetFile, content_of, set_path
from ..local.sets import BackupSet
from ..local.stream_directory import directory_of
from ..manifest import FileDigest
from ..repository import SPARE, store_errors
from . import layout
from .index import Files, Index
from .inherited import CLOSED
from .parallel import read_each
from .sets import Source

_NAME = "natsops-place-"
#: After an error in the backup of a stream: returns the files that are enough for this run, or raises StoreError.
Despite = t.Callable[[StoreError, Source, str], Files]


@contextlib.contextmanager
def scratch_account(parent: str, account: str) -> t.Iterator[str]:
    """A temporary directory for the sets of an account, below `parent` or else the system's. Raises PathError.

    It has data that is not encrypted. So each run also removes what killed ones have left.
    """
    parent = parent or temporary_directory()
    with Staging(os.path.join(parent, f"{_NAME}{secrets.token_hex(6)}"), private=True) as staging:
        for name in interrupted_below(parent):
            # A run that is at work holds its lock, and that of another user is not ours to remove.
            with contextlib.suppress(BackupError):
                if name.startswith(_NAME):
                    clear_interrupted(os.path.join(parent, name))
        yield staging.make(account)


def write_small_files(source: Source, files: t.Mapping[str, t.Sequence[FileDigest]]) -> None:
    """Write the `files` that each directory lacks. Raises StoreError, PathError.

    A file that the store has lost is left out: that concerns only its stream.
    """

    def write(directory: str) -> None:
        with os_errors(directory):
            for path, file in _lacking(directory, files[directory]).items():
                with ignoring(*CLOSED):
                    write_new(path, source.read(file))

    read_each(write, files)


def download(source: Source, directory: str, files: t.Iterable[FileDigest], stop: t.Callable[[], bool]) -> list[str]:
    """Write all the `files` that a directory lacks, or none; returns their paths. Raises StoreError, PathError.

    Nothing is synced: after a crash, the next run downloads again. The caller compares them with the manifest.
    """
    with os_errors(directory), contextlib.ExitStack() as undo:
        wanted = _lacking(directory, files)
        if lacking_room(directory, need := sum(one.size for one in wanted.values()), spare=SPARE):
            raise PathError(
                f"Not enough free space in the temporary directory to download {size(need)} from "
                f"{source.store.place}. Set temp_path to a directory with more free space.",
                error="no_space",
            )
        for path, file in wanted.items():
            undo.callback(remove_path, path)
            chunks = source.chunks(file, hashed=file.name == MANIFEST)
            write_chunks(path, itertools.takewhile(lambda _chunk: not stop(), chunks), sync=False)
            if stop():
                return []
        undo.pop_all()
    return list(wanted)


@contextlib.contextmanager
def scratch_files(source: Source, stream: str, names: t.Container[str]) -> t.Iterator[str]:
    """Yield a temporary directory with those files of a stream's backup."""
    wanted = [one for one in source.index().streams[stream] if one.name in names]
    source.want(wanted)
    with scratch_account(source.store.temp_path, source.account) as directory:
        download(source, directory, wanted, lambda: False)
        yield directory


def _lacking(directory: str, files: t.Iterable[FileDigest]) -> dict[str, FileDigest]:
    make_directories(directory)
    here = set(os.listdir(directory))
    return {os.path.join(directory, one.name): one for one in files if one.name not in here}


def small_files(files: t.Iterable[FileDigest]) -> list[FileDigest]:
    """The files of a backup that describe it."""
    return list(filter(layout.is_document, files))


class Outlines:
    """The opened sets of an account, in its temporary directory `path`."""

    def __init__(self, store: Store, path: str, despite: Despite) -> None:
        self._despite = despite
        self.store, self.path, self.account = store, path, os.path.basename(path)
        self._opened: dict[str, tuple[Source, Index]] = {}
        #: What `require_data` has returned.
        self._required: dict[str, int] = {}

    def open(self, source: Source, streams: t.Container[str] | None = None) -> BackupSet:
        """Write the file of a set, and the manifests of all or these `streams`. Raises StoreError, BackupError."""
        name, index = source.about.name, source.index()
        about: SetFile = t.cast("SetFile", source.backup_set.about)
        opened = BackupSet(name, os.path.join(self.path, name), about)
        self._opened[name] = source, index
        with os_errors(opened.path):
            make_directories(opened.path)
            replace_file(set_path(opened.path), content_of(about))
        self.add_manifests(opened, index.streams if streams is None else streams)
        return opened

    def add_manifests(self, opened: BackupSet, streams: t.Container[str]) -> None:
        """Write the manifests of further streams."""
        source, index = self._opened[opened.name]
        manifests = {
            directory_of(opened.path, stream): [one for one in files if one.name == MANIFEST]
            for stream, files in index.streams.items()
            if stream in streams
        }
        write_small_files(source, manifests)

    def require_data(self, backups: t.Iterable[str]) -> dict[str, int]:
        """See `Repository.require_data`."""
        wanted = set(backups)
        new = wanted - self._required.keys()
        sizes = layout.stored_data(self.store, self.account) if new else {}
        for name in sorted({os.path.basename(os.path.dirname(path)) for path in new} & self._opened.keys()):
            source, index = self._opened[name]
            source.sizes = sizes
            every = {directory_of(os.path.join(self.path, name), one): own for one, own in index.streams.items()}
            files = {path: own for path, own in every.items() if path in new}
            source.want(file for own in files.values() for file in own)
            for path in files:
                stream = os.path.basename(path)
                with store_errors(f"No stream was changed, because the selected stream {stream} cannot be restored. "):
                    try:
                        source.require(every[path])
                    except StoreError as exc:
                        files[path] = self._despite(exc, source, stream)
            write_small_files(source, {path: small_files(own) for path, own in files.items()})
            for path, own in files.items():
                self._required[path] = sum(one.size for one in _lacking(path, own).values())
        return {path: size for path, size in self._required.items() if path in wanted}

    def clear(self) -> None:
        """Forget all sets."""
        self._opened.clear()
        for name in os.listdir(self.path):
            remove_path(os.path.join(self.path, name))

    @contextlib.contextmanager
    def data(self, opened: BackupSet, stream: str, stop: t.Callable[[], bool]) -> t.Iterator[str]:
        """See `Repository.data`."""
        source, index = self._opened[opened.name]
        directory = directory_of(opened.path, stream)
        source.want(index.streams[stream])
        try:
            files = download(source, directory, index.streams[stream], stop)
        except StoreError as exc:
            files = download(source, directory, self._despite(exc, source, stream), stop)
        try:
            yield directory
        finally:
            for path in files:
                remove_path(path)
