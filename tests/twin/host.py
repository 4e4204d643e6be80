# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The backup host of the second twin: its repository, its off-site copy, and its replacement."""

from __future__ import annotations

import shutil
import time
from pathlib import Path
from typing import TYPE_CHECKING

from .case import Fault
from .excuses import warnings_of
from .system import until

if TYPE_CHECKING:
    from .twins import Twins


def _unproven(result: dict) -> set[str]:
    return {one.stream for one in warnings_of(result) if (one.code, one.cause) == ("stream_went_back", "unproven")}


class BackupHost:
    """Backups go to `repository`, and restores read `source`. `durable`: the object store, if there is one."""

    def __init__(self, twins: Twins, directory: Path) -> None:
        self._twins, self._disk, self._store = twins, directory / "backups", f"file://{directory}/store"
        local, remote, kind = str(self._disk / "APP"), f"{self._store}/APP", twins.case.repository
        (directory / "store").mkdir()
        self.repository = self.source = remote if kind == "store" else local
        self.durable = local if kind == "directory" else remote
        self.copies, self.options, self._newest = kind == "copy", {}, ""
        #: The streams of which the last backup or its copy could not tell whether they have lost messages.
        self.unproven: set[str] = set()

    @property
    def backup_options(self) -> dict:
        return {"path": self.repository, "sets": True, **({} if self.copies else self.options)}

    async def after_backup(self, result: dict, given_up: list[str]) -> None:
        self._newest, self.unproven = result["set"], _unproven(result)
        await self.copy(given_up=given_up)

    async def copy(self, **options: object) -> None:
        if self.copies and self._disk.exists():
            options |= {"path": self.repository, "dest": self._store, **self.options}
            result = await self._twins.module("jetstream_backup_copy", options, connects=False)
            if result.get("failed"):
                raise Fault("copy_red", result["msg"])
            self.unproven |= _unproven(result)

    async def prune(self) -> dict[str, list[str]]:
        """Keep as little as possible. Returns the backup sets that remain in each repository."""
        kept = {}
        for path in sorted({self.repository, self.durable}):
            result = await self._twins.run("jetstream_backup_prune", {"path": path, "keep_last": 1})
            if result.get("failed"):
                raise Fault("prune_red", result["msg"])
            kept[path] = [one["set"] for one in result["kept"]]
        return kept

    async def replace(self) -> None:
        """A host with an empty disk takes over. Without an object store, that would be the end of all backups."""
        if not self.durable.startswith(self._store):
            return

        async def later() -> bool:
            return time.strftime("%Y%m%dT%H%M%SZ", time.gmtime()) > self._newest

        # The names of backup sets within one second run ahead of the clock. No real host is replaced that fast.
        await until(later, "timer_lost", f"the clock passes {self._newest}")
        self._twins.log.append("loss: the backup host")
        self._twins.outcomes.append("new backup hosts")
        shutil.rmtree(self._disk, ignore_errors=True)
        self._twins.safety += "-new"
        self._twins.forget_chains()
        self.source, self.options = self.durable, {"take_over": self._newest}
