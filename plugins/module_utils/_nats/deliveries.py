# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Parses the deliveries of push consumers in batches. nats-py needs several times as long for small messages."""

from __future__ import annotations

import itertools
import json
import operator
import re
import typing as t

from .connection import Subscription
from .library import TESTED

#: Gets the subjects, reply subjects, header blocks and payloads of consecutive deliveries. Otherwise like `Take`.
TakeBatch = t.Callable[[list[bytes], list[bytes], list[bytes], list[bytes]], t.Optional[t.Awaitable[t.Any]]]
_END = b"\r\n"
# Groups: the line, subject, subscription, reply subject, header size, total size.
_LINE = re.compile(rb"\r\n(H?MSG ([^ ]+) (\d{1,19}) (\$JS\.ACK\.[^ ]+) (?:(\d{1,9}) )??(\d{1,9}))\r\n")
_STRIDE = _LINE.groups + 1
# A read has small messages if a delivery starts within so many bytes. Searching large payloads would not pay.
_PROBE = 2048


def numbers(texts: list[bytes]) -> list[int]:
    """Parse decimal numbers, several times as fast as `int` does. Raises ValueError."""
    return t.cast("list[int]", json.loads(f"[{b','.join(texts).decode()}]"))


def deliver_in_batches(subscription: Subscription, take: TakeBatch) -> None:
    """Let `take` have runs of deliveries for a raw subscription. Its own callback gets the rest, in the same order."""
    client = subscription.client
    if TESTED:
        if not isinstance(client._ps, BatchParser):  # noqa: SLF001  nats-py has no hook for this
            client._ps = BatchParser(client._ps, client.batched)  # noqa: SLF001
        client.batched[subscription.number] = take


class BatchParser:
    """Wraps nats-py's parser, and splits a socket read at everything that looks like a delivery.

    A payload can look like one. So a piece counts only if nats-py is between two messages, and if it has the announced
    size. nats-py gets all other bytes.
    """

    def __init__(self, library: t.Any, takers: t.Mapping[int, TakeBatch]) -> None:
        self._library, self._takers = library, takers
        self._between = type(library)(None).state
        self._splitting = False

    @property
    def busy(self) -> bool:
        """Whether bytes have arrived that are not dispatched yet."""
        return self._splitting or self._within_message()

    def _within_message(self) -> bool:
        return bool(self._library.buf or self._library.state != self._between)

    def reset(self) -> None:
        self._library.reset()

    async def parse(self, data: bytes = b"") -> None:
        if not (self._takers and len(data) > _PROBE and _LINE.search(data, 0, _PROBE)):
            await self._library.parse(data)
            return
        self._splitting = True
        try:
            await self._dispatch(_LINE.split(data))
        finally:
            self._splitting = False

    async def _dispatch(self, parts: list[bytes]) -> None:
        lines, subjects, sids, replies, cuts, sizes, bodies = (parts[at + 1 :: _STRIDE] for at in range(_STRIDE))
        await self._library.parse(parts[0] + _END)
        # Compared as text, because a payload's lookalike need not be a valid number.
        lengths = json.dumps(list(map(len, bodies[:-1])))[1:-1].encode().split(b", ")
        end = 0
        for (sid, complete), run in itertools.groupby(zip(sids[:-1], map(operator.eq, sizes, lengths))):
            begin, end = end, end + len(list(run))
            take, at = self._takers.get(int(sid)), slice(begin, end)
            if take is None or not complete or self._within_message():
                await self._library.parse(_END.join(itertools.chain(*zip(lines[at], bodies[at]), (b"",))))
            elif (pause := take(subjects[at], replies[at], *_separated(bodies[at], cuts[at]))) is not None:
                await pause
        await self._library.parse(lines[-1] + _END + bodies[-1])


def _separated(bodies: list[bytes], cuts: list[bytes]) -> tuple[list[bytes], list[bytes]]:
    """The header blocks and the payloads."""
    if not any(cuts):
        return [b""] * len(bodies), bodies
    sizes = numbers([one or b"0" for one in cuts])
    return [body[:size] for body, size in zip(bodies, sizes)], [body[size:] for body, size in zip(bodies, sizes)]
