# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Backs up one stream: carries out its plan, and commits the new backup."""

from __future__ import annotations

import dataclasses
import os
import typing as t

from .._base.directories import lacking_room, remove_path
from .._base.files import make_directories
from .._base.lookup import exists
from .._base.notes import Note
from .._base.progress import meter
from .._base.threads import Worker, in_thread
from .._base.turn import LITTLE, turn
from .._nats.api import JetStream
from .._nats.model import StreamInfo
from .._nats.release_lines import ServerText
from .._nats.session import Session
from .._nats.subjects import check_stream_name
from .._repository.checks.backup import inspect
from .._repository.checks.suspect import OVERWRITTEN
from .._repository.errors import (
    InvalidBackupError,
    SnapshotError,
    VerificationError,
)
from .._repository.local import merge_log
from .._repository.local.commit import Committer
from .._repository.local.directory import (
    Staging,
    check_directory_path,
    os_errors,
)
from .._repository.local.previous import DIRECTORIES
from .._repository.local.stream_directory import directory_of
from .._repository.manifest import Manifest
from .._repository.results import StreamResult
from .._repository.writer import PreviousBackups
from .options import BackupOptions, check_sizes
from .plan import Cause, Full, Incremental, Reason, Target, Unchanged, expected_size, is_too_long, most_new, plan_backup
from .preflight import (
    Source,
    check_memory,
    clock_notes,
    lacks_snapshots,
    release_line_notes,
)
from .slots import Slot, no_slot

_ATTEMPTS = 4


async def backup_stream(
    session: Session, stream: str, path: str, options: BackupOptions, *, check: bool
) -> StreamResult:
    """Back up one stream into `path`; with `check`, say what would happen. Raises on failure."""
    check_stream_name(stream)
    check_directory_path(path)
    check_sizes(session.js, options)
    info = await session.js.stream_info(stream)
    if not options.reads_memory:
        check_memory(session.js, info)
    notes = (*release_line_notes(session.js, [info], options.critical), *clock_notes([info]))
    if check:
        result = await predict_backup(session, info, Target(path, merge_log.of_backup(path)), options)
        return dataclasses.replace(result, warnings=(*result.warnings, *notes))
    # Refuse a wrong directory before the lock is created beside it.
    DIRECTORIES.inspect(path, stream, "none", force=options.force, write=False)
    meter.plan([info.bytes])
    with meter.stream(stream, info.bytes), Staging(path) as staging, Worker() as writer, Worker() as publisher:
        result = await transfer_if_changed(
            session, info, Target(path, merge_log.of_backup(path)), options, staging, writer
        )
        if result.changed:
            await Committer(staging, publisher).commit(os.path.join(staging.stage, stream), path)
        return dataclasses.replace(result, warnings=(*result.warnings, *notes))


async def predict_backup(session: Session, info: StreamInfo, target: Target, options: BackupOptions) -> StreamResult:
    """What a backup of the stream would do. Writes nothing."""
    plan = await plan_backup(session, info, target, options, write=False)
    if isinstance(plan, Unchanged):
        return StreamResult(info.name, "unchanged", target.path, plan.manifest, warnings=plan.notes)
    size = expected_size(plan.source, plan.base) if isinstance(plan, Incremental) else info.bytes
    result = StreamResult(info.name, "would_transfer", bytes=size, reason=str(plan.reason), warnings=plan.source.notes)
    return _finished(result, plan.source, target)


async def transfer_if_changed(
    session: Session,
    info: StreamInfo,
    target: Target,
    options: BackupOptions,
    staging: Staging,
    writer: Worker,
    slot: Slot | None = None,
) -> StreamResult:
    """Plan a backup and stage it. The caller commits it. `slot`: held during a full backup."""
    with os_errors(target.path):
        plan = await plan_backup(session, info, target, options, write=True)
        if isinstance(plan, Unchanged):
            return StreamResult(info.name, "unchanged", target.path, plan.manifest, warnings=plan.notes)
        if isinstance(plan, Incremental):
            # Finding the deletions of a stream takes memory for each of its sequences.
            if expected_size(plan.source, plan.base) + info.state.num_deleted * 8 > LITTLE:
                await turn.wait()
            increment = await _increment(session, plan, target.previous, options, staging, writer)
            if isinstance(increment, StreamResult):
                return _finished(dataclasses.replace(increment, reason=str(plan.reason)), plan.source, target)
            plan = Full(plan.source, plan.reason, increment)
        if info.bytes > LITTLE:
            await turn.wait()
        async with slot or no_slot():
            result = await _full(session, plan, options, staging, writer)
            unlisted = result.manifest and result.manifest.deleted is None and result.manifest.state.num_deleted
            if unlisted and options.mode != "full" and not target.previous.can_merge:
                from .deletions import cache_snapshot  # noqa: PLC0415  as in _increment

                await cache_snapshot(directory_of(staging.stage, info.name), options)
            return _finished(result, plan.source, target)


def _finished(result: StreamResult, source: Source, target: Target) -> StreamResult:
    """The result, with a warning if its backup is suspect."""
    result = dataclasses.replace(result, path=target.path, unproven=result.unproven or source.hidden_by)
    if result.manifest is None or result.manifest.suspect is None:
        return result
    note = result.manifest.suspect.sentence(result.stream)
    if result.torn and note.cause == OVERWRITTEN:
        note = note.reworded(f"{note} The new values could not be added: {result.torn.rstrip('.')}.")
    return dataclasses.replace(result, warnings=(*result.warnings, note))


