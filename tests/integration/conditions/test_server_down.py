# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Restores into a cluster of three with one server down keep their three replicas."""

from __future__ import annotations

import json
import time

import pytest

from chaos.driver import drive
from integration import rounds
from integration.faults import fill, taker
from integration.runbook import Runbooks
from servers import oracle
from servers.ansible import run_module

pytestmark = pytest.mark.timeout(600)
JOBS = [str(number).encode() for number in range(20)]


def backed_up(cluster, path, names=("S",), *, sets=False, **config):
    for name in names:
        rounds.create_stream(cluster, name, num_replicas=3, **config)
        rounds.create_consumers(cluster, name, ["worker"])
        rounds.publish(cluster, f"{name}.a", *JOBS)
    cluster.settle()
    rounds.backup_account(cluster, path, sets=sets)
    return {name: oracle.fetch(cluster, name) for name in names}


def follower(cluster):
    return next(node for node in reversed(cluster.nodes) if node is not cluster.wait_meta_leader())


@pytest.mark.min_server("2.12")
@pytest.mark.parametrize(
    ("on_conflict", "retention"), [("fail", "interest"), ("replace", "workqueue"), ("merge", "limits")]
)
def test_the_offline_replica_catches_up(make_cluster, tmp_path, on_conflict, retention):
    cluster = make_cluster()
    saved = backed_up(cluster, tmp_path / "APP", retention=retention)["S"]
    if on_conflict == "fail":
        rounds.delete(cluster, ["S"])
    else:
        rounds.ask(cluster, "STREAM.PURGE.S", {"keep": 5})
    down = follower(cluster)
    down.stop()
    options = {"on_conflict": on_conflict, "safety_path": str(tmp_path / "safety"), "settle_timeout": 3600}
    assert rounds.restore_stream(cluster, tmp_path / "APP" / "S", check=True, **options)["changed"]
    result = rounds.restore_stream(cluster, tmp_path / "APP" / "S", **options)
    (warning,) = rounds.warned(result, "replicas_behind", cause="offline")
    assert down.name in warning
    assert ("available_at" in result, "replicated_at" in result) == (True, False)
    assert oracle.stream_info(cluster, "S")["config"]["num_replicas"] == 3
    assert oracle.fetch(cluster, "S") == saved
    down.start()
    cluster.settle("S")
    assert [node.streams()["S"]["state"]["messages"] for node in cluster.nodes] == [len(JOBS)] * 3
    # A merge leaves the worker behind the purge.
    jobs = 5 if on_conflict == "merge" else len(JOBS)
    assert len(rounds.take(cluster, "S", "worker", jobs)) == jobs


@pytest.mark.slow
@pytest.mark.parametrize("on_conflict", ["fail", "replace", "merge"])
def test_consumers_with_one_replica_avoid_a_crashed_server(make_cluster, tmp_path, on_conflict):
    """Before 2.14, the cluster assigns each to any server of the stream. None of ten goes there in 2 % of the runs."""
    cluster, names = make_cluster(version="2.12.15"), [f"reader{number}" for number in range(10)]
    rounds.create_stream(cluster, "S", num_replicas=3)
    rounds.publish(cluster, "S.a", *JOBS)
    for number, name in enumerate(names):
        # A replacement first tries one consumer of each kind.
        config = {"durable_name": name, "ack_policy": "explicit", "num_replicas": 1, "max_deliver": 10 + number}
        rounds.ask(cluster, f"CONSUMER.DURABLE.CREATE.S.{name}", {"stream_name": "S", "config": config})
        rounds.take(cluster, "S", name, number + 1)
    cluster.settle()
    rounds.backup_stream(cluster, tmp_path / "S", "S")
    if on_conflict == "fail":
        rounds.delete(cluster, ["S"])
    else:
        for name in names:
            rounds.ask(cluster, f"CONSUMER.DELETE.S.{name}")
    if on_conflict == "replace":
        rounds.ask(cluster, "STREAM.PURGE.S")
    follower(cluster).kill()
    options = {"on_conflict": on_conflict, "safety_path": str(tmp_path / "safety"), "request_timeout": 3}
    result = rounds.restore_stream(cluster, tmp_path / "S", **options)
    assert "consumer_missing" not in result["warning_kinds"], result["warnings"]
    pending = [rounds.ask(cluster, f"CONSUMER.INFO.S.{name}")["num_pending"] for name in names]
    assert pending == [len(JOBS) - number - 1 for number in range(len(names))]


