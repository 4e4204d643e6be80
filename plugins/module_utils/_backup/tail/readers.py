# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The three ways to read messages without a trace: a push consumer, batches, and one by one."""

from __future__ import annotations

import asyncio
import bisect
import collections
import dataclasses
import functools
import itertools
import json
import operator
import re
import time
import typing as t
from array import array

from ..._base.progress import meter
from ..._base.times import ZERO, parse_ns
from ..._base.waiting import Deadline, within
from ..._nats.api import JetStream
from ..._nats.connection import Connection, Take
from ..._nats.deliveries import TakeBatch, ack_numbers, deliver_in_batches
from ..._nats.errors import NO_CONSUMER, ApiError, NatsError, PermissionDeniedError, RequestTimeoutError
from ..._nats.model import Json, StoredMessage, StreamInfo
from ..._snapshot.ranges import Ranges
from ..._snapshot.v2.reader import Message, subject_text
from .model import Before, ContinuityError, CostError, Head, InexactError, Sink, TailError

# Bytes that may wait here. What comes beyond them is read again later.
_MOST_WAITING = 8 << 20
# A message object and its place in a list.
_COST = 250
# How many of the newest messages are remembered with their times.
_RECENT = 1000
#: Seconds in which no server can crash, start again and store messages.
MOMENT = 0.05
OTHER = "message {} differs from the last backup: the stream was restored, or its server lost messages."
_VISITED = re.compile(rb"Nats-Last-Consumer: *(\d+)\r\nNats-Last-Stream: *(\d+)")
_STALLED = re.compile(rb"Nats-Consumer-Stalled: *(\S+)")
_HEARTBEAT = 100_000_000
# The server deletes the consumer so many nanoseconds after nobody listens.
_INACTIVE = 10_000_000_000
# Seconds without a message or heartbeat after which the consumer is dead: its server, or its leadership, is gone.
_PUSH_SILENT = 3.0
# A thousand open readers cannot have frequent heartbeats. If one is silent for a moment, an ordinary one takes over.
_LASTING_HEARTBEAT = 30_000_000_000
LASTING_SILENT = 0.5
_CREATE = 2.5
_BATCH = 5000
_BYTES = 4 << 20
_BATCH_SILENT = 2.5
# Seconds to wait for a replica that is behind its leader.
_BEHIND = 0.1
_OWN = b"\r\nNats-Stream: "
_ADDED = re.compile(
    rb"\r\nNats-Stream: (.*)\r\nNats-Subject: (.*)\r\nNats-Sequence: (\d+)\r\nNats-Time-Stamp: (\S+)"
    rb"\r\nNats-Num-Pending: \d+\r\nNats-Last-Sequence: (\d+)\r\n\r\n"
)
_END = re.compile(rb"NATS/1\.0 204 EOB\r\nNats-Num-Pending: (\d+)\r\nNats-Last-Sequence: (\d+)")
_NONE = b"NATS/1.0 404"
# A snapshot is cheaper for more, unless they are a small share of the stream.
_MOST, _SMALL_SHARE = 5000, 0.1
_WINDOW = 64
_SEQUENCE, _HEADER, _SIZE = map(operator.attrgetter, ("sequence", "header", "payload_size"))


# ------------------------------------------------------------
# Takes the messages of a tail in order, hands them to the sink, and remembers which sequences never came.
#
# Each reader begins with the last message that is known already. If it has another time now, the stream was replaced.


@dataclasses.dataclass
class Buffer:
    """The bytes that several intakes may still hold together between two backups."""

    free: int


