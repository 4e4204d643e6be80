# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Read the message blocks of a V1 file one after the other."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from ..._text.times import format_ns
from ..bounds import MOST_TOMBSTONES, Allowance, allowance, too_large
from ..codec.s2 import Decode, decode_frame
from ..frames import Path, Stop, frames_of
from .block import BlockParser, Record
from .tarball import TarWalker

_BLOCK = "msgs/", ".blk"


def block_number(name: str) -> int | None:
    """Return the number of a message block from its member's name. Return None for other members."""
    number = name[len(_BLOCK[0]) : -len(_BLOCK[1])]
    fits = name.startswith(_BLOCK[0]) and name.endswith(_BLOCK[1]) and number.isascii() and number.isdigit()
    return int(number) if fits and len(number) < 11 else None


def block_pieces(
    path: Path, stop: Stop = None, allowed: Allowance | None = None, decode: Decode = decode_frame
) -> Iterator[tuple[str, memoryview]]:
    """Return the content of all message blocks of a V1 file in order, as (member, piece).

    Raises ArchiveError and OSError.
    """
    pieces: list[tuple[str, memoryview]] = []
    walker = TarWalker(lambda _name, _size: 0, lambda name, piece: pieces.append((name, piece)))
    for frame in frames_of(path, stop, allowed):
        walker.feed(frame.raw_length, lambda frame=frame: decode(frame))  # type: ignore[misc]
        yield from (pair for pair in pieces if block_number(pair[0]) is not None)
        pieces.clear()
    if stop is None or not stop():
        walker.finish()


def files_size(path: Path) -> int:
    """Return the size in bytes of all files in a V1 archive. Raises ArchiveError and OSError."""
    walker, size = TarWalker(lambda _name, _size: 0), 0
    for frame in frames_of(path):
        members = walker.feed(frame.raw_length, lambda frame=frame: decode_frame(frame))  # type: ignore[misc]
        size += sum(member.size for member in members)
    return size


def parsed(
    path: Path, stop: Stop, known: int, decode: Decode = decode_frame
) -> Iterator[tuple[BlockParser, Iterator[Record]]]:
    """Return each block's parser with the next records, again and again. Raises ArchiveError and OSError."""
    parser: BlockParser | None = None
    allowed = allowance(path, known)
    expanded = Allowance(allowed.most)
    for name, piece in block_pieces(path, stop, allowed, decode):
        if parser is None or parser.name != name:
            if parser is not None:
                yield parser, parser.finish()
            parser = BlockParser(name, expanded)
        yield parser, parser.feed(piece)
    if parser is not None and (stop is None or not stop()):
        yield parser, parser.finish()


def without_index(path: Path, stop: Stop, known: int) -> tuple[frozenset[int], dict[str, Any]]:
    """Read all blocks of an archive that has no index.

    Returns the sequences that are marked as deleted, and the stream's state if no other messages were deleted.
    """
    deleted: set[int] = set()
    first: Record | None = None
    last, erased = (0, 0), (0, 0)
    messages = size = 0
    for parser, records in parsed(path, stop, known):
        for record in records:
            first = first or record
            last = record.sequence, record.time_ns
            messages, size = messages + 1, size + record.size
        erased = max(erased, parser.erased)
        deleted.update(parser.tombstones)
        parser.tombstones.clear()
        if len(deleted) > MOST_TOMBSTONES:
            raise too_large(f"it marks more than {MOST_TOMBSTONES} deleted messages, and has no index", parser.name)
    end = max(last, erased)
    return frozenset(deleted), {
        "messages": messages,
        "bytes": size,
        "first_seq": first.sequence if first else end[0] + 1,
        "first_ts": format_ns(first.time_ns if first else 0),
        "last_seq": end[0],
        "last_ts": format_ns(end[1]),
    }
