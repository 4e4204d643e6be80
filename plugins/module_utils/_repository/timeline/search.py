# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds the recovery points that a timeline needs.

A week of continuous backup has 60,000 points. So it compares the newest ones and a sample of the others, and bisects
wherever two of them differ by an event: among the sets first, and then among the increments that have no set.
Messages are read only where a verdict asks for them, and within a budget.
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
from ..._snapshot.verdict import NEED_BACKUP, Evidence
from ..._store.place import StoreError
from ..checks.compare import durables
from ..checks.evidence import Stored, is_worth_reading
from ..checks.files import find_data, read_backup_json
from ..checks.reader import OpenedSet, Opener, RepositoryReader
from ..errors import BackupError
from ..local.chain import summed
from ..local.directory import BASE_JSON, STREAM_FILES
from ..local.merge_log import Merges, of_backup
from ..local.set_file import WENT_BACK, Member, SetFile
from ..local.sets import BackupSet, in_ns
from ..manifest import ConsumerRecord, Manifest, tails_of
from ..repository import Stop
from ..selection import Selector
from ..window import Span, confirmed_until, continuous_history
from .events import Doubt, Event, Record, Timeline
from .points import Absence, Point, Sighting

# The newest points that are all compared. With more than 20 streams, they are fewer in proportion.
_NEWEST, _STREAMS = 1000, 20
# The least that are compared in any case: newest points, samples, and steps of bisection.
_LEAST = (10, 30, 100)
# A set with so many other streams takes as long to open as one selected stream takes to compare.
_UNSELECTED = 10
_THREADS = 4
#: The largest losses of each stream are narrowed down to one recovery point, however many steps that takes.
EXACT_LOSSES = 3
# Bytes of messages that one search may read, without and with signs of a loss. Opening a backup counts as the third
# number, and each of its increments as the fourth.
_ROUTINE_BYTES, _URGENT_BYTES, _OPENING, _INCREMENT = 64 << 20, 4 << 30, 1 << 20, 16 << 10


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

    def since(self, time_ns: int) -> AccountHistory:
        """Without the sets that show nothing after a server time."""
        low, high = 0, len(self.openers) if time_ns else 0
        while high - low > 1:
            opened = self.openers[middle := (low + high) // 2]()
            low, high = (middle, high) if opened and opened.set.finished_ns <= time_ns else (low, middle)
        return self._replace(openers=self.openers[low:])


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


class _Gap(t.NamedTuple):
    """The points between two that differ by an event of a stream. `is_vital`: bisecting it takes no steps."""

    stream: str
    low: int
    high: int
    is_vital: bool


def _gaps_of(
    stream: str, timeline: Timeline, ends: t.Callable[[Sighting, Sighting], tuple[int, int] | None]
) -> list[_Gap]:
    """The gaps of a timeline, the largest losses first. `ends`: the positions of two sightings, if they have any."""
    losses = min(sum(bool(one.messages) for one in timeline.events), EXACT_LOSSES)
    found = ((ends(*pair), rank < losses) for rank, pair in enumerate(timeline.uncertain()))
    return [_Gap(stream, *positions, is_vital) for positions, is_vital in found if positions]


def _bisect(
    is_open: t.Callable[[str, int], bool],
    load: t.Callable[[t.Mapping[int, t.Collection[str]]], None],
    gaps: t.Callable[[], t.Iterable[_Gap]],
    steps: int,
) -> bool:
    """`load` points in the `gaps`, each for some streams, until none is left. Returns false if the `steps` ran out."""
    while True:
        wanted: dict[int, set[str]] = {}
        vital: dict[int, None] = {}
        for gap in gaps():
            middle = (gap.low + gap.high) // 2
            inside = itertools.chain(range(middle, gap.low, -1), range(middle + 1, gap.high))
            if (position := next((one for one in inside if not is_open(gap.stream, one)), None)) is not None:
                wanted.setdefault(position, set()).add(gap.stream)
                vital.update({position: None} if gap.is_vital else {})
        others = [one for one in wanted if one not in vital][: max(steps // 10, min(steps, 1))]
        if not (vital or others):
            return not wanted
        steps -= len(others)
        load({one: wanted[one] for one in sorted((*vital, *others))})


class _Set(t.NamedTuple):
    """What is kept of an opened set. `about` has only the selected streams."""

    name: str
    about: SetFile
    finished_ns: int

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
        return (member.digest, member.fate) if member else self.is_gone(name)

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
        #: The positions of the sets and the digests of the backups that were asked for.
        self._tried: set[tuple[int, str]] = set()
        self._configs: dict[str, Json] = {}
        self._answers: dict[tuple[tuple[str, int], tuple[str, int]], Evidence] = {}
        self._asked: set[t.Hashable] = set()
        self._budgets = {False: _ROUTINE_BYTES, True: _URGENT_BYTES}
        #: All streams in the opened sets, and the warnings about backups that cannot be read.
        self.names, self.warnings = set[str](), list[Note]()
        self._load(dict.fromkeys(range(len(openers))[-1:]))
        chosen = sum(map(Selector(self.names, streams, exclude).__contains__, self.names))
        self._effort = _Effort.of(chosen + (len(self.names) - chosen) // _UNSELECTED)
        self._load(dict.fromkeys(one for one in self._effort.first(len(openers)) if one not in self._sets))
        #: The timelines from the sets alone, and the finished ones.
        self._known: dict[str, Timeline] = {}
        self._timelines: dict[str, Timeline] = {}
        self._thorough = _bisect(self._is_open, self._load, self._gaps, self._effort.steps)
        changed: t.Collection[str] = self._streams()
        while changed:
            self._timelines.update({name: self._settled(name) for name in changed})
            # An answer can reveal an event, which then has to be narrowed down.
            if changed := self._answer_doubts():
                self._known = {name: one for name, one in self._known.items() if name not in changed}
                _bisect(self._is_open, self._load, self._gaps, 0)
        self.warnings += self._rough_losses(source.address)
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

    def _load(self, wanted: t.Mapping[int, t.Collection[str] | None]) -> None:
        """Open sets, each for some streams or all. Each thread gets neighbors: a journal's next point costs little."""
        positions = list(wanted)
        size = len(positions) // _THREADS + 1
        runs = [positions[start : start + size] for start in range(0, len(positions), size)]
        with ThreadPoolExecutor(_THREADS) as pool:
            for opened in pool.map(lambda run: {one: self._open(one, wanted[one]) for one in run}, runs):
                self._sets.update(opened)

    def _open(self, position: int, only: t.Collection[str] | None) -> _Set | None:
        self._require_running()
        if (opened := self._openers[position]()) is None or (about := opened.set.about) is None:
            return None
        self.names.update(about.streams)
        selector = Selector(about.streams, *self._patterns)
        members = {name: one for name, one in about.streams.items() if name in selector}
        wanted = ((name, one.digest) for name, one in members.items() if only is None or name in only)
        unread = {name: digest for name, digest in wanted if digest and digest not in self._by_digest}
        for name, manifest in opened.manifests(list(unread)).items():
            point = Point.of(manifest, self._merges(name))
            if point.config == self._configs.setdefault(name, point.config):
                point = dataclasses.replace(point, config=self._configs[name])
            self._by_digest[unread[name]] = point
        self._tried.update((position, digest) for digest in unread.values() if digest not in self._by_digest)
        return _Set(opened.set.name, dataclasses.replace(about, streams=members), opened.set.finished_ns)

    def _is_open(self, name: str, position: int) -> bool:
        """Whether a set has nothing more to say about a stream."""
        if (one := self._sets.get(position)) is None:
            return position in self._sets
        digest = one.about.streams[name].digest if name in one.about.streams else ""
        return not digest or digest in self._by_digest or (position, digest) in self._tried

    def _require_running(self) -> None:
        if self._stop():
            raise BackupError("Interrupted while reading the timeline.", error="interrupted")

    def _opened(self) -> list[tuple[int, _Set]]:
        return [(position, one) for position, one in sorted(self._sets.items()) if one]

    def _streams(self) -> list[str]:
        return sorted({one.state.stream for one in self._by_digest.values()})

    def _gaps(self) -> list[_Gap]:
        def ends(earlier: Sighting, later: Sighting) -> tuple[int, int] | None:
            return (earlier.sets[1], later.sets[0]) if earlier.sets and later.sets else None

        own = (_gaps_of(name, self._of_sets(name), ends) for name in self._streams())
        ranked = [(rank, one) for gaps in own for rank, one in enumerate(gaps)]
        return [one for _rank, one in sorted(ranked, key=lambda pair: (pair[0], -pair[1].high))]

    def _of_sets(self, name: str) -> Timeline:
        sightings = self._sightings(name)
        if name not in self._known or self._known[name].sightings != sightings:
            self._known[name] = Timeline(sightings, self._records(name), self._answers)
        return self._known[name]

    def _records(self, name: str) -> list[Record]:
        """What backup runs have noted about a stream. A later set corrects an earlier one."""
        sets, found = [one for _position, one in self._opened()], dict[tuple[str, bool], Record]()
        for one in sets:
            if gone := one.about.vanished.get(name):
                accepted = in_ns(gone.given_up) + one.about.timing.clock_offset if gone.given_up else 0
                is_open = one is sets[-1] and not accepted
                found.update({(each, not accepted): Record(each, gone.cause, is_open, accepted) for each in gone.sets})
        return [one for _key, one in sorted(found.items(), key=lambda pair: (pair[0][0], bool(pair[1].accepted_ns)))]

    def _sightings(self, name: str) -> list[Sighting]:
        """The stream in each opened set. Sets that share a backup make one point."""
        found: list[Sighting] = []
        seen = 0
        for _state, group in itertools.groupby(self._opened(), lambda each: each[1].state_of(name)):
            (first, one), *others = group
            last, newest = others[-1] if others else (first, one)
            point = self._by_digest.get(one.about.streams[name].digest) if name in one.about.streams else None
            until = confirmed_until(point.first_ns, point.fast, newest.about.streams[name]) if point else 0
            # A backup that is only carried over is known already.
            if point and (until > seen or not one.is_gone(name)):
                confirmed = confirmed_until(point.first_ns, point.fast, one.about.streams[name])
                begin = point.first_ns if point.first_ns > seen else max(confirmed, seen)
                until = seen = max(until, begin)
                where: Json = {"sets": (first, last), "set_names": (one.name, newest.name)}
                found.append(point.lasting(until, first_ns=begin, recovery_ns=until, **where))
            if one.is_gone(name):
                replaced = name in one.about.streams and one.about.streams[name].fate == WENT_BACK
                found.append(Absence(one.missed_at(name, seen), newest.until_ns, (first, last), one.name, replaced))
        return found

    def _settled(self, name: str) -> Timeline:
        timeline, sets = self._with_increments(name), self._opened()
        for event in timeline.events:
            event.is_rough = bool(event.loss) and self._has_unread_points(name, event.earlier, event.later)
        timeline.settle(time.time_ns() + sets[-1][1].about.timing.clock_offset)
        return timeline

    def _has_unread_points(self, name: str, earlier: Sighting | None, later: Sighting) -> bool:
        if isinstance(earlier, Point) and isinstance(later, Point) and earlier.chain == later.chain:
            return later.number - earlier.number > 1
        between = range(earlier.sets[1] + 1, later.sets[0]) if earlier and earlier.sets and later.sets else ()
        return not all(self._is_open(name, one) for one in between)

    def _rough_losses(self, address: str) -> list[Note]:
        """A warning about the open losses whose restore would not return all that the backups have."""
        names = [name for name, event in self.losses() if event.is_rough]
        text = (
            f"The recovery points of some losses in {listing(dict.fromkeys(names), 5)} can be too early: the timeline "
            f"of {address} did not compare all later ones. Select fewer streams, and use a key that opens the data."
        )
        return [Note("not_compared", text, cause="recovery_point_early")] if names else []

    def losses(self) -> list[tuple[str, Event]]:
        """The open losses, each with its stream."""
        return [(name, one) for name, own in self._timelines.items() for one in own.events if one.loss == "open"]

    def ambiguities(self) -> list[tuple[str, str]]:
        """The streams in which a purge can look like ordinary removal, each with the cause."""
        return [(name, cause) for name, own in self._timelines.items() for cause in own.ambiguities]

    def stored(self, point: Point) -> Stored | None:
        """The messages of a point, if an opened set has exactly those."""
        name = point.state.stream
        holders = (
            one for one in self._timelines[name].sightings if isinstance(one, Point) and one.chain == point.chain
        )
        holder = next((one for one in holders if one.sets and one.number >= point.number), None)
        if not (point.is_exact and holder and holder.sets and (opened := self._reopen(holder.sets[0]))):
            return None
        until = None if holder.number == point.number else point.first_ns
        return Stored(point.state, lambda: opened.files(name, sorted(STREAM_FILES)), until)

    def _answer_doubts(self) -> set[str]:
        """Read messages for the open questions, the newest first. Returns the streams that got an answer."""
        doubts = [one for timeline in self._timelines.values() for one in timeline.doubts]
        doubts.sort(key=lambda one: (not one.is_urgent, -one.later.first_ns))
        return {one.later.state.stream for one in doubts if self._answer(one)}

    def _answer(self, doubt: Doubt) -> bool:
        a, b, question, is_urgent = doubt
        read = (a, b) if question in NEED_BACKUP else (b,)
        cost = sum(one.state.bytes + _OPENING + one.number * _INCREMENT for one in read)
        is_worth = all(is_worth_reading(one.state, urgent=is_urgent) for one in read)
        if (a.key, b.key, question) in self._asked or not is_worth or cost > self._budgets[is_urgent]:
            return False
        self._asked.add((a.key, b.key, question))
        self._require_running()
        newest = self._reopen(len(self._openers) - 1)
        if not (is_urgent or (newest and newest.is_local)):
            return False
        earlier, later = self.stored(a), self.stored(b)
        if not (earlier and later):
            return False
        self._budgets[is_urgent] -= cost
        known = self._answers.get((a.key, b.key), Evidence())
        self._answers[a.key, b.key] = later.answer(question, earlier, known)
        return self._answers[a.key, b.key] != known

    def _with_increments(self, name: str) -> Timeline:
        sightings = self._sightings(name)
        timeline_of = functools.partial(Timeline, records=self._records(name), answers=self._answers)
        chains = {one.chain: one for one in sightings if isinstance(one, Point)}
        for last in chains.values():
            numbers = {one.number for one in sightings if isinstance(one, Point) and one.chain == last.chain}
            if len(numbers) > last.number or not last.sets or (opened := self._reopen(last.sets[0])) is None:
                continue
            chain = _Chain(last, opened, sightings, timeline_of, self._require_running)
            try:
                chain.add_points(self._effort, is_thorough=self._thorough)
            except (FormatError, OSError, StoreError) as exc:
                if isinstance(exc, StoreError) and exc.error not in ("wrong_key", "backup_invalid"):
                    raise
                if getattr(exc, "error", "") != "wrong_key":  # a metadata key opens no increments
                    text = (
                        f"stream {name}: cannot read all recovery points in {opened.set.path}, so its events can have "
                        f"earlier recovery points than necessary: {str(exc).rstrip('.')}. Verify the backup."
                    )
                    note = Note("repository_damaged", text, cause="increment_damaged", stream=name)
                    self.warnings += [] if note in self.warnings else [note]
        return timeline_of(sightings)

    @property
    def current(self) -> dict[str, str]:
        """Until when the newest set has found each selected stream current."""
        newest = next((one for _position, one in sorted(self._sets.items(), reverse=True) if one), None)
        return {name: one.current_at for name, one in newest.about.streams.items()} if newest else {}

    def results(self, account: str) -> tuple[list[Json], list[Json]]:
        """The entries of `timeline` and of `ambiguous_removals`."""
        sets = [one for _position, one in self._opened()]
        of_streams = (one.recovery_ns for timeline in self._timelines.values() for one in timeline.sightings)
        times = sorted({*of_streams, *(at for one in sets for at in (one.finished_ns, one.until_ns))})
        continuous = continuous_history(BackupSet("", "", one.about) for one in sets)
        events, ambiguous = [], []
        for name, timeline in self._timelines.items():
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
        "msg": event.text + " Its recovery point can be too early." * (event.is_rough and event.loss == "open"),
    }


class _Chain:
    """Adds the points of a chain that no opened set has to `sightings`. `last`: its newest point, from `opened`."""

    def __init__(
        self,
        last: Point,
        opened: OpenedSet,
        sightings: list[Sighting],
        timeline_of: t.Callable[[list[Sighting]], Timeline],
        check: t.Callable[[], None],
    ) -> None:
        self._name, self._last, self._opened, self._sightings = last.state.stream, last, opened, sightings
        self._timeline_of, self._check = timeline_of, check
        self._numbers = {one.number for one in self._own()}
        self._moments: t.Sequence[t.Callable[[], Moment]] = ()

    def _own(self) -> list[Point]:
        return [one for one in self._sightings if isinstance(one, Point) and one.chain == self._last.chain]

    def add_points(self, effort: _Effort, *, is_thorough: bool) -> None:
        """In a store, increments come only with their messages. So they are read only to narrow an event down."""
        is_local, is_first = self._opened.is_local, next(self._points()).chain == self._last.chain

        def needed() -> list[_Gap]:
            return [one for one in self._gaps() if is_thorough or one.is_vital]

        if not (is_local or is_first or needed()):
            return
        if (manifest := self._opened.manifests([self._name]).get(self._name)) is None:
            return
        if not is_local:
            self._add_base(manifest)
        if is_local or any(one.high - one.low > 1 for one in needed()):
            with self._opened.files(self._name, tails_of(manifest)) as directory:
                paths = [os.path.join(directory, one) for one in tails_of(manifest)]
                self._moments = indexed_moments(paths, self._last.number)
                self._load([one + 1 for one in effort.first(self._last.number) if one + 1 not in self._numbers])
                self._add_base(manifest)
                _bisect(lambda _name, one: one in self._numbers, self._load, self._gaps, effort.steps)
                self._add_idle_times()

    def _points(self) -> t.Iterator[Point]:
        return (one for one in self._sightings if isinstance(one, Point))

    def _gaps(self) -> list[_Gap]:
        def ends(earlier: Sighting, later: Sighting) -> tuple[int, int] | None:
            if not (isinstance(later, Point) and later.chain == self._last.chain and later.number):
                return None
            return earlier.number if isinstance(earlier, Point) and earlier.chain == later.chain else -1, later.number

        return _gaps_of(self._name, self._timeline_of(self._sightings), ends)

    def _add_base(self, manifest: Manifest) -> None:
        """Add the full backup, whose set may be gone."""
        if 0 in self._numbers:
            return
        with self._opened.files(self._name, [BASE_JSON]) as directory:
            content, problems = read_backup_json(directory)
        if problems:
            raise FormatError(problems[0].id, problems[0].message, BASE_JSON)
        chain, state = manifest.chain or {}, StreamState(content["state"])
        since, following = in_ns(chain["since"]), self._own()[0].state.durables or {}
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

    def _load(self, numbers: t.Iterable[int]) -> None:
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
        following = {one.low for one in self._gaps() if one.high == one.low + 1}
        for at, one in enumerate(self._sightings):
            if isinstance(one, Point) and one.chain == self._last.chain and one.number in following:
                until = self._moments[one.number]().unchanged_until
                self._sightings[at] = one.lasting(max(one.until_ns, until))
