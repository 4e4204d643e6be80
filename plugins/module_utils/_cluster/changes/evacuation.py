# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The plan of an evacuation: it moves everything off some servers, which stay members; pure."""

from __future__ import annotations

import typing as t

from ..._nats.monitoring import EXCLUDE
from ..findings.disks import room_refusals, without_room
from ..picture.groups import Stream
from ..picture.inventory import Inventory, lists_its_streams
from ..picture.model import Picture, Server
from ..placement import destinations, why_not
from ..release_lines import can_evacuate, oldest_line, series
from .move import MOST_REPLICAS, Peers, alone, by_account, most_copies, replicas_of, steered, unfinished
from .plan import Plan, Refusal, listing, meta_facts
from .refusals import quorum_refusals, unlisted_refusals

#: The servers that are emptied together, each with what only it has.
Leaving = t.Sequence[tuple[Server, Inventory]]


def touched(picture: Picture, peers: Peers) -> list[Stream]:
    """Streams with a copy, or a consumer's copy, on these servers."""
    return [
        stream
        for stream in picture.streams
        if peers & stream.group.peers or any(peers & consumer.group.peers for consumer in stream.consumers)
    ]


def by_steps(picture: Picture, peers: Peers, *, everything: bool = True) -> bool:
    """Whether streams are moved one by one.

    That is so if the servers cannot evacuate, if only some streams leave, or if the servers would choose wrong targets.
    Only steps give a stream its old number of replicas again.
    """
    if not everything or not can_evacuate(oldest_line(picture)):
        return True
    return bool(steered(picture, peers)) or (len(peers) > 1 and bool(unfinished(picture)))


def to_move(picture: Picture, peers: Peers, *, everything: bool = True) -> list[Stream]:
    """The streams that an evacuation moves."""
    if not by_steps(picture, peers, everything=everything):
        return touched(picture, peers)
    keys = alone(picture, peers) | unfinished(picture)
    if everything:
        keys |= {(stream.account, stream.name) for stream in touched(picture, peers)}
    return [stream for stream in picture.streams if (stream.account, stream.name) in keys]


def sources_at_risk(picture: Picture, streams: t.Iterable[Stream]) -> list[str]:
    """Labels of those C(streams) that can skip messages of their sources while they move.

    We saw that on 2.10.29, 2.12.15 and 2.14.10, in about one of ten streams whose source had publishers. Mirrors and
    2.15.3 skipped nothing.
    """
    old = not can_evacuate(oldest_line(picture))
    return [one.label for one in streams if old and one.origin == "sources" and replicas_of(one) == 1]


def keep_free(names: str) -> str:
    """How the user keeps the cluster from placing copies on these servers."""
    return f"Give {names} the server tag {EXCLUDE}, and reload the configuration."


def plan_evacuation(
    picture: Picture, leaving: Leaving, *, everything: bool = True, accounts: t.Container[str] = ()
) -> Plan:
    """Move everything off these servers, alive or dead. If C(everything) is false, move only what no other server has.

    C(accounts): names of those whose credentials are there. The target of the plan is the first server.
    """
    meta, arithmetic, first = picture.meta, meta_facts(picture), leaving[0][0]
    refusals = quorum_refusals(picture)
    if meta is None:
        return Plan(first, True, tuple(refusals))
    leaving = [(target, inventory) for target, inventory in leaving if target.peer in meta.members]
    if not leaving:
        return Plan(first, False, arithmetic=arithmetic)
    if not meta.has_quorum:
        return Plan(first, True, tuple(refusals), arithmetic=arithmetic)
    refusals.extend(unlisted_refusals(picture))
    targets = [target for target, _inventory in leaving]
    gone, names = frozenset(one.peer for one in targets), ", ".join(one.label for one in targets)
    streams = to_move(picture, gone, everything=everything)
    stepwise = by_steps(picture, gone, everything=everything)
    if stepwise:
        refusals = [*_step_refusals(picture, targets, accounts, everything), *refusals]
    left = picture.usable - gone
    highest = max([replicas_of(stream) for stream in streams if everything], default=1)
    arithmetic += (
        f" Without {names}: {len(left)} live servers; the highest num_replicas on {'them' if len(gone) > 1 else 'it'}"
        f" is {highest}."
    )
    if len(left) < highest:
        why = (
            f"Some streams have {highest} replicas, but without {names} only {len(left)} live servers are left."
            f" These streams would silently lose a replica for good. Add {_servers(highest - len(left))}, then run this"
            " again."
        )
        refusals.append(Refusal("no_spare", why))
    # A stream that an earlier run gave a second copy only loses the one on the server.
    moving = [one for one in streams if one.group.peers <= gone or (everything and not one.declared)]
    cramped = without_room(picture, moving, gone)
    stuck = [one for one in streams if one.label not in cramped and _stuck(picture, one, gone, everything)]
    if stuck:
        why = (
            "These streams fit on no other server, so they would stay:"
            f" {listing(f'{stream.label} ({why_not(picture, stream, gone)})' for stream in stuck)}. Add a server that"
            " fits, or change their placement, then run this again."
        )
        refusals.append(Refusal("no_suitable_peers", why))
    elif stepwise:
        refusals.extend(_steering_refusals(picture, streams, gone, everything))
    headless = [stream for stream in streams if not stream.group.has_quorum]
    if headless:
        dead = picture.names({one.peer for stream in headless for one in stream.group.voters if not one.alive})
        why = (
            f"Streams without a quorum cannot be moved: {listing(stream.label for stream in headless)}. Start {dead}"
            f" again with the old disk. If that is impossible: run jetstream_peer_remove for {dead}."
        )
        refusals.append(Refusal("stream_without_quorum", why))
    warnings = dict.fromkeys(one for pair in leaving for one in _warnings(picture, *pair, streams))
    needed = bool(streams) or any(_may_hold_more(picture, *pair) for pair in leaving)
    if needed:
        refusals.extend(room_refusals(picture, targets[0], cramped))
    return Plan(first, needed, tuple(refusals), tuple(warnings), arithmetic, unhealed=tuple(s.label for s in stuck))


