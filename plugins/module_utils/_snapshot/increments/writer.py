# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Write increments: messages, then the moment that ends them. Files of increments can be joined without decoding."""

from __future__ import annotations

import itertools
from collections.abc import Iterable
from typing import BinaryIO

from ..codec.s2 import STORED_BLOCK, encode_frames, encode_stored, salt, stored_frames
from ..v2.encode import encode_messages
from ..v2.reader import MAGIC, Message
from .reader import Moment

#: How each file begins. What follows can be put behind another file.
BEGIN = encode_stored(MAGIC)
# Messages that are encoded together.
_BATCH = 1024


class TailWriter:
    """Writes one increment into an empty file. Call messages as often as needed, then finish."""

    def __init__(self, file: BinaryIO, compress: bool = True) -> None:
        self._encode = encode_frames if compress else stored_frames
        self._file = file
        self._file.write(BEGIN)
        self._pieces: list[bytes] = []
        self._size = 0
        self.count = 0

    def messages(self, messages: Iterable[Message]) -> None:
        """Write the next messages. Their sequences rise."""
        rest = iter(messages)
        while batch := list(itertools.islice(rest, _BATCH)):
            if not self.count:
                self._file.write(salt())
            self.count += len(batch)
            for piece in encode_messages(batch):
                self._pieces.append(piece)
                self._size += len(piece)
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
        self._file.writelines(self._encode(b"".join(self._pieces)))
        self._pieces, self._size = [], 0
