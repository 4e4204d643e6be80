# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Decides who owns a new file, and says whose file denied access.

Files have mode 0600. So what root creates in the directory of another user has to belong to that user.
"""

from __future__ import annotations

import contextlib
import ctypes
import os
import pwd
import stat
import typing as t

T = t.TypeVar("T")
_libc = ctypes.CDLL(None, use_errno=True)


class Owner(t.NamedTuple):
    uid: int
    gid: int


def owner_to_keep(found: os.stat_result) -> Owner | None:
    """The owner for what root creates in this directory, or in place of this file; `None` if that is root.

    Whoever owns a world-writable directory has no claim to the files in it.
    """
    return None if found.st_uid == 0 or found.st_mode & stat.S_IWOTH else Owner(found.st_uid, found.st_gid)


def create_as(owner: Owner, make: t.Callable[[], T]) -> T:
    """Call `make`, which creates one entry, with the file system ids of `owner`.

    The entry then has its owner from the start, even if this process is killed. That needs Linux, and an owner who may
    write there. Otherwise the entry is root's, and `hand_over` changes that.
    """
    if hasattr(_libc, "setfsuid"):
        # These ids are those of one thread.
        _libc.setfsgid(owner.gid)
        _libc.setfsuid(owner.uid)
        try:
            with contextlib.suppress(PermissionError):
                return make()
        finally:
            _libc.setfsuid(os.geteuid())
            _libc.setfsgid(os.getegid())
    return make()


def hand_over(descriptor: int, owner: Owner) -> None:
    """Give a new entry to `owner`. One with content is not new: somebody has put it in the place of ours."""
    found = os.fstat(descriptor)
    if found.st_uid != 0:
        return
    if not (os.listdir(descriptor) if stat.S_ISDIR(found.st_mode) else found.st_size or found.st_nlink > 1):
        # Some file systems have no owners. If it matters, the owner's next run names the file.
        with contextlib.suppress(OSError):
            os.fchown(descriptor, *owner)


def who_denies(path: str) -> str:
    """The owner and mode of a path, or of the nearest directory above it that can be inspected, and the user."""
    one = path
    while True:
        try:
            found = os.stat(one)
            break
        except OSError:
            if one == os.path.dirname(one):
                return f"this process runs as {_name(os.geteuid())}"
            one = os.path.dirname(one)
    # A link such as `latest` can lead into the directory that denies access.
    what = "it" if one == path and not os.path.islink(one) else os.path.realpath(one)
    return (
        f"{what} is owned by {_name(found.st_uid)} with mode {stat.S_IMODE(found.st_mode):04o}, and this process "
        f"runs as {_name(os.geteuid())}"
    )


def _name(uid: int) -> str:
    try:
        return pwd.getpwuid(uid).pw_name
    except KeyError:
        return f"uid {uid}"
