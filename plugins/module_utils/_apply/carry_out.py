# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Carries out the plan for an account, and says how far it came."""

from __future__ import annotations

import asyncio
import dataclasses
import functools
import typing as t

from .._files.progress import meter
from .._nats.api import JetStream
from .._nats.errors import ConnectionLostError, NatsError, RequestTimeoutError
from .._nats.model import StreamInfo
from .._nats.session import Session
from .._state.normal import normal_stream
from .account import AccountPlan
from .claims import Claim
from .consumer import apply_consumer
from .consumer_losses import require_still_safe
from .consumer_plan import plan_step
from .consumer_record import Record, bridge_name, remove_consumer, stand_in
from .model import Applied, ConsumerPlan, StreamPlan
from .stream import carry_out_stream, plan_stream
from .unit import Unit

#: Streams that change at the same time.
_AT_ONCE = 8


@dataclasses.dataclass(frozen=True)
class Done:
    """One step of a plan. C(failure) is C(None) if it worked. Without C(tried), an earlier step failed.

    C(applied): the backup that was made, and warnings. C(begun): a part of it was done.
    """

    unit: Unit
    step: StreamPlan | ConsumerPlan
    tried: bool = True
    failure: Exception | None = None
    applied: Applied = dataclasses.field(default_factory=lambda: Applied(None))
    begun: bool = False

    @property
    def status(self) -> str:
        """C(done), C(failed) or C(not_done)."""
        if not self.tried:
            return "not_done"
        return "failed" if self.failure else "done"


async def carry_out(session: Session, plan: AccountPlan) -> list[Done]:
    """Do every step. After a failure, no other stream is begun. A later run does the rest."""
    slots, found, failed = asyncio.Semaphore(_AT_ONCE), [], asyncio.Event()

    async def one(unit: Unit) -> list[Done]:
        async with slots:
            return await _Work(session.js, unit).run(failed)

    for level in plan.levels:
        found += [done for results in await asyncio.gather(*map(one, level)) for done in results]
    return found


#: A part of a step. Its argument says that it was tried before, and that its answer was lost.
_Part = t.Callable[[bool], t.Awaitable[Applied]]


class _Work:
    """The steps of one unit. A step of the stream can have a part before its consumers change, and one after that."""

    def __init__(self, js: JetStream, unit: Unit) -> None:
        self._js, self._unit = js, unit
        self._live: StreamInfo | None = unit.stream.live

    async def run(self, failed: asyncio.Event) -> list[Done]:
        """Do the parts in their order, until one fails here or elsewhere."""
        unit = self._unit
        found = {id(step): Done(unit, step, tried=False) for step in unit.steps}
        for step, part in self._parts():
            before = found[id(step)]
            begun = before.begun or before.status == "done"
            if failed.is_set():
                found[id(step)] = before if before.failure else dataclasses.replace(before, tried=False, begun=begun)
                continue
            try:
                with meter.waiting(f"{unit.name}: {step.action}"):
                    applied = await self._do(part)
                found[id(step)] = Done(unit, step, applied=applied if applied != Applied(None) else before.applied)
            except (NatsError, OSError) as exc:
                failed.set()
                found[id(step)] = Done(unit, step, failure=exc, applied=before.applied, begun=begun)
        return list(found.values())

    def _parts(self) -> t.Iterator[tuple[StreamPlan | ConsumerPlan, _Part]]:
        unit = self._unit
        consumers = [one for one in unit.consumers if one.action != "none"]
        if unit.stream.action != "none":
            yield unit.stream, self._stream if unit.interim is None else self._prepare
        for step in consumers:
            yield step, functools.partial(self._consumer, step, first=step is consumers[0])
        if unit.bridges or (unit.gaps and consumers):
            yield consumers[-1] if consumers else unit.stream, self._end_bridges
        if unit.interim is not None:
            yield unit.stream, self._stream

    async def _do(self, part: _Part) -> Applied:
        try:
            return await part(False)
        except (ConnectionLostError, RequestTimeoutError):
            await self._js.resume()
            # Perhaps only the answer was lost, or a group was without a leader. So look again.
            return await part(True)

    async def _prepare(self, again: bool) -> Applied:
        js, unit = self._js, self._unit
        live = await js.find_stream(unit.name) if again else self._live
        plan = dataclasses.replace(unit.stream, action="update" if live else "create", live=live, wanted=unit.interim)
        self._live = (await carry_out_stream(js, plan, unit.rules)).info
        return Applied(None)

    async def _stream(self, again: bool) -> Applied:
        js, unit, plan = self._js, self._unit, self._unit.stream
        if unit.interim is not None:
            plan = dataclasses.replace(
                plan, action="update", live=await js.find_stream(unit.name) if again else self._live
            )
        elif again:
            live = await js.find_stream(unit.name)
            now = normal_stream(live.config, js.line) if live else None
            declared = unit.entry.declared(now) if unit.entry and plan.wanted else None
            plan = await plan_stream(js, unit.name, declared, unit.rules, live)
        return await carry_out_stream(js, plan, unit.rules)

    async def _consumer(self, step: ConsumerPlan, again: bool, *, first: bool) -> Applied:
        js, unit, plan = self._js, self._unit, step
        for one in unit.gaps if first else ():
            record = Record(one.created, Claim.of(one).maybe, one.config)
            await stand_in(js, step.stream, one.name, record, bridge_name(one.name))
        if not again:
            await require_still_safe(js, step, unit.claims, unit.rules)
        # A stream that was created again has new consumers. A work queue can have got jobs for a wider filter.
        refiltered = step.action == "update" and any(one.name == "filter_subjects" for one in step.changes)
        if again or unit.stream.action == "recreate" or (refiltered and step.stream.config["retention"] == "workqueue"):
            entry = (unit.entry.consumers or {}).get(step.name) if unit.entry else None
            rules = dataclasses.replace(unit.rules, complete=bool(entry and entry.complete))
            plan = await plan_step(
                js, await js.stream_info(unit.name), step.name, entry.declared if entry else None, rules
            )
        await apply_consumer(js, plan, unit.rules)
        return Applied(None, warnings=() if step.repeats else plan.repeated)

    async def _end_bridges(self, _again: bool) -> Applied:
        for name in sorted({*self._unit.bridges, *(bridge_name(one.name) for one in self._unit.gaps)}):
            await remove_consumer(self._js, self._unit.name, name)
        return Applied(None)
