# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Exactly one site takes the messages of a stream, also after runs that broke off, and under a declaration."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from integration.expect import run_here
from integration.site import promotion_kit as kit
from servers import oracle
from servers.ansible import run_module
from servers.config import User
from servers.sites import Sites

pytestmark = pytest.mark.lines


def made(sites: Sites, name: str) -> dict[str, Any]:
    """Make a stream of five messages with its mirror; returns the option that chooses it."""
    kit.make(sites, name)
    kit.publish(sites.origin, f"{name.lower()}.x", *range(5))
    kit.wait_equal(sites.origin, sites.standby, name)
    return {"streams": [name]}


def test_a_declaration_makes_no_second_origin(sites: Sites, tmp_path: Path) -> None:
    a, b = sites.origin, sites.standby
    chosen = made(sites, "DECLARED")
    declared = {**a.connection(), "name": "DECLARED", "subjects": ["declared.>"], "purge_unset": True}
    kit.run("failover", b, a, tmp_path, **chosen)
    assert run_here("jetstream_stream", declared)["error"] == "stream_on_other_site"
    assert kit.state(a, "DECLARED")[3] == ["$NATSOPS.FENCED.DECLARED"]
    kit.run("rejoin", b, a, tmp_path, **chosen)
    assert run_here("jetstream_stream", declared)["error"] == "stream_on_other_site"
    assert kit.state(a, "DECLARED")[2:] == (True, [])


@pytest.mark.parametrize("old", ["fenced", "deleted"])
def test_a_failback_that_broke_off_leaves_the_live_stream_alone(sites: Sites, tmp_path: Path, old: str) -> None:
    a, b, name = sites.origin, sites.standby, f"BACK{old.upper()}"
    chosen = made(sites, name)
    kit.run("switch", b, a, tmp_path, **chosen)
    kit.wait_equal(a, b, name)
    # This is a switch back without its last step: the second site is fenced, and is not a mirror yet.
    kit.run("failover", a, b, tmp_path, **chosen)
    kit.publish(a, f"{name.lower()}.new", 5, 6)
    if old == "deleted":
        oracle.ask(b, f"STREAM.DELETE.{name}")
    for module in ("failover", "switch"):
        run_module(f"jetstream_site_{module}", kit.arguments(b, a, tmp_path, **chosen))
    again = kit.run("rejoin", b, a, tmp_path, **chosen)
    assert (again["changed"], [one["successor"] for one in again["streams"]]) == (False, [name])
    assert kit.state(a, name) == (7, 7, False, [f"{name.lower()}.>"])
    kit.run("switch", a, b, tmp_path, **chosen)
    kit.wait_equal(a, b, name)
    assert kit.state(b, name) == (7, 7, True, [])
    assert run_module("jetstream_site_rejoin", kit.arguments(b, a, tmp_path, **chosen))["error"] == "nothing_promoted"


def test_a_rejoin_in_the_wrong_direction_is_refused(sites: Sites, tmp_path: Path) -> None:
    a, b = sites.origin, sites.standby
    chosen = made(sites, "TWICE")
    kit.run("switch", b, a, tmp_path, **chosen)
    kit.wait_equal(a, b, "TWICE")
    kit.run("failover", a, b, tmp_path, **chosen)
    # So the second site is if it was dead during that failover.
    kit.reopen(b, "TWICE")
    result = run_module("jetstream_site_rejoin", kit.arguments(b, a, tmp_path, **chosen))
    assert (result["error"], "Swap" in result["msg"]) == ("sites_diverged", True)
    assert kit.state(a, "TWICE")[2:] == (False, ["twice.>"])


def test_a_rejoin_that_broke_off_still_tells_the_split_brain(sites: Sites, tmp_path: Path) -> None:
    a, b = sites.origin, sites.standby
    chosen = made(sites, "TOLD")
    kit.run("failover", b, a, tmp_path, **chosen)
    kit.publish(a, "$NATSOPS.FENCED.TOLD", 100, 101)
    saved = kit.run("rejoin", b, a, tmp_path, **chosen)["streams"][0]["saved"]
    # As after a kill behind the restore: the mirror has its old consumer, and its site remembers nothing.
    oracle.ask(a, "STREAM.DELETE.KV_natsops-site")
    body = {"stream_name": "TOLD", "config": {"durable_name": "worker", "ack_policy": "explicit"}}
    oracle.ask(a, "CONSUMER.DURABLE.CREATE.TOLD.worker", body)
    for _state in ("restored", "deleted"):
        done = kit.run("rejoin", b, a, tmp_path, **chosen)
        assert (done["changed"], done["diverged_messages"]) == (True, 2)
        assert Path(done["streams"][0]["saved"]).parent == Path(saved).parent
        assert oracle.consumers(a, "TOLD") == {}
        kit.wait_equal(a, b, "TOLD")
        assert not kit.run("rejoin", b, a, tmp_path, **chosen)["changed"]
        oracle.ask(a, "STREAM.DELETE.TOLD")


@pytest.mark.parametrize(("old", "common_seq", "own"), [("gaps", 5, 2), ("recreated", 0, 3)])
def test_a_rejoin_that_broke_off_counts_as_the_first_run(
    sites: Sites, tmp_path: Path, old: str, common_seq: int, own: int
) -> None:
    a, b, name = sites.origin, sites.standby, old.upper()
    chosen = made(sites, name)
    kit.run("failover", b, a, tmp_path, **chosen)
    if old == "recreated":
        config = oracle.stream_info(a, name)["config"]
        oracle.ask(a, f"STREAM.DELETE.{name}")
        oracle.ask(a, f"STREAM.CREATE.{name}", config)
    kit.publish(a, f"$NATSOPS.FENCED.{name}", 100, 101, 102)
    if old == "gaps":
        oracle.ask(a, f"STREAM.MSG.DELETE.{name}", {"seq": 7})
    first = kit.run("rejoin", b, a, tmp_path, **chosen)["streams"][0]
    # As after a kill behind the deletion of the old stream.
    oracle.ask(a, f"STREAM.DELETE.{name}")
    second = kit.run("rejoin", b, a, tmp_path, **chosen)["streams"][0]
    assert [(one["common_seq"], one["diverged_messages"]) for one in (first, second)] == [(common_seq, own)] * 2
    assert second["saved"] == first["saved"]


def test_a_fence_that_fails_does_not_lift_the_others(server_version: str, tmp_path: Path) -> None:
    denied = ["$JS.API.STREAM.UPDATE.STUBBORN", "$JS.A.API.STREAM.UPDATE.STUBBORN"]
    with Sites(server_version, origin={"users": (User("limited", permissions={"publish": {"deny": denied}}),)}) as two:
        a, b = two.origin, two.standby
        for name in ("EARLIER", "STUBBORN", "WAITING"):
            kit.make(two, name)
        kit.run("failover", b, a, tmp_path, streams=["EARLIER"])
        kit.reopen(a, "EARLIER")
        result = run_module("jetstream_site_failover", kit.arguments(b, a, tmp_path, origin=a.connection("limited")))
        assert (result["error"], "Nothing was promoted." in result["msg"]) == ("origin_not_fenced", True)
        assert kit.state(a, "EARLIER")[3] == ["$NATSOPS.FENCED.EARLIER"]
        assert kit.state(a, "WAITING")[3] == ["waiting.>"]
