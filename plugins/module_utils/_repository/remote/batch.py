# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Collects the increments and small files of one set into packs, with the frames that compaction moves."""

from __future__ import annotations

import collections
import functools
import hashlib
import itertools
import operator
import secrets
import threading
import typing as t

from ..._snapshot.increments.link import link
from ..._snapshot.ranges import Ranges
from ..._store.place import LOST, ignoring
from ..._store.store import MIB, Store
from ..content import Content
from ..manifest import FileDigest, Manifest
from . import compaction, layout
from .frames import MEMBER_BYTES, PackWriter
from .index import Files, Index, trimmed
from .pack_reader import PackReader
from .packs import Packed, Spool, positions, put_numbered
from .parallel import read_each
from .sets import ListedPacks


class _Piece(t.NamedTuple):
    """The bytes of a file from `offset` on."""

    offset: int
    spool: Spool
    span: range

    def read(self) -> t.Iterator[tuple[int, bytes]]:
        return zip(itertools.count(self.offset, MIB), self.spool.read(self.span))


#: By member: the digest of its file, and what this set adds to it.
_Additions = dict[str, tuple[str, _Piece]]


class Batch:
    """Lives for as long as its writer commits one set after the other. `send` uploads a shared pack.

    Methods raise StoreError and PathError. Several threads may call `add` and `flush`.
    """

    def __init__(
        self, store: Store, account: str, recipients: tuple[str, ...], send: t.Callable[[Content], None]
    ) -> None:
        self._store, self._account, self._recipients, self._send = store, account, recipients, send
        self._lock = threading.Lock()
        #: The objects that a location can name by their digests.
        self.objects: dict[str, FileDigest] = {}
        #: The running hashes of the files that this batch has written.
        self._hashers: dict[str, t.Any] = {}
        self._leave_folder()
        self.reset(Index("", {}))

    def _leave_folder(self) -> None:
        #: Where the numbered packs are, and how many.
        self.folder, self._number = "", 0
        #: What each member has in them, and its stored size. Merging that needs no download, and compresses better.
        self._numbered: dict[str, list[_Piece]] = {}
        self._numbered_sizes = collections.Counter[str]()
        self._spool = Spool(self._store)

    def reset(self, before: Index) -> None:
        """Begin the set after `before`."""
        self._new: _Additions = {}
        self._new_size = 0
        self._moved = self._new_pack()
        #: The new backups, each with all its files.
        self.backups: dict[str, tuple[Manifest, Files]] = {}
        self.inline, self.packed, self._shared = dict(before.inline), dict(before.packed), list(before.shared)
        self._hashers = {digest: one for digest, one in self._hashers.items() if digest in self.packed}
        self._total = sum(self._sizes(self.packed).values())

    def _new_pack(self) -> PackWriter:
        return PackWriter(Spool(self._store), self._recipients)

    # New files

    def can_grow(self, file: FileDigest) -> bool:
        """Whether `add` can continue this file. A location has only one folder."""
        where = self.packed.get(file.sha256)
        return bool(where and where.is_framed and where.source in ("", self.folder))

    def is_own(self, file: FileDigest) -> bool:
        """Whether this batch has written the end of a file. Any other one continues with a `link`."""
        return file.sha256 in self._hashers

    def add(self, name: str, chunks: t.Iterable[bytes], after: FileDigest | None = None) -> FileDigest:
        """Take a file that consists of `after` and the chunks. It replaces an earlier addition to `after`."""
        hasher, spool = hashlib.sha256(), self._spool
        if after and self.is_own(after):
            hasher = self._hashers[after.sha256].copy()
        elif after:
            chunks = itertools.chain([link(after.sha256)], chunks)
        piece = _Piece(after.size if after else 0, spool, spool.write(chunks))
        for chunk in spool.read(piece.span):
            hasher.update(chunk)
        file = FileDigest(name, piece.offset + len(piece.span), hasher.hexdigest())
        where = self.packed[after.sha256] if after else Packed("", secrets.token_hex(MEMBER_BYTES))
        with self._lock:
            self._hashers[file.sha256], self.packed[file.sha256] = hasher, where
            self._new[where.member] = file.sha256, piece
            self._new_size += len(piece.span)
        return file

    def add_inline(self, name: str, content: bytes) -> FileDigest:
        """Take a file without message data. It goes into the index."""
        file = FileDigest(name, len(content), hashlib.sha256(content).hexdigest())
        self.inline[file.sha256] = content
        return file

    def take(self, manifest: Manifest, file: FileDigest) -> None:
        """Note the new backup of a stream. `file`: of its manifest."""
        self.backups[manifest.stream] = manifest, (*manifest.files, file)

    def discard(self, file: FileDigest) -> None:
        """Note that a file has an object of its own now."""
        self.inline.pop(file.sha256, None)
        self.packed.pop(file.sha256, None)

    @property
    def is_full(self) -> bool:
        """Whether the additions fill a pack even after compression."""
        return self._new_size >= 4 * compaction.target_size(self._total)

    def flush(self) -> None:
        """If it `is_full`, upload the additions, to free their temporary space."""
        with self._lock:
            if not self.is_full:
                return
            new, self._new, self._new_size, self._spool = self._new, {}, 0, Spool(self._store)
        self._encode(new, pack := self._new_pack(), fast=True)
        self._share(pack, [digest for digest, _piece in new.values()])

    def _encode(self, new: _Additions, pack: PackWriter, *, fast: bool) -> dict[str, int]:
        """Returns the stored size of each addition."""
        sizes = {}
        for member, (digest, piece) in new.items():
            sizes[member], where = pack.add(member, piece.read(), fast=fast), self.packed[digest]
            self.packed[digest] = where._replace(stored=where.stored + sizes[member])
        return sizes

    def _share(self, pack: PackWriter, files: t.Iterable[str]) -> None:
        """Upload a shared pack, and add it to the locations of these files."""
        hasher = hashlib.sha256()
        for chunk in pack.chunks():
            hasher.update(chunk)
        stored = self.objects[hasher.hexdigest()] = FileDigest("", pack.size, hasher.hexdigest())
        self._send(Content(stored, pack.chunks))
        with self._lock:
            for digest in files:
                where = self.packed[digest]
                self.packed[digest] = where._replace(shared=where.shared | 1 << len(self._shared))
            self._shared.append(stored.sha256)

    # Compaction

    def _sizes(self, files: t.Iterable[str]) -> dict[int, int]:
        """The sizes of the shared packs of these files, by position. A damaged set can lack its list of objects."""
        used = functools.reduce(operator.or_, (self.packed[digest].shared for digest in files), 0)
        return {at: one.size for at in positions(used) if (one := self.objects.get(self._shared[at]))}

    def _key(self, position: int) -> str:
        return layout.data_key(self._account, self._shared[position], self._recipients)

    @property
    def is_due(self) -> bool:
        """Whether the numbered packs of this batch should be merged."""
        rows, size = sum(map(len, self._numbered.values())), sum(self._numbered_sizes.values())
        return compaction.numbered_are_due(self._number, rows, size, self._total)

    def gather(self, streams: t.Mapping[str, Files]) -> list[str]:
        """Download the numbered packs of earlier runs, and the shared ones that are due. Returns damaged streams."""
        files = [one.sha256 for own in streams.values() for one in own if one.sha256 in self.packed]
        lost = self._move(files, compaction.to_merge(self._sizes(files)))
        return [name for name, own in streams.items() if any(one.sha256 in lost for one in own)]

    def _move(self, files: t.Iterable[str], shared: t.Sequence[int]) -> set[str]:
        """Take files out of these packs, and out of other runs' folders. Returns the damaged ones, which stay."""
        store, mask, listed = self._store, sum(1 << at for at in shared), ListedPacks()
        framed = ((digest, self.packed[digest]) for digest in files if self.packed[digest].is_framed)
        left = {digest: one for digest, one in framed if one.shared & mask or one.source not in ("", self.folder)}
        reader, size_of = PackReader(store), functools.cache(store.size)
        for digest, where in list(left.items()):
            with ignoring(*LOST):
                packs = {key: size_of(key) for key in map(self._key, positions(where.shared & mask))}
                moved = where._replace(shared=where.shared & ~mask)
                if where.source not in ("", self.folder):
                    packs |= listed.sizes(store, f"{self._account}/{where.source}", self._recipients, where.numbers)
                    moved = moved._replace(source="", numbers=Ranges())
                self._moved.copy(where.member, (frame for _key, frame in reader.frames(where.member, packs)))
                self.packed[digest] = moved
                del left[digest]
        return set(left)

    def _mostly_unused(self) -> t.Iterator[int]:
        """The shared packs that should be freed, the emptiest first, until their used parts fill a new one."""
        sizes, reader = self._sizes(self.packed), PackReader(self._store)
        if not compaction.is_wasteful(sum(sizes.values()), sum(one.stored for one in self.packed.values())):
            return
        reader.want(())
        masks = {one.member: one.shared for one in self.packed.values()}

        def used_share(position: int) -> float:
            with ignoring(*LOST):
                size = self._store.size(key := self._key(position))
                extents = reader.table(key, size).extents()
                return 1 - sum(len(one.span) for one in extents if not masks.get(one.member, 0) >> position & 1) / size
            return 1

        room = float(compaction.target_size(self._total))
        for position, share in sorted(read_each(used_share, sizes).items(), key=lambda item: item[1]):
            if room > 0 and 2 * share < 1:
                room -= share * sizes[position]
                yield position

    def compact(self) -> None:
        """After `select`: take the files out of this batch's numbered packs, and out of mostly unused shared ones."""
        for digest, where in self.packed.items():
            if pieces := self._numbered.get(where.member):
                stored = self._moved.add(where.member, (part for one in pieces for part in one.read()), fast=False)
                stored += where.stored - self._numbered_sizes[where.member]
                self.packed[digest] = where._replace(source="", numbers=Ranges(), stored=stored)
        self._leave_folder()
        self._move(self.packed, list(self._mostly_unused()))

    # The commit

    def select(self, streams: t.Mapping[str, Files]) -> None:
        """Drop the files that the new set does not have."""
        self.packed = dict(trimmed(Index("", streams, packed=self.packed)).packed)
        members = {one.member for one in self.packed.values()}
        self._new = {member: one for member, one in self._new.items() if member in members and one[0] in self.packed}
        for member in self._moved.members.keys() - members:
            del self._moved.members[member]

    def write_shared(self, *, with_additions: bool) -> None:
        """Upload the frames that compaction has moved, if there are any."""
        if with_additions:
            self._encode(self._new, self._moved, fast=False)
        if members := self._moved.members:
            self._share(self._moved, [digest for digest, one in self.packed.items() if one.member in members])

    def write_numbered(self, journal: str) -> list[str]:
        """Upload the additions as the next pack of a journal. Returns its key, if there are any."""
        if not self._new:
            return []
        self.folder = self.folder or f"journal/{journal}/data/{secrets.token_hex(4)}"
        number, self._number = self._number, self._number + 1
        self._numbered_sizes.update(self._encode(self._new, pack := self._new_pack(), fast=True))
        for member, (digest, piece) in self._new.items():
            self._numbered.setdefault(member, []).append(piece)
            where = self.packed[digest]
            self.packed[digest] = where._replace(source=self.folder, numbers=where.numbers.joined(Ranges.of([number])))
        return [put_numbered(self._store, f"{self._account}/{self.folder}", number, pack.chunks(), self._recipients)]

    def index(self, streams: t.Mapping[str, Files]) -> Index:
        """The index of the new set, without its set file."""
        return trimmed(Index("", streams, self.inline, self.packed, tuple(self._shared))).without_unused_packs()
