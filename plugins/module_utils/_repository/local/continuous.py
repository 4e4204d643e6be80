# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Adds the sets of a continuous backup to a directory, and removes those whose recovery points a later one has."""

from __future__ import annotations

import contextlib
import datetime
import os
import stat
import typing as t

from ..._base.directories import link_file, remove_path, same_content, try_link
from ..._base.files import DATA, SIDE_FILE, copy_file
from ..._base.locks import is_held
from ..._base.lookup import exists, status
from ..._base.notes import Note
from ..errors import InvalidBackupError
from ..manifest import load_manifest
from ..prune import needed_by_streams, required_sets
from ..writer import Stop
from .directory import CHECKED, DRILLED, MANIFEST, latest_set
from .held import needed_sets
from .new_set import link_stream, remove_set, removing
from .previous import DirectoryBackups
from .prune import pin_of, pin_path, write_pin
from .set_file import SetFile, set_path
from .sets import BackupSet, is_set_name
from .stream_directory import directory_of
from .writer import DirectoryWriter

# How many sets this run remembers.
_REMEMBERED = 5
#: How many sets stay. A run that has just looked for the newest one can still open it.
KEPT = 3


class _Deferring(DirectoryBackups):
    """Without hard links, it leaves the unchanged files of a chain to `complete`.

    A copy in each interval would cost as much as the whole stream, and a set that goes anyway has the same files.
    """

    def __init__(self) -> None:
        #: The directory of the set whose files can wait.
        self.newest = ""
        #: The source of each file that a staged backup lacks.
        self.lacking: dict[str, dict[str, str]] = {}

    def _share(self, source: str, target: str) -> None:
        if os.path.dirname(os.path.dirname(source)) != self.newest:
            super()._share(source, target)
        elif not try_link(source, target):
            stage, name = os.path.split(target)
            self.lacking.setdefault(stage, {})[name] = source

    def complete(self, staged: str, old: str) -> None:
        """Add what a staged backup lacks. `old`: the stream's directory in a removed set, or empty."""
        sources, manifest, spare = self.lacking[staged], load_manifest(staged), None
        with contextlib.suppress(InvalidBackupError):
            spare = load_manifest(old) if old else None
        # A full backup can have replaced the increment since.
        for file in manifest.files if manifest else ():
            target = os.path.join(staged, file.name)
            if exists(target):
                continue
            found = status(os.path.join(old, file.name)) if spare and file in spare.files else None
            if found and stat.S_ISREG(found.st_mode) and found.st_size == file.size:
                os.rename(os.path.join(old, file.name), target)
            else:
                copy_file(sources[file.name], target, DATA)


class ContinuousWriter(DirectoryWriter):
    """While the newest set is its own, it reads no other sets and checks no backups."""

    def __init__(self, path: str) -> None:
        super().__init__(path, check=False)
        self.previous = self._chains = _Deferring()
        self._own: BackupSet | None = None
        self._signature: tuple[int, int] | None = None
        #: The digests of the backups in its last sets.
        self._digests: dict[str, dict[str, str]] = {}
        #: The streams that `commit` takes from its own set; `None` if another run wrote the newest one.
        self._kept: list[str] | None = None

    @property
    def unchanged(self) -> bool:
        try:
            own = self._own
            return own is not None and latest_set(self._path) == own.name and self._signature == _signature(own)
        except OSError:
            return False

    def turn(self, stop: Stop) -> t.ContextManager[object]:
        self._sets = None
        return super().turn(stop)

    def prepare(self) -> list[Note]:
        self._sets = None  # they were listed without the lock
        self._kept = [] if self.unchanged else None
        self._chains.newest = self._own.path if self._own and self._kept is not None else ""
        self._chains.lacking.clear()
        return super().prepare() if self._kept is None else []

    def newest(self) -> BackupSet | None:
        return self._own if self.unchanged else super().newest()

    def keep(self, path: str, stage: str, *, checked: bool) -> str:
        if self._kept is None:
            return super().keep(path, stage, checked=checked)
        stream = os.path.basename(path)
        if not checked:
            remove_path(directory_of(stage, stream))  # a failed transfer left it
        self._kept.append(stream)
        return ""

    def commit(self, stage: str, name: str, about: SetFile) -> None:
        self._signature = None  # after a failure, the next turn cleans up
        if self._kept is not None:
            self._link(stage, about, set(self._kept))
        super().commit(stage, name, about)
        self._remember(name, about)

    def confirm(self, newest: BackupSet, about: SetFile) -> None:
        super().confirm(newest, about)
        self._remember(newest.name, about)

    def _remember(self, name: str, about: SetFile) -> None:
        self._own = BackupSet(name, os.path.join(self._path, name), about)
        self._signature = _signature(self._own)
        self._digests[name] = {stream: member.digest for stream, member in about.streams.items()}
        for old in sorted(self._digests)[:-_REMEMBERED]:
            del self._digests[old]

    def _link(self, stage: str, about: SetFile, kept: t.Container[str]) -> None:
        """Add the backups and files that stay as they are. Moving them from a set that goes anyway costs least."""
        newest_set = t.cast("BackupSet", self._own)
        with replaced_set(self._path, t.cast("SetFile", newest_set.about), newest_set.name) as old:
            there = self._digests.get(os.path.basename(old), {})
            for stream, digest in ((name, one.digest) for name, one in about.streams.items() if one.digest):
                previous, target = directory_of(newest_set.path, stream), directory_of(stage, stream)
                if stream not in kept:
                    if target in self._chains.lacking:
                        self._chains.complete(target, old and os.path.join(old, stream))
                elif there.get(stream) == digest:
                    take_over(os.path.join(old, stream), previous, target)
                else:
                    link_stream(previous, target)


