# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""In a super-cluster, a restore keeps a stream in its own cluster, whichever cluster the run connects to."""

from __future__ import annotations

import contextlib
import dataclasses
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.manifest import Manifest

from chaos.driver import drive
from integration import rounds
from integration.cluster import kit
from integration.topologies import shapes
from servers import Cluster, oracle
from servers.fixtures import MakeCluster, MakeServer
from servers.proxy import Proxy


class Scene:
    """Stream S lives in C2 with two messages. The modules connect to C1, which has fewer servers."""

    def __init__(self, cluster: Cluster, path: Path) -> None:
        self.cluster, self.near, self.home = cluster, cluster.node("n1"), cluster.node("n3")
        self.path, self.safety = path / "S", str(path / "safety")
        self.config: dict[str, Any] = {}

    def create(self, **config: Any) -> None:
        rounds.create_stream(self.home, "S", **config)
        rounds.create_consumers(self.home, "S", ["reader"])
        rounds.publish(self.home, "S.a", b"1", b"2")
        self.config = oracle.stream_info(self.home, "S")["config"]
        rounds.backup_stream(self.near, self.path, "S")

    def restore(self, **options: Any) -> list[str]:
        """The warnings about clusters."""
        result = rounds.restore_stream(self.near, self.path, safety_path=self.safety, **options)
        return [one["code"] for one in result["warning_details"] if one["code"].startswith("cluster_")]

    def where(self) -> tuple[str, int]:
        info = oracle.stream_info(self.near, "S")
        assert info["config"] == self.config
        return info["cluster"]["name"], info["state"]["messages"]

    def fail_to_replace(self) -> None:
        options = {"path": str(self.path), "on_conflict": "replace", "safety_path": self.safety}
        result = drive(
            "stream_restore",
            {**self.near.connection(), **options},
            lambda point, _run: "timeout" * (point.kind == "request" and "announce:STREAM.RESTORE#1" in point.name),
        )
        assert result
        assert result["now"] == "old stream put back", result


@pytest.fixture
def scene(make_cluster: MakeCluster, tmp_path: Path) -> Scene:
    return Scene(shapes.super_cluster(make_cluster, 2, 3, tags={f"n{n}": ["ssd"] for n in range(1, 6)}), tmp_path)


@pytest.mark.parametrize("replicas", [1, 3])
def test_restore_replace_and_merge(scene: Scene, replicas: int) -> None:
    scene.create(num_replicas=replicas)
    rounds.delete(scene.home, ["S"])
    assert (scene.restore(), scene.where()) == ([], ("C2", 2))
    rounds.publish(scene.home, "S.a", b"3")
    assert (scene.restore(on_conflict="replace"), scene.where()) == ([], ("C2", 2))
    oracle.ask(scene.home, "STREAM.PURGE.S")
    rounds.publish(scene.home, "S.a", b"3")
    assert (scene.restore(on_conflict="merge"), scene.where()) == ([], ("C2", 3))


def test_rollbacks(scene: Scene) -> None:
    scene.create()
    rounds.publish(scene.home, "S.a", b"3")
    scene.fail_to_replace()
    assert scene.where() == ("C2", 3)
    rounds.delete(scene.home, ["S"])
    rounds.create_stream(scene.home, "S")
    scene.fail_to_replace()
    assert scene.where() == ("C2", 0)


def test_tags_need_a_server_of_that_cluster(scene: Scene) -> None:
    scene.create(placement={"tags": ["ssd"]})
    rounds.delete(scene.home, ["S"])
    assert scene.restore(check=True) == ["cluster_differs"]
    assert (scene.restore(), scene.where()) == (["cluster_differs"], ("C1", 2))
    rounds.delete(scene.near, ["S"])
    assert (scene.restore(servers=[scene.near.url, scene.home.url]), scene.where()) == ([], ("C2", 2))


def test_a_backup_that_records_only_the_connected_cluster(scene: Scene) -> None:
    scene.create()
    scene.path = scene.path.with_name("old")
    rounds.backup_stream(scene.home, scene.path, "S")
    file = scene.path / "manifest.json"
    manifest = Manifest.load(file.read_bytes(), str(file))
    server = {key: value for key, value in manifest.server.items() if not key.endswith("_cluster")}
    file.write_bytes(dataclasses.replace(manifest, server=server).dump())
    rounds.delete(scene.home, ["S"])
    assert (scene.restore(), scene.where()) == (["cluster_unknown"], ("C2", 2))


