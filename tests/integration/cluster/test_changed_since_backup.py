# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A repair takes messages from the backup, and configuration and consumers from the newest source."""

from __future__ import annotations

import contextlib
import json
from functools import partial
from pathlib import Path
from typing import Any

import pytest
from nats.js.errors import NoStreamResponseError

from chaos.driver import kill_at
from integration.cluster import kit
from integration.runbook import Runbooks
from servers import Cluster, oracle, wait_for

Json = dict[str, Any]
pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]


class Application:
    """Declares streams on n3, and remembers its declarations."""

    def __init__(self, cluster: Cluster, apps: list[kit.App]) -> None:
        self.cluster, self.client = cluster, kit.client(apps, cluster)
        self.streams: dict[str, Json] = {}
        self.consumers: dict[tuple[str, str], Json] = {}

    def ask(self, subject: str, request: Json | None = None) -> Json:
        response = self.client.api(subject, request, 30)
        assert "error" not in response, (subject, response)
        return response

    def stream(self, name: str, **config: Any) -> None:
        if name not in self.streams:
            self.client.stream(name, 1, on="n3", **config)
            wait_for(lambda: name in (self.ask("STREAM.NAMES")["streams"] or ()), 30, "the meta leader to list it")
        self.streams[name] = {"name": name, "subjects": [f"{name}.>"], **self.streams.get(name, {}), **config}
        self.ask(f"STREAM.UPDATE.{name}", self.streams[name])

    def consumer(self, stream: str, name: str, **config: Any) -> None:
        config = self.consumers[stream, name] = {"durable_name": name, "name": name, "ack_policy": "explicit", **config}
        self.ask(f"CONSUMER.CREATE.{stream}.{name}", {"stream_name": stream, "config": config})

    def delete(self, stream: str, name: str) -> None:
        del self.consumers[stream, name]
        self.ask(f"CONSUMER.DELETE.{stream}.{name}")

    def publish(self, *subjects: str) -> None:
        for subject in subjects:
            wait_for(partial(self._published, subject), 30, f"a route to the stream of {subject}")

    def _published(self, subject: str) -> Any:
        with contextlib.suppress(NoStreamResponseError):
            return self.client.call(self.client.js.publish(subject, b"0"))

    def take(self, stream: str, name: str, count: int) -> list[int]:
        """Acknowledge the next messages, and return their sequences."""
        found, client = [], self.client
        for _message in range(count):
            message = client.call(
                client.client.request(f"$JS.API.CONSUMER.MSG.NEXT.{stream}.{name}", b"1", 10, old_style=True)
            )
            client.call(message.ack_sync(10))
            found.append(message.metadata.sequence.stream)
        return found

    def assert_delivers(self, stream: str, name: str, sequences: list[int]) -> None:
        """`num_pending` cannot say how many to take: a server acknowledges a publish before it updates that count."""
        assert self.take(stream, name, len(sequences)) == sequences, name
        assert self.ask(f"CONSUMER.INFO.{stream}.{name}")["num_pending"] == 0, name

    def redeclare(self) -> None:
        """The server rejects a create request that differs from what exists."""
        for name, config in self.streams.items():
            names = self.ask(f"CONSUMER.NAMES.{name}")["consumers"] or ()
            assert set(names) == {consumer for stream, consumer in self.consumers if stream == name}
            if config.get("sources") and self.cluster.setup.options.line < (2, 15):
                # These clusters mishandle a repeated create request for any sourcing stream.
                assert config.items() <= self.ask(f"STREAM.INFO.{name}")["config"].items()
            else:
                self.ask(f"STREAM.CREATE.{name}", config)
        for (stream, name), config in self.consumers.items():
            self.ask(f"CONSUMER.CREATE.{stream}.{name}", {"stream_name": stream, "config": config, "action": "create"})

    def run(self, module: str, path: Path, **options: Any) -> Json:
        result = kit.run(f"account_{module}", self.cluster, "app", path=str(path), **options)
        assert not result.get("failed"), result["msg"]
        return result

    def lose_server(self, *, killed: bool = False) -> None:
        """The cluster marks a stopped server offline at once, and a killed one after minutes."""
        kit.not_leader(self.cluster, "n3")
        (self.cluster.node("n3").kill if killed else self.cluster.node("n3").stop)()

    def remove_server(self) -> None:
        leader = self.cluster.wait_meta_leader()
        oracle.ask(leader, "SERVER.REMOVE", {"peer": "n3"}, "sys")


