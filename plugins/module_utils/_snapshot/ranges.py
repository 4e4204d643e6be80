# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Many sequences in little memory: the deleted messages of a stream, for example."""

from __future__ import annotations

import bisect
import heapq
from array import array
from collections.abc import Iterable, Iterator

from .codec.varint import read_uvarint, write_uvarint

#: No sequence is higher.
HIGHEST = (1 << 64) - 1


class Ranges:
    """Rising ranges of sequences that do not touch. Both ends of a pair belong to it. It never changes.

    A range takes 16 bytes.
    """

    __slots__ = ("_firsts", "_lasts")

    def __init__(self, pairs: Iterable[tuple[int, int]] = ()) -> None:
        self._firsts, self._lasts = array("Q"), array("Q")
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
        last = -1
        for sequence in sequences:
            if sequence != last + 1 or last < 0:
                if sequence <= last:
                    raise ValueError(f"sequence {sequence} is out of order after {last}")
                if last >= 0:
                    lasts.append(last)
                firsts.append(sequence)
            last = sequence
        if firsts:
            lasts.append(last)
        return cls.of_ends(firsts, lasts)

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
        return sum(self._lasts) - sum(self._firsts) + len(self._firsts)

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
        firsts, lasts = self._firsts[begin:end], self._lasts[begin:end]
        firsts[0], lasts[-1] = max(firsts[0], first), min(lasts[-1], last)
        return self.of_ends(firsts, lasts)

    def after(self, sequence: int) -> Ranges:
        """The part behind a sequence."""
        return self.between(sequence + 1, HIGHEST)

    def without(self, others: Ranges) -> Ranges:
        """The sequences that are not in others."""
        firsts, lasts = array("Q"), array("Q")
        taken_firsts, taken_lasts = others._firsts, others._lasts
        at = 0
        for first, last in zip(self._firsts, self._lasts):
            if at < len(taken_lasts) and taken_lasts[at] < first:
                at = bisect.bisect_left(taken_lasts, first, at)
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

    def common(self, others: Ranges) -> Ranges:
        """The sequences that both have."""
        return self.without(self.without(others))

    def joined(self, others: Ranges) -> Ranges:
        """The sequences that one of both has."""
        firsts, lasts = array("Q"), array("Q")
        for first, last in heapq.merge(zip(self._firsts, self._lasts), zip(others._firsts, others._lasts)):
            if lasts and first <= lasts[-1] + 1:
                lasts[-1] = max(lasts[-1], last)
            else:
                firsts.append(first)
                lasts.append(last)
        return self.of_ends(firsts, lasts)

    def moved(self, distance: int) -> Ranges:
        """The same ranges, so many sequences later."""
        return Ranges((first + distance, last + distance) for first, last in self)

    def dump(self) -> bytes:
        """As bytes: for each range, the distance from the one before and its length."""
        parts, end = bytearray(write_uvarint(len(self._firsts))), 0
        for first, last in zip(self._firsts, self._lasts):
            parts += write_uvarint(first - end)
            parts += write_uvarint(last - first)
            end = last
        return bytes(parts)

    @classmethod
    def load(cls, data: bytes) -> Ranges:
        """Read what dump wrote. Raises ValueError for other data."""
        firsts, lasts = array("Q"), array("Q")
        try:
            count, pos = read_uvarint(data, 0)
            if count > len(data):
                raise ValueError("the range count exceeds the available data")
            end = -1
            for _range in range(count):
                distance, pos = read_uvarint(data, pos)
                length, pos = read_uvarint(data, pos)
                first = max(end, 0) + distance
                if first <= end:
                    raise ValueError("the ranges are not in ascending order")
                end = first + length
                firsts.append(first)
                lasts.append(end)
            if pos != len(data):
                raise ValueError("unexpected data after the last range")
        except IndexError:
            raise ValueError("the ranges are truncated") from None
        except OverflowError:
            raise ValueError("a sequence number exceeds 64 bits") from None
        return cls.of_ends(firsts, lasts)
