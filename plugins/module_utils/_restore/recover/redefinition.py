# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Combines the messages of a backup with a newer definition of its stream. Pure functions."""

from __future__ import annotations

import dataclasses

from ..._base.notes import Note
from ..._base.text import count
from ..._base.times import now
from ..._nats.definition import ConsumerDefinition, Definition
from ..._nats.model import Json, StreamState
from ..._nats.normal import consumer_changes, stream_changes
from ..._nats.unfinished import application_config
from ..._repository.checks.backup import Backup
from ..._repository.checks.compare import keeps_position
from ..._repository.manifest import ConsumerRecord, Manifest
from ..._snapshot.states import time_ns
from .definitions import of_backup
from .recreated import held_config


class Redefinition:
    """How a stream differs from its backup, and how it is restored."""

    def __init__(self, manifest: Manifest, definition: Definition) -> None:
        self.definition = definition
        self._name, self._state, self._old = manifest.stream, manifest.state, of_backup(manifest)
        lowered = (one.name for one in definition.stream_changes(self._old) if one.can_lose)
        self._lowered = [name for name in lowered if self._state.messages and not self._fits(name)]

    def _fits(self, limit: str) -> bool:
        size = self._size(limit)
        return size is not None and size <= self.definition.config[limit]

    def _size(self, limit: str) -> int | None:
        """A value of the limit that keeps the entire backup."""
        state = self._state
        return {"max_msgs": state.messages, "max_msgs_per_subject": state.messages, "max_bytes": state.bytes}.get(limit)

    @property
    def causes(self) -> list[str]:
        """The changes that can drop backed-up messages."""
        new, found = self.definition, [f"the new {name}" for name in self._lowered]
        if new.config.get("retention") == "interest" and self._state.messages:
            found += [
                f"the change to consumer {name}" if name in new.consumers else f"the deletion of consumer {name}"
                for name, old in self._old.consumers.items()
                if name not in new.consumers
                or not new.continues(name, self._old)
                or any(
                    one.name == "filter_subjects" for one in consumer_changes(old.config, new.consumers[name].config)
                )
            ]
        return found

    @property
    def changes(self) -> tuple[str, ...]:
        """The result `changes`."""
        found, others, config = self.definition.differences(self._old), self.causes, self.definition.config
        if "max_msgs" in self._lowered and config.get("discard") != "new":
            excess = count(self._state.messages - config["max_msgs"], "message")
            found.append(f"{others.pop(self._lowered.index('max_msgs'))} drops the oldest {excess} of the backup")
        if others:
            found.append(f"{' and '.join(others)} can drop backed-up messages")
        return tuple(found)

    @property
    def relaxed(self) -> Json:
        """Values that apply until the restore is verified. With `discard: new`, a lower limit would reject it."""
        found: Json = {name: size for name in self._lowered if (size := self._size(name))}
        if self.causes and self.definition.config.get("retention") == "interest" and not self.definition.consumers:
            found["retention"] = "limits"
        return found

    def overrides(self) -> Json:
        """The option `config` of the restore. The stream is on hold afterwards."""
        changed = stream_changes(self._old.config, self.definition.config)
        config = {**(self.definition.config if changed else self._old.config), **self.relaxed}
        config, stored = held_config(config) if config.get("subjects") else config, application_config(self._old.config)
        return {key: config.get(key) for key in {*config, *stored} if config.get(key) != stored.get(key)}

    def with_consumers(self, backup: Backup) -> Backup:
        """The backup with the consumers of the newer definition."""
        new, stored = self.definition, {one.name: one for one in backup.consumers}
        records = {name: one for name, one in stored.items() if not keeps_position(one.config)}
        for name, one in new.consumers.items():
            if name not in stored or not new.continues(name, self._old):
                records[name] = self._new_record(name, one, backup)
            elif consumer_changes(stored[name].config, one.config):
                records[name] = dataclasses.replace(stored[name], config=one.config)
            else:
                records[name] = stored[name]
        if records == stored:
            return backup
        return dataclasses.replace(backup, fitted=tuple(records.values()), redefined=True)

    def _new_record(self, name: str, consumer: ConsumerDefinition, backup: Backup) -> ConsumerRecord:
        """A consumer that was created after the backup. Without a position, the restore applies its deliver policy."""
        config, floor, last = consumer.config, consumer.ack_floor, backup.up_to
        retention = self.definition.config.get("retention")
        # A queue would drop what lies below the floor, including messages that reached max_deliver.
        drops = retention == "workqueue" or (retention == "interest" and int(config.get("max_deliver") or 0) > 0)
        floor = 0 if drops or self.definition.is_renewed(self._old) else floor
        floor = max(floor, int(config.get("opt_start_seq") or 0) - 1)
        if config.get("deliver_policy") == "new" or time_ns(config.get("opt_start_time")) > backup.newest:
            floor = last
        position = {"consumer_seq": 0, "stream_seq": min(floor, last)}
        pending = int(not floor and bool(backup.state.messages))
        return ConsumerRecord(name, config, position, position, 0, 0, now(), in_archive=False, num_pending=pending)

    def warnings(self, *, keeps_creation_time: bool) -> list[Note]:
        """What the combination means for applications. `keeps_creation_time`: see `Line`."""
        found, stream, last = [], self._name, self._state.last_seq
        if keeps_creation_time and self._state.messages and self.definition.is_renewed(self._old):
            text = (
                f"stream {stream} was restored or recreated after its backup. If it was recreated on purpose, purge "
                f"the messages up to sequence {last} after the repair: they belong to the earlier stream."
            )
            found.append(Note("deleted_messages_back", text, cause="recreated", stream=stream, sequences=(1, last)))
        for name, one in self.definition.consumers.items():
            start = int(one.config.get("opt_start_seq") or 0)
            if start > last + 1 and not self.definition.continues(name, self._old):
                text = (
                    f"consumer {stream} > {name} starts at sequence {start}, but the backup ends at {last}. It can "
                    f"skip the next {count(start - last - 1, 'message')}. Recreate it with opt_start_seq {last + 1}."
                )
                span = (last + 1, start - 1)
                found.append(
                    Note("messages_skipped", text, cause="ahead_of_end", stream=stream, consumer=name, sequences=span)
                )
        return found

    def dropped(self, state: StreamState) -> list[Note]:
        """A warning if the recovered stream, now in this state, lacks messages because of `causes`."""
        before = self._state
        number = min(before.messages + state.last_seq - before.last_seq - state.messages, before.messages)
        text = (
            f"stream {self._name}: {' and '.join(self.causes)} dropped {count(number, 'restored message')}. The backup "
            "still contains them."
        )
        note = Note("messages_gone", text, cause="changed_since_backup", stream=self._name, messages=number)
        return [note] if number > 0 else []
