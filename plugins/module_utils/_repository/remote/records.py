# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Records in an object store. An empty object is a deleted record, because a backup job may not delete objects."""

from __future__ import annotations

import functools
import hashlib
import json
import re
import typing as t

from ..._base.paths import CLUSTER_RECORDS
from ..._store.age import decrypted
from ..._store.place import MissingObjectError, StoreError, ignoring
from ..._store.store import Store
from ..records import Records
from .coding import sealed, suffix
from .layout import is_own
from .parallel import read_each

_KEYS = re.compile(rb"\.[0-9a-f]{8}\.age\n")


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

    def names(self, folder: str) -> list[str]:
        return sorted(one.key.rpartition("/")[2] for one in self._store.list(f"{self._prefix}/{folder}") if one.size)

    def read_all(self, folder: str) -> dict[str, bytes]:
        return read_each(functools.partial(self.read, folder), self.names(folder))

    def write(self, folder: str, name: str, content: bytes) -> None:
        self._store.put(f"{self._prefix}/{folder}/{name}", [content], len(content))

    def delete(self, folder: str, name: str) -> None:
        if self.read(folder, name) is not None:
            self.write(folder, name, b"")


class LoadedRecords(PublicRecords):
    """One folder as it is now. Reading it later sends no request."""

    def __init__(self, store: Store, prefix: str, folder: str) -> None:
        super().__init__(store, prefix)
        self._loaded = {folder: PublicRecords(store, prefix).read_all(folder)}

    def names(self, folder: str) -> list[str]:
        return list(self._loaded[folder])

    def read(self, folder: str, name: str) -> bytes | None:
        return self._loaded[folder].get(name)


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

    def names(self, folder: str) -> list[str]:
        return list(self.read_all(folder))

    def read_all(self, folder: str) -> dict[str, bytes]:
        return dict(sorted(self._open(folder, *one) for one in self._objects.read_all(_hash(folder)).items()))

    def write(self, folder: str, name: str, content: bytes) -> None:
        named = json.dumps(name).encode() + b"\n" + content
        self._objects.write(_hash(folder), _hash(name), _seal(named, self._recipients()))

    def delete(self, folder: str, name: str) -> None:
        self._objects.delete(_hash(folder), _hash(name))

    def _open(self, folder: str, key: str, stored: bytes) -> tuple[str, bytes]:
        where = self._objects.location(_hash(folder), key)
        line, _newline, content = _unseal(stored, self._identities, where).partition(b"\n")
        try:
            name = json.loads(line)
        except (ValueError, RecursionError):
            name = None
        if not isinstance(name, str) or _hash(name) != key:
            raise StoreError(
                f"Record {where} ({folder}) is damaged. Restore an earlier version of the object, or delete it.",
                error="backup_invalid",
            )
        return name, content


def _seal(content: bytes, recipients: t.Sequence[str]) -> bytes:
    """An age file does not name its recipients, so a line with their digest precedes it."""
    return b"".join((f"{suffix(recipients)}\n".encode(), *sealed([content], recipients))) if recipients else content


def _unseal(stored: bytes, identities: t.Callable[[], list[t.Any]], where: str) -> bytes:
    if not (line := _KEYS.match(stored)):
        return stored
    if not (keys := identities()):
        raise StoreError(f"Record {where} is encrypted. Set identity_file.", error="wrong_key")
    try:
        return b"".join(decrypted([stored[line.end() :]], keys))
    except StoreError as exc:
        raise StoreError(f"Cannot decrypt record {where}. {exc.message}", error=exc.error) from None


def rekey_records(
    store: Store, account: str, recipients: t.Sequence[str], identities: list[t.Any], *, check: bool = False
) -> tuple[int, list[StoreError]]:
    """Encrypt the private records of an account and of its cluster for `recipients`.

    Returns their number, and an error for each record of the account that `identities` do not open.
    """
    done, failures = [], []

    def rekey(prefix: str) -> None:
        for key in [one.key for one in store.list(f"{prefix}/records") if one.size and is_own(one.key)]:
            stored = store.read(key)
            if not stored or stored.startswith(suffix(recipients).encode()):
                continue
            try:
                content = _seal(_unseal(stored, lambda: identities, f"{store.place}/{key}"), recipients)
            except StoreError as exc:
                if prefix == account:  # those of the cluster can have the keys of another account
                    failures.append(
                        StoreError(f"A record is still encrypted for its old keys. {exc.message}", error=exc.error)
                    )
                continue
            done.append(key)
            if not check:
                store.put(key, [content], len(content))

    rekey(account)
    # Safety backups have no metadata recipients, and the cluster state must keep its own.
    if "/" not in account:
        with ignoring("store_denied"):  # a user can be confined to one account
            rekey(CLUSTER_RECORDS)
    return len(done), failures


def record_key(prefix: str, folder: str, name: str) -> str:
    """The object of a private record."""
    return f"{prefix}/records/{_hash(folder)}/{_hash(name)}"


def _hash(text: str) -> str:
    return hashlib.sha256(json.dumps(text).encode()).hexdigest()[:32]
