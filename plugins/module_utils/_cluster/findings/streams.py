# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What is wrong or risky with streams and consumers; pure."""

from __future__ import annotations

import typing as t

from ..picture.groups import Consumer, Stream
from ..picture.model import Picture
from ..placement import replacements, why_not
from ..release_lines import stalled_by_leader, stalled_by_own_leader
from .disks import hindrance
from .finding import CRITICAL, INFO, WARNING, Finding

Found = t.Iterator[Finding]
Item = t.Union[Stream, Consumer]


def _replace(picture: Picture, dead: t.Iterable[str], first: str = "") -> str:
    """What to do about dead replicas. New servers get copies only after the dead ones are removed."""
    names = picture.names(dead)
    return (
        f"Start {names} again with the old disk. If that is impossible: {first}run jetstream_peer_remove for {names}."
    )


def _make_replicas(picture: Picture, stream: Stream, item: Item) -> str:
    """What to do about replicas that are fewer than asked for, none of them dead."""
    dead = frozenset(server.peer for server in picture.servers if not server.alive)
    onto, lacking = replacements(picture, stream, dead)
    held_up = stalled_by_own_leader(picture, item) or stalled_by_leader(picture)
    if len(onto) < lacking:
        why = why_not(picture, stream, dead)
        add = f"Add a server that fits: it gets a copy within seconds. No present server can take one ({why})."
        return f"{add} {held_up}".strip()
    return held_up or "The copy is being made. Look again in half a minute. If it lasts, read the log of its leader."


def _quorum(picture: Picture, item: Item, alone: dict[str, list[str]]) -> Found:
    group = item.group
    voters, label = len(group.voters), (item.label,)
    if voters <= 1:
        holder = picture.names(group.peers)
        if group.live:
            alone.setdefault(f"{item.kind}|{holder}", []).append(item.label)
        if group.live and not group.leader:
            remedy = f"Look again in half a minute. If it lasts, read the log of {holder}."
            remedy = hindrance(picture, group.peers) or remedy
            yield Finding(
                f"{item.kind}_no_leader",
                WARNING,
                label,
                f"Its only copy is on {holder}, which does not lead it.",
                remedy,
            )
        return
    count = f"{group.live} of {voters} replicas are on live members and {group.needed} are needed"
    if not group.has_quorum:
        silent = [replica.peer for replica in group.voters if not replica.alive]
        detail = f"{count}; dead: {picture.names(silent)}. STREAM.INFO and healthz may say that all is well."
        remedy = (
            "Start a dead server again with its disk. If they are gone for good, run jetstream_peer_remove for each of"
            " them: the cluster keeps the live copy and makes new ones from it. Do not change the stream before that."
        )
        yield Finding(f"{item.kind}_quorum_lost", CRITICAL, label, detail, remedy)
        return
    if not group.leader:
        remedy = "Look again in half a minute. If it lasts, restart the servers with its replicas, one after the other."
        remedy = hindrance(picture, group.peers) or remedy
        yield Finding(f"{item.kind}_no_leader", CRITICAL, label, f"{count}, but none of them leads.", remedy)
    if group.live == group.needed and group.live < voters:
        detail = f"{count}. If one more is lost, it stops."
        remedy = _replace(picture, [replica.peer for replica in group.voters if not replica.alive])
        yield Finding(f"{item.kind}_quorum_at_edge", WARNING, label, detail, remedy)


