# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Object stores of clouds, S3 servers, and directories. The library obstore does the work."""

from __future__ import annotations

import contextlib
import datetime
import os
import re
import time
import typing as t
from concurrent.futures import ThreadPoolExecutor

from .._files.trees import remove_path
from .errors import MissingObjectError, MissingStoreLibraryError, StoreError
from .explain import explained
from .place import Login, Place, certificate, profile_keys
from .store import BRIEF, DOCUMENT, MIB, Store, Stored

try:
    import obstore
    from obstore import store as clients
except ImportError:
    obstore = None

# S3 takes no smaller parts, and at most 10,000 of an object.
_PART = 5 * MIB
_PARTS = 9000
_SMALL = 4 * MIB
_READ = 4 * MIB
# How the library names a file in a directory before it is whole.
_PART_OF_FILE = re.compile(r"#\d+$")
# A part must arrive in this time, so that a store that stalls for half a minute fails no backup.
_REQUEST = datetime.timedelta(minutes=3)
_RETRIES = datetime.timedelta(minutes=2)
_BACKOFF = {
    "init_backoff": datetime.timedelta(seconds=0.5),
    "max_backoff": datetime.timedelta(seconds=8),
    "base": 2,
}


class CloudStore(Store):
    """A bucket or a directory."""

    def __init__(self, place: Place, login: Login, *, writes: bool = True, brief: bool = False) -> None:
        if obstore is None:
            raise MissingStoreLibraryError("obstore")
        super().__init__(place)
        try:
            self._store = _client(place, login, writes, brief)
        except StoreError:
            raise
        except Exception as exc:  # the library raises many kinds
            raise explained(exc, place) from None

    def _key(self, key: str) -> str:
        return f"{self.place.prefix}/{key}" if self.place.bucket and self.place.prefix else key

    def _do(self, key: str, work: t.Callable[..., t.Any], *args: t.Any, **more: t.Any) -> t.Any:
        try:
            return work(self._store, *args, **more)
        except obstore.exceptions.AlreadyExistsError:
            raise
        except (obstore.exceptions.BaseError, OSError) as exc:
            raise explained(exc, self.place, key) from None

    def put(self, key: str, chunks: t.Iterable[bytes], size: int) -> None:
        if size <= _SMALL:
            self._do(key, obstore.put, self._key(key), b"".join(chunks))
            return
        part = max(_PART, size // _PARTS + 1)
        self._do(key, obstore.put, self._key(key), iter(chunks), chunk_size=part, max_concurrency=3)

    def create(self, key: str, content: bytes) -> bool:
        try:
            self._do(key, obstore.put, self._key(key), content, mode="create")
        except obstore.exceptions.AlreadyExistsError:
            return False
        return True

    def size(self, key: str) -> int:
        return int(self._do(key, obstore.head, self._key(key))["size"])

    def _options(self, _key: str) -> dict[str, t.Any]:
        """What else to say when an object is read."""
        return {}

    def read(self, key: str) -> bytes:
        found = self._do(key, obstore.get, self._key(key), options=self._options(key))
        if found.meta["size"] > DOCUMENT:
            return super().read(key)  # which refuses it
        return bytes(self._do(key, lambda _store: found.bytes()))

    def chunks(self, key: str, size: int) -> t.Iterator[bytes]:
        def part(start: int) -> bytes:
            end = min(start + _READ, size)
            options = {**self._options(key), "range": (start, end)}
            found = bytes(self._do(key, lambda store: obstore.get(store, self._key(key), options=options).bytes()))
            if len(found) != end - start:
                raise StoreError(f"{self.place}: {key} ends at byte {start + len(found)} of {size}: it is damaged.")
            return found

        starts = range(0, size, _READ)
        if len(starts) < 2:
            yield from map(part, starts)
            return
        with ThreadPoolExecutor(1) as pool:
            coming = pool.submit(part, 0)
            for start in starts[1:]:
                found, coming = coming.result(), pool.submit(part, start)
                yield found  # The next part arrives while the caller works on this one.
            yield coming.result()

    def list(self, prefix: str) -> t.Iterator[Stored]:
        cut = len(self._key(""))
        where = self._key(prefix).rstrip("/") or None
        pages = self._do(prefix, lambda store: iter(obstore.list(store, where)))
        while True:
            page = self._do(prefix, lambda _store: next(pages, None))
            if page is None:
                return
            for one in page:
                yield Stored(one["path"][cut:], one["size"], one["last_modified"])

    def folders(self) -> t.Iterable[str]:
        found = self._do("", obstore.list_with_delimiter, self._key("").rstrip("/") or None)
        return [name.rpartition("/")[2] for name in found["common_prefixes"]]

    def clear(self, prefix: str, is_own: t.Callable[[str], bool], older: datetime.timedelta) -> None:
        if self.place.scheme == "file":
            _clear_directory(self.place.prefix, prefix, is_own, older)

    def delete(self, keys: t.Sequence[str]) -> None:
        names = [self._key(key) for key in keys]
        if not names:
            return
        try:
            self._do(names[0], obstore.delete, names)
        except MissingObjectError:  # all stores but S3 stop there
            for name in names:
                with contextlib.suppress(MissingObjectError):
                    self._do(name, obstore.delete, [name])


def _clear_directory(path: str, prefix: str, is_own: t.Callable[[str], bool], older: datetime.timedelta) -> None:
    """Remove the parts of files whose writer was killed so long ago. The library does not list them."""
    limit = time.time() - older.total_seconds()
    for folder, _folders, names in os.walk(os.path.join(path, prefix)):
        for name in names:
            part = os.path.join(folder, name)
            key, is_part = _PART_OF_FILE.subn("", os.path.relpath(part, path))
            with contextlib.suppress(FileNotFoundError):  # another run has removed or finished it
                if is_part and is_own(key) and os.lstat(part).st_mtime < limit:
                    remove_path(part)


def _client(place: Place, login: Login, writes: bool, brief: bool) -> t.Any:
    if place.scheme == "file" and not writes and not os.path.isdir(place.prefix):
        return clients.MemoryStore()  # as empty as a directory that does not exist
    if place.scheme == "file":
        os.umask(0o077)  # backups are for their owner only
        return clients.LocalStore(place.prefix, mkdir=True, automatic_cleanup=True)
    # The last retry can begin when the time for retries ends.
    request, retries = (BRIEF / 2, BRIEF / 2) if brief else (_REQUEST, _RETRIES)
    options: dict[str, t.Any] = {"timeout": request, "connect_timeout": datetime.timedelta(seconds=10)}
    if login.endpoint.startswith("http://"):
        options["allow_http"] = True
    if login.ca_cert:
        options["root_certificate"] = certificate(login)
    retry = {"max_retries": 6, "backoff": _BACKOFF, "retry_timeout": retries}
    more: dict[str, t.Any] = {"client_options": options, "retry_config": retry}
    if place.scheme == "gs":
        google = _given(base_url=login.endpoint, application_credentials=login.nats.get("credentials"))
        return clients.GCSStore(place.bucket, config=google, **more)
    keys = profile_keys(login) if login.profile else {}
    keys.update(_given(access_key_id=login.access_key, secret_access_key=login.secret_key))
    if place.scheme == "az":
        account = _given(account_name=keys.get("access_key_id"), account_key=keys.get("secret_access_key"))
        return clients.AzureStore(place.bucket, config={**account, **_given(endpoint=login.endpoint)}, **more)
    config: t.Any = {**keys, "checksum_algorithm": "SHA256"}
    config.update(_given(endpoint=login.endpoint, region=login.region, session_token=login.session_token))
    config["virtual_hosted_style_request"] = not (login.path_style or login.endpoint)
    return clients.S3Store(place.bucket, config=config, **more)


def _given(**options: t.Any) -> t.Any:
    """Without the empty options, which come from the environment."""
    return {name: value for name, value in options.items() if value}
