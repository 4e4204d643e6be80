# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""How sets lie in an object store: what each object is called, and what is in it.

`<account>/sets/<set>.json` says that a set is there. It is written last. It names streams only by option.
`<account>/data/<sha256>` is a file of a backup, under the digest of its content, so that an unchanged stream is stored
once. With recipients, it is `<sha256>.<recipients>.age`. So data for other recipients is another object.
"""

from __future__ import annotations

import dataclasses
import functools
import hashlib
import json
import re
import sys
import typing as t

from ..._base import shapes as s
from ..._base.shapes import MOST_COST
from ..._nats.model import Json
from ..._store.place import StoreError
from ..._store.store import REPLACEMENT, Store, Stored
from .. import formats
from ..local.directory import MANIFEST
from ..local.sets import is_set_name
from ..manifest import FileDigest

FORMAT = 1
#: What follows the first fields of a set's object.
END_OF_HEAD = b', "index": {'
# Each stream takes more room here than in the file of a set at home. What can be copied must also come back.
_MOST = 4 * MOST_COST
_OBJECT = s.record({"sha256": formats.SHA256, "size": s.count}, only=True)
_SET = s.record(
    {
        "place": s.one_of(FORMAT),
        "finished_at": s.moment,
        "complete": s.flag,
        "recipients": s.listed(s.text),
        "index": _OBJECT,
        "objects": s.listed(_OBJECT),
    },
    {
        "locked": s.flag,
        "more": s.listed(_OBJECT),
        "checked": s.moment,
        **dict.fromkeys(("hosts", "names", "tags", "needs"), s.listed(s.text)),
    },
)
_HEAD = s.record(
    {"finished_at": s.moment, "complete": s.flag, "recipients": s.listed(s.text), "size": s.count},
    {"names": s.listed(s.text), "checked": s.moment},
)
_OWN = re.compile(
    r"data/[0-9a-f]{64}(\.[0-9a-f]{8}\.age)?|sets/\d{8}T\d{6}Z\.json|at-work/(uses|removes|writes|follows)-[0-9a-f]+"
    r"|evidence/sets/\d{8}T\d{6}Z\.(pin|unpinned|verified|(held|passed|damage)-[0-9a-f]+)"
    r"|parts/[^/]+\.json|(parts/[^/]+/)?evidence\.json|merges/[0-9a-f]{32}\.json|records(/[0-9a-f]{32}){2}"
)
_INDEX = s.record({"set_file": s.text, "streams": s.mapped(s.listed(formats.FILE))}, only=True)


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

    @property
    def files(self) -> set[str]:
        """The digests of its backups' files. Every run writes new indexes, because they have times in them."""
        return {file.sha256 for file in self.objects} - {one.sha256 for one in (self.index, *self.more)}

    @property
    def data(self) -> set[str]:
        """The last parts of the names of the objects with its data."""
        return {data_name(one.sha256, self.recipients) for one in (self.index, *self.objects)}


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


@dataclasses.dataclass(frozen=True)
class Index:
    """What is in a set: the text of its set file, and the files of each stream."""

    set_file: str
    streams: t.Mapping[str, tuple[FileDigest, ...]]


def is_own(key: str) -> bool:
    """Whether a copy gives such a name to an object of an account. No run removes other objects."""
    return bool(_OWN.fullmatch(key.partition("/")[2].removesuffix(REPLACEMENT)))


def set_key(account: str, name: str) -> str:
    """The object that says that a set is there."""
    return f"{account}/sets/{name}.json"


@functools.lru_cache(maxsize=8)
def _digest(recipients: tuple[str, ...]) -> str:
    # An SSH key ends with a comment.
    keys = sorted({" ".join(one.split()[:2]) for one in recipients})
    return hashlib.sha256("\n".join(keys).encode()).hexdigest()[:8]


def data_name(sha256: str, recipients: t.Sequence[str]) -> str:
    """The last part of `data_key`, as `stored_data` lists it. The order of the recipients does not matter."""
    return f"{sha256}.{_digest(tuple(recipients))}.age" if recipients else sha256


def same_recipients(one: t.Sequence[str], other: t.Sequence[str]) -> bool:
    """Whether two lists have the same public keys."""
    return data_name("", one) == data_name("", other)


def data_key(account: str, sha256: str, recipients: t.Sequence[str]) -> str:
    """The object with a file's content."""
    return f"{account}/data/{data_name(sha256, recipients)}"


