# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Where copies can go: placement, tags, unique tags and limits, as the servers choose; pure."""

from __future__ import annotations

import typing as t

from .._base.text import count
from .._nats.answers import placement_obstacle
from .picture.model import Picture, Server, Stream


def _room(server: Server, stream: Stream) -> bool:
    if stream.max_bytes <= 0:
        return True
    kind = "memory" if stream.storage == "memory" else "storage"
    used = max(int(server.usage.get(kind) or 0), int(server.usage.get(f"reserved_{kind}") or 0))
    return int(server.limits.get(kind) or 0) - used >= stream.max_bytes


def _obstacle(server: Server, stream: Stream) -> str:
    """Why the server cannot take a copy of the stream, without regard to other copies; nothing if it can."""
    if not server.alive:
        return "no response"
    if not server.jetstream:
        return "JetStream is disabled"
    if not server.member:
        return "not a member of the meta group"
    cluster = stream.placement.get("cluster") or stream.cluster
    if why := placement_obstacle({**stream.placement, "cluster": cluster}, server.cluster, server.tags):
        return why
    return "" if _room(server, stream) else f"cannot reserve {stream.max_bytes} bytes of {stream.storage} storage"


def fits(server: Server, stream: Stream) -> bool:
    """Whether that live member can take a copy of the stream, without regard to other copies."""
    return not _obstacle(server, stream)


def _unique(server: Server, stream: Stream) -> str | None:
    """The tag that two copies must not share; empty without such a rule, `None` if the server has no such tag."""
    prefix = server.unique_tag
    if not prefix or any(tag.lstrip("!").startswith(prefix) for tag in stream.placement.get("tags") or ()):
        return ""
    return next((tag for tag in server.tags if tag.startswith(prefix)), None)


def _choose(
    picture: Picture, stream: Stream, gone: t.AbstractSet[str]
) -> tuple[list[Server], int, dict[str, list[str]]]:
    """What `replacements` returns, and the live servers that cannot take a copy, by the reason."""
    stay = {replica.peer for replica in stream.group.replicas if not replica.ghost} - gone
    taken = {_unique(picture.server(peer), stream) for peer in stay} - {"", None}
    chosen: list[Server] = []
    others: dict[str, list[str]] = {}
    for server in sorted(picture.servers, key=lambda one: (int(one.usage.get("ha_assets") or 0), one.label)):
        if server.peer in stay | gone or not server.alive:
            continue
        unique, why = _unique(server, stream), _obstacle(server, stream)
        if not why and unique is None:
            why = f"no tag {server.unique_tag}*"
        elif not why and unique in taken:
            why = f"another replica is in {unique}"
        if why:
            others.setdefault(why, []).append(server.label)
            continue
        if unique:
            taken.add(unique)
        chosen.append(server)
    return chosen, max(stream.group.wanted - len(stay), 0), others


def replacements(picture: Picture, stream: Stream, gone: t.AbstractSet[str]) -> tuple[list[Server], int]:
    """Servers that can take the copies which the stream lacks without `gone` (peer ids), and how many it lacks.

    The cluster may choose other servers. If the list has fewer entries than the stream lacks, it cannot become whole.
    With a unique tag, the entries do not share it.
    """
    chosen, lacking, _others = _choose(picture, stream, gone)
    return chosen, lacking


def destinations(picture: Picture, stream: Stream, gone: t.AbstractSet[str]) -> tuple[list[Server], int]:
    """Servers that can take the copies on `gone`, and the number of these copies.

    Copies that the stream lacked before do not count.
    """
    onto, lacking = replacements(picture, stream, gone)
    return onto, lacking - replacements(picture, stream, frozenset())[1]


def takers(picture: Picture, stream: Stream, peer: str) -> frozenset[str]:
    """Peer ids of all servers among which the cluster chooses when it moves the copy on `peer`."""
    taken = {_unique(picture.server(one), stream) for one in stream.group.peers - {peer}} - {""}
    free = (one for one in picture.servers if one.peer not in stream.group.peers and fits(one, stream))
    return frozenset(one.peer for one in free if _unique(one, stream) not in {*taken, None})


def why_not(picture: Picture, stream: Stream, gone: t.AbstractSet[str]) -> str:
    """Why there are too few servers for the missing copies, with the reason of each live server."""
    chosen, lacking, others = _choose(picture, stream, gone)
    if not chosen and not others:
        return "every other live server already has a replica" if picture.usable - gone else "no other server is online"
    reasons = [f"{', '.join(sorted(labels))}: {why}" for why, labels in sorted(others.items())]
    if chosen:
        names = ", ".join(server.label for server in chosen)
        reasons.insert(0, f"{count(lacking, 'new replica')} needed, but only {names} can host one")
    return "; ".join(reasons)
