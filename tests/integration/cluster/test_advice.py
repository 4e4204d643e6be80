# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What findings and refusals advise is done on real clusters, word by word, and they go away."""

from __future__ import annotations

import re
from typing import Any

import pytest

from integration import rounds
from integration.advice import commands, in_terminal
from integration.cluster import kit
from integration.site import mirror_kit
from servers import Cluster, Server, wait_for
from servers.binaries import nats_server
from servers.sites import Sites

pytestmark = pytest.mark.timeout(600)


def remedies(cluster: Cluster, **params: Any) -> dict[str, str]:
    """The remedy of each finding, by its id and first object."""
    found = kit.run("cluster_info", cluster, accounts=kit.accounts(cluster), **params)["findings"]
    return {" ".join([one["id"], *one["objects"][:1]]): one["remedy"] for one in found}


def ended(cluster: Cluster, *ids: str) -> None:
    """Wait until none of these findings is there any more."""

    def left() -> set[str]:
        return {key for key in remedies(cluster) if key.split()[0] in ids}

    wait_for(lambda: not left(), 90, f"the end of {ids}")


def stop_and_remove(cluster: Cluster, server: Server) -> None:
    kit.not_leader(cluster, server.name)
    server.kill()
    removed = kit.run("peer_remove", cluster, peer=server.name, accounts=kit.accounts(cluster), require_spare=True)
    assert removed["changed"] is True, removed


def test_advice_for_a_healthy_cluster(make_cluster: Any, apps: list[kit.App]) -> None:
    cluster = make_cluster(size=3)
    app = kit.client(apps, cluster)
    app.stream("ONE", 1)
    app.stream("FULL", 3, max_msgs=10)
    app.consumer("FULL", "one", 1)
    app.fill("FULL", 10)
    kit.until_placed(cluster, "FULL", 3)
    told = {key.split()[0]: text for key, text in remedies(cluster).items()}
    assert told.keys() == {"stream_single_copy", "consumer_single_copy", "stream_near_limit"}
    assert "3 replicas" in told["stream_single_copy"]
    assert "3 replicas" in told["consumer_single_copy"]
    assert "max_msgs" in told["stream_near_limit"]
    for name, limit in (("ONE", -1), ("FULL", 100)):
        config = {"name": name, "subjects": [f"{name}.>"], "num_replicas": 3, "max_msgs": limit}
        assert "error" not in app.api(f"STREAM.UPDATE.{name}", config)
    config = {**app.api("CONSUMER.INFO.FULL.one")["config"], "num_replicas": 3}
    assert "error" not in app.api("CONSUMER.DURABLE.CREATE.FULL.one", {"stream_name": "FULL", "config": config})
    ended(cluster, *told)


@pytest.mark.slow
def test_a_dead_server_is_replaced(make_cluster: Any, apps: list[kit.App]) -> None:
    """A new server alone gets no copy; the removal of the dead one makes it."""
    cluster = make_cluster(size=3)
    app = kit.client(apps, cluster)
    app.stream("A", 3)
    app.consumer("A", "three")
    kit.until_placed(cluster, "A", 3)
    app.fill("A", 20)
    kit.not_leader(cluster, "n3")
    cluster.node("n3").kill()
    told = remedies(cluster)
    assert "add a server" in told["meta_quorum_at_edge n1"]
    assert re.search(r"eligible server.*placement.*jetstream_peer_remove", told["placement_cannot_be_met APP > A"])
    refused = kit.run("peer_remove", cluster, peer="n3", accounts=kit.accounts(cluster), require_spare=True)
    kit.refused(refused, "no_spare")
    assert "eligible server" in refused["msg"]
    cluster.add_node("n4")
    ended(cluster, "placement_cannot_be_met")
    told = remedies(cluster)
    assert kit.server_of(cluster, "A") == ["n1", "n2"]
    for key in ("meta_quorum_at_edge n1", "stream_quorum_at_edge APP > A", "consumer_quorum_at_edge APP > A > three"):
        assert re.search(r"jetstream_peer_remove.*n3", told[key])
        assert not re.search(r"\badd\b", told[key])
    removed = kit.run("peer_remove", cluster, peer="n3", accounts=kit.accounts(cluster), require_spare=True)
    assert removed["changed"] is True, removed
    assert kit.server_of(cluster, "A") == ["n1", "n2", "n4"]
    ended(cluster, "server_unhealthy")  # A server that has just got a copy can report it. The advice is to look again.
    assert remedies(cluster) == {}
    assert app.lost("A") == []


@pytest.mark.slow
def test_a_live_server_is_taken_away(make_cluster: Any, apps: list[kit.App]) -> None:
    cluster = make_cluster(size=3)
    app = kit.client(apps, cluster)
    app.stream("A", 3)
    kit.until_placed(cluster, "A", 3)
    app.fill("A", 20)
    odd = cluster.add_node("n\t4")
    told = remedies(cluster)
    assert re.search(r"evacuate.*stop.*remove", told["meta_even_size"])
    assert re.search(r"evacuate.*stop.*remove", told["white_space_in_name n\t4"])
    refused = kit.run("peer_remove", cluster, peer="n\t4", accounts=kit.accounts(cluster), allow_online=False)
    assert refused["error"] in ("server_online", "is_meta_leader")
    kit.not_leader(cluster, "n\t4")
    evacuated = kit.run("peer_evacuate", cluster, peer="n\t4", accounts=kit.accounts(cluster))
    assert not evacuated.get("failed"), evacuated
    stop_and_remove(cluster, odd)
    assert remedies(cluster) == {}
    assert app.lost("A") == []


