# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""jetstream_salvage on the disk of a server that was killed; what it saved is restored and read by a plain consumer."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest

from integration import rounds
from integration.cluster import kit
from integration.traffic import Worker
from servers import oracle, wait_for
from servers.ansible import run_module
from servers.config import ENCRYPTION_KEY
from servers.fixtures import MakeCluster, MakeServer


def restored(make_server: MakeServer, backup: Path, version: str, acknowledged: list[int]) -> list[int]:
    """What a plain consumer misses after the backup was restored on another server."""
    other = make_server(version=version)
    result = run_module("jetstream_stream_restore", {**other.connection(), "path": str(backup)})
    assert result["changed"] is True, result
    app = kit.App(other)
    app.acknowledged["ONE"] = acknowledged
    lost = app.lost("ONE")
    app.close()
    return lost


def test_what_is_on_the_disk_is_saved(make_server: MakeServer, tmp_path: Path) -> None:
    server = make_server(version="2.12.15")
    app = kit.App(server)
    app.stream("ONE", 1)
    app.consumer("ONE", "reader")
    app.fill("ONE", 30)
    app.close()
    server.kill()
    before = sorted((str(path), path.stat().st_mtime_ns) for path in server.store.rglob("*"))
    own: dict[str, Any] = {
        "store_dir": str(server.store),
        "path": str(tmp_path / "saved"),
        "server_binary": str(server.program),
    }
    check = run_module("jetstream_salvage", own, check=True)
    assert check["changed"] is True
    assert [(one["stream"], one["status"], one["consumers"]) for one in check["streams"]] == [
        ("ONE", "would_salvage", 1)
    ]
    assert not (tmp_path / "saved").exists()
    result = run_module("jetstream_salvage", own)
    assert result["changed"] is True, result
    assert [(one["account"], one["stream"], one["messages"]) for one in result["streams"]] == [("APP", "ONE", 30)]
    assert before == sorted((str(path), path.stat().st_mtime_ns) for path in server.store.rglob("*"))
    assert [path.name for path in tmp_path.iterdir()] == ["saved"]
    assert run_module("jetstream_salvage", own)["changed"] is False
    assert restored(make_server, tmp_path / "saved" / "APP" / "ONE", "2.12.15", app.acknowledged["ONE"]) == []


def test_what_cannot_be_saved_is_told(make_server: MakeServer, tmp_path: Path) -> None:
    server = make_server()
    app = kit.App(server)
    app.stream("ONE", 1)
    app.stream("TWO", 1)
    app.fill("ONE", 3)
    app.fill("TWO", 3)
    app.close()
    server.kill()
    stream = server.store / "jetstream" / "APP" / "streams" / "TWO"
    (stream / "meta.sum").write_text("0000000000000000")
    # As a server of a cluster leaves it: this one has other copies.
    replicated = server.store / "jetstream" / "APP" / "streams" / "R3"
    replicated.mkdir()
    (replicated / "meta.inf").write_text(json.dumps({"name": "R3", "num_replicas": 3}))
    own = {"path": str(tmp_path / "saved"), "server_binary": str(server.program)}
    result = run_module("jetstream_salvage", {**own, "store_dir": str(server.store)})
    assert result["error"] == "salvage_incomplete", result
    assert {one["stream"]: one["status"] for one in result["streams"]} == {"ONE": "transferred", "TWO": "failed"}
    assert [(one["stream"], one["replicas"]) for one in result["left_out"]] == [("R3", 3)]
    nowhere = run_module("jetstream_salvage", {**own, "store_dir": str(tmp_path)})
    assert nowhere["error"] == "store_invalid"
    assert run_module("jetstream_salvage", {**own, "store_dir": str(tmp_path / "none")})["error"] == "path_not_found"
    inside = run_module(
        "jetstream_salvage", {**own, "store_dir": str(server.store), "path": str(server.store / "jetstream" / "saved")}
    )
    assert inside["error"] == "invalid_options"
    wrong = run_module("jetstream_salvage", {**own, "store_dir": str(server.store), "server_binary": "/bin/true"})
    assert wrong["error"] == "server_binary"


