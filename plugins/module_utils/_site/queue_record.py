# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What a standby site remembers about the jobs of a work queue or an interest stream."""

from __future__ import annotations

import dataclasses
import typing as t

from .._archive.ranges import Ranges
from .._nats.model import ConsumerInfo, Json
from .._repository.manifest import ConsumerRecord
from .._shape import schema as s
from .._shape.jetstream import wrong_in_consumer

Pairs = tuple[tuple[int, int], ...]
# An entry of the bucket has to fit into one message.
_MOST_PAIRS = 2000
# The settings of a consumer that decide which jobs it takes and keeps.
_DECIDING = ("filter_subject", "filter_subjects", "deliver_policy", "ack_policy", "max_deliver", "sourcing")
_RANGES = ("open", "stranded", "purged")


@dataclasses.dataclass(frozen=True)
class QueueRecord:
    """The jobs of a mirror up to the sequence C(last). Those that are in none of the ranges are finished.

    C(open): the origin has them. C(stranded): they left the origin while no worker is known to have been there for
    them. C(purged): somebody deleted them at the origin before a worker got them. C(lacking): the number of open jobs
    that the mirror does not have. C(workers): the consumers that take jobs. C(copied): behind this sequence, the
    origin also keeps finished jobs, for a stream that copies them.
    """

    last: int = 0
    open: Pairs = ()
    stranded: Pairs = ()
    purged: Pairs = ()
    lacking: int = 0
    workers: tuple[ConsumerRecord, ...] = ()
    copied: int = dataclasses.field(default=0, compare=False)

    def finished(self, mirror: Ranges) -> Ranges:
        """Those of the mirror's messages that nobody needs any more."""
        found = mirror.between(1, self.last)
        for pairs in (self.open, self.stranded, self.purged):
            found = found.without(Ranges(pairs))
        return found

    def short(self) -> QueueRecord:
        """With few enough ranges for the bucket. The last one then also has finished jobs, so no job is lost by it."""
        changes: Json = {}
        for name in _RANGES:
            pairs = getattr(self, name)
            if len(pairs) > _MOST_PAIRS:
                changes[name] = (*pairs[: _MOST_PAIRS - 1], (pairs[_MOST_PAIRS - 1][0], pairs[-1][1]))
        return dataclasses.replace(self, **changes)


def worker_of(consumer: ConsumerInfo) -> ConsumerRecord:
    """What is remembered about a consumer that takes jobs."""
    config = {name: consumer.config[name] for name in _DECIDING if name in consumer.config}
    return dataclasses.replace(ConsumerRecord.of(consumer, in_archive=False), config=config)


_PAIRS = s.listed(s.listed(s.count))
_POSITION = s.record({"consumer_seq": s.count, "stream_seq": s.count})
_WORKER = {
    "name": s.name,
    "config": s.mapping,
    "delivered": _POSITION,
    "ack_floor": _POSITION,
    "num_ack_pending": s.count,
    "num_redelivered": s.count,
    "num_pending": s.count,
    "created": s.moment_or_nothing,
}
_NUMBERS = ("last", "lacking", "copied")
_SHAPE = s.record(
    {**dict.fromkeys(_NUMBERS, s.count), **dict.fromkeys(_RANGES, _PAIRS), "workers": s.listed(s.record(_WORKER))}
)


def read_ranges(pairs: t.Any, name: str) -> Pairs:
    """Raise ValueError unless the field C(name) has rising ranges. A promotion deletes messages by them."""
    end = 0
    for pair in s.check(pairs, _PAIRS, name):
        if len(pair) != 2 or not end < pair[0] <= pair[1] < 2**64:
            raise ValueError(f"{name} is not a list of rising ranges")
        end = pair[1]
    return tuple(map(tuple, pairs))


def read_queue(body: t.Any) -> QueueRecord | None:
    """Read the field C(queue) of an entry, which can be missing. Raises ValueError."""
    if body is None:
        return None
    s.check(body, _SHAPE, "queue")
    values = {name: body[name] for name in _NUMBERS}
    values.update({name: read_ranges(body[name], f"queue.{name}") for name in _RANGES})
    workers = tuple(
        ConsumerRecord(in_archive=False, **{name: one[name] for name in _WORKER}) for one in body["workers"]
    )
    for one in workers:
        wrong = wrong_in_consumer(one.config)
        if wrong:
            raise ValueError(wrong)
    return QueueRecord(workers=workers, **values)
