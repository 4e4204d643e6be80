# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The API of an account as it will be when a whole plan is carried out.

The plan for one stream compares it with the others. Here it sees them as they will be, so two streams can exchange
their places, and a limit counts all new streams together. It also saves a list of all streams for each plan.
"""

from __future__ import annotations

import copy
import typing as t

from .._nats.api import JetStream
from .._nats.model import ConsumerInfo, Json, Listing, StreamInfo
from .sequence import Takers


class Foreseen(JetStream):
    """Answers from what will be, where it knows that. Only for requests that change nothing."""

    def __init__(self, js: JetStream, account: Json, streams: t.Mapping[str, StreamInfo]) -> None:
        super().__init__(js.connection)
        vars(self).update(vars(js))
        self._account = account
        self._streams = streams
        self._listing = Listing(tuple(streams.values()))
        self._takers = Takers({name: info.config for name, info in streams.items()})
        self._user: list[Json] = []
        self._consumers: dict[str, dict[str, ConsumerInfo]] = {}

    def beside(self, config: Json) -> Foreseen:
        """The same for the plan of one stream: its list has only the streams that can make C(config) impossible.

        Each plan compares its stream with all in the list. With limits, all streams count.
        """
        tiers = (self._account.get("tiers") or {}).values()
        limits = [value for one in (self._account, *tiers) for value in (one.get("limits") or {}).values()]
        if any(isinstance(value, int) and value > 0 for value in limits):
            return self
        names = self._takers.of(config.get("subjects") or ())
        near = copy.copy(self)
        near._listing = Listing(tuple(self._streams[one] for one in sorted(names)))  # noqa: SLF001 - its own class
        return near

    def expect(self, stream: str, consumers: t.Iterable[ConsumerInfo]) -> None:
        """Set the consumers that a stream will have."""
        self._consumers[stream] = {one.name: one for one in consumers}

    async def call(
        self, subject: str, request: Json | None = None, *, timeout: float | None = None, what: str = ""
    ) -> Json:
        """Send one API request. The account's usage and limits are known."""
        if subject == "INFO":
            return self._account
        return await super().call(subject, request, timeout=timeout, what=what)

    async def user_info(self) -> Json:
        """The user, asked for once."""
        if not self._user:
            self._user.append(await super().user_info())
        return self._user[0]

    async def streams(self) -> Listing[StreamInfo]:
        """All streams, as they will be."""
        return self._listing

    async def consumers(self, stream: str) -> Listing[ConsumerInfo]:
        """All consumers of a stream, as they will be."""
        if stream in self._consumers:
            return Listing(tuple(self._consumers[stream].values()))
        return await super().consumers(stream)
