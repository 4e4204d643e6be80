# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""jetstream_peer_remove on real clusters that lose servers; judged by the servers' monitoring and a plain consumer."""

from __future__ import annotations

import json
import re
import signal
import threading
from pathlib import Path
from typing import Any

import pytest

from integration.cluster import kit
from servers import wait_for
from servers.gate import Gate, Message

# The waits are real: for 10 to 25 seconds after a loss no server can be believed.
pytestmark = pytest.mark.timeout(600)


@pytest.mark.lines
def test_a_dead_server_is_removed_and_all_is_whole_again(
    make_cluster: Any, apps: list[kit.App], tmp_path: Path, server_version: str
) -> None:
    cluster = make_cluster(size=4, tags=kit.tags(4))
    app = kit.client(apps, cluster)
    for name in ("A", "B", "C"):
        app.stream(name, 3)
    app.consumer("A", "three")
    app.stream("ONLY", 1, on="n2")
    app.fill("ONLY", 10)
    for name in ("A", "B", "C"):
        kit.until_placed(cluster, name, 3)
    # One copy of a consumer each, until one of them sits on n2.
    for number in range(40):
        app.consumer("ABC"[number % 3], f"one{number}", 1)
    kit.not_leader(cluster, "n2")
    earlier = kit.run("cluster_info", cluster)
    assert earlier["meta"]["live_voters"] == 4
    held = {
        f"APP > {stream['stream']} > {consumer['consumer']}"
        for stream in earlier["streams"]
        for consumer in stream["consumers"]
        if [one["name"] for one in consumer["replicas"]] == ["n2"]
    } | {"APP > ONLY"}
    assert len(held) > 1
    (tmp_path / "last.json").write_text(json.dumps(earlier), encoding="utf-8")
    repository = tmp_path / "repository"
    saved = kit.run("account_backup", cluster, "app", path=str(repository / "APP" / "set1"))
    assert not saved.get("failed"), saved
    (repository / "APP" / "latest").symlink_to("set1")

    nobody = kit.run("peer_remove", cluster, server="n9")
    assert nobody["changed"] is False
    assert re.search(r"n9.*not a member", nobody["msg"])
    assert "n1, n2, n3, n4" in kit.warned(nobody, cause="not_a_member")
    kit.refused(kit.run("peer_remove", cluster, peer="n2"), "server_online", "data_loss")
    leader = cluster.wait_meta_leader().name
    steps = kit.run("peer_remove", cluster, peer=leader, allow_online=True, accept_data_loss=True)
    kit.refused(steps, "is_meta_leader")

    app.publish_to("A", "B", "C")
    cluster.node("n2").kill()
    wanted = {"peer": "44jzkV9D", "accounts": kit.accounts(cluster), "accept_data_loss": True}
    check = kit.start("peer_remove", cluster, check=True, **wanted)
    looks = kit.start("cluster_info", cluster, accounts=kit.accounts(cluster), backups=[str(repository)])
    by_accounts = kit.start("peer_remove", cluster, peer="n2", accounts=kit.accounts(cluster))
    by_picture = kit.start("peer_remove", cluster, peer="n2", last_picture=str(tmp_path / "last.json"))
    by_backups = kit.start("peer_remove", cluster, peer="n2", backups=[str(repository)])
    some = kit.start("peer_remove", cluster, peer="n2", accounts=kit.accounts(cluster, "APP"), accept_data_loss=False)
    kit.refused(kit.run("peer_remove", cluster, peer="n2"), "unknown_holdings")
    kit.refused(kit.finish(some), "data_loss", "unknown_holdings")
    for process in (by_accounts, by_picture):
        result = kit.finish(process)
        kit.refused(result, "data_loss")
        assert {one["name"] for one in result["lost"]} == held
        assert re.search(r"3 live voters \(n1, n3, n4\).*?quorum 3", result["arithmetic"])
    saved_ones = kit.finish(by_backups)
    kit.refused(saved_ones, "data_loss", "unknown_holdings")
    assert {one["name"] for one in saved_ones["lost"]} == held
    assert {one["source"] for one in saved_ones["lost"]} == {"backup"}
    seen = kit.finish(looks)
    assert {one["backup"].rsplit("/", 2)[1] for one in seen["only_on_dead"]} == {"set1"}
    assert {"member_dead", "meta_quorum_at_edge", "stream_only_on_dead_server"} <= kit.findings(seen)
    assert {one["name"] for one in seen["only_on_dead"]} == held
    assert kit.members(cluster) == ["n1", "n2", "n3", "n4"]

    assert kit.finish(check)["changed"] is True
    # Two runs at once: one of them removes it, both see it removed.
    first, second = kit.start("peer_remove", cluster, **wanted), kit.start("peer_remove", cluster, **wanted)
    both = [kit.finish(first), kit.finish(second)]
    assert [one.get("failed") for one in both] == [None, None], both
    assert kit.members(cluster) == ["n1", "n3", "n4"]
    # The other one may come so late that nothing is left to plan.
    did = next(one for one in both if one["changed"])
    assert re.search(r"n2.*meta group.*3 members", did["msg"])
    assert {one["name"] for one in did["lost"]} == held
    app.stop_publishing()
    for name in ("A", "B", "C"):
        assert kit.server_of(cluster, name) == ["n1", "n3", "n4"]
        assert len(app.acknowledged[name]) > 100
        assert app.lost(name) == []
    again = kit.run("peer_remove", cluster, peer="n2")
    assert again["changed"] is False
    assert "n1, n3, n4" in kit.warned(again, cause="not_a_member")
    when = {"2.15": "5 minutes", "2.14": "3 seconds", "2.12": "3 seconds"}.get(server_version[:4], "few seconds")
    assert any(when in kit.warned(one, cause="may_rejoin") for one in both)
    # No other server fits its placement: the cluster is healthy, and the stream is nowhere.
    left = kit.run("cluster_info", cluster, accounts=kit.accounts(cluster), sample_interval=0)
    assert [one["objects"] for one in left["findings"] if one["id"] == "stream_missing"] == [["APP > ONLY"]], left


