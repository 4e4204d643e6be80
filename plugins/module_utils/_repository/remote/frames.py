# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The format of a pack: a table, followed by the frames of each member. A member is a file under a random name.

Each frame is compressed and encrypted on its own. So a restore downloads only its own frames, and compaction verifies
and moves them without a key. An extent is a run of frames with consecutive bytes of one member.
"""

from __future__ import annotations

import itertools
import struct
import typing as t
import zlib

from ..._store.age import encrypted
from ..._store.store import MIB
from .coding import Sealed, compressed, damaged, decompressed, keys_of
from .packs import Spool

_MAGIC = b"NJP3"
#: The magic number, and the length of the compressed table.
HEADER = struct.Struct(">4sI")
MEMBER_BYTES = 6
# An extent: its member, its offset in that file, and its end, counted from the end of the table.
_ROW = struct.Struct(f">{MEMBER_BYTES}sQQ")
# The length of a frame's content, and its `size` and `stored`. The content and a CRC-32 of both follow.
_FRAME = struct.Struct(">III")
_CRC = 4
_MOST_TABLE = 64 * MIB


class Frame(t.NamedTuple):
    """`size` bytes of a file from `offset`. `stored`: its length in an unencrypted pack, which no rekey changes."""

    offset: int
    size: int
    stored: int
    content: bytes

    def dump(self) -> bytes:
        """The frame as a pack has it."""
        body = _FRAME.pack(len(self.content), self.size, self.stored) + self.content
        return body + zlib.crc32(body).to_bytes(_CRC, "big")


class Extent(t.NamedTuple):
    """`offset`: in the member. `span`: in the pack."""

    member: str
    offset: int
    span: range


class Table(t.NamedTuple):
    """The extents of a pack, which begin at the byte `start`."""

    rows: bytes
    start: int

    @classmethod
    def parse(cls, head: bytes, where: str) -> Table:
        """The table in the first `table_end` bytes of a pack. Raises StoreError."""
        end = table_end(head, where)
        rows = b"".join(decompressed([head[HEADER.size : end]], where, _MOST_TABLE))
        if len(rows) % _ROW.size:
            raise damaged(where)
        return cls(rows, end)

    def _extent(self, at: int) -> Extent:
        member, offset, end = _ROW.unpack_from(self.rows, at)
        start = _ROW.unpack_from(self.rows, at - _ROW.size)[2] if at else 0
        return Extent(member.hex(), offset, range(self.start + start, self.start + end))

    def extents(self) -> list[Extent]:
        """All of them, in the order of the pack."""
        return list(map(self._extent, range(0, len(self.rows), _ROW.size)))

    def of(self, member: str) -> t.Iterator[Extent]:
        """Those of one member."""
        name, at = bytes.fromhex(member), -1
        while (at := self.rows.find(name, at + 1)) >= 0:
            if at % _ROW.size == 0:
                yield self._extent(at)


def table_end(head: bytes, where: str) -> int:
    """Where the frames of a pack begin, from its first bytes. Raises StoreError."""
    magic, length = HEADER.unpack(head[: HEADER.size].ljust(HEADER.size, b"\xff"))
    if magic != _MAGIC or length > _MOST_TABLE:
        raise damaged(where)
    return HEADER.size + int(length)


def parse_frames(extent: Extent, chunks: t.Iterable[bytes], where: str) -> t.Iterator[Frame]:
    """The frames in the bytes of an extent. Raises StoreError for damage."""
    rest, offset, left = bytearray(), extent.offset, len(extent.span)
    for chunk in chunks:
        rest += chunk
        while len(rest) >= _FRAME.size:
            length, size, stored = _FRAME.unpack_from(rest)
            end = _FRAME.size + length
            if size > MIB or length > 4 * MIB:
                raise damaged(where)
            if end + _CRC > len(rest):
                break
            if zlib.crc32(rest[:end]) != int.from_bytes(rest[end : end + _CRC], "big"):
                raise damaged(where)
            yield Frame(offset, size, stored, bytes(rest[_FRAME.size : end]))
            del rest[: end + _CRC]
            offset, left = offset + size, left - end - _CRC
    if left:
        raise damaged(where)


class _Run(t.NamedTuple):
    """Frames in a spool, with the bytes of a file from `offset` to `end`."""

    offset: int
    end: int
    stored: int
    span: range


class PackWriter:
    """Collects the frames of one pack in a spool. Methods raise PathError and StoreError."""

    def __init__(self, spool: Spool, recipients: t.Sequence[str]) -> None:
        self._spool, self._recipients = spool, tuple(recipients)
        #: Deleting a member leaves it out of the pack.
        self.members: dict[str, list[_Run]] = {}

    def seal(self, content: bytes) -> bytes:
        """The content of a frame, encrypted if there are recipients."""
        return b"".join(encrypted(content, keys_of(self._recipients))) if self._recipients else content

    def add(self, member: str, pieces: t.Iterable[tuple[int, bytes]], *, fast: bool) -> int:
        """Take pieces of up to 1 MiB, each with its offset. Returns the `stored` bytes of their frames."""

        def frame(offset: int, plain: bytes) -> Frame:
            content = b"".join(compressed([plain], fast=fast))
            return Frame(offset, len(plain), _FRAME.size + len(content) + _CRC, self.seal(content))

        return self.copy(member, itertools.starmap(frame, _joined(pieces)))

    def copy(self, member: str, frames: t.Iterable[Frame]) -> int:
        """Take all these frames as they are, or none after an error. Returns their `stored` bytes."""
        runs: list[_Run] = []
        for frame in frames:
            run = _Run(frame.offset, frame.offset + frame.size, frame.stored, self._spool.write([frame.dump()]))
            if runs and runs[-1].end == run.offset:
                last = runs.pop()
                run = _Run(last.offset, run.end, last.stored + run.stored, range(last.span.start, run.span.stop))
            runs.append(run)
        self.members.setdefault(member, []).extend(runs)
        return sum(one.stored for one in runs)

    def _ordered(self) -> list[tuple[str, _Run]]:
        """Small members come first, so that one request reads them all."""
        by_size = sorted(self.members.items(), key=lambda item: sum(one.stored for one in item[1]))
        return [(member, run) for member, runs in by_size for run in sorted(runs, key=lambda one: one.offset)]

    def _head(self) -> bytes:
        rows, position, follows = list[tuple[bytes, int, int]](), 0, ("", 0)
        for member, run in self._ordered():
            position += len(run.span)
            offset = rows.pop()[1] if (member, run.offset) == follows else run.offset
            rows.append((bytes.fromhex(member), offset, position))
            follows = member, run.end
        table = b"".join(compressed(itertools.starmap(_ROW.pack, rows)))
        return HEADER.pack(_MAGIC, len(table)) + table

    @property
    def size(self) -> int:
        """The size of the pack without encryption."""
        return len(self._head()) + sum(run.stored for _member, run in self._ordered())

    def chunks(self) -> t.Iterator[bytes]:
        """The content of its object."""
        yield Sealed(self._head())
        for _member, run in self._ordered():
            yield from self._spool.read(run.span)


def _joined(pieces: t.Iterable[tuple[int, bytes]]) -> t.Iterator[tuple[int, bytes]]:
    """Join adjacent pieces, up to 1 MiB."""
    start, block = 0, bytearray()
    for offset, piece in pieces:
        if offset != start + len(block) or len(block) + len(piece) > MIB:
            if block:
                yield start, bytes(block)
            start, block = offset, bytearray()
        block += piece
    if block:
        yield start, bytes(block)


def is_framed(head: bytes) -> bool:
    """Whether a pack has this format, and not that of release 1.2.0."""
    return head.startswith(_MAGIC)
