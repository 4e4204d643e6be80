# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Reads and writes files safely, and says why that failed."""

from __future__ import annotations

import codecs
import contextlib
import ctypes
import dataclasses
import errno
import fcntl
import functools
import os
import re
import secrets
import stat
import tempfile
import time
import typing as t

from .owners import Owner, create_as, hand_over, owner_to_keep, who_denies
from .text import shown

_KIB, _MIB = 1024, 1024 * 1024
# A block of packed data has 4 MiB at most, so that zeros of this length are none.
_LARGEST_HOLE = 16 * _MIB
_HOLES = 64
_MFD_CLOEXEC = 1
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
_DIRECTORY = os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC
_NEW = os.O_WRONLY | os.O_CREAT | os.O_EXCL | os.O_NOFOLLOW | os.O_CLOEXEC
_LOCK = os.O_RDWR | os.O_APPEND | os.O_NOFOLLOW | os.O_NONBLOCK | os.O_CLOEXEC
_TAG = ".natsops-new"
_LONGEST = 200
# A file is written in moments. What is older was left by a run that was killed.
_STALE = 3600.0
AnyPath = t.Union[str, "os.PathLike[str]"]
#: How file systems refuse a feature that they lack, such as links or modes. SMB clients also use EACCES.
UNSUPPORTED = frozenset((errno.EPERM, errno.EACCES, errno.ENOTSUP, errno.EOPNOTSUPP, errno.ENOSYS, errno.EMLINK))
# The same for locks and the sync of a directory.
_UNAVAILABLE = frozenset((errno.EINVAL, errno.ENOTSUP, errno.EOPNOTSUPP, errno.ENOSYS, errno.ENOLCK))
# The remedy for each error number.
_REMEDIES = {
    errno.EACCES: "Correct its owner or mode (for a repository, with chown -R), or run as another user",
    errno.EPERM: "Correct its owner, mode or attributes, or run as another user",
    errno.EROFS: "Remount the file system read-write, or choose another location",
    errno.ELOOP: "Specify the link target, or remove the link",
    errno.ENXIO: "Specify a regular file",
    errno.EISDIR: "Specify a regular file",
    errno.EINVAL: "Specify a regular file",
    errno.ENOTDIR: "Correct the path",
    errno.ENOENT: "Correct the path",
    errno.EEXIST: "Remove it, or choose another name",
    errno.ENAMETOOLONG: "Use a shorter name",
    errno.EIO: "Check the system log and the disk",
    errno.ENOSPC: "Free up space, or choose another location",
    errno.EDQUOT: "Free up space, or raise the quota",
    errno.ESTALE: "Remount the network file system, then run again",
    errno.EMFILE: "Raise the open file limit",
    errno.ENFILE: "Raise the open file limit",
    errno.EFBIG: "Check which program wrote the file",
    errno.ETIMEDOUT: "Check the mount",
    errno.ENOLCK: "Enable locks on the mount (for NFS, start rpc.statd or use version 4), or choose another location",
}
# These say what is at a path: nothing, or nothing that can be read as a file. Any other error leaves that unknown.
_CONCLUSIVE = (errno.ENOENT, errno.ENOTDIR, errno.ENAMETOOLONG, errno.ELOOP, errno.EISDIR, errno.ENXIO)
# Reasons that are clearer than the system's own text.
_WORDS = {
    errno.ELOOP: "it is a symbolic link",
    errno.ENXIO: "it is a socket or a device, not a file",
    errno.EISDIR: "it is a directory, not a file",
}
_UNKNOWN = "Check the file and the file system"
# The mark of UTF-32 begins with that of UTF-16, so it comes first.
_MARKS = (
    (codecs.BOM_UTF32_LE, "UTF-32-LE"),
    (codecs.BOM_UTF32_BE, "UTF-32-BE"),
    (codecs.BOM_UTF16_LE, "UTF-16-LE"),
    (codecs.BOM_UTF16_BE, "UTF-16-BE"),
)
_LINE_END = re.compile(r"\r\n?")
# Files that were joined keep their marks, and `copy` of Windows puts a Ctrl-Z at the end.
_NO_CONTENT = re.compile(r"^\ufeff+|\x1a\Z", re.MULTILINE)


