# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Copying sets of an account's directory into an object store. A set appears there when all of its data is there."""

from __future__ import annotations

import contextlib
import dataclasses
import os
import typing as t

from ..._files.holding import hold
from ..._store.age import recipients_of
from ..._store.errors import MissingObjectError, StoreError
from ..._store.store import Store
from ..._store.versions import Locks
from ..errors import InvalidBackupError
from ..manifest import load_manifest
from ..sets.sets import BackupSet, refuse_newer_set, sets_of
from . import layout
from .at_work import using
from .evidence import save_evidence
from .last_copy import newest_copy, remember, remember_newest
from .sending import contents_of, described, is_there, send, with_names
from .strangers import other_repository, readable_set, require_own, require_unused

# An archive that follows the account removes only new sets. Each set that is held is an open file.
_HELD = 100


@dataclasses.dataclass(frozen=True)
class Copied:
    """What became of one set: C(objects) and C(size) (bytes) are what was sent. C(failure): why it was not copied."""

    name: str
    objects: int = 0
    size: int = 0
    failure: InvalidBackupError | None = None


def sets_to_copy(local: t.Sequence[BackupSet], there: t.Sequence[str], *, every: bool) -> list[BackupSet]:
    """The finished sets that a place lacks, the oldest first.

    Without C(every), a new place begins with the newest set, and gets all later ones. So a set that was removed there
    does not come back.
    """
    whole = [one for one in local if one.whole]
    if every:
        return [one for one in whole if one.name not in there]
    # The newest one there can be from another host. If its clock was wrong, no set here would ever be newer.
    common = {one.name for one in whole}.intersection(there)
    last = max(common or there, default=whole[-1].name if whole else "")
    return [one for one in whole if one.name > last] or ([] if common else whole[-1:])


def copy_sets(
    path: str,
    store: Store,
    *,
    recipients: t.Sequence[str],
    show_names: bool = False,
    every: bool,
    parallel: int,
    check: bool,
    locks: Locks | None = None,
    take_over: str = "",
    resend: bool = False,
) -> tuple[list[Copied], list[str]]:
    """Copy what a place lacks. Returns that, and the names of all sets there. Raises StoreError, BackupError.

    If the newest set there has lost data, it is copied again; with C(every), each set. A set that is damaged here does
    not keep later ones from being copied. C(locks): lock all data that the newest set needs, also what was sent with an
    earlier one. C(take_over): see L(require_own). C(resend): send all data of these sets again. Damage can keep the
    size of an object, and this host may have neither the right nor the key to read it.
    """
    account = os.path.basename(path)
    recipients_of(recipients)  # An invalid one ends the run before anything is sent.
    there = layout.set_names(store, account)
    if locks is not None:
        locks.require()
    local = sets_of(path)
    refuse_newer_set(local)
    for one in local[-_HELD:]:
        hold(one.path)
    _require_place(path, store, local, there, take_over)
    stored = layout.stored_data(store, account)
    asked = there if every else there[-1:]
    lost = [name for name in asked if not _is_intact(store, account, name, stored)]
    again = [one for one in local if one.whole and (one.name in asked if resend else one.name in lost and one.complete)]
    chosen = sorted([*again, *sets_to_copy(local, there, every=every)], key=lambda one: one.name)
    require_elsewhere(store, chosen)
    if locks is not None and there and there[-1] not in lost and not check:
        _hold_newest(store, account, there[-1], locks, always=not chosen)
    mended = max((one.name for one in chosen if one.complete or one not in again), default="")
    unmended = [name for name in lost[-1:] if mended < name]
    copied = [Copied(name, failure=_not_here(store, path, name)) for name in unmended]
    with using(store, account) if chosen and not check else contextlib.nullcontext() as mark:
        if mark is not None:  # a run that has just ended can have removed some
            stored = layout.stored_data(store, account)
            # Once the new sets are there, a prune removes the older ones, unless it knows that they are needed.
            save_evidence(path, store, account, there)
            remember(path, str(store.place), sending=[*there[-1:], *(one.name for one in chosen)])
        stored = {} if resend else stored

        def copy(one: BackupSet) -> Copied:
            index, contents = contents_of(one)
            missing = [each for each in contents if not is_there(each.digest, stored, recipients)]
            if mark is not None:
                send(store, account, [(each.digest, each.chunks) for each in missing], recipients, parallel)
                about = described(one, index, contents, recipients, locked=locks is not None)
                about = with_names(about, index) if show_names else about
                if locks is not None:
                    locks.hold(f"{account}/data/{name}" for name in about.data)
                mark.renew()
                # One that is not complete can be a fetched part of the set there.
                _publish(path, store, about, again=one in again and one.complete)
                if locks is not None:
                    locks.hold([layout.set_key(account, one.name)])
            more = 1 if recipients else 0
            sent = {layout.data_name(each.digest.sha256, recipients): each.digest.size + more for each in missing}
            stored.update(sent)
            return Copied(one.name, len(missing), sum(each.digest.size for each in missing))

        for one in chosen:
            try:
                copied.append(copy(one))
            except InvalidBackupError as exc:
                copied.append(Copied(one.name, failure=exc))
    there = sorted({*there, *(one.name for one in copied if not one.failure)})
    if not check:
        save_evidence(path, store, account, there)
        own = [one.name for one in local if one.name in there]
        remember_newest(path, str(store.place), max(own or there, default=""))
    return copied, there


