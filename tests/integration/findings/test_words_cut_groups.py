# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""All servers answer, and their raft groups cannot talk: what a congested or half-broken network does."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import ExitStack
from typing import Any, Protocol

import pytest

from integration.cluster import kit
from servers import Cluster, wait_for
from servers.gate import Rule, Wires, unanswered

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]

ONCE: dict[str, Any] = {"sample_interval": 0}
FORCE: dict[str, Any] = {"allow_online": True, "accept_data_loss": True}
# What is in the subjects of a group's raft traffic.
META, STREAMS, CONSUMERS = r"\._meta_ ", r"\.S-R\d", r"\.C-R\d"


class Wired(Protocol):
    def __call__(self, size: int, **options: Any) -> tuple[Cluster, Wires]: ...


@pytest.fixture
def wired(make_cluster: Any) -> Iterator[Wired]:
    """Make clusters whose servers are linked through gates."""
    with ExitStack() as stack:

        def make(size: int, **options: Any) -> tuple[Cluster, Wires]:
            cluster = make_cluster(size=size, start=False, **options)
            wires = Wires(cluster)
            stack.callback(wires.close)
            return cluster.start(), wires

        yield make


def leaders(cluster: Cluster) -> dict[str, str]:
    """Whom each server names as the meta leader."""
    return {node.name: node.monitor("/jsz")["meta_cluster"].get("leader", "") for node in cluster.running}


def led_by(cluster: Cluster, name: str) -> set[str]:
    """Who leads a stream and its consumers."""
    stream = cluster.stream(name) or {}
    groups = [stream, *(stream.get("consumer_detail") or ())]
    return {(group.get("cluster") or {}).get("leader", "") for group in groups}


def test_nobody_can_be_elected(wired: Wired) -> None:
    cluster, wires = wired(3)
    wires.drop(META)
    wait_for(lambda: not any(leaders(cluster).values()), 60, "every server to give its leader up")
    kit.refused_by_each(cluster, "peer_remove", "no_meta_leader", peer="n3", **FORCE)
    kit.refused_by_each(cluster, "meta_rescue", "quorum_not_lost", confirmed_dead=[])


def test_two_leaders_for_a_while(wired: Wired) -> None:
    cluster, wires = wired(3)

    def found_by_each() -> bool:
        # The others elect another leader after 4 to 9 s. The old one gives up 13 to 21 s after the cut.
        old = cluster.wait_meta_leader().name
        wires.drop(META, old)
        wait_for(lambda: {*leaders(cluster).values()} - {"", old}, 60, "the others to elect a leader")
        looks = kit.through_each(cluster, "cluster_info", **ONCE)
        wires.heal()
        return all("meta_leaders_differ" in kit.findings(look) for look in looks.values())

    wait_for(found_by_each, 400, "a look through each server while two of them lead")


def test_a_server_that_missed_a_change(wired: Wired, apps: list[kit.App]) -> None:
    cluster, wires = wired(4, tags={name: ["home"] for name in ("n1", "n3", "n4")})
    app = kit.client(apps, cluster)
    app.stream("A", 3, placement={"tags": ["home"]})
    app.consumer("A", "three")
    kit.until_placed(cluster, "A", 3)

    def led_by_n3() -> bool:
        for subject in ("STREAM.LEADER.STEPDOWN.A", "CONSUMER.LEADER.STEPDOWN.A.three"):
            app.api(subject, {"placement": {"preferred": "n3"}})
        return led_by(cluster, "A") == {"n3"}

    wait_for(led_by_n3, 60, "n3 to lead the stream and its consumer", 1)
    kit.not_leader(cluster, "n3", "n4")
    wires.drop(META, "n3")
    removed = kit.run("peer_remove", cluster, peer="n4", wait=False, **FORCE)
    assert removed["changed"] is True, removed
    cluster.node("n4").kill()
    # The leader of the stream still lists the removed server.
    ids = {"meta_members_differ", "stream_ghost_peer", "consumer_ghost_peer"}
    kit.found_by_each(cluster, *ids)
    wires.heal()
    wait_for(lambda: not ids & kit.findings(kit.run("cluster_info", cluster, **ONCE)), 90, "n3 to learn of it")


