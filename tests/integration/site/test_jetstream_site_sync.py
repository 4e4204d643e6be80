# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""jetstream_site_sync: positions of consumers arrive on the standby site, and stay when the origin is silent."""

from __future__ import annotations

import json
from typing import Any

import pytest

from integration.cluster.kit import warned
from integration.site import mirror_kit as kit
from servers import oracle, wait_for
from servers.sites import Sites


def record(sites: Sites, key: str) -> dict[str, Any]:
    """An entry of the bucket, as a plain client reads it."""

    async def work() -> bytes:
        client = await oracle.connect(sites.standby)
        found = await (await client.jetstream(domain="B").key_value("natsops-site")).get(key)
        await client.close()
        return found.value or b""

    read: dict[str, Any] = json.loads(oracle.run(work()))
    return read


@pytest.mark.lines
def test_positions_are_carried(sites: Sites) -> None:
    kit.create(sites.origin, "ORDERS")
    kit.consumer(sites.origin, "ORDERS", "billing", filter_subject="orders.x")
    kit.publish(sites.origin, "orders.x", 20)
    assert kit.mirror(sites, streams=["ORDERS"])["changed"] is True
    kit.acknowledge(sites.origin, "ORDERS", "billing", 7)
    plan = kit.run("sync", sites, check=True, streams=["ORDERS"])
    assert (plan["changed"], record(sites, "stream.ORDERS")["consumers"][0]["ack_floor"]) == (True, 0)
    done = kit.run("sync", sites, streams=["ORDERS"])
    assert (done["changed"], done["consumers"], done["behind"]) == (True, 1, 0), done
    found = record(sites, "stream.ORDERS")
    (one,) = found["consumers"]
    assert (one["name"], one["ack_floor"], one["delivered"]) == ("billing", 7, 7)
    assert one["config"]["filter_subject"] == "orders.x"
    assert (found["origin"]["last_seq"], found["origin"]["domain"]) == (20, "A")
    assert kit.run("sync", sites, streams=["ORDERS"])["changed"] is False


def test_a_name_that_no_key_can_have(sites: Sites) -> None:
    kit.create(sites.origin, "Bestellungen=ü", subjects=["b.>"])
    assert kit.mirror(sites, streams=["Bestellungen=ü"])["changed"] is True
    result = kit.run("sync", sites, streams=["Bestellungen=ü"])
    assert [one["action"] for one in result["streams"]] == ["written"], result
    assert result["changed"] is False


@pytest.mark.parametrize("retention", ["workqueue", "interest"])
def test_what_consumers_took_does_not_fill_the_standby_site(sites: Sites, retention: str) -> None:
    name = f"Q{retention}"
    kit.create(sites.origin, name, retention=retention)
    kit.consumer(sites.origin, name, "worker")
    kit.publish(sites.origin, f"{name}.x".lower(), 10)
    kit.mirror(sites, streams=[name])
    kit.wait_copied(sites, name)
    kit.acknowledge(sites.origin, name, "worker", 6)
    # The mirror has to acknowledge them, too.
    wait_for(lambda: kit.state(sites.origin, name) == (4, 10), 20, "the origin deletes what was taken")
    assert kit.run("sync", sites, streams=[name], purge_consumed=False)["streams"][0]["purged_up_to"] == 0
    assert kit.state(sites.standby, name) == (10, 10)
    plan = kit.run("sync", sites, check=True, streams=[name])
    assert (plan["streams"][0]["purged_up_to"], kit.state(sites.standby, name)) == (6, (10, 10))
    assert kit.run("sync", sites, streams=[name])["streams"][0]["purged_up_to"] == 6
    assert kit.state(sites.standby, name) == kit.state(sites.origin, name) == (4, 10)
    assert kit.run("sync", sites, streams=[name])["changed"] is False


def test_a_silent_or_recreated_origin_leaves_the_last_positions(sites: Sites) -> None:
    kit.create(sites.origin, "KEPT")
    kit.consumer(sites.origin, "KEPT", "worker")
    kit.publish(sites.origin, "kept.x", 9)
    kit.mirror(sites, streams=["KEPT"])
    before = record(sites, "stream.KEPT")
    sites.link.cut()
    silent = kit.run("sync", sites, direct=False, streams=["KEPT"])
    kit.resume(sites)
    assert (silent["error"], silent["changed"]) == ("origin_silent", False)
    oracle.ask(sites.origin, "STREAM.DELETE.KEPT")
    kit.create(sites.origin, "KEPT")
    again = kit.run("sync", sites, streams=["KEPT"])
    assert [one["action"] for one in again["streams"]] == ["skipped"]
    assert warned(again, code="stream_skipped", cause="origin_recreated")
    assert record(sites, "stream.KEPT") == before
    assert [one["cause"] for one in again["streams"]] == ["origin_recreated"]
    oracle.ask(sites.origin, "STREAM.DELETE.KEPT")
    assert [one["cause"] for one in kit.run("sync", sites, streams=["KEPT"])["streams"]] == ["origin_gone"]
    oracle.ask(sites.standby, "STREAM.DELETE.KEPT")
    kit.create(sites.standby, "KEPT")
    assert [one["cause"] for one in kit.run("sync", sites, streams=["KEPT"])["streams"]] == ["not_a_mirror"]


def test_a_foreign_entry_of_the_bucket_is_named(sites: Sites) -> None:
    kit.create(sites.origin, "FOREIGN")
    assert kit.mirror(sites, streams=["FOREIGN"], bucket="other")["changed"] is True
    kit.publish(sites.standby, "$KV.other.stream.FOREIGN", 1)
    result = kit.run("sync", sites, streams=["FOREIGN"], bucket="other")
    assert (result["error"], result["changed"]) == ("site_record_invalid", False)
    assert "stream.FOREIGN" in result["msg"]
    for key in ("stream.FOREIGN", "stream.b32.1"):
        kit.publish(sites.standby, f"$KV.other.{key}", 1, {"KV-Operation": "DEL"})
    assert kit.run("sync", sites, streams=["FOREIGN"], bucket="other")["changed"] is True
