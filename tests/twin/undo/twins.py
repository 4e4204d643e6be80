# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plays a case in which the application goes on after the loss."""

from __future__ import annotations

import dataclasses

from ..case import Fault, arguments
from ..picture import declared, differences, origins
from ..twins import Refused, Twins, consumers_of, create_reader, reach_origins
from .keys import values
from .verbs import VERBS

_WRITES = ("publish", "count", "schedule", "batch", "kv", "objects")


class UndoTwins(Twins):
    """`parted`: streams of which the first twin cannot say what a merge makes of them. Their backups still can.

    `at_backup`: the memories of all workers. `by_value`: buckets with the values of their twins, at other revisions.
    """

    verbs = VERBS

    def __init__(self, case, directory, collections):
        super().__init__(case, directory, collections)
        self.parted, self.by_value, self.at_backup = set(), set(), {}
        self._before_start = {}

    def part(self, steps):
        """The streams of these steps, and their copies, have other sequences than their twins from now on."""
        self.loose |= self.with_copies(one["stream"] for one in steps)

    async def suffer_accidents(self):
        await self.moment()
        self.parted |= {one["stream"] for one in self.case.late if one["do"] in ("purge", "erase", "edit")}
        for loss in self.case.losses:
            name = loss["stream"]
            before = self.second.pictures[name]
            if loss["do"] == "create_again":
                await self._create_again(**arguments(loss))
            else:
                await self.alone([loss])
            saved = self.backed_up.get(name)
            others = name in self.reborn and saved and consumers_of(before) != consumers_of(saved)
            if others or before.last_seq > (saved.last_seq if saved else 0):
                self.parted.add(name)  # it may have lost what no backup has

    async def _create_again(self, stream, consumers):
        """As by an application that creates its streams when it starts, and perhaps its consumers."""
        app, before = self.second, self.second.pictures[stream]
        if before.config["sealed"] or stream in self.reborn or stream in app.apart:
            return
        self.log.append(f"loss: {stream} is created again, {'with' if consumers else 'without'} its consumers")
        await (app.give_up([stream]) if self._only_reader(stream) else app.system.ask(f"STREAM.DELETE.{stream}"))
        self.reborn[stream] = {name: app.memories.pop((stream, name)) for name in before.consumers}
        drawn = next(one for one in self.case.streams if one["name"] == stream)
        config = {**drawn, **{key: before.config[key] for key in ("description", "max_msgs") if key in before.config}}
        if "error" in (answer := await app.system.ask(f"STREAM.CREATE.{stream}", config)):
            raise Refused(f"{stream}: {answer['error']}")
        for entry in (entry for one in self.case.streams for entry in origins(one) if entry["name"] == stream):
            await create_reader(app, entry)
        app.system.forget()
        app.history.pop(stream)
        # Nobody knows when its copies notice.
        app.set_apart(self.with_copies([stream]) - {stream}, await app.look())
        await reach_origins(app, stream)
        await app.connect_copies()
        joins = {
            one["consumer"]: one for one in reversed(self._steps()) if one["do"] == "join" and one["stream"] == stream
        }
        for name in before.consumers if consumers else ():
            await app.do(joins[name])
            if joins[name]["config"].get("deliver_policy") in ("new", "last", "last_per_subject"):
                self._before_start[stream, name] = list(app.pictures[stream].messages.values())
        if origins(config):
            self.parted.add(stream)

    def _only_reader(self, stream):
        return [one["name"] for one in self.case.streams if origins(one)] == [stream]

    def _steps(self):
        return self.case.early + self.case.middle + self.case.late

    async def go_on(self, steps):
        """The second twin leads. The first one does not store what the second one has refused."""
        for step in (one for one in steps if one["stream"] not in self.second.apart):
            name = step["stream"]
            found, stored = await _played(self.second, step)
            self.log.append(f"away: {step} -> {found}")
            if found == "no such consumer" or (step["do"] in _WRITES and not stored):
                continue
            wanted, own = await _played(self.first, step)
            removes = step["do"] in ("purge", "erase", "edit") or (step["do"] in ("join", "leave") and wanted != found)
            # A client purges the data of the object that it replaces, but only if it finds its description.
            hit = step["do"] == "objects" and any(
                one["stream"] == name and one["do"] == "erase" for one in self.case.losses
            )
            if removes or hit or own != stored or (self.first.pictures[name].queue and step["do"] not in _WRITES):
                self.parted.add(name)
        await self.moment()

    async def both(self, steps):
        """Streams with other messages than their twins only get new ones."""
        plain = ("publish", "count", "kv", "objects", "work")
        await super().both(one for one in steps if one.get("stream") not in self.loose or one["do"] in plain)

    def compare(self):
        super().compare()
        for name in self.by_value:
            if lines := differences("key", *(values(one.messages) for one in self._pair(name))):
                raise Fault("keys_differ", f"{name}: {'; '.join(lines[:6])}")

    def _readable(self, stream, consumer):
        """In a stream that began again, a message can be before the start that the application gave its consumer."""
        skipped = self._before_start.get((stream, consumer), ())
        return {seq: one for seq, one in super()._readable(stream, consumer).items() if one not in skipped}

    def same_shape(self, name):
        wanted, found = self._pair(name)
        return declared(wanted.config) == declared(found.config) and set(wanted.consumers) == set(found.consumers)


async def _played(app, step):
    """The answer to a step, and what it has stored, without sequences."""
    await app.wait_for_timers()
    name = step["stream"]
    last = app.pictures[name].last_seq
    answer = await app.do(step)
    new = (app.history[name].get(seq) for seq in range(last + 1, app.pictures[name].last_seq + 1))
    return answer, [one and dataclasses.replace(one.content(), seq=0) for one in new]
