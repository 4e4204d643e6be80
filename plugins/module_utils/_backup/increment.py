# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Backs up only what came into a stream since its last backup."""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import io
import os
import time
import typing as t

from .._base.directories import lacking_room, remove_file, remove_path
from .._base.files import create_file, make_directory, write_new
from .._base.notes import Note
from .._base.threads import Worker, in_thread
from .._base.times import format_ns, format_time, up_to_microsecond
from .._nats.api import JetStream
from .._nats.errors import ApiError, PermissionDeniedError, RequestTimeoutError
from .._nats.hops import is_far
from .._nats.model import ConsumerInfo, Json, StreamInfo, StreamState, is_queue
from .._repository.checks.backup import Backup, inspect
from .._repository.checks.compare import keeps_position
from .._repository.checks.suspect import OVERWRITTEN, reported_loss
from .._repository.errors import SnapshotError
from .._repository.local.consumer_states import given_up
from .._repository.local.directory import BACKUP_JSON, DATA_V2, MANIFEST
from .._repository.local.merge import merge_in_place
from .._repository.local.previous import DIRECTORIES
from .._repository.manifest import MOST_DELETED, ConsumerRecord, FileDigest, Manifest, digest_of, readable, tails_of
from .._repository.results import StreamResult
from .._repository.writer import ChainEnd, Increment, PreviousBackups
from .._snapshot.errors import FormatError
from .._snapshot.increments.reader import MOST_GONE, Moment
from .._snapshot.increments.writer import TailWriter
from .._snapshot.ranges import Ranges
from .._snapshot.reader import open_snapshot
from .._snapshot.states import NO_CACHE
from .._snapshot.v2.reader import Message
from .._snapshot.v2.writer import V2Writer
from .deletions import FEW_RANGES, last_deletions
from .options import Transfer
from .positions import overwritten_subjects, replaces_messages
from .preflight import Source, read_sources, server_of, stored_config
from .receive import Receiver, fitted
from .tail.cache import DeletionCache, Entry, name_of
from .tail.model import AT_ANY_COST, Before, ContinuityError, CostError, DeniedError, Head, Limits, TailError
from .tail.pool import ReaderPool
from .tail.read import read_tail

# Nanoseconds that the clocks of a stream's successive leaders may differ.
_CLOCK = 600_000_000_000
# A busy queue has a moment now and then whose messages all wait long enough.
_PATIENT = dataclasses.replace(AT_ANY_COST, patience=2.0)
_EMPTY = StreamState(messages=0, bytes=0, first_seq=0, last_seq=0, consumer_count=0)
# Bytes of a stream. For a larger one, each increment would cost too much.
_SMALL = 8 << 20
_COPY = 1 << 20
# So few bytes are read without a thread, and written from memory. A change of the thread would cost more.
_SHORT = 16 * 1024


