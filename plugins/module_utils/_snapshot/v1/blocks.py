# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Reads the message blocks of a V1 snapshot: records in the format of a server's file store."""

from __future__ import annotations

import typing as t
from array import array

from ..._base.times import format_ns
from ..batch import MAX_BYTES, MAX_ROWS, Batch, scanned
from ..check.engine import Engine, choose, decode_sparsely
from ..codec.frame_writer import Source
from ..codec.kernels import COLUMNS, END, HASH_SIZE, IS_MESSAGE, MAX_RECORD, MIN_RECORD, START
from ..codec.s2 import S2_IDENTIFIER, Buffer, FrameParser, Stop, encode_frames, frames_of
from ..codec.varint import read_uvarint, write_uvarint
from ..data import MOST_BLOCK, MOST_TOMBSTONES, TOO_LARGE, Allowance, Data, allowance, size_of, too_large
from ..errors import FormatError
from ..ranges import HIGHEST
from .reader import ERASED, HAS_HEADER, RECORD_HEAD, TOMBSTONE, TarWalker

_BLOCK = "msgs/", ".blk"
# The head of a compressed block: a word, the algorithm S2, and the original size.
COMPRESSED = b"cmp\x01"
_READ = 256 * 1024


def block_number(name: str) -> int | None:
    """Return the number of a message block from its member's name. Return None for other members."""
    number = name[len(_BLOCK[0]) : -len(_BLOCK[1])]
    fits = name.startswith(_BLOCK[0]) and name.endswith(_BLOCK[1]) and number.isascii() and number.isdigit()
    return int(number) if fits and len(number) < 11 else None


def compressed(block: Buffer) -> Buffer:
    """The block as a server stores it for a stream with compression, if that is smaller. See `Block._expanded`."""
    view = memoryview(block)
    frames = encode_frames(view[:-HASH_SIZE])
    data = b"".join((COMPRESSED, write_uvarint(len(view)), S2_IDENTIFIER, *frames, view[-HASH_SIZE:]))
    return data if len(data) < len(view) else block


class Record(t.NamedTuple):
    """`sequence`: with its flags. `size`: as servers count it. `is_message`: see `Block.records`."""

    sequence: int
    time_ns: int
    subject: bytes
    size: int
    is_message: int


def records_of(batch: Batch) -> t.Iterator[Record]:
    sizes = map(int.__sub__, batch.column(END), batch.column(START))
    return map(Record, batch.sequences, batch.times, batch.subjects, sizes, batch.column(IS_MESSAGE))


def only_messages(records: Batch) -> Batch:
    flags = records.column(IS_MESSAGE)
    return records.where(flags) if 0 in flags else records


def other_records(records: Batch) -> Batch:
    flags = records.column(IS_MESSAGE)
    return records.where(map((1).__xor__, flags) if 0 in flags else ())


class Block:
    """One message block, decompressed. `allowed` limits that. All methods raise FormatError."""

    def __init__(
        self, name: str, data: bytes, engine: Engine, allowed: Allowance | None = None, sources: t.Sequence[Source] = ()
    ) -> None:
        self.name, self.number, self._engine = name, block_number(name) or 0, engine
        self.data, self._sources = (
            (self._expanded(data, allowed), ()) if data.startswith(COMPRESSED) else (data, sources)
        )

    def _expanded(self, data: bytes, allowed: Allowance | None) -> bytes:
        """The checksum of the last record follows the compressed part."""
        parser, own, parts = FrameParser(), Allowance(MOST_BLOCK), list[bytes]()
        try:
            view = memoryview(data)[read_uvarint(data, len(COMPRESSED))[1] : -HASH_SIZE]
            for start in range(0, len(view), _READ):
                for frame in parser.feed(view[start : start + _READ]):
                    for limit in filter(None, (own, allowed)):
                        limit.take(frame.raw_length, "")
                    parts += filter(None, (self._engine.decode(frame),))
            parser.finish()
        except FormatError as error:
            code = error.error if error.error == TOO_LARGE else "v1_record_invalid"
            raise self.invalid(f"in a compressed block: {error.message}", 0, code) from None
        except (IndexError, ValueError):
            raise self.invalid("a compressed block does not declare its size", 0) from None
        return b"".join((*parts, data[-HASH_SIZE:]))

    def records(self, stream: str = "") -> t.Iterator[Batch]:
        """Return all records in their order, so the sequences need not rise.

        Tombstones and erased records are no messages. Like a server, use only the first record of a sequence.
        """
        data, pos, last = self.data, 0, array("Q", (0,))
        while pos < len(data):
            rows = scanned(self._engine, "records", data, pos, last) or self._scan(pos, last)
            yield Batch(data, rows, self._engine, self._sources, self.number, stream)
            pos = rows[END - COLUMNS]

    def _scan(self, pos: int, state: array[int]) -> array[int]:
        data, rows, last, unpack = self.data, list[int](), state[0], RECORD_HEAD.unpack_from
        size, limit = len(data), min(len(data), pos + MAX_BYTES)
        while pos < limit and len(rows) < MAX_ROWS * COLUMNS:
            if size - pos < MIN_RECORD:
                raise self.invalid(f"the block ends {size - pos} bytes into a record", pos)
            flagged, sequence, time_ns, name = unpack(data, pos)
            length, subject = flagged & ~HAS_HEADER, pos + RECORD_HEAD.size
            content, header = length - MIN_RECORD - name - (4 if flagged & HAS_HEADER else 0), 0
            if content < 0 or length > MAX_RECORD or pos + length > size:
                raise self.invalid(f"invalid record length {length}", pos)
            is_message = last < sequence < TOMBSTONE
            if is_message and flagged & HAS_HEADER:
                header = int.from_bytes(data[subject + name : subject + name + 4], "little")
                if header > content:
                    raise self.invalid("the headers are longer than their record", pos)
            if not sequence & TOMBSTONE and sequence & ~ERASED > last:
                last = sequence & ~ERASED
            rows += (
                pos,
                pos + length,
                sequence,
                time_ns & HIGHEST,
                subject,
                subject + name,
                header,
                content,
                is_message,
            )
            pos += length
        state[0] = last
        return array("Q", rows)

    def invalid(self, message: str, pos: int, code: str = "v1_record_invalid") -> FormatError:
        return FormatError(code, message, f"member {self.name}, byte {pos}")


