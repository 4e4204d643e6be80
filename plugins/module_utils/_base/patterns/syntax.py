# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Parses the regular expressions of Go, which the nats CLI uses. The reference is Go's regexp/syntax/parse.go.

Flags and named classes become plain ranges of code points here, so no engine applies its own idea of them.
"""

from __future__ import annotations

import functools
import re
import sys
import typing as t

#: Inclusive ranges of code points.
Spans = tuple[tuple[int, int], ...]


class PatternError(ValueError):
    """Why an expression is invalid."""


class Character(t.NamedTuple):
    """One character of these ranges, which are sorted and do not overlap."""

    spans: Spans


class UnicodeClass(t.NamedTuple):
    """One character of a class that needs Unicode's tables, in the syntax of RE2."""

    text: str


class Anchor(t.NamedTuple):
    r"""A condition on a position: `\A`, `\z`, `\b`, `\B`, or `^` and `$` for a line."""

    text: str


class Sequence(t.NamedTuple):
    parts: tuple[Node, ...]


class Choice(t.NamedTuple):
    parts: tuple[Node, ...]


class Repeat(t.NamedTuple):
    """`most`: None for no limit. Greed does not change whether a payload has a match."""

    part: Node
    least: int
    most: int | None


Node = t.Union[Character, UnicodeClass, Anchor, Sequence, Choice, Repeat]

# Each pair of characters is a range.
_NAMED = {
    "alnum": "09AZaz",
    "alpha": "AZaz",
    "ascii": "\0\x7f",
    "blank": "\t\t  ",
    "cntrl": "\0\x1f\x7f\x7f",
    "digit": "09",
    "graph": "!~",
    "lower": "az",
    "print": " ~",
    "punct": "!/:@[`{~",
    "space": "\t\r  ",
    "upper": "AZ",
    "word": "09AZ__az",
    "xdigit": "09AFaf",
}
_PERL = {"d": _NAMED["digit"], "s": "\t\n\f\r  ", "w": _NAMED["word"]}
_CONTROLS = dict(zip("afnrtv", "\a\f\n\r\t\v"))
_OPERATORS = {"*": (0, None), "+": (1, None), "?": (0, 1)}
_MOST_COPIES = 1000
_LAST_WITH_CASE, _SURROGATES = 0x1E943, range(0xD800, 0xE000)
_NUMBER = "(0|[1-9][0-9]*)"


def parse(text: str) -> Node:
    """Raises PatternError, and RecursionError for hundreds of nested groups."""
    if any(ord(one) in _SURROGATES for one in text):
        raise PatternError("it is not valid UTF-8")
    parser = _Parser(text)
    node = parser.choice(frozenset())
    if parser.take(r"\)"):
        raise PatternError("unexpected )")
    return node


