# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Choose the code that decodes and counts: plain Python, or loops compiled by numba if that is worth it."""

from __future__ import annotations

import threading
from dataclasses import dataclass
from typing import Callable

from ..codec.highway import RecordSpan, bad_records
from ..codec.s2 import Frame, decode_frame
from .count_messages import Tally, scan_entries

#: Compiling takes a few seconds. For smaller files, plain Python is faster.
WORTH_COMPILING = 64 * 1024 * 1024
#: Plain Python checks the hashes of this many bytes only, because a MiB takes a second.
MOST_HASHED = 4 * 1024 * 1024


@dataclass(frozen=True)
class Engine:
    """The inner loops. name: shown in results. threads: whether they run without the interpreter's lock."""

    name: str
    threads: bool
    decode: Callable[[Frame], bytes]
    scan_entries: Callable[[bytes, int, int, int, Tally], tuple[int, bool]]
    bad_records: Callable[[bytes, list[RecordSpan], tuple[int, ...]], list[int]] = bad_records


def accelerated() -> Engine | None:
    """Return the compiled engine, or None if numba is missing or fails. The first call compiles it."""
    from . import compiled  # noqa: PLC0415  only large files need it

    with _lock:
        if not _compiled:
            loops = compiled.load()
            fast: Engine | None = None
            if loops:
                fast = Engine("numba", True, loops.decode, loops.scan_entries, loops.bad_records)
            _compiled.append(fast)
        return _compiled[0]


_lock = threading.Lock()
_compiled: list[Engine | None] = []
PYTHON = Engine("python", False, decode_frame, scan_entries)


def choose(size: int) -> Engine:
    """Return the engine for a file of size bytes."""
    compiled = accelerated() if size >= WORTH_COMPILING else None
    return compiled or PYTHON
