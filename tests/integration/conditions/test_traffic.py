# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Backups beside consumers that come and go, of captured advisories, and through a small `max_pending`."""

from __future__ import annotations

import asyncio
import contextlib
import os
import threading

import pytest

from chaos.driver import drive
from integration import rounds
from integration.faults import fill, publish
from servers import bulk, oracle
from servers.ansible import run_module
from servers.config import ENCRYPTION_KEY


def back_up_while(cluster, path, change):
    """`change` runs right before the first snapshot request, when the consumers are already listed."""
    done = []

    def at(point, _running):
        if point.name.endswith("STREAM.SNAPSHOT#1") and point.kind == "request":
            done.append(change())
        return ""

    result = drive("stream_backup", {**cluster.connection(), "stream": "Q", "path": str(path)}, at)
    assert done
    assert not result.get("failed"), result["msg"]
    return result


def test_a_queue_that_gets_a_consumer_and_refuses_another(make_cluster, tmp_path):
    """On 2.15.3, the refused one fails each snapshot with consumers, as one that is being deleted does by chance."""
    cluster = make_cluster(version="2.15.3")
    rounds.create_stream(cluster, "Q", retention="workqueue", num_replicas=3)
    rounds.publish(cluster, "Q.a", b"1", b"2")

    def change():
        rounds.create_consumers(cluster, "Q", ["late"])
        config = {"durable_name": "refused", "ack_policy": "explicit", "filter_subject": "Q.a"}
        assert "error" in oracle.request(cluster, "CONSUMER.CREATE.Q.refused", {"stream_name": "Q", "config": config})

    assert rounds.warned(back_up_while(cluster, tmp_path / "Q", change), cause="snapshot_failed")
    rounds.delete_all(cluster)
    rounds.restore_stream(cluster, tmp_path / "Q", settle_timeout=0.1)
    assert list(oracle.consumers(cluster, "Q")) == ["late"]
    assert [sequence for sequence, _count in rounds.take(cluster, "Q", "late", 2)] == [1, 2]


def test_a_new_consumer_that_the_snapshot_omits_keeps_its_messages(make_server, tmp_path):
    server = make_server(version="2.14.11")
    rounds.create_stream(server, "Q", retention="interest")

    def change():
        rounds.create_consumers(server, "Q", ["late"], mem_storage=True)
        rounds.publish(server, "Q.a", b"1", b"2")

    back_up_while(server, tmp_path / "Q", change)
    assert rounds.info(tmp_path / "Q")["valid"]
    rounds.delete_all(server)
    rounds.restore_stream(server, tmp_path / "Q")
    assert [sequence for sequence, _count in rounds.take(server, "Q", "late", 2)] == [1, 2]


def capturing(server, subject):
    """A stream that is full of advisories, so that each new one displaces an old one."""
    rounds.create_stream(server, "EVENTS", subjects=[subject], max_msgs=20, no_ack=True)
    rounds.create_streams(server, [f"S{number}" for number in range(15)])


@pytest.mark.lines
@pytest.mark.parametrize("subject", ["$JS.EVENT.ADVISORY.>", "$JS.EVENT.>"])
def test_a_drill_does_not_capture_its_own_advisories(make_server, tmp_path, subject):
    server = make_server()
    capturing(server, subject)
    rounds.backup_stream(server, tmp_path / "EVENTS", "EVENTS")
    options = {"path": str(tmp_path / "EVENTS"), "server_binary": str(server.program)}
    result = run_module("jetstream_backup_drill", options)
    assert result["passed"], result["msg"]


