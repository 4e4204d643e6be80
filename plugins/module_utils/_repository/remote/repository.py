# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A repository in an object store."""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import typing as t

from ..._store.place import Login
from ..._store.store import Store
from ..._store.versions import Locks
from ..local.as_of import AsOf, backups_at
from ..local.sets import BackupSet
from ..repository import Repository, Stop, never, store_errors
from ..writer import SetWriter
from . import layout
from .contents import sets_around, too_early
from .inherited import Heir
from .journal_writer import JournalWriter
from .marks import Turns, using, writing
from .outline import Outlines
from .prune import StoreRetention
from .records import PrivateRecords, PublicRecords
from .safety import SafetyArea, StoredSafety, safety_prefixes
from .sets import Source, choose, newest_readable
from .upload import CopyOptions
from .writer import StoreWriter

# Seconds after which a continuous backup gives up an interval. The next one does its work.
_SILENCE = 15.0


class StoreRepository(Repository):
    """`path`: an empty temporary directory with the name that the account has in `store`.

    `keys` reads the secret keys; most runs need none. `options`: how sets are written, for the runs that do.
    `login`: for a prune, which asks for object locks. `inherited`: stands in for missing `options`.
    """

    def __init__(
        self,
        store: Store,
        path: str,
        keys: t.Callable[[], list[t.Any]] = list,
        options: CopyOptions | None = None,
        login: Login | None = None,
        inherited: t.Callable[[], CopyOptions] = lambda: CopyOptions(recipients=(), parallel=1),
    ) -> None:
        self._outlines = Outlines(store, path)
        self._store, self._account = store, self._outlines.account
        self._keys = functools.lru_cache(maxsize=1)(keys)
        self._options, self._inherited = options, inherited
        self._turns: Turns | None = None
        self._safety: dict[tuple[str, str, str], StoredSafety] = {}
        self.address, self.path = f"{store.place}/{self._account}", path
        self.records = PrivateRecords(
            store,
            self._account,
            lambda: (*self._encryption.recipients, *self._encryption.metadata_recipients),
            self._keys,
        )
        self.public_records = PublicRecords(store, self._account)
        self.retention: StoreRetention = StoreRetention(
            store, self._account, self.records, lambda: Locks(store.place, login or Login())
        )

    @functools.cached_property
    def _encryption(self) -> CopyOptions | layout.StoredSet:
        """Runs without the option, such as restores, encrypt for the recipients of the newest set."""
        if self._options and self._options.recipients:
            return self._options
        return newest_readable(self._store, self._account) or self._options or self._inherited()

    def set_names(self) -> list[str]:
        return layout.set_names(self._store, self._account)

    def open_set(self, name: str, streams: t.Container[str] | None = None) -> BackupSet:
        about = choose(self._store, self._account, name)
        source = Source(self._store, self._account, about, self._keys() if about.recipients else [])
        return self._outlines.open(source, streams)

    def open_moment(self, before: str) -> AsOf:
        chosen, later = sets_around(self._store, self._account, before, lambda name: self.open_set(name, ()))
        found = backups_at(chosen, later, before, self._outlines.add_manifests)
        if found is None:
            raise too_early(self._store, self._account, before)
        return found

    def require_data(self, backups: t.Iterable[str]) -> dict[str, int]:
        return self._outlines.require_data(backups)

    def data(self, opened: BackupSet, stream: str, stop: Stop = never) -> t.ContextManager[str]:
        return self._outlines.data(opened, stream, stop)

    def safety(self, root: str, account: str, stream: str) -> StoredSafety:
        if (root, account, stream) not in self._safety:
            area = SafetyArea(self._store, self._account, self.path, lambda: self._encryption.recipients, self._keys)
            found = StoredSafety(area, root, account, stream)
            if found.prefix in self._safety_prefixes:
                found.load()
            self._safety[root, account, stream] = found
        return self._safety[root, account, stream]

    @functools.cached_property
    def _safety_prefixes(self) -> set[str]:
        """One listing spares most streams any request."""
        with store_errors():
            return safety_prefixes(self._store, self._account, "sets|notes")

    def reading(self) -> t.ContextManager[object]:
        if not any(self._store.list(f"{self._account}/sets")):
            return contextlib.nullcontext()  # a mistyped address gets no mark
        return using(self._store, self._account, required=False)

    @contextlib.contextmanager
    def lock(self, stop: Stop = never) -> t.Iterator[None]:
        with writing(self._store, self._account, stop):
            layout.stop_journal(self._store, self._account)
            yield

    def writer(self, *, check: bool, given_up: t.Sequence[str] = (), continuous: bool = False) -> SetWriter:
        options, heir = dataclasses.replace(self._options or self._inherited(), check=check), Heir(self._keys, given_up)
        if continuous:
            return JournalWriter(self._outlines, options, heir, self._turns or Turns(self._store, self._account, 0))
        return StoreWriter(self._outlines, options, heir)

    def following(self, patience: float, stop: Stop = never) -> t.ContextManager[object]:  # noqa: ARG002
        self._turns = Turns(self._store, self._account, patience)
        return self._store.limit_silence(_SILENCE, f"{self._account}/sets/probe")
