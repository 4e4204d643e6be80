# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds out where each source of a stream has to go on after its restore.

There are three witnesses: the last copied message that the archive has, the record of the backup, and the origin. The
origin is asked if the stream lost messages after the first two. It had copied no more messages than it lost, and none
that is younger than its own last one.
"""

from __future__ import annotations

import dataclasses
import typing as t

from ..._archive.copies import Copied, parse_source
from ..._archive.ranges import Ranges
from ..._archive.states import time_ns
from ..._nats.api import JetStream
from ..._nats.model import Json, StreamInfo
from ..._repository.checks.inspect import Backup
from ..._repository.source_records import SourceRecord, source_key
from .sources import is_local
from .their_consumers import UNSEEN

if t.TYPE_CHECKING:
    from ..._archive.reader import Archive

# So many messages of an origin are counted one by one.
_MOST_COUNTED = 2000
# Of the gaps in a stream, so many are remembered: the last ones.
_MOST_GAPS = 100_000
# Nanoseconds. A message that nobody is interested in gets its time from a coarse clock, which is behind.
_COARSE = 1_000_000_000


@dataclasses.dataclass(frozen=True)
class Kept:
    """The last message that an archive has from a source: its sequence and time, and what its header says."""

    at: int
    time_ns: int
    copied: Copied


@dataclasses.dataclass(frozen=True)
class Traces:
    """What the messages of an archive say: the last one of each source, and the sequences without a message."""

    kept: t.Mapping[str, Kept]
    gaps: Ranges


def read_traces(archive: Archive, last: int, stop: t.Callable[[], bool]) -> Traces:
    """Read all messages of a stream that ends at C(last). Raises ArchiveError and OSError."""
    kept: dict[str, Kept] = {}
    gaps: list[tuple[int, int]] = []
    before = 0
    for message in archive.messages(payloads=False, stop=stop):
        if message.sequence > before + 1:
            gaps.append((before + 1, message.sequence - 1))
            if len(gaps) > 2 * _MOST_GAPS:
                del gaps[:_MOST_GAPS]
        before = message.sequence
        parsed = parse_source(message.header) if message.header else None
        if parsed:
            kept[parsed[0]] = Kept(before, message.time_ns, parsed[1])
    return Traces(kept, Ranges([*gaps, (before + 1, last)] if before < last else gaps))


@dataclasses.dataclass(frozen=True)
class Position:
    """A source goes on after the sequence C(seq) of its origin.

    - C(kept): its last message in the archive. C(origin): C(None) if it is missing or cannot be seen.
    - C(estimated): C(seq) comes from the messages of the origin. C(proven): nothing leaves a doubt.
    - C(known): false if the stream may have copied more, and nothing says how much.
    """

    source: Json
    seq: int
    kept: Kept | None = None
    origin: StreamInfo | None = None
    estimated: bool = False
    proven: bool = True
    known: bool = True

    @property
    def key(self) -> str:
        return source_key(self.source)


async def find_positions(js: JetStream, backup: Backup, config: Json, traces: Traces) -> list[Position]:
    """The positions of the sources in C(config)."""
    records = {record.key: record for record in backup.sources}
    had = {source_key(source) for source in backup.config.get("sources") or []}
    positions = []
    for source in config.get("sources") or []:
        key = source_key(source)
        if key in had or key in traces.kept:
            positions.append(await _position(js, backup, source, traces, records.get(key)))
    return positions


async def pass_copied(js: JetStream, position: Position) -> bool:
    """Move the consumer that the user created for a source behind what was copied. Returns false if that fails.

    A copy acknowledges late. It knows a message that comes again only by its own last copy, and only while its origin
    has the same time of creation.
    """
    name, consumer = str(position.source.get("name")), str(position.source["consumer"].get("name"))
    certain = position.kept.copied.sequence if position.kept else 0
    copied = position.seq if position.proven else min(position.seq, certain)
    origin = position.origin
    if origin is None or not copied:
        return True
    try:
        if position.kept and time_ns(origin.created) > position.kept.time_ns:
            # If it was not restored but created again, its sequences mean other messages.
            copied = min(copied, await last_until(js, origin, time_ns(origin.created)))
        if int((await js.consumer_info(name, consumer)).ack_floor.get("stream_seq") or 0) < copied:
            what = f"reset of consumer {name} > {consumer}"
            await js.call(f"CONSUMER.RESET.{name}.{consumer}", {"seq": copied + 1}, what=what)
    except UNSEEN:
        return False
    return True


async def _position(
    js: JetStream, backup: Backup, source: Json, traces: Traces, record: SourceRecord | None
) -> Position:
    kept = traces.kept.get(source_key(source))
    seq, at = max(int(source.get("opt_start_seq") or 0) - 1, 0), max(int(backup.config.get("first_seq") or 0) - 1, 0)
    if kept is not None:
        seq, at = kept.copied.sequence, kept.at
    recorded = record.seq if record is not None and record.at >= at else 0
    # A cluster reports the last copy that it has stored. An interest stream only counts those that nobody waits for.
    if record is not None and recorded and not _may_skip(backup):
        seq, at = recorded, record.at
    lost = traces.gaps.between(at + 1, backup.up_to).count if at < backup.up_to else 0
    found = Position(source, seq, kept, proven=not lost, known=not lost)
    local = is_local(source, str(js.connection.info.get("domain") or ""))
    api = js if local else js.at(str(source["external"].get("api")))
    try:
        origin = await api.find_stream(str(source.get("name")))
        if origin is not None and lost:
            found = await _estimated(api, origin, backup, found, lost, record)
        found = dataclasses.replace(found, origin=origin, seq=max(found.seq, recorded))
        if origin is None:
            return found
        if found.seq and time_ns(origin.created) > backup.newest > 0:
            # The origin was restored or created since. What it has stored after that is new, whatever its sequence.
            end = await last_until(api, origin, time_ns(origin.created))
            found = dataclasses.replace(found, seq=min(found.seq, end))
    except UNSEEN:
        return dataclasses.replace(found, seq=max(found.seq, recorded))
    return found


def _may_skip(backup: Backup) -> bool:
    clustered = bool(backup.manifest and backup.manifest.server.get("cluster"))
    return clustered and backup.config.get("retention") == "interest"


async def _estimated(
    js: JetStream, origin: StreamInfo, backup: Backup, found: Position, lost: int, record: SourceRecord | None
) -> Position:
    alone = len(backup.config.get("sources") or []) == 1 and not backup.config.get("subjects")
    behind = record is not None and record.behind
    if not backup.newest or (behind and not alone):
        return found
    source, seq = found.source, found.seq
    if not seq and source.get("opt_start_time"):
        seq = await last_until(js, origin, time_ns(source["opt_start_time"]) - 1)
    end = await last_until(js, origin, backup.newest)
    filters = [one.get("src") or ">" for one in source.get("subject_transforms") or []]
    filters = filters or [source.get("filter_subject") or ">"]
    start, seq = seq, await _after_so_many(js, origin, filters, seq, end, lost)
    if backup.config.get("retention") == "interest" and (_may_skip(backup) or not (record is not None and record.seq)):
        end = await last_until(js, origin, backup.newest + _COARSE)
        later = await _after_so_many(js, origin, filters, start, end, lost)
        if later > seq and not alone:
            return dataclasses.replace(found, seq=max(seq, found.seq), proven=False, known=False)
        seq = later
    if seq <= found.seq:
        return dataclasses.replace(found, proven=True, known=True)
    return dataclasses.replace(found, seq=seq, estimated=True, proven=record is not None and not behind, known=True)


async def last_until(js: JetStream, origin: StreamInfo, time: int) -> int:
    """The sequence before the first message that is younger than a time; the last sequence if there is none."""
    low, high = max(int(origin.state.get("first_seq") or 1), 1), origin.last_seq
    if time_ns(origin.state.get("last_ts")) <= time:
        return high
    while low <= high:
        middle = (low + high) // 2
        message = await js.message(origin.name, middle, next_of=">", payload=False)
        if message is None or message.sequence < middle or time_ns(message.time) > time:
            high = middle - 1
        else:
            low = message.sequence + 1
    return low - 1


async def _after_so_many(
    js: JetStream, origin: StreamInfo, filters: t.Sequence[str], seq: int, end: int, count: int
) -> int:
    """Where a source stands after at most C(count) more messages that follow C(seq), up to the sequence C(end)."""
    seq = max(seq, min(int(origin.state.get("first_seq") or 1) - 1, end))
    holes = int(origin.state.get("num_deleted") or 0)
    if ">" in filters and (not holes or count > _MOST_COUNTED):
        return min(end, seq + count + holes)
    if count > _MOST_COUNTED:
        return end
    ahead = dict.fromkeys(filters, 0)
    for _message in range(count):
        for one in [one for one, at in ahead.items() if at <= seq]:
            message = await js.message(origin.name, seq + 1, next_of=one, payload=False)
            ahead[one] = message.sequence if message is not None and message.sequence > seq else end + 1
        if min(ahead.values()) > end:
            break
        seq = min(ahead.values())
    return seq
