# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Writes directories so that they appear complete or not at all.

A new backup is written into a hidden directory beside the final one, synced, and then swapped with the earlier backup.
A killed run leaves only hidden files, which the next run removes.
"""

from __future__ import annotations

import contextlib
import errno
import os
import re
import typing as t

from ..._base import directories
from ..._base.files import (
    FileError,
    UnreadableError,
    is_temporary,
    make_directories,
    make_directory,
    open_directory,
    why,
)
from ..._base.lookup import exists, is_dir, is_link, names_in, nearest_existing, status
from ..._base.owners import who_denies
from ..._base.paths import is_address, wrong_in_name
from ..._base.text import shown
from ..._snapshot.increments.join import MOST_FILES
from ..errors import PathError
from .lock_file import LockFile

_LATEST = "latest"
SET_NAME = re.compile(r"[0-8]\d{7}T\d{6}Z")
BACKUP_JSON = "backup.json"
MANIFEST = "manifest.json"
CHECKED = "checked.json"
DRILLED = "drill.json"
MERGES = "merges.json"
DATA_V1 = "stream.tar.s2"
DATA_V2 = "stream.arc.s2"
#: In a directory with increments: the backup.json of the backup that they follow. Under this name, the nats command
#: line refuses the directory. Otherwise it would restore the backup without its increments, and call that a success.
BASE_JSON = "base.json"
#: The files with increments, in order.
TAILS = tuple(f"tail-{number:02}.s2" for number in range(MOST_FILES))
STREAM_FILES = frozenset((BACKUP_JSON, BASE_JSON, MANIFEST, CHECKED, DRILLED, MERGES, DATA_V1, DATA_V2, *TAILS))

_TAG = "natsops"
# The names of the hidden directories are longer, and a name has at most 255 bytes.
_LONGEST = 220


def _hidden(path: str, suffix: str) -> str:
    parent, name = os.path.split(path)
    return os.path.join(parent, f".{name}.{_TAG}-{suffix}")


def looks_like_backup(path: str) -> bool:
    """Whether a directory has any file of a stream's backup."""
    return any(exists(os.path.join(path, name)) for name in (BACKUP_JSON, DATA_V1, DATA_V2, MANIFEST))


def has_increments(path: str) -> bool:
    """Whether the backup of a stream in this directory has increments."""
    return exists(os.path.join(path, BASE_JSON))


def normal_path(path: str) -> str:
    """The absolute path without a trailing slash. Symbolic links are not resolved. Raises PathError.

    Where `latest` is missing, as on a share without symbolic links, the path has the name of the newest set instead.
    """
    if not path.strip() or "\0" in path:
        raise PathError(f"path {path!r} is empty or contains a NUL character. Specify the backup directory.")
    if is_address(path):
        raise PathError(
            f"path {path} is an object store URL, but a local directory is required. To download backups, use "
            "jetstream_backup_fetch."
        )
    path = os.path.abspath(path)
    account, found, below = f"{path}/".rpartition(f"/{_LATEST}/")
    with contextlib.suppress(UnreadableError):  # using the path reports that
        if found and not exists(f"{account}/{_LATEST}") and (name := latest_set(account)):
            return os.path.normpath(os.path.join(account, name, below))
    return path


def latest_set(path: str) -> str:
    """The set that `latest` stands for in an account's directory; empty if there is none. Raises UnreadableError."""
    with contextlib.suppress(OSError):  # it is no link
        return os.readlink(os.path.join(path, _LATEST))
    there = set(names_in(path))
    return max((name for name in there if f"{name}.json" in there and SET_NAME.fullmatch(name)), default="")


