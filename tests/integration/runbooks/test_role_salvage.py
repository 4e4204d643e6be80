# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The runbook salvage: a dead server's disk, on a line that cannot evacuate it; judged by a plain consumer."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from integration.cluster import kit
from integration.runbook import Runbooks
from integration.runbooks.test_role_node_loss import stocked
from servers import wait_for
from servers.config import ENCRYPTION_KEY


@pytest.mark.slow
@pytest.mark.timeout(1200)
@pytest.mark.parametrize("version", ["2.12.15"])
def test_nothing_is_lost_with_the_disk(make_cluster: Any, apps: list[kit.App], tmp_path: Path, version: str) -> None:
    cluster = make_cluster(size=4, version=version)
    app = kit.client(apps, cluster)
    app.stream("A", 3)
    app.stream("ONE", 1)
    app.consumer("ONE", "reader")
    for name in ("A", "ONE"):
        app.fill(name, 30)
    home = app.api("STREAM.INFO.ONE")["cluster"]["leader"]
    kit.not_leader(cluster, home)
    app.publish_to("A", "ONE")
    app.wait_published("ONE")
    cluster.node(home).kill()
    node = cluster.node(home)
    own = {
        "salvage_server": home,
        "salvage_store": str(node.store),
        "salvage_path": str(tmp_path / "salvaged"),
        "salvage_server_binary": str(node.program),
    }
    runbooks = Runbooks(cluster, tmp_path)
    refused = runbooks.run("node_loss", node_loss_server=home, node_loss_disk="intact", node_loss_confirm_dead=home)
    assert refused.report["outcome"] == "refused"
    assert "natsops.jetstream.salvage" in refused.report["sentence"]
    before = sorted((str(path), path.stat().st_mtime_ns) for path in node.store.rglob("*"))
    planned = runbooks.run("salvage", **own)
    assert (planned.code, planned.report["outcome"], planned.recap["changed"]) == (0, "planned", 0), planned.output
    assert f"DO NOT RESTART {home}" in planned.output
    assert not (tmp_path / "salvaged").exists()
    done = runbooks.run("salvage", **own, salvage_confirm_dead=home)
    assert (done.code, done.report["outcome"]) == (0, "done"), done.output
    app.stop_publishing()
    assert before == sorted((str(path), path.stat().st_mtime_ns) for path in node.store.rglob("*"))
    assert home not in kit.members(cluster)
    assert done.report["lost"] == []
    assert app.lost("A") == app.lost("ONE") == []
    assert app.api("STREAM.INFO.ONE")["config"]["subjects"] == ["ONE.>"]
    assert app.api("CONSUMER.INFO.ONE.reader")["name"] == "reader"
    again = runbooks.run("salvage", **own, salvage_confirm_dead=home)
    assert (again.report["outcome"], again.recap["changed"]) == ("nothing_to_do", 0), again.output
    assert app.lost("ONE") == []


@pytest.mark.slow
@pytest.mark.timeout(1200)
def test_the_meta_leader_dies_in_the_middle(make_cluster: Any, apps: list[kit.App], tmp_path: Path) -> None:
    cluster = make_cluster(size=5, version="2.12.15")
    app, home = stocked(cluster, apps)
    node = cluster.node(home)
    node.kill()
    own = {"salvage_server": home, "salvage_confirm_dead": home, "salvage_path": str(tmp_path / "salvaged")}
    own |= {"salvage_store": str(node.store), "salvage_server_binary": str(node.program)}
    runbooks = Runbooks(cluster, tmp_path)
    running = runbooks.start("salvage", **own)
    wait_for(lambda: home not in kit.members(cluster), 240, "the removal")
    leader = cluster.wait_meta_leader()
    leader.kill()
    assert running.poll() is None
    cluster.wait_meta_leader()
    leader.start(wait=False)
    done = runbooks.finish(running)
    if done.code:
        done = runbooks.run("salvage", **own)
    assert done.code == 0, done.output
    assert app.lost("A") == app.lost("ONE") == []
    assert app.api("CONSUMER.INFO.ONE.reader")["name"] == "reader"


@pytest.mark.slow
@pytest.mark.timeout(1200)
def test_an_encrypted_store_comes_back_with_its_key(make_cluster: Any, apps: list[kit.App], tmp_path: Path) -> None:
    """With another key, the task fails. Its entry for each stream is in the report, and not on the terminal."""
    cluster = make_cluster(size=4, version="2.12.15", encryption="aes")
    app, home = stocked(cluster, apps)
    for number in range(24):
        app.stream(f"MANY{number}", 3)
        cluster.settle(f"MANY{number}")
    node = cluster.node(home)
    node.kill()
    many = [path.name for path in node.store.glob("jetstream/APP/streams/*")]
    own = {"salvage_server": home, "salvage_confirm_dead": home, "salvage_path": str(tmp_path / "salvaged")}
    own |= {"salvage_store": str(node.store), "salvage_server_binary": str(node.program)}
    runbooks = Runbooks(cluster, tmp_path)
    runbooks.secrets.append(ENCRYPTION_KEY)
    wrong = runbooks.run("salvage", **own, salvage_encryption_key="another key", salvage_cipher="aes")
    assert (wrong.code, wrong.report["outcome"]) == (2, "failed"), wrong.output
    assert {f"APP > {name}" for name in many} <= {one["object"] for one in wrong.report["results"]}
    assert max(map(len, wrong.output.splitlines())) < 4000, wrong.output
    assert home in kit.members(cluster)
    done = runbooks.run("salvage", "-v", **own, salvage_encryption_key=ENCRYPTION_KEY, salvage_cipher="aes")
    assert (done.code, done.report["outcome"]) == (0, "done"), done.report["sentence"]
    assert home not in kit.members(cluster)
    assert app.lost("ONE") == []
