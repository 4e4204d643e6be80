# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Probe streams and fences in accounts whose streams have a leading wildcard, which can match our own subjects."""

from __future__ import annotations

from pathlib import Path

import pytest

from chaos.driver import kill_at
from integration import rounds
from integration.site import promotion_kit as kit
from servers import oracle
from servers.ansible import run_module
from servers.fixtures import MakeCluster, MakeServer
from servers.sites import Sites

WILDCARDS = [["*.audit.>"], ["*.*"], ["*"], ["*.*.*"], ["*.>"], ["*", "*.*.>"]]
#: A subject that each of them leaves free.
FREE = ["orders.new", "orders", "orders.new", "orders", "orders", "orders.new"]


def subjects_of(endpoint: oracle.Endpoint) -> dict[str, list[str]]:
    return {name: oracle.stream_info(endpoint, name)["config"]["subjects"] for name in oracle.stream_names(endpoint)}


@pytest.mark.parametrize("subjects", [*WILDCARDS, [">"]], ids=" ".join)
def test_replacing_the_wildcard_stream(make_server: MakeServer, tmp_path: Path, subjects: list[str]) -> None:
    server = make_server()
    rounds.create_stream(server, "W")
    rounds.create_consumers(server, "W", ["reader"])
    rounds.publish(server, "W.a", b"1", b"2")
    before = oracle.fetch(server, "W")
    rounds.backup_stream(server, tmp_path / "W", "W")
    config = {"subjects": subjects, "no_ack": True}
    oracle.ask(server, "STREAM.PURGE.W")
    oracle.ask(server, "STREAM.UPDATE.W", {"name": "W", **config})
    options = {"on_conflict": "replace", "safety_path": str(tmp_path / "safety"), "config": config}
    assert rounds.restore_stream(server, tmp_path / "W", **options)["status"] == "replaced"
    assert subjects_of(server) == {"W": subjects}
    # Some of these streams also store API requests.
    oracle.ask(server, "STREAM.UPDATE.W", {"name": "W", "subjects": ["W.>"]})
    assert oracle.fetch(server, "W")[:2] == before


@pytest.mark.parametrize(("subjects", "own"), list(zip(WILDCARDS, FREE, strict=True)), ids=str)
def test_fencing_a_stream_beside_it(make_server: MakeServer, tmp_path: Path, subjects: list[str], own: str) -> None:
    server = make_server()
    rounds.create_stream(server, "S", subjects=[own])
    rounds.publish(server, own, b"1")
    rounds.backup_stream(server, tmp_path / "S", "S")
    oracle.ask(server, "STREAM.PURGE.S")
    rounds.publish(server, own, b"2")
    rounds.create_stream(server, "W", subjects=subjects, no_ack=True, max_msgs=10)
    options = {"on_conflict": "merge", "safety_path": str(tmp_path / "safety")}
    given = {**server.connection(), "path": str(tmp_path / "S"), **options}
    kill_at("stream_restore", given, "reservation.make:STREAM.CREATE#1")
    (fence,) = subjects_of(server)["S"]
    assert fence.startswith("$NATSOPS")
    assert not rounds.warned(rounds.restore_stream(server, tmp_path / "S", **options), "fence_unproven")
    assert (subjects_of(server), rounds.messages(server, "S")) == ({"S": [own], "W": subjects}, 2)


def test_concurrent_restores_leave_its_subjects_free(make_cluster: MakeCluster, tmp_path: Path) -> None:
    cluster = make_cluster()
    wanted = {"A": ["a"], "B": ["b"], "W": ["*.*.*"]}
    for name, subjects in wanted.items():
        rounds.create_stream(cluster, name, subjects=subjects, no_ack=name == "W", num_replicas=3)
    rounds.backup_account(cluster, tmp_path / "APP")
    rounds.delete_all(cluster)
    rounds.restore_account(cluster, tmp_path / "APP")
    options = {"on_conflict": "replace", "safety_path": str(tmp_path / "safety"), "config": {"description": "new"}}
    assert rounds.restore_account(cluster, tmp_path / "APP", **options)["summary"]["replaced"] == 3
    assert subjects_of(cluster) == wanted


def test_declaring_an_interest_stream_beside_it(make_server: MakeServer) -> None:
    server = make_server()
    rounds.create_stream(server, "W", subjects=["*.*.*"], no_ack=True)
    streams = [{"name": "S", "subjects": ["jobs"], "retention": "interest", "consumers": [{"name": "worker"}]}]
    result = run_module("jetstream_account_apply", {**server.connection(), "declared": {"streams": streams}})
    assert not result.get("failed"), result["msg"]
    assert subjects_of(server) == {"S": ["jobs"], "W": ["*.*.*"]}


@pytest.mark.min_server("2.12")
def test_a_site_fence_beside_it(server_version: str, tmp_path: Path) -> None:
    with Sites(server_version) as sites:
        kit.make(sites, "A", subjects=["a.x"])
        kit.publish(sites.origin, "a.x", 1, 2, 3)
        kit.wait_equal(sites.origin, sites.standby, "A")
        rounds.create_stream(sites.origin, "W", subjects=["*.*.A"], no_ack=True)
        assert kit.run("failover", sites.standby, sites.origin, tmp_path)["changed"]
        assert subjects_of(sites.origin)["A"] == ["$NATSOPS_FENCED_A"]
        assert not kit.run("failover", sites.standby, sites.origin, tmp_path)["changed"]
        # A standby needs a KV bucket, and servers allow none beside this wildcard.
        refused = run_module("jetstream_site_rejoin", kit.arguments(sites.standby, sites.origin, tmp_path))
        assert (refused["error"], rounds.messages(sites.origin, "A")) == ("subject_overlap", 3)
        rounds.delete(sites.origin, ["W"])
        kit.run("rejoin", sites.standby, sites.origin, tmp_path)
        assert "mirror" in oracle.stream_info(sites.origin, "A")["config"]
