# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""After a restore, an application can declare its sourcing streams, and they hold each message once."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from chaos.driver import kill_at
from integration import rounds
from servers import Cluster, Server, oracle, wait_for
from servers.ansible import run_module
from servers.fixtures import MakeCluster, MakeServer
from servers.sites import Sites

pytestmark = pytest.mark.min_server("2.15")


class Scene:
    """ORIGIN with ten messages, and COPY, which sources it. `hub`: where COPY is, if that is another domain."""

    def __init__(self, home: Server | Cluster, hub: Any = None, origin: Any = None, **config: Any) -> None:
        self.home, self.hub, self.sent = home, hub or home, 0
        self.replicas = {"num_replicas": 3 if isinstance(home, Cluster) else 1}
        source = {"name": "ORIGIN", **({"external": {"api": "$JS.A.API"}} if hub else {})}
        self.config = {"name": "COPY", "sources": [source], **self.replicas, **config}
        rounds.create_stream(home, "ORIGIN", **self.replicas, **(origin or {}))
        if origin:
            rounds.create_consumers(home, "ORIGIN", ["idle"])
        self.declare()
        self.publish(10)

    def declare(self) -> None:
        for verb in ("CREATE", "UPDATE"):
            rounds.ask(self.hub, f"STREAM.{verb}.COPY", self.config)

    def publish(self, count: int) -> None:
        """Publish, and check that COPY has stored each message so far exactly once."""
        rounds.publish(self.home, "ORIGIN.x", *(b"x" * (self.sent + number + 1) for number in range(count)))
        self.sent += count
        last = wait_for(
            lambda: [one for one in oracle.dump(self.hub, "COPY") if one.size == self.sent], 90, "the last copy"
        )
        assert [one.seq for one in last] == [self.sent]

    def restart(self) -> None:
        if isinstance(self.hub, Server):
            self.hub.restart()
            return
        leader = self.hub.stream_leader("COPY")
        rounds.ask(self.hub, "STREAM.LEADER.STEPDOWN.COPY")
        wait_for(lambda: self.hub.stream_leader("COPY") is not leader, 30, "another leader")

    def goes_on(self) -> None:
        self.declare()
        self.restart()
        self.publish(1)


def causes(result: rounds.Result) -> list[tuple[str, str]]:
    return [(one["stream"], one["cause"]) for one in result.get("warning_details") or () if one["origin"]]


@pytest.fixture(params=["single", "cluster"])
def home(request: pytest.FixtureRequest, make_server: MakeServer, make_cluster: MakeCluster) -> Server | Cluster:
    return make_server() if request.param == "single" else make_cluster()


@pytest.mark.min_server("2.15.4")
@pytest.mark.parametrize("kind", ["limits", "drained", "purged"])
def test_a_lost_account_twice(home: Server | Cluster, tmp_path: Path, kind: str) -> None:
    scene = Scene(home, retention="workqueue" if kind == "drained" else "limits")
    rounds.create_consumers(home, "COPY", ["worker"])
    assert len(rounds.take(home, "COPY", "worker", 10)) == 10
    if kind == "purged":
        rounds.create_stream(home, "TOP", sources=[{"name": "COPY"}])
        rounds.wait_messages(home, "TOP", 10)
        rounds.ask(home, "STREAM.PURGE.COPY")
    for name in ("first", "second"):
        rounds.backup_account(home, tmp_path / name)
        rounds.delete_all(home)
        assert rounds.warnings(rounds.restore_account(home, tmp_path / name)) == []
        assert not rounds.restore_account(home, tmp_path / name)["changed"]
        scene.declare()
    scene.goes_on()
    assert rounds.take(home, "COPY", "worker", 10) == [(11, 1)]


def test_the_sourcing_stream_returns_before_its_origin(home: Server | Cluster, tmp_path: Path) -> None:
    scene = Scene(home)
    rounds.backup_account(home, tmp_path / "APP")
    rounds.delete_all(home)
    rounds.restore_stream(home, tmp_path / "APP/COPY")
    assert not causes(rounds.restore_stream(home, tmp_path / "APP/ORIGIN"))
    scene.goes_on()