# ------------------------------------------------------------
# Read files safely: only regular files, no links, no waiting, and a maximum size for each kind of file.
#
# No other module of the collection opens a file for reading. A test checks that.


@dataclasses.dataclass(frozen=True)
class Kind:
    """A kind of file. `most` is its maximum size in bytes, `None` for no limit. `follow` allows a link to the file.

    `dense` refuses files with large holes, because a packed file has none.

    Only files that a user names in an option may be links. Kubernetes mounts secrets as links, for example. Files
    inside a backup must not be links.
    """

    name: str
    most: int | None
    follow: bool = False
    dense: bool = False


DATA = Kind("stream data file", None, dense=True)
BACKUP_FILE = Kind("backup.json", 16 * _MIB)
MANIFEST_FILE = Kind("manifest", 64 * _MIB)
SET_FILE = Kind("backup set file", 64 * _MIB)
SIDE_FILE = Kind("backup metadata file", _MIB)
SMALL = Kind("small file", 64 * _KIB)
STORE_FILE = Kind("server store file", 16 * _MIB)
LOG_FILE = Kind("log", None)
ANY = Kind("file", None)
REPORT = Kind("report", 64 * _MIB)
SECRET = Kind("credentials file", _MIB, follow=True)
CERTIFICATE = Kind("certificate or key", 16 * _MIB, follow=True)
CONTEXT = Kind("context", _MIB, follow=True)
PICTURE = Kind("saved cluster state", 256 * _MIB, follow=True)


def _require_regular(found: os.stat_result, path: str) -> None:
    if stat.S_ISREG(found.st_mode):
        return
    for is_type, number, reason in _TYPES:
        if is_type(found.st_mode):
            raise FileError(number, reason, path)
    raise FileError(errno.EINVAL, "it is not a regular file", path)


@contextlib.contextmanager
def closing(descriptor: int) -> t.Iterator[int]:
    """Close a descriptor at the end of the block."""
    try:
        yield descriptor
    finally:
        os.close(descriptor)


