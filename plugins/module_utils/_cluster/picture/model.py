# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The picture of a cluster: servers, meta group, streams and consumers."""

from __future__ import annotations

import dataclasses
import typing as t

from ..._nats.release_lines import ServerText
from .groups import Consumer, Stream
from .majority import majority
from .views import Json


@dataclasses.dataclass(frozen=True)
class Server:
    """A server that answered, or a member of the meta group that did not (C(alive) false, most fields empty).

    C(peer): its id in raft groups. C(member): whether the meta group counts it. C(seen): it listed all its streams.
    C(routes): the peer ids of servers with an open route to it. C(gateways): the names of the clusters that it should
    reach by gateways. Sizes are in bytes, C(sync_interval) and C(clock_skew) in seconds. C(size_if_empty): how many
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
    clock_skew: float = 0.0
    uptime: float | None = None
    streams: int = 0
    consumers: int = 0
    routes: frozenset[str] = frozenset()
    gateways: frozenset[str] = frozenset()
    pending_requests: int = 0
    size_if_empty: int = 0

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
        """Whether JetStream is configured but does not run. Without such a configuration, the server reports C(ok)."""
        return self.alive and not self.jetstream and ServerText.JETSTREAM_OFF in self.health


@dataclasses.dataclass(frozen=True)
class MetaView:
    """The meta group as one live server has it. Servers are peer ids. C(log): its last raft index.

    C(unsnapshotted): the number of changes that are in its log, but in no snapshot. If they create streams, a server
    with an empty disk takes these streams for new ones.
    """

    peer: str
    members: frozenset[str]
    size: int
    quorum_needed: int
    leader: str = ""
    rescue: bool = False
    observer: bool = False
    changing: frozenset[str] = frozenset()
    log: int = 1
    term: int = 0
    unsnapshotted: int = 0

    @property
    def needed(self) -> int:
        """The number of votes needed, by this view. Only an active rescue lowers it."""
        if self.rescue:
            return self.quorum_needed
        return max(self.quorum_needed, majority(max(self.size, len(self.members))))


@dataclasses.dataclass(frozen=True)
class Meta:
    """The meta group as the majority has it. Without a majority, all views together.

    C(leader) is set only if it answers and enough voters name it. C(claims): all ids that any server names as leader.
    """

    members: frozenset[str]
    voters: frozenset[str]
    needed: int
    leader: str = ""
    claims: frozenset[str] = frozenset()
    rescue: bool = False
    changing: frozenset[str] = frozenset()
    views: tuple[MetaView, ...] = ()

    @property
    def size(self) -> int:
        return max([len(self.members), *(view.size for view in self.views if view.peer in self.voters)])

    @property
    def has_quorum(self) -> bool:
        return len(self.voters) >= self.needed

    @property
    def tolerated(self) -> int:
        """How many more voters can be lost. Negative if too many are lost already."""
        return len(self.voters) - self.needed

    @property
    def differing(self) -> frozenset[str]:
        """Voters that list other members than the majority."""
        return frozenset(view.peer for view in self.views if view.peer in self.voters and view.members != self.members)


@dataclasses.dataclass(frozen=True)
class Picture:
    """A cluster at one moment (C(taken), in seconds since the epoch). C(accounts) maps ids to names.

    C(other_domains): domains that also answered and are left out. C(domain_asked): the user chose the domain.
    C(watched): the seconds between the first and the last look. C(absent): the peers that never answered in this time.
    C(duplicates): names of more than one live server. C(trusted): the looks were long enough to be sure.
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
