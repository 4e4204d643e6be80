# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Ranges of sequences behave like sets of numbers."""

from __future__ import annotations

import random

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.ranges import Ranges
from hypothesis import given
from hypothesis import strategies as st

NUMBERS = st.sets(st.integers(1, 40))


def members(ranges: Ranges) -> set[int]:
    return {number for first, last in ranges.pairs for number in range(first, last + 1)}


@given(NUMBERS, NUMBERS, st.integers(1, 40), st.integers(1, 40))
def test_ranges_are_sets(one: set[int], other: set[int], first: int, last: int) -> None:
    ranges = Ranges.of(sorted(one))
    assert members(ranges) == one
    assert ranges.count == len(one)
    assert {number for number in range(42) if number in ranges} == one
    assert members(ranges.without(Ranges.of(sorted(other)))) == one - other
    part = ranges.between(first, last)
    assert members(part) == one & set(range(first, last + 1))
    assert part == Ranges.of(sorted(members(part)))
    assert ranges.outside(last) == max(number for number in range(last + 1) if number not in one)
    assert Ranges.load(ranges.dump()) == ranges
    assert Ranges.chained((ranges.between(0, first), Ranges(), ranges.after(first))) == ranges


@pytest.mark.parametrize("changes", [1, 300, 20_000])
def test_many_ranges_are_sets(changes: int) -> None:
    rng = random.Random(changes)
    many = {*rng.sample(range(1, 160_000), 80_000), 2**40}
    few = {first + step for first in rng.sample(range(1, 170_000), changes) for step in range(rng.choice([1, 1, 9]))}
    ranges = Ranges.of(sorted(many))
    assert members(ranges) == many
    assert Ranges.load(ranges.dump()) == ranges
    for other in (few, many ^ few):
        others = Ranges.of(sorted(other))
        assert ranges.joined(others) == Ranges.of(sorted(many | other))
        assert ranges.without(others) == Ranges.of(sorted(many - other))
        assert others.without(ranges) == Ranges.of(sorted(other - many))


def test_large_ranges_cost_little() -> None:
    ranges = Ranges(((5, 2**60),))
    assert ranges.count == 2**60 - 4
    assert len(ranges.dump()) < 15


@pytest.mark.parametrize("data", [b"", b"\x02\x01\x01", b"\x01\x01\x01\x00", b"\x02\x05\x01\x00\x01", b"\xff\xff\x7f"])
def test_damaged_ranges_are_refused(data: bytes) -> None:
    with pytest.raises(ValueError, match=r"."):
        Ranges.load(data)


def test_falling_sequences_are_refused() -> None:
    with pytest.raises(ValueError, match=r"sequence 4 .*after 5"):
        Ranges.of([5, 4])
    with pytest.raises(ValueError, match=r"sequence 5 .*after 5"):
        Ranges.chained((Ranges.span(1, 5), Ranges.span(5, 6)))