def open_descriptor(path: str | os.PathLike[str], kind: Kind) -> int:
    """Open a regular file and return its descriptor.

    Raises FileNotFoundError, UnreadableError, or another FileError for a wrong type or size.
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
            raise FileError(errno.EINVAL, "the file name is invalid", name, "Correct the path") from None
        raise read_error(exc, name) from exc
    return descriptor


def _require_fitting(size: int, path: str, kind: Kind) -> None:
    if kind.most is not None and size > kind.most:
        text = f"its size of {size} bytes exceeds the limit of {kind.most} bytes for a {kind.name}"
        raise FileError(errno.EFBIG, text, path, "Remove the file, or specify another one")


def _require_dense(descriptor: int, size: int, path: str) -> None:
    offset = 0
    try:
        for _hole in range(_HOLES):
            hole = os.lseek(descriptor, offset, os.SEEK_HOLE)
            if hole >= size:
                break
            try:
                offset = os.lseek(descriptor, hole, os.SEEK_DATA)
            except OSError:
                offset = size
            if offset - hole > _LARGEST_HOLE:
                text = f"it has a hole of {offset - hole} bytes at offset {hole}, so it was not written completely"
                raise FileError(errno.EINVAL, text, path, "Use another backup")
            if offset >= size:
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
            raise read_error(exc, path) from exc


def read_pieces(path: str | os.PathLike[str], kind: Kind, size: int = _SHORT) -> t.Iterator[bytes]:
    """Return the content in pieces of at most `size` bytes. For a small file, a file object costs more than this."""
    descriptor = open_descriptor(path, kind)
    try:
        while piece := os.read(descriptor, size):
            yield piece
    except OSError as exc:
        raise read_error(exc, path) from exc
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


def read_optional(path: str | os.PathLike[str], kind: Kind) -> bytes:
    """Return the whole content; nothing if the file is missing, or has a wrong type or size. Raises UnreadableError."""
    try:
        return read_bytes(path, kind)
    except UnreadableError:
        raise
    except OSError:
        return b""


def read_end(path: str | os.PathLike[str], kind: Kind, size: int) -> bytes:
    """Return the last `size` bytes of a file."""
    with open_file(path, kind) as file:
        file.seek(max(0, os.fstat(file.fileno()).st_size - size))
        return file.read(size)


def file_size(path: str | os.PathLike[str], kind: Kind) -> int:
    """Return the size in bytes of a file that `open_file` would open."""
    with closing(open_descriptor(path, kind)) as descriptor:
        return os.fstat(descriptor).st_size


def bytes_in(path: str) -> int:
    """Estimate the bytes of the files in a directory, without subdirectories. Return 0 if it cannot be read."""
    try:
        with os.scandir(path) as entries:
            return sum(entry.stat(follow_symlinks=False).st_size for entry in entries)
    except OSError:
        return 0


# ------------------------------------------------------------
# Text as editors and shells save it. This is the only decoder for files that people write.


def read_text(path: AnyPath, kind: Kind, *, strict: bool = True) -> str:
    """Return the whole content, as `decoded` does. Raises FileNotFoundError and FileError."""
    return decoded(read_bytes(path, kind), os.fspath(path), strict=strict)


def decoded(content: bytes, path: str, *, strict: bool = True) -> str:
    """Return the text of a file in UTF-8, UTF-16 or UTF-32, without byte order marks. Lines end with a line feed.

    Raises FileError for other content, because bytes do not show their code page. Without `strict`, what is not text
    is left out instead. That suits keys and certificates: they are ASCII, and only their comments can be lost.
    """
    encoding = _encoding(content)
    try:
        text = content.decode(encoding)
    except UnicodeDecodeError as exc:
        text, whole = content[: exc.start].decode(encoding), False
    else:
        whole = True
    if not whole or "\0" in text:
        if strict:
            raise _not_text(text, encoding, b"\0" in content, path)
        text = content.replace(b"\0", b"").decode(errors="ignore")
    return _NO_CONTENT.sub("", _LINE_END.sub("\n", text))


def _encoding(content: bytes) -> str:
    for mark, name in _MARKS:
        if content.startswith(mark):
            return name
    # Without a mark, the zero in the first character shows UTF-16 and its byte order.
    if len(content) > 1 and content[:2].count(0) == 1:
        return "UTF-16-LE" if content[0] else "UTF-16-BE"
    return "UTF-8"


def _not_text(start: str, encoding: str, zeros: bool, path: str) -> FileError:
    """`start`: as much as could be decoded."""
    line = _LINE_END.sub("\n", start.partition("\0")[0]).count("\n") + 1
    if zeros or encoding != "UTF-8":
        cause = "The file is binary, is truncated, or mixes two encodings, as PowerShell's >> operator can cause"
    else:
        cause = "The file may use a Windows (ANSI) code page"
    return FileError(errno.EILSEQ, f"line {line} is not valid {encoding[:6]}. {cause}", path, "Save it as UTF-8")


def plain_path(path: str, kind: Kind, tidy: t.Callable[[str], str] = str) -> str:
    """Return a path for a library that opens a file of keys by itself, and knows only UTF-8.

    `tidy` changes the text. If the result differs from the file, the path is that of a copy in memory. Only Linux has
    such paths: elsewhere the library gets the file as it is. Raises FileNotFoundError and FileError.
    """
    content = read_bytes(path, kind)
    plain = tidy(decoded(content, path, strict=False)).encode()
    return (plain != content and os.path.isdir("/proc/self/fd") and _in_memory(plain)) or path


@functools.cache
def _in_memory(content: bytes) -> str | None:
    """The descriptor stays open, because some libraries read the file again for each connection."""
    # Portable builds of Python, such as those of uv, lack os.memfd_create.
    create = getattr(ctypes.CDLL(None), "memfd_create", None)
    descriptor = create(b"natsops", _MFD_CLOEXEC) if create else -1
    if descriptor < 0:
        return None
    write_all(descriptor, content)
    return f"/proc/self/fd/{descriptor}"


# ------------------------------------------------------------
# Write files safely: create them exclusively, with random names, and move them into place in one step.
#
# No other module of the collection opens a file for writing. A test checks that.


def open_directory(path: AnyPath, *, follow: bool = True, within: int | None = None) -> int:
    """Open a directory and return its descriptor. Later steps use this directory even if the path changes.

    Only the last part of the path must not be a link, unless `follow` is set. `within` is the descriptor of the
    parent.
    """
    try:
        return os.open(path, _DIRECTORY if follow else _DIRECTORY | os.O_NOFOLLOW, dir_fd=within)
    except OSError as exc:
        if exc.errno == errno.ENOTDIR and not follow and _is_link(path, within):
            raise FileError(errno.ELOOP, "it is a symbolic link", os.fspath(path)) from None
        raise explained(exc, path, within) from exc


def _is_link(path: AnyPath, within: int | None) -> bool:
    try:
        return stat.S_ISLNK(os.stat(path, dir_fd=within, follow_symlinks=False).st_mode)
    except OSError:
        return False


@contextlib.contextmanager
def _new_entry(
    path: AnyPath, within: int | None, like: os.stat_result | None
) -> t.Iterator[tuple[AnyPath, int | None, Owner | None]]:
    """Yield the name, the parent's descriptor and the owner for a new entry. The owner is `None` for this user.

    `like`: the file or directory that decides on the owner, if that is not the parent.
    """
    parent, name = os.path.split(path)
    if os.geteuid() != 0 or not owner_to_keep(like or os.stat((parent or ".") if within is None else within)):
        yield path, within, None
        return
    # The owner can replace the parent at any time. The one that decides has to be the one that gets the entry.
    with closing(open_directory(parent or ".", within=within)) as opened:
        yield name, opened, owner_to_keep(like or os.fstat(opened))


def _open_new(path: AnyPath, flags: int, within: int | None, like: os.stat_result | None) -> int:
    with explaining(path, within), _new_entry(path, within, like) as (name, parent, owner):
        make = functools.partial(os.open, name, flags, 0o600, dir_fd=parent)
        if owner is None:
            return make()
        descriptor = create_as(owner, make)
        hand_over(descriptor, owner)
        return descriptor


def create(
    path: AnyPath, *, within: int | None = None, append: bool = False, like: os.stat_result | None = None
) -> int:
    """Create a file of mode 0600 and return its descriptor. Raises FileError if the name exists, also as a link."""
    return _open_new(path, _NEW | os.O_APPEND if append else _NEW, within, like)


def make_directory(path: AnyPath, *, within: int | None = None, like: os.stat_result | None = None) -> None:
    """Create a directory of mode 0700. Raises the errors of `os.mkdir`."""
    with _new_entry(path, within, like) as (name, parent, owner):
        make = functools.partial(os.mkdir, name, 0o700, dir_fd=parent)
        if owner is None:
            make()
            return
        create_as(owner, make)
        with closing(open_directory(name, follow=False, within=parent)) as made:
            hand_over(made, owner)


def make_directories(path: str) -> None:
    """Create a directory and its missing parents, readable for their owner only."""
    path = os.path.abspath(path)
    # If it cannot be inspected, it cannot be created either, and that error says why.
    if os.path.isdir(path):
        return
    make_directories(os.path.dirname(path))
    try:
        make_directory(path)
    except FileExistsError:
        if not os.path.isdir(path):
            raise


def make_link(target: str, name: str, within: int) -> None:
    """Create a symbolic link."""
    with _new_entry(name, within, None) as (_name, parent, owner):
        make = functools.partial(os.symlink, target, name, dir_fd=parent)
        if owner is None:
            make()
        else:
            create_as(owner, make)


def open_emptied(path: AnyPath) -> int:
    """Empty a file, or create it, and return a descriptor that appends to it. A link is replaced by the file."""
    replace_file(path, b"")
    with explaining(path):
        return os.open(path, os.O_WRONLY | os.O_APPEND | os.O_CLOEXEC | os.O_NOFOLLOW)


def replace_files(texts: t.Mapping[str, str]) -> None:
    """`replace_file` for each path, which may begin with `~`. Creates their directories."""
    for name, text in texts.items():
        path = os.path.abspath(os.path.expanduser(name))
        make_directories(os.path.dirname(path))
        replace_file(path, text.encode())


def write_all(descriptor: int, content: bytes | memoryview) -> None:
    """Write every byte."""
    view = memoryview(content)
    while view:
        view = view[os.write(descriptor, view) :]


def write_chunks(path: AnyPath, chunks: t.Iterable[bytes], *, sync: bool) -> None:
    """Create a file from chunks. Errors of their source pass as they are."""
    with closing(create(path)) as descriptor:
        for chunk in chunks:
            write_all(descriptor, chunk)
        if sync:
            os.fsync(descriptor)


def write_new(
    path: AnyPath,
    content: bytes,
    *,
    sync: bool = False,
    within: int | None = None,
    mode: int | None = None,
    like: os.stat_result | None = None,
) -> None:
    """Create a file with this content. `like`: as in `_new_entry`."""
    with closing(create(path, within=within, like=like)) as descriptor, explaining(path):
        write_all(descriptor, content)
        if mode is not None:
            _set_mode(descriptor, mode)
        if sync:
            os.fsync(descriptor)


@contextlib.contextmanager
def if_supported(numbers: t.Container[int | None] = UNSUPPORTED) -> t.Iterator[None]:
    """End the block without an error if the file system lacks what it uses."""
    try:
        yield
    except OSError as exc:
        if exc.errno not in numbers:
            raise


def _set_mode(descriptor: int, mode: int) -> None:
    """On a share without modes, the mount options decide who may read."""
    with if_supported():
        os.fchmod(descriptor, mode)


def temporary_name(name: str) -> str:
    """Return a hidden random name for a file that will replace `name`."""
    return f"{_prefix(name)}{secrets.token_hex(8)}"


def _prefix(name: str) -> str:
    return f".{os.fsdecode(os.fsencode(name)[:_LONGEST])}{_TAG}-"


def is_temporary(name: str, of: str) -> bool:
    """Say whether a name is that of a temporary file for `of`. Older versions used one without a number."""
    return name.startswith(_prefix(of)) or name == f".{of}{_TAG}"


def replace_file(
    path: AnyPath,
    content: bytes,
    *,
    same: tuple[int, int] | None = None,
    within: int | None = None,
    mode: int | None = None,
) -> None:
    """Replace a file in one step. A reader sees the old content or the new one, never a part.

    - If the name is a link, the file replaces the link. The link's target stays as it is.
    - `same`: device and inode that the directory must have.
    - `within`: descriptor of the directory. Then only the last part of `path` counts.
    - `mode`: permissions of the file, if others may read it. If all may, it keeps the owner of the old file.
    """
    with replacing(path, same=same, within=within, mode=mode) as descriptor, naming(path):
        write_all(descriptor, content)


@contextlib.contextmanager
def naming(path: AnyPath) -> t.Iterator[None]:
    """Raise each OSError of the block as a FileError about `path`, in place of its temporary file."""
    try:
        yield
    except OSError as exc:
        raise FileError(exc.errno or 0, explained(exc, path).strerror or str(exc), os.fspath(path)) from exc


@contextlib.contextmanager
def replacing(
    path: AnyPath, *, same: tuple[int, int] | None = None, within: int | None = None, mode: int | None = None
) -> t.Iterator[int]:
    """As `replace_file`, for a block that writes to the new file's descriptor. An error removes that file."""
    parent, name = os.path.split(os.path.abspath(path))
    with closing(os.dup(within) if within is not None else open_directory(parent)) as offset:
        found = os.fstat(offset)
        if same is not None and same != (found.st_dev, found.st_ino):
            text = "the directory was replaced during this run"
            raise FileError(errno.ESTALE, text, parent, "Check for other processes that write there, then run again")
        _clear_stale(offset, name)
        temporary = temporary_name(name)
        try:
            with naming(path):
                like = _owned_file(name, offset) if (mode or 0) & stat.S_IROTH else None
                descriptor = create(temporary, within=offset, like=like)
            with closing(descriptor):
                yield descriptor
                with naming(path):
                    if mode is not None:
                        _set_mode(descriptor, mode)
                    os.fsync(descriptor)
            with naming(path):
                os.replace(temporary, name, src_dir_fd=offset, dst_dir_fd=offset)
                sync_names(offset)
        except BaseException:
            with contextlib.suppress(OSError):
                os.unlink(temporary, dir_fd=offset)
            raise


