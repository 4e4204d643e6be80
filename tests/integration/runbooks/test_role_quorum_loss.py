# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The runbook quorum_loss: two of three servers are gone; judged by the servers' monitoring and a plain consumer."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest

from integration.cluster import kit
from integration.runbook import Runbooks
from servers import oracle


def stocked(cluster: Any, apps: list[kit.App], alone: str) -> kit.App:
    """A replicated stream, and one with its only copy on a server that will die, and one on the survivor."""
    app = kit.client(apps, cluster)
    app.stream("A", 3)
    app.stream("ONE", 1, on=alone)
    app.stream("MINE", 1, on="n1")
    kit.until_placed(cluster, "A", 3)
    for name in ("A", "ONE", "MINE"):
        app.fill(name, 30)
    config = app.api("STREAM.INFO.ONE")["config"]
    config.pop("placement")
    assert "error" not in app.api("STREAM.UPDATE.ONE", config)
    kit.until_placed(cluster, "ONE", 1)
    assert kit.server_of(cluster, "ONE") == [alone]
    return app


def back_up(cluster: Any, runbooks: Runbooks) -> None:
    """Back up the account APP as the role backup lays it out."""
    runbooks.repository.mkdir()
    result = kit.run("account_backup", cluster, "app", path=str(runbooks.repository / "APP"))
    assert result["changed"] is True, result


@pytest.mark.slow
@pytest.mark.timeout(1200)
def test_two_of_three_are_gone(make_cluster: Any, apps: list[kit.App], tmp_path: Path) -> None:
    cluster = make_cluster(size=3, version="2.15.4", tags=kit.tags(3))
    app = stocked(cluster, apps, "n2")
    runbooks = Runbooks(cluster, tmp_path, jetstream_save_path=str(tmp_path / "saved"))
    back_up(cluster, runbooks)
    for name in ("n2", "n3"):
        cluster.node(name).kill()
    # What every runbook says to do runs as it is printed.
    refused = runbooks.run("evacuate", evacuate_server="n1")
    planned = runbooks.paste(refused.report["next"][0])
    assert (planned.code, planned.report["outcome"], planned.recap["changed"]) == (0, "planned", 0), planned.output
    assert [one["step"] for one in planned.report["plan"]] == ["save", "rescue", "remove", "remove", "restore"]
    assert cluster.meta_leader() is None
    dead = ["n3", "n2"]
    done = runbooks.run("quorum_loss", quorum_loss_dead=dead, quorum_loss_confirm_dead=dead)
    assert (done.code, done.report["outcome"]) == (0, "done"), done.output
    for name in ("A", "ONE"):
        app.fill(name, 5)
    assert kit.members(cluster) == ["n1"]
    assert app.lost("A") == app.lost("MINE") == app.lost("ONE") == []
    assert (tmp_path / "saved" / "APP" / "MINE" / "backup.json").exists()
    assert {one["stream"] for one in done.report["lost"]} == {"ONE"}
    again = runbooks.run("quorum_loss", quorum_loss_dead=dead, quorum_loss_confirm_dead=dead)
    assert (again.report["outcome"], again.recap["changed"]) == ("nothing_to_do", 0), again.output


@pytest.mark.slow
@pytest.mark.timeout(1200)
def test_without_backups_a_stream_may_wait_for_a_server(make_cluster: Any, apps: list[kit.App], tmp_path: Path) -> None:
    cluster = make_cluster(size=3, version="2.15.4", tags=kit.tags(3))
    app = stocked(cluster, apps, "n2")
    runbooks = Runbooks(cluster, tmp_path, jetstream_save_path=str(tmp_path / "saved"))
    dead = ["n2", "n3"]
    for name in dead:
        cluster.node(name).kill()
    own = {"quorum_loss_dead": dead, "quorum_loss_confirm_dead": dead}
    done = runbooks.run("quorum_loss", **own)
    sentence = done.report["sentence"]
    app.fill("A", 5)
    leader = app.api("STREAM.INFO.ONE")["cluster"].get("leader")
    # What is called writable has a leader; what has none is told, with what helps.
    assert ("APP > ONE has no leader" in sentence) == (leader is None), sentence
    assert "APP > A (1 of 3 replicas)" in sentence
    assert done.report["outcome"] == ("done" if leader else "failed"), done.output
    assert "without a backup: APP > ONE." in sentence
    cluster.add_node(wait=False)
    app.acknowledged["ONE"] = []
    app.fill("ONE", 5)
    assert app.lost("ONE") == []
    again = runbooks.run("quorum_loss", **own)
    assert (again.code, again.report["outcome"]) == (0, "nothing_to_do"), again.output


