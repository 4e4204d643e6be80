# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Bringing sets back from an object store, into the directory of an account. Every file is held against its digest."""

from __future__ import annotations

import contextlib
import dataclasses
import os
import typing as t

from ..._base.directories import directory, lacking_room, remove_path, remove_tree, sync_directories
from ..._base.files import bytes_in, make_directories, make_directory, write_chunks
from ..._base.lookup import entries, is_dir, names_in
from ..._base.notes import Note
from ..._base.progress import meter
from ..._store.place import StoreError
from ..checks.backup import inspect
from ..content import Content, Contents
from ..errors import LockedError, PathError
from ..local.directory import Staging, interrupted_below, os_errors
from ..local.new_set import clear_unfinished, link_stream, point_latest, publish_set, remove_set
from ..local.prune import write_pin
from ..local.set_file import SetFile
from ..local.sets import LATEST, BackupSet, is_set_name, listed_sets, newest, refuse_newer_set, refuse_unreadable
from ..local.stream_directory import directory_of
from ..prune import Pin
from ..repository import SPARE, Repository
from ..selection import Selector
from ..transfer import Transfer
from .parallel import Counted, side_by_side

_ARRIVING = ".arriving"


class Wanted(t.NamedTuple):
    """What to fetch. With `before`, each stream comes from the set that shows this point in time. The rest: globs."""

    set: str = LATEST
    before: str = ""
    streams: t.Sequence[str] = ("*",)
    exclude: t.Sequence[str] = ()


class Download(Transfer):
    """A copy into a directory. If only some streams of a set were fetched, the set is not complete."""

    def __init__(self, source: Repository, target: Repository, wanted: Wanted, parallel: int, *, check: bool) -> None:
        super().__init__(source, target, check=check)
        self._wanted, self._parallel = wanted, parallel
        #: The sets, the oldest first, each with the selected backups that come from it.
        self.parts: list[tuple[BackupSet, Contents]] = []
        #: The bytes that were missing, and whether a set has changed.
        self.fetched, self.changed = 0, False

    def run(self) -> None:
        try:
            super().run()
        except StoreError as exc:
            if exc.error != "backup_invalid":
                raise
            # Later sets share a damaged object, and no copy notices it by itself.
            raise StoreError(
                f"{exc.message} To repair the off-site copy, run jetstream_backup_copy with resend: true on the host "
                "that has this backup set. For an older set, add sets: all.",
                error=exc.error,
            ) from None

    def _plan(self) -> None:
        wanted, path = self._wanted, self._target.path
        sets = self._source.select(wanted.set, wanted.before)
        every = (name for one, _streams in sets for name, member in one.streams.items() if member.digest)
        selector = Selector(every, wanted.streams, wanted.exclude)
        for one, streams in sets:
            if (names := [name for name in streams if name in selector]) or not self.parts:
                self.parts.append((one, self._source.contents(one.name, names)))
        if selector.names and not any(streams for _one, streams in self.parts):
            text = f"No stream in backup set {sets[0][0].name} matches {', '.join(wanted.streams)}."
            raise PathError(text, error="nothing_selected")
        self.warnings += selector.warnings("backup")
        self._local = listed_sets(path)
        for one, _streams in self.parts:
            _require_account(path, newest(self._local), t.cast("SetFile", one.about))

    def _copy_sets(self) -> list[str]:
        for one, streams in self.parts:
            self._fetch(one, streams)
        return [one.name for one, _streams in self.parts]

    def _copy_pins(self, pins: t.Mapping[str, Pin]) -> bool:
        own, here = self._target.pins(), pins.keys() & names_in(self._target.path)
        new = [name for name in here if name not in own or own[name].end < pins[name].end]
        for name in () if self._check else new:
            write_pin(os.path.join(self._target.path, name), pins[name])
        return bool(new)

    def _fetch(self, about: BackupSet, streams: Contents) -> None:
        """Fetch the backups that are missing here, or damaged."""
        path, check = self._target.path, self._check
        final = os.path.join(path, about.name)
        same = [one for one in self._local if one.name == about.name]
        refuse_unreadable(same)
        refuse_newer_set(same)
        there = same[0].about if same else None
        listed = {name for name, member in there.streams.items() if member.digest} if there else set()
        damaged = sorted(name for name in listed & streams.keys() if not _is_intact(directory_of(final, name)))
        here = listed.intersection(names_in(final)).difference(damaged)
        lacking = {name: files for name, files in streams.items() if name not in here}
        arrived, freed = _left_over(path, about.name)
        missing = sum(size_of(files) for name, files in lacking.items() if name not in arrived)
        changed = bool(lacking) or there is None
        if missing > freed:
            _require_room(path, missing - freed)
        if not (changed or check) and _interrupted(path):
            # A run was killed after the set had arrived.
            with contextlib.suppress(LockedError), Staging(path):
                _point_to_newest(path, about.name)
                clear_unfinished(path)
        if changed and not check:
            with Staging(path), self._source.reading():
                with os_errors(path):
                    make_directories(path)
                clear_unfinished(path)
                stage = _stage(path, about.name)
                for name in lacking.keys() & names_in(stage):
                    # An earlier run has left it, perhaps as links to files that are damaged now.
                    if not _is_intact(directory_of(stage, name)):
                        remove_path(directory_of(stage, name))
                for name in here - set(os.listdir(stage)):
                    link_stream(os.path.join(final, name), directory_of(stage, name))
                _fetch_streams(stage, lacking, self._parallel)
                _publish(path, stage, about.name, t.cast("SetFile", about.about))
        done = "would be fetched again" if check else "was fetched again"
        text = f"its backup in {final} was missing or damaged, and {done}."
        self.warnings += (
            Note("repository_damaged", f"stream {name}: {text}", cause="fetched_again", stream=name) for name in damaged
        )
        self.fetched, self.changed = self.fetched + missing, self.changed or changed


