# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Makes one picture from the answers of all servers; pure."""

from __future__ import annotations

import dataclasses
import re
import typing as t

from ..._base.times import SECOND, parse_ns
from ..._nats.answers import Sample, meta_group
from ..._nats.replicas import GroupView, known_name, peer_id
from ..._snapshot.states import time_ns
from ..errors import UnknownDomainError
from ..quorum import Group, Meta, MetaView, Replica, majority
from .model import Consumer, Copy, Picture, Server, Stream
from .views import BaseStream, ConsumerView, Json, Page, StreamView

NS = 1e9
# Servers ping over a route that is idle every 30 s.
_SILENT = 65


def make_picture(sample: Sample, domain: str = "", *, asked: bool = False) -> Picture:
    """The picture of the servers in `domain`. `asked`: the user chose it. Raises UnknownDomainError."""
    heads = {server: head for server, head in sample.heads.items() if (head.get("domain") or "") == domain}
    if not heads:
        others = sorted({str(head.get("domain") or "") for head in sample.heads.values()})
        raise UnknownDomainError(
            f"No server in JetStream domain {domain!r} responded. Set domain to one that did: "
            f"{', '.join(map(repr, others))}."
        )
    domains = {head.get("domain") or "" for head in sample.heads.values() if head.get("jetstream")} - {domain}
    peers = {server: peer_id(head["name"]) for server, head in heads.items()}
    pages: dict[str, list[Page]] = {server: sample.pages.get(server) or [] for server in heads}
    meta = meta_of(sample, pages, peers)
    names = meta_names(sample, pages)
    standalone = meta is None
    ids = {head["id"]: peer for head, peer in ((heads[server], peers[server]) for server in heads)}
    servers = {peers[server]: _server(sample, server, peers[server], meta, pages[server], ids) for server in heads}
    for peer in meta.members if meta else ():
        servers.setdefault(peer, Server(peer, names.get(peer, ""), member=True))
    usable = {one.peer for one in servers.values() if one.alive and one.jetstream and (one.member or standalone)}
    accounts: dict[str, str] = {}
    views: dict[tuple[str, str], dict[str, StreamView]] = {}
    for server, server_pages in pages.items():
        for page in server_pages:
            # A server that has missed a rename reports the old name. The order of responses must not decide.
            accounts.update({one: min(name, accounts.get(one, name)) for one, name in page.accounts.items()})
            if peers[server] in usable:
                for view in page.stream_views:
                    views.setdefault((view.account, view.name), {})[peers[server]] = view
    accounts = _distinct_names(accounts)
    members = meta.members if meta else frozenset(usable)
    context = _Context(frozenset(usable), members, {**names}, accounts, standalone)
    streams = tuple(context.stream(views[key]) for key in sorted(views))
    ordered = tuple(sorted(servers.values(), key=lambda server: (server.label, server.peer)))
    return Picture(
        taken=sample.at,
        servers=ordered,
        meta=meta,
        streams=streams,
        accounts=accounts,
        domain=domain,
        domain_asked=asked,
        other_domains=tuple(sorted(domains)),
        absent=frozenset(server.peer for server in ordered if not server.alive),
        duplicates=_shared_names(sample, heads),
    )


def _distinct_names(accounts: t.Mapping[str, str]) -> dict[str, str]:
    """Ids of accounts with their names. If a name is not unique, the id stands for it."""
    names = [*accounts.values()]
    others = {name for one, name in accounts.items() if name != one and (names.count(name) > 1 or name in accounts)}
    return {one: one if name in others else name for one, name in accounts.items()}


def _shared_names(sample: Sample, heads: t.Mapping[str, Json]) -> tuple[str, ...]:
    """Names of more than one live server, by the answers and by the routes of the servers that answered.

    Servers with one name refuse a route to each other, so a question asked through one of them never reaches the other.
    A route that was silent for two pings may be the rest of a server that died without a word.
    """
    bearers = {(head["name"], head["id"]) for head in heads.values()}
    for server in heads:
        for route in (sample.routez.get(server) or {}).get("routes") or ():
            if (
                route.get("remote_name")
                and route.get("remote_id")
                and (seconds(route.get("idle") or "") or 0) < _SILENT
            ):
                bearers.add((route["remote_name"], route["remote_id"]))
    names = [name for name, _server_id in bearers]
    return tuple(sorted({name for name in names if names.count(name) > 1}))


