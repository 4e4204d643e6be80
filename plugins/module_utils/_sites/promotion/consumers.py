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

from ..._base.changes import tracker
from ..._base.notes import Note
from ..._nats.api import JetStream
from ..._nats.errors import ApiError
from ..._nats.known_fields import supported_consumer_config
from ..._nats.metadata import START, declared_start, has_note, starting, without_note
from ..._nats.model import Json, StreamInfo
from ..._nats.normal import consumer_changes
from ..._nats.release_lines import Line
from ..._repository.manifest import ConsumerRecord
from ..._restore.live.consumers import own_config, recreate_consumer
from ..._restore.live.single_replica import create_new
from ..._snapshot.reader import Consumer, Snapshot
from ..content import has_message
from ..notes import about
from ..records import CarriedConsumer

# With these deliver policies, a consumer's start depends on the moment of its creation.
_OF_ITS_MOMENT = ("new", "last", "last_per_subject")


@dataclasses.dataclass(frozen=True)
class Positioned:
    """A consumer as it is here now. It delivers from the sequence `start` on.

    `again`: how many messages the origin may have delivered already. `exact`: it is the number, not only a bound.
    `note`: how its configuration differs from the origin's; empty if it does not. `failed`: it could not be created.
    `substitute`: it has another deliver policy than its application declares, because the server cannot move it.
    """

    name: str
    start: int
    again: int = 0
    exact: bool = False
    note: str = ""
    failed: bool = False
    substitute: bool = False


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
            placed.append(Positioned(consumer.name, start, note="it already exists and is in use"))
            continue
        if existing is not None:
            await js.delete_consumer(info.name, consumer.name)
            tracker.record()
        placed.append(await _place(js, info, consumer, undelivered.get(consumer.name)))
    return placed


async def _place(js: JetStream, info: StreamInfo, consumer: CarriedConsumer, undelivered: int | None) -> Positioned:
    start = start_of(consumer, info.last_seq)
    config = declared_config(supported_consumer_config(consumer.config, js.line))
    if int(config.get("num_replicas") or 0) > int(info.config.get("num_replicas") or 1):
        config["num_replicas"] = 0
    floor = {"consumer_seq": 0, "stream_seq": start - 1}
    record = ConsumerRecord(consumer.name, config, floor, floor, consumer.pending, 0, consumer.created, False)
    try:
        note = await _create(js, info, record, start, _began(consumer))
        now = await js.consumer_info(info.name, consumer.name)
    except ApiError as exc:
        return Positioned(consumer.name, start, note=f"it could not be created: {exc.message}", failed=True)
    again = max(now.num_pending - (undelivered or 0), 0)
    return Positioned(
        consumer.name, start, again, undelivered is not None, note, substitute=has_note(now.config, START)
    )


def _began(consumer: CarriedConsumer) -> str:
    """The time at which a consumer of new messages began; empty if only the first message is a safe start."""
    if consumer.config.get("deliver_policy") == "new":
        # A restore gives it a new time of creation.
        return "" if consumer.from_first else consumer.created
    return str(consumer.config.get("opt_start_time") or "")


async def _create(js: JetStream, info: StreamInfo, record: ConsumerRecord, start: int, began: str) -> str:
    """Create a consumer that delivers from `start` on. Returns how it differs from its record."""
    config, policy = own_config(record), record.config.get("deliver_policy", "all")
    if await _starts_there(js, info.name, config, start):
        await create_new(js, info.name, config)
        return ""
    if start > 1 or policy not in _OF_ITS_MOMENT:
        return str(await recreate_consumer(js, record, info, str(info.config.get("retention", "limits"))) or "")
    # Created now with the same policy, it would skip what came since.
    if began:
        config = starting(config, deliver_policy="by_start_time", opt_start_time=began)
    else:
        config = starting(config, deliver_policy="all")
    await create_new(js, info.name, config)
    return f"its position is unknown, so its deliver policy is now {config['deliver_policy']}"