class Intake:
    """The messages behind a backup.

    - `position`: everything up to here came, or does not exist.
    - `limit`: later messages wait, because the stream's moment is not known yet.
    - `heard`: when the last message came, on the monotonic clock.
    - `released`: the bytes that the sink has got.
    """

    def __init__(self, stream: str, before: Before, limit: int, sink: Sink) -> None:
        self.position = before.last
        self.limit = limit
        self.heard = 0.0
        self.released = 0
        # Its messages can have waited in the socket, so `heard` does not show that the consumer still lives.
        self._was_parked = False
        self._buffer: Buffer | None = None
        self._stream, self._after, self._sink = stream, before.last, sink
        self._time_ns = parse_ns(before.state.last_ts or ZERO)
        # Where the stream may have been replaced meanwhile: the newest message up to there, and its time.
        self._known = self._base = before.last, self._time_ns
        self._doubtful = {before.last: self._base}
        self._replaced = 0
        self._waiting: list[Message] = []
        self._bytes = 0
        # The first and last sequences of the ranges that did not come.
        self._skipped = array("Q"), array("Q")
        self._recent: collections.deque[tuple[int, int]] = collections.deque(maxlen=_RECENT)

    @property
    def full(self) -> bool:
        """Whether too much waits for the sink."""
        return self._bytes > _MOST_WAITING or (self._buffer is not None and self._buffer.free <= 0)

    def park(self, head: Head, buffer: Buffer) -> None:
        """Collect the messages behind a proven `head` for the next backup. The reader must have passed it."""
        self._after, self._base = head.last, (head.last, parse_ns(head.info.state.last_ts or ZERO))
        self._sink, self._doubtful, self.released = _discard, {}, 0
        self._recent.clear()
        firsts, lasts = self._skipped
        passed = bisect.bisect_right(lasts, head.last)
        del firsts[:passed], lasts[:passed]
        self._buffer, self._was_parked = buffer, True
        buffer.free -= self._bytes

    def unpark(self, limit: int = 0, sink: Sink | None = None) -> None:
        """Leave the shared buffer, and go on with the `limit` and `sink` of the next backup, if there is one."""
        t.cast("Buffer", self._buffer).free += self._bytes
        self._buffer, self.limit, self._sink = None, limit, sink or _discard
        if sink is None:
            self._waiting.clear()

    def start(self) -> int:
        """The sequence at which a reader begins."""
        self.doubt()
        return max(self.position, 1)

    def doubt(self) -> None:
        """From here on, the server may have another stream. If so, the message at `position` is another one."""
        self._doubtful.setdefault(self.position, self._known)

    def take(self, *messages: Message) -> None:
        """Take the next messages. The first one of a reader can have the sequence `position`; all others are higher."""
        self.heard = time.monotonic()
        following = list(range(self.position + 1, self.position + 1 + len(messages)))
        new = messages if list(map(_SEQUENCE, messages)) == following else tuple(filter(self._advance, messages))
        if not new:
            return
        self.position, self._time_ns = self._known = new[-1][:2]
        size = _size(new) + _COST * len(new)
        self._bytes += size
        if self._buffer is not None:
            self._buffer.free -= size
        self._waiting += new

    def _advance(self, message: Message) -> bool:
        """Move `position` to a message, and return whether it is new."""
        sequence = message.sequence
        if sequence <= self.position:
            self._doubtful.pop(sequence, None)
            if message.time_ns != self._time_ns or sequence < self.position:
                self._replaced = sequence
            return False
        if sequence != self.position + 1:
            self._skip(sequence - 1)
        self.position, self._time_ns = sequence, message.time_ns
        return True

    def absent(self, sequence: int) -> None:
        """Nothing exists behind `position` up to this sequence."""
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
        """Hand everything up to `limit` to the sink. Raises TailError if the stream is another one now."""
        if self._replaced:
            raise ContinuityError(self._stream, OTHER.format(self._replaced))
        count = bisect.bisect_left(self._waiting, (self.limit + 1,))
        if not count:
            return
        batch, self._waiting = self._waiting[:count], self._waiting[count:]
        size = _size(batch)
        self._bytes -= size + _COST * len(batch)
        self._recent.extend(map(operator.itemgetter(0, 1), batch[-_RECENT:]))
        self.released += size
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

    def ends_like(self, head: Head) -> bool:
        """Whether the last released message has the sequence and time with which the stream ends at that moment."""
        last = self._recent[-1] if self._recent else self._base
        return last == (head.last, parse_ns(head.info.state.last_ts or ZERO))

    def proofs(self, head: Head) -> dict[int, tuple[int, bool]]:
        """Messages that live at that moment, and prove that no other stream had come before.

        Each with its time, and whether that is exact: else the message is not younger.
        """
        doubtful = dict(self._doubtful)
        if self._was_parked or time.monotonic() - self.heard > MOMENT:
            doubtful[head.last] = next((one for one in reversed(self._recent) if one[0] <= head.last), self._base)
        found = {}
        for end, (sequence, time_ns) in sorted(doubtful.items(), reverse=True):
            present = head.newest(end)
            found[present] = time_ns, present == sequence
        found.pop(0, None)
        return found


