# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Makes a mirror a stream of its own that takes the origin's subjects."""

from __future__ import annotations

import asyncio
import dataclasses
import functools
import typing as t

from ..._base.threads import in_thread
from ..._nats.errors import ApiError, NatsError
from ..._nats.fence import unfenced_config
from ..._nats.model import Json, Listing, StreamInfo
from ..._nats.session import Session
from ..._repository.checks.backup import Backup, inspect
from ..._repository.local.safety import SafetyDirectory, default_root
from ..._repository.manifest import SourceRecord
from ..._restore.live.configuration import before_sealing
from ..._restore.preflight.relax import possible_config
from ..._snapshot.errors import FormatError
from ..._snapshot.rewrite.source_positions import set_back
from ..errors import SiteError
from ..members import Member, SiteBucket
from ..records import Origin, Promotion
from ..settings import PER_SUBJECT, SIZES
from .plan import fixed_at_creation, least_config, not_adopted, promoted_config
from .restore_as import back_up, restore_as
from .sourcing import (
    Sourcing,
    drop_starts,
    mirrors_by_origin,
    misleading_copies,
    misled_notes,
    move_readers,
    named_here,
)


async def promote(
    session: Session,
    info: StreamInfo,
    origin: Origin,
    sourcing: Sourcing,
    slots: asyncio.Semaphore,
    *,
    interest: bool,
    root: str,
) -> tuple[StreamInfo, list[str]]:
    """Promote the mirror `info`; returns the stream, and warnings. Publishers can use it at once.

    `interest`: it has consumers. `root`: the directory for its backup, if a restore has to promote it.
    """
    js, taken = session.js, unfenced_config(origin.config)
    wanted = promoted_config(info.config, info.state, {**taken, "sources": sourcing.started or None}, interest=interest)
    warnings = [*sourcing.warnings, *await move_readers(js, info.name, sourcing)]
    fixed = fixed_at_creation(info.config, taken)
    misleading = await misleading_copies(js, info.name, sourcing)
    in_files = info.config.get("storage") != "memory" and bool(info.state.messages)
    # An update looks for schedules only in files that were written while schedules were allowed. A mirror has none.
    hidden = bool(wanted.get("allow_msg_schedules")) and in_files
    ahead = any(one.sequence > sourcing.positions[key] for key, one in misleading.items())
    # A mirror never gets a deleted tail, and the last copies of a source can have been there.
    end = origin.last_seq if misleading else 0
    until = end if hidden or ahead or end > info.last_seq else None

    async def by_restore() -> list[str]:
        backup, config = await back_up(session, info.name, root), {**wanted, **fixed}
        notes = await restore_promoted(session, backup, config, sourcing, root, slots, until=until)
        return [*notes, *_set_back_notes(info.name, ahead)]

    if fixed or not js.line.promotes_mirrors:
        warnings += await by_restore()
    elif misleading or hidden:
        try:
            warnings += await by_restore()
        except (NatsError, FormatError, OSError) as exc:
            # A user without the rights of a restore, or a host without room, must still be able to take over.
            if not (await js.stream_info(info.name)).config.get("mirror"):
                raise
            why = f"that failed: {getattr(exc, 'message', exc)}"
            warnings += [*misled_notes(info.name, sourcing, misleading, why), *_hidden_notes(info.name, hidden, why)]
            warnings += await _by_update(session, info, wanted)
    else:
        warnings += await _by_update(session, info, wanted)
    now = await js.stream_info(info.name)
    if now.config.get("mirror") or sorted(now.config.get("subjects") or []) != sorted(wanted.get("subjects") or []):
        raise SiteError(f"stream {info.name}: the server answered that it is promoted, and still shows a mirror.")
    now = await drop_starts(js, now, sourcing)
    return now, [*warnings, *_settings_notes(now, taken)]


async def _by_update(session: Session, info: StreamInfo, wanted: Json) -> list[str]:
    try:
        possible, _relaxed = await possible_config(session.js, wanted, Listing(()))
        await session.js.update_stream(before_sealing(possible))
    except ApiError as exc:
        await session.js.update_stream(least_config(info.config, wanted))
        return [f"stream {info.name}: the server refused a part of its configuration ({exc.description})."]
    return []


