# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Carries the positions of the origins' consumers to the standby site, into its bucket."""

from __future__ import annotations

import asyncio
import dataclasses

from ..._nats.api import JetStream
from ..._nats.bucket import StaleError
from ..._nats.errors import NatsError
from ..._nats.model import StreamInfo
from ..._site.records import StreamRecord
from ..._site.surplus import surplus
from ..bucket import SiteBucket
from ..members import Member
from ..origins import look_at_origin
from .history import with_history

_ATTEMPTS = 3


@dataclasses.dataclass(frozen=True)
class Carried:
    """What the bucket knows about one origin now. C(action): written, skipped or failed.

    C(changed): whether the origin or its consumers changed since the last look.
    C(behind): sequences that the mirror lacks.
    C(consumed): the last sequence that was deleted from the mirror, because consumers or limits had deleted it there.
    """

    stream: str
    mirror: str
    action: str
    reason: str = ""
    changed: bool = False
    consumers: int = 0
    last_seq: int = 0
    behind: int = 0
    consumed: int = 0
    failure: NatsError | None = None


async def carry(there: JetStream, member: Member, bucket: SiteBucket, *, purge: bool, check: bool) -> Carried:
    """Write down the origin and its consumers. C(purge): delete from mirrors of work queues what all consumers took."""
    try:
        return await _carry(there, member, bucket, purge=purge, check=check)
    except NatsError as exc:
        return Carried(member.origin_name, member.name, "failed", exc.message, failure=exc)


async def carry_first(there: JetStream, mirror: str, bucket: SiteBucket) -> Carried:
    """L(carry) for a mirror that was created or changed just now."""
    record, _revision = await bucket.stream_record(mirror)
    member = Member(mirror, await bucket.js.find_stream(mirror), record, None, 0)
    return await carry(there, member, bucket, purge=False, check=False)


async def _carry(there: JetStream, member: Member, bucket: SiteBucket, *, purge: bool, check: bool) -> Carried:
    name, info = member.origin_name, member.info
    if member.promoted or info is None or not member.mirror:
        return Carried(name, member.name, "skipped", "it is not a mirror now")
    found = await there.find_stream(name)
    if found is None:
        return Carried(name, member.name, "skipped", "its origin does not exist any more. The last look stays")
    known = member.record
    if known and known.origin.created != found.created and known.origin.last_seq > found.last_seq:
        why = f"its origin was created again at {found.created}, so its positions do not fit. The last look stays"
        return Carried(name, member.name, "skipped", why)
    record = (await look_at_origin(there, found, member.name, known)).record
    record = await with_history(bucket.js, there, record, known)
    result = Carried(
        name,
        member.name,
        "written",
        changed=known is None or dataclasses.replace(record, seen=known.seen) != known,
        consumers=len(record.consumers),
        last_seq=record.origin.last_seq,
        behind=max(record.origin.last_seq - info.last_seq, 0),
    )
    if not check:
        await write(bucket, record)
    consumed = consumed_up_to(record, found, info) if purge else 0
    if not consumed or not info.state.get("messages") or consumed < int(info.state.get("first_seq") or 0):
        return result
    if not check:
        request = {"seq": consumed + 1}
        await bucket.js.call(f"STREAM.PURGE.{member.name}", request, what=f"consumed messages of {member.name}")
    return dataclasses.replace(result, consumed=consumed, changed=True)


async def write(bucket: SiteBucket, record: StreamRecord) -> None:
    """Store a record over whatever is there. Raises StaleError if others write it again and again."""
    for attempt in range(_ATTEMPTS):
        _old, revision = await bucket.stream_record(record.stream)
        try:
            await bucket.store(record, revision)
        except StaleError:
            if attempt == _ATTEMPTS - 1:
                raise
            await asyncio.sleep(0.1 * (attempt + 1))
        else:
            return


def consumed_up_to(record: StreamRecord, origin: StreamInfo, mirror: StreamInfo) -> int:
    """The last sequence that the origin has deleted, because all consumers took it or because of its limits; else 0.

    Without this, the mirror would grow for ever.
    """
    if origin.config.get("retention", "limits") == "limits":
        return surplus(mirror.state, record.origin.first_seq, origin.config)
    return record.origin.first_seq - 1 if record.consumers else 0
