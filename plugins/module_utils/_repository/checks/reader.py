# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Reads backups for checks and drills, and records the results. `remote/check.py` does the same in an object store."""

from __future__ import annotations

import abc
import contextlib
import dataclasses
import functools
import os
import typing as t

from ..._base.files import UnreadableError, bytes_in
from ..._base.locks import hold
from ..._base.lookup import is_dir, names_in
from ..._base.notes import Note
from ..._base.threads import processors
from ..._base.times import format_time
from ..._nats.model import Json
from ..._snapshot.data import Moved, ignore
from ..._snapshot.report import ERROR, Problem
from ..errors import NewerVersionError
from ..local.damage import loss_warnings, rebuilt
from ..local.directory import TAILS
from ..local.prune import pin_of
from ..local.repository import DirectoryRepository
from ..local.retention import in_window
from ..local.set_file import Member
from ..local.sets import LATEST, BackupSet, holds_sets, in_ns, listed_sets, newest, refuse_unreadable, sets_of
from ..local.wrong_path import below
from ..manifest import Manifest
from ..prune import DAMAGED_PIN
from ..repository import Repository, Stop
from .backup import Backup, inspect, intact_increments, local_tails, survey
from .files import Reads
from .overview import Overview
from .records import DrillRecord, known_damage, last_check, save_check, save_drill, sharing_key
from .summary import account_in, set_json

# A continuous backup removes only its last few sets, unless a run holds them.
_HELD = 5


class Query(t.NamedTuple):
    """Which backups to read: those of a set, of a point in time, the newest, or all. `data`: also their messages."""

    set: str = ""
    before: str = ""
    newest_only: bool = False
    data: bool = False
    #: Record the results.
    write: bool = False
    #: Also the earlier backups that restores within the recovery window need.
    window: bool = False

    @property
    def selects(self) -> bool:
        """Whether it says what a restore would take, and so must be complete. A full list shows backups as they are."""
        return bool(self.set or self.before or self.newest_only)


class OpenedSet(t.NamedTuple):
    """A finished set. `manifests`: of those of the given streams whose backups have no known damage.

    `files` yields a directory with at least these files of a stream's backup. Unless `is_local`, it downloads them.
    """

    set: BackupSet
    manifests: t.Callable[[t.Sequence[str]], t.Mapping[str, Manifest]]
    files: t.Callable[[str, t.Sequence[str]], t.ContextManager[str]]
    is_local: bool


#: Returns `None` if the set is damaged or gone.
Opener = t.Callable[[], t.Optional[OpenedSet]]


def window_sets(sets: t.Sequence[BackupSet]) -> list[BackupSet]:
    """The sets of the recovery window, the damaged ones next to them, and the newest one."""
    needed = {one.name for one in in_window(sets)}
    last = max((one.name for one in sets if one.whole), default="")
    return [
        one
        for number, one in enumerate(sets)
        if one.name in needed
        or one.name == last
        or (one.damaged and any(other.name in needed for other in sets[max(number - 1, 0) : number + 2]))
    ]


class BackupReader:
    """Backups in directories. Thread-safe."""

    def __init__(self, query: Query) -> None:
        self._query, self._write, self._read = query, query.write, inspect if query.selects else survey
        #: About results that could not be recorded, and sets that could not be read.
        self.warnings: list[Note] = []
        #: The sets that were opened, by their addresses.
        self.known: dict[str, BackupSet | None] = {}
        self._reads, self._saved_checks = Reads(), set[t.Hashable]()

    def threads(self, level: str) -> int:
        """How many backups to read at once. Threads only slow each other down if no data is read."""
        return 1 if level == "none" else processors()

    def size(self, path: str) -> int:
        """The bytes of a backup."""
        return bytes_in(path)

    def remains(self, path: str) -> bool:
        """After the checks: whether retention has left the backup. What it has removed meanwhile is not damaged."""
        return is_dir(path)

    def check(self, path: str, level: str = "none", stop: Stop | None = None, moved: Moved = ignore) -> Backup:
        """As `inspect`, and record the result of a full check."""
        backup = self._read(path, level, stop, moved, reads=None if level == "none" else self._reads)
        if self._write and level == "full" and backup.data and (key := sharing_key(backup)) not in self._saved_checks:
            if warning := save_check(backup):
                self.warnings.append(warning)
            else:
                self._saved_checks.add(key)
        return backup

    def downloading(self) -> t.ContextManager[object]:
        """Surrounds the calls of `files`, which may use temporary space."""
        return contextlib.nullcontext()

    def files(self, path: str, stop: Stop) -> t.ContextManager[str | None]:  # noqa: ARG002
        """Yield a directory with the files of a backup; `None` if damage prevents that, which a quick check names."""
        return contextlib.nullcontext(path)

    def record_drill(self, backup: Backup, drilled: DrillRecord) -> None:
        """Record the result of a drill."""
        if self._write and (warning := save_drill(backup, drilled)):
            self.warnings.append(warning)

    def flush(self) -> None:
        """Make all recorded results durable."""


