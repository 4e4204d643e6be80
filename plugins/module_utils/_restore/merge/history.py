# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds the sequence up to which a live stream and its backup have the same messages, so that a merge can renumber.

A verdict says whether sequences were used again. A merge also needs the exact place, and must refuse a backup of
another stream. So it compares the messages themselves.
"""

from __future__ import annotations

import dataclasses
import enum

from ..._base.threads import in_thread
from ..._base.times import format_ns, parse_ns
from ..._nats.api import JetStream
from ..._nats.metadata import merged_at
from ..._nats.model import StreamInfo
from ..._nats.search import around
from ..._nats.subjects import overlaps
from ..._repository.checks.backup import Backup
from ..._repository.checks.compare import state_of
from ..._repository.checks.evidence import restores_since
from ..._repository.errors import RestoreError
from ..._repository.local.merge_log import Merges
from ..._snapshot.ranges import Ranges
from ..._snapshot.states import CLOCKS_NS, of_backup, time_ns
from ..._snapshot.verdict import Evidence, Verdict, judge
from ..job import RestoreJob
from .alignment import Alignment
from .log import is_protected
from .stored import BY_REPLACEMENT, Stop, Stored


class Kind(enum.Enum):
    """What happened to the stream since its backup. The values are the words of results."""

    SAME = "same"
    CREATED_AGAIN = "created_again"
    SET_BACK = "set_back"
    #: It was restored or created again, and no message is left that would show which.
    UNKNOWN = "unknown"


@dataclasses.dataclass(frozen=True)
class History:
    """Up to the sequence `fork`, the stream and its backup mean the same messages. Later live ones move by `offset`."""

    kind: Kind
    fork: int
    offset: int = 0

    def sequence(self, live: int) -> int:
        """The sequence of a live message in the merged stream."""
        return live + self.offset if live > self.fork else live

    def sequences(self, live: Ranges) -> Ranges:
        """The same for many."""
        if not self.offset:
            return live
        return self.shared(live).joined(self.own(live).moved(self.offset))

    def shared(self, live: Ranges) -> Ranges:
        """The live sequences that mean the same in the backup."""
        return live.between(1, self.fork)

    def own(self, live: Ranges) -> Ranges:
        """The others."""
        return live.after(self.fork)


async def find_history(
    js: JetStream, job: RestoreJob, stored: Stored, info: StreamInfo, held: Ranges, merges: Merges
) -> tuple[Stored, History]:
    """`held`: the sequences of the live stream `info`. `merges`: its earlier ones.

    Also returns the backup in the sequences of the merged stream. Raises RestoreError if it is of another stream.
    """
    try:
        return stored, await _compare(js, stored, info, held, merges)
    except RestoreError:
        found = await _after_other_merge(js, job, stored, info, held, merges)
        if found is None:
            raise
        return found


async def _after_other_merge(
    js: JetStream, job: RestoreJob, stored: Stored, info: StreamInfo, held: Ranges, merges: Merges
) -> tuple[Stored, History] | None:
    """For a stream that another backup was merged into first; `None` if it is not that stream."""
    backup, newest = stored.backup, _newest(stored.backup)
    if not held or info.config.get("mirror") or not _is_of(js, backup, info):
        return None
    last, later = await around(js, info.name, newest, held.first, held.last)
    if last is None:
        return None
    found = Alignment(js, info.name, held)
    await found.run(stored, last.sequence)
    # A namesake elsewhere has older messages too. But this stream was restored after the backup was taken.
    is_merged = any(one.at > newest for one in merges)
    follows = parse_ns(last.time) < time_ns(backup.state.first_ts)
    if not (found.twin or is_merged or (follows and (_was_restored(info, merges, newest) or await is_protected(job)))):
        return None
    if not found.fits and found.twin:
        raise RestoreError(
            f"Cannot merge stream {info.name}: it has no free sequences for the older messages of backup "
            f"{backup.address}. Nothing was changed. To get all messages, {BY_REPLACEMENT}",
            error="other_stream",
        )
    if not (found.fits and found.shifts):
        return None
    shifted = stored.shifted(found.shifts)
    end = shifted.backup.up_to
    has_room = (later.sequence - 1 if later else info.last_seq) >= end
    kind = Kind.SAME if found.twin == last.sequence and has_room else Kind.CREATED_AGAIN
    if kind is not Kind.SAME and found.twin and found.shifts.sequence(1) == 1:
        kind = Kind.SET_BACK
    return shifted, History(kind, end) if has_room else History(kind, last.sequence, end - last.sequence)


def _is_of(js: JetStream, backup: Backup, info: StreamInfo) -> bool:
    return backup.stream == info.name or backup.mirrors(info.name, js.own_domain)


def _was_restored(info: StreamInfo, merges: Merges, since_ns: int) -> bool:
    return max(time_ns(info.created), merged_at(info.config), *(one.at for one in merges)) > since_ns


async def _compare(js: JetStream, stored: Stored, info: StreamInfo, held: Ranges, merges: Merges) -> History:
    backup = stored.backup
    last, newest = backup.up_to, _newest(backup)
    low = held.between(1, last)
    top = await _time_of(js, info, low.last) if low else 0
    fork, younger = 0, bool(low) and time_ns(info.state.first_ts) > newest
    stepped = newest < top <= newest + CLOCKS_NS and await _ends_alike(
        js, stored, info, low.between(low.last, low.last)
    )
    if stepped or 0 < top <= newest:
        fork, younger = low.last, False
    elif low and not younger:
        older, later = await around(js, info.name, newest, low.first, low.last)
        fork, younger = older.sequence if older else 0, later is not None
    proven = await _ends_alike(js, stored, info, low.between(1, fork)) if fork else None
    if proven is False:
        raise _other_stream(backup, info, "The two streams have different messages at the same sequences")
    # A partial merge leaves empty sequences at the end, and the next one fills them.
    fills_end = younger and proven and any(one.at > newest for one in merges)
    fills_end = fills_end and await _time_of(js, info, fork) == newest
    forked = (younger and not fills_end) or info.last_seq < last
    born = backup.manifest is not None and 0 < time_ns(backup.manifest.created) == time_ns(info.created)
    if not proven and (forked or not born):
        await _require_successor(js, backup, info, held.after(last))
    elif _was_restored(info, merges, newest):
        # A merge can have moved the backup's last messages up, and left their sequences empty.
        await _require_newer(js, backup, info, held.after(last))
    if forked:
        return History(Kind.SET_BACK if fork else Kind.CREATED_AGAIN, fork, last - fork)
    return History(Kind.SAME if verdict_on(stored, info, merges).descends else Kind.UNKNOWN, last)


def verdict_on(stored: Stored, info: StreamInfo, merges: Merges = ()) -> Verdict:
    """Compare the live stream with the backup. `merges`: the stream's earlier ones."""
    backup = stored.backup
    created = backup.manifest.created if backup.manifest else ""
    before = of_backup("", info.name, backup.state, {}, created, backup.config)
    before = dataclasses.replace(before, seen_ns=_newest(backup))
    evidence = Evidence(time_ns(info.answered_at), restores_since(before, stored.id, merges, stored.point_ns))
    return judge(before, state_of(info), evidence)


