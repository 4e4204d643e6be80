# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds a set at a place, and opens it with a key."""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import threading
import typing as t
from concurrent.futures import ThreadPoolExecutor

from ..._base.times import format_time
from ..._snapshot.ranges import Ranges
from ..._store.age import can_open, decrypted
from ..._store.place import LOST, MissingObjectError, StoreError, ignoring
from ..._store.store import DOCUMENT, Store, Stored
from ..errors import PathError
from ..local.directory import MANIFEST
from ..local.set_file import SetFile, content_of, parse
from ..local.sets import LATEST, BackupSet, in_ns, is_set_name
from ..manifest import FileDigest, Manifest, hasher_for
from . import layout
from .coding import damaged, decompressed, lacks
from .commits import Commits, marker_prefix
from .frames import HEADER, PackWriter, is_framed
from .index import Index, Replay, parse_index, trimmed
from .journal import Entry, Journal, members_checksum, set_key
from .pack_reader import all_frames
from .packs import NAME, Packed, Spool, numbered, positions
from .parallel import REQUESTS, read_each
from .unpacked import Unpacked

# The beginning of a set's object has the keys of its recipients in it. Some kinds have 2 KiB.
_BEGINNING = 16 << 10


def choose(store: Store, account: str, wanted: str) -> layout.StoredSet:
    """The set of this name, or the newest one. Raises PathError that names the sets there are."""
    catalog = layout.Catalog(store, account)
    name = catalog.newest() if wanted == LATEST else wanted
    # Most points of a journal are not listed.
    with contextlib.suppress(MissingObjectError):
        if is_set_name(name):
            return layout.read_set(store, account, name, catalog)
    there = ", ".join(catalog.names()[-10:]) or "none"
    raise PathError(
        f"Backup set {wanted!r} of account {account} does not exist in {store.place}. Available sets: {there}.",
        error="set_not_found",
    )


class ListedPacks:
    """The listings of pack folders. The sets of a run share them."""

    def __init__(self) -> None:
        #: The packs, their numbers, and the highest number that had been written before the listing.
        self._folders: dict[tuple[str, tuple[str, ...]], tuple[dict[int, Stored], Ranges, int]] = {}
        self._lock = threading.Lock()

    def require(self, store: Store, folder: str, recipients: tuple[str, ...], numbers: Ranges) -> dict[int, Stored]:
        """The packs in a folder. Raises StoreError if one of `numbers` is missing, or was found damaged in this run."""
        with self._lock:
            packs, there, written = self._folders.get((folder, recipients), ({}, Ranges(), -1))
            if numbers.last > written:
                packs = numbered(store.list(folder), recipients)
                there = Ranges.of(sorted(packs))
                self._folders[folder, recipients] = packs, there, max([numbers.last, *packs])
        if missing := numbers.without(there):
            raise lacks(store.place, f"an intact pack {missing.first} in {folder}")
        for key in list(Unpacked.of(store).damaged):
            if (name := NAME.fullmatch(key.removeprefix(f"{folder}/"))) and int(name[1]) in numbers:
                raise damaged(f"{store.place}: {key}")
        return packs

    def sizes(self, store: Store, folder: str, recipients: tuple[str, ...], numbers: Ranges) -> dict[str, int]:
        """The keys and sizes of these packs, after `require`."""
        listed = self.require(store, folder, recipients, numbers)
        return {one.key: one.size for one in map(listed.__getitem__, numbers.each())}


