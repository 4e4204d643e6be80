# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds out which live servers fit a placement, with the permissions of an ordinary account.

The meta group counts a dead server for minutes, so it cannot answer that.
"""

from __future__ import annotations

import asyncio
import dataclasses
import typing as t

from ..._files.waiting import within
from ..._nats.api import JetStream
from ..._nats.errors import NatsError
from ..._nats.model import Json
from ..._nats.monitoring import placement_obstacle
from ..._shape.document import parse_json

# Every server answers with its name, cluster and tags. The limit keeps its list of connections short.
_QUESTION = "$SYS.REQ.ACCOUNT.PING.CONNZ"
_REQUEST = b'{"limit":1}'
_QUIET = 1.0
_LOOKS = 2
SILENT = "none of its servers answers"
_START = "Start a server that fits, then run again"
_DEAD = "Start them, or remove them from the cluster, then run again"
_REMEDY = "Set placement, or start a server that fits, then run again."


@dataclasses.dataclass(frozen=True)
class Server:
    """A live server with JetStream. Its tags are in lower case."""

    cluster: str
    tags: frozenset[str]

    def fits(self, placement: Json) -> bool:
        """Whether the placement allows this server. Free space does not count."""
        return not placement_obstacle(placement, self.cluster, self.tags)


class Servers:
    """The live servers. They are asked when needed, and a second time before the answer is that none fits."""

    def __init__(self, js: JetStream) -> None:
        self._js = js
        self._found: dict[str, Server] = {}
        self._looks = 0
        self._lock = asyncio.Lock()

    async def choose(self, own: Json | None, given: Json | None) -> tuple[Json | None, str]:
        """Choose a placement: C(None) if a server fits C(own), else C(given). Also returns why no server fits either.

        If no server answers, this user may not ask. Then C(own) counts as fitting, and a trial finds out later.
        """
        while True:
            async with self._lock:
                looked = self._looks
            chosen, why = self._chosen(own or {}, given or {})
            if looked and not (why or chosen):
                return None, ""
            if looked >= _LOOKS:
                return chosen, why
            await self._look(looked)

    async def silence(self, own: Json | None) -> str:
        """Why none of the servers of a stream with the placement C(own) answers, and what to do."""
        while self._looks < _LOOKS and not self._any_fits(own or {}):
            await self._look(self._looks)
        if self._found and not self._any_fits(own or {}):
            return f"{SILENT}, and no live server fits its placement ({placement_text(own or {})}). {_START}"
        return f"{SILENT}: they are dead, or are still electing a leader. {_DEAD}"

    async def count(self, placement: Json, wanted: int) -> int | None:
        """How many servers fit a placement; C(None) if this user may not ask. Asks again if fewer than C(wanted) do."""
        while True:
            found = sum(server.fits(placement) for server in self._found.values())
            if found >= wanted or self._looks >= _LOOKS:
                return found if self._found else None
            await self._look(self._looks)

    def _any_fits(self, placement: Json) -> bool:
        return any(server.fits(placement) for server in self._found.values())

    def _chosen(self, own: Json, given: Json) -> tuple[Json | None, str]:
        if not self._found and given:
            return (
                None,
                f"no server answered {_QUESTION}, so no placement can be checked. Allow this user to publish there",
            )
        if not self._found or self._any_fits(own):
            return None, ""
        why = f"no live server fits its placement ({placement_text(own)})"
        if not given:
            return None, f"{why}. {_REMEDY}"
        if self._any_fits(given):
            return given, ""
        return None, f"{why}, and none fits the given placement ({placement_text(given)}). {_REMEDY}"

    async def _look(self, looked: int) -> None:
        async with self._lock:
            if self._looks == looked:
                self._found.update(await self._js.connection.repeated(lambda: _answers(self._js), whole=True))
                self._looks += 1


async def _answers(js: JetStream) -> dict[str, Server]:
    found: dict[str, Server] = {}
    arrived = asyncio.Event()

    async def take(message: t.Any) -> None:
        try:
            answer = parse_json(message.data)
        except ValueError:
            return
        about = answer.get("server") if isinstance(answer, dict) else None
        if not isinstance(about, dict) or not about.get("jetstream") or about.get("domain", "") != js.domain:
            return
        tags = about.get("tags") if isinstance(about.get("tags"), list) else []
        lower = frozenset(str(tag).lower() for tag in tags or ())
        found[str(about.get("id"))] = Server(str(about.get("cluster") or ""), lower)
        arrived.set()

    inbox = js.connection.new_inbox()
    subscription = await js.connection.subscribe(inbox, take)
    try:
        await js.connection.publish(_QUESTION, _REQUEST, reply=inbox)
        while True:
            arrived.clear()
            await within(arrived.wait(), _QUIET)
    except (asyncio.TimeoutError, NatsError):
        return found  # all have answered, or this user may not ask
    finally:
        await js.connection.unsubscribe(subscription)


def placement_text(placement: Json) -> str:
    """A placement as a part of a sentence."""
    cluster = [f"cluster {placement['cluster']}"] if placement.get("cluster") else []
    return ", ".join([*cluster, *(f"tag {tag}" for tag in placement.get("tags") or ())]) or "none"
