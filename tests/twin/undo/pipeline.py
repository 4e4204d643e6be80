# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Workers that carry numbered jobs along a line of streams, also while a backup runs."""

from __future__ import annotations

import asyncio
import contextlib
import json

import nats.errors

from servers import oracle

from ..account import HOUR
from ..case import Fault
from ..picture import is_queue
from ..system import PATIENCE, NotYet, until

_WORKER = "carrier"


class Pipeline:
    """`line`: the configurations of its streams. Job n is message n of the first. `fed`: the last job that it took."""

    def __init__(self, system, line):
        self._system, self._line = system, line
        self.names = [one["name"] for one in line]
        self.fed = self._arrived = 0
        self._stopping = False

    async def create(self):
        self._system.hidden |= set(self.names)
        for config in self._line:
            await self._system.ask(f"STREAM.CREATE.{config['name']}", config)
        for name in self.names[:-1]:
            await self._system.create_consumer(name, _WORKER, {"ack_policy": "explicit", "ack_wait": HOUR})

    async def mark(self):
        """Right before the backup: note up to which job all have reached the end. Returns the last job that was fed."""
        arrived = set(await self._jobs(self.names[-1]))
        self._arrived = min(set(range(1, len(arrived) + 2)) - arrived) - 1
        return self.fed

    async def delete(self):
        for name in self.names:
            await self._system.ask(f"STREAM.DELETE.{name}")

    async def _store(self, name, data):
        answer = json.loads((await self._system.request(f"{name}.job", data)).data)
        if "error" in answer:
            raise Fault("answers_differ", f"{name} of the {self._system.name} twin refuses a job: {answer}")

    async def _feed(self):
        await self._store(self.names[0], b"%d" % (self.fed + 1))
        self.fed += 1

    async def _carry(self, name, target):
        """Store the result, and then acknowledge. The last job first, so that some are finished above the floor."""
        subscription = await oracle.bind(self._system.client, name, _WORKER)
        while not self._stopping:
            with contextlib.suppress(nats.errors.TimeoutError, asyncio.TimeoutError):
                for message in reversed(await subscription.fetch(5, timeout=0.3)):
                    await self._store(target, message.data)
                    await self._system.request(message.reply, b"+ACK")
        await subscription.unsubscribe()

    async def _keep_feeding(self):
        while not self._stopping:
            await self._feed()
            await asyncio.sleep(0.004)

    @contextlib.asynccontextmanager
    async def running(self, *, feeds=True):
        self._stopping = False
        loops = [self._carry(*pair) for pair in zip(self.names, self.names[1:])]
        work = asyncio.gather(*loops, *([self._keep_feeding()] if feeds else []))
        try:
            yield
        finally:
            self._stopping = True
            await work

    async def restore(self, twins, first):
        """The workers are stopped. The application publishes to the last stream, which none of them reads."""
        end = self.names[-1]
        declared = {end: await first._system.picture(end)}
        if publisher := twins.publisher_among([end], declared, declared):
            publisher.keys = ["job"]
        options = {"path": twins.host.source, "set": "latest", "on_conflict": "replace", "safety_backup": False}
        result = await twins.module(
            "jetstream_account_restore", {**options, "streams": self.names}, publisher=publisher
        )
        if result.get("failed"):
            raise Fault("restore_red", result["msg"])
        self._system.forget()
        if publisher:
            publisher.require_stored(await self._system.picture(end), replaced=True)

    async def _finish(self, jobs):
        """Feed the jobs up to this one, and work until nothing is open. Returns those that have reached the end."""

        async def idle():
            for name in self.names[:-1]:
                end = (await self._system.ask(f"STREAM.INFO.{name}")).get("state", {}).get("last_seq")
                info = await self._system.ask(f"CONSUMER.INFO.{name}.{_WORKER}")
                if "error" in info or info["num_pending"] or info["num_ack_pending"]:
                    await self._give_back(name, info)
                    return NotYet(f"{name} ends at {end}, and has {info}")
                if info["delivered"]["stream_seq"] < end:
                    return NotYet(f"{name} ends at {end}, and has {info}")
            return True

        async with self.running(feeds=False):
            while self.fed < jobs:
                await self._feed()
            # On a busy machine the backup takes minutes, and the restore repeats the thousands of jobs from that time.
            what = f"the pipeline of the {self._system.name} twin finishes its jobs"
            await until(idle, "consumer_stuck", what, PATIENCE + jobs / 10)
        return set(await self._jobs(self.names[-1]))

    async def _give_back(self, name, info):
        """As the end of `ack_wait` would."""
        if info.get("num_ack_pending") and not info["num_pending"]:
            last = info["delivered"]
            for seq in range(info["ack_floor"]["stream_seq"] + 1, last["stream_seq"] + 1):
                await self._system.client.publish(
                    f"$JS.ACK.{name}.{_WORKER}.1.{seq}.{last['consumer_seq']}.1.0", b"-NAK"
                )

    async def _jobs(self, name):
        return [int(one.data) for one in (await self._system.picture(name)).messages.values() if one.data.isdigit()]

    async def judge(self, twins, first, backup, certain):
        """`certain`: the last job from before the backup. The jobs that the restored line never took are fed again."""
        head, jobs = await self._system.picture(self.names[0]), self.fed + 1
        passed = head.consumers[_WORKER]["delivered"]["stream_seq"]
        self.fed = max(passed, head.last_seq if head.queue else max(head.messages, default=0))
        twins.log.append(f"pipeline: {certain} jobs before the backup, {self.fed} in it, {jobs} in all")
        if self.fed < certain:
            raise Fault("messages_lost", f"{self.names[0]} ends at job {self.fed}, and had {certain} before the backup")
        warned = not backup.get("consistent") and "not_consistent" in backup["warning_kinds"]
        excused = warned and sum(map(is_queue, self._line)) > 1
        twins.outcomes.append(f"pipeline: {'not consistent' if excused else 'consistent'}")
        # Server bug `refused_consumer_stays`: no backup can know its position.
        silent = twins.case.servers > 1 and any(twins.first.system.has_refused(name) for name in twins.first.pictures)
        if warned and not (excused or silent or "stream_skipped" in backup["warning_kinds"]):
            raise Fault("backup_untrue", f"a line with at most one queue is not consistent: {backup.get('warnings')}")
        wanted, found = await asyncio.gather(first._finish(jobs), self._finish(jobs))
        # Only a job that was on its way during the backup can have slipped between two queues.
        wanted -= set(range(self._arrived + 1, jobs)) - found if excused else set()
        if wanted != found:
            raise Fault("work_lost", f"the jobs {sorted(wanted - found)[:20]} never reach {self.names[-1]}")
