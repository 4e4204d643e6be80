# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Plans the backup of one stream: unchanged, incremental or full."""

from __future__ import annotations

import dataclasses
import enum
import sys
import typing as t

from .._base.lookup import exists
from .._base.notes import Note
from .._base.text import count
from .._base.threads import in_thread
from .._base.times import SECOND, format_ns, parse_ns
from .._nats.api import JetStream
from .._nats.model import StreamInfo
from .._nats.normal import stream_changes
from .._nats.session import Session
from .._nats.unfinished import application_config, fence_notes, fence_of
from .._repository.checks.backup import Backup
from .._repository.checks.compare import consumers_back, state_of, unchanged_since
from .._repository.checks.records import last_check, last_drill, why_suspect, with_known_damage
from .._repository.errors import (
    BackupError,
    NewerBackupError,
)
from .._repository.local import merge_log
from .._repository.local.directory import (
    TAILS,
)
from .._repository.local.previous import DIRECTORIES
from .._repository.local.vanished import purge_note
from .._repository.manifest import Manifest
from .._repository.writer import PreviousBackups
from .._snapshot.states import time_ns
from .._snapshot.verdict import NEED_BACKUP, Kind, Question
from .continuity import judge_live, logged_merges
from .options import BackupOptions
from .preflight import (
    Source,
    is_incomplete,
    read_stream,
    restore_unfinished,
)

#: The mode in which a repository goes on as it began: `auto` if its newest set has increments, else `full`.
AS_BEFORE = "as_before"
#: The `chain_max` of a chain that ends only by its size.
UNLIMITED = sys.maxsize
#: Smaller increments do not end a chain: each end costs a backup set or a short gap. Long or old chains end earlier.
LARGE, _SMALL = 64 << 20, 1 << 20
_OLD = 86_400 * SECOND
#: With increments larger than this share of the stream, a full backup is better.
MOST_SHARE = 0.5
# A message takes as long as so many bytes of payload: in a snapshot, and in an incremental backup.
_SNAPSHOT_OVERHEAD, _READ_OVERHEAD = 1300, 3500
# So many messages are read within a second, which is not worth the space of a full backup.
_QUICK = 50_000


class Cause(enum.Enum):
    """Why a stream needs a new backup. The values are its words."""

    FORCED = "force is set"
    NO_BACKUP = "there is no backup yet"
    NO_MANIFEST = "the previous backup has no manifest, so changes cannot be detected"
    DAMAGED = "the previous backup is damaged ({})"
    SUSPECT = "the previous backup is suspect: {}"
    CHANGED = "the stream has changed"


@dataclasses.dataclass(frozen=True)
class Reason:
    """A cause, with what was found."""

    cause: Cause
    detail: str = ""

    def __str__(self) -> str:
        return self.cause.value.format(self.detail)


@dataclasses.dataclass(frozen=True)
class Unchanged:
    """The previous backup is current."""

    manifest: Manifest
    notes: tuple[Note, ...]


@dataclasses.dataclass(frozen=True)
class Incremental:
    """Only the changes since the backup `base` are transferred."""

    source: Source
    reason: Reason
    base: Backup


@dataclasses.dataclass(frozen=True)
class Full:
    """A snapshot is transferred. `instead`: why an incremental backup is not. `first`: there is no previous backup."""

    source: Source
    reason: Reason
    instead: str
    first: bool = False


Plan = t.Union[Unchanged, Incremental, Full]


@dataclasses.dataclass(frozen=True)
class Target:
    """Where the previous backup of a stream is, if there is one. `glanced`: what `glance` found there."""

    path: str
    log: merge_log.MergeLog
    previous: PreviousBackups = DIRECTORIES
    glanced: Manifest | None = None


def only_glances(options: BackupOptions) -> bool:
    """Whether the data of earlier backups is not read.

    An increment costs little, and reading a large backup each time would cost more. Drills and checks read it.
    """
    return options.mode == "incremental" and options.verify == "quick" and not options.force


async def glances(
    previous: PreviousBackups, directories: dict[str, str], options: BackupOptions
) -> dict[str, Manifest | None]:
    """`glance` at the backups of these streams. One job for all: a thread for each takes longer than the reading."""
    if options.verify != "quick" or options.force:
        return {}
    digests = not only_glances(options)
    return await in_thread(
        lambda _stop: {name: previous.glance(path, name, digests=digests) for name, path in directories.items()}
    )