@pytest.mark.slow
def test_a_stopped_stream_is_cured_by_removals(make_cluster: Any, apps: list[kit.App]) -> None:
    """Two of its three servers are dead and no other fits: it takes messages again without a new server."""
    tags = {name: ["ssd"] for name in ("n1", "n4", "n5")}
    cluster = make_cluster(size=5, tags=tags)
    app = kit.client(apps, cluster)
    app.stream("S", 3, placement={"tags": ["ssd"]})
    kit.until_placed(cluster, "S", 3)
    app.fill("S", 20)
    kit.not_leader(cluster, "n4", "n5")
    cluster.node("n4").kill()
    cluster.node("n5").kill()
    wanted = {"accounts": kit.accounts(cluster)}
    refused = kit.run("peer_remove", cluster, peer="n5", require_spare=True, **wanted)
    kit.refused(refused, "no_spare")
    assert re.search(r"n2, n3.*tag ssd", refused["msg"])
    assert re.search(r"quorum.*APP > S.*n4, n5.*require_spare", refused["msg"])
    for name in ("n4", "n5"):
        removed = kit.run("peer_remove", cluster, peer=name, require_spare=False, **wanted)
        assert removed["changed"] is True, removed
    app.fill("S", 5)
    assert app.lost("S") == []


@pytest.mark.slow
@pytest.mark.parametrize("finding", ["missing_replicas", "moving"])
def test_an_older_server_leads_a_stream(finding: str, make_cluster: Any, apps: list[kit.App], tmp_path: Any) -> None:
    """In the middle of an upgrade to 2.15, streams that 2.14 leads get no new replica until a newer server leads."""
    cluster: Cluster = make_cluster(size=4, start=False, version="2.14.11")
    for node in cluster.nodes[:2]:
        node._program = nats_server("2.15.4")
    cluster.start()
    app = kit.client(apps, cluster)
    name = ""
    for number in range(40):
        name = f"S{number}"
        app.stream(name, 3)
        kit.until_placed(cluster, name, 3)
        if {"n3", "n4"} <= set(kit.server_of(cluster, name)):
            break
        app.api(f"STREAM.DELETE.{name}")
    app.consumer(name, "c")
    app.fill(name, 10)

    def led() -> bool:
        if cluster.wait_meta_leader().name != "n1":
            kit.run("leader_stepdown", cluster, preferred="n1")
        for what in ({"stream": name}, {"stream": name, "consumer": "c"}):
            kit.run("leader_stepdown", cluster, "app", preferred="n3", **what)
        return cluster.wait_meta_leader().name == "n1" and cluster.stream_leader(name).name == "n3"

    wait_for(led, 60, "n1 to lead the meta group, and n3 the stream")
    cluster.node("n4").kill()
    removed = kit.run("peer_remove", cluster, peer="n4", accounts=kit.accounts(cluster))
    assert removed["changed"] is True, removed
    assert "leader n3 (2.14.11)" in removed["reasons"][f"APP > {name}"]
    told = remedies(cluster)
    (newer,) = set(kit.server_of(cluster, name)) - {"n3"}
    assert re.search(rf"{newer}.*nats stream cluster step-down", told[f"stream_missing_replicas APP > {name}"])
    for key in (f"stream_{finding} APP > {name}", f"consumer_{finding} APP > {name} > c"):
        assert "upgrade n3" in told[key]
        in_terminal(cluster, *commands(told[key]), tmp_path)
    ended(cluster, "stream_missing_replicas", "consumer_missing_replicas", "stream_moving", "consumer_moving")
    assert kit.server_of(cluster, name) == ["n1", "n2", "n3"]
    assert app.lost(name) == []


@pytest.mark.slow
def test_a_survivor_that_starts_alone(make_cluster: Any, apps: list[kit.App]) -> None:
    """One of the dead, under its old name and with an empty disk, is enough for a rescue that has no route."""
    cluster = make_cluster(size=3)
    app = kit.client(apps, cluster)
    app.stream("A", 3)
    kit.until_placed(cluster, "A", 3)
    app.fill("A", 20)
    # What is on no disk yet dies with a kill.
    kit.until_on_disk(cluster, "A", 20)
    cluster.kill()
    cluster.node("n1").start(wait=False)
    cluster.node("n1").wait_listening()
    rescue = {"confirmed_dead": ["n2", "n3"], "known_states": {"APP": {"A": 20}}}
    alone = kit.run("meta_rescue", cluster, **rescue)
    assert alone["error"] == "no_routes", alone
    assert re.search(r"n2, n3.*old name.*empty disk", alone["msg"])
    cluster.node("n2").wipe()
    cluster.node("n2").start(wait=False)
    cluster.node("n2").wait_listening()
    cluster.wait_meta_leader()
    assert kit.run("meta_rescue", cluster, **rescue)["leader"]
    removed = kit.run("peer_remove", cluster, peer="n3", accept_data_loss=True)
    assert removed["changed"] is True, removed
    app.fill("A", 5)
    assert app.lost("A") == []


@pytest.mark.slow
def test_a_mirror_that_does_not_reach_its_origin(server_version: str, tmp_path: Any) -> None:
    with Sites(server_version, size=3) as sites:
        cluster = sites.standby
        rounds.create_stream(sites.origin, "A")
        rounds.publish(sites.origin, "A.x", b"1", b"2")
        sites.link.cut()
        rounds.create_stream(cluster, "M", num_replicas=3, mirror={"name": "A", "external": {"api": "$JS.A.API"}})
        cluster.settle()
        remedy = remedies(cluster)["stream_origin_unreachable APP > M"]
        mirror_kit.resume(sites)
        in_terminal(cluster, *commands(remedy), tmp_path)
        ended(cluster, "stream_origin_unreachable")
        rounds.wait_messages(cluster, "M", 2)
