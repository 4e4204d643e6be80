# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A full backup: it transfers one stream into an empty directory, checks what came, and writes the manifest."""

from __future__ import annotations

import collections
import contextlib
import dataclasses
import functools
import hashlib
import os

from .._base.directories import remove_file
from .._base.files import write_new
from .._base.notes import Note
from .._base.text import listing
from .._base.threads import Worker
from .._base.times import format_time, up_to_microsecond
from .._nats.api import JetStream
from .._nats.errors import TooLargeError
from .._nats.hops import is_far
from .._nats.model import ConsumerInfo, Json, StreamInfo, StreamState, is_queue
from .._nats.release_lines import ServerText
from .._repository.checks import suspect
from .._repository.checks.backup import problems_json
from .._repository.checks.compare import keeps_position
from .._repository.checks.files import consistency_problems
from .._repository.checks.suspect import Suspicion
from .._repository.errors import SnapshotError, VerificationError
from .._repository.local.directory import BACKUP_JSON, DATA_V1, DATA_V2, MANIFEST
from .._repository.manifest import MOST_DELETED, ConsumerRecord, FileDigest, Manifest, SourceRecord, readable
from .._repository.results import StreamResult
from .._snapshot.batch import sequences_of
from .._snapshot.check.file import check_file
from .._snapshot.check.quick import settle_end
from .._snapshot.errors import FormatError
from .._snapshot.ranges import Ranges
from .._snapshot.reader import open_snapshot
from .._snapshot.report import SnapshotReport
from .._snapshot.states import time_ns
from .options import BackupOptions, Transfer
from .positions import early_edits, hold_positions
from .preflight import Source, present_consumers, read_sources, server_of, stored_config
from .receive import LateAckError, Received, Receiver, fitted, with_smaller_chunks

# The data has this name until its format is known.
_DATA = "data"
# Attempts at a snapshot that the traffic of the stream can abort.
_SNAPSHOTS = 3
# Bytes of a stream that is checked and written without a thread.
_SMALL = 64 * 1024
# Bytes of a stream whose V1 message checksums a quick check also compares.
_CHECKSUMMED = 256 * 1024
# To name the missing sequences, the server may list so many deleted ones.
_MOST_DELETED = 100_000
# The server reports lost messages only together with the list of deleted ones. A long list is not asked for.
_FEW_DELETED = 1_000
# Bytes for one message besides its subject, headers and payload: what a stream counts, and what a V2 archive has.
_MOST_IN_STORE, _LEAST_IN_SNAPSHOT = 34, 13


# ------------------------------------------------------------
# Transfers one stream into an empty directory, checks what came, and writes the manifest.


async def transfer(js: JetStream, source: Source, options: BackupOptions, stage: str, worker: Worker) -> StreamResult:
    """Take a snapshot into the empty directory `stage` and check it. Raises BackupError, NatsError, OSError."""
    # The window stays taken until its chunks have left the memory.
    async with fitted(js, source.info, options.transfer) as sizes:
        for attempt in range(1, _SNAPSHOTS + 1):
            try:
                return await _transfer(js, source, options, sizes, stage, worker)
            except LateAckError:
                if attempt == _SNAPSHOTS:
                    raise
                sizes = with_smaller_chunks(js, sizes)
            except (SnapshotError, VerificationError) as exc:
                # A server gives up a V1 snapshot if the stream's limits remove a block before it has read that block.
                if ServerText.BLOCK_GONE not in exc.message:
                    raise
                failure = exc
            await worker.call(lambda: remove_file(os.path.join(stage, _DATA)))
    raise type(failure)(
        f"{failure.message} This happened in {_SNAPSHOTS} attempts. If the stream's limits remove messages faster than "
        "the backup receives them, raise these limits, or run the backup closer to the server.",
        values=failure.values,
    ) from failure


