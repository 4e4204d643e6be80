# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Reads and writes the records of merges.

A record is first written into the safety backup, before applications get the merged stream. It counts unless that merge
is rolled back. Afterwards it is copied to the repository, where backups and runs on other hosts find it.
"""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import os
import time

from ..._backup.continuity import judge_live, logged_merges
from ..._base.notes import Note
from ..._base.threads import in_thread
from ..._nats.api import JetStream
from ..._nats.errors import NatsError
from ..._nats.model import StreamInfo, is_queue
from ..._repository.checks.backup import Backup
from ..._repository.checks.compare import state_of
from ..._repository.checks.evidence import restores_since
from ..._repository.errors import BackupError
from ..._repository.local import merge_log, safety
from ..._repository.local.merge_log import MergeRecord, Merges
from ..._repository.local.set_file import Vanished
from ..._repository.local.sets import LATEST
from ..._repository.local.vanished import unconfirmed
from ..._repository.manifest import Manifest, load_manifest
from ..._repository.repository import Repository
from ..._snapshot.ranges import Ranges
from ..._snapshot.removal import Rules
from ..._snapshot.states import CLOCKS_NS, time_ns
from ..._snapshot.verdict import Kind, Question
from ..._store.place import StoreError
from ..job import RestoreJob
from .resume import other_set, repository_of, set_of


def id_of(backup: Backup) -> str:
    """`backup_id`, also for a backup of the `nats` CLI."""
    return merge_log.backup_id(backup.manifest) if backup.manifest else f"{backup.up_to}-{backup.newest}-{backup.size}"


def target(js: JetStream, job: RestoreJob) -> str:
    return merge_log.target_of(js, job.replaced.session.account, job.name)


def _in_safety_backups(job: RestoreJob) -> list[MergeRecord]:
    notes = job.replaced.directory.notes(safety.ARRIVED, safety.REPLACED)
    return [record for note in notes for record in merge_log.of_backup(note.path).read()]


def _known_records(job: RestoreJob) -> list[MergeRecord]:
    return [*_log(job).read_if_possible(), *_in_safety_backups(job)]


def earlier_merges(js: JetStream, job: RestoreJob, info: StreamInfo) -> Merges:
    """The merges and rollbacks that made the live stream, newest first. Raises BackupError and UnreadableError."""
    own = target(js, job)
    rollbacks = [
        MergeRecord(own, time_ns(note.at), time_ns(note.created), int(note.lost.get("last_seq") or 0))
        for note in job.replaced.directory.notes(safety.PUT_BACK)
        if note.cluster == merge_log.place_of(js)
    ]
    merges = [one for one in (*_in_safety_backups(job), *rollbacks, *_log(job).read()) if not one.plain]
    return merge_log.in_effect(merges, own, state_of(info))


async def is_protected(job: RestoreJob) -> bool:
    """Whether the repository keeps the job's backup, because a later one found its messages missing."""
    repository = repository_of(job)
    gone = (await in_thread(lambda _stop: _losses(repository))).get(job.backup.stream) if repository else None
    return gone is not None and os.path.basename(set_of(job.backup)) in gone.sets


@functools.lru_cache(1)
def _losses(repository: Repository) -> dict[str, Vanished]:
    return unconfirmed(other_set(repository, LATEST))


async def hidden_loss(
    job: RestoreJob, info: StreamInfo, corrupt: Ranges, point_ns: int, *, renumbers: bool
) -> Manifest | None:
    """The stream's newest backup, if the merge hides that the stream `info` has lost messages of it.

    Renumbering fills their sequences, and dropping the `corrupt` messages looks like their ordinary removal. No later
    run could see that loss without a record. `point_ns`: as in the merge's own record.
    """
    repository = repository_of(job) if job.name == job.backup.stream and (renumbers or corrupt) else None
    if repository is None:
        return None

    def read(_stop: object) -> tuple[str, Manifest | None, Merges]:
        if latest := other_set(repository, LATEST, (job.name,)):
            with contextlib.suppress(BackupError):
                return (path := os.path.join(latest.path, job.name)), load_manifest(path), _known_records(job)
        return "", None, ()

    path, manifest, records = await in_thread(read)
    if manifest is None:
        return None
    intact = corrupt.between(manifest.state.first_seq, manifest.state.last_seq)
    is_own = (merge_log.backup_id(manifest), merge_log.point_of(manifest)) == (id_of(job.backup), point_ns)
    if intact.without(manifest.suspect.corrupt if manifest.suspect else Ranges()):
        return None if is_own and _is_complete(job) else manifest
    if is_own or not renumbers:
        return None
    always = (Question.END, Question.ABSENT)
    verdict = await judge_live(job.replaced.session, manifest, info, records, path=path, always=always)
    return manifest if verdict.protects else None


