# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Converts a V2 snapshot to V1 while it is read, so that a server makes the same stream of both."""

from __future__ import annotations

import dataclasses
import io
import itertools
import time
import typing as t

from ..._base.times import format_ns
from ..._nats.model import StreamState
from ..batch import Batch
from ..check.engine import Engine
from ..codec.s2 import FrameParser
from ..errors import FormatError
from ..reader import Consumer
from ..v1.writer import V1Writer
from ..v2.scanner import SnapshotScanner
from .small_blocks import READ, Read
from .stream_meta import StreamMeta

_TTL = b"Nats-TTL:"


class InexactError(Exception):
    """V1 would not give the stream that this snapshot does."""


class Conversion:
    """Reads the head of a snapshot at once, and the rest in `blocks`. One use only.

    Both raise InexactError, FormatError and the errors of `read`.
    """

    def __init__(self, read: Read, engine: Engine) -> None:
        self._scanner = SnapshotScanner(engine, whole=True)
        batches = self._read(read)
        first = next(batches, None)
        if first is None:
            raise InexactError("it has no messages")
        self._batches = itertools.chain((first,), batches)
        order = self._scanner.order
        self._state = StreamState(order.state or {})
        if any((one.state or {}).get("num_ack_pending") is None for one in order.consumers):
            raise InexactError("the state of a consumer is too large to read")
        self._consumers = tuple(
            _as_loaded(Consumer(one.name, content["config"], content["state"]), self._state.first_seq)
            for one, content in zip(order.consumers, order.contents)
        )

    def _read(self, read: Read) -> t.Iterator[Batch]:
        frames = FrameParser()
        while data := read(READ):
            for frame in frames.feed(data):
                for batch in self._scanner.batches(frame):
                    # From V2, a server drops expired messages even if their stream does not allow a time to live.
                    if batch.totals().with_headers and _TTL in batch.data and _TTL in b"".join(batch.contents()[0]):
                        raise InexactError("a message has a time to live")
                    yield batch
        frames.finish()
        self._scanner.finish()

    def blocks(self, config: dict[str, t.Any]) -> t.Iterator[bytes]:
        """The V1 snapshot of a stream with this configuration. Its end follows only after that of the V2 snapshot."""
        out, last_ns = io.BytesIO(), 0
        writer = V1Writer(out, StreamMeta(config, may_compress=True), time.time_ns())
        for batch in self._batches:
            writer.batch(batch)
            last_ns = batch.stamp(-1)[1]
            if out.tell():
                yield out.getvalue()
                out.seek(0)
                out.truncate()
        # If the last messages were deleted, V2 gives the stream the time of the last one that is left.
        writer.finish(self._state.replace(last_ts=format_ns(last_ns)), self._consumers)
        yield out.getvalue()


def _as_loaded(consumer: Consumer, first_seq: int) -> Consumer:
    """The consumer as a server loads it from V2. Raises InexactError if V1 cannot hold that."""
    config, state = consumer.config, consumer.state
    if config.get("mem_storage") or config.get("sourcing"):
        raise InexactError(f"V1 does not keep the position of consumer {consumer.name}")
    floor, delivered = state["ack_floor"], state["delivered"]
    try:
        pending = {int(sequence): (one["Sequence"], one["Timestamp"]) for sequence, one in _of(state, "pending")}
        fits = (
            all(floor[key] <= delivered[key] for key in ("stream_seq", "consumer_seq"))
            and all(floor["stream_seq"] < sequence <= delivered["stream_seq"] for sequence in pending)
            # V1 has these numbers as distances from the floor. A distance of zero counts as no entry.
            and all(delivery >= floor["consumer_seq"] and time_ns >= 0 for delivery, time_ns in pending.values())
            and all(int(sequence) != floor["stream_seq"] and times > 0 for sequence, times in _of(state, "redelivered"))
        )
        start = max(first_seq, int(config.get("opt_start_seq") or 0)) - 1
    except (AttributeError, KeyError, TypeError, ValueError) as exc:
        raise FormatError("v2_consumer_invalid", f"consumer {consumer.name[:200]!r} is invalid: {exc}") from None
    if not fits:
        raise InexactError(f"V1 cannot hold the state of consumer {consumer.name}")
    if floor["stream_seq"] >= start:
        return consumer
    # The server places a new consumer at its start, and then ignores a state that is behind that.
    pair = {"consumer_seq": 0, "stream_seq": start}
    return dataclasses.replace(consumer, state={"delivered": pair, "ack_floor": pair})


def _of(state: dict[str, t.Any], key: str) -> t.Iterable[tuple[str, t.Any]]:
    return t.cast("dict[str, t.Any]", state.get(key) or {}).items()
