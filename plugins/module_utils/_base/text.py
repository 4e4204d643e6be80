# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Text for people: numbers as they read them, what others wrote escaped, and no secrets."""

from __future__ import annotations

import itertools
import re
import typing as t

from .times import SECOND, format_time, parse_ns

# C0, DEL and C1; soft hyphen; marks, embeddings, overrides and isolates of bidirectional text; line separators;
# characters without width; annotations; tags. Surrogates stand for bytes that are not UTF-8, and cannot be encoded.
_UNSEEN = (
    "\x00-\x1f\x7f-\x9f\xad\u061c\u180e\u200b-\u200f\u2028-\u202e\u2060-\u206f\ufeff\ufff9-\ufffb"
    "\ud800-\udfff\U000e0000-\U000e007f"
)
_IN_LINE = re.compile(f"[{_UNSEEN}]")
_IN_TEXT = re.compile(f"(?![\n\t])[{_UNSEEN}]")
_SHORT = {"\n": "\\n", "\r": "\\r", "\t": "\\t"}
_DEEPEST = 64
HIDDEN = "(hidden)"
# A seed is S, a letter for its kind, and base32. A pasted seed may lack a few characters.
_SEED = r"(?<![A-Z0-9])S[ACNOUX][A-Z2-7]{38,}={0,6}"
_JWT = r"eyJ[A-Za-z0-9_-]{8,}\.[A-Za-z0-9_-]{8,}(?:\.[A-Za-z0-9_-]*)?"
# PEM blocks and credentials files: up to the closing line, or to the end of the text if that line is missing.
_BLOCK = r"-{3,} ?BEGIN [A-Z0-9 ]{3,60}-{3,}.*?(?:-{3,} ?END [A-Z0-9 ]{3,60}-{3,}|\Z)"
# Keys of age, which open encrypted backups.
_AGE = r"AGE-(?:SECRET-KEY|PLUGIN)-[A-Z0-9-]{16,}"
_SECRET = re.compile(f"{_BLOCK}|{_JWT}|{_SEED}|{_AGE}", re.DOTALL)


# ------------------------------------------------------------
# Format numbers, sizes, durations and lists of names for people.


def count(number: int, noun: str) -> str:
    """Return a number with its noun, for example `1 stream` or `48,211 messages`."""
    return f"{number:,} {noun}{'' if number == 1 else 's'}"


def count_of(number: int, total: int, noun: str) -> str:
    """Return a part of a total, for example `2 of 5 streams`. The total is omitted if it is the same number."""
    return count(number, noun) if number == total else f"{number:,} of {count(total, noun)}"


def contents(messages: int, consumers: int) -> str:
    """What a stream holds, for example `50 messages, 1 consumer`. No consumers are not worth a word."""
    return count(messages, "message") + (f", {count(consumers, 'consumer')}" if consumers else "")


def is_or_are(number: int) -> str:
    """The verb after a count."""
    return "is" if number == 1 else "are"


def size(number: float) -> str:
    """Format bytes, for example `512 B` or `1.2 GiB`."""
    for unit in ("B", "KiB", "MiB", "GiB"):
        if number < 1024:
            return f"{number:.0f} {unit}" if unit == "B" or number >= 100 else f"{number:.1f} {unit}"
        number /= 1024
    return f"{number:,.1f} TiB"


def duration(seconds: float) -> str:
    """Format seconds, for example `0.4 s`, `8 s`, `3 min`, `2 h 5 min` or `4 days`."""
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
    """Join names for a sentence. After `most` names, say how many more there are."""
    every = list(names)
    return ", ".join(every[:most]) + (f" and {len(every) - most} more" if len(every) > most else "")


def sequences(pairs: t.Iterable[t.Sequence[int]]) -> str:
    """Ranges for a sentence, for example `sequence 3, sequences 7 to 9`."""
    # A bucket can have millions of ranges. Those that are only counted need no text.
    rest = iter(pairs)
    named = [
        f"sequence {one}" if one == last else f"sequences {one} to {last}" for one, last in itertools.islice(rest, 5)
    ]
    return listing([*named, *("" for _pair in rest)], 5)


