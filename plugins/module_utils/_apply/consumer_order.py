# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The order in which the consumers of one stream change. Pure functions.

An interest stream drops what no consumer waits for, so the consumer that gets a subject comes before the one that gives
it up. A work queue allows one consumer for a subject, so there it is the other way round.
"""

from __future__ import annotations

import typing as t

from .._archive.subjects import overlaps
from .._restore.order import in_levels
from .consumer_losses import beyond


class Move(t.NamedTuple):
    """The filters of a consumer C(before) and C(after) the run. It has none while it does not exist."""

    name: str
    before: tuple[str, ...]
    after: tuple[str, ...]

    def hands_to(self, other: Move) -> bool:
        """Whether it gives up a subject that the other one gets."""
        gained = beyond(other.after, other.before) if other.name != self.name else ()
        return any(overlaps(mine, theirs) for mine in beyond(self.before, self.after) for theirs in gained)


def in_order(moves: t.Sequence[Move], retention: str) -> list[Move]:
    """Where nothing else decides: deletions, which make room, then changes, then new consumers."""
    needs: dict[str, set[str]] = {one.name: set() for one in moves}
    for giver, taker in _handovers(moves) if retention != "limits" else ():
        first, then = (giver, taker) if retention == "workqueue" else (taker, giver)
        needs[then.name].add(first.name)
    level = {name: number for number, names in enumerate(in_levels(needs)) for name in names}
    return sorted(moves, key=lambda one: (level[one.name], bool(one.after), not one.before, one.name))


def with_gap(ordered: t.Sequence[Move]) -> set[str]:
    """The consumers that give a subject up before another one has it."""
    place = {one.name: number for number, one in enumerate(ordered)}
    return {giver.name for giver, taker in _handovers(ordered) if place[giver.name] < place[taker.name]}


def too_early(ordered: t.Sequence[Move]) -> list[tuple[str, str]]:
    """Each consumer of a work queue that would get a subject while another one still has it, with that other one."""
    place = {one.name: number for number, one in enumerate(ordered)}
    return [
        (taker.name, giver.name)
        for giver, taker in _handovers(ordered)
        if place[taker.name] < place[giver.name]
        and not any(overlaps(mine, theirs) for mine in giver.after for theirs in taker.after)
    ]


def _handovers(moves: t.Sequence[Move]) -> list[tuple[Move, Move]]:
    changing = [one for one in moves if one.before != one.after]
    return [(giver, taker) for giver in changing if giver.before for taker in changing if giver.hands_to(taker)]
