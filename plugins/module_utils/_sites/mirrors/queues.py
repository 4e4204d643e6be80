# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Looks at a work queue or an interest stream that has a mirror: at its workers, and at what became of its jobs."""

from __future__ import annotations

import dataclasses
import itertools
import typing as t

from ..._cluster.findings.finding import Finding
from ..._nats.api import JetStream
from ..._nats.errors import ApiError, PermissionDeniedError
from ..._nats.fence import unfenced_config
from ..._nats.listing import subject_pages
from ..._nats.model import ConsumerInfo, Json, Listing, StreamInfo, StreamState, is_queue
from ..._nats.subjects import filters_of, takes
from ..._repository.checks.compare import keeps_position
from ..._repository.manifest import ConsumerRecord
from ..._restore.origins.followers import Owner
from ..._restore.origins.sources import entries
from ..._snapshot.ranges import Ranges
from ..content import Content, delete
from ..records import CarriedConsumer, QueueRecord, StreamRecord, worker_of
from . import queue_rules as says
from .queue_rules import GoneJobs, arriving

# So many subjects of stored jobs are enough to say that a consumer is missing.
_MOST_NAMED = 10


async def subjects_of(
    js: JetStream, origin: StreamInfo, consumers: t.Sequence[ConsumerInfo], *, new: bool
) -> list[str]:
    """The subjects that the workers of a queue have to take. `new`: a new mirror also reads the stored jobs."""
    workers = [one.config for one in consumers if one.durable and not says.of_mirror(one.config)]
    lasting = [one for one in workers if not one.get("inactive_threshold")]
    if not says.needs_all_served(origin.config) or any(">" in filters_of(one) for one in lasting):
        return []
    config = unfenced_config(origin.config)
    others: dict[str, Json] = {origin.name: config}
    waiting = entries(config)
    while waiting:
        source = waiting.pop()
        name = str(source.get("name"))
        found = None if source.get("external") or name in others else await js.find_stream(name)
        if found is not None:
            others[name] = unfenced_config(found.config)
            waiting += entries(others[name])
    subjects = arriving(config, others)
    if new and workers and config.get("retention") == "workqueue" and origin.state.messages:
        async for page in subject_pages(js, origin.name, ">", f"subjects of {origin.name}"):
            left = (subject for subject in page if not any(takes(one, subject) for one in workers))
            subjects += itertools.islice(left, _MOST_NAMED)
    return list(dict.fromkeys(subjects))


async def why_harmful(
    js: JetStream, origin: StreamInfo, *, stored: bool, counts: t.Callable[[ConsumerInfo], bool] | None = None
) -> str:
    """Why a new mirror would cost its origin jobs; empty if it would not.

    `stored`: as `new` of `subjects_of`. `counts`: selects the consumers that will be there; by default all.
    """
    if not is_queue(origin.config):
        return ""
    consumers = list(filter(counts, (await js.consumers(origin.name)).items))
    why, remedy = says.unserved(origin.config, await subjects_of(js, origin, consumers, new=stored), consumers)
    return why and f"{why}. A mirror would cause it to drop undelivered messages. {remedy}"


def own_consumer(consumers: t.Iterable[ConsumerInfo], here: JetStream, mirror: str) -> ConsumerInfo | None:
    """The consumer that the mirror has on its origin; `None` before 2.14, where no list shows it."""
    owners = ((one, Owner.of(one.config)) for one in consumers if says.of_mirror(one.config))
    return next((one for one, owner in owners if (owner.stream, owner.domain) == (mirror, here.domain)), None)


async def guard(there: JetStream, origin: StreamInfo, mirror: Json, listing: Listing[ConsumerInfo]) -> list[Finding]:
    """What endangers the jobs of a queue. `mirror`: its configuration."""
    found = [says.limited(mirror, origin.config)]
    # A consumer that does not answer may take the subjects that the others leave.
    if not listing.silent:
        subjects = await subjects_of(there, origin, listing.items, new=False)
        found.insert(0, says.takes_jobs(str(mirror["name"]), origin.config, subjects, listing.items))
    return [one for one in found if one is not None]


def kept_jobs(mirror: Content, queue: QueueRecord) -> dict[Finding, Ranges]:
    """The findings about jobs that only the mirror has, each with its jobs."""
    name = mirror.info.name
    stranded, purged = (Ranges(one).common(mirror.present) for one in (queue.stranded, queue.purged))
    needed = mirror.present.without(queue.finished(mirror.present))
    kinds = ((says.stranded, stranded), (says.purged, purged))
    return {finding(name, jobs, needed.without(jobs)): jobs for finding, jobs in kinds if jobs}


