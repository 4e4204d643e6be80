# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Backs up one stream: look at it, decide whether it has changed, transfer it, and commit the new backup."""

from __future__ import annotations

import dataclasses
import enum
import os
import stat
import typing as t

from .._base.directories import lacking_room, remove_path
from .._base.files import DATA, file_size
from .._base.lookup import exists, names_in
from .._base.notes import Note
from .._base.progress import meter
from .._base.threads import Worker, in_thread
from .._base.times import ZERO, parse_ns
from .._nats.api import JetStream
from .._nats.model import StreamInfo
from .._nats.release_lines import ServerText
from .._nats.session import Session
from .._nats.subjects import check_stream_name
from .._repository.checks import compare
from .._repository.checks.backup import Backup, inspect, survey
from .._repository.checks.compare import consumers_back, unchanged_since, went_back
from .._repository.checks.records import last_check, last_drill, save_check, why_suspect
from .._repository.errors import (
    BackupError,
    InvalidBackupError,
    NewerBackupError,
    PathError,
    SnapshotError,
    VerificationError,
)
from .._repository.local.commit import Committer
from .._repository.local.directory import (
    BACKUP_JSON,
    BASE_JSON,
    DATA_V1,
    DATA_V2,
    MANIFEST,
    STREAM_FILES,
    Staging,
    check_directory_path,
    os_errors,
)
from .._repository.local.stream_directory import directory_of, foreign_entries
from .._repository.manifest import Manifest, digest_of, load_manifest, tails_of
from .._repository.results import StreamResult
from .continuity import logged_since, merged_since
from .options import BackupOptions, check_sizes
from .preflight import (
    Source,
    check_memory,
    is_incomplete,
    lacks_snapshots,
    read_stream,
    release_line_notes,
    restore_unfinished,
)
from .slots import Slot, no_slot

_ATTEMPTS = 4
#: The mode in which a repository goes on as it began: `auto` if its newest set has increments, else `full`.
AS_BEFORE = "as_before"
#: A snapshot of a smaller stream costs no more than an increment.
SMALL = 1 << 20
#: Smaller increments are not merged because of their size.
LARGE = 64 << 20
#: With more increments than this, or with increments larger than this share of the stream, a full backup is better.
MOST_MOMENTS = 10_000
MOST_SHARE = 0.5
_SMALL = 256 * 1024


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
    notes = release_line_notes(session.js, [info], options.critical)
    if check:
        result = await predict_backup(session, info, path, options)
        return dataclasses.replace(result, warnings=(*result.warnings, *notes))
    # Refuse a wrong directory before the lock is created beside it.
    check_previous(path, stream, "none", force=options.force, write=False)
    meter.plan([info.bytes])
    with meter.stream(stream, info.bytes), Staging(path) as staging, Worker() as writer, Worker() as publisher:
        result = await transfer_if_changed(session, info, path, options, staging, writer)
        if result.changed:
            await Committer(staging, publisher).commit(os.path.join(staging.stage, stream), path)
        return dataclasses.replace(result, warnings=(*result.warnings, *notes))


def only_glances(options: BackupOptions) -> bool:
    """Whether the data of earlier backups is not read.

    An increment costs little, and reading a large backup each time would cost more. Drills and checks read it.
    """
    return options.mode == "incremental" and options.verify == "quick" and not options.force


async def glances(directories: dict[str, str], options: BackupOptions) -> dict[str, Manifest | None]:
    """`glance` at the backups of these streams. One job for all: a thread for each takes longer than the reading."""
    if options.verify != "quick" or options.force:
        return {}
    digests = not only_glances(options)
    return await in_thread(
        lambda _stop: {name: glance(directory, name, digests=digests) for name, directory in directories.items()}
    )


