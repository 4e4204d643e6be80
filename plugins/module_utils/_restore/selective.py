# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Restores a part of a backup. It writes the selected messages into a temporary archive, and restores that."""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import threading
import time
import typing as t

from .._archive.errors import ArchiveError
from .._archive.rewrite.stream_meta import StreamMeta
from .._files.room import lacking_room, temporary_place
from .._files.writing import scratch_file
from .._nats.api import JetStream
from .._nats.release_lines import Line
from .._repository.chain import chained, lies_between, open_backup, selection_in
from .._repository.checks.inspect import Backup
from .._repository.errors import InvalidBackupError, RestoreError
from .._repository.open_data import lasting_path, open_data
from .._repository.results import RestoreResult
from .before.preflight import check_storage, supported_config
from .delivery import notes_on_doubts
from .nothing_restored import require_selected
from .plan import RestoreOptions, Target, make_plan, wanted_config
from .selected_part import notes_on_consumers, notes_on_moment, selected_backup, summary
from .stream import restore_stream
from .transfer import Slot

if t.TYPE_CHECKING:
    from .._archive.reader import Archive
    from .._archive.rewrite.cut import Rewritten
    from .._archive.tail.chain import ChainArchive
    from .live.safety_backup import ReplacedStream

_HEADROOM = 16 * 1024 * 1024


def why_rewrite(js: JetStream, backup: Backup, options: RestoreOptions) -> str:
    """Why the archive has to be rewritten; empty if it can be sent unchanged, or if rewriting would not help.

    Raises RestoreError if the options select a part, and this server version cannot restore it.
    """
    config = wanted_config(backup, options)
    in_memory = config.get("storage") == "memory"
    if not options.selection.everything:
        check_storage(config, js)
        return "a part is wanted"
    if options.edit:
        return "its messages are edited"
    if chained(backup):
        check_storage(config, js)
        return "the backup has increments"
    if not js.line.writes_v2:
        if in_memory:
            return ""
        if backup.format == "V2":
            return "this server version reads only V1"
        if _index_version(backup) > js.line.index_version:
            return "this server version cannot read its index, and would bring deleted messages back"
    if backup.format == "V1" and (in_memory or config["name"] != backup.stream):
        return "a V1 archive cannot be renamed or moved to memory"
    return ""


def _index_version(backup: Backup) -> int:
    if backup.report is not None:
        return backup.report.index_version
    return Line.of(str(backup.manifest.server.get("version"))).index_version if backup.manifest else 0


def _meta(js: JetStream, backup: Backup, options: RestoreOptions) -> StreamMeta | None:
    """The stream for a V1 archive; C(None) if this server version reads V2."""
    if js.line.writes_v2:
        return None
    config, _notes = supported_config(wanted_config(backup, options), (), js, drop=True)
    same = options.selection.everything and config["name"] == backup.stream
    return StreamMeta(config, backup.manifest.created if same and backup.manifest else "")


async def restore_selected(
    js: JetStream,
    backup: Backup,
    options: RestoreOptions,
    target: Target,
    slot: Slot,
    *,
    check: bool,
    replaced: ReplacedStream | None = None,
    may_be_empty: bool = False,
) -> RestoreResult:
    """L(restore_stream) for the part that the options select. Check mode reads everything and writes nothing.

    Without C(may_be_empty), options that select no message are refused.
    """
    if not why_rewrite(js, backup, options):
        return await restore_stream(js, backup, options, target, slot, check=check, replaced=replaced)
    if await _is_restored(js, backup, options, target):
        result = await restore_stream(js, backup, options, target, slot, check=True)
        if result.status == "unchanged":
            return result
    stop = threading.Event()
    loop = asyncio.get_running_loop()
    meta = _meta(js, backup, options)
    with _scratch(backup, options, check=check) as file:
        work = loop.run_in_executor(None, _rewritten, backup, options, meta, file, stop.is_set)
        try:
            archive, rewritten = await asyncio.shield(work)
        except asyncio.CancelledError:
            # The thread still writes to the file until it has stopped.
            stop.set()
            await asyncio.wait({work})
            raise
        if not may_be_empty:
            require_selected(backup.stream, options.selection, summary(archive, rewritten))
        derived = selected_backup(backup, archive, options.selection, rewritten, _path_of(file) if file else "")
        result = await restore_stream(js, derived, options, target, slot, check=check, replaced=replaced)
    lies = (
        lies_between(t.cast("ChainArchive", archive), backup.manifest) if backup.manifest and chained(backup) else None
    )
    selected = {**summary(archive, rewritten), **({"moment": lies} if lies else {})}
    return dataclasses.replace(
        result,
        selected=None if options.selection.everything and chained(backup) else selected,
        warnings=(
            *result.warnings,
            *notes_on_moment(result.stream, lies),
            *notes_on_consumers(result.stream, rewritten),
            *notes_on_doubts(result.stream, rewritten.consumers if result.changed else ()),
        ),
    )


