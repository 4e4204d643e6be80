# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Reads backups for checks and drills, and records the results. `remote/check.py` does the same in an object store."""

from __future__ import annotations

import abc
import contextlib
import os
import typing as t

from ..._base.files import UnreadableError, bytes_in
from ..._base.lookup import is_dir, names_in
from ..._base.notes import Note
from ..._base.threads import processors
from ..._nats.model import Json
from ..._snapshot.data import Moved, ignore
from ..errors import NewerVersionError
from ..local.damage import loss_warnings
from ..local.prune import pin_of
from ..local.repository import DirectoryRepository
from ..local.sets import LATEST, BackupSet, holds_sets, listed_sets, newest, refuse_unreadable, sets_of
from ..local.wrong_path import below
from ..prune import DAMAGED_PIN
from ..repository import Repository, Stop
from .backup import Backup, inspect, survey
from .overview import Overview
from .records import DrillRecord, save_check, save_drill
from .summary import account_in, set_json


class Query(t.NamedTuple):
    """Which backups to read: those of a set, of a point in time, the newest, or all. `data`: also their messages."""

    set: str = ""
    before: str = ""
    newest_only: bool = False
    data: bool = False
    #: Record the results.
    write: bool = False

    @property
    def selects(self) -> bool:
        """Whether it says what a restore would take, and so must be complete. A full list shows backups as they are."""
        return bool(self.set or self.before or self.newest_only)


class BackupReader:
    """Backups in directories. Thread-safe."""

    def __init__(self, query: Query) -> None:
        self._query, self._write, self._read = query, query.write, inspect if query.selects else survey
        #: About results that could not be recorded, and sets that could not be read.
        self.warnings: list[Note] = []
        #: The sets that were opened, by their addresses.
        self.known: dict[str, BackupSet | None] = {}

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
        backup = self._read(path, level, stop, moved)
        if self._write and level == "full" and backup.data and (warning := save_check(backup)):
            self.warnings.append(warning)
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
    def overview(self, page: Overview) -> Json:
        """The account as the report shows it. Adds its size to that of the `page`."""

    def skipped(self) -> list[BackupSet]:
        """After `backups`: the damaged sets that the query would have meant."""
        by_age = self._query.selects and self._query.set in ("", LATEST)
        return self.repository.skipped(self.used, self._query.before) if by_age else []


class DirectoryReader(RepositoryReader):
    """Reads the files where they are."""

    repository: DirectoryRepository

    def backups(self) -> list[str]:
        query = self._query
        if query.set or query.before:
            parts = self.repository.select(query.set, query.before)
            self.used = parts[-1][0].name
            return sorted(os.path.join(one.path, name) for one, names in parts for name in names)
        if not query.newest_only:
            return sorted(below(self.repository.path))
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
