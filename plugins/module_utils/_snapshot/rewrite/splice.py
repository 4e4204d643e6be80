# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Write the messages of a snapshot into another one. Blocks in which nothing is left out are copied as they are."""

from __future__ import annotations

import os
from collections import deque
from collections.abc import Iterator
from typing import Any

from ..._nats.model import StreamState
from ..check.engine import choose
from ..codec.s2 import Decode, Frame, FrameParser, Stop, decode_frame, frames_of
from ..codec.varint import read_uvarint
from ..data import MOST_BLOCK, Allowance, allowance
from ..errors import FormatError
from ..increments.chain import ChainSnapshot
from ..ranges import HIGHEST, Ranges
from ..reader import Snapshot
from ..v1.blocks import COMPRESSED, HASH_SIZE, MIN_RECORD, block_number
from ..v1.index import StreamIndex
from ..v1.reader import ERASED, HAS_HEADER, RECORD_HEAD, TOMBSTONE, Member, TarWalker
from ..v1.writer import V1Writer
from ..v2.reader import Other, Sieve
from ..v2.writer import V2Writer
from .stream_meta import StreamMeta

_END = bytes(5)
# Smaller blocks are joined, so that a snapshot does not have thousands of them.
_WORTH_COPYING = 64 * 1024
_STATE = ("messages", "bytes", "first_seq", "first_ts", "last_seq", "last_ts")
_ALL = Ranges(((0, HIGHEST),))


def known_state(snapshot: Snapshot) -> bool:
    """Return whether the snapshot is one with increments, as of a moment that is known exactly."""
    return (
        isinstance(snapshot, ChainSnapshot)
        and snapshot.exact
        and snapshot.before is not None
        and snapshot.state.messages > 0
        and all(key in snapshot.state for key in _STATE)
    )


def can_splice(snapshot: Snapshot) -> bool:
    """Return whether `splice` can write the snapshot."""
    return known_state(snapshot) and can_copy(snapshot)


def splice(snapshot: Snapshot, writer: V2Writer, stop: Stop = None) -> dict[str, Any]:
    """Write the messages of the moment, and return the state of the stream. Raises FormatError and OSError."""
    return state_of(snapshot, copy(snapshot, _of_moment(snapshot), writer, stop), stop)


def _of_moment(snapshot: Snapshot) -> Ranges:
    if not isinstance(snapshot, ChainSnapshot) or snapshot.before is None:
        raise ValueError("the recovery point is unknown")
    return snapshot.before.held


def _base_end(snapshot: Snapshot) -> int:
    """The last sequence to take from the snapshot's own file. Later ones are in its increments."""
    return snapshot.after if isinstance(snapshot, ChainSnapshot) else snapshot.state.last_seq


def can_copy(snapshot: Snapshot) -> bool:
    """Return whether `copy` can read the snapshot. It must have the format V2."""
    overlaps = isinstance(snapshot, ChainSnapshot) and snapshot.after != snapshot.base_last
    return snapshot.format == "V2" and not overlaps and snapshot.edit is None


