# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Give the consumers in a snapshot other states and configurations, add or drop some, and replace message headers."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from ..codec.s2 import decode_frame
from ..reader import Consumer, Snapshot
from ..v1.encode import TAR_BLOCK, consumer_identity, encode_consumer_positions, meta_members, tar_files
from ..v1.reader import TarWalker, decode_json
from ..v2.reader import MAGIC, STATE_NAME, EntryParser, write_entry
from ..v2.writer import consumer_entry
from .edits import Blocks, Edit


def with_consumers(
    path: str,
    snapshot: Snapshot,
    consumers: Sequence[Consumer],
    time_ns: int,
    headers: Mapping[int, bytes] | None = None,
) -> list[Edit]:
    """Return the edits after which the snapshot in path has exactly these consumers.

    headers: header blocks of the same size by sequence; V2 only, as V1 has checksums. Raises FormatError and OSError.
    """
    blocks = Blocks(path)
    if snapshot.format == "V2":
        return blocks.in_file(list(_v2(blocks, snapshot, consumers, time_ns, dict(headers or {}))))
    return blocks.in_file(list(_v1(blocks, snapshot, consumers, time_ns)))


def _v2(
    blocks: Blocks, snapshot: Snapshot, consumers: Sequence[Consumer], time_ns: int, headers: dict[int, bytes]
) -> Iterator[Edit]:
    state = json.dumps({**snapshot.state, "consumer_count": len(consumers)}, separators=(",", ":")).encode()
    head = [MAGIC, write_entry(STATE_NAME, time_ns, 0, b"", state), *(consumer_entry(c, time_ns) for c in consumers)]
    parser = EntryParser(headers=False, payloads=False)
    header, payload_size = b"", 0
    for frame in blocks:
        for entry in parser.feed(decode_frame(frame)):
            if head and (entry.sequence or entry.is_end):
                yield Edit(0, entry.offset, b"".join(head))
                head = []
            if header:
                # The previous entry ends with its header and its payload.
                yield Edit(entry.offset - payload_size - len(header), len(header), header)
            if not (head or headers):
                return
            header, payload_size = headers.pop(entry.sequence, b""), entry.payload_size


def _v1(blocks: Blocks, snapshot: Snapshot, consumers: Sequence[Consumer], time_ns: int) -> Iterator[Edit]:
    wanted = {one.name: one for one in consumers}
    changed = {one.name for one in snapshot.consumers if wanted.get(one.name) != one}

    def owner(member: str) -> str:
        parts = member.split("/")
        return parts[1] if parts[0] == "obs" and len(parts) > 2 and parts[1] in changed else ""

    def members(one: Consumer, own: dict[str, Any]) -> bytes:
        key = f"{(snapshot.config or {}).get('name')}/{one.name}"
        files = meta_members(f"obs/{one.name}/", key, {**own, **one.config})
        files.append((f"obs/{one.name}/o.dat", encode_consumer_positions(one.state, time_ns)))
        return tar_files(files, time_ns)

    archived = {one.name for one in snapshot.consumers}
    added = b"".join(
        members(one, consumer_identity(one.name, time_ns)) for one in consumers if one.name not in archived
    )
    walker = TarWalker(lambda name, size: size if owner(name) and name.endswith("/meta.inf") else 0)
    end = 0
    for frame in blocks:
        if added and frame.raw_length:
            # Servers accept the members in any order. An edit has to replace at least one byte.
            yield Edit(0, 1, added + bytes(decode_frame(frame)[:1]))
            added = b""
        for member in walker.feed(frame.raw_length, lambda frame=frame: blocks.decode(frame)):  # type: ignore[misc]
            # A member with a long name has more than one header.
            begin, end = end, member.offset + member.size + -member.size % TAR_BLOCK
            name = owner(member.name)
            if not name:
                continue
            data = b""
            if member.head and name in wanted:
                own = {key: value for key, value in decode_json(member.head).items() if key in ("Created", "Name")}
                data = members(wanted[name], own)
            yield Edit(begin, end - begin, data)
