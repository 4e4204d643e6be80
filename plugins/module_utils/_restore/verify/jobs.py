# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What the consumers of a work queue or an interest stream show about a message that it no longer has. Pure."""

from __future__ import annotations

import enum
import typing as t

from ..._archive.reader import Consumer
from ..._archive.subjects import takes
from ..._archive.v2.walk import Message
from ..._nats.model import ConsumerInfo, Json
from ..._repository.checks.compare import keeps_position
from ..._repository.consumer_states import needs


class Job(enum.Enum):
    """C(FINISHED): no consumer needed it at the time of the backup.

    C(TAKEN): its consumers have worked since the restore, and are past it. C(OPEN): neither.
    """

    FINISHED = enum.auto()
    TAKEN = enum.auto()
    OPEN = enum.auto()


class Jobs:
    """C(config): of the live stream. C(backed_up): the consumers of the backup, with their whole states.

    C(live): the consumers of a stream that was just restored; otherwise empty. C(deliveries) says how many messages
    they can have taken.
    """

    def __init__(self, config: Json, backed_up: t.Iterable[Consumer], live: t.Iterable[ConsumerInfo]) -> None:
        self._interest = config.get("retention") == "interest"
        self._backed_up = {one.name: one for one in backed_up if keeps_position(one.config)}
        counts = [(one, self._delivered(one)) for one in live]
        self._workers = [one for one, count in counts if count]
        self.deliveries = sum(count for _one, count in counts)

    def of(self, message: Message) -> Job:
        """What became of a missing message."""
        readers = [one for one in self._backed_up.values() if takes(one.config, message.subject)]
        waiting = {one.name for one in readers if needs(one, message.sequence)}
        if not waiting and (readers or self._interest):
            return Job.FINISHED
        past = {
            one.name
            for one in self._workers
            if takes(one.config, message.subject) and int(one.delivered.get("stream_seq") or 0) >= message.sequence
        }
        return Job.TAKEN if past and waiting <= past else Job.OPEN

    def _delivered(self, consumer: ConsumerInfo) -> int:
        """How many messages a consumer can have acknowledged since the restore."""
        now, before = int(consumer.delivered.get("consumer_seq") or 0), self._backed_up.get(consumer.name)
        if before is not None and now == int(before.state["delivered"]["consumer_seq"]):
            return max(0, len(before.state.get("pending") or ()) - consumer.num_ack_pending)
        # A consumer that the restore has created or moved counts from 0.
        return max(0, now - consumer.num_ack_pending)
