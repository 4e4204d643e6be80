# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Streams with two and five replicas, whose servers die."""

from __future__ import annotations

from typing import Any

import pytest

from integration.cluster import kit
from integration.topologies import shapes
from servers import wait_for

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]


def test_two_and_five_replicas(make_cluster: Any, apps: list[kit.App]) -> None:
    """One dead server stops the stream with two replicas, and the removal heals it; the one with five stays short."""
    cluster = make_cluster(size=5)
    app = kit.client(apps, cluster)
    for name, copies in (("TWO", 2), ("FIVE", 5)):
        app.stream(name, copies)
        kit.until_placed(cluster, name, copies)
        app.fill(name, 20)
    dead = kit.server_of(cluster, "TWO")[0]
    kit.not_leader(cluster, dead)
    before = kit.run("cluster_info", cluster, simulate_loss=[dead])
    shapes.agrees(cluster, before)
    fates = {one["name"]: (one["effect"], one["heals"]) for one in before["simulation"]["effects"]}
    assert fates == {"APP > TWO": ("loses_quorum", True), "APP > FIVE": ("loses_redundancy", False)}
    cluster.node(dead).kill()
    during = kit.run("cluster_info", cluster)
    shapes.agrees(cluster, during)
    assert [one["objects"] for one in during["findings"] if one["id"] == "stream_quorum_lost"] == [["APP > TWO"]]
    removed = kit.run("peer_remove", cluster, peer=dead, accounts=kit.accounts(cluster))
    assert (removed["changed"], removed["degraded"]) == (True, ["APP > FIVE"]), removed
    assert (len(kit.server_of(cluster, "TWO")), len(kit.server_of(cluster, "FIVE"))) == (2, 4)
    cluster.add_node("n6")
    wait_for(lambda: len(kit.server_of(cluster, "FIVE")) == 5, 60, "the fifth copy")
    for name in ("TWO", "FIVE"):
        app.fill(name, 5)
        assert app.lost(name) == []
