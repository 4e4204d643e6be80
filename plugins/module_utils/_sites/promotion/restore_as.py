# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Replaces a stream by itself with another configuration: from a backup that it makes first, and that stays.

This is how a stream becomes a mirror without a full copy over the link, and how an older server promotes a mirror.
"""

from __future__ import annotations

import asyncio
import dataclasses
import typing as t

from ..._base.notes import Note
from ..._nats.model import Json
from ..._nats.session import Session
from ..._nats.unfinished import unfenced
from ..._repository.checks.backup import Backup
from ..._repository.results import RestoreResult
from ..._restore.model import RestoreOptions
from ..._restore.safety_backup import ReplacedStream
from ..._restore.safety_root import SafetyRoot, fetched
from ..._restore.stream import restore_stream
from ..._snapshot.reader import Snapshot
from ..._snapshot.rewrite.selection import Selection


async def back_up(session: Session, name: str, root: SafetyRoot) -> Backup:
    """Back up a stream into `root`, and check the backup. Raises BackupError and others."""
    info = await session.js.stream_info(name)
    old = await ReplacedStream.saved_in(root, session, RestoreOptions(name))
    await old.back_up(session.js, dataclasses.replace(info, config=unfenced(info.config)))
    backup = await fetched(old.directory, (await old.save(info)).path, "quick")
    backup.require_valid()
    return backup


async def restore_as(
    session: Session,
    backup: Backup,
    config: Json,
    root: SafetyRoot,
    slots: asyncio.Semaphore,
    *,
    until: int = 0,
    edit: t.Callable[[Snapshot], Snapshot] | None = None,
    is_origin: bool = False,
) -> RestoreResult:
    """Replace the stream by its backup with the configuration `config`. If that fails, the old one is put back.

    `until`: the last sequence to restore, 0 for all. `edit`, `is_origin`: as in `RestoreOptions`.
    """
    options = RestoreOptions(
        on_conflict="replace",
        config={**dict.fromkeys(backup.config), **config},
        safety_backup=True,
        safety_path=root.path,
        repository=root.repository,
        origins=False,
        unseen_followers=False,
        consumers_ahead="leave_out",
        edit=edit,
        is_origin=is_origin,
        replace_up_to=backup.state.last_seq,
    )
    if until:
        options = dataclasses.replace(options, selection=Selection(until_seq=until))
    return await restore_stream(session, backup, options, slot=slots)


def follower_notes(result: RestoreResult, name: str) -> list[Note]:
    """The warnings of a restore about the streams that source from the stream `name`, and about its publishers."""
    kinds = ("created_meanwhile", "fence_unproven")
    return [one for one in result.warnings if one.origin == name != one.stream or one.kind in kinds]


async def restore_as_mirror(
    session: Session, backup: Backup, config: Json, root: SafetyRoot, slots: asyncio.Semaphore, *, until: int
) -> RestoreResult:
    """`restore_as` without the consumers, which are at work on the other site by now.

    They cannot be deleted afterwards: five seconds after a restore, a cluster creates those again that it misses.
    """
    backup = dataclasses.replace(backup, fitted=())
    return await restore_as(
        session, backup, config, root, slots, edit=lambda one: dataclasses.replace(one, consumers=()), until=until
    )
