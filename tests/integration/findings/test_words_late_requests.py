# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The cluster changes between what a module saw and what it asks for: its request waits on the way to the server."""

from __future__ import annotations

import asyncio
import json
from typing import Any

import nats
import pytest

from integration.cluster import kit
from servers import Cluster

pytestmark = pytest.mark.timeout(300)

FORCE = {"allow_online": True, "accept_data_loss": True}


def ask(cluster: Cluster, subject: str, request: dict[str, Any]) -> dict[str, Any]:
    """What the meta leader answers to another operator, who uses the same requests."""

    async def call() -> bytes:
        client = await nats.connect(cluster.urls, **cluster.auth("sys"))
        try:
            return (await client.request(f"$JS.API.{subject}", json.dumps(request).encode(), timeout=10)).data
        finally:
            await client.close()

    return dict(json.loads(asyncio.run(call())))


@pytest.mark.slow
def test_it_is_removed_before_it_is_evacuated(make_cluster: Any, apps: list[kit.App]) -> None:
    cluster = make_cluster(size=3)
    kit.client(apps, cluster).stream("ONE", 1)
    kit.until_placed(cluster, "ONE", 1)
    (home,) = kit.server_of(cluster, "ONE")
    kit.not_leader(cluster, home)

    def remove() -> None:
        assert ask(cluster, "SERVER.REMOVE", {"peer": home})["success"] is True

    results = kit.while_held(cluster, "peer_evacuate", "$JS.API.SERVER.EVACUATE", remove, peer=home)
    for name, result in results.items():
        assert (result["error"], result["changed"]) == ("evacuation_failed", False), f"{name}: {result}"


def test_only_one_member_is_left_before_it_is_removed(make_cluster: Any) -> None:
    cluster = make_cluster(size=2)
    kit.not_leader(cluster, "n2")

    def remove_the_other() -> None:
        kit.not_leader(cluster, "n1")
        assert ask(cluster, "SERVER.REMOVE", {"peer": "n1"})["success"] is True

    results = kit.while_held(cluster, "peer_remove", "$JS.API.SERVER.REMOVE", remove_the_other, peer="n2", **FORCE)
    for name, result in results.items():
        assert (result["error"], result["changed"]) == ("removal_failed", False), f"{name}: {result}"


@pytest.mark.slow
def test_the_leader_dies_before_it_is_asked(make_cluster: Any) -> None:
    cluster = make_cluster(size=3)
    kit.not_leader(cluster, "n2", "n3")
    kill = cluster.node("n1").kill
    results = kit.while_held(cluster, "peer_remove", "$JS.API.SERVER.REMOVE", kill, peer="n3", **FORCE)
    del results["n1"]  # its own connection went with it
    for name, result in results.items():
        assert (result["error"], result["changed"]) == ("not_confirmed", False), f"{name}: {result}"
