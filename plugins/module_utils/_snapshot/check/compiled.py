# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The inner loops, compiled by numba: block decoder, hash of V1 records and count of V2 messages.

If a compiled loop finds a problem, the plain code does the same work again. So results and messages are equal.
"""

from __future__ import annotations

from array import array

from ..codec import kernels, s2
from ..codec.compiling import Loop, address, compiled
from ..codec.crc32c import crc32c, masked
from ..codec.highway import RecordSpan
from ..codec.highway import bad_records as plain_bad_records
from ..codec.kernels import COLUMNS, TOTALS
from ..codec.s2 import COMPRESSED, Frame, raw_length
from ..codec.signing import HASH, compiled_hashes
from .count_messages import Tally, sequence_and_time
from .count_messages import scan_entries as plain_scan_entries

# Number of entries for one call. Their places are returned, so that Python can read the subjects.
_BATCH = 1 << 12
_MOST_SEQUENCE = (1 << 56) - 1


class Loops:
    """The compiled loops, with the arguments of the plain ones."""

    def __init__(self, decode: Loop, entries: Loop) -> None:
        self._decode, self._entries = decode, entries

    def decode(self, frame: Frame) -> bytes:
        """s2.decode_frame."""
        if frame.kind != COMPRESSED:
            return s2.decode_frame(frame)
        payload = bytes(frame.payload)
        size, pos = raw_length(payload)
        # Nobody else has this object yet, so the loop may fill it. That saves a copy of all data.
        data = bytes(size)
        if self._decode(payload, pos, len(payload), data, size):
            return s2.decode_frame(frame)
        return data if masked(crc32c(data)) == frame.crc else s2.decode_frame(frame)

    def bad_records(self, data: bytes, spans: list[RecordSpan], key: tuple[int, ...]) -> list[int]:
        """highway.bad_records."""
        # Compiled at its first use: only V1 snapshots need it.
        hasher = compiled_hashes() if spans else None
        rows = array("q", [number for one in spans for number in (one.start, one.size, one.subject, one.header)])
        found = hasher.hashes(data, rows, key) if hasher else None
        if found is not None:
            stored = b"".join([data[one.start + one.size - HASH : one.start + one.size] for one in spans])
            pairs = () if stored == found else zip(spans, array("Q", stored), array("Q", found))
            # The plain code checks these few records again.
            spans = [span for span, one, other in pairs if one != other]
        return plain_bad_records(data, spans, key)

    def scan_entries(self, data: bytes, pos: int, least: int, most: int, tally: Tally) -> tuple[int, bool]:
        """tally.scan_entries."""
        spans = array("q", bytes(8 * _BATCH * COLUMNS))
        most_here = min(most, _MOST_SEQUENCE)
        while least <= most_here:
            totals = array("q", bytes(8 * TOTALS))
            stop = self._entries(data, pos, len(data), least, most_here, address(spans), _BATCH, address(totals))
            count, content, names, with_header, largest, largest_at = totals[:6]
            if not count:
                break
            rows = spans[: count * COLUMNS]
            first, last = sequence_and_time(data, rows[0]), sequence_and_time(data, rows[-COLUMNS])
            plain = content + names
            subjects = _subjects(data, rows) if tally.subjects is not None else None
            size = plain + 30 * count + 4 * with_header
            tally.add(Tally(count, size, plain, first, last, (largest, largest_at), subjects))
            least, pos = last[0] + 1, stop
            if count < _BATCH:
                break
        # The plain code reads the end, entries that continue in the next segment, and errors.
        return plain_scan_entries(data, pos, least, most, tally)


def _subjects(data: bytes, rows: array[int]) -> set[bytes]:
    by_hash = dict(zip(rows[3::COLUMNS], range(0, len(rows), COLUMNS)))
    return {data[rows[row + 1] : rows[row + 2]] for row in by_hash.values()}


def load() -> Loops | None:
    """Return the loops, or None if numba is missing or does not work with this Python."""
    decode = compiled(kernels.decode_tags, "BnnBn", kernels)
    entries = decode and compiled(kernels.entries, "Bnnnnqnq", kernels)
    return Loops(decode, entries) if decode and entries else None
