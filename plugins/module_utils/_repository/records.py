# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Small records that one run leaves in a repository for the next."""

from __future__ import annotations

import abc
import contextlib
import os

from .._base.files import MANIFEST_FILE, make_directories, read_bytes, replace_file, sync
from .._base.lookup import names_in
from .local.directory import os_errors


class Records(abc.ABC):
    """Named, non-empty byte strings in folders. Unreadable records raise an error; they never count as absent."""

    #: How a user removes the record at a `location`.
    removal = "delete the object"

    @abc.abstractmethod
    def read(self, folder: str, name: str) -> bytes | None:
        """The content; `None` if there is no such record."""

    @abc.abstractmethod
    def names(self, folder: str) -> list[str]:
        """The sorted names of the records in a folder."""

    def read_all(self, folder: str) -> dict[str, bytes]:
        """The records of a folder, sorted by name."""
        return {name: content for name in self.names(folder) if (content := self.read(folder, name)) is not None}

    @abc.abstractmethod
    def write(self, folder: str, name: str, content: bytes) -> None:
        """Create or replace a record, atomically and durably."""

    @abc.abstractmethod
    def delete(self, folder: str, name: str) -> None:
        """Delete a record if it exists."""

    @abc.abstractmethod
    def location(self, folder: str, name: str) -> str:
        """The path or address of a record, for messages."""


class DirectoryRecords(Records):
    """The files `<path>/<folder>/<name>`."""

    removal = "rm"

    def __init__(self, path: str) -> None:
        self._path = path

    def location(self, folder: str, name: str) -> str:
        return os.path.join(self._path, folder, name)

    def read(self, folder: str, name: str) -> bytes | None:
        try:
            return read_bytes(os.path.join(self._path, folder, name), MANIFEST_FILE)
        except FileNotFoundError:
            return None

    def names(self, folder: str) -> list[str]:
        # Hidden files are unfinished writes.
        return [name for name in names_in(os.path.join(self._path, folder)) if not name.startswith(".")]

    def write(self, folder: str, name: str, content: bytes) -> None:
        directory = os.path.join(self._path, folder)
        with os_errors(directory):
            make_directories(directory)
            replace_file(os.path.join(directory, name), content)
            sync(os.path.realpath(self._path))

    def delete(self, folder: str, name: str) -> None:
        directory = os.path.join(self._path, folder)
        with os_errors(directory), contextlib.suppress(FileNotFoundError):
            os.unlink(os.path.join(directory, name))
            sync(directory)
        with contextlib.suppress(OSError):  # it has other records
            os.rmdir(directory)
