# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Keeps the replicas of an empty mirror together when it reconnects to its restored origin.

Its leader then skips to the first message of the origin without telling the other replicas. These stop for good at the
next gap, such as one that a filter leaves. A purge up to the same sequence is replicated, and removes no message.
"""

from __future__ import annotations

import asyncio
import contextlib
import time
import typing as t

from ..._base.notes import Note
from ..._base.progress import meter
from ..._base.times import SECOND
from ..._base.waiting import until
from ..._nats.api import JetStream
from ..._nats.model import StreamInfo, replicas_of
from ..._nats.replicas import group_view
from ..model import Target
from .followers import RECONNECT, UNSEEN, reads_here

# Seconds. Replicas respond to a heartbeat every second.
_SILENT = 3.0


async def align_empty_mirrors(js: JetStream, origin: StreamInfo, target: Target) -> dict[str, int]:
    """Let all replicas skip before their leader does. Returns the last sequence that they share, by mirror."""
    found, first = {}, origin.state.first_seq
    for listed in target.streams.items if js.line.empty_mirrors_diverge and first > 1 else ():
        entry = listed.config.get("mirror") or {}
        if entry.get("name") != origin.name or not reads_here(js, entry) or replicas_of(listed.config) < 2:
            continue
        with contextlib.suppress(*UNSEEN):  # `watch_empty_mirrors` tries a purge again, and reports its refusal
            info = await js.stream_info(listed.name)
            if not info.state.messages:
                found[info.name] = min(info.last_seq, listed.last_seq)
                if found[info.name] < first - 1:
                    await _skip_to(js, info.name, first)
                    found[info.name] = max(info.last_seq, first - 1)
    return found


async def watch_empty_mirrors(js: JetStream, origin: str, mirrors: t.Mapping[str, int], timeout: float) -> list[Note]:
    """Wait until these mirrors have reconnected, because the origin can have dropped further messages by then."""
    found = await asyncio.gather(*(_watch(js, origin, name, last, timeout) for name, last in mirrors.items()))
    return [note for notes in found for note in notes]


async def _watch(js: JetStream, origin: str, name: str, shared: int, timeout: float) -> list[Note]:
    began = time.monotonic()

    async def reconnected() -> bool:
        waited = (time.monotonic() - began) * SECOND
        return 0 <= int(((await js.stream_info(name)).mirror or {}).get("active", -1)) < waited

    try:
        with meter.waiting(f"Waiting for mirror {name}"):
            await until(reconnected, bool, min(timeout, RECONNECT), pause=0.1)
        info = await js.stream_info(name)
        if not info.state.messages and info.last_seq > shared:
            await _skip_to(js, name, info.last_seq + 1)
        if not info.state.messages:
            return []
        # A stopped replica still counts as current, but no longer responds to its leader.
        await asyncio.sleep(_SILENT + 1)
        group = group_view((await js.stream_info(name)).cluster)
        if group.leader and all(one.offline or one.active < _SILENT * SECOND for one in group.others):
            return []
        problem = "have stalled"
    except UNSEEN as exc:
        problem = f"can stall at the next message, because they could not be advanced ({exc})"
    text = (
        f"stream {name}: only the leader skips ahead to the first message of the restored {origin}. The other "
        f"replicas {problem}. Delete the mirror, recreate it with one replica, then scale it up."
    )
    return [Note("replicas_may_differ", text, cause="empty_mirror", stream=name, origin=origin)]


async def _skip_to(js: JetStream, name: str, sequence: int) -> None:
    await js.call(f"STREAM.PURGE.{name}", {"seq": sequence}, what=f"purge of empty mirror {name}")
