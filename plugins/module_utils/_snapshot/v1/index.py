# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Read the index of a V1 snapshot: which sequences of each message block still exist.

It is msgs/index.db. Servers before 2.10 write one for each block instead, msgs/<n>.idx.
"""

from __future__ import annotations

import struct
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Callable

from ..._base.times import format_ns
from ..codec.varint import read_uvarint, read_varint
from ..data import MOST_MEMBERS, MOST_SUBJECTS
from .reader import ERASED, decode_index

_SET_MAGIC = 22
_SET_HEAD = struct.Struct("<BBII")
# Version 1 of the encoded sets has 64 words a node, version 2 has 32.
_WORDS = {1: 64, 2: 32}
# The number of the last block, the hash of its last record, and the hash of the file.
_LAST_HASH = _CLOSING_HASH = 8
_HEAD_NUMBERS = 6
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

    def task(self, block: int) -> dict[str, Any]:
        """Return a block's index for JSON. If the block was removed meanwhile, its index is empty."""
        found = self.blocks.get(block, BlockIndex(1, 0))
        deleted = {str(base): f"{bits:x}" for base, bits in found.deleted.items()}
        return {"first": found.first, "last": found.last, "deleted": deleted, "span": found.span}


def decode_blocks(data: bytes) -> StreamIndex:
    """Decode msgs/index.db, versions 1 to 4. Raises ValueError for other content."""
    state = decode_index(data)
    version, pos = data[1], 2
    end = len(data) - _CLOSING_HASH
    try:
        for number in range(_HEAD_NUMBERS):
            # The two times are signed numbers, with the same length.
            pos = (read_varint if number in (3, 5) else read_uvarint)(data, pos)[1]
        subjects, pos = _skip_subjects(data, pos, version, end)
        blocks, pos = _blocks(data, pos, version, end)
        pos = read_uvarint(data, pos)[1] + _LAST_HASH
    except (IndexError, struct.error):
        raise ValueError("the index is truncated") from None
    if pos != end:
        raise ValueError("the index has an unexpected length")
    return StreamIndex(state["first_seq"], state["last_seq"], subjects, blocks)


@dataclass(frozen=True)
class EarlyIndex:
    """An index that is older than the message blocks. state: has at least messages and last_ts."""

    index: StreamIndex
    state: dict[str, Any]


def decode_early(index: bytes, of_blocks: Mapping[int, bytes]) -> EarlyIndex:
    """Decode msgs/index.db, or else the msgs/<n>.idx by their numbers. Raises ValueError for other content."""
    if not of_blocks:
        return EarlyIndex(decode_blocks(index), decode_index(index))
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


def _counted(data: bytes, pos: int, end: int, most: int = 1 << 32) -> tuple[int, int]:
    count, pos = read_uvarint(data, pos)
    if count > min(end - pos, most):
        raise ValueError("the index declares more entries than its size or the limit allows")
    return count, pos


def _skip_subjects(data: bytes, pos: int, version: int, end: int) -> tuple[int, int]:
    count, pos = _counted(data, pos, end, MOST_SUBJECTS)
    for _subject in range(count):
        size, pos = _counted(data, pos, end)
        if not size:
            continue
        total, pos = read_uvarint(data, pos + size)
        for _number in range(2 if total > 1 or version >= 4 else 1):
            pos = read_uvarint(data, pos)[1]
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