@pytest.mark.lines
def test_a_crashed_server_that_the_cluster_still_chooses(make_cluster, tmp_path):
    """It is drawn for one restore in three, so for one of these in 96 % of the runs."""
    cluster, names = make_cluster(), [f"S{number}" for number in range(8)]
    saved = backed_up(cluster, tmp_path / "APP", names)
    rounds.delete_all(cluster)
    follower(cluster).kill()
    result = rounds.restore_account(cluster, tmp_path / "APP", process_timeout=500)
    assert len(rounds.warned(result, "replicas_behind", cause="offline")) == len(names)
    assert {name: oracle.fetch(cluster, name) for name in names} == saved
    assert {oracle.stream_info(cluster, name)["config"]["num_replicas"] for name in names} == {3}


class Crashed:
    """A 2.12 cluster, which prefers the server with the most free space. S has one replica and an older backup."""

    def __init__(self, make_cluster, folder):
        self.cluster = cluster = make_cluster(version="2.12.15", tags={name: [name] for name in ("n1", "n2", "n3")})
        self.down = follower(cluster)
        self.live = [node for node in cluster.nodes if node is not self.down]
        self.reserve([self.down], 1 << 20)
        rounds.create_stream(cluster, "S")
        rounds.publish(cluster, "S.a", *JOBS)
        rounds.backup_stream(cluster, folder / "S", "S")
        self.saved = oracle.fetch(cluster, "S")
        rounds.publish(cluster, "S.a", b"later")
        self.id = self.down.monitor("/varz")["server_id"]
        self.down.kill()
        self.options = {**cluster.connection(), "servers": [node.url for node in self.live], "on_conflict": "replace"}
        self.options.update(path=str(folder / "S"), safety_path=str(folder / "safety"))

    def reserve(self, nodes, size):
        rounds.delete(self.cluster, {node.name for node in nodes} & set(oracle.stream_names(self.cluster)))
        for node in nodes:
            rounds.create_stream(self.cluster, node.name, max_bytes=size, placement={"tags": [node.name]})
        time.sleep(2)  # a server reports its usage at most once a second

    def replace(self, first, later, action):
        """From the request `first` on, the crashed server has the most free space. `action` runs at `later`."""
        seen = []

        def act(point, running):
            if point.name.endswith(first):
                self.reserve(self.live, 1 << 24)
            elif point.name.endswith(later):
                seen.append(action(running))
            return ""

        result = drive("stream_restore", self.options, act)
        assert seen, result
        return result

    def kill_run(self, point):
        assert self.replace(RESERVATION, point, lambda running: running.process.kill()) is None

    def mark_offline(self):
        """The cluster needs three minutes to notice a crash. The event of a server that stops has the same effect."""

        async def send():
            client = await oracle.connect(self.live[0], "sys")
            await client.publish(f"$SYS.SERVER.{self.id}.SHUTDOWN", json.dumps({"name": self.down.name}).encode())
            await client.drain()

        oracle.run(send())

    def assert_restored(self, result):
        assert not result.get("failed"), result["msg"]
        assert sorted(oracle.stream_names(self.cluster)) == ["S", "n1", "n2", "n3"]
        assert oracle.fetch(self.cluster, "S") == self.saved


TRIAL, RESERVATION = "trial.create:STREAM.CREATE#1", "reservation.make:STREAM.CREATE#1"
CLEANUP = "delete.find_if_led:STREAM.INFO#1"


@pytest.mark.parametrize("returns", [True, pytest.param(False, marks=pytest.mark.slow)])
@pytest.mark.parametrize(
    ("first", "repeated"),
    [(TRIAL, "trial.create:STREAM.CREATE#2"), (RESERVATION, "execute.announce:STREAM.RESTORE#2")],
    ids=["trial", "reservation"],
)
def test_one_replica_that_the_cluster_places_on_a_crashed_server(make_cluster, tmp_path, first, repeated, returns):
    crashed = Crashed(make_cluster, tmp_path)
    crashed.assert_restored(crashed.replace(first, repeated, lambda _running: returns and crashed.down.start()))