@dataclasses.dataclass
class Source:
    """The data of a set, and the keys that open it. `sizes`: of objects, by the last part of their names, if known."""

    store: Store
    account: str
    about: layout.StoredSet
    identities: list[t.Any]
    sizes: t.Mapping[str, int] | None = None
    packs_listed: ListedPacks = dataclasses.field(default_factory=ListedPacks)

    def __post_init__(self) -> None:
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
        file = parse(self._index.set_file.encode(), f"{address}.json")
        timing = file.timing.since_set(self.about.first if self.about.point else "")
        return BackupSet(self.about.name, address, dataclasses.replace(file, timing=timing))

    def manifests(self, only: t.Container[str] | None = None) -> dict[str, Manifest]:
        """The manifests of all or `only` some streams. Raises StoreError, InvalidBackupError."""
        return read_each(self.manifest, sorted(name for name in self._index.streams if only is None or name in only))

    def manifest(self, stream: str) -> Manifest:
        """The manifest of one stream. Raises StoreError, InvalidBackupError."""
        content = self.read(next(file for file in self._index.streams[stream] if file.name == MANIFEST))
        return Manifest.load(content, f"{self.backup_set.path}/{stream}/{MANIFEST}")

    @functools.cached_property
    def _index(self) -> Index:
        where, point = f"{self.store.place}: {self.about.name}", self.about.point
        if point is None:
            return _joined([parse_index(self.read(one), where) for one in (self.about.index, *self.about.more)], where)
        entries = point.journal.with_indexes(point.entries)
        lost = [number for number in point.entries if number not in entries]
        if not lost:
            return self._replayed(point.journal, entries.values())
        with ignoring("backup_invalid"):
            if rebuilt := self._rebuilt(point, lost):
                return rebuilt
        point.journal.entry(lost[0])  # raises if it is missing
        raise damaged(f"{self.store.place}: {point.journal.key(lost[0])}")

    def _replayed(self, journal: Journal, entries: t.Iterable[Entry]) -> Index:
        """A timeline opens one point after another. Each continues the replay of the one before."""
        wanted = list(entries)
        numbers = [one.number for one in wanted]
        done, replay = journal.replays.pop(threading.get_ident(), ([], Replay()))
        if len(done) >= len(numbers) or done != numbers[: len(done)]:
            done, replay = [], Replay()
        contents = (b"".join(self.opened(one.content, journal.key(one.number))) for one in wanted[len(done) :])
        index = replay.index(contents, f"{self.store.place}: {self.about.name}")
        journal.replays[threading.get_ident()] = numbers, replay
        return index

    def _rebuilt(self, point: layout.Point, lost: t.Sequence[int]) -> Index | None:
        """The index without the `lost` entries, if later ones have superseded all that those had changed."""
        journal = point.journal
        previous = next(journal.intact(range(lost[0] - 1, -1, -1)[:2]), None)  # a fence can lie between
        if previous is None or point.number in lost:
            return None
        entries = journal.with_indexes(range(previous.public["checkpoint"], point.number + 1))
        index, checksum = self._replayed(journal, entries.values()), entries[point.number].public.get("members")
        sizes = {file.sha256: file.size for files in index.streams.values() for file in files}
        if checksum is not None:
            complete = checksum == members_checksum(parse(index.set_file.encode(), self.about.name))
        else:
            # Release 1.2.0 wrote no checksum. Then no stream may have changed since the loss, or each must have.
            since = self._replayed(journal, (one for one in entries.values() if one.number > lost[-1]))
            complete = previous.public["name"] == self.about.name or since.streams == index.streams
        if not complete or sum(sizes.values()) != self.about.size:
            return None
        # Only the entry that adds a file says where it is.
        elsewhere = sizes.keys() - index.inline.keys() - index.packed.keys()
        known = layout.point_of(journal, previous) if self.about.partial else self.about
        return index if elsewhere.issubset(one.sha256 for one in known.objects) else None

    def only(self, streams: t.Collection[str]) -> Source:
        """The same set with only these streams. It takes less memory."""
        file: SetFile = t.cast("SetFile", self.backup_set.about)
        part = dataclasses.replace(self)
        text = content_of(dataclasses.replace(file, streams={name: file.streams[name] for name in streams})).decode()
        files = {name: self._index.streams[name] for name in streams}
        vars(part)["_index"] = trimmed(dataclasses.replace(self._index, set_file=text, streams=files))
        return part

    def opened(self, chunks: bytes | t.Iterable[bytes], key: str) -> t.Iterator[bytes]:
        """The chunks of an object, decrypted if the set is encrypted."""
        try:
            if self.about.recipients:
                yield from decrypted(chunks, self.identities)
            else:
                yield from [chunks] if isinstance(chunks, bytes) else chunks
        except StoreError as exc:
            # A damaged age header looks like one for other recipients.
            fits = exc.error == "wrong_key" and can_open(self.about.all_recipients, self.identities)
            if exc.error != "backup_invalid" and not fits:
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
        digest, size = hasher_for(file.name), 0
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
            self._require_packs(where)

    def _require_packs(self, where: Packed) -> None:
        read, folder = Unpacked.of(self.store), f"{self.account}/{where.source}"
        if where.numbers:
            self.packs_listed.require(self.store, folder, self.about.recipients, where.numbers)
        for digest in self._index.shared_packs(where):
            key = layout.data_key(self.account, digest, self.about.recipients)
            if self._size(key) < self._object_sizes.get(digest, 0) or key in read.damaged:
                raise damaged(f"{self.store.place}: {key}")
        for key in self.packs(where) if read.reader.damage else ():
            if (key, where.member) in read.reader.damage:
                raise damaged(f"{self.store.place}: {key}")

    def want(self, files: t.Iterable[FileDigest]) -> None:
        """Announce the files that the run will read, so that it downloads no others from their packs."""
        located = map(self._location, files)
        Unpacked.of(self.store).reader.want(one.member for one in located if isinstance(one, Packed))

    @functools.cached_property
    def _object_sizes(self) -> dict[str, int]:
        return {one.sha256: one.size for one in self.about.objects}

    def copy_of(self, file: FileDigest) -> t.Hashable:
        """Equal in the sets that read a file from the same objects."""
        where = self._location(file)
        if not isinstance(where, Packed):
            return file.sha256
        return file.sha256, where.source, where.numbers, hash(tuple(self._index.shared_packs(where)))

    def anchors(self, file: FileDigest) -> dict[str, Packed | None]:
        """The digests under which damage to a file can be recorded: one for each of its packs, and one for itself.

        Compaction moves only intact frames, so damage to a pack says nothing about sets that no longer use it.
        """
        where = self._location(file)
        if not isinstance(where, Packed):
            return {file.sha256: None}
        if not where.is_framed:
            return {layout.folder_digest(where.source) if where.numbers else where.source: None}
        found: dict[str, Packed | None] = {}
        for at in positions(where.shared):
            found[self._index.shared[at]] = where._replace(numbers=Ranges(), shared=1 << at)
        for number in where.numbers.each():
            found[layout.pack_digest(where.source, number)] = where._replace(numbers=Ranges.of([number]), shared=0)
        return {**found, layout.folder_digest(where.member): None}

    def anchor(self, file: FileDigest) -> str:
        """The one of its `anchors` that explains the damage which this run has found in a file."""

        def is_intact(pack: Packed) -> bool:
            with ignoring(*LOST):
                self._require_packs(pack)
                return True
            return False

        return next(digest for digest, pack in self.anchors(file).items() if not (pack and is_intact(pack)))

    def _location(self, file: FileDigest) -> bytes | Packed | None:
        """Its content if the index has it, or its packs. Objects, such as the index itself, have no names."""
        if not (self.about.packed and file.name):
            return None
        return self._index.inline.get(file.sha256) or self._index.packed.get(file.sha256)

    def packs(self, where: Packed) -> dict[str, int]:
        """The keys and sizes of packs. Raises StoreError if one is missing."""
        recipients, folder = self.about.recipients, f"{self.account}/{where.source}"
        found = self.packs_listed.sizes(self.store, folder, recipients, where.numbers) if where.numbers else {}
        keys = (layout.data_key(self.account, one, recipients) for one in self._index.shared_packs(where))
        return {**{key: self._size(key) for key in keys}, **found}

    def object_for(self, recipients: t.Sequence[str], file: FileDigest) -> t.Iterator[bytes]:
        """The content of one of its objects, to be `sealed` for other recipients."""
        if file.sha256 not in self.about.shared:
            return self.chunks(file)
        return self._resealed(recipients, self._key(file), self._size(self._key(file)))

    def pack_for(self, recipients: t.Sequence[str], key: str, size: int) -> t.Iterator[bytes]:
        """The same for a numbered pack. A journal can have both formats."""
        if is_framed(b"".join(self.store.part(key, range(min(size, HEADER.size))))):
            return self._resealed(recipients, key, size)
        return self._object(key, size)

    def _resealed(self, recipients: t.Sequence[str], key: str, size: int) -> t.Iterator[bytes]:
        self.require_data_key()
        new = PackWriter(Spool(self.store), recipients)
        for member, frames in all_frames(self.store, key, size):
            new.copy(
                member, (one._replace(content=new.seal(b"".join(self.opened(one.content, key)))) for one in frames)
            )
        return new.chunks()

    def _from_frames(self, member: str, packs: t.Mapping[str, int]) -> t.Iterator[bytes]:
        for key, frame in Unpacked.of(self.store).reader.frames(member, packs):
            yield from decompressed(self.opened(frame.content, key), f"{self.store.place}: {key}", frame.size)

    def _unpacked(self, where: Packed, size: int) -> t.Iterator[bytes]:
        sizes = self.packs(where)
        if where.is_framed:
            return self._from_frames(where.member, sizes)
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


