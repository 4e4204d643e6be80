# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Refuses a place that has other things, or the sets of another repository. A prune would take two histories for one.

A directory may go on at a place if the newest set there is its own: it has that set, or remembers that it sent it. So
of two repositories only one goes on, also if both began with the same set.
"""

from __future__ import annotations

import datetime
import os
import typing as t

from ..._base.text import shown
from ..._store.place import LOST, StoreError, ignoring
from ..._store.store import Store
from ..errors import BackupError
from ..local.sets import BackupSet, parse_moment, set_name
from . import layout
from .last_copy import last_copy


def require_unused(store: Store, account: str) -> None:
    """Before the first set: raise BackupError if the account's part of the place has something else in it."""
    for one in store.list(account):
        # Consoles make empty objects for folders, and file managers leave hidden files.
        if one.size and "/." not in one.key and not layout.is_own(one.key):
            raise BackupError(
                f"{store.place} contains {shown(one.key)}, which is not part of a backup. Use a dedicated prefix or "
                "directory.",
                error="store_other_content",
            )


def readable_set(store: Store, account: str, name: str) -> layout.StoredSet | None:
    """A set at the place; `None` if it is damaged, or if another run has just removed it. Raises StoreError."""
    with ignoring(*LOST):
        return layout.read_set(store, account, name)
    return None


def require_own(
    path: str, store: Store, local: t.Sequence[BackupSet], name: str, about: layout.StoredSet | None, take_over: str
) -> bool:
    """Raise BackupError unless the set `name` at the place is from the directory `path`, which has the sets `local`.

    `about`: that set, if it can be read. `take_over`: up to this moment, sets can be from a host that was lost.
    Returns whether it can have streams that this directory has never seen.
    """
    said = last_copy(path, str(store.place))
    whole = [one for one in local if one.whole]
    twin = next((one for one in whole if one.name == name), None)
    # Two repositories can give the same name. The moment at which a set was finished has microseconds.
    is_own = (about is None or about.finished_at == twin.finished_at) if twin else name in said.sending
    if name <= said.newest or (is_own and name in said.sending):
        return False
    if is_own:
        return twin is not None and not twin.complete  # it can be a fetched part
    if not take_over or parse_moment(name) > parse_moment(take_over):
        raise other_repository(path, store, name)
    if twin and twin is whole[-1]:
        raise BackupError(
            f"Cannot copy {twin.path}: {store.place} already has a different backup set named {name}. Copy the next "
            "set, or use another prefix.",
            error="store_other_repository",
        )
    return True


def require_mounted(path: str, store: Store) -> None:
    """Raise StoreError if a directory has lost every copy. Then it is the empty directory below a mount."""
    account, newest = os.path.basename(path), last_copy(path, str(store.place)).newest
    if store.place.scheme == "file" and newest and not any(store.list(account)):
        raise StoreError(
            f"{store.place} previously held backup set {newest} of account {account}, but now has no data for that "
            "account. Check that its disk or share is mounted. For a new disk, set resend: true for one run.",
            error="store_not_found",
        )


def require_other_account(store: Store, streams: t.Iterable[tuple[str, str]]) -> None:
    """Refuse a place in the account of the backups: both would be lost together. One common stream is proof enough.

    `streams`: names, each with the time of its creation.
    """
    for name, created in streams:
        if created and store.has_stream(name, created):
            raise StoreError(
                f"{store.place} is in the account being backed up (which has stream {name}), and would be lost with "
                "it. Use a bucket in another cluster.",
                error="invalid_options",
            )


def moment_after(name: str) -> str:
    """The value of take_over that takes over a set. The clock of its host may have been ahead."""
    return set_name(datetime.datetime.now(datetime.timezone.utc), [name])


def other_repository(path: str, store: Store, name: str) -> BackupError:
    """The error for a set at the place that is not from the directory `path`."""
    return BackupError(
        f"{store.place}/{os.path.basename(path)} contains backup set {name}, which did not come from {path}. If "
        "several repositories share this destination, use a separate prefix for each. If this host replaces the "
        f"previous backup host, set take_over: {moment_after(name)} for this destination. If the host has no "
        "persistent disk, use the destination itself as the repository.",
        error="store_other_repository",
    )
