# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Commits finished backups: one sync of the disk for all that are ready, then each moves to its final place."""

from __future__ import annotations

import asyncio
import contextlib
import itertools
import os
import typing as t

from ..._base.directories import directory, sync_directories
from ..._base.files import sync_names
from ..._base.threads import Worker
from ..._base.waiting import within
from .directory import Staging, os_errors, path_error

# Seconds that a batch waits for more streams. One sync for many small streams costs as much as one for a few.
_COLLECT = 0.1


class Committer:
    """Syncs and publishes finished directories in batches. While one batch is written, the next one is collected."""

    def __init__(self, staging: Staging, worker: Worker) -> None:
        self._staging = staging
        self._worker = worker
        self._waiting: list[tuple[str, str, asyncio.Future[None]]] = []
        self._task: asyncio.Task[None] | None = None
        self._coming = 0
        self._all_here = asyncio.Event()

    @contextlib.contextmanager
    def expecting(self) -> t.Iterator[None]:
        """A directory may follow this block. A batch waits for more only while such a block runs."""
        self._coming += 1
        self._all_here.clear()
        try:
            yield
        finally:
            self._coming -= 1
            if not self._coming:
                self._all_here.set()

    async def commit(self, stage: str, final: str) -> None:
        """Return when the directory `stage` is on the disk and moved to `final`. Raises PathError, OSError."""
        future: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self._waiting.append((stage, final, future))
        if self._task is None or self._task.done():
            self._task = asyncio.ensure_future(self._run())
        await future

    async def _run(self) -> None:
        while self._waiting:
            if self._coming:
                with contextlib.suppress(asyncio.TimeoutError):
                    await within(self._all_here.wait(), _COLLECT)
            batch, self._waiting = self._waiting, []
            errors = await self._worker.call(lambda batch=batch: self._publish(batch))  # type: ignore[misc]
            for (_stage, _final, future), error in zip(batch, errors):
                if future.done():
                    continue
                if error is None:
                    future.set_result(None)
                else:
                    future.set_exception(error)

    def _publish(self, batch: list[tuple[str, str, asyncio.Future[None]]]) -> list[Exception | None]:
        outcomes: list[Exception | None] = []
        try:
            sync_directories([stage for stage, _final, _future in batch])
            for parent, some in itertools.groupby(batch, lambda one: os.path.dirname(one[1])):
                with self._staging.publishing(parent) as move:
                    outcomes += [_moved(move, stage, final) for stage, final, _future in some]
                with directory(parent) as above:
                    sync_names(above)
        except OSError as exc:
            return [path_error(final, exc) for _stage, final, _future in batch]
        return outcomes


def _moved(move: t.Callable[[str, str], None], stage: str, final: str) -> Exception | None:
    try:
        with os_errors(final):
            move(stage, final)
    except Exception as exc:  # whoever waits for this directory gets the error
        return exc
    return None
