# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Count the messages of a full check, and check their order."""

from __future__ import annotations

import hashlib
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any

from ..batch import Batch
from ..codec.kernels import COLUMNS, END, START
from ..errors import FormatError
from ..v1.blocks import Block, only_messages, other_records
from ..v1.index import BlockIndex
from ..v1.reader import TOMBSTONE
from ..v2.reader import read_numbers
from ..v2.scanner import scan_entries
from .engine import Engine

#: Maximum number of subjects that are counted. With more, a check only says that there are more.
MOST_SUBJECTS = 100_000
MOST_SUBJECT = 65535
_HASH_SIZE = 64


@dataclass
class Tally:
    """Totals of a run of messages.

    first, last: (sequence, time in ns), or None. size: bytes as a file store counts them. plain: bytes of subjects,
    headers and payloads. largest: (bytes of headers and payload, sequence). subjects: None if there are too many.
    """

    messages: int = 0
    size: int = 0
    plain: int = 0
    first: tuple[int, int] | None = None
    last: tuple[int, int] | None = None
    largest: tuple[int, int] = (0, 0)
    subjects: set[bytes] | None = field(default_factory=set)

    def add(self, other: Tally) -> None:
        """Add the tally of the messages that follow. Its subjects must be hashed, or come from this process."""
        self.messages += other.messages
        self.size += other.size
        self.plain += other.plain
        self.first = self.first or other.first
        self.last = other.last or self.last
        if other.largest[0] > self.largest[0]:
            self.largest = other.largest
        if self.subjects is not None:
            if other.subjects is None:
                self.subjects = None
            else:
                self.subjects |= other.subjects
                self._cap()

    def count(self, batch: Batch) -> None:
        """Add the messages that follow."""
        if batch:
            found, subjects = batch.totals(), None if self.subjects is None else batch.distinct_subjects()
            self.add(
                Tally(len(batch), found.size(), found.plain, batch.stamp(0), batch.stamp(-1), found.largest, subjects)
            )

    def hashed(self) -> Tally:
        """Return the same tally with a hash in place of each long subject. Hashing all would take much longer."""
        if self.subjects is not None:
            long = [subject for subject in self.subjects if len(subject) >= _HASH_SIZE]
            self.subjects.difference_update(long)
            self.subjects.update([hashlib.sha512(subject).digest() for subject in long])
        return self

    def _cap(self) -> None:
        if self.subjects is not None and len(self.subjects) > MOST_SUBJECTS:
            self.subjects = None

    def to_json(self) -> dict[str, Any]:
        """Return a JSON-like value for another process, with hashed subjects."""
        subjects = None if self.subjects is None else [subject.decode("latin-1") for subject in self.subjects]
        return {**vars(self), "subjects": subjects}

    @classmethod
    def from_json(cls, content: dict[str, Any]) -> Tally:
        packed = content["subjects"]
        subjects = None if packed is None else {subject.encode("latin-1") for subject in packed}
        pairs = {key: tuple(content[key]) if content[key] else None for key in ("first", "last")}
        return cls(**{**content, **pairs, "largest": tuple(content["largest"]), "subjects": subjects})


def count_entries(data: bytes, pos: int, least: int, most: int, tally: Tally, engine: Engine) -> tuple[int, bool]:
    """Count the V2 messages in data from pos on. Return (position after the last whole entry, is it the end marker).

    least, most: limits of the sequences. Raises FormatError v2_entry_invalid and v2_sequence.
    """
    while batch := scan_entries(data, pos, engine, least, most, MOST_SUBJECT):
        tally.count(batch)
        pos, least = batch.rows[END - COLUMNS], batch.last + 1
    try:
        name, _time, sequence, header, payload, start = read_numbers(data, pos)
    except IndexError:
        return pos, False
    except ValueError as error:
        raise FormatError("v2_entry_invalid", f"an entry declares {error}", str(pos)) from None
    if name > MOST_SUBJECT:
        raise FormatError("v2_entry_invalid", "an entry exceeds the maximum message size", str(pos))
    if start + name + header + payload > len(data):
        return pos, False
    if data[pos:start] == bytes(5):
        return start, True
    raise FormatError("v2_sequence", f"found sequence {sequence}, expected {least} to {most}", str(pos))


def count_records(block: Block, index: BlockIndex | None, first_seq: int, tally: Tally) -> Iterator[Batch]:
    """Count and return the messages of a V1 block. Raises FormatError v1_record_invalid and v1_sequence.

    index: the block's part of the index; without it, all messages count that are not erased.
    """
    for records in block.records():
        batch = index.live(only_messages(records), first_seq) if index else only_messages(records)
        last, others = tally.last[0] if tally.last else 0, other_records(records)
        misplaced = [(batch.first, batch.rows[START])] if batch and batch.first <= last else []
        for sequence, pos in (*misplaced, *zip(others.sequences, others.column(START))):
            if 0 < sequence < TOMBSTONE and (index is None or (sequence >= first_seq and index.holds(sequence))):
                last = max((last, *(one for one, start in zip(batch.sequences, batch.column(START)) if start < pos)))
                raise block.invalid(f"sequence {sequence} is out of order after {last}", pos, "v1_sequence")
        tally.count(batch)
        yield batch
