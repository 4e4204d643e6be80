# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The steps that an unplanned failover and a planned switch share: fence, catch up, place the consumers, promote.

Each step is written into the bucket first. So the next run knows where a killed one has stopped.
"""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import time
import typing as t

from ..._base.notes import Note
from ..._base.progress import meter
from ..._base.text import count, listing
from ..._base.times import format_ns, now
from ..._base.waiting import Deadline
from ..._nats.api import JetStream
from ..._nats.errors import ApiError, NatsError, PermissionDeniedError, TooLargeError
from ..._nats.kv import StaleError
from ..._nats.metadata import STAND_IN
from ..._nats.model import StreamInfo, is_queue
from ..._nats.search import around
from ..._nats.session import Session
from ..._repository.errors import BackupError
from ..._restore.finalize import interest_notes
from ..._restore.origins.wait import reaches_origins, wait_for_scale_up
from ..._restore.safety_root import SafetyRoot
from ..._snapshot.errors import FormatError
from ..._snapshot.ranges import Ranges
from ..._snapshot.states import time_ns
from ..content import Content, content_of, delete, deleted_at, expired, surplus
from ..errors import SiteError
from ..liveness import silence_of
from ..members import Member, SiteBucket
from ..notes import about
from ..records import MOST_DELETED, Origin, Promotion, State
from .candidates import Ready, parted, planned_promotion, silent_notes
from .consumers import place_consumers, review_consumers
from .declaration import declaration_notes, declared_stream, site_notes
from .fencing import free_subjects
from .jobs import Settled, settle
from .plan import Lost, local_sources, lost_at_least, lost_exactly
from .promote import promote
from .restore_as import back_up
from .result import Promoted
from .sourcing import Sourcing, drop_starts, find_sourcing, future_origins, recorded_sourcing

_AT_ONCE = 16
_LOOK_EVERY = 0.1
# Without a new message for so long, the link is taken to be interrupted.
_STALLED = 3.0
# Fewer deletions are the daily work of an application, also in a small stream.
_MANY = 100
_NAME = "natsops-for-sources"
# After a killed run, the server deletes it.
_LIFE_NS = 300 * 10**9
_REACH = 10.0


class TakeOver:
    """Promotes mirrors of this site. `root`: the location for backups, which servers before 2.12 need.

    `early`: for each mirror, the deletions of its origin that were carried over before its promotion.
    """

    def __init__(self, session: Session, bucket: SiteBucket, members: t.Sequence[Member], root: SafetyRoot) -> None:
        self._session = session
        self._bucket = bucket
        self._mirrors = {one.origin_name: one.name for one in members}
        self._root = root
        self._slots = asyncio.Semaphore(_AT_ONCE)
        js = session.js
        self._restores = asyncio.Semaphore(js.line.parallel_restores(js.has_peers))
        self._revisions = {one.name: one.revision for one in members}
        self._copies = _by_source(members)
        self._origins: frozenset[str] | None = None
        self._stand_ins = StandIns(js, members)
        self._promoted: list[StreamInfo] = []
        self.early: dict[str, Deletions] = {}

    async def note(self, ready: Ready, state: State, last_seq: int, sourcing: Sourcing | None = None) -> None:
        """Write down how far a promotion is. Raises SiteError if another run works on the same stream."""
        name, earlier = ready.member.name, ready.member.promotion
        sources = sourcing.positions if sourcing else earlier.sources if earlier else {}
        there = ready.there
        lost = (
            there.present.between(last_seq + 1, there.last_seq).count
            if there
            else ready.record.messages_behind(last_seq)
        )
        record = Promotion(name, state, now(), last_seq, last_seq + lost, ready.fence, ready.record.origin, sources)
        try:
            self._revisions[name] = await self._bucket.store(record, self._revisions[name])
        except StaleError as exc:
            text = f"Another run is promoting mirror {name}. Wait for it to finish, then run this again."
            raise SiteError(text, error=exc.error) from exc

    async def owns(self, member: Member) -> bool:
        """Whether no other run has begun to work on the same stream. Without an answer, this run goes on alone."""
        try:
            _promotion, revision = await self._bucket.promotion(member.name)
        except NatsError:
            return True
        return revision == self._revisions[member.name]

    async def complete(self, member: Member) -> None:
        """Finish a promotion whose run was killed after the stream had taken over."""
        self._promoted += [member.info] if member.info else []
        if member.promotion is not None and member.promotion.state != "promoted":
            js, sourcing = self._session.js, await recorded_sourcing(self._bucket, member.promotion, self._mirrors)
            await drop_starts(js, await js.stream_info(member.name), sourcing)
            record = dataclasses.replace(member.promotion, state="promoted")
            self._revisions[member.name] = await self._bucket.store(record, self._revisions[member.name])

    async def catch_up(self, ready: t.Sequence[Ready], patience: float) -> list[str]:
        """Wait until the mirrors have all messages of their fenced origins; returns the names of those that do not.

        Gives up after `patience` seconds, or as soon as nothing moves any more.
        """
        deadline, stall, before = Deadline(patience), Deadline(_STALLED), 0
        while True:
            found = await asyncio.gather(*(self._session.js.stream_info(one.member.name) for one in ready))
            last = [info.last_seq for info in found]
            behind = [
                one.member.name
                for one, here in zip(ready, last)
                if one.there is not None and one.there.present and here < one.there.present.last
            ]
            if sum(last) != before:
                before, stall = sum(last), Deadline(_STALLED)
            if not (behind and deadline.left and stall.left):
                meter.wait("")
                return behind
            meter.wait(f"Waiting for mirrors to catch up: {listing(behind)}")
            await deadline.pause(_LOOK_EVERY)

    async def lost(self, ready: Ready, here: Content, *, fenced: bool) -> tuple[Lost, int]:
        """What the origin acknowledged and its mirror `here` does not have, and `parted`.

        `fenced`: the messages of the origin are its last ones.
        """
        if ready.member.promoted_by_client:
            end, compared = await _end_of_mirror(ready, here)
            if ready.there is None:
                return lost_at_least(end, 0, 0, ready.record.seen), end + 1
            lost = lost_exactly(here.present, ready.there.present, expires=False, parted=end + 1)
            return dataclasses.replace(lost, exact=compared), end + 1
        if ready.there is not None:
            there = ready.there.present.without(await expired(ready.there, here))
            lasting = fenced or is_queue(ready.there.info.config)
            other = 0 if ready.equal else await parted(ready.there, here, here.last_seq)
            return lost_exactly(here.present, there, expires=not lasting, parted=other), other or 0
        silent = silence_of(here.info)
        heard = now() if silent is None else _before(silent)
        if silent is None or heard < ready.record.seen:
            heard = ready.record.seen
        lag = int((here.info.mirror or {}).get("lag") or 0)
        return lost_at_least(here.last_seq, ready.record.messages_behind(here.last_seq), lag, heard), 0

    async def predict(self, ready: t.Iterable[Ready]) -> list[Promoted]:
        """What `promote` would do now. Changes nothing."""
        found = []
        for one in ready:
            here = await content_of(self._session.js, one.member.name)
            lost, other = await self.lost(one, here, fenced=False)
            jobs = Settled(_before_parting(one, other))
            if one.member.mirror:
                jobs = await settle(self._session.js, jobs.ready, other, (), check=True)
            result = planned_promotion(jobs.ready, lost, jobs.left)
            deletions = await find_deletions(one, here, other)
            warnings = (*result.warnings, *_parting_notes(one, other), *deletions.warnings, *jobs.warnings)
            warnings += tuple(site_notes(self._session.js, here.info, one.record))
            deleted = deletions.gone.count + jobs.deleted
            result = dataclasses.replace(result, deleted=deleted, not_deleted=deletions.kept.pairs)
            found.append(dataclasses.replace(result, warnings=warnings))
        return found

    async def promote(self, ready: Ready) -> Promoted:
        """Promote one mirror. What goes wrong is in the result."""
        member = ready.member
        async with self._slots:
            try:
                return await (self._adopt if member.promoted_by_client else self._promote)(ready)
            except (NatsError, FormatError, OSError) as exc:
                text = getattr(exc, "message", str(exc))
                return Promoted(member.name, member.origin_name, "failed", text, fence=ready.fence, failure=exc)

    async def finish(self, results: t.Iterable[Promoted]) -> list[Promoted]:
        """Do what must not delay any promotion. Returns the results, with its warnings."""
        await self._stand_ins.remove()
        late = await wait_for_scale_up(self._session.js, self._promoted)
        return [dataclasses.replace(one, warnings=(*one.warnings, *late.get(one.stream, ()))) for one in results]

    async def _without_surplus(self, info: StreamInfo, origin: Origin) -> StreamInfo:
        """Delete what the limits had deleted at the origin. Then the stream can have the same limits."""
        retention = origin.config.get("retention", "limits")
        end = surplus(info.state, origin.first_seq, origin.config) if retention == "limits" else 0
        if not end:
            return info
        await self._session.js.call(
            f"STREAM.PURGE.{info.name}", {"seq": end + 1}, what=f"purge old messages from {info.name}"
        )
        return await self._session.js.stream_info(info.name)

    async def _adopt(self, ready: Ready) -> Promoted:
        """Finish a promotion by an application. The record comes last, so that a rerun repeats every step."""
        member, js = ready.member, self._session.js
        here = await content_of(js, member.name)
        lost, other = await self.lost(ready, here, fenced=True)
        ready = _before_parting(ready, other)
        deletions = await find_deletions(ready, here, other)
        deletions = await carry_over_or_warn(self._session, ready, here, deletions, self._root)
        placed = await place_consumers(js, here.info, ready.record.consumers, {})
        placed, changes = await review_consumers(js, member.name, ready.record.consumers, placed)
        await self.note(ready, "promoted", other - 1)
        return dataclasses.replace(
            planned_promotion(ready, lost),
            subjects=tuple(here.info.config.get("subjects") or ()),
            consumers=tuple(placed),
            deleted=deletions.gone.count,
            not_deleted=deletions.kept.pairs,
            warnings=(*silent_notes(ready), *_parting_notes(ready, other), *deletions.warnings, *changes),
        )

    async def _promote(self, ready: Ready) -> Promoted:
        member, js = ready.member, self._session.js
        here = await content_of(js, member.name)
        lost, other = await self.lost(ready, here, fenced=True)
        ready = _before_parting(ready, other)
        sourcing = await find_sourcing(self._bucket, ready, here, self._mirrors)
        last_seq = here.last_seq
        await self.note(ready, "promoting", last_seq, sourcing)
        deletions = await find_deletions(ready, here, other)
        deletions = await carry_over_or_warn(self._session, ready, here, deletions, self._root)
        early = self.early.get(member.name, Deletions())
        copies = [one.origin_name for one in self._copies.get(member.origin_name, ())]
        jobs = await settle(js, ready, other, copies, check=False)
        ready = jobs.ready
        info = await self._without_surplus(await js.stream_info(member.name), ready.record.origin)
        if ready.fence == "confirmed" and not member.mirror.get("external"):
            await free_subjects(js, ready.record.origin.config)
        placed = await place_consumers(js, info, ready.record.consumers, ready.undelivered)
        unkept = await self._stand_ins.add(info, ready.record.origin)
        if self._origins is None:
            self._origins = await future_origins(self._bucket)
        stream, warnings = await promote(
            self._session,
            info,
            ready.record.origin,
            sourcing,
            self._restores,
            interest=any(not one.failed for one in placed) or self._stand_ins.has(member.name),
            root=self._root,
            is_origin=member.name in self._origins,
        )
        self._promoted.append(stream)
        await self.note(ready, "promoted", last_seq, sourcing)
        declared = {**declared_stream(ready.record), "sources": [*sourcing.sources, *sourcing.left_out]}
        warnings += declaration_notes(stream.config, declared, has_starts=sourcing.has_starts(stream.config))
        placed, changes = await review_consumers(js, member.name, ready.record.consumers, placed)
        warnings += [*silent_notes(ready), *_parting_notes(ready, other), *early.warnings, *deletions.warnings]
        warnings += [*changes, *jobs.warnings, *unkept]
        warnings += interest_notes({one.name: one.config for one in ready.record.consumers}, info, stream.config)
        return Promoted(
            member.name,
            member.origin_name,
            "promoted",
            subjects=tuple(stream.config.get("subjects") or ()),
            last_seq=last_seq,
            fence=ready.fence,
            lost=lost,
            consumers=tuple(placed),
            duplicate_window=int(stream.config.get("duplicate_window") or 0) / 1e9,
            deleted=early.gone.count + deletions.gone.count + jobs.deleted,
            not_deleted=deletions.kept.pairs,
            warnings=tuple(warnings),
        )


def _by_source(members: t.Iterable[Member]) -> dict[str, list[Member]]:
    """For each stream of the other site, the members whose origins source from it."""
    found: dict[str, list[Member]] = {}
    for one in members:
        for name in local_sources(one.origin.config) if one.origin else ():
            found.setdefault(name, []).append(one)
    return found


def _before_parting(ready: Ready, other: int) -> Ready:
    """Let no consumer begin behind the sequence `other`. From there on, the origin counted other messages."""
    if not other:
        return ready
    consumers = tuple(
        dataclasses.replace(one, ack_floor=min(one.ack_floor, other - 1), delivered=min(one.delivered, other - 1))
        for one in ready.record.consumers
    )
    return dataclasses.replace(ready, record=dataclasses.replace(ready.record, consumers=consumers), undelivered={})


async def _end_of_mirror(ready: Ready, here: Content) -> tuple[int, bool]:
    """Up to which sequence a stream that an application has promoted is its origin's, and whether both were compared.

    No server records where a mirror ended. But a mirrored message keeps its time, and all others are newer.
    """
    origin, there = ready.record.origin, ready.there
    end = min(here.last_seq, origin.last_seq)
    if there and there.present.common(here.present) and (other := await parted(there, here, end)) is not None:
        return (other - 1 if other else min(end, there.present.common(here.present).last)), True
    recorded = ready.member.record.origin if ready.member.record else origin
    with contextlib.suppress(PermissionDeniedError, TooLargeError):
        found = await around(here.js, here.info.name, time_ns(recorded.last_ts), 1, min(end, recorded.last_seq))
        return (found.before.sequence if found.before else 0), False
    return 0, False


def _parting_notes(ready: Ready, other: int) -> list[Note]:
    if ready.member.promoted_by_client:
        text = (
            f"an application had promoted it with a stream update. Its messages from sequence {other} on may not be "
            "its origin's, so its consumers start no later than that. site_failback saves the origin's messages."
        )
        return [about(ready.member.name, "sites_diverged", "promoted_by_client", text, sequences=(other, None))]
    text = (
        f"it diverges from its origin at sequence {other}, because the origin was recreated or restored. The "
        "origin's messages from that sequence count as lost; site_failback saves them."
    )
    sequences = other, ready.record.origin.last_seq
    return [about(ready.member.name, "sites_diverged", "origin_recreated", text, sequences=sequences)] if other else []


def _before(seconds: float) -> str:
    """The time so many seconds ago, RFC 3339."""
    return format_ns(time.time_ns() - int(seconds * 1e9))


# ------------------------------------------------------------
# Lets a promoted stream with the retention limits lack what its origin had deleted.


@dataclasses.dataclass(frozen=True)
class Deletions:
    """`gone`: the messages of the mirror to delete. `kept`: those that stay although the origin lacks them."""

    gone: Ranges = dataclasses.field(default_factory=Ranges)
    kept: Ranges = dataclasses.field(default_factory=Ranges)
    warnings: tuple[Note, ...] = ()


async def find_deletions(ready: Ready, here: Content, parted: int) -> Deletions:
    """What the origin has deleted: as it says now, or as it said at the last sync.

    `parted`: from this sequence on, the origin has other messages; 0 if it has none.
    """
    name, record = here.info.name, ready.member.record
    if is_queue(ready.record.origin.config):
        return Deletions()
    noted = record.deleted if record else ()
    if ready.there is None:
        gone = Ranges(noted).common(here.present).between(1, parted - 1 if parted else here.last_seq)
        if len(noted) < MOST_DELETED:
            return Deletions(gone)
        text = (
            f"it keeps messages after sequence {noted[-1][1]} that its origin had deleted: there were too many "
            "deletions to record."
        )
        more = about(name, "deleted_messages_back", "too_many_ranges", text, here.present.after(noted[-1][1]))
        return Deletions(gone, warnings=(more,))
    found = await deleted_at(
        ready.there, here, parted - 1 if parted else here.last_seq, successor=ready.record.successor
    )
    if not found.doubt:
        return Deletions(found.messages)
    same = record is not None and record.origin.created == ready.there.info.created
    gone = found.messages.common(Ranges(noted if same else ()))
    kept = found.messages.without(gone)
    return Deletions(gone, kept, _staying(name, kept, f"{found.doubt}."))


async def carry_over(
    session: Session, ready: Ready, here: Content, deletions: Deletions, root: SafetyRoot
) -> Deletions:
    """Delete them from the mirror `here`. Raises the errors of a backup, and NatsError.

    If most of its messages go, the origin may have been purged by mistake. Then it is backed up below `root` first.
    """
    name, gone, origin = here.info.name, deletions.gone, ready.record.origin
    by_limits = surplus(here.info.state, origin.first_seq, origin.config)
    if gone.between(by_limits + 1, here.last_seq).count >= max(_MANY, here.present.count / 2):
        path = (await back_up(session, name, root)).address
        text = (
            f"its origin had deleted most of its messages. The mirror was backed up to {path} before the deletions "
            "were applied."
        )
        note = about(name, "messages_gone", "origin_purged", text, gone)
        deletions = dataclasses.replace(deletions, warnings=(*deletions.warnings, note))
    await delete(here, gone)
    return deletions


async def carry_over_or_warn(
    session: Session, ready: Ready, here: Content, deletions: Deletions, root: SafetyRoot
) -> Deletions:
    """`carry_over`; returns what was done. A user who may not do that can still take over."""
    try:
        return await carry_over(session, ready, here, deletions, root)
    except (PermissionDeniedError, BackupError) as exc:
        first = (await here.js.stream_info(here.info.name)).state.first_seq
        gone = deletions.gone.between(1, first - 1)
        kept = deletions.gone.joined(deletions.kept).common(here.present).without(gone)
        return Deletions(gone, kept, _staying(here.info.name, kept, exc.message))


def _staying(name: str, kept: Ranges, why: str) -> tuple[Note, ...]:
    text = (
        f"it keeps {count(kept.count, 'message')} that its origin does not have. Such messages are kept because "
        f"{why} See not_deleted. To delete one, run nats stream rmm."
    )
    return (about(name, "deleted_messages_back", "not_deleted", text, kept),) if kept else ()


# ------------------------------------------------------------
# Keeps the new messages of a promoted interest stream until the streams that source from it are connected.
#
# It is promoted before them, and would drop each message that only they want. A work queue takes no second consumer for
# a subject. There, the run only waits for them: their consumers decide whether it can have a mirror.


class StandIns:
    """The consumers that stand in for those of sourcing streams during one run."""

    def __init__(self, js: JetStream, members: t.Iterable[Member]) -> None:
        self._js = js
        self._copies = _by_source(one for one in members if one.mirror)
        self._awaited: dict[str, list[str]] = {}
        self._made: set[str] = set()

    async def add(self, info: StreamInfo, origin: Origin) -> list[Note]:
        """Give a mirror its stand-in if it needs one, before it takes messages. Returns warnings."""
        if not is_queue(origin.config) or origin.name not in self._copies:
            return []
        self._awaited[info.name] = [one.name for one in self._copies[origin.name]]
        if origin.config["retention"] != "interest":
            return []
        limit = int((origin.config.get("consumer_limits") or {}).get("inactive_threshold") or _LIFE_NS)
        config = {
            "durable_name": _NAME,
            "ack_policy": "explicit",
            "deliver_policy": "new",
            "inactive_threshold": min(limit, _LIFE_NS),
            "metadata": {STAND_IN: "sources"},
        }
        try:
            await self._js.create_consumer(info.name, config)
        except ApiError as exc:
            text = f"streams that source from it can miss its first new messages. {exc.message}"
            return [about(info.name, "consumer_missing", "stand_in", text)]
        self._made.add(info.name)
        return []

    def has(self, name: str) -> bool:
        """Whether a stream has a stand-in."""
        return name in self._made

    async def remove(self) -> None:
        """Wait until the copies are connected, and delete the stand-ins. One that stays expires."""
        await asyncio.gather(*(self._remove(name, copies) for name, copies in self._awaited.items()))

    async def _remove(self, name: str, copies: t.Iterable[str]) -> None:
        with contextlib.suppress(NatsError):
            for info in [await self._js.stream_info(one) for one in copies]:
                if info.config.get("sources"):
                    await reaches_origins(self._js, info, _REACH)
            if self.has(name):
                await self._js.delete_consumer(name, _NAME)
