# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The limits of a stream at its mirror: they lose nothing there, and come back with the promotion."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from integration import rounds
from integration.cluster.kit import warned
from integration.site import application_kit as app
from integration.site import mirror_kit as kit
from integration.site import promotion_kit
from servers import oracle
from servers.sites import Sites

pytestmark = pytest.mark.lines


def change(site: Any, name: str, **config: Any) -> None:
    """Change the configuration of a stream."""
    old = oracle.stream_info(site, name)["config"]
    oracle.ask(site, f"STREAM.UPDATE.{name}", {**old, **config})


def test_a_mirror_has_all_that_limits_left_at_its_origin(sites: Sites, tmp_path: Path) -> None:
    a, b = sites.origin, sites.standby
    for name in ("LARGE", "HOLES", "RING"):
        kit.create(a, name)
    kit.publish(a, "large.x", 2, size=5000)
    kit.publish(a, "holes.keep", 5)
    for name in ("HOLES", "RING"):
        change(a, name, max_msgs=20)
    change(a, "LARGE", max_msg_size=1000)
    done = kit.mirror(sites, streams=["LARGE", "HOLES", "RING"])
    assert {one["mirror"]: one["set_at_promotion"] for one in done["mirrors"]} == {
        "LARGE": ["max_msg_size"],
        "HOLES": ["max_msgs"],
        "RING": ["max_msgs"],
    }, done
    kit.publish(a, "large.x", 3)
    for _round in range(3):
        kit.publish(a, "holes.drop", 12)
        oracle.ask(a, "STREAM.PURGE.HOLES", {"filter": "holes.drop"})
    kit.publish(a, "ring.x", 50)
    kit.wait_copied(sites, "LARGE", "HOLES", "RING")
    assert [kit.info(sites, name)["state"] for name in ("LARGE", "RING")] == ["current", "current"]
    assert kit.state(b, "RING") == (50, 50)
    synced = kit.run("sync", sites)
    assert {one["mirror"]: one["purged_up_to"] for one in synced["streams"]} == {"LARGE": 0, "HOLES": 0, "RING": 30}
    kit.publish(a, "ring.x", 5)
    kit.wait_copied(sites, "RING")

    before = {name: oracle.dump(a, name) for name in ("LARGE", "HOLES", "RING")}
    result = promotion_kit.run("switch", b, a, tmp_path, streams=[*before])
    assert result["lost"] == {"exact": True, "messages": 0}
    for name, messages in before.items():
        assert oracle.dump(b, name) == messages
    configs = {name: oracle.stream_info(b, name)["config"] for name in before}
    assert configs["LARGE"]["max_msg_size"] == 1000
    assert configs["RING"]["max_msgs"] == configs["HOLES"]["max_msgs"] == 20


def test_a_limit_deletes_nothing_at_a_promotion(server_version: str, tmp_path: Path) -> None:
    with Sites(server_version) as sites:
        a, b = sites.origin, sites.standby
        kit.create(a, "HOLES", max_msgs=20)
        kit.mirror(sites)
        kit.publish(a, "holes.keep", 5)
        for _round in range(3):
            kit.publish(a, "holes.drop", 12)
            kit.wait_copied(sites, "HOLES")
            oracle.ask(a, "STREAM.PURGE.HOLES", {"filter": "holes.drop"})
        a.stop()
        result = promotion_kit.run("failover", b, a, tmp_path, wait=2.5, confirm="A")
        assert oracle.stream_info(b, "HOLES")["config"]["max_msgs"] == kit.state(b, "HOLES")[0] == 41
        assert "max_msgs" in warned(result, code="configuration_changed", stream="HOLES")


def test_limits_that_were_changed_after_the_setup_go_there_and_back(sites: Sites, tmp_path: Path) -> None:
    a, b = sites.origin, sites.standby
    kit.create(a, "GROWN", max_msgs_per_subject=2, max_age=3600 * 10**9)
    kit.publish(a, "grown.x", 1)
    kit.mirror(sites, streams=["GROWN"])
    change(a, "GROWN", max_msgs_per_subject=4, max_age=0)
    promotion_kit.run("failover", b, a, tmp_path, streams=["GROWN"])
    kit.publish(b, "grown.x", 3)
    assert (kit.state(b, "GROWN"), oracle.stream_info(b, "GROWN")["config"]["max_age"]) == ((4, 4), 0)
    change(b, "GROWN", max_msgs_per_subject=1)
    promotion_kit.run("rejoin", b, a, tmp_path, streams=["GROWN"])
    promotion_kit.run("switch", a, b, tmp_path, streams=["GROWN"])
    kit.publish(a, "grown.x", 2)
    assert kit.state(a, "GROWN") == (1, 6)


