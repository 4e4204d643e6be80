# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Receives what programs send to syslog. They run in a mount namespace with a /dev/log of their own."""

from __future__ import annotations

import socket
import tempfile
import threading

# /dev becomes a directory of links to the real one, which stays as it is.
_ENTER = (
    'mkdir -p "$0/dev" && mount --rbind /dev "$0/dev" && mount -t tmpfs tmpfs /dev && ln -s "$0"/dev/* /dev/'
    ' && ln -sfn "$0/log" /dev/log && exec "$@"'
)


class Syslog:
    """A context manager. Start commands with `prefix`, and read `messages` after its end. Needs the mark `mounts`."""

    def __init__(self) -> None:
        self.messages: list[str] = []
        self._directory = tempfile.TemporaryDirectory(prefix="syslog-")
        self._address = f"{self._directory.name}/log"
        self._socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self._reader = threading.Thread(target=self._read)
        self.prefix = ["unshare", "--mount", "sh", "-c", _ENTER, self._directory.name]

    def __enter__(self) -> Syslog:
        self._socket.bind(self._address)
        self._reader.start()
        return self

    def _read(self) -> None:
        while message := self._socket.recv(1 << 20):
            self.messages.append(message.decode(errors="replace"))

    def __exit__(self, *_exc_info: object) -> None:
        # An empty message ends the reader, after all earlier ones.
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as sender:
            sender.sendto(b"", self._address)
        self._reader.join()
        self._socket.close()
        self._directory.cleanup()
