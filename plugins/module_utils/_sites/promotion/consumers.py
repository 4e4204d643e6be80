# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Creates the origin's consumers at their carried positions, before the stream takes new messages.

A position is the last sequence up to which everything was acknowledged. So some messages may be delivered again, and
none is skipped.
"""

from __future__ import annotations

import dataclasses
import typing as t

from ..._nats.api import JetStream
from ..._nats.errors import ApiError
from ..._nats.known_fields import supported_consumer_config
from ..._nats.metadata import starting
from ..._nats.model import StreamInfo
from ..._repository.manifest import ConsumerRecord
from ..._restore.live.consumers import recreate_consumer
from ..records import CarriedConsumer

# With these deliver policies, a consumer's start depends on the moment of its creation.
_OF_ITS_MOMENT = ("last", "last_per_subject")


@dataclasses.dataclass(frozen=True)
class Positioned:
    """A consumer as it is here now. It delivers from the sequence `start` on.

    `again`: how many messages the origin may have delivered already. `exact`: it is the number, not only a bound.
    `note`: how its configuration differs from the origin's; empty if it does not. `failed`: it could not be created.
    """

    name: str
    start: int
    again: int = 0
    exact: bool = False
    note: str = ""
    failed: bool = False


def start_of(consumer: CarriedConsumer, last_seq: int) -> int:
    """The first sequence that a consumer has to deliver.

    The origin can have acknowledged messages that never came here. New messages get their sequences, so the consumer
    must not start behind the mirror's end.
    """
    start = consumer.ack_floor + 1
    if not consumer.ack_floor and not consumer.pending:
        start = consumer.delivered + 1  # nothing is on its way, and before 2.14 there is no floor yet
    if consumer.config.get("deliver_policy") == "by_start_sequence":
        first = int(consumer.config.get("opt_start_seq") or 0)
        if consumer.waits:
            return first
        # Before 2.14, such a consumer has the floor 0 until its first acknowledgement.
        start = max(start, first)
    return min(start, last_seq + 1)


async def place_consumers(
    js: JetStream, info: StreamInfo, consumers: t.Sequence[CarriedConsumer], undelivered: t.Mapping[str, int]
) -> list[Positioned]:
    """Create all consumers on the mirror `info`. Those that somebody uses already stay as they are.

    `undelivered`: how many messages each one had not yet delivered, if the origin has just answered.
    """
    there = {one.name: one for one in (await js.consumers(info.name)).items} if consumers else {}
    placed = []
    for consumer in consumers:
        existing = there.get(consumer.name)
        if existing is not None and existing.delivered.get("consumer_seq"):
            start = int(existing.ack_floor.get("stream_seq") or 0) + 1
            placed.append(Positioned(consumer.name, start, note="it was there already, and is in use"))
            continue
        if existing is not None:
            await js.delete_consumer(info.name, consumer.name)
        placed.append(await _place(js, info, consumer, undelivered.get(consumer.name)))
    return placed


async def _place(js: JetStream, info: StreamInfo, consumer: CarriedConsumer, undelivered: int | None) -> Positioned:
    start = start_of(consumer, info.last_seq)
    retention = str(info.config.get("retention", "limits"))
    record, why = _record(consumer, start, js), ""
    policy = record.config.get("deliver_policy", "all")
    if policy != consumer.config.get("deliver_policy", "all"):
        why = f"its position is unknown, so that its deliver policy is now {policy}"
    try:
        note = str(await recreate_consumer(js, record, info, retention) or why)
        now = await js.consumer_info(info.name, consumer.name)
    except ApiError as exc:
        return Positioned(consumer.name, start, note=f"it could not be created: {exc.message}", failed=True)
    if undelivered is None:
        return Positioned(consumer.name, start, now.num_pending, note=note)
    return Positioned(consumer.name, start, max(now.num_pending - undelivered, 0), True, note)


def _record(consumer: CarriedConsumer, start: int, js: JetStream) -> ConsumerRecord:
    config = supported_consumer_config(consumer.config, js.line)
    # Created now with the same policy, it would skip what came since.
    if start == 1 and config.get("deliver_policy") == "new" and consumer.created:
        config = starting(config, deliver_policy="by_start_time", opt_start_time=consumer.created)
    elif start == 1 and config.get("deliver_policy") in _OF_ITS_MOMENT:
        config = starting(config, deliver_policy="all")
    floor = {"consumer_seq": 0, "stream_seq": start - 1}
    return ConsumerRecord(consumer.name, config, floor, floor, consumer.pending, 0, consumer.created, in_archive=False)
