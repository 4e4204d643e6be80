# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A batch of messages: decoded bytes of a snapshot, and a table that locates each message in them.

Every operation on a backup's messages works on batches. Kernels or built-in functions process whole columns, so only
the messages that need a decision of their own become objects.
"""

from __future__ import annotations

import bisect
import dataclasses
import functools
import itertools
import operator
import re
import threading
import typing as t
from array import array

from .check.engine import Engine
from .codec.frame_writer import Source
from .codec.kernels import (
    COLUMNS,
    CONTENT,
    END,
    HASH_SIZE,
    HEADER,
    SEQUENCE,
    START,
    SUBJECT,
    SUBJECT_END,
    SUBJECT_SLOTS,
    TIME,
)
from .codec.s2 import Buffer
from .ranges import Ranges
from .removal import stored_size
from .v2.reader import Message, subject_text

#: A scan ends after so many messages, or with the first one beyond so many bytes.
MAX_ROWS, MAX_BYTES = 16384, 2 * 1024 * 1024
# A chain can have a million tiny batches, so each thread reuses its table.
_local = threading.local()
_RUN = re.compile(b"\x01+")


class Totals(t.NamedTuple):
    """Of a batch. `plain`: bytes of subjects, headers and payloads. `largest`: bytes without the subject, sequence."""

    messages: int
    plain: int
    with_headers: int
    largest: tuple[int, int]

    def size(self, *, in_memory: bool = False) -> int:
        """Bytes as a server counts them."""
        return stored_size(self.messages, self.plain, self.with_headers, in_memory=in_memory)


@dataclasses.dataclass(frozen=True, eq=False)
class Batch:
    """Messages by rising sequence. `rows` has the columns of `kernels.py` for each.

    `block`: the number of the V1 block that `data` is; None for V2 entries. `stream`: the name in its checksums.
    """

    data: bytes
    rows: array[int]
    engine: Engine
    sources: t.Sequence[Source] = ()
    block: int | None = None
    stream: str = ""

    def __len__(self) -> int:
        return len(self.rows) // COLUMNS

    def column(self, number: int) -> array[int]:
        return self.rows[number::COLUMNS]

    @property
    def first(self) -> int:
        """The lowest sequence. There must be one."""
        return self.rows[SEQUENCE]

    @property
    def last(self) -> int:
        """The highest sequence. There must be one."""
        return self.rows[SEQUENCE - COLUMNS]

    @property
    def trailer(self) -> int:
        """Bytes after each payload."""
        return 0 if self.block is None else HASH_SIZE

    @property
    def extent(self) -> int:
        """Bytes of `data` from the first message to the end of the last. There must be one."""
        return self.rows[END - COLUMNS] - self.rows[START]

    @functools.cached_property
    def sequences(self) -> list[int]:
        return self.column(SEQUENCE).tolist()

    @functools.cached_property
    def ranges(self) -> Ranges:
        """The sequences. Raises ValueError unless they rise."""
        if self and self.engine.kernels:
            firsts, lasts = (array("Q", bytes(8 * len(self))) for _ends in range(2))
            found = self.engine.run("runs", self.rows, len(self), firsts, lasts)
            if found >= 0:
                return Ranges.of_ends(firsts[:found], lasts[:found])
        return Ranges.of(self.sequences)

    @property
    def times(self) -> array[int]:
        return array("q", self.column(TIME).tobytes())

    @functools.cached_property
    def subjects(self) -> list[bytes]:
        data = self.data
        if self and self.engine.kernels:
            found = bytes(self._gathered(SUBJECT, SUBJECT_END, self._sums[0] + len(self), 1)[:-1]).split(b"\0")
            if len(found) == len(self):  # unless a subject has such a byte
                return found
        return [data[start:end] for start, end in zip(self.column(SUBJECT), self.column(SUBJECT_END))]

    def distinct_subjects(self) -> set[bytes]:
        """The set of `subjects`, without an object for each message."""
        if not self.engine.kernels:
            return set(self.subjects)
        seen, flags = array("q", bytes(8 * SUBJECT_SLOTS)), array("B", bytes(len(self)))
        self.engine.run("mark_new_subjects", self.data, self.rows, len(self), seen, flags)
        return set(self.where(flags.tobytes()).subjects)

    def contents(self) -> tuple[list[bytes], list[bytes]]:
        """The header blocks and the payloads."""
        data, ends = self.data, [end - self.trailer for end in self.column(END)]
        starts = list(map(operator.sub, ends, self.column(CONTENT)))
        bodies = list(map(operator.add, starts, self.column(HEADER)))
        return [data[at:end] for at, end in zip(starts, bodies)], [data[at:end] for at, end in zip(bodies, ends)]

    def _gathered(self, begin: int, end: int, room: int, gap: int = 0) -> memoryview:
        out = self.engine.buffer(room)
        return memoryview(out)[: self.engine.run("gather", self.data, self.rows, len(self), begin, end, gap, out)]

    @functools.cached_property
    def _sums(self) -> tuple[int, ...]:
        """The results of `kernels.add_up`."""
        if self.engine.kernels:
            out = array("q", (0, 0, 0))
            largest = self.engine.run("add_up", self.rows, len(self), out)
            return (*out, largest)
        sizes, names = self.column(CONTENT).tolist(), sum(self.column(SUBJECT_END)) - sum(self.column(SUBJECT))
        return names, sum(sizes), len(self) - self.column(HEADER).count(0), sizes.index(max(sizes))

    def totals(self) -> Totals:
        names, contents, with_headers, index = self._sums if self else (0, 0, 0, 0)
        largest = (self.rows[index * COLUMNS + CONTENT], self.stamp(index)[0]) if contents else (0, 0)
        return Totals(len(self), names + contents, with_headers, largest)

    def messages(self, payloads: bool = True) -> t.Iterator[Message]:
        """Without `payloads`, a payload that is not empty is None."""
        data, trailer = self.data, self.trailer
        columns = (self.sequences, self.times, self.subjects, *map(self.column, (END, CONTENT, HEADER)))
        for sequence, time_ns, subject, end, content, header in zip(*columns):
            start, size = end - trailer - content, content - header
            payload = data[start + header : start + content] if payloads or not size else None
            yield Message(sequence, time_ns, subject_text(subject), data[start : start + header], size, payload)

    def stamp(self, index: int) -> tuple[int, int]:
        """The sequence and the time of one message."""
        time_ns = self.rows[index * COLUMNS + TIME]
        return self.rows[index * COLUMNS + SEQUENCE], time_ns - (time_ns >> 63 << 64)

    def may_have_header(self, *names: bytes) -> bool:
        """False only if no message has a header whose name starts with one of these, in any case."""
        if not self.totals().with_headers:
            return False
        text = self.data[self.rows[START] : self.rows[END - COLUMNS]].lower()
        return any(name.lower() in text for name in names)

    def spans(self, spans: t.Iterable[tuple[int, int]]) -> Batch:
        """The messages in these rising ranges of indexes, whose ends are exclusive."""
        own, rows = self.rows, array("Q")
        for begin, end in spans:
            rows += own[begin * COLUMNS : end * COLUMNS]
        return self if len(rows) == len(own) else dataclasses.replace(self, rows=rows)

    def where(self, flags: t.Iterable[int]) -> Batch:
        """The messages whose flag is True."""
        marks = flags if isinstance(flags, bytes) else bytes(iter(flags))
        if len(marks) != len(self) or 0 not in marks or not self.engine.kernels:
            return self.spans(map(re.Match.span, _RUN.finditer(marks)))
        rows = self.rows[:]
        del rows[self.engine.run("compact", rows, len(self), marks) * COLUMNS :]
        return dataclasses.replace(self, rows=rows)

    def between(self, first: int, last: int) -> Batch:
        """The messages from one sequence to another."""
        if not self or (first <= self.first and self.last <= last):
            return self
        return self.spans(((bisect.bisect_left(self.sequences, first), bisect.bisect_right(self.sequences, last)),))

    def during(self, since_ns: int | None, until_ns: int | None) -> Batch:
        """The messages from one time to another; None is no limit. Times need not rise."""
        batch = self
        if batch and since_ns is not None and min(batch.times) < since_ns:
            batch = batch.where(map(since_ns.__le__, batch.times))
        if batch and until_ns is not None and max(batch.times) > until_ns:
            batch = batch.where(map(until_ns.__ge__, batch.times))
        return batch

    def among(self, wanted: Ranges) -> Batch:
        """The messages with these sequences."""
        return self._by_ranges(wanted, inside=True)

    def without(self, unwanted: Ranges) -> Batch:
        """The messages with other sequences."""
        return self._by_ranges(unwanted, inside=False)

    def dropping(self, goes: t.Callable[[Message], bool], doubtful: Batch) -> Batch:
        """Without those of the `doubtful` messages for which `goes` is true. It sees them in order."""
        return self.without(Ranges.of(one.sequence for one in doubtful.messages() if goes(one)))

    def _by_ranges(self, ranges: Ranges, *, inside: bool) -> Batch:
        firsts, lasts = (ranges.between(self.first, self.last) if self else Ranges()).ends
        if not firsts or (firsts[0], lasts[0]) == (self.first, self.last):
            return self if bool(firsts) == inside else self.spans(())
        if self.engine.kernels:
            flags = array("B", bytes(len(self)))
            self.engine.run("mark", self.rows, len(self), firsts, lasts, len(firsts), inside, flags)
            return self.where(flags.tobytes())
        begins = map(bisect.bisect_left, itertools.repeat(self.sequences), firsts)
        ends = map(bisect.bisect_right, itertools.repeat(self.sequences), lasts)
        return self.spans(zip(begins, ends) if inside else zip((0, *ends), (*begins, len(self))))

    def with_subjects(self, subjects: t.Collection[bytes]) -> Batch:
        return self.where(map(subjects.__contains__, self.subjects) if subjects else ())

    def pieces(self) -> t.Iterator[tuple[Buffer, Source | None]]:
        """The messages as they are encoded in `data`. A piece comes with the frame that ends where it does, if any."""
        if not self:
            return
        starts, ends, view = self.column(START), self.column(END), memoryview(self.data)
        if starts[1:] != ends[:-1]:
            if self.engine.kernels:
                yield self._gathered(START, END, self.extent), None
            else:
                yield b"".join([view[start:end] for start, end in zip(starts, ends)]), None
            return
        pos = starts[0]
        for source in self.sources:
            if pos < source.end <= ends[-1]:
                yield view[pos : source.end], source
                pos = source.end
        yield view[pos : ends[-1]], None


def scanned(engine: Engine, kernel: str, data: bytes, pos: int, *arguments: int | array[int]) -> array[int]:
    """The rows that a scanning kernel finds from a position on. Empty without kernels."""
    if not engine.kernels:
        return array("Q")
    if not hasattr(_local, "table"):
        _local.table = array("Q", bytes(8 * COLUMNS * MAX_ROWS))
    table: array[int] = _local.table
    capacity = min(MAX_ROWS, len(table) // COLUMNS)
    return table[: COLUMNS * engine.run(kernel, data, pos, len(data), pos + MAX_BYTES, table, capacity, *arguments)]


def messages_of(batches: t.Iterable[Batch], payloads: bool = True) -> t.Iterator[Message]:
    return itertools.chain.from_iterable(batch.messages(payloads) for batch in batches)


def sequences_of(batches: t.Iterable[Batch]) -> Ranges:
    return Ranges.chained(batch.ranges for batch in batches)


def up_to(batches: t.Iterable[Batch], last: int) -> t.Iterator[Batch]:
    """The messages up to a sequence. Nothing is read beyond the first later message."""
    for batch in batches:
        if part := batch.between(0, last):
            yield part
        if batch.last > last:
            return
