# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Times as servers, results and files write them."""

from __future__ import annotations

import datetime
import functools
import re
import time
from collections.abc import Mapping
from typing import Any

#: Go's zero time, which servers write for "no message yet".
ZERO = "0001-01-01T00:00:00Z"
SECOND = 10**9
#: Seconds by which the clocks of two hosts may differ without a warning.
MAX_SKEW = 2.0
# Python itself takes 99 minutes in an offset, and from 3.14 on the hour 24.
_CLOCK = r"(?:[01]\d|2[0-3]):[0-5]\d"
_FORM = re.compile(rf"(\d{{4}}-\d\d-\d\d[T ]{_CLOCK}(?::\d\d)?)(?:\.(\d+))?(Z|[+-]{_CLOCK})", re.ASCII)
_SHORT = {"started_at": "started", "finished_at": "finished", "set_finished_at": "set_finished"}
#: Ansible has these names too, at the top of a task's result.
ANSIBLES = ("started", "finished")
#: The action plugin sets this environment variable for a module that runs with async.
ASYNC = "NATSOPS_ASYNC"


# ------------------------------------------------------------
# Read and write RFC 3339. A datetime has only microseconds, so times of messages are nanoseconds since 1970.


def _parse(text: str, *, strict: bool) -> tuple[datetime.datetime, str]:
    """The whole seconds, and the digits of the fraction."""
    match = _FORM.fullmatch(text)
    whole, fraction, zone = match.groups("") if match else ("", "", "")
    if not whole or (strict and (len(whole) < 19 or whole[10] != "T" or len(fraction) > 9)):
        raise ValueError(f"invalid timestamp: {text!r}")
    try:
        # Before Python 3.11, fromisoformat reads neither Z nor most fractions.
        return datetime.datetime.fromisoformat(whole + ("+00:00" if zone == "Z" else zone)), fraction
    except ValueError as exc:
        raise ValueError(f"invalid timestamp: {text!r}: {exc}") from None


@functools.lru_cache(maxsize=64)  # the checks of one stream read the same few times again and again
def parse_ns(text: str) -> int:
    """Read a time as servers write it. Go's zero time is 0. Raises ValueError."""
    moment, fraction = _parse(text, strict=True)
    return 0 if text.startswith(ZERO[:-1]) else int(moment.timestamp()) * SECOND + int(fraction.ljust(9, "0"))


# The times of a stream come again in each answer about it, and in its files.
@functools.lru_cache(2048)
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


def time_text(at: int) -> str:
    """A time in results. It is not rounded, because it could then lie outside of its range."""
    return format_time(at, 9 if at % 1000 else 6)


def format_ns(time_ns: int) -> str:
    """Write a time as servers do: 0, and a number outside the calendar, is Go's zero time."""
    try:
        return format_time(time_ns) if time_ns else ZERO
    except (ValueError, OverflowError, OSError):
        return ZERO


def up_to_microsecond(time_ns: int) -> int:
    """Round a time up, so that programs with less precise times can name it."""
    return time_ns + -time_ns % 1000


def now(digits: int = 6) -> str:
    """Write the present time."""
    return format_time(time.time_ns(), digits)


# ------------------------------------------------------------
# Times have two names in results and files: `started` since 0.1.0, and `started_at` since 1.0.0.


def with_both_names(values: Mapping[str, Any]) -> dict[str, Any]:
    """The values, with each time under both names. Either one may be given."""
    found = dict(values)
    for long, short in _SHORT.items():
        if long in values:
            found[short] = values[long]
        elif short in values:
            found[long] = values[short]
    return found


def with_long_names(values: Mapping[str, Any]) -> dict[str, Any]:
    """The values, with each time only under its long name."""
    return {name: value for name, value in with_both_names(values).items() if name not in _SHORT.values()}


def clock_offset(stamp: str, sent: int, read: int) -> int:
    """Nanoseconds that a server's clock is now ahead of this host's: the least that a response proves.

    `stamp`: the time in the response. `sent`, `read`: the monotonic times of the exchange. Raises ValueError.
    """
    before = time.monotonic_ns()
    ahead = parse_ns(stamp) - time.time_ns()
    return max(ahead + before - read, min(0, ahead + time.monotonic_ns() - sent))
