# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compare the messages that a server returns with a snapshot, by encoding them as V2 entries."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Callable, NamedTuple

from ..codec.crc32c import extend, masked
from ..codec.s2 import Frame, Path, decode_frame, frames_of
from ..data import allowance
from ..reader import Snapshot
from ..v2.encode import Columns, encode_columns
from ..v2.reader import EntryParser, write_entry
from ..v2.scanner import as_entries

Fields = tuple[int, int, bytes, bytes, bytes]
_END = write_entry(b"", 0, 0, b"", b"")


def fields(snapshot: Snapshot, stop: Callable[[], bool] | None = None) -> Iterator[Fields]:
    """Return sequence, time, subject, header and payload of each message. Raises FormatError and OSError."""
    for batch in snapshot.batches(stop):
        yield from zip(batch.sequences, batch.times, batch.subjects, *batch.contents())


class Retraced(NamedTuple):
    """same: whether all messages are equal.

    messages, size: number of compared messages, and bytes of their headers and data.
    """

    same: bool
    messages: int
    size: int


class _Encoded:
    """The messages in the encoding of the snapshot, with the end marker. They are produced piece by piece."""

    def __init__(self, messages: Iterable[Columns]) -> None:
        self._left = iter(messages)
        self._rest = b""
        self._ended = False
        self.messages = 0
        self.size = 0

    def take(self, count: int) -> bytes:
        """Return the next count bytes, or all that are left."""
        pieces, size = [self._rest], len(self._rest)
        while size < count and not self._ended:
            pieces.append(self._next())
            size += len(pieces[-1])
        data = b"".join(pieces)
        self._rest = data[count:]
        return data[:count]

    def checksum(self, count: int) -> int | None:
        """Return the CRC-32C of the next count bytes, or None if fewer are left."""
        crc, piece = 0, self._rest
        while len(piece) < count:
            crc, count = extend(crc, piece), count - len(piece)
            piece = self._next()
            if not piece:
                return None
        self._rest = piece[count:]
        return extend(crc, piece[:count])

    def _next(self) -> bytes:
        """Return the next entries; empty after the end marker."""
        batch = next(self._left, None)
        if batch is None:
            end, self._ended = b"" if self._ended else _END, True
            return end
        self.messages += len(batch.sequences)
        self.size += batch.size
        return b"".join(encode_columns(*batch))

    @property
    def exhausted(self) -> bool:
        """Whether everything was taken, including the end marker."""
        return self._ended and not self._rest


def retrace(path: Path, messages: Iterable[Columns], known: int = 0) -> Retraced:
    """Compare messages with a valid V2 snapshot, which is not decoded.

    Behind the first message's block, blocks with the same length and CRC-32C count as equal. Raises FormatError and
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


def compare_decoded(
    snapshot: Snapshot, messages: Iterable[Columns], stop: Callable[[], bool] | None = None
) -> Retraced:
    """The same for any snapshot, byte by byte."""
    encoded = _Encoded(messages)
    pieces = (bytes(piece) for batch in snapshot.batches(stop) for piece, _source in as_entries(batch).pieces())
    same = all(encoded.take(len(piece)) == piece for piece in pieces) and encoded.take(len(_END) + 1) == _END
    return Retraced(same, encoded.messages, encoded.size)


def _begins(frames: Iterator[Frame], encoded: _Encoded) -> bool:
    """Decode the snapshot up to the first message, and compare the rest of that block byte by byte."""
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
