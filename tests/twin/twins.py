# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plays one case on two systems, and compares them after every step."""

from __future__ import annotations

import asyncio
import collections
import contextlib
import copy
import dataclasses
import random
from pathlib import Path

from servers.ansible import collections_path, run_module
from servers.oracle import OracleError

from .application import Application
from .case import Fault, Void, arguments
from .excuses import Excuses
from .host import BackupHost
from .inspector import Inspector, require_messages
from .losses import LOSSES
from .picture import SECOND, declared, differences, fields_of, filters_of, message_differences, origins
from .reasons import BACKUP, Scene
from .system import System, until
from .traffic import Publisher, Traffic, keys_for
from .verbs import VERBS

_CONVERTING = Path(__file__).parents[1] / "integration" / "converting.py"
READER = {"ack_policy": "flow_control"}


class Refused(Exception):
    """The servers do not take a stream of the case."""


@dataclasses.dataclass(frozen=True)
class Moment:
    """The second twin at one time. `result`: of the backup that was taken then. `ticked`: streams with timers then.

    A moment without a backup lies between those of `earlier` and `later`.
    """

    pictures: dict
    memories: dict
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
    """`loose`: streams whose past, as the judge has seen it, is not that of their twin. Their work is still compared.

    `reborn`: for each stream that was created again, the memories of its workers from before. `lost`: streams that a
    backup may miss. `incremental`: whether a backup can have increments. `backed_up`: each stream at its last backup.
    `traffic`: that of the last run which could change streams. `outcomes`: what happened, for the summary.
    """

    verbs = VERBS
    backup_rules = BACKUP
    busy_backup_mode = "auto"

    def __init__(self, case, directory, collections):
        self.case = case
        self.first, self.second = (
            Application(System(name, case.version, case.servers)) for name in ("first", "second")
        )
        self.host, self.inspector = BackupHost(self, directory), Inspector(self)
        self.traffic, self._busy_runs, self.outcomes = None, 0, []
        self.safety = str(directory / "safety")
        self.played_alone = []
        self.excuses = Excuses()
        self.loose, self.lost, self.reborn, self.incremental = set(), set(), {}, False
        self.backed_up, self._needless, self._judged = {}, [], {}
        self.log, self.complaints, self.blamed = [], [], ""
        self._saved, self.touched = set(), False
        # With the default environment, modules are forked from the same process as those of other tests.
        self._environment = {} if collections == collections_path() else {"PYTHONPATH": str(collections)}
        self._conversions = directory / "conversions"
        if case.converts:
            self._environment |= {"NATSOPS_PRELUDE": str(_CONVERTING), "NATSOPS_CONVERSIONS": str(self._conversions)}

    async def play(self):
        await self.each(lambda app: app.system.start())
        await self.each(self._create)
        try:
            await self.both(self.case.early)
        except Fault as fault:
            if self.touched:
                raise
            raise Void(f"before any module has run: {fault}") from fault
        await self.story()
        await self.inspector.check_safety_backups()
        if self._conversions.exists():
            self.outcomes += ["snapshots converted to V1"] * len(self._conversions.read_text().split())
        if self._needless:
            raise self._needless[0]

    async def story(self):
        if mode := self.busy_backup_mode:
            await self.busy_backup(mode)
        await self.verbs[self.case.verb["do"]][0](self, **arguments(self.case.verb))
        assert not self.second.apart, f"the verb has left out {self.second.apart}"
        await self.drain()
        await self.both(map(self._without_forgotten_id, self.case.after))
        await self.drain()

    def admit(self, rules, result, scene):
        """A needless warning fails the case only at its end, so that it hides no worse fault."""
        try:
            self.excuses.admit(rules, result, scene)
            if result.get("warnings") and not result.get("warning_details"):
                raise Fault("needless_warning", "the result has warnings, but none as data")
        except Fault as fault:
            self.log.append(str(fault))
            self._needless.append(fault)
        for name in self.second.pictures:
            for excuse in self.excuses.granted("jobs_stay", name):
                self.second.keeping |= {(name, consumer) for consumer in excuse.bound}
                self.loosen([name])

    async def admit_recovery(self, rules, result, scene):
        for now, was in scene.moved_positions():
            self.second.system.read_as(now, was)
        scene.now = await self.second.look()
        self.admit(rules, result, scene)

    def with_copies(self, names):
        found = set(names)
        for config in self.case.streams:
            found |= {config["name"] for entry in origins(config) if entry["name"] in found}
        return found

    def uncopied(self, names):
        return [name for name in names if self.with_copies([name]) == {name}]

    def loosen(self, names):
        """With their copies, and with the queues that they read."""
        found = self.with_copies(names)
        read = {entry["name"] for one in self.case.streams if one["name"] in found for entry in origins(one)}
        self.loose |= found | {name for name, one in self.first.pictures.items() if name in read and one.queue}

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

    async def suffer(self, losses=None):
        await self.second.wait_for_timers()
        for loss in self.case.losses if losses is None else losses:
            self.log.append(f"loss: {loss}")
            await LOSSES[loss["do"]](self, **arguments(loss))
            self.second.system.forget()
            await self.second.notice_loss()

    async def run(self, name, options, check=False):
        self.touched = True
        result = await asyncio.to_thread(run_module, name, options, check=check, env=self._environment, timeout=600)
        self.log.append(f"{name}: {result.get('msg')}")
        return result

    def publisher(self, names, system=None):
        """For one of these streams, if the case has traffic. Its copies must keep all messages too."""
        pictures = self.first.pictures
        names = [name for name in sorted(names) if name in pictures.keys() - self.loose and keys_for(pictures[name])]
        names = [name for name in names if all(_keeps_all(pictures, name, one) for one in self.with_copies([name]))]
        return self.publisher_among(names, self.second.pictures, pictures, system)

    def recovery_publisher(self, names, new, *others):
        """For one of these streams, which a restore or merge configures as in `new`. One with a loss comes first.

        It must keep the messages on both twins, and also as it is in the `others`.
        """
        states = (self.first.pictures, self.second.pictures, *others)
        names = [name for name in self.uncopied(sorted(names)) if _always_keeps(name, new[name], states)]
        hit = [name for name in names if any(one["stream"] == name for one in self.case.losses)]
        return self.publisher_among(hit or names, self.second.pictures, new)

    def publisher_among(self, names, old, new, system=None):
        """None without names or traffic. `old` and `new`: the streams before and after the run."""
        if not (names and self.case.traffic):
            return None
        self._busy_runs += 1
        seed = f"{self.case.traffic}-{self._busy_runs}"
        name = random.Random(f"stream {seed}").choice(names)
        return Publisher(system or self.second.system, old.get(name, new[name]), new[name], seed, self.log)

    async def run_observed(self, name, options, publisher, origin=None):
        """Run a module while `publisher` works, and note what it deletes. For a site module, that is on `origin`."""
        before = self.second.pictures
        self.traffic = traffic = Traffic(set(before), self.second.system.hidden, publisher)
        with contextlib.ExitStack() as stack:
            options = stack.enter_context(traffic.gated(options, None if origin else self.second.system))
            if origin and origin.client:
                options["origin"] = stack.enter_context(traffic.gated(options["origin"], origin))
            result = await self.run(name, options)
        self.outcomes += [f"busy {name.partition('_')[2]}"] if publisher else []
        if result.get("error") in (None, "stream_exists"):
            self.inspector.expect_safety_backups(result, before, traffic.deleted)
        return result

    async def catch_up(self, publisher, *, replaced=False):
        """The first twin gets the messages that the second has acknowledged. The second must still have them."""
        if not publisher:
            return
        second, before = self.second, self.first.pictures
        second.system.forget()
        for step in publisher.require_stored((await second.look()).get(publisher.stream), replaced=replaced):
            await self.first.do(step)
        await second.rest(before)

    async def busy_backup(self, mode):
        """A backup during which the application publishes has the stream as it was at one time of the run."""
        await self.moment()
        before = self.second.pictures
        publisher = self.publisher(name for name, one in before.items() if one.config["storage"] == "file")
        if not publisher:
            return
        name, backup = publisher.stream, await self.backup(mode, publisher)
        found = await self.inspector.from_set("backup_untrue", name, self.host.durable, backup.result["set"])
        end, live = max(found.last_seq, before[name].last_seq), backup.pictures[name]
        require_messages("backup_untrue", {seq: one for seq, one in live.messages.items() if seq <= end}, found)
        require_messages("backup_untrue", found.messages, live)
        self.compare()

    def forget_chains(self):
        """The next incremental backup may be a full one."""
        self._saved = set()

    async def module(self, name, options, *, connects=True, check=False, publisher=None):
        """Run a module of the collection against the second twin."""
        options = {**options, **(self.second.system.endpoint.connection() if connects else {}), "result_file": "none"}
        observed = connects and not check
        result = await (self.run_observed(name, options, publisher) if observed else self.run(name, options, check))
        for one in result.get("streams", ()):
            self.log.append(f"    {one['stream']} {one['status']} {one.get('reason', '')}")
        self.log += [f"    warning: {one}" for one in result.get("warning_details") or result.get("warnings", ())]
        return result

    async def backup(self, mode, publisher=None, **more):
        ticked = frozenset(name for name, one in self.second.pictures.items() if one.ticking)
        options = {**self.host.backup_options, "mode": mode, **more}
        result = await self.module("jetstream_account_backup", options, publisher=publisher)
        if result.get("failed"):
            raise Fault("backup_red", result["msg"])
        await self.catch_up(publisher)
        await self.host.after_backup(result, more.get("given_up", []))
        moving = ticked | self.with_copies([publisher.stream] if publisher else [])
        moment = dataclasses.replace(await self.moment(), result=result, ticked=ticked)
        self.admit(self.backup_rules, result, Scene(self, moment, moment.pictures, options))
        self.backed_up |= moment.pictures
        self.incremental |= mode != "full"
        for name, picture in moment.pictures.items():
            entry = moment.saved.get(name)
            if not entry and not (
                picture.config["storage"] == "memory" and "stream_skipped" in result["warning_kinds"]
            ):
                raise Fault("backup_untrue", f"{name} was left out")
            if entry and name not in moving and entry["messages"] != len(picture.messages):
                raise Fault("backup_untrue", f"{entry['messages']} messages of {name}, not {len(picture.messages)}")
            whole = entry and entry["status"] == "transferred" and "new_messages" not in entry
            if whole and mode == "incremental" and name in self._saved - self.lost and "warning_kinds" not in entry:
                raise Fault("no_increment", f"{name}: {entry.get('full_reason')}")
        self._saved |= set(moment.saved)
        return moment

    async def moment(self):
        await self.each(lambda app: app.wait_for_timers())
        return Moment(await self.second.look(), copy.deepcopy(self.second.memories))

    def compare(self):
        """The twins have the same streams, messages and consumers."""
        for name in sorted({*self.first.pictures, *self.second.pictures} - self.second.apart):
            if name not in self.first.pictures or name not in self.second.pictures:
                raise Fault("streams_differ", f"only one twin has {name}")
            wanted, found = self._pair(name)
            self._require_copied_once(name, found)
            if name in self.loose or wanted.ticking or found.ticking:
                continue
            if lines := message_differences(wanted, self._without_skip(wanted, found)):
                raise Fault("messages_differ", f"{name}: {'; '.join(lines[:6])}")
            self.require_shape(name, wanted, found)

    def _require_copied_once(self, name, picture):
        # Two lives of an origin can have markers, which have no data, at the same sequence.
        copies = collections.Counter(
            (*one.source, one.subject, one.header("KV-Operation"), one.data) for one in picture.messages.values()
        )
        for (origin, seq, *_content), count in copies.items():
            if origin and count > 1:
                what = f"{name}: {list(picture.messages.values())}"
                self.excuses.require("copied_twice", name, [seq], what, origin=origin)

    def require_shape(self, name, wanted, found):
        """Two pictures have the same configuration and consumers."""
        self.require_fields(name, wanted.config, found.config)
        self.require_consumers(name, wanted, found)
        if others := found.consumers.keys() - wanted.consumers.keys():
            raise Fault("consumers_differ", f"{name} has the consumers {sorted(others)}")

    def require_consumers(self, name, wanted, found):
        for consumer, config in consumers_of(wanted).items():
            if consumer not in found.consumers:
                raise Fault("consumers_differ", f"{name} lacks the consumer {consumer}")
            self.require_fields(name, config, consumers_of(found)[consumer], consumer)

    def require_fields(self, name, wanted, found, consumer=None):
        wanted, found = fields_of(wanted), fields_of(found)
        odd = [key for key in {*wanted, *found} if wanted.get(key) != found.get(key)]
        what = f"{name}{f' > {consumer}' if consumer else ''}: {'; '.join(differences('field', wanted, found))}"
        self.excuses.require("consumers_differ" if consumer else "configs_differ", name, odd, what, consumer)

    def _without_skip(self, wanted, found):
        """Server bug `mirror_skips_on_connect`. Only a filter lets a mirror lag behind the start of its origin."""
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
        own, held = copy.deepcopy(self.second.memories[stream, consumer]), self._readable(stream, consumer)
        config, had = self.second.pictures[stream].consumers[consumer]["config"], own.seen
        wanted = await self.drain_first(stream, consumer)
        # A job that comes again ends as it did before. So the twins are equal again afterwards.
        found = await self.second.drain(stream, consumer, lambda seq: seq in first.finished or seq not in first.seen)
        self.log.append(f"drained {stream} > {consumer}: {[one.seq for one in found]}")
        what = describe_drain(stream, consumer, wanted, found)
        if stream in self.loose:
            # A counter can have the same value twice. What an earlier drain has judged does not count.
            fresh = (one.content() for seq, one in held.items() if seq > self._judged.get((stream, consumer), 0))
            same = {(one.subject, one.data) for one in fresh}
            if not self.second.pictures[stream].consumers[consumer].get("paused"):
                self._judged[stream, consumer] = self.second.pictures[stream].last_seq
            got = {(one.subject, one.data) for one in found}
            done = own.finished if config["max_deliver"] < 0 and config["ack_policy"] == "explicit" else had
            got |= {(held[seq].content().subject, held[seq].content().data) for seq in done if seq in held}
            if any((one.subject, one.data) in same - got for one in wanted):
                raise Fault("work_lost", what)
            return
        require_work(stream, consumer, wanted, found, had)
        extra = {one.seq for one in set(found) - set(wanted)}
        if extra - had:
            raise Fault("work_invented", f"{what}, and it never had {sorted(extra - had)}")
        self.excuses.require("work_again", stream, extra, what, consumer)

    def _readable(self, stream, consumer):
        """The messages of the second twin that a consumer can get: none before the start that the application gave."""
        info = self.first.pictures[stream].consumers.get(consumer)
        start = info["config"].get("opt_start_seq", 0) if info else 0
        return {seq: one for seq, one in self.second.pictures[stream].messages.items() if seq >= start}

    async def renew(self, names):
        """Follow the advice for copies that would miss messages: take their work, delete them, create them again."""
        names = self.with_copies(names)
        self.loosen(names)
        configs = [one for one in self.case.streams if one["name"] in names]
        for name in names:
            for consumer in self.second.pictures[name].consumers:
                await self._drain(name, consumer)
        self.second.apart.clear()
        if configs:
            self.log.append(f"created again: {sorted(names)}")
            await self.each(lambda app: _renew(app, configs))

    def tally(self):
        """How strictly each stream was compared after the verb, and which warnings have excused something."""
        streams = [f"streams {'loose' if name in self.loose else 'equal'}" for name in self.first.pictures]
        streams += [*self.outcomes, f"repository {self.case.repository}"]
        return streams + [f"excused by {one.code}/{one.cause}" for one in self.excuses.used]

    def _without_forgotten_id(self, step):
        """Server bug `removed_id_forgotten`."""
        if "message_id" not in step or step["stream"] not in self.second.pictures:
            return step
        held = {one.header("Nats-Msg-Id") for one in self.second.pictures[step["stream"]].messages.values()}
        sent = {one.get("message_id") for one in (*self.case.early, *self.case.middle, *self.case.away)}
        forgot = step["stream"] in self.loose or step["message_id"] in sent - held
        return {key: value for key, value in step.items() if key != "message_id"} if forgot else step


