# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Encrypts the copies of an account again, for other recipients.

The new data lies beside the old data until the set's object names it. So every set can be opened at any time, with the
old keys or with the new ones. The next run continues a killed one.
"""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import typing as t

from ..._snapshot.ranges import Ranges
from ..._store.age import recipients_of
from ..._store.place import StoreError, ignoring
from ..._store.store import Store
from ..repository import never
from . import layout
from .coding import damaged, sealed
from .inherited import CLOSED
from .journal import Entry, Journal
from .listing import StoredData
from .marks import Mark, using, writing
from .packs import Packed, numbered, put_numbered
from .parallel import side_by_side
from .prune import read_sets, require_sets
from .records import rekey_records
from .sending import store_data
from .sets import Source


@dataclasses.dataclass(frozen=True)
class Rekeyed:
    """`sets`: their names, the oldest first. `objects`, `size` in bytes: what was encrypted and sent.

    `failure`: about the newest set that the new keys cannot restore, or about a record. `records`: how many got them.
    """

    sets: tuple[str, ...]
    objects: int
    size: int
    failure: StoreError | None = None
    records: int = 0


def rekey(
    store: Store,
    account: str,
    recipients: t.Sequence[str],
    identities: list[t.Any],
    *,
    parallel: int,
    check: bool,
    metadata_recipients: t.Sequence[str] = (),
) -> Rekeyed:
    """Encrypt the records and all sets for `recipients`, the newest first. The old data stays. Raises StoreError.

    If `identities` cannot open one of the sets, nothing is changed. A damaged set does not stop the others.
    """
    require_sets(store, account)
    recipients_of(recipients)  # An invalid one ends the run before anything is sent.
    keys = layout.key_digest(recipients, metadata_recipients)
    old, holdings, failures = _look(store, account, keys)
    for one in {one.key_digest: one for one in reversed(old)}.values():
        _require_key(Source(store, account, one, identities, holdings.sizes), recipients)
    records, unopened = rekey_records(store, account, (*recipients, *metadata_recipients), identities, check=check)
    if not check and any(one.is_growing for one in old):
        with writing(store, account, never):
            layout.stop_journal(store, account)
            layout.close_journal(store, account)
    done: list[str] = []
    sent: dict[str, int] = {}
    with using(store, account) if old and not check else contextlib.nullcontext() as mark:
        if mark is not None:  # a run that has just ended can have removed some
            old, holdings, failures = _look(store, account, keys)
        for one in old:
            source = Source(store, account, one, identities, holdings.sizes)
            new = dataclasses.replace(
                one, recipients=tuple(recipients), metadata_recipients=tuple(metadata_recipients), objects=one.stored
            )
            try:
                sent.update(_rekey_set(source, new, holdings, mark, parallel))
                done.append(one.name)
            except StoreError as exc:
                if exc.error not in CLOSED:
                    raise
                failures.append(
                    StoreError(
                        f"Backup set {one.name} is still encrypted for its old keys. {exc.message}", error=exc.error
                    )
                )
    return Rekeyed(tuple(reversed(done)), len(sent), sum(sent.values()), next(iter(failures + unopened), None), records)


def _rekey_set(
    source: Source, new: layout.StoredSet, holdings: StoredData, mark: Mark | None, parallel: int
) -> dict[str, int]:
    """Returns the sizes of what is sent. Without `mark`, nothing is."""
    store, account = source.store, source.account
    if new.partial:
        raise damaged(f"{store.place}: the list of its objects")
    if mark and new.is_growing:
        raise StoreError(
            "A continuous backup is still using the old keys. Change its recipients first.", error="wrong_key"
        )
    if new.metadata_recipients or new.point:
        documents = {one.sha256 for own in source.index().streams.values() for one in own if layout.is_document(one)}
        new = dataclasses.replace(new, metadata=new.metadata | documents)
    # An object with the new name that no set has seen can be anything.
    missing = [
        one for one in new.objects if not holdings.has(one, new) and new.name_of(one) != source.about.name_of(one)
    ]
    packs: dict[str, int] = {}
    same_data = layout.same_recipients(new.recipients, source.about.recipients)
    for folder, numbers in new.packs.items():
        listed = numbered(store.list(f"{account}/{folder}"), new.recipients).items()
        there = Ranges.of(sorted(n for n, one in listed if n in numbers and (same_data or holdings.is_intact(one))))
        if lacking := numbers.without(there):
            packs.update(source.packs(Packed(folder, numbers=lacking)))

    def copy_pack(key: str, _counted: object) -> None:
        folder, _slash, name = key.rpartition("/")
        content = source.pack_for(new.recipients, key, packs[key])
        put_numbered(store, folder, int(name.partition("-")[0]), content, new.recipients)

    if mark is None:
        holdings.expect(missing, new)
    else:
        readers = {file.sha256: functools.partial(source.object_for, new.recipients, file) for file in missing}
        new = store_data(holdings, new, readers, missing, parallel, None)
        side_by_side(copy_pack, packs, parallel)
        if new.point:
            _copy_entries(source, new, new.point.journal, parallel)
        mark.renew()
        if new.point:
            new.point.journal.updated(keys=new.key_digest)
        else:
            layout.write_set(store, account, new)
    return {**packs, **{file.sha256: file.size for file in missing}}


def _copy_entries(source: Source, new: layout.StoredSet, old: Journal, parallel: int) -> None:
    journal = dataclasses.replace(old, keys=new.key_digest)
    tags = {file.sha256: tag for file, tag in zip(new.objects, new.tags)}

    def copy(number: int, _counted: object) -> None:
        for entry in old.intact([number]):
            public = {**entry.public, "recipients": new.recipients, "metadata_recipients": new.metadata_recipients}
            if "objects" in public:
                public["tags"] = [tags.get(one.sha256, "") for one in layout.point_of(old, entry).objects]
            index = b"".join(sealed(source.opened([entry.content], old.key(number)), new.all_recipients))
            content = Entry(number, public, index).dump()
            source.store.put(journal.key(number), [content], len(content))

    side_by_side(copy, range(old.end + 1), parallel)


def _require_key(source: Source, recipients: t.Sequence[str]) -> None:
    with ignoring("backup_invalid"):  # that is reported with its set
        source.index()
    if not layout.same_recipients(source.about.recipients, recipients):
        source.require_data_key()


def _look(store: Store, account: str, keys: str) -> tuple[list[layout.StoredSet], StoredData, list[StoreError]]:
    """The sets for other recipients, the newest first, and an error if the newest of all is done but damaged."""
    sets = list(read_sets(store, account).values())[::-1]
    holdings, old, failures = StoredData(store, account), [], []
    for one in sets:
        if one.key_digest != keys:
            old.append(one)
        elif not holdings.is_whole(one) and one is sets[0]:
            text = (
                f"{store.place}: backup set {one.name} is missing data. Create and copy a new backup, then run again."
            )
            failures.append(StoreError(text, error="backup_invalid"))
    return old, holdings, failures
