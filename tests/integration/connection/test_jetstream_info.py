# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""jetstream_info shows an account with its streams; the server's answers to a plain client are the measure."""

from __future__ import annotations

from typing import Any

import pytest

from integration.cluster import kit
from integration.expect import run_here, works
from servers import Cluster, Options, Server
from servers.config import User


@pytest.mark.lines
def test_the_account_has_a_name_and_an_id(server_version: str) -> None:
    users = (User("team", "App Team/1"),)
    with Server(Options(version=server_version, auth="jwt", users=users)) as server:
        client = kit.App(server, "team")
        client.stream("ORDERS", 1)
        client.fill("ORDERS", 7)
        used = client.api("INFO")
        client.close()
        seen = run_here("jetstream_info", server.connection("team"))
    assert seen["changed"] is False
    assert seen["account_id"].startswith("A")
    assert len(seen["account_id"]) == 56
    named = tuple(map(int, server_version.split(".")[:2])) >= (2, 12)
    assert seen["account"] == ("App Team/1" if named else seen["account_id"])
    assert seen["server"]["version"] == server_version
    assert seen["usage"] == {name: used[name] for name in ("streams", "consumers", "storage", "memory")}
    assert seen["usage"]["streams"] == 1


def test_credentials_of_the_system_account(server: Server) -> None:
    seen = run_here("jetstream_info", server.connection("sys"))
    assert seen["error"] == "system_account"
    assert "Use credentials" in seen["msg"]


def own(config: dict[str, Any]) -> dict[str, Any]:
    """A configuration without what the server adds to some answers only."""
    metadata = {key: value for key, value in (config.get("metadata") or {}).items() if not key.startswith("_nats.")}
    return {**config, "metadata": metadata}


@pytest.mark.lines
def test_streams_and_consumers_are_facts(server_version: str, apps: list[kit.App]) -> None:
    allowed = ["INFO", "STREAM.LIST", "CONSUMER.LIST.ORDERS"]  # no request about a stream without consumers
    few = {"publish": {"allow": [f"$JS.API.{name}" for name in allowed]}}
    only_info = {"publish": {"allow": ["$JS.API.INFO"]}}
    users = (User("reader", permissions=few), User("least", permissions=only_info))
    with Server(Options(version=server_version, users=users)) as server:
        app = kit.App(server)
        apps.append(app)
        app.stream("ORDERS", 1, max_age=3_600_000_000_000, max_bytes=1 << 30, metadata={"team": "{{ 6*7 }}"})
        app.stream("EMPTY", 1)
        app.consumer("ORDERS", "billing")
        app.fill("ORDERS", 7)
        seen = works("jetstream_info", server.connection("reader"))
        live, consumer = app.api("STREAM.INFO.ORDERS"), app.api("CONSUMER.INFO.ORDERS.billing")
        empty, orders = seen["streams"]
        assert (empty["name"], empty["consumers"], seen["unanswered"]) == ("EMPTY", [], [])
        assert own(orders["config"]) == own(live["config"])
        assert (orders["state"], orders["created"]) == (live["state"], live["created"])
        (billing,) = orders["consumers"]
        assert own(billing["config"]) == own(consumer["config"])
        for name in ("name", "delivered", "ack_floor", "num_pending"):
            assert billing[name] == consumer[name]

        chosen = works("jetstream_info", {**server.connection(), "streams": ["OR*", "NOPE"], "consumers": False})
        assert [one["name"] for one in chosen["streams"]] == ["ORDERS"]
        assert "consumers" not in chosen["streams"][0]
        assert works("jetstream_info", {**server.connection("least"), "streams": []})["streams"] == []
        refused = run_here("jetstream_info", server.connection("least"))
        assert (refused["error"], "STREAM.LIST" in refused["msg"]) == ("permission_denied", True)

        # The declared words make the same stream again.
        app.api("STREAM.DELETE.ORDERS")
        assert works("jetstream_stream", {**server.connection(), **orders["declared"]})["changed"] is True
        assert own(app.api("STREAM.INFO.ORDERS")["config"]) == own(live["config"])


@pytest.mark.lines
def test_what_does_not_answer_is_named(server_version: str, apps: list[kit.App]) -> None:
    with Cluster(Options(version=server_version, tags=kit.tags(3))) as cluster:
        app = kit.client(apps, cluster)
        app.stream("ALL", 3)
        app.stream("ONE", 1, on="n3")
        kit.until_placed(cluster, "ALL", 3)
        kit.not_leader(cluster, "n3")
        cluster.node("n3").kill()
        cluster.stream_leader("ALL")  # until the others have elected one, it does not answer either
        seen = works("jetstream_info", cluster.connection())
        assert [one["name"] for one in seen["streams"]] == ["ALL"]
        assert [(one["stream"], one["consumer"]) for one in seen["unanswered"]] == [("ONE", None)]
        assert kit.warned(seen, cause="no_answer", stream="ONE")
        assert works("jetstream_info", {**cluster.connection(), "streams": ["ALL"]})["unanswered"] == []
