# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Makes a backup of its own from the part that the options select: a temporary snapshot, a manifest, consumers."""

from __future__ import annotations

import contextlib
import dataclasses
import os
import time
import typing as t

from .._base.directories import lacking_room, temporary_directory
from .._base.files import DATA, UnreadableError, file_size, scratch_file
from .._base.notes import Note
from .._base.threads import to_its_end
from .._nats.api import JetStream
from .._nats.model import Json
from .._nats.release_lines import Line
from .._repository.checks.backup import Backup
from .._repository.checks.records import with_known_corruption
from .._repository.errors import InvalidBackupError, RestoreError
from .._repository.local.chain import chained, lies_between, manifest_of, omissions, open_messages, selection_in, summed
from .._repository.local.messages import differences, require_readable
from .._repository.local.open_data import lasting_path, open_data, require_digest
from .._repository.manifest import ConsumerRecord, up_to
from .._repository.results import RestoreResult
from .._snapshot.errors import FormatError
from .._snapshot.report import ERROR, PROBLEMS, SnapshotConsumer, SnapshotReport
from .._snapshot.rewrite.stream_meta import StreamMeta
from .delivery import notes_on_doubts
from .errors import require_selected
from .job import RestoreJob
from .model import RestoreOptions, wanted_config
from .preflight.checks import check_storage, supported_config
from .recovery_point import complete_until
from .renamed_bucket import Renaming, renaming_of, require_fit

if t.TYPE_CHECKING:
    from .._snapshot.increments.chain import ChainSnapshot
    from .._snapshot.reader import Snapshot
    from .._snapshot.rewrite.cut import Rewritten
    from .._snapshot.rewrite.selection import Selection

_HEADROOM = 16 * 1024 * 1024


def why_rewrite(js: JetStream, backup: Backup, options: RestoreOptions) -> str:
    """Why the snapshot has to be rewritten; empty if it can be sent unchanged, or if rewriting would not help.

    Raises RestoreError if the options select a part, and this server version cannot restore it.
    """
    config = wanted_config(backup, options)
    in_memory = config.get("storage") == "memory"
    if not options.selection.everything:
        check_storage(config, js)
        return "only part of the backup is selected"
    if options.edit or _renaming(backup.config, options):
        return "its messages are edited"
    if chained(backup):
        check_storage(config, js)
        return "the backup chain includes incremental backups"
    if options.rewrite_as:
        return "the unmodified snapshot exceeds the limits, or is too slow to load"
    if not accepts_v2(js, backup, options):
        if in_memory:
            return ""
        if backup.format == "V2":
            return "this server version reads only V1"
        if _index_version(backup) > js.line.index_version:
            return "this server version cannot read the index and would restore deleted messages"
    if _would_lose_block(backup):
        return "the server would drop intact messages together with a corrupt one"
    if _has_early_index(backup):
        return "the index may be stale, so the server could restore deleted messages"
    if backup.format == "V1" and (in_memory or config["name"] != backup.stream):
        return "a V1 snapshot cannot be renamed or restored to memory storage"
    return ""


def accepts_v2(js: JetStream, backup: Backup, options: RestoreOptions) -> bool:
    """Whether the snapshot may be sent as V2.

    Where a server that nobody can see may be older, V1 is sent, unless that is impossible for this stream or this host.
    """
    if not js.line.writes_v2 or options.rewrite_as == "V1":
        return False
    if wanted_config(backup, options).get("storage") == "memory":
        return True
    if options.reports_expiry and backup.config.get("allow_msg_ttl") and options.config.get("allow_msg_ttl") is False:
        return False  # from V2, servers drop the messages past their Nats-TTL in any case
    if js.line.certain:
        return True
    try:
        return bool(lacking_room(options.temp_path or temporary_directory(), backup.known_bytes + _HEADROOM))
    except OSError:
        return True


def _renaming(config: Json, options: RestoreOptions) -> Renaming | None:
    return renaming_of(config, options.stream, options.config)


def _index_version(backup: Backup) -> int:
    if backup.report is not None:
        return backup.report.index_version
    return Line.of(str(backup.manifest.server.get("version"))).index_version if backup.manifest else 0


def _would_lose_block(backup: Backup) -> bool:
    """Whether the snapshot has a corrupt record, which costs a server intact messages too.

    An index rebuild drops the rest of its block, and a per-subject limit removes later messages in its place.
    """
    found = None if backup.derived else with_known_corruption(backup).suspicion
    return found is not None and found.kind == "damaged"


def _has_early_index(backup: Backup) -> bool:
    if backup.derived:
        return False
    if backup.report is not None:
        return backup.report.early_index
    return backup.manifest is not None and Line.of(str(backup.manifest.server.get("version"))).writes_early_index


def _meta(js: JetStream, backup: Backup, options: RestoreOptions) -> StreamMeta | None:
    """The stream for a V1 snapshot; `None` if V2 is written."""
    if accepts_v2(js, backup, options):
        return None
    config, _notes = supported_config(wanted_config(backup, options), (), js, drop=True)
    same = options.selection.everything and config["name"] == backup.stream
    created = options.created or (backup.manifest.created if same and backup.manifest else "")
    return StreamMeta(config, created, js.line.loads_compressed_blocks)


