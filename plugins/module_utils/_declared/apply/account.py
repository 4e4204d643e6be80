# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Makes an account as declared: one plan for everything, checked before anything is touched, then the requests."""

from __future__ import annotations

import asyncio
import dataclasses
import functools
import typing as t

from ..._base.progress import meter
from ..._nats.api import JetStream
from ..._nats.errors import ConnectionLostError, NatsError, OptionsError, RequestTimeoutError
from ..._nats.listing import AT_ONCE
from ..._nats.metadata import has_note
from ..._nats.model import Json, StreamInfo, StreamState
from ..._nats.normal import normal_stream
from ..._nats.session import Session
from ..._repository.errors import BackupError
from ..._restore.live.claims import Claim
from ..._restore.live.consumer_record import Record, bridge_name, stand_in
from ..._restore.live.consumers import remove_consumer, wait_for_assignment_check
from ..._restore.live.reservation import DISPOSABLE, end_reservation, reserved_for
from ..._restore.origins.sources import origins
from ..account import DeclaredAccount, DeclaredStream
from ..buckets import in_bucket_words
from ..declaration import request, wanted_stream
from ..live import LiveAccount, LiveStream
from .consumer import apply_consumer, plan_step, unplanned_warnings
from .consumer_checks import require_still_safe
from .model import Applied, ConsumerPlan, Rules, StreamPlan
from .order import Takers, gained, sequence
from .stream import carry_out_stream, plan_stream
from .unit import PlannedApi, Unit, UnitPlanner

#: Streams that change at the same time.
_AT_ONCE = 8
#: A part of a step. Its argument says that it was tried before, and that its answer was lost.
_Part = t.Callable[[bool], t.Awaitable[Applied]]


@dataclasses.dataclass(frozen=True)
class AccountPlan:
    """`levels`: units that can change at the same time, in order. `refusals`: why nothing may be done.

    `extra`: names of streams, and of consumers as `stream > name`, that nobody declared. `pruned` says whether they
    are deleted.
    """

    levels: tuple[tuple[Unit, ...], ...]
    refusals: tuple[BackupError | OptionsError, ...]
    extra: tuple[str, ...]
    pruned: bool
    #: Streams that a killed run has deleted for good, and whose subjects are still reserved.
    reserved: tuple[str, ...] = ()

    @property
    def units(self) -> list[Unit]:
        """All units, in order."""
        return [unit for level in self.levels for unit in level]


async def plan_account(
    js: JetStream, declared: DeclaredAccount, live: LiveAccount, rules: Rules, *, prune: bool
) -> AccountPlan:
    """Compare everything, and decide. Changes nothing."""
    return await _Planner(js, declared, live, rules, prune).plan()


