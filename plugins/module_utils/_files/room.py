# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Says if a disk has too little room, before anything is written."""

from __future__ import annotations

import os
import shutil
import tempfile

from .._text.amounts import size


def lacking_room(path: str, need: int, *, spare: float = 0.0) -> str:
    """What is lacking where C(path) is, or will be; empty if there are C(need) free bytes. May raise OSError.

    C(spare): the part of the disk that has to stay free.
    """
    while not os.path.isdir(path) and path != os.path.dirname(path):
        path = os.path.dirname(path)
    disk = shutil.disk_usage(path)
    if need <= disk.free - disk.total * spare:
        return ""
    return f"{path} has too little room: up to {size(need)} are needed, and {size(disk.free)} are free."


def temporary_place() -> str:
    """The directory for temporary files. If none takes a file, the first choice: writing there then names the cause."""
    try:
        return tempfile.gettempdir()
    except FileNotFoundError:
        return os.environ.get("TMPDIR") or "/tmp"  # noqa: S108  callers create random names there
