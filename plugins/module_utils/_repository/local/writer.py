# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Adds a set to a directory. Unchanged backups are hard links."""

from __future__ import annotations

import os

from ..._base.directories import directory, remove_path
from ..._base.files import make_directories
from ..._base.lookup import is_link
from ..._base.notes import Note
from ..writer import PreviousBackups, SetWriter
from .damage import loss_warnings, move_latest_aside
from .directory import latest_set, os_errors
from .new_set import clear_unfinished, link_stream, link_verified, point_latest, publish_set
from .previous import DIRECTORIES
from .set_file import SetFile, store
from .sets import LATEST, BackupSet, check_repository, listed_sets, newest, refuse_newer_set
from .stream_directory import directory_of


class DirectoryWriter(SetWriter):
    """For the directory `path` of an account. Raises PathError if it cannot hold sets."""

    previous: PreviousBackups = DIRECTORIES

    def __init__(self, path: str, *, check: bool) -> None:
        check_repository(path)
        self._path, self._check = path, check
        self._sets: list[BackupSet] | None = None

    def prepare(self) -> list[Note]:
        if self._check:
            return move_latest_aside(self._path, check=True)
        with os_errors(self._path):
            make_directories(self._path)
            return self._clean_up()

    def _clean_up(self) -> list[Note]:
        clear_unfinished(self._path)
        notes = move_latest_aside(self._path, check=False)
        sets = self.sets()
        whole = newest(sets)
        if whole and not (is_link(os.path.join(self._path, LATEST)) and latest_set(self._path) == whole.name):
            point_latest(self._path, whole.name)
        unfinished = [
            Note(
                "repository_damaged",
                f"Backup set {one.path} is unfinished ({one.unfinished_reason}). It is ignored and left unchanged.",
                cause="set_unfinished",
            )
            for one in sets
            if not (one.whole or one.gone or one.unreadable)
        ]
        return [*notes, *unfinished, *loss_warnings(sets)]

    def sets(self) -> list[BackupSet]:
        if self._sets is None:
            self._sets = listed_sets(self._path)
        refuse_newer_set(self._sets)
        return self._sets

    def taken_names(self) -> set[str]:
        return {name.removesuffix(".json") for name in os.listdir(self._path)}

    def keep(self, path: str, stage: str, *, checked: bool) -> str:
        stream = os.path.basename(path)
        target = directory_of(stage, stream)
        if checked:
            link_stream(path, target)
            return ""
        remove_path(target)
        return link_verified(path, target, stream)

    def commit(self, stage: str, name: str, about: SetFile) -> None:
        kept = {stream for stream, member in about.streams.items() if member.digest}
        for left in sorted(set(os.listdir(stage)) - kept):
            remove_path(os.path.join(stage, left))  # a failed transfer left it
        publish_set(self._path, stage, name, about)

    def confirm(self, newest: BackupSet, about: SetFile) -> None:
        with os_errors(newest.path), directory(self._path, follow=False) as account:
            store(newest.path, about, within=account)
