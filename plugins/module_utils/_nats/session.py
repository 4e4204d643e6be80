# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""JetStream of one account, for long jobs whose steps can be repeated after a loss of the connection."""

from __future__ import annotations

import typing as t

from .api import JetStream
from .connect import connect
from .errors import ConnectionLostError
from .model import ELECTION_ROUND
from .options import Options

T = t.TypeVar("T")
# One round, and time for the new leader to take over. A longer wait would delay each error during an outage.
_ELECTION = ELECTION_ROUND + 3


class Session:
    """JetStream of one account over a connection that survives the loss of a server.

    Use as an async context manager.

    `leaderless`: open it also if the meta group has no leader. `account`: the account's id in operator mode, else its
    name. `account_name`: the name, or empty before 2.12.
    """

    def __init__(self, options: Options, *, leaderless: bool = False) -> None:
        self._options = options
        self._leaderless = leaderless
        self._js: JetStream | None = None
        self.account = ""
        self.account_name = ""

    @classmethod
    async def over(cls, js: JetStream) -> Session:
        """A session on a connection that is open already. Do not enter it: the owner of `js` closes the connection."""
        return await cls(js.connection.options)._begin(js)  # noqa: SLF001  its own class

    async def __aenter__(self) -> Session:
        await self._begin(await self._open(self._options))
        await self.js.survey()
        return self

    async def _begin(self, js: JetStream) -> Session:
        self._js = js
        user = await js.user_info()
        self.account = str(user.get("account", ""))
        self.account_name = str(user.get("account_name", ""))
        return self

    async def __aexit__(self, *exc_info: object) -> None:
        if self._js is not None:
            await self._js.connection.close()

    @property
    def js(self) -> JetStream:
        """The API."""
        if self._js is None:
            raise ConnectionLostError("The session is not open.")
        return self._js

    async def _open(self, options: Options) -> JetStream:
        connection = await connect(options)
        js = JetStream(connection)
        js.election_timeout = 0 if self._leaderless else _ELECTION
        try:
            await js.start(leaderless=self._leaderless)
        except BaseException:
            await connection.close()
            raise
        js.election_timeout = _ELECTION
        return js

    async def run(self, work: t.Callable[[JetStream], t.Awaitable[T]]) -> T:
        """Run `work`. If it fails because the connection is lost, repeat it. `work` must be repeatable."""
        js = self.js

        async def once() -> T:
            await js.resume()
            return await work(js)

        return await js.connection.repeated(once)
