# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Counts the messages of an interest stream or a work queue that no consumer would wait for. Only reads.

The API shows where a consumer stands, and not which of its delivered messages are acknowledged. So a message counts as
safe only if a consumer certainly needs it. Where that leaves a doubt, the number is a bound.
"""

from __future__ import annotations

import dataclasses
import typing as t

from ..._nats.api import JetStream
from ..._nats.errors import PermissionDeniedError, TooLargeError
from ..._nats.listing import subject_pages
from ..._nats.metadata import is_stand_in
from ..._nats.model import ConsumerInfo, StreamInfo
from ..._nats.subjects import filters_of, matches
from ..._snapshot.ranges import Ranges

#: So many messages are looked up one by one at most. Each answer with the counts of subjects has at most 100,000.
_MOST_READ, _MOST_PAGES = 2000, 50
#: If more messages wait for a consumer, its own count of them is not checked.
_MOST_CHECKED = 200


def takes(filters: t.Iterable[str], subject: str) -> bool:
    """Whether one of the filters matches the subject."""
    return any(matches(subject, one) for one in filters)


def may_have_given_up(consumer: ConsumerInfo) -> bool:
    """Whether messages below its floor can be without an acknowledgement. The server does not count all of them."""
    limited = int(consumer.config.get("max_deliver") or 0) > 0 and consumer.delivered.get("consumer_seq")
    return bool(limited or consumer.num_redelivered)


@dataclasses.dataclass(frozen=True)
class Claim:
    """What a consumer needs of its subjects: every message from `start` on, and perhaps some from `maybe` on.

    `had`: its filters before an update. It has passed over messages of other subjects, and does not show how far.
    `lasts`: it is not only there for a client or a copy.
    """

    name: str
    filters: tuple[str, ...]
    start: int
    maybe: int
    had: tuple[str, ...] = (">",)
    lasts: bool = True

    @classmethod
    def of(cls, consumer: ConsumerInfo) -> Claim:
        """Of a live consumer."""
        start, floor = (int(one.get("stream_seq") or 0) + 1 for one in (consumer.delivered, consumer.ack_floor))
        maybe = 1 if may_have_given_up(consumer) else floor if consumer.num_ack_pending else start
        config = consumer.config
        passing = config.get("sourcing") or config.get("ack_policy") == "flow_control" or is_stand_in(config)
        return cls(consumer.name, filters_of(config), start, maybe, lasts=consumer.durable and not passing)


class Release(t.NamedTuple):
    """A claim that ends, except for the filters `kept`.

    `by_reset`: the consumer stays and gets a new claim. The server then takes what it has passed for acknowledged, also
    in a work queue, and leaves other subjects alone.
    """

    claim: Claim
    kept: tuple[str, ...] = ()
    by_reset: bool = False


class Count(t.NamedTuple):
    """A number of messages. Without `exact` it is the most that there can be."""

    messages: int = 0
    exact: bool = True

    def plus(self, other: Count) -> Count:
        """The sum of both."""
        return Count(self.messages + other.messages, self.exact and other.exact)


class Span(t.NamedTuple):
    """The sequences of one subject that lose their last consumer, and whose change does that."""

    name: str
    low: int
    high: int
    exact: bool


def span_of(subject: str, stream: StreamInfo, releases: t.Sequence[Release], claims: t.Sequence[Claim]) -> Span | None:
    """Which messages of a subject nobody needs when the `releases` are done, and only the `claims` are left."""
    last, queue = stream.last_seq, stream.config.get("retention") == "workqueue"
    ending = [one.claim for one in releases if takes(one.claim.filters, subject) and not takes(one.kept, subject)]
    others = [one for one in claims if takes(one.filters, subject)]
    keepers = [one for one in others if one.lasts]
    only_resets = all(one.by_reset for one in releases)
    if not keepers:
        if ending:
            return Span(ending[0].name, 1, last, not others)
        # When a consumer of an interest stream changes, the server also drops what nobody needed before.
        return Span(releases[0].claim.name, 1, last, False) if not (only_resets or others or queue) else None
    if (queue and not only_resets) or not ending:
        return None
    first = min(ending, key=lambda one: one.maybe)
    bounds = [(one.start, one.maybe) if takes(one.had, subject) else (last + 1, 1) for one in keepers]
    high = min(start for start, _maybe in bounds) - 1
    exact = len(keepers) == len(others) and all(maybe > high for _start, maybe in bounds)
    return Span(first.name, first.maybe, high, exact) if first.maybe <= high else None


class Counter:
    """Counts messages of one stream, with a bounded number of requests."""

    def __init__(self, js: JetStream, stream: StreamInfo, requests: int = _MOST_READ) -> None:
        self._js, self._stream = js, stream
        self._left = requests

    async def spans(self, span: t.Callable[[str], Span | None]) -> dict[str, Count] | None:
        """The messages in the span of each subject, by the span's name. `None` if the subjects are too many."""
        found: dict[str, Count] = {}
        name, pages = self._stream.name, 0
        try:
            async for subjects in subject_pages(self._js, name, ">", f"stream {name}"):
                pages += 1
                if pages > _MOST_PAGES:
                    return None
                for subject, total in subjects.items():
                    one = span(subject)
                    if one is not None and (more := await self._within(subject, int(total), one)).messages:
                        found[one.name] = found.get(one.name, Count()).plus(more)
        except TooLargeError:
            return None
        return found

    async def checked(self, consumer: ConsumerInfo) -> Claim:
        """The claim of a live consumer. After its filter was widened, it can be further than it shows."""
        claim, found = Claim.of(consumer), 0
        for subject in claim.filters if claim.lasts and consumer.num_pending < _MOST_CHECKED else ():
            found += (await self._walk(subject, claim.start, self._stream.last_seq, consumer.num_pending + 1))[0]
        return dataclasses.replace(claim, had=()) if found > consumer.num_pending else claim

    async def among(self, filters: t.Iterable[str], sequences: Ranges) -> Count:
        """How many of the messages with these `sequences` match the filters, which do not overlap."""
        found = Count()
        for subject in filters:
            number, stopped = await self._walk(subject, sequences.first, sequences.last, sequences.count, sequences)
            unseen = sequences.after(stopped - 1).count
            found = found.plus(Count(number + unseen, not unseen))
        return Count(min(found.messages, sequences.count), found.exact)

    async def _within(self, subject: str, total: int, span: Span) -> Count:
        first, last = max(self._stream.state.first_seq, 1), self._stream.last_seq
        low, high = max(span.low, first), min(span.high, last)
        if low == first and high == last:
            return Count(total, span.exact)
        found, stopped = await self._walk(subject, low, high, total)
        if found < total and stopped <= high:
            return Count(min(total, found + high - stopped + 1), False)
        return Count(found, span.exact)

    async def _walk(self, subject: str, low: int, high: int, most: int, only: Ranges | None = None) -> tuple[int, int]:
        """Count up to `most` messages from `low` to `high`. Also returns the first sequence that was not seen."""
        found = 0
        while low <= high and found < most and self._left > 0:
            self._left -= 1
            try:
                message = await self._js.message(self._stream.name, low, next_of=subject, payload=False)
            except (PermissionDeniedError, TooLargeError):
                self._left = 0
                break
            if message is None or not low <= message.sequence <= high:
                return found, high + 1
            found, low = found + (only is None or message.sequence in only), message.sequence + 1
        return found, low


async def unclaimed(
    js: JetStream, stream: StreamInfo, releases: t.Sequence[Release], claims: t.Sequence[Claim], *, only: bool = False
) -> dict[str, Count]:
    """The messages that nobody needs after the releases, by consumer. `only`: not those that nobody needs now."""
    if not releases or not stream.state.messages:
        return {}
    # Claims that do not last keep other subjects out of the count.
    rest = [*claims, Claim("", (">",), 1, 1, lasts=False)] if only else claims
    found = await Counter(js, stream).spans(lambda subject: span_of(subject, stream, releases, rest))
    return {releases[0].claim.name: Count(stream.state.messages, False)} if found is None else found