async def _transfer(
    js: JetStream, source: Source, options: BackupOptions, sizes: Transfer, stage: str, worker: Worker
) -> StreamResult:
    started = source.info.server_now()
    data = os.path.join(stage, _DATA)
    sources = await read_sources(js, source.info)
    snapshot, source = await _receive(js, source, options, sizes, data, worker)
    name, state = source.info.name, snapshot.state
    check = functools.partial(_checked, source, options, data, snapshot)
    try:
        early = await worker.call(check) if needs_report(state) else None
        after = await ask_again(js, name, state, early)
        await js.servers.wait_for_clusters()
    except BaseException:
        snapshot.writer.abandon()
        raise

    def conclude() -> StreamResult:
        report = counted_if_short(snapshot.config, state, after, early or check(), data)
        report = with_corrupt_records(report, state, data) if options.verify == "quick" else report
        judgement = judge_completeness(source.info, after, snapshot.config, state, report, data)
        return _write_manifest(js, source, options, stage, snapshot, report, judgement, started, sources)

    # For a small stream, each change of the thread costs as much as a step.
    small = snapshot.writer.in_memory and state.bytes < _SMALL and options.verify != "full"
    return conclude() if small else await worker.call(conclude)


async def _receive(
    js: JetStream, source: Source, options: BackupOptions, sizes: Transfer, data: str, worker: Worker
) -> tuple[Received, Source]:
    """Receive the snapshot; returns it, and the source with the consumers and warnings for its manifest."""

    async def receive(*, consumers: bool) -> Received:
        receiver = Receiver(js, source.info, sizes, worker)
        amend = functools.partial(early_edits, source) if source.held and source.consumers else None
        return await receiver.receive(data, consumers=consumers, health_check=options.health_check, amend=amend)

    # On a clustered 2.15, one consumer that does not respond makes the whole snapshot fail. Another attempt succeeds if
    # that consumer was just being created or deleted.
    failures: list[SnapshotError] = []
    while True:
        gives_up = len(failures) == _SNAPSHOTS or len({one.message for one in failures}) < len(failures)
        try:
            snapshot = await receive(consumers=options.consumers and not gives_up)
            break
        except SnapshotError as exc:
            if gives_up or ServerText.NO_CONSUMER_STATE not in exc.message:
                raise
            failures.append(exc)
        await worker.call(lambda: remove_file(data))
    if gives_up:
        text = (
            f"{failures[-1].message} The snapshot was taken without consumers instead. The manifest records their "
            "configurations and positions."
        )
        note = Note("consumer_not_archived", text, cause="snapshot_failed", stream=source.info.name)
        source = dataclasses.replace(source, notes=(*source.notes, note))
    listed = source.consumers or ()
    changed = snapshot.state.consumer_count != len(listed) and not source.unlisted
    if not (is_queue(source.info.config) and (gives_up or changed)):
        return snapshot, source
    # The consumers of a queue decide which messages a restore keeps, so the backup needs those that came meanwhile.
    try:
        present = await present_consumers(js, source.info.name, listed)
        if present.missing and gives_up:
            raise SnapshotError(
                f"Cannot back up stream {source.info.name}: a restore would drop the messages of unresponsive "
                f"consumers ({listing(present.missing)}). Start their servers or delete the consumers, then run again."
            ) from failures[-1]
    except BaseException:
        snapshot.writer.abandon()
        raise
    return snapshot, dataclasses.replace(source, consumers=present.items, relisted=not present.missing)


def _checked(source: Source, options: BackupOptions, data: str, snapshot: Received) -> SnapshotReport:
    """Check the received data. Raises VerificationError if it is damaged or incomplete."""
    content: Json = {"config": options.config or snapshot.config, "state": snapshot.state}
    known = snapshot.state.bytes
    written = snapshot.writer.finish()
    if (written.valid or options.verify == "none") and written.format is not None:
        written = hold_positions(data, written, source, known)
        content["state"] = _with_consumers(source, snapshot.state, written)
    report = (
        check_file(data, "full", known=known) if options.verify == "full" else settle_end(data, written, known=known)
    )
    problems = [*report.problems, *consistency_problems(len(source.consumers or ()), report, content)]
    problems = problems if options.verify != "none" else []
    errors = [problem for problem in problems if problem.severity == "error"]
    if errors or report.format is None:
        text = "; ".join(f"{problem.id} ({problem.place}): {problem.message}" for problem in errors) or "unknown format"
        raise VerificationError(
            f"Cannot back up stream {source.info.name}: the server sent a damaged or incomplete snapshot: {text}. The "
            "snapshot was discarded, and any previous backup is unchanged. Check the server log, then run again.",
            values={"problems": problems_json(problems)},
        )
    return report


def _with_consumers(source: Source, state: StreamState, report: SnapshotReport) -> StreamState:
    """The state of a snapshot. With held or relisted consumers, it counts those that the backup has."""
    if not (source.held or source.relisted):
        return state
    names = {one.name for one in report.consumers} | {one.name for one in _recorded(source, report)}
    return state.replace(consumer_count=len(names))


