# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Site moves with an application that sends its STREAM.UPDATE whenever a publish fails."""

from __future__ import annotations

import pytest

from integration import rounds
from integration.expect import works
from integration.site import promotion_kit as kit
from servers import oracle
from servers.ansible import run_module
from servers.sites import Sites

pytestmark = pytest.mark.lines
ORDERS = {"name": "ORDERS", "subjects": ["orders.*", "refunds"]}
WORKER = {"stream_name": "ORDERS", "config": {"durable_name": "w", "ack_policy": "explicit"}}


def mirror(sites):
    oracle.ask(sites.origin, "STREAM.CREATE.ORDERS", ORDERS)
    oracle.ask(sites.origin, "CONSUMER.CREATE.ORDERS.w", WORKER)
    kit.publish(sites.origin, "orders.x", 1, 2, 3)
    works("jetstream_site_mirror", sites.options())
    kit.wait_equal(sites.origin, sites.standby, "ORDERS")
    rounds.take(sites.origin, "ORDERS", "w", 2)
    kit.remember(sites)


@pytest.fixture
def sites(server_version):
    with Sites(server_version) as both:
        mirror(both)
        yield both


def redeclare(site):
    """The code of the server's refusal, or None."""
    return oracle.request(site, "STREAM.UPDATE.ORDERS", ORDERS).get("error", {}).get("err_code")


def test_an_update_does_not_lift_the_fence_of_a_failover(sites, tmp_path):
    old, new = sites.origin, sites.standby
    result = kit.run("failover", new, old, tmp_path)
    assert not rounds.warned(result, "clients_must_move", cause="not_reserved")
    assert redeclare(old) == 10065
    assert not kit.run("failover", new, old, tmp_path)["changed"]
    kit.run("rejoin", new, old, tmp_path)
    assert sorted(oracle.stream_names(old)) == ["KV_natsops-site", "ORDERS"]


def test_backups_and_merges_on_the_old_site_keep_its_fence(sites, tmp_path):
    old, path = sites.origin, tmp_path / "backups" / "APP"
    kit.run("failover", sites.standby, old, tmp_path / "safety")
    assert rounds.statuses(rounds.backup_account(old, path))["ORDERS"] == "transferred"
    assert not rounds.restore_account(old, path, on_conflict="skip")["changed"]
    oracle.ask(old, "STREAM.MSG.DELETE.ORDERS", {"seq": 2})
    result = rounds.restore_account(old, path, on_conflict="merge", safety_path=str(tmp_path / "safety"))
    assert not rounds.warned(result, "resumed")
    assert (rounds.messages(old, "ORDERS"), redeclare(old)) == (3, 10065)
    rounds.restore_account(old, path, on_conflict="replace", safety_path=str(tmp_path / "safety"))
    assert (oracle.stream_names(old), redeclare(old)) == (["ORDERS"], None)


def test_a_fence_that_an_update_can_lift_is_named(server_version, tmp_path):
    with Sites(server_version, origin={"accounts": {"APP": {"jetstream": {"max_streams": 2}}}}) as sites:
        mirror(sites)
        result = kit.run("failover", sites.standby, sites.origin, tmp_path)
        assert rounds.warned(result, "clients_must_move", cause="not_reserved", stream="ORDERS")
        assert oracle.stream_names(sites.origin) == ["ORDERS"]


@pytest.mark.min_server("2.12")
@pytest.mark.parametrize("origin", ["alive", "dead"])
def test_a_failover_finishes_a_promotion_by_the_application(sites, tmp_path, origin):
    """The worker has finished messages 4 and 5 of the old site. The new site has other ones with these sequences."""
    old, new = sites.origin, sites.standby
    sites.link.cut()
    kit.publish(old, "orders.x", 4, 5)
    rounds.take(old, "ORDERS", "w", 3)
    assert redeclare(new) is None
    kit.publish(new, "orders.y", 40, 50, 60)
    assert run_module("jetstream_site_switch", kit.arguments(new, old, tmp_path))["error"] == "sites_diverged"
    if origin == "dead":
        old.kill()
    result = kit.run("failover", new, old, tmp_path, confirm="A", wait=0.1)
    assert rounds.warned(result, "sites_diverged", cause="promoted_by_client", first_seq=4)
    alive = origin == "alive"
    assert (result["streams"][0]["lost"]["exact"], result["streams"][0]["lost"]["ranges"][0][0]) == (alive, 4)
    due = [4, 5, 6] if alive else [3, 4, 5, 6]
    assert [sequence for sequence, _delivery in rounds.take(new, "ORDERS", "w", len(due))] == due
    if not alive:
        old.start()
    sites.link.resume()
    sites.wait_joined()
    rejoined = kit.run("rejoin", new, old, tmp_path)["streams"][0]
    assert [one["sequence"] for one in rejoined["diverged"]] == [4, 5]
    kit.wait_equal(new, old, "ORDERS")
