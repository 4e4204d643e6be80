# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Reads what came into a stream since its last backup, exactly and without a trace."""

from __future__ import annotations

import typing as t

from ..._nats.api import JetStream
from ..._nats.errors import ApiError, PermissionDeniedError, RequestTimeoutError, TooLargeError
from ..._nats.link import LONGEST_SUBJECT
from ..._nats.model import StreamInfo
from ..._text.times import parse_ns
from .batches import BatchReader, UnusableError
from .continuity import check_deleted, check_identity
from .head import take_head
from .intake import OTHER, Intake
from .model import Before, ContinuityError, DeniedError, Head, Limits, Sink, TailError
from .push import PushReader
from .single import SingleReader

# New messages up to which one request costs less than a consumer.
_SHORT = 5000
# DIRECT.GET adds headers, one of them with the subject.
_ADDED = LONGEST_SUBJECT + 512
Reader = t.Union[BatchReader, PushReader, SingleReader]


async def read_tail(
    js: JetStream,
    info: StreamInfo,
    before: Before,
    sink: Sink,
    *,
    consumers: bool,
    limits: Limits = Limits(),  # noqa: B008  it cannot change
) -> Head:
    """Read every message behind the backup, and return the moment at which they were complete.

    - C(info): the stream as the server has just shown it.
    - C(sink): gets every message behind C(before.last) that lives at the moment, in order, none twice, none behind
      C(Head.last). It also gets some that were deleted meanwhile: the head says which.
    - C(consumers): whether to list the consumers.

    Raises TailError if the stream has to be backed up as a whole. What the sink got is then worthless. Raises
    ConnectionLostError, and what the sink raises.
    """
    check_identity(info, before)
    intake = Intake(info.name, before, int(info.state["last_seq"]), sink)
    try:
        room = await js.link.room(info, before.last + 1)
        for reader in _readers(js, info, before, intake, limits, room):
            try:
                return await _read(js, info, before, intake, reader, consumers, limits)
            except UnusableError:
                continue
            except ApiError:
                if not (limits.singly and isinstance(reader, PushReader)):
                    raise
            finally:
                await reader.close()
    except PermissionDeniedError as exc:
        raise DeniedError(info.name, exc.message) from exc
    except (ApiError, RequestTimeoutError, TooLargeError) as exc:
        raise TailError(info.name, exc.message.removeprefix(f"stream {info.name}: ")) from exc
    raise AssertionError("the last reader is always usable")


def _readers(
    js: JetStream, info: StreamInfo, before: Before, intake: Intake, limits: Limits, room: float
) -> t.Iterator[Reader]:
    """The ways to read this stream, the cheapest first. C(room): bytes that a server may add to a message."""
    if js.imported:
        # Each request gets one answer, and nothing else comes.
        yield SingleReader(js, info, intake)
        return
    keeps = info.config.get("retention", "limits") == "limits"
    short = int(info.state["last_seq"]) - before.last <= _SHORT
    if info.config.get("allow_direct") and js.line.batched_gets and (short or not keeps) and room >= _ADDED:
        yield BatchReader(js, info, intake)
    if keeps:
        yield PushReader(js, info, intake, limits.stall)
    if limits.singly or not keeps:
        yield SingleReader(js, info, intake)


async def _read(
    js: JetStream,
    info: StreamInfo,
    before: Before,
    intake: Intake,
    reader: Reader,
    consumers: bool,
    limits: Limits,
) -> Head:
    await reader.reach(intake.limit)
    for moment in range(limits.moments):
        # After a failure, read at the moment itself.
        more = reader.more if moment else None
        head = await take_head(js, info, limits, consumers=consumers, more=more)
        check_identity(head.info, before)
        if head.last < intake.limit:
            raise ContinuityError(info.name, f"it went back from sequence {intake.limit} to {head.last}.")
        intake.limit = head.last
        await reader.reach(head.newest(head.last), head)
        if intake.missing(head):
            continue
        check_deleted(head, before)
        if await _unchanged(js, head, intake):
            return head
    raise TailError(info.name, "its messages are deleted faster than they can be read.")


async def _unchanged(js: JetStream, head: Head, intake: Intake) -> bool:
    """Return whether the messages that prove the stream's identity exist. Raises TailError if they are others."""
    for sequence, (time_ns, exact) in sorted(intake.proofs(head).items()):
        message = await js.message(head.info.name, sequence, payload=False)
        if message is None:
            return False
        found = parse_ns(message.time)
        if found > time_ns or (exact and found != time_ns):
            raise ContinuityError(head.info.name, OTHER.format(sequence))
    return True