@dataclasses.dataclass(frozen=True)
class Part:
    """The selected part of a job's backup. `backup`: this part as a backup of its own."""

    job: RestoreJob
    backup: Backup
    archive: Snapshot
    rewritten: Rewritten

    def described_in(self, result: RestoreResult) -> RestoreResult:
        """The result of its restore, with what was selected, and the warnings about that."""
        whole, rewritten = self.job.backup, self.rewritten
        lies = None
        if whole.manifest and chained(whole):
            lies = lies_between(t.cast("ChainSnapshot", self.archive), whole.manifest)
        selected = {**summary(self.archive, rewritten), **({"moment": lies} if lies else {})}
        return dataclasses.replace(
            result,
            selected=None if self.job.options.selection.everything and chained(whole) else selected,
            unmatched=rewritten.unmatched,
            recovery_point=complete_until(t.cast("ChainSnapshot", self.archive), lies) if lies else "",
            warnings=(
                *result.warnings,
                *(
                    Note(
                        "deleted_messages_back",
                        f"stream {result.stream}: {one.message}. {PROBLEMS[one.id]}",
                        cause=one.id,
                        stream=result.stream,
                    )
                    for one in differences(whole, self.archive, rewritten.state)
                    if one.severity != ERROR
                ),
                *notes_on_moment(result.stream, lies),
                *notes_on_consumers(result.stream, rewritten),
                *notes_on_doubts(result.stream, rewritten.consumers if result.changed else ()),
            ),
        )


@contextlib.asynccontextmanager
async def selected_part(js: JetStream, job: RestoreJob) -> t.AsyncIterator[Part]:
    """Write what the options select into a temporary file. Check mode reads everything and writes nothing."""
    backup, selection = job.backup, job.options.selection
    meta = _meta(js, backup, job.options)
    await require_digest(backup)
    with scratch(job, backup.known_bytes) as file:
        snapshot, rewritten = await to_its_end(lambda stop: _rewritten(job, meta, file, stop))
        if not job.may_be_empty:
            require_selected(backup.stream, selection, summary(snapshot, rewritten))
        renaming = _renaming(_config_at(backup, snapshot), job.options)
        chosen = renaming.selection(selection) if renaming else selection
        derived = selected_backup(backup, snapshot, chosen, rewritten, path_of(file) if file else "")
        if renaming:
            require_fit(backup, rewritten.state, wanted_config(derived, job.options))
            derived = renaming.records(derived)
        yield Part(job, derived, snapshot, rewritten)


def scratch(job: RestoreJob, size: int) -> t.ContextManager[t.Any]:
    """A temporary file that the system removes even if this process is killed; `None` in check mode."""
    if job.check:
        return contextlib.nullcontext()
    try:
        return _scratch_in(job.options.temp_path or temporary_directory(), job.backup.stream, size + _HEADROOM)
    except RestoreError:
        if not job.rolls_back:
            raise
        # The stream is deleted, so any space is welcome. This run could write its safety backup there.
        return _scratch_in(os.path.dirname(job.backup.path), job.backup.stream, size)


def _scratch_in(directory: str, stream: str, size: int) -> t.ContextManager[t.Any]:
    try:
        lacking = lacking_room(directory, size)
        if lacking:
            raise RestoreError(
                f"Cannot rewrite the snapshot of stream {stream}: {lacking} Set temp_path to a directory with more "
                "free space.",
                error="no_space",
            )
        return contextlib.closing(scratch_file(directory, "natsops-"))
    except OSError as exc:
        raise RestoreError(
            f"Cannot write temporary files to {directory}: {exc.strerror or exc}. Set temp_path to a writable "
            "directory.",
            error="path_not_writable",
        ) from exc


def path_of(file: t.Any) -> str:
    """A path of a file from `scratch`."""
    # On Linux, an open file can be opened again there, even if it was renamed or deleted.
    return file.name if isinstance(file.name, str) else f"/proc/self/fd/{file.fileno()}"


def _rewritten(
    job: RestoreJob, meta: StreamMeta | None, file: t.Any, stop: t.Callable[[], bool]
) -> tuple[Snapshot, Rewritten]:
    with open_data(job.backup) as descriptor:
        return _rewritten_from(lasting_path(descriptor, job.backup.data), job, meta, file, stop)