def test_the_backup_of_the_origin_is_older(make_server: MakeServer, tmp_path: Path) -> None:
    scene = Scene(server := make_server())
    rounds.backup_stream(server, tmp_path / "ORIGIN", "ORIGIN")
    scene.publish(95)
    rounds.backup_stream(server, tmp_path / "COPY", "COPY")
    rounds.delete_all(server)
    for name in ("ORIGIN", "COPY"):
        rounds.restore_stream(server, tmp_path / name)
    scene.goes_on()


def lose_origin(scene: Scene, path: Path, how: str) -> dict[str, str]:
    """Back up the account, and damage ORIGIN. Returns the options of the restore."""
    rounds.backup_account(scene.home, path)
    rounds.ask(scene.home, f"STREAM.{'DELETE' if how in ('fail', 'recreated') else 'PURGE'}.ORIGIN")
    if how == "recreated":
        rounds.create_stream(scene.home, "ORIGIN", **scene.replicas)
        scene.restart()
    if how in ("merge", "recreated"):
        scene.publish(3)
    return {"on_conflict": "merge" if how == "recreated" else how}


@pytest.mark.parametrize("how", ["fail", "replace", "merge"])
def test_only_the_origin_of_a_single_server(make_server: MakeServer, tmp_path: Path, how: str) -> None:
    scene = Scene(server := make_server())
    options = lose_origin(scene, tmp_path / "APP", how)
    for check in (True, False):
        result = rounds.restore_stream(server, tmp_path / "APP/ORIGIN", check=check, **options)
        assert (result["changed"], causes(result)) == (True, [])
    assert not rounds.restore_stream(server, tmp_path / "APP/ORIGIN", **options)["changed"]
    scene.goes_on()
    assert rounds.restore_stream(server, tmp_path / "APP/ORIGIN")["warning_kinds"] == ["new_messages"]


def test_only_a_work_queue(home: Server | Cluster, tmp_path: Path) -> None:
    scene = Scene(home, origin={"retention": "workqueue"})
    lose_origin(scene, tmp_path / "APP", "fail")
    assert not causes(rounds.restore_stream(home, tmp_path / "APP/ORIGIN"))
    scene.goes_on()


def test_only_the_origin_of_a_cluster_warns(make_cluster: MakeCluster, tmp_path: Path) -> None:
    scene = Scene(cluster := make_cluster())
    options = lose_origin(scene, tmp_path / "APP", "merge")
    for check in (True, False):
        result = rounds.restore_stream(cluster, tmp_path / "APP/ORIGIN", check=check, **options)
        assert causes(result) == [("COPY", "declaration_fails")]
    assert "natsops" not in str(oracle.stream_info(cluster, "COPY")["config"])
    scene.restart()
    scene.publish(1)
    rounds.ask(cluster, "STREAM.UPDATE.COPY", scene.config)
    scene.goes_on()


@pytest.mark.parametrize("how", ["replace", "merge", "recreated"])
def test_an_account_whose_origin_is_damaged(home: Server | Cluster, tmp_path: Path, how: str) -> None:
    scene = Scene(home)
    options = lose_origin(scene, tmp_path / "APP", how)
    for check in (True, False):
        assert not causes(rounds.restore_account(home, tmp_path / "APP", check=check, **options))
    assert not rounds.restore_account(home, tmp_path / "APP", **options)["changed"]
    scene.goes_on()


