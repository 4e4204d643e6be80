# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Many sequences in little memory: the deleted messages of a stream, for example."""

from __future__ import annotations

import bisect
import functools
import heapq
import itertools
import operator
import re
from array import array
from collections.abc import Iterable, Iterator

from .codec.varint import read_uvarint, write_uvarint

#: No sequence is higher.
HIGHEST = (1 << 64) - 1
# Numbers that are converted at once. Built-in functions do that work, since a bucket can have millions of ranges.
_CHUNK = 1 << 14
# From so many ranges on, a few others are spliced in.
_MANY = 1000
_MULTIBYTE = re.compile(rb"([\x80-\xff]{1,10}[\x00-\x7f]?)")
_encoded = functools.lru_cache(1024)(write_uvarint)


class Ranges:
    """Rising ranges of sequences that do not touch. Both ends of a pair belong to it. It never changes.

    A range takes 16 bytes.
    """

    __slots__ = ("_count", "_dumped", "_firsts", "_lasts")

    def __init__(self, pairs: Iterable[tuple[int, int]] = ()) -> None:
        self._firsts, self._lasts = array("Q"), array("Q")
        self._count = 0
        # A merge log writes all its records again for each new one.
        self._dumped = b""
        for first, last in pairs:
            self._firsts.append(first)
            self._lasts.append(last)

    @classmethod
    def of_ends(cls, firsts: array[int], lasts: array[int]) -> Ranges:
        """From the first and the last sequences of the ranges."""
        made = cls()
        made._firsts, made._lasts = firsts, lasts
        return made

    @classmethod
    def of(cls, sequences: Iterable[int]) -> Ranges:
        """From rising sequences. Raises ValueError if they do not rise."""
        firsts, lasts = array("Q"), array("Q")
        last, rest = -2, iter(sequences)
        while chunk := list(itertools.islice(rest, _CHUNK)):
            previous = [last, *chunk]
            starts = [one - before != 1 for one, before in zip(chunk, previous)]
            heads, tails = list(itertools.compress(chunk, starts)), list(itertools.compress(previous, starts))
            for head, tail in itertools.compress(zip(heads, tails), map(operator.le, heads, tails)):
                raise ValueError(f"sequence {head} is out of order after {tail}")
            lasts.fromlist(tails if firsts else tails[1:])
            firsts.fromlist(heads)
            last = chunk[-1]
        if firsts:
            lasts.append(last)
        return cls.of_ends(firsts, lasts)

    @classmethod
    def chained(cls, parts: Iterable[Ranges]) -> Ranges:
        """From parts that follow each other. Raises ValueError if they do not."""
        firsts, lasts = array("Q"), array("Q")
        for part in filter(None, parts):
            if lasts and part.first <= lasts[-1]:
                raise ValueError(f"sequence {part.first} is out of order after {lasts[-1]}")
            touches = bool(lasts) and part.first == lasts[-1] + 1
            del lasts[len(lasts) - touches :]
            firsts += part.ends[0][touches:]
            lasts += part.ends[1]
        return cls.of_ends(firsts, lasts)

    @classmethod
    def covering(cls, pairs: Iterable[tuple[int, int]]) -> Ranges:
        """From sorted ranges that may touch or overlap."""
        firsts, lasts = array("Q"), array("Q")
        for first, last in pairs:
            if lasts and first <= lasts[-1] + 1:
                lasts[-1] = max(lasts[-1], last)
            else:
                firsts.append(first)
                lasts.append(last)
        return cls.of_ends(firsts, lasts)

    @classmethod
    def span(cls, first: int, last: int) -> Ranges:
        """All sequences from first to last; none if last is lower."""
        return cls(((first, last),) if first <= last else ())

    @property
    def pairs(self) -> tuple[tuple[int, int], ...]:
        """All ranges. This takes much more memory than the ranges themselves."""
        return tuple(zip(self._firsts, self._lasts))

    @property
    def first(self) -> int:
        """The lowest sequence. There must be one."""
        return self._firsts[0]

    @property
    def last(self) -> int:
        """The highest sequence. There must be one."""
        return self._lasts[-1]

    @property
    def count(self) -> int:
        """The number of sequences."""
        self._count = self._count or sum(self._lasts) - sum(self._firsts) + len(self._firsts)
        return self._count

    @property
    def runs(self) -> int:
        """The number of ranges."""
        return len(self._firsts)

    @property
    def ends(self) -> tuple[array[int], array[int]]:
        """The arguments of `of_ends`. Do not change them."""
        return self._firsts, self._lasts

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Ranges) and (self._firsts, self._lasts) == (other._firsts, other._lasts)

    def __hash__(self) -> int:
        return hash((self._firsts.tobytes(), self._lasts.tobytes()))

    def __bool__(self) -> bool:
        return bool(self._firsts)

    def __iter__(self) -> Iterator[tuple[int, int]]:
        return zip(self._firsts, self._lasts)

    def __repr__(self) -> str:
        return f"Ranges({self.pairs})"

    def __contains__(self, sequence: int) -> bool:
        at = bisect.bisect_right(self._firsts, sequence) - 1
        return at >= 0 and sequence <= self._lasts[at]

    def each(self) -> Iterator[int]:
        """The single sequences, rising."""
        return (number for first, last in self for number in range(first, last + 1))

    def outside(self, sequence: int) -> int:
        """The newest sequence up to this one that does not belong to it."""
        at = bisect.bisect_right(self._firsts, sequence) - 1
        return self._firsts[at] - 1 if at >= 0 and sequence <= self._lasts[at] else sequence

    def between(self, first: int, last: int) -> Ranges:
        """The part from first to last."""
        begin, end = bisect.bisect_left(self._lasts, first), bisect.bisect_right(self._firsts, last)
        if first > last or begin >= end:
            return Ranges()
        if first <= self.first and self.last <= last:
            return self
        firsts, lasts = self._firsts[begin:end], self._lasts[begin:end]
        firsts[0], lasts[-1] = max(firsts[0], first), min(lasts[-1], last)
        return self.of_ends(firsts, lasts)

    def after(self, sequence: int) -> Ranges:
        """The part behind a sequence."""
        return self.between(sequence + 1, HIGHEST)

    def without(self, others: Ranges) -> Ranges:
        """The sequences that are not in others. Stretches that only one has, or both alike, cost almost nothing."""
        firsts, lasts = array("Q"), array("Q")
        taken_firsts, taken_lasts = others._firsts, others._lasts
        at, own, runs = 0, 0, self.runs
        while own < runs:
            first, last = self._firsts[own], self._lasts[own]
            if at < len(taken_lasts) and taken_lasts[at] < first:
                at = bisect.bisect_left(taken_lasts, first, at)
            if at == len(taken_lasts) or taken_firsts[at] > last:
                end = runs if at == len(taken_lasts) else bisect.bisect_left(self._lasts, taken_firsts[at], own)
                firsts += self._firsts[own:end]
                lasts += self._lasts[own:end]
                own = end
                continue
            if taken_firsts[at] == first and taken_lasts[at] == last:
                equal = self._equal_runs(own, others, at)
                own, at = own + equal, at + equal
                continue
            own += 1
            while at < len(taken_lasts) and taken_firsts[at] <= last:
                if taken_firsts[at] > first:
                    firsts.append(first)
                    lasts.append(taken_firsts[at] - 1)
                first = taken_lasts[at] + 1
                if first > last:
                    break
                at += 1
            if first <= last:
                firsts.append(first)
                lasts.append(last)
        return self.of_ends(firsts, lasts)

    def _equal_runs(self, own: int, others: Ranges, at: int) -> int:
        """A number of ranges that both have alike from these indexes on. The first ones must be equal."""
        size = 1
        while size < _CHUNK and own + 2 * size <= self.runs:
            mine, theirs = slice(own + size, own + 2 * size), slice(at + size, at + 2 * size)
            if self._firsts[mine] != others._firsts[theirs] or self._lasts[mine] != others._lasts[theirs]:
                break
            size *= 2
        return size

    def common(self, others: Ranges) -> Ranges:
        """The sequences that both have."""
        return self.without(self.without(others))

    def joined(self, others: Ranges) -> Ranges:
        """The sequences that one of both has."""
        few, many = sorted((self, others), key=lambda one: one.runs)
        if many.runs > _MANY + 2 * few.runs:
            return many._spliced(few)  # noqa: SLF001
        return self.covering(heapq.merge(self, others))

    def _spliced(self, few: Ranges) -> Ranges:
        if not few:
            return self
        firsts, lasts, done = array("Q"), array("Q"), 0
        for first, last in few:
            begin = bisect.bisect_left(self._lasts, first - 1, done)
            firsts += self._firsts[done:begin]
            lasts += self._lasts[done:begin]
            done = bisect.bisect_right(self._firsts, last + 1, begin)
            if done > begin:
                first, last = min(first, self._firsts[begin]), max(last, self._lasts[done - 1])
            if lasts and first <= lasts[-1] + 1:
                lasts[-1] = max(lasts[-1], last)
            else:
                firsts.append(first)
                lasts.append(last)
        firsts += self._firsts[done:]
        lasts += self._lasts[done:]
        return self.of_ends(firsts, lasts)

    def moved(self, distance: int) -> Ranges:
        """The same ranges, so many sequences later."""
        return Ranges((first + distance, last + distance) for first, last in self)

    def dump(self) -> bytes:
        """As bytes: for each range, the distance from the one before and its length."""
        if self._dumped:
            return self._dumped
        parts, end, rest = [write_uvarint(self.runs)], 0, itertools.chain.from_iterable(self)
        while ends := list(itertools.islice(rest, _CHUNK)):
            parts.append(b"".join(map(_encoded, map(operator.sub, ends, [end, *ends]))))
            end = ends[-1]
        self._dumped = b"".join(parts)
        return self._dumped

    @classmethod
    def load(cls, data: bytes) -> Ranges:
        """Read what dump wrote. Raises ValueError for other data."""
        firsts, lasts = array("Q"), array("Q")
        try:
            count, pos = read_uvarint(data, 0)
            if count > len(data):
                raise ValueError("the range count exceeds the available data")
            end, rest = 0, itertools.chain.from_iterable(_uvarints(data, pos))
            while steps := list(itertools.islice(rest, _CHUNK)):
                if 0 in steps[0 if firsts else 2 :: 2]:
                    raise ValueError("the ranges are not in ascending order")
                ends = array("Q", itertools.accumulate(steps, initial=end))
                firsts += ends[1::2]
                lasts += ends[2::2]
                end = ends[-1]
            if len(lasts) < count:
                raise IndexError
            if len(firsts) > count:
                raise ValueError("unexpected data after the last range")
        except IndexError:
            raise ValueError("the ranges are truncated") from None
        except OverflowError:
            raise ValueError("a sequence number exceeds 64 bits") from None
        made = cls.of_ends(firsts, lasts)
        made._dumped = bytes(data)  # noqa: SLF001
        return made


def _uvarints(data: bytes, pos: int) -> Iterator[Iterable[int]]:
    """The numbers from a position on, in groups. Most take one byte."""
    for found in _MULTIBYTE.finditer(data, pos):
        yield data[pos : found.start()]
        value, pos = read_uvarint(data, found.start())
        yield (value,)
    yield data[pos:]
