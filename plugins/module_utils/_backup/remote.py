# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Backs up an account straight into a place, for a host that keeps nothing from one run to the next.

The manifests of the newest set there say what has changed. Each new backup is sent when it is checked, and then removed
here. Runs take turns, so every set is compared with the one before it.
"""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import functools
import os
import typing as t

from .._base.directories import remove_path
from .._base.notes import Note
from .._base.threads import Worker, in_thread
from .._nats.model import Listing, StreamInfo
from .._nats.session import Session
from .._repository.checks.compare import went_back
from .._repository.errors import BackupError, InvalidBackupError
from .._repository.local.commit import Committer
from .._repository.local.directory import MANIFEST, Staging
from .._repository.local.set_file import SetFile, Vanished, content_of, parse
from .._repository.local.sets import LATEST, BackupSet, parse_moment
from .._repository.local.stream_directory import directory_of
from .._repository.local.vanished import loss_notes
from .._repository.manifest import FileDigest, Manifest, load_manifest
from .._repository.remote import layout, merge_logs
from .._repository.remote.evidence import keep_sets
from .._repository.remote.inherited import CLOSED, Heir, continues, reaches_back
from .._repository.remote.listing import StoredData
from .._repository.remote.marks import Mark, using, writing
from .._repository.remote.outline import write_outline
from .._repository.remote.ownership import moment_after, require_unused
from .._repository.remote.sending import Reader, index_of, lock_set, send, store_data, stream_contents
from .._repository.remote.sets import Source
from .._repository.remote.upload import CopyOptions, require_other_account
from .._repository.results import StreamResult
from .._store.age import recipients_of
from .._store.place import StoreError
from .._store.store import Store
from .account import AccountOptions
from .continuity import merged_since
from .sets import SetBackup
from .slots import Slots


class PlaceBackup(SetBackup):
    """One run into `store`. `path`: an empty directory with the name that the account has there. Use `run` once."""

    def __init__(
        self,
        session: Session,
        path: str,
        options: AccountOptions,
        store: Store,
        copies: CopyOptions,
        heir: Heir,
        *,
        allow_empty: bool,
    ) -> None:
        options = dataclasses.replace(options, stream=dataclasses.replace(options.stream, mode="full"))
        given_up = tuple(heir.given_up)
        super().__init__(session, path, options, check=copies.check, allow_empty=allow_empty, given_up=given_up)
        self._store, self._copies, self._heir = store, copies, heir
        self._account = os.path.basename(path)
        self._glances = False
        self._marks: list[Mark] = []
        self._there: list[str] = []
        self._notes: list[Note] = []
        #: The newest set that could be opened, its manifests, and the files of each stream. New backups replace these.
        self._source: Source | None = None
        self._manifests: dict[str, Manifest] = {}
        self._files: dict[str, tuple[FileDigest, ...]] = {}
        #: The files as that set has them.
        self._kept: dict[str, tuple[FileDigest, ...]] = {}
        #: A newer set that could not be opened although it may be whole, and why.
        self._closed: tuple[str, StoreError] | None = None
        self._sent: dict[str, Manifest] = {}
        self._failure_there: StoreError | None = None
        self._in_flight = asyncio.Semaphore(options.parallel)
        self._holdings: StoredData

    @property
    def vanished(self) -> dict[str, Vanished]:
        """Also what only sets from before a closed one have."""
        return {**self._heir.vanished, **super().vanished}

    async def run(self) -> tuple[list[StreamResult], list[Note]]:
        """As `SetBackup.run`. Raises StoreError too."""
        with contextlib.ExitStack() as marks:
            await in_thread(lambda stop: self._begin(marks, stop))
            results, notes = await super().run()
            if not self._check and self.about is not None:
                await in_thread(lambda _stop: self._release())
        inherited = {name: one for name, one in self._heir.vanished.items() if name not in self._vanished}
        return results, [*self._notes, *notes, *loss_notes(inherited), *self._heir.notes]

    def _begin(self, marks: contextlib.ExitStack, stop: t.Callable[[], bool]) -> None:
        """Wait for this run's turn, and read the newest set."""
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
        if not self._check:
            entered = (writing(store, account, stop), using(store, account))
            self._marks = [mark for one in entered if (mark := marks.enter_context(one))]
        self._there = layout.set_names(store, account)
        self._holdings = StoredData(store, account, at_once=True)
        sets = {name: BackupSet(name, os.path.join(self._path, name)) for name in self._there}
        if (last := self._newest_open()) and last.about:
            sets[last.name] = last
            merge_logs.download(store, account, self._path)
            protected = {name for one in last.about.vanished.values() for name in one.sets}
            for name in protected.intersection(sets) - {last.name}:
                # If it cannot be opened, nobody learns that its streams are back. So it stays.
                with contextlib.suppress(StoreError, InvalidBackupError):
                    sets[name] = self._outline(name, last.about.vanished)[0]
        self._sets = list(sets.values())

    def _outline(self, name: str, only: t.Container[str] | None = None) -> tuple[BackupSet, Source, layout.Index]:
        about = layout.read_set(self._store, self._account, name)
        if about.recipients and not self._copies.recipients and only is None:
            raise StoreError(
                f"The set {name} in {self._store.place} is encrypted, and the next one would not be. Set recipients.",
                error="invalid_options",
            )
        source = Source(
            self._store, self._account, about, self._heir.identities(about.recipients), self._holdings.sizes
        )
        index = source.index()
        file = parse(index.set_file.encode(), f"{self._store.place}/{self._account}/{name}.json")
        manifests = {
            stream: [one for one in files if one.name == MANIFEST]
            for stream, files in index.streams.items()
            if only is None or stream in only
        }
        return BackupSet(name, write_outline(source, self._path, file, manifests), file), source, index

    def _newest_open(self) -> BackupSet | None:
        """The set to compare with. Notes which of its backups the next set can share."""
        for name in reversed(self._there):
            try:
                found, self._source, index = self._outline(name)
                break
            except StoreError as exc:
                if exc.error not in CLOSED:
                    raise
                if exc.error not in ("backup_invalid", "store_object_missing"):
                    self._closed = (name, exc)
                    return None
                self._notes.append(
                    Note(
                        "repository_damaged", f"The set {name} cannot be restored. {exc.message}", cause="set_unusable"
                    )
                )
        else:
            return None
        about = self._source.about
        self._holdings.is_whole(about)
        for stream, files in index.streams.items():
            with contextlib.suppress(InvalidBackupError):
                if manifest := load_manifest(directory_of(found.path, stream)):
                    self._manifests[stream] = manifest
            if stream in self._manifests and all(self._holdings.has(file, about.recipients) for file in files):
                self._files[stream] = files
        self._kept = dict(self._files)
        if not self._options.stream.force:
            self._glanced = {name: self._manifests[name] for name in self._files if not self._manifests[name].suspect}
        return found

    async def _look(self) -> tuple[Listing[StreamInfo], tuple[Note, ...]]:
        listing, notes = await super()._look()
        await self._require_same_streams(listing)
        some = [(info.name, info.created) for info in listing.items[:5]]
        await in_thread(lambda _stop: require_other_account(self._store, some))
        return listing, notes

    async def _require_same_streams(self, listing: Listing[StreamInfo]) -> None:
        """Refuse the sets of another cluster. A host without a disk knows its own only by their streams."""
        held = {name: one for name, one in self._manifests.items() if one.state.messages}
        if not (self._closed or held) or self._heir.gives_up_all:
            return
        name, take_over = self._there[-1], self._copies.take_over
        if self._closed and self._is_empty(listing.names):
            self._require_streams(set(), f"the set {name} in {self._store.place}", 1)
        if take_over and parse_moment(name) <= parse_moment(take_over):
            return
        go_on = f"To go on, set take_over: {moment_after(name)} for this place. That set is then kept."
        if self._closed:
            _closed, exc = self._closed
            raise BackupError(f"The set {name} cannot be compared. {exc.message} {go_on}", error=exc.error)
        states = {info.name: info for info in listing.items if info.name in self._manifests}
        same = any(
            not went_back(before, info.state, info.config)
            and (before.created == info.created or reaches_back(info.state, info.config, before))
            for info, before in ((info, self._manifests[stream]) for stream, info in states.items())
        )
        for stream, info in states.items():
            same = same or await merged_since(self._session, self._manifests[stream], info, self._place(stream))
        unknown = held.keys() & {*listing.missing, *listing.offline}
        if not (same or unknown or self._is_empty(listing.names) or all(map(self._heir.confirmed, held))):
            raise BackupError(
                f"{self._store.place}/{self._account} has the set {name}, and no stream of this account goes on from"
                " there. If the cluster lost them, restore them. If another cluster is backed up there, give each its"
                f" own prefix. {go_on}",
                error="store_other_repository",
            )

    def _tidy(self) -> list[Note]:
        return []

    def _taken(self) -> set[str]:
        return set(self._there)

    def _place(self, name: str) -> str:
        """No directory has the earlier backup."""
        return directory_of(os.path.join(self._path, LATEST), name)

    def _earlier(self, name: str) -> Manifest | None:
        return self._manifests.get(name)

    async def _back_up(
        self,
        info: StreamInfo,
        slots: Slots,
        staging: Staging,
        committer: Committer | None,
        writer: Worker,
    ) -> StreamResult:
        async with self._in_flight:
            result = await super()._back_up(info, slots, staging, committer, writer)
            if result.status == "failed" and info.name in self._sent:
                # An earlier round has sent it. The set carries over the backup of the set before.
                del self._sent[info.name], self._files[info.name]
                self._files.update({name: files for name, files in self._kept.items() if name == info.name})
            if result.changed and result.manifest:
                try:
                    await in_thread(lambda _stop: self._send(directory_of(staging.stage, info.name)))
                    self._sent[info.name] = result.manifest
                except StoreError as exc:
                    self._failure_there, self._stop = self._failure_there or exc, True
        return result

    def _send(self, place: str) -> None:
        contents, recipients = stream_contents(place), self._copies.recipients
        missing = [one for one in contents if not self._holdings.has(one.digest, recipients)]
        files = [(one.digest, one.chunks) for one in missing]
        send(self._store, self._account, files, recipients, len(contents), shown=False)
        self._holdings.expect((one.digest for one in missing), recipients)
        self._files[os.path.basename(place)] = tuple(one.digest for one in contents)
        remove_path(place)

    def _note_change(self, results: list[StreamResult]) -> None:
        if self._failure_there is not None:
            raise self._failure_there
        super()._note_change(results)
        if self._source is not None:
            about = self._source.about
            other = not layout.same_recipients(about.recipients, self._copies.recipients)
            self.changed |= other or about.name != self._there[-1] or not self._holdings.is_whole(about)
            self.changed |= any(one.digest and name not in self._files for name, one in self._before().items())

    def _share(self, stream: str, stage: str) -> None:
        """The new index names the same objects."""

    def _carry(self, stream: str, _stage: str) -> str:
        return "" if stream in self._files else f"{self._store.place} has lost data of it"

    def _appear(self, _stage: str, name: str, about: SetFile) -> None:
        self._write(name, about, new=True)

    async def _checked(self, previous: BackupSet, about: SetFile) -> None:
        await in_thread(lambda _stop: self._write(previous.name, about, new=False))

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
        about = dataclasses.replace(about, needs=keep_sets(store, account, add=self._needed(), needs=needs).needed)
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

    def _sets_of_vanished(self) -> set[str]:
        return {name for one in super().vanished.values() for name in one.sets}

    def _needed(self) -> set[str]:
        """The older sets that have messages which the new one lacks, or may lack."""
        before, last = self._manifests, self._source.about.name if self._source else ""
        doubts = any(
            not continues(before[name], one) and (one.suspect or (name, last) not in self._recovered)
            for name, one in self._sent.items()
            if name in before
        )
        needed = self._sets_of_vanished()
        if self._closed:
            needed.add(self._closed[0])
        if last and doubts:
            needed.add(last)
        return needed

    def _release(self) -> None:
        """Let the sets go that nothing needs any more."""
        store, account = self._store, self._account
        others = set(keep_sets(store, account).needed) - self._sets_of_vanished()
        newest = {name: one for name, one in {**self._manifests, **self._sent}.items() if name in self._files}
        newest = {name: one for name, one in newest.items() if self.about and name in self.about.streams}
        self._heir.given_up = [*self._heir.given_up, *(name for name, one in self._vanished.items() if one.given_up)]
        self._heir.recovered = self._recovered
        free = [
            name
            for name in sorted(others)
            if name not in self._there or self._heir.lost_in(store, account, name, newest) == []
        ]
        if free:
            keep_sets(store, account, remove=free)
