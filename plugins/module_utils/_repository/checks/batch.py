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

from ..._base.progress import meter
from ..._base.turn import LITTLE, turn
from .backup import Backup
from .reader import BackupReader
from .records import FullCheck, last_check, with_known_damage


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
    """A backup, and its last full check."""

    backup: Backup
    checked: FullCheck | None


def check_backups(
    readers: t.Mapping[str, BackupReader],
    level: str = "none",
    share: Share = Share(),
    *,
    clock: t.Callable[[], float] = time.monotonic,
    stop: t.Callable[[], bool] | None = None,
) -> t.Iterator[CheckResult]:
    """Check backups, each with its reader; yields the results in the same order. Each one holds a whole manifest.

    If `share` has a limit, backups that were never checked come first, then those with the oldest check; all others
    are checked at level `none`.
    """
    if level != "none" and sum(reader.size(path) for path, reader in readers.items()) > LITTLE:
        turn.block(stop)
    begun, chosen = clock(), list(readers)
    if not share.everything:
        ages = {one.backup.path: one.checked.time if one.checked else "" for one in check_backups(readers)}
        # Among equals, the newest set comes first: most restores need it.
        chosen.sort(key=lambda path: os.path.basename(os.path.dirname(path)), reverse=True)
        chosen.sort(key=ages.__getitem__)
        chosen = chosen[: math.ceil((share.fraction or 1) * len(chosen))]
    sizes = {path: readers[path].size(path) for path in chosen}
    meter.plan(list(sizes.values()))

    def check(path: str) -> Backup | None:
        if share.max_duration is not None and clock() - begun >= share.max_duration:
            return None
        name = os.path.basename(path)
        with meter.stream(name, sizes[path]):
            return readers[path].check(path, level, stop, functools.partial(meter.moved, name))

    threads = min((one.threads(level) for one in set(readers.values())), default=1)
    with concurrent.futures.ThreadPoolExecutor(threads) as executor:
        found = executor.map(check, chosen) if threads > 1 else map(check, chosen)
        if not share.everything:
            done = dict(zip(chosen, found))
            found = (done.pop(path, None) for path in readers)
        for path, backup in zip(readers, found):
            yield _with_past(backup or readers[path].check(path))


def _with_past(backup: Backup) -> CheckResult:
    checked = last_check(backup)
    return CheckResult(with_known_damage(backup, checked), checked)
