# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Checks the chunks of a snapshot and the answers to a restore against the protocol of the server."""

from __future__ import annotations

import re

from .._nats.errors import ProtocolError
from .._nats.model import Json
from .errors import SnapshotError

ACK_SUBJECT = "$JS.SNAPSHOT.ACK."
_ACK = re.compile(
    rf"((?:_GR_\.[^.]+\.[^.]+\.)?{re.escape(ACK_SUBJECT)}([^.]+)\.[A-Za-z0-9_-]+)\.[0-9]{{1,10}}\.([0-9]{{1,19}})"
)
_GIB = 1 << 30
# A block of a V1 store can hold this many bytes of deleted messages.
_OF_DELETED = 2 << 20
_MOST_BLOCKS = 10_000
_OF_CONSUMER = 1 << 20
_MOST_CONSUMERS = 10_000


def most_bytes(state: Json) -> int:
    """The largest possible size of a snapshot, in bytes, with ample room for deleted messages."""
    messages, size, consumers = (int(state.get(key) or 0) for key in ("messages", "bytes", "consumer_count"))
    deleted = _OF_DELETED * min(messages, _MOST_BLOCKS)
    return _GIB + 8 * size + deleted + _OF_CONSUMER * min(consumers, _MOST_CONSUMERS)


class ChunkOrder:
    """Checks each chunk of a snapshot. C(count): chunks so far; C(most): largest size of all chunks together, in bytes.

    The server chooses the subject on which it wants a chunk acknowledged. This user's rights apply there, so any other
    subject than an acknowledgement of this snapshot is refused. Over a gateway, the subject has the gateway's prefix.
    """

    def __init__(self, stream: str, inbox: str) -> None:
        self.count = 0
        self.received = 0
        self.most: int | None = None
        self._stream = stream
        self._inbox = inbox
        self._subject = ""
        self._last = False

    def accept(self, size: int, reply: str) -> None:
        """Take the next chunk. Raises SnapshotError if a chunk was lost, and ProtocolError."""
        self.count += 1
        self.received += size
        if self._last:
            raise self._wrong("data came after the last chunk")
        if self.most is not None and self.received > self.most:
            raise self._wrong(f"more than {self.most} bytes arrived, far more than the stream should have")
        if not reply:
            # Only the last chunk may come without a subject for its acknowledgement.
            self._last = True
            return
        match = _ACK.fullmatch(reply)
        if match is None or match[2] != self._stream or self._subject not in ("", match[1]):
            raise self._wrong(f"chunk {self.count} asks for an acknowledgement on the wrong subject {reply!r:.120}")
        self._subject = match[1]
        if match[3] != str(self.count):
            raise SnapshotError(
                f"stream {self._stream}: chunk {self.count} of the snapshot was lost (chunk {match[3]} arrived"
                " instead). Run again.",
                error="chunks_lost",
            )

    def _wrong(self, detail: str) -> ProtocolError:
        return ProtocolError(f"snapshot of {self._stream}", self._inbox, detail)


class Unanswered:
    """The chunks of a restore that the server has not answered yet."""

    def __init__(self, stream: str, subject: str) -> None:
        self._stream = stream
        self._subject = subject
        self._numbers: set[int] = set()

    def add(self, number: int) -> None:
        """Note a chunk that is being sent."""
        self._numbers.add(number)

    def take(self, number: str) -> None:
        """Note the answer to a chunk. Raises ProtocolError if no such chunk waits for one."""
        wanted = int(number) if number.isascii() and number.isdigit() and len(number) < 20 else 0
        if wanted not in self._numbers:
            detail = f"it answers chunk {number!r:.40}, which does not wait for an answer"
            raise ProtocolError(f"restore of {self._stream}", self._subject, detail)
        self._numbers.discard(wanted)
