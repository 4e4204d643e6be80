# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Write one snapshot from parts of several snapshots of a stream."""

from __future__ import annotations

import heapq
import itertools
from collections.abc import Iterator
from dataclasses import replace
from typing import Any, BinaryIO, NamedTuple

from ..check.engine import choose
from ..codec.s2 import Decode, Stop
from ..codec.signing import WORTH_COMPILING, Signer
from ..errors import FormatError
from ..increments.chain import ChainSnapshot
from ..ranges import Ranges
from ..reader import Consumer, Snapshot
from ..v1.writer import V1Writer
from ..v2.reader import Message
from ..v2.writer import V2Writer
from .splice import can_copy, can_copy_v1, copy, copy_v1
from .stream_meta import StreamMeta

# Bytes by which the states of the consumers may grow while the messages are written.
_SPARE = 256 * 1024


class Part(NamedTuple):
    """The messages `kept` of a snapshot. Their sequences become higher by `offset`."""

    snapshot: Snapshot
    kept: Ranges
    offset: int = 0

    def messages(self, decode: Decode, stop: Stop) -> Iterator[Message]:
        """Return them with their new sequences."""
        snapshot, kept, offset = replace(self.snapshot, decode=decode), self.kept, self.offset
        if not kept:
            return
        if isinstance(snapshot, ChainSnapshot) and kept.first > snapshot.after and snapshot.edit is None:
            found = snapshot.new_messages(True, stop)
        else:
            found = snapshot.messages(True, stop)
        last = kept.last
        for one in itertools.takewhile(lambda one: one.sequence <= last, found):
            if one.sequence in kept:
                yield Message(one.sequence + offset, *one[1:]) if offset else one


class Combiner:
    """Writes into an empty file. Add the parts by rising sequences, then call finish.

    v1: as in `cut.rewrite`. consumers: about those that finish gets. size: about the bytes of all messages. All methods
    raise FormatError and OSError.
    """

    def __init__(
        self, file: BinaryIO, consumers: tuple[Consumer, ...], time_ns: int, v1: StreamMeta | None, size: int
    ) -> None:
        self._v1, self._size = v1, size
        signer = Signer(0) if size >= WORTH_COMPILING else None
        self._writer = V1Writer(file, v1, time_ns, signer) if v1 else V2Writer(file, consumers, time_ns, _SPARE)

    def add(self, part: Part, stop: Stop) -> None:
        """Write a part. Its blocks are copied where that is possible."""
        snapshot, kept, offset = part
        writer = self._writer
        if not kept:
            return
        if not offset and isinstance(writer, V2Writer) and can_copy(snapshot):
            _require(copy(snapshot, kept, writer, stop), kept.count)
        elif not offset and isinstance(writer, V1Writer) and self._blocks_fit(part, writer):
            _require(copy_v1(snapshot, kept, writer, choose(self._size).decode, stop), kept.count)
        else:
            self.interleave((part,), stop)

    def _blocks_fit(self, part: Part, writer: V1Writer) -> bool:
        index, first = part.snapshot.index, part.kept.first
        if index is None or self._v1 is None or not can_copy_v1(part.snapshot, self._v1):
            return False
        numbers = [number for number, block in index.blocks.items() if block.last >= first]
        return bool(numbers) and writer.can_follow(min(numbers), first)

    def interleave(self, parts: tuple[Part, ...], stop: Stop) -> None:
        """Write parts whose sequences lie between each other, message by message."""
        found = 0
        for message in heapq.merge(*(part.messages(choose(self._size).decode, stop) for part in parts)):
            self._writer.message(message)
            found += 1
        _require(found, sum(part.kept.count for part in parts))

    def has_room(self, consumers: tuple[Consumer, ...]) -> bool:
        """Return whether finish can write these consumers."""
        return isinstance(self._writer, V1Writer) or self._writer.has_room(consumers)

    def finish(self, state: dict[str, Any], consumers: tuple[Consumer, ...]) -> None:
        """Write the state of the stream and its consumers."""
        self._writer.finish(state, consumers)


def _require(found: int, wanted: int) -> None:
    if found != wanted:
        raise FormatError("chain_incomplete", f"the message count is {found}, but the stream had {wanted}")
