# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What the consumers of a work queue or an interest stream show about a message that it no longer has. Pure."""

from __future__ import annotations

import enum
import typing as t

from ..._archive.reader import Consumer
from ..._archive.subjects import matches
from ..._archive.v2.walk import Message
from ..._nats.model import ConsumerInfo, Json
from ..._repository.checks.compare import keeps_position
from ..._repository.checks.inspect import Backup
from ..._repository.manifest import ConsumerRecord


class Job(enum.Enum):
    """C(FINISHED): acknowledged by the time of the backup. C(UNWANTED): no consumer of an interest stream waits for it.

    C(TAKEN): its consumers have worked since the restore, and are past it. C(OPEN): none of these.
    """

    FINISHED = enum.auto()
    UNWANTED = enum.auto()
    TAKEN = enum.auto()
    OPEN = enum.auto()


class Jobs:
    """C(config): of the live stream. C(archived): the consumers in the backup's archive.

    C(live): the consumers of a stream that was just restored; otherwise empty. C(deliveries) says how many messages
    they can have taken.
    """

    def __init__(
        self, backup: Backup, config: Json, archived: t.Iterable[Consumer], live: t.Iterable[ConsumerInfo]
    ) -> None:
        self._interest = config.get("retention") == "interest"
        self._counted = backup.manifest is not None
        self._records = {one.name: one for one in backup.consumers if keeps_position(one.config)}
        self._states = {one.name: one.state for one in archived}
        counts = [(one, self._delivered(one)) for one in live]
        self._workers = {one.name: one for one, count in counts if count}
        self.deliveries = sum(count for _one, count in counts)

    def of(self, message: Message) -> Job:
        """What became of a missing message."""
        wanting = [one for one in self._records.values() if _wants(one.config, message.subject)]
        waiting = {one.name for one in wanting if not self._finished(one, message.sequence)}
        if not waiting and (wanting or self._interest):
            return Job.FINISHED if wanting else Job.UNWANTED
        past = {
            name
            for name, one in self._workers.items()
            if _wants(one.config, message.subject) and int(one.delivered.get("stream_seq") or 0) >= message.sequence
        }
        return Job.TAKEN if past and waiting <= past else Job.OPEN

    def _finished(self, record: ConsumerRecord, sequence: int) -> bool:
        state = self._states.get(record.name) or {"delivered": record.ack_floor}
        again = state.get("redelivered") or {}
        # The floor also moves past messages that used up max_deliver. Only a complete list of them tells both apart.
        listed = len(again) >= record.num_redelivered if self._counted else bool(again)
        if int(record.config.get("max_deliver") or 0) > 0 and not listed:
            return False
        unacknowledged = any(
            key in one for one in (again, state.get("pending") or {}) for key in (sequence, str(sequence))
        )
        return sequence <= int(state["delivered"]["stream_seq"]) and not unacknowledged

    def _delivered(self, consumer: ConsumerInfo) -> int:
        """How many messages a consumer can have acknowledged since the restore."""
        now, state = int(consumer.delivered.get("consumer_seq") or 0), self._states.get(consumer.name)
        if state is not None:
            before, pending = int(state["delivered"]["consumer_seq"]), len(state.get("pending") or {})
            if now == before:
                return max(0, pending - consumer.num_ack_pending)
        # A consumer that the restore has created or moved counts from 0.
        return max(0, now - consumer.num_ack_pending)


def _wants(config: Json, subject: str) -> bool:
    filters = config.get("filter_subjects") or [config.get("filter_subject") or ">"]
    return any(matches(subject, one) for one in filters)
