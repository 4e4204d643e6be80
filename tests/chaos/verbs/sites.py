# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Scenes of the verbs about a second site."""

from __future__ import annotations

import base64
import json

from chaos.scenes import STREAMS, Scene, Stage, consume, content, run, same
from integration import faults
from integration.site import promotion_kit
from servers import oracle, wait_for
from servers.sites import Sites


def take_over(stage: Stage, module: str) -> Scene:
    """The standby site takes over. Both sites never take the same subjects."""
    sites = stage.enter_context(Sites(stage.version))
    faults.fill(sites.origin, "A", 1000, message=100)
    consume(sites.origin, "A", "one", 4)
    wanted = content(sites.origin)
    run("site_mirror", **sites.options())
    promotion_kit.wait_equal(sites.origin, sites.standby, "A")
    promotion_kit.remember(sites)
    options = promotion_kit.arguments(sites.standby, sites.origin, stage.root)
    if module == "site_rejoin":
        run("site_failover", **options)

    def one_origin() -> None:
        sites.wait_joined()
        configs = [oracle.request(one, "STREAM.INFO.A").get("config", {}) for one in (sites.origin, sites.standby)]
        assert not all("A.>" in config.get("subjects", ()) for config in configs), "two sites take the messages"

    def done() -> None:
        one_origin()
        same({"A": content(sites.standby).get("A")}, wanted)
        if module != "site_failover":
            assert promotion_kit.state(sites.origin, "A")[2], "the old origin is no mirror"
            promotion_kit.wait_equal(sites.origin, sites.standby, "A")

    return Scene(module, options, done, one_origin, sites.standby)


def two_sites(stage: Stage) -> Sites:
    """The origin has two streams, and the second one is full. One consumer has read four messages."""
    sites = stage.enter_context(Sites(stage.version))
    faults.fill(sites.origin, "A", 1000, message=100)
    faults.fill(sites.origin, "B", 1000, message=100, max_msgs=10)
    consume(sites.origin, "A", "one", 4)
    return sites


def remembered(sites: Sites) -> int:
    """The position of that consumer, as the bucket of the standby site has it."""
    answer = oracle.ask(sites.standby, "STREAM.MSG.GET.KV_natsops-site", {"last_by_subj": "$KV.natsops-site.stream.A"})
    consumers = json.loads(base64.b64decode(answer["message"]["data"]))["consumers"]
    return next(int(one["ack_floor"]) for one in consumers if one["name"] == "one")


def mirror(stage: Stage, *, seed: bool = False) -> Scene:
    """A gets a mirror. `seed`: from a backup that lacks three messages. The mirror of B needs a new setting."""
    sites = two_sites(stage)
    run("site_mirror", **sites.options(streams=["B"]))
    oracle.ask(
        sites.origin, "STREAM.UPDATE.B", {**oracle.stream_info(sites.origin, "B")["config"], "description": "new"}
    )
    # After a restart, a mirror can ask its origin before the link is up. It asks again only after 30 s.
    options = sites.options(wait_timeout=90)
    if seed:
        run("account_backup", **sites.origin.connection(), path=stage.account, sets=True)
        faults.publish(sites.origin, "A", 3, 100, "new")
        options["seed"] = str(stage.account)
    wanted = content(sites.origin)

    def untouched() -> None:
        sites.wait_joined()
        same(content(sites.origin), wanted)

    def done() -> None:
        untouched()
        for name in STREAMS:
            assert promotion_kit.state(sites.standby, name)[2:] == (True, []), f"{name} is no mirror"
            promotion_kit.wait_equal(sites.origin, sites.standby, name)
            assert not oracle.consumers(sites.standby, name), "consumers of the backup are left on the mirror"
        assert oracle.stream_info(sites.standby, "B")["config"].get("description") == "new"
        assert remembered(sites) == 4

    return Scene("site_mirror", options, done, untouched, sites.standby)


def sync(stage: Stage) -> Scene:
    """The consumer of A has gone on, and the limit of B has removed three messages that its mirror still has."""
    sites = two_sites(stage)
    run("site_mirror", **sites.options())
    promotion_kit.wait_equal(sites.origin, sites.standby, "B")
    consume(sites.origin, "A", "one", 2)
    faults.publish(sites.origin, "B", 3, 100, "new")
    wait_for(lambda: promotion_kit.state(sites.standby, "B")[:2] == (13, 13), 20, "the mirror of B")
    wanted = content(sites.origin)

    def usable() -> None:
        sites.wait_joined()
        assert remembered(sites) in (4, 6)
        assert oracle.dump(sites.standby, "B")[-10:] == wanted["B"]["messages"], "the mirror lacks messages"

    def done() -> None:
        sites.wait_joined()
        same(content(sites.origin), wanted)
        assert remembered(sites) == 6
        for name in STREAMS:
            promotion_kit.wait_equal(sites.origin, sites.standby, name)

    options = {**sites.standby.connection(), "origin": sites.origin.connection()}
    return Scene("site_sync", options, done, usable, sites.standby)
