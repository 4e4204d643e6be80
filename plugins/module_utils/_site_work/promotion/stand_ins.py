# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keeps the new messages of a promoted interest stream until the streams that source from it are connected.

It is promoted before them, and would drop each message that only they want. A work queue takes no second consumer for
a subject. There, the run only waits for them: their consumers decide whether it can have a mirror.
"""

from __future__ import annotations

import asyncio
import contextlib
import typing as t

from ..._nats.api import JetStream
from ..._nats.errors import ApiError, NatsError
from ..._nats.model import StreamInfo, is_queue
from ..._restore.origins.wait_for_origins import reaches_origins
from ..._site.promotion import local_sources
from ..._site.records import Origin
from ..._state.notes import STAND_IN
from ..members import Member

_NAME = "natsops-for-sources"
# After a killed run, the server deletes it.
_LIFE_NS = 300 * 10**9
_REACH = 10.0


class StandIns:
    """The consumers that stand in for those of sourcing streams during one run."""

    def __init__(self, js: JetStream, members: t.Iterable[Member]) -> None:
        self._js = js
        self._copies: dict[str, list[str]] = {}
        for one in members:
            for name in local_sources(one.origin.config) if one.mirror and one.origin else ():
                self._copies.setdefault(name, []).append(one.name)
        self._awaited: dict[str, list[str]] = {}
        self._made: set[str] = set()

    async def add(self, info: StreamInfo, origin: Origin) -> list[str]:
        """Give a mirror its stand-in if it needs one, before it takes messages. Returns warnings."""
        if not is_queue(origin.config) or origin.name not in self._copies:
            return []
        self._awaited[info.name] = self._copies[origin.name]
        if origin.config["retention"] != "interest":
            return []
        limit = int((origin.config.get("consumer_limits") or {}).get("inactive_threshold") or _LIFE_NS)
        config = {
            "durable_name": _NAME,
            "ack_policy": "explicit",
            "deliver_policy": "new",
            "inactive_threshold": min(limit, _LIFE_NS),
            "metadata": {STAND_IN: "sources"},
        }
        try:
            await self._js.create_consumer(info.name, config)
        except ApiError as exc:
            return [f"stream {info.name}: streams that source from it can miss its first new messages. {exc.message}"]
        self._made.add(info.name)
        return []

    def has(self, name: str) -> bool:
        """Whether a stream has a stand-in."""
        return name in self._made

    async def remove(self) -> None:
        """Wait until the copies are connected, and delete the stand-ins. One that stays expires."""
        await asyncio.gather(*(self._remove(name, copies) for name, copies in self._awaited.items()))

    async def _remove(self, name: str, copies: t.Iterable[str]) -> None:
        with contextlib.suppress(NatsError):
            for info in [await self._js.stream_info(one) for one in copies]:
                if info.config.get("sources"):
                    await reaches_origins(self._js, info, _REACH)
            if self.has(name):
                await self._js.delete_consumer(name, _NAME)
