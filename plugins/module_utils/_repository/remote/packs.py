# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Packs: objects with parts of many files. `frames.py` has their format.

Scheduled backups and compaction write shared packs, which are stored like any data, under the digest of their first
upload. A continuous backup numbers its packs: `<account>/journal/<id>/data/<folder>/<number>-<size>-<CRC-32>`. So an
interval adds nothing to the list of objects, a listing shows a truncated pack, and no key is needed to check one.
"""

from __future__ import annotations

import datetime
import functools
import re
import tempfile
import threading
import typing as t
import weakref
import zlib

from ..._snapshot.ranges import Ranges
from ..._store.store import MIB, Store, Stored
from ..local.directory import os_errors
from .coding import sealed, suffix

JOURNAL_ID = r"\d{8}T\d{6}Z-[0-9a-f]{8}"
FOLDER = rf"journal/{JOURNAL_ID}/data/[0-9a-f]{{8}}"
NAME = re.compile(r"(\d+)-(\d+)-[0-9a-f]{8}((?:\.[0-9a-f]{8}\.age)?)")
_IN_MEMORY = 2 * MIB
# A rekey writes several packs at once.
_DISORDER = datetime.timedelta(minutes=1)


class Packed(t.NamedTuple):
    """Where a file is: in the packs with these `numbers` in the folder `source`, and in shared packs.

    `shared` has one bit for each of `Index.shared`. `stored`: the compressed size of the file.

    Release 1.2.0 wrote neither. There, `source` can be the digest of a pack, or without `member` of the gzipped file.
    """

    source: str
    member: str = ""
    numbers: Ranges = Ranges()
    shared: int = 0
    stored: int = 0

    @property
    def is_framed(self) -> bool:
        """Whether its packs have the format of `frames.py`."""
        return self.stored > 0

    @property
    def pack_count(self) -> int:
        """In how many packs it is."""
        return max(1, self.numbers.count + bin(self.shared).count("1"))


def positions(mask: int) -> list[int]:
    """The bits that are set."""
    return [at for at, bit in enumerate(reversed(f"{mask:b}")) if bit == "1"]


class Spool:
    """Bytes in memory, and beyond a limit in a file without a name. Methods raise PathError."""

    def __init__(self, store: Store) -> None:
        self._parent = store.temp_path
        self._file = tempfile.SpooledTemporaryFile(_IN_MEMORY, dir=self._parent)  # noqa: SIM115  see the next line
        weakref.finalize(self, self._file.close)
        self._lock = threading.Lock()
        self._size = 0

    def write(self, chunks: t.Iterable[bytes]) -> range:
        """Append the chunks, and return their position."""
        with self._lock, os_errors(self._parent):
            start = self._file.seek(self._size)
            self._size += sum(map(self._file.write, chunks))
            return range(start, self._size)

    def fill(self, size: int, chunks: t.Iterable[bytes]) -> range:
        """The same for a download of at most `size` bytes, which must not block other threads."""
        with self._lock:
            start = at = self._size
            self._size += size
        for chunk in chunks:
            with self._lock, os_errors(self._parent):
                self._file.seek(at)
                at += self._file.write(chunk)
        return range(start, at)

    def read(self, span: range) -> t.Iterator[bytes]:
        """What is at a position, in chunks of up to 1 MiB."""
        for start in span[::MIB]:
            with self._lock, os_errors(self._parent):
                self._file.seek(start)
                chunk = self._file.read(min(MIB, span.stop - start))
            yield chunk


def put_numbered(store: Store, folder: str, number: int, chunks: t.Iterable[bytes], recipients: t.Sequence[str]) -> str:
    """Store a compressed pack below the prefix `folder`. Returns its key."""
    spool = Spool(store)
    span = spool.write(sealed(chunks, recipients))
    key = f"{folder}/{number}-{len(span)}-{_checksum(spool.read(span))}{suffix(recipients)}"
    store.put(key, spool.read(span), len(span))
    return key


def _checksum(chunks: t.Iterable[bytes]) -> str:
    return f"{functools.reduce(lambda crc, chunk: zlib.crc32(chunk, crc), chunks, 0):08x}"


def matches_name(store: Store, pack: Stored) -> bool:
    """Download a numbered pack, and compare its checksum. Raises StoreError."""
    return pack.key.rpartition("-")[2].startswith(_checksum(store.chunks(pack.key, pack.size)))


def rewritten(packs: t.Mapping[int, Stored], committed: datetime.datetime) -> t.Iterator[int]:
    """The packs that were written after a later one, or after the commit of a set that needs them."""
    limit = committed
    for number in sorted(packs, reverse=True):
        if packs[number].modified > limit:
            yield number
        limit = min(limit, packs[number].modified + _DISORDER)


def numbered(folder: t.Iterable[Stored], recipients: t.Sequence[str]) -> dict[int, Stored]:
    """The listed packs for these recipients that have their full size. A rekey can replace one under another name."""
    by_age = sorted(folder, key=lambda one: one.modified)
    listed = ((NAME.fullmatch(one.key.rpartition("/")[2]), one) for one in by_age)
    return {
        int(name[1]): one for name, one in listed if name and name.group(2, 3) == (str(one.size), suffix(recipients))
    }
