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
from ..._store.store import Store
from . import layout
from .at_work import using
from .prune import read_sets, require_sets
from .sending import send
from .source import Source


@dataclasses.dataclass(frozen=True)
class Rekeyed:
    """C(sets): their names, the oldest first. C(objects), C(size) in bytes: what was encrypted and sent."""

    sets: tuple[str, ...]
    objects: int
    size: int


def rekey(
    store: Store, account: str, recipients: t.Sequence[str], identities: list[t.Any], *, parallel: int, check: bool
) -> Rekeyed:
    """Encrypt all sets for C(recipients), the newest first. The old data stays. Raises StoreError.

    If C(identities) cannot open one of the sets, nothing is changed.
    """
    require_sets(store, account)
    recipients_of(recipients)  # An invalid one ends the run before anything is sent.
    old, stored = _look(store, account, recipients)
    for one in {layout.data_name("", one.recipients): one for one in old}.values():
        Source(store, account, one, identities, stored).index()
    objects, size = 0, 0
    with using(store, account) if old and not check else contextlib.nullcontext() as mark:
        if mark is not None:  # a run that has just ended can have removed some
            old, stored = _look(store, account, recipients)
        for one in reversed(old):
            files = {file.sha256: file for file in (one.index, *one.objects)}
            missing = [file for name, file in files.items() if layout.data_name(name, recipients) not in stored]
            if mark is not None:
                source = Source(store, account, one, identities, stored)
                files_to_send = [(file, functools.partial(source.chunks, file)) for file in missing]
                send(store, account, files_to_send, recipients, parallel)
                mark.renew()
                content = layout.set_bytes(dataclasses.replace(one, recipients=tuple(recipients)))
                store.put(layout.set_key(account, one.name), [content], len(content))
            stored.update({layout.data_name(file.sha256, recipients): file.size for file in missing})
            objects, size = objects + len(missing), size + sum(file.size for file in missing)
    return Rekeyed(tuple(one.name for one in old), objects, size)


def _look(store: Store, account: str, recipients: t.Sequence[str]) -> tuple[list[layout.StoredSet], dict[str, int]]:
    """The sets for other recipients, the oldest first, and the sizes of all objects with data."""
    new = layout.data_name("", recipients)
    old = [one for one in read_sets(store, account).values() if layout.data_name("", one.recipients) != new]
    return old, layout.stored_data(store, account)
