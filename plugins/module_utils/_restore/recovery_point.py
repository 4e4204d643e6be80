# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Adds the point in time that a restore has reached to its result."""

from __future__ import annotations

import contextlib
import dataclasses
import os
import typing as t

from .._base.times import time_text
from .._nats.model import Json
from .._repository.checks.backup import Backup
from .._repository.errors import InvalidBackupError
from .._repository.local.set_file import load
from .._repository.local.sets import in_ns
from .._repository.results import RestoreResult
from .._repository.window import Behind, span_of

if t.TYPE_CHECKING:
    from .._snapshot.increments.chain import ChainSnapshot


def with_recovery_point(result: RestoreResult, requested: int | None, behind: Behind | None) -> RestoreResult:
    """`requested`: the time, if the user gave one. `behind`: the backup ends before that, or before its set."""
    if result.status in ("skipped", "failed"):
        return result
    if behind:
        result = dataclasses.replace(result, warnings=(*result.warnings, behind.warning(result.stream)))
    if requested is None:
        return result
    return dataclasses.replace(result, recovery_point=reached(requested, result.recovery_point, behind))


def reached(requested: int, complete: str, behind: Behind | None) -> str:
    """The `recovery_point` of a result. `complete`: from `complete_until`."""
    return time_text(min([requested, *(in_ns(one) for one in (complete, behind and behind.reached) if one)]))


def complete_until(snapshot: ChainSnapshot, lies: Json) -> str:
    """The last certain time, if messages came and went between two recovery points. `lies`: from `lies_between`."""
    later = snapshot.last
    if snapshot.exact or later is None or later.messages >= later.last_seq - later.after:
        return ""
    return time_text(max(in_ns(lies["from"]), later.unchanged_until))


def ends_before(backup: Backup, requested: int | None) -> Behind | None:
    """For the option until, which selects no other backup: where this one ends, if that is too early."""
    if requested is None:
        return None
    last = backup.newest
    if backup.manifest:
        member = None
        with contextlib.suppress(InvalidBackupError, OSError):  # the backup does not need its set
            about = load(os.path.dirname(backup.path))
            member = about.streams.get(backup.stream) if about else None
        last = span_of(backup.manifest, member).last
    return Behind(time_text(last)) if last < requested else None