def describe_drain(stream, consumer, wanted, found):
    return f"{stream} > {consumer} delivers {[one.seq for one in found]} instead of {[one.seq for one in wanted]}"


def require_work(stream, consumer, wanted, found, had):
    """A drain has all messages of its twin. Those that the worker never `had` come in order; redeliveries have none."""
    what = describe_drain(stream, consumer, wanted, found)
    sides = [{one.seq: one for one in side} for side in (wanted, found)]
    if sides[0].keys() - sides[1].keys():
        raise Fault("work_lost", what)
    if odd := [one for one in found if sides[0].get(one.seq, one) != one]:
        raise Fault("work_differs", f"{stream} > {consumer} delivers {odd[0]} instead of {sides[0][odd[0].seq]}")
    new = sides[0].keys() - had
    if [seq for seq in sides[0] if seq in new] != [seq for seq in sides[1] if seq in new]:
        raise Fault("work_reordered", what)


def _keeps_all(pictures, origin, name):
    """Whether a stream ends up the same, however fast it copies."""
    copy = pictures.get(name)
    return name == origin or not copy or not (copy.queue or pictures[origin].queue or copy.config["max_age"] == SECOND)


def _always_keeps(name, new, states):
    """A rollup that a source delivers during the run would remove new messages."""
    keys, rolls_up = set(keys_for(new)), origins(new.config) and new.config["allow_rollup_hdrs"]
    return keys and not rolls_up and all(keys <= set(keys_for(one[name])) for one in states if name in one)


