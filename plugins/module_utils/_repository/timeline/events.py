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
from ..._snapshot.states import CLOCKS_NS, discontinuity, gained_older, remaining
from .points import Absence, Durable, Point, Sighting
from .removals import CAUSES, never_backed_up, removal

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
    """The `events` and `ambiguities` of one stream. `sightings`: the oldest first."""

    def __init__(self, sightings: t.Sequence[Sighting]) -> None:
        self.events: list[Event] = []
        self.ambiguities: dict[str, Ambiguity] = {}
        #: The points since the stream last got other content than by publishing.
        self._points: list[Point] = []
        self._consumers: t.Mapping[str, Durable] = {}
        # A consumer that did not respond to one backup is back in the next.
        self._last_seen = {
            (name, own.created): one.first_ns
            for one in sightings
            if isinstance(one, Point)
            for name, own in (one.consumers or {}).items()
        }
        #: How many lost messages no backup has, so that no restore returns them.
        self._never_backed_up = 0
        absent: list[Absence] = []
        for one in sightings:
            if isinstance(one, Absence):
                absent.append(one)
            else:
                self._add_point(one, absent)
                absent = []
        self.newest = self._points[-1] if self._points and not absent else None
        if absent and self._points:
            self._add_absence(absent[0])
            if absent[-1].replaced and not absent[0].replaced:
                last = max(at for at, one in enumerate(absent) if not one.replaced)
                text = "The stream was created again, and has no backup yet."
                self._add(Event("recreated", absent[last], absent[last + 1], text))

    def _add_point(self, b: Point, absent: t.Sequence[Absence]) -> None:
        if not self._points:
            self._add_creation("created", absent[-1] if absent else None, b, "The stream was created.")
        elif absent and (not absent[0].replaced or _continues(self._points[-1], b)):
            self._add_absence(absent[0])
            self._add_return(self._points[-1], absent[-1], b)
        elif not self._add_break(self._points[-1], b):
            self._add_changes(self._points[-1], b)
        self._points.append(b)

    def _add_creation(self, kind: Kind, earlier: Sighting | None, b: Point, text: str, lost: int = 0) -> None:
        at = b.state.created if kind == "created" or (earlier and earlier.until_ns < b.state.created) else 0
        self._add(Event(kind, earlier, b, text, at, messages=lost))
        self._points, self._consumers = [], {}
        self._add_consumers(earlier, b)

    def _add(self, event: Event) -> None:
        event.loss = "open" if event.messages or event.kind == "deleted" else ""
        self.events.append(event)

    def _add_absence(self, absence: Absence) -> None:
        a = self._points[-1]
        had = count(a.state.messages, "message")
        text = f"The stream was deleted with {had}."
        if absence.replaced:
            text = f"The stream was recreated or rolled back, and has no later backup yet. It had {had}."
        self._add(Event("recreated" if absence.replaced else "deleted", a, absence, text, messages=a.state.messages))

    def _add_return(self, a: Point, absence: Absence, b: Point) -> None:
        if _has_old_messages(a, b) or b.was_merged_after(a):
            self._add_restore(absence, b)
        else:
            self._add_creation("recreated", absence, b, "The stream was created again.")
        self._note_undone(b)

    def _add_break(self, a: Point, b: Point) -> bool:
        """Whether `b` does not simply continue `a`."""
        before, now = a.state, b.state
        # A new mirror fills with old messages.
        filled = a.config.get("mirror") and not before.messages
        gained = not filled and gained_older(now, before, a.first_ns - CLOCKS_NS)
        broken, renewed = not gained and discontinuity(now, before), now.created > max(before.created, a.first_ns)
        if not (gained or broken or renewed or b.was_merged_after(a)):
            return False
        if not (_has_old_messages(a, b) or b.was_merged_after(a)):
            had = count(before.messages, "message")
            # If its sequences go on, only messages that its settings cannot have removed prove that it is a new stream.
            if broken or removal(a, b, self._points).purged:
                self._add_creation(
                    "recreated", a, b, f"The stream was deleted with {had}, and created again.", before.messages
                )
            else:
                self._add_creation(
                    "recreated", a, b, f"The stream was restored, or deleted with {had} and created again."
                )
        elif broken:
            lost = min(before.messages, max(before.last_seq - now.last_seq, 1))
            text = f"The stream was rolled back from sequence {before.last_seq} to at most {now.last_seq}."
            self._add_restore(a, b, "rolled_back", text, lost)
        else:
            self._add_restore(a, b)
        self._note_undone(b)
        return True

    def _add_restore(self, earlier: Sighting, b: Point, kind: Kind = "restored", text: str = "", lost: int = 0) -> None:
        text = text or f"A backup was restored or merged. The stream has {count(b.state.messages, 'message')}."
        at = b.state.created if earlier.until_ns < b.state.created else 0
        self._add(Event(kind, earlier, b, text, at, messages=lost))
        self._add_reconfiguration(self._points[-1], b, earlier)
        self._add_consumers(earlier, b, restored=True)
        self._points = []

    def _add_changes(self, a: Point, b: Point) -> None:
        went, known_events = removal(a, b, self._points), len(self.events)
        self._add_reconfiguration(a, b, a, went.by_change)
        if went.purged:
            self._never_backed_up += never_backed_up(a, b)
            # A purge up to a sequence can skip many that never had a message.
            lost = min(went.purged, a.state.messages or went.purged)
            self._add(Event("purged", a, b, _purge_text(a, b, lost, exact=lost == went.messages), messages=lost))
        self._add_consumers(a, b)
        if went.cause and not any(one.messages for one in self.events[known_events:]):
            known = self.ambiguities.setdefault(went.cause, Ambiguity(went.cause, a.until_ns, 0, 0, a, b))
            known.last_ns, known.messages = b.first_ns, known.messages + went.messages
            if a.state.messages - b.state.messages >= known.drop:
                known.earlier, known.later = a, b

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
        if b.consumers is None:
            return
        known, since = dict(self._consumers), earlier.until_ns if earlier else 0
        for name, was in list(known.items()):
            now = b.consumers.get(name)
            renewed = now and not restored and now.created > max(was.created, since)
            missing = now is None and not (was.created and self._last_seen[name, was.created] > b.first_ns)
            if missing or (renewed and now and (now.deliveries < was.deliveries or not was.deliveries)):
                del known[name]
                self._add(dataclasses.replace(_consumer_deletion(name, was, earlier, b), by=now.created if now else 0))
        for name, now in b.consumers.items():
            if name not in known and (now.created or earlier):
                preceding = earlier if now.created > since or not now.created else None
                text = f"Consumer {name} was created."
                self._add(Event("consumer_created", preceding, b, text, now.created, name))
        self._consumers = {**known, **b.consumers}

    def _note_undone(self, b: Point) -> None:
        """After a restore. The messages of later purges that are still open are missing too."""
        excused = self._never_backed_up
        for event in reversed(self.events):
            if event.loss != "open" or event.later is b or not isinstance(a := event.earlier, Point):
                continue
            continues = b.state.last_seq >= a.state.last_seq
            reused = b.state.first_seq <= a.state.last_seq and b.state.first_ts > a.state.last_ts
            is_back = continues and not reused and removal(a, b).purged <= excused
            if is_back or b.has_merged(a) or not a.state.messages:
                event.loss = "undone"
            elif event.kind == "purged":
                excused += event.messages

    def settle(self, now_ns: int, accepted_ns: int) -> None:
        """Close the losses that no restore would undo now, and those up to the time when a person accepted them."""
        for event in self.events:
            if event.loss == "open" and isinstance(a := event.earlier, Point):
                missing = event.kind == "deleted" and not self.newest
                if event.period[0] < accepted_ns:
                    event.loss = "accepted"
                elif not (missing or remaining(a.state, self.newest.state if self.newest else None, now_ns)):
                    event.loss = "gone"

    def uncertain(self) -> t.Iterator[tuple[Sighting, Sighting]]:
        """The sightings around each event and each steep drop, the losses first. Points between them say more."""
        for event in sorted(self.events, key=lambda one: one.messages)[::-1]:
            if event.earlier:
                yield event.earlier, event.later
        for one in self.ambiguities.values():
            if 2 * one.drop > one.earlier.state.messages:
                yield one.earlier, one.later


def _has_old_messages(a: Point, b: Point) -> bool:
    """Whether the stream has had messages from before an earlier point. Those of a mirror prove nothing."""
    oldest = b.state.first_ts if b.state.messages else b.state.last_ts
    renewed_mirror = b.config.get("mirror") and b.state.created > a.first_ns
    return 0 < oldest <= max(a.state.last_ts, a.first_ns - CLOCKS_NS) and not renewed_mirror


def _continues(a: Point, b: Point) -> bool:
    """Whether a stream that was lost after `a` is back by `b`, so that their comparison would not show the loss."""
    return _has_old_messages(a, b) and b.state.last_seq >= a.state.last_seq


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
