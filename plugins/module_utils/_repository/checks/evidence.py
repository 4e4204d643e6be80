# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds evidence for a verdict in a repository: in its merge logs, and in the messages of its backups."""

from __future__ import annotations

import collections
import contextlib
import typing as t

from ..._snapshot.errors import FormatError
from ..._snapshot.removal import chunks_of, is_marker
from ..._snapshot.states import State
from ..._snapshot.verdict import Absent, Counts, Evidence, Keys, Overlap, Question, Restore, Verdict
from ..._store.place import StoreError
from ..errors import BackupError
from ..local.chain import open_messages
from ..local.merge_log import Merges
from .backup import inspect

if t.TYPE_CHECKING:
    from ..._snapshot.batch import Batch
    from ..._snapshot.ranges import Ranges
    from ..._snapshot.v2.reader import Message

#: Yields a directory with the files of a backup. It can download them.
Files = t.Callable[[], t.ContextManager[str]]
#: Finds the overlap with an earlier state, which can be slow. Returns `None` if the messages cannot be read.
FindOverlap = t.Callable[[State], t.Optional[Overlap]]
# Bytes of a backup that is worth reading: in any case, and if the counts suggest a loss.
_SMALL, _LARGE = 2 << 20, 2 << 30
# Each key takes about 100 bytes of memory.
_MOST_KEYS = 2_000_000
# Each subject of so many messages costs a request.
_MOST_ABSENT = 500
_UNREADABLE = (BackupError, FormatError, StoreError, OSError)


def restores_since(before: State, backup: str, merges: Merges, point_ns: int = 0) -> list[Restore]:
    """Those of the `merges` in effect that came after a state. `backup`: the `backup_id` of that state, if any.

    All recovery points of a chain have the same ID. A later one lacks what was purged meanwhile, and an earlier one
    ends too soon. `point_ns`: the time of the backup's recovery point, if it is not the state's own.
    """
    return [
        Restore(
            own=(own := bool(backup) and one.backup == backup and one.point <= (point_ns or before.seen_ns)),
            complete=own and one.complete_until >= max(before.last_ts, 1) and one.last_seq >= before.last_seq,
            partial=own and one.recreated and not one.complete_until,
            is_merge=not one.plain,
            previous=one.previous,
            obsolete=one.obsolete,
        )
        for one in sorted(merges, key=lambda one: one.at)
        if one.at > before.seen_ns
    ]


def is_urgent(verdict: Verdict, evidence: Evidence) -> bool:
    """Whether the counts, an earlier comparison, or a merge that may be partial suggest a loss."""
    may_be_partial = verdict.merged and Question.ABSENT in verdict.wants
    return bool(verdict.is_loss or verdict.removal.purged or evidence.known or may_be_partial)


def is_worth_reading(state: State, *, urgent: bool) -> bool:
    """Whether an answer justifies reading the backup with this state."""
    return state.bytes <= (_LARGE if urgent else _SMALL) and state.subjects <= _MOST_KEYS


class Gone(t.NamedTuple):
    """The `messages` of a backup whose sequences a later state lacks. `last`: the last unexpired ones, by subject."""

    messages: int
    last: dict[str, list[Message]]

    def compared(self, times: t.Mapping[str, t.Sequence[int]]) -> Absent:
        """`times`: for these subjects, that of the later state's first message, and of any moved one in `last`."""
        reverted = 0
        for subject, own in self.last.items():
            if (held := times.get(subject)) and own[-1].time_ns not in held:
                reverted += sum(held[0] < one.time_ns for one in own)
        return Absent(self.messages, reverted)


