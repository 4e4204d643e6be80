# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Merges backups with increments into temporary full backups, and chooses moments to rehearse."""

from __future__ import annotations

import contextlib
import os
import random
import typing as t

from .._archive.errors import ArchiveError
from .._files.room import temporary_place
from .._repository.chain import chained
from .._repository.checks.inspect import Backup, inspect
from .._repository.manifest import tails_of
from .._repository.merge import Wanted, merge
from .._repository.writer import in_thread
from .._server.scratch import Scratch


@contextlib.asynccontextmanager
async def whole_backup(backup: Backup, until_ns: int | None, parent: str) -> t.AsyncIterator[Backup]:
    """The backup itself, or the full backup made from it, as of a moment. C(parent): where to write that.

    Raises InvalidBackupError and OSError.
    """
    if not chained(backup):
        yield backup
        return
    scratch = Scratch(parent or temporary_place())
    try:
        place = os.path.join(scratch.path, os.path.basename(backup.path))
        os.mkdir(place, 0o700)
        await in_thread(lambda stop: merge(Wanted(backup.path, until_ns), place, stop))
        yield await in_thread(lambda stop: inspect(place, "quick", stop))
    finally:
        scratch.remove()


def random_moments(backup: Backup, count: int) -> list[int]:
    """Some moments that increments end with, except the newest, in nanoseconds since 1970. None if it is damaged."""
    from .._archive.tail.reader import read_moments  # noqa: PLC0415  few runs need it, and it loads slowly

    if backup.manifest is None or not chained(backup) or not count:
        return []
    found: list[int] = []
    try:
        for name in tails_of(backup.manifest):
            found += [one.time_ns for one in read_moments(os.path.join(backup.path, name))]
    except (ArchiveError, OSError):
        return []
    earlier = found[:-1]
    return sorted(random.sample(earlier, min(count, len(earlier))))
