# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Read files safely: only regular files, no links, no waiting, and a maximum size for each kind of file.

No other module of the collection opens a file for reading. A test checks that.
"""

from __future__ import annotations

import contextlib
import dataclasses
import errno
import os
import re
import stat
import typing as t

from .errors import FileError, explained

_KIB, _MIB = 1024, 1024 * 1024
# A block of packed data has 4 MiB at most, so that zeros of this length are none.
_LARGEST_HOLE = 16 * _MIB
_HOLES = 64
_SHORT = 64 * _KIB
_FLAGS = os.O_RDONLY | os.O_NONBLOCK | os.O_CLOEXEC | os.O_NOCTTY
# What this process, or the one that started it, holds open: such a name is a link by its nature.
_HELD = re.compile(r"/proc/(?:self|\d+)/fd/\d+")
_TYPES = (
    (stat.S_ISLNK, errno.ELOOP, "it is a symbolic link"),
    (stat.S_ISDIR, errno.EISDIR, "it is a directory, not a file"),
    (stat.S_ISFIFO, errno.EINVAL, "it is a FIFO, not a file"),
    (stat.S_ISSOCK, errno.ENXIO, "it is a socket, not a file"),
    (stat.S_ISBLK, errno.ENXIO, "it is a block device, not a file"),
    (stat.S_ISCHR, errno.ENXIO, "it is a character device, not a file"),
)


@dataclasses.dataclass(frozen=True)
class Kind:
    """A kind of file. C(most) is its maximum size in bytes, C(None) for no limit. C(follow) allows a link to the file.

    C(dense) refuses files with large holes, because a packed file has none.

    Only files that a user names in an option may be links. Kubernetes mounts secrets as links, for example. Files
    inside a backup must not be links.
    """

    name: str
    most: int | None
    follow: bool = False
    dense: bool = False


DATA = Kind("data of a stream", None, dense=True)
BACKUP_FILE = Kind("backup.json", 16 * _MIB)
MANIFEST_FILE = Kind("manifest", 64 * _MIB)
SET_FILE = Kind("file of a set", 64 * _MIB)
SIDE_FILE = Kind("note beside a backup", _MIB)
SMALL = Kind("small file", 64 * _KIB)
STORE_FILE = Kind("file of a server's store", 16 * _MIB)
LOG_FILE = Kind("log", None)
ANY = Kind("file", None)
REPORT = Kind("report", 64 * _MIB)
SECRET = Kind("file of a login", _MIB, follow=True)
CERTIFICATE = Kind("certificate or key", 16 * _MIB, follow=True)
CONTEXT = Kind("context", _MIB, follow=True)
PICTURE = Kind("picture of a cluster", 256 * _MIB, follow=True)


def _require_regular(found: os.stat_result, path: str) -> None:
    if stat.S_ISREG(found.st_mode):
        return
    for is_type, number, reason in _TYPES:
        if is_type(found.st_mode):
            raise FileError(number, reason, path)
    raise FileError(errno.EINVAL, "it is not a regular file", path)


def open_descriptor(path: str | os.PathLike[str], kind: Kind) -> int:
    """Open a regular file and return its descriptor.

    Raises FileNotFoundError, or FileError for a wrong type or size.
    """
    name = os.fspath(path)
    follow = kind.follow or bool(_HELD.fullmatch(name))
    descriptor = -1
    try:
        # Check the type first, because opening a device can have effects.
        _require_regular(os.stat(name, follow_symlinks=follow), name)
        descriptor = os.open(name, _FLAGS if follow else _FLAGS | os.O_NOFOLLOW)
        found = os.fstat(descriptor)
        _require_regular(found, name)
        _require_fitting(found.st_size, name, kind)
        if kind.dense and found.st_size > _LARGEST_HOLE:
            _require_dense(descriptor, found.st_size, name)
    except (OSError, ValueError) as exc:
        if descriptor >= 0:
            os.close(descriptor)
        if isinstance(exc, ValueError):  # a NUL in the name
            raise FileError(errno.EINVAL, "its name is not the name of a file", name, "Correct the path") from None
        raise explained(exc, name) from exc
    return descriptor


def _require_fitting(size: int, path: str, kind: Kind) -> None:
    if kind.most is not None and size > kind.most:
        text = f"it has {size} bytes, and a {kind.name} has at most {kind.most}"
        raise FileError(errno.EFBIG, text, path, "Remove the file, or give another one")


def _require_dense(descriptor: int, size: int, path: str) -> None:
    place = 0
    try:
        for _hole in range(_HOLES):
            hole = os.lseek(descriptor, place, os.SEEK_HOLE)
            if hole >= size:
                break
            try:
                place = os.lseek(descriptor, hole, os.SEEK_DATA)
            except OSError:
                place = size
            if place - hole > _LARGEST_HOLE:
                text = f"it has a hole of {place - hole} bytes at byte {hole}, so it was never written whole"
                raise FileError(errno.EINVAL, text, path, "Use another backup")
            if place >= size:
                break
    except OSError as exc:
        if isinstance(exc, FileError):
            raise
        # This file system does not report holes.
    finally:
        os.lseek(descriptor, 0, os.SEEK_SET)


@contextlib.contextmanager
def open_file(path: str | os.PathLike[str], kind: Kind) -> t.Iterator[t.BinaryIO]:
    """Open a regular file for reading bytes. Errors of later reads are FileErrors too."""
    descriptor = open_descriptor(path, kind)
    with os.fdopen(descriptor, "rb") as file:
        try:
            yield file
        except OSError as exc:
            if exc.filename is not None:
                raise  # of another file
            raise explained(exc, path) from exc


def read_pieces(path: str | os.PathLike[str], kind: Kind, size: int = _SHORT) -> t.Iterator[bytes]:
    """Return the content in pieces of at most C(size) bytes. For a small file, a file object costs more than this."""
    descriptor = open_descriptor(path, kind)
    try:
        while piece := os.read(descriptor, size):
            yield piece
    except OSError as exc:
        raise explained(exc, path) from exc
    finally:
        os.close(descriptor)


def read_bytes(path: str | os.PathLike[str], kind: Kind) -> bytes:
    """Return the whole content. The maximum size also holds if the file grows while it is read."""
    pieces, size = [], 0
    for piece in read_pieces(path, kind):
        size += len(piece)
        _require_fitting(size, os.fspath(path), kind)
        pieces.append(piece)
    return b"".join(pieces)


def read_text(path: str | os.PathLike[str], kind: Kind, errors: str = "strict") -> str:
    """Return the whole content as UTF-8, without a byte order mark.

    Raises UnicodeDecodeError (a ValueError) as well.
    """
    return read_bytes(path, kind).decode("utf-8-sig", errors)


def read_end(path: str | os.PathLike[str], kind: Kind, size: int) -> bytes:
    """Return the last C(size) bytes of a file."""
    with open_file(path, kind) as file:
        file.seek(max(0, os.fstat(file.fileno()).st_size - size))
        return file.read(size)


def file_size(path: str | os.PathLike[str], kind: Kind) -> int:
    """Return the size in bytes of a file that L(open_file) would open."""
    descriptor = open_descriptor(path, kind)
    try:
        return os.fstat(descriptor).st_size
    finally:
        os.close(descriptor)


def is_regular(path: str | os.PathLike[str], *, follow: bool = False) -> bool:
    """Say whether the path is a regular file. With C(follow), a link to one counts too."""
    try:
        return stat.S_ISREG(os.stat(path, follow_symlinks=follow).st_mode)
    except (OSError, ValueError):
        return False


def holds(path: str) -> bool | None:
    """Say whether a directory has any entries. Return C(None) if it cannot be read."""
    try:
        with os.scandir(path) as entries:
            return next(entries, None) is not None
    except OSError:
        return None


def bytes_in(path: str) -> int:
    """Return the size in bytes of the files in a directory, without subdirectories. Return 0 if it cannot be read."""
    try:
        with os.scandir(path) as entries:
            return sum(entry.stat(follow_symlinks=False).st_size for entry in entries)
    except OSError:
        return 0