async def _is_restored(js: JetStream, backup: Backup, options: RestoreOptions, target: Target) -> bool:
    """Whether the whole backup is in the stream already. Then nothing has to be converted."""
    if chained(backup) or not options.selection.everything:
        return False
    plan = await make_plan(js, backup, dataclasses.replace(options, preflight=False), target)
    return not plan.changes


@contextlib.contextmanager
def _scratch(backup: Backup, options: RestoreOptions, *, check: bool) -> t.Iterator[t.Any]:
    """A temporary file that the system removes even if this process is killed; C(None) in check mode."""
    if check:
        yield None
        return
    place = options.temp_path or temporary_place()
    need = int(backup.state.get("bytes") or 0) + _HEADROOM
    try:
        lacking = lacking_room(place, need)
        if lacking:
            raise RestoreError(
                f"stream {backup.stream}: a part of it cannot be selected: {lacking} Set temp_path to a directory with"
                " more room.",
                error="no_space",
            )
        file = scratch_file(place, "natsops-")
    except OSError as exc:
        raise RestoreError(
            f"temp_path {place} cannot be used: {exc.strerror or exc}. Set it to a writable directory.",
            error="path_not_writable",
        ) from exc
    with file:
        yield file


def _path_of(file: t.Any) -> str:
    # On Linux, an open file can be opened again there, even if it was renamed or deleted.
    return file.name if isinstance(file.name, str) else f"/proc/self/fd/{file.fileno()}"


def _rewritten(
    backup: Backup, options: RestoreOptions, meta: StreamMeta | None, file: t.Any, stop: t.Callable[[], bool]
) -> tuple[Archive, Rewritten]:
    with open_data(backup) as descriptor:
        return _rewritten_from(lasting_path(descriptor, backup.data), backup, options, meta, file, stop)


def _rewritten_from(
    data: str,
    backup: Backup,
    options: RestoreOptions,
    meta: StreamMeta | None,
    file: t.Any,
    stop: t.Callable[[], bool],
) -> tuple[Archive, Rewritten]:
    # Imported here because they load slowly, and few restores need them.
    from .._archive.reader import open_archive  # noqa: PLC0415
    from .._archive.rewrite.cut import rewrite  # noqa: PLC0415
    from .._repository.consumer_states import whole_archive  # noqa: PLC0415

    try:
        archive: Archive
        if chained(backup):
            archive = open_backup(backup, data, options.selection.until_ns, stop)
        else:
            archive = open_archive(data, stop, backup.known_bytes)
        if not archive.knows_deleted:
            raise RestoreError(
                f"The backup {backup.path} has no index, so it is unknown which of its messages were deleted. Restore"
                " the whole stream under its own name. Servers then rebuild the index.",
                error="index_unreadable",
            )
        archive = whole_archive(archive, backup, stop)
        archive = options.edit(archive) if options.edit else archive
        selection = selection_in(archive, options.selection)
        return archive, rewrite(archive, selection, options.consumers_ahead, file, time.time_ns(), stop, meta)
    except ArchiveError as exc:
        raise InvalidBackupError(
            f"The backup {backup.path} is damaged: {exc.error} ({exc.place}): {exc.message}. Nothing was restored. Use"
            " another backup."
        ) from exc
    except OSError as exc:
        raise RestoreError(
            f"stream {backup.stream}: the selected part could not be written: {exc.strerror or exc}. Set temp_path to a"
            " directory with more space.",
            error="no_space",
        ) from exc
