# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Reads what came into a stream since its last backup, exactly and without a trace."""

from __future__ import annotations

import dataclasses
import itertools
import time
import typing as t

from ..._base.times import ZERO, parse_ns
from ..._nats.api import JetStream
from ..._nats.errors import NO_TIER, ApiError, PermissionDeniedError, RequestTimeoutError, TooLargeError
from ..._nats.leafnodes import LONGEST_SUBJECT
from ..._nats.model import ConsumerInfo, Listing, StreamInfo, is_queue
from ..._snapshot.ranges import Ranges
from ..._snapshot.states import COARSE_NS
from ..._snapshot.v2.reader import Message
from .audit import Audit
from .index import MessageIndex
from .model import Before, ContinuityError, DeniedError, Head, InexactError, Limits, Sink, TailError
from .pool import ReaderPool
from .readers import OTHER, BatchReader, Intake, PushReader, SingleReader, UnusableError
from .scan import listed_moment
from .tracker import Tracker, is_aged

# New messages up to which one request costs less than a consumer.
_SHORT = 5000
# DIRECT.GET adds headers, one of them with the subject.
_ADDED = LONGEST_SUBJECT + 512
Reader = t.Union[BatchReader, PushReader, SingleReader]
# How often to ask again while consumers are created or deleted.
_TRIES = 10
#: Returns the stream and what is deleted in it. It gets what is known of the stream.
Observe = t.Callable[[StreamInfo], t.Awaitable[tuple[StreamInfo, Ranges]]]


async def read_tail(
    js: JetStream,
    info: StreamInfo,
    before: Before,
    sink: Sink,
    *,
    consumers: bool,
    limits: Limits = Limits(),  # noqa: B008  it cannot change
    pool: ReaderPool | None = None,
    index: MessageIndex | None = None,
) -> Head:
    """Read every message behind the backup, and return the moment at which they were complete.

    - `info`: the stream as the server has just shown it.
    - `sink`: gets every message behind `before.last` that lives at the moment, in order, none twice, none behind
      `Head.last`. It also gets some that were deleted meanwhile: the head says which.
    - `consumers`: whether to list the consumers.
    - `pool`: keeps the reader open for the next call. The moment can then be that of `info` itself.
    - `index`: of the stream at `before`. Afterwards it is that of the returned moment.

    Raises TailError if the stream has to be backed up as a whole. What the sink got is then worthless. Raises
    ConnectionLostError, and what the sink raises.
    """
    check_identity(info, before)
    tracker, sink = _tracked(js, info, before, limits, index, sink)
    parked = await pool.resume(info, before, sink) if pool else None
    intake = parked.intake if parked else Intake(info.name, before, info.state.last_seq, sink)
    listed = _listed_head(info) if pool and not consumers else None
    fatal: list[ApiError] = []
    try:
        room = await js.link.room(info, before.last + 1)
        for reader in itertools.chain(
            [parked.reader] if parked else (), _readers(js, info, before, intake, limits, room)
        ):
            if fatal and isinstance(reader, SingleReader):
                raise fatal[0]
            stays = False
            try:
                if pool and not parked and isinstance(reader, PushReader):
                    reader.lasting = await pool.has_room()
                if listed and await _read_listed(js, listed, before, intake, reader):
                    head = listed
                else:
                    tail = _Tail(before, intake, reader, resumed=parked is not None)
                    head = await _read(js, info, tail, tracker, consumers, limits)
                stays = pool is not None and isinstance(reader, PushReader) and await pool.park(reader, intake, head)
                return head
            except UnusableError:
                continue
            except ApiError as exc:
                if not isinstance(reader, PushReader):
                    raise
                # A full backup is faster than single requests. But without a tier R1, every backup would be a full one.
                if not (limits.singly or exc.err_code == NO_TIER):
                    fatal.append(exc)
            finally:
                listed = None  # the sink may have later messages now
                if not stays:
                    await reader.close()
    except PermissionDeniedError as exc:
        raise DeniedError(info.name, exc.message) from exc
    except (ApiError, RequestTimeoutError, TooLargeError) as exc:
        raise TailError(info.name, exc.message.removeprefix(f"stream {info.name}: ")) from exc
    raise AssertionError("the last reader is always usable")


