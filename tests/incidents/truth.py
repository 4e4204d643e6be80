# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The plain client's record: which messages the stream should have, which it has, and which backups hold them.

Nothing here comes from the collection.
"""

from __future__ import annotations

import collections
import dataclasses
import hashlib
import time
from collections.abc import Callable, Iterable
from typing import NamedTuple


class Message(NamedTuple):
    """Without its sequence, which a merge may change. Messages sort in the order of their publication."""

    time_ns: int
    subject: str
    sha256: str


Messages = frozenset[Message]
#: The digest of a key's delete marker. No other message has an empty payload.
MARKER = hashlib.sha256(b"").hexdigest()
# A server expires messages by a timer, and a report takes its time.
_EXPIRY_MARGIN = 1.5


@dataclasses.dataclass(frozen=True)
class Limits:
    """0 is no limit. `max_age`: in seconds."""

    max_msgs: int = 0
    per_subject: int = 0
    max_age: float = 0

    def keep(self, messages: Iterable[Message], now: float) -> Messages:
        """What a stream that got all these messages would certainly still have."""
        oldest = (now + _EXPIRY_MARGIN - self.max_age) * 1e9 if self.max_age else 0
        kept, counts = [], collections.Counter[str]()
        for one in sorted(messages, reverse=True):
            counts[one.subject] += 1
            if one.time_ns > oldest and not 0 < self.per_subject < counts[one.subject]:
                kept.append(one)
        return frozenset(kept[: self.max_msgs or None])


@dataclasses.dataclass(frozen=True)
class Seen:
    """The stream as a client reads it. `unreadable`: how many messages the server counts, but does not deliver."""

    messages: Messages = frozenset()
    exists: bool = False
    last_seq: int = 0
    unreadable: int = 0


class Truth:
    def __init__(self, limits: Limits, clock: Callable[[], float] = time.time) -> None:
        self._limits, self._clock = limits, clock
        self.live = Seen()
        #: The stream when assess last saved the cluster state.
        self.saved = Seen()
        #: What each retained backup set restores, the newest last.
        self.sets: dict[str, Messages] = {}
        #: The incidents since the last complete undo or accepted loss. Without one, any alarm is false.
        self.incidents: list[str] = []
        #: The digests of the payloads with a flipped bit.
        self.flipped: set[str] = set()
        self._known: set[Message] = set()
        self._ever_held: set[Message] = set()
        self._wanted: Messages = frozenset()
        self._causes: dict[Message, str] = {}
        self._unrecorded: dict[Message, str] = {}
        # Missing messages that the server has stopped counting.
        self._uncounted: set[Message] = set()

    def keep(self, messages: Iterable[Message]) -> Messages:
        return self._limits.keep(messages, self._clock())

    def traffic(self, seen: Seen, purged: Iterable[str] = ()) -> None:
        """The application has worked. What went meanwhile was meant to go, as were the subjects that it `purged`."""
        subjects = set(purged)
        stays = (one for one in self._wanted - (self.live.messages - seen.messages) if one.subject not in subjects)
        self._wanted = frozenset(stays) | (seen.messages - self._known)
        self._see(seen)

    def incident(self, cause: str, seen: Seen, *, always: bool = False) -> Messages:
        """Returns the messages that it has cost. `always`: it counts even if the stream has the same messages."""
        before = self.live
        if before.exists and not before.unreadable:
            self._uncounted.update(self._causes)
        self._see(seen)
        gone = self.keep(before.messages | seen.messages) & before.messages - seen.messages
        self._causes.update(dict.fromkeys(before.messages - seen.messages, cause))
        self._causes.update({one: earlier for one, earlier in self._unrecorded.items() if one in self._causes})
        if before.unreadable and not seen.unreadable and cause.startswith("purge"):
            # The purge would have taken the corrupt messages even if they were intact.
            self._causes.update({one: cause for one, earlier in self._causes.items() if earlier == "flip_bit"})
        if cause.startswith("purge"):
            # Compaction purges delete markers too, and nothing tells the two apart.
            self._wanted -= {one for one in gone if one.sha256 == MARKER}
        if always or gone or seen.messages - before.messages or seen.last_seq != before.last_seq:
            self.incidents.append(cause)
        return gone & self._wanted

    def restored(self, seen: Seen, *, recorded: bool = True) -> Messages:
        """A restore has run. Returns the messages that it has destroyed.

        Without `recorded`, the repository cannot know what has returned. If that is lost before the next backup, it
        keeps the cause of its first loss.
        """
        incidents = list(self.incidents)
        if not recorded:
            self._unrecorded.update(
                (one, self._causes[one]) for one in self._causes.keys() & seen.messages - self.newest
            )
        destroyed = self.incident("restore", seen)
        self.incidents = incidents + ["restore"] * bool(destroyed)
        return destroyed

    def blame(self, cause: str, messages: Iterable[Message]) -> None:
        """Give those of the messages that are still missing another cause."""
        self._causes.update(dict.fromkeys(self._causes.keys() & messages, cause))

    def _see(self, seen: Seen) -> None:
        self.live = seen
        self._known |= seen.messages
        self._wanted &= self.keep(self._wanted | seen.messages)
        self._causes = {one: cause for one, cause in self._causes.items() if one not in seen.messages}
        self._uncounted -= seen.messages

    def backed_up(self, sets: dict[str, Messages]) -> None:
        self.sets, self._unrecorded = sets, {}
        self._ever_held.update(*sets.values())

    def undone(self) -> None:
        """The printed commands have run. After several incidents, they may have left another one's loss."""
        is_left = bool(self._causes.keys() & (self._ever_held | self.saved.messages))
        # A purge leaves no trace of what a limit had removed before it, so a backup's older messages look purged too.
        is_purged = any(one.startswith("purge") for one in self._causes.values())
        if len(self.incidents) == 1 or not (is_left or (is_purged and self._ever_held - self.live.messages)):
            self.accept()
        self.saved = Seen()  # a whole restore accepts the loss of what no backup has

    def accept(self) -> None:
        self._wanted, self._causes = self.live.messages, {}
        # The corrupt record can still be on the disk, and a suspect backup in the repository.
        self.incidents = [one for one in self.incidents if one == "flip_bit"]

    def missing(self) -> dict[Message, str]:
        """The messages that the stream should have and lacks, each with the incident that took it."""
        due = self._wanted & self.keep(self._wanted | self.live.messages)
        return {one: self._causes[one] for one in due - self.live.messages}

    def corrupt(self) -> set[Message]:
        """Those of them that the server cannot read, but still counts."""
        flipped = {one for one, cause in self.missing().items() if cause == "flip_bit"}
        hit = {one for one in self._known if one.sha256 in self.flipped}
        if len(hit) >= self.live.unreadable and hit:
            flipped &= hit  # a server that cannot remove a corrupt message can delete an intact one instead
        return flipped - self._uncounted if self.live.unreadable else set()

    def restorable(self) -> dict[Message, str]:
        """Those of them that a retained backup holds."""
        return {one: cause for one, cause in self.missing().items() if any(one in own for own in self.sets.values())}

    @property
    def newest(self) -> Messages:
        return next(reversed(self.sets.values()), frozenset())
