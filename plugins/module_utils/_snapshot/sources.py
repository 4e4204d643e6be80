# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Reads from a copied message which source it came from, and its sequence there."""

from __future__ import annotations

from dataclasses import dataclass

HEADER = b"Nats-Stream-Source:"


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
