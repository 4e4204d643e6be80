# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Servers as hosts: names, addresses and twins."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.picture.hosts import hosts_of, usable
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.answers import Sample
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.replicas import peer_id
from ansible_collections.natsops.jetstream.plugins.plugin_utils.inventory import groups, host_name, is_plain, variables


def head(ident: str, name: str, cluster: str, domain: str = "", *, jetstream: bool = True) -> dict[str, Any]:
    return {"id": ident, "name": name, "cluster": cluster, "domain": domain, "jetstream": jetstream, "ver": "2.15.3"}


def sample(*heads: dict[str, Any], members: dict[str, tuple[str, ...]] | None = None, **answers: Any) -> Sample:
    """Answers of servers; `members`: by domain, the names in its meta group."""
    found = {one["id"]: one for one in heads}
    raft = {}
    for one in heads:
        names = (members or {}).get(one["domain"], ())
        if one["jetstream"] and names:
            peers = {peer_id(name): {"name": name} for name in names if name != one["name"]}
            raft[one["id"]] = {"SYS": {"_meta_": {"id": peer_id(one["name"]), "size": len(names), "peers": peers}}}
    return Sample(100.0, found, answers.get("varz", {}), {}, raft, answers.get("routez", {}), {})


@pytest.mark.parametrize(
    ("told", "address"),
    [
        ("10.0.0.1", "10.0.0.1"),
        ("[2001:db8::1]", "2001:db8::1"),
        ("n1.example.net", "n1.example.net"),
        ("0.0.0.0", ""),
        ("::", ""),
        ("127.0.0.1", ""),
        ("localhost", ""),
        ("-oProxyCommand=id", ""),
        ("{{ 1 }}", ""),
        ("", ""),
    ],
)
def test_usable_addresses(told: str, address: str) -> None:
    assert usable(told) == address


def test_the_address_that_others_see() -> None:
    heads = (head("A", "n1", "C1"), head("B", "n2", "C1"))
    seen = {
        "routes": [{"remote_id": "B", "remote_name": "n2", "ip": "10.0.0.2"}, {"remote_id": "B", "ip": "127.0.0.1"}]
    }
    varz = {"A": {"host": "0.0.0.0"}, "B": {"host": "0.0.0.0", "leaf": {"remotes": [{}]}}}
    first, second = hosts_of(sample(*heads, varz=varz, routez={"A": seen}), "").found
    assert (second["address"], second["route_address"], second["leafnode"]) == ("", "10.0.0.2", True)
    assert (first["address"], first["route_address"], first["leafnode"]) == ("", "", False)
    assert variables(second)["natsops_route_address"] == "10.0.0.2"
    assert "natsops_address" not in variables(second)


def test_an_address_of_several_servers_is_that_of_none() -> None:
    heads = (head("A", "n1", "C1"), head("B", "n2", "C1"), head("C", "n3", "C1"))
    varz = {"A": {"host": "nats.example.net"}, "B": {"host": "nats.example.net"}, "C": {"host": "n3.example.net"}}
    found = hosts_of(sample(*heads, varz=varz), "").found
    assert [one["address"] for one in found] == ["", "", "n3.example.net"]


def test_the_first_of_two_servers_with_one_name_is_that_of_the_own_domain() -> None:
    """Also if it is dead: else a runbook would fence a live server of another cluster in its place."""
    heads = (head("A", "n1", "C1", "hub"), head("B", "n1", "EDGE", "leaf"), head("C", "n2", "EDGE", "leaf"))
    looked = sample(*heads, members={"hub": ("n1", "n2"), "leaf": ("n1", "n2")})
    hub = hosts_of(looked, "hub")
    assert [(one["name"], one["domain"], one["state"]) for one in hub.found] == [
        ("n1", "hub", "online"),
        ("n2", "hub", "offline"),
    ]
    assert hub.twins == ("n1", "n2")
    assert {one["domain"] for one in hosts_of(looked, "leaf").found} == {"leaf"}
    alone = hosts_of(looked, "leaf", only=True)
    assert [one["id"] for one in alone.found] == ["B", "C"]
    assert alone.twins == ()


def test_twins_in_two_clusters_of_a_domain() -> None:
    found = hosts_of(sample(head("B", "n1", "C2"), head("A", "n1", "C1")), "")
    assert [one["cluster"] for one in found.found] == ["C1"]
    assert found.twins == ("n1",)


def test_a_member_without_jetstream_belongs_to_the_domain_of_its_cluster() -> None:
    heads = (head("A", "n1", "C1", "hub"), head("B", "n2", "C1", jetstream=False))
    found = hosts_of(sample(*heads, members={"hub": ("n1", "n2")}), "hub")
    assert found.twins == ()
    assert [(one["name"], one["state"], one["domain"], one["meta_member"]) for one in found.found] == [
        ("n1", "online", "hub", True),
        ("n2", "online", "hub", True),
    ]


@pytest.mark.parametrize(
    ("name", "host"),
    [
        ("n1.example.net", "n1.example.net"),
        ("Süd-1", "Süd-1"),
        ("-oProxyCommand=id", "nats_-oProxyCommand_id"),
        ("{{ lookup('pipe', 'id') }}", "___lookup__pipe____id_____"),
        ("localhost", "nats_localhost"),
        ("127.0.0.1", "nats_127.0.0.1"),
        ("all", "nats_all"),
        ("n[1:3],n4", "n_1_3__n4"),
    ],
)
def test_host_names(name: str, host: str) -> None:
    assert host_name({"name": name, "peer": "x"}) == host


def test_a_member_whose_name_nobody_knows() -> None:
    looked = sample(head("A", "n1", "C1"), members={"": ("n1", "n2")})
    looked.raftz["A"]["SYS"]["_meta_"]["peers"][peer_id("n2")] = {}
    (dead,) = [one for one in hosts_of(looked, "").found if one["state"] == "offline"]
    assert (dead["name"], host_name(dead), dead["cluster"]) == ("", peer_id("n2"), "C1")
    assert groups(dead) == ["natsops_servers", "natsops_state_offline", "natsops_cluster_C1"]


@pytest.mark.parametrize("text", ["{{ 1 }}", "{", "#jinja2: variable_start_string: '['", "[[1]]", "a\n", "%}"])
def test_what_may_begin_a_template_is_not_plain(text: str) -> None:
    assert not is_plain(text)


def test_plain_text() -> None:
    assert all(map(is_plain, ("", "2.15.3", "az:1", "/data/nats", "n1.example.net")))
