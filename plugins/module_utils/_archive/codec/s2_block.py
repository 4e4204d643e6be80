# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Decode one compressed block in pure Python: the tags of Snappy, and the repeat tag of S2."""

from __future__ import annotations

import struct
from typing import Union

from ..errors import ArchiveError

Buffer = Union[bytes, bytearray, memoryview]

#: The largest block of S2, in decoded bytes.
MAX_BLOCK = 4 * 1024 * 1024
_LENGTH_BYTES = 5


def raw_length(payload: Buffer) -> tuple[int, int]:
    """Return (decoded length, bytes it took) from the start of a block. Nothing is decoded.

    Raises ArchiveError s2_frame_invalid if the length is cut off or above MAX_BLOCK.
    """
    value = shift = 0
    for index, byte in enumerate(payload[:_LENGTH_BYTES]):
        value |= (byte & 0x7F) << shift
        if byte < 0x80:
            if value > MAX_BLOCK:
                raise ArchiveError("s2_frame_invalid", f"a block claims {value} bytes, {MAX_BLOCK} are allowed")
            return value, index + 1
        shift += 7
    raise ArchiveError("s2_frame_invalid", "a block without a valid length")


def _invalid(what: str) -> ArchiveError:
    return ArchiveError("s2_block_invalid", f"a compressed block does not decode: {what}")


# The meaning of each tag byte; 0 for a tag of another kind. A list is faster than a computation.
_INLINE = [(tag >> 2) + 2 if tag & 3 == 0 and tag >> 2 < 60 else 0 for tag in range(256)]
_FAR = [(tag >> 2) + 1 if tag & 3 == 2 else 0 for tag in range(256)]
_WIDE = [(tag >> 2) + 1 if tag & 3 == 3 else 0 for tag in range(256)]
_NEAR_LENGTH = [(tag >> 2 & 7) + 4 for tag in range(256)]
_NEAR_OFFSET = [(tag & 0xE0) << 3 for tag in range(256)]
_HIGH = [byte << 8 for byte in range(256)]
_WIDE_OFFSET = struct.Struct("<xI").unpack_from
_LONGEST_NEAR = 8
# A repeat's length by the number of bytes that hold it.
_REPEAT_BASE = (0, 8, 260, 65540)
# Bytes of tags between two looks at the decoded size. Without long repeats they become 1.5 MB at most.
_STRETCH = 16 * 1024
_OUTSIDE = "a copy of nothing, from before the start or past the end"


def decode_block(payload: Buffer) -> bytes:
    """Return the decoded bytes of a block.

    Raises ArchiveError s2_block_invalid if a tag points outside the block, s2_frame_invalid for a wrong length.
    """
    src = bytes(payload)
    wanted, pos = raw_length(src)
    out, offset = bytearray(), 0
    try:
        while pos < len(src) and len(out) < wanted:
            pos, offset = _decode_tags(src, pos, offset, out, wanted)
    except (IndexError, struct.error):
        raise _invalid("a tag is cut off") from None
    if pos != len(src) or len(out) != wanted:
        raise _invalid(f"it does not fill the {wanted} bytes announced")
    return bytes(out)


def _decode_tags(  # noqa: C901 - a call for each tag would cost a third more time
    src: bytes, pos: int, offset: int, out: bytearray, wanted: int
) -> tuple[int, int]:
    """Append what a stretch of tags stands for. Return the position after them, and the offset of the last copy."""
    inline, far, wide, high = _INLINE, _FAR, _WIDE, _HIGH
    end, before = min(len(src), pos + _STRETCH), len(out)
    while pos < end:
        tag = src[pos]
        if size := inline[tag]:
            out += src[pos + 1 : (pos := pos + size)]
            if pos >= end:
                break
            # Nearly every literal is followed by a copy. Reading it here saves one round of the loop.
            tag = src[pos]
        if length := far[tag]:
            offset = src[pos + 1] + high[src[pos + 2]]
            pos += 3
        elif length := wide[tag]:
            (offset,) = _WIDE_OFFSET(src, pos)
            pos += 5
        elif tag & 1:
            near = _NEAR_OFFSET[tag] + src[pos + 1]
            length = _NEAR_LENGTH[tag]
            pos += 2
            if near:
                offset = near
            elif length == _LONGEST_NEAR + 1:
                length = src[pos] + _LONGEST_NEAR
                pos += 1
            elif length > _LONGEST_NEAR:
                extra = length - _LONGEST_NEAR
                length = int.from_bytes(src[pos : (pos := pos + extra)], "little") + _REPEAT_BASE[extra]
                if len(out) + length > wanted:
                    raise _invalid(_OUTSIDE)
        else:
            length = tag >> 2
            pos += 1
            if length >= 60:
                length = int.from_bytes(src[pos : (pos := pos + length - 59)], "little")
            out += src[pos : (pos := pos + length + 1)]
            continue
        if length < offset and (offset <= before or offset <= len(out)):
            out += out[-offset : length - offset]
        else:
            _overlapping(out, offset, length)
    return pos, offset


def _overlapping(out: bytearray, offset: int, length: int) -> None:
    """Append length bytes from offset bytes back. They overlap the new bytes, so a pattern repeats."""
    if not 0 < offset <= len(out):
        raise _invalid(_OUTSIDE)
    pattern = bytes(out[-offset:])
    times, rest = divmod(length, len(pattern))
    out += pattern * times
    out += pattern[:rest]
