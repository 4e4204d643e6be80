# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""How streams and consumers leave live servers step by step: the next step of each; pure.

An item with one copy gets a second one. Then another server becomes its leader, and the first copy is removed. The
servers could move a stream with one replica by themselves, but this is not safe: on 2.10 consumers lost their
positions, and on 2.14 streams had no leader afterwards.

No request names the target of a move. The servers take the emptiest one, so two servers that both leave would hand a
stream back and forth. But they never take a server that has a copy already. So the stream gets more replicas until only
servers that stay are free, and moves then. A group lists its peers in the order in which they joined. With fewer
replicas it keeps its leader and the first ones. So the stream moves until the servers that leave are the last ones.
"""

from __future__ import annotations

import dataclasses
import typing as t

from ..picture.groups import Consumer, Group, Stream
from ..picture.model import Picture
from ..placement import fits, takers

#: Ask for more replicas; for the old number again; for another leader; for a move by the servers; only look again.
RAISE, LOWER, STEP_DOWN, MOVE, WAIT = "raise", "lower", "step_down", "move", "wait"
#: The servers allow no more.
MOST_REPLICAS = 5
#: Streams that are copied at the same time.
_MOST = 8

Peers = t.AbstractSet[str]


@dataclasses.dataclass(frozen=True)
class Step:
    """The next step for a stream or consumer. C(why): the reason, for a message.

    C(copies): the number of replicas after RAISE. C(peer): the server that MOVE empties, or that STEP_DOWN prefers.
    """

    do: str
    item: Stream | Consumer
    why: str
    copies: int = 0
    peer: str = ""


@dataclasses.dataclass
class Marks:
    """What earlier looks have shown.

    C(sequences): the last sequence of each leader when its present copies were first seen together, by label and peers.
    C(joined): by label, the number of the look that first showed each peer. No server shows this order.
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
    """Streams that only C(peers) have, or whose durable consumers only they have; account and name."""
    return frozenset(
        (item.account, _stream_of(item))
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
    """Those of C(peers) that the servers may give a copy of the stream."""
    return frozenset(peer for peer in peers if fits(picture.server(peer), stream))


def steered(picture: Picture, peers: Peers) -> list[Stream]:
    """Streams on C(peers) that the servers could hand back and forth among them."""
    return [one for one in picture.streams if one.group.peers & peers and len(rivals(picture, one, peers)) > 1]


def most_copies(picture: Picture, stream: Stream, peers: Peers, *, everything: bool) -> int:
    """The number of replicas that a stream may need on its way off C(peers)."""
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
    """What to do now to empty C(peers). If C(everything) is false, only what no other server has leaves them.

    An empty list means that it is done. The caller keeps C(marks) from look to look.
    """
    marks.note(picture)
    found = [step for stream in picture.streams for step in _of_stream(picture, stream, peers, marks, everything)]
    begun = [
        step for step in found if step.do not in (RAISE, MOVE) or step.item.kind == "consumer" or step.item.declared
    ]
    busy = {(step.item.account, _stream_of(step.item)) for step in begun}
    return begun + [step for step in found if step not in begun][: max(_MOST - len(busy), 0)]


def _stream_of(item: Stream | Consumer) -> str:
    return item.stream if isinstance(item, Consumer) else item.name


def _of_stream(picture: Picture, stream: Stream, peers: Peers, marks: Marks, everything: bool) -> list[Step]:
    group = stream.group
    lonely = [one for one in stream.consumers if one.durable and (_only_on(one.group, peers) or one.declared)]
    if not (stream.declared or lonely or _only_on(group, peers) or (everything and group.peers & peers)):
        return []
    if _only_on(group, peers) and len(group.peers) == 1 and not stream.declared:
        return [Step(RAISE, stream, "it has its only copy there", 2)]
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
    steps = [Step(RAISE, one, "it has too few copies", size) for one in durable if one.group.wanted < size]
    lacks = ((one, _lack(one.label, one.group, marks)) for one in durable if one.group.wanted >= size)
    steps += [Step(WAIT, one, lack) for one, lack in lacks if lack]
    if steps:
        return steps
    if not _may_lower(stream, peers, marks, everything):
        return [_onward(picture, stream, peers, marks, everything)]
    items: list[Stream | Consumer] = [stream, *durable]
    steps = [_step_down(one, peers) for one in items if one.group.leader in peers]
    return steps or [Step(LOWER, stream, f"it is to have {stream.declared} again")]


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
    more = Step(RAISE, stream, "it has no copy on a server that stays", len(group.peers) + 1)
    if own == 1 or (_only_on(group, peers) and (not everything or _has_lonely(stream))):
        return more
    here = sorted(group.peers & peers, key=lambda peer: (marks.joined[stream.label][peer], peer))
    moves = [Step(MOVE, stream, "it has a copy there", peer=peer) for peer in here]
    if len(group.peers - peers) >= own:
        return moves[0]
    direct = [step for step in moves if not takers(picture, stream, step.peer) & peers]
    if direct or len(group.peers) >= most_copies(picture, stream, peers, everything=everything):
        return (direct or moves)[0]
    return dataclasses.replace(more, why="it would move to another server that leaves")


def _has_lonely(stream: Stream) -> bool:
    """Whether a move could take the only copy of a consumer along, which is not safe."""
    return any(one.durable and len(one.group.peers) == 1 for one in stream.consumers)


def _of_consumer(consumer: Consumer, peers: Peers, marks: Marks) -> Step:
    group = consumer.group
    if not consumer.declared and group.wanted == 1:
        return Step(RAISE, consumer, "it has its only copy there", 2)
    # A consumer that follows its stream does so a moment later on 2.15.
    lack = _lack(consumer.label, group, marks)
    if lack:
        return Step(WAIT, consumer, lack)
    if _only_on(group, peers):
        return Step(RAISE, consumer, "it has no copy on a server that stays", len(group.peers) + 1)
    if group.leader in peers:
        return _step_down(consumer, peers)
    return Step(LOWER, consumer, f"it is to have {consumer.declared} again")


def _step_down(item: Stream | Consumer, peers: Peers) -> Step:
    """A successor is named only if the servers could take one that leaves too."""
    choice = len(item.group.peers & peers) > 1
    successor = min(item.group.peers - peers, default="") if choice else ""
    return Step(STEP_DOWN, item, "the server leads it", peer=successor)


def _lack(label: str, group: Group, marks: Marks) -> str:
    """Why the copies may still differ, with their numbers; nothing if they are the same."""
    if not group.leader:
        return "it has no leader"
    missing = [one.name or one.peer for one in group.replicas if not (one.alive and one.present) or one.pending]
    if missing:
        return f"a copy is being made on {', '.join(missing)}"
    if len(group.replicas) < group.wanted:
        return f"it has {len(group.replicas)} of {group.wanted} copies"
    if len(group.replicas) > group.wanted or group.desired:
        return "it is being moved"
    last = next(one.last_seq for one in group.replicas if one.peer == group.leader) or 0
    target = marks.sequences.setdefault((label, group.peers), last)
    late = [f"{one.name} is at {one.last_seq} of {target}" for one in group.replicas if (one.last_seq or 0) < target]
    return ", ".join(late)
