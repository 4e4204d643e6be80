# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Servers place the replicas of a stream only in the cluster that had its name when the stream was created."""

from __future__ import annotations

import pytest

from integration import rounds
from integration.advice import Operator, commands
from integration.cluster import kit
from integration.runbook import Runbooks
from servers import oracle, wait_for

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]


def renamed(cluster, app, replicas):
    """Create the stream S, rename the cluster, and return a server of the stream that does not lead the meta group."""
    app.stream("S", replicas)
    app.consumer("S", "worker")
    app.fill("S", 5)
    rounds.take(cluster, "S", "worker", 2)
    cluster.stop()
    for node in cluster.nodes:
        node.cluster_name = "RENAMED"
    cluster.start()
    cluster.settle("S")
    home = kit.server_of(cluster, "S")[0]
    kit.not_leader(cluster, home)
    return cluster.node(home)


@pytest.mark.parametrize("how", ["node_loss", "after a removal", "salvage"])
def test_an_older_stream_is_restored(make_cluster, apps, tmp_path, how):
    cluster = make_cluster(size=3)
    app, runbooks = kit.client(apps, cluster), Runbooks(cluster, tmp_path)
    home = renamed(cluster, app, 1)
    assert runbooks.run("backup").code == 0
    before = oracle.stream_info(cluster, "S")["config"]
    # An orderly shutdown would mark the server offline at once, and the first hold would replace the stream.
    home.kill()
    verb, own = "node_loss", {"node_loss_disk": "lost"}
    if how == "salvage":
        verb, own = how, {"salvage_store": str(home.store), "salvage_server_binary": str(home.program)}
    if how == "after a removal":
        assert kit.run("account_hold", cluster, "app", path=str(runbooks.repository / "APP"))["changed"]
        assert kit.run("peer_remove", cluster, peer=home.name, accept_data_loss=True)["changed"]
    own |= {f"{verb}_server": home.name, f"{verb}_confirm_dead": home.name}
    done = runbooks.run(verb, **own)
    assert (done.code, done.report["outcome"]) == (0, "done"), done.output
    assert (app.lost("S"), oracle.stream_info(cluster, "S")["config"]) == ([], before)
    assert [seq for seq, _times in rounds.take(cluster, "S", "worker", 5)] == [3, 4, 5]
    assert runbooks.run(verb, **own).report["outcome"] == "nothing_to_do"


@pytest.mark.parametrize("version", ["2.15.4", "2.14.11"])
def test_the_advice_brings_back_a_missing_replica(make_cluster, apps, tmp_path, version):
    cluster = make_cluster(size=4, version=version)
    app = kit.client(apps, cluster)
    home = renamed(cluster, app, 3)
    home.stop()
    kit.run("peer_remove", cluster, peer=home.name, accounts=kit.accounts(cluster), wait_timeout=3)
    operator = Operator(Runbooks(cluster, tmp_path), {"sample_interval": 0})
    (finding,) = operator.findings("stream_missing_replicas")

    def is_settled():
        info = oracle.stream_info(cluster, "S")
        group = info.get("cluster") or {}
        current = [one for one in group.get("replicas") or () if one["current"]]
        return group.get("leader") and not group.get("desired") and len(current) + 1 == info["config"]["num_replicas"]

    for command in commands(finding["remedy"]):
        operator.run(command)
        wait_for(is_settled, 60, command)
    kit.until_placed(cluster, "S", 3)
    operator.wait_gone("stream_missing_replicas", "consumer_missing_replicas")
    assert app.lost("S") == []


@pytest.mark.parametrize("version", ["2.15.4", "2.14.11"])
def test_a_replica_that_never_comes_does_not_stop_the_restore(make_cluster, apps, tmp_path, version):
    cluster = make_cluster(size=4, version=version, tags=kit.tags(4))
    app, runbooks = kit.client(apps, cluster), Runbooks(cluster, tmp_path)
    home = renamed(cluster, app, 3)
    rounds.create_stream(cluster, "ALONE", placement={"tags": [kit.tags(4)[home.name][0]]})
    oracle.ask(cluster, "STREAM.UPDATE.ALONE", {**oracle.stream_info(cluster, "ALONE")["config"], "placement": None})
    rounds.publish(cluster, "ALONE.a", b"kept")
    before = oracle.fetch(cluster, "ALONE")
    assert (kit.server_of(cluster, "ALONE"), len(before)) == ([home.name], 1)
    assert runbooks.run("backup").code == 0
    home.kill()
    own = {"node_loss_server": home.name, "node_loss_confirm_dead": home.name, "node_loss_disk": "lost"}
    done = runbooks.run("node_loss", **own)
    assert (done.code, done.report["outcome"]) == (0, "done"), done.output
    assert oracle.fetch(cluster, "ALONE") == before
    assert "Under-replicated: APP > S" in done.report["sentence"]
    assert "renamed" in done.output
