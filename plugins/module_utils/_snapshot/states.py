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

#: Clocks of servers that led a stream one after the other may differ by this much.
CLOCKS_NS = 2_000_000_000
Key = tuple[str, str]


class Traits(t.NamedTuple):
    """What a configuration says about merges. `merged`: the time of the last one. `mergeable`: one is possible."""

    merged: int = 0
    mergeable: bool = True
    queue: bool = False


def traits_of(config: Json) -> Traits:
    """A mirror must have the sequences of its origin, and a sealed stream must not change."""
    return Traits(merged_at(config), not (config.get("mirror") or config.get("sealed")), is_queue(config))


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
    )


def is_merged(now: State, before: State) -> bool:
    """Whether a backup was merged into the stream since its state `before`."""
    return now.traits.merged > before.traits.merged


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


def on_conflict_for(now: State, backup: State | None = None) -> str:
    """How a stream that lost messages gets them back: `merge` keeps its newer ones, `replace` is for the others."""
    if not (now.last_seq and now.traits.mergeable):
        return "replace"
    if backup is None:
        return "merge"
    # It went back to a life before that of the backup. A merge refuses these as different streams.
    earlier = now.messages and now.first_seq == backup.first_seq and now.first_ts < backup.first_ts
    return "replace" if earlier or 0 < now.last_ts <= backup.last_ts else "merge"
