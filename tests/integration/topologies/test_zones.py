# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Servers with unique tags, in fewer zones than a stream has replicas."""

from __future__ import annotations

import re
from typing import Any

import pytest

from integration.cluster import kit
from integration.topologies import shapes
from servers import wait_for


@pytest.mark.slow
@pytest.mark.timeout(600)
def test_unique_tags_with_too_few_zones(make_cluster: Any, apps: list[kit.App]) -> None:
    """Two live servers have no copy, and neither may have one: its zone has a copy already."""
    zones = {"n1": 1, "n2": 1, "n3": 2, "n4": 2, "n5": 3, "n6": 3}
    tags = {name: [f"az:{zone}"] for name, zone in zones.items()}
    cluster = make_cluster(size=5, tags=tags, extra={"jetstream": {"unique_tag": "az:"}})
    app = kit.client(apps, cluster)
    app.stream("A", 3)
    kit.until_placed(cluster, "A", 3)
    app.fill("A", 20)
    assert {zones[name] for name in kit.server_of(cluster, "A")} == {1, 2, 3}
    kit.not_leader(cluster, "n5")
    cluster.node("n5").kill()
    wanted = {"peer": "n5", "accounts": kit.accounts(cluster)}
    refused = kit.run("peer_remove", cluster, require_spare=True, **wanted)
    kit.refused(refused, "no_spare")
    assert re.search(r"another replica.*az:1", refused["msg"])
    removed = kit.run("peer_remove", cluster, **wanted)
    assert (removed.get("failed"), removed["changed"], removed["degraded"]) == (None, True, ["APP > A"]), removed
    shapes.agrees(cluster, kit.run("cluster_info", cluster, sample_interval=0))
    assert [zones[name] for name in kit.server_of(cluster, "A")] == [1, 2]
    # What was said: a server that fits heals it, and no command is needed.
    cluster.add_node("n6")
    wait_for(lambda: "n6" in kit.server_of(cluster, "A"), 60, "the copy in the third zone")
    kit.until_placed(cluster, "A", 3)
    app.fill("A", 5)
    assert app.lost("A") == []
