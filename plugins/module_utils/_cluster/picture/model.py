# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The picture of a cluster: servers, meta group, streams and consumers."""

from __future__ import annotations

import dataclasses
import re
import typing as t

from ..._nats.release_lines import WAITING_FOR_CONSUMER, ServerText
from ..._snapshot.states import Durable, State, Traits, time_ns, traits_of
from ..quorum import Group, Meta
from .views import BaseStream, Json, StreamView, Usage


@dataclasses.dataclass(frozen=True)
class Server:
    """A server that answered, or a member of the meta group that did not (`alive` false, most fields empty).

    `peer`: its id in raft groups. `member`: whether the meta group counts it. `seen`: it listed all its streams.
    `routes`: the peer ids of servers with an open route to it. `gateways`: the names of the clusters that it should
    reach by gateways. Sizes are in bytes, `sync_interval` and `clock_skew` in seconds. `size_if_empty`: how many
    members it would count after a start with an empty disk.
    """

    peer: str
    name: str = ""
    server_id: str = ""
    alive: bool = False
    member: bool = False
    jetstream: bool = False
    seen: bool = False
    store_dir: str = ""
    cluster: str = ""
    domain: str = ""
    version: str = ""
    api_level: int = 0
    tags: tuple[str, ...] = ()
    unique_tag: str = ""
    limits: Json = dataclasses.field(default_factory=dict)
    usage: Json = dataclasses.field(default_factory=dict)
    sync_interval: float | None = None
    sync_always: bool = False
    health: str = ""
    #: The account ID, stream and text of each error of its health check.
    health_errors: tuple[tuple[str, str, str], ...] = ()
    clock_skew: float = 0.0
    uptime: float | None = None
    streams: int = 0
    consumers: int = 0
    routes: frozenset[str] = frozenset()
    gateways: frozenset[str] = frozenset()
    pending_requests: int = 0
    size_if_empty: int = 0
    account_usage: tuple[Usage, ...] = ()

    @property
    def label(self) -> str:
        """Its name, or its peer id if no server knows the name."""
        return self.name or f"peer {self.peer}"

    @property
    def unlisted(self) -> bool:
        """Whether it runs JetStream and answered, but did not list its streams."""
        return self.alive and self.jetstream and not self.seen

    @property
    def went_off(self) -> bool:
        """Whether JetStream is configured but does not run. Without such a configuration, the server reports `ok`."""
        return self.alive and not self.jetstream and ServerText.JETSTREAM_OFF in self.health


@dataclasses.dataclass(frozen=True)
class Picture:
    """A cluster at one moment (`taken`, in seconds since the epoch). `accounts` maps ids to names.

    `other_domains`: domains that also answered and are left out. `domain_asked`: the user chose the domain.
    `watched`: the seconds between the first and the last look. `absent`: the peers that never answered in this time.
    `duplicates`: names of more than one live server. `trusted`: the looks were long enough to be sure.
    """

    taken: float
    servers: tuple[Server, ...]
    meta: Meta | None
    streams: tuple[Stream, ...] = ()
    accounts: dict[str, str] = dataclasses.field(default_factory=dict)
    domain: str = ""
    domain_asked: bool = False
    other_domains: tuple[str, ...] = ()
    looks: int = 1
    watched: float = 0.0
    absent: frozenset[str] = frozenset()
    duplicates: tuple[str, ...] = ()
    trusted: bool = False

    def server(self, peer: str) -> Server:
        """The server with that peer id; without a name if no server knows it."""
        for server in self.servers:
            if server.peer == peer:
                return server
        return Server(peer)

    def names(self, peers: t.Iterable[str]) -> str:
        """Their names, sorted, for a message."""
        return ", ".join(sorted(self.server(peer).label for peer in peers)) or "none"

    @property
    def clock_offset(self) -> float:
        """Seconds that the slowest clock of the live servers is ahead of this host's."""
        return min((one.clock_skew for one in self.servers if one.alive), default=0.0)

    @property
    def server_time_ns(self) -> int:
        return int((self.taken + self.clock_offset) * 1e9)

    @property
    def ambiguous(self) -> bool:
        """Whether several domains answer, and the user did not choose one."""
        return bool(self.other_domains) and not self.domain_asked

    @property
    def alive(self) -> frozenset[str]:
        """Peer ids of the servers that answered."""
        return frozenset(server.peer for server in self.servers if server.alive)

    @property
    def usable(self) -> frozenset[str]:
        """Peer ids of live members with JetStream: those that can hold copies."""
        return frozenset(server.peer for server in self.servers if server.alive and server.member and server.jetstream)

    def groups(self) -> t.Iterator[Stream | Consumer]:
        """Every stream and consumer."""
        for stream in self.streams:
            yield stream
            yield from stream.consumers


