# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Keeps a connection within its limit of subscriptions.

The server, the account and the user can each set that limit, and no response names it. So it is probed when a run first
needs more than one subscription beside its inbox. Work that finds none free waits for its turn.
"""

from __future__ import annotations

import asyncio
import typing as t

from .errors import SubscriptionLimitError

#: A run that changes a stream holds the inbox, the lock of the stream, and one subscription to read it.
TO_CHANGE_STREAMS = 3
RAISE_LIMIT = "Raise the user's or account's subs limit, or max_subscriptions (see docs/limits.md), then run again."
# The inbox and one more. A short run saves the round trip of a probe.
_ASSUMED = 2
_FIRST_PROBE = 64
# Returns how many of so many subscriptions the server allows.
Probe = t.Callable[[int], t.Awaitable[int]]


class SubscriptionBudget:
    """Counts the subscriptions of one connection, including the inbox for its requests.

    A lasting subscription always leaves one free, and the holder of any other must not wait for a second one. So some
    holder can always finish.
    """

    def __init__(self, probe: Probe) -> None:
        self._probe = probe
        self._probing: asyncio.Task[None] | None = None
        self._changed = asyncio.Event()
        self._held = 1
        self._allowed = _ASSUMED
        self._at_limit = False

    def forget(self, *, refused: bool) -> None:
        """The connection was lost, and the next server can have another limit. `refused`: it was lost for its limit."""
        self._allowed, self._at_limit = 1 if refused else _ASSUMED, False
        self._changed.set()

    def expect_several(self) -> None:
        """Probe before the first subscription. A later probe would wait behind its data, and delay the others."""
        if self._probing is None:
            self._allowed = 1

    async def _allows(self, number: int) -> bool:
        while number > self._allowed and not self._at_limit:
            if self._probing is None or self._probing.done():
                self._probing = asyncio.ensure_future(self._learn(max(2 * number, _FIRST_PROBE)))
            # The refusals of a cancelled probe would close the connection.
            await asyncio.shield(self._probing)
        return number <= self._allowed

    async def _learn(self, tried: int) -> None:
        self._allowed = await self._probe(tried)
        self._at_limit = self._allowed < tried

    async def require(self, number: int) -> None:
        """Raise SubscriptionLimitError unless the connection may have so many subscriptions at once."""
        if not await self._allows(number):
            raise SubscriptionLimitError(
                f"This run needs {number} subscriptions on its connection, but the server allows only "
                f"{self._allowed}. {RAISE_LIMIT}"
            )

    async def has_spare(self, number: int) -> bool:
        """Whether so many subscriptions are free."""
        return await self._allows(self._held + number)

    async def take(self, *, lasting: bool) -> None:
        """Wait until a subscription is free. Raises SubscriptionLimitError if none can ever be."""
        wanted = 2 if lasting else 1
        while self._held + wanted > self._allowed:
            if self._at_limit:
                await self.require(1 + wanted)
                self._changed.clear()
                await self._changed.wait()
            else:
                await self._allows(self._held + wanted)
        self._held += 1

    def give_back(self) -> None:
        """The reverse of `take`."""
        self._held -= 1
        self._changed.set()
