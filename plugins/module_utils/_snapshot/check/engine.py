# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Chooses the code that decodes, scans and encodes: plain Python, or kernels compiled by numba.

If a kernel finds a problem, the plain code repeats that work. So both give the same results and messages.
"""

from __future__ import annotations

import contextlib
import threading
from array import array
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field

from ..._base.accelerators import missed
from ..codec.crc32c import crc32c, masked
from ..codec.s2 import COMPRESSED, Frame, decode_frame, raw_length

#: Bytes of messages from which loading the cached kernels saves time, and from which compiling them does.
WORTH_LOADING, WORTH_COMPILING = 4 * 1024 * 1024, 64 * 1024 * 1024
#: Plain Python checks the hashes of this many bytes only, because it is slow.
MOST_HASHED = 4 * 1024 * 1024


@dataclass(frozen=True)
class Engine:
    """name: shown in results. kernels: by name; empty for plain Python."""

    name: str
    kernels: Mapping[str, Callable[..., int]] = field(default_factory=dict)

    def run(self, kernel: str, *arguments: int | bytes | array[int]) -> int:
        """Call a kernel. It may fill a bytes object that nobody else has yet, which saves a copy."""
        return self.kernels[kernel](*(one.buffer_info()[0] if isinstance(one, array) else one for one in arguments))

    def buffer(self, size: int) -> bytes:
        """Return zeroed memory for a kernel to fill."""
        return bytes(size)

    def decode(self, frame: Frame) -> bytes:
        """s2.decode_frame."""
        if self.kernels and frame.kind == COMPRESSED:
            payload = bytes(frame.payload)
            size, pos = raw_length(payload)
            data = self.buffer(size)
            if (
                not self.run("decode_tags", payload, pos, len(payload), data, size)
                and masked(crc32c(data)) == frame.crc
            ):
                return data
        return decode_frame(frame)


PYTHON = Engine("python")
# A thread that may not compile does not wait for one that does: it can be receiving a snapshot.
_locks = {False: threading.Lock(), True: threading.Lock()}
# The result of the attempt to load the kernels (False), and of the attempt to compile them (True).
_attempts: dict[bool, Engine | None] = {}
# The sizes of the passes that found no cached kernels.
_uncompiled: list[int] = []
_urgent: list[bool] = []
_sparsely = [0]


def accelerated(*, may_compile: bool = True) -> Engine | None:
    """Return the compiled engine, or None if numba is missing or fails."""
    from ..codec.compiling import load  # noqa: PLC0415  only large files need it

    with _locks[may_compile]:
        if may_compile not in _attempts and not (_attempts.get(False) or _attempts.get(True)):
            kernels = load(may_compile=may_compile)
            _attempts[may_compile] = Engine("numba", kernels) if kernels else None
        return _attempts.get(False) or _attempts.get(True)


def loaded() -> Engine:
    """Return the best engine that costs nothing to load."""
    return _attempts.get(False) or _attempts.get(True) or PYTHON


def choose(size: int) -> Engine:
    """Return the engine for a pass over so many bytes of messages. Many passes together can justify compiling."""
    found = cached(size)
    if found.kernels or size < WORTH_LOADING or _urgent:
        return found
    _uncompiled.append(size)
    if sum(_uncompiled) < WORTH_COMPILING:
        return found
    found = accelerated() or PYTHON
    missed["numba"] = 0 if found.kernels else sum(_uncompiled)
    return found


def cached(size: int) -> Engine:
    """The same, but it never compiles."""
    return (accelerated(may_compile=False) if size >= WORTH_LOADING else None) or PYTHON


@contextlib.contextmanager
def without_compiling() -> Iterator[None]:
    """For work during which publishers wait."""
    _urgent.append(True)
    try:
        yield
    finally:
        _urgent.pop()


def decode_sparsely(frame: Frame) -> bytes:
    """For passes that decode only some frames. It loads the kernels once that pays for the run, but never compiles."""
    _sparsely[0] += frame.raw_length if frame.kind == COMPRESSED else 0
    return cached(_sparsely[0]).decode(frame)