def _server(
    sample: Sample, server: str, peer: str, meta: Meta | None, pages: list[Page], ids: t.Mapping[str, str]
) -> Server:
    head, varz, health = sample.heads[server], sample.varz.get(server) or {}, sample.healthz.get(server) or {}
    page = pages[0] if pages else None
    js = varz.get("jetstream") or {}
    config = (page.config if page else None) or js.get("config") or {}
    limits = {"memory": int(config.get("max_memory") or 0), "storage": int(config.get("max_storage") or 0)}
    extra = (page.limits if page else None) or js.get("limits") or {}
    if extra.get("max_ha_assets"):
        limits["max_ha_assets"] = int(extra["max_ha_assets"])
    stats = js.get("stats") or {}
    usage = dict(page.usage) if page else {"api_level": int((stats.get("api") or {}).get("level") or 0)}
    routes = (sample.routez.get(server) or {}).get("routes") or ()
    sync = config.get("sync_interval")
    status = str(health.get("status") or "")
    error = str(health.get("error") or "")
    return Server(
        peer=peer,
        name=head["name"],
        server_id=head["id"],
        alive=True,
        member=bool(meta and peer in meta.members),
        jetstream=bool(config) and not (page and page.disabled),
        seen=page is not None and server not in sample.partial,
        store_dir=str((js.get("config") or {}).get("store_dir") or ""),
        cluster=head.get("cluster") or "",
        domain=head.get("domain") or "",
        version=head.get("ver") or "",
        api_level=usage.pop("api_level", 0),
        tags=tuple(head.get("tags") or varz.get("tags") or ()),
        unique_tag=str(config.get("unique_tag") or ""),
        limits=limits,
        usage=usage,
        sync_interval=sync / NS if sync else None,
        sync_always=bool(config.get("sync_always")),
        health=status if status == "ok" or not error else error,
        health_errors=tuple(
            (one.get("account") or "", one.get("stream") or "", one.get("error") or "")
            for one in health.get("errors") or ()
        ),
        clock_skew=skew(str(varz.get("now") or ""), sample.at),
        uptime=seconds(str(varz.get("uptime") or "")),
        streams=page.streams if page else 0,
        consumers=page.consumers if page else 0,
        routes=frozenset(
            ids.get(route.get("remote_id") or "") or peer_id(route["remote_name"])
            for route in routes
            if route.get("remote_name")
        ),
        gateways=frozenset(one["name"] for one in (varz.get("gateway") or {}).get("gateways") or ()),
        pending_requests=int((page.meta.get("pending") if page else 0) or 0),
        size_if_empty=_size_if_empty(varz),
        account_usage=tuple(one for each in pages for one in each.account_usage),
    )


def _copy(view: StreamView) -> Copy:
    first, last, created = map(time_ns, (view.first_ts, view.last_ts, view.created))
    # A server calls itself the leader of a copy that is in no raft group.
    led = bool(view.group.leader and (view.raft_group or view.replicas == 1))
    return Copy(view.first_seq, view.last_seq, view.messages, first, last, created, view.raft_group, led, view.bytes)


def _size_if_empty(varz: Json) -> int:
    """As bootstrapRaftNode counts: its routes, and the URLs of other clusters. 0 if the server did not say."""
    routes, gateway = (varz.get("cluster") or {}).get("urls") or (), varz.get("gateway") or {}
    others = [one for one in gateway.get("gateways") or () if one["name"] != gateway.get("name")]
    return max(2, len(routes) + sum(len(one.get("urls") or ()) for one in others)) if varz.get("cluster") else 0


