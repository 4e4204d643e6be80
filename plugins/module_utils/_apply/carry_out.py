# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Carries out the plan for an account, and says how far it came."""

from __future__ import annotations

import asyncio
import dataclasses

from .._files.progress import meter
from .._nats.errors import ConnectionLostError, NatsError, RequestTimeoutError
from .._nats.session import Session
from .._state.normal import normal_stream
from .account import AccountPlan, Unit
from .consumer import ConsumerPlan, apply_consumer, plan_consumer
from .model import Applied, Rules, StreamPlan
from .stream import carry_out_stream, plan_stream

#: Streams that change at the same time.
_AT_ONCE = 8


@dataclasses.dataclass(frozen=True)
class Done:
    """One step of a plan. C(failure) is C(None) if it worked. Without C(tried), an earlier step failed.

    C(applied): the backup that was made, and warnings.
    """

    unit: Unit
    step: StreamPlan | ConsumerPlan
    tried: bool = True
    failure: Exception | None = None
    applied: Applied = dataclasses.field(default_factory=lambda: Applied(None))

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
            return await _carry_out(session, unit, failed)

    for level in plan.levels:
        found += [done for results in await asyncio.gather(*map(one, level)) for done in results]
    return found


async def _carry_out(session: Session, unit: Unit, failed: asyncio.Event) -> list[Done]:
    found = []
    for step in unit.steps:
        if failed.is_set():
            found.append(Done(unit, step, tried=False))
            continue
        try:
            with meter.waiting(f"{unit.name}: {step.action}"):
                found.append(Done(unit, step, applied=await _do(session, unit, step)))
        except (NatsError, OSError) as exc:
            failed.set()
            found.append(Done(unit, step, failure=exc))
    return found


async def _do(session: Session, unit: Unit, step: StreamPlan | ConsumerPlan) -> Applied:
    js = session.js
    try:
        if isinstance(step, StreamPlan):
            return await carry_out_stream(js, step, unit.rules)
        if unit.stream.action == "recreate":
            return await _again(session, unit, step)  # its consumers are new ones
        await apply_consumer(js, step, unit.rules)
        return Applied(None)
    except (ConnectionLostError, RequestTimeoutError):
        await js.resume()
        # Perhaps only the answer was lost, or a group was without a leader. So look again.
        return await _again(session, unit, step)


async def _again(session: Session, unit: Unit, step: StreamPlan | ConsumerPlan) -> Applied:
    js, entry = session.js, unit.entry
    if isinstance(step, StreamPlan):
        live = await js.find_stream(unit.name)
        now = normal_stream(live.config, js.line) if live else None
        declared = entry.declared(now) if entry and step.wanted else None
        return await carry_out_stream(js, await plan_stream(js, unit.name, declared, unit.rules, live), unit.rules)
    one = (entry.consumers or {}).get(step.name) if entry else None
    rules: Rules = dataclasses.replace(unit.rules, complete=bool(one and one.complete), force=one is None)
    info = await js.stream_info(unit.name)
    consumer = await plan_consumer(js, info, step.name, one.declared if one else None, rules)
    await apply_consumer(js, consumer, rules)
    return Applied(None)