def and_more(number: int) -> str:
    """The end of a sentence that names only the first of several; empty if `number` is 0."""
    return f" (and {number} more)" if number > 0 else ""


def moment(time: str) -> str:
    """A time for a sentence: an RFC 3339 time in UTC without its fraction, for example `2026-11-22 10:15:00 UTC`.

    Print a recovery point as it is. Without its fraction, it would select the backup before.
    """
    return f"{time[:19].replace('T', ' ')} UTC" if time.endswith("Z") else time


def streams_or_consumers(number: int) -> str:
    """Return a count of both, for example `1 stream or consumer`."""
    return "1 stream or consumer" if number == 1 else f"{number:,} streams or consumers"


# ------------------------------------------------------------
# Escape text that servers, files and users wrote before it is printed.
#
# A terminal obeys control characters. So a printed text must not move the cursor, end a line, change the reading
# direction, or be invisible.


def _escape(match: re.Match[str]) -> str:
    character = match[0]
    code = ord(character)
    if character in _SHORT:
        return _SHORT[character]
    return f"\\x{code:02x}" if code < 0x100 else f"\\u{code:04x}" if code < 0x10000 else f"\\U{code:08x}"


def shown(text: object, *, lines: bool = False) -> str:
    """Return the text with an escape for each character that is invisible or that a terminal obeys.

    `lines` keeps newlines and tabs, for texts of several lines.
    """
    return (_IN_TEXT if lines else _IN_LINE).sub(_escape, str(text))


def each_text(value: t.Any, change: t.Callable[[str], str], depth: int = _DEEPEST) -> t.Any:
    """Return a copy of a JSON-like value. `change` is applied to each string and each key."""
    if isinstance(value, str):
        return change(value)
    if not isinstance(value, (dict, list, tuple)):
        return value
    if depth == 0:
        return "..."
    if isinstance(value, dict):
        return {
            change(key) if isinstance(key, str) else key: each_text(one, change, depth - 1)
            for key, one in value.items()
        }
    return [each_text(one, change, depth - 1) for one in value]


# ------------------------------------------------------------
# Recognise secrets by their form, so that they are never printed.


def without_secrets(text: str) -> str:
    """Replace every seed, JWT, PEM block and age key in a text."""
    return _SECRET.sub(HIDDEN, text)


def secrets_in(value: t.Any) -> set[str]:
    """Return every secret in the strings of a JSON-like value."""
    if isinstance(value, str):
        return {match[0] for match in _SECRET.finditer(value)}
    if isinstance(value, dict):
        return {secret for pair in value.items() for one in pair for secret in secrets_in(one)}
    if isinstance(value, (list, tuple)):
        return {secret for one in value for secret in secrets_in(one)}
    return set()


def time_ranges(ranges: t.Sequence[t.Mapping[str, str]]) -> str:
    """The last of these ranges, which have `from` and `to`, and the number of the others."""
    if not ranges:
        return "none"
    earlier = f" and {count(len(ranges) - 1, 'earlier range')}" if len(ranges) > 1 else ""
    return f"{' to '.join(range_ends(ranges[-1]))}{earlier}"


def range_ends(span: t.Mapping[str, str]) -> tuple[str, str]:
    """The ends of a range in whole seconds that lie within it, so that a restore accepts them. Else exactly."""
    first, last = span["from"], span["to"]
    start = parse_ns(first)
    start += -start % SECOND
    return (moment(format_time(start)), moment(last)) if start <= parse_ns(last) else (first, last)


def window_change(window: t.Mapping[str, t.Sequence[t.Mapping[str, str]]]) -> str:
    """The result `recovery_window` of a prune."""
    before, after = time_ranges(window["before"]), time_ranges(window["after"])
    return after if before == after else f"{after} (before the prune: {before})"
