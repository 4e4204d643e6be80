# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Clusters of unusual shapes, and what their servers, their disks and the modules say of them."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from integration.cluster import kit
from servers import Cluster, Server
from servers.process import free_ports


def _neighbours(cluster: Cluster, node: Server) -> Callable[[], list[str]]:
    """The routes of a server: to those of its own cluster, itself included, since JetStream wants one at least."""
    return lambda: [
        f"nats-route://127.0.0.1:{one.cluster_port}"
        for one in cluster.nodes
        if one.cluster_name == node.cluster_name and one.cluster_port
    ]


def super_cluster(make_cluster: Any, *sizes: int, via: Any = lambda port: port, **options: Any) -> Cluster:
    """Clusters C1, C2, … of these sizes, joined by gateways, with one meta group; servers are n1, n2, … throughout.

    `via` maps the port of a gateway to the one that other clusters connect to.
    """
    homes = [f"C{number}" for number, size in enumerate(sizes, 1) for _count in range(size)]
    ports = free_ports(len(homes))
    public = {port: f"127.0.0.1:{via(port)}" for port in ports}
    urls: dict[str, list[str]] = {}
    for home, port in zip(homes, ports, strict=True):
        urls.setdefault(home, []).append(f"nats://{public[port]}")
    listed = [{"name": home, "urls": found} for home, found in urls.items()]
    extra = {
        f"n{number}": {
            "gateway": {"name": home, "listen": f"127.0.0.1:{port}", "advertise": public[port], "gateways": listed}
        }
        for number, (home, port) in enumerate(zip(homes, ports, strict=True), 1)
    }
    cluster: Cluster = make_cluster(size=len(homes), start=False, node_extra=extra, **options)
    for node, home in zip(cluster.nodes, homes, strict=True):
        node.cluster_name = home
        node.routes = _neighbours(cluster, node)
    return cluster.start()


def join(cluster: Cluster, home: str, tags_of: str = "") -> Server:
    """One more server, new and empty, in the cluster of that name, with the tags of another one."""
    options = cluster.setup.options
    (port,) = free_ports(1)
    name = f"n{len(cluster.nodes) + 1}"
    gateway = {**options.node_extra["n1"]["gateway"], "name": home, "listen": f"127.0.0.1:{port}"}
    del gateway["advertise"]
    options.node_extra[name] = {"gateway": gateway}
    options.tags[name] = options.tags.get(tags_of, [])
    node = cluster._make_node(name)
    node.cluster_name = home
    node.routes = _neighbours(cluster, node)
    node.start(wait=False)
    node.wait_listening()
    return node


def on_disk(cluster: Cluster, stream: str, account: str = "APP") -> list[str]:
    """Servers whose store has messages of that stream, running or not."""
    return sorted(
        node.name
        for node in cluster.nodes
        if any((node.store / "jetstream" / account / "streams" / stream / "msgs").glob("*.blk"))
    )


def agrees(cluster: Cluster, info: dict[str, Any]) -> None:
    """Hold that a look says what the live servers say on their monitoring ports."""
    assert {one["name"] for one in info["servers"] if one["alive"]} == {node.name for node in cluster.running}
    if info["meta"]["leader"]:
        assert sorted(one["name"] for one in info["meta"]["members"]) == kit.members(cluster)
    for stream in info["streams"]:
        there = sorted(one["name"] for one in stream["replicas"] if one["present"])
        assert there == kit.server_of(cluster, stream["stream"], stream["account"]), stream