async def current_head(js: JetStream, info: StreamInfo, *, may_list: bool) -> Head | None:
    """A stream and its deleted sequences at one moment, as a backup finds them. Raises NatsError and TailError.

    Returns `None` if the stream's size or load, or the user's permissions, prevent that.
    """
    limits = Limits(gone=Limits.gone if may_list else 0, singly=True)
    try:
        return await read_tail(
            js, info, Before(info.created, info.state), lambda _new: None, consumers=False, limits=limits
        )
    except TailError as exc:
        if isinstance(exc, (InexactError, DeniedError)) or isinstance(exc.__cause__, TooLargeError):
            return None
        raise (exc.__cause__ or exc) from None


def _tracked(
    js: JetStream, info: StreamInfo, before: Before, limits: Limits, index: MessageIndex | None, sink: Sink
) -> tuple[Tracker | None, Sink]:
    """A tracker if the stream needs one, and a sink that also feeds it."""
    if not is_aged(info.state, limits):
        if index:
            index.clear()  # it would miss these messages
            index.audit = Audit()
        return None, sink
    tracker = Tracker(js, info, before, limits, index)

    def both(messages: list[Message]) -> t.Awaitable[None] | None:
        tracker.add(messages)
        return sink(messages)

    return tracker, both


@dataclasses.dataclass(frozen=True)
class _Tail:
    """See `tracker.Tail`."""

    before: Before
    intake: Intake
    reader: Reader
    resumed: bool

    @property
    def is_unbroken(self) -> bool:
        # Only its first consumer is lasting.
        is_same = self.resumed and isinstance(self.reader, PushReader) and self.reader.lasting
        return is_same and self.position > self.before.last

    @property
    def position(self) -> int:
        return self.intake.position

    def extend(self, info: StreamInfo) -> None:
        """Let the messages up to this state pass. Raises ContinuityError."""
        check_identity(info, self.before)
        limit, self.intake.limit = self.intake.limit, info.last_seq
        if info.last_seq < limit:
            raise ContinuityError(info.name, f"the stream was rolled back from sequence {limit} to {info.last_seq}.")

    async def follow(self, info: StreamInfo) -> None:
        self.extend(info)
        if isinstance(self.reader, SingleReader):
            await self.reader.read(Ranges.span(max(self.position + 1, info.state.first_seq), info.last_seq))
            self.intake.absent(info.last_seq)
        else:
            await self.reader.reach(info.last_seq)
        await self.intake.release()

    async def pause(self) -> None:
        await self.reader.close()


def _readers(
    js: JetStream, info: StreamInfo, before: Before, intake: Intake, limits: Limits, room: float
) -> t.Iterator[Reader]:
    """The ways to read this stream, the cheapest first. `room`: bytes that a server may add to a message."""
    if js.imported:
        # Each request gets one answer, and nothing else comes.
        yield SingleReader(js, info, intake)
        return
    keeps = info.config.get("retention", "limits") == "limits"
    # A tracker must see values before they are overwritten. And the server counts a bucket's keys for each batch.
    short = info.state.last_seq - before.last <= _SHORT and not is_aged(info.state, limits)
    batches = info.config.get("allow_direct") and js.line.batched_gets and room >= _ADDED
    if batches and (short or not keeps):
        yield BatchReader(js, info, intake)
    if keeps:
        reader = PushReader(js, info, intake, limits.stall)
        reader.most = limits.new
        yield reader
        if batches and not short:
            yield BatchReader(js, info, intake)
    yield SingleReader(js, info, intake)


def _listed_head(info: StreamInfo) -> Head | None:
    """The moment at which a stream was listed; `None` unless the list says all about it.

    It does not name deleted sequences, and without a leader any replica answers. A queue soon loses the messages of
    that moment. The positions of sources must be read before it.
    """
    state, leaderless = info.state, info.cluster is not None and not info.cluster.get("leader")
    gaps = state.messages != state.last_seq - max(state.first_seq, 1) + 1
    if gaps or leaderless or is_queue(info.config) or info.config.get("sources") or not info.answered_at:
        return None
    return Head(info, Ranges(), _time_of(info), listed=True)


async def _read_listed(js: JetStream, head: Head, before: Before, intake: Intake, reader: Reader) -> bool:
    """Read up to the moment of the list. Returns false if a later moment is needed."""
    await reader.reach(head.newest(head.last), head)
    if intake.missing(head) or not intake.ends_like(head):
        return False
    check_deleted(head, before)
    return await _unchanged(js, head, intake)


