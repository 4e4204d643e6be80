# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Twins of which the second has two sites."""

from __future__ import annotations

import asyncio
import collections
import json
from dataclasses import replace

import nats.errors

from ..application import Application
from ..case import Fault, arguments, line_of
from ..picture import differences, origins
from ..twins import Twins, describe_drain, require_work
from .mirrors import as_mirrored, judge_split, rejoin, sync, with_own_sequence
from .numbering import Numbering
from .reasons import PROMOTION
from .system import MirroredApplication, Site, TwoSites
from .verbs import VERBS

#: Steps that are none of the application.
OPERATOR = {"sync": sync, "rejoin": rejoin}


class SplitBrain(Exception):
    """Both sites have accepted messages, and the run has said so. The first twin cannot follow, so the case ends."""


class SiteTwins(Twins):
    """`moves`: how often the streams have moved. `anew`: the streams that were deleted and declared again.

    `again`: for each consumer, its floor as the promotion could know it, and how many messages it says come again.
    After a failover, `left` has the last sequence that each stream took along, and `fenced` the living old streams.
    """

    verbs = VERBS
    busy_backup_mode = None

    def __init__(self, case, directory, collections_path):
        super().__init__(case, directory, collections_path)
        self.first = Application(Site("first", case.version, case.servers))
        self.second = MirroredApplication(TwoSites("second", case.version, case.servers), self.excuses)
        self.moves, self.again, self.left, self.fenced, self.anew = 0, {}, {}, {}, set()
        self.numbering = collections.defaultdict(Numbering)
        self._starts = {}

    async def story(self):
        try:
            await super().story()
            await self.require_fence()
        except SplitBrain:
            self.outcomes.append("split brains")

    async def site_module(self, name, *, here=False, check=False, publisher=None, **options):
        """Run a module on the site without the streams, or `here` on the one with them. It must succeed."""
        system = self.second.system
        site, origin = (system, system.other) if here else (system.other, system)
        options |= {**site.endpoint.connection(), "origin": origin.endpoint.connection(), "result_file": "none"}
        module = f"jetstream_site_{name}"
        result = await (
            self.run(module, options, check) if check else self.run_observed(module, options, publisher, origin)
        )
        self.log += [f"    {line}" for line in (*result.get("streams", ()), *result.get("warning_details", ()))]
        system.forget()
        if publisher and publisher.redeclared:
            errors = {one["stream"]: one["error"] for one in result.get("streams", ()) if one.get("error")}
            if errors in ({publisher.stream: "sites_diverged"}, {publisher.stream: "fence_lifted"}):
                await judge_split(self, publisher)
                raise SplitBrain
            if result.get("error") == "origin_not_fenced":
                self.outcomes.append("reruns with the application stopped")
                return await self.site_module(name, here=here, **options)
        if result.get("failed"):
            raise Fault(f"{name}_red", result["msg"])
        return result

    def publisher(self, names, system=None):
        """Not for an origin: the judge of a move takes each new message in a copy for a duplicate."""
        if publisher := super().publisher(self.uncopied(names), system):
            publisher.becomes_mirror = True
        return publisher

    def begin_move(self):
        """Each move has to name its own differences. Only a header that was set back stays so."""
        self.moves += 1
        for kind in {kind for kind, _rule in PROMOTION.values()} - {"position_differs"}:
            self.excuses.revoke(kind)

    def forget(self, name):
        """Both twins have deleted this stream."""
        self.anew.add(name)
        self.second.apart.discard(name)
        self.again = {key: one for key, one in self.again.items() if key[0] != name}
        for known in (self.left, self.fenced, self.numbering, self.first.history, self.second.history):
            known.pop(name, None)
        self.first.system.forget()
        self.second.system.forget()

    async def both(self, steps):
        for step in steps:
            if step["do"] in OPERATOR:
                await OPERATOR[step["do"]](self, **arguments(step))
            elif not self._blocked_by_mirror(step):
                await super().both([self._with_new_id(step)])

    def _blocked_by_mirror(self, step):
        """Server bug `mirror_blocks_workers`."""
        if step["do"] != "join" or step["stream"] not in self.second.mirrored or line_of(self.case.version) >= (2, 14):
            return False
        return self.second.pictures[step["stream"]].config["retention"] == "workqueue"

    def _with_new_id(self, step):
        """Server bug `mirror_forgets_ids`."""
        return {**step, "message_id": f"{step['message_id']}-{self.moves}"} if "message_id" in step else step

    def _step_of(self, app, step):
        if app is self.first or "opt_start_seq" not in step.get("config", ()):
            return step
        start = self.numbering[step["stream"]].second(step["config"]["opt_start_seq"])
        self._starts[step["stream"], step["consumer"], start] = step["config"]["opt_start_seq"]
        return {**step, "config": {**step["config"], "opt_start_seq": start}}

    def _same_answer(self, step, wanted, found):
        numbering = self.numbering[step["stream"]]
        if isinstance(found, dict) and "seq" in found:
            found = {**found, "seq": numbering.first(found["seq"])}
        elif isinstance(found, list):
            found = [replace(one, message=_renumbered(one.message, numbering)) for one in found]
        elif step["do"] == "kv" and isinstance(found, tuple):
            found = (numbering.first(found[0]), found[1])
        elif step["do"] == "kv" and isinstance(found, int) and not isinstance(found, bool):
            found = numbering.first(found)
        elif step["do"] == "erase" and (
            numbering or not self.excuses.unexcused("configs_differ", step["stream"], ["storage"])
        ):
            # The error differs between a deleted message and one that never was, and between the kinds of storage.
            return isinstance(wanted, str) == isinstance(found, str)
        return wanted == found

    def _pair(self, name):
        wanted, found = super()._pair(name)
        if not self.moves:
            return wanted, found
        found = replace(found, consumers={key: self._as_joined(name, one) for key, one in found.consumers.items()})
        renumbered = self.with_copies(key for key, one in self.numbering.items() if one)
        shifted = any(entry["name"] in renumbered for entry in origins(wanted.config))
        view = _view(found, self.numbering[name], shifted)
        if "mirror" in wanted.config and self.numbering[name].first(found.last_seq) == wanted.last_seq:
            view = replace(view, last_seq=wanted.last_seq)  # neither mirror has the deleted tail of its origin
        return _view(wanted, Numbering(), shifted), view

    def _as_joined(self, name, info):
        """Undoes `_step_of`."""
        start = self._starts.get((name, info["name"], info["config"].get("opt_start_seq")))
        return {**info, "config": {**info["config"], "opt_start_seq": start}} if start else info

    def require_declared(self, name):
        self.require_shape(name, *self._pair(name))

    def require_messages(self, name):
        """A stream that has just moved has the messages of its twin."""
        wanted, found = ({seq: one.content() for seq, one in side.messages.items()} for side in self._pair(name))
        if lines := differences("message", wanted, found):
            kind = "messages_lost" if wanted.keys() - found.keys() else "messages_back"
            raise Fault(kind, f"{name} after its promotion: {'; '.join(lines[:6])}")

    async def require_fence(self):
        """The old streams have stored nothing since the failover, and their consumers deliver nothing."""
        old = self.second.system.other
        for name, fenced in self.fenced.items():
            await asyncio.gather(*(_pull(old, name, one["config"]) for one in fenced.consumers.values()))
            now = await old.picture(name)
            if new := [one for one in now.messages.values() if one.seq > self.left[name]]:
                raise Fault("fence_leaks", f"the fenced {name} has stored {new}")
            for consumer, info in now.consumers.items():
                if info["delivered"]["consumer_seq"] > fenced.consumers[consumer]["delivered"]["consumer_seq"]:
                    raise Fault("fence_leaks", f"the fenced {name} > {consumer} has delivered {info['delivered']}")

    async def drain(self):
        await super().drain()
        self.excuses.revoke("work_again")
        self.again = {}

    async def _drain(self, stream, consumer):
        first, numbering = self.first.memories[stream, consumer], self.numbering[stream]
        had = set(map(numbering.first, self.second.memories[stream, consumer].seen))
        had |= _replaced(self.first.pictures[stream], consumer)
        wanted = await self.drain_first(stream, consumer)
        # A job that comes again ends as it did before. So the twins are equal again afterwards.
        given_up = first.seen - first.finished
        found = await self.second.drain(stream, consumer, lambda seq: numbering.first(seq) not in given_up)
        found = [_renumbered(one, numbering) for one in found]
        self.log.append(f"drained {stream} > {consumer}: {[one.seq for one in found]}")
        what = describe_drain(stream, consumer, wanted, found)
        require_work(stream, consumer, wanted, found, had)
        extra = {one.seq for one in set(found) - set(wanted)}
        if extra - had:
            raise Fault("work_invented", f"{what}, and it never had {sorted(extra - had)}")
        floor, named = self.again.get((stream, consumer), (0, 0))
        self.excuses.require(
            "work_again", stream, [seq for seq in map(numbering.second, extra) if seq <= floor], what, consumer
        )
        if len(extra) > named:
            raise Fault("work_again", f"{what}, and the result says that {named} come again")

    def tally(self):
        names = [one["name"] for one in self.case.streams]
        return [
            *super().tally(),
            *("streams declared anew" for _name in self.anew),
            *("streams renumbered" for name in names if self.numbering[name]),
            *("streams refused" for name in names if name not in self.first.pictures),
        ]


