# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The modules in accounts with tiers, used-up limits, and few subscriptions or connections. A plain client judges."""

from __future__ import annotations

import asyncio
import contextlib
import random
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.errors import SubscriptionLimitError
from ansible_collections.natsops.jetstream.plugins.plugin_utils import advisories

from integration import rounds
from integration.faults import MIB
from integration.site import mirror_kit, promotion_kit
from integration.site.application_kit import bucket, kv
from servers import oracle, wait_for
from servers.ansible import run_module
from servers.config import User
from servers.fixtures import MakeCluster, MakeServer
from servers.sites import Sites

NAMES = [f"S{number}" for number in range(6)]
CONNECTIONS = 4
LARGE = {"mem_storage": 0, "disk_storage": 100 * MIB, "streams": 20, "consumer": 10}
STRICT = {**LARGE, "consumer": 1, "max_ack_pending": 2, "max_bytes_required": True, "disk_max_stream_bytes": 4 * MIB}


def tiers(**limits: dict[str, Any]) -> dict[str, Any]:
    """The options of servers whose accounts APP and OTHER have these tiers."""
    none = dict.fromkeys(("mem_storage", "disk_storage", "streams", "consumer"))
    return {
        "auth": "jwt",
        "accounts": {name: {"limits": {**none, "tiered_limits": limits}} for name in ("APP", "OTHER")},
    }


def few(subscriptions: int) -> dict[str, Any]:
    """The options of servers with a user `few`."""
    return {
        "auth": "jwt",
        "users": (User("few"),),
        "user_claims": {"few": {"subs": subscriptions}},
        "accounts": {"APP": {"limits": {"conn": CONNECTIONS}}},
    }


@contextlib.contextmanager
def connections_left(server: Any, left: int) -> Iterator[None]:
    """Applications hold all other connections of the account."""
    wait_for(lambda: not server.monitor("/connz")["num_connections"], 10, "the end of earlier connections")
    with contextlib.closing(asyncio.new_event_loop()) as loop:
        clients = [loop.run_until_complete(oracle.connect(server)) for _one in range(CONNECTIONS - left)]
        try:
            yield
        finally:
            for client in clients:
                loop.run_until_complete(client.close())


def ran(module: str, options: dict[str, Any], **more: Any) -> dict[str, Any]:
    result = run_module(f"jetstream_{module}", {**options, **more})
    assert not result.get("failed"), result["msg"]
    return result


def messages(endpoint: Any) -> dict[str, list[oracle.Message]]:
    return {name: oracle.fetch(endpoint, name) for name in NAMES}


def add(endpoint: Any, size: int = 10) -> None:
    for name in NAMES:
        rounds.publish(endpoint, f"{name}.a", *(random.randbytes(size) for _one in range(3)))


def life_of_an_account(endpoint: Any, run: Any, path: Path, config: dict[str, Any]) -> None:
    """Back up, follow, restore, replace, merge and recreate. `run` runs a module."""
    sets = {"path": str(path / "backups" / "APP")}
    restore = {**sets, "set": "latest", "safety_path": str(path / "safety")}
    for number, name in enumerate(NAMES):
        rounds.create_stream(endpoint, name, allow_direct=bool(number % 2), **config)
        rounds.create_consumers(endpoint, name, ["worker"])
    add(endpoint, 100_000)
    run("account_backup", **sets, sets=True, mode="incremental")
    for module, options in (
        ("account_backup", {"sets": True, "mode": "incremental"}),
        ("account_archive", {"duration": 0.01}),
    ):
        add(endpoint)
        result = run(module, **sets, **options)
        assert len(result["streams"]) == len(NAMES)
        if endpoint.setup.options.line >= (2, 14):  # older servers count a reader against max_consumers
            assert [one["full_reason"] for one in result["streams"] if one.get("full_reason")] == []
    saved = messages(endpoint)
    rounds.delete(endpoint, NAMES)
    run("account_restore", **restore)
    assert messages(endpoint) == saved
    add(endpoint)
    run("account_restore", **restore, on_conflict="replace")
    assert messages(endpoint) == saved
    add(endpoint)
    whole = messages(endpoint)
    for name in NAMES:
        oracle.ask(endpoint, f"STREAM.MSG.DELETE.{name}", {"seq": 2})
    run("account_restore", **restore, on_conflict="merge")
    assert messages(endpoint) == whole
    declared = [{"name": name, "subjects": [f"{name}.>"], "retention": "workqueue", **config} for name in NAMES]
    run("account_apply", declared={"streams": declared}, recreate="backup", backup_path=str(path / "recreated"))
    assert {oracle.stream_info(endpoint, name)["config"]["retention"] for name in NAMES} == {"workqueue"}
    assert messages(endpoint) == whole


