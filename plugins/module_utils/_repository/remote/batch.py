# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Collects the increments and small files of one set, so that they are uploaded as one pack."""

from __future__ import annotations

import hashlib
import itertools
import secrets
import typing as t

from ..._snapshot.ranges import Ranges
from ..._store.store import Store
from ..manifest import FileDigest, Manifest
from .coding import compressed
from .index import Files, Index, trimmed
from .packs import Packed, Spool, pieces

# Beyond so many ranges, the location of a file includes packs that have nothing of it.
_MOST_RANGES = 32


class _File(t.NamedTuple):
    """`stored`: where its first `offset` bytes are. `spans`: the rest, in the spool. `hasher` has seen all of it."""

    hasher: t.Any
    stored: Packed | None = None
    offset: int = 0
    spans: tuple[range, ...] = ()


class Batch:
    """Lives as long as its writer. A file in the packs of `folder` can grow, because its hash is still running."""

    def __init__(self, store: Store) -> None:
        self._store = store
        self.folder = ""
        #: The number of the next pack. That of a failed commit is not used again.
        self.number = 0
        self._unbroken_since = 0
        self._growing: dict[str, _File] = {}
        self.reset(Index("", {}))

    def reset(self, before: Index) -> None:
        """Begin the set after `before`."""
        self._spool = Spool(self._store)
        self._new: dict[str, _File] = {}
        #: The new backups, each with all its files.
        self.backups: dict[str, tuple[Manifest, Files]] = {}
        self.inline, self.packed = dict(before.inline), dict(before.packed)
        self._growing = {digest: one for digest, one in self._growing.items() if self.packed.get(digest) == one.stored}

    def interrupt(self, *, keep_folder: bool) -> None:
        """Keep locations from spreading over the packs so far: one can be from a failed commit, or get pruned."""
        self._unbroken_since = self.number
        if not keep_folder:
            self.folder, self._growing = "", {}

    def next_pack(self, journal: str) -> int:
        """Take a number. A new folder belongs to this journal."""
        if not self.folder:
            self.folder = f"journal/{journal}/data/{secrets.token_hex(4)}"
            self.number = self._unbroken_since = 0
        self.number += 1
        return self.number - 1

    def can_grow(self, file: FileDigest) -> bool:
        """Whether `add` can continue this file."""
        return file.sha256 in self._new or file.sha256 in self._growing

    def add(self, name: str, chunks: t.Iterable[bytes], after: FileDigest | None = None) -> FileDigest:
        """Take a file that consists of `after` and the chunks."""
        begun = (self._new.get(after.sha256) or self._growing[after.sha256]) if after else _File(hashlib.sha256())
        hasher, span = begun.hasher.copy(), self._spool.write(chunks)
        for chunk in self._spool.read(span):
            hasher.update(chunk)
        file = FileDigest(name, (after.size if after else 0) + len(span), hasher.hexdigest())
        self._new[file.sha256] = begun._replace(hasher=hasher, spans=(*begun.spans, span))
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

    def select(self, streams: t.Mapping[str, Files]) -> bool:
        """Drop the files that a later round has replaced. Returns whether a pack is needed."""
        used = (file.sha256 for files in streams.values() for file in files)
        self._new = {digest: self._new[digest] for digest in used if digest in self._new}
        return bool(self._new)

    def _members(self) -> t.Iterator[tuple[str, _File, str]]:
        for position, (digest, file) in enumerate(self._new.items()):
            yield digest, file, file.stored.member if file.stored else f"{self.number}.{position}"

    def pack(self) -> t.Iterator[bytes]:
        """The content of the pack."""
        joined = itertools.chain.from_iterable
        members = self._members()
        return compressed(
            joined(
                pieces(name, file.offset, joined(map(self._spool.read, file.spans))) for _digest, file, name in members
            ),
            fast=bool(self.folder),
        )

    def stored_in(self, source: str, number: int | None = None) -> None:
        """Note where the pack is: under a digest, or in a folder with a number."""
        for digest, file, member in self._members():
            pairs = list(file.stored.numbers) if file.stored else []
            if number is not None:
                last = pairs[-1][1] if pairs else -2
                joins = last == number - 1 or (len(pairs) >= _MOST_RANGES and last >= self._unbroken_since)
                pairs.append((pairs.pop()[0] if joins else number, number))
            self.packed[digest] = Packed(source, member, Ranges(pairs))

    def index(self, streams: t.Mapping[str, Files]) -> Index:
        """The index of the new set, without its set file."""
        return trimmed(Index("", streams, self.inline, self.packed))

    def committed(self, index: Index) -> None:
        """Note that the new set is there."""
        for digest, file in self._new.items() if self.folder else ():
            self._growing[digest] = _File(file.hasher, index.packed[digest], file.offset + sum(map(len, file.spans)))
        self.reset(index)
