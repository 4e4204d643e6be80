# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Derives the events of a stream from its recovery points. Pure."""

from __future__ import annotations

import dataclasses
import typing as t

from ..._base.text import count, listing, moment
from ..._base.times import time_text
from ..._nats.model import Json
from ..._nats.normal import stream_changes
from ..._snapshot import verdict as verdicts
from ..._snapshot.purges import CAUSES
from ..._snapshot.states import Durable, State
from ..._snapshot.verdict import Evidence, Question, Verdict, judge
from ..checks.evidence import is_urgent, restores_since
from ..local.set_file import PURGED
from .points import Absence, Point, Sighting

Kind = t.Literal[
    "created",
    "deleted",
    "recreated",
    "restored",
    "rolled_back",
    "purged",
    "reconfigured",
    "consumer_created",
    "consumer_deleted",
]
#: The events that remove messages from a stream that goes on.
_REMOVALS = ("purged", "reconfigured", "consumer_deleted")
_COVERED = "The stream lost its latest messages, and new ones took their sequences."
#: What the messages of two points have shown, by the keys of these points.
Answers = t.Mapping[tuple[tuple[str, int], tuple[str, int]], Evidence]


class Record(t.NamedTuple):
    """A backup run has noted that a stream lacks messages of the set `name`. It saw the live stream.

    `cause`: as in `Vanished`. `is_open`: the newest set still says so. `accepted_ns`: when a person accepted the loss.
    """

    name: str
    cause: str
    is_open: bool
    accepted_ns: int


class Doubt(t.NamedTuple):
    """A question about the messages of two points. `is_urgent`: there are signs of a loss."""

    earlier: Point
    later: Point
    question: Question
    is_urgent: bool


@dataclasses.dataclass
class Event:
    """It happened between two sightings, or before the first one. `at`: its time, if a server has recorded it.

    `messages`: at least so many were lost. `loss`: what became of them; empty if the event is no loss.
    """

    kind: Kind
    earlier: Sighting | None
    later: Sighting
    text: str
    at: int = 0
    consumer: str = ""
    messages: int = 0
    #: It happened no later than this, if that is before the later sighting.
    by: int = 0
    changes: t.Sequence[Json] = ()
    loss: t.Literal["", "open", "undone", "accepted", "gone"] = ""
    #: There are recovery points between the two sightings that were not compared.
    is_rough: bool = False
    #: As in the verdict.
    extent: int = 0

    @property
    def known(self) -> verdicts.Kind:
        """What it says about the messages of the earlier sighting, for `Evidence.known`."""
        return verdicts.Kind.PURGED if self.kind in _REMOVALS else verdicts.Kind.RECREATED

    @property
    def period(self) -> tuple[int, int]:
        """The earliest and the latest time for it."""
        last = self.by or self.later.first_ns
        return (self.at, self.at) if self.at else (min(self.earlier.until_ns if self.earlier else last, last), last)


@dataclasses.dataclass
class Ambiguity:
    """Removals that a purge could hide among. `earlier`, `later`: around the largest `drop` of the message count."""

    cause: str
    first_ns: int
    last_ns: int
    messages: int
    earlier: Point
    later: Point

    @property
    def drop(self) -> int:
        return self.earlier.state.messages - self.later.state.messages

    def dump(self) -> Json:
        """An entry of `ambiguous_removals`, without the stream."""
        text, drop = f"A purge of this stream can look like {CAUSES[self.cause]}.", None
        if self.drop > 0:
            drop = {
                "from": time_text(self.earlier.until_ns),
                "to": time_text(self.later.first_ns),
                "recovery_point": time_text(self.earlier.recovery_ns),
                "messages": self.drop,
            }
            text += (
                f" Its largest drop was from {count(self.earlier.state.messages, 'message')} to "
                f"{self.later.state.messages:,}, by {moment(time_text(self.later.first_ns))}."
            )
        period = {"from": time_text(self.first_ns), "to": time_text(self.last_ns)}
        return {"cause": self.cause, **period, "messages": self.messages, "largest_drop": drop, "msg": text}


