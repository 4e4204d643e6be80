# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the plain client has seen. Times are the server's, in nanoseconds, unless their name says otherwise."""

from __future__ import annotations

import bisect
import dataclasses
import datetime
from typing import Any

from servers.oracle import Message


@dataclasses.dataclass(frozen=True)
class Stream:
    """`created` tells a recreated stream from its predecessor. A restore does not keep it."""

    config: dict[str, Any]
    messages: frozenset[Message]
    created: str = dataclasses.field(default="", compare=False)


Account = dict[str, Stream]


@dataclasses.dataclass(frozen=True)
class Point:
    """A backup or an interval, during which the account did not change.

    `certain`: it reported success; a killed one may have committed too. `continues`: the repository must be able to
    restore the time since the previous point. `skewed`: the host's clock differed from the server's.
    """

    began: int
    ended: int
    account: Account
    host_time: float = 0.0
    certain: bool = True
    continues: bool = True
    skewed: bool = False
    #: Lost streams, whose last backup it may have kept instead.
    carried: frozenset[str] = frozenset()

    def is_certain(self, stream: str) -> bool:
        return self.certain and stream not in self.carried


class Truth:
    """The state of the account after each change, and every message that it ever had."""

    def __init__(self) -> None:
        self.times: list[int] = []
        self.published: set[Message] = set()
        self._states: list[Account] = [{}]

    def record(self, time: int, account: Account) -> None:
        self.times.append(time)
        self._states.append(account)

    def at(self, time: int) -> Account:
        return self._states[bisect.bisect(self.times, time)]


def rfc3339(time: int) -> str:
    seconds, rest = divmod(time, 10**9)
    return f"{datetime.datetime.fromtimestamp(seconds, datetime.UTC):%Y-%m-%dT%H:%M:%S}.{rest:09}Z"
