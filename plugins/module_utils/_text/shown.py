# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Escape text that servers, files and users wrote before it is printed.

A terminal obeys control characters. So a printed text must not move the cursor, end a line, change the reading
direction, or be invisible.
"""

from __future__ import annotations

import re
import typing as t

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


def _escape(match: re.Match[str]) -> str:
    character = match[0]
    code = ord(character)
    if character in _SHORT:
        return _SHORT[character]
    return f"\\x{code:02x}" if code < 0x100 else f"\\u{code:04x}" if code < 0x10000 else f"\\U{code:08x}"


def shown(text: object, *, lines: bool = False) -> str:
    """Return the text with an escape for each character that is invisible or that a terminal obeys.

    C(lines) keeps newlines and tabs, for texts of several lines.
    """
    return (_IN_TEXT if lines else _IN_LINE).sub(_escape, str(text))


def each_text(value: t.Any, change: t.Callable[[str], str], depth: int = _DEEPEST) -> t.Any:
    """Return a copy of a JSON-like value. C(change) is applied to each string and each key."""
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