def set_heads(store: Store, account: str, catalog: layout.Catalog | None = None) -> list[layout.SetHead]:
    """The sets of an account, the oldest first, except those that another run has just removed. Raises StoreError.

    Reads only the beginning of each. A damaged one has `trouble`, and hides no other.
    """
    catalog = catalog or layout.Catalog(store, account)
    journals = catalog.journals

    def unreadable(name: str, error: StoreError) -> layout.SetHead:
        return layout.SetHead(name, format_time(in_ns(name)), False, (), 0, trouble=error.message)

    def points(journal: Journal) -> list[layout.SetHead]:
        last, name = journal.last_intact(), journal.listed()[-1]
        lost = unreadable(name, damaged(f"{store.place}: {journal.key(journal.end)}"))
        if last is None:
            return [lost]
        known = layout.head_of(journal, last)
        if known.name == name:
            return [known]
        checked = in_ns(known.checked) - known.timing.clock_offset if known.checked else 0
        after = format_time(max(in_ns(known.finished_at), checked) + 1000)
        return [known, dataclasses.replace(known, name=name, finished_at=after, complete=False, trouble=lost.trouble)]

    def head(item: tuple[str, Stored]) -> layout.SetHead | None:
        name, one = item
        try:
            content = store.start(one, _BEGINNING)
            if len(content) < one.size and layout.END_OF_HEAD not in content:
                content = store.read(one.key)  # it has very many recipients
            return layout.parse_head(content, name, str(store.place))
        except MissingObjectError:
            return None
        except StoreError as exc:
            if exc.error != "backup_invalid":
                raise
            return unreadable(name, exc)

    def missing(name: str) -> layout.SetHead:
        text = (
            f"{store.place}: {set_key(account, name)} was deleted, but not by a prune. Recover an earlier version of "
            f"it, or repair an off-site copy with sets: all. To accept the loss, delete the objects "
            f"{marker_prefix(account, name)}*."
        )
        return unreadable(name, StoreError(text, error="backup_invalid"))

    with ThreadPoolExecutor(REQUESTS) as pool:
        heads = [*pool.map(head, (one for one in catalog.objects.items() if one[0] not in journals))]
        heads += [one for some in pool.map(points, journals.values()) for one in some]
    # `latest` passes over a lost newest set, with a warning.
    newest = max((one.name for one in heads if one), default="")
    heads += (missing(one) for one in Commits(store, account).lost_sets((*catalog.objects, *journals)) if one < newest)
    return sorted(filter(None, heads), key=lambda one: one.name)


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
