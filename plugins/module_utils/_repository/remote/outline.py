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
from concurrent.futures import ThreadPoolExecutor

from ..._base.directories import lacking_room, remove_path, temporary_directory
from ..._base.files import make_directories, replace_file, write_chunks, write_new
from ..._store.place import StoreError
from ..._store.store import Store
from ..errors import BackupError, PathError
from ..local.directory import MANIFEST, Staging, interrupted_below, os_errors
from ..local.set_file import SetFile, content_of, parse, set_path
from ..local.sets import BackupSet
from ..local.stream_directory import directory_of
from ..manifest import FileDigest
from . import layout
from .inherited import CLOSED
from .sets import Source

# A file system gets slow and a restore needs some room, so the last part of a disk stays free.
SPARE = 0.02
_NAME = "natsops-place-"
# Requests at once. Each waits for the network most of the time.
_PARALLEL = 16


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
                    with Staging(os.path.join(parent, name)):
                        pass
        yield staging.make(account)


def write_outline(source: Source, path: str, about: SetFile, files: t.Mapping[str, t.Sequence[FileDigest]]) -> str:
    """Write a set with these `files` of its streams into the account's directory `path`. Returns its directory.

    A file that the place has lost is left out: that concerns only its stream. Raises StoreError, PathError.
    """
    final = os.path.join(path, source.about.name)

    def write(name: str) -> None:
        place = directory_of(final, name)
        make_directories(place)
        here = os.listdir(place)
        for file in (one for one in files[name] if one.name not in here):
            try:
                write_new(os.path.join(place, file.name), source.read(file))
            except StoreError as exc:
                if exc.error not in CLOSED:
                    raise

    with os_errors(final), ThreadPoolExecutor(_PARALLEL) as pool:
        make_directories(final)
        list(pool.map(write, files))
        replace_file(set_path(final), content_of(about))
    return final


class Outlines:
    """The opened sets of an account, in its temporary directory `path`."""

    def __init__(self, store: Store, path: str) -> None:
        self.store, self.path, self.account = store, path, os.path.basename(path)
        self._opened: dict[str, tuple[Source, layout.Index]] = {}

    def open(self, source: Source, streams: t.Container[str] | None = None) -> BackupSet:
        """Write the file of a set, and the manifests of all or these `streams`. Raises StoreError, BackupError."""
        name, index = source.about.name, source.index()
        about = parse(index.set_file.encode(), f"{self.store.place}/{self.account}/{name}.json")
        manifests = {
            stream: [one for one in files if one.name == MANIFEST]
            for stream, files in index.streams.items()
            if streams is None or stream in streams
        }
        self._opened[name] = source, index
        return BackupSet(name, write_outline(source, self.path, about, manifests), about)

    def index(self, name: str) -> layout.Index:
        """The index of an opened set."""
        return self._opened[name][1]

    @contextlib.contextmanager
    def data(self, opened: BackupSet, stream: str, stop: t.Callable[[], bool]) -> t.Iterator[str]:
        """See `Repository.data`. Nothing is synced: after a crash, the next run downloads again."""
        source, index = self._opened[opened.name]
        directory = directory_of(opened.path, stream)
        with os_errors(directory):
            make_directories(directory)
            here = os.listdir(directory)
        files = {os.path.join(directory, one.name): one for one in index.streams[stream] if one.name not in here}
        if lacking := lacking_room(self.path, sum(one.size for one in files.values()), spare=SPARE):
            raise PathError(f"{lacking} Set temp_path to a directory with more room.", error="no_space")
        try:
            for path, file in files.items():
                chunks = source.chunks(file, hashed=file.name == MANIFEST)
                with os_errors(directory):
                    write_chunks(path, itertools.takewhile(lambda _chunk: not stop(), chunks), sync=False)
            yield directory
        finally:
            for path in files:
                remove_path(path)
