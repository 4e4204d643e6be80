# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Find the bytes of the messages that a stream still has. It makes no object for a message, so it is fast."""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import NamedTuple

from ..codec.varint import read_uvarint
from ..errors import ArchiveError
from .entries import MAGIC, MAX_CONTENT, MAX_NAME

_NUMBER = rb"[\x80-\xff]{0,9}[\x00-\x7f]"
# The five numbers at the start of each entry: size of the name, time, sequence, sizes of headers and payload.
_numbers = re.compile(b"(%b)%b([\x00-\xff])((?<=[\x80-\xff])%b|(?<=[\x00-\x7f]))(%b)(%b)" % ((_NUMBER,) * 5)).match
_LONGEST = 50
_MOST_KNOWN = 10_000
_NEVER = (1 << 64, 1 << 64)


class _Sizes(dict[bytes, int]):
    """Numbers by their bytes. Most sizes come again and again."""

    def __missing__(self, data: bytes) -> int:
        if len(self) > _MOST_KNOWN:
            self.clear()
        self[data] = number = read_uvarint(data, 0)[0]
        return number


class Other(NamedTuple):
    """An entry that is not a message. messages, first, last: of those between the one before it and this one."""

    data: bytes
    messages: int
    first: int
    last: int


class Sieve:
    """Takes the decoded bytes of files with entries, and keeps the messages that are not in C(dead).

    - dead: rising ranges of sequences.
    - others: None, or a list that gets every entry that is not a message.
    - count: kept messages so far. last: the last sequence so far.
    - rest: the beginning of an entry that is not complete enough.
    """

    def __init__(self, dead: Iterable[tuple[int, int]] = (), others: list[Other] | None = None) -> None:
        self._dead = iter(dead)
        self._range = next(self._dead, _NEVER)
        self._left = len(MAGIC)
        self._keeps = False
        self._sizes = _Sizes()
        self.others = others
        # The first sequence and the number of messages since the last other entry.
        self._run = (0, 0)
        self._ended = False
        self.rest = b""
        self.count = self.last = 0

    def begin_file(self) -> None:
        """Expect the beginning of the next file. Its sequences are higher."""
        self._left, self._keeps, self.rest = len(MAGIC), False, b""

    @property
    def complete(self) -> bool:
        """Whether the last entry is complete, and not a message."""
        return not (self._left or self.rest or self._run[1])

    def keeps_all(self, until: int) -> bool:
        """Return whether all messages that follow are kept, up to this sequence, and there may be some."""
        return self.last > 0 and not self._ended and (self._keeps or not self._left) and self._range[0] > until

    def feed(  # noqa: C901 - one loop, because a call for each message would be slow
        self, data: bytes
    ) -> tuple[bytes, list[tuple[int, int]]]:
        """Return rest and data as one, and which ranges of that to keep. Raises ArchiveError v2_entry_invalid."""
        data = self.rest + data if self.rest else data
        size, pos, last, sizes = len(data), self._left, self.last, self._sizes
        (dead, until), (first, count) = self._range, self._run
        kept: list[tuple[int, int]] = []
        begin, self.rest = 0 if self._keeps else -1, b""
        while pos < size:
            found = _numbers(data, pos)
            if found is None:
                self.rest = data[pos:]
                if len(self.rest) > _LONGEST:
                    raise _invalid(last)
                break
            name, low, high, header, payload = found.groups()
            sequence = sizes[high] << 7 | low[0] & 0x7F if high else low[0]
            content = sizes[header] + sizes[payload]
            end = found.end() + sizes[name] + content
            if content > MAX_CONTENT or sizes[name] > MAX_NAME:
                raise _invalid(last)
            if sequence:
                if sequence <= last:
                    raise ArchiveError("v2_sequence", f"message {sequence} comes after {last}")
                last = sequence
                first = first or sequence
                count += 1
                while sequence > until:
                    dead, until = next(self._dead, _NEVER)
            elif self.others is not None:
                if end > size:
                    self.rest = data[pos:]
                    break
                self.others.append(Other(data[pos:end], count, first, last))
                first = count = 0
            else:
                self._ended = last > 0
            if sequence and sequence < dead:
                self.count += 1
                begin = pos if begin < 0 else begin
            elif begin >= 0:
                kept.append((begin, pos))
                begin = -1
            pos = end
        end = min(pos, size)
        if 0 <= begin < end:
            kept.append((begin, end))
        self._left, self._keeps = max(pos - size, 0), begin >= 0 and pos > size
        self._range, self._run, self.last = (dead, until), (first, count), last
        return data, kept


def _invalid(last: int) -> ArchiveError:
    return ArchiveError("v2_entry_invalid", f"the entry after message {last} has impossible numbers")