def _size(messages: t.Sequence[Message]) -> int:
    return int(sum(map(_SIZE, messages)) + sum(map(len, map(_HEADER, messages))))


def _discard(_messages: list[Message]) -> None:
    """The sink of a parked intake, which releases nothing."""


# ------------------------------------------------------------
# Reads messages with a direct push consumer, as mirrors do. On a limits stream it leaves no trace.
#
# It must not read other streams. It deletes messages of a work queue. On an interest stream, acknowledged messages stay
# until the server has deleted the consumer. It counts in the tier R1, and servers refuse it with more replicas.


class Taker(t.Protocol):
    """What a reader fills. `intake.Intake` says more."""

    position: int

    @property
    def full(self) -> bool: ...
    def start(self) -> int: ...
    def take(self, *messages: Message) -> None: ...
    def absent(self, sequence: int) -> None: ...
    async def release(self) -> None: ...


class PushReader:
    """Reads one stream. Call `close` in the end.

    `stall`: seconds without progress. `bare`: without headers and payloads. `lasting`: set it before the first
    read if the consumer is to stay for further backups. It ends with that consumer. `most`: see `Limits.new`.
    """

    def __init__(self, js: JetStream, info: StreamInfo, intake: Taker, stall: float, *, bare: bool = False) -> None:
        self._js, self._info, self._intake, self._stall, self._bare = js, info, intake, stall, bare
        self.lasting = False
        self.most = float("inf")
        self._inbox: Inbox | None = None
        self._count = 0
        self._broken = False
        self._flow = ""
        # Set, except while the connection waits until the sink has taken what came.
        self._room = asyncio.Event()
        self._draining = False

    @property
    def is_open(self) -> bool:
        """Whether it has a consumer that goes on by itself, and has lost none of its messages."""
        return self._inbox is not None and not (self._broken or self._flow)

    async def reach(self, sequence: int, _head: Head | None = None) -> None:
        """Read until everything up to this sequence has come, or does not exist. The stream must have reached it.

        Raises TailError if nothing comes.
        """
        moved, position = time.monotonic(), self._intake.position
        while self._intake.position < sequence:
            await self._next(self._inbox or await self._begin(sequence))
            if self._intake.position > position:
                moved, position = time.monotonic(), self._intake.position
            elif time.monotonic() - moved > self._stall:
                reason = f"reading new messages stalled for {self._stall:g} s after sequence {position}"
                raise TailError(self._info.name, f"{reason}.")
        if self._js.linked:
            await self.close()  # behind a leafnode, the caller's next request can need the subscription
        await self._intake.release()

    async def more(self) -> None:
        """Nothing to do: messages come all the time."""

    async def _begin(self, sequence: int) -> Inbox:
        self._count, self._broken, self._flow = 0, False, ""
        inbox = self._inbox = Inbox(self._js.connection, self._take, "" if self.lasting else "$js.fc.")
        await inbox.open(self._take_batch)
        name = self._info.name
        request = {"stream_name": name, "config": self._config(inbox.subject)}
        try:
            answer = await self._js.call(
                f"CONSUMER.CREATE.{name}", request, timeout=_CREATE, what=f"backup consumer on {name}"
            )
        except RequestTimeoutError:
            self._broken = True  # the stream has no leader
            return inbox
        pending = (answer.get("num_pending") or 0) + ((answer.get("delivered") or {}).get("consumer_seq") or 0)
        if pending - 1 > self.most:
            raise CostError(name, f"a snapshot is cheaper than reading {pending - 1:,} new messages.")
        if not pending:
            self._intake.absent(sequence)
        return inbox

    def _config(self, inbox: str) -> Json:
        limits = self._info.config.get("consumer_limits") or {}
        return {
            "deliver_subject": inbox,
            "deliver_policy": "by_start_sequence",
            "opt_start_seq": self._intake.start(),
            "ack_policy": "none",
            # Otherwise the server fills in the stream's limit, and then refuses it for this policy.
            "max_ack_pending": -1,
            "max_deliver": 1,
            "flow_control": True,
            "idle_heartbeat": _LASTING_HEARTBEAT if self.lasting else _HEARTBEAT,
            "inactive_threshold": min(limits.get("inactive_threshold") or _INACTIVE, _INACTIVE),
            "mem_storage": True,
            "headers_only": self._bare,
            "direct": True,
        }

    async def _next(self, inbox: Inbox) -> None:
        """Wait for something, and pass it on."""
        self._draining = True
        try:
            if not self._broken and not await inbox.wait(LASTING_SILENT if self.lasting else _PUSH_SILENT):
                self._broken = True
            await self._intake.release()
        finally:
            self._draining = False
            self._room.set()
        # A lasting reader ends at its first flow control. So it needs no such permission, and its window stays small.
        if self._broken or (self._flow and self.lasting):
            await self.close()
        elif self._flow:
            flow, self._flow = self._flow, ""
            await self._js.connection.publish(flow)

    async def close(self) -> None:
        """Stop listening. The server then deletes the consumer."""
        inbox, self._inbox, self.lasting = self._inbox, None, False
        if inbox is not None:
            self._js.abandoned_at = time.monotonic()
            await inbox.close()

    def _take(self, subject: bytes, reply: bytes, header: bytes, payload: bytes) -> t.Awaitable[t.Any] | None:
        if reply.startswith(b"$JS.ACK."):
            return self._take_batch([subject], [reply], [header], [payload])
        if not self._broken:
            self._control(reply, header)
        return None

    def _take_batch(
        self, subjects: list[bytes], replies: list[bytes], headers: list[bytes], payloads: list[bytes]
    ) -> t.Awaitable[t.Any] | None:
        if self._broken:
            return None
        sequences, counts, times, _pending = ack_numbers(replies)
        expected = list(range(self._count + 1, self._count + 1 + len(replies)))
        self._count += len(replies)
        was_full = self._intake.full
        if counts != expected or was_full:
            self._broken = True
            return None
        texts = subject_text(b" ".join(subjects)).split(" ")
        fields = zip(sequences, times, texts, headers, map(len, payloads), payloads)
        # Message() would run Python code for each.
        self._intake.take(*map(tuple.__new__, itertools.repeat(Message), fields))
        if self._draining and self._intake.full:
            self._room.clear()
            return self._room.wait()
        return None

    def _control(self, reply: bytes, header: bytes) -> None:
        """A heartbeat, or a request for an answer. Without the answer the server stops after some megabytes."""
        stalled = _STALLED.search(header)
        self._flow = (reply or (stalled[1] if stalled else b"")).decode() or self._flow
        visited = _VISITED.search(header)
        if visited and int(visited[1]) != self._count:
            self._broken = True  # messages were lost on the way
        elif visited:
            self._intake.absent(int(visited[2]))


