# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Write the messages of a snapshot into another one. Blocks in which nothing is left out are not decoded."""

from __future__ import annotations

import os
from collections import deque
from collections.abc import Iterator
from typing import Any

from ..._nats.model import StreamState
from ..check.engine import choose
from ..codec.s2 import Decode, Frame, Stop, frames_of
from ..data import allowance
from ..errors import FormatError
from ..increments.chain import ChainSnapshot
from ..ranges import Ranges
from ..reader import Snapshot
from ..v1.blocks import Block, block_number, block_size
from ..v1.index import StreamIndex
from ..v1.reader import Member, TarWalker
from ..v1.writer import V1Writer
from ..v2.scanner import SnapshotScanner
from ..v2.writer import V2Writer
from .stream_meta import StreamMeta

_END = bytes(5)
_STATE = ("messages", "bytes", "first_seq", "first_ts", "last_seq", "last_ts")


def known_state(snapshot: Snapshot) -> bool:
    """Return whether the snapshot is one with increments, as of a moment that is known exactly."""
    return (
        isinstance(snapshot, ChainSnapshot)
        and snapshot.exact
        and snapshot.before is not None
        and snapshot.state.messages > 0
        and all(key in snapshot.state for key in _STATE)
    )


def can_copy(snapshot: Snapshot, v1: StreamMeta | None) -> bool:
    """Return whether `copy` can read the snapshot. v1: as in `cut.rewrite`. The format and a V1 name must stay."""
    if v1 is not None:
        return snapshot.index is not None and snapshot.edit is None and snapshot.signed_as == v1.config["name"]
    overlaps = isinstance(snapshot, ChainSnapshot) and snapshot.after != snapshot.base_last
    return snapshot.format == "V2" and not overlaps and snapshot.edit is None


def splice(snapshot: Snapshot, writer: V1Writer | V2Writer, stop: Stop = None) -> dict[str, Any]:
    """Write the messages of the moment, and return the state of the stream. Raises FormatError and OSError."""
    if not isinstance(snapshot, ChainSnapshot) or snapshot.before is None:
        raise ValueError("the recovery point is unknown")
    snapshot.account_for(copy(snapshot, snapshot.before.held, writer, stop), stop)
    # As in a server's snapshot, the state also counts the omitted messages.
    state = StreamState({key: snapshot.state[key] for key in _STATE})
    return state.replace(num_deleted=state.last_seq - state.first_seq + 1 - state.messages)


def copy(snapshot: Snapshot, kept: Ranges, writer: V1Writer | V2Writer, stop: Stop = None) -> int:
    """Write the messages `kept`, which the snapshot must have. Returns their number.

    A block that is copied is not decoded, so its checksum goes with it. Raises FormatError and OSError.
    """
    chain = snapshot if isinstance(snapshot, ChainSnapshot) else None
    end, found = chain.after if chain else snapshot.state.last_seq, 0
    if own := kept.between(1, end):
        frames = frames_of(snapshot.path, stop, allowance(snapshot.path, snapshot.known))
        if isinstance(writer, V1Writer):
            found = _Blocks(snapshot, own, writer).copy(frames)
        else:
            found = _copy_entries(snapshot, frames, own, end, writer, stop)
    for batch in (one.among(kept) for one in (chain.new_batches(stop, counted=True) if chain else ())):
        writer.batch(batch)
        found += len(batch)
    return found


