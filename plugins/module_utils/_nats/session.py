# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A connection for long jobs. If its server fails, the session connects to another one, a limited number of times."""

from __future__ import annotations

import asyncio
import dataclasses
import time
import typing as t

from .api import JetStream
from .connecting.connect import connect
from .connecting.options import Options
from .connecting.urls import split_servers
from .errors import (
    ApiError,
    ConnectError,
    ConnectionLostError,
    JetStreamUnavailableError,
    RequestTimeoutError,
    TlsError,
)

T = t.TypeVar("T")
_RECONNECTS = 3
# Seconds to wait for a new meta leader.
_ELECTION = 30.0


class Session:
    """JetStream of one account over a connection that survives the loss of a server.

    Use as an async context manager.

    C(leaderless): open it also if the meta group has no leader. C(account): the account's id in operator mode, else its
    name. C(account_name): the name, or empty before 2.12.
    """

    def __init__(self, options: Options, *, leaderless: bool = False) -> None:
        self._options = options
        self._leaderless = leaderless
        self._js: JetStream | None = None
        self._lock = asyncio.Lock()
        self._left = _RECONNECTS
        self.account = ""
        self.account_name = ""

    async def __aenter__(self) -> Session:
        self._js = await self._open(self._options)
        user = await self._js.user_info()
        self.account = str(user.get("account", ""))
        self.account_name = str(user.get("account_name", ""))
        return self

    async def __aexit__(self, *exc_info: object) -> None:
        if self._js is not None:
            await self._js.connection.close()

    @property
    def js(self) -> JetStream:
        """The API over the present connection."""
        if self._js is None:
            raise ConnectionLostError("The session is not open.")
        return self._js

    async def _open(self, options: Options) -> JetStream:
        connection = await connect(options)
        js = JetStream(connection)
        try:
            await js.start(leaderless=self._leaderless)
        except BaseException:
            await connection.close()
            raise
        return js

    async def recover(self, broken: JetStream) -> bool:
        """Connect to any known server after C(broken) lost its connection. Return false if that fails."""
        async with self._lock:
            if self.js is not broken:
                return self.js.connection.lost is None
            if self._left <= 0 or broken.connection.lost is None:
                return False
            self._left -= 1
            known = split_servers(broken.connection.info.get("connect_urls") or ())
            servers = tuple(dict.fromkeys((*self._options.servers, *known)))
            end = time.monotonic() + _ELECTION
            while True:
                try:
                    self._js = await self._open(dataclasses.replace(self._options, servers=servers))
                    return True
                except (ConnectError, TlsError, ConnectionLostError):
                    return False
                except (RequestTimeoutError, JetStreamUnavailableError, ApiError):
                    # The lost server may have been the meta leader.
                    if time.monotonic() > end:
                        return False
                await asyncio.sleep(0.5)

    async def run(self, work: t.Callable[[JetStream], t.Awaitable[T]]) -> T:
        """Run C(work). If the connection is lost, run it once more over a new one. C(work) must be repeatable."""
        js = self.js
        try:
            return await work(js)
        except ConnectionLostError:
            if not await self.recover(js):
                raise
            return await work(self.js)
