# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Two of three servers come back with empty disks. With too few routes they can form a cluster without the third."""

from __future__ import annotations

import re

import pytest

from integration.advice import Operator, commands
from integration.cluster import kit
from integration.runbook import Runbooks
from servers import wait_for

DEAD = ["n2", "n3"]
CONFIRMED = {"quorum_loss_dead": DEAD, "quorum_loss_confirm_dead": DEAD}


def meta_log(node):
    groups = [one["_meta_"] for one in node.monitor("/raftz").values() if "_meta_" in one]
    return groups[0] if groups else {}


def lose_two(cluster, apps):
    app = kit.client(apps, cluster)
    app.stream("A", 3)
    app.fill("A", 30)
    kit.until_placed(cluster, "A", 3)
    cluster.hold(*DEAD)
    for name in DEAD:
        cluster.node(name).wipe()
    return app


def split(cluster):
    """The first empty server learns the survivor's term. The second comes while the survivor pauses."""
    survivor = cluster.node("n1")
    # A survivor that still leads would give it the log.
    wait_for(lambda: meta_log(survivor)["state"] != "LEADER", 90, "the survivor does not lead")
    cluster.release("n2")
    wait_for(lambda: meta_log(cluster.node("n2")).get("term", 0) > meta_log(survivor)["pterm"], 90, "a later term")
    survivor.freeze()
    cluster.release("n3")
    cluster.wait_meta_leader(90)
    survivor.thaw()
    wait_for(lambda: meta_log(survivor).get("leader") == meta_log(cluster.node("n2"))["leader"], 60, "one leader")


def test_a_cluster_without_its_survivor_is_never_green(make_supervised, apps, tmp_path):
    cluster = make_supervised(all_routes=False)
    runbooks = Runbooks(cluster, tmp_path)
    lose_two(cluster, apps)
    split(cluster)
    assert [node.monitor("/jsz")["meta_cluster"]["cluster_size"] for node in cluster.nodes] == [3, 2, 2]
    ran = runbooks.run("quorum_loss", **CONFIRMED)
    assert (ran.code, ran.report["outcome"]) == (2, "refused"), ran.output
    assert ran.names("n2, n3", "2 members", "without n1"), ran.output
    assert "cluster.routes" in ran.report["sentence"]
    first, *others = kit.run("cluster_info", cluster, sample_interval=0)["findings"]
    assert (first["id"], first["severity"], first["objects"]) == ("survivor_left_out", "critical", ["n1"])
    (remedy,) = {one["remedy"] for one in others}
    assert "survivor_left_out" in remedy


@pytest.mark.slow
def test_the_advice_brings_the_survivor_back(make_supervised, apps, tmp_path):
    cluster = make_supervised(all_routes=False)
    app = lose_two(cluster, apps)
    wait_for(lambda: not meta_log(cluster.node("n1"))["wal"]["messages"], 120, "a snapshot")
    split(cluster)
    operator = Operator(Runbooks(cluster, tmp_path))
    assert operator.findings("survivor_left_out")
    cluster.all_routes = True
    cluster.lose_disks(*DEAD)
    cluster.wait_ready(120)
    assert app.lost("A") == []
    assert kit.run("cluster_info", cluster)["status"] == "ok"
    assert "survivor_left_out" not in kit.findings(operator.run(*commands(*operator.next)).report["details"])


@pytest.mark.parametrize("all_routes", [False, pytest.param(True, marks=pytest.mark.slow)])
def test_assess_warns_of_too_few_routes(make_supervised, tmp_path, all_routes):
    ran = Runbooks(make_supervised(all_routes=all_routes), tmp_path).run("assess")
    told = [one for one in ran.report["warnings"] if "n1, n2, n3" in one and "cluster.routes" in one]
    assert len(told) == (0 if all_routes else 1), ran.output


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_no_second_empty_server_starts_with_too_few_routes(make_supervised, apps, tmp_path):
    cluster = make_supervised(all_routes=False, version="2.14.11")
    app = lose_two(cluster, apps)
    runbooks = Runbooks(cluster, tmp_path, jetstream_commands=cluster.commands())
    third = cluster.node("n3").pid
    failed = runbooks.run("quorum_loss", **CONFIRMED)
    assert (failed.code, failed.report["outcome"]) == (2, "failed"), failed.output
    assert re.search(r"\bn2 .*empty disk.*cluster_size\D+2\D+3\b", failed.report["sentence"])
    assert "routes to n1, n2, n3" in failed.report["sentence"]
    assert (cluster.node("n3").pid, [node.name for node in cluster.running]) == (third, ["n1"])
    # New routes alone do not help: the server has stored its count.
    cluster.all_routes = True
    cluster.release("n2")
    refused = runbooks.run("quorum_loss", **CONFIRMED)
    assert (refused.report["outcome"], cluster.node("n3").pid) == ("refused", third), refused.output
    assert "wipe n2" in refused.report["sentence"]
    # This is also what a run leaves that was killed between the two starts.
    cluster.lose_disks("n2")
    done = runbooks.run("quorum_loss", **CONFIRMED)
    assert (done.code, done.report["outcome"]) == (0, "done"), done.output
    assert (kit.members(cluster), app.lost("A")) == (["n1", "n2", "n3"], [])


@pytest.mark.slow
def test_node_loss_restores_what_a_server_came_back_without(make_supervised, apps, tmp_path):
    cluster = make_supervised(tags=kit.tags(3))
    app, runbooks = kit.client(apps, cluster), Runbooks(cluster, tmp_path)
    app.stream("ONE", 1, on="n2")
    app.fill("ONE", 30)
    assert runbooks.run("backup").code == 0
    cluster.lose_disks("n2")
    cluster.wait_ready()
    planned = runbooks.run("node_loss", node_loss_server="n2", node_loss_disk="lost")
    assert (planned.report["outcome"], app.lost("ONE")) == ("planned", list(range(30))), planned.output
    done = runbooks.paste(planned.report["next"][-1])
    assert (done.code, done.report["outcome"], app.lost("ONE")) == (0, "done", []), done.output
    assert kit.members(cluster) == ["n1", "n2", "n3"]
