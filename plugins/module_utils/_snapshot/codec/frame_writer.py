# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Writes decoded bytes as S2 frames, and reuses a source's frames where their content is unchanged."""

from __future__ import annotations

import typing as t

from .s2 import COMPRESSED, STORED_BLOCK, Buffer, Frame, encode_frames

# Smaller frames are joined, so that a snapshot does not have thousands of them.
_WORTH_COPYING = 64 * 1024


class Source(t.NamedTuple):
    """A frame and its content, which ends at the position `end` of a batch's data."""

    end: int
    frame: Frame
    content: bytes

    @classmethod
    def of(cls, end: int, frame: Frame, content: bytes) -> tuple[Source, ...]:
        """This frame if it is worth copying. An uncompressed one is not, as the writer may be able to compress it."""
        return (cls(end, frame, content),) if frame.kind == COMPRESSED and len(content) >= _WORTH_COPYING else ()


class FrameWriter:
    """Call `flush` at the end."""

    def __init__(self, file: t.BinaryIO) -> None:
        self._file = file
        self._pending = bytearray()

    def write(self, data: Buffer, source: Source | None = None) -> None:
        """`source`: a frame that may have the same content as the last bytes so far."""
        pending = self._pending
        pending += data
        if source and pending.endswith(source.content):
            del pending[-len(source.content) :]
            self.frame(source.frame)
        elif len(pending) >= 2 * STORED_BLOCK:
            # The last block waits, because it can be the beginning of a source's frame.
            size = (len(pending) // STORED_BLOCK - 1) * STORED_BLOCK
            self._pending = pending[size:]
            self._file.writelines(encode_frames(memoryview(pending)[:size]))

    def frame(self, frame: Frame) -> None:
        """Copy a frame."""
        self.flush()
        self._file.writelines(frame.whole)

    def flush(self) -> None:
        pending, self._pending = self._pending, bytearray()
        self._file.writelines(encode_frames(memoryview(pending)))
