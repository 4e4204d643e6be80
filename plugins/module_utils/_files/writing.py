# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Write files safely: create them exclusively, with random names, and move them into place in one step.

No other module of the collection opens a file for writing. A test checks that.
"""

from __future__ import annotations

import contextlib
import errno
import fcntl
import os
import secrets
import stat
import tempfile
import time
import typing as t

from .errors import FileError, explained
from .reading import ANY, Kind, open_descriptor

_DIRECTORY = os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC
_NEW = os.O_WRONLY | os.O_CREAT | os.O_EXCL | os.O_NOFOLLOW | os.O_CLOEXEC
_TAG = ".natsops-new"
_LONGEST = 200
# A file is written in moments. What is older was left by a run that was killed.
_STALE = 3600.0
Place = t.Union[str, "os.PathLike[str]"]


def open_directory(path: Place, *, follow: bool = True, within: int | None = None) -> int:
    """Open a directory and return its descriptor. Later steps use this directory even if the path changes.

    Only the last part of the path must not be a link, unless C(follow) is set. C(within) is the descriptor of the
    parent.
    """
    try:
        return os.open(path, _DIRECTORY if follow else _DIRECTORY | os.O_NOFOLLOW, dir_fd=within)
    except OSError as exc:
        if exc.errno == errno.ENOTDIR and not follow and _is_link(path, within):
            raise FileError(errno.ELOOP, "it is a symbolic link", os.fspath(path)) from None
        raise explained(exc, path) from exc


def _is_link(path: Place, within: int | None) -> bool:
    try:
        return stat.S_ISLNK(os.stat(path, dir_fd=within, follow_symlinks=False).st_mode)
    except OSError:
        return False


def create(path: Place, *, within: int | None = None, append: bool = False) -> int:
    """Create a file of mode 0600 and return its descriptor. Raises FileError if the name exists, also as a link."""
    try:
        return os.open(path, _NEW | os.O_APPEND if append else _NEW, 0o600, dir_fd=within)
    except OSError as exc:
        raise explained(exc, path) from exc


def open_emptied(path: Place) -> int:
    """Empty a file, or create it, and return a descriptor that appends to it. A link is replaced by the file."""
    replace_file(path, b"")
    try:
        return os.open(path, os.O_WRONLY | os.O_APPEND | os.O_CLOEXEC | os.O_NOFOLLOW)
    except OSError as exc:
        raise explained(exc, path) from exc


def write_all(descriptor: int, content: bytes) -> None:
    """Write every byte."""
    view = memoryview(content)
    while view:
        view = view[os.write(descriptor, view) :]


def write_chunks(path: Place, chunks: t.Iterable[bytes], *, sync: bool) -> None:
    """Create a file from chunks. Errors of their source pass as they are."""
    descriptor = create(path)
    try:
        for chunk in chunks:
            write_all(descriptor, chunk)
        if sync:
            os.fsync(descriptor)
    finally:
        os.close(descriptor)


def write_new(
    path: Place, content: bytes, *, sync: bool = False, within: int | None = None, mode: int | None = None
) -> None:
    """Create a file with this content."""
    descriptor = create(path, within=within)
    try:
        write_all(descriptor, content)
        if mode is not None:
            os.fchmod(descriptor, mode)
        if sync:
            os.fsync(descriptor)
    except OSError as exc:
        raise explained(exc, path) from exc
    finally:
        os.close(descriptor)


def temporary_name(name: str) -> str:
    """Return a hidden random name for a file that will replace C(name)."""
    return f"{_prefix(name)}{secrets.token_hex(8)}"


def _prefix(name: str) -> str:
    return f".{os.fsdecode(os.fsencode(name)[:_LONGEST])}{_TAG}-"


def is_temporary(name: str, of: str) -> bool:
    """Say whether a name is that of a temporary file for C(of). Older versions used one without a number."""
    return name.startswith(_prefix(of)) or name == f".{of}{_TAG}"


def replace_file(
    path: Place,
    content: bytes,
    *,
    same: tuple[int, int] | None = None,
    within: int | None = None,
    mode: int | None = None,
) -> None:
    """Replace a file in one step. A reader sees the old content or the new one, never a part.

    - If the name is a link, the file replaces the link. The link's target stays as it is.
    - C(same): device and inode that the directory must have.
    - C(within): descriptor of the directory. Then only the last part of C(path) counts.
    - C(mode): permissions of the file, if others may read it.
    """
    parent, name = os.path.split(os.path.abspath(path))
    place = os.dup(within) if within is not None else open_directory(parent)
    try:
        found = os.fstat(place)
        if same is not None and same != (found.st_dev, found.st_ino):
            text = "another directory replaced it meanwhile"
            raise FileError(errno.ESTALE, text, parent, "See who else writes there, then run again")
        _clear_stale(place, name)
        temporary = temporary_name(name)
        try:
            write_new(temporary, content, sync=True, within=place, mode=mode)
            os.replace(temporary, name, src_dir_fd=place, dst_dir_fd=place)
            os.fsync(place)
        except OSError as exc:
            with contextlib.suppress(OSError):
                os.unlink(temporary, dir_fd=place)
            raise FileError(exc.errno or 0, explained(exc, path).strerror or str(exc), os.fspath(path)) from exc
    finally:
        os.close(place)


def _clear_stale(place: int, name: str) -> None:
    """Remove temporary files that killed runs left behind."""
    with contextlib.suppress(OSError):
        for entry in os.listdir(place):
            if is_temporary(entry, name):
                about = os.stat(entry, dir_fd=place, follow_symlinks=False)
                if not stat.S_ISDIR(about.st_mode) and time.time() - about.st_mtime > _STALE:
                    os.unlink(entry, dir_fd=place)


def open_lock(path: Place, *, within: int | None = None, new: bool = False) -> int:
    """Open a lock file, or create it, and return its descriptor. Raises FileError if it is not a regular file."""
    flags = os.O_RDWR | os.O_CREAT | os.O_NOFOLLOW | os.O_NONBLOCK | os.O_CLOEXEC | (os.O_EXCL if new else 0)
    try:
        descriptor = os.open(path, flags, 0o600, dir_fd=within)
    except OSError as exc:
        raise explained(exc, path) from exc
    found = os.fstat(descriptor)
    # With a second hard link, the lock's text would also appear in another file.
    if not stat.S_ISREG(found.st_mode) or found.st_nlink > 1:
        os.close(descriptor)
        raise FileError(
            errno.EINVAL,
            "it is not a regular file, or it has several names",
            os.fspath(path),
            "Remove it, then run again",
        )
    return descriptor


def take_lock(descriptor: int, *, shared: bool = False) -> None:
    """Lock an open file until it is closed. Raises BlockingIOError if another process has it."""
    fcntl.flock(descriptor, (fcntl.LOCK_SH if shared else fcntl.LOCK_EX) | fcntl.LOCK_NB)


def open_existing_lock(path: Place) -> int:
    """Open the lock file of another run. Raises FileNotFoundError and FileError."""
    try:
        descriptor = os.open(path, os.O_RDWR | os.O_NOFOLLOW | os.O_NONBLOCK | os.O_CLOEXEC)
    except OSError as exc:
        raise explained(exc, path) from exc
    if not stat.S_ISREG(os.fstat(descriptor).st_mode):
        os.close(descriptor)
        raise FileError(errno.EINVAL, "it is not a regular file", os.fspath(path))
    return descriptor


def copy_file(source: Place, target: Place, kind: Kind) -> None:
    """Copy the regular file C(source) to the new file C(target)."""
    reader = open_descriptor(source, kind)
    try:
        writer = create(target)
        try:
            while block := os.read(reader, 1 << 20):
                write_all(writer, block)
        except OSError as exc:
            raise explained(exc, target) from exc
        finally:
            os.close(writer)
    finally:
        os.close(reader)


def create_file(path: Place) -> t.BinaryIO:
    """L(create) as a file object that can seek."""
    return os.fdopen(create(path), "wb")


def scratch_file(parent: Place, prefix: str) -> t.Any:
    """Open a temporary file that disappears when it is closed. Its C(name) is a number if it has no name."""
    # With /proc, another process can open the file through this process, so it needs no name.
    maker = tempfile.TemporaryFile if os.path.isdir("/proc/self/fd") else tempfile.NamedTemporaryFile
    try:
        return maker(prefix=prefix, dir=parent)
    except OSError as exc:
        raise explained(exc, parent) from exc


def scratch_directory(parent: Place, prefix: str) -> str:
    """Create a directory of mode 0700 with a random name, and return its path."""
    try:
        return tempfile.mkdtemp(prefix=prefix, dir=parent)
    except OSError as exc:
        raise explained(exc, parent) from exc


def sync(path: Place) -> None:
    """Write a regular file or a directory to disk (fsync)."""
    if os.path.isdir(path) and not os.path.islink(path):
        descriptor = open_directory(path, follow=False)
    else:
        descriptor = open_descriptor(path, ANY)
    try:
        os.fsync(descriptor)
    except OSError as exc:
        raise explained(exc, path) from exc
    finally:
        os.close(descriptor)
