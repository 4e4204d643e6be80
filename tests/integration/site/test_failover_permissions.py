# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The permissions in docs/permissions.md are enough for a failover while the other site lives."""

from __future__ import annotations

import re
from pathlib import Path

from integration.site import promotion_kit as kit
from servers import User, oracle
from servers.ansible import run_module
from servers.sites import Sites

DOCUMENT = (Path(__file__).resolve().parents[3] / "docs" / "permissions.md").read_text(encoding="utf-8")
SECTION = DOCUMENT.partition("## To take over from a site\n")[2].partition("\n## ")[0]
STANDBY, ORIGIN = (re.findall(r"^\| `([^`]+)` \|", text, re.MULTILINE) for text in SECTION.split("| subject |")[1:])


def limited(subjects: list[str], domain: str) -> User:
    """A user who may publish on these subjects only. Requests with a domain have their own prefix."""
    allowed = [*subjects, *(one.replace("$JS.API.", f"$JS.{domain}.API.") for one in subjects)]
    return User("limited", permissions={"publish": {"allow": allowed}, "subscribe": {"allow": ["_INBOX.>"]}})


def test_the_documented_rights_are_enough(server_version: str) -> None:
    there, here = {"users": (limited(ORIGIN, "A"),)}, {"users": (limited(STANDBY, "B"),)}
    with Sites(server_version, origin=there, standby=here) as sites:
        kit.make(sites, "ORDERS")
        origin = sites.origin.connection("limited")
        result = run_module("jetstream_site_failover", {**sites.standby.connection("limited"), "origin": origin})
        if sites.standby.line < (2, 12):
            # There, only a restore can promote a mirror, and that needs more.
            assert (result["streams"][0]["error"], kit.state(sites.standby, "ORDERS")[2]) == ("permission_denied", True)
            return
        assert not result.get("failed"), result
        assert result["streams"][0]["consumers"][0]["name"] == "worker"
        assert list(oracle.consumers(sites.standby, "ORDERS")) == ["worker"]
        assert kit.state(sites.origin, "ORDERS")[3] == ["$NATSOPS.FENCED.ORDERS"]
