# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds a set at a place, and opens it with a key."""

from __future__ import annotations

import dataclasses
import hashlib
import typing as t
from concurrent.futures import ThreadPoolExecutor

from ..._store.age import decrypted
from ..._store.place import MissingObjectError, StoreError
from ..._store.store import DOCUMENT, Store, Stored
from ..errors import PathError
from ..local.directory import MANIFEST
from ..local.set_file import SetFile, content_of, parse
from ..local.sets import LATEST, is_set_name
from ..manifest import FileDigest, Manifest
from . import layout

# Requests at once. Each waits for the network most of the time.
_PARALLEL = 16
# The beginning of a set's object has the keys of its recipients in it. Some kinds have 2 KiB.
_BEGINNING = 16 << 10


def choose(store: Store, account: str, wanted: str) -> layout.StoredSet:
    """The set of this name, or the newest one. Raises PathError that names the sets there are."""
    names = layout.set_names(store, account)
    name = names[-1] if names and wanted == LATEST else wanted
    if name not in names:
        there = ", ".join(names[-10:]) or "none"
        raise PathError(
            f"There is no set {wanted!r} of {account} in {store.place}; there are: {there}.", error="set_not_found"
        )
    return layout.read_set(store, account, name)


@dataclasses.dataclass
class Source:
    """The data of a set, and the keys that open it. `sizes`: of objects, by the last part of their names, if known."""

    store: Store
    account: str
    about: layout.StoredSet
    identities: list[t.Any]
    sizes: t.Mapping[str, int] | None = None

    def __post_init__(self) -> None:
        if self.about.recipients and not self.identities:
            keys = ", ".join(f"{one[:16]}..." for one in self.about.recipients)
            raise StoreError(
                f"The set {self.about.name} is encrypted for {keys}. Set identity_file to a file with the secret key of"
                " one of them.",
                error="wrong_key",
            )

    def index(self) -> layout.Index:
        """The list of the set's streams. Raises StoreError."""
        where, indexes = f"{self.store.place}: {self.about.name}", (self.about.index, *self.about.more)
        return _joined([layout.parse_index(self.read(one), where) for one in indexes], where)

    def read(self, file: FileDigest) -> bytes:
        """The content of a small file."""
        if file.size > DOCUMENT:
            raise StoreError(
                f"{self.store.place}: {self.about.name} has a file of {file.size} bytes, more than such a file can"
                " have.",
                error="backup_invalid",
            )
        return b"".join(self.chunks(file))

    def chunks(self, file: FileDigest, *, hashed: bool = True) -> t.Iterator[bytes]:
        """The content of a file. Raises StoreError at its end unless it has its size, and if `hashed` its digest."""
        encrypted = bool(self.about.recipients)
        key = layout.data_key(self.account, file.sha256, self.about.recipients)
        chunks = self.store.chunks(key, self._size(key))
        digest, size = hashlib.sha256(), 0
        for chunk in decrypted(chunks, self.identities) if encrypted else chunks:
            if hashed:
                digest.update(chunk)
            size += len(chunk)
            if size > file.size:
                break
            yield chunk
        if size != file.size or (hashed and digest.hexdigest() != file.sha256):
            raise StoreError(
                f"{self.store.place}: {key} is damaged. Use another set or place. If the bucket keeps versions,"
                " as_of can bring back the earlier content.",
                error="backup_invalid",
            )

    def require(self, files: t.Iterable[FileDigest]) -> None:
        """Raise StoreError if `chunks` is certain to fail for one of these files. Reads no message data."""
        for file in files:
            self._size(layout.data_key(self.account, file.sha256, self.about.recipients))

    def _size(self, key: str) -> int:
        if self.sizes is None:
            return self.store.size(key)
        size = self.sizes.get(key.rpartition("/")[2])
        if size is None:
            raise StoreError(
                f"{self.store.place} lacks {key}, which the set needs. Use another set. If the bucket keeps versions,"
                " as_of can bring it back.",
                error="backup_invalid",
            )
        return size


def _joined(indexes: t.Sequence[layout.Index], where: str) -> layout.Index:
    """One index for a set that several hosts have made, each with its own streams."""
    first, *others = indexes
    if not others:
        return first
    files = [parse(one.set_file.encode(), where) for one in indexes]
    about = dataclasses.replace(
        files[0],
        finished_at=max(one.finished_at for one in files),
        complete=all(one.complete for one in files),
        streams={name: member for one in files for name, member in one.streams.items()},
        checked=min(one.checked for one in files),
        vanished={name: gone for one in files for name, gone in one.vanished.items()},
    )
    streams = {name: each for one in indexes for name, each in one.streams.items()}
    return layout.Index(content_of(about).decode(), streams)


# ------------------------------------------------------------
# The small objects of a place: the heads of an account's sets, and the manifests in one of them.


class Documents(t.NamedTuple):
    """The file of a set, and the manifests of its backups by their paths."""

    about: SetFile
    manifests: dict[str, Manifest]


def set_heads(store: Store, account: str) -> list[layout.SetHead]:
    """The sets of an account, the oldest first, except those that another run has just removed. Raises StoreError.

    Reads only the beginning of each.
    """
    found = {one.key.rpartition("/")[2].removesuffix(".json"): one for one in store.list(f"{account}/sets")}

    def head(item: tuple[str, Stored]) -> layout.SetHead | None:
        name, one = item
        try:
            content = store.start(one, _BEGINNING)
            if len(content) < one.size and layout.END_OF_HEAD not in content:
                content = store.read(one.key)  # it has very many recipients
        except MissingObjectError:
            return None
        return layout.parse_head(content, name, str(store.place))

    with ThreadPoolExecutor(_PARALLEL) as pool:
        heads = pool.map(head, sorted(one for one in found.items() if is_set_name(one[0])))
        return [one for one in heads if one is not None]


def documents(source: Source, only: t.Container[str] | None = None) -> Documents:
    """The documents of a set, or `only` those of some streams. Raises StoreError, InvalidBackupError."""
    index = source.index()
    path = f"{source.store.place}/{source.account}/{source.about.name}"

    def manifest(item: tuple[str, t.Sequence[FileDigest]]) -> tuple[str, Manifest]:
        name, files = item
        content = source.read(next(file for file in files if file.name == MANIFEST))
        return f"{path}/{name}", Manifest.load(content, f"{path}/{name}/{MANIFEST}")

    with ThreadPoolExecutor(_PARALLEL) as pool:
        found = dict(pool.map(manifest, sorted(one for one in index.streams.items() if only is None or one[0] in only)))
    return Documents(parse(index.set_file.encode(), f"{path}.json"), found)
