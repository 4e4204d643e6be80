# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Writes YAML that every reader understands alike, without a library: a host may have none.

The text depends only on the value, so files in git change only where the account does.
"""

from __future__ import annotations

import re
import typing as t

#: Texts that need no quotes: words that begin with a letter, as subjects and names do; durations and sizes.
_PLAIN = re.compile(r"[A-Za-z$/][\w$./*>@+-]*(?: [\w$./*>@+(),'-]+)*|(?:\d+(?:ns|us|ms|[smhd]|[KMGT]iB))+", re.ASCII)
#: Words that some readers take for a truth value or for nothing.
_WORDS = frozenset({"y", "n", "yes", "no", "on", "off", "true", "false", "null"})
#: A reader takes a longer key only in the form with a question mark.
_LONGEST_KEY = 500


def written(value: t.Any) -> str:
    """A mapping as YAML. It has mappings, lists, texts, numbers, truth values and nothing else."""
    return "".join(f"{line}\n" for line in _lines(value))


def _lines(value: t.Any) -> t.Iterator[str]:
    if isinstance(value, dict) and value:
        for key, one in value.items():
            yield from _entry(_text(str(key)), one)
    elif isinstance(value, (list, tuple)) and value:
        for one in value:
            first, *rest = _lines(one)
            yield f"- {first}"
            yield from (f"  {line}" for line in rest)
    else:
        yield _scalar(value)


def _entry(key: str, value: t.Any) -> t.Iterator[str]:
    if len(key) > _LONGEST_KEY:
        yield f"? {key}"
        key = ""
    first, *rest = _lines(value)
    if isinstance(value, (dict, list, tuple)) and value:
        yield f"{key}:"
        yield from (f"  {line}" for line in (first, *rest))
    else:
        yield f"{key}: {first}"


def _scalar(value: t.Any) -> str:
    if value is None:
        return "null"
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, int):
        return str(value)
    if isinstance(value, (dict, list, tuple)):
        return "{}" if isinstance(value, dict) else "[]"
    return _text(str(value))


def _text(text: str) -> str:
    if _PLAIN.fullmatch(text) and text.lower() not in _WORDS:
        return text
    return f'"{"".join(map(_quoted, text))}"'


def _quoted(character: str) -> str:
    if character in '"\\':
        return f"\\{character}"
    if character == "\n":
        return "\\n"
    if character == " " or character.isprintable():
        return character
    number = ord(character)
    if 0xD800 <= number < 0xE000:
        number = 0xFFFD  # half a character: servers read it as this one
    if number < 0x100:
        return f"\\x{number:02x}"
    return f"\\u{number:04x}" if number < 0x10000 else f"\\U{number:08x}"
