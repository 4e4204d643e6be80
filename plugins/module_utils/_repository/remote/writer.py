# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Adds a set to an object store. Each new backup is uploaded as soon as it is checked, and then removed locally."""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import os
import typing as t

from ..._base.directories import remove_path
from ..._base.notes import Note
from ..._nats.model import StreamInfo
from ..._store.age import recipients_of
from ..._store.place import LOST, StoreError
from ..._store.versions import Locks
from ..checks.evidence import FindOverlap
from ..checks.suspect import may_lack_more
from ..content import Content, Reader, in_memory, stream_contents
from ..errors import BackupError, InvalidBackupError
from ..local.set_file import SetFile, content_of
from ..local.sets import BackupSet, parse_moment
from ..local.stream_directory import directory_of
from ..manifest import FileDigest, Manifest, load_manifest
from ..prune import needed_by_streams
from ..writer import Claim, Inherited, SetWriter, Stop
from . import layout
from .batch import Batch
from .commits import Commits, mark_committed
from .evidence import VERIFIED, Labels, keep_sets
from .index import Files, Index, index_bytes, packed_bytes
from .inherited import CLOSED, Heir
from .journal import marker_key, set_key
from .listing import StoredData
from .marks import Mark, using, writing
from .outline import Outlines
from .ownership import moment_after, readable_set, require_other_account, require_unused
from .packs import Packed
from .points import Points
from .previous import StoredBackups
from .records import rekey_records
from .results import recorded_damage
from .sending import CopyOptions, lock, lock_packs, never_locked, publish, send, store_data
from .sets import Source