def _recorded(source: Source, report: SnapshotReport) -> list[ConsumerInfo]:
    """The consumers for the manifest. Held ones that keep no position may be long gone, and nobody misses them."""
    archived = {consumer.name for consumer in report.consumers}
    consumers = source.consumers or ()
    return [one for one in consumers if not source.held or one.name in archived or keeps_position(one.config)]


def _exact(report: SnapshotReport, state: StreamState, after: StreamState) -> bool:
    """Whether the archive certainly holds every message that `state` counts. `after`: the state afterwards."""
    if report.complete:
        return report.messages == state.messages
    own = StreamState(report.state or {}) if report.format == "V1" and not report.early_index else after
    return own.extent == state.extent


def _write_manifest(
    js: JetStream,
    source: Source,
    options: BackupOptions,
    stage: str,
    snapshot: Received,
    report: SnapshotReport,
    judgement: Judgement,
    started: str,
    sources: tuple[SourceRecord, ...],
) -> StreamResult:
    name = source.info.name
    data = os.path.join(stage, _DATA)
    config = stored_config(snapshot.config, options.config)
    state = _with_consumers(source, snapshot.state, report)
    backup_json = readable({"config": config, "state": state})
    write_new(os.path.join(stage, BACKUP_JSON), backup_json)
    target = DATA_V2 if report.format == "V2" else DATA_V1
    os.rename(data, os.path.join(stage, target))
    archived = {consumer.name for consumer in report.consumers}
    records = tuple(ConsumerRecord.of(info, in_archive=info.name in archived) for info in _recorded(source, report))
    if source.unlisted:
        records = tuple(ConsumerRecord.archived(one.name, one.config, one.state or {}) for one in report.consumers)
    warnings = [*source.notes] + [
        Note(
            "consumer_not_archived",
            f"consumer {name} > {record.name}: the server omitted it from the snapshot. A restore recreates it from "
            "the configuration and position in the manifest.",
            cause="left_out",
            stream=name,
            consumer=record.name,
        )
        for record in records
        if not record.in_archive
    ]
    finished, last_message = source.info.server_now(), format_time(up_to_microsecond(time_ns(state.last_ts)), 6)
    unchanged = source.unchanged_since and (state.extent, config) == (
        source.info.state.extent,
        stored_config(source.info.config, None),
    )
    manifest = Manifest(
        stream=name,
        account=source.account,
        format=str(report.format),
        files=(
            FileDigest(BACKUP_JSON, len(backup_json), hashlib.sha256(backup_json).hexdigest()),
            FileDigest(target, report.size, report.sha256, report.crc32c),
        ),
        config=config,
        state=state,
        exact=_exact(report, snapshot.state, judgement.after),
        created=source.info.created,
        consumers=records,
        with_consumers=source.consumers is not None,
        server=server_of(js, source) | ({"unchanged_since": source.unchanged_since} if unchanged else {}),
        # This is its recovery point, so it must not precede a message that arrived before the snapshot began.
        started_at=min(max(started, last_message), finished),
        finished_at=finished,
        verified=options.verify,
        max_payload=0 if is_far(js) else js.connection.server_max_payload,
        kept_all=judgement.kept_all,
        suspect=judgement.suspicion,
        deleted=judgement.deleted,
        sources=sources,
    )
    write_new(os.path.join(stage, MANIFEST), manifest.dump())
    return StreamResult(name, "transferred", "", manifest, bytes=report.size, warnings=tuple(warnings))


# ------------------------------------------------------------
# Asks the server again after a snapshot, and says whether the snapshot holds all messages of the stream.


@dataclasses.dataclass(frozen=True)
class Judgement:
    """`after`: the stream's state after the snapshot. `kept_all`: no message went away during the snapshot."""

    after: StreamState
    kept_all: bool
    suspicion: Suspicion | None

    @property
    def deleted(self) -> tuple[tuple[int, int], ...] | None:
        """Ranges of deleted sequences. `None` if there are too many, or if they were not asked for."""
        if "deleted" not in self.after:
            return None
        pairs = Ranges.of(sorted(self.after["deleted"])).pairs
        return pairs if len(pairs) <= MOST_DELETED else None