@pytest.mark.parametrize(("subscriptions", "clustered"), [(3, False), (5, True), (10, False)])
def test_few_subscriptions_and_one_connection(
    make_server: MakeServer, make_cluster: MakeCluster, tmp_path: Path, subscriptions: int, clustered: bool
) -> None:
    # A server counts the connections of other servers with a delay, which the plain client would not wait for.
    options = few(subscriptions)
    endpoint = make_cluster(**{**options, "accounts": {}}) if clustered else make_server(**options)

    def run(module: str, **options: Any) -> dict[str, Any]:
        with contextlib.nullcontext() if clustered else connections_left(endpoint, 1):
            return ran(module, endpoint.connection("few"), **options)

    life_of_an_account(endpoint, run, tmp_path, {"num_replicas": 3 if clustered else 1})


@pytest.mark.parametrize(("replicas", "tier"), [(3, LARGE), (3, STRICT), (1, STRICT)], ids=["R3", "strict R3", "R1"])
def test_one_tier(make_cluster: MakeCluster, tmp_path: Path, replicas: int, tier: dict[str, Any]) -> None:
    cluster = make_cluster(**tiers(**{f"R{replicas}": tier}))

    def run(module: str, **options: Any) -> dict[str, Any]:
        lock = {"lock": "kv"} if module in ("account_backup", "account_archive") else {}
        return ran(module, cluster.connection(), **options, **lock)

    life_of_an_account(cluster, run, tmp_path, {"num_replicas": replicas, "max_bytes": 2 * MIB})


@pytest.mark.parametrize(("replicas", "tier"), [(3, LARGE), (1, STRICT)], ids=["R3", "no consumer left"])
def test_buckets_without_a_consumer(
    make_cluster: MakeCluster, tmp_path: Path, replicas: int, tier: dict[str, Any]
) -> None:
    """Keys come back from an off-site copy in an object store. No consumer can read either bucket."""
    cluster = make_cluster(**tiers(**{f"R{replicas}": tier}))
    bucket(cluster, "K", replicas=replicas, max_bytes=4 * MIB)
    store = {"name": "OBJ_far", "subjects": ["$O.far.>"], "discard": "new", "allow_rollup_hdrs": True}
    oracle.ask(cluster, "STREAM.CREATE.OBJ_far", {**store, "num_replicas": replicas, "max_bytes": 4 * MIB}, "other")
    for stream, user in (("KV_K", "app"), ("OBJ_far", "other")):
        body = {"stream_name": stream, "config": {"durable_name": "application", "ack_policy": "explicit"}}
        oracle.ask(cluster, f"CONSUMER.DURABLE.CREATE.{stream}.application", body, user)
    values = {f"key{number}": random.randbytes(400_000) for number in range(3)}
    for key, value in values.items():
        kv(cluster, "K", "put", key, value)
    ran("account_backup", cluster.connection(), path=str(tmp_path / "here" / "APP"), streams=["KV_K"], sets=True)
    far = {"store": cluster.connection("other")}
    ran("backup_copy", far, path=str(tmp_path / "here"), dest="nats-object://far")
    assert not ran("backup_copy", far, path=str(tmp_path / "here"), dest="nats-object://far")["changed"]
    kv(cluster, "K", "put", "key1", b"wrong")
    options = {**cluster.connection(), **far, "safety_path": str(tmp_path / "safety")}
    ran("kv_restore", options, path="nats-object://far/APP", bucket="K")
    assert {key: kv(cluster, "K", "get", key) for key in values} == values


@pytest.mark.parametrize(
    ("options", "left", "module", "more", "error", "said"),
    [
        (few(1), 1, "account_backup", {}, "maximum_subscriptions_limit", "2 subscriptions"),
        (few(2), 1, "account_restore", {"on_conflict": "replace"}, "maximum_subscriptions_limit", "only 2"),
        (few(3), 1, "account_backup", {"lock": "kv"}, "connection_failed", "two connections"),
        (
            tiers(R1={**LARGE, "streams": 1}),
            0,
            "account_backup",
            {"lock": "kv"},
            "maximum_streams_limit",
            "max_streams",
        ),
        (
            tiers(R1={**LARGE, "disk_storage": MIB}),
            0,
            "account_backup",
            {"lock": "kv"},
            "insufficient_resources",
            "quota",
        ),
    ],
    ids=["one subscription", "two subscriptions", "lock without connection", "lock without stream", "all reserved"],
)
def test_refused_before_any_change(
    make_server: MakeServer, tmp_path: Path, options: Any, left: int, module: str, more: Any, error: str, said: str
) -> None:
    server = make_server(**options)
    rounds.create_stream(server, "S", max_bytes=MIB)
    rounds.publish(server, "S.a", b"saved")
    ran("account_backup", server.connection(), path=str(tmp_path / "APP"))
    rounds.publish(server, "S.a", b"new")
    before = oracle.fetch(server, "S")
    login = {**server.connection("few" if left else "app"), "connect_timeout": 1}
    with connections_left(server, left) if left else contextlib.nullcontext():
        result = run_module(f"jetstream_{module}", {**login, "path": str(tmp_path / "APP"), **more})
    assert (result.get("error"), said in result["msg"]) == (error, True), result
    assert oracle.fetch(server, "S") == before


async def test_advisories_name_their_need(make_server: MakeServer) -> None:
    server = make_server(**few(5))
    with pytest.raises(SubscriptionLimitError, match=r"9 subscriptions\D+5\b"):
        await advisories.run(asyncio.Queue(), server.connection("few"))


