# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Operator mode with client certificates: the heavy runbooks, with an account given by name, ID or label."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from integration import rounds
from integration.cluster import kit
from integration.runbook import Runbooks
from integration.runbooks import test_outages as outages
from integration.runbooks.test_account_names import TEAM, ident, ok, runbooks
from servers import oracle, wait_for
from servers.config import User

CALLED = pytest.mark.parametrize("called", ["name", "id", "label"])
pytestmark = [pytest.mark.slow, pytest.mark.timeout(1200)]


class Team:
    """A cluster in operator mode, a client of the account, and runbooks that call the account as asked."""

    def __init__(self, make_cluster: Any, apps: list[kit.App], home: Path, called: str, **options: Any) -> None:
        users = (User("team", TEAM),)
        self.cluster = make_cluster(auth="jwt", tls="mutual", users=users, tags=kit.tags(4), **options)
        apps.append(kit.App(self.cluster, "team"))
        self.app = apps[-1]
        self.ident = ident(self.cluster, "team")
        self.name = {"name": TEAM, "id": self.ident, "label": "tenant-7"}[called]
        self.home = home

    def stock(self, alone: str) -> None:
        """A replicated stream, and one with its only copy on a server."""
        self.app.stream("MANY", 3)
        self.app.stream("ONE", 1, on=alone)
        config = self.app.api("STREAM.INFO.ONE")["config"]
        config.pop("placement")
        assert "error" not in self.app.api("STREAM.UPDATE.ONE", config)
        for name in ("MANY", "ONE"):
            self.app.fill(name, 25)
        kit.not_leader(self.cluster, alone)

    def books(self) -> Runbooks:
        """The runbooks, with the servers that run now."""
        return runbooks(self.cluster, self.home, {"team": self.name})

    def whole(self) -> None:
        """Every acknowledged message is there."""
        assert self.app.lost("MANY") == self.app.lost("ONE") == []


@CALLED
@pytest.mark.parametrize("version", ["2.15.4", "2.12.15"])
def test_evacuate(make_cluster: Any, apps: list[kit.App], tmp_path: Path, called: str, version: str) -> None:
    team = Team(make_cluster, apps, tmp_path, called, size=4, version=version)
    team.stock("n2")
    done = ok(team.books().run("evacuate", evacuate_server="n2", evacuate_confirm="n2")).report
    assert done["outcome"] == "done", done
    assert team.cluster.node("n2").monitor("/jsz")["streams"] == 0
    team.whole()


@CALLED
def test_salvage(make_cluster: Any, apps: list[kit.App], tmp_path: Path, called: str) -> None:
    team = Team(make_cluster, apps, tmp_path, called, size=4, version="2.12.15")
    team.stock("n2")
    node = team.cluster.node("n2")
    node.stop()
    own = {
        "salvage_server": "n2",
        "salvage_store": str(node.store),
        "salvage_path": str(tmp_path / "salvaged"),
        "salvage_server_binary": str(node.program),
    }
    done = ok(team.books().run("salvage", **own, salvage_confirm_dead="n2")).report
    assert done["outcome"] == "done", done
    assert not [one for one in done["warning_details"] if one["cause"] == "not_on_disk"], done
    team.whole()


@CALLED
def test_quorum_loss(make_cluster: Any, apps: list[kit.App], tmp_path: Path, called: str) -> None:
    team = Team(make_cluster, apps, tmp_path, called, size=3, version="2.15.4")
    team.stock("n2")
    ok(team.books().run("backup"))
    for name in ("n2", "n3"):
        team.cluster.node(name).kill()
    dead = ["n2", "n3"]
    own = {"quorum_loss_dead": dead, "quorum_loss_confirm_dead": dead, "jetstream_save_path": str(tmp_path / "saved")}
    done = ok(team.books().run("quorum_loss", **own)).report
    assert done["outcome"] == "done", done
    team.whole()


@CALLED
def test_cluster_loss(make_cluster: Any, apps: list[kit.App], tmp_path: Path, called: str) -> None:
    team = Team(make_cluster, apps, tmp_path, called, size=3, version="2.15.4")
    team.stock("n2")
    ok(team.books().run("backup"))
    for node in team.cluster.nodes:
        node.kill()
    for node in team.cluster.nodes:
        node.wipe()
    team.cluster.start()
    wait_for(lambda: team.app.client.is_connected, 30, "the client to be back")
    done = ok(team.books().run("cluster_loss", cluster_loss_confirm="C1")).report
    assert done["outcome"] == "done", done
    team.whole()


@CALLED
def test_assess_leads_to_a_position_and_to_a_mirror(make_server, tmp_path, called):
    server = make_server(auth="jwt", tls="mutual", users=(User("app", TEAM),))
    name = {"name": TEAM, "id": ident(server, "app"), "label": "tenant-7"}[called]
    books = runbooks(server, tmp_path, {"app": name})
    outages.with_orders(server)
    outages.create(server, "EVENTS", subjects=["events"])
    outages.add_consumer(server, "EVENTS", "reader")
    outages.publish(server, range(5), "events")
    rounds.take(server, "EVENTS", "reader", 3)
    before = outages.mirrored(server, books)
    for request in ("CONSUMER.DELETE.EVENTS.reader", "STREAM.DELETE.ORDERS"):
        oracle.ask(server, request)
    outages.add_consumer(server, "EVENTS", "reader")
    outages.follow(books, outages.assess(books))
    assert outages.contents(server) == before
    assert oracle.consumers(server, "EVENTS")["reader"]["num_pending"] == 2
