# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Keeps the expensive calls of a batch from running at the same time (`_base/pool.py`).

Most accounts cost only round trips, so several of them gain from running at once. One that moves much data already
fills the link, the disk and the memory by itself. So it waits for its turn, and keeps the turn until its call ends.
Outside of a batch, nothing waits.
"""

from __future__ import annotations

import asyncio
import time
import typing as t

from .progress import meter

#: Bytes that a call may move without its turn.
LITTLE = 4 * 1024 * 1024
_PAUSE = 0.002, 0.1


class Turn:
    """`is_granted`: asks for the turn, and tells without blocking whether this call has it. A worker sets it."""

    def __init__(self) -> None:
        self.is_granted: t.Callable[[], bool] = lambda: True

    async def wait(self) -> float:
        """Return when this call has the turn, with the seconds that it has waited."""
        began = time.monotonic()
        for pause in self._pauses():
            await asyncio.sleep(pause)
        return time.monotonic() - began

    def block(self, stop: t.Callable[[], bool] | None) -> None:
        """The same in a thread. It also returns when `stop` is true."""
        for pause in self._pauses():
            if stop and stop():
                return
            time.sleep(pause)

    def _pauses(self) -> t.Iterator[float]:
        began = time.monotonic()
        while not self.is_granted():
            # The progress of the call that has the turn is the one to show.
            meter.muted = True
            yield min(max(_PAUSE[0], (time.monotonic() - began) / 50), _PAUSE[1])
        meter.muted = False


#: The turn of this process.
turn = Turn()
