# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What only S3 has: objects that nobody can delete until a date, and the earlier versions of objects.

The library boto3 does the work, because obstore knows neither. L(CloudStore) does everything else.
"""

from __future__ import annotations

import base64
import datetime
import hashlib
import typing as t
from concurrent.futures import ThreadPoolExecutor

from .cloud import CloudStore
from .errors import MissingObjectError, MissingStoreLibraryError, NotLockedError, StoreError
from .explain import explained, explained_code
from .place import Login, Place, profile_keys
from .store import Store, Stored

_PARALLEL = 16


def _client(place: Place, login: Login) -> t.Any:
    if place.scheme != "s3":
        raise StoreError(
            f"{place}: only S3 buckets have locks and versions that this module can use. Use an address that begins"
            " with s3://.",
            error="invalid_options",
        )
    try:
        import boto3  # noqa: PLC0415  it loads slowly, and most runs need no locks
        from botocore.config import Config  # noqa: PLC0415
    except ImportError:
        raise MissingStoreLibraryError("boto3") from None
    keys = profile_keys(login) if login.profile else {}
    client = boto3.client(
        "s3",
        endpoint_url=login.endpoint or None,
        verify=login.ca_cert or None,
        region_name=login.region or keys.get("region") or ("us-east-1" if login.endpoint else None),
        aws_access_key_id=login.access_key or keys.get("access_key_id"),
        aws_secret_access_key=login.secret_key or keys.get("secret_access_key"),
        aws_session_token=login.session_token or keys.get("session_token"),
        config=Config(
            connect_timeout=10,
            read_timeout=60,
            retries={"max_attempts": 6, "mode": "standard"},
            max_pool_connections=_PARALLEL,
            s3={"addressing_style": "path" if login.path_style or login.endpoint else "auto"},
        ),
    )
    client.meta.events.register("before-call.s3.PutObjectRetention", _add_md5)
    return client


def _add_md5(params: dict[str, t.Any], **_more: t.Any) -> None:
    """Add the checksum that S3 servers such as MinIO before 2025 want. The library sends newer ones only."""
    digest = hashlib.md5(params["body"], usedforsecurity=False).digest()
    params["headers"]["Content-MD5"] = base64.b64encode(digest).decode()


class _S3:
    """The requests that both classes below send."""

    def __init__(self, place: Place, login: Login) -> None:
        self._place = place
        self._client = _client(place, login)

    def full(self, key: str) -> str:
        """The key in the bucket."""
        return f"{self._place.prefix}/{key}" if self._place.prefix else key

    def do(self, work: str, **more: t.Any) -> t.Any:
        """Call a method of the client. Raises StoreError."""
        from botocore.exceptions import BotoCoreError, ClientError  # noqa: PLC0415

        try:
            return getattr(self._client, work)(Bucket=self._place.bucket, **more)
        except ClientError as exc:
            raise explained_code(exc.response["Error"].get("Code", ""), self._place) from None
        except BotoCoreError as exc:
            raise explained(exc, self._place) from None


class Locks(_S3):
    """Locks objects until a date. Before it, nobody can delete them for good.

    C(compliance): not even the owner of the bucket. Otherwise a user with a special permission can.
    """

    def __init__(self, place: Place, login: Login, *, days: float = 0, compliance: bool = False) -> None:
        super().__init__(place, login)
        self._mode = "COMPLIANCE" if compliance else "GOVERNANCE"
        self.now = datetime.datetime.now(datetime.timezone.utc).replace(microsecond=0)
        self.until = self.now + datetime.timedelta(days=days)

    def require(self) -> None:
        """Raise StoreError unless the bucket can lock objects. Such a bucket also keeps versions."""
        self.do("get_object_lock_configuration")

    def hold(self, keys: t.Iterable[str]) -> None:
        """Lock objects, or prolong their locks."""
        with ThreadPoolExecutor(_PARALLEL) as pool:
            list(pool.map(self._hold, keys))

    def _hold(self, key: str) -> None:
        try:
            retention = {"Mode": self._mode, "RetainUntilDate": self.until}
            self.do("put_object_retention", Key=self.full(key), Retention=retention)
        except StoreError:
            # No lock can be made shorter. That is fine if this one is long enough.
            if self.locked_until(key) < self.until:
                raise

    def locked_until(self, key: str) -> datetime.datetime:
        """When the lock of an object ends, a moment in the past if it has none."""
        try:
            found = self.do("get_object_retention", Key=self.full(key))["Retention"]["RetainUntilDate"]
            return t.cast("datetime.datetime", found)
        except NotLockedError:
            return datetime.datetime.min.replace(tzinfo=datetime.timezone.utc)


class Past(CloudStore):
    """A place as it was at a moment: what was deleted or overwritten later is there. It refuses to write."""

    def __init__(self, place: Place, login: Login, moment: datetime.datetime) -> None:
        self._s3 = _S3(place, login)
        self._moment = moment
        self._versions: dict[str, tuple[str, int]] = {}
        super().__init__(place, login)

    def put(self, _key: str, _chunks: t.Iterable[bytes], _size: int) -> None:
        raise StoreError(f"{self.place}: the past cannot be changed.")

    def list(self, prefix: str) -> t.Iterator[Stored]:
        return self._look(self._s3.full(f"{prefix}/" if prefix else ""))

    def folders(self) -> t.Iterable[str]:
        # The bucket's own list lacks a folder whose objects were all deleted.
        return Store.folders(self)

    def size(self, key: str) -> int:
        return self._version(key)[1]

    def _options(self, key: str) -> dict[str, t.Any]:
        return {"version": self._version(key)[0]}

    def _version(self, key: str) -> tuple[str, int]:
        if key not in self._versions and not any(one.key == key for one in self._look(self._s3.full(key))):
            raise MissingObjectError(f"{self.place} had no object {key}.")
        return self._versions[key]

    def _look(self, start: str) -> t.Iterator[Stored]:
        """The objects of that moment whose keys in the bucket begin with C(start)."""
        newest: dict[str, t.Any] = {}
        more: dict[str, str] = {}
        cut = len(self._s3.full(""))
        while True:
            page = self._s3.do("list_object_versions", Prefix=start, **more)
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
