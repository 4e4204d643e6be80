# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What a directory needs to be a place: files that are on the disk when they appear, and a disk that lasts."""

from __future__ import annotations

import contextlib
import datetime
import errno
import os
import re
import secrets
import time
import typing as t

from .._base.directories import remove_path
from .._base.files import (
    ANY,
    UNSUPPORTED,
    Kind,
    UnreadableError,
    make_directory,
    read_bytes,
    read_pieces,
    sync,
    why,
    write_chunks,
)
from .._base.lookup import files_below, is_dir, is_regular
from .place import Place, StoreError, UnsupportedError

# How a file is named before it is whole. obstore does not list such names.
_PART_OF_FILE = re.compile(r"#\d+$")
_IN_MEMORY = ("tmpfs", "ramfs", "devtmpfs")
_TABLE = Kind("mount table", 64 << 20, follow=True)
MOUNTED, TO_MOUNT = "/proc/self/mounts", "/etc/fstab"


def write(place: Place, key: str, chunks: t.Iterable[bytes], *, replace: bool) -> bool:
    """Write a file and sync it. Without `replace`, only if there is none; returns whether it did."""
    path = os.path.join(place.prefix, key)
    part = f"{path}#{secrets.randbits(62)}"
    try:
        _make(os.path.dirname(path))
        write_chunks(part, chunks, sync=True)
        if replace:
            os.replace(part, path)
        appeared = replace or _appear(place, part, path)
        _sync_name(path)
    except OSError as exc:
        if exc.errno in (errno.ENOSPC, errno.EDQUOT):
            raise StoreError(f"{place}: the disk is full. Free up space.", error="store_full") from None
        raise StoreError(f"{place}: cannot write {key}: {why(exc)}. Check the directory.") from None
    finally:
        with contextlib.suppress(OSError):
            os.unlink(part)
    return appeared


def _appear(place: Place, part: str, path: str) -> bool:
    """Give a file its name, unless another one has it."""
    try:
        os.link(part, path)
    except FileExistsError:
        return False
    except OSError as exc:
        if exc.errno in UNSUPPORTED:  # exFAT, and many SMB and FUSE mounts
            raise UnsupportedError(place, "hard links") from None
        raise
    return True


def _make(path: str) -> None:
    """Create a directory and those above it. Each name is synced, or a restart could lose all that is below."""
    if is_dir(path):
        return
    _make(os.path.dirname(path))
    with contextlib.suppress(FileExistsError):
        make_directory(path)
    _sync_name(path)


def _sync_name(path: str) -> None:
    sync(os.path.realpath(os.path.dirname(path)))


def clear(place: Place, prefix: str, is_own: t.Callable[[str], bool], older: datetime.timedelta) -> None:
    """Remove the parts of files whose writer was killed so long ago."""
    limit = time.time() - older.total_seconds()
    with reading(place):
        found = files_below(os.path.join(place.prefix, prefix))
    for part, about in found.items():
        key, is_part = _PART_OF_FILE.subn("", os.path.relpath(part, place.prefix))
        if is_part and is_own(key) and about.st_mtime < limit:
            remove_path(part)


@contextlib.contextmanager
def reading(place: Place) -> t.Iterator[None]:
    """Turn an UnreadableError into a StoreError."""
    try:
        yield
    except UnreadableError as exc:
        raise StoreError(f"{place}: {exc}", error="store_denied") from None


def require_readable(place: Place, key: str) -> None:
    """Raise StoreError if an object, or a directory below a prefix, cannot be read. obstore names no owner."""
    path = os.path.join(place.prefix, key).rstrip("/")
    with reading(place):
        if is_regular(path):
            next(read_pieces(path, ANY), b"")
        files_below(path)


def require_lasting(place: Place) -> None:
    """Raise StoreError if the directory is in memory, or if its disk is not mounted."""
    path = os.path.realpath(place.prefix)
    with contextlib.suppress(OSError):
        os.stat(path)  # an automounter mounts it now
    point, kind = _mount_of(path, MOUNTED)
    planned, planned_kind = _mount_of(path, TO_MOUNT)
    if point and len(planned) > len(point) and planned_kind not in _IN_MEMORY:
        raise StoreError(
            f"{place}: {planned} is listed in {TO_MOUNT} but is not mounted, so backups would be written to the "
            "underlying disk. Mount it, then run again.",
            error="store_not_found",
        )
    if kind in _IN_MEMORY:
        raise StoreError(
            f"{place} is in memory ({kind} on {point}), so a restart would lose the backups. Use a directory on "
            "persistent storage.",
            error="invalid_options",
        )


def _mount_of(path: str, table: str) -> tuple[str, str]:
    """The mount point of a path and its kind of file system, by a table; empty if the system has no such table."""
    try:
        lines = read_bytes(table, _TABLE).decode(errors="replace").splitlines()
    except (OSError, ValueError):
        return "", ""
    found = ("", "")
    for fields in (line.split() for line in lines if not line.lstrip().startswith("#")):
        if len(fields) < 3 or not fields[1].startswith("/"):
            continue
        point = re.sub(r"\\([0-7]{3})", lambda code: chr(int(code[1], 8)), fields[1]).rstrip("/") or "/"
        # Of two mounts at one point, the later one covers the other.
        if os.path.commonpath([path, point]) == point and len(point) >= len(found[0]):
            found = (point, fields[2])
    return found
