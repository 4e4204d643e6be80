# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds the directories for a user's state and cache, also for a service user who has no writable home."""

from __future__ import annotations

import contextlib
import errno
import os
import pwd
import stat

from .files import FileError, UnreadableError
from .lookup import nearest_existing, status

#: It survives a restart, and all users may write there.
_SHARED = "/var/tmp"  # noqa: S108  see require_private


def usable_home(below: str) -> str:
    """The directory `below` in the first home that has it, or where this user can create it. Creates nothing.

    After `su` or `sudo -E`, HOME can be that of another user. The last resort is a private directory in /var/tmp.
    """
    homes = [os.path.expanduser("~")]
    with contextlib.suppress(KeyError):
        homes.append(pwd.getpwuid(os.geteuid()).pw_dir)
    for home in filter(os.path.isabs, homes):
        with contextlib.suppress(UnreadableError):
            path = os.path.abspath(os.path.join(home, below))
            nearest = nearest_existing(path)
            if nearest == path or os.access(nearest, os.W_OK | os.X_OK):
                return path
    return os.path.join(last_resort(), below)


def state_directory(name: str) -> str:
    """The directory for one kind of lasting data of this user."""
    state = os.environ.get("XDG_STATE_HOME")
    return os.path.join(state, "natsops", name) if state else usable_home(f".local/state/natsops/{name}")


def is_last_resort(path: str) -> bool:
    """Whether `usable_home` has found no home for this path. The system may delete old files there."""
    return path.startswith(last_resort() + os.sep)


def last_resort() -> str:
    """The substitute for a home directory. Another user may have created it: see `require_private`."""
    return os.path.join(_SHARED, f"natsops-{os.geteuid()}")


def require_private(path: str) -> None:
    """Raise FileError if `path` is in the last resort, and another user has created that or can enter it."""
    home = last_resort()
    found = status(home) if is_last_resort(path) else None
    if found and (not stat.S_ISDIR(found.st_mode) or found.st_uid != os.geteuid() or found.st_mode & 0o077):
        raise FileError(
            errno.EACCES,
            "it is not a private directory owned by this user",
            home,
            "Remove it, or choose another directory",
        )