async def _read(
    js: JetStream, info: StreamInfo, tail: _Tail, tracker: Tracker | None, consumers: bool, limits: Limits
) -> Head:
    before, intake, reader = tail.before, tail.intake, tail.reader

    def observe(known: StreamInfo) -> t.Awaitable[tuple[StreamInfo, Ranges]]:
        # After a failure, read at the moment itself.
        more = reader.more if moment else None
        return tracker.moment(tail, more) if tracker else listed_moment(js, known, more)

    await reader.reach(intake.limit)
    end = time.monotonic() + limits.patience
    for moment in itertools.count():
        if moment >= limits.moments and time.monotonic() >= end:
            break
        head = await take_head(js, info, observe, consumers=consumers)
        tail.extend(head.info)
        await reader.reach(head.newest(head.last), head)
        if intake.missing(head):
            continue
        check_deleted(head, before)
        if await _unchanged(js, head, intake):
            return head
    raise InexactError(info.name, "messages are being deleted faster than they can be read.")


async def _unchanged(js: JetStream, head: Head, intake: Intake) -> bool:
    """Return whether the messages that prove the stream's identity exist. Raises TailError if they are others."""
    slack = COARSE_NS if head.info.config.get("retention") == "interest" else 0
    for sequence, (time_ns, exact) in sorted(intake.proofs(head).items()):
        if head.listed and sequence == head.last:
            continue  # `ends_like` has compared it
        message = await js.message(head.info.name, sequence, payload=False)
        if message is None:
            return False
        found = parse_ns(message.time)
        if found > time_ns + slack or (exact and found != time_ns):
            raise ContinuityError(head.info.name, OTHER.format(sequence))
    return True


# ------------------------------------------------------------
# Fixes one moment of a stream: its state, what is deleted, and its consumers.


async def take_head(js: JetStream, info: StreamInfo, observe: Observe, *, consumers: bool) -> Head:
    """Ask for the consumers, then for the stream. `info`: what is known of it. Raises TailError."""
    name = info.name
    listing: Listing[ConsumerInfo] | None = Listing(()) if consumers else None
    for _try in range(_TRIES):
        if consumers and info.state.consumer_count:
            listing = await js.consumers(name)
        info, gone = await observe(info)
        if listing is None or len(listing.names) == info.state.consumer_count:
            return Head(info, gone, _time_of(info), listing)
    raise InexactError(name, "consumers are being created and deleted too often to list them consistently.")


def _time_of(info: StreamInfo) -> int:
    answered = parse_ns(info.answered_at) if info.answered_at else time.time_ns()
    return max(answered, parse_ns(info.state.last_ts or ZERO))


# ------------------------------------------------------------
# Proves that a stream still has the messages of its newest backup, so that only later ones are new.
#
# Stream and backup can part without a new creation time. A restore of an older backup keeps it on servers before 2.15.
# A
# server that crashes can lose its last messages, and use their sequences again. Both happen after the backup, so the
# new
# messages are younger than its last one. `intake` compares the times.


def check_identity(info: StreamInfo, before: Before) -> None:
    """Raise ContinuityError if this is another stream, or if it went back."""
    first, last = max(info.state.first_seq, 1), info.state.last_seq
    if info.created != before.created:
        raise ContinuityError(info.name, f"the stream was recreated at {info.created}.")
    if last < before.last:
        raise ContinuityError(info.name, f"the stream was rolled back from sequence {before.last} to {last}.")
    if first < before.first:
        raise ContinuityError(info.name, f"the stream's first sequence decreased from {before.first} to {first}.")


def check_deleted(head: Head, before: Before) -> None:
    """Raise ContinuityError if a message lives that was deleted at the backup's moment."""
    name, first, last = head.info.name, head.first, before.last
    if before.gone is not None:
        back = before.gone.without(head.gone).between(first, last)
        if back:
            raise ContinuityError(name, f"message {back.first} was deleted before the last backup but has reappeared.")
        return
    present = max(last - first + 1, 0) - head.gone.between(first, last).count
    if present > before.state.messages:
        raise ContinuityError(name, f"the stream has more messages up to sequence {last} than its last backup.")
