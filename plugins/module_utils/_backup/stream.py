# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Backs up one stream: look at it, decide whether it has changed, transfer it, and commit the new backup."""

from __future__ import annotations

import dataclasses
import os

from .._files.progress import meter
from .._files.room import lacking_room
from .._files.trees import remove_path
from .._nats.api import JetStream
from .._nats.errors import OptionsError
from .._nats.model import StreamInfo
from .._nats.release_lines import ServerText
from .._nats.session import Session
from .._nats.subjects import check_stream_name
from .._repository.checks.compare import consumers_back, unchanged_since, went_back
from .._repository.checks.glance import glance
from .._repository.checks.inspect import Backup
from .._repository.commit import Committer
from .._repository.directory import Workplace, check_directory_path, os_errors
from .._repository.errors import BackupError, InvalidBackupError, PathError, SnapshotError, VerificationError
from .._repository.manifest import Manifest
from .._repository.results import StreamResult
from .._repository.stream_directory import place_of
from .._repository.writer import Worker, in_thread
from .._text.note import Note
from .look import Source, check_memory, lacks_snapshots, look_at_stream, release_line_notes
from .mode import expected_size, needs_merge, why_full, with_full_reason
from .previous import Cause, Reason, check_previous, notes_of, refuse_newer_backup, why_transfer
from .transfer import BackupOptions, transfer

_ATTEMPTS = 4


def check_sizes(js: JetStream, options: BackupOptions) -> None:
    """Refuse a chunk_size or window_size that the server cannot handle. Raises OptionsError."""
    size, window = options.transfer.chunk_size, options.transfer.window_size
    if size and not 1024 <= size <= 1 << 20:
        raise OptionsError(f"chunk_size {size} is not between 1024 and 1048576 bytes.")
    most = js.connection.server_max_payload
    if size > most:
        raise OptionsError(
            f"chunk_size {size} is larger than the server's max_payload of {most} bytes. Choose a smaller one.",
            error="chunk_too_large",
        )
    least = size or 1024
    if not least <= window <= 32 << 20:
        raise OptionsError(f"window_size {window} is not between chunk_size ({least}) and 33554432 bytes.")


async def backup_stream(
    session: Session, stream: str, path: str, options: BackupOptions, *, check: bool
) -> StreamResult:
    """Back up one stream into C(path); with C(check), say what would happen. Raises on failure."""
    check_stream_name(stream)
    check_directory_path(path)
    check_sizes(session.js, options)
    info = await session.js.stream_info(stream)
    if not options.reads_memory:
        check_memory(session.js, info)
    notes = release_line_notes(session.js, [info], options.critical)
    if check:
        result = await predict_backup(session, info, path, options)
        return dataclasses.replace(result, warnings=(*result.warnings, *notes))
    # Refuse a wrong directory before the lock is created beside it.
    check_previous(path, stream, "none", force=options.force, write=False)
    meter.plan([info.bytes])
    with meter.stream(stream, info.bytes), Workplace(path) as workplace, Worker() as writer, Worker() as publisher:
        result = await transfer_if_changed(session, info, path, options, workplace, writer)
        if result.changed:
            await Committer(workplace, publisher).commit(os.path.join(workplace.stage, stream), path)
        return dataclasses.replace(result, warnings=(*result.warnings, *notes))


def only_glances(options: BackupOptions) -> bool:
    """Whether the data of earlier backups is not read.

    An increment costs little, and reading a large backup each time would cost more. Drills and checks read it.
    """
    return options.mode == "incremental" and options.verify == "quick" and not options.force


async def glances(places: dict[str, str], options: BackupOptions) -> dict[str, Manifest | None]:
    """L(glance) at the backups of these streams. One job for all: a thread for each takes longer than the reading."""
    if options.verify != "quick" or options.force:
        return {}
    digests = not only_glances(options)
    return await in_thread(lambda _stop: {name: glance(place, name, digests=digests) for name, place in places.items()})


async def _decide(
    session: Session,
    info: StreamInfo,
    path: str,
    options: BackupOptions,
    *,
    write: bool,
    known: Manifest | None = None,
) -> tuple[Source, Backup | None, StreamResult | Reason]:
    """Look at the stream and at its backup in C(path). C(write): the result of a full check may be saved beside it.

    C(known): what L(glance) found.

    Returns the stream, its earlier backup, and the result if that is current, otherwise why a new one is needed.
    """
    source: Source | None = None
    if known is not None:
        source = await session.run(lambda js: look_at_stream(js, info, session.account, consumers=options.consumers))
        if unchanged_since(known, info, source.consumers):
            return source, None, StreamResult(info.name, "unchanged", path, known, warnings=source.notes)
    # In a thread of its own: in the writer's, a large backup would hold up the chunks of other streams.
    level = "none" if only_glances(options) else options.verify
    previous = None
    if os.path.lexists(path):  # noqa: ASYNC240  a thread costs far more than this look
        previous = await in_thread(
            lambda stop: check_previous(path, info.name, level, force=options.force, write=write, stop=stop)
        )
    if options.replaces:
        refuse_newer_backup(previous)
    if source is None:
        source = await session.run(lambda js: look_at_stream(js, info, session.account, consumers=options.consumers))
    why = why_transfer(previous, source, force=options.force)
    if previous is not None and previous.manifest is not None and why:
        source = _compared(source, previous.manifest, path, options)
    elif previous is None and known is not None:  # the earlier backup is at a place
        source, why = _compared(source, known, path, options), Reason(Cause.CHANGED)
    if why or previous is None:
        return source, previous, why or Reason(Cause.NO_BACKUP)
    notes = notes_of(source, previous)
    return source, previous, StreamResult(info.name, "unchanged", path, previous.manifest, warnings=notes)