def as_partial_restore(merge: MergeRecord, backup: Manifest) -> MergeRecord:
    """The record of a `hidden_loss`: the merged stream has only a part of that backup."""
    own = MergeRecord(merge.target, merge.at + 1, merge.created, merge.last_seq, merge_log.backup_id(backup))
    return dataclasses.replace(
        own, recreated=True, plain=True, created=merge.created, started=merge.started, point=merge_log.point_of(backup)
    )


def kept_creation(job: RestoreJob, info: StreamInfo) -> bool:
    """Whether a stream with new messages has the creation time of its backup only because a restore has kept that."""
    manifest = job.backup.manifest
    if manifest is None or manifest.created != info.created or info.last_seq <= job.backup.up_to:
        return False
    merges = logged_merges(job.replaced.session, state_of(info), _log(job).read_if_possible())
    return any(one.backup == id_of(job.backup) and (one.complete_until or not one.plain) for one in merges)


def with_result(js: JetStream, record: MergeRecord, info: StreamInfo, began: float) -> MergeRecord:
    """The record with the stream `info` that a run has produced. `began`: when it started, on the monotonic clock."""
    now, created = time_ns(info.answered_at) or time.time_ns(), time_ns(info.created)
    started = now - int((time.monotonic() - began) * 1e9) - (CLOCKS_NS if js.clustered or js.linked else 0)
    return dataclasses.replace(record, at=max(now, created), created=created, started=started)


def with_source(job: RestoreJob, record: MergeRecord) -> MergeRecord:
    """The record with the job's backup set. If the stream is lost before its next backup, that protects the set."""
    rewound = 0 < (job.options.selection.until_ns or 0) < merge_log.point_of(job.backup.manifest)
    return dataclasses.replace(record, set=os.path.basename(set_of(job.backup)), rewound=rewound)


def _of_restore(job: RestoreJob, info: StreamInfo) -> MergeRecord:
    js, last = job.replaced.session.js, min(job.backup.up_to, info.last_seq)
    record = MergeRecord(target(js, job), 0, time_ns(info.created), last, id_of(job.backup), plain=True)
    return with_result(js, record, info, job.began)


async def note_restore(job: RestoreJob, *, replaced: bool) -> None:
    """Record a complete restore where the stream may not show it.

    A queue or a bucket can have replaced all restored messages by the next backup, and then looks recreated. An origin
    can have kept its creation time. A `replaced` stream can have got messages that its last backup lacks. A stream with
    gaps has the same counts after a merge and a purge. If the record cannot be written, the next backup cannot tell a
    restore from a loss, and new messages are a conflict.
    """
    backup = job.backup
    if not (backup.manifest and _is_complete(job)):
        return
    with contextlib.suppress(OSError, NatsError, StoreError):
        turns_over = is_queue(backup.config) or Rules.of(backup.config).max_msgs_per_subject > 0
        is_ambiguous = (replaced or state_of(backup.manifest).has_gaps) and set_of(backup)
        has_news = backup.state.messages and (turns_over or is_ambiguous)
        is_needed = job.name == backup.stream and (has_news or await is_protected(job))
        if not (is_needed or (backup.format == "V2" and job.name in job.target.sourced)):
            return
        info = await job.replaced.session.js.stream_info(job.name)
        if is_needed or info.created == backup.manifest.created:
            await _note_complete(job, info, replaced=replaced)


