# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Retention for every repository: which sets stay, and why. A repository supplies the facts, and removes the rest."""

from __future__ import annotations

import abc
import dataclasses
import datetime
import itertools
import typing as t

from .._base.text import listing
from .local.retention import Keep, kept_by
from .local.set_file import SetFile
from .local.sets import BackupSet, parse_moment, refuse_newer_set
from .local.vanished import unconfirmed

SetTest = t.Callable[[BackupSet], bool]


@dataclasses.dataclass(frozen=True)
class Pin:
    """`reason` is empty if this run cannot read it. Times are RFC 3339; an empty `until` means for ever."""

    reason: str
    until: str
    at: str = dataclasses.field(default="", compare=False)

    @property
    def end(self) -> datetime.datetime:
        """When it ends."""
        return parse_moment(self.until) if self.until else datetime.datetime.max.replace(tzinfo=datetime.timezone.utc)

    def holds(self, now: datetime.datetime) -> bool:
        """Whether the pin has not ended."""
        return self.end > now

    @property
    def text(self) -> str:
        """The pin in words."""
        return f"pinned{f' until {self.until}' if self.until else ''}{f': {self.reason}' if self.reason else ''}"


#: It holds for ever: somebody wanted the set.
DAMAGED_PIN = Pin("its pin file cannot be read", "")


@dataclasses.dataclass(frozen=True)
class Facts:
    """What a repository knows about its `sets`, the oldest first. The callables may be slow."""

    sets: t.Sequence[BackupSet]
    pins: t.Mapping[str, Pin]
    #: The sets that held streams must be restored from.
    held: t.Collection[str]
    #: The sets with a damaged backup, each with the names of those streams if they are known.
    damaged: t.Mapping[str, t.Sequence[str]]
    verified: SetTest
    drilled: SetTest
    #: The result of `needed_by_streams`, at least for the given sets.
    needed: t.Callable[[t.Sequence[BackupSet]], t.Mapping[str, str]]
    #: Why a set cannot be removed now; empty if it can.
    locked: t.Callable[[BackupSet], str]


class Freed(t.NamedTuple):
    """Bytes of removed data. `postponed`: another run was using the repository, so a later prune removes the rest."""

    size: int = 0
    postponed: bool = False


@dataclasses.dataclass(frozen=True)
class Decision:
    """Whether a set is kept, and why. `waits_for`: it stays only because these places lack it."""

    set: BackupSet
    kept: bool
    reason: str
    waits_for: tuple[str, ...] = ()


@dataclasses.dataclass(frozen=True)
class Pruned:
    """What was decided about each set, the oldest first. `damaged`: the damaged sets that stay."""

    decisions: tuple[Decision, ...]
    damaged: tuple[str, ...] = ()
    freed: Freed | None = None

    @property
    def removed(self) -> list[BackupSet]:
        """The sets that went, or would go."""
        return [one.set for one in self.decisions if not one.kept]

    @property
    def kept(self) -> list[tuple[BackupSet, str]]:
        """The sets that stay, each with its reason."""
        return [(one.set, one.reason) for one in self.decisions if one.kept]


class Retention(abc.ABC):
    """The part of the repository interface that protects and removes sets. It needs no key."""

    def prune(self, keep: Keep, *, check: bool, copies: t.Mapping[str, str] | None = None) -> Pruned:
        """Remove the sets that are not to be kept; with `check`, only decide. `copies`: as in `plan_prune`."""
        with self.pruning(check=check) as facts:
            plan = plan_prune(facts, keep, datetime.datetime.now(datetime.timezone.utc), copies)
            return plan if check else dataclasses.replace(plan, freed=self.remove(plan.removed))

    @abc.abstractmethod
    def pruning(self, *, check: bool) -> t.ContextManager[Facts]:
        """Begin a prune. A fact that cannot be read raises an error, before anything is removed."""

    @abc.abstractmethod
    def remove(self, sets: t.Sequence[BackupSet]) -> Freed | None:
        """Inside `pruning`: remove sets with their records, and the data that no other set needs."""

    @abc.abstractmethod
    def pin(self, wanted: str, pin: Pin | None, *, check: bool) -> tuple[str, Pin | None]:
        """Set or remove the pin of a set, which may be `latest`. Returns its name, and its previous pin."""

    def hold(self, name: str, streams: t.Iterable[str]) -> None:  # noqa: B027 - a directory reads the held records
        """Keep a set until `release`, for held streams. Call it inside `reading`, before their records are written."""

    def release(self, name: str, streams: t.Iterable[str]) -> None:  # noqa: B027
        """End `hold` for restored streams. Call it before their records are deleted."""


