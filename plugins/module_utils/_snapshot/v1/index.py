# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Read the index of a V1 snapshot: which sequences of each message block still exist.

It is msgs/index.db. Servers before 2.10 write one for each block instead, msgs/<n>.idx.
"""

from __future__ import annotations

import contextlib
import struct
from array import array
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Callable

from ..._base.times import format_ns
from ..batch import Batch
from ..check.engine import PYTHON, Engine
from ..codec.kernels import skip_subjects
from ..codec.varint import read_uvarint, read_varint
from ..data import MOST_INDEX, MOST_MEMBERS
from .reader import ERASED, INDEX_HEAD, decode_index

_SET_MAGIC = 22
_SET_HEAD = struct.Struct("<BBII")
# Version 1 of the encoded sets has 64 words a node, version 2 has 32.
_WORDS = {1: 64, 2: 32}
# The number of the last block, the hash of its last record, and the hash of the file.
_LAST_HASH = _CLOSING_HASH = 8
_HEAD_NUMBERS = 6
_IS_LIVE = bytes.maketrans(b"01", b"\x01\x00")
# With more sequences for each record, single lookups are cheaper than a table of all.
_MAX_SPARSENESS = 100
_BLOCK_HEAD = bytes((22, 1))


@dataclass(frozen=True)
class BlockIndex:
    """The index of a message block. deleted: first sequence of a run → bits, one for each deleted sequence."""

    first: int
    last: int
    deleted: dict[int, int] = field(default_factory=dict)
    span: int = 2048

    def holds(self, sequence: int) -> bool:
        """Return whether this message exists and is not deleted."""
        if not self.first <= sequence <= self.last:
            return False
        if not self.deleted:
            return True
        base = sequence - sequence % self.span
        return not self.deleted.get(base, 0) >> (sequence - base) & 1

    def live(self, batch: Batch, first_seq: int) -> Batch:
        """Return the messages that exist and are not deleted. first_seq: of the stream."""
        batch = batch.between(max(self.first, first_seq), self.last)
        if not (batch and self.deleted):
            return batch
        bases = range(batch.first - batch.first % self.span, batch.last + 1, self.span)
        if len(bases) * self.span > _MAX_SPARSENESS * len(batch):
            return batch.where(map(self.holds, batch.sequences))
        bits = "".join(f"{self.deleted.get(base, 0):0{self.span}b}"[::-1] for base in bases)
        flags = bits.encode().translate(_IS_LIVE)
        if batch.last - batch.first < len(batch):
            return batch.where(flags[batch.first - bases.start : batch.last + 1 - bases.start])
        return batch.where(map(flags.__getitem__, map(bases.start.__rsub__, batch.sequences)))


@dataclass(frozen=True)
class StreamIndex:
    """first_seq: of the stream. subjects: number of subjects. blocks: by the number in the block's file name."""

    first_seq: int
    last_seq: int
    subjects: int
    blocks: dict[int, BlockIndex]

    def holds(self, block: int, sequence: int) -> bool:
        """Return whether this message of this block is part of the stream."""
        found = self.blocks.get(block)
        return found is not None and sequence >= self.first_seq and found.holds(sequence)

    def of(self, block: int) -> BlockIndex:
        """Return a block's index. It is empty if the block was removed meanwhile."""
        return self.blocks.get(block, BlockIndex(1, 0))

    def task(self, block: int) -> dict[str, Any]:
        """The same for JSON."""
        found = self.of(block)
        deleted = {str(base): f"{bits:x}" for base, bits in found.deleted.items()}
        return {"first": found.first, "last": found.last, "deleted": deleted, "span": found.span}


class IndexReader:
    """Takes msgs/index.db, versions 1 to 4, in pieces. It skips the subjects, of which a bucket has millions."""

    def __init__(self, engine: Engine = PYTHON) -> None:
        self._engine = engine
        self._head, self._rest = b"", bytearray()
        self._subjects, self._left = 0, array("q", (0,))
        self._need = 0

    def feed(self, data: bytes) -> None:
        """Damage raises nothing here: `finish` reports it."""
        if len(self._rest) <= MOST_INDEX:
            self._rest += data
            if len(self._rest) >= self._need:
                with contextlib.suppress(IndexError, ValueError):
                    self._skip()
                # Doubling keeps the work linear while nothing can be skipped.
                self._need = 2 * len(self._rest)

    def _skip(self) -> None:
        rest = self._rest
        if not self._head:
            pos = 2
            for _number in range(_HEAD_NUMBERS):
                pos = read_uvarint(rest, pos)[1]
            self._subjects, pos = _counted(rest, pos, 1 << 63)
            self._head, self._left[0] = bytes(rest[:pos]), self._subjects
            del rest[:pos]
        if self._left[0]:
            given = bytes(rest), len(rest), self._head[1], self._left
            del rest[: self._engine.run("skip_subjects", *given) if self._engine.kernels else skip_subjects(*given)]

    def finish(self) -> tuple[StreamIndex, dict[str, Any]]:
        """Return the index and the stream's state. Raises ValueError for other content."""
        state = decode_index(self._head or bytes(self._rest[:INDEX_HEAD]))
        try:
            self._skip()
            if self._left[0] or len(self._rest) > MOST_INDEX:
                raise ValueError("the index declares more entries than its size or the limit allows")
            data, end = bytes(self._rest), len(self._rest) - _CLOSING_HASH
            blocks, pos = _blocks(data, 0, self._head[1], end)
            pos = read_uvarint(data, pos)[1] + _LAST_HASH
        except (IndexError, struct.error):
            raise ValueError("the index is truncated") from None
        if pos != end:
            raise ValueError("the index has an unexpected length")
        return StreamIndex(state["first_seq"], state["last_seq"], self._subjects, blocks), state