async def _starts_there(js: JetStream, stream: str, config: Json, start: int) -> bool:
    """Whether a consumer that cannot be moved needs no move: its own policy selects the messages from `start` on."""
    policy = config.get("deliver_policy", "all")
    if policy in _OF_ITS_MOMENT:
        # Before 2.14, it begins with the floor 0. Without single acknowledgements, it would hold finished jobs.
        passes = policy == "new" and (js.line.resets_consumers or config.get("ack_policy") == "explicit")
        return not await has_message(js, stream, config, start - 1 if passes else 0)
    return policy == "all" and not js.line.resets_consumers and not await has_message(js, stream, config, 0, start - 1)


def declared_config(config: Json) -> Json:
    """A consumer's configuration without a substitute deliver policy, which an earlier run may have left."""
    # For 2.10, empty metadata differs from none.
    return {key: value for key, value in without_note(declared_start(config), START).items() if value != {}}


async def review_consumers(
    js: JetStream, stream: str, consumers: t.Sequence[CarriedConsumer], placed: t.Sequence[Positioned]
) -> tuple[list[Positioned], list[Note]]:
    """The placed consumers as they are after the promotion, and warnings."""
    live = {one.name: one.config for one in (await js.consumers(stream)).items} if placed else {}
    found, notes = [], list[Note]()
    for consumer, one in zip(consumers, placed):
        config = live.get(one.name)
        substitute = one.substitute if config is None else has_note(config, START)
        if substitute != one.substitute:
            one = dataclasses.replace(one, note="its deliver policy has changed" if substitute else "")
        fields = [each.name for each in consumer_changes(config, consumer.config)] if config else []
        if one.failed:
            notes.append(about(stream, "consumer_missing", "refused", f"{one.note}.", consumer=one.name))
        elif substitute or fields:
            parts = (one.note, f"it differs from the original consumer in {', '.join(fields)}" if fields else "")
            text = (
                f"{'; '.join(filter(None, parts))}. Declaring it with the original configuration will fail. Have "
                "the application bind to it by name."
            )
            notes.append(about(stream, "consumer_changed", "declaration_fails", text, consumer=one.name))
        elif one.note:
            notes.append(about(stream, "consumer_changed", "position", f"{one.note}.", consumer=one.name))
        found.append(one)
    return found, notes


# ------------------------------------------------------------
# Gives consumers their declared deliver policies back. Only a snapshot can combine any policy with any position.


def restorable(config: Json, line: Line) -> bool:
    """Whether a consumer has a substitute deliver policy that a restore can remove."""
    if not has_note(config, START) or (config.get("mem_storage") and not line.writes_v2):
        return False
    # After a loss, its declared start can lie beyond its position. It would skip new messages.
    return int(declared_start(config).get("opt_start_seq") or 0) <= int(config.get("opt_start_seq") or 0)


def declared_record(record: ConsumerRecord) -> ConsumerRecord:
    """The record of a `restorable` consumer, with its declared configuration."""
    floor = max(int(record.position["stream_seq"]), int(record.config.get("opt_start_seq") or 1) - 1)
    pair, config = {"consumer_seq": 0, "stream_seq": floor}, declared_config(record.config)
    return dataclasses.replace(
        record, config=config, delivered=pair, ack_floor=pair, num_ack_pending=0, in_archive=True
    )


def with_consumers(snapshot: Snapshot, records: t.Iterable[ConsumerRecord]) -> Snapshot:
    """The snapshot with the consumers of these `declared_record`s."""
    consumers = {one.name: one for one in snapshot.consumers}
    for record in records:
        known = [record.ack_floor, *([consumers[record.name].state["ack_floor"]] if record.name in consumers else [])]
        floor = max(int(one["stream_seq"]) for one in known)
        # Servers take a state of zeros for none, and would apply the deliver policy again.
        pair = {"consumer_seq": 0 if floor else 1, "stream_seq": floor}
        consumers[record.name] = Consumer(record.name, record.config, {"delivered": pair, "ack_floor": dict(pair)})
    return dataclasses.replace(snapshot, consumers=tuple(consumers.values()))