async def _decide(
    session: Session,
    info: StreamInfo,
    path: str,
    options: BackupOptions,
    *,
    write: bool,
    known: Manifest | None = None,
) -> tuple[Source, Backup | None, StreamResult | Reason]:
    """Look at the stream and at its backup in `path`. `write`: the result of a full check may be saved beside it.

    `known`: what `glance` found.

    Returns the stream, its earlier backup, and the result if that is current, otherwise why a new one is needed.
    """
    if options.config is None and is_incomplete(info):
        raise restore_unfinished(info.name)

    async def read(js: JetStream) -> Source:
        return await read_stream(js, info, session.account, consumers=options.consumers, positions=options.positions)

    source: Source | None = None
    if known is not None:
        source = await session.run(read)
        if unchanged_since(known, source.info, source.consumers):
            return source, None, StreamResult(info.name, "unchanged", path, known, warnings=source.notes)
    # In a thread of its own: in the writer's, a large backup would hold up the chunks of other streams.
    level = "none" if only_glances(options) else options.verify
    previous = described(path, known) if known is not None and level == "none" else None
    if previous is None and exists(path):
        previous = await in_thread(
            lambda stop: check_previous(path, info.name, level, force=options.force, write=write, stop=stop)
        )
    if options.replaces:
        refuse_newer_backup(previous)
    if source is None:
        source = await session.run(read)
    why = why_transfer(previous, source, force=options.force)
    if previous is not None and previous.manifest is not None and why:
        source = await _compared(session, source, previous.manifest, path, options)
    elif previous is None and known is not None:  # the earlier backup is at a place
        source, why = await _compared(session, source, known, path, options), Reason(Cause.CHANGED)
    if why or previous is None:
        return source, previous, why or Reason(Cause.NO_BACKUP)
    notes = notes_of(source, previous)
    return source, previous, StreamResult(info.name, "unchanged", path, previous.manifest, warnings=notes)


async def _compared(session: Session, source: Source, before: Manifest, path: str, options: BackupOptions) -> Source:
    """The stream, with warnings about consumers that went back since its backup `before`.

    Raises BackupError if the new backup would replace messages that the stream no longer has.
    """
    name = source.info.name
    if await merged_since(session, before, source.info, path):
        return dataclasses.replace(source, merged=True)  # the merge has said which consumers get messages again
    if went_back(before, source.info.state, source.info.config):
        if options.replaces and not options.force:
            raise BackupError(
                f"stream {name} went back: its backup {path} has messages that it no longer has, up to sequence"
                f" {before.state.last_seq}. The backup is kept. Restore it, or back up into another directory. If"
                " nobody needs its messages, set force.",
                error="stream_went_back",
            )
        return source
    state = source.info.state
    if not state.messages or parse_ns(state.first_ts) > max(
        parse_ns(before.state.last_ts or ZERO), parse_ns(before.finished_at)
    ):
        return source  # it has no message that a consumer could get again
    back = consumers_back(before.consumers, source.consumers or ())
    if back and logged_since(session, before, source.info, path):
        return source  # a merge that kept the stream's creation time
    notes = [
        Note(
            "consumer_went_back",
            f"stream {name}: consumer {consumer} went back: it had acknowledged up to {was}, now {floor}. It gets"
            " messages again.",
            stream=name,
            consumer=consumer,
            sequences=(floor + 1, was),
        )
        for consumer, was, floor in back
    ]
    return dataclasses.replace(source, notes=(*source.notes, *notes))


