# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Go's integers of variable length, with at most 64 bits."""

from __future__ import annotations

from typing import Union

Buffer = Union[bytes, bytearray, memoryview]

_MOST_BITS = 70
_TOO_LONG = "a number of more than 64 bits"
_LIMIT = 1 << 64
_SHORT = [bytes((value,)) for value in range(128)]


def read_uvarint(data: Buffer, pos: int) -> tuple[int, int]:
    """Return (value, position after it). Raises IndexError if data ends too early, ValueError for more than 64 bits."""
    byte = data[pos]
    value = byte & 0x7F
    shift = 7
    while byte >= 0x80:
        if shift == _MOST_BITS:
            raise ValueError(_TOO_LONG)
        pos += 1
        byte = data[pos]
        value |= (byte & 0x7F) << shift
        shift += 7
    if value >= _LIMIT:
        raise ValueError(_TOO_LONG)
    return value, pos + 1


def read_varint(data: Buffer, pos: int) -> tuple[int, int]:
    """Read a signed number in zigzag form. Return value and errors are those of read_uvarint."""
    value, pos = read_uvarint(data, pos)
    return (value >> 1) ^ -(value & 1), pos


def write_uvarint(value: int) -> bytes:
    """Encode value, from 0 to 2**64 - 1."""
    if value < 0x80:
        return _SHORT[value]
    if value < 0x4000:
        return bytes((value & 0x7F | 0x80, value >> 7))
    if value < 0x200000:
        return bytes((value & 0x7F | 0x80, value >> 7 & 0x7F | 0x80, value >> 14))
    if 1 << 56 <= value < 1 << 63:
        # Times have this length. Move the lower 56 bits apart, seven to each byte, in three steps.
        low = (value & 0xFFFFFFF) | (value & 0xFFFFFFF0000000) << 4
        low = (low & 0x3FFF00003FFF) | (low & 0xFFFC0000FFFC000) << 2
        low = (low & 0x7F007F007F007F) | (low & 0x3F803F803F803F80) << 1
        return (low | 0x8080808080808080).to_bytes(8, "little") + _SHORT[value >> 56]
    out = bytearray()
    while value >= 0x80:
        out.append(value & 0x7F | 0x80)
        value >>= 7
    out.append(value)
    return bytes(out)


def write_varint(value: int) -> bytes:
    """Encode a signed number of 64 bits in zigzag form."""
    return write_uvarint(value << 1 if value >= 0 else (-value << 1) - 1)
