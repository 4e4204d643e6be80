# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A relay that reads the NATS protocol, so that a test can hold back, drop or alter messages of real servers."""

from __future__ import annotations

import contextlib
import json
import re
import socket
import threading
import time
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from functools import partial
from types import TracebackType
from typing import IO

from .cluster import Cluster

# These are followed by as many bytes as their last word says, and a line end.
_WITH_CONTENT = ("PUB", "HPUB", "MSG", "HMSG", "RMSG", "LMSG")


@dataclass(frozen=True)
class Message:
    """A message on its way. `line` has its subject and reply; `sender` and `receiver` name servers, clients are ""."""

    line: str
    content: bytes
    sender: str
    receiver: str


#: Whether a message goes on, or the content that it gets instead of its own. A rule may wait before it answers: what
#: comes after on that connection waits as well.
Rule = Callable[[Message], bool | bytes]


def everything(_message: Message) -> bool:
    """Let all pass."""
    return True


def unanswered(subject: str, server: str) -> Rule:
    """For a gate of one client: drop what `server` answers to a request that goes to all servers."""
    inboxes: set[str] = set()
    sender = f'"name":"{server}"'.encode()

    def rule(message: Message) -> bool:
        words = message.line.split()
        if words[0] == subject:
            inboxes.add(words[1])
        return not (words[0] in inboxes and sender in message.content[:100])

    return rule


def answered(subject: str, server: str, answers: Iterable[object]) -> Rule:
    """For a gate of one client: replace the `data` of `server`'s answers to such a request. None keeps one."""
    is_other, left = unanswered(subject, server), iter(answers)

    def rule(message: Message) -> bool | bytes:
        if is_other(message) or (data := next(left, None)) is None:
            return True
        return json.dumps({**json.loads(message.content), "data": data}).encode()

    return rule


@dataclass
class _Link:
    """One connection through a gate; the names are learnt from what the servers say first."""

    near: socket.socket
    far: socket.socket
    names: dict[str, str] = field(default_factory=lambda: {"near": "", "far": ""})

    def close(self) -> None:
        for end in (self.near, self.far):
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)
            end.close()


class Gate:
    """Listens on loopback and relays to the port that `target` returns for each connection. A context manager."""

    def __init__(self, target: Callable[[], int], rule: Rule = everything) -> None:
        self.rule = rule
        #: Seconds that a subscription, by its account and subject, waits on a route. What follows it waits too.
        self.lag: Callable[[str], float] = lambda _line: 0.0
        self._target = target
        self._links: list[_Link] = []
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.port = int(self._listener.getsockname()[1])
        threading.Thread(target=self._accept, daemon=True).start()

    @property
    def url(self) -> str:
        """The URL that clients connect to."""
        return f"nats://127.0.0.1:{self.port}"

    def close(self) -> None:
        """Drop every connection and listen no more."""
        with contextlib.suppress(OSError):
            self._listener.shutdown(socket.SHUT_RDWR)
        self._listener.close()
        for link in self._links:
            link.close()

    def __enter__(self) -> Gate:
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, at: TracebackType | None) -> None:
        self.close()

    def _accept(self) -> None:
        while True:
            try:
                near, _address = self._listener.accept()
            except OSError:
                return
            try:
                far = socket.create_connection(("127.0.0.1", self._target()))
            except OSError:
                near.close()
                continue
            for end in (near, far):
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            link = _Link(near, far)
            self._links.append(link)
            for ends in (("near", "far"), ("far", "near")):
                threading.Thread(target=self._relay, args=(link, *ends), daemon=True).start()

    def _relay(self, link: _Link, source: str, drain: str) -> None:
        sockets = {"near": link.near, "far": link.far}
        with contextlib.suppress(OSError, ValueError), sockets[source].makefile("rb") as lines:
            while line := lines.readline():
                whole = self._read(lines, line, link, source, drain)
                if whole:
                    sockets[drain].sendall(whole)
        link.close()

    def _read(self, lines: IO[bytes], line: bytes, link: _Link, source: str, drain: str) -> bytes:
        verb, _space, rest = line.decode("latin-1").partition(" ")
        if verb == "INFO" and not link.names[source]:
            # Later ones are about other servers.
            link.names[source] = str(json.loads(rest).get("server_name") or "")
        if verb == "RS+":
            time.sleep(self.lag(rest))
        if verb not in _WITH_CONTENT:
            return line
        content = lines.read(int(rest.split()[-1]) + 2)
        message = Message(rest.strip(), content[:-2], link.names[source], link.names[drain])
        verdict = self.rule(message)
        if isinstance(verdict, bytes):
            return b"%s %d\r\n%s\r\n" % (line.rsplit(maxsplit=1)[0], len(verdict), verdict)
        return line + content if verdict else b""


class Wires:
    """The routes of a cluster that has not started yet, each through a gate: `rule` is for all of them."""

    def __init__(self, cluster: Cluster) -> None:
        self.rule: Rule = everything
        self._gates = {}
        for node in cluster.nodes:
            gate = Gate(partial(getattr, node, "cluster_port"), self._asked)
            self._gates[node.name] = gate
            # Servers send each other the addresses of all others, so these must be gates too.
            extra = cluster.setup.options.node_extra.setdefault(node.name, {})
            extra["cluster"] = {"advertise": f"127.0.0.1:{gate.port}"}
            node.routes = self._routes(node.name)

    def _asked(self, message: Message) -> bool | bytes:
        return self.rule(message)

    def _routes(self, name: str) -> Callable[[], list[str]]:
        return lambda: [f"nats-route://127.0.0.1:{gate.port}" for other, gate in self._gates.items() if other != name]

    def drop(self, subject: str, *servers: str) -> None:
        """From now on, drop messages whose line matches the pattern; only to and from `servers` if any are named."""
        pattern = re.compile(subject)

        def rule(message: Message) -> bool:
            concerned = not servers or message.sender in servers or message.receiver in servers
            return not (concerned and pattern.search(message.line))

        self.rule = rule

    def delay_subscriptions(self, subject: str, seconds: float) -> None:
        """From now on, other servers learn late of subscriptions that match the pattern, as over a busy route."""
        for gate in self._gates.values():
            gate.lag = lambda line: seconds if re.search(subject, line) else 0.0

    def heal(self) -> None:
        """Let all pass again."""
        self.rule = everything

    def close(self) -> None:
        """Drop every route."""
        for gate in self._gates.values():
            gate.close()
