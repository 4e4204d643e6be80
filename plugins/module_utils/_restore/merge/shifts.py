# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Maps the sequences of a backup to those of a stream that a merge has renumbered since. Pure."""

from __future__ import annotations

import dataclasses
import typing as t

from ..._snapshot.batch import Batch
from ..._snapshot.ranges import HIGHEST, Ranges
from ..._snapshot.v2.scanner import as_entries, batch_of


@dataclasses.dataclass(frozen=True)
class Shifts:
    """`steps`: the sequences after the first number rise by the second. Both increase from step to step."""

    steps: tuple[tuple[int, int], ...] = ()

    def __bool__(self) -> bool:
        return any(shift for _after, shift in self.steps)

    def _parts(self) -> t.Iterator[tuple[int, int, int]]:
        """The first and last sequence of each part of the backup, and its shift."""
        first = shift = 0
        for after, following in (*self.steps, (HIGHEST, 0)):
            yield first, after, shift
            first, shift = after + 1, following

    def sequence(self, stored: int) -> int:
        return stored + next(shift for _first, last, shift in self._parts() if stored <= last)

    def position(self, stored: int) -> int:
        """For a consumer or a stream's end: the sequence before the message that would follow."""
        return self.sequence(stored + 1) - 1

    def sequences(self, stored: Ranges) -> Ranges:
        if not self:
            return stored
        return Ranges.covering(
            pair for first, last, shift in self._parts() for pair in stored.between(first, last).moved(shift)
        )

    def originals(self, shifted: Ranges) -> Ranges:
        """The inverse of `sequences`."""
        if not self:
            return shifted
        parts = (shifted.between(first + shift, last + shift).moved(-shift) for first, last, shift in self._parts())
        return Ranges.covering(pair for part in parts for pair in part)

    def batch(self, stored: Batch) -> Batch:
        if not stored:
            return stored
        shift = self.sequence(stored.first) - stored.first
        if self.sequence(stored.last) - stored.last == shift:
            return as_entries(stored, shift)
        return batch_of(
            (one._replace(sequence=self.sequence(one.sequence)) for one in stored.messages()), stored.engine
        )
