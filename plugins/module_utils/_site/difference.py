# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compares the sequences of a mirror with those of its origin while both change. Pure functions."""

from __future__ import annotations

import dataclasses

from .._archive.ranges import Ranges
from .._archive.states import time_ns
from .._nats.model import StoredMessage, StreamInfo

#: Clocks and timers of two servers differ. Both delete messages by age, but not at the same moment.
SLACK_NS = 30 * 10**9


@dataclasses.dataclass(frozen=True)
class Living:
    """The messages of a stream at one moment. C(last): its last sequence, whose message may be deleted."""

    messages: Ranges
    last: int


@dataclasses.dataclass(frozen=True)
class Difference:
    """What differs between a mirror and its origin.

    C(missing): messages that the mirror has not copied yet. C(gaps): messages that it has passed and lacks, and
    will never copy. C(extra): messages that the origin deleted. C(ahead): sequences that the origin never had.
    """

    missing: Ranges
    gaps: Ranges
    extra: Ranges
    ahead: int


NOTHING = Difference(Ranges(), Ranges(), Ranges(), 0)


def compare(there: Living, here: Living, again: Living | None = None) -> Difference:
    """Compare an origin with its mirror. The origin was asked first, then the mirror, then the origin C(again).

    Meanwhile limits delete messages on both sides. So only what the origin has before and after counts as a gap, and
    only a mirror that has copied everything can have extra messages.
    """
    newest = max(there.last, again.last if again else 0)
    missing = there.messages.between(here.last + 1, there.last)
    kept = there.messages.common(again.messages) if again else there.messages
    gaps = kept.between(1, here.last).without(here.messages)
    extra = Ranges()
    if here.last >= there.last:
        extra = here.messages.between(1, there.last).without(there.messages)
    return Difference(missing, gaps, extra, max(here.last - newest, 0))


def needs_second_answer(first: Difference) -> bool:
    """Whether the origin has to be asked again, because the difference may come from the time between the answers."""
    return bool(first.gaps or first.ahead)


def expires(message: StoredMessage, stream: StreamInfo) -> bool:
    """Whether the timers of one site can have deleted a message that the other site still has."""
    age = int(stream.config.get("max_age") or 0)
    if age and time_ns(stream.told) - time_ns(message.time) + SLACK_NS >= age:
        return True
    return bool(stream.config.get("allow_msg_ttl")) and b"\r\nNats-TTL:" in message.headers
