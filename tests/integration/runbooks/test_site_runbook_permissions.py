# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The runbooks about sites run with exactly the rights that docs/permissions.md lists for them."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from integration.runbook import Runbooks
from integration.site import mirror_kit as kit
from servers import oracle
from servers.config import User
from servers.sites import Sites
from tools import checkout

DOCUMENT = (checkout.ROOT / "docs" / "permissions.md").read_text(encoding="utf-8")


def listed() -> list[str]:
    """The subjects of the section about these runbooks."""
    section = DOCUMENT.partition("## Site runbooks\n")[2].partition("\n#")[0]
    return re.findall(r"^(\$\S+)$", section, re.MULTILINE)


def of_modules(column: int) -> list[str]:
    """What site_sync (2) and site_info (3) always need on either site."""
    section = DOCUMENT.partition("## Mirroring\n")[2].partition("\n#")[0]
    rows = [[cell.strip(" `") for cell in line.strip("|").split("|")] for line in section.splitlines()]
    return [row[0] for row in rows if len(row) == 4 and row[column] in ("yes", "to check the link")]


def user(name: str, subjects: list[str]) -> User:
    """A user who may publish there, and get answers."""
    return User(name, "APP", {"publish": {"allow": subjects}, "subscribe": {"allow": ["_INBOX.>"]}})


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_all_runbooks(server_version: str, tmp_path: Path) -> None:
    assert len(listed()) > 8
    looks = sorted({*of_modules(2), *of_modules(3), "$SYS.REQ.USER.INFO"})
    users = {"users": (user("runs", listed()), user("looks", looks))}
    with Sites(server_version, origin=users, standby=users) as sites:
        kit.create(sites.origin, "ORDERS")
        kit.consumer(sites.origin, "ORDERS", "worker")
        kit.publish(sites.origin, "orders.x", 30)

        def books(name: str) -> Runbooks:
            # A server of the domain itself answers under the plain subjects.
            both = {
                variable: {key: value for key, value in site.connection(name).items() if key != "domain"}
                for variable, site in (("jetstream_site", sites.standby), ("jetstream_origin", sites.origin))
            }
            own = {"jetstream_origin_domain": "A", "jetstream_safety_path": str(tmp_path / "old")}
            return Runbooks(sites.standby, tmp_path, **both, **own)

        for name, verb, confirm in (
            ("runs", "setup", ""),
            ("looks", "sync", ""),
            ("looks", "status", ""),
            ("runs", "switch", "A"),
            ("runs", "failback", "A"),
            ("runs", "failover", "A"),
        ):
            own = {f"site_{verb}_confirm": confirm} if confirm else {}
            ran = books(name).run(f"site_{verb}", **own)
            assert (ran.code, ran.report["outcome"] in ("done", "nothing_to_do")) == (0, True), ran.output
            assert "ermission" not in ran.output, ran.output
        assert len(oracle.dump(sites.standby, "ORDERS")) == 30
