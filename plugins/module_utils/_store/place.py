# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A place for copies of backups: its address, and how to log in there."""

from __future__ import annotations

import dataclasses
import os
import pathlib
import re
import typing as t
import urllib.parse

from .._base.files import unreadable
from .._base.notes import Note
from .._base.paths import path_of_url
from .._base.pem import pem_path, pem_text

NATS = "nats-object"
SCHEMES = ("s3", "gs", "az", "file", NATS)
_URL = re.compile(r"([a-z][a-z0-9-]*)://([^/?#]*)(/[^?#]*)?")


@dataclasses.dataclass(frozen=True)
class Place:
    """`bucket` is empty for directories. `prefix` has no slash at its ends, except for directories.

    `written`: the path in the address of a directory. Notes know a place by it, also while its disk is away.
    """

    scheme: str
    bucket: str
    prefix: str
    written: str = dataclasses.field(default="", compare=False)

    def __str__(self) -> str:
        return f"{self.scheme}://{self.bucket}{'/' if self.bucket and self.prefix else ''}{self.written or self.prefix}"

    @property
    def doubts(self) -> tuple[Note, ...]:
        """A warning if the address can mean two directories that both exist."""
        path = pathlib.PurePath(self.prefix if self.written else "/")
        for one in (path, *path.parents):
            other = one.parent / urllib.parse.unquote(one.name)
            if other != one and os.path.isdir(other):
                text = (
                    f"{self} resolves to the existing directory {one}. If you meant {other}, write it without "
                    "percent-encoding."
                )
                return (Note("option_ambiguous", text, cause="percent_encoding"),)
        return ()


@dataclasses.dataclass(frozen=True)
class Login:
    """How to reach a store. Empty fields come from the environment of the store's own tools.

    `nats`: connection options for `nats-object://`. Nothing of them comes from the environment, because that is about
    the cluster that is backed up. `gs://` takes `credentials` as well.
    """

    endpoint: str = ""
    region: str = ""
    path_style: bool = False
    ca_cert: str = ""
    access_key: str = ""
    secret_key: str = dataclasses.field(default="", repr=False)
    session_token: str = dataclasses.field(default="", repr=False)
    profile: str = ""
    environment_fallback: bool = False
    nats: t.Mapping[str, t.Any] = dataclasses.field(default_factory=dict, repr=False)


def parse_place(text: str) -> Place:
    """The place with this address. The whole path of a directory is a place as well. Raises StoreError."""
    if text.startswith("/"):
        return Place("file", "", os.path.abspath(text))
    match = _URL.fullmatch(text.strip())
    if match is None or match[1] not in SCHEMES:
        raise StoreError(
            "The object store URL is invalid. Use s3://bucket/prefix, gs://bucket/prefix, az://container/prefix, "
            "nats-object://bucket/prefix or file:///directory, without a user name or password.",
            error="invalid_options",
        )
    scheme, bucket, path = match[1], match[2], match[3] or ""
    if "@" in bucket or ":" in bucket:
        raise StoreError(
            "The object store URL contains credentials or a port. Specify them in the store option instead.",
            error="invalid_options",
        )
    if scheme == "file":
        if bucket or not path.strip("/"):
            raise StoreError(
                f"{text} is not a valid directory URL. Use file:///directory, with three slashes.",
                error="invalid_options",
            )
        return Place(scheme, "", path_of_url(path.rstrip("/")), path.rstrip("/"))
    if not bucket:
        raise StoreError(f"{text} has no bucket name. Use {scheme}://bucket/prefix.", error="invalid_options")
    if scheme == NATS and not re.fullmatch(r"[A-Za-z0-9_-]+", bucket):
        raise StoreError(f"{bucket!r} is not a valid bucket name. Check the URL.", error="invalid_options")
    if any(part in ("", ".", "..") for part in path.strip("/").split("/")) and path.strip("/"):
        raise StoreError(
            f"{text} has an empty, '.' or '..' path segment. Use {scheme}://bucket/prefix.", error="invalid_options"
        )
    return Place(scheme, bucket, path.strip("/"))


def certificate(login: Login, *, as_path: bool = False) -> str:
    """The certificate of the store's authority, as its text or as a path. Raises StoreError."""
    try:
        return pem_path(login.ca_cert) if as_path else pem_text(login.ca_cert)
    except OSError as exc:
        raise StoreError(f"store.ca_cert {unreadable(exc, named=True)}", error="invalid_options") from None


# ------------------------------------------------------------
# What can go wrong with an object store. Every error carries a stable word; see docs/errors.md.


class StoreError(Exception):
    """A store cannot be used, or refused a request. `error` is the stable word."""

    def __init__(self, message: str, *, error: str = "store_failed") -> None:
        super().__init__(message)
        self.message = message
        self.error = error


class MissingObjectError(StoreError):
    """There is no object of this name."""

    def __init__(self, message: str) -> None:
        super().__init__(message, error="store_object_missing")


class TransientError(StoreError):
    """A request got no response, a server error or a conflict. It may have taken effect, and can be repeated."""


class UnsupportedError(StoreError):
    """The store does not implement a request, or one of its headers."""

    def __init__(self, place: Place, capability: str, remedy: str = "Use another object store") -> None:
        super().__init__(f"{place} does not support {capability}. {remedy}.", error="store_unsupported")


#: The errors for an object that is damaged or missing, while the store itself works.
LOST = ("backup_invalid", "store_object_missing")


class ignoring:  # noqa: N801 - like contextlib.suppress
    """Suppress a StoreError with one of these codes."""

    def __init__(self, *errors: str) -> None:
        self._errors = errors

    def __enter__(self) -> None:
        pass

    def __exit__(self, _kind: object, exc: BaseException | None, _traceback: object) -> bool:
        return isinstance(exc, StoreError) and exc.error in self._errors


class NotLockedError(StoreError):
    """The object, or the whole bucket, has no lock."""


class MissingStoreLibraryError(StoreError):
    """A Python library that the store needs is not installed. `library` is its name on the package index."""

    def __init__(self, library: str) -> None:
        super().__init__(f"{library} is not installed", error="missing_library")
        self.library = library
