# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Moving several files at a time, between a directory and an object store."""

from __future__ import annotations

import typing as t
from concurrent.futures import ThreadPoolExecutor

from ..._base.progress import meter
from ..._store.place import StoreError

T = t.TypeVar("T")
R = t.TypeVar("R")
#: Small requests at once. Each waits for the network most of the time.
REQUESTS = 16
#: Counts the chunks of a file for the live progress, under this name. Ends the file if another one has failed.
Counted = t.Callable[[t.Iterable[bytes], str], t.Iterator[bytes]]


def side_by_side(work: t.Callable[[T, Counted], None], items: t.Iterable[T], parallel: int) -> None:
    """Do the work for each item. The first failure ends the others, and is raised."""
    failed: list[BaseException] = []

    def counted(chunks: t.Iterable[bytes], name: str) -> t.Iterator[bytes]:
        for chunk in chunks:
            if failed:
                raise StoreError("The transfer stopped because another file in the backup set failed.")
            meter.moved(name, len(chunk))
            yield chunk

    def one(item: T) -> None:
        if failed:
            return
        try:
            work(item, counted)
        except BaseException as exc:  # it is raised below, in the thread of the caller
            failed.append(exc)

    with ThreadPoolExecutor(parallel) as pool:
        list(pool.map(one, items))
    if failed:
        raise failed[0]


def read_each(read: t.Callable[[T], R | None], keys: t.Iterable[T]) -> dict[T, R]:
    """Read small objects concurrently. Returns the results other than `None`, in the order of their keys."""
    wanted = list(keys)
    with ThreadPoolExecutor(REQUESTS) as pool:
        return {key: found for key, found in zip(wanted, pool.map(read, wanted)) if found is not None}
