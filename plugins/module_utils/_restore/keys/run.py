# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Puts keys of a bucket back to their values at a moment: look, read, plan, save the bucket, write."""

from __future__ import annotations

import asyncio
import dataclasses
import time
import typing as t

from ..._backup.options import BackupOptions
from ..._backup.preflight import lacks_snapshots
from ..._backup.stream import backup_stream
from ..._base.notes import Note
from ..._base.progress import meter
from ..._base.text import and_more, count, listing
from ..._base.threads import in_thread, to_its_end
from ..._base.times import format_ns, parse_ns
from ..._nats.errors import NatsError, OptionsError
from ..._nats.kv import stream_of
from ..._nats.model import Json, StreamInfo
from ..._nats.session import Session
from ..._repository.errors import BackupError, CriticalWarningError, RestoreError
from ..._repository.repository import Repository
from ..._snapshot.errors import FormatError
from ..._snapshot.removal import Rules
from .moment import Moment
from .plan import WRITES, KeyOptions, Status, check_bucket, check_room, decide
from .report import Report
from .revisions import Key, Revisions
from .spool import Spool
from .write import MEANWHILE, Write, Writer, Written, require_same

# So many writes, or their bytes, are on their way at once.
_WINDOW, _WINDOW_BYTES = 256, 4 << 20
# What a write takes of a bucket's size beside its key, its value and its own headers, at most.
_OVERHEAD = 190
_HEADROOM = 16 << 20
# Keys after which the event loop gets a turn, for signals and the server's pings.
_TURN = 5000
_NAMED = 5


@dataclasses.dataclass
class _Some:
    """Counts keys, and keeps the first names."""

    number: int = 0
    names: list[str] = dataclasses.field(default_factory=list)

    def add(self, name: str) -> None:
        self.number += 1
        self.names += [name][: _NAMED - len(self.names)]

    def __str__(self) -> str:
        return f"{', '.join(self.names)}{and_more(self.number - len(self.names))}"


@dataclasses.dataclass
class _Plan:
    """`replaces`: values that the bucket has now, and gives up. `messages`, `bytes`: how much it grows."""

    keys: int = 0
    writes: int = 0
    replaces: int = 0
    messages: int = 0
    bytes: int = 0
    renewed: _Some = dataclasses.field(default_factory=_Some)
    lose_ttl: _Some = dataclasses.field(default_factory=_Some)
    kept: _Some = dataclasses.field(default_factory=_Some)


async def look(session: Session, options: KeyOptions) -> StreamInfo:
    """Return the bucket's stream. A key that is written from now on is not overwritten. Raises NatsError."""
    info = check_bucket(await session.js.find_stream(stream_of(options.bucket)), options)
    if (options.moment_ns or 0) > _clock(info):
        raise OptionsError(
            f"before: {format_ns(options.moment_ns or 0)} is in the future. The server time is "
            f"{format_ns(_clock(info))}. Check the time zone. To restore values from the latest backup, use set: "
            "latest."
        )
    return info


def _clock(info: StreamInfo) -> int:
    return parse_ns(info.answered_at) if info.answered_at else time.time_ns()


