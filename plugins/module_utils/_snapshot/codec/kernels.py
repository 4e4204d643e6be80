# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The inner loops for numba to compile. compiling.py says what they may use.

Nothing checks an index here, so each loop compares its positions with the sizes that it gets.
"""

from __future__ import annotations

from typing import Any

MOST_CONTENT = 1 << 26
MOST_NAME = 65535
#: Numbers in a row of places, and in totals; see entries.
COLUMNS, TOTALS = 4, 11


def byte(data: Any, pos: int) -> Any:
    """Return a byte as a number with a sign. numba would compute without one."""
    return data[pos] & 0xFF


def copy(src: Any, start: int, out: Any, at: int, length: int) -> None:
    """Copy bytes, the first one first."""
    for index in range(length):
        out[at + index] = src[start + index]


#: The functions that the loops call.
HELPERS = (byte, copy)


def decode_tags(src: Any, pos: int, end: int, out: Any, wanted: int) -> int:  # noqa: C901 - one loop, for the compiler
    """Decode src from pos to end into out. Return 0 if that gives exactly wanted bytes, else 1."""
    done = 0
    offset = 0
    while done < wanted:
        if pos >= end:
            return 1
        tag = byte(src, pos)
        kind = tag & 3
        if kind == 0:
            length = (tag >> 2) + 1
            pos += 1
            if length > 60:
                extra = length - 60
                if pos + extra > end:
                    return 1
                length = 1
                for index in range(extra):
                    length += byte(src, pos + index) << (8 * index)
                pos += extra
            if pos + length > end or done + length > wanted:
                return 1
            copy(src, pos, out, done, length)
            pos += length
            done += length
            continue
        if kind == 1:
            if pos + 2 > end:
                return 1
            near = (tag & 0xE0) << 3 | byte(src, pos + 1)
            length = ((tag >> 2) & 7) + 4
            pos += 2
            if near:
                offset = near
            elif length > 8:
                extra = length - 8
                if pos + extra > end:
                    return 1
                length = 8 if extra == 1 else 260 if extra == 2 else 65540
                for index in range(extra):
                    length += byte(src, pos + index) << (8 * index)
                pos += extra
        elif kind == 2:
            if pos + 3 > end:
                return 1
            length = (tag >> 2) + 1
            offset = byte(src, pos + 1) | byte(src, pos + 2) << 8
            pos += 3
        else:
            if pos + 5 > end:
                return 1
            length = (tag >> 2) + 1
            offset = 0
            for index in range(4):
                offset |= byte(src, pos + 1 + index) << (8 * index)
            pos += 5
        if offset <= 0 or offset > done or done + length > wanted:
            return 1
        copy(out, done - offset, out, done, length)
        done += length
    return 0 if pos == end else 1


def entries(  # noqa: C901 - one loop, for the compiler
    data: Any, pos: int, end: int, least: int, most: int, places: Any, rows: int, totals: Any
) -> int:
    """Count valid entries from pos on, until one is invalid or places has no more rows. Return the position after them.

    - places: rows of position, start and end of the name, hash of the name.
    - totals: count, bytes of headers and payloads, bytes of names, entries with headers, largest content, its sequence.
      Then follows room for the five numbers of an entry.
    """
    count = 0
    while pos < end and count < rows:
        cursor = pos
        for field in range(5):
            value = shift = 0
            while True:
                # Except for times, the plain code reads longer numbers.
                if cursor >= end or (shift > 49 and field != 1):
                    return pos
                part = byte(data, cursor)
                cursor += 1
                if field != 1:
                    value |= (part & 0x7F) << shift
                if shift == 63 and part > 1:  # more than 64 bits
                    return pos
                shift += 7
                if part < 0x80:
                    break
            totals[6 + field] = value
        name, sequence, header = totals[6], totals[8], totals[9]
        content = header + totals[10]
        if name > MOST_NAME or content > MOST_CONTENT or cursor + name + content > end:
            return pos
        if sequence < least or sequence > most:
            return pos
        mixed = 0x4BF29CE484222325
        for index in range(cursor, cursor + name):
            mixed = ((mixed ^ byte(data, index)) * 0x100000001B3) & 0x7FFFFFFFFFFFFFFF
        row = count * COLUMNS
        places[row], places[row + 1], places[row + 2], places[row + 3] = pos, cursor, cursor + name, mixed
        least = sequence + 1
        totals[1] += content
        totals[2] += name
        if header > 0:
            totals[3] += 1
        if content > totals[4]:
            totals[4], totals[5] = content, sequence
        count += 1
        totals[0] = count
        pos = cursor + name + content
    return pos