def test_a_crashed_server_is_marked_offline_while_it_has_the_restore(make_cluster, tmp_path):
    crashed = Crashed(make_cluster, tmp_path)
    crashed.assert_restored(crashed.replace(RESERVATION, CLEANUP, lambda _running: crashed.mark_offline()))


@pytest.mark.parametrize("offline", [False, True])
def test_a_killed_run_has_left_its_reservation_on_a_crashed_server(make_cluster, tmp_path, offline):
    crashed = Crashed(make_cluster, tmp_path)
    crashed.kill_run("execute.announce:STREAM.RESTORE#1")
    if offline:
        crashed.mark_offline()
    else:
        crashed.reserve(crashed.live, 1 << 10)
    result = run_module("jetstream_stream_restore", crashed.options)
    crashed.assert_restored(result)
    assert rounds.warned(result, "resumed", cause="reservation_unreadable")


def test_a_killed_run_has_left_its_restore_on_a_crashed_server(make_cluster, tmp_path):
    """Nothing shows that the stream there is not an application's, so only the operator may give it up."""
    crashed = Crashed(make_cluster, tmp_path)
    crashed.kill_run(CLEANUP)
    crashed.mark_offline()
    result = run_module("jetstream_stream_restore", crashed.options)
    assert (result["failed"], result["changed"]) == (True, False)
    assert "Its servers are down. Start one of them" in result["msg"]
    crashed.down.start()
    crashed.cluster.wait_meta_leader()
    crashed.assert_restored(run_module("jetstream_stream_restore", crashed.options))


def test_a_server_that_places_no_replica_on_an_offline_peer(make_cluster, tmp_path):
    cluster = make_cluster(version="2.11.17")
    backed_up(cluster, tmp_path / "APP", ["S", "GONE"])
    rounds.publish(cluster, "S.a", b"later")
    rounds.delete(cluster, ["GONE"])
    before = oracle.fetch(cluster, "S")
    follower(cluster).stop()
    for name in ("S", "GONE"):
        result = rounds.restore_stream(cluster, tmp_path / "APP" / name, on_conflict="replace", ok=False)
        assert (result["error"], result["changed"]) == ("replicas_unsupported", False)
        assert "2 responding servers" in result["msg"]
    assert (oracle.stream_names(cluster), oracle.fetch(cluster, "S")) == (["S"], before)


def test_a_server_that_stops_after_the_old_stream_is_deleted(make_cluster, tmp_path):
    cluster = make_cluster(version="2.11.17")
    saved = backed_up(cluster, tmp_path / "APP")["S"]
    rounds.publish(cluster, "S.a", b"later")
    down = follower(cluster)
    servers = [node.url for node in cluster.nodes if node is not down]

    def stop(point, _running):
        if point.name == "restore.execute.announce:STREAM.RESTORE#1":
            down.stop()
        return ""

    options = {"servers": servers, "path": str(tmp_path / "APP" / "S"), "safety_path": str(tmp_path / "safety")}
    result = drive("stream_restore", {**cluster.connection(), **options, "on_conflict": "replace"}, stop)
    assert not result.get("failed"), result["msg"]
    assert [(one["field"], one["backup"], one["stream"]) for one in result["relaxed"]] == [("num_replicas", 3, 1)]
    assert oracle.fetch(cluster, "S") == saved


@pytest.mark.min_server("2.12")
@pytest.mark.parametrize(
    ("runbook", "variables"),
    [("restore", {"restore_account": "APP"}), ("cluster_loss", {"cluster_loss_confirm": "C1"})],
)
def test_runbooks(make_cluster, tmp_path, runbook, variables):
    cluster = make_cluster()
    runbooks = Runbooks(cluster, tmp_path, jetstream_ignore_accounts=["OTHER"])
    saved = backed_up(cluster, runbooks.repository / "APP", sets=True)["S"]
    rounds.delete_all(cluster)
    down = follower(cluster)
    down.stop()
    ran = runbooks.run(runbook, **variables)
    assert ran.report["outcome"] == "done", ran.output
    assert any(f"{down.name} is offline" in one for one in ran.report["warnings"]), ran.output
    assert any("Full replication was not confirmed for APP > S." in one for one in ran.report["evidence"])
    assert (oracle.fetch(cluster, "S"), oracle.stream_info(cluster, "S")["config"]["num_replicas"]) == (saved, 3)


