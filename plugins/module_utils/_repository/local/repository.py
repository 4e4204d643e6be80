# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A repository in a directory."""

from __future__ import annotations

import contextlib
import os
import time
import typing as t

from ..._base.directories import directory
from ..._base.files import make_directories
from ..._base.lookup import status
from ..._base.progress import meter
from ..errors import FollowedError, LockedError
from ..records import DirectoryRecords
from ..repository import Repository, Stop, never
from ..writer import SetWriter
from .as_of import AsOf, as_of
from .directory import Staging, os_errors
from .lock_file import LockFile
from .prune import DirectoryRetention
from .safety import SafetyDirectory, default_root
from .sets import BackupSet, choose, listed_sets, sets_of
from .stream_directory import directory_of
from .writer import DirectoryWriter


class DirectoryRepository(Repository):
    """The directory `path` of an account's sets."""

    def __init__(self, path: str) -> None:
        self.address = self.path = path
        self.records = self.public_records = DirectoryRecords(path)
        self.retention = DirectoryRetention(path)

    def set_names(self) -> list[str]:
        return [one.name for one in sets_of(self.path) if one.whole]

    def open_set(self, name: str, streams: t.Container[str] | None = None) -> BackupSet:  # noqa: ARG002
        return choose(listed_sets(self.path), self.path, name)

    def open_moment(self, before: str) -> AsOf:
        return as_of(listed_sets(self.path), self.path, before)

    def require_data(self, backups: t.Iterable[str]) -> dict[str, int]:  # noqa: ARG002
        return {}

    def data(self, opened: BackupSet, stream: str, stop: Stop = never) -> t.ContextManager[str]:  # noqa: ARG002
        return contextlib.nullcontext(directory_of(opened.path, stream))

    def safety(self, root: str, account: str, stream: str) -> SafetyDirectory:
        return SafetyDirectory(root or default_root(), account, stream)

    def reading(self) -> t.ContextManager[object]:
        return contextlib.nullcontext()  # `open_set` locks the set until the process ends

    def lock(self, stop: Stop = never) -> t.ContextManager[object]:  # noqa: ARG002
        return Staging(self.path)

    def writer(self, *, check: bool, given_up: t.Sequence[str] = (), continuous: bool = False) -> SetWriter:  # noqa: ARG002
        if continuous:
            from .continuous import ContinuousWriter  # noqa: PLC0415  few runs need it

            return ContinuousWriter(self.path)
        return DirectoryWriter(self.path, check=check)

    @contextlib.contextmanager
    def following(self, patience: float, stop: Stop = never) -> t.Iterator[None]:
        (above, name), deadline = os.path.split(self.path), time.monotonic() + patience
        with os_errors(self.path):
            make_directories(above)
        with os_errors(self.path), directory(above) as parent:
            lock = LockFile(
                f"the continuous backup in {self.path}", f".{name}.natsops-archive", parent, like=status(self.path)
            )
            while True:
                try:
                    lock.take()
                    break
                except LockedError as exc:
                    if stop() or time.monotonic() >= deadline:
                        raise FollowedError(exc.message) from None
                    with meter.waiting(exc.message):
                        time.sleep(0.2)
            try:
                yield
            finally:
                lock.release()
