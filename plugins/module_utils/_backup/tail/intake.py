# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Takes the messages of a tail in order, hands them to the sink, and remembers which sequences never came.

Each reader begins with the last message that is known already. If it has another time now, the stream was replaced.
"""

from __future__ import annotations

import collections
import time
from array import array

from ..._archive.ranges import Ranges
from ..._archive.v2.walk import Message
from ..._files.progress import meter
from ..._text.times import ZERO, parse_ns
from .model import Before, ContinuityError, Head, Sink

# Bytes that may wait here. What comes beyond them is read again later.
_MOST_WAITING = 8 << 20
# A message object and its place in a list.
_COST = 250
# How many of the newest messages are remembered with their times.
_RECENT = 1000
#: Seconds in which no server can crash, start again and store messages.
MOMENT = 0.05
OTHER = "its message {} is not the one of its last backup: the stream was restored, or its server lost messages."


class Intake:
    """The messages behind a backup.

    - C(position): everything up to here came, or does not exist.
    - C(limit): later messages wait, because the stream's moment is not known yet.
    - C(heard): when the last message came, on the monotonic clock.
    """

    def __init__(self, stream: str, before: Before, limit: int, sink: Sink) -> None:
        self.position = before.last
        self.limit = limit
        self.heard = 0.0
        self._stream, self._after, self._sink = stream, before.last, sink
        self._time_ns = parse_ns(str(before.state.get("last_ts") or ZERO))
        # Where the stream may have been replaced meanwhile: the newest message up to there, and its time.
        self._known = self._base = before.last, self._time_ns
        self._doubtful = {before.last: self._base}
        self._replaced = 0
        self._waiting: collections.deque[Message] = collections.deque()
        self._bytes = 0
        # The first and last sequences of the ranges that did not come.
        self._skipped = array("Q"), array("Q")
        self._recent: collections.deque[tuple[int, int]] = collections.deque(maxlen=_RECENT)

    @property
    def full(self) -> bool:
        """Whether too much waits for the sink."""
        return self._bytes > _MOST_WAITING

    def start(self) -> int:
        """The sequence at which a reader begins."""
        self.doubt()
        return max(self.position, 1)

    def doubt(self) -> None:
        """From here on, the server may have another stream. If so, the message at C(position) is another one."""
        self._doubtful.setdefault(self.position, self._known)

    def take(self, message: Message) -> None:
        """Take the next message. Its sequence is C(position) for the first one of a reader, else higher."""
        sequence = message.sequence
        self.heard = time.monotonic()
        if sequence <= self.position:
            self._doubtful.pop(sequence, None)
            if message.time_ns != self._time_ns or sequence < self.position:
                self._replaced = sequence
            return
        if sequence != self.position + 1:
            self._skip(sequence - 1)
        self.position, self._time_ns = self._known = sequence, message.time_ns
        self._bytes += message.payload_size + len(message.header) + _COST
        self._waiting.append(message)

    def absent(self, sequence: int) -> None:
        """Nothing exists behind C(position) up to this sequence."""
        if sequence > self.position:
            self._skip(sequence)
            self.position, self._time_ns = sequence, 0

    def _skip(self, last: int) -> None:
        firsts, lasts = self._skipped
        if lasts and lasts[-1] == self.position:
            lasts[-1] = last
        else:
            firsts.append(self.position + 1)
            lasts.append(last)

    async def release(self) -> None:
        """Hand everything up to C(limit) to the sink. Raises TailError if the stream is another one now."""
        if self._replaced:
            raise ContinuityError(self._stream, OTHER.format(self._replaced))
        batch, waiting, size = [], self._waiting, 0
        while waiting and waiting[0].sequence <= self.limit:
            message = waiting.popleft()
            size += message.payload_size + len(message.header)
            batch.append(message)
        if not batch:
            return
        self._bytes -= size + _COST * len(batch)
        self._recent.extend((message.sequence, message.time_ns) for message in batch[-_RECENT:])
        meter.moved(self._stream, size)
        done = self._sink(batch)
        if done is not None:
            await done

    def missing(self, head: Head) -> bool:
        """Return whether a message lives at that moment that never came."""
        begin = max(head.first, self._after + 1)
        if head.newest(head.last) > max(self.position, begin - 1):
            return True
        return bool(Ranges.of_ends(*self._skipped).between(begin, head.last).without(head.gone))

    def proofs(self, head: Head) -> dict[int, tuple[int, bool]]:
        """Messages that live at that moment, and prove that no other stream had come before.

        Each with its time, and whether that is exact: else the message is not younger.
        """
        doubtful = dict(self._doubtful)
        if time.monotonic() - self.heard > MOMENT:
            doubtful[head.last] = next((one for one in reversed(self._recent) if one[0] <= head.last), self._base)
        found = {}
        for end, (sequence, time_ns) in sorted(doubtful.items(), reverse=True):
            living = head.newest(end)
            found[living] = time_ns, living == sequence
        found.pop(0, None)
        return found
