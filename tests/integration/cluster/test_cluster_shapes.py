# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Clusters of other shapes: joined by gateways, of two lines, most servers dead, a server that is told to leave."""

from __future__ import annotations

import json
import os
import re
import signal
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from integration.cluster import kit
from servers import Cluster, Server, wait_for
from servers.binaries import nats_server
from servers.process import free_ports

# Real waits of many minutes in all; what they have in common with others is in `make test`.
pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]


def joined_by_gateways(make_cluster: Any) -> Cluster:
    """Clusters C1 (n1 to n3) and C2 (n4 to n6) with one meta group."""
    ports = free_ports(6)
    urls = [[f"nats://127.0.0.1:{port}" for port in half] for half in (ports[:3], ports[3:])]
    gateways = [{"name": f"C{number + 1}", "urls": urls[number]} for number in range(2)]
    extra = {
        f"n{number + 1}": {
            "gateway": {"name": f"C{number // 3 + 1}", "listen": f"127.0.0.1:{ports[number]}", "gateways": gateways}
        }
        for number in range(6)
    }
    cluster: Cluster = make_cluster(size=6, start=False, node_extra=extra)

    def routes(node: Server, half: list[Server]) -> Callable[[], list[str]]:
        return lambda: [f"nats-route://127.0.0.1:{one.cluster_port}" for one in half if one is not node]

    for number, node in enumerate(cluster.nodes):
        half = cluster.nodes[:3] if number < 3 else cluster.nodes[3:]
        node.cluster_name = f"C{number // 3 + 1}"
        node.routes = routes(node, half)
    return cluster.start()


def test_two_clusters_joined_by_gateways(make_cluster: Any, apps: list[kit.App]) -> None:
    cluster = joined_by_gateways(make_cluster)
    app = kit.client(apps, cluster)
    for name, home in (("A", "C1"), ("B", "C2")):
        app.stream(name, 3, placement={"cluster": home})
        kit.until_placed(cluster, name, 3)
        app.fill(name, 20)
    result = kit.run("cluster_info", cluster, simulate_loss=["n4", "n5"])
    assert result["status"] == "ok", result["findings"]
    assert (result["meta"]["size"], result["meta"]["needed"]) == (6, 4)
    fates = {one["name"]: one for one in result["simulation"]["effects"]}
    assert (fates["APP > A"]["effect"], fates["APP > B"]["effect"]) == ("survives", "loses_quorum")
    assert not fates["APP > B"]["onto"], "servers of the other cluster do not take its copies"
    kit.not_leader(cluster, "n5")
    cluster.node("n5").kill()
    removed = kit.run("peer_remove", cluster, peer="n5", accounts=kit.accounts(cluster))
    assert removed["changed"] is True, removed
    assert removed["degraded"] == ["APP > B"]
    assert "cluster C2" in kit.warned(removed, code="replicas_missing", stream="B")
    assert kit.members(cluster) == ["n1", "n2", "n3", "n4", "n6"]
    for name in ("A", "B"):
        app.fill(name, 5)
        assert app.lost(name) == []


def test_one_name_in_two_clusters_joined_by_gateways(make_cluster: Any) -> None:
    """Through the second n1, which no gateway of the other cluster lets in, only its own cluster answers."""
    cluster = joined_by_gateways(make_cluster)
    extra = cluster.setup.options.node_extra
    gateway = {**extra["n4"]["gateway"], "listen": f"127.0.0.1:{free_ports(1)[0]}"}
    extra["n1"] = {"gateway": gateway}  # the first n1 has its configuration already
    twin = cluster._make_node("n1")
    neighbours = cluster.nodes[3:6]
    twin.cluster_name = "C2"
    twin.routes = lambda: [f"nats-route://127.0.0.1:{one.cluster_port}" for one in neighbours]
    twin.start(wait=False)
    twin.wait_listening()

    def routed(node: Server) -> bool:
        return any(route["remote_name"] == "n1" for route in node.monitor("/routez").get("routes") or [])

    wait_for(lambda: all(map(routed, neighbours)), 30, "routes to the second n1")
    for node in cluster.nodes:
        look = kit.run("cluster_info", cluster, servers=[node.url], sample_interval=0)
        assert "duplicate_server_name" in kit.findings(look), (node, look["findings"])
        assert look["trusted"] is False
        assert {one["name"] for one in look["servers"] if one["alive"]} == {"n1", "n2", "n3", "n4", "n5", "n6"}
    refused = kit.run("peer_remove", cluster, servers=[twin.url], peer="n2", accept_data_loss=True, allow_online=True)
    assert "ambiguous_server" in {one["word"] for one in refused["refusals"]}, refused


