# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Read and write locks as entries of a key-value bucket. The command C(nats kv) shows them."""

from __future__ import annotations

import dataclasses
import json

from .._nats import bucket
from .._nats.api import JetStream
from .._nats.bucket import StaleError, stream_of
from .._nats.model import StoredMessage
from .._repository.errors import BackupError
from .._repository.file_formats import require_known
from .._shape.document import parse_json
from .._shape.schema import check, record, seconds, text
from .._shape.versions import stamped
from .._text import times

__all__ = ["Bucket", "Entry", "Found", "StaleError", "stream_of"]

# Enough for some hundred locks. Some accounts count the whole limit as used.
_SIZE = 64 * 1024
_MOST_ENTRY = 64 * 1024
_ENTRY = record({"owner": text, "token": text, "since": text, "expiry": seconds})


@dataclasses.dataclass(frozen=True)
class Entry:
    """Who holds the lock. C(since): RFC 3339, by a server's clock; C(expiry): seconds."""

    owner: str
    token: str
    since: str
    expiry: float


@dataclasses.dataclass(frozen=True)
class Found:
    """The newest revision of a key. C(entry) is None after a release. C(time): when the server stored it."""

    revision: int
    time: str
    entry: Entry | None

    def age(self, now: str) -> float:
        """Seconds since the revision was stored, by the servers' clock."""
        try:
            return (times.parse_ns(now) - times.parse_ns(self.time)) / 1e9
        except ValueError as exc:
            raise BackupError(f"A server named a time that is none ({exc}).") from None


class Bucket(bucket.Bucket):
    """A bucket of locks, over one connection."""

    def __init__(self, js: JetStream, name: str) -> None:
        super().__init__(js, name, description="Locks of natsops.jetstream", size=_SIZE)

    async def read(self, key: str) -> tuple[Found | None, str]:
        """Return the newest revision from the bucket's leader, and the servers' present time (RFC 3339)."""
        message = await self.newest(key)
        info = await self.js.stream_info(self.stream)
        found = _found(message) if message else None
        return found, info.told or times.now()

    async def write(self, key: str, entry: Entry | None, revision: int) -> int:
        """Store an entry and return its revision. C(None) releases the lock. See L(put) about C(revision)."""
        value = json.dumps(stamped(dataclasses.asdict(entry))).encode() if entry else None
        return await self.put(key, value, revision)


def _found(message: StoredMessage) -> Found:
    entry: Entry | None = None
    if not bucket.deleted(message):
        try:
            body = parse_json(message.data, _MOST_ENTRY)
            require_known(body, f"The lock {message.subject}")
            check(body, _ENTRY)
            entry = Entry(body["owner"], body["token"], body["since"], float(body["expiry"]))
        except ValueError:
            raise BackupError(
                f"The entry {message.subject} is not one of ours. Give lock_bucket the name of a bucket of its own.",
                error="lock_foreign",
            ) from None
    return Found(message.sequence, message.time, entry)
