# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Settings of consumers, and limits for them, that must not stand in the way of a backup."""

from __future__ import annotations

import pytest

from integration import rounds
from servers import nats_server, oracle
from servers.ansible import run_module


@pytest.mark.parametrize("retention", ["workqueue", "interest"])
def test_a_queue_whose_only_consumer_is_in_memory(make_server, tmp_path, retention):
    # Before 2.15, the archive has no such consumer.
    server = make_server(version="2.14.11")
    rounds.create_stream(server, "Q", retention=retention)
    config = {"durable_name": "w", "ack_policy": "explicit", "mem_storage": True}
    oracle.ask(server, "CONSUMER.CREATE.Q.w", {"stream_name": "Q", "config": config})
    rounds.publish(server, "Q.a", b"1", b"2")
    before = oracle.picture(server)
    assert rounds.of(rounds.backup_account(server, tmp_path / "APP"), "Q")["warning_kinds"] == ["consumer_not_archived"]
    rounds.delete_all(server)
    rounds.restore_account(server, tmp_path / "APP")
    assert oracle.compare(before, oracle.picture(server)) == []


def test_a_stream_that_limits_pending_messages_gets_increments_and_drills(make_server, tmp_path):
    server = make_server()
    rounds.create_stream(server, "S", consumer_limits={"max_ack_pending": 5})
    for data in (b"1", b"2"):
        rounds.publish(server, "S.a", data)
        done = rounds.of(rounds.backup_account(server, tmp_path / "APP", sets=True, mode="incremental"), "S")
    assert (done.get("full_reason"), done.get("new_messages")) == (None, 1)
    options = {"path": str(tmp_path / "APP"), "server_binary": str(nats_server(server.version))}
    assert run_module("jetstream_backup_drill", options)["passed"]


def test_a_queue_that_has_refused_a_consumer_in_a_cluster(make_cluster, tmp_path):
    """2.15.4 no longer keeps its name."""
    cluster = make_cluster(version="2.15.3")
    rounds.create_stream(cluster, "Q", retention="workqueue", num_replicas=3)
    rounds.create_consumers(cluster, "Q", ["w"])
    rounds.publish(cluster, "Q.a", b"1", b"2", b"3")
    rounds.take(cluster, "Q", "w", 1)
    config = {"durable_name": "second", "ack_policy": "explicit", "filter_subject": "Q.a"}
    assert "error" in oracle.request(cluster, "CONSUMER.CREATE.Q.second", {"stream_name": "Q", "config": config})
    rounds.wait_messages(cluster, "Q", 2)
    assert "consumer_not_archived" in rounds.backup_account(cluster, tmp_path / "APP")["warning_kinds"]
    rounds.delete_all(cluster)
    rounds.restore_account(cluster, tmp_path / "APP", settle_timeout=0.1)
    assert list(oracle.consumers(cluster, "Q")) == ["w"]
    assert [seq for seq, _count in rounds.take(cluster, "Q", "w", 2)] == [2, 3]


@pytest.mark.parametrize("policy", ["none", "explicit"])
def test_an_interest_stream_needs_a_restart_for_consumers_without_acknowledgements(make_server, tmp_path, policy):
    server = make_server()
    rounds.create_stream(server, "Q", retention="interest")
    rounds.create_consumers(server, "Q", ["w"], ack_policy=policy)
    rounds.backup_account(server, tmp_path / "APP")
    rounds.delete_all(server)
    assert ("restart_needed" in rounds.restore_account(server, tmp_path / "APP")["warning_kinds"]) == (policy == "none")
    if policy == "none":
        server.restart()
    rounds.publish(server, "Q.a", b"1")
    assert len(rounds.take(server, "Q", "w", 1, ack=policy != "none")) == 1
    rounds.wait_messages(server, "Q", 0)
