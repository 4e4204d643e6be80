# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds out where each source of a stream has to go on after its restore.

There are three witnesses: the last copied message that the snapshot has, the record of the backup, and the origin. The
origin is asked if the stream lost messages after the first two. It had copied no more messages than it lost, and none
that is younger than its own last one.
"""

from __future__ import annotations

import bisect
import contextlib
import dataclasses
import heapq
import typing as t

from ..._nats.api import JetStream
from ..._nats.errors import ApiError, PermissionDeniedError, TooLargeError
from ..._nats.model import Json, StreamInfo, StreamState, is_queue, replicas_of
from ..._nats.search import last_before
from ..._nats.subjects import filters_of
from ..._repository.checks.backup import Backup
from ..._repository.manifest import SourceRecord, name_hash, source_key
from ..._snapshot.batch import Batch
from ..._snapshot.ranges import Ranges
from ..._snapshot.reader import Snapshot
from ..._snapshot.sources import Copied, parse_source, source_header, with_position
from ..._snapshot.states import COARSE_NS, time_ns
from ..._snapshot.v2.reader import Message
from ..._snapshot.v2.scanner import batch_of
from .followers import UNSEEN, reads_here
from .sources import entries
from .wait import wait_for_data

if t.TYPE_CHECKING:
    from ..._snapshot.codec.s2 import Stop
    from ..._snapshot.reader import Snapshot

# So many messages of an origin are counted one by one.
_MOST_COUNTED = 2000
# Of the gaps in a stream, so many are remembered: the last ones.
_MOST_GAPS = 100_000
#: Metadata of a stream during its restore: the sequences of its placeholders, and until when consumers are paused.
PLACEHOLDERS, PAUSED = "natsops.placeholders", "natsops.paused"
_WORD = "natsops-position"
# What a server stores beside the subject and the header of a message.
_RECORD = 34
_DELETE_FAILED, _NOT_FOUND = 10057, 10043


@dataclasses.dataclass(frozen=True)
class Kept:
    """The last message that a snapshot has from a source: its sequence and time, and what its header says."""

    at: int
    time_ns: int
    copied: Copied
    header: bytes = b""


@dataclasses.dataclass(frozen=True)
class Traces:
    """What the messages of a snapshot say: the last one of each source, and the sequences without a message."""

    kept: t.Mapping[str, Kept]
    gaps: Ranges


def read_traces(snapshot: Snapshot, last: int, stop: t.Callable[[], bool]) -> Traces:
    """Read all messages of a stream that ends at `last`. Raises FormatError and OSError."""
    kept: dict[str, Kept] = {}
    gaps: list[tuple[int, int]] = []
    before = 0
    for message in snapshot.messages(payloads=False, stop=stop):
        if message.sequence > before + 1:
            gaps.append((before + 1, message.sequence - 1))
            if len(gaps) > 2 * _MOST_GAPS:
                del gaps[:_MOST_GAPS]
        before = message.sequence
        parsed = parse_source(message.header) if message.header else None
        if parsed:
            kept[parsed[0]] = Kept(before, message.time_ns, parsed[1], message.header)
    return Traces(kept, Ranges([*gaps, (before + 1, last)] if before < last else gaps))


@dataclasses.dataclass(frozen=True)
class Position:
    """A source goes on after the sequence `seq` of its origin.

    - `kept`: its last message in the snapshot. `origin`: `None` if it is missing or cannot be seen.
    - `estimated`: `seq` comes from the messages of the origin. `proven`: nothing leaves a doubt.
    - `known`: false if the stream may have copied more, and nothing says how much.
    - `recorded`: up to there, its server said that it had copied.
    - `unsettled`: the run may yet replace the origin.
    - `only_skipped`: its filter takes no message of the origin between `kept` and `seq`.
    """

    source: Json
    seq: int
    kept: Kept | None = None
    origin: StreamInfo | None = None
    estimated: bool = False
    proven: bool = True
    known: bool = True
    recorded: int = 0
    unsettled: bool = False
    only_skipped: bool = False

    @property
    def key(self) -> str:
        return source_key(self.source)

    @property
    def certain(self) -> int:
        """Up to this sequence, it has copied without a doubt."""
        witnessed = max(self.kept.copied.sequence if self.kept else 0, self.recorded)
        return self.seq if self.proven else min(self.seq, witnessed)

    @property
    def identity(self) -> str:
        """The present identity of the origin. Without one, servers accept any origin."""
        return name_hash(self.origin.created) if self.origin and not self.unsettled else ""

    @property
    def is_outdated(self) -> bool:
        """Whether its last copy names another origin. From 2.15 on, a server then starts again."""
        return self.kept is not None and self.kept.copied.identity not in ("", self.identity)

    def last_header(self, *, placeholder: bool, remembers: bool) -> dict[int, bytes]:
        """The header that the last copy needs, by its sequence; empty if it is right.

        `placeholder`: one follows it. `remembers`: the server stores positions and identities.
        """
        if self.kept is None or (self.is_outdated and not self.seq):
            return {}  # if the origin really is a new stream, the server has to notice that
        had = self.kept.copied.sequence
        repeats = self.is_outdated and not placeholder and (self.unsettled or not self.only_skipped)
        moves = remembers and (self.seq < had or repeats)
        header = with_position(self.kept.header, Copied(self.seq if moves else had, self.identity))
        return {} if header == self.kept.header else {self.kept.at: header}


async def find_positions(js: JetStream, backup: Backup, config: Json, traces: Traces) -> list[Position]:
    """The positions of the sources in `config`."""
    records = {record.key: record for record in backup.sources}
    had = {source_key(source) for source in backup.config.get("sources") or []}
    positions = []
    for source in config.get("sources") or []:
        key = source_key(source)
        if key in had or key in traces.kept or key in records:
            positions.append(await _position(js, backup, source, traces, records.get(key)))
    return positions


async def queue_origins(js: JetStream, config: Json) -> dict[str, tuple[int, int]]:
    """The visible origins that delete a message once the stream has copied it, with last sequence and message count."""
    found = {}
    for entry in entries(config):
        try:
            origin = await api_of(js, entry).find_stream(str(entry.get("name")))
        except UNSEEN:
            continue
        if origin is not None and is_queue(origin.config):
            found[origin.name] = origin.last_seq, origin.state.messages
    return found


def api_of(js: JetStream, source: Json) -> JetStream:
    """The API that has the origin of a source."""
    return js if reads_here(js, source) else js.at(str(source["external"].get("api")))


async def pass_copied(js: JetStream, position: Position) -> bool:
    """Move the consumer that the user created for a source behind what was copied. Returns false if that fails.

    A copy acknowledges late. It knows a message that comes again only by its own last copy, and only while its origin
    has the same time of creation.
    """
    name, consumer = str(position.source.get("name")), str(position.source["consumer"].get("name"))
    copied, origin = position.certain, position.origin
    if origin is None or not copied:
        return True
    try:
        if position.kept and time_ns(origin.created) > position.kept.time_ns:
            # If it was not restored but created again, its sequences mean other messages.
            copied = min(copied, await last_until(js, origin, time_ns(origin.created)))
        if int((await js.consumer_info(name, consumer)).ack_floor.get("stream_seq") or 0) < copied:
            await js.reset_consumer(name, consumer, copied + 1)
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
    # A server reports the last copy that it has stored. An interest stream only counts those that nobody waits for.
    if record is not None and recorded and backup.config.get("retention") != "interest":
        seq, at = recorded, record.at
    lost = traces.gaps.between(at + 1, backup.up_to).count if at < backup.up_to else 0
    found = Position(source, seq, kept, proven=not lost, known=not lost, recorded=recorded)
    api = api_of(js, source)
    try:
        origin = await api.find_stream(str(source.get("name")))
        if origin is not None and lost:
            found = await _estimated(api, origin, backup, found, lost, record)
        found = dataclasses.replace(found, origin=origin, seq=max(found.seq, recorded))
        if origin is None:
            return found
        if found.is_outdated:
            # A merge may have renumbered the origin, and set the start accordingly.
            found = dataclasses.replace(found, seq=max(found.seq, int(source.get("opt_start_seq") or 0) - 1))
        replaced = found.is_outdated and not recorded
        if found.seq and (replaced or time_ns(origin.created) > backup.newest > 0):
            # The origin was restored or created since. What it has stored after that is new, whatever its sequence.
            end = await last_until(api, origin, time_ns(origin.created))
            if end < min(found.seq, origin.last_seq):
                new = await api.message(origin.name, end + 1, next_of=">", payload=False)
                end = new.sequence - 1 if new else origin.last_seq
            found = dataclasses.replace(found, seq=min(found.seq, end))
        if kept is not None and 0 < recorded < kept.copied.sequence:
            # The origin had been rolled back. If that is undone, it has the messages of the last copies again.
            end = await last_until(api, origin, kept.time_ns)
            found = dataclasses.replace(found, seq=max(found.seq, min(kept.copied.sequence, end)))
        if kept is not None and found.is_outdated and (had := kept.copied.sequence) < found.seq:
            taken = await _after_so_many(api, origin, filters_of(source), had, found.seq, 1)
            found = dataclasses.replace(found, only_skipped=taken == had)
    except UNSEEN:
        return dataclasses.replace(found, seq=max(found.seq, recorded))
    return found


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
    filters = filters_of(source)
    start, seq = seq, await _after_so_many(js, origin, filters, seq, end, lost)
    if backup.config.get("retention") == "interest":
        end = await last_until(js, origin, backup.newest + COARSE_NS)
        later = await _after_so_many(js, origin, filters, start, end, lost)
        if later > seq and not alone:
            return dataclasses.replace(found, seq=max(seq, found.seq), proven=False, known=False)
        seq = later
    if seq <= found.seq:
        return dataclasses.replace(found, proven=True, known=True)
    return dataclasses.replace(found, seq=seq, estimated=True, proven=record is not None and not behind, known=True)


async def last_until(js: JetStream, origin: StreamInfo, time: int) -> int:
    """The sequence before the first message that is younger than a time; the last sequence if there is none."""
    if time_ns(origin.state.last_ts) <= time:
        return origin.last_seq
    return max(await last_before(js, origin, time + 1, ">"), origin.state.first_seq - 1)


async def _after_so_many(
    js: JetStream, origin: StreamInfo, filters: t.Sequence[str], seq: int, end: int, count: int
) -> int:
    """Where a source stands after at most `count` more messages that follow `seq`, up to the sequence `end`."""
    seq = max(seq, min(max(origin.state.first_seq, 1) - 1, end))
    holes = origin.state.num_deleted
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


# ------------------------------------------------------------
# Shows a server the position of a source whose last copied message is gone.
#
# The server would go on behind the last message that it finds, and no configuration overrules that. So the restored
# stream has, for a moment, an empty message with the right position in the place of a deleted one. Consumers that could
# get it are paused. It is deleted before the stream gets its subjects.


def placeholders_for(positions: t.Sequence[Position], gaps: Ranges) -> dict[str, Message]:
    """A placeholder for each source, in a gap behind its last message. They have no time yet."""
    free = (number for first, last in reversed(gaps.pairs) for number in range(last, first - 1, -1))
    found, sequence = {}, next(free, 0)
    for one in sorted(positions, key=lambda one: -one.kept.at if one.kept else 0):
        if sequence > (one.kept.at if one.kept else 0):
            # Before 2.15, servers look only at messages that match the filter of the source.
            tokens = str(one.source.get("filter_subject") or ">").split(".")
            subject = ".".join(_WORD if token in ("*", ">") else token for token in tokens)
            header = source_header(one.key, Copied(one.seq, one.identity), subject)
            found[one.key], sequence = Message(sequence, 0, subject, header, 0, b""), next(free, 0)
    return found


def _limits(
    config: Json, state: StreamState, placeholders: t.Collection[Message]
) -> t.Iterator[tuple[str, int, bool, bool]]:
    """Each limit that placeholders count for: its name, their size, whether they exceed it, and whether it refuses."""
    more = {
        "max_msgs": len(placeholders),
        "max_bytes": sum(_RECORD + len(one.subject.encode()) + len(one.header) for one in placeholders),
        "max_msgs_per_subject": sum(_WORD not in one.subject for one in placeholders),
    }
    used = {"max_msgs": state.messages, "max_bytes": state.bytes}
    for name, size in more.items():
        limit = int(config.get(name) or -1)
        if limit > 0 and size:
            refuses = config.get("discard") == "new" and bool(name in used or config.get("discard_new_per_subject"))
            yield name, size, used.get(name, limit) + size > limit, refuses


def has_space(config: Json, state: StreamState, placeholders: t.Collection[Message]) -> bool:
    """Whether a stream with this final configuration can have placeholders.

    A copy could take the space that is added for them. The final limit would then push a message out, which a stream
    that discards new messages never does.
    """
    return not any(full and refuses for _name, _size, full, refuses in _limits(config, state, placeholders))


def with_room(config: Json, state: StreamState, placeholders: t.Collection[Message]) -> Json:
    """A configuration in which the placeholders push no message out, and can be deleted."""
    config = config | {
        name: config[name] + size
        for name, size, full, refuses in _limits(config, state, placeholders)
        if full or (name == "max_msgs" and not refuses)
    }
    sequences = " ".join(str(one.sequence) for one in placeholders)
    return {**config, "deny_delete": False, "metadata": {**(config.get("metadata") or {}), PLACEHOLDERS: sequences}}


@dataclasses.dataclass(frozen=True)
class WithPlaceholders(Snapshot):
    """The messages of `inner`, and placeholders between them. Each has the time of the next message, or `last_ns`.

    `headers`: replace those of the messages with these sequences.
    """

    inner: Snapshot | None = None
    placeholders: tuple[Message, ...] = ()
    last_ns: int = 0
    headers: t.Mapping[int, bytes] = dataclasses.field(default_factory=dict)

    def batches(self, stop: Stop = None) -> t.Iterator[Batch]:
        waiting, newest = sorted(self.placeholders), self.last_ns
        for batch in self.inner.batches(stop) if self.inner else ():
            times = batch.times
            newest = max(newest, *times)
            due = [
                one._replace(time_ns=times[bisect.bisect(batch.sequences, one.sequence)])
                for one in waiting
                if one.sequence < batch.last
            ]
            del waiting[: len(due)]
            if due or any(batch.first <= sequence <= batch.last for sequence in self.headers):
                own = (one._replace(header=self.headers.get(one.sequence) or one.header) for one in batch.messages())
                batch = batch_of(heapq.merge(own, due), batch.engine)
            yield batch
        if waiting:
            yield batch_of(one._replace(time_ns=newest) for one in waiting)


async def may_delete(js: JetStream, stream: str) -> bool:
    """Whether this user may delete messages of a stream. No message has the sequence that it asks for."""
    try:
        await js.delete_message(stream, 0)
    except UNSEEN as exc:
        return isinstance(exc, ApiError)
    return True


async def remove_placeholders(js: JetStream, info: StreamInfo, replicas: int, timeout: float) -> StreamInfo:
    """Delete the placeholders of a restored stream, once all its final replicas have read them. Returns the stream."""
    words = str((info.config.get("metadata") or {}).get(PLACEHOLDERS) or "").split()
    if words and js.line.source_identity and replicas_of(info.config) < replicas:
        with contextlib.suppress(ApiError):  # the last update tries again, and reports a refusal
            scaled = await js.update_stream({**info.config, "num_replicas": replicas})
            info = dataclasses.replace(info, config=scaled.config)
    if words:
        await wait_for_data(js, info, timeout)
    for sequence in map(int, filter(str.isdecimal, words)):
        # After a restore that broke off, a real message can have this sequence.
        with contextlib.suppress(PermissionDeniedError, TooLargeError):
            found = await js.message(info.name, sequence)
            if found is None or found.data or parse_source(found.headers) is None:
                continue
        try:
            await js.delete_message(info.name, sequence)
        except ApiError as exc:
            # The stream's limits may have deleted it.
            if exc.err_code not in (_DELETE_FAILED, _NOT_FOUND):
                raise
    if str(info.state.first_seq) in words:
        info = dataclasses.replace(info, state=(await js.stream_info(info.name)).state)
    return info


async def end_pauses(js: JetStream, info: StreamInfo) -> None:
    """Let the consumers deliver that the restore of `info` has paused. Otherwise the pauses end by themselves."""
    until = time_ns((info.config.get("metadata") or {}).get(PAUSED))
    with contextlib.suppress(*UNSEEN):
        for one in (await js.consumers(info.name)).items if until else ():
            if time_ns(one.config.get("pause_until")) == until:
                what = f"resume consumer {info.name} > {one.name}"
                await js.call(f"CONSUMER.PAUSE.{info.name}.{one.name}", {}, what=what)
