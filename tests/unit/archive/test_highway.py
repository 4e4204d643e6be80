# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Checksums of V1 messages: the published test vectors, and the compiled loop against the plain one."""

from __future__ import annotations

import random
import struct

import numpy as np
import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.check.engine import PYTHON, accelerated
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.codec import (
    highway,
    highway_kernel,
    highway_lanes,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.v1.blocks import Block, records_of
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.v1.checksums import damaged

# Of HighwayHash's own tests: the key is 0 to 31, the data 0 to n - 1.
KEY = struct.unpack("<4Q", bytes(range(32)))
VECTORS = [
    0x907A56DE22C26E53,
    0x7EAB43AAC7CDDD78,
    0xB8D0569AB0B53D62,
    0x5C6BEFAB8A463D80,
    0xF205A46893007EDA,
    0x2B8A1668E4A94541,
    0xBD4CCC325BEFCA6F,
    0x4D02AE1738F59482,
]


@pytest.mark.parametrize(("size", "expected"), list(enumerate(VECTORS)))
def test_vectors(size: int, expected: int) -> None:
    assert highway.highway64(bytes(range(size)), KEY) == expected


def block(stream: str, number: int, count: int, wrong: set[int]) -> bytes:
    """Records of random sizes, of which some have a wrong checksum."""
    chance = random.Random(number)
    key = highway.key_of(stream, number)
    data = bytearray()
    for sequence in range(1, count + 1):
        subject, body = chance.randbytes(chance.randint(1, 60)), chance.randbytes(chance.randint(0, 200))
        header = chance.randbytes(chance.randint(1, 50)) if chance.random() < 0.5 else b""
        size = 22 + len(subject) + (4 + len(header) if header else 0) + len(body) + 8
        head = struct.pack("<IQqH", size | (1 << 31 if header else 0), sequence, chance.getrandbits(60), len(subject))
        hashed = highway.highway64(head[4:20] + subject + header + body, key) ^ (sequence in wrong)
        framed = struct.pack("<I", len(header)) + header if header else b""
        data += head + subject + framed + body + hashed.to_bytes(8, "little")
    return bytes(data)


def test_wrong_ones_are_found_by_both() -> None:
    wrong = {1, 17, 160}
    for engine in (PYTHON, accelerated()):
        (records,) = Block("msgs/3.blk", block("ORDERS", 3, 160, wrong), engine).records()
        assert damaged(records, highway.key_of("ORDERS", 3)) == sorted(wrong)
        # With another key every one is wrong, which is no damage.
        assert len(damaged(records, highway.key_of("OTHER", 3))) == 160


def test_many_at_once() -> None:
    """Texts of every size up to some packets, together and alone."""
    chance = random.Random(5)
    texts = [chance.randbytes(size) for size in range(200)] * 2
    chance.shuffle(texts)
    expected = [highway.highway64(text, KEY) for text in texts]
    assert highway_lanes.hashes(texts, KEY) == expected
    assert [highway_lanes.hashes([text], KEY)[0] for text in texts] == expected


def test_the_loop_stays_inside_its_arrays(monkeypatch: pytest.MonkeyPatch) -> None:
    """Compiled code does not check an index. As plain Python, the same loop raises IndexError."""
    (records,) = Block("msgs/3.blk", block("ORDERS", 3, 60, {7}), PYTHON).records()
    monkeypatch.setattr(highway_kernel, "u64", np.uint64)
    largest = max(one.size for one in records_of(records))
    room, key = bytearray(largest + 32), np.array(highway.key_of("ORDERS", 3), np.uint64)
    words, data, wrong = np.frombuffer(room, np.uint64, len(room) // 8), bytearray(records.data), [0] * 60
    # The hash counts on sums that wrap around.
    with np.errstate(over="ignore"):
        highway_kernel.hashes(data, records.rows, 60, key, room, words, 0, wrong)
        assert wrong == [number == 7 for number in range(1, 61)]
        highway_kernel.hashes(data, records.rows, 60, key, room, words, 1, wrong)
    assert data == block("ORDERS", 3, 60, set())
