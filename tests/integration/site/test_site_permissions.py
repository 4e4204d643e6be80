# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The permissions in docs/permissions.md are enough for the modules about mirrors, and each of them is needed."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from integration.expect import run_here
from integration.site import mirror_kit as kit
from servers import User
from servers.sites import Sites

DOCUMENT = (Path(__file__).resolve().parents[3] / "docs" / "permissions.md").read_text(encoding="utf-8")
MODULES = ("site_mirror", "site_sync", "site_info")
SIDES = ("standby", "origin")


def tables() -> dict[str, dict[str, list[str]]]:
    """Side → module → the subjects that it always needs."""
    section = DOCUMENT.partition("## Mirroring\n")[2].partition("\n#")[0]
    found: dict[str, dict[str, list[str]]] = {}
    for side, text in zip(SIDES, section.split("| subject |")[1:], strict=True):
        rows = [[cell.strip(" `") for cell in line.strip("|").split("|")] for line in text.splitlines()[2:]]
        rows = [row for row in rows if len(row) == 1 + len(MODULES)]
        found[side] = {
            module: [row[0] for row in rows if row[column] == "yes"] for column, module in enumerate(MODULES, 1)
        }
    return found


NEEDED = tables()
CASES = [(side, module, subject) for side in SIDES for module in MODULES for subject in NEEDED[side][module]]


def users(side: str) -> tuple[User, ...]:
    """For each module: one user with all that it needs, and one without each subject."""
    found = []
    for module, subjects in NEEDED[side].items():
        for left_out in ("", *subjects):
            allowed = [subject for subject in subjects if subject != left_out]
            name = f"{module}-{subjects.index(left_out) if left_out else 'all'}"
            rights = {"publish": {"allow": allowed}, "subscribe": {"allow": ["_INBOX.>"]}}
            found.append(User(name, permissions=rights))
    return tuple(found)


@pytest.fixture(scope="module")
def sites(server_version: str) -> Iterator[Sites]:
    with Sites(server_version, origin={"users": users("origin")}, standby={"users": users("standby")}) as running:
        kit.create(running.origin, "ORDERS")
        kit.consumer(running.origin, "ORDERS", "worker")
        kit.publish(running.origin, "orders.x", 3)
        kit.mirror(running)
        yield running


def run(sites: Sites, module: str, standby: str, origin: str) -> dict[str, Any]:
    options = {**sites.standby.connection(standby), "origin": sites.origin.connection(origin)}
    return run_here(f"jetstream_{module}", {**options, **({"origin_domain": "A"} if module == "site_mirror" else {})})


def test_what_is_needed_is_enough(sites: Sites) -> None:
    for module in MODULES:
        result = run(sites, module, f"{module}-all", f"{module}-all")
        assert not result.get("failed"), result
    assert [one["state"] for one in result["streams"]] == ["current"]


@pytest.mark.parametrize(("side", "module", "subject"), CASES)
def test_one_that_is_missing(sites: Sites, side: str, module: str, subject: str) -> None:
    if subject.endswith("STREAM.CREATE.*"):
        kit.create(sites.origin, "NEW")
    lacking = f"{module}-{NEEDED[side][module].index(subject)}"
    names = {one: lacking if one == side else f"{module}-all" for one in SIDES}
    result = run(sites, module, **names)
    assert result["failed"], result
    assert subject.rstrip("*>").lower() in result["msg"].lower(), result["msg"]
    assert "permission" in result["msg"]
