# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Reads only the head of an old set's file. A year of sets can list millions of backups, and few runs need them.

The list of streams is the last part of the file. The head has its checksum, so damage is still found at once.
"""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import typing as t
import zlib

from ..._files.reading import SET_FILE, read_bytes
from .. import file_formats
from ..errors import InvalidBackupError
from .set_file import STREAMS, Member, SetFile, load, parse, set_path


class Unread(t.Mapping[str, Member]):
    """The streams of a set, read when somebody asks. A set that was removed meanwhile has none.

    C(backups): how many of them have a directory. Raises InvalidBackupError.
    """

    def __init__(self, path: str, checksum: int, backups: int) -> None:
        self._key = path, checksum
        self.backups = backups

    def __getitem__(self, name: str) -> Member:
        return _members(*self._key)[name]

    def __iter__(self) -> t.Iterator[str]:
        return iter(_members(*self._key))

    def __len__(self) -> int:
        return len(_members(*self._key))

    def items(self) -> t.ItemsView[str, Member]:
        return _members(*self._key).items()


@functools.lru_cache(maxsize=4)
def _members(path: str, _checksum: int) -> t.Mapping[str, Member]:
    about = load(path)
    return about.streams if about else {}


def load_head(path: str) -> SetFile | None:
    """As L(load). If the file is as this collection wrote it, its streams are L(Unread)."""
    with contextlib.suppress(OSError, ValueError, InvalidBackupError):
        head, found, streams = read_bytes(set_path(path), SET_FILE).partition(STREAMS)
        short = head + found + b"{}}"
        body, checksum = file_formats.document(short) if found else {}, zlib.crc32(streams)
        if body.get("streams_crc32") == checksum and "backups" in body:
            return dataclasses.replace(parse(short, path), streams=Unread(path, checksum, body["backups"]))
    return load(path)
