# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""JSON from servers and files: parsed at a bounded cost, and checked for its types and its version."""

from __future__ import annotations

import datetime
import functools
import json
import math
import re
from collections.abc import Mapping
from typing import Any, Callable, NoReturn

from . import times

Shape = Callable[[Any, str], None]
_SHOWN = 80
#: No document of a server or of this collection is nested deeper. Recursive code can handle this depth.
MOST_DEPTH = 64
#: A number of 64 bits has at most twenty digits.
MOST_DIGITS = 20
#: The default limit for `cost`, in bytes.
MOST_COST = 96 * 1024 * 1024
_OTHER = bytes(byte for byte in range(256) if byte not in b"[]{}")
_DIGITS = bytes.maketrans(b"123456789", b"000000000")
_PIECE = 256 * 1024
# An escaped surrogate. Encoding the result shows whether its other half is missing.
_SURROGATE = re.compile(r"\\u[dD][89a-fA-F]")
# Minimum memory of a value, a name, and an object or list, without their text.
_VALUE, _NAME, _HOLDER = 36, 50, 64
_SHARED_NAMES = 512
_shared = functools.lru_cache(_SHARED_NAMES)(str)
VERSION = 1


# ------------------------------------------------------------
# Check the types of values from servers and files. A shape is a function, and `check` runs it.


class ShapeError(ValueError):
    """A value has the wrong type, or is missing (`expected` is None). `field` is a path like `consumers[3].name`."""

    def __init__(self, field: str, value: Any, expected: str | None) -> None:
        shown = f"{value!r:.{_SHOWN}}" if not isinstance(value, (dict, list)) else f"a {type(value).__name__}"
        found = "missing" if expected is None else f"{shown}, not {expected}"
        super().__init__(f"{field or 'the document'} is {found}")
        self.field = field


def check(value: Any, shape: Shape, at: str = "") -> Any:
    """Return the value if it has the shape. Raises ShapeError."""
    shape(value, at)
    return value


def text(value: Any, at: str) -> None:
    """Any text."""
    if not isinstance(value, str):
        raise ShapeError(at, value, "a string")


def name(value: Any, at: str) -> None:
    """A text with at least one character."""
    if not isinstance(value, str) or not value:
        raise ShapeError(at, value, "a non-empty string")


def moment(value: Any, at: str) -> None:
    """A time as in RFC 3339."""
    try:
        times.parse_datetime(value).astimezone(datetime.timezone.utc)
        if value[16] == ":":  # Only people leave the seconds out.
            return
    except (TypeError, ValueError, OverflowError):
        pass  # Not a text, an impossible date, or one that is out of range in UTC.
    raise ShapeError(at, value, "an RFC 3339 timestamp")


def moment_or_nothing(value: Any, at: str) -> None:
    """A time as in RFC 3339, or an empty text."""
    if value != "":
        moment(value, at)


def flag(value: Any, at: str) -> None:
    """True or false."""
    if not isinstance(value, bool):
        raise ShapeError(at, value, "true or false")


def whole(value: Any, at: str) -> None:
    """A whole number of 64 bits, with a sign."""
    if not isinstance(value, int) or isinstance(value, bool) or not -(1 << 63) <= value < 1 << 64:
        raise ShapeError(at, value, "an integer")


def count(value: Any, at: str) -> None:
    """A whole number of 64 bits that is not negative."""
    if not isinstance(value, int) or isinstance(value, bool) or not 0 <= value < 1 << 64:
        raise ShapeError(at, value, "a non-negative integer")


def seconds(value: Any, at: str) -> None:
    """A number that is not negative."""
    if not isinstance(value, (int, float)) or isinstance(value, bool) or not 0 <= value < 1e15:
        raise ShapeError(at, value, "a number of seconds")


def mapping(value: Any, at: str) -> None:
    """An object with anything in it."""
    if not isinstance(value, dict):
        raise ShapeError(at, value, "a mapping")


def one_of(*words: Any) -> Shape:
    """One of the given values."""

    def shape(value: Any, at: str) -> None:
        if isinstance(value, (dict, list)) or value not in words:
            raise ShapeError(at, value, f"one of {', '.join(map(str, words))}")

    return shape


