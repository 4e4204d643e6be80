# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The results of checks and drills beside a backup. They are written into every set that shares the backup."""

from __future__ import annotations

import contextlib
import json
import os
import typing as t

from ..._files.errors import why
from ..._files.reading import SIDE_FILE, read_bytes
from ..._files.writing import replace_file
from ..._nats.model import Json
from ..._shape.schema import Shape
from ..._shape.versions import stamped, too_new
from .. import file_formats
from ..directory import MANIFEST
from ..errors import NewerVersionError
from ..sets.sets import is_set_name
from .inspect import Backup


def write_note(backup: Backup, name: str, note: t.Mapping[str, t.Any]) -> str:
    """Write the file C(name) beside a backup. Returns why that failed, or an empty text."""
    content = json.dumps(stamped(note)).encode() + b"\n"
    if newer := _newer(os.path.join(backup.path, name)):
        return newer.rstrip(".")
    try:
        replace_file(os.path.join(backup.path, name), content, same=backup.place)
    except OSError as exc:
        return why(exc)
    for path, place in _sharing(backup.path):
        if not _newer(os.path.join(path, name)):
            with contextlib.suppress(OSError):
                replace_file(os.path.join(path, name), content, same=place)
    return ""


def read_note(backup: Backup, name: str, form: Shape) -> Json | None:
    """The note C(name) beside a backup; C(None) if it is missing, damaged or newer. Then the work is done again."""
    path = os.path.join(backup.path, name)
    try:
        return file_formats.read_note(read_bytes(path, SIDE_FILE), form, path)
    except (OSError, ValueError, NewerVersionError):
        return None


def _newer(path: str) -> str:
    try:
        return too_new(file_formats.document(read_bytes(path, SIDE_FILE)), path)
    except (OSError, ValueError):
        return ""


def _sharing(path: str) -> t.Iterator[tuple[str, tuple[int, int]]]:
    """The directories of the same backup in other sets, each with its device and inode.

    Unchanged backups are hard links. Without this, damage found in an older set would stay unknown to the newest one.
    """
    own_set, stream = os.path.split(os.path.abspath(path))
    account = os.path.dirname(own_set)
    with contextlib.suppress(OSError):
        manifest = os.lstat(os.path.join(path, MANIFEST))
        if manifest.st_nlink < 2 or not is_set_name(os.path.basename(own_set)):
            return
        for name in os.listdir(account):
            other = os.path.join(account, name, stream)
            if not is_set_name(name) or name == os.path.basename(own_set) or os.path.islink(os.path.dirname(other)):
                continue
            with contextlib.suppress(OSError):
                place = os.lstat(other)
                if os.path.samestat(manifest, os.lstat(os.path.join(other, MANIFEST))):
                    yield other, (place.st_dev, place.st_ino)
