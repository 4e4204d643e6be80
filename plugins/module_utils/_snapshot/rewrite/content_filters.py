# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Selects messages by their headers and payloads, with the rules of `nats backup edit`."""

from __future__ import annotations

import re
import typing as t
from dataclasses import dataclass, field

from ..._base.choices import InputError

#: The including and the excluding option of each kind.
HEADERS, PAYLOADS = ("headers", "exclude_headers"), ("payload_match", "exclude_payload_match")
OPTIONS = (*HEADERS, *PAYLOADS)


@dataclass(frozen=True)
class ContentFilter:
    """One entry of an option. `search`: true for a header block or a payload that matches."""

    option: str
    text: str
    search: t.Callable[[bytes], object] = field(compare=False, repr=False)

    @classmethod
    def of(cls, option: str, text: str) -> ContentFilter:
        """Raises InputError and NeedsLibraryError."""
        if option in PAYLOADS:
            from ..._base.patterns.search import compile_pattern  # noqa: PLC0415  few runs need it

            return cls(option, text, compile_pattern(text, option))
        name, colon, value = (one.strip() for one in text.encode("utf-8", "surrogateescape").partition(b":"))
        if len(name.split()) != 1 or b"\n" in value:
            raise InputError(f"{option}: {text!r} is not a valid header filter. Specify NAME or NAME:VALUE.")
        rest = rb"[ \t]*%b[ \t]*\r\n" % re.escape(value) if colon else b""
        return cls(option, text, re.compile(rb"\r\n(?i:%b):%b" % (re.escape(name), rest)).search)

    @property
    def key(self) -> str:
        """Names it among subject filters, which have no spaces."""
        return f"{self.option} {self.text}"


def passing(
    filters: t.Sequence[ContentFilter],
    headers: t.Sequence[bytes],
    payloads: t.Sequence[bytes],
    unmatched: set[str] | None = None,
) -> bytes:
    """A flag for each message. It must match one entry of each including option, and none of an excluding one.

    The key of a filter that matches a message is removed from `unmatched`.
    """
    # Each byte of these integers is the flag of one message.
    kept, matched = int.from_bytes(b"\x01" * len(headers), "big"), dict[str, int]()
    for one in filters:
        found = map(one.search, payloads if one.option in PAYLOADS else headers)
        flags = int.from_bytes(bytes(map(bool, found)), "big")
        matched[one.option] = matched.get(one.option, 0) | flags
        if flags and unmatched:
            unmatched.discard(one.key)
    for including, excluding in (HEADERS, PAYLOADS):
        kept &= matched.get(including, kept) & ~matched.get(excluding, 0)
    return kept.to_bytes(len(headers), "big")