@pytest.mark.slow
@pytest.mark.timeout(1200)
def test_a_lone_survivor_must_not_restart(make_cluster: Any, apps: list[kit.App], tmp_path: Path) -> None:
    cluster = make_cluster(size=3, version="2.15.4")
    app, runbooks, survivor = kit.client(apps, cluster), Runbooks(cluster, tmp_path), cluster.node("n1")
    app.stream("A", 3)
    app.consumer("A", "worker")
    app.fill("A", 5)
    cluster.settle("A")
    back_up(cluster, runbooks)
    dead = ["n2", "n3"]
    for name in dead:
        cluster.node(name).kill()

    def remedies() -> dict[str, str]:
        findings = runbooks.run("assess").report["details"]["findings"]
        return {one["id"]: f"{one['detail']} {one['remedy']}" for one in findings}

    done = runbooks.run("quorum_loss", quorum_loss_dead=dead, quorum_loss_confirm_dead=dead)
    probe = "/healthz?js-server-only=true"
    assert (survivor.monitor("/healthz")["status"], survivor.monitor(probe)["status"]) == ("unavailable", "ok")
    words = ("503", "do not restart n1", "Kubernetes", probe, "new name")
    assert (done.code, done.names(*words), done.names("Still broken")) == (0, True, False), done.output
    assert any("liveness probe" in one for one in done.report["warnings"]), "the plan warns before the rescue"
    found = remedies()
    assert all(word in found["meta_single_member"] for word in words), found
    assert "server_unhealthy" not in found

    survivor.stop()
    survivor.start(wait=False)
    survivor.wait_listening()
    assert "new name and a route to n1" in remedies()["meta_no_leader"]
    refused = runbooks.run("quorum_loss", quorum_loss_dead=dead)
    assert (refused.report["outcome"], refused.names("new name")) == ("refused", True), refused.output
    assert oracle.request(cluster, "INFO")["error"]["err_code"] == 10008
    cluster.add_node()
    app.fill("A", 5)
    assert (app.lost("A"), survivor.monitor("/healthz")["status"]) == ([], "ok")
    assert "meta_single_member" not in remedies()


@pytest.mark.slow
@pytest.mark.timeout(1200)
def test_a_stale_survivor_is_refused(make_cluster: Any, apps: list[kit.App], tmp_path: Path) -> None:
    cluster = make_cluster(size=3, version="2.15.4")
    app = kit.client(apps, cluster)
    app.stream("A", 3)
    app.fill("A", 10)
    kit.not_leader(cluster, "n1")
    cluster.node("n1").kill()
    app.fill("A", 10)
    picture = tmp_path / "picture.json"
    picture.write_text(json.dumps(kit.run("cluster_info", cluster, sample_interval=0)))
    for name in ("n2", "n3"):
        cluster.node(name).kill()
    cluster.node("n1").start(wait=False)
    cluster.node("n1").wait_listening()
    runbooks = Runbooks(cluster, tmp_path)
    dead = ["n2", "n3"]
    refused = runbooks.run(
        "quorum_loss",
        quorum_loss_dead=dead,
        quorum_loss_confirm_dead=dead,
        quorum_loss_last_picture=str(picture),
    )
    assert (refused.code, refused.report["outcome"]) == (2, "refused"), refused.output
    assert refused.report["sentence"].startswith("STALE SURVIVOR"), refused.report["sentence"]
    assert cluster.meta_leader() is None


