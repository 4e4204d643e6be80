# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Limits for archives. A few bytes can decode to terabytes, so an archive must not use unlimited memory or time.

Archives of real servers stay far below these limits. docs/limits.md lists them for users.
"""

from __future__ import annotations

from typing import Any

from .._shape.document import cost, parse_json
from .data import Data, size_of
from .errors import ArchiveError

MIB = 1024 * 1024
TOO_LARGE = "archive_too_large"
#: Estimated memory for all consumers of an archive. It is enough for 15,000 to 20,000 usual consumers.
MOST_METADATA = 80 * MIB
#: Estimated memory for the stream's configuration.
MOST_CONFIG = 32 * MIB
#: Maximum size of a consumer's entry, and of state.json.
MOST_CONSUMER = 16 * MIB
MOST_STATE = 64 * 1024
#: Maximum number of headers in a tar. A message block of 8 MiB has one, a consumer three.
MOST_MEMBERS = 200_000
#: Maximum number of subjects in the index of a V1 archive. A larger index is ignored.
MOST_SUBJECTS = 2_000_000
#: Maximum number of deleted messages that are kept in memory without an index.
MOST_TOMBSTONES = 1_000_000
#: Maximum size of a message block, stored and decompressed. Servers write 8 MiB, or one message.
MOST_BLOCK = 64 * MIB
# Memory of a consumer in addition to its JSON.
_CONSUMER = 1024
_LEAST_DECODED = 64 * MIB
_TIMES_STATE = 4
_TIMES_FILE = 100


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

    def take(self, size: int, place: str) -> None:
        """Subtract size bytes. Raises ArchiveError if too few are left."""
        self._left -= size
        if self._left < 0:
            raise too_large(f"it decodes to more than {self.most} bytes, far more than its stream has", place)


def allowance(path: Data, known: int) -> Allowance:
    """Return the allowance for reading a file once. Raises OSError."""
    return Allowance(most_decoded(size_of(path), known))


def too_large(what: str, place: str) -> ArchiveError:
    """Return the error for an archive that exceeds a limit."""
    return ArchiveError(TOO_LARGE, what, place)


class Metadata:
    """Parses the consumers of one archive, with a common memory limit."""

    def __init__(self, most: int = MOST_METADATA) -> None:
        self._most = most
        self._left = most

    def take(self, size: int, place: str) -> None:
        """Add size bytes of memory. Raises ArchiveError above the limit."""
        self._left -= size
        if self._left < 0:
            message = (
                f"its consumers would take more than {self._most} bytes of memory. Back the stream up with"
                " consumers: false if it has so many"
            )
            raise too_large(message, place)

    def object(self, data: bytes, place: str, extra: int = _CONSUMER) -> dict[str, Any]:
        """Parse a JSON object. Raises ValueError if it is invalid, ArchiveError above the limit."""
        self.take(cost(data) + extra, place)
        value = parse_json(data, self._most)
        if not isinstance(value, dict):
            raise ValueError("not an object")
        return value
