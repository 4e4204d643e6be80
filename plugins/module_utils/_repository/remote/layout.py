# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""How sets lie in an object store: what each object is called, and what is in it.

`<account>/sets/<set>.json` says that a set is there. It is written last. It names streams only by option.
`<account>/data/<sha256>` is a file of a backup, under the digest of its content, so that an unchanged stream is stored
once. With recipients, it is `<sha256>.<recipients>.age`. So data for other recipients is another object.

A set has format 2 only if it needs it: for metadata recipients, for packs (`packs.py`), or in a journal (`journal.py`).
It has format 3 if its packs have frames (`frames.py`).
"""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import hashlib
import json
import re
import sys
import typing as t
import weakref

from ..._base import shapes as s
from ..._base.paths import SALVAGED
from ..._base.times import format_time
from ..._nats.model import Json
from ..._snapshot.ranges import Ranges
from ..._store.place import LOST, StoreError, ignoring
from ..._store.store import REPLACEMENT, Store, Stored
from .. import formats
from ..local import merge_log
from ..local.set_file import Timing
from ..local.sets import in_ns, is_set_name
from ..manifest import FileDigest
from . import packs
from .coding import suffix
from .index import RANGES
from .journal import FORMAT, HEAD_BYTES, MARKER, Entry, Journal, set_key
from .parallel import read_each

FRAMED = 3
#: In place of the index of a point, which is in the entries of its journal.
NO_INDEX = FileDigest("", 0, "0" * 64)
#: What follows the first fields of a set's object.
END_OF_HEAD = b', "index": {'
_OBJECT = s.record({"sha256": formats.SHA256, "size": s.count}, {"metadata": s.flag, "shared": s.flag}, only=True)
_SET = s.record(
    {
        "place": s.one_of(1, FORMAT, FRAMED),
        "finished_at": s.moment,
        "complete": s.flag,
        "recipients": s.listed(s.text),
        "index": _OBJECT,
        "objects": s.listed(_OBJECT),
    },
    {
        "locked": s.flag,
        "packed": s.flag,
        "size": s.count,
        "packs": s.listed(s.record({"folder": s.matching(packs.FOLDER, "a pack folder"), "numbers": RANGES})),
        "more": s.listed(_OBJECT),
        "checked": s.moment,
        "timing": formats.TIMING,
        **dict.fromkeys(("hosts", "names", "tags", "needs", "metadata_recipients", "merging"), s.listed(s.text)),
    },
)
_HEAD = s.record(
    {"finished_at": s.moment, "complete": s.flag, "recipients": s.listed(s.text), "size": s.count},
    {"names": s.listed(s.text), "checked": s.moment, "timing": formats.TIMING},
)
COMMIT = re.compile(r"(\d{8}T\d{6}Z)\.(\d{8}T\d{6}Z)\.([0-9a-f]{16})")
_OWN = re.compile(
    r"data/[0-9a-f]{64}(\.[0-9a-f]{8}\.age)?|sets/\d{8}T\d{6}Z\.json|at-work/(uses|removes|writes|follows)-[0-9a-f]+"
    r"|evidence/sets/\d{8}T\d{6}Z\.(pin|unpinned|verified|(held|lost|passed|damage)-[0-9a-f]+)"
    r"|notes/(writable|[\w-]+\.json)"
    r"|parts/[^/]+\.json|(parts/[^/]+/)?evidence\.json|records(/[0-9a-f]{32}){2}"
    rf"|sets/{MARKER.pattern}|merges/{merge_log.NAME.pattern}|commits/{COMMIT.pattern}"
    rf"|journal/{packs.JOURNAL_ID}/sets/[0-9a-f]{{8}}/\d+/\d+|{packs.FOLDER}/{packs.NAME.pattern}"
)


class Point(t.NamedTuple):
    """Where a set is in a journal: its index is in the entries from `checkpoint` to `number`."""

    journal: Journal
    number: int
    checkpoint: int
    #: The last entry that removed a stream.
    removal: int = 0

    @property
    def entries(self) -> range:
        """The numbers of the entries with its index."""
        return range(self.checkpoint, self.number + 1)


@dataclasses.dataclass(frozen=True)
class StoredSet:
    """What a set in a store shows to anybody. `locked`: it was copied with a lock.

    `more`: further indexes, if several `hosts` have made the set.
    """

    name: str
    finished_at: str
    complete: bool
    recipients: tuple[str, ...]
    index: FileDigest
    objects: tuple[FileDigest, ...]
    locked: bool = False
    more: tuple[FileDigest, ...] = ()
    hosts: tuple[str, ...] = ()
    #: The streams, if the user lets anybody see them.
    names: tuple[str, ...] = ()
    #: One for each of `objects`, as the store showed it when the set appeared; see `holdings`. Older sets have none.
    tags: tuple[str, ...] = ()
    #: The older sets that were needed when it appeared. They count if the notes of the place are lost.
    needs: tuple[str, ...] = ()
    #: When a run without a directory last found that nothing had changed.
    checked: str = ""
    #: Further keys for the indexes, and for the objects with the digests in `metadata`.
    metadata_recipients: tuple[str, ...] = ()
    metadata: frozenset[str] = frozenset()
    #: Whether some files have no object of their own. Then `size` is that of all files.
    packed: bool = False
    size: int = 0
    #: Whether it has packs with frames, and the digests of those among `objects`.
    framed: bool = False
    shared: frozenset[str] = frozenset()
    #: The numbered packs by their folders. These and `objects` of a point include those of the points before it.
    packs: t.Mapping[str, Ranges] = dataclasses.field(default_factory=dict, hash=False)
    point: Point | None = None
    #: As in its set file, which a prune cannot read.
    merging: tuple[str, ...] = ()
    #: Stands for a journal whose end is damaged. All but its name is that of the last intact point.
    truncated: bool = False
    #: The list of its data is lost, so it can need objects and packs that it does not name.
    partial: bool = False
    timing: Timing = dataclasses.field(default_factory=Timing)

    @property
    def first(self) -> str:
        """Retention keeps the sets from this name up to its own together."""
        return self.point.journal.first if self.point else self.name

    @property
    def is_growing(self) -> bool:
        """Whether its journal can get further points."""
        return bool(self.point and not self.point.journal.last)

    @property
    def all_recipients(self) -> tuple[str, ...]:
        """Who can read its metadata."""
        return (*self.recipients, *self.metadata_recipients)

    @property
    def key_digest(self) -> str:
        """Equal for sets that are encrypted alike."""
        return key_digest(self.recipients, self.metadata_recipients)

    def is_metadata(self, file: FileDigest) -> bool:
        """Whether a file or an object has no message data."""
        return is_document(file) or file.sha256 in self.metadata or file == self.index or file in self.more

    def recipients_for(self, file: FileDigest) -> tuple[str, ...]:
        """Who can read a file or an object."""
        return self.all_recipients if self.metadata_recipients and self.is_metadata(file) else self.recipients

    def name_of(self, file: FileDigest) -> str:
        """The last part of the name of an object."""
        return data_name(file.sha256, self.recipients_for(file))

    def key(self, account: str) -> str:
        """The object that says that the set is there."""
        return self.point.journal.key(self.point.number) if self.point else set_key(account, self.name)

    @property
    def stored(self) -> tuple[FileDigest, ...]:
        """All its objects below `data`."""
        return self.objects if self.index == NO_INDEX else tuple(dict.fromkeys((*self.objects, self.index)))

    @property
    def files(self) -> set[str]:
        """The digests of its backups' files. Every run writes new indexes, because they have times in them."""
        own = {*(file.sha256 for file in self.objects), *map(folder_digest, self.packs)}
        return own - {one.sha256 for one in (self.index, *self.more)}

    @property
    def data(self) -> set[str]:
        """The last parts of the names of the objects with its data."""
        return set(map(self.name_of, self.stored))