@dataclasses.dataclass(frozen=True)
class Consumer:
    """A consumer; sequences are its leader's. `declared`: see BaseStream."""

    account: str
    stream: str
    name: str
    durable: bool
    group: Group
    delivered: int = 0
    ack_floor: int = 0
    declared: int = 0
    config: Json | None = None
    created: str = ""
    #: Only of a durable consumer with a leader. Followers do not count pending messages.
    progress: Durable | None = None

    kind: t.ClassVar[str] = "consumer"

    @property
    def label(self) -> str:
        return f"{self.account} > {self.stream} > {self.name}"


@dataclasses.dataclass(frozen=True)
class Copy:
    """What one live server has of a stream. Times in nanoseconds. `led`: this server knows a leader of it."""

    first_seq: int
    last_seq: int
    messages: int
    first_ts: int = 0
    last_ts: int = 0
    created: int = 0
    raft_group: str = ""
    led: bool = dataclasses.field(default=True, compare=False)
    bytes: int = dataclasses.field(default=0, compare=False)


@dataclasses.dataclass(frozen=True)
class Stream(BaseStream[Group, Consumer]):
    """A stream with a copy on at least one live server. Counts are those of the leader, else of the longest copy.

    `copies`: the copy of each live server, by peer.
    """

    cluster: str = ""
    copies: t.Mapping[str, Copy] = dataclasses.field(default_factory=dict)

    kind: t.ClassVar[str] = "stream"

    @property
    def label(self) -> str:
        return f"{self.account} > {self.name}"

    @property
    def waits_for(self) -> str:
        """The consumer without a live copy that blocks a move of the stream; empty if there is none."""
        status = (self.group.desired or {}).get("status") or {}
        found = re.search(WAITING_FOR_CONSUMER, str(status.get("description") or ""))
        return found[1] if found and found[1] not in {one.name for one in self.consumers} else ""


def key_of(item: Stream | Consumer) -> tuple[str, str, str]:
    """The names of its account, stream and consumer. The last one is empty for a stream."""
    return (item.account, item.name, "") if isinstance(item, Stream) else (item.account, item.stream, item.name)


# ------------------------------------------------------------
# How far a stream is, or was: from live servers, or from an earlier result; pure.


def of_live(stream: Stream | StreamView) -> State:
    """From a stream of a picture, or from an answer of a server or of the JetStream API."""
    return State(
        stream.account,
        stream.name,
        stream.messages,
        stream.first_seq,
        stream.last_seq,
        time_ns(stream.first_ts),
        time_ns(stream.last_ts),
        {one.name: one.ack_floor for one in stream.consumers if one.durable},
        time_ns(stream.created),
        stream.traits,
        stream.bytes,
        stream.subjects,
        {one.name: one.progress for one in stream.consumers if one.progress},
    )


def server_time_of(result: t.Mapping[str, t.Any]) -> float:
    """When a result of jetstream_cluster_info was taken, on the clock of messages, consumers and backups."""
    return float(result.get("taken") or 0) + float(result.get("clock_offset") or 0)


def of_entry(stream: t.Mapping[str, t.Any]) -> State:
    """How far a stream was, from its entry in a result of jetstream_cluster_info."""
    traits = traits_of(stream["config"]) if stream.get("config") else Traits()
    return State(
        stream["account"],
        stream["stream"],
        messages=int(stream.get("messages") or 0),
        first_seq=int(stream.get("first_seq") or 0),
        last_seq=int(stream["last_seq"]),
        first_ts=time_ns(stream.get("first_ts")),
        last_ts=time_ns(stream.get("last_ts")),
        consumers={
            one["consumer"]: int(one.get("ack_floor") or 0)
            for one in stream.get("consumers", ())
            if one.get("durable", True)
        },
        created=time_ns(stream.get("created")),
        traits=traits._replace(merged=time_ns(stream.get("merged_at"))),
        bytes=int(stream.get("bytes") or 0),
        subjects=int(stream.get("num_subjects") or 0),
    )
