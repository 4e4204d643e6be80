# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Retention in an object store: reads the facts without a key, removes sets and their data, keeps pins and holds."""

from __future__ import annotations

import contextlib
import dataclasses
import datetime
import functools
import itertools
import time
import typing as t
from concurrent.futures import ThreadPoolExecutor

from ..._base.changes import tracker
from ..._base.times import SECOND, format_time, now
from ..._nats.errors import OptionsError
from ..._store.place import MissingObjectError, StoreError
from ..._store.store import Store, Stored
from ..._store.versions import Locks
from ..local import held
from ..local.directory import DRILLED
from ..local.retention import Keep
from ..local.set_file import SetFile
from ..local.sets import BackupSet
from ..prune import Facts, Freed, Pin, Pruned, Retention
from ..records import Records
from . import layout
from .coding import suffix
from .commits import Commits
from .evidence import FOLDER, HELD, PIN, REASONS, UNPINNED, VERIFIED, Labels, all_evidence, sha256, with_reason
from .journal import set_key
from .listing import StoredData
from .marks import USES, Mark, removing, using
from .points import unused
from .records import PublicRecords, record_key
from .results import Results, is_result
from .sets import choose

# The next copy goes on with what a killed one has sent, if it runs in this time.
_RESUMED = datetime.timedelta(days=7)
# More could take longer than a brief store allows.
_AT_ONCE = 500
_READERS = 8


def require_sets(store: Store, account: str) -> None:
    """Raise StoreError if the place has no sets of an account."""
    if not layout.set_names(store, account):
        raise StoreError(
            f"{store.place} has no backup sets for account {account}. Check the URL.", error="set_not_found"
        )


def read_sets(store: Store, account: str) -> dict[str, layout.StoredSet]:
    """The sets, the oldest first, except those that another run has just removed. Raises StoreError.

    One that cannot be read is `truncated` or `partial`.
    """
    catalog = layout.Catalog(store, account)

    def read(name: str) -> layout.StoredSet | None:
        try:
            return layout.read_set(store, account, name, catalog)
        except MissingObjectError:
            return None
        except StoreError as exc:
            if exc.error != "backup_invalid":
                raise
            return layout.remains_of(store, account, name)

    with ThreadPoolExecutor(_READERS) as pool:
        return {one.name: one for one in pool.map(read, catalog.names()) if one is not None}


def _with_lost(sets: t.Mapping[str, layout.StoredSet], commits: Commits) -> dict[str, layout.StoredSet]:
    """Add the sets that have lost their objects. Their data stays until they expire, so that they can be recovered."""
    found = dict(sets)
    for name in commits.lost_sets(one.first for one in sets.values()) if sets else ():
        newest = sets[max(sets)]  # what it protects must stay if a later set is lost
        found.setdefault(
            name, dataclasses.replace(layout.unknown_set(name), needs=newest.needs, merging=newest.merging)
        )
    return dict(sorted(found.items()))