async def restore_promoted(
    session: Session,
    backup: Backup,
    wanted: Json,
    sourcing: Sourcing,
    root: str,
    slots: asyncio.Semaphore,
    *,
    until: int | None,
) -> list[str]:
    """Restore a mirror from its backup, as a stream of its own. Returns warnings.

    Before 2.12, no update ends a mirror. Some fields cannot be updated on any version. With `until`, the archive is
    written again: up to that sequence at least, with no position behind the end of its source, and without the index
    that hides its schedules.
    """
    records = tuple(SourceRecord(key, seq, max(backup.up_to, until or 0)) for key, seq in sourcing.positions.items())
    backup = dataclasses.replace(backup, copied=records)
    edit = None if until is None else functools.partial(set_back, ends=sourcing.positions, last_seq=until)
    result = await restore_as(session, backup, {**dict.fromkeys(backup.config), **wanted}, root, slots, edit=edit)
    doubts = ("restart_needed", *(("duplicates_possible", "position_unproven") if records else ()))
    return [one for one in result.warnings if getattr(one, "kind", "") in doubts]


def _set_back_notes(name: str, ahead: bool) -> list[str]:
    text = (
        f"stream {name}: its last copies named sequences behind the end of their source. Their header"
        " Nats-Stream-Source now names that end, so that it misses no new message."
    )
    return [text] if ahead else []


def _hidden_notes(name: str, hidden: bool, why: str) -> list[str]:
    text = f"stream {name}: its schedules may never fire, so publish them again. Only a restore finds them, and {why}"
    return [text] if hidden else []


def _settings_notes(now: StreamInfo, origin: Json) -> list[str]:
    missing, notes = not_adopted(origin, now.config), []
    for name in (*SIZES, PER_SUBJECT):
        if int(now.config.get(name) or 0) > int(origin.get(name) or 0) > 0:
            missing.remove(name)
            notes.append(
                f"stream {now.name}: its {name} is {now.config[name]}, so that no message is pushed out. Its origin had"
                f" {origin[name]}. Set it back with nats stream edit, when the consumers have caught up."
            )
    if missing:
        notes.append(f"stream {now.name}: these settings differ from those of its origin: {', '.join(missing)}.")
    return notes


# ------------------------------------------------------------
# Finishes promotions by restore whose run was killed after the mirror was deleted. Its backup has everything.


async def finish_restores(session: Session, bucket: SiteBucket, members: t.Sequence[Member], root: str) -> list[Member]:
    """Restore the streams that are missing or have only a part of their messages; returns all members as they are now.

    Their origins must be fenced. Raises SiteError if this host has no backup of such a stream.
    """
    slots = asyncio.Semaphore(session.js.line.parallel_restores(session.js.clustered))
    found = []
    for member in members:
        if member.half_restored and member.promotion is not None:
            mirrors = await mirrors_by_origin(bucket, {one.origin_name: one.name for one in members})
            await _restore(session, member.name, member.promotion, mirrors, root, slots)
            record = dataclasses.replace(member.promotion, state="promoted")
            revision = await bucket.store(record, member.revision)
            info = await session.js.stream_info(member.name)
            member = dataclasses.replace(member, info=info, promotion=record, revision=revision)
        found.append(member)
    return found


async def _restore(
    session: Session, name: str, promotion: Promotion, mirrors: t.Mapping[str, str], root: str, slots: asyncio.Semaphore
) -> None:
    directory = SafetyDirectory(root or default_root(), session.account, name)
    paths = directory.paths()
    if not paths:
        raise SiteError(
            f"A run was killed while it restored the stream {name}, and {directory.directory} has no backup of it. Run"
            " this on the host of that run, with the same safety_path.",
            error="path_not_found",
        )
    backup = await in_thread(lambda stop: inspect(paths[-1], "quick", stop))
    backup.require_valid()
    taken = unfenced_config(promotion.origin.config)
    sources = filter(None, (named_here(one, mirrors) for one in taken.get("sources") or []))
    sourcing = Sourcing(tuple(sources), promotion.sources)
    taken = {**taken, "sources": sourcing.started or None}
    wanted = promoted_config(backup.config, backup.state, taken, interest=bool(backup.consumers))
    wanted.update(fixed_at_creation(backup.config, taken))
    until = promotion.origin.last_seq if promotion.sources else 0 if taken.get("allow_msg_schedules") else None
    await restore_promoted(session, backup, wanted, sourcing, root, slots, until=until)
    await drop_starts(session.js, await session.js.stream_info(name), sourcing)