class RepositoryReader(BackupReader, abc.ABC):
    """Finds and describes the backups of a repository. They are named by their addresses."""

    #: False if the query lists only sets, and not their backups.
    opens = True

    def __init__(self, repository: Repository, query: Query) -> None:
        super().__init__(query)
        self.repository = repository
        #: Warnings about damaged sets.
        self.lost: list[Note] = []
        #: The newest set that the query has selected.
        self.used = ""

    @abc.abstractmethod
    def backups(self) -> list[str]:
        """The backups that the query means."""

    @abc.abstractmethod
    def sets(self) -> list[Json]:
        """The sets as jetstream_backup_info returns them, the oldest first. Call it after the checks."""

    @abc.abstractmethod
    def history(self, *, window: bool = False) -> t.Iterator[tuple[Manifest, Member]]:
        """Every retained backup without known damage, and the intact beginning of each damaged chain.

        It includes earlier chains and deleted streams, but no set that this run has no key or permission for.
        `window`: beyond the newest `READ_WHOLE` backups, only those of `window_sets`. Call it after the checks.
        """

    @abc.abstractmethod
    def finished_sets(self) -> list[BackupSet]:
        """The oldest first, whatever the query. Do not rely on their streams."""

    @abc.abstractmethod
    def openers(self) -> list[Opener]:
        """One for each retained set and each point of a journal, the oldest first. They are thread-safe."""

    @abc.abstractmethod
    def overview(self, page: Overview) -> Json:
        """The account as the report shows it. Adds its size to that of the `page`."""

    def skipped(self) -> list[BackupSet]:
        """After `backups`: the damaged sets that the query would have meant."""
        by_age = self._query.selects and self._query.set in ("", LATEST)
        return self.repository.skipped(self.used, self._query.before) if by_age else []


