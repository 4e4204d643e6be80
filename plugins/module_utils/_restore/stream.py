# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Restores one stream. If that fails after a live stream was deleted for it, the old stream is put back."""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import os

from .._base.notes import Note
from .._base.text import count
from .._base.threads import in_thread, to_its_end
from .._nats.errors import WorkError
from .._nats.session import Session
from .._nats.unfinished import temporary_changes
from .._repository.checks.backup import Backup, inspect
from .._repository.errors import RestoreError
from .._repository.local import safety
from .._repository.local.open_data import require_digest
from .._repository.results import RestoreResult
from .expiry import with_expired_consumers
from .job import RestoreJob, Slot
from .live.marker import Turn
from .merge import log
from .merge.resume import interrupted_backup, unfinished_merges
from .model import RestoreOptions, Target
from .origins.conclusion import conclude
from .origins.hubs import with_hubs
from .plan import look_at_target
from .preflight.orphans import orphans_at_risk, refusal_for
from .preflight.unloaded import refuse_unloadable
from .rollback import keeping_site_fence, rolling_back
from .run import Run
from .safety_backup import ReplacedStream


async def restore_stream(
    session: Session,
    backup: Backup,
    options: RestoreOptions,
    *,
    check: bool = False,
    slot: Slot | None = None,
    target: Target | None = None,
    deleted: ReplacedStream | None = None,
) -> RestoreResult:
    """Restore a backup, or with `check` say what would happen. The streams of an account share `slot` and `target`.

    `deleted`: the stream that the caller has deleted for this restore.
    Raises on failure. If a stream was to be replaced, the error's `values` have `now`, `lost` and `safety_backup`.
    """
    if options.stream and backup.mirrors(options.stream, session.js.own_domain):
        # The origin is recovered from its mirror, which stays and keeps its own consumers.
        backup = dataclasses.replace(backup, fitted=(), redefined=True)
    directory = await in_thread(lambda _stop: options.safety(session.account, options.stream or backup.stream))
    replaced = deleted or ReplacedStream(session, backup, options)
    turn = Turn(session.js, slot or asyncio.Lock(), options.upload.timeout)
    replaced.continue_with(backup, options)
    account: Target = await session.run(look_at_target) if target is None else target
    if target is None and options.origins:
        account = await with_hubs(session.js, account)
    if target is None:
        account = dataclasses.replace(account, orphans=await orphans_at_risk(options, os.path.dirname(backup.path)))
    if options.is_origin:
        account = dataclasses.replace(account, sourced=account.sourced | {replaced.stream})
    job = RestoreJob(backup, options, account, replaced, check, turn, may_be_empty=target is not None)
    async with contextlib.AsyncExitStack() as files:
        files.callback(directory.release)
        refuse_unloadable(job)
        if options.reset_consumers:
            from .reset.run import reset_consumers  # noqa: PLC0415  few restores need it, and it loads slowly

            return await reset_consumers(session, job)
        job = dataclasses.replace(job, backup=await interrupted_backup(job, files) or backup)
        await _protect_orphans(session, job)
        result = await _after_unfinished_merges(session, job)
        if result.status in ("created", "replaced"):
            await log.note_restore(job, replaced=result.status == "replaced")
        if (options.on_conflict == "merge" or result.status == "merged") and not check:
            result = dataclasses.replace(result, warnings=(*result.warnings, *await log.publish(job)))
    result = dataclasses.replace(result, warnings=(*result.warnings, *directory.warnings))
    if target is None:
        (result,) = await conclude(session, account, [result], options.settle_timeout, check=check)
    if target is None and not check:
        result = dataclasses.replace(result, warnings=await with_expired_consumers(session.js, result.warnings))
    return result


async def _protect_orphans(session: Session, job: RestoreJob) -> None:
    """Raise RestoreError if the restore would change anything while other streams have unsaved orphaned replicas."""
    refusal = refusal_for(job.name, job.target.orphans, job.options.accept_loss_of)
    # In check mode, because even the trial streams of a preflight extend the meta log.
    if refusal and (await _after_unfinished_merges(session, dataclasses.replace(job, check=True))).changed:
        raise refusal


