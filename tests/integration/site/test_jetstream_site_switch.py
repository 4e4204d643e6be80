# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A planned switch between two sites, while applications publish and consume: nothing is lost or stored twice."""

from __future__ import annotations

import asyncio
import contextlib
import json
import re
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from integration.cluster.kit import warned
from integration.site import promotion_kit as kit
from integration.traffic import Publisher, Worker
from servers import Cluster, oracle, wait_for
from servers.ansible import run_module
from servers.sites import Sites

pytestmark = pytest.mark.lines
NAMES = ("ONE", "TWO")


@pytest.fixture(scope="module")
def sites(server_version: str) -> Iterator[Sites]:
    """Two sites, with two streams that are mirrored."""
    with Sites(server_version) as running:
        for name in NAMES:
            kit.make(running, name)
        yield running


def test_a_switch_there_and_back(sites: Sites, tmp_path: Path) -> None:
    a, b = sites.origin, sites.standby
    with (
        Publisher(a, lambda number: f"{NAMES[number % 2].lower()}.x", headers=kit.ids, pause=0.001) as publisher,
        Worker(a, "ONE", "worker") as worker,
    ):
        publisher.wait(200)
        before = kit.state(a, "ONE")[2:], kit.state(b, "ONE")[2:]
        plan = kit.run("switch", b, a, tmp_path, check=True)
        assert [one["action"] for one in plan["streams"]] == ["promoted", "promoted"]
        assert plan["changed"]
        assert (kit.state(a, "ONE")[2:], kit.state(b, "ONE")[2:]) == before
        first = kit.run("switch", b, a, tmp_path)
        publisher.wait(100)
    assert first["lost"] == {"exact": True, "messages": 0}
    assert [one["demoted"] for one in first["streams"]] == [True, True]
    assert kit.state(b, "ONE")[2:] == (False, ["one.>"])
    assert kit.state(a, "ONE")[2:] == (True, [])
    again = kit.run("switch", b, a, tmp_path)
    assert not again["changed"]
    with Worker(b, "ONE", "worker") as other:
        wait_for(lambda: not oracle.consumers(b, "ONE")["worker"]["num_pending"], 60, "the consumer")
    assert set(worker.taken) | set(other.taken) == {message.seq for message in oracle.dump(b, "ONE")}
    twice = set(worker.taken) & set(other.taken)
    assert len(twice) <= first["again"] + 20  # it went on while the positions were carried
    for name in NAMES:
        kit.wait_equal(a, b, name)
    assert kit.wrong(publisher, kit.counted(b, NAMES)) == {"missing": [], "twice": []}

    kit.run("switch", a, b, tmp_path)
    assert kit.state(a, "TWO")[2:] == (False, ["two.>"])
    for name in NAMES:
        kit.wait_equal(a, b, name)
    assert kit.wrong(publisher, kit.counted(a, NAMES)) == {"missing": [], "twice": []}


def test_publishers_wait_for_one_comparison_only(server_version: str, tmp_path: Path) -> None:
    async def asked_for(two: Sites) -> list[int]:
        client = await oracle.connect(two.origin)
        try:
            requests = await client.subscribe("$JS.API.STREAM.MSG.GET.ONCE")
            await client.flush()
            await asyncio.to_thread(kit.run, "switch", two.standby, two.origin, tmp_path)
            await client.flush()
            return [json.loads((await requests.next_msg()).data).get("seq") for _one in range(requests.pending_msgs)]
        finally:
            await client.close()

    with Sites(server_version) as two:
        kit.make(two, "ONCE")
        kit.publish(two.origin, "once.x", *range(5))
        kit.wait_equal(two.origin, two.standby, "ONCE")
        asked = oracle.run(asked_for(two))
    # Later steps read the first and the last message again.
    assert [asked.count(sequence) for sequence in (2, 3, 4)] == [1, 1, 1]


