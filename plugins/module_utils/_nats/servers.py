# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The servers of one JetStream and their versions, as far as an ordinary account can see them.

The connected server often does none of the work. A cluster is upgraded one server at a time, and a leaf node can have
another version than its hub.
"""

from __future__ import annotations

import asyncio
import dataclasses
import time
import typing as t

from .._base.shapes import parse_json
from .._base.waiting import within
from .answers import placement_obstacle
from .connection import Connection
from .errors import ConnectionLostError, NatsError
from .model import Json, StreamInfo, replicas_of
from .release_lines import Line, Version, oldest_with_api_level, parse_version
from .replicas import group_view

#: Every live server answers any account with its name, cluster, tags and version.
PING = "$SYS.REQ.ACCOUNT.PING.CONNZ"
# The limit keeps each server's list of connections short.
_REQUEST = b'{"limit":1}'
#: Seconds without a response after which no more are expected, also from other clusters.
QUIET = 1.0
# The same within one cluster that does not advertise its servers, beyond four times the delay of the first response.
_NEAR = 0.25
# A round trip between continents.
_FAR = 0.3
_LONGEST = 30.0
#: Seconds until a cluster has marked a crashed server offline: it looks every 90 s for those that are silent for 150 s.
#: Until then it places streams there. 2.12 even prefers that server if it has the most free space.
UNTIL_OFFLINE = 250.0


@dataclasses.dataclass(frozen=True)
class Server:
    """A live server with JetStream. Its tags are in lower case. It gets a new `id` at each start."""

    cluster: str
    tags: frozenset[str]
    version: Version = (0, 0, 0)
    id: str = ""

    def fits(self, placement: Json) -> bool:
        """Whether the placement allows this server. Free space does not count."""
        return not placement_obstacle(placement, self.cluster, self.tags)


async def ping(
    connection: Connection, domain: str | None, *, near: str = "", clusters: set[str] | None = None
) -> dict[str, Server]:
    """The live servers of a domain by name; none if this user may not ask. Raises ConnectionLostError.

    Without `domain`: one server of each domain that the account reaches, by its domain.
    `near`: only the servers of this cluster matter. It is the connected one, so they answer soon.
    `clusters`: receives the name of each cluster that responds, also for a short time after the return.
    """
    found: dict[str, Server] = {}
    arrived, began = asyncio.Event(), time.monotonic()
    # Behind a load balancer, all servers advertise the same address.
    addresses = len(connection.info.get("connect_urls") or ()) if near else 0

    def take(message: t.Any) -> bool:
        found.update(_server_in(message.data, domain))
        if clusters is not None:
            # A single leafnode reports its own name as its cluster.
            clusters.update(one.cluster for name, one in found.items() if one.cluster not in ("", name))
        arrived.set()
        return not message.data

    def ended(request: asyncio.Future[t.Any]) -> None:
        arrived.set()
        if not request.cancelled():
            request.exception()  # after the return, nobody else retrieves it

    asking = asyncio.ensure_future(connection.request(PING, _REQUEST, timeout=_LONGEST, accept=take))
    asking.add_done_callback(ended)
    quiet, uncounted = QUIET, bool(near) and addresses <= 1
    try:
        while not (asking.done() or 1 < addresses <= sum(one.cluster == near for one in found.values())):
            await within(arrived.wait(), quiet)
            arrived.clear()
            quiet = _NEAR + 4 * (time.monotonic() - began) if uncounted and quiet == QUIET else quiet
        if asking.done():
            await asking
    except ConnectionLostError:
        raise
    except (asyncio.TimeoutError, NatsError):
        pass  # all have answered, or this user may not ask
    finally:
        asyncio.get_running_loop().call_later(QUIET if near else 0, asking.cancel)
    return dict(found)


def _server_in(response: bytes, domain: str | None) -> dict[str, Server]:
    try:
        answer = parse_json(response)
    except ValueError:
        return {}
    about = answer.get("server") if isinstance(answer, dict) else None
    if not isinstance(about, dict) or not about.get("jetstream") or domain not in (None, about.get("domain", "")):
        return {}
    tags = about.get("tags") if isinstance(about.get("tags"), list) else []
    lower = frozenset(str(tag).lower() for tag in tags or ())
    key = about.get("domain", "") if domain is None else about.get("name")
    version = parse_version(str(about.get("ver")))
    return {str(key): Server(str(about.get("cluster") or ""), lower, version, str(about.get("id") or ""))}


class Survey:
    """What is known about the servers behind one JetStream API. `found` is empty for a single, connected server."""

    def __init__(self, connection: Connection) -> None:
        self._connection = connection
        self._domain = self._home = ""
        self._everywhere = False
        #: The release series of the meta leader when the run began.
        self.meta_leader = self._assumed = self._connected()
        self._proven: tuple[Version, ...] = ()
        self._lines: dict[str, Line] = {}
        self._named: dict[str, Line] = {}
        self.found: dict[str, Server] = {}
        #: The names in `found`, without those of servers that have stopped responding since.
        self.live: set[str] = set()
        #: The clusters that have responded. More than one make a super-cluster.
        self.clusters: set[str] = set()
        self._far_until = 0.0
        #: A server seems to be down. For minutes after a crash, a cluster still chooses it to lead new Raft groups.
        self.degraded = False

    def _connected(self) -> Line:
        return Line.of(str(self._connection.info.get("version", "")))

    async def take(self, domain: str, api_level: int | None, *, clustered: bool, linked: bool, may_ask: bool) -> None:
        """Find out the versions. `api_level`: of the meta leader, if it has answered. Raises ConnectionLostError."""
        own = self._connected().version
        leader = own if api_level is None else oldest_with_api_level(api_level)
        # A level names only a release series.
        versions = [leader] if linked else [own] if own[:2] == leader[:2] or not clustered else [own, leader]
        self._assumed = Line.spanning(versions, certain=not (clustered or linked))
        self.meta_leader, self._domain, self._everywhere = Line(leader), domain, linked
        self._home = "" if linked else str(self._connection.info.get("cluster"))
        self._lines.clear()
        if may_ask and (clustered or linked):
            await self._ask(self._home)
            self._far_until = time.monotonic() + _FAR

    async def wait_for_clusters(self) -> None:
        """Give distant clusters time to appear in `clusters`. Only a very short run has to wait."""
        if len(self.clusters) == 1 and not self._everywhere and (left := self._far_until - time.monotonic()) > 0:
            await asyncio.sleep(left)

    async def widen(self, placement: Json) -> None:
        """Also wait for the servers of other clusters, if a placement can lead there."""
        if not any(one.cluster == self._home and one.fits(placement) for one in self.found.values()):
            await self.find_all()

    async def find_all(self) -> None:
        """Wait for the servers of all clusters, if this user may ask."""
        if self.found and not self._everywhere:
            await self._ask("")
            self._everywhere = True

    async def find_crashed(self) -> None:
        """Set `degraded` if a server has stopped responding since the run began. Raises ConnectionLostError."""
        if self.found and not self.degraded:
            await self._ask("" if self._everywhere else self._home)

    async def _ask(self, near: str) -> None:
        now = await self._connection.repeated(
            lambda: ping(self._connection, self._domain, near=near, clusters=self.clusters)
        )
        # A server that is silent now can come back, so its version still counts.
        self.found.update(now)
        self._lines.clear()
        if now:
            silent = {name for name, one in self.found.items() if name not in now and near in ("", one.cluster)}
            self.live = self.found.keys() - silent
            self.degraded |= bool(silent)

    def note_version(self, version: Version) -> None:
        """A server that did not answer has shown by its behaviour that it is no newer than this."""
        self._proven = (version,)
        self._lines.clear()

    def note_replicas(self, replicas: int, streams: t.Iterable[StreamInfo] = ()) -> None:
        """Set `degraded` if only two servers have responded, or fewer than `replicas`, or these streams miss one."""
        live = self.live
        if live and not self.degraded:
            self.degraded = len(live) == 2 or len(live) < replicas
            self.degraded |= any(group_view(one.cluster).down(live) for one in streams)

    def may_go_to_crashed(self, config: Json) -> bool:
        """Whether the only replica of a new stream can be placed on a server that is down."""
        return self.degraded and replicas_of(config) == 1

    def fitting(self, placement: Json) -> list[Server]:
        """The servers that can get a stream with this placement. Without a cluster in it, the own one is first."""
        found = [one for one in self.found.values() if one.fits(placement)]
        return found if placement.get("cluster") else [one for one in found if one.cluster == self._home] or found

    def line(self, placement: Json) -> Line:
        """What all servers accept that can get a stream with this placement."""
        key = repr(placement)
        if key not in self._lines:
            seen = [one.version for one in self.fitting(placement) or self.found.values()]
            versions, certain = seen or self._assumed.versions, bool(seen) or self._assumed.certain
            self._lines[key] = Line.spanning([*versions, *self._proven], certain=certain)
        return self._lines[key]

    def leader_id(self, info: StreamInfo) -> str:
        """The ID of a stream's leader; empty if that server has not responded."""
        leader = self.found.get(_leader_of(info))
        return leader.id if leader else ""

    def line_of(self, info: StreamInfo) -> Line:
        """The version of a stream's leader. If that is unknown, what all servers accept."""
        leader = _leader_of(info)
        if leader in self.found:
            return Line(self.found[leader].version)
        if leader and leader == self._connection.info.get("server_name"):
            return self._connected()
        self.note_leader(info)
        return self._named.get(leader) or self.line({})

    @property
    def _trusts_metadata(self) -> bool:
        """From 2.11 on, a leader names its version in STREAM.INFO. Older ones repeat what a restore brought along."""
        common = self.line({})
        return not common.certain and common.version >= (2, 11, 0)

    def note_leader(self, info: StreamInfo) -> None:
        named = (info.config.get("metadata") or {}).get("_nats.ver")
        if named and self._trusts_metadata:
            self._named[_leader_of(info)] = Line.of(str(named))

    def with_unknown_leaders(self, streams: t.Iterable[StreamInfo]) -> list[StreamInfo]:
        """One listed stream for each leader whose version only STREAM.INFO can show."""
        known = {"", *self._named, self._connection.info.get("server_name")}
        unknown = {_leader_of(one): one for one in streams if _leader_of(one) not in known}
        return list(unknown.values()) if self._trusts_metadata else []


def _leader_of(info: StreamInfo) -> str:
    return str((info.cluster or {}).get("leader") or "")