@pytest.mark.slow
@pytest.mark.lines
def test_no_spare_is_a_warning_and_a_fourth_server_heals(make_cluster: Any, apps: list[kit.App]) -> None:
    cluster = make_cluster(size=3)
    app = kit.client(apps, cluster)
    app.stream("A", 3)
    kit.until_placed(cluster, "A", 3)
    app.fill("A", 50)
    kit.not_leader(cluster, "n3")
    cluster.node("n3").kill()
    wanted = {"peer": "n3", "accounts": kit.accounts(cluster)}
    strict = kit.start("peer_remove", cluster, require_spare=True, **wanted)
    # Killed between the request and its read-back.
    process = kit.start("peer_remove", cluster, **wanted)
    wait_for(lambda: kit.members(cluster) == ["n1", "n2"], 60, "the removal", interval=0.02)
    process.send_signal(signal.SIGKILL)
    process.wait()
    kit.refused(kit.finish(strict), "no_spare")
    again = kit.run("peer_remove", cluster, **wanted)
    assert again["changed"] is False
    assert "n1, n2" in kit.warned(again, cause="not_a_member")
    info = kit.run("cluster_info", cluster, sample_interval=0)
    assert {"stream_missing_replicas", "meta_even_size"} <= kit.findings(info)
    cluster.add_node("n4")
    wait_for(lambda: kit.server_of(cluster, "A") == ["n1", "n2", "n4"], 20, "a third copy")
    whole = kit.run("cluster_info", cluster)
    assert "stream_missing_replicas" not in kit.findings(whole)
    app.fill("A", 5)
    assert app.lost("A") == []