async def predict_backup(
    session: Session, info: StreamInfo, path: str, options: BackupOptions, known: Manifest | None = None
) -> StreamResult:
    """What a backup of the stream would do. Writes nothing. `known`: as in `transfer_if_changed`."""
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
    staging: Staging,
    writer: Worker,
    known: Manifest | None = None,
    slot: Slot | None = None,
) -> StreamResult:
    """Transfer a stream that has changed into the workplace's hidden directory. The caller commits it.

    `known`: what `glance` found. `slot`: held during a full backup.
    """
    with os_errors(path):
        source, previous, why = await _decide(session, info, path, options, write=True, known=known)
        if isinstance(why, StreamResult):
            return why
        full = why_full(source, previous, why, options.mode)
        if previous is not None and not full:
            increment = await _increment(session, source, previous, options, staging, writer)
            if isinstance(increment, StreamResult):
                return dataclasses.replace(increment, path=path, reason=str(why))
            full = increment
        if why.cause is Cause.SUSPECT and options.verify != "none":
            # A full check found the damage. A quick check of the new backup would miss it.
            options = dataclasses.replace(options, verify="full")
        for left in range(_ATTEMPTS - 1, -1, -1):
            try:
                async with slot or no_slot():
                    result = await session.run(lambda js: _transfer(js, source, options, staging, writer))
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
    staging: Staging,
    writer: Worker,
) -> StreamResult | str:
    """Back up what is new, and merge a long chain. Returns why a full backup is needed instead, if it is."""
    # A run without increments would spend a tenth of its start on these.
    from .._repository.local.merge import merge_in_place  # noqa: PLC0415
    from .increment import take_increment  # noqa: PLC0415

    async def take(js: JetStream) -> StreamResult | str:
        return await take_increment(js, source, previous, await _make(source, staging, writer), writer, options.config)

    result = await session.run(take)
    if isinstance(result, str) or result.manifest is None:
        return result
    if not needs_merge(result.manifest, options.chain_max, options.chain_bytes):
        return result
    directory = directory_of(staging.stage, source.info.name)
    if lacking_room(directory, source.info.bytes):
        return result  # a long chain is better than none
    try:
        return dataclasses.replace(result, manifest=await in_thread(lambda stop: merge_in_place(directory, stop)))
    except InvalidBackupError as exc:
        # Increments do not read what they follow, so the damage can be old. A full backup ends it.
        return Note(
            "continuity_broken",
            f"its increments cannot be merged: {exc.message}",
            cause="increment_damaged",
            stream=source.info.name,
        )


async def _make(source: Source, staging: Staging, writer: Worker) -> str:
    """Make the empty directory of a stream in the workplace."""
    directory = directory_of(staging.stage, source.info.name)
    try:
        staging.make(source.info.name)
    except PathError:
        # An attempt before the connection was lost created it, and the writer's thread may still write there.
        await writer.call(lambda: remove_path(directory))
        staging.make(source.info.name)
    return directory


async def _transfer(
    js: JetStream, source: Source, options: BackupOptions, staging: Staging, writer: Worker
) -> StreamResult:
    # A run that finds no change would spend a tenth of its start on these.
    from .full import transfer  # noqa: PLC0415
    from .positions import torn_stream  # noqa: PLC0415

    stage = await _make(source, staging, writer)
    if lacks_snapshots(js, source.info):
        from .increment import from_messages  # noqa: PLC0415  as in _increment

        return await from_messages(js, source, options.config, stage, writer)
    result = await transfer(js, source, options, stage, writer)
    if source.held and (info := await torn_stream(js, source, t.cast("Manifest", result.manifest))):
        from .increment import at_one_moment  # noqa: PLC0415  as in _increment

        return await at_one_moment(js, dataclasses.replace(source, info=info), result, stage, writer)
    return result


# ------------------------------------------------------------
# Decides whether a stream needs a new backup, and whether the directory may be overwritten.


class Cause(enum.Enum):
    """Why a stream needs a new backup. The values are its words."""

    FORCED = "force is set"
    NO_BACKUP = "there is no backup yet"
    NO_MANIFEST = "the earlier backup has no manifest, so nothing shows whether the stream has changed"
    DAMAGED = "the earlier backup is damaged ({})"
    SUSPECT = "the earlier backup is suspect: {}"
    CHANGED = "the stream has changed"


@dataclasses.dataclass(frozen=True)
class Reason:
    """A cause, with what was found."""

    cause: Cause
    detail: str = ""

    def __str__(self) -> str:
        return self.cause.value.format(self.detail)


