# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Mirrors that reach their origins without a leafnode: through an import from another account, and over gateways."""

from __future__ import annotations

from typing import Any

import pytest

from integration.expect import run_here
from integration.site import mirror_kit as kit
from integration.topologies.shapes import super_cluster
from servers import oracle, wait_for
from servers.fixtures import MakeServer
from servers.server import Endpoint

# All that a mirror in the account OTHER needs of the account APP.
ACCOUNTS = {
    "APP": {"exports": [{"service": "$JS.API.CONSUMER.>"}, {"service": "$JS.FC.>"}, {"stream": "sync.>"}]},
    "OTHER": {
        "imports": [
            {"service": {"account": "APP", "subject": "$JS.API.CONSUMER.>"}, "to": "APP.API.CONSUMER.>"},
            {"service": {"account": "APP", "subject": "$JS.FC.>"}},
            {"stream": {"account": "APP", "subject": "sync.>"}},
        ]
    },
}


def proven(options: dict[str, Any], origin: Endpoint, mirror: str, user: str) -> None:
    """Mirror ORDERS, and hold that a plain client finds the same messages as the modules say."""
    assert run_here("jetstream_site_mirror", options)["changed"] is True
    wait_for(lambda: oracle.stream_info(origin, mirror, user)["state"]["last_seq"] == 20, 20, "the mirror")
    assert oracle.compare(oracle.dump(origin, "ORDERS"), oracle.dump(origin, mirror, user)) == []
    assert run_here("jetstream_site_mirror", options)["changed"] is False
    known = {key: value for key, value in options.items() if key in ("servers", "user", "password", "origin")}
    assert run_here("jetstream_site_sync", known)["streams"][0]["last_seq"] == 20
    (found,) = run_here("jetstream_site_info", known)["streams"]
    assert (found["mirror"], found["state"], found["proven"]) == (mirror, "current", True)


def test_an_api_that_is_imported_from_another_account(make_server: MakeServer) -> None:
    server = make_server(accounts=ACCOUNTS)
    kit.create(server, "ORDERS")
    kit.publish(server, "orders.x", 20)
    options = {**server.connection("other"), "origin": server.connection("app")}
    wrong = run_here("jetstream_site_mirror", {**options, "origin_api_prefix": "NO.API"})
    assert (wrong["error"], oracle.stream_names(server, "other")) == ("link_failed", [])
    way = {"origin_api_prefix": "APP.API", "origin_deliver_prefix": "sync.other"}
    proven({**options, **way}, server, "ORDERS", "other")


@pytest.mark.slow
def test_two_clusters_with_a_gateway(make_cluster: Any) -> None:
    cluster = super_cluster(make_cluster, 3, 1)
    kit.create(cluster, "ORDERS", placement={"cluster": "C1"}, num_replicas=3)
    kit.publish(cluster, "orders.x", 20)
    first, other = ({**cluster.connection(), "servers": [cluster.node(name).url]} for name in ("n1", "n4"))
    options = {**other, "origin": first}
    refused = run_here("jetstream_site_mirror", options)
    assert (refused["error"], "Set name_format" in refused["msg"]) == ("invalid_options", True)
    place = {"replicas": 1, "name_format": "{stream}-b"}
    proven({**options, **place}, cluster, "ORDERS-b", "app")
    assert oracle.stream_info(cluster, "ORDERS-b")["cluster"]["name"] == "C2"
