# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Copying sets of an account's directory into an object store. A set appears there when all of its data is there."""

from __future__ import annotations

import contextlib
import dataclasses
import os
import typing as t

from ..._base.locks import hold
from ..._store.age import recipients_of
from ..._store.place import StoreError
from ..._store.store import Store
from ..._store.versions import Locks
from ..errors import InvalidBackupError
from ..local.sets import BackupSet, refuse_newer_set, sets_of
from ..manifest import load_manifest
from . import layout
from .evidence import keep_sets, save_evidence
from .inherited import Heir, last_sets
from .journal import set_key
from .last_copy import last_copy, newest_copy, remember, remember_newest
from .listing import StoredData
from .marks import Mark, using
from .ownership import other_repository, readable_set, require_own, require_unused
from .results import distrust_damaged
from .sending import contents_of, described, lock_set, store_data, with_names

# An archive that follows the account removes only new sets. Each set that is held is an open file.
_HELD = 100


@dataclasses.dataclass(frozen=True)
class Copied:
    """What became of one set: `objects` and `size` (bytes) are what was sent. `failure`: why it was not copied."""

    name: str
    objects: int = 0
    size: int = 0
    failure: InvalidBackupError | None = None


def sets_to_copy(local: t.Sequence[BackupSet], there: t.Sequence[str], *, every: bool) -> list[BackupSet]:
    """The finished sets that a place lacks, the oldest first.

    Without `every`, a new place begins with the newest set, and gets all later ones. So a set that was removed there
    does not come back.
    """
    whole = [one for one in local if one.whole]
    if every:
        return [one for one in whole if one.name not in there]
    # The newest one there can be from another host. If its clock was wrong, no set here would ever be newer.
    common = {one.name for one in whole}.intersection(there)
    last = max(common or there, default=whole[-1].name if whole else "")
    return [one for one in whole if one.name > last] or ([] if common else whole[-1:])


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

    @property
    def key_digest(self) -> str:
        """As in the sets that are written with these options."""
        return layout.key_digest(self.recipients, self.metadata_recipients)


def copy_sets(
    path: str, store: Store, *, every: bool, heir: Heir | None = None, **options: t.Any
) -> tuple[list[Copied], list[str]]:
    """Copy what a place lacks. Returns that, and the names of all sets there. Raises StoreError, BackupError.

    If the newest set there has lost data or has other recipients, it is copied again; with `every`, each set. A set
    that is damaged here does not keep later ones from being copied. `options`: those of `CopyOptions`.
    """
    return _Copy(path, store, CopyOptions(**options), heir or Heir()).run(every=every)


