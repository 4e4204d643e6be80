# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Write the checksums into the records of a message block: with numba if it is worth it, or else in plain Python."""

from __future__ import annotations

import sys
import threading
from array import array
from typing import Any, Callable

from .highway import Place, hashed_part, highway64
from .highway_lanes import hashes

HASH = 8
COLUMNS = 4
#: Compiling takes a few seconds. So the first bytes are always signed in plain Python.
WORTH_COMPILING = 64 * 1024 * 1024
# More records at once would not fit into the processor's cache.
_TOGETHER = 4096


class Signer:
    """Signs the blocks of one archive. With compile_after=0, the first block is compiled code already."""

    def __init__(self, compile_after: int = WORTH_COMPILING) -> None:
        self._left = compile_after

    def sign(self, block: bytearray, rows: array[int], key: tuple[int, ...]) -> None:
        """Write the checksum at the end of each record.

        rows: start, size, size of the subject, and 1 for headers, of each record.
        """
        self._left -= len(block)
        compiled = compiled_hashes() if self._left < 0 else None
        (compiled.sign if compiled else sign)(block, rows, key)


def sign(block: bytearray, rows: array[int], key: tuple[int, ...]) -> None:
    """Signer.sign in plain Python."""
    places = [
        Place(0, start, size, subject, bool(header))
        for start, size, subject, header in (rows[row : row + COLUMNS] for row in range(0, len(rows), COLUMNS))
    ]
    for at in range(0, len(places), _TOGETHER):
        some = places[at : at + _TOGETHER]
        texts = [hashed_part(block, place) for place in some]
        found = hashes(texts, key) if sys.byteorder == "little" else [highway64(text, key) for text in texts]
        for place, value in zip(some, found):
            end = place.start + place.size
            block[end - HASH : end] = value.to_bytes(HASH, "little")


class CompiledHashes:
    """The compiled loop. Raises the errors of numba."""

    def __init__(self, loop: Callable[[str], Any]) -> None:
        # Imported here because it loads numpy, which takes long.
        from . import kernels  # noqa: PLC0415

        self._numpy = kernels.numpy
        self._loop = loop("hashes")
        self._in_record = self._numpy.arange(-HASH, 0)
        record = bytes(32)
        self.hashes(record, array("q", (0, 32, 0, 0)), (0, 0, 0, 0))

    def hashes(self, data: bytes | bytearray, rows: Any, key: tuple[int, ...]) -> Any:
        """Return the checksum of each record. rows: as for Signer.sign, or an array of them."""
        rows = self._numpy.asarray(rows, dtype=self._numpy.int64).reshape(-1, COLUMNS)
        out = self._numpy.empty(len(rows), dtype=self._numpy.uint64)
        view = self._numpy.frombuffer(data, dtype=self._numpy.uint8)
        view.flags.writeable = False
        self._loop(view, rows, self._numpy.array(key, dtype=self._numpy.uint64), out)
        return out

    def places(self, rows: Any) -> Any:
        """Return the positions of the eight bytes of each record's checksum."""
        rows = self._numpy.asarray(rows, dtype=self._numpy.int64).reshape(-1, COLUMNS)
        return (rows[:, 0] + rows[:, 1])[:, None] + self._in_record

    def sign(self, block: bytearray, rows: array[int], key: tuple[int, ...]) -> None:
        """Signer.sign."""
        found = self.hashes(block, rows, key)
        view = self._numpy.frombuffer(block, dtype=self._numpy.uint8)
        view[self.places(rows)] = found.view(self._numpy.uint8).reshape(-1, HASH)


def compiled_hashes() -> CompiledHashes | None:
    """Return the compiled loop, or None if numba is missing or fails. The first call compiles it."""
    with _lock:
        if not _compiled:
            _compiled.append(_load())
        return _compiled[0]


def _load() -> CompiledHashes | None:
    if sys.byteorder != "little":
        return None
    from . import compiling, highway_kernel  # noqa: PLC0415  it loads numpy, which takes long

    return compiling.compiled(highway_kernel, CompiledHashes)


_lock = threading.Lock()
_compiled: list[CompiledHashes | None] = []