def _rewritten_from(
    data: str, job: RestoreJob, meta: StreamMeta | None, file: t.Any, stop: t.Callable[[], bool]
) -> tuple[Snapshot, Rewritten]:
    # Imported here because they load slowly, and few restores need them.
    from .._repository.local.consumer_states import whole_snapshot  # noqa: PLC0415
    from .._snapshot.rewrite.cut import rewrite  # noqa: PLC0415

    backup, options = job.backup, job.options
    try:
        snapshot = open_messages(backup, data, options.selection.until_ns, stop)
        # Without an index, the server would bring back the same deleted messages.
        if snapshot.knows_deleted or not (options.selection.everything and _would_lose_block(backup)):
            require_readable(backup, snapshot)
        snapshot = whole_snapshot(snapshot, backup, stop)
        snapshot = options.edit(snapshot) if options.edit else snapshot
        selection = selection_in(snapshot, options.selection)
        renaming = _renaming(_config_at(backup, snapshot), options)
        if renaming:
            snapshot, selection = renaming.snapshot(snapshot), renaming.selection(selection)
        written = rewrite(snapshot, selection, options.consumers_ahead, file, time.time_ns(), stop, meta)
        return snapshot, renaming.in_old_terms(written, options.selection) if renaming else written
    except FormatError as exc:
        raise InvalidBackupError(
            f"Backup {backup.address} is damaged: {exc.error} ({exc.place}): {exc.message}. Nothing was restored. Use "
            "another backup."
        ) from exc
    except UnreadableError:
        raise
    except OSError as exc:
        raise RestoreError(
            f"Cannot write the temporary snapshot of stream {backup.stream}: {exc.strerror or exc}. Set temp_path to "
            "a directory with more free space.",
            error="no_space",
        ) from exc


# ------------------------------------------------------------
# Describes the selected part of a backup as a backup of its own: its state, its manifest and its consumers.


def selected_backup(
    backup: Backup, snapshot: Snapshot, selection: Selection, rewritten: Rewritten, data: str
) -> Backup:
    """A backup of only the selected part. `data`: its temporary snapshot; empty if none was written."""
    largest = rewritten.largest
    report = SnapshotReport(
        rewritten.format,
        0,
        "",
        0,
        state=rewritten.state,
        consumers=tuple(SnapshotConsumer(one.name, one.config, summed(one.state)) for one in rewritten.consumers),
        content={"largest": largest[0], "largest_seq": largest[1]} if largest else None,
    )
    return dataclasses.replace(
        backup.suspected(omissions(backup, snapshot)),
        config=_config_at(backup, snapshot),
        state=rewritten.state,
        manifest=manifest_of(backup.manifest, snapshot, rewritten) if backup.manifest else None,
        data=data or backup.data,
        size=file_size(data or backup.data, DATA),
        unwritten=None if data else (backup, selection, snapshot.edit),
        report=report,
        derived=True,
        fitted=backup.fitted if backup.manifest else _with_absent(snapshot, rewritten),
        copied=backup.copied
        if backup.manifest and (selection.everything or not backup.copied)
        else up_to(backup.copied, rewritten.copied, rewritten.state.last_seq),
    )


def _config_at(backup: Backup, snapshot: Snapshot) -> Json:
    """With increments, the configuration may be that of an earlier moment."""
    return snapshot.config or backup.config if chained(backup) else backup.config


def _with_absent(snapshot: Snapshot, rewritten: Rewritten) -> tuple[ConsumerRecord, ...] | None:
    """All consumers if the new snapshot lacks some of them, so that they are created after the restore."""
    there = {*(one.name for one in rewritten.consumers), *rewritten.left_out}
    absent = [one for one in snapshot.consumers if one.name not in there]
    if not absent:
        return None
    archived = (*rewritten.consumers, *absent)
    records = [ConsumerRecord.archived(one.name, one.config, summed(one.state)) for one in archived]
    return tuple(dataclasses.replace(record, in_archive=record.name in there) for record in records)


def summary(snapshot: Snapshot, rewritten: Rewritten) -> Json:
    """What was selected, for results."""
    return {
        "messages": rewritten.state.messages,
        "first_seq": rewritten.state.first_seq,
        "last_seq": rewritten.state.last_seq,
        "of_messages": snapshot.state.messages,
        "converted": rewritten.format != snapshot.format,
        "consumers_moved": list(rewritten.moved),
        "consumers_left_out": list(rewritten.left_out),
    }


def notes_on_moment(stream: str, lies: Json | None) -> list[Note]:
    """A warning if the wanted moment lies between two increments. `lies`: as from chain.lies_between."""
    if lies is None or lies["exact"]:
        return []
    since, until = lies["from"], lies["to"]
    return [
        Note(
            "moment_between",
            f"stream {stream}: the recovery point is between the incremental backups of {since} and {until}. Messages "
            "deleted or acknowledged in that interval may or may not be restored. The configuration and consumers "
            "come from the earlier backup. A limit comes from the later backup if the messages show that it had "
            "already changed.",
            cause="increments",
            stream=stream,
        )
    ]


def notes_on_consumers(stream: str, rewritten: Rewritten) -> list[Note]:
    """Warnings about consumers that were ahead of the selected part."""
    last, notes = rewritten.state.last_seq, []
    for name in rewritten.moved:
        text = f"consumer {stream} > {name} was rewound to sequence {last}, where the restored stream ends."
        notes.append(Note("consumer_changed", text, cause="ahead_of_end", stream=stream, consumer=name))
    for name in rewritten.left_out:
        text = (
            f"consumer {stream} > {name} was not restored: it is past sequence {last}, where the restored stream ends."
        )
        notes.append(Note("consumer_missing", text, cause="ahead_of_end", stream=stream, consumer=name))
    return notes
