# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Knows the messages that a sourcing stream has copied once more since it was created again.

Its backup has copies of the same messages, at other sequences and with other times. They must not return.
"""

from __future__ import annotations

import bisect
import typing as t
import zlib
from array import array

from ..._backup.tail.model import AT_ANY_COST, Before, TailError
from ..._backup.tail.read import read_tail
from ..._nats.api import JetStream
from ..._nats.model import StreamInfo, StreamState
from ..._repository.errors import RestoreError
from ..._repository.manifest import reported_sources, source_key
from ..._snapshot.sources import Copied, parse_source
from ..._snapshot.v2.reader import Message


class Recopied:
    """For each source: the sequences in its origin of the live copies, and checksums. A copy takes 12 bytes.

    An origin can have been created again too. So the same sequence is the same message only with the same content.
    `last`: up to where the live messages are known. `coming`: how many of the messages that `has` has seen the stream
    may yet copy again. `first_again`: the first of them that it has copied again; 0 without one.
    """

    def __init__(self, info: StreamInfo, after: int, merged: t.Collection[str]) -> None:
        """`merged`: the streams to which this run has returned messages."""
        self.last = after
        self._behind = any(one.get("lag") for one in info.sources)
        self._copies: dict[str, tuple[array[int], array[int]]] = {}
        self._identities: dict[str, str] = {}
        self._reported = {key: int(one.get("seq") or 0) for key, one in reported_sources(info).items()}
        self._starts = {
            source_key(one): int(one.get("opt_start_seq") or 0)
            for one in info.config.get("sources") or ()
            if one.get("name") in merged
        }
        self.coming = self.first_again = 0

    def add(self, messages: t.Iterable[Message]) -> None:
        """Note the next live messages."""
        for message in messages:
            parsed = parse_source(message.header) if message.sequence > self.last else None
            self.last = max(self.last, message.sequence)
            if parsed is not None:
                key, copied = parsed
                sequences, sums = self._copies.setdefault(key, (array("Q"), array("I")))
                self._identities[key] = copied.identity
                if not sequences or copied.sequence > sequences[-1]:
                    sequences.append(copied.sequence)
                    sums.append(_checksum(message))

    def has(self, message: Message) -> bool:
        """Whether a live message is a copy of the same one as this message of the backup."""
        parsed = parse_source(message.header)
        if parsed is None:
            return False
        key, copied = parsed
        sequences, sums = self._copies.get(key, ((), ()))
        at = bisect.bisect_left(sequences, copied.sequence)
        if at == len(sequences):
            self.coming += self._behind or self._returns_ahead(key, copied, sequences[-1] if sequences else 0)
            return False
        again = sequences[at] == copied.sequence and sums[at] == _checksum(message)
        if again:
            self.first_again = min(self.first_again or message.sequence, message.sequence)
        return again

    def _returns_ahead(self, key: str, copied: Copied, last: int) -> bool:
        """Whether the origin may just have got this message back, in front of where the stream reads."""
        if key not in self._starts or self._identities.get(key, copied.identity) != copied.identity:
            return False
        position = max(last, self._reported.get(key, 0))
        return 0 < position < copied.sequence and self._starts[key] <= copied.sequence


def _checksum(message: Message) -> int:
    return zlib.crc32(message.payload or b"", zlib.crc32(message.subject.encode("utf-8", "surrogateescape")))


async def read_copies(js: JetStream, info: StreamInfo, after: int, merged: t.Collection[str]) -> Recopied:
    """Read the live messages behind a sequence. Raises RestoreError."""
    found = Recopied(info, after, merged)
    try:
        await read_tail(js, info, Before(info.created, StreamState()), found.add, consumers=False, limits=AT_ANY_COST)
    except TailError as exc:
        raise RestoreError(
            f"Cannot merge stream {info.name}: it may have sourced backed-up messages again, and reading it to find "
            f"duplicates failed: {exc.reason} The stream is unchanged.",
            error=exc.error,
        ) from exc
    return found