def check_previous(
    path: str, stream: str, level: str, *, force: bool, write: bool, stop: t.Callable[[], bool] | None = None
) -> Backup | None:
    """Check the backup that is in `path` now; `None` if the directory is missing or empty.

    `write`: the result of a full check may be saved beside the backup. Raises PathError if the directory holds
    anything other than a backup of this stream.
    """
    if not names_in(path):
        return None
    foreign = foreign_entries(path)
    if foreign:
        raise PathError(
            f"path {path} holds files that are not part of a backup: {', '.join(foreign[:3])}. Nothing was overwritten."
            " Give an empty directory, or one with an earlier backup of this stream.",
            error="path_not_backup",
        )
    # A failing disk must not prevent all further backups.
    backup = (survey if force else inspect)(path, "none" if level == "none" else "digest", stop)
    if level != "none" and backup.data and backup.manifest is not None and backup.manifest.verified == "none":
        backup = inspect(path, "quick", stop)  # it was never checked
    if level == "full" and backup.valid and last_check(backup) is None:
        # After an earlier full check, the digest that was just compared is enough: the bytes are the same.
        backup = inspect(path, level, stop)
        if write:
            save_check(backup)
    if backup.stream != stream and not (force and not backup.stream):
        held = f"a backup of the stream {backup.stream}" if backup.stream else "a damaged backup of an unknown stream"
        raise PathError(
            f"path {path} holds {held}, not of {stream}. Nothing was overwritten. Give each stream its own directory"
            + ("." if backup.stream else ", remove the damaged backup, or set force."),
            error="path_other_stream",
        )
    return backup


def refuse_newer_backup(backup: Backup | None) -> None:
    """Raise NewerBackupError for a backup of a newer version, which must not be replaced as a damaged one."""
    for problem in backup.problems if backup else ():
        if problem.id == NewerBackupError.error:
            raise NewerBackupError(problem.message)


def why_transfer(backup: Backup | None, source: Source, *, force: bool) -> Reason | None:
    """Why the stream has to be transferred; None if its backup is good and the stream has not changed since."""
    if force:
        return Reason(Cause.FORCED)
    if backup is None:
        return Reason(Cause.NO_BACKUP)
    if backup.manifest is None:
        return Reason(Cause.NO_MANIFEST)
    if not backup.valid:
        return Reason(Cause.DAMAGED, backup.problems[0].message)
    drilled = last_drill(backup)
    if drilled is not None and drilled.damage:
        # A drill also finds damage that no check of the files finds. The new backup has no drill: this happens once.
        return Reason(Cause.SUSPECT, drilled.damage)
    if not compare.unchanged_since(backup.manifest, source.info, source.consumers):
        return Reason(Cause.CHANGED)
    suspect = backup.manifest.suspect
    doubt = why_suspect(backup, last_check(backup))
    if doubt and (suspect is None or suspect.retry):
        return Reason(Cause.SUSPECT, doubt)
    return None


def notes_of(source: Source, backup: Backup) -> tuple[Note, ...]:
    """The warnings about a stream that is not transferred again."""
    suspect = backup.manifest.suspect if backup.manifest else None
    return (*source.notes, suspect.sentence(source.info.name)) if suspect else source.notes


# ------------------------------------------------------------
# Decides between a full backup, an increment and a merge.


def why_full(source: Source, before: Backup | None, why: Reason, mode: str) -> str:
    """Why a stream is transferred completely; empty if an increment is possible, and worth it.

    `why`: why it needs a new backup at all. `mode`: `incremental` takes an increment wherever that is possible,
    `auto` only where it is cheaper.
    """
    manifest = before.manifest if before else None
    if mode == "full":
        return "mode is full"
    if manifest is None or why.cause is not Cause.CHANGED:
        return "increments need a good backup before them"
    if manifest.suspect is not None:
        return "the earlier backup may lack messages"
    if source.merged:
        return "a backup was merged into the stream"
    checked = last_check(before) if before else None
    if checked is not None and not checked.valid:
        return f"a full check on {checked.time} found that the earlier backup is damaged"
    if manifest.with_consumers != (source.consumers is not None):
        return "the earlier backup was made with another value of consumers"
    if manifest.chain and manifest.chain["moments"] >= MOST_MOMENTS:
        return f"there are {manifest.chain['moments']} increments"
    if mode == "incremental":
        return ""
    info = source.info
    if info.bytes < SMALL:
        return "the stream is small"
    if _new(source, manifest) > MOST_SHARE * info.state.messages:
        return "more than half of its messages are new"
    return ""


