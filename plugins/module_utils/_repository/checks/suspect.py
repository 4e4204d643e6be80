# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds out whether a backup lacks messages that its stream should have. Pure functions over message counts.

If a server cannot read a message, it leaves it out of the snapshot and reports nothing. But streams also drop messages
by design: by limits, deletions and age. So missing messages count as damage only if the counts before and after the
snapshot prove that none went away in between.
"""

from __future__ import annotations

import dataclasses
import itertools
import time
import typing as t

from ..._base.notes import Note
from ..._base.times import ZERO, parse_ns
from ..._nats.model import Json, StreamState
from ..._snapshot.report import WARNING, Problem, SnapshotReport

#: The id of the problem. A full check of a V1 archive reports the same damage as `v1_checksum`.
SUSPECT = "suspect"
DAMAGE = (SUSPECT, "v1_checksum")
#: Servers cannot keep sequences from here on: they use the two highest bits for themselves.
UNKEEPABLE = 1 << 62
# How many missing sequences a sentence names.
_NAMED = 20
# Seconds. Servers delete expired messages a little late, and their clocks can differ from ours.
_CLOCK = 600.0


@dataclasses.dataclass(frozen=True)
class Suspicion:
    """Why a backup may lack messages that its stream should have.

    `kind`: `missing` (not in the archive), `damaged` (wrong checksum), `lost` (the server reports the loss),
    `sequences` (too high for a server to keep). `count`: number of such messages, 0 if unknown; `of`: number of
    messages in the stream. `sequences`: the known sequences of these messages, as in `("100", "205-230")`.
    """

    kind: str
    count: int = 0
    of: int = 0
    sequences: tuple[str, ...] = ()

    @property
    def retry(self) -> bool:
        """Whether a new backup can be better."""
        return self.kind in ("missing", "damaged")

    @property
    def text(self) -> str:
        """What is wrong, without the stream's name."""
        named = ", ".join(self.sequences[:_NAMED])
        more = " and more" if len(self.sequences) > _NAMED else ""
        where = (
            f" ({'sequence' if len(self.sequences) == 1 and named.isdigit() else 'sequences'} {named}{more})"
            if named
            else ""
        )
        if self.kind == "missing":
            return (
                f"the backup is missing {self.count} of {self.of} messages{where}. Nothing was deleted or expired "
                "during the backup, so the server cannot read that data"
            )
        if self.kind == "damaged":
            return f"the checksum is wrong for {self.count} of {self.of} messages on the server's disk{where}"
        if self.kind == "lost":
            return (
                f"the server reports that {self.count or 'some'} of the stream's messages "
                f"{'was' if self.count == 1 else 'were'} lost on disk{where}"
            )
        return (
            f"its sequence numbers reach {named}, but servers cannot persist sequences of {UNKEEPABLE} (2^62) or "
            "higher. A server restart or a restore loses those messages"
        )

    def sentence(self, stream: str) -> Note:
        """The warning about a stream."""
        what = {
            "sequences": "Publish to a new stream.",
            "lost": "Keep the earlier backups, and compare the stream with them.",
        }.get(self.kind, "Check the server's disk, and keep the earlier backups.")
        return Note(
            "backup_suspect",
            f"stream {stream}: the backup is suspect: {self.text}. {what}",
            cause=self.kind,
            stream=stream,
            messages=self.count or None,
        )

    def problem(self) -> Problem:
        """The problem that a check reports."""
        return Problem(SUSPECT, "messages", self.text, WARNING)

    def dump(self) -> Json:
        """For manifests and results."""
        return {"kind": self.kind, "count": self.count, "of": self.of, "sequences": list(self.sequences)}

    @classmethod
    def load(cls, body: Json | None) -> Suspicion | None:
        """Read what `dump` wrote. Raises ValueError, TypeError or KeyError if it is damaged."""
        if body is None:
            return None
        return cls(str(body["kind"]), int(body["count"]), int(body["of"]), tuple(str(one) for one in body["sequences"]))


