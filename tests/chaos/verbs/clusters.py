# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Scenes of the verbs that change a cluster, or mend it after a loss."""

from __future__ import annotations

from functools import partial

from chaos.scenes import STREAMS, Scene, Stage, consume, content, fill_alone, run, same
from integration import faults
from integration.cluster import kit
from servers import Cluster, Options, oracle, wait_for


def leave(stage: Stage, module: str) -> Scene:
    """One of four servers is evacuated, or is dead and gets removed."""
    cluster = stage.filled(4)
    wanted = content(cluster)
    peer = next(name for name in kit.server_of(cluster, "A") if name != cluster.wait_meta_leader().name)
    if module == "peer_remove":
        cluster.node(peer).stop()

    def done() -> None:
        assert peer not in (kit.members(cluster) if module == "peer_remove" else kit.server_of(cluster, "A"))
        for name in STREAMS:
            kit.until_placed(cluster, name, 3)
        same(content(cluster), wanted)

    options = {**cluster.connection("sys"), "peer": peer, "accounts": kit.accounts(cluster), "wait_timeout": 60}
    return Scene(module, options, done, None, cluster)


def lose(stage: Stage, verb: str, *, elsewhere: bool = False, holds: bool = True) -> Scene:
    """The only copy of A was on a dead server. `elsewhere`: no other server fits its placement, so A is deleted."""
    cluster = stage.enter_context(Cluster(Options(version=stage.version, tags=kit.tags(3))))
    dead, there = cluster.node("n3"), {"tags": ["only:n1"]}
    fill_alone(dead, "A", anywhere=not elsewhere)
    fill_alone(cluster.node("n1"), "B")
    consume(dead, "A", "one", 4)
    run("account_backup", **cluster.connection(), path=stage.account, sets=True)
    faults.publish(cluster, "B", 3, 100, "new")
    wanted, bystander = content(cluster), oracle.dump(cluster, "B")
    kit.not_leader(cluster, dead.name)
    # The cluster gives a stopped server up at once, and then updates none of its streams. A killed one takes minutes.
    (dead.kill if holds and not elsewhere else dead.stop)()
    own = {**cluster.connection(), "path": str(stage.account)}
    options = {**own, "placement": there} if elsewhere else own

    def remove() -> None:
        if not elsewhere:
            lost = {"peer": dead.name, "accept_data_loss": True, "accounts": kit.accounts(cluster)}
            run("peer_remove", **cluster.connection("sys"), **lost)

    def untouched() -> None:
        assert oracle.dump(cluster, "B") == bystander, "another stream has changed"

    def held() -> None:
        assert "A" in oracle.stream_names(cluster), "the stream is gone"
        assert not oracle.ask(cluster, "STREAM.NAMES", {"subject": "A.x"})["streams"], "publishers reach the stream"

    def whole() -> None:
        same(content(cluster), wanted)

    def recover() -> None:
        remove()
        run("account_recover", **options)
        whole()

    if verb == "hold":
        return Scene("account_hold", options, held, untouched, cluster, recover)
    if holds:
        # Without a placement, the hold leaves a stream that fits no server. Then the recovery deletes it.
        run("account_hold", **own)
    remove()
    return Scene("account_recover", {**options, "wait_timeout": 20}, whole, untouched, cluster)


def rescue(stage: Stage) -> Scene:
    """Three of five servers are dead. The other two get a leader, and can remove them."""
    cluster = stage.enter_context(Cluster(Options(version=stage.version), size=5))
    faults.fill(cluster, "A", 1000, message=100, num_replicas=5)
    consume(cluster, "A", "one", 4)
    kit.until_placed(cluster, "A", 5)
    wanted, dead = content(cluster), ["n3", "n4", "n5"]
    for name in dead:
        cluster.node(name).stop()

    def led() -> None:
        wait_for(cluster.meta_leader, 30, "one leader of both survivors")

    def remove() -> None:
        for name in dead:
            run("peer_remove", **cluster.connection("sys"), peer=name, accounts=kit.accounts(cluster), wait=False)
        assert kit.members(cluster) == ["n1", "n2"]
        cluster.stream_leader("A", timeout=60)
        same(content(cluster), wanted)

    options = {**cluster.connection("sys"), "confirmed_dead": dead, "known_states": {"APP": {"A": 10}}}
    return Scene("meta_rescue", options, led, None, cluster, remove)


def stepdown(stage: Stage, *, meta: bool = False) -> Scene:
    """Another server gets the lead of a stream, or of the meta group."""
    cluster = stage.filled(3)
    wanted, leader = content(cluster), cluster.wait_meta_leader if meta else partial(cluster.stream_leader, "A")
    before = leader()
    preferred = next(node.name for node in cluster.nodes if node is not before)

    def leads() -> None:
        assert leader().name == preferred, "another server leads"

    def intact() -> None:
        same(content(cluster), wanted)

    options = cluster.connection("sys") if meta else {**cluster.connection(), "stream": "A"}
    return Scene("leader_stepdown", {**options, "preferred": preferred}, intact, intact, cluster, leads)
