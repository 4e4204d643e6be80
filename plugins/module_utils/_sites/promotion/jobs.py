# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Leaves exactly the open jobs in the mirror of a work queue or an interest stream, before it takes over."""

from __future__ import annotations

import contextlib
import dataclasses
import typing as t

from ..._base.changes import tracker
from ..._base.notes import Note
from ..._base.text import count, listing
from ..._base.waiting import until
from ..._nats.api import JetStream
from ..._nats.errors import ApiError, NatsError, PermissionDeniedError
from ..._nats.fence import noted_positions, unfenced_config
from ..._nats.model import ConsumerInfo, Json, Listing, StoredMessage, is_queue
from ..._nats.release_lines import Line
from ..._nats.subjects import filters_of, takes
from ..._repository.checks.compare import may_give_up
from ..._repository.local.consumer_states import given_up, with_given_up
from ..._repository.manifest import ConsumerRecord, source_key
from ..._snapshot.ranges import Ranges
from ..content import Content, content_of
from ..mirrors.queue_rules import arriving, own_limits, some_jobs, uncovered
from ..mirrors.queues import delete_jobs, last_sorted, own_consumer, sort_jobs
from ..notes import about
from ..records import CarriedConsumer, QueueRecord
from ..settings import PER_SUBJECT, SIZES
from .candidates import Ready
from .consumers import start_of
from .declaration import most_of_a_subject

# A mirror acknowledges what it has copied about once a second.
_PATIENCE = 3.0
# Publishers wait meanwhile. Behind so many jobs, consumers begin rather too early.
_MOST_READ = 10_000


@dataclasses.dataclass(frozen=True)
class Settled:
    """A mirror that can take over. `ready`: with its consumers where they begin. `left`: the jobs of a queue."""

    ready: Ready
    left: Ranges | None = None
    deleted: int = 0
    warnings: tuple[Note, ...] = ()


async def settle(js: JetStream, ready: Ready, parted: int, copies: t.Sequence[str], *, check: bool) -> Settled:
    """Delete the jobs that the origin is done with, and give the mirror its limits. Raises NatsError.

    `parted`: from this sequence on, the origin had other messages; 0 if it had none. `copies`: the streams of the other
    site that source from the origin. With `check`, change nothing.
    """
    name, origin = ready.member.name, ready.record.origin.config
    if not is_queue(origin):
        return Settled(ready)
    queue, mirror, answered = await _newest(js, ready, copies, check=check)
    if parted:
        queue = dataclasses.replace(queue, last=min(queue.last, parted - 1))
    stranded = Ranges(queue.stranded).common(mirror.present)
    purged = Ranges(queue.purged).common(mirror.present).between(1, queue.last)
    purged = purged.without(Ranges(queue.open)).without(stranded)
    done = queue.finished(mirror.present).joined(purged)
    warnings = _about_jobs(name, stranded, purged)
    warnings += [] if answered else _about_gaps(queue, mirror.info.config, origin)
    warnings += _about_unwanted(js.line, ready)
    had, left = mirror.present, mirror.present.without(done)
    why = "" if check else await delete_jobs(mirror, done)
    if why:
        left = (await content_of(js, name)).present
        text = f"messages already removed from its origin could not be deleted and may be redelivered. {why}"
        warnings.append(about(name, "messages_redelivered", "not_deleted", text, done.common(left)))
    workqueue = origin.get("retention") == "workqueue"
    certain = unfinished(queue, workqueue=workqueue)
    floor = max((start_of(one, mirror.last_seq) - 1 for one in ready.record.consumers), default=0)
    purges = workqueue and bool(left.between(1, floor).without(certain))
    consumers, notes = await _going_back(ready, queue, mirror, left, certain if purges else stranded)
    if not check:
        warnings += await _without_acknowledged(mirror, consumers) if purges else []
        mirror = await content_of(js, name)
        left = mirror.present
        warnings += await _limit(mirror, origin, surplus=not answered or bool(left.without(Ranges(queue.open))))
    undelivered = {one.name: one.num_pending for one in queue.workers}
    ready = dataclasses.replace(
        ready,
        record=dataclasses.replace(ready.record, consumers=consumers),
        undelivered={key: min(number, undelivered.get(key, number)) for key, number in ready.undelivered.items()},
    )
    return Settled(ready, left, had.without(left).count, (*warnings, *notes))


async def _newest(
    js: JetStream, ready: Ready, copies: t.Sequence[str], *, check: bool
) -> tuple[QueueRecord, Content, bool]:
    """The jobs, the mirror, and whether the origin itself has just shown them."""
    name, known = ready.member.name, ready.member.record
    if ready.there is not None:
        there, origin = ready.there.js, ready.there.info.name
        # The other site can die at any moment, and this one has to take over all the same.
        with contextlib.suppress(NatsError):
            if not check:
                await _wait_for_mirror(js, name, ready.there)
            theirs = await content_of(there, origin)
            mirror, consumers = await content_of(js, name), await there.consumers(origin)
            queue = await sort_jobs(theirs, mirror, consumers, known)
            if queue.stranded and known is not None and known.queue is not None:
                sources = await _fenced_sources(there, origin, copies)
                queue = await _without_copied(queue, known.queue, mirror, sources)
            return queue, mirror, True
    mirror = await content_of(js, name)
    return await last_sorted(mirror, ready.record, known, ready.there), mirror, False