@pytest.mark.lines
def test_a_removal_without_quorum_is_refused_and_the_dead_return_unharmed(
    make_cluster: Any, apps: list[kit.App]
) -> None:
    cluster = make_cluster(size=3)
    app = kit.client(apps, cluster)
    app.stream("A", 3)
    kit.until_placed(cluster, "A", 3)
    app.fill("A", 50)
    survivor = cluster.wait_meta_leader().name
    dead = [node.name for node in cluster.nodes if node.name != survivor]
    for name in dead:
        cluster.node(name).kill()
    # It still says that it leads, and that all is well.
    assert cluster.node(survivor).monitor("/jsz")["meta_cluster"].get("leader") == survivor
    result = kit.run("peer_remove", cluster, peer=dead[0], accept_data_loss=True, allow_online=True)
    assert result["failed"] is True
    assert result["changed"] is False
    assert result["error"] == "no_quorum"
    assert re.search(r"1 live voter [a-z ]+2\b", result["msg"])
    assert cluster.node(survivor).monitor("/jsz")["meta_cluster"]["cluster_size"] == 3
    for name in dead:
        cluster.node(name).start(wait=False)
    cluster.wait_ready(60)
    assert kit.members(cluster) == ["n1", "n2", "n3"]
    kit.until_placed(cluster, "A", 3)
    app.fill("A", 5)
    assert app.lost("A") == []
    for node in cluster.nodes:
        assert not node.monitor("/jsz").get("disabled")


@pytest.mark.slow
def test_a_frozen_server_is_not_taken_for_dead(make_cluster: Any, apps: list[kit.App]) -> None:
    cluster = make_cluster(size=4)
    app = kit.client(apps, cluster)
    app.stream("A", 3)
    kit.until_placed(cluster, "A", 3)
    kit.not_leader(cluster, "n4")
    cluster.node("n4").freeze()
    result = kit.run("peer_remove", cluster, peer="n4", accounts=kit.accounts(cluster))
    kit.refused(result, "server_frozen")
    assert "set fenced" in result["msg"]
    # As a host without power looks. Who says that it is off is believed; else the connections close in the end.
    off = {"peer": "n4", "accounts": kit.accounts(cluster), "check": True}
    patient = kit.start("peer_remove", cluster, frozen_timeout=130, **off)
    assert kit.run("peer_remove", cluster, fenced=True, **off)["changed"] is True
    assert kit.finish(patient)["changed"] is True
    cluster.node("n4").thaw()
    cluster.wait_ready(30, members=4)


@pytest.mark.slow
def test_the_leader_dies_in_mid_removal(make_cluster: Any, apps: list[kit.App]) -> None:
    cluster = make_cluster(size=5)
    app = kit.client(apps, cluster)
    app.stream("A", 5)
    kit.until_placed(cluster, "A", 5)
    app.fill("A", 50)
    kit.not_leader(cluster, "n5")
    cluster.node("n5").kill()
    leader = cluster.node(cluster.wait_meta_leader().name)
    follower = next(node for node in cluster.running if node is not leader)

    def kill_leader(message: Message) -> bool:
        if message.line.startswith("$JS.API.SERVER.REMOVE "):
            leader.kill()
        return True

    with Gate(lambda: follower.port, kill_leader) as gate:
        removal = {"peer": "n5", "accounts": kit.accounts(cluster), "wait_timeout": 30}
        result = kit.run("peer_remove", cluster, servers=[gate.url], **removal)
    assert not leader.running, result
    # The next leader may be elected in time for the repeated request, or not. What the result says has to be true.
    if result.get("failed"):
        assert result["error"] in {"not_confirmed", "not_whole"}, result["msg"]
    else:
        assert "n5" not in kit.members(cluster)
    cluster.wait_meta_leader()
    again = kit.run("peer_remove", cluster, peer="n5", accounts=kit.accounts(cluster))
    assert not again.get("failed"), again
    assert "n5" not in kit.members(cluster)
    app.fill("A", 5)
    assert app.lost("A") == []


