# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Regular expressions as the nats CLI reads them (RE2), for Python's engine."""

from __future__ import annotations

import re
import warnings

from .choices import InputError

# In RE2, these classes have only ASCII characters.
_CLASSES = {
    r"\d": "0-9",
    r"\s": r"\t\n\f\r ",
    r"\w": "0-9A-Za-z_",
    "[:alnum:]": "0-9A-Za-z",
    "[:alpha:]": "A-Za-z",
    "[:ascii:]": r"\x00-\x7f",
    "[:blank:]": r"\t ",
    "[:cntrl:]": r"\x00-\x1f\x7f",
    "[:digit:]": "0-9",
    "[:graph:]": "!-~",
    "[:lower:]": "a-z",
    "[:print:]": " -~",
    "[:punct:]": r"!-/:-@\[-`{-~",
    "[:space:]": r"\t-\r ",
    "[:upper:]": "A-Z",
    "[:word:]": "0-9A-Za-z_",
    "[:xdigit:]": "0-9A-Fa-f",
}
_NEGATED = {
    r"\D": r"\x00-/:-\U0010ffff",
    r"\S": r"\x00-\x08\x0b\x0e-\x1f!-\U0010ffff",
    r"\W": r"\x00-/:-@\[-^`{-\U0010ffff",
}
_OUTSIDE = {
    **{name: f"[{members}]" for name, members in (_CLASSES | _NEGATED).items() if name.startswith("\\")},
    r"\b": r"(?a:\b)",
    r"\B": r"(?a:\B)",
    r"\z": r"\Z",
    "(?<": "(?P<",
    "{,": r"\{,",
}
_IN_CLASS = r"\[:\^?\w+:\]|\\x\{[0-9A-Fa-f]{1,6}\}|\\."
_CLASS = r"\[\^?\]?(?:\[:\^?\w+:\]|\\.|[^\]\\])*\]"
_TOKEN = re.compile(rf"\\Q.*?(?:\\E|\Z)|{_CLASS}|{_IN_CLASS}|\(\?<(?=\w)|\{{,|\$", re.DOTALL)
_MULTILINE = re.compile(r"\(\?[a-zA-Z]*m[-a-zA-Z]*[:)]")


def compile_pattern(text: str, option: str) -> re.Pattern[str]:
    """Raises InputError for an invalid expression, and for syntax that Python lacks."""
    # In Python, $ also matches before a final newline.
    outside = _OUTSIDE if _MULTILINE.search(text) else {**_OUTSIDE, "$": r"\Z"}

    def member(found: re.Match[str]) -> str:
        if found[0].startswith("[:") and found[0] not in _CLASSES:
            raise re.error(f"unsupported class {found[0]}")
        return _CLASSES.get(found[0]) or _NEGATED.get(found[0]) or _code_point(found[0])

    def token(found: re.Match[str]) -> str:
        if found[0].startswith(r"\Q"):
            return re.escape(found[0][2:].removesuffix(r"\E"))
        if found[0].startswith("["):
            return "[" + re.sub(_IN_CLASS, member, found[0][1:])
        return outside.get(found[0]) or _code_point(found[0])

    try:
        with warnings.catch_warnings():
            warnings.simplefilter("ignore", FutureWarning)  # about set operations, which neither engine has
            warnings.simplefilter("error", DeprecationWarning)  # Python 3.10 would apply a late flag to everything
            return re.compile(_TOKEN.sub(token, text))
    except (re.error, DeprecationWarning, OverflowError, RecursionError) as exc:
        raise InputError(
            f"{option}: {text!r} is not a supported regular expression: {getattr(exc, 'msg', exc)}. Correct it, and "
            "put a backslash before special characters that you mean literally."
        ) from None


def _code_point(escape: str) -> str:
    return rf"\U{int(escape[3:-1], 16):08x}" if escape.startswith(r"\x{") else escape
