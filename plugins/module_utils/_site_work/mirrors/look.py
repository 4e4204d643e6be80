# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Looks at mirrors and their origins at the same time, for a proof of how far the mirrors are behind."""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import typing as t

from ..._files.progress import meter
from ..._nats.api import JetStream
from ..._nats.errors import ApiError, TooLargeError
from ..._site.difference import Living, compare, needs_second_answer
from ..._site.lag import Lag, Look, judge
from ..content import Comparison, Content, content_of
from ..members import Member
from ..other_site import silence_of
from .reach import Reach

_AT_ONCE = 16
# A mirror that is behind must get a new message within this time. Otherwise it has stalled.
_PROGRESS = 3.0
_EVERY = 0.25


@dataclasses.dataclass(frozen=True)
class Seen:
    """One mirror, what was seen, and the conclusion."""

    member: Member
    look: Look
    lag: Lag


async def look_at_all(
    here: JetStream, reaches: t.Mapping[str, Reach], members: t.Sequence[Member], patience: float
) -> list[Seen]:
    """Look at each mirror and its origin. C(reaches): by the prefixes of the API, as the mirrors use them.

    C(patience): seconds within which a mirror must have heard its origin.
    """
    slots = asyncio.Semaphore(_AT_ONCE)

    async def one(member: Member) -> Seen:
        async with slots:
            look = await _look(here, reaches[member.api], member)
            look = dataclasses.replace(look, record=member.record, promotion=member.promotion)
        return Seen(member, look, judge(look, patience))

    with meter.waiting("Comparing the mirrors with their origins"):
        return list(await asyncio.gather(*map(one, members)))


def _living(content: Content) -> Living:
    return Living(content.living, content.last_seq)


async def _content(js: JetStream, name: str) -> Content | None:
    try:
        return await content_of(js, name)
    except ApiError as exc:
        if exc.error == "stream_not_found":
            return None
        raise


async def _look(here: JetStream, reach: Reach, member: Member) -> Look:
    there = reach.js
    if there is None:
        info = await here.find_stream(member.name)
        heard = silence_of(info) if info else None
        return Look(member.origin_name, info, None, False, heard, way=reach.interrupted)
    # The origin first: what it has now, the mirror must have a moment later.
    first = await _content(there, member.origin_name)
    mine = await _content(here, member.name)
    look = Look(
        member.origin_name,
        mine.info if mine else None,
        first.info if first else None,
        True,
        silence_of(mine.info) if mine else None,
        way=reach.interrupted,
    )
    if first is None or mine is None or not mine.info.config.get("mirror"):
        return look
    difference = compare(_living(first), _living(mine))
    if needs_second_answer(difference):
        again = await _content(there, member.origin_name)
        difference = compare(_living(first), _living(mine), _living(again) if again else None)
    comparison = Comparison(first, mine, min(first.last_seq, mine.last_seq))
    differs, unproven = await _differs(comparison)
    look = dataclasses.replace(look, difference=difference, differs=differs, unproven=unproven)
    if not difference.missing or look.differs:
        return look
    missing_ts = ""
    with contextlib.suppress(TooLargeError):
        missing_ts = await first.time_of(difference.missing.first)
    moves = await _moves(here, member.name, mine.last_seq)
    return dataclasses.replace(look, missing_ts=missing_ts, moves=moves)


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
