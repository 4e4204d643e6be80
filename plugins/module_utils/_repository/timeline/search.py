# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds the recovery points that a timeline needs, without reading messages.

A week of continuous backup has 60,000 points. So it compares the newest ones and a sample of the others, and bisects
wherever two of them differ by an event: among the sets first, and then among the increments that have no set.
"""

from __future__ import annotations

import bisect
import contextlib
import dataclasses
import functools
import itertools
import os
import time
import typing as t
from concurrent.futures import ThreadPoolExecutor

from ..._base.notes import Note
from ..._base.text import listing
from ..._base.times import time_text
from ..._nats.model import Json, StreamState
from ..._snapshot.errors import FormatError
from ..._snapshot.increments.reader import Moment, indexed_moments
from ..._snapshot.reader import open_snapshot
from ..._store.place import StoreError
from ..checks.files import find_data, read_backup_json
from ..checks.reader import OpenedSet, Opener, RepositoryReader
from ..errors import BackupError
from ..local.chain import summed
from ..local.directory import BASE_JSON
from ..local.merge_log import Merges, of_backup
from ..local.set_file import WENT_BACK, Member, SetFile
from ..local.sets import BackupSet, in_ns
from ..manifest import ConsumerRecord, Manifest, tails_of
from ..repository import Stop
from ..selection import Selector
from ..window import Span, confirmed_until, continuous_history
from .events import Event, Timeline
from .points import Absence, Point, Sighting, durables

# The newest points that are all compared. With more than 20 streams, they are fewer in proportion.
_NEWEST, _STREAMS = 1000, 20
# The least that are compared in any case: newest points, samples, and steps of bisection.
_LEAST = (10, 30, 100)
# A set with so many other streams takes as long to open as one selected stream takes to compare.
_UNSELECTED = 10
_THREADS = 4


class AccountHistory(t.NamedTuple):
    """The sets of an account, and the merge log of each stream."""

    address: str
    openers: t.Sequence[Opener]
    merges: t.Callable[[str], Merges]

    @classmethod
    def of(cls, reader: RepositoryReader) -> AccountHistory:
        return cls(reader.repository.address, reader.openers(), reader.repository.merge_logs.merges)

    @classmethod
    def of_backup(cls, path: str, manifest: Manifest) -> AccountHistory:
        """A backup outside of any set, as a set of its own."""
        about = SetFile(
            manifest.account, manifest.finished_at, False, {manifest.stream: Member("current", manifest.digest)}
        )
        opened = OpenedSet(
            BackupSet("", path, about),
            lambda streams: dict.fromkeys(streams, manifest),
            lambda _stream, _files: contextlib.nullcontext(path),
            is_local=True,
        )
        return cls(path, [lambda: opened], lambda _stream: of_backup(path).read_if_possible())


class _Effort(t.NamedTuple):
    """How many points to open."""

    newest: int
    samples: int
    steps: int

    @classmethod
    def of(cls, streams: int) -> _Effort:
        newest = _NEWEST * _STREAMS // max(streams, _STREAMS)
        return cls(*map(max, (newest, newest // 5, newest), _LEAST))

    def first(self, size: int) -> list[int]:
        """Where to begin among so many points."""
        older = max(size - self.newest, 0)
        return sorted({*range(older, size), *(older * one // self.samples for one in range(self.samples) if older)})


def _bisect(
    opened: t.Collection[int],
    load: t.Callable[[t.Sequence[int]], None],
    gaps: t.Callable[[], t.Iterable[tuple[int, int]]],
    steps: int,
) -> bool:
    """`load` points in the `gaps` until none is left. Returns false if the `steps` ran out first."""
    while True:
        wanted: dict[int, None] = {}
        for low, high in gaps():
            middle = (low + high) // 2
            unopened = (one for one in (*range(middle, low, -1), *range(middle + 1, high)) if one not in opened)
            if (position := next(unopened, None)) is not None:
                wanted[position] = None
        if not wanted or not steps:
            return not wanted
        # The largest losses come first, and must get to the end of their bisection.
        chosen = list(wanted)[: max(steps // 10, 1)]
        steps -= len(chosen)
        load(chosen)


class _Set(t.NamedTuple):
    """What is kept of an opened set. `points`: of the selected streams. `confirmed`: until when each was current."""

    about: SetFile
    finished_ns: int
    points: t.Mapping[str, Point]
    confirmed: t.Mapping[str, int]

    @property
    def until_ns(self) -> int:
        """The last time for which a restore selects it for certain."""
        return max(self.finished_ns, in_ns(self.about.checked) if self.about.checked else 0)

    def is_gone(self, name: str) -> bool:
        """Whether it shows that a stream is missing. An incomplete set can be one host's part of the account."""
        member, gone = self.about.streams.get(name), self.about.vanished.get(name)
        return bool(member.fate if member else self.about.complete or (gone and not gone.exists))

    def state_of(self, name: str) -> t.Hashable:
        """Equal for sets that say the same of a stream."""
        member = self.about.streams.get(name)
        return (member.digest, member.fate, name in self.points) if member else self.is_gone(name)

    def missed_at(self, name: str, seen_ns: int) -> int:
        """When a stream was first missed after `seen_ns`. Retention can have removed the set of that run."""
        gone = self.about.vanished.get(name)
        noticed = in_ns(gone.since) + self.about.timing.clock_offset if gone else 0
        return noticed if seen_ns < noticed < self.finished_ns else self.finished_ns


