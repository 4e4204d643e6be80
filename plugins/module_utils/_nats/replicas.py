# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The replicas of a stream or consumer as the API shows them, and whether all of them are current. Pure functions."""

from __future__ import annotations

import functools
import hashlib
import typing as t

from .._base.text import count, listing
from .model import ConsumerInfo, Json, StreamInfo
from .release_lines import ServerText

#: Seconds. A new replica can ask for the data before its leader listens, and asks again after 5 s. Until then it is
#: empty, and the leader calls it current.
SECOND_REQUEST = 5.5
#: Nanoseconds. A leader hears a live follower every second, or never if the follower has a longer log.
HEARD = 3_000_000_000
_DIGITS = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"


@functools.lru_cache(maxsize=1024)
def peer_id(server_name: str) -> str:
    """Return the id of a server in raft groups. It depends on the name only, so it survives a wiped disk."""
    digest = hashlib.sha256(server_name.encode()).digest()
    return "".join(_DIGITS[byte % 62] for byte in digest[:8])


class PeerView(t.NamedTuple):
    """Another member of a raft group, as one server sees it."""

    peer: str
    name: str
    current: bool
    offline: bool
    lag: int
    # Assigned, but not (or no longer) a voter of the raft group.
    pending: bool
    #: Nanoseconds since it was last heard.
    active: int = 0


class GroupView(t.NamedTuple):
    """A raft group as one of its members sees it. `leader` is a server name; `desired` a move that is under way."""

    cluster: str
    leader: str
    others: tuple[PeerView, ...]
    desired: Json | None

    @property
    def behind(self) -> tuple[PeerView, ...]:
        """The other members that have not caught up. One that is offline can still be called current."""
        return tuple(one for one in self.others if one.offline or not one.current)

    def down(self, live: t.Collection[str]) -> tuple[PeerView, ...]:
        """The other members whose servers are down. `live`: the servers that have responded, if any were asked.

        A leader calls a crashed server offline only after minutes.
        """
        return tuple(
            one for one in self.behind if one.offline or (live and one.name not in live and not 0 < one.active < HEARD)
        )


_NO_GROUP = GroupView("", "", (), None)


def known_name(name: str) -> str:
    """The server name, or nothing if the server wrote that it does not know it."""
    return "" if name.startswith(ServerText.UNKNOWN_NAME) else name


def group_view(cluster: Json | None) -> GroupView:
    """Parse `cluster` of a stream or consumer."""
    if not cluster:
        return _NO_GROUP
    others = tuple(
        PeerView(
            peer.get("peer") or "",
            known_name(peer.get("name") or ""),
            bool(peer.get("current")),
            bool(peer.get("offline")),
            int(peer.get("lag") or 0),
            bool(peer.get("pending")),
            int(peer.get("active") or 0),
        )
        for peer in cluster.get("replicas") or ()
    )
    return GroupView(cluster.get("name") or "", cluster.get("leader") or "", others, cluster.get("desired"))


def why_not_replicated(
    stream: StreamInfo, consumer: ConsumerInfo | None = None, *, ignored: t.Collection[PeerView] = ()
) -> str:
    """What a stream, or that consumer of it, lacks, as a part of a sentence. Empty if all its replicas are current."""
    wanted = int(stream.config.get("num_replicas") or 1)
    if consumer is not None:
        wanted = min(int(consumer.config.get("num_replicas") or wanted), wanted)
    shown = (consumer or stream).cluster
    if shown is None and wanted == 1:
        return ""  # a server without a cluster leaves the group out of some responses
    group = group_view(shown)
    if not group.leader:
        return "it has no leader"
    if behind := [one for one in group.behind if one not in ignored]:
        return f"it is not current on {listing(one.name or one.peer for one in behind)}"
    if len(group.others) + 1 != wanted:
        return f"it has {count(len(group.others) + 1, 'replica')} instead of {wanted}"
    placed = (stream.config.get("placement") or {}).get("cluster") if consumer is None else None
    # While 2.15 adds replicas, it calls them current before they have anything.
    if group.desired or (placed and group.cluster and group.cluster != placed):
        return "it is still being moved"
    return ""
