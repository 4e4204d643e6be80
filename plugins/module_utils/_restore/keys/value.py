# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The value of a key: what a stored message says about it, and what of that is written again. Pure functions."""

from __future__ import annotations

import hashlib
import re
import typing as t

from ..._base.times import ZERO, format_ns, parse_ns
from ..._snapshot.removal import header, is_marker

TTL = b"Nats-TTL"
# When a restored value was first written. See Value.dated.
_WRITTEN = "Natsops-Written-At"
# Headers with this prefix were orders to the server. Sent again, they would drop the write as a duplicate, expect an
# old revision, or remove other revisions.
_RESERVED = (b"nats-", _WRITTEN.lower().encode())
_NAME = re.compile(rb"[!#$%&'*+\-.^_`|~0-9A-Za-z]+")


class Value(t.NamedTuple):
    """`headers`: those of the application in their order, and the time to live."""

    headers: tuple[tuple[bytes, bytes], ...]
    data: bytes

    @classmethod
    def of(cls, block: bytes, data: bytes, *, ttl: bool) -> Value:
        """From a stored message. `ttl`: whether its time to live counts."""
        if not block:
            return cls((), data)
        lines = (line.partition(b":") for line in block.split(b"\r\n")[1:] if line)
        pairs = ((name.strip(), text.strip()) for name, _colon, text in lines)
        return cls(
            tuple(one for one in pairs if not one[0].lower().startswith(_RESERVED) or (ttl and one[0] == TTL)), data
        )

    def dated(self, time_ns: int) -> Value:
        """The value with the time of its first write.

        Writing a value again can push its old revision out of the key's history. If no backup has that revision, a
        second run would take an older one for the value at the moment.
        """
        return Value((*self.headers, (_WRITTEN.encode(), format_ns(time_ns).encode())), self.data)

    @property
    def block(self) -> bytes:
        """The headers as a message has them."""
        if not self.headers:
            return b""
        return b"NATS/1.0\r\n" + b"".join(b"%s: %s\r\n" % one for one in self.headers) + b"\r\n"

    @property
    def digest(self) -> bytes:
        """The same for equal values. A server can raise a time to live, so only its presence counts."""
        headers = sorted(((name, b"" if name == TTL else text) for name, text in self.headers), key=lambda one: one[0])
        found = hashlib.sha256(repr(headers).encode())
        found.update(self.data)
        return found.digest()[:16]

    @property
    def sendable(self) -> bool:
        """Whether nats-py sends its headers as they are."""
        return all(
            _NAME.fullmatch(name) and is_text(text) and not set(text) & set(b"\r\n") for name, text in self.headers
        )


def operation(block: bytes) -> str:
    """What the revision with these headers did, as clients name it: PUT, DEL or PURGE."""
    if not is_marker(block):
        return "PUT"
    return header(block, "KV-Operation") or ("DEL" if header(block, "Nats-Marker-Reason") == "Remove" else "PURGE")


def first_written(block: bytes) -> int:
    """The time that `Value.dated` gave a message; else 0."""
    try:
        return parse_ns(header(block, _WRITTEN) or ZERO) if block else 0
    except ValueError:
        return 0


def is_text(data: bytes) -> bool:
    """Whether the bytes are UTF-8."""
    try:
        data.decode()
    except UnicodeDecodeError:
        return False
    return True