class StoreRetention(Retention):
    """For a prune, `store` must be brief: see `marks`. `records`: the encrypted ones.

    `locks` makes what asks for object locks. That needs another library, so it is called only if there are any.
    """

    def __init__(self, store: Store, account: str, records: Records, locks: t.Callable[[], Locks]) -> None:
        self._store, self._account, self._records = store, account, records
        self._locks = functools.lru_cache(maxsize=1)(locks)

    def prune(self, keep: Keep, *, check: bool, copies: t.Mapping[str, str] | None = None) -> Pruned:
        if copies:
            raise OptionsError(
                "copies applies only to a local repository, but path is a remote repository. Remove the copies option."
            )
        plan = super().prune(keep, check=check)
        return dataclasses.replace(plan, freed=plan.freed or Freed())

    @contextlib.contextmanager
    def pruning(self, *, check: bool) -> t.Iterator[Facts]:
        store, account = self._store, self._account
        require_sets(store, account)
        with contextlib.nullcontext() if check else removing(store, account) as mark:
            # If no other run uses the data now, none begins until this one has ended. So no sets are added.
            self._alone = mark if mark and USES not in mark.renew() else None
            listed, self._commits = read_sets(store, account), Commits(store, account)
            sets = self._sets = _with_lost(listed, self._commits)
            labels, holdings = self._labels, self._holdings = Labels(store, account), StoredData(store, account)
            results = self._results = Results(labels, holdings)
            self._lost = _damaged(holdings, sets)
            known = all_evidence(store, account, list(sets), sets[max(sets)].needs if sets else ())
            verified = set(map(self._holder, (known.verified, *labels.sets(VERIFIED))))
            pins = sorted(labels.pins(known).items(), key=lambda item: item[1].end)
            yield Facts(
                list(map(self._described, sets.values())),
                pins={self._holder(name): pin for name, pin in pins},
                held=set(map(self._holder, self._held(settled=check or self._alone is not None))),
                damaged={name: () for name, about in sets.items() if name in self._lost or results.damage(about)},
                verified=lambda one: one.name in verified,
                drilled=lambda one: one.name == known.drilled or bool(results.last_passed(DRILLED, sets[one.name])),
                needed=lambda _asked: dict.fromkeys(
                    map(self._holder, known.needed), "may be needed to restore a stream"
                ),
                locked=self._locked,
            )

    def _described(self, one: layout.StoredSet) -> BackupSet:
        merging = tuple(map(self._holder, one.merging))
        about = SetFile("", one.finished_at, one.complete, {}, one.checked, merging=merging, timing=one.timing)
        return BackupSet(one.name, "", about)

    def _held(self, *, settled: bool) -> set[str]:
        """A user ends a hold by deleting its record. Unless `settled`, another run may be about to write that."""
        found = self._labels.sets(HELD)
        if not (found and settled):
            return found
        records = self._store.list(record_key(self._account, held.FOLDER, "").rpartition("/")[0])
        return self._labels.sets(HELD, {one.key.rpartition("/")[2] for one in records if one.size})

    def _holder(self, name: str) -> str:
        """The listed set that a set stays with: for a point, the last one of its journal."""
        later = (one.name for one in self._sets.values() if one.first <= name and (name <= one.name or one.is_growing))
        return name if name in self._sets else next(later, name)

    def _locked(self, one: BackupSet) -> str:
        if not self._sets[one.name].locked:
            return ""
        until = self._locks().locked_until(self._sets[one.name].key(self._account)).timestamp()
        return f"locked until {format_time(int(until) * SECOND)}" if until > time.time() else ""

    def remove(self, sets: t.Sequence[BackupSet]) -> Freed:
        store, account, kept = self._store, self._account, self._sets
        outdated = self._commits.outdated({one.first for one in kept.values()}) if self._alone else []
        self._delete(sorted({*outdated, *self._commits.keys_of({kept[one.name].first for one in sets})}))
        if sets:
            store.delete([set_key(account, kept[one.name].first) for one in sets])
            tracker.record()
        removed = [kept.pop(one.name) for one in sets]
        # Entries go before any data, even beside other runs: a journal that has lost only its head is rebuilt.
        for journal in (one.point.journal for one in removed if one.point):
            entries = (one.key for one in store.list(f"{account}/journal/{journal.id}/sets") if layout.is_own(one.key))
            # From the end, so that a killed prune leaves the intact beginning.
            self._delete(sorted(entries, key=lambda key: (len(key), key), reverse=True))
        if self._alone is None:
            return Freed(postponed=True)
        self._remove_labels()
        unneeded, rest = {each for one in removed for each in one.data}, unused(store, account, kept.values(), removed)
        return Freed(*_remove_data(self._holdings, self._alone, kept, self._lost, unneeded, rest))

    def _remove_labels(self) -> None:
        """Remove the labels of sets that are gone, and outdated results."""
        listed = self._labels.listed
        gone = [
            name for name in listed if not is_result(name) and self._holder(name.partition(".")[0]) not in self._sets
        ]
        keys = [record_key(self._account, REASONS, name.partition(".")[0]) for name in gone if name.endswith(PIN)]
        keys += (listed[name].key for name in (*gone, *self._results.outdated(self._sets.values())))
        self._delete(keys)

    def _delete(self, keys: t.Sequence[str]) -> None:
        for start in range(0, len(keys), _AT_ONCE):
            self._store.delete(keys[start : start + _AT_ONCE])

    def pin(self, wanted: str, pin: Pin | None, *, check: bool) -> tuple[str, Pin | None]:
        store, account = self._store, self._account
        about, labels = choose(store, account, wanted), Labels(store, account)
        name, copied = about.name, all_evidence(store, account, layout.set_names(store, account))
        before = labels.pins(copied, pin.reason if pin else "").get(name)
        if pin == before:
            return name, before
        before = before and with_reason(name, before, self._records)
        if check:
            return name, before
        if pin is None:
            labels.remove(f"{name}.{PIN}")
        else:
            # A reason can name streams.
            if about.recipients:
                self._records.write(REASONS, name, pin.reason.encode())
            reason = {"reason": "" if about.recipients else pin.reason, "reason_sha256": sha256(pin.reason)}
            labels.write(f"{name}.{PIN}", {**reason, "until": pin.until, "at": now()})
            self._require_kept(name)
        if name in copied.pinned:
            labels.write(f"{name}.{UNPINNED}")
        return name, before

    def hold(self, name: str, streams: t.Iterable[str]) -> None:
        labels = Labels(self._store, self._account)
        for stream in streams:
            labels.write(_hold(name, stream))
        self._require_kept(name)

    def release(self, name: str, streams: t.Iterable[str]) -> None:
        for stream in streams:
            PublicRecords(self._store, self._account).delete(FOLDER, _hold(name, stream))

    def _require_kept(self, name: str) -> None:
        """Wait for the prunes that have not seen a new label. Raises PathError if one of them has removed the set."""
        with using(self._store, self._account):
            choose(self._store, self._account, name)


