# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Knows every state that a stream has had, through plain requests, and says whether a backup holds one of them."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import Any

from servers.oracle import Message, Reader

_TRIES = 200


@dataclass(frozen=True)
class State:
    """A stream as another reader saw it. messages: by sequence."""

    first: int
    last: int
    messages: dict[int, Message]
    consumers: dict[str, dict[str, Any]]
    config: dict[str, Any]


class Watcher:
    """Looks at one stream. It asks only once for each message; see forget."""

    def __init__(self, reader: Reader, stream: str) -> None:
        self.reader = reader
        self.stream = stream
        self._known: dict[int, Message] = {}

    def forget(self) -> None:
        """Sequences may be used again: the stream went back, or is another one."""
        self._known.clear()

    async def look(self, *, consumers: bool = True) -> State:
        """Return the state of this moment."""
        for _try in range(_TRIES):
            listed = await self.reader.consumers(self.stream) if consumers else {}
            info = await self.reader.info(self.stream)
            state = info["state"]
            gone = set(state.get("deleted") or ())
            live = [seq for seq in range(max(1, state["first_seq"]), state["last_seq"] + 1) if seq not in gone]
            if len(live) != state["messages"]:
                # After some purges the server lists only a part of what is deleted.
                there = await asyncio.gather(*(self.reader.message(self.stream, seq) for seq in live))
                live = [one.seq for one in there if one]
            if len(live) != state["messages"]:
                continue
            new = [seq for seq in live if seq not in self._known]
            for at in range(0, len(new), 64):
                found = await asyncio.gather(*(self.reader.message(self.stream, seq) for seq in new[at : at + 64]))
                self._known.update((one.seq, one) for one in found if one)
            if all(seq in self._known for seq in live):
                messages = {seq: self._known[seq] for seq in live}
                return State(state["first_seq"], state["last_seq"], messages, listed, info["config"])
        raise AssertionError(f"the messages expire faster than they can be read: {state}, {live}")


@dataclass(frozen=True)
class Witness:
    """The states that a stream had while a backup was taken. unseen: there may have been messages in between."""

    states: Sequence[State]
    unseen: bool

    def against(self, found: Iterable[Message], last: int, *, mortal: bool = False) -> list[str]:
        """Say why these messages are none of the states; [] if they are one.

        last: the sequence at their end. mortal: messages with a time to live may be missing.
        """
        messages = {one.seq: one for one in found}
        why: list[str] = []
        for one, other in zip(self.states, self.states[1:]):
            wrong = self._between(one, other, messages, last, mortal)
            if not wrong:
                return []
            if not why or len(wrong) <= len(why):
                why = wrong
        return why

    def _between(self, one: State, other: State, found: dict[int, Message], end: int, mortal: bool) -> list[str]:
        why = [] if one.last <= end <= other.last else [f"it ends at {end}, and the stream at {one.last}-{other.last}"]
        for seq, message in found.items():
            if message in (one.messages.get(seq), other.messages.get(seq)):
                continue
            if not self.unseen or seq in one.messages or seq in other.messages or not one.last < seq <= other.last:
                why.append(f"message {seq} was never there: {message}")
        # Nothing comes back. So what is there later was there before.
        kept = [
            one for one in other.messages.values() if one.seq <= end and not (mortal and b"Nats-TTL" in one.headers)
        ]
        return why + [f"message {one.seq} is missing" for one in kept if one.seq not in found]