@dataclasses.dataclass(frozen=True)
class SetHead:
    """The beginning of a set's object, without the list of its data. `size`: of that data, before encryption."""

    name: str
    finished_at: str
    complete: bool
    recipients: tuple[str, ...]
    size: int
    names: tuple[str, ...] = ()
    checked: str = ""
    timing: Timing = dataclasses.field(default_factory=Timing)
    #: Why it cannot be read. Then its times are estimates.
    trouble: str = ""


def folder_digest(folder: str) -> str:
    """Stands for a folder of numbered packs among the digests of objects."""
    return hashlib.sha256(folder.encode()).hexdigest()


def pack_digest(folder: str, number: int) -> str:
    """The same for one of its packs."""
    return folder_digest(f"{folder}/{number}")


def is_document(file: FileDigest) -> bool:
    """Whether a file of a backup only describes it."""
    return file.name.endswith(".json")


def is_own(key: str) -> bool:
    """Whether a copy gives such a name to an object of an account. No run removes other objects."""
    name = re.sub(r"^safety/[0-9a-f]{32}/", "", re.sub(rf"^{re.escape(SALVAGED)}/[^/]+/", "", key).partition("/")[2])
    return bool(_OWN.fullmatch(name.removesuffix(REPLACEMENT)))


def key_digest(recipients: t.Sequence[str], metadata_recipients: t.Sequence[str]) -> str:
    """A digest of both lists of public keys."""
    return hashlib.sha256((suffix(recipients) + suffix((*recipients, *metadata_recipients))).encode()).hexdigest()[:8]