def test_an_interrupted_link_undoes_the_fence(sites: Sites, tmp_path: Path) -> None:
    a, b = sites.origin, sites.standby
    kit.make(sites, "CUT")
    sites.link.stall("both")
    try:
        with Publisher(a, "cut.x", headers=kit.ids) as publisher:
            publisher.wait(5)
            arguments = kit.arguments(b, a, tmp_path, streams=["CUT"])
            result = run_module("jetstream_site_switch", arguments)
            assert result["error"] == "mirror_behind", result
            assert not result["changed"]
            publisher.wait(5)
    finally:
        sites.link.resume()
    assert kit.state(a, "CUT")[2:] == (False, ["cut.>"])


def test_of_two_switches_at_once_one_gives_way(sites: Sites, tmp_path: Path) -> None:
    """The one that gives way leaves the fences of the other one alone."""
    a, b = sites.origin, sites.standby
    kit.make(sites, "BOTH")
    with Publisher(a, "both.x", headers=kit.ids, pause=0.001) as publisher:
        publisher.wait(50)
        running = [kit.begin("switch", b, a, tmp_path, streams=["BOTH"]) for _operator in range(2)]
        results = [one.wait() for one in running]
        publisher.wait(20)
    assert any(not one.get("failed") for one in results), results
    assert all(re.search(r"Another run.*mirror BOTH", one["msg"]) for one in results if one.get("failed"))
    assert (kit.state(a, "BOTH")[2:], kit.state(b, "BOTH")[2:]) == ((True, []), (False, ["both.>"]))
    assert kit.wrong(publisher, kit.counted(b, ["BOTH"])) == {"missing": [], "twice": []}


def test_a_wrong_site_is_refused(sites: Sites, tmp_path: Path) -> None:
    result = run_module("jetstream_site_switch", kit.arguments(sites.standby, sites.standby, tmp_path))
    assert result["error"] == "wrong_domain"
    assert "this site (domain B)" in result["msg"]


@pytest.mark.slow
def test_a_consumer_that_does_not_answer_is_not_forgotten(server_version: str, tmp_path: Path) -> None:
    with Sites(server_version, size=3) as two:
        a, b = two.origin, two.standby
        assert isinstance(a, Cluster)
        kit.make(two, "WIDE", num_replicas=3)
        body = {"stream_name": "WIDE", "config": {"durable_name": "lone", "ack_policy": "explicit", "num_replicas": 1}}
        # The leafnodes end at n1.
        while (holder := oracle.ask(a, "CONSUMER.DURABLE.CREATE.WIDE.lone", body)["cluster"]["leader"]) == "n1":
            oracle.ask(a, "CONSUMER.DELETE.WIDE.lone")
        kit.remember(two)
        a.node(holder).kill()

        def has_leaders() -> bool:
            with contextlib.suppress(oracle.OracleError):
                asked = ("INFO", "STREAM.INFO.WIDE", "CONSUMER.INFO.WIDE.worker")
                return all((oracle.ask(a, one).get("cluster") or {"leader": "n1"}).get("leader") for one in asked)
            return False

        wait_for(has_leaders, 60, "new leaders")
        kit.remember(two)
        refused = run_module("jetstream_site_switch", kit.arguments(b, a, tmp_path))
        assert (refused["error"], "WIDE > lone" in refused["msg"]) == ("stream_unreachable", True)
        assert kit.state(a, "WIDE")[3] == ["wide.>"]
        result = kit.run("failover", b, a, tmp_path)
        assert warned(result, cause="no_response", stream="WIDE", consumer="lone")
        assert sorted(oracle.consumers(b, "WIDE")) == ["lone", "worker"]


@pytest.mark.slow
def test_no_consumer_comes_back_on_the_mirror_of_a_cluster(server_version: str, tmp_path: Path) -> None:
    with Sites(server_version, size=3) as sites:
        a, b = sites.origin, sites.standby
        kit.make(sites, "ORDERS", num_replicas=3)
        kit.publish(a, "orders.x", 1, 2, 3)
        kit.run("switch", b, a, tmp_path)
        # Five seconds after a restore, a cluster creates the consumers that it misses.
        time.sleep(7)
        assert (oracle.consumers(a, "ORDERS"), list(oracle.consumers(b, "ORDERS"))) == ({}, ["worker"])
