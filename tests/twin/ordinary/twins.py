# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plays two rounds of backup, loss and recovery. After each, the twins are equal in everything."""

from __future__ import annotations

import collections
import copy
from dataclasses import replace

from ..case import Fault, arguments
from ..inspector import require_messages
from ..reasons import ORDINARY_BACKUP, ORDINARY_MERGE, ORDINARY_RESTORE, Scene
from ..twins import Twins, describe_drain, require_work
from ..verbs import verb

VERBS = {}
_CHOICES = {"mode": ("full", "incremental"), "restart": ("at once", "later"), "new_host": (False, True)}
_RARELY = (False, False, False, True)


class OrdinaryTwins(Twins):
    """`taken`: what the workers of the second twin got between a loss and its merge. `requested`: what `redeliver` may
    repeat. `declared_twice`: streams that were declared again before they had a consumer. `unlogged`: queues and
    buckets that an apply has recreated, or that were merged from the off-site copy. No merge log in the repository
    shows that they have their messages.
    """

    verbs = VERBS
    backup_rules = ORDINARY_BACKUP

    def __init__(self, case, directory, collections_path):
        super().__init__(case, directory, collections_path)
        self.taken, self.requested, self.declared_twice, self._round = {}, {}, set(), 0
        self.unlogged = set()

    def steps(self, phase):
        steps = (dict(one) for one in getattr(self.case, phase))
        return [one for one in steps if one.pop("round") == self._round]

    async def story(self):
        first = dict(self.case.verb)
        second = first.pop("then")
        if first["mode"] == "incremental":
            await self.backup("incremental")
        for one in (first, second):
            self._round += 1
            await self._play_round(one["do"], **arguments(one))
        await self.backup(second["mode"])

    async def _play_round(self, how, mode, restart, new_host=False, **options):
        await self.busy_backup(mode)
        await self.both(self.steps("middle"))
        backup = await self.backup(mode)
        if doubted := sorted(self.unlogged & self.host.unproven):
            backup = await self.backup(mode, given_up=doubted)
        if self._round > 1:
            await self._prune(backup)
        self.host.source = self.host.repository
        if new_host:
            await self.host.replace()
        repeat = await VERBS[how][0](self, backup, **options)
        self.lost, self.reborn = set(), {}
        self.forget_chains()
        await self._remove_starts()
        await self.each(lambda app: self.declare(app, "create"))
        for name, picture in self.first.pictures.items():
            self.require_shape(name, picture, self.second.pictures[name])
        await self.each(lambda app: self.declare(app, "update"))
        await (self._restart() if restart == "at once" else self.each(lambda app: app.connect_copies()))
        await self.drain()
        self.excuses.revoke("work_again")
        if repeat:
            await self._repeat(backup, repeat)
        await self.both(self.steps("after"))
        if restart == "later":
            await self._restart()
        if self._round > 1:
            await self.drain()

    async def _prune(self, backup):
        """Everything was recovered, so no older set needs protection."""
        for path, kept in (await self.host.prune()).items():
            if kept != [backup.result["set"]]:
                raise Fault("prune_untrue", f"{path} keeps {kept}")

    async def scheduled_job(self, backup, names):
        """A backup, its copy and a prune, while these streams lack messages. Those must remain restorable."""
        self.lost = set(names)
        await self.backup("incremental")
        missing = {name: self.missing(name, backup) for name in sorted(names)}
        # Nothing protects the backup of a purged stream, and the operator still needs it.
        if any(missing.values()) or self.lost - self.second.pictures.keys():
            await self.host.prune()
        for name in filter(missing.get, missing):
            found = await self.inspector.from_set("backup_lost", name, self.host.durable, backup.result["set"])
            require_messages("backup_lost", missing[name], found)
            self.outcomes.append("protected sets restored")

    def missing(self, name, backup):
        """The messages of a backup that only the first twin has."""
        live = self.second.pictures.get(name)
        held, wanted = live.messages if live else {}, self.first.pictures[name].messages
        return {
            seq: one for seq, one in backup.pictures[name].messages.items() if seq in wanted and held.get(seq) != one
        }

    async def _repeat(self, backup, options):
        """The workers have finished all jobs. The same merge returns none, also from a copy on another host."""
        await self.host.copy()
        options |= {"path": self.host.durable, "safety_path": f"{self.safety}-other", "set": backup.result["set"]}
        result = await self.module("jetstream_account_restore", options)
        if result.get("failed") or result["changed"]:
            raise Fault("second_run", result["msg"])

    async def _remove_starts(self):
        """Follow the warning about `opt_start_seq`: remove it once the stream has copied a new message."""
        for config in self.case.streams:
            if granted := self.excuses.granted("configs_differ", config["name"]):
                await self.second.connect_copies()
                await self.drain()
                step = {"do": "publish", "key": "a", "text": f"new{self._round}"}
                await self.both({**step, "stream": one.warning.origin} for one in granted)
                await self.second.system.ask(f"STREAM.UPDATE.{config['name']}", config)
                await self.second.look()
        self.excuses.revoke("configs_differ")

    async def _restart(self):
        self.log.append("the servers restart")
        await self.each(lambda app: app.system.restart())
        await self.each(lambda app: app.connect_copies())

    async def declare(self, app, action):
        """As an application does at each start, with the configurations that it has always sent."""
        requests = [(f"STREAM.{action.upper()}.{one['name']}", one) for one in self.case.streams]
        for step in (one for one in self.case.early if one["do"] == "join"):
            stream, name = step["stream"], step["consumer"]
            body = {"stream_name": stream, "config": {"durable_name": name, **step["config"]}, "action": action}
            requests.append((f"CONSUMER.CREATE.{stream}.{name}", body))
        for subject, body in requests:
            if "error" in (answer := await app.system.ask(subject, body)):
                found = app.pictures[subject.split(".")[2]].config
                own = {name: found.get(name) for name in ("metadata", "sources")}
                raise Fault("declaration_fails", f"{subject} ({action}): {answer['error']}. The stream has {own}")

    async def recover(self, backup, rules, busy, **options):
        options |= {"path": self.host.source, "safety_path": self.safety, "set": backup.result["set"]}
        await self.change("jetstream_account_restore", options, backup, rules, busy)

    async def change(self, module, options, backup, rules, busy):
        """Run a module while the application publishes to one of the streams in `busy`."""
        before, publisher = dict(await self.second.look()), self.publisher(busy)
        result = await self.module(module, options, publisher=publisher)
        if result.get("failed"):
            raise Fault("restore_red", result["msg"])
        if last := publisher and self.traffic.deleted.get(publisher.stream):
            before[publisher.stream] = replace(last, config=before[publisher.stream].config)
        self.second.system.forget()
        self.second.apart.clear()
        await self.second.look()
        self.admit(rules, result, Scene(self, backup, before, options))
        self.second.memories = copy.deepcopy(self.first.memories)
        self.second.history.clear()
        self.second.ends.clear()
        await self.catch_up(publisher, replaced=options.get("on_conflict") == "replace")
        for name in options.get("streams", backup.pictures):
            saved, now = backup.pictures[name], self.second.pictures.get(name)
            if not now:
                raise Fault("streams_differ", f"{name} is missing")
            if any(now.messages.get(seq, one).time != one.time for seq, one in saved.messages.items()):
                raise Fault("messages_differ", f"{name}: the messages have other times than in the backup")

    async def _drain(self, stream, consumer):
        # What the worker took before a merge has overtaken the restored messages.
        had = self.first.memories[stream, consumer].seen | {one.seq for one in self.taken.get((stream, consumer), ())}
        wanted = collections.Counter(await self.drain_first(stream, consumer))
        came = self.taken.pop((stream, consumer), []) + await self.second.drain(stream, consumer, lambda seq: True)
        found = collections.Counter(came)
        what = describe_drain(stream, consumer, wanted, came)
        self.log.append(f"drained {stream} > {consumer}: {[one.seq for one in came]}")
        require_work(stream, consumer, wanted, came, had)
        if wanted - found:
            raise Fault("work_lost", what)
        again = {one.seq for one in found - wanted} - self.requested.pop((stream, consumer), set())
        self.excuses.require("work_again", stream, again, what, consumer)
        self.second.memories[stream, consumer].finished |= {one.seq for one in came}
        self.second.memories[stream, consumer].seen |= {one.seq for one in came}


