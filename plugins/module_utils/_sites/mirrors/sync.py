# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Carries the positions of the origins' consumers to the standby site, into its bucket."""

from __future__ import annotations

import asyncio
import dataclasses
import enum

from ..._base.changes import tracker
from ..._base.notes import Note
from ..._base.text import count
from ..._base.waiting import until
from ..._nats.api import JetStream
from ..._nats.errors import NatsError, TooLargeError
from ..._nats.kv import StaleError
from ..._nats.model import StreamInfo, is_queue
from ..._repository.manifest import source_key
from ..._snapshot.ranges import Ranges
from ..content import Content, content_of, deleted_at, difference_of, furthest, last_copies, positions_of, surplus
from ..liveness import silence_of
from ..members import Member, SiteBucket, look_at_origin
from ..notes import about
from ..records import MOST_DELETED, StreamRecord
from .queue_rules import as_warning, replay_notes
from .queues import delete_jobs, guard, kept_jobs, sort_jobs

_ATTEMPTS = 3
# Seconds for the messages that are on their way to the mirror.
_ON_THEIR_WAY = 2.0
_HEARTBEAT = 3.0
_MOST_HEADERS = 1024


class SkipCause(enum.Enum):
    """Why the positions of a stream are not carried, for programs."""

    NOT_A_MIRROR = "not_a_mirror"
    ORIGIN_GONE = "origin_gone"
    ORIGIN_RECREATED = "origin_recreated"


_REASONS = {
    SkipCause.NOT_A_MIRROR: "it is not currently a mirror",
    SkipCause.ORIGIN_GONE: "its origin no longer exists. The last recorded state is kept",
    SkipCause.ORIGIN_RECREATED: "its origin was recreated at {}, so the consumer positions do not match. The last "
    "recorded state is kept",
}