class _Copy:
    """One run for the directory of one account."""

    def __init__(self, path: str, store: Store, options: CopyOptions, heir: Heir) -> None:
        self._path, self._store, self._options, self._heir = path, store, options, heir
        self._account, self._place = os.path.basename(path), str(store.place)
        self._said = last_copy(path, self._place)
        #: The sets at the place that were looked at, the newest first. `None`: it cannot be read.
        self._seen: dict[str, layout.StoredSet | None] = {}

    def run(self, *, every: bool) -> tuple[list[Copied], list[str]]:
        store, account, options = self._store, self._account, self._options
        recipients_of(options.recipients)  # An invalid one ends the run before anything is sent.
        there = layout.set_names(store, account)
        if options.locks is not None:
            options.locks.require()
        local = sets_of(self._path)
        refuse_newer_set(local)
        for one in local[-_HELD:]:
            hold(one.path)
        whole = [one for one in local if one.whole]
        inherits = _require_place(self._path, store, local, there, options.take_over)
        # The newest one there can be from a host with a wrong clock.
        asked = there if every else sorted({*there[-1:], *(one.name for one in whole[-1:] if one.name in there)})
        self._seen = {name: readable_set(store, account, name) for name in reversed(asked)}
        holdings = StoredData(store, account, at_once=True)
        distrust_damaged(holdings, filter(None, self._seen.values()))
        lost = [name for name, about in self._seen.items() if not (about and holdings.is_whole(about))]
        inherited = last_sets(holdings, there) if inherits else []
        if whole:
            self._heir.require_streams(store, inherited, whole[-1])
        new = sets_to_copy(local, there, every=every)
        stale = {*lost, *(asked if options.resend else self._for_others(whole))}
        if there and there[-1] not in stale and not self._prolong(there[-1], always=not new):
            stale.add(there[-1])
        again = [one for one in whole if one.name in stale and self._has_all(one)]
        chosen = sorted([*again, *new], key=lambda one: one.name)
        require_elsewhere(store, chosen)
        lost = [name for name in lost if name == there[-1] or not self._is_listed(name, holdings)]
        # A prune may have removed an old set meanwhile.
        lost = sorted(set(lost).intersection(layout.set_names(store, account)))[-1:] if lost else []
        mended = max((one.name for one in chosen), default="")
        copied = [Copied(name, failure=_not_here(store, self._path, name)) for name in lost if mended < name]
        newest = next(iter(self._seen.values()), None)
        if not options.check and (inherited or (newest and newest.needs)):
            keep_sets(store, account, add=(one.name for one in inherited), needs=newest.needs if newest else ())
        copied += self._copy_all(chosen, there, holdings) if chosen else []
        there = sorted({*there, *(one.name for one in copied if not one.failure)})
        # Until this host has a set of its own there, the next run must take the place over again.
        if not options.check and (whole or not inherits):
            self._finish(whole, there, failed=any(one.failure for one in copied))
        return copied, there

    def _is_listed(self, name: str, holdings: StoredData) -> bool:
        about = self._seen[name]
        return about is not None and holdings.is_listed(about)

    def _for_others(self, whole: t.Sequence[BackupSet]) -> list[str]:
        """The newest set, if the present recipients cannot open it. Without recipients, none is decrypted."""
        about, recipients = self._seen.get(whole[-1].name) if whole else None, self._options.recipients
        return [about.name] if about and recipients and about.key_digest != self._options.key_digest else []

    def _has_all(self, one: BackupSet) -> bool:
        """Whether a set here may replace the one of its name there. One that is not complete can be a fetched part."""
        about = self._seen[one.name]
        if about is not None and about.finished_at != one.finished_at:
            return False  # another repository gave the same name
        if about is not None and about.point:
            return False  # it was fetched, and cannot stand in for the earlier points of its journal
        if one.complete or about is None:
            return one.complete or one.name in self._said.sending
        try:
            return about.files <= {each.digest.sha256 for each in contents_of(one)[1]}
        except InvalidBackupError:
            return False

    def _prolong(self, name: str, *, always: bool) -> bool:
        """Prolong the lock of a set because nothing has changed since then, or because a killed run has not locked it.

        Returns false if the set has to be copied again for that.
        """
        locks, about = self._options.locks, self._seen[name]
        if locks is None or about is None or about.point or self._options.check:
            return True
        if always or locks.locked_until(set_key(self._account, name)) < locks.now:
            if locks.try_hold([f"{self._account}/data/{each}" for each in about.data]):
                return False
            lock_set(self._store, self._account, about, locks)
        return True

    def _copy_all(self, chosen: t.Sequence[BackupSet], there: t.Sequence[str], holdings: StoredData) -> list[Copied]:
        store, account = self._store, self._account
        needs: tuple[str, ...] = ()
        copied = []
        with contextlib.nullcontext() if self._options.check else using(store, account) as mark:
            if mark is not None:
                # A run that has just ended can have removed some.
                holdings.look_again()
                # Once the new sets are there, a prune removes the older ones, unless it knows that they are needed.
                needs = save_evidence(self._path, store, account, there).needed
                remember(self._path, self._place, sending=[*there[-1:], *(one.name for one in chosen)])
            for one in chosen:
                try:
                    copied.append(self._copy(one, holdings, mark, needs))
                except InvalidBackupError as exc:
                    copied.append(Copied(one.name, failure=exc))
        return copied

    def _copy(self, one: BackupSet, holdings: StoredData, mark: Mark | None, needs: tuple[str, ...]) -> Copied:
        options = self._options
        index, contents = contents_of(one)
        about = described(
            one, index, contents, options.recipients, options.metadata_recipients, locked=options.locks is not None
        )
        about = dataclasses.replace(with_names(about, index) if options.show_names else about, needs=needs)
        if options.resend:
            missing = [file for file in about.objects if not holdings.is_new(file, about)]
        else:
            resumes = one.name in self._said.sending and one.name > self._said.newest
            missing = [file for file in about.objects if not holdings.has(file, about, resumes=resumes)]
        if mark is None:
            holdings.expect(missing, about)
        else:
            readers = {each.digest.sha256: each.chunks for each in contents}
            about = store_data(holdings, about, readers, missing, options.parallel, options.locks)
            mark.renew()
            self._publish(about)
            if options.locks is not None:
                lock_set(self._store, self._account, about, options.locks)
        return Copied(one.name, len(missing), sum(file.size for file in missing))

    def _publish(self, about: layout.StoredSet) -> None:
        store, account, name = self._store, self._account, about.name
        if name in self._seen:
            layout.write_set(store, account, about)
        elif not store.create(set_key(account, name), layout.set_bytes(about)):
            if layout.read_set(store, account, name).finished_at != about.finished_at:
                raise other_repository(self._path, store, name)
            layout.write_set(store, account, about)  # a run beside this one has sent it, with other tags

    def _finish(self, whole: t.Sequence[BackupSet], there: t.Sequence[str], *, failed: bool) -> None:
        """Write the notes, there and here."""
        store, account = self._store, self._account
        needed = save_evidence(self._path, store, account, there).needed
        own = [one for one in whole if one.name in there]
        if own and not failed:
            others = set(needed).intersection(there) - set(last_copy(self._path, self._place).needed)
            if free := self._heir.released(self._path, store, account, others, own[-1]):
                keep_sets(store, account, remove=free)
        remember_newest(self._path, self._place, max([one.name for one in own] or there, default=""))


def _require_place(path: str, store: Store, local: t.Sequence[BackupSet], there: t.Sequence[str], moment: str) -> bool:
    """Returns the same as `require_own`."""
    account = os.path.basename(path)
    if not there:
        require_unused(store, account)
    if not there or there[-1] <= newest_copy(path, str(store.place)):
        return False
    return require_own(path, store, local, there[-1], readable_set(store, account, there[-1]), moment)


def _not_here(store: Store, path: str, name: str) -> InvalidBackupError:
    """The error for a copy that has lost data, and cannot be made whole."""
    return InvalidBackupError(
        f"{store.place}: backup set {name} is missing data, and cannot be fully repaired from {path}. Create and copy "
        "a new backup. In a versioned bucket, jetstream_backup_fetch with as_of may recover the data.",
        error="backup_invalid",
    )


def require_elsewhere(store: Store, chosen: t.Sequence[BackupSet]) -> None:
    """`require_other_account` with some streams of the newest set."""
    newest = [(each.path, name) for each in chosen[-1:] if each.about for name in sorted(each.about.streams)]
    manifests = (load_manifest(os.path.join(place, name)) for place, name in newest[:5])
    require_other_account(store, [(one.stream, one.created) for one in manifests if one])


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