class _Parser:
    def __init__(self, text: str) -> None:
        self._text, self._at = text, 0

    def take(self, pattern: str) -> re.Match[str] | None:
        """Consume the next token if it has this form."""
        found = re.compile(pattern, re.DOTALL).match(self._text, self._at)
        self._at = found.end() if found else self._at
        return found

    def choice(self, flags: frozenset[str]) -> Node:
        """Read up to the end of the current group."""
        branches: list[list[Node]] = [[]]
        while not self.take(r"(?=\))|\Z"):
            parts = branches[-1]
            if self.take(r"\|"):
                branches.append([])
            elif limits := self._limits():
                if not parts or self._limits():
                    raise PatternError(f"nothing to repeat at the end of {self._text[: self._at]!r}")
                parts[-1] = Repeat(parts[-1], *limits)
                if _copies(parts[-1]) > _MOST_COPIES:
                    raise PatternError(f"more than {_MOST_COPIES} repetitions")
            elif found := self.take(r"\(\?([imsU]*)(?:-([imsU]+))?([:)])"):
                changed = flags.union(found[1]).difference(found[2] or "")
                if found[3] == ":":
                    parts.append(self._group(changed))
                else:
                    flags = changed
            elif self.take(r"\(\?P?<[0-9A-Za-z_]+>|\((?!\?)"):
                parts.append(self._group(flags))
            elif found := self.take(r"\(\?<?.?"):
                raise PatternError(f"RE2 has no group or flag {found[0]}, and no lookahead or lookbehind")
            elif found := self.take(r"\\Q(.*?)(?:\\E|\Z)"):
                parts += [Character(_cased([(ord(one), ord(one))], flags)) for one in found[1]]
            else:
                parts.append(self._atom(flags))
        nodes = tuple(parts[0] if len(parts) == 1 else Sequence(tuple(parts)) for parts in branches)
        return nodes[0] if len(nodes) == 1 else Choice(nodes)

    def _group(self, flags: frozenset[str]) -> Node:
        node = self.choice(flags)
        if not self.take(r"\)"):
            raise PatternError("missing )")
        return node

    def _limits(self) -> tuple[int, int | None] | None:
        found = self.take(rf"(?:([*+?])|\{{{_NUMBER}(,{_NUMBER}?)?\}})\??")
        if not found:
            return None
        if found[1]:
            return _OPERATORS[found[1]]
        # Five digits already exceed the limit, and Python refuses to convert thousands.
        least, most = int(found[2][:5]), int((found[4] or found[2])[:5])
        if most < least:
            raise PatternError(f"invalid repetition {found[0]}")
        return least, None if found[3] == "," else most

    def _atom(self, flags: frozenset[str]) -> Node:
        if found := self.take(r"[$^]|\\[AzbB]"):
            return Anchor(found[0] if "m" in flags else {"^": r"\A", "$": r"\z"}.get(found[0], found[0]))
        if self.take(r"\."):
            return Character(_inverted(() if "s" in flags else ((10, 10),)))
        start = self._at
        if opening := self.take(r"\[\^?"):
            members = [self._member(flags, in_class=True)]  # it may be a ]
            while not self.take(r"\]"):
                members.append(self._member(flags, in_class=True))
        else:
            members = [self._member(flags, in_class=False)]
        if None in members:
            return UnicodeClass(f"(?{'i' * ('i' in flags)}:{self._text[start : self._at]})")
        spans = _merged(span for member in members for span in member or ())
        if len(spans) == 1 and spans[0][0] == spans[0][1] and spans[0][0] in _SURROGATES:
            # Go sometimes takes it for U+FFFD.
            raise PatternError(f"{self._text[start : self._at]} is a surrogate, which UTF-8 cannot contain")
        return Character(_inverted(spans) if opening and opening[0] == "[^" else spans)

    def _member(self, flags: frozenset[str], *, in_class: bool) -> Spans | None:
        """Read a character, a range or a named class. None: a Unicode class."""
        if found := self.take(r"\\[pP](?:\{\^?([^}]*)\}|([^{]))"):
            if (found[1] or found[2]) == "C":  # only Go includes the unassigned code points
                raise PatternError(rf"{found[0]} is not supported, only its parts such as \p{{Cc}}")
            return None
        if in_class and (found := self.take(r"\[:(\^?)(.*?):\]")):
            pairs, negated = _NAMED.get(found[2]), bool(found[1])
            if not pairs:
                raise PatternError(f"unknown class {found[0]}")
        elif found := self.take(r"\\([dswDSW])"):
            pairs, negated = _PERL[found[1].lower()], found[1].isupper()
        else:
            low = self._character()
            high = self._character() if in_class and self.take(r"-(?=[^\]])") else low
            if high < low:
                raise PatternError(f"invalid range {chr(low)!r} to {chr(high)!r}")
            return _cased([(low, high)], flags)
        spans = _cased(zip(map(ord, pairs[::2]), map(ord, pairs[1::2])), flags)
        return _inverted(spans) if negated else spans

    def _character(self) -> int:
        if found := self.take(r"[^\\]|\\(?![0-9A-Za-z])[\0-\x7f]"):
            return ord(found[0][-1])
        if found := self.take(r"\\([afnrtv])"):
            return ord(_CONTROLS[found[1]])
        if found := self.take(r"\\(0[0-7]{0,2}|[1-7][0-7]{1,2})"):
            return int(found[1], 8)
        if found := self.take(r"\\x(?:([0-9A-Fa-f]{2})|\{0*((?:10|[0-9A-Fa-f])[0-9A-Fa-f]{0,4})\})"):
            return int(found[1] or found[2], 16)
        found = self.take(r"\\.?")
        raise PatternError(f"RE2 has no escape sequence {found[0]}" if found else "missing ]")


def _copies(node: Node) -> int:
    """How often nested counts repeat their innermost part."""
    if isinstance(node, Repeat):
        return 1 if node.most == 0 else (node.most or node.least or 1) * _copies(node.part)
    return max(map(_copies, node.parts), default=1) if isinstance(node, (Sequence, Choice)) else 1


def _merged(spans: t.Iterable[tuple[int, int]]) -> Spans:
    merged: list[tuple[int, int]] = []
    for low, high in sorted(spans):
        if merged and low <= merged[-1][1] + 1:
            merged[-1] = merged[-1][0], max(high, merged[-1][1])
        else:
            merged.append((low, high))
    return tuple(merged)


def _inverted(spans: Spans) -> Spans:
    lows, highs = (0, *(high + 1 for _low, high in spans)), (*(low - 1 for low, _high in spans), sys.maxunicode)
    return tuple((low, high) for low, high in zip(lows, highs) if low <= high)


def _cased(spans: t.Iterable[tuple[int, int]], flags: frozenset[str]) -> Spans:
    """With the flag i, add the other cases of each character."""
    found = list(spans)
    for low, high in tuple(found) if "i" in flags else ():
        cases = _cases()
        points = range(low, high + 1) if high - low < len(cases) else (one for one in cases if low <= one <= high)
        found += [(other, other) for point in points for other in cases.get(point, ())]
    return _merged(found)


@functools.cache
def _cases() -> dict[int, set[int]]:
    """Unicode's simple case folding: all cases of each character that has several."""
    cases: dict[int, set[int]] = {}
    for one in map(chr, range(_LAST_WITH_CASE + 1)):
        # If the full folding has several characters, the simple one is the lower case, or there is none.
        folded = one.casefold() if len(one.casefold()) == 1 else one.lower()
        if folded != one and len(folded) == 1:
            cases[ord(one)] = cases.setdefault(ord(folded), {ord(folded)})
            cases[ord(one)].add(ord(one))
    return cases
