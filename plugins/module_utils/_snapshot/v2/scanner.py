# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds the messages in V2 entries, which incremental backups use too, and turns other messages into such entries."""

from __future__ import annotations

import dataclasses
import re
import typing as t
from array import array

from ..batch import MAX_BYTES, MAX_ROWS, Batch, scanned
from ..check.engine import PYTHON, Engine
from ..codec.frame_writer import Source
from ..codec.kernels import COLUMNS, END, MAX_CONTENT, MAX_SEQUENCE, START
from ..codec.s2 import Frame, Stop, frames_of
from ..codec.varint import read_uvarint
from ..data import MOST_CONSUMER, Allowance, Data
from ..errors import FormatError
from ..ranges import HIGHEST
from .encode import encode_columns, encode_messages
from .reader import MAX_NAME, Entry, EntryOrder, EntryParser, Message, read_numbers

# The usual five numbers of an entry, in groups whose values repeat: the time in three, and the sequence in two.
_USUAL = re.compile(
    rb"([\x00-\x7f])([\x80-\xff]{2})([\x80-\xff]{2})([\x80-\xff]{4}[\x00-\x7f])([\x80-\xff])"
    rb"([\x80-\xff]{0,6}[\x00-\x7f])([\x80-\xff]?[\x00-\x7f])([\x80-\xff]{0,2}[\x00-\x7f])"
).match
_MAX_NUMBERS = 50
_MAX_KNOWN = 50_000


class _Values(dict[bytes, int]):
    """Parts of varints by their bytes."""

    def __missing__(self, data: bytes) -> int:
        if len(self) > _MAX_KNOWN:
            self.clear()
        self[data] = value = read_uvarint(data + b"\0", 0)[0]
        return value


_VALUES = _Values()


def scan_entries(
    data: bytes, pos: int, engine: Engine, least: int = 1, most: int = HIGHEST, longest: int = MAX_NAME
) -> Batch:
    """Return the next messages. They end before an entry that is incomplete, invalid, or not a message.

    Sequences must rise from `least` to at most `most`. `longest`: the maximum size of a subject.
    """
    rows = scanned(engine, "entries", data, pos, min(least, MAX_SEQUENCE + 1), min(most, MAX_SEQUENCE), longest)
    return Batch(data, rows or _scan(data, pos, least, most, longest), engine)


def _scan(data: bytes, pos: int, least: int, most: int, longest: int) -> array[int]:
    rows, size, values = list[int](), len(data), _VALUES
    limit = min(size, pos + MAX_BYTES)
    for _row in range(MAX_ROWS):
        if pos >= limit:
            break
        if found := _USUAL(data, pos):
            name, low, middle, high, sequence, upper, header, payload = map(values.__getitem__, found.groups())
            time_ns = low | middle << 14 | high << 28
            time_ns, sequence, start = (time_ns >> 1) ^ -(time_ns & 1), sequence | upper << 7, found.end()
        else:
            try:
                name, time_ns, sequence, header, payload, start = read_numbers(data, pos)
            except (IndexError, ValueError):
                break
        end = start + name + header + payload
        if end > size or name > longest or not least <= sequence <= most:
            break
        rows += (pos, end, sequence, time_ns & HIGHEST, start, start + name, header, header + payload, 1)
        pos, least = end, sequence + 1
    return array("Q", rows)


class EntryScanner(EntryParser):
    """Takes the frames of a file, and returns its messages in batches, and each other entry by itself.

    Sequences rise within a batch. The caller checks the order of the batches.
    """

    def __init__(self, engine: Engine, keep: int = MAX_CONTENT) -> None:
        super().__init__(keep=keep)
        self._engine = engine
        #: The frames that are not parsed completely. Their ends count from the start of the file.
        self._sources: list[Source] = []
        self._decoded = 0

    def scan(self, frame: Frame) -> t.Iterator[Batch | Entry]:
        """Raises the errors of `feed` and of S2."""
        content = self._engine.decode(frame)
        self._decoded += len(content)
        self._sources = [one for one in self._sources if one.end > self.offset]
        self._sources += Source.of(self._decoded, frame, content)
        return self.parse(content, self._messages)

    def _messages(self, data: bytes, pos: int) -> tuple[Batch, int]:
        if not (batch := scan_entries(data, pos, self._engine)):
            return batch, pos
        sources = [one._replace(end=one.end - self.offset) for one in self._sources]
        return dataclasses.replace(batch, sources=sources), batch.rows[END - COLUMNS]

    def bounds(self, batch: Batch) -> t.Iterator[Entry]:
        """The first and the last message of the current batch, without their content."""
        for index in sorted({0, len(batch) - 1}):
            one = batch.spans(((index, index + 1),))
            yield Entry(one.subjects[0], one.times[0], one.first, 0, 0, None, None, self.offset + one.rows[START])


class SnapshotScanner(EntryScanner):
    """Also checks that the entries form a snapshot. `order` has seen the first and the last message of each batch."""

    def __init__(self, engine: Engine, *, whole: bool = False) -> None:
        super().__init__(engine, MOST_CONSUMER)
        self.order = EntryOrder(whole)

    def batches(self, frame: Frame) -> t.Iterator[Batch]:
        """Raises FormatError."""
        for one in self.scan(frame):
            for entry in self.bounds(one) if isinstance(one, Batch) else (one,):
                self.order.accept(entry)
            if isinstance(one, Batch):
                yield one

    def read(self, path: Data, stop: Stop = None, allowed: Allowance | None = None) -> t.Iterator[Batch]:
        """Return the messages of a file, and compare every checksum. Raises FormatError and OSError."""
        for frame in frames_of(path, stop, allowed):
            yield from self.batches(frame)
        if stop is None or not stop():
            self.finish()


def _batch_of(data: bytes, engine: Engine) -> Batch:
    rows, pos = array("Q"), 0
    while pos < len(data):
        found = scan_entries(data, pos, engine).rows
        if not found:
            raise FormatError("v2_entry_invalid", "a message has out-of-range values")
        rows, pos = rows + found, found[END - COLUMNS]
    return Batch(data, rows, engine)


def batch_of(messages: t.Iterable[Message], engine: Engine = PYTHON) -> Batch:
    """Return these messages, whose sequences must rise."""
    listed = list(messages)
    return _batch_of(b"".join(encode_messages(listed) if listed else ()), engine)


def as_entries(batch: Batch, offset: int = 0, old: bytes = b"", new: bytes = b"") -> Batch:
    """Return the messages as V2 entries, with sequences higher by `offset`.

    Every subject must start with `old`, which `new` replaces.
    """
    engine = batch.engine
    if not batch or (batch.block is None and not offset and old == new):
        return batch
    if not engine.kernels or batch.last + offset > MAX_SEQUENCE:
        sequences, subjects = (
            [one + offset for one in batch.sequences],
            [new + one[len(old) :] for one in batch.subjects],
        )
        return _batch_of(b"".join(encode_columns(sequences, batch.times, subjects, *batch.contents())), engine)
    out = engine.buffer(batch.extent + len(batch) * (_MAX_NUMBERS + len(new)))
    rows = batch.rows[:]
    engine.run("to_entries", batch.data, rows, len(batch), batch.trailer, offset, len(old), new, len(new), out)
    return Batch(out, rows, engine)
