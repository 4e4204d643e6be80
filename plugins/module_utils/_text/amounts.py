# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Format numbers, sizes, durations and lists of names for people."""

from __future__ import annotations

import typing as t


def count(number: int, noun: str) -> str:
    """Return a number with its noun, for example C(1 stream) or C(48,211 messages)."""
    return f"{number:,} {noun}{'' if number == 1 else 's'}"


def is_or_are(number: int) -> str:
    """The verb after a count."""
    return "is" if number == 1 else "are"


def size(number: float) -> str:
    """Format bytes, for example C(512 B) or C(1.2 GiB)."""
    for unit in ("B", "KiB", "MiB", "GiB"):
        if number < 1024:
            return f"{number:.0f} {unit}" if unit == "B" or number >= 100 else f"{number:.1f} {unit}"
        number /= 1024
    return f"{number:,.1f} TiB"


def duration(seconds: float) -> str:
    """Format seconds, for example C(0.4 s), C(8 s), C(3 min), C(2 h 5 min) or C(4 days)."""
    if seconds < 100:
        return f"{seconds:.1f} s" if seconds < 10 else f"{seconds:.0f} s"
    minutes = round(seconds / 60)
    if minutes < 100:
        return f"{minutes} min"
    hours, minutes = divmod(minutes, 60)
    if hours < 48:
        return f"{hours} h {minutes} min" if minutes else f"{hours} h"
    return f"{hours // 24} days"


def listing(names: t.Iterable[str], most: int = 8) -> str:
    """Join names for a sentence. After C(most) names, say how many more there are."""
    every = list(names)
    return ", ".join(every[:most]) + (f" and {len(every) - most} more" if len(every) > most else "")


def sequences(pairs: t.Iterable[t.Sequence[int]]) -> str:
    """Ranges for a sentence, for example C(sequence 3, sequences 7 to 9)."""
    return listing(
        (f"sequence {first}" if first == last else f"sequences {first} to {last}" for first, last in pairs), 5
    )


def and_more(number: int) -> str:
    """The end of a sentence that names only the first of several; empty if C(number) is 0."""
    return f" (and {number} more)" if number > 0 else ""


def moment(time: str) -> str:
    """A time for a sentence: an RFC 3339 time in UTC without its fraction, for example C(2026-11-22 10:15:00 UTC)."""
    return f"{time[:19].replace('T', ' ')} UTC" if time.endswith("Z") else time


def streams_or_consumers(number: int) -> str:
    """Return a count of both, for example C(1 stream or consumer)."""
    return "1 stream or consumer" if number == 1 else f"{number:,} streams or consumers"
