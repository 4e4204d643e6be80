# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Decides what happened to a stream between two of its states, and what it has lost. Pure.

No other file decides that. Three facts about servers carry all the reasoning:

- The first and the last sequence of a stream never decrease by themselves.
- A message keeps its time through every restore and merge, and times rise with sequences. A merge can renumber
  messages, so they are identified by time.
- Only a restore or a merge adds old messages.

Counts often cannot decide. The verdict then names the `Question` that would, and is the best one without an answer.
The caller adds the answer to the `Evidence` if it can, and asks for the verdict again.
"""

from __future__ import annotations

import dataclasses
import enum
import functools
import typing as t

from .._nats.model import BUCKETS
from .purges import Removal, removal
from .removal import Rules
from .states import CLOCKS_NS, State, on_conflict_for


class Kind(enum.Enum):
    """What happened to the messages of the earlier state."""

    #: The stream has them, or its configuration can explain their removal.
    CONTINUED = "continued"
    #: It is the same stream, and somebody purged or deleted messages. That can be deliberate.
    PURGED = "purged"
    #: The stream lost them, and only some were restored.
    INCOMPLETE = "incomplete"
    #: It has older messages, but lost its latest ones.
    ROLLED_BACK = "rolled_back"
    RECREATED = "recreated"
    MISSING = "missing"
    #: It was restored or lost, and nothing is left that would show which.
    UNKNOWN = "unknown"


class Question(enum.Enum):
    """What to find out from messages, the cheapest first."""

    #: An `Overlap` without the counts. It usually takes one request.
    END = enum.auto()
    COUNT = enum.auto()
    #: `Absent`.
    ABSENT = enum.auto()
    #: `Keys`.
    KEYS = enum.auto()


#: For these, the backup has to be read.
NEED_BACKUP = frozenset((Question.ABSENT, Question.KEYS))


class Counts(t.NamedTuple):
    """The stream has so many `messages` in the time range of the earlier state, and `start` is its lowest sequence.

    `gaps`: the sequences after the earlier state's last one that have no message.
    """

    messages: int
    start: int
    gaps: int


class Overlap(t.NamedTuple):
    """Where the time range of the earlier state ends in the stream. A time is 0 if there is no such message.

    `last_seq`, `last_ns`: the last message up to that time. `next_seq`, `next_ns`: the first later one, or else the
    next sequence that the stream assigns.
    """

    last_seq: int
    last_ns: int
    next_seq: int
    next_ns: int = 0
    counts: Counts | None = None


class Absent(t.NamedTuple):
    """The `messages` of a backup whose sequences are empty. For the `reverted` ones, their subject has an older one."""

    messages: int
    reverted: int


class Keys(t.NamedTuple):
    """Keys of a bucket's backup that have no revision any more, not even a delete marker.

    `vanished` had a value that has not expired, the oldest one from `first_ns`. `obsolete` are the others, such as the
    chunks of objects.
    """

    vanished: int
    obsolete: int
    first_ns: int = 0


class Restore(t.NamedTuple):
    """A logged merge or restore that led to the later state.

    `own`: it read the backup of the earlier state. `complete`: it returned all of that state's messages. `partial`:
    it gave a lost stream only some of them. `previous`: the creation time of the stream that a merge replaced.
    `obsolete`: how many messages a complete merge left out because they had expired, or later ones replace them.
    """

    own: bool
    complete: bool
    partial: bool
    is_merge: bool
    previous: int
    obsolete: int = 0


class Evidence(t.NamedTuple):
    """What is known besides the two states.

    `at_ns`: the server time for which retention counts; 0 for none. `restores`: the oldest first.
    `known`: the loss that an earlier comparison found. It stays until there is proof that the messages are back.
    `released`: a backup run has seen that proof. `earlier`: states up to the earlier one, the oldest first.
    `restarted`: whether its server has restarted since, and may have lost its disk; `None` if that is unknown.
    `corrupt`: how many messages the earlier state counts, and its backup lacks.
    """

    at_ns: int = 0
    restores: t.Sequence[Restore] = ()
    known: Kind | None = None
    released: bool = False
    overlap: Overlap | None = None
    absent: Absent | None = None
    keys: Keys | None = None
    earlier: t.Sequence[State] = ()
    restarted: bool | None = None
    corrupt: int = 0


@dataclasses.dataclass(frozen=True)
class Verdict:
    """What a stream has lost of its earlier state."""

    kind: Kind
    #: The most messages of the earlier state that retention would still keep, and how many of them the stream lacks.
    retained: int = 0
    lost: int = 0
    #: A restore has something to return. For a missing stream, that can be just its configuration and consumers.
    is_loss: bool = False
    #: The value of that option for the restore; empty if the stream is missing.
    on_conflict: str = ""
    #: Sequences of the earlier state hold other messages, or the last sequence has decreased.
    reused: bool = False
    behind: bool = False
    #: Only older revisions of its keys show that. To an incremental backup, it looks like deletions.
    reverted: bool = False
    #: The stream has messages, and begins like the earlier state, as after a point-in-time restore.
    same_start: bool = False
    #: A replicated stream is an older copy of the earlier state. Its servers' meta group is then as old.
    stale_replica: bool = False
    #: A merge was possible in the earlier state.
    was_mergeable: bool = True
    #: There is proof that the stream is the earlier one, or was restored from it.
    descends: bool = False
    #: It was restored, merged or created since. `merged`: it has gained old messages, or has new sequences.
    replaced: bool = False
    merged: bool = False
    #: Nothing but those old messages suggests a merge. A server that starts with an older disk returns them too.
    may_be_older_disk: bool = False
    #: A lost disk or a partial restore would look like this purge.
    may_mask_loss: bool = False
    #: For a purge: a count that a further purge raises. Unlike `lost`, it can include later messages.
    extent: int = 0
    removal: Removal = Removal()  # noqa: RUF009  it cannot change
    #: The key of `purges.CAUSES` for ordinary removal that may hide a purge.
    hidden_by: str = ""
    #: The answers that it had to do without.
    wants: frozenset[Question] = frozenset()

    @property
    def is_broken(self) -> bool:
        """Whether the sequences do not continue the earlier state. That need not be a loss."""
        return self.kind is Kind.MISSING or self.reused or self.behind

    @property
    def is_certain(self) -> bool:
        """Whether it is a loss that cannot be an application's purge, and leaves no doubt."""
        return self.is_loss and self.kind in (Kind.MISSING, Kind.RECREATED, Kind.ROLLED_BACK)

    @property
    def removed_by(self) -> str:
        """For a purge, what can have removed the messages. Only the keys of a bucket rule compaction out."""
        return "purge or compaction" if Question.KEYS in self.wants else "purge or deletion"

    @property
    def protects(self) -> bool:
        """Whether the backup of the earlier state must be kept until somebody restores it or accepts the loss."""
        return self.is_loss and self.kind is not Kind.PURGED