class Search:
    """The timelines of the streams of one account that `streams` and `exclude` select.

    Raises BackupError and StoreError.
    """

    def __init__(self, source: AccountHistory, streams: t.Sequence[str], exclude: t.Sequence[str], stop: Stop) -> None:
        self._openers = openers = source.openers
        self._merges, self._patterns, self._stop = functools.cache(source.merges), (streams, exclude), stop
        self._reopen = functools.lru_cache(2)(lambda position: openers[position]())
        self._sets: dict[int, _Set | None] = {}
        self._by_digest: dict[str, Point] = {}
        self._configs: dict[str, Json] = {}
        #: All streams in the opened sets, and the warnings about backups that cannot be read.
        self.names, self.warnings = set[str](), list[Note]()
        self._load(range(len(openers))[-1:])
        chosen = sum(map(Selector(self.names, streams, exclude).__contains__, self.names))
        self._effort = _Effort.of(chosen + (len(self.names) - chosen) // _UNSELECTED)
        self._load([one for one in self._effort.first(len(openers)) if one not in self._sets])
        self._known: dict[str, tuple[list[Sighting], Timeline]] = {}
        self._thorough = _bisect(self._sets, self._load, self._gaps, self._effort.steps)
        self._timelines = {name: self._with_increments(name) for name in self._streams()}
        if unread := self._unread_at_end():
            text = (
                f"The timeline of {source.address} can lack the latest events: {unread} is damaged or unreadable. "
                "Verify the repository, and take a new backup."
            )
            self.warnings.append(Note("repository_damaged", text, cause="timeline_incomplete"))

    def _unread_at_end(self) -> str:
        """What keeps a timeline from reaching the newest set. Earlier damage hides no loss: a later point shows it."""
        sets = [one for _position, one in sorted(self._sets.items(), reverse=True)]
        if sets and sets[0] is None:
            return "the newest backup set"
        streams = []
        for name in sorted(self.names):
            for one in filter(None, sets):
                digest = one.about.streams[name].digest if name in one.about.streams else ""
                if digest or one.is_gone(name):
                    streams += [name] if digest and digest not in self._by_digest else []
                    break
        return f"the newest backup of {listing(streams, 5)}" if streams else ""

    def _load(self, positions: t.Sequence[int]) -> None:
        """Each thread gets neighbors: the next point of a journal costs only its changes."""
        size = len(positions) // _THREADS + 1
        runs = [positions[start : start + size] for start in range(0, len(positions), size)]
        with ThreadPoolExecutor(_THREADS) as pool:
            for opened in pool.map(lambda run: {one: self._open(one) for one in run}, runs):
                self._sets.update(opened)

    def _open(self, position: int) -> _Set | None:
        self._require_running()
        if (opened := self._openers[position]()) is None or (about := opened.set.about) is None:
            return None
        self.names.update(about.streams)
        selector = Selector(about.streams, *self._patterns)
        members = {name: one for name, one in about.streams.items() if name in selector}
        unread = [name for name, one in members.items() if one.digest and one.digest not in self._by_digest]
        for name, manifest in opened.manifests(unread).items():
            point = Point.of(manifest, self._merges(name))
            if point.config == self._configs.setdefault(name, point.config):
                point = dataclasses.replace(point, config=self._configs[name])
            self._by_digest[members[name].digest] = point
        points = {name: self._by_digest[one.digest] for name, one in members.items() if one.digest in self._by_digest}
        confirmed = {name: confirmed_until(one.first_ns, one.fast, members[name]) for name, one in points.items()}
        return _Set(dataclasses.replace(about, streams=members), opened.set.finished_ns, points, confirmed)

    def _require_running(self) -> None:
        if self._stop():
            raise BackupError("Interrupted while reading the timeline.", error="interrupted")

    def _streams(self) -> list[str]:
        return sorted({name for one in self._sets.values() if one for name in one.points})

    def _gaps(self) -> list[tuple[int, int]]:
        found = []
        for name in self._streams():
            for rank, (earlier, later) in enumerate(self._timeline(name, self._sightings(name)).uncertain()):
                if earlier.sets and later.sets:
                    found.append((rank, earlier.sets[1], later.sets[0]))
        return [(low, high) for _rank, low, high in sorted(found, key=lambda one: (one[0], -one[2]))]

    def _timeline(self, name: str, sightings: list[Sighting]) -> Timeline:
        if name not in self._known or self._known[name][0] != sightings:
            self._known[name] = sightings, Timeline(sightings)
        return self._known[name][1]

    def _sightings(self, name: str) -> list[Sighting]:
        """The stream in each opened set. Sets that share a backup make one point."""
        found: list[Sighting] = []
        seen = 0
        sets = ((position, one) for position, one in sorted(self._sets.items()) if one)
        for _state, group in itertools.groupby(sets, lambda each: each[1].state_of(name)):
            (first, one), *others = group
            last, newest = others[-1] if others else (first, one)
            point, until = one.points.get(name), newest.confirmed.get(name, 0)
            # A backup that is only carried over is known already.
            if point and (until > seen or not one.is_gone(name)):
                begin = point.first_ns if point.first_ns > seen else max(one.confirmed[name], seen)
                until = seen = max(until, begin)
                times: Json = {"first_ns": begin, "until_ns": until, "recovery_ns": until}
                found.append(dataclasses.replace(point, sets=(first, last), **times))
            if one.is_gone(name):
                replaced = name in one.about.streams and one.about.streams[name].fate == WENT_BACK
                found.append(Absence(one.missed_at(name, seen), newest.until_ns, (first, last), replaced))
        return found

    def _with_increments(self, name: str) -> Timeline:
        sightings = self._sightings(name)
        chains = {one.chain: one for one in sightings if isinstance(one, Point)}
        for last in chains.values():
            numbers = {one.number for one in sightings if isinstance(one, Point) and one.chain == last.chain}
            if len(numbers) > last.number or not last.sets or (opened := self._reopen(last.sets[0])) is None:
                continue
            chain = _Chain(name, last, opened, sightings, self._require_running)
            try:
                chain.add_points(self._effort, may_download=self._thorough)
            except (FormatError, OSError, StoreError) as exc:
                if isinstance(exc, StoreError) and exc.error not in ("wrong_key", "backup_invalid"):
                    raise
                if getattr(exc, "error", "") != "wrong_key":  # a metadata key opens no increments
                    text = (
                        f"stream {name}: cannot read all recovery points in {opened.set.path}, so its events can have "
                        f"earlier recovery points than necessary: {str(exc).rstrip('.')}. Verify the backup."
                    )
                    self.warnings.append(Note("repository_damaged", text, cause="increment_damaged", stream=name))
        return self._timeline(name, sightings)

    @property
    def current(self) -> dict[str, str]:
        """Until when the newest set has found each selected stream current."""
        newest = next((one for _position, one in sorted(self._sets.items(), reverse=True) if one), None)
        return {name: one.current_at for name, one in newest.about.streams.items()} if newest else {}

    def results(self, account: str) -> tuple[list[Json], list[Json]]:
        """The entries of `timeline` and of `ambiguous_removals`."""
        sets = [one for _position, one in sorted(self._sets.items()) if one]
        offset = sets[-1].about.timing.clock_offset if sets else 0
        of_streams = (one.recovery_ns for sightings, _timeline in self._known.values() for one in sightings)
        times = sorted({*of_streams, *(at for one in sets for at in (one.finished_ns, one.until_ns))})
        continuous = continuous_history(BackupSet("", "", one.about) for one in sets)
        events, ambiguous = [], []
        for name, timeline in self._timelines.items():
            accepted = (gone.given_up for one in sets if (gone := one.about.vanished.get(name)) and gone.given_up)
            timeline.settle(time.time_ns() + offset, max((in_ns(one) + offset for one in accepted), default=0))
            named = {"account": account, "stream": name}
            events += [
                (one.period[::-1], {**named, **_entry(one, timeline, times, continuous)}) for one in timeline.events
            ]
            ambiguous += [{**named, **one.dump()} for one in timeline.ambiguities.values()]
        return [entry for _period, entry in sorted(events, key=lambda one: one[0])], ambiguous


def _entry(event: Event, timeline: Timeline, times: t.Sequence[int], continuous: t.Sequence[Span]) -> Json:
    """`times`, `continuous`: the recovery points of the account. They stand in while the stream has none."""
    first, last = event.period
    if isinstance(event.earlier, Point):
        recovery = event.earlier.recovery_ns
    elif any(one.first < first <= one.last for one in continuous):
        recovery = first - 1
    else:
        recovery = times[earlier - 1] if (earlier := bisect.bisect_right(times, first)) else 0
    stream = timeline.newest or event.earlier
    mergeable = not isinstance(stream, Point) or stream.state.traits.mergeable
    return {
        "event": event.kind,
        "from": time_text(first),
        "to": time_text(last),
        "recovery_point": time_text(recovery) if recovery else None,
        "consumer": event.consumer or None,
        "changes": list(event.changes),
        "messages": event.messages,
        "loss": event.loss or None,
        "on_conflict": ("merge" if mergeable else "replace") if event.loss == "open" else None,
        "msg": event.text,
    }


class _Chain:
    """Adds the points of a chain that no opened set has to `sightings`. `last`: its newest point, from `opened`."""

    def __init__(
        self, name: str, last: Point, opened: OpenedSet, sightings: list[Sighting], check: t.Callable[[], None]
    ) -> None:
        self._name, self._last, self._opened, self._sightings, self._check = name, last, opened, sightings, check
        self._numbers = {one.number for one in self._own()}
        self._moments: t.Sequence[t.Callable[[], Moment]] = ()

    def _own(self) -> list[Point]:
        return [one for one in self._sightings if isinstance(one, Point) and one.chain == self._last.chain]

    def add_points(self, effort: _Effort, *, may_download: bool) -> None:
        """In a store, increments come only with their messages. So they are read only to narrow an event down."""
        is_local, is_first = self._opened.is_local, next(self._points()).chain == self._last.chain
        if not (is_local or is_first or (may_download and any(self._gaps()))):
            return
        if (manifest := self._opened.manifests([self._name]).get(self._name)) is None:
            return
        if not is_local:
            self._add_base(manifest)
        if is_local or (may_download and any(high - low > 1 for low, high in self._gaps())):
            with self._opened.files(self._name, tails_of(manifest)) as directory:
                paths = [os.path.join(directory, one) for one in tails_of(manifest)]
                self._moments = indexed_moments(paths, self._last.number)
                self._load([one + 1 for one in effort.first(self._last.number) if one + 1 not in self._numbers])
                self._add_base(manifest)
                _bisect(self._numbers, self._load, self._gaps, effort.steps)
                self._add_idle_times()

    def _points(self) -> t.Iterator[Point]:
        return (one for one in self._sightings if isinstance(one, Point))

    def _gaps(self) -> t.Iterator[tuple[int, int]]:
        for earlier, later in Timeline(self._sightings).uncertain():
            if isinstance(later, Point) and later.chain == self._last.chain and later.number:
                yield (
                    earlier.number if isinstance(earlier, Point) and earlier.chain == later.chain else -1,
                    later.number,
                )

    def _add_base(self, manifest: Manifest) -> None:
        """Add the full backup, whose set may be gone."""
        if 0 in self._numbers:
            return
        with self._opened.files(self._name, [BASE_JSON]) as directory:
            content, problems = read_backup_json(directory)
        if problems:
            raise FormatError(problems[0].id, problems[0].message, BASE_JSON)
        chain, state = manifest.chain or {}, StreamState(content["state"])
        since, following = in_ns(chain["since"]), self._own()[0].consumers or {}
        # Their positions at that time are unknown, so they must prove no purge.
        stayed = {
            name: one._replace(deliveries=0, pending=0) for name, one in following.items() if one.created <= since
        }
        consumers = stayed if len(stayed) >= state.consumer_count else None
        if consumers is None and self._opened.is_local:
            # Only the snapshot has the consumers that were deleted before the next recovery point.
            stored = open_snapshot(find_data(directory)[0], known=state.bytes).consumers
            archived = (ConsumerRecord.archived(one.name, one.config, summed(one.state)) for one in stored)
            consumers = {**durables((*archived, *map(ConsumerRecord.load, chain.get("consumers", ())))), **stayed}
        self._insert(self._last.earlier(0, since, content["config"], state, consumers))

    def _load(self, numbers: t.Sequence[int]) -> None:
        for number in numbers:
            self._check()
            one = self._moments[number - 1]()
            consumers = durables(map(ConsumerRecord.load, one.consumers))
            self._insert(self._last.earlier(number, one.time_ns, one.config, one.state, consumers))

    def _insert(self, point: Point) -> None:
        # A consolidated chain begins at the time of the last point of the one before.
        self._sightings.insert(bisect.bisect_right([one.first_ns for one in self._sightings], point.first_ns), point)
        self._numbers.add(point.number)

    def _add_idle_times(self) -> None:
        """An idle stream gets no increments. The one after an event says until when it was unchanged."""
        following = {low for low, high in self._gaps() if high == low + 1}
        for at, one in enumerate(self._sightings):
            if isinstance(one, Point) and one.chain == self._last.chain and one.number in following:
                until = self._moments[one.number]().unchanged_until
                self._sightings[at] = dataclasses.replace(one, until_ns=max(one.until_ns, until))