@dataclasses.dataclass(frozen=True)
class _Context:
    usable: frozenset[str]
    members: frozenset[str]
    names: Json
    accounts: dict[str, str]
    standalone: bool

    def group(self, views: t.Mapping[str, tuple[int, GroupView]], seqs: t.Mapping[str, int]) -> tuple[Group, str]:
        """The group, and the peer with this view: a leader with enough votes, else the server with the largest view.

        `views` has for each peer how many copies it thinks are wanted, and its view.
        """
        leaders = [peer_id(view.leader) for _wanted, view in views.values() if view.leader]
        # A server without a cluster names no leader of a consumer.
        claims = [
            peer
            for peer, (_wanted, view) in views.items()
            if self.standalone or (peer in leaders and peer_id(view.leader) == peer)
        ]
        claimant = max(claims, key=lambda peer: (leaders.count(peer), seqs.get(peer, 0)), default="")
        source = claimant or max(views, key=lambda peer: (len(views[peer][1].others), seqs.get(peer, 0), peer))
        wanted, view = views[source]
        # Without a leader, 2.15 lists a server among its own peers. It must not count twice.
        others = {other.peer: other for other in view.others if other.peer != source}
        replicas = [self._replica(source, None, views, seqs)]
        replicas.extend(self._replica(peer, other, views, seqs) for peer, other in others.items())
        replicas.sort(key=lambda one: one.name or one.peer)
        votes = sum(one.alive for one in replicas if not one.pending)
        leads = claimant and votes >= majority(sum(not one.pending for one in replicas))
        if not leads:
            wanted = max(wanted for wanted, _view in views.values())
        claim = claimant or (leaders[0] if leaders else "")
        return Group(wanted, tuple(replicas), claimant if leads else "", claim, view.desired), source

    def _replica(self, peer: str, seen: t.Any, views: t.Container[str], seqs: t.Mapping[str, int]) -> Replica:
        return Replica(
            peer=peer,
            name=self.names.get(peer) or (seen.name if seen else ""),
            alive=peer in self.usable,
            present=peer in views,
            current=seen.current if seen else True,
            lag=seen.lag if seen else 0,
            last_seq=seqs.get(peer),
            pending=bool(seen and seen.pending),
            ghost=peer not in self.members,
        )

    def stream(self, views: t.Mapping[str, StreamView]) -> Stream:
        seqs = {peer: view.last_seq for peer, view in views.items()}
        any_view = next(iter(views.values()))
        group, source = self.group({peer: (view.replicas, view.group) for peer, view in views.items()}, seqs)
        best = views[source] if group.leader else views[max(seqs, key=lambda peer: (seqs[peer], peer))]
        account = self.accounts.get(any_view.account, any_view.account)
        consumers: dict[str, dict[str, ConsumerView]] = {}
        for peer, view in views.items():
            for consumer in view.consumers:
                consumers.setdefault(consumer.name, {})[peer] = consumer
        fields = {field.name: getattr(best, field.name) for field in dataclasses.fields(BaseStream)}
        fields.update(
            account=account,
            group=group,
            consumers=tuple(self._consumer(account, best.name, consumers[name]) for name in sorted(consumers)),
            # Only a leader is in contact with the origins.
            silent_origins=best.silent_origins if group.leader else (),
        )
        return Stream(**fields, cluster=best.group.cluster, copies={peer: _copy(view) for peer, view in views.items()})

    def _consumer(self, account: str, stream: str, views: t.Mapping[str, ConsumerView]) -> Consumer:
        delivered = {peer: view.delivered for peer, view in views.items()}
        group, source = self.group({peer: (view.replicas, view.group) for peer, view in views.items()}, delivered)
        best = views[source]
        # A purge moves only the leader's position. Its followers get that with the next delivery, and lack nothing.
        level = {peer for peer, view in views.items() if group.leader and view.deliveries == best.deliveries}
        replicas = (
            dataclasses.replace(one, last_seq=best.delivered) if one.peer in level and one.current else one
            for one in group.replicas
        )
        group = dataclasses.replace(group, replicas=tuple(replicas))
        details = best.delivered, best.ack_floor, best.declared, best.config, best.created
        progress = None if best.group.cluster and not best.group.leader else best.progress
        return Consumer(account, stream, best.name, best.durable, group, *details, progress)


# ------------------------------------------------------------
# The leader and the members of the meta group, from the answers of all live servers; pure.


def meta_view(peer: str, raftz: Json, jsz: Json) -> MetaView | None:
    """The view of one server. `jsz`: the meta group as JSZ or VARZ show it.

    RAFTZ is better, because old versions list no peers in the others while there is no leader. Only `jsz` shows a
    rescue.
    """
    raft = meta_group(raftz)
    if not raft and not jsz:
        return None
    rescue = bool(jsz.get("rescue"))
    if raft:
        peers = raft.get("peers") or {}
        return MetaView(
            peer=peer,
            members=frozenset([peer, *peers]),
            size=int(raft.get("size") or 0),
            quorum_needed=int((jsz.get("quorum_needed") if rescue else None) or raft.get("quorum_needed") or 0),
            leader=raft.get("leader") or "",
            rescue=rescue,
            observer=bool(raft.get("observer")),
            changing=frozenset(name for name, about in peers.items() if about.get("known") is False),
            log=int(raft.get("pindex") or 0),
            term=int(raft.get("term") or 0),
            unsnapshotted=_unsnapshotted(raft),
        )
    size = int(jsz.get("cluster_size") or 0)
    # Without a leader, the field peer is the hash of an empty name.
    leader = peer_id(jsz["leader"]) if jsz.get("leader") else ""
    members = [peer, *([leader] if leader else []), *(other["peer"] for other in jsz.get("replicas") or ())]
    needed = int(jsz.get("quorum_needed") or majority(size))
    return MetaView(peer, frozenset(members), size, needed, leader, rescue)


