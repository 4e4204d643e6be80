# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Checks the backups in an object store while their data arrives, and records the results there."""

from __future__ import annotations

import collections
import contextlib
import dataclasses
import functools
import os
import threading
import time
import typing as t

from ..._base.directories import remove_path
from ..._base.files import BACKUP_FILE, MANIFEST_FILE, Kind
from ..._base.notes import Note
from ..._base.paths import account_of
from ..._base.text import listing
from ..._base.times import now
from ..._nats.model import Json
from ..._snapshot.check.file import check_file
from ..._snapshot.data import Moved, Remote, ignore
from ..._snapshot.errors import FormatError
from ..._snapshot.ranges import Ranges
from ..._snapshot.report import ERROR, Problem, SnapshotReport
from ..._store.place import LOST, MissingObjectError, StoreError, ignoring
from ..checks.backup import Backup, Increments, concluded, last_good_text, read_increments, read_sequences
from ..checks.batch import check_backups
from ..checks.files import Reads, parse_backup_json
from ..checks.overview import Overview, as_member, describe_account
from ..checks.reader import OpenedSet, Opener, Query, RepositoryReader, window_sets
from ..checks.records import DrillRecord, FullCheck, check_of, damaged_file, last_check, why_suspect
from ..checks.summary import describe, describe_set, set_json, totals
from ..errors import InvalidBackupError, NewerBackupError, NewerVersionError
from ..local.directory import BACKUP_JSON, BASE_JSON, CHECKED, DATA_V1, DATA_V2, DRILLED, MANIFEST
from ..local.set_file import Member, SetFile
from ..local.sets import LATEST, BackupSet, parse_moment, set_name
from ..local.stream_directory import directory_of
from ..local.vanished import vanished_json
from ..manifest import FileDigest, Manifest
from ..prune import Pin
from ..repository import Stop
from . import layout
from .evidence import VERIFIED, sha256
from .history import CLOSED_SET, LastGood
from .index import Files
from .journal import Journal, marker_key, set_key
from .outline import download, scratch_files
from .pack_reader import all_frames
from .packs import matches_name
from .parallel import REQUESTS, read_each
from .repository import StoreRepository
from .results import SAVE_EVERY
from .sets import Source, choose
from .unpacked import Unpacked

# Each check holds two parts of a download in memory.
_PARALLEL = 2
_DIFFERS = "digest_differs"
# The key is one for the set's data. So an object that it cannot open was exchanged.
_DAMAGE = (*LOST, "wrong_key")
T = t.TypeVar("T")


