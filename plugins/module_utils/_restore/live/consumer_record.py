# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Notes a consumer that is created again, so that a killed run loses neither its position nor its configuration.

The note is in the metadata of the stream. On a stream with interest retention, another consumer stands in: it needs the
same messages, so the server keeps them. So it does in a work queue that another stream copies from: the consumer of
that copy would take the jobs away.
"""

from __future__ import annotations

import dataclasses
import hashlib
import json
import typing as t

from ..._base.shapes import stamped
from ..._nats.api import JetStream
from ..._nats.errors import PermissionDeniedError
from ..._nats.metadata import STAND_IN, has_note, with_note, without_note
from ..._nats.model import ConsumerInfo, Json, StreamInfo
from ..._repository.formats import require_known
from .configuration import before_sealing
from .consumers import find_consumer, remove_consumer

_NOTE = "natsops.consumer."


@dataclasses.dataclass(frozen=True)
class Record:
    """A consumer that a run deletes and creates again: its configuration, and the first sequence that it still needs.

    `created`: when the old one was created. `start`: 0 on a work queue, which has only messages that are needed.
    """

    created: str
    start: int
    config: Json

    def lost(self, found: ConsumerInfo) -> bool:
        """Whether `found` is the new consumer, and a run was killed before it was at its position."""
        if found.created == self.created or int(found.config.get("opt_start_seq") or 0) >= self.start:
            return False
        return int(found.ack_floor.get("stream_seq") or 0) + 1 < self.start


def record_of(stream: StreamInfo, name: str) -> Record | None:
    """The note about a consumer that a killed run left, `None` without one or if it cannot be read."""
    try:
        found = json.loads((stream.config.get("metadata") or {}).get(_NOTE + name) or "null")
        require_known(found, f"Metadata entry {_NOTE}{name} of stream {stream.name}")
        config = found["config"]
        return Record(str(found["created"]), int(found["start"]), config) if isinstance(config, dict) else None
    except (ValueError, TypeError, KeyError):
        return None


async def remember(js: JetStream, stream: StreamInfo, name: str, record: Record) -> None:
    """Write the note."""
    note = json.dumps(stamped(dataclasses.asdict(record)))
    await js.update_stream(before_sealing(with_note(stream.config, _NOTE + name, note)))


async def forget(js: JetStream, stream: str, name: str) -> None:
    """Remove the consumer that stood in, then the note."""
    await remove_consumer(js, stream, stand_in_name(name))
    config = (await js.stream_info(stream)).config
    if has_note(config, _NOTE + name):
        await js.update_stream(before_sealing(without_note(config, _NOTE + name)))


async def is_copied_queue(js: JetStream, stream: StreamInfo) -> bool:
    """Whether the stream is a work queue on which another stream has a consumer. False if the user may not see that."""
    if stream.config.get("retention") != "workqueue" or not stream.created or not js.line.copies_share_queues:
        return False
    try:
        return any(one.config.get("sourcing") for one in (await js.consumers(stream.name)).items)
    except PermissionDeniedError:
        return False


async def stand_in(js: JetStream, stream: StreamInfo, name: str, record: Record, other: str) -> None:
    """Create the consumer `other`, which needs the same messages as `name`, unless a killed run left it."""
    if await find_consumer(js, stream.name, other):
        return
    more: dict[str, t.Any] = {
        key: value for key, value in record.config.items() if key in ("filter_subject", "filter_subjects") and value
    }
    if stream.config.get("retention") == "workqueue":
        more["sourcing"] = True  # only such a consumer may have the subjects of another one
    await js.create_consumer(
        stream.name,
        {
            "durable_name": other,
            "description": f"Keeps the messages of {name} while it changes.",
            "ack_policy": "explicit",
            "deliver_policy": "by_start_sequence",
            "opt_start_seq": max(record.start, 1),
            "metadata": {STAND_IN: name},
            **more,
        },
    )


def bridge_name(name: str) -> str:
    """The name of the consumer that keeps the messages of another one until a third one has taken its subjects."""
    return stand_in_name(f"{name}>")


def is_bridge(consumer: ConsumerInfo) -> bool:
    """Whether a consumer is such a bridge."""
    return consumer.name == bridge_name(str((consumer.config.get("metadata") or {}).get(STAND_IN)))


def stand_in_name(name: str) -> str:
    """The name of the consumer that stands in for another one."""
    return f"natsops-{hashlib.sha256(name.encode()).hexdigest()[:20]}"
