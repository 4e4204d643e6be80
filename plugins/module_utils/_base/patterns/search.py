# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Searches payloads as Go's regexp does: with google-re2 if it is installed, and else with our slower automaton."""

from __future__ import annotations

import contextlib
import itertools
import re
import typing as t

from ..accelerators import missed
from ..choices import InputError
from .automaton import Automaton, UnsupportedError
from .syntax import Anchor, Character, Choice, Node, PatternError, Repeat, Sequence, parse

LIBRARY = "google-re2"
#: Its result is true if the payload contains a match.
Search = t.Callable[[bytes], object]
_INVALID_BYTE = re.compile("[\udc80-\udcff]")
_REPLACEMENT = "\ufffd"
#: Python tries each text at each position, so more would be slower than an engine.
_MOST_TEXTS = 8
_MOST_MEMORY = 64 << 20


class NeedsLibraryError(Exception):
    """A valid expression that only the library evaluates. `needed_for` precedes the advice to install it."""

    error, library = "missing_library", LIBRARY

    def __init__(self, needed_for: str) -> None:
        super().__init__(needed_for)
        self.needed_for = needed_for


def compile_pattern(text: str, option: str) -> Search:
    """Raises InputError and NeedsLibraryError. No search fails later, or takes more than linear time."""
    try:
        node = parse(text)
        search = _with_library(node) or _with_automaton(node)
        texts, suffice = _required(node)
    except (PatternError, RecursionError) as exc:
        reason = exc if isinstance(exc, PatternError) else "its groups are nested too deeply"
        raise InputError(
            f"{option}: {text!r} is not a supported regular expression: {reason}. Correct it, and "
            "put a backslash before special characters that you mean literally."
        ) from None
    except UnsupportedError as exc:
        raise NeedsLibraryError(f"{option}: {text!r} requires {LIBRARY}, because {exc}.") from None
    if not texts:
        return search
    # For a small message, this costs a tenth of either engine.
    contains = re.compile(b"|".join(map(re.escape, texts))).search
    return contains if suffice else lambda payload: contains(payload) and search(payload)


def _decoded(payload: bytes) -> str:
    """Go reads each invalid byte as U+FFFD. Python's `replace` joins some of them, and RE2 matches none."""
    with contextlib.suppress(UnicodeDecodeError):
        return payload.decode()
    return _INVALID_BYTE.sub(_REPLACEMENT, payload.decode("utf-8", "surrogateescape"))


def _with_automaton(node: Node) -> Search:
    automaton = Automaton(node)

    def search(payload: bytes) -> bool:
        missed[LIBRARY] += len(payload)
        return automaton.search(_decoded(payload))

    return search


def _with_library(node: Node) -> Search | None:
    try:
        import re2  # noqa: PLC0415  it is optional

        options = re2.Options()
    except (ImportError, AttributeError):  # other packages also install a module re2
        return None
    options.log_errors, options.max_mem = False, _MOST_MEMORY
    text = _for_library(node)
    if r"\B" in text:
        text = rf"\A(?s:.)*?{text}"  # RE2 would also find \B between the bytes of one character
    try:
        search = re2.compile(text.encode(), options).search
    except re2.error as exc:
        reason = exc.args[0]
        raise PatternError(reason.decode(errors="replace") if isinstance(reason, bytes) else reason) from None
    return lambda payload: search(payload if payload.isascii() else _decoded(payload).encode())


def _for_library(node: Node) -> str:
    if isinstance(node, Character):
        members = "".join(rf"\x{{{low:x}}}-\x{{{high:x}}}" for low, high in node.spans)
        return f"[{members}]" if members else r"[^\x00-\x{10ffff}]"
    if isinstance(node, Repeat):
        return f"(?:{_for_library(node.part)}){{{node.least},{'' if node.most is None else node.most}}}"
    if isinstance(node, (Sequence, Choice)):
        return f"(?:{('|' if isinstance(node, Choice) else '').join(map(_for_library, node.parts))})"
    return f"(?m:{node.text})" if isinstance(node, Anchor) else node.text


def _required(node: Node) -> tuple[list[bytes], bool]:
    """Texts of which each match contains one, if there are such, and whether each of them is a match."""
    if isinstance(node, Repeat):
        return _required(node.part)[0] if node.least else [], False
    if isinstance(node, Choice):
        lists, suffice = zip(*map(_required, node.parts))
        texts = list(itertools.chain(*lists))
        return texts if all(lists) and len(texts) <= _MOST_TEXTS else [], all(suffice)
    if not isinstance(node, Sequence):
        return ([_literal(node)], True) if _literal(node) else ([], False)
    runs = [list(run) for _is_literal, run in itertools.groupby(node.parts, lambda part: bool(_literal(part)))]
    found = [[b"".join(map(_literal, run))] for run in runs if _literal(run[0])]
    if found and len(runs) == 1:
        return found[0], True
    found += [_required(part)[0] for part in node.parts]
    return max(found, key=lambda texts: min(map(len, texts), default=0), default=[]), False


def _literal(node: Node) -> bytes:
    """The only bytes that a single character matches; else empty."""
    if not isinstance(node, Character) or len(node.spans) != 1:
        return b""
    low, high = node.spans[0]
    return chr(low).encode(errors="ignore") if low == high != ord(_REPLACEMENT) else b""
