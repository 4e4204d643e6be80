# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Decides whether a backup set must be kept because a stream has lost its messages. Pure.

A backup asks this about the live stream, and an off-site copy about the stream's newest backup. A merge can change the
sequences of messages, but never their times, so messages are identified by time.
"""

from __future__ import annotations

import dataclasses
import typing as t

from ..._nats.metadata import last_merge
from ..._nats.model import Json, StreamInfo, is_queue
from ..._snapshot.states import CLOCKS_NS, remaining, time_ns
from ..local.merge_log import Merges, backup_id
from ..manifest import Manifest
from .compare import state_of, went_back

_REMOVING = ("max_msgs", "max_bytes", "max_age", "max_msgs_per_subject", "allow_rollup_hdrs", "allow_msg_ttl")


class Overlap(t.NamedTuple):
    """The `messages` of a stream in the time range of a backup, and the time of the last one.

    `next_seq`: the sequence of the first later message, or else the next one that the stream assigns.
    """

    messages: int
    last_ns: int
    next_seq: int


#: Finds the overlap with a backup, which can be slow. Returns `None` if the messages cannot be read.
FindOverlap = t.Callable[[Manifest], t.Optional[Overlap]]


def time_range(backup: Manifest) -> tuple[int, int]:
    """The times of a backup's first and last message."""
    return time_ns(backup.state.first_ts), time_ns(backup.state.last_ts) or time_ns(backup.started_at)


def removes_messages(config: Json) -> bool:
    """Whether messages go away by themselves, so that they cannot be counted."""
    return is_queue(config) or any(int(config.get(name) or 0) > 0 for name in _REMOVING)


@dataclasses.dataclass(frozen=True)
class Recovery:
    """A backup, a later state of its stream, and the logged merges and restores that led to that state."""

    backup: Manifest
    stream: StreamInfo
    merges: Merges

    @property
    def _own_merges(self) -> Merges:
        return [one for one in self.merges if one.backup == backup_id(self.backup)]

    @property
    def was_partial(self) -> bool:
        """Whether a lost stream got only a part of the backup. Its state then looks like that after a purge."""
        later = (one for one in self._own_merges if one.at > time_ns(self.backup.started_at))
        return any(one.recreated and not one.complete_until for one in later)

    @property
    def _is_obsolete(self) -> bool:
        return not remaining(state_of(self.backup), state_of(self.stream), time_ns(self.stream.answered_at))

    @property
    def shows_loss(self) -> bool:
        """Whether a loss is evident, although no earlier run has recorded one."""
        return (self.was_partial and not self._is_obsolete) or went_back(self.backup, self.stream)

    def is_complete(self, find_overlap: FindOverlap) -> bool:
        """Whether the backup has nothing left to return after a loss. Only this releases a protected set."""
        backup, state, config = self.backup, self.stream.state, self.stream.config
        first_ns, last_ns = time_range(backup)
        # A merge leaves the backup's sequences to its messages. So a record that says otherwise is from a rehearsal.
        reused = state.messages and state.first_seq <= backup.state.last_seq and time_ns(state.first_ts) > last_ns
        if self._is_obsolete or (not reused and any(one.completes(backup) for one in self.merges)):
            return True
        # Release 1.1.0 noted merges in the stream's metadata. The time of the last message identifies their backup.
        note = last_merge(config)
        noted = note.time_ns > time_ns(backup.started_at)
        if noted and note.whole_ns == last_ns and not went_back(backup, self.stream):
            return True
        may_lack_some = self._may_have_removed_some() and not (self._own_merges or noted)
        if not state.messages or time_ns(state.first_ts) > (last_ns if may_lack_some else first_ns):
            return False
        found = find_overlap(backup)
        if found and may_lack_some and found.last_ns == last_ns:
            return True
        return bool(found and found.messages >= backup.state.messages and found.next_seq > backup.state.last_seq)

    def _may_have_removed_some(self) -> bool:
        """Whether the stream can have deleted restored messages by itself. A limit that is out of reach cannot."""
        before, stream = self.backup.state, self.stream
        most = {"max_msgs": stream.state.messages + before.messages, "max_bytes": stream.state.bytes + before.bytes}
        if stream.answered_at:
            most["max_age"] = time_ns(stream.answered_at) + CLOCKS_NS - time_ns(before.first_ts)
        unreached = (name for name, value in most.items() if value < int(stream.config.get(name) or 0))
        return removes_messages({**stream.config, **dict.fromkeys(unreached)})
