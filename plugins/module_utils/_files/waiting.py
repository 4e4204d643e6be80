# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Wait for a condition, or for work that fails at first. Each wait has a limit, and tries at least once."""

from __future__ import annotations

import asyncio
import time
import typing as t

T = t.TypeVar("T")


async def until(
    ask: t.Callable[[], t.Awaitable[T]], done: t.Callable[[T], object], seconds: float, *, pause: float
) -> T:
    """Ask until an answer is C(done), for at most so many seconds. Returns the last answer, done or not."""
    end = time.monotonic() + seconds
    while True:
        answer = await ask()
        if done(answer) or time.monotonic() >= end:
            return answer
        await asyncio.sleep(pause)


async def retried(
    work: t.Callable[[], t.Awaitable[T]], passes: t.Callable[[Exception], object], seconds: float, *, pause: float
) -> T:
    """Do C(work) again while it raises an error that C(passes). After so many seconds, raise its last error."""
    end = time.monotonic() + seconds
    while True:
        try:
            return await work()
        except Exception as exc:  # it is raised again, unless the caller knows that it passes
            if not passes(exc) or time.monotonic() >= end:
                raise
        await asyncio.sleep(pause)
