# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The files of a set, and how they are sent to an object store."""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import hashlib
import os
import typing as t

from ..._base.files import DATA, MANIFEST_FILE, SET_FILE, UnreadableError, file_size, open_file, read_bytes, why
from ..._base.progress import meter
from ..._store.age import encrypted, recipients_of
from ..._store.store import MIB, Store
from ..._store.versions import Locks
from ..errors import InvalidBackupError
from ..local.directory import MANIFEST
from ..local.set_file import content_of, set_path
from ..local.sets import BackupSet
from ..manifest import FileDigest, load_manifest
from ..selection import Shard
from . import layout
from .index import Index, index_bytes, parse_index
from .journal import marker_key, set_key
from .listing import StoredData
from .packs import numbered
from .parallel import Counted, side_by_side

Reader = t.Callable[[], t.Iterator[bytes]]


@dataclasses.dataclass(frozen=True)
class Content:
    """A file to be sent: from its path, or the bytes themselves."""

    digest: FileDigest
    path: str = ""
    content: bytes = b""

    def chunks(self) -> t.Iterator[bytes]:
        """The content. Raises InvalidBackupError at its end if it is not what the manifest says."""
        if not self.path:
            yield self.content
            return
        digest = hashlib.sha256()
        with _readable(self.path), open_file(self.path, DATA) as file:
            for chunk in iter(lambda: file.read(MIB), b""):
                digest.update(chunk)
                yield chunk
        if digest.hexdigest() != self.digest.sha256:
            raise InvalidBackupError(
                f"{self.path} is damaged: its SHA-256 checksum does not match the manifest. The backup set was not "
                "copied. Run a new backup, and verify the repository.",
                error="backup_invalid",
            )


@contextlib.contextmanager
def _readable(path: str) -> t.Iterator[None]:
    """Raise InvalidBackupError if a file cannot be read. So it keeps only its own set from being copied."""
    try:
        yield
    except UnreadableError as exc:
        raise InvalidBackupError(f"{exc} The backup set was not copied.", error=exc.error) from None
    except OSError as exc:
        raise InvalidBackupError(
            f"Cannot read {path}: {why(exc)}. The backup set was not copied. Run a new backup, and verify the "
            "repository.",
            error="backup_invalid",
        ) from None


def contents_of(one: BackupSet, shard: Shard | None = None) -> tuple[Content, list[Content]]:
    """The index of a set, and every file in it, each content once; with `shard`, only of its streams.

    The index of a shard says what `one` says, which can differ from the set's file.
    """
    streams: dict[str, tuple[FileDigest, ...]] = {}
    found: dict[str, Content] = {}
    members = one.streams
    for name in sorted(name for name, member in members.items() if member.digest and (not shard or shard.has(name))):
        own = stream_contents(os.path.join(one.path, name))
        streams[name] = tuple(each.digest for each in own)
        found.update((each.digest.sha256, each) for each in own)
    text = read_bytes(set_path(one.path), SET_FILE)
    if shard and one.about:
        members = {name: member for name, member in one.about.streams.items() if shard.has(name)}
        vanished = {name: gone for name, gone in one.about.vanished.items() if shard.has(name)}
        text = content_of(dataclasses.replace(one.about, streams=members, vanished=vanished))
    index = index_of(text, streams)
    return index, [*found.values(), index]


def index_of(set_file: bytes, streams: t.Mapping[str, tuple[FileDigest, ...]]) -> Content:
    """The index of a set."""
    raw = index_bytes(Index(set_file.decode("utf-8"), streams))
    return Content(FileDigest("", len(raw), hashlib.sha256(raw).hexdigest()), content=raw)


def stream_contents(place: str, only: t.Container[str] | None = None) -> list[Content]:
    """The files of a stream's backup, or `only` these, and its manifest last. Raises InvalidBackupError."""
    manifest = load_manifest(place)
    if manifest is None:
        raise InvalidBackupError(f"{place} has no manifest. Run a new backup.", error="manifest_invalid")
    found = []
    for file in (one for one in manifest.files if only is None or one.name in only):
        source = os.path.join(place, file.name)
        with _readable(source):
            size = file_size(source, DATA)
        if size != file.size:
            raise InvalidBackupError(
                f"The size of {source} does not match its manifest. Run a new backup.", error="backup_invalid"
            )
        found.append(Content(file, source))
    raw = read_bytes(os.path.join(place, MANIFEST), MANIFEST_FILE)
    return [*found, Content(FileDigest(MANIFEST, len(raw), hashlib.sha256(raw).hexdigest()), content=raw)]


