# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Findings and refusals that need a state which clusters are seldom in."""

from __future__ import annotations

import asyncio
import json
import shutil
from pathlib import Path
from typing import Any

import pytest

from integration.cluster import kit
from servers import oracle, wait_for
from servers.config import PASSWORD
from servers.process import free_ports

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]

ONCE = {"sample_interval": 0}
FORCE = {"allow_online": True, "accept_data_loss": True}


def test_a_server_joins_while_the_quorum_is_lost(make_cluster: Any) -> None:
    cluster = make_cluster(size=3)
    kit.not_leader(cluster, "n2", "n3")
    cluster.node("n2").kill()
    cluster.node("n3").kill()
    # The survivor still takes itself for the leader, and takes the new one in without a majority.
    cluster.add_node("n4", wait=False)
    kit.found_by_each(cluster, "membership_change_pending", "meta_quorum_lost")
    for name, result in kit.through_each(cluster, "peer_remove", peer="n3", accept_data_loss=True).items():
        words = {one["word"] for one in result["refusals"]}
        assert {"no_quorum", "membership_change_pending"} <= words, f"{name}: {result}"


def test_more_groups_than_one_server_should_have(make_cluster: Any, apps: list[kit.App]) -> None:
    cluster = make_cluster(size=2)
    app = kit.client(apps, cluster)

    async def consumers(stream: str) -> None:
        config = {"ack_policy": "explicit", "mem_storage": True}
        names = [f"c{number}" for number in range(510)]
        for start in range(0, len(names), 30):
            some = [app.js.add_consumer(stream, durable_name=name, **config) for name in names[start : start + 30]]
            await asyncio.gather(*some)

    for stream in ("A", "B"):
        app.stream(stream, 2, storage="memory")
        app.call(consumers(stream), 120)
    kit.found_by_each(cluster, "many_ha_assets", **ONCE)


def test_requests_that_wait(make_cluster: Any, apps: list[kit.App]) -> None:
    cluster = make_cluster(size=3)
    app = kit.client(apps, cluster)
    app.stream("A", 1)

    async def fill() -> None:
        for number in range(100_000):
            await app.client.publish(f"A.{number}", b"")
        await app.client.flush(30)

    app.call(fill(), 60)
    wait_for(lambda: (cluster.stream("A") or {})["state"]["messages"] == 100_000, 60, "100000 subjects")
    body = json.dumps({"subjects_filter": ">"}).encode()

    async def ask() -> None:
        for _number in range(2000):
            await app.client.publish("$JS.API.STREAM.INFO.A", body, reply="nobody")
        await app.client.flush(30)

    app.call(ask())
    kit.found_by_each(cluster, "api_requests_pending", **ONCE)


def test_a_stream_that_went_back_and_a_consumer_that_did_not(make_cluster: Any, apps: list[kit.App]) -> None:
    cluster = make_cluster(size=3)
    app = kit.client(apps, cluster)
    app.stream("A", 3)
    app.consumer("A", "three")
    app.fill("A", 50)
    kit.until_placed(cluster, "A", 3)
    cluster.stop()
    for node in cluster.nodes:
        for place in parts(node.store):
            shutil.copytree(place, node.root / "kept" / place.relative_to(node.store))
    cluster.start()
    app.fill("A", 50)

    async def take() -> None:
        subscription = await oracle.bind(app.client, "A", "three")
        for message in await subscription.fetch(100, timeout=20):
            await message.ack_sync()

    app.call(take())
    cluster.stop()
    for node in cluster.nodes:
        for place in parts(node.store):
            shutil.rmtree(place)
        shutil.copytree(node.root / "kept", node.store, dirs_exist_ok=True)
    cluster.start()
    kit.found_by_each(cluster, "consumer_ahead_of_stream")


def parts(store: Path) -> list[Path]:
    """Where a server keeps the messages of its only stream, and the log of its group."""
    return [*store.glob("jetstream/APP/streams/A/msgs"), *store.glob("jetstream/SYS/_js_/S-R3*")]


def test_only_a_leaf_of_the_cluster_is_left(make_cluster: Any) -> None:
    ports = free_ports(3)
    extra: dict[str, Any] = {
        f"n{number}": {"leafnodes": {"listen": f"127.0.0.1:{port}"}} for number, port in enumerate(ports, 1)
    }
    urls = [f"nats-leaf://sys:{PASSWORD}@127.0.0.1:{port}" for port in ports]
    # It belongs to the same meta group, and never leads it.
    extra["leaf"] = {
        "leafnodes": {"remotes": [{"urls": urls, "account": "SYS"}]},
        "jetstream": {"extension_hint": "will_extend"},
    }
    cluster = make_cluster(size=3, node_extra=extra)
    leaf = cluster._make_node("leaf")
    leaf.routes = None
    leaf.start(wait=False)
    leaf.wait_listening()
    wait_for(lambda: "leaf" in kit.members(cluster), 60, "the leaf to be a member")
    for node in cluster.nodes[:3]:
        node.kill()
    for result in kit.through_each(cluster, "meta_rescue", confirmed_dead=["n1", "n2", "n3"]).values():
        # It votes for nobody, so it goes on naming the last leader that it heard of.
        kit.refused(result, "leader_known", "no_survivor")


def test_nobody_who_is_left_has_a_log(make_cluster: Any) -> None:
    cluster = make_cluster(size=5)
    cluster.kill()
    for node in cluster.nodes[:2]:
        node.wipe()
        node.start(wait=False)
    for node in cluster.running:
        node.wait_listening()
    for name, result in kit.through_each(cluster, "meta_rescue", confirmed_dead=[]).items():
        assert (result["error"], result["changed"]) == ("rescue_refused", False), f"{name}: {result}"
