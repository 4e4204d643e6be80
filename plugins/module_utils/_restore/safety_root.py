# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Where site moves and declarations keep the backup of a stream that they replace."""

from __future__ import annotations

import dataclasses

from .._base.notes import Note
from .._base.threads import in_thread
from .._repository.checks.backup import Backup, inspect
from .._repository.local.safety import SafetyDirectory
from .._repository.repository import Repository
from .model import RestoreOptions


@dataclasses.dataclass(frozen=True)
class SafetyRoot:
    """The directory `path`, else the `repository`, else the default directory, as for a restore."""

    path: str = ""
    repository: Repository | None = None
    _used: dict[tuple[str, str], SafetyDirectory] = dataclasses.field(default_factory=dict, compare=False)

    async def directory(self, account: str, stream: str) -> SafetyDirectory:
        """The safety backups of a stream. Raises BackupError."""
        options = RestoreOptions(safety_path=self.path, repository=self.repository)
        self._used[account, stream] = await in_thread(lambda _stop: options.safety(account, stream))
        return self._used[account, stream]

    @property
    def warnings(self) -> list[Note]:
        """About what the repository refused to store."""
        return [note for one in self._used.values() for note in one.warnings]


async def fetched(directory: SafetyDirectory, path: str, level: str) -> Backup:
    """A safety backup of an earlier run, inspected at this level."""
    await in_thread(lambda _stop: directory.fetch(path))
    return await in_thread(lambda stop: inspect(path, level, stop, address=directory.address(path)))
