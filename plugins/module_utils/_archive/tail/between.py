# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Work out which messages a stream had at a time between two increments.

The candidates are the messages of the earlier increment, and the new ones up to that time. A candidate that the later
increment still has was certainly there. The others went away at some time between the two. Such a message is left out
if it is known to have gone by the wanted time. It is also left out if the limits have no room for it.

Memory grows only with the subjects of one increment.
"""

from __future__ import annotations

import dataclasses
from collections import Counter
from collections.abc import Iterable, Iterator
from typing import Any, Callable

from ..._text.times import ZERO, parse_ns
from ..removal import ALL, LIMITS, SUBJECT, Rules, chunks_of, ended_schedule
from ..v2.walk import Message
from .moment import Moment

#: Reads the candidates from the start, by rising sequence. Its argument says whether their payloads are needed.
Candidates = Callable[[bool], Iterator[Message]]


class Between:
    """The stream at time_ns. config: that of the earlier increment. new: the candidates after it.

    Afterwards config is the configuration at that time, and reached the last sequence that is known to have existed.
    """

    def __init__(
        self, config: dict[str, Any], later: Moment, time_ns: int, new: Iterable[Message], candidates: Candidates
    ) -> None:
        self.config, self.reached = config, 0
        self._rules, self._later, self._time_ns = Rules.of(config), later, time_ns
        # Messages before these sequences were replaced: all, and those of a subject.
        self._replaced, self._replaced_in = 0, dict[str, int]()
        # How many messages each subject, and the stream, have more than their limits allow.
        self._surplus_in, self._surplus, self._surplus_bytes = Counter[str](), 0, 0
        written = self._read_new(new)
        if 0 < parse_ns(str(later.state.get("last_ts") or ZERO)) <= time_ns:
            self.reached = later.last_seq  # also those that came and went are not later than that
        if self._rules.objects:
            self._find_replaced_objects(candidates(True), written)
        if any(getattr(self._rules, name) != getattr(Rules.of(later.config), name) for name in LIMITS):
            self._raise_limits(candidates(False), written)
        if self._rules.max_msgs_per_subject and written:
            counts = Counter(one.subject for one in self.kept(candidates(False)) if one.subject in written)
            self._surplus_in = counts - Counter(dict.fromkeys(counts, self._rules.max_msgs_per_subject))
        if (self._rules.max_msgs or self._rules.max_bytes) and written:
            messages, size = self._totals(self.kept(candidates(False)))
            self._surplus = messages - (self._rules.max_msgs or messages)
            self._surplus_bytes = size - (self._rules.max_bytes or size)

    def kept(self, candidates: Iterable[Message]) -> Iterator[Message]:
        """Return the candidates that the stream can have had together. The oldest doubtful ones make room."""
        surplus_in, surplus, surplus_bytes = self._surplus_in.copy(), self._surplus, self._surplus_bytes
        for message in candidates:
            if self._later.holds(message.sequence):
                yield message
            elif self._went(message):
                continue
            elif surplus_in[message.subject] > 0:
                surplus_in[message.subject] -= 1
            elif surplus > 0 or surplus_bytes > 0:
                surplus, surplus_bytes = surplus - 1, surplus_bytes - self._rules.size(message)
            else:
                yield message

    def _went(self, message: Message) -> bool:
        replaced = message.sequence < max(self._replaced, self._replaced_in.get(message.subject, 0))
        return replaced or self._rules.expired(message, self._time_ns)

    def _read_new(self, new: Iterable[Message]) -> set[str]:
        """Note what the new messages replaced, and return their subjects."""
        written, later = set(), Rules.of(self._later.config)
        for message in new:
            self.reached = message.sequence
            written.add(message.subject)
            rollup = self._rules.rollup(message.header) or later.rollup(message.header)
            if rollup == ALL:
                self._replaced = message.sequence
            elif rollup == SUBJECT:
                self._replaced_in[message.subject] = message.sequence
            schedule = ended_schedule(message.header) if later.schedules else ""
            if schedule:
                self._replaced_in[schedule] = message.sequence
        return written

    def _find_replaced_objects(self, candidates: Iterable[Message], written: set[str]) -> None:
        """The data of an object goes with the last message that describes it."""
        old, current = set[str](), set[str]()
        for message in candidates:
            if message.subject in written:
                (old if self._went(message) else current).add(chunks_of(message.subject, message.payload))
        self._replaced_in.update(dict.fromkeys(old - current - {""}, self.reached))

    def _raise_limits(self, candidates: Iterable[Message], written: set[str]) -> None:
        """If the certain messages break a limit that was changed, the change came before the wanted time."""
        counts, messages, size, oldest = Counter[str](), 0, 0, 0
        ages = dataclasses.replace(self._rules, ttl=False)
        for message in candidates:
            if self._later.holds(message.sequence):
                if message.subject in written:
                    counts[message.subject] += 1
                messages, size = messages + 1, size + self._rules.size(message)
                if not oldest and ages.expired(message, self._time_ns):
                    oldest = self._time_ns - message.time_ns
        for name, need in zip(LIMITS, (oldest, messages, size, max(counts.values(), default=0))):
            was, now = getattr(self._rules, name), getattr(Rules.of(self._later.config), name)
            if 0 < was < need and not 0 < now <= was:
                self.config = {**self.config, name: self._later.config.get(name, 0)}
        if not Rules.of(self.config).max_msgs_per_subject:
            # Servers accept this flag only beside its limit.
            self.config = {key: value for key, value in self.config.items() if key != "discard_new_per_subject"}
        self._rules = Rules.of(self.config)

    def _totals(self, messages: Iterable[Message]) -> tuple[int, int]:
        count = size = 0
        for message in messages:
            count, size = count + 1, size + self._rules.size(message)
        return count, size
