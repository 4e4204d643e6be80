# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Collect the answers of all servers to one request, and read the fields that need care."""

from __future__ import annotations

import asyncio
import dataclasses
import functools
import hashlib
import time
import typing as t

from .._shape.document import parse_json
from .._shape.schema import check, mapping
from .connection import Connection
from .errors import ProtocolError
from .model import Json
from .monitoring import ANSWER, SHAPES
from .shapes import MOST_ANSWER

_DIGITS = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
# Seconds after the last answer. Servers that have not answered by then count as silent.
QUIET = 1.0
# An answer that takes more seconds says nothing about the link: the server was frozen.
SLOWEST = 5.0

Reduce = t.Callable[[Json], t.Any]
Answers = dict[str, t.Any]
Enough = t.Callable[["Collector"], bool]


@functools.lru_cache(maxsize=1024)
def peer_id(server_name: str) -> str:
    """Return the id of a server in raft groups. It depends on the name only, so it survives a wiped disk."""
    digest = hashlib.sha256(server_name.encode()).digest()
    return "".join(_DIGITS[byte % 62] for byte in digest[:8])


def sent_by(server_id: str) -> t.Callable[[t.Any], bool]:
    """Return whether an answer comes from that server.

    Servers behind leaf nodes answer too, about the user of their link.

    An answer without a server counts.
    """

    def accept(message: t.Any) -> bool:
        try:
            answer = parse_json(message.data)
        except ValueError:
            return True  # for whoever reads it
        server = answer.get("server") if isinstance(answer, dict) else None
        found = server.get("id") if isinstance(server, dict) else None
        return not (found and server_id) or found == server_id

    return accept


def meta_group(raftz: Json) -> Json:
    """Return a server's RAFTZ about the meta group: C(id), C(size), C(leader), C(peers) and others.

    Empty if there is none.
    """
    for groups in raftz.values():
        if isinstance(groups, dict) and isinstance(groups.get("_meta_"), dict):
            return t.cast("Json", groups["_meta_"])
    return {}


@dataclasses.dataclass(frozen=True)
class Sample:
    """The answers of all servers at one moment. Each field maps a server's id to its answer.

    C(heads) has the name, cluster, domain, tags and version. C(at) is the middle of the sample in seconds since 1970.
    """

    at: float
    heads: dict[str, Json]
    varz: Answers
    healthz: Answers
    raftz: Answers
    routez: Answers
    # JSZ pages, each reduced, in order of their offset; empty for a light look, and a server may be absent.
    pages: dict[str, list[t.Any]]
    # Empty where no server has gateways.
    gatewayz: Answers = dataclasses.field(default_factory=dict)
    # Servers that promised further pages and sent none.
    partial: frozenset[str] = frozenset()


def unheard_clusters(sample: Sample, cluster: str) -> set[str]:
    """Return clusters that C(cluster) has gateways to, but that did not answer.

    Cause: two servers in different clusters have the same name. A cluster refuses such a server, so requests do not
    reach it.
    """
    linked: set[str] = set()
    for server, gatewayz in sample.gatewayz.items():
        if sample.heads[server].get("cluster") == cluster:
            linked.update(gatewayz.get("outbound_gateways") or ())
    return linked - {str(head.get("cluster")) for head in sample.heads.values()}


class Collector:
    """Answers of servers to one request, by server id."""

    def __init__(self, reduce: Reduce, endpoint: str = "") -> None:
        self.wrong: ProtocolError | None = None
        self._endpoint = endpoint
        self.heads: dict[str, Json] = {}
        self.data: Answers = {}
        self.arrived = asyncio.Event()
        self.refused = False
        self.asked = time.monotonic()
        #: Set when nobody waits any more. It gets the seconds that each further answer took.
        self.late: t.Callable[[float], None] | None = None
        self._reduce = reduce

    async def take(self, message: t.Any) -> None:
        if self.late is not None:
            self.late(time.monotonic() - self.asked)
            return
        if not message.data:
            self.refused = bool(message.headers and message.headers.get("Status") == "503")
            self.arrived.set()
            return
        try:
            answer = parse_json(message.data, MOST_ANSWER)
            check(answer, ANSWER)
            head, data = answer["server"], answer.get("data")
            if data is not None:
                check(data, SHAPES.get(self._endpoint, mapping), f"data of {head['name']}"[:80])
                reduced = self._reduce(data)
                self.heads[head["id"]], self.data[head["id"]] = head, reduced
        except ValueError as exc:
            self.wrong = ProtocolError("", f"$SYS.REQ.SERVER.PING.{self._endpoint}", str(exc))
        self.arrived.set()


class Patience:
    """How long to wait for the next answer. It learns from answers that came too late: a slow server is not dead."""

    def __init__(self, connection: Connection) -> None:
        self.seconds = QUIET
        self._connection = connection
        self._listening: list[tuple[Collector, t.Any]] = []

    async def listen_on(self, collector: Collector, subscription: t.Any) -> None:
        """Keep the subscription of a request that not all servers have answered, and end those that are too old."""
        collector.late = self._learn
        self._listening.append((collector, subscription))
        while self._listening and time.monotonic() - self._listening[0][0].asked > SLOWEST:
            await self._connection.unsubscribe(self._listening.pop(0)[1])

    def _learn(self, took: float) -> None:
        if self.seconds < took <= SLOWEST:
            self.seconds = took + QUIET


def all_members(collector: Collector) -> bool:
    """Return whether every member of the meta group has answered RAFTZ.

    Two domains can have servers with the same name, and so with the same peer id. A server that has just started with
    an empty disk knows no member but itself, so its answer is never enough.
    """
    members: set[tuple[str, str]] = set()
    here: set[tuple[str, str]] = set()
    for server, head in collector.heads.items():
        domain = str(head.get("domain") or "")
        meta = meta_group(collector.data[server])
        here.add((domain, peer_id(head["name"])))
        if meta.get("peers") or meta.get("pindex"):
            members.update((domain, peer) for peer in (meta["id"], *(meta.get("peers") or {})))
    return bool(members) and members <= here
