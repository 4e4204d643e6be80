# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Lock files beside the directories of backups. The system frees them when their process ends."""

from __future__ import annotations

import contextlib
import os
import time

from ..._base.files import open_lock, take_lock, write_all
from ..._base.text import shown
from ..._base.times import now
from ..errors import LockedError

# How the text of a lock begins that is held for moments only, and how many seconds to wait for it.
_BRIEF = "archive "
_PATIENCE = 60.0
# Seconds for another run to write who it is, after it took the lock.
_UNSIGNED = 5.0


class LockFile:
    """A lock for work on `path`. `name`: of the file in the directory `parent`, a descriptor.

    `brief`: this run holds the lock only for moments. Others wait for it up to a minute.
    `like`: the directory whose owner gets the file if root creates it.
    """

    def __init__(
        self, path: str, name: str, parent: int, *, brief: bool = False, like: os.stat_result | None = None
    ) -> None:
        self._like = like
        self._path = path
        self._name = name
        self._parent = parent
        self._text = f"{_BRIEF if brief else ''}process {os.getpid()} on {os.uname().nodename}"
        self._lock: int | None = None

    def take(self) -> None:
        """Take the lock. Raises LockedError if another run has it."""
        begun = time.monotonic()
        while True:
            lock = open_lock(self._name, within=self._parent, like=self._like)
            try:
                take_lock(lock)
            except OSError:
                owner = shown(os.read(lock, 200).decode(errors="replace").strip())
                os.close(lock)
                patience = _PATIENCE if owner.startswith(_BRIEF) else 0 if owner else _UNSIGNED
                if time.monotonic() < begun + patience:
                    time.sleep(0.05)
                    continue
                raise LockedError(
                    f"Another run has locked {self._path} ({owner or 'just started'}). Wait for it to finish, or use "
                    "a separate path for each run."
                ) from None
            try:
                if self._is_there(lock):
                    os.ftruncate(lock, 0)
                    write_all(lock, f"{self._text} since {now(0)}\n".encode())
                    self._lock = lock
                    return
            finally:
                # On a full disk the text cannot be written. An open file would then lock out this process itself.
                if self._lock is None:
                    os.close(lock)

    def _is_there(self, lock: int) -> bool:
        """Whether the file still has its name. The run before us may have removed it after we opened it."""
        with contextlib.suppress(FileNotFoundError):
            there = os.stat(self._name, dir_fd=self._parent, follow_symlinks=False)
            return os.path.samestat(os.fstat(lock), there)
        return False

    def release(self) -> None:
        """Free the lock, if this run has it."""
        if self._lock is not None:
            with contextlib.suppress(OSError):
                os.unlink(self._name, dir_fd=self._parent)
            os.close(self._lock)
            self._lock = None
