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
from ..._repository.errors import InvalidBackupError
from ..._repository.local import set_file as setfile
from ..._repository.local.damage import skipped_sets
from ..._repository.local.directory import looks_like_backup
from ..._repository.local.sets import listed_sets
from ..._repository.local.sets import newest as newest_set
from ..._repository.local.vanished import unconfirmed
from ..._repository.local.wrong_path import ABOVE, REPOSITORY, SETS, STREAM, STREAMS, kind, wrong_path_error
from ..._repository.manifest import Manifest, load_manifest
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


def newest(path: str, streams: t.Sequence[str]) -> Newest:
    """The newest set if `path` has sets, else `path`. Raises PathError."""
    if not is_dir(path) or kind(path) in (STREAM, REPOSITORY, ABOVE):
        raise wrong_path_error(path, (STREAMS, SETS), "the backup of an account")
    sets = listed_sets(path)
    whole = newest_set(sets)
    directory, lost = whole.path if whole else path, unconfirmed(whole)
    selector = Selector({*names_in(directory), *lost}, streams)
    older = {name: os.path.join(path, one.set) for name, one in lost.items() if name in selector}
    skipped = skipped_sets(sets, whole) if whole else ()
    return Newest(directory, selector, older, (*skipped, *selector.warnings("backup")))


def manifests(path: str, streams: tuple[str, ...] = ("*",)) -> tuple[dict[str, Manifest], list[Note]]:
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
            manifest = load_manifest(directory)
        except InvalidBackupError as exc:
            without.append(Note("stream_skipped", f"{name}: {exc.message}", cause="manifest_invalid", stream=name))
            continue
        if manifest is None:
            text = f"{name}: its backup has no manifest, so it does not say when the stream was created."
            without.append(Note("stream_skipped", text, cause="no_manifest", stream=name))
        else:
            found[name] = manifest
    return found, without
