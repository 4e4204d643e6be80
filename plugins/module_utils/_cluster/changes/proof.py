# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Proof that other servers have everything that some servers had, by counts and positions; pure.

A server that no longer lists its streams may still have them, so its silence proves nothing.
"""

from __future__ import annotations

import typing as t

from ..picture.groups import Consumer, Stream
from ..picture.model import Picture

Had = t.Mapping[tuple[str, str], t.Union[Stream, Consumer]]


def remember(had: Had, picture: Picture, peers: t.AbstractSet[str]) -> Had:
    """Everything with a copy on C(peers) in this or an earlier picture, as the newest of these pictures has it.

    An item that went back since an earlier picture stays as it was there. Ephemeral consumers end by themselves, so
    they are left out. L(not_proven) uses the result.
    """
    found = dict(had)
    for item in picture.groups():
        if peers & item.group.peers and getattr(item, "durable", True):
            before = found.get((item.kind, item.label))
            if before is None or not _behind(before, item):
                found[item.kind, item.label] = item
    return found


def not_proven(had: Had, now: Picture, peers: t.AbstractSet[str]) -> dict[str, str]:
    """Items that no live server except C(peers) is seen to have completely; labels and why."""
    there = {(item.kind, item.label): item for item in now.groups()}
    found: dict[str, str] = {}
    for key, before in had.items():
        item = there.get(key)
        why = "no live server lists it any more" if item is None else _why(now, before, item, peers)
        if why:
            found[before.label] = why
    return found


def left_unproven(had: Had, now: Picture, peers: t.AbstractSet[str]) -> dict[str, str]:
    """Like L(not_proven), but only items without a copy on C(peers): if single streams leave, the others may stay."""
    stay = {(item.kind, item.label) for item in now.groups() if peers & item.group.peers}
    return not_proven({key: one for key, one in had.items() if key not in stay}, now, peers)


def _why(now: Picture, before: Stream | Consumer, item: Stream | Consumer, peers: t.AbstractSet[str]) -> str:
    others = [one.peer for one in item.group.replicas if one.alive and one.present and not one.pending]
    others = [one for one in others if one not in peers]
    if not others:
        return "no other live server has a copy"
    if not item.group.leader:
        return "it has no leader"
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
        return f"has {copy.messages} messages of {least}"
    return ""


def _behind(before: Stream | Consumer, item: Stream | Consumer) -> str:
    """How far an item is behind its earlier state, or nothing.

    Only acknowledged messages count for a consumer: it delivers the others again anyway.
    """
    if isinstance(before, Consumer) and isinstance(item, Consumer) and item.ack_floor < before.ack_floor:
        return f"acknowledged up to {item.ack_floor}, and up to {before.ack_floor} before"
    if isinstance(before, Stream) and isinstance(item, Stream) and item.last_seq < before.last_seq:
        return f"ends at sequence {item.last_seq} of {before.last_seq}"
    return ""
