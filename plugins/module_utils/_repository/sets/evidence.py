# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Says which sets have suspect backups, and which passed full checks and drills. Retention keeps proven sets."""

from __future__ import annotations

import os
import typing as t

from ..checks.inspect import inspect
from ..checks.last_check import last_check, why_suspect
from ..checks.last_drill import last_drill
from ..directory import DRILLED
from .sets import BackupSet


def suspect(one: BackupSet, stream: str) -> bool:
    """Whether the backup of a stream may lack messages that the stream should have."""
    if one.about is not None and stream in one.about.streams and one.about.streams[stream].suspect:
        return True
    backup = inspect(os.path.join(one.path, stream), "none")
    return bool(why_suspect(backup, last_check(backup)))


def verified(one: BackupSet) -> bool:
    """Whether every backup of a set passed a full check."""
    valid = False
    for path in _backups(one):
        check = last_check(inspect(path, "none"))
        valid = check is not None and check.valid
        if not valid:
            break  # most sets end here, after one look
    return valid


def drilled(one: BackupSet) -> bool:
    """Whether a drill restored a backup of a set as it was, and no drill found a damaged one."""
    noted = (path for path in _backups(one) if os.path.lexists(os.path.join(path, DRILLED)))  # most sets have none
    drills = [drill for drill in (last_drill(inspect(path, "none")) for path in noted) if drill is not None]
    return any(drill.passed for drill in drills) and not any(drill.damage for drill in drills)


def _backups(one: BackupSet) -> t.Iterator[str]:
    for name, member in sorted(one.about.streams.items() if one.about else ()):
        if member.digest:
            yield os.path.join(one.path, name)
