# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Looks at mirrors and their origins at the same time, for a proof of how far the mirrors are behind."""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import typing as t

from ..._base.progress import meter
from ..._cluster.findings.finding import Finding
from ..._nats.api import JetStream
from ..._nats.errors import PermissionDeniedError, TooLargeError, or_none
from ..._nats.model import is_queue
from ..._snapshot.ranges import Ranges
from ..content import Comparison, Content, content_of, difference_of
from ..liveness import silence_of
from ..members import Member
from ..records import QueueRecord
from .lag import Lag, Look, judge
from .queue_rules import holds_origin, limited, replaying
from .queues import guard, kept_jobs, own_consumer, sort_jobs
from .reach import Reach

_AT_ONCE = 16
# A mirror that is behind must get a new message within this time. Otherwise it has stalled.
_PROGRESS = 3.0
_EVERY = 0.25


@dataclasses.dataclass(frozen=True)
class Seen:
    """One mirror, what was seen, and the conclusion.

    `findings`: about the jobs of a queue. `denied`: why its consumers were not seen; empty if they were.
    """

    member: Member
    look: Look
    lag: Lag
    findings: tuple[Finding, ...] = ()
    denied: str = ""


async def look_at_all(
    here: JetStream, reaches: t.Mapping[str, Reach], members: t.Sequence[Member], patience: float
) -> list[Seen]:
    """Look at each mirror and its origin. `reaches`: by the prefixes of the API, as the mirrors use them.

    `patience`: seconds within which a mirror must have heard its origin.
    """
    slots = asyncio.Semaphore(_AT_ONCE)

    async def one(member: Member) -> Seen:
        async with slots:
            look, origin, mirror = await _look(here, reaches[member.api], member)
            look = dataclasses.replace(look, record=member.record, promotion=member.promotion)
            seen = Seen(member, look, judge(look, patience))
            if origin and mirror and is_queue(origin.info.config) and mirror.info.config.get("mirror"):
                return await _with_jobs(seen, origin, mirror, patience)
            return seen

    with meter.waiting("Comparing the mirrors with their origins"):
        return list(await asyncio.gather(*map(one, members)))


async def _with_jobs(seen: Seen, origin: Content, mirror: Content, patience: float) -> Seen:
    """Add what the mirror of a queue does to its jobs."""
    record, name, config, denied = seen.member.record, mirror.info.name, origin.info.config, ""
    try:
        listing = await origin.js.consumers(origin.info.name)
    except PermissionDeniedError as exc:
        queue, denied = (record and record.queue) or QueueRecord(), exc.message
        found = list(filter(None, [limited(mirror.info.config, config)]))
    else:
        queue = await sort_jobs(origin, mirror, listing, record)
        found = await guard(origin.js, origin.info, mirror.info.config, listing)
        found += replaying(name, listing.items).values()
        own = own_consumer(listing.items, mirror.js, name)
        found += [holds_origin(name, config, own.name, away=seen.lag.state == "stalled")] if own else []
    stranded, purged = (Ranges(one).common(mirror.present).count for one in (queue.stranded, queue.purged))
    look = dataclasses.replace(seen.look, stranded=stranded, purged=purged)
    return Seen(seen.member, look, judge(look, patience), (*found, *kept_jobs(mirror, queue)), denied)


async def _look(here: JetStream, reach: Reach, member: Member) -> tuple[Look, Content | None, Content | None]:
    """What was seen, and the messages of the origin and of the mirror."""
    there = reach.js
    if there is None:
        info = await here.find_stream(member.name)
        heard = silence_of(info) if info else None
        return Look(member.origin_name, info, None, False, heard, way=reach.interrupted), None, None
    # The origin first: what it has now, the mirror must have a moment later.
    first = await or_none(content_of(there, member.origin_name), "stream_not_found")
    mine = await or_none(content_of(here, member.name), "stream_not_found")
    look = Look(
        member.origin_name,
        mine.info if mine else None,
        first.info if first else None,
        True,
        silence_of(mine.info) if mine else None,
        way=reach.interrupted,
    )
    if first is None or mine is None or not mine.info.config.get("mirror"):
        return look, first, mine
    difference = await difference_of(first, mine)
    comparison = Comparison(first, mine, min(first.last_seq, mine.last_seq))
    differs, unproven = await _differs(comparison)
    look = dataclasses.replace(look, difference=difference, differs=differs, unproven=unproven)
    if not difference.missing or look.differs:
        return look, first, mine
    missing_ts = ""
    with contextlib.suppress(TooLargeError):
        missing_ts = await first.time_of(difference.missing.first)
    moves = await _moves(here, member.name, mine.last_seq)
    return dataclasses.replace(look, missing_ts=missing_ts, moves=moves), first, mine


async def _differs(comparison: Comparison) -> tuple[int, int]:
    """Compare the oldest and the newest common message. An origin that was created again differs in the oldest.

    Returns the sequence of one that differs, and of one that the link cannot carry; 0 for none.
    """
    unproven = 0
    for sequence in sorted({comparison.both.first, comparison.both.last}) if comparison.both else ():
        try:
            if not await comparison.equal(sequence):
                return sequence, 0
        except TooLargeError:
            unproven = sequence
    return 0, unproven


async def _moves(here: JetStream, name: str, last: int) -> bool:
    """Whether the mirror gets a new message within some seconds."""
    for _attempt in range(int(_PROGRESS / _EVERY)):
        info = await here.stream_info(name)
        if info.last_seq > last:
            return True
        await asyncio.sleep(_EVERY)
    return False
