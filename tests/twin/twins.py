# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plays one case on two systems, and compares them after every step."""

from __future__ import annotations

import asyncio
import dataclasses

from servers.ansible import run_module
from servers.oracle import OracleError

from .application import Application
from .case import Fault, Void, arguments
from .excuses import Excuses
from .losses import LOSSES
from .picture import declared, differences, filters_of, message_differences, origins
from .system import System
from .verbs import VERBS

# Fields with which a restore puts a consumer back at its position. Its deliveries show whether it is there.
_START = ("deliver_policy", "opt_start_seq", "opt_start_time")
READER = {"ack_policy": "flow_control"}
# The warnings which say that messages come again.
_AGAIN = {"messages_redelivered", "consumer_changed", "moment_between"}


class Refused(Exception):
    """The servers do not take a stream of the case."""


@dataclasses.dataclass(frozen=True)
class Moment:
    """The second twin at one time. `result`: of the backup that was taken then. `ticked`: streams with timers then.

    A moment without a backup lies between those of `earlier` and `later`.
    """

    pictures: dict
    result: dict = dataclasses.field(default_factory=dict)
    ticked: frozenset = frozenset()
    earlier: Moment | None = None
    later: Moment | None = None

    def between(self, earlier, later):
        return dataclasses.replace(self, result=earlier.result, earlier=earlier, later=later)

    @property
    def saved(self):
        return {
            one["stream"]: one
            for one in self.result["streams"]
            if one["status"] != "skipped" and one["stream"] in self.pictures
        }