def _hold(name: str, stream: str) -> str:
    record = record_key("", held.FOLDER, held.record_name(stream)).rpartition("/")[2]
    return f"{name}.{HELD}-{record}"


def _damaged(holdings: StoredData, sets: t.Mapping[str, layout.StoredSet]) -> set[str]:
    """The sets after the newest whole one, and older ones whose objects are missing or cut."""
    later = itertools.takewhile(lambda name: not holdings.is_whole(sets[name]), reversed(list(sets)))
    return {*later, *(name for name, about in sets.items() if not holdings.is_listed(about))}


def _needed(holdings: StoredData, sets: t.Mapping[str, layout.StoredSet], damaged: t.Container[str]) -> set[str]:
    """The objects of these sets. If one is lost, also those with its content for other recipients."""
    needed, lost = set(), set()
    for about in reversed(list(sets.values())):
        needed |= about.data
        if about.name in damaged and not holdings.is_whole(about):
            lost |= {file.sha256 for file in about.objects if not holdings.has(file, about)}
    # The damage can be in the digest that the set records. Then half of that still identifies the object.
    halves = {half for digest in lost for half in (digest[:32], digest[32:])}
    return needed | {name for name in holdings.sizes if name[:32] in halves or name[32:64] in halves}


def remove_for_others(
    store: Store, account: str, recipients: t.Sequence[str], metadata_recipients: t.Sequence[str] = ()
) -> tuple[int, bool]:
    """Remove the data for other recipients that no set needs. Returns the same as `_remove_data`."""
    sets = read_sets(store, account)
    own, needed = suffix(recipients), {name for one in sets.values() for name in one.data}
    # With both lists, a suffix does not tell: a key can have moved from one to the other.
    others = {
        name for name in layout.stored_data(store, account) if metadata_recipients or not name.endswith(own)
    } - needed
    if not others and not any(unused(store, account, sets.values(), rekeyed=True)):
        return 0, False
    with removing(store, account) as mark:
        if USES in mark.renew():
            return 0, True
        sets = read_sets(store, account)
        holdings = StoredData(store, account)
        rest = unused(store, account, sets.values(), rekeyed=True)
        return _remove_data(holdings, mark, sets, _damaged(holdings, sets), others, rest)


def _may_be_needed(store: Store, account: str, sets: t.Iterable[layout.StoredSet]) -> t.Callable[[Stored], bool]:
    """A set that has lost the list of its data can need anything that was written before the next set."""
    name = max((one.name for one in sets if one.partial), default="")
    if not name:
        return lambda _one: False
    after = next((one for later, one in layout.Catalog(store, account).objects.items() if later > name), None)
    return lambda one: "/at-work/" not in one.key and (after is None or one.modified <= after.modified)


def _remove_data(
    holdings: StoredData,
    mark: Mark,
    kept: t.Mapping[str, layout.StoredSet],
    damaged: t.Container[str],
    unneeded: t.Collection[str],
    of_journals: t.Iterable[Stored],
) -> tuple[int, bool]:
    """Remove data that no set needs: that of removed sets at once, and what killed runs left after some days.

    Returns its size, and whether a copy or a fetch has begun, so that the next run must finish this.
    """
    store, account, needed = holdings.store, holdings.account, _needed(holdings, kept, damaged)
    store.clear(account, layout.is_own, _RESUMED)
    stored = [*store.list(f"{account}/data"), *store.list(f"{account}/at-work")]
    latest = max(one.modified for one in stored)  # the mark was written a moment ago
    old, size = [], 0
    for one in stored:
        name = one.key.rpartition("/")[2]
        if layout.is_own(one.key) and name not in needed and (name in unneeded or latest - one.modified > _RESUMED):
            old.append(one)
    rest = itertools.filterfalse(_may_be_needed(store, account, kept.values()), itertools.chain(old, of_journals))
    while part := list(itertools.islice(rest, _AT_ONCE)):
        if USES in mark.renew():
            return size, True
        store.delete([one.key for one in part])
        size += sum(one.size for one in part)
    return size, False
