# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Servers before 2.15 get a backup with increments back, of which most message blocks are copied."""

from __future__ import annotations

import random
from pathlib import Path
from typing import Any

import pytest

from integration import rounds
from servers import Options, Server, oracle

STREAMS: dict[str, dict[str, Any]] = {
    "PLAIN": {},
    "PACKED": {"compression": "s2"},
    "LAST": {"max_msgs": 900},
    "KEYS": {"max_msgs_per_subject": 40},
}


@pytest.mark.parametrize("version", [pytest.param("2.10.29", marks=pytest.mark.slow), "2.14.11"])
def test_increments_on_older_servers(version: str, tmp_path: Path) -> None:
    noise = random.Random(1).randbytes(40_000)
    with Server(Options(version=version)) as server:

        def publish(count: int) -> None:
            for name in STREAMS:
                for key in range(4 if name != "KEYS" else 1):
                    bodies = (noise[at : at + 16_000] for at in range(count))
                    rounds.publish(server, f"{name}.{key}", *bodies)

        for name, config in STREAMS.items():
            rounds.create_stream(server, name, **config)
            rounds.create_consumers(server, name, ["worker"])
        publish(270)  # more than two message blocks
        rounds.ask(server, "STREAM.MSG.DELETE.PLAIN", {"seq": 200})
        rounds.ask(server, "STREAM.MSG.DELETE.PACKED", {"seq": 1060})
        for _increment in range(2):
            rounds.backup_account(server, tmp_path / "APP", mode="incremental")
            publish(10)
            rounds.take(server, "PLAIN", "worker", 5)
            rounds.ask(server, "STREAM.MSG.DELETE.PLAIN", {"seq": 300 + _increment})
        rounds.backup_account(server, tmp_path / "APP", mode="incremental")
        before = oracle.picture(server)
        assert (tmp_path / "APP" / "PLAIN" / "tail-00.s2").exists()
        rounds.delete_all(server)
        rounds.restore_account(server, tmp_path / "APP")
        assert rounds.differences(before, oracle.picture(server)) == []
        server.restart()
        assert rounds.differences(before, oracle.picture(server)) == []
