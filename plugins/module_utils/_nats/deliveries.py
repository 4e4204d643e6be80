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


def _numbers(texts: list[bytes]) -> list[int]:
    """Parse decimal numbers, several times as fast as `int` does. Raises ValueError."""
    if not b"".join(texts).isdigit():
        raise ValueError("a field is not a number")
    return t.cast("list[int]", json.loads(f"[{b','.join(texts).decode()}]"))


def ack_numbers(replies: t.Sequence[bytes]) -> tuple[list[int], list[int], list[int], int]:
    """Parse the reply subjects of one consumer's deliveries. Raises ValueError.

    Returns their stream sequences, consumer sequences and times, and how many messages are pending after the last.
    """
    # $JS.ACK[.<domain>.<account>].<stream>.<consumer>.<deliveries>.<sequence>.<count>.<time>.<pending>[.<token>]
    words = b".".join(replies).split(b".")
    width, uneven = divmod(len(words), len(replies))
    at = 5 if width == 9 else 7
    if uneven or width < at + 4:
        raise ValueError("its reply subject is not for acknowledgements")
    sequences, counts, times = (_numbers(words[column::width]) for column in range(at, at + 3))
    return sequences, counts, times, int(words[at + 3 - width])


class Split:
    """Received bytes, split at everything that looks like a delivery. `before`: the bytes up to the first such piece.

    A payload can look like a delivery. So a piece is one only if it follows a complete message, and has its size.
    """

    def __init__(self, data: bytes) -> None:
        parts = _LINE.split(data)
        self.before = parts[0]
        self._lines, self._subjects, self._sids, self._replies, self._cuts, self._sizes, self._bodies = (
            parts[at + 1 :: _STRIDE] for at in range(_STRIDE)
        )

    def runs(self) -> t.Iterator[tuple[int | None, slice]]:
        """All pieces but the last, in runs of one subscription. That is `None` for pieces of a wrong size."""
        # Compared as text, because a payload's lookalike need not be a valid number.
        lengths = json.dumps(list(map(len, self._bodies[:-1])))[1:-1].encode().split(b", ")
        end = 0
        for (sid, complete), run in itertools.groupby(zip(self._sids[:-1], map(operator.eq, self._sizes, lengths))):
            begin, end = end, end + len(list(run))
            yield int(sid) if complete else None, slice(begin, end)

    def columns(self, run: slice) -> tuple[list[bytes], list[bytes], list[bytes], list[bytes]]:
        """The arguments of `TakeBatch`."""
        return self._subjects[run], self._replies[run], *_separated(self._bodies[run], self._cuts[run])

    def raw(self, run: slice) -> bytes:
        """These pieces as they were received, without the line break before the next one."""
        return _END.join(itertools.chain(*zip(self._lines[run], self._bodies[run])))

    def size(self, run: slice) -> int:
        """Their length, with that line break."""
        parts = self._lines[run] + self._bodies[run]
        return sum(map(len, parts)) + len(_END) * len(parts)


def deliver_in_batches(subscription: Subscription, take: TakeBatch) -> None:
    """Let `take` have runs of deliveries for a raw subscription. Its own callback gets the rest, in the same order."""
    client = subscription.client
    if TESTED:
        if not isinstance(client._ps, BatchParser):  # noqa: SLF001  nats-py has no hook for this
            client._ps = BatchParser(client._ps, client.batched)  # noqa: SLF001
        client.batched[subscription.number] = take


class BatchParser:
    """Wraps nats-py's parser, which gets all bytes but the runs of deliveries."""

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
            await self._dispatch(Split(data))
        finally:
            self._splitting = False

    async def _dispatch(self, split: Split) -> None:
        await self._library.parse(split.before + _END)
        for sid, run in split.runs():
            take = None if sid is None or self._within_message() else self._takers.get(sid)
            if take is None:
                await self._library.parse(split.raw(run) + _END)
            elif (pause := take(*split.columns(run))) is not None:
                await pause
        await self._library.parse(split.raw(slice(-1, None)))


def _separated(bodies: list[bytes], cuts: list[bytes]) -> tuple[list[bytes], list[bytes]]:
    """The header blocks and the payloads."""
    if not any(cuts):
        return [b""] * len(bodies), bodies
    sizes = _numbers([one or b"0" for one in cuts])
    return [body[:size] for body, size in zip(bodies, sizes)], [body[size:] for body, size in zip(bodies, sizes)]
