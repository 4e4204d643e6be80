# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Object stores of clouds, S3 servers, and directories. The library obstore does the work."""

from __future__ import annotations

import contextlib
import datetime
import functools
import os
import secrets
import threading
import typing as t
from concurrent.futures import ThreadPoolExecutor

from .._base.files import SECRET, plain_path
from .._base.lookup import exists, is_regular
from . import directory
from .explain import explained
from .place import (
    Login,
    MissingObjectError,
    MissingStoreLibraryError,
    Place,
    StoreError,
    TransientError,
    UnsupportedError,
    certificate,
)
from .renewal import Renewing
from .s3 import ENDPOINT_VARIABLES, PARALLEL, S3, addressing
from .store import BRIEF, DOCUMENT, MIB, NO_RANGES, REPLACEMENT, RETRIES, Store, Stored
from .watchdog import Watchdog, watched

try:
    import obstore
    from obstore import store as clients
except ImportError:
    obstore = None

# S3 takes no smaller parts, and at most 10,000 of an object.
_PART = 5 * MIB
_PARTS = 9000
_SMALL = 4 * MIB
_RANGE, _PIECE = 32 * MIB, MIB
# How the variables begin that choose a login.
_AWS_LOGIN = ("AWS_ACCESS_KEY", "AWS_SECRET", "AWS_SESSION_TOKEN", "AWS_TOKEN", "AWS_SKIP_SIGNATURE")
_GOOGLE_LOGIN = ("GOOGLE_SERVICE_ACCOUNT", "SERVICE_ACCOUNT", "GOOGLE_BEARER_TOKEN", "GOOGLE_SKIP_SIGNATURE")
_AZURE_LOGIN = (
    *("AZURE_STORAGE_TOKEN", "AZURE_STORAGE_SAS", "AZURE_STORAGE_USE_EMULATOR"),
    *("AZURE_FABRIC", "AZURE_SKIP_SIGNATURE"),
)
# A part must arrive in this time, so that a store that stalls for half a minute fails no backup.
_REQUEST = datetime.timedelta(minutes=3)
_DOWNLOAD = datetime.timedelta(days=7)
# The library sets retries and timeouts per client. So there is one that never retries, and one for long downloads.
_Kind = t.Literal["usual", "once", "download"]
# The user metadata that identifies a multipart upload.
_UPLOAD = "upload"
_ENVIRONMENT = threading.Lock()
_BACKOFF = {
    "init_backoff": datetime.timedelta(seconds=0.5),
    "max_backoff": datetime.timedelta(seconds=8),
    "base": 2,
}