def data_name(sha256: str, recipients: t.Sequence[str]) -> str:
    """The last part of `data_key`, as `stored_data` lists it. The order of the recipients does not matter."""
    return sha256 + suffix(recipients)


def same_recipients(one: t.Sequence[str], other: t.Sequence[str]) -> bool:
    """Whether two lists have the same public keys."""
    return data_name("", one) == data_name("", other)


def data_key(account: str, sha256: str, recipients: t.Sequence[str]) -> str:
    """The object with a file's content."""
    return f"{account}/data/{data_name(sha256, recipients)}"


def set_bytes(one: StoredSet) -> bytes:
    """The content of a set's object."""
    return json.dumps(set_json(one)).encode()


def set_json(one: StoredSet) -> Json:
    """The fields of a set's object."""
    is_new = one.packed or one.metadata_recipients
    body: Json = {
        "place": FRAMED if one.framed else FORMAT if is_new else 1,
        "finished_at": one.finished_at,
        "complete": one.complete,
        "recipients": list(one.recipients),
        "size": one.size if one.packed else sum(each.size for each in one.objects),
        **({"names": list(one.names)} if one.names else {}),
        **({"checked": one.checked} if one.checked else {}),
        **one.timing.dump(),
        "index": _object(one.index),
        "objects": [
            _object(each)
            | ({"metadata": True} if is_new and each.sha256 in one.metadata else {})
            | ({"shared": True} if each.sha256 in one.shared else {})
            for each in one.objects
        ],
    }
    if one.locked:
        body["locked"] = True
    if one.packed:
        body["packed"] = True
    if one.packs:
        body["packs"] = [{"folder": folder, "numbers": numbers.pairs} for folder, numbers in one.packs.items()]
    if one.merging:
        body["merging"] = list(one.merging)
    if one.more:
        body["more"] = [_object(each) for each in one.more]
    lists = {"hosts": one.hosts, "tags": one.tags, "needs": one.needs, "metadata_recipients": one.metadata_recipients}
    body.update((name, list(listed)) for name, listed in lists.items() if listed)
    return body


def parse_head(content: bytes, name: str, where: str) -> SetHead:
    """The first fields of a set's object, from its first bytes or from all. Raises StoreError."""
    beginning, more, _objects = content.partition(END_OF_HEAD)
    try:
        body = formats.document(beginning + b"}" if more else content)
        formats.require_known(body, f"{where}: backup set {name}", "place", FRAMED)
        s.check(body, _HEAD)
    except ValueError as exc:
        raise StoreError(f"{where}: cannot read backup set {name}: {exc}.", error="backup_invalid") from None
    names = tuple(body.get("names") or ())
    about = (body["finished_at"], body["complete"], tuple(body["recipients"]), body["size"])
    return SetHead(name, *about, names, body.get("checked") or "", Timing.load(body))


def _object(file: FileDigest) -> Json:
    return {"sha256": file.sha256, "size": file.size}


def write_set(store: Store, account: str, about: StoredSet) -> None:
    """Write the object of a set. It replaces an earlier one. Raises StoreError."""
    content = set_bytes(about)
    store.put(set_key(account, about.name), [content], len(content))


def read_set(store: Store, account: str, name: str, catalog: Catalog | None = None) -> StoredSet:
    """A set by its name, also a point that is not listed. `catalog` saves a listing. Raises StoreError."""
    key = set_key(account, name)
    try:
        return parse_set(store.read(key), name, f"{store.place}: {key}")
    except StoreError as exc:
        if exc.error not in LOST:
            raise
        journal = (catalog or Catalog(store, account)).journal_of(name)
        if journal is None or (entry := journal.point(name)) is None:
            raise
    return point_of(journal, entry)


