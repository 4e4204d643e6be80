# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A cluster in the middle of an upgrade: the server that does the work has another version than the connected one."""

from __future__ import annotations

import json

import pytest

from integration import rounds
from integration.expect import works
from integration.faults import api, publish
from servers import User, oracle
from servers.config import PASSWORD
from servers.process import free_ports
from servers.server import wait_for

NAMES = [f"S{number}" for number in range(8)]
BLIND = User("blind", permissions={"publish": {"deny": ["$SYS.REQ.ACCOUNT.PING.CONNZ"]}})
pytestmark = [pytest.mark.slow, pytest.mark.timeout(300)]


def messages(endpoint):
    return {name: oracle.dump(endpoint, name) for name in oracle.stream_names(endpoint)}


def lead_meta(cluster, name):
    while cluster.wait_meta_leader().name != name:
        oracle.request(cluster, "$JS.API.META.LEADER.STEPDOWN", {"placement": {"preferred": name}}, "sys")
        cluster.wait_ready()


@pytest.mark.parametrize(("user", "meta_leader"), [("app", "n1"), ("app", "n2"), ("blind", "n1")])
def test_restore_replace_and_merge_through_the_newest_server(make_cluster, tmp_path, user, meta_leader):
    cluster = make_cluster(version="2.14.11", versions={"n1": "2.15.4"}, users=(BLIND,))
    for number, name in enumerate(NAMES):
        api(
            cluster,
            f"STREAM.CREATE.{name}",
            {"name": name, "subjects": [f"{name}.>"], "num_replicas": 1 + number % 2 * 2},
        )
        cluster.settle(name)
        publish(cluster, name, 10, 100)
    lead_meta(cluster, meta_leader)
    login = {**cluster.connection(user), "servers": [cluster.node("n1").url]}
    works("jetstream_account_backup", {**login, "path": str(tmp_path / "APP")})
    saved, restore = (
        messages(cluster),
        {**login, "path": str(tmp_path / "APP"), "safety_path": str(tmp_path / "safety")},
    )
    for name in NAMES:
        manifest = json.loads((tmp_path / "APP" / name / "manifest.json").read_text())
        assert (manifest["server"]["version"], manifest["format"]) in (("2.15.4", "V2"), ("2.14.11", "V1"))
    for on_conflict, damage in (("replace", "PURGE"), ("merge", "PURGE"), ("fail", "DELETE")):
        for name in NAMES:
            api(cluster, f"STREAM.{damage}.{name}")
        works("jetstream_account_restore", {**restore, "on_conflict": on_conflict})
        assert messages(cluster) == saved
    assert "invalid tar header" not in cluster.log()


def test_a_memory_stream_follows_its_own_servers(make_cluster, tmp_path):
    tags = {"n1": ["new"], "n2": ["old"], "n3": ["old"]}
    cluster = make_cluster(version="2.14.11", versions={"n1": "2.15.4"}, tags=tags)
    config = {"name": "M", "subjects": ["M.>"], "storage": "memory", "placement": {"tags": ["new"]}}
    api(cluster, "STREAM.CREATE.M", config)
    publish(cluster, "M", 10, 100)
    saved, login = messages(cluster), {**cluster.connection(), "servers": [cluster.node("n2").url]}
    works("jetstream_stream_backup", {**login, "stream": "M", "path": str(tmp_path / "M")})
    api(cluster, "STREAM.DELETE.M")
    works("jetstream_stream_restore", {**login, "path": str(tmp_path / "M")})
    assert messages(cluster) == saved


def test_consumers_return_under_an_older_meta_leader(make_cluster, tmp_path):
    """A meta leader of 2.14 never assigns the consumers that a server of 2.15 has restored."""
    cluster = make_cluster(version="2.14.11", versions={"n1": "2.15.4"}, tags={"n1": ["new"]})
    api(cluster, "STREAM.CREATE.S", {"name": "S", "subjects": ["S.>"], "placement": {"tags": ["new"]}})
    worker = {"durable_name": "worker", "ack_policy": "explicit"}
    api(cluster, "CONSUMER.DURABLE.CREATE.S.worker", {"stream_name": "S", "config": worker})
    publish(cluster, "S", 10, 100)
    api(cluster, "CONSUMER.RESET.S.worker", {"seq": 4})
    options = {**cluster.connection(), "path": str(tmp_path / "S")}
    works("jetstream_stream_backup", {**options, "stream": "S"})
    api(cluster, "STREAM.DELETE.S")
    lead_meta(cluster, "n2")
    works("jetstream_stream_restore", options)
    assert api(cluster, "CONSUMER.INFO.S.worker")["num_pending"] == 7


def test_a_leaf_node_is_newer_than_its_hub(make_server, tmp_path):
    source, port = make_server(version="2.15.4"), free_ports(1)[0]
    rounds.create_streams(source, ["S"])
    works("jetstream_stream_backup", {**source.connection(), "stream": "S", "path": str(tmp_path / "S")})
    hub = make_server(version="2.12.15", domain="hub", extra={"leafnodes": {"listen": f"127.0.0.1:{port}"}})
    remote = {"url": f"nats://app:{PASSWORD}@127.0.0.1:{port}", "account": "APP"}
    leaf = make_server(version="2.15.4", domain="leaf", extra={"leafnodes": {"remotes": [remote]}})
    wait_for(lambda: hub.monitor("/leafz")["leafnodes"] or None, 10, "the leaf node")
    works("jetstream_stream_restore", {**leaf.connection(), "domain": "hub", "path": str(tmp_path / "S")})
    assert messages(hub) == messages(source)
    assert "invalid tar header" not in hub.log()
