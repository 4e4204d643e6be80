# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Reports what the server's timers remove from a restored stream: old messages and unused consumers.

Some expired messages are routine, and only counted. It is a warning if none remains, or if a consumer is at risk.
"""

from __future__ import annotations

import dataclasses
import time

from .._base.notes import Note
from .._base.text import count, duration, moment
from .._base.times import SECOND, format_ns
from .._nats.model import Json, StreamState
from .._snapshot.removal import Rules
from .._snapshot.states import time_ns
from .checks.compare import feeds_copy, keeps_position
from .manifest import ConsumerRecord
from .results import RestoreResult

_HOUR = 3600 * SECOND
_DAY = 24 * _HOUR


@dataclasses.dataclass(frozen=True)
class Expiry:
    """The timers of one stream with the final configuration `config`. Times are in nanoseconds."""

    config: Json
    #: The backup's messages, and how many of them have expired.
    messages: int = 0
    expired: int = 0
    estimated: bool = False
    #: When the last of them expires, and its lifetime; 0 if that is never or unknown.
    ends_at: int = 0
    lifetime: int = 0
    #: The restored consumers that have no client yet.
    consumers: tuple[ConsumerRecord, ...] = ()
    #: The live stream has expired these messages by itself.
    routine: bool = False
    #: How far the servers' clocks are ahead of this host's.
    clock_offset: int = 0

    @classmethod
    def of_state(cls, config: Json, state: StreamState, clock_offset: int = 0) -> Expiry:
        """What the counts and times of a backup show. An estimate assumes a constant message rate."""
        rules, first, last = Rules.of(config), time_ns(state.first_ts), time_ns(state.last_ts)
        found = cls(config, state.messages, estimated=rules.ttl and state.messages > 0, clock_offset=clock_offset)
        if not (rules.max_age and state.messages):
            return found
        if not rules.ttl:
            found = dataclasses.replace(found, ends_at=last + rules.max_age, lifetime=rules.max_age)
        cutoff = found.now - rules.max_age
        if not first <= cutoff < last:
            return dataclasses.replace(found, expired=state.messages if cutoff >= last else 0)
        share = (state.messages - 1) * (cutoff - first) // (last - first)
        return dataclasses.replace(found, expired=1 + share, estimated=True)

    @property
    def now(self) -> int:
        return time.time_ns() + self.clock_offset

    def with_count(self, expired: int) -> Expiry:
        """With the number that a comparison or a merge has found."""
        return dataclasses.replace(self, expired=expired, estimated=False)

    def described_in(self, result: RestoreResult, restored_at: int = 0) -> RestoreResult:
        """The result with the counts and warnings. `restored_at`: when the consumers' timers began; 0 in a plan."""
        return dataclasses.replace(result, expiry=self.values(), warnings=(*result.warnings, *self.notes(restored_at)))

    def values(self) -> Json:
        """The fields of a stream's result."""
        found: Json = {"expired": self.expired} if self.expired else {}
        if self.expired and self.estimated:
            found["expired_estimated"] = True
        if self._time_left is not None and (self._time_left < _HOUR or self._ends_soon):
            found["expires_at"] = format_ns(self.ends_at)
        return found

    def notes(self, restored_at: int = 0) -> list[Note]:
        of_consumers = (self._on_consumer(one, restored_at) for one in self.consumers)
        return [one for one in (self._on_messages(), *of_consumers) if one]

    @property
    def _time_left(self) -> int | None:
        return self.ends_at - self.now if self.ends_at and self.expired < self.messages else None

    @property
    def _ends_soon(self) -> bool:
        """A short lifetime is the application's choice. It is news only if the backup's age has used up most of it."""
        return self._time_left is not None and self._time_left < min(self.lifetime // 10, _DAY)

    @property
    def _is_cache(self) -> bool:
        """Locks, sessions and caches outlive no daily backup, so a warning would come with every restore."""
        volatile = self.config["name"].startswith("KV_") or self.config.get("storage") == "memory"
        return volatile and 0 < self.lifetime < _DAY

    def _on_messages(self) -> Note | None:
        gone = 0 < self.messages <= self.expired and not self.estimated
        if self.routine or self._is_cache or not (gone or self._ends_soon):
            return None
        name, rules = self.config["name"], Rules.of(self.config)
        limits = [f"max_age {duration(rules.max_age / SECOND)}"] * bool(rules.max_age) + ["Nats-TTL"] * rules.ttl
        number = self.expired if gone else self.messages - self.expired
        what = "all messages expired" if gone else "all messages expire"
        when = f" by {_time(self.ends_at)}" if self.ends_at else ""
        off = {"max_age": "0", "allow_msg_ttl": "false", "subject_delete_marker_ttl": "0"}
        config = ", ".join(f"{key}: {value}" for key, value in off.items() if self.config.get(key))
        storage = " Also set storage to file." if rules.ttl and rules.in_memory else ""
        text = (
            f"stream {name}: {what}{when} ({' or '.join(limits)}). To keep them, restore "
            f"only this stream, and set config to {{{config}}}.{storage} If it exists, set on_conflict to replace, "
            "which drops newer messages."
        )
        cause = "ttl" if rules.ttl else "max_age"
        return Note("messages_expired" if gone else "expires_soon", text, cause=cause, stream=name, messages=number)

    def _on_consumer(self, record: ConsumerRecord, restored_at: int) -> Note | None:
        name, own = self.config["name"], record.config
        limit = int((self.config.get("consumer_limits") or {}).get("inactive_threshold") or 0)
        threshold = int(own.get("inactive_threshold") or limit)
        if not threshold or feeds_copy(own) or not keeps_position(own):
            return None
        retained = self.messages - self.expired if self.config.get("retention") == "interest" else 0
        # Clients recreate their ephemeral consumers, so those matter only while they retain messages.
        if not (threshold <= _DAY if retained else own.get("durable_name") and threshold < _HOUR):
            return None
        period = duration(threshold / SECOND)
        when = f"at {_time(restored_at + threshold)}" if restored_at else f"{period} after the restore"
        lost = f"up to {count(retained, 'message')}" if retained else "its position"
        inherited = "the stream's consumer_limits and then " if limit else ""
        text = (
            f"consumer {name} > {record.name} expires {when} if unused, with {lost}. Start its clients, or raise "
            f"{inherited}its inactive_threshold ({period})."
        )
        return Note(
            "expires_soon",
            text,
            cause="inactive_threshold",
            stream=name,
            consumer=record.name,
            messages=retained or None,
        )


def _time(nanoseconds: int) -> str:
    return moment(format_ns(nanoseconds))
