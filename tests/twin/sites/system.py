# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The servers of a twin with two sites, and the application on them."""

from __future__ import annotations

import asyncio
import contextlib
import socket

from servers import process
from servers.sites import Sites

from ..application import Application
from ..picture import filters_of, matches
from ..system import TAGS, NotYet, System, until

_OF_THE_COLLECTION = "KV_natsops-"


class Site(System):
    async def names(self):
        return [name for name in await super().names() if not name.startswith(_OF_THE_COLLECTION)]

    async def create_refused_consumer(self, stream, name, config):
        """Server bug `refused_consumer_stays`. A switch refuses as long as a consumer does not answer."""
        return "refused" if len(self.nodes) > 1 else await super().create_refused_consumer(stream, name, config)


class TwoSites(Site):
    """It is the site that has the streams now. `other`: the other one."""

    def __init__(self, name, version, servers):
        super().__init__(name, version, servers)
        self.other = Site(f"{name} (other site)", version, servers)
        self._sites = Sites(version, size=servers, origin={"tags": TAGS}, standby={"tags": TAGS})
        self._stack, self._held = contextlib.ExitStack(), contextlib.ExitStack()
        self.link = self._sites.link

    async def start(self):
        await asyncio.to_thread(self._stack.enter_context, self._sites)
        await self.connect(self._sites.origin)
        await self.other.connect(self._sites.standby)

    async def stop(self):
        with self._stack, self._held:
            await self.other.stop()
            await super().stop()
        process.release_ports(*self._sites.ports)

    def complaints(self):
        return [*super().complaints(), *self.other.complaints()]

    def forget(self):
        super().forget()
        self.other.forget()

    async def restart(self):
        await super().restart()
        if self.other.client:
            await asyncio.to_thread(self._sites.wait_joined)

    async def exchange(self):
        """The application connects to the other site."""
        old, new = self.endpoint, self.other.endpoint
        alive = bool(self.client)
        await self.disconnect()
        await self.other.disconnect()
        await self.connect(new)
        self.other.endpoint = old
        if alive:
            await self.other.connect(old)

    async def kill(self):
        """Its ports stay taken. Otherwise the server of another test could get one, and be fenced in its place."""
        await self.disconnect()
        self.endpoint.kill()
        ports = [port for node in self.nodes for port in (node.port, node.http_port)]
        # A single server has never listened on its port for routes, so others may have it.
        ports += [node.cluster_port for node in self.nodes if len(self.nodes) > 1]
        for port in (*ports, self._sites.ports[0]):
            held = self._held.enter_context(socket.socket())
            held.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            held.bind(("127.0.0.1", port))
            held.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 0)

    async def revive(self):
        """The killed site returns, with what it has on its disks."""
        self._held.close()
        await asyncio.to_thread(self.other.endpoint.start)
        self.link.resume()
        await asyncio.to_thread(self._sites.wait_joined)
        await self.other.connect(self.other.endpoint)


class MirroredApplication(Application):
    """`mirrored`: the streams that the other site copies now. The application is at rest only when that has all.

    `cut_off`: those whose mirrors are behind a cut link. As queues, they keep their finished jobs for them.
    """

    def __init__(self, system, excuses):
        super().__init__(system)
        self._excuses = excuses
        self.mirrored, self.cut_off = set(), set()
        self.dying = False

    async def do(self, step):
        """Server bug `mirror_misses_deletion`: with a limit for each subject, a message is erased on both sites."""
        before = self.pictures.get(step["stream"])
        answer = await super().do(step)
        limited = before and not before.queue and before.config["max_msgs_per_subject"] > 1
        if step["do"] == "erase" and limited and step["stream"] in self.mirrored and not self.dying:
            for seq in before.messages.keys() - self.pictures[step["stream"]].messages.keys():
                await self.system.other.ask(f"STREAM.MSG.DELETE.{step['stream']}", {"seq": seq, "no_erase": True})
        return answer

    async def remove(self, name, seq):
        """Where deletions are denied, a purge takes the oldest message of a subject."""
        if "error" in await self.system.ask(f"STREAM.MSG.DELETE.{name}", {"seq": seq, "no_erase": True}):
            await self.system.ask(f"STREAM.PURGE.{name}", {"filter": self.history[name][seq].subject, "seq": seq + 1})

    async def look(self):
        """Removes the finished jobs that a warning has announced, as the restart would that it asks for."""
        await super().look()
        staying = [(name, seq) for name, queue in self._queues().items() for seq in self._staying(name, queue)]
        for name, seq in staying:
            await self.remove(name, seq)
        return await super().look() if staying else self.pictures

    def _staying(self, name, queue):
        for seq, message in queue.messages.items() if self._excuses.granted("finished_jobs_stay", name) else ():
            readers = [
                one for one, info in queue.consumers.items() if matches(filters_of(info["config"]), message.subject)
            ]
            memories, holders = [self.memories[name, one] for one in readers], set(readers or ["the mirror"])
            finished = all(seq in one.finished or seq <= one.start for one in memories)
            if finished and self._excuses.unexcused("finished_jobs_stay", name, holders) != holders:
                yield seq

    def _readers(self):
        counts = super()._readers()
        counts.update(self.mirrored)
        return counts

    def _copied(self):
        return super()._copied() | self.mirrored

    def _queues(self):
        return {name: one for name, one in super()._queues().items() if name not in self.cut_off}

    async def rest(self, before):
        await super().rest(before)

        async def copied():
            for name in sorted(self.mirrored):
                info = await self.system.other.ask(f"STREAM.INFO.{name}")
                last = max(self.pictures[name].messages, default=0)
                if "error" in info or info["state"]["last_seq"] < last:
                    return NotYet(f"{name} has message {last}, and its mirror shows {info}")
            return await self.system.other.replicas_agree() if self.mirrored else True

        await until(copied, "mirror_stuck", "the other site copies")
