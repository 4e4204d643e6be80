# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Parse JSON from servers and files. The cost of a document is estimated before it is parsed."""

from __future__ import annotations

import functools
import json
import math
import re
from typing import Any, NoReturn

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
    """Parse a JSON document. Raises ValueError if it is invalid, or needs more than C(most) bytes of memory.

    Each name may appear once. Numbers have at most 20 digits and are finite. Text is valid Unicode.
    """
    if len(data) > most:
        raise ValueError(f"it has {len(data)} bytes, and the limit is {most}")
    raw = data.encode() if isinstance(data, str) else data
    # Most documents are too short to cost too much, and have too few brackets to be too deep.
    harmless = len(raw) * _HOLDER < most and raw.count(b"{") + raw.count(b"[") < MOST_DEPTH
    estimate = 0 if harmless else cost(raw)
    if estimate > most:
        raise ValueError(f"it would take about {estimate} bytes of memory, and the limit is {most}")
    text = raw.decode().removeprefix("\ufeff")
    try:
        value = (_COUNTING if b"0" * MOST_DIGITS in raw.translate(_DIGITS) else _DECODER).decode(text)
    except RecursionError:
        raise ValueError(f"it is nested more than {MOST_DEPTH} levels deep") from None
    if _SURROGATE.search(text):
        json.dumps(value, ensure_ascii=False).encode()
    return value


def _whole(digits: str) -> int:
    if len(digits) > MOST_DIGITS:
        raise ValueError(f"a number of {len(digits)} digits")
    return int(digits)


def _fraction(digits: str) -> float:
    value = float(digits)
    if math.isinf(value):
        raise ValueError(f"the number {digits[:20]} is too large")
    return value


def _constant(word: str) -> NoReturn:
    raise ValueError(f"{word} is not a number in JSON")


def _object(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    # Thousands of documents have the same names. Without sharing, these take half of the memory.
    found = {_shared(name): value for name, value in pairs}
    if len(found) != len(pairs):
        names = [name for name, _value in pairs]
        twice = next(name for index, name in enumerate(names) if name in names[:index]) if len(names) < 1000 else ""
        raise ValueError(f"the name {twice[:80]!r} appears twice")
    return found


_shared = functools.lru_cache(512)(str)
_DECODER = json.JSONDecoder(parse_float=_fraction, parse_constant=_constant, object_pairs_hook=_object)
# This one also counts the digits of each number, which takes time.
_COUNTING = json.JSONDecoder(
    parse_int=_whole, parse_float=_fraction, parse_constant=_constant, object_pairs_hook=_object
)
