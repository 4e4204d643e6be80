# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Count messages without creating objects for them. A full check spends most of its time here."""

from __future__ import annotations

import base64
import hashlib
import re
from dataclasses import dataclass, field
from typing import Any

from ..codec.highway import RecordSpan
from ..errors import FormatError
from ..v1.blocks import MIN_RECORD
from ..v1.index import BlockIndex
from ..v1.reader import HAS_HEADER, MAX_RECORD, RECORD_HEAD, TOMBSTONE
from ..v2.reader import read_numbers

#: Maximum number of subjects that are counted. With more, a check only says that there are more.
MOST_SUBJECTS = 100_000
MOST_SUBJECT = 65535
_MOST_CONTENT = 1 << 26
# The five numbers before an entry's content. Each is a varint of a possible size; the time has no group.
_NUMBERS = re.compile(
    rb"([\x80-\xff]{0,2}[\x00-\x7f])(?:[\x80-\xff]{0,8}[\x00-\x7f]|[\x80-\xff]{9}[\x00\x01])"
    rb"([\x80-\xff]{0,9}[\x00-\x7f])([\x80-\xff]{0,3}[\x00-\x7f])([\x80-\xff]{0,3}[\x00-\x7f])"
)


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

    def hashed(self) -> Tally:
        """Return the same tally with a hash of 8 bytes for each subject."""
        if self.subjects is not None:
            self.subjects = {hashlib.blake2b(subject, digest_size=8).digest() for subject in self.subjects}
        return self

    def _cap(self) -> None:
        if self.subjects is not None and len(self.subjects) > MOST_SUBJECTS:
            self.subjects = None

    def to_json(self) -> dict[str, Any]:
        """Return a JSON-like value for another process, with hashed subjects."""
        subjects = None if self.subjects is None else base64.b64encode(b"".join(sorted(self.subjects))).decode()
        return {**vars(self), "subjects": subjects}

    @classmethod
    def from_json(cls, content: dict[str, Any]) -> Tally:
        packed = content["subjects"]
        subjects = None
        if packed is not None:
            hashes = base64.b64decode(packed)
            subjects = {hashes[at : at + 8] for at in range(0, len(hashes), 8)}
        pairs = {key: tuple(content[key]) if content[key] else None for key in ("first", "last")}
        return cls(**{**content, **pairs, "largest": tuple(content["largest"]), "subjects": subjects})


def _number(text: bytes) -> int:
    value = shift = 0
    for byte in text:
        value |= (byte & 0x7F) << shift
        shift += 7
    return value


class _Numbers(dict[bytes, int]):
    """A table of varints of up to two bytes, by their encoding."""

    def __missing__(self, text: bytes) -> int:
        value = _number(text)
        if len(text) <= 2:
            self[text] = value
        return value


_KNOWN = _Numbers()


def scan_entries(data: bytes, pos: int, least: int, most: int, tally: Tally) -> tuple[int, bool]:
    """Count the V2 messages in data from pos on. Return (position after the last whole entry, is it the end marker).

    least, most: limits of the sequences. Raises FormatError v2_entry_invalid and v2_sequence.
    """
    match, known = _NUMBERS.match, _KNOWN
    end, count, size_all, plain = len(data), 0, 0, 0
    subjects = tally.subjects
    begin = pos
    last_pos = -1
    largest, largest_at = tally.largest
    try:
        while pos < end:
            found = match(data, pos)
            if found is None:
                _explain(data, pos)
                break
            name_text, sequence_text, header_text, payload_text = found.groups()
            sequence = 0
            shift = 0
            for byte in sequence_text:
                sequence |= (byte & 0x7F) << shift
                shift += 7
            name_size, header, content = known[name_text], known[header_text], known[payload_text]
            start = found.end()
            content += header
            if name_size > MOST_SUBJECT or content > _MOST_CONTENT:
                raise FormatError("v2_entry_invalid", "an entry exceeds the maximum message size", str(pos))
            stop = start + name_size + content
            if stop > end:
                break
            if not least <= sequence <= most:
                if not sequence and start - pos == 5 and stop == start and data[pos:start] == bytes(5):
                    return start, True
                message = f"found sequence {sequence}, expected {least} to {most}"
                raise FormatError("v2_sequence", message, str(pos))
            least = sequence + 1
            if subjects is not None:
                subjects.add(data[start : start + name_size])
            size_all += name_size + content + (34 if header else 30)
            plain += name_size + content
            if content > largest:
                largest, largest_at = content, sequence
            if last_pos < 0:
                begin = pos
            last_pos = pos
            count += 1
            pos = stop
        return pos, False
    finally:
        if count:
            first, last = sequence_and_time(data, begin), sequence_and_time(data, last_pos)
            tally.add(Tally(count, size_all, plain, first, last, (largest, largest_at), set()))