class Stored(t.NamedTuple):
    """The messages of a recovery point. `until_ns`: its time, if the chain in `files` has later points.

    The methods return `None` if the backup cannot be read: it is damaged or gone, or the run lacks its key.
    """

    state: State
    files: Files
    until_ns: int | None = None

    @classmethod
    def at(cls, state: State, path: str) -> Stored:
        """The last recovery point of the backup in a directory."""
        return cls(state, lambda: contextlib.nullcontext(path))

    def _batches(self) -> t.Iterator[Batch]:
        with self.files() as path:
            backup = inspect(path, "none")
            backup.require_valid()
            snapshot = open_messages(backup, backup.data, self.until_ns)
            if not snapshot.knows_deleted:
                raise BackupError("The snapshot can have deleted messages.")
            # A V1 snapshot can also have messages that arrived during the backup.
            yield from filter(
                None, (one.between(self.state.first_seq, self.state.last_seq) for one in snapshot.batches())
            )

    def overlap(self, before: State) -> Overlap | None:
        """Where the time range of an earlier state lies in it."""
        start, inside, later, last, following = 1, 0, 0, (0, 0), (self.state.last_seq + 1, 0)
        with contextlib.suppress(*_UNREADABLE):
            for batch in self._batches():
                older, newer = batch.during(None, before.first_ts - 1), batch.during(before.end_ns + 1, None)
                start = older.last + 1 if older else start
                last = batch.stamp(len(batch) - len(newer) - 1) if len(newer) < len(batch) else last
                following = newer.stamp(0) if newer and not later else following
                inside, later = inside + len(batch) - len(older) - len(newer), later + len(newer)
            return Overlap(*last, *following, Counts(inside, start, self.state.last_seq - before.last_seq - later))
        return None

    def subjects(self) -> set[int] | None:
        """The hashes of its subjects."""
        with contextlib.suppress(*_UNREADABLE):
            return {hash(one) for batch in self._batches() for one in batch.subjects}
        return None

    def keys(self, now: State, subjects: t.Container[int], at_ns: int) -> Keys | None:
        """Its keys that a later state lacks. `subjects`: the hashes of that state's subjects."""
        rules = [one.traits.rules for one in (self.state, now) if one.traits.rules]
        written, objects = dict[int, int](), any(one.objects for one in rules)
        with contextlib.suppress(*_UNREADABLE):
            for batch in self._batches():
                absent = batch.where(hash(one) not in subjects for one in batch.subjects)
                for subject, one in zip(absent.subjects, absent.messages(payloads=objects)):
                    is_gone = is_marker(one.header) or any(each.expired(one, at_ns) for each in rules)
                    is_chunk = objects and subject.split(b".")[2:3] != [b"M"]
                    # A client purges the old metadata of an object that it renames, and keeps the chunks.
                    chunks = chunks_of(one.subject, one.payload).encode(errors="replace") if objects else b""
                    is_renamed = hash(chunks) in subjects
                    written[hash(subject)] = 0 if is_gone or is_chunk or is_renamed else one.time_ns
            values = list(filter(None, written.values()))
            return Keys(len(values), len(written) - len(values), min(values, default=0))
        return None

    def absent_from(self, held: Ranges, at_ns: int) -> Gone | None:
        """Its messages whose sequences are not `held`."""
        rules, messages = self.state.traits.rules, 0
        last: collections.deque[Message] = collections.deque(maxlen=_MOST_ABSENT)
        with contextlib.suppress(*_UNREADABLE):
            for batch in self._batches():
                messages += len(absent := batch.without(held))
                last.extend(one for one in absent.messages(payloads=False) if not (rules and rules.expired(one, at_ns)))
            gone = Gone(messages, {})
            for one in last:
                gone.last.setdefault(one.subject, []).append(one)
            return gone
        return None

    def outlived(self, held: Ranges, at_ns: int) -> int | None:
        """How many unexpired messages are not `held`, although an older one of their subject is."""
        rules, kept, found = self.state.traits.rules, set[int](), 0
        with contextlib.suppress(*_UNREADABLE):
            for batch in self._batches():
                absent = set(batch.without(held).sequences)
                for one in batch.messages(payloads=False):
                    if one.sequence not in absent:
                        kept.add(hash(one.subject))
                    elif hash(one.subject) in kept:
                        found += not (rules and rules.expired(one, at_ns))
            return found
        return None

    def _lacks(self, earlier: Stored, at_ns: int) -> Absent | None:
        from ..._snapshot.batch import messages_of, sequences_of  # noqa: PLC0415  few runs need it, and it loads slowly

        with contextlib.suppress(*_UNREADABLE):
            if gone := earlier.absent_from(sequences_of(self._batches()), at_ns):
                times: dict[str, list[int]] = {}
                subjects = {one.encode("utf-8", "surrogateescape") for one in gone.last}
                for one in messages_of((batch.with_subjects(subjects) for batch in self._batches()), payloads=False):
                    times.setdefault(one.subject, []).append(one.time_ns)
                return gone.compared(times)
        return None

    def answer(self, question: Question, earlier: Stored, evidence: Evidence) -> Evidence:
        """The evidence with the answer to a question about an `earlier` recovery point."""
        at_ns = max(evidence.at_ns, self.state.read_ns)
        if question is Question.ABSENT:
            return evidence._replace(absent=self._lacks(earlier, at_ns))
        if question is not Question.KEYS:
            return evidence._replace(overlap=self.overlap(earlier.state))
        subjects = self.subjects()
        return evidence if subjects is None else evidence._replace(keys=earlier.keys(self.state, subjects, at_ns))
