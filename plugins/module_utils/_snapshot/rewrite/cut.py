# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Write a part of a snapshot as a new snapshot: messages up to a moment, after a moment, or of some subjects."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import Any, BinaryIO

from ..._base.times import ZERO, format_ns
from ..._nats.model import StreamState
from ..batch import Batch
from ..codec.s2 import Stop
from ..reader import Consumer, Snapshot
from ..sources import HEADER, parse_source
from ..v1.writer import V1Writer
from ..v2.writer import V2Writer
from .selection import Selection
from .splice import can_copy, known_state, splice
from .stream_meta import StreamMeta

_MOST_KNOWN = 100_000


@dataclass(frozen=True)
class Rewritten:
    """The result. moved, left_out: names of consumers that were ahead of the cut.

    largest: (bytes, sequence), or None if it is not known. format: "V1" or "V2".
    copied: for each source, its position in the last message before the cut, and the sequence of that message. This
    includes messages that were not selected. unmatched: the selection's filters that match no message in its time.
    """

    state: StreamState
    consumers: tuple[Consumer, ...]
    moved: tuple[str, ...]
    left_out: tuple[str, ...]
    largest: tuple[int, int] | None
    format: str = "V2"
    copied: dict[str, tuple[int, int]] = field(default_factory=dict)
    unmatched: frozenset[str] = frozenset()


class _Counter:
    """Computes the state of the new stream from its messages."""

    def __init__(self, snapshot: Snapshot, selection: Selection) -> None:
        self._selection = selection
        self.unmatched = selection.filters
        state = snapshot.state
        self.messages = self.bytes = 0
        self.first: tuple[int, int] | None = None
        self.largest = (0, 0)
        self.copied: dict[str, tuple[int, int]] = {}
        self._partial = not selection.everything
        self.cut = selection.until_seq is not None or selection.until_ns is not None
        self._end = state.last_seq
        self._least, self._least_ns = snapshot.least, snapshot.least_ns
        self._reached = self._reached_ns = 0
        self._end_ts = state.last_ts or ZERO

    def selected(self, batch: Batch) -> Batch:
        """Count and return the selected ones of the next messages."""
        if not (batch := self._selection.before_end(batch)):
            return batch
        self._reached, self._reached_ns = batch.stamp(-1)
        for message in batch.messages(payloads=False) if self._partial and batch.may_have_header(HEADER) else ():
            if (parsed := parse_source(message.header)) and len(self.copied) < _MOST_KNOWN:
                self.copied[parsed[0]] = parsed[1].sequence, message.sequence
        if batch := self._selection.of(batch, self.unmatched):
            totals = batch.totals()
            self.messages, self.bytes = self.messages + totals.messages, self.bytes + totals.size()
            self.first = self.first or batch.stamp(0)
            self.largest = totals.largest if totals.largest[0] > self.largest[0] else self.largest
        return batch

    @property
    def last_seq(self) -> int:
        """The last sequence of the new stream: the cut, or the old last sequence."""
        if not self.cut:
            return max(self._end, self._reached)
        until = self._selection.until_seq
        if until is not None and self._selection.until_ns is None:
            return min(until, max(self._end, self._reached))
        return max(self._reached, self._least)

    def state(self) -> StreamState:
        """The content of state.json."""
        last, first = self.last_seq, self.first[0] if self.first else self.last_seq + 1
        return StreamState(
            messages=self.messages,
            bytes=self.bytes,
            first_seq=first,
            first_ts=format_ns(self.first[1] if self.first else 0),
            last_seq=last,
            last_ts=self._last_ts(last),
            num_deleted=max(0, last - first + 1 - self.messages),
        )

    def _last_ts(self, last: int) -> str:
        """The time of the last sequence, also if its message is gone. It tells how far the sources were copied."""
        if last <= self._reached:
            return format_ns(self._reached_ns)
        return self._end_ts if last >= self._end else format_ns(max(self._reached_ns, self._least_ns))