@pytest.mark.parametrize("version", ["2.15.4", "2.12.15"])
def test_an_encrypted_store_needs_its_key(make_server: MakeServer, tmp_path: Path, version: str) -> None:
    """One sentence, whatever the number of streams."""
    server = make_server(version=version, encryption="chacha")
    app = kit.App(server)
    for name in ("ONE", "TWO", "THREE"):
        app.stream(name, 1)
        app.fill(name, 3)
    app.close()
    server.stop()
    own = {"store_dir": str(server.store), "path": str(tmp_path / "saved"), "server_binary": str(server.program)}
    for check in (True, False):
        missing = run_module("jetstream_salvage", own, check=check)
        assert missing["error"] == "store_encrypted"
        assert missing["msg"].count("encryption_key") == 1
        assert "[WRN]" not in missing["msg"]
        assert not (tmp_path / "saved").exists()
    wrong = run_module("jetstream_salvage", {**own, "encryption_key": "wrong"})
    assert wrong["error"] == "store_encrypted"
    assert all(term in wrong["msg"] for term in ("any stream", "encryption_key", "decrypt"))
    assert "[WRN]" not in wrong["msg"]
    right = run_module("jetstream_salvage", {**own, "encryption_key": ENCRYPTION_KEY})
    assert {one["stream"]: one["messages"] for one in right["streams"]} == {"ONE": 3, "TWO": 3, "THREE": 3}
    assert restored(make_server, tmp_path / "saved" / "APP" / "ONE", version, app.acknowledged["ONE"]) == []


@pytest.mark.parametrize("index", [True, False])
def test_what_was_deleted_may_be_back_without_an_index(make_server: MakeServer, tmp_path: Path, index: bool) -> None:
    server = make_server(version="2.12.15")
    app = kit.App(server)
    app.stream("ONE", 1)
    app.fill("ONE", 10)
    app.close()
    rounds.ask(server, "STREAM.CREATE.KV_K", {"name": "KV_K", "subjects": ["$KV.K.>"], "max_msgs_per_subject": 1})
    for number in range(6):
        rounds.publish(server, f"$KV.K.{number % 2}", b"value")
    server.stop()
    found = list(server.store.rglob("index.db"))
    assert len(found) == 2
    for path in found if not index else []:
        path.unlink()
    own = {"store_dir": str(server.store), "path": str(tmp_path / "saved"), "server_binary": str(server.program)}
    result = run_module("jetstream_salvage", own)
    assert result["changed"] is True
    told = rounds.warned(result, "deleted_messages_back", cause="index_rebuilt")
    assert [("KV_K" in text, "max_msgs_per_subject" in text) for text in told] == ([] if index else [(True, True)])


@pytest.mark.slow
def test_a_replicated_stream_from_the_last_disk(make_cluster: MakeCluster, tmp_path: Path) -> None:
    cluster = make_cluster(version="2.12.15")
    app = kit.App(cluster)
    app.stream("THREE", 3)
    app.consumer("THREE", "reader")
    app.fill("THREE", 30)
    cluster.settle("THREE")
    app.close()
    cluster.stop()
    server = cluster.nodes[1]
    own = {"store_dir": str(server.store), "path": str(tmp_path / "saved"), "server_binary": str(server.program)}
    left_out = run_module("jetstream_salvage", own)
    assert [(one["stream"], one["replicas"]) for one in left_out["left_out"]] == [("THREE", 3)], left_out
    result = run_module("jetstream_salvage", {**own, "replicated": True})
    assert [(one["stream"], one["messages"], one["consumers"]) for one in result["streams"]] == [("THREE", 30, 1)]
    assert result["left_out"] == []
    place = tmp_path / "saved" / "APP" / "THREE"
    other = make_cluster(version="2.12.15")
    assert rounds.restore_stream(other, place, replicas=3)["status"] == "created"
    assert app.acknowledged["THREE"]
    assert len(oracle.fetch(other, "THREE")) == 30


