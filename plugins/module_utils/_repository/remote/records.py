# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Records in an object store. An empty object is a deleted record, because a backup job may not delete objects."""

from __future__ import annotations

import contextlib
import hashlib
import json
import typing as t
from concurrent.futures import ThreadPoolExecutor

from ..._base.paths import CLUSTER_RECORDS
from ..._store.age import decrypted
from ..._store.place import MissingObjectError, StoreError
from ..._store.store import Store
from ..records import Records
from .coding import sealed, suffix
from .layout import is_own

_AGE = b"age-encryption.org/"
_PARALLEL = 16


class PublicRecords(Records):
    """The objects `<prefix>/<folder>/<name>`."""

    def __init__(self, store: Store, prefix: str) -> None:
        self._store, self._prefix = store, prefix

    def location(self, folder: str, name: str) -> str:
        return f"{self._store.place}/{self._prefix}/{folder}/{name}"

    def read(self, folder: str, name: str) -> bytes | None:
        try:
            return self._store.read(f"{self._prefix}/{folder}/{name}") or None
        except MissingObjectError:
            return None

    def read_all(self, folder: str) -> dict[str, bytes]:
        listed = self._store.list(f"{self._prefix}/{folder}")
        names = sorted(one.key.rpartition("/")[2] for one in listed if one.size)
        with ThreadPoolExecutor(_PARALLEL) as pool:
            contents = pool.map(lambda name: self.read(folder, name), names)
            return {name: content for name, content in zip(names, contents) if content}

    def write(self, folder: str, name: str, content: bytes) -> None:
        self._store.put(f"{self._prefix}/{folder}/{name}", [content], len(content))

    def delete(self, folder: str, name: str) -> None:
        if self.read(folder, name) is not None:
            self.write(folder, name, b"")


class PrivateRecords(Records):
    """The objects `<prefix>/records/<hash of the folder>/<hash of the name>`. Their first line is the name.

    `recipients` and `identities` are called only when a record is written or has to be decrypted.
    """

    def __init__(
        self,
        store: Store,
        prefix: str,
        recipients: t.Callable[[], t.Sequence[str]],
        identities: t.Callable[[], list[t.Any]],
    ) -> None:
        self._objects = PublicRecords(store, f"{prefix}/records")
        self._recipients, self._identities = recipients, identities

    def location(self, folder: str, name: str) -> str:
        return self._objects.location(_hash(folder), _hash(name))

    def read(self, folder: str, name: str) -> bytes | None:
        stored = self._objects.read(_hash(folder), _hash(name))
        return None if stored is None else self._open(folder, _hash(name), stored)[1]

    def read_all(self, folder: str) -> dict[str, bytes]:
        return dict(sorted(self._open(folder, *one) for one in self._objects.read_all(_hash(folder)).items()))

    def write(self, folder: str, name: str, content: bytes) -> None:
        chunks = sealed([json.dumps(name).encode(), b"\n", content], self._recipients())
        self._objects.write(_hash(folder), _hash(name), b"".join(chunks))

    def delete(self, folder: str, name: str) -> None:
        self._objects.delete(_hash(folder), _hash(name))

    def _open(self, folder: str, key: str, stored: bytes) -> tuple[str, bytes]:
        where = self._objects.location(_hash(folder), key)
        if stored.startswith(_AGE):
            if not (identities := self._identities()):
                raise StoreError(f"The record {where} is encrypted. Set identity_file.", error="wrong_key")
            try:
                stored = b"".join(decrypted([stored], identities))
            except StoreError as exc:
                raise StoreError(f"Cannot open the record {where}. {exc.message}", error=exc.error) from None
        line, _newline, content = stored.partition(b"\n")
        try:
            name = json.loads(line)
        except (ValueError, RecursionError):
            name = None
        if not isinstance(name, str) or _hash(name) != key:
            raise StoreError(
                f"The record {where} ({folder}) is damaged. Restore an earlier version of the object, or delete it.",
                error="backup_invalid",
            )
        return name, content


def rekey_records(store: Store, account: str, recipients: t.Sequence[str], identities: list[t.Any]) -> None:
    """Encrypt for `recipients` those private records of an account and of its cluster that `identities` open."""
    _rekey(store, account, recipients, identities)
    if "/" in account:
        return  # Safety backups have no metadata recipients, and the cluster state must keep its own.
    try:
        _rekey(store, CLUSTER_RECORDS, recipients, identities)
    except StoreError as exc:
        if exc.error != "store_denied":  # a user can be confined to one account
            raise


def _rekey(store: Store, prefix: str, recipients: t.Sequence[str], identities: list[t.Any]) -> None:
    def listed() -> dict[str, str]:
        found = store.list(f"{prefix}/records")
        return {one.key: one.tag for one in found if one.size and is_own(one.key) and not one.key.endswith("/keys")}

    def state() -> bytes:
        return _hash(json.dumps([suffix(recipients), listed()], sort_keys=True)).encode()

    # An age file does not name its recipients. So an object notes for which records the work is done.
    notes, keys, skipped = PublicRecords(store, prefix), listed(), False
    if not keys or notes.read("records", "keys") == state():
        return
    for key in keys:
        content = store.read(key)
        with contextlib.suppress(StoreError):
            if identities and content.startswith(_AGE):
                content = b"".join(decrypted([content], identities))
        if content.startswith(_AGE):
            skipped = True
        elif content:
            store.put(key, sealed([content], recipients), len(content))
    if not skipped:
        notes.write("records", "keys", state())


def record_key(prefix: str, folder: str, name: str) -> str:
    """The object of a private record."""
    return f"{prefix}/records/{_hash(folder)}/{_hash(name)}"


def _hash(text: str) -> str:
    return hashlib.sha256(json.dumps(text).encode()).hexdigest()[:32]
