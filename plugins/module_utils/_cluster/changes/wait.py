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
from ..release_lines import stalled_by_own_leader
from ..watch import Watch

Targets = dict[str, int]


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
    return (group.lagging(targets.setdefault(item.label, group.leader_seq)) if item.kind == "stream" else ""), False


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
