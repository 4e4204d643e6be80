# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""An index of a stream's messages by subject and by expiry, from which a backup predicts what the server deletes.

It holds no subjects, only their hashes. It may lack messages, and may still have deleted ones.
"""

from __future__ import annotations

import dataclasses
import hashlib
import itertools
import json
import struct
import typing as t
from array import array

from ..._snapshot.ranges import HIGHEST
from ..._snapshot.removal import time_to_live
from ..._snapshot.v2.reader import Message
from .audit import Audit

#: A message takes 16 bytes, or 32 with a time to live. Further messages are not indexed.
MOST_ENTRIES = 4_000_000
# A dictionary would take ten times the memory. Searching one of so many byte strings is fast enough.
_SHARDS = 4096
_ENTRY = struct.Struct("=8sQ")
_HEAD = struct.Struct("=QQ")
# Release 1.3.0 hashed subjects with BLAKE2, which a Python in FIPS mode refuses.
_HASH = b"sha256"


def keys_of(messages: t.Iterable[Message]) -> list[bytes]:
    """The hashes of their subjects."""
    return [hashlib.sha256(one.subject.encode("utf-8", "surrogateescape")).digest()[:8] for one in messages]


class MessageIndex:
    """`start`: earlier messages were not indexed yet. `limit`: the stream's `max_msgs_per_subject` at the last use.

    `audit`: the rest of what a tracker keeps between two backups.
    """

    def __init__(self) -> None:
        self.limit, self.audit = 0, Audit()
        self.clear()

    def clear(self) -> None:
        """Drop all entries."""
        self.start, self._keyed = HIGHEST, 0
        self._shards: list[bytearray] = []
        self._expiries, self._expiring = array("Q"), array("Q")

    @property
    def entries(self) -> int:
        """The length of its longer table."""
        return max(self._keyed, len(self._expiring))

    @property
    def size(self) -> int:
        """Its bytes."""
        return _ENTRY.size * (self._keyed + len(self._expiring))

    def add(self, messages: t.Sequence[Message], keys: t.Sequence[bytes], *, ttl: bool) -> None:
        """Index messages that it does not have. `ttl`: the stream allows the header Nats-TTL."""
        if self.entries >= MOST_ENTRIES:
            return
        shards = self._shards = self._shards or [bytearray() for _shard in range(_SHARDS)]
        for key, one in zip(keys, messages):
            shards[key[0] << 4 | key[1] >> 4] += _ENTRY.pack(key, one.sequence)
        self._keyed += len(keys)
        for one in messages if ttl else ():
            if b"Nats-TTL" in one.header and (lifetime := time_to_live(one.header)) > 0:
                self._expiries.append(min(one.time_ns + lifetime, HIGHEST))
                self._expiring.append(one.sequence)

    def sequences(self, key: bytes, obsolete: t.Callable[[int], bool]) -> list[int]:
        """The sequences of a subject, rising. Removes the `obsolete` ones."""
        shard, found, at = self._shards[key[0] << 4 | key[1] >> 4], set(), 0
        while (at := shard.find(key, at)) >= 0:
            if at % _ENTRY.size:
                at += 1
            elif obsolete(sequence := _ENTRY.unpack_from(shard, at)[1]):
                last = len(shard) - _ENTRY.size
                shard[at : at + _ENTRY.size] = shard[last:]
                del shard[last:]
                self._keyed -= 1
            else:
                found.add(sequence)
                at += _ENTRY.size
        return sorted(found)

    def expired(self, since_ns: int, until_ns: int) -> list[int]:
        """The sequences whose time to live ends in this period, rising."""
        return sorted(itertools.compress(self._expiring, [since_ns <= one <= until_ns for one in self._expiries]))

    def retain(self, wanted: t.Callable[[int], bool]) -> None:
        """Keep only the entries of these sequences."""
        for shard in self._shards:
            kept = list(map(wanted, array("Q", shard)[1::2]))
            if not all(kept):
                shard[:] = b"".join(itertools.starmap(_ENTRY.pack, itertools.compress(_ENTRY.iter_unpack(shard), kept)))
        kept = list(map(wanted, self._expiring))
        self._expiries = array("Q", itertools.compress(self._expiries, kept))
        self._expiring = array("Q", itertools.compress(self._expiring, kept))
        self._count()

    def _count(self) -> None:
        self._keyed = sum(map(len, self._shards)) // _ENTRY.size

    def dump(self) -> t.Iterator[bytes]:
        """Its content, for this machine only."""
        yield _HEAD.pack(self.start, self.limit) + _HASH + json.dumps(dataclasses.astuple(self.audit)).encode()
        for part in (self._expiries, self._expiring, *self._shards):
            yield bytes(part)

    def load(self, parts: t.Iterator[bytes]) -> None:
        """Read what `dump` returned. An index with other hashes stays empty, so that a scan can rebuild it."""
        head = next(parts)
        if not head.startswith(_HASH, _HEAD.size):
            return
        self.start, self.limit = _HEAD.unpack_from(head)
        self.audit = Audit(*json.loads(head[_HEAD.size + len(_HASH) :]))
        self._expiries, self._expiring = array("Q", next(parts)), array("Q", next(parts))
        self._shards = list(map(bytearray, parts))
        self._count()
