# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Downloads backups while others are restored. The data of each is removed as soon as its stream is done."""

from __future__ import annotations

import asyncio
import contextlib
import os
import typing as t

from .._base.directories import lacking_room
from .._base.files import bytes_in
from .._base.threads import to_its_end
from .._repository.local.sets import BackupSet
from .._repository.repository import SPARE, Repository, store_errors

# Beside those that are restored, one stream is checked and one arrives.
_NEXT = 2
# More may wait, up to so many bytes. Small streams would otherwise spend their time on round trips.
_AHEAD = 8 << 20


class Downloads:
    """The backups that a run needs, each named by its directory. `sizes`: of those that have to be downloaded."""

    def __init__(self, repository: Repository) -> None:
        self._repository, self.address_of = repository, repository.address_of
        self.sizes: dict[str, int] = {}
        self._in_flight: set[str] = set()
        self._turn: asyncio.Condition | None = None

    def require(self, backups: t.Iterable[str]) -> None:
        """Announce backups before any stream is touched. See `Repository.require_data`."""
        self.sizes.update(self._repository.require_data(backups))

    @contextlib.asynccontextmanager
    async def fetched(self, path: str, at_once: int = 1) -> t.AsyncIterator[None]:
        """Have all files of a backup during a block. `at_once`: streams restored in parallel. Raises BackupError."""
        if path not in self.sizes:
            yield
            return
        parent, stream = os.path.split(path)
        opened = BackupSet(os.path.basename(parent), parent)
        turn = self._turn = self._turn or asyncio.Condition()
        async with turn:
            await turn.wait_for(lambda: not self._in_flight or self._fits(path, at_once))
            self._in_flight.add(path)
        try:
            with contextlib.ExitStack() as files:
                with store_errors(f"stream {stream}: "):
                    await to_its_end(lambda stop: files.enter_context(self._repository.data(opened, stream, stop)))
                yield
        finally:
            async with turn:
                self._in_flight.remove(path)
                turn.notify_all()

    def _fits(self, path: str, at_once: int) -> bool:
        sizes = {one: self.sizes[one] for one in (path, *self._in_flight)}
        if len(sizes) > at_once + _NEXT and sum(sizes.values()) > _AHEAD:
            return False
        coming = sum(max(size - bytes_in(one), 0) for one, size in sizes.items())
        return not lacking_room(self._repository.path, coming, spare=SPARE)
