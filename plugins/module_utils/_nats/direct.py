# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Reads large messages from the socket straight into their own buffers. nats-py would copy each byte five times.

It works on the connection that nats-py has opened, also behind TLS, and hands everything else on to nats-py.
"""

from __future__ import annotations

import asyncio
import re
import typing as t

# Gets subject, reply subject, header block and payload of a message. It must not raise.
Receive = t.Callable[[bytes, bytes, bytes, t.Union[bytes, memoryview]], None]
_MESSAGE = re.compile(rb"MSG (\S+) (\d{1,19}) +(?:(\S+) +)?()(\d{1,9})\r\n")
_WITH_HEADERS = re.compile(rb"HMSG (\S+) (\d{1,19}) +(?:(\S+) +)?(\d{1,9}) (\d{1,9})\r\n")
_OTHER = (b"PING", b"PONG", b"+OK", b"-ERR", b"INFO")
_END = b"\r\n"
# Bytes of a read between two large messages. What it has of the next payload is copied.
_BETWEEN = 16 * 1024
# A server sends no larger chunk. Memory is taken for the size that it announces.
_LARGEST = 2 << 20


class DirectReader(asyncio.BufferedProtocol):
    """Stands between a transport and nats-py's protocol. `receivers`: who gets the messages of which subscription.

    If the server sends anything unexpected, it steps aside, and nats-py judges that.
    """

    def __init__(self, transport: asyncio.BaseTransport) -> None:
        self.receivers: dict[int, Receive] = {}
        #: The subscriptions that expect larger messages than chunks, with their limits.
        self.largest: dict[int, int] = {}
        self.active = True
        self._transport = transport
        self._library = t.cast("asyncio.Protocol", transport.get_protocol())
        self._between = memoryview(bytearray(_BETWEEN))
        # The beginning of a line, or the whole line of the message in `_body`.
        self._line = b""
        self._body: memoryview | None = None
        self._filled = 0
        # Bytes that are still to come of a message for nats-py.
        self._passing = 0
        transport.set_protocol(self)

    def step_aside(self) -> None:
        """Let nats-py read again. It gets what has arrived of the next message."""
        if self.active and not self._transport.is_closing():
            self._transport.set_protocol(self._library)
            self._library.data_received(self._line + bytes(self._body[: self._filled] if self._body else b""))
        self.active, self._line, self._body = False, b"", None

    def get_buffer(self, sizehint: int) -> memoryview:  # noqa: ARG002  asyncio's name
        return self._between if self._body is None else self._body[self._filled :]

    def buffer_updated(self, nbytes: int) -> None:
        if self._body is None:
            self._split(self._between[:nbytes].tobytes())
        else:
            self._filled += nbytes
            self._deliver_if_whole()

    def _split(self, data: bytes) -> None:
        """Take the bytes of any number of lines and messages."""
        data, self._line = self._line + data, b""
        begin = at = 0
        while self.active:
            passed = min(self._passing, len(data) - at)
            self._passing -= passed
            at += passed
            end = data.find(_END, at) + len(_END)
            if end < len(_END):
                break
            found = _MESSAGE.fullmatch(data, at, end) or _WITH_HEADERS.fullmatch(data, at, end)
            if found is None and data.startswith(_OTHER, at):
                at = end
            elif found is not None and int(found[2]) not in self.receivers:
                at, self._passing = end, int(found[5]) + len(_END)
            elif found is not None and int(found[5]) <= self.largest.get(int(found[2]), _LARGEST):
                self._library.data_received(data[begin:at])
                begin = at = end + self._begin(found, data)
            else:
                self.step_aside()
        if not self.active:
            at = len(data)
        self._library.data_received(data[begin:at])
        if self._body is None:
            self._line = data[at:]
            if len(self._line) > _LARGEST:
                self.step_aside()

    def _begin(self, line: re.Match[bytes], data: bytes) -> int:
        """Give a message its buffer. Returns how many of its bytes were in `data`."""
        size = int(line[5]) + len(_END)
        first = data[line.end() : line.end() + size]
        self._line, self._body, self._filled = line[0], memoryview(bytearray(size)), len(first)
        self._body[: len(first)] = first
        self._deliver_if_whole()
        return len(first)

    def _deliver_if_whole(self) -> None:
        body = self._body
        if body is None or self._filled < len(body):
            return
        found = t.cast("re.Match[bytes]", _MESSAGE.fullmatch(self._line) or _WITH_HEADERS.fullmatch(self._line))
        self._line, self._body = b"", None
        receive, headers = self.receivers.get(int(found[2])), int(found[4] or 0)
        if receive is not None:
            receive(found[1], found[3] or b"", bytes(body[:headers]), body[headers : -len(_END)].toreadonly())

    def eof_received(self) -> bool | None:
        self.active = False
        return self._library.eof_received()

    def connection_lost(self, exc: Exception | None) -> None:
        self.active = False
        self._library.connection_lost(exc)

    def pause_writing(self) -> None:
        self._library.pause_writing()

    def resume_writing(self) -> None:
        self._library.resume_writing()


def take_over(client: t.Any) -> DirectReader | None:
    """Begin to read for a client of nats-py. `None` over a WebSocket, and if the client is within a message."""
    try:
        link, parser = client._transport, client._ps  # noqa: SLF001  nats-py has no other way to its socket
        busy = parser.busy if hasattr(parser, "busy") else parser.buf or parser.state != type(parser)(None).state
        unread = link._io_reader._buffer or busy  # noqa: SLF001
        transport = link._io_writer.transport  # noqa: SLF001
    except AttributeError:
        return None
    return None if unread or transport.is_closing() else DirectReader(transport)