def _newest(backup: Backup) -> int:
    """No message of the backup is younger. Some servers forget the time of the last message with a purge."""
    return backup.newest or (time_ns(backup.manifest.finished_at) if backup.manifest else 0)


async def _time_of(js: JetStream, info: StreamInfo, sequence: int) -> int:
    """The time of a live message; 0 if it has gone meanwhile."""
    message = await js.message(info.name, sequence, payload=False)
    return parse_ns(message.time) if message else 0


async def _ends_alike(js: JetStream, stored: Stored, info: StreamInfo, live: Ranges) -> bool | None:
    """Whether the last sequence that both have is the same message; `None` if there is no such sequence.

    Streams with gaps can also have diverged after that sequence. Then the last live message does not fit between its
    neighbours in the backup.
    """
    state, end_ns = stored.backup.state, await _time_of(js, info, live.last)
    if live.last == state.last_seq and end_ns == time_ns(state.last_ts) > 0:
        return True

    def read(stop: Stop) -> tuple[tuple[int, int], bool]:
        common, earlier_ns = (0, 0), 0
        for batch in filter(None, stored.batches(stop)):
            common = shared.stamp(-1) if (shared := batch.among(live)) else common
            earlier_ns = earlier.stamp(-1)[1] if (earlier := batch.between(1, live.last)) else earlier_ns
            if later := batch.between(live.last + 1, batch.last):
                return common, earlier_ns < end_ns < later.stamp(0)[1]
        return common, earlier_ns < end_ns

    (sequence, time), fits = await in_thread(read)
    if end_ns and sequence != live.last and not fits:
        return False
    now = await _time_of(js, info, sequence) if sequence else 0
    return now == time if now else None


async def _require_successor(js: JetStream, backup: Backup, info: StreamInfo, later: Ranges) -> None:
    """Without a common message, the stream must have taken the place of the one that was backed up."""
    ours, theirs = info.config.get("subjects") or (), backup.config.get("subjects") or ()
    if not _is_of(js, backup, info):
        raise _other_stream(backup, info, "The two streams have no messages in common")
    if ours and theirs and not any(overlaps(one, other) for one in ours for other in theirs):
        raise _other_stream(backup, info, "The two streams have no subjects or messages in common")
    await _require_newer(js, backup, info, later)


async def _require_newer(js: JetStream, backup: Backup, info: StreamInfo, later: Ranges) -> None:
    """`later`: the live sequences after those of the backup."""
    first = await _time_of(js, info, later.first) if later else 0
    if 0 < first <= backup.newest:
        why = f"Live message {later.first} ({format_ns(first)}) is not newer than the last message in the backup"
        raise _other_stream(backup, info, why)


def _other_stream(backup: Backup, info: StreamInfo, why: str) -> RestoreError:
    of = (
        "a different stream with the same name"
        if backup.stream == info.name
        else f"a different stream, {backup.stream}"
    )
    return RestoreError(
        f"Cannot merge stream {info.name}: backup {backup.address} belongs to {of}. {why}. Nothing was changed. Use a "
        "backup of the live stream, or restore this backup under another name.",
        error="other_stream",
    )
