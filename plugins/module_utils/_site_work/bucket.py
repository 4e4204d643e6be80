# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The bucket in which a standby site remembers its origins. It lies in the account of the streams."""

from __future__ import annotations

import asyncio
import typing as t

from .._nats.api import JetStream
from .._nats.bucket import Bucket, deleted
from .._nats.errors import NatsError
from .._nats.listing import subject_pages
from .._site.errors import SiteError
from .._site.records import BUCKET, Kind, Promotion, Record, StreamRecord, key_of, parse, stream_of, to_bytes

# For accounts that require a limit. The records of some thousand streams fit.
_SIZE = 64 * 1024 * 1024
# Requests that are under way at the same time.
_AT_ONCE = 64


class SiteBucket(Bucket):
    """The records of the sites, over one connection to the standby site. Reading never creates the bucket."""

    def __init__(self, js: JetStream, name: str = BUCKET) -> None:
        super().__init__(js, name, description="What natsops.jetstream knows about the other site", size=_SIZE)

    async def stream_record(self, stream: str) -> tuple[StreamRecord | None, int]:
        """Return the last look at the origin of a mirror, and the revision for L(store). C((None, 0)) if none."""
        record, revision = await self._read("stream", stream)
        return t.cast("StreamRecord | None", record), revision

    async def promotion(self, stream: str) -> tuple[Promotion | None, int]:
        """Return how far the promotion of a mirror is, and the revision for L(store). C((None, 0)) if none."""
        record, revision = await self._read("promoted", stream)
        return t.cast("Promotion | None", record), revision

    async def store(self, record: Record, revision: int) -> int:
        """Store a record over that revision, 0 if it is new, and return the new one. Raises StaleError."""
        value = to_bytes(record)
        if len(value) + 1024 > self.js.connection.max_payload:
            raise SiteError(
                f"The record of {record.stream} has {len(value)} bytes, and the server takes messages of"
                f" {self.js.connection.max_payload}. Raise max_payload on the standby site, then run again."
            )
        return await self.put(key_of(record.kind, record.stream), value, revision)

    async def remove(self, kind: Kind, stream: str, revision: int) -> None:
        """Delete a record of that revision. Raises StaleError."""
        await self.put(key_of(kind, stream), None, revision)

    async def stream_records(self) -> dict[str, StreamRecord]:
        """Return the last looks at all origins, by the names of the mirrors."""
        return t.cast("dict[str, StreamRecord]", await self._all("stream"))

    async def promotions(self) -> dict[str, Promotion]:
        """Return all promotions, by the names of the former mirrors."""
        return t.cast("dict[str, Promotion]", await self._all("promoted"))

    async def _read(self, kind: Kind, stream: str) -> tuple[Record | None, int]:
        return await self._entry(key_of(kind, stream))

    async def _entry(self, key: str) -> tuple[Record | None, int]:
        try:
            message = await self.newest(key)
        except NatsError as exc:
            if exc.error == "stream_not_found":
                return None, 0
            raise
        if message is None:
            return None, 0
        return (None if deleted(message) else parse(key, message.data)), message.sequence

    async def _all(self, kind: Kind) -> dict[str, Record]:
        keys = await self._keys(kind)
        found: dict[str, Record] = {}
        for start in range(0, len(keys), _AT_ONCE):
            some = keys[start : start + _AT_ONCE]
            read = await asyncio.gather(*map(self._entry, some))
            # The key of a deleted entry can be anything.
            found.update({stream_of(key): record for key, (record, _revision) in zip(some, read) if record is not None})
        return found

    async def _keys(self, kind: Kind) -> list[str]:
        """Return the keys of a kind, deleted ones too."""
        found: list[str] = []
        try:
            async for page in subject_pages(self.js, self.stream, f"{self.prefix}.{kind}.>", "records of the sites"):
                found += sorted(subject[len(self.prefix) + 1 :] for subject in page)
        except NatsError as exc:
            if exc.error != "stream_not_found":
                raise
        return found