def check_directory_path(path: str) -> None:
    """Refuse a path that is a symbolic link, a file, or cannot be written to. Raises PathError."""
    try:
        folder = nearest_existing(path)
    except UnreadableError as exc:
        raise _not_writable(path, why(exc)) from exc
    if is_link(path):
        raise PathError(
            f"path {path} is a symbolic link to {os.readlink(path)}. Specify the target directory.",
            error="path_symlink",
        )
    if folder == os.path.abspath(path) and not is_dir(path):
        raise PathError(f"path {path} is a file. Specify a directory, or remove the file.", error="path_not_directory")
    if len(os.fsencode(os.path.basename(path))) > _LONGEST:
        raise PathError(f"path {path}: the last component is longer than {_LONGEST} bytes. Use a shorter name.")
    if not is_dir(folder):
        raise PathError(
            f"path {path} cannot be created: {folder} is a file. Choose another path.", error="path_not_directory"
        )
    parent = os.path.dirname(path)
    for directory in [folder, parent] if is_dir(parent) else [folder]:
        if os.statvfs(directory).f_flag & os.ST_RDONLY:
            raise _not_writable(path, f"{directory} is on a read-only file system")
        if not os.access(directory, os.W_OK | os.X_OK):
            raise _not_writable(path, f"cannot write to {directory}: {who_denies(directory)}")


def _not_writable(path: str, reason: str) -> PathError:
    return PathError(
        f"path {path} is not writable: {reason}. Change its permissions, or choose another path.",
        error="path_not_writable",
    )


@contextlib.contextmanager
def os_errors(path: str) -> t.Iterator[None]:
    """Turn system errors into a PathError that names the path."""
    try:
        yield
    except OSError as exc:
        raise path_error(path, exc) from exc


def path_error(path: str, exc: OSError) -> PathError:
    """The PathError for a system error."""
    if isinstance(exc, UnreadableError):
        return PathError(str(exc), error=exc.error)
    text = why(exc)
    if exc.errno in (errno.ENOSPC, errno.EDQUOT, errno.EFBIG):
        return PathError(
            f"Not enough free space for backup {path}: {text}. Earlier backups are unchanged. Free up space, or "
            "choose another path.",
            error="no_space",
        )
    refused = exc.errno in (errno.EPERM, errno.EACCES, errno.EROFS, errno.ENOENT)
    word = "path_symlink" if exc.errno == errno.ELOOP else "path_not_writable" if refused else "path_invalid"
    remedy = exc.remedy if isinstance(exc, FileError) else "Check the directory and its permissions"
    at = f" ({shown(exc.filename)})" if exc.filename and str(exc.filename) != path else ""
    return PathError(f"Cannot write to path {path}: {text}{at}. {remedy}.", error=word)


