# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Every operation that deletes a stream keeps what an application publishes, although that lifts the fence."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest

from chaos.driver import Point, drive, kill_at
from integration import rounds
from integration.restore.test_eager_applications import RESTORE, Eager, before_each, config_of
from servers import Server, User, oracle, wait_for
from servers.ansible import run_module
from servers.fixtures import MakeCluster, MakeServer
from servers.gate import Gate, Message

CONFIG = config_of("A", deny_delete=True)
DELETION = r"STREAM\.DELETE\.A "
DELETED = "delete_if_there:STREAM.DELETE.answer#1"
OPERATIONS = ("recreate", "recreate empty", "absent", "absent empty", "prune", "replace", "merge")
NO_SPARE_STREAM = {"APP": {"jetstream": {"max_streams": 1}}}


def prepare(endpoint: Any, operation: str, path: Path, config: Any = None) -> tuple[str, dict[str, Any]]:
    """Create stream A. Returns the module and the options of an operation that deletes it."""
    oracle.ask(endpoint, "STREAM.CREATE.A", config or CONFIG)
    kept = str(path / "kept")
    if not operation.endswith("empty"):
        rounds.publish(endpoint, "A.x", b"1", b"2", b"3")
    if operation.startswith("recreate"):
        return "stream", {"name": "A", "deny_delete": False, "recreate": "backup", "backup_path": kept}
    if operation.startswith("absent"):
        return "stream", {"name": "A", "state": "absent", "force": operation == "absent", "backup_path": kept}
    if operation == "prune":
        options = {"declared": {"streams": [{"name": "B"}]}, "prune": True, "backup_path": kept}
        plan = run_module("jetstream_account_apply", {**endpoint.connection(), **options}, check=True)
        return "account_apply", {**options, "prune_confirm": plan["confirm"]}
    rounds.backup_account(endpoint, path / "APP")
    oracle.ask(endpoint, "STREAM.PURGE.A")
    return "stream_restore", {"path": str(path / "APP" / "A"), "on_conflict": operation, "safety_path": kept}


def surviving(endpoint: Any, operation: str, result: dict[str, Any]) -> set[str]:
    """The messages in the stream. If the user asked to delete them, also those in the reported safety backup."""
    exists = "A" in oracle.stream_names(endpoint)
    found = {one.sha256 for one in oracle.dump(endpoint, "A")} if exists else set()
    paths = [one.get("backup") for one in (result, *result.get("steps", ()))]
    paths.append((result.get("safety_backup") or {}).get("path"))
    for path in filter(None, paths if operation in ("absent", "prune", "replace") else ()):
        rounds.delete(endpoint, ["A"] * exists)
        rounds.restore_stream(endpoint, Path(path))
        found |= {one.sha256 for one in oracle.dump(endpoint, "A")}
    return found


@pytest.mark.parametrize("operation", OPERATIONS)
def test_an_update_before_every_request_loses_nothing(make_server: MakeServer, tmp_path: Path, operation: str) -> None:
    """The application wins the first two races against the reservation, and then tries before the deletion."""
    server = make_server()
    module, options = prepare(server, operation, tmp_path)
    app, races = Eager(server, CONFIG, publishes=True, verb="UPDATE"), []

    def rule(message: Message) -> bool:
        reserves = "STREAM.CREATE" in message.line and b"natsops.reserved" in message.content
        races.extend([message] * reserves)
        early = (reserves and len(races) <= 2) or "STREAM.SNAPSHOT" in message.line
        if not message.sender and ("STREAM.DELETE.A " in message.line or (early and "empty" not in operation)):
            app.once()
        return True

    with Gate(lambda: server.port, rule) as gate:
        result = run_module(f"jetstream_{module}", {**server.connection(), "servers": [gate.url], **options})
    assert not result.get("failed"), result
    assert app.turns
    assert set(oracle.stream_names(server)) <= {"A", "B"}
    assert app.acknowledged <= surviving(server, operation, result)