async def _fenced_sources(there: JetStream, origin: str, copies: t.Iterable[str]) -> list[tuple[Json, int]]:
    """The sources with which fenced streams had read the origin, each with the sequence that it had reached."""
    found = []
    for info in filter(None, [await there.find_stream(name) for name in copies]):
        positions = noted_positions(info.config)
        for source in unfenced_config(info.config).get("sources") or ():
            if source["name"] == origin and not source.get("external"):
                found.append((source, positions.get(source_key(source), 0)))
    return found


async def _without_copied(
    queue: QueueRecord, before: QueueRecord, mirror: Content, sources: t.Sequence[tuple[Json, int]]
) -> QueueRecord:
    """The fence has removed the consumers of these sources. What they had taken since the last look is finished."""
    stranded, copied = Ranges(queue.stranded), Ranges()
    readers = [set(filters_of(one.config)) for one in before.workers if one.config.get("sourcing")]
    for source, position in sources:
        if set(filters_of(source)) in readers:
            new = stranded.without(Ranges(before.stranded)).between(int(source.get("opt_start_seq") or 1), position)
            jobs = mirror.read(new, payload=False)
            copied = copied.joined(Ranges.of([one.sequence async for one in jobs if takes(source, one.subject)]))
    return dataclasses.replace(queue, stranded=stranded.without(copied).pairs)


async def _wait_for_mirror(js: JetStream, name: str, origin: Content) -> None:
    """Until the mirror has acknowledged a finished job, the origin shows it like an open one."""
    last = (await js.stream_info(name)).last_seq

    def acknowledged(consumers: Listing[ConsumerInfo]) -> bool:
        own = own_consumer(consumers.items, js, name)
        passed = max(
            (int(one.delivered.get("stream_seq") or 0) for one in consumers.items if one is not own), default=0
        )
        return own is None or not origin.present.between(
            int(own.ack_floor.get("stream_seq") or 0) + 1, min(passed, last)
        )

    await until(lambda: origin.js.consumers(origin.info.name), acknowledged, _PATIENCE, pause=0.1)


def _about_jobs(name: str, stranded: Ranges, purged: Ranges) -> list[Note]:
    found = []
    if stranded:
        text = (
            f"it keeps {some_jobs(stranded)} that the origin removed while its consumers were missing or changed. "
            "Such messages may never have been delivered, so they are delivered on this site."
        )
        found.append(about(name, "deleted_messages_back", "stranded_jobs", text, stranded))
    if purged:
        text = f"its origin deleted up to {some_jobs(purged)} before delivery. The deletion also applies on this site."
        found.append(about(name, "messages_gone", "purged_jobs", text, purged))
    return found


def _about_unwanted(line: Line, ready: Ready) -> list[Note]:
    """Before 2.14, copies do not acknowledge. A server allows for that only in streams that it has loaded as queues."""
    origin, workers = unfenced_config(ready.record.origin.config), [one.config for one in ready.record.consumers]
    if origin.get("retention") != "interest" or line.durable_mirrors or not (line.promotes_mirrors and workers):
        return []
    left = uncovered(arriving(origin, {}), workers)
    text = (
        f"until its server restarts, it retains new messages on {listing(left, 3)} that match no consumer, while "
        "it is mirrored or sourced. No messages are lost, but the stream can fill up."
    )
    return [about(ready.member.name, "restart_needed", "unconsumed_subjects", text)] if left else []


def _about_gaps(queue: QueueRecord, mirror: Json, origin: Json) -> list[Note]:
    """What may be missing although the mirror had copied it. A living origin shows that exactly."""
    if queue.lacking:
        text = f"at the last site_sync, the mirror was missing {count(queue.lacking, 'unacknowledged message')}."
        return [about(mirror["name"], "jobs_at_risk", "mirror_diverged", text, messages=queue.lacking)]
    names = own_limits(mirror, origin)
    text = f"the mirror had {' and '.join(names)} set, so it may have dropped unacknowledged messages."
    return [about(mirror["name"], "jobs_at_risk", "mirror_limited", text)] if names else []


async def _going_back(
    ready: Ready, queue: QueueRecord, mirror: Content, left: Ranges, certain: Ranges
) -> tuple[tuple[CarriedConsumer, ...], list[Note]]:
    """The consumers, each before the first job that it has passed and not finished; and warnings."""
    wanted = passed(queue, left, certain)
    jobs, unread = list[StoredMessage](), 0
    async for job in mirror.read(wanted, payload=False):
        if len(jobs) == _MOST_READ:
            unread = job.sequence
            break
        jobs.append(job)
    returns = rewinds(queue, jobs, certain)
    consumers, notes = [], list[Note]()
    for consumer in ready.record.consumers:
        back = returns.get(consumer.name, Rewind(unread))
        if back.given_up:
            text = (
                f"{count(back.given_up, 'message')} may have reached max_deliver. The consumer restarts at "
                f"sequence {back.start}, because the server would otherwise delete such messages."
            )
            again = left.between(back.start, consumer.delivered)
            notes.append(
                about(mirror.info.name, "messages_redelivered", "given_up", text, again, consumer=consumer.name)
            )
        goes = 0 < back.start < start_of(consumer, mirror.last_seq)
        floor = back.start - 1
        consumers.append(dataclasses.replace(consumer, ack_floor=floor, delivered=floor) if goes else consumer)
    return tuple(consumers), notes