class _Planner:
    def __init__(self, js: JetStream, declared: DeclaredAccount, live: LiveAccount, rules: Rules, prune: bool) -> None:
        self._js, self._declared, self._live, self._rules, self._prune = js, declared, live, rules, prune
        self._now = {name: normal_stream(one.info.config, js.line) for name, one in live.streams.items()}
        self._refusals: list[BackupError | OptionsError] = []
        self._extra: list[str] = []
        self._configs: dict[str, Json] = {}
        self._slots = asyncio.Semaphore(AT_ONCE)
        disposable = {reserved_for(one) for one in live.others if has_note(one.config, DISPOSABLE)}
        self._disposable = disposable - {"", *(one.name for one in live.others)}

    async def plan(self) -> AccountPlan:
        wanted = {name: config for name, one in self._declared.streams.items() if (config := self._wanted(one))}
        surplus = [name for name in self._live.streams if name not in self._declared.streams]
        self._extra += surplus
        levels, wrong = sequence(wanted, self._now)
        self._refusals += [BackupError(text, error="subject_overlap") for text in wrong]
        early, late = self._deletions(surplus, wanted) if self._prune else ([], [])
        kept = [] if self._prune else surplus
        self._configs = wanted
        js = PlannedApi(self._js, await self._js.call("INFO"), self._planned(wanted, kept))
        found = []
        for level in (*early, *levels, *late):
            units = await asyncio.gather(*(self._unit(js, name) for name in level))
            found.append(tuple(unit for unit in units if unit is not None))
        reserved = tuple(self._disposable - self._live.streams.keys())
        return AccountPlan(tuple(found), tuple(self._refusals), tuple(sorted(self._extra)), self._prune, reserved)

    def _wanted(self, entry: DeclaredStream) -> Json | None:
        """The configuration that a stream will have. `None` if the declaration is impossible."""
        now = self._now.get(entry.name)
        try:
            return wanted_stream(entry.name, entry.declared(now), now, self._js.line, complete=entry.complete)
        except OptionsError as exc:
            self._refusals.append(OptionsError(f"{entry.label}: {exc}"))
            return None

    def _planned(self, wanted: t.Mapping[str, Json], kept: t.Iterable[str]) -> dict[str, StreamInfo]:
        found = {info.name: info for info in self._live.others if reserved_for(info) not in self._disposable}
        found.update({name: self._live.streams[name].info for name in kept})
        for name, config in wanted.items():
            there = self._live.streams.get(name)
            state, created = (there.info.state, there.info.created) if there else (StreamState(), "")
            found[name] = StreamInfo(request(config), state, created)
        return found

    def _deletions(
        self, surplus: t.Sequence[str], wanted: t.Mapping[str, Json]
    ) -> tuple[list[list[str]], list[list[str]]]:
        """The streams to delete before and after all else, copies before their origins."""
        needed = {origin: name for name, config in wanted.items() for origin in origins(config)}
        for name in surplus:
            if name in needed:
                text = (
                    f"stream {name} is not declared, but {needed[name]} mirrors or sources it. Declare both "
                    "streams or neither."
                )
                self._refusals.append(BackupError(text, error="stream_in_use"))
        there = {name: self._now[name] for name in surplus}
        levels = sequence(there, {})[0][::-1]
        new = [subject for name, config in wanted.items() for subject in gained(config, self._now.get(name))]
        first = Takers(there).of(new)
        return [[n for n in level if n in first] for level in levels], [
            [n for n in level if n not in first] for level in levels
        ]

    async def _unit(self, js: PlannedApi, name: str) -> Unit | None:
        entry, live = self._declared.streams.get(name), self._live.streams.get(name)
        async with self._slots:
            try:
                return await (self._declared_unit(js, entry, live) if entry else self._deleted_unit(js, name, live))
            except (BackupError, OptionsError) as exc:
                self._refuse(exc, entry)
                return None

    def _refuse(self, exc: BackupError | OptionsError, entry: DeclaredStream | None) -> None:
        if entry is not None and entry.kind is not None:
            exc.message = in_bucket_words(entry.kind, str(entry.given["bucket"]), str(exc))
            exc.args = (exc.message,)
        self._refusals.append(exc)

    async def _deleted_unit(self, js: PlannedApi, name: str, live: LiveStream | None) -> Unit:
        # The user has confirmed the number of all that is deleted.
        rules = dataclasses.replace(self._rules, force=True)
        return Unit(name, None, rules, await plan_stream(js, name, None, rules, live.info if live else None))

    async def _declared_unit(self, js: PlannedApi, entry: DeclaredStream, live: LiveStream | None) -> Unit:
        there = live.consumers if live and entry.consumers is not None else {}
        surplus = sorted(name for name in there if name not in (entry.consumers or {}))
        self._extra += [f"{entry.name} > {name}" for name in surplus]
        planner = UnitPlanner(
            js, entry, live, self._configs[entry.name], self._rules, lambda exc: self._refuse(exc, entry)
        )
        return await planner.plan(surplus if self._prune else ())


# ------------------------------------------------------------
# Carries out the plan for an account, and says how far it came.


@dataclasses.dataclass(frozen=True)
class Done:
    """One step of a plan. `failure` is `None` if it worked. Without `tried`, an earlier step failed.

    `applied`: the backup that was made, and warnings. `begun`: a part of it was done.
    """

    unit: Unit
    step: StreamPlan | ConsumerPlan
    tried: bool = True
    failure: Exception | None = None
    applied: Applied = dataclasses.field(default_factory=lambda: Applied(None))
    begun: bool = False

    @property
    def status(self) -> str:
        """`done`, `failed` or `not_done`."""
        if not self.tried:
            return "not_done"
        return "failed" if self.failure else "done"


async def carry_out(session: Session, plan: AccountPlan) -> list[Done]:
    """Do every step. After a failure, no other stream is begun. A later run does the rest."""
    slots, found, failed = asyncio.Semaphore(_AT_ONCE), [], asyncio.Event()

    async def one(unit: Unit) -> list[Done]:
        async with slots:
            return await _Work(session.js, unit).run(failed)

    for name in plan.reserved:
        await end_reservation(session.js, name, only_disposable=True)
    for level in plan.levels:
        found += [done for results in await asyncio.gather(*map(one, level)) for done in results]
    return found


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
        except NatsError as exc:
            # After a rollback, the error has its reason as its cause.
            if not any(isinstance(one, (ConnectionLostError, RequestTimeoutError)) for one in (exc, exc.__cause__)):
                raise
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
        if step.deletes and self._live:
            await wait_for_assignment_check(js, self._live)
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
        made = await apply_consumer(js, plan, unit.rules)
        return Applied(None, warnings=(*(() if step.repeats else plan.repeated), *unplanned_warnings(plan, made)))

    async def _end_bridges(self, _again: bool) -> Applied:
        for name in sorted({*self._unit.bridges, *(bridge_name(one.name) for one in self._unit.gaps)}):
            await remove_consumer(self._js, self._unit.name, name)
        return Applied(None)