def judge(before: State, now: State | None, evidence: Evidence = Evidence()) -> Verdict:  # noqa: B008
    """Compare a stream with its earlier state `before`. `now` is `None` if it does not exist."""
    retained = _retained(before, now, evidence.at_ns)
    if now is not None:
        return _Case(before, now, evidence, retained).verdict()
    # Any restart can remove an expiring cache in memory, so its application creates it.
    rules = before.traits.rules
    is_cache = rules is not None and rules.in_memory and rules.max_age > 0 and not before.consumers
    return Verdict(Kind.MISSING, retained, retained, is_loss=bool(retained) or not is_cache)


class _Case:
    """One comparison with a stream that exists."""

    def __init__(self, before: State, now: State, evidence: Evidence, retained: int) -> None:
        self._before, self._now, self._evidence, self._retained = before, now, evidence, retained
        self._wants: set[Question] = set()
        restores = evidence.restores
        self._new = now.last_seq - before.last_seq
        self._noted = now.traits.merged > before.traits.merged
        self._oldest = now.first_ts if now.messages else now.last_ts
        self._survives = bool(now.messages) and 0 < now.first_ts <= before.end_ns
        self._same_end = self._new == 0 and now.last_ts == before.last_ts > 0
        self._gained, self._other_start = self._has_gained(), self._starts_differently()
        # Replicas report slightly different creation times, but all are earlier than the stream's first state.
        born = max(before.created, before.seen_ns or before.last_ts)
        self._is_new = 0 < born < now.created
        # A merge, and its rollback, give the stream another creation time: a new one, or that of the backup.
        self._is_other = 0 < born < (restores[0].previous if restores else now.created)
        self._replaced = self._is_new or self._gained or self._noted or bool(restores)
        # After a merge has created the stream, its messages can have other sequences than in the backup.
        reused = now.messages and now.first_seq <= before.last_seq and now.first_ts > before.end_ns
        self._is_logged = any(one.complete for one in restores) and not reused
        if now.traits.merged > before.seen_ns and now.traits.merged_until == before.end_ns > 0:
            self._is_logged = True
        self._known = Kind.INCOMPLETE if any(one.partial for one in restores) else evidence.known

    def verdict(self) -> Verdict:
        before, now = self._before, self._now
        reused, behind = self._is_reused(), self._new < 0
        reverted = reused is False and not behind and self._reverted > 0
        if reverted and self._lacks_end():
            # A merge also returns an old revision, if the later ones were purged or compacted.
            reused = None if self._is_merged() else True
        # A new mirror fills with old messages.
        has_history = 0 < self._oldest <= max(before.last_ts, before.seen_ns - CLOCKS_NS)
        has_history = has_history and not (now.traits.mirror and self._is_new)
        if reused is not False or behind:
            kind = Kind.UNKNOWN if reused is None else Kind.ROLLED_BACK if has_history else Kind.RECREATED
            found = Verdict(kind, lost=self._lost_at_end(reused=reused is not False))
        else:
            found = self._of_unbroken(has_history=has_history)
        is_stale = 0 < self._oldest <= before.last_ts and not now.traits.single and now.created <= before.created
        can_merge = found.kind in (Kind.PURGED, Kind.INCOMPLETE, Kind.UNKNOWN) and now.traits.mergeable
        is_own = self._noted or any(one.own for one in self._evidence.restores)
        return dataclasses.replace(
            found,
            retained=self._retained,
            is_loss=found.lost > 0,
            on_conflict="merge" if can_merge else on_conflict_for(now, before),
            reused=bool(reused),
            behind=behind,
            was_mergeable=before.traits.mergeable,
            reverted=reverted,
            same_start=bool(now.messages) and not self._other_start,
            stale_replica=is_stale and behind and now.last_seq > 0,
            descends=found.kind is not Kind.RECREATED and (has_history or is_own or not self._is_other),
            replaced=self._replaced,
            merged=reused is False and not behind and self._is_merged(),
            may_be_older_disk=self._gained and not (self._noted or self._is_new or self._evidence.restores),
            extent=found.lost if self._is_bucket or self._replaced else found.removal.purged,
            wants=frozenset(self._wants),
        )

    def _end(self) -> Overlap | None:
        if self._evidence.overlap is None:
            self._wants.add(Question.END)
        return self._evidence.overlap

    def _counts(self) -> Counts | None:
        counts = self._evidence.overlap and self._evidence.overlap.counts
        if counts is None:
            self._wants.add(Question.COUNT)
        return counts

    def _left(self) -> int | None:
        """How many messages of the earlier state the stream has. It is an upper limit if `_may_count_others`."""
        if (counts := self._counts()) and self._has_filled_gaps() and not self._is_shifted():
            self._absent()
        return counts.messages - self._others() if counts else None

    def _others(self) -> int:
        """How many messages are known to have returned between those of the earlier state."""
        end, absent = self._evidence.overlap, self._evidence.absent
        if not (end and end.counts and absent and self._has_filled_gaps()) or self._is_shifted():
            return 0
        return max(0, end.counts.messages - (self._before.messages - absent.messages))

    def _has_filled_gaps(self) -> bool:
        """Whether messages can have returned between those of the earlier state, and make up for absent ones."""
        return self._before.has_gaps and self._replaced and (self._is_merged() or not self._is_logged)

    def _is_shifted(self) -> bool:
        """Whether a merge has given the messages of the earlier state higher sequences."""
        end = self._evidence.overlap
        return end is not None and end.last_seq > self._before.last_seq

    def _may_count_others(self) -> bool:
        """Whether `_left` can include messages that a merge has put into gaps, or into sequences that it has added."""
        before, end = self._before, self._evidence.overlap
        if self._has_filled_gaps():
            return self._evidence.absent is None or self._is_shifted()
        if not (end and end.counts and self._is_shifted()):
            return False
        added = end.last_seq - before.last_seq - max(0, end.counts.start - before.first_seq)
        return end.counts.messages - added < before.messages <= end.counts.messages

    def _absent(self) -> Absent | None:
        if self._evidence.absent is None:
            self._wants.add(Question.ABSENT)
        return self._evidence.absent

    def _keys(self) -> Keys | None:
        if self._evidence.keys is None:
            self._wants.add(Question.KEYS)
        return self._evidence.keys

    def _has_gained(self) -> bool:
        """Whether the stream has old messages that the earlier state lacked, and ends no earlier.

        A merge does that. So does a rollback that new messages have covered up.
        """
        before, now = self._before, self._now
        # If the last message was deleted, a merge gives the same last sequence the time of the one before it.
        if not now.messages or self._new < 0 or (self._new and 0 < now.last_ts < before.last_ts):
            return False
        if not before.messages:
            return not now.traits.mirror and 0 < now.first_ts <= before.end_ns
        if (now.first_seq, now.first_ts) == (before.first_seq, before.first_ts):
            return now.messages - before.messages > self._new
        if not before.first_ts:  # the server could not read that message
            return now.first_seq < before.first_seq and self._survives
        return 0 < now.first_ts < before.first_ts

    def _starts_differently(self) -> bool:
        """Whether the first message shows that the stream is not the earlier one with later messages."""
        before, now = self._before, self._now
        if not now.messages or not before.last_seq or not now.first_ts:
            return False
        # A stream that comes back empty keeps the note of its merge. But its first message is then a younger one.
        if self._noted and now.first_ts <= ((before.messages and before.first_ts) or now.traits.merged):
            return False
        if now.first_seq < before.first_seq:
            return True
        if now.first_seq == before.first_seq and before.messages and before.first_ts:
            return now.first_ts != before.first_ts
        return now.first_seq <= before.last_seq and self._is_later(now.first_ts)

    def _is_later(self, time_ns: int) -> bool:
        """Whether no message of the earlier state can have this time, even if the clocks of its leaders differed."""
        before = self._before
        return 0 < before.last_ts < time_ns and (time_ns > before.last_ts + CLOCKS_NS or 0 < before.read_ns < time_ns)

    def _is_reused(self) -> bool | None:
        """Whether sequences of the earlier state hold other messages; `None` if that is unknown."""
        before, now = self._before, self._now
        if self._gained and self._fills_end():
            return False
        if self._gained and not self._noted:
            return self._hides_rollback() if before.messages else False
        if self._other_start or self._new < 0:
            return self._other_start
        if self._same_end or not (self._retained and self._survives):
            return False
        # After a rollback, new messages can make all counts look right.
        end = self._end()
        if end is None or not end.next_ns or end.next_seq > before.last_seq or now.traits.mirror:
            return False
        return self._is_later(end.next_ns) or end.next_seq == before.last_seq

    def _fills_end(self) -> bool:
        """Whether the stream has all messages of an earlier state that a partial merge left with an empty end."""
        before, end = self._before, self._evidence.overlap
        is_empty = end is not None and end.last_ns == before.last_ts > 0 and end.last_seq < before.last_seq
        return is_empty and (self._left() or 0) >= before.messages

    @functools.cached_property
    def _reverted(self) -> int:
        """How many messages have given way to older revisions of their keys. No count shows that.

        A rollback takes the last messages, and one busy key can overwrite every other trace of it. After a restore or
        a merge, any message can be the one that is left out. So it can after a restart: a server that cannot remove a
        corrupt revision then deletes later ones to meet the limit.
        """
        evidence = self._evidence
        if self._is_logged or evidence.released or not (self._has_revisions and self._retained and self._survives):
            return 0
        is_anywhere = self._replaced or (evidence.restarted and self._removal.messages)
        if not is_anywhere and (evidence.restarted is False or not self._lacks_end()):
            return 0
        return absent.reverted if (absent := self._absent()) else 0

    def _lacks_end(self) -> bool:
        """Whether the last message of the earlier state can be absent."""
        return not self._same_end and ((end := self._end()) is None or 0 < end.last_ns < self._before.last_ts)

    @property
    def _has_revisions(self) -> bool:
        """Whether a subject always loses its oldest messages first. Buckets deny the deletion of single ones."""
        traits = self._now.traits
        is_last_only = traits.rules is not None and traits.rules.max_msgs_per_subject == 1
        return not traits.queue and (is_last_only or self._now.stream.startswith(BUCKETS))

    def _hides_rollback(self) -> bool | None:
        """For a stream that has gained old messages. A rollback leaves no sequences for those of the earlier state."""
        before, now, end = self._before, self._now, self._evidence.overlap
        if self._is_logged or (self._same_end and now.created):
            return False  # a merge, or a more complete replica has taken over
        if (counts := self._counts()) and end:
            return end.next_seq <= before.last_seq or end.next_seq - counts.start <= before.last_seq - before.first_seq
        if self._known in (None, Kind.PURGED) and self._has_logged_merge:
            return False
        # A replicated stream gets a new creation time from a merge. With the same one, an outdated replica leads.
        outdated = not now.traits.single and now.created == before.created
        return True if self._other_start and (outdated or self._known not in (None, Kind.PURGED)) else None

    @property
    def _has_logged_merge(self) -> bool:
        return any(one.is_merge for one in self._evidence.restores)

    @property
    def _is_unlogged(self) -> bool:
        """Whether it was restored, and no log says how much of it. The restore can have read another copy."""
        return not self._is_logged and (self._is_other or (self._is_merged() and not self._has_logged_merge))

    def _is_merged(self) -> bool:
        end = self._evidence.overlap
        # A plain restore keeps all sequences, and has no later message from before its own creation.
        rewritten = end is not None and (end.last_seq > self._before.last_seq or 0 < end.next_ns < self._now.created)
        return self._gained or self._noted or self._has_logged_merge or (rewritten and self._is_new)

    def _lost_at_end(self, *, reused: bool) -> int:
        end = self._evidence.overlap
        if not reused:
            return min(self._retained, -self._new)
        if end and end.last_seq and not (self._gained or self._other_start):
            return min(self._retained, self._before.last_seq - end.last_seq)
        return self._retained

    @functools.cached_property
    def _removal(self) -> Removal:
        before, now, at_ns = self._before, self._now, self._evidence.at_ns
        # A restore can rewind consumers, so their deliveries no longer prove a purge.
        durables = None if self._replaced else now.durables
        later = dataclasses.replace(now, durables=durables, read_ns=now.read_ns or at_ns)
        return removal(
            dataclasses.replace(before, messages=before.messages + self._others()), later, self._evidence.earlier
        )

    @property
    def _is_bucket(self) -> bool:
        rules = self._now.traits.rules
        return self._now.stream.startswith("KV_") and rules is not None and rules.max_msgs_per_subject > 0

    def _of_unbroken(self, *, has_history: bool) -> Verdict:
        """For a stream whose sequences continue the earlier state."""
        known, restores = self._known, self._evidence.restores
        if not self._retained or self._is_logged or self._evidence.released:
            return self._of_same_stream()
        is_back = self._is_back() if known else None
        if not known and (self._reverted or (self._replaced and not self._has_logged_merge and self._ends_otherwise())):
            return Verdict(Kind.UNKNOWN, lost=self._retained)
        if self._reverted:
            is_back = False
        elif is_back and known is Kind.INCOMPLETE and Question.ABSENT in self._wants:
            is_back = None
        if is_back:
            return self._of_same_stream()
        if known is Kind.PURGED:
            keys, is_counted = self._evidence.keys, self._evidence.overlap and self._evidence.overlap.counts
            lost = self._lacking(self._left() if is_counted else self._most_left() if self._replaced else 0)
            return Verdict(Kind.PURGED, lost=keys.vanished + self._reverted if keys else lost, removal=self._removal)
        # Only other backups were restored. That raises the sequences too, so they prove nothing.
        bypassed = bool(restores) and not any(one.own for one in restores) and (bool(known) or self._is_other)
        if self._survives or (has_history and not bypassed) or known is Kind.INCOMPLETE:
            # Acknowledgements can explain any number of missing jobs, also those that a restore has left out.
            if not known and (not (self._now.traits.queue and self._is_other) or self._is_back()):
                return self._of_same_stream()
            return Verdict(Kind.UNKNOWN if is_back is None else Kind.INCOMPLETE, lost=self._lacking(self._left()))
        if not (known or self._is_other):
            return self._of_same_stream()
        # No message is left to compare. A restore fits only if ordinary removal can have taken them all since.
        # An earlier state that lacks messages from before its own time was rolled back. Another backup can continue it.
        may_continue = not known and self._before.last_ts < self._oldest <= self._before.seen_ns
        is_evident = ((bypassed and not may_continue) or self._removal.purged > 0) and known is not Kind.UNKNOWN
        return Verdict(Kind.RECREATED if is_evident else Kind.UNKNOWN, lost=self._retained)

    def _lacking(self, left: int | None) -> int:
        """The size of an open loss. Unless it is known how many messages are `left`, that can be all of them."""
        return max(1, min(self._retained, max(self._before.messages - (left or 0), self._reverted)))

    def _ends_otherwise(self) -> bool:
        """Whether older messages reach the last sequence of the earlier state, and its last message is absent.

        They are from another backup. They can make up for any number of lost ones in the counts.
        """
        before, end = self._before, self._end()
        return end is not None and end.last_seq >= before.last_seq and 0 < end.last_ns < before.last_ts

    def _most_left(self) -> int:
        """The most messages of the earlier state that the stream can have, by its counts."""
        before, now = self._before, self._now
        sequences = now.messages if self._is_merged() else before.last_seq - now.first_seq + 1
        return max(0, min(now.messages, sequences)) if self._survives else 0

    def _is_back(self) -> bool | None:
        """Whether the messages of a known loss have returned; `None` if that is unknown."""
        before, now, went = self._before, self._now, self._removal
        if self._known is Kind.PURGED and self._is_bucket:
            return keys.vanished == 0 if (keys := self._keys()) else None
        if not self._survives:
            # A stream that its server had only not loaded can have removed them all by itself.
            is_routine = went.cause and not (went.purged or self._replaced or self._known is Kind.INCOMPLETE)
            return None if is_routine else False
        if self._same_end and not went.messages and not self._gained:
            return True
        if self._known is Kind.PURGED and not (went.purged or went.cause or self._gained):
            return True  # they are back, or would have expired by now
        lacks_start = now.first_ts > before.first_ts and not _pushes_out(before, now)
        if self._known is Kind.INCOMPLETE and lacks_start and self._evidence.restores:
            return False
        if (left := self._left()) is None or not (end := self._evidence.overlap):
            return False if went.purged > self._new else None
        absent = before.messages - left
        if absent <= 0:
            # Messages of another backup, or older revisions, can make up for the absent ones.
            is_mixed = self._ends_otherwise() or any(one.is_merge and not one.own for one in self._evidence.restores)
            is_doubtful = (is_mixed or self._has_revisions) and end.last_ns != before.last_ts
            is_doubtful = is_doubtful or (bool(self._known) and self._is_shifted() and self._may_count_others())
            return None if is_doubtful else end.next_seq > before.last_seq or self._fills_end()
        # The stream can have removed restored messages by itself. But each of them needs a reason.
        if self._is_bucket:
            keys, rules = self._keys(), t.cast("Rules", now.traits.rules)
            # Without a history, a key that has neither vanished nor reverted has its value or a later one.
            has_all = end.last_ns == before.last_ts or (rules.max_msgs_per_subject == 1 and self._evidence.absent)
            if keys and keys.vanished:
                # The stream can have been absent only because its server had not loaded it.
                return None if not self._replaced and self._may_be_compacted(keys.vanished) else False
            return bool(keys and has_all) or None
        if end.last_ns != before.last_ts:
            return None if went.cause else False
        if now.traits.queue:
            # A merge keeps the live consumers, whose deliveries can be from before the loss.
            return (not self._is_merged() and self._deliveries() >= absent) or None
        return False if min(went.purged, absent - went.oldest) > 0 else None if went.cause else True

    def _deliveries(self) -> int:
        """The most messages that consumers have received since a restore. It can reset their counts."""
        earlier, total = self._before.durables or {}, 0
        for name, one in (self._now.durables or {}).items():
            was = earlier.get(name)
            since = one.deliveries - (was.deliveries if was and was.deliveries <= one.deliveries else 0)
            total += since + (was.unacknowledged if was else 0) - one.unacknowledged
        return total

    def _of_same_stream(self) -> Verdict:
        """Tell a purge from ordinary removal."""
        before, now, went, merged = self._before, self._now, self._removal, self._is_merged()
        may_be_mixed = self._has_filled_gaps()  # an unlogged merge and a purge can leave the counts of a plain restore
        if not self._retained:
            # Whatever was purged, no backup has it. After a restore, it can have been purged before that.
            is_purged = went.purged and not (self._replaced or self._is_bucket)
            return Verdict(Kind.PURGED if is_purged else Kind.CONTINUED, removal=went, hidden_by=went.cause)
        if self._is_bucket and (went.messages or self._replaced):
            lost, hidden_by = self._purged_keys()
        elif went.purged or may_be_mixed or (merged and not self._is_logged):
            lost = self._purged_messages()
            hidden_by = went.cause or ("merge" if (merged or may_be_mixed) and self._may_count_others() else "")
        else:
            lost, hidden_by = 0, went.cause
        lost = lost or self._never_restored()
        objects = self._vanished_objects() if self._survives or not lost else 0
        lost = lost or objects
        if not (lost or (went.purged and not (self._replaced or self._is_bucket))):
            return Verdict(Kind.CONTINUED, removal=went, hidden_by=hidden_by)
        # A stream that came back empty keeps its creation time, and overwrites can hide its new first messages.
        overwritten = not self._survives and now.messages and now.first_seq > before.last_seq + 1
        emptied = overwritten and self._evidence.restarted is not False
        # In an object store, overwrites are no cause once most subjects are gone. They can still have happened.
        overwrites = went.cause in ("overwrites", "ttl") or (now.traits.rules and now.traits.rules.objects)
        covered = lost and overwrites and (emptied or self._may_be_rolled_back())
        if covered and self._is_logged and self._may_be_rolled_back():
            return Verdict(Kind.UNKNOWN, lost=lost)  # the restore may have been lost too
        may_mask = lost and (covered or objects or self._is_unlogged) and not (self._is_logged or self._evidence.known)
        return Verdict(Kind.PURGED, lost=lost, may_mask_loss=bool(may_mask), removal=went, hidden_by=hidden_by)

    def _may_be_rolled_back(self) -> bool:
        """Whether the server can have started with a lost or older disk, and has passed the old sequences since."""
        # The restart can be from before a restore. Then it counts only if none of the restored messages is left.
        is_possible = bool(self._evidence.restarted) and self._new > 0
        return is_possible and (not self._survives or (not self._is_logged and self._lacks_end()))

    def _vanished_objects(self) -> int:
        """After a possible loss of the disk or a partial restore. A deleted or replaced object keeps its metadata."""
        rules = self._now.traits.rules
        if not (rules and rules.objects and self._removal.messages):
            return 0
        may_be_cut = self._evidence.restarted is not False and (not self._survives or self._lacks_end())
        return keys.vanished if (may_be_cut or self._is_unlogged) and (keys := self._keys()) else 0

    def _never_restored(self) -> int:
        """How many messages are absent because the restored backup lacks them. No ordinary removal explains those."""
        evidence = self._evidence
        if not (evidence.corrupt and self._is_logged and all(one.own for one in evidence.restores)):
            return 0
        return 0 if (left := self._left()) is None else max(0, min(evidence.corrupt, self._before.messages - left))

    def _purged_messages(self) -> int:
        """How many messages of the earlier state were purged. Later ones are in no backup."""
        before, now, went = self._before, self._now, self._removal
        if not self._survives or not (self._new or self._replaced):
            absent = before.messages - (now.messages if self._survives else 0)
        elif (left := self._left()) is not None:
            absent = before.messages - left
        else:
            # Nothing would end the alarm of a stream that is restored already.
            absent = before.messages - (self._most_left() if self._replaced else 0)
        if not self._replaced:
            return max(0, min(self._retained, absent - went.oldest, went.purged))
        ordinary = went.messages - went.purged if went.cause else went.oldest
        obsolete = max((one.obsolete for one in self._evidence.restores if one.complete), default=0)
        return max(0, min(self._retained, absent - max(ordinary, obsolete)))

    def _purged_keys(self) -> tuple[int, str]:
        """How many keys were purged, and what may hide more.

        After a rollback, overwrites leave the same gaps as compaction. But a rollback takes no key that is older than a
        surviving message.
        """
        before, went, keys = self._before, self._removal, self._keys()
        if keys is None:
            is_drop = went.purged and 2 * self._now.subjects <= before.subjects
            return (min(went.purged, self._retained), "") if is_drop else (0, went.cause or "overwrites")
        vanished = max(0, keys.vanished - (went.oldest if went.cause == "limits" else 0))
        if not vanished:
            has_history = t.cast("Rules", self._now.traits.rules).max_msgs_per_subject > 1
            return 0, "overwrites" if has_history and went.messages else ""
        is_purged = not self._may_be_compacted(vanished)
        is_wiped = not self._survives and 2 * vanished >= before.subjects - keys.obsolete
        end = self._evidence.overlap
        is_cut = self._may_be_rolled_back() and (not self._survives or (end and end.last_ns < keys.first_ns))
        is_lost = is_purged or is_wiped or is_cut or self._is_unlogged
        return (vanished, "") if is_lost else (0, "overwrites")

    def _may_be_compacted(self, keys: int) -> bool:
        """Compaction only takes deleted keys. Each deletion since the earlier state has left a gap for its marker."""
        counts = self._counts() if self._new else None
        return keys <= (counts.gaps if counts else self._new)


