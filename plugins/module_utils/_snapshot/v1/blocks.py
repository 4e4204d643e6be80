# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Read the message blocks of a V1 file one after the other."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, NamedTuple, Union

from ..._base.times import format_ns
from ..codec.s2 import Decode, FrameParser, Stop, decode_frame, frames_of
from ..codec.varint import read_uvarint
from ..data import MOST_BLOCK, MOST_TOMBSTONES, Allowance, Data, allowance, too_large
from ..errors import FormatError
from .index import StreamIndex
from .reader import ERASED, HAS_HEADER, MAX_RECORD, RECORD_HEAD, TOMBSTONE, TarWalker

_BLOCK = "msgs/", ".blk"
Buffer = Union[bytes, bytearray, memoryview]
HASH_SIZE = 8
MIN_RECORD = RECORD_HEAD.size + HASH_SIZE
# The head of a compressed block: a word, the algorithm S2, and the original size.
COMPRESSED = b"cmp\x01"
_LONGEST_HEAD = 4 + 10


def block_number(name: str) -> int | None:
    """Return the number of a message block from its member's name. Return None for other members."""
    number = name[len(_BLOCK[0]) : -len(_BLOCK[1])]
    fits = name.startswith(_BLOCK[0]) and name.endswith(_BLOCK[1]) and number.isascii() and number.isdigit()
    return int(number) if fits and len(number) < 11 else None


def block_pieces(
    path: Data, stop: Stop = None, allowed: Allowance | None = None, decode: Decode = decode_frame
) -> Iterator[tuple[str, memoryview]]:
    """Return the content of all message blocks of a V1 file in order, as (member, piece).

    Raises FormatError and OSError.
    """
    pieces: list[tuple[str, memoryview]] = []
    walker = TarWalker(lambda _name, _size: 0, lambda name, piece: pieces.append((name, piece)))
    for frame in frames_of(path, stop, allowed):
        walker.feed(frame.raw_length, lambda frame=frame: decode(frame))  # type: ignore[misc]
        yield from (pair for pair in pieces if block_number(pair[0]) is not None)
        pieces.clear()
    if stop is None or not stop():
        walker.finish()


def files_size(path: Data) -> int:
    """Return the size in bytes of all files in a V1 snapshot. Raises FormatError and OSError."""
    walker, size = TarWalker(lambda _name, _size: 0), 0
    for frame in frames_of(path):
        members = walker.feed(frame.raw_length, lambda frame=frame: decode_frame(frame))  # type: ignore[misc]
        size += sum(member.size for member in members)
    return size


def parsed(
    path: Data, stop: Stop, known: int, decode: Decode = decode_frame
) -> Iterator[tuple[BlockParser, Iterator[Record]]]:
    """Return each block's parser with the next records, again and again. Raises FormatError and OSError."""
    parser: BlockParser | None = None
    allowed = allowance(path, known)
    expanded = Allowance(allowed.most)
    for name, piece in block_pieces(path, stop, allowed, decode):
        if parser is None or parser.name != name:
            if parser is not None:
                yield parser, parser.finish()
            parser = BlockParser(name, expanded)
        yield parser, parser.feed(piece)
    if parser is not None and (stop is None or not stop()):
        yield parser, parser.finish()


def without_index(path: Data, stop: Stop, known: int) -> tuple[frozenset[int], dict[str, Any]]:
    """Read all blocks of a snapshot that has no index.

    Returns the sequences that are marked as deleted, and the stream's state if no other messages were deleted.
    """
    deleted: set[int] = set()
    first: Record | None = None
    last, erased = (0, 0), (0, 0)
    messages = size = 0
    for parser, records in parsed(path, stop, known):
        for record in records:
            first = first or record
            last = record.sequence, record.time_ns
            messages, size = messages + 1, size + record.size
        erased = max(erased, parser.erased)
        deleted.update(parser.tombstones)
        parser.tombstones.clear()
        if len(deleted) > MOST_TOMBSTONES:
            raise too_large(f"it has more than {MOST_TOMBSTONES} deletion markers and no index", parser.name)
    end = max(last, erased)
    return frozenset(deleted), {
        "messages": messages,
        "bytes": size,
        "first_seq": first.sequence if first else end[0] + 1,
        "first_ts": format_ns(first.time_ns if first else 0),
        "last_seq": end[0],
        "last_ts": format_ns(end[1]),
    }


