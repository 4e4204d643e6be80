# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The files of a set, and how they are sent to an object store."""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import typing as t

from ..._base.progress import meter
from ..._store.place import ignoring
from ..._store.store import Store
from ..._store.versions import Locks
from ..content import Content, Contents, Reader, in_memory
from ..local.set_file import SetFile
from ..local.sets import BackupSet
from ..manifest import FileDigest
from . import layout
from .coding import sealed
from .index import Index, index_bytes
from .journal import set_key
from .listing import StoredData
from .packs import numbered
from .parallel import Counted, side_by_side


@dataclasses.dataclass(frozen=True)
class CopyOptions:
    """How to copy.

    `locks`: lock all data that the newest set needs, also what was sent with an earlier one. `take_over`: see
    `require_own`. `resend`: send all data again. Damage on the disks of a store changes nothing that a listing shows.
    """

    recipients: t.Sequence[str]
    parallel: int
    check: bool = False
    show_names: bool = False
    locks: Locks | None = None
    take_over: str = ""
    resend: bool = False
    metadata_recipients: t.Sequence[str] = ()
    #: Also copy and repair the older sets.
    every: bool = False

    @property
    def key_digest(self) -> str:
        """As in the sets that are written with these options."""
        return layout.key_digest(self.recipients, self.metadata_recipients)

    def describe(self, name: str, file: SetFile, index: Index) -> layout.StoredSet:
        """What a store shows of a set that is written with these options, so far without its index and packs."""
        files = {one.sha256: one for own in index.streams.values() for one in own}
        own = [one for digest, one in files.items() if digest not in index.inline and digest not in index.packed]
        return layout.StoredSet(
            name,
            file.finished_at,
            file.complete,
            tuple(self.recipients),
            layout.NO_INDEX,
            tuple(FileDigest("", one.size, one.sha256) for one in own),
            locked=self.locks is not None,
            names=tuple(sorted(index.streams)) if self.show_names else (),
            metadata_recipients=tuple(self.metadata_recipients),
            metadata=frozenset(one.sha256 for one in own if layout.is_document(one)),
            packed=len(own) < len(files),
            framed=any(one.is_framed for one in index.packed.values()),
            shared=frozenset(index.shared),
            size=sum(one.size for one in files.values()),
            merging=file.merging,
            timing=file.timing,
        )


def send(
    store: Store,
    account: str,
    files: t.Sequence[Content],
    about: layout.StoredSet,
    parallel: int,
    *,
    shown: bool = True,
) -> None:
    """Send files, each with what reads it, several at a time. The first failure ends the others, and is raised.

    They are encrypted like the set `about`. `shown`: the live progress counts each file.
    """

    def send_one(one: Content, counted: Counted) -> None:
        file, read = one
        name = f"{account}/{file.sha256[:12]}"
        key = f"{account}/data/{about.name_of(file)}"
        # The store cannot repeat a multipart upload by itself. That is needed if the credentials were renewed
        # meanwhile, or if its completion got no response and the user may not read the object back.
        with meter.stream(name, file.size) if shown else contextlib.nullcontext():
            for repeatable in (("store_denied", "store_object_missing"), ()):
                with ignoring(*repeatable):
                    store.put(key, sealed(counted(read(), name), about.recipients_for(file)), file.size)
                    return

    meter.plan([file.size for file, _read in files if shown])
    side_by_side(send_one, files, parallel)


def store_data(
    holdings: StoredData,
    about: layout.StoredSet,
    readers: t.Mapping[str, Reader],
    missing: t.Sequence[FileDigest],
    parallel: int,
    locks: Locks | None,
) -> layout.StoredSet:
    """Send what a set lacks, and lock all its data. Returns the set as it may appear.

    `readers`: by digest. An object without one is copied within the store if its lock has another mode.
    """

    def key(file: FileDigest) -> str:
        return f"{holdings.account}/data/{about.name_of(file)}"

    def write(files: t.Sequence[FileDigest]) -> None:
        pairs = [Content(file, readers[file.sha256]) for file in files if file.sha256 in readers]
        send(holdings.store, holdings.account, pairs, about, parallel)
        rewrite(holdings.store, [key(file) for file in files if file.sha256 not in readers])

    write(missing)
    if locks is not None:
        by_key = {key(file): file for file in about.objects}
        locks.hold(by_key, lambda keys: write([by_key[one] for one in keys]))
    return holdings.seen(about)


def rewrite(store: Store, keys: t.Iterable[str]) -> None:
    """Store objects again as they are, so that the new versions can get another lock. That needs no key."""
    for key in keys:
        size = store.size(key)
        store.put(key, store.chunks(key, size), size)


def lock(store: Store, keys: t.Iterable[str], locks: Locks) -> None:
    """Lock objects, whatever lock they have."""
    locks.hold(keys, functools.partial(rewrite, store))


def never_locked(locks: Locks, key: str) -> bool:
    """Whether an object has no lock, not even an expired one."""
    return locks.locked_until(key).timestamp() < 0


def lock_packs(store: Store, account: str, about: layout.StoredSet, locks: Locks) -> None:
    """Lock the numbered packs of a set."""
    for folder, numbers in about.packs.items():
        packs = numbered(store.list(f"{account}/{folder}"), about.recipients)
        lock(store, [one.key for number, one in packs.items() if number in numbers], locks)


def lock_set(store: Store, account: str, about: layout.StoredSet, locks: Locks) -> None:
    """Lock the object of a set, after its data: the next run takes a locked set for one whose data is locked."""
    lock_packs(store, account, about, locks)
    marked = dataclasses.replace(about, locked=True)
    if not about.locked:  # a prune asks for the lock only if the set says that it has one
        layout.write_set(store, account, marked)
    locks.hold([set_key(account, about.name)], lambda _keys: layout.write_set(store, account, marked))


def described(
    one: BackupSet, set_file: bytes, streams: Contents, options: CopyOptions
) -> tuple[layout.StoredSet, dict[str, Reader]]:
    """What a store shows of a set with these backups, and the reader of each of its objects by digest."""
    files = {name: tuple(each.digest for each in own) for name, own in streams.items()}
    index = in_memory(index_bytes(Index(set_file.decode(), files)))
    readers = {each.digest.sha256: each.chunks for own in (*streams.values(), [index]) for each in own}
    about = options.describe(one.name, t.cast("SetFile", one.about), Index("", files))
    return dataclasses.replace(about, index=index.digest, objects=(*about.objects, index.digest)), readers


def publish(store: Store, account: str, about: layout.StoredSet, *, replace: bool) -> bool:
    """Make a set visible, after all its data. Returns false if a different set has the name of a new one."""
    if not replace:
        if store.create(set_key(account, about.name), layout.set_bytes(about)):
            return True
        if layout.read_set(store, account, about.name).finished_at != about.finished_at:
            return False
    # If a concurrent run has sent the same set, this run has seen the later tags.
    layout.write_set(store, account, about)
    return True