def _signature(one: BackupSet) -> tuple[int, int]:
    found = os.stat(set_path(one.path))
    return found.st_ino, found.st_mtime_ns


@contextlib.contextmanager
def replaced_set(path: str, about: SetFile, name: str) -> t.Iterator[str]:
    """Remove sets of the account's directory `path` that the newest set `name` replaces. Needs the directory's lock.

    Yields the path of one of them, so that the next set can take over its directories; empty without one. A set stays
    if retention requires it, if a process reads it, or if the result of a check is only there.
    """
    there, newest = set(os.listdir(path)), BackupSet(name, os.path.join(path, name), about)
    replaced = sorted(one for one in there if is_set_name(one) and about.stands_for(one, name))[: 2 - KEPT or None]
    sets = [BackupSet(one, os.path.join(path, one)) for one in replaced if set_path(one) in there]
    pins = {one.name: pin for one in sets if pin_path(one.name) in there and (pin := pin_of(one))}
    now = datetime.datetime.now(datetime.timezone.utc)
    required = required_sets(about, needed_by_streams([newest]), needed_sets(path), pins, now) if sets else {}
    old = [
        one.name
        for one in sets
        if not (one.name in required or is_held(one.path) or _has_own_notes(one.path, newest.path))
    ]
    for one in pins.keys() & old:
        write_pin(os.path.join(path, one), None)
    for one in old[1:]:
        remove_set(path, one)
    if old:
        # Without its file it does not count, and the next run removes the rest if this one is killed.
        with removing(path, old[0]):
            yield os.path.join(path, old[0])
    else:
        yield ""


def take_over(old: str, previous: str, target: str) -> None:
    """Move a stream's directory from a removed set to `target`. `previous`: the same backup in the newest set."""
    os.rename(old, target)
    for note in (CHECKED, DRILLED):
        source = os.path.join(previous, note)
        if exists(source):
            with contextlib.suppress(OSError):
                remove_path(os.path.join(target, note))
                link_file(source, os.path.join(target, note), SIDE_FILE)


def _has_own_notes(old: str, new: str) -> bool:
    """Whether results of checks are only in the set `old`. Those of backups that both sets have are linked first."""
    own = False
    for stream in os.listdir(old):
        for note in (CHECKED, DRILLED):
            source, target = os.path.join(old, stream, note), os.path.join(new, stream, note)
            if not exists(source):
                continue
            try:
                # Without hard links, a result can be about damage that only this set's copy has.
                if same_content(source, target):
                    continue
                if os.path.samefile(os.path.join(old, stream, MANIFEST), os.path.join(new, stream, MANIFEST)):
                    with contextlib.suppress(FileExistsError):
                        os.link(source, target, follow_symlinks=False)
                    continue
            except OSError:
                pass  # the stream is gone, or the file system has no links
            own = True
    return own
