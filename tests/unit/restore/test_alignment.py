# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The place of a backup in a renumbered stream, compared with the true one, for any gaps and batch sizes."""

from __future__ import annotations

import asyncio
import random
from types import SimpleNamespace

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._base.times import format_ns
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.merge.alignment import Alignment
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.ranges import Ranges
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.v2.reader import Message
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.v2.scanner import batch_of


class Stream:
    """`times`: by sequence."""

    def __init__(self, times):
        self.times, self.requests = times, 0

    async def message(self, _stream, sequence, *, next_of=None, payload):
        self.requests += 1
        found = min((one for one in self.times if one >= sequence), default=None) if next_of else sequence
        if found not in self.times:
            return None
        return SimpleNamespace(sequence=found, time=format_ns(self.times[found]), subject="a")


def batches(times, size):
    messages = [Message(sequence, time, "a", b"", 1, b"x") for sequence, time in times.items()]
    return [batch_of(messages[at : at + size]) for at in range(0, len(messages), size)]


def align(backup, live, size):
    stream = Stream(live)
    found = Alignment(stream, "S", Ranges.of(live))
    last = max((sequence for sequence, time in live.items() if time <= max(backup.values())), default=0)
    asyncio.run(found.run(SimpleNamespace(batches=lambda _stop: batches(backup, size)), last))
    return found, stream.requests


@pytest.mark.parametrize("seed", [*range(100), 737, 1016])
def test_both_have_each_message_at_one_sequence_and_in_the_order_of_time(seed):
    rng = random.Random(seed)
    # The backup has every other run of the merged stream.
    own = [is_own for run in range(rng.randint(0, 1), 6) for is_own in [run % 2 == 1] * rng.randint(1, 12)]
    everything = {sequence: sequence * 1000 for sequence in range(1, len(own) + 1)}
    backup = dict(enumerate((time for time, is_own in zip(everything.values(), own) if is_own), 1))
    backup, live = (
        dict(sorted(rng.sample(list(one.items()), max(1, round(len(one) * rng.choice((0.1, 0.5, 0.9, 1)))))))
        for one in (backup, everything)
    )
    size = rng.choice((1, 3, 100))
    found, _requests = align(backup, live, size)
    assert found.fits
    placed = {
        one.sequence: one.time_ns for batch in batches(backup, size) for one in found.shifts.batch(batch).messages()
    }
    assert list(placed.values()) == list(backup.values())
    assert found.shifts.originals(found.shifts.sequences(Ranges.of(backup))) == Ranges.of(backup)
    assert found.shifts.sequences(Ranges.of(backup)) == Ranges.of(placed)
    # Later live messages are renumbered if the backup needs their sequences.
    older = {sequence: time for sequence, time in live.items() if time <= max(backup.values())}
    merged = sorted({*placed.items(), *older.items()})
    assert [time for _sequence, time in merged] == sorted({*backup.values(), *older.values()})
    assert len(dict(merged)) == len(merged)


def test_a_stream_without_free_sequences():
    assert not align({1: 10, 2: 20, 3: 30}, {1: 10, 2: 30}, 2)[0].fits
    assert not align({1: 10, 2: 20, 3: 30}, {1: 10, 2: 25}, 2)[0].fits


def test_requests_do_not_grow_with_the_messages():
    live = {sequence: sequence for sequence in range(1, 3001)}
    backup = dict(enumerate((*range(1, 1001), *range(2001, 3001)), 1))
    found, requests = align(backup, live, 2000)
    assert (found.shifts.steps, requests < 50) == (((1000, 1000),), True)
