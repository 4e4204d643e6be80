# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Change the replicas of consumers in an archive: one digit of each."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping

from ..codec.s2 import decode_frame
from ..v1.tarball import TarWalker
from ..v2.entries import EntryParser
from ..v2.walk import CONSUMER_PREFIX, EntryOrder, subject_text
from .edits import Blocks, Edit

# The field as servers write it. Inside a JSON text, the quotes have a backslash.
_REPLICAS = re.compile(rb'"num_replicas":([0-9])(?=[,}])')
_CONSUMER_META = re.compile(r"obs/([^/]+)/meta\.inf")
_MOST_META = 1024 * 1024
# A consumer's name, the bytes with its configuration, and their offset.
_Found = Iterator[tuple[str, bytes, int]]


def with_replicas(path: str, format_name: str | None, wanted: Mapping[str, int], most: int) -> list[Edit]:
    """Return the edits that give each consumer its wanted replicas, but at most most.

    Raises ArchiveError and OSError.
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
        for member in walker.feed(frame.raw_length, lambda frame=frame: decode_frame(frame)):  # type: ignore[misc]
            found = _CONSUMER_META.fullmatch(member.name)
            if found is not None:
                yield found[1], member.head, member.offset
