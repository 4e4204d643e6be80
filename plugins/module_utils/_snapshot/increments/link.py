# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Lets a run append to a file of increments that it cannot read, because it has only a metadata key.

SHA-256 cannot resume from a digest. So the run first appends a link: an S2 padding chunk with the file's digest so far.
The digest of a file is the SHA-256 of its bytes from its last correct link on, which covers the earlier ones too.
"""

from __future__ import annotations

import hashlib

# The type and length of the chunk, and a magic number.
_START = b"\xfe\x2c\x00\x00natsops-link"
_SIZE = len(_START) + hashlib.sha256().digest_size


def link(digest: str) -> bytes:
    """Return the chunk that continues the file with this digest."""
    return _START + bytes.fromhex(digest)


class LinkedHash:
    """Computes that digest. It is the plain SHA-256 for a file without links.

    A message cannot pass for a link, because it would have to contain the digest of the salt before it.
    """

    def __init__(self) -> None:
        self._hasher = hashlib.sha256()
        #: The last bytes, in which a link may begin.
        self._rest = b""

    def update(self, chunk: bytes, /) -> None:
        """Take the next bytes."""
        data, done, at = self._rest + chunk, 0, -1
        view, end = memoryview(data), max(0, len(data) - _SIZE + 1)
        while 0 <= (at := data.find(_START, at + 1)) < end:
            self._hasher.update(view[done:at])
            done = at
            if data.startswith(link(self._hasher.hexdigest()), at):
                self._hasher = hashlib.sha256()
        self._hasher.update(view[done:end])
        self._rest = data[end:]

    def hexdigest(self) -> str:
        """Return the digest of the bytes so far."""
        hasher = self._hasher.copy()
        hasher.update(self._rest)
        return hasher.hexdigest()
