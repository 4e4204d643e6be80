# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Answers of the JetStream API as frozen dataclasses.

Configurations stay dicts, because release lines have different fields.
"""

from __future__ import annotations

import dataclasses
import time
import typing as t

from .._base.times import clock_offset, format_time

Json = dict[str, t.Any]
#: With this max_msg_size a stream stores nothing more. It says nothing about the messages that it has.
NO_ROOM = 1
#: Streams with these names hold a key-value bucket or an object store.
BUCKETS = ("KV_", "OBJ_")
#: Seconds after which a copy has lost its origin. An idle origin sends a heartbeat each second.
SILENT_ORIGIN = 3
#: Seconds for one round of a Raft election. A follower starts one after at most this time without a leader.
ELECTION_ROUND = 9.0


def is_queue(config: t.Mapping[str, t.Any]) -> bool:
    """Whether acknowledgements remove messages from a stream with this configuration."""
    return config.get("retention") in ("interest", "workqueue")


def removes_messages(config: t.Mapping[str, t.Any]) -> bool:
    """Whether messages go away by themselves, so that they cannot be counted."""
    limits = ("max_msgs", "max_bytes", "max_age", "max_msgs_per_subject", "allow_rollup_hdrs", "allow_msg_ttl")
    return is_queue(config) or any(int(config.get(name) or 0) > 0 for name in limits)


def replicas_of(config: t.Mapping[str, t.Any]) -> int:
    """Return the number of replicas in a configuration."""
    return max(int(config.get("num_replicas") or 1), 1)


def is_local(entry: t.Mapping[str, t.Any], domain: str) -> bool:
    """Whether an origin is in the same account. An external one can be, if it names our own domain."""
    external = entry.get("external") or {}
    return not external or str(external.get("api")) in ("$JS.API", f"$JS.{domain}.API" if domain else "$JS.API")


class StreamState(dict[str, t.Any]):
    """The `state` of a stream. A missing number is 0, and a missing time is empty.

    It remains the server's JSON: backups store it, and restores send it back with fields that only the server knows.
    """

    __slots__ = ()

    def replace(self, **fields: t.Any) -> StreamState:
        """A copy with these fields changed."""
        return StreamState({**self, **fields})

    def _number(self, key: str) -> int:
        return int(self.get(key) or 0)

    @property
    def messages(self) -> int:
        return self._number("messages")

    @property
    def bytes(self) -> int:
        return self._number("bytes")

    @property
    def first_seq(self) -> int:
        return self._number("first_seq")

    @property
    def last_seq(self) -> int:
        return self._number("last_seq")

    @property
    def num_deleted(self) -> int:
        return self._number("num_deleted")

    @property
    def num_subjects(self) -> int:
        return self._number("num_subjects")

    @property
    def consumer_count(self) -> int:
        return self._number("consumer_count")

    @property
    def first_ts(self) -> str:
        return str(self.get("first_ts") or "")

    @property
    def last_ts(self) -> str:
        return str(self.get("last_ts") or "")

    @property
    def extent(self) -> tuple[int, int, int]:
        """The number of messages, and the first and last sequence."""
        return self.messages, self.first_seq, self.last_seq

    @property
    def deleted(self) -> list[int] | None:
        """The deleted sequences; `None` if they were not requested."""
        return self["deleted"] or [] if "deleted" in self else None


@dataclasses.dataclass(frozen=True)
class StreamInfo:
    """A stream as in STREAM.INFO and STREAM.LIST. Times are RFC 3339 texts, sizes are in bytes."""

    config: Json
    state: StreamState
    created: str
    cluster: Json | None = None
    mirror: Json | None = None
    sources: tuple[Json, ...] = ()
    answered_at: str = ""
    #: When the request was sent and its response was read, in nanoseconds on the monotonic clock.
    exchange: tuple[int, int] | None = dataclasses.field(default=None, compare=False, repr=False)

    @classmethod
    def parse(cls, raw: Json, sent: int | None = None) -> StreamInfo:
        read = time.monotonic_ns()
        return cls(
            config=raw["config"],
            state=StreamState(raw.get("state") or {}),
            created=raw.get("created", ""),
            cluster=raw.get("cluster"),
            mirror=raw.get("mirror"),
            sources=tuple(raw.get("sources") or ()),
            answered_at=str(raw.get("ts") or ""),
            exchange=(sent or read, read),
        )

    def clock_offset(self) -> int:
        """Nanoseconds that the clock of its leader is now ahead of this host's."""
        return clock_offset(self.answered_at, *self.exchange) if self.answered_at and self.exchange else 0

    def server_now(self) -> str:
        """The present time on the clock that gives its messages their timestamps."""
        return format_time(self.clock_offset() + time.time_ns(), 6)

    def is_same(self, other: StreamInfo) -> bool:
        """Whether both show one stream, and not two that had the same name.

        A cluster of 2.10 can give a stream a new creation time when somebody creates it a second time. Its group stays.
        """
        group = (self.cluster or {}).get("raft_group")
        return self.created == other.created or (bool(group) and group == (other.cluster or {}).get("raft_group"))

    @property
    def name(self) -> str:
        return str(self.config["name"])

    @property
    def last_seq(self) -> int:
        """The last sequence that the stream ever had. 0 if it never had a message."""
        return self.state.last_seq

    @property
    def bytes(self) -> int:
        """Size of the messages in bytes, as the leader reports it."""
        return self.state.bytes


@dataclasses.dataclass(frozen=True)
class ConsumerInfo:
    """A consumer as in CONSUMER.INFO and CONSUMER.LIST."""

    name: str
    config: Json
    created: str
    delivered: Json
    ack_floor: Json
    num_ack_pending: int
    num_redelivered: int
    num_pending: int
    cluster: Json | None = None
    priority_groups: tuple[Json, ...] = ()
    push_bound: bool = False
    num_waiting: int = 0

    @classmethod
    def parse(cls, raw: Json) -> ConsumerInfo:
        return cls(
            name=raw["name"],
            config=raw.get("config") or {},
            created=raw.get("created", ""),
            delivered=raw.get("delivered") or {},
            ack_floor=raw.get("ack_floor") or {},
            num_ack_pending=int(raw.get("num_ack_pending") or 0),
            num_redelivered=int(raw.get("num_redelivered") or 0),
            num_pending=int(raw.get("num_pending") or 0),
            cluster=raw.get("cluster"),
            priority_groups=tuple(raw.get("priority_groups") or ()),
            push_bound=raw.get("push_bound") is True,
            num_waiting=int(raw.get("num_waiting") or 0),
        )

    @property
    def durable(self) -> bool:
        return bool(self.config.get("durable_name"))


T = t.TypeVar("T", StreamInfo, ConsumerInfo)


@dataclasses.dataclass(frozen=True)
class Listing(t.Generic[T]):
    """All pages of a list. `missing`: names whose servers did not answer. `offline`: reasons by name."""

    items: tuple[T, ...]
    missing: tuple[str, ...] = ()
    offline: t.Mapping[str, str] = dataclasses.field(default_factory=dict)

    @property
    def silent(self) -> set[str]:
        """The names for which the list has no state, for either reason."""
        return {*self.missing, *self.offline}

    @property
    def names(self) -> set[str]:
        """All names, also of those that did not answer."""
        return {info.name for info in self.items} | self.silent


@dataclasses.dataclass(frozen=True)
class StoredMessage:
    """A message of a stream. `headers` is the raw header block, or empty."""

    sequence: int
    subject: str
    headers: bytes
    data: bytes
    time: str
