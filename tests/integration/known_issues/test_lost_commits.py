# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The loss of the file that commits a backup set, where nothing else records that commit."""

from __future__ import annotations

import pytest

from integration.archive.test_recovery_window import Host, parsed
from integration.rounds import create_stream


@pytest.mark.xfail(
    strict=True,
    raises=AssertionError,
    reason="In an object store, verification takes an older backup set whose `sets/` object was deleted for a pruned "
    "one.",
)
def test_verification_reports_the_lost_object_of_an_older_set(make_server, tmp_path):
    host = Host(make_server(), f"file://{tmp_path}/APP")
    create_stream(host.server, "ORDERS")
    for _night in range(3):
        host.write(1)
        host.nightly()
    sorted(tmp_path.glob("APP/sets/*.json"))[1].unlink()
    assert not host.run("backup_info", verify="full")["valid"]


@pytest.mark.xfail(
    strict=True,
    raises=AssertionError,
    reason="If the newest recovery point is lost and backups continue from the one before, its time is listed as "
    "restorable.",
)
def test_a_lost_recovery_point_stays_a_gap(make_server, tmp_path):
    host = Host(make_server(), str(tmp_path / "APP"))
    create_stream(host.server, "ORDERS")
    host.write(2)
    host.interval()
    host.purge()
    lost = host.interval()["set"]
    before, expected = host.write(0)
    (tmp_path / "APP" / f"{lost}.json").write_text("{")
    host.interval()
    if any(parsed(one["from"]) <= parsed(before) <= parsed(one["to"]) for one in host.restorable()["ranges"]):
        host.restore(before, expected)
