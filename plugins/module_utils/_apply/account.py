# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Makes an account as declared: one plan for everything, checked before anything is touched, then the requests."""

from __future__ import annotations

import asyncio
import dataclasses
import typing as t

from .._nats.api import JetStream
from .._nats.errors import OptionsError
from .._nats.listing import AT_ONCE
from .._nats.model import Json, StreamInfo
from .._repository.errors import BackupError
from .._restore.origins.sources import origins
from .._state.account import DeclaredAccount, DeclaredStream
from .._state.bucket_words import in_bucket_words
from .._state.declared import request, wanted_stream
from .._state.normal import normal_stream
from .foreseen import Foreseen
from .live import LiveAccount, LiveStream
from .model import Rules
from .sequence import Takers, gained, sequence
from .stream import plan_stream
from .unit import Unit, UnitPlanner


@dataclasses.dataclass(frozen=True)
class AccountPlan:
    """C(levels): units that can change at the same time, in order. C(refusals): why nothing may be done.

    C(extra): names of streams, and of consumers as C(stream > name), that nobody declared. C(pruned) says whether they
    are deleted.
    """

    levels: tuple[tuple[Unit, ...], ...]
    refusals: tuple[BackupError | OptionsError, ...]
    extra: tuple[str, ...]
    pruned: bool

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

    async def plan(self) -> AccountPlan:
        wanted = {name: config for name, one in self._declared.streams.items() if (config := self._wanted(one))}
        surplus = [name for name in self._live.streams if name not in self._declared.streams]
        self._extra += surplus
        levels, wrong = sequence(wanted, self._now)
        self._refusals += [BackupError(text, error="subject_overlap") for text in wrong]
        early, late = self._deletions(surplus, wanted) if self._prune else ([], [])
        kept = [] if self._prune else surplus
        self._configs = wanted
        js = Foreseen(self._js, await self._js.call("INFO"), self._foreseen(wanted, kept))
        found = []
        for level in (*early, *levels, *late):
            units = await asyncio.gather(*(self._unit(js, name) for name in level))
            found.append(tuple(unit for unit in units if unit is not None))
        return AccountPlan(tuple(found), tuple(self._refusals), tuple(sorted(self._extra)), self._prune)

    def _wanted(self, entry: DeclaredStream) -> Json | None:
        """The configuration that a stream will have. C(None) if the declaration is impossible."""
        now = self._now.get(entry.name)
        try:
            return wanted_stream(entry.name, entry.declared(now), now, self._js.line, complete=entry.complete)
        except OptionsError as exc:
            self._refusals.append(OptionsError(f"{entry.label}: {exc}"))
            return None

    def _foreseen(self, wanted: t.Mapping[str, Json], kept: t.Iterable[str]) -> dict[str, StreamInfo]:
        found = {info.name: info for info in self._live.others}
        found.update({name: self._live.streams[name].info for name in kept})
        for name, config in wanted.items():
            there = self._live.streams.get(name)
            state, created = (there.info.state, there.info.created) if there else ({}, "")
            found[name] = StreamInfo(request(config), state, created)
        return found

    def _deletions(
        self, surplus: t.Sequence[str], wanted: t.Mapping[str, Json]
    ) -> tuple[list[list[str]], list[list[str]]]:
        """The streams to delete before and after all else, copies before their origins."""
        needed = {origin: name for name, config in wanted.items() for origin in origins(config)}
        for name in surplus:
            if name in needed:
                text = f"stream {name} is not declared, but {needed[name]} copies from it. Declare both, or none."
                self._refusals.append(BackupError(text, error="stream_in_use"))
        there = {name: self._now[name] for name in surplus}
        levels = sequence(there, {})[0][::-1]
        new = [subject for name, config in wanted.items() for subject in gained(config, self._now.get(name))]
        first = Takers(there).of(new)
        return [[n for n in level if n in first] for level in levels], [
            [n for n in level if n not in first] for level in levels
        ]

    async def _unit(self, js: Foreseen, name: str) -> Unit | None:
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

    async def _deleted_unit(self, js: Foreseen, name: str, live: LiveStream | None) -> Unit:
        # The user has confirmed the number of all that is deleted.
        rules = dataclasses.replace(self._rules, force=True)
        return Unit(name, None, rules, await plan_stream(js, name, None, rules, live.info if live else None))

    async def _declared_unit(self, js: Foreseen, entry: DeclaredStream, live: LiveStream | None) -> Unit:
        there = live.consumers if live and entry.consumers is not None else {}
        surplus = sorted(name for name in there if name not in (entry.consumers or {}))
        self._extra += [f"{entry.name} > {name}" for name in surplus]
        planner = UnitPlanner(
            js, entry, live, self._configs[entry.name], self._rules, lambda exc: self._refuse(exc, entry)
        )
        return await planner.plan(surplus if self._prune else ())
