# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Splits the S2 blocks of a V2 snapshot, while it is read.

A server stores all entries of a block before it takes the next chunk, and aborts the restore if that takes 5 s. One
block can hold thousands of consumers, or of messages that the server syncs one by one, so small chunks do not help.
"""

from __future__ import annotations

import typing as t

from ..codec.s2 import S2_IDENTIFIER, FrameParser, decode_frame, stored_frames
from ..v2.reader import EntryParser

Read = t.Callable[[int], bytes]
READ = 1 << 20


def with_small_blocks(read: Read, block_size: int, *, messages: bool = False) -> Read:
    """Wrap the `read` function of a snapshot. The result also raises FormatError.

    Without `messages`, only the blocks with consumers are decoded and split.
    """
    return as_read(_blocks(read, block_size, messages))


def as_read(blocks: t.Iterator[bytes]) -> Read:
    """A `read` function for the concatenation of these blocks."""
    buffer = bytearray()

    def read_blocks(size: int) -> bytes:
        while len(buffer) < size and (block := next(blocks, None)) is not None:
            buffer.extend(block)
        data = bytes(buffer[:size])
        del buffer[:size]
        return data

    return read_blocks


def _blocks(read: Read, block_size: int, messages: bool) -> t.Iterator[bytes]:
    frames, entries, in_messages = FrameParser(), EntryParser(headers=False, payloads=False), False
    yield S2_IDENTIFIER
    while data := read(READ):
        for frame in frames.feed(data):
            if in_messages:
                yield b"".join(frame.whole)
            else:
                content = decode_frame(frame)
                in_messages = not messages and any(entry.sequence for entry in entries.feed(content))
                yield b"".join(stored_frames(content, block_size))
    frames.finish()
