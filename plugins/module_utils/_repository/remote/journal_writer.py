# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The writer of a continuous backup. A usual interval costs two small reads and two writes: a pack and an entry."""

from __future__ import annotations

import contextlib
import dataclasses
import datetime
import os
import time
import typing as t

from ..._base.directories import remove_path
from ..._base.files import make_directories, write_new
from ..._store.store import MIB
from ..._store.versions import Locks
from ..content import Content
from ..local.directory import MANIFEST, os_errors
from ..local.set_file import SetFile
from ..local.sets import BackupSet
from ..manifest import FileDigest
from ..writer import Stop
from . import layout
from .commits import mark_committed
from .inherited import Heir
from .journal import Journal, marker_key, set_key
from .marks import Mark, Turns
from .outline import Outlines
from .points import Points, is_due
from .results import REFRESH
from .sending import CopyOptions
from .writer import StoreWriter

# A snapshot of up to so many bytes goes into the pack, until that has `_MOST_SNAPSHOTS` of them.
_SMALL, _MOST_SNAPSHOTS = MIB, 256 * MIB
_LOCK_SLACK = datetime.timedelta(hours=12)


class JournalWriter(StoreWriter):
    """Keeps what it knows from turn to turn, until another run writes or a commit fails."""

    def __init__(self, outlines: Outlines, copies: CopyOptions, heir: Heir, turns: Turns) -> None:
        super().__init__(outlines, copies, heir)
        self._turns = turns
        self._unchanged = self._committed = False
        self._refresh_at = 0.0
        #: The point that the last turn has committed.
        self._unmarked: layout.StoredSet | None = None
        #: The objects of their own that this turn has uploaded, and the bytes of snapshots that it has packed.
        self._sent: list[FileDigest] = []
        self._snapshots = 0

    @property
    def unchanged(self) -> bool:
        return self._unchanged

    @contextlib.contextmanager
    def turn(self, stop: Stop) -> t.Iterator[None]:
        recent = self._committed and time.monotonic() < self._refresh_at
        self._unmarked = None  # after a failure, the store may not respond
        # What a failed turn has uploaded can have been pruned since.
        unchanged = bool(recent and not self._sent and self._points and self._points.is_current())
        if unchanged:
            self._committed = False  # in case a download fails
            self._batch.reset(self._index)
            unchanged = not self._batch.is_due or self._gather()
        self._unchanged = self._committed = unchanged
        self._sent, self._snapshots = [], 0
        if unchanged:
            self._marks, self._notes = [], []
            yield
            return
        self._forget()
        self._outlines.clear()
        with super().turn(stop):
            last, locks = self._last, self._copies.locks
            if last and is_due(last):
                self._points = None
            self._refresh_at = time.monotonic() + min(REFRESH, _slack(locks).total_seconds() if locks else REFRESH)
            yield

    def finish(self) -> None:
        """End the run. Marking each point would cost a third write in every interval."""
        if self._unmarked:
            mark_committed(self._store, self._account, self._unmarked)

    def _exclusions(self, stop: Stop) -> list[t.ContextManager[Mark | None]]:  # noqa: ARG002 - it does not wait
        return [self._turns.take()]

    def needs_new_set(self) -> bool:
        # Confirming a set outside of a journal would write its whole index in every interval.
        return super().needs_new_set() or bool(self._last and not self._points)

    def _packs(self, file: Content) -> bool:
        if layout.is_document(file.digest):
            self._batch.add_inline(file.digest.name, b"".join(file.chunks()))
        elif file.digest.size <= _SMALL and self._snapshots < _MOST_SNAPSHOTS:
            self._snapshots += self._batch.add(file.digest.name, file.chunks()).size
        else:
            return False
        return True

    def _send(self, files: t.Sequence[Content]) -> None:
        self._sent += [file for file, _read in files]
        super()._send(files)

    def _write(self, name: str, file: SetFile, *, new: bool) -> None:
        self._committed = False
        points, last, needed = self._points, self._last, self._needed(file)
        # The last set with a lost stream has to be listed, so its journal ends with it.
        ends = bool(new and last and last.name in needed)
        usual = self._unchanged and not ends and needed.issubset(last.needs if last else ())
        self._batch.select(self._streams(file))
        # Numbered packs never outlive their journal.
        if self._can_compact and (self._batch.is_due or not usual):
            self._batch.compact()
        self._batch.write_shared(with_additions=False)
        with contextlib.ExitStack() as marks:
            if points and self._unchanged and (self._sent or not usual or not self._store.conditional):
                self._marks = [marks.enter_context(self._turns.take())]
                if not points.is_current():
                    raise points.conflict()
            if points is None or ends:
                self._lock(layout.close_journal(self._store, self._account))
                points = self._points = Points(Journal.begin(self._store, self._account, name, self._keys.key_digest))
            self._append(points, name, dataclasses.replace(file, replaces=""), usual=usual)
        # The next turn opens the sets that are protected now, or ends their protection.
        self._committed, self._sent = usual or not (ends or self._unchanged), []

    def _append(self, points: Points, name: str, file: SetFile, *, usual: bool) -> None:
        store, account, batch, streams = self._store, self._account, self._batch, self._streams(file)
        written = [f"{account}/data/{self._keys.name_of(one)}" for one in self._sent]
        for key in written if usual else ():
            store.size(key)  # without a mark, a prune can have taken it for the data of a deleted set
        written += batch.write_numbered(points.journal.id)
        index = batch.index(streams)
        about = self._described(name, file, index)
        if locks := self._copies.locks:
            locks.advance()
        prolongs = locks if locks and not usual and self._locks_are_due(points, locks) else None
        if not prolongs:
            self._lock(written)
        about = about if usual else self._prepared(about, file, prolongs)
        about = self._commit_point(points, about, file, index, self._sent)
        self._move_outline(name, file)
        self._wrote(about, index)
        self._unmarked = about

    def _locks_are_due(self, points: Points, locks: Locks) -> bool:
        """Whether to prolong the locks of all data. That takes a request for each pack, so not every start does it."""
        marker, head = marker_key(self._account, points.journal.id), set_key(self._account, points.journal.first)
        return (
            not points.number
            or locks.locked_until(marker) < locks.until - _slack(locks)
            or bool(locks.try_hold([head]))
        )

    def _move_outline(self, name: str, file: SetFile) -> None:
        """Turn the outline of the previous set into that of the new one."""
        path, last = os.path.join(self._outlines.path, name), self._last
        with os_errors(path):
            if last and last.name != name:
                os.rename(self._sets[last.name].path, path)
                if self._points and last.first == self._points.journal.first:
                    del self._sets[last.name]
            for stream in self._index.streams.keys() - file.streams.keys():
                remove_path(os.path.join(path, stream))
            for stream, (_manifest, files) in self._batch.backups.items():
                target = os.path.join(path, stream, MANIFEST)
                try:
                    os.unlink(target)
                except FileNotFoundError:
                    make_directories(os.path.dirname(target))
                write_new(target, self._batch.inline[files[-1].sha256])
            make_directories(path)
        self._sets[name] = BackupSet(name, path, file)


def _slack(locks: Locks) -> datetime.timedelta:
    """How much earlier than its entry the locks of a point's older data may end."""
    return min(_LOCK_SLACK, (locks.until - locks.now) / 10)
