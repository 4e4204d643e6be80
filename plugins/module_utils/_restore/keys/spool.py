# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Keeps values and sorts records in a temporary file, so that memory does not grow with a bucket."""

from __future__ import annotations

import contextlib
import heapq
import marshal
import os
import typing as t

from ..._base.files import scratch_file
from ..._repository.errors import RestoreError

#: Where some bytes are in the file, and how many.
Place = tuple[int, int]
Record = tuple[t.Any, ...]
# So many records are sorted in memory. Of each such run, one block is in memory while they are merged.
_RUN, _BLOCK = 50_000, 200


class Spool:
    """A file without a name, which the system removes even if this process is killed. Methods raise RestoreError."""

    def __init__(self, directory: str) -> None:
        self._directory = directory
        self._size = 0
        self._records: list[Record] = []
        self._runs: list[list[Place]] = []
        try:
            self._file = scratch_file(directory, "natsops-")
        except OSError as exc:
            raise RestoreError(
                f"Cannot write temporary files to {directory}: {exc.strerror or exc}. Set temp_path to a writable "
                "directory.",
                error="path_not_writable",
            ) from exc

    def close(self) -> None:
        """Remove the file."""
        # Nobody needs what is still in the buffer, and a full disk would refuse it again.
        with contextlib.suppress(OSError):
            self._file.close()

    def keep(self, data: bytes) -> Place:
        """Keep some bytes."""
        try:
            self._file.write(data)
        except OSError as exc:
            raise self._full(exc) from exc
        self._size += len(data)
        return self._size - len(data), len(data)

    def read(self, place: Place) -> bytes:
        """Return bytes that were kept."""
        try:
            self._file.flush()
        except OSError as exc:
            raise self._full(exc) from exc
        return os.pread(self._file.fileno(), place[1], place[0])

    def add(self, record: Record) -> None:
        """Keep a record of plain values."""
        self._records.append(record)
        if len(self._records) >= _RUN:
            records, self._records = sorted(self._records), []
            blocks = (records[start : start + _BLOCK] for start in range(0, len(records), _BLOCK))
            self._runs.append([self.keep(marshal.dumps(block)) for block in blocks])

    def records(self) -> t.Iterator[Record]:
        """Return all records in rising order."""
        self._records.sort()
        return heapq.merge(self._records, *map(self._run, self._runs))

    def _run(self, blocks: list[Place]) -> t.Iterator[Record]:
        for block in blocks:
            yield from marshal.loads(self.read(block))  # noqa: S302  this process wrote it

    def _full(self, exc: OSError) -> RestoreError:
        return RestoreError(
            f"Cannot buffer key values in {self._directory}: {exc.strerror or exc}. Set temp_path to a directory with "
            "more free space.",
            error="no_space",
        )
