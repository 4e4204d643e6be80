# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Removes old sets of an account from an object store, and then the data that no other set needs."""

from __future__ import annotations

import contextlib
import dataclasses
import datetime
import functools
import itertools
import typing as t
from concurrent.futures import ThreadPoolExecutor

from ..._base.times import SECOND, format_time
from ..._store.place import MissingObjectError, StoreError
from ..._store.store import Store
from ..._store.versions import Locks
from ..local.prune import Decision, Pruned, newest_of_each_kind
from ..local.retention import Keep, kept_by
from ..local.set_file import SetFile
from ..local.sets import BackupSet, parse_moment
from . import layout
from .evidence import Evidence, all_evidence
from .listing import StoredData
from .marks import USES, Mark, removing

# The next copy goes on with what a killed one has sent, if it runs in this time.
_RESUMED = datetime.timedelta(days=7)
# More could take longer than a brief store allows.
_AT_ONCE = 500
_READERS = 8


@dataclasses.dataclass(frozen=True)
class PrunedPlace:
    """`size`: bytes of the removed data. `postponed`: another run was at work, so some of the data is still there.

    `damaged`: the sets that stay although the place lacks data of them.
    """

    plan: Pruned
    size: int = 0
    postponed: bool = False
    damaged: tuple[str, ...] = ()


def require_sets(store: Store, account: str) -> None:
    """Raise StoreError if the place has no sets of an account."""
    if not layout.set_names(store, account):
        raise StoreError(f"{store.place} has no sets of {account}. Correct the address.", error="set_not_found")


def read_sets(store: Store, account: str) -> dict[str, layout.StoredSet]:
    """The sets, the oldest first, except those that another run has just removed. Raises StoreError."""

    def read(name: str) -> layout.StoredSet | None:
        try:
            return layout.read_set(store, account, name)
        except MissingObjectError:
            return None
        except StoreError as exc:
            if exc.error != "backup_invalid":
                raise
            remedy = "Copy that set again with sets: all, or delete this one object with the tools of the store."
            raise StoreError(f"{exc.message} {remedy}", error=exc.error) from None

    with ThreadPoolExecutor(_READERS) as pool:
        return {one.name: one for one in pool.map(read, layout.set_names(store, account)) if one is not None}


def plan_prune(
    sets: t.Mapping[str, layout.StoredSet],
    keep: Keep,
    known: Evidence,
    now: datetime.datetime,
    locked_until: t.Callable[[str], datetime.datetime],
    damaged: t.Collection[str] = (),
) -> Pruned:
    """Decide about each set of a place, the oldest first. `locked_until`: asked only for sets that could go.

    The rules count twice: all sets, and those that are not `damaged`. So a damaged set pushes no whole one out.
    """
    found = [BackupSet(one.name, "", SetFile("", one.finished_at, one.complete, {})) for one in sets.values()]
    rules = kept_by(found, keep, now)
    always = newest_of_each_kind(found, lambda one: one.name == known.verified, lambda one: one.name == known.drilled)
    whole = [one for one in found if one.name not in damaged]
    if damaged:
        standing_in = kept_by(whole, keep, now) if whole else {}
        newest = newest_of_each_kind(whole, lambda _one: False, lambda _one: False)
        for one in found:
            if not rules[one.name] and (not whole or one.name in newest or standing_in.get(one.name)):
                always.setdefault(one.name, "a later set has lost data")
    for name in known.needed:
        always.setdefault(name, "a stream may have to be restored from it")
    for name, end in known.pinned.items():
        if not end or parse_moment(end) > now:
            always.setdefault(name, f"pinned{f' until {end}' if end else ''}")
    decisions = []
    for one in found:
        reason = always.get(one.name) or ", ".join(rules[one.name])
        if not reason and sets[one.name].locked and (until := locked_until(one.name)) > now:
            reason = f"locked until {format_time(int(until.timestamp()) * SECOND)}"
        decisions.append(Decision(one, bool(reason), reason or "no rule covers it"))
    return Pruned(tuple(decisions))


def prune_place(store: Store, account: str, keep: Keep, locks: t.Callable[[], Locks], *, check: bool) -> PrunedPlace:
    """Remove the sets that are not to be kept; with `check`, only decide. `store` must be brief, see `at_work`.

    `locks` makes what asks for locks. That needs another library, so it is called only if there are any.
    If a set cannot be read, nobody knows what it needs. Then StoreError is raised before anything is removed.
    """
    require_sets(store, account)
    with contextlib.nullcontext() if check else removing(store, account) as mark:
        # As long as nobody is at work now, no copy begins until this run has ended. So no sets are added.
        postponed = mark is not None and USES in mark.renew()
        sets = read_sets(store, account)
        now = datetime.datetime.now(datetime.timezone.utc)
        ask = functools.lru_cache(maxsize=1)(locks)
        holdings = StoredData(store, account)
        damaged = _damaged(holdings, sets)
        plan = plan_prune(
            sets,
            keep,
            all_evidence(store, account, list(sets), sets[max(sets)].needs if sets else ()),
            now,
            lambda name: ask().locked_until(layout.set_key(account, name)),
            damaged,
        )
        stay = tuple(one.name for one, _reason in plan.kept if one.name in damaged)
        if mark is None:
            return PrunedPlace(plan, damaged=stay)
        removed = [one.name for one in plan.removed]
        if removed:
            store.delete([layout.set_key(account, name) for name in removed])
        unneeded = {each for name in removed for each in sets.pop(name).data}
        if postponed:
            return PrunedPlace(plan, 0, postponed, stay)
        return PrunedPlace(plan, *_remove_data(store, account, mark, _needed(holdings, sets, damaged), unneeded), stay)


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
            lost |= {file.sha256 for file in about.objects if not holdings.has(file, about.recipients)}
    return needed | {name for name in holdings.sizes if name.partition(".")[0] in lost}


def remove_for_others(store: Store, account: str, recipients: t.Sequence[str]) -> tuple[int, bool]:
    """Remove the data for other recipients that no set needs. Returns the same as `_remove_data`."""
    own = layout.data_name("", recipients)
    others = [name for name in layout.stored_data(store, account) if not name.endswith(own)]
    if not others:
        return 0, False
    with removing(store, account) as mark:
        if USES in mark.renew():
            return 0, True
        sets = read_sets(store, account)
        holdings = StoredData(store, account)
        return _remove_data(store, account, mark, _needed(holdings, sets, _damaged(holdings, sets)), others)


def _remove_data(
    store: Store, account: str, mark: Mark, needed: t.Collection[str], unneeded: t.Collection[str]
) -> tuple[int, bool]:
    """Remove data that no set needs: that of removed sets at once, and what killed runs left after some days.

    Returns its size, and whether a copy or a fetch has begun, so that the next run must finish this.
    """
    store.clear(account, layout.is_own, _RESUMED)
    stored = [*store.list(f"{account}/data"), *store.list(f"{account}/at-work")]
    now = max(one.modified for one in stored)  # the mark was written a moment ago
    old, size = [], 0
    for one in stored:
        name = one.key.rpartition("/")[2]
        if layout.is_own(one.key) and name not in needed and (name in unneeded or now - one.modified > _RESUMED):
            old.append(one)
    for start in range(0, len(old), _AT_ONCE):
        if USES in mark.renew():
            return size, True
        part = old[start : start + _AT_ONCE]
        store.delete([one.key for one in part])
        size += sum(one.size for one in part)
    return size, False
