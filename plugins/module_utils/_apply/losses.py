# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Counts the messages that a server would delete because of a new configuration. Reads a few messages at most."""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import time
import typing as t

from .._nats.api import JetStream
from .._nats.errors import PermissionDeniedError, TooLargeError
from .._nats.listing import subject_pages
from .._nats.model import Json, StoredMessage, StreamInfo
from .._restore.live.position import last_before
from .._state.compare import Change
from .._text.amounts import count
from .._text.times import parse_ns
from .claims import Claim, Release
from .consumer_losses import claims_after, unclaimed
from .model import Loss

#: A longer list of deleted sequences is not asked for. Then the count is a bound.
_MOST_DELETED = 2_000_000
#: So many messages are read at most to see how large they are, and so many at once.
_MOST_READ, _AT_ONCE = 512, 32
#: Each answer with the counts of subjects has at most 100,000.
_MOST_PAGES = 50
#: What a message takes beside its subject, headers and data: in a file, there with headers, and in memory.
_OVERHEAD, _HEADERS, _IN_MEMORY = 30, 4, 16


async def losses(
    js: JetStream, live: StreamInfo, wanted: Json, changes: t.Iterable[Change], claims: t.Sequence[Claim] | None = None
) -> tuple[Loss, ...]:
    """What would go if the stream C(live) got the configuration C(wanted), by field.

    C(claims): those of its consumers, if they change before. A user who may not read messages gets a bound.
    """
    changed = {change.name: change for change in changes}
    if not live.state.get("messages"):
        return ()
    looking = _Looking(js, live, wanted)
    found: list[Loss | None] = []
    if changed.keys() & {"max_msgs", "discard"} and wanted["discard"] == "old":
        found.append(looking.by_number())
    if changed.keys() & {"max_bytes", "discard"} and wanted["discard"] == "old":
        found.append(await looking.by_size())
    for name, ask in (("max_msgs_per_subject", looking.by_subject), ("max_age", looking.by_age)):
        if name in changed and changed[name].can_lose:
            found.append(await ask())
    if "retention" in changed and wanted["retention"] != "limits" and live.config.get("retention") != "interest":
        found.append(await looking.by_interest(claims))
    return tuple(loss for loss in found if loss is not None and loss.messages > 0)


