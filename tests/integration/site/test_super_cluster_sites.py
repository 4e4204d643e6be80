# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Two sites that are clusters of one super-cluster: they share the account, and the meta group."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from integration.site import mirror_kit
from integration.topologies.shapes import super_cluster
from servers import oracle, wait_for
from servers.ansible import run_module

pytestmark = pytest.mark.slow


def done(module: str, options: dict[str, Any], **more: Any) -> dict[str, Any]:
    """Run a module that must succeed."""
    result = run_module(module, {**options, **more})
    assert not result.get("failed"), (result["msg"], result)
    return result


def subjects(cluster: Any) -> dict[str, list[str] | None]:
    """The subjects of both streams; `None` for a mirror."""
    return {name: oracle.stream_info(cluster, name)["config"].get("subjects") for name in ("ORDERS", "ORDERS-b")}


def test_switch_loss_and_return(make_cluster: Any, tmp_path: Path) -> None:
    cluster = super_cluster(make_cluster, 3, 3)
    homes = {home: [node for node in cluster.nodes if node.cluster_name == home] for home in ("C1", "C2")}
    one, two = ({**cluster.connection(), "servers": [node.url for node in homes[home]]} for home in ("C1", "C2"))
    mirror_kit.create(cluster, "ORDERS", placement={"cluster": "C1"}, num_replicas=3)
    mirror_kit.publish(cluster, "orders.x", 20)
    done("jetstream_site_mirror", two, placement={"cluster": "C2"}, replicas=3, name_format="{stream}-b")
    there, back = {**two, "origin": one}, {**one, "origin": two}
    path = {"safety_path": str(tmp_path / "kept")}

    done("jetstream_site_switch", there, **path)
    assert subjects(cluster) == {"ORDERS": None, "ORDERS-b": ["orders.>"]}
    assert not done("jetstream_site_switch", there, **path)["changed"]
    done("jetstream_site_switch", back, **path)
    assert subjects(cluster) == {"ORDERS": ["orders.>"], "ORDERS-b": None}

    done("jetstream_site_sync", there)
    for node in homes["C1"]:
        node.kill()
    wait_for(
        lambda: not any(node.monitor("/jsz")["meta_cluster"].get("leader") for node in homes["C2"]),
        60,
        "the loss of the leader",
    )
    refused = run_module("jetstream_site_failover", {**there, "confirm": "C1"})
    assert refused["error"] == "no_quorum"
    assert "jetstream_meta_rescue" in refused["msg"]
    if cluster.line < (2, 15):
        return  # no way without the rescue of 2.15
    done("jetstream_meta_rescue", two, user="sys", confirmed_dead=[node.name for node in homes["C1"]])
    done("jetstream_site_failover", there, **path, confirm="C1")
    mirror_kit.publish(homes["C2"][0], "orders.x", 5)

    for node in homes["C1"]:
        node.start(wait=False)
    for node in homes["C1"]:
        node.wait_ready(60)
    assert subjects(cluster) == {"ORDERS": ["$NATSOPS.FENCED.ORDERS"], "ORDERS-b": ["orders.>"]}
    done("jetstream_site_rejoin", there, **path)
    assert subjects(cluster) == {"ORDERS": None, "ORDERS-b": ["orders.>"]}
    wait_for(lambda: oracle.stream_info(cluster, "ORDERS")["state"]["last_seq"] == 25, 60, "the mirror")
    assert oracle.compare(oracle.dump(cluster, "ORDERS"), oracle.dump(cluster, "ORDERS-b")) == []
