# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Leaves exactly the open jobs in the mirror of a work queue or an interest stream, before it takes over."""

from __future__ import annotations

import contextlib
import dataclasses
import typing as t

from ..._archive.ranges import Ranges
from ..._archive.subjects import filters_of
from ..._files.waiting import until
from ..._nats.api import JetStream
from ..._nats.errors import ApiError, NatsError, PermissionDeniedError
from ..._nats.listing import subject_pages
from ..._nats.model import ConsumerInfo, Json, Listing, StoredMessage, is_queue
from ..._site import open_jobs
from ..._site.queue_findings import own_limits, some_jobs
from ..._site.queue_record import QueueRecord
from ..._site.records import CarriedConsumer
from ..._site.settings import PER_SUBJECT, SIZES
from ..._text.amounts import count
from ..content import Content, content_of
from ..mirrors.queues import delete_jobs, last_sorted, own_consumer, sort_jobs
from .positions import start_of
from .ready import Ready

# A mirror acknowledges what it has copied about once a second.
_PATIENCE = 3.0
# Publishers wait meanwhile. Behind so many jobs, consumers begin rather too early.
_MOST_READ = 10_000


@dataclasses.dataclass(frozen=True)
class Settled:
    """A mirror that can take over. C(ready): with its consumers where they begin. C(left): the jobs of a queue."""

    ready: Ready
    left: Ranges | None = None
    deleted: int = 0
    warnings: tuple[str, ...] = ()


async def settle(js: JetStream, ready: Ready, parted: int, *, check: bool) -> Settled:
    """Delete the jobs that the origin is done with, and give the mirror its limits. Raises NatsError.

    C(parted): from this sequence on, the origin had other messages; 0 if it had none. With C(check), change nothing.
    """
    name, origin = ready.member.name, ready.record.origin.config
    if not is_queue(origin):
        return Settled(ready)
    queue, mirror, answered = await _newest(js, ready, check=check)
    if parted:
        queue = dataclasses.replace(queue, last=min(queue.last, parted - 1))
    stranded = Ranges(queue.stranded).common(mirror.living)
    purged = Ranges(queue.purged).common(mirror.living).between(1, queue.last)
    purged = purged.without(Ranges(queue.open)).without(stranded)
    done = queue.finished(mirror.living).joined(purged)
    warnings = _about_jobs(stranded, purged) + ([] if answered else _about_gaps(queue, mirror.info.config, origin))
    had, left = mirror.living, mirror.living.without(done)
    why = "" if check else await delete_jobs(mirror, done)
    if why:
        left = (await content_of(js, name)).living
        warnings.append(f"jobs that its origin no longer had could not be deleted, and can come again. {why}")
    workqueue = origin.get("retention") == "workqueue"
    certain = open_jobs.unfinished(queue, workqueue=workqueue)
    floor = max((start_of(one, mirror.last_seq) - 1 for one in ready.record.consumers), default=0)
    purges = workqueue and bool(left.between(1, floor).without(certain))
    consumers, notes = await _going_back(ready, queue, mirror, left, certain if purges else stranded)
    if not check:
        warnings += await _without_acknowledged(mirror, consumers) if purges else []
        mirror = await content_of(js, name)
        left = mirror.living
        warnings += await _limit(mirror, origin, surplus=not answered or bool(left.without(Ranges(queue.open))))
    undelivered = {one.name: one.num_pending for one in queue.workers}
    ready = dataclasses.replace(
        ready,
        record=dataclasses.replace(ready.record, consumers=consumers),
        undelivered={key: min(number, undelivered.get(key, number)) for key, number in ready.undelivered.items()},
    )
    notes = [*(f"stream {name}: {text}" for text in warnings), *notes]
    return Settled(ready, left, had.without(left).count, tuple(notes))


async def _newest(js: JetStream, ready: Ready, *, check: bool) -> tuple[QueueRecord, Content, bool]:
    """The jobs, the mirror, and whether the origin itself has just shown them."""
    name, known = ready.member.name, ready.member.record
    if ready.there is not None:
        there, origin = ready.there.js, ready.there.info.name
        # The other site can die at any moment, and this one has to take over all the same.
        with contextlib.suppress(NatsError):
            if not check:
                await _wait_for_mirror(js, name, ready.there)
            theirs = await content_of(there, origin)
            mirror, listing = await content_of(js, name), await there.consumers(origin)
            return await sort_jobs(theirs, mirror, listing, known), mirror, True
    mirror = await content_of(js, name)
    return await last_sorted(mirror, ready.record, known, ready.there), mirror, False