async def _after_unfinished_merges(session: Session, job: RestoreJob) -> RestoreResult:
    backup, account, replaced, check = job.backup, job.target, job.replaced, job.check
    left = await session.run(
        lambda js: unfinished_merges(js, replaced.directory, replaced.stream, account, check=check)
    )
    if not left:
        return await _restore(session, job)
    notes = tuple(_note_on(replaced, one) for one in left)
    if check:
        return RestoreResult(
            replaced.stream, "would_finish", backup.address, reason="its last merge did not finish", warnings=notes
        )
    await require_digest(backup)
    if _is_new_cluster(job) and job.options.on_conflict != "replace":
        # The only conflict would be the stream that this run puts back.
        options = dataclasses.replace(job.options, on_conflict="merge", safety_backup=True)
        job = dataclasses.replace(job, options=options, replaced=ReplacedStream(session, backup, options))
    for one in left:
        notes += await _put_back(session, job, replaced, one)
    now = await session.run(look_at_target)
    job = dataclasses.replace(job, target=dataclasses.replace(account, streams=now.streams, reserved=now.reserved))
    result = await _restore(session, job)
    status = result.status if result.changed else "finished"
    return dataclasses.replace(result, status=status, warnings=(*notes, *result.warnings))


def _is_new_cluster(job: RestoreJob) -> bool:
    """Whether an unfinished merge has left nothing on the servers, not even its reservation."""
    return job.listed is None and job.name not in job.target.reserved


async def _restore(session: Session, job: RestoreJob) -> RestoreResult:
    run = Run(session.js, job)
    if job.check:
        return await run.restore()
    async with keeping_site_fence(session.js, job.target, job.name), rolling_back(lambda: run.replaced, job.slot):
        return await run.restore()


def _note_on(replaced: ReplacedStream, left: safety.Note) -> Note:
    stream = replaced.stream
    return Note(
        "resumed",
        f"stream {stream} was deleted by a merge that did not finish. This run first restores its "
        f"{count(left.lost.get('messages', 0), 'message')} from safety backup {replaced.directory.address(left.path)}.",
        cause="merge",
        stream=stream,
        messages=left.lost.get("messages"),
    )


async def _put_back(session: Session, job: RestoreJob, replaced: ReplacedStream, left: safety.Note) -> tuple[Note, ...]:
    """Give a stream what it had before an unfinished merge, and return the warnings about work that comes again.

    An application may have created the stream again since, or an unrecorded rollback may have put it back.
    """
    kept = ("temp_path", "settle_timeout", "upload", "safety_path", "storage", "allow_data_loss", "repository")
    # A new cluster can be smaller, or have other tags.
    placed = ("replicas", "placement", "drop_unsupported") if _is_new_cluster(job) else ()
    options = RestoreOptions(
        on_conflict="merge", safety_backup=True, **{name: getattr(job.options, name) for name in (*kept, *placed)}
    )
    try:
        await in_thread(lambda _stop: replaced.directory.fetch(left.path))
        backup = await in_thread(
            lambda stop: inspect(left.path, "quick", stop, address=replaced.directory.address(left.path))
        )
        if backup.manifest and job.name in job.target.reserved:
            options = dataclasses.replace(options, config=temporary_changes(backup.manifest.site_config))
        own = ReplacedStream(session, backup, options)
        done = await _restore(session, dataclasses.replace(job, backup=backup, options=options, replaced=own))
    except WorkError as exc:
        raise RestoreError(
            f"Cannot restore stream {replaced.stream} from the safety backup of an unfinished merge: {exc.message} To "
            f"accept the loss of its messages, delete {replaced.directory.address(f'{left.path}.json')}.",
            error=exc.error,
            changed=exc.changed,
            values=exc.values,
        ) from exc
    await to_its_end(lambda _stop: replaced.directory.end(left, safety.PUT_BACK))
    return tuple(one for one in done.warnings if one.kind == "messages_redelivered")
