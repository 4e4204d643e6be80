# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A site operation deletes a stream only if its mirror fits, and if no application has written to it meanwhile."""

from __future__ import annotations

import os
import signal
from pathlib import Path
from typing import Any

import pytest

from chaos.driver import Point, drive
from integration import rounds
from integration.restore.test_eager_applications import Eager
from integration.site import promotion_kit as kit
from servers import oracle, wait_for
from servers.ansible import run_module
from servers.sites import Sites

pytestmark = pytest.mark.lines
MIB = 1 << 20
CONFIG = {"name": "A", "subjects": ["a.>"]}
QUOTA = {"accounts": {"APP": {"jetstream": {"max_file": 40 * MIB}}}}
SERVER_LIMIT = {"max_file": 40 * MIB}


def mirrored(sites: Sites, **config: Any) -> None:
    kit.make(sites, "A", **config)
    kit.publish(sites.origin, "a.x", 1, 2, 3)
    kit.wait_equal(sites.origin, sites.standby, "A")


def with_application(
    module: str, sites: Sites, path: Path, point: str, *, reserved: bool, **more: Any
) -> tuple[Any, Eager]:
    """Run a module. At one point, the application of the old site redeclares its stream and publishes.

    Unless `reserved`, somebody has just deleted the reservation of the fence.
    """
    app = Eager(sites.origin, CONFIG, publishes=True, verb="UPDATE")

    def at(reached: Point, _running: Any) -> str:
        if reached.name.endswith(point) and not app.turns:
            if not reserved:
                kit.unreserve(sites.origin, "A")
            app.once()
        return ""

    result = drive(f"site_{module}", kit.arguments(sites.standby, sites.origin, path, **more), at)
    assert app.turns
    return result, app


@pytest.mark.parametrize("copy", [False, True], ids=["restore", "copy"])
@pytest.mark.parametrize(
    ("point", "reserved"),
    [
        *(
            (one, reserved)
            for one in ("trial.create:STREAM.CREATE#1", "STREAM.SNAPSHOT#1")
            for reserved in (False, True)
        ),
        ("if_there:STREAM.DELETE#1", True),
    ],
)
def test_a_rejoin_keeps_what_the_old_site_acknowledges(
    server_version: str, tmp_path: Path, copy: bool, point: str, reserved: bool
) -> None:
    with Sites(server_version) as sites:
        mirrored(sites)
        kit.run("failover", sites.standby, sites.origin, tmp_path)
        # Otherwise the new site would store the message too.
        promoted = oracle.stream_info(sites.standby, "A")["config"]
        oracle.ask(sites.standby, "STREAM.UPDATE.A", {**promoted, "subjects": ["b.>"]})
        result, app = with_application("rejoin", sites, tmp_path, point, reserved=reserved, copy_over_link=copy)
        assert bool(result.get("failed")) == bool(app.acknowledged) != reserved, result
        assert app.acknowledged <= set(kit.counted(sites.origin, ["A"]))
        assert kit.run("rejoin", sites.standby, sites.origin, tmp_path)["diverged_messages"] == len(app.acknowledged)
        assert not [name for name in oracle.stream_names(sites.origin) if "probe" in name]


@pytest.mark.min_server("2.12")
def test_a_failover_notices_a_lifted_fence(server_version: str, tmp_path: Path) -> None:
    with Sites(server_version) as sites:
        mirrored(sites)
        result, _app = with_application("failover", sites, tmp_path, "by_update:STREAM.UPDATE.answer#1", reserved=False)
        assert (result.get("failed"), result["streams"][0].get("error")) == (True, "fence_lifted"), result
        assert kit.state(sites.origin, "A") == (4, 4, False, ["$NATSOPS.FENCED.A"])
        assert kit.run("failover", sites.standby, sites.origin, tmp_path)["lost"] == {"exact": True, "messages": 1}


@pytest.mark.parametrize("limit", [QUOTA, SERVER_LIMIT], ids=["account", "server"])
def test_a_rejoin_keeps_a_stream_whose_mirror_does_not_fit(server_version: str, tmp_path: Path, limit: Any) -> None:
    with Sites(server_version, origin=limit) as sites:
        old, new = sites.origin, sites.standby
        mirrored(sites)
        kit.run("failover", new, old, tmp_path)
        rounds.publish(new, "a.x", *[bytes(MIB // 2)] * 90)
        before = oracle.picture(old, ["A"])
        assert rounds.warned(kit.run("rejoin", new, old, tmp_path, check=True), cause="mirror_refused")
        result = run_module("jetstream_site_rejoin", kit.arguments(new, old, tmp_path, copy_over_link=True))
        assert result["streams"][0].get("error") == "insufficient_resources", result
        assert oracle.picture(old, ["A"]) == before
        oracle.ask(new, "STREAM.PURGE.A", {"keep": 2})
        kit.run("rejoin", new, old, tmp_path, copy_over_link=True)
        kit.wait_equal(old, new, "A")


def test_a_switchover_refuses_before_the_fence(server_version: str, tmp_path: Path) -> None:
    with Sites(server_version) as sites:
        mirrored(sites)
        sites.origin.setup.options.extra["accounts"] = {"APP": {"jetstream": {"max_bytes_required": True}}}
        sites.origin.write_config()
        os.kill(sites.origin.pid, signal.SIGHUP)
        # A reload drops clients that have not logged in yet.
        wait_for(lambda: "Reloaded server configuration" in sites.origin.log(), 30, "the reload")
        assert oracle.ask(sites.origin, "INFO")["limits"]["max_bytes_required"]
        for check in (True, False):
            result = run_module(
                "jetstream_site_switch", kit.arguments(sites.standby, sites.origin, tmp_path), check=check
            )
            assert (result.get("error"), result["changed"]) == ("invalid_config", False), result
        assert kit.state(sites.origin, "A") == (3, 3, False, ["a.>"])


def test_a_mirror_that_cannot_be_created_is_rolled_back(server_version: str, tmp_path: Path) -> None:
    with Sites(server_version) as sites:
        mirrored(sites)
        kit.run("failover", sites.standby, sites.origin, tmp_path)
        options = kit.arguments(sites.standby, sites.origin, tmp_path, copy_over_link=True)
        result = drive("site_rejoin", options, lambda point, _running: "timeout" * ("create_empty:" in point.name))
        assert result["failed"]
        assert kit.state(sites.origin, "A") == (3, 3, False, ["$NATSOPS.FENCED.A"])