def plan_prune(facts: Facts, keep: Keep, now: datetime.datetime, copies: t.Mapping[str, str] | None = None) -> Pruned:
    """Decide about each set. Directories that are not finished sets always stay.

    `copies`: destinations, each with its newest set. Later sets stay for it. One without any begins with the newest.
    """
    refuse_newer_set(facts.sets)
    finished = [one for one in facts.sets if one.whole]
    rules = kept_by(finished, keep, now)
    # An old set that a rule covers stays in any case. It is not read to find one more reason.
    protected = _protected(facts, finished, [one for one in finished if not (one.unread and rules[one.name])], now)
    substitutes = _substitutes(finished, facts.damaged, keep, now)

    def decide(one: BackupSet) -> Decision:
        if one.gone and finished:
            return Decision(one, False, "its directory is missing")
        if not one.whole:
            return Decision(
                one, True, "created by a newer version of the collection" if one.newer else "unfinished set"
            )
        if reason := protected.get(one.name) or ", ".join(rules[one.name]):
            return Decision(one, True, reason)
        if lacking := tuple(place for place, last in (copies or {}).items() if last and last < one.name):
            return Decision(one, True, f"not yet copied to {listing(lacking, 5)}", lacking)
        reason = substitutes.get(one.name) or facts.locked(one)
        return Decision(one, bool(reason), reason or "no retention rule applies")

    decisions = tuple(map(decide, facts.sets))
    return Pruned(decisions, tuple(one.set.name for one in decisions if one.kept and one.set.name in facts.damaged))


def _protected(
    facts: Facts, finished: t.Sequence[BackupSet], asked: t.Sequence[BackupSet], now: datetime.datetime
) -> dict[str, str]:
    """The sets that stay whatever the policy says, each with its first reason. Those not in `asked` may be missing."""

    def passed(test: SetTest) -> list[str]:
        def is_one(one: BackupSet) -> bool:
            return one.name not in facts.damaged and test(one)

        first = _newest(asked, is_one)
        return first and _newest(finished, lambda one: one.name in first or is_one(one))

    newest = finished[-1].about if finished else None
    reasons = [
        *((one.name, "newest set") for one in finished[-1:]),
        *((name, "newest complete set") for name in _newest(finished, lambda one: one.complete)),
        *((name, "newest set that passed a full verification") for name in passed(facts.verified)),
        *((name, "newest set that passed a restore drill") for name in passed(facts.drilled)),
    ]
    return {**required_sets(newest, facts.needed(asked), facts.held, facts.pins, now), **dict(reversed(reasons))}


def required_sets(
    newest: SetFile | None,
    needed: t.Mapping[str, str],
    held: t.Iterable[str],
    pins: t.Mapping[str, Pin],
    now: datetime.datetime,
) -> dict[str, str]:
    """The sets that no later set can replace, each with its reason. The arguments are as in `Facts`."""
    return {
        **{name: pin.text for name, pin in pins.items() if pin.holds(now)},
        **dict.fromkeys(newest.merging if newest else (), "needed by an unfinished merge"),
        **dict.fromkeys(held, "needed to restore a stream on hold"),
        **needed,
    }


def _newest(sets: t.Sequence[BackupSet], test: SetTest) -> list[str]:
    """The name of the newest set that passes, if there is one."""
    return [one.name for one in itertools.islice(filter(test, reversed(sets)), 1)]