class KeyRestore:
    """One run. `info`: as from `look`. Let `moment` read the backup, then call `read_bucket` and `finish`.

    `report`, `notes`, `safety_backup` and `changed` are also true after an error.
    """

    def __init__(
        self, session: Session, options: KeyOptions, info: StreamInfo, spool: Spool, repository: Repository
    ) -> None:
        self._repository = repository
        self._session, self._options, self._info = session, options, info
        self._rules = Rules.of(info.config)
        self._revisions = Revisions(spool, options.bucket, options.keys, self._rules)
        self._writer = Writer(session.js, options.bucket, info)
        self.moment = Moment(self._revisions, options.moment_ns)
        self.report = Report(self._revisions, show_values=options.show_values)
        self.notes: list[str] = []
        self.safety_backup: Json = {}

    @property
    def changed(self) -> bool:
        """Whether a write was stored, or may have been."""
        return self._writer.changed

    async def read_bucket(self) -> None:
        """Read the live keys. Raises NatsError."""
        with meter.waiting(f"Reading bucket {self._options.bucket}"):
            await self.moment.read_bucket(self._session.js, self._info, keep=self._options.show_values)

    async def finish(self, backup: str, *, check: bool) -> None:
        """Write the keys, or with `check` only report them. `backup`: its path. Raises NatsError."""
        js, options = self._session.js, self._options
        plan = await self._plan()
        self._require_keys(plan)
        self.notes += self._notes(plan)
        info = check_bucket(await require_same(js, options.bucket, self._info), options)
        if plan.writes:
            check_room(info, options.bucket, plan.messages, plan.bytes)
        if reason := options.critical.reason(self.notes):
            raise CriticalWarningError(f"{reason} Nothing was changed.", warnings=options.critical.among(self.notes))
        if plan.replaces and options.safety_backup:
            await self._save(info, backup, check=check)
        try:
            await self._write_all(plan, check=check)
        finally:
            self.notes += self._conflicts()
        if self.changed:
            await require_same(js, options.bucket, self._info)

    async def _decided(self) -> t.AsyncIterator[tuple[Key, Status]]:
        prune = self._options.prune and self.moment.complete
        for number, key in enumerate(self._revisions.keys(self._options.moment_ns), 1):
            yield key, decide(key, self._info.last_seq, prune=prune)
            if not number % _TURN:
                await asyncio.sleep(0)

    async def _plan(self) -> _Plan:
        plan, now_ns = _Plan(), _clock(self._info)
        async for key, status in self._decided():
            plan.keys += 1
            if status is Status.KEPT:
                plan.kept.add(key.name)
            if status not in WRITES:
                continue
            plan.writes += 1
            plan.replaces += bool(key.now and key.now.digest)
            wanted = key.then if status is Status.RESTORED else None
            stored = len(self._info.name) + len(key.name.encode(errors="replace")) + _OVERHEAD
            stored += wanted.size + wanted.headers[1] if wanted else 0
            gives_way = key.now if self._rules.max_msgs_per_subject == 1 else None
            plan.messages += gives_way is None
            plan.bytes += max(0, stored - (gives_way.stored if gives_way else 0))
            if wanted and 0 < wanted.ends_ns <= now_ns:
                plan.renewed.add(key.name)
            if wanted and wanted.loses_ttl:
                plan.lose_ttl.add(key.name)
        return plan

    def _require_keys(self, plan: _Plan) -> None:
        if not plan.keys and ">" not in self._options.keys:
            raise RestoreError(
                f"bucket {self._options.bucket}: {self._unmatched()} Nothing was changed.", error="nothing_selected"
            )

    def _unmatched(self) -> str:
        idle = listing(repr(one) for one in self._options.keys if one in self._revisions.unmatched)
        gap = (
            ""
            if self.moment.exact
            else " The key may also have been written after the backup, in a revision that no longer exists."
        )
        return (
            f"no key matches {idle}, either now or at the recovery point. Check the spelling. The wildcard * "
            f"matches one dot-separated token, and > matches all remaining tokens.{gap}"
        )

    def _notes(self, plan: _Plan) -> t.Iterator[Note]:
        about, stream = f"bucket {self._options.bucket}:", self._info.name
        yield from dict.fromkeys(self.moment.notes)
        if self._options.prune and plan.kept.number:
            yield Note(
                "backup_suspect",
                f"{about} did not prune {count(plan.kept.number, 'key')}: {plan.kept}. The backup is missing messages, "
                "so it cannot show which keys were absent. Use another backup, or delete the keys with nats kv del.",
                cause="not_pruned",
                stream=stream,
                messages=plan.kept.number,
            )
        if self._revisions.unmatched:
            yield Note("key_unmatched", f"{about} {self._unmatched()}", stream=stream)
        if not self.moment.exact:
            lies = self.moment.summary()
            yield Note(
                "moment_between",
                f"{about} some revisions written after the backup of {lies['from']} are in neither a backup nor the "
                f"bucket. If they were written before {lies['to']}, their keys get an older value or are treated as "
                "absent at that time.",
                cause="writes_missing",
                stream=stream,
            )
        if plan.renewed.number:
            yield Note(
                "lifetime_renewed",
                f"{about} the TTL restarts for {count(plan.renewed.number, 'key')} that would have expired by now: "
                f"{plan.renewed}.",
                stream=stream,
                messages=plan.renewed.number,
            )
        if plan.lose_ttl.number:
            yield Note(
                "configuration_changed",
                f"{about} per-key TTLs are no longer allowed, so the TTL is dropped from "
                f"{count(plan.lose_ttl.number, 'key')}: {plan.lose_ttl}.",
                cause="key_ttl_lost",
                stream=stream,
                messages=plan.lose_ttl.number,
            )
        for source in (self._info.config.get("sources") or ()) if plan.writes else ():
            yield Note(
                "origin_differs",
                f"{about} it also sources keys from {source['name']}, which is not changed. The next write to a key "
                "in that source overwrites the restored value.",
                stream=stream,
                origin=source["name"],
            )

    def _conflicts(self) -> list[Note]:
        some = _Some(self.report.counts[Status.CONFLICT], self.report.names(Status.CONFLICT)[:_NAMED])
        text = (
            f"bucket {self._options.bucket}: skipped {count(some.number, 'key')} that changed during this run: "
            f"{some}. Running again would overwrite those changes."
        )
        return [Note("key_changed", text, stream=self._info.name, messages=some.number)] if some.number else []

    async def _save(self, info: StreamInfo, backup: str, *, check: bool) -> None:
        """Back the bucket up after it was read: a value that is younger than this backup is never overwritten."""
        root, account = self._options.safety_path, self._session.account
        try:
            directory = await in_thread(lambda _stop: self._repository.safety(root, account, info.name))
            directory.check(backup, info.bytes * (2 if lacks_snapshots(self._session.js, info) else 1) + _HEADROOM)
            path = directory.directory
            if not check:
                await to_its_end(lambda _stop: directory.prepare())
                path = directory.new()
                options = BackupOptions(reads_memory=True)
                saved = await backup_stream(self._session, info.name, path, options, check=False)
                self.notes += [one for one in saved.warnings if one.kind == "backup_suspect"]
                await to_its_end(lambda _stop: directory.save(path))
        except (NatsError, FormatError, OSError) as exc:
            raise BackupError(
                f"No keys were restored in bucket {self._options.bucket}, because the safety backup failed: "
                f"{getattr(exc, 'message', exc)} Fix the cause, then run again. With safety_backup: false, the "
                "current values are overwritten without a backup.",
                error=getattr(exc, "error", "backup_failed"),
                err_code=getattr(exc, "err_code", None),
            ) from exc
        self.safety_backup = {"path": directory.address(path)}
        self.notes += directory.warnings

    async def _write_all(self, plan: _Plan, *, check: bool) -> None:
        window: list[Write] = []
        size = sent = 0
        async for key, status in self._decided():
            if status not in WRITES:
                self.report.add(key, Written(status, reason=MEANWHILE if status is Status.CONFLICT else ""))
                continue
            write = Write(key, self._revisions.value(key.then) if key.then and status is Status.RESTORED else None)
            obstacle = self._writer.obstacle(write)
            if obstacle or check:
                self.report.add(key, Written(Status.FAILED if obstacle else status, reason=obstacle))
                continue
            window.append(write)
            size += len(write.value.data) if write.value else 0
            if len(window) >= _WINDOW or size >= _WINDOW_BYTES:
                meter.wait(f"Writing keys to {self._options.bucket}: {sent:,} of {plan.writes:,}")
                await self._write(window)
                window, size, sent = [], 0, sent + len(window)
        await self._write(window)
        meter.wait("")

    async def _write(self, window: t.Sequence[Write]) -> None:
        """Every write comes to its end before an error is raised, so that the report has those that were stored."""
        ends = await asyncio.gather(*map(self._writer.write, window), return_exceptions=True)
        for (key, _value), end in zip(window, ends):
            if isinstance(end, Written):
                self.report.add(key, end)
        for end in ends:
            if isinstance(end, BaseException):
                raise end
