# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The directory of an account's backup without sets. It may contain only directories of streams."""

from __future__ import annotations

import os
import typing as t

from ..._files.trees import directory as opened
from ..._files.trees import remove_tree
from ..._text.note import Note
from ..directory import Workplace, check_directory_path, interrupted_below, looks_like_backup, os_errors
from ..disk import make_directories
from ..errors import PathError
from ..stream_directory import foreign_entries


def check_account_directory(path: str) -> None:
    """Refuse a directory that has anything other than backups of streams. Raises PathError."""
    check_directory_path(path)
    if not os.path.isdir(path):
        return
    debris = interrupted_below(path)
    for name in sorted(set(os.listdir(path)).difference(*debris.values())):
        if not os.path.isdir(os.path.join(path, name)) or os.path.islink(os.path.join(path, name)):
            raise PathError(
                f"path {path} is not the backup of an account: it holds the file {name}. Nothing was changed. Give an"
                " empty directory, or one that has only backups of streams, each in a directory with the stream's"
                " name.",
                error="path_not_backup",
            )


def prepare_account_directory(path: str) -> None:
    """Create the directory, and remove what killed runs left in it. Raises PathError, LockedError."""
    with os_errors(path):
        make_directories(path)
        for name in interrupted_below(path):
            with Workplace(os.path.join(path, name)):
                pass  # entering removes it


def backups_in(path: str) -> list[str]:
    """The names of the streams that have a backup in the directory."""
    names = os.listdir(path) if os.path.isdir(path) else ()
    return [name for name in names if not name.startswith(".") and looks_like_backup(os.path.join(path, name))]


def clean_account_directory(
    path: str, existing: t.Collection[str], *, prune: bool, check: bool
) -> tuple[bool, list[Note]]:
    """Remove backups of streams that no longer exist, if C(prune) is set; else return warnings that name them.

    Also returns whether any backup was removed, or with C(check) would be.
    """
    warnings: list[Note] = []
    pruned = False
    for name in sorted(os.listdir(path)) if os.path.isdir(path) else ():
        directory = os.path.join(path, name)
        if name in existing or name.startswith("."):
            continue
        if not os.path.isdir(directory) or foreign_entries(directory):
            warnings.append(
                Note("unknown_directory", f"{directory} is not the backup of a stream. It was not changed.")
            )
        elif not prune:
            warnings.append(
                Note(
                    "stream_deleted",
                    f"stream {name}: the stream no longer exists, but {directory} still has its backup. A restore of"
                    " the account does not use it. Set prune to remove it.",
                )
            )
        else:
            pruned = True
            if not check:
                with os_errors(directory), opened(path, follow=False) as place:
                    remove_tree(name, place)
    return pruned, warnings