class Staging:
    """The lock on one backup directory, and the hidden directory `stage` beside it where a new backup is written.

    Use as a context manager. On entry, it takes the lock (LockedError if another run has it) and removes what killed
    runs left. On exit, it removes `stage` and the lock. The parent directory stays open meanwhile, so all changes
    happen there even if somebody moves or replaces the path.

    If root runs this, the lock and `stage` belong to the owner of `path`, or of its parent if it does not exist yet.

    `brief`: as in `LockFile`. `private`: `stage` belongs to this user in any case.
    """

    def __init__(self, path: str, *, brief: bool = False, private: bool = False) -> None:
        self.path = path
        self._private = private
        self._brief = brief
        self._name = os.path.basename(path)
        self._lock: LockFile | None = None
        self._parent = -1
        self.stage = ""

    def __enter__(self) -> Staging:
        with os_errors(self.path):
            make_directories(os.path.dirname(self.path))
            self._parent = open_directory(os.path.dirname(self.path))
            try:
                like = status(self._name, within=self._parent)
                self._lock = LockFile(self.path, _hidden(self.path, "lock"), self._parent, brief=self._brief, like=like)
                self._lock.take()
                self._clear_debris()
                # What is like the root directory belongs to root.
                stage = directories.make_hidden(
                    self._prefix(), self._parent, os.stat(os.sep) if self._private else like
                )
                self.stage = os.path.join(os.path.dirname(self.path), stage)
            except BaseException:
                self._release()
                raise
        return self

    def _prefix(self) -> str:
        return os.path.basename(_hidden(self.path, "stage-"))

    def __exit__(self, *exc_info: object) -> None:
        with contextlib.suppress(OSError):
            directories.remove_tree(os.path.basename(self.stage), self._parent)
        self._release()

    def _release(self) -> None:
        if self._lock is not None:
            self._lock.release()
            self._lock = None
        if self._parent >= 0:
            os.close(self._parent)
            self._parent = -1

    def _clear_debris(self) -> None:
        old = os.path.basename(_hidden(self.path, "old"))
        if directories.is_directory(old, self._parent) and not directories.is_there(self._name, self._parent):
            # The run was killed between the two renames of `_replace`: the earlier backup moves back.
            os.rename(old, self._name, src_dir_fd=self._parent, dst_dir_fd=self._parent)
        prefix, set_file = self._prefix(), f"{self._name}.json"
        # The parent can be a repository with thousands of accounts.
        for name in [one for one in os.listdir(self._parent) if one.startswith(".")]:
            if name == old or name.startswith(prefix) or is_temporary(name, set_file):
                try:
                    directories.remove_tree(name, self._parent)
                except FileError as exc:
                    # A killed run of root can leave files in its stage. They do no harm, and root removes them.
                    if exc.errno != errno.EACCES or name == old:
                        raise

    def make(self, name: str) -> str:
        """Create an empty directory in `stage`, mode 0700."""
        directory = os.path.join(self.stage, name)
        with os_errors(self.path):
            make_directory(directory)
        return directory

    def publish(self, made: str, final: str) -> None:
        """Move a finished, synced directory to `final`, and remove the earlier one.

        `final` is the path of this workplace, or a directory in it.
        """
        with os_errors(final), self.publishing(os.path.dirname(final)) as move:
            move(made, final)

    @contextlib.contextmanager
    def publishing(self, above: str) -> t.Iterator[t.Callable[[str, str], None]]:
        """A function that does what `publish` does, for many directories in `above`. Both raise OSError."""
        with contextlib.ExitStack() as opened:
            directory = self._parent
            if above == self.path:
                directory = opened.enter_context(directories.directory(self._name, follow=False, within=self._parent))
            stage = opened.enter_context(
                directories.directory(os.path.basename(self.stage), follow=False, within=self._parent)
            )
            yield lambda made, final: self._move(os.path.basename(made), stage, os.path.basename(final), directory)
            directories.require_same(above, directory)

    def _move(self, made: str, stage: int, name: str, directory: int) -> None:
        if not directories.is_there(name, directory):
            os.rename(made, name, src_dir_fd=stage, dst_dir_fd=directory)
        elif directories.exchange(made, stage, name, directory):
            directories.remove_tree(made, stage)
        else:
            self._replace(made, stage, name, directory)

    def _replace(self, made: str, stage: int, name: str, directory: int) -> None:
        """Publish in two steps, if the file system cannot swap directories in one."""
        old = os.path.basename(_hidden(name, "old"))
        os.rename(name, old, src_dir_fd=directory, dst_dir_fd=directory)
        try:
            os.rename(made, name, src_dir_fd=stage, dst_dir_fd=directory)
        except OSError:
            os.rename(old, name, src_dir_fd=directory, dst_dir_fd=directory)
            raise
        # Move it in one step before it is deleted: a later run may put back what it finds under this name.
        os.rename(old, made, src_dir_fd=directory, dst_dir_fd=stage)
        directories.remove_tree(made, stage)


def clear_interrupted(path: str) -> None:
    """Remove what a killed run left beside `path`. Raises LockedError if the run is alive, and PathError."""
    # A run that has created its lock file and not yet locked it looks killed. It waits for a brief lock.
    with Staging(path, brief=True):
        pass


def interrupted_below(path: str) -> dict[str, list[str]]:
    """The backups right below `path` that a killed run did not finish, with the hidden entries of each."""
    found: dict[str, list[str]] = {}
    for entry in names_in(path):
        name, tag, _rest = entry.rpartition(f".{_TAG}-")
        if tag and name.startswith(".") and not wrong_in_name(name[1:], ours=True):
            found.setdefault(name[1:], []).append(entry)
    return found
