# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Replace parts of a snapshot without writing it again. Only the blocks with these parts change, the rest stays."""

from __future__ import annotations

import bisect
import re
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from typing import NamedTuple

from ..._base.files import DATA, open_file
from ..check.engine import decode_sparsely
from ..codec.s2 import Frame, FrameParser, decode_frame, frames_of, stored_frames
from ..v1.reader import TarWalker
from ..v2.reader import CONSUMER_PREFIX, EntryOrder, EntryParser, subject_text

# The field as servers write it. Inside a JSON text, the quotes have a backslash.
_REPLICAS = re.compile(rb'"num_replicas":([0-9])(?=[,}])')
_CONSUMER_META = re.compile(r"obs/([^/]+)/meta\.inf")
_MOST_META = 1024 * 1024
# A consumer's name, the bytes with its configuration, and their offset.
_Found = Iterator[tuple[str, bytes, int]]


class Edit(NamedTuple):
    """Replace length bytes from offset on."""

    offset: int
    length: int
    data: bytes


class Blocks:
    """Reads the blocks of a file, and remembers where each one is."""

    def __init__(self, path: str) -> None:
        self._path, self.decode = path, decode_sparsely
        self._starts = [0]
        self._places: list[tuple[int, int]] = []

    def __iter__(self) -> Iterator[Frame]:
        for frame in frames_of(Path(self._path)):
            self._places.append((frame.offset, frame.length))
            self._starts.append(self._starts[-1] + frame.raw_length)
            yield frame

    def in_file(self, decoded: Iterable[Edit]) -> list[Edit]:
        """Turn edits of the decoded bytes that were read into edits of the file. Raises FormatError and OSError."""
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


# ------------------------------------------------------------
# Change the replicas of consumers in a snapshot: one digit of each.


def with_replicas(path: str, format_name: str | None, wanted: Mapping[str, int], most: int) -> list[Edit]:
    """Return the edits that give each consumer its wanted replicas, but at most most.

    Raises FormatError and OSError.
    """
    blocks, digits = Blocks(path), []
    for name, content, offset in (_read_v2 if format_name == "V2" else _read_v1)(blocks):
        found = _REPLICAS.search(content)
        if found is None:
            continue
        number = min(wanted.get(name, int(found[1])), most)
        if number != int(found[1]):
            digits.append(Edit(offset + found.start(1), 1, str(number).encode()))
    return blocks.in_file(digits)


def _read_v2(blocks: Blocks) -> _Found:
    parser, order = EntryParser(headers=False, payloads=False), EntryOrder()
    head = bytearray()
    name, begun = "", -1
    for frame in blocks:
        data = decode_frame(frame)
        head += data
        for entry in parser.feed(data):
            if begun >= 0:
                yield name, bytes(head[begun : entry.offset]), begun
            order.accept(entry)
            consumer = not entry.sequence and entry.name.startswith(CONSUMER_PREFIX)
            name, begun = subject_text(entry.name[len(CONSUMER_PREFIX) :]), entry.offset if consumer else -1
            if begun < 0 and order.state is not None and not order.consumers_left:
                return


def _read_v1(blocks: Blocks) -> _Found:
    walker = TarWalker(lambda name, size: min(size, _MOST_META) if _CONSUMER_META.fullmatch(name) else 0)
    for frame in blocks:
        for member in walker.feed(frame.raw_length, lambda frame=frame: blocks.decode(frame)):  # type: ignore[misc]
            found = _CONSUMER_META.fullmatch(member.name)
            if found is not None:
                yield found[1], member.head, member.offset
