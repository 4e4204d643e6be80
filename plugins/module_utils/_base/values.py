# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Lists, times, durations and sizes as people type them: one parser for each.

Each takes the name of the option, and raises InputError with that name, the cause and the remedy.
"""

from __future__ import annotations

import dataclasses
import datetime
import re
import typing as t
from decimal import Decimal

from .choices import InputError
from .times import SECOND, parse_datetime

#: The largest number that a server can keep.
MOST = (1 << 63) - 1


def _text(value: object) -> str:
    """With plain single spaces: text that was copied from a page has others."""
    return " ".join(str(value).split())


# ------------------------------------------------------------
# Lists

_BETWEEN = re.compile(r"[,\r\n]|;(?=\s|$)")
# `-e name=[A,B]` gives a text. Without a comma or quotes, brackets are a glob.
_IN_BRACKETS = re.compile(r"\[((?:[^][]*[,'\"][^][]*)?)\]")
_MAILBOX = re.compile(r"""(?:"[^"]*"|\([^()]*\)|[^,;\r\n])+""")


def entries(text: str) -> list[str]:
    """The entries of a list that is written as one text: with commas, semicolons or lines between them."""
    inner = _IN_BRACKETS.fullmatch(text.strip())
    parts = (part.strip() for part in _BETWEEN.split(inner[1] if inner else text))
    return [part for part in (part.strip("'\"") if inner else part for part in parts) if part]


def mail_addresses(given: t.Iterable[str], option: str) -> list[str]:
    """One entry for each recipient. Python's mail library would drop all after a semicolon or a space."""
    found: list[str] = []
    for part in map(str.strip, _MAILBOX.findall(",".join(given))):
        words = part.split()
        bare = re.sub(r'"[^"]*"|\([^()]*\)', "", part)
        if all("@" in word and not set(word) & set('"(') for word in words):
            found += words
        elif len(re.sub(r".*?<", "", bare, count=1).split("@")) > 2:
            raise InputError(f"{option}: {part!r} contains several addresses. Separate them with commas.")
        else:
            found.append(part)
    return found


# ------------------------------------------------------------
# Times

_MONTHS = ("jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec")
_MONTH = rf"(?P<month>{'|'.join(_MONTHS)})[a-z]*"
_CLOCK = r"(?P<hour>\d\d?):(?P<minute>\d\d)(?::(?P<second>\d\d)(?:[.,](?P<fraction>\d+))?)?(?: ?(?P<half>[ap])m\b)?"
_DAY = r"(?P<year>\d{4})[-/](?P<month>\d\d?)[-/](?P<day>\d\d?)"
_ZONE = r" ?(?P<zone>[-+a-z].*)?"
_TIMES = (
    # systemd begins with the day of the week.
    rf"(?:(?:mon|tue|wed|thu|fri|sat|sun) )?{_DAY}(?:t|,? ){_CLOCK}{_ZONE}",
    # The name of a set.
    rf"(?P<year>\d{{4}})(?P<month>\d\d)(?P<day>\d\d)t(?P<hour>\d\d)(?P<minute>\d\d)(?P<second>\d\d)?{_ZONE}",
    # What `date` prints, and the heads of mail and HTTP.
    rf"[a-z]{{3}} {_MONTH} (?P<day>\d\d?) {_CLOCK} (?:(?P<zone>\S+) )?(?P<year>\d{{4}})",
    rf"(?:[a-z]{{3}},? )?(?P<day>\d\d?) {_MONTH} (?P<year>\d{{4}}),? {_CLOCK}{_ZONE}",
)
# Go prints the name of the zone after its offset.
_OFFSET = r"z|utc|gmt|(?:utc|gmt)?(?P<sign>[-+])(?P<hours>\d\d?)(?::?(?P<minutes>\d\d))?(?: [a-z]+| [-+]\d+)?"
_A_TIME = "2026-11-22T10:15:00Z or 2026-11-22 11:15 +01:00"


