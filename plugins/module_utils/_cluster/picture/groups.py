# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Streams and consumers with the raft groups that hold their copies, as all live servers together see them."""

from __future__ import annotations

import dataclasses
import functools
import re
import typing as t

from ..._nats.release_lines import WAITING_FOR_CONSUMER
from .majority import majority
from .views import Json


@dataclasses.dataclass(frozen=True)
class Replica:
    """One peer of a group. C(alive): its server answered and is a member. C(present): that server has a copy.

    C(last_seq) is that of its own copy, C(None) if unknown. C(ghost): its server is not a member.
    """

    peer: str
    name: str = ""
    alive: bool = False
    present: bool = False
    current: bool = False
    offline: bool = False
    lag: int = 0
    last_seq: int | None = None
    pending: bool = False
    ghost: bool = False


@dataclasses.dataclass(frozen=True)
class Group:
    """The raft group of a stream or consumer: C(wanted) copies, the peers, and who leads (id) with enough votes."""

    wanted: int
    replicas: tuple[Replica, ...]
    leader: str = ""
    claim: str = ""
    desired: Json | None = None

    @functools.cached_property
    def voters(self) -> tuple[Replica, ...]:
        return tuple(replica for replica in self.replicas if not replica.pending)

    @functools.cached_property
    def peers(self) -> frozenset[str]:
        return frozenset(replica.peer for replica in self.replicas)

    @functools.cached_property
    def live(self) -> int:
        return sum(replica.alive for replica in self.voters)

    @functools.cached_property
    def needed(self) -> int:
        return majority(len(self.voters))

    @property
    def has_quorum(self) -> bool:
        return self.live >= self.needed

    @functools.cached_property
    def behind(self) -> tuple[Replica, ...]:
        """Live copies that lack a tenth of the messages, or any messages if the leader reports them as not current."""
        leader = next((replica for replica in self.replicas if replica.peer == self.leader), None)
        if leader is None or leader.last_seq is None:
            return ()
        last = leader.last_seq
        return tuple(
            replica
            for replica in self.replicas
            if replica.alive
            and replica.last_seq is not None
            and (replica.last_seq < last * 0.9 or (replica.last_seq < last and not replica.current))
        )

    @functools.cached_property
    def whole(self) -> bool:
        """A leader, as many copies as wanted, each there on a live member, and no move under way."""
        there = all(replica.alive and replica.present and not replica.pending for replica in self.replicas)
        return bool(self.leader) and there and len(self.replicas) >= self.wanted and not self.desired


@dataclasses.dataclass(frozen=True)
class Consumer:
    """A consumer; sequences are its leader's. C(declared): see Stream."""

    account: str
    stream: str
    name: str
    durable: bool
    group: Group
    delivered: int = 0
    ack_floor: int = 0
    declared: int = 0

    kind: t.ClassVar[str] = "consumer"

    @property
    def label(self) -> str:
        return f"{self.account} > {self.stream} > {self.name}"


@dataclasses.dataclass(frozen=True)
class Copy:
    """What one live server has of a stream. Times in nanoseconds. C(led): this server knows a leader of it."""

    first_seq: int
    last_seq: int
    messages: int
    first_ts: int = 0
    last_ts: int = 0
    created: int = 0
    raft_group: str = ""
    led: bool = dataclasses.field(default=True, compare=False)


@dataclasses.dataclass(frozen=True)
class Stream:
    """A stream with a copy on at least one live server. Counts are those of the leader, else of the longest copy.

    C(copies): the copy of each live server, by peer. C(ordered): see StreamView. C(declared): the number of replicas
    that it gets back at the end of an evacuation; 0 if no evacuation gave it more.
    """

    account: str
    name: str
    group: Group
    cluster: str = ""
    storage: str = "file"
    placement: Json = dataclasses.field(default_factory=dict)
    max_bytes: int = 0
    limits: Json = dataclasses.field(default_factory=dict)
    messages: int = 0
    bytes: int = 0
    first_seq: int = 0
    last_seq: int = 0
    created: str = ""
    first_ts: str = ""
    last_ts: str = ""
    origin: str = ""
    consumers: tuple[Consumer, ...] = ()
    copies: t.Mapping[str, Copy] = dataclasses.field(default_factory=dict)
    ordered: bool = False
    declared: int = 0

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
