# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Reveals lost backup sets. Without its object, a set would look pruned, or as if it had never been committed.

After its last commit, a run writes the empty marker `<account>/commits/<first>.<set>.<index>`. `<first>` is the set
itself, or the first point of its journal. A prune deletes a set's markers first. Its policy lets it read only names.
"""

from __future__ import annotations

import contextlib
import typing as t

from ..._store.place import StoreError, ignoring
from ..._store.store import Store
from ..local.sets import BackupSet, is_set_name
from . import layout


class _Marker(t.NamedTuple):
    key: str
    first: str
    name: str
    #: The beginning of the digest of the set's index.
    digest: str


def marker_prefix(account: str, first: str) -> str:
    """What the keys of the markers of a set or journal begin with."""
    return f"{account}/commits/{first}."


def mark_committed(store: Store, account: str, about: layout.StoredSet) -> None:
    """The backup has succeeded even if this fails."""
    with contextlib.suppress(StoreError):
        store.put(f"{marker_prefix(account, about.first)}{about.name}.{about.index.sha256[:16]}", [], 0)


class Commits:
    """One listing of the markers. Take it after the listing of the sets. Raises StoreError."""

    def __init__(self, store: Store, account: str) -> None:
        self._store, self._account, self._markers = store, account, list[_Marker]()
        with ignoring("store_denied"):  # a user's own policy may name each folder
            for one in sorted(store.list(f"{account}/commits"), key=lambda one: one.modified):
                name = layout.COMMIT.fullmatch(one.key.rpartition("/")[2])
                self._markers += [_Marker(one.key, *name.groups())] if name and is_set_name(name[2]) else []
        self._last = {one.first: one for one in sorted(self._markers, key=lambda one: one.name)}

    def lost_newest(self, used: str) -> list[BackupSet]:
        """The newest set or point, if it is later than the set `used` and gone. No prune deletes it."""
        store, account, name = self._store, self._account, max((one.name for one in self._markers), default="")
        # Another run can have added it since the caller's listing.
        if name <= used or name <= max(layout.set_names(store, account), default=""):
            return []
        return [BackupSet(name, f"{store.place}/{account}/{name}", trouble="its object or journal entry is missing")]

    def lost_sets(self, listed: t.Iterable[str]) -> list[str]:
        """The sets that have lost their objects, the oldest first. `listed`: the first names of sets and journals."""
        if not (missing := self._last.keys() - set(listed)):
            return []
        missing -= layout.Catalog(self._store, self._account).objects.keys()  # as in `lost_newest`
        # A prune before 1.3.0 leaves the markers, but deletes the index.
        stored = {name[:16] for name in layout.stored_data(self._store, self._account)}
        return sorted(name for name in missing if self._last[name].digest in stored)

    def keys_of(self, firsts: t.Container[str]) -> list[str]:
        """The markers of these sets and journals."""
        return [one.key for one in self._markers if one.first in firsts]

    def outdated(self, listed: t.Collection[str]) -> list[str]:
        """The markers that later ones supersede, and those that an earlier release's prune has left."""
        newest = max(listed, default="")
        current = {one for first, one in self._last.items() if first in listed or first > newest}
        return [one.key for one in self._markers if one not in current]
