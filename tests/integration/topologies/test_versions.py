# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A rolling upgrade that is half done: two versions in one cluster."""

from __future__ import annotations

from typing import Any

import pytest

from integration.cluster import kit
from integration.topologies import shapes
from servers.binaries import nats_server

STREAMS = ("A", "B", "C", "D")


@pytest.mark.slow
@pytest.mark.timeout(600)
@pytest.mark.parametrize("leader", ["n3", "n1"], ids=["older-leader", "newer-leader"])
def test_a_server_dies_on_the_way_to_2_14(make_cluster: Any, apps: list[kit.App], leader: str) -> None:
    """Its removal heals every stream, whichever version leads the meta group."""
    cluster = make_cluster(size=4, version="2.12.15")
    app = kit.client(apps, cluster)
    for name in STREAMS:
        app.stream(name, 3)
        kit.until_placed(cluster, name, 3)
        app.fill(name, 10)
    for name in ("n1", "n2"):
        node = cluster.node(name)
        node.stop()
        node._program = nats_server("2.14.11")
        node.start(wait=False)
        cluster.wait_ready(60, members=4)
    versions = {node.name: node.monitor("/varz")["version"] for node in cluster.running}
    assert versions == {"n1": "2.14.11", "n2": "2.14.11", "n3": "2.12.15", "n4": "2.12.15"}
    if cluster.wait_meta_leader().name != leader:
        assert kit.run("leader_stepdown", cluster, preferred=leader)["leader"] == leader
    info = kit.run("cluster_info", cluster)
    shapes.agrees(cluster, info)
    (mixed,) = [one for one in info["findings"] if one["id"] == "mixed_lines"]
    assert "2.15" not in mixed["remedy"]

    cluster.node("n4").kill()
    removed = kit.run("peer_remove", cluster, peer="n4", accounts=kit.accounts(cluster))
    assert (removed.get("failed"), removed["changed"], removed["degraded"]) == (None, True, []), removed
    assert kit.members(cluster) == ["n1", "n2", "n3"]
    for name in STREAMS:
        assert kit.server_of(cluster, name) == ["n1", "n2", "n3"]
        app.fill(name, 5)
        assert app.lost(name) == []
