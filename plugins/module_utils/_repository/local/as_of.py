# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds the backups that show an account as it was at a moment.

A full backup shows the moment when it was made. Increments also show earlier ones, so a later set can be the best one.
An archive that follows the account removes sets. Then only a later set has the last backup of a quiet stream.
"""

from __future__ import annotations

import contextlib
import dataclasses
import itertools
import os
import typing as t

from ..._base.locks import hold
from ..._base.times import time_text
from ..._snapshot.states import time_ns
from ..errors import InvalidBackupError, PathError
from ..manifest import Manifest, load_manifest
from ..window import CHAIN_ENDED, FAILED, HISTORY_MISSING, Behind, span_of
from . import damage
from .set_file import Member
from .sets import BackupSet, choose, in_ns

#: Reads the manifests of some streams in a set. It leaves out those that are damaged.
Manifests = t.Callable[[BackupSet, t.AbstractSet[str]], t.Mapping[str, Manifest]]
#: Whether the backup of a stream in a set has no known damage.
IsIntact = t.Callable[[BackupSet, str], bool]


@dataclasses.dataclass(frozen=True)
class AsOf:
    """`chosen`: the newest set from before the moment; `None` if there is none.

    `later`: the first set after it, or the newest one. `held`: for streams whose backups in later sets show the
    moment, the directories of these backups. `time_ns`: the moment in nanoseconds since 1970. `behind`: the streams
    whose backups do not reach it.
    """

    time_ns: int
    chosen: BackupSet | None
    later: BackupSet
    held: dict[str, str]
    behind: dict[str, Behind]
    #: See `Search.confirmed`.
    confirmed: t.Callable[[BackupSet], BackupSet]


def as_of(sets: t.Sequence[BackupSet], path: str, before: str) -> AsOf:
    """The backups for a moment. Raises PathError if nothing reaches back to it."""
    chosen, missing = None, None
    try:
        chosen = choose(sets, path, before=before)
    except PathError as exc:
        missing = exc
    following = next((one for one in sets if one.finished_ns > in_ns(before)), chosen)
    # A rebuilt set has usable backups, but it cannot say which streams existed. So it is never the chosen one.
    start, end = (one.name if one else "" for one in (chosen, following))
    later = [one for one in map(damage.rebuilt, sets) if one.finished_ns > in_ns(before) or start < one.name < end]
    found = backups_at(chosen, later, before)
    if found is None or following is None:
        raise t.cast("PathError", missing)
    return found if found.later is chosen else dataclasses.replace(found, later=following)


def backups_at(
    chosen: BackupSet | None,
    later: t.Iterable[BackupSet],
    before: str,
    fetch: t.Callable[[BackupSet, t.AbstractSet[str]], None] = lambda _set, _streams: None,
    is_intact: IsIntact = damage.is_intact,
) -> AsOf | None:
    """The same, given the sets around the moment; `None` if nothing reaches back to it. `fetch` provides manifests."""

    def manifests(one: BackupSet, names: t.AbstractSet[str]) -> dict[str, Manifest]:
        fetch(one, names)
        found = {}
        for name in names:
            with contextlib.suppress(InvalidBackupError):
                found[name] = load_manifest(os.path.join(one.path, name))
        return {name: manifest for name, manifest in found.items() if manifest}

    search = Search(chosen, later, in_ns(before), manifests, is_intact)
    held = search.held()
    if not (chosen or held):
        return None
    for path in {one.path for one in held.values()}:
        hold(path)
    paths = {name: os.path.join(one.path, name) for name, one in held.items()}
    return AsOf(
        in_ns(before), chosen, search.next_set or t.cast("BackupSet", chosen), paths, search.behind(), search.confirmed
    )


class _Candidate(t.NamedTuple):
    """A backup that begins before the time. `member`: its entry in the last set that shares it."""

    set: BackupSet
    manifest: Manifest
    member: Member
    intact: bool

    @property
    def last(self) -> int:
        return span_of(self.manifest, self.member).last


class Search:
    """For each stream, finds the first backup that reaches a time, or else the last one from before it.

    `chosen`: the newest set from before the time. `later`: the others, the oldest first; few of them are read.
    A damaged backup yields only to an intact one that reaches the time. Otherwise its restore says what is left.
    """

    def __init__(
        self,
        chosen: BackupSet | None,
        later: t.Iterable[BackupSet],
        time_ns: int,
        manifests: Manifests,
        is_intact: IsIntact,
    ) -> None:
        self._chosen, self._time_ns = chosen, time_ns
        self._best: dict[str, _Candidate] = {}
        #: Streams with a backup that begins after the time, and streams that may have existed then.
        self._passed, self._existed = set[str](), set[str]()
        self._unreadable: dict[str, BackupSet] = {}
        self.next_set: BackupSet | None = None
        for one in itertools.chain([chosen] if chosen else (), later):
            self.next_set = self.next_set or (None if one is chosen else one)
            members = {name: member for name, member in one.streams.items() if member.digest}
            wanted = set()
            for name in filter(self._is_open, members):
                if (best := self._best.get(name)) and best.intact and best.member.digest == members[name].digest:
                    self._best[name] = best._replace(member=members[name]) if members[name].current_at else best
                else:
                    wanted.add(name)
            found = manifests(one, wanted)
            self._unreadable.update(dict.fromkeys(wanted - found.keys(), one))
            for name, manifest in found.items():
                self._consider(name, _Candidate(one, manifest, members[name], is_intact(one, name)))
            # A set that was fetched for some streams says nothing of the others.
            if members and one.complete and not any(map(self._is_open, members)):
                break

    def _is_open(self, name: str) -> bool:
        return name not in self._passed and not (self._reaches(name) and self._best[name].intact)

    def _reaches(self, name: str) -> bool:
        return name in self._best and self._best[name].last >= self._time_ns

    def _consider(self, name: str, one: _Candidate) -> None:
        at, manifest = self._time_ns, one.manifest
        # Without an earlier set, nothing shows whether the stream had a predecessor of its name.
        if self._chosen is None or 0 < time_ns(manifest.created) <= at:
            self._existed.add(name)
        if one.set is not self._chosen and span_of(manifest).first > at:
            # Before 1.3.0, a full backup had the host's time. If nothing is older, its chain may prove that wrong.
            if self._chosen or manifest.chain or max(time_ns(manifest.created), time_ns(manifest.state.last_ts)) > at:
                self._passed.add(name)
        elif self._reaches(name) and not (one.intact and one.last >= at):
            return
        # A snapshot that was being transferred at that time can have later messages.
        elif one.set is self._chosen or manifest.chain or not one.last < at < in_ns(manifest.finished_at):
            self._best[name] = one

    def held(self) -> dict[str, BackupSet]:
        """The streams that a restore does not take from `chosen` as they are, each with its set."""
        return {
            name: one.set
            for name, one in self._best.items()
            if one.set is not self._chosen or (one.manifest.chain and one.manifest.recovery_ns >= self._time_ns)
        }

    def confirmed(self, one: BackupSet) -> BackupSet:
        """A set whose members say for how long later sets have found their streams unchanged."""
        own = {
            name: dataclasses.replace(one.streams[name], current_at=best.member.current_at)
            for name, best in self._best.items()
            if best.set.name == one.name and name in one.streams
        }
        about = one.about and dataclasses.replace(one.about, streams={**one.streams, **own})
        return dataclasses.replace(one, about=about)

    def behind(self) -> dict[str, Behind]:
        """The streams whose backups do not reach the time."""
        found = dict.fromkeys(self._existed.union(self._unreadable) - self._best.keys(), Behind())
        for name, member in self._chosen.streams.items() if self._chosen and found else ():
            if name in found and member.digest:  # a restore tries it without its manifest
                found[name] = Behind(member.current_at)
        for name, one in self._best.items():
            if one.last >= self._time_ns:
                continue
            member, damaged, reached = one.member, self._unreadable.get(name), time_text(one.last)
            if damaged and damaged.name > one.set.name:
                found[name] = Behind(reached, FAILED, f"its manifest in backup set {damaged.name} cannot be read")
            elif member.status == "carried":
                found[name] = Behind(reached, FAILED, member.reason)
            else:
                found[name] = Behind(
                    reached, CHAIN_ENDED if one.manifest.chain and name in self._passed else HISTORY_MISSING
                )
        return found
