# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Messages that only the former origin has: lists them, and publishes them again on this site."""

from __future__ import annotations

import collections
import dataclasses
import functools
import re
import typing as t

from ..._archive.copies import parse_source
from ..._archive.ranges import Ranges
from ..._archive.removal import header
from ..._nats.api import JetStream
from ..._nats.errors import NatsError, OptionsError
from ..._nats.model import Json, StoredMessage, is_queue
from ..._nats.shapes import read_answer
from ..._repository.checks.compare import keeps_position
from ..._site.errors import SiteError
from ..._text.amounts import count, listing
from ..content import as_mirrored, content_of
from .demote import Returned

#: So many diverged messages are listed for each stream.
MOST_LISTED = 1000
# Up to so many new messages of this site are compared with the diverged ones.
_MOST_COMPARED = 100_000
# They belong to the first publish, and could refuse the second one or delete other messages.
_NOT_AGAIN = re.compile(r"Nats-(Expected-.*|Rollup|Scheduler|Schedule-Next|Incr|Batch-.*)", re.IGNORECASE)
# A schedule names subjects of its own stream.
_SCHEDULE = re.compile(r"Nats-Schedule.*", re.IGNORECASE)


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


@dataclasses.dataclass(frozen=True)
class Republished:
    """C(stored): messages that a stream took. C(duplicates): those whose id it knew. C(copies): left to sources."""

    stored: int = 0
    duplicates: int = 0
    copies: int = 0


class _Headers(dict[str, str]):
    """Headers in which a name can come twice. The client library only asks for their items."""

    def __init__(self, pairs: t.Sequence[tuple[str, str]]) -> None:
        super().__init__(pairs)
        self._pairs = pairs

    def items(self) -> t.Any:
        return self._pairs


def _content(message: StoredMessage) -> tuple[str, bytes, bytes]:
    # Each site has its own clock for schedules.
    return message.subject, as_mirrored(message, (b"Nats-Schedule-Next",)).headers, message.data


async def list_diverged(here: JetStream, returned: Returned) -> list[Diverged]:
    """The first C(MOST_LISTED) diverged messages of a stream."""
    if returned.old is None or not returned.diverged:
        return []
    stored = await _stored_since(here, returned)
    found = []
    async for message in returned.old.read(returned.diverged):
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
    return collections.Counter([hash(_content(one)) async for one in content.read(since)])


def check_target(target: str) -> None:
    """Raise OptionsError unless C(target) is a subject. It may have C({subject}) once, for the old subject."""
    if not re.fullmatch(r"[^\s*>.{}]+(\.[^\s*>.{}]+)*", target.replace("{subject}", "x", 1)):
        raise OptionsError(
            f"republish_to {target!r} is not a subject. Examples are recovered.orders, and recovered.{{subject}} with"
            " the old subject at the end."
        )


async def republish(here: JetStream, returned: Returned, target: str) -> Republished:
    """Publish all diverged messages that this site does not have, in order.

    Raises SiteError if no stream answers for one of them.
    """
    if returned.old is None:
        return Republished()
    stored = await _stored_since(here, returned)
    name, number, duplicates, copies = returned.member.origin_name, 0, 0, 0
    async for message in returned.old.read(returned.diverged):
        if _listed(message, stored).here:
            continue
        if parse_source(message.headers):
            # Its source brings it again. Its header would also move the position of that source.
            copies += 1
            continue
        subject = target.replace("{subject}", message.subject)
        headers = _headers(name, message, moved=subject != message.subject)
        try:
            send = functools.partial(here.connection.request, subject, message.data, headers=headers)
            answer = _acknowledgement((await here.connection.repeated(send)).data, subject)
        except NatsError as exc:
            raise SiteError(
                f"stream {name}: message {message.sequence} could not be published to {subject}: {exc.message} Nothing"
                f" was deleted. {number} messages before it were published. Correct republish_to, then run again.",
                error="republish_failed",
                changed=number > 0,
            ) from exc
        if answer.get("duplicate"):
            duplicates += 1
        else:
            number += 1
    return Republished(number, duplicates, copies)


def republish_notes(name: str, done: Republished) -> list[str]:
    """Warnings about the messages that were not stored again."""
    parts = (
        (done.duplicates, "This site knew their Nats-Msg-Id, and dropped them as duplicates"),
        (done.copies, "They are copies of other streams, and come again through their sources"),
    )
    return [
        f"stream {name}: of its own messages, {number} did not get published again. {why}."
        for number, why in parts
        if number
    ]


async def work_notes(here: JetStream, there: JetStream, returned: Returned, *, again: bool) -> list[str]:
    """Warnings about work that is done twice or never, because both sites took messages. C(again): republished."""
    if returned.old is None or returned.old.last_seq <= returned.common_seq:
        return []
    name, notes = returned.member.origin_name, []
    consumers = (await there.consumers(name)).items if returned.old.info.state.get("consumer_count") else ()
    ahead = [
        one.name
        for one in consumers
        if keeps_position(one.config)
        and one.delivered.get("consumer_seq")
        and int(one.delivered.get("stream_seq") or 0) > returned.common_seq
    ]
    successor = await content_of(here, returned.member.name)
    since = Ranges([(1, successor.last_seq)]).between(returned.promotion.last_seq + 1, successor.last_seq)
    if ahead and since and here.domain != there.domain:
        notes.append(
            f"stream {name}: the consumers {listing(ahead)} of the site that returned have delivered messages behind"
            f" sequence {returned.common_seq}. If the link was up then, their acknowledgements have finished other"
            " messages with the same sequences on this site."
        )
    if not (again and returned.diverged):
        return notes
    if ahead:
        notes.append(
            f"stream {name}: workers of {listing(ahead)} on the other site may already have finished some of the"
            " messages that are published again."
        )
    unseen = since.without(successor.living).count
    if unseen or since.count > _MOST_COMPARED:
        gone = "finished" if is_queue(successor.info.config) else "deleted"
        notes.append(
            f"stream {name}: this site may already have stored and {gone} some of the messages that are published"
            f" again. {count(unseen or since.count, 'message')} of this site could not be compared with them."
        )
    return notes


def _acknowledgement(data: bytes, subject: str) -> Json:
    answer: Json = read_answer(data, f"publish to {subject}", subject)
    if "seq" not in answer:
        raise NatsError("a subscriber answered, and no stream.")
    return answer


def _headers(stream: str, message: StoredMessage, *, moved: bool) -> _Headers:
    """The headers of a message that may be sent again. C(moved): it goes to another subject."""
    lines = message.headers.decode(errors="replace").split("\r\n")[1:]
    pairs = [
        (name, value.strip())
        for name, _colon, value in (line.partition(":") for line in lines if line)
        if not _NOT_AGAIN.fullmatch(name) and not (moved and _SCHEDULE.fullmatch(name))
    ]
    if not header(message.headers, "Nats-Msg-Id"):
        # By its id, the stream knows a message that comes again, as it does in a second run.
        pairs.insert(0, ("Nats-Msg-Id", f"natsops-{stream}-{message.sequence}-{message.time}"))
    return _Headers(pairs)
