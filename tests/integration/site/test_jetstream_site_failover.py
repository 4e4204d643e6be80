# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The loss of a site while applications publish: the other one takes over, and says what may be lost."""

from __future__ import annotations

import hashlib
import socket
import time
from pathlib import Path
from typing import Any

import pytest

from integration.cluster.kit import warned
from integration.site import promotion_kit as kit
from integration.traffic import Publisher, Worker
from servers import oracle, wait_for
from servers.ansible import run_module
from servers.sites import Sites

pytestmark = pytest.mark.lines
NAMES = ("ONE", "TWO")


def subject(number: int) -> str:
    """The subjects of both streams in turn."""
    return f"{NAMES[number % 2].lower()}.x"


def failover(sites: Sites, path: Path, **more: Any) -> dict[str, Any]:
    """Run the module for the standby site, failed or not."""
    return run_module("jetstream_site_failover", kit.arguments(sites.standby, sites.origin, path, wait=3, **more))


def test_a_living_origin_behind_a_cut_link_is_fenced(sites: Sites, tmp_path: Path) -> None:
    """It names exactly what never came over the link."""
    a, b = sites.origin, sites.standby
    kit.make(sites, "CUT")
    with Publisher(a, "cut.x", headers=kit.ids) as publisher:
        publisher.wait(20)
        sites.link.cut()
        publisher.wait(20)
        result = failover(sites, tmp_path, streams=["CUT"])
        sites.link.resume()
        sites.wait_joined()
        publisher.wait(10)
    assert not result.get("failed"), result
    assert result["other_site"] == {"name": "A", "answers": True}
    (stream,) = result["streams"]
    lost = stream["lost"]
    found = kit.counted(b, ["CUT"])
    missing = kit.wrong(publisher, found)["missing"]
    assert lost["exact"]
    assert lost["ranges"] == [[stream["last_seq"] + 1, stream["last_seq"] + lost["messages"]]]
    assert len(missing) == lost["messages"] >= 20
    assert kit.state(a, "CUT")[3] == ["$NATSOPS.FENCED.CUT"]
    assert kit.state(b, "CUT")[2:] == (False, ["cut.>"])


def test_an_origin_that_was_created_again_is_not_taken_for_copied(sites: Sites, tmp_path: Path) -> None:
    """The mirror has the same sequences and more, but other messages."""
    a, b = sites.origin, sites.standby
    kit.make(sites, "AGAIN")
    kit.publish(a, "again.old", *range(30))
    kit.wait_equal(a, b, "AGAIN")
    config = oracle.stream_info(a, "AGAIN")["config"]
    oracle.ask(a, "STREAM.DELETE.AGAIN")
    oracle.ask(a, "STREAM.CREATE.AGAIN", config)
    kit.publish(a, "again.new", *range(4))
    for check in (True, False):
        result = kit.run("failover", b, a, tmp_path, streams=["AGAIN"], check=check)
        assert result["streams"][0]["lost"]["ranges"] == [[1, 4]]
        assert warned(result, code="sites_diverged", cause="origin_recreated", first_seq=1)
    assert {message.subject for message in oracle.dump(b, "AGAIN")} == {"again.old"}
    assert kit.run("failover", b, a, tmp_path, streams=["AGAIN"])["streams"][0]["lost"]["messages"] == 4


def test_a_slow_link_brings_what_came_until_the_fence(sites: Sites, tmp_path: Path) -> None:
    kit.make(sites, "SLOW")
    with Publisher(sites.origin, "slow.x", headers=kit.ids) as publisher:
        publisher.wait(20)
        wait_for(lambda: kit.state(sites.standby, "SLOW")[1], 20, "the mirror")
        sites.link.set_delay(0.5)
        try:
            result = kit.run("failover", sites.standby, sites.origin, tmp_path, streams=["SLOW"])
        finally:
            sites.link.set_delay(0.0)
        publisher.wait(5)
    assert result["streams"][0]["lost"]["messages"] == 0
    assert kit.wrong(publisher, kit.counted(sites.standby, ["SLOW"]))["missing"] == []