def _substitutes(
    finished: t.Sequence[BackupSet], damaged: t.Mapping[str, t.Sequence[str]], keep: Keep, now: datetime.datetime
) -> dict[str, str]:
    """The sets that stay in place of damaged ones. The policy counts a second time, for the intact sets alone."""
    if not damaged:
        return {}
    intact = [one for one in finished if one.name not in damaged]
    newest = intact[-1].name if intact else ""
    names = [
        *(name for name, rules in kept_by(intact, keep, now).items() if rules),
        *_newest(intact, lambda one: one.complete),
        # Each of them can have the last intact backup of a stream.
        *(one.name for one in finished if one.name >= newest),
    ]
    found = dict.fromkeys(names, "replaces a later, damaged set")
    later = [set(streams) for name, streams in damaged.items() if name > newest]
    if streams := sorted(set.intersection(*later) if later else ()):
        found[newest] = f"newest intact backup of {listing(streams, 5)}"
    return found


class Condition(t.NamedTuple):
    """Of one backup. `corruption`: as from `suspect.corruption`. `proven`: a full verification found it intact."""

    suspect: bool
    corruption: t.Hashable = None
    proven: bool = False


#: Gets a set, and the name of a stream that has a backup in it.
Examine = t.Callable[[BackupSet, str], Condition]
NOT_SUSPECT = "newest backup of {} that is not suspect"
LESS_CORRUPT = "last backup of {} before more of its messages became corrupt"
UNVERIFIED = "may have messages of {} that a later, unverified backup lacks"


def _as_listed(one: BackupSet, stream: str) -> Condition:
    return Condition(one.streams[stream].suspect)


def before_suspects(
    sets: t.Sequence[BackupSet], streams: t.Iterable[str], examine: Examine
) -> t.Iterator[tuple[BackupSet, str, str]]:
    """The backups with messages that the newest backup of these streams lacks because it is suspect.

    Each comes as its set, its stream and the pattern of its reason. A backup can miss that a message is corrupt. So
    the search for one ends only at a backup that a full verification has proven intact.
    """
    wanted, later, corrupt, unproven = set(streams), dict[str, Condition](), set[str](), set[str]()
    for one in reversed(sets):
        for name in sorted(name for name in wanted if name in one.streams and one.streams[name].digest):
            own = examine(one, name)
            if name in later and not own.suspect:
                yield one, name, UNVERIFIED if name in unproven else NOT_SUSPECT
            elif name in later and later[name].corruption not in (None, own.corruption):
                yield one, name, LESS_CORRUPT
            later[name] = own
            corrupt.update([name] if own.corruption else [])
            (unproven.discard if own.suspect else unproven.add)(name)
            if not own.suspect and (own.proven or name not in corrupt):
                wanted.remove(name)


def needed_by_streams(
    sets: t.Sequence[BackupSet], asked: t.Sequence[BackupSet] = (), examine: Examine = _as_listed
) -> dict[str, str]:
    """The sets with messages that the newest of these finished `sets` lacks, or may lack, each with the reason.

    It takes the names of streams, so the runs that add sets to a store record its result for the prune.
    `asked`: only these sets matter.
    """
    wanted = {name for one in asked or sets for name, member in one.streams.items() if member.digest}
    reasons: dict[tuple[str, str], list[str]] = {}
    for one, stream, reason in before_suspects(sets, wanted, examine):
        reasons.setdefault((one.name, reason), []).append(stream)
    found = {name: reason.format(listing(streams, 5)) for (name, reason), streams in reasons.items()}
    last_of: dict[str, list[str]] = {}
    for stream, gone in sorted(unconfirmed(sets[-1] if sets else None).items()):
        for name in gone.sets:
            last_of.setdefault(name, []).append(stream)
    for name, streams in last_of.items():
        found.setdefault(name, f"contains messages that were lost from {listing(streams, 5)}")
    return found
