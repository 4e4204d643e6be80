# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The small objects of a place: the heads of an account's sets, and the manifests in one of them."""

from __future__ import annotations

import typing as t
from concurrent.futures import ThreadPoolExecutor

from ..._store.errors import MissingObjectError
from ..._store.store import Store, Stored
from ..directory import MANIFEST
from ..manifest import FileDigest, Manifest
from ..sets.set_file import SetFile, parse
from ..sets.sets import is_set_name
from . import layout
from .source import Source

# Requests at once. Each waits for the network most of the time.
_PARALLEL = 16
# The beginning of a set's object has the keys of its recipients in it. Some kinds have 2 KiB.
_BEGINNING = 16 << 10


class Documents(t.NamedTuple):
    """The file of a set, and the manifests of its backups by their paths."""

    about: SetFile
    manifests: dict[str, Manifest]


def set_heads(store: Store, account: str) -> list[layout.SetHead]:
    """The sets of an account, the oldest first, except those that another run has just removed. Raises StoreError.

    Reads only the beginning of each.
    """
    found = {one.key.rpartition("/")[2].removesuffix(".json"): one for one in store.list(f"{account}/sets")}

    def head(item: tuple[str, Stored]) -> layout.SetHead | None:
        name, one = item
        try:
            content = store.start(one, _BEGINNING)
            if len(content) < one.size and layout.END_OF_HEAD not in content:
                content = store.read(one.key)  # it has very many recipients
        except MissingObjectError:
            return None
        return layout.parse_head(content, name, str(store.place))

    with ThreadPoolExecutor(_PARALLEL) as pool:
        heads = pool.map(head, sorted(one for one in found.items() if is_set_name(one[0])))
        return [one for one in heads if one is not None]


def documents(source: Source, only: t.Container[str] | None = None) -> Documents:
    """The documents of a set, or C(only) those of some streams. Raises StoreError, InvalidBackupError."""
    index = source.index()
    path = f"{source.store.place}/{source.account}/{source.about.name}"

    def manifest(item: tuple[str, t.Sequence[FileDigest]]) -> tuple[str, Manifest]:
        name, files = item
        content = source.read(next(file for file in files if file.name == MANIFEST))
        return f"{path}/{name}", Manifest.load(content, f"{path}/{name}/{MANIFEST}")

    with ThreadPoolExecutor(_PARALLEL) as pool:
        found = dict(pool.map(manifest, sorted(one for one in index.streams.items() if only is None or one[0] in only)))
    return Documents(parse(index.set_file.encode(), f"{path}.json"), found)
