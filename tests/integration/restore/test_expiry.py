# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A restore names the messages and consumers that expire, and its remedies keep them."""

from __future__ import annotations

import re
import time
from pathlib import Path
from typing import Any

import pytest
import yaml

from chaos.driver import Point, drive
from integration import rounds
from integration.cluster import kit
from integration.runbook import Runbooks
from servers import Server, oracle, wait_for
from servers.ansible import run_module
from servers.fixtures import MakeCluster, MakeServer

SECOND = 10**9
TTL = pytest.mark.min_server("2.11.0")


def advice(text: str) -> dict[str, Any]:
    """The options that a message tells the user to set."""
    return {name: yaml.safe_load(value) for name, value in re.findall(r"set ([\w.]+) to (\{.*?\}|\w+)", text)}


def back_up_and_lose(server: Server, path: Path, name: str = "S") -> None:
    rounds.backup_stream(server, path, name)
    rounds.delete(server, [name])


@pytest.mark.parametrize(
    "config", [{"max_age": 4 * SECOND}, pytest.param({"allow_msg_ttl": True}, marks=TTL)], ids=["max_age", "ttl"]
)
def test_all_messages_have_expired(make_server: MakeServer, tmp_path: Path, config: dict[str, Any]) -> None:
    server, path, name = make_server(), tmp_path / "S", "S"
    rounds.create_stream(server, name, **config)
    rounds.publish(server, f"{name}.a", b"1", b"2", headers={"Nats-TTL": "4s"} if "allow_msg_ttl" in config else None)
    before = oracle.fetch(server, name)
    back_up_and_lose(server, path, name)
    time.sleep(4)
    refused = rounds.restore_stream(server, path, ok=False, critical_warnings=["messages_expired"])
    assert (refused["changed"], oracle.stream_names(server)) == (False, [])
    for check in (True, False):
        result = rounds.restore_stream(server, path, check=check)
        (warning,) = rounds.warned(result, "messages_expired", stream=name, messages=2)
        assert (result["expired"], warning in result["msg"]) == (2, True)
    again = rounds.restore_stream(server, path)
    assert (again["changed"], again["expired"], again["warning_details"]) == (False, 2, [])
    result = rounds.restore_stream(server, path, safety_path=str(tmp_path / "safety"), **advice(warning))
    time.sleep(1.5)
    assert ("expired" in result, oracle.fetch(server, name)) == (False, before)


def test_an_expired_cache_is_a_count(make_server: MakeServer, tmp_path: Path) -> None:
    server, path = make_server(), tmp_path / "KV_S"
    rounds.create_stream(server, "KV_S", subjects=["$KV.S.>"], max_age=4 * SECOND, max_msgs_per_subject=1)
    rounds.publish(server, "$KV.S.a", b"1")
    back_up_and_lose(server, path, "KV_S")
    time.sleep(4)
    drill = run_module("jetstream_backup_drill", {"path": str(path), "server_binary": str(server.program)})
    assert (drill["passed"], drill["warning_details"]) == (True, [])
    plan = rounds.restore_stream(server, path, check=True)
    assert (plan["expired"], plan["warning_details"], "{max_age: 0}" in plan["msg"]) == (1, [], True)
    rounds.restore_stream(server, path, config={"max_age": 0})
    assert rounds.messages(server, "KV_S") == 1


@pytest.mark.parametrize("live", ["lost", "purged", "recreated"])
def test_routine_expiry_is_a_count(make_server: MakeServer, tmp_path: Path, live: str) -> None:
    server, path = make_server(version="2.15.4"), tmp_path / "S"
    config = {"max_age": 4 * SECOND, "allow_msg_ttl": True}
    rounds.create_stream(server, "S", **config)
    rounds.publish(server, "S.a", b"1", b"2", b"3", headers={"Nats-TTL": "never"})
    rounds.publish(server, "S.a", b"4", b"5")
    rounds.backup_stream(server, path, "S")
    oracle.ask(server, "STREAM.PURGE.S" if live == "purged" else "STREAM.DELETE.S")
    if live == "recreated":
        rounds.create_stream(server, "S", **config)
    time.sleep(4)
    for check in (True, False):
        result = rounds.restore_stream(server, path, check=check, on_conflict="merge", safety_path=str(tmp_path / "x"))
        assert result["expired"] == 2
        assert {one["code"] for one in result["warning_details"]} <= {"deleted_messages_back"}
    wait_for(lambda: rounds.messages(server, "S") == 3, 30, "the expiry")


@pytest.mark.parametrize("inherited", [False, True])
def test_a_consumer_takes_its_messages_along(make_server: MakeServer, tmp_path: Path, inherited: bool) -> None:
    server, path, threshold = make_server(), tmp_path / "S", {"inactive_threshold": 5 * SECOND}
    rounds.create_stream(server, "S", retention="interest", consumer_limits=threshold if inherited else {})
    rounds.create_consumers(server, "S", ["worker"], **({} if inherited else threshold))
    rounds.publish(server, "S.a", b"1", b"2")
    back_up_and_lose(server, path)
    for check in (True, False):
        result = rounds.restore_stream(server, path, check=check)
        (warning,) = rounds.warned(result, "expires_soon", consumer="worker", messages=2)
        assert (warning in result["msg"], "UTC" in warning, "consumer_limits" in warning) == (
            True,
            not check,
            inherited,
        )
    wait_for(lambda: not rounds.messages(server, "S"), 60, "the consumer to expire")

    rounds.restore_stream(server, path, safety_path=str(tmp_path / "safety"), on_conflict="replace")
    longer = {"inactive_threshold": 3600 * SECOND}
    if inherited:
        oracle.ask(server, "STREAM.UPDATE.S", {**oracle.stream_info(server, "S")["config"], "consumer_limits": longer})
    rounds.create_consumers(server, "S", ["worker"], **longer)
    time.sleep(7)
    assert rounds.take(server, "S", "worker", 5) == [(1, 1), (2, 1)]


