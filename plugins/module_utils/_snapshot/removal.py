# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""When a server removes messages from a stream: age, time to live, limits, and later messages."""

from __future__ import annotations

import json
import re
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from .v2.reader import Message

#: The values of the header Nats-Rollup: the message replaces those of its subject, or all.
SUBJECT, ALL = "sub", "all"
#: The time to live of a message that never expires, not even by max_age.
NEVER = -1
_SECOND = 10**9
_DURATION = re.compile(r"(\d+\.?\d*|\.\d+)(ns|us|µs|μs|ms|s|m|h)")
_UNITS = {"ns": 1, "us": 10**3, "µs": 10**3, "μs": 10**3, "ms": 10**6, "s": 10**9, "m": 60 * 10**9, "h": 3600 * 10**9}
# Bytes that a store adds to each message, and a file store to a header.
_IN_FILE, _IN_MEMORY, _HEADER_SIZE = 30, 16, 4


def stored_size(messages: int, plain: int, with_headers: int, *, in_memory: bool = False) -> int:
    """Return the bytes that a server counts for messages. plain: bytes of their subjects, headers and payloads."""
    return plain + (_IN_MEMORY * messages if in_memory else _IN_FILE * messages + _HEADER_SIZE * with_headers)


def header(block: bytes, name: str) -> str:
    """Return the first value of a header, or an empty text. As in servers, the case of its name matters."""
    _before, found, rest = block.partition(f"\r\n{name}:".encode())
    return rest.partition(b"\r\n")[0].strip().decode("utf-8", "surrogateescape") if found else ""


def time_to_live(block: bytes) -> int:
    """Return the header Nats-TTL in nanoseconds, 0 without one, or NEVER. Servers count whole seconds."""
    text = header(block, "Nats-TTL") if block else ""
    if text.lower() == "never":
        return NEVER
    if text.isascii() and text.isdigit():
        return int(text) * _SECOND
    return sum(int(float(number) * _UNITS[unit]) for number, unit in _DURATION.findall(text)) // _SECOND * _SECOND


def is_marker(block: bytes) -> bool:
    """Whether a message with these headers says that its key is gone: deleted, purged, or removed by a limit."""
    return bool(block) and (
        header(block, "KV-Operation") in ("DEL", "PURGE") or bool(header(block, "Nats-Marker-Reason"))
    )


def ended_schedule(block: bytes) -> str:
    """Return the subject of the schedule that this message ends, or an empty text."""
    return header(block, "Nats-Scheduler") if header(block, "Nats-Schedule-Next") == "purge" else ""


def chunks_of(subject: str, payload: bytes | None) -> str:
    """Return the subject of an object's data, for the message that describes the object. Otherwise an empty text."""
    words = subject.split(".")
    if words[0] != "$O" or words[2:3] != ["M"]:
        return ""
    try:
        described = json.loads(payload or b"")
        return "" if described.get("deleted") else f"$O.{words[1]}.C.{described['nuid']}"
    except (ValueError, KeyError, AttributeError, RecursionError):
        return ""


@dataclass(frozen=True)
class Rules:
    """The part of a stream's configuration that removes messages. A limit of 0 is none.

    - drops_old: a full stream removes its oldest messages, and does not refuse new ones.
    - objects: it is an object store. Its clients purge the data of an object that they replace or delete.
    """

    max_age: int
    max_msgs: int
    max_bytes: int
    max_msgs_per_subject: int
    drops_old: bool
    ttl: bool
    rollups: bool
    schedules: bool
    objects: bool
    in_memory: bool

    @classmethod
    def of(cls, config: dict[str, Any]) -> Rules:
        """From a configuration of the JetStream API."""
        age, messages, size, per_subject = (max(0, int(config.get(name) or 0)) for name in LIMITS)
        rollups = bool(config.get("allow_rollup_hdrs"))
        return cls(
            max_age=age,
            max_msgs=messages,
            max_bytes=size,
            max_msgs_per_subject=per_subject,
            drops_old=config.get("discard") != "new",
            ttl=bool(config.get("allow_msg_ttl")),
            rollups=rollups,
            schedules=bool(config.get("allow_msg_schedules")),
            objects=rollups and str(config.get("name")).startswith("OBJ_"),
            in_memory=config.get("storage") == "memory",
        )

    def expired(self, message: Message, time_ns: int) -> bool:
        """Return whether the message's age or its time to live has run out at a time."""
        return 0 < self.lifetime(message) <= time_ns - message.time_ns

    def lifetime(self, message: Message) -> int:
        """Return the nanoseconds after which the message expires, or 0 for never."""
        own = time_to_live(message.header)
        return 0 if own == NEVER else min(filter(None, (self.max_age, own if self.ttl else 0)), default=0)

    def rollup(self, block: bytes) -> str:
        """Return what a message with these headers replaces: SUBJECT, ALL, or an empty text."""
        return header(block, "Nats-Rollup").lower() if self.rollups and block else ""

    def size(self, message: Message) -> int:
        """Return the bytes that the message takes of max_bytes."""
        size = len(message.subject.encode("utf-8", "surrogateescape")) + len(message.header) + message.payload_size
        return stored_size(1, size, bool(message.header), in_memory=self.in_memory)


#: The fields of a configuration that are limits.
LIMITS = ("max_age", "max_msgs", "max_bytes", "max_msgs_per_subject")
