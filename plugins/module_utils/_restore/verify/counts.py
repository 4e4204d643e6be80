# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compares the counts of a stream with those of its backup. Pure functions.

New messages always get higher sequences, and a deleted sequence never comes back. So the backup's part of a stream is
everything up to the backup's last sequence. Counts can show that a message of that part is missing, but never why.
"""

from __future__ import annotations

import dataclasses

from ..._nats.model import Json, StreamInfo, StreamState
from ..._snapshot.ranges import Ranges
from ..._snapshot.states import time_ns

_ADDS = ("mirror", "sources", "allow_msg_schedules", "subject_delete_marker_ttl")


def adds_itself(config: Json) -> list[str]:
    """The fields of a configuration that add messages which nobody published."""
    return [name for name in _ADDS if config.get(name)]


def takes_publishers(config: Json) -> bool:
    """Whether publishers can add messages."""
    return bool(config.get("subjects")) and not config.get("sealed")


@dataclasses.dataclass(frozen=True)
class Figures:
    """The counts that say which messages a stream has."""

    messages: int
    first: int
    last: int

    @classmethod
    def of(cls, state: StreamState) -> Figures:
        return cls(*state.extent)

    @property
    def holes(self) -> int:
        """How many sequences between the first and the last message are deleted."""
        return max(0, self.last - self.first + 1 - self.messages) if self.messages else 0


def held_sequences(state: StreamState, deleted: Ranges | None = None) -> Ranges | None:
    """The sequences that a stream has; `None` if neither `state` nor `deleted` lists those that it has deleted."""
    now = Figures.of(state)
    if deleted is None:
        deleted = Ranges.of(sorted(set(state.deleted or ())))
    held = Ranges(((now.first, now.last),) if now.messages else ()).without(deleted)
    return held if held.count == now.messages else None


def kept_messages(wanted: StreamState, state: StreamState) -> int | None:
    """How many messages a stream has up to the backup's last sequence.

    `None` if that needs the list of deleted sequences (`deleted_details`), and `state` does not have it.
    """
    end, now = Figures.of(wanted).last, Figures.of(state)
    if not now.messages or now.first > end:
        return 0
    if now.last <= end:
        return now.messages
    if not now.holes:
        return end - now.first + 1
    gone = state.deleted
    if gone is None:
        return None
    return end - now.first + 1 - sum(now.first <= sequence <= end for sequence in gone)


def new_messages(wanted: StreamState, state: StreamState, up_to: int = 0) -> int:
    """How many messages arrived after the last one that the backup can have."""
    end, last = max(Figures.of(wanted).last, up_to), Figures.of(state).last
    deleted = state.deleted or []
    return max(0, last - end - sum(sequence > end for sequence in deleted))


def state_differences(
    wanted: StreamState, info: StreamInfo, *, exact: bool = True, up_to: int = 0, others: bool = False
) -> list[str]:
    """How the counts of a stream differ from a backup's `state`. Missing messages are not compared here.

    Messages that the stream's own configuration adds do not count. With `others`, those of publishers do not count
    either. `exact` is false if the stream changed during its backup. A V1 snapshot can then have more messages than the
    state says, with sequences up to `up_to`.
    """
    config, found = info.config, info.state
    before, now = Figures.of(wanted), Figures.of(found)
    differences: list[str] = []

    def differ(key: str) -> None:
        differences.append(f"{key}: backup {wanted.get(key)}, stream {found.get(key)}")

    may_grow = bool(adds_itself(config)) or (others and takes_publishers(config)) or now.last <= up_to
    if now.last < before.last or (now.last > before.last and not may_grow):
        differ("last_seq")
        if now.messages > before.messages:
            differ("messages")
    both = before.messages and now.messages
    if both and now.first < before.first:
        differ("first_seq")
    # A server reports no time for a corrupt message, which an earlier part of the backup can have intact.
    if both and now.first == before.first and time_ns(wanted.first_ts) and wanted.first_ts != found.first_ts:
        differ("first_ts")
    # After the last message is deleted, some versions keep its time, and others show that of the message before.
    if both and before == now and exact and not before.holes and wanted.last_ts != found.last_ts:
        differ("last_ts")
    return differences
