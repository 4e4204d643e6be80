# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Checks many backups, several at once. Of a large repository, each run can check a part."""

from __future__ import annotations

import concurrent.futures
import dataclasses
import functools
import math
import os
import time
import typing as t

from ..._base.files import bytes_in
from ..._base.notes import Note
from ..._base.progress import meter
from ..._base.threads import processors
from .backup import Backup, inspect
from .records import FullCheck, last_check, save_check, with_known_damage


@dataclasses.dataclass(frozen=True)
class Share:
    """How much to check in full in one run; `None` means no limit. After `max_duration` seconds, no check begins."""

    max_duration: float | None = None
    fraction: float | None = None

    @property
    def everything(self) -> bool:
        """Whether this run checks every backup in full."""
        return self.max_duration is None and self.fraction is None


@dataclasses.dataclass(frozen=True)
class CheckResult:
    """A backup, its last full check, and a warning if that check could not be saved."""

    backup: Backup
    checked: FullCheck | None
    warning: Note | None = None


def check_backups(
    directories: t.Sequence[str],
    level: str,
    share: Share,
    *,
    write: bool,
    clock: t.Callable[[], float] = time.monotonic,
    stop: t.Callable[[], bool] | None = None,
    read: t.Callable[..., Backup] = inspect,
) -> t.Iterator[CheckResult]:
    """Check the backups in these directories; yields the results in the same order. Each one holds a whole manifest.

    `write`: save the results of full checks beside the backups. If `share` has a limit, backups that were never
    checked come first, then those with the oldest check; all others are checked at level `none`.
    `read`: `inspect` or `survey`.
    """
    begun = clock()
    sizes = {directory: bytes_in(directory) for directory in directories}

    def inspected(directory: str, wanted: str) -> Backup:
        name = os.path.basename(directory)
        with meter.stream(name, sizes[directory]):
            return read(directory, wanted, stop, functools.partial(meter.moved, name))

    def glance(directory: str) -> CheckResult:
        return _with_past(read(directory, "none"))

    with concurrent.futures.ThreadPoolExecutor(processors()) as executor:
        if level != "full":
            meter.plan(list(sizes.values()))
            # Threads only slow each other down if no data is read.
            each: t.Callable[..., t.Iterator[Backup]] = map if level == "none" else executor.map
            yield from map(_with_past, each(lambda directory: inspected(directory, level), directories))
            return
        chosen = sorted(directories, key=lambda directory: _age_key(glance(directory)))
        if share.fraction is not None:
            chosen = chosen[: math.ceil(share.fraction * len(chosen))]
        meter.plan([sizes[directory] for directory in chosen])

        def full(directory: str) -> CheckResult | None:
            if share.max_duration is not None and clock() - begun >= share.max_duration:
                return None
            backup = inspected(directory, "full")
            warning = save_check(backup) if write and backup.data else None
            return CheckResult(backup, last_check(backup), warning)

        done = dict(zip(chosen, executor.map(full, chosen)))
    for directory in directories:
        yield done.pop(directory, None) or glance(directory)


def _with_past(backup: Backup) -> CheckResult:
    checked = last_check(backup)
    return CheckResult(with_known_damage(backup, checked), checked)


def _age_key(looked: CheckResult) -> tuple[str, str]:
    return (looked.checked.time if looked.checked else "", looked.backup.path)