async def note_empty_merge(job: RestoreJob, info: StreamInfo, obsolete: int) -> bool:
    """Record that the stream `info` lacks nothing of the backup, if the next backup or check would doubt that.

    Returns whether it has added a record, or would in check mode.
    """
    manifest, session = job.backup.manifest, job.replaced.session
    if not (manifest and _is_complete(job) and job.name == job.backup.stream):
        return False
    with contextlib.suppress(OSError, NatsError, StoreError):
        records = await in_thread(lambda _stop: _known_records(job))
        logged = restores_since(state_of(manifest), id_of(job.backup), logged_merges(session, state_of(info), records))
        if any(one.complete and one.obsolete >= obsolete for one in logged):
            return False
        known = Kind.RECREATED if await is_protected(job) else None
        verdict = await judge_live(session, manifest, info, records, known=known, always=())
        # Only a repository keeps reporting a purge.
        if verdict.protects or (verdict.is_loss and obsolete and repository_of(job)):
            if not job.check:
                await _note_complete(job, info, obsolete)
            return True
    return False


def _is_complete(job: RestoreJob) -> bool:
    """A drill, which places no sources, restores into a sandbox."""
    return job.options.selection.everything and job.options.places_sources


async def _note_complete(job: RestoreJob, info: StreamInfo, obsolete: int = 0, *, replaced: bool = False) -> None:
    record = _of_restore(job, info)
    # A missing stream can be restored from one set after another, only to look at them.
    record = with_source(job, record) if replaced else record
    point = merge_log.point_of(job.backup.manifest)
    await _add(job, [dataclasses.replace(record, complete_until=record.at, obsolete=obsolete, point=point)])


async def note_partial_restore(job: RestoreJob, info: StreamInfo) -> list[Note]:
    """Protect the backup before the stream `info` opens. Otherwise, what was left out can look like a purge.

    A missing end is evident to the next backup, unless new messages have taken its sequences. So it needs no warning.
    """
    backup, advice = job.backup, _pin_advice(job)
    # A plain point-in-time restore discards the later messages on purpose.
    until = job.options.selection.until_seq or (job.options.on_conflict == "merge" and job.options.selection.until_ns)
    if not (advice or (until and info.last_seq < backup.up_to and job.name == backup.stream and set_of(backup))):
        return []
    try:
        # A killed run can have created the stream, at any time since the backup.
        await _add(job, [dataclasses.replace(_of_restore(job, info), recreated=True, started=backup.newest)])
    except (OSError, NatsError, StoreError) as exc:
        text = f"stream {job.name}: the partial restore is not recorded in the repository: {str(exc).rstrip('.')}."
        return [Note("merge_not_logged", text + advice, cause="partial", stream=job.name)] if advice else []
    return []


def _pin_advice(job: RestoreJob) -> str:
    """The remedy for a missing record, if the options leave messages of a backup set out."""
    partial = job.name == job.backup.stream and job.options.selection.is_partial
    name = os.path.basename(set_of(job.backup)) if partial else ""
    return name and f" Pin backup set {name}, or retention can delete the only copy of the messages that were left out."


def _log(job: RestoreJob) -> merge_log.MergeLog:
    repository = repository_of(job)
    return repository.merge_logs.of(job.backup.stream) if repository else merge_log.of_backup(job.backup.path)


async def _add(job: RestoreJob, records: Merges) -> None:
    repository = repository_of(job)
    # Another run can have extended the log since it was loaded.
    log = _log(job)._replace(records=repository.public_records) if repository else _log(job)
    await in_thread(lambda _stop: log.add(records))


async def publish(job: RestoreJob) -> list[Note]:
    """Copy the records of the safety backups to the repository. Returns a warning if it is read-only."""
    try:
        await _add(job, [one for one in _in_safety_backups(job) if one.backup == id_of(job.backup) or one.plain])
    except (OSError, NatsError, StoreError) as exc:
        directory = job.replaced.directory
        text = (
            f"stream {job.name}: the merge is recorded only in {directory.address(directory.directory)}, not in the "
            f"repository: {str(exc).rstrip('.')}. Use the same safety_path for later merges of this backup, or run "
            f"again with write access to the repository.{_pin_advice(job)}"
        )
        return [Note("merge_not_logged", text, stream=job.name)]
    return []