async def plan_backup(
    session: Session, info: StreamInfo, target: Target, options: BackupOptions, *, write: bool
) -> Plan:
    """Compare a stream with its previous backup. `write`: a full check of that backup may be recorded."""
    if options.config is None and is_incomplete(info):
        raise restore_unfinished(info.name)

    async def read(js: JetStream) -> Source:
        found = await read_stream(js, info, session.account, consumers=options.consumers, positions=options.positions)
        fence = fence_of(options.config or info.config, (one.config for one in found.consumers or ()))
        # Only safety backups name a configuration, and their runs know of the fence.
        notes = () if options.config else fence_notes(info.name, fence)
        return dataclasses.replace(found, fence=fence, notes=(*found.notes, *notes))

    source: Source | None = None
    if target.glanced is not None and not options.renew:
        source = await session.run(read)
        if _is_current(target.glanced, source) and not info.state.num_deleted:
            return Unchanged(target.glanced, source.notes)
    base = await _inspect(target, info.name, options, write=write)
    if options.replaces:
        refuse_newer_backup(base)
    if source is None:
        source = await session.run(read)
    manifest = base.manifest if base else None
    reason = why_transfer(base, source, force=options.force, retries=not options.seamless)
    if reason is None and (
        options.renew or source.unlisted or (manifest and _was_merged(session, manifest, source, target))
    ):
        reason = Reason(Cause.CHANGED)
    if reason is None:
        return await _with_same_counts(session, t.cast("Backup", base), source, target, options, write=write)
    if manifest is not None:
        source = await _compared(session, source, manifest, target, options)
    instead = why_full(source, base, reason, options, target.previous)
    instead = instead or ("its consumers cannot be listed" if source.unlisted else "")
    if instead or base is None:
        if manifest and not (options.replaces or source.merged) and _is_current(manifest, source):
            source = dataclasses.replace(source, unchanged_since=format_ns(manifest.recovery_ns))
        return Full(source, reason, instead, first=base is None)
    return Incremental(source, reason, base)


def _is_current(manifest: Manifest, source: Source) -> bool:
    same_fence = manifest.fence == source.fence
    return same_fence and not source.unlisted and unchanged_since(manifest, source.info, source.consumers)


def _was_merged(session: Session, manifest: Manifest, source: Source, target: Target) -> bool:
    """For a stream with the counts of its backup. A merge can have filled as many gaps as a purge has made since."""
    records = target.log.read_if_listed() if manifest.state.num_deleted else ()
    merges = logged_merges(session, state_of(source.info), records) if records else ()
    return any(one.at > manifest.recovery_ns and not one.plain for one in merges)


async def _with_same_counts(
    session: Session, base: Backup, source: Source, target: Target, options: BackupOptions, *, write: bool
) -> Unchanged | Full:
    """The plan for a stream that looks unchanged. It is not if other messages are deleted than in its backup."""
    info, manifest = source.info, t.cast("Manifest", base.manifest)
    if info.state.num_deleted:
        from .deletions import hidden_change  # noqa: PLC0415  it loads slowly

        if why := await session.run(lambda js: hidden_change(js, info, base, target.previous, options, write=write)):
            note = Note("continuity_broken", why, cause="stream_changed", stream=info.name)
            return Full(await _compared(session, source, manifest, target, options), Reason(Cause.CHANGED), note)
    doubts = (manifest.suspect.sentence(info.name),) if manifest.suspect else ()
    return Unchanged(manifest, (*source.notes, *doubts))


async def _inspect(target: Target, stream: str, options: BackupOptions, *, write: bool) -> Backup | None:
    path, previous = target.path, target.previous
    level = "none" if only_glances(options) else options.verify
    found = previous.described(path, target.glanced) if target.glanced is not None and level == "none" else None
    if found is not None or not exists(path):
        return found
    # In a thread of its own: in the writer's, a large backup would hold up the chunks of other streams.
    return await in_thread(
        lambda stop: previous.inspect(path, stream, level, force=options.force, write=write, stop=stop)
    )


