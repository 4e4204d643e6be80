# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Temporary directories that a later run removes if their owner was killed."""

from __future__ import annotations

import contextlib
import os
import signal
import stat

from .._files.reading import SMALL, read_bytes
from .._files.trees import remove_path
from .._files.writing import open_existing_lock, open_lock, replace_file, scratch_directory, take_lock

PREFIX = "natsops-private-"
# A directory without a lock of this name is not ours, whatever it is called.
_LOCK = "natsops.lock"
_PID = "pid"


class Scratch:
    """A directory of mode 0700 below C(parent). This process holds its lock until L(remove)."""

    def __init__(self, parent: str) -> None:
        self.path = ""
        self._lock: int | None = None
        path = scratch_directory(parent, PREFIX)
        try:
            lock = open_lock(os.path.join(path, _LOCK), new=True)
            take_lock(lock)
        except BaseException:
            _remove(path)
            raise
        self.path, self._lock = path, lock
        self.note_child(0)

    def note_child(self, pid: int) -> None:
        """Note a child process, so that the next run can end it if this process is killed."""
        replace_file(os.path.join(self.path, _PID), str(pid).encode())

    def remove(self) -> None:
        """Remove the directory and everything in it. A missing directory is fine."""
        if self._lock is None:
            return
        _remove(self.path)
        os.close(self._lock)
        self._lock = None


def _remove(path: str) -> None:
    """Remove the marks last. If this process is killed meanwhile, they let the next run remove the rest."""
    with contextlib.suppress(OSError):
        for name in set(os.listdir(path)) - {_LOCK, _PID}:
            remove_path(os.path.join(path, name))
        remove_path(path)


def clear(parent: str) -> list[str]:
    """Remove the directories of this user's killed runs below C(parent), and end their servers. Return the paths.

    Links, and directories of running processes or other users, stay as they are.
    """
    cleared = []
    with contextlib.suppress(OSError):
        for name in os.listdir(parent):
            path = os.path.join(parent, name)
            if name.startswith(PREFIX) and _was_debris(path):
                cleared.append(path)
    return cleared


def _was_debris(path: str) -> bool:
    """If a dead run left C(path) behind, remove it and return true."""
    try:
        found = os.lstat(path)
        if not stat.S_ISDIR(found.st_mode) or found.st_uid != os.geteuid() or found.st_mode & 0o077:
            return False
        lock = open_existing_lock(os.path.join(path, _LOCK))
        try:
            take_lock(lock)
            if not os.path.exists(os.path.join(path, _PID)):
                return False  # Its owner is about to take the lock.
            _end_child(path)
            _remove(path)
        finally:
            os.close(lock)
    except OSError:
        return False  # Its owner lives, it is not ours, or it is gone.
    return True


def _end_child(path: str) -> None:
    """Kill the noted child. The process must have the directory in its command line, because numbers are reused."""
    with contextlib.suppress(OSError, ValueError):
        pid = int(read_bytes(os.path.join(path, _PID), SMALL))
        words = read_bytes(f"/proc/{pid}/cmdline", SMALL).split(b"\0")
        if pid > 1 and any(word.startswith(os.fsencode(path) + b"/") for word in words):
            os.kill(pid, signal.SIGKILL)
