# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The store directory of a nats-server, on that server's host. Only `delete` removes data."""

from __future__ import annotations

import contextlib
import errno
import gzip
import hashlib
import io
import itertools
import os
import re
import tarfile
import typing as t

from .._base.directories import lacking_room, remove_path
from .._base.files import ANY, copy_file, make_directories, make_directory, open_file
from .._base.locks import locked_directory
from .._base.lookup import exists, files_below, is_dir, names_in
from .._base.times import now
from .._nats.errors import NatsError

#: A server creates this directory in its `store_dir`, and reports the path of it.
_STORE = "jetstream"
_WIPED = f"{_STORE}.wiped-"
_NOT_DATA = ("lost+found", _WIPED)
#: Without max_file_store, a server uses this part of the space that is free at its start.
USABLE = 0.75
# Bytes. Ansible holds several copies of a module's result in memory.
_PART = 32 << 20


class ServerStoreError(NatsError):
    """The directory is not the server's store, or its disk is too full."""

    error = "store_invalid"


def locate(configured: str, reported: str) -> str:
    """The real path of the store. `configured`: by the inventory. `reported`: by the server. One may be empty."""
    for path in filter(None, (configured, reported)):
        if not os.path.isabs(path):
            raise ServerStoreError(f"The store directory {path} is relative. Configure an absolute path.")
    candidates = [os.path.join(configured, _STORE)] if configured else [reported]
    if os.path.basename(os.path.normpath(configured)) == _STORE:
        candidates.append(configured)
    if reported:
        candidates = [one for one in candidates if os.path.realpath(one) == os.path.realpath(reported)]
    if not candidates:
        raise ServerStoreError(
            f"jetstream_store_dir is {configured}, but the server reports its store at {reported}. Correct the "
            "variable."
        )
    for path in filter(is_dir, candidates):
        return os.path.realpath(path)
    raise ServerStoreError(
        f"Store directory {candidates[0]} does not exist. Check ansible_host and jetstream_store_dir."
    )


def contents(store: str) -> dict[str, os.stat_result]:
    """The files of a store by their relative paths, always in the same order."""
    found = {os.path.relpath(path, store): status for path, status in files_below(store).items()}
    return {name: status for name, status in found.items() if not name.startswith(_NOT_DATA)}


def fingerprint(store: str) -> str:
    """A text that changes with every write to the store."""
    listed = [(name, status.st_size, status.st_mtime_ns) for name, status in contents(store).items()]
    return hashlib.sha256(ascii(listed).encode()).hexdigest()[:16]


def size_of(store: str) -> int:
    """The bytes in the files of a store."""
    return sum(status.st_size for status in contents(store).values())


def old_stores(store: str) -> list[str]:
    """The directories that wipes have left."""
    parents = [one for one in (os.path.dirname(store), store) if os.access(one, os.R_OK)]
    return sorted(os.path.join(one, name) for one in parents for name in names_in(one) if name.startswith(_WIPED))


def require_space(store: str, directory: str) -> None:
    """Raise ServerStoreError unless the data of the store fits into `directory` once more."""
    if lacking := lacking_room(directory, int(size_of(store) / USABLE)):
        raise ServerStoreError(
            f"{lacking} The disk must hold a second copy of the store. Free some space.", error="no_space"
        )


@contextlib.contextmanager
def locked(store: str) -> t.Iterator[None]:
    """Exclude other wipes and copies, which would leave a running copy incomplete. A module can outlive its play."""
    with locked_directory(store, 0) as acquired:
        if not acquired:
            raise ServerStoreError(
                f"Another run is copying or wiping {store}. Wait until it ends, then run again.", error="locked"
            )
        yield


def move_aside(store: str) -> str:
    """Move the data into a new directory, and return its path; empty if there is no data.

    The store directory itself stays, with its owner, ACL and security label. It may be a mount point.
    """
    names = _data_in(store)
    if not names:
        return ""
    try:
        return _move(store, names, _unused_path(os.path.dirname(store), "wiped"))
    except OSError as exc:
        if exc.errno not in (errno.EXDEV, errno.EROFS, errno.EACCES):
            raise
    # The parent is another file system, or not ours. A server ignores a directory that is named after no account.
    return _move(store, names, _unused_path(store, "wiped"))


def delete(store: str) -> bool:
    """Delete the data, and return whether there was any. It moves first, so that no server finds half a stream."""
    names, trash = _data_in(store), os.path.join(store, f"{_WIPED}deleting")
    remove_path(trash)
    if names:
        remove_path(_move(store, names, trash))
    return bool(names)


def _data_in(store: str) -> list[str]:
    return [name for name in names_in(store) if not name.startswith(_NOT_DATA)]


def _move(store: str, names: list[str], target: str) -> str:
    make_directory(target, like=os.stat(store))
    try:
        for name in names:
            os.rename(os.path.join(store, name), os.path.join(target, name))
    finally:
        if not names_in(target):
            os.rmdir(target)
    return target


def copy_aside(store: str) -> str:
    """Copy the store into a new directory beside it, and return its path. The server may run meanwhile."""
    parent = os.path.dirname(store)
    partial, target = os.path.join(parent, f"{_STORE}.partial-copy"), _unused_path(parent, "copy")
    remove_path(partial)
    make_directory(partial, like=os.stat(store))
    try:
        for name in contents(store):
            make_directories(os.path.dirname(os.path.join(partial, name)))
            with contextlib.suppress(FileNotFoundError):  # The server has deleted it since.
                copy_file(os.path.join(store, name), os.path.join(partial, name), ANY)
        os.rename(partial, target)
    finally:
        remove_path(partial)
    return target


def _unused_path(directory: str, kind: str) -> str:
    """A timestamped path. It also gets a number if a run in the same second has taken it."""
    path = os.path.join(directory, f"{_STORE}.{kind}-{re.sub('[-:]', '', now(0))}")
    numbered = (f"{path}-{number}" for number in itertools.count(2))
    return next(one for one in itertools.chain([path], numbered) if not exists(one))


def pack(store: str, first: int) -> tuple[bytes, int | None]:
    """A tar.gz of some files from the index `first` on, and the index of the next file; None after the last one."""
    files, packed = list(contents(store).items()), io.BytesIO()
    index = first
    with tarfile.TarFile(fileobj=packed, mode="w") as archive:
        while index < len(files) and packed.tell() < _PART:
            name, status = files[index]
            member = tarfile.TarInfo(name)
            member.size, member.mtime, member.mode = status.st_size, int(status.st_mtime), 0o600
            with open_file(os.path.join(store, name), ANY) as content:
                archive.addfile(member, content)
            index += 1
    return gzip.compress(packed.getvalue(), 1), index if index < len(files) else None