# ------------------------------------------------------------
# Reads messages with DIRECT.GET, many with one request. It leaves no trace on any stream.
#
# - Every replica answers, also one that is behind its leader. Mirrors answer too: their answers are not taken.
# - The server adds headers of its own behind the stored ones. They are cut off. After that, an empty header block looks
#   like none.


class UnusableError(Exception):
    """DIRECT.GET does not work here. Another way may."""


class BatchReader:
    """Reads one stream. Each method raises UnusableError."""

    def __init__(self, js: JetStream, info: StreamInfo, intake: Taker) -> None:
        self._subject = f"{js.prefix}.DIRECT.GET.{info.name}"
        self._connection, self._stream, self._intake = js.connection, info.name.encode(), intake
        self._patience = _BEHIND if int(info.config.get("num_replicas") or 1) > 1 else 0.0
        self._last = 0
        self._ended = self._unusable = False

    async def reach(self, sequence: int, head: Head | None = None) -> None:
        """Read up to this sequence. `head`: a moment at which its message lived.

        If it does not come for a short time, it was deleted meanwhile, or the replica is far behind.
        """
        deadline = Deadline(self._patience if head is not None else 0.0)
        while self._intake.position < sequence:
            position = self._intake.position
            await self.more()
            if self._intake.position == position and not await deadline.pause(0.01):
                break
        await self._intake.release()

    async def more(self) -> None:
        """Read one batch."""
        inbox = Inbox(self._connection, self._take, self._subject.lower())
        await inbox.open()
        self._last, self._ended = 0, False
        request = {"seq": self._intake.start(), "batch": _BATCH, "max_bytes": _BYTES}
        try:
            await self._connection.publish(self._subject, json.dumps(request).encode(), reply=inbox.subject)
            while not self._ended:
                if not await inbox.wait(_BATCH_SILENT) or self._unusable:
                    raise UnusableError
        except PermissionDeniedError:
            raise UnusableError from None
        finally:
            await inbox.close()
        await self._intake.release()

    async def close(self) -> None:
        """Nothing to do."""

    def _take(self, _subject: bytes, _reply: bytes, header: bytes, payload: bytes) -> None:
        at = header.rfind(_OWN)
        added = _ADDED.match(header, at) if at > 0 else None
        if added is None:
            end = _END.match(header)
            self._ended = header.startswith(_NONE) or (end is not None and int(end[2]) == self._last)
            self._unusable = not self._ended
            return
        stream, subject, sequence, moment, last = added.groups()
        if stream != self._stream or int(last) != self._last:
            self._unusable = True
        if self._unusable:
            return
        self._last = int(sequence)
        stored = header[: at + 2] + b"\r\n" if at > len(b"NATS/1.0") else b""
        time_ns = parse_ns(moment.decode())
        self._intake.take(Message(self._last, time_ns, subject_text(subject), stored, len(payload), payload))


