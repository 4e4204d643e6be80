# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Says what is at a path. Unreadable is not absent: each function raises UnreadableError if it cannot tell.

`os.path.exists`, `glob` and their like hide such errors. A test keeps them out of the collection's modules.
"""

from __future__ import annotations

import os
import stat

from .files import AnyPath, UnreadableError, read_error

#: mkfs creates it for root, at the top of each file system.
_LOST_AND_FOUND = "lost+found"


def status(path: AnyPath, *, follow: bool = False, within: int | None = None) -> os.stat_result | None:
    """What `os.stat` says; `None` if nothing is there. `within`: the descriptor of the parent."""
    try:
        return os.stat(path, dir_fd=within, follow_symlinks=follow)
    except ValueError:  # a NUL in the name
        return None
    except OSError as exc:
        _raise_unless_absent(exc, path, within)
        return None


def _raise_unless_absent(exc: OSError, path: AnyPath, within: int | None = None) -> None:
    error = read_error(exc, path, within)
    if isinstance(error, UnreadableError):
        raise error from exc


def exists(path: AnyPath, *, follow: bool = False) -> bool:
    """Whether there is an entry of any type. With `follow`, a link counts only if its target exists."""
    return status(path, follow=follow) is not None


def is_dir(path: AnyPath, *, follow: bool = True) -> bool:
    """Whether the path is a directory. With `follow`, a link to one counts too."""
    found = status(path, follow=follow)
    return found is not None and stat.S_ISDIR(found.st_mode)


def is_regular(path: AnyPath, *, follow: bool = False) -> bool:
    """Whether the path is a regular file. With `follow`, a link to one counts too."""
    found = status(path, follow=follow)
    return found is not None and stat.S_ISREG(found.st_mode)


def is_link(path: AnyPath) -> bool:
    """Whether the path is a symbolic link."""
    found = status(path)
    return found is not None and stat.S_ISLNK(found.st_mode)


def entries(path: str) -> list[os.DirEntry[str]]:
    """The entries of a directory, sorted by name; none if there is no such directory.

    A `lost+found` that this user may not read is left out.
    """
    try:
        with os.scandir(path) as listed:
            found = sorted(listed, key=lambda entry: entry.name)
    except OSError as exc:
        _raise_unless_absent(exc, path)
        return []
    return [entry for entry in found if entry.name != _LOST_AND_FOUND or os.access(entry.path, os.R_OK)]


def names_in(path: str) -> list[str]:
    """The names of `entries`."""
    return [entry.name for entry in entries(path)]


def subdirectories(path: str) -> list[str]:
    """The paths of the directories among `entries`, without hidden ones and links."""
    return [one.path for one in entries(path) if not one.name.startswith(".") and one.is_dir(follow_symlinks=False)]


def files_below(path: str) -> dict[str, os.stat_result]:
    """All entries of a tree that are not directories, by path. Links are not followed."""
    found: dict[str, os.stat_result] = {}
    for entry in entries(path):
        if about := status(entry.path):
            found.update(files_below(entry.path) if stat.S_ISDIR(about.st_mode) else {entry.path: about})
    return found


def require_readable(path: str) -> None:
    """Raise UnreadableError if this user cannot list or enter a directory."""
    if not os.access(path, os.R_OK | os.X_OK):
        try:
            os.listdir(os.path.join(path, os.curdir))
        except OSError as exc:
            _raise_unless_absent(exc, path)


def is_empty(path: str) -> bool:
    """Whether the path is a directory without entries."""
    return not entries(path) and is_dir(path)


def nearest_existing(path: str) -> str:
    """The absolute path if it exists, else the nearest of its parents that does."""
    path = os.path.abspath(path)
    while not exists(path, follow=True):
        path = os.path.dirname(path)
    return path
