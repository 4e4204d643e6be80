# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The bytes of a snapshot: in a file, or somewhere that can only send them from their start."""

from __future__ import annotations

import os
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any, Callable, Union

from .._base.files import DATA, file_size, open_file
from .._base.shapes import cost, parse_json
from .errors import FormatError

# Chunks of S2 can be tiny, and each chunk of one read uses memory.
_READ = 256 * 1024
MIB = 1024 * 1024
TOO_LARGE = "archive_too_large"
#: Estimated memory for all consumers of a snapshot. It is enough for 15,000 to 20,000 usual consumers.
MOST_METADATA = 80 * MIB
#: Estimated memory for the stream's configuration.
MOST_CONFIG = 32 * MIB
#: Maximum size of a consumer's entry, and of state.json.
MOST_CONSUMER = 16 * MIB
MOST_STATE = 64 * 1024
#: Maximum number of headers in a tar. A message block of 8 MiB has one, a consumer three.
MOST_MEMBERS = 200_000
#: Maximum size of a V1 index without its subjects. A larger index is ignored.
MOST_INDEX = 32 * MIB
#: Maximum number of deleted messages that are kept in memory without an index.
MOST_TOMBSTONES = 1_000_000
#: Maximum size of a message block, stored and decompressed. Servers write 8 MiB, or one message.
MOST_BLOCK = 64 * MIB
# Memory of a consumer in addition to its JSON.
_CONSUMER = 1024
_LEAST_DECODED = 64 * MIB
_TIMES_STATE = 4
_TIMES_FILE = 100


@dataclass(frozen=True)
class Remote:
    """A snapshot that is not on this host. Each call of chunks sends it again."""

    size: int
    chunks: Callable[[], Iterator[bytes]]


Data = Union[str, os.PathLike[str], Remote]
#: Called with the number of bytes of the file that were checked since the last call. Half checked counts as half.
Moved = Callable[[float], None]


def ignore(_size: float) -> None:
    """The default for Moved."""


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
    """Reads ranges of a snapshot in one pass. Ranges may overlap. None may begin before the previous one."""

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


# ------------------------------------------------------------
# Limits for snapshots. A few bytes can decode to terabytes, so a snapshot must not use unlimited memory or time.
#
# Snapshots of real servers stay far below these limits. The README of this package lists them.


def most_decoded(size: int, known: int) -> int:
    """Return the maximum decoded size of a file of size bytes. known: bytes of the stream, by its state.

    V1 also holds deleted messages, and text can compress well. So the limit is far above the usual size.
    """
    return max(_LEAST_DECODED, _TIMES_FILE * size, _TIMES_STATE * known)


class Allowance:
    """The number of bytes that may still be decoded."""

    def __init__(self, most: int) -> None:
        self.most = most
        self._left = most

    def take(self, size: int, location: str) -> None:
        """Subtract size bytes. Raises FormatError if too few are left."""
        self._left -= size
        if self._left < 0:
            raise too_large(f"it expands to more than {self.most} bytes, far more than the stream size", location)


def allowance(path: Data, known: int) -> Allowance:
    """Return the allowance for reading a file once. Raises OSError."""
    return Allowance(most_decoded(size_of(path), known))


def too_large(what: str, location: str) -> FormatError:
    """Return the error for a snapshot that exceeds a limit."""
    return FormatError(TOO_LARGE, what, location)


class Metadata:
    """Parses the consumers of one snapshot, with a common memory limit."""

    def __init__(self, most: int = MOST_METADATA) -> None:
        self._most = most
        self._left = most

    def take(self, size: int, location: str) -> None:
        """Add size bytes of memory. Raises FormatError above the limit."""
        self._left -= size
        if self._left < 0:
            message = (
                f"its consumers need more than {self._most} bytes of memory. If the stream really has that "
                "many, back it up with consumers: false"
            )
            raise too_large(message, location)

    def object(self, data: bytes, location: str, extra: int = _CONSUMER) -> dict[str, Any]:
        """Parse a JSON object. Raises ValueError if it is invalid, FormatError above the limit."""
        self.take(cost(data) + extra, location)
        value = parse_json(data, self._most)
        if not isinstance(value, dict):
            raise ValueError("not a JSON object")
        return value
