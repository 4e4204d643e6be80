# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Write increments: messages, then the moment that ends them. Files of increments can be joined without decoding."""

from __future__ import annotations

import functools
import itertools
import re
import struct
from collections.abc import Iterable, Sequence
from typing import BinaryIO

from ..codec.s2 import STORED_BLOCK, encode_frames, encode_stored, salt
from ..codec.varint import write_uvarint, write_varint
from ..v2.reader import MAGIC, Message, write_entry
from .reader import Moment

#: How each file begins. What follows can be put behind another file.
BEGIN = encode_stored(MAGIC)
# Messages that are encoded together: at least, at most, and the bytes of their headers and payloads.
_FEW, _BATCH, _BATCH_BYTES = 16, 1024, 1 << 20
_CONTINUED, _FINAL = bytes(range(128, 256)) * 2, bytes(range(128)) * 2
_size = functools.lru_cache(4096)(write_uvarint)


class TailWriter:
    """Writes one increment into an empty file. Call messages as often as needed, then finish."""

    def __init__(self, file: BinaryIO) -> None:
        self._file = file
        self._file.write(BEGIN)
        self._pieces: list[bytes] = []
        self._size = 0
        self.count = 0

    def messages(self, messages: Iterable[Message]) -> None:
        """Write the next messages. Their sequences rise."""
        rest = iter(messages)
        while batch := list(itertools.islice(rest, _BATCH)):
            if not self.count:
                self._file.write(salt())
            self.count += len(batch)
            for piece in _entries(batch):
                self._pieces.append(piece)
                self._size += len(piece)
                if self._size >= STORED_BLOCK:
                    self._flush()

    def finish(self, moment: Moment) -> int:
        """Write the moment that ends the increment, and return its position in the file."""
        self._flush()
        position = self._file.tell()
        self._pieces.append(moment.dump())
        self._flush()
        self._file.flush()
        return position

    def _flush(self) -> None:
        self._file.writelines(encode_frames(b"".join(self._pieces)))
        self._pieces, self._size = [], 0


def _entries(messages: Sequence[Message]) -> Iterable[bytes]:
    """The bytes of `write_entry` for each message. Small messages are encoded column by column, without a loop."""
    sequences, times, texts, headers, sizes, payloads = zip(*messages)
    subjects = [text.encode("utf-8", "surrogateescape") for text in texts]
    bodies = [one or b"" for one in payloads]
    small = len(messages) >= _FEW and sum(sizes) + sum(map(len, headers)) <= _BATCH_BYTES
    stamps = _stamps(times, sequences) if small else None
    if stamps is None:
        return map(write_entry, subjects, times, sequences, headers, bodies)
    lengths = [map(_size, map(len, column)) for column in (subjects, headers, bodies)]
    columns = (lengths[0], stamps, lengths[1], lengths[2], subjects, headers, bodies)
    parts = [b""] * (len(columns) * len(messages))
    for at, column in enumerate(columns):
        parts[at :: len(columns)] = column
    return (b"".join(parts),)


def _stamps(times: Sequence[int], sequences: Sequence[int]) -> list[bytes] | None:
    """The varints of each time and sequence; `None` unless all have the same lengths, and at most 63 bits."""
    earliest, latest, highest, count = min(times), max(times), max(sequences), len(times)
    widths = len(write_varint(earliest)), len(write_uvarint(min(sequences)))
    uniform = widths == (len(write_varint(latest)), len(write_uvarint(highest)))
    if not uniform or earliest < 0 or max(2 * latest, highest) >> 63:
        return None
    stride, at = sum(widths), 0
    table = bytearray(stride * count)
    for column, zigzag, width in zip((times, sequences), (1, 0), widths):
        # One integer holds the column in lanes of 64 bits, so one shift yields the next 7 bits of every number.
        lanes = int.from_bytes(struct.pack(f"<{count}Q", *column), "little") << zigzag
        for byte in range(width):
            lowest = (lanes >> 7 * byte).to_bytes(8 * count, "little")[::8]
            table[at + byte :: stride] = lowest.translate(_CONTINUED if byte + 1 < width else _FINAL)
        at += width
    return re.findall(b"(?s).{%d}" % stride, table)