# ------------------------------------------------------------
# Read the message blocks of a V1 snapshot: records in the format of a server's file store.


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
    sequence and time of the last erased message, erasures the sequences of all. It keeps one record in memory, and does
    not use the index (see live). allowed: limit for decompressed blocks.
    """

    def __init__(self, name: str, allowed: Allowance | None = None) -> None:
        self.name = name
        self._allowed = allowed
        self._expanded = Allowance(MOST_BLOCK)
        self.offset = 0
        self.tombstones: list[int] = []
        self.erased = (0, 0)
        self.erasures: list[int] = []
        self._rest = b""
        self._last = 0
        self._need = MIN_RECORD
        self._frames: FrameParser | None = None
        self._hash = b""
        self._started = False

    def feed(self, data: Buffer) -> Iterator[Record]:
        """Return the messages that data completes. Raises FormatError v1_record_invalid, and the errors of S2."""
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
        data, self._hash = data[:-HASH_SIZE], data[-HASH_SIZE:]
        for frame in self._frames.feed(data):
            for allowed in filter(None, (self._expanded, self._allowed)):
                allowed.take(frame.raw_length, f"member {self.name}")
            yield from self._records(decode_frame(frame))

    def finish(self) -> Iterator[Record]:
        """Return the last messages. Raises FormatError v1_record_invalid if the block ends inside a record."""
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
        if not data.startswith(COMPRESSED):
            return data
        try:
            _size, pos = read_uvarint(data, len(COMPRESSED))
        except (IndexError, ValueError):
            raise self._invalid("a compressed block does not declare its size") from None
        self._frames = FrameParser()
        return data[pos:]

    def _records(self, data: bytes) -> Iterator[Record]:
        if self._rest:
            data = self._rest + data
        pos, end = 0, len(data)
        unpack, least = RECORD_HEAD.unpack_from, MIN_RECORD
        while end - pos >= max(self._need, least):
            length, sequence, time_ns, subject_size = unpack(data, pos)
            with_header = length & HAS_HEADER
            length &= ~HAS_HEADER
            smallest = least + subject_size + (4 if with_header else 0)
            if not smallest <= length <= MAX_RECORD:
                self.offset += pos
                raise self._invalid(f"invalid record length {length}")
            if length > end - pos:
                self._need = length
                break
            self._need = least
            if sequence & TOMBSTONE:
                self.tombstones.append(sequence & ~TOMBSTONE)
            elif sequence & ERASED or sequence <= self._last:
                # Like a server, use the first record of a sequence.
                self._last = max(self._last, sequence & ~ERASED)
                self.erased = max(self.erased, (sequence & ~ERASED, time_ns))
                if sequence & ERASED:
                    self.erasures.append(sequence & ~ERASED)
            else:
                self._last = sequence
                start = pos + RECORD_HEAD.size + subject_size
                stop = pos + length - HASH_SIZE
                header = b""
                if with_header:
                    size = int.from_bytes(data[start : start + 4], "little")
                    start += 4
                    if size > stop - start:
                        self.offset += pos
                        raise self._invalid(f"header length {size} does not fit record length {length}")
                    header = data[start : start + size]
                    start += size
                subject = data[pos + RECORD_HEAD.size : pos + RECORD_HEAD.size + subject_size]
                yield Record(sequence, time_ns, subject, header, data[start:stop], length)
            pos += length
        self._rest = data[pos:]
        self.offset += pos

    def _invalid(self, message: str) -> FormatError:
        return FormatError("v1_record_invalid", message, f"member {self.name}, byte {self.offset}")


def live(record: Record, block: int, index: StreamIndex | None, tombstones: frozenset[int]) -> bool:
    """Return whether a message is still part of its stream, by the index, or else by the marks of deleted messages."""
    if index is None:
        return record.sequence not in tombstones
    return index.holds(block, record.sequence)
