# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Streams that have not changed cost next to nothing in an incremental backup. What did change is always noticed."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from integration import rounds
from servers.fixtures import MakeServer

NAMES = [f"S{number}" for number in range(40)]


def test_idle_streams(make_server: MakeServer, tmp_path: Path) -> None:
    server = make_server()
    rounds.create_streams(server, NAMES)
    for name in NAMES:
        rounds.publish(server, f"{name}.a", b"one")
    rounds.create_consumers(server, "S0", ["worker"], ack_policy="explicit")
    options: dict[str, Any] = {"sets": True, "mode": "incremental"}
    place = tmp_path / "APP"
    first = rounds.backup_account(server, place, **options)
    before = server.monitor("/varz")["in_msgs"]
    again = rounds.backup_account(server, place, **options)
    assert (again["changed"], again["set"]) == (False, first["set"])
    assert set(rounds.statuses(again).values()) == {"unchanged"}
    assert server.monitor("/varz")["in_msgs"] - before < len(NAMES) / 2

    rounds.take(server, "S0", "worker", 1)
    rounds.publish(server, "S1.a", b"two")
    with (place / first["set"] / "S2" / "stream.arc.s2").open("ab") as file:
        file.write(b"damage")
    (place / first["set"] / "S3" / "manifest.json").write_text("damage")
    third = rounds.backup_account(server, place, **options)
    changed = {name for name, status in rounds.statuses(third).items() if status != "unchanged"}
    assert changed == {"S0", "S1", "S2", "S3"}
    assert {one.name for one in (place / third["set"]).iterdir()} == set(NAMES)
