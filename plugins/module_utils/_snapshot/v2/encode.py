# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Encodes many messages as V2 entries in plain Python."""

from __future__ import annotations

import functools
import re
import struct
from collections.abc import Iterable, Sequence
from typing import NamedTuple

from ..codec.varint import write_uvarint, write_varint
from .reader import Message, write_entry

# Messages that are encoded together: at least, and the bytes of their headers and payloads at most.
_FEW, _BATCH_BYTES = 16, 4 << 20
_CONTINUED, _FINAL = bytes(range(128, 256)) * 2, bytes(range(128)) * 2
_size = functools.lru_cache(4096)(write_uvarint)


class Columns(NamedTuple):
    """The arguments of `encode_columns`."""

    sequences: Sequence[int]
    times: Sequence[int]
    subjects: Sequence[bytes]
    headers: Sequence[bytes]
    payloads: Sequence[bytes]

    @property
    def size(self) -> int:
        """The bytes of all headers and payloads."""
        return sum(map(len, self.headers)) + sum(map(len, self.payloads))


def encode_messages(messages: Sequence[Message]) -> Iterable[bytes]:
    """`encode_columns` for at least one message."""
    sequences, times, texts, headers, _sizes, payloads = zip(*messages)
    subjects = [text.encode("utf-8", "surrogateescape") for text in texts]
    return encode_columns(sequences, times, subjects, headers, [one or b"" for one in payloads])


def encode_columns(
    sequences: Sequence[int],
    times: Sequence[int],
    subjects: Sequence[bytes],
    headers: Sequence[bytes],
    bodies: Sequence[bytes],
) -> Iterable[bytes]:
    """The bytes of `write_entry` for each message. Small messages are encoded column by column, without a loop."""
    small = len(times) >= _FEW and sum(map(len, bodies)) + sum(map(len, headers)) <= _BATCH_BYTES
    stamps = _stamps(times, sequences) if small else None
    if stamps is None:
        return map(write_entry, subjects, times, sequences, headers, bodies)
    lengths = [map(_size, map(len, column)) for column in (subjects, headers, bodies)]
    columns = (lengths[0], stamps, lengths[1], lengths[2], subjects, headers, bodies)
    parts = [b""] * (len(columns) * len(times))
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
