# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds the newest backup of an account, and the manifests of its streams."""

from __future__ import annotations

import contextlib
import dataclasses
import os
import typing as t

from ..._base.lookup import is_dir, names_in
from ..._base.notes import Note
from ..._repository.errors import InvalidBackupError, PathError
from ..._repository.local import set_file as setfile
from ..._repository.local.damage import skipped_warnings
from ..._repository.local.directory import looks_like_backup
from ..._repository.local.held import Record
from ..._repository.local.sets import LATEST
from ..._repository.local.vanished import unconfirmed
from ..._repository.manifest import Manifest, load_manifest
from ..._repository.repository import Repository
from ..._repository.selection import Selector, selected


@dataclasses.dataclass(frozen=True)
class Newest:
    """`path`: the directory with the streams. `selector`: what the user chose among its backups and the older ones.

    `older`: for the chosen streams that lost messages before the newest set, the directory of the set that has them.
    `warnings`: about the selection, and about newer sets that are damaged.
    """

    path: str
    selector: Selector
    older: t.Mapping[str, str]
    warnings: tuple[Note, ...]

    def before_losses(self) -> dict[str, tuple[str, Manifest]]:
        """Each of `older` with the stream's manifest there."""
        found = {}
        for name, directory in self.older.items():
            with contextlib.suppress(InvalidBackupError):
                if manifest := load_manifest(os.path.join(directory, name)):
                    found[name] = directory, manifest
        return found


def newest(repository: Repository, directory: str, streams: t.Sequence[str]) -> Newest:
    """The newest set, unless the user has named a `directory` of stream backups. Raises BackupError, StoreError."""
    try:
        whole = None if directory else repository.open_set(LATEST, ())
    except PathError as exc:
        if exc.error == "set_not_found":
            exc.error = "path_not_found"  # runbooks go on without an account that has no backups
        raise
    directory, lost = whole.path if whole else directory, unconfirmed(whole)
    listed = [name for name, one in whole.streams.items() if one.digest] if whole else []
    selector = Selector({*names_in(directory), *listed, *lost}, streams)
    certain = ((name, one) for name, one in lost.items() if not one.cause)
    older = {name: os.path.join(repository.path, one.set) for name, one in certain if name in selector}
    skipped = skipped_warnings(repository.skipped(whole.name), whole.name) if whole else ()
    return Newest(directory, selector, older, (*skipped, *selector.warnings("backup")))


def require_backups(backup: Newest, record: Record) -> None:
    """Open every backup that a run may need, before it touches a stream. Raises BackupError and StoreError."""
    paths = [os.path.join(backup.path, name) for name in backup.selector.names if name in backup.selector]
    paths += [os.path.join(directory, name) for name, directory in backup.older.items()]
    paths += [os.path.join(record.base, entry.set, name) for name, entry in record.entries().items()]
    for directory in {os.path.dirname(path) for path in paths}:
        if not is_dir(directory):
            with contextlib.suppress(PathError):  # a set that is gone concerns only its streams
                record.repository.open_set(os.path.basename(directory), ())
    record.repository.require_data(paths)


def manifests(path: str, address: str, streams: tuple[str, ...] = ("*",)) -> tuple[dict[str, Manifest], list[Note]]:
    """The manifests of the backup in `path` by stream, and a warning for each stream without a usable manifest.

    Backups of the `nats` command line have no manifest, and do not say when their stream was created.
    """
    described = setfile.load(path)
    found: dict[str, Manifest] = {}
    without: list[Note] = []
    for name in names_in(path):
        directory = os.path.join(path, name)
        if name.startswith(".") or not looks_like_backup(directory) or not selected(name, streams, ()):
            continue
        if described is not None and name not in described.streams:
            continue
        try:
            manifest = load_manifest(directory, address=f"{address}/{name}")
        except InvalidBackupError as exc:
            without.append(Note("stream_skipped", f"{name}: {exc.message}", cause="manifest_invalid", stream=name))
            continue
        if manifest is None:
            text = f"{name}: the backup has no manifest, so the stream's creation time is unknown."
            without.append(Note("stream_skipped", text, cause="no_manifest", stream=name))
        else:
            found[name] = manifest
    return found, without
