# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check mode of the modules about two sites: it changes neither of them, and says what the real run then does."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from integration.site import mirror_kit
from servers import oracle
from servers.ansible import run_module
from servers.sites import ORIGIN, Sites
from tools import checkout

#: What a module does one after the other, and whether it changes something. Each acts on the standby site of then.
STEPS: tuple[tuple[str, dict[str, Any], bool], ...] = (
    ("mirror", {"origin_domain": ORIGIN}, True),
    ("mirror", {"origin_domain": ORIGIN}, False),
    ("sync", {}, True),
    ("info", {}, False),
    ("failover", {"wait": 3}, True),
    ("rejoin", {}, True),
)


def test_it_is_the_plan(sites: Sites, tmp_path: Path) -> None:
    a, b = sites.origin, sites.standby
    mirror_kit.create(a, "CHECKED")
    mirror_kit.consumer(a, "CHECKED", "worker")
    mirror_kit.publish(a, "checked.x", 20)
    for module, more, changes in STEPS:
        arguments = {**b.connection(), "origin": a.connection(), "streams": ["CHECKED"], **more}
        if module in ("failover", "rejoin"):
            arguments["safety_path"] = str(tmp_path / "kept")
        if module == "sync":
            mirror_kit.publish(a, "checked.x", 5)  # the first run has written down what there was
        if module != "mirror":
            mirror_kit.wait_copied(sites, "CHECKED")
        before = oracle.picture(a), oracle.picture(b)
        plan = run_module(f"jetstream_site_{module}", arguments, check=True)
        assert (oracle.picture(a), oracle.picture(b)) == before, module
        done = run_module(f"jetstream_site_{module}", arguments)
        assert not done.get("failed"), done
        assert (plan["changed"], done["changed"]) == (changes, changes), (module, plan, done)


def test_every_module_is_here() -> None:
    """A switch has its own test, because it needs publishers: test_a_switch_there_and_back."""
    modules = {path.stem for path in (checkout.ROOT / "plugins" / "modules").glob("jetstream_site_*.py")}
    assert {f"jetstream_site_{module}" for module, _more, _changes in STEPS} == modules - {"jetstream_site_switch"}