def moment(value: object, option: str) -> int:
    """Nanoseconds since 1970. A time needs its zone: the controller, the host and the person may each have another."""
    text, lead = _text(value).lower(), f"{option}: {str(value)!r} is not a valid time"
    match = next(filter(None, (re.fullmatch(form, text, re.ASCII) for form in _TIMES)), None)
    if match is None:
        cause = ": it has no time of day" if re.fullmatch(rf"{_DAY}|\d{{8}}", text) else ""
        if re.match(r"\d\d?[./-]\d\d?[./-]\d", text):
            cause = ": the order of day and month is ambiguous"
        raise InputError(f"{lead}{cause}. Specify the date, time and time zone, as in {_A_TIME}.")
    parts = match.groupdict("")
    zone = re.fullmatch(_OFFSET, parts["zone"], re.ASCII)
    if zone is None:
        cause = f"{parts['zone'].upper()} is neither UTC nor an offset" if parts["zone"] else "it has no time zone"
        raise InputError(f"{lead}: {cause}. Specify the time zone, as in {_A_TIME}.")
    month = _MONTHS.index(parts["month"]) + 1 if parts["month"] in _MONTHS else parts["month"]
    day = f"{parts['year']}-{month:0>2}-{parts['day']:0>2}"
    hour = int(parts["hour"])
    if parts.get("half"):
        if not 1 <= hour <= 12:
            raise InputError(f"{lead}: with AM or PM, the hour is from 1 to 12. Use a value such as {_A_TIME}.")
        hour = hour % 12 + 12 * (parts["half"] == "p")
    clock = f"{hour:02}:{parts['minute']}:{parts['second']:0>2}"
    offset = f"{zone['sign']}{zone['hours']:0>2}:{zone['minutes'] or '00'}" if zone["sign"] else "Z"
    try:
        whole = parse_datetime(f"{day}T{clock}{offset}").astimezone(datetime.timezone.utc)
    except (ValueError, OverflowError):
        raise InputError(f"{lead}: the date, time or offset is out of range. Use a value such as {_A_TIME}.") from None
    return int(whole.timestamp()) * SECOND + int(parts.get("fraction", "")[:9].ljust(9, "0"))


def looks_like_time(digits: str) -> bool:
    """Whether a number may be meant as a time: a date without dashes, or the seconds since 1970 of these years."""
    return bool(re.fullmatch(r"20\d\d(?:0[1-9]|1[0-2])[0-3]\d(?:\d{4}|\d{6})?|1[5-9]\d{8}(?:\d{3})*", digits))


# ------------------------------------------------------------
# Durations

DAY = 86400 * SECOND
#: Nanoseconds by unit. Outside a calendar, a month and a year are as long as for the nats command line.
UNITS = {
    "ns": 1,
    "us": 1_000,
    "ms": 1_000_000,
    "s": SECOND,
    "m": 60 * SECOND,
    "min": 60 * SECOND,
    "h": 3600 * SECOND,
    "d": DAY,
    "w": 7 * DAY,
    "mo": 30 * DAY,
    "y": 365 * DAY,
}
_WORDS = {
    **dict.fromkeys(("\u00b5s", "\u03bcs"), "us"),
    **dict.fromkeys(("sec", "secs", "second", "seconds"), "s"),
    **dict.fromkeys(("mins", "minute", "minutes"), "min"),
    **dict.fromkeys(("hr", "hrs", "hour", "hours"), "h"),
    **dict.fromkeys(("day", "days"), "d"),
    **dict.fromkeys(("week", "weeks"), "w"),
    **dict.fromkeys(("month", "months"), "mo"),
    **dict.fromkeys(("year", "years"), "y"),
}
_NUMBER = r"[0-9]{1,30}(?:\.[0-9]{1,30})?"
_PART = re.compile(rf"({_NUMBER}) ?([^\W\d_]+) ?")
_A_DURATION = "Use a value such as 30s, 10min, 1h30min, 7d or 6mo."


def _parts(value: object, option: str) -> list[tuple[Decimal, str]]:
    """The numbers of a duration, each with its unit."""
    text = _text(value)
    parts = _PART.findall(text) if re.fullmatch(f"(?:{_PART.pattern})+", text) else []
    if any(unit == "M" for _number, unit in parts):
        raise InputError(f"{option}: the M in {text!r} is ambiguous. Use min for minutes or mo for months.")
    found = [(Decimal(number), _WORDS.get(unit.lower(), unit.lower())) for number, unit in parts]
    if not found or any(unit not in UNITS for _number, unit in found):
        raise InputError(f"{option}: {str(value)!r} is not a valid duration. {_A_DURATION}")
    return found


