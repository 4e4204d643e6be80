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
from ..._base.lookup import names_in
from ..._base.notes import Note
from ..._nats.model import StreamInfo
from ..._store.age import recipients_of
from ..._store.place import StoreError
from ..errors import BackupError, InvalidBackupError
from ..local import merge_log
from ..local.set_file import SetFile, content_of
from ..local.sets import BackupSet, parse_moment
from ..local.stream_directory import directory_of
from ..manifest import FileDigest, Manifest, load_manifest
from ..writer import Claim, Inherited, SetWriter, Stop
from . import layout
from .evidence import keep_sets
from .inherited import CLOSED, Heir
from .listing import StoredData
from .marks import Mark, Turns, using, writing
from .outline import Outlines
from .ownership import moment_after, require_unused
from .previous import StoredBackups
from .records import PublicRecords
from .sending import Reader, index_of, lock_set, send, store_data, stream_contents
from .sets import Source
from .upload import CopyOptions, require_other_account


class StoreWriter(SetWriter):
    """Writers take turns, so every set is compared with the one before it."""

    uploads = True

    def __init__(self, outlines: Outlines, copies: CopyOptions, heir: Heir, turns: Turns | None = None) -> None:
        self._turns = turns
        self._outlines, self._copies, self._heir = outlines, copies, heir
        self._store, self._account = outlines.store, outlines.account
        self.previous: StoredBackups = StoredBackups()
        self._marks: list[Mark] = []
        self._sets: dict[str, BackupSet] = {}
        self._notes: list[Note] = []
        #: The newest set that could be opened.
        self._source: Source | None = None
        #: A newer set that could not be opened although it may be intact, and why.
        self._closed: tuple[str, StoreError] | None = None
        #: The files of each stream in the new set, and the manifests of its new backups.
        self._files: dict[str, tuple[FileDigest, ...]] = {}
        self._sent: dict[str, Manifest] = {}
        self._holdings: StoredData

    @contextlib.contextmanager
    def turn(self, stop: Stop) -> t.Iterator[None]:
        store, account, copies = self._store, self._account, self._copies
        recipients_of(copies.recipients)
        if copies.recipients and not self._heir.gives_up_all and not self._heir.identities(copies.recipients):
            raise StoreError(
                f"The sets in {store.place} are encrypted, and without a key no run could see what has changed or is"
                ' gone. Set identity_file. Or set given_up to "*": then each run transfers and trusts all it finds.',
                error="invalid_options",
            )
        store.require_lasting()
        if copies.locks is not None:
            copies.locks.require()
        if not layout.set_names(store, account):
            require_unused(store, account)
        with contextlib.ExitStack() as marks:
            if self._turns:
                self._marks = [marks.enter_context(self._turns.take())]
                for name in names_in(self._outlines.path):
                    remove_path(os.path.join(self._outlines.path, name))
                self.previous, self._sent, self._notes = StoredBackups(), {}, []
            elif not copies.check:
                entered = (writing(store, account, stop), using(store, account))
                self._marks = [mark for one in entered if (mark := marks.enter_context(one))]
            self._read_sets()
            yield

    def _read_sets(self) -> None:
        store, account, path = self._store, self._account, self._outlines.path
        self._sets = {name: BackupSet(name, os.path.join(path, name)) for name in layout.set_names(store, account)}
        self._holdings = StoredData(store, account, at_once=True)
        if (last := self._open_newest()) and last.about:
            self._sets[last.name] = last
            merge_log.copy_all(PublicRecords(store, account), path)
            protected = {name for one in last.about.vanished.values() for name in one.sets}
            for name in protected.intersection(self._sets) - {last.name}:
                # If it cannot be opened, nobody learns that its streams are back. So it stays.
                with contextlib.suppress(StoreError, InvalidBackupError):
                    source = self._source_of(layout.read_set(store, account, name))
                    self._sets[name] = self._outlines.open(source, last.about.vanished)

    def _source_of(self, about: layout.StoredSet) -> Source:
        return Source(self._store, self._account, about, self._heir.identities(about.recipients), self._holdings.sizes)

    def _open_newest(self) -> BackupSet | None:
        """The set to compare with. Notes which of its backups the next set can share."""
        for name in reversed(self._sets):
            try:
                about = layout.read_set(self._store, self._account, name)
                if about.recipients and not self._copies.recipients:
                    raise StoreError(
                        f"The set {name} in {self._store.place} is encrypted, and the next one would not be. Set"
                        " recipients.",
                        error="invalid_options",
                    )
                source = self._source_of(about)
                found = self._outlines.open(source)
                break
            except StoreError as exc:
                if exc.error not in CLOSED:
                    raise
                if exc.error not in ("backup_invalid", "store_object_missing"):
                    self._closed = (name, exc)
                    return None
                text = f"The set {name} cannot be restored. {exc.message}"
                self._notes.append(Note("repository_damaged", text, cause="set_unusable"))
        else:
            return None
        self._source = source
        self._holdings.is_whole(about)
        for stream, files in self._outlines.index(name).streams.items():
            with contextlib.suppress(InvalidBackupError):
                if manifest := load_manifest(directory_of(found.path, stream)):
                    self.previous.manifests[stream] = manifest
                    if all(self._holdings.has(file, about.recipients) for file in files):
                        self.previous.files[stream] = files
        self._files = dict(self.previous.files)
        return found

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
        remedy = f"To go on, set take_over: {moment_after(name)} for this place. That set is then kept."
        refusal = BackupError(
            f"{self._store.place}/{self._account} has the set {name}, and no stream of this account goes on from"
            " there. If the cluster lost them, restore them. If another cluster is backed up there, give each its"
            f" own prefix. {remedy}",
            error="store_other_repository",
        )
        if self._closed:
            _closed, exc = self._closed
            refusal = BackupError(f"The set {name} cannot be compared. {exc.message} {remedy}", error=exc.error)
        taken_over = take_over and parse_moment(name) <= parse_moment(take_over)
        where = f"the set {name} in {self._store.place}"
        return Claim(where, None if self._closed else manifests, None if taken_over else refusal)

    def needs_new_set(self) -> bool:
        if self._source is None:
            return False
        about = self._source.about
        return (
            not layout.same_recipients(about.recipients, self._copies.recipients)
            or about.name != max(self._sets)
            or not self._holdings.is_whole(about)
            or any(one.digest and name not in self._files for name, one in self._sets[about.name].streams.items())
        )

    def add(self, staged: str) -> None:
        stream, recipients = os.path.basename(staged), self._copies.recipients
        manifest = t.cast("Manifest", load_manifest(staged))
        contents = stream_contents(staged, only=names_in(staged))
        # A new snapshot can have the digest of the damaged one, and no listing shows damage on the disks of a store.
        repairs = self._source and self.previous.damage(directory_of(self._sets[self._source.about.name].path, stream))
        missing = [one for one in contents if repairs or not self._holdings.has(one.digest, recipients)]
        files = [(one.digest, one.chunks) for one in missing]
        send(self._store, self._account, files, recipients, len(contents), shown=False)
        self._holdings.expect((one.digest for one in missing), recipients)
        self._files[stream], self._sent[stream] = (*manifest.files, contents[-1].digest), manifest
        remove_path(staged)

    def keep(self, path: str, stage: str, *, checked: bool) -> str:  # noqa: ARG002 - the index names the same objects
        stream = os.path.basename(path)
        self._sent.pop(stream, None)  # a consistent backup can fail in a later round
        if stream not in self.previous.files:
            return f"{self._store.place} has lost data of it"
        self._files[stream] = self.previous.files[stream]
        return ""

    def commit(self, stage: str, name: str, about: SetFile) -> None:  # noqa: ARG002 - `add` has emptied it
        self._write(name, about, new=True)

    def confirm(self, newest: BackupSet, about: SetFile) -> None:
        self._write(newest.name, about, new=False)

    def _write(self, name: str, file: SetFile, *, new: bool) -> None:
        """Write a set: its index, the notes about older sets that it needs, and last its own object."""
        store, account, copies = self._store, self._account, self._copies
        streams = {stream: self._files[stream] for stream, member in file.streams.items() if member.digest}
        index = index_of(content_of(file), streams)
        files = {one.sha256: dataclasses.replace(one, name="") for own in streams.values() for one in own}
        about = layout.StoredSet(
            name,
            file.finished_at,
            file.complete,
            tuple(copies.recipients),
            index.digest,
            (*files.values(), index.digest),
            locked=copies.locks is not None or (not new and self._source is not None and self._source.about.locked),
            names=tuple(sorted(streams)) if copies.show_names else (),
            checked=file.checked,
        )
        # For other recipients, and for a lock of another mode, data at the place is written again.
        earlier = self._source.about.files if self._source else set()
        readers: dict[str, Reader] = {
            digest: functools.partial(self._read, one, None if digest in earlier else about)
            for digest, one in files.items()
        }
        readers[index.digest.sha256] = index.chunks
        missing = [one for one in about.objects if not self._holdings.has(one, about.recipients)]
        about = store_data(self._holdings, about, readers, missing, copies.parallel, copies.locks)
        needs = self._source.about.needs if self._source else ()
        about = dataclasses.replace(about, needs=keep_sets(store, account, add=self._needed(file), needs=needs).needed)
        for mark in self._marks:
            mark.renew()
        if not new:
            layout.write_set(store, account, about)
        elif not store.create(layout.set_key(account, name), layout.set_bytes(about)):
            raise BackupError(
                f"{store.place}/{account} got a set {name} from a host that copies there. Give each its own prefix.",
                error="store_other_repository",
            )
        if copies.locks is not None:
            lock_set(store, account, about, copies.locks)

    def _read(self, file: FileDigest, new: layout.StoredSet | None) -> t.Iterator[bytes]:
        """A file of the `new` set, or else of the one before."""
        source = Source(self._store, self._account, new, self._heir.identities(new.recipients)) if new else self._source
        return t.cast("Source", source).chunks(file)

    def _needed(self, about: SetFile) -> set[str]:
        """The older sets that have messages which the new one lacks, or may lack."""
        needed, before = _protected(about), self.previous.manifests
        if self._closed:
            needed.add(self._closed[0])
        if self._source and any(
            one.suspect and not before[name].suspect for name, one in self._sent.items() if name in before
        ):
            needed.add(self._source.about.name)
        return needed

    def release(self, about: SetFile, recovered: t.Container[tuple[str, str]]) -> Inherited:
        store, account, heir = self._store, self._account, self._heir
        others = set(keep_sets(store, account).needed) - _protected(about)
        manifests = {**self.previous.manifests, **self._sent}
        newest = {name: manifests[name] for name, member in about.streams.items() if member.digest}
        heir.given_up = [*heir.given_up, *(name for name, one in about.vanished.items() if one.given_up)]
        heir.recovered = recovered
        free = [
            one for one in sorted(others) if one not in self._sets or heir.lost_in(store, account, one, newest) == []
        ]
        if free:
            keep_sets(store, account, remove=free)
        return Inherited(heir.vanished, heir.notes)


def _protected(about: SetFile) -> set[str]:
    return {name for one in about.vanished.values() if not one.given_up for name in one.sets}