class _Looking:
    """One stream and the configuration that it is to get."""

    def __init__(self, js: JetStream, live: StreamInfo, wanted: Json) -> None:
        self._js, self._live, self._wanted = js, live, wanted
        state = live.state
        self._messages, self._bytes = int(state["messages"]), int(state.get("bytes") or 0)
        self._first, self._last = int(state.get("first_seq") or 0), int(state.get("last_seq") or 0)

    def _loss(self, field: str, messages: int, why: str, *, exact: bool = True) -> Loss:
        messages = min(messages, self._messages)
        about = "" if exact else "up to "
        return Loss(field, messages, exact, f"{field}: {about}{count(messages, 'message')} would go, {why}")

    def by_number(self) -> Loss | None:
        """The oldest messages above C(max_msgs)."""
        most = self._wanted["max_msgs"]
        return self._loss("max_msgs", self._messages - most, "the oldest ones") if most > 0 else None

    async def by_size(self) -> Loss | None:
        """The oldest messages above C(max_bytes). Their sizes are read if they are few."""
        over = self._bytes - self._wanted["max_bytes"]
        if self._wanted["max_bytes"] <= 0 or over <= 0:
            return None
        sequence, gone = self._first, 0
        try:
            while gone < _MOST_READ and sequence <= self._last:
                window = range(sequence, min(sequence + _AT_ONCE, self._last + 1))
                for message in await asyncio.gather(*(self._js.message(self._live.name, one) for one in window)):
                    if message is not None:
                        over, gone = over - self._size(message), gone + 1
                        if over <= 0:
                            return self._loss("max_bytes", gone, "the oldest ones")
                sequence = window.stop
        except (PermissionDeniedError, TooLargeError):
            gone, over = 0, self._bytes - self._wanted["max_bytes"]
        more = -(-over * self._messages // max(self._bytes, 1))
        about = min(gone + more, self._messages)
        text = f"max_bytes: about {count(about, 'message')} would go, the oldest ones"
        return Loss("max_bytes", about, exact=False, sentence=text)

    def _size(self, message: StoredMessage) -> int:
        headers = len(message.headers)
        size = len(message.subject.encode()) + headers + len(message.data)
        if self._live.config.get("storage") == "memory":
            return size + _IN_MEMORY
        return size + _OVERHEAD + (_HEADERS if headers else 0)

    async def by_subject(self) -> Loss | None:
        """The oldest messages of each subject above C(max_msgs_per_subject)."""
        most, gone, pages, name = self._wanted["max_msgs_per_subject"], 0, 0, self._live.name
        why = "the oldest ones of each subject"
        with contextlib.suppress(TooLargeError):
            async for subjects in subject_pages(self._js, name, ">", f"stream {name}"):
                if pages == _MOST_PAGES:
                    break
                pages += 1
                gone += sum(max(0, number - most) for number in subjects.values() if isinstance(number, int))
            else:
                return self._loss("max_msgs_per_subject", gone, why)
        return self._loss("max_msgs_per_subject", self._messages, why, exact=False)

    async def by_age(self) -> Loss | None:
        """The messages older than C(max_age), by bisection over the sequences."""
        now = parse_ns(self._live.told) if self._live.told else time.time_ns()
        oldest = now - self._wanted["max_age"]
        try:
            last = await last_before(self._js, self._live, oldest, ">")
        except (PermissionDeniedError, TooLargeError):
            return self._loss("max_age", self._messages, "if they are older than that", exact=False)
        messages, exact = await self._before(last + 1)
        return self._loss("max_age", messages, "older than that", exact=exact)

    async def _before(self, sequence: int) -> tuple[int, bool]:
        """How many messages have a smaller sequence, and whether that is exact."""
        width = max(0, min(sequence, self._last + 1) - self._first)
        holes = self._last - self._first + 1 - self._messages
        if sequence > self._last:
            return self._messages, True
        if not holes or not width:
            return width, True
        if holes > _MOST_DELETED:
            return width, False
        try:
            deleted = (await self._js.stream_info(self._live.name, deleted=True)).state["deleted"] or []
        except TooLargeError:
            return width, False
        return width - sum(self._first <= one < sequence for one in deleted), True

    async def by_interest(self, claims: t.Sequence[Claim] | None) -> Loss | None:
        """What no consumer waits for. A work queue keeps the subjects that have no consumer."""
        live, queue = self._live, self._wanted["retention"] == "workqueue"
        if claims is None:
            consumers = (await self._js.consumers(live.name)).items if live.state.get("consumer_count") else ()
            claims = await claims_after(self._js, live, (), consumers)
        if live.config.get("retention") == "workqueue":
            # All its jobs are open, and the restore keeps those that were given up.
            claims = [dataclasses.replace(one, start=1, maybe=1) for one in claims]
        if not claims and not queue:
            return self._loss("retention", self._messages, "because no consumer waits for them", exact=False)
        # Until now, the stream itself keeps every message.
        filters = tuple(one for claim in claims for one in claim.filters) if queue else (">",)
        then = dataclasses.replace(live, config={**live.config, "retention": "interest"})
        found = (await unclaimed(self._js, then, [Release(Claim("", filters, 1, 1))], claims, only=queue)).get("")
        if found is None:
            return None
        # Servers drop some only later: those of subjects without a consumer, and before 2.15 those of a work queue.
        at_once = not queue and all(one.filters == (">",) for one in claims)
        return self._loss(
            "retention", found.messages, "because no consumer waits for them", exact=found.exact and at_once
        )
