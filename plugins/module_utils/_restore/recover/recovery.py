# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Recovers an account: restores recreated streams from their backups, moves consumers back, and ends the hold."""

from __future__ import annotations

import asyncio
import dataclasses
import glob
import os
import typing as t

from ..._nats.errors import ApiError, NatsError
from ..._nats.model import Json, StreamInfo
from ..._nats.session import Session
from ..._repository.checks.compare import recovery_unfinished
from ..._repository.held_record import Record
from ..._repository.manifest import Manifest
from ..account import AccountRestore
from ..before.fitting_servers import Servers
from ..members import AccountRestoreOptions
from ..order import Member, restore_order
from ..plan import RestoreOptions
from . import recreated
from .consumers import Moved, move_consumers
from .dead_leader import settled_streams
from .held_streams import Decision, HeldStreams

_STUCK = "it is deleted first, because no live server has it or fits its placement"
_PARALLEL = 4


@dataclasses.dataclass(frozen=True)
class Recovered:
    """The result for one stream.

    C(status): C(restored), C(would_restore), C(behind), C(other), C(absent), C(unreachable), C(released), C(failed).
    C(since): when its backup began; C(messages), C(last_seq): of the backup; C(live_seq): last sequence of the live
    stream.
    """

    stream: str
    status: str
    since: str = ""
    messages: int = 0
    last_seq: int = 0
    live_seq: int | None = None
    reason: str = ""
    failure: Exception | None = None


_REASONS = {
    recreated.BEHIND: "it lost messages that its backup has, but it also has new ones, so it was not changed",
    recreated.OTHER: "it is another stream of that name, created at another time, so it was not changed",
    recreated.ABSENT: "the stream no longer exists",
}


