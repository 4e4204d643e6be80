# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Recognizes the empty directories that the nats command line leaves for memory streams. They are not damage."""

from __future__ import annotations

import dataclasses
import os

from ..._archive.report import WARNING, Problem
from ..._files.reading import holds
from ..checks.inspect import Backup
from ..errors import InvalidBackupError
from .set_file import SetFile, load

REASON = "the directory is empty, because the nats command line does not back up memory streams"


def left_empty(directory: str, described: SetFile | None) -> bool:
    """Whether a directory is empty, and the set's file does not list a backup in it."""
    member = described.streams.get(os.path.basename(directory)) if described else None
    if member is not None and member.status in ("current", "carried"):
        return False
    return holds(directory) is False


def with_empty_warning(backup: Backup) -> Backup:
    """The backup, with a warning in place of errors if its directory was left empty."""
    try:
        # The set's file lists all streams, so it is not read for each of them.
        if backup.data or not left_empty(backup.path, load(os.path.dirname(backup.path))):
            return backup
    except (InvalidBackupError, OSError):
        return backup
    return dataclasses.replace(backup, problems=(Problem("empty_directory", backup.path, REASON, WARNING),))