def test_a_server_that_was_never_told_of_a_stream(wired: Wired, apps: list[kit.App]) -> None:
    cluster, wires = wired(3)
    app = kit.client(apps, cluster)
    kit.not_leader(cluster, "n3")
    wires.drop(META, "n3")
    # Where n3 is the one that ought to lead, the others wait for an election before they answer.
    app.stream("A", 3)
    consumer = {"stream_name": "A", "config": {"durable_name": "three", "ack_policy": "explicit"}}
    assert "error" not in app.api("CONSUMER.DURABLE.CREATE.A.three", consumer, 30)
    kit.found_by_each(cluster, "stream_replica_absent", "consumer_replica_absent", **ONCE)


def test_a_consumer_that_cannot_be_copied(wired: Wired, apps: list[kit.App]) -> None:
    cluster, wires = wired(3)
    app = kit.client(apps, cluster)
    app.stream("A", 1)
    app.consumer("A", "one")
    wires.drop(CONSUMERS)
    app.api("STREAM.UPDATE.A", {"name": "A", "subjects": ["A.>"], "num_replicas": 3})
    kit.found_by_each(cluster, "consumer_moving", **ONCE)


def test_a_stream_that_cannot_elect(wired: Wired, apps: list[kit.App]) -> None:
    cluster, wires = wired(3)
    app = kit.client(apps, cluster)
    app.stream("A", 3)
    kit.until_placed(cluster, "A", 3)
    wires.drop(STREAMS)
    wait_for(lambda: not cluster.stream("A"), 60, "the stream to have no leader")
    for name, result in kit.through_each(cluster, "leader_stepdown", "app", stream="A").items():
        assert (result["error"], result["changed"]) == ("no_leader", False), f"{name}: {result}"


def test_a_leader_that_answers_its_followers_only(wired: Wired) -> None:
    cluster, wires = wired(3)
    wires.drop(r"\$SYS\.REQ\.SERVER\.PING")
    for name, result in kit.through_each(
        cluster, "meta_rescue", confirmed_dead=["n1", "n2", "n3"], fenced=True
    ).items():
        assert result["error"] == "leader_known", f"{name}: {result}"


def test_a_server_that_does_not_list_its_streams(cluster: Cluster) -> None:
    def silent() -> Rule:
        return unanswered("$SYS.REQ.SERVER.PING.JSZ", "n3")

    for result in kit.through_gates(cluster, silent, "cluster_info", request_timeout=2, **ONCE).values():
        assert [one["objects"] for one in result["findings"] if one["id"] == "streams_not_listed"] == [["n3"]]
    kit.not_leader(cluster, "n2")
    results = kit.through_gates(cluster, silent, "peer_remove", peer="n2", request_timeout=2, **FORCE)
    for result in results.values():
        kit.refused(result, "incomplete_picture")


def test_a_copy_that_is_never_made(wired: Wired, apps: list[kit.App]) -> None:
    cluster, wires = wired(4)
    app = kit.client(apps, cluster)
    app.stream("A", 3)
    app.fill("A", 10)
    kit.until_placed(cluster, "A", 3)
    (spare,) = {"n1", "n2", "n3", "n4"} - {*kit.server_of(cluster, "A")}
    dead = next(name for name in kit.server_of(cluster, "A") if name != cluster.wait_meta_leader().name)
    cluster.node(dead).kill()
    wires.drop(STREAMS, spare)
    # Who asks after the removal has nothing to do: all of them ask before it.
    asking = {"peer": dead, "wait_timeout": 5, **FORCE}
    for name, result in kit.while_held(cluster, "peer_remove", "$JS.API.SERVER.REMOVE", bool, **asking).items():
        assert result.get("error") == "not_whole", f"{name}: {result}"
