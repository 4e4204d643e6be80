# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Receives raw messages under a subject of its own, and notices what goes wrong meanwhile."""

from __future__ import annotations

import asyncio
import typing as t

from ..._files.waiting import within
from ..._nats.connection import Connection, Take
from ..._nats.errors import NatsError, PermissionDeniedError


class Inbox:
    """C(needs): the beginning of a subject, in lower case. If this user may not publish to it, L(wait) fails."""

    def __init__(self, connection: Connection, take: Take, needs: str) -> None:
        self.subject = connection.new_inbox()
        self._connection, self._take, self._needs = connection, take, needs
        self._arrived = asyncio.Event()
        self._error: NatsError | None = None
        self._subscription: t.Any = None
        self._unwatch = connection.watch(self._on_connection)

    async def open(self) -> None:
        """Subscribe."""

        def take(subject: bytes, reply: bytes, header: bytes, payload: bytes) -> t.Awaitable[t.Any] | None:
            self._arrived.set()
            return self._take(subject, reply, header, payload)

        self._subscription = await self._connection.subscribe_raw(self.subject, take)

    async def close(self) -> None:
        """Stop listening. It can be called twice."""
        subscription, self._subscription = self._subscription, None
        if subscription is not None:
            self._unwatch()
            await self._connection.unsubscribe(subscription)

    async def wait(self, timeout: float) -> bool:
        """Return whether something came. Raises PermissionDeniedError and ConnectionLostError."""
        try:
            await within(self._arrived.wait(), timeout)
        except asyncio.TimeoutError:
            return False
        self._arrived.clear()
        if self._error is not None:
            raise self._error
        return True

    def _on_connection(self, error: NatsError) -> None:
        if not isinstance(error, PermissionDeniedError) or self._needs in error.subject:
            self._error = error
            self._arrived.set()
