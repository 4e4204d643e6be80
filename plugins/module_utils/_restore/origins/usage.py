# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Proves from an account's storage usage that all replicas of its restored streams have stored their messages.

Followers do not respond to an ordinary account, but its usage is the sum of what each server reports to have stored. A
report can be outdated, so bytes that were just deleted could stand in for missing ones. The proof therefore needs an
account whose usage matched its streams at the start of the run, and in which only the run has changed anything since.
"""

from __future__ import annotations

import asyncio
import dataclasses
import typing as t

from ..._nats.api import JetStream
from ..._nats.model import Json, Listing, StreamInfo, StreamState, replicas_of
from ..._nats.replicas import group_view, why_not_replicated

# Seconds. A server reports its usage at most four times a second.
_PAUSE = 0.1


@dataclasses.dataclass(frozen=True)
class Additions:
    """An account and its streams at the start of a run, and the state in the backup of each stream that it created."""

    account: Json
    streams: Listing[StreamInfo]
    created: t.Mapping[str, StreamState]

    def are_provable(self, sent: t.Sequence[str]) -> bool:
        """`sent`: the stream of each transfer. A failed or repeated one has left bytes in the reports."""
        new = sorted(sent) == sorted(self.created) and self.streams.names.isdisjoint(self.created)
        return new and not self.streams.silent and _reported(self.account) == _needed(self.streams.items)

    def are_all_in(self, now: t.Iterable[StreamInfo]) -> bool:
        """Whether these are the old and the created streams, and none has gained or lost a message."""
        found = {info.name: info for info in now}
        wanted = {**{info.name: info.state for info in self.streams.items}, **self.created}
        return (
            found.keys() == wanted.keys()
            and all(_content(found[name].state) == _content(state) for name, state in wanted.items())
            and all(_needed([found[info.name]]) == _needed([info]) for info in self.streams.items)
        )


async def wait_until_stored(
    js: JetStream, additions: Additions, created: t.Sequence[StreamInfo]
) -> tuple[StreamInfo, ...]:
    """Wait without a time limit. Returns the account's streams, or none if something else has changed them."""
    streams = (*additions.streams.items, *created)
    led = {group_view(info.cluster).leader: info.name for info in created}
    while additions.are_all_in(streams):
        if _reported(await js.call("INFO", what="JetStream account info")) == _needed(streams):
            streams = (await js.streams()).items
            if additions.are_all_in(streams) and not any(map(why_not_replicated, streams)):
                return streams
        await asyncio.sleep(_PAUSE)
        # A server reports its usage when it responds to a request. Otherwise its last report takes up to 1.5 s.
        await asyncio.gather(*map(js.stream_info, led.values()))
    return ()


def _content(state: StreamState) -> tuple[int, int]:
    return state.messages, state.last_seq


def _reported(account: Json) -> tuple[int, int]:
    return int(account.get("memory") or 0), int(account.get("storage") or 0)


def _needed(streams: t.Iterable[StreamInfo]) -> tuple[int, int]:
    """The bytes of all replicas, in memory and in files."""
    sizes = [(info.config.get("storage") == "memory", info.bytes * replicas_of(info.config)) for info in streams]
    return sum(size for memory, size in sizes if memory), sum(size for memory, size in sizes if not memory)
