# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The checksums of messages in a V1 snapshot: HighwayHash with 64 bits, stored after each record.

If a record is damaged on the server's disk, the server copies it into the snapshot unchanged. Only this checksum shows
the damage.
"""

from __future__ import annotations

import hashlib
import struct

_MASK = (1 << 64) - 1
_LOW = (1 << 32) - 1
MUL0 = (0xDBE6D5D5FE4CCE2F, 0xA4093822299F31D0, 0x13198A2E03707344, 0x243F6A8885A308D3)
MUL1 = (0x3BD39E10CB0EF593, 0xC0ACF169B5F18A8C, 0xBE5466CF34E90C6C, 0x452821E638D01377)
_LANES = struct.Struct("<4Q")
_PACKET = 32


def key_of(stream: str, block: int) -> tuple[int, ...]:
    """Return the hash key for the records of a block."""
    return key_of_text(f"{stream}-{block}")


def key_of_text(text: str) -> tuple[int, ...]:
    """Return the hash key that servers make of a name."""
    return _LANES.unpack(hashlib.sha256(text.encode("utf-8", "surrogateescape")).digest())


def highway64(data: bytes | bytearray, key: tuple[int, ...]) -> int:
    """Return the HighwayHash of 64 bits. key: four numbers of 64 bits."""
    state = [
        *(m ^ k for m, k in zip(MUL0, key)),
        *(m ^ ((k >> 32) | (k << 32) & _MASK) for m, k in zip(MUL1, key)),
        *MUL0,
        *MUL1,
    ]
    whole = len(data) - len(data) % _PACKET
    for lanes in _LANES.iter_unpack(data[:whole]):
        _update(state, *lanes)
    if whole < len(data):
        _remainder(state, data[whole:])
    for _round in range(4):
        one, two, three, four = ((v >> 32) | (v << 32) & _MASK for v in state[:4])
        _update(state, three, four, one, two)
    return (state[0] + state[4] + state[8] + state[12]) & _MASK


def _remainder(state: list[int], rest: bytes | bytearray) -> None:
    size = len(rest)
    for lane in range(4):
        state[lane] = (state[lane] + (size << 32) + size) & _MASK
        high, low = state[4 + lane] >> 32, state[4 + lane] & _LOW
        high, low = (((half << size) | (half >> (32 - size))) & _LOW for half in (high, low))
        state[4 + lane] = high << 32 | low
    _update(state, *_LANES.unpack(last_packet(rest)))


def last_packet(rest: bytes | bytearray) -> bytes:
    """Return the packet for the last bytes of a text, fewer than 32, in the order that the hash wants."""
    size = len(rest)
    tail = size & 3
    packet = bytearray(_PACKET)
    even = size - tail
    packet[:even] = rest[:even]
    if size & 16:
        packet[28:32] = rest[size - 4 :]
    elif tail:
        packet[16:19] = bytes((rest[even], rest[even + (tail >> 1)], rest[even + tail - 1]))
    return bytes(packet)


def _update(state: list[int], *lanes: int) -> None:
    v0, v1, mul0, mul1 = state[:4], state[4:8], state[8:12], state[12:]
    for lane in range(4):
        v1[lane] = (v1[lane] + mul0[lane] + lanes[lane]) & _MASK
        mul0[lane] ^= (v1[lane] & _LOW) * (v0[lane] >> 32)
        v0[lane] = (v0[lane] + mul1[lane]) & _MASK
        mul1[lane] ^= (v0[lane] & _LOW) * (v1[lane] >> 32)
    for here, there in ((v0, v1), (v1, v0)):
        for lane in (0, 2):
            a, b = there[lane], there[lane + 1]
            here[lane] = (
                here[lane]
                + (((a & 0xFF000000) | (b & 0xFF00000000)) >> 24)
                + (((a & 0xFF0000000000) | (b & 0xFF000000000000)) >> 16)
                + (a & 0xFF0000)
                + ((a & 0xFF00) << 32)
                + ((b & 0xFF00000000000000) >> 8)
                + ((a & 0xFF) << 56)
            ) & _MASK
            here[lane + 1] = (
                here[lane + 1]
                + (((b & 0xFF000000) | (a & 0xFF00000000)) >> 24)
                + (b & 0xFF0000)
                + ((b & 0xFF0000000000) >> 16)
                + ((b & 0xFF00) << 24)
                + ((a & 0xFF000000000000) >> 8)
                + ((b & 0xFF) << 48)
                + (a & 0xFF00000000000000)
            ) & _MASK
    state[:] = (*v0, *v1, *mul0, *mul1)
