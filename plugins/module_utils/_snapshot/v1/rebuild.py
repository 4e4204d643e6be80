# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Bring an index up to date that a server wrote before the message blocks of its snapshot.

Servers up to 2.10.20 do that. The first releases of 2.10 even take the index as it is on disk, which can be a whole
block behind. What happened since then is at the end of the blocks, as messages and tombstones. Only the deletions by
the stream's limits leave no record, so they are replayed.
"""

from __future__ import annotations

import functools
from collections import OrderedDict
from collections.abc import Iterator
from typing import Any, NamedTuple

from ..._base.times import format_ns, parse_ns
from ..codec.s2 import Stop
from ..data import MOST_TOMBSTONES, Data, too_large
from ..errors import FormatError
from ..removal import Rules
from .blocks import Record, read_blocks, records_of
from .index import BlockIndex, EarlyIndex, StreamIndex
from .reader import ERASED, TOMBSTONE

_SPAN = 2048
#: As many sets of deleted sequences as fit into the largest index that is read.
_MOST_SETS = 128 * 1024


class _Event(NamedTuple):
    """A message that came after the index. Without a subject, it is a tombstone."""

    sequence: int
    subject: bytes = b""
    size: int = 0


def rebuilt(
    path: Data, early: EarlyIndex, config: dict[str, Any], time_ns: int, stop: Stop, known: int
) -> tuple[StreamIndex, dict[str, Any]]:
    """Return the index and the state of the stream at the end of its snapshot. time_ns: when the snapshot began.

    Raises FormatError, also if messages of the index are missing without a reason, and OSError.
    """
    try:
        rules = Rules.of(config)
    except (TypeError, ValueError, OverflowError):
        raise FormatError("meta_invalid", "a stream limit is not a number", "meta.inf") from None
    return _Rebuild(path, early, rules, stop, known).run(time_ns)


class _Live:
    """Counts a stream's messages during a replay. It keeps only those that the events can affect."""

    def __init__(self, events: list[_Event], removed: set[int], *, by_subject: bool) -> None:
        self.messages = self.size = 0
        self.marked: dict[int, _Event | None] = {event.sequence: None for event in events if not event.subject}
        self.subjects: dict[bytes, OrderedDict[int, _Event]] = {
            event.subject: OrderedDict() for event in events if event.subject and by_subject
        }
        self._removed = removed

    def add(self, message: _Event) -> None:
        self.messages, self.size = self.messages + 1, self.size + message.size
        if message.subject in self.subjects:
            self.subjects[message.subject][message.sequence] = message
        if message.sequence in self.marked:
            self.marked[message.sequence] = message

    def remove(self, message: _Event | Record | None) -> None:
        if message is None or message.sequence in self._removed:
            return
        self._removed.add(message.sequence)
        self.messages, self.size = self.messages - 1, self.size - message.size
        if message.subject in self.subjects:
            self.subjects[message.subject].pop(message.sequence, None)


