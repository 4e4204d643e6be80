# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Write a V1 snapshot, which servers of every version restore.

It has no msgs/index.db. Servers then build the index from the message blocks.
"""

from __future__ import annotations

import bisect
import collections
from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Any, BinaryIO

from ..._base.times import parse_ns
from ..batch import Batch
from ..check.engine import PYTHON, Engine, choose
from ..codec.frame_writer import FrameWriter, Source
from ..codec.highway import key_of
from ..codec.kernels import HASH_SIZE, MIN_RECORD
from ..codec.s2 import S2_IDENTIFIER, Buffer, encode_frames, salt
from ..errors import FormatError
from ..reader import Consumer
from ..rewrite.stream_meta import StreamMeta
from .blocks import Block, compressed
from .checksums import CHECKSUM_COST, damaged, signed
from .encode import TAR_BLOCK, consumer_identity, encode_consumer_positions, meta_members, tar_member
from .reader import ERASED, HAS_HEADER, RECORD_HEAD

#: Servers keep one block in memory at a time, and write at most 8 MiB into one.
_BLOCK = 4 * 1024 * 1024
# A server notes each missing sequence inside a block. Between blocks, missing sequences cost nothing.
_MOST_SPAN = 100_000
# Checksums and compression are two thirds of the work, and release the GIL.
_THREADS = 2


class V1Writer:
    """Writes into an empty file, from start to end. Call batch as often as needed, then finish.

    A few message blocks are in memory. Checksums depend on the stream's name and the block's number. Records keep
    theirs where both can stay.
    """

    def __init__(self, file: BinaryIO, meta: StreamMeta, time_ns: int) -> None:
        self._file, self.frames = file, FrameWriter(file)
        self._stream = meta.config["name"]
        self._time_ns = time_ns
        # A server compresses a block only when it fills it, and leaves those of a snapshot as they are.
        self._compresses = meta.may_compress and meta.config.get("compression") == "s2"
        #: The number of the last block so far.
        self.last_block = 0
        self._first = self._last = 0
        # The open block has either copied records, or new ones without checksums.
        self._copied: list[tuple[Buffer, Source | None]] = []
        self._new: list[Buffer] = []
        self._new_size = 0
        self._pool = ThreadPoolExecutor(_THREADS)
        self._coming: collections.deque[Future[list[bytes]]] = collections.deque()
        self._file.write(S2_IDENTIFIER + salt())
        created = {"Created": meta.created} if meta.created else {}
        self._members(meta_members("", self._stream, {**created, **meta.config}))

    def batch(self, batch: Batch, *, unchecked: bool = False) -> None:
        """Write the next messages. Sequences must rise. Raises FormatError if V1 cannot hold one.

        unchecked: keep checksums without comparing them, as for a block that is copied undecoded.
        """
        if not batch:
            return
        number = batch.block or 0 if batch.stream == self._stream else 0
        if number and number >= self.last_block and not unchecked and damaged(batch, key_of(self._stream, number)):
            number = 0  # without an index, a server drops the rest of a block after a wrong checksum
        if number > self.last_block:
            self._open(number)
        elif not (number == self.last_block and self._copied and batch.first <= self._last + _MOST_SPAN):
            for part in _dense_parts(batch):
                self._append(part.first, part.last, _encoded(part))
                self._last = part.last
            return
        self._copied += batch.pieces()
        self._last = batch.last

    def begin_block(self, number: int, last: int, size: int) -> None:
        """Begin a message block from another snapshot of this stream, which keeps its number. last: its last message.

        Give its content to `frames`, then call end_block.
        """
        self._open(number)
        self._last = last
        self._collect()
        self.frames.write(tar_member(f"msgs/{number}.blk", size, self._time_ns))

    def end_block(self, size: int) -> None:
        """End a block of this size."""
        self.frames.write(bytes(-size % TAR_BLOCK))

    def finish(self, state: dict[str, Any], consumers: tuple[Consumer, ...]) -> None:
        """Write what comes after the messages. state: of the stream, with last_seq and last_ts."""
        if state["last_seq"] > self._last:
            self._flush()
            # The stream's last messages were deleted. An erased record keeps their place, and the time of the last one.
            last = state["last_seq"]
            self._append(last, last, _record(last | ERASED, parse_ns(state["last_ts"]), b"", b"", b""))
        self._flush(is_last=True)
        self._collect()
        for one in consumers:
            place = f"obs/{one.name}/"
            content = {**consumer_identity(one.name, self._time_ns), **one.config}
            members = meta_members(place, f"{self._stream}/{one.name}", content)
            self._members([*members, (f"{place}o.dat", encode_consumer_positions(one.state, self._time_ns))])
        self.frames.write(bytes(2 * TAR_BLOCK))
        self.frames.flush()
        self._file.flush()
        self._pool.shutdown()

    def _open(self, number: int) -> None:
        self._flush()
        self.last_block = number

    def _append(self, first: int, last: int, records: Buffer) -> None:
        if not 0 < self._new_size < _BLOCK or last > self._first + _MOST_SPAN:
            self._open(self.last_block + 1)
            self._first = first
        self._new.append(records)
        self._new_size += len(records)

    def _flush(self, *, is_last: bool = False) -> None:
        name, copied, new = f"msgs/{self.last_block}.blk", self._copied, self._new
        compresses = self._compresses and not is_last  # the server appends to the last block
        if new:
            engine, key = choose(self._new_size * CHECKSUM_COST), key_of(self._stream, self.last_block)
            self._coming.append(self._pool.submit(_block_frames, name, new, engine, key, self._time_ns, compresses))
            self._collect(_THREADS)
        elif copied:
            self._collect()
            self._member(name, copied)
        self._copied, self._new, self._new_size = [], [], 0

    def _collect(self, left: int = 0) -> None:
        """Write the blocks that the threads have got, except for the last ones."""
        while len(self._coming) > left:
            self.frames.flush()
            self._file.writelines(self._coming.popleft().result())

    def _members(self, members: list[tuple[str, bytes]]) -> None:
        for name, content in members:
            self._member(name, [(content, None)])

    def _member(self, name: str, pieces: list[tuple[Buffer, Source | None]]) -> None:
        size = sum(len(piece) for piece, _source in pieces)
        self.frames.write(tar_member(name, size, self._time_ns))
        for piece, source in pieces:
            self.frames.write(piece, source)
        self.end_block(size)


def signed_record(stream: str, sequence: int, time_ns: int, subject: bytes) -> bytes:
    """Return the first block of a stream, with one empty message."""
    return bytes(signed(Block("", _record(sequence, time_ns, subject, b"", b""), PYTHON), key_of(stream, 1)))


def _block_frames(
    name: str, records: list[Buffer], engine: Engine, key: tuple[int, ...], time_ns: int, compresses: bool
) -> list[bytes]:
    """The frames of a whole member with these records, which get their checksums."""
    data: Buffer = signed(Block(name, b"".join(records), engine), key)
    data = compressed(data) if compresses else data
    parts = (tar_member(name, len(data), time_ns), data, bytes(-len(data) % TAR_BLOCK))
    return [frame for part in parts for frame in encode_frames(memoryview(part))]


def _dense_parts(batch: Batch) -> Iterator[Batch]:
    """Split a batch so that each part fits the sequences of one block."""
    if batch.last - batch.first <= _MOST_SPAN:
        yield batch
        return
    found, begin = batch.sequences, 0
    while begin < len(found):
        end = bisect.bisect_right(found, found[begin] + _MOST_SPAN, begin)
        yield batch.spans(((begin, end),))
        begin = end


def _encoded(batch: Batch) -> Buffer:
    if batch.engine.kernels:
        out = batch.engine.buffer(batch.extent + len(batch) * (MIN_RECORD + 4))
        size = batch.engine.run("to_records", batch.data, batch.rows, len(batch), batch.trailer, out)
        if size >= 0:
            return memoryview(out)[:size]
    return b"".join(map(_record, batch.sequences, batch.times, batch.subjects, *batch.contents()))


def _record(sequence: int, time_ns: int, subject: bytes, header: bytes, payload: bytes) -> bytes:
    if len(subject) >> 16:
        raise FormatError("v1_record_invalid", f"the subject of message {sequence} is too long for V1")
    framed = len(header).to_bytes(4, "little") + header if header else b""
    size = (MIN_RECORD + len(subject) + len(framed) + len(payload)) | (HAS_HEADER if header else 0)
    return b"".join(
        (RECORD_HEAD.pack(size, sequence, time_ns, len(subject)), subject, framed, payload, bytes(HASH_SIZE))
    )
