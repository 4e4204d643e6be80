# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A link between a module and its server that counts requests, bytes and round trips.

It is as if the link were very long, but nobody waits. It holds the server's answers back until all have come and the
module has nothing more to do. Then it hands them on together, and that is one round trip. So the count says which
requests wait for one another. It does not depend on who was faster.
"""

from __future__ import annotations

import contextlib
import json
import re
import select
import socket
import subprocess
import time
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

#: Seconds after which a request counts as one that nobody answers, and after which a module hangs.
_PATIENCE, _LONGEST = 1.0, 600.0
_PONG, _DELIVERY = b"(pong)", b"(delivery)"
_ACTIVITY = re.compile(r"^(?:State|voluntary_ctxt_switches):\s+(\w+)", re.MULTILINE)


class _Side:
    """What one end of a connection sends."""

    def __init__(self, end: socket.socket) -> None:
        end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.end = end
        self._rest = b""

    def messages(self, data: bytes) -> Iterator[tuple[list[bytes], bytes]]:
        """The words and the payload of each operation that is now whole."""
        text, at = self._rest + data, 0
        while (stop := text.find(b"\r\n", at)) >= 0:
            words, start, payload = text[at:stop].split(), stop + 2, b""
            if words[0] in (b"PUB", b"MSG", b"HPUB", b"HMSG"):
                size = int(words.pop())
                if len(text) < start + size + 2:
                    break
                headers = int(words.pop()) if words[0].startswith(b"H") else 0
                payload, start = text[start + headers : start + size], start + size + 2
            at = start
            yield words, payload
        self._rest = text[at:]


class Link:
    """Listens at `url`. `carry` does the work."""

    def __init__(self, port: int) -> None:
        self.counts: Counter[str] = Counter()
        self._port = port
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.url = f"nats://127.0.0.1:{self._listener.getsockname()[1]}"
        self._pairs: list[tuple[_Side, _Side]] = []
        self._held: dict[_Side, bytes] = {}
        self._asked: set[bytes] = set()
        self._open: Counter[bytes] = Counter()
        self._snapshots: set[bytes] = set()
        self._answered = False

    def carry(self, module: subprocess.Popen[str]) -> None:
        """Pass on what a module and the server send, until the module ends."""
        began = moved = time.monotonic()
        with self._listener:
            while module.poll() is None and time.monotonic() - began < _LONGEST:
                # First this, then the sockets: whatever the module sent before it fell asleep is there.
                asleep = bool(self._held) and _sleeps(module.pid)
                complete = not (+self._open or self._snapshots)
                if self._read(0 if asleep and complete else 0.005):
                    moved = time.monotonic()
                elif asleep and (complete or time.monotonic() - moved > _PATIENCE):
                    self._hand_on()
        for pair in list(self._pairs):
            self._close(pair)

    def _read(self, seconds: float) -> bool:
        ready = select.select([self._listener, *(one.end for pair in self._pairs for one in pair)], [], [], seconds)[0]
        for client, server in list(self._pairs):
            try:
                if client.end in ready:
                    data = _received(client)
                    self._from_module(client.messages(data))
                    server.end.sendall(data)
                if server.end in ready:
                    data = _received(server)
                    self._from_server(server.messages(data))
                    self._held[client] = self._held.get(client, b"") + data
            except ConnectionError:
                self._close((client, server))
        if self._listener in ready:
            ends = self._listener.accept()[0], socket.create_connection(("127.0.0.1", self._port))
            self._pairs.append((_Side(ends[0]), _Side(ends[1])))
        return bool(ready)

    def _from_module(self, messages: Iterator[tuple[list[bytes], bytes]]) -> None:
        for (verb, *subjects), payload in messages:
            self.counts["bytes"] += len(payload)
            if verb == b"PING":
                self._open[_PONG] += 1
            elif verb.endswith(b"PUB") and len(subjects) > 1:
                # On a slow machine, a module repeats a request.
                self.counts["requests"] += subjects[1] not in self._asked
                self._asked.add(subjects[1])
                self._open[subjects[1]] += 1
                if b".STREAM.SNAPSHOT." in subjects[0]:
                    self._snapshots.add(json.loads(payload)["deliver_subject"].encode())

    def _from_server(self, messages: Iterator[tuple[list[bytes], bytes]]) -> None:
        for words, payload in messages:
            self.counts["bytes"] += len(payload)
            subject = words[1] if words[0].endswith(b"MSG") else _PONG if words[0] == b"PONG" else b""
            # The server's own PING comes by the clock.
            self._answered |= bool(subject)
            if self._open[subject]:
                self._open[subject] -= 1
            # A backup consumer's deliveries belong to the response that creates it, and can overtake it.
            if words[-1].startswith(b"$JS.ACK."):
                self._open[_DELIVERY] -= 1
            elif b"consumer_create_response" in payload and b'"direct":true' in payload:
                consumer = json.loads(payload)
                self._open[_DELIVERY] += consumer["num_pending"] + consumer["delivered"]["consumer_seq"]
            if not payload:
                self._snapshots.discard(subject)

    def _hand_on(self) -> None:
        self.counts["round trips"] += self._answered
        held, self._held, self._answered = self._held, {}, False
        self._open.clear()
        self._snapshots.clear()
        for client, data in held.items():
            with contextlib.suppress(ConnectionError):
                client.end.sendall(data)

    def _close(self, pair: tuple[_Side, _Side]) -> None:
        self._pairs.remove(pair)
        self._held.pop(pair[0], None)
        for one in pair:
            one.end.close()


def _received(side: _Side) -> bytes:
    data = side.end.recv(1 << 20)
    if not data:
        raise ConnectionError
    return data


def _sleeps(pid: int) -> bool:
    """Whether all threads of a process sleep at once. One that waits for a processor or for the disk does not."""

    def look() -> list[list[str]]:
        return [_ACTIVITY.findall(one.read_text()) for one in Path(f"/proc/{pid}/task").glob("*/status")]

    try:
        first = look()
        return all(one[:1] == ["S"] for one in first) and look() == first
    except OSError:
        return False  # a thread has just ended
