# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The inner loops for numba to compile. A kernel takes integers and pointers, returns an integer and raises nothing.

Compiled code checks no index. So the kernels that parse compare each position with the sizes that they get, and the
others take only rows that a scan has produced.
"""

from __future__ import annotations

from typing import Any, Callable

#: Of headers and payload in a V2 entry. Servers store messages up to 32 MiB.
MAX_CONTENT = 1 << 26
#: Kernels compute with signed integers. Plain Python handles the entries with higher sequences.
MAX_SEQUENCE = (1 << 56) - 1
#: The row of a message. START, END, SUBJECT and SUBJECT_END are positions. HEADER is the size of the headers, and
#: CONTENT that of headers and payload, which end at END or at the checksum. IS_MESSAGE is 0 for other V1 records.
START, END, SEQUENCE, TIME, SUBJECT, SUBJECT_END, HEADER, CONTENT, IS_MESSAGE, COLUMNS = range(10)
#: Of a V1 record: the length, sequence, time and size of the subject; the checksum; limits for its length.
HEAD_SIZE, HASH_SIZE = 22, 8
MIN_RECORD, MAX_RECORD = HEAD_SIZE + HASH_SIZE, 32 * 1024 * 1024
#: The size of the hash table of `mark_new_subjects`. A power of two.
SUBJECT_SLOTS = 4096


def copy(src: Any, start: int, out: Any, at: int, length: int) -> None:
    """The compiler replaces this with memmove, which takes a few instructions for a constant length."""
    for index, value in enumerate([src[start + index] for index in range(length)]):
        out[at + index] = value


def byte(data: Any, pos: int) -> Any:
    """Return a byte as a number with a sign. numba would compute without one."""
    return data[pos] & 0xFF


def load(data: Any, pos: int, size: int) -> int:
    value = 0
    for index in range(size):
        value |= byte(data, pos + index) << (8 * index)
    return value


def store(out: Any, at: int, value: int, size: int) -> None:
    for index in range(size):
        out[at + index] = (value >> (8 * index)) & 0xFF


def varint(data: Any, pos: int, end: int, bits: int) -> tuple[int, int]:
    """Return a number and the position after it, which is beyond end if it is cut off or has more bits."""
    value = shift = 0
    while pos < end and shift < bits:
        part = byte(data, pos)
        value |= (part & 0x7F) << shift
        pos += 1
        shift += 7
        if part < 0x80:
            return value, pos
    return 0, end + 1


def store_varint(out: Any, at: int, value: int) -> int:
    while value >> 7:
        out[at] = value & 0x7F | 0x80
        value = (value >> 7) & 0x1FFFFFFFFFFFFFF
        at += 1
    out[at] = value
    return at + 1


def decode_tags(src: Any, pos: int, end: int, out: Any, wanted: int) -> int:  # noqa: C901 - one loop, for the compiler
    """Decode src from pos to end into out. Return 0 if that gives exactly wanted bytes, else 1."""
    done = 0
    offset = 0
    while done < wanted:
        if pos >= end:
            return 1
        tag = byte(src, pos)
        kind = tag & 3
        if kind == 0:
            length = (tag >> 2) + 1
            pos += 1
            if length > 60:
                extra = length - 60
                if pos + extra > end:
                    return 1
                length = 1 + load(src, pos, extra)
                pos += extra
            if pos + length > end or done + length > wanted:
                return 1
            if length <= 32 and pos + 32 <= end and done + 32 <= wanted:
                copy(src, pos, out, done, 32)
            else:
                copy(src, pos, out, done, length)
            pos += length
            done += length
            continue
        if kind == 1:
            if pos + 2 > end:
                return 1
            near = (tag & 0xE0) << 3 | byte(src, pos + 1)
            length = ((tag >> 2) & 7) + 4
            pos += 2
            if near:
                offset = near
            elif length > 8:
                extra = length - 8
                if pos + extra > end:
                    return 1
                length = (8 if extra == 1 else 260 if extra == 2 else 65540) + load(src, pos, extra)
                pos += extra
        elif kind == 2:
            if pos + 3 > end:
                return 1
            length = (tag >> 2) + 1
            offset = byte(src, pos + 1) | byte(src, pos + 2) << 8
            pos += 3
        else:
            if pos + 5 > end:
                return 1
            length = (tag >> 2) + 1
            offset = load(src, pos + 1, 4)
            pos += 5
        if offset <= 0 or offset > done or done + length > wanted:
            return 1
        if length <= 32 and length <= offset and done + 32 <= wanted:
            copy(out, done - offset, out, done, 32)
            done += length
            continue
        # A copy that overlaps its source repeats a pattern, which doubles with each step.
        start = done - offset
        while length:
            step = min(done - start, length)
            copy(out, start, out, done, step)
            done += step
            length -= step
    return 0 if pos == end else 1


def entries(
    data: Any, pos: int, end: int, limit: int, rows: Any, capacity: int, least: int, most: int, longest: int
) -> int:
    """`v2.scanner.scan_entries` for the entries that begin before limit. Return the number of rows."""
    count = 0
    while pos < limit and count < capacity:
        name, at = varint(data, pos, end, 28)
        time, at = varint(data, at, end, 63)
        sequence, at = varint(data, at, end, 56)
        header, at = varint(data, at, end, 28)
        payload, at = varint(data, at, end, 28)
        after = at + name + header + payload
        if after > end or name > longest or header + payload > MAX_CONTENT or not least <= sequence <= most or time & 1:
            break
        row = count * COLUMNS
        rows[row + START], rows[row + END], rows[row + SEQUENCE], rows[row + TIME] = pos, after, sequence, time >> 1
        rows[row + SUBJECT], rows[row + SUBJECT_END] = at, at + name
        rows[row + HEADER], rows[row + CONTENT], rows[row + IS_MESSAGE] = header, header + payload, 1
        pos, least, count = after, sequence + 1, count + 1
    return count


def records(data: Any, pos: int, end: int, limit: int, rows: Any, capacity: int, last: Any) -> int:
    """The same for `v1.blocks.Block.records`. last: holds the highest sequence so far."""
    count = 0
    while pos < limit and count < capacity and pos + MIN_RECORD <= end:
        flagged, sequence = load(data, pos, 4), load(data, pos + 4, 8)
        length, subject_end = flagged & 0x7FFFFFFF, pos + HEAD_SIZE + load(data, pos + 20, 2)
        content = pos + length - HASH_SIZE - subject_end - 4 * (flagged >> 31)
        if content < 0 or length > MAX_RECORD or pos + length > end:
            break
        is_message = last[0] < sequence < 1 << 62
        header = load(data, subject_end, 4) if is_message and flagged >> 31 else 0
        if header > content:
            break
        if last[0] < sequence & 0x7FFFFFFFFFFFFFFF < 1 << 62:
            last[0] = sequence & 0x7FFFFFFFFFFFFFFF
        row = count * COLUMNS
        rows[row + START], rows[row + END], rows[row + SEQUENCE] = pos, pos + length, sequence
        rows[row + TIME], rows[row + SUBJECT], rows[row + SUBJECT_END] = (
            load(data, pos + 12, 8),
            pos + HEAD_SIZE,
            subject_end,
        )
        rows[row + HEADER], rows[row + CONTENT], rows[row + IS_MESSAGE] = header, content, is_message
        pos, count = pos + length, count + 1
    return count


def to_entries(
    data: Any, rows: Any, count: int, trailer: int, offset: int, cut: int, prefix: Any, size: int, out: Any
) -> int:
    """`v2.scanner.as_entries`: prefix replaces the first cut bytes of each subject. The rows then describe out."""
    at = 0
    for index in range(count):
        row = index * COLUMNS
        subject, time, content = rows[row + SUBJECT] + cut, rows[row + TIME], rows[row + CONTENT]
        name = rows[row + SUBJECT_END] - subject if subject < rows[row + SUBJECT_END] else 0
        rows[row + START] = at
        rows[row + SEQUENCE] += offset
        at = store_varint(out, at, name + size)
        at = store_varint(out, at, (time << 1) ^ (time >> 63))
        at = store_varint(out, at, rows[row + SEQUENCE])
        at = store_varint(out, at, rows[row + HEADER])
        at = store_varint(out, at, content - rows[row + HEADER])
        copy(prefix, 0, out, at, size)
        copy(data, subject, out, at + size, name)
        copy(data, rows[row + END] - trailer - content, out, at + size + name, content)
        rows[row + SUBJECT], rows[row + SUBJECT_END] = at, at + size + name
        at += size + name + content
        rows[row + END] = at
    return at


def to_records(data: Any, rows: Any, count: int, trailer: int, out: Any) -> int:
    """Encode messages as V1 records without checksums. Return their size, or -1 if one is too large for a record."""
    at = 0
    for index in range(count):
        row = index * COLUMNS
        name, header, content = rows[row + SUBJECT_END] - rows[row + SUBJECT], rows[row + HEADER], rows[row + CONTENT]
        body = at + HEAD_SIZE + name + (4 if header else 0)
        if name >> 16:
            return -1
        store(out, at, (body + content + HASH_SIZE - at) | (1 << 31 if header else 0), 4)
        store(out, at + 4, rows[row + SEQUENCE], 8)
        store(out, at + 12, rows[row + TIME], 8)
        store(out, at + 20, name, 2)
        copy(data, rows[row + SUBJECT], out, at + HEAD_SIZE, name)
        if header:
            store(out, body - 4, header, 4)
        copy(data, rows[row + END] - trailer - content, out, body, content)
        at = body + content + HASH_SIZE
    return at


def mark(rows: Any, count: int, firsts: Any, lasts: Any, ranges: int, inside: int, flags: Any) -> int:
    """Set each row's flag to inside if its sequence is in one of the ranges, and to the opposite if not."""
    at = 0
    for index in range(count):
        sequence = rows[index * COLUMNS + SEQUENCE]
        while at < ranges and lasts[at] < sequence:
            at += 1
        flags[index] = inside if at < ranges and firsts[at] <= sequence else 1 - inside
    return 0


