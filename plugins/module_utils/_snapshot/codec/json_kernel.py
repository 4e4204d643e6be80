# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""`_snapshot/json_lines.py` for numba to compile. See `kernels.py` for the rules."""

from __future__ import annotations

from typing import Any, Callable

from .kernels import COLUMNS, CONTENT, END, HEADER, SEQUENCE, SUBJECT, SUBJECT_END, TIME, byte, copy

#: Compiled code has no strings, so it gets all its text in one argument.
TEXT = (
    b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/0123456789abcdefbtn-fr"
    b'{"subject":,"seq":,"hdrs":","data":","time":"0000-00-00T00:00:00.,"text":'
)
_HEX, _SHORT = TEXT.index(b"0123456789abcdef"), TEXT.index(b"btn-fr") - 8
_SUBJECT, _SEQ, _HDRS, _DATA, _TIME, _TEXT = (
    TEXT.index(name) for name in (b'{"subject', b',"seq', b',"hdrs', b',"data', b',"time', b',"text')
)
_QUOTE, _BACKSLASH, _ZERO, _SECOND = 0x22, 0x5C, 0x30, 10**9
#: A line has at most so many bytes, and so many more for each byte of its subject, headers and payload.
LINE, GROWTH = 128, 8


def store_digits(out: Any, at: int, value: int, count: int) -> None:
    for index in range(count):
        out[at + count - 1 - index] = _ZERO + value % 10
        value //= 10


def store_base64(data: Any, pos: int, end: int, text: Any, out: Any, at: int) -> int:
    """With the closing quote. Like the following helpers, it returns the position after what it has written."""
    while pos + 3 <= end:
        bits = byte(data, pos) << 16 | byte(data, pos + 1) << 8 | byte(data, pos + 2)
        for index in range(4):
            out[at + index] = text[bits >> (18 - 6 * index) & 63]
        pos, at = pos + 3, at + 4
    if pos < end:
        bits = byte(data, pos) << 16 | (byte(data, pos + 1) << 8 if pos + 1 < end else 0)
        for index in range(4):
            out[at + index] = text[bits >> (18 - 6 * index) & 63] if index <= end - pos else 0x3D
        at += 4
    out[at] = _QUOTE
    return at + 1


def code_point(data: Any, pos: int, end: int) -> tuple[int, int]:
    """Return a character of several UTF-8 bytes and their number, which is 0 if they are invalid."""
    first = byte(data, pos)
    size = 2 if first < 0xE0 else 3 if first < 0xF0 else 4
    if not 0xC2 <= first <= 0xF4 or pos + size > end:
        return 0, 0
    code = first & 0x7F >> size
    for index in range(1, size):
        if byte(data, pos + index) & 0xC0 != 0x80:
            return 0, 0
        code = code << 6 | byte(data, pos + index) & 0x3F
    too_long = code < (0x80 if size == 2 else 0x800 if size == 3 else 0x10000)
    return (0, 0) if too_long or 0xD800 <= code <= 0xDFFF or code > 0x10FFFF else (code, size)


def store_string(data: Any, pos: int, end: int, text: Any, out: Any, at: int) -> int:
    """Return -1 unless the bytes are UTF-8."""
    out[at] = _QUOTE
    at += 1
    while pos < end:
        code, size = byte(data, pos), 1
        if 0x20 <= code < 0x80:
            out[at] = _BACKSLASH
            at += int(code == _QUOTE) + int(code == _BACKSLASH)
            out[at] = code
            pos, at = pos + 1, at + 1
            continue
        if code >= 0x80:
            code, size = code_point(data, pos, end)
        if not size:
            return -1
        if 8 <= code <= 13 and code != 11:
            out[at], out[at + 1] = _BACKSLASH, text[_SHORT + code]
            at += 2
        elif code < 0x20 or code == 0x85 or 0x2028 <= code <= 0x2029:
            out[at], out[at + 1] = _BACKSLASH, 0x75
            for index in range(4):
                out[at + 2 + index] = text[_HEX + (code >> (12 - 4 * index) & 15)]
            at += 6
        else:
            copy(data, pos, out, at, size)
            at += size
        pos += size
    out[at] = _QUOTE
    return at + 1


def store_time(time: int, text: Any, out: Any, at: int) -> int:
    """The whole field. The calendar counts from 1 March of the year 0, so that a leap day ends its year."""
    copy(text, _TIME, out, at, 29)
    at += 9
    seconds, days = time // _SECOND % 86400, time // _SECOND // 86400 + 719468
    day = days % 146097
    year = (day - day // 1460 + day // 36524 - day // 146096) // 365
    day -= 365 * year + year // 4 - year // 100
    month = (5 * day + 2) // 153
    store_digits(out, at, days // 146097 * 400 + year + (1 if month >= 10 else 0), 4)
    store_digits(out, at + 5, (month + 2) % 12 + 1, 2)
    store_digits(out, at + 8, day - (153 * month + 2) // 5 + 1, 2)
    store_digits(out, at + 11, seconds // 3600, 2)
    store_digits(out, at + 14, seconds // 60 % 60, 2)
    store_digits(out, at + 17, seconds % 60, 2)
    store_digits(out, at + 20, time % _SECOND, 9)
    at += 29
    while out[at - 1] == _ZERO:
        at -= 1
    at -= 0 if time % _SECOND else 1
    out[at], out[at + 1] = 0x5A, _QUOTE
    return at + 2


def to_json_lines(data: Any, rows: Any, count: int, trailer: int, text: Any, out: Any) -> int:
    """Return the size of the lines, or -1 for a subject that is not UTF-8, or for numbers that no server writes."""
    at = 0
    for index in range(count):
        row = index * COLUMNS
        sequence, end = rows[row + SEQUENCE], rows[row + END] - trailer
        header = end - rows[row + CONTENT]
        payload = header + rows[row + HEADER]
        copy(text, _SUBJECT, out, at, 11)
        at = store_string(data, rows[row + SUBJECT], rows[row + SUBJECT_END], text, out, at + 11)
        if at < 0 or not 0 < sequence < _SECOND * _SECOND or rows[row + TIME] <= 0:
            return -1
        digits, power = 1, 10
        while power <= sequence:
            digits, power = digits + 1, power * 10
        copy(text, _SEQ, out, at, 7)
        store_digits(out, at + 7, sequence, digits)
        at += 7 + digits
        if header < payload:
            copy(text, _HDRS, out, at, 9)
            at = store_base64(data, header, payload, text, out, at + 9)
        if payload < end:
            copy(text, _DATA, out, at, 9)
            at = store_base64(data, payload, end, text, out, at + 9)
        at = store_time(rows[row + TIME], text, out, at)
        copy(text, _TEXT, out, at, 8)
        at = max(at, store_string(data, payload, end, text, out, at + 8))
        out[at], out[at + 1] = 0x7D, 0x0A
        at += 2
    return at


HELPERS = (store_digits, store_base64, code_point, store_string, store_time)
KERNELS: dict[Callable[..., int], str] = {to_json_lines: "BqnnBB"}
