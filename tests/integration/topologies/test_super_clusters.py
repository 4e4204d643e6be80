# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Clusters joined by gateways: one dies as a whole, or consists of one server that freezes."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from integration.cluster import kit
from integration.runbook import Runbooks
from integration.runbooks.test_losses import follow, lost
from integration.topologies import shapes
from servers import wait_for


@pytest.mark.slow
@pytest.mark.timeout(1200)
def test_a_whole_cluster_dies(make_cluster: Any, apps: list[kit.App], tmp_path: Path) -> None:
    """Removed through the other cluster, never called well, and brought back from the backup on new servers."""
    cluster = shapes.super_cluster(make_cluster, 3, 2, tags=kit.tags(5))
    app = kit.client(apps, cluster)
    app.stream("A", 3, placement={"cluster": "C1"})
    app.stream("B", 2, placement={"cluster": "C2"})
    app.stream("ONE", 1, placement={"cluster": "C2", "tags": ["only:n5"]})
    for name, copies in (("A", 3), ("B", 2), ("ONE", 1)):
        kit.until_placed(cluster, name, copies)
        app.fill(name, 20)
    kit.not_leader(cluster, "n4", "n5")
    runbooks = Runbooks(cluster, tmp_path, assess_sample_interval=1.0)
    assert runbooks.run("backup").code == 0
    assert lost(runbooks.run("assess")) == {}
    for name in ("n4", "n5"):
        cluster.node(name).kill()

    # The earlier picture knows where each copy was.
    picture = str(runbooks.reports / "latest-picture.json")
    known = {"accounts": kit.accounts(cluster), "backups": [str(runbooks.repository)], "last_picture": picture}
    info = kit.run("cluster_info", cluster, **known)
    shapes.agrees(cluster, info)
    assert {one["name"]: one["servers"] for one in info["only_on_dead"]} == {
        "APP > B": ["n4", "n5"],
        "APP > ONE": ["n5"],
    }
    first = kit.run("peer_remove", cluster, check=True, peer="n4", **known)
    kit.refused(first, "data_loss")
    assert "APP > ONE" not in first["msg"], "n4 never had it"

    for name in ("n4", "n5"):
        removed = kit.run("peer_remove", cluster, peer=name, accept_data_loss=True, **known)
        assert removed["changed"] is True, removed
    assert kit.members(cluster) == ["n1", "n2", "n3"]
    # Without a backup or a picture, the account's own list tells that something is gone.
    bare = kit.run("cluster_info", cluster, accounts=kit.accounts(cluster))
    missing = {one["objects"][0] for one in bare["findings"] if one["id"] == "stream_missing"}
    assert (bare["status"], missing) == ("critical", {"APP > B", "APP > ONE"}), bare["findings"]

    for name in ("n4", "n5"):
        shapes.join(cluster, "C2", tags_of=name)
    wait_for(lambda: len(kit.server_of(cluster, "B")) == 2 and kit.server_of(cluster, "ONE"), 60, "the streams")
    emptied = runbooks.run("assess")
    assert lost(emptied) == {"APP > B": "stream_behind", "APP > ONE": "stream_behind"}, emptied.output
    assert follow(runbooks, emptied, "restore").code == 0
    assert lost(runbooks.run("assess")) == {}
    assert [app.lost(name) for name in ("A", "B", "ONE")] == [[], [], []]


@pytest.mark.slow
@pytest.mark.timeout(600)
def test_a_frozen_server_that_is_alone_in_its_cluster(make_cluster: Any, apps: list[kit.App]) -> None:
    """No routes lead to it, so that it looks dead: this is said, and what it alone has is not thrown away."""
    cluster = shapes.super_cluster(make_cluster, 3, 1)
    app = kit.client(apps, cluster)
    for name, copies, home in (("A", 3, "C1"), ("ONE", 1, "C2")):
        app.stream(name, copies, placement={"cluster": home})
        kit.until_placed(cluster, name, copies)
        app.fill(name, 20)
    kit.not_leader(cluster, "n4")
    cluster.node("n4").freeze()
    wanted = {
        "peer": "n4",
        "servers": [node.url for node in cluster.running],
        "accounts": kit.accounts(cluster),
    }
    doubtful = kit.start("peer_remove", cluster, check=True, accept_data_loss=True, **wanted)
    sure = kit.start("peer_remove", cluster, check=True, accept_data_loss=True, fenced=True, **wanted)
    kit.refused(kit.run("peer_remove", cluster, **wanted), "data_loss")
    assert "n4" in kit.warned(kit.finish(doubtful), cause="may_be_frozen")
    planned = kit.finish(sure)
    assert planned["changed"] is True, planned
    assert not kit.warned(planned, cause="may_be_frozen")
    cluster.node("n4").thaw()
    cluster.wait_ready(60, members=4)
    for name, copies in (("A", 3), ("ONE", 1)):
        kit.until_placed(cluster, name, copies)
        assert app.lost(name) == []
