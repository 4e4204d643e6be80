# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Locks on files and directories of this host. The system frees them when their process ends."""

from __future__ import annotations

import collections
import contextlib
import os
import resource
import time
import typing as t

from .files import AnyPath, closing, open_directory, take_lock

# Open until the module ends.
_held = collections.deque[int]()


def hold(path: AnyPath) -> None:
    """Say that this process reads a directory, until it ends or calls `release_held`.

    Some network file systems have no such locks. Then nothing is said. A run over hundreds of accounts would have no
    file descriptor left, so it lets go of the directories that it has read first.
    """
    limit = resource.getrlimit(resource.RLIMIT_NOFILE)[0]
    if 0 < limit // 2 <= len(_held):
        os.close(_held.popleft())
    with contextlib.suppress(OSError):
        descriptor = open_directory(path)
        _held.append(descriptor)
        take_lock(descriptor, shared=True)


def release_held() -> None:
    """End what `hold` has said."""
    while _held:
        os.close(_held.pop())


def is_held(path: AnyPath) -> bool:
    """Whether another process reads a directory. Nobody reads one that is missing. Raises FileError."""
    try:
        descriptor = open_directory(path, follow=False)
    except FileNotFoundError:
        return False
    with closing(descriptor):
        try:
            return not _try_lock(descriptor)
        except OSError:
            return False  # This file system has no such locks.


@contextlib.contextmanager
def locked_directory(path: AnyPath, seconds: float) -> t.Iterator[bool]:
    """Wait for other runs that change a file of this directory, and keep them out.

    Yields false if another run still has the lock after so many seconds. A run that is stopped keeps it for ever.
    """
    with closing(open_directory(path)) as descriptor:
        end = time.monotonic() + seconds
        while not (locked := _try_lock(descriptor)) and time.monotonic() < end:
            time.sleep(0.05)
        yield locked


def _try_lock(descriptor: int) -> bool:
    try:
        take_lock(descriptor)
    except BlockingIOError:
        return False
    return True
