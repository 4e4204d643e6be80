# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""An unplanned failover: make sure that the other site takes no messages, then promote the mirrors of this one."""

from __future__ import annotations

import asyncio
import dataclasses
import typing as t

from ..._base.notes import Note
from ..._base.waiting import retried
from ..._nats.api import JetStream
from ..._nats.errors import NatsError
from ..._nats.session import Session
from ..._restore.safety_root import SafetyRoot
from ..._snapshot.ranges import Ranges
from ..content import Content
from ..errors import SiteError
from ..liveness import OtherSite
from ..members import Member, SiteBucket, site_of
from .candidates import (
    Ready,
    half_restored,
    name_of_site,
    ready_from,
    refused,
    require_other_site,
    split,
    still_lost,
    unchanged,
    why_never,
)
from .fencing import fence_all, keep_fenced, lift_all, unfenced
from .plan import lost_exactly, promotion_order, why_kept
from .promote import finish_restores
from .result import Promoted
from .takeover import TakeOver

_NO_RECORD = (
    "its subjects are unknown: the origin's state was never recorded, and the other site does not respond. "
    "If that site returns, run jetstream_site_sync"
)
# A site that has just returned needs so many seconds until its streams can be fenced.
_RETURN = 15.0


@dataclasses.dataclass(frozen=True)
class FailoverOptions:
    """`confirm`: the name of the other site, if it is silent. `wait`: seconds for which it must be silent.

    `catch_up`: the longest time in seconds to wait for messages that are still on their way from a living origin.
    `root`: the location for backups, which servers before 2.12 need.
    """

    confirm: str = ""
    wait: float = 10.0
    catch_up: float = 60.0
    root: SafetyRoot = dataclasses.field(default_factory=SafetyRoot)