def test_the_origin_dies_while_applications_publish(sites: Sites, tmp_path: Path) -> None:
    a, b = sites.origin, sites.standby
    for name in NAMES:
        kit.make(sites, name)
    chosen: dict[str, Any] = {"streams": [*NAMES]}
    with Publisher(b, subject, headers=kit.ids, pause=0.001) as publisher:
        with Worker(a, "ONE", "worker") as worker:
            publisher.wait(100)
            kit.remember(sites)
            publisher.wait(100)
        a.kill()
        refused = failover(sites, tmp_path, **chosen, confirm="B")
        assert refused["error"] == "site_not_confirmed"
        assert "confirm: A" in refused["msg"]
        assert kit.state(b, "ONE")[2] is True
        result = failover(sites, tmp_path, **chosen, confirm="A")
        assert not result.get("failed"), result
        publisher.wait(100)
    found = kit.counted(b, NAMES)
    wrong = kit.wrong(publisher, found)
    assert len(wrong["twice"]) <= 1  # its acknowledgement was lost with the site, so it was sent again
    assert not result["lost"]["exact"]
    one = result["streams"][0]
    assert one["lost"]["ranges"] == [[one["last_seq"] + 1, 0]]
    again = failover(sites, tmp_path, **chosen, confirm="A")  # the report of a killed run is lost, too
    assert (again["changed"], again["streams"][0]["lost"]["ranges"]) == (False, one["lost"]["ranges"])
    assert not again["lost"]["exact"]
    (consumer,) = one["consumers"]
    assert 1 < consumer["start"] <= max(worker.taken) + 1
    with Worker(b, "ONE", "worker", batch=50) as other:
        wait_for(lambda: kit.state(b, "ONE")[1] in other.taken, 60, "the worker to catch up")
    assert set(worker.taken) | set(other.taken) == {message.seq for message in oracle.dump(b, "ONE")}
    assert len(set(worker.taken) & set(other.taken)) <= consumer["again"]

    # The site comes back and takes messages again: a second run fences it.
    kit.restart(a, sites)
    assert kit.state(a, "ONE")[3] == ["one.>"]
    again = failover(sites, tmp_path, **chosen)
    assert again["changed"], again
    assert kit.state(a, "ONE")[3] == ["$NATSOPS.FENCED.ONE"]
    assert not failover(sites, tmp_path, **chosen)["changed"]
    copied = {one["stream"]: one["lost"]["ranges"][0][0] - 1 for one in result["streams"]}
    assert wrong["missing"] == kit.left_behind(sites, publisher, copied)


def test_thirty_busy_streams_lose_only_what_the_result_names(server_version: str, tmp_path: Path) -> None:
    """The link breaks first, so each stream has acknowledged messages that the standby site never got."""
    names = [f"BUSY{number}" for number in range(30)]
    with Sites(server_version) as sites:
        for name in names:
            kit.make(sites, name)
        with Publisher(sites.origin, lambda number: f"busy{number % 30}.x", headers=kit.ids, pause=0.0005) as publisher:
            publisher.wait(600)
            kit.remember(sites)
            began, before = time.monotonic(), publisher.count
            publisher.wait(900)
            rate = (publisher.count - before) / (time.monotonic() - began)
            sites.link.cut()
            publisher.wait(90)
            sites.origin.kill()
        result = kit.run("failover", sites.standby, sites.origin, tmp_path, confirm="A", wait=3)
        print(f"{rate:.0f} messages a second; the failover took {result['duration']} s")
        assert {one["stream"] for one in result["streams"]} == set(names)
        for one in result["streams"]:
            numbers = range(names.index(one["stream"]), publisher.count, 30)
            sent = [hashlib.sha256(b"live %d" % number).hexdigest() for number in numbers]
            ((first_lost, _open_end),) = one["lost"]["ranges"]
            assert 1 < first_lost <= len(sent)
            assert [message.sha256 for message in oracle.dump(sites.standby, one["stream"])] == sent[: first_lost - 1]


def test_a_site_that_returns_during_the_watch_is_fenced(sites: Sites, tmp_path: Path) -> None:
    a, b = sites.origin, sites.standby
    kit.make(sites, "BACK")
    kit.remember(sites)
    a.kill()
    with socket.create_server(("127.0.0.1", a.port)) as listener:
        running = kit.begin("failover", b, a, tmp_path, streams=["BACK"], wait=60)
        # The site returns only after the module has failed to reach it.
        listener.accept()[0].close()
    kit.restart(a, sites)
    result = running.wait()
    assert not result.get("failed"), result
    assert result["other_site"]["answers"]
    assert kit.state(a, "BACK")[3] == ["$NATSOPS.FENCED.BACK"]
    assert kit.state(b, "BACK")[2:] == (False, ["back.>"])


def test_wrong_addresses_do_not_hide_a_living_site(sites: Sites, tmp_path: Path) -> None:
    """The link still leads there, so the site is found and fenced."""
    kit.make(sites, "HIDDEN")
    origin = {**sites.origin.connection(), "servers": ["nats://127.0.0.1:1"]}
    arguments = kit.arguments(sites.standby, sites.origin, tmp_path, streams=["HIDDEN"], wait=3)
    result = run_module("jetstream_site_failover", {**arguments, "origin": origin})
    assert not result.get("failed"), result
    assert result["streams"][0]["fence"] == "subjects"
    assert kit.state(sites.origin, "HIDDEN")[3] == ["$NATSOPS.FENCED.HIDDEN"]
