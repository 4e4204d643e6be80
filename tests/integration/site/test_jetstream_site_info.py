# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""jetstream_site_info: the lag of a mirror is proven by its origin. What a mirror says about itself is never enough."""

from __future__ import annotations

import re
from typing import Any

import pytest

from integration.site import mirror_kit as kit
from integration.traffic import Publisher
from servers import oracle
from servers.server import Server, wait_for
from servers.sites import Sites


def mirrored(sites: Sites, name: str, count: int = 20, **config: Any) -> None:
    """A stream with messages and its mirror, which has all of them."""
    kit.create(sites.origin, name, **config)
    kit.publish(sites.origin, f"{name.lower()}.x", count)
    assert kit.mirror(sites, streams=[name])["changed"] is True
    kit.wait_copied(sites, name)


@pytest.mark.lines
def test_equal_streams_are_proven(sites: Sites) -> None:
    mirrored(sites, "EQUAL")
    for direct in (True, False):
        found = kit.info(sites, "EQUAL", direct=direct)
        assert (found["state"], found["proven"], found["lag_messages"], found["lag_seconds"]) == ("current", True, 0, 0)
        assert (found["last_seq"], found["origin_last_seq"], found["findings"]) == (20, 20, [])
        assert found["heard"] < 5


def test_a_busy_stream_with_limits_is_never_called_diverged(sites: Sites) -> None:
    mirrored(sites, "BUSY", max_msgs=30)
    with Publisher(sites.origin, lambda _number: "busy.x", pause=0.001) as publisher:
        publisher.wait(100)
        states = {kit.info(sites, "BUSY")["state"] for _time in range(4)}
    assert states <= {"current", "behind"}


@pytest.mark.lines
def test_messages_that_the_origin_deleted(sites: Sites) -> None:
    mirrored(sites, "PURGED")
    oracle.ask(sites.origin, "STREAM.PURGE.PURGED", {"keep": 5})
    found = kit.info(sites, "PURGED")
    assert (found["state"], found["proven"], found["findings"]) == ("purged", True, ["mirror_purged"])
    assert "15 messages" in found["reason"]
    oracle.ask(sites.standby, "STREAM.PURGE.PURGED", {"seq": 16})
    assert kit.info(sites, "PURGED")["state"] == "current"
    # A deleted last message never arrives, and nothing is missing.
    kit.publish(sites.origin, "purged.x", 1)
    kit.wait_copied(sites, "PURGED")
    oracle.ask(sites.origin, "STREAM.MSG.DELETE.PURGED", {"seq": 21})
    assert kit.info(sites, "PURGED")["lag_messages"] == 0


@pytest.mark.lines
def test_an_interrupted_link(sites: Sites) -> None:
    """The mirror says lag 0 and no error all the time."""
    mirrored(sites, "CUT")
    sites.link.cut()
    kit.publish(sites.origin, "cut.x", 5)
    try:
        told = oracle.stream_info(sites.standby, "CUT")["mirror"]
        stalled = kit.info(sites, "CUT")
        silent = kit.info(sites, "CUT", direct=False)
    finally:
        kit.resume(sites)
    assert (told["lag"], told.get("error")) == (0, None)
    assert (stalled["state"], stalled["lag_messages"], stalled["findings"]) == ("stalled", 5, ["mirror_stalled"])
    assert stalled["lag_seconds"] > 0
    assert "$JS.A.API" in stalled["reason"]
    assert (silent["state"], silent["proven"], silent["lag_messages"]) == ("silent", False, None)
    assert (silent["answers"], silent["findings"]) == (False, ["mirror_silent"])
    wait_for(lambda: kit.info(sites, "CUT")["state"] == "current", 30, "the mirror goes on")


def test_a_link_that_works_in_one_direction(sites: Sites) -> None:
    mirrored(sites, "ONEWAY")
    sites.link.stall("down")
    kit.publish(sites.origin, "oneway.x", 3)
    try:
        found = kit.info(sites, "ONEWAY")
    finally:
        kit.resume(sites)
    assert (found["state"], found["lag_messages"]) == ("stalled", 3), found


def test_a_slow_link_is_no_fault(sites: Sites) -> None:
    mirrored(sites, "SLOW")
    sites.link.set_delay(0.4)
    kit.publish(sites.origin, "slow.x", 3)
    try:
        found = kit.info(sites, "SLOW")
    finally:
        kit.resume(sites)
    assert found["state"] in ("current", "behind"), found


@pytest.mark.lines
def test_an_origin_that_was_created_again(sites: Sites) -> None:
    mirrored(sites, "AGAIN")
    oracle.ask(sites.origin, "STREAM.DELETE.AGAIN")
    assert kit.info(sites, "AGAIN")["state"] == "missing"
    kit.create(sites.origin, "AGAIN")
    kit.publish(sites.origin, "again.y", 25)
    found = kit.info(sites, "AGAIN")
    assert (found["state"], found["proven"], found["findings"]) == ("diverged", False, ["mirror_diverged"]), found


def test_a_stream_that_takes_messages_on_both_sites(sites: Sites) -> None:
    kit.create(sites.origin, "BOTH", subjects=["both.>"])
    kit.publish(sites.origin, "both.x", 3)
    kit.mirror(sites, streams=["BOTH"])
    kit.wait_copied(sites, "BOTH")
    if sites.standby.line < (2, 12):
        return  # older servers cannot make a stream of a mirror
    config = oracle.stream_info(sites.standby, "BOTH")["config"]
    del config["mirror"]
    oracle.ask(sites.standby, "STREAM.UPDATE.BOTH", {**config, "subjects": ["both.>"]})
    found = kit.info(sites, "BOTH")
    assert (found["state"], found["findings"]) == ("split", ["mirror_split"]), found


def test_a_silent_site(server_version: str) -> None:
    with Sites(server_version) as sites:
        mirrored(sites, "ORDERS")
        kit.publish(sites.origin, "orders.x", 5)
        kit.wait_copied(sites, "ORDERS")
        kit.run("sync", sites)
        assert isinstance(sites.origin, Server)
        sites.origin.kill()
        told = oracle.stream_info(sites.standby, "ORDERS")["mirror"]
        found = kit.info(sites, "ORDERS")
    assert (told["lag"], told.get("error")) == (0, None)
    assert (found["state"], found["proven"], found["lag_messages"], found["answers"]) == ("silent", False, None, False)
    assert re.search(r"origin\D+25\D+mirror\D+25\b", found["reason"])