class Twins:
    """`named`: the kinds of warnings that the verb gave for each stream. Only they excuse a difference.

    `loose`: streams that differ for such a reason. Their sequences are no longer compared, only their work.
    """

    verbs = VERBS

    def __init__(self, case, directory, collections):
        self.case = case
        self.first, self.second = (
            Application(System(name, case.version, case.servers)) for name in ("first", "second")
        )
        self.repository = str(directory / "backups" / "APP")
        self.safety = str(directory / "safety")
        self.played_alone = []
        self.named = {}
        self.excuses = Excuses()
        self.loose = set()
        self.log, self.complaints = [], []
        self._saved, self._touched = set(), False
        self._environment = {"PYTHONPATH": str(collections)}

    async def play(self):
        await self.each(lambda app: app.system.start())
        await self.each(self._create)
        try:
            await self.both(self.case.early)
        except Fault as fault:
            if self._touched:
                raise
            raise Void(f"before any module has run: {fault}") from fault
        await self.verbs[self.case.verb["do"]][0](self, **arguments(self.case.verb))
        await self.drain()
        await self.both(map(self._without_forgotten_id, self.case.after))
        await self.drain()

    async def each(self, action):
        """Do it on both twins at once."""
        results = await asyncio.gather(action(self.first), action(self.second), return_exceptions=True)
        if isinstance(results[0], (Fault, OracleError)):
            raise Void(str(results[0])) from results[0]
        for result in results:
            if isinstance(result, BaseException):
                raise result
        return results

    async def _create(self, app):
        for config in self.case.streams:
            for entry in origins(config):
                await create_reader(app, entry)
            answer = await app.system.ask(f"STREAM.CREATE.{config['name']}", config)
            if "error" in answer:
                raise Refused(f"{config['name']}: {answer['error']}")
        await app.connect_copies()

    async def both(self, steps):
        for step in steps:
            if step["do"] == "backup":
                await self.backup(**arguments(step))
            elif step["stream"] not in self.second.apart:
                self.log.append(str(step))
                wanted, found = await self.each(lambda app, step=step: app.do(self._step_of(app, step)))
                self.log[-1] += f" -> {found}"
                if not self._same_answer(step, wanted, found):
                    raise Fault("answers_differ", f"{step}: {found} instead of {wanted}")
                self.compare()

    def _step_of(self, app, step):
        return step

    def _same_answer(self, step, wanted, found):
        return wanted == found or step["stream"] in self.loose

    async def alone(self, steps):
        """Play steps on the second twin only."""
        for step in steps:
            self.log.append(f"alone: {step} -> {await self.second.do(step)}")
            self.played_alone.append(step)

    async def suffer(self):
        await self.second.wait_for_timers()
        for loss in self.case.losses:
            self.log.append(f"loss: {loss}")
            await LOSSES[loss["do"]](self, **arguments(loss))
            self.second.system.forget()
            await self.second.notice_loss()

    async def run(self, name, options, check=False):
        self._touched = True
        result = await asyncio.to_thread(run_module, name, options, check=check, env=self._environment, timeout=600)
        self.log.append(f"{name}: {result.get('msg')}")
        return result

    async def module(self, name, options, *, connects=True, check=False):
        """Run a module of the collection against the second twin."""
        connection = self.second.system.endpoint.connection() if connects else {}
        result = await self.run(name, {**options, **connection, "result_file": "none"}, check)
        for one in result.get("streams", ()):
            self.log.append(f"    {one['stream']} {one['status']} {one.get('reason', '')} {one.get('warnings') or ''}")
        return result

    async def backup(self, mode, **more):
        ticked = frozenset(name for name, one in self.second.pictures.items() if one.ticking)
        options = {"path": self.repository, "sets": True, "mode": mode, **more}
        result = await self.module("jetstream_account_backup", options)
        if result.get("failed"):
            raise Fault("backup_red", result["msg"])
        moment = dataclasses.replace(await self.moment(), result=result, ticked=ticked)
        for name, picture in moment.pictures.items():
            entry = moment.saved.get(name)
            if not entry and not (
                picture.config["storage"] == "memory" and "stream_skipped" in result["warning_kinds"]
            ):
                raise Fault("backup_untrue", f"{name} was left out")
            if entry and name not in ticked and entry["messages"] != len(picture.messages):
                raise Fault("backup_untrue", f"{entry['messages']} messages of {name}, not {len(picture.messages)}")
            whole = entry and entry["status"] == "transferred" and "new_messages" not in entry
            if whole and mode == "incremental" and name in self._saved and "warning_kinds" not in entry:
                raise Fault("no_increment", f"{name}: {entry.get('full_reason')}")
        self._saved |= set(moment.saved)
        return moment

    async def moment(self):
        await self.each(lambda app: app.wait_for_timers())
        return Moment(await self.second.look())

    def compare(self):
        """The twins have the same streams, messages and consumers."""
        for name in sorted({*self.first.pictures, *self.second.pictures} - self.second.apart):
            if name not in self.first.pictures or name not in self.second.pictures:
                raise Fault("streams_differ", f"only one twin has {name}")
            wanted, found = self._pair(name)
            # Two lives of an origin can have markers, which have no data, at the same sequence.
            copies = [
                (*mark.split(" ")[:2], one.subject, one.header("KV-Operation"), one.data)
                for one in found.messages.values()
                if (mark := one.header("Nats-Stream-Source"))
            ]
            if len(set(copies)) < len(copies):
                raise Fault("copied_twice", f"{name}: {list(found.messages.values())}")
            if name in self.loose or wanted.ticking or found.ticking:
                continue
            for kind, lines in (
                ("messages_differ", message_differences(wanted, self._without_skip(wanted, found))),
                ("configs_differ", differences("field", declared(wanted.config), declared(found.config))),
                ("consumers_differ", differences("consumer", consumers_of(wanted), consumers_of(found))),
            ):
                if lines:
                    raise Fault(kind, f"{name}: {'; '.join(lines[:6])}")

    def _without_skip(self, wanted, found):
        """Whenever a mirror connects to its origin, it skips to the first message there. Only a filter lets it lag."""
        entry = found.config.get("mirror")
        origin = entry and filters_of(entry) and self.second.pictures.get(entry["name"])
        if origin and wanted.last_seq < found.last_seq < min(origin.messages, default=origin.last_seq + 1):
            return dataclasses.replace(found, last_seq=wanted.last_seq)
        return found

    def _pair(self, name):
        return self.first.pictures[name], self.second.pictures[name]

    async def drain(self):
        """The workers start again, and take all that there is."""
        await self.each(lambda app: app.wait_for_timers())
        for stream, picture in self.second.pictures.items():
            for consumer in picture.consumers if stream not in self.second.apart else ():
                await self._drain(stream, consumer)
        await self.each(lambda app: app.rest(app.pictures))
        self.compare()

    async def drain_first(self, stream, consumer):
        try:
            return await self.first.drain(stream, consumer, lambda seq: True)
        except (Fault, OracleError) as error:
            raise Void(str(error)) from error

    async def _drain(self, stream, consumer):
        first = self.first.memories[stream, consumer]
        had, held = set(self.second.memories[stream, consumer].seen), self._readable(stream, consumer)
        wanted = await self.drain_first(stream, consumer)
        # A job that comes again ends as it did before. So the twins are equal again afterwards.
        found = await self.second.drain(stream, consumer, lambda seq: seq in first.finished or seq not in first.seen)
        self.log.append(f"drained {stream} > {consumer}: {[one.seq for one in found]}")
        what = f"{stream} > {consumer} delivers {[one.seq for one in found]} instead of {[one.seq for one in wanted]}"
        if stream in self.loose:
            same = {(one.subject, one.data) for one in (message.content() for message in held.values())}
            got = {(one.subject, one.data) for one in found}
            got |= {(held[seq].content().subject, held[seq].content().data) for seq in had if seq in held}
            if any((one.subject, one.data) in same - got for one in wanted):
                raise Fault("work_lost", what)
            return
        if set(wanted) - set(found):
            raise Fault("work_lost", what)
        extra = {one.seq for one in set(found) - set(wanted)}
        if extra - had:
            raise Fault("work_invented", f"{what}, and it never had {sorted(extra - had)}")
        if extra and not self.named.get(stream, set()) & _AGAIN:
            raise Fault("work_again", f"{what}, without a warning")

    def _readable(self, stream, consumer):
        """The messages of the second twin that a consumer can get."""
        return self.second.pictures[stream].messages

    def tally(self):
        """How strictly each stream was compared after the verb."""
        return [
            f"streams {'apart' if name in self.second.apart else 'loose' if name in self.loose else 'equal'}"
            for name in self.first.pictures
        ]

    def _without_forgotten_id(self, step):
        forgot = step["stream"] in self.loose or "duplicates_possible" in self.named.get(step["stream"], ())
        return {key: value for key, value in step.items() if key != "message_id"} if forgot else step


async def create_reader(app, entry):
    """A copy can read through a consumer that the user has made for it."""
    if own := entry.get("consumer"):
        config = {"durable_name": own["name"], "deliver_subject": own["deliver_subject"], **READER}
        body = {"stream_name": entry["name"], "config": config}
        answer = await app.system.ask(f"CONSUMER.CREATE.{entry['name']}.{own['name']}", body)
        if "error" in answer:
            raise Refused(f"{own['name']}: {answer['error']}")


def consumers_of(picture):
    """Without their starts, and without pauses that are over."""
    return {
        name: {
            key: value
            for key, value in declared(info["config"]).items()
            if key not in _START and (key != "pause_until" or info.get("paused"))
        }
        for name, info in picture.consumers.items()
    }