def sequence_and_time(data: bytes, pos: int) -> tuple[int, int]:
    _name, time_ns, sequence, _header, _payload, _pos = read_numbers(data, pos)
    return sequence, time_ns


def _explain(data: bytes, pos: int) -> None:
    """Raise an error for invalid numbers. Return if they are only cut off."""
    try:
        read_numbers(data, pos)
    except IndexError:
        return
    except ValueError as error:
        raise FormatError("v2_entry_invalid", f"an entry declares {error}", str(pos)) from None
    raise FormatError("v2_entry_invalid", "an entry exceeds the maximum message size", str(pos))


def scan_records(
    data: bytes,
    least: int,
    index: BlockIndex | None,
    tally: Tally,
    first_seq: int = 0,
    spans: list[RecordSpan] | None = None,
) -> int:
    """Count the messages of a V1 message block. Return the highest stored sequence.

    least: the lowest possible sequence. index: the block's part of the index; without it, all messages count that are
    not erased. places: receives the positions. Raises FormatError v1_record_invalid and v1_sequence.
    """
    unpack, pos, end = RECORD_HEAD.unpack_from, 0, len(data)
    last, subjects = least - 1, tally.subjects
    count = size_all = plain = 0
    first_at = last_at = None
    largest, largest_at = tally.largest
    while pos < end:
        if end - pos < MIN_RECORD:
            raise FormatError("v1_record_invalid", f"the block ends {end - pos} bytes into a record", str(pos))
        length, sequence, time_ns, subject_size = unpack(data, pos)
        with_header = length & HAS_HEADER
        length &= ~HAS_HEADER
        stop = pos + length
        content = length - MIN_RECORD - subject_size - (4 if with_header else 0)
        if content < 0 or length > MAX_RECORD or stop > end:
            raise FormatError("v1_record_invalid", f"invalid record length {length}", str(pos))
        if sequence >= TOMBSTONE or (index is not None and (sequence < first_seq or not index.holds(sequence))):
            pass  # a tombstone, or an erased or deleted message
        elif sequence <= last:
            if sequence:
                raise FormatError("v1_sequence", f"sequence {sequence} is out of order after {last}", str(pos))
        else:
            if with_header:
                start = pos + RECORD_HEAD.size + subject_size
                if int.from_bytes(data[start : start + 4], "little") > content:
                    raise FormatError("v1_record_invalid", "the headers are longer than their record", str(pos))
            if spans is not None:
                spans.append(RecordSpan(sequence, pos, length, subject_size, bool(with_header)))
            last = sequence
            last_at = sequence, time_ns
            first_at = first_at or last_at
            if subjects is not None:
                subjects.add(data[pos + RECORD_HEAD.size : pos + RECORD_HEAD.size + subject_size])
            if content > largest:
                largest, largest_at = content, sequence
            count += 1
            size_all += length
            plain += content + subject_size
        pos = stop
    tally.add(Tally(count, size_all, plain, first_at, last_at, (largest, largest_at), set()))
    return last
