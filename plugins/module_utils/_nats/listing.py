# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Lists that need several requests: the consumers of many streams, and the subjects of one."""

from __future__ import annotations

import asyncio
import typing as t

from .._base.waiting import Deadline
from .api import JetStream
from .errors import CONSUMER_NOT_FOUND, ApiError, PermissionDeniedError, RequestTimeoutError, or_none
from .leafnodes import LONGEST_SUBJECT
from .model import ELECTION_ROUND, ConsumerInfo, Json, Listing, StreamInfo

#: Requests under way at once. More would not be faster, and would slow the account's applications down.
AT_ONCE = 16


async def with_consumers(
    js: JetStream, streams: t.Iterable[StreamInfo]
) -> list[tuple[StreamInfo, Listing[ConsumerInfo]]]:
    """The streams in their order, each with its consumers. Streams that somebody deletes meanwhile are left out.

    There is no request for a stream without consumers.
    """
    slots = asyncio.Semaphore(AT_ONCE)

    async def one(info: StreamInfo) -> Listing[ConsumerInfo] | None:
        # The list of streams counts all consumers, also those on dead servers.
        if info.state.consumer_count == 0:
            return Listing(())
        async with slots:
            return await or_none(js.consumers(info.name), "stream_not_found")

    every = list(streams)
    found = await asyncio.gather(*map(one, every))
    return [(info, consumers) for info, consumers in zip(every, found) if consumers is not None]


async def settled_consumers(js: JetStream, stream: str, ignored: t.Collection[str] = ()) -> Listing[ConsumerInfo]:
    """The consumers of a stream. `missing` has only those that stay silent. `ignored` ones are not waited for.

    A plain listing also misses a consumer that is just being created or deleted, or that is electing a leader.
    """
    deadline, listing = Deadline(2 * ELECTION_ROUND), await js.consumers(stream)
    silent = listing.silent.difference(ignored)
    while silent := {name for name in silent & listing.silent if not await _is_only_a_name(js, stream, name)}:
        if not await deadline.pause(0.1):
            break
        listing = await js.consumers(stream)
    return Listing(listing.items, tuple(sorted(silent | listing.silent.intersection(ignored))))


async def _is_only_a_name(js: JetStream, stream: str, consumer: str) -> bool:
    """Whether a listed consumer does not exist. A cluster keeps the name of one that the stream has refused."""
    try:
        await js.consumer_info(stream, consumer)
    except ApiError as exc:
        return exc.err_code == CONSUMER_NOT_FOUND
    except (PermissionDeniedError, RequestTimeoutError):
        pass  # then it may exist
    return False


async def subject_pages(
    js: JetStream, stream: str, subjects: str, what: str, longest: int = LONGEST_SUBJECT
) -> t.AsyncIterator[Json]:
    """The subjects of a stream that match `subjects`, with the numbers of their messages.

    A page of the server has at most 100,000. `what`: the beginning of error messages. `longest`: no subject has more
    bytes. Raises TooLargeError.
    """
    counted = await js.link.subjects(stream, subjects, longest)
    if counted is not None:
        yield counted
        return
    seen = 0
    while True:
        request = {"subjects_filter": subjects, "offset": seen}
        answer = await js.call(f"STREAM.INFO.{stream}", request, what=what)
        page = (answer.get("state") or {}).get("subjects") or {}
        yield page
        seen += len(page)
        if not page or seen >= int(answer.get("total") or 0):
            return
