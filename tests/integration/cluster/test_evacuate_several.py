# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Several servers are emptied together, though each is the cluster's first choice for the copies of the other."""

from __future__ import annotations

import re
from typing import Any

import pytest

from integration.cluster import kit
from integration.cluster.test_moves_by_steps import consume, positions
from servers import oracle, wait_for

LINES = ("2.15.4", "2.14.11", "2.10.29")
LEAVING = ["n4", "n5"]
#: Each stream starts on these servers, and may go anywhere then.
HOMES = {"ONE": "5", "WORK": "4", "PAIR": "45", "FIFTH": "125", "BOTH": "145", "STAYS": "123"}


def home_tags(size: int = 5) -> dict[str, list[str]]:
    return {f"n{n}": [f"on:{home}" for home in {*HOMES.values()} if str(n) in home] for n in range(1, size + 1)}


def stocked(cluster: Any, apps: list[kit.App], *names: str) -> kit.App:
    """These streams of HOMES, each with a consumer that is in the middle of its work."""
    app = kit.client(apps, cluster)
    for name in names:
        retention = "workqueue" if name == "WORK" else "limits"
        app.stream(name, len(HOMES[name]), placement={"tags": [f"on:{HOMES[name]}"]}, retention=retention)
        kit.until_placed(cluster, name, len(HOMES[name]))
        config = app.api(f"STREAM.INFO.{name}")["config"]
        del config["placement"]
        assert "error" not in app.api(f"STREAM.UPDATE.{name}", config)
        app.fill(name, 40)
        app.consumer(name, "reader")
        consume(app, name, "reader")
    return app


def held(cluster: Any, *names: str) -> int:
    """The streams and consumers of these servers, by their own answers."""
    answers = [cluster.node(name).monitor("/jsz") for name in names]
    return sum(one["streams"] + one["consumers"] for one in answers)


def unchanged(app: kit.App, *names: str) -> None:
    for name in names:
        config = app.api(f"STREAM.INFO.{name}")["config"]
        assert config["num_replicas"] == len(HOMES[name])
        assert "natsops.replicas" not in config.get("metadata", {})
        assert name == "WORK" or app.lost(name) == []


@pytest.mark.slow
@pytest.mark.timeout(600)
@pytest.mark.parametrize("version", LINES)
def test_two_of_five_end_empty(make_supervised: Any, apps: list[kit.App], version: str) -> None:
    cluster = make_supervised(size=5, version=version, tags=home_tags())
    app = stocked(cluster, apps, *HOMES)
    singles = ["ONE.single", "PAIR.single", "FIFTH.single", "BOTH.single"]
    for one in singles:
        app.consumer(*one.split("."), 1)
        consume(app, *one.split("."))
    readers = [*singles, *(f"{name}.reader" for name in HOMES)]
    before = positions(app, *readers)
    kit.refused(kit.run("peer_evacuate", cluster, check=True, peers=LEAVING), "accounts_needed")
    own = {"peers": LEAVING, "accounts": kit.accounts(cluster, "APP")}
    three = kit.run("peer_evacuate", cluster, check=True, **{**own, "peers": ["n3", *LEAVING]})
    kit.refused(three, "no_spare", "no_suitable_peers")
    assert re.search(r"n3, n4, n5: 2 live servers.*num_replicas\D+3\b", three["arithmetic"])
    check = kit.run("peer_evacuate", cluster, check=True, **own)
    assert (check["changed"], check["needed"], check["servers"]) == (True, True, LEAVING), check
    assert check["streams"] == [f"APP > {name}" for name in sorted(HOMES) if name != "STAYS"]

    app.publish_to(*HOMES)
    done = kit.run("peer_evacuate", cluster, wait_timeout=200, **own)
    left = held(cluster, *LEAVING)
    app.stop_publishing()
    assert (done.get("failed"), done["changed"]) == (None, True), done["msg"]
    assert (left, done["left"]) == (0, 0)
    again = kit.run("peer_evacuate", cluster, **own)
    assert (again.get("failed"), again["changed"]) == (None, False), again
    cluster.hold(*LEAVING)
    cluster.wait_meta_leader()
    app = reconnected(app, apps, cluster)
    unchanged(app, *HOMES)
    assert positions(app, *readers) == before
    for one in readers:
        config = app.api(f"CONSUMER.INFO.{one}")["config"]
        assert config["num_replicas"] == (one in singles)
        assert "natsops.replicas" not in config.get("metadata", {})
    assert app.api("STREAM.INFO.WORK")["state"]["messages"] >= len(app.acknowledged["WORK"]) - 15


def reconnected(app: kit.App, apps: list[kit.App], cluster: Any) -> kit.App:
    """A new client that knows what the old one, whose server may be gone, has published."""
    fresh = kit.client(apps, cluster)
    fresh.acknowledged = app.acknowledged
    return fresh