async def _wait_for_mirror(js: JetStream, name: str, origin: Content) -> None:
    """Until the mirror has acknowledged a finished job, the origin shows it like an open one."""
    last = (await js.stream_info(name)).last_seq

    def acknowledged(listing: Listing[ConsumerInfo]) -> bool:
        own = own_consumer(listing.items, js, name)
        passed = max((int(one.delivered.get("stream_seq") or 0) for one in listing.items if one is not own), default=0)
        return own is None or not origin.living.between(
            int(own.ack_floor.get("stream_seq") or 0) + 1, min(passed, last)
        )

    await until(lambda: origin.js.consumers(origin.info.name), acknowledged, _PATIENCE, pause=0.1)


def _about_jobs(stranded: Ranges, purged: Ranges) -> list[str]:
    found = []
    if stranded:
        found.append(
            f"it keeps {some_jobs(stranded)} for its consumers. They had left its origin while the consumers there"
            " were missing or changed, so perhaps no worker got them."
        )
    if purged:
        found.append(f"its origin had deleted up to {some_jobs(purged)} that no worker got. They do not come back.")
    return found


def _about_gaps(queue: QueueRecord, mirror: Json, origin: Json) -> list[str]:
    """What may be missing although the mirror had copied it. A living origin shows that exactly."""
    if queue.lacking:
        return [f"at the last site_sync it lacked {count(queue.lacking, 'open job')} of its origin."]
    names = own_limits(mirror, origin)
    return [f"as a mirror it had {' and '.join(names)}, so it may have dropped open jobs."] if names else []


async def _going_back(
    ready: Ready, queue: QueueRecord, mirror: Content, left: Ranges, certain: Ranges
) -> tuple[tuple[CarriedConsumer, ...], list[str]]:
    """The consumers, each before the first job that it has passed and not finished; and warnings."""
    wanted = open_jobs.passed(queue, left, certain)
    jobs, unread = list[StoredMessage](), 0
    async for job in mirror.read(wanted, payload=False):
        if len(jobs) == _MOST_READ:
            unread = job.sequence
            break
        jobs.append(job)
    returns = open_jobs.returns(queue, jobs, certain)
    consumers, notes = [], []
    for consumer in ready.record.consumers:
        back = returns.get(consumer.name, open_jobs.Return(unread))
        if back.given_up:
            notes.append(
                f"consumer {ready.member.name} > {consumer.name}: it may have given up {count(back.given_up, 'job')},"
                f" and begins again at sequence {back.start}. Otherwise the server would delete them."
            )
        goes = 0 < back.start < start_of(consumer, mirror.last_seq)
        floor = back.start - 1
        consumers.append(dataclasses.replace(consumer, ack_floor=floor, delivered=floor) if goes else consumer)
    return tuple(consumers), notes


async def _without_acknowledged(mirror: Content, consumers: t.Iterable[CarriedConsumer]) -> list[str]:
    """Delete the jobs before each consumer's start. A consumer of a work queue begins at its first job."""
    name = mirror.info.name
    try:
        for consumer in consumers:
            start = start_of(consumer, mirror.last_seq)
            for subject in filters_of(consumer.config) if start > 1 else ():
                request: Json = {"seq": start, **({} if subject == ">" else {"filter": subject})}
                await mirror.js.call(f"STREAM.PURGE.{name}", request, what=f"acknowledged messages of {name}")
    except (ApiError, PermissionDeniedError) as exc:
        return [f"its acknowledged jobs could not be purged, and are delivered again. {exc.message}"]
    return []


async def _limit(mirror: Content, origin: Json, *, surplus: bool) -> list[str]:
    """Give the mirror the limits with which it takes over. Every way of a promotion keeps them."""
    js, info = mirror.js, mirror.info
    used = {name: int(info.state.get(key) or 0) for name, key in SIZES.items()}
    if int(origin.get(PER_SUBJECT) or 0) > 0:
        async for page in subject_pages(js, info.name, ">", f"subjects of {info.name}"):
            used[PER_SUBJECT] = max([used.get(PER_SUBJECT, 0), *page.values()])
    changes = open_jobs.limits(info.config, origin, used, surplus=surplus)
    if not changes:
        return []
    try:
        await js.update_stream({**info.config, **changes})
    except ApiError as exc:
        return [f"the server refused its {' and '.join(changes)} ({exc.description})."]
    return []
