# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds the streams of other domains and accounts that source from this account.

No request lists the consumers with which they copy. But the account can list its streams in every domain that it
reaches, and a single server includes those consumers in the account's total.
"""

from __future__ import annotations

import contextlib
import dataclasses
import time

from ..._base.progress import meter
from ..._base.waiting import until
from ..._nats.api import JetStream
from ..._nats.model import Json, Listing, StreamInfo, is_queue
from ..._nats.servers import ping
from ..model import Target
from .followers import UNSEEN, reads_here
from .sources import entries

# Seconds until a server has deleted the consumer of a stream that is gone or has reconnected.
_ABANDONED = 12.0


async def with_hubs(js: JetStream, target: Target) -> Target:
    """The target with the streams of other domains that copy from it, as far as this user can list them."""
    if not (js.domain and (js.line.source_identity or js.line.rewinds({"mirror": True}))):
        return target
    hubs: dict[str, tuple[StreamInfo, ...]] = {}
    sourced = set(target.sourced)
    unlisted = set(await ping(js.connection, None)) - {js.domain}
    isolated = not unlisted
    for domain in sorted(unlisted - {""}):
        api = f"$JS.{domain}.API"
        with contextlib.suppress(*UNSEEN):
            for info in (await js.at(api).streams()).items:
                names = {one["name"] for one in entries(info.config) if reads_here(js, one, api)}
                if names:
                    hubs[api] = (*hubs.get(api, ()), info)
                    sourced |= set() if info.config.get("mirror") else names
            unlisted.remove(domain)
    if not js.line.source_identity:
        return dataclasses.replace(target, hubs=hubs)
    return dataclasses.replace(
        target, hubs=hubs, sourced=frozenset(sourced), unlisted_domain=bool(unlisted), isolated=isolated
    )


def may_have_unseen_copies(js: JetStream, target: Target) -> bool:
    """Whether the account had more consumers at the start of the run than its visible streams explain."""
    return not js.clustered and _unexplained(js, target, target.account, target.streams) > 0


async def has_unseen_copies(js: JetStream, target: Target) -> bool:
    """The same, after abandoned consumers have had the time to expire. A cluster has no count: any sign is enough."""

    async def count() -> int:
        return _unexplained(js, target, await js.call("INFO", what="JetStream account info"), await js.streams())

    if not may_have_unseen_copies(js, target):
        return (js.clustered or js.linked) and target.unlisted_domain
    with meter.waiting("Checking for mirrors and sourcing streams in other accounts"):
        left = max(_ABANDONED - (time.monotonic() - max(target.seen_at, js.abandoned_at)), 0.0)
        return await until(count, lambda found: found <= 0, left, pause=1.0) > 0


def _unexplained(js: JetStream, target: Target, account: Json, streams: Listing[StreamInfo]) -> int:
    # On a queue, such a consumer is durable, and counts for its stream.
    plain = {info.name for info in streams.items if not is_queue(info.config)}
    known = sum(
        one.get("name") in plain and not one.get("consumer") and reads_here(js, one, api)
        for api, infos in {"": streams.items, **target.hubs}.items()
        for info in infos
        for one in entries(info.config)
    )
    return int(account.get("consumers") or 0) - sum(info.state.consumer_count for info in streams.items) - known
