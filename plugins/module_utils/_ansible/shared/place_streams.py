# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Backups at a place in an object store show which streams there were."""

from __future__ import annotations

import typing as t

from ..._base.batch import WORKERS
from ..._base.notes import Note
from ..._base.paths import account_of
from ..._base.threads import overlapping
from ..._base.times import parse_ns
from ..._cluster.picture.inventory import KnownBackup
from ..._repository.errors import BackupError
from ..._repository.local.merge_log import MergeLogs
from ..._repository.remote.layout import SetHead, read_set
from ..._repository.remote.records import PublicRecords
from ..._repository.remote.sets import Source
from ..._store.place import StoreError
from ..._store.store import Store
from .inventory import History, of_manifest
from .places import accounts_at, keys


class RemoteSets:
    """The accounts in `place`, by their directories. `newest`: the backups in their newest sets.

    Raises StoreError or BackupError if one of these sets cannot be read.
    """

    def __init__(self, params: t.Mapping[str, t.Any]) -> None:
        (store, accounts), identities = accounts_at(params["place"], params), keys(params)
        histories = overlapping(lambda one: StoredHistory(store, *one, identities), accounts, WORKERS)
        self.accounts = {one.directory: one for one in histories}
        self.newest = [one for history in self.accounts.values() for one in history.newest]


class StoredHistory(History):
    """Only the newest set is in `sets`. An older one is opened when it is needed."""

    def __init__(self, store: Store, directory: str, heads: t.Sequence[SetHead], identities: list[t.Any]) -> None:
        self.store, self.directory, self.heads, self.identities = store, directory, heads, identities
        source = self.open(heads[-1].name)
        opened, manifests = source.backup_set, source.manifests()
        super().__init__(account_of(directory), [opened], MergeLogs(PublicRecords(store, directory)))
        self._manifests = {heads[-1].name: manifests}
        self.newest = [of_manifest(one, f"{opened.path}/{stream}", self.name) for stream, one in manifests.items()]

    def open(self, name: str) -> Source:
        """The set of that name."""
        store, directory = self.store, self.directory
        return Source(store, directory, read_set(store, directory, name), self.identities)

    def _backup(self, name: str, stream: str) -> KnownBackup | None:
        path = f"{self.store.place}/{self.directory}/{name}"
        if name not in self._manifests:
            try:
                self._manifests[name] = self.open(name).manifests()
            except (StoreError, BackupError) as exc:
                self._manifests[name] = {}
                text = f"place: {path} cannot be used: {exc}"
                self.warnings.append(Note("repository_damaged", text, cause="set_unusable"))
        manifest = self._manifests[name].get(stream)
        return of_manifest(manifest, f"{path}/{stream}", self.name) if manifest else None

    def finished(self) -> list[int]:
        return [parse_ns(one.finished_at) for one in self.heads]

    def lost(self, name: str, stream: str) -> KnownBackup | None:
        return self._backup(name, stream)

    def backups(self, stream: str) -> t.Iterator[KnownBackup]:
        return filter(None, (self._backup(one.name, stream) for one in reversed(self.heads)))
