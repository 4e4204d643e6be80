# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plays two rounds of backup, loss and recovery. After each, the twins are equal in everything."""

from __future__ import annotations

import collections
import copy
from dataclasses import replace

from ..case import Fault, arguments
from ..reasons import ORDINARY_BACKUP, ORDINARY_MERGE, ORDINARY_RESTORE, Scene
from ..twins import Twins
from ..verbs import verb

VERBS = {}
_CHOICES = {"mode": ("full", "incremental"), "restart": ("at once", "later")}
_RARELY = (False, False, False, True)


class OrdinaryTwins(Twins):
    """`taken`: what the workers of the second twin got between a loss and its merge. `requested`: what `redeliver` may
    repeat. `declared_twice`: streams that were declared again before they had a consumer.
    """

    verbs = VERBS
    backup_rules = ORDINARY_BACKUP

    def __init__(self, case, directory, collections_path):
        super().__init__(case, directory, collections_path)
        self.taken, self.requested, self.declared_twice, self._round = {}, {}, set(), 0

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

    async def _play_round(self, how, mode, restart, **options):
        await self.both(self.steps("middle"))
        backup = await self.backup(mode)
        if self._round > 1:
            await self._prune(backup)
        await VERBS[how][0](self, backup, **options)
        self.lost, self.reborn, self._saved = set(), {}, set()
        await self._remove_starts()
        await self.each(lambda app: self.declare(app, "create"))
        for name, picture in self.first.pictures.items():
            self.require_shape(name, picture, self.second.pictures[name])
        await self.each(lambda app: self.declare(app, "update"))
        await (self._restart() if restart == "at once" else self.each(lambda app: app.connect_copies()))
        await self.drain()
        self.excuses.revoke("work_again")
        await self.both(self.steps("after"))
        if restart == "later":
            await self._restart()
        if self._round > 1:
            await self.drain()

    async def _prune(self, backup):
        """Everything was recovered, so no older set needs protection."""
        result = await self.run("jetstream_backup_prune", {"path": self.repository, "keep_last": 1})
        if result.get("failed") or [one["set"] for one in result["kept"]] != [backup.result["set"]]:
            raise Fault("prune_untrue", f"{result.get('msg')} It keeps {result.get('kept')}")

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

    async def recover(self, backup, rules, **options):
        """The pictures that this leaves are from before the application declares anything."""
        options |= {"path": self.repository, "safety_path": self.safety, "set": backup.result["set"]}
        before = await self.second.look()
        result = await self.module("jetstream_account_restore", options)
        if result.get("failed"):
            raise Fault("restore_red", result["msg"])
        self.second.system.forget()
        self.second.apart.clear()
        await self.second.look()
        self.admit(rules, result, Scene(self, backup, before, options))
        self.second.memories = copy.deepcopy(self.first.memories)
        self.second.history.clear()
        self.second.ends.clear()
        for name, saved in backup.pictures.items():
            now = self.second.pictures.get(name)
            if not now:
                raise Fault("streams_differ", f"{name} is missing")
            if any(now.messages.get(seq, one).time != one.time for seq, one in saved.messages.items()):
                raise Fault("messages_differ", f"{name}: the messages have other times than in the backup")

    async def _drain(self, stream, consumer):
        wanted = collections.Counter(await self.drain_first(stream, consumer))
        came = self.taken.pop((stream, consumer), []) + await self.second.drain(stream, consumer, lambda seq: True)
        found = collections.Counter(came)
        what = f"{stream} > {consumer} delivers {[one.seq for one in came]} instead of {[one.seq for one in wanted]}"
        self.log.append(f"drained {stream} > {consumer}: {[one.seq for one in came]}")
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
    if noticed_late and twins.second.pictures:
        twins.lost = backup.pictures.keys() - twins.second.pictures.keys()
        await twins.backup("incremental")
        await twins.run("jetstream_backup_prune", {"path": twins.repository, "keep_last": 1})
    await twins.recover(backup, ORDINARY_RESTORE)


@verb(1, VERBS, **_CHOICES)
async def replacement(twins, backup):
    await twins.alone(twins.steps("late"))
    await twins.suffer(twins.steps("losses"))
    await twins.recover(backup, ORDINARY_RESTORE, on_conflict="replace")


@verb(1, VERBS, **_CHOICES, busy=(False, True), noticed_late=_RARELY)
async def merge(twins, backup, busy, noticed_late):
    """The application goes on after the loss. `busy`: so do its workers."""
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
        twins.lost = set(reborn)
        await twins.backup("incremental")
    live = second.pictures
    # What a limit has removed on the first twin stays out, and that needs consent.
    with_limits = {
        one["name"] for one in twins.case.streams if "max_msgs" in one or one.get("max_msgs_per_subject", 0) > 1
    }
    limited = bool(with_limits)
    await twins.recover(backup, ORDINARY_MERGE, on_conflict="merge", allow_data_loss=limited)
    # The operator follows the warning about skipped work, so in the end none may be lost.
    if skipped := [name for name in live if twins.excuses.granted("work_lost", name)]:
        twins.excuses.revoke("work_lost")
        await twins.recover(
            backup, ORDINARY_MERGE, on_conflict="merge", redeliver=True, allow_data_loss=limited, streams=skipped
        )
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