def _replaced(picture, consumer):
    """Server bug `last_per_subject_forgotten`."""
    if picture.consumers[consumer]["config"]["deliver_policy"] != "last_per_subject":
        return set()
    return picture.messages.keys() - {one.subject: seq for seq, one in sorted(picture.messages.items())}.values()


def _renumbered(message, numbering):
    return replace(message, seq=numbering.first(message.seq))


def _view(picture, numbering, shifted):
    """A stream as both twins must have it after a move. `shifted`: one of its sources has other sequences."""
    messages = [_renumbered(as_mirrored(one), numbering) for one in picture.messages.values()]
    return replace(
        picture,
        last_seq=numbering.end(picture.last_seq),
        messages={one.seq: with_own_sequence(one) if shifted else one for one in messages},
    )


async def _pull(system, stream, config):
    """Ask for a message, as a worker does that has stayed on the old site."""
    if config.get("deliver_subject"):
        return
    request = {"batch": 1, "no_wait": True}
    if groups := config.get("priority_groups"):
        request["group"] = groups[0]
    subject = f"$JS.API.CONSUMER.MSG.NEXT.{stream}.{config['name']}"
    try:
        await system.client.request(subject, json.dumps(request).encode(), timeout=0.1)
    except (nats.errors.TimeoutError, nats.errors.NoRespondersError):
        return
