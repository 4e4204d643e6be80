# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Write increments: messages, then the moment that ends them. Files of increments can be joined without decoding."""

from __future__ import annotations

from collections.abc import Iterable
from typing import BinaryIO

from ..codec.s2 import STORED_BLOCK, encode_frames, encode_stored, salt
from ..v2.reader import MAGIC, Message, write_entry
from .reader import Moment

#: How each file begins. What follows can be put behind another file.
BEGIN = encode_stored(MAGIC)


class TailWriter:
    """Writes one increment into an empty file. Call messages as often as needed, then finish."""

    def __init__(self, file: BinaryIO) -> None:
        self._file = file
        self._file.write(BEGIN)
        self._pieces: list[bytes] = []
        self._size = 0
        self.count = 0

    def messages(self, messages: Iterable[Message]) -> None:
        """Write the next messages. Their sequences rise."""
        for one in messages:
            if not self.count:
                self._file.write(salt())
            subject = one.subject.encode("utf-8", "surrogateescape")
            entry = write_entry(subject, one.time_ns, one.sequence, one.header, one.payload or b"")
            self._pieces.append(entry)
            self._size += len(entry)
            self.count += 1
            if self._size >= STORED_BLOCK:
                self._flush()

    def finish(self, moment: Moment) -> int:
        """Write the moment that ends the increment, and return its position in the file."""
        self._flush()
        position = self._file.tell()
        self._pieces.append(moment.dump())
        self._flush()
        self._file.flush()
        return position

    def _flush(self) -> None:
        self._file.writelines(encode_frames(b"".join(self._pieces)))
        self._pieces, self._size = [], 0
