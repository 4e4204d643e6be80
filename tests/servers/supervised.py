# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A cluster as the Helm chart runs it: a supervisor restarts each server at once, and clients know one address."""

from __future__ import annotations

import contextlib
import dataclasses
import itertools
import socket
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from . import process
from .cluster import READY_TIMEOUT, Cluster
from .config import Options, merge
from .server import Server, wait_for


class Address:
    """One port that hands each connection to the next of `ports()`, as a Service or a load balancer does."""

    def __init__(self, ports: Callable[[], list[int]]) -> None:
        self._ports = ports
        self._turn = itertools.count()
        self._ends: list[socket.socket] = []
        (self.port,) = process.free_ports(1)
        self.url = f"nats://127.0.0.1:{self.port}"
        #: Bytes relayed in both directions, for tests that strike in the middle of a transfer.
        self.relayed = 0
        self.open()

    def open(self) -> None:
        """Take connections."""
        self._listener = socket.create_server(("127.0.0.1", self.port))
        threading.Thread(target=self._accept, args=(self._listener,), daemon=True).start()

    def close(self) -> None:
        """Drop every connection, and refuse new ones."""
        ends, self._ends = self._ends, []
        _close(self._listener, *ends)

    def refuse(self, seconds: float) -> None:
        """Be away for that long, as a port-forward that starts again."""
        self.close()
        time.sleep(seconds)
        self.open()

    def _accept(self, listener: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while True:
                near = listener.accept()[0]
                far = self._next_server()
                if far is None:
                    near.close()
                    continue
                self._ends += [near, far]
                for source, drain in ((near, far), (far, near)):
                    source.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                    threading.Thread(target=self._relay, args=(source, drain), daemon=True).start()

    def _next_server(self) -> socket.socket | None:
        ports, turn = self._ports(), next(self._turn)
        for step in range(len(ports)):
            with contextlib.suppress(OSError):
                return socket.create_connection(("127.0.0.1", ports[(turn + step) % len(ports)]))
        return None

    def _relay(self, source: socket.socket, drain: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                drain.sendall(data)
                self.relayed += len(data)
        _close(source, drain)


def _close(*ends: socket.socket) -> None:
    for end in ends:
        with contextlib.suppress(OSError):
            end.shutdown(socket.SHUT_RDWR)
        end.close()


class Supervised(Cluster):
    """A server that ends starts again at once, unless it is held back. `urls` is the one address.

    all_routes: each server's routes name every server, also itself, as in the chart. Otherwise only the others.
    """

    def __init__(self, options: Options | None = None, *, size: int = 3, all_routes: bool = True) -> None:
        options = options or Options()
        self.all_routes = all_routes
        quiet = merge({"cluster": {"no_advertise": True}}, options.extra)
        super().__init__(dataclasses.replace(options, extra=quiet), size=size)
        self.address = Address(lambda: [node.port for node in self.running])
        self._lock = threading.RLock()
        self._closed = threading.Event()
        self._supervisor = threading.Thread(target=self._supervise, daemon=True)

    @property
    def urls(self) -> list[str]:
        """The one address."""
        return [self.address.url]

    def start(self, *, wait: bool = True, timeout: float = READY_TIMEOUT) -> Supervised:
        """Start the servers, and then their supervisor."""
        with self._lock:
            super().start(wait=wait, timeout=timeout)
        if not self._supervisor.is_alive():
            self._supervisor.start()
        return self

    def hold(self, *names: str) -> None:
        """Kill these servers, and keep them off until `release`."""
        with self._lock:
            for name in names:
                self._flag(name, "held").touch()
                self.node(name).kill()

    def release(self, *names: str) -> None:
        """Let these servers start, and wait until they listen."""
        for name in names:
            self._flag(name, "held").unlink(missing_ok=True)
        for node in map(self.node, names):
            wait_for(lambda node=node: node.running, 30, f"the supervisor starts {node.name}")
            node.wait_listening()

    def lose_disks(self, *names: str) -> None:
        """Kill these servers. They are back at once, with empty disks."""
        with self.off(*names):
            for name in names:
                self.node(name).wipe()

    @contextlib.contextmanager
    def off(self, *names: str) -> Iterator[None]:
        """Keep these servers off for a while, for work on their disks."""
        self.hold(*names)
        yield
        self.release(*names)

    def commands(self) -> dict[str, dict[str, list[str]]]:
        """`jetstream_commands` for these servers. `stop` returns when the server is off."""
        stop = 'touch "$0"; until [ -e "$1" ]; do sleep 0.05; done'
        return {
            node.name: {
                "stop": ["sh", "-c", stop, str(self._flag(node.name, "held")), str(self._flag(node.name, "off"))],
                "start": ["rm", "-f", str(self._flag(node.name, "held"))],
                "wipe": ["rm", "-rf", str(node.store)],
            }
            for node in self.nodes
        }

    def close(self) -> None:
        """End the supervisor, the address and the servers."""
        self._closed.set()
        if self._supervisor.is_alive():
            self._supervisor.join()
        self.address.close()
        super().close()

    def _flag(self, name: str, word: str) -> Path:
        return self.root / f"{name}.{word}"

    def _supervise(self) -> None:
        while not self._closed.wait(0.05):
            with self._lock:
                for node in list(self.nodes):
                    if self._flag(node.name, "held").exists():
                        node.stop()
                        self._flag(node.name, "off").touch()
                    elif node.pid and not node.running:
                        self._flag(node.name, "off").unlink(missing_ok=True)
                        node.start(wait=False)

    def _routes(self, node: Server) -> Callable[[], list[str]]:
        others = super()._routes(node)
        return lambda: [*others(), *([f"nats-route://{node.host}:{node.cluster_port}"] if self.all_routes else [])]
