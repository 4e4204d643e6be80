# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Five servers, each in a network namespace, with packets that get lost or come late. `make test-network` runs this.

The test itself runs in a namespace without a way out, so no packet can leave it. It needs iproute2 and nftables.
"""

from __future__ import annotations

import contextlib
import os
import socket
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from chaos.driver import require_clear
from chaos.scenes import content, restored, run, same
from integration import faults
from integration.cluster import kit
from servers import Cluster, Options, process, wait_for
from servers.proxy import Proxy
from servers.routes import proxied_routes

pytestmark = pytest.mark.timeout(600)
MOST, FEW = ["n1", "n2", "n3"], ["n4", "n5"]


def shell(commands: str, *before: str) -> None:
    subprocess.run([*before, "sh", "-ec", commands], check=True)


class Network:
    """A cluster with a stream on all servers, and an application. The operators always reach every server."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.app = kit.App(cluster.node("n1"))
        self.app.stream("A", 5)
        self.app.fill("A", 50, 50_000)
        kit.until_placed(cluster, "A", 5)

    def drop(self, name: str, packets: str) -> None:
        """A server does not get these packets any more."""
        chain = "nft 'add table ip faults; add chain ip faults arriving { type filter hook input priority 0; }'"
        shell(f"{chain}; nft 'add rule ip faults arriving {packets} drop'", *self.cluster.node(name).enter)

    def cut(self, senders: list[str], receivers: list[str]) -> None:
        """Lose all packets in one direction."""
        for name in receivers:
            self.drop(name, f"ip saddr {{ {', '.join(self.cluster.node(one).host for one in senders)} }}")

    def wait_apart(self, name: str, others: list[str]) -> None:
        """Wait until a server has given up its routes to the others."""

        def routes() -> set[str]:
            return {one.get("remote_name") for one in self.cluster.node(name).monitor("/routez").get("routes") or ()}

        wait_for(lambda: not routes() & set(others), 90, "closed routes")

    def start(self, module: str, through: list[str], **options: Any) -> subprocess.Popen[str]:
        """Start a module that knows the addresses of these servers."""
        return kit.start(module, self.cluster, servers=[self.cluster.node(one).url for one in through], **options)

    def heal(self, members: list[str]) -> None:
        """Let all packets pass again. The cluster must have these members, and every acknowledged message."""
        for node in self.cluster.nodes:
            shell("nft flush ruleset", *node.enter)
        for node in self.cluster.running:
            if node.name not in members:
                time.sleep(10)  # a removed server gets its chance to do harm
                node.kill()
        self.cluster.wait_ready(120)
        self.app.stop_publishing()
        assert kit.members(self.cluster) == members
        assert self.app.lost("A") == []


@pytest.fixture(autouse=True)
def loopback() -> None:
    routes = Path("/proc/net/route").read_text(encoding="utf-8").splitlines()[1:]
    assert not routes, f"run make test-network: this is the machine's own network, {socket.if_nameindex()}"
    shell("ip link set lo up")


@pytest.fixture
def network(server_version: str, tmp_path: Path) -> Iterator[Network]:
    shell("ip link add hub type bridge; ip addr add 10.0.0.254/24 dev hub; ip link set hub up")
    # Servers give a silent route up after 6 s instead of 2 minutes.
    cluster = Cluster(Options(version=server_version, extra={"cluster": {"ping_interval": "2s"}}), size=5)
    holders = [process.spawn(["unshare", "--net", "sleep", "infinity"], tmp_path / "log") for _node in cluster.nodes]
    try:
        own = os.readlink("/proc/self/ns/net")
        wait_for(lambda: all(os.readlink(f"/proc/{one.pid}/ns/net") != own for one in holders), 10, "namespaces")
        for node, holder in zip(cluster.nodes, holders):
            node.host, node.enter = f"10.0.0.{node.name[1:]}", ["nsenter", "--net", f"--target={holder.pid}"]
            shell(f"ip link add v{holder.pid} up master hub type veth peer name eth0 netns {holder.pid}")
            shell(f"ip link set lo up; ip addr add {node.host}/24 dev eth0; ip link set eth0 up", *node.enter)
        with cluster:
            made = Network(cluster)
            yield made
            made.app.close()
    finally:
        for holder in holders:
            process.kill(holder)
        shell("ip link del hub")


def refusal(running: subprocess.Popen[str]) -> str:
    result = kit.finish(running)
    require_clear(result)
    assert (result.get("failed"), result["changed"]) == (True, False), result["msg"]
    return str(result["error"])