def _may_hold_more(picture: Picture, target: Server, inventory: Inventory) -> bool:
    """Whether the server has, or may have, something that no live server lists."""
    doubtful = inventory.unknown or (target.alive and inventory.as_of is not None)
    return bool(inventory.unseen or (doubtful and target.peer not in picture.usable))


def _warnings(picture: Picture, target: Server, inventory: Inventory, streams: list[Stream]) -> list[str]:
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
    return warnings


def _step_refusals(
    picture: Picture, targets: t.Sequence[Server], accounts: t.Container[str], everything: bool
) -> list[Refusal]:
    """The reasons to refuse a move of single streams."""
    line, gone = oldest_line(picture), frozenset(one.peer for one in targets)
    off = ", ".join(one.label for one in targets if not lists_its_streams(picture, one.peer))
    if off:
        unable = "single streams cannot move" if can_evacuate(line) else f"version {series(line)} cannot move streams"
        why = (
            f"JetStream does not run on {off}, and {unable}"
            " off such a server. Start it, then run this again. If it does not come back, run jetstream_peer_remove."
        )
        return [Refusal("unsupported_by_server", why)]
    lacking = sorted(one for one in by_account(picture, gone, everything=everything) if one not in accounts)
    if not lacking:
        return []
    if everything and steered(picture, gone):
        why = (
            f"The cluster would move streams back and forth between {picture.names(gone)}. To prevent that, they get"
            f" more replicas for a while: give the credentials of {', '.join(lacking)} in accounts."
        )
        return [Refusal("accounts_needed", why)]
    names = listing(f"{account} > {stream}" for account, stream in sorted(alone(picture, gone)))
    why = (
        f"Only {picture.names(gone)} {'have' if len(gone) > 1 else 'has'}"
        f" {names or 'streams that an earlier run began to move'}. To move them, give the credentials of"
        f" {', '.join(lacking)} in accounts."
    )
    return [Refusal("accounts_needed", why)]


def _steering_refusals(
    picture: Picture, streams: list[Stream], gone: frozenset[str], everything: bool
) -> list[Refusal]:
    """Streams that would need more replicas than servers allow, until only servers that stay are free."""
    here = (one for one in streams if (one.group.peers & gone if everything else one.group.peers <= gone))
    needs = {one.label: most_copies(picture, one, gone, everything=everything) for one in here}
    over = [f"{label} ({copies})" for label, copies in needs.items() if copies > MOST_REPLICAS]
    if not over:
        return []
    why = (
        f"The cluster would move streams back and forth between {picture.names(gone)}. To prevent that, these would"
        f" need more than {MOST_REPLICAS} replicas for a while: {listing(over)}. {keep_free(picture.names(gone))} Then"
        " run this again. Or evacuate and remove one server after the other."
    )
    return [Refusal("no_suitable_peers", why)]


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
    for stream in touched(picture, {peer}):
        if stream.waits_for:
            found[stream.label] = (
                f"waits for {picture.server(peer).label}, which has the only copy of its consumer {stream.waits_for}:"
                " start that server, or delete the consumer"
            )
    return found


def _servers(count: int) -> str:
    return "a server" if count == 1 else f"{count} servers"


def _stuck(picture: Picture, stream: Stream, gone: frozenset[str], everything: bool) -> bool:
    onto, leaving = destinations(picture, stream, gone)
    stay = len(stream.group.peers - gone)
    if not everything:
        return not stay and not onto
    return len(onto) < (stream.declared - stay if stream.declared else leaving)