@pytest.mark.lines
def test_a_server_is_removed_from_one_stream(make_cluster: Any, apps: list[kit.App], server_version: str) -> None:
    cluster = make_cluster(size=4)
    app = kit.client(apps, cluster)
    app.stream("A", 3)
    kit.until_placed(cluster, "A", 3)
    app.fill("A", 20)
    (outside,) = {"n1", "n2", "n3", "n4"} - set(kit.server_of(cluster, "A"))
    victim = kit.server_of(cluster, "A")[0]
    if server_version[:4] != "2.10":
        # Who leads the meta group does not matter here.
        kit.run("leader_stepdown", cluster, preferred=victim)
    mine = {"stream": "A", "accounts": kit.accounts(cluster, "APP")}
    unknown = kit.run("peer_remove", cluster, peer=victim, stream="NOPE", accounts=kit.accounts(cluster, "APP"))
    assert unknown["error"] == "stream_not_found"
    no_account = kit.run("peer_remove", cluster, peer=victim, stream="A")
    assert no_account["error"] == "invalid_options"
    unchanged = kit.run("peer_remove", cluster, peer=outside, **mine)
    assert unchanged["changed"] is False
    assert "APP > A" in kit.warned(unchanged, cause="no_replica", stream="A")
    kit.refused(kit.run("peer_remove", cluster, peer=victim, **mine), "server_online")
    wanted = {"peer": victim, "allow_online": True, **mine}
    # A consumer with its only copy there would start anew, without a word.
    names = [f"one{number}" for number in range(20)]
    for name in names:
        app.consumer("A", name, 1)
    kit.refused(kit.run("peer_remove", cluster, **wanted), "data_loss")
    wanted["accept_data_loss"] = True
    assert kit.run("peer_remove", cluster, check=True, **wanted)["changed"] is True
    assert victim in kit.server_of(cluster, "A")
    result = kit.run("peer_remove", cluster, **wanted)
    assert result.get("failed") is None, result
    assert result["changed"] is True
    assert {one["consumer"] for one in result["lost"]} <= {*names}
    assert result["lost"]
    wait_for(lambda: victim not in kit.server_of(cluster, "A"), 10, "the copy to be gone")
    assert outside in kit.server_of(cluster, "A")
    assert result["members"] == kit.server_of(cluster, "A")
    assert len(kit.members(cluster)) == 4
    assert app.lost("A") == []


def test_a_replica_that_dies_after_the_plan_stops_the_removal_from_a_stream(make_cluster, apps):
    cluster = make_cluster(size=5)
    app = kit.client(apps, cluster)
    app.stream("A", 3)
    kit.until_placed(cluster, "A", 3)
    app.fill("A", 5)
    victim, dies, stays = kit.server_of(cluster, "A")
    kit.not_leader(cluster, dies)
    cluster.settle("A")
    entry, sampled = cluster.node(stays), threading.Event()

    def rule(message):
        """The plan needs one sample of a healthy cluster. The replica dies before the next one."""
        if message.line.startswith("$SYS.REQ.SERVER.PING.") and cluster.node(dies).running:
            if sampled.is_set():
                cluster.node(dies).kill()
            elif b'"streams"' in message.content:
                sampled.set()
        return True

    wanted = {"peer": victim, "stream": "A", "allow_online": True, "accounts": kit.accounts(cluster, "APP")}
    with Gate(lambda: entry.port, rule) as gate:
        result = kit.run("peer_remove", cluster, servers=[gate.url], wait_timeout=30, **wanted)
    assert (result.get("error"), result["changed"]) == ("quorum_after", False), result
    assert "after the plan" in result["msg"]
    app.fill("A", 5)
    assert victim in kit.server_of(cluster, "A")


def test_only_the_named_losses_are_accepted(make_cluster, apps):
    cluster = make_cluster(size=3, tags=kit.tags(3))
    app = kit.client(apps, cluster)
    for name in ("PLANNED", "LATER"):
        app.stream(name, 1, on="n3")
        app.consumer(name, "reader")
    kit.not_leader(cluster, "n3")
    wanted = {"peer": "n3", "allow_online": True, "accept_loss_of": ["APP > PLANNED"]}
    result = kit.run("peer_remove", cluster, **wanted)
    kit.refused(result, "data_loss")
    assert re.search(r"APP > LATER, APP > LATER > reader\..*not accepted", result["msg"])
    assert "n3" in kit.members(cluster)
    for accepted in (["APP"], ["APP > LATER", "APP > PLANNED"]):
        assert kit.run("peer_remove", cluster, check=True, **{**wanted, "accept_loss_of": accepted})["changed"] is True