def test_an_older_meta_leader_among_newer_servers(make_cluster: Any, apps: list[kit.App]) -> None:
    """2.14 does not tell the stream leaders of 2.15 which replicas they are to have: a newer leader heals it."""
    cluster: Cluster = make_cluster(size=4, start=False, version="2.14.11")
    for node in cluster.nodes[:2]:
        node._program = nats_server("2.15.4")
    cluster.start()
    app = kit.client(apps, cluster)
    names = [f"S{number}" for number in range(6)]
    for name in names:
        app.stream(name, 3)
        kit.until_placed(cluster, name, 3)
        app.fill(name, 5)
    kit.run("leader_stepdown", cluster, preferred="n3")
    cluster.node("n4").kill()
    wait_for(lambda: cluster.wait_meta_leader().name == "n3", 20, "n3 to lead")
    info = kit.run("cluster_info", cluster, sample_interval=0)
    (mixed,) = [one for one in info["findings"] if one["id"] == "mixed_lines"]
    assert re.search(r"jetstream_leader_stepdown.*preferred n1", mixed["remedy"])
    kit.found_by_each(cluster, "mixed_lines", "line_with_data_loss_bugs", sample_interval=0)
    removed = kit.run("peer_remove", cluster, peer="n4", accounts=kit.accounts(cluster), wait_timeout=15)
    advice = kit.warned(removed, cause="old_meta_leader") + removed.get("msg", "")
    assert re.search(r"jetstream_leader_stepdown.*preferred n1", advice)
    assert kit.run("leader_stepdown", cluster, preferred="n1")["leader"] == "n1"
    whole = kit.run("peer_remove", cluster, peer="n4", accounts=kit.accounts(cluster), wait_timeout=60)
    assert not whole.get("failed"), whole
    for name in names:
        assert kit.server_of(cluster, name) == ["n1", "n2", "n3"]
        assert app.lost(name) == []


def test_three_of_five_dead(make_cluster: Any, apps: list[kit.App], tmp_path: Path) -> None:
    """The two survivors elect one of them together, never one alone; what only the dead held is listed as lost."""
    cluster = make_cluster(size=5, tags=kit.tags(5))
    app = kit.client(apps, cluster)
    app.stream("A", 3)
    app.stream("B", 5)
    app.stream("ONE", 1, on="n4")
    for name, copies in (("A", 3), ("B", 5), ("ONE", 1)):
        kit.until_placed(cluster, name, copies)
        app.fill(name, 20)
    earlier = kit.run("cluster_info", cluster)
    last = tmp_path / "last.json"
    last.write_text(json.dumps(earlier), encoding="utf-8")
    dead = ["n3", "n4", "n5"]
    for name in dead:
        cluster.node(name).kill()
    every = {"confirmed_dead": dead, "last_picture": str(last)}
    low = kit.start("meta_rescue", cluster, quorum_needed="1", **every)
    refused = kit.finish(low)
    kit.refused(refused, "quorum_too_low")
    rescued = kit.run("meta_rescue", cluster, **every)
    assert not rescued.get("failed"), rescued
    assert (rescued["quorum_needed"], len(rescued["to_remove"])) == (2, 3)
    for name in dead:
        result = kit.run("peer_remove", cluster, peer=name, last_picture=str(last), accept_data_loss=True)
        assert result["changed"] is True, result
        assert [one["name"] for one in result["lost"]] == (["APP > ONE"] if name == "n4" else [])
    assert kit.members(cluster) == ["n1", "n2"]
    for name in ("A", "B"):
        app.fill(name, 5)
        assert app.lost(name) == []


