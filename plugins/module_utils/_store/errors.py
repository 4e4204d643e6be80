# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What can go wrong with an object store. Every error carries a stable word; see docs/errors.md."""

from __future__ import annotations


class StoreError(Exception):
    """A store cannot be used, or refused a request. C(error) is the stable word."""

    def __init__(self, message: str, *, error: str = "store_failed") -> None:
        super().__init__(message)
        self.message = message
        self.error = error


class MissingObjectError(StoreError):
    """There is no object of this name."""

    def __init__(self, message: str) -> None:
        super().__init__(message, error="store_object_missing")


class NotLockedError(StoreError):
    """The object, or the whole bucket, has no lock."""


class MissingStoreLibraryError(StoreError):
    """A Python library that the store needs is not installed. C(library) is its name on the package index."""

    def __init__(self, library: str) -> None:
        super().__init__(f"{library} is not installed", error="missing_library")
        self.library = library
