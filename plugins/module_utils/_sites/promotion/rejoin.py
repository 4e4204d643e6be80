# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Lets a site that has returned become the standby site.

It compares the streams, saves messages that only one site has, and makes the old streams mirrors.
"""

from __future__ import annotations

import asyncio
import collections
import dataclasses
import functools
import re
import typing as t

from ..._base.notes import Note
from ..._base.text import count, listing
from ..._nats.api import JetStream
from ..._nats.errors import NatsError, OptionsError
from ..._nats.model import Json, StoredMessage, is_queue
from ..._nats.session import Session
from ..._nats.shapes import read_answer
from ..._repository.checks.compare import keeps_position
from ..._snapshot.errors import FormatError
from ..._snapshot.ranges import Ranges
from ..._snapshot.removal import header
from ..._snapshot.sources import parse_source
from ..content import as_mirrored, content_of
from ..errors import SiteError
from ..members import Member
from ..notes import about
from .demote import Demoted, Demotion, compare_old_stream
from .fencing import fence_all, taking_messages
from .plan import MOST_RANGES

_BACK = "its failback to the other site has started but is not finished"
#: So many diverged messages are listed for each stream.
MOST_LISTED = 1000
# Up to so many new messages of this site are compared with the diverged ones.
_MOST_COMPARED = 100_000
# They belong to the first publish, and could refuse the second one or delete other messages.
_NOT_AGAIN = re.compile(r"Nats-(Expected-.*|Rollup|Scheduler|Schedule-Next|Incr|Batch-.*)", re.IGNORECASE)
# A schedule names subjects of its own stream.
_SCHEDULE = re.compile(r"Nats-Schedule.*", re.IGNORECASE)


@dataclasses.dataclass(frozen=True)
class Rejoined:
    """One old stream. `action`: `rejoined`, `unchanged` or `failed`.

    `stream`: its name on the site that has returned. `successor`: the stream that took over.
    `took_messages`: it was not fenced, so both sites took messages. `not_deleted`: ranges of messages that it had
    deleted, and this site has. This site is the live one, so only a person deletes them.
    """

    stream: str
    successor: str
    action: str
    reason: str = ""
    took_messages: bool = False
    common_seq: int = 0
    diverged_messages: int = 0
    diverged: tuple[Diverged, ...] = ()
    not_deleted: tuple[tuple[int, int], ...] = ()
    republished: int = 0
    saved: str = ""
    warnings: tuple[Note, ...] = ()
    failure: Exception | None = None

    @property
    def changed(self) -> bool:
        """Whether this run changed something, or would."""
        return self.action == "rejoined" or self.republished > 0

    def to_json(self) -> Json:
        """The result for playbooks."""
        plain = dataclasses.replace(self, failure=None, warnings=())  # asdict makes copies, and these cannot be copied
        apart = ("failure", "reason", "warnings")
        values = {key: value for key, value in dataclasses.asdict(plain).items() if key not in apart}
        if self.reason:
            values["reason"] = self.reason
        if self.failure is not None:
            values["error"] = getattr(self.failure, "error", "unexpected")
        return values


class Rejoin:
    """One run. `here`: the site that took over. `there`: the site that has returned."""

    def __init__(self, here: Session, there: Session, demotion: Demotion, target: str) -> None:
        self._here, self._there, self._demotion, self._target = here, there, demotion, target

    async def run(self, members: t.Sequence[Member], *, check: bool) -> list[Rejoined]:
        """Let all these streams rejoin; returns results sorted by name. Raises SiteError if one cannot be fenced."""
        there = self._there.js
        taking = await taking_messages(there, [one.origin_name for one in members])
        later = await asyncio.gather(*(self._demotion.took_back(one) for one in members))
        # These are the live streams. A fence or a demotion would take their newest messages away.
        back = [one for one, took in zip(members, later) if took or (one.handed_back and one.origin_name in taking)]
        _require_handed_back(back)
        members = [one for one in members if one.promoted and one not in back]
        if not check:
            await fence_all(there, [one.origin_name for one in members], self._here.js)
        results = await asyncio.gather(
            *(self._one(member, member.origin_name in taking, check=check) for member in members)
        )
        done = [Rejoined(one.origin_name, one.name, "unchanged", _BACK) for one in back]
        return sorted([*results, *done], key=lambda one: one.stream)

    async def _one(self, member: Member, taking: bool, *, check: bool) -> Rejoined:
        result = Rejoined(member.origin_name, member.name, "rejoined", took_messages=taking)
        try:
            demoted = await compare_old_stream(self._here.js, there := self._there.js, member)
            if demoted.mirrors and await self._demotion.remembered(demoted):
                return dataclasses.replace(result, action="unchanged", took_messages=False)
            if demoted.mirrors or demoted.old is None:
                return await self._resume(demoted, result, check=check)
            listed = await list_diverged(self._here.js, demoted)
            back = Ranges() if is_queue(demoted.promotion.origin.config) else demoted.lacks
            work = await work_notes(self._here.js, there, demoted, again=bool(self._target))
            # The plan does not fail for it: the run still has to fence the site that returned.
            refusal = await self._demotion.refusal(member.info, demoted.old) if check and member.info else None
            work += [about(member.name, "stream_skipped", "mirror_refused", refusal.message)] if refusal else []
            result = dataclasses.replace(
                result,
                warnings=(*_deletion_notes(member.origin_name, back), *work),
                not_deleted=back.pairs[:MOST_RANGES],
                common_seq=demoted.common_seq,
                diverged_messages=demoted.diverged.count,
                diverged=tuple(listed),
            )
            return result if check else await self._replace(demoted, result)
        except (NatsError, FormatError, OSError) as exc:
            text = getattr(exc, "message", str(exc))
            return dataclasses.replace(result, action="failed", reason=text, failure=exc)

    async def _resume(self, demoted: Demoted, result: Rejoined, *, check: bool) -> Rejoined:
        """The old stream is gone. If a killed run has deleted it, its backup has the messages of its own."""
        saved = await self._demotion.saved_earlier(demoted)
        if not check:
            await self._demotion.run(demoted)
        if saved is None:
            return dataclasses.replace(result, common_seq=demoted.promotion.last_seq if demoted.mirrors else 0)
        return dataclasses.replace(
            result, common_seq=saved.common_seq, diverged_messages=saved.diverged, saved=saved.path
        )

    async def _replace(self, demoted: Demoted, result: Rejoined) -> Rejoined:
        if self._target and demoted.diverged:
            done = await republish(self._here.js, demoted, self._target)
            warnings = (*result.warnings, *republish_notes(result.stream, done))
            result = dataclasses.replace(result, republished=done.stored, warnings=warnings)
        saved = await self._demotion.run(demoted)
        return dataclasses.replace(result, saved=saved)


def _deletion_notes(name: str, back: Ranges) -> list[Note]:
    text = (
        f"the returning site had deleted or replaced {count(back.count, 'message')} that this site still has. Both "
        "sites now keep such messages: see not_deleted. To delete one, run nats stream rmm on this site."
    )
    return [about(name, "deleted_messages_back", "not_deleted", text, back)] if back else []


def _require_handed_back(members: t.Iterable[Member]) -> None:
    """Raise SiteError if streams here still take messages, although the other site took over later."""
    names = [one.name for one in members if not one.handed_back]
    if names:
        raise SiteError(
            f"The other site promoted {listing(names)} more recently, so this site is the returning one. Swap the two "
            "sites, then run this again. Nothing was changed.",
            error="sites_diverged",
        )


# ------------------------------------------------------------
# Messages that only the former origin has: lists them, and publishes them again on this site.


@dataclasses.dataclass(frozen=True)
class Diverged:
    """A message of the old stream. `size`: bytes of headers and data.

    `here`: this site has stored the same message too, because the link was up when it was published.
    """

    sequence: int
    subject: str
    time: str
    size: int
    here: bool


@dataclasses.dataclass(frozen=True)
class Republished:
    """`stored`: messages that a stream took. `duplicates`: those whose id it knew. `copies`: left to sources."""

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


async def list_diverged(here: JetStream, demoted: Demoted) -> list[Diverged]:
    """The first `MOST_LISTED` diverged messages of a stream."""
    if demoted.old is None or not demoted.diverged:
        return []
    stored = await _stored_since(here, demoted)
    found = []
    async for message in demoted.old.read(demoted.diverged):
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


async def _stored_since(here: JetStream, demoted: Demoted) -> collections.Counter[int]:
    """The contents of what this site has stored since it took over, as hashes with their numbers."""
    content = await content_of(here, demoted.member.name)
    since = content.present.between(demoted.promotion.last_seq + 1, content.last_seq) if content.present else Ranges()
    if since.count > _MOST_COMPARED:
        return collections.Counter()
    return collections.Counter([hash(_content(one)) async for one in content.read(since)])


def check_target(target: str) -> None:
    """Raise OptionsError unless `target` is a subject. It may have `{subject}` once, for the old subject."""
    if not re.fullmatch(r"[^\s*>.{}]+(\.[^\s*>.{}]+)*", target.replace("{subject}", "x", 1)):
        raise OptionsError(
            f"republish_to {target!r} is not a valid subject. Examples: recovered.orders, or recovered.{{subject}} to "
            "append the original subject."
        )


async def republish(here: JetStream, demoted: Demoted, target: str) -> Republished:
    """Publish all diverged messages that this site does not have, in order.

    Raises SiteError if no stream answers for one of them.
    """
    if demoted.old is None:
        return Republished()
    stored = await _stored_since(here, demoted)
    name, number, duplicates, copies = demoted.member.origin_name, 0, 0, 0
    async for message in demoted.old.read(demoted.diverged):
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
                f"stream {name}: cannot republish message {message.sequence} to {subject}: {exc.message} Nothing was "
                f"deleted. Republished {count(number, 'message')} before the failure. Correct republish_to, then run "
                "this again.",
                error="republish_failed",
                changed=number > 0,
            ) from exc
        if answer.get("duplicate"):
            duplicates += 1
        else:
            number += 1
    return Republished(number, duplicates, copies)


def republish_notes(name: str, done: Republished) -> list[Note]:
    """Warnings about the messages that were not stored again."""
    parts = (
        (done.duplicates, "duplicate_ids", "This site drops messages with a known Nats-Msg-Id as duplicates"),
        (done.copies, "sourced_messages", "Messages sourced from other streams arrive again through their sources"),
    )
    return [
        about(
            name,
            "sites_diverged",
            cause,
            f"did not republish {count(number, 'diverged message')}. {why}.",
            messages=number,
        )
        for number, cause, why in parts
        if number
    ]


async def work_notes(here: JetStream, there: JetStream, demoted: Demoted, *, again: bool) -> list[Note]:
    """Warnings about work that is done twice or never, because both sites took messages. `again`: republished."""
    if demoted.old is None or demoted.old.last_seq <= demoted.common_seq:
        return []
    name, notes = demoted.member.origin_name, list[Note]()
    consumers = (await there.consumers(name)).items if demoted.old.info.state.consumer_count else ()
    ahead = [
        one.name
        for one in consumers
        if keeps_position(one.config)
        and one.delivered.get("consumer_seq")
        and int(one.delivered.get("stream_seq") or 0) > demoted.common_seq
    ]
    successor = await content_of(here, demoted.member.name)
    since = Ranges([(1, successor.last_seq)]).between(demoted.promotion.last_seq + 1, successor.last_seq)
    if ahead and since and here.domain != there.domain:
        text = (
            f"consumers on the returning site ({listing(ahead)}) delivered messages after sequence "
            f"{demoted.common_seq}. If the link was up, their acknowledgements applied to different messages with "
            "the same sequences on this site."
        )
        notes.append(about(name, "sites_diverged", "foreign_acks", text, since))
    if not (again and demoted.diverged):
        return notes
    if ahead:
        text = (
            f"clients of {listing(ahead)} on the other site may already have processed some of the republished "
            "messages."
        )
        notes.append(about(name, "messages_redelivered", "republished", text, demoted.diverged))
    unseen = since.without(successor.present).count
    if unseen or since.count > _MOST_COMPARED:
        gone = "processed" if is_queue(successor.info.config) else "deleted"
        text = (
            f"this site may already have stored and {gone} some of the republished messages. "
            f"{count(unseen or since.count, 'message')} on this site could not be compared with them."
        )
        notes.append(about(name, "duplicates_possible", "republished", text, demoted.diverged))
    return notes


def _acknowledgement(data: bytes, subject: str) -> Json:
    answer: Json = read_answer(data, f"publish to {subject}", subject)
    if "seq" not in answer:
        raise NatsError("the response came from a subscriber, not from a stream.")
    return answer


def _headers(stream: str, message: StoredMessage, *, moved: bool) -> _Headers:
    """The headers of a message that may be sent again. `moved`: it goes to another subject."""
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
