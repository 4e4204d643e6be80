# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Reads from a copied message which source it came from, and its sequence there."""

from __future__ import annotations

import re
from dataclasses import dataclass

HEADER = b"Nats-Stream-Source:"
_FIELDS = re.compile(rb"(\r\n" + HEADER + rb" *[^ \r]+ )(\d+)((?: [^ \r]+){2,3} ?)([^\r]*)", re.IGNORECASE)


@dataclass(frozen=True)
class Copied:
    """The last message copied from a source: its sequence there, and the origin's identity (empty before 2.15)."""

    sequence: int
    identity: str


def parse_source(headers: bytes) -> tuple[str, Copied] | None:
    """The source key and position in a message's raw headers; `None` if the message was not sourced."""
    for line in headers.split(b"\r\n"):
        if line[: len(HEADER)].lower() != HEADER.lower():
            continue
        words = line[len(HEADER) :].strip().decode(errors="replace").split(" ")
        if len(words) < 4 or not (words[1].isascii() and words[1].isdigit()):
            return None
        return " ".join((words[0], words[2], words[3])), Copied(int(words[1]), words[5] if len(words) > 5 else "")
    return None


def source_header(key: str, copied: Copied, subject: str) -> bytes:
    """The header block that `parse_source` reads as this key and position."""
    name, filters, destinations = key.split(" ")
    words = (name, str(copied.sequence), filters, destinations, subject, copied.identity)
    return b"NATS/1.0\r\n" + HEADER + b" " + " ".join(filter(None, words)).encode() + b"\r\n\r\n"


def with_position(headers: bytes, copied: Copied) -> bytes:
    """The raw headers of a sourced message with another position. A header without an identity gets none.

    Zeros and spaces pad the fields, so that the message keeps its size. A longer sequence takes the identity's space.
    """

    def replaced(found: re.Match[bytes]) -> bytes:
        sequence = (b"%d" % copied.sequence).zfill(len(found[2]))
        space = len(found[2]) + len(found[4]) - len(sequence)
        identity = copied.identity.encode() if len(copied.identity) == space else b" " * space
        return found[1] + sequence + found[3] + identity if space >= 0 else found[0]

    return _FIELDS.sub(replaced, headers, count=1)