def _unsnapshotted(raft: Json) -> int:
    wal = raft.get("wal") or {}
    if not wal.get("messages"):
        return 0
    return max(0, min(int(raft.get("applied") or 0), int(wal["last_seq"])) - int(wal["first_seq"]) + 1)


def agreed_leader(views: t.Mapping[str, MetaView]) -> str:
    """The id of the server that calls itself leader, if enough of its own members name it too; else nothing.

    A leader that has lost its followers still calls itself leader for some seconds. It does not count.
    """
    found = ""
    for peer, view in views.items():
        if view.leader != peer:
            continue
        backers = [other for other in view.members if other in views and views[other].leader == peer]
        if len(backers) >= view.needed and (not found or view.term > views[found].term):
            found = peer
    return found


def make_meta(views: t.Mapping[str, MetaView]) -> Meta | None:
    """The meta group from the views of all live servers; `None` for a standalone server."""
    if not views:
        return None
    leader = agreed_leader(views)
    if leader:
        members = views[leader].members
    else:
        # Without a leader, the lists may differ. Every member in the list of any server with a log counts.
        full = [view for view in views.values() if view.log > 0] or list(views.values())
        members = frozenset[str]().union(*(view.members for view in full))
    voting = {peer: view for peer, view in views.items() if peer in members and not view.observer}
    if not leader:
        # Servers without a log cannot elect a leader.
        voting = {peer: view for peer, view in voting.items() if view.log > 0} or voting
    rescue = any(view.rescue for view in voting.values())
    if leader and views[leader].rescue:
        needed = views[leader].needed
    else:
        needed = max([view.needed for view in voting.values()] + ([] if rescue else [majority(len(members))]))
    return Meta(
        members=members,
        voters=frozenset(voting),
        needed=needed,
        leader=leader,
        claims=frozenset(view.leader for view in views.values() if view.leader),
        rescue=rescue,
        changing=frozenset[str]().union(*(view.changing for view in voting.values())),
        views=tuple(views[peer] for peer in sorted(views)),
    )


def meta_of(sample: Sample, pages: t.Mapping[str, list[Page]], servers: t.Mapping[str, str]) -> Meta | None:
    """The meta group of a sample; `servers` maps the server ids to look at to their peer ids."""
    views = {}
    for server, peer in servers.items():
        page = next(iter(pages.get(server) or ()), None)
        shown = page.meta if page else ((sample.varz.get(server) or {}).get("jetstream") or {}).get("meta") or {}
        found = meta_view(peer, sample.raftz.get(server) or {}, shown)
        if found:
            views[peer] = found
    return make_meta(views)


def meta_names(sample: Sample, pages: t.Mapping[str, list[Page]]) -> dict[str, str]:
    """All names of peer ids that any server knows."""
    names: dict[str, str] = {}
    for raftz in sample.raftz.values():
        for peer, about in (meta_group(raftz).get("peers") or {}).items():
            if known_name(about.get("name") or ""):
                names[peer] = about["name"]
    for server_pages in pages.values():
        for page in server_pages[:1]:
            for other in page.meta.get("replicas") or ():
                if known_name(other.get("name") or ""):
                    names[other["peer"]] = other["name"]
    names.update((peer_id(head["name"]), head["name"]) for head in sample.heads.values())
    # The peer id is a hash of the name, so wrong names are found.
    return {peer: name for peer, name in names.items() if peer_id(name) == peer}


# ------------------------------------------------------------
# Times and durations as servers write them.


def skew(now: str, at: float) -> float:
    """How many seconds a server's clock is ahead of this host's."""
    try:
        return round(parse_ns(now) / SECOND - at, 3) if now.endswith("Z") else 0.0
    except ValueError:
        return 0.0


def seconds(uptime: str) -> float | None:
    """The seconds of a duration such as `1d2h3m4s`."""
    units = {"y": 31536000, "d": 86400, "h": 3600, "m": 60, "s": 1}
    parts = re.findall(r"(\d+)([ydhms])", uptime)
    return float(sum(int(number) * units[unit] for number, unit in parts)) if parts else None