@pytest.fixture
def app(make_cluster: Any, apps: list[kit.App], request: Any) -> Application:
    size = getattr(request, "param", 3)
    found = Application(make_cluster(size=size, tags=kit.tags(size)), apps)
    found.stream("EVENTS", retention="interest", max_msgs=100)
    found.consumer("EVENTS", "billing")
    found.publish(*["EVENTS.x"] * 5)
    return found


def deploy(app: Application) -> None:
    app.stream("EVENTS", subjects=["EVENTS.>", "refunds.>"], max_msgs=1000, metadata={"release": "2"})
    app.consumer("EVENTS", "refunds", filter_subject="refunds.>")


def assert_deployed(app: Application) -> None:
    app.redeclare()
    app.publish("refunds.x")
    app.assert_delivers("EVENTS", "refunds", [6])
    app.assert_delivers("EVENTS", "billing", [1, 2, 3, 4, 5, 6])


@pytest.mark.parametrize("source", ["meta group", "saved cluster state", "meta group after a wait"])
def test_node_loss_keeps_a_deployment(app: Application, tmp_path: Path, source: str) -> None:
    runbooks = Runbooks(app.cluster, tmp_path)
    assert runbooks.run("backup").code == 0
    if source != "saved cluster state":
        runbooks.run("assess")
    deploy(app)
    if source == "saved cluster state":
        runbooks.run("assess")
    app.lose_server(killed=source != "meta group")
    done = runbooks.run("node_loss", node_loss_server="n3", node_loss_disk="lost", node_loss_confirm_dead="n3")
    assert done.code == 0, done.output
    assert_deployed(app)
    shown = ["refunds"] if source == "meta group after a wait" else ["consumer refunds", "refunds.>", "1000"]
    assert all(one in json.dumps(done.report["plan"]) for one in shown), done.output
    assert "max_msgs" in json.dumps(done.report["results"])
    backup, assess = runbooks.run("backup"), runbooks.run("assess")
    assert (backup.code, backup.report["warnings"]) == (0, []), backup.output
    assert (assess.code, assess.report["lost"]) == (0, []), assess.output


def first_release(app: Application) -> None:
    app.stream("LOG", subjects=["LOG.>", "moved.>"])
    app.stream("JOBS", retention="workqueue")
    app.stream("KV_b", subjects=["$KV.b.>"], max_msgs_per_subject=5, discard="new", allow_direct=True)
    app.stream("SHORT")
    app.stream("FULL", discard="new")
    app.stream("UNREAD", retention="interest")
    app.stream("COPY")
    for name in ("kept", "changed", "deleted", "recreated"):
        app.consumer("LOG", name)
    app.consumer("UNREAD", "only")
    app.consumer("JOBS", "a", filter_subject="JOBS.a")
    app.consumer("JOBS", "b", filter_subject="JOBS.b")
    app.publish(*["LOG.a", "LOG.b", "JOBS.b", "JOBS.a", "$KV.b.key", "SHORT.x", "FULL.x", "UNREAD.x", "COPY.x"] * 3)
    for name in ("kept", "changed", "recreated"):
        app.take("LOG", name, 2)
    app.take("JOBS", "a", 2)


def second_release(app: Application) -> None:
    deploy(app)
    app.stream("LOG", subjects=["LOG.>"])
    app.client.stream("MOVED", 1, on="n1", subjects=["moved.>"])
    app.publish("moved.x")
    app.stream("COPY", sources=[{"name": "MOVED"}])
    app.stream("KV_b", max_msgs_per_subject=1)
    app.stream("SHORT", max_msgs=2)
    app.stream("FULL", max_msgs=2)
    app.stream("NEW", max_msgs=7)
    app.consumer("NEW", "reader")
    for stream, name in (("LOG", "deleted"), ("LOG", "recreated"), ("UNREAD", "only"), ("JOBS", "b")):
        app.delete(stream, name)
    app.consumer("JOBS", "a", filter_subject="JOBS.*")
    app.consumer("LOG", "changed", filter_subject="LOG.a", max_deliver=9)
    app.consumer("LOG", "recreated", ack_policy="all")
    for policy in ("all", "new", "last", "last_per_subject"):
        app.consumer("LOG", policy, deliver_policy=policy, filter_subject="LOG.*")
    app.consumer("LOG", "from4", deliver_policy="by_start_sequence", opt_start_seq=4)
    app.consumer("LOG", "saved")
    app.take("LOG", "saved", 4)