@pytest.mark.slow
@pytest.mark.lines
@pytest.mark.parametrize("size", [1, 3])
def test_recreation_under_a_tight_loop(
    make_server: MakeServer, make_cluster: MakeCluster, tmp_path: Path, size: int
) -> None:
    endpoint, config = make_server() if size == 1 else make_cluster(), config_of("A", size)
    _module, options = prepare(endpoint, "recreate", tmp_path, config)
    app = Eager(endpoint, config, publishes=True, verb="UPDATE")
    with app.always():
        wait_for(lambda: len(app.acknowledged) > 5, 30, "messages")
        result = run_module(
            "jetstream_stream", {**endpoint.connection(), **options, "retention": "workqueue", "allow_data_loss": True}
        )
    assert result.get("status") == "recreated", result
    assert app.acknowledged <= surviving(endpoint, "recreate", result)


@pytest.mark.lines
@pytest.mark.parametrize("operation", ["recreate", "recreate empty", "absent", "replace", "merge"])
def test_without_a_reservation_a_late_update_is_reported(
    make_server: MakeServer, tmp_path: Path, operation: str
) -> None:
    server = make_server(accounts=NO_SPARE_STREAM)
    module, options = prepare(server, operation, tmp_path)
    before, app = oracle.dump(server, "A"), Eager(server, CONFIG, publishes=True, verb="UPDATE")
    with before_each(server, DELETION, app.once, times=1) as login:
        result = run_module(f"jetstream_{module}", {**login, **options})
    assert app.acknowledged
    assert (result.get("error"), result.get("now")) == ("fence_lifted", "old stream put back"), result
    assert oracle.dump(server, "A") == before
    assert oracle.stream_info(server, "A")["config"]["subjects"] == ["A.>"]
    again = run_module(f"jetstream_{module}", {**server.connection(), **options})
    assert not again.get("failed"), again
    assert "fence_unproven" not in str(again)


@pytest.mark.parametrize("subject", ["B.x", "QUEUE.x", ""], ids=["other subjects", "sourced job", "nothing"])
def test_what_a_reservation_cannot_stop_is_reported(make_server: MakeServer, tmp_path: Path, subject: str) -> None:
    server, config = make_server(), {**CONFIG, "sources": [{"name": "QUEUE"}]}
    rounds.create_stream(server, "QUEUE", retention="workqueue")
    _module, options = prepare(server, "recreate", tmp_path, config)

    def publish() -> None:
        if subject == "B.x":
            oracle.ask(server, "STREAM.UPDATE.A", {**config, "subjects": [subject]})
        if subject:
            rounds.publish(server, subject, b"4")
            rounds.wait_messages(server, "A", 4)

    with before_each(server, DELETION, publish, times=1) as login:
        result = run_module("jetstream_stream", {**login, **options})
    assert (result.get("status"), bool(rounds.warned(result, "fence_unproven"))) == ("recreated", bool(subject)), result


def recreate(server: Server) -> None:
    """What another run does while ours is suspended, and an application afterwards."""
    rounds.delete(server, oracle.stream_names(server))
    oracle.ask(server, "STREAM.CREATE.A", CONFIG)
    rounds.publish(server, "A.x", b"new")


@pytest.mark.parametrize("operation", OPERATIONS)
def test_a_fence_that_hits_a_recreated_stream_is_lifted(
    make_server: MakeServer, tmp_path: Path, operation: str
) -> None:
    server = make_server()
    module, options = prepare(server, operation, tmp_path)
    with before_each(server, r"STREAM\.UPDATE\.A ", lambda: recreate(server), times=1) as login:
        result = run_module(f"jetstream_{module}", {**login, **options})
    assert result.get("failed"), result
    assert "overwritten the configuration of the new stream" in result["msg"]
    rounds.publish(server, "A.x", b"newer")
    assert (set(oracle.stream_names(server)) - {"B"}, len(oracle.dump(server, "A"))) == ({"A"}, 2)


@pytest.mark.parametrize("operation", OPERATIONS)
def test_a_deletion_that_hits_a_recreated_stream_is_reported(
    make_server: MakeServer, tmp_path: Path, operation: str
) -> None:
    server = make_server()
    module, options = prepare(server, operation, tmp_path)
    with before_each(server, DELETION, lambda: recreate(server), times=1) as login:
        result = run_module(f"jetstream_{module}", {**login, **options})
    assert "All messages of the recreated stream are lost" in str(rounds.warned(result, "fence_unproven")), result


