# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The order in which the streams of an account, and the consumers of a stream, change. Pure functions."""

from __future__ import annotations

import collections
import typing as t

from ..._nats.model import Json
from ..._nats.subjects import overlaps
from ..._restore.order import in_levels
from ..._restore.origins.sources import origins
from .consumer_checks import beyond

Configs = t.Mapping[str, Json]
_Words = tuple[str, ...]


# ------------------------------------------------------------
# The order in which the streams of an account change. Pure functions.


class Takers:
    """Finds the streams that take a subject, without a look at every stream."""

    def __init__(self, configs: Configs) -> None:
        # By the words before the first wildcard. Subjects overlap only if one begins with the words of the other.
        self._same: dict[_Words, list[tuple[str, str]]] = collections.defaultdict(list)
        self._longer: dict[_Words, list[tuple[str, str]]] = collections.defaultdict(list)
        for name, config in configs.items():
            for subject in config.get("subjects") or ():
                words = _literal(subject)
                self._same[words].append((subject, name))
                for length in range(len(words)):
                    self._longer[words[:length]].append((subject, name))

    def of(self, subjects: t.Iterable[str]) -> set[str]:
        """The names of all streams with a subject that overlaps with one of these."""
        found: set[str] = set()
        for subject in subjects:
            words = _literal(subject)
            near = [self._same.get(words[:length], ()) for length in range(len(words) + 1)]
            if len(words) < len(subject.split(".")):
                near.append(self._longer.get(words, ()))
            found.update(name for entries in near for other, name in entries if overlaps(subject, other))
        return found


def _literal(subject: str) -> _Words:
    words = subject.split(".")
    return tuple(words[: next((at for at, word in enumerate(words) if word in ("*", ">")), len(words))])


def sequence(wanted: Configs, live: Configs) -> tuple[list[list[str]], list[str]]:
    """Sort the streams `wanted` into levels, and say which cannot be sorted, as sentences.

    Origins come before the streams that copy from them. A stream that gives a subject up comes before the one that
    gets it.
    """
    takers = Takers({name: config for name, config in live.items() if name in wanted})
    givers = {name: takers.of(gained(config, live.get(name))) - {name} for name, config in wanted.items()}
    levels = in_levels({name: origins(config) | givers[name] for name, config in wanted.items()})
    position = {name: number for number, level in enumerate(levels) for name in level}
    wrong = [
        f"stream {name}: it needs a subject that {giver} still uses, but the two updates depend on each other. Remove "
        "the subject in one run, and add it in the next."
        for name, others in sorted(givers.items())
        for giver in sorted(others)
        if position[giver] >= position[name]
    ]
    return levels, wrong


def gained(config: Json, live: Json | None) -> list[str]:
    """The subjects that a stream does not have yet."""
    before = set((live or {}).get("subjects") or ())
    return [subject for subject in config.get("subjects") or () if subject not in before]


# ------------------------------------------------------------
# The order in which the consumers of one stream change. Pure functions.
#
# An interest stream drops what no consumer waits for, so the consumer that gets a subject comes before the one that
# gives
# it up. A work queue allows one consumer for a subject, so there it is the other way round.


class Move(t.NamedTuple):
    """The filters of a consumer `before` and `after` the run. It has none while it does not exist."""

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
    position = {one.name: number for number, one in enumerate(ordered)}
    return {giver.name for giver, taker in _handovers(ordered) if position[giver.name] < position[taker.name]}


def too_early(ordered: t.Sequence[Move]) -> list[tuple[str, str]]:
    """Each consumer of a work queue that would get a subject while another one still has it, with that other one."""
    position = {one.name: number for number, one in enumerate(ordered)}
    return [
        (taker.name, giver.name)
        for giver, taker in _handovers(ordered)
        if position[taker.name] < position[giver.name]
        and not any(overlaps(mine, theirs) for mine in giver.after for theirs in taker.after)
    ]


def _handovers(moves: t.Sequence[Move]) -> list[tuple[Move, Move]]:
    changing = [one for one in moves if one.before != one.after]
    return [(giver, taker) for giver in changing if giver.before for taker in changing if giver.hands_to(taker)]
