# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compare messages with a V2 archive by the checksums of its blocks. The archive is not decoded."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import NamedTuple

from ..bounds import allowance
from ..codec.crc32c import extend, masked
from ..codec.s2 import Frame, decode_frame
from ..frames import Path, frames_of
from ..v2.entries import EntryParser, write_entry
from .fingerprint import Fields

_END = write_entry(b"", 0, 0, b"", b"")
# So many bytes are still in the processor's cache when their checksum is computed.
_PIECE = 128 * 1024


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
        self._rest = b""
        self._ended = False
        self.messages = 0
        self.size = 0

    def take(self, count: int) -> bytes:
        """Return the next count bytes, or all that are left."""
        if len(self._rest) < count:
            self._rest += self._next(count - len(self._rest))
        taken, self._rest = self._rest[:count], self._rest[count:]
        return taken

    def checksum(self, count: int) -> int | None:
        """Return the CRC-32C of the next count bytes, or None if fewer are left."""
        crc, piece = 0, self._rest
        while len(piece) < count:
            crc, count = extend(crc, piece), count - len(piece)
            piece = self._next(min(count, _PIECE))
            if not piece:
                return None
        self._rest = piece[count:]
        return extend(crc, piece[:count])

    def _next(self, least: int) -> bytes:
        """Return the next entries, until they have least bytes; empty after the end marker."""
        entries = []
        for sequence, time_ns, subject, header, payload in self._left:
            entries.append(write_entry(subject, time_ns, sequence, header, payload))
            self.messages += 1
            self.size += len(header) + len(payload)
            least -= len(entries[-1])
            if least <= 0:
                break
        else:
            entries += [] if self._ended else [_END]
            self._ended = True
        return b"".join(entries)

    @property
    def exhausted(self) -> bool:
        """Whether everything was taken, including the end marker."""
        return self._ended and not self._rest


def retrace(path: Path, messages: Iterable[Fields], known: int = 0) -> Retraced:
    """Compare messages (sequence, time, subject, header, payload) with a valid archive.

    Behind the first message's block, blocks with the same length and CRC-32C count as equal. Raises ArchiveError and
    OSError.
    """
    encoded = _Encoded(messages)
    frames = frames_of(path, allowed=allowance(path, known))
    same = _begins(frames, encoded)
    while same:
        frame = next(frames, None)
        if frame is None:
            same = encoded.exhausted
            break
        crc = encoded.checksum(frame.raw_length)
        same = crc is not None and masked(crc) == frame.crc
    return Retraced(same, encoded.messages, encoded.size)


def _begins(frames: Iterator[Frame], encoded: _Encoded) -> bool:
    """Decode the archive up to the first message, and compare the rest of that block byte by byte."""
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
