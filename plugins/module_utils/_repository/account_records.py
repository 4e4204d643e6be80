# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The records about all accounts of a cluster: their JWTs, and those that backups do not cover.

Each change adds the file `.cluster/<kind>/<time>-<sha256>.json[.<keys>.age]`. Its name alone shows whether the next
run has anything new, because a backup job may have neither a private key nor the permission to read.
"""

from __future__ import annotations

import datetime
import hashlib
import itertools
import json
import re
import time
import typing as t

from .._base import shapes as s
from .._base.paths import CLUSTER_RECORDS
from .._store.age import decrypted
from .._store.place import LOST, StoreError, ignoring
from .._store.store import Store
from .._store.versions import Locks
from . import formats
from .local.retention import Keep, kept_by
from .local.set_file import SetFile
from .local.sets import BackupSet, is_set_name, set_name
from .records import DirectoryRecords, Records
from .remote.coding import sealed, suffix
from .remote.records import PublicRecords

#: By account ID: the JWT; and the name of each account that has streams, but no login.
JWTS, UNCOVERED = KINDS = ("jwts", "uncovered")
_NAME = re.compile(r"(\d{8}T\d{6}Z)-([0-9a-f]{64})\.json((?:\.[0-9a-f]{8}\.age)?)")
_CONTENT = s.record({"accounts": s.mapped(s.text)})


class Version(t.NamedTuple):
    """`time` has the format of a backup set's name."""

    time: str
    sha256: str
    suffix: str

    @property
    def name(self) -> str:
        return f"{self.time}-{self.sha256}.json{self.suffix}"


class AccountRecords:
    """The versions of one `kind` in a repository. Methods raise StoreError, BackupError and FileError."""

    def __init__(
        self,
        repository: str | Store,
        kind: str,
        identities: t.Callable[[], list[t.Any]] = list,
        recipients: t.Sequence[str] = (),
        locks: Locks | None = None,
    ) -> None:
        self._repository, self._kind = repository, kind
        self._identities, self._recipients, self._locks = identities, recipients, locks
        self._records: Records = (
            PublicRecords(repository, CLUSTER_RECORDS)
            if isinstance(repository, Store)
            else DirectoryRecords(f"{repository}/{CLUSTER_RECORDS}")
        )

    def versions(self) -> list[Version]:
        """The oldest first."""
        matches = map(_NAME.fullmatch, self._records.names(self._kind))
        return [Version(*one.groups()) for one in matches if one and is_set_name(one[1])]

    def read(self, version: Version) -> dict[str, str]:
        """The entries of a version, by account ID."""
        content = self._content(version)
        try:
            return dict(formats.read_note(content, _CONTENT, self._location(version))["accounts"])
        except ValueError:
            raise self._damaged(version) from None

    def newest(self) -> dict[str, str]:
        """The entries of the newest version; none without one."""
        return self.read(versions[-1]) if (versions := self.versions()) else {}

    def save(self, accounts: t.Mapping[str, str], *, check: bool, resend: bool = False) -> bool:
        """Make these entries the newest version. Returns whether that is a change."""
        content = json.dumps(s.stamped({"accounts": dict(accounts)}), indent=1, sort_keys=True).encode()
        versions = self.versions()
        if not (accounts or versions):
            return False
        name = set_name(datetime.datetime.now(datetime.timezone.utc), [one.time for one in versions])
        new = Version(name, hashlib.sha256(content).hexdigest(), suffix(self._recipients))
        if versions and (same := new._replace(time=versions[-1].time)) in versions:
            new = same
        changed = resend or new not in versions or self._is_damaged(new)
        if changed and not check:
            self._write(new, content)
        if self._locks and not check:
            self._locks.hold([self._key(new)], lambda _keys: self._write(new, content))
        return changed

    def prune(self, keep: Keep, *, check: bool) -> int:
        """Apply retention rules, and return the number of deleted versions. The newest one always stays."""
        versions, now = self.versions(), datetime.datetime.now(datetime.timezone.utc)
        # Overlapping runs, such as those of shards, can each write the same change. It counts once.
        changes = [list(same) for _key, same in itertools.groupby(versions, lambda one: (one.sha256, one.suffix))]
        # A change is the current backup until the next one appears, so its age counts from then.
        ends = [*(same[0].time for same in changes[1:]), set_name(now, [one.time for one in versions])]
        sets = [BackupSet(same[0].name, "", SetFile("", end, True, {})) for same, end in zip(changes, ends)]
        rules = kept_by(sets, keep, now)
        expired = [one for same in changes[:-1] if not rules[same[0].name] for one in same if not self._is_locked(one)]
        if not expired or self._is_damaged(versions[-1]):
            return 0
        for one in () if check else expired:
            self._delete(one)
        return len(expired)

    def rekey(self, *, check: bool) -> int:
        """Encrypt all versions for the recipients. Returns their number; those of other keys stay as they are."""
        done, wanted = 0, suffix(self._recipients)
        for old in (one for one in self.versions() if one.suffix != wanted):
            with ignoring("wrong_key", *LOST):
                content = self._content(old)
                done += 1
                if not check:
                    self._write(old._replace(suffix=wanted), content)
                    self._delete(old)
        return done

    def _key(self, version: Version) -> str:
        return f"{CLUSTER_RECORDS}/{self._kind}/{version.name}"

    def _location(self, version: Version) -> str:
        return self._records.location(self._kind, version.name)

    def _content(self, version: Version) -> bytes:
        if version.suffix and not self._identities():
            raise StoreError(f"{self._location(version)} is encrypted. Set identity_file.", error="wrong_key")
        content = self._records.read(self._kind, version.name) or b""
        try:
            content = b"".join(decrypted([content], self._identities())) if version.suffix else content
        except StoreError as exc:
            if exc.error not in LOST:
                raise StoreError(f"Cannot decrypt {self._location(version)}. {exc.message}", error=exc.error) from None
        if hashlib.sha256(content).hexdigest() != version.sha256:
            raise self._damaged(version)
        return content

    def _damaged(self, version: Version) -> StoreError:
        return StoreError(
            f"{self._location(version)} is damaged. If the cluster is intact, delete it and run a backup. Otherwise "
            "use another copy of the repository.",
            error="backup_invalid",
        )

    def _is_damaged(self, version: Version) -> bool:
        """As far as this run may read it."""
        try:
            self._content(version)
        except StoreError as exc:
            if exc.error not in (*LOST, "store_archived", "wrong_key", "store_denied"):
                raise
            return exc.error in (*LOST, "store_archived")
        return False

    def _is_locked(self, version: Version) -> bool:
        return self._locks is not None and self._locks.locked_until(self._key(version)).timestamp() > time.time()

    def _write(self, version: Version, content: bytes) -> None:
        self._records.write(self._kind, version.name, b"".join(sealed([content], self._recipients)))

    def _delete(self, version: Version) -> None:
        if isinstance(self._repository, Store):
            self._repository.delete([self._key(version)])  # its records would leave an empty object
        else:
            self._records.delete(self._kind, version.name)