@pytest.mark.slow
@pytest.mark.timeout(1200)
@pytest.mark.parametrize("version", ["2.10.29", "2.11.17", "2.12.15", "2.14.11"])
def test_an_older_line_starts_the_old_names(
    version: str, make_supervised: Any, apps: list[kit.App], tmp_path: Path
) -> None:
    cluster = make_supervised(version=version, tags=kit.tags(3))
    kit.not_leader(cluster, "n2", "n3")
    app = stocked(cluster, apps, "n2")
    dead = ["n2", "n3"]
    runbooks = Runbooks(cluster, tmp_path, jetstream_save_path=str(tmp_path / "saved"))
    back_up(cluster, runbooks)
    # Made just before the loss: nobody has them in a snapshot of the meta group yet.
    young = [f"YOUNG{number}" for number in range(6)]
    for name in young:
        app.stream(name, 3)
        kit.until_placed(cluster, name, 3)
        app.fill(name, 10)
    cluster.hold(*dead)
    for name in dead:
        cluster.node(name).wipe()
    own = {"quorum_loss_dead": dead, "quorum_loss_confirm_dead": dead}
    by_hand = runbooks.run("quorum_loss", **own)
    assert (by_hand.code, by_hand.report["outcome"]) == (2, "refused")
    assert by_hand.names("Start n2", "ORIGINAL name"), by_hand.output
    done = runbooks.run("quorum_loss", **own, quorum_loss_commands=cluster.commands())
    assert (done.code, done.report["outcome"]) == (0, "done"), done.output
    cluster.wait_ready(60)
    for name in ("A", "ONE", *young):
        app.fill(name, 5)
    assert [name for name in ("A", "MINE", "ONE", *young) if app.lost(name)] == []
    assert {one["stream"] for one in done.report["lost"]} == {"ONE"}


@pytest.mark.slow
@pytest.mark.timeout(1200)
def test_a_stream_that_only_the_dead_fit(make_cluster: Any, apps: list[kit.App], tmp_path: Path) -> None:
    cluster = make_cluster(size=3, version="2.15.4", tags=kit.tags(3))
    app = stocked(cluster, apps, "n2")
    app.stream("ZONE", 1, on="n3")
    app.consumer("ZONE", "reader")
    app.fill("ZONE", 50)
    runbooks = Runbooks(cluster, tmp_path, jetstream_save_path=str(tmp_path / "saved"))
    back_up(cluster, runbooks)
    dead = ["n2", "n3"]
    for name in dead:
        cluster.node(name).kill()
    own: dict[str, Any] = {"quorum_loss_dead": dead, "quorum_loss_confirm_dead": dead}
    failed = runbooks.run("quorum_loss", **own)
    assert failed.report["outcome"] == "failed", failed.output
    assert "ZONE" in failed.report["sentence"]
    assert "tag only:n3" in failed.report["sentence"]
    (entry,) = [one for one in failed.report["lost"] if one["stream"] == "ZONE" and not one["consumer"]]
    assert entry["messages"] == 50, failed.report["lost"]
    assert app.lost("ONE") == []
    # It stays failed until it is healed.
    again = runbooks.run("quorum_loss", **own)
    assert again.report["outcome"] in ("refused", "failed"), again.output
    done = runbooks.run("quorum_loss", **own, quorum_loss_placement={"tags": ["only:n1"]})
    assert (done.code, done.report["outcome"]) == (0, "done"), done.output
    assert app.lost("ZONE") == []
    assert app.api("CONSUMER.INFO.ZONE.reader")["name"] == "reader"
    app.fill("ZONE", 1)
    last = runbooks.run("quorum_loss", **own)
    assert (last.report["outcome"], last.recap["changed"]) == ("nothing_to_do", 0), last.output