def _only_streams(about: SetFile, here: t.Container[str]) -> SetFile:
    """The file of a set that has only these backups here. If some are missing, it is not complete."""
    members = {one: member for one, member in about.streams.items() if one in here or not member.digest}
    return dataclasses.replace(about, streams=members, complete=False) if len(members) < len(about.streams) else about


def _is_intact(place: str) -> bool:
    """Whether the backup of a stream has a manifest, and all files with the digests in it."""
    backup = inspect(place, "digest")
    return backup.valid and backup.manifest is not None


def _interrupted(path: str) -> bool:
    """Whether a run has left hidden files in the directory or beside it."""
    parent, name = os.path.split(path)
    return any(map(is_set_name, interrupted_below(path))) or name in interrupted_below(parent)


def _require_account(path: str, here: BackupSet | None, arriving: SetFile) -> None:
    """Raise PathError if the directory has sets of another account: a restore would mix them up."""
    about = here.about if here else None
    if about and about.account and not (about.of(arriving.account) or about.of(arriving.account_name)):
        raise PathError(
            f"path {path} contains backups of account {about.account_name or about.account}, but the requested "
            f"backups belong to {arriving.account_name or arriving.account}. Use a separate directory for each "
            "account.",
            error="path_other_account",
        )


def size_of(files: t.Iterable[Content]) -> int:
    """The bytes of a backup."""
    return sum(file.digest.size for file in files)


def _left_over(path: str, name: str) -> tuple[set[str], int]:
    """What earlier runs left: the streams of this set that have arrived, and the bytes that `_stage` removes."""
    arrived: set[str] = set()
    freed = 0
    for stage in (one.path for one in entries(path) if one.name.startswith(".") and one.name.endswith(_ARRIVING)):
        its_set = os.path.basename(stage)[1:].removesuffix(_ARRIVING)
        for entry in names_in(stage):
            if its_set == name and not _is_half(entry):
                arrived.add(entry)
            elif not is_dir(os.path.join(path, its_set, entry)):  # else its files are only links
                freed += bytes_in(os.path.join(stage, entry))
    return arrived, freed


def _stage(path: str, name: str) -> str:
    """The hidden directory where the streams of a set arrive. If a run fails, it stays, and the next run continues."""
    with os_errors(path), directory(path, follow=False) as account:
        own = f".{name}{_ARRIVING}"
        for entry in os.listdir(account):
            if entry.endswith(_ARRIVING) and entry != own:
                remove_tree(entry, account)
        with contextlib.suppress(FileExistsError):
            make_directory(own, within=account)
        with directory(own, follow=False, within=account) as stage:
            for entry in filter(_is_half, os.listdir(stage)):
                remove_tree(entry, stage)
    return os.path.join(path, own)


def _is_half(entry: str) -> bool:
    """Whether a directory has a stream that did not arrive as a whole."""
    return entry.startswith(".")


def _publish(path: str, stage: str, name: str, about: SetFile) -> None:
    """Make a set of the streams that are here."""
    about = _only_streams(about, set(os.listdir(stage)))
    if is_dir(os.path.join(path, name)):
        remove_set(path, name)
    publish_set(path, stage, name, about)
    _point_to_newest(path, name)


def _point_to_newest(path: str, name: str) -> None:
    first = newest(listed_sets(path))
    point_latest(path, first.name if first else name)


def _require_room(path: str, size: int) -> None:
    lacking = lacking_room(path, size, spare=SPARE)
    if lacking:
        raise PathError(f"{lacking} Choose another directory, or fetch fewer streams.", error="no_space")


def _fetch_streams(stage: str, streams: Contents, parallel: int) -> None:
    def fetch(name: str, counted: Counted) -> None:
        files = streams[name]
        place = directory_of(stage, name)
        half = os.path.join(stage, f".{name}")
        with os_errors(place), meter.stream(name, size_of(files)):
            make_directory(half)
            for file in files:
                write_chunks(os.path.join(half, file.digest.name), counted(file.chunks(), name), sync=True)
            sync_directories([half])
            os.rename(half, place)

    waiting = sorted(set(streams) - set(os.listdir(stage)))
    meter.plan([size_of(streams[name]) for name in waiting])
    side_by_side(fetch, waiting, parallel)
