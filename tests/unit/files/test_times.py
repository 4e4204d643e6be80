# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the reader and the writer of RFC 3339 accept, and when a wait ends."""

from __future__ import annotations

import asyncio

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._base import shapes, times
from ansible_collections.natsops.jetstream.plugins.module_utils._base.waiting import Deadline


@pytest.mark.parametrize(
    ("text", "meant"),
    [
        ("2026-11-22 10:15:00Z", "2026-11-22T10:15:00+00:00"),
        ("2026-11-22T10:15+02:00", "2026-11-22T10:15:00+02:00"),
        ("2026-11-22T10:15:00.1234567890Z", "2026-11-22T10:15:00.123456+00:00"),
    ],
)
def test_people_may_write_what_servers_never_do(text: str, meant: str) -> None:
    assert times.parse_datetime(text).isoformat() == meant
    with pytest.raises(ValueError, match="invalid timestamp"):
        times.parse_ns(text)


@pytest.mark.parametrize(
    "text", ["2026-11-22T10:15:00+00:99", "2026-11-22T10:15:00+24:00", "2026-02-30T10:15:00Z", "2026-11-22T24:00:00Z"]
)
def test_nothing_reads_an_impossible_time(text):
    for parse in (times.parse_ns, times.parse_datetime):
        with pytest.raises(ValueError, match="invalid timestamp"):
            parse(text)
    with pytest.raises(shapes.ShapeError):
        shapes.moment(text, "created")


def test_a_stored_time_has_seconds():
    shapes.moment("2026-11-22 10:15:00.1234567890-23:59", "created")
    for value in ("2026-11-22T10:15Z", "2026-11-22T10:15+02:00", 1, None):
        with pytest.raises(shapes.ShapeError):
            shapes.moment(value, "created")


@pytest.mark.parametrize(("digits", "end"), [(None, ".5Z"), (0, "Z"), (6, ".500000Z")])
def test_a_time_has_the_wanted_digits(digits: int | None, end: str) -> None:
    assert times.format_time(1_500_000_000, digits) == f"1970-01-01T00:00:01{end}"


def test_only_the_time_of_a_message_has_gos_zero() -> None:
    assert (times.format_ns(0), times.format_time(0)) == (times.ZERO, "1970-01-01T00:00:00Z")


def test_a_deadline_does_not_sleep_after_its_end() -> None:
    slept: list[float] = []

    async def sleep(seconds: float) -> None:
        slept.append(seconds)

    deadline = Deadline(3, lambda: sum(slept), sleep)
    assert [asyncio.run(deadline.pause(2)) for _try in range(3)] == [True, True, False]
    assert (slept, deadline.left) == ([2, 2], 0)
