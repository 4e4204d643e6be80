# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Says whether a place still has the data of a set, from one listing. That needs no key, and no right to read data.

A set records a tag for each object, which the store changes with the content. So an object is good if a set has seen it
as it is now. Damage below the store, on its disks, changes no tag: only a check of the data finds that.
"""

from __future__ import annotations

import dataclasses
import functools
import hashlib
import typing as t

from ..._snapshot.ranges import Ranges
from ..._store.place import StoreError
from ..._store.store import Store, Stored
from ..manifest import FileDigest
from . import layout
from .packs import matches_name, numbered, rewritten
from .sets import Source


class StoredData:
    """The objects with data of an account. The first set that has an object judges it, so begin with the newest.

    `at_once`: objects in an archive, such as Glacier, count as lost.
    """

    def __init__(self, store: Store, account: str, *, at_once: bool = False) -> None:
        self.store = store
        self.account = account
        self._at_once = at_once
        self._good: dict[str, bool] = {}
        self._new: set[str] = set()
        self._packs: dict[tuple[str, str], Ranges] = {}
        self._listed_for = ""
        self._listings: dict[str, dict[str, list[Stored]]] = {}
        self._archived = functools.cache(lambda prefix: set(store.archived(prefix)))
        self._downloaded: dict[str, bool] = {}
        self._objects = layout.stored_objects(self.store, self.account)
        if at_once and self._objects:
            self._good = {key.rpartition("/")[2]: False for key in store.archived(f"{account}/data")}

    def look_again(self) -> None:
        """List the objects again. One that is gone or was changed meanwhile is not good any more."""
        before, self._objects = self._objects, layout.stored_objects(self.store, self.account)
        tags = {name: one.tag for name, one in self._objects.items()}
        self._good = {name: good and tags.get(name) == before[name].tag for name, good in self._good.items()}

    @property
    def sizes(self) -> dict[str, int]:
        """The sizes of the objects, by the last part of their names."""
        return {name: one.size for name, one in self._objects.items()}

    def is_whole(self, about: layout.StoredSet) -> bool:
        """Whether all data of a set is there as it was written. Raises StoreError."""
        if self._at_once:
            keys = [self._objects[name].key for name in about.data if name in self._objects and name not in self._good]
            self._good.update((key.rpartition("/")[2], False) for key in self.store.archived_among(keys))
        tags = dict(zip(about.objects, about.tags))
        # Without a short cut: later questions about single files need the answers.
        good = [self._judge(about, file, tags.get(file, "")) for file in about.stored]
        return all(good) and not (about.truncated or about.partial) and self._has_journal(about)

    def _has_journal(self, about: layout.StoredSet) -> bool:
        point = about.point
        if point and len(point.journal.with_indexes(point.entries)) < len(point.entries):
            return False
        return all(self.has_packs(about, folder, numbers) for folder, numbers in about.packs.items())

    def has_packs(self, about: layout.StoredSet, folder: str, numbers: Ranges) -> bool:
        """Whether these numbered packs of a set are there."""
        if (about.name, folder) not in self._packs:
            self._packs[about.name, folder] = self._good_packs(about, folder)
        return not numbers.without(self._packs[about.name, folder])

    def _folder(self, about: layout.StoredSet, folder: str, parent: str) -> list[Stored]:
        """The objects in a folder, from one listing of `parent` for each set: a journal has many folders."""
        if self._listed_for != about.name:
            self._listed_for, self._listings = about.name, {}
        if parent not in self._listings:
            found: dict[str, list[Stored]] = {}
            for one in self.store.list(parent):
                found.setdefault(one.key.rpartition("/")[0], []).append(one)
            self._listings[parent] = found
        return self._listings[parent].get(folder, [])

    def _good_packs(self, about: layout.StoredSet, folder: str) -> Ranges:
        """A set has too many packs to record their tags. So their times show which ones to check."""
        prefix, key, needed = f"{self.account}/{folder}", about.key(self.account), about.packs.get(folder, Ranges())
        listed = self._folder(about, prefix, prefix.rpartition("/")[0])
        packs = {n: one for n, one in numbered(listed, about.recipients).items() if n in needed}
        sets = key.rpartition("/")[0]
        commit = next((one for one in self._folder(about, sets, sets) if one.key == key), None)
        if not (packs and commit):
            return Ranges()
        lost = {packs[n].key for n in rewritten(packs, commit.modified) if not self.is_intact(packs[n])}
        if self._at_once:
            # A lifecycle rule takes the oldest one first.
            if any(self.store.archived_among([packs[min(packs)].key])):
                return Ranges()
            lost.update(self._archived(prefix.rpartition("/")[0]))
        return Ranges.of(sorted(n for n, one in packs.items() if one.key not in lost))

    def is_intact(self, pack: Stored) -> bool:
        """Whether a numbered pack has the checksum in its name. It is downloaded once."""
        if pack.key not in self._downloaded:
            self._downloaded[pack.key] = _succeeds(lambda: matches_name(self.store, pack))
        return self._downloaded[pack.key]

    def is_listed(self, about: layout.StoredSet) -> bool:
        """The same, by names and sizes only. The tags of an old set are outdated once a later one repairs an object.

        Numbered packs are not looked for: those of all old journals would take too long to list. A journal without
        its head is the exception, because it can be the remains of a killed prune.
        """
        if (
            about.truncated
            or about.partial
            or (about.point and about.point.journal.derived and not self._has_journal(about))
        ):
            return False
        return all(self._fits(file, about) for file in about.stored)

    def _judge(self, about: layout.StoredSet, file: FileDigest, tag: str) -> bool:
        name = about.name_of(file)
        if name not in self._good:
            self._good[name] = self._fits(file, about) and (tag in ("", self._tag(name)) or self._reads(about, file))
        return self._good[name]

    def _fits(self, file: FileDigest, about: layout.StoredSet) -> bool:
        found = self._objects.get(about.name_of(file))
        return found is not None and (found.size > file.size if about.recipients else found.size == file.size)

    def _tag(self, name: str) -> str:
        return hashlib.sha256(self._objects[name].tag.encode()).hexdigest()[:8]

    def _reads(self, about: layout.StoredSet, file: FileDigest) -> bool:
        """Whether an object with another tag has its content. Who moves a whole place changes every tag."""
        return _succeeds(lambda: sum(map(len, Source(self.store, self.account, about, []).chunks(file))) == file.size)

    def has(self, file: FileDigest, about: layout.StoredSet, *, resumes: bool = False) -> bool:
        """Whether a new set can share an object. `resumes`: also one that no set has, because a killed run sent it."""
        name = about.name_of(file)
        return self._good.get(name, resumes and self._fits(file, about))

    def version(self, sha256: str, about: layout.StoredSet) -> str:
        """Changes whenever the object of a file is written, also with the same content. Empty if it is missing."""
        file = about.index if sha256 == about.index.sha256 else FileDigest("", 0, sha256)
        found = self._objects.get(about.name_of(file))
        return f"{found.tag} {found.modified.timestamp()}" if found else ""

    def distrust(self, about: layout.StoredSet, digests: t.Container[str]) -> None:
        """Count objects of a set as lost, because a check has found them damaged."""
        self._good.update((about.name_of(file), False) for file in about.stored if file.sha256 in digests)

    def is_new(self, file: FileDigest, about: layout.StoredSet) -> bool:
        """Whether an earlier set of this run has the object."""
        return about.name_of(file) in self._new

    def expect(self, files: t.Iterable[FileDigest], about: layout.StoredSet) -> None:
        """Count these files as good. In check mode they are not sent, and later sets would share them."""
        names = list(map(about.name_of, files))
        self._new.update(names)
        self._good.update(dict.fromkeys(names, True))

    def seen(self, about: layout.StoredSet) -> layout.StoredSet:
        """A set that is to appear, with the tags of its objects. Raises StoreError if the place lacks one."""
        self._objects = layout.stored_objects(self.store, self.account)
        for file in about.objects:
            if not self._fits(file, about):
                key = layout.data_key(self.account, file.sha256, about.recipients_for(file))
                raise StoreError(
                    f"{self.store.place}: the object listing does not match the upload of {key}. Run again."
                )
        self.expect(about.objects, about)
        tags = tuple(self._tag(about.name_of(file)) for file in about.objects)
        return dataclasses.replace(about, tags=tags)


def _succeeds(check: t.Callable[[], bool]) -> bool:
    """An object that cannot be read counts as lost, unless the whole store is unreachable."""
    try:
        return check()
    except StoreError as exc:
        if exc.error == "store_unreachable":
            raise
        return False
