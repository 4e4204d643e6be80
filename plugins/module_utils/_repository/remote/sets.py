# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds a set at a place, and opens it with a key."""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import hashlib
import typing as t
from concurrent.futures import ThreadPoolExecutor

from ..._base.times import format_time
from ..._store.age import can_open, decrypted
from ..._store.place import LOST, MissingObjectError, StoreError
from ..._store.store import DOCUMENT, Store, Stored
from ..errors import PathError
from ..local.directory import MANIFEST
from ..local.set_file import content_of, parse
from ..local.sets import LATEST, BackupSet, in_ns, is_set_name
from ..manifest import FileDigest, Manifest
from . import layout
from .coding import damaged, decompressed, lacks
from .index import Index, parse_index
from .journal import Journal
from .packs import Packed, Unpacked, numbered
from .parallel import REQUESTS, read_each

# The beginning of a set's object has the keys of its recipients in it. Some kinds have 2 KiB.
_BEGINNING = 16 << 10


def choose(store: Store, account: str, wanted: str) -> layout.StoredSet:
    """The set of this name, or the newest one. Raises PathError that names the sets there are."""
    names = layout.set_names(store, account)
    name = names[-1] if names and wanted == LATEST else wanted
    # Most points of a journal are not listed.
    with contextlib.suppress(MissingObjectError):
        if is_set_name(name):
            return layout.read_set(store, account, name)
    there = ", ".join(names[-10:]) or "none"
    raise PathError(
        f"Backup set {wanted!r} of account {account} does not exist in {store.place}. Available sets: {there}.",
        error="set_not_found",
    )


