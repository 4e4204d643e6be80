# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""How far a stream is, or was, and whether it still has the messages that it had; pure.

The first and the last sequence of a stream never go back, and a sequence keeps its time. Only a merge puts older
messages before the first one.
"""

from __future__ import annotations

import dataclasses
import typing as t

from .._base.times import parse_ns
from .._nats.metadata import merged_at
from .._nats.model import Json, StreamState, is_queue
from .._nats.unfinished import being_restored
from .removal import Rules

#: Clocks of servers that led a stream one after the other may differ by this much.
CLOCKS_NS = 2_000_000_000
#: A message that nobody is interested in gets its time from a coarse clock, which is at most so far behind.
COARSE_NS = 1_000_000_000
Key = tuple[str, str]
MISSING, RECREATED, BEHIND = "missing", "recreated", "behind"


class Traits(t.NamedTuple):
    """What a configuration says about merges, restores and retention.

    `merged`: the time of the last merge by an earlier release. `mergeable`: one is possible. `single`: the stream has
    one replica. `restoring`: see `being_restored`. `rules`: `None` if the configuration is unknown.
    """

    merged: int = 0
    mergeable: bool = True
    queue: bool = False
    single: bool = False
    restoring: str = ""
    rules: Rules | None = None


def traits_of(config: Json) -> Traits:
    """A mirror must have the sequences of its origin, and a sealed stream must not change."""
    mergeable, single = not (config.get("mirror") or config.get("sealed")), config.get("num_replicas") == 1
    rules = Rules.of(config) if config else None
    return Traits(merged_at(config), mergeable, is_queue(config), single, being_restored(config), rules)


@dataclasses.dataclass(frozen=True)
class State:
    """How far a stream is, or was. Times in nanoseconds since 1970, 0 where unknown.

    `consumers` maps the names of durable consumers to the stream sequence up to which all is acknowledged.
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

    @property
    def key(self) -> Key:
        return self.account, self.stream

    @property
    def label(self) -> str:
        return f"{self.account} > {self.stream}"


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
    )


def is_merged(now: State, before: State) -> bool:
    """Whether an earlier release has noted a merge into the stream since its state `before`."""
    return now.traits.merged > before.traits.merged


def gained_older(now: State, before: State, taken_ns: int) -> bool:
    """Whether a stream has old messages that it lacked in its state `before`, and ends no earlier.

    A merge does that. So does a rollback that new messages have covered up: only the messages tell these apart.
    """
    if not now.messages or now.last_seq < before.last_seq or 0 < now.last_ts < before.last_ts:
        return False
    if not before.messages:
        return 0 < now.first_ts <= (before.last_ts or taken_ns)
    if (now.first_seq, now.first_ts) == (before.first_seq, before.first_ts):
        return now.messages - before.messages > now.last_seq - before.last_seq
    return 0 < now.first_ts < before.first_ts


def is_recreated(now: State, before: State) -> bool:
    """Whether sequences that were in use hold other messages."""
    if not now.messages or not before.last_seq or not now.first_ts:
        return False
    # A stream that comes back empty keeps the note of its merge. But its first message is then a younger one.
    if is_merged(now, before) and now.first_ts <= ((before.messages and before.first_ts) or now.traits.merged):
        return False
    if now.first_seq < before.first_seq:
        return True
    if now.first_seq == before.first_seq and before.messages and before.first_ts:
        return now.first_ts != before.first_ts
    return now.first_seq <= before.last_seq and bool(before.last_ts) and now.first_ts > before.last_ts + CLOCKS_NS


def discontinuity(now: State | None, before: State) -> str:
    """MISSING, RECREATED or BEHIND if a stream does not continue its earlier state. That need not be a loss."""
    if now is None:
        return MISSING
    if is_recreated(now, before):
        return RECREATED
    return BEHIND if now.last_seq < before.last_seq else ""


def is_stale_replica(now: State, before: State) -> bool:
    """Whether a replicated stream is an older copy of its earlier state. Its servers' meta group is then as old."""
    older = 0 < (now.first_ts if now.messages else now.last_ts) <= before.last_ts
    return older and not now.traits.single and now.created <= before.created and 0 < now.last_seq < before.last_seq


def loss_since(now: State | None, before: State, at_ns: int) -> str:
    """The `discontinuity`, unless all that it took would be gone anyway. Only this decides what is a loss.

    A missing stream takes its configuration and consumers with it. The exception is an expiring cache in memory: any
    restart can remove it, so its application creates it.
    """
    rules = before.traits.rules
    cache = rules is not None and rules.in_memory and rules.max_age > 0 and not before.consumers
    return discontinuity(now, before) if remaining(before, now, at_ns) or (now is None and not cache) else ""


def remaining(before: State, now: State | None, at_ns: int) -> int:
    """The most messages of an earlier state that retention would still keep at a server time (0 if unknown).

    A limit counts only if both configurations have it: a deployment can raise it, and a client that recreates the
    stream can get it wrong.
    """
    rules = [one.traits.rules for one in (before, now) if one and one.traits.rules]
    if not (before.messages and before.last_ts and before.traits.rules):
        return before.messages
    # The header Nats-TTL can exempt a message from max_age. Nobody relies on that in memory.
    if all(0 < one.max_age <= at_ns - before.last_ts and (one.in_memory or not one.ttl) for one in rules):
        return 0
    # A queue makes room again.
    if now is None or now.traits.queue or not now.messages or now.first_ts <= before.last_ts:
        return before.messages
    return 0 if all(_is_full(now, one) for one in rules) else before.messages


def _is_full(stream: State, rules: Rules) -> bool:
    """Whether the stream's messages would have pushed out any older one."""
    by_size = stream.first_seq > 1 and 0 < rules.max_bytes < stream.bytes + stream.bytes // stream.messages
    return rules.drops_old and (by_size or 0 < rules.max_msgs <= stream.messages)


def on_conflict_for(now: State, backup: State | None = None) -> str:
    """How a stream that lost messages gets them back: `merge` keeps its newer ones, `replace` is for the others."""
    if not (now.last_seq and now.traits.mergeable):
        return "replace"
    if backup is None or (now.messages and now.first_seq >= backup.first_seq and now.first_ts < backup.first_ts):
        return "merge"  # with a backup: the stream has messages from before that backup's stream was created
    return "replace" if 0 < now.last_ts <= backup.last_ts else "merge"
