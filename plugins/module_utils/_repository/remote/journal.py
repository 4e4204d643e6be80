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

A journal exists for as long as it has entries. The head and the marker can both be derived.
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
from ..._store.place import MissingObjectError, ignoring
from ..._store.store import MIB, Store
from .. import formats
from ..local.set_file import SetFile, Timing
from ..local.sets import is_set_name, parse_moment, set_name
from .coding import damaged, lacks
from .packs import JOURNAL_ID
from .parallel import read_each

if t.TYPE_CHECKING:
    from .index import Replay

FORMAT = 2
SEGMENT = 256
MARKER = re.compile(rf"({JOURNAL_ID})\.journal")
# Readers recognize a fence by its size. Its content is random, so that a run recognizes its own.
_FENCE_SIZE = 6
#: Every head is smaller, and every object of a set is larger.
HEAD_BYTES = 192
# Neighboring points replay the same entries, so a reader keeps this many bytes of them.
_CACHED = 16 * MIB
_ENTRY_KEY = re.compile(r".*/sets/([0-9a-f]{8})/\d+/(\d+)")
_NAME = s.matching(r"\d{8}T\d{6}Z", "a backup set name")
_HEAD = s.record(
    {
        "place": s.one_of(FORMAT),
        "journal": s.matching(JOURNAL_ID, "a journal"),
        "keys": s.matching("[0-9a-f]{8}", "a checksum"),
        "known": s.count,
    },
    {"last": _NAME},
)
_ENTRY = s.record(
    {"name": _NAME, "finished_at": s.moment, "base": s.count, "checkpoint": s.count},
    {"timing": formats.TIMING, "removal": s.count, "members": s.count},
)


class Entry(t.NamedTuple):
    """`public`: the fields of a set's object. Those that are left out are in the entry `public["base"]`.

    `content`: what has changed in the index since the entry before; all of it in the entry `public["checkpoint"]`.

    Since 1.3.0, `public` also has `removal`, the last entry that removed a stream; `members`, a `members_checksum`;
    and `fenced` if the number before it is no point.
    """

    number: int
    public: Json
    content: bytes

    def dump(self) -> bytes:
        """The content of its object."""
        line = json.dumps({**self.public, "crc32": zlib.crc32(self.content)}, separators=(",", ":")).encode()
        return b"%08x %b\n%b" % (zlib.crc32(line), line, self.content)

    @property
    def has_index(self) -> bool:
        """Whether `content` is intact too."""
        return self.public.get("crc32") == zlib.crc32(self.content)


def members_checksum(file: SetFile) -> int:
    """Lets a reader prove that an index is complete although one of its entries is lost."""
    members = sorted((name, one.status, one.digest, one.current_at) for name, one in file.streams.items())
    return zlib.crc32(json.dumps(members).encode())


@dataclasses.dataclass(frozen=True)
class Journal:
    """A journal as its head describes it. Methods raise StoreError.

    `keys`: a digest of the recipients. `known`: the number of a recent point. `last`: its name, once it is closed.
    `derived`: its head is lost or damaged.
    """

    store: Store
    account: str
    id: str
    keys: str
    known: int = 0
    last: str = ""
    derived: bool = False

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

    @classmethod
    def derive(cls, store: Store, account: str, journal: str, *, closed: bool) -> Journal | None:
        """A journal as its entries describe it; `None` if it has no intact one."""
        numbers: dict[str, list[int]] = {}
        for one in sorted(store.list(f"{account}/journal/{journal}/sets"), key=lambda one: one.modified, reverse=True):
            if (key := _ENTRY_KEY.fullmatch(one.key)) and one.size != _FENCE_SIZE:
                numbers.setdefault(key[1], []).append(int(key[2]))
        if not numbers:
            return None
        # A rekey copies the entries. The newer ones count once they are complete.
        keys = max(numbers, key=lambda keys: len(numbers[keys]))
        found = cls(store, account, journal, keys, max(numbers[keys]), derived=True)
        if (last := found.last_intact()) is None:
            return None
        return dataclasses.replace(found, known=last.number, last=last.public["name"]) if closed else found

    def matches_entries(self) -> bool:
        """Whether the entry that the head names is there. A head has no checksum."""
        if self.last:
            return any(one.public["name"] == self.last for one in self.intact([self.known]))
        return self.known in self._recent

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
        new = dataclasses.replace(self, derived=False, **fields)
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
        """The last entry whose public line can be read."""
        return next(self.backwards(), None)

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

    @functools.cached_property
    def _entries(self) -> dict[int, Entry]:
        return {}

    @functools.cached_property
    def replays(self) -> dict[int, tuple[list[int], Replay]]:
        """For each thread, the entries that it has replayed last, and the result."""
        return {}

    def entry(self, number: int) -> Entry:
        """The entry of a point."""
        if (found := self._entries.get(number)) is None:
            cached = list(self._entries.values())
            if len(cached) > 4 * SEGMENT or sum(len(one.content) for one in cached) > _CACHED:
                self.forget()
            found = self._entries[number] = self._read(number)
        return found

    def forget(self) -> None:
        """Free the memory of the entries that were read."""
        self._entries.clear()
        self.replays.clear()

    def _read(self, number: int) -> Entry:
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

    def with_indexes(self, numbers: range) -> dict[int, Entry]:
        """Those of these entries whose content is intact too."""
        known = {number: one for number in numbers if (one := self._entries.get(number))}
        known |= read_each(lambda number: next(self.intact([number]), None), set(numbers).difference(known))
        return {number: known[number] for number in numbers if number in known and known[number].has_index}

    def lost_entries(self) -> list[int]:
        """Read all entries. Returns the numbers of those that are missing or damaged."""
        lost: list[int] = []
        for start in range(0, self.end + 1, SEGMENT):
            numbers, sizes = range(start, min(start + SEGMENT, self.end + 1)), self.segment(start)
            intact = self.with_indexes(numbers)
            lost += (one for one in numbers if one not in intact and not self._was_fence(one, sizes.get(one, 0)))
        self.forget()
        return lost

    def _was_fence(self, number: int, size: int) -> bool:
        """A fence holds nothing, and a rekey drops it."""
        if size > _FENCE_SIZE or number in (0, self.end):
            return False
        after = next(self.intact([number + 1]), None)
        if after is None:
            return size == _FENCE_SIZE
        if "members" in after.public:
            return bool(after.public.get("fenced"))
        # In release 1.2.0, an entry that depends on no other follows a fence or begins a segment.
        independent = after.public["base"] == after.public["checkpoint"] > number
        return independent and (size == _FENCE_SIZE or after.number % SEGMENT > 0)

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
            raise damaged(f"{self.store.place}: the last journal entry of a continuous backup, {self.key(self.end)},")
        return None

    def number_at(self, time_ns: int) -> int:
        """The last intact entry that was finished by a server time; -1 without one."""
        entry = self.last_where(lambda public: Timing.load(public).on_server(public["finished_at"]) <= time_ns)
        return entry.number if entry else -1


def set_key(account: str, name: str) -> str:
    """The object that says that a set is there, or the head of a journal."""
    return f"{account}/sets/{name}.json"


def marker_key(account: str, journal: str) -> str:
    """The object that stays until retention has emptied the folder of a journal."""
    return f"{account}/sets/{journal}.journal"
