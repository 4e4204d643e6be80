# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The directory for compiled code. Whoever can write there can run code as this user, so nobody else may."""

from __future__ import annotations

import os
import stat


def cache_directory() -> str:
    """Create the directory, and return its real path; empty if that fails, or if it is not safe.

    It is C(natsops) in the user's cache, or NATSOPS_CACHE_PATH. If that variable is empty, there is none.
    """
    base = os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache")
    wanted = os.environ.get("NATSOPS_CACHE_PATH", os.path.join(base, "natsops"))
    if not os.path.isabs(wanted):
        return ""
    path = os.sep
    try:
        for name in os.path.realpath(wanted).split(os.sep):
            path = os.path.join(path, name)
            if not os.path.lexists(path):
                os.mkdir(path, 0o700)
            found = os.lstat(path)
            # In a sticky directory, such as /tmp, others cannot replace our entries.
            shared = found.st_mode & 0o022 and not found.st_mode & stat.S_ISVTX
            if shared or found.st_uid not in (0, os.geteuid()) or not stat.S_ISDIR(found.st_mode):
                return ""
    except OSError:
        return ""
    return path if found.st_uid == os.geteuid() and not found.st_mode & 0o077 else ""
