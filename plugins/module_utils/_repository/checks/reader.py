# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Reads backups for checks and drills, and records the results. `remote/check.py` does the same in an object store."""

from __future__ import annotations

import contextlib
import typing as t

from ..._base.files import bytes_in
from ..._base.lookup import is_dir
from ..._base.notes import Note
from ..._base.threads import processors
from ..._snapshot.data import Moved, ignore
from ..repository import Stop
from .backup import Backup, inspect
from .records import DrillRecord, save_check, save_drill


class BackupReader:
    """Backups in directories. `write`: record results. `read`: `inspect` or `survey`. Thread-safe."""

    def __init__(self, *, write: bool = False, read: t.Callable[..., Backup] = inspect) -> None:
        self._write, self._read = write, read
        #: About results that could not be recorded.
        self.warnings: list[Note] = []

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

    def downloading(self, parent: str) -> t.ContextManager[object]:  # noqa: ARG002 - the files are here
        """Surrounds the calls of `files`, which may use temporary space below `parent`."""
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