@dataclasses.dataclass
class Source:
    """The data of a set, and the keys that open it. `sizes`: of objects, by the last part of their names, if known."""

    store: Store
    account: str
    about: layout.StoredSet
    identities: list[t.Any]
    sizes: t.Mapping[str, int] | None = None

    def __post_init__(self) -> None:
        self._folders: dict[str, dict[int, Stored]] = {}
        if self.about.recipients and not self.identities:
            keys = ", ".join(f"{one[:16]}..." for one in self.about.recipients)
            raise StoreError(
                f"Backup set {self.about.name} is encrypted for {keys}. Set identity_file to a file with a matching "
                "private key.",
                error="wrong_key",
            )

    @functools.cached_property
    def opens_data(self) -> bool:
        """Whether keys that open the index also open the message data."""
        return not self.about.metadata_recipients or can_open(self.about.recipients, self.identities)

    def require_data_key(self) -> None:
        """Raise StoreError unless `opens_data`. It sends no request."""
        if not self.opens_data:
            raise StoreError(
                f"This key cannot decrypt the messages in backup set {self.about.name}: metadata_recipients keys "
                "decrypt only manifests and indexes. Set identity_file to the private key of one of the set's "
                "recipients.",
                error="wrong_key",
            )

    def index(self) -> Index:
        """The list of the set's streams. Raises StoreError."""
        return self._index

    @functools.cached_property
    def backup_set(self) -> BackupSet:
        """The set with its file. Its path is its address. Raises StoreError, InvalidBackupError."""
        address = f"{self.store.place}/{self.account}/{self.about.name}"
        return BackupSet(self.about.name, address, parse(self._index.set_file.encode(), f"{address}.json"))

    def manifests(self, only: t.Container[str] | None = None) -> dict[str, Manifest]:
        """The manifests of all or `only` some streams. Raises StoreError, InvalidBackupError."""
        streams, address = self._index.streams, self.backup_set.path

        def manifest(name: str) -> Manifest:
            content = self.read(next(file for file in streams[name] if file.name == MANIFEST))
            return Manifest.load(content, f"{address}/{name}/{MANIFEST}")

        return read_each(manifest, sorted(name for name in streams if only is None or name in only))

    @functools.cached_property
    def _index(self) -> Index:
        where, point = f"{self.store.place}: {self.about.name}", self.about.point
        if point is None:
            return _joined([parse_index(self.read(one), where) for one in (self.about.index, *self.about.more)], where)

        def content(number: int) -> bytes:
            return b"".join(self.opened([point.journal.entry(number).content], point.journal.key(number)))

        checkpoint, *changes = read_each(content, range(point.checkpoint, point.number + 1)).values()
        return parse_index(checkpoint, where, changes)

    def opened(self, chunks: t.Iterable[bytes], key: str) -> t.Iterator[bytes]:
        """The chunks of an object, decrypted if the set is encrypted."""
        try:
            yield from decrypted(chunks, self.identities) if self.about.recipients else chunks
        except StoreError as exc:
            if exc.error != "backup_invalid":
                raise
            raise damaged(f"{self.store.place}: {key}") from None

    def read(self, file: FileDigest) -> bytes:
        """The content of a small file."""
        if file.size > DOCUMENT:
            raise StoreError(
                f"{self.store.place}: backup set {self.about.name} contains a file of {file.size} bytes, which "
                "exceeds the limit for its type.",
                error="backup_invalid",
            )
        return b"".join(self.chunks(file))

    def chunks(self, file: FileDigest, *, hashed: bool = True) -> t.Iterator[bytes]:
        """The content of a file. Raises StoreError at its end unless it has its size, and if `hashed` its digest."""
        if not self.about.is_metadata(file):
            self.require_data_key()
        where = self._location(file)
        if where is None:
            name, chunks = self._key(file), self._object(self._key(file), self._size(self._key(file)))
        else:
            name = f"{file.name} in backup set {self.about.name}"
            chunks = iter([where]) if isinstance(where, bytes) else self._unpacked(where, file.size)
        digest, size = hashlib.sha256(), 0
        for chunk in chunks:
            if hashed:
                digest.update(chunk)
            size += len(chunk)
            if size > file.size:
                break
            yield chunk
        if size != file.size or (hashed and digest.hexdigest() != file.sha256):
            raise damaged(f"{self.store.place}: {name}")

    def require(self, files: t.Iterable[FileDigest]) -> None:
        """Raise StoreError if `chunks` is certain to fail for one of these files. Reads no message data."""
        for file in files:
            if not self.about.is_metadata(file):
                self.require_data_key()
            self.require_listed(file)

    def require_listed(self, file: FileDigest) -> None:
        """Raise StoreError if an object of a file is missing or cut. A metadata key is enough for this."""
        where = self._location(file)
        if where is None and self._size(self._key(file)) < file.size:
            raise damaged(f"{self.store.place}: {self._key(file)}")
        if isinstance(where, Packed):
            self.packs(where)

    def anchor(self, file: FileDigest) -> str:
        """What stands for a data file in `StoredSet.files`: its own digest, or that of its packs."""
        where = self._location(file)
        if not isinstance(where, Packed):
            return file.sha256
        return layout.folder_digest(where.source) if where.numbers else where.source

    def _location(self, file: FileDigest) -> bytes | Packed | None:
        """Its content if the index has it, or its packs. Objects, such as the index itself, have no names."""
        if not (self.about.packed and file.name):
            return None
        return self._index.inline.get(file.sha256) or self._index.packed.get(file.sha256)

    def packs(self, where: Packed) -> dict[str, int]:
        """The keys and sizes of packs. Raises StoreError if one is missing."""
        if not where.numbers:
            key = layout.data_key(self.account, where.source, self.about.recipients)
            return {key: self._size(key)}
        folder = f"{self.account}/{where.source}"
        if folder not in self._folders:
            self._folders[folder] = numbered(self.store, folder, self.about.recipients)
        try:
            return {one.key: one.size for one in map(self._folders[folder].__getitem__, where.numbers.each())}
        except KeyError as exc:
            raise lacks(self.store.place, f"an intact pack {exc} in {folder}") from None

    def _unpacked(self, where: Packed, size: int) -> t.Iterator[bytes]:
        sizes = self.packs(where)
        if not where.member:
            key = next(iter(sizes))
            return decompressed(self._object(key, sizes[key]), f"{self.store.place}: {key}")
        unpacked, source = Unpacked.of(self.store), f"{self.account}/{where.source}"
        unpacked.load(source, sizes, lambda key: self._object(key, sizes[key]))
        return unpacked.chunks(source, where.member, size)

    def _object(self, key: str, size: int) -> t.Iterator[bytes]:
        return self.opened(self.store.chunks(key, size), key)

    def _key(self, file: FileDigest) -> str:
        return f"{self.account}/data/{self.about.name_of(file)}"

    def _size(self, key: str) -> int:
        size = None if self.sizes is None else self.sizes.get(key.rpartition("/")[2])
        try:
            # A continuous backup can have added it since the listing.
            return self.store.size(key) if size is None else size
        except MissingObjectError:
            if self.sizes is None:
                raise
            raise lacks(self.store.place, key) from None


