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
import re
import time
import typing as t

from ..._base.notes import Note
from ..._base.times import ZERO, parse_ns
from ..._nats.model import Json, StreamState
from ..._snapshot.ranges import Ranges
from ..._snapshot.report import WARNING, Problem, SnapshotReport

#: The id of the problem. A full check of a V1 archive reports the same damage as `v1_checksum`.
SUSPECT = "suspect"
DAMAGE = (SUSPECT, "v1_checksum")
#: The kind of suspicion that is no damage on the server.
OVERWRITTEN = "overwritten"
_CORRUPTION = ("missing", "damaged", "lost")
#: Servers cannot keep sequences from here on: they use the two highest bits for themselves.
UNKEEPABLE = 1 << 62
# How many missing sequences a sentence names.
_NAMED = 20
# Ranges of them that are recorded.
_MOST_RECORDED = 1_000
_RANGE = re.compile("([0-9]{1,19})(?:-([0-9]{1,19}))?")
# Seconds. Servers delete expired messages a little late, and their clocks can differ from ours.
_CLOCK = 600.0


@dataclasses.dataclass(frozen=True)
class Suspicion:
    """Why a backup may lack messages that its stream should have.

    `kind`: `missing` (not in the archive), `damaged` (wrong checksum), `lost` (the server reports the loss),
    `sequences` (too high for a server to keep). `count`: number of such messages, 0 if unknown; `of`: number of
    messages in the stream. `sequences`: the known sequences of these messages, as in `("100", "205-230")`.

    The kind `overwritten` counts subjects: the snapshot has neither their old nor their new messages.
    """

    kind: str
    count: int = 0
    of: int = 0
    sequences: tuple[str, ...] = ()

    @classmethod
    def about(cls, kind: str, sequences: Ranges, of: int) -> Suspicion:
        """The suspicion about these messages."""
        named = (f"{a}" if a == b else f"{a}-{b}" for a, b in itertools.islice(sequences, _MOST_RECORDED))
        return cls(kind, sequences.count, of, tuple(named))

    @property
    def corrupt(self) -> Ranges:
        """The known sequences of corrupt messages."""
        named = filter(None, map(_RANGE.fullmatch, self.sequences if self.kind in _CORRUPTION else ()))
        return Ranges.covering(sorted((int(one[1]), int(one[2] or one[1])) for one in named))

    @property
    def retry(self) -> bool:
        """Whether a new backup can be better."""
        return self.kind in ("missing", "damaged", OVERWRITTEN)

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
                f"the backup is missing {self.count} of {self.of} messages{where}. They were not deleted or "
                "expired, so the server cannot read that data"
            )
        if self.kind == OVERWRITTEN:
            return (
                f"the backup is missing up to {self.count} of {self.of} subjects (keys or objects), because they were "
                "overwritten during the snapshot"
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
            OVERWRITTEN: "Keep the earlier backups. Grant the permissions for incremental backups, or back up while "
            "the stream is idle.",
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


def corruption(found: Suspicion | None) -> tuple[str, int, tuple[str, ...]] | None:
    """The messages that a server has lost to corruption. Backups with an equal value lack the same ones."""
    return (found.kind, found.count, found.sequences) if found and found.kind in _CORRUPTION else None


def may_lack_more(earlier: Suspicion | None, later: Suspicion | None) -> bool:
    """Whether a later backup of a stream may lack messages that an earlier one has."""
    return later is not None and (earlier is None or corruption(later) not in (None, corruption(earlier)))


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
    missing: Ranges | None = None,
) -> Suspicion | None:
    """Why a snapshot is suspect, or `None`. `kept`: `kept_all`; `lost`: the loss that the server reports.

    `missing`: messages that the stream is known to have had after the snapshot, and that the snapshot lacks.
    """
    messages = state.messages
    if unkeepable(state):
        return Suspicion("sequences", 0, messages, (str(_highest(state)),)) if messages else None
    fewer = missing_count(state, report) if kept else 0
    if missing and missing.count >= fewer:
        return Suspicion.about("missing", missing, messages)
    if fewer:
        return Suspicion("missing", fewer, messages)
    if report.damaged:
        return Suspicion("damaged", len(report.damaged), messages, as_ranges(report.damaged))
    return reported_loss(config, messages, lost)


def reported_loss(config: Json, messages: int, lost: Json | None) -> Suspicion | None:
    """The suspicion about a stream of so many `messages` whose state has this value of `lost`."""
    # With replicas, the server has got the messages back from the others, and still reports the loss.
    if not lost or int(config.get("num_replicas") or 1) > 1:
        return None
    gone = [int(sequence) for sequence in lost.get("msgs") or ()]
    return Suspicion("lost", len(gone), messages, as_ranges(gone))


def with_suspicion(problems: t.Sequence[Problem], found: Suspicion | None) -> list[Problem]:
    """The problems of a check, in which a suspicion stands once."""
    if found is None or (found.kind == "damaged" and any(one.id in DAMAGE for one in problems)):
        return list(problems)
    explained = (SUSPECT, "v2_count_low") if found.kind in ("missing", OVERWRITTEN) else (SUSPECT,)
    return [*(one for one in problems if one.id not in explained), found.problem()]


def listed_sequences(state: StreamState, deleted: t.Iterable[t.Sequence[int]] | None) -> Ranges | None:
    """The sequences of a stream with these ranges of `deleted` ones; `None` unless they add up to its count."""
    held = Ranges.span(max(state.first_seq, 1), state.last_seq).without(Ranges((a, b) for a, b in deleted or ()))
    return held if held.count == state.messages else None


def as_ranges(sequences: t.Iterable[int]) -> tuple[str, ...]:
    """Sequences in rising order, as texts. Consecutive ones become a range, as in `"205-230"`."""
    runs: list[list[int]] = []
    for sequence in sequences:
        if runs and sequence == runs[-1][1] + 1:
            runs[-1][1] = sequence
        else:
            runs.append([sequence, sequence])
    return tuple(f"{a}" if a == b else f"{a}-{b}" for a, b in runs)
