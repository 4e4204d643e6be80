# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Computes and compares the checksums of the records in a V1 message block."""

from __future__ import annotations

import itertools
import sys
from array import array

from ..batch import Batch
from ..codec.highway import highway64
from ..codec.highway_lanes import hashes
from ..codec.kernels import CONTENT, END, HASH_SIZE, START, SUBJECT, SUBJECT_END
from .blocks import Block

#: In plain Python, checksums take so many times as long as reading the same bytes.
CHECKSUM_COST = 8
# More records at once would not fit into the processor's cache.
_TOGETHER = 4096


def _plain(batch: Batch, key: tuple[int, ...]) -> list[bytes]:
    data, found = batch.data, list[int]()
    # The checksum covers the sequence, the time and the message, but none of the sizes.
    texts = (
        data[start + 4 : start + 20] + data[subject:after] + data[end - HASH_SIZE - content : end - HASH_SIZE]
        for start, subject, after, content, end in zip(*map(batch.column, (START, SUBJECT, SUBJECT_END, CONTENT, END)))
    )
    while some := list(itertools.islice(texts, _TOGETHER)):
        found += hashes(some, key) if sys.byteorder == "little" else [highway64(text, key) for text in some]
    return [value.to_bytes(HASH_SIZE, "little") for value in found]


def _compiled(batch: Batch, key: tuple[int, ...], *, sign: bool) -> bytes:
    room, wrong = array("Q", bytes(8 * (batch.extent // 8 + 5))), array("B", bytes(len(batch)))
    batch.engine.run("hashes", batch.data, batch.rows, len(batch), array("Q", key), room, room, sign, wrong)
    return wrong.tobytes()


def damaged(batch: Batch, key: tuple[int, ...]) -> list[int]:
    """Return the sequences of the records with a wrong checksum."""
    if batch and batch.engine.kernels:
        batch = batch.where(_compiled(batch, key, sign=False))
    found = zip(batch.sequences, batch.column(END), _plain(batch, key))
    return [sequence for sequence, end, value in found if batch.data[end - HASH_SIZE : end] != value]


def signed(block: Block, key: tuple[int, ...]) -> bytes | bytearray:
    """Return the data of a block with the checksums filled in. This can change it, so nobody else may have it."""
    out = bytearray()
    for batch in block.records():
        if batch.engine.kernels:
            _compiled(batch, key, sign=True)
            continue
        out = out or bytearray(block.data)
        for end, value in zip(batch.column(END), _plain(batch, key)):
            out[end - HASH_SIZE : end] = value
    return out or block.data