def mark_new_subjects(data: Any, rows: Any, count: int, seen: Any, flags: Any) -> int:
    """Flag the first row of each subject, and some later ones. seen: SUBJECT_SLOTS zeros, for rows by subject hash."""
    for index in range(count):
        start, end = rows[index * COLUMNS + SUBJECT], rows[index * COLUMNS + SUBJECT_END]
        slot = 0
        for pos in range(start, end):
            slot = (slot * 31 + byte(data, pos)) & (SUBJECT_SLOTS - 1)
        other = (seen[slot] - 1) * COLUMNS
        is_new = other < 0 or rows[other + SUBJECT_END] - rows[other + SUBJECT] != end - start
        for step in range(0 if is_new else end - start):
            is_new |= data[start + step] != data[rows[other + SUBJECT] + step]
        flags[index], seen[slot] = is_new, index + 1
    return 0


def runs(rows: Any, count: int, firsts: Any, lasts: Any) -> int:
    """Find the runs of consecutive sequences. Return their number, or -1 unless the sequences rise."""
    found = last = 0
    for index in range(count):
        sequence = rows[index * COLUMNS + SEQUENCE]
        if sequence <= last:
            return -1
        if not found or sequence - last > 1:
            firsts[found] = sequence
            found += 1
        lasts[found - 1] = last = sequence
    return found