async def _compared(
    session: Session, source: Source, before: Manifest, target: Target, options: BackupOptions
) -> Source:
    """The stream, with warnings about what it has lost since its backup `before`.

    Raises BackupError if the new backup would replace the only copy of lost messages.
    """
    info, name = source.info, source.info.name
    # A continuous backup lists the logs only once, and most merges change the creation time.
    records = target.log.read_if_listed() if before.created == info.created else target.log.read_if_possible()
    guards = options.replaces and not options.force
    # An incremental backup checks the end by itself, and the run does that for a set after the transfer. Continuous
    # backups leave purges to the timeline: listing a large bucket takes longer than an interval.
    always = [*([Question.END] if guards else ()), *(() if options.is_interval else NEED_BACKUP)]
    verdict = await judge_live(
        session,
        before,
        info,
        records,
        consumers=source.consumers,
        path=target.path,
        always=always,
        for_purges=not options.is_interval,
    )
    if verdict.protects and guards:
        what, has = "was rolled back or recreated", "no longer has"
        if not verdict.is_certain:
            what, has = "was recreated or restored", "may have lost"
        raise BackupError(
            f"Stream {name} {what}: backup {target.path} contains messages up to sequence {before.state.last_seq} "
            f"that the stream {has}. The backup was kept. Restore it, or back up to another directory. To overwrite "
            "it and accept the loss, set force.",
            error="stream_went_back",
        )
    is_purged = verdict.kind is Kind.PURGED and verdict.is_loss and (verdict.may_mask_loss or not options.is_interval)
    purged = (purge_note(name, verdict),) if is_purged else ()
    unproven = verdict.kind is Kind.UNKNOWN or verdict.reverted
    source = dataclasses.replace(source, merged=verdict.merged, unproven=unproven, notes=(*source.notes, *purged))
    if not verdict.is_loss:
        continued = not (verdict.replaced or verdict.is_broken)
        source = dataclasses.replace(source, hidden_by=verdict.hidden_by, looks_continued=continued)
    if verdict.merged or verdict.is_certain:
        return source  # a merge has said which consumers get messages again
    if not info.state.messages or parse_ns(info.state.first_ts) > max(
        time_ns(before.state.last_ts), parse_ns(before.finished_at)
    ):
        return source  # it has no message that a consumer could get again
    back = consumers_back(before.consumers, source.consumers or ())
    if back and verdict.replaced and any(one.at > before.recovery_ns for one in records):
        return source  # the restore has said so
    notes = [
        Note(
            "consumer_went_back",
            f"stream {name}: consumer {consumer} was rolled back from ack floor {was} to {floor}. Messages are "
            "redelivered. If that is unintended, restore its position from the previous backup with restore_consumers.",
            stream=name,
            consumer=consumer,
            sequences=(floor + 1, was),
        )
        for consumer, was, floor in back
    ]
    return dataclasses.replace(source, notes=(*source.notes, *notes))


def refuse_newer_backup(backup: Backup | None) -> None:
    """Raise NewerBackupError for a backup of a newer version, which must not be replaced as a damaged one."""
    for problem in backup.problems if backup else ():
        if problem.id == NewerBackupError.error:
            raise NewerBackupError(problem.message)


def why_transfer(backup: Backup | None, source: Source, *, force: bool, retries: bool) -> Reason | None:
    """Why the stream has to be transferred; None if its backup is good and the stream has not changed since.

    `retries`: also repeat a backup whose manifest already says that it is suspect.
    """
    if force:
        return Reason(Cause.FORCED)
    if backup is None:
        return Reason(Cause.NO_BACKUP)
    if backup.manifest is None:
        return Reason(Cause.NO_MANIFEST)
    if not (checked := with_known_damage(backup, last_check(backup))).valid:
        return Reason(Cause.DAMAGED, checked.problems[0].message)
    drilled = last_drill(backup)
    if drilled is not None and drilled.damage:
        # A drill also finds damage that no check of the files finds. The new backup has no drill: this happens once.
        return Reason(Cause.SUSPECT, drilled.damage)
    suspect = backup.manifest.suspect
    doubt = why_suspect(backup, last_check(backup))
    if doubt and (suspect is None or (suspect.retry and retries)):
        return Reason(Cause.SUSPECT, doubt)
    return None if _is_current(backup.manifest, source) else Reason(Cause.CHANGED)