@pytest.mark.parametrize("lost", [["COPY", "ORIGIN"], ["ORIGIN"]], ids=["both", "origin"])
def test_increments_and_drills_go_on(make_server: MakeServer, tmp_path: Path, lost: list[str]) -> None:
    scene = Scene(server := make_server())
    for names in (lost, ["COPY", "ORIGIN"]):
        for _backup in range(2):
            scene.publish(2)
            rounds.backup_account(server, tmp_path / "APP", mode="incremental")
        options = {"path": str(tmp_path / "APP"), "server_binary": str(server.program)}
        assert set(rounds.statuses(run_module("jetstream_backup_drill", options)).values()) == {"identical"}
        rounds.delete(server, names)
        assert not causes(rounds.restore_account(server, tmp_path / "APP"))
        server.kill()
        server.start()
        scene.declare()
    scene.publish(1)


def test_the_next_run_removes_the_start_of_a_killed_one(make_cluster: MakeCluster, tmp_path: Path) -> None:
    scene = Scene(cluster := make_cluster())
    lose_origin(scene, tmp_path / "APP", "fail")
    options = {**cluster.connection(), "path": str(tmp_path / "APP/ORIGIN")}
    kill_at("stream_restore", options, "release_starts:STREAM.INFO.answer#1")
    scene.publish(1)
    for changed in (True, False):
        result = rounds.restore_stream(cluster, tmp_path / "APP/ORIGIN")
        assert (result["changed"], causes(result)) == (changed, [])
    scene.goes_on()


def test_a_start_of_an_earlier_release_stays_valid(make_server: MakeServer, tmp_path: Path) -> None:
    scene = Scene(server := make_server())
    rounds.backup_account(server, tmp_path / "before")
    scene.config["sources"][0]["opt_start_seq"] = 11
    rounds.ask(server, "STREAM.UPDATE.COPY", scene.config)
    assert not rounds.restore_account(server, tmp_path / "before")["changed"]
    rounds.backup_account(server, tmp_path / "after")
    rounds.delete_all(server)
    assert not causes(rounds.restore_account(server, tmp_path / "after"))
    scene.goes_on()


@pytest.mark.parametrize("size", [1, 3])
def test_a_hub_in_another_domain(server_version: str, tmp_path: Path, size: int) -> None:
    with Sites(server_version, size=size) as sites:
        scene = Scene(sites.origin, sites.standby)
        options = lose_origin(scene, tmp_path / "APP", "merge")
        for check in (True, False):
            result = rounds.restore_account(sites.origin, tmp_path / "APP", check=check, **options)
            assert causes(result) == ([] if size == 1 else [("COPY", "declaration_fails")])
        scene.publish(1)


def test_a_cluster_warns_of_a_domain_that_cannot_be_listed(server_version: str, tmp_path: Path) -> None:
    with Sites(server_version, size=3, remote={"deny_imports": ["$JS.B.API.>"]}) as sites:
        options = lose_origin(Scene(sites.origin, sites.standby), tmp_path / "APP", "merge")
        plan = rounds.restore_account(sites.origin, tmp_path / "APP", check=True, **options)
        assert causes(plan) == [("ORIGIN", "unseen_follower")]


def test_a_hub_that_cannot_be_listed(server_version: str, tmp_path: Path) -> None:
    with Sites(server_version, remote={"deny_imports": ["$JS.B.API.>"]}) as sites:
        scene = Scene(sites.origin, sites.standby)
        options = lose_origin(scene, tmp_path / "APP", "merge")
        plan = rounds.restore_account(sites.origin, tmp_path / "APP", check=True, on_conflict="replace")
        assert causes(plan) == [("ORIGIN", "unseen_follower")]
        assert not causes(rounds.restore_account(sites.origin, tmp_path / "APP", **options))
        scene.publish(1)