def _owned_file(name: str, within: int) -> os.stat_result | None:
    """The status of a regular file of another user than root. In a sticky directory, that user can replace no other."""
    with contextlib.suppress(FileNotFoundError):
        found = os.stat(name, dir_fd=within, follow_symlinks=False)
        return found if stat.S_ISREG(found.st_mode) and found.st_uid else None
    return None


def _clear_stale(offset: int, name: str) -> None:
    """Remove temporary files that killed runs left behind."""
    with contextlib.suppress(OSError):
        for entry in os.listdir(offset):
            if is_temporary(entry, name):
                about = os.stat(entry, dir_fd=offset, follow_symlinks=False)
                if not stat.S_ISDIR(about.st_mode) and time.time() - about.st_mtime > _STALE:
                    os.unlink(entry, dir_fd=offset)


def open_lock(
    path: AnyPath, *, within: int | None = None, new: bool = False, like: os.stat_result | None = None
) -> int:
    """Open a lock file, or create it, and return its descriptor. Raises FileError if it is not a regular file."""
    return _require_lock(_open_new(path, _LOCK | os.O_CREAT | (os.O_EXCL if new else 0), within, like), path)


def _require_lock(descriptor: int, path: AnyPath) -> int:
    found = os.fstat(descriptor)
    # With a second hard link, the lock's text would also appear in another file.
    if not stat.S_ISREG(found.st_mode) or found.st_nlink > 1:
        os.close(descriptor)
        raise FileError(
            errno.EINVAL,
            "it is not a regular file, or it has multiple hard links",
            os.fspath(path),
            "Remove it, then run again",
        )
    return descriptor