def _compared(source: Source, before: Manifest, path: str, options: BackupOptions) -> Source:
    """The stream, with warnings about consumers that went back since its backup C(before).

    Raises BackupError if the new backup would replace messages that the stream no longer has.
    """
    name = source.info.name
    if went_back(before, source.info.state):
        if options.replaces and not options.force:
            raise BackupError(
                f"stream {name} went back: its backup {path} has messages that it no longer has, up to sequence"
                f" {before.state['last_seq']}. The backup is kept. Restore it, or back up into another directory. If"
                " nobody needs its messages, set force.",
                error="stream_went_back",
            )
        return source
    back = consumers_back(before.consumers, source.consumers or ())
    notes = [Note("consumer_went_back", f"stream {name}: {text}. It gets messages again.") for text in back]
    return dataclasses.replace(source, notes=(*source.notes, *notes))


async def predict_backup(
    session: Session, info: StreamInfo, path: str, options: BackupOptions, known: Manifest | None = None
) -> StreamResult:
    """What a backup of the stream would do. Writes nothing. C(known): as in L(transfer_if_changed)."""
    source, previous, why = await _decide(session, info, path, options, write=False, known=known)
    if isinstance(why, StreamResult):
        return why
    size = info.bytes
    if previous is not None and not why_full(source, previous, why, options.mode):
        size = expected_size(source, previous)
    return StreamResult(info.name, "would_transfer", path, bytes=size, reason=str(why), warnings=source.notes)


async def transfer_if_changed(
    session: Session,
    info: StreamInfo,
    path: str,
    options: BackupOptions,
    workplace: Workplace,
    writer: Worker,
    known: Manifest | None = None,
) -> StreamResult:
    """Transfer a stream that has changed into the workplace's hidden directory. The caller commits it.

    C(known): what L(glance) found.
    """
    with os_errors(path):
        source, previous, why = await _decide(session, info, path, options, write=True, known=known)
        if isinstance(why, StreamResult):
            return why
        full = why_full(source, previous, why, options.mode)
        if previous is not None and not full:
            increment = await _increment(session, source, previous, options, workplace, writer)
            if isinstance(increment, StreamResult):
                return dataclasses.replace(increment, path=path, reason=str(why))
            full = increment
        if why.cause is Cause.SUSPECT and options.verify != "none":
            # A full check found the damage. A quick check of the new backup would miss it.
            options = dataclasses.replace(options, verify="full")
        for left in range(_ATTEMPTS - 1, -1, -1):
            try:
                result = await session.run(lambda js: _transfer(js, source, options, workplace, writer))
                break
            except (SnapshotError, VerificationError) as exc:
                # Somebody deleted a consumer while the server was reading it.
                if ServerText.STORE_CLOSED not in exc.message or not left:
                    raise
    if options.mode == "full":
        return dataclasses.replace(result, path=path, reason=str(why))
    result = with_full_reason(result, why, full) if previous else result
    return dataclasses.replace(result, path=path, reason=f"{why}. All messages were transferred: {full}")


async def _increment(
    session: Session,
    source: Source,
    previous: Backup,
    options: BackupOptions,
    workplace: Workplace,
    writer: Worker,
) -> StreamResult | str:
    """Back up what is new, and merge a long chain. Returns why a full backup is needed instead, if it is."""
    # A run without increments would spend a tenth of its start on these.
    from .._repository.merge import merge_in_place  # noqa: PLC0415
    from .increment import take_increment  # noqa: PLC0415

    async def take(js: JetStream) -> StreamResult | str:
        return await take_increment(js, source, previous, await _make(source, workplace, writer), writer)

    result = await session.run(take)
    if isinstance(result, str) or result.manifest is None:
        return result
    if not needs_merge(result.manifest, options.chain_max, options.chain_bytes):
        return result
    place = place_of(workplace.stage, source.info.name)
    if lacking_room(place, source.info.bytes):
        return result  # a long chain is better than none
    try:
        return dataclasses.replace(result, manifest=await in_thread(lambda stop: merge_in_place(place, stop)))
    except InvalidBackupError as exc:
        # Increments do not read what they follow, so the damage can be old. A full backup ends it.
        return Note("continuity_broken", f"its increments cannot be merged: {exc.message}")


async def _make(source: Source, workplace: Workplace, writer: Worker) -> str:
    """Make the empty directory of a stream in the workplace."""
    place = place_of(workplace.stage, source.info.name)
    try:
        workplace.make(source.info.name)
    except PathError:
        # An attempt before the connection was lost created it, and the writer's thread may still write there.
        await writer.call(lambda: remove_path(place))
        workplace.make(source.info.name)
    return place


async def _transfer(
    js: JetStream, source: Source, options: BackupOptions, workplace: Workplace, writer: Worker
) -> StreamResult:
    stage = await _make(source, workplace, writer)
    if lacks_snapshots(js, source.info):
        from .from_messages import from_messages  # noqa: PLC0415  as in _increment

        return await from_messages(js, source, options.config, stage, writer)
    return await transfer(js, source, options, stage, writer)
