# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Copying sets of an account's directory into an object store. A set appears there when all of its data is there."""

from __future__ import annotations

import contextlib
import dataclasses
import os
import threading
import typing as t

from ..._base.files import SET_FILE, read_bytes
from ..._base.locks import hold
from ..._base.turn import LITTLE
from ..._store.store import Store
from ..content import Reader
from ..errors import InvalidBackupError
from ..local.set_file import set_path
from ..local.sets import BackupSet, in_ns, refuse_newer_set, sets_of
from ..manifest import load_manifest
from ..prune import Pin
from ..repository import Repository
from ..selection import Shard
from ..transfer import Transfer
from . import layout
from .commits import mark_committed
from .evidence import keep_sets, save_evidence
from .inherited import Heir, last_sets
from .journal import set_key
from .last_copy import last_copy, remember, remember_newest
from .listing import StoredData
from .marks import Mark, using
from .ownership import other_repository, readable_set, require_other_account, require_own, require_unused
from .repository import StoreRepository
from .results import distrust_damaged
from .sending import CopyOptions, described, lock_set, never_locked, publish, store_data

# An archive that follows the account removes only new sets. Each set that is held is an open file.
_HELD = 100
# Several accounts are copied at once. The option parallel still bounds the large transfers, and so their buffers.
_LARGE = threading.Lock()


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


class Upload(Transfer):
    """A copy into an object store. The source's directory remembers what it has sent: see `last_copy`."""

    def __init__(self, source: Repository, target: StoreRepository, options: CopyOptions, heir: Heir) -> None:
        super().__init__(source, target, check=options.check)
        self._path, self._store, self._options, self._heir = source.path, target.store, options, heir
        self._account, self._place = target.account, str(target.store.place)
        self._said = last_copy(self._path, self._place)
        self.copied: list[Copied] = []
        #: The names of all sets at the destination.
        self.there: list[str] = []
        #: The shard hosts whose parts the newest set still lacks.
        self.waits_for: list[str] = []

    def _local_sets(self) -> list[BackupSet]:
        """List both sides, and check the destination. Returns the finished sets of the source."""
        self.there = self._target.set_names()
        if self._options.locks is not None:
            self._options.locks.require()
        local = sets_of(self._path)
        refuse_newer_set(local)
        for one in local[-_HELD:]:
            hold(one.path)
        if not self.there:
            require_unused(self._store, self._account)
        return [one for one in local if one.whole]

    def _marked(self) -> t.ContextManager[Mark | None]:
        return contextlib.nullcontext() if self._check else using(self._store, self._account)

    def _described(self, one: BackupSet, set_file: bytes = b"") -> tuple[layout.StoredSet, dict[str, Reader]]:
        streams = self._source.contents(one.name, sorted(name for name, own in one.streams.items() if own.digest))
        return described(one, set_file or read_bytes(set_path(one.path), SET_FILE), streams, self._options)

    def _send(
        self, about: layout.StoredSet, readers: t.Mapping[str, Reader], holdings: StoredData, *, resumes: bool
    ) -> layout.StoredSet:
        """Send the data that a set lacks. Returns the set as it may appear. `resumes`: see `StoredData.has`."""
        options = self._options
        if options.resend:
            missing = [file for file in about.objects if not holdings.is_new(file, about)]
        else:
            missing = [file for file in about.objects if not holdings.has(file, about, resumes=resumes)]
        if self._check:
            holdings.expect(missing, about)
        else:
            with _LARGE if sum(file.size for file in missing) > LITTLE else contextlib.nullcontext():
                about = store_data(holdings, about, readers, missing, options.parallel, options.locks)
        self.copied.append(Copied(about.name, len(missing), sum(file.size for file in missing)))
        return about

    def _copy_pins(self, pins: t.Mapping[str, Pin]) -> bool:
        """`save_evidence` has sent them, because a prune must know them before it sees a newer set."""
        return set(self._said.pinned) != set(pins if self._check else last_copy(self._path, self._place).pinned)

    def _release(self, notes: str, needed: t.Iterable[str], own: BackupSet, shard: Shard | None = None) -> list[str]:
        """Release and return the inherited sets that `own` replaces. `notes`: the prefix of the evidence."""
        others = set(needed).intersection(self.there) - set(last_copy(self._path, self._place).needed)
        if free := self._heir.released(self._path, self._store, self._account, others, own, shard):
            keep_sets(self._store, notes, remove=free)
        return free