# ------------------------------------------------------------
# Reads messages one by one with STREAM.MSG.GET, many at the same time. It leaves no trace, and costs most.


class SingleReader:
    """Reads one stream."""

    def __init__(self, js: JetStream, info: StreamInfo, intake: Intake) -> None:
        self._js, self._info, self._intake = js, info, intake

    async def reach(self, sequence: int, head: Head | None = None) -> None:
        """Read what lives at `head` up to this sequence. Without a head, do nothing. Raises TailError."""
        if head is None:
            return
        first = max(self._intake.position + 1, head.first)
        live = Ranges(((first, sequence),) if first <= sequence else ()).without(head.gone)
        count = live.count
        if count > max(_MOST, _SMALL_SHARE * head.info.state.messages):
            raise InexactError(
                self._info.name,
                f"there are too many new messages ({count:,}) to read individually, and no consumer can read them.",
            )
        await self.read(live)
        self._intake.absent(sequence)

    async def read(self, wanted: Ranges) -> None:
        """Read those of these messages that exist."""
        began = time.monotonic()
        async for messages in request_messages(self._js, self._info, wanted, payload=True):
            slow = time.monotonic() - began > MOMENT
            self._intake.doubt()
            for message in messages:
                self._intake.take(message)
                if slow:
                    self._intake.doubt()
            await self._intake.release()
            began = time.monotonic()

    async def more(self) -> None:
        """Nothing to do: it is not known which messages there are."""

    async def close(self) -> None:
        """Nothing to do."""