@dataclasses.dataclass(frozen=True)
class Carried:
    """What the bucket knows about one origin now. `action`: written, skipped or failed.

    `changed`: whether the origin or its consumers changed since the last look.
    `behind`: sequences that the mirror lacks.
    `consumed`: the last sequence that was deleted from the mirror, because consumers or limits had deleted it there.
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
    warnings: tuple[Note, ...] = ()
    cause: SkipCause | None = None


def _skipped(member: Member, cause: SkipCause, created: str = "") -> Carried:
    return Carried(member.origin_name, member.name, "skipped", _REASONS[cause].format(created), cause=cause)


async def carry(
    there: JetStream, member: Member, bucket: SiteBucket, *, purge: bool, check: bool, new: bool = False
) -> Carried:
    """Write down the origin and its consumers. `purge`: delete from the mirror what workers or limits took."""
    try:
        return await _carry(there, member, bucket, purge=purge, check=check, new=new)
    except NatsError as exc:
        return Carried(member.origin_name, member.name, "failed", exc.message, failure=exc)


async def carry_first(there: JetStream, mirror: str, bucket: SiteBucket, *, new: bool) -> Carried:
    """`carry` for a mirror of a setup. `new`: it was created just now, while the workers of its origin were there."""
    record, _revision = await bucket.stream_record(mirror)
    member = Member(mirror, await bucket.js.find_stream(mirror), record, None, 0)
    return await carry(there, member, bucket, purge=False, check=False, new=new)


async def _carry(
    there: JetStream, member: Member, bucket: SiteBucket, *, purge: bool, check: bool, new: bool
) -> Carried:
    name, info = member.origin_name, member.info
    if member.promoted or info is None or not member.mirror:
        return _skipped(member, SkipCause.NOT_A_MIRROR)
    found = await there.find_stream(name)
    if found is None:
        return _skipped(member, SkipCause.ORIGIN_GONE)
    known = member.record
    if known and known.origin.created != found.created and known.origin.last_seq > found.last_seq:
        return _skipped(member, SkipCause.ORIGIN_RECREATED, found.created)
    record = (await look_at_origin(there, found, member.name, known)).record
    record = await with_history(bucket.js, there, record, known)
    mirror, warnings = None, list[Note]()
    if is_queue(found.config):
        record, mirror, warnings = await _with_jobs(bucket.js, there, record, record if new else known)
    kept = dataclasses.replace(record, queue=record.queue.short() if record.queue else None)
    result = Carried(
        name,
        member.name,
        "written",
        changed=known is None or dataclasses.replace(kept, seen=known.seen, behind=known.behind) != known,
        consumers=len(record.consumers),
        last_seq=record.origin.last_seq,
        behind=max(record.origin.last_seq - info.last_seq, 0),
        warnings=tuple(warnings),
    )
    if mirror is not None and not mirror.info.config.get("mirror"):
        return _skipped(member, SkipCause.NOT_A_MIRROR)
    # The record comes first. Without it, the next run would not know which jobs have to stay.
    if not check:
        await write(bucket, kept)
    if mirror is not None and record.queue is not None:
        finished = record.queue.finished(mirror.present) if purge else Ranges()
        return await _without_finished(result, mirror, finished, check=check)
    consumed = surplus(info.state, record.origin.first_seq, found.config) if purge else 0
    if not consumed or not info.state.messages or consumed < info.state.first_seq:
        return result
    if not check:
        request = {"seq": consumed + 1}
        await bucket.js.call(f"STREAM.PURGE.{member.name}", request, what=f"purge old messages from {member.name}")
        tracker.record()
    return dataclasses.replace(result, consumed=consumed, changed=True)


async def _with_jobs(
    here: JetStream, there: JetStream, record: StreamRecord, known: StreamRecord | None
) -> tuple[StreamRecord, Content, list[Note]]:
    """The record of a queue with its jobs, its mirror, and warnings."""
    origin = await content_of(there, record.origin.name)
    mirror, listing = await content_of(here, record.stream), await there.consumers(record.origin.name)
    gaps = (await difference_of(origin, mirror)).gaps
    queue = dataclasses.replace(await sort_jobs(origin, mirror, listing, known), lacking=gaps.count)
    warnings = list(map(as_warning, await guard(there, origin.info, mirror.info.config, listing)))
    warnings += [as_warning(*one) for one in kept_jobs(mirror, queue).items()]
    warnings += replay_notes(record.stream, record.consumers)
    if gaps:
        text = (
            f"the mirror permanently skipped {count(gaps.count, 'message')}, starting at sequence {gaps.first}. "
            "Delete the mirror, and run jetstream_site_mirror again."
        )
        warnings.append(about(record.stream, "jobs_at_risk", "mirror_diverged", text, gaps))
    return dataclasses.replace(record, queue=queue), mirror, warnings


async def _without_finished(result: Carried, mirror: Content, finished: Ranges, *, check: bool) -> Carried:
    """Delete the finished jobs. Without this, the mirror would grow for ever."""
    why = "" if check else await delete_jobs(mirror, finished)
    if why:
        left = finished.common((await content_of(mirror.js, result.mirror)).present)
        finished = finished.without(left)
        text = f"acknowledged messages remain in the mirror and may be redelivered after a promotion. {why}"
        note = about(result.mirror, "messages_redelivered", "not_deleted", text, left)
        result = dataclasses.replace(result, warnings=(*result.warnings, note))
    return dataclasses.replace(result, consumed=finished.last, changed=True) if finished else result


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


# ------------------------------------------------------------
# What only a living origin can say, and a failover needs: its deletions, and the positions of its sources.


async def with_history(
    here: JetStream, there: JetStream, record: StreamRecord, known: StreamRecord | None
) -> StreamRecord:
    """The record with `deleted`, `sources` and `behind`. What cannot be seen now stays as it is in `known`."""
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
        await _wait_for_copies(here, record.stream, origin.present.last if origin.present else 0)
        mirror = await content_of(here, record.stream)
    except TooLargeError:
        return record
    positions = await positions_of(mirror, origin, record.sources)
    copies, _whole = await last_copies(mirror, set(map(source_key, config.get("sources") or [])), _MOST_HEADERS)
    deleted = () if is_queue(config) else await _deleted(origin, mirror, record)
    behind = origin.present.between(mirror.last_seq + 1, origin.last_seq).pairs[:MOST_DELETED]
    return dataclasses.replace(record, deleted=deleted, sources=furthest(positions, copies), behind=behind)


async def _wait_for_copies(here: JetStream, name: str, end: int) -> None:
    def done(info: StreamInfo) -> bool:
        silent = silence_of(info)
        return info.last_seq >= end or silent is None or silent > _ON_THEIR_WAY

    await until(lambda: here.stream_info(name), done, _ON_THEIR_WAY, pause=0.1)


async def _deleted(origin: Content, mirror: Content, record: StreamRecord) -> tuple[tuple[int, int], ...]:
    known = Ranges(record.deleted).without(origin.present)
    found = await deleted_at(origin, mirror, origin.last_seq, successor=record.successor)
    # The sync itself purges some of them. That is not a change at the next look.
    return (known if found.doubt or not found.messages.without(known) else found.messages).pairs[:MOST_DELETED]