def rewrite(
    snapshot: Snapshot,
    selection: Selection,
    ahead: str,
    file: BinaryIO | None,
    time_ns: int,
    stop: Stop = None,
    v1: StreamMeta | None = None,
) -> Rewritten:
    """Write the selected part of snapshot into an empty file. Without a file, only compute the result.

    - ahead: for consumers that are ahead of the cut. "move" moves them back to it, "leave_out" drops them.
    - time_ns: the time of entries that are not messages.
    - v1: the stream of the new snapshot. Then it is written as V1, which every server version reads, else as V2. V1 has
      no consumers in memory.

    Raises FormatError for damage, and OSError.
    """
    spliced = _spliced(snapshot, file, time_ns, stop, v1) if file is not None and selection.everything else None
    if spliced is not None:
        return spliced
    writer: V1Writer | V2Writer | None = None
    if file is not None:
        writer = V1Writer(file, v1, time_ns) if v1 else V2Writer(file, snapshot.consumers, time_ns)
    counter = _Counter(snapshot, selection)
    waiting = {int(number) for one in snapshot.consumers for key in _LISTS for number in one.state.get(key) or {}}
    kept: set[int] = set()
    for batch in map(counter.selected, snapshot.batches(stop)):
        kept.update(waiting.intersection(batch.sequences) if waiting else ())
        if writer is not None:
            writer.batch(batch)
    state = counter.state()
    consumers, moved, left_out = [], [], []
    for consumer in snapshot.consumers:
        if v1 is not None and not _fits_v1(consumer, snapshot):
            continue
        cut = counter.cut and not _waits_for_start(consumer, snapshot)
        is_ahead = cut and position(consumer.state) > state.last_seq
        if is_ahead and ahead == "leave_out":
            left_out.append(consumer.name)
            continue
        if is_ahead:
            moved.append(consumer.name)
        consumers.append(_cut(consumer, state.last_seq if cut else None, kept))
    if writer is not None:
        writer.finish(state, tuple(consumers))
    state = state.replace(consumer_count=len(consumers))
    form = "V1" if v1 else "V2"
    return Rewritten(
        state,
        tuple(consumers),
        tuple(moved),
        tuple(left_out),
        counter.largest,
        form,
        counter.copied,
        frozenset(counter.unmatched),
    )


def _spliced(snapshot: Snapshot, file: BinaryIO, time_ns: int, stop: Stop, v1: StreamMeta | None) -> Rewritten | None:
    """Write the whole snapshot by copying, or return None if it has to be decoded completely."""
    if not (known_state(snapshot) and can_copy(snapshot, v1)):
        return None
    consumers = tuple(one for one in snapshot.consumers if v1 is None or _fits_v1(one, snapshot))
    writer = V1Writer(file, v1, time_ns) if v1 else V2Writer(file, consumers, time_ns)
    state = splice(snapshot, writer, stop)
    writer.finish(state, consumers)
    return Rewritten(StreamState(state, consumer_count=len(consumers)), consumers, (), (), None, "V1" if v1 else "V2")


def _fits_v1(consumer: Consumer, snapshot: Snapshot) -> bool:
    """Servers would restore a consumer in memory without its position.

    V2 becomes V1 for older servers, which may not know the consumers of mirrors and sourcing streams.
    """
    return not (consumer.config.get("mem_storage") or (consumer.config.get("sourcing") and snapshot.format == "V2"))


_PAIRS = ("delivered", "ack_floor")
_LISTS = ("pending", "redelivered")


def position(state: dict[str, Any]) -> int:
    """Return the position of a consumer in its stream."""
    return max(int((state.get(pair) or {}).get("stream_seq") or 0) for pair in _PAIRS)


def _waits_for_start(consumer: Consumer, snapshot: Snapshot) -> bool:
    """Whether its stream had not reached its start yet. Moved back, it would deliver messages before that start."""
    start = int(consumer.config.get("opt_start_seq") or 0)
    return snapshot.end_for_consumers < position(consumer.state) == start - 1


def _cut(consumer: Consumer, last: int | None, kept: set[int]) -> Consumer:
    state = dict(consumer.state)
    for pair in _PAIRS:
        if last is not None and state[pair]["stream_seq"] > last:
            state[pair] = {**state[pair], "stream_seq": last}
    for key in _LISTS:
        left = {number: value for number, value in (state.pop(key, None) or {}).items() if int(number) in kept}
        if left:
            state[key] = left
    return replace(consumer, state=state)