async def request_messages(
    js: JetStream, info: StreamInfo, wanted: Ranges, *, payload: bool
) -> t.AsyncIterator[list[Message]]:
    """Yield the wanted messages that the stream's leader has, some at a time. A long gap costs few requests."""
    window = max(1, min(_WINDOW, _BYTES // (info.bytes // max(info.state.messages, 1) + 1)))
    runs = iter(wanted)
    run, position, depth = next(runs, None), 0, window
    while run:
        asked, skips = list[int](), False
        while run and len(asked) < window and not skips:
            rest, most = range(max(run[0], position + 1), run[1] + 1), min(depth, window - len(asked))
            asked += rest[:most]
            skips = bool(rest[most:])
            run = run if skips else next(runs, None)
        if not asked:
            return
        # Within a longer range, the last request is for the next message that exists.
        answers = await asyncio.gather(
            *(js.message(info.name, one, next_of=">" * (skips and one == asked[-1]), payload=payload) for one in asked)
        )
        if messages := [as_message(one) for one in answers if one and one.sequence in wanted]:
            yield messages
        position = answers[-1].sequence if answers[-1] else wanted.last if skips else asked[-1]
        depth = min(2 * depth, window) if position == asked[-1] else max(depth // 4, 1)


def as_message(found: StoredMessage) -> Message:
    size = len(found.data)
    return Message(found.sequence, parse_ns(found.time), found.subject, found.headers, size, found.data)


# ------------------------------------------------------------
# Receives raw messages under a subject of its own, and notices what goes wrong meanwhile.


class Inbox:
    """`needs`: the beginning of a subject, in lower case. If this user may not publish to it, `wait` fails."""

    def __init__(self, connection: Connection, take: Take, needs: str) -> None:
        self.subject = connection.new_inbox()
        self._connection, self._take, self._needs = connection, take, needs
        self._arrived = asyncio.Event()
        self._error: NatsError | None = None
        self._subscription: t.Any = None
        self._unwatch: t.Callable[[], None] = lambda: None

    async def open(self, batches: TakeBatch | None = None) -> None:
        """Subscribe. `batches`: as in `deliver_in_batches`."""

        def take(taker: t.Callable[..., t.Any], *parts: t.Any) -> t.Any:
            self._arrived.set()
            return taker(*parts)

        self._subscription = await self._connection.subscribe_raw(self.subject, functools.partial(take, self._take))
        if batches:
            deliver_in_batches(self._subscription, functools.partial(take, batches))
        self._unwatch = self._connection.watch(self._on_connection)

    async def close(self) -> None:
        """Stop listening. It can be called twice."""
        subscription, self._subscription = self._subscription, None
        if subscription is not None:
            self._unwatch()
            self._unwatch = lambda: None  # a reference cycle would keep the messages in memory
            await self._connection.unsubscribe(subscription)

    async def wait(self, timeout: float) -> bool:
        """Return whether something came. Raises PermissionDeniedError and ConnectionLostError."""
        try:
            await within(self._arrived.wait(), timeout)
        except asyncio.TimeoutError:
            return False
        self._arrived.clear()
        if self._error is not None:
            raise self._error
        return True

    def _on_connection(self, error: NatsError) -> None:
        if not isinstance(error, PermissionDeniedError) or (self._needs and self._needs in error.subject):
            self._error = error
            self._arrived.set()


async def read_pushed(
    js: JetStream, info: StreamInfo, taker: Taker, stall: float, *, bare: bool = False, until: int = 0
) -> bool:
    """Read `until` a sequence or the end with a consumer. Returns false if the account's tiers or limits allow none."""
    reader = PushReader(js, info, taker, stall, bare=bare)
    try:
        await reader.reach(until or info.last_seq)
    except ApiError as exc:
        if exc.err_code not in NO_CONSUMER:
            raise
        return False
    finally:
        await asyncio.shield(reader.close())
    return True