class Recovery:
    """One run over an account. Use L(run) once.

    C(record): the held streams. C(placement): for streams whose own placement fits no live server. C(older): sets, and
    manifests in them, of streams that lost messages before the backup in C(path).
    """

    def __init__(
        self,
        session: Session,
        path: str,
        known: t.Mapping[str, Manifest],
        record: Record,
        placement: Json | None,
        *,
        older: t.Mapping[str, tuple[str, Manifest]],
        check: bool,
    ) -> None:
        self._older = older
        self._session = session
        self._path = path
        self._known = dict(known)
        self._check = check
        self._record = record
        self._recorded = HeldStreams(record, placement, check=check)
        self._verdicts: dict[str, Decision] = {}

    async def run(self, patience: float) -> tuple[list[Recovered], list[Moved]]:
        """Restore recreated streams and move recreated consumers. Intact streams are not in the results.

        C(patience): seconds to wait for streams without a leader. Check mode looks once and does not wait.
        """
        if self._check:
            patience = 0.0
        names = {*self._known, *self._recorded.entries}
        listing = await self._session.run(lambda js: settled_streams(js, names, patience))
        silent = {*listing.missing, *listing.offline}
        # If all servers of a stream are dead, the list has an entry without a state.
        live = {info.name: info for info in listing.items if info.name not in silent}
        self._verdicts = await self._session.run(lambda js: self._recorded.judge(js, live, silent))
        self._known.update({name: manifest for name, (_set, manifest) in self._older.items() if name in live})
        results, empty = await self._sorted(live, silent)
        results += await self._restore(empty, live)
        results += await self._release(results)
        bad = {one.stream for one in results if one.status in ("failed", "unreachable", "absent")}
        for name in self._recorded.entries:
            if name not in bad and (name in live or self._verdicts[name].act != "none"):
                self._recorded.close(name)
        moved = []
        for name, manifest in self._known.items():
            if name in live and name not in empty and recreated.same_birth(manifest.created, live[name].created):
                moved += await move_consumers(self._session.js, manifest, live[name], check=self._check)
        return sorted(results, key=lambda one: one.stream), moved

    async def _sorted(
        self, live: t.Mapping[str, StreamInfo], silent: t.Collection[str]
    ) -> tuple[list[Recovered], list[str]]:
        """Results of streams that cannot or need not be restored, and the names of those to restore."""
        results, empty = [], []
        servers = Servers(self._session.js)
        for name, verdict in self._verdicts.items():
            if verdict.manifest is not None:
                self._known[name] = verdict.manifest
            if verdict.act == "restore":
                empty.append(name)
            elif verdict.act in ("failed", "unreachable"):
                results.append(self._of(name, verdict.act, live, reason=verdict.reason))
        for name, manifest in self._known.items():
            if name in self._verdicts and self._verdicts[name].act != "none":
                continue
            judged = recreated.compare_with_backup(manifest, live.get(name))
            if name in silent:
                why = await servers.silence(manifest.config.get("placement"))
                results.append(self._of(name, "unreachable", live, reason=why))
            elif judged == recreated.RECREATED or (
                recreated.last_seq(manifest.state) and recovery_unfinished(live.get(name))
            ):
                empty.append(name)
            elif judged != recreated.INTACT:
                results.append(self._of(name, judged, live, reason=_REASONS[judged]))
        return results, empty

    def _of(self, name: str, status: str, live: t.Mapping[str, StreamInfo], **more: t.Any) -> Recovered:
        manifest = self._known.get(name)
        if manifest is None:
            return Recovered(name, status, **more)
        return Recovered(
            name,
            status,
            since=manifest.started_at,
            messages=int(manifest.state.get("messages") or 0),
            last_seq=recreated.last_seq(manifest.state),
            live_seq=recreated.last_seq(live[name].state) if name in live else None,
            **more,
        )

    async def _restore(self, names: t.Sequence[str], live: t.Mapping[str, StreamInfo]) -> list[Recovered]:
        done: list[Recovered] = []
        members = [Member(name, os.path.join(self._place(name), name), self._known[name].config) for name in names]
        slots = asyncio.Semaphore(_PARALLEL)
        for level in restore_order(members):
            done += await asyncio.gather(*(self._restore_one(member, live, slots) for member in level))
        return done

    def _place(self, name: str) -> str:
        """The set with the backup of a stream."""
        older = self._older[name][0] if name in self._older else self._path
        return self._verdicts[name].path or older if name in self._verdicts else older

    async def _restore_one(
        self, member: Member, live: t.Mapping[str, StreamInfo], slots: asyncio.Semaphore
    ) -> Recovered:
        """Restore a stream while it is held, so that it is compared with its backup before anybody publishes."""
        config: Json = {}
        if member.config.get("subjects"):
            held = recreated.held_config(dict(member.config))
            config = {key: held[key] for key in ("subjects", "metadata")}
        verdict = self._verdicts.get(member.name, Decision("restore"))
        options = AccountRestoreOptions(
            streams=(glob.escape(member.name),),
            stale=member.name in self._verdicts,
            stream=RestoreOptions(
                on_conflict="replace_empty", config=config, origins=False, placement=verdict.placement
            ),
        )
        if verdict.stuck and self._check:
            return self._of(member.name, "would_restore", live, reason=_STUCK)
        async with slots:
            try:
                if verdict.stuck:
                    await self._recorded.make_room(self._session.js, member.name, verdict)
            except NatsError as exc:
                return self._of(member.name, "failed", live, reason=exc.message, failure=exc)
            place = self._place(member.name)
            noted = self._recorded.note(self._known[member.name], place)
            (result,) = await AccountRestore(self._session, place, options, check=self._check).run()
        if not result.changed and result.status != "unchanged":
            if noted:
                await self._recorded.close_if_untouched(self._session.js, self._known[member.name])
            return self._of(member.name, "failed", live, reason=result.reason, failure=result.failure)
        self._recorded.restored(member.name)
        reason = _STUCK if verdict.stuck else ""
        return self._of(member.name, "would_restore" if self._check else "restored", live, reason=reason)

    async def _release(self, results: t.Sequence[Recovered]) -> list[Recovered]:
        """End the hold of restored streams. Returns results for streams that are not in C(results).

        A stream that is not restored yet stays held: once somebody publishes to it, its backup no longer fits.
        """
        restored = {one.stream for one in results if one.status in ("would_restore", "restored")}
        bad = {one.stream for one in results} - restored
        done = []
        for info in (await self._session.js.streams()).items:
            config = recreated.released_config(info.config)
            if config is None or info.name in bad or not self._record.wanted(info.name):
                continue
            if self._check and info.name in restored:
                continue
            try:
                if not self._check:
                    await self._session.js.update_stream(config)
            except ApiError as exc:
                why = f"it exists, but the server refused to give its subjects back: {exc.message}"
                done.append(Recovered(info.name, "failed", reason=why, failure=exc))
                continue
            if info.name not in restored:
                done.append(Recovered(info.name, "released", reason="it has its subjects back"))
        return done