@pytest.mark.parametrize("hold", ["updates", "recreates", "none"])
def test_every_kind_of_change_is_kept(app: Application, tmp_path: Path, hold: str) -> None:
    path, state = tmp_path / "APP", tmp_path / "state.json"
    first_release(app)
    app.run("backup", path, sets=True)
    second_release(app)
    state.write_text(json.dumps(kit.run("cluster_info", app.cluster, sample_interval=0)))
    full = app.ask("STREAM.INFO.FULL")["state"]["messages"]
    app.delete("LOG", "all")
    app.consumer("LOG", "unsaved")
    app.lose_server(killed=hold == "updates")
    if hold == "none":
        # Otherwise its source would fill it before the restore.
        app.run("hold", path, streams=["COPY"])
    else:
        app.run("hold", path, last_picture=str(state))
    app.remove_server()
    app.cluster.settle(*app.streams)
    planned, done = (app.run("recover", path, last_picture=str(state), check=check) for check in (True, False))
    assert [one["changes"] for one in planned["streams"]] == [one["changes"] for one in done["streams"]]
    dropped = {one["stream"]: one["messages"] for one in done["warning_details"] if one["code"] == "messages_gone"}
    assert dropped.pop("FULL", 0) == 3 - full
    # Old servers keep the messages when a stream without consumers gets interest retention.
    assert dropped.pop("UNREAD", 0) == 3 - app.ask("STREAM.INFO.UNREAD")["state"]["messages"]
    assert dropped == {"KV_b": 2, "SHORT": 1}
    assert_deployed(app)
    app.publish("LOG.a")
    expected = {
        "kept": [3, 4, 5, 6, 7],
        "changed": [3, 5, 7],
        "recreated": [1, 2, 3, 4, 5, 6, 7],
        "unsaved": [1, 2, 3, 4, 5, 6, 7],
        "new": [7],
        "last": [6, 7],
        "last_per_subject": [5, 6, 7],
        "from4": [4, 5, 6, 7],
        "saved": [5, 6, 7],
    }
    assert {name for stream, name in app.consumers if stream == "LOG"} == set(expected)
    for name, sequences in expected.items():
        app.assert_delivers("LOG", name, sequences)
    app.assert_delivers("JOBS", "a", [1, 3, 5, 6])
    wait_for(lambda: app.ask("STREAM.INFO.COPY")["state"]["messages"] == 4, 60, "the sourced message")
    assert app.run("recover", path)["changed"] is False


@pytest.mark.parametrize(
    "point",
    [
        "delete_if_there:STREAM.DELETE.answer#1",
        "take_subjects:STREAM.UPDATE.answer#1",
        "configuration.update:STREAM.UPDATE#1",
        "apply_limits:STREAM.UPDATE#1",
    ],
)
def test_a_killed_recovery_keeps_the_changes(app: Application, tmp_path: Path, point: str) -> None:
    app.run("backup", tmp_path / "APP", sets=True)
    deploy(app)
    app.stream("EVENTS", max_msgs=4)
    app.lose_server()
    app.remove_server()
    app.cluster.settle("EVENTS")
    kill_at("account_recover", {**app.cluster.connection(), "path": str(tmp_path / "APP")}, point)
    assert kit.warned(app.run("recover", tmp_path / "APP"), code="messages_gone", messages=1)
    app.redeclare()
    app.assert_delivers("EVENTS", "billing", [2, 3, 4, 5])


