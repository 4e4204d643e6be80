# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Durations, sizes and times of a declaration as the server keeps them, and back as the shortest text."""

from __future__ import annotations

import re
import typing as t

from .._base import values
from .._base.choices import InputError
from .._base.times import SECOND, ZERO, format_ns
from .errors import OptionsError

_MILLISECOND = values.UNITS["ms"]
#: As seconds, this is more than three years.
_SUSPECT = 100 * _MILLISECOND


def duration(value: t.Any, option: str, *, deletes: bool = False) -> int:
    """Nanoseconds. Zero and -1 mean none. Raises OptionsError.

    A number is seconds, unless it looks like the nanoseconds of the JetStream API. `deletes`: a server deletes
    something after this time, so a number that can be either is the longer time.
    """
    number = bare_number(value)
    if is_nanoseconds(number):
        return _fitting(values.duration, f"{number}ns", option)
    if is_ambiguous(number) and not deletes:
        return number
    return 0 if str(value).strip() in ("-1", "") else _fitting(values.duration, value, option)


def is_ambiguous(value: t.Any) -> bool:
    """Whether a number without a unit can be years in seconds, or whole milliseconds in nanoseconds."""
    number = bare_number(value)
    return number >= _SUSPECT and is_milliseconds(number) and not is_nanoseconds(number)


def bare_number(value: t.Any) -> int:
    """The value if it is a whole number without a unit, else 0."""
    text = str(value).strip()
    return int(text) if re.fullmatch("[0-9]{1,30}", text) else 0


def is_nanoseconds(value: t.Any) -> bool:
    """Whether it is a number that no server could keep as seconds: more than 292 years."""
    return bare_number(value) * SECOND > values.MOST


def is_milliseconds(number: int) -> bool:
    """Whether these nanoseconds are whole milliseconds. The seconds of days and years hardly ever look like that."""
    return number > 0 and not number % _MILLISECOND


def size(value: t.Any, option: str) -> int:
    """Bytes. `-1` means no limit. Raises OptionsError."""
    return _fitting(values.size, value, option)


def _read(parser: t.Callable[[t.Any, str], int], value: t.Any, option: str) -> int:
    try:
        return parser(value, option)
    except InputError as exc:
        raise OptionsError(str(exc)) from None


def _fitting(parser: t.Callable[[t.Any, str], int], value: t.Any, option: str) -> int:
    number = _read(parser, value, option)
    if number > values.MOST:
        raise OptionsError(f"{option}: {value!r} exceeds the largest value that the server supports.")
    return number


def as_duration(nanoseconds: int) -> str | int:
    """The shortest text that `duration` reads back as the same number, such as `1h30m`. Zero stays a number."""
    if nanoseconds <= 0:
        return 0
    parts, left = [], nanoseconds
    for unit in ("d", "h", "m", "s", "ms", "us", "ns"):
        number, left = divmod(left, values.UNITS[unit])
        if number:
            parts.append(f"{number}{unit}")
    return "".join(parts)


def as_size(number: int) -> str | int:
    """The shortest text that `size` reads back as the same number, such as `10GiB`."""
    for unit in "TGMK":
        if number > 0 and number % values.SIZES[unit] == 0:
            return f"{number // values.SIZES[unit]}{unit}iB"
    return number


def instant(value: t.Any, option: str) -> str:
    """An RFC 3339 time in UTC, the same for every way to write a moment. Raises OptionsError."""
    time_ns = _read(values.moment, value, option)
    return format_ns(0 if str(value).startswith(ZERO[:-1]) else time_ns)
