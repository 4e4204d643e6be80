# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Keeps a promoted bucket from copying old values of its sources over newer ones.

A write to a key removes the copy that it replaces, and with it the header that shows how far the source was read.
"""

from __future__ import annotations

import contextlib
import typing as t

from ..._base.text import listing
from ..._nats.api import JetStream
from ..._nats.listing import subject_pages
from ..._nats.model import Json, StoredMessage, is_queue
from ..._repository.manifest import source_key
from ..._restore.origins.followers import UNSEEN
from ..._snapshot.removal import header
from ..._snapshot.sources import parse_source
from ..._snapshot.states import time_ns
from ..content import next_message
from ..mirrors.queue_rules import arriving
from ..settings import PER_SUBJECT

# Publishers wait while these messages are read.
_MOST_READ = 10_000
_MOST_NAMED = 100


class Replaced:
    """Compares the messages of one `source` with the values of the stream `name`. `config`: of its origin."""

    def __init__(self, js: JetStream, name: str, config: Json, source: Json) -> None:
        self._js, self._name, self._config, self._source = js, name, config, source
        self._history = 0 if is_queue(config) else max(int(config.get(PER_SUBJECT) or 0), 0)

    async def skip(self, position: int, most: int) -> int:
        """The position after the next messages of the source whose copies newer writes have pushed out.

        `most`: how many messages the stream has lost. Sources are copied in order, so the first other one ends this.
        """
        with contextlib.suppress(*UNSEEN):
            async for message, subject in self._after(position, most):
                oldest = await self._js.message(self._name, 1, next_of=subject, payload=False)
                if oldest is None or not self._newer(oldest, message) or not await self._pushed_out(oldest):
                    break
                position = message.sequence
        return position

    async def at_risk(self, position: int) -> str:
        """A sentence that names the keys which get older values if the source is copied after `position`."""
        stale: dict[str, bool] = {}
        with contextlib.suppress(*UNSEEN):
            async for message, subject in self._after(position, _MOST_READ):
                newest = await self._js.message(self._name, last_of=subject, payload=False)
                stale[subject] = newest is not None and self._newer(newest, message)
        keys = [one.split(".", 2)[-1] if one.startswith("$KV.") else one for one in sorted(stale) if stale[one]]
        return f" Rewrite the keys that revert to an older value: {listing(keys, _MOST_NAMED)}." if keys else ""

    async def _after(self, position: int, most: int) -> t.AsyncIterator[tuple[StoredMessage, str]]:
        """The next messages of the source, each with the subject of its copy."""
        origin, external = str(self._source["name"]), self._source.get("external")
        js = self._js.at(str(external.get("api"))) if external else self._js
        path = {
            "sources": [{**self._source, "external": None}],
            "subject_transform": self._config.get("subject_transform"),
        }
        for _read in range(min(most, _MOST_READ) if self._history else 0):
            message = await next_message(js, origin, self._source, position)
            subjects = arriving(path, {origin: {"subjects": [message.subject]}}) if message else []
            if message is None or len(subjects) != 1 or {"*", ">"} & set(subjects[0].split(".")):
                return
            yield message, subjects[0]
            position = message.sequence

    def _newer(self, stored: StoredMessage, message: StoredMessage) -> bool:
        """A copy of an earlier message of the same source can have a later time, if the stream was lagging."""
        copy = parse_source(stored.headers)
        return time_ns(stored.time) > time_ns(message.time) and not (copy and copy[0] == source_key(self._source))

    async def _pushed_out(self, oldest: StoredMessage) -> bool:
        """Whether the stream has no room for an older value than the oldest one of a key."""
        if self._history == 1 or header(oldest.headers, "Nats-Rollup"):
            return True
        pages = subject_pages(self._js, self._name, oldest.subject, f"subjects of {self._name}")
        return sum([sum(page.values()) async for page in pages]) >= self._history