def duration(value: object, option: str) -> int:
    """Nanoseconds. A number without a unit is seconds."""
    text = _text(value)
    parts = [(Decimal(text), "s")] if re.fullmatch(_NUMBER, text) else _parts(value, option)
    return int(sum(number * UNITS[own] for number, own in parts))


@dataclasses.dataclass(frozen=True)
class Period:
    """A duration in a calendar: whole months, and the rest in nanoseconds. `warning`: about a bare m; else empty."""

    months: int
    rest: int
    warning: str = ""


def period(value: object, option: str) -> Period:
    """A duration that counts years and months by the calendar. Here a bare m means months, as it does for restic."""
    parts, text = _parts(value, option), _text(value)
    units = [unit for _number, unit in parts]
    if "m" in units and (set(units[: units.index("m")]) - {"y"} or set(units) - {"y", "m", "w", "d", "h"}):
        raise InputError(f"{option}: the m in {text!r} is ambiguous. Use min for minutes or mo for months.")
    lengths = {"y": 12, "mo": 1, "m": 1}
    months = sum(number * lengths[unit] for number, unit in parts if unit in lengths)
    if months % 1:
        raise InputError(
            f"{option}: {text!r} includes a fraction of a month, but months differ in length. Specify it in days."
        )
    rest = sum(number * UNITS[unit] for number, unit in parts if unit not in lengths)
    warning = f"{option}: the m in {text!r} is interpreted as months. Use mo for months or min for minutes."
    return Period(int(months), int(rest), warning if "m" in units else "")


# ------------------------------------------------------------
# Sizes and large numbers

#: Bytes by unit. As in the nats command line and in Ansible, 10G and 10GB mean the same as 10GiB.
SIZES = {"K": 1 << 10, "M": 1 << 20, "G": 1 << 30, "T": 1 << 40}
_SIZE = re.compile(r"([0-9]{1,30}(?:[.,][0-9]{1,30})?) ?(?:([KMGT])i?B?|B|bytes?)?", re.IGNORECASE | re.ASCII)
# One point may as well begin a fraction.
_GROUPED = re.compile(r"[1-9][0-9]{0,2}(?:([, _'])[0-9]{3}(?:\1[0-9]{3})*|(?:\.[0-9]{3}){2,})")


def whole_number(value: object, option: str) -> int | None:
    """A number that may have its thousands in groups, such as 500,000. Nothing if it is no whole number."""
    text = _text(value)
    # YAML reads 500.000 as the number 500.0.
    if (isinstance(value, float) and 1 <= value < 1000) or re.fullmatch(r"[1-9][0-9]{0,2}\.[0-9]{3}", text):
        raise InputError(
            f"{option}: the dot in {text} is a decimal point, not a thousands separator. Use an integer such as 500000."
        )
    if _GROUPED.fullmatch(text):
        return int(re.sub(r"\D", "", text))
    whole = re.fullmatch(r"(-?[0-9]{1,30})(?:\.0+)?", text)
    return int(whole[1]) if whole else None


def size(value: object, option: str) -> int:
    """Bytes; -1 for no limit."""
    number, match = whole_number(value, option), _SIZE.fullmatch(_text(value))
    if number is not None and number >= -1:
        return number
    if match is None:
        raise InputError(
            f"{option}: {str(value)!r} is not a valid size. Use a number of bytes, or a value such as 512KiB or 10GiB."
        )
    if not match[2] and (number := whole_number(match[1], option)) is not None:
        return number
    if re.fullmatch(r"[1-9]\d{0,2},\d{3}", match[1]):
        raise InputError(
            f"{option}: the comma in {match[0]!r} could be a decimal or thousands separator. Use a value such as "
            "1.5GiB or 1500MiB."
        )
    return int(Decimal(match[1].replace(",", ".")) * SIZES.get((match[2] or "").upper(), 1))
