# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A server whose account is backed up again and again, and what it had at each of these moments."""

from __future__ import annotations

import time
from dataclasses import dataclass, field
from pathlib import Path

from integration import rounds
from integration.rounds import Picture
from servers import Server, oracle

STREAMS = ("ORDERS", "KV", "IDLE")


@dataclass
class History:
    """`moments`: a time right after each backup, with all that the account had."""

    server: Server
    path: Path
    moments: list[tuple[str, Picture]] = field(default_factory=list)

    def back_up(self) -> None:
        rounds.backup_account(self.server, self.path, mode="incremental", sets=True)
        self.note()

    def note(self) -> None:
        """Add this moment."""
        seconds, rest = divmod(time.time_ns(), 10**9)
        now = f"{time.strftime('%Y-%m-%dT%H:%M:%S', time.gmtime(seconds))}.{rest:09d}Z"
        self.moments.append((now, oracle.picture(self.server)))

    def differences(self, number: int) -> list[str]:
        """What is not as it was at this moment."""
        return rounds.differences(self.moments[number][1], oracle.picture(self.server), v2_cluster=True)


def make_history(server: Server, path: Path) -> History:
    """A full backup and three increments of streams that get, lose and deliver messages."""
    one = History(server, path)
    rounds.create_streams(server, STREAMS, allow_direct=True)
    rounds.create_consumers(server, "ORDERS", ["worker"])
    for name in STREAMS:
        rounds.publish(server, f"{name}.a", *(b"%d" % number for number in range(20)))
    one.back_up()
    for number in range(3):
        rounds.publish(server, f"ORDERS.{number}", b"x" * 300, b"", headers={"A": "b"})
        rounds.ask(server, "STREAM.MSG.DELETE.ORDERS", {"seq": 3 + number})
        rounds.publish(server, "KV.b", b"new")
        rounds.take(server, "ORDERS", "worker", 2)
        if number == 1:
            rounds.ask(server, "STREAM.PURGE.KV", {"filter": "KV.a"})
        one.back_up()
    return one
