# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The options of a drill, and the result for one backup."""

from __future__ import annotations

import dataclasses
import typing as t

from .._repository.checks.inspect import Backup
from .._restore.plan import RestoreOptions
from .compare import Reading


@dataclasses.dataclass(frozen=True)
class DrillOptions:
    """C(binary): the nats-server. C(parent): directory for its temporary files; if empty, the system's.

    C(limits): limits of its JetStream, as in a server's configuration.
    """

    binary: str = "nats-server"
    parent: str = ""
    verify: str = "quick"
    limits: t.Mapping[str, t.Any] = dataclasses.field(default_factory=dict)
    restore: RestoreOptions = dataclasses.field(default_factory=RestoreOptions)


@dataclasses.dataclass(frozen=True)
class Drill:
    """The result for one backup.

    - C(status): C(identical), C(different), C(invalid) (found before the restore) or C(failed) (restore or comparison
      failed).
    - C(seconds): durations of C(verify), C(merge), C(restore) and C(read).
    - C(moment): the earlier moment that was restored, in nanoseconds since 1970; C(None) for the newest.
    - C(differences): the first differences; C(count): their number.
    """

    backup: Backup
    status: str
    reading: Reading = dataclasses.field(default_factory=Reading)
    differences: tuple[str, ...] = ()
    count: int = 0
    consumers: int = 0
    reason: str = ""
    failure: Exception | None = None
    notes: tuple[str, ...] = ()
    seconds: t.Mapping[str, float] = dataclasses.field(default_factory=dict)
    moment: int | None = None

    @property
    def restore_seconds(self) -> float:
        """Seconds for the check, the merge and the restore on this machine."""
        return sum(self.seconds.get(name, 0.0) for name in ("verify", "merge", "restore"))
