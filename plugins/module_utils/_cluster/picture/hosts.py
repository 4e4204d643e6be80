# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The servers of all domains, as an inventory of hosts needs them; pure."""

from __future__ import annotations

import collections
import dataclasses
import ipaddress
import re
import typing as t

from ..._nats.answers import Sample
from .build import make_picture
from .model import Picture, Server
from .views import Json

_DNS_NAME = re.compile(
    r"(?=.{1,253}$)[A-Za-z0-9]([A-Za-z0-9-]*[A-Za-z0-9])?(\.[A-Za-z0-9]([A-Za-z0-9-]*[A-Za-z0-9])?)*"
)


@dataclasses.dataclass(frozen=True)
class Hosts:
    """`found` has the facts of each server. If several servers have one name (`twins`), only the first is there."""

    found: tuple[Json, ...]
    twins: tuple[str, ...] = ()


def usable(address: str) -> str:
    """The address, if other machines can connect to it. Else an empty text, as for `0.0.0.0` and `127.0.0.1`."""
    try:
        parsed = ipaddress.ip_address(address.strip("[]"))
    except ValueError:
        return address if _DNS_NAME.fullmatch(address) and address.lower() != "localhost" else ""
    return "" if parsed.is_unspecified or parsed.is_loopback or parsed.is_link_local else str(parsed)


def hosts_of(sample: Sample, home: str, *, only: bool = False) -> Hosts:
    """The servers of the domain `home`, then those of the others. `only`: leave the others out.

    Raises UnknownDomainError.
    """
    heads = _in_domains(sample.heads)
    twins: set[str] = set()
    first: dict[tuple[str, str], str] = {}
    for server, head in sorted(heads.items(), key=lambda item: (item[1].get("cluster") or "", item[0])):
        if first.setdefault((head["domain"], head["name"]), server) != server:
            twins.add(head["name"])
    sample = dataclasses.replace(sample, heads={server: heads[server] for server in first.values()})
    domains = [home] if only else sorted({domain for domain, _name in first}, key=lambda one: (one != home, one))
    found: dict[str, Json] = {}
    for domain in domains:
        picture = make_picture(sample, domain, asked=only)
        twins.update(picture.duplicates)
        for facts in _facts(sample, picture):
            name = facts["name"] or facts["peer"]
            if found.setdefault(name, facts) is not facts:
                twins.add(name)
    advertised = collections.Counter(facts["address"] for facts in found.values())
    for facts in found.values():
        if advertised[facts["address"]] > 1:
            facts["address"] = ""  # a load balancer, or a machine with several servers: it names none of them
    return Hosts(tuple(found.values()), tuple(sorted(twins)))


def _in_domains(heads: t.Mapping[str, Json]) -> dict[str, Json]:
    """The heads with a `domain`. A server that runs no JetStream names none, so it gets that of its cluster."""
    domains = {head.get("cluster"): head.get("domain") or "" for head in heads.values() if head.get("jetstream")}
    return {
        server: {
            **head,
            "domain": head.get("domain") or ("" if head.get("jetstream") else domains.get(head.get("cluster"), "")),
        }
        for server, head in heads.items()
    }


def _facts(sample: Sample, picture: Picture) -> t.Iterator[Json]:
    live = [server for server in picture.servers if server.alive]
    clusters = {server.cluster for server in live}
    # Nobody says in which cluster a dead member was. With one cluster and no gateways, only that one is possible.
    cluster = clusters.pop() if len(clusters) == 1 and not any(server.gateways for server in live) else ""
    for server in picture.servers:
        yield {
            "name": server.name,
            "peer": server.peer,
            "id": server.server_id,
            "state": "online" if server.alive else "offline",
            "cluster": server.cluster if server.alive else cluster,
            "domain": picture.domain,
            "version": server.version,
            "tags": list(server.tags),
            "jetstream": server.jetstream,
            "health": server.health,
            "store_dir": server.store_dir,
            "meta_member": server.member,
            "meta_leader": bool(picture.meta and picture.meta.leader == server.peer),
            **_place(sample, server),
        }


def _place(sample: Sample, server: Server) -> Json:
    """`leafnode`, `address` from the server itself, and `route_address`, which the servers beside it see."""
    varz = sample.varz.get(server.server_id) or {}
    seen = {
        usable(route.get("ip") or "")
        for routez in sample.routez.values()
        for route in routez.get("routes") or ()
        if server.alive and route.get("remote_id") == server.server_id
    }
    return {
        "leafnode": bool((varz.get("leaf") or {}).get("remotes")),
        "address": usable(varz.get("host") or ""),
        "route_address": min(seen - {""}, default=""),
    }