@pytest.mark.parametrize("killed", [False, True])
def test_changes_apply_to_an_incremental_backup_of_a_stream_that_was_scaled_down(
    app: Application, tmp_path: Path, killed: bool
) -> None:
    path = tmp_path / "APP"
    app.consumer("EVENTS", "retired")
    app.stream("EVENTS", num_replicas=3)
    app.cluster.settle("EVENTS")
    app.run("backup", path, sets=True)
    app.take("EVENTS", "retired", 2)
    app.run("backup", path, sets=True, mode="incremental")
    app.delete("EVENTS", "retired")
    app.stream("EVENTS", num_replicas=1, description="one replica")
    wait_for(lambda: kit.server_of(app.cluster, "EVENTS") == ["n3"], 60, "only the leader's replica")
    deploy(app)
    app.lose_server(killed=killed)
    assert [one["status"] for one in app.run("hold", path, check=True)["streams"]] == ["would_hold"]
    assert [one["status"] for one in app.run("hold", path)["streams"]] == ["held"]
    app.run("recover", path)
    assert_deployed(app)


def test_a_replicated_stream_without_a_leader_is_not_held(app: Application, tmp_path: Path) -> None:
    app.stream("EVENTS", num_replicas=2)
    app.cluster.settle("EVENTS")
    app.run("backup", tmp_path / "APP")
    app.lose_server(killed=True)
    assert app.run("hold", tmp_path / "APP")["streams"] == []
    assert app.ask("CONSUMER.NAMES.EVENTS")["consumers"] == ["billing"]


def test_a_stream_that_fits_no_server_keeps_its_changes(app: Application, tmp_path: Path) -> None:
    path, there = tmp_path / "APP", {"tags": ["only:n1"]}
    app.run("backup", path)
    deploy(app)
    app.stream("EVENTS", placement={"tags": ["only:n3"]})
    wait_for(lambda: kit.server_of(app.cluster, "EVENTS") == ["n3"], 60, "the placement")
    app.lose_server()
    assert [one["status"] for one in app.run("hold", path)["streams"]] == ["failed"]
    app.remove_server()
    app.run("recover", path, placement=there, wait_timeout=1)
    app.streams["EVENTS"]["placement"] = there
    assert_deployed(app)


def test_a_recreated_stream_keeps_its_definition_and_gets_a_warning(app: Application, tmp_path: Path) -> None:
    app.run("backup", tmp_path / "APP")
    app.ask("STREAM.DELETE.EVENTS")
    app.streams, app.consumers = {}, {}
    app.stream("EVENTS", retention="workqueue")
    app.consumer("EVENTS", "worker")
    app.lose_server()
    for module in ("hold", "recover"):
        warned = kit.warned(app.run(module, tmp_path / "APP"), code="deleted_messages_back", last_seq=5)
        assert bool(warned) == (app.cluster.setup.options.line >= (2, 12))
    app.redeclare()
    app.assert_delivers("EVENTS", "worker", [1, 2, 3, 4, 5])


def test_a_new_consumer_of_a_surviving_stream_resumes_at_its_saved_position(app: Application, tmp_path: Path) -> None:
    app.client.stream("LOG", 3)
    app.publish(*["LOG.x"] * 5)
    app.run("backup", tmp_path / "APP", streams=["LOG"])
    app.consumer("LOG", "late", num_replicas=1)
    app.take("LOG", "late", 3)
    state, home = tmp_path / "state.json", app.cluster.node(app.ask("CONSUMER.INFO.LOG.late")["cluster"]["leader"])
    state.write_text(json.dumps(kit.run("cluster_info", app.cluster, sample_interval=0)))
    home.stop()
    home.wipe()
    app.cluster.start()
    app.cluster.settle("LOG")
    app.run("recover", tmp_path / "APP", last_picture=str(state))
    app.assert_delivers("LOG", "late", [4, 5])


@pytest.mark.min_server("2.15")
def test_quorum_loss_keeps_a_deployment(app: Application, tmp_path: Path) -> None:
    runbooks, dead = Runbooks(app.cluster, tmp_path), ["n2", "n3"]
    assert runbooks.run("backup").code == 0
    deploy(app)
    app.publish("EVENTS.x", "EVENTS.x")
    runbooks.run("assess")
    for name in dead:
        app.cluster.node(name).kill()
    done = runbooks.run("quorum_loss", quorum_loss_dead=["n2", "BXScrY9i"], quorum_loss_confirm_dead=dead)
    assert done.code == 0, done.output
    assert [one["messages"] for one in done.report["lost"]] == [2], done.output
    assert "consumer refunds" in json.dumps(done.report["plan"]), done.output
    assert_deployed(app)


