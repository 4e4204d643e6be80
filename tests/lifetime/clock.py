# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The simulated clocks of the backup host and the object store. The servers keep real time."""

from __future__ import annotations

import bisect
import dataclasses
import datetime
import time
import types
from collections.abc import Iterable

HOUR, DAY = 3600, 86400
# These compare the time with that of local files, which the kernel stamps.
_ON_REAL_TIME = ("._base.files", "._base.cache", "._store.directory")
# File times lag the clock by up to one kernel tick.
_TICK = 0.011


@dataclasses.dataclass
class Clock:
    """`offset`: seconds by which the host is ahead of the servers. `steps`: the store's offset from each real time."""

    offset: float = 0.0
    steps: list[tuple[float, float]] = dataclasses.field(default_factory=lambda: [(0.0, 0.0)])

    def host_time(self) -> float:
        return time.time() + self.offset

    def store_time(self, real: float) -> float:
        return real + self.steps[bisect.bisect(self.steps, (real,)) - 1][1]

    def age_store(self, seconds: float) -> None:
        """Make all existing objects older, so that locks and abandoned uploads expire."""
        self.steps.append((time.time(), self.steps[-1][1] + seconds))
        time.sleep(_TICK)


def inject(clock: Clock, modules: Iterable[types.ModuleType]) -> None:
    """Give these modules the host's clock. Libraries keep real time, so request signatures and TLS stay valid."""

    class AnyDatetime(type):
        def __instancecheck__(cls, value: object) -> bool:
            return isinstance(value, datetime.datetime)

    class HostDatetime(datetime.datetime, metaclass=AnyDatetime):
        @classmethod
        def now(cls, tz: datetime.tzinfo | None = None) -> datetime.datetime:
            return cls.fromtimestamp(clock.host_time(), tz)

    def time_ns() -> int:
        return time.time_ns() + int(clock.offset * 1e9)

    replacements = {
        id(time): types.SimpleNamespace(**{**vars(time), "time": clock.host_time, "time_ns": time_ns}),
        id(time.time): clock.host_time,
        id(time.time_ns): time_ns,
        id(datetime): types.SimpleNamespace(**{**vars(datetime), "datetime": HostDatetime}),
        id(datetime.datetime): HostDatetime,
    }
    for module in modules:
        if not module.__name__.endswith(_ON_REAL_TIME):
            names = vars(module)
            names.update({name: replacements[id(one)] for name, one in names.items() if id(one) in replacements})
