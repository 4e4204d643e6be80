# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Creates directories, and syncs written files to the disk."""

from __future__ import annotations

import ctypes
import os
import typing as t

from .._files.trees import directory
from .._files.writing import sync

_libc = ctypes.CDLL(None, use_errno=True)
# From this many directories on, one sync of the whole file system is faster than three for each directory.
_MANY = 4
_SYNC_FILE_RANGE_WRITE = 2


def make_directories(path: str) -> None:
    """Create a directory and its missing parents, readable for this user only."""
    missing, path = [], os.path.abspath(path)
    while not os.path.isdir(path):
        missing.append(path)
        path = os.path.dirname(path)
    for one in reversed(missing):
        try:
            os.mkdir(one, 0o700)
        except FileExistsError:
            if not os.path.isdir(one):
                raise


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
