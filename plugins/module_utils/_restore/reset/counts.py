# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Counts the live messages that match a consumer's filters in a range of sequences. Only reads.

No request returns that number, and check mode may not create a consumer to ask. The backup has the subjects of most
messages. The server is asked for the others one by one, up to a limit beyond which the count is an upper bound.
"""

from __future__ import annotations

import asyncio
import typing as t

from ..._base.threads import in_thread
from ..._nats.api import JetStream
from ..._nats.model import StreamInfo
from ..._snapshot.ranges import Ranges
from ..._snapshot.rewrite.selection import Selection
from ..live.claims import Count, Counter
from ..merge.stored import Stop, Stored

_MOST_REQUESTS = 50_000
_AT_ONCE = 8


class Span(t.NamedTuple):
    """The messages of `filters` with a sequence above `after`, up to `last`."""

    filters: tuple[str, ...]
    after: int
    last: int


async def count_spans(
    js: JetStream, info: StreamInfo, held: Ranges, stored: Stored, shared: int, spans: t.Iterable[Span]
) -> dict[Span, Count]:
    """`held`: the sequences of the stream. Up to `shared`, they mean the same messages in the backup."""
    sequences = {one: held.between(one.after + 1, one.last) for one in spans}
    filtered = {one: own for one, own in sequences.items() if own and one.filters != (">",)}
    found = {one: Count(own.count) for one, own in sequences.items()}
    wanted = Ranges.covering(pair for own in filtered.values() for pair in own.between(1, shared))

    def read(stop: Stop) -> tuple[dict[Span, int], Ranges]:
        numbers, seen = dict.fromkeys(filtered, 0), list[tuple[int, int]]()
        for batch in stored.batches(stop, wanted):
            seen += Ranges.of(batch.sequences)
            for one, own in filtered.items():
                numbers[one] += len(Selection(subjects=one.filters).of(batch.among(own)))
        return numbers, Ranges.covering(seen)

    numbers, seen = await in_thread(read)
    counter = Counter(js, info, _MOST_REQUESTS)
    for one, own in filtered.items():
        found[one] = Count(numbers[one])
        for part in await asyncio.gather(*(counter.among(one.filters, each) for each in _parts(own.without(seen)))):
            found[one] = found[one].plus(part)
    return found


def _parts(sequences: Ranges) -> list[Ranges]:
    """Pieces that can be walked at the same time."""
    if not sequences:
        return []
    size = max((sequences.last - sequences.first) // _AT_ONCE + 1, 100)
    parts = (sequences.between(low, low + size - 1) for low in range(sequences.first, sequences.last + 1, size))
    return [one for one in parts if one]
