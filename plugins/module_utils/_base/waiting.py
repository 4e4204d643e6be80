# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Wait for a condition, or for work that fails at first. Each wait has a limit, and tries at least once."""

from __future__ import annotations

import asyncio
import time
import typing as t

T = t.TypeVar("T")
# Seconds after which work that goes on is cancelled again.
_INSIST = 0.1


async def within(work: t.Awaitable[T], seconds: float | None) -> T:
    """As `asyncio.wait_for`, but a cancellation always gets through.

    Before Python 3.12, that function drops one that comes as the work ends. nats-py drops others. A run would then go
    on after a signal, or without its lock.
    """
    task = asyncio.ensure_future(work)
    try:
        if seconds is None or seconds > 0:
            await asyncio.wait({task}, timeout=seconds)
    except asyncio.CancelledError:
        await _end(task)
        raise
    if not task.done():
        await _end(task)
        if task.cancelled():
            raise asyncio.TimeoutError
    return task.result()


async def _end(task: asyncio.Future[T]) -> None:
    while task.cancel():
        await asyncio.wait({task}, timeout=_INSIST)
    if not task.cancelled():
        task.exception()  # asyncio logs an error that nobody has asked for


class Deadline:
    """The end of a wait, so many seconds from now. For loops that do more than until and retried."""

    def __init__(
        self,
        seconds: float,
        clock: t.Callable[[], float] | None = None,
        sleep: t.Callable[[float], t.Awaitable[None]] | None = None,
    ) -> None:
        self._clock, self._sleep = clock or time.monotonic, sleep or asyncio.sleep
        self._end = self._clock() + seconds

    @property
    def left(self) -> float:
        """Seconds until the end; 0 after it."""
        return max(self._end - self._clock(), 0.0)

    async def pause(self, seconds: float) -> bool:
        """Sleep before the next try. After the end, return false at once."""
        if not self.left:
            return False
        await self._sleep(seconds)
        return True


async def until(
    ask: t.Callable[[], t.Awaitable[T]], done: t.Callable[[T], object], seconds: float, *, pause: float
) -> T:
    """Ask until an answer is `done`, for at most so many seconds. Returns the last answer, done or not."""
    deadline = Deadline(seconds)
    while True:
        answer = await ask()
        if done(answer) or not await deadline.pause(pause):
            return answer


async def retried(
    work: t.Callable[[], t.Awaitable[T]], passes: t.Callable[[Exception], object], seconds: float, *, pause: float
) -> T:
    """Do `work` again while it raises an error that `passes`. After so many seconds, raise its last error."""
    deadline = Deadline(seconds)
    while True:
        try:
            return await work()
        except Exception as exc:  # it is raised again, unless the caller knows that it passes
            if not passes(exc) or not await deadline.pause(pause):
                raise