@pytest.mark.parametrize(
    ("version", "found"), [("2.12.15", {"member_dead", "stream_only_on_dead_server"}), ("2.15.4", {"server_unhealthy"})]
)
def test_a_server_in_lame_duck_mode(make_cluster: Any, apps: list[kit.App], version: str, found: set[str]) -> None:
    """It goes on with its clients, on older versions without JetStream. What it alone has is not thrown away."""
    cluster = make_cluster(
        size=4, version=version, extra={"lame_duck_duration": "60s", "lame_duck_grace_period": "30s"}
    )
    app = kit.client(apps, cluster)
    app.stream("ONE", 1)
    kit.until_placed(cluster, "ONE", 1)
    (home,) = kit.server_of(cluster, "ONE")
    kit.not_leader(cluster, home)
    pid = cluster.node(home).pid
    assert pid
    apps.append(kit.App(cluster.node(home)))  # without a client, it stops at once
    os.kill(pid, signal.SIGUSR2)
    wait_for(lambda: cluster.node(home).monitor("/healthz").get("status") != "ok", 30, "lame duck mode")
    info = kit.run("cluster_info", cluster, accounts=kit.accounts(cluster))
    assert found <= kit.findings(info)
    refused = kit.run("peer_remove", cluster, peer=home, accounts=kit.accounts(cluster))
    assert "data_loss" in {one["word"] for one in refused["refusals"]}, refused
    assert not refused["changed"]


def test_consumers_of_a_dead_server_hold_up_its_evacuation(make_cluster: Any, apps: list[kit.App]) -> None:
    """The move of a replicated stream waits for a consumer that only the dead server has: said, and not waited for."""
    cluster = make_cluster(size=4)
    app = kit.client(apps, cluster)
    app.stream("A", 3)
    kit.until_placed(cluster, "A", 3)
    app.fill("A", 20)
    home = kit.server_of(cluster, "A")[0]
    names = [f"one{number}" for number in range(20)]
    for name in names:
        app.consumer("A", name, 1)
    kit.not_leader(cluster, home)
    cluster.settle("A")
    cluster.node(home).kill()
    wanted = {"peer": home, "accounts": kit.accounts(cluster), "wait_timeout": 60}
    first = kit.run("peer_evacuate", cluster, **wanted)
    assert not first.get("failed"), first
    assert first["changed"] is True
    assert first["degraded"] == ["APP > A"]
    assert re.search(rf"{home}.*only replica.*consumer", first["reasons"]["APP > A"])
    assert kit.run("peer_evacuate", cluster, check=True, **wanted)["changed"] is False
    assert kit.run("peer_evacuate", cluster, **wanted)["changed"] is False
    kit.refused(kit.run("peer_remove", cluster, peer=home, accounts=kit.accounts(cluster)), "data_loss")
    kit.found_by_each(cluster, "stream_moving")
    kit.found_by_each(cluster, "consumer_missing", user="app")
    cluster.node(home).start(wait=False)
    alive = sorted({"n1", "n2", "n3", "n4"} - {home})
    wait_for(lambda: kit.server_of(cluster, "A") == alive, 60, "the stream to be moved off")
    assert app.lost("A") == []


def test_a_server_that_runs_without_jetstream(make_cluster: Any, apps: list[kit.App]) -> None:
    """Off by mistake, and its disk is there: it does not vote, and what it alone has is not thrown away."""
    cluster = make_cluster(size=4, node_extra={})
    app = kit.client(apps, cluster)
    app.stream("ONE", 1)
    kit.until_placed(cluster, "ONE", 1)
    (home,) = kit.server_of(cluster, "ONE")
    kit.not_leader(cluster, home)
    cluster.node(home).stop()
    cluster.setup.options.node_extra[home] = {"jetstream": None}
    cluster.node(home).start(wait=False)
    cluster.node(home).wait_listening()
    wanted = {"accounts": kit.accounts(cluster)}
    kit.found_by_each(cluster, "jetstream_disabled")
    info = kit.run("cluster_info", cluster, **wanted)
    assert (info["meta"]["live_voters"], info["status"]) == (3, "critical")
    assert [one["name"] for one in info["only_on_dead"]] == ["APP > ONE"]
    (only,) = [one["detail"] for one in info["findings"] if one["id"] == "stream_only_on_dead_server"]
    assert re.search(rf"{home}.*online.*JetStream disabled", only)
    kit.refused(kit.run("peer_remove", cluster, peer=home, **wanted), "server_online", "data_loss")
    kit.refused(kit.run("peer_remove", cluster, peer=home, allow_online=True, **wanted), "data_loss")
    cluster.node(home).stop()
    del cluster.setup.options.node_extra[home]
    cluster.node(home).start(wait=False)
    cluster.wait_ready(40, members=4)
    assert kit.server_of(cluster, "ONE") == [home]
