# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Servers that return under a new name, or with the disk of an earlier day."""

from __future__ import annotations

import json
import shutil
from pathlib import Path
from typing import Any

import pytest

from integration.cluster import kit
from integration.runbooks.test_losses import LOSSES
from integration.topologies import shapes
from servers import Cluster, Server, wait_for

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]


def stocked(cluster: Cluster, apps: list[kit.App]) -> tuple[kit.App, Server]:
    """A replicated stream, one with a single copy, and the server that has it, which does not lead."""
    app = kit.client(apps, cluster)
    for name, copies in (("A", 3), ("ONE", 1)):
        app.stream(name, copies)
        kit.until_placed(cluster, name, copies)
        app.fill(name, 20)
    (home,) = kit.server_of(cluster, "ONE")
    kit.not_leader(cluster, home)
    return app, cluster.node(home)


def back_up(cluster: Cluster, path: Path) -> None:
    """Back up the account APP."""
    saved = kit.run("account_backup", cluster, "app", path=str(path))
    assert saved["changed"] is True, saved


def put_back(app: kit.App, cluster: Cluster, backup: Path | str, safety: Path) -> None:
    """Restore the stream with a single copy over what there is of it."""
    wanted = {"path": str(backup), "on_conflict": "replace", "safety_path": str(safety)}
    restored = kit.run("stream_restore", cluster, "app", **wanted)
    assert restored["changed"] is True, restored
    assert app.lost("ONE") == []


def test_a_server_returns_under_a_new_name(make_cluster: Any, apps: list[kit.App], tmp_path: Path) -> None:
    """It is a new member and deletes what its disk has; the old name counts as a dead server until it is removed."""
    cluster = make_cluster(size=4)
    app, node = stocked(cluster, apps)
    back_up(cluster, tmp_path / "APP")
    picture = tmp_path / "picture.json"
    picture.write_text(json.dumps(kit.run("cluster_info", cluster)), encoding="utf-8")
    known = {"accounts": kit.accounts(cluster), "last_picture": str(picture)}
    old = node.name
    node.stop()
    assert shapes.on_disk(cluster, "ONE") == [old]
    node.name = "n9"
    node.start(wait=False)
    node.wait_listening()
    wait_for(lambda: "n9" in kit.members(cluster), 60, "the new name to be a member")
    wait_for(lambda: not shapes.on_disk(cluster, "ONE"), 60, "the disk to be emptied")

    looking = kit.start("cluster_info", cluster, **known)
    kit.refused(kit.run("peer_remove", cluster, peer=old, **known), "data_loss")
    info = kit.finish(looking)
    shapes.agrees(cluster, info)
    assert [one["objects"] for one in info["findings"] if one["id"] == "member_dead"] == [[old]]
    assert [one["name"] for one in info["only_on_dead"]] == ["APP > ONE"]

    removed = kit.run("peer_remove", cluster, peer=old, accept_data_loss=True, **known)
    assert (removed.get("failed"), removed["changed"]) == (None, True), removed
    assert [one["name"] for one in removed["lost"]] == ["APP > ONE"]
    assert kit.members(cluster) == sorted({"n1", "n2", "n3", "n4", "n9"} - {old})
    kit.until_placed(cluster, "A", 3)
    kit.until_placed(cluster, "ONE", 1)
    assert app.lost("ONE") == list(range(20)), removed
    put_back(app, cluster, tmp_path / "APP" / "ONE", tmp_path / "safety")
    assert app.lost("A") == []
    assert not LOSSES & kit.findings(kit.run("cluster_info", cluster, **known))


def test_one_disk_of_an_earlier_day(make_cluster: Any, apps: list[kit.App], tmp_path: Path) -> None:
    """What has other copies catches up; a stream with its only copy there goes back, which only the backup tells."""
    cluster = make_cluster(size=3)
    app, node = stocked(cluster, apps)
    earlier = tmp_path / "earlier"
    node.stop()
    shutil.copytree(node.store, earlier)
    node.start(wait=False)
    cluster.wait_ready(60, members=3)
    for name, copies in (("A", 3), ("ONE", 1)):
        kit.until_placed(cluster, name, copies)
        app.fill(name, 30)
    back_up(cluster, tmp_path / "APP")

    node.stop()
    node.wipe()
    shutil.copytree(earlier, node.store)
    node.start(wait=False)
    cluster.wait_ready(60, members=3)
    for name, copies in (("A", 3), ("ONE", 1)):
        kit.until_placed(cluster, name, copies)
    assert (app.lost("A"), app.lost("ONE")) == ([], list(range(20, 50)))
    known = {"backups": [str(tmp_path / "APP")]}
    info = kit.run("cluster_info", cluster, **known)
    shapes.agrees(cluster, info)
    (loss,) = [one for one in info["findings"] if one["id"] in LOSSES]
    assert (loss["id"], loss["objects"]) == ("stream_behind", ["APP > ONE"])
    put_back(app, cluster, loss["backup"], tmp_path / "safety")
    assert not LOSSES & kit.findings(kit.run("cluster_info", cluster, **known))