def remains_of(store: Store, account: str, name: str) -> StoredSet:
    """What is known of a listed set that cannot be read. Raises StoreError."""
    journal = Catalog(store, account).journal_of(name)
    if journal and (entry := journal.last_intact()):
        return dataclasses.replace(point_of(journal, entry), name=name, truncated=True)
    return unknown_set(name, Point(journal, journal.end, journal.end) if journal else None)


def unknown_set(name: str, point: Point | None = None) -> StoredSet:
    """A set of which only the name is left."""
    return StoredSet(name, format_time(in_ns(name)), False, (), NO_INDEX, (), point=point, partial=True)


def point_of(journal: Journal, entry: Entry) -> StoredSet:
    """The set of an entry. Raises StoreError."""
    own = entry.public
    intact = entry if own["base"] == entry.number else next(journal.intact([own["base"]]), None)
    # Only retention needs the base. A restore finds its data through the index.
    base = intact.public if intact else {"index": _object(NO_INDEX), "objects": []}
    where = f"{journal.store.place}: {journal.key(entry.number)}"
    with _readable(where):
        body = {**base, **own, "packs": [*(base.get("packs") or ()), *(own.get("packs") or ())]}
        found = _set_of(body, own["name"], where)
    point = Point(journal, entry.number, own["checkpoint"], own.get("removal") or 0)
    return dataclasses.replace(found, point=point, partial=not intact, timing=found.timing.since_set(journal.first))


def head_of(journal: Journal, entry: Entry) -> SetHead:
    """The head of a point. Raises StoreError."""
    base = next(journal.intact([entry.public["base"]]), entry) if entry.public.get("named") else entry
    fields = {name: value for name, value in {**base.public, **entry.public}.items() if name != "index"}
    head = parse_head(json.dumps(fields).encode(), entry.public["name"], str(journal.store.place))
    return dataclasses.replace(head, timing=head.timing.since_set(journal.first))


@contextlib.contextmanager
def _readable(where: str) -> t.Iterator[None]:
    try:
        yield
    except (ValueError, TypeError) as exc:
        raise StoreError(f"{where} cannot be read: {exc}.", error="backup_invalid") from None


@functools.lru_cache(maxsize=1 << 16)
def _file(size: int, sha256: str) -> FileDigest:
    # The sets of a place have most of their data in common. So hundreds of them fit into memory.
    return FileDigest("", size, sha256)


def parse_set(content: bytes, name: str, where: str) -> StoredSet:
    """The set in an object. Raises StoreError, NewerVersionError."""
    with _readable(where):
        return _set_of(formats.document(content, formats.MOST_STORED), name, where)


def _set_of(body: Json, name: str, where: str) -> StoredSet:
    formats.require_known(body, where, "place", FRAMED)
    s.check(body, _SET)
    about = (body["finished_at"], body["complete"], tuple(body["recipients"]))
    names = tuple(body.get("names") or ())
    index, objects, more = (
        tuple(_file(one["size"], one["sha256"]) for one in listed)
        for listed in ([body["index"]], body["objects"], body.get("more") or ())
    )
    hosts, tags, needs = (tuple(map(sys.intern, body.get(field) or ())) for field in ("hosts", "tags", "needs"))
    locked, checked = bool(body.get("locked")), body.get("checked") or ""
    return dataclasses.replace(
        StoredSet(name, *about, index[0], objects, locked, more, hosts, names, tags, needs, checked),
        metadata_recipients=tuple(body.get("metadata_recipients") or ()),
        metadata=frozenset(sys.intern(one["sha256"]) for one in body["objects"] if one.get("metadata")),
        merging=tuple(body.get("merging") or ()),
        timing=Timing.load(body),
        packed=bool(body.get("packed")),
        framed=body["place"] == FRAMED,
        shared=frozenset(sys.intern(one["sha256"]) for one in body["objects"] if one.get("shared")),
        size=body.get("size") or 0,
        packs={one["folder"]: Ranges(one["numbers"]) for one in body.get("packs") or ()},
    )


