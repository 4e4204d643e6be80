# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Replaces a client after a failed request. The libraries read most credentials and certificates only once."""

from __future__ import annotations

import contextlib
import threading
import time
import typing as t

from .place import StoreError

C = t.TypeVar("C")
T = t.TypeVar("T")
# Seconds between two logins. Some denials are expected, and a login can run a program or call a token service.
_MIN_AGE = 3.0
# Stores differ in how they report an expired key, and an untrusted certificate makes one unreachable.
_CAUSES = ("store_denied", "store_failed", "store_unreachable")


class Renewing(t.Generic[C]):
    """The client that `connect` returns. Safe to use from several threads."""

    def __init__(self, connect: t.Callable[[], C]) -> None:
        self._connect = connect
        self._lock = threading.Lock()
        self._client: C | None = None
        self._connected_at = 0.0
        self._stale = False

    def get(self) -> C:
        """The current client. Raises StoreError if the first login fails."""
        with self._lock:
            if self._client is None:
                self._client = self._connect()
            elif self._stale:
                with contextlib.suppress(StoreError):  # a file can be half written; the next failure tries again
                    self._client = self._connect()
            else:
                return self._client
            self._connected_at, self._stale = time.monotonic(), False
            return self._client

    def call(self, request: t.Callable[[C], T], *, repeat: bool = True) -> T:
        """Send a request. `repeat`: if it is denied, send it once more after a new login."""
        client = self.get()
        try:
            return request(client)
        except StoreError as exc:
            if exc.error in _CAUSES and time.monotonic() - self._connected_at >= _MIN_AGE:
                self._stale = True
            if not repeat or exc.error != "store_denied" or self.get() is client:
                raise
        return request(self.get())
