# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Messages that only the former origin has: lists them, and publishes them again on this site."""

from __future__ import annotations

import asyncio
import collections
import dataclasses
import functools
import itertools
import re
import typing as t

from ..._archive.ranges import Ranges
from ..._nats.api import JetStream
from ..._nats.errors import NatsError, OptionsError
from ..._nats.model import Json, StoredMessage
from ..._nats.shapes import read_answer
from ..._site.errors import SiteError
from ..content import content_of
from .demote import Returned

#: So many diverged messages are listed for each stream.
MOST_LISTED = 1000
# Up to so many new messages of this site are compared with the diverged ones.
_MOST_COMPARED = 100_000
_AT_ONCE = 64
# They belong to the first publish, and could refuse the second one or delete other messages.
_NOT_AGAIN = re.compile(r"Nats-(Expected-.*|Rollup|Schedule.*|Incr|Batch-.*)", re.IGNORECASE)


@dataclasses.dataclass(frozen=True)
class Diverged:
    """A message of the old stream. C(size): bytes of headers and data.

    C(here): this site has stored the same message too, because the link was up when it was published.
    """

    sequence: int
    subject: str
    time: str
    size: int
    here: bool


async def _messages(js: JetStream, name: str, living: Ranges) -> t.AsyncIterator[StoredMessage]:
    """The messages of a stream with these sequences, in order."""
    sequences = (number for first, last in living.pairs for number in range(first, last + 1))
    while some := list(itertools.islice(sequences, _AT_ONCE)):
        for message in await asyncio.gather(*(js.message(name, sequence) for sequence in some)):
            if message is not None:
                yield message


def _content(message: StoredMessage) -> tuple[str, bytes, bytes]:
    return message.subject, message.headers, message.data


async def list_diverged(here: JetStream, there: JetStream, returned: Returned) -> list[Diverged]:
    """The first C(MOST_LISTED) diverged messages of a stream."""
    if not returned.diverged:
        return []
    stored = await _stored_since(here, returned)
    found = []
    async for message in _messages(there, returned.member.origin_name, returned.diverged):
        found.append(_listed(message, stored))
        if len(found) == MOST_LISTED:
            break
    return found


def _listed(message: StoredMessage, stored: collections.Counter[int]) -> Diverged:
    """Each message of this site stands for one diverged message."""
    key = hash(_content(message))
    same = stored[key] > 0
    stored[key] -= same
    size = len(message.headers) + len(message.data)
    return Diverged(message.sequence, message.subject, message.time, size, same)


async def _stored_since(here: JetStream, returned: Returned) -> collections.Counter[int]:
    """The contents of what this site has stored since it took over, as hashes with their numbers."""
    content = await content_of(here, returned.member.name)
    since = content.living.between(returned.promotion.last_seq + 1, content.last_seq) if content.living else Ranges()
    if since.count > _MOST_COMPARED:
        return collections.Counter()
    return collections.Counter([hash(_content(one)) async for one in _messages(here, content.info.name, since)])


def check_target(target: str) -> None:
    """Raise OptionsError unless C(target) is a subject. It may have C({subject}) once, for the old subject."""
    if not re.fullmatch(r"[^\s*>.{}]+(\.[^\s*>.{}]+)*", target.replace("{subject}", "x", 1)):
        raise OptionsError(
            f"republish_to {target!r} is not a subject. Examples are recovered.orders, and recovered.{{subject}} with"
            " the old subject at the end."
        )


async def republish(here: JetStream, there: JetStream, returned: Returned, target: str) -> int:
    """Publish all diverged messages that this site does not have, in order; returns their number.

    Raises SiteError if no stream stores one of them.
    """
    stored = await _stored_since(here, returned)
    name, number = returned.member.origin_name, 0
    async for message in _messages(there, name, returned.diverged):
        if _listed(message, stored).here:
            continue
        subject = target.replace("{subject}", message.subject)
        headers = {"Nats-Msg-Id": f"natsops-{name}-{message.sequence}-{message.time}", **_headers(message.headers)}
        try:
            # By its id, the stream knows a message that comes again, as it does in a second run.
            send = functools.partial(here.connection.request, subject, message.data, headers=headers)
            answer = await here.connection.repeated(send)
            _require_stored(answer.data, subject)
        except NatsError as exc:
            raise SiteError(
                f"stream {name}: message {message.sequence} could not be published to {subject}: {exc.message} Nothing"
                f" was deleted. {number} messages before it were published. Correct republish_to, then run again.",
                error="republish_failed",
                changed=number > 0,
            ) from exc
        number += 1
    return number


def _require_stored(data: bytes, subject: str) -> None:
    answer: Json = read_answer(data, f"publish to {subject}", subject)
    if "seq" not in answer:
        raise NatsError("a subscriber answered, and no stream.")


def _headers(block: bytes) -> dict[str, str]:
    """The headers of a message that may be sent again."""
    lines = block.decode(errors="replace").split("\r\n")[1:]
    pairs = (line.partition(":") for line in lines if line)
    return {name: value.strip() for name, _colon, value in pairs if not _NOT_AGAIN.fullmatch(name)}
