# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The permissions in docs/permissions.md are enough for a failover while the other site lives."""

from __future__ import annotations

import re
from pathlib import Path

from integration.cluster.kit import warned
from integration.site import promotion_kit as kit
from servers import User, oracle
from servers.ansible import run_module
from servers.sites import Sites

DOCUMENT = (Path(__file__).resolve().parents[3] / "docs" / "permissions.md").read_text(encoding="utf-8")
SECTION = DOCUMENT.partition("## Failover\n")[2].partition("\n#")[0]
ROWS = re.findall(r"^\| `([^`]+)` \| (.+) \| (.+) \|$", SECTION, re.MULTILINE)
STANDBY, ORIGIN = ([row[0] for row in ROWS if row[side] != "-"] for side in (1, 2))


def limited(subjects: list[str], domain: str) -> User:
    """A user who may publish on these subjects only. Requests with a domain have their own prefix."""
    allowed = [*subjects, *(one.replace("$JS.API.", f"$JS.{domain}.API.") for one in subjects)]
    return User("limited", permissions={"publish": {"allow": allowed}, "subscribe": {"allow": ["_INBOX.>"]}})


def test_the_documented_rights_are_enough(server_version: str, tmp_path: Path) -> None:
    there, here = {"users": (limited(ORIGIN, "A"),)}, {"users": (limited(STANDBY, "B"),)}
    with Sites(server_version, origin=there, standby=here) as sites:
        kit.make(sites, "ORDERS")
        origin = sites.origin.connection("limited")
        options = {"origin": origin, "safety_path": str(tmp_path / "kept")}
        result = run_module("jetstream_site_failover", {**sites.standby.connection("limited"), **options})
        if sites.standby.line < (2, 12):
            # There, only a restore can promote a mirror, and that needs more.
            assert (result["streams"][0]["error"], kit.state(sites.standby, "ORDERS")[2]) == ("permission_denied", True)
            return
        assert not result.get("failed"), result
        assert result["streams"][0]["consumers"][0]["name"] == "worker"
        assert list(oracle.consumers(sites.standby, "ORDERS")) == ["worker"]
        assert kit.state(sites.origin, "ORDERS")[3] == ["$NATSOPS.FENCED.ORDERS"]


def test_a_failover_that_may_not_compare_does_not_say_that_nothing_is_lost(server_version: str, tmp_path: Path) -> None:
    user = limited([one for one in ORIGIN if "MSG.GET" not in one], "A")
    with Sites(server_version, origin={"users": (user,)}) as sites:
        a, b = sites.origin, sites.standby
        kit.make(sites, "AGAIN")
        kit.publish(a, "again.old", *range(5))
        kit.wait_equal(a, b, "AGAIN")
        config = oracle.stream_info(a, "AGAIN")["config"]
        oracle.ask(a, "STREAM.DELETE.AGAIN")
        oracle.ask(a, "STREAM.CREATE.AGAIN", config)
        kit.publish(a, "again.new", *range(4))
        # The last run finds the stream promoted, and tells its loss again.
        for check in (True, False, False):
            result = kit.run("failover", b, a, tmp_path, origin=a.connection("limited"), check=check)
            assert result["lost"] == {"exact": False, "messages": 0}
            assert re.search(r"1 stream.*may be lost", result["msg"])
            assert "$JS.API.STREAM.MSG.GET.AGAIN" in warned(result, code="not_compared", cause="messages")
        assert kit.state(b, "AGAIN") == (5, 5, False, ["again.>"])
        assert kit.run("failover", b, a, tmp_path)["lost"] == {"exact": True, "messages": 4}
