# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Gives up the requests to a store that has stopped responding. The libraries cannot cancel them, and wait minutes."""

from __future__ import annotations

import concurrent.futures
import contextlib
import threading
import time
import typing as t

from .place import Place, StoreError

T = t.TypeVar("T")
# Seconds for each request to a store that is known to be silent.
_CHANCE = 2.0
_WATCHDOGS: dict[Place, Watchdog] = {}


def watched(place: Place, request: t.Callable[[], T]) -> T:
    """Send a request, under the store's watchdog if it has one."""
    watchdog = _WATCHDOGS.get(place)
    return watchdog.call(request) if watchdog else request()


class Watchdog:
    """A request may take any time, as long as the store responds to others.

    `silence`: seconds without any response after which all fail. `probe`: a small request, which tells a slow transfer
    from a silent store.
    """

    def __init__(self, place: Place, silence: float, probe: t.Callable[[], object]) -> None:
        self._place, self._silence, self._probe = place, silence, probe
        #: Since when a response is awaited, and when the last probe was sent, on the monotonic clock.
        self._since: float | None = None
        self._probed = 0.0
        #: The error of the last probe since the last response.
        self.cause = ""

    @contextlib.contextmanager
    def watching(self) -> t.Iterator[None]:
        """Watch the requests that any client of this process sends to the store during the block."""
        _WATCHDOGS[self._place] = self
        try:
            yield
        finally:
            del _WATCHDOGS[self._place]

    def call(self, request: t.Callable[[], T]) -> T:
        """Raises StoreError. A request that was given up can still take effect."""
        self._since = self._since or time.monotonic()
        future = self._start(request)
        while not concurrent.futures.wait([future], _CHANCE).done:
            now = time.monotonic()
            since = self._since = self._since or now
            if now - since > self._silence:
                cause = self.cause or "Check the object store and the network."
                raise StoreError(
                    f"{self._place} has not responded for {now - since:.0f} s. {cause}", error="store_unreachable"
                )
            if now - max(since, self._probed) > self._silence / 3:
                self._probed = now
                self._start(self._probe)
        return future.result()

    def _start(self, request: t.Callable[[], T]) -> concurrent.futures.Future[T]:
        future: concurrent.futures.Future[T] = concurrent.futures.Future()

        def run() -> None:
            try:
                result = request()
            except BaseException as exc:  # the caller gets it
                if getattr(exc, "error", "") != "store_unreachable":
                    self._since, self.cause = None, ""
                future.set_exception(exc)
            else:
                self._since, self.cause = None, ""
                future.set_result(result)

        # The process does not wait for a daemon at its end.
        threading.Thread(target=run, daemon=True).start()
        return future
