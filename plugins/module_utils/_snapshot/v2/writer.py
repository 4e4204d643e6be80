# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Write a V2 snapshot. The messages are written first, because the head depends on them."""

from __future__ import annotations

import json
from typing import Any, BinaryIO

from ..batch import Batch
from ..codec.frame_writer import FrameWriter
from ..codec.s2 import PADDING, S2_IDENTIFIER, STORED_BLOCK, encode_stored, salt
from ..reader import Consumer
from .reader import CONSUMER_PREFIX, MAGIC, STATE_NAME, write_entry
from .scanner import as_entries

_MOST_PADDING = (1 << 24) - 1
_FRAME_HEAD = 8
_LEAST_PADDING = 4
# The maximum length of a state: eleven numbers of 20 digits, two times, and their names.
_STATE_ROOM = 1024


def consumer_entry(consumer: Consumer, time_ns: int) -> bytes:
    """Return the entry of a consumer for the head."""
    content = json.dumps({"config": consumer.config, "state": consumer.state}, separators=(",", ":"))
    name = consumer.name.encode("utf-8", "surrogateescape")
    return write_entry(CONSUMER_PREFIX + name, time_ns, 0, b"", content.encode())


class V2Writer:
    """Writes into an empty file that can seek. Call batch as often as needed, then finish.

    consumers: their JSON, and spare bytes more, must be at least as long as that of the consumers for finish.
    """

    def __init__(self, file: BinaryIO, consumers: tuple[Consumer, ...], time_ns: int, spare: int = 0) -> None:
        self._file = file
        self._time_ns = time_ns
        self._for_consumers = self._size_of(consumers) + spare
        head = len(MAGIC) + _STATE_ROOM + self._for_consumers
        blocks = head // STORED_BLOCK + 1
        self._room = len(S2_IDENTIFIER) + head + blocks * _FRAME_HEAD + _LEAST_PADDING
        self._file.write(bytes(self._room) + salt())
        self.frames = FrameWriter(file)

    def _size_of(self, consumers: tuple[Consumer, ...]) -> int:
        return sum(len(consumer_entry(one, self._time_ns)) for one in consumers)

    def has_room(self, consumers: tuple[Consumer, ...]) -> bool:
        """Return whether finish can write these consumers."""
        return self._size_of(consumers) <= self._for_consumers

    def batch(self, batch: Batch) -> None:
        """Write the next messages. Sequences must rise."""
        for piece, source in as_entries(batch).pieces():
            self.frames.write(piece, source)

    def finish(self, state: dict[str, Any], consumers: tuple[Consumer, ...]) -> None:
        """Write the end marker, then the head. Raises ValueError if the consumers are longer than announced."""
        self.frames.write(write_entry(b"", 0, 0, b"", b""))
        self.frames.flush()
        entries = [consumer_entry(one, self._time_ns) for one in consumers]
        content = json.dumps({**state, "consumer_count": len(entries)}, separators=(",", ":")).encode()
        head = b"".join((MAGIC, write_entry(STATE_NAME, self._time_ns, 0, b"", content), *entries))
        written = encode_stored(head)
        left = self._room - len(written)
        if left < _LEAST_PADDING:
            raise ValueError("the consumer data exceeds its declared size")
        self._file.seek(0)
        self._file.write(written)
        while left:
            size = min(left, _MOST_PADDING)
            if 0 < left - size < _LEAST_PADDING:
                size -= _LEAST_PADDING
            self._file.write(bytes((PADDING,)) + (size - _LEAST_PADDING).to_bytes(3, "little"))
            self._file.write(bytes(size - _LEAST_PADDING))
            left -= size
        self._file.flush()