class StoreReader(RepositoryReader):
    """Lists sets without a key. Only `files` needs disk space.

    Damage is in the results. A wrong key, an archived object and a failing store raise StoreError.
    """

    repository: StoreRepository

    def __init__(self, repository: StoreRepository, query: Query, heads: t.Sequence[layout.SetHead]) -> None:
        super().__init__(repository, query)
        self._store, self._account = repository.store, repository.account
        self._all_heads, self._heads = heads, heads[-1:] if query.newest_only else heads
        self.used = heads[-1].name
        self.opens = bool(query.data or query.set or query.before)
        #: Why sets could not be opened, by their names.
        self._trouble: dict[str, str] = {}
        # A backup is read once, also if several sets share it.
        self._done: dict[t.Hashable, Backup] = {}
        #: The earlier points of journals, each with the streams whose chains end there.
        self._earlier: dict[str, Source] = {}
        self._recording, self._saved = threading.Lock(), time.monotonic()
        self._exists = functools.cache(self._set_exists)
        #: The kind of the results that this run has recorded.
        self._recorded = ""
        #: The set or journal whose packs are being read.
        self._unpacking = ""

    def backups(self) -> list[str]:
        query, repository = self._query, self.repository
        if not self.opens:
            for head in (one for one in self._heads if one.trouble):
                self._unusable(head.name, head.trouble)
            return []
        repository.keys()  # An unusable key is refused also if these sets need none.
        parts: dict[str, t.Sequence[str] | None] = dict.fromkeys(one.name for one in self._heads)
        if query.before:
            selected = repository.select("", query.before)
            self.known.update((one.path, one) for one, _streams in selected)
            parts = {one.name: streams for one, streams in selected}
            self.used = min(parts)
        elif query.set:
            # A continuous backup can have added a set since the listing.
            latest = query.set == LATEST
            parts = {self._heads[-1].name if latest else repository.source(query.set, choose).about.name: None}
        if query.window:
            parts = dict.fromkeys(sorted({*self._window(), *parts}))
        for gone in repository.skipped(self.used) if self._reads_history else ():
            self._unusable(gone.name, f"It was the newest set, but {gone.trouble}. Run a backup.")
        found = []
        for name, streams in parts.items():
            try:
                found += self._open(name, streams)
            except StoreError as exc:
                # In a check, a set that cannot be opened hides no other.
                if not query.data or exc.error not in LOST:
                    raise repository.with_last_good(exc, name) from None
                if self._set_exists(name):
                    self._unusable(name, repository.with_last_good(exc, name).message)
                elif trouble := next((one.trouble for one in self._heads if one.name == name), ""):
                    self._unusable(name, trouble)
        return found + (self._earlier_chains(parts) if self._reads_history else [])

    @property
    def _reads_history(self) -> bool:
        return self._query.window or not self._query.selects

    def _window(self) -> list[str]:
        sets = (BackupSet(one.name, "") if one.trouble else self._as_set(one) for one in self._all_heads)
        return [one.name for one in window_sets(list(sets))]

    def _unusable(self, name: str, why: str) -> None:
        self._trouble[name] = why
        text = f"Backup set {name} of account {self._account} cannot be restored. {why}"
        self.lost.append(Note("repository_damaged", text, cause="set_unusable"))

    def _earlier_chains(self, names: t.Collection[str]) -> list[str]:
        """The addresses of the backups that end within the journals of these sets."""
        history, found = self.repository.history, list[str]()
        for source, streams in history.chains(filter(history.catalog.journal_of, names)):
            if source.about.name not in self._earlier and source.backup_set.path not in self.known:
                own = self._earlier[source.about.name] = source.only(streams)
                self.known[own.backup_set.path] = own.backup_set
                found += (directory_of(own.backup_set.path, one) for one in streams)
        return found

    def _check_journal(self, journal: Journal) -> None:
        """Report the entries that are lost. The checks of the backups read only a few of them."""
        place, catalog = self._store.place, self.repository.history.catalog
        if (lost := journal.lost_entries()) and self._exists(journal.listed()[-1]):
            text = (
                f"{place}: journal entries of a continuous backup are missing or damaged: "
                f"{listing([journal.key(one) for one in lost], 3)}. Point-in-time restores use the other entries, and "
                "jetstream_backup_info lists the times that remain restorable."
            )
            self.lost.append(Note("repository_damaged", text, cause="journal_entry"))
        with ignoring(*LOST):  # damage to its last point is reported with that set
            self._check_compacted(self.repository.source(journal.listed()[0]))
        # A run that was killed right after the first entry has not written the head yet.
        if (journal.derived and journal.end) or journal.id not in catalog.markers:
            key = set_key(self._account, journal.first) if journal.derived else marker_key(self._account, journal.id)
            text = (
                f"{place}: {key} is missing or damaged, or a prune was interrupted. Restores do not need this object. "
                "The next backup rewrites it, unless the next prune deletes its journal."
            )
            self.warnings.append(Note("repository_damaged", text, cause="journal_head"))

    def _check_compacted(self, source: Source) -> None:
        """Report damage to the packs that only earlier points of a journal use. `source`: its last point."""
        store, about, index = self._store, source.about, source.index()
        used = index.numbered_packs()
        numbered = {
            layout.pack_digest(folder, number): (f"{self._account}/{folder}", number)
            for folder, numbers in about.packs.items()
            for number in numbers.without(used.get(folder, Ranges())).each()
        }

        def problem(digest: str) -> str:
            """The pack, if it is damaged."""
            folder, number = numbered.get(digest, ("", 0))
            key = f"{folder}/{number}-*" if folder else layout.data_key(self._account, digest, about.recipients)
            with ignoring(*LOST):
                if folder:
                    listed = source.packs_listed.require(store, folder, about.recipients, Ranges.of([number]))
                    return "" if matches_name(store, listed[number]) else key
                for _member, frames in all_frames(store, key, store.size(key)):
                    collections.deque(frames, maxlen=0)
                return ""
            return key

        found = read_each(problem, (*numbered, *sorted(about.shared.difference(index.shared))) if about.framed else ())
        if (lost := list(filter(None, found.values()))) and not self._exists(about.name):
            return
        for digest, key in found.items():
            file = FileDigest("", 0, digest)
            with self._recording:
                known = self.repository.results.is_damaged(source, (file,))
            if key or known:
                note = FullCheck("", now(), not key, (_DIFFERS,) if key else ()).dump()
                self._record(source, (file,), CHECKED, note, file if key else None, about.first)
        if lost:
            text = (
                f"{store.place}: packs of earlier recovery points are missing or damaged: {listing(lost, 3)}. "
                "Point-in-time restores use their compacted copies, and jetstream_backup_info lists the times that "
                "remain restorable."
            )
            self.lost.append(Note("repository_damaged", text, cause="journal_entry"))

    def history(self, *, window: bool = False) -> t.Iterator[tuple[Manifest, Member]]:
        names = [one.name for one in self._all_heads]
        return self.repository.history.restorable(names, set(self._window() if window else names))

    def finished_sets(self) -> list[BackupSet]:
        return [self._as_set(one) for one in self._all_heads if not one.trouble]

    def openers(self) -> list[Opener]:
        """The newest set raises StoreError for a wrong key. Older ones can have other keys, and cause a warning."""
        sources = self.repository.history.openers()
        return [functools.partial(self._opened_set, one, required=one is sources[-1]) for one in sources]

    def _opened_set(self, open_source: t.Callable[[], Source | None], *, required: bool) -> OpenedSet | None:
        try:
            source = open_source()
        except (StoreError, NewerBackupError) as exc:
            if required or exc.error not in (*CLOSED_SET, NewerBackupError.error):
                raise
            if not any(one.cause == "set_closed" for one in self.warnings):
                text = f"The timeline of {self.repository.address} omits earlier backup sets. {exc.message}"
                self.warnings.append(Note("not_compared", text, cause="set_closed"))
            return None
        if source is None:
            return None

        def manifests(streams: t.Sequence[str]) -> dict[str, Manifest]:
            stored = (one for one in streams if one in source.index().streams)
            return read_each(functools.partial(self.repository.history.manifest, source), stored)

        return OpenedSet(source.backup_set, manifests, functools.partial(scratch_files, source), is_local=False)

    def _open(self, name: str, streams: t.Sequence[str] | None = None) -> list[str]:
        """The addresses of all or these backups in a set. Raises StoreError, InvalidBackupError."""
        source = self.repository.source(name)
        source.sizes = self._sizes
        if self._query.data:
            source.require_data_key()
        try:
            opened = source.backup_set
            self.known.setdefault(opened.path, opened)
        except StoreError as exc:
            if self._query.data and exc.error in LOST:
                # The index of a point is no object of its own.
                file = FileDigest("", 0, sha256(name)) if source.about.point else source.about.index
                self._record(source, (file,), CHECKED, FullCheck("", now(), False, (_DIFFERS,)).dump(), file)
            raise
        return [
            directory_of(opened.path, one) for one in sorted(source.index().streams if streams is None else streams)
        ]

    @functools.cached_property
    def _sizes(self) -> dict[str, int]:
        return self.repository.holdings.sizes

    def _set_exists(self, name: str) -> bool:
        """Whether a set is still there, even if it is damaged."""
        with contextlib.suppress(MissingObjectError):
            with ignoring("backup_invalid"):
                layout.read_set(self._store, self._account, name)
            return True
        return False

    def sets(self) -> list[Json]:
        pins, heads, newest = self._pins(), {one.name: one for one in self._heads}, self._heads[-1]
        # Earlier points of a journal are listed only if they are pinned or opened.
        points = {name for name in (*pins, *map(os.path.basename, self._opened())) if name < newest.name}
        for name in () if self._query.newest_only else points - heads.keys():
            with contextlib.suppress(StoreError):  # a pin can outlive its set
                content = layout.set_bytes(layout.read_set(self._store, self._account, name))
                heads[name] = layout.parse_head(content, name, str(self._store.place))
        found = []
        for name, head in sorted(heads.items()):
            listed = self._as_set(head)
            entry = set_json(
                account_of(self._account), self.known.get(listed.path) or listed, head is newest, pins.get(name)
            )
            if listed.path not in self.known:
                del entry["account_id"], entry["consistent"]
            entry.update(bytes=head.size, recipients=list(head.recipients), stream_names=list(head.names))
            found.append({**entry, "damaged": True, "trouble": self._trouble[name]} if name in self._trouble else entry)
        return found

    def _opened(self) -> list[str]:
        """The sets that were opened for their own sake."""
        return [path for path in self.known if os.path.basename(path) not in self._earlier]

    def _pins(self) -> dict[str, Pin]:
        """Restores depend on the list of sets, so it does without pins that cannot be read. A prune reports them."""
        try:
            return self.repository.pins()
        except (StoreError, NewerVersionError) as exc:
            if exc.error == "store_unreachable":
                raise
            return {}

    def _as_set(self, head: layout.SetHead) -> BackupSet:
        about = SetFile(
            account_of(self._account), head.finished_at, head.complete, {}, head.checked, timing=head.timing
        )
        return BackupSet(head.name, f"{self.repository.address}/{head.name}", about, head.trouble)

    def overview(self, page: Overview) -> Json:
        """Only the newest set shows its streams, and counts for the size."""
        repository, newest, about, cells = self.repository, self._heads[-1], None, {}
        if repository.keys() or not newest.recipients:
            checked = check_backups(dict.fromkeys(self._open(newest.name), self))
            found = {os.path.basename(one.backup.path): describe(one.backup) for one in checked}
            about = t.cast("SetFile", repository.source(newest.name).backup_set.about)
            cells = {
                one: as_member(found.get(one, {}), about.streams.get(one), about) for one in {*found, *about.streams}
            }
        sets = [
            {**describe_set(self._as_set(one), one is newest), "size": one.size, "oldest": ""} for one in self._heads
        ]
        # The older sets are not opened, so the newest one shows the last check and drill of all.
        verified = max(totals(list(cells.values()))["verified"], repository.results.last_passed(CHECKED))
        sets[-1].update(verified=verified, drilled=repository.results.last_passed(DRILLED))
        page.sizes.append(newest.size)
        rows = {name: {newest.name: cell} for name, cell in cells.items()}
        account = (about.account_name or about.account) if about else ""
        return {
            **describe_account(repository.address, account, sets, rows, newest.name),
            "account_id": about.account if about else "",
            "encrypted": about is None,
            "stream_names": list(newest.names),
            "vanished": vanished_json(about.vanished if about else {}),
        }

    def _backup(self, path: str) -> tuple[Source, Files]:
        name = path.split("/")[-2]
        source = self._earlier.get(name) or self.repository.source(name)
        return source, source.index().streams[os.path.basename(path)]

    def threads(self, level: str) -> int:
        return REQUESTS if level == "none" else _PARALLEL

    def size(self, path: str) -> int:
        return sum(file.size for file in self._backup(path)[1])

    def remains(self, path: str) -> bool:
        about = self._backup(path)[0].about
        return self._exists(about.point.journal.listed()[-1] if about.point else about.name)

    def check(self, path: str, level: str = "none", stop: Stop | None = None, moved: Moved = ignore) -> Backup:
        source, files = self._backup(path)
        key = _check_key(source, files, level)
        if (point := source.about.point) and level != "none" and self._reads_history:
            self._reads.once(point.journal.id, lambda: self._check_journal(point.journal))
        self._done[key] = self._reads.once(key, lambda: self._check(path, level, stop, moved))
        with self._recording:
            notes = self.repository.results.notes(source, files)
        return dataclasses.replace(self._done[key], path=path, notes=notes)

    def _check(self, path: str, level: str, stop: Stop | None, moved: Moved) -> Backup:
        (source, files), history, since = self._backup(path), self.repository.history, ""
        if level != "none" and source.about.first != self._unpacking:
            # The packs of a whole recovery window would not fit into the temporary space.
            self._unpacking = source.about.first
            Unpacked.release(self._store)
        backup = _inspect(_Objects(source, files, self._reads), path, level, stop, moved)
        if not backup.valid:
            with self._recording:
                history.distrust(source, damaged_file(backup, files))
                good = history.last_good(source.about.name)
            since = source.about.first
            if last := good.sets.get(os.path.basename(path)):
                since = min(max(since, set_name(parse_moment(last), [last])), source.about.name)
            backup = _with_last_good(backup, good) if good.time_ns else backup
        # A backup to a store reads no old data, so it also depends on quick checks to learn of damage.
        if level == "full" or (level == "quick" and not backup.valid):
            self._record_backup(backup, CHECKED, check_of(backup).dump(), damage=not backup.valid, since=since)
        return backup

    @contextlib.contextmanager
    def downloading(self) -> t.Iterator[None]:
        with self.repository.staging(), self.repository.reading() if self._write else contextlib.nullcontext():
            yield

    @contextlib.contextmanager
    def files(self, path: str, stop: Stop) -> t.Iterator[str | None]:
        (source, files), directory = self._backup(path), directory_of(self.repository.path, os.path.basename(path))
        try:
            download(source, directory, files, stop)
        except StoreError as exc:
            if exc.error not in _DAMAGE or self.check(path, "quick", stop).valid or not self.remains(path):
                raise
            yield None
        else:
            yield directory
        finally:
            remove_path(directory)

    def record_drill(self, backup: Backup, drilled: DrillRecord) -> None:
        self._record_backup(backup, DRILLED, vars(drilled), damage=bool(drilled.damage))

    def _record_backup(self, backup: Backup, kind: str, note: Json, *, damage: bool, since: str = "") -> None:
        if any(one.id == NewerBackupError.error for one in backup.problems):
            return
        source, files = self._backup(backup.path)
        # The backup that wrote a suspect manifest has already protected the one before it.
        damage = damage or bool(why_suspect(backup) and not (backup.manifest and backup.manifest.suspect))
        self._record(source, files, kind, note, damaged_file(backup, files) if damage else None, since)

    def _record(
        self, source: Source, files: Files, kind: str, note: Json, damaged: FileDigest | None, since: str = ""
    ) -> None:
        if not self._write:
            return
        with self._recording:
            results, self._recorded = self.repository.results, "drill" if kind == DRILLED else "check"
            results.add(source, files, kind, note, damaged, since)
            if time.monotonic() - self._saved > SAVE_EVERY:
                self._saved = time.monotonic()
                with contextlib.suppress(StoreError):  # `flush` tries again
                    results.save()

    def flush(self) -> None:
        if not self._recorded:
            return
        try:
            with self._recording:
                self.repository.results.save()
            for path in filter(self._is_verified, self._opened()):
                self.repository.results.labels.write(f"{os.path.basename(path)}.{VERIFIED}")
        except StoreError as exc:
            text = f"{self.repository.address}: cannot save the results, so later runs cannot use them. {exc.message}"
            self.warnings.append(Note("check_not_saved", text, cause=self._recorded))

    def _is_verified(self, path: str) -> bool:
        """Whether every backup of a set has passed a full check, and one of them in this run."""
        source = self.repository.source(os.path.basename(path))
        levels = {
            directory_of(path, name): "full" if _check_key(source, files, "full") in self._done else "none"
            for name, files in source.index().streams.items()
        }
        checks = (last_check(self.check(*one)) for one in levels.items())
        return "full" in levels.values() and all(one and one.valid for one in checks)


