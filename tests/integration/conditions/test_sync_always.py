# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Servers with `sync_interval: always` sync each message of a V2 snapshot."""

from __future__ import annotations

import pytest

from chaos.driver import kill_at
from integration import rounds
from servers import bulk, oracle
from servers.config import User

ALWAYS = {"jetstream": {"sync_interval": "always"}}
#: Four S2 blocks, each of which takes over 5 s even on a disk that syncs in 0.1 ms.
MESSAGES = 170_000
pytestmark = pytest.mark.min_server("2.15")


@pytest.mark.parametrize(
    ("user", "storage"), [("app", "file"), ("app", "memory"), pytest.param("unprobed", "file", marks=pytest.mark.slow)]
)
def test_small_messages_are_restored(make_server, tmp_path, user, storage):
    source = make_server()
    rounds.create_stream(source, "S", storage=storage)
    rounds.create_consumers(source, "S", ["worker"])
    bulk.publish(source, ["S.a"] * MESSAGES, bulk.reading)
    rounds.take(source, "S", "worker", 10)
    rounds.backup_stream(source, tmp_path / "S", "S")
    # Without the probe stream, the run learns of the setting only when the server aborts the transfer.
    unprobed = User("unprobed", permissions={"publish": {"deny": ["$JS.API.STREAM.CREATE.*"]}})
    target = make_server(extra=ALWAYS, users=(unprobed,))
    rounds.restore_stream(target, tmp_path / "S", as_user=user)
    assert rounds.differences(oracle.picture(source), oracle.picture(target)) == []


@pytest.mark.parametrize("point", ["probe:STREAM.RESTORE.answer#1", "send_probe:JS#2", "delete_probe:STREAM.DELETE#1"])
def test_the_probe_of_a_killed_run_is_removed(make_cluster, tmp_path, point):
    cluster = make_cluster()
    rounds.create_stream(cluster, "S")
    bulk.publish(cluster, ["S.a"] * 1000 + ["S.b"], bulk.reading)
    rounds.backup_stream(cluster, tmp_path / "S", "S")
    rounds.delete_all(cluster)
    kill_at("stream_restore", {**cluster.connection(), "path": str(tmp_path / "S")}, point)
    # A part of the stream needs no probe, which would take the name of the leftover.
    rounds.restore_stream(cluster, tmp_path / "S", subjects=["S.b"])
    assert oracle.stream_names(cluster) == ["S"]