@pytest.mark.parametrize("force", [False, True])
def test_a_user_who_may_only_delete_needs_no_fence(make_server: MakeServer, force: bool) -> None:
    allowed = [f"$JS.API.{one}" for one in ("INFO", "STREAM.INFO.A", "STREAM.DELETE.A")]
    rights = {"publish": {"allow": allowed}, "subscribe": {"allow": ["_INBOX.>"]}}
    owner, narrow = ({"user": name, "password": f"secret-of-{name}"} for name in ("owner", "narrow"))
    server = make_server(accounts={"NARROW": {"jetstream": {}, "users": [owner, {**narrow, "permissions": rights}]}})
    stream = {**server.connection(), "name": "A"}
    assert run_module("jetstream_stream", stream | owner)["changed"]
    result = run_module("jetstream_stream", {**stream, **narrow, "state": "absent", "force": force})
    assert result.get("status") == "deleted", result
    assert server.monitor("/jsz")["streams"] == 0


def test_a_user_without_advisories_is_told_what_is_unproven(make_server: MakeServer, tmp_path: Path) -> None:
    user = {"user": "narrow", "password": "secret-of-narrow", "permissions": {"subscribe": {"allow": ["_INBOX.>"]}}}
    server = make_server(accounts={"NARROW": {"jetstream": {"max_streams": 1}, "users": [user]}})
    login = {**server.connection(), "user": "narrow", "password": user["password"], "name": "A"}
    assert run_module("jetstream_stream", login)["changed"]
    result = run_module("jetstream_stream", {**login, "state": "absent"})
    assert (result["status"], [one["code"] for one in result["warning_details"]]) == ("deleted", ["fence_unproven"])


@pytest.mark.parametrize(
    ("operation", "error"), [("recreate empty", "changed_meanwhile"), ("absent empty", "stream_not_empty")]
)
def test_a_first_message_keeps_the_stream(make_server: MakeServer, tmp_path: Path, operation: str, error: str) -> None:
    server = make_server()
    module, options = prepare(server, operation, tmp_path)
    app = Eager(server, CONFIG, publishes=True)
    with before_each(server, r"STREAM\.UPDATE\.A ", app.once, times=1) as login:
        assert run_module(f"jetstream_{module}", {**login, **options})["error"] == error
    app.once()
    assert (oracle.stream_names(server), len(oracle.dump(server, "A"))) == (["A"], 2)


def test_a_stream_that_is_created_before_the_restore_is_kept(make_server: MakeServer, tmp_path: Path) -> None:
    server = make_server(accounts=NO_SPARE_STREAM)
    _module, options = prepare(server, "recreate", tmp_path)
    with before_each(server, RESTORE, Eager(server, CONFIG, publishes=True).once, times=1) as login:
        result = run_module("jetstream_stream", {**login, **options})
    assert (result["failed"], result["now"]) == (True, "another stream"), result
    assert run_module("jetstream_stream", {**server.connection(), **options})["error"] == "restore_unfinished"
    advised = json.loads(result["msg"].partition(" -a '")[2].rpartition("'")[0])
    run_module("jetstream_stream_restore", {**advised, **server.connection(), "safety_path": options["backup_path"]})
    assert run_module("jetstream_stream", {**server.connection(), **options})["status"] == "recreated"
    assert len(oracle.dump(server, "A")) == 4


@pytest.mark.parametrize("point", [DELETED, "create_empty:STREAM.CREATE.answer#1"])
def test_a_killed_recreation_of_an_empty_stream_keeps_its_consumers(
    make_server: MakeServer, tmp_path: Path, point: str
) -> None:
    server = make_server()
    _module, options = prepare(server, "recreate empty", tmp_path)
    consumer = {"durable_name": "c", "ack_policy": "explicit", "max_deliver": 7}
    oracle.ask(server, "CONSUMER.DURABLE.CREATE.A.c", {"stream_name": "A", "config": consumer})
    kill_at("stream", {**server.connection(), **options}, point)
    result = run_module("jetstream_stream", {**server.connection(), **options})
    assert result.get("status") == "recreated", result
    config = oracle.stream_info(server, "A")["config"]
    assert (oracle.stream_names(server), config["subjects"], config["deny_delete"]) == (["A"], ["A.>"], False)
    assert oracle.ask(server, "CONSUMER.INFO.A.c")["config"]["max_deliver"] == 7
    assert "natsops" not in str(config)


