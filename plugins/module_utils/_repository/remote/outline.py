# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The outline of a set from a place: a temporary directory with its small files, and without the data of its streams.

Code that works on directories can then choose sets and compare manifests. Data comes and goes a stream at a time.
"""

from __future__ import annotations

import contextlib
import os
import secrets
import typing as t
from concurrent.futures import ThreadPoolExecutor

from ..._base.directories import temporary_directory
from ..._base.files import make_directories, make_directory, write_new
from ..._store.place import StoreError
from ..errors import BackupError
from ..local.directory import Staging, interrupted_below, os_errors
from ..local.set_file import SetFile, content_of, set_path
from ..local.stream_directory import directory_of
from ..manifest import FileDigest
from .inherited import CLOSED
from .sets import Source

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
        make_directory(place)
        for file in files[name]:
            try:
                write_new(os.path.join(place, file.name), source.read(file))
            except StoreError as exc:
                if exc.error not in CLOSED:
                    raise

    with os_errors(final), ThreadPoolExecutor(_PARALLEL) as pool:
        make_directories(final)
        list(pool.map(write, files))
        write_new(set_path(final), content_of(about))
    return final
