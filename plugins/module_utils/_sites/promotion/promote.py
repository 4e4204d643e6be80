# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Makes a mirror a stream of its own that takes the origin's subjects."""

from __future__ import annotations

import asyncio
import dataclasses
import typing as t

from ..._backup.preflight import check_memory
from ..._base.changes import tracker
from ..._base.notes import Note
from ..._nats.api import JetStream
from ..._nats.errors import ApiError, NatsError
from ..._nats.fence import unfenced_config
from ..._nats.model import Json, Listing, StreamInfo, StreamState
from ..._nats.session import Session
from ..._repository.checks.backup import Backup
from ..._repository.manifest import SourceRecord
from ..._restore.live.configuration import before_sealing
from ..._restore.preflight.relax import possible_config
from ..._restore.safety_root import SafetyRoot, fetched
from ..._snapshot.errors import FormatError
from ..._snapshot.reader import Snapshot
from ..._snapshot.rewrite.source_positions import set_back
from ..._snapshot.states import time_ns
from ..errors import SiteError
from ..members import Member, SiteBucket
from ..notes import about
from ..records import Origin, Promotion
from .consumers import declared_record, restorable, with_consumers
from .declaration import fitting_limits, harmless_settings
from .plan import fixed_at_creation, least_config, promoted_config
from .restore_as import back_up, follower_notes, restore_as
from .sourcing import (
    Sourcing,
    drop_starts,
    future_origins,
    keys_at_risk,
    misleading_copies,
    misled_notes,
    move_readers,
    needs_starts,
    recorded_sourcing,
    shown_positions,
)

#: Publishers and workers wait during a restore. A larger stream rather keeps a configuration that differs.
MOST_RESTORED = 1 << 30


async def promote(
    session: Session,
    info: StreamInfo,
    origin: Origin,
    sourcing: Sourcing,
    slots: asyncio.Semaphore,
    *,
    interest: bool,
    root: SafetyRoot,
    is_origin: bool,
) -> tuple[StreamInfo, list[Note]]:
    """Promote the mirror `info`; returns the stream, and warnings. Publishers can use it at once.

    `interest`: it has consumers. `root`: the location for its backup, if a restore has to promote it.
    `is_origin`: as in `RestoreOptions`.
    """
    js, taken = session.js, unfenced_config(origin.config)
    mirror = {**info.config, **await fitting_limits(js, info, taken)}
    wanted = _wanted(js, mirror, info.state, taken, sourcing, interest=interest)
    started = {**wanted, "sources": sourcing.started} if sourcing.sources else wanted
    warnings = [*sourcing.warnings, *await move_readers(js, info.name, sourcing)]
    fixed = fixed_at_creation(info.config, taken)
    copies = await shown_positions(js, info.name, sourcing)
    misleading = await misleading_copies(js, sourcing, copies)
    in_files = info.config.get("storage") != "memory" and bool(info.state.messages)
    # An update looks for schedules only in files that were written while schedules were allowed. A mirror has none.
    hidden = bool(wanted.get("allow_msg_schedules")) and in_files
    ahead = any(one.sequence > sourcing.positions[key] for key, one in copies.items())
    keys = await keys_at_risk(js, wanted, misleading)
    starts = await needs_starts(js, info, sourcing, copies)
    substitutes = interest and any(restorable(one.config, js.line) for one in (await js.consumers(info.name)).items)
    # A mirror never gets a deleted tail, and the last copies of a source can have been there.
    # Without it, a placeholder has no room, and the restore would put the position into the header of an earlier copy.
    behind = js.line.source_identity and any(one.sequence < sourcing.positions[key] for key, one in copies.items())
    end = origin.last_seq if misleading or starts or behind else 0
    until = end if hidden or ahead or starts or end > info.last_seq else None

    async def by_restore() -> list[Note]:
        check_memory(js, info)
        backup, config = await back_up(session, info.name, root), {**wanted, **fixed}
        notes = await restore_promoted(
            session, backup, config, sourcing, root, slots, until=until, last_ts=origin.last_ts, is_origin=is_origin
        )
        return [*notes, *_set_back_notes(info.name, ahead)]

    if fixed or not js.line.promotes_mirrors:
        warnings += await by_restore()
    elif misleading or hidden or (info.state.bytes <= MOST_RESTORED and (starts or substitutes)):
        try:
            warnings += await by_restore()
        except (NatsError, FormatError, OSError) as exc:
            # A user without the rights of a restore, or a host without room, must still be able to take over.
            if not (await js.stream_info(info.name)).config.get("mirror"):
                raise
            why = f"the restore failed: {getattr(exc, 'message', exc)}"
            warnings += [
                *misled_notes(info.name, sourcing, misleading, why),
                *_hidden_notes(info.name, hidden, why),
            ]
            warnings += await _by_update(session, info, started)
    else:
        warnings += await _by_update(session, info, started)
    now = await js.stream_info(info.name)
    if now.config.get("mirror") or sorted(now.config.get("subjects") or []) != sorted(wanted.get("subjects") or []):
        raise SiteError(
            f"stream {info.name}: the server accepted the promotion, but still reports a mirror or different "
            "subjects. Check the stream with nats stream info."
        )
    again = ("not_restored", "source_position_lost")
    warnings = [one.reworded(one + keys.get(one.origin, "")) if one.cause in again else one for one in warnings]
    return await drop_starts(js, now, sourcing), warnings


def _wanted(
    js: JetStream, mirror: Json, state: StreamState, origin: Json, sourcing: Sourcing, *, interest: bool
) -> Json:
    origin = {**origin, "sources": list(sourcing.sources) or None}
    config = promoted_config(mirror, state, origin, interest=interest or not state.messages)
    return {**config, **harmless_settings(js, mirror, state, origin)}


