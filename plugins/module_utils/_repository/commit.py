# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Commits finished backups: one sync of the disk for all that are ready, then each moves to its final place."""

from __future__ import annotations

import asyncio
import os

from .._files.trees import directory
from .directory import Workplace, path_error
from .disk import sync_directories
from .writer import Worker

# Seconds between two batches. One sync for many small streams costs as much as one for a few.
_COLLECT = 0.1


class Committer:
    """Syncs and publishes finished directories in batches. While one batch is written, the next one is collected."""

    def __init__(self, workplace: Workplace, worker: Worker) -> None:
        self._workplace = workplace
        self._worker = worker
        self._waiting: list[tuple[str, str, asyncio.Future[None]]] = []
        self._task: asyncio.Task[None] | None = None

    async def commit(self, stage: str, final: str) -> None:
        """Return when the directory C(stage) is on the disk and moved to C(final). Raises PathError, OSError."""
        future: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self._waiting.append((stage, final, future))
        if self._task is None or self._task.done():
            self._task = asyncio.ensure_future(self._run())
        await future

    async def _run(self) -> None:
        while self._waiting:
            batch, self._waiting = self._waiting, []
            errors = await self._worker.call(lambda batch=batch: self._publish(batch))  # type: ignore[misc]
            for (_stage, _final, future), error in zip(batch, errors):
                if future.done():
                    continue
                if error is None:
                    future.set_result(None)
                else:
                    future.set_exception(error)
            if self._waiting:
                await asyncio.sleep(_COLLECT)

    def _publish(self, batch: list[tuple[str, str, asyncio.Future[None]]]) -> list[Exception | None]:
        try:
            sync_directories([stage for stage, _final, _future in batch])
            outcomes = [self._publish_one(stage, final) for stage, final, _future in batch]
            for parent in {os.path.dirname(final) for _stage, final, _future in batch}:
                with directory(parent) as above:
                    os.fsync(above)
        except OSError as exc:
            return [path_error(final, exc) for _stage, final, _future in batch]
        return outcomes

    def _publish_one(self, stage: str, final: str) -> Exception | None:
        try:
            self._workplace.publish(stage, final)
        except Exception as exc:  # whoever waits for this directory gets the error
            return exc
        return None
