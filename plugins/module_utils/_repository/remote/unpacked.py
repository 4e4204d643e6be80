# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What a run has read from packs. It also decodes those of release 1.2.0, which must be downloaded whole.

Such a pack is one gzip stream of pieces. A piece is its header, its member's name, and its bytes.
"""

from __future__ import annotations

import collections
import struct
import threading
import typing as t
import weakref
import zlib
from concurrent.futures import ThreadPoolExecutor

from ..._store.place import StoreError
from ..._store.store import MIB, Store
from .coding import damaged, decompressed
from .pack_reader import PackReader
from .packs import Spool

# The length of the member's name, the offset in its file, the length of the piece.
_PIECE = struct.Struct(">HQI")
# The offset in the file, and the position and length in the spool.
_BLOCK = struct.Struct(">QQI")
_IN_MEMORY = 16 * MIB
# So many packs of up to 1 MiB are downloaded at once.
_AHEAD = 16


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


class Unpacked:
    """The pieces of the packs that a run has read, sorted by file. So each pack is downloaded once for all streams."""

    _of_store: t.ClassVar[weakref.WeakKeyDictionary[Store, Unpacked]] = weakref.WeakKeyDictionary()
    _lock = threading.Lock()

    def __init__(self, store: Store) -> None:
        self._spool = Spool(store)
        # A strong reference would keep the store in `_of_store` for ever.
        self.reader = PackReader(weakref.proxy(store))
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
        fresh.damaged, fresh.reader.damage = cls.of(store).damaged, cls.of(store).reader.damage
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
                if self._buffered > _IN_MEMORY:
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
