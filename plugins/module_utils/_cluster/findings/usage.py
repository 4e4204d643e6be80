# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Accounts whose usage still includes the data of a removed server, so that they reach their limit too early."""

from __future__ import annotations

import collections
import typing as t

from ..._base.text import listing, size
from ..._nats.release_lines import Line
from ..picture.model import Picture
from ..picture.views import Usage
from ..release_lines import keeps_removed_usage
from ..watch import Watch
from .finding import CRITICAL, WARNING, Finding

# Servers exchange their usage every 1.5 seconds.
_SAMPLES, _PAUSE = 3, 2.0
# A smaller part of the limit is not worth a restart. JSZ does not show the limits of tiers, so the usage stands in.
_OF_LIMIT, _OF_USAGE, _MIN_BYTES = 0.05, 0.2, 64 * 1024


class Excess(t.NamedTuple):
    """What a server counts, and the bytes that all replicas really have."""

    usage: Usage
    stored: int

    @property
    def bytes(self) -> int:
        return self.usage.counted - self.stored


def excesses(picture: Picture) -> dict[tuple[str, str, str], Excess]:
    """By account, storage type and peer ID. Empty unless all members list their streams."""
    if picture.meta is None or picture.meta.members - picture.usable or any(one.unlisted for one in picture.servers):
        return {}
    stored: collections.Counter[tuple[str, str]] = collections.Counter()
    for stream in picture.streams:
        stored[stream.account, stream.storage] += sum(one.bytes for one in stream.copies.values())
    found = {}
    for server in picture.servers:
        for usage in server.account_usage if server.member and keeps_removed_usage(Line.of(server.version)) else ():
            account = picture.accounts.get(usage.account, usage.account)
            excess = Excess(usage, stored[account, usage.storage])
            if excess.bytes >= (usage.limit * _OF_LIMIT or max(usage.counted * _OF_USAGE, _MIN_BYTES)):
                found[account, usage.storage, server.peer] = excess
    return found


async def findings(watch: Watch, picture: Picture, interval: float) -> list[Finding]:
    """A finding for each account and storage type with a constant excess. Without an `interval` there are none."""
    seen = {key: [one] for key, one in excesses(picture).items()} if interval else {}
    for _sample in range(_SAMPLES):
        if seen:
            await watch.sleep(_PAUSE)
            now = excesses(await watch.look())
            seen = {key: [*earlier, now[key]] for key, earlier in seen.items() if key in now}
    by_account: dict[tuple[str, str], dict[str, Excess]] = {}
    for (account, storage, peer), samples in sorted(seen.items()):
        if not _may_lag(samples):
            by_account.setdefault((account, storage), {})[peer] = samples[-1]
    return [_finding(picture, account, peers) for (account, _storage), peers in by_account.items()]


def _may_lag(samples: t.Sequence[Excess]) -> bool:
    """Whether the usage changes so fast that late updates could explain the excess."""
    series = [one.stored for one in samples], [one.usage.counted for one in samples]
    return min(one.bytes for one in samples) <= 2 * max(max(values) - min(values) for values in series)


def _finding(picture: Picture, account: str, peers: t.Mapping[str, Excess]) -> Finding:
    usage, stored = max(peers.values(), key=lambda one: one.bytes)
    # The last message that fits leaves a little space.
    full = 0 < usage.limit * 0.99 <= usage.counted
    limit = f"its limit of {size(usage.limit)}" if usage.limit else "its limits"
    detail = (
        f"The account uses {size(stored)} of {usage.storage} storage, but servers count {size(usage.counted)} toward "
        f"{limit}, as they do after a peer removal. Publishes {'fail' if full else 'can fail early'} with error 10002."
    )
    remedy = f"Restart {picture.names(peers)}, one at a time, or raise the account's limit."
    volatile = [
        one.label
        for one in picture.streams
        if one.storage == "memory" and len(one.copies) == 1 and one.copies.keys() <= peers.keys()
    ]
    if volatile:
        remedy += f" A restart empties {listing(volatile)} (memory storage), so add a replica first."
    return Finding("account_usage_stale", CRITICAL if full else WARNING, (account,), detail, remedy)
