# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Encode the small members of a V1 snapshot: tar headers, configurations with their checksums, consumer states."""

from __future__ import annotations

import json
import tarfile
from typing import Any

from ..._base.times import format_time
from ..codec.highway import highway64, key_of_text
from ..codec.varint import write_uvarint, write_varint
from .reader import OWNER

TAR_BLOCK = 512
_CONSUMER_HEAD = bytes((22, 2))
_SECOND = 1_000_000_000


def tar_member(name: str, size: int, time_ns: int) -> bytes:
    """Return the header of a tar member, as servers write it."""
    info = tarfile.TarInfo(name)
    info.size, info.mtime, info.mode = size, time_ns // _SECOND, 0o600
    info.uname = info.gname = OWNER
    return info.tobuf(tarfile.PAX_FORMAT, "utf-8", "surrogateescape")


def tar_files(files: list[tuple[str, bytes]], time_ns: int) -> bytes:
    """Return whole tar members for these names and contents."""
    return b"".join(tar_member(name, len(data), time_ns) + data + bytes(-len(data) % TAR_BLOCK) for name, data in files)


def meta_members(place: str, key: str, content: dict[str, Any]) -> list[tuple[str, bytes]]:
    """Return meta.inf and meta.sum below place. key: "stream", or "stream/consumer"."""
    data = json.dumps(content, separators=(",", ":")).encode()
    checksum = highway64(data, key_of_text(key)).to_bytes(8, "little").hex().encode()
    return [(f"{place}meta.inf", data), (f"{place}meta.sum", checksum)]


def consumer_identity(name: str, time_ns: int) -> dict[str, str]:
    """Return what meta.inf has beside a consumer's configuration. Without a time, each server start would set one."""
    return {"Created": format_time(time_ns, 0), "Name": name}


def encode_consumer_positions(state: dict[str, Any], time_ns: int) -> bytes:
    """Return o.dat for a consumer's state. state.decode_consumer_positions reads it. Its times have whole seconds."""
    floor, delivered = state["ack_floor"], state["delivered"]
    pending, redelivered = (state.get(key) or {} for key in ("pending", "redelivered"))
    numbers = (floor["consumer_seq"], floor["stream_seq"], delivered["consumer_seq"], delivered["stream_seq"])
    parts = [_CONSUMER_HEAD, *map(write_uvarint, (*numbers, len(pending)))]
    now = time_ns // _SECOND
    if pending:
        parts.append(write_varint(now))
    for sequence, one in pending.items():
        # Servers before 2.8 did not store the sequence of the delivery.
        delivery = max(0, one["Sequence"] - floor["consumer_seq"])
        parts += [write_uvarint(int(sequence) - floor["stream_seq"]), write_uvarint(delivery)]
        parts.append(write_varint(now - one["Timestamp"] // _SECOND))
    parts.append(write_uvarint(len(redelivered)))
    for sequence, times in redelivered.items():
        parts += [write_uvarint((int(sequence) - floor["stream_seq"]) % (1 << 64)), write_uvarint(times)]
    return b"".join(parts)