async def _full(session: Session, plan: Full, options: BackupOptions, staging: Staging, writer: Worker) -> StreamResult:
    unread = isinstance(plan.instead, Note) and plan.instead.kind == "increment_failed"
    if (plan.reason.cause is Cause.SUSPECT or unread) and options.verify != "none":
        # A quick check of the new backup would miss a corrupt message. To an increment, it looks like a deleted one.
        options = dataclasses.replace(options, verify="full")
    for left in range(_ATTEMPTS - 1, -1, -1):
        try:
            result = await session.run(lambda js: _transfer(js, plan.source, options, staging, writer))
            break
        except (SnapshotError, VerificationError) as exc:
            # Somebody deleted a consumer while the server was reading it.
            if ServerText.STORE_CLOSED not in exc.message or not left:
                raise
    if isinstance(plan.instead, Note) and plan.instead.cause == "stream_changed" and plan.source.looks_continued:
        # Messages have returned, and can make up for purged ones in the counts that the verdict had.
        result = dataclasses.replace(result, unproven="merge")
    if options.mode == "full":
        return dataclasses.replace(result, reason=str(plan.reason))
    suspicion = result.manifest.suspect if result.manifest else None
    if unread and suspicion and suspicion.kind in ("missing", "damaged"):
        why = "the server cannot read some messages"
        plan = dataclasses.replace(plan, instead=t.cast("Note", plan.instead).reworded(why))
    result = result if plan.first else _with_full_reason(result, plan.reason, plan.instead)
    return dataclasses.replace(result, reason=f"{plan.reason}. Took a full backup: {plan.instead}")


def _with_full_reason(result: StreamResult, why: Reason, full: str) -> StreamResult:
    """The result of a full backup in place of an increment. `why` and `full`: as in `why_full`, and its answer."""
    reason = (full if why.cause is Cause.CHANGED else str(why)).rstrip(".")
    text = f"stream {result.stream}: fell back to a full backup: {reason}."
    notes = (Note(full.kind, text, cause=full.cause, stream=result.stream),) if isinstance(full, Note) else ()
    return dataclasses.replace(result, full_reason=reason, warnings=(*result.warnings, *notes))


async def _increment(
    session: Session,
    plan: Incremental,
    previous: PreviousBackups,
    options: BackupOptions,
    staging: Staging,
    writer: Worker,
) -> StreamResult | str:
    """Back up what is new, and merge a long chain. Returns why a full backup is needed instead, if it is."""
    # A run without increments would spend a tenth of its start on these.
    from .._repository.local.merge import Wanted, merge, merge_in_place  # noqa: PLC0415
    from .increment import take_increment  # noqa: PLC0415
    from .tail.cache import DeletionCache  # noqa: PLC0415
    from .tail.model import Limits  # noqa: PLC0415

    cache, limits = options.deletions or DeletionCache(), Limits(new=most_new(plan.source.info, options, previous))
    source = dataclasses.replace(plan.source, unchanged_until=options.unchanged_until)

    def is_due(manifest: Manifest | None, more: int) -> bool:
        merges = previous.can_merge and options.chain_max > 0
        long = merges and manifest is not None and is_too_long(manifest, options, previous, more=more)
        return long and not lacking_room(staging.stage, source.info.bytes)  # a long chain is better than none

    async def take(js: JetStream) -> StreamResult | str:
        stage = await _cleared(source, staging, writer)
        if not (options.seamless and is_due(plan.base.manifest, 1)):
            return await take_increment(
                js, source, plan.base, stage, writer, options.config, limits, previous, options.pool, cache
            )
        # Merging afterwards would drop the history between the last two recovery points.
        make_directories(merged := os.path.join(stage, "merged"))
        await in_thread(lambda stop: merge(Wanted(plan.base.path), merged, stop))
        result = await take_increment(js, source, inspect(merged, "none"), stage, writer, options.config, cache=cache)
        await writer.call(lambda: remove_path(merged))
        return result

    try:
        result = await session.run(take)
        if isinstance(result, str) or options.seamless or not is_due(result.manifest, 0):
            return result
        directory = directory_of(staging.stage, source.info.name)
        return dataclasses.replace(result, manifest=await in_thread(lambda stop: merge_in_place(directory, stop)))
    except InvalidBackupError as exc:
        # Increments do not read what they follow, so the damage can be old. A full backup ends it.
        return Note(
            "continuity_broken",
            f"the incremental backups cannot be consolidated: {exc.message}",
            cause="increment_damaged",
            stream=source.info.name,
        )


async def _cleared(source: Source, staging: Staging, writer: Worker) -> str:
    """The path of a stream's staging directory, which does not exist."""
    directory = directory_of(staging.stage, source.info.name)
    if exists(directory):
        # An attempt before the connection was lost created it, and the writer's thread may still write there.
        await writer.call(lambda: remove_path(directory))
    return directory


async def _transfer(
    js: JetStream, source: Source, options: BackupOptions, staging: Staging, writer: Worker
) -> StreamResult:
    # A run that finds no change would spend a tenth of its start on these.
    from .full import transfer  # noqa: PLC0415
    from .positions import torn_stream  # noqa: PLC0415

    await _cleared(source, staging, writer)
    stage = staging.make(source.info.name)
    if lacks_snapshots(js, source.info):
        from .increment import from_messages  # noqa: PLC0415  as in _increment

        return await from_messages(js, source, options.config, stage, writer)
    result = await transfer(js, source, options, stage, writer)
    if result.manifest and (info := await torn_stream(js, source, result.manifest)):
        from .increment import at_one_moment  # noqa: PLC0415  as in _increment

        return await at_one_moment(js, dataclasses.replace(source, info=info), result, options.config, stage, writer)
    return result
