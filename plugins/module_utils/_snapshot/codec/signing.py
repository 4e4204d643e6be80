# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Write the checksums into the records of a message block: with numba if it is worth it, or else in plain Python."""

from __future__ import annotations

import sys
import threading
import time
from array import array

from . import highway_kernel, kernels
from .compiling import Loop, address, compiled
from .highway import RecordSpan, hashed_part, highway64
from .highway_kernel import COLUMNS
from .highway_lanes import hashes

HASH = 8
#: Compiling takes a few seconds. So the first bytes are always signed in plain Python.
WORTH_COMPILING = 64 * 1024 * 1024
# With large messages, few records are hashed at once, and those bytes would take a minute.
_MAX_PYTHON_SECONDS = 3.0
# More records at once would not fit into the processor's cache.
_TOGETHER = 4096


class Signer:
    """Signs the blocks of one snapshot. With compile_after=0, the first block is compiled code already."""

    def __init__(self, compile_after: int = WORTH_COMPILING) -> None:
        self._left = compile_after
        self._cpu_seconds = 0.0

    def sign(self, block: bytearray, rows: array[int], key: tuple[int, ...]) -> None:
        """Write the checksum at the end of each record.

        rows: start, size, size of the subject, and 1 for headers, of each record.
        """
        self._left -= len(block)
        fast = compiled_hashes() if self._left < 0 or self._cpu_seconds > _MAX_PYTHON_SECONDS else None
        started = time.thread_time()
        (fast.sign if fast else sign)(block, rows, key)
        self._cpu_seconds += time.thread_time() - started


def sign(block: bytearray, rows: array[int], key: tuple[int, ...]) -> None:
    """Signer.sign in plain Python."""
    spans = [
        RecordSpan(0, start, size, subject, bool(header))
        for start, size, subject, header in (rows[row : row + COLUMNS] for row in range(0, len(rows), COLUMNS))
    ]
    for at in range(0, len(spans), _TOGETHER):
        some = spans[at : at + _TOGETHER]
        texts = [hashed_part(block, span) for span in some]
        found = hashes(texts, key) if sys.byteorder == "little" else [highway64(text, key) for text in texts]
        for span, value in zip(some, found):
            end = span.start + span.size
            block[end - HASH : end] = value.to_bytes(HASH, "little")


class CompiledHashes:
    """The compiled loop."""

    def __init__(self, loop: Loop) -> None:
        self._loop = loop

    def hashes(self, data: bytes | bytearray, rows: array[int], key: tuple[int, ...]) -> bytearray | None:
        """Return the checksums of the records, eight bytes each; None if one is too short. rows: as for Signer.sign."""
        count = len(rows) // COLUMNS
        out, room = bytearray(HASH * count), address(bytearray(max(rows[1::COLUMNS], default=0) + 32))
        source = data if isinstance(data, bytes) else address(data)
        failed = self._loop(source, len(data), address(rows), count, address(array("Q", key)), room, room, address(out))
        return None if failed else out

    def sign(self, block: bytearray, rows: array[int], key: tuple[int, ...]) -> None:
        """Signer.sign."""
        found = self.hashes(block, rows, key)
        if found is None:
            sign(block, rows, key)
            return
        for at, start, size in zip(range(0, len(found), HASH), rows[::COLUMNS], rows[1::COLUMNS]):
            block[start + size - HASH : start + size] = found[at : at + HASH]


def compiled_hashes() -> CompiledHashes | None:
    """Return the compiled loop, or None if numba is missing or fails. The first call compiles it."""
    with _lock:
        if not _compiled:
            _compiled.append(_load())
        return _compiled[0]


def _load() -> CompiledHashes | None:
    if sys.byteorder != "little":
        return None
    loop = compiled(highway_kernel.hashes, "BnqnQBQQ", highway_kernel, kernels)
    return CompiledHashes(loop) if loop else None


_lock = threading.Lock()
_compiled: list[CompiledHashes | None] = []