def test_a_purge_by_mistake_does_not_reach_the_mirror(sites: Sites) -> None:
    kit.create(sites.origin, "OOPS", max_msgs=20)
    kit.publish(sites.origin, "oops.x", 30)
    kit.mirror(sites, streams=["OOPS"])
    kit.wait_copied(sites, "OOPS")
    oracle.ask(sites.origin, "STREAM.PURGE.OOPS")
    kit.run("sync", sites, streams=["OOPS"])
    assert kit.state(sites.standby, "OOPS") == (20, 30)
    assert kit.info(sites, "OOPS")["state"] == "purged"


def test_an_origin_that_refuses_the_consumer_of_a_mirror_is_named_before(sites: Sites) -> None:
    limits = {
        "ACKS": {"max_ack_pending": 10},
        "IDLE": {"inactive_threshold": 10**9},
        "FINE": {"inactive_threshold": 10**10},
    }
    for name, limit in limits.items():
        kit.create(sites.origin, name, consumer_limits=limit)
    for check in (True, False):
        result = kit.mirror(sites, check=check, streams=["ACKS", "IDLE", "FINE"])
        assert result["error"] == "mirror_refused", result
        assert [one["stream"] for one in result["refused"]] == ["ACKS", "IDLE"]
        assert "nats stream edit ACKS --interactive" in result["msg"]
    change(sites.origin, "ACKS", consumer_limits={})
    assert not kit.mirror(sites, streams=["ACKS", "FINE"]).get("failed")


def test_a_single_leafnode_is_not_a_cluster(sites: Sites, tmp_path: Path) -> None:
    """A cluster could not seal the stream."""
    kit.create(sites.origin, "COUNTED", **({"allow_msg_counter": True} if sites.origin.line >= (2, 12) else {}))
    config = oracle.stream_info(sites.origin, "COUNTED")["config"]
    oracle.ask(sites.origin, "STREAM.UPDATE.COUNTED", {**config, "sealed": True})
    kit.mirror(sites, streams=["COUNTED"])
    promotion_kit.run("failover", sites.standby, sites.origin, tmp_path, streams=["COUNTED"])
    assert oracle.stream_info(sites.standby, "COUNTED")["config"]["sealed"]


def test_a_consumer_still_waits_for_its_start(sites: Sites, tmp_path: Path) -> None:
    a, b = sites.origin, sites.standby
    kit.create(a, "LATER")
    kit.consumer(a, "LATER", "worker", deliver_policy="by_start_sequence", opt_start_seq=3)
    kit.mirror(sites, streams=["LATER"])
    promotion_kit.run("switch", b, a, tmp_path, streams=["LATER"])
    kit.publish(b, "later.x", 4)
    # Before 2.12, num_pending also counts the messages before the start.
    assert [seq for seq, _count in rounds.take(b, "LATER", "worker", 4)] == [3, 4]


@pytest.mark.parametrize("version", ["2.12.15", "2.15.4"])
def test_a_sealed_object_bucket_keeps_its_objects(version: str, tmp_path: Path) -> None:
    async def fill(client: Any) -> None:
        store = await client.jetstream().create_object_store("files")
        await store.put("report", b"content")
        await store.seal()

    async def read(client: Any) -> bytes:
        return (await (await client.jetstream().object_store("files")).get("report")).data

    with Sites(version) as sites:
        app.with_client(sites.origin, fill)
        app.mirrored(sites, "OBJ_files")
        promotion_kit.run("switch", sites.standby, sites.origin, tmp_path)
        assert app.with_client(sites.standby, read) == b"content"
        promotion_kit.run("switch", sites.origin, sites.standby, tmp_path)
        assert app.with_client(sites.origin, read) == b"content"
