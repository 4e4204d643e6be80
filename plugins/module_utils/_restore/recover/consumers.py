# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Moves recreated consumers back to the positions that they had in the backup."""

from __future__ import annotations

import dataclasses

from ..._nats.api import JetStream
from ..._nats.errors import ApiError, NatsError
from ..._nats.model import ConsumerInfo, Json, StreamInfo
from ..._repository.manifest import ConsumerRecord, Manifest
from ..live.position import position
from ..live.recreate_consumer import behind_floor
from . import recreated


@dataclasses.dataclass(frozen=True)
class Moved:
    """The result for one consumer. C(status): C(moved), C(would_move), C(left); C(seq): its next message."""

    stream: str
    consumer: str
    status: str
    seq: int = 0
    reason: str = ""


async def move_consumers(js: JetStream, manifest: Manifest, info: StreamInfo, *, check: bool) -> list[Moved]:
    """Move the recreated consumers of a stream to their positions in the backup."""
    records = {record.name: record for record in manifest.consumers}
    if not records:
        return []
    moved = []
    for consumer in (await js.consumers(info.name)).items:
        record = records.get(consumer.name)
        if record is not None and recreated.consumer_went_back(record, consumer):
            moved.append(await _move(js, info, record, consumer, check=check))
    return moved


async def _move(js: JetStream, info: StreamInfo, record: ConsumerRecord, live: ConsumerInfo, *, check: bool) -> Moved:
    seq = int(record.position["stream_seq"]) + 1
    retention = str(info.config.get("retention") or "limits")
    middle = record.config.get("deliver_policy", "all") != "all"
    if (seq == 1 and not middle) or retention != "limits":
        why = (
            "it had acknowledged nothing" if seq == 1 else f"a stream with {retention} retention has no older messages"
        )
        return Moved(info.name, record.name, "left", reason=f"{why}, so it starts with the first message of the stream")
    if seq == 1:
        try:
            seq = await position(js, info, record)
        except NatsError as exc:
            return Moved(info.name, record.name, "left", reason=f"its start could not be found: {exc.message}")
    record = dataclasses.replace(record, ack_floor={**record.ack_floor, "stream_seq": seq - 1})
    if int(live.ack_floor.get("stream_seq") or 0) + 1 >= seq:
        return Moved(info.name, record.name, "left", reason="it is already at its old position")
    if check:
        return Moved(info.name, record.name, "would_move", seq)
    try:
        await _reset(js, info.name, record, retention, seq)
    except NatsError as exc:
        return Moved(info.name, record.name, "left", reason=f"it could not be moved: {exc.message}")
    return Moved(info.name, record.name, "moved", seq)


async def _reset(js: JetStream, stream: str, record: ConsumerRecord, retention: str, seq: int) -> None:
    if js.line.resets_consumers:
        try:
            subject = f"CONSUMER.RESET.{stream}.{record.name}"
            await js.call(subject, {"seq": seq}, what=f"reset consumer {stream} > {record.name}")
        except ApiError:
            # Some deliver policies and older servers of a mixed cluster do not allow it.
            pass
        else:
            return
    config: Json = behind_floor(record, retention)
    await js.delete_consumer(stream, record.name)
    await js.create_consumer(stream, config)