class Timeline:
    """The `events` and `ambiguities` of one stream. `sightings`: the oldest first.

    `doubts` are the questions whose `answers` would make it more exact.
    """

    def __init__(
        self, sightings: t.Sequence[Sighting], records: t.Sequence[Record] = (), answers: Answers | None = None
    ) -> None:
        self.sightings, self._records, self._answers = sightings, records, answers or {}
        self.doubts: list[Doubt] = []
        self.events: list[Event] = []
        self.ambiguities: dict[str, Ambiguity] = {}
        #: The latest point, and the states since the stream last got other content than by publishing.
        self._last: Point | None = None
        self._states: list[State] = []
        #: The first point after each restore.
        self._restored: list[Point] = []
        self._consumers: t.Mapping[str, Durable] = {}
        # A consumer that did not respond to one backup is back in the next.
        self._last_seen = {
            (name, own.created): one.first_ns
            for one in sightings
            if isinstance(one, Point)
            for name, own in (one.state.durables or {}).items()
        }
        absent: list[Absence] = []
        for one in sightings:
            if isinstance(one, Absence):
                absent.append(one)
            else:
                self._add_point(one, absent)
                absent = []
        last_point = next((one for one in reversed(sightings) if isinstance(one, Point)), None)
        self.newest = None if absent else last_point
        if absent and last_point:
            self._add_absence(last_point, absent[0])
            if absent[-1].replaced and not absent[0].replaced:
                last = max(at for at, one in enumerate(absent) if not one.replaced)
                text = "The stream was created again, and has no backup yet."
                self._add(Event("recreated", absent[last], absent[last + 1], text))

    def _judge(self, a: Point, b: Point, evidence: Evidence) -> Verdict:
        """Compare two points, and note the questions that are worth reading messages for."""
        logged = [one for one in b.merges if one.at <= b.state.read_ns]
        found = self._answers.get((a.key, b.key), Evidence())
        restores = restores_since(a.state, a.chain, logged)
        evidence = evidence._replace(restores=restores, overlap=found.overlap, absent=found.absent, keys=found.keys)
        verdict = judge(a.state, b.state, evidence)
        # The backup run has asked the server about the end, and an ordinary purge is clear without an exact count.
        needs_count = verdict.replaced or evidence.known or (found.keys and found.keys.vanished)
        for question in verdict.wants & {Question.KEYS, *((Question.COUNT, Question.ABSENT) if needs_count else ())}:
            self.doubts.append(Doubt(a, b, question, is_urgent(verdict, evidence)))
        return verdict

    def _record(self, a: Point, later: Sighting) -> Record | None:
        """What a backup run has noted about a loss between the two."""
        if isinstance(later, Point) and (later.chain == a.chain and not (a.sets and later.sets)):
            return None
        end = later.set_names[0] if isinstance(later, Point) else later.set_name
        return next((one for one in reversed(self._records) if a.set_names[0] <= one.name < end), None)

    def _add_point(self, b: Point, absent: t.Sequence[Absence]) -> None:
        a = self._last
        if a is None:
            self._add_creation("created", absent[-1] if absent else None, b, "The stream was created.")
        else:
            # Only the backup run could see a restart. It has noted the loss if that mattered.
            verdict = self._judge(a, b, Evidence(earlier=self._states, restarted=True if self._record(a, b) else None))
            # If the stream is back already, their comparison does not show the loss.
            if absent and (not absent[0].replaced or (verdict.descends and not verdict.behind)):
                self._add_absence(a, absent[0])
                self._add_return(a, absent[-1], b, verdict)
            else:
                self._add_difference(a, b, verdict)
        self._last = b
        self._states.append(b.state)

    def _add_creation(self, kind: Kind, earlier: Sighting | None, b: Point, text: str, lost: int = 0) -> None:
        at = b.state.created if kind == "created" or (earlier and earlier.until_ns < b.state.created) else 0
        self._add(Event(kind, earlier, b, text, at, messages=lost))
        self._states, self._consumers = [], {}
        self._restored += [b] if earlier else []  # a restore can look like a new stream
        self._add_consumers(earlier, b)

    def _add(self, event: Event) -> None:
        event.loss = "open" if event.messages or event.kind == "deleted" else ""
        self.events.append(event)

    def _add_absence(self, a: Point, absence: Absence) -> None:
        had = count(a.state.messages, "message")
        text = f"The stream was deleted with {had}."
        if absence.replaced:
            text = f"The stream was recreated or rolled back, and has no later backup yet. It had {had}."
        self._add(Event("recreated" if absence.replaced else "deleted", a, absence, text, messages=a.state.messages))

    def _add_return(self, a: Point, absence: Absence, b: Point, verdict: Verdict) -> None:
        if verdict.descends and (verdict.replaced or verdict.kind is not verdicts.Kind.RECREATED):
            self._add_restore(a, absence, b)
        else:
            self._add_creation("recreated", absence, b, "The stream was created again.")

    def _add_difference(self, a: Point, b: Point, verdict: Verdict) -> None:
        """Add the events between two points that follow each other."""
        record = self._record(a, b)
        # The backup run could ask the server, so its note counts. Without one, it found no loss.
        is_noted = record is not None and record.cause != PURGED
        had, known_events = count(a.state.messages, "message"), len(self.events)
        if verdict.kind is verdicts.Kind.RECREATED:
            text = f"The stream was deleted with {had}, and created again."
            self._add_creation("recreated", a, b, text, a.state.messages)
        elif verdict.kind is verdicts.Kind.ROLLED_BACK:
            text = f"The stream was rolled back from sequence {a.state.last_seq} to at most {b.state.last_seq}."
            self._add_restore(a, a, b, "rolled_back", text if verdict.behind else _COVERED, verdict.lost)
        elif verdict.kind is verdicts.Kind.INCOMPLETE:
            text = f"The stream was lost with {had}, and only some were restored."
            self._add_restore(a, a, b, "restored", text, verdict.lost)
        elif not verdict.descends:
            text = f"The stream was restored, or deleted with {had} and created again."
            self._add_creation("recreated", a, b, text, a.state.messages if is_noted else 0)
        elif is_noted:
            self._add_restore(a, a, b, "rolled_back", _COVERED, max(verdict.lost, 1))
        elif verdict.replaced:
            self._add_restore(a, a, b)
            self._add_purge(a, b, verdict)
        else:
            self._add_reconfiguration(a, b, a, verdict.removal.by_change)
            self._add_purge(a, b, verdict)
            self._add_consumers(a, b)
        cause = verdict.hidden_by or (verdict.removal.cause if verdict.kind is verdicts.Kind.UNKNOWN else "")
        if cause and not any(one.messages for one in self.events[known_events:]):
            self._add_ambiguity(cause, a, b, verdict.removal.messages)

    def _add_ambiguity(self, cause: str, a: Point, b: Point, messages: int) -> None:
        known = self.ambiguities.setdefault(cause, Ambiguity(cause, a.until_ns, 0, 0, a, b))
        known.last_ns, known.messages = max(known.last_ns, b.first_ns), known.messages + messages
        if a.state.messages - b.state.messages >= known.drop:
            known.earlier, known.later = a, b

    def _add_restore(
        self, a: Point, earlier: Sighting, b: Point, kind: Kind = "restored", text: str = "", lost: int = 0
    ) -> None:
        text = text or f"A backup was restored or merged. The stream has {count(b.state.messages, 'message')}."
        at = b.state.created if earlier.until_ns < b.state.created else 0
        self._add(Event(kind, earlier, b, text, at, messages=lost))
        self._add_reconfiguration(a, b, earlier)
        self._add_consumers(earlier, b, restored=True)
        self._states = []
        self._restored.append(b)

    def _add_purge(self, a: Point, b: Point, verdict: Verdict) -> None:
        if verdict.kind is not verdicts.Kind.PURGED:
            return
        went = verdict.removal
        # A purge up to a sequence can skip many that never had a message.
        number = (
            verdict.lost if verdict.replaced else max(verdict.lost, min(went.purged, a.state.messages or went.purged))
        )
        text = _purge_text(a, b, number, exact=number == went.messages)
        text += " Compaction would look the same." if Question.KEYS in verdict.wants else ""
        self._add(Event("purged", a, b, text, messages=number, extent=verdict.extent))
        self.events[-1].loss = "open" if verdict.is_loss else "gone"

    def _add_reconfiguration(self, a: Point, b: Point, earlier: Sighting, lost: int = 0) -> None:
        changes = [
            {"field": one.name, "before": one.shown[0], "after": one.shown[1]}
            for one in stream_changes(a.config, b.config)
        ]
        if changes:
            text = listing(
                (f"{one['field']} from {_shown(one['before'])} to {_shown(one['after'])}" for one in changes), 4
            )
            effect = f" That removed at least {count(lost, 'message')}. Revert it before a merge." if lost else ""
            self._add(Event("reconfigured", earlier, b, f"Changed {text}.{effect}", messages=lost, changes=changes))

    def _add_consumers(self, earlier: Sighting | None, b: Point, *, restored: bool = False) -> None:
        """`restored`: the consumers can have new creation times."""
        if (consumers := b.state.durables) is None:
            return
        known, since = dict(self._consumers), earlier.until_ns if earlier else 0
        for name, was in list(known.items()):
            now = consumers.get(name)
            renewed = now and not restored and now.created > max(was.created, since)
            missing = now is None and not (was.created and self._last_seen[name, was.created] > b.first_ns)
            if missing or (renewed and now and (now.deliveries < was.deliveries or not was.deliveries)):
                del known[name]
                self._add(dataclasses.replace(_consumer_deletion(name, was, earlier, b), by=now.created if now else 0))
        for name, now in consumers.items():
            if name not in known and (now.created or earlier):
                preceding = earlier if now.created > since or not now.created else None
                text = f"Consumer {name} was created."
                self._add(Event("consumer_created", preceding, b, text, now.created, name))
        self._consumers = {**known, **consumers}

    def settle(self, now_ns: int) -> None:
        """Decide what has become of each loss by the server time `now_ns`."""
        for event in self.events:
            if event.loss == "open" and isinstance(a := event.earlier, Point):
                event.loss = self._fate(event, a, now_ns)

    def _fate(self, event: Event, a: Point, now_ns: int) -> t.Literal["open", "undone", "accepted", "gone"]:
        record = None if event.kind in _REMOVALS else self._record(a, event.later)
        is_released = record is not None and not (record.is_open or record.accepted_ns)
        evidence = Evidence(known=event.known, released=is_released)

        def is_back(b: Point) -> bool:
            verdict = self._judge(a, b, evidence)
            # The unread points can have had more messages.
            is_proven = not event.is_rough or (event.kind in _REMOVALS and not verdict.removal.messages)
            if not is_proven or (verdict.is_loss if event.kind in _REMOVALS else verdict.protects):
                return False
            # Restored messages can have been purged before the next backup. No other pair of points shows that.
            cause = verdict.hidden_by or ("merge" if verdict.is_loss else "")
            if verdict.is_loss and not verdict.wants:
                if not any(one.kind == "purged" and one.earlier is a for one in self.events):
                    self._add_purge(a, b, verdict)
            elif cause and cause not in self.ambiguities:
                self._add_ambiguity(cause, a, b, verdict.removal.messages)
            return True

        later = [one for one in self._restored if one.first_ns >= event.later.first_ns and one is not event.later]
        if not (record and record.is_open) and any(map(is_back, later)):
            return "undone"
        accepted = (one for one in self._records if one.accepted_ns)
        if any(event.later.first_ns <= one.accepted_ns or (a.sets and a.set_names[1] <= one.name) for one in accepted):
            return "accepted"
        newest = judge(a.state, self.newest.state if self.newest else None, Evidence(now_ns))
        if not (newest.retained or (newest.is_loss and event.kind == "deleted")):
            return "gone"
        # Its messages can also have expired, or their keys were written again. A backup run has seen the restore.
        can_end = is_released or (event.kind == "purged" and self.newest is not event.later)
        if can_end and self.newest and is_back(self.newest):
            return "undone" if is_released else "gone"
        return "open"

    def uncertain(self) -> t.Iterator[tuple[Sighting, Sighting]]:
        """The sightings around each event and each steep drop, the losses first. Points between them say more."""
        for event in sorted(self.events, key=lambda one: one.messages)[::-1]:
            if event.earlier:
                yield event.earlier, event.later
        for one in self.ambiguities.values():
            if 2 * one.drop > one.earlier.state.messages:
                yield one.earlier, one.later