def with_full_reason(result: StreamResult, why: Reason, full: str) -> StreamResult:
    """The result of a full backup in place of an increment. `why` and `full`: as in `why_full`, and its answer."""
    reason = (full if why.cause is Cause.CHANGED else str(why)).rstrip(".")
    text = f"stream {result.stream}: all its messages were transferred: {reason}."
    notes = (Note(full.kind, text, cause=full.cause, stream=result.stream),) if isinstance(full, Note) else ()
    return dataclasses.replace(result, full_reason=reason, warnings=(*result.warnings, *notes))


def needs_merge(manifest: Manifest, chain_max: int, chain_bytes: int) -> bool:
    """Whether the increments of a backup are too many, or too large. `chain_max` 0: never merge.

    Without `chain_bytes`, they may be as large as the full backup before them.
    """
    if manifest.chain is None or not chain_max:
        return False
    tails = set(tails_of(manifest))
    new = sum(file.size for file in manifest.files if file.name in tails)
    base = sum(file.size for file in manifest.files if file.name not in tails)
    return bool(manifest.chain["moments"] > chain_max or new > (chain_bytes or max(base, LARGE)))


def expected_size(source: Source, before: Backup) -> int:
    """About how many bytes of messages came into a stream since its backup."""
    new = _new(source, t.cast("Manifest", before.manifest))
    messages = max(1, source.info.state.messages)
    return source.info.bytes * max(0, min(new, messages)) // messages


def _new(source: Source, before: Manifest) -> int:
    """How many sequences came into a stream since its backup."""
    return source.info.state.last_seq - before.state.last_seq


# ------------------------------------------------------------
# Looks at a backup without decoding its data. That is enough to see whether its stream has changed since.


def glance(path: str, stream: str, *, digests: bool = False, known: Manifest | None = None) -> Manifest | None:
    """The manifest of a good backup of the stream, if the files beside it have the sizes that it lists.

    `digests`: they must also have its digests. A backup that is large, or was never checked, then counts as unusual.
    `known`: as in `load_manifest`.

    `None` if anything is unusual: then the backup needs a closer look. That is also so if somebody has checked or
    drilled it, because a check can have found damage.
    """
    try:
        with os.scandir(path) as entries:
            there = {entry.name: entry.stat(follow_symlinks=False) for entry in entries}
        manifest = load_manifest(path, known) if MANIFEST in there else None
    except (OSError, InvalidBackupError):
        return None
    if manifest is None or manifest.stream != stream or manifest.suspect is not None:
        return None
    del there[MANIFEST]
    sizes = {name: one.st_size for name, one in there.items() if stat.S_ISREG(one.st_mode)}
    whole = len(sizes) == len(there) and sizes == {file.name: file.size for file in manifest.files}
    return manifest if whole and (not digests or _intact(path, manifest)) else None


def described(path: str, manifest: Manifest) -> Backup | None:
    """What a check of the level `none` finds, after a `glance` that found `manifest`. Nothing is parsed again.

    `None` if the backup needs that check.
    """
    files = {file.name: file for file in manifest.files}
    about, data = files.get(BASE_JSON) or files.get(BACKUP_JSON), files.keys() & {DATA_V1, DATA_V2}
    if about is None or len(data) != 1 or not files.keys() <= set(STREAM_FILES):
        return None
    try:
        if digest_of(os.path.join(path, about.name)) != about:
            return None
        file = os.path.join(path, *data)
        size = file_size(file, DATA)
    except OSError:
        return None
    return Backup(path, "none", manifest.stream, manifest.config, manifest.state, manifest, file, size)


def _intact(path: str, manifest: Manifest) -> bool:
    if manifest.verified == "none" or sum(file.size for file in manifest.files) > _SMALL:
        return False
    try:
        return all(digest_of(os.path.join(path, file.name)) == file for file in manifest.files)
    except OSError:
        return False
