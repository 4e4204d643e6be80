# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Looks at a cluster until the answers can be trusted. For 10 to 25 seconds after a loss, servers report old states."""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import time
import typing as t

from .._base.progress import meter
from .._nats.answers import Sample
from .._nats.connect import connect
from .._nats.errors import NatsError
from .._nats.options import Options
from .._nats.system import System
from .picture.build import make_picture
from .picture.hosts import Hosts, hosts_of
from .picture.model import Picture
from .picture.views import reduce_jsz

# A dead server may look current to others for about 10 s; a leader without its quorum may stay leader for 20 s.
INTERVAL = 12.0
QUORUM_INTERVAL = 25.0

Clock = t.Callable[[], float]
Sleep = t.Callable[[float], t.Awaitable[None]]
# Opens another connection, to the given address.
Reopen = t.Callable[[str], t.Awaitable[System]]


@dataclasses.dataclass(frozen=True)
class Doubt:
    """Something that may be out of date, or over in a moment. It counts only if it lasts 12 s, or 25 s if `long`."""

    why: str
    long: bool = False


def doubts(picture: Picture, *, counting: bool = False) -> tuple[Doubt, ...]:
    """The reasons why a single look is not enough; none for a healthy cluster.

    `counting`: the caller only counts live members. So it need not wait longer for leaders that cannot be elected.
    """
    found: list[Doubt] = []
    meta = picture.meta
    if meta is None:
        return ()
    absent = meta.members - picture.alive
    if absent:
        found.append(Doubt(f"no response from {picture.names(absent)}"))
    unseen = {server.peer for server in picture.servers if server.unlisted}
    if unseen:
        found.append(Doubt(f"no stream list from {picture.names(unseen)}"))
    if picture.duplicates:
        found.append(Doubt(f"several servers are named {', '.join(picture.duplicates)}"))
    if not meta.leader:
        found.append(Doubt("no meta leader confirmed by a majority", long=True))
    elif meta.claims != {meta.leader} or any(view.members != meta.members for view in meta.views):
        found.append(Doubt("servers disagree about the meta group"))
    for item in picture.groups():
        group = item.group
        if not group.leader:
            long = group.has_quorum or not counting
            found.append(Doubt(f"{item.kind} {item.label} has no leader confirmed by a majority", long))
        elif not group.whole or group.behind:
            found.append(Doubt(f"{item.kind} {item.label} is not fully replicated"))
    return tuple(found)


class Watch:
    """Takes pictures of a cluster over a connection of the system account. Tests give their own clock and sleep."""

    def __init__(
        self,
        system: System,
        *,
        reopen: Reopen | None = None,
        clock: Clock = time.monotonic,
        sleep: Sleep = asyncio.sleep,
    ) -> None:
        self._system = system
        self._reopen = reopen
        self._moved = False
        self.clock = clock
        self.sleep = sleep

    @property
    def system(self) -> System:
        return self._system

    async def look(self) -> Picture:
        """One complete look at all servers."""
        return await self._read(lambda system: system.sample(reduce_jsz))

    async def glance(self) -> Picture:
        """One light look: servers and meta group, no streams."""
        return await self._read(lambda system: system.probe())

    async def hosts(self) -> Hosts:
        """One light look at the servers of all domains, or of the one in the options."""
        sample = await self._sample(lambda system: system.probe())
        return hosts_of(sample, self._system.domain_of(sample), only=bool(self._system.asked_domain))

    async def _read(self, read: t.Callable[[System], t.Awaitable[Sample]]) -> Picture:
        sample = await self._sample(read)
        return make_picture(sample, self._system.domain_of(sample), asked=bool(self._system.asked_domain))

    async def _sample(self, read: t.Callable[[System], t.Awaitable[Sample]]) -> Sample:
        """Look, and once more through another server if the present one does not hear all."""
        sample = await read(self._system)
        if not self._system.hears_all(sample):
            sample = await self._through_another(read) or sample
        return sample

    async def _through_another(self, read: t.Callable[[System], t.Awaitable[Sample]]) -> Sample | None:
        """A look through another server of this cluster, because this one does not reach all clusters; or `None`."""
        if self._reopen is None or self._moved:
            return None
        self._moved = True
        for address in self._system.neighbours():
            try:
                system = await self._reopen(address)
                sample = await read(system)
            except NatsError:
                continue
            if system.hears_all(sample):
                self._system = system
                return sample
        return None

    async def settle(
        self,
        interval: float = INTERVAL,
        stop: t.Callable[[Picture], bool] = lambda _picture: False,
        *,
        counting: bool = False,
    ) -> Picture:
        """Look until nothing is in doubt, or the doubts have lasted long enough, or `stop` is satisfied.

        `interval`: the seconds for doubts about servers. Doubts about a quorum take about twice as long. A picture is
        `trusted` only after `INTERVAL` or `QUORUM_INTERVAL` seconds, and if no servers share a name.
        """
        scale = interval / INTERVAL
        started = self.clock()
        picture = await self.look()
        absent, looks = picture.absent, 1
        while True:
            watched = self.clock() - started
            found = doubts(picture, counting=counting)
            meter.wait(f"Polling to confirm the cluster state: {found[0].why}" if found else "")
            need = QUORUM_INTERVAL if any(doubt.long for doubt in found) else INTERVAL if found else 0.0
            trusted = watched >= need and not picture.duplicates
            picture = dataclasses.replace(
                picture, looks=looks, watched=watched, absent=absent & picture.absent, trusted=trusted
            )
            if watched >= need * scale or stop(picture):
                meter.wait("")
                return picture
            # The second look comes after one interval, because a short problem is over by then.
            await self.sleep(min(interval, need * scale - watched))
            picture = await self.look()
            absent, looks = absent & picture.absent, looks + 1


async def open_watch(options: Options, stack: contextlib.AsyncExitStack) -> Watch:
    """Connect as the system account. `stack` closes this connection, and those that the watch opens later."""

    async def open_one(address: str | None = None) -> System:
        own = dataclasses.replace(options, servers=(address,)) if address else options
        connection = await connect(own, waits=not address)
        stack.push_async_callback(connection.close)
        return System(connection)

    return Watch(await open_one(), reopen=open_one)
