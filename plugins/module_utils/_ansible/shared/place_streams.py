# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Backups at a place in an object store show which streams there were. Only manifests are read, not the data."""

from __future__ import annotations

import dataclasses
import typing as t

from ..._base.notes import Note
from ..._base.paths import account_of
from ..._base.times import parse_ns
from ..._cluster.findings.losses import Accepted, Earlier
from ..._cluster.picture.inventory import KnownBackup
from ..._repository.errors import BackupError
from ..._repository.local.merge_log import MergeRecord, Merges, read_if_possible
from ..._repository.manifest import Manifest
from ..._repository.remote.layout import read_set
from ..._repository.remote.records import PublicRecords
from ..._repository.remote.sets import Documents, Source, documents
from ..._snapshot.states import Key, State
from ..._store.place import StoreError
from .inventory import Vanished, of_manifest
from .places import accounts_at, keys


class RemoteSets:
    """The sets in `place`. Raises StoreError or BackupError if the newest set of an account cannot be read.

    `newest`: the backups in these sets. `warnings`: about older sets that were needed, and cannot be read.
    """

    def __init__(self, params: t.Mapping[str, t.Any]) -> None:
        self._store, accounts = accounts_at(params["place"], params)
        self._heads, self._keys = dict(accounts), keys(params)
        opened = {directory: self._open(directory, heads[-1].name) for directory, heads in accounts}
        self._about = {directory: one.about for directory, one in opened.items()}
        self._sets = {(directory, heads[-1].name): _by_stream(opened[directory]) for directory, heads in accounts}
        self.newest = [
            of_manifest(manifest, path, account_of(directory))
            for directory, one in opened.items()
            for path, manifest in one.manifests.items()
        ]
        self.warnings: list[Note] = []

    def _open(self, directory: str, name: str) -> Documents:
        return documents(Source(self._store, directory, read_set(self._store, directory, name), self._keys))

    def _backup(self, directory: str, name: str, stream: str, merges: Merges | None = None) -> KnownBackup | None:
        if (directory, name) not in self._sets:
            try:
                self._sets[directory, name] = _by_stream(self._open(directory, name))
            except (StoreError, BackupError) as exc:
                self._sets[directory, name] = {}
                self.warnings.append(
                    Note(
                        "repository_damaged",
                        f"place: {self._store.place}/{directory}/{name} cannot be used: {exc}",
                        cause="set_unusable",
                    )
                )
        found = self._sets[directory, name].get(stream)
        return of_manifest(*found, account_of(directory), merges) if found else None

    def merges(self, directory: str, stream: str) -> list[MergeRecord]:
        """The merge log of a stream. `directory`: that of its account."""
        return read_if_possible(PublicRecords(self._store, directory), stream)

    def vanished(self, accounts: t.Mapping[str, str]) -> Vanished:
        """The streams that the newest sets list as vanished. `accounts` maps ids to names."""
        known: list[KnownBackup] = []
        given_up: list[Accepted] = []
        for directory, about in self._about.items():
            for stream, gone in about.vanished.items():
                if gone.given_up:
                    account = accounts.get(about.account, about.account_name or about.account)
                    given_up.append(Accepted(account, stream, until=parse_ns(gone.given_up) / 1e9))
                    continue
                merges = self.merges(directory, stream)
                known.extend(filter(None, (self._backup(directory, name, stream, merges) for name in gone.sets)))
        return Vanished(tuple(known), tuple(given_up), ())

    def older(
        self, accounts: t.Mapping[str, str], key: Key, test: t.Callable[[State], bool], since: float
    ) -> Earlier | None:
        """The newest backup of a stream that passes a test, in all sets since a time."""
        account, stream = key
        for directory, about in self._about.items():
            if account not in (account_of(directory), about.account, accounts.get(about.account)):
                continue
            for head in reversed(self._heads[directory]):
                known = (
                    self._backup(directory, head.name, stream) if parse_ns(head.finished_at) >= since * 1e9 else None
                )
                found = dataclasses.replace(known, account=account).earlier() if known else None
                if found and test(found.state):
                    return found
        return None


def _by_stream(opened: Documents) -> dict[str, tuple[Manifest, str]]:
    return {one.stream: (one, path) for path, one in opened.manifests.items()}
