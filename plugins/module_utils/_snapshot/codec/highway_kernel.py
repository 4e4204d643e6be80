# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The loop of highway.py over the records of a message block, for numba to compile."""

from __future__ import annotations

from typing import Any, Callable

from .highway import MUL0, MUL1
from .kernels import COLUMNS, CONTENT, END, HASH_SIZE, START, SUBJECT, SUBJECT_END, copy

(M0, M1, M2, M3), (N0, N1, N2, N3) = MUL0, MUL1


def u64(value: Any) -> Any:
    """The compiler replaces this with a cast to an unsigned integer of 64 bits."""
    raise NotImplementedError(f"{value} can only be converted in compiled code")


def zipped(a: Any, b: Any) -> Any:
    even = (
        (((a & u64(0xFF000000)) | (b & u64(0xFF00000000))) >> u64(24))
        | (((a & u64(0xFF0000000000)) | (b & u64(0xFF000000000000))) >> u64(16))
        | (a & u64(0xFF0000))
        | ((a & u64(0xFF00)) << u64(32))
        | ((b & u64(0xFF00000000000000)) >> u64(8))
        | (a << u64(56))
    )
    odd = (
        (((b & u64(0xFF000000)) | (a & u64(0xFF00000000))) >> u64(24))
        | (b & u64(0xFF0000))
        | ((b & u64(0xFF0000000000)) >> u64(16))
        | ((b & u64(0xFF00)) << u64(24))
        | ((a & u64(0xFF000000000000)) >> u64(8))
        | ((b & u64(0xFF)) << u64(48))
        | (a & u64(0xFF00000000000000))
    )
    return even, odd


def rotated(lane: Any, by: Any) -> Any:
    """Rotate both halves of a lane."""
    low, half = u64(0xFFFFFFFF), u64(32)
    high, lower, other = lane >> half, lane & low, half - by
    return ((((high << by) | (high >> other)) & low) << half) | (((lower << by) | (lower >> other)) & low)


def hashed(words: Any, size: int, key: Any) -> Any:
    # Plain variables stay in the processor's registers. An array would be slower.
    low, half = u64(0xFFFFFFFF), u64(32)
    m0, m1, m2, m3 = u64(M0), u64(M1), u64(M2), u64(M3)
    n0, n1, n2, n3 = u64(N0), u64(N1), u64(N2), u64(N3)
    a0, a1, a2, a3 = m0 ^ key[0], m1 ^ key[1], m2 ^ key[2], m3 ^ key[3]
    b0, b1 = n0 ^ ((key[0] >> half) | (key[0] << half)), n1 ^ ((key[1] >> half) | (key[1] << half))
    b2, b3 = n2 ^ ((key[2] >> half) | (key[2] << half)), n3 ^ ((key[3] >> half) | (key[3] << half))
    whole, rest = size >> 5, size & 31
    steps = whole + (1 if rest else 0)
    for step in range(steps + 4):
        if step < steps:
            if step == whole:
                by = u64(rest)
                both = (by << half) + by
                a0, a1, a2, a3 = a0 + both, a1 + both, a2 + both, a3 + both
                b0, b1, b2, b3 = rotated(b0, by), rotated(b1, by), rotated(b2, by), rotated(b3, by)
            l0, l1, l2, l3 = words[4 * step], words[4 * step + 1], words[4 * step + 2], words[4 * step + 3]
        else:
            l0, l1 = (a2 >> half) | (a2 << half), (a3 >> half) | (a3 << half)
            l2, l3 = (a0 >> half) | (a0 << half), (a1 >> half) | (a1 << half)
        b0, b1, b2, b3 = b0 + m0 + l0, b1 + m1 + l1, b2 + m2 + l2, b3 + m3 + l3
        m0, m1 = m0 ^ (b0 & low) * (a0 >> half), m1 ^ (b1 & low) * (a1 >> half)
        m2, m3 = m2 ^ (b2 & low) * (a2 >> half), m3 ^ (b3 & low) * (a3 >> half)
        a0, a1, a2, a3 = a0 + n0, a1 + n1, a2 + n2, a3 + n3
        n0, n1 = n0 ^ (a0 & low) * (b0 >> half), n1 ^ (a1 & low) * (b1 >> half)
        n2, n3 = n2 ^ (a2 & low) * (b2 >> half), n3 ^ (a3 & low) * (b3 >> half)
        even, odd = zipped(b0, b1)
        a0, a1 = a0 + even, a1 + odd
        even, odd = zipped(b2, b3)
        a2, a3 = a2 + even, a3 + odd
        even, odd = zipped(a0, a1)
        b0, b1 = b0 + even, b1 + odd
        even, odd = zipped(a2, a3)
        b2, b3 = b2 + even, b3 + odd
    return a0 + b0 + m0 + n0


def clear(room: Any, start: int, end: int) -> None:
    for pos in range(start, end):
        room[pos] = 0


def last_packet(room: Any, size: int) -> None:
    """Bring the bytes after the last 32 into the order that the hash wants."""
    tail, begin = size & 3, size - (size & 31)
    even = size - tail
    if size & 16:
        a, b, c, d = room[size - 4], room[size - 3], room[size - 2], room[size - 1]
        clear(room, even, begin + 32)
        room[begin + 28], room[begin + 29], room[begin + 30], room[begin + 31] = a, b, c, d
    elif tail:
        a, b, c = room[even], room[even + (tail >> 1)], room[size - 1]
        clear(room, even, begin + 32)
        room[begin + 16], room[begin + 17], room[begin + 18] = a, b, c
    else:
        clear(room, even, begin + 32)


def hashes(data: Any, rows: Any, count: int, key: Any, room: Any, words: Any, sign: int, wrong: Any) -> int:
    """Write the checksum into each record if sign is set. Otherwise set wrong to 1 for the records with another one.

    room, words: the same memory as bytes and as numbers. It is 32 bytes larger than the largest record.
    """
    for index in range(count):
        row = index * COLUMNS
        subject, content, end = rows[row + SUBJECT_END] - rows[row + SUBJECT], rows[row + CONTENT], rows[row + END]
        total = 16 + subject + content
        copy(data, rows[row + START] + 4, room, 0, 16)
        copy(data, rows[row + SUBJECT], room, 16, subject)
        copy(data, end - HASH_SIZE - content, room, 16 + subject, content)
        if total & 31:
            last_packet(room, total)
        words[0] = hashed(words, total, key)
        if sign:
            copy(room, 0, data, end - HASH_SIZE, HASH_SIZE)
        copy(data, end - HASH_SIZE, room, HASH_SIZE, HASH_SIZE)
        wrong[index] = 0 if words[0] == words[1] else 1
    return 0


#: As in kernels.py.
HELPERS = (zipped, rotated, hashed, clear, last_packet)
KERNELS: dict[Callable[..., int], str] = {hashes: "BqnQBQnB"}