class StoreWriter(SetWriter):
    """Writers take turns, so every set is compared with the one before it."""

    uploads = True

    def __init__(self, outlines: Outlines, copies: CopyOptions, heir: Heir) -> None:
        self._outlines, self._copies, self._heir = outlines, copies, heir
        self._store, self._account = outlines.store, outlines.account
        #: A set that is encrypted like the new one.
        self._keys = copies.describe("", SetFile("", "", False, {}), Index("", {}))
        self._marks: list[Mark] = []
        self._holdings: StoredData
        self._forget()

    def _forget(self) -> None:
        self._batch = Batch(self._store, self._account, self._keys.recipients, lambda pack: self._send([pack]))
        self.previous: StoredBackups = StoredBackups(self._batch)
        self._sets: dict[str, BackupSet] = {}
        self._notes: list[Note] = []
        #: The newest set that could be opened.
        self._source: Source | None = None
        #: A newer set that could not be opened although it may be intact, and why.
        self._closed: tuple[str, StoreError] | None = None
        #: The newest usable set and its index, also after this writer has added one.
        self._last: layout.StoredSet | None = None
        self._index = Index("", {})
        self._is_whole = False
        #: The end of its journal, if that can go on.
        self._points: Points | None = None

    @contextlib.contextmanager
    def turn(self, stop: Stop) -> t.Iterator[None]:
        store, account, copies = self._store, self._account, self._copies
        recipients_of(copies.recipients)
        if copies.recipients and not self._heir.gives_up_all and not self._heir.identities(copies.recipients):
            raise StoreError(
                f"The backup sets in {store.place} are encrypted, so detecting changed or lost streams requires a "
                'private key. Set identity_file. Alternatively, set given_up to "*" to transfer everything on each '
                "run, without loss detection.",
                error="invalid_options",
            )
        store.require_lasting()
        if copies.locks is not None:
            copies.locks.require()
        if not layout.set_names(store, account):
            require_unused(store, account)
        with contextlib.ExitStack() as marks:
            self._marks = [mark for one in self._exclusions(stop) if (mark := marks.enter_context(one))]
            number = 0 if copies.check else layout.stop_journal(store, account)
            self._read_sets()
            self._batch.reset(self._index)
            if not copies.check:
                self._gather()
            last = self._last
            if last and last.point and last.is_growing and self._is_reusable(last):
                self._points = Points(last.point.journal, number, last, self._index.streams)
            if not copies.check:
                self._lock_previous(number)
            yield

    @property
    def _can_compact(self) -> bool:
        """Frames move as they are, so they must have the recipients of the new set."""
        return bool(self._last and layout.same_recipients(self._last.recipients, self._copies.recipients))

    def _gather(self) -> bool:
        """Download what compaction will move. Returns false after damage, which gives its streams a full backup."""
        damaged = self._batch.gather(self.previous.files) if self._can_compact else []
        for stream in damaged:
            del self.previous.files[stream]
            self._is_whole = False
        return not damaged

    def _lock(self, keys: t.Iterable[str]) -> None:
        if self._copies.locks:
            lock(self._store, keys, self._copies.locks)

    def _repair(self, catalog: layout.Catalog) -> None:
        """Rewrite the heads and markers that journals have lost."""
        store, account = self._store, self._account
        for journal in catalog.journals.values():
            if journal.id not in catalog.markers:
                store.put(marker_key(account, journal.id), [], 0)
            last = journal.last_intact() if journal.derived else None
            # Without its data, it is what a killed prune has left.
            if last and self._holdings.is_listed(layout.point_of(journal, last)):
                journal.updated()
                self._lock([set_key(account, journal.first)])

    def _lock_previous(self, number: int) -> None:
        """Finish the locks of a run that was killed after its commit. `number`: of the next journal entry."""
        store, account, last, locks = self._store, self._account, self._last, self._copies.locks
        if not (locks and last and last.locked):
            return
        keys, unordered = [last.key(account)], False
        if point := last.point:
            journal = point.journal
            keys += [] if journal.derived else [set_key(account, journal.first), marker_key(account, journal.id)]
            # Release 1.2.0 locked an entry and its data at the same time.
            unordered = "members" not in journal.entry(point.number).public
            self._lock([journal.key(number - 1)] if number and last.is_growing else ())
        if unordered or any(never_locked(locks, key) for key in keys):
            self._lock(f"{account}/data/{last.name_of(one)}" for one in last.stored if self._holdings.has(one, last))
            lock_packs(store, account, last, locks)
            self._lock(keys)

    def _exclusions(self, stop: Stop) -> list[t.ContextManager[Mark | None]]:
        store, account = self._store, self._account
        return [] if self._copies.check else [writing(store, account, stop), using(store, account)]

    def _read_sets(self) -> None:
        store, account, path = self._store, self._account, self._outlines.path
        catalog = layout.Catalog(store, account)
        self._sets = {name: BackupSet(name, os.path.join(path, name)) for name in catalog.names()}
        for lost in Commits(store, account).lost_newest(max(self._sets)) if self._sets else ():
            self._sets[lost.name] = lost
            text = f"Backup set {lost.name} cannot be restored: {lost.trouble}."
            self._notes.append(Note("repository_damaged", text, cause="set_unusable"))
        self._holdings = StoredData(store, account, at_once=True)
        if not self._copies.check:
            self._repair(catalog)
        if (last := self._open_newest()) and last.about:
            self._sets[last.name] = last
            protected = {name for one in last.about.vanished.values() for name in one.sets}
            # After damage at the end of a journal, an unlisted point can be the last one with a stream.
            unlisted = (name for name in protected - self._sets.keys() if readable_set(store, account, name))
            self._sets.update({name: BackupSet(name, os.path.join(path, name)) for name in unlisted})
            self._sets = dict(sorted(self._sets.items()))
            # If one cannot be opened, nobody learns that its streams are back. So it stays.
            self.open(protected.intersection(self._sets) - {last.name}, last.about.vanished)

    def open(self, names: t.Iterable[str], streams: t.Container[str]) -> None:
        for name in names:
            with contextlib.suppress(StoreError, InvalidBackupError):
                source = self._source_of(layout.read_set(self._store, self._account, name))
                self._sets[name] = self._outlines.open(source, streams)

    def _source_of(self, about: layout.StoredSet) -> Source:
        return Source(self._store, self._account, about, self._heir.identities(about.recipients), self._holdings.sizes)

    def _open_newest(self) -> BackupSet | None:
        """The set to compare with. Notes which of its backups the next set can share."""
        for name in layout.newest_first(self._store, self._account):
            try:
                about = layout.read_set(self._store, self._account, name)
                if about.recipients and not self._copies.recipients:
                    raise StoreError(
                        f"Backup set {name} in {self._store.place} is encrypted, but the next set would be "
                        "unencrypted. Set recipients.",
                        error="invalid_options",
                    )
                source = self._source_of(about)
                found = self._outlines.open(source)
                break
            except StoreError as exc:
                if exc.error not in CLOSED:
                    raise
                if exc.error not in LOST:
                    self._closed = (name, exc)
                    return None
                text = f"Backup set {name} cannot be restored. {exc.message}"
                self._notes.append(Note("repository_damaged", text, cause="set_unusable"))
        else:
            return None
        self._source, self._last, self._index = source, about, source.index()
        self._is_whole = self._holdings.is_whole(about)
        self._batch.objects = {one.sha256: one for one in about.objects}
        lost = sum(1 << at for at, digest in enumerate(self._index.shared) if not self._has_pack(about, digest))
        results = recorded_damage(self._holdings)
        for stream, files in self._index.streams.items():
            if notes := results.notes(source, files):
                self.previous.notes[stream] = notes
                # Retention judges a journal as a whole, so the repair begins a new one.
                self._is_whole &= about.point is None
            with contextlib.suppress(InvalidBackupError):
                if manifest := load_manifest(directory_of(found.path, stream)):
                    self.previous.manifests[stream] = manifest
                    if not self._can_encrypt(source, files):
                        self.previous.for_old_keys.add(stream)
                    elif all(self._has(about, file, lost) for file in files):
                        self.previous.files[stream] = files
        return found

    def _can_encrypt(self, source: Source, files: Files) -> bool:
        """Whether the new set can have these files for its recipients. Numbered packs are too many to encrypt again."""
        if layout.same_recipients(source.about.recipients, self._copies.recipients):
            return True
        return source.opens_data and not any(self._index.packed.get(one.sha256, Packed("")).numbers for one in files)

    def _has_pack(self, about: layout.StoredSet, digest: str) -> bool:
        return digest in self._batch.objects and self._holdings.has(self._batch.objects[digest], about)

    def _has(self, about: layout.StoredSet, file: FileDigest, lost: int) -> bool:
        """`lost`: the missing shared packs, as in `Packed.shared`."""
        where = self._index.packed.get(file.sha256)
        if where is None:
            return file.sha256 in self._index.inline or self._holdings.has(file, about)
        if where.shared & lost:
            return False
        if where.numbers:
            return self._holdings.has_packs(about, where.source, where.numbers)
        return where.is_framed or self._has_pack(about, where.source)

    def prepare(self) -> list[Note]:
        return self._notes

    def sets(self) -> list[BackupSet]:
        return list(self._sets.values())

    def taken_names(self) -> set[str]:
        return set(self._sets)

    def claim(self, streams: t.Sequence[StreamInfo]) -> Claim | None:
        require_other_account(self._store, [(info.name, info.created) for info in streams[:5]])
        manifests = self.previous.manifests
        at_stake = any(one.state.messages and not self._heir.confirmed(name) for name, one in manifests.items())
        if not (self._closed or at_stake) or self._heir.gives_up_all:
            return None
        name, take_over = max(self._sets), self._copies.take_over
        remedy = f"To continue and keep that backup set, set take_over: {moment_after(name)} for this repository."
        refusal = BackupError(
            f"{self._store.place}/{self._account} contains backup set {name}, but no stream in this account shares "
            "its history. If the cluster lost those streams, restore them. If several clusters use this repository, "
            f"use a separate prefix for each. {remedy}",
            error="store_other_repository",
        )
        if self._closed:
            _closed, exc = self._closed
            refusal = BackupError(
                f"Cannot compare the account with backup set {name}. {exc.message} {remedy}", error=exc.error
            )
        taken_over = take_over and parse_moment(name) <= parse_moment(take_over)
        where = f"backup set {name} in {self._store.place}"
        return Claim(where, None if self._closed else manifests, None if taken_over else refusal)

    def _is_reusable(self, last: layout.StoredSet) -> bool:
        return last.key_digest == self._keys.key_digest and last.name == max(self._sets) and self._is_whole

    def needs_new_set(self) -> bool:
        if (last := self._last) is None:
            return False
        return (
            not self._is_reusable(last)
            or bool(last.point and not self._points)
            or any(
                one.digest and name not in self.previous.files for name, one in self._sets[last.name].streams.items()
            )
        )

    def add(self, staged: str) -> None:
        if manifest := load_manifest(staged):  # an incremental backup is in the batch already
            self._add_full(staged, manifest)
        remove_path(staged)
        self._batch.flush()

    def _add_full(self, staged: str, manifest: Manifest) -> None:
        contents = stream_contents(staged)
        own = [one for one in contents if not self._packs(one)]
        # A new snapshot can have the digest of the damaged one, and no listing shows damage on the disks of a store.
        repairs = self._last and self.previous.damage(directory_of(self._sets[self._last.name].path, manifest.stream))
        self._send([one for one in own if repairs or not self._holdings.has(one.digest, self._keys)])
        for one in own:
            self._batch.discard(one.digest)
        self._batch.take(manifest, contents[-1].digest)

    def _packs(self, file: Content) -> bool:  # noqa: ARG002
        """Take a file of a full backup, unless it is stored as it is, so that other tools can restore it."""
        return False

    def _send(self, files: t.Sequence[Content]) -> None:
        if files:
            send(self._store, self._account, files, self._keys, len(files), shown=False)
            self._holdings.expect((file for file, _read in files), self._keys)

    def keep(self, path: str, stage: str, *, checked: bool) -> str:  # noqa: ARG002 - the index names the same objects
        stream = os.path.basename(path)
        self._batch.backups.pop(stream, None)  # a consistent backup can fail in a later round
        if stream in self.previous.for_old_keys:
            return "this run cannot encrypt it for the new recipients"
        return "" if stream in self.previous.files else f"some of its data is missing from {self._store.place}"

    def commit(self, stage: str, name: str, about: SetFile) -> None:  # noqa: ARG002 - `add` has emptied it
        self._write(name, about, new=True)

    def confirm(self, newest: BackupSet, about: SetFile) -> None:
        self._write(newest.name, about, new=False)

    def _write(self, name: str, file: SetFile, *, new: bool) -> None:
        """Write a set: its pack and index, the notes about older sets that it needs, and last its own object."""
        store, account, locks, streams = self._store, self._account, self._copies.locks, self._streams(file)
        self._batch.select(streams)
        if self._can_compact:
            self._batch.compact()
        self._batch.write_shared(with_additions=True)
        index = self._batch.index(streams)
        about = self._described(name, file, index)
        if self._points and not new:
            about = self._commit_point(self._points, self._prepared(about, file, locks), file, index)
        else:
            content = _index_object(file, index)
            locked = about.locked or bool(not new and self._last and self._last.locked)
            objects = (*about.objects, content.digest)
            about = dataclasses.replace(about, index=content.digest, objects=objects, locked=locked)
            about = self._prepared(about, file, locks, content)
            self._lock(layout.close_journal(store, account))
            if not publish(store, account, about, replace=not new):
                raise BackupError(
                    f"Another host copied a backup set named {name} to {store.place}/{account}. Use a separate prefix "
                    "for each host.",
                    error="store_other_repository",
                )
            self._lock([about.key(account)])
        mark_committed(store, account, about)
        self._wrote(about, index)
        if {one.verified for one in self.previous.manifests.values()} == {"full"}:
            Labels(store, account).write(f"{name}.{VERIFIED}")

    def _commit_point(
        self, points: Points, about: layout.StoredSet, file: SetFile, index: Index, sent: t.Iterable[FileDigest] = ()
    ) -> layout.StoredSet:
        """Append a point whose data is locked, and lock what that has written."""
        before = points.journal
        about = points.append(about, file, index, self._batch.folder, sent)
        head = [set_key(self._account, before.first)] if points.number == 1 or points.journal != before else []
        self._lock([about.key(self._account), *head])
        return about

    def _streams(self, file: SetFile) -> dict[str, Files]:
        """The files of each backup in the new set."""
        files = {**self.previous.files, **{stream: own for stream, (_manifest, own) in self._batch.backups.items()}}
        return {stream: files[stream] for stream, member in file.streams.items() if member.digest}

    def _described(self, name: str, file: SetFile, index: Index) -> layout.StoredSet:
        """What the store shows of the new set, so far without its index."""
        about = self._copies.describe(name, file, index)
        packs = (self._batch.objects[one] for one in index.all_shared_packs())
        return dataclasses.replace(
            about,
            checked=file.checked,
            objects=(*about.objects, *packs),
            packs=index.numbered_packs(),
            needs=self._last.needs if self._last else (),
        )

    def _prepared(
        self, about: layout.StoredSet, file: SetFile, locks: Locks | None, index: Content | None = None
    ) -> layout.StoredSet:
        """Store all that has to be there before the set appears, and with `locks` prolong the locks of all of it."""
        store, account, source = self._store, self._account, self._source
        missing = [one for one in about.objects if not self._holdings.has(one, about)]
        # For other recipients, stored data is encrypted again.
        readers: dict[str, Reader] = {
            one.sha256: functools.partial(source.object_for, about.recipients, one) for one in missing if source
        }
        if index:
            readers[index.digest.sha256] = index.chunks
        about = store_data(self._holdings, about, readers, missing, self._copies.parallel, locks)
        points = None if index else self._points
        if locks:
            lock_packs(store, account, points.with_earlier(about) if points else about, locks)
        if locks and points:
            self._lock([set_key(account, points.journal.first)] if points.number else ())
            # Last, because its lock tells the next run how long the others last.
            self._lock([marker_key(account, points.journal.id)])
        if self._last and self._last.key_digest != about.key_digest:
            rekey_records(store, account, about.all_recipients, self._heir.identities(self._last.recipients))
        needs = keep_sets(store, account, add=self._needed(file), needs=about.needs).needed
        for mark in self._marks:
            mark.renew()
        return dataclasses.replace(about, needs=needs)

    def _wrote(self, about: layout.StoredSet, index: Index) -> None:
        """Make the new set the previous one."""
        previous, new = self.previous, self._batch.backups
        previous.manifests = {name: new[name][0] if name in new else previous.manifests[name] for name in index.streams}
        previous.notes = {name: notes for name, notes in previous.notes.items() if name not in new}
        previous.files, previous.for_old_keys = dict(index.streams), set()
        self._last, self._index, self._is_whole, self._closed = about, index, True, None
        self._batch.reset(index)

    def _needed(self, about: SetFile) -> set[str]:
        """The older sets that have messages which the new one lacks, or may lack."""
        before = [self._sets[self._last.name]] if self._last else []
        needed = set(needed_by_streams([*before, BackupSet("", "", about)]))
        old, new = self.previous.manifests, self._batch.backups
        if self._last and any(may_lack_more(old[name].suspect, new[name][0].suspect) for name in old.keys() & new):
            needed.add(self._last.name)
        if self._closed:
            needed.add(self._closed[0])
        if self._last and self.previous.for_old_keys - self._batch.backups.keys():
            needed.add(self._last.name)
        return needed

    def release(self, about: SetFile, recovered: t.Container[tuple[str, str]], find: FindOverlap, /) -> Inherited:
        store, account, heir = self._store, self._account, self._heir
        others = set(keep_sets(store, account).needed) - needed_by_streams([BackupSet("", "", about)]).keys()
        newest = self.previous.manifests
        heir.given_up = [*heir.given_up, *(name for name, one in about.vanished.items() if one.given_up)]
        heir.recovered = recovered
        free = [
            one
            for one in sorted(others)
            if one not in self._sets or heir.lost_in(store, account, one, newest, find) == []
        ]
        if free:
            keep_sets(store, account, remove=free)
        return Inherited(heir.vanished, heir.notes)


def _index_object(file: SetFile, index: Index) -> Content:
    if index.inline or index.packed:
        return in_memory(packed_bytes(file, index)[0])
    return in_memory(index_bytes(Index(content_of(file).decode(), index.streams)))
