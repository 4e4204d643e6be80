# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Write a V1 snapshot, which servers of every version restore.

It has no msgs/index.db. Servers then build the index from the message blocks.
"""

from __future__ import annotations

from array import array
from typing import Any, BinaryIO

from ..._base.times import parse_ns
from ..codec.highway import key_of
from ..codec.s2 import S2_IDENTIFIER, Frame, salt, stored_frames
from ..codec.signing import HASH, Signer
from ..reader import Consumer
from ..rewrite.stream_meta import StreamMeta
from ..v2.reader import Message
from .encode import TAR_BLOCK, encode_consumer_positions, meta_members, tar_member
from .reader import ERASED, HAS_HEADER, RECORD_HEAD

_ROOM = bytes(HASH)
#: Servers keep one block in memory at a time, and write at most 8 MiB into one.
_BLOCK = 4 * 1024 * 1024
# A server notes each missing sequence inside a block. Between blocks, missing sequences cost nothing.
_MOST_GAP = 100_000


class V1Writer:
    """Writes into an empty file, from start to end. Call message for each message, then finish.

    One message block is in memory. S2 blocks are stored without compression, which every reader accepts.
    """

    def __init__(self, file: BinaryIO, meta: StreamMeta, time_ns: int, signer: Signer | None = None) -> None:
        self._file = file
        self._stream = meta.config["name"]
        self._time_ns = time_ns
        self._signer = signer or Signer()
        self._number = 0
        self._last = 0
        self._pieces: list[bytes] = []
        self._rows = array("q")
        self._size = 0
        self._signed = b""
        self._file.write(S2_IDENTIFIER + salt())
        created = {"Created": meta.created} if meta.created else {}
        self._members(meta_members("", self._stream, {**created, **meta.config}))

    def message(self, message: Message) -> None:
        """Write the next message. Sequences must rise."""
        sequence, time_ns, text, header, _size, payload = message
        if self._size >= _BLOCK or sequence > self._last + _MOST_GAP:
            self._flush()
        self._last = sequence
        subject = text.encode("utf-8", "surrogateescape")
        self._record(sequence, time_ns, subject, header, payload or b"")

    @property
    def last_block(self) -> int:
        """The number of the last block so far."""
        return self._number + bool(self._size)

    def can_follow(self, number: int, first: int) -> bool:
        """Return whether records of this block can come next, from a sequence on. Their checksums have its number."""
        continues = bool(self._signed) and not self._size and first <= self._last + _MOST_GAP
        return number > self.last_block or (number == self.last_block and continues)

    def records(self, number: int, last: int, data: bytes) -> None:
        """Write some records of a block from another snapshot of this stream. More of the same block may follow."""
        if number != self._number:
            self._flush()
        self._number, self._last = number, last
        self._signed += data

    def begin_block(self, number: int, last: int, size: int) -> None:
        """Begin a message block from another snapshot of this stream, which keeps its number. last: its last message.

        Give its content to data and frame, then call end_block.
        """
        self._flush()
        self._number, self._last = number, last
        self._write(tar_member(f"msgs/{number}.blk", size, self._time_ns))

    def data(self, data: bytes) -> None:
        """Write a part of a block."""
        self._write(data)

    def frame(self, frame: Frame) -> None:
        """Write a part of a block that is already encoded."""
        self._file.writelines(frame.whole)

    def end_block(self, size: int) -> None:
        """End a block of this size."""
        self._write(bytes(-size % TAR_BLOCK))

    def finish(self, state: dict[str, Any], consumers: tuple[Consumer, ...]) -> None:
        """Write what comes after the messages. state: of the stream, with last_seq and last_ts."""
        self._flush()
        if state["last_seq"] > self._last:
            # The stream's last messages were deleted. An erased record keeps their place, and the time of the last one.
            self._record(state["last_seq"] | ERASED, parse_ns(state["last_ts"]), b"", b"", b"")
            self._flush()
        for one in consumers:
            place = f"obs/{one.name}/"
            members = meta_members(place, f"{self._stream}/{one.name}", {"Name": one.name, **one.config})
            self._members([*members, (f"{place}o.dat", encode_consumer_positions(one.state, self._time_ns))])
        self._write(bytes(2 * TAR_BLOCK))
        self._file.flush()

    def _record(self, sequence: int, time_ns: int, subject: bytes, header: bytes, payload: bytes) -> None:
        size = RECORD_HEAD.size + len(subject) + len(payload) + HASH
        if header:
            size += 4 + len(header)
            head = RECORD_HEAD.pack(size | HAS_HEADER, sequence, time_ns, len(subject))
            self._pieces += (head, subject, len(header).to_bytes(4, "little"), header, payload, _ROOM)
        else:
            self._pieces += (RECORD_HEAD.pack(size, sequence, time_ns, len(subject)), subject, payload, _ROOM)
        self._rows.extend((self._size, size, len(subject), 1 if header else 0))
        self._size += size

    def _flush(self) -> None:
        if self._signed:
            self._members([(f"msgs/{self._number}.blk", self._signed)])
            self._signed = b""
        if not self._size:
            return
        self._number += 1
        block = bytearray().join(self._pieces)
        self._signer.sign(block, self._rows, key_of(self._stream, self._number))
        self._members([(f"msgs/{self._number}.blk", block)])
        self._pieces, self._rows, self._size = [], array("q"), 0

    def _members(self, members: list[tuple[str, bytes]] | list[tuple[str, bytearray]]) -> None:
        parts: list[bytes | bytearray] = []
        for name, content in members:
            parts += (tar_member(name, len(content), self._time_ns), content, bytes(-len(content) % TAR_BLOCK))
        self._write(b"".join(parts))

    def _write(self, data: bytes) -> None:
        self._file.writelines(stored_frames(data))