@pytest.mark.lines
def test_a_backup_without_a_meta_leader(make_cluster, make_server, tmp_path):
    cluster = make_cluster()
    rounds.create_stream(cluster, "Q", retention="interest")
    rounds.create_consumers(cluster, "Q", ["fast", "slow"])
    rounds.publish(cluster, "Q.a", *JOBS)
    rounds.backup_stream(cluster, tmp_path / "Q", "Q")
    rounds.take(cluster, "Q", "fast", 5)
    survivor = cluster.stream_leader("Q")
    for node in set(cluster.nodes) - {survivor}:
        node.kill()
    rounds.wait_for(lambda: not survivor.monitor("/jsz")["meta_cluster"].get("leader"), 60, "the loss of the quorum")
    assert rounds.warned(rounds.backup_stream(cluster, tmp_path / "Q", "Q", mode="auto"), "not_compared")
    server = make_server()
    rounds.restore_stream(server, tmp_path / "Q")
    assert {name: one["num_pending"] for name, one in oracle.consumers(server, "Q").items()} == {"fast": 15, "slow": 20}


def restore_with_crash(cluster, path, count, replicas, point, victim):
    """Back up and delete `count` streams. Their restore loses a server at `point`. Returns its result, and them."""
    names = [f"S{number}" for number in range(count)]
    for name in names:
        fill(cluster, name, 100_000, message=1000, num_replicas=replicas)
    cluster.settle()
    rounds.backup_account(cluster, path)
    saved = {name: oracle.fetch(cluster, name) for name in names}
    rounds.delete_all(cluster)

    def crash(reached, _running):
        if reached.name.endswith(point):
            victim(cluster).kill()
        return ""

    result = drive("account_restore", {**cluster.connection(), "path": str(path), "chunk_size": 20_000}, crash)
    assert len(cluster.running) == 2, result
    return result, saved


@pytest.mark.min_server("2.12")
@pytest.mark.parametrize(
    ("count", "replicas", "point", "victim"),
    [
        (1, 3, "send.publish:chunk#2", taker),
        # The cluster assigns one of eight restores to the crashed server in 96 % of the runs.
        pytest.param(8, 3, "execute.announce:STREAM.RESTORE#1", follower, marks=pytest.mark.slow),
        pytest.param(8, 1, "execute.announce:STREAM.RESTORE#1", follower, marks=pytest.mark.slow),
    ],
    ids=["receiver", "follower", "follower-R1"],
)
def test_a_server_crashes_during_the_run(make_cluster, tmp_path, count, replicas, point, victim):
    cluster = make_cluster()
    result, saved = restore_with_crash(cluster, tmp_path / "APP", count, replicas, point, victim)
    assert not result.get("failed"), result["msg"]
    assert {name: oracle.fetch(cluster, name) for name in saved} == saved
    assert {oracle.stream_info(cluster, name)["config"]["num_replicas"] for name in saved} == {replicas}
    assert len(rounds.warned(result, "replicas_behind", cause="offline")) == (count if replicas > 1 else 0)


@pytest.mark.slow
def test_the_only_replica_crashes_while_it_receives_the_data(make_cluster, tmp_path):
    """Nothing shows whose stream has the name now, so the run may not delete it."""
    cluster = make_cluster()
    result, saved = restore_with_crash(cluster, tmp_path / "APP", 1, 1, "send.publish:chunk#2", taker)
    assert result["failed"]
    assert "node_loss" in result["msg"]
    taker(cluster).start(wait=False).wait_listening()
    cluster.wait_meta_leader()
    rounds.restore_account(cluster, tmp_path / "APP")
    assert oracle.fetch(cluster, "S0") == saved["S0"]
