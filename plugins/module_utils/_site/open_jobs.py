# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Decides how the open jobs of a queue get through a promotion: where consumers begin, and the limits. Pure."""

from __future__ import annotations

import dataclasses
import typing as t

from .._archive.ranges import Ranges
from .._archive.subjects import takes
from .._nats.model import Json, StoredMessage
from .._repository.checks.compare import may_give_up
from .._repository.consumer_states import given_up, with_given_up
from .._repository.manifest import ConsumerRecord
from .queue_record import QueueRecord
from .settings import PER_SUBJECT, SIZES


@dataclasses.dataclass(frozen=True)
class Return:
    """A worker has to go back to the sequence C(start), because of jobs that it has passed and not finished."""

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
    """The jobs of the mirror that L(returns) has to see. C(certain): those that must stay in any case."""
    doubtful = Ranges(queue.open).between(1, _reach(filter(_has_given_up, queue.workers)))
    return certain.between(1, _reach(queue.workers)).joined(doubtful).common(mirror)


def returns(queue: QueueRecord, jobs: t.Sequence[StoredMessage], certain: Ranges) -> dict[str, Return]:
    """The workers that must begin before their positions, by their names. C(jobs): by rising sequence.

    A server deletes what all consumers have passed. Only a snapshot can mark a job as given up.
    """
    there = Ranges(queue.open)
    found = {}
    for worker in with_given_up(queue.workers, [one for one in jobs if one.sequence in there]):
        gave_up = given_up(worker)
        first = [one.sequence for one in jobs if one.sequence in certain and takes(worker.config, one.subject)][:1]
        if first or gave_up:
            found[worker.name] = Return(min([*first, *gave_up]), len(gave_up))
    return found


def limits(mirror: Json, origin: Json, used: t.Mapping[str, int], *, surplus: bool) -> Json:
    """The limits that the mirror of a queue needs to take over, where they differ from its own.

    C(used): how much of each limit its jobs need. C(surplus): it may have jobs that its origin did not have any more.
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
