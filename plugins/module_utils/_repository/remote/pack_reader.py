# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Downloads the frames of single files from packs, with concurrent range requests. It needs no key."""

from __future__ import annotations

import collections
import contextlib
import itertools
import threading
import typing as t
from concurrent.futures import ThreadPoolExecutor

from ..._store.place import LOST, MissingObjectError, StoreError
from ..._store.store import MIB, Store
from .coding import damaged, lacks
from .frames import Extent, Frame, Table, parse_frames, table_end
from .packs import Spool
from .parallel import REQUESTS, read_each

#: The first request for a pack reads so many bytes. That is usually its whole table.
FIRST_READ = 2048
# Up to this size, the extents of several files share a request.
_SMALL = 256 << 10


class _Opened(t.NamedTuple):
    """The spool has the rows of a pack's table at `rows`, and the bytes `cached` of the pack from `position` on."""

    rows: range
    start: int
    cached: range
    position: int


class PackReader:
    """Reads each table once. Methods raise StoreError and PathError, and are safe to use from several threads."""

    def __init__(self, store: Store) -> None:
        self._store, self._spool = store, Spool(store)
        self._opened: dict[str, _Opened] = {}
        self._lock = threading.Lock()
        #: The members that the run will read; `None` for all.
        self._wanted: set[str] | None = None
        #: The keys of packs, each with a member that could not be read from it.
        self.damage: set[tuple[str, str]] = set()

    def want(self, members: t.Iterable[str]) -> None:
        """Read ahead only for the members that were announced here."""
        self._wanted = self._wanted or set()
        self._wanted.update(members)

    def table(self, key: str, size: int) -> Table:
        """The table of a pack of `size` bytes."""
        if key not in self._opened:
            self._opened[key] = self._open(key, size)
        opened = self._opened[key]
        return Table(b"".join(self._spool.read(opened.rows)), opened.start)

    def _open(self, key: str, size: int) -> _Opened:
        store, spool, where = self._store, self._spool, f"{self._store.place}: {key}"
        first = size if self._wanted is None and size <= _SMALL else min(size, FIRST_READ)
        cached = range(min(size, max(first, store.block_size)))
        held = spool.fill(len(cached), store.part(key, cached))
        end = table_end(b"".join(spool.read(held[:FIRST_READ])), where)
        head = b"".join((*spool.read(held[:end]), *store.part(key, range(cached.stop, min(end, size)))))
        table = Table.parse(head, where)
        extents = table.extents()
        if not extents or extents[-1].span.stop != size:
            raise damaged(where)
        wanted = (one.span for one in extents if self._wanted is None or one.member in self._wanted)
        small = [span for span in wanted if len(span) <= max(_SMALL, 4 * store.block_size)]
        ahead = range(small[0].start, small[-1].stop) if small else range(0)
        if ahead.stop > cached.stop and 2 * len(ahead) <= 3 * sum(len(span) + store.block_size for span in small):
            known = list(spool.read(held[small[0].start :]))
            rest = store.part(key, range(max(ahead.start, cached.stop), ahead.stop))
            cached, held = ahead, spool.fill(len(ahead), itertools.chain(known, rest))
        return _Opened(spool.write([table.rows]), table.start, cached, held.start)

    def _is_cached(self, key: str, span: range) -> bool:
        cached = self._opened[key].cached
        return cached.start <= span.start and span.stop <= cached.stop

    def extent(self, key: str, extent: Extent) -> t.Iterator[Frame]:
        """The frames of one extent in a `table`."""
        opened, span = self._opened[key], extent.span
        start = opened.position + span.start - opened.cached.start
        here = self._is_cached(key, span)
        with self._noting(key, extent.member):
            chunks = self._spool.read(range(start, start + len(span))) if here else self._store.part(key, span)
            yield from parse_frames(extent, chunks, f"{self._store.place}: {key}")

    def frames(self, member: str, packs: t.Mapping[str, int]) -> t.Iterator[tuple[str, Frame]]:
        """The frames of a member by rising offset, each with its pack. `packs`: their keys and sizes."""

        def find(key: str) -> list[Extent]:
            with self._noting(key, member):
                if found := list(self.table(key, packs[key]).of(member)):
                    return found
                raise damaged(f"{self._store.place}: {key}")

        with self._lock:
            read_each(find, (key for key in packs if key not in self._opened))
        extents = sorted(((key, one) for key in packs for one in find(key)), key=lambda pair: pair[1].offset)
        with ThreadPoolExecutor(REQUESTS) as pool:

            def begin(key: str, one: Extent) -> tuple[str, t.Callable[[], t.Iterable[Frame]]]:
                frames = self.extent(key, one)
                if len(one.span) > MIB or self._is_cached(key, one.span):
                    return key, lambda: frames
                return key, pool.submit(lambda: list(frames)).result

            waiting = itertools.starmap(begin, extents)
            begun = collections.deque(itertools.islice(waiting, REQUESTS))
            while begun:
                key, result = begun.popleft()
                yield from ((key, frame) for frame in result())
                begun.extend(itertools.islice(waiting, 1))

    @contextlib.contextmanager
    def _noting(self, key: str, member: str) -> t.Iterator[None]:
        try:
            yield
        except StoreError as exc:
            if exc.error in LOST:
                self.damage.add((key, member))
            raise (lacks(self._store.place, key) if isinstance(exc, MissingObjectError) else exc) from None


def all_frames(store: Store, key: str, size: int) -> t.Iterator[tuple[str, t.Iterator[Frame]]]:
    """Each extent of a pack, as its member and its frames. Raises StoreError."""
    reader = PackReader(store)
    for extent in reader.table(key, size).extents():
        yield extent.member, reader.extent(key, extent)