def _remembered(record: StreamRecord | None) -> QueueRecord:
    """What the last look knew. That of release 1.0.0, and the first one after a switch, have only the consumers."""
    if record is None:
        return QueueRecord()
    return record.queue or QueueRecord(workers=tuple(map(_worker, record.consumers)))


def _worker(consumer: CarriedConsumer) -> ConsumerRecord:
    delivered, floor = ({"consumer_seq": 0, "stream_seq": one} for one in (consumer.delivered, consumer.ack_floor))
    # It can have given up each job that it got.
    redelivered = consumer.delivered if int(consumer.config.get("max_deliver") or 0) > 0 else 0
    return ConsumerRecord(
        consumer.name, consumer.config, delivered, floor, consumer.pending, redelivered, consumer.created, False
    )


async def sort_jobs(
    origin: Content, mirror: Content, listing: Listing[ConsumerInfo], record: StreamRecord | None
) -> QueueRecord:
    """What became of each job of the mirror. `record`: the last look. Raises NatsError.

    `listing`: the consumers of the origin, asked after its messages. So it counts the deliveries of all that are gone.
    """
    before, silent = _remembered(record), listing.silent
    others = [one for one in listing.items if not says.of_mirror(one.config)]
    workers = [worker_of(one) for one in others if keeps_position(one.config) or one.config.get("sourcing")]
    workers += [one for one in before.workers if one.name in silent]
    counted = not silent and (record is None or record.queue is not None)
    copies = [int(one.ack_floor.get("stream_seq") or 0) for one in listing.items if one.config.get("sourcing")]
    now = QueueRecord(
        last=min(origin.last_seq, mirror.last_seq),
        open=origin.present.pairs,
        workers=tuple(sorted(workers, key=lambda one: one.name)),
        copied=min([origin.last_seq, *copies]),
    )
    return await _sorted(mirror, before, now, GoneJobs(origin.info, before.workers, now.workers, counted=counted))


async def last_sorted(
    mirror: Content, record: StreamRecord, known: StreamRecord | None, there: Content | None
) -> QueueRecord:
    """What the last look at a silent origin says about the jobs of the mirror.

    `known`: the look of the last sync. `there`: the messages of the origin, if `record` is a later one.
    """
    if record.queue is not None:
        return record.queue
    before, origin = _remembered(known), record.origin
    present = there.present if there else Ranges([(0, origin.last_seq)]).between(origin.first_seq or 1, origin.last_seq)
    now = dataclasses.replace(_remembered(record), last=min(origin.last_seq, mirror.last_seq), open=present.pairs)
    gone = GoneJobs(
        StreamInfo(origin.config, StreamState(), origin.created), before.workers, now.workers, counted=False
    )
    return await _sorted(mirror, before, now, gone)


async def _sorted(mirror: Content, before: QueueRecord, now: QueueRecord, jobs: GoneJobs) -> QueueRecord:
    only_here = mirror.present.without(Ranges(now.open))
    stranded = Ranges(before.stranded).common(only_here)
    purged = Ranges(before.purged).common(only_here).without(stranded)
    gone = only_here.between(1, now.last).without(before.finished(only_here)).without(stranded).without(purged)
    if gone and await _all_finished(mirror, gone, jobs):
        gone = Ranges()
    again = stranded if jobs.interest and jobs.other_workers else Ranges()
    async for job in mirror.read(gone.joined(again), payload=False):
        jobs.add(job, kept=job.sequence in again)
    stranded = stranded.without(again).joined(jobs.stranded())
    return dataclasses.replace(now, stranded=stranded.pairs, purged=purged.joined(jobs.purged()).pairs)


async def _all_finished(mirror: Content, gone: Ranges, jobs: GoneJobs) -> bool:
    """Whether the workers explain all jobs that are gone. That is usual, and then nobody has to read them."""
    name, unwanted = mirror.info.name, 0
    if not jobs.always_served:
        async for page in subject_pages(mirror.js, name, ">", f"subjects of {name}"):
            unserved = [subject for subject in page if not jobs.served(subject)]
            if any(map(jobs.wanted, unserved)):
                return False
            unwanted += sum(int(page[subject]) for subject in unserved)
    return jobs.explained(gone, unwanted)


async def delete_jobs(mirror: Content, jobs: Ranges) -> str:
    """Delete jobs from a mirror. Returns why some of them stay; empty if all are gone."""
    try:
        await delete(mirror, jobs)
    except (ApiError, PermissionDeniedError) as exc:
        return exc.message
    return ""
