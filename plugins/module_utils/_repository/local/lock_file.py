# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Lock files beside the directories of backups. The system frees them when their process ends.

On a file system without locks, the text of the file takes their place: see `_claim`.
"""

from __future__ import annotations

import contextlib
import errno
import os
import re
import secrets
import time
import typing as t

from ..._base.files import (
    SMALL,
    FileError,
    NoLocksError,
    open_existing_lock,
    open_lock,
    read_optional,
    take_lock,
    write_all,
)
from ..._base.lookup import status
from ..._base.text import shown
from ..._base.times import now
from ..errors import LockedError

# How the text of a lock begins that is held for moments only, and how many seconds to wait for it.
_BRIEF = "archive "
_PATIENCE = 60.0
# Seconds for another run to write who it is, after it took the lock.
_UNSIGNED = 5.0
#: Seconds between two attempts of a waiting run.
POLL = 0.05
# What follows the signature of a run that has no lock of the system.
_CLAIM = " without locks "
_SIGNATURE = re.compile(
    rf"process (?P<pid>\d{{1,9}}) on (?P<host>\S+) since \S+"
    rf"(?:{_CLAIM}(?P<boot>\S+) (?P<namespace>\S+) (?P<token>\S+))?"
)
_UNREADABLE = "unknown process"
_LONGEST = 1 << 20
# Of the claims that this process has. A continuous backup must not wait for one that it has given up.
_tokens: set[str] = set()


class _Owner(t.NamedTuple):
    """Who has a lock; empty until it has signed. `certain`: the system says so, not only the file's text."""

    text: str
    certain: bool


class LockFile:
    """A lock for work on `path`. `file`: its path, in the directory whose descriptor is `parent`.

    `brief`: this run holds the lock only for moments. Others wait for it up to a minute.
    `like`: the directory whose owner gets the file if root creates it.
    """

    def __init__(
        self, path: str, file: str, parent: int, *, brief: bool = False, like: os.stat_result | None = None
    ) -> None:
        self._like = like
        self._path = path
        self._file, self._name = file, os.path.basename(file)
        self._parent = parent
        self._text = f"{_BRIEF if brief else ''}process {os.getpid()} on {os.uname().nodename}"
        self._token = secrets.token_hex(8)
        self._lock: int | None = None

    def take(self) -> None:
        """Take the lock. Raises LockedError if another run has it."""
        begun = signed = time.monotonic()
        while self._lock is None:
            (lock, new), overdue = self._open(), time.monotonic() >= signed + _UNSIGNED
            try:
                owner = self._try(lock, new=new, overdue=overdue)
                if owner is None and self._is_there(lock):
                    self._lock = lock
            finally:
                # On a full disk the text cannot be written. An open file would then lock out this process itself.
                if self._lock is None:
                    self._close(lock)
            if owner is None:
                continue
            # Each interval of a continuous backup is without a text at first, however long this run has waited.
            signed = time.monotonic() if owner.text else signed
            patience = _PATIENCE if owner.text.startswith(_BRIEF) or owner.text == _UNREADABLE else 0
            if (owner.text and time.monotonic() >= begun + patience) or (not owner.text and overdue):
                raise self._refusal(owner)
            time.sleep(POLL)

    def _open(self) -> tuple[int, bool]:
        """The file's descriptor, and whether this run has created it."""
        while True:
            try:
                return open_lock(self._name, within=self._parent, new=True, like=self._like), True
            except FileError as exc:
                if exc.errno != errno.EEXIST:
                    raise
            with contextlib.suppress(FileNotFoundError):
                return open_existing_lock(self._name, within=self._parent), False

    def _try(self, lock: int, *, new: bool, overdue: bool) -> _Owner | None:
        """Lock and sign the file, or return who has it. `overdue`: its creator has had enough time to sign it."""
        signature = f"{self._text} since {now(0)}"
        try:
            take_lock(lock)
        except BlockingIOError:
            # Until it signs, the file can have the text of a killed run.
            return _Owner(next((one for one in _lines(lock) if not _has_ended(one)), ""), certain=True)
        except NoLocksError:
            _tokens.add(self._token)
            return _claim(lock, f"{signature}{_CLAIM}{_process_space()} {self._token}", free=new or overdue)
        # Locks can work for this run and not for another.
        if claims := [one for one in (() if new else _lines(lock)) if _CLAIM in one and not _has_ended(one)]:
            return _Owner(claims[0], certain=False)
        os.ftruncate(lock, 0)
        write_all(lock, f"{signature}\n".encode())
        return None

    def _refusal(self, owner: _Owner) -> LockedError:
        who = shown(owner.text.partition(_CLAIM)[0]) or "just started"
        if owner.certain:
            return LockedError(
                f"Another run has locked {self._path} ({who}). Wait for it to finish, or use a separate path for each "
                "run."
            )
        return LockedError(
            f"A lock file claims {self._path} for {who}. The file system does not support locks, so it cannot show "
            f"whether that process still runs. Wait for it, or remove {self._file} if it has ended. To avoid this, "
            "enable locks on the mount (for NFS, start rpc.statd or use version 4)."
        )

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
            self._close(self._lock)
            self._lock = None

    def _close(self, lock: int) -> None:
        _tokens.discard(self._token)
        os.close(lock)


def _claim(lock: int, own: str, *, free: bool) -> _Owner | None:
    """Take a lock file without the system's help, or return who has it. `free`: nobody is about to sign it.

    The first line whose process has not ended owns the file. NFS creates files exclusively, and keeps the order of the
    lines that one host appends. Only the host of a killed run can see that it has ended, so that suffices.
    """
    lines = _lines(lock)
    if not (lines or free):
        return _Owner("", certain=True)
    if all(map(_has_ended, lines)):
        write_all(lock, f"{own}\n".encode())
        os.fsync(lock)
        lines = _lines(lock)
    first = next((one for one in lines if not _has_ended(one)), "")
    return None if first == own else _Owner(first, certain=False)


def _lines(lock: int) -> list[str]:
    try:
        return os.pread(lock, _LONGEST, 0).decode(errors="replace").splitlines()
    except PermissionError:  # an SMB lock also keeps others from reading
        return [_UNREADABLE]


def _has_ended(line: str) -> bool:
    """Whether the process that wrote a line is known to have ended."""
    found = _SIGNATURE.search(line)
    if not found or found["host"] != os.uname().nodename:
        return False
    if found["boot"]:
        boot, namespace = _process_space().split()
        if (found["boot"], found["namespace"]) != (boot, namespace):
            return found["boot"] != boot  # this host has restarted, or the process is in another container
        if int(found["pid"]) == os.getpid():
            return found["token"] not in _tokens
    try:
        os.kill(int(found["pid"]), 0)
    except (ProcessLookupError, PermissionError) as exc:
        return isinstance(exc, ProcessLookupError)
    return False


def _process_space() -> str:
    """The boot ID and the PID namespace. A process ID is valid only within them."""
    namespace = status("/proc/self/ns/pid", follow=True)
    boot = read_optional("/proc/sys/kernel/random/boot_id", SMALL).decode().strip()
    return f"{boot or '-'} {namespace.st_ino if namespace else '-'}"