def take_lock(descriptor: int, *, shared: bool = False) -> None:
    """Lock an open file until it is closed. Raises BlockingIOError if another process has it, and NoLocksError."""
    try:
        fcntl.flock(descriptor, (fcntl.LOCK_SH if shared else fcntl.LOCK_EX) | fcntl.LOCK_NB)
    except OSError as exc:
        if exc.errno == errno.EACCES:  # how SMB reports a conflict
            raise BlockingIOError(errno.EAGAIN, os.strerror(errno.EAGAIN)) from exc
        if exc.errno in _UNAVAILABLE:
            name = "Lock file"
            with contextlib.suppress(OSError):
                name = os.readlink(f"/proc/self/fd/{descriptor}")
            raise NoLocksError(errno.ENOLCK, "its file system does not support locks", name) from exc
        raise


def open_existing_lock(path: AnyPath, *, within: int | None = None) -> int:
    """Open the lock file of another run. Raises FileNotFoundError and FileError."""
    with explaining(path, within):
        return _require_lock(os.open(path, _LOCK, dir_fd=within), path)


def copy_file(source: AnyPath, target: AnyPath, kind: Kind) -> None:
    """Copy the regular file `source` to the new file `target`."""
    with closing(open_descriptor(source, kind)) as reader, closing(create(target)) as writer, explaining(target):
        # A file server copies by itself, and may share the blocks. If that fails, the second loop does the rest.
        with contextlib.suppress(OSError):
            while hasattr(os, "copy_file_range") and os.copy_file_range(reader, writer, 1 << 30):
                pass
        while block := os.read(reader, 1 << 20):
            write_all(writer, block)