def test_a_restore_reports_the_changes_that_it_reverts(app: Application, tmp_path: Path) -> None:
    runbooks = Runbooks(app.cluster, tmp_path, jetstream_accounts=[{"name": "APP", **app.cluster.connection()}])
    assert runbooks.run("backup").code == 0
    deploy(app)
    app.consumer("EVENTS", "billing", max_deliver=9)
    runbooks.run("assess")
    app.ask("STREAM.DELETE.EVENTS")
    for verb in ("cluster_loss", "restore"):
        done = runbooks.run(verb)
        warning = kit.warned(done.report, cause="newer_than_backup", stream="EVENTS")
        assert all(one in warning for one in ("refunds.>", "1000", "consumer refunds", "max_deliver")), done.output
    assert app.ask("STREAM.INFO.EVENTS")["config"]["max_msgs"] == 100


@pytest.mark.min_server("2.15")
@pytest.mark.parametrize("app", [5], indirect=True)
@pytest.mark.parametrize("source", ["backup", "saved state"])
def test_stale_survivors_do_not_undo_a_known_deployment(app: Application, tmp_path: Path, source: str) -> None:
    """Only a stream of another account reveals that they are stale."""
    runbooks = Runbooks(app.cluster, tmp_path, quorum_loss_accept_stale=True, quorum_loss_given_up=["OTHER > SHARED"])
    assert runbooks.run("backup").code == 0
    state = tmp_path / "state.json"

    def save() -> None:
        state.write_text(json.dumps(kit.run("cluster_info", app.cluster, sample_interval=0)))

    dead = leave_stale_survivors(app, "other", partial(runbooks.run, "backup") if source == "backup" else save)
    done = runbooks.run(
        "quorum_loss",
        quorum_loss_last_picture="" if source == "backup" else str(state),
        quorum_loss_dead=dead,
        quorum_loss_confirm_dead=dead,
    )
    assert ("APP > EVENTS", "restored") in [(one["object"], one["status"]) for one in done.report["results"]], (
        done.output
    )
    assert_deployed(app)


@pytest.mark.min_server("2.15")
@pytest.mark.parametrize("app", [5], indirect=True)
@pytest.mark.parametrize("finisher", ["module", "runbook"])
def test_stale_survivors_are_recognized_after_the_rescue(app: Application, tmp_path: Path, finisher: str) -> None:
    cluster, runbooks = app.cluster, Runbooks(app.cluster, tmp_path)
    dead = leave_stale_survivors(app, "app" if finisher == "module" else "other", lambda: runbooks.run("backup"))
    assert kit.run("meta_rescue", cluster, confirmed_dead=dead)["changed"]
    if finisher == "module":
        for name in dead:
            assert kit.run("peer_remove", cluster, peer=name, accept_data_loss=True)["changed"]
        app.run("recover", runbooks.repository / "APP")
    else:
        done = runbooks.run("quorum_loss", quorum_loss_dead=dead, quorum_loss_confirm_dead=dead)
        assert "refunds" not in json.dumps(done.report["plan"]), done.output
    assert_deployed(app)


def leave_stale_survivors(app: Application, user: str, record: Any) -> list[str]:
    """n1 and n2 miss a deployment and a message of `user`, which `record` sees. Returns the dead servers."""
    cluster, home = app.cluster, app.cluster.node("n3")

    async def publish() -> None:
        async with await oracle.connect(home, user) as client:
            await client.jetstream().publish("SHARED", b"0")

    oracle.ask(home, "STREAM.CREATE.SHARED", {"name": "SHARED", "num_replicas": 5}, user)
    cluster.settle(account=user.upper())
    oracle.run(publish())
    cluster.settle(account=user.upper())
    kit.not_leader(cluster, "n1", "n2")
    for node in cluster.nodes[:2]:
        node.stop()
    wait_for(lambda: cluster.stream("SHARED", user.upper()), 60, "a stream leader")
    oracle.run(publish())
    deploy(app)
    record()
    cluster.kill()
    for node in cluster.nodes[:2]:
        node.start(wait=False).wait_listening()
    return ["n3", "n4", "n5"]
