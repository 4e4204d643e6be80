# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Decides why jobs have left a queue whose mirror still has them. Pure.

The consumer of a mirror acknowledges every job. A work queue then deletes those that no worker waits for. So a job is
finished only if a worker was there for it all the time.
"""

from __future__ import annotations

import heapq
import typing as t
from array import array

from .._archive.ranges import Ranges
from .._archive.states import time_ns
from .._archive.subjects import filters_of, takes
from .._nats.model import StoredMessage, StreamInfo
from .._repository.checks.compare import may_give_up
from .._repository.manifest import ConsumerRecord
from .difference import expires
from .surplus import full

# Jobs are finished while the origin is asked. So the counts of a busy queue differ by a little.
_SLACK = 1.05


def _passed(worker: ConsumerRecord | None) -> int:
    return int(worker.delivered["stream_seq"]) if worker else 0


class GoneJobs:
    """Sorts the jobs that have left C(origin) between two looks at its workers, C(before) and C(now).

    C(counted): both looks say how many deliveries each worker has made.
    """

    def __init__(
        self, origin: StreamInfo, before: t.Sequence[ConsumerRecord], now: t.Sequence[ConsumerRecord], *, counted: bool
    ) -> None:
        self._origin, self._before, self._now = origin, before, now
        self.interest = origin.config.get("retention") == "interest"
        earlier = {(one.name, time_ns(one.created)): one for one in before}
        self._earlier = {one.name: earlier.get((one.name, time_ns(one.created))) for one in now}
        self._counted = counted and not self._limits_drop_jobs()
        self._stranded, self._purged = array("Q"), array("Q")
        self._claimed = {one.name: array("Q") for one in now}

    def _limits_drop_jobs(self) -> bool:
        config = self._origin.config
        if int(config.get("max_msgs_per_subject") or 0) > 0 and not config.get("discard_new_per_subject"):
            return True
        return config.get("discard", "old") == "old" and full(self._origin.state, config)

    def _stayed(self, worker: ConsumerRecord, subject: str) -> bool:
        earlier = self._earlier[worker.name]
        return earlier is not None and takes(earlier.config, subject) and takes(worker.config, subject)

    def _deliveries(self, worker: ConsumerRecord) -> float:
        """How many deliveries it has made between the looks. After a reset, it counts from 0."""
        earlier = self._earlier[worker.name]
        made = int(worker.delivered["consumer_seq"]) - (int(earlier.delivered["consumer_seq"]) if earlier else 0)
        return made if made >= 0 else float("inf")

    def _unfiltered(self) -> list[ConsumerRecord]:
        both = [(one, self._earlier[one.name]) for one in self._now]
        return [one for one, was in both if was and filters_of(one.config) == filters_of(was.config) == (">",)]

    @property
    def always_served(self) -> bool:
        """Whether a worker was there all the time, whatever the subject."""
        return bool(self._unfiltered())

    @property
    def other_workers(self) -> bool:
        """Whether a worker came, went or has another filter."""
        one, other = (
            sorted((each.name, time_ns(each.created), filters_of(each.config)) for each in look)
            for look in (self._before, self._now)
        )
        return one != other

    def served(self, subject: str) -> bool:
        """Whether a worker was there all the time for the jobs of a subject."""
        return any(self._stayed(one, subject) for one in self._now)

    def wanted(self, subject: str, *, kept: bool = False) -> bool:
        """Whether a message is a job, although no worker was there for it. C(kept): it counted as one before.

        An interest stream drops such messages without any mirror. They count only if their consumer has come back, or
        may still do that.
        """
        if not self.interest or not self._now:
            return True
        had = kept or not self._before or any(takes(one.config, subject) for one in self._before)
        whole = [one for one in self._now if one.config.get("deliver_policy", "all") == "all"]
        return had and any(takes(one.config, subject) for one in whole)

    def explained(self, gone: Ranges, unwanted: int) -> bool:
        """Whether the workers have made enough deliveries for these messages. C(unwanted): so many need none."""
        if not self._counted or not self._now:
            return True

        def newer(workers: t.Iterable[ConsumerRecord]) -> int:
            return gone.between(min(_passed(self._earlier[one.name]) for one in workers) + 1, gone.last).count

        beyond = gone.between(max(map(_passed, self._now)) + 1, gone.last).count
        if beyond > unwanted or newer(self._now) - unwanted > _SLACK * sum(map(self._deliveries, self._now)):
            return False
        return all(newer([one]) <= _SLACK * self._deliveries(one) for one in self._unfiltered())

    def add(self, job: StoredMessage, *, kept: bool = False) -> None:
        """Sort one job. They must come by rising sequence. C(kept): it was stranded before."""
        sequence, subject = job.sequence, job.subject
        there = [
            one
            for one in self._now
            if self._stayed(one, subject)
            or (self._earlier[one.name] is None and takes(one.config, subject) and _older(one, job))
        ]
        if kept or not there:
            if self.wanted(subject, kept=kept) and (kept or not self._acknowledged(job)):
                self._stranded.append(sequence)
            return
        if not self._counted or any(sequence <= _passed(self._earlier[one.name]) for one in there):
            return
        if expires(job, self._origin) or b"Nats-Schedule:" in job.headers:
            return
        past = [one for one in there if sequence <= _passed(one)]
        (self._claimed[max(past, key=self._deliveries).name] if past else self._purged).append(sequence)

    def _acknowledged(self, job: StoredMessage) -> bool:
        """Whether the earlier look shows a job as finished."""
        return any(
            takes(one.config, job.subject) and job.sequence <= one.position["stream_seq"] and not may_give_up(one)
            for one in self._before
        )

    def stranded(self) -> Ranges:
        """The jobs that may never have reached a worker, because none was there."""
        return Ranges.of(self._stranded)

    def purged(self) -> Ranges:
        """The jobs that were deleted before their worker got them. Nothing tells them from those that it got."""
        short = [self._claimed[one.name] for one in self._now if len(self._claimed[one.name]) > self._deliveries(one)]
        return Ranges.of(heapq.merge(self._purged, *short))


def _older(worker: ConsumerRecord, job: StoredMessage) -> bool:
    """A mirror keeps the times of its origin, so both are by the clocks of one site."""
    return 0 < time_ns(worker.created) <= time_ns(job.time)