def _check_key(source: Source, files: Files, level: str) -> t.Hashable:
    """Equal for checks that read the same objects."""
    return source.about.recipients, files, tuple(map(source.copy_of, files)), level


def _with_last_good(backup: Backup, good: LastGood) -> Backup:
    *_others, last = (one for one in backup.problems if one.severity == ERROR)
    chain = backup.manifest.chain if backup.manifest and last.id != "chain_lost" else None
    text = last_good_text(good.time_ns, good.moments.get(backup.stream, 0), chain)
    named = dataclasses.replace(last, message=f"{last.message.rstrip('.')}. {text}")
    return dataclasses.replace(backup, problems=tuple(named if one is last else one for one in backup.problems))


def _inspect(objects: _Objects, path: str, level: str, stop: Stop | None, moved: Moved) -> Backup:
    try:
        manifest = Manifest.load(objects.read(MANIFEST, MANIFEST_FILE), f"{path}/{MANIFEST}")
    except (FormatError, InvalidBackupError) as exc:
        word = "manifest_invalid" if exc.error == _DIFFERS else exc.error
        return Backup(path, level, os.path.basename(path), problems=(Problem(word, MANIFEST, exc.message),))
    # A fetch takes the files of the index, and the manifest says what they must be.
    objects.files = {file.name: file for file in manifest.files if objects.files.get(file.name) == file}
    names = [file.name for file in manifest.files]
    data = DATA_V2 if DATA_V2 in names else DATA_V1
    size = objects.remote(data).size
    described = BASE_JSON if BASE_JSON in names else BACKUP_JSON
    content: Json = {"config": manifest.config, "state": manifest.state} if level == "none" else {}
    problems: list[Problem] = []
    report: SnapshotReport | None = None
    for file in dict.fromkeys([described, data, *names]):
        try:
            if level == "none":
                objects.require(file)
            elif file == described:
                content, problems = parse_backup_json(objects.read(file, BACKUP_FILE))
            elif file == data:
                known = int((content.get("state") or {}).get("bytes") or 0)
                check = functools.partial(check_file, objects.remote(file), level, stop, known, moved)
                report = objects.once(file, level, check)
                problems += report.problems
            else:
                objects.once(file, "digest", functools.partial(objects.hash, file, moved))
        except FormatError as exc:
            if exc.error != _DIFFERS:
                raise
            problems.append(Problem(_DIFFERS, file, exc.message))
    found = Backup(path, level, manifest=manifest, size=size, report=report, problems=tuple(problems))

    def tails(name: str, after: int) -> Increments:
        return objects.once(name, after, lambda: read_increments(name, objects.remote(name), after, stop))

    def sequences(known: int) -> Ranges:
        return objects.once(data, "sequences", lambda: read_sequences(objects.remote(data), known, stop))

    return concluded(found, content, tails, sequences)