def why_full(
    source: Source, before: Backup | None, why: Reason, options: BackupOptions, previous: PreviousBackups
) -> str:
    """Why a stream is transferred completely; empty if an increment is possible, and worth it.

    `why`: why it needs a new backup at all. The mode `incremental` takes an increment wherever that is possible,
    `auto` only where it is cheaper.
    """
    manifest = before.manifest if before else None
    if options.mode == "full":
        return "mode is full"
    if manifest is None or why.cause is not Cause.CHANGED:
        return "an incremental backup requires a usable previous backup"
    if manifest.suspect is not None and not options.seamless:
        return "the previous backup may be missing messages"
    if source.merged:
        return "a backup was merged into the stream"
    if source.unproven:
        return "nothing proves that the stream continues its last backup"
    if manifest.with_consumers != (source.consumers is not None):
        return "the consumers option has changed since the previous backup"
    # An increment would list the lost time as restorable, but deletions and configuration changes have no timestamps.
    if options.after_loss and not _has_only_grown(source, manifest):
        return "the last recovery point is lost or damaged"
    # A full backup leaves a gap after the last increment, unless it follows at once. A continuous backup sees to that.
    waits = options.seamless and not (options.renew or previous.can_merge) and previous.can_extend(manifest)
    if manifest.chain and not waits and ends_chain(manifest, options, previous):
        return f"the backup chain already has {count(manifest.chain['moments'], 'incremental backup')}"
    if options.mode == "incremental" or options.seamless:
        return ""
    info = source.info
    if info.bytes < previous.small_stream:
        return "the stream is small"
    # Most new sequences of a bucket or a queue may be deleted again. The reader counts exactly.
    old = min(manifest.state.messages, max(manifest.state.last_seq - max(info.state.first_seq, 1) + 1, 0))
    if (new := info.state.messages - old) > MOST_SHARE * info.state.messages:
        return "more than half of its messages are new"
    return f"a snapshot is cheaper than reading {new:,} new messages" if new > most_new(info, options, previous) else ""


def most_new(info: StreamInfo, options: BackupOptions, previous: PreviousBackups) -> float:
    """The number of new messages above which a full backup is taken because it is cheaper."""
    if options.mode != "auto" or options.seamless:
        return float("inf")
    messages = info.state.messages
    size = info.bytes / max(messages, 1)
    as_fast = messages * MOST_SHARE * (size + _SNAPSHOT_OVERHEAD) / (size + _READ_OVERHEAD)
    # In an object store, the upload costs more than the reading.
    return min(MOST_SHARE * messages, max(as_fast, _QUICK) if previous.can_merge else messages)


def ends_chain(manifest: Manifest, options: BackupOptions, previous: PreviousBackups) -> bool:
    """Whether a chain is due for a full backup."""
    if manifest.chain is None:
        return False
    if previous.can_merge:
        unmerged = not options.chain_max and manifest.chain["moments"] >= previous.long_chain
        return unmerged and is_too_long(manifest, options, previous)
    is_full = previous.is_scattered(manifest) or not previous.can_extend(manifest)
    return is_full or is_too_long(manifest, options, previous, more=1)


def is_too_long(manifest: Manifest, options: BackupOptions, previous: PreviousBackups, *, more: int = 0) -> bool:
    """Whether the increments of a backup, and so many `more`, exceed `chain_max` or `chain_bytes`.

    Without `chain_bytes`, they may cost a restore as much as the full backup before them.
    """
    if (chain := manifest.chain) is None:
        return False
    if chain["moments"] + more > (options.chain_max or UNLIMITED) * options.chain_share:
        return True
    tails = [file for file in manifest.files if file.name in TAILS]
    if options.chain_bytes:
        return sum(file.size for file in tails) > options.chain_bytes * options.chain_share
    extra = sum(map(previous.restore_cost, tails))
    full = sum(file.size for file in manifest.files if file.name not in TAILS)
    if manifest.state.first_seq > chain["after"] and manifest.state.bytes < full:
        # The stream has shrunk, and has no message of the full backup left.
        extra, full = extra + full, manifest.state.bytes
    is_long = chain["moments"] >= previous.long_chain or manifest.recovery_ns - parse_ns(chain["since"]) > _OLD
    return extra > max(full, _SMALL if is_long else LARGE) * options.chain_share


def expected_size(source: Source, before: Backup) -> int:
    """About how many bytes of messages came into a stream since its backup."""
    new = _new(source, t.cast("Manifest", before.manifest))
    messages = max(1, source.info.state.messages)
    return source.info.bytes * max(0, min(new, messages)) // messages


def _has_only_grown(source: Source, before: Manifest) -> bool:
    added = source.info.state.messages - before.state.messages
    return added == _new(source, before) and not stream_changes(application_config(source.info.config), before.config)


def _new(source: Source, before: Manifest) -> int:
    """How many sequences came into a stream since its backup."""
    return source.info.state.last_seq - before.state.last_seq
