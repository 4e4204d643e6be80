# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""How streams and consumers leave a live server that cannot be evacuated: the next step of each; pure.

An item with one copy gets a second one. Then another server becomes its leader, and the first copy is removed. The
servers could move a stream with one replica by themselves, but this is not safe: on 2.10 consumers lost their
positions, and on 2.14 streams had no leader afterwards.
"""

from __future__ import annotations

import dataclasses

from ..picture.groups import Consumer, Group, Stream
from ..picture.inventory import of_servers
from ..picture.model import Picture

#: Ask for more replicas; for the old number again; for another leader; for a move by the servers; only look again.
RAISE, LOWER, STEP_DOWN, MOVE, WAIT = "raise", "lower", "step_down", "move", "wait"
#: Streams that are copied at the same time.
_MOST = 8


@dataclasses.dataclass(frozen=True)
class Step:
    """The next step for a stream or consumer. C(why): the reason, for a message."""

    do: str
    item: Stream | Consumer
    why: str


#: The last sequence of each leader when its present copies were first seen together, by label and peers.
Marks = dict[tuple[str, frozenset[str]], int]


def alone(picture: Picture, peer: str) -> frozenset[tuple[str, str]]:
    """Streams that only C(peer) has, or whose durable consumers only it has; account and name."""
    return frozenset((one.account, one.stream) for one in of_servers(picture, peer) if not one.ephemeral)


def unfinished(picture: Picture) -> frozenset[tuple[str, str]]:
    """Streams that still have more replicas, or whose consumers have, because an earlier run did not finish."""
    return frozenset(
        (stream.account, stream.name)
        for stream in picture.streams
        if stream.declared or any(consumer.declared for consumer in stream.consumers)
    )


def by_account(picture: Picture, peer: str) -> frozenset[str]:
    """Accounts whose credentials are needed. Only the account itself can change the replicas of a stream."""
    return frozenset(account for account, _stream in alone(picture, peer) | unfinished(picture))


def next_steps(picture: Picture, peer: str, marks: Marks, *, everything: bool) -> list[Step]:
    """What to do now to empty C(peer). If C(everything) is false, only what no other server has leaves it.

    An empty list means that it is done. The caller keeps C(marks) from look to look.
    """
    found = [step for stream in picture.streams for step in _of_stream(stream, peer, marks, everything)]
    busy = {(step.item.account, _stream_of(step.item)) for step in found if step.do not in (RAISE, MOVE)}
    begun = [step for step in found if step.do not in (RAISE, MOVE) or step.item.kind == "consumer"]
    return begun + [step for step in found if step not in begun][: max(_MOST - len(busy), 0)]


def _stream_of(item: Stream | Consumer) -> str:
    return item.stream if isinstance(item, Consumer) else item.name


def _of_stream(stream: Stream, peer: str, marks: Marks, everything: bool) -> list[Step]:
    group, durable = stream.group, [one for one in stream.consumers if one.durable]
    here = peer in group.peers
    lonely = [one for one in durable if one.group.peers == {peer} or one.declared]
    if not (stream.declared or lonely or (here and (everything or group.peers == {peer}))):
        return []
    if here and group.peers == {peer} and not stream.declared:
        return [Step(RAISE, stream, "it has its only copy there")]
    lack = _lack(stream.label, group, marks)
    if lack:
        return [Step(WAIT, stream, lack)]
    steps = [_of_consumer(one, peer, marks) for one in lonely]
    if steps:
        return steps
    if stream.declared:
        items: list[Stream | Consumer] = [stream, *durable]
        for item in items:
            if item.group.leader == peer:
                return [Step(STEP_DOWN, item, "the server leads it")]
            lack = _lack(item.label, item.group, marks)
            if lack:
                return [Step(WAIT, item, lack)]
        return [Step(LOWER, stream, f"it is to have {stream.declared} again")]
    if len(group.peers) > group.wanted:
        return [Step(WAIT, stream, "it is being moved")]
    return [Step(MOVE, stream, "it has a copy there")]


def _of_consumer(consumer: Consumer, peer: str, marks: Marks) -> Step:
    group = consumer.group
    if not consumer.declared and group.wanted > 1:
        # It follows its stream, on 2.15 a moment later. With a number of its own, it would never follow again.
        return Step(WAIT, consumer, f"it has 1 of {group.wanted} copies")
    if not consumer.declared:
        return Step(RAISE, consumer, "it has its only copy there")
    lack = _lack(consumer.label, group, marks)
    if lack:
        return Step(WAIT, consumer, lack)
    if group.leader == peer and len(group.peers) > 1:
        return Step(STEP_DOWN, consumer, "the server leads it")
    return Step(LOWER, consumer, f"it is to have {consumer.declared} again")


def _lack(label: str, group: Group, marks: Marks) -> str:
    """Why the copies may still differ, with their numbers; nothing if they are the same."""
    if not group.leader:
        return "it has no leader"
    missing = [one.name or one.peer for one in group.replicas if not (one.alive and one.present) or one.pending]
    if missing:
        return f"a copy is being made on {', '.join(missing)}"
    if len(group.replicas) < group.wanted:
        return f"it has {len(group.replicas)} of {group.wanted} copies"
    last = next(one.last_seq for one in group.replicas if one.peer == group.leader) or 0
    target = marks.setdefault((label, group.peers), last)
    late = [f"{one.name} is at {one.last_seq} of {target}" for one in group.replicas if (one.last_seq or 0) < target]
    return ", ".join(late)