class _Objects:
    """The files of one backup, by name. Reading raises FormatError for damage, and StoreError if the store fails."""

    def __init__(self, source: Source, files: Files, reads: Reads) -> None:
        self._source, self._reads = source, reads
        self.files = {file.name: file for file in files}

    @contextlib.contextmanager
    def _file(self, name: str) -> t.Iterator[FileDigest]:
        if name not in self.files:
            raise FormatError(_DIFFERS, "the file is listed in the manifest, but missing from the backup set")
        try:
            yield self.files[name]
        except StoreError as exc:
            if exc.error not in _DAMAGE:
                raise
            raise FormatError(_DIFFERS, exc.message.rstrip(".")) from None

    def once(self, name: str, purpose: t.Hashable, read: t.Callable[[], T]) -> T:
        """Read a file, unless another backup has the same one."""
        if (file := self.files.get(name)) is None:
            return read()
        return self._reads.once((self._source.about.recipients, file, self._source.copy_of(file), purpose), read)

    def hash(self, name: str, moved: Moved) -> None:
        """Compare a file with its digest."""
        for chunk in self.chunks(name):
            moved(len(chunk))

    def require(self, name: str) -> None:
        """Look a file up in the listing."""
        with self._file(name) as file:
            self._source.require_listed(file)

    def chunks(self, name: str) -> t.Iterator[bytes]:
        """The content of a file."""
        with self._file(name) as file:
            yield from self._source.chunks(file)

    def remote(self, name: str) -> Remote:
        """A file for the checks of archives."""
        return Remote(self.files[name].size if name in self.files else 0, functools.partial(self.chunks, name))

    def read(self, name: str, kind: Kind) -> bytes:
        """The content of a small file."""
        if self.remote(name).size > (kind.most or 0):
            raise FormatError(_DIFFERS, f"the file exceeds the limit of {kind.most} bytes for a {kind.name}")
        return b"".join(self.chunks(name))