class _Rebuild:
    def __init__(self, path: Data, early: EarlyIndex, rules: Rules, stop: Stop, known: int) -> None:
        self._read = functools.partial(read_blocks, path, stop, known)
        self._stop = stop
        self._early, self._index = early, early.index
        self._rules = rules
        self._removed: set[int] = set()

    def run(self, time_ns: int) -> tuple[StreamIndex, dict[str, Any]]:
        events = self._events()
        arrived = any(event.subject for event in events)
        rules = self._rules
        limited = bool(rules.max_msgs_per_subject or (rules.drops_old and (rules.max_msgs or rules.max_bytes)))
        if arrived and limited:
            self._replay(events)
        else:
            self._removed = {event.sequence for event in events if not event.subject}
        index, state, found = self._collect(time_ns - rules.max_age if rules.max_age else None)
        # A server compacts or removes a block after deletions. Without those, every message must still be there.
        deleting = (
            any(not event.subject for event in events) or rules.max_age or (arrived and (limited or rules.rollups))
        )
        if found < self._early.state["messages"] and not deleting and not (self._stop is not None and self._stop()):
            message = f"the message count is {found} in the snapshot, but {self._early.state['messages']} in its index"
            raise FormatError("v1_messages_missing", message, "message blocks")
        return index, state

    def _counts(self, block: int, sequence: int) -> bool:
        """Whether the early index has this message, or is older than it."""
        return sequence > self._index.last_seq or self._index.holds(block, sequence)

    def _events(self) -> list[_Event]:
        """What happened after the index was written, in order. Servers append only to their last block."""
        events: list[_Event] = []
        for block, record in self._all(max(self._index.blocks, default=0)):
            if record.sequence & TOMBSTONE:
                events.append(_Event(record.sequence & ~TOMBSTONE))
            elif record.is_message and record.sequence > self._index.last_seq:
                events.append(_Event(record.sequence, record.subject, record.size))
            if len(events) > MOST_TOMBSTONES:
                raise too_large(f"its index is more than {MOST_TOMBSTONES} records behind", f"msgs/{block}.blk")
        return events

    def _all(self, first_block: int = 0) -> Iterator[tuple[int, Record]]:
        for block in self._read():
            for batch in block.records() if block.number >= first_block else ():
                yield from ((block.number, record) for record in records_of(batch))

    def _records(self) -> Iterator[Record]:
        return (one for block, one in self._all() if one.is_message and self._counts(block, one.sequence))

    def _replay(self, events: list[_Event]) -> None:
        """Apply the limits after each new message, in the order of a server."""
        rules, live = self._rules, _Live(events, self._removed, by_subject=bool(self._rules.max_msgs_per_subject))
        for record in self._records():
            if record.sequence > self._index.last_seq:
                break
            live.add(_Event(record.sequence, record.subject, record.size))
        oldest = self._records()
        for event in events:
            if not event.subject:
                live.remove(live.marked[event.sequence])
                continue
            live.add(event)
            while len(live.subjects.get(event.subject, ())) > rules.max_msgs_per_subject:
                live.remove(next(iter(live.subjects[event.subject].values())))
            while rules.drops_old and (0 < rules.max_msgs < live.messages or 0 < rules.max_bytes < live.size):
                first = next(oldest, None)
                if first is None:
                    return
                live.remove(first)

    def _collect(self, expired: int | None) -> tuple[StreamIndex, dict[str, Any], int]:
        """Return index and state, and how many messages of the early index are in the blocks, also as erased records.

        expired: messages up to this time are too old.
        """
        blocks = _Blocks()
        first: Record | None = None
        end = self._index.last_seq, parse_ns(self._early.state["last_ts"])
        messages = size = found = 0
        for block, record in self._all():
            sequence = record.sequence & ~(ERASED | TOMBSTONE)
            if record.sequence & TOMBSTONE:
                end = max(end, (sequence, end[1]))
            elif not record.is_message:
                found += bool(record.sequence & ERASED) and self._index.holds(block, sequence)
                end = (sequence, record.time_ns or end[1]) if sequence > end[0] else end
            elif self._counts(block, sequence):
                found += sequence <= self._index.last_seq
                end = max(end, (sequence, record.time_ns))
                if sequence in self._removed or (not first and expired and record.time_ns <= expired):
                    continue
                first = first or record
                messages, size = messages + 1, size + record.size
                blocks.add(block, sequence)
        state: dict[str, Any] = {
            "messages": messages,
            "bytes": size,
            "first_seq": first.sequence if first else end[0] + bool(end[0]),
            "first_ts": format_ns(first.time_ns if first else 0),
            "last_seq": end[0],
            "last_ts": format_ns(end[1]),
        }
        return StreamIndex(state["first_seq"], end[0], self._index.subjects, blocks.indexes()), state, found


class _Blocks:
    """Makes the indexes of blocks from the sequences of their messages."""

    def __init__(self) -> None:
        self._first: dict[int, int] = {}
        self._last: dict[int, int] = {}
        self._deleted: dict[int, dict[int, int]] = {}
        self._sets = 0

    def add(self, block: int, sequence: int) -> None:
        gap = self._last.get(block, sequence) + 1
        self._first.setdefault(block, sequence)
        self._last[block] = sequence
        while gap < sequence:
            deleted = self._deleted.setdefault(block, {})
            base = gap - gap % _SPAN
            self._sets += base not in deleted
            if self._sets > _MOST_SETS:
                raise too_large("its message blocks skip too many sequences", f"member msgs/{block}.blk")
            width = min(sequence, base + _SPAN) - gap
            deleted[base] = deleted.get(base, 0) | ((1 << width) - 1) << (gap - base)
            gap += width

    def indexes(self) -> dict[int, BlockIndex]:
        return {
            block: BlockIndex(first, self._last[block], self._deleted.get(block, {}), _SPAN)
            for block, first in self._first.items()
        }