class Catalog:
    """One listing of the sets of an account. Raises StoreError."""

    #: The markers of deleted journals. They stay while chains need their packs, so a run looks behind each only once.
    _deleted: t.ClassVar[weakref.WeakKeyDictionary[Store, set[str]]] = weakref.WeakKeyDictionary()

    def __init__(self, store: Store, account: str) -> None:
        self._store, self._account = store, account
        listed = {one.key.rpartition("/")[2].removesuffix(".json"): one for one in store.list(f"{account}/sets")}
        #: The objects of sets, and the heads of journals.
        self.objects = {name: one for name, one in sorted(listed.items()) if is_set_name(name)}
        #: The journals that may have objects, even deleted ones.
        self.markers = {found[1]: listed[found[0]] for found in map(MARKER.fullmatch, listed) if found}
        small = (name for name, one in self.objects.items() if one.size < HEAD_BYTES)
        #: The names with which a journal may begin.
        self._firsts = {*(one.partition("-")[0] for one in self.markers), *small}
        self._loaded: dict[str, Journal | None] = {}

    def journal(self, first: str) -> Journal | None:
        """The journal that begins with this set."""
        if first in self._firsts and first not in self._loaded:
            self._loaded[first] = self._load(first)
        return self._loaded.get(first)

    def _load(self, first: str) -> Journal | None:
        store, account = self._store, self._account
        head = Journal.load(store, account, first) if first in self.objects else None
        if head and head.matches_entries():
            return head
        if first in self.objects and not head:
            with ignoring(*LOST):
                parse_set(store.read(key := set_key(account, first)), first, f"{store.place}: {key}")
                return None  # a set took the name of a journal that was never published
        closed = bool(head and head.last) or first < max(self.objects, default="")
        own = sorted((one for one in self.markers if one.startswith(first)), key=lambda one: self.markers[one].modified)
        deleted = self._deleted.setdefault(store, set())
        derived = (Journal.derive(store, account, one, closed=closed) for one in reversed(own) if one not in deleted)
        if (found := next(filter(None, derived), None)) is None and closed:
            deleted.update(own)
        if head and found and found.folder == head.folder and found.known < head.known <= found.known + 2:
            return head  # It is right, and its entry is lost. A fence can precede that.
        return found or head

    def journal_of(self, name: str) -> Journal | None:
        """The journal that can have this point."""
        firsts = sorted((one for one in self._firsts if one <= name), reverse=True)
        return self.journal(name) if name in self.objects else next(filter(None, map(self.journal, firsts)), None)

    def _last_journal(self) -> Journal | None:
        return next(filter(None, map(self.journal, sorted(self._firsts, reverse=True))), None)

    def newest(self) -> str:
        """The last of `names`, without reading the earlier journals; empty if there is none."""
        journal = self._last_journal()
        return max([*self.objects, *(journal.listed() if journal else ())], default="")

    def newest_journal(self) -> Journal | None:
        """The journal that a continuous backup may be writing."""
        found = self._last_journal()
        return found if found and not found.last else None

    @functools.cached_property
    def journals(self) -> dict[str, Journal]:
        """All journals, by their first points."""
        return read_each(self.journal, sorted(self._firsts))

    def names(self) -> list[str]:
        """See `set_names`."""
        points = (name for one in self.journals.values() for name in one.listed())
        return sorted({*(self.objects.keys() - self.journals.keys()), *points})


def set_names(store: Store, account: str) -> list[str]:
    """The sets of an account in a store, the oldest first. Of a journal, only the last point."""
    return Catalog(store, account).names()


def newest_first(store: Store, account: str) -> t.Iterator[str]:
    """The sets to try in turn. The last point of a journal is followed by those at its recent checkpoints."""
    catalog = Catalog(store, account)
    for name in reversed(catalog.names()):
        yield name
        journal = catalog.journal_of(name)
        tried = None
        for entry in journal.backwards() if journal else ():
            if entry.public["name"] < name and (tried is None or entry.number <= tried):
                yield entry.public["name"]
                tried = entry.public["checkpoint"]


def stop_journal(store: Store, account: str) -> int:
    """Send a continuous backup to wait for the lock that the caller holds. Returns the number of the next entry."""
    journal = Catalog(store, account).newest_journal()
    if journal and journal.derived:
        journal = journal.updated()
    return journal.fence() if journal else 0


def close_journal(store: Store, account: str) -> list[str]:
    """Then end its journal, before a set appears that is not part of it. Returns the keys that it has written."""
    if journal := Catalog(store, account).newest_journal():
        journal.close()
    return [set_key(account, journal.first)] if journal else []


def stored_objects(store: Store, account: str) -> dict[str, Stored]:
    """The objects with data of an account, by the last part of their names."""
    return {one.key.rpartition("/")[2]: one for one in store.list(f"{account}/data")}


def stored_data(store: Store, account: str) -> dict[str, int]:
    """Their sizes."""
    return {name: one.size for name, one in stored_objects(store, account).items()}