def needs_report(state: StreamState) -> bool:
    """Whether the question of `ask_again` depends on what the archive holds. `state`: the snapshot's own."""
    return _FEW_DELETED < state.num_deleted <= _MOST_DELETED


async def ask_again(js: JetStream, name: str, state: StreamState, report: SnapshotReport | None) -> StreamInfo:
    """The stream after its snapshot. `report` may be `None` unless `needs_report` says otherwise."""
    fewer = report is not None and suspect.missing_count(state, report)
    deleted = state.num_deleted
    try:
        return await js.stream_info(name, deleted=deleted <= (_MOST_DELETED if fewer else _FEW_DELETED))
    except TooLargeError:
        return await js.stream_info(name)


def counted_if_short(
    config: Json, state: StreamState, after: StreamInfo, report: SnapshotReport, data: str
) -> SnapshotReport:
    """The report, with the number of messages in the file `data` if that is too short for all of them.

    A quick check does not decode a large archive, but it knows the decoded size. That costs nothing. It shows a loss
    of more than about 5 bytes for each message of the stream.
    """
    if report.format != "V2" or report.complete or not report.valid or report.raw_size >= _least_size(state):
        return report
    if not _kept_all(config, state, after):
        return report
    messages = sum(map(len, open_snapshot(data, known=state.bytes).batches()))
    return dataclasses.replace(report, complete=True, messages=messages)


def with_corrupt_records(report: SnapshotReport, state: StreamState, data: str) -> SnapshotReport:
    """The report of a quick check, with the corrupt records of the V1 snapshot `data` where they are worth a search.

    In a small stream that costs little, and retention then keeps the backup with the intact message. Without an index,
    a restore has to know of them, or the server would drop the rest of their blocks.
    """
    if report.format != "V1" or not report.valid or (state.bytes > _CHECKSUMMED and report.state is not None):
        return report
    # Judging the structure of the blocks is left to a full verification.
    with contextlib.suppress(FormatError):
        snapshot = dataclasses.replace(open_snapshot(data, known=state.bytes), checks=True)
        collections.deque(snapshot.batches(), 0)
        corrupt = (one for first, last in snapshot.omitted.sequences for one in range(first, last + 1))
        return dataclasses.replace(report, damaged=tuple(corrupt))
    return report


def _kept_all(config: Json, state: StreamState, after: StreamInfo) -> bool:
    return suspect.kept_all(config, state, after.state, time_ns(after.server_now()) / 1e9)


def _least_size(state: StreamState) -> int:
    """No V2 archive with all messages of this state decodes to fewer bytes."""
    messages, size, first = state.messages, state.bytes, state.first_seq
    # A sequence takes one more byte from each power of 128 on.
    longer = sum(min(max(first + messages - (1 << 7 * power), 0), messages) for power in range(1, 10))
    return size + messages * (_LEAST_IN_SNAPSHOT - _MOST_IN_STORE) + longer


def judge_completeness(
    before: StreamInfo, info: StreamInfo, config: Json, state: StreamState, report: SnapshotReport, data: str
) -> Judgement:
    """Compare a snapshot with its stream `before` it, and `info` after it. It may read the file `data`."""
    after, same = info.state, info.created == before.created
    kept = same and _kept_all(config, state, info)
    # Another replica can still have a message that the leader had deleted.
    leaders = {(one.cluster or {}).get("leader") for one in (before, info)}
    one_leader = int(config.get("num_replicas") or 1) == 1 or len(leaders) == 1
    missing = None
    if suspect.missing_count(state, report) and same and (kept or one_leader):
        missing = _missing(state, after, data)
    # Corruption can make a server's list of deleted sequences contradict its count. Then only the counts are left.
    is_confused = same and one_leader and missing is None and after.deleted is not None and after.extent == state.extent
    suspicion = suspect.find_suspicion(
        config, state, report, kept=kept or is_confused, lost=after.get("lost"), missing=missing
    )
    return Judgement(after, kept, suspicion)


def _missing(state: StreamState, after: StreamState, data: str) -> Ranges | None:
    """The messages that the stream had before and `after` its snapshot, and that the file `data` lacks."""
    held = suspect.listed_sequences(after, Ranges.of(sorted(after.deleted or ())))
    if not held:
        return None
    stored = sequences_of(open_snapshot(data, known=state.bytes).batches())
    return held.between(state.first_seq, state.last_seq).without(stored)