async def _renew(app, configs):
    for config in reversed(configs):
        await app.system.ask(f"STREAM.DELETE.{config['name']}")
    for config in configs:
        for entry in (one for one in origins(config) if "consumer" in one):
            await app.system.ask(f"CONSUMER.DELETE.{entry['name']}.{entry['consumer']['name']}")
            await create_reader(app, entry)
        await app.system.ask(f"STREAM.CREATE.{config['name']}", config)
        await reach_origins(app, config["name"])
    app.system.forget()
    await app.connect_copies()


async def reach_origins(app, stream):
    """For a while, the origins still show the consumers of the deleted copy as connected."""

    async def reached():
        info = await app.system.ask(f"STREAM.INFO.{stream}")
        if "error" in info:
            return False
        links = [one for one in (info.get("mirror"), *info.get("sources", ())) if one]
        heard = [one for one in links if (one["active"] >= 0 and not one["lag"]) or one["name"] in app.apart]
        return len(heard) == len(origins(info["config"]))

    await until(reached, "copy_cut_off", f"the new {stream} reaches its origins")


async def create_reader(app, entry):
    """A copy can read through a consumer that the user has made for it."""
    if own := entry.get("consumer"):
        config = {"durable_name": own["name"], "deliver_subject": own["deliver_subject"], **READER}
        body = {"stream_name": entry["name"], "config": config}
        answer = await app.system.ask(f"CONSUMER.CREATE.{entry['name']}.{own['name']}", body)
        if "error" in answer:
            raise Refused(f"{own['name']}: {answer['error']}")


def consumers_of(picture):
    """Their configurations, without pauses that are over."""
    return {
        name: {
            key: value for key, value in declared(info["config"]).items() if key != "pause_until" or info.get("paused")
        }
        for name, info in picture.consumers.items()
    }