@dataclass(frozen=True)
class EarlyIndex:
    """An index that is older than the message blocks. state: has at least messages and last_ts."""

    index: StreamIndex
    state: dict[str, Any]


def decode_early(index: IndexReader, of_blocks: Mapping[int, bytes]) -> EarlyIndex:
    """Decode msgs/index.db, or else the msgs/<n>.idx by their numbers. Raises ValueError for other content."""
    if not of_blocks:
        return EarlyIndex(*index.finish())
    blocks: dict[int, BlockIndex] = {}
    messages, end = 0, (0, 0)
    for number, data in of_blocks.items():
        try:
            blocks[number], count, last_ns = _block_index(data)
        except IndexError:
            raise ValueError(f"the index of block {number} is truncated") from None
        messages, end = messages + count, max(end, (blocks[number].last, last_ns))
    return EarlyIndex(StreamIndex(0, end[0], 0, blocks), {"messages": messages, "last_ts": format_ns(end[1])})


def _block_index(data: bytes) -> tuple[BlockIndex, int, int]:
    """Decode a msgs/<n>.idx. Also return the number of its messages, and the time of the last one."""
    if not data.startswith(_BLOCK_HEAD):
        raise ValueError("not a block index")
    messages, pos = read_uvarint(data, len(_BLOCK_HEAD))
    _size, pos = read_uvarint(data, pos)
    first, pos = read_uvarint(data, pos)
    _time, pos = read_varint(data, pos)
    last, pos = read_uvarint(data, pos)
    last_ns, pos = read_varint(data, pos)
    count, pos = _counted(data, pos, len(data))
    block = BlockIndex(first & ~ERASED, last & ~ERASED)
    pos += _LAST_HASH
    # The count includes deletions before the first message, which the list leaves out.
    while count and pos < len(data):
        distance, pos = read_uvarint(data, pos)
        base, bit = divmod(block.first + distance, block.span)
        block.deleted[base * block.span] = block.deleted.get(base * block.span, 0) | 1 << bit
        count -= 1
    return block, messages, last_ns


def _counted(data: bytes | bytearray, pos: int, end: int, most: int = 1 << 32) -> tuple[int, int]:
    count, pos = read_uvarint(data, pos)
    if count > min(end - pos, most):
        raise ValueError("the index declares more entries than its size or the limit allows")
    return count, pos


def _blocks(data: bytes, pos: int, version: int, end: int) -> tuple[dict[int, BlockIndex], int]:
    count, pos = _counted(data, pos, end, MOST_MEMBERS)
    blocks: dict[int, BlockIndex] = {}
    unsigned: Callable[[bytes, int], tuple[int, int]] = read_uvarint
    for _block in range(count):
        number, pos = unsigned(data, pos)
        _size, pos = unsigned(data, pos)
        first, pos = unsigned(data, pos)
        _time, pos = read_varint(data, pos)
        last, pos = unsigned(data, pos)
        _time, pos = read_varint(data, pos)
        deleted, pos = unsigned(data, pos)
        for _number in range(min(version, 3) - 1):
            pos = unsigned(data, pos)[1]
        nodes: dict[int, int] = {}
        span = 2048
        if deleted:
            nodes, span, pos = _sequence_set(data, pos, end)
        blocks[number] = BlockIndex(first, last, nodes, span)
    return blocks, pos


def _sequence_set(data: bytes, pos: int, end: int) -> tuple[dict[int, int], int, int]:
    magic, version, count, _size = _SET_HEAD.unpack_from(data, pos)
    words = _WORDS.get(version)
    if magic != _SET_MAGIC or words is None:
        raise ValueError("a list of deleted messages has an unknown version")
    pos += _SET_HEAD.size
    node = 8 + words * 8 + 2
    if count * node > end - pos:
        raise ValueError("a list of deleted messages is truncated")
    nodes: dict[int, int] = {}
    span = words * 64
    for start in range(pos, pos + count * node, node):
        base = int.from_bytes(data[start : start + 8], "little")
        bits = int.from_bytes(data[start + 8 : start + 8 + words * 8], "little")
        # The first releases of 2.10 begin a node at any sequence. It then reaches into the next run.
        base, bits = base - base % span, bits << base % span
        nodes[base] = nodes.get(base, 0) | bits & ((1 << span) - 1)
        if bits >> span:
            nodes[base + span] = nodes.get(base + span, 0) | bits >> span
    return nodes, span, pos + count * node