def test_a_consumer_with_one_replica_is_on_one_disk(
    make_cluster: MakeCluster, make_server: MakeServer, tmp_path: Path
) -> None:
    cluster = make_cluster()
    app = kit.App(cluster)
    app.stream("THREE", 3)
    app.consumer("THREE", "alone", 1)
    app.fill("THREE", 30)
    app.close()
    with Worker(cluster, "THREE", "alone"):
        wait_for(lambda: oracle.consumers(cluster, "THREE")["alone"]["ack_floor"]["stream_seq"] == 30, 30, "the worker")
    home = oracle.ask(cluster, "CONSUMER.INFO.THREE.alone")["cluster"]["leader"]
    cluster.settle("THREE")
    cluster.stop()
    for node in cluster.nodes:
        own = {"store_dir": str(node.store), "path": str(tmp_path / node.name), "server_binary": str(node.program)}
        (saved,) = run_module("jetstream_salvage", {**own, "replicated": True})["streams"]
        assert (saved["messages"], saved["consumers"]) == (30, int(node.name == home))
    other = make_server()
    rounds.restore_stream(other, tmp_path / home / "APP" / "THREE")
    assert oracle.consumers(other, "THREE")["alone"]["ack_floor"]["stream_seq"] == 30


@pytest.mark.slow
@pytest.mark.parametrize("version", ["2.15.4", "2.10.29"])
def test_a_replicated_stream_in_an_encrypted_store(make_cluster: MakeCluster, tmp_path: Path, version: str) -> None:
    """Its configuration cannot be read, and the key is not wrong because of that."""
    cluster = make_cluster(version=version, encryption="chacha")
    app = kit.App(cluster)
    for name, replicas in (("THREE", 3), ("ONE", 1)):
        app.stream(name, replicas)
        app.fill(name, 3)
    cluster.settle("THREE")
    node = cluster.node(app.api("STREAM.INFO.ONE")["cluster"]["leader"])
    app.close()
    cluster.stop()
    own = {"store_dir": str(node.store), "path": str(tmp_path / "saved"), "server_binary": str(node.program)}
    own["encryption_key"] = ENCRYPTION_KEY
    for check in (True, False):
        result = run_module("jetstream_salvage", own, check=check)
        assert not result.get("failed"), result
        assert [[one["stream"] for one in result[name]] for name in ("streams", "left_out")] == [["ONE"], ["THREE"]]
    wanted = run_module("jetstream_salvage", {**own, "replicated": True})
    assert wanted["error"] == "salvage_incomplete"
    assert all(term in wanted["msg"] for term in ("THREE", "encrypted and replicated"))


@pytest.mark.parametrize("encryption", [None, "chacha"])
def test_a_damaged_consumer_is_named(make_server, tmp_path, encryption):
    server = make_server(encryption=encryption)
    rounds.create_stream(server, "S")
    rounds.create_consumers(server, "S", ["damaged", "whole"])
    rounds.publish(server, "S.a", b"one", b"two")
    server.stop()
    next(server.store.rglob("obs/damaged/meta.inf")).write_bytes(bytes(100))
    options = {"store_dir": str(server.store), "path": str(tmp_path), "server_binary": str(server.program)}
    done = run_module("jetstream_salvage", options | ({"encryption_key": ENCRYPTION_KEY} if encryption else {}))
    assert [(one["code"], one["consumer"]) for one in done["warning_details"]] == [("consumer_missing", "damaged")]
    other = make_server()
    rounds.restore_stream(other, tmp_path / "APP" / "S")
    assert oracle.stream_info(other, "S")["config"]["subjects"] == ["S.>"]
    assert (list(oracle.consumers(other, "S")), rounds.messages(other, "S")) == (["whole"], 2)