async def _without_acknowledged(mirror: Content, consumers: t.Iterable[CarriedConsumer]) -> list[Note]:
    """Delete the jobs before each consumer's start. A consumer of a work queue begins at its first job."""
    name = mirror.info.name
    try:
        for consumer in consumers:
            start = start_of(consumer, mirror.last_seq)
            for subject in filters_of(consumer.config) if start > 1 else ():
                request: Json = {"seq": start, **({} if subject == ">" else {"filter": subject})}
                await mirror.js.call(f"STREAM.PURGE.{name}", request, what=f"purge acknowledged messages from {name}")
                tracker.record()
    except (ApiError, PermissionDeniedError) as exc:
        text = f"acknowledged messages could not be purged and will be redelivered. {exc.message}"
        return [about(name, "messages_redelivered", "not_deleted", text)]
    return []


async def _limit(mirror: Content, origin: Json, *, surplus: bool) -> list[Note]:
    """Give the mirror the limits with which it takes over. Every way of a promotion keeps them."""
    js, info = mirror.js, mirror.info
    used = {name: int(info.state.get(key) or 0) for name, key in SIZES.items()}
    if int(origin.get(PER_SUBJECT) or 0) > 0:
        used[PER_SUBJECT] = await most_of_a_subject(js, info.name)
    changes = limits(info.config, origin, used, surplus=surplus)
    if not changes:
        return []
    try:
        await js.update_stream({**info.config, **changes})
    except ApiError as exc:
        text = f"the server rejected the update of {' and '.join(changes)} ({exc.description})."
        return [about(info.name, "configuration_changed", "refused", text)]
    return []


# ------------------------------------------------------------
# Decides how the open jobs of a queue get through a promotion: where consumers begin, and the limits. Pure.


@dataclasses.dataclass(frozen=True)
class Rewind:
    """A worker has to go back to the sequence `start`, because of jobs that it has passed and not finished."""

    start: int
    given_up: int = 0


def _has_given_up(worker: ConsumerRecord) -> bool:
    # With one delivery, servers do not count them.
    return may_give_up(worker) and bool(worker.num_redelivered or worker.config.get("max_deliver") == 1)


def _reach(workers: t.Iterable[ConsumerRecord]) -> int:
    return max((int(one.position["stream_seq"]) for one in workers), default=0)


def unfinished(queue: QueueRecord, *, workqueue: bool) -> Ranges:
    """The jobs that nobody has finished, wherever the workers stand."""
    stranded = Ranges(queue.stranded)
    return stranded.joined(Ranges(queue.open).between(1, queue.copied)) if workqueue else stranded


def passed(queue: QueueRecord, mirror: Ranges, certain: Ranges) -> Ranges:
    """The jobs of the mirror that `returns` has to see. `certain`: those that must stay in any case."""
    doubtful = Ranges(queue.open).between(1, _reach(filter(_has_given_up, queue.workers)))
    return certain.between(1, _reach(queue.workers)).joined(doubtful).common(mirror)


def rewinds(queue: QueueRecord, jobs: t.Sequence[StoredMessage], certain: Ranges) -> dict[str, Rewind]:
    """The workers that must begin before their positions, by their names. `jobs`: by rising sequence.

    A server deletes what all consumers have passed. Only a snapshot can mark a job as given up.
    """
    there = Ranges(queue.open)
    found = {}
    for worker in with_given_up(queue.workers, [one for one in jobs if one.sequence in there]):
        gave_up = given_up(worker)
        first = [one.sequence for one in jobs if one.sequence in certain and takes(worker.config, one.subject)][:1]
        if first or gave_up:
            found[worker.name] = Rewind(min([*first, *gave_up]), len(gave_up))
    return found


def limits(mirror: Json, origin: Json, used: t.Mapping[str, int], *, surplus: bool) -> Json:
    """The limits that the mirror of a queue needs to take over, where they differ from its own.

    `used`: how much of each limit its jobs need. `surplus`: it may have jobs that its origin did not have any more.
    These must not take the room of new ones, which would then push out the oldest open job.
    """
    found = {}
    for name in (*SIZES, PER_SUBJECT):
        own, limit, need = max(int(mirror.get(name) or 0), 0), max(int(origin.get(name) or 0), 0), used.get(name, 0)
        if limit and need > (limit // 2 if surplus else limit):
            limit += need
        if limit > own:
            found[name] = limit
    return found
