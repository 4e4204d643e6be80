# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""One address for a module, which goes away at a chosen message and comes back, as a port-forward does."""

from __future__ import annotations

import re
import threading
import time
from typing import Any
from urllib.parse import urlsplit

from .gate import Gate, Message
from .supervised import Address


class Outage:
    """Leads to the first address of `endpoint`. A context manager. `sent`: the subjects that reached the server.

    seconds: how long it is away; None is for good. closes: meanwhile it takes connections and closes them at once.
    """

    def __init__(self, endpoint: Any, seconds: float | None = 3.0, *, closes: bool = False) -> None:
        self.sent: list[str] = []
        self.struck = threading.Event()
        self._seconds, self._closes = seconds, closes
        self._pattern: re.Pattern[str] | None = None
        self._skip, self._answer, self._inbox, self._away = 0, False, "", False
        self._returns: threading.Thread | None = None
        self._lock = threading.Lock()
        port = urlsplit(endpoint.urls[0]).port
        self._gate = Gate(lambda: port, self._passes)
        self._address = Address(lambda: [] if self._away else [self._gate.port])
        self.urls = [self._address.url]

    def __enter__(self) -> Outage:
        return self

    def __exit__(self, *_error: object) -> None:
        if self._returns is not None:
            self._returns.join()
        self._address.close()
        self._gate.close()

    def at(self, subject: str, skip: int = 0, *, answer: bool = False) -> Outage:
        """Go away with a message of the client that matches, after `skip` of them. With `answer`, it still arrives."""
        self._pattern, self._skip, self._answer = re.compile(subject), skip, answer
        return self

    def begin(self) -> None:
        """Go away now."""
        self._away, self._pattern, self._inbox = True, None, ""
        self._address.close()
        if self._closes:
            self._address.open()
        self.struck.set()
        if self._seconds is not None:
            self._returns = threading.Thread(target=self._come_back, args=(self._seconds,))
            self._returns.start()

    def count(self, subject: str) -> int:
        """How many messages that match reached the server."""
        return sum(bool(re.search(subject, one)) for one in self.sent)

    def _come_back(self, seconds: float) -> None:
        time.sleep(seconds)
        self._away = False
        if not self._closes:
            self._address.open()

    def _passes(self, message: Message) -> bool:
        subject, *rest = message.line.split()
        with self._lock:
            if self._away:
                return False
            if message.sender:
                if subject == self._inbox:
                    self.begin()
                return not self._away
            if self._pattern is not None and self._pattern.search(subject):
                self._skip -= 1
                if self._skip < 0 and self._answer and not rest[0].isdigit():
                    self._pattern, self._inbox = None, rest[0]
                elif self._skip < 0:
                    self.begin()
                    return False
            self.sent.append(subject)
            return True
