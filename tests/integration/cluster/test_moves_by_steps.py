# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Servers before 2.15 are emptied step by step; judged by the servers' monitoring and a plain client."""

from __future__ import annotations

import re
from typing import Any

import pytest

from integration.cluster import kit
from servers import oracle, wait_for

WORK = {"retention": "workqueue"}


def positions(app: kit.App, *consumers: str) -> dict[str, tuple[int, int, int]]:
    """Delivered, acknowledged and pending of consumers, each given as stream.consumer."""
    found = {}
    for name in consumers:
        info = app.api(f"CONSUMER.INFO.{name}")
        found[name] = (info["delivered"]["stream_seq"], info["ack_floor"]["stream_seq"], info["num_ack_pending"])
    return found


def consume(app: kit.App, stream: str, consumer: str) -> None:
    """Take 20 messages and acknowledge the first 10 and every second of the others."""

    async def work() -> None:
        subscription = await oracle.bind(app.client, stream, consumer)
        for number, message in enumerate(await subscription.fetch(20, timeout=10)):
            if number < 10 or number % 2:
                await message.ack_sync(timeout=5)
        await subscription.unsubscribe()

    app.call(work())


def stocked(cluster: Any, apps: list[kit.App]) -> kit.App:
    """Streams with their only copy on n2, and a replicated one of which only a consumer has that."""
    app = kit.client(apps, cluster)
    app.stream("ONE", 1, on="n2")
    app.stream("WORK", 1, on="n2", **WORK)
    app.stream("THREE", 3, placement={"tags": ["trio"]})
    for name, copies in (("ONE", 1), ("WORK", 1), ("THREE", 3)):
        kit.until_placed(cluster, name, copies)
        config = app.api(f"STREAM.INFO.{name}")["config"]
        config.pop("placement")
        assert "error" not in app.api(f"STREAM.UPDATE.{name}", config)
        app.fill(name, 40)
        app.consumer(name, "reader")
    app.consumer("ONE", "explicit", 1)
    for number in range(60):
        app.consumer("THREE", f"single{number}", 1)
        if app.api(f"CONSUMER.INFO.THREE.single{number}")["cluster"]["leader"] == "n2":
            app.single = f"single{number}"  # type: ignore[attr-defined]
            break
        assert "error" not in app.api(f"CONSUMER.DELETE.THREE.single{number}")
    return app


def trio(size: int) -> dict[str, list[str]]:
    """The tags of the kit, and one that n1, n2 and n3 share."""
    return {name: [*tags, *(["trio"] if name in ("n1", "n2", "n3") else [])] for name, tags in kit.tags(size).items()}


OLD = ("2.10.29", "2.12.15", "2.14.11")
EVERY = [(version, 3) for version in (*OLD, "2.15.4")] + [(version, 4) for version in OLD]
CASES = [pytest.param(*one, marks=[] if one == ("2.14.11", 3) else pytest.mark.slow) for one in EVERY]


@pytest.mark.parametrize(("version", "size"), CASES)
@pytest.mark.timeout(600)
def test_nothing_is_lost_on_the_way(make_cluster: Any, apps: list[kit.App], version: str, size: int) -> None:
    """With three servers replicated streams stay; with a fourth everything leaves."""
    cluster = make_cluster(size=size, version=version, tags=trio(size))
    app = stocked(cluster, apps)
    readers = ["ONE.reader", "ONE.explicit", "WORK.reader", "THREE.reader", f"THREE.{app.single}"]  # type: ignore[attr-defined]
    for one in readers:
        consume(app, *one.split("."))
    before = positions(app, *readers)
    kit.not_leader(cluster, "n2")
    own = {"peer": "n2", "only_copies": size == 3}
    without = kit.run("peer_evacuate", cluster, **own)
    kit.refused(without, "accounts_needed")
    assert re.search(r"credentials.*APP.*accounts", without["msg"])
    own["accounts"] = kit.accounts(cluster, "APP")
    check = kit.run("peer_evacuate", cluster, check=True, **own)
    assert check["changed"] is True, check
    assert kit.server_of(cluster, "ONE") == ["n2"]

    app.publish_to("ONE", "WORK", "THREE")
    done = kit.run("peer_evacuate", cluster, wait_timeout=200, **own)
    app.stop_publishing()
    assert (done.get("failed"), done["changed"]) == (None, True), done["msg"]
    assert positions(app, *readers) == before
    for name, replicas in (("ONE", 1), ("WORK", 1), ("THREE", 3)):
        info = app.api(f"STREAM.INFO.{name}")
        assert info["config"]["num_replicas"] == replicas
        assert "natsops.replicas" not in info["config"].get("metadata", {})
    for name in ("ONE", "WORK"):
        wait_for(lambda one=name: len(kit.server_of(cluster, one)) == 1, 20, "the second copy to go")  # type: ignore[misc]
        assert kit.server_of(cluster, name) != ["n2"]
    if size == 4:
        assert cluster.node("n2").monitor("/jsz")["streams"] == 0
        assert cluster.node("n2").monitor("/jsz")["consumers"] == 0
    again = kit.run("peer_evacuate", cluster, **own)
    assert (again.get("failed"), again["changed"]) == (None, False), again
    assert kit.run("peer_evacuate", cluster, check=True, **own)["changed"] is False
    assert app.lost("ONE") == []
    assert app.lost("THREE") == []
    state = app.api("STREAM.INFO.WORK")["state"]
    assert state["messages"] >= len(app.acknowledged["WORK"]) - 15


@pytest.mark.slow
@pytest.mark.timeout(600)
@pytest.mark.parametrize("version", ["2.10.29", "2.14.11"])
def test_a_killed_run_is_gone_on_with(make_cluster: Any, apps: list[kit.App], version: str) -> None:
    """It leaves a stream with one copy more. The next run takes it off the server, with the replicas that it had."""
    cluster = make_cluster(size=3, version=version, tags=kit.tags(3))
    app = kit.client(apps, cluster)
    app.stream("ONE", 1, on="n2")
    config = app.api("STREAM.INFO.ONE")["config"]
    config.pop("placement")
    assert "error" not in app.api("STREAM.UPDATE.ONE", {**config, "metadata": {"owner": "team"}})
    app.fill("ONE", 40)
    app.consumer("ONE", "reader")
    consume(app, "ONE", "reader")
    before = positions(app, "ONE.reader")
    kit.not_leader(cluster, "n2")
    own = {"peer": "n2", "only_copies": True, "accounts": kit.accounts(cluster, "APP")}
    app.publish_to("ONE")
    first = kit.start("peer_evacuate", cluster, **own)
    wait_for(lambda: len(kit.server_of(cluster, "ONE")) == 2, 60, "the second copy")
    first.kill()
    first.communicate()
    done = kit.run("peer_evacuate", cluster, **own)
    app.stop_publishing()
    assert (done.get("failed"), done["changed"]) == (None, True), done
    config = app.api("STREAM.INFO.ONE")["config"]
    assert config["num_replicas"] == 1
    assert {key: value for key, value in config["metadata"].items() if not key.startswith("_nats.")} == {
        "owner": "team"
    }
    wait_for(lambda: len(kit.server_of(cluster, "ONE")) == 1, 20, "the second copy to go")
    assert kit.server_of(cluster, "ONE") != ["n2"]
    assert positions(app, "ONE.reader") == before
    assert app.lost("ONE") == []
