# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""node_loss and assess report what a dead server has cost: no less, and no more."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest
from nats.js.errors import APIError

from integration.cluster import kit
from integration.runbook import Runbooks

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]
PEER_ID = "BXScrY9i"


def only_on_n3(app: kit.App) -> None:
    app.stream("ONE", 1, on="n3")
    app.fill("ONE", 1)
    assert "error" not in app.api("STREAM.UPDATE.ONE", {"name": "ONE", "subjects": ["ONE.>"]})


def lost_disk(server: str) -> dict[str, str]:
    return {"node_loss_server": server, "node_loss_confirm_dead": server, "node_loss_disk": "lost"}


def test_a_peer_id_gets_the_same_report_as_a_name(make_cluster: Any, apps: list[kit.App], tmp_path: Path) -> None:
    cluster = make_cluster(size=3, tags=kit.tags(3))
    app, fenced = kit.client(apps, cluster), tmp_path / "fenced"
    runbooks = Runbooks(cluster, tmp_path, jetstream_commands={"n3": {"stop": ["touch", str(fenced)]}})
    only_on_n3(app)
    app.fill("ONE", 4)
    assert runbooks.run("backup").code == 0
    app.fill("ONE", 7)
    runbooks.run("assess")
    cluster.kill()
    for name in ("n1", "n2"):
        cluster.node(name).start(wait=False)
    cluster.wait_meta_leader(60)
    planned = runbooks.run("node_loss", node_loss_server="n3", node_loss_disk="lost")
    done = runbooks.run("node_loss", **lost_disk(PEER_ID))
    assert [(one["stream"], one["messages"]) for one in done.report["lost"]] == [("ONE", 7)], done.output
    assert (done.code, len(app.lost("ONE")), fenced.exists()) == (0, 7, True), done.output
    assert json.dumps(done.report["plan"]).replace(PEER_ID, "n3") == json.dumps(planned.report["plan"])
    assert "Still broken" not in planned.report["sentence"] + done.report["sentence"]
    assert runbooks.run("node_loss", **lost_disk("n3")).report["outcome"] == "nothing_to_do"


@pytest.mark.parametrize(("version", "killed"), [("2.14.11", True), ("2.15.4", True), ("2.10.29", False)])
def test_a_watcher_on_a_dead_server_is_no_loss(
    make_cluster: Any, apps: list[kit.App], tmp_path: Path, version: str, killed: bool
) -> None:
    cluster = make_cluster(size=4, version=version)
    app, runbooks = kit.client(apps, cluster), Runbooks(cluster, tmp_path)
    app.stream("A", 3)
    app.fill("A", 3)
    assert runbooks.run("backup").code == 0
    # After a kill, only the name shows what it is.
    name = "q7ZkP2xW" if killed else "watcher"
    config = {"name": name, "ack_policy": "none", "mem_storage": True, "inactive_threshold": 600 * 10**9}
    home = app.api(f"CONSUMER.CREATE.A.{name}", {"stream_name": "A", "config": config})["cluster"]["leader"]
    kit.not_leader(cluster, home)
    (cluster.node(home).kill if killed else cluster.node(home).stop)()
    assessed = runbooks.run("assess")
    assert name not in json.dumps(assessed.report["details"]["findings"]), assessed.output
    assert name not in json.dumps(kit.run("cluster_info", cluster, "app")["findings"])
    assert kit.run("peer_remove", cluster, check=True, peer=home, accounts=kit.accounts(cluster))["refusals"] == []
    done = runbooks.run("node_loss", node_loss_server=home, node_loss_confirm_dead=home)
    assert (done.code, done.report["outcome"], done.report["lost"]) == (0, "done", []), done.output
    kit.until_placed(cluster, "A", 3)
    assert app.lost("A") == []


def test_usage_that_is_counted_twice_is_named_with_its_remedy(
    make_cluster: Any, apps: list[kit.App], tmp_path: Path
) -> None:
    quota = {"APP": {"jetstream": {"max_file": 10_000_000}}}
    cluster = make_cluster(size=4, version="2.12.15", tags=kit.tags(4), accounts=quota)
    app, runbooks = kit.client(apps, cluster), Runbooks(cluster, tmp_path)
    only_on_n3(app)
    app.fill("ONE", 62, 100_000)
    assert runbooks.run("backup").code == 0
    kit.not_leader(cluster, "n3")
    cluster.node("n3").kill()
    done = runbooks.run("node_loss", **lost_disk("n3"))
    assert app.lost("ONE") == []
    with pytest.raises(APIError, match="10002"):
        app.call(app.js.publish("ONE.x", b"0"))
    assert done.names("10002", "Restart n1, n2, n4"), done.output
    assert done.code != 0

    def severities() -> list[str]:
        findings = runbooks.run("assess").report["details"]["findings"]
        return [one["severity"] for one in findings if one["id"] == "account_usage_stale"]

    assert severities() == ["critical"]
    for node in cluster.running:
        node.stop()
        node.start(wait=False)
        cluster.wait_ready()
    app.fill("ONE", 5, 100_000)
    assert (severities(), app.lost("ONE")) == ([], [])
