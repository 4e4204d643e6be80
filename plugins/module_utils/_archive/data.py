# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The bytes of an archive: in a file, or somewhere that can only send them from their start."""

from __future__ import annotations

import os
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Callable, Union

from .._files.reading import DATA, file_size, open_file

# Chunks of S2 can be tiny, and each chunk of one read uses memory.
_READ = 256 * 1024


@dataclass(frozen=True)
class Remote:
    """An archive that is not on this host. Each call of chunks sends it again."""

    size: int
    chunks: Callable[[], Iterator[bytes]]


Data = Union[str, os.PathLike[str], Remote]


def size_of(data: Data) -> int:
    """Return the size in bytes. Raises OSError."""
    return data.size if isinstance(data, Remote) else file_size(data, DATA)


def pieces_of(data: Data, size: int = _READ) -> Iterator[bytes]:
    """Return all bytes in pieces of at most size bytes. Raises OSError, or what the chunks of a Remote raise."""
    if isinstance(data, Remote):
        for chunk in data.chunks():
            for start in range(0, len(chunk), size):
                yield chunk[start : start + size]
        return
    with open_file(data, DATA) as file:
        while piece := file.read(size):
            yield piece


class Window:
    """Reads ranges of an archive in one pass. Ranges may overlap. None may begin before the previous one."""

    def __init__(self, data: Data) -> None:
        self._pieces = pieces_of(data)
        self._held = bytearray()
        self._start = 0

    def read(self, start: int, end: int) -> bytes:
        """Return the bytes from start to end, and forget those before start."""
        while True:
            passed = min(start - self._start, len(self._held))
            del self._held[:passed]
            self._start += passed
            piece = next(self._pieces, b"") if self._start + len(self._held) < end else b""
            if not piece:
                return bytes(self._held[: end - start])
            self._held += piece