def compact(rows: Any, count: int, flags: Any) -> int:
    """Move the rows with a flag to the front, and return their number."""
    kept = 0
    for index in range(count):
        if flags[index]:
            copy(rows, index * COLUMNS, rows, kept * COLUMNS, COLUMNS)
            kept += 1
    return kept


def gather(data: Any, rows: Any, count: int, begin: int, end: int, gap: int, out: Any) -> int:
    """Join the bytes between the positions in two columns, and leave a gap after each part. Return their size."""
    at = 0
    for index in range(count):
        start = rows[index * COLUMNS + begin]
        size = rows[index * COLUMNS + end] - start
        copy(data, start, out, at, size)
        at += size + gap
    return at


def add_up(rows: Any, count: int, out: Any) -> int:
    """Add the sizes of subjects and of contents to out, and the rows with headers. Return the first largest row."""
    largest = 0
    for index in range(count):
        row = index * COLUMNS
        out[0] += rows[row + SUBJECT_END] - rows[row + SUBJECT]
        out[1] += rows[row + CONTENT]
        out[2] += rows[row + HEADER] > 0
        if rows[row + CONTENT] > rows[largest * COLUMNS + CONTENT]:
            largest = index
    return largest


def skip_subjects(data: Any, end: int, version: int, left: Any) -> int:
    """Skip up to left[0] complete subjects of a V1 index, and count that down. Return the position after them.

    This kernel is also its own plain version.
    """
    pos = 0
    while left[0]:
        size, at = varint(data, pos, end, 28)
        if size:
            total, at = varint(data, at + size, end, 63)
            at = varint(data, at, end, 63)[1]
            if total > 1 or version >= 4:
                at = varint(data, at, end, 63)[1]
        if at > end:
            break
        pos = at
        left[0] -= 1
    return pos


#: The functions that the kernels call, and the kernels with their arguments as in `compiler.SIGNATURES`.
HELPERS = (byte, load, store, varint, store_varint)
KERNELS: dict[Callable[..., int], str] = {
    decode_tags: "BnnBn",
    entries: "Bnnnqnnnn",
    records: "Bnnnqnq",
    to_entries: "BqnnnnBnB",
    to_records: "BqnnB",
    mark: "QnQQnnB",
    mark_new_subjects: "BqnqB",
    runs: "qnqq",
    compact: "qnB",
    gather: "BqnnnnB",
    add_up: "qnq",
    skip_subjects: "Bnnq",
}
