# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Lets a process say that it reads a directory, so that others do not remove it meanwhile."""

from __future__ import annotations

import contextlib
import fcntl
import os

from .writing import Place, open_directory

# Open until the process ends. The system then closes them.
_held: list[int] = []


def hold(path: Place) -> None:
    """Say that this process reads a directory until it ends.

    Some network file systems have no such locks. Then nothing is said.
    """
    with contextlib.suppress(OSError):
        descriptor = open_directory(path)
        _held.append(descriptor)
        fcntl.flock(descriptor, fcntl.LOCK_SH | fcntl.LOCK_NB)


def is_held(path: Place) -> bool:
    """Whether another process reads a directory. Nobody reads one that is missing."""
    try:
        descriptor = open_directory(path, follow=False)
    except OSError:
        return False
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        return True
    except OSError:
        return False
    finally:
        os.close(descriptor)
    return False