def create_file(path: AnyPath) -> t.BinaryIO:
    """`create` as a file object that can seek."""
    return os.fdopen(create(path), "wb")


def scratch_file(parent: AnyPath, prefix: str) -> t.Any:
    """Open a temporary file that disappears when it is closed. Its `name` is a number if it has no name."""
    # With /proc, another process can open the file through this process, so it needs no name.
    maker = tempfile.TemporaryFile if os.path.isdir("/proc/self/fd") else tempfile.NamedTemporaryFile
    with explaining(parent):
        return maker(prefix=prefix, dir=parent)


def scratch_directory(parent: AnyPath, prefix: str) -> str:
    """Create a directory of mode 0700 with a random name, and return its path."""
    with explaining(parent):
        return tempfile.mkdtemp(prefix=prefix, dir=parent)


def sync(path: AnyPath) -> None:
    """Write a regular file or a directory to disk (fsync)."""
    is_directory = stat.S_ISDIR(os.lstat(path).st_mode)
    descriptor = open_directory(path, follow=False) if is_directory else open_descriptor(path, ANY)
    with closing(descriptor), explaining(path):
        (sync_names if is_directory else os.fsync)(descriptor)


def sync_names(directory: int) -> None:
    """Write an open directory to disk. Some shares cannot: their server does it with each change of a name."""
    with if_supported(_UNAVAILABLE):
        os.fsync(directory)