def set_bytes(one: StoredSet) -> bytes:
    """The content of a set's object."""
    body: Json = {
        "place": FORMAT,
        "finished_at": one.finished_at,
        "complete": one.complete,
        "recipients": list(one.recipients),
        "size": sum(each.size for each in one.objects),
        **({"names": list(one.names)} if one.names else {}),
        **({"checked": one.checked} if one.checked else {}),
        "index": _object(one.index),
        "objects": [_object(each) for each in one.objects],
    }
    if one.locked:
        body["locked"] = True
    if one.more:
        body["more"] = [_object(each) for each in one.more]
    lists = {"hosts": one.hosts, "tags": one.tags, "needs": one.needs}
    body.update((name, list(listed)) for name, listed in lists.items() if listed)
    return json.dumps(body).encode()


def parse_head(content: bytes, name: str, where: str) -> SetHead:
    """The first fields of a set's object, from its first bytes or from all. Raises StoreError."""
    beginning, more, _objects = content.partition(END_OF_HEAD)
    try:
        body = formats.document(beginning + b"}" if more else content)
        formats.require_known(body, f"{where}: the set {name}", "place")
        s.check(body, _HEAD)
    except ValueError as exc:
        raise StoreError(f"{where}: the set {name} cannot be read: {exc}.", error="backup_invalid") from None
    names = tuple(body.get("names") or ())
    about = (body["finished_at"], body["complete"], tuple(body["recipients"]), body["size"])
    return SetHead(name, *about, names, body.get("checked") or "")


def _object(file: FileDigest) -> Json:
    return {"sha256": file.sha256, "size": file.size}


def index_bytes(index: Index) -> bytes:
    """The content of a set's index."""
    streams = {name: [{"name": file.name, **_object(file)} for file in files] for name, files in index.streams.items()}
    return json.dumps({"set_file": index.set_file, "streams": streams}, sort_keys=True).encode()


def parse_index(content: bytes, where: str) -> Index:
    """The index in an object. Raises StoreError."""
    try:
        body = formats.read(content, _INDEX, _MOST)
        for name, files in body["streams"].items():
            if not any(file["name"] == MANIFEST for file in files):
                raise ValueError(f"the stream {name} has no manifest")
    except ValueError as exc:
        raise StoreError(f"{where}: the index of the set is damaged: {exc}.", error="backup_invalid") from None
    streams = {name: tuple(FileDigest(**file) for file in files) for name, files in body["streams"].items()}
    return Index(body["set_file"], streams)


def write_set(store: Store, account: str, about: StoredSet) -> None:
    """Write the object of a set. It replaces an earlier one. Raises StoreError."""
    content = set_bytes(about)
    store.put(set_key(account, about.name), [content], len(content))


def read_set(store: Store, account: str, name: str) -> StoredSet:
    """A set by its name. Raises StoreError."""
    key = set_key(account, name)
    return parse_set(store.read(key), name, f"{store.place}: {key}")


@functools.lru_cache(maxsize=1 << 16)
def _file(size: int, sha256: str) -> FileDigest:
    # The sets of a place have most of their data in common. So hundreds of them fit into memory.
    return FileDigest("", size, sha256)


def parse_set(content: bytes, name: str, where: str) -> StoredSet:
    """The set in an object. Raises StoreError, NewerVersionError."""
    try:
        body = formats.document(content, _MOST)
        formats.require_known(body, where, "place")
        s.check(body, _SET)
    except ValueError as exc:
        raise StoreError(f"{where} cannot be read: {exc}.", error="backup_invalid") from None
    about = (body["finished_at"], body["complete"], tuple(body["recipients"]))
    names = tuple(body.get("names") or ())
    index, objects, more = (
        tuple(_file(one["size"], one["sha256"]) for one in listed)
        for listed in ([body["index"]], body["objects"], body.get("more") or ())
    )
    hosts, tags, needs = (tuple(map(sys.intern, body.get(field) or ())) for field in ("hosts", "tags", "needs"))
    locked, checked = bool(body.get("locked")), body.get("checked") or ""
    return StoredSet(name, *about, index[0], objects, locked, more, hosts, names, tags, needs, checked)


def set_names(store: Store, account: str) -> list[str]:
    """The sets of an account in a store, the oldest first. One listing, nothing is downloaded."""
    names = (one.key.rpartition("/")[2].removesuffix(".json") for one in store.list(f"{account}/sets"))
    return sorted(filter(is_set_name, names))


def stored_objects(store: Store, account: str) -> dict[str, Stored]:
    """The objects with data of an account, by the last part of their names."""
    return {one.key.rpartition("/")[2]: one for one in store.list(f"{account}/data")}


def stored_data(store: Store, account: str) -> dict[str, int]:
    """Their sizes."""
    return {name: one.size for name, one in stored_objects(store, account).items()}