def _copies(picture: Picture, stream: Stream, item: Item) -> Found:
    group, label = item.group, (item.label,)
    ghosts = [replica.peer for replica in group.replicas if replica.ghost]
    if ghosts:
        detail = f"It lists a replica on {picture.names(ghosts)}, which is not a member of the meta group."
        remedy = (
            "Run jetstream_peer_remove with the option stream. Version 2.10 leaves such entries after two removals."
        )
        if picture.meta and group.leader in picture.meta.differing:
            remedy = f"{picture.server(group.leader).label} leads it and has missed a change: see meta_members_differ."
        yield Finding(f"{item.kind}_ghost_peer", WARNING, label, detail, remedy)
    have = len([replica for replica in group.voters if not replica.ghost])
    if have < group.wanted and group.live:
        states = "all of them current" if not group.behind else "not all of them current"
        detail = f"It has {have} of {group.wanted} replicas, {states}."
        yield Finding(f"{item.kind}_missing_replicas", WARNING, label, detail, _make_replicas(picture, stream, item))
    for replica in group.behind:
        last = next((one.last_seq for one in group.replicas if one.peer == group.leader), 0)
        detail = f"The copy on {replica.name or replica.peer} is at {replica.last_seq}, the leader's at {last}."
        remedy = (
            hindrance(picture, group.peers)
            or "Wait until it has caught up. Before that, this copy does not protect you."
        )
        yield Finding(f"{item.kind}_replica_behind", WARNING, label, detail, remedy)
    absent = [one.peer for one in group.replicas if one.alive and not one.present and not one.pending]
    if absent and group.leader and all(picture.server(peer).seen for peer in absent):
        detail = f"{picture.names(absent)} should have a copy, but does not list one."
        remedy = hindrance(picture, group.peers) or "Wait a minute. If it lasts, read the log of that server."
        yield Finding(f"{item.kind}_replica_absent", WARNING, label, detail, remedy)
    if group.desired:
        status = group.desired.get("status") or {}
        detail = f"It is being moved or scaled: {status.get('description') or 'no status'}."
        remedy = (
            hindrance(picture, group.peers)
            or stalled_by_own_leader(picture, item)
            or "Wait until this is finished before you take a server away."
        )
        if stream.waits_for:
            remedy = (
                f"It waits for its consumer {stream.waits_for}, which has its only copy on a dead server. Start that"
                " server again with its disk. If it is gone for good, delete the consumer."
            )
        yield Finding(f"{item.kind}_moving", INFO, label, detail, remedy)


def _placement(picture: Picture, stream: Stream) -> Found:
    dead = frozenset(replica.peer for replica in stream.group.replicas if not replica.alive)
    onto, lacking = replacements(picture, stream, dead) if dead else ([], 0)
    if len(onto) < lacking:
        why = why_not(picture, stream, dead)
        detail = f"It has lost {lacking} of its replicas, and {len(onto) or 'no'} servers can take a new one: {why}."
        remedy = _replace(picture, dead, "add a server that fits, or change the placement, and then ")
        yield Finding("placement_cannot_be_met", WARNING, (stream.label,), detail, remedy)


def _limits(stream: Stream) -> Found:
    counts = {"max_msgs": stream.messages, "max_bytes": stream.bytes, "max_consumers": len(stream.consumers)}
    for name, limit in stream.limits.items():
        if counts[name] >= limit * 0.95:
            detail = f"It has nearly reached its {name}: {counts[name]} of {limit}."
            remedy = (
                f"Raise {name}, unless this is meant. At the limit, the server deletes the oldest messages (discard"
                " old) or refuses new ones (discard new)."
            )
            yield Finding("stream_near_limit", INFO, (stream.label,), detail, remedy)


def _ahead(stream: Stream, consumer: Consumer) -> Found:
    furthest = max(consumer.delivered, consumer.ack_floor)
    if stream.group.leader and consumer.group.leader and furthest > stream.last_seq:
        detail = f"It is at sequence {furthest}, but its stream ends at {stream.last_seq}. It skips those between."
        remedy = "The stream was restored or rolled back. Reset the consumer, or delete it and create it again."
        yield Finding("consumer_ahead_of_stream", CRITICAL, (consumer.label,), detail, remedy)


def _alone(alone: t.Mapping[str, list[str]]) -> Found:
    for key, labels in sorted(alone.items()):
        kind, holder = key.split("|", 1)
        detail = f"The only copy is on {holder}. If {holder} is lost, this data is lost."
        remedy = "Give them 3 replicas, or back them up. A backup of a stream contains its consumers."
        yield Finding(f"{kind}_single_copy", INFO, tuple(labels), detail, remedy)


def of_groups(picture: Picture) -> Found:
    """Findings about every stream and consumer. Items with a single copy share one finding for each server."""
    alone: dict[str, list[str]] = {}
    for stream in picture.streams:
        yield from _quorum(picture, stream, alone)
        yield from _copies(picture, stream, stream)
        if picture.meta:
            yield from _placement(picture, stream)
        yield from _limits(stream)
        for consumer in stream.consumers:
            yield from _quorum(picture, consumer, alone)
            yield from _copies(picture, stream, consumer)
            yield from _ahead(stream, consumer)
    yield from _alone(alone)
