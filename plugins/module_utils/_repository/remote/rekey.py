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

from ..._store.age import recipients_of
from ..._store.place import StoreError
from ..._store.store import Store
from . import layout
from .inherited import CLOSED
from .listing import StoredData
from .marks import using
from .prune import read_sets, require_sets
from .sending import store_data
from .sets import Source


@dataclasses.dataclass(frozen=True)
class Rekeyed:
    """`sets`: their names, the oldest first. `objects`, `size` in bytes: what was encrypted and sent.

    `failure`: about the newest set that the new keys cannot restore.
    """

    sets: tuple[str, ...]
    objects: int
    size: int
    failure: StoreError | None = None


def rekey(
    store: Store, account: str, recipients: t.Sequence[str], identities: list[t.Any], *, parallel: int, check: bool
) -> Rekeyed:
    """Encrypt all sets for `recipients`, the newest first. The old data stays. Raises StoreError.

    If `identities` cannot open one of the sets, nothing is changed. A damaged set does not stop the others.
    """
    require_sets(store, account)
    recipients_of(recipients)  # An invalid one ends the run before anything is sent.
    old, holdings, failures = _look(store, account, recipients)
    for one in {layout.data_name("", one.recipients): one for one in reversed(old)}.values():
        _require_key(Source(store, account, one, identities, holdings.sizes))
    done, objects, size = [], 0, 0
    with using(store, account) if old and not check else contextlib.nullcontext() as mark:
        if mark is not None:  # a run that has just ended can have removed some
            old, holdings, failures = _look(store, account, recipients)
        for one in old:
            files = tuple(dict.fromkeys((*one.objects, one.index)))
            # An object with the new name that no set has seen can be anything.
            missing = [file for file in files if not holdings.has(file, recipients)]
            if mark is None:
                holdings.expect(missing, recipients)
            else:
                source = Source(store, account, one, identities, holdings.sizes)
                readers = {file.sha256: functools.partial(source.chunks, file) for file in missing}
                new = dataclasses.replace(one, recipients=tuple(recipients), objects=files)
                try:
                    new = store_data(holdings, new, readers, missing, parallel, None)
                except StoreError as exc:
                    if exc.error not in CLOSED:
                        raise
                    failures.append(
                        StoreError(f"The set {one.name} keeps its old keys. {exc.message}", error=exc.error)
                    )
                    continue
                mark.renew()
                layout.write_set(store, account, new)
            done.append(one.name)
            objects, size = objects + len(missing), size + sum(file.size for file in missing)
    return Rekeyed(tuple(reversed(done)), objects, size, failures[0] if failures else None)


def _require_key(source: Source) -> None:
    try:
        source.index()
    except StoreError as exc:
        if exc.error != "backup_invalid":  # that is reported with its set
            raise


def _look(
    store: Store, account: str, recipients: t.Sequence[str]
) -> tuple[list[layout.StoredSet], StoredData, list[StoreError]]:
    """The sets for other recipients, the newest first, and an error if the newest of all is done but damaged."""
    sets = list(read_sets(store, account).values())[::-1]
    holdings, old, failures = StoredData(store, account), [], []
    for one in sets:
        if not layout.same_recipients(one.recipients, recipients):
            old.append(one)
        elif not holdings.is_whole(one) and one is sets[0]:
            text = f"{store.place}: the set {one.name} has lost data there. Make a backup and copy it, then run again."
            failures.append(StoreError(text, error="backup_invalid"))
    return old, holdings, failures