async def _by_update(session: Session, info: StreamInfo, wanted: Json) -> list[Note]:
    try:
        possible, _relaxed = await possible_config(session.js, wanted, Listing(()))
        await session.js.update_stream(before_sealing(possible))
        tracker.record()
    except ApiError as exc:
        await session.js.update_stream(least_config(info.config, wanted))
        tracker.record()
        text = f"the server rejected part of its configuration ({exc.description})."
        return [about(info.name, "configuration_changed", "refused", text)]
    return []


async def restore_promoted(
    session: Session,
    backup: Backup,
    wanted: Json,
    sourcing: Sourcing,
    root: SafetyRoot,
    slots: asyncio.Semaphore,
    *,
    until: int | None,
    last_ts: str,
    is_origin: bool,
) -> list[Note]:
    """Restore a mirror from its backup, as a stream of its own. Returns warnings.

    Before 2.12, no update ends a mirror. Some fields cannot be updated on any version. With `until`, the archive is
    written again: up to that sequence at least, with no position behind the end of its source, and without the index
    that hides its schedules. `last_ts`: of its origin, for a mirror that never stored a message.
    """
    records = tuple(SourceRecord(key, seq, max(backup.up_to, until or 0)) for key, seq in sourcing.positions.items())
    backup = dataclasses.replace(backup, copied=records)
    declared = {one.name: declared_record(one) for one in backup.consumers if restorable(one.config, session.js.line)}
    if declared:
        backup = dataclasses.replace(backup, fitted=tuple(declared.get(one.name, one) for one in backup.consumers))

    def edited(snapshot: Snapshot) -> Snapshot:
        snapshot = with_consumers(snapshot, declared.values())
        if until is None:
            return snapshot
        snapshot = set_back(snapshot, sourcing.positions, until)
        timeless = time_ns(snapshot.state.last_ts) <= 0
        return dataclasses.replace(snapshot, state=snapshot.state.replace(last_ts=last_ts)) if timeless else snapshot

    edit = edited if declared or until is not None else None
    result = await restore_as(session, backup, wanted, root, slots, edit=edit, is_origin=is_origin)
    own = [one for one in result.warnings if isinstance(one, Note) and one.stream == backup.stream]
    notes = [one for one in own if one.kind == "restart_needed"]
    notes += [one for one in own if one.origin and one.kind in ("duplicates_possible", "position_unproven")]
    return [*notes, *follower_notes(result, backup.stream)]


def _set_back_notes(name: str, ahead: bool) -> list[Note]:
    text = (
        "its latest sourced messages referred to sequences past the end of their origin. Their Nats-Stream-Source "
        "header was reset to the origin's last sequence, so no new messages are skipped."
    )
    return [about(name, "origin_went_back", "headers_set_back", text)] if ahead else []


def _hidden_notes(name: str, hidden: bool, why: str) -> list[Note]:
    text = f"its message schedules may never fire, so republish them. Activating them requires a restore, but {why}"
    return [about(name, "configuration_changed", "schedules_inactive", text)] if hidden else []


# ------------------------------------------------------------
# Finishes promotions by restore whose run was killed after the mirror was deleted. Its backup has everything.


async def finish_restores(
    session: Session, bucket: SiteBucket, members: t.Sequence[Member], root: SafetyRoot
) -> list[Member]:
    """Restore the streams that are missing or have only a part of their messages; returns all members as they are now.

    Their origins must be fenced. Raises SiteError if this host has no backup of such a stream.
    """
    slots = asyncio.Semaphore(session.js.line.parallel_restores(session.js.has_peers))
    found = []
    for member in members:
        if member.half_restored and member.promotion is not None:
            sourcing = await recorded_sourcing(bucket, member.promotion, {one.origin_name: one.name for one in members})
            is_origin = member.name in await future_origins(bucket)
            await _restore(session, member.name, member.promotion, sourcing, root, slots, is_origin=is_origin)
            record = dataclasses.replace(member.promotion, state="promoted")
            revision = await bucket.store(record, member.revision)
            info = await session.js.stream_info(member.name)
            member = dataclasses.replace(member, info=info, promotion=record, revision=revision)
        found.append(member)
    return found


async def _restore(
    session: Session,
    name: str,
    promotion: Promotion,
    sourcing: Sourcing,
    root: SafetyRoot,
    slots: asyncio.Semaphore,
    *,
    is_origin: bool,
) -> None:
    directory = await root.directory(session.account, name)
    paths = directory.paths()
    if not paths:
        raise SiteError(
            f"An earlier run was interrupted while restoring stream {name}, and its safety backup is not in "
            f"{directory.address(directory.directory)}. Run this on the same host as that run, with the same "
            "safety_path.",
            error="path_not_found",
        )
    backup = await fetched(directory, paths[-1], "quick")
    backup.require_valid()
    taken = unfenced_config(promotion.origin.config)
    wanted = _wanted(session.js, backup.config, backup.state, taken, sourcing, interest=bool(backup.consumers))
    wanted.update(fixed_at_creation(backup.config, taken))
    until = promotion.origin.last_seq if promotion.sources else 0 if taken.get("allow_msg_schedules") else None
    await restore_promoted(
        session,
        backup,
        wanted,
        sourcing,
        root,
        slots,
        until=until,
        last_ts=promotion.origin.last_ts,
        is_origin=is_origin,
    )
    await drop_starts(session.js, await session.js.stream_info(name), sourcing)
