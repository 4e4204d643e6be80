# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Replicas that lack messages which another replica still has. No server reports or repairs this.

Each server responds at its own time, and deletes acknowledged and expired messages at its own time. So a difference is
a finding only if the other replica keeps those messages after it has caught up.
"""

from __future__ import annotations

import dataclasses
import itertools
import typing as t

from ..._snapshot.states import CLOCKS_NS, Key
from .. import commands
from ..picture.model import Copy, Picture, Stream
from ..picture.views import Json
from ..release_lines import step_down_advice
from ..watch import Watch
from .finding import CRITICAL, Finding
from .strays import lasting


def _removed(copy: Copy) -> int:
    """The sequences without a message. Publishing never lowers this number."""
    return copy.last_seq - copy.messages


def _lacks(short: Copy, full: Copy) -> bool:
    starts_later = short.first_seq > full.first_seq and short.messages != full.messages
    return full.messages > 0 and (starts_later or _removed(short) > _removed(full))


@dataclasses.dataclass(frozen=True)
class Difference:
    """The replicas of a stream in one poll, by peer. `at_ns`: the server time. `before`: those of the previous poll."""

    stream: Stream
    copies: t.Mapping[str, Copy]
    at_ns: int = 0
    before: t.Mapping[str, Copy] | None = None

    @property
    def pairs(self) -> set[tuple[str, str]]:
        """Each peer that lacks messages, with a peer that has them."""
        return {
            (short, full)
            for short, full in itertools.permutations(self.copies, 2)
            if _lacks(self.copies[short], self.copies[full]) and self._persists(short, full)
        }

    @property
    def incomplete(self) -> set[str]:
        return {short for short, _full in self.pairs}

    @property
    def affects_leader(self) -> bool:
        """Whether a backup would lack messages. A queue's follower may only have missed acknowledgements."""
        stream = self.stream
        delivered = max((one.delivered for one in stream.consumers), default=0) if stream.traits.queue else 0
        # Without a leader, any replica can be elected.
        return any(
            stream.group.leader in ("", short) and self.copies[full].first_seq > delivered for short, full in self.pairs
        )

    def lasts(self, now: Difference) -> bool:
        """Whether the next poll confirms it."""
        return bool(self.pairs & dataclasses.replace(now, before=self.copies).pairs)

    def _persists(self, *pair: str) -> bool:
        if self.before is None or not all(peer in self.before for peer in pair):
            return self.before is None
        (was_short, was_full), (short, full) = ([poll[peer] for peer in pair] for poll in (self.before, self.copies))
        if full.last_seq < was_short.last_seq or _removed(short) < _removed(was_short):
            return False  # one of them is catching up
        queue, rules = self.stream.traits.queue, self.stream.traits.rules
        if full.first_seq < was_short.first_seq:
            if full.first_seq == was_full.first_seq:
                return not self._is_due(full)
            # Limits are removing messages that the other replica no longer has.
            return not queue and short.first_seq == was_short.first_seq
        if _removed(full) < _removed(was_short):
            return not queue or _removed(full) == _removed(was_full)
        # Overwritten keys hide the gap from both tests, but all replicas overwrite at the same sequence.
        timed = queue or rules is None or rules.max_age or rules.ttl
        return not timed and full.messages - short.messages == was_full.messages - was_short.messages > 0

    def _is_due(self, copy: Copy) -> bool:
        """Whether the first message of a replica has expired or is acknowledged, so that its server is only late."""
        traits, floors = self.stream.traits, [one.ack_floor for one in self.stream.consumers]
        expired = traits.rules is not None and 0 < traits.rules.max_age <= self.at_ns + CLOCKS_NS - copy.first_ts
        return expired or (traits.queue and copy.first_seq <= min(floors, default=0))


def differing(picture: Picture, previous: t.Mapping[Key, Difference] | None = None) -> dict[Key, Difference]:
    """The streams whose replicas on live members differ. `previous`: the result of the previous poll."""
    found: dict[Key, Difference] = {}
    at_ns = picture.server_time_ns
    for stream in picture.streams:
        key = (stream.account, stream.name)
        peers = [one.peer for one in stream.group.voters if one.alive and not one.ghost and one.peer in stream.copies]
        before = previous[key].copies if previous and key in previous else None
        difference = Difference(stream, {peer: stream.copies[peer] for peer in peers}, at_ns, before)
        if difference.pairs:
            found[key] = difference
    return found


async def confirmed(watch: Watch, picture: Picture, interval: float) -> list[Difference]:
    """The differences that further polls confirm. Without an `interval` there is only one poll, and no result."""
    previous: dict[Key, Difference] = {}

    async def poll(now: Picture) -> dict[Key, Difference]:
        nonlocal previous
        previous = differing(now, previous)
        return previous

    found, _last = await lasting(watch, picture, poll, interval)
    return list(found.values())


def findings(picture: Picture, differences: t.Iterable[Difference]) -> t.Iterator[Finding]:
    """One finding for each stream: what each replica has, and how to rebuild the incomplete ones."""
    for one in differences:
        label = (one.stream.label,)
        yield Finding("stream_copies_differ", CRITICAL, label, _detail(picture, one), _remedy(picture, one))


def values(picture: Picture, one: Difference) -> Json:
    """An entry of the result `differing_replicas`."""
    stream, ids = one.stream, {name: ident for ident, name in picture.accounts.items()}
    return {
        "account": stream.account,
        "account_id": ids.get(stream.account, stream.account),
        "stream": stream.name,
        "name": stream.label,
        "has_more": one.affects_leader,
        "detail": _detail(picture, one),
        "remedy": _remedy(picture, one),
    }


def _detail(picture: Picture, one: Difference) -> str:
    listed = sorted(
        f"{picture.server(peer).label} has {copy.messages}"
        + (f" (sequences {copy.first_seq} to {copy.last_seq})" if copy.messages else "")
        for peer, copy in one.copies.items()
    )
    leader = one.stream.group.leader
    effect = f" Clients and backups read from {picture.server(leader).label}." if leader in one.incomplete else ""
    return f"Messages are missing on {picture.names(one.incomplete)}: {', '.join(listed)}.{effect}"


def _remedy(picture: Picture, one: Difference) -> str:
    stream = one.stream
    if not stream.group.whole:
        return "Bring all of the stream's servers back online, then check again."
    steps = []
    best = [peer for peer in one.copies if peer not in one.incomplete]
    if not best:
        best = [max(sorted(one.copies), key=lambda peer: one.copies[peer].messages)]
        others = picture.names(full for short, full in one.pairs if short in best)
        steps.append(
            f"No replica is complete, so the following deletes messages that exist only on {others}. First save them "
            "with jetstream_salvage, and merge them afterwards."
        )
    if stream.group.leader not in best:
        name = min(picture.server(peer).label for peer in best)
        steps.append(
            f"Make {name} the leader, because it has the most messages: {step_down_advice(picture, stream, name)}."
        )
    backup = f"Take a backup: {commands.run('backup', {})}."
    rebuild = (
        f"Rebuild the other replicas from the leader: {commands.rebuild_replicas(stream.name, stream.group.wanted)}. "
        "Between the two commands, the stream has only one replica. Acknowledged messages may be redelivered."
    )
    # The backup runbook refuses an incomplete leader.
    return " ".join([*steps, *((rebuild, backup) if best[0] in one.incomplete else (backup, rebuild))])
