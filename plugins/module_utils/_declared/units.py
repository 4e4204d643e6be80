# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Durations, sizes and times as people declare them, and as the server keeps them.

A duration is `10m`, `1h30m`, `7d` or a number of seconds; the server keeps nanoseconds. A size is `10GiB` or a
number of bytes. As in the `nats` command line and in Ansible, `10G` and `10GB` mean the same as `10GiB`.
"""

from __future__ import annotations

import re
import typing as t
from decimal import Decimal

from .._base.times import format_ns, parse_ns
from .._nats.errors import OptionsError

_SECOND = 1_000_000_000
_DURATIONS = {
    "ns": 1,
    "us": 1_000,
    "µs": 1_000,
    "ms": 1_000_000,
    "s": _SECOND,
    "m": 60 * _SECOND,
    "h": 3600 * _SECOND,
    "d": 86400 * _SECOND,
    "w": 7 * 86400 * _SECOND,
    "y": 365 * 86400 * _SECOND,
}
_DURATION = re.compile(r"(?:(\d+(?:\.\d+)?)(ns|us|µs|ms|s|m|h|d|w|y))")
_SIZE = re.compile(r"(\d+(?:\.\d+)?) ?(?:([KMGT])i?B?|B)?", re.IGNORECASE)
_SIZES = {"K": 1 << 10, "M": 1 << 20, "G": 1 << 30, "T": 1 << 40}
#: The largest number that the server can keep.
_MOST = (1 << 63) - 1


def duration(value: t.Any, option: str) -> int:
    """Nanoseconds. Zero and -1 mean none. Raises OptionsError."""
    text = str(value).strip()
    if text in ("-1", ""):
        return 0
    if re.fullmatch(r"\d+(\.\d+)?", text):
        text += "s"
    if not text or re.fullmatch(f"(?:{_DURATION.pattern})+", text) is None:
        raise OptionsError(f"{option}: {value!r} is not a duration. Write one such as 30s, 10m, 1h30m or 7d.")
    found = int(sum((Decimal(number) * _DURATIONS[unit] for number, unit in _DURATION.findall(text)), Decimal()))
    return _fitting(found, value, option)


def size(value: t.Any, option: str) -> int:
    """Bytes. `-1` means no limit. Raises OptionsError."""
    text = str(value).strip()
    if text == "-1":
        return -1
    match = _SIZE.fullmatch(text)
    if match is None:
        raise OptionsError(f"{option}: {value!r} is not a size. Write one such as 512KiB, 10GiB, or a number of bytes.")
    return _fitting(int(Decimal(match[1]) * _SIZES.get((match[2] or "").upper(), 1)), value, option)


def _fitting(number: int, value: t.Any, option: str) -> int:
    if number > _MOST:
        raise OptionsError(f"{option}: {value!r} is more than a server can keep.")
    return number


def as_duration(nanoseconds: int) -> str | int:
    """The shortest text that `duration` reads back as the same number, such as `1h30m`. Zero stays a number."""
    if nanoseconds <= 0:
        return 0
    parts, left = [], nanoseconds
    for unit in ("d", "h", "m", "s", "ms", "us", "ns"):
        number, left = divmod(left, _DURATIONS[unit])
        if number:
            parts.append(f"{number}{unit}")
    return "".join(parts)


def as_size(number: int) -> str | int:
    """The shortest text that `size` reads back as the same number, such as `10GiB`."""
    for unit in "TGMK":
        if number > 0 and number % _SIZES[unit] == 0:
            return f"{number // _SIZES[unit]}{unit}iB"
    return number


def instant(value: t.Any, option: str) -> str:
    """An RFC 3339 time in UTC, the same for every way to write a moment. Raises OptionsError."""
    try:
        return format_ns(parse_ns(str(value).strip().replace(" ", "T", 1)))
    except ValueError:
        raise OptionsError(f"{option}: {value!r} is not a time. Write one such as 2026-11-22T10:15:00Z.") from None
