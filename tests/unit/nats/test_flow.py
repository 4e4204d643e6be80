# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The windows that a link gets, and who waits for room on it."""

from __future__ import annotations

import asyncio

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.flow import MIB, Flow, Speed


@pytest.mark.parametrize(
    ("rate", "round_trip", "window"),
    [
        (1000 * MIB, 0.0002, 8 * MIB),
        (100 * MIB, 0.025, 16 * MIB),
        (100 * MIB, 0.3, 32 * MIB),
        (MIB, 0.3, 2 * MIB),
        (10_000, 0.01, MIB // 8),
    ],
)
def test_a_window_covers_the_round_trip_and_is_gone_in_two_seconds(rate, round_trip, window):
    assert Speed(rate, round_trip).window == window


def test_a_large_transfer_waits_for_room_and_a_small_one_does_not():
    async def work():
        flow = Flow()
        flow.speed = Speed(MIB)
        await flow.take(2 * MIB)
        large, small = (asyncio.ensure_future(flow.take(size)) for size in (2 * MIB, 1000))
        await small
        assert not large.done()
        flow.give_back(2 * MIB)
        await asyncio.wait_for(large, 10)

    asyncio.run(work())


def test_after_a_lost_connection_all_transfers_share_the_usual_window():
    flow = Flow()
    flow.speed = Speed(1000 * MIB, 0.1)
    flow.forget()
    assert (flow.window, flow.speed.capacity) == (8 * MIB, 8 * MIB)
