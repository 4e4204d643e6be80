# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What the loss of servers would do, before it happens; pure."""

from __future__ import annotations

import dataclasses
import typing as t

from .._base.text import count
from .._nats.replicas import peer_id
from .changes.plan import some_of
from .errors import UnknownServerError
from .picture.holdings import moment
from .picture.inventory import Inventory, lists_its_streams
from .picture.model import Consumer, Picture, Stream
from .placement import replacements
from .quorum import LOSES_DATA, LOSES_QUORUM, SURVIVES, fate, meta_after_loss


@dataclasses.dataclass(frozen=True)
class Effect:
    """The effect on a stream or consumer. `heals`: it gets copies `onto` others once the lost servers are removed."""

    item: Stream | Consumer
    fate: str
    heals: bool = False
    onto: tuple[str, ...] = ()
    needs_backup: bool = False
    why: str = ""


@dataclasses.dataclass(frozen=True)
class Simulation:
    """The effect of losing `lost` (peer ids) on everything; `safe` if every group keeps a majority.

    `unproven`: sentences about lost servers that do not list their streams.
    """

    lost: frozenset[str]
    voters: int
    needed: int
    effects: tuple[Effect, ...]
    unproven: tuple[str, ...] = ()

    @property
    def meta_survives(self) -> bool:
        return self.voters >= self.needed

    @property
    def broken(self) -> tuple[Effect, ...]:
        """Groups without a majority of live voters after the loss, also if they have none now."""
        return tuple(effect for effect in self.effects if effect.fate in (LOSES_QUORUM, LOSES_DATA))

    @property
    def safe(self) -> bool:
        return self.meta_survives and not self.broken and not self.unproven


def select(picture: Picture, selectors: t.Iterable[str]) -> frozenset[str]:
    """Peer ids of servers, given by name, by id, or as `tag:<tag>`. Raises UnknownServerError."""
    found: set[str] = set()
    for selector in selectors:
        if selector.startswith("tag:"):
            tag = selector[4:].lower()
            hits = {s.peer for s in picture.servers if tag in {one.lower() for one in s.tags}}
        else:
            hits = {s.peer for s in picture.servers if selector in (s.name, s.peer) or peer_id(selector) == s.peer}
        if not hits:
            tags = sorted({tag for server in picture.servers for tag in server.tags})
            raise UnknownServerError(
                f"{selector!r} matches no server in this cluster. Servers: "
                f"{picture.names(s.peer for s in picture.servers)}; tags: {', '.join(tags) or 'none'}."
            )
        found |= hits
    return frozenset(found)


def _effect(picture: Picture, stream: Stream, item: Stream | Consumer, lost: frozenset[str], meta_ok: bool) -> Effect:
    verdict = fate(item.group, lost)
    if verdict == LOSES_DATA and isinstance(item, Consumer) and not item.durable:
        return Effect(item, SURVIVES, why="it is ephemeral, so its client recreates it")
    if verdict == SURVIVES and not item.group.has_quorum:
        left = any(replica.alive for replica in item.group.replicas)
        return Effect(item, LOSES_QUORUM if left else LOSES_DATA, why="it has already lost quorum")
    if verdict == SURVIVES:
        return Effect(item, verdict)
    if verdict == LOSES_DATA:
        copies = "its only replica is" if len(item.group.replicas) == 1 else "all its replicas are"
        return Effect(item, verdict, needs_backup=True, why=f"{copies} on {picture.names(item.group.peers & lost)}")
    if not meta_ok:
        return Effect(
            item, verdict, why="the meta group would also lose quorum, so no replicas could be added until a rescue"
        )
    gone = lost | {replica.peer for replica in stream.group.replicas if not replica.alive}
    onto, lacking = replacements(picture, stream, gone)
    heals = len(onto) >= lacking
    why = (
        ""
        if heals
        else f"it needs {count(lacking, 'new replica')}, but the cluster has {count(len(onto), 'eligible server')}"
    )
    return Effect(item, verdict, heals, tuple(server.label for server in onto), why=why)


def _unproven(picture: Picture, lost: frozenset[str], holdings: t.Mapping[str, Inventory]) -> t.Iterator[str]:
    for server in picture.servers:
        if server.peer not in lost or not server.member or lists_its_streams(picture, server.peer):
            continue
        inventory = holdings.get(server.label)
        if inventory and (labels := [one.label for one in inventory.unseen if not one.ephemeral]):
            alone = some_of(labels)
            yield f"{server.label} returned no stream list. It has the only known replica of {alone}."
        elif inventory is None or inventory.unknown:
            yield f"{server.label} returned no stream list. Cannot determine which streams are stored only there."
        elif inventory.as_of is not None:
            # An earlier picture does not show what was created after it.
            then = moment(inventory.as_of)
            yield (
                f"{server.label} returned no stream list. No stream was stored only there at {then}, but newer "
                "streams may be."
            )


def simulate(picture: Picture, lost: frozenset[str], holdings: t.Mapping[str, Inventory] | None = None) -> Simulation:
    """Lose `lost` in addition to the dead servers. `holdings`: what only silent servers have, by their names."""
    voters, needed = meta_after_loss(picture.meta, lost) if picture.meta else (len(picture.alive - lost), 1)
    effects = []
    for stream in picture.streams:
        effects.append(_effect(picture, stream, stream, lost, voters >= needed))
        effects.extend(_effect(picture, stream, consumer, lost, voters >= needed) for consumer in stream.consumers)
    return Simulation(lost, voters, needed, tuple(effects), tuple(_unproven(picture, lost, holdings or {})))
