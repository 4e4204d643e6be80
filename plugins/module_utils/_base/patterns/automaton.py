# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Searches without google-re2, in a time that is linear in the text. Python's `re` can take exponential time.

It is Glushkov's automaton. Each character and anchor of the expression is one bit of an integer, which holds all
positions that a match can have reached. Steps are cached, so most characters of a text cost one dictionary lookup.
"""

from __future__ import annotations

import bisect
import collections
import functools
import itertools
import operator
import string
import typing as t

from .syntax import Anchor, Character, Choice, Node, Repeat, Sequence

#: These two bound the time for one character of the text.
_MOST_POSITIONS, _MOST_OPERATIONS = 50_000, 1000
#: So many bits make an operation on an integer twice as slow, and a cached step twice as large.
_WORD = 2048
_MOST_CACHED = 20_000
#: Characters after which a search checks whether it has found a match.
_CHUNK = 1024
#: Anchors tell four kinds of neighbours apart: none, a newline, a word character and any other.
_EDGE, _OTHER = "", " "
_KINDS = {_EDGE: _EDGE, "\n": "\n", **dict.fromkeys(string.ascii_letters + string.digits + "_", "w")}


class UnsupportedError(Exception):
    """Why an expression needs the library."""


class _Part(t.NamedTuple):
    """The positions at which a match of a node can start and end, and whether it needs none."""

    first: int
    last: int
    optional: bool


class _State(dict[str, "_State"]):
    """The next state by character. The character "" ends the text."""

    __slots__ = ("before", "positions", "step")

    def __init__(self, step: t.Callable[[_State, str], _State], positions: int, before: str) -> None:
        super().__init__()
        self.step, self.positions, self.before = step, positions, before

    def __missing__(self, character: str) -> _State:
        return self.step(self, character)


class Automaton:
    """Raises UnsupportedError. Threads can share it: a race only costs a cached step."""

    def __init__(self, node: Node) -> None:
        self._size = 0
        # The positions that lead to the next bit, and the origins of each other set of targets.
        self._chained, self._jumps = 0, collections.defaultdict[int, int](int)
        self._anchors = collections.defaultdict[str, int](int)
        # The positions that start or stop accepting characters at each code point.
        self._changes = collections.defaultdict[int, int](int, {0: 0})
        whole = self._add(Sequence((node, Character(()))))
        self._first, self._end = whole.first, whole.last
        self._points = sorted(self._changes)
        self._accepting = list(itertools.accumulate(map(self._changes.__getitem__, self._points), operator.xor))
        self._weight = 1 + self._size // _WORD
        anchors = sum(self._anchors.values())
        rounds = 2 + bin(self._after(anchors) & anchors).count("1")
        if rounds * (1 + len(self._jumps)) * self._weight > _MOST_OPERATIONS:
            raise UnsupportedError("it has too many repetitions and alternatives")
        self._start, self._found = _State(self._step, self._first, _EDGE), _State(self._step, self._end, _EDGE)
        self._states: dict[tuple[int, str], _State] = {}
        self._cached = 0

    def search(self, text: str) -> bool:
        """Whether the text contains a match."""
        state = self._start
        for at in range(0, len(text), _CHUNK):
            state = functools.reduce(operator.getitem, text[at : at + _CHUNK], state)
            if state is self._found:
                return True
        return state[_EDGE] is self._found

    def _add(self, node: Node) -> _Part:
        if isinstance(node, Choice):
            firsts, lasts, optionals = zip(*map(self._add, node.parts))
            return _Part(sum(firsts), sum(lasts), any(optionals))
        if isinstance(node, Sequence):
            return self._in_order(list(map(self._add, node.parts)), len(node.parts))
        if isinstance(node, Repeat):
            parts = [self._add(node.part) for _copy in range(max(node.least, 1) if node.most is None else node.most)]
            if node.most is None:
                self._link(parts[-1].last, parts[-1].first)
            return self._in_order(parts, node.least)
        if self._size == _MOST_POSITIONS:
            raise UnsupportedError("it is too long")
        bit, self._size = 1 << self._size, self._size + 1
        if isinstance(node, Anchor):
            self._anchors[node.text] |= bit
        elif isinstance(node, Character):
            for low, high in node.spans:
                self._changes[low] ^= bit
                self._changes[high + 1] ^= bit
        else:
            raise UnsupportedError("it has a Unicode class")
        return _Part(bit, bit, optional=False)

    def _in_order(self, parts: t.Sequence[_Part], least: int) -> _Part:
        """One part after the other. A match may end after `least` of them."""
        first, last, early, optional = 0, 0, 0, True
        for count, part in enumerate(parts):
            early |= last if count >= least else 0
            self._link(last, part.first)
            first |= part.first if optional else 0
            last = part.last | (last if part.optional else 0)
            optional = optional and part.optional
        return _Part(first, last | early, optional or not least)

    def _link(self, origins: int, targets: int) -> None:
        if targets == origins << 1 and not origins & (origins - 1):
            self._chained |= origins
        elif origins and targets:
            self._jumps[targets] |= origins

    def _after(self, positions: int) -> int:
        following = (positions & self._chained) << 1
        for targets, origins in self._jumps.items():
            if positions & origins:
                following |= targets
        return following

    def _holding(self, before: str, after: str) -> int:
        """The anchors that hold between two kinds of characters."""
        holds = {
            r"\A": before == _EDGE,
            r"\z": after == _EDGE,
            "^": before in (_EDGE, "\n"),
            "$": after in (_EDGE, "\n"),
            r"\b": (before == "w") != (after == "w"),
            r"\B": (before == "w") == (after == "w"),
        }
        return sum(bits for anchor, bits in self._anchors.items() if holds[anchor])

    def _step(self, state: _State, character: str) -> _State:
        if self._cached > _MOST_CACHED:
            outdated, self._states, self._cached = self._states, {}, 0
            for one in (self._start, self._found, *outdated.copy().values()):
                one.clear()
        self._cached += self._weight
        positions, kind = state.positions, _KINDS.get(character, _OTHER)
        anchors = self._holding(state.before, kind) if self._anchors else 0
        while passed := positions & anchors:
            positions, anchors = positions | self._after(passed), anchors ^ passed
        if positions & self._end:
            following = self._found
        elif character == _EDGE:
            following = self._start
        else:
            accepting = self._accepting[bisect.bisect(self._points, ord(character)) - 1]
            key = self._after(positions & accepting) | self._first, kind  # a match can start anywhere
            following = self._states.setdefault(key, _State(self._step, *key))
        state[character] = following
        return following
