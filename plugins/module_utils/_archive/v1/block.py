# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Read the message blocks of a V1 archive: records in the format of a server's file store."""

from __future__ import annotations

import struct
from collections.abc import Iterator
from typing import NamedTuple, Union

from ..bounds import MOST_BLOCK, Allowance
from ..codec.s2 import FrameParser, decode_frame
from ..codec.varint import read_uvarint
from ..errors import ArchiveError
from .index import StreamIndex

Buffer = Union[bytes, bytearray, memoryview]

_HEAD = struct.Struct("<IQqH")
_HASH = 8
_LEAST = _HEAD.size + _HASH
_HAS_HEADER = 1 << 31
_ERASED = 1 << 63
_TOMBSTONE = 1 << 62
_MOST_RECORD = 32 * 1024 * 1024
# The head of a compressed block: a word, the algorithm S2, and the original size.
_COMPRESSED = b"cmp\x01"
_LONGEST_HEAD = 4 + 10


class Record(NamedTuple):
    """A stored message. size: bytes of its record, as servers count them."""

    sequence: int
    time_ns: int
    subject: bytes
    header: bytes
    payload: bytes
    size: int


class BlockParser:
    """Takes one message block in pieces of any size, and returns its messages.

    It skips erased messages and marks of deleted messages. tombstones collects the sequences of these marks, erased has
    sequence and time of the last erased message. It keeps one record in memory, and does not use the index (see live).
    allowed: limit for decompressed blocks.
    """

    def __init__(self, name: str, allowed: Allowance | None = None) -> None:
        self.name = name
        self._allowed = allowed
        self._expanded = Allowance(MOST_BLOCK)
        self.offset = 0
        self.tombstones: list[int] = []
        self.erased = (0, 0)
        self._rest = b""
        self._last = 0
        self._need = _LEAST
        self._frames: FrameParser | None = None
        self._hash = b""
        self._started = False

    def feed(self, data: Buffer) -> Iterator[Record]:
        """Return the messages that data completes. Raises ArchiveError v1_record_invalid, and the errors of S2."""
        if not self._started:
            self._rest += bytes(data)
            if len(self._rest) < _LONGEST_HEAD:
                return
            data, self._rest = self._rest, b""
            data = self._start(data)
        if self._frames is None:
            yield from self._records(bytes(data))
            return
        # The last eight bytes are the hash of the last record. It is not compressed.
        data = self._hash + bytes(data)
        data, self._hash = data[:-_HASH], data[-_HASH:]
        for frame in self._frames.feed(data):
            for allowed in filter(None, (self._expanded, self._allowed)):
                allowed.take(frame.raw_length, f"member {self.name}")
            yield from self._records(decode_frame(frame))

    def finish(self) -> Iterator[Record]:
        """Return the last messages. Raises ArchiveError v1_record_invalid if the block ends inside a record."""
        if not self._started and self._rest:
            data, self._rest = self._rest, b""
            yield from self._records(self._start(data))
        if self._frames is not None:
            self._frames.finish()
            yield from self._records(self._hash)
        if self._rest:
            raise self._invalid(f"the block ends {len(self._rest)} bytes into a record")

    def _start(self, data: bytes) -> bytes:
        self._started = True
        if not data.startswith(_COMPRESSED):
            return data
        try:
            _size, pos = read_uvarint(data, len(_COMPRESSED))
        except (IndexError, ValueError):
            raise self._invalid("a compressed block without its size") from None
        self._frames = FrameParser()
        return data[pos:]

    def _records(self, data: bytes) -> Iterator[Record]:
        if self._rest:
            data = self._rest + data
        pos, end = 0, len(data)
        unpack, least = _HEAD.unpack_from, _LEAST
        while end - pos >= max(self._need, least):
            length, sequence, time_ns, subject_size = unpack(data, pos)
            with_header = length & _HAS_HEADER
            length &= ~_HAS_HEADER
            smallest = least + subject_size + (4 if with_header else 0)
            if not smallest <= length <= _MOST_RECORD:
                self.offset += pos
                raise self._invalid(f"a record of {length} bytes")
            if length > end - pos:
                self._need = length
                break
            self._need = least
            if sequence & _TOMBSTONE:
                self.tombstones.append(sequence & ~_TOMBSTONE)
            elif sequence & _ERASED or sequence <= self._last:
                # Like a server, use the first record of a sequence.
                self._last = max(self._last, sequence & ~_ERASED)
                self.erased = max(self.erased, (sequence & ~_ERASED, time_ns))
            else:
                self._last = sequence
                start = pos + _HEAD.size + subject_size
                stop = pos + length - _HASH
                header = b""
                if with_header:
                    size = int.from_bytes(data[start : start + 4], "little")
                    start += 4
                    if size > stop - start:
                        self.offset += pos
                        raise self._invalid(f"headers of {size} bytes in a record of {length}")
                    header = data[start : start + size]
                    start += size
                subject = data[pos + _HEAD.size : pos + _HEAD.size + subject_size]
                yield Record(sequence, time_ns, subject, header, data[start:stop], length)
            pos += length
        self._rest = data[pos:]
        self.offset += pos

    def _invalid(self, message: str) -> ArchiveError:
        return ArchiveError("v1_record_invalid", message, f"member {self.name}, byte {self.offset}")


def live(record: Record, block: int, index: StreamIndex | None, tombstones: frozenset[int]) -> bool:
    """Return whether a message is still part of its stream, by the index, or else by the marks of deleted messages."""
    if index is None:
        return record.sequence not in tombstones
    return index.holds(block, record.sequence)
