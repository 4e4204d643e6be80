# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compare messages with a V2 archive by the checksums of its blocks. The archive is not decoded."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import NamedTuple

from ..bounds import allowance
from ..codec.crc32c import crc32c, masked
from ..codec.s2 import Frame, decode_frame
from ..frames import Path, frames_of
from ..v2.entries import EntryParser, write_entry
from .fingerprint import Fields

_END = write_entry(b"", 0, 0, b"", b"")


class Retraced(NamedTuple):
    """same: whether all messages are equal.

    messages, size: number of compared messages, and bytes of their headers and data.
    """

    same: bool
    messages: int
    size: int


class _Encoded:
    """The messages in the encoding of the archive, with the end marker. They are produced piece by piece."""

    def __init__(self, messages: Iterable[Fields]) -> None:
        self._left = iter(messages)
        self._buffer = bytearray()
        self._ended = False
        self.messages = 0
        self.size = 0

    def take(self, count: int) -> bytes | None:
        """Return the next size bytes, or None if fewer are left."""
        buffer = self._buffer
        while len(buffer) < count:
            message = next(self._left, None)
            if message is None:
                if self._ended:
                    return None
                self._ended = True
                buffer += _END
                continue
            sequence, time_ns, subject, header, payload = message
            buffer += write_entry(subject, time_ns, sequence, header, payload)
            self.messages += 1
            self.size += len(header) + len(payload)
        taken = bytes(memoryview(buffer)[:count])
        del buffer[:count]
        return taken

    @property
    def exhausted(self) -> bool:
        """Whether everything was taken, including the end marker."""
        return self._ended and not self._buffer and next(self._left, None) is None


def retrace(path: Path, messages: Iterable[Fields], known: int = 0) -> Retraced:
    """Compare messages (sequence, time, subject, header, payload) with a valid archive.

    Blocks with the same length and CRC-32C count as equal. Raises ArchiveError and OSError.
    """
    encoded = _Encoded(messages)
    frames = frames_of(path, allowed=allowance(path, known))
    same = _begins(frames, encoded)
    while same:
        frame = next(frames, None)
        if frame is None:
            same = encoded.exhausted
            break
        block = encoded.take(frame.raw_length)
        same = block is not None and masked(crc32c(block)) == frame.crc
    return Retraced(same, encoded.messages, encoded.size)


def _begins(frames: Iterator[Frame], encoded: _Encoded) -> bool:
    """Decode the archive up to the first message, and compare the rest of that block."""
    parser, head, begin = EntryParser(headers=False, payloads=False), b"", 0
    for frame in frames:
        head += decode_frame(frame)
        for entry in parser.feed(head[len(head) - frame.raw_length :]):
            if entry.sequence or entry.is_end:
                rest = head[entry.offset - begin :]
                return encoded.take(len(rest)) == rest
        # The bytes of finished entries are not needed any more.
        head, begin = head[max(parser.offset - begin, 0) :], max(parser.offset, begin)
    return False
