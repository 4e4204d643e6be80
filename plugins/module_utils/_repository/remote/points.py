# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The life of a journal: appends each set as its changes since the one before, and finds what retention frees."""

from __future__ import annotations

import dataclasses
import datetime
import typing as t

from ..._store.store import MIB, Store, Stored
from ..errors import LockedError
from ..local.set_file import SetFile
from ..local.sets import parse_moment
from ..manifest import FileDigest
from . import layout
from .coding import sealed, suffix
from .index import Index, packed_bytes
from .journal import SEGMENT, Entry, Journal, members_checksum
from .packs import NAME

# A checkpoint follows when the changes since the last one have listed each stream so often, on average.
_REPLAYED = 4
# So many packs take as much space in a checkpoint as one stream.
_PACKS_PER_STREAM = 8
_LONGEST = datetime.timedelta(days=1)
_SUPERSEDED = 64 * MIB


def is_due(last: layout.StoredSet) -> bool:
    """Whether the journal of a point should end, so that retention can delete it."""
    age = datetime.datetime.now(datetime.timezone.utc) - parse_moment(last.first)
    return age > _LONGEST or sum(one.size for one in last.objects) > 2 * last.size + _SUPERSEDED


class Points:
    """The end of a journal. `number`: of its next entry. `last`: its last point, which has these `streams`.

    Use it no more after an error.
    """

    def __init__(
        self, journal: Journal, number: int = 0, last: layout.StoredSet | None = None, streams: t.Iterable[str] = ()
    ) -> None:
        self.journal, self.number, self._last = journal, number, last
        self._since: tuple[SetFile, Index] | None = None
        self._base = self._checkpoint = self._changes = 0
        self._streams, self._removal = set(streams), last.point.removal if last and last.point else 0

    def is_current(self) -> bool:
        """Whether no other run has written since."""
        return self.journal.ends_before(self.number)

    def conflict(self) -> LockedError:
        """The error if one has."""
        return LockedError(f"Another run wrote to {self.journal.store.place}/{self.journal.account} at the same time.")

    def with_earlier(self, about: layout.StoredSet, sent: t.Iterable[FileDigest] = ()) -> layout.StoredSet:
        """The point with the objects of all before it: retention reads only the last one."""
        last = self._last or about
        tags = {**dict.fromkeys((*last.objects, *about.objects), ""), **dict(zip(last.objects, last.tags))}
        tags.update((dataclasses.replace(one, name=""), "") for one in sent)
        tags.update(zip(about.objects, about.tags))
        packs = {folder: numbers.joined(last.packs.get(folder, numbers)) for folder, numbers in about.packs.items()}
        return dataclasses.replace(
            about,
            objects=tuple(tags),
            tags=tuple(tags.values()),
            metadata=last.metadata | about.metadata,
            packs={**last.packs, **packs},
            packed=True,
            framed=last.framed or about.framed,
            shared=last.shared | about.shared,
            locked=last.locked or about.locked,
            timing=about.timing._replace(since=last.timing.since),
        )

    def append(
        self, about: layout.StoredSet, file: SetFile, index: Index, folder: str = "", sent: t.Iterable[FileDigest] = ()
    ) -> layout.StoredSet:
        """Commit a point whose data is stored. Raises LockedError, StoreError.

        `folder`: of this run's packs. `sent`: objects that were just written, so that their earlier tags are void.
        """
        about, number, last = self.with_earlier(about, sent), self.number, self._last
        since = self._since if number % SEGMENT else None
        if since and last and _inventory(last, folder) == _inventory(about, folder):
            own = {folder: about.packs[folder]} if folder in about.packs else {}
            public = layout.set_json(dataclasses.replace(about, objects=(), tags=(), names=(), needs=(), packs=own))
            public["named"] = bool(about.names)
            del public["objects"], public["index"]
        else:
            self._base, public = number, layout.set_json(about)
        size = len(file.streams) + len(index.shared) // _PACKS_PER_STREAM
        if since is None or since[1].shared != index.shared or self._changes >= _REPLAYED * size:
            since, self._checkpoint, self._changes = None, number, 0
        content, changes = packed_bytes(file, index, since)
        public.update(name=about.name, base=self._base, checkpoint=self._checkpoint)
        if not self._streams.issubset(index.streams):
            self._removal = number
        self._streams = set(index.streams)
        public.update(removal=self._removal, members=members_checksum(file))
        if number and not self._since:
            public["fenced"] = True
        entry = Entry(number, public, b"".join(sealed([content], about.all_recipients)))
        if not (self.journal.append(entry) and (number or self.journal.publish())):
            raise self.conflict()
        if number // SEGMENT > self.journal.known // SEGMENT:
            self.journal = self.journal.updated(known=number)
        self.number, self._since, self._changes = number + 1, (file, index), self._changes + changes
        self._last = dataclasses.replace(
            about, point=layout.Point(self.journal, number, self._checkpoint, self._removal)
        )
        return self._last


def _inventory(about: layout.StoredSet, folder: str) -> tuple[t.Any, ...]:
    """What an entry leaves out as long as it does not change."""
    return about.objects, about.tags, about.names, about.needs, about.merging, {**about.packs, folder: None}


def unused(
    store: Store,
    account: str,
    kept: t.Collection[layout.StoredSet],
    removed: t.Iterable[layout.StoredSet] = (),
    *,
    rekeyed: bool = False,
) -> t.Iterator[Stored]:
    """The objects of deleted journals that no set needs. `rekeyed`: also those for old keys in closed journals.

    A continuous backup may be at work. Its new packs follow those of its last point, in the same folder.
    """
    catalog = layout.Catalog(store, account)
    closed = {one.point.journal.id: one.point.journal for one in kept if one.point and not one.is_growing}
    users: dict[tuple[str, str], list[layout.StoredSet]] = {}
    for about in kept:
        for folder in about.packs:
            users.setdefault((folder, suffix(about.recipients)), []).append(about)

    def is_needed(key: str) -> bool:
        folder, _slash, name = key.removeprefix(f"{account}/").rpartition("/")
        pack = NAME.fullmatch(name)
        return pack is not None and any(
            int(pack[1]) in one.packs[folder] or (one.is_growing and not one.packs[folder].after(int(pack[1])))
            for one in users.get((folder, pack[3]), ())
        )

    # The marker of a journal can be lost.
    emptied = {folder.split("/")[1] for about in removed for folder in about.packs}
    for name in sorted({*catalog.markers, *emptied}):
        first = name.partition("-")[0]
        stays = first in catalog.objects or first in catalog.journals
        if stays and not (rekeyed and name in closed):
            continue
        entries = (f"{closed[name].folder}/",) if name in closed else ()
        for one in list(store.list(f"{account}/journal/{name}")):
            if one.key.startswith(entries) or is_needed(one.key):
                stays = True
            elif layout.is_own(one.key):
                yield one
        if not stays and name in catalog.markers:
            yield catalog.markers[name]