def test_two_operators_on_both_sides_of_a_partition(network: Network) -> None:
    network.app.publish_to("A")
    network.cut(MOST, FEW)
    network.cut(FEW, MOST)
    network.wait_apart("n4", MOST)
    few = network.start("peer_remove", FEW, peer="n1", accept_data_loss=True, fenced=True)
    most = kit.finish(network.start("peer_remove", MOST, peer="n5", accept_data_loss=True, fenced=True, wait=False))
    assert (refusal(few), most.get("error"), most["changed"]) == ("no_quorum", None, True), most["msg"]
    # The larger side went on. The smaller one is stale, and must not get a quorum of its own.
    known = {"APP": {"A": network.app.api("STREAM.INFO.A")["state"]["last_seq"]}}
    assert refusal(network.start("meta_rescue", FEW, confirmed_dead=MOST, known_states=known)) == "stale_survivor"
    network.heal([*MOST, "n4"])


def test_servers_that_the_operator_reaches_are_not_dead(network: Network) -> None:
    network.cut(MOST, FEW)
    network.cut(FEW, MOST)
    network.wait_apart("n4", MOST)
    rescue = network.start("meta_rescue", FEW + MOST, confirmed_dead=MOST, known_states={"APP": {"A": 50}})
    removal = network.start("peer_remove", MOST + FEW, peer="n5", accept_data_loss=True, wait=False)
    assert (refusal(rescue), refusal(removal)) == ("server_cut_off", "server_cut_off")
    network.heal(MOST + FEW)


@pytest.mark.parametrize("hears", [True, False], ids=["it hears, and nobody hears it", "it is heard, and hears nobody"])
def test_loss_in_one_direction(network: Network, hears: bool) -> None:
    network.app.publish_to("A")
    others = [*MOST, "n4"]
    network.cut(*((["n5"], others) if hears else (others, ["n5"])))
    network.wait_apart("n1", ["n5"])
    seen = kit.finish(network.start("cluster_info", MOST))
    assert [one["name"] for one in seen["servers"] if not one["alive"]] == ["n5"]
    assert (
        refusal(network.start("peer_remove", MOST + FEW, peer="n5", accept_data_loss=True, wait=False))
        == "server_cut_off"
    )
    network.heal(MOST + FEW)


def test_one_packet_of_a_hundred_is_lost(network: Network, tmp_path: Path) -> None:
    cluster, wanted = network.cluster, content(network.cluster)
    for name in MOST + FEW:
        network.drop(name, "numgen random mod 100 0")
    run("account_backup", **cluster.connection(), path=tmp_path / "APP")
    same(restored(tmp_path / "APP", cluster.version), wanted)
    assert "error" not in network.app.api("STREAM.DELETE.A")
    run("account_restore", **cluster.connection(), path=tmp_path / "APP")
    assert refusal(network.start("peer_remove", MOST, peer="n5")) == "server_online"
    network.heal(MOST + FEW)


@contextlib.contextmanager
def far_apart(version: str, delay: float) -> Iterator[Cluster]:
    """Three servers with a stream, and a one-way delay on each route. Not every kernel has netem, so proxies delay."""
    with proxied_routes(Options(version=version)) as (cluster, proxies):
        faults.fill(cluster, "A", 1000, message=100, num_replicas=3)
        kit.until_placed(cluster, "A", 3)
        for proxy in proxies:
            proxy.set_delay(delay)
        began = time.monotonic()
        faults.publish(cluster, "A", 1, 100, "late")
        assert time.monotonic() - began > 2 * delay, "a route goes around the proxies"
        yield cluster


@pytest.mark.parametrize(("routes", "link"), [(0.15, 0.15), (0, 0.75), (0.75, 0)])
def test_a_slow_server_is_not_dead(server_version: str, routes: float, link: float) -> None:
    """One-way delays in seconds: between the servers, and between the operator and the only server that it knows."""
    with far_apart(server_version, routes) as cluster, Proxy(cluster.node("n1").port, delay=link) as proxy:
        seen = kit.run("cluster_info", cluster, servers=[proxy.url])
        assert not seen.get("failed"), seen["msg"]
        assert [one["name"] for one in seen["servers"] if one["alive"]] == MOST, seen["msg"]
        # The meta leader is refused for another reason.
        peer = "n2" if cluster.wait_meta_leader().name == "n3" else "n3"
        removal = kit.start("peer_remove", cluster, servers=[proxy.url], peer=peer, accept_data_loss=True, wait=False)
        assert refusal(removal) == "server_online"
        assert kit.members(cluster) == MOST