class CloudStore(Store):
    """A bucket or a directory."""

    def __init__(self, place: Place, login: Login, *, brief: bool = False) -> None:
        if obstore is None:
            raise MissingStoreLibraryError("obstore")
        super().__init__(place)
        if place.scheme in ("s3", "gs"):
            self.conditional = None  # many products implement these APIs in part
        self._brief, self.block_size = brief, 1
        self._s3: S3 | None = None
        self._clients = Renewing(functools.partial(self._connect, login))
        self._clients.get()

    def _connect(self, login: Login) -> t.Callable[[_Kind], t.Any]:
        """Log in. Returns a function that gives the library's client of each kind."""
        s3 = S3(self.place, login) if self.place.scheme == "s3" else None
        opened: dict[_Kind, t.Any] = {}

        def client(kind: _Kind) -> t.Any:
            if kind not in opened:
                with directory.reading(self.place):
                    # A directory appears with its first file, and is empty until then.
                    if self.place.scheme == "file" and not exists(self.place.prefix):
                        return clients.MemoryStore()
                try:
                    opened[kind] = _client(self.place, login, s3, self._brief, kind)
                except StoreError:
                    raise
                except Exception as exc:  # the library raises many kinds
                    raise explained(exc, self.place) from None
            return opened[kind]

        client("usual")
        self._s3 = s3
        return client

    def _key(self, key: str) -> str:
        return f"{self.place.prefix}/{key}" if self.place.bucket and self.place.prefix else key

    def limit_silence(self, seconds: float, key: str) -> t.ContextManager[None]:
        def probe() -> None:
            try:
                self._request(key, obstore.head, self._clients.get()("once"), self._key(key))
            except TransientError as exc:
                # The library's retries outlast the watchdog, so only this attempt shows the cause.
                watchdog.cause = exc.message
                self._request(key, obstore.head, self._clients.get()("usual"), self._key(key))

        watchdog = Watchdog(self.place, seconds, probe)
        return watchdog.watching()

    def _do(
        self,
        key: str,
        work: t.Callable[..., t.Any],
        *args: t.Any,
        kind: _Kind = "usual",
        repeat: bool = True,
        **more: t.Any,
    ) -> t.Any:
        """Call `work` with a client. `repeat` must be false if it consumes an iterator."""

        def request(client: t.Callable[[_Kind], t.Any]) -> t.Any:
            return self._request(key, work, client(kind), *args, **more)

        return watched(self.place, lambda: self._clients.call(request, repeat=repeat and not self._brief))

    def _request(self, key: str, work: t.Callable[..., t.Any], *args: t.Any, **more: t.Any) -> t.Any:
        try:
            return work(*args, **more)
        except (obstore.exceptions.BaseError, OSError) as exc:
            if self.place.scheme == "file":
                directory.require_readable(self.place, key)
            raise explained(exc, self.place, key) from None

    def put(self, key: str, chunks: t.Iterable[bytes], size: int) -> None:
        if self.place.scheme == "file":  # the library syncs nothing
            directory.write(self.place, key, chunks, replace=True)
        elif self._is_archived(key):
            # Azure refuses to overwrite such a blob. It is deleted only when its replacement is complete.
            self._upload(key + REPLACEMENT, chunks, size)
            self.delete([key])
            self._do(key, obstore.rename, self._key(key + REPLACEMENT), self._key(key))
        else:
            self._upload(key, chunks, size)

    def _upload(self, key: str, chunks: t.Iterable[bytes], size: int) -> None:
        if size <= _SMALL:
            self._do(key, obstore.put, self._key(key), b"".join(chunks))
            return
        token = secrets.token_hex(16)
        options = {"chunk_size": max(_PART, size // _PARTS + 1), "max_concurrency": 3, "attributes": {_UPLOAD: token}}
        try:
            self._do(key, functools.partial(obstore.put, **options), self._key(key), iter(chunks), repeat=False)
        except (MissingObjectError, TransientError):
            # The library repeats a completion whose response was lost, and the store no longer knows that upload.
            # Name and size prove nothing, because this upload may replace a damaged object.
            with contextlib.suppress(StoreError):
                found = self._do(key, obstore.get, self._key(key), options={"head": True}, kind="once")
                if found.attributes.get(_UPLOAD) == token:
                    return
            raise

    def _create(self, key: str, content: bytes) -> bool:
        replace = self.conditional is False
        if self.place.scheme == "file":
            return directory.write(self.place, key, [content], replace=replace)

        def create(client: t.Any) -> bool:
            try:
                obstore.put(client, self._key(key), content, mode=None if replace else "create", use_multipart=False)
            except (obstore.exceptions.AlreadyExistsError, obstore.exceptions.PreconditionError) as exc:
                # The library raises the first for every HTTP 409, and can raise the second for Azure's 412.
                if "409 Conflict" in str(exc) and "BlobAlreadyExists" not in str(exc):
                    raise
                return False
            return True

        # The library would retry "501 Not Implemented", and a late retry without a condition could overwrite a rival.
        return bool(self._do(key, create, kind="once"))

    def size(self, key: str) -> int:
        return int(self._do(key, obstore.head, self._key(key))["size"])

    def _options(self, _key: str) -> dict[str, t.Any]:
        """What else to say when an object is read."""
        return {}

    def read(self, key: str) -> bytes:
        found = self._do(key, obstore.get, self._key(key), options=self._options(key))
        if found.meta["size"] > DOCUMENT:
            return super().read(key)  # which refuses it
        return bytes(self._do(key, lambda _store: found.bytes(), repeat=False))

    def chunks(self, key: str, size: int) -> t.Iterator[bytes]:
        return self.part(key, range(size))

    def part(self, key: str, span: range) -> t.Iterator[bytes]:
        at, size = span.start, span.stop
        while at < size:
            began = at
            try:
                for piece in self._range(key, at, size):
                    at += len(piece)
                    yield piece
            except StoreError as exc:
                # The library repeats a request, but soon gives up on one that breaks off in its body.
                if at == began or exc.error == "backup_invalid":
                    raise

    def _range(self, key: str, start: int, size: int) -> t.Iterator[bytes]:
        """Small pieces of one long answer. Large ones would cost more time for their memory than for their transfer."""
        found, at, end = self._download(key, start, size)
        if found.meta["size"] < size:
            text = f"{self.place}: {key} is damaged: it ends at byte {found.meta['size']} of {size}."
            raise StoreError(text, error="backup_invalid")
        pieces = iter(found.stream(_PIECE))
        while piece := self._do(key, lambda _store: next(pieces, b""), repeat=False):
            if wanted := bytes(piece)[max(0, start - at) : end - at]:
                yield wanted
            at += len(piece)
            if at > end:
                return
        if at < end:
            raise StoreError(f"{self.place}: the download of {key} was interrupted. Run again.")

    def _download(self, key: str, start: int, size: int) -> tuple[t.Any, int, int]:
        """A response that includes the byte `start`, the offset of its first byte, and up to where to use it."""
        options, end = self._options(key), min(start + _RANGE, size)
        if self.block_size != NO_RANGES:
            with contextlib.suppress(UnsupportedError):
                found = self._do(key, obstore.get, self._key(key), options={**options, "range": (start, end)})
                return found, start, end
            self.block_size = NO_RANGES  # rclone responds with 200, which the library rejects
        return self._do(key, obstore.get, self._key(key), options=options, kind="download"), 0, size

    def list(self, prefix: str) -> t.Iterator[Stored]:
        cut = len(self._key(""))
        where = self._key(prefix).rstrip("/") or None

        def begin(client: t.Any) -> tuple[t.Any, t.Any]:
            pages = iter(obstore.list(client, where))
            return pages, next(pages, None)

        pages, page = self._do(prefix, begin)
        while page is not None:
            for one in page:
                # The tag of a file has the number of its inode, which shares do not keep from mount to mount.
                tag = one["last_modified"].isoformat() if self.place.scheme == "file" else one["e_tag"]
                yield Stored(one["path"][cut:], one["size"], one["last_modified"], tag or "")
            page = self._do(prefix, lambda _store: next(pages, None), repeat=False)

    def require_lasting(self) -> None:
        if self.place.scheme == "file":
            directory.require_lasting(self.place)

    def archived(self, prefix: str) -> t.Iterable[str]:
        return self._s3.archived(prefix) if self._s3 else ()

    def archived_among(self, keys: t.Sequence[str]) -> t.Iterable[str]:
        if self.place.scheme != "az":
            return ()
        with ThreadPoolExecutor(PARALLEL) as pool:
            return [key for key, archived in zip(keys, pool.map(self._is_archived, keys)) if archived]

    def _is_archived(self, key: str) -> bool:
        """Whether this is an Azure blob in the archive tier. The library does not list tiers, so this reads a byte."""
        if self.place.scheme != "az":
            return False
        try:
            self._do(key, obstore.get_range, self._key(key), start=0, end=1)
        except StoreError as exc:
            if exc.error == "store_unreachable":
                raise
            return exc.error == "store_archived"
        return False

    def folders(self) -> t.Iterable[str]:
        found = self._do("", obstore.list_with_delimiter, self._key("").rstrip("/") or None)
        return [name.rpartition("/")[2] for name in found["common_prefixes"]]

    def clear(self, prefix: str, is_own: t.Callable[[str], bool], older: datetime.timedelta) -> None:
        if self.place.scheme == "file":
            directory.clear(self.place, prefix, is_own, older)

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


@contextlib.contextmanager
def _hidden(*beginnings: str) -> t.Iterator[None]:
    """Hide variables of the environment. The library lets some of them win over its options."""
    with _ENVIRONMENT:
        saved = {name: os.environ.pop(name) for name in list(os.environ) if name.startswith(beginnings)}
        try:
            yield
        finally:
            os.environ.update(saved)


def _client(place: Place, login: Login, s3: S3 | None, brief: bool, kind: _Kind) -> t.Any:
    if place.scheme == "file":
        return clients.LocalStore(place.prefix, automatic_cleanup=True)
    # The last retry can begin when the time for retries ends.
    request, retries = (BRIEF / 2, BRIEF / 2) if brief else (_REQUEST, RETRIES)
    options: dict[str, t.Any] = {"timeout": request, "connect_timeout": datetime.timedelta(seconds=10)}
    if kind == "download" and not brief:
        options.update(timeout=_DOWNLOAD, read_timeout=request)
    if login.ca_cert:
        options["root_certificate"] = certificate(login)
    settings = s3.settings() if s3 else {"endpoint": login.endpoint}
    if settings["endpoint"].startswith("http://"):
        options["allow_http"] = True
    retry = {"max_retries": 0 if kind == "once" else 6, "backoff": _BACKOFF, "retry_timeout": retries}
    more: dict[str, t.Any] = {"client_options": options, "retry_config": retry}
    if place.scheme == "gs":
        credentials = login.nats.get("credentials")
        if credentials and is_regular(credentials, follow=True):
            credentials = plain_path(credentials, SECRET)
        with _hidden(*(_GOOGLE_LOGIN if credentials else ())):
            google = _given(base_url=login.endpoint, application_credentials=credentials)
            return clients.GCSStore(place.bucket, config=google, **more)
    if place.scheme == "az":
        account = _given(account_name=login.access_key, account_key=login.secret_key, endpoint=login.endpoint)
        with _hidden(*(_AZURE_LOGIN if login.access_key else ())):
            return clients.AzureStore(place.bucket, config=account, **more)
    provider = settings.pop("credential_provider", None)
    config = {**_given(**settings), "checksum_algorithm": "SHA256"}
    config.update(addressing(place.bucket, settings["region"], settings["endpoint"], path_style=login.path_style))
    with _hidden(*ENDPOINT_VARIABLES, *(_AWS_LOGIN if provider or settings["access_key_id"] else ())):
        return clients.S3Store(place.bucket, config=config, credential_provider=provider, **more)


def _given(**options: t.Any) -> t.Any:
    """Without the empty options, which come from the environment."""
    return {name: value for name, value in options.items() if value}
