# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The meta leader dies just before the task that a runbook is for: no wrong success, and a second run completes it."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any

import pytest

from integration import rounds
from integration.cluster import kit
from integration.runbook import Ran, Runbooks
from integration.runbooks.test_losses import lost
from integration.topologies import hook
from servers import Cluster, oracle

pytestmark = [pytest.mark.slow, pytest.mark.timeout(1200)]
STREAMS = ("A", "B")


class Scene:
    """Servers with replicated streams and a backup; the one that leads is killed before a task."""

    def __init__(self, make_cluster: Any, apps: list[kit.App], home: Path, size: int = 5) -> None:
        self.cluster: Cluster = make_cluster(size=size, version="2.15.4", tags=kit.tags(size))
        self.app = kit.client(apps, self.cluster)
        for name in STREAMS:
            self.app.stream(name, 3)
            kit.until_placed(self.cluster, name, 3)
            self.app.fill(name, 20)
        self.runbooks = Runbooks(self.cluster, home, assess_sample_interval=1.0)
        self.killed = ""

    def back_up(self) -> None:
        """As the role backup does it."""
        assert self.runbooks.run("backup").code == 0

    def _kill(self) -> None:
        leader = self.cluster.wait_meta_leader()
        self.killed = leader.name
        leader.kill()

    def run(self, verb: str, task: str, **own: Any) -> Ran:
        """Run a playbook whose meta leader dies before that task; it ends with a report, whatever the outcome."""
        with hook.before(self.runbooks, task, self._kill):
            ran = self.runbooks.run(verb, **own)
        assert ran.report["verb"] == verb, ran.output
        assert ran.report["sentence"], ran.output
        assert (ran.code == 0) == (ran.report["outcome"] not in ("failed", "refused")), ran.output
        return ran

    def again(self, verb: str, **own: Any) -> Ran:
        """The server is back, and the same run completes what was left."""
        self.cluster.node(self.killed).start(wait=False)
        self.cluster.wait_ready(60)
        ran = self.runbooks.run(verb, **own)
        assert ran.code == 0, ran.output
        return ran

    def whole(self) -> None:
        """Every acknowledged message is there, by a plain consumer."""
        assert [self.app.lost(name) for name in STREAMS] == [[], []]


@pytest.fixture
def scene(make_cluster: Any, apps: list[kit.App], tmp_path: Path) -> Scene:
    """The scene of each test."""
    return Scene(make_cluster, apps, tmp_path)


def test_assess(scene: Scene) -> None:
    scene.back_up()
    ran = scene.run("assess", "Build the plan")
    found = {one["id"] for one in ran.report["details"]["findings"] if scene.killed in one["objects"]}
    assert "member_dead" in found, ran.output
    assert lost(ran) == {}, "a stream that is electing a leader is not lost"
    assert lost(scene.again("assess")) == {}
    scene.whole()


def test_backup(scene: Scene) -> None:
    ran = scene.run("backup", "Back up changed streams")
    if ran.code:
        ran = scene.again("backup")
    taken = rounds.info(scene.runbooks.repository / "APP" / "latest")["backups"]
    assert {one["stream"]: one["messages"] for one in taken} == dict.fromkeys(STREAMS, 20), ran.output


def test_node_loss(scene: Scene) -> None:
    scene.app.stream("ONE", 1, on="n2")
    scene.app.fill("ONE", 20)
    config = oracle.stream_info(scene.cluster, "ONE")["config"]
    config.pop("placement")
    assert "error" not in scene.app.api("STREAM.UPDATE.ONE", config)
    scene.back_up()
    kit.not_leader(scene.cluster, "n2")
    scene.cluster.node("n2").kill()
    own = {"node_loss_server": "n2", "node_loss_disk": "lost", "node_loss_confirm_dead": "n2"}
    ran = scene.run("node_loss", "Remove the server", **own)
    if ran.code:
        ran = scene.again("node_loss", **own)
    assert "n2" not in kit.members(scene.cluster), ran.output
    assert scene.app.lost("ONE") == []
    scene.whole()


