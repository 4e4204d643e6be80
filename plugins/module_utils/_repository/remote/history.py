# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds the backups of earlier times in an object store, and passes over damage.

A journal has thousands of points, but a chain contains its earlier states. So only the points at which a chain ends or
breaks are opened. Bisection finds them.
"""

from __future__ import annotations

import contextlib
import functools
import typing as t

from ..._snapshot.data import Remote
from ..._store.place import LOST, StoreError, ignoring
from ..._store.store import Store
from ..checks.backup import Increments, intact_increments, read_increments
from ..checks.files import Reads, wrong_digest
from ..errors import InvalidBackupError, NewerBackupError
from ..local.directory import MANIFEST, TAILS
from ..local.set_file import Member
from ..local.sets import READ_WHOLE, BackupSet
from ..manifest import FileDigest, Manifest
from ..window import span_of
from . import layout
from .index import Files
from .journal import Entry, Journal
from .listing import StoredData
from .parallel import read_each
from .results import recorded_damage
from .sets import ListedPacks, Source, set_heads
from .unpacked import Unpacked

# The points after a time are tried at growing distances: a stream can be behind for a while.
_DISTANCES = (1, 1, 1, 2, 4, 16, 64, 256, 1024)
#: Errors of sets that may be intact. A key file that is not there is an invalid option.
CLOSED_SET = ("wrong_key", "invalid_options", "store_denied", "store_archived")
#: A set, and some of its streams.
Backups = tuple[Source, t.Sequence[str]]


class _Sample(t.NamedTuple):
    """A point. `source`: `None` if it cannot be opened. `chains`: of each stream, and whether it is intact so far."""

    entry: Entry
    source: Source | None
    chains: t.Mapping[str, tuple[frozenset[str], bool]]

    def continues(self, earlier: _Sample) -> bool:
        """Whether the points between the two have nothing that this one lacks."""
        if not (self.source and earlier.source):
            return self.source is earlier.source and self.entry.public["checkpoint"] <= earlier.entry.number
        return self.chains == earlier.chains and (self.entry.public.get("removal") or 0) <= earlier.entry.number


class LastGood(t.NamedTuple):
    """For the damaged streams of a set: the last set with an intact backup of each, and the time that all reach.

    `moments`: how many increments of each chain are left.
    """

    sets: t.Mapping[str, str]
    time_ns: int
    moments: t.Mapping[str, int]


class History:
    """The sets of an account at the time of the first use. Methods raise StoreError, but not for damage."""

    def __init__(
        self,
        store: Store,
        account: str,
        keys: t.Callable[[], list[t.Any]],
        holdings: t.Callable[[], StoredData],
    ) -> None:
        self._store, self._account, self._keys = store, account, keys
        self._results = functools.cache(lambda: recorded_damage(holdings()))
        self._sizes = functools.cache(lambda: holdings().sizes)
        self._packs, self._reads = ListedPacks(), Reads()
        #: The files that this run has found damaged, each as its `Source.copy_of`.
        self._broken: set[t.Hashable] = set()
        self._last_good: dict[tuple[str, int, int], LastGood] = {}

    @functools.cached_property
    def catalog(self) -> layout.Catalog:
        """The listing that all answers rest on."""
        return layout.Catalog(self._store, self._account)

    @functools.cached_property
    def heads(self) -> list[layout.SetHead]:
        """The listed sets, the oldest first."""
        return set_heads(self._store, self._account, self.catalog)

    def source(self, about: layout.StoredSet) -> Source:
        """A set with its keys."""
        return Source(self._store, self._account, about, self._keys() if about.recipients else [], None, self._packs)

    def _open(self, name: str, entry: Entry | None = None, skipped: list[BackupSet] | None = None) -> Source | None:
        """A set with its index; `None` if damage prevents that. Then it is added to `skipped`."""
        store, account, journal = self._store, self._account, self.catalog.journal_of(name)
        try:
            entry = entry or (journal.point(name) if journal else None)
            about = layout.point_of(journal, entry) if journal and entry else layout.read_set(store, account, name)
            (source := self.source(about)).index()
        except StoreError as exc:
            if exc.error not in LOST:
                raise
            if skipped is not None:
                skipped.append(BackupSet(name, f"{store.place}/{account}/{name}", trouble=exc.message))
            return None
        return source

    # The sets around a point in time.

    def before(self, time_ns: int, skipped: list[BackupSet]) -> Source | None:
        """The newest set that was finished by a server time and can be opened. `skipped` gets the newer ones."""
        finished = [one.name for one in self.heads if one.timing.on_server(one.finished_at) <= time_ns]
        following = [one.name for one in self.heads if one.name > max(finished, default="") and not one.trouble][:1]
        for name in reversed([*finished, *following]):
            if name in finished and (source := self._open(name, skipped=skipped)):
                return source
            journal = self.catalog.journal_of(name)
            for entry in journal.intact(range(journal.number_at(time_ns), -1, -1)) if journal else ():
                if source := self._open(entry.public["name"], entry, skipped):
                    return source
        return None

    def after(self, time_ns: int) -> t.Iterator[Source]:
        """The later sets that can be opened, the oldest first. Of a journal, the next points and the last one."""
        for head in self.heads:
            if head.trouble or head.timing.on_server(head.finished_at) <= time_ns:
                continue
            if journal := self.catalog.journal_of(head.name):
                yield from self._points_after(journal, journal.number_at(time_ns))
            elif source := self._open(head.name):
                yield source

    def _points_after(self, journal: Journal, number: int) -> t.Iterator[Source]:
        for distance in (*_DISTANCES, journal.end):
            target = min(number + distance, journal.end)
            # If all from there on are damaged, the last one before them is the best.
            numbers = (*range(target, journal.end + 1), *range(target - 1, number, -1)) if target > number else ()
            names = ((one.public["name"], one) for one in journal.intact(numbers))
            source = next(filter(None, (self._open(name) or self._open(name, one) for name, one in names)), None)
            if source is None:
                return
            yield source
            number = t.cast("layout.Point", source.about.point).number

    def openers(self) -> list[t.Callable[[], Source | None]]:
        """One for each set and each entry of a journal, the oldest first."""

        def point(journal: Journal, number: int) -> Source | None:
            entry = next(journal.intact([number]), None)
            return entry and self._open(entry.public["name"], entry)

        self._results()  # before threads ask for them
        found: list[t.Callable[[], Source | None]] = []
        for head in (one for one in self.heads if not one.trouble):
            if journal := self.catalog.journal_of(head.name):
                found += (functools.partial(point, journal, number) for number in range(journal.end + 1))
            else:
                found.append(functools.partial(self._open, head.name))
        return found

    # What is known to be damaged.

    def distrust(self, source: Source, file: FileDigest) -> None:
        """Note that this run has found a file damaged."""
        self._broken.add(source.copy_of(file))

    def is_intact(self, source: Source, stream: str) -> bool:
        """Whether neither the listings, nor recorded results, nor this run show damage in a backup."""
        files, source.sizes = source.index().streams[stream], self._sizes()
        with ignoring(*LOST):
            for file in files:
                source.require_listed(file)
            found = self._broken and any(source.copy_of(file) in self._broken for file in files)
            return not (found or self._results().is_damaged(source, files))
        return False

    def manifest(self, source: Source, stream: str) -> Manifest | None:
        """The manifest of a backup that `is_intact`."""
        with ignoring(*LOST, *CLOSED_SET), contextlib.suppress(InvalidBackupError):
            return source.manifest(stream) if self.is_intact(source, stream) else None
        return None

    def last_good(self, name: str) -> LastGood:
        """What is left before the damage in a set. The time is 0 if nothing is."""
        read = Unpacked.of(self._store)
        key = name, len(self._broken), len(read.damaged) + len(read.reader.damage)
        if key not in self._last_good:
            self._last_good[key] = self._find_last_good(name)
        return self._last_good[key]

    def _find_last_good(self, name: str) -> LastGood:
        sets, ends, wanted, newest = dict[str, str](), dict[str, tuple[int, int]](), set[str](), None
        for source, streams in self._accessible([name, *(one.name for one in self.heads[::-1] if one.name < name)]):
            if newest is None:
                newest = source
                wanted = {one for one in streams if source.about.name != name or not self.manifest(source, one)}
            for stream in wanted.intersection(streams) - sets.keys():
                if manifest := self.manifest(source, stream):
                    sets[stream] = source.about.name
                    same = _chain(source.index().streams[stream]) == _chain(newest.index().streams[stream])
                    moments = manifest.chain["moments"] if same and manifest.chain else 0
                    ends[stream] = span_of(manifest, source.backup_set.streams[stream]).last, moments
            if wanted == sets.keys():
                break
        # Outside of a journal, not every recovery point has a set.
        for stream in wanted:
            if newest and sets.get(stream, "") < newest.about.first:
                _files, part = self.intact_part(newest, stream)
                ends[stream] = max(ends.get(stream, (0, 0)), (part.time_ns, part.moments))
        time_ns = min((last for last, _moments in ends.values() if last), default=0)
        return LastGood(sets, time_ns, {stream: moments for stream, (_last, moments) in ends.items()})

    def intact_part(self, source: Source, stream: str) -> tuple[Files, Increments]:
        """The files of a chain before its first damaged increments, and where they end; none for other damage.

        Only the increments have their times, so this downloads them.
        """
        files = {one.name: one for one in source.index().streams[stream]}

        def read(file: FileDigest, after: int) -> Increments:
            with ignoring(*LOST):
                found = read_increments(file.name, Remote(file.size, lambda: source.chunks(file)), after, None)
                if not found.problem:
                    return found
            self.distrust(source, file)
            return Increments(0, after, problem=wrong_digest(file.name))

        def tails(name: str, after: int) -> Increments:
            return self._reads.once((files[name], source.copy_of(files[name])), lambda: read(files[name], after))

        with ignoring(*LOST, *CLOSED_SET), contextlib.suppress(InvalidBackupError):
            source.require(one for one in files.values() if one.name not in TAILS)
            manifest = source.manifest(stream)
            if manifest.chain and (found := intact_increments(manifest, tails)).problem:
                lost = TAILS[TAILS.index(found.problem.place) :]
                return tuple(one for one in files.values() if one.name not in lost), found
        return (), Increments(0, 0)

    # All chains.

    def restorable(self, names: t.Sequence[str], required: t.Container[str]) -> t.Iterator[tuple[Manifest, Member]]:
        """The intact backups among `chains`. Of one that several sets share, only the newest use.

        After `READ_WHOLE` backups, only the `required` sets are opened.
        """
        seen, listed = set[str](), 0
        wanted = (name for name in reversed(names) if name in required or listed < READ_WHOLE)
        for source, streams in self._accessible(wanted):
            members, listed = source.backup_set.streams, listed + len(streams)
            self._results()  # before the threads ask for them
            new = (one for one in streams if members[one].digest not in seen)
            for stream, manifest in read_each(functools.partial(self.manifest, source), new).items():
                seen.add(members[stream].digest)
                yield manifest, members[stream]

    def _accessible(self, names: t.Iterable[str]) -> t.Iterator[Backups]:
        """The `chains` of the sets that this run can open. `names`: the newest first."""
        for name in names:
            with ignoring(*CLOSED_SET), contextlib.suppress(NewerBackupError):
                yield from self.chains([name])

    def chains(self, names: t.Iterable[str]) -> t.Iterator[Backups]:
        """The backups of these sets, and those that end or break earlier in their journals; the newest first."""
        for name in sorted(names, reverse=True):
            journal = self.catalog.journal_of(name)
            if journal:
                yield from self._chains_in(journal, name)
                journal.forget()
            elif source := self._open(name):
                yield source, list(source.index().streams)

    def _chains_in(self, journal: Journal, name: str) -> t.Iterator[Backups]:
        if entry := journal.last_where(lambda public: public["name"] <= name):
            last = self._sample(entry)
            if last.source:
                yield last.source, list(last.chains)
            if first := next(journal.intact(range(entry.number)), None):
                yield from self._ends(journal, self._sample(first), last)

    def _sample(self, entry: Entry) -> _Sample:
        if (source := self._open(entry.public["name"], entry)) is None:
            return _Sample(entry, None, {})
        streams = source.index().streams
        return _Sample(entry, source, {one: (_chain(streams[one]), self.is_intact(source, one)) for one in streams})

    def _ends(self, journal: Journal, low: _Sample, high: _Sample) -> t.Iterator[Backups]:
        """The backups from `low` up to `high` that the next point does not continue."""
        if high.continues(low):
            return
        if entry := _between(journal, low.entry.number, high.entry.number):
            middle = self._sample(entry)
            yield from self._ends(journal, middle, high)
            yield from self._ends(journal, low, middle)
        elif low.source and (ended := [one for one, chain in low.chains.items() if high.chains.get(one) != chain]):
            yield low.source, ended


def _chain(files: Files) -> frozenset[str]:
    """What all backups of a chain have in common."""
    return frozenset(one.sha256 for one in files if one.name != MANIFEST and one.name not in TAILS)


def _between(journal: Journal, low: int, high: int) -> Entry | None:
    """An intact entry near the middle; preferably a checkpoint, which opens without any other."""
    middle = (low + high) // 2
    entry = next(journal.intact((*range(middle, low, -1), *range(middle + 1, high))), None)
    if entry and entry.public["checkpoint"] > low:
        return next(journal.intact([entry.public["checkpoint"]]), entry)
    return entry
