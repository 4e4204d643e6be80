# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Creates, syncs, moves and removes directories."""

from __future__ import annotations

import contextlib
import ctypes
import errno
import os
import secrets
import shutil
import stat
import tempfile
import typing as t

from .files import (
    ANY,
    AnyPath,
    FileError,
    Kind,
    closing,
    copy_file,
    explaining,
    make_directories,
    make_directory,
    open_directory,
    open_file,
    sync,
)
from .lookup import nearest_existing, status
from .text import size

_RENAME_EXCHANGE = 2
_libc = ctypes.CDLL(None, use_errno=True)
# From this many directories on, one sync of the whole file system is faster than three for each directory.
_MANY = 4
_PIECE = 1 << 20
_SYNC_FILE_RANGE_WRITE = 2


# ------------------------------------------------------------
# Create, move and remove directories through descriptors. So a link that replaces a path meanwhile has no effect.


@contextlib.contextmanager
def directory(path: AnyPath, *, follow: bool = True, within: int | None = None) -> t.Iterator[int]:
    """Open a directory as `files.open_directory` does, and close it at the end of the block."""
    with closing(open_directory(path, follow=follow, within=within)) as descriptor:
        yield descriptor


def make_hidden(prefix: str, within: int, like: os.stat_result | None = None) -> str:
    """Create a directory of mode 0700 with a random name, and return the name. `like`: as in `make_directory`."""
    name = f"{prefix}{secrets.token_hex(8)}"
    with explaining(name, within):
        make_directory(name, within=within, like=like)
    return name


def is_directory(name: str, within: int) -> bool:
    """Say whether an entry is a directory. A link to a directory is not."""
    found = status(name, within=within)
    return found is not None and stat.S_ISDIR(found.st_mode)


def is_there(name: str, within: int) -> bool:
    """Say whether there is an entry of this name, of any type."""
    return status(name, within=within) is not None


def remove_tree(name: str, within: int) -> None:
    """Remove an entry of a directory and everything below it. Raises FileNotFoundError and FileError.

    If the entry is a link, only the link is removed.
    """
    if name in ("", ".", "..") or "/" in name:
        raise FileError(errno.EINVAL, "it is not a valid file or directory name", name, "Nothing was removed")
    with explaining(name, within):
        if not stat.S_ISDIR(os.stat(name, dir_fd=within, follow_symlinks=False).st_mode):
            os.unlink(name, dir_fd=within)
            return
        with directory(name, follow=False, within=within) as inner:
            for entry in os.listdir(inner):
                remove_tree(entry, inner)
        os.rmdir(name, dir_fd=within)


def remove_file(path: str) -> None:
    """Remove one file. A missing file is fine."""
    with contextlib.suppress(FileNotFoundError):
        os.unlink(path)


def remove_path(path: str) -> None:
    """Remove an absolute path as `remove_tree` does. A missing path is fine."""
    if not os.path.isabs(path):
        raise FileError(errno.EINVAL, "it is not an absolute path", path, "Nothing was removed")
    parent, name = os.path.split(os.path.abspath(path))
    with contextlib.suppress(FileNotFoundError), directory(parent) as within:
        remove_tree(name, within)


def try_link(source: str, target: str) -> bool:
    """Make `target` a hard link to a file. Return false if that fails: a copy then works, or names the cause."""
    try:
        os.link(source, target, follow_symlinks=False)
    except OSError:
        return False
    return True


def link_file(source: str, target: str, kind: Kind) -> None:
    """Make `target` a hard link to a file, or a copy if the file system has no hard links."""
    if not try_link(source, target):
        copy_file(source, target, kind)


def same_content(one: str, other: str) -> bool:
    """Whether two files are hard links or copies of each other, or are both missing. Raises FileError."""
    first, second = status(one), status(other)
    if first is None or second is None:
        return first is second
    if os.path.samestat(first, second):
        return True
    if first.st_size != second.st_size or not (stat.S_ISREG(first.st_mode) and stat.S_ISREG(second.st_mode)):
        return False
    with open_file(one, ANY) as left, open_file(other, ANY) as right:
        return all(left.read(_PIECE) == right.read(_PIECE) for _start in range(0, first.st_size, _PIECE))


def copy_tree(source: str, target: str) -> None:
    """Copy a directory of files and directories. Raises FileError for links and other types."""
    make_directories(os.path.dirname(target))
    make_directory(target)
    for entry in os.scandir(source):
        other = os.path.join(target, entry.name)
        if entry.is_dir(follow_symlinks=False):
            copy_tree(entry.path, other)
        else:
            copy_file(entry.path, other, ANY)


def exchange(one: str, within_one: int, other: str, within_other: int) -> bool:
    """Swap two entries in one step. Return false if the system cannot do that."""
    renameat2 = getattr(_libc, "renameat2", None)
    if renameat2 is None:
        return False
    done: int = renameat2(within_one, os.fsencode(one), within_other, os.fsencode(other), _RENAME_EXCHANGE)
    return done == 0


def require_same(path: str, descriptor: int) -> None:
    """Raise FileError if the path no longer leads to the open directory."""
    with directory(path) as now:
        if os.path.samestat(os.fstat(now), os.fstat(descriptor)):
            return
    text = "the directory was replaced during this run"
    raise FileError(errno.ESTALE, text, path, "Check for other processes that write there, then run again")


# ------------------------------------------------------------
# Syncs written files to the disk.


def begin_sync(descriptor: int) -> None:
    """Let the disk begin with what was written to a file so far. The sync at its end then has little left to do."""
    begin = getattr(_libc, "sync_file_range", None)
    if begin is not None:
        begin(descriptor, ctypes.c_int64(0), ctypes.c_int64(0), _SYNC_FILE_RANGE_WRITE)


def sync_directories(directories: t.Sequence[str]) -> None:
    """Sync these directories and the files in them to the disk."""
    syncfs = getattr(_libc, "syncfs", None)
    if len(directories) >= _MANY and syncfs is not None:
        with directory(directories[0], follow=False) as descriptor:
            if syncfs(descriptor) == 0:
                return
    for one in directories:
        for name in os.listdir(one):
            sync(os.path.join(one, name))
        sync(one)


# ------------------------------------------------------------
# Says if a disk has too little room, before anything is written.


def lacking_room(path: str, need: int, *, spare: float = 0.0) -> str:
    """What is lacking where `path` is, or will be; empty if there are `need` free bytes. May raise OSError.

    `spare`: the part of the disk that has to stay free.
    """
    path = nearest_existing(path)
    disk = shutil.disk_usage(path)
    if need <= disk.free - disk.total * spare:
        return ""
    return f"Not enough free space in {path}: up to {size(need)} needed, {size(disk.free)} available."


def temporary_directory() -> str:
    """The directory for temporary files. If none takes a file, the first choice: writing there then names the cause."""
    try:
        return tempfile.gettempdir()
    except FileNotFoundError:
        return os.environ.get("TMPDIR") or "/tmp"  # noqa: S108  callers create random names there
