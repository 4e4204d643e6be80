# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The state of a stream at its newest backup and now, and the reason why new messages cannot be read."""

from __future__ import annotations

import dataclasses
import typing as t

from ..._nats.model import ConsumerInfo, Listing, StreamInfo, StreamState
from ..._repository.errors import BackupError
from ..._snapshot.ranges import Ranges
from ..._snapshot.v2.reader import Message

#: Gets the messages in order, some at a time. If it returns an awaitable, the reader waits for it.
Sink = t.Callable[[list[Message]], t.Optional[t.Awaitable[None]]]


class TailError(BackupError):
    """The tail of a stream cannot be read exactly. A snapshot can. `reason`: a sentence for people."""

    error = "tail_unreadable"

    def __init__(self, stream: str, reason: str) -> None:
        super().__init__(f"stream {stream}: {reason}")
        self.reason = reason


class ContinuityError(TailError):
    """Nothing proves that the stream continues its last backup."""


class InexactError(TailError):
    """The stream changes too fast, is too large, or contradicts itself, so no exact moment was found."""


class CostError(TailError):
    """The tail could be read, but a snapshot is cheaper."""


class DeniedError(TailError):
    """The user lacks a permission to read the tail."""


@dataclasses.dataclass(frozen=True)
class Before:
    """The state of the stream at its newest backup.

    - `created`: RFC 3339, as the server says it.
    - `state`: `messages`, `first_seq`, `last_seq`, `last_ts` and others. Every message up to `last_seq` that
      lived then is in the backup.
    - `gone`: deleted between first_seq and last_seq at that moment. `None`: unknown.
    """

    created: str
    state: StreamState
    gone: Ranges | None = None

    @property
    def first(self) -> int:
        return max(self.state.first_seq, 1)

    @property
    def last(self) -> int:
        return self.state.last_seq


@dataclasses.dataclass(frozen=True)
class Head:
    """The stream at one moment.

    - `info`: its state is without the long list of deleted sequences.
    - `gone`: deleted between first_seq and last_seq at that moment.
    - `time_ns`: when the stream's leader answered, in nanoseconds since 1970. Its clock also gives messages their
      times, so later messages are younger. It is never before the last message.
    - `consumers`: read just before that moment, so none is ahead of the stream.
    - `listed`: it is the moment of a list of streams, and no later one.
    """

    info: StreamInfo
    gone: Ranges
    time_ns: int
    consumers: Listing[ConsumerInfo] | None = None
    listed: bool = False

    @property
    def first(self) -> int:
        return max(self.info.state.first_seq, 1)

    @property
    def last(self) -> int:
        return self.info.state.last_seq

    def newest(self, at_most: int) -> int:
        """The newest message up to a sequence that lives at this moment. 0 if there is none."""
        sequence = self.gone.outside(min(at_most, self.last))
        return sequence if sequence >= self.first else 0


@dataclasses.dataclass(frozen=True)
class Limits:
    """When to give up.

    - `gone`: deleted sequences that one answer may list. The server needs about a second for five million.
    - `new`: with more new messages, a snapshot is cheaper.
    - `moments`: how often to try another moment, if messages of the last one were deleted too early.
    - `patience`: seconds in which more moments than that are tried.
    - `stall`: seconds without anything new.
    - `singly`: if the server refuses a consumer, ask for each message; and scan a stream of any size. Otherwise a
      snapshot is cheaper.
    """

    gone: int = 6_000_000
    new: float = float("inf")
    moments: int = 20
    stall: float = 30.0
    singly: bool = False
    patience: float = 0.0


#: Where there is no other way to the messages, reading them may cost more than an increment.
AT_ANY_COST = Limits(singly=True)
