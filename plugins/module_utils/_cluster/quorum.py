# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Raft groups and their quorum: how many votes one needs, and what is left after a loss or a removal; pure."""

from __future__ import annotations

import dataclasses
import functools
import typing as t

from .picture.views import Json

SURVIVES = "survives"
LOSES_REDUNDANCY = "loses_redundancy"
LOSES_QUORUM = "loses_quorum"
LOSES_DATA = "loses_data"


# ------------------------------------------------------------
# The votes that a group needs.


def majority(size: int) -> int:
    """The votes that a group of `size` needs."""
    return size // 2 + 1


@dataclasses.dataclass(frozen=True)
class Replica:
    """One peer of a group. `alive`: its server answered and is a member. `present`: that server has a copy.

    `last_seq` is that of its own copy, `None` if unknown. `ghost`: its server is not a member.
    """

    peer: str
    name: str = ""
    alive: bool = False
    present: bool = False
    current: bool = False
    lag: int = 0
    last_seq: int | None = None
    pending: bool = False
    ghost: bool = False


@dataclasses.dataclass(frozen=True)
class Group:
    """The raft group of a stream or consumer: `wanted` copies, the peers, and who leads (id) with enough votes."""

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

    @property
    def leader_seq(self) -> int:
        """The last sequence of the leader; 0 if it is not known."""
        return next((replica.last_seq or 0 for replica in self.replicas if replica.peer == self.leader), 0)

    def lagging(self, target: int) -> str:
        """The replicas that have not reached a sequence, for a message; empty if all have."""
        if not self.leader_seq:
            # In an empty group, only the leader can tell whether a new replica has joined.
            joining = [one.name or one.peer for one in self.replicas if not one.current]
            if joining:
                return f"replicating to {', '.join(joining)}"
        late = [one for one in self.replicas if (one.last_seq or 0) < target]
        return ", ".join(f"{one.name or one.peer} is at sequence {one.last_seq or 0} of {target}" for one in late)

    @functools.cached_property
    def behind(self) -> tuple[Replica, ...]:
        """Live copies that lack a tenth of the messages, or any messages if the leader reports them as not current."""
        last = self.leader_seq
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
class MetaView:
    """The meta group as one live server has it. Servers are peer ids. `log`: its last raft index.

    `unsnapshotted`: the number of changes that are in its log, but in no snapshot. If they create streams, a server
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

    `leader` is set only if it answers and enough voters name it. `claims`: all ids that any server names as leader.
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


# ------------------------------------------------------------
# Quorum arithmetic: numbers and sets in, verdicts out.


def fate(group: Group, lost: t.AbstractSet[str]) -> str:
    """The state of a group after the loss of the servers `lost` (peer ids), in addition to the dead ones.

    Returns one of the constants above. A group without any of these servers survives, whatever its state is.
    """
    if not group.peers & lost:
        return SURVIVES
    left = [replica for replica in group.replicas if replica.alive and replica.peer not in lost]
    if not left:
        return LOSES_DATA
    votes = sum(not replica.pending for replica in left)
    return LOSES_REDUNDANCY if votes >= group.needed else LOSES_QUORUM


def after_removal(group: Group, removed: t.AbstractSet[str]) -> str:
    """The state of a group after the removal of `removed`. They no longer count, and others replace them later.

    Replacements do not count here, because they help only after they have caught up.
    """
    if not group.peers & removed:
        return SURVIVES
    if not any(replica.alive and replica.peer not in removed for replica in group.replicas):
        return LOSES_DATA
    voters = [replica for replica in group.voters if replica.peer not in removed]
    votes = sum(replica.alive for replica in voters)
    return LOSES_REDUNDANCY if votes >= majority(len(voters)) else LOSES_QUORUM


def meta_after_loss(meta: Meta, lost: t.AbstractSet[str]) -> tuple[int, int]:
    """Live voters and needed votes after the loss of `lost`. The group still counts the lost ones."""
    return len(meta.voters - lost), meta.needed


def meta_after_removal(meta: Meta, removed: t.AbstractSet[str]) -> tuple[int, int]:
    """Live voters and needed votes after the removal of `removed`.

    During a rescue, the lower number counts: the rescue's, or the majority of the remaining members.
    """
    needed = majority(meta.size - len(meta.members & removed))
    return len(meta.voters - removed), min(needed, meta.needed) if meta.rescue else needed
