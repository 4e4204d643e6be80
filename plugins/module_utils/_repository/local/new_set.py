# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Creates and removes sets. Unchanged backups are hard links, the set's file is written last, then `latest` moves.

The account's directory stays open meanwhile, so nobody can redirect the changes with a symbolic link.
"""

from __future__ import annotations

import contextlib
import os
import typing as t

from ..._base.directories import directory, link_file, remove_tree, require_same, sync_directories
from ..._base.files import (
    DATA,
    copy_file,
    if_supported,
    is_temporary,
    make_directory,
    make_link,
    sync_names,
    temporary_name,
    write_new,
)
from ..._base.lookup import is_regular, require_readable
from ..checks.backup import inspect
from .directory import STREAM_FILES, os_errors
from .set_file import SetFile, set_path, store
from .sets import LATEST, MARK, is_set_name, mark_of


def clear_unfinished(path: str) -> list[str]:
    """Remove sets that a killed run did not finish; returns their names. Needs the account's lock.

    It removes only sets with the mark of such a run. A set that lost its file in another way is kept.
    """
    cleared = []
    with os_errors(path), directory(path, follow=False) as account:
        for entry in sorted(os.listdir(account)):
            name, tag, rest = entry[1:].partition(f".{MARK}")
            if entry.startswith(".") and tag and not rest and is_set_name(name):
                # If the set has its file, it is finished: only the mark has to go.
                if not is_regular(set_path(os.path.join(path, name))):
                    with contextlib.suppress(FileNotFoundError):
                        remove_tree(name, account)
                    cleared.append(name)
                os.unlink(entry, dir_fd=account)
            elif _left(entry):
                remove_tree(entry, account)
    return cleared


def _left(entry: str) -> bool:
    """Whether an entry is a temporary file of a set's file or of `latest`."""
    name = entry[1:].partition(".")[0]
    return is_temporary(entry, LATEST) or (is_set_name(name) and is_temporary(entry, set_path(name)))


def link_stream(source: str, target: str, *, copy: bool = False) -> int:
    """Create the directory `target` with hard links to the files of the backup `source`; returns its size in bytes.

    With `copy`, or without hard links in the file system, they are copied. Other files are left out.
    """
    with os_errors(target):
        require_readable(source)
        make_directory(target)
        size = 0
        for name in sorted(STREAM_FILES.intersection(os.listdir(source))):
            one, other = os.path.join(source, name), os.path.join(target, name)
            if not is_regular(one):
                continue
            (copy_file if copy else link_file)(one, other, DATA)
            size += os.lstat(other).st_size
        return size


def link_verified(source: str, target: str, stream: str) -> str:
    """Check a backup, then `link_stream`; returns what is wrong with the backup, or an empty text."""
    backup = inspect(source, "digest")
    if not backup.valid or backup.stream != stream:
        return backup.problems[0].message if backup.problems else f"it is a backup of stream {backup.stream}"
    link_stream(source, target)
    return ""


def publish_set(path: str, stage: str, name: str, about: SetFile) -> str:
    """Move a finished set from `stage` to its place, write its file, and point `latest` to it; returns its path."""
    final = os.path.join(path, name)
    with os_errors(final), directory(path, follow=False) as account:
        with directory(stage, follow=False) as staged:
            sync_directories([entry.path for entry in os.scandir(stage)])
            sync_names(staged)
        write_new(mark_of(name), b"", within=account)
        sync_names(account)
        os.rename(stage, name, dst_dir_fd=account)
        store(final, about, within=account)
        _point(account, name)
        os.unlink(mark_of(name), dir_fd=account)
        sync_names(account)
        require_same(path, account)
    return final


def point_latest(path: str, name: str) -> None:
    """Point the link `latest` to a set, in one step. Without symbolic links, `latest_set` finds the set instead."""
    with os_errors(path), directory(path, follow=False) as account:
        _point(account, name)


def _point(account: int, name: str) -> None:
    temporary = temporary_name(LATEST)
    with if_supported():
        make_link(name, temporary, account)
    try:
        os.replace(temporary, LATEST, src_dir_fd=account, dst_dir_fd=account)
    except FileNotFoundError:
        # A link from another mount, or the file that stands for it here, would go on naming an old set.
        with contextlib.suppress(FileNotFoundError):
            os.unlink(LATEST, dir_fd=account)
    except OSError:
        os.unlink(temporary, dir_fd=account)
        raise
    sync_names(account)


def remove_set(path: str, name: str) -> None:
    """Remove a set."""
    with removing(path, name):
        pass


@contextlib.contextmanager
def removing(path: str, name: str) -> t.Iterator[None]:
    """Remove a set at the end of the block. Its file goes first, so that a half removed set never looks finished."""
    with os_errors(os.path.join(path, name)), directory(path, follow=False) as account:
        write_new(mark_of(name), b"", within=account)
        sync_names(account)
        with contextlib.suppress(FileNotFoundError):
            os.unlink(set_path(name), dir_fd=account)
        yield
        remove_tree(name, account)
        os.unlink(mark_of(name), dir_fd=account)
        sync_names(account)