class SetUpload(Upload):
    """Copies the sets that a destination lacks. A set that is damaged here does not keep later ones from being copied.

    If the newest set there has lost data or has other recipients, it is copied again; with `every`, each set.
    """

    def _plan(self) -> None:
        store, account, options, every = self._store, self._account, self._options, self._options.every
        whole = self._whole = self._local_sets()
        there, self._inherits = self.there, False
        if there and there[-1] > self._said.newest:
            last = readable_set(store, account, there[-1])
            self._inherits = require_own(self._path, store, whole, there[-1], last, options.take_over)
        # The newest one there can be from a host with a wrong clock.
        asked = there if every else sorted({*there[-1:], *(one.name for one in whole[-1:] if one.name in there)})
        #: The sets at the place that were looked at, the newest first. `None`: it cannot be read.
        self._seen = {name: readable_set(store, account, name) for name in reversed(asked)}
        holdings = self._holdings = StoredData(store, account, at_once=True)
        distrust_damaged(holdings, filter(None, self._seen.values()))
        lost = [name for name, about in self._seen.items() if not (about and holdings.is_whole(about))]
        self._inherited = last_sets(holdings, there) if self._inherits else []
        if whole:
            self._heir.require_streams(store, self._inherited, whole[-1])
        new = sets_to_copy(whole, there, every=every)
        stale = {*lost, *(asked if options.resend else self._for_others(whole))}
        stale.update(one.name for one in whole if new and one.name in there[-1:] and self._was_extended(one, new[0]))
        if there and there[-1] not in stale and not self._prolong(there[-1], always=not new):
            stale.add(there[-1])
        # A killed run can also have published an older set last.
        older = set(self._said.sending).intersection(there[:-1], self._seen) - stale
        stale.update(name for name in older if self._was_never_locked(name) and not self._prolong(name, always=True))
        again = [one for one in whole if one.name in stale and self._has_all(one)]
        chosen = self._chosen = sorted([*again, *new], key=lambda one: one.name)
        require_elsewhere(store, chosen)
        lost = [name for name in lost if name == there[-1] or not self._is_listed(name, holdings)]
        # A prune may have removed an old set meanwhile.
        lost = sorted(set(lost).intersection(layout.set_names(store, account)))[-1:] if lost else []
        mended = max((one.name for one in chosen), default="")
        self.copied = [Copied(name, failure=_not_here(store, self._path, name)) for name in lost if mended < name]

    def _copy_sets(self) -> list[str]:
        store, account, newest = self._store, self._account, next(iter(self._seen.values()), None)
        if not self._check and (self._inherited or (newest and newest.needs)):
            keep_sets(store, account, add=(one.name for one in self._inherited), needs=newest.needs if newest else ())
        if self._chosen:
            self._copy_chosen()
        sent = [one.name for one in self.copied if not one.failure]
        self.there = sorted({*self.there, *sent})
        own = [one for one in self._whole if one.name in self.there]
        # Until this host has a set of its own there, the next run must take the place over again.
        if not self._check and (self._whole or not self._inherits):
            needed = save_evidence(self._path, store, account, self.there).needed
            if own and len(sent) == len(self.copied):
                self._release(account, needed, own[-1])
            remember_newest(self._path, self._place, max([one.name for one in own] or self.there, default=""))
        # Old sets can have millions of backups. The newest set of the last copy can have been verified since.
        recent = (one for one in own if self._options.every or not one.unread or one.name >= self._said.newest)
        return [*sent, *(one.name for one in recent)]

    def _is_listed(self, name: str, holdings: StoredData) -> bool:
        about = self._seen[name]
        return about is not None and holdings.is_listed(about)

    def _for_others(self, whole: t.Sequence[BackupSet]) -> list[str]:
        """The newest set, if the present recipients cannot open it. Without recipients, none is decrypted."""
        about, recipients = self._seen.get(whole[-1].name) if whole else None, self._options.recipients
        return [about.name] if about and recipients and about.key_digest != self._options.key_digest else []

    def _was_extended(self, one: BackupSet, following: BackupSet) -> bool:
        """Idle intervals extend a set after its upload. The next set repeats that, except for a lost stream."""
        copy, about = self._seen.get(one.name), one.about
        if not (copy and about and following.about and copy.key_digest == self._options.key_digest):
            return False
        idle = about.timing.continuous_at and about.checked and in_ns(about.checked) > one.finished_ns
        return bool(idle) and any(one.name in lost.sets for lost in following.about.vanished.values())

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
            return about.files <= self._described(one)[0].files
        except InvalidBackupError:
            return False

    def _was_never_locked(self, name: str) -> bool:
        locks, about = self._options.locks, self._seen[name]
        return bool(locks and about and about.locked and never_locked(locks, about.key(self._account)))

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

    def _copy_chosen(self) -> None:
        needs: tuple[str, ...] = ()
        with self._marked() as mark:
            if mark is not None:
                # A run that has just ended can have removed some.
                self._holdings.look_again()
                # Once the new sets are there, a prune removes the older ones, unless it knows that they are needed.
                needs = save_evidence(self._path, self._store, self._account, self.there).needed
                remember(self._path, self._place, sending=[*self.there[-1:], *(one.name for one in self._chosen)])
            for one in self._chosen:
                resumes = one.name in self._said.sending and one.name > self._said.newest
                try:
                    about = self._send(*self._described(one), self._holdings, resumes=resumes)
                except InvalidBackupError as exc:
                    self.copied.append(Copied(one.name, failure=exc))
                    continue
                if mark is not None:
                    mark.renew()
                    self._publish(dataclasses.replace(about, needs=needs))

    def _publish(self, about: layout.StoredSet) -> None:
        if not publish(self._store, self._account, about, replace=about.name in self._seen):
            raise other_repository(self._path, self._store, about.name)
        if self._options.locks is not None:
            lock_set(self._store, self._account, about, self._options.locks)
        mark_committed(self._store, self._account, about)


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