def _joined(indexes: t.Sequence[Index], where: str) -> Index:
    """One index for a set that several hosts have made, each with its own streams."""
    first, *others = indexes
    if not others:
        return first
    files = [parse(one.set_file.encode(), where) for one in indexes]
    about = dataclasses.replace(
        max(files, key=lambda one: one.timing.on_server(one.finished_at)),
        complete=all(one.complete for one in files),
        streams={name: member for one in files for name, member in one.streams.items()},
        checked=min(one.checked for one in files),
        vanished={name: gone for one in files for name, gone in one.vanished.items()},
    )
    streams = {name: each for one in indexes for name, each in one.streams.items()}
    return Index(content_of(about).decode(), streams)


# ------------------------------------------------------------
# Lists the sets of an account without a key.


def set_heads(store: Store, account: str, around: int | None = None) -> list[layout.SetHead]:
    """The sets of an account, the oldest first, except those that another run has just removed. Raises StoreError.

    Reads only the beginning of each. `around`: also the points of journals that a restore to this server time needs.
    """
    catalog = layout.Catalog(store, account)
    journals = catalog.journals

    def points(journal: Journal) -> list[layout.SetHead]:
        last = next(journal.backwards(), None)
        found = [layout.head_of(journal, last)] if last else []
        if last is None or last.number != journal.end:
            # Only opening a damaged point fails, so that those before it can be chosen.
            known = found[-1] if found else layout.head_of(journal, journal.entry(journal.end))
            checked = in_ns(known.checked) - known.timing.clock_offset if known.checked else 0
            after = format_time(max(in_ns(known.finished_at), checked))
            found.append(dataclasses.replace(known, name=journal.listed()[-1], finished_at=after, complete=False))
        return found

    def head(item: tuple[str, Stored]) -> layout.SetHead | None:
        name, one = item
        try:
            content = store.start(one, _BEGINNING)
            if len(content) < one.size and layout.END_OF_HEAD not in content:
                content = store.read(one.key)  # it has very many recipients
        except MissingObjectError:
            return None
        return layout.parse_head(content, name, str(store.place))

    with ThreadPoolExecutor(REQUESTS) as pool:
        heads = [*pool.map(head, (one for one in catalog.objects.items() if one[0] not in journals))]
        ends = list(pool.map(points, journals.values()))
    heads += [one for some in ends for one in some]
    if around is not None:
        # The time can be within the first interval of the next journal.
        earlier = sum(last.timing.on_server(last.finished_at) <= around for *_intact, last in ends)
        for journal in list(journals.values())[earlier : earlier + 2]:
            heads += [layout.head_of(journal, one) for one in journal.around(around)]
    return sorted({one for one in heads if one is not None}, key=lambda one: one.name)


def newest_readable(store: Store, account: str) -> layout.StoredSet | None:
    """The newest set that is not damaged; `None` without sets. Damage is a common reason to restore an older one."""
    names = layout.set_names(store, account)
    for name in reversed(names):
        try:
            return layout.read_set(store, account, name)
        except StoreError as exc:
            if exc.error not in LOST or name == names[0]:
                raise
    return None
