# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The application on one twin. After each step it waits until the servers are at rest, so that twins stay equal."""

from __future__ import annotations

import collections

from .case import arguments
from .picture import filters_of, matches, origins
from .steps import STEPS
from .system import OF_COPIES, NotYet, until
from .worker import Memory, Worker


class Application:
    """`pictures`: the streams at the last rest. `history`: every message that a stream was seen with, by sequence.

    `ends`: the highest sequence that each stream ever had; `subject_ends`: that of each subject. `apart`: streams
    that are at no known rest, between a loss and its recovery. `keeping`: consumers whose finished jobs may stay.
    """

    def __init__(self, system):
        self.system = system
        self.pictures = {}
        self.history = collections.defaultdict(dict)
        self.memories = collections.defaultdict(Memory)
        self.ends, self.subject_ends = collections.Counter(), collections.defaultdict(collections.Counter)
        self.apart, self.keeping, self.purged = set(), set(), set()
        self.restored_at = 0.0

    async def do(self, step):
        """Play a step, and return what the application learns from it."""
        await self.wait_for_timers()
        before = self.pictures
        if step["stream"] not in before:
            return "no such stream"
        answer = await STEPS[step["do"]](self, **arguments(step))
        await self.rest(before)
        if step["do"] in ("purge", "erase"):
            self.purged.add(step["stream"])
        return answer

    def worker(self, stream, consumer):
        info = self.pictures[stream].consumers.get(consumer)
        return info and Worker(self.system, stream, info["config"], self.memories[stream, consumer])

    async def drain(self, stream, consumer, succeeds):
        """Take all messages of a consumer. A job that does not succeed is refused until the server gives it up."""
        taken, worker = [], self.worker(stream, consumer)
        if worker:
            await worker.restart()
            async with worker:
                while batch := await worker.take_batch():
                    for delivery in sorted(batch, key=lambda one: one.message.seq):
                        fails = worker.config["max_deliver"] > 0 and not succeeds(delivery.message.seq)
                        await worker.answer(delivery, "nak" if fails else "ack")
                    taken += [one.message for one in batch]
        return taken

    async def connect_copies(self):
        """Wait until every copy reads from its origins. A message that comes and goes before that is never copied."""

        async def connected():
            await self.look()
            wanted = self._readers()
            readers = await self.system.readers() if wanted else {}
            return all(readers[origin] >= count for origin, count in wanted.items())

        await until(connected, "copy_cut_off", f"the copies of the {self.system.name} twin reach their origins")

    async def give_up(self, copies):
        """Delete copies, and wait until their origins have let them go."""
        for name in reversed(copies):
            await self.system.ask(f"STREAM.DELETE.{name}")

        async def released():
            queues = [name for name, one in (await self.look()).items() if one.queue]
            listings = [await self.system.ask(f"CONSUMER.NAMES.{name}") for name in queues]
            return not any(name.startswith(OF_COPIES) for one in listings for name in one["consumers"] or ())

        await until(released, "no_rest", f"the {self.system.name} twin removes the consumers of deleted copies")

    async def notice_loss(self):
        """Streams that are gone or new, and their copies, are at no known rest."""
        before = self.pictures
        await self.look()
        hit = {
            name
            for name, one in before.items()
            if name not in self.pictures or self.pictures[name].created != one.created
        }
        self.set_apart(hit, before)

    def set_apart(self, names, pictures):
        """With their copies, and with queues that wait for them."""
        self.apart |= names
        for _round in pictures:
            for name, picture in pictures.items():
                for origin in (entry["name"] for entry in origins(picture.config)):
                    if origin in self.apart:
                        self.apart.add(name)
                    if name in self.apart and origin in pictures and pictures[origin].queue:
                        self.apart.add(origin)

    async def look(self):
        self.pictures = await self.system.pictures()
        for name, picture in self.pictures.items():
            self.history[name].update(picture.messages)
            self.ends[name] = max(self.ends[name], picture.last_seq)
            self.subject_ends[name] |= {one.subject: seq for seq, one in picture.messages.items()}
        return self.pictures

    async def wait_for_timers(self, *, rest=True):
        async def over():
            return not any(one.ticking for one in (await self.look()).values())

        if any(one.ticking for one in self.pictures.values()):
            await until(over, "timer_lost", f"the {self.system.name} twin expires its messages and fires its schedules")
            if rest:
                await self.rest(self.pictures)

    async def rest(self, before):
        """Wait until copies have what their origins stored since `before`, and queues have dropped finished jobs."""

        async def resting():
            await self.look()
            open_ends = [*self._not_copied(before), *self._not_dropped(before)]
            return NotYet("; ".join(open_ends)) if open_ends else await self.system.replicas_agree()

        await until(resting, "no_rest", f"the {self.system.name} twin comes to rest")
        for memory in self.memories.values():
            memory.fresh.clear()

    def _used(self):
        return {name: picture for name, picture in self.pictures.items() if name not in self.apart}

    def _queues(self):
        return {name: picture for name, picture in self._used().items() if picture.queue}

    def _readers(self):
        return collections.Counter(entry["name"] for one in self._used().values() for entry in origins(one.config))

    def _copied(self):
        return {entry["name"] for one in self.pictures.values() for entry in origins(one.config)}

    def _not_copied(self, before):
        for name, copy in self._used().items():
            for entry in origins(copy.config):
                origin = entry["name"]
                if not {name, origin} <= set(before) & set(self.pictures):
                    continue
                for seq in range(before[origin].last_seq + 1, self.pictures[origin].last_seq + 1):
                    if self._wants(entry, seq) and not _has_copied(copy, before[name], origin, seq):
                        yield f"{name} has not copied message {seq} of {origin}"

    def _wants(self, entry, seq):
        message = self.history[entry["name"]].get(seq)
        # A queue may have dropped it already. Its copies have no filter. In a mirror, a gap is no message.
        there = matches(filters_of(entry), message.subject) if message else self.pictures[entry["name"]].queue
        return there and seq >= entry.get("opt_start_seq", 0)

    def _not_dropped(self, before):
        copied = self._copied()
        for name, queue in self._queues().items():
            for message in queue.messages.values():
                readers = [
                    (name, consumer)
                    for consumer, info in queue.consumers.items()
                    if matches(filters_of(info["config"]), message.subject)
                ]
                if self.keeping.intersection(readers):
                    continue
                memories = [self.memories[reader] for reader in readers]
                new = name in before and message.seq > before[name].last_seq
                due = any(message.seq in one.fresh for one in memories) or (new and name in copied)
                if due and all(message.seq in one.finished or message.seq <= one.start for one in memories):
                    yield f"{name} keeps the finished job {message.seq}"


def _has_copied(copy, before, origin, seq):
    if copy.config.get("mirror"):
        return copy.last_seq >= seq
    # A queue that nobody is interested in only counts it.
    words = (one.header("Nats-Stream-Source").split(" ") for one in copy.messages.values() if one.seq > before.last_seq)
    stored = any(one[0].partition(":")[0] == origin and int(one[1]) >= seq for one in words if len(one) > 1)
    return stored or (copy.last_seq > before.last_seq and copy.last_seq not in copy.messages)
