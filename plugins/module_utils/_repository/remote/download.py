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
from ..._store.store import Store
from ..checks.backup import inspect
from ..errors import LockedError, PathError
from ..local.directory import Staging, interrupted_below, os_errors
from ..local.new_set import clear_unfinished, link_stream, point_latest, publish_set, remove_set
from ..local.set_file import SetFile, parse, set_path
from ..local.sets import BackupSet, is_set_name, listed_sets, newest, refuse_newer_set, refuse_unreadable
from ..local.stream_directory import directory_of
from ..manifest import FileDigest
from ..repository import SPARE
from ..selection import Selector
from . import layout
from .contents import needed
from .index import Index
from .marks import using
from .parallel import Counted, side_by_side
from .sets import Source

_ARRIVING = ".arriving"


@dataclasses.dataclass(frozen=True)
class Fetched:
    """What is here now: `size` in bytes, how much of it was `fetched` now, and whether that `changed` a set.

    `sets`: the names of all, the oldest first. `set` and `path`: of that one.
    """

    set: str
    path: str
    streams: tuple[str, ...]
    size: int
    fetched: int
    changed: bool
    sets: tuple[str, ...]
    warnings: tuple[Note, ...] = ()


@contextlib.contextmanager
def _naming_the_repair() -> t.Iterator[None]:
    """Later sets share a damaged object, and no copy notices it by itself."""
    try:
        yield
    except StoreError as exc:
        if exc.error != "backup_invalid":
            raise
        raise StoreError(
            f"{exc.message} To repair the off-site copy, run jetstream_backup_copy with resend: true on the host that "
            "has this backup set. For an older set, add sets: all.",
            error=exc.error,
        ) from None


@_naming_the_repair()
def fetch_set(
    store: Store,
    account: str,
    path: str,
    wanted: str,
    *,
    before: str = "",
    streams: t.Sequence[str],
    exclude: t.Sequence[str] = (),
    identities: list[t.Any],
    parallel: int,
    check: bool,
) -> Fetched:
    """Bring a set of `account` into the directory `path`. Raises StoreError, PathError, LockedError.

    `streams`: globs. If only some streams of a set were fetched, the set is not complete. With `before`, each stream
    comes from the set that shows this moment.
    """
    parts, selector = _parts_of(store, account, wanted, before, streams, exclude, identities)
    found = tuple(sorted(name for _source, index in parts for name in index.streams))
    sets = tuple(source.about.name for source, _index in parts)
    done = [_fetch(source, index, path, parallel, check=check) for source, index in parts]
    size = sum(_size(index.streams) for _source, index in parts)
    missing, changed = sum(one.missing for one in done), any(one.changed for one in done)
    warnings = (*selector.warnings("backup"), *(note for one in done for note in one.warnings))
    return Fetched(sets[0], os.path.join(path, sets[0]), found, size, missing, changed, sets, warnings)


def _parts_of(
    store: Store,
    account: str,
    wanted: str,
    before: str,
    streams: t.Sequence[str],
    exclude: t.Sequence[str],
    identities: list[t.Any],
) -> tuple[list[tuple[Source, Index]], Selector]:
    """The sets to read, each with an index of the selected streams that come from it, and what has selected them.

    Raises StoreError, PathError.
    """
    parts: list[tuple[Source, Index]] = []
    sets = [(source, source.index(), only) for source, only in needed(store, account, wanted, before, identities)]
    selector = Selector((name for _source, index, _only in sets for name in index.streams), streams, exclude)
    for source, index, only in sets:
        names = [name for name in index.streams if (only is None or name in only) and name in selector]
        if names or not parts:
            parts.append((source, dataclasses.replace(index, streams={name: index.streams[name] for name in names})))
    if selector.names and not any(index.streams for _source, index in parts):
        first = parts[0][0].about.name
        raise PathError(f"No stream in backup set {first} matches {', '.join(streams)}.", error="nothing_selected")
    return parts, selector


def _only_streams(about: SetFile, here: t.Container[str]) -> SetFile:
    """The file of a set that has only these backups here. If some are missing, it is not complete."""
    members = {one: member for one, member in about.streams.items() if one in here or not member.digest}
    return dataclasses.replace(about, streams=members, complete=False) if len(members) < len(about.streams) else about


class _Done(t.NamedTuple):
    """`missing`: the bytes that had to be fetched."""

    missing: int
    changed: bool
    warnings: tuple[Note, ...]


def _fetch(source: Source, index: Index, path: str, parallel: int, *, check: bool) -> _Done:
    """Fetch the streams of `index` that are missing here, or damaged."""
    store, account, about = source.store, source.account, source.about
    source.require_data_key()
    source.sizes = layout.stored_data(store, account)
    final = os.path.join(path, about.name)
    arriving, local = parse(index.set_file.encode(), set_path(final)), listed_sets(path)
    _require_account(path, newest(local), arriving)
    same = [one for one in local if one.name == about.name]
    refuse_unreadable(same)
    refuse_newer_set(same)
    there = same[0].about if same else None
    listed = {name for name, member in there.streams.items() if member.digest} if there else set()
    damaged = sorted(name for name in listed & index.streams.keys() if not _is_intact(directory_of(final, name)))
    here = listed.intersection(names_in(final)).difference(damaged)
    lacking = {name: files for name, files in index.streams.items() if name not in here}
    arrived, freed = _left_over(path, about.name)
    missing = _size({name: files for name, files in lacking.items() if name not in arrived})
    changed = bool(lacking) or there is None
    if missing > freed:
        _require_room(path, missing - freed)
    if not (changed or check) and _interrupted(path):
        # A run was killed after the set had arrived.
        with contextlib.suppress(LockedError), Staging(path):
            _point_to_newest(path, about.name)
            clear_unfinished(path)
    if changed and not check:
        with Staging(path), using(store, account, required=False):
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
            _fetch_streams(source, stage, lacking, parallel)
            _publish(path, stage, about.name, arriving)
    done = "would be fetched again" if check else "was fetched again"
    text = f"its backup in {final} was missing or damaged, and {done}."
    notes = (
        Note("repository_damaged", f"stream {name}: {text}", cause="fetched_again", stream=name) for name in damaged
    )
    return _Done(missing, changed, tuple(notes))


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


def _size(streams: t.Mapping[str, t.Sequence[FileDigest]]) -> int:
    return sum(file.size for files in streams.values() for file in files)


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


def _fetch_streams(source: Source, stage: str, streams: t.Mapping[str, t.Sequence[FileDigest]], parallel: int) -> None:
    def fetch(name: str, counted: Counted) -> None:
        files = streams[name]
        place = directory_of(stage, name)
        half = os.path.join(stage, f".{name}")
        with os_errors(place), meter.stream(name, sum(file.size for file in files)):
            make_directory(half)
            for file in files:
                write_chunks(os.path.join(half, file.name), counted(source.chunks(file), name), sync=True)
            sync_directories([half])
            os.rename(half, place)

    waiting = sorted(set(streams) - set(os.listdir(stage)))
    meter.plan([sum(file.size for file in streams[name]) for name in waiting])
    side_by_side(fetch, waiting, parallel)