def _copy_entries(
    snapshot: Snapshot, frames: Iterator[Frame], kept: Ranges, end: int, writer: V2Writer, stop: Stop
) -> int:
    """end: the last sequence in the frames."""
    # All messages after this sequence are kept. Compiling is worth it only for what has to be decoded.
    gap, before = kept.outside(end), 0 if isinstance(snapshot, ChainSnapshot) else max(snapshot.state.first_seq, 1) - 1
    size = max(snapshot.known, os.path.getsize(snapshot.path))
    engine = choose(size * (min(gap, kept.last) - before) // max(end - before, 1))
    scanner, found, last = SnapshotScanner(engine), 0, 0
    for frame in frames:
        for batch in scanner.batches(frame):
            writer.batch(part := batch.among(kept))
            found, last = found + len(part), batch.last
        if last >= kept.last:
            break
        if last and last >= gap and scanner.order.end is None:
            _copy(frames, scanner.rest, writer, engine.decode, stop)
            return found + end - last
    return found


def _copy(frames: Iterator[Frame], begun: bytes, writer: V2Writer, decode: Decode, stop: Stop) -> None:
    """Copy all blocks that are left, without the end marker. begun: what comes before them."""
    held: deque[Frame] = deque()
    size = 0
    for frame in frames:
        held.append(frame)
        size += frame.raw_length
        while size - held[0].raw_length >= len(_END):
            writer.frames.write(begun)
            begun = b""
            size -= held[0].raw_length
            writer.frames.frame(held.popleft())
    if stop is not None and stop():
        return
    data = b"".join((begun, *map(decode, held)))
    if not data.endswith(_END):
        raise FormatError("v2_end_missing", "the snapshot has no end marker", "end of the snapshot")
    writer.frames.write(data[: -len(_END)])


# ------------------------------------------------------------
# The same for V1. Message blocks in which nothing is left out are copied.
#
# The other blocks lose some records. No record that stays gets a new checksum, which would be slow.


class _Blocks:
    """Takes the frames of a V1 snapshot, and writes its message blocks. messages: their number so far."""

    def __init__(self, snapshot: Snapshot, kept: Ranges, writer: V1Writer) -> None:
        if snapshot.index is None:
            raise ValueError("the index is unavailable")
        self._kept = kept
        self._index: StreamIndex = snapshot.index
        self._writer = writer
        self._snapshot, self._engine = snapshot, snapshot.engine
        self._expanded = allowance(snapshot.path, snapshot.known)
        self._walker = TarWalker(lambda _name, _size: 0)
        self._position = 0
        self._member: Member | None = None
        # The content of a block that cannot be copied.
        self._content: bytearray | None = None
        self.messages = 0

    def copy(self, frames: Iterator[Frame]) -> int:
        """Return the number of written messages."""
        for frame in frames:
            self._take(frame)
        return self.messages

    def _take(self, frame: Frame) -> None:
        """Write what is to be kept of the next frame."""
        decoded: list[bytes] = []

        def decode() -> bytes:
            if not decoded:
                decoded.append(self._engine.decode(frame))
            return decoded[0]

        begin, end = self._position, self._position + frame.raw_length
        members = self._walker.feed(frame.raw_length, decode)
        for member in (*((self._member,) if self._member else ()), *filter(self._wants, members)):
            if member is not self._member:
                self._begin(member)
            first, last = max(member.offset, begin), min(member.offset + member.size, end)
            if self._content is not None:
                self._content += decode()[first - begin : last - begin]
            elif (first, last) == (begin, end):
                self._writer.frames.frame(frame)
            else:
                self._writer.frames.write(decode()[first - begin : last - begin])
            if member.offset + member.size <= end:
                self._finish(member)
        self._position = end

    def _wants(self, member: Member) -> bool:
        block = self._index.blocks.get(block_number(member.name) or 0)
        return block is not None and bool(self._kept.between(block.first, block.last))

    def _begin(self, member: Member) -> None:
        self._member = member
        block_size(member.name, member.size)
        number = block_number(member.name) or 0
        if self._snapshot.checks or number <= self._writer.last_block or not self._is_clean(number):
            self._content = bytearray()
            return
        block = self._index.blocks[number]
        self.messages += block.last - block.first + 1
        self._writer.begin_block(number, block.last, member.size)

    def _is_clean(self, number: int) -> bool:
        """Return whether a block has exactly the messages that its index says, and all of them are kept.

        A block can have records before its first and after its last message. They were deleted, and only the index says
        so. If the blocks before and after it go on without a gap, there are none.
        """
        before, block, after = (self._index.blocks.get(number + step) for step in (-1, 0, 1))
        return (
            before is not None
            and block is not None
            and after is not None
            and (before.last + 1, block.last + 1) == (block.first, after.first)
            and not block.deleted
            and self._kept.between(block.first, block.last).count == block.last - block.first + 1
        )

    def _finish(self, member: Member) -> None:
        content, self._content, self._member = self._content, None, None
        if content is None:
            self._writer.end_block(member.size)
            return
        for batch in self._snapshot.live_in(Block(member.name, bytes(content), self._engine, self._expanded)):
            self._writer.batch(part := batch.among(self._kept), unchecked=True)
            self.messages += len(part)
