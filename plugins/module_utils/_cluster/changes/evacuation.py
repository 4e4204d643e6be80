# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The plan of an evacuation: it moves everything off a server, which stays a member; pure."""

from __future__ import annotations

import typing as t

from ..findings.disks import room_refusals, without_room
from ..picture.groups import Stream
from ..picture.inventory import Inventory, lists_its_streams
from ..picture.model import Picture, Server
from ..placement import destinations, why_not
from ..release_lines import can_evacuate, oldest_line, series
from .move import alone, by_account, unfinished
from .plan import Plan, Refusal, listing, meta_facts
from .refusals import quorum_refusals, unlisted_refusals


def touched(picture: Picture, peer: str) -> list[Stream]:
    """Streams with a copy, or a consumer's copy, on that server."""
    return [
        stream
        for stream in picture.streams
        if peer in stream.group.peers or any(peer in consumer.group.peers for consumer in stream.consumers)
    ]


def by_steps(picture: Picture, *, everything: bool = True) -> bool:
    """Whether streams are moved one by one: the servers cannot evacuate, or only some streams leave."""
    return not everything or not can_evacuate(oldest_line(picture))


def to_move(picture: Picture, peer: str, *, everything: bool = True) -> list[Stream]:
    """The streams that an evacuation moves."""
    if everything and not by_steps(picture):
        return touched(picture, peer)
    keys = alone(picture, peer) | unfinished(picture)
    if everything:
        keys |= {(stream.account, stream.name) for stream in touched(picture, peer)}
    return [stream for stream in picture.streams if (stream.account, stream.name) in keys]


def plan_evacuation(
    picture: Picture,
    target: Server,
    inventory: Inventory,
    *,
    everything: bool = True,
    accounts: t.Container[str] = (),
) -> Plan:
    """Move everything off C(target), alive or dead. If C(everything) is false, move only what no other server has.

    C(accounts): names of those whose credentials are there.
    """
    meta, arithmetic = picture.meta, meta_facts(picture)
    refusals = quorum_refusals(picture)
    if meta is None:
        return Plan(target, True, tuple(refusals))
    if target.peer not in meta.members:
        return Plan(target, False, arithmetic=arithmetic)
    if not meta.has_quorum:
        return Plan(target, True, tuple(refusals), arithmetic=arithmetic)
    refusals.extend(unlisted_refusals(picture))
    stepwise = by_steps(picture, everything=everything)
    if stepwise:
        refusals = [*_step_refusals(picture, target, accounts), *refusals]
    gone = frozenset([target.peer])
    streams = to_move(picture, target.peer, everything=everything)
    left = picture.usable - gone
    highest = max([stream.group.wanted for stream in streams if everything], default=1)
    arithmetic += f" Without {target.label}: {len(left)} live servers; the highest num_replicas on it is {highest}."
    if len(left) < highest:
        why = (
            f"Some streams have {highest} replicas, but without {target.label} only {len(left)} live servers are left."
            f" These streams would silently lose a replica for good. Add {_servers(highest - len(left))}, then run this"
            " again."
        )
        refusals.append(Refusal("no_spare", why))
    # A stream that an earlier run gave a second copy only loses the one on the server.
    leaving = [one for one in streams if len(one.group.peers) < 2 or (everything and not one.declared)]
    cramped = without_room(picture, leaving, gone)
    stuck = [stream for stream in leaving if stream.label not in cramped and _stuck(picture, stream, gone)]
    if stuck:
        names = listing(f"{stream.label} ({why_not(picture, stream, gone)})" for stream in stuck)
        why = (
            f"These streams fit on no other server, so they would stay: {names}. Add a server that fits, or change"
            " their placement, then run this again."
        )
        refusals.append(Refusal("no_suitable_peers", why))
    headless = [stream for stream in streams if not stream.group.has_quorum]
    if headless:
        dead = picture.names({one.peer for stream in headless for one in stream.group.voters if not one.alive})
        why = (
            f"Streams without a quorum cannot be moved: {listing(stream.label for stream in headless)}. Start {dead}"
            f" again with the old disk. If that is impossible: run jetstream_peer_remove for {dead}."
        )
        refusals.append(Refusal("stream_without_quorum", why))
    warnings = list(inventory.notes)
    warnings.append(
        f"{target.label} is still a member. It counts for the quorum, and may get new streams. Remove it soon, or give"
        " it the server tag !jetstream."
    )
    waiting = inventory.unseen
    silent = target.peer not in picture.usable
    if silent and (waiting or inventory.unknown):
        names = listing(one.label for one in waiting) or "it is not known which ones"
        warnings.append(f"Streams that only {target.label} has are moved off when it is back ({names}).")
    blocked = sorted({f"{one.account} > {one.stream}" for one in waiting if one.consumer} & {s.label for s in streams})
    if blocked and silent:
        warnings.append(
            f"{listing(blocked)} cannot leave {target.label} yet: only {target.label} has some of their consumers."
            f" Start {target.label} again with its disk, or delete these consumers."
        )
    doubtful = inventory.unknown or (target.alive and inventory.as_of is not None)
    needed = bool(streams or waiting or (doubtful and silent))
    if needed:
        refusals.extend(room_refusals(picture, target, cramped))
    return Plan(target, needed, tuple(refusals), tuple(warnings), arithmetic, unhealed=tuple(s.label for s in stuck))


def _step_refusals(picture: Picture, target: Server, accounts: t.Container[str]) -> list[Refusal]:
    """The reasons to refuse a move of single streams."""
    if not lists_its_streams(picture, target.peer):
        why = (
            f"JetStream does not run on {target.label}, and version {series(oldest_line(picture))} cannot move streams"
            " off such a server. Start it, then run this again. If it does not come back, run jetstream_peer_remove."
        )
        return [Refusal("unsupported_by_server", why)]
    lacking = sorted(account for account in by_account(picture, target.peer) if account not in accounts)
    if not lacking:
        return []
    names = listing(f"{account} > {stream}" for account, stream in sorted(alone(picture, target.peer)))
    why = (
        f"Only {target.label} has {names or 'streams that an earlier run began to move'}. To move them, give the"
        f" credentials of {', '.join(lacking)} in accounts."
    )
    return [Refusal("accounts_needed", why)]


def under_way(picture: Picture, peer: str) -> bool:
    """Whether all streams that the server is seen to have are already being moved to others."""
    streams = [stream for stream in picture.streams if peer in stream.group.peers]
    wanted = [{one.get("peer") for one in (stream.group.desired or {}).get("replicas") or ()} for stream in streams]
    return bool(wanted) and all(peers and peer not in peers for peers in wanted)


def held_up(picture: Picture, peer: str) -> dict[str, str]:
    """Streams that cannot leave the dead C(peer), because only it has one of their consumers; labels and why."""
    found: dict[str, str] = {}
    if peer in picture.usable:
        return found
    for stream in touched(picture, peer):
        if stream.waits_for:
            found[stream.label] = (
                f"waits for {picture.server(peer).label}, which has the only copy of its consumer {stream.waits_for}:"
                " start that server, or delete the consumer"
            )
    return found


def _servers(count: int) -> str:
    return "a server" if count == 1 else f"{count} servers"


def _stuck(picture: Picture, stream: Stream, gone: frozenset[str]) -> bool:
    onto, leaving = destinations(picture, stream, gone)
    return len(onto) < leaving
