# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds out whether this user can write to a directory that need not exist yet."""

from __future__ import annotations

import dataclasses
import errno
import os
import secrets
import stat

from .files import why


@dataclasses.dataclass(frozen=True)
class Obstacle:
    """Why a directory cannot be written to. `exists` is false only if the directory is known to be absent."""

    errno: int
    reason: str
    exists: bool


def obstacle(directory: str, *, probe: bool) -> Obstacle | None:
    """What keeps this user from creating files in a directory, or from creating it.

    `probe`: really create and remove an entry. Only that shows a full disk, or an NFS server that refuses root.
    """
    wanted = nearest = os.path.abspath(os.path.expanduser(os.path.expandvars(directory)))
    try:
        while not _is_directory(nearest):
            nearest = os.path.dirname(nearest)
        _try_writing(nearest, probe=probe)
    except OSError as exc:
        reason = f"user {os.geteuid()} cannot write to {nearest}: {why(exc)}"
        return Obstacle(exc.errno or 0, reason, exists=nearest == wanted and exc.errno != errno.ENOTDIR)
    return None


def _is_directory(path: str) -> bool:
    """False if the path is absent. Raises OSError if it is a file, or cannot be inspected."""
    try:
        mode = os.stat(path).st_mode
    except FileNotFoundError:
        if os.path.islink(path):
            raise
        return False
    if not stat.S_ISDIR(mode):
        raise OSError(errno.ENOTDIR, os.strerror(errno.ENOTDIR))
    return True


def _try_writing(directory: str, *, probe: bool) -> None:
    if probe:
        entry = os.path.join(directory, f".natsops-probe-{secrets.token_hex(8)}")
        os.mkdir(entry, 0o700)
        os.rmdir(entry)
    elif not os.access(directory, os.W_OK | os.X_OK):
        code = errno.EROFS if os.statvfs(directory).f_flag & os.ST_RDONLY else errno.EACCES
        raise OSError(code, os.strerror(code))
