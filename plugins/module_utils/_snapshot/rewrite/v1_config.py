# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Replaces the stream configuration inside a V1 snapshot, while it is read.

A server makes a restored stream visible, and then loads each consumer directory. It gives up at an incomplete one,
which is what a client's new consumer looks like. Clients have time to create one only if the server updates the stream
in between. It does that if the snapshot has another configuration than the request, and for every stream with sources:
their comparison includes a field that JSON does not carry.
"""

from __future__ import annotations

import time
import typing as t

from ..codec.s2 import FrameParser, decode_frame, encode_stored
from ..v1.encode import TAR_BLOCK, meta_members, tar_files
from ..v1.reader import TarWalker, decode_json
from .small_blocks import READ, Read, as_read

_FILES = ("meta.inf", "meta.sum")
# Bytes in which to look for these files. Only the consumers that a restore has added come before them.
_MOST_HEAD = 16 << 20


def with_config(read: Read, config: dict[str, t.Any]) -> Read:
    """Wrap the `read` function of a snapshot. The result also raises FormatError."""

    def blocks() -> t.Iterator[bytes]:
        yield _head(read, config)
        yield from iter(lambda: read(READ), b"")

    return as_read(blocks())


def _head(read: Read, config: dict[str, t.Any]) -> bytes:
    """Read at least up to the end of `_FILES`. Returns what to send in place of these bytes."""
    frames, walker = FrameParser(), TarWalker(lambda name, size: min(size, _MOST_HEAD) if name in _FILES else 0)
    raw, tar, end = bytearray(), bytearray(), 0
    found: dict[str, tuple[int, int, bytes]] = {}
    while len(tar) < _MOST_HEAD and (data := read(READ)):
        raw += data
        for frame in frames.feed(data):
            content = decode_frame(frame)
            tar += content
            for member in walker.feed(len(content), lambda content=content: content):  # type: ignore[misc]
                begin, end = end, member.offset + member.size + -member.size % TAR_BLOCK
                if member.name in _FILES:
                    found[member.name] = begin, end, member.head
            spans = sorted(found.values())
            if len(found) == len(_FILES) and len(tar) >= spans[-1][1]:
                for start, stop, _content in reversed(spans):
                    del tar[start:stop]
                created = {key: value for key, value in decode_json(found["meta.inf"][2]).items() if key == "Created"}
                files = tar_files(meta_members("", config["name"], {**created, **config}), time.time_ns())
                return encode_stored(files + tar) + raw[frame.offset + frame.length :]
    return bytes(raw)
