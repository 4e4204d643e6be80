# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Places the messages of a backup in a live stream that has gained older messages since.

After several losses, another backup can have been merged first. Its messages then hold sequences that this backup also
uses: the first ones after a recreation, or some in the middle after a rollback. A message keeps its time, so the times
give the order. A *twin* is a message that both have, and it shows the exact shift.
"""

from __future__ import annotations

import contextlib

from ..._base.threads import to_its_end
from ..._base.times import parse_ns
from ..._nats.api import JetStream
from ..._nats.model import StoredMessage
from ..._nats.search import around
from ..._snapshot.batch import Batch
from ..._snapshot.ranges import Ranges
from .shifts import Shifts
from .stored import Stored


class Alignment:
    """Walks through the backup once. `held`: the sequences of the live stream.

    `twin`: the live sequence of the last twin, or 0. `fits`: false if the stream has no free sequences for messages
    that are older than one of its own.
    """

    def __init__(self, js: JetStream, stream: str, held: Ranges) -> None:
        self._js, self._stream, self._held = js, stream, held
        self.twin, self.fits = 0, True
        self._steps: dict[int, int] = {}
        # The backup's messages after `_anchor`, up to `_placed`, have no twin yet. So a later twin can correct their
        # shift, but not below `_least`.
        self._anchor = self._placed = self._shift = self._least = 0
        # The last live sequence that is older than the unplaced messages.
        self._passed = 0

    @property
    def shifts(self) -> Shifts:
        return Shifts(tuple(self._steps.items()))

    async def run(self, stored: Stored, last: int) -> None:
        """`last`: the last live sequence that is not younger than the backup. Raises FormatError and OSError."""
        with contextlib.closing(one for one in stored.batches(lambda: False) if one) as batches:
            while self.fits and (batch := await to_its_end(lambda _stop: next(batches, None))):
                while self.fits and batch and (batch := await self._after_twins(batch)):
                    batch = await self._place(batch)
        self._pass(last)

    async def _after_twins(self, batch: Batch) -> Batch:
        """Skip all up to the last twin at the least shift. Shifts never decrease, so a binary search finds it."""
        shift = self._least
        common = batch.among(self._held.between(batch.first + shift, batch.last + shift).moved(-shift))
        low, high = 0, len(common)
        while low < high:
            middle = (low + high + 1) // 2
            sequence, time = common.stamp(middle - 1)
            live = await self._js.message(self._stream, sequence + shift, payload=False)
            low, high = (middle, high) if live and parse_ns(live.time) == time else (low, middle - 1)
        if low:
            self._add_twin(common.stamp(low - 1)[0], shift)
        return batch.between(self._placed + 1, batch.last)

    async def _place(self, batch: Batch) -> Batch:
        """Place the messages up to the next live one, and return the others."""
        first, time = batch.stamp(0)
        before, after = await around(self._js, self._stream, time - 1, self._passed + 1, self._held.last)
        if before:
            self._pass(before.sequence)
            self._anchor, self._least = self._placed, max(self._shift, before.sequence + 1 - first)
            if self._least > self._shift:
                # The gap before `first` is kept, because an earlier backup can have its messages.
                self._steps[self._anchor] = self._shift = before.sequence - self._anchor
        if after and (twin := _twin_of(after, batch)):
            self._add_twin(twin, after.sequence - twin)
        else:
            older = batch.during(None, max(time, parse_ns(after.time) - 1)) if after else batch
            self._placed = older.last
        return batch.between(self._placed + 1, batch.last)

    def _add_twin(self, sequence: int, shift: int) -> None:
        self.fits = self.fits and shift >= self._least
        if shift != self._shift:
            self._steps[self._anchor] = shift
        self._anchor = self._placed = sequence
        self._least = self._shift = shift
        self._passed = self.twin = sequence + shift

    def _pass(self, last: int) -> None:
        """Pass live messages that the backup lacks. The placed ones must end before them, so they keep no gap."""
        own = self._held.between(self._passed + 1, last)
        if own and self._placed > self._anchor:
            self.fits = self.fits and own.first > self._placed + self._least
            self._steps[self._anchor] = self._shift = self._least
        self._passed = max(self._passed, last)


def _twin_of(live: StoredMessage, batch: Batch) -> int:
    """The backup's sequence of a live message; 0 if the batch lacks it."""
    time = parse_ns(live.time)
    same_time = batch.during(time, time).messages(payloads=False)
    return next((one.sequence for one in same_time if one.subject == live.subject), 0)
