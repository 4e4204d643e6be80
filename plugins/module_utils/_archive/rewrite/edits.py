# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Replace parts of an archive without writing it again. Only the blocks with these parts change, the rest stays."""

from __future__ import annotations

import bisect
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import NamedTuple

from ..._files.reading import DATA, open_file
from ..codec.s2 import Frame, FrameParser, decode_frame, stored_frames
from ..frames import frames_of


class Edit(NamedTuple):
    """Replace length bytes from offset on."""

    offset: int
    length: int
    data: bytes


class Blocks:
    """Reads the blocks of a file, and remembers where each one is."""

    def __init__(self, path: str) -> None:
        self._path = path
        self._starts = [0]
        self._places: list[tuple[int, int]] = []

    def __iter__(self) -> Iterator[Frame]:
        for frame in frames_of(Path(self._path)):
            self._places.append((frame.offset, frame.length))
            self._starts.append(self._starts[-1] + frame.raw_length)
            yield frame

    def in_file(self, decoded: Iterable[Edit]) -> list[Edit]:
        """Turn edits of the decoded bytes that were read into edits of the file. Raises ArchiveError and OSError."""
        by_block: dict[int, list[Edit]] = {}
        for offset, length, data in sorted(decoded):
            number, end = bisect.bisect_right(self._starts, offset) - 1, offset + length
            while offset < end:
                taken = min(end, self._starts[number + 1]) - offset
                by_block.setdefault(number, []).append(Edit(offset - self._starts[number], taken, data))
                number, offset, data = number + 1, offset + taken, b""
        edits = []
        with open_file(self._path, DATA) as file:
            for number, parts in sorted(by_block.items()):
                offset, length = self._places[number]
                file.seek(offset)
                (frame,) = FrameParser(offset).feed(file.read(length))
                content = bytearray(decode_frame(frame))
                for part in reversed(parts):
                    content[part.offset : part.offset + part.length] = part.data
                edits.append(Edit(offset, length, b"".join(stored_frames(bytes(content)))))
        return edits