async def take_increment(
    js: JetStream,
    source: Source,
    before: Backup,
    stage: str,
    worker: Worker,
    config: Json | None = None,
    limits: Limits | None = None,
    previous: PreviousBackups = DIRECTORIES,
    pool: ReaderPool | None = None,
    cache: DeletionCache | None = None,
) -> StreamResult | str:
    """Write an increment behind the backup `before` into the directory `stage`, which is empty or does not exist.

    Returns why that is impossible, and the directory is empty again, if the stream has to be transferred completely.
    That reason is a `Note` if somebody has to look at it. `config` is saved in place of the stream's own.
    """
    manifest = t.cast("Manifest", before.manifest)
    broken = functools.partial(Note, "continuity_broken", stream=source.info.name)
    chain_end = functools.partial(previous.chain_end, before)
    try:
        last = chain_end() if _ends_short(manifest) else await worker.call(chain_end)
        cached = await last_deletions(before, last.deleted, previous, cache)
        deleted = cached.gone
    except (FormatError, OSError) as exc:
        return broken(f"the last incremental backup is unreadable: {exc}", cause="increment_damaged")
    writer = IncrementWriter(before, stage, previous)
    done = False
    try:
        known = Before(manifest.created, manifest.state, deleted)
        sources = await read_sources(js, source.info)
        head = await read_tail(
            js,
            source.info,
            known,
            lambda messages: None if writer.keeps(messages) else worker.call(lambda: writer.messages(messages)),
            consumers=source.consumers is not None and not source.held,
            limits=limits or Limits(),
            pool=pool,
            index=cached.index if cache else None,
        )
        _require_storable(head)
        delta = None if deleted is None else head.gone.without(deleted)
        consumers, state = head.consumers.items if head.consumers else (), head.info.state
        if source.held:
            consumers = source.consumers or ()
            state = state.replace(consumer_count=len(consumers))
        records = await with_given_up(js, head.info, [_record(c, head.info.config) for c in consumers], stage, worker)
        await _require_readable_job(js, head.info, records, manifest)
        config = stored_config(head.info.config, config)
        moment = Moment(
            time_ns=_later(head, last),
            after=manifest.state.last_seq,
            messages=writer.count,
            config=config,
            state=state,
            consumers=tuple(one.dump() for one in records),
            gone=head.gone,
            unchanged_until=source.unchanged_until if source.unchanged_until > manifest.recovery_ns else 0,
            sources=tuple(vars(one) for one in sources),
        )
        taken = format_time(moment.time_ns, 6)
        await js.servers.wait_for_clusters()
        # The increment has the new values of the keys that the snapshot lacks.
        earlier = None if manifest.suspect and manifest.suspect.kind == OVERWRITTEN else manifest.suspect
        about = dataclasses.replace(
            manifest,
            config=config,
            state=state,
            exact=True,
            # Messages that the server has dropped from a corrupt block look like deleted ones.
            suspect=reported_loss(head.info.config, state.messages, state.get("lost")) or earlier,
            consumers=records,
            server=server_of(js, source),
            started_at=taken,
            finished_at=max(taken, source.info.server_now()),
            max_payload=_payload(js, manifest),
            sources=sources,
        )
        finish = functools.partial(writer.finish, moment, about, delta)
        written, size = finish() if writer.is_small else await worker.call(finish)
        done = True
        if cache and (head.gone.runs > FEW_RANGES or written.deleted is None):
            entry = Entry(name_of(written), head.gone, cached.index, name_of(manifest), delta, cached.file)
            await cache.put(written.stream, entry)
    except ContinuityError as exc:
        return broken(exc.reason, cause="stream_changed")
    except DeniedError as exc:
        return Note("increment_denied", exc.reason, stream=source.info.name)
    except CostError as exc:
        return exc.reason
    except TailError as exc:
        return Note("increment_failed", exc.reason, stream=source.info.name)
    except FormatError as exc:
        return broken(f"an earlier incremental backup is damaged: {exc}", cause="increment_damaged")
    finally:
        if not done:
            await worker.call(writer.abandon)
    return StreamResult(
        source.info.name,
        "transferred",
        "",
        written,
        bytes=size,
        warnings=source.notes,
        new_messages=moment.messages,
        listed=head.listed,
        unproven=NO_CACHE if deleted is None and manifest.state.num_deleted and not previous.can_merge else "",
    )


async def _require_readable_job(
    js: JetStream, info: StreamInfo, records: t.Sequence[ConsumerRecord], before: Manifest
) -> None:
    """Raise TailError if a queue begins with a corrupt message that a consumer has skipped.

    The chain has the intact message, but a restore would take it for acknowledged.
    """
    first = info.state.first_seq
    is_passed = is_queue(info.config) and any(int(one.ack_floor["stream_seq"]) >= first for one in records)
    if not (is_passed and info.state.messages) or (before.suspect and first in before.suspect.corrupt):
        return
    with contextlib.suppress(PermissionDeniedError):
        is_absent = await js.message(info.name, first, payload=False) is None
        if is_absent and (await js.stream_info(info.name)).state.first_seq == first:
            raise TailError(info.name, f"the server cannot read message {first}.")


