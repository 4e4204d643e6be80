# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Packs: compressed objects with pieces of many files. A piece is its header, its member's name, and its bytes.

A scheduled backup stores a pack under its digest, like any data. A continuous backup numbers its packs:
`<account>/journal/<id>/data/<run>/<number>-<size>-<CRC-32>`. So a range of numbers locates a file that has grown for a
day, a listing shows a truncated pack, and a run without a key can check one that was overwritten.
"""

from __future__ import annotations

import collections
import datetime
import functools
import re
import struct
import tempfile
import threading
import typing as t
import weakref
import zlib
from concurrent.futures import ThreadPoolExecutor

from ..._snapshot.ranges import Ranges
from ..._store.place import StoreError
from ..._store.store import MIB, Store, Stored
from ..local.directory import os_errors
from .coding import damaged, decompressed, sealed, suffix
from .journal import ID

FOLDER = rf"journal/{ID}/data/[0-9a-f]{{8}}"
NAME = re.compile(r"(\d+)-(\d+)-[0-9a-f]{8}((?:\.[0-9a-f]{8}\.age)?)")
# The length of the member's name, the offset in its file, the length of the piece.
_PIECE = struct.Struct(">HQI")
# The offset in the file, and the position and length in the spool.
_BLOCK = struct.Struct(">QQI")
_IN_MEMORY = 8 * MIB
# So many packs of up to 1 MiB are downloaded at once.
_AHEAD = 16
# A rekey writes several packs at once.
_DISORDER = datetime.timedelta(minutes=1)


class Packed(t.NamedTuple):
    """Where a file is. `source`: the digest of one pack, or the folder with the packs of these `numbers`.

    Without `member`, the object is the compressed file itself.
    """

    source: str
    member: str = ""
    numbers: Ranges = Ranges()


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

    def read(self, span: range) -> t.Iterator[bytes]:
        """What is at a position, in chunks of up to 1 MiB."""
        for start in span[::MIB]:
            with self._lock, os_errors(self._parent):
                self._file.seek(start)
                chunk = self._file.read(min(MIB, span.stop - start))
            yield chunk


def pieces(member: str, offset: int, chunks: t.Iterable[bytes]) -> t.Iterator[bytes]:
    """Encode the bytes of a file from `offset` on. No chunk may exceed 1 MiB."""
    name = member.encode()
    for chunk in chunks:
        yield _PIECE.pack(len(name), offset, len(chunk)) + name + chunk
        offset += len(chunk)


def _parse(chunks: t.Iterable[bytes], where: str) -> t.Iterator[tuple[bytes, int, bytes]]:
    rest = b""
    for chunk in decompressed(chunks, where):
        rest, at = rest + chunk, 0
        while (name := at + _PIECE.size) <= len(rest):
            length, offset, size = _PIECE.unpack_from(rest, at)
            if size > MIB:
                raise damaged(where)
            if name + length + size > len(rest):
                break
            at = name + length + size
            yield rest[name : name + length], offset, rest[name + length : at]
        rest = rest[at:]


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


def numbered(store: Store, folder: str, recipients: t.Sequence[str]) -> dict[int, Stored]:
    """The packs for these recipients that have their full size. A rekey can replace one under another name."""
    by_age = sorted(store.list(folder), key=lambda one: one.modified)
    listed = ((NAME.fullmatch(one.key.rpartition("/")[2]), one) for one in by_age)
    return {
        int(name[1]): one for name, one in listed if name and name.group(2, 3) == (str(one.size), suffix(recipients))
    }


class Unpacked:
    """The pieces of the packs that a run has read, sorted by file. So each pack is downloaded once for all streams."""

    _of_store: t.ClassVar[weakref.WeakKeyDictionary[Store, Unpacked]] = weakref.WeakKeyDictionary()
    _lock = threading.Lock()

    def __init__(self, store: Store) -> None:
        self._spool = Spool(store)
        #: The packs that were read, each with the message about its damage.
        self._read: dict[str, str] = {}
        self.damaged: set[str] = set()
        self._blocks: dict[tuple[str, bytes], bytearray] = collections.defaultdict(bytearray)
        #: Adjacent pieces are joined before they are spooled: a day has millions of them.
        self._open: dict[tuple[str, bytes], tuple[int, bytearray]] = {}
        self._buffered = 0

    @classmethod
    def of(cls, store: Store) -> Unpacked:
        """The one that all sets of a store share."""
        with cls._lock:
            if store not in cls._of_store:
                cls._of_store[store] = cls(store)
            return cls._of_store[store]

    @classmethod
    def release(cls, store: Store) -> None:
        """Start afresh, except for the known damage. The temporary space is freed when its last reader ends."""
        fresh = cls(store)
        fresh.damaged = cls.of(store).damaged
        cls._of_store[store] = fresh

    def load(self, source: str, sizes: t.Mapping[str, int], read: t.Callable[[str], t.Iterator[bytes]]) -> None:
        """Take in the packs with these keys and sizes. Raises StoreError."""

        def ahead(key: str) -> t.Iterable[bytes]:
            return list(read(key)) if sizes[key] <= MIB else read(key)

        with self._lock, ThreadPoolExecutor(_AHEAD) as pool:
            new = [key for key in sizes if key not in self._read]
            for start in range(0, len(new), _AHEAD):
                for key, download in [(key, pool.submit(ahead, key)) for key in new[start : start + _AHEAD]]:
                    self._read[key] = self._take(source, key, download.result)
            self._flush(list(self._open))
        if damage := next(filter(None, map(self._read.get, sizes)), ""):
            raise StoreError(damage, error="backup_invalid")

    def _take(self, source: str, key: str, chunks: t.Callable[[], t.Iterable[bytes]]) -> str:
        try:
            for member, offset, content in _parse(chunks(), key):
                file = source, member
                if (block := self._open.get(file)) and (block[0] + len(block[1]) != offset or len(block[1]) >= MIB):
                    self._flush([file])
                self._open.setdefault(file, (offset, bytearray()))[1].extend(content)
                self._buffered += len(content)
                if self._buffered > 2 * _IN_MEMORY:
                    self._flush(list(self._open))
        except StoreError as exc:
            if exc.error != "backup_invalid":
                raise
            self.damaged.add(key)
            return exc.message
        return ""

    def _flush(self, files: t.Iterable[tuple[str, bytes]]) -> None:
        for file in files:
            offset, content = self._open[file]
            span = self._spool.write([zlib.compress(content, 1)])
            self._blocks[file] += _BLOCK.pack(offset, span.start, len(span))
            self._buffered -= len(content)
            del self._open[file]

    def chunks(self, source: str, member: str, size: int) -> t.Iterator[bytes]:
        """The first `size` bytes of a file, or fewer if a piece is missing. A later point can have added more."""
        at = 0
        for offset, start, length in sorted(_BLOCK.iter_unpack(bytes(self._blocks[source, member.encode()]))):
            if offset > at or at == size:
                return
            block = zlib.decompress(b"".join(self._spool.read(range(start, start + length))))
            # Blocks overlap if a download broke off and was repeated.
            if part := block[at - offset : size - offset]:
                at += len(part)
                yield part
