# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Copies of a stream that have the same last sequence but hold different messages. No server reports or heals this.

Each server reports its own copy at its own moment, and deletes acknowledged and expired messages at its own time. So
only copies with the same first and last sequence are compared. Only a difference that lasts is a finding.
"""

from __future__ import annotations

import dataclasses
import shlex
import typing as t

from ..._snapshot.states import Key
from ..picture.model import Copy, Picture, Stream
from ..release_lines import step_down_advice
from ..watch import Watch
from .finding import CRITICAL, Finding

#: How many more looks confirm a difference, and the seconds before each of them (at most).
_LOOKS, _PAUSE = 2, 5.0


@dataclasses.dataclass(frozen=True)
class Difference:
    """A stream with copies that end at the same sequence but hold different numbers of messages. `copies`: by peer."""

    stream: Stream
    copies: t.Mapping[str, Copy]

    @property
    def offsets(self) -> dict[str, int]:
        """How many messages each copy has more than the smallest one."""
        least = min(one.messages for one in self.copies.values())
        return {peer: one.messages - least for peer, one in self.copies.items()}

    def lasts(self, now: Difference) -> bool:
        """Whether the difference is the same later: no copy changed, or publishers added the same number to each."""
        if self.copies == now.copies:
            return True
        return self.stream.ordered and now.stream.ordered and self.offsets == now.offsets


def differing(picture: Picture) -> dict[Key, Difference]:
    """The streams whose copies on live members differ."""
    found: dict[Key, Difference] = {}
    for stream in picture.streams:
        peers = [one.peer for one in stream.group.voters if one.alive and not one.ghost and one.peer in stream.copies]
        if not peers:
            continue
        ends = [(stream.copies[peer].first_seq, stream.copies[peer].last_seq) for peer in peers]
        usual = max(ends, key=ends.count)
        alike = {peer: stream.copies[peer] for peer, end in zip(peers, ends) if end == usual}
        if len({one.messages for one in alike.values()}) > 1:
            found[stream.account, stream.name] = Difference(stream, alike)
    return found


async def lasting(watch: Watch, picture: Picture, interval: float) -> list[Difference]:
    """The differences that further looks confirm. Without an `interval` there is only one look, and no result."""
    found = differing(picture) if interval else {}
    for _look in range(_LOOKS):
        if not found:
            break
        await watch.sleep(min(interval, _PAUSE))
        now = differing(await watch.look())
        found = {key: now[key] for key, one in found.items() if key in now and one.lasts(now[key])}
    return [found[key] for key in sorted(found)]


def findings(picture: Picture, differences: t.Iterable[Difference]) -> t.Iterator[Finding]:
    """One finding for each stream: what each copy has, and how to copy the largest one to the other servers."""
    for one in differences:
        stream, most = one.stream, max(copy.messages for copy in one.copies.values())
        last = max(copy.last_seq for copy in one.copies.values())
        counts = [(picture.server(peer).label, copy.messages) for peer, copy in one.copies.items()]
        listed = ", ".join(f"{label} has {number}" for label, number in sorted(counts))
        detail = f"The replicas end at sequence {last}, but their message counts differ: {listed}."
        yield Finding("stream_copies_differ", CRITICAL, (stream.label,), detail, _remedy(picture, one, most))


def _remedy(picture: Picture, one: Difference, most: int) -> str:
    stream = one.stream
    if not stream.group.whole:
        return "Bring all of the stream's servers back online, then check again."
    name = shlex.quote(stream.name)
    full = sorted(picture.server(peer).label for peer, copy in one.copies.items() if copy.messages == most)
    leader = picture.server(stream.group.leader).label
    lead = ""
    if leader not in full:
        step = step_down_advice(picture, stream, full[0])
        lead = f" Make {full[0]} the leader, because it has the most messages: {step}."
    edit = f"nats stream edit {name} --force --replicas"
    return (
        f"Back up the stream.{lead} Then rebuild the other replicas from the leader: {edit} 1 && {edit} "
        f"{stream.group.wanted}. Between the two commands, the stream has only one replica. Acknowledged messages "
        "may be redelivered."
    )
