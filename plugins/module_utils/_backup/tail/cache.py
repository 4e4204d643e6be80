# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Caches the deleted sequences and the message index of a recovery point for the next incremental backup.

An object store cannot supply them, because a backup host may have no key for its data. After a miss, the next recovery
point lists all deleted sequences, and the stream may be scanned.
"""

from __future__ import annotations

import contextlib
import dataclasses
import hashlib
import itertools
import os
import re
import struct
import sys
import typing as t
import zlib
from array import array

from ..._base.cache import cache_directory, evict
from ..._base.directories import remove_file
from ..._base.files import ANY, create_file, open_file
from ..._base.threads import in_thread
from ..._repository.manifest import Manifest
from ..._snapshot.ranges import Ranges
from .index import MessageIndex

#: Bytes that a continuous backup keeps in memory between intervals. Other entries are written in each interval.
CONTINUOUS_MEMORY = 64 << 20
_DISK, _AGE = 1 << 30, 35 * 86400
_NAME = re.compile(r"deletions-[0-9a-f]{32}")
# Size and CRC-32 of a part of a file. The checksum continues that of the previous part.
_PART = struct.Struct("<II")
_END = b"end"


def name_of(manifest: Manifest) -> str:
    """Identifies the last recovery point of a backup, also after a consolidation."""
    point = (1, sys.byteorder, manifest.stream, manifest.created, manifest.started_at, manifest.state.extent)
    return f"deletions-{hashlib.sha256(repr(point).encode()).hexdigest()[:32]}"


@dataclasses.dataclass
class Entry:
    """The state at the recovery point `name`.

    That point may never be committed. So `previous` names the one before it, and `delta` was deleted since; `None` if
    that is unknown. `file`: the entry on disk from which this one descends.
    """

    name: str = ""
    gone: Ranges | None = None
    index: MessageIndex = dataclasses.field(default_factory=MessageIndex)
    previous: str = ""
    delta: Ranges | None = None
    file: str = ""

    @property
    def size(self) -> int:
        """Its bytes."""
        return self.index.size + 16 * sum(one.runs for one in (self.gone, self.delta) if one)


class DeletionCache:
    """Keeps up to `memory` bytes until `flush`, and the rest in the cache directory."""

    def __init__(self, memory: int = 0) -> None:
        self._memory = memory
        self._entries: dict[str, Entry] = {}

    async def take(self, manifest: Manifest) -> Entry:
        """The entry of a backup; an empty one after a miss. The caller may change it."""
        name, last = name_of(manifest), manifest.state.last_seq
        entry = self._entries.pop(manifest.stream, Entry())
        if entry.previous == name and entry.gone is not None and entry.delta is not None:
            # What is missing here lies before the stream's first message by now.
            gone = entry.gone.without(entry.delta)
            await in_thread(lambda _stop: entry.index.retain(last.__ge__))
            entry = Entry(name, gone, entry.index, file=entry.file)
        if entry.name != name:
            return await in_thread(lambda _stop: _load(name))
        # If the caller fails, the next attempt still has to notice messages that have returned.
        self._entries[manifest.stream] = Entry(name, entry.gone, file=entry.file)
        return entry

    async def put(self, stream: str, entry: Entry) -> None:
        """Keep the entry of a new recovery point."""
        self._entries.pop(stream, None)
        used = sum(one.size for one in self._entries.values())
        if self._memory and (not used or used + entry.size <= self._memory):
            self._entries[stream] = entry
        else:
            await in_thread(lambda _stop: _save(entry))

    def flush(self) -> None:
        """Write all entries for the next run."""
        while self._entries:
            _save(self._entries.popitem()[1])


def _save(entry: Entry) -> None:
    directory = cache_directory()
    if not directory or entry.gone is None:
        return
    path = os.path.join(directory, entry.name)
    parts = itertools.chain([entry.file.encode()], map(bytes, entry.gone.ends), entry.index.dump(), [_END])
    checksum = zlib.crc32(entry.name.encode())
    try:
        evict(directory, _NAME, _DISK - entry.size, _AGE)
        remove_file(path)  # the audit of an unchanged stream renews its entry
        with create_file(path) as file:
            for part in parts:
                checksum = zlib.crc32(part, checksum)
                file.writelines((_PART.pack(len(part), checksum), part))
    except OSError:
        with contextlib.suppress(OSError):
            remove_file(path)


def _load(name: str) -> Entry:
    directory = cache_directory()
    if not directory:
        return Entry()
    try:
        with open_file(os.path.join(directory, name), ANY) as file:
            parts = _parts(file, zlib.crc32(name.encode()))
            ancestor = next(parts).decode()
            entry = Entry(name, Ranges.of_ends(array("Q", next(parts)), array("Q", next(parts))), file=name)
            entry.index.load(parts)
        if ancestor != name and _NAME.fullmatch(ancestor):  # a later recovery point is committed now
            remove_file(os.path.join(directory, ancestor))
    except (OSError, ValueError, struct.error):
        return Entry()
    return entry


def _parts(file: t.BinaryIO, checksum: int) -> t.Iterator[bytes]:
    while True:
        size, expected = _PART.unpack(file.read(_PART.size))
        part = file.read(min(size, CONTINUOUS_MEMORY))
        if (checksum := zlib.crc32(part, checksum)) != expected:
            raise ValueError("the cache file is damaged")
        if part == _END:
            return
        yield part