@pytest.mark.parametrize("end", ["stop", "kill"])
def test_a_repair_beside_a_wildcard_stream(make_cluster: MakeCluster, tmp_path: Path, end: str) -> None:
    """After a shutdown, the hold recreates the streams in the connected cluster. After a kill, it updates them."""
    cluster = shapes.super_cluster(make_cluster, 3, 2, tags=kit.tags(5))
    near, path, configs = cluster.node("n1"), tmp_path / "APP", {}
    rounds.create_stream(near, "W", subjects=["*.*.*"], no_ack=True, max_msgs=1)
    for name in ("EMPTY", "S"):
        rounds.create_stream(near, name, subjects=[name], placement={"tags": ["only:n5"]})
        configs[name] = oracle.ask(near, f"STREAM.UPDATE.{name}", {"name": name, "subjects": [name]})["config"]
    rounds.publish(near, "S", b"1", b"2")
    rounds.backup_account(near, path, streams=list(configs))
    kit.not_leader(cluster, "n5")
    getattr(cluster.node("n5"), end)()
    assert set(rounds.statuses(rounds.module("account_hold", near, path)).values()) == {"held"}
    removed = kit.run("peer_remove", cluster, peer="n5", accept_data_loss=True, accounts=kit.accounts(cluster))
    assert not removed.get("failed"), removed["msg"]
    rounds.module("account_recover", near, path)
    for name, config in configs.items():
        info = oracle.stream_info(near, name)
        assert (info["cluster"]["name"], info["config"]) == ("C2", config)
    assert rounds.messages(near, "S") == 2


def test_a_cluster_that_is_full_or_gone(make_cluster: MakeCluster, tmp_path: Path) -> None:
    scene = Scene(shapes.super_cluster(make_cluster, 3, 1, max_file=10_000_000), tmp_path)
    near, scene.home = scene.near, scene.cluster.node("n4")
    scene.near = scene.home
    scene.create(max_bytes=4_000_000)
    scene.near = near
    rounds.delete(scene.home, ["S"])
    oracle.ask(near, "STREAM.CREATE.BIG", {"name": "BIG", "max_bytes": 5_000_000, "placement": {"cluster": "C2"}})
    scene.config["max_bytes"] = 6_000_000
    scene.cluster.node("n4").restart()  # it reports its reservations at once
    scene.cluster.wait_ready(60)
    assert (scene.restore(config={"max_bytes": 6_000_000}), scene.where()) == (["cluster_differs"], ("C1", 2))
    rounds.delete(near, ["S", "BIG"])
    scene.home.stop()
    scene.cluster.wait_ready(60)
    assert scene.restore(check=True) == ["cluster_differs"]
    scene.config["max_bytes"] = 4_000_000
    assert (scene.restore(), scene.where()) == (["cluster_differs"], ("C1", 2))


@pytest.mark.slow
def test_a_short_backup_notices_a_distant_cluster(make_cluster: MakeCluster, tmp_path: Path) -> None:
    with contextlib.ExitStack() as links:
        cluster = shapes.super_cluster(
            make_cluster, 2, 3, via=lambda port: links.enter_context(Proxy(port, delay=0.075)).port
        )
        home, far = cluster.node("n1"), cluster.node("n3")
        rounds.create_stream(home, "S")
        kit.not_leader(cluster, "n3", "n4", "n5")
        rounds.backup_stream(home, tmp_path / "S", "S")
        rounds.delete(home, ["S"])
        for node in cluster.nodes[:2]:
            node.stop()
        cluster.wait_ready(60)
        assert rounds.warned(rounds.restore_stream(far, tmp_path / "S"), "cluster_differs")


def test_a_migration_between_single_clusters(
    make_server: MakeServer, make_cluster: MakeCluster, tmp_path: Path
) -> None:
    old = make_server(extra={"cluster": {"name": "OLD"}})
    rounds.create_stream(old, "S")
    rounds.backup_stream(old, tmp_path / "S", "S")
    assert rounds.restore_stream(make_cluster(), tmp_path / "S")["warning_details"] == []


def test_a_cluster_name_alone_allows_no_concurrent_restores(make_server: MakeServer, tmp_path: Path) -> None:
    server = make_server(extra={"cluster": {"name": "ALONE"}})
    rounds.create_streams(server, "ABCDEFGH")
    rounds.backup_account(server, tmp_path / "APP")
    rounds.delete_all(server)
    rounds.create_stream(server, "LOG", subjects=["$JS.EVENT.ADVISORY.STREAM.*.*"])
    rounds.restore_account(server, tmp_path / "APP")
    events = [one.subject.split(".")[4] for one in oracle.dump(server, "LOG") if ".RESTORE_" in one.subject]
    assert events == ["RESTORE_CREATE", "RESTORE_COMPLETE"] * 8