def _require_storable(head: Head) -> None:
    """Raise TailError if a restore would reject so many deleted ranges."""
    runs = head.gone.runs
    # Each range is two varints. Only a distance of 128 or more takes further bytes, and none takes over 10.
    if (
        10 + 2 * runs + min((head.last - head.first) // 128 + 10, 18 * runs) > MOST_GONE
        and len(head.gone.dump()) > MOST_GONE
    ):
        raise TailError(head.info.name, f"the stream has too many gaps ({runs:,}) between its messages.")


def _later(head: Head, last: ChainEnd) -> int:
    """The time of a new moment. It is later than all before it, so that a time names one state. Raises TailError."""
    earliest = last.time_ns + 1
    if earliest - head.time_ns > _CLOCK:
        raise ContinuityError(
            head.info.name,
            f"the last backup has a timestamp in the future ({format_ns(earliest)}). A clock was set back.",
        )
    return up_to_microsecond(max(head.time_ns, earliest))


def _record(info: ConsumerInfo, config: Json) -> ConsumerRecord:
    """A consumer. Those that keep no position, or keep it in memory, are created again from this record.

    If consumers decide which messages a stream keeps, a restored archive needs them all.
    """
    limits = config.get("retention", "limits") == "limits"
    archived = keeps_position(info.config) and not (limits and info.config.get("mem_storage"))
    return ConsumerRecord.of(info, in_archive=archived or not limits)


def _payload(js: JetStream, before: Manifest) -> int:
    """The largest max_payload of all these increments; 0 if one is not known."""
    return 0 if is_far(js) or not before.max_payload else max(before.max_payload, js.connection.server_max_payload)


# ------------------------------------------------------------
# Backs up a stream by reading its messages, where the server makes no snapshot: in memory, before 2.15.


async def from_messages(js: JetStream, source: Source, config: Json | None, stage: str, worker: Worker) -> StreamResult:
    """Write a full backup into the empty directory `stage`: one increment behind an empty backup, merged.

    `config` is saved in place of the stream's own. Raises SnapshotError.
    """
    directory = os.path.join(stage, "empty")
    empty = await worker.call(lambda: _empty_backup(js, source, directory))
    result = await take_increment(js, source, empty, stage, worker, config, AT_ANY_COST)
    if isinstance(result, str):
        raise SnapshotError(
            f"Cannot back up stream {source.info.name}: nats-server {js.line_of(source.info)} cannot snapshot memory "
            f"streams. Reading the messages directly also failed: {result}",
            error="memory_stream_unsupported",
        )
    await worker.call(lambda: remove_path(directory))
    return dataclasses.replace(result, manifest=await in_thread(lambda stop: merge_in_place(stage, stop)))


def _empty_backup(js: JetStream, source: Source, directory: str) -> Backup:
    """The backup of the stream before its first message."""
    info, moment = source.info, source.info.server_now()
    make_directory(directory)
    with create_file(os.path.join(directory, DATA_V2)) as file:
        V2Writer(file, (), time.time_ns()).finish(_EMPTY, ())
    write_new(os.path.join(directory, BACKUP_JSON), readable({"config": info.config, "state": _EMPTY}))
    manifest = Manifest(
        stream=info.name,
        account=source.account,
        format="V2",
        files=tuple(digest_of(os.path.join(directory, name)) for name in (BACKUP_JSON, DATA_V2)),
        config=info.config,
        state=_EMPTY,
        exact=True,
        created=info.created,
        consumers=(),
        with_consumers=source.consumers is not None,
        server=server_of(js, source),
        started_at=moment,
        finished_at=moment,
        verified="none",
        max_payload=js.connection.server_max_payload,
    )
    write_new(os.path.join(directory, MANIFEST), manifest.dump())
    return inspect(directory, "none")


# ------------------------------------------------------------
# Brings the snapshot of a stream that changed meanwhile to one moment.


async def at_one_moment(
    js: JetStream, source: Source, result: StreamResult, config: Json | None, stage: str, worker: Worker
) -> StreamResult:
    """The full backup in `stage`, merged with an increment. If none can be taken, `torn` of the result says why.

    The backup is then suspect if it lacks overwritten subjects. `config` is saved in place of the stream's own.
    """
    manifest = t.cast("Manifest", result.manifest)
    directory = os.path.join(stage, "snapshot")
    names = [MANIFEST, *(file.name for file in manifest.files)]

    def put_aside() -> Backup:
        make_directory(directory)
        _move(names, stage, directory)
        return inspect(directory, "none")

    def put_back() -> None:
        _move(names[1:], directory, stage)
        remove_path(directory)
        write_new(os.path.join(stage, MANIFEST), manifest.dump())

    before = await worker.call(put_aside)
    added = lacking_room(stage, before.size) or await take_increment(
        js, source, before, stage, worker, config, _PATIENT
    )
    if isinstance(added, str):
        if replaces_messages(manifest.config) and manifest.suspect is None:
            manifest = dataclasses.replace(manifest, suspect=await overwritten_subjects(js, manifest, before.data))
        await worker.call(put_back)
        return dataclasses.replace(result, manifest=manifest, torn=str(added))
    await worker.call(lambda: remove_path(directory))
    merged = await in_thread(lambda stop: _merged(stage, manifest.verified, stop))
    return dataclasses.replace(result, manifest=merged, bytes=result.bytes + added.bytes)


def _move(names: t.Iterable[str], source: str, target: str) -> None:
    for name in names:
        os.rename(os.path.join(source, name), os.path.join(target, name))


def _merged(stage: str, level: str, stop: t.Callable[[], bool]) -> Manifest:
    """Merge a backup in place, and check it as its snapshot was checked. Raises InvalidBackupError."""
    manifest = merge_in_place(stage, stop)
    inspect(stage, level, stop).require_valid()
    return manifest


# ------------------------------------------------------------
# Asks for the given-up messages of consumers where the messages of an increment cannot show them.
#
# That is so if a slower consumer still needs the same messages. Only a snapshot lists them, so a small stream gets one
# that is thrown away. The snapshots of a 2.15 cluster do not list them either.


async def with_given_up(
    js: JetStream, info: StreamInfo, records: t.Sequence[ConsumerRecord], stage: str, worker: Worker
) -> tuple[ConsumerRecord, ...]:
    """The records, with `given_up` where it is needed and can be had. `stage`: a directory for the snapshot."""
    unclear = _unclear(info, records)
    clustered = js.clustered or bool((info.cluster or {}).get("name"))
    if not unclear or info.bytes > _SMALL or (clustered and js.line_of(info).writes_v2):
        return tuple(records)
    path = _in_stage(stage, "consumers")
    try:
        async with fitted(js, info, Transfer()) as sizes:
            snapshot = await Receiver(js, info, sizes, worker).receive(path, consumers=True, health_check=False)
        await worker.call(snapshot.writer.finish)
        source_snapshot = await worker.call(lambda: open_snapshot(path, known=_SMALL))
    except (SnapshotError, FormatError, ApiError, PermissionDeniedError, RequestTimeoutError):
        return tuple(records)  # a restore names what is not known
    finally:
        await worker.call(lambda: remove_file(path))
    if clustered and source_snapshot.format == "V2":
        return tuple(records)  # the stream is on newer servers than this connection
    found = {one.name: sorted(given_up(one)) for one in source_snapshot.consumers if one.name in unclear}
    return tuple(dataclasses.replace(record, given_up=found.get(record.name)) for record in records)


def _unclear(info: StreamInfo, records: t.Sequence[ConsumerRecord]) -> set[str]:
    """The consumers that may have given up a message which another one still needs."""
    retention = info.config.get("retention", "limits")
    if retention == "limits" or not info.state.messages:
        return set()
    # The workers of a work queue share no subject.
    others = [one for one in records if retention == "interest" or one.config.get("sourcing")]
    slowest = min((int(one.position["stream_seq"]) for one in others), default=info.last_seq)
    return {
        one.name
        for one in records
        # With one delivery, servers do not count them.
        if (one.num_redelivered or one.config.get("max_deliver") == 1)
        and one.position["stream_seq"] > max(slowest, info.state.first_seq - 1)
    }


def _in_stage(stage: str, name: str) -> str:
    """The path for a file in `stage`. Most small increments never need that directory."""
    with contextlib.suppress(FileExistsError):
        make_directory(stage)
    return os.path.join(stage, name)


# ------------------------------------------------------------
# Writes the directory of a backup with one more increment.


def _ends_short(manifest: Manifest) -> bool:
    if manifest.chain is None:
        return True
    name = tails_of(manifest)[-1]
    return any(file.name == name and file.size - manifest.chain["last_at"] < _SHORT for file in manifest.files)


class IncrementWriter:
    """Writes an increment behind the backup `before` into the empty directory `stage`.

    Call `keeps`, or else `messages`, as often as needed, then `finish`. The calls may come from a thread.
    """

    def __init__(self, before: Backup, stage: str, previous: PreviousBackups) -> None:
        self._previous = previous
        self._before = before
        self._manifest = t.cast("Manifest", before.manifest)
        self._stage = stage
        self._new = os.path.join(stage, "new")
        self._kept: list[Message] = []
        self._room = _SHORT
        #: The file `new` and its writer, as soon as the increment is too long for the memory.
        self._disk: tuple[t.BinaryIO, TailWriter] | None = None
        #: The number of messages so far.
        self.count = 0

    @property
    def is_small(self) -> bool:
        """Whether `finish` has little to do, even if it has to copy every file."""
        return self._disk is None and sum(file.size for file in self._manifest.files) < _COPY

    def keeps(self, messages: t.Sequence[Message]) -> bool:
        """Take the next messages if the increment is still short enough for the memory. This touches no file."""
        if self._disk is not None:
            return False
        self._room -= sum(one.payload_size + len(one.header) + len(one.subject) for one in messages)
        if self._room < 0:
            return False
        self._kept += messages
        self.count += len(messages)
        return True

    def messages(self, messages: t.Sequence[Message]) -> None:
        """Write the next messages."""
        self._disk = self._disk or self._begin(create_file(_in_stage(self._stage, "new")))
        self._disk[1].messages(messages)
        self.count += len(messages)

    def _begin(self, file: t.BinaryIO) -> tuple[t.BinaryIO, TailWriter]:
        writer = TailWriter(file, compress=not self._previous.compresses)
        writer.messages(self._kept)
        return file, writer

    def abandon(self) -> None:
        """Remove what was written."""
        if self._disk is not None:
            self._disk[0].close()
        remove_file(self._new)

    def finish(self, moment: Moment, manifest: Manifest, delta: Ranges | None = None) -> tuple[Manifest, int]:
        """End the increment, and write the manifest. `manifest` describes the stream at `moment`.

        `delta`: the sequences deleted since the backup `before`, if they are known.

        Returns the finished manifest, and the size of the increment in bytes. Raises FormatError if an earlier
        increment is damaged, and OSError.
        """
        chain, stored = self._manifest.chain or _new_chain(self._manifest), moment
        # A chain begins with all deletions, because its snapshot may have been taken while the stream changed.
        if delta is not None and chain["moments"] and moment.gone.runs > max(delta.runs, FEW_RANGES):
            chain, stored = {**chain, "deltas": True}, dataclasses.replace(moment, gone=delta, delta=True)
        memory = io.BytesIO()
        file, writer = self._disk or self._begin(memory)
        position, size = writer.finish(stored), file.tell()
        increment = Increment(size, memory.getvalue(), self._new if self._disk else "")
        file.close()

        def describe(files: tuple[FileDigest, ...]) -> Manifest:
            last_at = position + files[-1].size - size
            return dataclasses.replace(
                manifest,
                files=files,
                chain={**chain, "moments": chain["moments"] + 1, "last_at": last_at, "time_ns": moment.time_ns},
                deleted=moment.gone.pairs if moment.state.num_deleted <= MOST_DELETED else None,
            )

        return self._previous.extend(self._before, increment, self._stage, describe), size


def _new_chain(base: Manifest) -> Json:
    """The chain behind a full backup. It keeps what only the manifest of that backup has."""
    chain: Json = {"after": base.state.last_seq, "since": base.since, "moments": 0}
    more = {
        "consumers": [one.dump() for one in base.consumers if not one.in_archive],
        "sources": [vars(one) for one in base.sources],
    }
    return {**chain, **{key: records for key, records in more.items() if records}}
