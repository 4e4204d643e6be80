# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Write one snapshot from parts of several snapshots of a stream."""

from __future__ import annotations

import heapq
from collections.abc import Iterator
from typing import Any, BinaryIO, NamedTuple

from ..batch import Batch, sequences_of, up_to
from ..codec.s2 import Stop
from ..errors import FormatError
from ..increments.chain import ChainSnapshot
from ..ranges import HIGHEST, Ranges
from ..reader import Consumer, Snapshot
from ..v1.writer import V1Writer
from ..v2.scanner import as_entries, batch_of
from ..v2.writer import V2Writer
from .splice import can_copy, copy
from .stream_meta import StreamMeta

# Bytes by which the states of the consumers may grow while the messages are written.
_SPARE = 256 * 1024


class Part(NamedTuple):
    """The messages `kept` of a snapshot. Their sequences become higher by `offset`."""

    snapshot: Snapshot
    kept: Ranges
    offset: int = 0

    def batches(self, stop: Stop) -> Iterator[Batch]:
        """Return them with their new sequences."""
        snapshot, kept, offset = self
        if not kept:
            return
        if isinstance(snapshot, ChainSnapshot) and kept.first > snapshot.after and snapshot.edit is None:
            found = snapshot.new_batches(stop)
        else:
            found = snapshot.batches(stop)
        for batch in filter(None, (one.among(kept) for one in up_to(found, kept.last))):
            yield as_entries(batch, offset) if offset else batch


class Combiner:
    """Writes into an empty file. Add the parts by rising sequences, then call finish.

    v1: as in `cut.rewrite`. consumers: about those that finish gets. All methods raise FormatError and OSError.
    """

    def __init__(self, file: BinaryIO, consumers: tuple[Consumer, ...], time_ns: int, v1: StreamMeta | None) -> None:
        self._v1 = v1
        self._writer = V1Writer(file, v1, time_ns) if v1 else V2Writer(file, consumers, time_ns, _SPARE)

    def add(self, part: Part, stop: Stop) -> None:
        """Write a part. Its blocks are copied where that is possible."""
        if part.kept and not part.offset and can_copy(part.snapshot, self._v1):
            _require(copy(part.snapshot, part.kept, self._writer, stop), (part,), stop)
        else:
            self.interleave((part,), stop)

    def interleave(self, parts: tuple[Part, ...], stop: Stop) -> None:
        """Write parts whose sequences lie between each other."""
        found = 0
        for batch in _merged([part.batches(stop) for part in parts]):
            self._writer.batch(batch)
            found += len(batch)
        _require(found, parts, stop)

    def has_room(self, consumers: tuple[Consumer, ...]) -> bool:
        """Return whether finish can write these consumers."""
        return isinstance(self._writer, V1Writer) or self._writer.has_room(consumers)

    def finish(self, state: dict[str, Any], consumers: tuple[Consumer, ...]) -> None:
        """Write the state of the stream and its consumers."""
        self._writer.finish(state, consumers)


def _merged(sources: list[Iterator[Batch]]) -> Iterator[Batch]:
    """Only batches that overlap are merged message by message."""
    heads = [next(one, None) for one in sources]
    while waiting := [one for one in heads if one]:
        end = min(one.last for one in waiting)
        due = [part for one in waiting if (part := one.between(0, end))]
        yield due[0] if len(due) == 1 else batch_of(heapq.merge(*(one.messages() for one in due)), due[0].engine)
        heads = [(head and head.between(end + 1, HIGHEST)) or next(rest, None) for head, rest in zip(heads, sources)]


def _require(found: int, parts: tuple[Part, ...], stop: Stop) -> None:
    wanted = sum(part.kept.count for part in parts)
    if found != wanted:
        lacking = (part.kept.without(sequences_of(part.snapshot.batches(stop))) for part in parts)
        first = next((f"sequence {one.first}" for one in lacking if one), "")
        raise FormatError("chain_incomplete", f"the message count is {found}, but the stream had {wanted}", first)
