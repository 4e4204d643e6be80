# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Waiting until every live server shows the result of a change."""

from __future__ import annotations

import dataclasses
import typing as t

from ..._base.progress import meter
from ..._base.waiting import Deadline
from ..picture.model import Consumer, Picture, Stream
from ..placement import replacements
from ..release_lines import stalled_by_leader, stalled_by_own_leader
from ..watch import Watch

Targets = dict[str, int]

# Seconds. Servers assign the new replicas of a stream together with the removal of a peer.
_ASSIGNMENT = 30.0


@dataclasses.dataclass(frozen=True)
class Progress:
    """`pending`: streams and consumers that are not whole yet, by label, each with the reason.

    `excused`: those that cannot become whole by waiting. No server can take a copy, or other members are dead.
    """

    pending: dict[str, str]
    excused: dict[str, str]
    whole: int

    def excuse(self, reasons: t.Mapping[str, str]) -> Progress:
        """The same, with the pending items of `reasons` excused."""
        late = {label: why for label, why in reasons.items() if label in self.pending}
        pending = {label: why for label, why in self.pending.items() if label not in late}
        return Progress(pending, {**self.excused, **late}, self.whole)

    def __bool__(self) -> bool:
        return not self.pending


def _why(picture: Picture, stream: Stream, item: Stream | Consumer, peer: str, targets: Targets) -> tuple[str, bool]:
    """Why an item is not whole (empty if it is whole), and whether waiting cannot help."""
    group = item.group
    others = [one.peer for one in group.replicas if not one.alive and one.peer != peer]
    if peer in group.peers:
        return f"still lists {picture.server(peer).label} as a member", False
    if not group.leader:
        if others and not group.has_quorum:
            return f"no quorum: restart or remove {picture.names(others)}", True
        return "no leader yet", False
    if others:
        return f"has an offline replica: restart or remove {picture.names(others)}", True
    coming = [one.name or one.peer for one in group.replicas if one.pending or not one.present]
    if coming:
        return f"replicating to {', '.join(coming)}", False
    if len(group.replicas) < group.wanted:
        dead = frozenset(server.peer for server in picture.servers if not server.alive) | {peer}
        onto, lacking = replacements(picture, stream, dead)
        text = f"{len(group.replicas)} of {group.wanted} replicas"
        if len(onto) < lacking:
            return f"{text}: too few eligible servers", True
        old = stalled_by_own_leader(picture, item).rstrip(".")
        return (f"{text}: {old}" if old else text), bool(old)
    if group.desired:
        return (group.desired.get("status") or {}).get("description") or "move in progress", False
    target = targets.setdefault(item.label, group.leader_seq)
    # A client can rewind or recreate a consumer meanwhile.
    return group.lagging(target if item.kind == "stream" else min(target, group.leader_seq)), False


def progress(picture: Picture, peer: str, targets: Targets) -> Progress:
    """How far the replicated streams and consumers are after `peer` was taken away.

    The caller keeps `targets` from look to look: the sequence that each leader had at the first look.
    """
    pending: dict[str, str] = {}
    excused: dict[str, str] = {}
    whole = 0
    for stream in picture.streams:
        items: list[Stream | Consumer] = [stream]
        # The client of an ephemeral consumer replaces one that does not respond, so it may never get a leader.
        items += [one for one in stream.consumers if one.durable or one.group.leader]
        for item in items:
            if item.group.wanted < 2 and len(item.group.replicas) < 2 and peer not in item.group.peers:
                continue
            why, hopeless = _why(picture, stream, item, peer, targets)
            if not why:
                whole += 1
            else:
                (excused if hopeless else pending)[item.label] = why
    return Progress(pending, excused, whole)


class Unassigned:
    """Finds the streams that get no new replica, although a server seems eligible.

    Servers choose only within the cluster name that a stream was created under, and do not report that name.
    """

    def __init__(self, clock: t.Callable[[], float]) -> None:
        self._clock = clock
        self._since: dict[str, float] = {}

    def reasons(self, picture: Picture, peer: str) -> dict[str, str]:
        """For `Progress.excuse`: the streams and consumers that have been idle without all replicas for too long."""
        now = self._clock()
        assigns = picture.meta and picture.meta.leader and not stalled_by_leader(picture)
        streams = [one for one in picture.streams if assigns and _is_idle_and_short(one, peer)]
        items: list[Stream | Consumer] = [*streams, *(consumer for one in streams for consumer in one.consumers)]
        short = [one for one in items if _is_idle_and_short(one, peer)]
        self._since = {one.label: self._since.get(one.label, now) for one in short}
        return {
            one.label: f"{len(one.group.replicas)} of {one.group.wanted} replicas: no server was assigned in "
            f"{_ASSIGNMENT:g} s, as happens in a renamed cluster. Run jetstream_cluster_info for the remedy"
            for one in short
            if now - self._since[one.label] >= _ASSIGNMENT
        }


def _is_idle_and_short(item: Stream | Consumer, peer: str) -> bool:
    group = item.group
    changing = group.desired or peer in group.peers or any(one.pending or not one.present for one in group.replicas)
    return bool(group.leader) and not changing and len(group.replicas) < group.wanted


async def watch_until(
    watch: Watch,
    done: t.Callable[[Picture], bool],
    *,
    timeout: float,
    interval: float,
    light: bool = False,
    waiting: str = "",
) -> tuple[Picture, bool]:
    """Look every `interval` seconds until `done` or `timeout`. Returns the last picture, and whether it was done.

    Live progress shows `waiting`, until `done` shows something better.
    """
    deadline = Deadline(timeout, watch.clock, watch.sleep)
    with meter.waiting(waiting):
        while True:
            picture = await (watch.glance() if light else watch.look())
            if done(picture):
                return picture, True
            if not await deadline.pause(min(interval, deadline.left)):
                return picture, False