@pytest.mark.parametrize("step", ["announce:STREAM.RESTORE#2", "verify_restored:STREAM.INFO#1"])
def test_a_consumer_expires_during_the_run(make_server: MakeServer, tmp_path: Path, step: str) -> None:
    server, path = make_server(), tmp_path / "APP"
    rounds.create_streams(server, "AB", retention="interest")
    rounds.create_consumers(server, "A", ["worker"], inactive_threshold=5 * SECOND)
    rounds.publish(server, "A.a", b"1", b"2")
    rounds.backup_account(server, path)
    rounds.delete_all(server)

    def delay(point: Point, _running: object) -> str:
        if point.name.endswith(step):
            wait_for(lambda: not rounds.messages(server, "A"), 60, "the consumer to expire")
        return ""

    result = drive("account_restore", {**server.connection(), "path": str(path), "on_error": "stop"}, delay)
    assert result
    (warning,) = rounds.warned(result, cause="inactive_threshold")
    assert (rounds.warned(result, "consumer_missing", messages=2), warning in result["msg"]) == ([warning], True)
    rounds.restore_account(server, path, streams=["A"], safety_path=str(tmp_path / "safety"), **advice(warning))
    assert rounds.take(server, "A", "worker", 5) == [(1, 1), (2, 1)]


@pytest.mark.parametrize("runbook", ["restore", "cluster_loss"])
def test_the_plan_and_the_closing_message(make_server: MakeServer, tmp_path: Path, runbook: str) -> None:
    server = make_server()
    rounds.create_stream(server, "JOBS", retention="interest")
    rounds.create_consumers(server, "JOBS", ["worker"], inactive_threshold=600 * SECOND)
    rounds.publish(server, "JOBS.a", b"1")
    rounds.create_stream(server, "OLD", max_age=4 * SECOND)
    rounds.publish(server, "OLD.a", b"1", b"2")
    runbooks = Runbooks(server, tmp_path, jetstream_accounts=[{"name": "APP", **server.connection()}])
    runbooks.environment["NATS_URL"] = server.url
    rounds.backup_account(server, runbooks.repository / "APP", sets=True)
    rounds.delete(server, ["OLD"])
    oracle.ask(server, "STREAM.DELETE.JOBS")
    rounds.create_stream(server, "JOBS", retention="interest")
    time.sleep(4)
    safety = str(tmp_path / "safety")
    own = {f"{runbook}_on_conflict": "merge", f"{runbook}_safety_path": safety}
    plan = runbooks.run(runbook, **own)
    assert "2 messages expired" in plan.report["plan"][1]["effect"]
    done = runbooks.paste(plan.report["next"][0])
    for ran in (plan, done):
        assert ran.code == 0, ran.output
        assert ran.names("OLD", "{max_age: 0}", "JOBS > worker", "10 min", "UTC"), ran.output
        assert {"messages_expired", "expires_soon"} <= {one["code"] for one in ran.report["warning_details"]}
    given = advice(done.report["sentence"])
    remedy = {"restore_config": given["restore_config"], "restore_streams": ["OLD"]}
    remedy |= {"restore_on_conflict": given["restore_on_conflict"], "restore_replace_confirm": ["APP > OLD"]}
    assert runbooks.run("restore", restore_safety_path=safety, **remedy).code == 0
    assert rounds.messages(server, "OLD") == 2


@pytest.mark.slow
@pytest.mark.timeout(900)
@pytest.mark.parametrize(("runbook", "dead"), [("node_loss", ["n3"]), ("quorum_loss", ["n2", "n3"])])
def test_repairs(make_cluster: MakeCluster, tmp_path: Path, runbook: str, dead: list[str]) -> None:
    cluster = make_cluster(version="2.15.4", tags=kit.tags(3))
    old = {"max_age": 8 * SECOND}
    for name, server, config in (("JOBS", "n3", {"retention": "interest"}), ("OLD", "n3", old), ("KEPT", "n1", old)):
        rounds.create_stream(cluster, name, placement={"tags": [f"only:{server}"]}, **config)
        oracle.ask(cluster, f"STREAM.UPDATE.{name}", {**oracle.stream_info(cluster, name)["config"], "placement": None})
    rounds.create_consumers(cluster, "JOBS", ["worker"], inactive_threshold=600 * SECOND)
    for name in ("JOBS", "OLD", "KEPT"):
        rounds.publish(cluster, f"{name}.a", b"1", b"2")
    runbooks = Runbooks(cluster, tmp_path)
    runbooks.environment["NATS_URL"] = cluster.node("n1").url
    rounds.backup_account(cluster, runbooks.repository / "APP", sets=True)
    for name in dead:
        cluster.node(name).kill()
    time.sleep(8)
    own = {"node_loss_server": "n3", "node_loss_disk": "lost"} if runbook == "node_loss" else {"quorum_loss_dead": dead}
    plan = runbooks.run(runbook, **own)
    done = runbooks.paste(plan.report["next"][0])
    for ran in (plan, done):
        assert ran.code == 0, ran.output
        assert ran.names("2 messages of APP > OLD", "restore_config", "JOBS > worker", "10 min"), ran.output
        assert not ran.names("KEPT")
