# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Restores the streams of an account. Origins come before the streams that copy from them."""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import os
import typing as t

from .._archive.errors import ArchiveError
from .._files.progress import meter
from .._files.reading import bytes_in
from .._nats.errors import ConnectionLostError, NatsError
from .._nats.session import Session
from .._repository.chain import chained, without_later_damage
from .._repository.checks.inspect import Backup, inspect
from .._repository.errors import InvalidBackupError
from .._repository.results import RestoreResult
from .._repository.sets.set_file import Member as SetMember
from .._repository.writer import in_thread
from .._text.note import Note
from .members import AccountRestoreOptions, find_members
from .order import Member, end_of, restore_order
from .origins.sources import origins, sourced
from .origins.wait_for_origins import wait_for_names
from .plan import Target, look_at_target
from .replace import restore_safely
from .selective import why_rewrite

# How many streams to check or send at once.
_AHEAD = 32


class AccountRestore:
    """One run over the backup of an account. Use L(run) once."""

    def __init__(self, session: Session, path: str, options: AccountRestoreOptions, *, check: bool) -> None:
        self._session = session
        self._path = path
        self._options = options
        self._check = check
        self._stop = False
        self._carried: dict[str, SetMember] = {}
        self._sizes: dict[str, int] = {}
        self._seen: dict[str, t.AbstractSet[str]] = {}
        self._ahead = asyncio.Semaphore(1 if options.on_error == "stop" else _AHEAD)

    async def run(self) -> list[RestoreResult]:
        """Restore every selected stream; returns their results, sorted by name.

        Raises errors of the whole run. The failure of a stream is in its result.
        """
        found = find_members(self._path, self._options)
        members, results, self._carried = found.members, found.results, found.carried
        target = await look_at_target(self._session.js)
        also = sourced(member.config for member in members)
        target = dataclasses.replace(target, sourced=target.sourced | also, coming=tuple(m.config for m in members))
        size = self._options.arrivals.size if self._options.arrivals else bytes_in
        self._sizes = {member.name: size(member.path) for member in members}
        meter.plan(list(self._sizes.values()))
        results += (await self._in_order(members, target)).values()
        if self._options.stream.origins and not self._check:
            results = await self._settle(results)
        return sorted(map(self._with_age, results), key=lambda result: result.stream)

    async def _in_order(self, members: t.Sequence[Member], target: Target) -> dict[str, RestoreResult]:
        """Restore the streams, origins first. A restored origin can make the later messages of its copies wrong.

        If streams copy from each other in a circle, some are compared before their origins. They are compared again.
        """
        results: dict[str, RestoreResult] = {}
        slots = asyncio.Semaphore(self._parallel())
        levels = restore_order(members)
        while levels:
            for level in levels:
                found = await asyncio.gather(*(self._one(member, target, slots) for member in level))
                results.update((result.stream, result) for result in found)
                gone_back = {**target.gone_back, **{r.stream: e for r in found for e in end_of(r)}}
                before, target = target, dataclasses.replace(target, gone_back=gone_back)
                self._seen.update((member.name, before.gone_back.keys()) for member in level)
            again = [m for m in members if results[m.name].status == "unchanged" and self._missed(m, target)]
            levels = [again] if again else []
        return results

    def _missed(self, member: Member, target: Target) -> bool:
        """Whether an origin was restored after the stream was compared."""
        later = origins(member.config) & target.gone_back.keys() - {member.name}
        return bool(later - self._seen[member.name])

    async def _settle(self, results: t.Sequence[RestoreResult]) -> list[RestoreResult]:
        """Wait for the replicas and origins of all restored streams together."""
        names = [result.stream for result in results if result.changed]
        timeout = self._options.stream.settle_timeout
        try:
            notes = await self._session.run(lambda js: wait_for_names(js, names, timeout))
        except ConnectionLostError as exc:
            notes = {
                name: [Note("replicas_behind", f"stream {name}: its replicas and origins were not checked: {exc}")]
                for name in names
            }
        return [
            dataclasses.replace(result, warnings=(*result.warnings, *notes.get(result.stream, ())))
            for result in results
        ]

    def _with_age(self, result: RestoreResult) -> RestoreResult:
        """The result, with a warning if the backup is older than the others."""
        member = self._carried.get(os.path.basename(result.path))
        if member is None or result.status in ("skipped", "failed"):
            return result
        note = Note(
            "older_backup",
            f"stream {result.stream}: its backup is from {member.current_at or 'an earlier set'}, older than the set,"
            f" because later backups failed: {member.reason}",
        )
        return dataclasses.replace(result, warnings=(*result.warnings, note))

    def _parallel(self) -> int:
        js = self._session.js
        most = js.line.parallel_restores(js.clustered)
        return min(self._options.parallel or most, most)

    async def _one(self, member: Member, target: Target, slots: asyncio.Semaphore) -> RestoreResult:
        async with self._ahead:
            if self._stop:
                reason = "an earlier stream failed and on_error is stop"
                return RestoreResult(member.name, "skipped", member.path, reason=reason)
            try:
                # Outside of the slot: the next streams are checked while one is sent.
                with meter.stream(member.name, self._sizes[member.name]):
                    return await self._restore(member, target, slots)
            except (NatsError, ArchiveError, OSError) as exc:
                self._stop = self._options.on_error == "stop"
                return RestoreResult(member.name, "failed", member.path, reason=str(exc), failure=exc)

    async def _restore(self, member: Member, target: Target, slots: asyncio.Semaphore) -> RestoreResult:
        arrivals = self._options.arrivals
        async with contextlib.AsyncExitStack() as stack:
            backup = self._without_data(member, target)
            if backup is None and arrivals is not None:
                await stack.enter_async_context(arrivals.fetched(member.path, self._parallel()))
            backup = backup or await self._inspect(member)
            options = self._options.of(member.name, increments=chained(backup))
            return await restore_safely(self._session, backup, options, slots, check=self._check, target=target)

    def _without_data(self, member: Member, target: Target) -> Backup | None:
        """A backup at a place, if its manifest is enough for a plan. A runbook would otherwise fetch all twice."""
        arrivals, options = self._options.arrivals, self._options.of(member.name, increments=True)
        if not (self._check and arrivals and arrivals.is_listed(member.path)) or options.verify == "full":
            return None
        if member.name in {
            *(info.name for info in target.streams.items),
            *target.streams.missing,
            *target.streams.offline,
        }:
            return None
        found = inspect(member.path, "none")
        backup = dataclasses.replace(found, problems=tuple(one for one in found.problems if one.id != "data_missing"))
        plain = backup.valid and backup.stream == member.name and not why_rewrite(self._session.js, backup, options)
        return backup if plain else None

    async def _inspect(self, member: Member) -> Backup:
        options = self._options.of(member.name, increments=True)

        def look(stop: t.Callable[[], bool]) -> Backup:
            return without_later_damage(inspect(member.path, options.verify, stop), options.selection.until_ns, stop)

        backup = await in_thread(look)
        backup.require_valid()
        if backup.stream != member.name:
            raise InvalidBackupError(
                f"The directory {member.path} holds a backup of the stream {backup.stream}. Give it that name, or"
                " restore it with jetstream_stream_restore."
            )
        return backup