def test_node_loss_is_red_if_a_second_death_stops_a_stream(scene: Scene) -> None:
    first, second, _third = kit.server_of(scene.cluster, "A")
    kit.not_leader(scene.cluster, first, second)
    scene.cluster.node(first).kill()
    own = {"node_loss_server": first, "node_loss_disk": "lost", "node_loss_confirm_dead": first}
    with hook.before(scene.runbooks, "Remove the server", scene.cluster.node(second).kill):
        ran = scene.runbooks.run("node_loss", **own)
    assert first not in kit.members(scene.cluster), ran.output
    assert (ran.code, "APP > A is unavailable" in ran.report["sentence"]) == (2, True), ran.output
    scene.cluster.node(second).start(wait=False)
    scene.whole()


@pytest.mark.parametrize("verb", ["restore", "cluster_loss"])
def test_restoring(scene: Scene, verb: str) -> None:
    own = {"cluster_loss_confirm": "C1"}
    scene.back_up()
    rounds.delete_all(scene.cluster)
    ran = scene.run(verb, "Restore", **own)
    if ran.code:
        scene.again(verb, **own)
    assert all(len(kit.server_of(scene.cluster, name)) >= 2 for name in STREAMS), ran.output
    scene.whole()


def test_evacuate(scene: Scene) -> None:
    target = kit.server_of(scene.cluster, "A")[0]
    kit.not_leader(scene.cluster, target)
    own = {"evacuate_server": target, "evacuate_confirm": target, "evacuate_wait_timeout": 60}
    ran = scene.run("evacuate", "Move the streams to other servers", **own)
    if ran.code:
        assert not re.search(rf"{target} is empty|Evacuated {target}", ran.report["sentence"])
        scene.again("evacuate", **own)
    assert scene.cluster.node(target).monitor("/jsz")["streams"] == 0, ran.output
    scene.cluster.node(target).kill()
    scene.whole()


def test_quorum_loss(make_cluster: Any, apps: list[kit.App], tmp_path: Path) -> None:
    """The leader that the rescue brought dies before the removals: the quorum is lost a second time."""
    scene = Scene(make_cluster, apps, tmp_path, size=4)
    scene.back_up()
    dead = ["n3", "n4"]
    for name in dead:
        scene.cluster.node(name).kill()
    own = {"quorum_loss_dead": dead, "quorum_loss_confirm_dead": dead, "jetstream_save_path": str(tmp_path / "saved")}
    ran = scene.run("quorum_loss", "Remove the dead", **own)
    assert ran.code == 2, ran.output
    # Two of four members are no quorum yet, so this does not wait for one.
    survivor = scene.cluster.node(scene.killed)
    survivor.start(wait=False)
    survivor.wait_listening()
    again = scene.runbooks.run("quorum_loss", **own)
    assert again.code == 0, again.output
    assert kit.members(scene.cluster) == ["n1", "n2"]
    scene.whole()


def test_an_earlier_rescue_ends_before_the_removals(make_cluster: Any, apps: list[kit.App], tmp_path: Path) -> None:
    """Servers end a rescue after 5 minutes. A restart of the survivors ends it sooner."""
    scene = Scene(make_cluster, apps, tmp_path, size=4)
    scene.back_up()
    dead = ["n3", "n4"]
    for name in dead:
        scene.cluster.node(name).kill()
    assert kit.run("meta_rescue", scene.cluster, confirmed_dead=dead, accept_stale=True)["leader"]

    def end_the_rescue() -> None:
        for node in scene.cluster.running:
            node.stop()
        for name in ("n1", "n2"):
            scene.cluster.node(name).start(wait=False)
            scene.cluster.node(name).wait_listening()
        assert not kit.run("cluster_info", scene.cluster, sample_interval=0)["meta"]["has_quorum"]

    own = {"quorum_loss_dead": dead, "quorum_loss_confirm_dead": dead, "jetstream_save_path": str(tmp_path / "saved")}
    with hook.before(scene.runbooks, "Lower the quorum", end_the_rescue):
        ran = scene.runbooks.run("quorum_loss", **own)
    assert ran.code == 0, ran.output
    assert kit.members(scene.cluster) == ["n1", "n2"]
    scene.whole()