def test_sites_with_a_small_quota(server_version: str, tmp_path: Path) -> None:
    """The bucket of a site leaves the quota to the mirrors."""
    account = {"jetstream": {"max_file": 20 * MIB, "max_mem": 0, "max_bytes_required": True, "max_streams": 7}}
    options = {"accounts": {"APP": account}}
    with Sites(server_version, origin=options, standby=options) as sites:
        for name in NAMES:
            rounds.create_stream(sites.origin, name, max_bytes=2 * MIB)
        add(sites.origin, 1000)
        before = messages(sites.origin)
        ran("site_mirror", sites.options())
        promotion_kit.run("switch", sites.standby, sites.origin, tmp_path)
        assert messages(sites.standby) == before
        assert all(promotion_kit.state(sites.origin, name)[2] for name in NAMES)


@pytest.mark.parametrize("check", [True, False])
def test_a_mirror_beyond_the_limit(server_version: str, check: bool) -> None:
    with Sites(server_version, standby={"accounts": {"APP": {"jetstream": {"max_streams": 2}}}}) as sites:
        mirror_kit.create(sites.origin, "A")
        ran("site_mirror", sites.options())
        mirror_kit.create(sites.origin, "B")
        result = run_module("jetstream_site_mirror", sites.options(), check=check)
        assert (result.get("error"), "max_streams" in result["msg"]) == ("maximum_streams_limit", True), result
        assert "B" not in oracle.stream_names(sites.standby)


def test_a_site_without_a_free_connection_is_alive(server_version: str, tmp_path: Path) -> None:
    """It still takes messages, so a failover must not go on without a fence."""
    with Sites(server_version, origin={"accounts": {"APP": {"limits": {"max_connections": CONNECTIONS}}}}) as sites:
        mirror_kit.create(sites.origin, "A")
        ran("site_mirror", sites.options())
        sites.link.close()
        options = promotion_kit.arguments(sites.standby, sites.origin, tmp_path, wait=1, confirm="A")
        with connections_left(sites.origin, 0):
            result = run_module("jetstream_site_failover", options)
        assert (result.get("error"), "connection limit" in result["msg"]) == ("origin_not_fenced", True), result
        assert promotion_kit.state(sites.standby, "A")[2]


@pytest.mark.min_server("2.10.20")
def test_no_mirror_without_the_tier_r1(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(**tiers(R3=LARGE))
    rounds.create_stream(cluster, "A", num_replicas=3)
    options = {**cluster.connection(), "origin": cluster.connection(), "name_format": "{stream}_COPY"}
    (refused,) = ran("site_mirror", options)["refused"]
    assert "R1 tier" in refused["reason"]
    assert "A_COPY" not in oracle.stream_names(cluster)
    # The reason for the refusal: the servers accept such a mirror, and it never copies.
    rounds.create_stream(cluster, "PLAIN", num_replicas=3, mirror={"name": "A"})
    wait_for(lambda: oracle.stream_info(cluster, "PLAIN").get("mirror", {}).get("error"), 30, "the mirror's error")
    assert oracle.stream_info(cluster, "PLAIN")["mirror"]["error"]["err_code"] == 10120


def test_a_mostly_deleted_stream_with_two_subscriptions(make_server: MakeServer, tmp_path: Path) -> None:
    """A second reader lists what is left, while the first one is not finished."""
    server = make_server(**few(2))
    rounds.create_stream(server, "S", max_msgs_per_subject=1)
    rounds.publish(server, "S.old", b"kept")
    rounds.publish(server, "S.busy", *[b"replaced"] * 10_100)
    options = {**server.connection("few"), "stream": "S", "path": str(tmp_path / "S"), "mode": "incremental"}
    ran("stream_backup", options)
    rounds.publish(server, "S.busy", b"new")
    assert ran("stream_backup", options).get("new_messages") == 1


@pytest.mark.parametrize("replicas", [3, 1])
def test_an_evacuation_with_one_tier(make_cluster: MakeCluster, replicas: int) -> None:
    cluster = make_cluster(size=4, **tiers(**{f"R{replicas}": STRICT}))
    rounds.create_stream(cluster, "S", num_replicas=replicas, max_bytes=MIB)
    rounds.create_consumers(cluster, "S", ["worker"])
    rounds.publish(cluster, "S.a", b"kept")
    before, peer = oracle.fetch(cluster, "S"), oracle.stream_info(cluster, "S")["cluster"]["leader"]
    login = {"credentials": cluster.connection()["credentials"]}
    options = {**cluster.connection("sys"), "peer": peer, "accounts": [{"name": "APP", **login}], "wait_timeout": 60}
    result = run_module("jetstream_peer_evacuate", options)
    stuck = replicas == 1 and cluster.setup.options.line < (2, 15)
    assert re.search(r"Add a tier.*APP", result["msg"]) if stuck else not result.get("failed"), result["msg"]
    assert cluster.node(peer).monitor("/jsz")["streams"] == int(stuck)
    assert oracle.fetch(cluster, "S") == before