def send(
    store: Store,
    account: str,
    files: t.Sequence[tuple[FileDigest, Reader]],
    about: layout.StoredSet,
    parallel: int,
    *,
    shown: bool = True,
) -> None:
    """Send files, each with what reads it, several at a time. The first failure ends the others, and is raised.

    They are encrypted like the set `about`. `shown`: the live progress counts each file.
    """
    keys_of = functools.lru_cache(recipients_of)

    def send_one(one: tuple[FileDigest, Reader], counted: Counted) -> None:
        file, read = one
        name = f"{account}/{file.sha256[:12]}"
        with meter.stream(name, file.size) if shown else contextlib.nullcontext():
            chunks = counted(read(), name)
            key, keys = f"{account}/data/{about.name_of(file)}", keys_of(about.recipients_for(file))
            store.put(key, encrypted(chunks, keys) if keys else chunks, file.size)

    meter.plan([file.size for file, _read in files if shown])
    side_by_side(send_one, files, parallel)


def store_data(
    holdings: StoredData,
    about: layout.StoredSet,
    readers: t.Mapping[str, Reader],
    missing: t.Sequence[FileDigest],
    parallel: int,
    locks: Locks | None,
) -> layout.StoredSet:
    """Send what a set lacks, and lock all its data. Returns the set as it may appear.

    `readers`: by digest. An object without one is copied within the store if its lock has another mode.
    """

    def key(file: FileDigest) -> str:
        return f"{holdings.account}/data/{about.name_of(file)}"

    def write(files: t.Sequence[FileDigest]) -> None:
        pairs = [(file, readers[file.sha256]) for file in files if file.sha256 in readers]
        send(holdings.store, holdings.account, pairs, about, parallel)
        rewrite(holdings.store, [key(file) for file in files if file.sha256 not in readers])

    write(missing)
    if locks is not None:
        by_key = {key(file): file for file in about.objects}
        locks.hold(by_key, lambda keys: write([by_key[one] for one in keys]))
    return holdings.seen(about)


def rewrite(store: Store, keys: t.Iterable[str]) -> None:
    """Store objects again as they are, so that the new versions can get another lock. That needs no key."""
    for key in keys:
        size = store.size(key)
        store.put(key, store.chunks(key, size), size)


def lock(store: Store, keys: t.Iterable[str], locks: Locks) -> None:
    """Lock objects, whatever lock they have."""
    locks.hold(keys, functools.partial(rewrite, store))


def lock_set(store: Store, account: str, about: layout.StoredSet, locks: Locks) -> None:
    """Lock the object of a set, after its data: the next run takes a locked set for one whose data is locked."""
    for folder, numbers in about.packs.items():
        packs = numbered(store, f"{account}/{folder}", about.recipients)
        lock(store, [one.key for number, one in packs.items() if number in numbers], locks)
    if point := about.point:
        lock(store, [about.key(account), set_key(account, about.first)], locks)
        lock(store, [marker_key(account, point.journal.id)], locks)
        return
    marked = dataclasses.replace(about, locked=True)
    if not about.locked:  # a prune asks for the lock only if the set says that it has one
        layout.write_set(store, account, marked)
    locks.hold([set_key(account, about.name)], lambda _keys: layout.write_set(store, account, marked))


def described(
    one: BackupSet,
    index: Content,
    contents: t.Sequence[Content],
    recipients: t.Sequence[str],
    metadata_recipients: t.Sequence[str] = (),
    *,
    locked: bool,
) -> layout.StoredSet:
    """What a store shows of a set."""
    objects = tuple(dataclasses.replace(each.digest, name="") for each in contents)
    return layout.StoredSet(
        one.name,
        one.finished_at,
        one.complete,
        tuple(recipients),
        index.digest,
        objects,
        locked=locked,
        metadata_recipients=tuple(metadata_recipients),
        metadata=frozenset(each.digest.sha256 for each in contents if layout.is_document(each.digest)),
    )


def with_names(about: layout.StoredSet, index: Content) -> layout.StoredSet:
    """The set with the names of its streams, which anybody can then read."""
    return dataclasses.replace(about, names=tuple(sorted(parse_index(index.content, about.name).streams)))