@pytest.mark.slow
@pytest.mark.timeout(600)
@pytest.mark.parametrize("version", LINES)
def test_only_copies_leave_both(make_supervised: Any, apps: list[kit.App], version: str) -> None:
    cluster = make_supervised(size=5, version=version, tags=home_tags())
    app = stocked(cluster, apps, "ONE", "PAIR", "FIFTH")
    before = positions(app, "ONE.reader", "PAIR.reader")
    done = kit.run("peer_evacuate", cluster, peers=LEAVING, only_copies=True, accounts=kit.accounts(cluster, "APP"))
    assert (done.get("failed"), done["streams"]) == (None, ["APP > ONE", "APP > PAIR"]), done
    assert not {*kit.server_of(cluster, "ONE")} & {*LEAVING}
    assert {*kit.server_of(cluster, "PAIR")} - {*LEAVING}
    assert kit.server_of(cluster, "FIFTH") == ["n1", "n2", "n5"]
    unchanged(app, "ONE", "PAIR")
    assert positions(app, "ONE.reader", "PAIR.reader") == before


@pytest.mark.slow
@pytest.mark.timeout(600)
@pytest.mark.parametrize("version", LINES)
def test_a_killed_run_is_finished(make_supervised: Any, apps: list[kit.App], version: str) -> None:
    """The second run does not know in which order the servers joined the stream."""
    cluster = make_supervised(size=5, version=version, tags=home_tags())
    app = stocked(cluster, apps, "FIFTH")
    own = {"peers": LEAVING, "accounts": kit.accounts(cluster, "APP")}
    first = kit.start("peer_evacuate", cluster, wait_interval=3, **own)
    wait_for(lambda: len(kit.server_of(cluster, "FIFTH")) > 3, 60, "a fourth copy")
    first.kill()
    first.communicate()
    done = kit.run("peer_evacuate", cluster, **own)
    assert (done.get("failed"), done["changed"]) == (None, True), done
    assert held(cluster, *LEAVING) == 0
    unchanged(app, "FIFTH")


@pytest.mark.slow
@pytest.mark.timeout(600)
def test_a_dead_server_and_a_live_one_need_no_accounts(make_supervised: Any, apps: list[kit.App]) -> None:
    """A dead server gets no copies, so the servers can do the work."""
    cluster = make_supervised(size=5, version="2.15.4", tags=home_tags())
    app = stocked(cluster, apps, "WORK", "FIFTH")
    kit.not_leader(cluster, "n5")
    cluster.hold("n5")
    done = kit.run("peer_evacuate", cluster, peers=[*LEAVING, "n9"])
    assert (done.get("failed"), done["changed"]) == (None, True), done
    assert "'n9'" in kit.warned(done, cause="not_a_member")
    assert held(cluster, "n4") == 0
    assert kit.server_of(cluster, "FIFTH") == ["n1", "n2", "n3"]
    unchanged(reconnected(app, apps, cluster), "WORK", "FIFTH")


@pytest.mark.slow
@pytest.mark.timeout(900)
@pytest.mark.parametrize("version", LINES)
def test_three_of_six_with_streams_of_every_kind(make_supervised: Any, apps: list[kit.App], version: str) -> None:
    """Six streams of three replicas spread over all servers. On their way some have five."""
    cluster = make_supervised(size=6, version=version)
    app = kit.client(apps, cluster)
    app.stream("ORIGIN", 3)
    app.stream("QUEUE", 3, retention="workqueue")
    app.stream("INTEREST", 3, retention="interest")
    app.stream("MEMORY", 3, storage="memory")
    app.stream("MIRROR", 3, subjects=[], mirror={"name": "ORIGIN"})
    app.stream("SOURCED", 1, subjects=[], sources=[{"name": "ORIGIN"}])
    bucket = app.call(app.js.create_key_value(bucket="B", replicas=3))
    app.call(oracle.store(app.client, "$KV.B.key", b"value"))
    own = {"ORIGIN": 2, "QUEUE": 3, "INTEREST": 0, "MEMORY": 1}
    for name, replicas in own.items():
        app.consumer(name, "reader", replicas)
        app.fill(name, 40)
        consume(app, name, "reader")
    readers = [f"{name}.reader" for name in own]
    before, leaving = positions(app, *readers), ["n4", "n5", "n6"]
    app.publish_to("ORIGIN", "QUEUE")
    # On 2.14, a new leader can exclude a replica for 5 minutes. The default timeout must allow for that.
    limit, patience = ({}, 660) if version == "2.14.11" else ({"wait_timeout": 200}, 240)
    running = kit.start("peer_evacuate", cluster, peers=leaving, accounts=kit.accounts(cluster, "APP"), **limit)
    done = kit.finish(running, timeout=patience)
    app.stop_publishing()
    assert (done.get("failed"), held(cluster, *leaving)) == (None, 0), done
    assert positions(app, *readers) == before
    assert {name: app.api(f"CONSUMER.INFO.{name}.reader")["config"]["num_replicas"] for name in own} == own
    assert app.lost("ORIGIN") == app.lost("MEMORY") == []
    assert app.call(bucket.get("key")).value == b"value"

    at_risk = version != "2.15.4" and "APP > SOURCED" in done["streams"]
    assert bool(kit.warned(done, code="source_may_skip", account="APP", stream="SOURCED")) == at_risk
    promised = ["ORIGIN", "MIRROR", *([] if at_risk else ["SOURCED"])]

    def counts() -> set[int]:
        return {app.api(f"STREAM.INFO.{name}")["state"]["messages"] for name in promised}

    wait_for(lambda: len(counts()) == 1, 90, "the mirror and the source to have each message once")