class DirectoryReader(RepositoryReader):
    """Reads the files where they are."""

    repository: DirectoryRepository

    def __init__(self, repository: Repository, query: Query) -> None:
        super().__init__(repository, query)
        #: The errors in each backup that this run has checked.
        self._errors: dict[str, list[Problem]] = {}

    def check(self, path: str, level: str = "none", stop: Stop | None = None, moved: Moved = ignore) -> Backup:
        backup = super().check(path, level, stop, moved)
        if level != "none":
            self._errors[path] = [one for one in backup.problems if one.severity == ERROR]
        return backup

    def history(self, *, window: bool = False) -> t.Iterator[tuple[Manifest, Member]]:
        sets, seen = listed_sets(self.repository.path), set[str]()
        if not any(one.whole for one in sets):
            return  # a restore needs one set file
        # The newest set with a backup has confirmed it last, even if its own link to the files is lost.
        confirmed: dict[str, Member] = {}
        required = {one.name for one in (window_sets(sets) if window else sets)}
        for one in (rebuilt(one) for one in reversed(sets) if one.name in required or not one.unread):
            for name, member in one.streams.items():
                if not member.digest or member.digest in seen:
                    continue
                if member.current_at:  # a rebuilt set does not know it
                    confirmed.setdefault(member.digest, member)
                backup = survey(os.path.join(one.path, name), "none")
                backup = dataclasses.replace(backup, problems=(*backup.problems, *self._errors.get(backup.path, ())))
                if backup.manifest and not known_damage(backup):
                    seen.update([member.digest] if member.current_at else ())
                    yield backup.manifest, confirmed.pop(member.digest, member)
                    continue
                if (later := confirmed.get(member.digest)) and member.current_at:
                    # A restore takes no backup from before the newest set of its time.
                    until = min(in_ns(later.current_at), one.finished_ns - 1)
                    confirmed[member.digest] = dataclasses.replace(later, current_at=format_time(until, 6))
                if part := self._intact_part(backup):
                    yield part, dataclasses.replace(member, current_at="")

    def finished_sets(self) -> list[BackupSet]:
        return [one for one in listed_sets(self.repository.path) if one.whole]

    def openers(self) -> list[Opener]:
        sets = self.finished_sets()
        for one in sets[-_HELD:]:
            hold(one.path)
        return [functools.partial(opened_directory, one) for one in sets]

    def _intact_part(self, backup: Backup) -> Manifest | None:
        """The manifest of a chain with the times of its last good increment. Only the increments show which that is."""
        manifest, checked = backup.manifest, last_check(backup)
        errors = [one for one in backup.problems if one.severity == ERROR]
        if not (manifest and manifest.chain) or any(one.place not in TAILS for one in errors):
            return None
        if checked and "chain_lost" in checked.problems:
            return None
        with contextlib.suppress(UnreadableError):
            if (found := intact_increments(manifest, local_tails(backup.path, self._reads))).problem:
                chain = {**manifest.chain, "moments": found.moments, "time_ns": found.time_ns}
                return dataclasses.replace(manifest, chain=chain, started_at=format_time(found.time_ns))
        return None

    def backups(self) -> list[str]:
        found = set(self._selected())
        if self._query.window:
            sets = [one for one in window_sets(listed_sets(self.repository.path)) if one.name < self.used]
            for one in sets[-_HELD:]:
                hold(one.path)
            found.update(_members(sets))
        return sorted(found)

    def _selected(self) -> list[str]:
        query = self._query
        if query.set or query.before:
            parts = self.repository.select(query.set, query.before)
            self.used = parts[-1][0].name
            self.known.update((one.path, one) for one, _names in parts)
            return sorted(os.path.join(one.path, name) for one, names in parts for name in names)
        if not query.newest_only:
            return list(below(self.repository.path))
        # Also the streams that only older sets have.
        found: dict[str, str] = {}
        refuse_unreadable(sets := self.repository.sets())
        for one in (one for one in reversed(sets) if one.whole):
            self.used, new = self.used or one.name, set(names_in(one.path)).difference(found)
            found.update({name: os.path.join(one.path, name) for name in new if name in one.streams})
        return sorted(found.values())

    def sets(self) -> list[Json]:
        path, found = self.repository.path, []
        sets = listed_sets(path) if self._query.selects else sets_of(path)
        # A set that cannot be read says nothing against the selected ones.
        self.lost += loss_warnings(one for one in sets if not one.unreadable)
        self.warnings += loss_warnings(one for one in sets if one.unreadable)
        if self._query.data and (self._query.window or not self._query.selects):
            self.lost += (
                Note("repository_damaged", _without_file(one), cause="set_unusable")
                for one in (window_sets(sets) if self._query.window else sets)
                if one.damaged and not one.gone
            )
        named = newest([one for one in sets if not one.unreadable])
        first = None if named and any(one.unreadable and one.name > named.name for one in sets) else named
        for one in ([named] if named else sets[-1:]) if self._query.newest_only else sets:
            try:
                pin = pin_of(one)
            except (UnreadableError, NewerVersionError):
                pin = DAMAGED_PIN
            streams = one.path in self.known or not one.unread
            found.append(set_json(account_in(path, named), one, one is first, pin, streams=streams))
        return found

    def overview(self, page: Overview) -> Json:
        path = self.repository.path
        return page.with_sets(path) if holds_sets(path) else page.plain(path)


def opened_directory(one: BackupSet) -> OpenedSet:
    """A finished set in a directory."""

    def manifests(streams: t.Sequence[str]) -> dict[str, Manifest]:
        backups = {name: survey(os.path.join(one.path, name), "none") for name in streams}
        return {name: each.manifest for name, each in backups.items() if each.manifest and not known_damage(each)}

    return OpenedSet(one, manifests, lambda name, _files: contextlib.nullcontext(os.path.join(one.path, name)), True)


def _members(sets: t.Iterable[BackupSet]) -> t.Iterator[str]:
    """The directories of the backups in these sets."""
    for one in map(rebuilt, sets):
        yield from (os.path.join(one.path, name) for name, member in one.streams.items() if member.digest)


def _without_file(one: BackupSet) -> str:
    return (
        f"Backup set {one.path} is unusable ({one.unfinished_reason}). Point-in-time restores still use its stream "
        "backups. Retention keeps the directory, so remove it once you no longer need them."
    )
