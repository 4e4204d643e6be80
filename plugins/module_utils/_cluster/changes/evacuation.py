# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The plan of an evacuation: it moves everything off some servers, which stay members; pure."""

from __future__ import annotations

import dataclasses
import typing as t

from ..._base.notes import Note, located
from ..._base.text import count
from ..._nats.answers import EXCLUDE
from ..findings.disks import room_refusals, without_room
from ..picture.inventory import Inventory, lists_its_streams
from ..picture.model import Consumer, Picture, Server, Stream, key_of
from ..placement import destinations, fits, takers, why_not
from ..quorum import Group
from ..release_lines import can_evacuate, oldest_line, series
from .plan import Plan, Refusal, meta_facts, quorum_refusals, some_of, unlisted_refusals

#: The servers that are emptied together, each with what only it has.
Leaving = t.Sequence[tuple[Server, Inventory]]
#: Ask for more replicas; for the old number again; for another leader; for a move by the servers; only look again.
RAISE, LOWER, STEP_DOWN, MOVE, WAIT = "raise", "lower", "step_down", "move", "wait"
#: The servers allow no more.
MOST_REPLICAS = 5
#: Streams that are copied at the same time.
_MOST = 8
Peers = t.AbstractSet[str]
Had = t.Mapping[tuple[str, str], t.Union[Stream, Consumer]]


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
    """Labels of those `streams` that can skip messages of their sources while they move.

    We saw that on 2.10.29, 2.12.15 and 2.14.10, in about one of ten streams whose source had publishers. Mirrors and
    2.15.3 skipped nothing.
    """
    old = not can_evacuate(oldest_line(picture))
    return [one.label for one in streams if old and one.origin == "sources" and replicas_of(one) == 1]


def keep_free(names: str) -> str:
    """How the user keeps the cluster from placing copies on these servers."""
    return f"Add the server tag {EXCLUDE} to {names}, and reload the configuration."