# ------------------------------------------------------------
# Errors about files, each with its reason and a remedy.


class FileError(OSError):
    """The file has the wrong type or size, or the system refuses access to it. `remedy` says what to do.

    It is an OSError with `errno`, `strerror` (the reason) and `filename`.
    """

    error = "file_refused"

    def __init__(self, number: int, reason: str, path: str, remedy: str = "") -> None:
        super().__init__(number, reason, path)
        self.remedy = remedy or _REMEDIES.get(number, _UNKNOWN)

    def __str__(self) -> str:
        return f"{shown(self.filename)}: {self.strerror}. {self.remedy}."


class UnreadableError(FileError):
    """Access was denied, or the disk failed. So the file may exist and be intact: it is neither missing nor damaged."""

    def __str__(self) -> str:
        return f"Cannot read {super().__str__()}"


class NoLocksError(FileError):
    """The file system has no locks, as NFS without its lock service. So it is unknown who else uses the file."""


def explained(exc: OSError, path: str | os.PathLike[str], within: int | None = None) -> OSError:
    """Return the error with its reason and remedy. A FileNotFoundError stays as it is.

    `within`: the descriptor of the directory that `path` is relative to.
    """
    if isinstance(exc, (FileError, FileNotFoundError)):
        return exc
    name = os.fsdecode(path)
    if within is not None and isinstance(exc, PermissionError):
        with contextlib.suppress(OSError):  # without /proc, the name has to do
            name = os.path.join(os.readlink(f"/proc/self/fd/{within}"), name)
    return FileError(exc.errno or 0, why(exc, name), name)


@contextlib.contextmanager
def explaining(path: AnyPath, within: int | None = None) -> t.Iterator[None]:
    """Raise each OSError of the block as `explained` returns it."""
    try:
        yield
    except OSError as exc:
        raise explained(exc, path, within) from exc


def read_error(exc: OSError, path: str | os.PathLike[str], within: int | None = None) -> OSError:
    """As `explained`, for reading. The result is an UnreadableError unless the error says what is at the path."""
    error = explained(exc, path, within)
    if error is exc or exc.errno in _CONCLUSIVE:
        return error
    return UnreadableError(error.errno or 0, error.strerror or "", error.filename)


def why(exc: BaseException, path: str = "") -> str:
    """Return the reason of an error for the middle of a sentence. `path`: of the file, if the error lacks it."""
    if not isinstance(exc, OSError):
        return shown(str(exc)) or type(exc).__name__
    reason = exc.strerror or str(exc) or type(exc).__name__
    if isinstance(exc, FileError):
        return shown(reason)
    path = path or str(exc.filename)
    if isinstance(exc, PermissionError) and os.path.isabs(path):
        reason += f": {who_denies(path)}"
    return _WORDS.get(exc.errno or 0) or shown(reason)


def unreadable(exc: OSError, *, named: bool = False) -> str:
    """Return the end of a sentence about a file: the reason and the remedy. `named` adds its path."""
    path = f"{shown(exc.filename)}: " if named else ""
    remedy = exc.remedy if isinstance(exc, FileError) else _REMEDIES.get(exc.errno or 0, _UNKNOWN)
    return f"cannot be read: {path}{why(exc)}. {remedy}."