@verb(1, VERBS, **_CHOICES, noticed_late=_RARELY)
async def restore(twins, backup, noticed_late):
    """`noticed_late`: the scheduled backup and its prune run between the loss and the recovery."""
    await twins.suffer(twins.steps("losses"))
    gone = backup.pictures.keys() - twins.second.pictures.keys()
    if noticed_late and twins.second.pictures:
        await twins.scheduled_job(backup, gone)
    await twins.recover(backup, ORDINARY_RESTORE, twins.uncopied(gone))


@verb(1, VERBS, **_CHOICES)
async def replacement(twins, backup):
    await twins.alone(twins.steps("late"))
    await twins.suffer(twins.steps("losses"))
    await twins.recover(backup, ORDINARY_RESTORE, twins.uncopied(backup.pictures), on_conflict="replace")


@verb(1, VERBS, **_CHOICES)
async def recreation(twins, backup):
    """An apply takes back a change that needs a new stream."""
    await twins.alone(twins.steps("late"))
    if names := [one["stream"] for one in twins.steps("late")]:
        declared = {"streams": [{"name": name, "deny_purge": False} for name in names], "purge_unset": False}
        options = {"declared": declared, "recreate": "backup", "backup_path": twins.safety}
        await twins.change("jetstream_account_apply", options, backup, ORDINARY_RESTORE, names)
        twins.unlogged |= {name for name in names if _turns_over(backup.pictures[name])}


