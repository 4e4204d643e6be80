# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The state of a stream at one time, from a backup, a server or a saved cluster state. `verdict` compares two."""

from __future__ import annotations

import dataclasses
import typing as t

from .._base.times import parse_ns
from .._nats.metadata import last_merge
from .._nats.model import Json, StreamState, is_queue
from .._nats.unfinished import being_restored
from .removal import Rules

#: Clocks of servers that led a stream one after the other may differ by this much.
CLOCKS_NS = 2_000_000_000
#: An incremental backup did not know the earlier deletions, so it may lack a message that has returned.
NO_CACHE = "no_cache"
#: A message that nobody is interested in gets its time from a coarse clock, which is at most so far behind.
COARSE_NS = 1_000_000_000
Key = tuple[str, str]


class Traits(t.NamedTuple):
    """What a configuration says about merges, restores and retention.

    `merged`: the time of the last merge by an earlier release, and `merged_until`: see `MergeNote.whole_ns`.
    `mergeable`: a merge is possible. `single`: the stream has one replica. `restoring`: see `being_restored`.
    `rules`: `None` if the configuration is unknown. `max_msg_size`: 0 without a limit.
    """

    merged: int = 0
    mergeable: bool = True
    queue: bool = False
    single: bool = False
    restoring: str = ""
    rules: Rules | None = None
    merged_until: int = 0
    mirror: bool = False
    max_msg_size: int = 0


def traits_of(config: Json) -> Traits:
    """A mirror must have the sequences of its origin, and a sealed stream must not change."""
    note, mirror = last_merge(config), bool(config.get("mirror"))
    return Traits(
        merged=note.time_ns,
        mergeable=not (mirror or config.get("sealed")),
        queue=is_queue(config),
        single=config.get("num_replicas") == 1,
        restoring=being_restored(config),
        rules=Rules.of(config) if config else None,
        merged_until=note.whole_ns,
        mirror=mirror,
        max_msg_size=max(0, int(config.get("max_msg_size") or 0)),
    )


class Durable(t.NamedTuple):
    """A durable consumer. `created`: 0 if unknown. `reached`: the last stream sequence that it has passed."""

    created: int
    filters: object
    deliveries: int
    reached: int
    pending: int
    unacknowledged: int

    @classmethod
    def of(cls, info: t.Mapping[str, t.Any]) -> Durable:
        """From the fields of a CONSUMER.INFO response."""
        config, delivered = info.get("config") or {}, info.get("delivered") or {}
        return cls(
            time_ns(info.get("created")),
            config.get("filter_subjects") or config.get("filter_subject"),
            int(delivered.get("consumer_seq") or 0),
            int(delivered.get("stream_seq") or 0),
            int(info.get("num_pending") or 0),
            int(info.get("num_ack_pending") or 0),
        )


@dataclasses.dataclass(frozen=True)
class State:
    """How far a stream is, or was. Times in nanoseconds since 1970, 0 where unknown.

    `consumers` maps the names of durable consumers to the stream sequence up to which all is acknowledged.
    `durables` has their delivery counts; `None` if they are unknown. `subjects`: the number of distinct ones.
    The stream still had this state at `seen_ns`, and it was read no later than `read_ns`.
    """

    account: str
    stream: str
    messages: int = 0
    first_seq: int = 0
    last_seq: int = 0
    first_ts: int = 0
    last_ts: int = 0
    consumers: t.Mapping[str, int] = dataclasses.field(default_factory=dict)
    created: int = 0
    traits: Traits = Traits()  # noqa: RUF009  it cannot change
    bytes: int = 0
    subjects: int = 0
    durables: t.Mapping[str, Durable] | None = dataclasses.field(default=None, compare=False)
    seen_ns: int = dataclasses.field(default=0, compare=False)
    read_ns: int = dataclasses.field(default=0, compare=False)
    #: The server's `max_payload`.
    max_payload: int = dataclasses.field(default=0, compare=False)
    #: In a backup: the ID of the stream's leader, or else of the connected server.
    server_id: str = dataclasses.field(default="", compare=False)

    @property
    def key(self) -> Key:
        return self.account, self.stream

    @property
    def label(self) -> str:
        return f"{self.account} > {self.stream}"

    @property
    def has_gaps(self) -> bool:
        """Whether sequences between its first and last one have no message."""
        return self.last_seq - self.first_seq + 1 > self.messages

    @property
    def end_ns(self) -> int:
        """No message is younger. Some servers forget the time of the last message with a purge."""
        return self.last_ts or self.seen_ns


def time_ns(text: t.Any) -> int:
    """A server's time in nanoseconds; 0 if it is not a time."""
    try:
        return parse_ns(str(text or ""))
    except ValueError:
        return 0


def of_backup(
    account: str,
    stream: str,
    state: StreamState,
    consumers: t.Mapping[str, int],
    created: str = "",
    config: Json | None = None,
) -> State:
    """From the state in a backup, as servers write it, and the acknowledged positions of its durable consumers."""
    return State(
        account,
        stream,
        state.messages,
        state.first_seq,
        state.last_seq,
        time_ns(state.first_ts),
        time_ns(state.last_ts),
        consumers,
        time_ns(created),
        traits_of(config or {}),
        state.bytes,
        state.num_subjects,
    )


def on_conflict_for(now: State, backup: State | None = None) -> str:
    """How a stream that lost messages gets them back: `merge` keeps its newer ones, `replace` is for the others."""
    if not (now.last_seq and now.traits.mergeable):
        return "replace"
    if backup is None or (now.messages and now.first_seq >= backup.first_seq and now.first_ts < backup.first_ts):
        return "merge"  # with a backup: the stream has messages from before that backup's stream was created
    return "replace" if 0 < now.last_ts <= backup.last_ts else "merge"