def _purge_text(a: Point, b: Point, lost: int, *, exact: bool) -> str:
    number = f"{'' if exact else 'At least '}{count(lost, 'message')}"
    whole = not b.state.messages or b.state.first_seq > a.state.last_seq
    how = "purged" if whole and lost > 1 else "purged or deleted"
    counts = f"The stream had {a.state.messages:,}, then {b.state.messages:,}."
    return f"{number} {'was' if lost == 1 else 'were'} {how}. {counts}"


def _consumer_deletion(name: str, was: Durable, earlier: Sighting | None, b: Point) -> Event:
    """An interest stream drops the messages that only this consumer was waiting for."""
    lost = 0
    if isinstance(earlier, Point) and b.config.get("retention") == "interest":
        lost = max(0, min(was.pending + was.unacknowledged, earlier.state.messages - b.state.messages))
    effect = f" Up to {count(lost, 'message')} that it had not processed left the stream." if lost else ""
    return Event("consumer_deleted", earlier, b, f"Consumer {name} was deleted.{effect}", consumer=name, messages=lost)


def _shown(value: object) -> str:
    text = ", ".join(map(str, value)) if isinstance(value, list) else str(value)
    return "none" if value in (None, "", [], {}) else text if len(text) <= 60 else f"{text[:57]}..."