def matching(pattern: str, expected: str) -> Shape:
    """A text that matches the whole pattern."""
    compiled = re.compile(pattern)

    def shape(value: Any, at: str) -> None:
        if not isinstance(value, str) or compiled.fullmatch(value) is None:
            raise ShapeError(at, value, expected)

    return shape


def listed(each: Shape) -> Shape:
    """A list whose entries all have the given shape."""

    def shape(value: Any, at: str) -> None:
        if not isinstance(value, list):
            raise ShapeError(at, value, "a list")
        for index, item in enumerate(value):
            each(item, f"{at}[{index}]")

    return shape


def mapped(each: Shape) -> Shape:
    """An object with any names, whose values all have the given shape."""

    def shape(value: Any, at: str) -> None:
        mapping(value, at)
        for key, item in value.items():
            each(item, f"{at}.{key[:_SHOWN]}" if at else key[:_SHOWN])

    return shape


def record(required: Mapping[str, Shape], optional: Mapping[str, Shape] | None = None, *, only: bool = False) -> Shape:
    """An object with these fields. Optional fields may be missing.

    With `only`, other fields are refused. Without it, optional fields may also be null, as servers write them.
    """
    allowed = optional or {}

    def shape(value: Any, at: str) -> None:
        mapping(value, at)
        for key, each in required.items():
            location = f"{at}.{key}" if at else key
            if key not in value:
                raise ShapeError(location, None, None)
            each(value[key], location)
        for key, each in allowed.items():
            if value.get(key) is not None or (only and key in value):
                each(value[key], f"{at}.{key}" if at else key)
        if only and len(value) > len(required):
            unknown = sorted(set(value) - set(required) - set(allowed))
            if unknown:
                raise ShapeError(f"{at}.{unknown[0]}" if at else unknown[0], value[unknown[0]], "a known field")

    return shape


def both(*shapes: Shape) -> Shape:
    """All of these shapes."""

    def shape(value: Any, at: str) -> None:
        for each in shapes:
            each(value, at)

    return shape


# ------------------------------------------------------------
# Parse JSON from servers and files. The cost of a document is estimated before it is parsed.


