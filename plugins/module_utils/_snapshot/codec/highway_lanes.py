# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""HighwayHash of many texts at once, in plain Python: ten times as fast as highway.py.

The four lanes of 64 bits of all texts stand side by side in one long integer. So one operation works on all of them.
Bytes change places with bytes.translate: the data is the table, and the places are the text.
"""

from __future__ import annotations

from array import array
from collections.abc import Sequence
from operator import mul

from .highway import MUL0, MUL1, last_packet

_PACKET = 32
_TABLE = 256
# For two lanes, the places that their bytes come from.
_ZIPPED = (3, 12, 2, 5, 14, 1, 15, 0, 11, 4, 10, 13, 9, 6, 8, 7)
# For the last rounds: lanes 2, 3, 0 and 1, with their halves exchanged.
_TURNED = (20, 21, 22, 23, 16, 17, 18, 19, 28, 29, 30, 31, 24, 25, 26, 27, 4, 5, 6, 7, 0, 1, 2, 3, 12, 13, 14, 15, 8, 9)


def _places(order: Sequence[int]) -> bytes:
    return bytes(start + place for start in range(0, _TABLE, len(order)) for place in order)


_ZIP = _places(_ZIPPED)
_TURN = _places((*_TURNED, 10, 11))


def _moved(data: bytes, places: bytes) -> int:
    size = len(data)
    data += bytes(-size % _TABLE)
    parts = [places.translate(data[pos : pos + _TABLE]) for pos in range(0, len(data), _TABLE)]
    return int.from_bytes(b"".join(parts)[:size], "little")


class _Lanes:
    """The states of some texts. A text has four lanes in each of the four numbers."""

    def __init__(self, key: Sequence[int], count: int) -> None:
        turned = [(lane >> 32) | (lane << 32) & 0xFFFFFFFFFFFFFFFF for lane in key]
        rows = ([m ^ k for m, k in zip(MUL0, key)], [m ^ k for m, k in zip(MUL1, turned)], MUL0, MUL1)
        self.numbers = [int.from_bytes(array("Q", row).tobytes() * count, "little") for row in rows]
        self.size = count * _PACKET
        # Without their highest bits, lanes can be added without a carry into the next one.
        self._rest = int.from_bytes((b"\xff" * 7 + b"\x7f") * 4 * count, "little")
        self._high = int.from_bytes((bytes(7) + b"\x80") * 4 * count, "little")

    def add(self, one: int, other: int) -> int:
        """Add each lane to its lane, modulo 2 to the power of 64."""
        rest = self._rest
        return ((one & rest) + (other & rest)) ^ ((one ^ other) & self._high)

    def update(self, packets: int) -> None:
        """Take the next 32 bytes of each text."""
        v0, v1, mul0, mul1 = self.numbers
        size, add = self.size, self.add
        high = array("I", v0.to_bytes(size, "little"))[1::2]
        v1 = add(add(v1, mul0), packets)
        of_v1 = v1.to_bytes(size, "little")
        halves = array("I", of_v1)
        mul0 ^= int.from_bytes(array("Q", map(mul, halves[::2], high)).tobytes(), "little")
        v0 = add(v0, mul1)
        low = array("I", v0.to_bytes(size, "little"))[::2]
        mul1 ^= int.from_bytes(array("Q", map(mul, low, halves[1::2])).tobytes(), "little")
        v0 = add(v0, _moved(of_v1, _ZIP))
        v1 = add(v1, _moved(v0.to_bytes(size, "little"), _ZIP))
        self.numbers = [v0, v1, mul0, mul1]

    def keep(self, count: int) -> list[int]:
        """Keep only the first texts. Return the numbers of the others."""
        bits = count * _PACKET * 8
        others = [number >> bits for number in self.numbers]
        self.numbers = [number & ((1 << bits) - 1) for number in self.numbers]
        self.size = count * _PACKET
        return others

    def finish(self, rest: int, packets: int) -> array[int]:
        """Take the last bytes, rest of each text, and return the hashes."""
        if rest:
            count = self.size // _PACKET
            v0, v1 = self.numbers[:2]
            self.numbers[0] = self.add(v0, int.from_bytes(rest.to_bytes(4, "little") * 8 * count, "little"))
            # Rotate each half of a lane.
            stay = int.from_bytes(((1 << 32) - (1 << rest)).to_bytes(4, "little") * 8 * count, "little")
            come = int.from_bytes(((1 << rest) - 1).to_bytes(4, "little") * 8 * count, "little")
            self.numbers[1] = ((v1 << rest) & stay) | ((v1 >> (32 - rest)) & come)
            self.update(packets)
        for _round in range(4):
            self.update(_moved(self.numbers[0].to_bytes(self.size, "little"), _TURN))
        v0, v1, mul0, mul1 = self.numbers
        total = self.add(self.add(v0, v1), self.add(mul0, mul1))
        return array("Q", total.to_bytes(self.size, "little"))[::4]


def hashes(texts: Sequence[bytes | bytearray], key: Sequence[int]) -> list[int]:
    """Return the hash of each text. Only for little-endian processors."""
    found = [0] * len(texts)
    alike: dict[int, list[int]] = {}
    for number, text in enumerate(texts):
        alike.setdefault(len(text) % _PACKET, []).append(number)
    for rest, numbers in alike.items():
        # The longest first: the others drop out at the end.
        numbers.sort(key=lambda number: -len(texts[number]))
        for number, value in zip(numbers, _alike([texts[number] for number in numbers], rest, key)):
            found[number] = value
    return found


def _alike(texts: list[bytes | bytearray], rest: int, key: Sequence[int]) -> array[int]:
    """Hash texts whose last packets have the same size, the longest text first."""
    lanes, active = _Lanes(key, len(texts)), len(texts)
    done: list[tuple[int, list[int]]] = []
    for pos in range(0, len(texts[0]) - rest, _PACKET):
        end = pos + _PACKET
        if len(texts[active - 1]) < end:
            before = active
            while len(texts[active - 1]) < end:
                active -= 1
            done.append((before - active, lanes.keep(active)))
        packets = b"".join([text[pos:end] for text in texts[:active]])
        lanes.update(int.from_bytes(packets, "little"))
    for count, others in reversed(done):
        bits = lanes.size * 8
        lanes.numbers = [number | other << bits for number, other in zip(lanes.numbers, others)]
        lanes.size += count * _PACKET
    last = b"".join([last_packet(bytes(text[len(text) - rest :])) for text in texts]) if rest else b""
    return lanes.finish(rest, int.from_bytes(last, "little"))
