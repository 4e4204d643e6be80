# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Read and write RFC 3339. A datetime has only microseconds, so times of messages are nanoseconds since 1970."""

from __future__ import annotations

import datetime
import re
import time

#: Go's zero time, which servers write for "no message yet".
ZERO = "0001-01-01T00:00:00Z"
SECOND = 10**9
_FORM = re.compile(r"(\d{4}-\d\d-\d\d[T ]\d\d:\d\d(?::\d\d)?)(?:\.(\d+))?(Z|[+-]\d\d:\d\d)", re.ASCII)


def _parse(text: str, *, strict: bool) -> tuple[datetime.datetime, str]:
    """The whole seconds, and the digits of the fraction."""
    match = _FORM.fullmatch(text)
    whole, fraction, zone = match.groups("") if match else ("", "", "")
    if not whole or (strict and (len(whole) < 19 or whole[10] != "T" or len(fraction) > 9)):
        raise ValueError(f"not a time: {text!r}")
    # Before Python 3.11, fromisoformat reads neither Z nor most fractions.
    return datetime.datetime.fromisoformat(whole + ("+00:00" if zone == "Z" else zone)), fraction


def parse_ns(text: str) -> int:
    """Read a time as servers write it. Go's zero time is 0. Raises ValueError."""
    moment, fraction = _parse(text, strict=True)
    return 0 if text.startswith(ZERO[:-1]) else int(moment.timestamp()) * SECOND + int(fraction.ljust(9, "0"))


def parse_datetime(text: str) -> datetime.datetime:
    """Read a time, also as people type it: with a space for the T, or without seconds. Raises ValueError."""
    moment, fraction = _parse(text, strict=False)
    return moment.replace(microsecond=int(fraction[:6].ljust(6, "0")))


def format_time(time_ns: int, digits: int | None = None) -> str:
    """Write a time in UTC. Without digits, its fraction has no trailing zeros, as Go writes it."""
    seconds, rest = divmod(time_ns, SECOND)
    whole = datetime.datetime.fromtimestamp(seconds, datetime.timezone.utc).isoformat()[:19]
    fraction = f"{rest:09d}".rstrip("0") if digits is None else f"{rest:09d}"[:digits]
    return f"{whole}.{fraction}Z" if fraction else f"{whole}Z"


def format_ns(time_ns: int) -> str:
    """Write a time as servers do: 0, and a number outside the calendar, is Go's zero time."""
    try:
        return format_time(time_ns) if time_ns else ZERO
    except (ValueError, OverflowError, OSError):
        return ZERO


def now(digits: int = 6) -> str:
    """Write the present time."""
    return format_time(time.time_ns(), digits)
