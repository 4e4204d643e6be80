# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What only a living origin can say, and a failover needs: its deletions, and the positions of its sources."""

from __future__ import annotations

import dataclasses

from ..._archive.ranges import Ranges
from ..._files.waiting import until
from ..._nats.api import JetStream
from ..._nats.errors import TooLargeError
from ..._nats.model import StreamInfo, is_queue
from ..._repository.source_records import source_key
from ..._site.records import MOST_DELETED, StreamRecord
from ..content import Content, content_of
from ..deletions import deleted_at
from ..other_site import silence_of
from ..sources import furthest, last_copies, positions_of

# Seconds for the messages that are on their way to the mirror.
_ON_THEIR_WAY = 2.0
_HEARTBEAT = 3.0
_MOST_HEADERS = 1024


async def with_history(
    here: JetStream, there: JetStream, record: StreamRecord, known: StreamRecord | None
) -> StreamRecord:
    """The record with C(deleted), C(sources) and C(behind). What cannot be seen now stays as it is in C(known)."""
    config = record.origin.config
    if known is not None and known.origin.created == record.origin.created:
        record = dataclasses.replace(record, deleted=known.deleted, sources=known.sources)
    if is_queue(config) and not config.get("sources"):
        return record
    # Before 2.15, a stream without copies shows its position only with the next heartbeat of its source.
    local = {source_key(one) for one in config.get("sources") or [] if not one.get("external")}
    return await until(lambda: _look(here, there, record), lambda one: local <= {*one.sources}, _HEARTBEAT, pause=0.5)


async def _look(here: JetStream, there: JetStream, record: StreamRecord) -> StreamRecord:
    config = record.origin.config
    try:
        origin = await content_of(there, record.origin.name)
        await _wait_for_copies(here, record.stream, origin.living.last if origin.living else 0)
        mirror = await content_of(here, record.stream)
    except TooLargeError:
        return record
    positions = await positions_of(mirror, origin, record.sources)
    copies, _whole = await last_copies(mirror, set(map(source_key, config.get("sources") or [])), _MOST_HEADERS)
    deleted = () if is_queue(config) else await _deleted(origin, mirror, Ranges(record.deleted).without(origin.living))
    behind = origin.living.between(mirror.last_seq + 1, origin.last_seq).pairs[:MOST_DELETED]
    return dataclasses.replace(record, deleted=deleted, sources=furthest(positions, copies), behind=behind)


async def _wait_for_copies(here: JetStream, name: str, end: int) -> None:
    def done(info: StreamInfo) -> bool:
        silent = silence_of(info)
        return info.last_seq >= end or silent is None or silent > _ON_THEIR_WAY

    await until(lambda: here.stream_info(name), done, _ON_THEIR_WAY, pause=0.1)


async def _deleted(origin: Content, mirror: Content, known: Ranges) -> tuple[tuple[int, int], ...]:
    found = await deleted_at(origin, mirror, origin.last_seq)
    # The sync itself purges some of them. That is not a change at the next look.
    return (known if found.doubt or not found.messages.without(known) else found.messages).pairs[:MOST_DELETED]