def cost(data: bytes) -> int:
    """Estimate the memory of a parsed document in bytes. Raises ValueError if it is nested too deep."""
    # Without escapes, a string ends at the next quotation mark.
    bare = data.replace(b"\\\\", b"").replace(b'\\"', b"")
    brackets, values, names, within = bytearray(), 0, 0, 0
    for start in range(0, len(bare), _PIECE):
        parts = bare[start : start + _PIECE].split(b'"')
        outside = b"".join(parts[within::2])
        within = (within + len(parts) - 1) % 2
        values += outside.count(b",")
        names += outside.count(b":")
        brackets += outside.translate(None, _OTHER)
    _check_depth(bytes(brackets))
    return len(data) + _VALUE * values + _NAME * names + _HOLDER * (len(brackets) // 2)


def _check_depth(brackets: bytes) -> None:
    for _level in range(MOST_DEPTH):
        shorter = brackets.replace(b"{}", b"").replace(b"[]", b"")
        if len(shorter) == len(brackets) <= MOST_DEPTH:
            return  # All brackets match, or the parser will report the mismatch.
        brackets = shorter
    raise ValueError(f"it is nested more than {MOST_DEPTH} levels deep")


def parse_json(data: bytes | str, most: int = MOST_COST) -> Any:
    """Parse a JSON document. Raises ValueError if it is invalid, or needs more than `most` bytes of memory.

    Each name may appear once. Numbers have at most 20 digits and are finite. Text is valid Unicode.
    """
    if len(data) > most:
        raise ValueError(f"its size of {len(data)} bytes exceeds the limit of {most} bytes")
    raw = data.encode() if isinstance(data, str) else data
    # Most documents are too short to cost too much, and have too few brackets to be too deep.
    harmless = len(raw) * _HOLDER < most and raw.count(b"{") + raw.count(b"[") < MOST_DEPTH
    estimate = 0 if harmless else cost(raw)
    if estimate > most:
        raise ValueError(f"parsing it would take about {estimate} bytes of memory, but the limit is {most} bytes")
    try:
        text = raw.decode().removeprefix("\ufeff")
        value = (_COUNTING if b"0" * MOST_DIGITS in raw.translate(_DIGITS) else _DECODER).decode(text)
        if _SURROGATE.search(text):
            json.dumps(value, ensure_ascii=False).encode()
    except RecursionError:
        raise ValueError(f"it is nested more than {MOST_DEPTH} levels deep") from None
    except UnicodeError:
        raise ValueError("it is not valid UTF-8") from None
    except json.JSONDecodeError as exc:
        raise ValueError(f"it is {not_json(exc)}") from None
    return value


def not_json(exc: json.JSONDecodeError) -> str:
    """Say where a text is not JSON, and the likely cause. It quotes nothing, because the text may have secrets."""
    before, rest = exc.doc[: exc.pos].rstrip(), exc.doc[exc.pos :].strip()
    if not before and not rest:
        return "not valid JSON: it is empty"
    if re.match(r",\s*[}\]]", before[-1:] + rest) or re.match(r",\s*[}\]]", rest):
        cause = "trailing commas are not allowed"
    elif rest.startswith("```"):
        cause = "Markdown code fences are not allowed"
    elif rest.startswith(("//", "/*", "#")):
        cause = "comments are not allowed"
    elif rest.startswith(("'", "\u201c", "\u201d", "\u201e", "\u2018")):
        cause = "strings require straight double quotes"
    elif "\\" in (before[-1:], rest[:1]):
        cause = "backslashes must be doubled"
    elif not rest or (rest[0] == '"' and '"' not in rest[1:]):
        cause = "unexpected end of input"
    elif not exc.doc[exc.pos].isprintable():
        cause = "a quote is missing, or there is an invisible character such as a non-breaking space"
    else:
        cause = "a comma, quote or bracket is missing, or there is extra text"
    return f"not valid JSON at line {exc.lineno}, column {exc.colno}: {cause}"


def _whole(digits: str) -> int:
    if len(digits) > MOST_DIGITS:
        raise ValueError(f"a number with {len(digits)} digits is too long")
    return int(digits)


def _fraction(digits: str) -> float:
    value = float(digits)
    if math.isinf(value):
        raise ValueError(f"the number {digits[:20]} is too large")
    return value


def _constant(word: str) -> NoReturn:
    raise ValueError(f"{word} is not a valid JSON number")


def _object(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    # So many names would only evict each other from the cache.
    if len(pairs) > _SHARED_NAMES and len(large := dict(pairs)) == len(pairs):
        return large
    found = {}
    for name, value in pairs:
        if name in found:
            raise ValueError(f"the key {name[:80]!r} appears twice")
        # Thousands of documents have the same names. Without sharing, these take half of the memory.
        found[_shared(name)] = value
    return found


_DECODER = json.JSONDecoder(parse_float=_fraction, parse_constant=_constant, object_pairs_hook=_object)
# This one also counts the digits of each number, which takes time.
_COUNTING = json.JSONDecoder(
    parse_int=_whole, parse_float=_fraction, parse_constant=_constant, object_pairs_hook=_object
)


# ------------------------------------------------------------
# The versions of stored documents. One without a version is of version 1.
#
# A private note has it as `version`. A document for other programs has it in `schema`, as in `natsops.report/1`.


def stamped(content: Mapping[str, Any]) -> dict[str, Any]:
    """The content of a note, with its version."""
    return {"version": VERSION, **content}


def unstamped(document: Mapping[str, Any]) -> dict[str, Any]:
    """The reverse of `stamped`. Any other version stays, so that a check of the fields finds it."""
    return {name: value for name, value in document.items() if (name, value) != ("version", VERSION)}


def too_new(document: Any, location: str, key: str = "version", newest: int = VERSION) -> str:
    """The sentence that refuses a document of a newer version; empty for any other. `key`: where the version is."""
    value = document.get(key) if isinstance(document, Mapping) else None
    found = re.fullmatch(r"(?:natsops\.\w+/)?([0-9]{1,20})", str(value)) if isinstance(value, (int, str)) else None
    if found is None or int(found[1]) <= newest:
        return ""
    return (
        f"{location} uses format version {found[1]}, but this collection release supports only versions up to "
        f"{newest}. It was not changed. Upgrade the collection."
    )