def copy(snapshot: Snapshot, kept: Ranges, writer: V2Writer, stop: Stop = None) -> int:
    """Write the messages `kept`, which the snapshot must have. Returns their number.

    A block that is copied is not decoded, so its checksum goes with it. Raises FormatError and OSError.
    """
    chain, end, dead = (
        snapshot if isinstance(snapshot, ChainSnapshot) else None,
        _base_end(snapshot),
        _ALL.without(kept),
    )
    sieve = Sieve(dead)
    decode: Decode = decode_frame
    if kept.between(1, end):
        # Compiling is worth it only for what has to be decoded.
        before = 0 if chain else max(snapshot.state.first_seq, 1) - 1
        deepest = min(dead.between(0, end).last, kept.last)
        decode = choose(os.path.getsize(snapshot.path) * (deepest - before) // max(end - before, 1)).decode
        frames = frames_of(snapshot.path, stop, allowance(snapshot.path, snapshot.known))
        for frame in frames:
            _sift(frame, sieve, writer, decode)
            if sieve.keeps_all(end):
                _copy(frames, sieve.rest, writer, decode, stop)
                sieve.count += end - sieve.last
                break
            if sieve.last > kept.last:
                return sieve.count
    # The last file may have later increments. They are not read, because they may be damaged.
    sieve.others, left = list[Other](), chain.moments if chain else 0
    for path in chain.tails if chain else ():
        sieve.begin_file()
        for frame in frames_of(path, stop, allowance(path, 0)):
            _sift(frame, sieve, writer, decode)
            left -= len(sieve.others)
            sieve.others.clear()
            if left <= 0:
                break
    return sieve.count


def state_of(snapshot: Snapshot, found: int, stop: Stop) -> dict[str, Any]:
    """Return the state for a new snapshot with `found` messages. Raises FormatError if these are not all."""
    wanted = snapshot.state.messages
    if found != wanted and not (stop is not None and stop()):
        raise FormatError("chain_incomplete", f"the message count is {found}, but the stream had {wanted}")
    state = StreamState({key: snapshot.state[key] for key in _STATE})
    return state.replace(num_deleted=state.last_seq - state.first_seq + 1 - wanted)


def _sift(frame: Frame, sieve: Sieve, writer: V2Writer, decode: Decode) -> None:
    """Write what the sieve keeps of a block."""
    carried = len(sieve.rest)
    data, kept = sieve.feed(decode(frame))
    if kept == [(0, len(data))] and frame.raw_length >= _WORTH_COPYING:
        writer.data(data[:carried])
        writer.frame(frame)
        return
    for start, end in kept:
        writer.data(data[start:end])


def _copy(frames: Iterator[Frame], begun: bytes, writer: V2Writer, decode: Decode, stop: Stop) -> None:
    """Copy all blocks that are left, without the end marker. begun: what comes before them."""
    held: deque[Frame] = deque()
    size = 0
    for frame in frames:
        held.append(frame)
        size += frame.raw_length
        while size - held[0].raw_length >= len(_END):
            writer.data(begun)
            begun = b""
            size -= held[0].raw_length
            writer.frame(held.popleft())
    if stop is not None and stop():
        return
    data = b"".join((begun, *map(decode, held)))
    if not data.endswith(_END):
        raise FormatError("v2_end_missing", "the snapshot has no end marker", "end of the snapshot")
    writer.data(data[: -len(_END)])


# ------------------------------------------------------------
# The same for V1. Message blocks in which nothing is left out are copied.
#
# The other blocks lose some records. No record that stays gets a new checksum, which would be slow.


def can_splice_v1(snapshot: Snapshot, meta: StreamMeta) -> bool:
    """Return whether the snapshot is one with increments, as of a known moment, that `splice_v1` can write."""
    return known_state(snapshot) and can_copy_v1(snapshot, meta)


def splice_v1(snapshot: Snapshot, writer: V1Writer, stop: Stop = None) -> dict[str, Any]:
    """Write the messages of the moment, and return the state of the stream. Raises FormatError and OSError."""
    decode = choose(os.path.getsize(snapshot.path)).decode
    return state_of(snapshot, copy_v1(snapshot, _of_moment(snapshot), writer, decode, stop), stop)


def can_copy_v1(snapshot: Snapshot, meta: StreamMeta) -> bool:
    """Return whether the snapshot has the format V1, and its index.

    The checksums depend on the stream's name, so that must stay.
    """
    return (
        snapshot.format == "V1"
        and snapshot.index is not None
        and snapshot.edit is None
        and (snapshot.config or {}).get("name") == meta.config["name"]
    )


def copy_v1(snapshot: Snapshot, kept: Ranges, writer: V1Writer, decode: Decode, stop: Stop = None) -> int:
    """Write the messages `kept`, and return their number. Raises FormatError and OSError."""
    own, found = kept.between(1, _base_end(snapshot)), 0
    if own:
        blocks = _Blocks(snapshot, own, writer, decode)
        for frame in frames_of(snapshot.path, stop, allowance(snapshot.path, snapshot.known)):
            blocks.take(frame)
        found = blocks.messages
    for message in snapshot.new_messages(True, stop) if isinstance(snapshot, ChainSnapshot) else ():
        if message.sequence in kept:
            writer.message(message)
            found += 1
    return found


class _Blocks:
    """Takes the frames of a V1 snapshot, and writes its message blocks. messages: their number so far."""

    def __init__(self, snapshot: Snapshot, kept: Ranges, writer: V1Writer, decode: Decode) -> None:
        if snapshot.index is None:
            raise ValueError("the index is unavailable")
        self._kept = kept
        self._index: StreamIndex = snapshot.index
        self._writer = writer
        self._decode = decode
        self._walker = TarWalker(lambda _name, _size: 0)
        self._position = 0
        self._member: Member | None = None
        # The content of a block that cannot be copied.
        self._content: bytearray | None = None
        self.messages = 0

    def take(self, frame: Frame) -> None:
        """Write what is to be kept of the next frame."""
        decoded: list[bytes] = []

        def decode() -> bytes:
            if not decoded:
                decoded.append(self._decode(frame))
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
                self._writer.frame(frame)
            else:
                self._writer.data(decode()[first - begin : last - begin])
            if member.offset + member.size <= end:
                self._finish(member)
        self._position = end

    def _wants(self, member: Member) -> bool:
        block = self._index.blocks.get(block_number(member.name) or 0)
        return block is not None and bool(self._kept.between(block.first, block.last))

    def _begin(self, member: Member) -> None:
        self._member = member
        number = block_number(member.name) or 0
        if number == self._writer.last_block or not self._is_clean(number):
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
        if content is not None:
            number = block_number(member.name) or 0
            kept, last = self._present(bytes(content), number, member.name)
            if kept:
                self._writer.records(number, last, kept)
            return
        self._writer.end_block(member.size)

    def _present(self, data: bytes, number: int, name: str) -> tuple[bytes, int]:
        """Return the records of the messages that are kept, and the last sequence of them."""
        if data.startswith(COMPRESSED):
            data = self._expanded(data)
        pos, end, last, newest = 0, len(data), 0, 0
        kept = []
        while pos < end:
            if end - pos < MIN_RECORD:
                raise FormatError(
                    "v1_record_invalid", "the block is truncated inside a record", f"member {name}, byte {pos}"
                )
            size, sequence, _time, _subject = RECORD_HEAD.unpack_from(data, pos)
            size &= ~HAS_HEADER
            if not MIN_RECORD <= size <= end - pos:
                raise FormatError("v1_record_invalid", f"invalid record length {size}", f"member {name}, byte {pos}")
            if not sequence & TOMBSTONE:
                # Like a server, use the first record of a sequence.
                first, last = sequence > last and not sequence & ERASED, max(last, sequence & ~ERASED)
                if first and sequence in self._kept and self._index.holds(number, sequence):
                    kept.append(data[pos : pos + size])
                    newest = sequence
            pos += size
        self.messages += len(kept)
        return b"".join(kept), newest

    def _expanded(self, data: bytes) -> bytes:
        """Decompress a block. The checksum of the last record follows the compressed part."""
        pos = read_uvarint(data, len(COMPRESSED))[1]
        frames, allowed, parts = FrameParser(), Allowance(MOST_BLOCK), []
        for frame in frames.feed(memoryview(data)[pos:-HASH_SIZE]):
            allowed.take(frame.raw_length, frame.place)
            parts.append(self._decode(frame))
        frames.finish()
        return b"".join((*parts, data[-HASH_SIZE:]))
