# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A repository in an object store."""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import pathlib
import typing as t

from ..._store.place import LOST, Login, StoreError, ignoring
from ..._store.store import Store
from ..._store.versions import Locks
from ..checks.backup import last_good_text
from ..content import Content, Contents
from ..errors import PathError
from ..local import merge_log
from ..local.as_of import AsOf, Search, backups_at
from ..local.sets import LATEST, BackupSet, in_ns
from ..manifest import Manifest
from ..prune import Pin
from ..repository import Findings, Part, Repository, Stop, never, store_errors
from ..writer import SetWriter
from . import layout
from .commits import Commits
from .evidence import Labels, all_evidence, with_reason
from .history import History
from .index import Files
from .inherited import Heir
from .journal_writer import JournalWriter
from .listing import StoredData
from .marks import Turns, using
from .outline import Outlines, scratch_account
from .parallel import read_each
from .prune import StoreRetention
from .records import LoadedRecords, PrivateRecords, PublicRecords
from .results import Results
from .safety import SafetyArea, StoredSafety, safety_prefixes
from .sending import CopyOptions
from .sets import Source, choose, newest_readable
from .writer import StoreWriter

# Seconds after which a continuous backup gives up an interval. The next one does its work.
_SILENCE = 15.0


class StoreRepository(Repository):
    """`account`: its prefix in `store`.

    `keys` reads the secret keys; most runs need none. `options`: how sets are written, for the runs that do.
    `login`: for a prune, which asks for object locks. `inherited`: stands in for missing `options`.
    """

    def __init__(
        self,
        store: Store,
        account: str,
        keys: t.Callable[[], list[t.Any]] = list,
        options: CopyOptions | None = None,
        login: Login | None = None,
        inherited: t.Callable[[], CopyOptions] = lambda: CopyOptions(recipients=(), parallel=1),
    ) -> None:
        self.store, self.account = store, account
        self._sources: dict[str, Source] = {}
        self.keys = functools.lru_cache(maxsize=1)(keys)
        self._options, self._inherited = options, inherited
        self.history = History(store, account, self.keys, lambda: self.holdings)
        self._skipped: list[BackupSet] = []
        #: The time of `open_moment`.
        self._until_ns = 0
        self._turns: Turns | None = None
        self._continuous: JournalWriter | None = None
        self._safety: dict[tuple[str, str, str], StoredSafety] = {}
        self.address = f"{store.place}/{account}"
        self.records = PrivateRecords(
            store,
            self.account,
            lambda: (*self._encryption.recipients, *self._encryption.metadata_recipients),
            self.keys,
        )
        self.public_records = PublicRecords(store, self.account)
        self.merge_logs = merge_log.MergeLogs(self.public_records)
        self.retention = StoreRetention(store, self.account, self.records, lambda: Locks(store.place, login or Login()))

    @contextlib.contextmanager
    def staging(self) -> t.Iterator[StoreRepository]:
        """Provide `path` during the block. Listings, verifications and copies do without it."""
        with scratch_account(self.store.temp_path, self.account) as self.path:
            self._outlines = Outlines(self.store, self.path, self._despite)
            yield self

    def address_of(self, path: str) -> str:
        return "/".join((self.address, *pathlib.PurePath(path).relative_to(self.path).parts))

    def load_merge_logs(self) -> None:
        self.merge_logs = merge_log.MergeLogs(LoadedRecords(self.store, self.account, merge_log.DIRECTORY))

    @functools.cached_property
    def holdings(self) -> StoredData:
        """The data at the time of the first use."""
        return StoredData(self.store, self.account)

    @functools.cached_property
    def results(self) -> Results:
        """The results of verifications and drills at the time of the first use, and those of this run."""
        return Results(Labels(self.store, self.account), self.holdings)

    @functools.cached_property
    def _encryption(self) -> CopyOptions | layout.StoredSet:
        """Runs without the option, such as restores, encrypt for the recipients of the newest set."""
        if self._options and self._options.recipients:
            return self._options
        return newest_readable(self.store, self.account) or self._options or self._inherited()

    def set_names(self) -> list[str]:
        return layout.set_names(self.store, self.account)

    def source(self, name: str, read: t.Callable[[Store, str, str], layout.StoredSet] = layout.read_set) -> Source:
        """A set with its keys. A run downloads its index once. `read`: `choose` for a name that the user gave."""
        if name in self._sources:
            return self._sources[name]
        about = read(self.store, self.account, name)
        return self._sources.setdefault(about.name, self.history.source(about))

    def select(self, wanted: str, before: str = "") -> list[Part]:
        self.keys()  # An unusable key is refused also if these sets need none.
        if not before:
            source = self.source(wanted, choose)
            return [(source.backup_set, sorted(source.index().streams))]
        chosen, later = self._sets_around(before, lambda name: self.source(name).backup_set)
        search = Search(chosen, later, in_ns(before), self._manifests, self._is_intact)
        held = search.held()
        parts = {chosen.name: self.source(chosen.name).index().streams.keys() - held.keys()} if chosen else {}
        for name, one in held.items():
            parts.setdefault(one.name, set()).add(name)
        if not parts:
            raise self._too_early(before)
        return [(search.confirmed(self.source(name).backup_set), sorted(own)) for name, own in sorted(parts.items())]

    def _sets_around(
        self, before: str, opened: t.Callable[[str], BackupSet]
    ) -> tuple[BackupSet | None, t.Iterator[BackupSet]]:
        """The newest set up to a point in time, and the later ones, which are opened as they are needed."""

        def remembered(source: Source) -> BackupSet:
            self._sources.setdefault(source.about.name, source)
            return opened(source.about.name)

        self._skipped = []
        chosen = self.history.before(in_ns(before), self._skipped)
        return remembered(chosen) if chosen else None, map(remembered, self.history.after(in_ns(before)))

    def _manifests(self, one: BackupSet, streams: t.Iterable[str]) -> dict[str, Manifest]:
        def manifest(stream: str) -> Manifest | None:
            with ignoring(*LOST):
                return self.source(one.name).manifest(stream)
            return None

        return read_each(manifest, streams)

    def _is_intact(self, one: BackupSet, stream: str) -> bool:
        return self.history.is_intact(self.source(one.name), stream)

    def skipped(self, used: str, before: str = "") -> list[BackupSet]:
        if not before:
            return Commits(self.store, self.account).lost_newest(used)
        # One damaged entry can make many points unusable.
        return [one for one in self._skipped if one.name > used][:1]

    def with_last_good(self, error: StoreError, name: str) -> StoreError:
        """The error about damage in a set, with the last good recovery point before it."""
        if error.error in LOST and (time_ns := self.history.last_good(name).time_ns):
            return StoreError(f"{error.message} {last_good_text(time_ns)}.", error=error.error)
        return error

    def _despite(self, error: StoreError, source: Source, stream: str) -> Files:
        """See `Despite`. A point-in-time restore needs no later increments."""
        # If no listing shows the damage, reading the increments also finds out where it is.
        if error.error in LOST and (self._until_ns or self.history.is_intact(source, stream)):
            files, reached = self.history.intact_part(source, stream)
            if 0 < self._until_ns <= reached.time_ns:
                return files
        raise self.with_last_good(error, source.about.name) from None

    def _too_early(self, before: str) -> PathError | StoreError:
        if self._skipped:
            return StoreError(self._skipped[0].trouble, error="backup_invalid")
        catalog = self.history.catalog
        there = ", ".join(sorted({*catalog.journals, *catalog.names()})[:10]) or "none"
        return PathError(
            f"{self.store.place} has no backup of account {self.account} as old as {before}. Choose a later point in "
            f"time. Oldest backup sets: {there}.",
            error="set_not_found",
        )

    def contents(self, name: str, streams: t.Iterable[str]) -> Contents:
        source = self.source(name)
        source.require_data_key()
        source.sizes, files = self.holdings.sizes, source.index().streams
        found = {one: [Content(file, functools.partial(source.chunks, file)) for file in files[one]] for one in streams}
        source.want(file for one in found for file in files[one])
        return found

    def findings(self, name: str) -> Findings:  # noqa: ARG002 - sets share their results
        return self.results.findings()

    def add_findings(self, name: str, found: Findings) -> None:
        self.results.adopt(name, found)
        self.results.save()

    def pins(self) -> dict[str, Pin]:
        found = Labels(self.store, self.account).pins(all_evidence(self.store, self.account, self.set_names()))
        return {name: with_reason(name, pin, self.records) for name, pin in found.items()}

    def open_set(self, name: str, streams: t.Container[str] | None = None) -> BackupSet:
        try:
            return self._outlines.open(self.source(name, choose), streams)
        except StoreError as exc:
            latest = name == LATEST and exc.error in LOST
            raise self.with_last_good(exc, self.set_names()[-1] if latest else name) from None

    def open_moment(self, before: str) -> AsOf:
        self._until_ns = in_ns(before)
        chosen, later = self._sets_around(before, lambda name: self.open_set(name, ()))
        found = backups_at(chosen, later, before, self._outlines.add_manifests, self._is_intact)
        if found is None:
            raise self._too_early(before)
        return found

    def require_data(self, backups: t.Iterable[str]) -> dict[str, int]:
        return self._outlines.require_data(backups)

    def data(self, opened: BackupSet, stream: str, stop: Stop = never) -> t.ContextManager[str]:
        return self._outlines.data(opened, stream, stop)

    def safety(self, root: str, account: str, stream: str) -> StoredSafety:
        if (root, account, stream) not in self._safety:
            area = SafetyArea(self.store, self.account, self.path, lambda: self._encryption.recipients, self.keys)
            found = StoredSafety(area, root, account, stream)
            if found.prefix in self._safety_prefixes:
                found.load()
            self._safety[root, account, stream] = found
        return self._safety[root, account, stream]

    @functools.cached_property
    def _safety_prefixes(self) -> set[str]:
        """One listing spares most streams any request."""
        with store_errors():
            return safety_prefixes(self.store, self.account, "sets|notes")

    def reading(self) -> t.ContextManager[object]:
        if not any(self.store.list(f"{self.account}/sets")):
            return contextlib.nullcontext()  # a mistyped address gets no mark
        return using(self.store, self.account, required=False)

    def writer(self, *, check: bool, given_up: t.Sequence[str] = (), continuous: bool = False) -> SetWriter:
        options, heir = dataclasses.replace(self._options or self._inherited(), check=check), Heir(self.keys, given_up)
        if continuous:
            turns = self._turns or Turns(self.store, self.account, 0)
            self._continuous = JournalWriter(self._outlines, options, heir, turns)
            return self._continuous
        return StoreWriter(self._outlines, options, heir)

    @contextlib.contextmanager
    def following(self, patience: float, stop: Stop = never) -> t.Iterator[None]:  # noqa: ARG002
        self._turns = Turns(self.store, self.account, patience)
        with self.store.limit_silence(_SILENCE, f"{self.account}/sets/probe"):
            yield
            if self._continuous:
                self._continuous.finish()