def _turns_over(picture):
    return bool(picture.messages) and (picture.queue or picture.config["max_msgs_per_subject"] > 0)


@verb(2, VERBS, **_CHOICES, busy=(False, True), noticed_late=(False, True), in_parts=(False, True, True))
async def merge(twins, backup, busy, noticed_late, in_parts=False):
    """The application goes on after the loss. `busy`: so do its workers. Returns the options that repeat the merge.

    `in_parts`: a recreated stream first gets only its newest lost message back, and the scheduled job runs.
    """
    second, reborn = twins.second, twins.reborn
    await twins.suffer(twins.steps("losses"))
    # A backup without messages has nothing to merge, so the stream keeps its new sequences. Its twin begins again too.
    drained = {name for name in reborn if not backup.pictures[name].messages}
    twins.declared_twice |= set(reborn)
    for name in drained:
        await twins.first.system.ask(f"STREAM.DELETE.{name}")
    for app, names in ((twins.first, drained), (second, reborn)):
        await twins.declare(app, "create")
        app.system.forget()
        app.apart.clear()
        for key in [key for key in app.memories if key[0] in names]:
            del app.memories[key]
        await app.rest({})
    for step in twins.steps("away"):
        twins.log.append(f"away: {step} -> {await twins.each(lambda app, step=step: app.do(step))}")
    for name, picture in second.pictures.items() if busy else ():
        offset = backup.pictures[name].last_seq if name in reborn.keys() - drained else 0
        for consumer in picture.consumers:
            came = await second.drain(name, consumer, lambda seq: True)
            twins.taken[name, consumer] = [replace(one, seq=one.seq + offset) for one in came]
    await second.rest(second.pictures)
    if noticed_late:
        await twins.scheduled_job(backup, reborn)
    live = second.pictures
    # What a limit has removed on the first twin stays out, and that needs consent.
    with_limits = {
        one["name"] for one in twins.case.streams if "max_msgs" in one or one.get("max_msgs_per_subject", 0) > 1
    }
    options = {"on_conflict": "merge", "allow_data_loss": bool(with_limits)}
    if in_parts and (name := next((one for one in sorted(reborn) if twins.missing(one, backup)), None)):
        since = max(twins.missing(name, backup))
        await twins.recover(backup, ORDINARY_MERGE, [name], **options, streams=[name], since=since)
        await twins.scheduled_job(backup, reborn)
    await twins.recover(backup, ORDINARY_MERGE, live, **options)
    if twins.host.source != twins.host.repository:
        twins.unlogged |= {name for name in reborn if _turns_over(backup.pictures[name])}
    # The operator follows the warning about skipped work, so in the end none may be lost.
    if skipped := [name for name in live if twins.excuses.granted("work_lost", name)]:
        twins.excuses.revoke("work_lost")
        await twins.recover(backup, ORDINARY_MERGE, skipped, **options, redeliver=True, streams=skipped)
        for name in skipped:
            returned = backup.pictures[name].messages.keys() - live[name].messages.keys()
            twins.requested |= {(name, consumer): returned for consumer in live[name].consumers}
    # A set stays protected while limits keep some of its messages out, until the operator accepts that loss.
    partial = [
        name
        for name in twins.lost & with_limits
        if backup.pictures[name].messages.keys() - second.pictures[name].messages.keys()
    ]
    if partial:
        await twins.backup("full", given_up=sorted(partial))
    # In a queue that had lost nothing, no merge can tell finished jobs from purged ones.
    hit = sorted({one["stream"] for one in twins.steps("losses")} - drained)
    return hit and {**options, "streams": hit}