def _retained(before: State, now: State | None, at_ns: int) -> int:
    """The most messages of an earlier state that retention would still keep at a server time (0 if unknown).

    A limit counts only if both configurations have it: a deployment can raise it, and a client that recreates the
    stream can get it wrong.
    """
    rules = [one.traits.rules for one in (before, now) if one and one.traits.rules]
    if not (before.messages and before.last_ts and before.traits.rules):
        return before.messages
    # The header Nats-TTL can exempt a message from max_age. Nobody relies on that in memory.
    if all(0 < one.max_age <= at_ns - before.last_ts and (one.in_memory or not one.ttl) for one in rules):
        return 0
    return 0 if now and now.first_ts > before.last_ts and _pushes_out(before, now) else before.messages


def _pushes_out(before: State, now: State) -> bool:
    """Whether the stream is too full for any older message, in both configurations. A queue makes room again."""
    rules = [one.traits.rules for one in (before, now) if one.traits.rules]
    return bool(rules and now.messages) and not now.traits.queue and all(_is_full(now, one) for one in rules)


def _is_full(stream: State, rules: Rules) -> bool:
    by_size = stream.first_seq > 1 and 0 < rules.max_bytes < stream.bytes + stream.bytes // stream.messages
    return rules.drops_old and (by_size or 0 < rules.max_msgs <= stream.messages)