@pytest.mark.parametrize("point", ["delete_if_there:STREAM.DELETE#1", DELETED])
@pytest.mark.parametrize(("operation", "left"), [("absent", []), ("prune", ["B"]), ("recreate empty", ["A"])])
def test_the_run_after_a_killed_one_frees_the_subjects(
    make_server: MakeServer, tmp_path: Path, operation: str, left: list[str], point: str
) -> None:
    server = make_server()
    module, options = prepare(server, operation, tmp_path)
    kill_at(module, {**server.connection(), **options}, point)
    result = run_module(f"jetstream_{module}", {**server.connection(), **options})
    assert not result.get("failed"), result
    assert oracle.stream_names(server) == left
    if left == ["A"]:
        assert oracle.stream_info(server, "A")["config"]["subjects"] == ["A.>"]


@pytest.mark.lines
@pytest.mark.parametrize("operation", ["recreate", "replace", "merge"])
def test_a_rollback_fits_a_full_quota_at_once(make_server: MakeServer, tmp_path: Path, operation: str) -> None:
    server: Server = make_server(accounts={"APP": {"jetstream": {"max_file": 1 << 20}}})
    module, options = prepare(server, operation, tmp_path, {**CONFIG, "max_bytes": 1 << 20})
    before, later = oracle.dump(server, "A"), list[str]()

    def fail_once(point: Point, _running: Any) -> str:
        fails = point.name == "restore.execute.announce:STREAM.RESTORE#1"
        later.extend([point.name] if fails or later else [])
        return "timeout" if fails else ""

    result = drive(module, {**server.connection(), **options}, fail_once)
    assert result["now"] == "old stream put back", result
    assert [one for one in later if "server_space" in one or one.endswith("announce:STREAM.RESTORE#3")] == []
    assert (oracle.dump(server, "A"), oracle.stream_info(server, "A")["config"]["max_bytes"]) == (before, 1 << 20)


@pytest.mark.parametrize("retention", ["limits", "workqueue"])
def test_a_copy_that_arrives_after_the_safety_backup(make_server: MakeServer, tmp_path: Path, retention: str) -> None:
    """A queue deletes the message once it is copied, so the stream has to stay."""
    server, sent = make_server(), []
    rounds.create_stream(server, "ORIGIN", retention=retention)
    _module, options = prepare(server, "recreate", tmp_path, {**CONFIG, "sources": [{"name": "ORIGIN"}]})

    def publish(point: Point, _running: Any) -> str:
        if point.name.startswith("repository.safety.write") and not sent:
            sent.append(rounds.publish(server, "ORIGIN.x", b"4"))
            rounds.wait_messages(server, "A", 4)
        return ""

    result = drive("stream", {**server.connection(), **options}, publish)
    assert result.get("error") == ("stream_busy" if retention == "workqueue" else None), result
    rounds.wait_messages(server, "A", 4)
    assert rounds.messages(server, "A") == 4


@pytest.mark.parametrize("advisories", [True, False])
def test_a_bypassed_reservation_proves_nothing(make_server: MakeServer, tmp_path: Path, advisories: bool) -> None:
    """A new deployment declares other subjects, right after the reservation and again before the deletion."""
    rights = {"subscribe": {"allow": ["_INBOX.>", *["$JS.EVENT.ADVISORY.STREAM.>"] * advisories]}}
    server, reserved = make_server(users=[User("operator", "APP", permissions=rights)]), []
    _module, options = prepare(server, "recreate", tmp_path)

    def deploy(point: Point, _running: Any) -> str:
        reserves = point.name.endswith("make:STREAM.CREATE.answer#1")
        reserved.extend([point] * reserves)
        if reserves or point.name.endswith("delete_if_there:STREAM.DELETE#1"):
            oracle.ask(server, "STREAM.UPDATE.A", {**CONFIG, "subjects": ["B.x"]})
            rounds.publish(server, "B.x", b"new")
        return ""

    result = drive("stream", {**server.connection("operator"), **options}, deploy)
    assert reserved
    assert result.get("error") == "fence_lifted" if advisories else rounds.warned(result, "fence_unproven"), result
    assert rounds.messages(server, "A") == 4