@pytest.mark.min_server("2.15.4")
def test_an_ordinary_restore_has_no_warning(home: Server | Cluster, tmp_path: Path) -> None:
    scene = Scene(home)
    replicas = scene.replicas
    rounds.create_stream(home, "MIRROR", mirror={"name": "ORIGIN"}, **replicas)
    rounds.create_stream(home, "KV_cfg", subjects=["$KV.cfg.>"], max_msgs_per_subject=1, **replicas)
    rounds.publish(home, "$KV.cfg.key", b"1", b"2")
    for name, retention in (("JOBS", "workqueue"), ("NEWS", "interest"), ("LOG", "limits")):
        rounds.create_stream(home, name, retention=retention, **replicas)
        rounds.create_consumers(home, name, ["worker"])
        rounds.publish(home, f"{name}.x", b"1", b"2", b"3")
        rounds.take(home, name, "worker", 2)
    rounds.publish(home, "LOG.x", b"4", headers={"Nats-Msg-Id": "four"})
    rounds.wait_messages(home, "MIRROR", 10)
    rounds.backup_account(home, tmp_path / "APP")
    rounds.delete_all(home)
    assert rounds.warnings(rounds.restore_account(home, tmp_path / "APP")) == []
    rounds.publish(home, "LOG.x", b"4", headers={"Nats-Msg-Id": "four"})
    assert rounds.messages(home, "LOG") == 4
    scene.publish(1)
    rounds.wait_messages(home, "MIRROR", 11)
    assert not causes(rounds.restore_account(home, tmp_path / "APP", on_conflict="replace"))


@pytest.mark.parametrize("version", ["2.14.11", "2.15.4"])
def test_a_merge_does_not_copy_an_overwritten_value_again(
    make_server: MakeServer, tmp_path: Path, version: str
) -> None:
    server = make_server(version=version)
    rounds.create_stream(server, "ORIGIN")
    source = {"name": "ORIGIN", "subject_transforms": [{"src": "ORIGIN.>", "dest": "COPY.>"}]}
    rounds.create_stream(server, "COPY", sources=[source], subjects=["COPY.>"], max_msgs_per_subject=1)
    for key in "ab":
        rounds.publish(server, f"ORIGIN.{key}", b"1")
    rounds.wait_messages(server, "COPY", 2)
    rounds.publish(server, "COPY.b", b"own")
    rounds.backup_stream(server, tmp_path / "COPY", "COPY")
    rounds.ask(server, "STREAM.PURGE.COPY")
    rounds.restore_stream(server, tmp_path / "COPY", on_conflict="merge")
    rounds.publish(server, "ORIGIN.c", b"1")
    rounds.wait_messages(server, "COPY", 3)
    assert [one.seq for one in oracle.dump(server, "COPY")] == [1, 3, 4]


@pytest.mark.min_server("2.15.4")
@pytest.mark.parametrize("how", ["fail", "replace"])
def test_a_hub_that_is_disconnected(server_version: str, tmp_path: Path, how: str) -> None:
    """A live origin can keep its identity. That of a lost one would make a hub which is ahead skip new messages."""
    with Sites(server_version) as sites:
        scene = Scene(sites.origin, sites.standby)
        sites.standby.stop()
        options = lose_origin(scene, tmp_path / "APP", how)
        result = rounds.restore_account(sites.origin, tmp_path / "APP", **options)
        assert causes(result) == [("ORIGIN", "unseen_follower")] * (how == "fail")
        sites.standby.start()
        sites.wait_joined()
        if how == "fail":
            rounds.wait_messages(sites.standby, "COPY", 20)
        else:
            scene.publish(1)


@pytest.mark.min_server("2.15.4")
def test_a_rollback_of_both_streams_is_undone_without_duplicates(make_server: MakeServer, tmp_path: Path) -> None:
    """The safety backup of COPY is taken when its source has started again at the end of the restored origin."""
    scene = Scene(server := make_server())
    rounds.backup_account(server, tmp_path / "APP")
    scene.publish(3)
    saved = []
    for name in ("ORIGIN", "COPY"):
        saved.append(rounds.restore_stream(server, tmp_path / "APP" / name, on_conflict="replace")["safety_backup"])
        wait_for(lambda: oracle.stream_info(server, "COPY")["sources"][0].get("seq") != 13, 60, "the new start")
    rounds.delete_all(server)
    for one in saved:
        rounds.restore_stream(server, Path(one["path"]))
    scene.restart()
    scene.publish(1)