def plan_evacuation(
    picture: Picture, leaving: Leaving, *, everything: bool = True, accounts: t.Container[str] = ()
) -> Plan:
    """Move everything off these servers, alive or dead. If `everything` is false, move only what no other server has.

    `accounts`: names of those whose credentials are there. The target of the plan is the first server.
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
        f" Without {names}: {count(len(left), 'live server')}; the highest num_replicas to place is {highest}."
    )
    if len(left) < highest:
        why = (
            f"Some streams need {count(highest, 'replica')}, but without {names} the cluster has "
            f"{count(len(left), 'live server')}. These streams would permanently lose a replica. Add "
            f"{_servers(highest - len(left))}, then run this again."
        )
        refusals.append(Refusal("no_spare", why))
    # A stream that an earlier run gave a second copy only loses the one on the server.
    moving = [one for one in streams if one.group.peers <= gone or (everything and not one.declared)]
    cramped = without_room(picture, moving, gone)
    stuck = [one for one in streams if one.label not in cramped and _stuck(picture, one, gone, everything)]
    if stuck:
        why = (
            "No other server is eligible for "
            f"{some_of(f'{stream.label} ({why_not(picture, stream, gone)})' for stream in stuck)}. Add an "
            "eligible server or change the stream placement, then run this again."
        )
        refusals.append(Refusal("no_suitable_peers", why))
    elif stepwise:
        refusals.extend(_steering_refusals(picture, streams, gone, everything))
    headless = [stream for stream in streams if not stream.group.has_quorum]
    if headless:
        dead = picture.names({one.peer for stream in headless for one in stream.group.voters if not one.alive})
        why = (
            f"Cannot move streams that have no quorum: {some_of(stream.label for stream in headless)}. Restart "
            f"{dead} with the original disk. If that is impossible, run jetstream_peer_remove for {dead}."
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


def _warnings(picture: Picture, target: Server, inventory: Inventory, streams: list[Stream]) -> list[Note]:
    text = (
        f"{target.label} is still a meta group member, so it counts toward the quorum and can receive new streams. "
        "Remove it soon, or add the server tag !jetstream to it."
    )
    warnings = [*inventory.notes, Note("membership", text, cause="still_member")]
    if target.peer in picture.usable:
        return warnings
    waiting = inventory.unseen
    for label in [one.label for one in waiting] or (["names unknown"] if inventory.unknown else []):
        text = f"Streams stored only on {target.label} will move when it is back online ({label})."
        warnings.append(Note("membership", text, cause="move_waits", **located(label)))
    blocked = {f"{one.account} > {one.stream}" for one in waiting if one.consumer} & {s.label for s in streams}
    for label in sorted(blocked):
        text = (
            f"Cannot move {label} yet: some of its consumers exist only on {target.label}. Restart {target.label} "
            "with its disk, or delete these consumers."
        )
        warnings.append(Note("membership", text, cause="move_blocked", **located(label)))
    return warnings


def _step_refusals(
    picture: Picture, targets: t.Sequence[Server], accounts: t.Container[str], everything: bool
) -> list[Refusal]:
    """The reasons to refuse a move of single streams."""
    line, gone = oldest_line(picture), frozenset(one.peer for one in targets)
    off = ", ".join(one.label for one in targets if not lists_its_streams(picture, one.peer))
    if off:
        unable = (
            "individual streams cannot be moved"
            if can_evacuate(line)
            else f"nats-server {series(line)} cannot move streams"
        )
        why = (
            f"JetStream is not running on {off}, and {unable} off an offline server. Start {off}, then run this "
            "again. If that is impossible, run jetstream_peer_remove."
        )
        return [Refusal("unsupported_by_server", why)]
    lacking = sorted(one for one in by_account(picture, gone, everything=everything) if one not in accounts)
    if not lacking:
        return []
    if everything and steered(picture, gone):
        why = (
            "Streams need temporary extra replicas, or the cluster would move them back and forth between "
            f"{picture.names(gone)}. Add credentials for {', '.join(lacking)} to accounts."
        )
        return [Refusal("accounts_needed", why)]
    names = some_of(f"{account} > {stream}" for account, stream in sorted(alone(picture, gone)))
    why = (
        f"Only {picture.names(gone)} {'store' if len(gone) > 1 else 'stores'} "
        f"{names or 'streams that an earlier run started to move'}. The move requires credentials for "
        f"{', '.join(lacking)}: add them to accounts."
    )
    return [Refusal("accounts_needed", why)]


def _steering_refusals(
    picture: Picture, streams: list[Stream], gone: frozenset[str], everything: bool
) -> list[Refusal]:
    """Streams that would need more replicas than servers allow, until only servers that stay are free."""
    here = (one for one in streams if (one.group.peers & gone if everything else one.group.peers <= gone))
    needs = {one.label: most_copies(picture, one, gone, everything=everything) for one in here}
    over = [f"{label} ({copies} replicas)" for label, copies in needs.items() if copies > MOST_REPLICAS]
    if not over:
        return []
    why = (
        f"The cluster would move streams back and forth between {picture.names(gone)}. Preventing that would "
        f"temporarily exceed the limit of {MOST_REPLICAS} replicas for {some_of(over)}. "
        f"{keep_free(picture.names(gone))} Then run this again. Alternatively, evacuate and remove one server at a "
        "time."
    )
    return [Refusal("no_suitable_peers", why)]


def under_way(picture: Picture, peer: str) -> bool:
    """Whether all streams that the server is seen to have are already being moved to others."""
    streams = [stream for stream in picture.streams if peer in stream.group.peers]
    wanted = [{one.get("peer") for one in (stream.group.desired or {}).get("replicas") or ()} for stream in streams]
    return bool(wanted) and all(peers and peer not in peers for peers in wanted)


def held_up(picture: Picture, peer: str) -> dict[str, str]:
    """Streams that cannot leave the dead `peer`, because only it has one of their consumers; labels and why."""
    found: dict[str, str] = {}
    if peer in picture.usable:
        return found
    for stream in touched(picture, {peer}):
        if stream.waits_for:
            found[stream.label] = (
                f"waiting for {picture.server(peer).label}, which has the only replica of consumer "
                f"{stream.waits_for}: start that server, or delete the consumer"
            )
    return found


def _servers(number: int) -> str:
    return "a server" if number == 1 else f"{number} servers"


def _stuck(picture: Picture, stream: Stream, gone: frozenset[str], everything: bool) -> bool:
    onto, leaving = destinations(picture, stream, gone)
    stay = len(stream.group.peers - gone)
    if not everything:
        return not stay and not onto
    return len(onto) < (stream.declared - stay if stream.declared else leaving)


# ------------------------------------------------------------
# How streams and consumers leave live servers step by step: the next step of each; pure.
#
# An item with one copy gets a second one. Then another server becomes its leader, and the first copy is removed. The
# servers could move a stream with one replica by themselves, but this is not safe: on 2.10 consumers lost their
# positions, and on 2.14 streams had no leader afterwards.
#
# No request names the target of a move. The servers take the emptiest one, so two servers that both leave would hand a
# stream back and forth. But they never take a server that has a copy already. So the stream gets more replicas until
# only
# servers that stay are free, and moves then. A group lists its peers in the order in which they joined. With fewer
# replicas it keeps its leader and the first ones. So the stream moves until the servers that leave are the last ones.


@dataclasses.dataclass(frozen=True)
class Step:
    """The next step for a stream or consumer. `why`: the reason, for a message.

    `copies`: the number of replicas after RAISE. `peer`: the server that MOVE empties, or that STEP_DOWN prefers.
    """

    do: str
    item: Stream | Consumer
    why: str
    copies: int = 0
    peer: str = ""


@dataclasses.dataclass
class Marks:
    """What earlier looks have shown.

    `sequences`: the last sequence of each leader when its present copies were first seen together, by label and peers.
    `joined`: by label, the number of the look that first showed each peer. No server shows this order.
    """

    sequences: dict[tuple[str, frozenset[str]], int] = dataclasses.field(default_factory=dict)
    joined: dict[str, dict[str, int]] = dataclasses.field(default_factory=dict)
    looks: int = 0

    def note(self, picture: Picture) -> None:
        """Take in a new look."""
        self.looks += 1
        self.joined = {
            stream.label: {peer: self.joined.get(stream.label, {}).get(peer, self.looks) for peer in stream.group.peers}
            for stream in picture.streams
        }


def replicas_of(item: Stream | Consumer) -> int:
    """The number of replicas that it has when no evacuation is under way."""
    return item.declared or item.group.wanted


def alone(picture: Picture, peers: Peers) -> frozenset[tuple[str, str]]:
    """Streams that only `peers` have, or whose durable consumers only they have; account and name."""
    return frozenset(
        key_of(item)[:2]
        for item in picture.groups()
        if getattr(item, "durable", True)
        and item.group.peers & peers
        and all(one.peer in peers for one in item.group.replicas if one.alive)
    )


def unfinished(picture: Picture) -> frozenset[tuple[str, str]]:
    """Streams that still have more replicas, or whose consumers have, because an earlier run did not finish."""
    return frozenset(
        (stream.account, stream.name)
        for stream in picture.streams
        if stream.declared or any(consumer.declared for consumer in stream.consumers)
    )


def rivals(picture: Picture, stream: Stream, peers: Peers) -> frozenset[str]:
    """Those of `peers` that the servers may give a copy of the stream."""
    return frozenset(peer for peer in peers if fits(picture.server(peer), stream))


def steered(picture: Picture, peers: Peers) -> list[Stream]:
    """Streams on `peers` that the servers could hand back and forth among them."""
    return [one for one in picture.streams if one.group.peers & peers and len(rivals(picture, one, peers)) > 1]


def most_copies(picture: Picture, stream: Stream, peers: Peers, *, everything: bool) -> int:
    """The number of replicas that a stream may need on its way off `peers`."""
    others = len(rivals(picture, stream, peers))
    if everything and replicas_of(stream) > 1:
        return replicas_of(stream) + max(others - 1, 0)
    return len((stream.group.peers & peers) | rivals(picture, stream, peers)) + 1


def with_updates(picture: Picture, peers: Peers, *, everything: bool) -> frozenset[tuple[str, str]]:
    """Streams whose number of replicas may change on the way, or that of a consumer; account and name."""
    more = steered(picture, peers) if everything else []
    return alone(picture, peers) | unfinished(picture) | {(one.account, one.name) for one in more}


def by_account(picture: Picture, peers: Peers, *, everything: bool = True) -> frozenset[str]:
    """Accounts whose credentials are needed. Only the account itself can change the replicas of a stream."""
    return frozenset(account for account, _stream in with_updates(picture, peers, everything=everything))


def next_steps(picture: Picture, peers: Peers, marks: Marks, *, everything: bool) -> list[Step]:
    """What to do now to empty `peers`. If `everything` is false, only what no other server has leaves them.

    An empty list means that it is done. The caller keeps `marks` from look to look.
    """
    marks.note(picture)
    found = [step for stream in picture.streams for step in _of_stream(picture, stream, peers, marks, everything)]
    begun = [
        step for step in found if step.do not in (RAISE, MOVE) or step.item.kind == "consumer" or step.item.declared
    ]
    busy = {key_of(step.item)[:2] for step in begun}
    return begun + [step for step in found if step not in begun][: max(_MOST - len(busy), 0)]


def _of_stream(picture: Picture, stream: Stream, peers: Peers, marks: Marks, everything: bool) -> list[Step]:
    group = stream.group
    lonely = [one for one in stream.consumers if one.durable and (_only_on(one.group, peers) or one.declared)]
    if not (stream.declared or lonely or _only_on(group, peers) or (everything and group.peers & peers)):
        return []
    if _only_on(group, peers) and len(group.peers) == 1 and not stream.declared:
        return [Step(RAISE, stream, "its only replica has not moved yet", 2)]
    lack = _lack(stream.label, group, marks)
    if lack:
        return [Step(WAIT, stream, lack)]
    if stream.declared:
        return _of_raised(picture, stream, peers, marks, everything)
    if lonely and not _only_on(group, peers):
        return [_of_consumer(one, peers, marks) for one in lonely]
    return [_onward(picture, stream, peers, marks, everything)]


def _only_on(group: Group, peers: Peers) -> bool:
    return bool(group.peers) and group.peers <= peers


def _of_raised(picture: Picture, stream: Stream, peers: Peers, marks: Marks, everything: bool) -> list[Step]:
    """The steps of a stream that has more replicas than its own.

    Each durable consumer first gets a copy on each of its servers. Before 2.15, a consumer that loses all its servers
    with the stream forgets which messages wait for an acknowledgement.
    """
    durable, size = [one for one in stream.consumers if one.durable], len(stream.group.peers)
    steps = [Step(RAISE, one, "too few replicas", size) for one in durable if one.group.wanted < size]
    lacks = ((one, _lack(one.label, one.group, marks)) for one in durable if one.group.wanted >= size)
    steps += [Step(WAIT, one, lack) for one, lack in lacks if lack]
    if steps:
        return steps
    if not _may_lower(stream, peers, marks, everything):
        return [_onward(picture, stream, peers, marks, everything)]
    items: list[Stream | Consumer] = [stream, *durable]
    steps = [_step_down(one, peers) for one in items if one.group.leader in peers]
    return steps or [Step(LOWER, stream, f"scaling back to {count(stream.declared, 'replica')}")]


def _may_lower(stream: Stream, peers: Peers, marks: Marks, everything: bool) -> bool:
    """Whether the right copies stay if a server that stays leads the stream, and it gets its old number of replicas."""
    stay, joined = stream.group.peers - peers, marks.joined[stream.label]
    if not everything or stream.declared == 1:
        return bool(stay)
    first = min((joined[peer] for peer in stream.group.peers & peers), default=marks.looks + 1)
    return sum(joined[peer] < first for peer in stay) >= min(stream.declared, len(stream.group.peers))


def _onward(picture: Picture, stream: Stream, peers: Peers, marks: Marks, everything: bool) -> Step:
    """The step that gives a stream one more copy on a server that stays, or that prepares this."""
    group, own = stream.group, replicas_of(stream)
    more = Step(RAISE, stream, "no replica on a remaining server yet", len(group.peers) + 1)
    if own == 1 or (_only_on(group, peers) and (not everything or _has_lonely(stream))):
        return more
    here = sorted(group.peers & peers, key=lambda peer: (marks.joined[stream.label][peer], peer))
    moves = [Step(MOVE, stream, "a replica has not moved yet", peer=peer) for peer in here]
    if len(group.peers - peers) >= own:
        return moves[0]
    direct = [step for step in moves if not takers(picture, stream, step.peer) & peers]
    if direct or len(group.peers) >= most_copies(picture, stream, peers, everything=everything):
        return (direct or moves)[0]
    return dataclasses.replace(more, why="would move to another server that is being evacuated")


def _has_lonely(stream: Stream) -> bool:
    """Whether a move could take the only copy of a consumer along, which is not safe."""
    return any(one.durable and len(one.group.peers) == 1 for one in stream.consumers)


def _of_consumer(consumer: Consumer, peers: Peers, marks: Marks) -> Step:
    group = consumer.group
    if not consumer.declared and group.wanted == 1:
        return Step(RAISE, consumer, "its only replica has not moved yet", 2)
    # A consumer that follows its stream does so a moment later on 2.15.
    lack = _lack(consumer.label, group, marks)
    if lack:
        return Step(WAIT, consumer, lack)
    if _only_on(group, peers):
        return Step(RAISE, consumer, "no replica on a remaining server yet", len(group.peers) + 1)
    if group.leader in peers:
        return _step_down(consumer, peers)
    return Step(LOWER, consumer, f"scaling back to {count(consumer.declared, 'replica')}")


def _step_down(item: Stream | Consumer, peers: Peers) -> Step:
    """A successor is named only if the servers could take one that leaves too."""
    choice = len(item.group.peers & peers) > 1
    successor = min(item.group.peers - peers, default="") if choice else ""
    return Step(STEP_DOWN, item, "its leader has not moved yet", peer=successor)


def _lack(label: str, group: Group, marks: Marks) -> str:
    """Why the copies may still differ, with their numbers; nothing if they are the same."""
    if not group.leader:
        return "no leader"
    missing = [one.name or one.peer for one in group.replicas if not (one.alive and one.present) or one.pending]
    if missing:
        return f"replicating to {', '.join(missing)}"
    if len(group.replicas) < group.wanted:
        return f"{len(group.replicas)} of {count(group.wanted, 'replica')}"
    if len(group.replicas) > group.wanted or group.desired:
        return "move in progress"
    return group.lagging(marks.sequences.setdefault((label, group.peers), group.leader_seq))


# ------------------------------------------------------------
# Proof that other servers have everything that some servers had, by counts and positions; pure.
#
# A server that no longer lists its streams may still have them, so its silence proves nothing.


def remember(had: Had, picture: Picture, peers: t.AbstractSet[str]) -> Had:
    """Everything with a copy on `peers` in this or an earlier picture, as the newest of these pictures has it.

    An item that went back since an earlier picture stays as it was there. Ephemeral consumers end by themselves, so
    they are left out. `not_proven` uses the result.
    """
    found = dict(had)
    for item in picture.groups():
        if peers & item.group.peers and getattr(item, "durable", True):
            before = found.get((item.kind, item.label))
            if before is None or not _behind(before, item):
                found[item.kind, item.label] = item
    return found


def not_proven(had: Had, now: Picture, peers: t.AbstractSet[str]) -> dict[str, str]:
    """Items that no live server except `peers` is seen to have completely; labels and why."""
    there = {(item.kind, item.label): item for item in now.groups()}
    found: dict[str, str] = {}
    for key, before in had.items():
        item = there.get(key)
        why = "no longer listed by any live server" if item is None else _why(now, before, item, peers)
        if why:
            found[before.label] = why
    return found


def left_unproven(had: Had, now: Picture, peers: t.AbstractSet[str]) -> dict[str, str]:
    """Like `not_proven`, but only items without a copy on `peers`: if single streams leave, the others may stay."""
    stay = {(item.kind, item.label) for item in now.groups() if peers & item.group.peers}
    return not_proven({key: one for key, one in had.items() if key not in stay}, now, peers)


def _why(now: Picture, before: Stream | Consumer, item: Stream | Consumer, peers: t.AbstractSet[str]) -> str:
    others = [one.peer for one in item.group.replicas if one.alive and one.present and not one.pending]
    others = [one for one in others if one not in peers]
    if not others:
        return "no replica on another live server"
    if not item.group.leader:
        return "no leader"
    if isinstance(before, Stream) and isinstance(item, Stream):
        lacks = {one: _lacks(before, item, one) for one in others}
        if all(lacks.values()):
            return ", ".join(f"{now.server(one).label} {why}" for one, why in sorted(lacks.items()))
        return ""
    return _behind(before, item)


def _lacks(before: Stream, item: Stream, peer: str) -> str:
    """What one copy lacks. If only limits delete messages, they delete the oldest ones."""
    copy = item.copies.get(peer)
    if copy is None:
        return "does not list it"
    if copy.last_seq < before.last_seq:
        return f"ends at sequence {copy.last_seq} of {before.last_seq}"
    least = before.messages - max(copy.first_seq - before.first_seq, 0)
    if before.ordered and item.ordered and copy.messages < least:
        return f"has {copy.messages:,} of {count(least, 'message')}"
    return ""


def _behind(before: Stream | Consumer, item: Stream | Consumer) -> str:
    """How far an item is behind its earlier state, or nothing.

    Only acknowledged messages count for a consumer: it delivers the others again anyway.
    """
    if isinstance(before, Consumer) and isinstance(item, Consumer) and item.ack_floor < before.ack_floor:
        return f"ack floor dropped from sequence {before.ack_floor} to {item.ack_floor}"
    if isinstance(before, Stream) and isinstance(item, Stream) and item.last_seq < before.last_seq:
        return f"ends at sequence {item.last_seq} of {before.last_seq}"
    return ""