class Failover:
    """One run. Use `run` once. `site`: the name of the other site. `answers`: it answered.

    `failure`: the other site returned during the run, and could not be fenced.
    """

    def __init__(
        self,
        session: Session,
        bucket: SiteBucket,
        members: t.Sequence[Member],
        other: OtherSite,
        options: FailoverOptions,
    ) -> None:
        self._session, self._bucket, self._members = session, bucket, members
        self._other, self._options = other, options
        self._work = TakeOver(session, bucket, members, options.root)
        self._resumed = {one.name for one in members if one.half_restored}
        self._fenced: set[str] = set()
        self._leaks: dict[str, tuple[Note, ...]] = {}
        self.site = ""
        self.answers = False
        self.failure: NatsError | None = None

    async def run(self, *, check: bool) -> list[Promoted]:
        """Promote all members that are mirrors; returns results sorted by name. Raises SiteError before any change."""
        waiting = [one for one in self._members if one.mirror or one.promoted_by_client]
        there = await self._other.look()
        if there is None and waiting:
            await self._other.silent_for(self._options.wait, self._session.js, [one.name for one in waiting])
            there = self._other.js
        self.answers = there is not None
        self.site = site_of(there) if there else name_of_site(self._members)
        if there is not None:
            require_other_site(self._session.js, there, self._members)
        elif waiting and not check:
            self._require_confirmation()
        if not check:
            await self._bucket.ensure()
            await self._resume(there)
        results = [one for one in map(self._settled, self._members) if one is not None]
        settled = {one.stream for one in results}
        here = self._session.js
        lost = await asyncio.gather(*(still_lost(here, there, one) for one in self._members if one.name in settled))
        results = [dataclasses.replace(one, lost=each) for one, each in zip(results, lost)]
        wanted = [one for one in self._members if one.name not in settled]
        found = await self._ready(there, wanted)
        if there is not None and not check:
            await self._fence_noted(there, found)
            # Messages came until the fence stood. Workers acknowledge even then.
            await self._work.catch_up(split(await self._ready(there, wanted))[0], self._options.catch_up)
            found = await self._ready(there, wanted)
        ready, others = split(found)
        results += others
        if check:
            if there is not None:
                self._fenced = await unfenced(there, [one.origin_name for one in self._taken_over()])
            return self._marked([*results, *await self._work.predict(ready)])
        return await self._promote(ready, results)

    def _require_confirmation(self) -> None:
        if self._options.confirm == self.site:
            return
        said = (
            f" confirm is {self._options.confirm!r}, which does not match the site name."
            if self._options.confirm
            else ""
        )
        raise SiteError(
            f"Cannot fence site {self.site}: it has not responded for {self._options.wait:g} s.{said} Make sure that "
            f"all its servers are stopped and cannot restart. Then run again with confirm: {self.site}. Nothing was "
            "changed.",
            error="site_not_confirmed",
        )

    async def _resume(self, there: JetStream | None) -> None:
        """Finish what a killed run has half restored."""
        half = [one for one in self._members if one.half_restored]
        if half:
            if there is not None:
                await self._fence(there, half)
            self._members = await finish_restores(self._session, self._bucket, self._members, self._options.root)

    def _settled(self, member: Member) -> Promoted | None:
        """The result of a stream that is not promoted in this run; `None` for the others."""
        if member.half_restored:
            return half_restored(member)
        if member.info is None:
            return refused(member, "the stream does not exist on this site")
        if member.mirror:
            kept = why_kept(member.origin.config) if member.origin else ""
            return Promoted(member.name, member.origin_name, "kept", kept) if kept else None
        if member.promoted_by_client:
            return None
        if not member.promoted:
            return refused(member, "it is not a mirror")
        result = unchanged(member)
        return dataclasses.replace(result, action="promoted") if member.name in self._resumed else result

    async def _ready(self, there: JetStream | None, wanted: t.Sequence[Member]) -> list[Ready | Promoted]:
        if there is not None:
            return list(await asyncio.gather(*(ready_from(self._session.js, there, one) for one in wanted)))
        return [self._recorded(one) for one in wanted]

    def _recorded(self, member: Member) -> Ready | Promoted:
        """A mirror whose other site is silent."""
        if member.record is None:
            return refused(member, _NO_RECORD)
        never = why_never(member, member.record.origin.config, self._session.js.line)
        return refused(member, never) if never else Ready(member, member.record, "confirmed")

    async def _fence_noted(self, there: JetStream, found: t.Sequence[Ready | Promoted]) -> None:
        """Fence the origins, also of streams that were promoted earlier. Those stay fenced if one fails."""
        ready, _others = split(found)
        await asyncio.gather(*(self._work.note(one, "fencing", 0) for one in ready))
        new = await unfenced(there, [one.member.origin_name for one in ready])
        try:
            await self._fence(there, [*(one.member for one in ready), *self._taken_over()])
        except BaseException as exc:
            await asyncio.shield(lift_all(there, new))
            if isinstance(exc, SiteError):
                raise SiteError(f"{exc.message} Nothing was promoted.", error=exc.error) from exc
            raise

    def _taken_over(self) -> list[Member]:
        """The members that take messages since an earlier run."""
        return [one for one in self._members if one.promoted and not one.handed_back]

    async def _fence(self, there: JetStream, members: t.Sequence[Member]) -> None:
        fenced = await fence_all(there, [one.origin_name for one in members], self._session.js)
        self._fenced |= fenced.changed
        self._leaks.update(fenced.warnings)

    def _marked(self, results: t.Iterable[Promoted]) -> list[Promoted]:
        """The results, sorted, and with the origins that this run has fenced, or would."""
        marked = []
        for one in results:
            leaks = self._leaks.get(one.origin, ())
            marked.append(dataclasses.replace(one, fenced=one.origin in self._fenced, warnings=one.warnings + leaks))
        return sorted(marked, key=lambda one: one.stream)

    async def _promote(self, ready: t.Sequence[Ready], results: list[Promoted]) -> list[Promoted]:
        if not self.answers:
            self._other.keep_looking()
        for level in promotion_order({one.member.name: one.record.origin for one in ready}):
            await self._fence_old_site(self._other.js)
            results += await asyncio.gather(*(self._work.promote(one) for one in ready if one.member.name in level))
        await self._last_look()
        if self._other.js is not None and self.failure is None:
            promoted = {one.origin for one in results if one.action == "promoted"}
            try:
                await keep_fenced(self._other.js, promoted, self._session.js)
            except NatsError as exc:
                self.failure = exc
            fenced = {one.member.name: one.there for one in ready if one.member.origin_name in promoted}
            results = list(await asyncio.gather(*(_unless_reopened(one, fenced.get(one.stream)) for one in results)))
        await asyncio.gather(*(self._work.complete(one) for one in self._members if one.promoted))
        return self._marked(await self._work.finish(results))

    async def _fence_old_site(self, there: JetStream | None) -> None:
        """If the silent site has returned meanwhile, fence it at once."""
        if there is not None and not self.answers:
            await self._fence(there, [one for one in self._members if one.mirror or (one.info and not one.handed_back)])
            self.answers = True

    async def _last_look(self) -> None:
        """The other site can have returned during the last promotion. Then its servers may still be starting."""
        await self._other.stop_looking()

        async def look() -> None:
            await self._fence_old_site(await self._other.look())

        try:
            await retried(look, lambda exc: isinstance(exc, NatsError), _RETURN, pause=1.0)
        except NatsError as exc:
            self.failure = exc


async def _unless_reopened(result: Promoted, fenced: Content | None) -> Promoted:
    """The result of a promotion, as a failure if its origin has stored messages since it was `fenced`."""
    now = await fenced.js.find_stream(result.origin) if fenced else None
    if fenced is None or now is None or now.last_seq <= fenced.last_seq:
        return result
    text = (
        f"it was promoted, but another client lifted the fence of its origin, which accepted messages after sequence "
        f"{fenced.last_seq}. Stop that client. Then run jetstream_site_rejoin to save or republish them."
    )
    lost = lost_exactly(Ranges(), Ranges([(min(result.last_seq, fenced.last_seq) + 1, now.last_seq)]))
    failure = SiteError(text, error="fence_lifted")
    return dataclasses.replace(result, action="failed", reason=text, failure=failure, lost=lost)