@pytest.mark.parametrize("encryption", [None, "aes", "chacha"])
def test_a_salvage_does_not_capture_its_own_advisories(make_server, tmp_path, encryption):
    """`cipher` has its default, so the private server converts a store with AES."""
    server = make_server(encryption=encryption)
    capturing(server, "$JS.EVENT.ADVISORY.>")
    rounds.wait_for(lambda: server.streams()["EVENTS"]["state"]["last_seq"] >= 32, 10, "the advisories")
    state = server.streams()["EVENTS"]["state"]
    server.stop()
    options = {"store_dir": str(server.store), "path": str(tmp_path), "server_binary": str(server.program)}
    options |= {"encryption_key": ENCRYPTION_KEY} if encryption else {}
    result = run_module("jetstream_salvage", {**options, "streams": ["EVENTS"]})
    assert not result.get("failed"), result["msg"]
    saved = rounds.manifest(tmp_path / "APP" / "EVENTS")
    assert (saved["config"]["subjects"], result.get("warnings")) == (["$JS.EVENT.ADVISORY.>"], None)
    assert (saved["state"]["first_seq"], saved["state"]["last_seq"]) == (state["first_seq"], state["last_seq"])


@pytest.mark.min_server("2.14")
def test_a_snapshot_that_exceeds_max_pending(make_server, tmp_path):
    """Even a fast client is cut if the server queues a window of 8 MiB at once."""
    server = make_server(max_payload=1 << 18, extra={"max_pending": 1 << 19})
    rounds.create_stream(server, "S")
    rounds.publish(server, "S.a", *(os.urandom(200_000) for _message in range(150)))
    rounds.backup_stream(server, tmp_path / "S", "S")
    assert rounds.info(tmp_path / "S", "full")["valid"]
    assert rounds.manifest(tmp_path / "S")["state"]["messages"] == 150


def test_servers_that_drop_chunks_instead_of_stalling_the_sender(make_server, make_cluster, tmp_path):
    """The route to the stream's server buffers less than our window, so most first transfers overflow it."""
    server = make_server()
    rounds.create_stream(server, "S")
    rounds.publish(server, "S.a", *(os.urandom(200_000) for _message in range(60)))
    rounds.backup_stream(server, tmp_path / "S", "S")
    cluster = make_cluster(tags={"n3": ["far"]}, extra={"max_pending": 1 << 20, "no_fast_producer_stall": True})
    options = {"servers": [cluster.node("n1").url], "placement": {"tags": ["far"]}}
    saved = oracle.stream_info(server, "S")["state"]
    for _round in range(3):
        rounds.delete_all(cluster)
        rounds.restore_stream(cluster, tmp_path / "S", **options)
        state = oracle.stream_info(cluster, "S")["state"]
        assert (state["messages"], state["bytes"]) == (saved["messages"], saved["bytes"])


@pytest.mark.lines
def test_a_lost_chunk_of_a_restore(make_server, tmp_path):
    server = make_server()
    rounds.create_stream(server, "S")
    rounds.publish(server, "S.a", *(os.urandom(1000) for _message in range(90)))
    rounds.backup_stream(server, tmp_path / "S", "S")
    saved = oracle.fetch(server, "S")
    rounds.delete_all(server)
    faults = []

    def drop(point, _running):
        if point.name.endswith("send.publish:chunk#2"):
            faults.append(point)
            return "timeout"
        return ""

    options = {"path": str(tmp_path / "S"), "chunk_size": 20_000}
    result = drive("stream_restore", {**server.connection(), **options}, drop)
    assert (len(faults), result.get("failed")) == (1, None), result["msg"]
    assert oracle.fetch(server, "S") == saved


def without_raft_group(cluster):
    """From the monitoring ports, because such a consumer may not respond to the API."""
    details = [one for node in cluster.nodes for one in node.streams()["S"]["consumer_detail"]]
    return {one["name"] for one in details if not one["cluster"].get("raft_group")}


