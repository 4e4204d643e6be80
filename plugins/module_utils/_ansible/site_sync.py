# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""jetstream_site_sync: writes down on the standby site what it sees of the origins."""

from __future__ import annotations

import asyncio
import typing as t

from .._base.text import count, count_of
from .._nats.session import Session
from .._sites.errors import SiteError
from .._sites.members import Member, SiteBucket, find_members
from .._sites.mirrors.sync import Carried, carry
from .._sites.notes import about
from .argspec import PROGRESS, ArgumentSpec
from .module import Context, Outcome
from .shared.reach import open_reaches
from .shared.site import ORIGIN, origin_connection

SYNC = ORIGIN.merge(ArgumentSpec({"purge_consumed": {"type": "bool", "default": True}, **PROGRESS}))
_AT_ONCE = 16


async def sync(context: Context) -> Outcome:
    """`jetstream_site_sync`."""
    params, check = context.params, context.check_mode
    origin = origin_connection(params)
    slots = asyncio.Semaphore(_AT_ONCE)
    async with Session(context.connection) as session:
        bucket = SiteBucket(session.js, params["bucket"])
        members, selector = await find_members(session.js, bucket, params["streams"], params["exclude"])
        async with open_reaches(session.js, origin, members) as reaches:
            apis = {api: reach.require() for api, reach in reaches.items()}
            if not check:
                await bucket.ensure()

            async def one(member: Member) -> Carried:
                async with slots:
                    return await carry(apis[member.api], member, bucket, purge=params["purge_consumed"], check=check)

            results = list(await asyncio.gather(*map(one, members)))
    written = [one for one in results if one.action == "written"]
    failed = [one for one in results if one.action == "failed"]
    failure = None
    if failed:
        text = f"Could not sync {count_of(len(failed), len(results), 'stream')}. {failed[0].reason}"
        failure = SiteError(text, error=getattr(failed[0].failure, "error", None))
    consumers, behind = sum(one.consumers for one in written), sum(one.behind for one in written)
    carried = f"{count(consumers, 'consumer position')} for {count(len(written), 'stream')}"
    return Outcome(
        any(one.changed for one in results),
        {"streams": [_carried_json(one) for one in results], "consumers": consumers, "behind": behind},
        warnings=(
            *selector.warnings("mirror"),
            *(about(one.stream, "stream_skipped", one.cause.value, f"{one.reason}.") for one in results if one.cause),
            *(text for one in results for text in one.warnings),
        ),
        failure=failure,
        sentence=f"{'Would sync' if check else 'Synced'} {carried}.",
    )


def _carried_json(one: Carried) -> dict[str, t.Any]:
    names = ("stream", "mirror", "action", "reason", "consumers", "last_seq", "behind")
    cause = {"cause": one.cause.value} if one.cause else {}
    return {**{name: getattr(one, name) for name in names}, "purged_up_to": one.consumed, **cause}
