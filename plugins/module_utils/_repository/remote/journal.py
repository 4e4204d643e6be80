# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The journal of a continuous backup: one small entry for each interval. Nothing here needs a key.

Each entry is a backup set, called a point. Any point opens by its name, but only the last one is listed, and retention
keeps or deletes the journal as a whole. Below `<account>/`, with `<id>` = `<first point>-<random>`:

- `sets/<first point>.json` is the head. Its format version makes earlier releases refuse the repository.
- `sets/<id>.journal` is empty, and says that `journal/<id>/` may have objects.
- `journal/<id>/sets/<keys>/<segment>/<number>` is an entry: one public line, then its index. No entry depends on
  another segment.

A conditional create of the next number commits a point, so the continuous backup holds no lock. Another writer stops
it by taking that number with a fence.
"""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import json
import re
import secrets
import typing as t
import zlib

from ..._base import shapes as s
from ..._nats.model import Json
from ..._store.place import MissingObjectError, StoreError, ignoring
from ..._store.store import Store
from .. import formats
from ..local.set_file import Timing
from ..local.sets import is_set_name, parse_moment, set_name
from .coding import damaged, lacks
from .parallel import read_each

FORMAT = 2
SEGMENT = 256
ID = r"\d{8}T\d{6}Z-[0-9a-f]{8}"
MARKER = re.compile(rf"({ID})\.journal")
# Readers recognize a fence by its size. Its content is random, so that a run recognizes its own.
_FENCE_SIZE = 6
_NAME = s.matching(r"\d{8}T\d{6}Z", "a backup set name")
_HEAD = s.record(
    {
        "place": s.one_of(FORMAT),
        "journal": s.matching(ID, "a journal"),
        "keys": s.matching("[0-9a-f]{8}", "a checksum"),
        "known": s.count,
    },
    {"last": _NAME},
)
_ENTRY = s.record(
    {"name": _NAME, "finished_at": s.moment, "base": s.count, "checkpoint": s.count}, {"timing": formats.TIMING}
)


class Entry(t.NamedTuple):
    """`public`: the fields of a set's object. Those that are left out are in the entry `public["base"]`.

    `content`: what has changed in the index since the entry before; all of it in the entry `public["checkpoint"]`.
    """

    number: int
    public: Json
    content: bytes

    def dump(self) -> bytes:
        """The content of its object."""
        line = json.dumps({**self.public, "crc32": zlib.crc32(self.content)}, separators=(",", ":")).encode()
        return b"%08x %b\n%b" % (zlib.crc32(line), line, self.content)


@dataclasses.dataclass(frozen=True)
class Journal:
    """A journal as its head describes it. Methods raise StoreError.

    `keys`: a digest of the recipients. `known`: the number of a recent point. `last`: its name, once it is closed.
    """

    store: Store
    account: str
    id: str
    keys: str
    known: int = 0
    last: str = ""

    @classmethod
    def begin(cls, store: Store, account: str, first: str, keys: str) -> Journal:
        """A new journal. It appears with `publish`, after its first entry."""
        new = cls(store, account, f"{first}-{secrets.token_hex(4)}", keys)
        store.put(marker_key(account, new.id), [], 0)
        return new

    @classmethod
    def load(cls, store: Store, account: str, first: str) -> Journal | None:
        """The journal that begins with a point; `None` if that object is no intact head."""
        try:
            body = formats.read(store.read(set_key(account, first)), _HEAD)
        except (MissingObjectError, ValueError):
            return None
        found = cls(store, account, body["journal"], body["keys"], body["known"], body.get("last") or "")
        return found if found.first == first and is_set_name(found.last or first) else None

    @property
    def first(self) -> str:
        """The name of the first point."""
        return self.id.partition("-")[0]

    @property
    def folder(self) -> str:
        """The prefix of its entries."""
        return f"{self.account}/journal/{self.id}/sets/{self.keys}"

    def key(self, number: int) -> str:
        """The object of an entry."""
        return f"{self.folder}/{number // SEGMENT}/{number}"

    def head(self) -> bytes:
        """The content of the head."""
        body = {"place": FORMAT, "journal": self.id, "keys": self.keys, "known": self.known, "last": self.last or None}
        return json.dumps(body).encode()

    def publish(self) -> bool:
        """Create the head. False if another set has its name."""
        return self.store.create(set_key(self.account, self.first), self.head())

    def updated(self, **fields: t.Any) -> Journal:
        """Replace the head."""
        new = dataclasses.replace(self, **fields)
        self.store.put(set_key(self.account, self.first), [new.head()], len(new.head()))
        return new

    def append(self, entry: Entry) -> bool:
        """Commit a point. False if another run has taken its number."""
        return self.store.create(self.key(entry.number), entry.dump())

    def fence(self) -> int:
        """Make the next commit of a continuous backup fail, even one in flight. Returns the next number."""
        number = max([self.known, *self._recent]) + 1
        if number - 1 > self.end:
            return number  # The last entry is a fence already.
        while not self.store.create(self.key(number), secrets.token_bytes(_FENCE_SIZE)):
            number += 1
        return number + 1

    def last_intact(self) -> Entry | None:
        """The last entry whose fields can all be read."""
        return next((one for one in self.backwards() if any(self.intact([one.public["base"]]))), None)

    def close(self) -> None:
        """End the journal at its last intact point, after a `fence`."""
        last = self.last_intact()
        self.updated(known=last.number if last else 0, last=last.public["name"] if last else self.first)

    def ends_before(self, number: int) -> bool:
        """Whether no other run has taken this number, or changed the head."""
        try:
            self.store.size(self.key(number))
        except MissingObjectError:
            return self == Journal.load(self.store, self.account, self.first)
        return False

    def segment(self, number: int) -> dict[int, int]:
        """The sizes of the entries in the segment of this one."""
        listed = self.store.list(f"{self.folder}/{number // SEGMENT}")
        return {int(name): one.size for one in listed if (name := one.key.rpartition("/")[2]).isdecimal()}

    @functools.cached_property
    def _recent(self) -> dict[int, int]:
        found = more = self.segment(self.known)
        while more and (max(more) + 1) % SEGMENT == 0:
            more = self.segment(max(more) + 1)
            found.update(more)
        return found

    @property
    def end(self) -> int:
        """The number of the last point."""
        points = [] if self.last else [number for number, size in self._recent.items() if size != _FENCE_SIZE]
        return max([self.known, *points])

    def entry(self, number: int) -> Entry:
        """The entry of a point."""
        key = self.key(number)
        try:
            line, _newline, content = self.store.read(key).partition(b"\n")
        except MissingObjectError:
            raise lacks(self.store.place, key) from None
        with contextlib.suppress(ValueError):
            if int(line[:8], 16) == zlib.crc32(line[9:]):
                public = formats.read(line[9:], _ENTRY, formats.MOST_STORED)
                earlier = range(number - number % SEGMENT, number + 1)
                if public["base"] in earlier and public["checkpoint"] in earlier and is_set_name(public["name"]):
                    return Entry(number, public, content)
        raise damaged(f"{self.store.place}: {key}")

    def intact(self, numbers: t.Iterable[int]) -> t.Iterator[Entry]:
        """These entries, without fences and damaged ones."""
        for number in numbers:
            with ignoring("backup_invalid"):
                yield self.entry(number)

    def backwards(self) -> t.Iterator[Entry]:
        """The intact entries at the end, the last one first. Damage to one reaches no further than its segment."""
        return self.intact(range(self.end, -1, -1)[: 2 * SEGMENT])

    def has_indexes(self, numbers: range) -> bool:
        """Whether these entries are there, and their content is intact too."""

        def has_index(number: int) -> bool:
            return any(one.public.get("crc32") == zlib.crc32(one.content) for one in self.intact([number]))

        return all(read_each(has_index, numbers).values())

    def last_where(self, holds: t.Callable[[Json], bool]) -> Entry | None:
        """Bisect for the last intact entry of which something `holds`. Most callers want the very last one."""
        low, high, middle, found = 0, self.end, self.end, None
        while low <= high:
            entry = next(self.intact(range(middle, max(low - 1, middle - SEGMENT), -1)), None)
            if entry and not holds(entry.public):
                high = entry.number - 1
            elif entry or middle - low < SEGMENT:
                low, found = middle + 1, entry or found
            else:
                high = middle - SEGMENT
            middle = (low + high) // 2
        return found

    def listed(self) -> list[str]:
        """The last point. A damaged one is listed after the last intact one, which must not pass for the newest."""
        if self.last:
            return [self.last]
        entry = next(self.backwards(), None)
        if entry is None:
            return [self.first]
        name = entry.public["name"]
        return [name] if entry.number == self.end else [name, set_name(parse_moment(name), [name])]

    def point(self, name: str) -> Entry | None:
        """The entry of a point; the last one, if idle intervals have confirmed it."""
        entry = self.last_where(lambda public: public["name"] <= name)
        if entry and entry.public["name"] == name:
            return entry
        if name in self.listed():
            hint = (
                f" To discard all of its recovery points, delete {set_key(self.account, self.first)}."
                if self.last
                else ""
            )
            text = damaged(
                f"{self.store.place}: the last journal entry of a continuous backup, {self.key(self.end)},"
            ).message
            raise StoreError(text + hint, error="backup_invalid")
        return None

    def around(self, time_ns: int) -> t.Iterator[Entry]:
        """The last point up to a time, and later ones at growing distances: a stream can be behind for a while."""
        entry = self.last_where(lambda public: Timing.load(public).on_server(public["finished_at"]) <= time_ns)
        yield from [entry] if entry else ()
        for distance in (1, 1, 1, 2, 4, 16, 64, 256, 1024):
            start = entry.number + distance if entry else 0
            found = next(self.intact(range(start, min(start + SEGMENT, self.end + 1))), None)
            if not (entry := found and self.point(found.public["name"])):
                return
            yield entry


def set_key(account: str, name: str) -> str:
    """The object that says that a set is there, or the head of a journal."""
    return f"{account}/sets/{name}.json"


def marker_key(account: str, journal: str) -> str:
    """The object that stays until retention has emptied the folder of a journal."""
    return f"{account}/sets/{journal}.journal"