@pytest.mark.parametrize(("version", "alone"), [("2.11.17", 2), ("2.14.11", 2), ("2.15.4", 0)])
def test_consumers_beyond_max_ha_assets_are_named(make_server, make_cluster, tmp_path, version, alone):
    """The cluster checks the limit for the stream alone. Other clients can also take the rest during a restore."""
    server, names = make_server(version=version), ["a", "b", "c", "d"]
    rounds.create_stream(server, "S")
    rounds.create_consumers(server, "S", names)
    rounds.publish(server, "S.a", b"job")
    rounds.backup_stream(server, tmp_path / "S", "S")
    cluster = make_cluster(version=version, extra={"jetstream": {"limits": {"max_ha_assets": 3}}})
    done = rounds.restore_stream(cluster, tmp_path / "S", replicas=3, settle_timeout=10)
    named = {one["consumer"] for one in done["warning_details"] if one["code"] == "consumer_missing"}
    assert named == without_raft_group(cluster)
    assert len(named) >= alone

    cluster.setup.options.extra["jetstream"]["limits"]["max_ha_assets"] = 10
    for node in cluster.nodes:
        node.restart(wait=False)
        node.wait_listening()
        cluster.wait_meta_leader()
        cluster.wait_stream_current("S")
    cluster.wait_ready()
    cluster.settle("S")
    assert without_raft_group(cluster) == set()
    for name in names:
        info = oracle.ask(cluster, f"CONSUMER.INFO.S.{name}")
        assert (info["num_pending"], len(info["cluster"]["replicas"])) == (1, 2)


@pytest.mark.parametrize("version", ["2.10.29", "2.14.11"])
def test_limits_remove_a_block_during_the_snapshot(make_server, tmp_path, version):
    """Before 2.15, the server then ends the snapshot with an error. The stream has six blocks, more than a window."""
    server, count, size = make_server(version=version), 700, 64 * 1024
    fill(server, "S", count * size, message=size, max_msgs=count)
    snapshots = []

    def at(point, _running):
        if "STREAM.SNAPSHOT.answer" in point.name:
            snapshots.append(point)
            if len(snapshots) <= 4:
                # The server waits only 2 s for the paused module, so these messages are small.
                bulk.publish(server, ["S.0"] * count)
        elif "STREAM.SNAPSHOT#" in point.name and snapshots:
            publish(server, "S", count, size, f"{len(snapshots)}")
        return ""

    options = {**server.connection(), "stream": "S", "path": str(tmp_path / "S")}
    result = drive("stream_backup", options, at)
    assert (len(snapshots), result.get("failed")) == (3, True), result["msg"]
    assert "raise these limits" in result["msg"]
    result = drive("stream_backup", options, at)
    assert (len(snapshots), result.get("failed")) == (5, None), result["msg"]
    saved = oracle.fetch(server, "S")
    rounds.delete_all(server)
    rounds.restore_stream(server, tmp_path / "S")
    assert oracle.fetch(server, "S") == saved


@contextlib.contextmanager
def waiting_applications(endpoint):
    """Three clients that ask for a consumer without a pause, until the stream is back."""
    stop = threading.Event()

    async def ask(name):
        client = await oracle.connect(endpoint)
        reader = oracle.connection_reader(endpoint, client, 1)
        request = {"stream_name": "S", "config": {"name": name, "ack_policy": "explicit"}}
        while not stop.is_set():
            with contextlib.suppress(oracle.OracleError):
                await reader.ask(f"CONSUMER.CREATE.S.{name}", request)
                await asyncio.sleep(0.05)
        await client.close()

    threads = [threading.Thread(target=asyncio.run, args=(ask(name),)) for name in "abc"]
    for thread in threads:
        thread.start()
    try:
        yield
    finally:
        stop.set()
        for thread in threads:
            thread.join()


@pytest.mark.parametrize("encryption", [None, "aes"])
@pytest.mark.parametrize("size", [10, 1 << 16])
def test_applications_create_consumers_while_a_v1_snapshot_is_loaded(make_server, tmp_path, size, encryption):
    """Synced writes give them time to be in the middle of that when the server reads the consumer directories."""
    server = make_server(version="2.14.11", encryption=encryption, extra={"jetstream": {"sync_interval": "always"}})
    fill(server, "S", 50 * size, message=size)
    rounds.backup_stream(server, tmp_path / "S", "S")
    saved = oracle.picture(server)
    for _restore in range(3):
        rounds.delete_all(server)
        with waiting_applications(server):
            rounds.restore_stream(server, tmp_path / "S")
    server.restart()
    for name in "abc":
        oracle.request(server, f"CONSUMER.DELETE.S.{name}")
    assert rounds.differences(saved, oracle.picture(server)) == []
