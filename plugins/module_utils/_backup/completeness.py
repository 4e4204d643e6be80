# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Asks the server again after a snapshot, and says whether the snapshot holds all messages of the stream."""

from __future__ import annotations

import dataclasses

from .._archive.ranges import Ranges
from .._archive.report import ArchiveReport
from .._archive.v2.walk import read_entries
from .._nats.api import JetStream
from .._nats.errors import TooLargeError
from .._nats.model import Json, StreamInfo
from .._repository.checks import suspect
from .._repository.checks.suspect import Suspicion

# Limits for naming the missing sequences: how many to look at, and how many deleted ones the server may list.
_MOST_LOOKED_AT = 1_000_000
_MOST_DELETED = 100_000
# The server reports lost messages only together with the list of deleted ones. A long list is not asked for.
_FEW_DELETED = 1_000
# Bytes for one message besides its subject, headers and payload: what a stream counts, and what a V2 archive has.
_MOST_IN_STORE, _LEAST_IN_ARCHIVE = 34, 13


@dataclasses.dataclass(frozen=True)
class Judgement:
    """C(after): the stream's state after the snapshot. C(kept_all): no message went away during the snapshot."""

    after: Json
    kept_all: bool
    suspicion: Suspicion | None

    @property
    def deleted(self) -> tuple[tuple[int, int], ...] | None:
        """Ranges of deleted sequences. C(None) if there are too many, or if they were not asked for."""
        if "deleted" not in self.after:
            return None
        pairs = Ranges.of(sorted(self.after["deleted"])).pairs
        return pairs if len(pairs) <= _FEW_DELETED else None


def needs_report(state: Json) -> bool:
    """Whether the question of L(ask_again) depends on what the archive holds. C(state): the snapshot's own."""
    return _FEW_DELETED < int(state.get("num_deleted") or 0) <= _MOST_DELETED


async def ask_again(js: JetStream, name: str, state: Json, report: ArchiveReport | None) -> StreamInfo:
    """The stream after its snapshot. C(report) may be C(None) unless L(needs_report) says otherwise."""
    fewer = report is not None and suspect.missing_count(state, report)
    deleted = int(state.get("num_deleted") or 0)
    try:
        return await js.stream_info(name, deleted=deleted <= (_MOST_DELETED if fewer else _FEW_DELETED))
    except TooLargeError:
        return await js.stream_info(name)


def counted_if_short(config: Json, state: Json, after: Json, report: ArchiveReport, data: str) -> ArchiveReport:
    """The report, with the number of messages in the file C(data) if that is too short for all of them.

    A quick check does not decode a large archive, but it knows the decoded size. That costs nothing. It shows a loss
    of more than about 5 bytes for each message of the stream.
    """
    if report.format != "V2" or report.complete or not report.valid or report.raw_size >= _least_size(state):
        return report
    if not suspect.kept_all(config, state, after):
        return report
    messages = sum(1 for entry, _order in read_entries(data, headers=False, payloads=False) if entry.sequence)
    return dataclasses.replace(report, complete=True, messages=messages)


def _least_size(state: Json) -> int:
    """No V2 archive with all messages of this state decodes to fewer bytes."""
    messages, size, first = (int(state.get(key) or 0) for key in ("messages", "bytes", "first_seq"))
    # A sequence takes one more byte from each power of 128 on.
    longer = sum(min(max(first + messages - (1 << 7 * power), 0), messages) for power in range(1, 10))
    return size + messages * (_LEAST_IN_ARCHIVE - _MOST_IN_STORE) + longer


def judge_completeness(
    before: StreamInfo, info: StreamInfo, config: Json, state: Json, report: ArchiveReport, data: str
) -> Judgement:
    """Compare a snapshot with its stream C(before) it, and C(info) after it. It may read the file C(data)."""
    fewer = suspect.missing_count(state, report)
    after = info.state
    kept = info.created == before.created and suspect.kept_all(config, state, after)
    missing: tuple[str, ...] = ()
    if fewer and kept and "deleted" in after:
        missing = _missing(state, after, fewer, data)
    suspicion = suspect.find_suspicion(config, state, report, kept=kept, lost=after.get("lost"), missing=missing)
    return Judgement(after, kept, suspicion)


def _missing(state: Json, after: Json, fewer: int, data: str) -> tuple[str, ...]:
    """The sequences that are in the stream and not in the archive; empty if they are not certain."""
    first, last = int(state.get("first_seq") or 0), int(state.get("last_seq") or 0)
    deleted = {int(sequence) for sequence in after.get("deleted") or ()}
    entries = read_entries(data, headers=False, payloads=False)
    sequences = (entry.sequence for entry, _order in entries if entry.sequence)
    found = suspect.missing_sequences(sequences, first, last, deleted, _MOST_LOOKED_AT)
    return suspect.as_ranges(found) if found is not None and len(found) == fewer else ()
