# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What an application has declared for a stream: its configuration and its consumers. Pure functions."""

from __future__ import annotations

import dataclasses
import json
import typing as t

from .model import Json
from .normal import Change, consumer_changes, stream_changes
from .unfinished import application_config, application_consumer


class ConsumerDefinition(t.NamedTuple):
    """`created`: in nanoseconds. It and `ack_floor` are 0 if they are unknown."""

    config: Json
    created: int = 0
    ack_floor: int = 0


def is_permanent(consumer: Json) -> bool:
    """Whether only a client can delete the consumer."""
    return bool(consumer.get("durable_name")) and not consumer.get("inactive_threshold")


@dataclasses.dataclass(frozen=True)
class Definition:
    """A stream according to a backup, a saved cluster state or the meta group. Times are in nanoseconds."""

    config: Json
    consumers: t.Mapping[str, ConsumerDefinition]
    created: int = 0
    #: When the backup or the cluster state was taken.
    taken: int = 0
    #: Consumers of which only the name is known.
    unread: tuple[str, ...] = ()

    def is_renewed(self, old: Definition) -> bool:
        """Whether the stream may have been recreated or restored since `old`.

        Some servers also change its creation time when it is declared again. An older consumer reveals that.
        """
        times = [self.created, *(one.created for one in self.consumers.values() if is_permanent(one.config))]
        return min(times) > max(old.created, old.taken)

    def continues(self, name: str, old: Definition) -> bool:
        """Whether the position that a consumer had in `old` still applies to it."""
        if name not in old.consumers:
            return False
        before, now = old.consumers[name], self.consumers[name]
        changes = consumer_changes(before.config, now.config)
        if self.config.get("retention") == "workqueue" and any(one.name == "filter_subjects" for one in changes):
            return False  # It would pass over the jobs that it has taken over from another consumer.
        if self.is_renewed(old):
            # After a restore, every consumer looks recreated. Only another start proves that it was.
            return not any(one.name in ("deliver_policy", "opt_start_seq", "opt_start_time") for one in changes)
        return now.created <= max(before.created, old.taken)

    def stream_changes(self, old: Definition) -> list[Change]:
        return stream_changes(application_config(old.config), application_config(self.config))

    def differences(self, old: Definition) -> list[str]:
        """The changes since `old`, for plans and reports."""
        found = [_described(one) for one in self.stream_changes(old)]
        for name in sorted({*old.consumers, *self.consumers, *self.unread}):
            if name not in old.consumers:
                found.append(f"consumer {name} added")
            elif name not in self.consumers:
                found.append(f"consumer {name} deleted")
            else:
                before, now = (application_consumer(one.consumers[name].config) for one in (old, self))
                parts = [_described(one) for one in consumer_changes(before, now)]
                parts += [] if self.continues(name, old) else ["recreated"]
                found += [f"consumer {name}: {', '.join(parts)}"] if parts else []
        return found


def _described(change: Change) -> str:
    before, after = (one if one and isinstance(one, str) else json.dumps(one) for one in change.shown)
    return f"{change.name} {before} -> {after}"
