# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What only S3 has: objects that nobody can delete until a date, and the earlier versions of objects.

The library boto3 does the work, because obstore knows neither. `CloudStore` does everything else.
"""

from __future__ import annotations

import contextlib
import datetime
import email.utils
import time
import typing as t
from concurrent.futures import ThreadPoolExecutor

from .cloud import CloudStore
from .place import Login, MissingObjectError, NotLockedError, Place, StoreError, UnsupportedError
from .s3 import PARALLEL, S3
from .store import Store, Stored

_GOVERNANCE, _COMPLIANCE = "GOVERNANCE", "COMPLIANCE"


class Locks:
    """Locks objects until a date. Before it, nobody can delete them for good. Every method raises StoreError.

    `compliance`: not even the owner of the bucket. Otherwise a user with a special permission can.
    """

    def __init__(self, place: Place, login: Login, *, days: float = 0, compliance: bool = False) -> None:
        self._place = place
        self._s3 = S3(place, login)
        self._mode = _COMPLIANCE if compliance else _GOVERNANCE
        self._days = days
        self.now = datetime.datetime.now(datetime.timezone.utc).replace(microsecond=0)
        self._required = False
        self._at = time.monotonic()

    @property
    def until(self) -> datetime.datetime:
        """When the locks of this run end."""
        return self.now + datetime.timedelta(days=self._days)

    def require(self) -> None:
        """Refuse a bucket that cannot lock objects. Such a bucket also keeps versions."""
        if self._required:
            return
        answer = {}
        with contextlib.suppress(UnsupportedError):
            answer = self._s3.do("get_object_lock_configuration")
        # rclone responds with a listing, and would store each lock request in place of its object.
        if answer.get("ObjectLockConfiguration", {}).get("ObjectLockEnabled") != "Enabled":
            raise NotLockedError(
                f"{self._place} does not support Object Lock. Use another object store, or omit lock_days.",
                error="store_no_lock",
            )
        # A policy that limits the days counts them by the clock of the store.
        with contextlib.suppress(KeyError, TypeError, ValueError):
            self.now = email.utils.parsedate_to_datetime(answer["ResponseMetadata"]["HTTPHeaders"]["date"])
        self._required, self._at = True, time.monotonic()

    def advance(self) -> None:
        """Let later locks count from the present, in a run that goes on for long."""
        passed = int(time.monotonic() - self._at)
        self.now, self._at = self.now + datetime.timedelta(seconds=passed), self._at + passed

    def hold(self, keys: t.Iterable[str], write: t.Callable[[list[str]], None]) -> None:
        """Lock objects, or prolong their locks.

        S3 does not change the mode of a lock that runs. `write` must store such objects again, as new versions.
        """
        other = self.try_hold(list(keys))
        if other:
            write(other)
        if other and self.try_hold(other):
            raise StoreError(
                f"{self._place}: the bucket's default Object Lock mode is not {self._mode.lower()}, and S3 refuses to "
                "change an object's mode. Change lock_mode or the bucket's default retention.",
                error="store_no_lock",
            )

    def try_hold(self, keys: t.Sequence[str]) -> list[str]:
        """Lock objects. Returns those that a lock of the other mode keeps from getting this one."""
        with ThreadPoolExecutor(PARALLEL) as pool:
            return [key for key, held in zip(keys, pool.map(self._hold, keys)) if not held]

    def _hold(self, key: str) -> bool:
        try:
            retention = {"Mode": self._mode, "RetainUntilDate": self.until}
            self._s3.do("put_object_retention", Key=self._s3.full(key), Retention=retention)
        except StoreError as exc:
            mode, until = self._retention(key)
            # No lock can be made shorter. That is fine if this one is long enough, and as strong.
            if until >= self.until and mode in (self._mode, _COMPLIANCE):
                return True
            if until > self.now and mode != self._mode:
                return False
            if exc.error != "store_denied":
                raise
            raise StoreError(
                f"{self._place}: permission to set a {self._days:g}-day object lock was denied. Grant the user "
                "s3:PutObjectRetention. If a policy limits the retention period, raise that limit or lower lock_days.",
                error=exc.error,
            ) from None
        return True

    def _retention(self, key: str) -> tuple[str, datetime.datetime]:
        try:
            found = self._s3.do("get_object_retention", Key=self._s3.full(key))["Retention"]
            return found["Mode"], found["RetainUntilDate"]
        except (NotLockedError, UnsupportedError, KeyError):  # locked sets can be moved to any store
            return "", datetime.datetime.min.replace(tzinfo=datetime.timezone.utc)

    def locked_until(self, key: str) -> datetime.datetime:
        """When the lock of an object ends, a moment in the past if it has none."""
        return self._retention(key)[1]


class Past(CloudStore):
    """A place as it was at a moment: what was deleted or overwritten later is there. It refuses to write."""

    def __init__(self, place: Place, login: Login, moment: datetime.datetime) -> None:
        self._versioned = S3(place, login)
        self._moment = moment
        self._versions: dict[str, tuple[str, int]] = {}
        super().__init__(place, login)

    def put(self, _key: str, _chunks: t.Iterable[bytes], _size: int) -> None:
        raise StoreError(f"{self.place}: a repository opened with as_of is read-only.")

    def list(self, prefix: str) -> t.Iterator[Stored]:
        return self._look(self._versioned.full(f"{prefix}/" if prefix else ""))

    def folders(self) -> t.Iterable[str]:
        # The bucket's own list lacks a folder whose objects were all deleted.
        return Store.folders(self)

    def size(self, key: str) -> int:
        return self._version(key)[1]

    def _options(self, key: str) -> dict[str, t.Any]:
        return {"version": self._version(key)[0]}

    def _version(self, key: str) -> tuple[str, int]:
        if key not in self._versions and not any(one.key == key for one in self._look(self._versioned.full(key))):
            raise MissingObjectError(f"{self.place}: object {key} did not exist at the as_of time.")
        return self._versions[key]

    def _look(self, start: str) -> t.Iterator[Stored]:
        """The objects of that moment whose keys in the bucket begin with `start`."""
        newest: dict[str, t.Any] = {}
        more: dict[str, str] = {}
        cut = len(self._versioned.full(""))
        while True:
            try:
                page = self._versioned.do("list_object_versions", Prefix=start, **more)
            except UnsupportedError:
                raise UnsupportedError(self.place, "object versions", "Omit as_of") from None
            for one in [*page.get("Versions", ()), *page.get("DeleteMarkers", ())]:
                before = newest.get(one["Key"])
                if one["LastModified"] <= self._moment and (not before or before["LastModified"] < one["LastModified"]):
                    newest[one["Key"]] = one
            if not page.get("IsTruncated"):
                break
            more = {"KeyMarker": page["NextKeyMarker"], "VersionIdMarker": page["NextVersionIdMarker"]}
        for key, one in sorted(newest.items()):
            if "Size" in one:  # a marker that says that the object was deleted has none
                self._versions[key[cut:]] = (one["VersionId"], one["Size"])
                yield Stored(key[cut:], one["Size"], one["LastModified"])