def read_blocks(path: Data, stop: Stop, known: int, engine: Engine | None = None) -> t.Iterator[Block]:
    """Return the message blocks of a snapshot. known: bytes of the stream. Raises FormatError and OSError."""
    engine, allowed = engine or choose(max(known, size_of(path))), allowance(path, known)
    expanded, walker = Allowance(allowed.most), TarWalker(block_size)
    sources: list[Source] = []
    for frame in frames_of(path, stop, allowed):
        content = engine.decode(frame)
        members = walker.feed(frame.raw_length, lambda content=content: content)  # type: ignore[misc]
        for member in members:
            if member.head:
                own = [one._replace(end=one.end - member.offset) for one in sources]
                yield Block(member.name, member.head, engine, expanded, own)
        collects = walker.collects and not members
        sources = [*sources, *Source.of(walker.offset, frame, content)] if collects else []
    if stop is None or not stop():
        walker.finish()


def block_size(name: str, size: int) -> int:
    """The size of a member if it is a message block, else 0. Raises FormatError if it is too large."""
    if block_number(name) is None:
        return 0
    if size > MOST_BLOCK:
        raise too_large(f"a message block is too large ({size} bytes)", f"member {name}")
    return size


def files_size(path: Data) -> int:
    """Return the size in bytes of all files in a V1 snapshot. Raises FormatError and OSError."""
    walker, size, decode = TarWalker(lambda _name, _size: 0), 0, decode_sparsely
    for frame in frames_of(path):
        members = walker.feed(frame.raw_length, lambda frame=frame: decode(frame))  # type: ignore[misc]
        size += sum(member.size for member in members)
    return size


def without_index(path: Data, stop: Stop, known: int) -> tuple[frozenset[int], dict[str, t.Any]]:
    """Read all blocks of a snapshot that has no index.

    Returns the sequences that are marked as deleted, and the stream's state if no other messages were deleted.
    """
    deleted: set[int] = set()
    first: tuple[int, int] | None = None
    end, messages, size = (0, 0), 0, 0
    for block in read_blocks(path, stop, known):
        for records in block.records():
            if batch := only_messages(records):
                first, end = first or batch.stamp(0), max(end, batch.stamp(-1))
                messages, size = messages + len(batch), size + sum(batch.column(END)) - sum(batch.column(START))
            for other in records_of(other_records(records)):
                if other.sequence & TOMBSTONE:
                    deleted.add(other.sequence & ~TOMBSTONE)
                else:
                    end = max(end, (other.sequence & ~ERASED, other.time_ns))
            if len(deleted) > MOST_TOMBSTONES:
                raise too_large(f"it has more than {MOST_TOMBSTONES} deletion markers and no index", block.name)
    return frozenset(deleted), {
        "messages": messages,
        "bytes": size,
        "first_seq": first[0] if first else end[0] + 1,
        "first_ts": format_ns(first[1] if first else 0),
        "last_seq": end[0],
        "last_ts": format_ns(end[1]),
    }