def _require_place(path: str, store: Store, local: t.Sequence[BackupSet], there: t.Sequence[str], moment: str) -> None:
    account = os.path.basename(path)
    if not there:
        require_unused(store, account)
    elif there[-1] > newest_copy(path, str(store.place)):
        require_own(path, store, local, there[-1], readable_set(store, account, there[-1]), moment)


def _is_intact(store: Store, account: str, name: str, stored: t.Mapping[str, int]) -> bool:
    """Whether the store has all data of a set, as far as the names and sizes of objects show it."""
    try:
        about = layout.read_set(store, account, name)
    except MissingObjectError:
        return True  # another run has just removed it
    except StoreError as exc:
        if exc.error != "backup_invalid":
            raise
        return False
    return all(is_there(file, stored, about.recipients) for file in (about.index, *about.objects))


def _hold_newest(store: Store, account: str, name: str, locks: Locks, *, always: bool) -> None:
    """Prolong the lock of a set because nothing has changed since then, or because a killed run has not locked it."""
    key = layout.set_key(account, name)
    if always or locks.locked_until(key) < locks.now:
        about = layout.read_set(store, account, name)
        lock_set(store, account, about, about.data, locks)


def lock_set(store: Store, account: str, about: layout.StoredSet, data: t.Iterable[str], locks: Locks) -> None:
    """Lock a set at the place, and this C(data) of it. A prune asks for the lock only if the set says it has one."""
    key = layout.set_key(account, about.name)
    if not about.locked:
        content = layout.set_bytes(dataclasses.replace(about, locked=True))
        store.put(key, [content], len(content))
    locks.hold(f"{account}/data/{each}" for each in data)
    # The set last: if it is locked, the next run takes its data for locked too.
    locks.hold([key])


def _publish(path: str, store: Store, about: layout.StoredSet, *, again: bool) -> None:
    account, name = os.path.basename(path), about.name
    key, content = layout.set_key(account, name), layout.set_bytes(about)
    if again:
        store.put(key, [content], len(content))
    elif not store.create(key, content) and layout.read_set(store, account, name).finished_at != about.finished_at:
        raise other_repository(path, store, name)


def _not_here(store: Store, path: str, name: str) -> InvalidBackupError:
    """The error for a copy that has lost data, and cannot be made whole."""
    return InvalidBackupError(
        f"{store.place}: the set {name} has lost data there, and {path} does not have all of it. Make a new backup and"
        " copy it. If the bucket keeps versions, as_of of jetstream_backup_fetch can help.",
        error="backup_invalid",
    )


def require_elsewhere(store: Store, chosen: t.Sequence[BackupSet]) -> None:
    """Refuse a place in the account of the backups: both would be lost together. One common stream is proof enough."""
    newest = [(each.path, name) for each in chosen[-1:] if each.about for name in sorted(each.about.streams)]
    for place, name in newest[:5]:
        manifest = load_manifest(os.path.join(place, name))
        if manifest and manifest.created and store.has_stream(manifest.stream, manifest.created):
            raise StoreError(
                f"{store.place} is in the account that is backed up (it has the stream {name}), and would be lost"
                " together with it. Use a bucket in another cluster.",
                error="invalid_options",
            )