def kept_all(config: Json, before: StreamState, after: StreamState, now: float | None = None) -> bool:
    """Whether the counts prove that no message went away between the states `before` and `after`.

    Each message that goes away lowers the count, and only a new sequence raises it. `now`: seconds since 1970.
    """
    if config.get("retention", "limits") != "limits" or config.get("allow_msg_ttl"):
        return False
    age = int(config.get("max_age") or 0)
    if age:
        # An expired message can still be counted although the server no longer sends it.
        oldest = parse_ns(before.first_ts or ZERO)
        if oldest + age < ((time.time() if now is None else now) + _CLOCK) * 1e9:
            return False
    grown = after.last_seq - before.last_seq
    same = after.first_seq == before.first_seq
    return same and grown >= 0 and after.messages - before.messages == grown


def _highest(state: StreamState) -> int:
    # Behind the highest number, the last sequence starts at 0 again.
    return max(state.first_seq, state.last_seq)


def unkeepable(state: StreamState) -> bool:
    """Whether the stream has sequences that are too high for a server to keep."""
    return _highest(state) >= UNKEEPABLE


def missing_count(state: StreamState, report: SnapshotReport | None) -> int:
    """How many messages a V2 archive lacks, by the state that was taken with it; 0 if they were not counted."""
    if report is None or report.format != "V2" or report.messages is None:
        return 0
    return max(0, state.messages - report.messages)


def find_suspicion(
    config: Json,
    state: StreamState,
    report: SnapshotReport,
    *,
    kept: bool,
    lost: Json | None = None,
    missing: tuple[str, ...] = (),
) -> Suspicion | None:
    """Why a snapshot is suspect, or `None`. `kept`: `kept_all`; `lost`: the loss that the server reports."""
    messages = state.messages
    if unkeepable(state):
        return Suspicion("sequences", 0, messages, (str(_highest(state)),)) if messages else None
    fewer = missing_count(state, report)
    if fewer and kept:
        return Suspicion("missing", fewer, messages, missing)
    if report.damaged:
        return Suspicion("damaged", len(report.damaged), messages, as_ranges(report.damaged))
    if lost and int(config.get("num_replicas") or 1) == 1:
        # With replicas, the server has got the messages back from the others, and still reports the loss.
        gone = [int(sequence) for sequence in lost.get("msgs") or ()]
        return Suspicion("lost", len(gone), messages, as_ranges(gone))
    return None


def with_suspicion(
    problems: list[Problem], state: StreamState, report: SnapshotReport | None, manifest: t.Any
) -> list[Problem]:
    """The problems of a check, with the suspicion that the manifest has or that the counts prove."""
    found: Suspicion | None = manifest.suspect if manifest else None
    if found is None and report is not None:
        found = find_suspicion({}, state, report, kept=manifest is not None and manifest.kept_all)
    if found is None or (found.kind == "damaged" and report is not None and report.damaged):
        return problems
    return [*(one for one in problems if one.id != "v2_count_low" or found.kind != "missing"), found.problem()]


def as_ranges(sequences: t.Iterable[int]) -> tuple[str, ...]:
    """Sequences in rising order, as texts. Consecutive ones become a range, as in `"205-230"`."""
    runs: list[list[int]] = []
    for sequence in sequences:
        if runs and sequence == runs[-1][1] + 1:
            runs[-1][1] = sequence
        else:
            runs.append([sequence, sequence])
    return tuple(f"{a}" if a == b else f"{a}-{b}" for a, b in runs)


def missing_sequences(
    sequences: t.Iterable[int], first: int, last: int, deleted: t.Collection[int], most: int
) -> list[int] | None:
    """Sequences from `first` to `last` that are neither in `sequences`, which are in rising order, nor `deleted`.

    `None` if more than `most` sequences would have to be looked at.
    """
    found: list[int] = []
    looked, due = 0, first
    for sequence in itertools.chain(sequences, (last + 1,)):
        looked += max(0, sequence - due)
        if looked > most:
            return None
        found += [one for one in range(due, sequence) if one not in deleted]
        due = max(due, sequence + 1)
    return found
