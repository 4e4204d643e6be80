# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Clusters of two: they stop when either server is lost."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest

from integration.cluster import kit
from integration.topologies import shapes
from servers import wait_for


@pytest.mark.slow
def test_two_healthy_servers(make_cluster: Any, apps: list[kit.App]) -> None:
    """A third server is the remedy."""
    cluster = make_cluster(size=2)
    app = kit.client(apps, cluster)
    app.stream("TWO", 2)
    kit.until_placed(cluster, "TWO", 2)
    info = kit.run("cluster_info", cluster, simulate_loss=["n2"])
    shapes.agrees(cluster, info)
    assert "meta_quorum_at_edge" in kit.findings(info)
    assert info["simulation"]["safe"] is False
    kit.not_leader(cluster, "n2")
    kit.refused(kit.run("peer_remove", cluster, check=True, peer="n2"), "server_online")
    cluster.add_node("n3")
    assert "meta_quorum_at_edge" not in kit.findings(kit.run("cluster_info", cluster))


@pytest.mark.slow
@pytest.mark.timeout(600)
def test_one_of_two_dies(make_cluster: Any, apps: list[kit.App], tmp_path: Path) -> None:
    """Nothing is removed without a quorum; a rescue and the removal bring the survivor back with all messages."""
    cluster = make_cluster(size=2, version="2.15.4", tags=kit.tags(2))
    app = kit.client(apps, cluster)
    app.stream("TWO", 2)
    app.stream("ONE", 1, on="n1")
    for name, copies in (("TWO", 2), ("ONE", 1)):
        kit.until_placed(cluster, name, copies)
        app.fill(name, 20)
    picture = tmp_path / "picture.json"
    picture.write_text(json.dumps(kit.run("cluster_info", cluster)), encoding="utf-8")
    cluster.node("n2").kill()
    kit.found_by_each(cluster, "meta_quorum_lost", "stream_quorum_lost", sample_interval=0)
    refused = kit.run("peer_remove", cluster, peer="n2", accept_data_loss=True)
    assert (refused["error"], refused["changed"]) == ("no_quorum", False), refused

    known = {"last_picture": str(picture)}
    rescued = kit.run("meta_rescue", cluster, confirmed_dead=["n2"], **known)
    assert (rescued.get("failed"), rescued["leader"], rescued["quorum_needed"]) == (None, "n1", 1), rescued
    removed = kit.run("peer_remove", cluster, peer="n2", accounts=kit.accounts(cluster), **known)
    assert (removed.get("failed"), removed["changed"], removed["lost"]) == (None, True, []), removed
    assert kit.members(cluster) == ["n1"]
    for name in ("TWO", "ONE"):
        app.fill(name, 5)
        assert app.lost(name) == []
    cluster.add_node("n3", wait=False)
    wait_for(lambda: kit.server_of(cluster, "TWO") == ["n1", "n3"], 60, "the second copy")
    kit.until_placed(cluster, "TWO", 2)
    assert app.lost("TWO") == []
