# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""How many bytes the snapshots and restores of one connection may have on their way. It sends nothing.

A server cuts a client that does not take its data within 10 s, and gives up a transfer that rests for 2 to 5 s. So all
transfers together get what the link carries in 2 s. A transfer that finds no room waits for its turn.
"""

from __future__ import annotations

import asyncio
import dataclasses
import time

MIB = 1 << 20
#: The window of a server if nobody names one. Before 2.12.5, it has no other.
USUAL = 8 * MIB
#: The largest window of a server, and the limit for all transfers together: they may have to wait in memory.
MOST = 32 * MIB
#: So many bytes are always allowed on top, so that small streams need not wait for large ones.
SPARE = MIB
_LEAST = 128 * 1024
_SECONDS = 2.0
_SHRINK = 8
# Bytes in a second that a window has to allow. No server sends a snapshot much faster.
_FASTEST = 640 * MIB
# Bytes or seconds of a large transfer that show the rate, if it could not be measured before.
_SAMPLE, _SAMPLE_SECONDS = 4 * MIB, 5.0


@dataclasses.dataclass(frozen=True)
class Speed:
    """What a link has carried: bytes in a second, and seconds for a round trip (0 if that is not known)."""

    rate: float
    round_trip: float = 0.0

    @property
    def capacity(self) -> int:
        """The most bytes of all transfers."""
        return max(min(int(self.rate * _SECONDS), MOST), _LEAST)

    @property
    def window(self) -> int:
        """The most bytes of one transfer."""
        return min(max(int(self.round_trip * _FASTEST), USUAL), self.capacity)


_ASSUMED = Speed(USUAL / _SECONDS)


class Flow:
    """`carried`: bytes that have arrived, at either end. `taken`: bytes that transfers may have on their way now."""

    def __init__(self) -> None:
        self.speed: Speed | None = None
        self.probed = self._cut = False
        self.probing = asyncio.Lock()
        self.carried = 0
        self.taken = 0
        self._changed = asyncio.Event()
        self._sample: tuple[float, int] | None = None

    @property
    def window(self) -> int:
        """The most bytes of one transfer."""
        return (self.speed or _ASSUMED).window

    @property
    def is_busy(self) -> bool:
        """Whether a large transfer, or the measurement for one, is running."""
        return self.taken > SPARE or self.probing.locked()

    def forget(self) -> None:
        """The connection was lost, perhaps for its load. The next link gets no more than is usual.

        A server also cuts a client for which more than `max_pending` bytes wait. So each loss under load shrinks the
        window.
        """
        self._sample = None
        if self.is_busy or self._cut:
            self.shrink()
        elif self.speed is not None:
            self.speed = Speed(min(self.speed.rate, _ASSUMED.rate))

    def shrink(self) -> None:
        """The path cannot buffer the window. Later transfers get a smaller one."""
        self._sample, self.speed = None, Speed(min((self.speed or _ASSUMED).rate, _ASSUMED.rate) / _SHRINK)
        self.probed = self._cut = True

    def arrived(self, size: int) -> None:
        """Count a chunk."""
        self.carried += size
        # Between small streams, the link is mostly idle.
        if self.speed is not None or self.taken < _SAMPLE:
            return
        now = time.monotonic()
        began, before = self._sample = self._sample or (now, self.carried)
        if now > began and (self.carried - before >= _SAMPLE or now - began >= _SAMPLE_SECONDS):
            self.speed = Speed((self.carried - before) / (now - began))
            self._changed.set()

    async def take(self, size: int) -> None:
        """Wait until `size` more bytes may be on their way."""
        while self.taken and self.taken + size > (self.speed or _ASSUMED).capacity + SPARE:
            self._changed.clear()
            await self._changed.wait()
        self.taken += size

    def give_back(self, size: int) -> None:
        """The reverse of `take`."""
        self.taken -= size
        if self.taken < _SAMPLE:
            self._sample = None
        self._changed.set()
